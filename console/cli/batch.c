/* batch: runs slotctl commands from a file, one per line. */
#include "console/cli/batch.h"
#include "common/memory.h"
#include "common/words.h"
#include "console/cli/cli_interrupt.h"
#include "console/client/secret_words.h"
#include "console/model/poll.h"
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

enum { BATCH_KEEP_GOING };

struct batch {
    struct cli *cli;
    const char *name; /* of the file; NULL: there is none */
    unsigned line;
    bool keep_going;
    const char *stop; /* the kind of line that has ended the run even with keep_going; NULL: none */
    unsigned run, failed; /* commands */
    int code;             /* of the first failure */
    char error[1024];     /* of the first failure */
    json_t *results;
};

/* Copies words to zero-terminated strings, as commands take them. */
static char **batch_copy_words(const struct words *words)
{
    char **argv = memory_alloc_zeroed(words->count + 1, sizeof *argv);
    for (size_t i = 0; i < words->count; i++) {
        argv[i] = memory_alloc(words->items[i].len + 1);
        memcpy(argv[i], words->items[i].data, words->items[i].len);
        argv[i][words->items[i].len] = '\0';
    }
    return argv;
}

static void batch_free_words(char **argv, size_t count)
{
    for (size_t i = 0; i < count; i++)
        free(argv[i]);
    free(argv);
}

static int batch_fail_zero(struct cli *cli)
{
    return cli_fail(cli, CLI_USAGE, "a command line can't contain a NUL byte");
}

static int batch_run_words(struct cli *cli, const struct words *words)
{
    if (words_have_zero(words))
        return batch_fail_zero(cli);
    char **argv = batch_copy_words(words);
    int code = cli_run_words(cli, (int)words->count, argv);
    secret_words_hide(cli->error, words->items, words->count);
    batch_free_words(argv, words->count);
    return code;
}

/* Later lines may depend on an invalid one, as FLUSHDB does on SELECT, so --keep-going must tell it
 * from one that fails when it runs. */
static int batch_check_words(struct batch *batch, const struct words *words)
{
    batch->cli->only_check = true;
    int code = batch_run_words(batch->cli, words);
    batch->cli->only_check = false;
    if (code != CLI_DONE)
        batch->stop = "invalid";
    return code;
}

/* Runs one command. It gets a JSON document of its own, which joins the results. */
static int batch_run_command(struct batch *batch, const struct words *words)
{
    struct cli *cli = batch->cli;
    json_t *outer = cli->document;
    cli->document = json_object();
    cli->error[0] = '\0';
    cli->lines = false;
    if (cli->client != NULL) /* nodes may have closed connections while the line was awaited */
        client_run_pending(cli->client);
    if (cli->model != NULL) /* the previous command may have changed directives */
        model_poll_ask_settings(cli->model);
    int code = batch->keep_going ? batch_check_words(batch, words) : CLI_DONE;
    if (code == CLI_DONE)
        code = batch_run_words(cli, words);
    if (cli_interrupt_has_arrived()) {
        batch->stop = "interrupted";
        if (code == CLI_DONE) /* e.g. record succeeds when interrupted */
            code = cli_fail(cli, CLI_PROBLEM, "interrupted after this command was completed");
    } else if (code == CLI_NOT_CONFIRMED && !cli->options.client.read_only) {
        batch->stop = "unconfirmed"; /* in read-only mode, no later line can do harm */
    }
    if (code == CLI_DONE) /* check --quiet omits its own document, not that of the batch */
        cli->lines = false;
    cli_set(cli, "line", json_integer(batch->line));
    cli_set(cli, "exit_code", json_integer(code));
    if (cli->error[0] != '\0')
        cli_set(cli, "error", json_string(cli->error));
    json_array_append_new(batch->results, cli->document);
    cli->document = outer;
    return code;
}

