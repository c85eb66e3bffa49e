/* What the threads of exports and imports both do with the store, the journal and the bus. They
 * never wait for the lock of a slot that a script holds, since they have to notice when their job
 * is stopped. */
#include "server/migration/slot_job.h"

#include "server/cluster/bus_thread.h"
#include "server/cluster/current_view.h"
#include "server/cluster/handover.h"
#include "server/config/config.h"
#include "server/persistence/persistence.h"
#include "server/replication/replicas.h"
#include "server/request/pause.h"
#include "server/sys/clock.h"
#include <pthread.h>
#include <stdlib.h>

enum {
    SCRIPT_PATIENCE_MS = 100, /* after this time, a job keeps new scripts from beginning */
    RETRY_MS = 5,
    DELETED_AT_ONCE = 64, /* slots; the bus thread does nothing else meanwhile */
};

/* ---- The bus ---- */

struct bus_question {
    void (*fn)(struct cluster *cluster, int64_t now, void *arg);
    void *arg;
    sem_t done;
};

static void slot_job_run_question(struct cluster *cluster, int64_t now, void *arg)
{
    struct bus_question *question = arg;
    question->fn(cluster, now, question->arg);
}

static void slot_job_end_question(void *arg)
{
    sem_post(&((struct bus_question *)arg)->done);
}

void slot_job_ask_bus(void (*fn)(struct cluster *cluster, int64_t now, void *arg), void *arg)
{
    struct bus_question question = { .fn = fn, .arg = arg };
    sem_init(&question.done, 0, 0);
    bus_thread_post(slot_job_run_question, slot_job_end_question, &question);
    while (sem_wait(&question.done) != 0)
        continue;
    sem_destroy(&question.done);
}

/* ---- Slots ---- */

bool slot_job_try_lock(struct slot_job *job, struct slot **slots, size_t count)
{
    if (store_lock_many_unless_long(slots, &count) == NULL) {
        if (job->busy_since_ms != 0)
            slot_queue_leave(&job->waiter);
        job->busy_since_ms = 0;
        return true;
    }
    int64_t now = clock_monotonic_ms();
    if (job->busy_since_ms == 0)
        job->busy_since_ms = now;
    if (now - job->busy_since_ms > SCRIPT_PATIENCE_MS)
        slot_queue_join(&job->waiter, &slot_queue_all);
    return false;
}

bool slot_job_try_change(struct slot_job *job, slot_job_change_fn *change)
{
    static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER;
    static struct turn_runner *runner; /* of all jobs; guarded by the mutex */
    size_t count;
    struct slot **slots = slot_job_list_slots(&job->spec.slots, &count);
    bool done = false;
    pthread_mutex_lock(&mutex);
    if (!runner)
        runner = turn_runner_create();
    turn_begin(runner);
    if (slot_job_may_act() && !pause_is_on() && slot_job_try_lock(job, slots, count)) {
        done = change(job, slots, count);
        store_unlock_many(slots, count);
    }
    turn_end(runner);
    pthread_mutex_unlock(&mutex);
    journal_wake(slot_job_journal());
    free(slots);
    return done;
}

bool slot_job_change(struct slot_job *job, slot_job_change_fn *change)
{
    while (!slot_job_try_change(job, change)) {
        if (!slot_job_may_act())
            return false;
        slot_job_sleep(job, RETRY_MS);
    }
    return true;
}

/* ---- Replicas and the append-only file ---- */

int64_t slot_job_request_acks(void)
{
    int64_t offset = replicas_needed_offset();
    replicas_request_acks(false);
    return offset;
}

/* An acknowledgement does not say which node it comes from. So servers outside the cluster, which
 * can't take over, have to acknowledge, too. */
