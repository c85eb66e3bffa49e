/* Turns the AOF on and off, and answers questions about it. Loading, writing and rewriting have
 * files of their own. */
#include "common/memory.h"
#include "server/journal/aof_state.h"
#include "server/sys/clock.h"
#include "server/sys/log.h"
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdlib.h>
#include <time.h>
#include <unistd.h>

struct aof *aof_create(
    const struct aof_options *options, struct journal *journal, struct error *error)
{
    struct aof *aof = memory_alloc_zeroed(1, sizeof *aof);
    if (!aof_files_open(&aof->files, options->dir, options->dirname, options->filename, error)) {
        free(aof);
        return NULL;
    }
    pthread_condattr_t attributes;
    pthread_condattr_init(&attributes);
    pthread_condattr_setclock(&attributes, CLOCK_MONOTONIC);
    pthread_cond_init(&aof->wake, &attributes);
    pthread_condattr_destroy(&attributes);
    pthread_cond_init(&aof->progress, NULL);
    pthread_mutex_init(&aof->mutex, NULL);
    pthread_mutex_init(&aof->files_mutex, NULL);
    pthread_mutex_init(&aof->writer_mutex, NULL);
    aof->journal = journal;
    aof->snapshot_runs = options->snapshot_runs;
    aof->gate = gate_create();
    aof->synced = gate_follower_add(aof->gate, GATE_OPEN);
    aof->reply_gate = gate_create();
    aof->safe = gate_follower_add(aof->reply_gate, GATE_OPEN);
    aof->writer.fd = -1;
    aof->rewrite_last = -1;
    aof_set_policy(aof, options->policy);
    aof_set_load_truncated(aof, options->load_truncated);
    aof_set_timestamps(aof, options->timestamps);
    aof_set_rdb_base(aof, options->rdb_base);
    aof_set_keeps_history(aof, options->keeps_history);
    return aof;
}

void aof_destroy(struct aof *aof)
{
    if (aof == NULL)
        return;
    gate_follower_remove(aof->synced);
    gate_destroy(aof->gate);
    gate_follower_remove(aof->safe);
    gate_destroy(aof->reply_gate);
    aof_manifest_free(&aof->manifest);
    aof_files_close(&aof->files);
    pthread_cond_destroy(&aof->wake);
    pthread_cond_destroy(&aof->progress);
    pthread_mutex_destroy(&aof->mutex);
    pthread_mutex_destroy(&aof->files_mutex);
    pthread_mutex_destroy(&aof->writer_mutex);
    free(aof);
}

bool aof_lock(struct aof *aof, struct error *error)
{
    return aof_files_lock(&aof->files, error);
}

/* Creates a base and an increment where they are missing, and adds them to the manifest. */
static bool aof_complete_files(struct aof *aof, struct error *error)
{
    struct aof_manifest next;
    aof_manifest_copy(&next, &aof->manifest);
    bool good = true, changed = false, rdb = atomic_load(&aof->rdb_base);
    if (next.count == 0) {
        const struct aof_file *file = aof_manifest_add_base(&next, aof->files.filename, rdb);
        good = aof_files_make_empty(&aof->files, file->name, rdb, error);
        int64_t size = aof_files_size(&aof->files, file->name);
        atomic_store(&aof->base_size, size);
        atomic_store(&aof->other_size, size);
        changed = true;
    }
    if (good && aof_manifest_last_increment(&next) == NULL) {
        const char *name = aof_manifest_add_increment(&next, aof->files.filename)->name;
        good = aof_files_make_empty(&aof->files, name, false, error);
        changed = true;
    }
    if (good && changed)
        good = aof_files_write(&aof->files, &next, error) == AOF_MANIFEST_WRITTEN;
    if (!good) {
        aof_manifest_free(&next);
        return false;
    }
    aof_manifest_free(&aof->manifest);
    aof->manifest = next;
    return true;
}

/* Opens the last increment, to append to it, and sets *size to its length in bytes. */
static bool aof_open_increment(struct aof *aof, int64_t *size, struct error *error)
{
    if (!aof_files_enter(&aof->files, true, error) ||
        !aof_files_read_once(&aof->files, &aof->manifest, error) || !aof_complete_files(aof, error))
        return false;
    const char *name = aof_manifest_last_increment(&aof->manifest)->name;
    *size = aof_files_size(&aof->files, name);
    aof->writer.fd = *size >= 0 ? openat(aof->files.fd, name, O_WRONLY | O_CLOEXEC) : -1;
    return aof->writer.fd >= 0 || aof_files_error(&aof->files, name, "cannot open the file", error);
}

