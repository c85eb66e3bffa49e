/* Ten times per second every worker continues through its share of the slots. It scans the slots in
 * which a key or a hash field may have expired, and removes whatever has. It continues as long as
 * it finds many, up to a share of its time. As a result, large numbers of expired keys are removed
 * quickly, and a store whose keys expire much later costs little.
 *
 * A slot that scripts keep busy may never be free at these moments. So the cycle joins its queue,
 * and gets its turn between two scripts. */
#include "server/dispatch/expire_cycle.h"

#include "server/config/config.h"
#include "server/dispatch/dispatch.h"
#include "server/dispatch/key.h"
#include "server/dispatch/slot_locks.h"
#include "server/dispatch/watch.h"
#include "server/journal/journal.h"
#include "server/pubsub/notify.h"
#include "server/pubsub/push.h"
#include "server/pubsub/tracking.h"
#include "server/request/condition.h"
#include "server/request/pause.h"
#include "server/store/slot_export.h"
#include "server/sys/clock.h"
#include "server/sys/latency_events.h"
#include "server/sys/periodic.h"
#include "server/type/hash.h"

#include "common/memory.h"
#include <stdlib.h>

enum {
    SCAN = 64,       /* entries to look at while a slot is locked */
    FIELDS = 64,     /* hash fields to remove in that time */
    EFFORT_MAX = 10, /* of active-expire-effort, which is 1 or more */
};

/* A value that depends on active-expire-effort: from `first` to `last` in even steps. */
static int64_t expire_cycle_by_effort(int64_t first, int64_t last)
{
    int64_t level = config_number(CONFIG_ACTIVE_EXPIRE_EFFORT) - 1;
    return first + (last - first) * level / (EFFORT_MAX - 1);
}

struct effort {
    int64_t budget_us; /* of each 100 ms, while many keys have expired */
    unsigned slots;    /* to look at while few keys have expired */
    /* Percent: with fewer expired keys among those seen, a slot counts as having few. */
    size_t little;
};

static struct effort expire_cycle_effort(void)
{
    return (struct effort){ .budget_us = expire_cycle_by_effort(10000, 33000),
        .slots = (unsigned)expire_cycle_by_effort(2048, SLOT_COUNT),
        .little = (size_t)expire_cycle_by_effort(25, 5) };
}

/* Where a worker is on its way round the slots. */
struct round {
    unsigned database, slot;
    uint64_t position;
};

/* A scan of some buckets: the expired entries that it has found, and hashes with expired fields. */
struct finding {
    struct store *store;
    struct slot *slot;
    int64_t now;
    bool is_busy;   /* a long script holds the slot */
    bool only_here; /* this is a replica: only what its own clients have written */
    size_t seen, timed, over, hash_count;
    struct entry *entries[SCAN * 2], *hashes[SCAN * 2];
};

static void expire_cycle_look_at_fields(struct finding *finding, struct entry *entry)
{
    int64_t next = entry_next_member_expiry(entry);
    if (next == EXPIRY_NEVER)
        return;
    if (next < finding->now && !finding->only_here && finding->hash_count < SCAN * 2)
        finding->hashes[finding->hash_count++] = entry;
    else
        store_expect_expiry(finding->store, finding->slot, next);
}

static void expire_cycle_look_at(void *arg, table_cell *cell)
{
    struct finding *finding = arg;
    struct entry *entry = table_cell_entry(cell);
    bool mine = !finding->only_here || entry->flags & ENTRY_EXPIRES_HERE;
    finding->seen++;
    finding->timed += entry_expiry(entry) != ENTRY_NO_EXPIRY;
    if (mine && entry_is_expired(entry, finding->now) && finding->over < SCAN * 2) {
        finding->entries[finding->over++] = entry;
        return;
    }
    if (entry_expiry(entry) != ENTRY_NO_EXPIRY)
        store_expect_expiry(finding->store, finding->slot, entry_expiry(entry));
    if (entry->encoding == ENCODING_HASHTABLE)
        expire_cycle_look_at_fields(finding, entry);
}

/* ---- Removing ---- */

