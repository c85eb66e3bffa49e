/* The reply is a list of names and values (in RESP2, maps are such lists). "arguments" has one list
 * for each argument, which can have nested arguments: those of a "block" belong together, and those
 * of a "oneof" are alternatives. */
#include "console/model/command_doc.h"

#include "common/buffer.h"
#include "common/text.h"
#include "console/client/reply.h"
#include <ctype.h>
#include <stdio.h>

enum { DOC_DEPTH_MAX = 5, DOC_TEXT_MAX = 2000 };

/* The value of that name; NULL: there is none. */
static const redisReply *command_doc_field(const redisReply *map, const char *name)
{
    struct bytes text;
    for (size_t i = 0; map != NULL && i + 1 < map->elements; i += 2)
        if (reply_text(map->element[i], &text) && bytes_is(text, name))
            return map->element[i + 1];
    return NULL;
}

static struct bytes command_doc_text(const redisReply *map, const char *name)
{
    struct bytes text = { "", 0 };
    reply_text(command_doc_field(map, name), &text);
    return text;
}

static bool command_doc_has_flag(const redisReply *argument, const char *flag)
{
    const redisReply *flags = command_doc_field(argument, "flags");
    struct bytes text;
    for (size_t i = 0; flags != NULL && i < flags->elements; i++)
        if (reply_text(flags->element[i], &text) && bytes_is(text, flag))
            return true;
    return false;
}

static void command_doc_add(struct buffer *out, struct bytes text)
{
    for (size_t i = 0; i < text.len && out->len < DOC_TEXT_MAX; i++)
        buffer_append_char(out, text.data[i] >= ' ' && text.data[i] <= '~' ? text.data[i] : '?');
}

static void command_doc_write(struct buffer *out, const redisReply *argument, int depth);

static void command_doc_write_all(
    struct buffer *out, const redisReply *arguments, const char *between, int depth)
{
    for (size_t i = 0; arguments != NULL && i < arguments->elements && out->len < DOC_TEXT_MAX;
        i++) {
        if (i > 0)
            buffer_append_text(out, between);
        command_doc_write(out, arguments->element[i], depth);
    }
}

/* Writes the argument once, without its token. */
static void command_doc_write_value(struct buffer *out, const redisReply *argument, int depth)
{
    struct bytes type = command_doc_text(argument, "type");
    struct bytes name = command_doc_text(argument, "display_text");
    const redisReply *parts = command_doc_field(argument, "arguments");
    bool closed = command_doc_has_flag(argument, "optional"); /* it already has brackets */
    if (bytes_is(type, "oneof")) {
        buffer_append_text(out, closed ? "" : "<");
        command_doc_write_all(out, parts, " | ", depth + 1);
        buffer_append_text(out, closed ? "" : ">");
    } else if (bytes_is(type, "block")) {
        command_doc_write_all(out, parts, " ", depth + 1);
    } else if (!bytes_is(type, "pure-token")) {
        command_doc_add(out, name.len > 0 ? name : command_doc_text(argument, "name"));
    }
}

static void command_doc_write_once(
    struct buffer *out, const redisReply *argument, int depth, bool token)
{
    struct bytes word = command_doc_text(argument, "token");
    if (token && word.len > 0) {
        command_doc_add(out, word);
        if (!bytes_is(command_doc_text(argument, "type"), "pure-token"))
            buffer_append_char(out, ' ');
    }
    command_doc_write_value(out, argument, depth);
}

/* Writes an argument as the documentation of Redis does. */
static void command_doc_write(struct buffer *out, const redisReply *argument, int depth)
{
    bool optional = command_doc_has_flag(argument, "optional");
    if (depth == DOC_DEPTH_MAX || out->len >= DOC_TEXT_MAX)
        return;
    buffer_append_text(out, optional ? "[" : "");
    command_doc_write_once(out, argument, depth, true);
    if (command_doc_has_flag(argument, "multiple")) {
        buffer_append_text(out, " [");
        command_doc_write_once(
            out, argument, depth, command_doc_has_flag(argument, "multiple_token"));
        buffer_append_text(out, " ...]");
    }
    buffer_append_text(out, optional ? "]" : "");
}

static bool command_doc_is_single(const redisReply *argument)
{
    struct bytes type = command_doc_text(argument, "type");
    return !command_doc_has_flag(argument, "optional") &&
           !command_doc_has_flag(argument, "multiple") && !bytes_is(type, "block") &&
           !bytes_is(type, "oneof") &&
           (bytes_is(type, "pure-token") || command_doc_text(argument, "token").len == 0);
}

static void command_doc_read_arguments(const redisReply *arguments, struct command_doc *doc)
{
    for (size_t i = 0; arguments != NULL && i < arguments->elements; i++) {
        struct command_argument *argument = &doc->arguments[doc->argument_count];
        struct buffer text = {};
        if (doc->argument_count == COMMAND_ARGUMENTS_MAX)
            return;
        command_doc_write(&text, arguments->element[i], 0);
        text_print(argument->text, sizeof argument->text, "%.*s", (int)text.len,
            text.len > 0 ? text.data : "");
        argument->single = command_doc_is_single(arguments->element[i]);
        doc->argument_count++;
        buffer_free(&text);
    }
}

/* Their names have the form "config|get". */
static void command_doc_read_subcommands(const redisReply *subcommands, struct command_doc *doc)
{
    for (size_t i = 0; subcommands != NULL && i < subcommands->elements; i += 2) {
        struct bytes name;
        if (doc->subcommand_count == COMMAND_SUBCOMMANDS_MAX)
            return;
        if (!reply_text(subcommands->element[i], &name))
            continue;
        const char *bar = memchr(name.data, '|', name.len);
        if (bar != NULL)
            name = (struct bytes){ bar + 1, name.len - (size_t)(bar + 1 - name.data) };
        doc->subcommand_count += command_name_read(name, doc->subcommands[doc->subcommand_count]);
    }
}

bool command_name_read(struct bytes text, char name[COMMAND_NAME_MAX])
{
    if (text.len == 0 || text.len >= COMMAND_NAME_MAX)
        return false;
    for (size_t i = 0; i < text.len; i++) {
        unsigned char c = (unsigned char)text.data[i];
        if (c <= ' ' || c > '~')
            return false;
        name[i] = (char)tolower(c);
    }
    name[text.len] = '\0';
    return true;
}

bool command_doc_read(const redisReply *reply, struct command_doc *doc)
{
    memset(doc, 0, sizeof *doc);
    if (reply == NULL || reply->elements < 2 || reply->element[1]->elements == 0)
        return false;
    const redisReply *about = reply->element[1];
    struct buffer summary = {};
    command_doc_add(&summary, command_doc_text(about, "summary"));
    text_print(doc->summary, sizeof doc->summary, "%.*s", (int)summary.len,
        summary.len > 0 ? summary.data : "");
    buffer_free(&summary);
    command_doc_read_arguments(command_doc_field(about, "arguments"), doc);
    command_doc_read_subcommands(command_doc_field(about, "subcommands"), doc);
    return true;
}
