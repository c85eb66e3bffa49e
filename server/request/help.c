#include "server/request/help.h"

#include <ctype.h>

static void help_append_args(
    struct buffer *out, const struct command_arg *args, const char *between);

/* The bare argument, without the markers for optional or repeated arguments. */
static void help_append_arg(struct buffer *out, const struct command_arg *arg)
{
    if (arg->token) {
        buffer_append_text(out, arg->token[0] ? arg->token : "\"\"");
        if (arg->type == ARG_PURE_TOKEN)
            return;
        buffer_append_char(out, ' ');
    }
    if (arg->type == ARG_ONEOF)
        help_append_args(out, arg->args, "|");
    else if (arg->type == ARG_BLOCK)
        help_append_args(out, arg->args, " ");
    else
        buffer_printf(out, "<%s>", arg->name);
}

static void help_append_args(
    struct buffer *out, const struct command_arg *args, const char *between)
{
    for (const struct command_arg *arg = args; arg->type != ARG_END; arg++) {
        if (arg != args)
            buffer_append_text(out, between);
        if (arg->flags & ARG_OPTIONAL)
            buffer_append_char(out, '[');
        help_append_arg(out, arg);
        if (arg->flags & ARG_MULTIPLE) {
            buffer_append_text(out, " [");
            help_append_arg(out, arg);
            buffer_append_text(out, " ...]");
        }
        if (arg->flags & ARG_OPTIONAL)
            buffer_append_char(out, ']');
    }
}

void help_append_syntax(struct buffer *out, const struct command_arg *args)
{
    if (args == NULL || args->type == ARG_END)
        return;
    buffer_append_char(out, ' ');
    help_append_args(out, args, " ");
}

/* Appends the word in capitals. */
static void help_append_upper(struct buffer *out, const char *word)
{
    for (; *word; word++)
        buffer_append_char(out, (char)toupper((unsigned char)*word));
}

static void help_reply_line(struct reply *reply, struct buffer *line)
{
    buffer_terminate(line);
    reply_simple(reply, line->data);
    line->len = 0;
}

/* What the container does on its own, if anything. */
static size_t help_reply_container(
    struct reply *reply, const struct command *container, struct buffer *line)
{
    if (!container->run)
        return 0;
    buffer_append_text(line, "(no subcommand)");
    help_reply_line(reply, line);
    buffer_printf(line, "    %s.", container->summary);
    help_reply_line(reply, line);
    return 2;
}

void call_help(struct call *call)
{
    const struct command *container = call->entry->parent;
    struct buffer line = {};
    struct reply_mark mark = reply_deferred(call->reply);
    help_append_upper(&line, container->name);
    buffer_append_text(&line, " <subcommand> [<arg> [value] [opt] ...]. Subcommands are:");
    help_reply_line(call->reply, &line);
    size_t lines = 1 + help_reply_container(call->reply, container, &line);
    for (const struct command *sub = container->subcommands; sub->name; sub++) {
        if (sub->run == call_help)
            continue;
        help_append_upper(&line, sub->name);
        help_append_syntax(&line, sub->args);
        help_reply_line(call->reply, &line);
        buffer_printf(&line, "    %s.", sub->summary);
        help_reply_line(call->reply, &line);
        lines += 2;
    }
    reply_simple(call->reply, "HELP");
    reply_simple(call->reply, "    Prints this help.");
    reply_deferred_array(call->reply, mark, lines + 2);
    buffer_free(&line);
}
