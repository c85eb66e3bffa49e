/* A rewrite replaces all files by a new base, which holds the data at one offset of the journal,
 * and the increment that begins at that offset. It has three steps:
 *
 *     step     where                     what
 *     begin    while turns are stopped   remembers the offset
 *     switch   the writer's thread       fsyncs the old increment, creates the new one, writes a
 *                                        manifest with both; from here on the writer appends to
 *                                        the new one
 *     finish   the snapshot's thread     renames the base, writes a manifest with the new base
 *                                        and the new increment only, deletes the other files
 *
 * A crash before the last manifest leaves the old base and all increments, which together hold the
 * same data. The first rewrite after the AOF was turned on has no old files that are valid: its
 * increment has a temporary name until the last step. */
#include "server/journal/aof_state.h"
#include "server/sys/clock.h"
#include "server/sys/latency_events.h"
#include "server/sys/log.h"
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <unistd.h>

enum {
    BACKOFF_MS = 60 * 1000,
    BACKOFF_MAX_MS = 60 * 60 * 1000,
    BACKOFF_DOUBLINGS = 6,
    FIRST_PAUSE_MS = 5000, /* no client can write until the first rewrite has succeeded */
    KEPT_FILES_MAX = 3000, /* so that the manifest stays below AOF_MANIFEST_MAX */
};

bool aof_rewrite_begin(struct aof *aof, int64_t offset, int db, struct error *error)
{
    bool good = false;
    pthread_mutex_lock(&aof->mutex);
    if (!atomic_load(&aof->on) || aof->stop) {
        error_set(
            error, "the append-only file is disabled; enable it with CONFIG SET appendonly yes");
    } else if (aof->rewrite != AOF_REWRITE_NONE) {
        error_set(error, "a rewrite of the append-only file is already in progress");
    } else if (offset != journal_offset(aof->journal)) {
        error_set(error, "a rewrite of the append-only file must start at offset %lld, not at %lld",
            (long long)journal_offset(aof->journal), (long long)offset);
    } else {
        good = true;
        if (!atomic_load(&aof->attached))
            aof_writer_attach(aof);
        else
            journal_forget_db(aof->journal);
        aof->rewrite = AOF_REWRITE_REQUESTED;
        aof->rewrite_offset = offset;
        aof->rewrite_db = db;
        aof->rewrite_since = clock_monotonic_ms();
        aof->woken = true;
        pthread_cond_signal(&aof->wake);
    }
    pthread_mutex_unlock(&aof->mutex);
    return good;
}

const char *aof_rewrite_path(const struct aof *aof)
{
    return aof->files.base_path;
}

static void aof_rewrite_set_state(struct aof *aof, enum aof_rewrite_state state)
{
    pthread_mutex_lock(&aof->mutex);
    aof->rewrite = state;
    pthread_cond_broadcast(&aof->progress);
    pthread_mutex_unlock(&aof->mutex);
}

static bool aof_rewrite_has_state(struct aof *aof, enum aof_rewrite_state state)
{
    pthread_mutex_lock(&aof->mutex);
    bool has = aof->rewrite == state;
    pthread_mutex_unlock(&aof->mutex);
    return has;
}

/* Whether the old increment is complete. files_mutex is held. */
static bool aof_rewrite_switch_is_due(struct aof *aof)
{
    pthread_mutex_lock(&aof->mutex);
    bool due = aof->rewrite == AOF_REWRITE_REQUESTED &&
               journal_reader_offset(aof->writer.reader) == aof->rewrite_offset;
    pthread_mutex_unlock(&aof->mutex);
    return due;
}

/* Writes the manifest with the new increment. Negative: it failed, with errno. */
static int aof_rewrite_add_to_manifest(struct aof *aof, struct aof_manifest *next)
{
    struct error error;
    enum aof_write_result result = aof_files_write(&aof->files, next, &error);
    if (result == AOF_MANIFEST_KEPT)
        return -1;
    aof_manifest_free(&aof->manifest);
    aof->manifest = *next;
    *next = (struct aof_manifest){};
    return result == AOF_MANIFEST_WRITTEN ? 0 : -1;
}

/* A file is read with database 0 selected. The stream of a primary may have selected its database
 * long before. Returns false with errno. */
static bool aof_rewrite_write_select(const struct aof *aof, int fd)
{
    char db[16], text[64];
    if (aof->rewrite_db == JOURNAL_NO_DB)
        return true;
    int digits = snprintf(db, sizeof db, "%d", aof->rewrite_db);
    int len = snprintf(text, sizeof text, "*2\r\n$6\r\nSELECT\r\n$%d\r\n%s\r\n", digits, db);
    errno = ENOSPC; /* for a short write */
    return write(fd, text, (size_t)len) == len;
}

