/* Events that took longer than latency-monitor-threshold. For each event the longest time of each
 * second is kept, for the last LATENCY_POINTS seconds in which it happened. */
#include "server/sys/latency_events.h"

#include "server/config/config.h"
#include "server/sys/clock.h"
#include <pthread.h>

static pthread_mutex_t event_mutex = PTHREAD_MUTEX_INITIALIZER;
static struct latency_event events[LATENCY_EVENTS_MAX]; /* both guarded by event_mutex */
static size_t event_count;

/* Returns the event, or NULL. The mutex is held. */
static struct latency_event *latency_events_find(struct bytes name)
{
    for (size_t i = 0; i < event_count; i++)
        if (bytes_is(name, events[i].name))
            return &events[i];
    return NULL;
}

static struct latency_event *latency_events_find_or_add(const char *name)
{
    struct latency_event *event = latency_events_find(bytes_of(name));
    if (!event && event_count < LATENCY_EVENTS_MAX) {
        event = &events[event_count++];
        *event = (struct latency_event){ .name = name };
    }
    return event;
}

void latency_event_add(const char *name, int64_t ms)
{
    int64_t threshold = config_number(CONFIG_LATENCY_MONITOR_THRESHOLD);
    if (threshold == 0 || ms < threshold)
        return;
    int64_t now = clock_unix_ms() / 1000;
    pthread_mutex_lock(&event_mutex);
    struct latency_event *event = latency_events_find_or_add(name);
    if (event) {
        struct latency_point *last = event->count ? latency_point(event, event->count - 1) : NULL;
        if (ms > event->max_ms)
            event->max_ms = ms;
        if (last && last->at == now) {
            last->ms = ms > last->ms ? ms : last->ms; /* one point per second */
        } else if (event->count < LATENCY_POINTS) {
            event->points[event->count++] = (struct latency_point){ now, ms };
        } else {
            event->points[event->oldest] = (struct latency_point){ now, ms };
            event->oldest = (event->oldest + 1) % LATENCY_POINTS;
        }
    }
    pthread_mutex_unlock(&event_mutex);
}

int64_t latency_event_begin(void)
{
    return config_is(CONFIG_LATENCY_MONITOR_THRESHOLD) ? clock_monotonic_us() : 0;
}

void latency_event_end(const char *name, int64_t begin)
{
    if (begin > 0)
        latency_event_add(name, (clock_monotonic_us() - begin) / 1000);
}

bool latency_event_copy(struct bytes name, struct latency_event *out)
{
    pthread_mutex_lock(&event_mutex);
    const struct latency_event *event = latency_events_find(name);
    if (event)
        *out = *event;
    pthread_mutex_unlock(&event_mutex);
    return event != NULL;
}

size_t latency_events_copy(struct latency_event *out)
{
    pthread_mutex_lock(&event_mutex);
    size_t count = event_count;
    memcpy(out, events, count * sizeof(*out));
    pthread_mutex_unlock(&event_mutex);
    return count;
}

size_t latency_events_reset(const struct bytes *name)
{
    pthread_mutex_lock(&event_mutex);
    size_t removed = 0;
    for (size_t i = event_count; i-- > 0;) {
        if (name && !bytes_is(*name, events[i].name))
            continue;
        events[i] = events[--event_count];
        removed++;
    }
    pthread_mutex_unlock(&event_mutex);
    return removed;
}