/* Journals a deletion, unless this is a replica: then its primary does. */
static void expire_cycle_journal(
    struct executor *executor, const struct slot *slot, const struct bytes *effect, int argc)
{
    unsigned database = store_slot_database(executor->store, slot);
    slot_export_effect(executor->store, slot, effect, argc);
    if (condition_all() & CONDITION_REPLICA)
        journal_note_omission(executor->journal, JOURNAL_OMITS_OTHER, 1);
    else if (journal_is_active(executor->journal))
        journal_append(executor->journal, (int)database, effect, argc);
}

/* Whether clients must be informed of an event of a key, after its entry has been freed. */
static bool expire_cycle_has_listeners(const struct slot *slot, enum notify_class class)
{
    return slot->watches || slot->blocked || tracking_is_on() ||
           atomic_load_explicit(&notify_classes, memory_order_relaxed) & class;
}

/* Removes the entry, and informs clients with this event. */
static void expire_cycle_drop(struct executor *executor, unsigned database, struct slot *slot,
    struct entry *entry, enum notify_class class, const char *event)
{
    struct bytes name = entry_key(entry);
    uint64_t hash = store_hash(executor->store, name);
    table_cell *cell = store_find(slot, hash, name);
    char few[256];
    bool watched = expire_cycle_has_listeners(slot, class);
    char *copy = watched && name.len > sizeof(few) ? memory_copy(name.data, name.len) : few;
    if (watched && copy == few)
        memcpy(few, name.data, name.len);
    struct bytes kept = { copy, name.len };
    int64_t begin = latency_event_begin();
    store_remove(executor->store, slot, hash, cell);
    latency_event_end("expire-del", begin);
    if (watched) {
        watch_touch(slot, kept);
        tracking_touch(executor, 0, kept);
        notify_event(executor, database, kept, class, event);
    }
    if (slot->blocked)
        block_mark(executor, slot, hash, kept);
    if (copy != few)
        free(copy);
}

struct bytes expire_cycle_command(void)
{
    return config_is(CONFIG_LAZYFREE_LAZY_EXPIRE) ? BYTES("UNLINK") : BYTES("DEL");
}

void expire_cycle_remove(
    struct executor *executor, unsigned database, struct slot *slot, struct entry *entry)
{
    expire_cycle_journal(
        executor, slot, (struct bytes[]){ expire_cycle_command(), entry_key(entry) }, 2);
    expire_cycle_drop(executor, database, slot, entry, NOTIFY_EXPIRED, "expired");
    counter_add(&executor->counters.expired, 1);
}

/* Removes fields that have expired, and the key with the last one. Returns whether there may be
 * more. */
static bool expire_cycle_remove_fields(
    struct executor *executor, unsigned database, struct slot *slot, struct entry *entry)
{
    struct dict_item *items[FIELDS];
    struct bytes name = entry_key(entry), effect[2 + FIELDS] = { BYTES("HDEL"), name };
    store_will_change(executor->store, slot, entry);
    entry_own_value(entry);
    struct hash hash = { entry_value(entry), entry->encoding, 0 };
    size_t count = hash_take_expired(&hash, executor->now, items, FIELDS);
    store_recount_hash(executor->store, slot, entry);
    if (hash_timed_count(&hash) > 0)
        store_expect_expiry(executor->store, slot, hash_next_expiry(&hash));
    if (count == 0)
        return false;
    for (size_t i = 0; i < count; i++)
        effect[2 + i] = dict_key(hash_dict(&hash), items[i]);
    expire_cycle_journal(executor, slot, effect, 2 + (int)count);
    for (size_t i = 0; i < count; i++)
        dict_item_release(items[i]);
    counter_add(&executor->counters.expired_fields, count);
    watch_touch(slot, name);
    tracking_touch(executor, 0, name);
    notify_event(executor, database, name, NOTIFY_HASH, "hexpired");
    if (hash_count(&hash) == 0)
        expire_cycle_drop(executor, database, slot, entry, NOTIFY_GENERIC, "del");
    return count == FIELDS;
}

/* ---- The round ---- */

static atomic_bool inactive; /* DEBUG SET-ACTIVE-EXPIRE 0 */

void expire_cycle_set_active(bool on)
{
    atomic_store(&inactive, !on);
}

