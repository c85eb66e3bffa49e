/* Each log is a linked list of entries, the newest first, whose length a directive limits. Entries
 * are allocated one by one: such commands are rare enough to afford it. */
#include "server/stats/commandlog.h"

#include "server/config/config.h"
#include "server/request/command_rows.h"
#include "server/request/help.h"
#include "server/request/redact.h"
#include "server/sys/clock.h"

#include "common/memory.h"
#include "common/number.h"
#include <pthread.h>
#include <stdlib.h>

enum { ARGS_MAX = 32, ARG_MAX_BYTES = 128, SHOWN_BY_DEFAULT = 10 };

struct commandlog_entry {
    struct commandlog_entry *next; /* older */
    uint64_t id;
    int64_t at;        /* Unix time in seconds */
    uint64_t value;    /* microseconds or bytes */
    char *peer, *name; /* owned */
    size_t argc;
    struct buffer args[ARGS_MAX]; /* owned */
};

_Atomic uint64_t commandlog_thresholds[COMMANDLOG_TYPES] = { UINT64_MAX, UINT64_MAX, UINT64_MAX };

static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER;
static struct commandlog {
    const char *name;
    enum config_id threshold, max_length;
    /* Guarded by mutex. */
    struct commandlog_entry *newest;
    size_t length;
    uint64_t next_id;
} commandlog_logs[COMMANDLOG_TYPES] = {
    [COMMANDLOG_SLOW] = { "slow", CONFIG_SLOWLOG_LOG_SLOWER_THAN, CONFIG_SLOWLOG_MAX_LEN },
    [COMMANDLOG_REQUEST] = { "large-request", CONFIG_COMMANDLOG_REQUEST_LARGER_THAN,
        CONFIG_COMMANDLOG_LARGE_REQUEST_MAX_LEN },
    [COMMANDLOG_REPLY] = { "large-reply", CONFIG_COMMANDLOG_REPLY_LARGER_THAN,
        CONFIG_COMMANDLOG_LARGE_REPLY_MAX_LEN },
};

static void commandlog_free_entry(struct commandlog_entry *entry)
{
    for (size_t i = 0; i < entry->argc; i++)
        buffer_free(&entry->args[i]);
    free(entry->peer);
    free(entry->name);
    free(entry);
}

/* Cuts the list after `max` entries and returns the rest, which the caller frees after it has
 * released the mutex. */
static struct commandlog_entry *commandlog_truncate(struct commandlog *log, size_t max)
{
    struct commandlog_entry **link = &log->newest;
    for (size_t i = 0; *link && i < max; i++)
        link = &(*link)->next;
    struct commandlog_entry *rest = *link;
    *link = NULL;
    log->length = log->length < max ? log->length : max;
    return rest;
}

static void commandlog_free_entries(struct commandlog_entry *entry)
{
    while (entry) {
        struct commandlog_entry *next = entry->next;
        commandlog_free_entry(entry);
        entry = next;
    }
}

static void commandlog_shorten(struct commandlog *log, size_t max)
{
    pthread_mutex_lock(&mutex);
    struct commandlog_entry *rest = commandlog_truncate(log, max);
    pthread_mutex_unlock(&mutex);
    commandlog_free_entries(rest);
}

/* ---- Configuration ---- */

static bool commandlog_apply_config(enum config_id id, struct error *error)
{
    for (int type = 0; type < COMMANDLOG_TYPES; type++) {
        struct commandlog *log = &commandlog_logs[type];
        int64_t least = config_number(log->threshold);
        atomic_store(&commandlog_thresholds[type], least < 0 ? UINT64_MAX
                                                   : type == COMMANDLOG_SLOW
                                                       ? clock_us_to_ticks((uint64_t)least)
                                                       : (uint64_t)least);
        commandlog_shorten(log, (size_t)config_number(log->max_length));
    }
    return true;
}

void commandlog_init(void)
{
    for (int type = 0; type < COMMANDLOG_TYPES; type++) {
        config_on_change(commandlog_logs[type].threshold, commandlog_apply_config);
        config_on_change(commandlog_logs[type].max_length, commandlog_apply_config);
    }
    commandlog_apply_config(CONFIG_SLOWLOG_LOG_SLOWER_THAN, NULL);
}

/* ---- Adding ---- */

static void commandlog_copy_argument(struct buffer *out, struct bytes arg)
{
    size_t kept = arg.len < ARG_MAX_BYTES ? arg.len : ARG_MAX_BYTES;
    buffer_append(out, arg.data, kept);
    if (kept < arg.len)
        buffer_printf(out, "... (%zu more bytes)", arg.len - kept);
}

