/* The writer follows the journal like any reader, and writes the bytes into the increment in
 * batches, directly from the journal's memory. The journal offset determines the place in the file.
 *
 * It has two readers. `reader` is at the next byte to write. `keeper` is at the last byte that is
 * known to be on disk, so the journal keeps everything in between. After a failed fsync the kernel
 * may drop pages that it could not write, and a second fsync would succeed; therefore the bytes
 * from the keeper on are written again, in place. If there are too many to keep (everysec under
 * heavy load), the file may have lost bytes, and a rewrite is due.
 *
 * If a write fails in the middle of a command, the file is truncated to the end of the last
 * complete one. While the disk fails nothing is lost: the journal keeps the bytes, the gate stays
 * closed, and the writer tries again once per second.
 *
 * Except under appendfsync always, the workers write most batches themselves (aof_turn.c), and a
 * second thread runs the fsyncs. The writer's thread writes what others append, such as the stream
 * of a primary, and everything while the disk is slow. It sleeps a little after a small batch,
 * because larger ones cost less, but not while clients may be waiting for it. */
#include "server/journal/aof_state.h"
#include "server/journal/journal_substitutes.h"
#include "server/sys/clock.h"
#include "server/sys/latency_events.h"
#include "server/sys/log.h"
#include "server/sys/thread.h"
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <time.h>
#include <unistd.h>

enum {
    VIEWS = 64,                 /* of a batch: about 4 MB, more with large values */
    KEEP_MAX = 8 * 1024 * 1024, /* bytes kept in memory that are written but not fsynced */
    RETRY_MS = 1000,
    TICK_MS = 1000,
    REST_MS = 1,              /* between batches, without always */
    LARGE_BATCH = 128 * 1024, /* bytes of a batch after which the writer does not sleep */
};

void aof_writer_wake(void *context)
{
    struct aof *aof = context;
    pthread_mutex_lock(&aof->mutex);
    aof->woken = true;
    pthread_cond_signal(&aof->wake);
    pthread_mutex_unlock(&aof->mutex);
}

void aof_writer_enter(struct aof *aof)
{
    atomic_store(&aof->writer_busy, true); /* workers need not try */
    pthread_mutex_lock(&aof->writer_mutex);
}

void aof_writer_leave(struct aof *aof)
{
    pthread_mutex_unlock(&aof->writer_mutex);
    atomic_store(&aof->writer_busy, false);
}

void aof_writer_attach(struct aof *aof)
{
    struct aof_writer *writer = &aof->writer;
    journal_keep_substitutes(aof->journal, true);
    writer->reader = journal_reader_open(aof->journal, JOURNAL_NOW, aof_writer_wake, aof);
    int64_t offset = journal_reader_offset(writer->reader);
    writer->keeper = journal_reader_open(aof->journal, offset, NULL, NULL);
    writer->boundary = offset;
    atomic_store(&aof->written_offset, offset);
    atomic_store(&aof->synced_offset, offset);
    atomic_store(&aof->safe_offset, offset);
    atomic_store(&aof->attached, true);
}

void aof_writer_detach(struct aof *aof)
{
    struct aof_writer *writer = &aof->writer;
    journal_reader_close(writer->reader);
    journal_reader_close(writer->keeper);
    writer->reader = writer->keeper = NULL;
    journal_keep_substitutes(aof->journal, false);
    if (writer->fd >= 0)
        close(writer->fd);
    writer->fd = -1;
    writer->retry_at = 0;
    writer->write_error = writer->sync_error = 0;
    pthread_mutex_lock(&aof->mutex);
    atomic_store(&aof->error, 0);
    atomic_store(&aof->attached, false);
    pthread_mutex_unlock(&aof->mutex);
}

static void aof_writer_publish_error(struct aof *aof)
{
    struct aof_writer *writer = &aof->writer;
    int error = writer->write_error != 0 ? writer->write_error : writer->sync_error;
    pthread_mutex_lock(&aof->mutex);
    atomic_store(&aof->error, error);
    pthread_cond_broadcast(&aof->progress);
    pthread_mutex_unlock(&aof->mutex);
    gate_wake_all(aof->reply_gate); /* clients get an error instead of waiting */
}

