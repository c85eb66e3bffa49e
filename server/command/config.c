/* CONFIG: reads, changes and saves the directives of config/config.h. */
#include "server/config/config.h"
#include "common/glob.h"
#include "server/acl/acl_log.h"
#include "server/cluster/bus_thread.h"
#include "server/dispatch/async_reply.h"
#include "server/persistence/aof_switch.h"
#include "server/request/command_rows.h"
#include "server/request/condition.h"
#include "server/request/help.h"
#include "server/request/permission.h"
#include "server/script/script_cache.h"
#include "server/stats/errorstats.h"
#include "server/stats/slot_stats.h"
#include "server/stats/stats.h"
#include "server/store/lazy.h"
#include "server/sys/log.h"

#include "common/memory.h"
#include <stdlib.h>

/* ---- GET ---- */

struct selection {
    struct call *call;
    size_t count;
};

/* Rules out most names at once if the pattern begins with a lowercase letter. */
static bool config_command_may_match(struct bytes pattern, const char *name)
{
    return pattern.len > 0 &&
           (pattern.data[0] < 'a' || pattern.data[0] > 'z' || pattern.data[0] == name[0]);
}

static bool config_command_matches(void *arg, const char *name, bool hidden)
{
    const struct call *call = ((struct selection *)arg)->call;
    for (int i = 2; i < call->argc; i++)
        if (config_command_may_match(call->argv[i], name) &&
            (hidden ? bytes_is(call->argv[i], name)
                    : glob_matches(call->argv[i], bytes_of(name), true)))
            return true;
    return false;
}

static void config_command_reply_match(void *arg, const char *name, struct bytes value)
{
    struct selection *selection = arg;
    reply_bulk_text(selection->call->reply, name);
    reply_bulk(selection->call->reply, value);
    selection->count++;
}

/* CONFIG GET pattern [pattern ...] */
static void config_command_get(struct call *call)
{
    struct selection selection = { .call = call };
    struct reply_mark mark = reply_deferred(call->reply);
    if (call->argc == 3 && !glob_is_pattern(call->argv[2]))
        config_visit_one(call->argv[2], config_command_reply_match, &selection);
    else
        config_each(config_command_matches, config_command_reply_match, &selection);
    reply_deferred_map(call->reply, mark, selection.count);
}

/* ---- SET ---- */

static void config_command_reply_ok(void *async_reply)
{
    async_reply_send_result(async_reply, NULL);
}

static void config_command_reply_after_aof(void *async_reply)
{
    if (!aof_switch_wait(config_command_reply_ok, async_reply))
        config_command_reply_ok(async_reply);
}

/* Whether CONFIG SET names a directive that matches the pattern. */
static bool config_command_sets(const struct call *call, const char *pattern)
{
    for (int i = 2; i < call->argc; i += 2)
        if (glob_matches(bytes_of(pattern), call->argv[i], true))
            return true;
    return false;
}

/* The bus thread runs its tasks in order, so it has read the directives before this one. */
static void config_command_pass_bus(struct cluster *cluster, int64_t now, void *arg)
{
}

/* Replies +OK. After a change of appendonly the reply waits until the append-only file has been
 * switched off, if that is still in progress; likewise until its history is deleted. After a change
 * of what this node announces, it waits until CLUSTER NODES shows that; the bus thread starts only
 * when the data is loaded. */
static void config_command_reply_when_set(struct call *call)
{
    bool waits_for_aof = (config_command_sets(call, "appendonly") ||
                             config_command_sets(call, "aof-disable-auto-gc")) &&
                         aof_switch_is_busy();
    bool waits_for_bus = config_is(CONFIG_CLUSTER_ENABLED) &&
                         !(condition_all() & CONDITION_LOADING) &&
                         config_command_sets(call, "cluster-announce-*");
    void (*reply)(void *async_reply) =
        waits_for_aof ? config_command_reply_after_aof : config_command_reply_ok;
    if (!(waits_for_aof || waits_for_bus) || !async_reply_is_possible(call))
        reply_ok(call->reply);
    else if (waits_for_bus)
        bus_thread_post(config_command_pass_bus, reply, async_reply_begin(call));
    else
        reply(async_reply_begin(call));
}

