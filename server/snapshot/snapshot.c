/* One thread, started with the first request, makes one snapshot after another. The targets of the
 * current snapshot are in an array that only this thread uses; requests that come meanwhile wait in
 * a list for the next snapshot. The RDB writer has one sink, which passes all data to every target
 * that has not failed. */
#include "server/snapshot/snapshot.h"

#include "common/memory.h"
#include "server/snapshot/walk.h"
#include "server/store/turn.h"
#include "server/sys/clock.h"
#include "server/sys/thread.h"
#include "server/type/expiry_index.h"
#include "server/type/stream_idmp.h"
#include <pthread.h>
#include <stdlib.h>
#include <time.h>

/* A target in the snapshot under way. */
struct snapshot_participant {
    struct snapshot_target *target;
    bool refused; /* could not begin; dropped as soon as turns resume */
    bool out;     /* has failed; finish was called */
    struct error error;
};

struct snapshotter {
    struct snapshotter_options options; /* constant, except compress */
    _Atomic bool compress;
    struct walk walk;

    pthread_mutex_t mutex; /* guards what follows, up to the empty line */
    pthread_cond_t wanted;
    struct snapshot_target *waiting, **waiting_end; /* for the next snapshot, oldest first */
    struct snapshot_target *cancelled_targets;      /* cancelled before their snapshot began */
    struct error reason;                            /* of the last cancellation */
    bool busy;                                      /* a snapshot is being made */
    const struct snapshot_target *only;             /* its target, if it has just one */
    bool stopping;
    bool started; /* the thread is running */
    pthread_t thread;

    _Atomic bool running, aof_base; /* see snapshot_progress */
    _Atomic bool cancelled;         /* the current snapshot was cancelled */
    _Atomic int64_t started_at;
    _Atomic uint64_t begun;
    _Atomic int64_t stopped_us;

    struct snapshot_participant *participants; /* used only by the thread */
    size_t count, live;
};

struct snapshotter *snapshotter_create(
    struct store *store, const struct snapshotter_options *options)
{
    struct snapshotter *snapshotter = memory_alloc_zeroed(1, sizeof(*snapshotter));
    snapshotter->options = *options;
    atomic_init(&snapshotter->compress, options->compress);
    walk_init(&snapshotter->walk, store);
    pthread_mutex_init(&snapshotter->mutex, NULL);
    pthread_cond_init(&snapshotter->wanted, NULL);
    snapshotter->waiting_end = &snapshotter->waiting;
    return snapshotter;
}

void snapshotter_set_compress(struct snapshotter *snapshotter, bool compress)
{
    atomic_store(&snapshotter->compress, compress);
}

/* --- Participants. --- */

static void snapshot_drop_target(struct snapshotter *snapshotter,
    struct snapshot_participant *participant, const struct error *error)
{
    participant->out = true;
    if (--snapshotter->live == 0) /* before anybody hears of the failure and tries again */
        atomic_store(&snapshotter->running, false);
    struct snapshot_target *target = participant->target;
    target->finish(target->context, error);
}

static void snapshot_drop_all_targets(struct snapshotter *snapshotter, const struct error *error)
{
    for (size_t i = 0; i < snapshotter->count; i++)
        if (!snapshotter->participants[i].out)
            snapshot_drop_target(snapshotter, &snapshotter->participants[i], error);
}

static struct error snapshot_cancel_reason(struct snapshotter *snapshotter)
{
    pthread_mutex_lock(&snapshotter->mutex);
    struct error reason = snapshotter->reason;
    pthread_mutex_unlock(&snapshotter->mutex);
    return reason;
}

/* The sink of the RDB writer. */
static bool snapshot_write_to_targets(void *context, struct bytes data, struct error *error)
{
    struct snapshotter *snapshotter = context;
    if (atomic_load(&snapshotter->cancelled)) {
        struct error reason = snapshot_cancel_reason(snapshotter);
        snapshot_drop_all_targets(snapshotter, &reason);
    }
    for (size_t i = 0; i < snapshotter->count; i++) {
        struct snapshot_participant *participant = &snapshotter->participants[i];
        struct snapshot_target *target = participant->target;
        if (!participant->out && !target->write(target->context, data, &participant->error))
            snapshot_drop_target(snapshotter, participant, &participant->error);
    }
    if (snapshotter->live > 0)
        return true;
    walk_stop_writing(&snapshotter->walk);
    return error_set(error, "the snapshot is no longer needed");
}

/* --- One snapshot. --- */

static void snapshot_prepare_targets(struct snapshotter *snapshotter)
{
    for (size_t i = 0; i < snapshotter->count; i++) {
        struct snapshot_participant *participant = &snapshotter->participants[i];
        struct snapshot_target *target = participant->target;
        if (target->prepare && !target->prepare(target->context, &participant->error))
            snapshot_drop_target(snapshotter, participant, &participant->error);
    }
}

static bool snapshot_is_aof_base(const struct snapshotter *snapshotter)
{
    bool all = true;
    for (size_t i = 0; i < snapshotter->count; i++)
        all = all &&
              (snapshotter->participants[i].out || snapshotter->participants[i].target->aof_base);
    return all;
}

