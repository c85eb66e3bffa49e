/* Data is synced to the disk in steps while it is written: a single fsync at the end would keep the
 * disk busy for so long that the AOF could not be written. */
#include "server/snapshot/rdb_file.h"

#include "common/memory.h"
#include "server/sys/latency_events.h"
#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

enum { SYNC_STEP = 32 * 1024 * 1024, FILE_MODE = 0644 };

static void rdb_file_close(struct rdb_file *file)
{
    if (file->fd >= 0)
        close(file->fd);
    if (file->start >= 0)
        close(file->start);
    free(file->path);
    free(file->temporary);
    *file = (struct rdb_file){ .fd = -1, .start = -1 };
}

static char *rdb_file_temporary_name(const char *path, const char *suffix)
{
    const char *slash = strrchr(path, '/');
    int longest = (slash != NULL ? (int)(slash + 1 - path) : 0) + NAME_MAX - (int)strlen(suffix);
    size_t size = strlen(path) + strlen(suffix) + 1;
    char *name = memory_alloc(size);
    snprintf(name, size, "%.*s%s", longest, path, suffix);
    return name;
}

/* Opens and locks a temporary file. Returns -1 with errno, which is EWOULDBLOCK if another server
 * in the same directory is writing the file, or has just renamed it. */
static int rdb_file_open_locked(int at, const char *name, int flags)
{
    struct stat opened, named;
    int fd = openat(at, name, flags | O_CLOEXEC, FILE_MODE);
    if (fd < 0 ||
        ((flock(fd, LOCK_EX | LOCK_NB) == 0 || errno != EWOULDBLOCK) && fstat(fd, &opened) == 0 &&
            fstatat(at, name, &named, 0) == 0 && opened.st_ino == named.st_ino))
        return fd;
    close(fd);
    errno = EWOULDBLOCK;
    return -1;
}

static bool rdb_file_open_temporary(struct rdb_file *file)
{
    char suffix[32];
    file->fd = rdb_file_open_locked(file->start, file->temporary, O_RDWR | O_CREAT);
    if (file->fd < 0 && errno == EWOULDBLOCK) {
        snprintf(suffix, sizeof suffix, ".%d" RDB_FILE_SUFFIX, (int)getpid());
        free(file->temporary);
        file->temporary = rdb_file_temporary_name(file->path, suffix);
        file->fd = rdb_file_open_locked(file->start, file->temporary, O_RDWR | O_CREAT);
    }
    return file->fd >= 0 && (ftruncate(file->fd, 0) == 0 || errno == EINVAL /* a device */);
}

bool rdb_file_create(struct rdb_file *file, const char *path, struct error *error)
{
    *file = (struct rdb_file){ .path = memory_copy_text(path),
        .temporary = rdb_file_temporary_name(path, RDB_FILE_SUFFIX),
        .fd = -1,
        .start = open(".", O_PATH | O_CLOEXEC) };
    if (file->start >= 0 && rdb_file_open_temporary(file))
        return true;
    error_set(error, "cannot create %s: %s", file->temporary, strerror(errno));
    rdb_file_close(file);
    return false;
}

static bool rdb_file_write(void *context, struct bytes data, struct error *error)
{
    struct rdb_file *file = context;
    file->unsynced += data.len;
    while (data.len > 0) {
        ssize_t n = write(file->fd, data.data, data.len);
        if (n < 0 && errno == EINTR)
            continue;
        if (n < 0)
            return error_set(error, "cannot write %s: %s", file->temporary, strerror(errno));
        data = (struct bytes){ data.data + n, data.len - (size_t)n };
    }
    return file->unsynced < SYNC_STEP || rdb_file_sync(file, error);
}

struct rdb_sink rdb_file_sink(struct rdb_file *file)
{
    return (struct rdb_sink){ rdb_file_write, file };
}

static bool rdb_file_sync_folder(const struct rdb_file *file, struct error *error)
{
    char *copy = memory_copy_text(file->path);
    const char *folder = dirname(copy);
    int fd = openat(file->start, folder, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    bool ok = fd >= 0 && fsync(fd) == 0;
    if (!ok)
        error_set(error, "cannot sync the directory %s: %s", folder, strerror(errno));
    if (fd >= 0)
        close(fd);
    free(copy);
    return ok;
}

bool rdb_file_sync(struct rdb_file *file, struct error *error)
{
    file->unsynced = 0;
    return fdatasync(file->fd) == 0 ||
           error_set(error, "cannot sync %s: %s", file->temporary, strerror(errno));
}

bool rdb_file_commit(struct rdb_file *file, struct error *error)
{
    bool ok = fsync(file->fd) == 0;
    if (!ok)
        error_set(error, "cannot sync %s: %s", file->temporary, strerror(errno));
    if (ok && renameat(file->start, file->temporary, file->start, file->path) != 0)
        ok = error_set(
            error, "cannot rename %s to %s: %s", file->temporary, file->path, strerror(errno));
    if (!ok) {
        rdb_file_abandon(file);
        return false;
    }
    ok = rdb_file_sync_folder(file, error);
    rdb_file_close(file);
    return ok;
}

bool rdb_file_rename(const char *temporary, const char *path, struct error *error)
{
    int fd = open(temporary, O_RDONLY | O_CLOEXEC);
    if (fd < 0)
        return error_set(error, "cannot open %s: %s", temporary, strerror(errno));
    struct rdb_file file = { .fd = fd,
        .start = AT_FDCWD,
        .path = memory_copy_text(path),
        .temporary = memory_copy_text(temporary) };
    return rdb_file_commit(&file, error);
}

void rdb_file_abandon(struct rdb_file *file)
{
    int64_t begin = latency_event_begin();
    if (file->fd >= 0)
        unlinkat(file->start, file->temporary, 0);
    rdb_file_close(file); /* its blocks are not freed until now */
    latency_event_end("rdb-unlink-temp-file", begin);
}

void rdb_file_remove_rest(const char *path)
{
    char *name = rdb_file_temporary_name(path, RDB_FILE_SUFFIX);
    int fd = rdb_file_open_locked(AT_FDCWD, name, O_RDWR);
    if (fd >= 0 || (errno != EWOULDBLOCK && errno != ENOENT))
        unlink(name);
    if (fd >= 0)
        close(fd);
    free(name);
}

static ssize_t rdb_fd_read(void *context, void *to, size_t len, struct error *error)
{
    const int *fd = context;
    ssize_t n;
    do {
        n = read(*fd, to, len);
    } while (n < 0 && errno == EINTR);
    if (n < 0)
        error_set(error, "cannot read the file: %s", strerror(errno));
    return n;
}

struct rdb_source rdb_fd_source(int *fd)
{
    return (struct rdb_source){ rdb_fd_read, fd };
}

uint64_t rdb_fd_size(int fd)
{
    struct stat stat;
    off_t at = lseek(fd, 0, SEEK_CUR);
    if (fstat(fd, &stat) != 0 || !S_ISREG(stat.st_mode) || at < 0)
        return RDB_SIZE_UNKNOWN;
    return stat.st_size > at ? (uint64_t)(stat.st_size - at) : 0;
}