void aof_writer_fail(struct aof *aof, int *kind, int error, const char *what)
{
    if (*kind != error) {
        log_write(LOG_WARNING,
            "Cannot %s the append-only file: %s. Writes from clients are rejected until this "
            "succeeds; slotd tries again every second",
            what, strerror(error));
    }
    *kind = error;
    aof->writer.retry_at = clock_monotonic_ms() + RETRY_MS;
    aof_writer_publish_error(aof);
}

void aof_writer_succeed(struct aof *aof, int *kind)
{
    if (*kind != 0) {
        *kind = 0;
        aof_writer_publish_error(aof);
        if (atomic_load(&aof->error) == 0) {
            aof->writer.retry_at = 0;
            log_write(LOG_NOTICE, "The append-only file can be written again");
        }
    }
}

void aof_writer_release_replies(struct aof *aof)
{
    pthread_mutex_lock(&aof->mutex);
    bool is_always = atomic_load(&aof->policy) == CONFIG_FSYNC_ALWAYS;
    int64_t offset = is_always ? atomic_load(&aof->synced_offset) : aof->writer.boundary;
    if (offset > atomic_load(&aof->safe_offset))
        atomic_store(&aof->safe_offset, offset);
    if (is_always ? !aof_needs_rewrite(aof) : !atomic_load(&aof->first_rewrite))
        gate_follower_advance(aof->safe, offset);
    pthread_mutex_unlock(&aof->mutex);
}

/* Everything before the offset is on disk. */
static void aof_writer_set_synced(struct aof *aof, int64_t offset)
{
    struct journal_reader *keeper = aof->writer.keeper;
    int64_t kept = journal_reader_offset(keeper);
    if (offset > kept)
        journal_reader_advance(keeper, (size_t)(offset - kept));
    aof_differences_settle(aof, offset);
    pthread_mutex_lock(&aof->mutex);
    atomic_store(&aof->synced_offset, offset);
    if (!aof_needs_rewrite(aof))
        gate_follower_advance(aof->synced, offset);
    pthread_mutex_unlock(&aof->mutex);
    aof_writer_release_replies(aof);
}

/* Moves the reader back to an offset that the keeper still holds in memory. */
static bool aof_writer_step_back(struct aof *aof, int64_t offset)
{
    struct aof_writer *writer = &aof->writer;
    struct journal_reader *back = journal_reader_open(aof->journal, offset, aof_writer_wake, aof);
    if (back == NULL)
        return false;
    journal_reader_close(writer->reader);
    writer->reader = back;
    writer->boundary = writer->boundary < offset ? writer->boundary : offset;
    if (aof_differences_take_back(writer, offset) &&
        ftruncate(writer->fd, offset - writer->shift) != 0)
        aof_rewrite_note_loss(aof);
    atomic_store(&aof->written_offset, offset);
    atomic_store(&aof->file_size, offset - writer->shift);
    return true;
}

static void aof_writer_sync_failed(struct aof *aof, int error)
{
    struct aof_writer *writer = &aof->writer;
    int64_t kept = journal_reader_offset(writer->keeper);
    aof_writer_fail(aof, &writer->sync_error, error, "sync");
    if (!aof_differences_write_again(aof) || kept > atomic_load(&aof->synced_offset))
        aof_rewrite_note_loss(aof);
}

/* Takes the result of the fsync thread, if there is one. False: the fsync failed. */
static bool aof_writer_collect_sync(struct aof *aof, bool wait)
{
    struct aof_writer *writer = &aof->writer;
    int64_t offset;
    int error;
    if (!aof_sync_take(&writer->sync, wait, &offset, &error))
        return true;
    atomic_store(&aof->fsync_pending, false);
    if (error != 0) {
        aof_writer_sync_failed(aof, error);
        return false;
    }
    aof_writer_set_synced(aof, offset);
    aof_writer_succeed(aof, &writer->sync_error);
    return true;
}

static bool aof_writer_is_dirty(const struct aof *aof)
{
    return journal_reader_offset(aof->writer.reader) > atomic_load(&aof->synced_offset);
}

