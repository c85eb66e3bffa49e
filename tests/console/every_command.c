/* What all commands of slotctl have in common: --json prints one document with a version, also
 * after an error; all its members are documented; the exit codes are true; and --dry-run changes
 * nothing.
 *
 * A new command needs a row here: the test asks slotctl for its commands. */
#include "tests/support/scratch.h"
#include "tests/support/slotctl.h"
#include <criterion/criterion.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

TestSuite(every_command, .init = nodes_begin, .fini = nodes_end, .timeout = 180);

enum { CLOSED_PORT = 1 };

enum {
    LOCAL = 1,      /* it works without a cluster, so it doesn't end with "no connection" */
    READER = 2,     /* it changes nothing anyway */
    LINES = 4,      /* it prints an object for each event */
    FREE_NAMES = 8, /* some members are named after something else, like directives */
    FILES = 16,     /* it changes only files of this machine */
};

/* In the arguments, {primary}, {replica}, {empty}, {other} and {third} are addresses of nodes,
 * {single} is that of a standalone server, {free} is the first of six free ports, {rdb} is an RDB
 * file, and {folder} has a file "script" and a node's folder. */
static const struct row {
    const char *command, *arguments;
    unsigned flags;
} rows[] = {
    { "status", "", READER },
    { "check", "", READER },
    { "fix", "", 0 },
    { "create", "{empty} {other} {third}", 0 },
    { "add", "{empty}", 0 },
    { "remove", "{replica}", 0 },
    { "replace", "{replica} {empty}", 0 },
    { "reshard", "--to {primary} --slots 10", 0 },
    { "rebalance", "--by keys --weight {primary}=0", 0 },
    { "failover", "{primary}", 0 },
    { "rolling", "--no-restart touch {folder}/touched", 0 },
    { "wait", "agreed", READER },
    { "watch", "--timeout 0.1", READER | LINES },
    { "record", "{folder}/recording --timeout 0.1", FILES },
    { "replay", "{folder}/recording", LOCAL | READER | LINES },
    { "resume", "", READER },
    { "exec", "SET dry run", 0 },
    { "call", "SET dry run", 0 },
    { "config", "set maxmemory 1gb", FREE_NAMES },
    { "tls", "off", 0 },
    { "import", "{single}", 0 },
    { "backup", "{folder}/backup", FILES },
    { "restore", "{rdb}", LOCAL },
    { "batch", "{folder}/script", LOCAL | FREE_NAMES },
    { "up", "--dir {folder}/new --port {free}", LOCAL },
    { "down", "--dir {folder}", LOCAL },
};

static const struct row *row_of(const char *command)
{
    for (size_t i = 0; i < sizeof rows / sizeof *rows; i++)
        if (strcmp(rows[i].command, command) == 0)
            return &rows[i];
    cr_assert_fail("slotctl has a new command: give %s a row in this test", command);
    return NULL;
}

/* Calls the function for each command that slotctl offers. */
static void for_each_command(void (*run)(const struct row *row, void *context), void *context)
{
    unsigned count = 0;
    char *next;
    cr_assert_eq(slotctl("--complete ''"), 0);
    char *names = scratch_copy(slotctl_output, strlen(slotctl_output));
    for (char *name = strtok_r(names, "\n", &next); name != NULL;
        name = strtok_r(NULL, "\n", &next)) {
        name[strcspn(name, "\t")] = '\0';
        if (name[0] != '-' && name[0] != '@') {
            run(row_of(name), context);
            count++;
        }
    }
    cr_assert_eq(count, sizeof rows / sizeof *rows, "a row is of no command");
}

static void check_version(const char *command, const json_t *document)
{
    cr_expect_eq(json_integer_value(json_object_get(document, "version")), 1, "%s", command);
}

static void check_wrong_usage(const struct row *row, void *context)
{
    json_t *document = slotctl_json(2, "%s --no-such-option", row->command);
    check_version(row->command, document);
    cr_expect_str_neq(slotctl_json_text(document, "error"), "", "%s", row->command);
    json_decref(document);
}

Test(every_command, wrong_usage)
{
    for_each_command(check_wrong_usage, NULL);
    json_t *document = slotctl_json(2, "-p many status");
    check_version("-p many", document);
    json_decref(document);
}

static const char *const places[] = { "{primary}", "{replica}", "{empty}", "{other}", "{single}",
    "{folder}", "{free}", "{rdb}", "{third}" };
enum { PLACES = sizeof places / sizeof *places };

/* The row's arguments with the placeholders filled in. */
static const char *fill_in(const struct row *row, const char *const values[PLACES])
{
    const char *text = row->arguments;
    for (int i = 0; i < PLACES; i++)
        for (const char *at; (at = strstr(text, places[i])) != NULL;)
            text = scratch_printf(
                "%.*s%s%s", (int)(at - text), text, values[i], at + strlen(places[i]));
    return text;
}

static void check_no_connection(const struct row *row, void *context)
{
    const char *const closed[PLACES] = { "127.0.0.1:1", "127.0.0.1:2", "127.0.0.1:3", "127.0.0.1:4",
        "127.0.0.1:5", scratch_folder(), "6", "", "127.0.0.1:7" };
    if (row->flags & LOCAL)
        return;
    json_t *document = slotctl_json(
        3, "-p %d --yes --timeout 1 %s %s", CLOSED_PORT, row->command, fill_in(row, closed));
    check_version(row->command, document);
    cr_expect_str_neq(slotctl_json_text(document, "error"), "", "%s", row->command);
    json_decref(document);
}

