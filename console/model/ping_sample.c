/* One PING follows the other, so a node that stalls gets fewer of them, and a percentile of their
 * latencies would be too low (coordinated omission). The time is counted instead: if a PING took
 * 500 ms, any PING sent in the first 200 ms of that would have taken longer than 300 ms. The 90th
 * percentile is above the limit if this is true for more than a tenth of the time.
 *
 * The sample starts just after a stall, which is when the next one is furthest away. So a poll that
 * was clearly slow counts as the first PING, and the sample then waits longer for a second stall. A
 * poll has several commands, so one that is just above the limit doesn't count. */
#include "console/model/ping_sample.h"

#include "common/memory.h"
#include "console/client/client.h"
#include "console/client/node.h"
#include "console/model/poll.h"
#include <event2/event.h>
#include <stdlib.h>

enum {
    PAUSE_MS = 20,
    LEAST_MS = 2000, /* the length of a sample whose result is clear */
    MOST_MS = 5000,
    STALLED_POLL_MS = 2 * PING_SLOW_MS,
};

struct ping_sample {
    struct model *model;
    struct node_id id;
    struct client_node *connection; /* of its own, so that no poll waits for a PING */
    struct event *timer;
    struct model_pings pings;
    size_t *running; /* the number of samples that haven't ended */
};

struct model_pings ping_sample_begin(int64_t poll_ms)
{
    struct model_pings pings = {};
    if (poll_ms > STALLED_POLL_MS)
        ping_sample_add(&pings, poll_ms);
    pings.poll_ms = pings.total_ms;
    return pings;
}

void ping_sample_add(struct model_pings *pings, int64_t took_ms)
{
    pings->total_ms += took_ms + PAUSE_MS;
    if (took_ms > PING_SLOW_MS) {
        pings->slow++;
        pings->slow_ms += took_ms - PING_SLOW_MS;
    }
    if (took_ms > pings->longest_ms)
        pings->longest_ms = took_ms;
}

/* A single stall means nothing. */
bool ping_sample_is_slow(const struct model_pings *pings)
{
    return pings->slow >= 2 && pings->slow_ms * 10 > pings->total_ms;
}

bool ping_sample_is_complete(const struct model_pings *pings)
{
    bool is_clear = pings->slow == 0 || ping_sample_is_slow(pings);
    return pings->total_ms - pings->poll_ms >= (is_clear ? LEAST_MS : MOST_MS);
}

static void ping_sample_answered(void *context, struct client_answer *answer)
{
    struct ping_sample *sample = context;
    const struct model_pings *pings = &sample->pings;
    int index = model_find_id(sample->model, &sample->id);
    if (index == MODEL_NOBODY || answer->result != CLIENT_ANSWERED) {
        --*sample->running;
        return;
    }
    struct model_node *node = sample->model->nodes[index];
    node->own_requests++;
    ping_sample_add(&sample->pings, answer->took_us / 1000);
    if (!ping_sample_is_complete(pings)) {
        event_add(sample->timer, &(struct timeval){ .tv_usec = PAUSE_MS * 1000L });
    } else {
        node->pings = *pings;
        node->pings.ended_at = client_now();
        --*sample->running;
    }
}

static void ping_sample_send(evutil_socket_t fd, short what, void *context)
{
    struct ping_sample *sample = context;
    client_node_measure(sample->connection, MOST_MS, ping_sample_answered, sample);
}

static bool ping_sample_have_ended(void *context)
{
    return *(size_t *)context == 0;
}

bool ping_sample_take(struct model *model)
{
    struct client *client = model_poll_client(model);
    struct ping_sample *samples = memory_alloc_zeroed(model->node_count + 1, sizeof *samples);
    size_t count = 0, running = 0;
    for (size_t i = 0; i < model->node_count; i++) {
        struct model_node *node = model->nodes[i];
        int64_t poll_ms = node->slowest_poll_ms;
        bool suspect = poll_ms > PING_SLOW_MS && node->contact == MODEL_ANSWERED;
        node->slowest_poll_ms = 0;
        node->pings = (struct model_pings){};
        if (!suspect)
            continue;
        struct ping_sample *sample = &samples[count++];
        *sample = (struct ping_sample){ .model = model,
            .id = node->id,
            .connection = client_node_new(client, &node->address),
            .timer = evtimer_new(client_base(client), ping_sample_send, sample),
            .pings = ping_sample_begin(poll_ms),
            .running = &running };
        running++;
        ping_sample_send(-1, 0, sample);
    }
    if (count > 0)
        client_run_until(client, ping_sample_have_ended, &running, -1);
    for (size_t i = 0; i < count; i++) {
        event_free(samples[i].timer);
        client_node_free(samples[i].connection);
    }
    free(samples);
    return count > 0;
}
