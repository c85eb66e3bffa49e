/* HOTKEYS: the arguments and replies of Redis 8.6. stats/hotkeys.c does the counting. */
#include "server/stats/hotkeys.h"

#include "server/cluster/current_view.h"
#include "server/config/config.h"
#include "server/request/command_rows.h"
#include "server/request/help.h"

#include "common/number.h"

enum { COUNT_DEFAULT = 10, COUNT_MAX = 64, SECONDS_MAX = 1000000 };

/* The slots of this node or of its primary; outside a cluster, all. */
static void hotkeys_command_own_slots(struct slot_set *slots)
{
    const struct cluster_view *view = current_view_hold();
    if (!view) {
        memset(slots, 0xff, sizeof(*slots));
        return;
    }
    uint16_t primary = view->nodes[view->myself].primary;
    cluster_view_slots(view, primary != CLUSTER_NO_NODE ? primary : view->myself, slots);
    current_view_release(view);
}

/* ---- START. The parsers move *at past their arguments; false: the error is in the reply. ---- */

static bool hotkeys_command_refuse(struct call *call, const char *error)
{
    reply_error(call->reply, "%s", error);
    return false;
}

static bool hotkeys_command_parse_number(
    struct call *call, int *at, int64_t max, int64_t *number, const char *error)
{
    return (number_parse(call->argv[(*at)++], number) && *number >= 1 && *number <= max) ||
           hotkeys_command_refuse(call, error);
}

/* Unknown metrics are skipped if a known one is among them. */
static bool hotkeys_command_parse_metrics(
    struct call *call, int *at, struct hotkeys_options *options)
{
    static const char *const names[HOTKEYS_METRICS] = { [HOTKEYS_CPU] = "CPU",
        [HOTKEYS_NET] = "NET" };
    int64_t count;
    if (call->argc < *at + 2 || !bytes_is(call->argv[(*at)++], "METRICS"))
        return hotkeys_command_refuse(call, "METRICS parameter is required");
    if (!hotkeys_command_parse_number(
            call, at, HOTKEYS_METRICS, &count, "METRICS count must be > 0 and <= 2"))
        return false;
    if (count > call->argc - *at)
        return hotkeys_command_refuse(
            call, "METRICS count does not match number of metric types provided");
    for (; count > 0; count--, ++*at) {
        for (int metric = 0; metric < HOTKEYS_METRICS; metric++) {
            if (!bytes_is(call->argv[*at], names[metric]))
                continue;
            if (options->metrics[metric]) {
                reply_error(call->reply, "METRICS %s defined more than once!", names[metric]);
                return false;
            }
            options->metrics[metric] = true;
        }
    }
    return options->metrics[HOTKEYS_CPU] || options->metrics[HOTKEYS_NET] ||
           hotkeys_command_refuse(call, "METRICS no valid metrics passed. Supported: CPU|NET");
}

static bool hotkeys_command_parse_slots(struct call *call, int *at, struct hotkeys_options *options)
{
    int64_t count;
    struct slot_set own;
    if (!config_is(CONFIG_CLUSTER_ENABLED))
        return hotkeys_command_refuse(call, "SLOTS parameter cannot be used in non-cluster mode");
    if (options->has_slots)
        return hotkeys_command_refuse(call, "SLOTS parameter already specified");
    if (!hotkeys_command_parse_number(
            call, at, SLOT_COUNT, &count, "SLOTS count must be between 1 and 16384"))
        return false;
    if (count > call->argc - *at)
        return hotkeys_command_refuse(call, "not enough slot numbers provided");
    hotkeys_command_own_slots(&own);
    for (unsigned slot; count > 0; count--) {
        if (!slot_parse(call->argv[(*at)++], &slot))
            return hotkeys_command_refuse(call, "Invalid or out of range slot");
        if (!slot_set_has(&own, slot)) {
            reply_error(call->reply, "slot %u not handled by this node", slot);
            return false;
        }
        if (slot_set_has(&options->slots, slot))
            return hotkeys_command_refuse(call, "duplicate slot number");
        slot_set_add(&options->slots, slot);
    }
    options->has_slots = true;
    return true;
}