static bool expire_cycle_is_allowed(void)
{
    if (atomic_load_explicit(&inactive, memory_order_relaxed))
        return false;
    uint32_t conditions = condition_all();
    bool may_write = !(conditions & CONDITION_REPLICA) || !config_is(CONFIG_REPLICA_READ_ONLY);
    return may_write && !(conditions & CONDITION_LOADING) && !pause_is_on();
}

/* Scans a part of the slot. Returns whether there is more of it. In a turn. */
static bool expire_cycle_scan_slot(
    struct executor *executor, struct round *round, struct finding *finding)
{
    struct store *store = executor->store;
    struct slot *slot = store_slot(store, round->database, round->slot);
    bool is_allowed = expire_cycle_is_allowed();
    finding->is_busy = is_allowed && !slot_lock_acquire_unless_long(&slot->lock);
    if (!is_allowed || finding->is_busy) {
        store_expect_expiry(store, slot, 0);
        return false;
    }
    if (round->position == 0)
        store_forget_expiries(store, slot);
    bool more = false, any = store_slot_has_expiries(store, slot);
    if (any && dispatch_is_cluster() && !store_slot_is_mine(slot->serving)) {
        store_expect_expiry(store, slot, 0);
    } else if (any) {
        finding->over = finding->hash_count = 0;
        finding->only_here = condition_all() & CONDITION_REPLICA;
        uint64_t next = store_scan(slot, round->position, SCAN, expire_cycle_look_at, finding);
        for (size_t i = 0; i < finding->over; i++)
            expire_cycle_remove(executor, round->database, slot, finding->entries[i]);
        counter_add(&executor->counters.expired_actively, finding->over);
        for (size_t i = 0; i < finding->hash_count; i++)
            if (expire_cycle_remove_fields(executor, round->database, slot, finding->hashes[i]))
                next = round->position;
        slot_locks_finish(executor, &slot, 1);
        more = next < TABLE_SCAN_END && store_slot_has_expiries(store, slot);
        round->position = next;
    }
    slot_lock_release(&slot->lock);
    return more;
}

/* Goes to the first database, from this one on, that has keys with an expiry. False: there is
 * none. */
static bool expire_cycle_choose_database(
    struct store *store, struct round *round, unsigned from, unsigned worker)
{
    unsigned databases = store_databases(store);
    for (unsigned i = 0; i < databases; i++) {
        unsigned database = (from + i) % databases;
        if (!store_has_expiries(store, database))
            continue;
        if (database == round->database)
            return true;
        if (round->position > 0)
            store_expect_expiry(store, store_slot(store, round->database, round->slot), 0);
        *round = (struct round){ .database = database, .slot = worker };
        return true;
    }
    return false;
}

bool expire_cycle_is_needed(struct store *store)
{
    struct round round = {};
    return expire_cycle_is_allowed() && expire_cycle_choose_database(store, &round, 0, 0);
}

static void expire_cycle_next_slot(
    struct store *store, struct round *round, unsigned worker, unsigned workers)
{
    round->position = 0;
    round->slot += workers;
    if (round->slot < SLOT_COUNT)
        return;
    round->slot = worker;
    expire_cycle_choose_database(store, round, round->database + 1, worker);
}

static void expire_cycle_count(struct executor_counters *counters, const struct finding *finding)
{
    if (finding->timed == 0)
        return;
    counter_add(&counters->expire_checked, finding->timed);
    counter_add(&counters->expire_expired, finding->over);
}

/* Scans the next part of the round's slot. Returns whether there is more of it. */
static bool expire_cycle_step(
    struct executor *executor, struct round *round, struct finding *finding)
{
    *finding = (struct finding){ .store = executor->store,
        .slot = store_slot(executor->store, round->database, round->slot),
        .now = executor->now };
    turn_begin(
        executor->turn); /* a short turn each time: threads that stop all turns wait for it */
    bool more = expire_cycle_scan_slot(executor, round, finding);
    turn_end(executor->turn);
    push_flush(executor);
    expire_cycle_count(&executor->counters, finding);
    return more;
}

/* ---- Slots that scripts hold ---- */

/* Used by the thread of its executor. */
struct busy_slot {
    struct slot_waiter waiter; /* must be first */
    struct executor *executor;
    struct round round; /* where the scan of the slot resumes */
    bool is_queued;
    bool has_removed; /* its last turn removed keys, so it gets another at the next tick */
};

