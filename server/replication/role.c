/* The role changes while all turns are stopped. So no command sees half of the change, and no byte
 * of the old primary's stream is applied after it. While a full sync is being loaded a change waits
 * until that is done, because the store is incomplete in the meantime. */
#include "server/replication/role.h"

#include "server/config/config.h"
#include "server/dispatch/busy_scripts.h"
#include "server/dispatch/redirect.h"
#include "server/journal/gate.h"
#include "server/persistence/aof_switch.h"
#include "server/persistence/data_set.h"
#include "server/persistence/persistence.h"
#include "server/persistence/rdb_save.h"
#include "server/replication/primary_link.h"
#include "server/replication/primary_link_status.h"
#include "server/replication/primary_socket.h"
#include "server/replication/replicas.h"
#include "server/request/condition.h"
#include "server/request/pause.h"
#include "server/store/turn.h"
#include "server/sys/clock.h"
#include "server/sys/log.h"
#include "server/sys/oom_score.h"
#include "server/sys/thread_pool.h"
#include <pthread.h>
#include <stdio.h>
#include <unistd.h>

static struct journal *journal; /* set by role_open */

/* One change at a time. Held while turns are stopped, so never taken within a turn. */
static pthread_mutex_t change = PTHREAD_MUTEX_INITIALIZER;
static struct primary_target wanted; /* guarded by change */
static bool loading, postponed; /* guarded by change; postponed: `wanted` is not the role yet */
static pthread_cond_t load_ended = PTHREAD_COND_INITIALIZER; /* with change */

/* Guards the target and CONDITION_STALE; held for a few instructions. */
static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER;
static struct primary_target target; /* written under both, read under either */
static _Atomic uint64_t generation;  /* the target's; written under mutex */

static struct role_takeover takeover; /* guarded by mutex */
static atomic_uint promotions;        /* written under mutex */
static atomic_bool follow_is_pending; /* written by the bus thread */
static int64_t lead_since_ms;         /* for role_awaits_stream; used by the bus thread */

void role_open(struct journal *the_journal)
{
    journal = the_journal;
}

uint64_t role_generation(void)
{
    return atomic_load_explicit(&generation, memory_order_acquire);
}

struct primary_target role_target(void)
{
    pthread_mutex_lock(&mutex);
    struct primary_target copy = target;
    pthread_mutex_unlock(&mutex);
    return copy;
}

static void role_set_target(const struct primary_target *next)
{
    target = *next;
    target.generation = role_generation() + 1;
    atomic_store_explicit(&generation, target.generation, memory_order_release);
}

/* In a background thread: a full sync that failed has left the append-only file switched off. */
static void role_start_aof(void *arg)
{
    if (!aof_is_on(persistence_aof()))
        aof_switch_restart();
}

static void role_after_change(const struct primary_target *now, bool was_replica)
{
    if (now->host[0]) {
        log_set_role('S');
        oom_score_set_role(true);
        log_write(LOG_NOTICE, "This node is now a replica of %s:%d", now->host, now->port);
        gate_wake_all(replicas_gate()); /* WAIT ends with an error on a replica */
        return;
    }
    log_set_role('M');
    oom_score_set_role(false);
    if (!was_replica)
        return;
    struct journal_history history = journal_history(journal);
    log_write(LOG_NOTICE,
        "This node is now a primary with replication ID %s. The previous ID %s is valid up to "
        "offset %lld",
        history.id, history.second_id, (long long)history.second_offset);
    replicas_restart_history();
    if (config_is(CONFIG_APPENDONLY) && !aof_is_on(persistence_aof()))
        thread_pool_run(0, role_start_aof, NULL);
}

enum { POLL_US = 1000 };

static struct slot_waiter role_waiter; /* for turn_try_stop_all; guarded by change */

/* On a replica, a script that only reads can keep turns from being stopped: in a transaction, or
 * after it has published a message. It is killed, because the shard may have no other primary.
 * `change` is held. */
