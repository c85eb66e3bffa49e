/* COMMAND: describes the command table in the format of Redis. COMMAND DOCS is in
 * command_docs.c. */
#include "common/glob.h"
#include "server/command/command_docs.h"
#include "server/request/category.h"
#include "server/request/command_keys.h"
#include "server/request/help.h"

#include "common/memory.h"
#include <pthread.h>
#include <stdlib.h>

struct flag_name {
    unsigned flag;
    const char *name;
};

/* In the order of Redis's replies. */
static const struct flag_name command_flag_names[] = {
    { CMD_WRITE, "write" },
    { CMD_READONLY, "readonly" },
    { CMD_DENYOOM, "denyoom" },
    { CMD_ADMIN, "admin" },
    { CMD_PUBSUB, "pubsub" },
    { CMD_NOSCRIPT, "noscript" },
    { CMD_BLOCKING, "blocking" },
    { CMD_LOADING, "loading" },
    { CMD_STALE, "stale" },
    { CMD_SKIP_MONITOR, "skip_monitor" },
    { CMD_SKIP_SLOWLOG, "skip_slowlog" },
    { CMD_ASKING, "asking" },
    { CMD_FAST, "fast" },
    { CMD_NO_AUTH, "no_auth" },
    { CMD_NO_MANDATORY_KEYS, "no_mandatory_keys" },
    { CMD_NO_ASYNC_LOADING, "no_async_loading" },
    { CMD_NO_MULTI, "no_multi" },
    { CMD_MOVABLE_KEYS, "movablekeys" },
    { CMD_ALLOW_BUSY, "allow_busy" },
    { 0, NULL },
};

static const struct flag_name key_flag_names[] = {
    { KEY_RO, "RO" },
    { KEY_RW, "RW" },
    { KEY_OW, "OW" },
    { KEY_RM, "RM" },
    { KEY_ACCESS, "access" },
    { KEY_UPDATE, "update" },
    { KEY_INSERT, "insert" },
    { KEY_DELETE, "delete" },
    { KEY_NOT_KEY, "not_key" },
    { KEY_INCOMPLETE, "incomplete" },
    { KEY_VARIABLE_FLAGS, "variable_flags" },
    { 0, NULL },
};

static void command_command_reply_flags(
    struct reply *reply, unsigned flags, const struct flag_name *names)
{
    size_t count = 0;
    for (const struct flag_name *row = names; row->name; row++)
        count += (flags & row->flag) != 0;
    reply_set(reply, count);
    for (const struct flag_name *row = names; row->name; row++)
        if (flags & row->flag)
            reply_simple(reply, row->name);
}

/* ---- One command ---- */

/* First key, last key and step, as Redis before 7.0 described where keys are. Not all of the key
 * specifications can be expressed like this. */
struct key_range {
    int first, last, step;
};

static struct key_range command_command_key_range(const struct key_spec *specs)
{
    struct key_range range = { 0, 0, 0 };
    if (!specs)
        return range;
    bool single =
        specs[0].begin == KEY_BEGIN_INDEX && specs[0].find == KEY_FIND_RANGE && !specs[1].begin;
    if (single)
        return (struct key_range){ specs[0].index,
            specs[0].last >= 0 ? specs[0].index + specs[0].last : specs[0].last, specs[0].step };
    for (const struct key_spec *spec = specs; spec->begin; spec++) {
        if (spec->begin != KEY_BEGIN_INDEX || spec->find != KEY_FIND_RANGE || spec->step != 1 ||
            (range.last && range.last != spec->index - 1))
            continue;
        if (!range.first || spec->index < range.first)
            range.first = spec->index;
        int last = spec->last >= 0 ? spec->index + spec->last : spec->last;
        range.last = last < 0 || last > range.last ? last : range.last;
        range.step = 1;
    }
    return range;
}

static void command_command_reply_number(struct reply *reply, const char *name, int64_t value)
{
    reply_bulk_text(reply, name);
    reply_integer(reply, value);
}

