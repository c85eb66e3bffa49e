#include "server/dispatch/block_queue.h"

#include "common/memory.h"
#include <stdatomic.h>
#include <stdlib.h>

/* A hash table of queues, with chains. It doubles when it has more queues than chains. */
struct block_table {
    size_t count, size; /* queues; chains, a power of two */
    struct block_queue **chains;
};

static _Atomic uint64_t last_turn; /* over all queues */
/* For INFO: all queues, and those with `also_gone` waiters. Any thread. */
static atomic_size_t all_queues, also_gone_queues;

static struct block_queue **block_queue_chain(const struct block_table *table, uint64_t hash)
{
    return &table->chains[hash & (table->size - 1)];
}

struct block_queue *block_queue_find(const struct slot *slot, uint64_t hash, struct bytes key)
{
    if (!slot->blocked)
        return NULL;
    struct block_queue *queue = *block_queue_chain(slot->blocked, hash);
    while (queue && !(queue->hash == hash && bytes_equal(block_queue_key(queue), key)))
        queue = queue->next;
    return queue;
}

static void block_queue_grow_table(struct block_table *table)
{
    struct block_table larger = { table->count, table->size ? table->size * 2 : 4, NULL };
    larger.chains = memory_alloc_zeroed(larger.size, sizeof(struct block_queue *));
    for (size_t i = 0; i < table->size; i++) {
        for (struct block_queue *queue = table->chains[i], *next; queue; queue = next) {
            next = queue->next;
            struct block_queue **chain = block_queue_chain(&larger, queue->hash);
            queue->next = *chain;
            *chain = queue;
        }
    }
    free(table->chains);
    *table = larger;
}

struct block_queue *block_queue_of(struct slot *slot, uint64_t hash, struct bytes key)
{
    struct block_queue *queue = block_queue_find(slot, hash, key);
    if (queue)
        return queue;
    if (!slot->blocked)
        slot->blocked = memory_alloc_zeroed(1, sizeof(*slot->blocked));
    struct block_table *table = slot->blocked;
    if (table->count == table->size)
        block_queue_grow_table(table);
    queue = memory_alloc_zeroed(1, sizeof(*queue) + key.len);
    queue->last = &queue->first;
    queue->hash = hash;
    queue->key_len = key.len;
    if (key.len > 0)
        memcpy(queue->key, key.data, key.len);
    struct block_queue **chain = block_queue_chain(table, hash);
    queue->next = *chain;
    *chain = queue;
    table->count++;
    atomic_fetch_add(&all_queues, 1);
    return queue;
}

static void block_queue_free(struct slot *slot, struct block_queue *queue)
{
    struct block_table *table = slot->blocked;
    struct block_queue **at = block_queue_chain(table, queue->hash);
    while (*at != queue)
        at = &(*at)->next;
    *at = queue->next;
    free(queue);
    atomic_fetch_sub(&all_queues, 1);
    if (--table->count > 0)
        return;
    free(table->chains);
    free(table);
    slot->blocked = NULL;
}

void block_queue_add(struct block_queue *queue, struct block_place *place, bool also_gone)
{
    place->queue = queue;
    place->turn = atomic_fetch_add(&last_turn, 1) + 1;
    place->next = NULL;
    place->previous = queue->last;
    *queue->last = place;
    queue->last = &place->next;
    if (also_gone && queue->also_gone++ == 0)
        atomic_fetch_add(&also_gone_queues, 1);
}

bool block_queue_ends_with(const struct block_queue *queue, const struct block_waiter *waiter)
{
    if (!queue->first)
        return false;
    const char *last = (const char *)queue->last - offsetof(struct block_place, next);
    return ((const struct block_place *)last)->waiter == waiter;
}

void block_queue_remove(struct block_place *place, bool also_gone)
{
    struct block_queue *queue = place->queue;
    *place->previous = place->next;
    if (place->next)
        place->next->previous = place->previous;
    else
        queue->last = place->previous;
    if (also_gone && --queue->also_gone == 0)
        atomic_fetch_sub(&also_gone_queues, 1);
    if (!queue->first)
        block_queue_free(place->slot, queue);
}

void block_queue_visit(
    struct slot *slot, void (*visit)(struct block_queue *queue, void *arg), void *arg)
{
    for (size_t i = 0; slot->blocked && i < slot->blocked->size; i++)
        for (struct block_queue *queue = slot->blocked->chains[i]; queue; queue = queue->next)
            visit(queue, arg);
}

void block_queue_free_tables(struct store *store)
{
    for (unsigned database = 0; all_queues > 0 && database < store_databases(store); database++) {
        for (unsigned number = 0; number < SLOT_COUNT; number++) {
            struct block_table *table = store_slot(store, database, number)->blocked;
            if (table)
                free(table->chains);
            free(table);
        }
    }
}

void block_queue_append_info(struct buffer *out)
{
    buffer_printf(out, "total_blocking_keys:%zu\r\ntotal_blocking_keys_on_nokey:%zu\r\n",
        atomic_load(&all_queues), atomic_load(&also_gone_queues));
}
