/* The keys to evict are chosen from samples, as in Redis. Each thread walks round the slots and
 * looks at a bucket of keys now and then, so that every key is equally likely to be looked at: a
 * slot with many keys is sampled more often. The best candidates are kept in a pool from sample to
 * sample. The best of them is evicted if it still exists and has not been used since.
 *
 * A candidate is remembered by its slot, hash and the address of its entry. It may be freed at any
 * time, so it is looked for there, under the slot's lock, before it is touched. Another entry may
 * have been allocated at the same address, so the score is recomputed. */
#include "server/dispatch/evict.h"

#include "server/config/config.h"
#include "server/dispatch/slot_locks.h"
#include "server/dispatch/watch.h"
#include "server/journal/journal.h"
#include "server/pubsub/notify.h"
#include "server/pubsub/push.h"
#include "server/pubsub/tracking.h"
#include "server/request/info.h"
#include "server/request/pause.h"
#include "server/stats/stats.h"
#include "server/store/access.h"
#include "server/store/lazy.h"
#include "server/store/slot_export.h"
#include "server/sys/clock.h"
#include "server/sys/latency_events.h"
#include "server/sys/log.h"
#include "server/sys/memory_usage.h"
#include "server/sys/periodic.h"

#include "common/memory.h"
#include "common/resp.h"
#include <inttypes.h>
#include <stdlib.h>

enum {
    POOL = 16,
    BUCKET = 64, /* entries that are looked at in one slot, once there is a candidate */
    LOOKS_FEW = SLOT_COUNT / 8,
    LOOKS = 4 * SLOT_COUNT,     /* looks into slots in one search, at most */
    TRIES = 64,                 /* searches whose candidates have all gone, before it gives up */
    TICK_US = 10000,            /* of each 100 ms, in the regular task */
    CLOCK_EVERY = 16,           /* evictions between two readings of the clock */
    DOUBTED_FROM = 1024 * 1024, /* bytes over the limit for which the allocator is asked again */
};

/* Higher scores go first. */
struct candidate {
    uint64_t score;
    uint64_t hash;
    struct slot *slot;
    struct entry *entry; /* only to be compared with what is found under the slot's lock */
    unsigned database;
};

/* Of one thread. */
struct evictor {
    uint64_t random; /* state of the generator; 0: not seeded yet */
    unsigned database, slot;
    uint64_t skip;               /* keys to pass before the next sample */
    struct candidate pool[POOL]; /* by score, the best last */
    size_t pool_count;
    int64_t pool_policy; /* for which the scores were computed */
};

static struct journal *journal; /* set before any worker runs */

/* Since when memory has been over the limit (monotonic microseconds; 0: it is not), and for how
 * long it was before that. */
static _Atomic int64_t over_since, over_total;

static uint64_t evict_random(struct evictor *evictor)
{
    if (!evictor->random)
        evictor->random = (uint64_t)clock_ticks() * UINT64_C(0x9e3779b97f4a7c15) | 1;
    evictor->random ^= evictor->random << 13;
    evictor->random ^= evictor->random >> 7;
    evictor->random ^= evictor->random << 17;
    return evictor->random * UINT64_C(0x2545f4914f6cdd1d);
}

/* ---- How much to evict ---- */

size_t evict_not_counted(void)
{
    if (!journal)
        return 0;
    struct journal_backlog backlog = journal_backlog(journal);
    size_t held = journal_memory(journal), kept = backlog.active ? backlog.size : 0;
    return (held > kept ? held - kept : 0) + memory_usage_exempted();
}

/* Bytes above the limit; 0: within it. */
static size_t evict_excess(void)
{
    size_t limit = (size_t)config_number(CONFIG_MAXMEMORY);
    size_t used = memory_usage_estimate(limit);
    if (limit == 0 || used <= limit)
        return 0;
    size_t other = evict_not_counted();
    size_t again = memory_usage_estimate(limit); /* exempted memory may just have been freed */
    used = again < used ? again : used;
    return used - other > limit && used > other ? used - other - limit : 0;
}

bool evict_replica_lacks_memory(void)
{
    size_t limit = (size_t)config_number(CONFIG_MAXMEMORY);
    bool evicts =
        !config_is(CONFIG_REPLICA_IGNORE_MAXMEMORY) && config_number(CONFIG_MAXMEMORY_POLICY) != 0;
    return limit > 0 && (evicts || evict_excess() > limit / 20);
}

