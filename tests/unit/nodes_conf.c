/* The file nodes.conf: loading, saving, and the lock that keeps a second process out. */
#include "server/cluster/nodes_conf.h"

#include "tests/support/scratch.h"
#include <criterion/criterion.h>
#include <fcntl.h>
#include <stdio.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#define ID_A "0123456789abcdef0123456789abcdef01234567"
#define ID_B "89abcdef0123456789abcdef0123456789abcdef"
#define LINE_A                                                                                     \
    ID_A " 127.0.0.1:7001@17001,,shard-id=" ID_A " myself,master - 0 0 3 connected 0-99\n"
#define LINE_B ID_B " 127.0.0.1:7002@17002 slave " ID_A " 0 1700000000000 3 connected\n"
#define VARS "vars currentEpoch 7 lastVoteEpoch 6\n"

static const char *path_in_folder(const char *name)
{
    return scratch_printf("%s/%s", scratch_folder(), name);
}

static void write_text(const char *path, const char *text)
{
    FILE *file = fopen(path, "w");
    fputs(text, file);
    fclose(file);
}

static const char *read_text(const char *path)
{
    static char text[16384];
    FILE *file = fopen(path, "r");
    size_t len = fread(text, 1, sizeof(text) - 1, file);
    text[len] = '\0';
    fclose(file);
    return text;
}

/* Whether the file has this text. Spaces before the last newline do not count. */
static bool file_has(const char *path, const char *text)
{
    const char *found = read_text(path);
    size_t len = strlen(text) - 1;
    return strncmp(found, text, len) == 0 &&
           strcmp(found + len + strspn(found + len, " "), "\n") == 0;
}

static struct nodes_conf *open_conf(const char *path)
{
    struct error error = { "" };
    struct nodes_conf *conf = nodes_conf_open(path, &error);
    cr_assert_not_null(conf, "%s", error.text);
    return conf;
}

Test(nodes_conf, a_new_file_is_empty_until_the_first_save)
{
    const char *path = path_in_folder("new.conf");
    struct nodes_conf *conf = open_conf(path);
    struct topology topology;
    struct error error;
    bool found = true;
    cr_assert(nodes_conf_load(conf, &topology, &found, &error));
    cr_assert_not(found);
    cr_assert(nodes_conf_save(conf, BYTES(LINE_A LINE_B VARS), true, &error), "%s", error.text);
    cr_assert(file_has(path, LINE_A LINE_B VARS), "%s", read_text(path));
    cr_assert_eq(
        access(path_in_folder("new.conf.tmp"), F_OK), -1, "the temporary file is still there");
    cr_assert(nodes_conf_load(conf, &topology, &found, &error), "%s", error.text);
    cr_assert(found);
    cr_assert_eq(topology.count, 2);
    cr_assert_eq(topology.current_epoch, 7);
    cr_assert_eq(topology.last_vote_epoch, 6);
    topology_free(&topology);
    nodes_conf_close(conf);
}

/* Each save is in the file when it returns: so kill -9 undoes none. */
Test(nodes_conf, every_save_replaces_the_whole_text_with_or_without_a_sync)
{
    char more[8192] = LINE_A LINE_B, vars[64];
    size_t start = strlen(more);
    const char *path = path_in_folder("often.conf");
    struct nodes_conf *conf = open_conf(path);
    struct error error = { "" };
    for (size_t i = 0; i < 200; i++) {
        /* The length goes up and down, also over a block. */
        size_t nodes = i * 7 % 50;
        more[start] = '\0';
        for (size_t n = 0; n < nodes; n++)
            sprintf(more + strlen(more), "%040zx 127.0.0.1:1@2 master - 0 0 0 connected\n", n + 1);
        sprintf(vars, "vars currentEpoch %zu lastVoteEpoch 6\n", i);
        strcat(more, vars);
        cr_assert(nodes_conf_save(conf, bytes_of(more), i % 20 == 0, &error), "%s", error.text);
        cr_assert(file_has(path, more), "save %zu: %s", i, read_text(path));
        if (i % 30 == 0)
            cr_assert(nodes_conf_sync(conf, &error), "%s", error.text);
        struct topology topology;
        bool found;
        cr_assert(nodes_conf_load(conf, &topology, &found, &error), "%s", error.text);
        cr_assert_eq(topology.current_epoch, i);
        cr_assert_eq(topology.count, nodes + 2);
        topology_free(&topology);
        cr_assert_null(nodes_conf_open(path, &error), "save %zu gave the lock away", i);
    }
    nodes_conf_close(conf);
    cr_assert_eq(
        access(path_in_folder("often.conf.tmp"), F_OK), -1, "the temporary file is still there");
}

Test(nodes_conf, a_second_process_cannot_open_it)
{
    const char *path = path_in_folder("locked.conf");
    struct nodes_conf *conf = open_conf(path);
    struct error error = { "" };
    cr_assert_null(nodes_conf_open(path, &error));
    cr_assert_not_null(strstr(error.text, "locked"), "%s", error.text);
    cr_assert(nodes_conf_save(conf, BYTES(LINE_A VARS), true, &error));
    cr_assert_null(nodes_conf_open(path, &error), "a save must not give the lock away");
    /* As redis-server looks for it. */
    int fd = open(path, O_WRONLY);
    cr_assert_eq(flock(fd, LOCK_EX | LOCK_NB), -1);
    close(fd);
    nodes_conf_close(conf);
    nodes_conf_close(open_conf(path));
}