/* Creates the new increment and, except in the first rewrite, adds it to the manifest. Returns its
 * descriptor; negative: it failed, with errno. */
static int aof_rewrite_create_increment(struct aof *aof)
{
    bool first = atomic_load(&aof->first_rewrite);
    struct aof_manifest next;
    aof_manifest_copy(&next, &aof->manifest);
    const struct aof_file *file =
        first ? NULL : aof_manifest_add_increment(&next, aof->files.filename);
    const char *name = first ? aof->files.temporary_increment : file->name;
    int64_t seq = first ? 0 : file->seq;
    int fd = openat(aof->files.fd, name, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0644);
    if (fd >= 0 && (!aof_rewrite_write_select(aof, fd) ||
                       (!first && aof_rewrite_add_to_manifest(aof, &next) != 0))) {
        int saved = errno;
        close(fd);
        fd = -1;
        errno = saved;
    }
    if (fd >= 0) {
        aof->switched_seq = seq;
        aof->losses_at_switch = atomic_load(&aof->possible_losses);
    }
    int saved = errno;
    aof_manifest_free(&next);
    errno = saved;
    return fd;
}

static bool aof_rewrite_switch_files(struct aof *aof)
{
    struct aof_writer *writer = &aof->writer;
    if (writer->fd >= 0 && !aof_writer_sync(aof))
        return false;
    int fd = aof_rewrite_create_increment(aof);
    if (fd < 0) {
        aof_writer_fail(aof, &writer->write_error, errno, "start a new part of");
        return false;
    }
    int64_t offset = journal_reader_offset(writer->reader);
    if (writer->fd >= 0) {
        close(writer->fd);
        atomic_fetch_add(&aof->other_size, atomic_load(&aof->file_size));
    }
    writer->fd = fd;
    int64_t size = lseek(fd, 0, SEEK_CUR);
    writer->shift = offset - size;
    aof_differences_forget(aof);
    writer->boundary = offset;
    atomic_store(&aof->file_size, size);
    aof_rewrite_set_state(aof, AOF_REWRITE_SWITCHED);
    aof_writer_succeed(aof, &writer->write_error);
    return true;
}

bool aof_rewrite_switch(struct aof *aof)
{
    if (!aof_rewrite_has_state(aof, AOF_REWRITE_REQUESTED))
        return false;
    pthread_mutex_lock(&aof->files_mutex);
    bool switched = aof_rewrite_switch_is_due(aof) && aof_rewrite_switch_files(aof);
    pthread_mutex_unlock(&aof->files_mutex);
    return switched;
}

void aof_rewrite_discard(struct aof *aof)
{
    if (!aof_rewrite_has_state(aof, AOF_REWRITE_DISCARD))
        return;
    int64_t offset;
    int unimportant;
    (void)aof_sync_take(
        &aof->writer.sync, true, &offset, &unimportant); /* the file will be deleted */
    atomic_store(&aof->fsync_pending, false);
    aof_writer_detach(aof);
    pthread_mutex_lock(&aof->files_mutex);
    unlinkat(aof->files.fd, aof->files.temporary_increment, 0);
    pthread_mutex_unlock(&aof->files_mutex);
    aof_rewrite_set_state(aof, AOF_REWRITE_NONE);
}

/* The files that aof_rewrite_finish puts in place. */
struct replacement {
    struct aof_manifest manifest;
    char base[AOF_NAME_MAX + 1];
    char increment[AOF_NAME_MAX + 1]; /* empty: it already has its final name */
    int64_t base_size;
};

static void aof_rewrite_plan(struct aof *aof, struct replacement *next)
{
    const char *prefix = aof->files.filename;
    int64_t seq = aof->switched_seq;
    aof_manifest_copy(&next->manifest, &aof->manifest);
    snprintf(next->base, sizeof next->base, "%s",
        aof_manifest_add_base(&next->manifest, prefix, atomic_load(&aof->rdb_base))->name);
    next->increment[0] = '\0';
    if (atomic_load(&aof->first_rewrite)) {
        const struct aof_file *file = aof_manifest_add_increment(&next->manifest, prefix);
        snprintf(next->increment, sizeof next->increment, "%s", file->name);
        seq = file->seq;
    }
    aof_manifest_retire_increments(&next->manifest, seq);
}