/* ---- Which keys ---- */

/* Whether the policy allows evicting the entry, and its score. */
static bool evict_score(const struct entry *entry, int64_t policy, int64_t now, uint64_t *score)
{
    if (policy & CONFIG_EVICT_VOLATILE && !(entry->flags & ENTRY_EXPIRES))
        return false;
    if (policy & CONFIG_EVICT_LRU)
        *score = (uint64_t)access_idle_seconds(entry, now);
    else if (policy & CONFIG_EVICT_LFU)
        *score = ACCESS_COUNT_MAX - access_count(entry, now);
    else if (policy & CONFIG_EVICT_TTL)
        *score = UINT64_MAX - (uint64_t)entry_expiry(entry);
    else
        *score = 0;
    return true;
}

/* A sample that is being taken. */
struct sample {
    struct evictor *evictor;
    struct store *store;
    struct slot *slot;
    unsigned database;
    int64_t policy, now;
    size_t seen, fit;
};

static void evict_add_candidate(struct sample *sample, struct entry *entry, uint64_t score)
{
    struct evictor *evictor = sample->evictor;
    for (size_t i = 0; i < evictor->pool_count; i++)
        if (evictor->pool[i].entry == entry)
            return;
    size_t at = evictor->pool_count;
    while (at > 0 && evictor->pool[at - 1].score > score)
        at--;
    if (evictor->pool_count == POOL) {
        if (at == 0)
            return;
        at--;
        memmove(&evictor->pool[0], &evictor->pool[1], at * sizeof(evictor->pool[0]));
    } else {
        memmove(&evictor->pool[at + 1], &evictor->pool[at],
            (evictor->pool_count - at) * sizeof(evictor->pool[0]));
        evictor->pool_count++;
    }
    evictor->pool[at] = (struct candidate){ .score = score,
        .hash = store_hash(sample->store, entry_key(entry)),
        .slot = sample->slot,
        .entry = entry,
        .database = sample->database };
}

static void evict_look_at(void *arg, table_cell *cell)
{
    struct sample *sample = arg;
    struct entry *entry = table_cell_entry(cell);
    uint64_t score;
    sample->seen++;
    if (!evict_score(entry, sample->policy, sample->now, &score))
        return;
    sample->fit++;
    evict_add_candidate(sample, entry, score);
}

static uint64_t evict_slot_weight(const struct slot *slot, int64_t policy)
{
    return policy & CONFIG_EVICT_VOLATILE ? slot->expires : slot->table.used;
}

static uint64_t evict_count_candidates(const struct store *store, unsigned database, int64_t policy)
{
    int64_t count = policy & CONFIG_EVICT_VOLATILE ? store_visible_expires_count(store, database)
                                                   : store_visible_key_count(store, database);
    return count > 0 ? (uint64_t)count : 0;
}

/* A slot may have few volatile keys among many others. Without one of them, maxmemory could not be
 * enforced, so the search for the first candidate isn't cut short. */
static bool evict_wants_more(const struct sample *sample, size_t wanted)
{
    return sample->fit < wanted && (sample->seen <= BUCKET || sample->fit == 0);
}

/* Examines keys from a random position in the slot until `wanted` evictable ones are found. The
 * slot is locked. */
static void evict_sample_slot(struct sample *sample, size_t wanted)
{
    uint64_t start = evict_random(sample->evictor) >> 32;
    for (uint64_t at = start; at < TABLE_SCAN_END && evict_wants_more(sample, wanted);)
        at = store_scan(sample->slot, at, 1, evict_look_at, sample);
    for (uint64_t at = 0; at < start && evict_wants_more(sample, wanted);)
        at = store_scan(sample->slot, at, 1, evict_look_at, sample);
}

/* Stays in the walk's database, or moves to the next one that has candidates. Returns their number,
 * and keeps `skip` below it. */
static uint64_t evict_choose_database(
    struct evictor *evictor, const struct store *store, int64_t policy)
{
    uint64_t count = evict_count_candidates(store, evictor->database, policy);
    for (unsigned i = 1; count == 0 && i < store_databases(store); i++) {
        evictor->slot = 0;
        evictor->database = (evictor->database + 1) % store_databases(store);
        count = evict_count_candidates(store, evictor->database, policy);
    }
    if (evictor->skip >= count)
        evictor->skip = count ? evictor->skip % count : 0;
    return count;
}

