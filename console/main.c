/* slotctl: runs the command that its arguments name; without one, the dashboard. */
#include "common/memory.h"
#include "console/cli/cli_command.h"
#include "console/cli/cli_config.h"
#include "console/client/secret_words.h"
#include "console/model/model.h"
#include "console/model/poll.h"
#include "console/model/recording.h"
#include "console/operation/shard_letters.h"
#include "console/tui/tui.h"
#include <nss.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/auxv.h>
#include <sys/stat.h>
#include <unistd.h>

static int main_usage(const char *message)
{
    fprintf(stderr, "slotctl: %s\n", message);
    return CLI_USAGE;
}

/* What the dashboard's command line asks about slotctl's commands. */
static const struct tui_commands main_commands = { cli_complete, cli_redis_word, cli_usage };

static int main_complete(int argc, char **argv)
{
    struct buffer offered = {};
    cli_complete(argc, argv, &offered);
    fwrite(offered.data, 1, offered.len, stdout);
    buffer_free(&offered);
    return cli_close_output(CLI_DONE);
}

/* A cluster that the dashboard shows. */
struct shown {
    struct cli_options options;
    struct client *client;
    struct model *model;
};

static void main_close(struct shown *shown)
{
    model_free(shown->model);
    client_free(shown->client);
    free(shown);
}

/* Connects to the cluster that the options name. NULL, with *code and an error, if that fails. */
static struct shown *main_open(const struct cli_options *options, int *code, struct error *error)
{
    struct shown *shown = memory_alloc_zeroed(1, sizeof *shown);
    struct cli_options *own = &shown->options;
    *own = *options;
    *code = CLI_USAGE;
    own->client.request_ms = own->timeout_ms;
    if (cli_options_finish(own, error))
        shown->client = client_new(&own->client, error);
    bool open = shown->client != NULL;
    if (open && !seeds_choose(shown->client, &own->seeds, error)) {
        *code = CLI_NO_CONNECTION;
        open = false;
    }
    if (!open) {
        main_close(shown);
        return NULL;
    }
    struct model_options model_options = { .limit_ms = own->timeout_ms };
    shown->model = model_new(shown->client, own->seeds.nodes, 1, &model_options);
    shown->model->given_seeds = own->seeds;
    shard_letters_recall(shown->model);
    model_poll_start(shown->model);
    return shown;
}

/* Opens a saved cluster. Options that protect the user or the terminal stay as they were given. */
static struct shown *main_switch(
    const struct cli_options *before, const char *cluster, struct error *error)
{
    struct cli_options options;
    int code;
    if (!cli_options_init(&options, error) || !cli_config_take(&options, NULL, error) ||
        !cli_config_take(&options, cluster, error))
        return NULL;
    options.client.read_only |= before->client.read_only;
    options.no_mouse |= before->no_mouse;
    char name[sizeof options.cluster + 1];
    snprintf(name, sizeof name, "@%s", cluster);
    cli_options_remember(&options, name, NULL);
    return main_open(&options, &code, error);
}

/* Runs the dashboard, again for each cluster to which the user switches. */
static int main_show(struct shown *shown)
{
    struct error error = { "" };
    const char *theme = shown->options.theme;
    for (;;) {
        char next[SAVED_NAME_MAX];
        const char *name = shown->options.cluster;
        struct tui_options tui = { .client = shown->client,
            .model = shown->model,
            .name = name[0] != '\0' ? name : NULL,
            .theme = theme[0] != '\0' ? theme : NULL,
            .no_mouse = shown->options.no_mouse,
            .commands = &main_commands,
            .inherited = { (const char *)&shown->options, sizeof shown->options },
            .message = error.text[0] != '\0' ? error.text : NULL };
        int code = tui_run(&tui, next);
        theme = ""; /* the user may have chosen another one */
        error.text[0] = '\0';
        struct shown *other = next[0] != '\0' ? main_switch(&shown->options, next, &error) : NULL;
        if (other != NULL && strcmp(other->options.theme, shown->options.theme) != 0)
            theme = other->options.theme;
        if (other != NULL || next[0] == '\0')
            main_close(shown);
        if (next[0] == '\0')
            return code;
        shown = other != NULL ? other : shown;
    }
}