/* CONFIG SET directive value [directive value ...] */
static void config_command_set(struct call *call)
{
    if (call->argc % 2 != 0) {
        call_error_syntax(call);
        return;
    }
    for (int i = 2; condition_all() & CONDITION_LOADING && i < call->argc; i += 2) {
        if (!config_may_change_while_loading(call->argv[i])) {
            reply_error(call->reply, "LOADING Redis is loading the dataset in memory");
            return;
        }
    }
    size_t count = (size_t)call->argc / 2 - 1, culprit = 0;
    struct config_pair *pairs = memory_alloc(count * sizeof(*pairs));
    for (size_t i = 0; i < count; i++)
        pairs[i] = (struct config_pair){ call->argv[2 + 2 * i], call->argv[3 + 2 * i] };
    if (call->in_exec && async_reply_is_possible(call) && config_command_sets(call, "appendonly")) {
        aof_switch_hold();
        call->executor->post(call->executor, aof_switch_release, NULL); /* after the transaction */
    }
    struct error error;
    enum config_outcome outcome = config_change(pairs, count,
        permission_has(call->session, CONFIG_ENABLE_PROTECTED_CONFIGS), &culprit, &error);
    if (outcome == CONFIG_CHANGED) {
        config_command_reply_when_set(call);
    } else {
        struct bytes name = pairs[culprit].name;
        if (outcome == CONFIG_UNKNOWN)
            reply_error(call->reply,
                "ERR Unknown option or number of arguments for CONFIG SET - '%.*s'",
                BYTES_SHOWN(name, 128));
        else
            reply_error(call->reply,
                "ERR CONFIG SET failed (possibly related to argument '%.*s') - %s",
                BYTES_SHOWN(name, 128), error.text);
    }
    free(pairs);
}

/* ---- REWRITE and RESETSTAT ---- */

static void config_command_rewrite_file(struct reply *reply)
{
    struct error error;
    if (config_rewrite(false, &error)) {
        log_write(LOG_NOTICE, "CONFIG REWRITE has updated %s", config_path());
        reply_ok(reply);
    } else if (config_path()[0] == '\0') {
        reply_error(reply, "ERR %s", error.text);
    } else {
        log_write(LOG_WARNING, "CONFIG REWRITE failed: %s: %s", config_path(), error.text);
        reply_error(reply, "ERR Rewriting config file: %s", error.text);
    }
}

/* CONFIG REWRITE blocks on the disk, which workers must not do. */
static void config_command_rewrite(struct call *call)
{
    async_reply_run(call, config_command_rewrite_file);
}

static void config_command_resetstat(struct call *call)
{
    stats_reset();
    errorstats_reset();
    acl_log_reset_counters();
    lazy_reset_freed();
    script_cache_reset_evicted();
    if (slot_stats_are_on())
        slot_stats_reset_all(call);
    reply_ok(call->reply);
}

/* ---- The rows ---- */

static const char *const set_tips[] = { "request_policy:all_nodes", "response_policy:all_succeeded",
    NULL };
static const struct command_arg get_inner[] = { { .name = "parameter", .type = ARG_STRING }, {} };
static const struct command_arg get_args[] = {
    { .name = "parameter", .type = ARG_BLOCK, .flags = ARG_MULTIPLE, .args = get_inner }, {}
};
static const struct command_arg set_inner[] = { { .name = "parameter", .type = ARG_STRING },
    { .name = "value", .type = ARG_STRING }, {} };
static const struct command_arg set_args[] = {
    { .name = "parameter_value", .type = ARG_BLOCK, .flags = ARG_MULTIPLE, .args = set_inner }, {}
};
static const struct command_history get_history[] = { { "7.0.0", "Takes several patterns" }, {} };
static const struct command_history set_history[] = { { "7.0.0", "Takes several directives" }, {} };

#define COMMON .group = "server", .flags = CMD_ADMIN | CMD_NOSCRIPT | CMD_LOADING | CMD_STALE
#define PARKING COMMON | CMD_PARKS

static const struct command config_subcommands[] = {
    { .name = "get",
        .run = config_command_get,
        .arity = -3,
        COMMON | CMD_AFTER_PARKED,
        .since = "2.0.0",
        .summary = "Returns the directives that match a pattern, with their values",
        .complexity = "O(N) where N is the number of patterns",
        .args = get_args,
        .history = get_history },
    HELP_ROW("server", "5.0.0"),
    { .name = "resetstat",
        .run = config_command_resetstat,
        .arity = 2,
        COMMON | CMD_ALL_SLOTS,
        .since = "2.0.0",
        .summary = "Resets the counters that INFO shows",
        .complexity = "O(1)" },
    { .name = "rewrite",
        .run = config_command_rewrite,
        .arity = 2,
        PARKING | CMD_AFTER_PARKED,
        .since = "2.8.0",
        .summary = "Saves the current configuration to the configuration file",
        .complexity = "O(1)" },
    { .name = "set",
        .run = config_command_set,
        .arity = -4,
        .secrets = SECRETS({ .first = 2, .config = true }),
        PARKING,
        .since = "2.0.0",
        .summary = "Changes directives at runtime, either all of those given or none",
        .complexity = "O(N) where N is the number of directives",
        .tips = set_tips,
        .args = set_args,
        .history = set_history },
    {},
};

const struct command config_commands[] = {
    { .name = "config",
        .arity = -2,
        .group = "server",
        .since = "2.0.0",
        .summary = "Shows and changes the configuration",
        .complexity = "Depends on the subcommand.",
        .subcommands = config_subcommands },
    {},
};