bool aof_writer_sync(struct aof *aof)
{
    struct aof_writer *writer = &aof->writer;
    if (!aof_writer_collect_sync(aof, true))
        return false;
    if (!aof_writer_is_dirty(aof))
        return true;
    int64_t begin = latency_event_begin();
    if (fdatasync(writer->fd) != 0) {
        aof_writer_sync_failed(aof, errno);
        return false;
    }
    if (atomic_load(&aof->policy) == CONFIG_FSYNC_ALWAYS)
        latency_event_end("aof-fsync-always", begin);
    aof_writer_set_synced(aof, journal_reader_offset(writer->reader));
    aof_writer_succeed(aof, &writer->sync_error);
    return true;
}

static void aof_writer_write_failed(struct aof *aof, int error)
{
    struct aof_writer *writer = &aof->writer;
    int64_t end = journal_reader_offset(writer->reader);
    if (end > writer->boundary && writer->boundary >= journal_reader_offset(writer->keeper) &&
        ftruncate(writer->fd, writer->boundary - writer->shift) == 0)
        aof_writer_step_back(aof, writer->boundary);
    aof_writer_fail(aof, &writer->write_error, error, "write");
}

/* Moves the keeper forward if it holds too much memory, but not into the middle of a substitute:
 * the file has no place for that. */
static void aof_writer_limit_kept(struct aof *aof)
{
    struct aof_writer *writer = &aof->writer;
    int64_t kept = journal_reader_offset(writer->keeper);
    int64_t least = journal_reader_offset(writer->reader) - KEEP_MAX;
    if (least <= kept || atomic_load(&aof->policy) == CONFIG_FSYNC_ALWAYS)
        return;
    const struct journal_substitute *substitute = journal_next_substitute(aof->journal, least);
    if (substitute && substitute->start < least)
        least = substitute->end;
    journal_reader_advance(writer->keeper, (size_t)(least - kept));
    aof_differences_settle(aof, least);
}

void aof_writer_advance(struct aof *aof, size_t len)
{
    struct aof_writer *writer = &aof->writer;
    journal_reader_advance(writer->reader, len);
    int64_t offset = journal_reader_offset(writer->reader);
    atomic_store(&aof->written_offset, offset);
    atomic_store(&aof->file_size, offset - writer->shift);
}

void aof_writer_complete(struct aof *aof)
{
    aof->writer.boundary = journal_reader_offset(aof->writer.reader);
    aof_writer_release_replies(aof);
    aof_writer_limit_kept(aof);
}

void aof_writer_note_latency(const struct aof *aof, int64_t begin)
{
    const char *event = "aof-write-alone";
    if (atomic_load(&aof->fsync_pending))
        event = "aof-write-pending-fsync";
    else if (aof->snapshot_runs && aof->snapshot_runs())
        event = "aof-write-active-child";
    latency_event_end(event, begin);
    latency_event_end("aof-write", begin);
}

/* Removes the first `len` bytes from the views. */
static void aof_writer_skip_views(struct iovec **views, size_t *count, size_t len)
{
    while (*count > 0 && len >= (*views)->iov_len) {
        len -= (*views)->iov_len;
        (*views)++;
        (*count)--;
    }
    if (*count > 0) {
        (*views)->iov_base = (char *)(*views)->iov_base + len;
        (*views)->iov_len -= len;
    }
}

static bool aof_writer_write_views(struct aof *aof, struct iovec *views, size_t count)
{
    struct aof_writer *writer = &aof->writer;
    while (count > 0) {
        int64_t place = journal_reader_offset(writer->reader) - writer->shift;
        ssize_t written = pwritev(writer->fd, views, (int)count, place);
        if (written < 0 && errno == EINTR)
            continue;
        if (written <= 0) {
            aof_writer_write_failed(aof, written < 0 ? errno : ENOSPC);
            return false;
        }
        aof_writer_advance(aof, (size_t)written);
        aof_writer_skip_views(&views, &count, (size_t)written);
    }
    return true;
}

/* The offset at which the present increment ends; INT64_MAX: no rewrite has been requested. */
static int64_t aof_writer_increment_end(struct aof *aof)
{
    pthread_mutex_lock(&aof->mutex);
    int64_t end = aof->rewrite == AOF_REWRITE_REQUESTED ? aof->rewrite_offset : INT64_MAX;
    pthread_mutex_unlock(&aof->mutex);
    return end;
}

