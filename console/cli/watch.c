/* watch: prints what happens in the cluster, until it is stopped. */
#include "console/cli/watch.h"
#include "console/client/client.h"
#include "console/model/format.h"
#include "console/model/key_count.h"
#include "console/model/poll.h"
#include "console/operation/last_seen.h"
#include "console/operation/move_recount.h"
#include <stdio.h>

enum {
    WATCH_POLL_MS = 1000,
    WATCH_COUNT_MS = 60000, /* between two counts of all keys, which find misplaced ones */
};

struct watching {
    struct cli *cli;
    struct model *model;
    struct model_key_count *count; /* under way; NULL: none */
    uint64_t printed;              /* number of the newest event that was printed */
    int64_t remembered_at;         /* client_now() of the last last_seen_update */
    bool failed;                   /* standard output is closed */
};

static void watch_print_event(struct cli *cli, const struct model_event *event)
{
    static const char *const colors[] = {
        [MODEL_GOOD] = "\033[32m",
        [MODEL_NEUTRAL] = "",
        [MODEL_BAD] = "\033[31m",
    };
    static const char *const severities[] = {
        [MODEL_GOOD] = "good",
        [MODEL_NEUTRAL] = "neutral",
        [MODEL_BAD] = "bad",
    };
    struct format clock;
    const char *color = cli->color ? colors[event->severity] : "";
    cli_print(cli, "%s  %-9s  %s%s%s\n", format_clock(&clock, event->wall),
        model_event_kind_text(event->kind), color, event->text, color[0] != '\0' ? "\033[0m" : "");
    cli_print_line(cli, json_pack("{s:I,s:s,s:s?,s:s,s:s}", "at", (json_int_t)event->wall, "kind",
                            model_event_kind_text(event->kind), "finding", event->finding,
                            "severity", severities[event->severity], "text", event->text));
}

/* An event that was detected late is sorted before others that are already printed, so all events
 * are checked. */
void watch_print_events(struct cli *cli, const struct model *model, uint64_t *printed)
{
    const struct model_log *log = &model->log;
    uint64_t newest = *printed;
    if (log->total == *printed)
        return;
    for (size_t ago = MODEL_EVENTS_MAX; ago-- > 0;) {
        const struct model_event *event = model_log_at(log, ago);
        if (event != NULL && event->number > *printed) {
            watch_print_event(cli, event);
            newest = event->number > newest ? event->number : newest;
        }
    }
    *printed = newest;
}

static void watch_on_change(void *context)
{
    struct watching *watching = context;
    if (watching->model->log.total != watching->printed ||
        client_now() - watching->remembered_at >= LAST_SEEN_UPDATE_MS) {
        watching->remembered_at = client_now();
        last_seen_update(watching->model, true);
    }
    watch_print_events(watching->cli, watching->model, &watching->printed);
    watching->failed = fflush(stdout) != 0;
}

static bool watch_is_over(void *context)
{
    return ((struct watching *)context)->failed;
}

static void watch_on_counted(void *context, unsigned failed)
{
    ((struct watching *)context)->count = NULL;
}

static void watch_on_owned_counted(void *context, unsigned failed)
{
    struct watching *watching = context;
    watching->count = model_key_count_start_elsewhere(
        watching->model, MODEL_KEY_COUNT_NODES, watch_on_counted, watching);
}

static void watch_count_keys(struct watching *watching)
{
    struct slot_set all = {};
    slot_set_add_range(&all, 0, SLOT_COUNT - 1);
    if (watching->count == NULL)
        watching->count =
            model_key_count_start(watching->model, &all, false, watch_on_owned_counted, watching);
}

static int watch_run(struct cli *cli, const struct cli_arguments *arguments)
{
    cli->poll_ms = WATCH_POLL_MS;
    cli->lines = true;
    struct model *model = cli_model_with_forgotten(cli);
    if (model == NULL)
        return CLI_NO_CONNECTION;
    struct watching watching = { .cli = cli, .model = model };
    int64_t left, end = client_now() + cli->options.timeout_ms;
    model->log.consequences = true;
    model_log_add(&model->log, client_wall_clock(), MODEL_EVENT_STATE, MODEL_NEUTRAL,
        "watching %zu node%s", model->node_count, model->node_count == 1 ? "" : "s");
    watch_on_change(&watching);
    model_poll_watch(model, watch_on_change, &watching);
    model_poll_sample_load(model);
    struct move_recount *recount = move_recount_start(model);
    do {
        watch_count_keys(&watching);
        left = cli->options.timeout_ms > 0 ? end - client_now() : WATCH_COUNT_MS;
    } while (left > 0 && !client_run_until(cli->client, watch_is_over, &watching,
                             left < WATCH_COUNT_MS ? left : WATCH_COUNT_MS));
    model_poll_watch(model, NULL, NULL);
    model_key_count_cancel(watching.count);
    move_recount_stop(recount);
    return CLI_DONE;
}

const struct cli_field watch_fields[] = {
    { "at", "Unix time of the event, in milliseconds" },
    { "kind", "the kind of event, as in the text output" },
    { "finding", "if the kind is finding: its name, as in check; otherwise null" },
    { "severity", "good, neutral or bad; good means that a problem was resolved" },
    { "text", "a description of the event" },
    {},
};

const struct cli_command watch_command = {
    .name = "watch",
    .usage = "[--timeout SECONDS]",
    .summary = "print events: failovers, slot moves, node failures, findings",
    .description = "Runs until you press Ctrl-C or --timeout expires. The first line is printed "
                   "once all nodes have been polled. Everything that check would report is printed "
                   "when it begins (or at the start, if it already exists), and again when it is "
                   "resolved. With --json, each event is one line with a JSON object.",
    .examples = { { "slotctl -p 7001 watch --json >>events.jsonl",
        "Appends the events to a log file." } },
    .fields = watch_fields,
    .lines = true,
    .whole_timeout = true,
    .reads = true,
    .reports_losses = true,
    .run = watch_run,
};