static void command_command_reply_begin_search(struct reply *reply, const struct key_spec *spec)
{
    reply_map(reply, 2);
    reply_bulk_text(reply, "type");
    switch (spec->begin) {
    case KEY_BEGIN_INDEX:
        reply_bulk_text(reply, "index");
        reply_bulk_text(reply, "spec");
        reply_map(reply, 1);
        command_command_reply_number(reply, "index", spec->index);
        return;
    case KEY_BEGIN_KEYWORD:
        reply_bulk_text(reply, "keyword");
        reply_bulk_text(reply, "spec");
        reply_map(reply, 2);
        reply_bulk_text(reply, "keyword");
        reply_bulk_text(reply, spec->keyword);
        command_command_reply_number(reply, "startfrom", spec->index);
        return;
    default:
        reply_bulk_text(reply, "unknown");
        reply_bulk_text(reply, "spec");
        reply_map(reply, 0);
    }
}

static void command_command_reply_find_keys(struct reply *reply, const struct key_spec *spec)
{
    bool known = spec->begin != KEY_BEGIN_UNKNOWN && spec->find != KEY_FIND_UNKNOWN;
    reply_map(reply, 2);
    reply_bulk_text(reply, "type");
    if (!known) {
        reply_bulk_text(reply, "unknown");
        reply_bulk_text(reply, "spec");
        reply_map(reply, 0);
    } else if (spec->find == KEY_FIND_RANGE) {
        reply_bulk_text(reply, "range");
        reply_bulk_text(reply, "spec");
        reply_map(reply, 3);
        command_command_reply_number(reply, "lastkey", spec->last);
        command_command_reply_number(reply, "keystep", spec->step);
        command_command_reply_number(reply, "limit", spec->limit);
    } else {
        reply_bulk_text(reply, "keynum");
        reply_bulk_text(reply, "spec");
        reply_map(reply, 3);
        command_command_reply_number(reply, "keynumidx", spec->count_at);
        command_command_reply_number(reply, "firstkey", spec->first);
        command_command_reply_number(reply, "keystep", spec->step);
    }
}

static void command_command_reply_key_specs(struct reply *reply, const struct key_spec *specs)
{
    size_t count = 0;
    while (specs && specs[count].begin)
        count++;
    reply_set(reply, count);
    for (size_t i = 0; i < count; i++) {
        reply_map(reply, specs[i].notes ? 4 : 3);
        if (specs[i].notes) {
            reply_bulk_text(reply, "notes");
            reply_bulk_text(reply, specs[i].notes);
        }
        reply_bulk_text(reply, "flags");
        command_command_reply_flags(reply, specs[i].flags, key_flag_names);
        reply_bulk_text(reply, "begin_search");
        command_command_reply_begin_search(reply, &specs[i]);
        reply_bulk_text(reply, "find_keys");
        command_command_reply_find_keys(reply, &specs[i]);
    }
}

static void command_command_reply_categories(struct reply *reply, const struct command *command)
{
    uint32_t categories = category_of(command);
    reply_set(reply, (size_t)__builtin_popcount(categories));
    for (unsigned i = 0; i < CATEGORY_COUNT; i++) {
        if (categories >> i & 1) {
            char name[32] = "@";
            strcat(name, category_name(i));
            reply_simple(reply, name);
        }
    }
}

static void command_command_reply_tips(struct reply *reply, const char *const *tips)
{
    size_t count = 0;
    while (tips && tips[count])
        count++;
    reply_set(reply, count);
    for (size_t i = 0; i < count; i++)
        reply_bulk_text(reply, tips[i]);
}

static void command_command_reply_entry(
    struct reply *reply, const struct command *command, const struct command *parent)
{
    struct buffer name = {};
    buffer_printf(&name, "%s%s%s", parent ? parent->name : "", parent ? "|" : "", command->name);
    struct key_range range = command_command_key_range(command->keys);
    reply_array(reply, 10);
    reply_bulk(reply, buffer_bytes(&name));
    reply_integer(reply, command->arity);
    command_command_reply_flags(reply, command->flags, command_flag_names);
    reply_integer(reply, range.first);
    reply_integer(reply, range.last);
    reply_integer(reply, range.step);
    command_command_reply_categories(reply, command);
    command_command_reply_tips(reply, command->tips);
    command_command_reply_key_specs(reply, command->keys);
    buffer_free(&name);

    size_t count = 0;
    while (command->subcommands && command->subcommands[count].name)
        count++;
    if (count == 0)
        reply_set(reply, 0);
    else
        reply_array(reply, count);
    for (size_t i = 0; i < count; i++)
        command_command_reply_entry(reply, &command->subcommands[i], command);
}

/* ---- The subcommands ---- */

/* A command, not a subcommand, that clients can call: rename-command can disable it. */
static bool command_command_is_listed(const struct command_entry *entry)
{
    return !entry->parent && entry->called;
}

