/* One rename decides which files make up the AOF: that of the manifest. So new files are put in
 * place, and the directory is fsynced, before the manifest that names them is written; old files
 * are deleted after that. */
#include "server/journal/aof_files.h"
#include "common/memory.h"
#include "common/path.h"
#include "common/slot.h"
#include "server/sys/clock.h"
#include "server/sys/log.h"
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <fnmatch.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/sendfile.h>
#include <sys/stat.h>
#include <unistd.h>

/* An RDB file of version 10 without keys: magic, end, and a checksum of zero (not checked). */
static const char EMPTY_RDB[] = "REDIS0010\xff\0\0\0\0\0\0\0";
enum { EMPTY_RDB_LEN = 9 + 1 + 8 };
enum { SELECT_MAX = 33 }; /* bytes that a new increment may have before the manifest lists it */
static_assert(
    sizeof EMPTY_RDB == EMPTY_RDB_LEN, "the terminating NUL must be the last checksum byte");

bool aof_files_error(
    const struct aof_files *files, const char *name, const char *what, struct error *error)
{
    int saved = errno;
    error_set(error, "%s/%s: %s: %s", files->dirname, name, what, strerror(saved));
    errno = saved;
    return false;
}

static char *aof_files_join_name(const char *a, const char *b, const char *c)
{
    struct buffer buffer = {};
    buffer_printf(&buffer, "%s%s%s", a, b, c);
    buffer_terminate(&buffer);
    return buffer.data;
}