/* Shortens the views to `room` bytes. Returns how many are left. */
static size_t aof_writer_limit_views(struct iovec *views, size_t count, int64_t room)
{
    for (size_t i = 0; i < count; i++) {
        if (room <= (int64_t)views[i].iov_len) {
            views[i].iov_len = (size_t)room;
            return room > 0 ? i + 1 : i;
        }
        room -= (int64_t)views[i].iov_len;
    }
    return count;
}

/* Writes one batch, which ends at a position or where a substitute begins, or one substitute.
 * Returns the number of journal bytes covered; 0: there was nothing to write, or it failed. */
static size_t aof_writer_write_batch(struct aof *aof)
{
    struct aof_writer *writer = &aof->writer;
    struct iovec views[VIEWS];
    int64_t start = journal_reader_offset(writer->reader);
    size_t count = journal_reader_peek(writer->reader, views, VIEWS);
    int64_t increment_end = aof_writer_increment_end(aof), end = increment_end;
    const struct journal_substitute *substitute = journal_next_substitute(aof->journal, start);
    bool replaced = substitute && substitute->start == start, whole = count < VIEWS || replaced;
    if (substitute && !replaced && substitute->start < end)
        end = substitute->start;
    int64_t position = aof_differences_next_position(aof);
    if (position > start && position < end)
        end = position;
    count = aof_writer_limit_views(views, count, end - start);
    if (count == 0) {
        /* The failure concerned the new increment of a rewrite that has since been aborted. */
        if (increment_end == INT64_MAX)
            aof_writer_succeed(aof, &writer->write_error);
        return 0;
    }
    int64_t begin = latency_event_begin();
    int delay = atomic_load(&aof->write_delay_us);
    if (delay > 0)
        usleep((useconds_t)delay);
    if ((!replaced && !aof_differences_write_timestamp(aof)) ||
        !aof_differences_write_position(aof) ||
        (replaced && !aof_differences_write_substitute(aof, substitute))) {
        aof_writer_fail(aof, &writer->write_error, errno, "write");
        return 0;
    }
    if (!replaced && !aof_writer_write_views(aof, views, count))
        return 0;
    aof_writer_note_latency(aof, begin);
    aof_writer_succeed(aof, &writer->write_error);
    end = journal_reader_offset(writer->reader);
    if (whole)
        aof_writer_complete(aof);
    else
        aof_writer_limit_kept(aof);
    if (atomic_load(&aof->policy) == CONFIG_FSYNC_ALWAYS)
        aof_writer_sync(aof);
    return (size_t)(end - start);
}

/* Once per second, and for aof_request_fsync. */
static void aof_writer_tick(struct aof *aof)
{
    struct aof_writer *writer = &aof->writer;
    enum config_fsync policy = (enum config_fsync)atomic_load(&aof->policy);
    if (writer->fd < 0 || !aof_writer_is_dirty(aof))
        return;
    if (policy == CONFIG_FSYNC_NO && writer->sync_error == 0)
        return;
    if (!aof_sync_is_idle(&writer->sync)) {
        atomic_fetch_add(&aof->delayed_fsyncs, 1);
        return;
    }
    atomic_store(&aof->fsync_pending, true);
    aof_sync_start(&writer->sync, writer->fd, journal_reader_offset(writer->reader));
}

static bool aof_writer_is_attached(const struct aof *aof)
{
    return atomic_load(&aof->attached);
}

static bool aof_writer_check_cut(struct aof *aof)
{
    struct aof_writer *writer = &aof->writer;
    if (!journal_reader_is_cut(writer->reader))
        return false;
    if (writer->write_error != ESTALE) {
        aof_rewrite_note_loss(aof);
        aof_writer_fail(aof, &writer->write_error, ESTALE, "write all changes to");
    }
    return true;
}