/* Samples the walk's current slot if a sample is due, and moves on to the next slot. */
static void evict_visit_slot(struct sample *sample, uint64_t mean, size_t wanted)
{
    struct evictor *evictor = sample->evictor;
    struct slot *slot = sample->slot;
    if (!slot_lock_try(&slot->lock)) {
        evictor->slot++;
        return;
    }
    store_note_if_empty(sample->store, slot);
    uint64_t weight =
        slot->migrating_keys > 0 || slot->hidden ? 0 : evict_slot_weight(slot, sample->policy);
    if (evictor->skip < weight) {
        size_t before = sample->fit;
        sample->seen = 0;
        evict_sample_slot(sample, wanted < before + weight ? wanted : before + weight);
        /* The more keys were taken here, the more are skipped. */
        size_t got = sample->fit > before ? sample->fit - before : 1;
        evictor->skip += (mean + evict_random(evictor) % mean) * got;
    }
    slot_lock_release(&slot->lock);
    if (evictor->skip < weight)
        return;
    evictor->skip -= weight;
    evictor->slot++;
}

/* Moves the walk past the slots without candidates, and returns their number. */
static unsigned evict_skip_slots(struct evictor *evictor, const struct store *store, int64_t policy)
{
    unsigned from = evictor->slot;
    evictor->slot = policy & CONFIG_EVICT_VOLATILE
                        ? store_next_expiring(store, evictor->database, from)
                        : store_next_filled(store, evictor->database, from);
    return evictor->slot - from;
}

/* Adds candidates to the pool. False: a long search has found none. */
static bool evict_sample(struct evictor *evictor, struct executor *executor, int64_t policy)
{
    struct store *store = executor->store;
    struct sample sample = {
        .evictor = evictor, .store = store, .policy = policy, .now = executor->now
    };
    size_t wanted = (size_t)config_number(CONFIG_MAXMEMORY_SAMPLES);
    if (wanted > BUCKET)
        wanted = BUCKET;
    uint64_t count = evict_choose_database(evictor, store, policy);
    for (unsigned looks = 0; looks < LOOKS && sample.fit < wanted && count > 0; looks++) {
        if (looks > LOOKS_FEW && sample.fit > 0)
            break; /* there are few candidates: the ones that were found will do */
        looks += evict_skip_slots(evictor, store, policy);
        if (evictor->slot < SLOT_COUNT) {
            sample.database = evictor->database;
            sample.slot = store_slot(store, evictor->database, evictor->slot);
            evict_visit_slot(&sample, count / SLOT_COUNT + 1, wanted);
        }
        if (evictor->slot == SLOT_COUNT) {
            evictor->slot = 0;
            evictor->database = (evictor->database + 1) % store_databases(store);
            count = evict_choose_database(evictor, store, policy);
        }
    }
    return sample.fit > 0;
}

/* ---- Evicting ---- */

/* Looks for the cell of an entry that may have been freed. */
struct search {
    const struct entry *entry;
    table_cell *cell;
};

static void evict_compare(void *arg, table_cell *cell)
{
    struct search *search = arg;
    if (table_cell_entry(cell) == search->entry)
        search->cell = cell;
}

/* Journals the eviction and informs watchers, trackers, waiters and subscribers. The slot is
 * locked, and the key still there. */
static void evict_announce(
    struct executor *executor, const struct candidate *candidate, struct bytes name)
{
    if (condition_all() & CONDITION_REPLICA) {
        journal_note_omission(journal, JOURNAL_OMITS_EVICTION, 1);
    } else if (journal_is_active(journal)) {
        struct buffer effect = {};
        struct bytes verb =
            config_is(CONFIG_LAZYFREE_LAZY_EVICTION) ? BYTES("UNLINK") : BYTES("DEL");
        resp_write_command(&effect, (struct bytes[]){ verb, name }, 2);
        journal_append_raw(journal, (int)candidate->database, buffer_bytes(&effect));
        buffer_free(&effect);
    }
    slot_export_effect(executor->store, candidate->slot, (struct bytes[]){ BYTES("DEL"), name }, 2);
    watch_touch(candidate->slot, name);
    tracking_touch(executor, 0, name);
    if (candidate->slot->blocked)
        block_mark(executor, candidate->slot, candidate->hash, name);
    notify_event(executor, candidate->database, name, NOTIFY_EVICTED, "evicted");
}

