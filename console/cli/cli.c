/* Runs a command: finds its row, parses its arguments, calls its function, and prints what went
 * wrong, as text or within the JSON document. */
#include "console/cli/cli.h"
#include "common/memory.h"
#include "console/cli/cli_arguments.h"
#include "console/cli/cli_command.h"
#include "console/cli/cli_json.h"
#include "console/client/node.h"
#include "console/client/read_only.h"
#include "console/client/secret_words.h"
#include "console/model/changes.h"
#include "console/model/poll.h"
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

static int cli_fail_unknown(struct cli *cli, const char *name)
{
    const struct cli_command *nearest = cli_command_nearest(name);
    if (nearest == NULL) {
        return cli_fail(
            cli, CLI_USAGE, "unknown command \"%.60s\"; slotctl --help lists all commands", name);
    }
    return cli_fail(
        cli, CLI_USAGE, "unknown command \"%.60s\"; did you mean \"%s\"?", name, nearest->name);
}

/* All lines of a batch file share one connection. Repeating an option with the same value leaves
 * the bytes unchanged. */
static bool cli_same_connection(const struct cli_options *a, const struct cli_options *b)
{
    return a->port == b->port && address_equal(&a->seed, &b->seed) &&
           memcmp(&a->client, &b->client, sizeof a->client) == 0;
}

static int cli_open_client(struct cli *cli)
{
    struct error error;
    if (cli->client == NULL) {
        struct client_options options = cli->options.client;
        int64_t limit = cli->options.timeout_ms;
        options.connect_ms = limit > 0 && limit < CLIENT_CONNECT_MS ? limit : 0;
        options.request_ms = cli_request_ms(cli);
        options.answer_max = (size_t)1 << 30; /* exec may ask for a whole value */
        cli->client = client_new(&options, &error);
    }
    return cli->client != NULL ? CLI_DONE : cli_fail(cli, CLI_USAGE, "%s", error.text);
}

/* Connects, and finds a node that answers if the command works with an existing cluster. */
static int cli_connect(struct cli *cli)
{
    struct seeds *seeds = &cli->options.seeds;
    struct error error;
    int code = cli_open_client(cli);
    if (code != CLI_DONE || cli->command->own_nodes)
        return code;
    if (!seeds_choose(cli->client, seeds, &error))
        return cli_fail(cli, CLI_NO_CONNECTION, "%s", error.text);
    cli->options.seed = seeds->nodes[0];
    return CLI_DONE;
}

static int cli_run_command(struct cli *cli, const struct cli_arguments *arguments)
{
    struct error error;
    if (!cli->command->reads && !cli->options.dry_run &&
        !read_only_permits(&cli->options.client, &error))
        return cli_fail(cli, CLI_NOT_CONFIRMED, "%s; --dry-run shows the plan", error.text);
    int64_t started = client_now();
    int code = cli_connect(cli);
    if (code == CLI_DONE)
        code = cli->command->run(cli, arguments);
    if (cli->in_file && cli->model != NULL && cli->model->changing_since >= started) {
        /* A poll withdraws the announcement. The next line of a pipe may come much later. */
        changes_announce(cli->model, NULL, 0);
        model_poll_refresh(cli->model, &error);
    }
    return code;
}

const struct cli_field cli_common_fields[] = {
    { "version", "version of this format: 1. Members may be added without a new version" },
    { "exit_code", "see the list of exit codes" },
    { "error", "the error message; present only after an error" },
    { "actions", "for a command without a plan: what it does, or would do without --dry-run" },
    {},
};

/* Takes ownership of the document. */
static void cli_print_document(json_t *document, const char *error, int code, bool as_line)
{
    json_t *all = json_pack("{s:i}", "version", CLI_JSON_VERSION);
    json_object_update(all, document);
    if (error[0] != '\0')
        json_object_set_new(all, "error", json_string(error));
    json_object_set_new(all, "exit_code", json_integer(code));
    cli_json_print(all, as_line);
    json_decref(all);
    json_decref(document);
}