/* Does the work that is due now. True: call it again at once, there may be more. */
static bool aof_writer_step(struct aof *aof, int64_t now, size_t *batch)
{
    struct aof_writer *writer = &aof->writer;
    *batch = 0;
    aof_rewrite_discard(aof);
    if (!aof_writer_is_attached(aof) || aof_writer_check_cut(aof))
        return false;
    aof_writer_collect_sync(aof, false);
    aof_writer_release_replies(aof); /* the policy may have changed */
    bool is_requested = atomic_exchange(&aof->fsync_requested, false) && writer->sync_error == 0 &&
                        aof_sync_is_idle(&writer->sync);
    if (now >= writer->tick_at || is_requested) {
        writer->tick_at = now + TICK_MS;
        aof_writer_tick(aof);
    }
    if (now < writer->retry_at)
        return false;
    bool switched = aof_rewrite_switch(aof);
    if (writer->fd >= 0)
        *batch = aof_writer_write_batch(aof);
    return switched || *batch > 0;
}

/* Sleeps until `until`, or until the AOF is stopped or (unless `rest`) the writer is woken. Workers
 * may write meanwhile. */
static void aof_writer_sleep_until(struct aof *aof, int64_t until, bool rest)
{
    aof_writer_leave(aof);
    pthread_mutex_lock(&aof->mutex);
    bool stop = aof->stop;
    until = stop && aof->stop_deadline < until ? aof->stop_deadline : until;
    struct timespec at = { .tv_sec = until / 1000, .tv_nsec = until % 1000 * 1000000 };
    int failed = 0;
    while (failed == 0 && aof->stop == stop && (rest || !aof->woken))
        failed = pthread_cond_timedwait(&aof->wake, &aof->mutex, &at);
    aof->woken = false;
    pthread_mutex_unlock(&aof->mutex);
    aof_writer_enter(aof);
}

/* Waits for new bytes, the next tick or the next retry. */
static void aof_writer_wait(struct aof *aof, int64_t now)
{
    struct aof_writer *writer = &aof->writer;
    int64_t until = writer->tick_at > now ? writer->tick_at : now + TICK_MS;
    if (now < writer->retry_at)
        until = writer->retry_at < until ? writer->retry_at : until;
    else if (aof_writer_is_attached(aof) && !journal_reader_wait(writer->reader) &&
             writer->fd >= 0 && !journal_reader_is_cut(writer->reader) &&
             journal_reader_offset(writer->reader) < aof_writer_increment_end(aof))
        return;
    aof_writer_sleep_until(aof, until, false);
}

/* Whether the writer's thread ends: it has been told to stop, and has written everything or has no
 * time left. A disk that is slow, but has accepted the last batch, gets all the time it needs. */
static bool aof_writer_is_finished(struct aof *aof, int64_t now, bool has_progressed)
{
    pthread_mutex_lock(&aof->mutex);
    bool stop = aof->stop;
    int64_t deadline = aof->stop_deadline, offset = aof->stop_offset;
    pthread_mutex_unlock(&aof->mutex);
    struct aof_writer *writer = &aof->writer;
    if (!stop)
        return false;
    if (!aof_writer_is_attached(aof) || writer->fd < 0 || journal_reader_is_cut(writer->reader))
        return true;
    bool written = journal_reader_offset(writer->reader) >= offset;
    if (written && now >= writer->retry_at && aof_writer_sync(aof))
        return true;
    if (now < deadline || (has_progressed && atomic_load(&aof->error) == 0))
        return false;
    pthread_mutex_lock(&aof->mutex);
    aof->lost_on_stop = true;
    pthread_mutex_unlock(&aof->mutex);
    return true;
}

/* Whether no client waits for what this thread writes. */
static bool aof_writer_may_rest(const struct aof *aof, int64_t now)
{
    return atomic_load(&aof->policy) != CONFIG_FSYNC_ALWAYS && !atomic_load(&aof->fsync_pending) &&
           atomic_load(&aof->slow_until) <= now * 1000;
}

void *aof_writer_run(void *context)
{
    struct aof *aof = context;
    thread_enter("aof-writer", THREAD_SERVER);
    int64_t now = clock_monotonic_ms();
    aof_writer_enter(aof);
    aof->writer.tick_at = now + TICK_MS;
    for (bool more = true; !aof_writer_is_finished(aof, now, more);) {
        size_t batch;
        more = aof_writer_step(aof, now, &batch);
        if (!more)
            aof_writer_wait(aof, now);
        else if (batch < LARGE_BATCH && aof_writer_may_rest(aof, now))
            aof_writer_sleep_until(aof, now + REST_MS, true);
        now = clock_monotonic_ms();
    }
    aof_writer_leave(aof);
    return NULL;
}
