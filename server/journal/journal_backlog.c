/* The history of the stream (replication ID and second ID), and the backlog, the part of it that is
 * kept for replicas that reconnect. Source: Redis documentation, "Replication", and the replies of
 * redis-server 7.0 to INFO replication and PSYNC. */
#include "common/memory.h"
#include "common/node_id.h"
#include "server/journal/blocks.h"
#include <stdlib.h>

static void journal_lock(const struct journal *journal)
{
    pthread_mutex_lock((pthread_mutex_t *)&journal->mutex);
}

static void journal_unlock(const struct journal *journal)
{
    pthread_mutex_unlock((pthread_mutex_t *)&journal->mutex);
}

static int64_t journal_current_offset(const struct journal *journal)
{
    return atomic_load_explicit(&journal->state.offset, memory_order_relaxed);
}

/* The mutex is held. */
static void journal_history_note_change(struct journal *journal)
{
    int64_t none = INT64_MAX;
    atomic_compare_exchange_strong(&journal->id_change, &none, journal_current_offset(journal));
}

int64_t journal_take_id_change(struct journal *journal)
{
    return atomic_load(&journal->id_change) == INT64_MAX
               ? INT64_MAX
               : atomic_exchange(&journal->id_change, INT64_MAX);
}

static void journal_history_set_random_id(struct journal *journal)
{
    struct node_id id = node_id_random(); /* 40 random hexadecimal digits */
    memcpy(journal->history.id, id.text, JOURNAL_ID_LEN + 1);
    journal_history_note_change(journal);
}

static void journal_history_reset_second(struct journal *journal)
{
    memset(journal->history.second_id, '0', JOURNAL_ID_LEN);
    journal->history.second_id[JOURNAL_ID_LEN] = '\0';
    journal->history.second_offset = -1;
}

/* Makes the ID the second one, valid up to the current offset. Replicas that know only this ID get
 * nothing more: they could not continue from a later offset. */
static void journal_history_retire_id(struct journal *journal)
{
    int64_t end = journal_current_offset(journal);
    memcpy(journal->history.second_id, journal->history.id, JOURNAL_ID_LEN + 1);
    journal->history.second_offset = end + 1;
    for (struct journal_reader *reader = journal->readers; reader != NULL; reader = reader->next)
        if (reader->one_history && atomic_load_explicit(&reader->end, memory_order_relaxed) > end)
            atomic_store_explicit(&reader->end, end, memory_order_release);
}

static void journal_history_set_id(struct journal *journal, const char *id)
{
    memcpy(journal->history.id, id, JOURNAL_ID_LEN);
    journal->history.id[JOURNAL_ID_LEN] = '\0';
    journal_history_note_change(journal);
}

int journal_selected_db(const struct journal *journal)
{
    journal_lock(journal);
    int db = journal->last_db;
    journal_unlock(journal);
    return db;
}

struct journal_history journal_history(const struct journal *journal)
{
    journal_lock(journal);
    struct journal_history history = journal->history;
    journal_unlock(journal);
    return history;
}

void journal_history_shift(struct journal *journal)
{
    journal_lock(journal);
    journal_history_retire_id(journal);
    journal_history_set_random_id(journal);
    journal->last_db = JOURNAL_NO_DB; /* the primary's stream may have left any database selected */
    journal_unlock(journal);
}

void journal_history_continue(struct journal *journal, const char *id)
{
    journal_lock(journal);
    if (memcmp(journal->history.id, id, JOURNAL_ID_LEN) != 0) {
        journal_history_retire_id(journal);
        journal_history_set_id(journal, id);
    }
    journal_unlock(journal);
}

void journal_history_renew(struct journal *journal)
{
    journal_lock(journal);
    journal_history_set_random_id(journal);
    journal_history_reset_second(journal);
    journal->last_db = JOURNAL_NO_DB;
    journal_unlock(journal);
}

/* Cuts off all readers from their chain; the mutex is held. */
static void journal_cut_readers(struct journal *journal)
{
    for (struct journal_reader *reader = journal->readers; reader != NULL; reader = reader->next) {
        atomic_store_explicit(&reader->cut, true, memory_order_release);
        reader->armed = false;
    }
    journal->live_readers = 0;
}