static void batch_note_failure(struct batch *batch, int code)
{
    struct cli *cli = batch->cli;
    char text[sizeof batch->error];
    char place[220] = "";
    if (batch->name != NULL)
        snprintf(place, sizeof place, "%.200s:%u: ", batch->name, batch->line);
    snprintf(text, sizeof text, "%s%.800s", place,
        cli->error[0] != '\0' ? cli->error
        : code == CLI_WARNING ? "the cluster has a warning"
                              : "the cluster has a problem");
    if (batch->code == CLI_DONE) {
        batch->code = code;
        memcpy(batch->error, text, sizeof text);
    }
    if (batch->keep_going && !cli->options.json) {
        fflush(stdout);
        fprintf(stderr, "slotctl: %s\n", text);
    }
    batch->failed++;
    cli->error[0] = '\0';
}

static bool batch_is_comment(struct bytes line)
{
    size_t at = 0;
    while (at < line.len && strchr(" \t\r\n", line.data[at]) != NULL && line.data[at] != '\0')
        at++;
    return at == line.len || line.data[at] == '#';
}

/* Returns whether the next line should run. */
static bool batch_run_line(struct batch *batch, struct bytes line)
{
    struct words words = {};
    int code;
    batch->line++;
    if (batch_is_comment(line))
        return true;
    if (memchr(line.data, '\0', line.len) != NULL) { /* would truncate the line */
        batch->stop = "invalid";
        code = batch_fail_zero(batch->cli);
    } else if (!words_split(line, &words)) {
        batch->stop = "invalid";
        code = cli_fail(batch->cli, CLI_USAGE,
            "a quoted argument must have a closing quote, followed by a space");
    } else {
        code = words.count > 0 ? batch_run_command(batch, &words) : CLI_DONE;
        words_free(&words);
    }
    batch->run++;
    if (code != CLI_DONE)
        batch_note_failure(batch, code);
    return code == CLI_DONE || (batch->keep_going && batch->stop == NULL);
}

static int batch_report(struct batch *batch)
{
    struct cli *cli = batch->cli;
    cli_set(cli, "commands", json_integer(batch->run));
    cli_set(cli, "failed", json_integer(batch->failed));
    cli_set(cli, "results", batch->results);
    if (batch->code == CLI_DONE)
        return CLI_DONE;
    if (!batch->keep_going || cli->options.json)
        return cli_fail(cli, batch->code, "%s", batch->error);
    if (batch->stop == NULL)
        return cli_fail(cli, batch->code, "%u of %u commands failed", batch->failed, batch->run);
    return cli_fail(cli, batch->code, "%u of %u commands failed; no line after the %s one was run",
        batch->failed, batch->run, batch->stop);
}

int batch_run_lines(struct cli *cli, const json_t *lines)
{
    struct batch batch = { .cli = cli, .results = json_array() };
    bool in_file = cli->in_file;
    size_t i;
    json_t *line;
    cli->in_file = true;
    json_array_foreach(lines, i, line)
    {
        if (!batch_run_line(&batch, bytes_of(json_string_value(line))))
            break;
    }
    cli->in_file = in_file;
    return batch_report(&batch);
}

/* Returns errno if the file can't be read. */
static int batch_run_file(struct batch *batch, FILE *file)
{
    char *line = NULL;
    size_t capacity = 0;
    ssize_t len;
    while ((len = getline(&line, &capacity, file)) >= 0 &&
           batch_run_line(batch, (struct bytes){ line, (size_t)len }))
        fflush(stdout); /* whoever writes the next line may be waiting for this output */
    int read_error = ferror(file) != 0 ? errno : 0;
    free(line);
    return read_error;
}

/* Finds an invalid line before the first one runs. Input from a pipe can't be read twice, and may
 * have no end. */
static void batch_check_file(struct batch *batch, FILE *file)
{
    struct batch check = *batch;
    off_t start = ftello(file);
    if (start < 0)
        return;
    check.results = json_array();
    check.keep_going = false;
    check.cli->only_check = true;
    batch_run_file(&check, file);
    check.cli->only_check = false;
    json_decref(check.results);
    fseeko(file, start, SEEK_SET);
    batch->code = check.code;
    if (check.code != CLI_DONE) {
        batch->keep_going = false;
        snprintf(batch->error, sizeof batch->error, "%.900s; no line was run", check.error);
    }
}

static int batch_check(struct cli *cli, const struct cli_arguments *arguments)
{
    if (cli->in_file)
        return cli_fail(cli, CLI_USAGE, "a batch file can't run another batch file");
    return CLI_DONE;
}

