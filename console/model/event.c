/* The log is a ring in one block of memory, which is allocated with the first event. */
#include "console/model/event.h"
#include "common/memory.h"
#include "common/text.h"
#include <stdlib.h>

/* Events such as slot moves may be logged late. This moves the newest entry into time order. */
static void event_sort_newest(struct model_log *log)
{
    for (size_t ago = 0; ago + 1 < log->total && ago + 1 < MODEL_EVENTS_MAX; ago++) {
        struct model_event *later = &log->ring[(log->total - 1 - ago) % MODEL_EVENTS_MAX];
        struct model_event *earlier = &log->ring[(log->total - 2 - ago) % MODEL_EVENTS_MAX];
        if (earlier->wall <= later->wall)
            return;
        struct model_event moved = *earlier;
        *earlier = *later;
        *later = moved;
    }
}

static void event_keep_loss(struct model_log *log, const struct model_event *event)
{
    if (event->severity == MODEL_GOOD) {
        log->loss_count = 0;
        log->dismissed = event->wall;
    } else if (log->loss_count < MODEL_LOSSES_MAX) {
        log->losses[log->loss_count++] = *event;
    }
}

void model_log_copy(struct model_log *log, const struct model_event *event)
{
    if (event->kind == MODEL_EVENT_KEYS_LOST)
        event_keep_loss(log, event);
    if (log->ring == NULL)
        log->ring = memory_alloc_zeroed(MODEL_EVENTS_MAX, sizeof *log->ring);
    struct model_event *copy = &log->ring[log->total % MODEL_EVENTS_MAX];
    *copy = *event;
    copy->number = ++log->total;
    event_sort_newest(log);
}

void model_log_add(struct model_log *log, int64_t wall, enum model_event_kind kind,
    enum model_severity severity, const char *format, ...)
{
    struct model_event event = { .wall = wall, .kind = kind, .severity = severity };
    va_list args;
    va_start(args, format);
    text_vprint(event.text, sizeof event.text, format, args);
    va_end(args);
    model_log_copy(log, &event);
}

const struct model_event *model_log_at(const struct model_log *log, size_t ago)
{
    if (ago >= log->total || ago >= MODEL_EVENTS_MAX)
        return NULL;
    return &log->ring[(log->total - 1 - ago) % MODEL_EVENTS_MAX];
}

void model_log_free(struct model_log *log)
{
    free(log->ring);
    *log = (struct model_log){};
}

const char *model_event_kind_text(enum model_event_kind kind)
{
    static const char *const texts[] = {
        [MODEL_EVENT_NODE_NEW] = "new",
        [MODEL_EVENT_NODE_GONE] = "gone",
        [MODEL_EVENT_NODE_LOST] = "lost",
        [MODEL_EVENT_NODE_BACK] = "back",
        [MODEL_EVENT_NODE_SUSPECTED] = "suspected",
        [MODEL_EVENT_FAILOVER] = "failover",
        [MODEL_EVENT_ROLE] = "role",
        [MODEL_EVENT_SLOTS] = "slots",
        [MODEL_EVENT_STATE] = "state",
        [MODEL_EVENT_FINDING] = "finding",
        [MODEL_EVENT_OPERATION] = "operation",
        [MODEL_EVENT_KEYS_LOST] = "keys lost",
    };
    return texts[kind];
}