/* fsyncs the base that the snapshot has written. */
static bool aof_rewrite_sync_base(struct aof *aof, struct replacement *next, struct error *error)
{
    const char *name = aof->files.temporary_base;
    int fd = openat(aof->files.fd, name, O_RDONLY | O_CLOEXEC);
    if (fd < 0)
        return aof_files_error(&aof->files, name, "cannot open the new base file", error);
    bool good = fsync(fd) == 0 || aof_files_error(&aof->files, name, "cannot sync the file", error);
    close(fd);
    next->base_size = aof_files_size(&aof->files, name);
    return good;
}

static bool aof_rewrite_rename(
    struct aof *aof, const char *from, const char *to, struct error *error)
{
    int64_t begin = latency_event_begin();
    bool renamed = renameat(aof->files.fd, from, aof->files.fd, to) == 0;
    latency_event_end("aof-rename", begin);
    return renamed || aof_files_error(&aof->files, from, "cannot rename the file", error);
}

/* Renames base and increment, then writes the manifest. */
static bool aof_rewrite_replace_files(
    struct aof *aof, struct replacement *next, struct error *error)
{
    struct aof_files *files = &aof->files;
    bool first = next->increment[0] != '\0';
    if (!aof_rewrite_sync_base(aof, next, error) ||
        !aof_rewrite_rename(aof, files->temporary_base, next->base, error))
        return false;
    if (!first || aof_rewrite_rename(aof, files->temporary_increment, next->increment, error)) {
        bool synced = fsync(files->fd) == 0 ||
                      aof_files_error(files, next->base, "cannot sync the directory", error);
        if (synced && aof_files_write(files, &next->manifest, error) != AOF_MANIFEST_KEPT)
            return true;
        if (first)
            aof_rewrite_rename(aof, next->increment, files->temporary_increment, NULL);
    }
    unlinkat(files->fd, next->base, 0);
    return false;
}

void aof_rewrite_collect_history(struct aof *aof)
{
    if (!atomic_load(&aof->keeps_history) || aof->manifest.count > KEPT_FILES_MAX)
        aof_files_delete_history(&aof->files, &aof->manifest);
}

/* The new files are in place: takes over their manifest and sizes, and deletes the old files. */
static void aof_rewrite_adopt_files(struct aof *aof, struct replacement *next)
{
    aof_manifest_free(&aof->manifest);
    aof->manifest = next->manifest;
    next->manifest = (struct aof_manifest){};
    atomic_store(&aof->base_size, next->base_size);
    atomic_store(&aof->other_size, next->base_size);
    pthread_mutex_lock(&aof->mutex);
    atomic_store(&aof->repaired_losses, aof->losses_at_switch);
    if (atomic_exchange(&aof->first_rewrite, false)) {
        gate_follower_set(aof->synced, atomic_load(&aof->synced_offset));
        gate_follower_set(aof->safe, atomic_load(&aof->safe_offset));
    } else if (!aof_needs_rewrite(aof)) { /* possible damage may have held them back */
        gate_follower_advance(aof->synced, atomic_load(&aof->synced_offset));
        gate_follower_advance(aof->safe, atomic_load(&aof->safe_offset));
    }
    pthread_mutex_unlock(&aof->mutex);
    aof_rewrite_collect_history(aof);
}

/* Waits until the writer has switched. True: the state is FINISHING now, and no other thread
 * changes the rewrite. */
static bool aof_rewrite_enter_finishing(struct aof *aof, struct error *error)
{
    pthread_mutex_lock(&aof->mutex);
    while (aof->rewrite == AOF_REWRITE_REQUESTED && atomic_load(&aof->error) == 0)
        pthread_cond_wait(&aof->progress, &aof->mutex);
    bool good = aof->rewrite == AOF_REWRITE_SWITCHED;
    if (good)
        aof->rewrite = AOF_REWRITE_FINISHING;
    else if (aof->rewrite == AOF_REWRITE_REQUESTED)
        error_set(
            error, "cannot write the append-only file: %s", strerror(atomic_load(&aof->error)));
    else
        error_set(error, "the append-only file was disabled, or the rewrite was aborted");
    pthread_mutex_unlock(&aof->mutex);
    return good;
}

