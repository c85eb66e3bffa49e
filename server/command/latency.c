/* LATENCY: shows what stats/latency.c has measured, as lists, graphs and advice. */
#include "server/stats/latency.h"
#include "server/config/config.h"
#include "server/request/call.h"
#include "server/request/command_rows.h"
#include "server/request/help.h"
#include "server/sys/latency_events.h"

#include "common/memory.h"
#include <inttypes.h>
#include <math.h>
#include <stdio.h>
#include <stdlib.h>

/* ---- Events ---- */

static int latency_command_compare_names(const void *a, const void *b)
{
    return strcmp(((const struct latency_event *)a)->name, ((const struct latency_event *)b)->name);
}

/* Copies all events, sorted by name. The caller frees them. */
static struct latency_event *latency_command_copy_events(size_t *count)
{
    struct latency_event *events = memory_alloc(LATENCY_EVENTS_MAX * sizeof(*events));
    *count = latency_events_copy(events);
    qsort(events, *count, sizeof(*events), latency_command_compare_names);
    return events;
}

static void latency_command_latest(struct call *call)
{
    size_t count;
    struct latency_event *events = latency_command_copy_events(&count);
    reply_array(call->reply, count);
    for (size_t i = 0; i < count; i++) {
        const struct latency_point *last = latency_point(&events[i], events[i].count - 1);
        reply_array(call->reply, 4);
        reply_bulk_text(call->reply, events[i].name);
        reply_integer(call->reply, last->at);
        reply_integer(call->reply, last->ms);
        reply_integer(call->reply, events[i].max_ms);
    }
    free(events);
}

static void latency_command_history(struct call *call)
{
    struct latency_event event = {};
    latency_event_copy(call->argv[2], &event);
    reply_array(call->reply, event.count);
    for (size_t i = 0; i < event.count; i++) {
        reply_array(call->reply, 2);
        reply_integer(call->reply, latency_point(&event, i)->at);
        reply_integer(call->reply, latency_point(&event, i)->ms);
    }
}

static void latency_command_reset(struct call *call)
{
    size_t removed = call->argc == 2 ? latency_events_reset(NULL) : 0;
    for (int i = 2; i < call->argc; i++)
        removed += latency_events_reset(&call->argv[i]);
    reply_integer(call->reply, (int64_t)removed);
}

/* ---- GRAPH ---- */

enum { GRAPH_COLUMNS = 80, GRAPH_ROWS = 4, LABEL_ROWS = 4 };

/* "15s", "3m", "2h", "4d": how long ago; at most three digits. */
static void latency_command_format_age(char *out, size_t size, int64_t seconds)
{
    static const struct {
        int64_t seconds;
        char unit;
    } units[] = { { 86400, 'd' }, { 3600, 'h' }, { 60, 'm' }, { 1, 's' } };
    size_t i = 0;
    while (units[i].seconds > 1 && seconds < units[i].seconds)
        i++;
    snprintf(out, size, "%" PRId64 "%c", seconds / units[i].seconds, units[i].unit);
}

/* A column for each sample: a bar whose top is one of '_', 'o', '#', and below it the age of the
 * sample, written vertically. */
static void latency_command_append_graph(
    struct buffer *out, struct latency_event *event, int64_t now)
{
    size_t shown = event->count < GRAPH_COLUMNS ? event->count : GRAPH_COLUMNS;
    size_t first = event->count - shown;
    int64_t low = INT64_MAX, high = 0;
    for (size_t i = first; i < event->count; i++) {
        int64_t ms = latency_point(event, i)->ms;
        low = ms < low ? ms : low;
        high = ms > high ? ms : high;
    }
    buffer_printf(out,
        "%s - high %" PRId64 " ms, low %" PRId64 " ms (all time high %" PRId64 " ms)\n",
        event->name, high, low, event->max_ms);
    for (int i = 0; i < GRAPH_COLUMNS; i++)
        buffer_append_char(out, '-');
    buffer_append_char(out, '\n');
    static const char tips[] = "_o#";
    int steps = GRAPH_ROWS * 3;
    for (int row = GRAPH_ROWS - 1; row >= 0; row--) {
        for (size_t i = first; i < event->count; i++) {
            double share = high > low
                               ? (double)(latency_point(event, i)->ms - low) / (double)(high - low)
                               : 0.5;
            int level = (int)lround(share * (steps - 1)) - row * 3;
            buffer_append_char(out, level < 0 ? ' ' : level > 2 ? '|' : tips[level]);
        }
        buffer_append_char(out, '\n');
    }
    buffer_append_char(out, '\n');
    for (int row = 0; row < LABEL_ROWS; row++) {
        for (size_t i = first; i < event->count; i++) {
            char age[24];
            latency_command_format_age(age, sizeof(age), now - latency_point(event, i)->at);
            buffer_append_char(out, (size_t)row < strlen(age) ? age[row] : ' ');
        }
        buffer_append_char(out, '\n');
    }
}

