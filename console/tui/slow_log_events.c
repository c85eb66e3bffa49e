/* What the latency monitor of each node has seen (latency-monitor-threshold): commands, forks,
 * fsyncs and so on that took a long time. */
#include "console/tui/slow_log.h"

#include "common/memory.h"
#include "console/client/client.h"
#include "console/model/format.h"
#include <stdio.h>
#include <stdlib.h>

/* Event name, time of the latest occurrence, its duration, and the longest duration, both in ms. */
static bool slow_log_parse_event(const redisReply *reply, struct slow_log_event *event)
{
    if (reply->type != REDIS_REPLY_ARRAY || reply->elements < 4 ||
        reply->element[0]->type != REDIS_REPLY_STRING)
        return false;
    for (size_t i = 1; i < 4; i++)
        if (reply->element[i]->type != REDIS_REPLY_INTEGER)
            return false;
    event->name = reply->element[0]->str;
    event->at = reply->element[1]->integer;
    event->last_ms = reply->element[2]->integer;
    event->worst_ms = reply->element[3]->integer;
    return true;
}

static int slow_log_compare_events(const void *a, const void *b)
{
    const struct slow_log_event *one = a, *other = b;
    return (one->at < other->at) - (one->at > other->at);
}

void slow_log_read_events(struct slow_log_events *events, const struct node_query *answers)
{
    events->count = 0;
    for (size_t i = 0; i < node_query_count(answers); i++) {
        const struct node_answer *node = node_query_at(answers, i);
        const redisReply *reply = node->questions[SLOW_LOG_LATEST].reply;
        for (size_t j = 0; reply != NULL && j < reply->elements; j++) {
            MEMORY_RESERVE(events->items, events->capacity, events->count + 1);
            events->items[events->count].node = node;
            events->count += slow_log_parse_event(reply->element[j], &events->items[events->count]);
        }
    }
    if (events->count > 0)
        qsort(events->items, (size_t)events->count, sizeof *events->items, slow_log_compare_events);
}

/* --- The list --- */

static const struct slow_log_event *slow_log_event_at(const void *items, int item)
{
    return &((const struct slow_log_events *)items)->items[item];
}

static uint64_t slow_log_event_id(const void *items, int item)
{
    const struct slow_log_event *event = slow_log_event_at(items, item);
    return list_id_add_text(list_id_add_text(0, event->node->id.text), event->name);
}

static void slow_log_write_event_time(const void *items, int item, struct list_cell *cell)
{
    struct format moment;
    snprintf(cell->text, sizeof cell->text, "%s",
        format_moment(&moment, slow_log_event_at(items, item)->at * 1000, client_wall_clock()));
    cell->style = theme_style(ROLE_DIM);
}

static double slow_log_rank_event_time(const void *items, int item)
{
    return (double)slow_log_event_at(items, item)->at;
}

static void slow_log_write_event_node(const void *items, int item, struct list_cell *cell)
{
    snprintf(cell->text, sizeof cell->text, "%s", slow_log_event_at(items, item)->node->name);
}

static void slow_log_write_event_name(const void *items, int item, struct list_cell *cell)
{
    snprintf(cell->text, sizeof cell->text, "%.100s", slow_log_event_at(items, item)->name);
}

static void slow_log_write_last(const void *items, int item, struct list_cell *cell)
{
    struct format took;
    snprintf(cell->text, sizeof cell->text, "%s",
        format_latency(&took, (double)slow_log_event_at(items, item)->last_ms * 1000));
}

static double slow_log_rank_last(const void *items, int item)
{
    return (double)slow_log_event_at(items, item)->last_ms;
}

static void slow_log_write_longest(const void *items, int item, struct list_cell *cell)
{
    struct format took;
    snprintf(cell->text, sizeof cell->text, "%s",
        format_latency(&took, (double)slow_log_event_at(items, item)->worst_ms * 1000));
}

static double slow_log_rank_longest(const void *items, int item)
{
    return (double)slow_log_event_at(items, item)->worst_ms;
}

static const struct list_column slow_log_event_columns[] = {
    { "when", 11, .down = true, .write = slow_log_write_event_time,
        .rank = slow_log_rank_event_time },
    { "node", LIST_FIT, .write = slow_log_write_event_node },
    { "event", LIST_REST, .write = slow_log_write_event_name },
    { "took", 8, .right = true, .down = true, .write = slow_log_write_last,
        .rank = slow_log_rank_last },
    { "longest", 8, .right = true, .down = true, .write = slow_log_write_longest,
        .rank = slow_log_rank_longest, .drop = 1 },
    {},
};

const struct list_kind slow_log_events_kind = {
    .columns = slow_log_event_columns, .id = slow_log_event_id, .keeps_top = true
};
