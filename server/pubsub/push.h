/* Pushes: data that clients get without asking, such as a published message, a line of MONITOR or
 * an invalidation.
 *
 * Only its own worker may write to a client. So a push is one object that is shared by all workers
 * that have receivers for it. It is put into the queue of each of these workers, once, however many
 * clients receive it.
 *
 * Order: a push is put into all queues at once, and a worker empties its queue before it replies to
 * the command that sent the push. So all clients get pushes in the same order, and a message that
 * was sent after the reply to another one never arrives first. What the commands of several threads
 * send about the same slot arrives in the order of these commands: it is put into the queues before
 * the slot is unlocked (push_enqueue_deferred).
 *
 * A push never gets into the middle of a reply. */
#ifndef SERVER_PUBSUB_PUSH_H
#define SERVER_PUBSUB_PUSH_H

#include "server/request/executor.h"
#include "server/request/session.h"
#include "server/type/blob.h"

enum { PUSH_QUEUES_MAX = 8 }; /* the maximum number of workers */

/* A set of executors, one bit each. Executors without clients have no bit. */
typedef uint8_t push_set;

/* The first member of every struct that is pushed. */
struct push {
    atomic_uint refs; /* one for the sender, and one for each queue that has it */
    /* Writes to the receivers. Called in their worker's thread, within a turn or between turns;
     * must not close a session. */
    void (*deliver)(struct push *push, struct executor *executor);
    void (*free)(struct push *push);
    /* NULL, or called when a deferred push is put into the queues: returns its receivers. Slots may
     * be locked. */
    push_set (*complete)(struct push *push);
};

/* Gives the executor a queue for pushes; before any thread runs. */
void push_queue_create(struct executor *executor);
unsigned push_queue_count(void);
static inline push_set push_bit(const struct executor *executor)
{
    return executor->push_queue < 0 ? 0 : (push_set)(1u << executor->push_queue);
}

/* Sends the push to the executors of the set and takes over the caller's reference. Any thread;
 * `here` is the caller's executor, or NULL. Do not call this while a reply is partly written or a
 * slot is locked: use push_defer there. */
void push_send(struct executor *here, struct push *push, push_set to);
/* Sends the push when the current command is done: push_enqueue_deferred, then push_flush. */
void push_defer(struct executor *here, struct push *push, push_set to);
/* The same for an invalidation: if the command runs for a blocked client, it comes after the
 * reply. */
void push_defer_after_reply(struct executor *here, struct push *push, push_set to);
/* Call this before a command runs for a blocked client, which may belong to another worker, and
 * pass the reply that the command writes. Deferred pushes are then divided into those from before
 * the start of the reply and those from after. Call it again with NULL when the command is done. */
void push_serve_reply(struct executor *here, struct reply *reply);
/* Defers the push that carries the reply of that command. It is sent after the pushes that were
 * deferred before the reply had begun, and before all others. Call it before push_serve_reply(here,
 * NULL). */
void push_defer_reply(struct executor *here, struct push *push, push_set to);
/* Puts the deferred pushes into the queues of their receivers' workers, which gives them their
 * order. Call this before unlocking slots that the command may have changed. */
void push_enqueue_deferred_slow(struct executor *here);
static inline void push_enqueue_deferred(struct executor *here)
{
    if (__builtin_expect(here->run.pushes != NULL, 0))
        push_enqueue_deferred_slow(here);
}
/* Delivers them. Call this when the command is done and its slots are unlocked. */
void push_flush_slow(struct executor *here);
static inline void push_flush(struct executor *here)
{
    if (__builtin_expect(here->run.pushes != NULL || here->pushed_to != 0, 0))
        push_flush_slow(here);
}
/* Returns the client of the current command if its reply has not begun yet; otherwise NULL. If a
 * client receives a push that its own command has caused, the push goes before the reply if it
 * still can, as in Redis, and otherwise after it. */
static inline struct session *push_unreplied_client(const struct executor *here)
{
    struct session *client = here ? here->run.client : NULL;
    bool answered =
        client && (client->reply.begun || reply_size(&client->reply) != here->run.client_unsent);
    return answered ? NULL : client;
}
/* For a command that may have to run again: push_mark returns the last deferred push (NULL: there
 * is none), and push_discard_after drops all that were deferred after it. What was already sent
 * stays sent. */
static inline const struct queued_push *push_mark(const struct executor *here)
{
    return here->run.pushes ? here->run.last_push : NULL;
}
void push_discard_after(struct executor *here, const struct queued_push *mark);
/* Delivers all pushes in the executor's queue. Call this before subscriptions of its clients
 * change. */
void push_drain(struct executor *executor);

/* Where pushes for the client are written: its reply. While that is incomplete (SESSION_REPLYING),
 * they get a reply of their own, which takes all later ones too, until push_join. */
struct reply *push_target(struct session *session);
/* The session has such a reply (session->pushed), and its command is over. */
void push_join(struct session *session);

/* Writes a push to a client. `text` is RESP without its first byte, which depends on the client's
 * protocol ('*' or '>'), so that all receivers can share it. CLIENT REPLY does not suppress pushes.
 */
void push_write(struct session *session, struct blob *text);
/* The same for text that is complete. */
void push_write_raw(struct session *session, struct blob *text);

#endif