enum { BUSY_SLOTS = 16 }; /* that a worker waits for at once */
static struct busy_slot busy_slots[EXECUTORS_MAX][BUSY_SLOTS];
static thread_local int64_t busy_budget_us; /* time left for busy slots until the next tick */

static void expire_cycle_take_turn(void *arg)
{
    struct busy_slot *busy = arg;
    struct executor *executor = busy->executor;
    struct finding finding;
    int64_t start = clock_monotonic_us(), end = start + busy_budget_us;
    bool more;
    executor_read_clock(executor);
    busy->has_removed = false;
    do {
        more = expire_cycle_step(executor, &busy->round, &finding);
        busy->has_removed |= finding.over + finding.hash_count > 0;
    } while (more && clock_monotonic_us() < end);
    if (more)
        store_expect_expiry(executor->store, finding.slot, 0);
    else if (!finding.is_busy)
        busy->round.position = 0;
    slot_queue_leave(&busy->waiter);
    busy->is_queued = false;
    int64_t took = clock_monotonic_us() - start;
    busy_budget_us -= took;
    counter_add(&executor->counters.expire_us, (uint64_t)took);
    journal_wake(executor->journal);
}

static void expire_cycle_wake(struct slot_waiter *waiter)
{
    struct busy_slot *busy = (struct busy_slot *)waiter;
    busy->executor->post(busy->executor, expire_cycle_take_turn, busy);
}

static void expire_cycle_await_slot(struct executor *executor, const struct round *round)
{
    struct busy_slot *busy = NULL;
    bool is_known = false;
    for (int i = 0; i < BUSY_SLOTS && !is_known; i++) {
        struct busy_slot *other = &busy_slots[executor->index][i];
        is_known = other->round.database == round->database && other->round.slot == round->slot;
        if (is_known || (!other->is_queued && (!busy || busy->round.position > 0)))
            busy = other;
    }
    if (!busy || busy->is_queued)
        return;
    *busy = (struct busy_slot){ .waiter.wake = expire_cycle_wake,
        .executor = executor,
        .round = is_known ? busy->round : *round,
        .is_queued = true };
    slot_queue_join(
        &busy->waiter, &store_slot(executor->store, round->database, round->slot)->lock);
}

/* ---- The regular task ---- */

static void expire_cycle_tick(struct executor *executor, unsigned worker, unsigned workers)
{
    static thread_local struct round round;
    static thread_local bool placed;
    if (!expire_cycle_is_allowed())
        return;
    if (!placed) {
        round.slot = worker;
        placed = true;
    }
    if (!expire_cycle_choose_database(executor->store, &round, round.database, worker))
        return;
    const struct effort effort = expire_cycle_effort();
    busy_budget_us = effort.budget_us;
    for (int i = 0; i < BUSY_SLOTS; i++)
        if (busy_slots[executor->index][i].has_removed)
            expire_cycle_await_slot(executor, &busy_slots[executor->index][i].round);
    int64_t start = clock_monotonic_us();
    for (unsigned slots = 0; slots < effort.slots;) {
        struct slot *slot = store_slot(executor->store, round.database, round.slot);
        if (round.position == 0 && store_next_expiry(executor->store, slot) > executor->now) {
            expire_cycle_next_slot(executor->store, &round, worker, workers);
            slots++;
            continue;
        }
        struct finding finding;
        bool more = expire_cycle_step(executor, &round, &finding);
        if (finding.is_busy)
            expire_cycle_await_slot(executor, &round);
        if (!more) {
            expire_cycle_next_slot(executor->store, &round, worker, workers);
            /* A slot with many expired keys is not counted, so the cycle scans more slots. */
            slots += finding.over * 100 < finding.seen * effort.little || finding.seen == 0;
        }
        if (finding.seen > 0 && clock_monotonic_us() > start + effort.budget_us) {
            counter_add(&executor->counters.expire_cut_short, 1);
            break;
        }
    }
    int64_t took = clock_monotonic_us() - start;
    counter_add(&executor->counters.expire_us, (uint64_t)took);
    latency_event_add("expire-cycle", took / 1000);
    journal_wake(executor->journal);
}

void expire_cycle_start(void)
{
    periodic_add(expire_cycle_tick, true);
}
