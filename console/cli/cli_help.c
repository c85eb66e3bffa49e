/* --help and the man page, made from the rows of commands and options. */
#include "console/cli/cli_command.h"
#include <stdio.h>
#include <stdlib.h>
#include <time.h>

enum { HELP_WIDTH = 79, OPTION_WIDTH = 20 };

static const char help_purpose[] =
    "slotctl monitors and manages a Redis Cluster of slotd, Redis or Valkey nodes.";

static const char help_names[] =
    "Specify a node as HOST:PORT, by its port if that is unique, or by the first digits of its ID. "
    "Specify slots as in 0-99,200,300-399.";

static const struct cli_option help_environment[] = {
    { .name = "SLOTCTL_NODES", .help = "nodes to connect to if neither -h nor -p is given" },
    { .name = "SLOTCTL_AUTH", .help = "the password" },
    { .name = "SLOTCTL_MOVE_METHOD", .help = "the default of --move-method" },
    { .name = "NO_COLOR", .help = "if not empty, has the same effect as --no-color" },
    {},
};

static const char *const help_exit_codes[] = {
    [CLI_DONE] = "done",
    [CLI_PROBLEM] = "the cluster has a problem, or the operation failed",
    [CLI_USAGE] = "invalid arguments",
    [CLI_NO_CONNECTION] = "no connection to the cluster",
    [CLI_NOT_CONFIRMED] = "not confirmed: without a terminal, a change needs --yes",
    [CLI_WARNING] = "the cluster has a warning, but no problem (check and status)",
};
enum { HELP_EXIT_CODES = sizeof help_exit_codes / sizeof *help_exit_codes };

/* --- --help --- */

/* Writes a paragraph for each line of the text, indented and wrapped. `written`: characters that
 * are on the first line already. */
static void cli_help_write_behind(struct buffer *out, const char *text, int indent, int written)
{
    int column = 0;
    while (*text != '\0') {
        int len = (int)strcspn(text, " \n");
        if (column > 0 && column + 1 + len > HELP_WIDTH) {
            buffer_append_char(out, '\n');
            column = 0;
        }
        buffer_printf(out, "%*s%.*s", column > 0 ? 1 : indent - written, "", len, text);
        column += (column > 0 ? 1 : indent) + len;
        written = 0;
        text += len;
        if (*text == '\n') {
            buffer_append_char(out, '\n');
            column = 0;
        }
        text += *text != '\0';
    }
    buffer_append_char(out, '\n');
}

static void cli_help_write_text(struct buffer *out, const char *text, int indent)
{
    cli_help_write_behind(out, text, indent, 0);
}

static void cli_help_write_options(struct buffer *out, const struct cli_option *option)
{
    for (; option->name != NULL; option++) {
        char left[60];
        snprintf(left, sizeof left, "%s%s%s%s%s", option->name,
            option->other_name != NULL ? ", " : "",
            option->other_name != NULL ? option->other_name : "", option->value != NULL ? " " : "",
            option->value != NULL ? option->value : "");
        int written = 2 + (int)strlen(left), indent = 2 + OPTION_WIDTH + 1;
        buffer_printf(out, "  %s%s", left, written < indent ? "" : "\n");
        cli_help_write_behind(out, option->help, indent, written < indent ? written : 0);
    }
}

static void cli_help_write_fields(struct buffer *out, const struct cli_field *field)
{
    for (; field != NULL && field->name != NULL; field++) {
        buffer_printf(out, "  %s\n", field->name);
        cli_help_write_text(out, field->help, 6);
    }
}

static void cli_help_write_command(struct buffer *out, const struct cli_command *command)
{
    char start[60];
    int indent = snprintf(start, sizeof start, "usage: slotctl %s ", command->name);
    buffer_append_text(out, start);
    cli_help_write_behind(out, command->usage, indent, indent);
    buffer_append_char(out, '\n');
    cli_help_write_text(
        out, command->description != NULL ? command->description : command->summary, 0);
    if (command->options[0].name != NULL) {
        buffer_append_text(out, "\noptions of this command:\n");
        cli_help_write_options(out, command->options);
    }
    if (command->examples[0].line != NULL)
        buffer_append_text(out, "\nexamples:\n");
    for (const struct cli_example *example = command->examples; example->line != NULL; example++) {
        buffer_printf(out, "  %s\n", example->line);
        cli_help_write_text(out, example->text, 6);
    }
    buffer_printf(out,
        "\n"
        "Options common to all commands: slotctl --help\n"
        "Format of the JSON output: slotctl %s --help --json\n",
        command->name);
}

