#include "server/pubsub/push.h"

#include "common/memory.h"
#include <pthread.h>
#include <stdlib.h>

struct queued_push {
    struct queued_push *next;
    struct push *push;
    push_set to; /* the receivers of a deferred push */
};

/* The pushes for the clients of one executor. */
struct push_queue {
    struct executor *executor;
    struct queued_push *first, **last; /* guarded by push_mutex */
    atomic_bool filled;                /* not empty; lets the owner check without the mutex */
};

/* Filled before any thread runs. */
static struct push_queue push_queues[PUSH_QUEUES_MAX];
static unsigned queue_count;
/* One for all queues: a push gets its place in all of them at once. So all clients get the same
 * pushes in the same order. */
static pthread_mutex_t push_mutex = PTHREAD_MUTEX_INITIALIZER;

void push_queue_create(struct executor *executor)
{
    if (queue_count == PUSH_QUEUES_MAX)
        memory_exhausted(sizeof(struct push_queue));
    struct push_queue *queue = &push_queues[queue_count];
    *queue = (struct push_queue){ .executor = executor };
    queue->last = &queue->first;
    executor->push_queue = (int)queue_count++;
}

unsigned push_queue_count(void)
{
    return queue_count;
}

static void push_release(struct push *push)
{
    if (atomic_fetch_sub_explicit(&push->refs, 1, memory_order_acq_rel) == 1)
        push->free(push);
}

static struct queued_push *push_queue_take_all(struct push_queue *queue)
{
    pthread_mutex_lock(&push_mutex);
    struct queued_push *first = queue->first;
    queue->first = NULL;
    queue->last = &queue->first;
    atomic_store_explicit(&queue->filled, false, memory_order_relaxed);
    pthread_mutex_unlock(&push_mutex);
    return first;
}

void push_drain(struct executor *executor)
{
    if (executor->push_queue < 0)
        return;
    struct push_queue *queue = &push_queues[executor->push_queue];
    if (!atomic_load_explicit(&queue->filled, memory_order_acquire))
        return;
    struct session *client = executor->run.client;
    bool unreplied = push_unreplied_client(executor) != NULL;
    if (client && !unreplied)
        client->flags |= SESSION_REPLYING;
    for (struct queued_push *item = push_queue_take_all(queue), *next; item; item = next) {
        next = item->next;
        item->push->deliver(item->push, executor);
        push_release(item->push);
        free(item);
    }
    if (client && !unreplied)
        client->flags &= ~(unsigned)SESSION_REPLYING;
    else if (unreplied)
        executor->run.client_unsent = reply_size(&client->reply);
}

static void push_queue_deliver(void *arg)
{
    push_drain(arg);
}

/* Adds the push to the queues of its receivers. Returns those of them that were empty: their
 * executors must be told (push_tell). */
static push_set push_enqueue(struct push *push, push_set to)
{
    struct queued_push *items[PUSH_QUEUES_MAX];
    for (unsigned i = 0; i < queue_count; i++) {
        if (!(to & 1u << i))
            continue;
        items[i] = memory_alloc(sizeof(*items[i]));
        *items[i] = (struct queued_push){ .push = push };
        atomic_fetch_add_explicit(&push->refs, 1, memory_order_relaxed);
    }
    push_set were_empty = 0;
    pthread_mutex_lock(&push_mutex);
    for (unsigned i = 0; i < queue_count; i++) {
        struct push_queue *queue = &push_queues[i];
        if (!(to & 1u << i))
            continue;
        if (!queue->first)
            were_empty |= (push_set)(1u << i);
        *queue->last = items[i];
        queue->last = &items[i]->next;
        atomic_store_explicit(&queue->filled, true, memory_order_release);
    }
    pthread_mutex_unlock(&push_mutex);
    return were_empty;
}

/* Makes these executors deliver what is in their queues: `here` at once, the others soon. */
static void push_tell(struct executor *here, push_set executors)
{
    for (unsigned i = 0; i < queue_count; i++)
        if (executors & 1u << i && push_queues[i].executor != here)
            push_queues[i].executor->post(
                push_queues[i].executor, push_queue_deliver, push_queues[i].executor);
    if (here && executors & push_bit(here))
        push_drain(here);
}