static size_t slot_job_count_needed_replicas(void)
{
    const struct cluster_view *view = current_view_hold();
    size_t members = 0, working = 0, online = replicas_count_servers(INT64_MIN);
    for (size_t i = 0; i < view->node_count; i++) {
        if (view->nodes[i].primary != view->myself)
            continue;
        members++;
        working += !(view->nodes[i].flags & (NODE_PFAIL | NODE_FAIL));
    }
    current_view_release(view);
    if (working == 0) /* a replica that has stalled may wake up and take over with what it has */
        return members > 0 && online > 0;
    return working + (online > members ? online - members : 0);
}

bool slot_job_is_safe(int64_t offset, bool synced)
{
    struct aof *aof = persistence_aof();
    if (replicas_count_servers(offset) < slot_job_count_needed_replicas())
        return false;
    if (!aof_is_on(aof))
        return true;
    if (aof_synced_offset(aof) < 0)
        return false;
    if (!synced || config_number(CONFIG_APPENDFSYNC) == CONFIG_FSYNC_NO)
        return gate_highest(aof_reply_gate(aof)) >= offset;
    if (aof_synced_offset(aof) >= offset)
        return true;
    aof_request_fsync(aof);
    return false;
}

/* ---- Keys of slots that other nodes own ---- */

/* Whether this node does not own the slot, but has keys in it or can't tell now. The slot's own
 * field can't say who owns it: after a script, it is outdated until the next tick of the bus. */
static bool slot_job_has_foreign_keys(unsigned number)
{
    struct store *store = slot_job_store();
    const struct cluster_view *view = current_view_hold();
    bool is_mine = view->owner[number] == view->myself, found = false;
    current_view_release(view);
    for (unsigned database = 0; database < store_databases(store) && !is_mine && !found;
        database++) {
        struct slot *slot = store_slot(store, database, number);
        if (!slot_lock_acquire_unless_long(&slot->lock))
            return true;
        found = slot->table.used > 0;
        slot_lock_release(&slot->lock);
    }
    return found;
}

static void slot_job_delete_in_bus(struct cluster *cluster, int64_t now, void *slots)
{
    handover_delete_keys(cluster, slots, now);
}

/* Returns whether there were any. */
static bool slot_job_delete_once(const struct slot_set *slots)
{
    bool any = false;
    for (unsigned number = 0; number < SLOT_COUNT && slot_job_may_act();) {
        struct slot_set some = {};
        unsigned count = 0;
        for (; number < SLOT_COUNT && count < DELETED_AT_ONCE; number++) {
            if (slot_set_has(slots, number) && slot_job_has_foreign_keys(number)) {
                slot_set_add(&some, number);
                count++;
            }
        }
        if (count > 0 && !pause_is_on())
            slot_job_ask_bus(slot_job_delete_in_bus, &some);
        any = any || count > 0;
    }
    return any;
}

bool slot_job_delete_keys(struct slot_job *job, const struct slot_set *slots)
{
    slot_job_lock();
    bool keeps = job->abandoned;
    slot_job_unlock();
    for (int round = 0; !keeps && slot_job_delete_once(slots); round++)
        if (round > 0)
            slot_job_sleep(job, CLUSTER_TICK);
    return slot_job_may_act();
}

static void slot_job_note_in_bus(struct cluster *cluster, int64_t now, void *slots)
{
    handover_note_leftovers(cluster, slots, now);
}

void slot_job_note_leftovers(struct slot_job *job)
{
    slot_job_ask_bus(slot_job_note_in_bus, &job->spec.slots);
}

static void slot_job_verify_in_bus(struct cluster *cluster, int64_t now, void *slots)
{
    handover_note_leftovers(cluster, slots, now);
    cluster_verify_keys(cluster, now);
}

void slot_job_report_leftovers(struct slot_job *job)
{
    bool any = false;
    for (unsigned number = 0; number < SLOT_COUNT && !any; number++)
        any = slot_set_has(&job->spec.slots, number) && slot_job_has_foreign_keys(number);
    if (any && slot_job_may_act())
        slot_job_ask_bus(slot_job_verify_in_bus, &job->spec.slots);
}