static bool hotkeys_command_parse_option(
    struct call *call, int *at, struct hotkeys_options *options)
{
    struct bytes word = call->argv[(*at)++];
    bool has_value = *at < call->argc;
    if (has_value && bytes_is(word, "COUNT"))
        return hotkeys_command_parse_number(
            call, at, COUNT_MAX, &options->count, "COUNT must be between 1 and 64");
    if (has_value && bytes_is(word, "DURATION"))
        return hotkeys_command_parse_number(
            call, at, SECONDS_MAX, &options->seconds, "DURATION must be between 1 and 1000000");
    if (has_value && bytes_is(word, "SAMPLE"))
        return hotkeys_command_parse_number(
            call, at, INT32_MAX, &options->ratio, "SAMPLE ratio must be positive");
    if (has_value && bytes_is(word, "SLOTS"))
        return hotkeys_command_parse_slots(call, at, options);
    call_error_syntax(call);
    return false;
}

static void hotkeys_command_start(struct call *call)
{
    struct hotkeys_options options = { .count = COUNT_DEFAULT, .ratio = 1 };
    int at = 2;
    bool is_free = !hotkeys_is_active(); /* this error comes before those of the arguments */
    if (is_free && !hotkeys_command_parse_metrics(call, &at, &options))
        return;
    while (is_free && at < call->argc)
        if (!hotkeys_command_parse_option(call, &at, &options))
            return;
    if (is_free && hotkeys_start(&options))
        reply_ok(call->reply);
    else
        reply_error(call->reply, "hotkey tracking session already in progress");
}

static void hotkeys_command_stop(struct call *call)
{
    if (hotkeys_stop())
        reply_ok(call->reply);
    else
        reply_null(call->reply);
}

static void hotkeys_command_reset(struct call *call)
{
    if (hotkeys_reset())
        reply_ok(call->reply);
    else
        reply_error(call->reply, "hotkey tracking session in progress, stop tracking first");
}

/* ---- GET. Each function returns how many fields it has written. ---- */

struct hotkeys_field {
    const char *name;
    bool is_shown;
    uint64_t value;
};

static size_t hotkeys_command_reply_numbers(struct reply *reply, const struct hotkeys_field *fields)
{
    size_t shown = 0;
    for (; fields->name; fields++) {
        if (!fields->is_shown)
            continue;
        reply_bulk_text(reply, fields->name);
        reply_integer(reply, (int64_t)fields->value);
        shown++;
    }
    return shown;
}

static size_t hotkeys_command_reply_slots(
    struct reply *reply, const struct hotkeys_options *options)
{
    struct slot_set slots = options->slots;
    if (!options->has_slots)
        hotkeys_command_own_slots(&slots);
    reply_bulk_text(reply, "selected-slots");
    struct reply_mark mark = reply_deferred(reply);
    size_t ranges = 0;
    for (unsigned first = 0, last; slot_set_next_range(&slots, &first, &last); first = last + 1) {
        reply_array(reply, first < last ? 2 : 1);
        reply_integer(reply, first);
        if (first < last)
            reply_integer(reply, last);
        ranges++;
    }
    reply_deferred_array(reply, mark, ranges);
    return 1;
}

static size_t hotkeys_command_reply_sums(struct reply *reply, const struct hotkeys_report *report)
{
    const struct hotkeys_options *options = &report->options;
    const uint64_t *us = report->sums[HOTKEYS_CPU], *bytes = report->sums[HOTKEYS_NET];
    bool selects = options->has_slots, samples = selects && options->ratio > 1;
    const struct hotkeys_field fields[] = {
        { "sampled-commands-selected-slots-us", samples, us[HOTKEYS_SAMPLED] },
        { "all-commands-selected-slots-us", selects, us[HOTKEYS_SELECTED] },
        { "all-commands-all-slots-us", true, us[HOTKEYS_ALL] },
        { "net-bytes-sampled-commands-selected-slots", samples, bytes[HOTKEYS_SAMPLED] },
        { "net-bytes-all-commands-selected-slots", selects, bytes[HOTKEYS_SELECTED] },
        { "net-bytes-all-commands-all-slots", true, bytes[HOTKEYS_ALL] },
        { "collection-start-time-unix-ms", true, (uint64_t)report->started_ms },
        { "collection-duration-ms", true, (uint64_t)report->duration_ms },
        { "total-cpu-time-user-ms", options->metrics[HOTKEYS_CPU], (uint64_t)report->user_ms },
        { "total-cpu-time-sys-ms", options->metrics[HOTKEYS_CPU], (uint64_t)report->system_ms },
        { "total-net-bytes", options->metrics[HOTKEYS_NET], bytes[HOTKEYS_SAMPLED] },
        {},
    };
    return hotkeys_command_reply_numbers(reply, fields);
}

