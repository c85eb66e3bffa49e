/* A copy is named DBFILENAME.replaced-TIME, with a Unix time in milliseconds, so the order of the
 * names is that of their age. */
#include "server/persistence/rdb_copy.h"

#include "common/crc64.h"
#include "common/number.h"
#include "common/text.h"
#include "server/config/config.h"
#include "server/persistence/data_set.h"
#include "server/persistence/origin.h"
#include "server/snapshot/rdb_file.h"
#include "server/snapshot/snapshot_file.h"
#include "server/sys/clock.h"
#include "server/sys/log.h"
#include <dirent.h>
#include <errno.h>
#include <glob.h>
#include <limits.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

enum { NEWEST_COPIES = 3 /* that are kept */, TIME_DIGITS = 13 };

/* ---- INFO ---- */

/* The last copy with keys that this process has saved. */
static struct {
    pthread_mutex_t mutex; /* guards the rest */
    char file[RDB_COPY_NAME_MAX];
    uint64_t keys; /* 0: there is none */
    struct journal_history history;
    int64_t offset;
    int64_t saved_ms;    /* monotonic */
    int64_t previous_ms; /* the same for the copy before it; 0: there is none */
} last_copy = { .mutex = PTHREAD_MUTEX_INITIALIZER };

void rdb_copy_note(const char *name, uint64_t keys, const char *id, int64_t offset)
{
    pthread_mutex_lock(&last_copy.mutex);
    text_print(last_copy.file, sizeof last_copy.file, "%s", name);
    if (last_copy.keys > 0)
        last_copy.previous_ms = last_copy.saved_ms;
    last_copy.keys = keys;
    text_print(last_copy.history.id, sizeof last_copy.history.id, "%s", id);
    last_copy.offset = offset;
    last_copy.saved_ms = clock_monotonic_ms();
    pthread_mutex_unlock(&last_copy.mutex);
}

void rdb_copy_note_moved(const char *path, const char *name)
{
    pthread_mutex_lock(&last_copy.mutex);
    if (strcmp(last_copy.file, path) == 0 && name)
        text_print(last_copy.file, sizeof last_copy.file, "%s", name);
    else if (strcmp(last_copy.file, path) == 0)
        last_copy.keys = 0;
    pthread_mutex_unlock(&last_copy.mutex);
}

void rdb_copy_add_info(struct buffer *out)
{
    pthread_mutex_lock(&last_copy.mutex);
    if (last_copy.keys > 0)
        buffer_printf(out,
            "last_copy_file:%s\r\nlast_copy_keys:%llu\r\nlast_copy_replid:%s\r\n"
            "last_copy_offset:%lld\r\nlast_copy_seconds_ago:%lld\r\n",
            last_copy.file, (unsigned long long)last_copy.keys, last_copy.history.id,
            (long long)last_copy.offset,
            (long long)(clock_monotonic_ms() - last_copy.saved_ms) / 1000);
    if (last_copy.previous_ms != 0)
        buffer_printf(out, "previous_copy_seconds_ago:%lld\r\n",
            (long long)(clock_monotonic_ms() - last_copy.previous_ms) / 1000);
    pthread_mutex_unlock(&last_copy.mutex);
}

/* ---- The files ---- */

/* What the names of the copies begin with; the caller frees it. A dbfilename that leaves no room
 * for the rest is shortened. Its checksum then keeps apart the copies of nodes that share a
 * directory. */
static char *rdb_copy_prefix(void)
{
    enum {
        PREFIX_MAX = NAME_MAX - (sizeof ".replaced-1700000000000" RDB_FILE_SUFFIX - 1),
        CHECKSUM_LEN = sizeof "-0123456789abcdef" - 1,
    };
    char *path = config_text(CONFIG_DBFILENAME), start[PREFIX_MAX - CHECKSUM_LEN + 1];
    size_t len = strlen(path);
    if (len > PREFIX_MAX) {
        text_print(start, sizeof start, "%s", path);
        snprintf(path, len + 1, "%s-%016llx", start, (unsigned long long)crc64(0, path, len));
    }
    return path;
}

static void rdb_copy_name(char name[RDB_COPY_NAME_MAX], int64_t unix_ms)
{
    char *prefix = rdb_copy_prefix();
    snprintf(
        name, RDB_COPY_NAME_MAX, "%s.replaced-%0*lld", prefix, TIME_DIGITS, (long long)unix_ms);
    free(prefix);
}

/* The files of rdb_copy_save whose names have this suffix after the time, oldest first. The
 * caller frees them with globfree. */
static glob_t rdb_copy_find_all(const char *end)
{
    struct buffer pattern = {};
    glob_t copies = {};
    char *prefix = rdb_copy_prefix();
    for (const char *at = prefix; *at; at++)
        buffer_printf(&pattern, "\\%c", *at);
    buffer_append_text(&pattern, ".replaced-");
    for (int i = 0; i < TIME_DIGITS; i++)
        buffer_append_text(&pattern, "[0-9]");
    buffer_append_text(&pattern, end);
    buffer_terminate(&pattern);
    glob(pattern.data, 0, NULL, &copies);
    buffer_free(&pattern);
    free(prefix);
    return copies;
}