Test(every_command, no_connection)
{
    for_each_command(check_no_connection, NULL);
}

/* --- with a cluster --- */

static bool is_word_of(const char *text, const char *word)
{
    size_t len = strlen(word);
    for (const char *at = text; (at = strstr(at, word)) != NULL; at++)
        if ((at == text || strchr(" .\n(", at[-1]) != NULL) && strchr(" ,.;:\n)", at[len]) != NULL)
            return true;
    return false;
}

/* Whether the help for --json names all members. */
static void check_documented(const char *help, const struct row *row, json_t *value)
{
    const char *name;
    size_t i;
    json_t *part;
    json_array_foreach(value, i, part)
    {
        check_documented(help, row, part);
    }
    json_object_foreach(value, name, part)
    {
        cr_expect(
            is_word_of(help, name), "%s --help --json doesn't describe \"%s\"", row->command, name);
        if (!(row->flags & FREE_NAMES))
            check_documented(help, row, part);
    }
}

/* Everything that a command could have changed. */
static const char *state_of(const struct cluster *cluster, const char *folder)
{
    const char *state = "";
    for (int i = 0; i < cluster->count; i++) {
        struct node *node = cluster->nodes[i];
        char role[64], primary[64], slots[256] = "";
        const char *line = cluster_nodes_line(node, node);
        cr_assert_geq(
            sscanf(line, "%*s %*s %63s %63s %*s %*s %*s %*s %255[^\n]", role, primary, slots), 2,
            "%s", line);
        state = scratch_printf("%s%s %s %s %s, %s nodes, %s keys, %s\n", state, node_id(node), role,
            primary, slots, info_field(node_text(node, "CLUSTER INFO"), "cluster_known_nodes"),
            node_text(node, "DBSIZE"), node_text(node, "CONFIG GET maxmemory"));
    }
    cr_assert_eq(shell_run(SLOTCTL_LIMIT_MS, &slotctl_output, "find %s | sort", folder), 0);
    return scratch_printf("%s%s", state, slotctl_output);
}

struct run {
    struct cluster *cluster;
    const char *values[PLACES];
    const char *state; /* at the start */
};

static void check_dry_run(const struct row *row, void *context)
{
    struct run *run = context;
    const char *folder = run->values[5], *arguments = fill_in(row, run->values);
    int port = cluster_first_port(run->cluster);
    if (row->flags & LINES)
        return;
    json_t *document =
        slotctl_json(0, "-p %d --yes --dry-run %s %s", port, row->command, arguments);
    check_version(row->command, document);
    cr_assert_eq(slotctl("%s --help --json", row->command), 0);
    check_documented(scratch_copy(slotctl_output, strlen(slotctl_output)), row, document);
    if (!(row->flags & READER)) {
        cr_expect_gt(
            json_object_size(document), 2, "%s doesn't say what it would do", row->command);
        cr_expect_str_eq(state_of(run->cluster, folder), run->state, "%s", row->command);
    }
    json_decref(document);
}

/* A cluster, and everything else that the rows name. */
static struct run start_run(void)
{
    static const char config[] = "cluster-enabled yes\n";
    struct cluster *cluster = cluster_start(3, 1, "%s", "");
    const char *folder = scratch_path("every");
    struct node *single = node_start("%s", "");
    node_expect(single, "OK", "SAVE");
    struct run run = { .cluster = cluster,
        .values = { node_address(cluster->nodes[0]), node_address(cluster->nodes[3]),
            node_address(node_start(config)), node_address(node_start(config)),
            node_address(single), folder, scratch_printf("%d", port_reserve_row(6)),
            node_path(single, "dump.rdb"), node_address(node_start(config)) } };
    cr_assert_eq(shell_run(SLOTCTL_LIMIT_MS, NULL,
                     "mkdir -p %s/7001 && touch %s/7001/node.conf && echo exec SET dry run "
                     ">%s/script",
                     folder, folder, folder),
        0);
    slotctl_wait_clean(cluster);
    run.state = state_of(cluster, folder);
    return run;
}

Test(every_command, dry_run_changes_nothing_and_json_is_documented)
{
    struct run run = start_run();
    for_each_command(check_dry_run, &run);
}

static void check_read_only(const struct row *row, void *context)
{
    struct run *run = context;
    const char *folder = run->values[5], *remembered = scratch_path("slotctl");
    int port = cluster_first_port(run->cluster);
    if (row->flags & LINES)
        return;
    int expected = row->flags & (READER | FILES) ? 0 : 4;
    int code =
        slotctl("-p %d --read-only --yes %s %s", port, row->command, fill_in(row, run->values));
    cr_expect_eq(code, expected, "%s: exit code %d: %s", row->command, code, slotctl_output);
    cr_expect(
        expected == 0 || slotctl_printed("read-only"), "%s: %s", row->command, slotctl_output);
    cr_expect_eq(shell_run(SLOTCTL_LIMIT_MS, &slotctl_output, "ls %s/operations/*", remembered), 2,
        "%s leaves something to resume: %s", row->command, slotctl_output);
    if (row->flags & FILES)
        shell_run(SLOTCTL_LIMIT_MS, NULL, "rm -r %s/recording %s/backup", folder, folder);
    cr_expect_str_eq(state_of(run->cluster, folder), run->state, "%s", row->command);
}

/* Not even with --yes. */
Test(every_command, read_only_changes_nothing)
{
    struct run run = start_run();
    for_each_command(check_read_only, &run);
    slotctl("--yes down --dir %s/new", run.values[5]); /* if the test has failed */
}