static int main_run_dashboard(const struct cli_options *options)
{
    struct error error;
    int code;
    if (!isatty(STDIN_FILENO) || !isatty(STDOUT_FILENO)) {
        return main_usage("the dashboard needs a terminal; in a script, use a command such as "
                          "slotctl status (see slotctl --help)");
    }
    struct shown *shown = main_open(options, &code, &error);
    if (shown != NULL)
        return main_show(shown);
    main_usage(error.text);
    return code;
}

/* slotctl replay FILE in a terminal. In a script it prints what happened. */
static int main_replay(struct cli_options *options, char *path)
{
    struct error error;
    char next[SAVED_NAME_MAX];
    struct recording *recording = recording_load(path, &error);
    options->client.offline = true;
    struct client *client = recording != NULL ? client_new(&options->client, &error) : NULL;
    int code = CLI_USAGE;
    if (client != NULL)
        code = tui_run(&(struct tui_options){ .client = client,
                           .recording = recording,
                           .theme = options->theme[0] != '\0' ? options->theme : NULL,
                           .no_mouse = options->no_mouse },
            next);
    else
        cli_fail_start(1, &path, code, error.text);
    client_free(client);
    recording_free(recording);
    return code;
}

/* Whether the arguments are a command that opens the dashboard here. */
static bool main_is_replay(const struct cli_options *options, int argc, char **argv)
{
    const struct cli_command *command = argc == 2 ? cli_command_named(argv[0]) : NULL;
    return command != NULL && command->opens_dashboard && argv[1][0] != '-' && !options->json &&
           isatty(STDIN_FILENO) && isatty(STDOUT_FILENO);
}

/* Copies the arguments, and takes passwords out of the originals, which ps shows to all users. */
static char **main_take_arguments(int argc, char **argv)
{
    static char **copies; /* kept until exit */
    struct bytes *words = memory_alloc((size_t)argc * sizeof *words);
    copies = memory_alloc_zeroed((size_t)argc + 1, sizeof *copies);
    for (int i = 0; i < argc; i++) {
        copies[i] = memory_copy_text(argv[i]);
        words[i] = bytes_of(copies[i]);
    }
    for (int i = 1; i < argc; i++) {
        if (words[i].len > 0 && secret_words_is_hidden(words, (size_t)i)) {
            memset(argv[i], 0, words[i].len);
            argv[i][0] = '*';
        }
    }
    free(words);
    return copies;
}

/* Takes the options and the arguments that the dashboard has written, see TUI_COMMAND_OPTION. They
 * are kept until exit. */
static bool main_inherit(struct cli_options *options, int *argc, char ***argv, struct error *error)
{
    static char *all, **volatile words; /* volatile: the leak sanitizer must find the pointer */
    struct address node;
    struct stat file;
    size_t start = sizeof *options + sizeof node, count = 1;
    if (fstat(TUI_COMMAND_FD, &file) != 0 || file.st_size <= (off_t)start)
        return error_set(error, TUI_COMMAND_OPTION " is for the dashboard only");
    size_t len = (size_t)file.st_size;
    all = memory_alloc_zeroed(1, len + 1);
    if (pread(TUI_COMMAND_FD, all, len, 0) != (ssize_t)len)
        return error_set(error, "can't read the command from the dashboard");
    close(TUI_COMMAND_FD);
    memcpy(options, all, sizeof *options);
    memcpy(&node, all + sizeof *options, sizeof node);
    options->no_color = true;
    options->port = node.port; /* as with -h and -p */
    node.port = 0;
    options->seeds.nodes[0] = node;
    options->seeds.count = 1;
    for (size_t at = start; at < len; at += strlen(all + at) + 1)
        count++;
    words = memory_alloc_zeroed(count + 1, sizeof *words);
    words[0] = (*argv)[0];
    for (size_t at = start, i = 1; at < len; at += strlen(all + at) + 1)
        words[i++] = all + at;
    *argc = (int)count;
    *argv = words;
    return true;
}