/* The name is the last in the order of all copies, even if the clock has been set back, or the
 * previous copy is from the same millisecond. */
static void rdb_copy_name_new(char name[RDB_COPY_NAME_MAX])
{
    glob_t copies = rdb_copy_find_all("");
    int64_t unix_ms = clock_unix_ms(), taken;
    for (size_t i = 0; i < copies.gl_pathc; i++)
        if (number_parse(bytes_of(strrchr(copies.gl_pathv[i], '-') + 1), &taken) &&
            taken >= unix_ms && taken < INT64_MAX)
            unix_ms = taken + 1;
    globfree(&copies);
    rdb_copy_name(name, unix_ms);
}

/* Returns the size in bytes, or -1 if stat fails. */
static off_t rdb_copy_file_size(const char *path)
{
    struct stat status;
    return stat(path, &status) == 0 ? status.st_size : -1;
}

static size_t rdb_copy_find_largest(const glob_t *files)
{
    size_t largest = 0;
    for (size_t i = 1; i < files->gl_pathc; i++)
        if (rdb_copy_file_size(files->gl_pathv[i]) > rdb_copy_file_size(files->gl_pathv[largest]))
            largest = i;
    return largest;
}

/* If a primary keeps crashing, the newest copies are nearly empty. So a copy that is more than twice
 * as large as every newer one stays, too. The sizes of such copies form a geometric series. */
static void rdb_copy_remove_old(const char *newest)
{
    glob_t copies = rdb_copy_find_all("");
    size_t largest = rdb_copy_find_largest(&copies);
    off_t newer = 0; /* the size of the largest newer copy that stays */
    for (size_t i = copies.gl_pathc; i-- > 1;) {
        const char *name = copies.gl_pathv[i];
        off_t size = rdb_copy_file_size(name);
        if (i + NEWEST_COPIES >= copies.gl_pathc || i == largest || size < 0 || size / 2 > newer ||
            strcmp(name, newest) == 0)
            newer = size > newer ? size : newer;
        else if (unlink(name) == 0)
            log_write(
                LOG_WARNING, "Deleted %s: there are at least %d newer copies", name, NEWEST_COPIES);
    }
    globfree(&copies);
}

void rdb_copy_remove_rests(void)
{
    glob_t copies = rdb_copy_find_all(RDB_FILE_SUFFIX);
    for (size_t i = 0; i < copies.gl_pathc; i++)
        unlink(copies.gl_pathv[i]);
    globfree(&copies);
}

/* A copy that is being written; `mutex` guards the rest. */
struct copy {
    pthread_mutex_t mutex;
    pthread_cond_t ended;
    bool done, ok;
    struct error *error;
};

static void rdb_copy_ended(void *context, const struct error *error)
{
    struct copy *copy = context;
    pthread_mutex_lock(&copy->mutex);
    copy->done = true;
    copy->ok = error == NULL;
    if (error)
        *copy->error = *error;
    pthread_cond_signal(&copy->ended);
    pthread_mutex_unlock(&copy->mutex);
}

bool rdb_copy_save(
    struct snapshotter *snapshotter, char name[RDB_COPY_NAME_MAX], struct error *error)
{
    struct copy copy = { PTHREAD_MUTEX_INITIALIZER, PTHREAD_COND_INITIALIZER, .error = error };
    rdb_copy_name_new(name);
    snapshotter_request(snapshotter, snapshot_file_create(&(struct snapshot_file_options){
                                         .path = name, .done = rdb_copy_ended, .context = &copy }));
    pthread_mutex_lock(&copy.mutex);
    while (!copy.done)
        pthread_cond_wait(&copy.ended, &copy.mutex);
    pthread_mutex_unlock(&copy.mutex);
    if (copy.ok)
        rdb_copy_remove_old(name);
    return copy.ok;
}

bool rdb_copy_adopt(const char *path, char name[RDB_COPY_NAME_MAX])
{
    rdb_copy_name_new(name);
    if (rename(path, name) != 0)
        return false;
    rdb_copy_remove_old(name);
    return true;
}

/* ---- The RDB file beside an append-only file ---- */

/* Whether the end of an append-only file has been cut off since then: see aof_files_cut. */
static bool rdb_copy_was_aof_cut_since(int64_t unix_ms)
{
    char *path = config_text(CONFIG_APPENDDIRNAME);
    DIR *directory = opendir(path);
    free(path);
    if (!directory)
        return false;
    bool found = false;
    struct stat status;
    for (struct dirent *file; !found && (file = readdir(directory));)
        found = strstr(file->d_name, ".cut-") &&
                fstatat(dirfd(directory), file->d_name, &status, 0) == 0 &&
                clock_ms_of(status.st_mtim) >= unix_ms;
    closedir(directory);
    return found;
}

/* Returns a reason to keep the RDB file based on replication offsets, or NULL. Only a full sync can
 * lower the offset, and it creates a new AOF base, so any file saved after the base is comparable. */