static size_t command_command_count_listed(void)
{
    size_t count = 0;
    for (unsigned i = 0; i < command_count(); i++)
        count += command_command_is_listed(command_by_id(i));
    return count;
}

/* Many client libraries ask for this whenever they connect. The table never changes, so the reply
 * is built once for each protocol. */
static void command_command_all(struct call *call)
{
    static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER;
    static struct reply replies[2]; /* written once, under mutex */
    struct reply *all = &replies[call->reply->protocol == 3];
    pthread_mutex_lock(&mutex);
    if (all->protocol == 0) {
        all->protocol = call->reply->protocol;
        reply_array(all, command_command_count_listed());
        for (unsigned i = 0; i < command_count(); i++)
            if (command_command_is_listed(command_by_id(i)))
                command_command_reply_entry(all, command_by_id(i)->command, NULL);
    }
    pthread_mutex_unlock(&mutex);
    reply_raw(call->reply, buffer_bytes(&all->bytes));
}

static void command_command_count(struct call *call)
{
    reply_integer(call->reply, (int64_t)command_command_count_listed());
}

static void command_command_info(struct call *call)
{
    if (call->argc == 2) {
        command_command_all(call);
        return;
    }
    reply_array(call->reply, (size_t)call->argc - 2);
    for (int i = 2; i < call->argc; i++) {
        const struct command_entry *entry = command_by_name(call->argv[i]);
        if (entry)
            command_command_reply_entry(call->reply, entry->command, entry->parent);
        else
            reply_null(call->reply);
    }
}

/* A filter of COMMAND LIST FILTERBY: whether it lets the command through. */
typedef bool filter_fn(const struct command_entry *entry, struct bytes what);

static bool command_command_is_of_module(const struct command_entry *entry, struct bytes what)
{
    return false; /* there are no modules */
}

static bool command_command_is_of_category(const struct command_entry *entry, struct bytes what)
{
    int index = category_find(what);
    return index >= 0 && category_of(entry->command) >> index & 1;
}

static bool command_command_matches_pattern(const struct command_entry *entry, struct bytes what)
{
    return glob_matches(what, (struct bytes){ entry->name, entry->name_len }, true);
}

static void command_command_list(struct call *call)
{
    static const struct {
        const char *name;
        filter_fn *filter;
    } filters[] = { { "module", command_command_is_of_module },
        { "aclcat", command_command_is_of_category },
        { "pattern", command_command_matches_pattern } };
    filter_fn *filter = NULL;
    for (size_t i = 0; call->argc == 5 && i < sizeof(filters) / sizeof(filters[0]); i++)
        if (bytes_is(call->argv[3], filters[i].name))
            filter = filters[i].filter;
    if (call->argc != 2 && (!filter || !bytes_is(call->argv[2], "filterby"))) {
        call_error_syntax(call);
        return;
    }
    size_t count = 0;
    struct reply_mark mark = reply_deferred(call->reply);
    for (unsigned i = 0; i < command_count(); i++) {
        const struct command_entry *entry = command_by_id(i);
        const struct command_entry *whole =
            entry->parent ? command_by_name(bytes_of(entry->parent->name)) : entry;
        if (!entry->called || !whole || (filter && !filter(entry, call->argv[4])))
            continue;
        reply_bulk(call->reply, (struct bytes){ entry->name, entry->name_len });
        count++;
    }
    reply_deferred_array(call->reply, mark, count);
}

/* ---- GETKEYS ---- */

static void command_command_reply_found_keys(
    struct call *call, const struct command_entry *entry, bool with_flags)
{
    const struct bytes *argv = call->argv + 2;
    int argc = call->argc - 2;
    int *positions = memory_alloc((size_t)argc * sizeof(*positions));
    unsigned *flags = with_flags ? command_keys_access(entry, argv, argc) : NULL;
    int count = command_keys_list(entry->command, argv, argc, positions, argc);
    if (count < 0 && entry->command->flags & CMD_NO_MANDATORY_KEYS)
        count = 0;
    if (count <= 0 && !(entry->command->flags & CMD_NO_MANDATORY_KEYS)) {
        reply_error(call->reply, "Invalid arguments specified for command");
    } else {
        reply_array(call->reply, (size_t)count);
        for (int i = 0; i < count; i++) {
            if (with_flags)
                reply_array(call->reply, 2);
            reply_bulk(call->reply, argv[positions[i]]);
            if (with_flags)
                command_command_reply_flags(call->reply, flags[positions[i]], key_flag_names);
        }
    }
    free(flags);
    free(positions);
}