/* Evicts the candidate if it still exists and its score is not lower than it was. Adds its bytes to
 * *freed. */
static bool evict_remove(
    struct executor *executor, const struct candidate *candidate, int64_t policy, size_t *freed)
{
    struct slot *slot = candidate->slot;
    struct search search = { candidate->entry, NULL };
    uint64_t score;
    if (!slot_lock_acquire_unless_long(&slot->lock))
        return false;
    store_scan(slot, candidate->hash >> 32, 1, evict_compare, &search);
    struct entry *entry = search.cell ? table_cell_entry(search.cell) : NULL;
    bool goes = entry && slot->migrating_keys == 0 && !slot->hidden &&
                evict_score(entry, policy, executor->now, &score) && score >= candidate->score &&
                store_hash(executor->store, entry_key(entry)) == candidate->hash;
    if (goes) {
        *freed += entry_memory(entry);
        int64_t begin = latency_event_begin();
        evict_announce(executor, candidate, entry_key(entry));
        store_remove(executor->store, slot, candidate->hash, search.cell);
        latency_event_end("eviction-del", begin);
        counter_add(&executor->counters.evicted, 1);
        slot_locks_finish(executor, &slot, 1);
    }
    slot_lock_release(&slot->lock);
    return goes;
}

/* Evicts one key. False: none was found. */
static bool evict_one(
    struct evictor *evictor, struct executor *executor, int64_t policy, size_t *freed)
{
    if (evictor->pool_policy != policy) {
        evictor->pool_count = 0; /* its scores mean something else */
        evictor->pool_policy = policy;
    }
    for (unsigned tries = 0; tries < TRIES; tries++) {
        if (policy & CONFIG_EVICT_RANDOM)
            evictor->pool_count = 0;
        if (!evict_sample(evictor, executor, policy) && evictor->pool_count == 0)
            return false;
        while (evictor->pool_count > 0) {
            size_t chosen = evictor->pool_count - 1;
            if (policy & CONFIG_EVICT_RANDOM)
                chosen = evict_random(evictor) % evictor->pool_count;
            struct candidate candidate = evictor->pool[chosen];
            evictor->pool_count = chosen;
            if (evict_remove(executor, &candidate, policy, freed))
                return true;
        }
    }
    return false;
}

/* ---- When ---- */

/* How long evict_make_room may take, in microseconds. */
static int64_t evict_time_limit(void)
{
    int64_t tenacity = config_number(CONFIG_MAXMEMORY_EVICTION_TENACITY);
    if (tenacity <= 10)
        return 50 * tenacity;
    if (tenacity >= 100)
        return INT64_MAX;
    double limit = 500;
    for (int64_t i = 10; i < tenacity; i++)
        limit *= 1.15;
    return (int64_t)limit;
}

/* Measures the time over the limit. */
static void evict_note_excess(bool over)
{
    int64_t since = atomic_load_explicit(&over_since, memory_order_relaxed);
    if (over == (since != 0))
        return;
    int64_t now = clock_monotonic_us();
    if (over)
        atomic_compare_exchange_strong(&over_since, &since, now);
    else if (atomic_compare_exchange_strong(&over_since, &since, 0))
        atomic_fetch_add(&over_total, now - since);
}

bool evict_is_under_way(void)
{
    return atomic_load_explicit(&over_since, memory_order_relaxed) != 0;
}

static bool evict_has_candidates(const struct store *store, int64_t policy)
{
    uint64_t count = 0;
    for (unsigned i = 0; policy && i < store_databases(store); i++)
        count += evict_count_candidates(store, i, policy);
    return count > 0;
}

/* The conditions change only while all turns are stopped. A replica leaves eviction to its
 * primary. */
static bool evict_is_allowed(void)
{
    uint32_t conditions = condition_all();
    if (conditions & CONDITION_REPLICA && config_is(CONFIG_REPLICA_IGNORE_MAXMEMORY))
        return false;
    return !(conditions & CONDITION_LOADING) && !pause_is_on();
}

