/* The bytes of the stream are in a chain of blocks; each is allocated once and filled from its
 * start. A reader is in one block and needs this and all later ones; the backlog needs the last
 * bytes. So memory is freed at the front only, up to the first block that a reader is in or that
 * the backlog covers. Blocks are taken off the chain under the mutex, and freed without it.
 *
 * Only whole blocks are freed. With a backlog of less than 1 MB they are smaller, so that it never
 * takes much more memory than the user has asked for. */
#include "server/journal/blocks.h"
#include "common/memory.h"
#include <malloc.h>
#include <stdlib.h>

static const size_t STANDARD_CAPACITY = BLOCK_SIZE - sizeof(struct block);

/* The capacity of newly allocated blocks. */
static size_t blocks_capacity(const struct journal *journal)
{
    size_t size = journal->backlog_size / 16;
    if (size >= BLOCK_SIZE)
        return STANDARD_CAPACITY;
    return (size > BLOCK_SIZE_MIN ? size : BLOCK_SIZE_MIN) - sizeof(struct block);
}

/* Includes what the allocator has added to a block of an unusual size, which would otherwise count
 * as data and cause evictions. */
static size_t blocks_size(struct block *block)
{
    return block->capacity == STANDARD_CAPACITY ? BLOCK_SIZE : malloc_usable_size(block);
}

struct block *blocks_new(struct journal *journal, size_t capacity)
{
    struct block *block = memory_alloc(sizeof *block + capacity);
    atomic_init(&block->next, NULL);
    block->previous = NULL;
    block->start = 0;
    block->used = 0;
    block->capacity = capacity;
    block->readers = 0;
    atomic_fetch_add_explicit(&journal->memory, blocks_size(block), memory_order_relaxed);
    return block;
}

void blocks_free_list(struct journal *journal, struct block *list)
{
    while (list != NULL) {
        struct block *block = list;
        list = block->previous;
        size_t size = blocks_size(block);
        free(block);
        atomic_fetch_sub_explicit(&journal->memory, size, memory_order_release);
    }
}

void blocks_link(struct journal *journal, struct block *block)
{
    struct chain *chain = journal->chain;
    struct block *last = chain->last;
    block->previous = last;
    block->start = last == NULL ? atomic_load_explicit(&journal->state.offset, memory_order_relaxed)
                                : last->start + (int64_t)last->used;
    if (last == NULL)
        chain->first = block;
    else
        atomic_store_explicit(&last->next, block, memory_order_release);
    chain->last = block;
}

static struct block *blocks_take_spare(struct journal *journal)
{
    struct block *block = journal->spares;
    if (block == NULL)
        return blocks_new(journal, blocks_capacity(journal));
    journal->spares = block->previous;
    journal->spare_count--;
    return block;
}

bool blocks_put(struct journal *journal, struct bytes data)
{
    struct block *last = journal->chain->last;
    if (__builtin_expect(data.len <= last->capacity - last->used, 1)) {
        memcpy(last->data + last->used, data.data, data.len);
        last->used += data.len;
        return false;
    }
    while (data.len > 0) {
        if (last->used == last->capacity) {
            last = blocks_take_spare(journal);
            blocks_link(journal, last);
        }
        size_t room = last->capacity - last->used;
        size_t len = data.len < room ? data.len : room;
        memcpy(last->data + last->used, data.data, len);
        last->used += len;
        data.data += len;
        data.len -= len;
    }
    return true;
}

int64_t blocks_backlog_first(const struct journal *journal)
{
    int64_t first = journal->chain->first->start;
    return first < journal->backlog_start ? journal->backlog_start : first;
}

/* Keeps the block as a spare, or adds it to the list of those to be freed. */
static void blocks_retire(struct journal *journal, struct block *block, struct block **list)
{
    if (block->capacity == STANDARD_CAPACITY && blocks_capacity(journal) == STANDARD_CAPACITY &&
        journal->spare_count < BLOCK_SPARES) {
        atomic_store_explicit(&block->next, NULL, memory_order_relaxed);
        block->used = 0;
        block->previous = journal->spares;
        journal->spares = block;
        journal->spare_count++;
        return;
    }
    block->previous = *list;
    *list = block;
}

struct block *blocks_trim(struct journal *journal)
{
    struct chain *chain = journal->chain;
    if (chain == NULL || chain->first == NULL)
        return NULL;
    int64_t keep_from = atomic_load_explicit(&journal->state.offset, memory_order_relaxed) -
                        (journal->backlog ? (int64_t)journal->backlog_size : 0);
    struct block *list = NULL;
    for (int i = 0; i < BLOCK_TRIM; i++) {
        struct block *first = chain->first;
        struct block *next = atomic_load_explicit(&first->next, memory_order_relaxed);
        if (next == NULL || first->readers > 0 || next->start > keep_from)
            break;
        chain->first = next;
        next->previous = NULL;
        blocks_retire(journal, first, &list);
    }
    return list;
}

void blocks_trim_all(struct journal *journal)
{
    struct block *list;
    do {
        pthread_mutex_lock(&journal->mutex);
        list = blocks_trim(journal);
        pthread_mutex_unlock(&journal->mutex);
        blocks_free_list(journal, list);
    } while (list != NULL);
}

struct block *blocks_take_chain(struct journal *journal, struct chain *chain)
{
    struct block *list = NULL;
    struct block *block = chain->first;
    while (block != NULL) {
        struct block *next = atomic_load_explicit(&block->next, memory_order_relaxed);
        block->previous = list;
        list = block;
        block = next;
    }
    free(chain);
    return list;
}

struct block *blocks_update_active(struct journal *journal)
{
    bool active = journal->backlog || journal->live_readers > 0;
    if (active == atomic_load_explicit(&journal->state.active, memory_order_relaxed))
        return NULL;
    if (active) {
        journal->chain = memory_alloc_zeroed(1, sizeof *journal->chain);
        blocks_link(journal, blocks_take_spare(journal));
        journal->last_db = JOURNAL_NO_DB;
        atomic_store_explicit(&journal->state.active, true, memory_order_relaxed);
        return NULL;
    }
    atomic_store_explicit(&journal->state.active, false, memory_order_relaxed);
    struct block *list = blocks_take_chain(journal, journal->chain);
    journal->chain = NULL;
    while (journal->spares != NULL) {
        struct block *spare = journal->spares;
        journal->spares = spare->previous;
        spare->previous = list;
        list = spare;
    }
    journal->spare_count = 0;
    return list;
}

struct block *blocks_find(const struct journal *journal, int64_t offset)
{
    if (journal->chain == NULL || offset < journal->chain->first->start ||
        offset > atomic_load_explicit(&journal->state.offset, memory_order_relaxed))
        return NULL;
    struct block *block = journal->chain->last;
    while (block->start > offset)
        block = block->previous;
    return block;
}