void journal_restart(struct journal *journal, const char *id, int64_t offset)
{
    struct block *unneeded = NULL;
    journal_lock(journal);
    journal_cut_readers(journal);
    if (journal->chain != NULL) {
        if (journal->chain->readers == 0)
            unneeded = blocks_take_chain(journal, journal->chain);
        journal->chain = NULL;
        atomic_store_explicit(&journal->state.active, false, memory_order_relaxed);
    }
    atomic_store_explicit(&journal->state.offset, offset, memory_order_release);
    journal->backlog_start = offset;
    if (id != NULL) {
        journal_history_set_id(journal, id);
        journal_history_reset_second(journal);
    }
    (void)blocks_update_active(journal); /* active with the backlog alone: nothing to free */
    journal->last_db = JOURNAL_NO_DB;
    journal_unlock(journal);
    blocks_free_list(journal, unneeded);
}

void journal_backlog_start(struct journal *journal)
{
    journal_lock(journal);
    if (!journal->backlog) {
        journal->backlog = true;
        journal_history_note_change(journal);
        journal->backlog_start = journal_current_offset(journal);
        (void)blocks_update_active(journal); /* can only become active */
    }
    journal_unlock(journal);
}

void journal_backlog_stop(struct journal *journal)
{
    struct block *unneeded = NULL;
    journal_lock(journal);
    if (journal->backlog) {
        journal->backlog = false;
        journal_history_set_random_id(journal);
        journal_history_reset_second(journal);
        unneeded = blocks_update_active(journal);
    }
    journal_unlock(journal);
    blocks_free_list(journal, unneeded);
    blocks_trim_all(journal);
}

void journal_mark_gap(struct journal *journal)
{
    enum { GAP = 4096 };
    journal_lock(journal);
    if (journal->chain == NULL)
        atomic_fetch_add_explicit(&journal->state.offset, GAP, memory_order_release);
    journal_unlock(journal);
}

void journal_note_omission(struct journal *journal, enum journal_omission kind, size_t count)
{
    atomic_fetch_add_explicit(&journal->omissions, 1, memory_order_relaxed);
    if (kind == JOURNAL_OMITS_EVICTION)
        atomic_fetch_add_explicit(
            &journal->omitted_evictions, (int64_t)count, memory_order_relaxed);
    else if (kind == JOURNAL_OMITS_WRITE)
        atomic_fetch_add_explicit(&journal->omitted_writes, (int64_t)count, memory_order_relaxed);
}

struct journal_divergence journal_divergence(const struct journal *journal)
{
    return (struct journal_divergence){ .evictions = atomic_load(&journal->omitted_evictions),
        .writes = atomic_load(&journal->omitted_writes) };
}

void journal_set_divergence(struct journal *journal, struct journal_divergence divergence)
{
    atomic_store(&journal->omitted_evictions, divergence.evictions);
    atomic_store(&journal->omitted_writes, divergence.writes);
}

bool journal_has_diverged(const struct journal *journal)
{
    struct journal_divergence divergence = journal_divergence(journal);
    return divergence.evictions != 0 || divergence.writes != 0;
}

uint64_t journal_count_omissions(const struct journal *journal)
{
    return atomic_load_explicit(&journal->omissions, memory_order_relaxed);
}

void journal_backlog_resize(struct journal *journal, size_t size)
{
    journal_lock(journal);
    journal->backlog_size = size < JOURNAL_BACKLOG_MIN ? JOURNAL_BACKLOG_MIN : size;
    journal_unlock(journal);
    blocks_trim_all(journal);
}

struct journal_backlog journal_backlog(const struct journal *journal)
{
    journal_lock(journal);
    struct journal_backlog backlog = { .active = journal->backlog, .size = journal->backlog_size };
    if (backlog.active) {
        int64_t first = blocks_backlog_first(journal);
        backlog.first_offset = first + 1;
        backlog.length = journal_current_offset(journal) - first;
    }
    journal_unlock(journal);
    return backlog;
}

static bool journal_history_has(
    const struct journal_history *history, struct bytes id, int64_t psync_offset)
{
    if (id.len != JOURNAL_ID_LEN)
        return false;
    return strncasecmp(id.data, history->id, JOURNAL_ID_LEN) == 0 ||
           (strncasecmp(id.data, history->second_id, JOURNAL_ID_LEN) == 0 &&
               psync_offset <= history->second_offset);
}

bool journal_can_continue(const struct journal *journal, struct bytes id, int64_t psync_offset)
{
    journal_lock(journal);
    bool possible = journal->backlog && journal_history_has(&journal->history, id, psync_offset) &&
                    psync_offset > blocks_backlog_first(journal) &&
                    psync_offset <= journal_current_offset(journal) + 1;
    journal_unlock(journal);
    return possible;
}