/* Evicts until memory is within the limit or time runs out. False: no key may be evicted. */
static bool evict_until_within_limit(struct executor *executor, size_t over)
{
    static thread_local struct evictor evictor;
    int64_t policy = config_number(CONFIG_MAXMEMORY_POLICY);
    int64_t start = clock_monotonic_us(), limit = evict_time_limit();
    size_t freed = 0;
    /* After large changes in other threads, the estimate can be far too high for a few ms. */
    if (over > DOUBTED_FROM && evict_has_candidates(executor->store, policy))
        memory_usage_update_peak();
    for (unsigned count = 1; evict_excess() > 0 && freed < over; count++) {
        if (!evict_has_candidates(executor->store, policy))
            return lazy_may_make_room(over - freed);
        if (!evict_one(&evictor, executor, policy, &freed))
            break; /* slots were locked, or keys were used since: the next command tries again */
        if (count % CLOCK_EVERY == 0 && clock_monotonic_us() - start > limit)
            break;
    }
    latency_event_add("eviction-cycle", (clock_monotonic_us() - start) / 1000);
    return true;
}

void evict_make_room(struct executor *executor)
{
    executor->run.out_of_memory = false;
    if (!evict_is_allowed())
        return;
    size_t over = evict_excess();
    if (over > 0 && !evict_until_within_limit(executor, over))
        executor->run.out_of_memory = true;
    push_flush(executor); /* clients learn of evicted keys before the reply that follows */
    evict_note_excess(over > 0 && evict_excess() > 0);
}

/* Continues the eviction that commands left unfinished, or that a lowered limit requires. */
static void evict_tick(struct executor *executor, unsigned worker, unsigned workers)
{
    if (!(condition_all() & CONDITION_MAXMEMORY))
        return;
    int64_t start = clock_monotonic_us();
    bool more;
    do {
        turn_begin(
            executor->turn); /* a short turn each time: threads that stop all turns wait for it */
        evict_make_room(executor);
        more = !executor->run.out_of_memory && evict_is_allowed() && evict_excess() > 0;
        turn_end(executor->turn);
    } while (more && clock_monotonic_us() - start < TICK_US);
    journal_wake(executor->journal);
}

/* ---- Configuration and INFO ---- */

static void evict_configure(void)
{
    access_configure(config_number(CONFIG_MAXMEMORY_POLICY) & CONFIG_EVICT_LFU,
        config_number(CONFIG_LFU_LOG_FACTOR), config_number(CONFIG_LFU_DECAY_TIME));
    condition_set(CONDITION_MAXMEMORY, config_number(CONFIG_MAXMEMORY) > 0);
    if (config_number(CONFIG_MAXMEMORY) == 0)
        evict_note_excess(false);
}

static bool evict_config_changed(enum config_id id, struct error *error)
{
    evict_configure();
    size_t limit = (size_t)config_number(CONFIG_MAXMEMORY), used = memory_usage_estimate(limit);
    if (id == CONFIG_MAXMEMORY && limit > 0 && used > limit)
        log_write(LOG_WARNING,
            "The new maxmemory of %zu bytes is below the %zu bytes in use. Keys will be evicted or "
            "writes rejected, depending on maxmemory-policy",
            limit, used);
    return true;
}

static void evict_append_stats(struct buffer *out)
{
    struct executor_counters total;
    stats_total(&total);
    int64_t since = atomic_load(&over_since);
    int64_t current = since ? clock_monotonic_us() - since : 0;
    buffer_printf(out,
        "evicted_keys:%" PRIu64 "\r\ntotal_eviction_exceeded_time:%" PRId64
        "\r\ncurrent_eviction_exceeded_time:%" PRId64 "\r\n",
        total.evicted, (atomic_load(&over_total) + current) / 1000, current / 1000);
}

static void evict_reset_stats(void)
{
    atomic_store(&over_total, 0);
}

void evict_start(struct journal *of)
{
    journal = of;
    static const enum config_id ids[] = { CONFIG_MAXMEMORY, CONFIG_MAXMEMORY_POLICY,
        CONFIG_LFU_LOG_FACTOR, CONFIG_LFU_DECAY_TIME };
    for (size_t i = 0; i < sizeof(ids) / sizeof(ids[0]); i++)
        config_on_change(ids[i], evict_config_changed);
    evict_configure();
    periodic_add(evict_tick, true);
    info_register("stats", evict_append_stats);
    stats_on_reset(evict_reset_stats);
}