static void commandlog_copy_arguments(struct commandlog_entry *entry, const struct call *call)
{
    size_t argc = (size_t)call->argc;
    entry->argc = argc < ARGS_MAX ? argc : ARGS_MAX;
    for (size_t i = 0; i < entry->argc; i++)
        if (argc > ARGS_MAX && i == ARGS_MAX - 1)
            buffer_printf(&entry->args[i], "... (%zu more arguments)", argc - ARGS_MAX + 1);
        else if (redact_hides(call->entry, call->argv, call->argc, (int)i))
            buffer_append_text(&entry->args[i], "(redacted)");
        else
            commandlog_copy_argument(&entry->args[i], call->argv[i]);
}

static void commandlog_append(enum commandlog_type type, const struct call *call, uint64_t value)
{
    struct commandlog *log = &commandlog_logs[type];
    size_t max = (size_t)config_number(log->max_length);
    if (max == 0)
        return;
    struct commandlog_entry *entry = memory_alloc_zeroed(1, sizeof(*entry));
    entry->at = clock_unix_ms() / 1000;
    entry->value = value;
    entry->peer = memory_copy_text(call->session->peer);
    entry->name = memory_copy_text(call->session->name ? call->session->name : "");
    commandlog_copy_arguments(entry, call);

    pthread_mutex_lock(&mutex);
    entry->id = log->next_id++;
    entry->next = log->newest;
    log->newest = entry;
    struct commandlog_entry *rest = ++log->length > max ? commandlog_truncate(log, max) : NULL;
    pthread_mutex_unlock(&mutex);
    commandlog_free_entries(rest);
}

void commandlog_add(const struct call *call, uint64_t ticks, size_t reply_bytes)
{
    unsigned flags = call->entry->command->flags;
    bool waits = flags & CMD_BLOCKING && call->session->flags & SESSION_PARKED;
    if (flags & CMD_SKIP_SLOWLOG || waits)
        return;
    if (commandlog_is_reached(COMMANDLOG_SLOW, ticks))
        commandlog_append(COMMANDLOG_SLOW, call, clock_ticks_to_us(ticks));
    if (call->in_script || !call_from_client(call))
        return;
    size_t request_bytes = call_request_size(call);
    if (commandlog_is_reached(COMMANDLOG_REQUEST, request_bytes))
        commandlog_append(COMMANDLOG_REQUEST, call, request_bytes);
    if (commandlog_is_reached(COMMANDLOG_REPLY, reply_bytes))
        commandlog_append(COMMANDLOG_REPLY, call, reply_bytes);
}

/* ---- The commands ---- */

static void commandlog_reply_entry(struct reply *reply, const struct commandlog_entry *entry)
{
    reply_array(reply, 6);
    reply_integer(reply, (int64_t)entry->id);
    reply_integer(reply, entry->at);
    reply_integer(reply, (int64_t)entry->value);
    reply_array(reply, entry->argc);
    for (size_t i = 0; i < entry->argc; i++)
        reply_bulk(reply, entry->args[i].len ? buffer_bytes(&entry->args[i]) : BYTES(""));
    reply_bulk_text(reply, entry->peer);
    reply_bulk_text(reply, entry->name);
}

/* The log that the last argument names. NULL: an error reply has been sent. */
static struct commandlog *commandlog_find(struct call *call)
{
    for (int type = 0; type < COMMANDLOG_TYPES; type++)
        if (bytes_is(call->argv[call->argc - 1], commandlog_logs[type].name))
            return &commandlog_logs[type];
    reply_error(
        call->reply, "type should be one of the following: slow, large-request, large-reply");
    return NULL;
}

static bool commandlog_parse_count(struct call *call, int64_t *count)
{
    if (number_parse(call->argv[2], count) && *count >= -1)
        return true;
    reply_error(call->reply, "count should be greater than or equal to -1");
    return false;
}

static void commandlog_reply_entries(
    struct reply *reply, const struct commandlog *log, int64_t count)
{
    pthread_mutex_lock(&mutex);
    size_t shown = count < 0 || (uint64_t)count > log->length ? log->length : (size_t)count;
    reply_array(reply, shown);
    const struct commandlog_entry *entry = log->newest;
    for (size_t i = 0; i < shown; i++, entry = entry->next)
        commandlog_reply_entry(reply, entry);
    pthread_mutex_unlock(&mutex);
}

