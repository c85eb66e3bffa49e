/* Slots that are requested while a count runs are gathered in `requested`, and counted next. Once a
 * minute all are counted, to find keys in slots that their node doesn't own. In a small cluster
 * that is done soon after the start, too, and more often while there are such keys, because they
 * may be moved to their owner. In a large one it takes too many requests for that. */
#include "console/tui/key_counter.h"

#include "common/memory.h"
#include "console/client/client.h"
#include "console/model/key_count.h"
#include "console/model/slot_load.h"
#include "console/tui/app.h"
#include "console/tui/past.h"
#include <event2/event.h>
#include <stdlib.h>

/* A count on all nodes continues with the other nodes once the owners of all slots have been
 * asked. */
enum everywhere { EVERYWHERE_NO, EVERYWHERE_OWNERS, EVERYWHERE_OTHERS };
enum {
    LOAD_AGE_MS = 10000,
    FIRST_LOAD_AGE_MS = 2000, /* so that the first difference is available soon */
    EVERYWHERE_MS = 60000,
    STRAYS_S = 10,
    RETRY_MS = 5000,
    SMALL = 20, /* nodes */
};

struct key_counter {
    struct tui *tui;
    enum everywhere everywhere;
    size_t others_max; /* for a count on all nodes, see model_key_count_start_elsewhere */
    struct model_key_count *running, *loads; /* loads: reads the load of slots; both may be NULL */
    struct slot_set requested;
    struct slot_set tried[2]; /* what has been requested lately, without and with bytes */
    int64_t tried_at;         /* client_now() when the first count since then ended; 0: not yet */
    struct node_id *targets;  /* owned; nodes that are yet to be asked for all slots */
    size_t target_count, target_capacity;
    bool bytes;            /* the bytes of the requested slots are wanted, too */
    int64_t everywhere_at; /* client_now() when all were last counted, or at the start */
    bool counted;          /* all have been counted at least once */
    struct event *timer;   /* counts everywhere; NULL: the dashboard shows a recording only */
};

static bool key_counter_has_strays(const struct model *model)
{
    for (size_t i = 0; i < model->node_count; i++)
        if (model->nodes[i]->stray_count > 0 || model->nodes[i]->hidden_keys > 0)
            return true;
    return false;
}

static void key_counter_start(struct key_counter *counter);

static void key_counter_count_everywhere(struct key_counter *counter, size_t others_max)
{
    slot_set_add_range(&counter->requested, 0, SLOT_COUNT - 1);
    counter->everywhere = EVERYWHERE_OWNERS;
    counter->others_max = others_max;
    counter->everywhere_at = client_now();
    counter->counted = true;
    key_counter_start(counter);
}

static void key_counter_on_timer(evutil_socket_t fd, short what, void *context)
{
    struct key_counter *counter = context;
    const struct model *live = counter->tui->live;
    bool soon = live->node_count <= SMALL && (!counter->counted || key_counter_has_strays(live));
    if (counter->everywhere == EVERYWHERE_NO &&
        (soon || client_now() - counter->everywhere_at >= EVERYWHERE_MS))
        key_counter_count_everywhere(counter, MODEL_KEY_COUNT_NODES);
}

struct key_counter *key_counter_new(struct tui *tui)
{
    struct key_counter *counter = memory_alloc_zeroed(1, sizeof *counter);
    counter->tui = tui;
    counter->everywhere_at = client_now();
    if (tui->live != NULL) {
        counter->timer =
            event_new(client_base(tui->client), -1, EV_PERSIST, key_counter_on_timer, counter);
        event_add(counter->timer, &(struct timeval){ .tv_sec = STRAYS_S });
    }
    return counter;
}

void key_counter_free(struct key_counter *counter)
{
    if (counter == NULL)
        return;
    model_key_count_cancel(counter->running);
    model_key_count_cancel(counter->loads);
    if (counter->timer != NULL)
        event_free(counter->timer);
    free(counter->targets);
    free(counter);
}

static void key_counter_done(void *context, unsigned failed);

