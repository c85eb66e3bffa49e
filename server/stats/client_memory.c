#include "server/stats/client_memory.h"

#include "server/config/config.h"
#include "server/request/executor.h"
#include "server/request/info.h"
#include "server/request/session.h"
#include "server/stats/stats.h"
#include "server/sys/callbacks.h"
#include "server/sys/log.h"

#include "common/memory.h"
#include <pthread.h>
#include <stdlib.h>

enum { RECENT = 8 }; /* rounds for the fields client_recent_max_* */

/* What the worker of an executor has found. Only that worker writes here; any thread reads the
 * sums. */
static struct client_rounds {
    struct client_buffers recent[RECENT];
    unsigned count;
    atomic_size_t normal, input_max, output_max;
} rounds[EXECUTORS_MAX];

void client_memory_measure(struct session *session, struct client_buffers *sum)
{
    struct session_figures figures;
    session->executor->measure(session, &figures);
    sum->normal += session->flags & SESSION_REPLICA ? 0 : figures.memory;
    size_t input = figures.arguments + figures.input + figures.input_free;
    sum->input = input > sum->input ? input : sum->input;
    sum->output = figures.output_memory > sum->output ? figures.output_memory : sum->output;
}

void client_memory_end_round(const struct executor *executor, const struct client_buffers *sum)
{
    struct client_rounds *own = &rounds[executor->index];
    size_t input = 0, output = 0;
    own->recent[own->count++ % RECENT] = *sum;
    for (size_t i = 0; i < RECENT; i++) {
        input = own->recent[i].input > input ? own->recent[i].input : input;
        output = own->recent[i].output > output ? own->recent[i].output : output;
    }
    atomic_store(&own->normal, sum->normal);
    atomic_store(&own->input_max, input);
    atomic_store(&own->output_max, output);
}

bool client_memory_is_shown(const struct executor *executor)
{
    struct client_rounds *own = &rounds[executor->index];
    return atomic_load(&own->normal) > 0 || atomic_load(&own->input_max) > 0 ||
           atomic_load(&own->output_max) > 0;
}

static struct client_buffers client_memory_sum_up(void)
{
    struct client_buffers all = {};
    for (unsigned i = 0; i < executor_count(); i++) {
        size_t input = atomic_load(&rounds[i].input_max);
        size_t output = atomic_load(&rounds[i].output_max);
        all.normal += atomic_load(&rounds[i].normal);
        all.input = input > all.input ? input : all.input;
        all.output = output > all.output ? output : all.output;
    }
    return all;
}

/* ---- maxmemory-clients ----
 *
 * Each worker keeps the sum of its clients' memory up to date; all workers can read it. A worker
 * that finds the total above the limit starts an eviction: a first round over all sessions collects
 * the candidates, the largest are chosen, and a second round closes them. Only one eviction runs at
 * a time. */

struct candidate {
    uint64_t id;
    size_t memory;
};

struct client_eviction {
    struct executor *asker;
    struct candidate *candidates; /* owned */
    size_t count, capacity;
};

/* Guards the callbacks for the end of the eviction, and that end. */
static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER;
static struct callback *callbacks;
static atomic_bool evicting;
static _Atomic uint64_t evicted;
/* The limit for which the clients are counted. Without one they are not. */
static atomic_size_t counted_for;

static bool client_memory_is_counted(const struct session *session)
{
    return !(session->flags & (SESSION_REPLICA | SESSION_PRIMARY));
}

/* Changes the session's part in the sum of its executor. In its thread. */
static void client_memory_set_counted(struct session *session, size_t memory)
{
    atomic_size_t *sum = &session->executor->client_memory;
    atomic_store_explicit(sum,
        atomic_load_explicit(sum, memory_order_relaxed) - session->counted + memory,
        memory_order_relaxed);
    session->counted = memory;
}

/* Returns the limit in bytes. 0: no limit, also if it is a percentage of a maxmemory that is not
 * set. Very small limits are raised, because no client could send a command with them. */
static size_t client_memory_limit(void)
{
    enum { LEAST = 128 * 1024 };
    int64_t max = config_number(CONFIG_MAXMEMORY_CLIENTS);
    if (max < 0) /* a percentage of maxmemory */
        max = (int64_t)((double)config_number(CONFIG_MAXMEMORY) * (double)-max / 100);
    if (max == 0)
        return 0;
    return max < LEAST ? LEAST : (size_t)max;
}

void client_memory_update(struct session *session)
{
    if (__builtin_expect(client_memory_limit() == 0, 1) || !client_memory_is_counted(session))
        return;
    struct session_figures figures;
    session->executor->measure(session, &figures);
    client_memory_set_counted(session, figures.memory);
}