/* For `make static`: a host's NSS modules crash programs that were linked with another glibc. So a
 * program without a dynamic linker uses only the built-in ones. */
static void main_avoid_modules(void)
{
    if (getauxval(AT_BASE) != 0)
        return;
    __nss_configure_lookup("hosts", "files dns");
    __nss_configure_lookup("passwd", "files");
    __nss_configure_lookup("group", "files");
}

/* Takes the settings of "@NAME" before all options, so that those override them wherever they
 * appear. */
static bool main_take_cluster(
    struct cli_options *options, int argc, char **argv, struct error *error)
{
    const char *name = NULL, *value;
    for (int at = 1; at < argc;) {
        if (argv[at][0] == '@' && name != NULL)
            return error_set(error, "only one saved cluster (@NAME) can be given");
        if (argv[at][0] == '@')
            name = argv[at++];
        else if (cli_options_find(cli_global_options, argc, argv, &at, &value) < 0)
            break;
    }
    if (name == NULL)
        return true;
    cli_options_remember(options, name, NULL);
    return cli_config_take(options, name + 1, error);
}

/* A file that exceeds `ulimit -f` is an error like a full disk. Unlike SIG_IGN, a handler isn't
 * inherited by the programs that slotctl starts. */
static void main_on_file_limit(int number)
{
}

int main(int argc, char **argv)
{
    struct cli_options options;
    struct error error;
    int at = 1;
    main_avoid_modules();
    signal(SIGXFSZ, main_on_file_limit);
    if (argc > 1 && strcmp(argv[1], "--complete") == 0) /* conf/slotctl.*-completion */
        return main_complete(argc - 2, argv + 2);
    if (argc > 1 && strcmp(argv[1], "--print-man") == 0) /* make install */
        return cli_print_man();
    argv = main_take_arguments(argc, argv);
    bool inherits = argc == 2 && strcmp(argv[1], TUI_COMMAND_OPTION) == 0;
    if (inherits ? !main_inherit(&options, &argc, &argv, &error)
                 : !cli_options_init(&options, &error) || !cli_config_take(&options, NULL, &error))
        return cli_fail_start(argc, argv, CLI_USAGE, error.text);
    if (!main_take_cluster(&options, argc, argv, &error))
        return cli_fail_start(argc, argv, CLI_USAGE, error.text);
    if (!inherits && options.cluster[0] == '\0')
        cli_options_prefer_environment(&options);
    while (at < argc && (argv[at][0] == '-' || argv[at][0] == '@')) {
        if (argv[at][0] == '@') {
            at++;
            continue;
        }
        int taken = cli_options_take(&options, argc, argv, &at, &error);
        if (taken == CLI_OPTION_UNKNOWN) {
            error_set(&error, "unknown option \"%s\"; slotctl --help lists all options",
                cli_options_name(argv[at]).text);
        }
        if (taken < 0)
            return cli_fail_start(argc, argv, CLI_USAGE, error.text);
    }
    if (options.version) {
        puts("slotctl " SLOTD_VERSION);
        return cli_close_output(CLI_DONE);
    }
    if (at < argc && strcmp(argv[at], "help") == 0) { /* what many users try first */
        options.help = true;
        at++;
    }
    if (options.help && (at == argc || cli_command_named(argv[at]) != NULL))
        return cli_help(at < argc ? argv[at] : NULL, options.json);
    if (at == argc && (options.json || options.dry_run || options.yes)) {
        return cli_fail_start(argc, argv, CLI_USAGE,
            "--json, --dry-run and --yes need a command; slotctl --help lists all commands");
    }
    if (main_is_replay(&options, argc - at, argv + at))
        return main_replay(&options, argv[at + 1]);
    return at < argc ? cli_run(&options, argc, argv, at) : main_run_dashboard(&options);
}