static void latency_command_graph(struct call *call)
{
    struct latency_event event = {};
    if (!latency_event_copy(call->argv[2], &event)) {
        struct bytes name = call->argv[2];
        reply_error(call->reply, "No samples available for event '%.*s'", BYTES_SHOWN(name, 128));
        return;
    }
    struct buffer text = {};
    latency_command_append_graph(&text, &event, call->now / 1000);
    reply_verbatim(call->reply, "txt", buffer_bytes(&text));
    buffer_free(&text);
}

/* ---- DOCTOR ---- */

struct summary {
    double mean,
        deviation; /* of the samples, in ms; the deviation is the mean absolute deviation */
    int64_t low, high;
    double period; /* average seconds between two samples */
};

static void latency_command_summarize(
    struct latency_event *event, int64_t now, struct summary *summary)
{
    *summary = (struct summary){ .low = INT64_MAX };
    double sum = 0;
    for (size_t i = 0; i < event->count; i++) {
        int64_t ms = latency_point(event, i)->ms;
        sum += (double)ms;
        summary->low = ms < summary->low ? ms : summary->low;
        summary->high = ms > summary->high ? ms : summary->high;
    }
    summary->mean = sum / (double)event->count;
    for (size_t i = 0; i < event->count; i++)
        summary->deviation += fabs((double)latency_point(event, i)->ms - summary->mean);
    summary->deviation /= (double)event->count;
    summary->period = (double)(now - latency_point(event, 0)->at) / (double)event->count;
}

/* What to do about events whose names begin with a word. */
static const struct advice {
    const char *event, *text;
} advices[] = {
    { "command",
        "Slow commands hold the lock of their slot and keep their worker busy. SLOWLOG GET shows "
        "them; KEYS, FLUSHALL and commands on large values are the usual causes." },
    { "fast-command",
        "Commands that should be fast were slow. This often means that the process was not "
        "scheduled, because of CPU starvation, swapping or an overloaded hypervisor." },
    { "aof", "The disk of the append-only file is slow or busy. `appendfsync everysec` depends on "
             "it less than `always`. Move other write-heavy programs to another disk." },
    { "rdb", "The disk of the RDB file is slow or busy." },
    { "expire", "Many keys expire at the same time. Spread their expiry times a little." },
    { "eviction", "Writes wait until enough keys are evicted. Raise maxmemory, or lower "
                  "maxmemory-eviction-tenacity so that each write spends less time evicting." },
};

static void latency_command_append_advice(
    struct buffer *out, const struct latency_event *events, size_t count)
{
    buffer_append_text(out, "\nAdvice:\n\n");
    for (size_t a = 0; a < sizeof(advices) / sizeof(advices[0]); a++) {
        size_t len = strlen(advices[a].event);
        for (size_t i = 0; i < count; i++) {
            if (strncmp(events[i].name, advices[a].event, len) != 0)
                continue;
            buffer_printf(out, "- %s\n", advices[a].text);
            break;
        }
    }
}

static void latency_command_append_report(struct buffer *out, int64_t now)
{
    size_t count;
    struct latency_event *events = latency_command_copy_events(&count);
    if (count == 0) {
        buffer_append_text(
            out, "No event has taken longer than latency-monitor-threshold so far.\n");
    } else {
        buffer_append_text(out, "Events that took longer than latency-monitor-threshold:\n\n");
        for (size_t i = 0; i < count; i++) {
            struct summary summary;
            latency_command_summarize(&events[i], now, &summary);
            buffer_printf(out,
                "%zu. %s: %zu latency spikes (average %.0fms, mean deviation %.0fms, period %.2f "
                "sec). Worst all time event %" PRId64 "ms.\n",
                i + 1, events[i].name, events[i].count, summary.mean, summary.deviation,
                summary.period, events[i].max_ms);
        }
        latency_command_append_advice(out, events, count);
    }
    free(events);
}

static void latency_command_doctor(struct call *call)
{
    struct buffer text = {};
    if (config_number(CONFIG_LATENCY_MONITOR_THRESHOLD) == 0)
        buffer_append_text(&text,
            "The latency monitor is off, so there is nothing to report. CONFIG SET "
            "latency-monitor-threshold <milliseconds> turns it on.\n");
    else
        latency_command_append_report(&text, call->now / 1000);
    reply_verbatim(call->reply, "txt", buffer_bytes(&text));
    buffer_free(&text);
}

/* ---- HISTOGRAM ---- */

enum { FIRST_BUCKET_NS = 1024 };

/* Replies, for one command, how many calls took up to 1, 2, 4 ... microseconds. Buckets without
 * further calls are left out. */