static bool role_try_stop_turns(void)
{
    enum { GRACE_MS = 200 };
    static int64_t since_ms; /* when the first attempt failed, or 0; guarded by change */
    if (turn_try_stop_all(&role_waiter)) {
        since_ms = 0;
        return true;
    }
    int64_t now = clock_monotonic_ms();
    if (since_ms == 0)
        since_ms = now;
    if (now - since_ms > GRACE_MS && condition_all() & CONDITION_REPLICA &&
        turn_has_suspended_command())
        busy_script_end_readers();
    return false;
}

/* Changes the role to the wanted one. `change` is held. False: it would have to wait, but may_wait
 * is false. */
static bool role_apply_wanted(bool may_wait)
{
    while (!role_try_stop_turns()) {
        if (!may_wait)
            return false;
        usleep(POLL_US);
    }
    slot_queue_leave(&role_waiter);
    bool was_replica = target.host[0], will = wanted.host[0];
    bool is_promoted = was_replica && !will;
    bool joins_other_shard = will && wanted.data == PRIMARY_DATA_OTHER;
    int64_t discarded_changes = is_promoted ? primary_link_status().new_changes : 0;
    pthread_mutex_lock(&mutex);
    if (is_promoted || joins_other_shard)
        takeover = (struct role_takeover){ discarded_changes, clock_boot_ms() };
    struct node_id old_primary = target.node;
    role_set_target(&wanted);
    if (is_promoted) {
        promotions++;
        journal_history_shift(journal);
    }
    if (will) {
        persistence_note_replication();
        redirect_set_primary(wanted.host, wanted.port);
    }
    condition_set(CONDITION_REPLICA, will);
    condition_set(CONDITION_STALE, will);
    data_set_set_serving(!will);
    if (joins_other_shard) {
        if (was_replica && !loading)
            data_set_change_shard(&old_primary);
        else /* a former primary is empty, and a load may have ended after the change of shard */
            data_set_set_synced_offset(-1);
    }
    struct primary_target now = target;
    pthread_mutex_unlock(&mutex);
    if (is_promoted)
        rdb_save_note_promotion();
    turn_resume_all();
    postponed = false;
    primary_link_retarget(now.generation, will);
    role_after_change(&now, was_replica);
    if (discarded_changes > 0)
        log_write(LOG_WARNING,
            "This takeover discards at least %lld change%s that clients made on the former primary "
            "after it restarted without its data. If that node runs slotd, it will save a copy of "
            "its keys before it synchronizes",
            (long long)discarded_changes, discarded_changes == 1 ? "" : "s");
    return true;
}

static bool role_is_wanted_already(const struct primary_target *next)
{
    return strcmp(next->host, wanted.host) == 0 && next->port == wanted.port &&
           node_id_equal(&next->node, &wanted.node) && next->failover == wanted.failover &&
           next->data != PRIMARY_DATA_OTHER && (!next->host[0] || !primary_link_has_given_up());
}

static bool role_request(const struct primary_target *next, bool may_wait)
{
    if (may_wait)
        pthread_mutex_lock(&change);
    else if (pthread_mutex_trylock(&change) != 0)
        return false;
    if (!role_is_wanted_already(next)) {
        wanted = *next;
        postponed = true;
    }
    while (may_wait && postponed && loading)
        pthread_cond_wait(&load_ended, &change);
    bool done = !postponed || loading || role_apply_wanted(may_wait);
    pthread_mutex_unlock(&change);
    return done;
}

static struct primary_target role_new_target(
    const char *host, int port, bool failover, enum primary_data data)
{
    struct primary_target next = { .port = port, .failover = failover, .data = data };
    snprintf(next.host, sizeof(next.host), "%s", host);
    return next;
}

void role_follow(const char *host, int port, bool failover, enum primary_data data)
{
    struct primary_target next = role_new_target(host, port, failover, data);
    role_request(&next, true);
}

void role_follow_on_request(const char *host, int port)
{
    struct primary_target next = role_new_target(host, port, false, PRIMARY_DATA_SAME);
    next.was_primary = !role_target().host[0];
    role_request(&next, true);
}

/* The cluster acts on a change at once, even if it has to be retried here. The old primary may then
 * delete the keys of the slots that it has lost, and these deletions must not arrive. */