void push_send(struct executor *here, struct push *push, push_set to)
{
    push_set own = here ? push_bit(here) : 0;
    push_tell(here, push_enqueue(push, to) | (to & own));
    push_release(push);
}

static struct queued_push **push_end_of_deferred(struct executor *here)
{
    return here->run.pushes ? &here->run.last_push->next : &here->run.pushes;
}

void push_defer(struct executor *here, struct push *push, push_set to)
{
    struct queued_push *item = memory_alloc(sizeof(*item));
    struct queued_push **end = push_end_of_deferred(here);
    const struct reply *served = here->run.blocked_reply;
    *item = (struct queued_push){ NULL, push, to };
    if (served && !here->run.reply_place && (served->begun || reply_size(served) > 0))
        here->run.reply_place = end;
    *end = here->run.last_push = item;
}

void push_defer_after_reply(struct executor *here, struct push *push, push_set to)
{
    if (here->run.blocked_reply && !here->run.reply_place)
        here->run.reply_place = push_end_of_deferred(here);
    push_defer(here, push, to);
}

void push_serve_reply(struct executor *here, struct reply *reply)
{
    here->run.blocked_reply = reply;
    here->run.reply_place = NULL;
    if (reply)
        reply->begun = false;
}

void push_defer_reply(struct executor *here, struct push *push, push_set to)
{
    struct queued_push *item = memory_alloc(sizeof(*item));
    struct queued_push **place =
        here->run.reply_place ? here->run.reply_place : push_end_of_deferred(here);
    *item = (struct queued_push){ *place, push, to };
    *place = item;
    if (!item->next)
        here->run.last_push = item;
}

void push_enqueue_deferred_slow(struct executor *here)
{
    struct queued_push *item = here->run.pushes;
    here->run.pushes = here->run.last_push = NULL;
    while (item) {
        struct queued_push *next = item->next;
        if (item->push->complete)
            item->to = item->push->complete(item->push);
        here->pushed_to |= push_enqueue(item->push, item->to) | (item->to & push_bit(here));
        push_release(item->push);
        free(item);
        item = next;
    }
}

void push_flush_slow(struct executor *here)
{
    push_enqueue_deferred(here);
    push_set to = here->pushed_to;
    here->pushed_to = 0;
    push_tell(here, to);
}

void push_discard_after(struct executor *here, const struct queued_push *mark)
{
    struct queued_push *last = mark ? here->run.pushes : NULL;
    while (last && last != mark)
        last = last->next;
    struct queued_push *item = last ? last->next : here->run.pushes;
    *(last ? &last->next : &here->run.pushes) = NULL;
    here->run.last_push = last;
    while (item) {
        struct queued_push *next = item->next;
        push_release(item->push);
        free(item);
        item = next;
    }
}

/* ---- Writing to a client ---- */

struct reply *push_target(struct session *session)
{
    if (!(session->flags & SESSION_REPLYING) && !session->pushed)
        return &session->reply;
    if (!session->pushed) {
        session->pushed = memory_alloc_zeroed(1, sizeof(*session->pushed));
        session->pushed->protocol = session->reply.protocol;
        session->pushed->limit = session->reply.limit;
    }
    return session->pushed;
}

void push_join(struct session *session)
{
    reply_join(&session->reply, session->pushed);
    free(session->pushed);
    session->pushed = NULL;
    session->executor->flush(session);
}

void push_write(struct session *session, struct blob *text)
{
    struct reply *reply = push_target(session);
    buffer_append_char(&reply->bytes, reply->protocol == 2 ? '*' : '>');
    push_write_raw(session, text);
}

void push_write_raw(struct session *session, struct blob *text)
{
    struct reply *reply = push_target(session);
    reply_shared(reply, text);
    if (reply == session->pushed && reply->limit > 0 && reply_size(reply) > reply->limit) {
        reply_free(reply); /* the client will be closed when its command has ended */
        reply->over_limit = true;
    }
    session->executor->flush(session);
}
