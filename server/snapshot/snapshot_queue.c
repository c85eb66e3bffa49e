/* A list of chunks, guarded by a mutex. The snapshotter and the consumer each have a reference to
 * the queue; the last one frees it. The callbacks run under the mutex, so none runs after the
 * consumer has closed. */
#include "server/snapshot/snapshot_queue.h"

#include "common/memory.h"
#include "common/node_id.h"
#include "server/snapshot/snapshot_measure.h"
#include "server/sys/clock.h"
#include "server/sys/memory_usage.h"
#include <pthread.h>
#include <stdlib.h>
#include <time.h>

enum { CHUNK_MAX = 64 * 1024, MARK_LEN = NODE_ID_LEN, LOOK_MS = 50 };

struct snapshot_queue_chunk {
    struct snapshot_queue_chunk *next;
    size_t len, taken;
    char data[];
};

struct snapshot_queue {
    struct snapshot_target target; /* constant, except `next` */
    struct snapshot_queue_options options;
    struct node_id mark; /* 40 random digits */

    pthread_mutex_t mutex; /* guards what follows */
    pthread_cond_t room;
    struct snapshot_queue_chunk *first, **last;
    size_t bytes;
    uint64_t taken; /* bytes taken so far: shows whether the consumer makes progress */
    bool begun;
    enum snapshot_queue_state state;
    struct error error; /* for SNAPSHOT_QUEUE_FAILED */
    bool closed;        /* by the consumer */
    int holders;
};

/* The time, for pthread_cond_timedwait, at which the writer to a full queue rechecks whether it has
 * to wait. */
static struct timespec snapshot_queue_next_look(void)
{
    int64_t at = clock_monotonic_ms() + LOOK_MS;
    return (struct timespec){ at / 1000, at % 1000 * 1000000 };
}

/* Like the rest of a replica's output, chunks don't count toward maxmemory. */
static ptrdiff_t snapshot_queue_chunk_memory(size_t len)
{
    return (ptrdiff_t)memory_usage_of_allocation(sizeof(struct snapshot_queue_chunk) + len);
}

static void snapshot_queue_free_chunk(struct snapshot_queue_chunk *chunk)
{
    ptrdiff_t bytes = snapshot_queue_chunk_memory(chunk->len);
    free(chunk);
    memory_usage_exempt(-bytes);
}

/* Drops a reference: releases the mutex, and frees the queue if it was the last reference. */
static void snapshot_queue_release(struct snapshot_queue *queue)
{
    bool last = --queue->holders == 0;
    pthread_mutex_unlock(&queue->mutex);
    if (!last)
        return;
    while (queue->first) {
        struct snapshot_queue_chunk *next = queue->first->next;
        snapshot_queue_free_chunk(queue->first);
        queue->first = next;
    }
    pthread_cond_destroy(&queue->room);
    pthread_mutex_destroy(&queue->mutex);
    free(queue);
}

/* --- The snapshotter's side. --- */

static void snapshot_queue_notify(struct snapshot_queue *queue)
{
    if (!queue->closed && queue->options.notify)
        queue->options.notify(queue->options.context);
}

static void snapshot_queue_append(struct snapshot_queue *queue, struct bytes data)
{
    memory_usage_exempt(snapshot_queue_chunk_memory(data.len));
    struct snapshot_queue_chunk *chunk = memory_alloc(sizeof(*chunk) + data.len);
    chunk->next = NULL;
    chunk->len = data.len;
    chunk->taken = 0;
    memcpy(chunk->data, data.data, data.len);
    bool was_empty = !queue->first;
    *queue->last = chunk;
    queue->last = &chunk->next;
    queue->bytes += data.len;
    if (was_empty)
        snapshot_queue_notify(queue);
}

static bool snapshot_queue_is_cancelled(const struct snapshot_queue *queue)
{
    const _Atomic bool *cancelled = queue->target.cancelled;
    return cancelled && atomic_load(cancelled);
}

/* Waits until there is room for len bytes. The mutex is held. */
static bool snapshot_queue_wait_for_room(
    struct snapshot_queue *queue, size_t len, struct error *error)
{
    int64_t deadline = clock_monotonic_ms() + queue->options.stall_ms;
    uint64_t taken = queue->taken;
    while (!queue->closed && queue->bytes + len > queue->options.limit) {
        if (snapshot_queue_is_cancelled(queue))
            return error_set(error, "the snapshot was cancelled");
        struct timespec look = snapshot_queue_next_look();
        pthread_cond_timedwait(&queue->room, &queue->mutex, &look);
        if (queue->taken != taken) {
            taken = queue->taken;
            deadline = clock_monotonic_ms() + queue->options.stall_ms;
        } else if (clock_monotonic_ms() >= deadline) {
            return error_set(error,
                "the replica has stopped reading the snapshot for %d ms (repl-timeout)",
                queue->options.stall_ms);
        }
    }
    if (queue->closed)
        return error_set(error, "the replica closed the connection");
    return true;
}