static const char *rdb_copy_compare_offsets(const struct origin *origin, bool is_newer)
{
    struct data_set_stream stream = data_set_aof_stream();
    int64_t end = data_set_aof_offset() >= 0 ? data_set_aof_offset() : data_set_synced_offset();
    int64_t base = data_set_named_time();
    bool is_same_stream = strcmp(stream.id, origin->id) == 0;
    if (end < 0 || (stream.id[0] == '\0' && origin->aof == ORIGIN_AOF_UNKNOWN))
        return NULL; /* other servers don't count the bytes of their append-only files */
    bool is_after_base = is_newer || origin->created > base ||
                         (is_same_stream && (stream.id[0] != '\0' || origin->created == base));
    if (origin->offset > end && is_after_base)
        return "has a higher replication offset";
    if (origin->offset < end && is_newer && origin->id[0] != '\0' && !is_same_stream)
        return "is newer, and is from another replication stream";
    return NULL;
}

/* Why the RDB file may have writes that the append-only file lacks; NULL: there is no sign of that.
 * The file's time alone is no such sign, because a shutdown saves it last. Sets *status if it
 * can be read. */
static const char *rdb_copy_find_reason(const char *path, struct stat *status)
{
    static const char unreadable[] = "could be newer, and slotd can't read it";
    if (stat(path, status) != 0)
        return errno == ENOENT ? NULL : unreadable;
    int64_t modified_ms = clock_ms_of(status->st_mtim);
    bool is_newer = modified_ms > data_set_current_ms();
    struct origin origin;
    struct error ignored;
    uint64_t keys = 0;
    if (!origin_read(path, &origin) && is_newer)
        return unreadable;
    if (is_newer && origin.aof == ORIGIN_AOF_OFF && origin.created >= data_set_named_time())
        return "was saved later, while the append-only file was disabled or incomplete";
    const char *reason = rdb_copy_compare_offsets(&origin, is_newer);
    if (reason ||
        !(is_newer || data_set_aof_may_be_truncated() || rdb_copy_was_aof_cut_since(modified_ms)))
        return reason;
    /* The number of keys precedes each database, so with several, the whole file must be read. */
    if (!data_set_check_rdb(path, data_set_count_databases() > 1, &keys, &ignored))
        return unreadable;
    return keys > data_set_count_keys() ? "has more keys" : NULL;
}

/* The name comes from the file's time, so that a further restart finds the same link. */
static bool rdb_copy_link(const char *path, const struct stat *status, char name[RDB_COPY_NAME_MAX])
{
    for (int64_t unix_ms = clock_ms_of(status->st_mtim);; unix_ms++) {
        struct stat taken;
        rdb_copy_name(name, unix_ms);
        if (lstat(name, &taken) != 0)
            return errno == ENOENT && (link(path, name) == 0 || rename(path, name) == 0);
        if (stat(name, &taken) == 0 && taken.st_ino == status->st_ino)
            return true;
    }
}

/* Reports no replication offset, because the node may reach it again with different writes. */
static void rdb_copy_report_kept(const char *name)
{
    struct error ignored;
    uint64_t keys = 0;
    data_set_check_rdb(name, data_set_count_databases() > 1, &keys, &ignored);
    pthread_mutex_lock(&last_copy.mutex);
    bool has_newer = last_copy.keys > 0; /* a snapshot that was received but not loaded */
    if (has_newer)
        last_copy.previous_ms = clock_monotonic_ms();
    pthread_mutex_unlock(&last_copy.mutex);
    if (keys > 0 && !has_newer)
        rdb_copy_note(name, keys, "", 0);
    rdb_copy_remove_old(name);
}

/* The append-only file is outdated if it was disabled for a while or shortened by a repair, or if
 * the node has crashed before the first rewrite after a full sync had ended. The next save would
 * then overwrite an RDB file that may be the only one with the data. */
bool rdb_copy_keep_newer_dump(struct error *error)
{
    char *path = config_text(CONFIG_DBFILENAME), name[RDB_COPY_NAME_MAX];
    struct stat status = { .st_mtim.tv_sec = clock_unix_ms() / 1000 };
    const char *reason = rdb_copy_find_reason(path, &status);
    bool ok = !reason || rdb_copy_link(path, &status, name);
    if (!ok) {
        error_set(error,
            "the append-only file may be outdated: %s %s. The next save would overwrite the RDB "
            "file, and a copy cannot be kept as %s (%s). Move the RDB file to a safe place and "
            "start slotd again",
            path, reason, name, strerror(errno));
    } else if (reason) {
        log_write(LOG_WARNING,
            "The append-only file was loaded, but may be outdated: %s %s. That file was kept as "
            "%s. In a cluster, slotctl restore FILE --missing recovers missing keys from it; "
            "this also brings back deleted keys. To restore the values of existing keys, too, use "
            "--replace instead, which overwrites later changes",
            path, reason, name);
        rdb_copy_report_kept(name);
    }
    free(path);
    return ok;
}