static void command_command_reply_keys(struct call *call, bool with_flags)
{
    const struct command_entry *container;
    const struct command_entry *entry = command_lookup(call->argv + 2, call->argc - 2, &container);
    int argc = call->argc - 2;
    if (!entry)
        reply_error(call->reply, "Invalid command specified");
    else if (!entry->command->keys || entry->command->keys->flags & KEY_NOT_KEY)
        reply_error(call->reply, "The command has no key arguments");
    else if (!command_takes(entry->command, argc))
        reply_error(call->reply, "Invalid number of arguments specified for command");
    else
        command_command_reply_found_keys(call, entry, with_flags);
}

static void command_command_getkeys(struct call *call)
{
    command_command_reply_keys(call, false);
}

static void command_command_getkeysandflags(struct call *call)
{
    command_command_reply_keys(call, true);
}

/* ---- The rows ---- */

static const char *const in_any_order[] = { "nondeterministic_output_order", NULL };
static const struct command_arg name_args[] = {
    { .name = "command-name", .type = ARG_STRING, .flags = ARG_OPTIONAL | ARG_MULTIPLE }, {}
};
static const struct command_arg filter_args[] = {
    { .name = "module-name", .type = ARG_STRING, .token = "MODULE" },
    { .name = "category", .type = ARG_STRING, .token = "ACLCAT" },
    { .name = "pattern", .type = ARG_PATTERN, .token = "PATTERN" },
    {},
};
static const struct command_arg list_args[] = {
    { .name = "filterby",
        .type = ARG_ONEOF,
        .flags = ARG_OPTIONAL,
        .token = "FILTERBY",
        .args = filter_args },
    {},
};
static const struct command_history info_history[] = {
    { "7.0.0", "Returns all commands when no name is given" }, {}
};

#define COMMON .flags = CMD_LOADING | CMD_STALE, .categories = "@connection", .group = "server"

static const struct command command_subcommands[] = {
    { .name = "count",
        .run = command_command_count,
        .arity = 2,
        COMMON,
        .since = "2.8.13",
        .summary = "Counts the commands of this server",
        .complexity = "O(1)" },
    { .name = "docs",
        .run = command_command_docs,
        .arity = -2,
        COMMON,
        .since = "7.0.0",
        .summary = "Returns the documentation of commands: summary, arguments, history",
        .complexity = "O(N) where N is the number of commands to look up",
        .tips = in_any_order,
        .args = name_args },
    { .name = "getkeys",
        .run = command_command_getkeys,
        .arity = -4,
        COMMON,
        .since = "2.8.13",
        .summary = "Returns the keys in a command with its arguments",
        .complexity = "O(N) where N is the number of arguments of the command" },
    { .name = "getkeysandflags",
        .run = command_command_getkeysandflags,
        .arity = -4,
        COMMON,
        .since = "7.0.0",
        .summary = "Returns the keys in a command with its arguments, and how it uses each key",
        .complexity = "O(N) where N is the number of arguments of the command" },
    { .name = "help",
        .run = call_help,
        .arity = 2,
        COMMON,
        .since = "5.0.0",
        .summary = "Lists the subcommands",
        .complexity = "O(1)" },
    { .name = "info",
        .run = command_command_info,
        .arity = -2,
        COMMON,
        .since = "2.8.13",
        .summary =
            "Returns properties of commands for client libraries: arity, flags, keys, categories",
        .complexity = "O(N) where N is the number of commands to look up",
        .tips = in_any_order,
        .args = name_args,
        .history = info_history },
    { .name = "list",
        .run = command_command_list,
        .arity = -2,
        COMMON,
        .since = "7.0.0",
        .summary = "Lists the names of commands, all or those that match a filter",
        .complexity = "O(N) where N is the number of commands",
        .tips = in_any_order,
        .args = list_args },
    {},
};

const struct command command_commands[] = {
    { .name = "command",
        .run = command_command_all,
        .arity = -1,
        COMMON,
        .since = "2.8.13",
        .summary = "Returns properties of all commands for client libraries",
        .complexity = "O(N) where N is the number of commands",
        .tips = in_any_order,
        .subcommands = command_subcommands },
    {},
};
