/* The queues of waiters: a slot with waiters has a small hash table of keys, each with its queue.
 * All functions need the slot's lock. */
#ifndef SERVER_DISPATCH_BLOCK_QUEUE_H
#define SERVER_DISPATCH_BLOCK_QUEUE_H

#include "common/buffer.h"
#include "server/store/store.h"

struct block_waiter;
struct executor;

/* A waiter's place in the queue of one key. */
struct block_place {
    struct block_waiter *waiter;
    struct block_queue *queue;
    struct block_place *next, **previous;
    uint64_t turn; /* rises along the queue, in the order of arrival */
    struct slot *slot;
};

struct block_queue {
    struct block_queue *next; /* in its bucket */
    struct block_place *first, **last;
    size_t also_gone;           /* waiters that are also served when the key is removed */
    struct executor *marked_by; /* the executor that has the key in its list of marked keys */
    uint64_t hash;
    size_t key_len;
    char key[];
};

static inline struct bytes block_queue_key(const struct block_queue *queue)
{
    return (struct bytes){ queue->key, queue->key_len };
}

struct block_queue *block_queue_find(const struct slot *slot, uint64_t hash, struct bytes key);
/* The queue of the key; creates it if there is none. */
struct block_queue *block_queue_of(struct slot *slot, uint64_t hash, struct bytes key);
/* Adds a place, whose waiter and slot are set, at the end. */
void block_queue_add(struct block_queue *queue, struct block_place *place, bool also_gone);
bool block_queue_ends_with(const struct block_queue *queue, const struct block_waiter *waiter);
/* Removes a place. An empty queue is freed, and so is an empty table. */
void block_queue_remove(struct block_place *place, bool also_gone);
/* Calls visit for all queues of the slot. */
void block_queue_visit(
    struct slot *slot, void (*visit)(struct block_queue *queue, void *arg), void *arg);
/* Appends the fields of INFO that count the queues. Needs no lock. */
void block_queue_append_info(struct buffer *out);
/* Frees the slots' tables, but not the queues in them, just before store_destroy. A waiter that a
 * script has kept from leaving its queues stays in them if its worker ends first. */
void block_queue_free_tables(struct store *store);

#endif