static bool role_end_stream_unless(bool is_changed)
{
    primary_socket_bar(is_changed ? 0 : role_generation());
    return is_changed;
}

bool role_try_follow(const struct node_id *node, const char *host, int port, enum primary_data data)
{
    struct primary_target next =
        role_new_target(host[0] ? host : PRIMARY_HOST_UNKNOWN, port, false, data);
    next.node = *node;
    bool done = role_request(&next, false);
    atomic_store(&follow_is_pending, !done);
    lead_since_ms = 0;
    return role_end_stream_unless(done);
}

unsigned role_count_promotions(void)
{
    return promotions;
}

struct role_takeover role_last_takeover(void)
{
    pthread_mutex_lock(&mutex);
    struct role_takeover copy = takeover;
    pthread_mutex_unlock(&mutex);
    return copy;
}

bool role_follow_is_pending(void)
{
    return atomic_load(&follow_is_pending);
}

/* A promotion drops what has been received but not applied, and this may be the only copy of
 * acknowledged writes. So scripts that hold it up are killed first. *since_ms: when the wait began,
 * or 0. */
static bool role_awaits_stream(int64_t *since_ms)
{
    enum { LIMIT_MS = 5000 };
    int64_t now = clock_monotonic_ms();
    bool is_held_up = primary_link_is_held_up();
    bool lags = !pause_is_on() &&
                ((primary_link_is_up() && primary_socket_has_input()) || primary_link_is_behind());
    if ((!is_held_up && !lags) || (*since_ms != 0 && now - *since_ms > LIMIT_MS)) {
        *since_ms = 0;
        return false;
    }
    if (*since_ms == 0 || pause_is_for(PAUSE_RELOAD))
        *since_ms = now;
    if (is_held_up)
        busy_script_end_readers();
    return true;
}

void role_lead(void)
{
    pthread_mutex_lock(&change);
    while (loading)
        pthread_cond_wait(&load_ended, &change);
    pthread_mutex_unlock(&change);
    for (int64_t since_ms = 0; role_awaits_stream(&since_ms);)
        usleep(POLL_US);
    role_request(&(struct primary_target){ .port = 0 }, true);
}

bool role_try_lead(void)
{
    return role_end_stream_unless(!role_awaits_stream(&lead_since_ms) &&
                                  role_request(&(struct primary_target){ .port = 0 }, false));
}

void role_close(void)
{
    pthread_mutex_lock(&change);
    pthread_mutex_lock(&mutex);
    struct primary_target same = target;
    role_set_target(&same);
    pthread_mutex_unlock(&mutex);
    pthread_mutex_unlock(&change);
}

/* ---- For the thread of primary_link.c ---- */

void role_set_stale(uint64_t of, bool stale)
{
    pthread_mutex_lock(&mutex);
    if (target.generation == of && target.host[0])
        condition_set(CONDITION_STALE, stale);
    pthread_mutex_unlock(&mutex);
}

bool role_begin_load(uint64_t of)
{
    pthread_mutex_lock(&change);
    loading = role_generation() == of;
    bool begun = loading;
    pthread_mutex_unlock(&change);
    return begun;
}

/* With a postponed change, another primary's data is already wanted. */
void role_set_synced(uint64_t of, int64_t offset)
{
    pthread_mutex_lock(&change);
    if (role_generation() == of && !postponed) {
        data_set_set_synced_offset(offset);
        data_set_note_synced(&target.node);
    }
    pthread_mutex_unlock(&change);
}

void role_end_load(void)
{
    pthread_mutex_lock(&change);
    if (postponed)
        role_apply_wanted(true);
    loading = false;
    pthread_cond_broadcast(&load_ended);
    pthread_mutex_unlock(&change);
}

void role_failover_done(uint64_t of)
{
    pthread_mutex_lock(&change);
    pthread_mutex_lock(&mutex);
    if (target.generation == of)
        target.failover = wanted.failover = false;
    pthread_mutex_unlock(&mutex);
    pthread_mutex_unlock(&change);
}