/* COMMANDLOG GET count type */
static void commandlog_get(struct call *call)
{
    int64_t count;
    const struct commandlog *log =
        commandlog_parse_count(call, &count) ? commandlog_find(call) : NULL;
    if (log)
        commandlog_reply_entries(call->reply, log, count);
}

/* SLOWLOG GET [count] */
static void commandlog_get_slow(struct call *call)
{
    int64_t count = SHOWN_BY_DEFAULT;
    if (call->argc > 3)
        call_error_subcommand(call);
    else if (call->argc == 2 || commandlog_parse_count(call, &count))
        commandlog_reply_entries(call->reply, &commandlog_logs[COMMANDLOG_SLOW], count);
}

/* COMMANDLOG LEN type, SLOWLOG LEN */
static void commandlog_len(struct call *call)
{
    struct commandlog *log =
        call->argc > 2 ? commandlog_find(call) : &commandlog_logs[COMMANDLOG_SLOW];
    if (!log)
        return;
    pthread_mutex_lock(&mutex);
    size_t count = log->length;
    pthread_mutex_unlock(&mutex);
    reply_integer(call->reply, (int64_t)count);
}

/* COMMANDLOG RESET type, SLOWLOG RESET */
static void commandlog_reset(struct call *call)
{
    struct commandlog *log =
        call->argc > 2 ? commandlog_find(call) : &commandlog_logs[COMMANDLOG_SLOW];
    if (!log)
        return;
    commandlog_shorten(log, 0);
    reply_ok(call->reply);
}

/* ---- The rows ---- */

#define ROW(...) ROW_OF("server", __VA_ARGS__)

enum { ADMIN = CMD_ADMIN | CMD_LOADING | CMD_STALE };

static const struct command slowlog_subcommands[] = {
    ROW("get", commandlog_get_slow, -2, ADMIN, "2.2.12",
        "O(N) where N is the number of entries returned",
        "Returns the newest entries of the slow log. The default count is 10, and -1 means all",
        .tips = TIPS("request_policy:all_nodes", "nondeterministic_output"),
        .args = ARGS(OPTION("count", ARG_INTEGER, NULL, NULL)),
        .history = HISTORY({ "4.0.0", "Also returns the address and the name of the client" })),
    HELP_ROW("server", "6.2.0"),
    ROW("len", commandlog_len, 2, ADMIN, "2.2.12", "O(1)",
        "Returns the number of entries in the slow log",
        .tips =
            TIPS("request_policy:all_nodes", "response_policy:agg_sum", "nondeterministic_output")),
    ROW("reset", commandlog_reset, 2, ADMIN, "2.2.12", "O(N) where N is the number of entries",
        "Deletes all entries of the slow log",
        .tips = TIPS("request_policy:all_nodes", "response_policy:all_succeeded")),
    {},
};

static const struct command_arg log_types[] = { TOKEN("slow", "SLOW"),
    TOKEN("large-request", "LARGE-REQUEST"), TOKEN("large-reply", "LARGE-REPLY"), {} };

static const struct command commandlog_subcommands[] = {
    ROW("get", commandlog_get, 4, ADMIN, "8.1.0", "O(N) where N is the number of entries returned",
        "Returns the newest entries of a log, with microseconds or bytes. The count -1 means all",
        .tips = TIPS("request_policy:all_nodes", "nondeterministic_output"),
        .args = ARGS(ARG("count", ARG_INTEGER), CHOICE("type", 0, log_types))),
    HELP_ROW("server", "8.1.0"),
    ROW("len", commandlog_len, 3, ADMIN, "8.1.0", "O(1)", "Returns the number of entries in a log",
        .tips =
            TIPS("request_policy:all_nodes", "response_policy:agg_sum", "nondeterministic_output"),
        .args = ARGS(CHOICE("type", 0, log_types))),
    ROW("reset", commandlog_reset, 3, ADMIN, "8.1.0", "O(N) where N is the number of entries",
        "Deletes all entries of a log",
        .tips = TIPS("request_policy:all_nodes", "response_policy:all_succeeded"),
        .args = ARGS(CHOICE("type", 0, log_types))),
    {},
};

const struct command commandlog_commands[] = {
    ROW("commandlog", NULL, -2, 0, "8.1.0", "Depends on the subcommand.",
        "Reads and clears the logs of slow commands, large requests and large replies",
        .subcommands = commandlog_subcommands),
    { .name = "slowlog",
        .arity = -2,
        .group = "server",
        .since = "2.2.12",
        .summary = "Reads and clears the slow log",
        .complexity = "Depends on the subcommand.",
        .subcommands = slowlog_subcommands },
    {},
};