static bool batch_is_standard_input(int fd)
{
    struct stat file, input;
    return fstat(fd, &file) == 0 && fstat(STDIN_FILENO, &input) == 0 &&
           file.st_dev == input.st_dev && file.st_ino == input.st_ino;
}

static bool batch_empty_standard_input(void)
{
    int empty = open("/dev/null", O_RDONLY | O_CLOEXEC);
    if (empty < 0)
        return false;
    bool done = dup2(empty, STDIN_FILENO) >= 0;
    close(empty);
    return done;
}

/* Opens the file; name NULL: standard input. If the lines come from there, under whatever name,
 * standard input becomes /dev/null: a question or a child such as ssh would consume a part of them,
 * and a line that is cut may name another key. Returns NULL with errno on failure. */
static FILE *batch_open(const char *name)
{
    int fd = name == NULL ? fcntl(STDIN_FILENO, F_DUPFD_CLOEXEC, STDERR_FILENO + 1)
                          : open(name, O_RDONLY | O_CLOEXEC);
    if (fd < 0)
        return NULL;
    bool alone = fd == STDIN_FILENO || !batch_is_standard_input(fd) || batch_empty_standard_input();
    FILE *file = alone ? fdopen(fd, "r") : NULL;
    if (file == NULL)
        close(fd);
    return file;
}

static int batch_run(struct cli *cli, const struct cli_arguments *arguments)
{
    const char *name = arguments->words[0];
    bool standard = strcmp(name, "-") == 0;
    FILE *file = batch_open(standard ? NULL : name);
    if (file == NULL)
        return cli_fail(cli, CLI_USAGE, "%.200s: %s", name, strerror(errno));
    struct batch batch = { .cli = cli,
        .name = standard ? "standard input" : name,
        .keep_going = arguments->values[BATCH_KEEP_GOING] != NULL,
        .results = json_array() };
    cli->in_file = true;
    batch_check_file(&batch, file);
    int read_error = batch.code == CLI_DONE ? batch_run_file(&batch, file) : 0;
    cli->in_file = false;
    fclose(file);
    int code = batch_report(&batch);
    return read_error == 0
               ? code
               : cli_fail(cli, CLI_USAGE, "%.200s: %s", batch.name, strerror(read_error));
}

static const struct cli_field batch_fields[] = {
    { "commands", "number of commands that were run" },
    { "failed", "number of commands that failed" },
    { "results",
        "for each command: line, exit_code, error, and the members of its own JSON output" },
    {},
};

const struct cli_command batch_command = {
    .name = "batch",
    .usage = "FILE|- [--keep-going]",
    .summary = "run slotctl commands from a file, one per line",
    .description =
        "Each line is a command, written as it would follow \"slotctl\". Empty lines and lines "
        "that begin with # are skipped. Only whole lines are comments: a # after a command is an "
        "argument. \"-\" reads standard input, which the commands then "
        "can't read, so changes need --yes. All commands share one "
        "connection, so -h, -p, -a, --user and -u must come before batch. The run stops at the "
        "first command that fails, unless --keep-going is given; the exit code is that of the "
        "first failure. Ctrl-C, SIGTERM and a change that isn't confirmed always end the run.\n"
        "All lines of a file are checked first, and if one is invalid, nothing is run, even with "
        "--keep-going. The check covers quotes, slotctl's commands, options, keywords, numbers and "
        "slot ranges, and the Redis commands that exec and call refuse, such as SELECT and MULTI. "
        "Nodes, addresses, weights, times, files, directives and other Redis commands are checked "
        "only when their line runs. Lines from a pipe are checked one at a time, and an invalid "
        "one always ends the run.",
    .options = { [BATCH_KEEP_GOING] = { "--keep-going", NULL,
                     "continue after a valid command fails" } },
    .examples = { { "slotctl -p 7001 --yes batch changes.txt",
        "Runs the commands in changes.txt without asking for confirmation." } },
    .words_min = 1,
    .words_max = 1,
    .completion = "@files",
    .fields = batch_fields,
    .reads = true,
    .check = batch_check,
    .run = batch_run,
};