/* Stops all turns and begins the snapshot. Targets that cannot begin are told when turns resume. */
static void snapshot_begin_targets(struct snapshotter *snapshotter, struct rdb_preamble *preamble)
{
    size_t begun = 0;
    int64_t stopped_at = clock_monotonic_us();
    turn_stop_all();
    /* An older server refuses a newer version, but crashes on a type that it doesn't know. */
    preamble->version = stream_idmp_any()    ? RDB_VERSION_IDMP
                        : expiry_index_any() ? RDB_VERSION_FIELD_EXPIRY
                                             : RDB_VERSION;
    if (snapshotter->options.moment)
        snapshotter->options.moment(snapshotter->options.context, preamble);
    for (size_t i = 0; i < snapshotter->count; i++) {
        struct snapshot_participant *participant = &snapshotter->participants[i];
        struct snapshot_target *target = participant->target;
        if (participant->out)
            continue;
        participant->refused =
            target->begin && !target->begin(target->context, &participant->error);
        begun += !participant->refused;
    }
    if (begun > 0) {
        atomic_store(&snapshotter->aof_base, snapshot_is_aof_base(snapshotter));
        walk_begin(&snapshotter->walk);
        atomic_store(&snapshotter->started_at, preamble->created);
        atomic_store(&snapshotter->running, true);
        atomic_fetch_add(&snapshotter->begun, 1);
    }
    turn_resume_all();
    atomic_store(&snapshotter->stopped_us, clock_monotonic_us() - stopped_at);
    for (size_t i = 0; i < snapshotter->count; i++) {
        struct snapshot_participant *participant = &snapshotter->participants[i];
        if (participant->refused)
            snapshot_drop_target(snapshotter, participant, &participant->error);
    }
}

static void snapshot_write(struct snapshotter *snapshotter, struct rdb_preamble *preamble)
{
    struct rdb_writer writer;
    struct rdb_writer_options options = { .sink = { snapshot_write_to_targets, snapshotter },
        .compress = atomic_load(&snapshotter->compress),
        .checksum = snapshotter->options.checksum };
    preamble->aof_base = snapshot_is_aof_base(snapshotter);
    rdb_writer_init(&writer, &options);
    rdb_write_preamble(&writer, preamble);
    walk_run(&snapshotter->walk, &writer);
    rdb_write_end(&writer, NULL);
    atomic_store(&snapshotter->running, false);
    rdb_writer_free(&writer);
}

static void snapshot_make(struct snapshotter *snapshotter)
{
    struct rdb_preamble preamble = { .created = time(NULL), .repl_database = -1 };
    snapshot_prepare_targets(snapshotter);
    if (snapshotter->live > 0)
        snapshot_begin_targets(snapshotter, &preamble);
    if (snapshotter->live > 0)
        snapshot_write(snapshotter, &preamble);
    for (size_t i = 0; i < snapshotter->count; i++) {
        struct snapshot_participant *participant = &snapshotter->participants[i];
        if (!participant->out)
            participant->target->finish(participant->target->context, NULL);
    }
}

/* --- The thread. --- */

static void snapshot_fail_targets(struct snapshot_target *target, const struct error *error)
{
    while (target) {
        struct snapshot_target *next = target->next;
        target->finish(target->context, error);
        target = next;
    }
}

static void snapshot_gather_participants(
    struct snapshotter *snapshotter, struct snapshot_target *first)
{
    size_t count = 0;
    for (struct snapshot_target *target = first; target; target = target->next)
        count++;
    snapshotter->participants = memory_alloc_zeroed(count, sizeof(struct snapshot_participant));
    snapshotter->count = snapshotter->live = count;
    for (size_t i = 0; i < count; i++, first = first->next) {
        first->cancelled = &snapshotter->cancelled;
        snapshotter->participants[i].target = first;
    }
}

/* Waits for something to do. False: the thread must end. */
static bool snapshot_wait_for_work(struct snapshotter *snapshotter,
    struct snapshot_target **targets, struct snapshot_target **cancelled_targets,
    struct error *reason)
{
    pthread_mutex_lock(&snapshotter->mutex);
    snapshotter->busy = false;
    while (!snapshotter->waiting && !snapshotter->cancelled_targets && !snapshotter->stopping)
        pthread_cond_wait(&snapshotter->wanted, &snapshotter->mutex);
    bool stopping = snapshotter->stopping;
    *reason = snapshotter->reason;
    *cancelled_targets = snapshotter->cancelled_targets;
    snapshotter->cancelled_targets = NULL;
    *targets = snapshotter->waiting;
    snapshotter->waiting = NULL;
    snapshotter->waiting_end = &snapshotter->waiting;
    snapshotter->busy = *targets != NULL;
    snapshotter->only = *targets && !(*targets)->next ? *targets : NULL;
    atomic_store(&snapshotter->cancelled, false);
    atomic_store(&snapshotter->walk.cancelled, false);
    pthread_mutex_unlock(&snapshotter->mutex);
    return !stopping;
}

