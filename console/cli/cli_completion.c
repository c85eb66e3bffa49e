/* Shell completion: parses the words typed so far as a command would, and offers what the rows
 * allow next. conf/slotctl.bash-completion and conf/slotctl.zsh-completion call it. */
#include "console/cli/cli_command.h"
#include "console/client/saved.h"
#include <stdio.h>

/* Adds a line: the completion, a tab, and its description. */
static void cli_completion_add(struct buffer *out, const char *word, const char *help)
{
    buffer_printf(out, "%s\t%s\n", word, help);
}

/* Adds what "slots|keys|bytes" in a usage allows. Words in capitals are placeholders; the one for
 * files can be completed, too. */
static void cli_completion_add_values(struct buffer *out, const char *usage, const char *help)
{
    if (strcmp(usage, "FILE") == 0 || strcmp(usage, "DIR") == 0 || strcmp(usage, "PATH") == 0)
        buffer_append_text(out, "@files\n");
    for (size_t len; *usage != '\0'; usage += len + (usage[len] == '|')) {
        char word[40];
        len = strcspn(usage, "|");
        snprintf(word, sizeof word, "%.*s", (int)len, usage);
        if (word[strspn(word, "abcdefghijklmnopqrstuvwxyz-")] == '\0')
            cli_completion_add(out, word, help);
    }
}

static void cli_completion_add_findings(struct buffer *out)
{
    const struct finding_row *row;
    for (unsigned i = 0; (row = findings_row(i)) != NULL; i++)
        cli_completion_add(out, row->name, "a finding reported by check");
}

/* What a command takes besides its options. */
static void cli_completion_add_words(
    struct buffer *out, const struct cli_command *command, int before)
{
    const char *word = command->completion;
    if (word == NULL || (before > 0 && command->words_max >= 0))
        return;
    if (strcmp(word, "@findings") == 0)
        cli_completion_add_findings(out);
    else if (strcmp(word, "@files") == 0)
        buffer_printf(out, "%s\n", word);
    else
        cli_completion_add_values(out, word, command->summary);
}

/* What the words before the last have named so far. */
struct completion {
    const struct cli_command *command;   /* NULL: none */
    int words;                           /* its arguments that aren't options */
    int first;                           /* where the first of these is */
    const struct cli_option *unfinished; /* the option whose value comes next; NULL: none */
};

static void cli_completion_read(struct completion *completion, int argc, char **argv)
{
    int at = 0;
    while (at < argc && completion->unfinished == NULL) {
        const struct cli_option *table = cli_global_options;
        const char *value = "";
        int found = cli_options_find(table, argc, argv, &at, &value);
        if (found == CLI_OPTION_UNKNOWN && completion->command != NULL) {
            table = completion->command->options;
            found = cli_options_find(table, argc, argv, &at, &value);
        }
        if (found != CLI_OPTION_UNKNOWN) {
            completion->unfinished = value == NULL ? &table[found] : NULL;
            continue;
        }
        if (completion->command == NULL && argv[at][0] != '-')
            completion->command = cli_command_named(argv[at]);
        else if (argv[at][0] != '-' && completion->words++ == 0)
            completion->first = at;
        at++;
    }
}

static void cli_completion_add_options(struct buffer *out, const struct cli_option *option)
{
    for (; option->name != NULL; option++)
        cli_completion_add(out, option->name, option->help);
}

void cli_complete(int argc, char **argv, struct buffer *out)
{
    struct completion completion = {};
    cli_completion_read(&completion, argc > 0 ? argc - 1 : 0, argv);
    const struct cli_command *command = completion.command;
    if (completion.unfinished != NULL) {
        cli_completion_add_values(out, completion.unfinished->value, completion.unfinished->help);
        return;
    }
    if (command != NULL && command->verbatim && completion.words > 0)
        return;
    if (command == NULL) {
        struct saved_names names;
        saved_list(&names);
        for (int i = 0; i < names.count; i++)
            buffer_printf(out, "@%s\n", names.items[i]);
        for (size_t i = 0; cli_commands[i] != NULL; i++)
            cli_completion_add(out, cli_commands[i]->name, cli_commands[i]->summary);
    } else {
        cli_completion_add_words(out, command, completion.words);
        cli_completion_add_options(out, command->options);
    }
    cli_completion_add_options(out, cli_global_options);
}

int cli_redis_word(int argc, char **argv)
{
    struct completion completion = {};
    cli_completion_read(&completion, argc, argv);
    if (completion.command == NULL || !completion.command->verbatim ||
        completion.unfinished != NULL)
        return 0;
    return completion.words > 0 ? completion.first : argc;
}

const char *cli_usage(const char *name)
{
    const struct cli_command *command = cli_command_named(name);
    return command != NULL ? command->usage : NULL;
}