static size_t hotkeys_command_reply_keys(
    struct reply *reply, const char *name, const struct top_keys_list *keys)
{
    reply_bulk_text(reply, name);
    reply_array(reply, 2 * keys->count);
    for (size_t i = 0; i < keys->count; i++) {
        reply_bulk(reply, (struct bytes){ keys->items[i].name, keys->items[i].name_len });
        reply_integer(reply, (int64_t)keys->items[i].sum);
    }
    return 1;
}

/* The map is in an array, to which a proxy can add the maps of other nodes. */
static void hotkeys_command_get(struct call *call)
{
    static const char *const lists[HOTKEYS_METRICS] = { [HOTKEYS_CPU] = "by-cpu-time-us",
        [HOTKEYS_NET] = "by-net-bytes" };
    struct hotkeys_report report;
    struct reply *reply = call->reply;
    if (!hotkeys_get(&report)) {
        reply_null(reply);
        return;
    }
    const struct hotkeys_field head[] = { { "tracking-active", true, report.is_active },
        { "sample-ratio", true, (uint64_t)report.options.ratio }, {} };
    reply_array(reply, 1);
    struct reply_mark mark = reply_deferred(reply);
    size_t fields = hotkeys_command_reply_numbers(reply, head);
    fields += hotkeys_command_reply_slots(reply, &report.options);
    fields += hotkeys_command_reply_sums(reply, &report);
    for (int metric = 0; metric < HOTKEYS_METRICS; metric++) {
        if (report.options.metrics[metric])
            fields += hotkeys_command_reply_keys(reply, lists[metric], &report.keys[metric]);
        top_keys_free_list(&report.keys[metric]);
    }
    reply_deferred_map(reply, mark, fields);
}

/* ---- The table ---- */

#define ROW(...) ROW_OF("server", __VA_ARGS__)

enum { ADMIN = CMD_ADMIN | CMD_NOSCRIPT };

static const struct command_arg metric_args[] = { ARG("count", ARG_INTEGER),
    OPTION("cpu", ARG_PURE_TOKEN, "CPU", NULL), OPTION("net", ARG_PURE_TOKEN, "NET", NULL), {} };
static const struct command_arg slot_args[] = { ARG("count", ARG_INTEGER),
    ARG_MANY("slot", ARG_INTEGER), {} };

static const struct command hotkeys_subcommands[] = {
    ROW("get", hotkeys_command_get, 2, ADMIN, "8.6.0", "O(N), N worker threads",
        "Returns the keys that have cost the most CPU time or network bytes since START",
        .tips =
            TIPS("nondeterministic_output", "request_policy:special", "response_policy:special")),
    HELP_ROW("server", "8.6.1"),
    ROW("reset", hotkeys_command_reset, 2, ADMIN, "8.6.0", "O(1)",
        "Frees the results of a tracking session that has ended",
        .tips = TIPS("request_policy:special")),
    ROW("start", hotkeys_command_start, -2, ADMIN, "8.6.0", "O(1)",
        "Starts tracking the k hottest keys (default 10), in one of every <ratio> commands "
        "(default "
        "1), until STOP or for a given number of seconds",
        .tips = TIPS("request_policy:special"),
        .args = ARGS({ "metrics", ARG_BLOCK, 0, "METRICS", 0, NULL, metric_args },
            OPTION("k", ARG_INTEGER, "COUNT", NULL),
            OPTION("seconds", ARG_INTEGER, "DURATION", NULL),
            OPTION("ratio", ARG_INTEGER, "SAMPLE", NULL),
            { "slots", ARG_BLOCK, ARG_OPTIONAL, "SLOTS", 0, NULL, slot_args })),
    ROW("stop", hotkeys_command_stop, 2, ADMIN, "8.6.0", "O(1)",
        "Ends the tracking session and keeps its results", .tips = TIPS("request_policy:special")),
    {},
};

const struct command hotkeys_commands[] = {
    ROW("hotkeys", NULL, -2, 0, "8.6.0", "Depends on the subcommand",
        "Finds the keys that use the most CPU time or network bandwidth",
        .subcommands = hotkeys_subcommands),
    {},
};