static void cli_help_write_json(struct buffer *out, const struct cli_command *command)
{
    buffer_printf(out, "slotctl %s --json prints %s with these members:\n\n", command->name,
        command->lines ? "one JSON object per line," : "one JSON document");
    cli_help_write_fields(out, command->fields);
    cli_help_write_fields(out, command->plans ? cli_plan_fields : NULL);
    cli_help_write_fields(out, cli_common_fields);
}

static void cli_help_write_all(struct buffer *out)
{
    buffer_printf(out, "%s\n\n", help_purpose);
    buffer_append_text(out,
        "usage: slotctl [options]                    open the dashboard (in a terminal)\n"
        "       slotctl [options] COMMAND [...]      run one command\n"
        "       slotctl @NAME ...                    use a saved cluster\n"
        "       slotctl COMMAND --help               show help for a command\n"
        "\n"
        "commands:\n");
    for (size_t i = 0; cli_commands[i] != NULL; i++)
        buffer_printf(out, "  %-10s %s\n", cli_commands[i]->name, cli_commands[i]->summary);
    buffer_append_text(out, "\noptions:\n");
    cli_help_write_options(out, cli_global_options);
    buffer_append_text(out, "\n");
    cli_help_write_text(out, help_names, 0);
    buffer_append_text(out, "\nenvironment variables:\n");
    cli_help_write_options(out, help_environment);
    buffer_append_text(out, "\nexit codes:\n");
    for (int code = 0; code < HELP_EXIT_CODES; code++)
        buffer_printf(out, "  %d  %s\n", code, help_exit_codes[code]);
}

static int cli_help_print(struct buffer *text)
{
    fwrite(text->data, 1, text->len, stdout);
    buffer_free(text);
    return cli_close_output(CLI_DONE);
}

int cli_help(const char *name, bool json)
{
    struct buffer text = {};
    const struct cli_command *command = name != NULL ? cli_command_named(name) : NULL;
    if (command != NULL && json)
        cli_help_write_json(&text, command);
    else if (command != NULL)
        cli_help_write_command(&text, command);
    else
        cli_help_write_all(&text);
    return cli_help_print(&text);
}

/* --- the man page, in the macros of man(7) --- */

/* Writes text that roff prints as it is; '\n' begins a paragraph. */
static void cli_man_write_text(struct buffer *out, const char *text)
{
    bool line_start = true;
    for (; *text != '\0'; text++) {
        if (line_start && (*text == '.' || *text == '\''))
            buffer_append_text(out, "\\&");
        line_start = *text == '\n';
        if (*text == '\\')
            buffer_append_text(out, "\\e");
        else if (*text == '-')
            buffer_append_text(out, "\\-");
        else if (*text == '\n')
            buffer_append_text(out, "\n.PP\n");
        else
            buffer_append_char(out, *text);
    }
    buffer_append_char(out, '\n');
}

/* Writes "before text" in bold. */
static void cli_man_write_bold(struct buffer *out, const char *before, const char *text)
{
    buffer_append_text(out, "\\fB");
    cli_man_write_text(out, before);
    out->len--; /* the end of the line */
    buffer_append_text(out, text[0] != '\0' ? " " : "");
    cli_man_write_text(out, text);
    out->len--;
    buffer_append_text(out, "\\fR\n");
}

static void cli_man_write_options(struct buffer *out, const struct cli_option *option)
{
    for (; option->name != NULL; option++) {
        char names[60];
        snprintf(names, sizeof names, "%s%s%s", option->name,
            option->other_name != NULL ? ", " : "",
            option->other_name != NULL ? option->other_name : "");
        buffer_append_text(out, ".TP\n");
        cli_man_write_bold(out, names, option->value != NULL ? option->value : "");
        cli_man_write_text(out, option->help);
    }
}

static void cli_man_write_fields(struct buffer *out, const struct cli_field *field)
{
    for (; field != NULL && field->name != NULL; field++) {
        buffer_append_text(out, ".TP\n");
        cli_man_write_bold(out, field->name, "");
        cli_man_write_text(out, field->help);
    }
}