void client_memory_forget(struct session *session)
{
    client_memory_set_counted(session, 0);
}

static size_t client_memory_sum(void)
{
    size_t sum = 0;
    for (unsigned i = 0; i < executor_count(); i++)
        sum += atomic_load_explicit(&executor_at(i)->client_memory, memory_order_relaxed);
    return sum;
}

static int client_memory_compare_largest_first(const void *a, const void *b)
{
    const struct candidate *one = a, *other = b;
    return (one->memory < other->memory) - (one->memory > other->memory);
}

static void client_memory_add_candidate(void *arg, struct session *session)
{
    struct client_eviction *eviction = arg;
    client_memory_update(session);
    if (!client_memory_is_counted(session) || session->flags & SESSION_NO_EVICT)
        return;
    MEMORY_RESERVE(eviction->candidates, eviction->capacity, eviction->count + 1);
    eviction->candidates[eviction->count++] = (struct candidate){ session->id, session->counted };
}

static void client_memory_close_chosen(void *arg, struct session *session)
{
    struct client_eviction *eviction = arg;
    for (size_t i = 0; i < eviction->count; i++) {
        if (eviction->candidates[i].id != session->id)
            continue;
        log_write(LOG_NOTICE,
            "Evicting client %s, which uses %zu bytes: all clients together have exceeded "
            "maxmemory-clients",
            session->peer, session->counted);
        client_memory_forget(session);
        atomic_fetch_add(&evicted, 1);
        session->executor->close(session);
        return;
    }
}

static void client_memory_end_eviction(void *arg)
{
    struct client_eviction *eviction = arg;
    free(eviction->candidates);
    free(eviction);
    pthread_mutex_lock(&mutex);
    atomic_store(&evicting, false);
    struct callback *ended = callbacks;
    callbacks = NULL;
    pthread_mutex_unlock(&mutex);
    callbacks_run(ended);
}

bool client_memory_wait(void (*done)(void *arg), void *arg)
{
    pthread_mutex_lock(&mutex);
    bool waits = atomic_load(&evicting);
    if (waits)
        callbacks_add(&callbacks, done, arg);
    pthread_mutex_unlock(&mutex);
    return waits;
}

/* Chooses the largest clients until the rest is within the limit. */
static void client_memory_choose_largest(void *arg)
{
    struct client_eviction *eviction = arg;
    size_t sum = client_memory_sum(), max = client_memory_limit(), chosen = 0;
    if (eviction->count > 0) /* qsort wants an array, even for no elements */
        qsort(eviction->candidates, eviction->count, sizeof(struct candidate),
            client_memory_compare_largest_first);
    while (max > 0 && sum > max && chosen < eviction->count) {
        size_t memory = eviction->candidates[chosen++].memory;
        sum -= memory < sum ? memory : sum;
    }
    eviction->count = chosen;
    if (chosen > 0)
        eviction->asker->scan_sessions(
            eviction->asker, client_memory_close_chosen, client_memory_end_eviction, eviction);
    else
        client_memory_end_eviction(eviction);
}

void client_memory_evict(struct executor *executor)
{
    size_t max = client_memory_limit();
    bool is_new = atomic_load_explicit(&counted_for, memory_order_relaxed) != max;
    if (__builtin_expect(max == 0, 1)) {
        if (is_new)
            atomic_store(&counted_for, 0);
        return;
    }
    if ((!is_new && client_memory_sum() <= max) || atomic_exchange(&evicting, true))
        return;
    atomic_store(&counted_for, max); /* the first round counts all clients */
    struct client_eviction *eviction = memory_alloc_zeroed(1, sizeof(*eviction));
    eviction->asker = executor;
    executor->scan_sessions(
        executor, client_memory_add_candidate, client_memory_choose_largest, eviction);
}

/* ---- INFO ---- */

static void client_memory_append_stats_info(struct buffer *out)
{
    buffer_printf(out, "evicted_clients:%llu\r\n", (unsigned long long)atomic_load(&evicted));
}

static void client_memory_append_clients_info(struct buffer *out)
{
    struct client_buffers all = client_memory_sum_up();
    buffer_printf(out,
        "client_recent_max_input_buffer:%zu\r\nclient_recent_max_output_buffer:%zu\r\n", all.input,
        all.output);
}

static void client_memory_append_memory_info(struct buffer *out)
{
    buffer_printf(out, "mem_clients_normal:%zu\r\n", client_memory_sum_up().normal);
}

static void client_memory_reset_stats(void)
{
    atomic_store(&evicted, 0);
}

void client_memory_init(void)
{
    stats_on_reset(client_memory_reset_stats);
    info_register("clients", client_memory_append_clients_info);
    info_register("memory", client_memory_append_memory_info);
    info_register("stats", client_memory_append_stats_info);
}