Test(nodes_conf, trailing_nul_bytes_are_ignored_only_after_the_last_line)
{
    static const char *const texts[] = { LINE_A "vars currentEpoch 17 lastVoteEpoch 1\n", LINE_A,
        "" };
    const char *path = path_in_folder("padded.conf");
    for (size_t i = 0; i < sizeof(texts) / sizeof(texts[0]); i++) {
        write_text(path, texts[i]);
        cr_assert_eq(truncate(path, 4096), 0);
        struct nodes_conf *conf = open_conf(path);
        struct topology topology;
        struct error error = { "" };
        bool found;
        cr_assert_eq(nodes_conf_load(conf, &topology, &found, &error), i == 0, "%s", error.text);
        if (i == 0) {
            cr_expect_eq(topology.last_vote_epoch, 17);
            topology_free(&topology);
        }
        nodes_conf_close(conf);
    }
}

/* As some editors leave it. The last number may have been cut off, so it doesn't count. */
Test(nodes_conf, the_last_newline_may_be_missing)
{
    const char *path = path_in_folder("edited.conf");
    write_text(path, LINE_A "vars currentEpoch 17 lastVoteEpoch 1");
    struct nodes_conf *conf = open_conf(path);
    struct topology topology;
    struct error error = { "" };
    bool found;
    cr_assert(nodes_conf_load(conf, &topology, &found, &error), "%s", error.text);
    cr_assert_eq(topology.current_epoch, 17);
    cr_assert_eq(topology.last_vote_epoch, 17);
    topology_free(&topology);
    nodes_conf_close(conf);
}

Test(nodes_conf, lines_may_end_with_crlf)
{
    const char *path = path_in_folder("converted.conf");
    write_text(path, scratch_printf("%.*s\r\nvars currentEpoch 17 lastVoteEpoch 1\r\n",
                         (int)strlen(LINE_A) - 1, LINE_A));
    struct nodes_conf *conf = open_conf(path);
    struct topology topology;
    struct error error = { "" };
    bool found;
    cr_assert(nodes_conf_load(conf, &topology, &found, &error), "%s", error.text);
    cr_assert_eq(topology.last_vote_epoch, 1);
    topology_free(&topology);
    nodes_conf_close(conf);
}

Test(nodes_conf, a_damaged_file_is_refused_with_its_line_and_not_changed)
{
    static const struct {
        const char *text, *expected;
    } cases[] = {
        { LINE_A "what is this\n" VARS, "line 2" },
        { LINE_A LINE_A VARS, "line 2" },
        { "x" LINE_A VARS, "line 1" },
        { ID_B " 127.0.0.1:7002@17002 master - 0 0 3 connected\n" VARS, "myself" },
        { LINE_A LINE_B, "vars" },
        { LINE_A "vars currentEpoch 7 lastVoteEp", "line 2" },
        { LINE_A "vars currentEpoch 7", "vars" },
        { VARS, "myself" },
    };
    const char *path = path_in_folder("damaged.conf");
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        write_text(path, cases[i].text);
        struct nodes_conf *conf = open_conf(path);
        struct topology topology;
        struct error error = { "" };
        bool found;
        cr_assert_not(nodes_conf_load(conf, &topology, &found, &error), "case %zu", i);
        cr_assert_not_null(strstr(error.text, cases[i].expected), "case %zu: %s", i, error.text);
        cr_assert_not_null(strstr(error.text, path), "case %zu: %s", i, error.text);
        cr_assert_str_eq(read_text(path), cases[i].text);
        nodes_conf_close(conf);
    }
}

Test(nodes_conf, a_save_that_fails_leaves_the_old_file)
{
    const char *path = path_in_folder("old.conf");
    struct nodes_conf *conf = open_conf(path);
    struct error error = { "" };
    cr_assert(nodes_conf_save(conf, BYTES(LINE_A VARS), true, &error));
    /* There is a folder in place of the temporary file. */
    cr_assert_eq(mkdir(path_in_folder("old.conf.tmp"), 0755), 0);
    cr_assert_not(nodes_conf_save(conf, BYTES(LINE_A LINE_B VARS), true, &error));
    cr_assert_not_null(strstr(error.text, "old.conf.tmp"), "%s", error.text);
    cr_assert(file_has(path, LINE_A VARS), "%s", read_text(path));
    rmdir(path_in_folder("old.conf.tmp"));
    cr_assert(nodes_conf_save(conf, BYTES(LINE_A LINE_B VARS), true, &error));
    nodes_conf_close(conf);
}

Test(nodes_conf, a_missing_folder_is_an_error)
{
    struct error error = { "" };
    cr_assert_null(nodes_conf_open(path_in_folder("nowhere/nodes.conf"), &error));
    cr_assert_not_null(strstr(error.text, "nowhere/nodes.conf"), "%s", error.text);
}