static bool aof_start_threads(struct aof *aof, struct error *error)
{
    sigset_t all, before;
    pthread_mutex_lock(&aof->mutex); /* INFO may read these */
    aof->stop = aof->lost_on_stop = aof->woken = false;
    aof->rewrite = AOF_REWRITE_NONE;
    aof->rewrite_failures = 0;
    pthread_mutex_unlock(&aof->mutex);
    if (!aof_sync_open(&aof->writer.sync, aof_writer_wake, aof))
        return error_set(
            error, "cannot start a thread for the append-only file: %s", strerror(errno));
    sigfillset(&all); /* signals are for the main thread */
    pthread_sigmask(SIG_SETMASK, &all, &before);
    int failed = pthread_create(&aof->thread, NULL, aof_writer_run, aof);
    pthread_sigmask(SIG_SETMASK, &before, NULL);
    if (failed != 0) {
        aof_sync_close(&aof->writer.sync);
        return error_set(
            error, "cannot start a thread for the append-only file: %s", strerror(failed));
    }
    atomic_store(&aof->on, true);
    return true;
}

/* Continues the increment that aof_open_increment has opened. writer_mutex is held. */
static void aof_begin_writing(struct aof *aof, int64_t size)
{
    aof_writer_attach(aof);
    int64_t offset = atomic_load(&aof->written_offset);
    aof->writer.shift = offset - size;
    aof_differences_forget(aof);
    atomic_store(&aof->file_size, size);
    int64_t others = atomic_load(&aof->other_size) - size;
    atomic_store(&aof->other_size, others > 0 ? others : 0);
    atomic_store(&aof->first_rewrite, false);
    atomic_store(&aof->safe_offset, offset);
    gate_follower_set(aof->synced, offset);
    gate_follower_set(aof->safe, offset);
}

static void aof_end_writing(struct aof *aof)
{
    aof_writer_enter(aof);
    aof_writer_detach(aof);
    aof_writer_leave(aof);
    gate_follower_set(aof->synced, GATE_OPEN);
    gate_follower_set(aof->safe, GATE_OPEN);
}

bool aof_start(struct aof *aof, struct error *error)
{
    aof_writer_enter(aof);
    pthread_mutex_lock(&aof->files_mutex);
    int64_t size = 0;
    bool good = aof_open_increment(aof, &size, error);
    pthread_mutex_unlock(&aof->files_mutex);
    if (good)
        aof_begin_writing(aof, size);
    aof_writer_leave(aof);
    if (good && !aof_start_threads(aof, error)) {
        aof_end_writing(aof);
        good = false;
    }
    return good;
}

bool aof_start_with_rewrite(struct aof *aof, struct error *error)
{
    char kept[AOF_NAME_MAX + 1];
    pthread_mutex_lock(&aof->files_mutex);
    bool good = aof_files_reopen(&aof->files, &aof->manifest, error) &&
                aof_files_lock(&aof->files, error) &&
                aof_files_keep_unread(&aof->files, kept, error) &&
                aof_files_enter(&aof->files, true, error) &&
                aof_files_read_once(&aof->files, &aof->manifest, error);
    if (good)
        aof_files_delete_temporary(&aof->files);
    pthread_mutex_unlock(&aof->files_mutex);
    if (!good)
        return false;
    if (kept[0] != '\0')
        log_write(LOG_WARNING,
            "The append-only file in the directory %s was not loaded at startup. The directory was "
            "renamed to %s. To read the data, copy that directory into an empty one, and start a "
            "standalone slotd there with the same appendfilename and --appendonly yes "
            "--appenddirname %s",
            aof->files.dirname, kept, kept);
    atomic_store(&aof->first_rewrite, true);
    atomic_store(&aof->file_size, 0);
    atomic_store(&aof->other_size, 0);
    atomic_store(&aof->base_size, 0);
    return aof_start_threads(aof, error);
}