bool aof_rewrite_finish(struct aof *aof, struct error *error)
{
    if (!aof_rewrite_enter_finishing(aof, error)) {
        aof_rewrite_abort(aof);
        return false;
    }
    struct replacement next;
    pthread_mutex_lock(&aof->files_mutex);
    aof_rewrite_plan(aof, &next);
    bool good = aof_rewrite_replace_files(aof, &next, error);
    if (good)
        aof_rewrite_adopt_files(aof, &next);
    aof_manifest_free(&next.manifest);
    pthread_mutex_unlock(&aof->files_mutex);
    if (!good) {
        aof_rewrite_set_state(aof, AOF_REWRITE_SWITCHED);
        aof_rewrite_abort(aof);
        return false;
    }
    pthread_mutex_lock(&aof->mutex);
    aof->rewrites++;
    aof->rewrite_failures = 0;
    aof->rewrite_last = (clock_monotonic_ms() - aof->rewrite_since) / 1000;
    aof->rewrite = AOF_REWRITE_NONE;
    pthread_cond_broadcast(&aof->progress);
    pthread_mutex_unlock(&aof->mutex);
    return true;
}

void aof_rewrite_note_loss(struct aof *aof)
{
    if (!aof_needs_rewrite(aof)) {
        log_write(LOG_WARNING, "The append-only file may be damaged, and will be rewritten. Don't "
                               "kill this node until the rewrite has succeeded");
        pthread_mutex_lock(&aof->mutex);
        aof->rewrite_failures = 0; /* earlier ones must not delay the repair */
        pthread_mutex_unlock(&aof->mutex);
    }
    atomic_fetch_add(&aof->possible_losses, 1);
}

/* Delays the next rewrite. aof->mutex is held. */
static void aof_rewrite_count_failure(struct aof *aof)
{
    enum { QUICK_REPAIRS = 12 };
    int64_t pause = BACKOFF_MS;
    for (int i = 0; i < aof->rewrite_failures && i < BACKOFF_DOUBLINGS; i++)
        pause *= 2;
    if (atomic_load(&aof->first_rewrite))
        pause = FIRST_PAUSE_MS;
    else if (aof_needs_rewrite(aof)) /* writes are refused, but each attempt adds an increment */
        pause = aof->rewrite_failures < QUICK_REPAIRS ? FIRST_PAUSE_MS : BACKOFF_MS;
    aof->rewrite_failures++;
    aof->rewrite_not_before =
        clock_monotonic_ms() + (pause < BACKOFF_MAX_MS ? pause : BACKOFF_MAX_MS);
}

void aof_rewrite_fail_early(struct aof *aof)
{
    pthread_mutex_lock(&aof->mutex);
    if (atomic_load(&aof->on))
        aof_rewrite_count_failure(aof);
    pthread_mutex_unlock(&aof->mutex);
}

void aof_rewrite_abort(struct aof *aof)
{
    pthread_mutex_lock(&aof->files_mutex); /* so the writer is not in the middle of its switch */
    pthread_mutex_lock(&aof->mutex);
    bool discard = atomic_load(&aof->first_rewrite);
    if (aof->rewrite == AOF_REWRITE_REQUESTED || aof->rewrite == AOF_REWRITE_SWITCHED) {
        aof->rewrite = discard ? AOF_REWRITE_DISCARD : AOF_REWRITE_NONE;
        aof->woken = true;
        pthread_cond_signal(&aof->wake);
        aof_rewrite_count_failure(aof);
    }
    pthread_mutex_unlock(&aof->mutex);
    unlinkat(aof->files.fd, aof->files.temporary_base, 0);
    pthread_mutex_unlock(&aof->files_mutex);
    pthread_mutex_lock(&aof->mutex);
    while (aof->rewrite == AOF_REWRITE_DISCARD)
        pthread_cond_wait(&aof->progress, &aof->mutex);
    pthread_mutex_unlock(&aof->mutex);
}

bool aof_rewrite_is_possible(const struct aof *aof)
{
    pthread_mutex_t *mutex = (pthread_mutex_t *)&aof->mutex;
    pthread_mutex_lock(mutex);
    bool possible = atomic_load(&aof->on) && aof->rewrite == AOF_REWRITE_NONE &&
                    (aof->rewrite_failures == 0 || clock_monotonic_ms() >= aof->rewrite_not_before);
    pthread_mutex_unlock(mutex);
    return possible;
}

bool aof_rewrite_is_due(const struct aof *aof, int percentage, int64_t min_size)
{
    if (!aof_rewrite_is_possible(aof))
        return false;
    if (aof_needs_rewrite(aof))
        return true;
    int64_t size = atomic_load(&aof->other_size) + atomic_load(&aof->file_size);
    int64_t base = atomic_load(&aof->base_size);
    if (atomic_load(&aof->fsync_pending)) /* a rewrite would stall replies: double the threshold */
        size /= 2;
    base = base > 0 ? base : 1;
    return percentage > 0 && size >= min_size && (size - base) * 100 / base >= percentage;
}
