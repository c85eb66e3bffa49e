/* Options may appear anywhere, even after other arguments. "--" ends them, and so does the first
 * argument of a verbatim command. A negative number is not an option. */
#include "console/cli/cli_arguments.h"

#include "common/memory.h"
#include "console/client/secret_words.h"
#include <ctype.h>
#include <stdlib.h>

/* Whether an error must not repeat this word, which is one of the pointers in argv. */
static bool cli_arguments_is_secret(int argc, char **argv, const char *word)
{
    struct bytes *words = memory_alloc((size_t)argc * sizeof *words);
    bool secret = false;
    for (int i = 0; i < argc; i++) {
        words[i] = bytes_of(argv[i]);
        secret |= argv[i] == word && secret_words_has(words, (size_t)i);
    }
    free(words);
    return secret;
}

static int cli_arguments_take_option(
    struct cli *cli, int argc, char **argv, int *at, struct cli_arguments *arguments)
{
    const struct cli_command *command = cli->command;
    const char *word = argv[*at], *value;
    struct error error;
    int found = cli_options_take(&cli->options, argc, argv, at, &error);
    if (found == CLI_OPTION_WRONG)
        return cli_fail(cli, CLI_USAGE, "%s", error.text);
    if (found != CLI_OPTION_UNKNOWN)
        return CLI_DONE;
    found = cli_options_find(command->options, argc, argv, at, &value);
    if (found == CLI_OPTION_UNKNOWN && cli_arguments_is_secret(argc, argv, word))
        return cli_fail(cli, CLI_USAGE,
            "%s has no such option; if this is a password, put -- before it", command->name);
    if (found == CLI_OPTION_UNKNOWN) {
        return cli_fail(cli, CLI_USAGE, "%s has no option \"%s\"; see slotctl %s --help",
            command->name, cli_options_name(word).text, command->name);
    }
    if (value == NULL) {
        return cli_fail(cli, CLI_USAGE, "%s must be followed by %s; see slotctl %s --help", word,
            command->options[found].value, command->name);
    }
    if (arguments->values[found] != NULL && strcmp(arguments->values[found], value) != 0) {
        const struct cli_option *option = &command->options[found];
        return cli_fail(cli, CLI_USAGE, "%s can be given only once%s", option->name,
            option->is_list ? "; separate several values with commas" : "");
    }
    arguments->values[found] = value;
    return CLI_DONE;
}

static int cli_arguments_check(
    struct cli *cli, int argc, char **argv, const struct cli_arguments *arguments)
{
    const struct cli_command *command = cli->command;
    const char *space = command->usage[0] != '\0' ? " " : "";
    if (command->words_max >= 0 && arguments->count > command->words_max) {
        if (cli_arguments_is_secret(argc, argv, arguments->words[command->words_max]))
            return cli_fail(cli, CLI_USAGE,
                "too many arguments; a password with spaces needs quotes; usage: slotctl %s%s%s",
                command->name, space, command->usage);
        return cli_fail(cli, CLI_USAGE, "unexpected argument \"%.60s\"; usage: slotctl %s%s%s",
            arguments->words[command->words_max], command->name, space, command->usage);
    }
    if (arguments->count < command->words_min) {
        return cli_fail(
            cli, CLI_USAGE, "usage: slotctl %s%s%s", command->name, space, command->usage);
    }
    return CLI_DONE;
}

int cli_arguments_take(struct cli *cli, int argc, char **argv, struct cli_arguments *arguments)
{
    bool only_words = false, has_separator = false;
    int at = 1;
    while (at < argc) {
        bool is_option =
            argv[at][0] == '-' && argv[at][1] != '\0' && !isdigit((unsigned char)argv[at][1]);
        if (only_words && !has_separator && !cli->options.dry_run &&
            strcmp(argv[at], "--dry-run") == 0)
            return cli_fail(cli, CLI_USAGE,
                "--dry-run must come before the command that is to be run. To pass it on as an "
                "argument, put -- before that command");
        if (only_words || !is_option) {
            only_words |= cli->command->verbatim;
            arguments->words[arguments->count++] = argv[at++];
        } else if (strcmp(argv[at], "--") == 0) {
            only_words = has_separator = true;
            at++;
        } else {
            int code = cli_arguments_take_option(cli, argc, argv, &at, arguments);
            if (code != CLI_DONE)
                return code;
        }
    }
    struct error error;
    if (cli->options.help)
        return CLI_DONE;
    if (cli->in_file && cli->options.password_command[0] != '\0')
        return cli_fail(cli, CLI_USAGE,
            "a line of a batch file can't run a password command: put --password-command before "
            "batch");
    if (cli->in_file) /* another port is refused as a change of the connection */
        cli->options.given.port = false;
    if (!cli_options_finish(&cli->options, &error))
        return cli_fail(cli, CLI_USAGE, "%s", error.text);
    return cli_arguments_check(cli, argc, argv, arguments);
}