static bool snapshot_queue_begin(void *context, struct error *error)
{
    struct snapshot_queue *queue = context;
    pthread_mutex_lock(&queue->mutex);
    bool ok = !queue->closed;
    if (!ok)
        error_set(error, "the replica closed the connection");
    else if (queue->options.begin)
        ok = queue->options.begin(queue->options.context, error);
    queue->begun = ok;
    if (ok && queue->options.measure) {
        snapshot_queue_notify(queue);
    } else if (ok) {
        char head[5 + MARK_LEN + 2];
        memcpy(head, "$EOF:", 5);
        memcpy(head + 5, queue->mark.text, MARK_LEN);
        memcpy(head + 5 + MARK_LEN, "\r\n", 2);
        snapshot_queue_append(queue, (struct bytes){ head, sizeof(head) });
    }
    pthread_mutex_unlock(&queue->mutex);
    return ok;
}

static bool snapshot_queue_write(void *context, struct bytes data, struct error *error)
{
    struct snapshot_queue *queue = context;
    bool ok = true;
    while (ok && data.len > 0) {
        size_t len = data.len < CHUNK_MAX ? data.len : CHUNK_MAX;
        pthread_mutex_lock(&queue->mutex);
        ok = snapshot_queue_wait_for_room(queue, len, error);
        if (ok)
            snapshot_queue_append(queue, (struct bytes){ data.data, len });
        pthread_mutex_unlock(&queue->mutex);
        data = (struct bytes){ data.data + len, data.len - len };
    }
    return ok;
}

static void snapshot_queue_finish(void *context, const struct error *error)
{
    struct snapshot_queue *queue = context;
    pthread_mutex_lock(&queue->mutex);
    if (error) {
        queue->state = SNAPSHOT_QUEUE_FAILED;
        queue->error = *error;
    } else {
        if (!queue->options.measure)
            snapshot_queue_append(queue, (struct bytes){ queue->mark.text, MARK_LEN });
        queue->state = SNAPSHOT_QUEUE_COMPLETE;
    }
    snapshot_queue_notify(queue);
    snapshot_queue_release(queue);
}

/* --- The consumer's side. --- */

struct snapshot_queue *snapshot_queue_create(const struct snapshot_queue_options *options)
{
    struct snapshot_queue *queue = memory_alloc_zeroed(1, sizeof(*queue));
    pthread_condattr_t monotonic;
    queue->options = *options;
    if (queue->options.limit < CHUNK_MAX)
        queue->options.limit = CHUNK_MAX;
    queue->mark = node_id_random();
    queue->last = &queue->first;
    queue->holders = 1;
    pthread_mutex_init(&queue->mutex, NULL);
    pthread_condattr_init(&monotonic);
    pthread_condattr_setclock(&monotonic, CLOCK_MONOTONIC);
    pthread_cond_init(&queue->room, &monotonic);
    pthread_condattr_destroy(&monotonic);
    queue->target = (struct snapshot_target){ .begin = snapshot_queue_begin,
        .write = snapshot_queue_write,
        .finish = snapshot_queue_finish,
        .context = queue };
    return queue;
}

struct snapshot_target *snapshot_queue_target(struct snapshot_queue *queue)
{
    pthread_mutex_lock(&queue->mutex);
    queue->holders++;
    pthread_mutex_unlock(&queue->mutex);
    return queue->options.measure ? snapshot_measure(&queue->target) : &queue->target;
}

struct bytes snapshot_queue_peek(struct snapshot_queue *queue)
{
    pthread_mutex_lock(&queue->mutex);
    const struct snapshot_queue_chunk *chunk = queue->first;
    struct bytes head = { NULL, 0 };
    if (chunk)
        head = (struct bytes){ chunk->data + chunk->taken, chunk->len - chunk->taken };
    pthread_mutex_unlock(&queue->mutex);
    return head;
}

void snapshot_queue_advance(struct snapshot_queue *queue, size_t len)
{
    pthread_mutex_lock(&queue->mutex);
    struct snapshot_queue_chunk *chunk = queue->first;
    chunk->taken += len;
    queue->taken += len;
    queue->bytes -= len;
    bool gone = chunk->taken == chunk->len;
    if (gone) {
        queue->first = chunk->next;
        if (!queue->first)
            queue->last = &queue->first;
    }
    pthread_cond_signal(&queue->room);
    pthread_mutex_unlock(&queue->mutex);
    if (gone)
        snapshot_queue_free_chunk(chunk);
}

bool snapshot_queue_has_begun(struct snapshot_queue *queue)
{
    pthread_mutex_lock(&queue->mutex);
    bool begun = queue->begun;
    pthread_mutex_unlock(&queue->mutex);
    return begun;
}

enum snapshot_queue_state snapshot_queue_state(struct snapshot_queue *queue, struct error *error)
{
    pthread_mutex_lock(&queue->mutex);
    enum snapshot_queue_state state = queue->state;
    if (state == SNAPSHOT_QUEUE_FAILED && error)
        *error = queue->error;
    pthread_mutex_unlock(&queue->mutex);
    return state;
}

void snapshot_queue_cancel(struct snapshot_queue *queue, struct snapshotter *snapshotter)
{
    snapshotter_cancel_one(snapshotter, &queue->target, "the replica closed the connection");
}

void snapshot_queue_close(struct snapshot_queue *queue)
{
    pthread_mutex_lock(&queue->mutex);
    queue->closed = true;
    pthread_cond_signal(&queue->room);
    snapshot_queue_release(queue);
}