/* Tells the writer to stop once it has written all that the journal holds now. */
static void aof_request_stop(struct aof *aof, int limit_ms)
{
    pthread_mutex_lock(&aof->mutex);
    while (aof->rewrite == AOF_REWRITE_FINISHING || aof->rewrite == AOF_REWRITE_DISCARD)
        pthread_cond_wait(&aof->progress, &aof->mutex);
    aof->rewrite = AOF_REWRITE_NONE;
    aof->stop = true;
    aof->stop_offset = journal_offset(aof->journal);
    aof->stop_deadline = clock_monotonic_ms() + limit_ms;
    pthread_cond_broadcast(&aof->progress);
    pthread_cond_signal(&aof->wake);
    pthread_mutex_unlock(&aof->mutex);
}

static bool aof_may_be_damaged(const struct aof *aof)
{
    return aof_needs_rewrite(aof) && !atomic_load(&aof->first_rewrite);
}

bool aof_stop(struct aof *aof, int limit_ms, struct error *error)
{
    if (!aof_is_on(aof))
        return true;
    aof_request_stop(aof, limit_ms);
    pthread_join(aof->thread, NULL);
    aof_sync_close(&aof->writer.sync);
    int failure = aof_errno(aof);
    atomic_store(&aof->on, false);
    bool is_damaged = aof_may_be_damaged(aof);
    if (failure == 0 && !aof->lost_on_stop && !aof_needs_rewrite(aof)) {
        aof_writer_enter(aof);
        aof_differences_write_end(aof);
        aof_writer_leave(aof);
    }
    aof_end_writing(aof);
    atomic_store(&aof->first_rewrite, false);
    atomic_store(&aof->fsync_pending, false);
    pthread_mutex_lock(&aof->files_mutex);
    aof_files_delete_temporary(&aof->files);
    pthread_mutex_unlock(&aof->files_mutex);
    if (aof->lost_on_stop) {
        return error_set(error, "the latest writes are missing from the append-only file: %s",
            failure != 0 ? strerror(failure) : "writing them took too long");
    }
    return !is_damaged || error_set(error, "the append-only file may be damaged because of a disk "
                                           "error; check it with slotd-check-aof");
}

void aof_delete_history(struct aof *aof)
{
    pthread_mutex_lock(&aof->files_mutex);
    aof_rewrite_collect_history(aof);
    pthread_mutex_unlock(&aof->files_mutex);
}

bool aof_is_on(const struct aof *aof)
{
    return atomic_load_explicit(&aof->on, memory_order_relaxed);
}

bool aof_is_outside(const struct aof *aof, const char *dir)
{
    return aof_is_on(aof) && aof_files_are_outside(&aof->files, dir);
}

bool aof_is_gone(const struct aof *aof)
{
    return aof_is_on(aof) && aof_files_are_gone(&aof->files);
}

void aof_request_fsync(struct aof *aof)
{
    atomic_store(&aof->fsync_requested, true);
    aof_writer_wake(aof);
}

void aof_set_policy(struct aof *aof, enum config_fsync policy)
{
    atomic_store(&aof->policy, (int)policy);
    aof_writer_wake(aof); /* replies that waited for an fsync may go out now */
}

void aof_set_timestamps(struct aof *aof, bool timestamps)
{
    atomic_store(&aof->timestamps, timestamps);
}

/* Workers must not sleep, so with a delay only the writer's thread writes. */
void aof_set_write_delay(struct aof *aof, int us)
{
    atomic_store(&aof->write_delay_us, us);
    atomic_store(&aof->slow_until, us > 0 ? INT64_MAX : 0);
}

void aof_set_load_truncated(struct aof *aof, bool load_truncated)
{
    atomic_store(&aof->load_truncated, load_truncated);
}

void aof_set_rdb_base(struct aof *aof, bool rdb_base)
{
    atomic_store(&aof->rdb_base, rdb_base);
}

void aof_set_keeps_history(struct aof *aof, bool keeps_history)
{
    atomic_store(&aof->keeps_history, keeps_history);
}

struct gate *aof_reply_gate(const struct aof *aof)
{
    return aof->reply_gate;
}

struct gate *aof_gate(const struct aof *aof)
{
    return aof->gate;
}

