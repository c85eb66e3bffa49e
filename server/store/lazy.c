#include "server/store/lazy.h"

#include "common/memory.h"
#include "server/sys/memory_usage.h"
#include "server/sys/thread.h"
#include <pthread.h>
#include <stdlib.h>

enum { CHEAP = 64 }; /* up to this many allocations are freed at once */

struct lazy_job {
    struct lazy_job *next;
    struct entry *entry; /* NULL: the table is freed */
    struct table table;
    ptrdiff_t exempt;        /* the entry's bytes: no keys are evicted for them meanwhile */
    struct temporary memory; /* of a table that was exempted before */
};

/* The queue and its thread. `mutex` guards all of these. */
static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER;
static pthread_cond_t wanted = PTHREAD_COND_INITIALIZER;
static struct lazy_job *first, **last = &first;
static bool started;
static size_t pending, freed;
static size_t pending_entries, pending_entry_bytes; /* of the jobs that have an entry */

static size_t lazy_entry_effort(const struct entry *entry)
{
    return entry->flags & ENTRY_OUT_OF_LINE
               ? type_of(entry->type)->effort(entry_value(entry), entry->encoding)
               : 1;
}

static void *lazy_run_thread(void *arg)
{
    thread_enter("lazy", THREAD_BACKGROUND);
    pthread_mutex_lock(&mutex);
    for (;;) {
        while (!first)
            pthread_cond_wait(&wanted, &mutex);
        struct lazy_job *chore = first;
        first = chore->next;
        if (!first)
            last = &first;
        pthread_mutex_unlock(&mutex);
        bool is_entry = chore->entry != NULL;
        size_t count = is_entry ? 1 : chore->table.used, exempt = (size_t)chore->exempt;
        if (is_entry)
            entry_free(chore->entry);
        else
            table_free(&chore->table);
        memory_usage_exempt(-chore->exempt);
        temporary_set(&chore->memory, 0);
        free(chore);
        thread_yield_if_due();
        pthread_mutex_lock(&mutex);
        pending -= count;
        freed += count;
        pending_entries -= is_entry;
        pending_entry_bytes -= exempt;
    }
    return NULL;
}

static void lazy_queue_job(struct entry *entry, struct table table, struct temporary memory)
{
    struct lazy_job *chore = memory_alloc(sizeof(*chore));
    *chore = (struct lazy_job){ .entry = entry, .table = table, .memory = memory };
    if (entry)
        chore->exempt = (ptrdiff_t)memory_usage_of_allocation(entry_memory(entry));
    memory_usage_exempt_old((size_t)chore->exempt);
    memory_usage_note(); /* the value may have been allocated in this turn */
    pthread_mutex_lock(&mutex);
    if (!started) {
        pthread_t thread;
        started = pthread_create(&thread, NULL, lazy_run_thread, NULL) == 0;
        if (started)
            pthread_detach(thread);
    }
    pending += entry ? 1 : table.used;
    pending_entries += entry != NULL;
    pending_entry_bytes += (size_t)chore->exempt;
    *last = chore;
    last = &chore->next;
    pthread_cond_signal(&wanted);
    pthread_mutex_unlock(&mutex);
}

void lazy_free_entry(struct entry *entry)
{
    if (lazy_entry_effort(entry) <= CHEAP)
        entry_free(entry);
    else
        lazy_queue_job(entry, (struct table){}, (struct temporary){});
}

struct lazy_effort_sum {
    size_t sum, enough;
};

static void lazy_add_effort(void *arg, table_cell *cell)
{
    struct lazy_effort_sum *effort = arg;
    if (effort->sum <= effort->enough)
        effort->sum += lazy_entry_effort(table_cell_entry(cell));
}

/* A table of few keys may have large values. */
size_t lazy_effort(const struct table *table, size_t enough)
{
    struct lazy_effort_sum effort = { 0, enough };
    if (table->used > enough)
        return table->used;
    if (table->used > 0)
        table_visit(table, lazy_add_effort, &effort);
    return effort.sum;
}

void lazy_free_exempted_table(struct table table, struct temporary memory)
{
    if (lazy_effort(&table, CHEAP) > CHEAP) {
        lazy_queue_job(NULL, table, memory);
        return;
    }
    table_free(&table);
    temporary_set(&memory, 0);
}

void lazy_free_table(struct table table)
{
    lazy_free_exempted_table(table, (struct temporary){});
}

void lazy_add_pending(size_t count)
{
    pthread_mutex_lock(&mutex);
    pending += count;
    pthread_mutex_unlock(&mutex);
}

void lazy_add_freed(size_t count)
{
    pthread_mutex_lock(&mutex);
    pending -= count;
    freed += count;
    pthread_mutex_unlock(&mutex);
}

size_t lazy_pending(void)
{
    pthread_mutex_lock(&mutex);
    size_t count = pending;
    pthread_mutex_unlock(&mutex);
    return count;
}

bool lazy_may_make_room(size_t bytes)
{
    pthread_mutex_lock(&mutex);
    bool may = pending > pending_entries || bytes <= pending_entry_bytes;
    pthread_mutex_unlock(&mutex);
    return may;
}

void lazy_reset_freed(void)
{
    pthread_mutex_lock(&mutex);
    freed = 0;
    pthread_mutex_unlock(&mutex);
}

size_t lazy_freed(void)
{
    pthread_mutex_lock(&mutex);
    size_t count = freed;
    pthread_mutex_unlock(&mutex);
    return count;
}