static void cli_hide_secrets(char *error, int argc, char **argv)
{
    struct bytes *words = memory_alloc((size_t)argc * sizeof *words);
    for (int i = 0; i < argc; i++)
        words[i] = bytes_of(argv[i]);
    secret_words_hide(error, words, (size_t)argc);
    free(words);
}

/* Prints the document of a command that has ended. command: NULL if its name is unknown. */
static void cli_print_result(struct cli *cli, const struct cli_command *command, int code)
{
    bool lines = cli->lines || (command != NULL && command->lines);
    if (!lines || code != CLI_DONE)
        cli_print_document(json_incref(cli->document), cli->error, code, lines);
}

int cli_run_words(struct cli *cli, int argc, char **argv)
{
    cli->error[0] = '\0';
    const struct cli_command *command = cli_command_named(argv[0]);
    if (command == NULL)
        return cli_fail_unknown(cli, argv[0]);
    const struct cli_command *outer = cli->command;
    struct cli_options before = cli->options;
    struct cli_arguments arguments = { .words = memory_alloc((size_t)(argc + 1) * sizeof(char *)) };
    cli->command = command;
    int code = cli_arguments_take(cli, argc, argv, &arguments);
    if (code == CLI_DONE && cli->in_file && !cli_same_connection(&before, &cli->options)) {
        code = cli_fail(cli, CLI_USAGE,
            "a line of a batch file can't change the connection: put -h, -p, -u, --tls and similar "
            "options before batch");
    }
    if (code == CLI_DONE && cli->options.version)
        code = cli_fail(cli, CLI_USAGE, "--version can't follow a command; run slotctl --version");
    if (code == CLI_DONE && command->check != NULL && !cli->options.help)
        code = command->check(cli, &arguments);
    if (code == CLI_DONE && cli->only_check)
        ; /* nothing is wrong */
    else if (code == CLI_DONE && cli->options.help)
        code = cli_help(command->name, cli->options.json);
    else if (code == CLI_DONE)
        code = cli_run_command(cli, &arguments);
    if (cli->in_file && cli->options.json && !before.json && !cli->only_check &&
        !cli->options.help) { /* only this line has --json */
        cli_hide_secrets(cli->error, argc, argv);
        cli_print_result(cli, command, code);
    }
    free(arguments.words);
    cli->command = outer;
    if (cli->in_file)
        cli->options = before;
    return code;
}

int cli_fail_start(int argc, char **argv, int code, const char *message)
{
    char error[sizeof(struct error)];
    bool json = false;
    snprintf(error, sizeof error, "%s", message);
    cli_hide_secrets(error, argc, argv);
    for (int i = 1; i < argc; i++)
        json |= strcmp(argv[i], "--json") == 0;
    if (!json) {
        fprintf(stderr, "slotctl: %s\n", error);
        return code;
    }
    cli_print_document(json_object(), error, code, false);
    return cli_close_output(code);
}

int cli_run(const struct cli_options *options, int argc, char **argv, int first)
{
    struct cli cli = { .options = *options, .document = json_object(), .harmless = json_object() };
    cli.color = !options->no_color && isatty(STDOUT_FILENO);
    int code = cli_run_words(&cli, argc - first, argv + first);
    cli_hide_secrets(cli.error, argc, argv);
    if (cli.options.json && !cli.options.help) {
        cli_print_result(&cli, cli_command_named(argv[first]), code);
    } else if (cli.error[0] != '\0') {
        fflush(stdout);
        fprintf(stderr, "slotctl: %s\n", cli.error);
    }
    json_decref(cli.document);
    json_decref(cli.harmless);
    connections_close(&cli.connections);
    model_free(cli.model);
    client_free(cli.client);
    return cli_close_output(code);
}

int cli_close_output(int code)
{
    if (fflush(stdout) != 0 || ferror(stdout)) {
        if (errno != EPIPE)
            fprintf(stderr, "slotctl: can't write to standard output: %s\n", strerror(errno));
        return code == CLI_DONE ? CLI_PROBLEM : code;
    }
    return code;
}