/* What --json prints, with one paragraph for all commands and one for those that make plans. */
static void cli_man_write_json(struct buffer *out)
{
    buffer_append_text(out, ".SH JSON\n");
    cli_man_write_text(out, "With --json, each command prints one JSON document to standard "
                            "output, even after an error. Commands that run until they are stopped "
                            "print one object per line. All have these members:");
    cli_man_write_fields(out, cli_common_fields);
    buffer_append_text(out, ".PP\nCommands that make a plan also have:\n");
    cli_man_write_fields(out, cli_plan_fields);
    for (size_t i = 0; cli_commands[i] != NULL; i++) {
        const struct cli_command *command = cli_commands[i];
        if (command->fields == NULL)
            continue;
        buffer_append_text(out, ".SS ");
        cli_man_write_text(out, command->name);
        cli_man_write_fields(out, command->fields);
    }
}

static void cli_man_write_command(struct buffer *out, const struct cli_command *command)
{
    buffer_append_text(out, ".SS ");
    cli_man_write_bold(out, command->name, command->usage);
    cli_man_write_text(out, command->description != NULL ? command->description : command->summary);
    cli_man_write_options(out, command->options);
}

static void cli_man_write_examples(struct buffer *out)
{
    for (size_t i = 0; cli_commands[i] != NULL; i++) {
        const struct cli_example *example = cli_commands[i]->examples;
        for (; example->line != NULL; example++) {
            buffer_append_text(out, ".TP\n");
            cli_man_write_bold(out, example->line, "");
            cli_man_write_text(out, example->text);
        }
    }
}

/* The date is today, or the one that a reproducible build specifies. */
static void cli_man_write_title(struct buffer *out)
{
    char date[32];
    const char *epoch = getenv("SOURCE_DATE_EPOCH");
    time_t now = epoch != NULL ? (time_t)strtoll(epoch, NULL, 10) : time(NULL);
    struct tm day;
    strftime(date, sizeof date, "%Y-%m-%d", gmtime_r(&now, &day));
    buffer_printf(
        out, ".TH SLOTCTL 1 \"%s\" \"slotctl %s\" \"User Commands\"\n", date, SLOTD_VERSION);
}

static void cli_man_write_files(struct buffer *out)
{
    const char *before = "";
    buffer_append_text(out, ".SH FILES\n.TP\n.B ~/.config/slotctl/config\n");
    cli_man_write_text(out,
        "Saved clusters. A line such as [prod] is followed by the settings that \"slotctl "
        "@prod\" uses, one per line, as NAME = VALUE. Settings before the first [NAME] apply "
        "to all clusters. Options after @prod on the command line override them. Settings are "
        "named like the options, without the dashes; nodes stands for -h:");
    for (const struct cli_option *option = cli_global_options; option->name != NULL; option++) {
        if (option->setting != NULL) {
            buffer_printf(out, "%s%s", before, option->setting);
            before = ", ";
        }
    }
    buffer_append_text(out, ".\n");
}

int cli_print_man(void)
{
    struct buffer out = {};
    cli_man_write_title(&out);
    buffer_append_text(&out, ".SH NAME\n"
                             "slotctl \\- monitor and manage a Redis Cluster\n"
                             ".SH SYNOPSIS\n"
                             "\\fBslotctl\\fR [\\fIoptions\\fR] [\\fIcommand\\fR ...]\n"
                             ".SH DESCRIPTION\n");
    cli_man_write_text(&out, help_purpose);
    cli_man_write_text(&out,
        "Without a command, it opens a live dashboard in the terminal; press ? there for a "
        "list of keys. With a command, it runs the command and exits.");
    buffer_append_text(&out, ".PP\n");
    cli_man_write_text(&out, help_names);
    buffer_append_text(&out, ".SH OPTIONS\nOptions may come before or after the command.\n");
    cli_man_write_options(&out, cli_global_options);
    buffer_append_text(&out, ".SH COMMANDS\n");
    for (size_t i = 0; cli_commands[i] != NULL; i++)
        cli_man_write_command(&out, cli_commands[i]);
    buffer_append_text(&out, ".SH EXIT STATUS\n");
    for (int code = 0; code < HELP_EXIT_CODES; code++) {
        buffer_printf(&out, ".TP\n.B %d\n", code);
        cli_man_write_text(&out, help_exit_codes[code]);
    }
    buffer_append_text(&out, ".SH ENVIRONMENT\n");
    cli_man_write_options(&out, help_environment);
    cli_man_write_json(&out);
    cli_man_write_files(&out);
    buffer_append_text(&out, ".SH EXAMPLES\n");
    cli_man_write_examples(&out);
    buffer_append_text(&out, ".SH SEE ALSO\n.BR slotd (8)\n");
    return cli_help_print(&out);
}