bool aof_needs_rewrite(const struct aof *aof)
{
    return atomic_load(&aof->first_rewrite) ||
           atomic_load(&aof->possible_losses) != atomic_load(&aof->repaired_losses);
}

int64_t aof_synced_offset(const struct aof *aof)
{
    if (!aof_is_on(aof) || aof_needs_rewrite(aof))
        return -1;
    return atomic_load(&aof->synced_offset);
}

int aof_errno(const struct aof *aof)
{
    return atomic_load_explicit(&aof->error, memory_order_relaxed);
}

int aof_reply_errno(const struct aof *aof)
{
    int error = aof_errno(aof);
    return error == 0 && aof_may_be_damaged(aof) && atomic_load(&aof->policy) == CONFIG_FSYNC_ALWAYS
               ? EIO
               : error;
}

void aof_set_restart_failed(struct aof *aof, bool has_failed)
{
    atomic_store(&aof->restart_failed, has_failed);
}

bool aof_lacks_data(const struct aof *aof)
{
    if (!aof_is_on(aof))
        return atomic_load(&aof->restart_failed);
    if (!aof_needs_rewrite(aof))
        return false;
    if (aof_may_be_damaged(aof) && atomic_load(&aof->policy) == CONFIG_FSYNC_ALWAYS)
        return true;
    pthread_mutex_t *mutex = (pthread_mutex_t *)&aof->mutex;
    pthread_mutex_lock(mutex);
    bool failed = aof->rewrite_failures > 0;
    pthread_mutex_unlock(mutex);
    return failed;
}

/* Watches one offset at a time: when the file has reached it, the journal's current offset is
 * watched next. */
int64_t aof_waiting_ms(struct aof *aof)
{
    struct aof_watch *watch = &aof->watch;
    int64_t now = clock_monotonic_ms(), end = journal_offset(aof->journal);
    bool waits =
        aof_errno(aof) != 0 || aof_lacks_data(aof) || gate_highest(aof->reply_gate) < watch->offset;
    if (!waits || watch->offset > end) { /* a full sync may have set the journal back */
        watch->offset = end;
        watch->since = now;
    }
    return now - watch->since;
}

int64_t aof_lag(const struct aof *aof)
{
    if (!aof_is_on(aof) || !atomic_load_explicit(&aof->attached, memory_order_acquire))
        return 0;
    int64_t written = atomic_load_explicit(&aof->written_offset, memory_order_relaxed);
    int64_t lag = journal_offset(aof->journal) - written;
    return lag > 0 ? lag : 0;
}

void aof_info(const struct aof *aof, struct aof_info *info)
{
    pthread_mutex_t *mutex = (pthread_mutex_t *)&aof->mutex;
    bool on = aof_is_on(aof);
    pthread_mutex_lock(mutex);
    bool rewriting = aof->rewrite != AOF_REWRITE_NONE;
    *info = (struct aof_info){
        .on = on,
        .rewrite_in_progress = rewriting,
        .rewrite_scheduled_first = on && !rewriting && atomic_load(&aof->first_rewrite),
        .last_rewrite_ok = aof->rewrite_failures == 0,
        .last_write_ok = aof_errno(aof) == 0,
        .current_size = on ? atomic_load(&aof->other_size) + atomic_load(&aof->file_size) : 0,
        .base_size = on ? atomic_load(&aof->base_size) : 0,
        .pending_fsyncs = atomic_load(&aof->fsync_pending),
        .delayed_fsyncs = atomic_load(&aof->delayed_fsyncs),
        .last_rewrite_seconds = aof->rewrite_last,
        .current_rewrite_seconds =
            rewriting ? (clock_monotonic_ms() - aof->rewrite_since) / 1000 : -1,
        .rewrites = aof->rewrites,
        .rewrite_failures = aof->rewrite_failures,
        .written_offset = atomic_load(&aof->written_offset),
        .synced_offset = atomic_load(&aof->synced_offset),
        .buffer_length = aof_lag(aof),
    };
    pthread_mutex_unlock(mutex);
}

void aof_reset_stats(struct aof *aof)
{
    pthread_mutex_lock(&aof->mutex);
    aof->rewrites = 0;
    pthread_mutex_unlock(&aof->mutex);
    atomic_store(&aof->delayed_fsyncs, 0);
}
