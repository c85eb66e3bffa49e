#include "server/cluster_hooks.h"

#include "common/memory.h"
#include "common/resp.h"
#include "server/dispatch/migrating_keys.h"
#include "server/dispatch/watch.h"
#include "server/migration/slot_job.h"
#include "server/persistence/data_set.h"
#include "server/pubsub/pubsub.h"
#include "server/pubsub/tracking.h"
#include "server/replication/replication.h"
#include "server/request/condition.h"
#include "server/request/executor.h"
#include "server/request/pause.h"
#include "server/request/write_lease.h"
#include "server/stats/slot_stats.h"
#include "server/store/lazy.h"
#include <stdlib.h>

/* Set by cluster_hooks_create(); the executor is used by the bus thread only. */
static struct store *store;
static struct journal *journal;
static struct executor *executor;

static bool cluster_hooks_follow(
    const struct node_id *node, const struct address *address, enum primary_data data)
{
    return replication_follow(node, address->ip, address->port, data);
}

static bool cluster_hooks_is_replica(void)
{
    return condition_all() & CONDITION_REPLICA;
}

static bool cluster_hooks_pause(int64_t until_ms)
{
    return pause_try_begin(PAUSE_FAILOVER, true, until_ms) && !migrating_keys_are_in_transit();
}

static void cluster_hooks_unpause(void)
{
    pause_end(PAUSE_FAILOVER);
}

static void cluster_hooks_set_state(bool ok, bool is_primary)
{
    /* From now on, the data that a primary serves is its shard's data set. */
    if (ok && is_primary)
        data_set_set_serving(true);
    condition_set(CONDITION_CLUSTER_DOWN, !ok);
    if (!ok && migrating_keys_any()) /* a handover may not end now: waiting writes get the error */
        executor_retry_all();
}

static void cluster_hooks_await_replica(bool awaits)
{
    condition_set(CONDITION_AWAITS_REPLICA, awaits);
}

/* ---- Deleting the keys of slots that another node owns now ---- */

struct hooks_deletion {
    unsigned database;
    struct buffer *request; /* reused for each key */
};

static void cluster_hooks_journal_del(void *arg, table_cell *cell)
{
    const struct hooks_deletion *deletion = arg;
    struct buffer *request = deletion->request;
    struct bytes name = entry_key(table_cell_entry(cell));
    request->len = 0;
    resp_write_command(request, (struct bytes[]){ BYTES("DEL"), name }, 2);
    journal_append_raw(journal, (int)deletion->database, buffer_bytes(request));
}

static void cluster_hooks_invalidate_key(void *arg, table_cell *cell)
{
    tracking_touch(executor, 0, entry_key(table_cell_entry(cell)));
}

/* Takes the slot's hash tables of all databases out of the store, and frees them. A primary writes
 * a DEL for each key to the journal, for its replicas and the AOF. False: a long script holds the
 * slot. */
static bool cluster_hooks_empty_slot(unsigned number, struct buffer *request)
{
    if (store_lock_number_unless_long(store, number))
        return false;
    bool journals = journal_is_active(journal) && !cluster_hooks_is_replica();
    unsigned databases = store_databases(store);
    struct table *tables = memory_alloc(databases * sizeof(*tables));
    for (unsigned database = 0; database < databases; database++) {
        struct slot *slot = store_slot(store, database, number);
        struct hooks_deletion deletion = { database, request };
        if (journals && slot->table.used > 0)
            store_visit(slot, cluster_hooks_journal_del, &deletion);
        if (tracking_is_on() && slot->table.used > 0)
            store_visit(slot, cluster_hooks_invalidate_key, NULL);
        watch_touch_slot(slot);
        tables[database] = store_take_table(store, slot);
    }
    slot_stats_reset(number);
    store_unlock_number(store, number);
    for (unsigned database = 0; database < databases; database++)
        lazy_free_table(tables[database]);
    free(tables);
    return true;
}

static void cluster_hooks_delete_keys(const struct slot_set *slots, struct slot_set *busy)
{
    struct buffer request = {};
    slot_job_stop_all(slots, "Data was flushed");
    for (unsigned first = 0, last; slot_set_next_range(slots, &first, &last); first = last + 1) {
        for (unsigned number = first; number <= last; number++) {
            turn_begin(executor->turn);
            if (!cluster_hooks_empty_slot(number, &request))
                slot_set_add(busy, number);
            turn_end(executor->turn);
            push_flush(executor);
        }
    }
    buffer_free(&request);
    journal_wake(journal);
}

static void cluster_hooks_publish(bool sharded, struct bytes channel, struct bytes message)
{
    pubsub_publish(NULL, sharded ? CHANNEL_SHARD : CHANNEL_PLAIN, channel, message, false);
}

/* Clients wait while a slot's serving state lags behind the cluster's. Some of these slots may
 * be up to date by now. */
static void cluster_hooks_slots_outdated(bool outdated)
{
    condition_set(CONDITION_SLOTS_OUTDATED, outdated);
    if (outdated)
        executor_retry_all();
}

/* Writes that have waited for the end of a slot migration are redirected now. */
static void cluster_hooks_slots_left(const struct slot_set *slots)
{
    if (migrating_keys_any())
        executor_retry_all();
    pubsub_unsubscribe_slots(slots);
    for (unsigned slot = 0; slot_stats_are_on() && slot < SLOT_COUNT; slot++)
        if (slot_set_has(slots, slot))
            slot_stats_reset(slot);
}

static const struct cluster_hooks cluster_hooks_table = {
    .replication = replication_for_cluster,
    .has_replica = replication_has_replica,
    .follow = cluster_hooks_follow,
    .lead = replication_lead,
    .pause = cluster_hooks_pause,
    .unpause = cluster_hooks_unpause,
    .primary_connected = replication_check_connection,
    .is_replica = cluster_hooks_is_replica,
    .state = cluster_hooks_set_state,
    .awaits_replica = cluster_hooks_await_replica,
    .lease = write_lease_set,
    .delete_keys = cluster_hooks_delete_keys,
    .slots_outdated = cluster_hooks_slots_outdated,
    .publish = cluster_hooks_publish,
    .slots_left = cluster_hooks_slots_left,
};

const struct cluster_hooks *cluster_hooks_create(
    struct store *the_store, struct journal *the_journal)
{
    store = the_store;
    journal = the_journal;
    executor = executor_create(store, journal);
    return &cluster_hooks_table;
}