static void key_counter_start(struct key_counter *counter)
{
    while (counter->running == NULL && counter->target_count > 0) {
        int node = model_find_id(counter->tui->live, &counter->targets[--counter->target_count]);
        if (node != MODEL_NOBODY)
            counter->running =
                model_key_count_start_at(counter->tui->live, &node, 1, key_counter_done, counter);
    }
    if (counter->running != NULL || slot_set_is_empty(&counter->requested))
        return;
    struct slot_set set = counter->requested;
    memset(&counter->requested, 0, sizeof counter->requested);
    counter->running =
        model_key_count_start(counter->tui->live, &set, counter->bytes, key_counter_done, counter);
    counter->bytes = false;
}

static void key_counter_done(void *context, unsigned failed)
{
    struct key_counter *counter = context;
    counter->running = NULL;
    if (counter->tried_at == 0)
        counter->tried_at = client_now();
    if (counter->everywhere == EVERYWHERE_OWNERS && slot_set_is_empty(&counter->requested)) {
        counter->everywhere = EVERYWHERE_OTHERS;
        counter->running = model_key_count_start_elsewhere(
            counter->tui->live, counter->others_max, key_counter_done, counter);
    } else if (counter->everywhere == EVERYWHERE_OTHERS) {
        counter->everywhere = EVERYWHERE_NO;
    }
    key_counter_start(counter);
    tui_redraw(counter->tui);
}

static void key_counter_add(
    struct key_counter *counter, const struct slot_set *slots, bool bytes, int64_t max_age_ms)
{
    struct slot_set outdated;
    if (past_is_shown(counter->tui->past)) /* past key counts can't be requested */
        return;
    model_key_count_outdated(counter->tui->live, slots, bytes, max_age_ms, &outdated);
    slot_set_add_all(&counter->tried[bytes], &outdated);
    counter->bytes |= bytes && !slot_set_is_empty(&outdated);
    slot_set_add_all(&counter->requested, &outdated);
    key_counter_start(counter);
}

/* The end of a count causes a redraw. So if a node refuses to count, a view would ask in a loop. */
void key_counter_request(
    struct key_counter *counter, const struct slot_set *slots, bool bytes, int64_t max_age_ms)
{
    struct slot_set untried = *slots;
    if (counter->running == NULL && counter->tried_at != 0 &&
        client_now() - counter->tried_at >= RETRY_MS) {
        memset(counter->tried, 0, sizeof counter->tried);
        counter->tried_at = 0;
    }
    slot_set_subtract(&untried, &counter->tried[bytes]);
    key_counter_add(counter, &untried, bytes, max_age_ms);
}

void key_counter_request_bytes(
    struct key_counter *counter, const struct slot_set *slots, int64_t max_age_ms)
{
    key_counter_add(counter, slots, true, max_age_ms);
}

static void key_counter_loads_done(void *context, unsigned failed)
{
    struct key_counter *counter = context;
    counter->loads = NULL;
    tui_redraw(counter->tui);
}

void key_counter_request_loads(struct key_counter *counter)
{
    struct slot_set outdated;
    struct model *live = counter->tui->live;
    if (counter->loads != NULL || past_is_shown(counter->tui->past))
        return;
    slot_load_outdated(live, LOAD_AGE_MS, FIRST_LOAD_AGE_MS, &outdated);
    if (!slot_set_is_empty(&outdated))
        counter->loads =
            model_key_count_start_loads(live, &outdated, key_counter_loads_done, counter);
}

void key_counter_request_everywhere(struct key_counter *counter)
{
    key_counter_count_everywhere(counter, SIZE_MAX);
}

void key_counter_request_strays(struct key_counter *counter, const struct node_id *node)
{
    for (size_t i = 0; i < counter->target_count; i++)
        if (node_id_equal(&counter->targets[i], node))
            return;
    MEMORY_RESERVE(counter->targets, counter->target_capacity, counter->target_count + 1);
    counter->targets[counter->target_count++] = *node;
    key_counter_start(counter);
}

bool key_counter_progress(const struct key_counter *counter, unsigned *asked, unsigned *answered)
{
    if (counter->running == NULL)
        return false;
    model_key_count_progress(counter->running, asked, answered);
    return true;
}