/* Opens given_dir in place of dir_fd. A failure changes nothing. */
static bool aof_files_open_dir(struct aof_files *files, struct error *error)
{
    const char *given = files->given_dir;
    int fd = open(given, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (fd < 0)
        return error_set(error, "cannot open the directory %s: %s", given, strerror(errno));
    char *dir = realpath(given, NULL);
    if (dir == NULL) {
        int saved = errno;
        close(fd);
        return error_set(error, "cannot resolve the path of %s: %s", given, strerror(saved));
    }
    if (files->dir_fd >= 0)
        close(files->dir_fd);
    free(files->dir);
    files->dir_fd = fd;
    files->dir = dir;
    return true;
}

bool aof_files_open(struct aof_files *files, const char *dir, const char *dirname,
    const char *filename, struct error *error)
{
    *files = (struct aof_files){ .dir_fd = -1, .fd = -1 };
    if (!aof_name_is_plain(bytes_of(dirname)))
        return error_set(
            error, "appenddirname '%s' must be a directory name without a path", dirname);
    if (!aof_name_is_plain(bytes_of(filename)) || strlen(filename) > AOF_PREFIX_MAX) {
        return error_set(error,
            "appendfilename '%s' must be a file name without a path, of at most %d bytes", filename,
            AOF_PREFIX_MAX);
    }
    files->given_dir = memory_copy_text(dir);
    files->dirname = memory_copy_text(dirname);
    files->filename = memory_copy_text(filename);
    files->temporary_manifest = aof_files_join_name("temp-", filename, ".manifest");
    files->temporary_increment = aof_files_join_name("temp-", filename, ".incr");
    files->temporary_base = aof_files_join_name("temp-rewriteaof-", filename, ".base");
    struct buffer path = {};
    buffer_printf(&path, "%s/%s/%s", dir, dirname, files->temporary_base);
    buffer_terminate(&path);
    files->base_path = path.data;
    if (aof_files_open_dir(files, error))
        return true;
    aof_files_close(files);
    return false;
}

/* Rewrites replace the files, so this is a byte-range lock on the working directory, at a hash of
 * their names. A directory can only be read-locked, so each server takes a read lock, and then tests
 * for other holders. A file system that doesn't support these locks gives no protection. */
bool aof_files_lock(const struct aof_files *files, struct error *error)
{
    struct flock own = { .l_type = F_RDLCK,
        .l_len = 1,
        .l_start = (off_t)crc16(files->dirname, strlen(files->dirname)) << 16 |
                   crc16(files->filename, strlen(files->filename)) };
    struct flock other = own;
    other.l_type = F_WRLCK;
    if (fcntl(files->dir_fd, F_OFD_SETLK, &own) != 0 ||
        fcntl(files->dir_fd, F_OFD_GETLK, &other) != 0 || other.l_type == F_UNLCK)
        return true;
    own.l_type = F_UNLCK;
    fcntl(files->dir_fd, F_OFD_SETLK, &own);
    return error_set(error,
        "another slotd is using the append-only file in %s/%s. Give each server its own dir",
        files->dir, files->dirname);
}

void aof_files_close(struct aof_files *files)
{
    if (files->fd >= 0)
        close(files->fd);
    if (files->dir_fd >= 0)
        close(files->dir_fd);
    free(files->given_dir);
    free(files->dir);
    free(files->dirname);
    free(files->filename);
    free(files->temporary_manifest);
    free(files->temporary_increment);
    free(files->temporary_base);
    free(files->base_path);
}

/* Whether `name` in the directory `at` is missing, or is another file than the open one. */
static bool aof_files_is_replaced(int at, const char *name, int fd)
{
    struct stat named, opened;
    if (fstatat(at, name, &named, 0) != 0)
        return errno == ENOENT;
    return fstat(fd, &opened) == 0 &&
           (named.st_dev != opened.st_dev || named.st_ino != opened.st_ino);
}

bool aof_files_are_outside(const struct aof_files *files, const char *dir)
{
    return aof_files_is_replaced(AT_FDCWD, dir, files->dir_fd);
}

bool aof_files_are_gone(const struct aof_files *files)
{
    return files->fd >= 0 && aof_files_is_replaced(files->dir_fd, files->dirname, files->fd);
}

bool aof_files_reopen(struct aof_files *files, struct aof_manifest *manifest, struct error *error)
{
    bool has_changed = aof_files_are_outside(files, files->given_dir);
    if (!aof_files_open_dir(files, error)) /* even if it is the same: it may have been renamed */
        return false;
    if (!has_changed && !aof_files_are_gone(files))
        return true;
    if (files->fd >= 0)
        close(files->fd);
    files->fd = -1;
    files->manifest_read = false;
    aof_manifest_free(manifest);
    *manifest = (struct aof_manifest){};
    return true;
}

bool aof_files_enter(struct aof_files *files, bool create, struct error *error)
{
    if (files->fd >= 0)
        return true;
    if (create) {
        if (mkdirat(files->dir_fd, files->dirname, 0755) == 0) {
            (void)fsync(files->dir_fd); /* some file systems can't do it */
        } else if (errno != EEXIST) {
            return error_set(error, "cannot create the directory %s/%s: %s", files->dir,
                files->dirname, strerror(errno));
        }
    }
    files->fd = openat(files->dir_fd, files->dirname, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (files->fd < 0 && (create || errno != ENOENT)) {
        return error_set(error, "cannot open the directory %s/%s: %s", files->dir, files->dirname,
            strerror(errno));
    }
    return true;
}

int64_t aof_files_size(const struct aof_files *files, const char *name)
{
    struct stat status;
    return fstatat(files->fd, name, &status, 0) == 0 ? (int64_t)status.st_size : -1;
}

bool aof_files_is_last_written(
    const struct aof_files *files, const struct aof_manifest *manifest, size_t index)
{
    for (size_t i = index + 1; i < manifest->count; i++)
        if (aof_files_size(files, manifest->files[i].name) != 0)
            return false;
    return true;
}

/* Copies the bytes of `source` from `at` to `size` to a new file, whose name this writes. */
static bool aof_files_keep_end(const struct aof_files *files, const char *name, int source,
    int64_t size, int64_t at, char copy[AOF_NAME_MAX + 1], struct error *error)
{
    int64_t number = clock_unix_ms();
    int fd;
    do { /* another file may have taken this number in the same millisecond */
        snprintf(copy, AOF_NAME_MAX + 1, "%.230s.cut-%lld", name, (long long)number++);
        fd = openat(files->fd, copy, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    } while (fd < 0 && errno == EEXIST);
    off_t from = at;
    ssize_t copied = 1;
    while (fd >= 0 && from < size && copied > 0)
        copied = sendfile(fd, source, &from, (size_t)(size - from));
    bool ok = fd >= 0 && from == size && fsync(fd) == 0 && fsync(files->fd) == 0;
    if (!ok)
        aof_files_error(files, copy,
            "cannot save the bytes before removing them. Free some disk space or make the "
            "directory writable, then try again",
            error);
    if (!ok && fd >= 0)
        unlinkat(files->fd, copy, 0);
    if (fd >= 0)
        close(fd);
    return ok;
}

bool aof_files_cut(const struct aof_files *files, const char *name, int64_t size, int64_t at,
    char copy[AOF_NAME_MAX + 1], struct error *error)
{
    int fd = openat(files->fd, name, O_RDWR | O_CLOEXEC);
    if (fd < 0)
        return aof_files_error(files, name, "cannot open the file for writing", error);
    bool ok = aof_files_keep_end(files, name, fd, size, at, copy, error);
    if (ok && aof_files_size(files, name) != size)
        ok = error_set(error, "%s/%s has changed since it was read", files->dirname, name);
    if (ok && (ftruncate(fd, at) != 0 || fsync(fd) != 0))
        ok = aof_files_error(files, name, "cannot truncate the file", error);
    close(fd);
    return ok;
}

static char *aof_files_manifest_name(const struct aof_files *files)
{
    return aof_files_join_name(files->filename, ".manifest", "");
}

/* Reads the whole of a small file. */
static bool aof_files_read_whole(int fd, struct buffer *text)
{
    ssize_t count;
    do {
        buffer_reserve(text, 64 * 1024);
        count = read(fd, text->data + text->len, 64 * 1024);
        if (count > 0)
            text->len += (size_t)count;
    } while ((count > 0 && text->len <= AOF_MANIFEST_MAX) || (count < 0 && errno == EINTR));
    return count >= 0;
}

/* The seq of a file with the name PREFIX.SEQ`suffix`; 0 for any other name. */
static int64_t aof_files_parse_seq(
    const struct aof_files *files, const char *name, const char *suffix)
{
    size_t prefix = strlen(files->filename);
    char *end;
    if (strncmp(name, files->filename, prefix) != 0 || name[prefix] != '.')
        return 0;
    int64_t seq = strtoll(name + prefix + 1, &end, 10);
    return strcmp(end, suffix) == 0 ? seq : 0;
}

/* Whether the name is that of a base or an increment of this node. Nodes with another
 * appendfilename may share the directory. The base from a Redis before version 7 has no suffix. */
static bool aof_files_is_part(const struct aof_files *files, const char *name)
{
    return strcmp(name, files->filename) == 0 ||
           aof_files_parse_seq(files, name, ".base.rdb") > 0 ||
           aof_files_parse_seq(files, name, ".base.aof") > 0 ||
           aof_files_parse_seq(files, name, ".incr.aof") > 0;
}

static bool aof_files_may_exceed(const struct aof_files *files, const char *name, int64_t bytes)
{
    int64_t size = aof_files_size(files, name);
    return size < 0 ? errno != ENOENT : size > bytes;
}

/* The directory is read once, so that no search mistakes an I/O error for a missing file. */
struct aof_listing {
    struct aof_part {
        char name[AOF_NAME_MAX + 1];
        int64_t size;
    } *parts; /* owned; those of this node */
    size_t count, capacity;
    char foreign[AOF_NAME_MAX + 1]; /* an increment of another node; empty: there is none */
};

static bool aof_files_list_entry(const struct aof_files *files, const char *name,
    struct aof_listing *listing, struct error *error)
{
    struct stat status;
    if (!aof_files_is_part(files, name)) {
        if ((fnmatch("*.incr.aof", name, 0) == 0 || fnmatch("temp-*.incr", name, 0) == 0) &&
            (files->temporary_increment == NULL || strcmp(name, files->temporary_increment) != 0))
            snprintf(listing->foreign, sizeof listing->foreign, "%s", name);
        return true;
    }
    if (fstatat(files->fd, name, &status, 0) != 0)
        return errno == ENOENT ||
               aof_files_error(files, name, "cannot read the size of the file", error);
    MEMORY_RESERVE(listing->parts, listing->capacity, listing->count + 1);
    struct aof_part *part = &listing->parts[listing->count++];
    *part = (struct aof_part){ .size = status.st_size };
    snprintf(part->name, sizeof part->name, "%s", name);
    return true;
}

/* The caller frees listing->parts after a success. */
static bool aof_files_list(
    const struct aof_files *files, struct aof_listing *listing, struct error *error)
{
    *listing = (struct aof_listing){};
    int fd = openat(files->fd, ".", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    DIR *folder = fd >= 0 ? fdopendir(fd) : NULL;
    bool good = true;
    int failure = folder == NULL ? errno : 0;
    for (const struct dirent *entry; good && folder && (entry = path_next_entry(folder, &failure));)
        good = aof_files_list_entry(files, entry->d_name, listing, error);
    if (failure != 0)
        error_set(error, "cannot list the directory %s/%s: %s", files->dir, files->dirname,
            strerror(failure));
    if (folder != NULL)
        closedir(folder);
    else if (fd >= 0)
        close(fd);
    if (good && failure == 0)
        return true;
    free(listing->parts);
    return false;
}

static const struct aof_part *aof_files_find_with_data(const struct aof_listing *listing)
{
    for (size_t i = 0; i < listing->count; i++)
        if (listing->parts[i].size > EMPTY_RDB_LEN)
            return &listing->parts[i];
    return NULL;
}

/* The part of that name, unless the manifest lists it; or NULL. */
static const struct aof_part *aof_files_find_unlisted(
    const struct aof_listing *listing, const struct aof_manifest *manifest, const char *name)
{
    for (size_t i = 0; i < listing->count; i++)
        if (strcmp(listing->parts[i].name, name) == 0 && !aof_manifest_has_name(manifest, name))
            return &listing->parts[i];
    return NULL;
}

/* Without a manifest there are no files, or only empty ones, whose manifest was never written.
 * Others would be replaced by new files of the same names. */
static bool aof_files_check_unlisted(
    const struct aof_files *files, const struct aof_listing *listing, struct error *error)
{
    const struct aof_part *part = aof_files_find_with_data(listing);
    return part == NULL ||
           error_set(error,
               "the directory %s contains parts of an append-only file, such as %s, but the "
               "manifest %s.manifest is missing. To keep the data, restore or rewrite the manifest "
               "(see REPAIRING A MANIFEST in slotd-check-aof(8)). To start without the data, move "
               "these files aside",
               files->dirname, part->name, files->filename);
}

/* An unlisted part with a seq above that of `last` (NULL: with any), and with more than `size`
 * bytes; or NULL. */
static const struct aof_part *aof_files_find_later(const struct aof_files *files,
    const struct aof_listing *listing, const struct aof_manifest *manifest,
    const struct aof_file *last, const char *suffix, int64_t size)
{
    /* Two merged lines of a manifest give one increment the seq of the next, so that counts too. */
    int64_t after = last != NULL ? last->seq - (last->type == AOF_INCREMENT) : 0;
    for (size_t i = 0; i < listing->count; i++) {
        const struct aof_part *part = &listing->parts[i];
        if (aof_files_parse_seq(files, part->name, suffix) > after &&
            !aof_manifest_has_name(manifest, part->name) && part->size > size)
            return part;
    }
    return NULL;
}

static bool aof_files_may_be_newer(
    const struct aof_files *files, const char *name, const char *other)
{
    struct stat own, its;
    if (fstatat(files->fd, name, &own, 0) != 0 || fstatat(files->fd, other, &its, 0) != 0)
        return errno != ENOENT;
    struct timespec a = own.st_mtim, b = its.st_mtim;
    return a.tv_sec != b.tv_sec ? a.tv_sec > b.tv_sec : a.tv_nsec > b.tv_nsec;
}

/* An unlisted increment with data that precedes a listed one; or NULL. Before the first one, it may
 * be history that Redis has not deleted, but then it is older than the base. */
static const struct aof_part *aof_files_find_skipped(const struct aof_files *files,
    const struct aof_listing *listing, const struct aof_manifest *manifest)
{
    const struct aof_file *base = aof_manifest_base(manifest);
    for (size_t i = 0; i < manifest->count; i++) {
        const struct aof_file *file = &manifest->files[i];
        if (file->type != AOF_INCREMENT)
            continue;
        for (long long seq = file->seq - 1; seq >= 1; seq--) {
            char name[AOF_NAME_MAX + 1];
            snprintf(name, sizeof name, "%s.%lld.incr.aof", files->filename, seq);
            const struct aof_part *part = aof_files_find_unlisted(listing, manifest, name);
            if (part == NULL)
                break;
            if (part->size > 0 &&
                (base == NULL || aof_files_may_be_newer(files, part->name, base->name)))
                return part;
        }
        base = NULL;
    }
    return NULL;
}

static const struct aof_part *aof_files_find_later_base(const struct aof_files *files,
    const struct aof_listing *listing, const struct aof_manifest *manifest)
{
    const struct aof_file *base = aof_manifest_base(manifest);
    const struct aof_part *part =
        aof_files_find_later(files, listing, manifest, base, ".base.rdb", EMPTY_RDB_LEN);
    return part != NULL
               ? part
               : aof_files_find_later(files, listing, manifest, base, ".base.aof", EMPTY_RDB_LEN);
}

static const struct aof_part *aof_files_find_later_increment(const struct aof_files *files,
    const struct aof_listing *listing, const struct aof_manifest *manifest)
{
    return aof_files_find_later(
        files, listing, manifest, aof_manifest_last_increment(manifest), ".incr.aof", SELECT_MAX);
}

/* A manifest that has lost a line is still valid, but the file of that line would not be loaded,
 * and would be replaced by a new one of the same name. A later base is what a rewrite leaves if it
 * is killed just before it writes the manifest. A first rewrite leaves an increment with it; see
 * aof_files_keep_unlisted. */
static const struct aof_part *aof_files_find_omitted(const struct aof_files *files,
    const struct aof_listing *listing, const struct aof_manifest *manifest)
{
    const struct aof_file *base = aof_manifest_base(manifest);
    const struct aof_part *part = aof_files_find_unlisted(listing, manifest, files->filename);
    if (base == NULL && part != NULL && part->size > 0)
        return part;
    part = aof_files_find_later_base(files, listing, manifest);
    if (part == NULL)
        part = aof_files_find_later_increment(files, listing, manifest);
    else if (base != NULL)
        part = NULL;
    return part != NULL ? part : aof_files_find_skipped(files, listing, manifest);
}

static bool aof_files_check_complete(const struct aof_files *files,
    const struct aof_listing *listing, const struct aof_manifest *manifest, struct error *error)
{
    const struct aof_part *part = aof_files_find_omitted(files, listing, manifest);
    return part == NULL ||
           error_set(error,
               "%s/%s contains data, but the manifest %s.manifest does not list it. Restore or "
               "correct the manifest (see REPAIRING A MANIFEST in slotd-check-aof(8)), or move the "
               "file away to start without its data",
               files->dirname, part->name, files->filename);
}

/* Files become history when a rewrite has replaced them, and are then deleted. One bit changes "i"
 * to "h", so the manifest is damaged if it has an old base but no new one, an old increment but no
 * old base, or an old increment that is newer than the last current file. */
static bool aof_files_check_history(
    const struct aof_files *files, const struct aof_manifest *manifest, struct error *error)
{
    const struct aof_file *increment = NULL, *base = NULL;
    for (size_t i = 0; i < manifest->count; i++) {
        const struct aof_file *file = &manifest->files[i];
        if (file->type == AOF_HISTORY)
            *(aof_files_parse_seq(files, file->name, ".incr.aof") > 0 ? &increment : &base) = file;
    }
    const struct aof_file *last = aof_manifest_last_increment(manifest);
    if (last == NULL)
        last = aof_manifest_base(manifest);
    bool is_newest = increment != NULL && last != NULL && last->seq <= increment->seq &&
                     aof_files_may_be_newer(files, increment->name, last->name);
    const struct aof_file *orphan = base == NULL || is_newest             ? increment
                                    : aof_manifest_base(manifest) == NULL ? base
                                                                          : NULL;
    return orphan == NULL || !aof_files_may_exceed(files, orphan->name, 0) ||
           error_set(error,
               "the manifest %s.manifest lists %s/%s as history (type h), but it is unclear "
               "whether a rewrite has replaced that file. Restore or correct the manifest (see "
               "REPAIRING A MANIFEST in slotd-check-aof(8)), or move the file away to start "
               "without its data",
               files->filename, files->dirname, orphan->name);
}

/* A manifest that was written by hand may list the file that each start deletes. */
static bool aof_files_check_temporary(
    const struct aof_files *files, const struct aof_manifest *manifest, struct error *error)
{
    char name[AOF_NAME_MAX + 1]; /* slotd-check-aof has no files->temporary_increment */
    snprintf(name, sizeof name, "temp-%s.incr", files->filename);
    return !aof_manifest_has_name(manifest, name) ||
           error_set(error,
               "the manifest lists the temporary file %s/%s. Rename that file to %s.SEQ.incr.aof, "
               "where SEQ is its sequence number in the manifest, and update the manifest",
               files->dirname, name, files->filename);
}

/* The target of such a link may be on a volume that isn't mounted. */
static bool aof_files_is_dangling(int at, const char *name)
{
    struct stat status;
    return fstatat(at, name, &status, AT_SYMLINK_NOFOLLOW) == 0 &&
           fstatat(at, name, &status, 0) != 0 && errno == ENOENT;
}

bool aof_files_read(struct aof_files *files, struct aof_manifest *manifest, struct error *error)
{
    *manifest = (struct aof_manifest){};
    if (files->fd < 0)
        return true;
    struct aof_listing listing;
    if (!aof_files_list(files, &listing, error))
        return false;
    char *name = aof_files_manifest_name(files);
    struct buffer text = {};
    int fd = openat(files->fd, name, O_RDONLY | O_CLOEXEC);
    bool is_missing = fd < 0 && errno == ENOENT && !aof_files_is_dangling(files->fd, name);
    bool good = is_missing || (fd >= 0 && aof_files_read_whole(fd, &text));
    if (is_missing) {
        good = aof_files_check_unlisted(files, &listing, error);
    } else if (!good) {
        aof_files_error(files, name, "cannot read the manifest", error);
    } else if (!aof_manifest_parse(buffer_bytes(&text), manifest, error)) {
        good = error_prefix(error,
            "the manifest %s/%s is damaged, but the data may be intact; see REPAIRING A MANIFEST "
            "in slotd-check-aof(8)",
            files->dirname, name);
    } else if (!aof_files_check_complete(files, &listing, manifest, error) ||
               !aof_files_check_temporary(files, manifest, error) ||
               !aof_files_check_history(files, manifest, error)) {
        aof_manifest_free(manifest);
        *manifest = (struct aof_manifest){};
        good = false;
    }
    if (fd >= 0)
        close(fd);
    buffer_free(&text);
    free(name);
    free(listing.parts);
    return good;
}

bool aof_files_read_once(
    struct aof_files *files, struct aof_manifest *manifest, struct error *error)
{
    if (!files->manifest_read)
        files->manifest_read = aof_files_read(files, manifest, error);
    return files->manifest_read;
}

/* Whether the directory has a part with data, or the manifest lists such a file of any name. */
static bool aof_files_have_data(struct aof_files *files, const struct aof_listing *listing)
{
    struct aof_manifest manifest;
    if (aof_files_find_with_data(listing) != NULL || !aof_files_read(files, &manifest, NULL))
        return true;
    bool found = false;
    for (size_t i = 0; i < manifest.count; i++)
        found |= aof_files_may_exceed(files, manifest.files[i].name, EMPTY_RDB_LEN);
    aof_manifest_free(&manifest);
    return found;
}

bool aof_files_keep_unread(
    struct aof_files *files, char name[AOF_NAME_MAX + 1], struct error *error)
{
    struct error why = { "" };
    name[0] = '\0';
    if (files->manifest_read)
        return true;
    if (!aof_files_enter(files, false, error))
        return false;
    if (files->fd < 0)
        return true;
    struct aof_listing listing;
    if (!aof_files_list(files, &listing, error))
        return false;
    bool has_data = aof_files_have_data(files, &listing);
    free(listing.parts);
    if (!has_data)
        return true;
    if (listing.foreign[0] != '\0') /* a rename would hide that node's AOF */
        error_set(&why, "it also contains %s, which may belong to another node", listing.foreign);
    snprintf(
        name, AOF_NAME_MAX + 1, "%.230s.replaced-%lld", files->dirname, (long long)clock_unix_ms());
    if (why.text[0] != '\0' || renameat(files->dir_fd, files->dirname, files->dir_fd, name) != 0)
        return error_set(error,
            "cannot rename the directory %s/%s, whose append-only file was not loaded at startup: "
            "%s. Move %s.manifest and the files that it lists to another directory, and try again",
            files->dir, files->dirname, why.text[0] != '\0' ? why.text : strerror(errno),
            files->filename);
    close(files->fd);
    files->fd = -1;
    return true;
}

/* Increments come first, because an unlisted one without a base would prevent the next start. */
static const struct aof_part *aof_files_find_unloaded(const struct aof_files *files,
    const struct aof_listing *listing, const struct aof_manifest *manifest)
{
    const struct aof_part *part = aof_files_find_later_increment(files, listing, manifest);
    return part != NULL ? part : aof_files_find_later_base(files, listing, manifest);
}

bool aof_files_check_listed(
    const struct aof_files *files, const struct aof_manifest *manifest, struct error *error)
{
    struct aof_listing listing;
    if (!aof_files_list(files, &listing, error))
        return false;
    const struct aof_part *part = aof_files_find_unloaded(files, &listing, manifest);
    if (part != NULL)
        error_set(error,
            "%s/%s contains data, but the manifest does not list it. Either an AOF rewrite was "
            "interrupted or the manifest is outdated. slotd would rename the file, and start "
            "without loading it",
            files->dirname, part->name);
    free(listing.parts);
    return part == NULL;
}

static bool aof_files_set_aside(
    const struct aof_files *files, const char *name, struct error *error)
{
    char kept[AOF_NAME_MAX + 1];
    snprintf(kept, sizeof kept, "%.225s.unlisted-%lld", name, (long long)clock_unix_ms());
    if (renameat(files->fd, name, files->fd, kept) != 0)
        return aof_files_error(files, name, "cannot rename this unlisted file", error);
    log_write(LOG_WARNING,
        "%s/%s was not loaded, because the manifest does not list it. Either an AOF rewrite was "
        "interrupted or the manifest is outdated. The file was renamed to %s. If writes are "
        "missing, concatenate only the files that were renamed at this start, the base first, into "
        "appendonly.aof in an empty directory, and start a standalone slotd there with "
        "--appendonly yes. Their data may be newer or older than what was loaded",
        files->dirname, name, kept);
    return true;
}

bool aof_files_keep_unlisted(
    const struct aof_files *files, const struct aof_manifest *manifest, struct error *error)
{
    struct aof_listing listing;
    if (!aof_files_list(files, &listing, error))
        return false;
    const struct aof_part *part = aof_files_find_unloaded(files, &listing, manifest);
    /* A manifest that was written by hand may list only the base of an interrupted first
     * rewrite. */
    bool may_be_needed = part != NULL || aof_manifest_last_increment(manifest) == NULL;
    bool good = !may_be_needed || aof_files_size(files, files->temporary_increment) <= SELECT_MAX ||
                aof_files_set_aside(files, files->temporary_increment, error);
    for (; good && part != NULL; part = aof_files_find_unloaded(files, &listing, manifest)) {
        good = aof_files_set_aside(files, part->name, error);
        listing.parts[part - listing.parts].size = 0; /* so that it isn't found again */
    }
    free(listing.parts);
    return good;
}

/* Creates or replaces a file with these bytes, on disk when it returns. errno tells of a
 * failure. */
static bool aof_files_write_synced(int dir_fd, const char *name, struct bytes content)
{
    int fd = openat(dir_fd, name, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0644);
    if (fd < 0)
        return false;
    bool good = true;
    while (good && content.len > 0) {
        ssize_t count = write(fd, content.data, content.len);
        if (count > 0) {
            content.data += count;
            content.len -= (size_t)count;
        } else {
            good = count < 0 && errno == EINTR;
        }
    }
    good = good && fsync(fd) == 0;
    int saved = errno;
    close(fd);
    if (!good) {
        unlinkat(dir_fd, name, 0);
        errno = saved;
    }
    return good;
}

enum aof_write_result aof_files_write(
    struct aof_files *files, const struct aof_manifest *manifest, struct error *error)
{
    enum aof_write_result result = AOF_MANIFEST_KEPT;
    struct buffer text = {};
    char *name = aof_files_manifest_name(files);
    aof_manifest_write(manifest, &text);
    if (!aof_files_write_synced(files->fd, files->temporary_manifest, buffer_bytes(&text))) {
        aof_files_error(files, files->temporary_manifest, "cannot write the manifest", error);
    } else if (renameat(files->fd, files->temporary_manifest, files->fd, name) != 0) {
        aof_files_error(files, name, "cannot replace the manifest", error);
    } else if (fsync(files->fd) != 0) {
        aof_files_error(files, name, "cannot sync the directory of the manifest", error);
        result = AOF_MANIFEST_REPLACED;
    } else {
        result = AOF_MANIFEST_WRITTEN;
    }
    int saved = errno;
    buffer_free(&text);
    free(name);
    errno = saved;
    return result;
}

void aof_files_delete_history(struct aof_files *files, struct aof_manifest *manifest)
{
    size_t deleted = 0, history = 0;
    for (size_t i = 0; i < manifest->count; i++) {
        if (manifest->files[i].type == AOF_HISTORY) {
            history++;
            deleted += unlinkat(files->fd, manifest->files[i].name, 0) == 0 || errno == ENOENT;
        }
    }
    if (history > 0 && deleted == history) {
        struct aof_manifest clean;
        aof_manifest_copy(&clean, manifest);
        aof_manifest_drop_history(&clean);
        if (aof_files_write(files, &clean, NULL) == AOF_MANIFEST_KEPT) {
            aof_manifest_free(&clean);
        } else {
            aof_manifest_free(manifest);
            *manifest = clean;
        }
    }
}

void aof_files_delete_temporary(struct aof_files *files)
{
    unlinkat(files->fd, files->temporary_manifest, 0);
    unlinkat(files->fd, files->temporary_increment, 0);
    unlinkat(files->fd, files->temporary_base, 0);
}

bool aof_files_make_empty(struct aof_files *files, const char *name, bool rdb, struct error *error)
{
    struct bytes content = { EMPTY_RDB, rdb ? EMPTY_RDB_LEN : 0 };
    return aof_files_write_synced(files->fd, name, content) ||
           aof_files_error(files, name, "cannot create the file", error);
}

/* Whether there is an old appendonly.aof that is still to be moved, or an earlier move was
 * interrupted after its manifest had been written. */
static bool aof_files_need_upgrade(struct aof_files *files, const struct aof_manifest *manifest)
{
    struct stat status;
    if (fstatat(files->dir_fd, files->filename, &status, 0) == 0
            ? !S_ISREG(status.st_mode)
            : errno == ENOENT && !aof_files_is_dangling(files->dir_fd, files->filename))
        return false;
    if (files->fd < 0 || manifest->count == 0)
        return true;
    return manifest->count == 1 && manifest->files[0].type == AOF_BASE &&
           strcmp(manifest->files[0].name, files->filename) == 0 &&
           aof_files_size(files, files->filename) < 0 && errno == ENOENT;
}

bool aof_files_find_old(struct aof_files *files, bool *found, struct error *error)
{
    struct aof_manifest manifest;
    if (!aof_files_read(files, &manifest, error))
        return false;
    *found = aof_files_need_upgrade(files, &manifest);
    aof_manifest_free(&manifest);
    return !*found || !aof_files_is_dangling(files->dir_fd, files->filename) ||
           error_set(error, "%s/%s is a dangling symbolic link: restore its target, or delete it",
               files->dir, files->filename);
}

bool aof_files_upgrade(struct aof_files *files, struct error *error)
{
    struct aof_manifest manifest = {};
    if (!aof_files_enter(files, true, error))
        return false;
    aof_manifest_add_old_base(&manifest, files->filename);
    bool good = aof_files_write(files, &manifest, error) == AOF_MANIFEST_WRITTEN;
    aof_manifest_free(&manifest);
    if (!good)
        return false;
    if (renameat(files->dir_fd, files->filename, files->fd, files->filename) != 0)
        return aof_files_error(files, files->filename,
            "cannot move the old append-only file to this directory", error);
    if (fsync(files->fd) != 0 || fsync(files->dir_fd) != 0)
        return aof_files_error(files, files->filename, "cannot sync the directory", error);
    return true;
}
