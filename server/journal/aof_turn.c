/* At the end of a turn a worker writes the part of the journal that is not in the file yet: its own
 * commands, and those of other workers that have arrived meanwhile. One write() for all of them
 * costs little compared with the replies that are sent next, and no thread has to be woken. So all
 * replies can go out at once, and none of them promises what kill -9 would undo.
 *
 * A write to the page cache takes microseconds, but not always: during an fsync, or if the disk is
 * slower than the writes, the kernel may block the writing thread. Then only the writer's thread
 * writes, and the replies wait at the gate. So a worker, which has other clients to serve, never
 * waits longer than one slow write. It does not wait for the write of another worker either, beyond
 * the time that a normal one takes. */
#include "server/journal/aof_state.h"
#include "server/journal/journal_substitutes.h"
#include "server/sys/clock.h"
#include "server/sys/latency_events.h"
#include "server/sys/thread.h"
#include <errno.h>

enum {
    VIEWS = 24,   /* of the journal's blocks: more than 1 MB is left to the writer's thread */
    SPINS = 2000, /* a few microseconds: about as long as a write takes */
    SLOW_US = 3000,
    SLOW_PAUSE_US = 1000 * 1000,
};

/* Whether a write should return at once. */
static bool aof_turn_is_disk_free(const struct aof *aof)
{
    return !atomic_load_explicit(&aof->fsync_pending, memory_order_relaxed) &&
           aof_errno(aof) == 0 &&
           atomic_load_explicit(&aof->policy, memory_order_relaxed) != CONFIG_FSYNC_ALWAYS;
}

/* Takes writer_mutex, unless another thread holds it for longer than a write takes. */
static bool aof_turn_enter(struct aof *aof)
{
    for (int i = 0; i < SPINS; i++) {
        if (atomic_load_explicit(&aof->writer_busy, memory_order_relaxed))
            return false;
        if (pthread_mutex_trylock(&aof->writer_mutex) == 0)
            return true;
        thread_spin_pause();
    }
    return false;
}

/* Whether the journal's next bytes belong into the present increment, and writing has not
 * failed. */
static bool aof_turn_can_write(struct aof *aof)
{
    pthread_mutex_lock(&aof->mutex);
    bool can = atomic_load(&aof->attached) && aof->rewrite != AOF_REWRITE_REQUESTED &&
               aof->rewrite != AOF_REWRITE_DISCARD;
    pthread_mutex_unlock(&aof->mutex);
    return can && aof->writer.fd >= 0 && aof->writer.retry_at == 0 && aof_turn_is_disk_free(aof);
}

/* Writes once. Any remaining bytes, and any error, are left to the writer's thread. */
static void aof_turn_write(struct aof *aof)
{
    struct aof_writer *writer = &aof->writer;
    struct iovec views[VIEWS];
    size_t count = journal_reader_peek(writer->reader, views, VIEWS), len = 0;
    if (count == 0 || count == VIEWS ||
        journal_next_substitute(aof->journal, journal_reader_offset(writer->reader)) ||
        !aof_differences_write_timestamp(aof) || !aof_differences_write_position(aof) ||
        writer->next_position != INT64_MAX)
        return;
    for (size_t i = 0; i < count; i++)
        len += views[i].iov_len;
    int64_t place = journal_reader_offset(writer->reader) - writer->shift;
    int64_t begin = latency_event_begin();
    ssize_t written = pwritev(writer->fd, views, (int)count, place);
    if (written <= 0)
        return;
    aof_writer_note_latency(aof, begin);
    aof_writer_advance(aof, (size_t)written);
    if ((size_t)written == len)
        aof_writer_complete(aof);
}

void aof_write_turn(struct aof *aof)
{
    if (!aof_is_on(aof) || gate_highest(aof->reply_gate) >= journal_offset(aof->journal) ||
        !aof_turn_is_disk_free(aof))
        return;
    int64_t now = clock_monotonic_us();
    if (now < atomic_load_explicit(&aof->slow_until, memory_order_relaxed) || !aof_turn_enter(aof))
        return;
    if (aof_turn_can_write(aof))
        aof_turn_write(aof);
    pthread_mutex_unlock(&aof->writer_mutex);
    int64_t end = clock_monotonic_us();
    if (end - now > SLOW_US)
        atomic_store(&aof->slow_until, end + SLOW_PAUSE_US);
}