static void *snapshot_run_thread(void *arg)
{
    struct snapshotter *snapshotter = arg;
    struct snapshot_target *targets, *cancelled_targets;
    struct error reason;
    while (snapshot_wait_for_work(snapshotter, &targets, &cancelled_targets, &reason)) {
        snapshot_fail_targets(cancelled_targets, &reason);
        if (!targets)
            continue;
        snapshot_gather_participants(snapshotter, targets);
        thread_enter(
            "snapshot", snapshot_is_aof_base(snapshotter) ? THREAD_AOF_REWRITE : THREAD_SNAPSHOT);
        snapshot_make(snapshotter);
        free(snapshotter->participants);
    }
    snapshot_fail_targets(cancelled_targets, &reason);
    snapshot_fail_targets(targets, &reason);
    return NULL;
}

/* The mutex is held. */
static void snapshot_start_thread(struct snapshotter *snapshotter)
{
    if (snapshotter->started || snapshotter->stopping)
        return;
    snapshotter->started =
        pthread_create(&snapshotter->thread, NULL, snapshot_run_thread, snapshotter) == 0;
}

void snapshotter_request(struct snapshotter *snapshotter, struct snapshot_target *target)
{
    target->next = NULL;
    snapshotter_request_all(snapshotter, target);
}

void snapshotter_request_all(struct snapshotter *snapshotter, struct snapshot_target *targets)
{
    pthread_mutex_lock(&snapshotter->mutex);
    snapshot_start_thread(snapshotter);
    bool stopping = snapshotter->stopping, started = snapshotter->started && !stopping;
    if (started) {
        *snapshotter->waiting_end = targets;
        while (*snapshotter->waiting_end)
            snapshotter->waiting_end = &(*snapshotter->waiting_end)->next;
        pthread_cond_signal(&snapshotter->wanted);
    }
    pthread_mutex_unlock(&snapshotter->mutex);
    if (!started) {
        struct error error;
        error_set(
            &error, stopping ? "the server is shutting down" : "cannot start the snapshot thread");
        snapshot_fail_targets(targets, &error);
    }
}

/* The mutex is held. */
static void snapshot_cancel_targets(struct snapshotter *snapshotter, const char *reason)
{
    error_set(&snapshotter->reason, "%s", reason);
    *snapshotter->waiting_end = snapshotter->cancelled_targets;
    snapshotter->cancelled_targets = snapshotter->waiting;
    snapshotter->waiting = NULL;
    snapshotter->waiting_end = &snapshotter->waiting;
    if (snapshotter->busy) {
        atomic_store(&snapshotter->cancelled, true);
        atomic_store(&snapshotter->walk.cancelled, true);
    }
    pthread_cond_signal(&snapshotter->wanted);
}

void snapshotter_cancel(struct snapshotter *snapshotter, const char *reason)
{
    pthread_mutex_lock(&snapshotter->mutex);
    snapshot_cancel_targets(snapshotter, reason);
    pthread_mutex_unlock(&snapshotter->mutex);
}

void snapshotter_cancel_one(
    struct snapshotter *snapshotter, const struct snapshot_target *target, const char *reason)
{
    pthread_mutex_lock(&snapshotter->mutex);
    if (snapshotter->busy && snapshotter->only == target) {
        error_set(&snapshotter->reason, "%s", reason);
        atomic_store(&snapshotter->cancelled, true);
        atomic_store(&snapshotter->walk.cancelled, true);
    }
    pthread_mutex_unlock(&snapshotter->mutex);
}

void snapshotter_stop(struct snapshotter *snapshotter)
{
    pthread_mutex_lock(&snapshotter->mutex);
    snapshot_cancel_targets(snapshotter, "the server is shutting down");
    snapshotter->stopping = true;
    bool started = snapshotter->started;
    snapshotter->started = false;
    walk_stop(&snapshotter->walk);
    pthread_mutex_unlock(&snapshotter->mutex);
    if (started)
        pthread_join(snapshotter->thread, NULL);
}

void snapshotter_destroy(struct snapshotter *snapshotter)
{
    snapshotter_stop(snapshotter);
    walk_free(&snapshotter->walk);
    pthread_cond_destroy(&snapshotter->wanted);
    pthread_mutex_destroy(&snapshotter->mutex);
    free(snapshotter);
}

bool snapshotter_is_running(const struct snapshotter *snapshotter)
{
    return atomic_load(&snapshotter->running);
}

struct snapshot_progress snapshotter_progress(struct snapshotter *snapshotter)
{
    struct walk *walk = &snapshotter->walk;
    pthread_mutex_lock(&snapshotter->mutex);
    bool waiting = snapshotter->waiting != NULL;
    pthread_mutex_unlock(&snapshotter->mutex);
    return (struct snapshot_progress){
        .running = atomic_load(&snapshotter->running),
        .aof_base = atomic_load(&snapshotter->aof_base),
        .waiting = waiting,
        .started = atomic_load(&snapshotter->started_at),
        .begun = atomic_load(&snapshotter->begun),
        .stopped_us = atomic_load(&snapshotter->stopped_us),
        .keys_total = atomic_load(&walk->keys_total),
        .keys_done = atomic_load(&walk->keys_done),
        .copied = atomic_load(&walk->copied),
    };
}