static size_t latency_command_reply_histogram(
    struct reply *reply, unsigned id, struct histogram_sum *sum)
{
    if (!latency_histogram(id, sum))
        return 0;
    reply_bulk_text(reply, command_by_id(id)->name);
    reply_map(reply, 2);
    reply_bulk_text(reply, "calls");
    reply_integer(reply, (int64_t)sum->total);
    reply_bulk_text(reply, "histogram_usec");
    struct reply_mark mark = reply_deferred(reply);
    size_t buckets = 0;
    uint64_t before = 0;
    for (uint64_t ns = FIRST_BUCKET_NS; before < sum->total; ns *= 2) {
        uint64_t count = histogram_sum_up_to(sum, ns < HISTOGRAM_MAX ? ns : HISTOGRAM_MAX);
        if (count == before)
            continue;
        reply_integer(reply, (int64_t)(histogram_step_end(ns) / 1000));
        reply_integer(reply, (int64_t)count);
        before = count;
        buckets++;
    }
    reply_deferred_map(reply, mark, buckets);
    return 1;
}

static void latency_command_histogram(struct call *call)
{
    struct histogram_sum *sum = memory_alloc(sizeof(*sum));
    size_t count = 0;
    struct reply_mark mark = reply_deferred(call->reply);
    for (unsigned id = 0; call->argc == 2 && id < command_count(); id++)
        count += latency_command_reply_histogram(call->reply, id, sum);
    for (int i = 2; i < call->argc; i++) {
        const struct command_entry *entry = command_by_name(call->argv[i]);
        if (!entry)
            continue;
        count += latency_command_reply_histogram(call->reply, entry->id, sum);
        for (unsigned id = entry->id + 1;
            id < command_count() && command_by_id(id)->parent == entry->command; id++)
            count += latency_command_reply_histogram(call->reply, id, sum);
    }
    reply_deferred_map(call->reply, mark, count);
    free(sum);
}

/* ---- The rows ---- */

static const char *const ask_tips[] = { "nondeterministic_output", "request_policy:all_nodes",
    "response_policy:special", NULL };
static const char *const reset_tips[] = { "request_policy:all_nodes",
    "response_policy:all_succeeded", NULL };
static const struct command_arg event_args[] = { { .name = "event", .type = ARG_STRING }, {} };
static const struct command_arg events_args[] = {
    { .name = "event", .type = ARG_STRING, .flags = ARG_OPTIONAL | ARG_MULTIPLE }, {}
};
static const struct command_arg commands_args[] = {
    { .name = "command", .type = ARG_STRING, .flags = ARG_OPTIONAL | ARG_MULTIPLE }, {}
};

#define COMMON .flags = CMD_ADMIN | CMD_NOSCRIPT | CMD_LOADING | CMD_STALE, .group = "server"

static const struct command latency_subcommands[] = {
    { .name = "doctor",
        .run = latency_command_doctor,
        .arity = 2,
        COMMON,
        .since = "2.8.13",
        .summary = "Explains which events were slow and what to do about them",
        .complexity = "O(1)",
        .tips = ask_tips },
    { .name = "graph",
        .run = latency_command_graph,
        .arity = 3,
        COMMON,
        .since = "2.8.13",
        .summary = "Draws a graph of the latency of an event",
        .complexity = "O(1)",
        .tips = ask_tips,
        .args = event_args },
    HELP_ROW("server", "2.8.13"),
    { .name = "histogram",
        .run = latency_command_histogram,
        .arity = -2,
        COMMON,
        .since = "7.0.0",
        .summary = "Returns how many calls of each command took up to 1, 2, 4 ... microseconds",
        .complexity = "O(N) where N is the number of commands returned",
        .tips = ask_tips,
        .args = commands_args },
    { .name = "history",
        .run = latency_command_history,
        .arity = 3,
        COMMON,
        .since = "2.8.13",
        .summary = "Lists the latest samples of an event: Unix time and milliseconds",
        .complexity = "O(1)",
        .tips = ask_tips,
        .args = event_args },
    { .name = "latest",
        .run = latency_command_latest,
        .arity = 2,
        COMMON,
        .since = "2.8.13",
        .summary = "Returns the latest and the highest latency of each event",
        .complexity = "O(1)",
        .tips = ask_tips },
    { .name = "reset",
        .run = latency_command_reset,
        .arity = -2,
        COMMON,
        .since = "2.8.13",
        .summary = "Deletes the samples of some events, or of all",
        .complexity = "O(1)",
        .tips = reset_tips,
        .args = events_args },
    {},
};

const struct command latency_commands[] = {
    { .name = "latency",
        .arity = -2,
        .group = "server",
        .since = "2.8.13",
        .summary = "Reports latency spikes",
        .complexity = "Depends on the subcommand",
        .subcommands = latency_subcommands },
    {},
};
