#include "console/cli/backup_folder.h"

#include "common/memory.h"
#include "common/path.h"
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

static bool backup_folder_fail(
    const struct backup_folder *folder, const char *name, struct error *error)
{
    return error_set(error, "can't write %s/%s: %s", folder->path, name, strerror(errno));
}

/* Whether a backup created the file: "shard-A.rdb", "shard-A.rdb.part" or the marker file. */
static bool backup_folder_is_ours(const char *name)
{
    const char *end = strstr(name, ".rdb");
    return strcmp(name, BACKUP_UNFINISHED) == 0 ||
           (strncmp(name, "shard-", 6) == 0 && end != NULL &&
               (strcmp(end, ".rdb") == 0 || strcmp(end, ".rdb.part") == 0));
}

/* Whether the folder can be created. */
static bool backup_folder_check_parent(const char *path, struct error *error)
{
    char *copy = memory_copy_text(path);
    bool possible = access(dirname(copy), W_OK | X_OK) == 0;
    free(copy);
    return possible || error_set(error, "can't create the directory %s: %s", path, strerror(errno));
}

bool backup_folder_check(const char *path, struct error *error)
{
    DIR *folder = opendir(path);
    const struct dirent *entry;
    bool complete = false, marked = false, others = false, any = false;
    if (folder == NULL && errno == ENOENT)
        return backup_folder_check_parent(path, error);
    if (folder == NULL)
        return error_set(error, "%s can't be used: %s", path, strerror(errno));
    int failure = 0;
    while ((entry = path_next_entry(folder, &failure)) != NULL) {
        const char *name = entry->d_name;
        if (strcmp(name, ".") == 0 || strcmp(name, "..") == 0 ||
            strncmp(name, BACKUP_SET_ASIDE, strlen(BACKUP_SET_ASIDE)) == 0)
            continue;
        any = true;
        complete |= strcmp(name, BACKUP_DESCRIPTION) == 0;
        marked |= strcmp(name, BACKUP_UNFINISHED) == 0;
        others |= !backup_folder_is_ours(name);
    }
    closedir(folder);
    if (failure != 0)
        return error_set(error, "%s can't be used: %s", path, strerror(failure));
    if (complete)
        return error_set(error, "%s already has a backup, which is never overwritten", path);
    if (others || (any && !marked))
        return error_set(error, "%s contains other files: a backup needs its own directory", path);
    return true;
}

static void backup_folder_remove_files(const struct backup_folder *folder)
{
    DIR *files = opendir(folder->path);
    const struct dirent *entry;
    while (files != NULL && (entry = readdir(files)) != NULL)
        if (backup_folder_is_ours(entry->d_name) && strcmp(entry->d_name, BACKUP_UNFINISHED) != 0)
            unlinkat(folder->fd, entry->d_name, 0);
    if (files != NULL)
        closedir(files);
}

/* Removes the marker file. Without it, nobody deletes the other files. */
static void backup_folder_remove_marker(struct backup_folder *folder)
{
    unlinkat(folder->fd, BACKUP_UNFINISHED, 0);
    close(folder->mark);
    folder->mark = -1;
}

bool backup_folder_begin(struct backup_folder *folder, const char *path, struct error *error)
{
    *folder = (struct backup_folder){ .fd = -1, .mark = -1 };
    if ((size_t)snprintf(folder->path, sizeof folder->path, "%s", path) >= sizeof folder->path)
        return error_set(error, "the directory name is too long");
    folder->made = mkdir(path, 0700) == 0;
    if (!folder->made && errno != EEXIST)
        return error_set(error, "can't create the directory %s: %s", path, strerror(errno));
    folder->fd = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (folder->fd < 0)
        return error_set(error, "can't open the directory %s: %s", path, strerror(errno));
    folder->mark =
        openat(folder->fd, BACKUP_UNFINISHED, O_WRONLY | O_CREAT | O_NOFOLLOW | O_CLOEXEC, 0600);
    if (folder->mark < 0)
        return backup_folder_fail(folder, BACKUP_UNFINISHED, error);
    if (flock(folder->mark, LOCK_EX | LOCK_NB) != 0) {
        close(folder->mark);
        folder->mark = -1;
        return error_set(error, "another slotctl is writing a backup to %s", path);
    }
    if (faccessat(folder->fd, BACKUP_DESCRIPTION, F_OK, 0) == 0) {
        backup_folder_remove_marker(folder);
        return error_set(error, "another slotctl has just written a backup to %s", path);
    }
    return true;
}

bool backup_folder_clear(struct backup_folder *folder, struct error *error)
{
    if (folder->mark < 0)
        return error_set(error, "can't move the files of an earlier backup in %s", folder->path);
    backup_folder_remove_files(folder);
    return true;
}

int backup_folder_open_file(struct backup_folder *folder, const char *name, struct error *error)
{
    char part[NAME_MAX];
    snprintf(part, sizeof part, "%s.part", name);
    int fd = openat(folder->fd, part, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    if (fd < 0)
        backup_folder_fail(folder, part, error);
    return fd;
}

bool backup_folder_keep_file(
    struct backup_folder *folder, int fd, const char *name, struct error *error)
{
    char part[NAME_MAX];
    snprintf(part, sizeof part, "%s.part", name);
    bool synced = fsync(fd) == 0;
    return (close(fd) == 0 && synced && renameat(folder->fd, part, folder->fd, name) == 0) ||
           backup_folder_fail(folder, name, error);
}

bool backup_folder_finish(
    struct backup_folder *folder, const json_t *description, struct error *error)
{
    if (ftruncate(folder->mark, 0) != 0 || lseek(folder->mark, 0, SEEK_SET) != 0 ||
        json_dumpfd(description, folder->mark, JSON_INDENT(2) | JSON_PRESERVE_ORDER) != 0 ||
        fsync(folder->mark) != 0 || fsync(folder->fd) != 0 ||
        renameat(folder->fd, BACKUP_UNFINISHED, folder->fd, BACKUP_DESCRIPTION) != 0)
        return backup_folder_fail(folder, BACKUP_DESCRIPTION, error);
    close(folder->mark);
    folder->mark = -1;
    return fsync(folder->fd) == 0 || backup_folder_fail(folder, BACKUP_DESCRIPTION, error);
}

static int backup_folder_create_subfolder(const struct backup_folder *folder)
{
    char name[NAME_MAX];
    for (unsigned number = 1; number < INT_MAX; number++) {
        snprintf(name, sizeof name, BACKUP_SET_ASIDE "%u", number);
        if (mkdirat(folder->fd, name, 0700) == 0)
            return openat(folder->fd, name, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
        if (errno != EEXIST)
            break;
    }
    return -1;
}

bool backup_folder_set_aside(struct backup_folder *folder)
{
    DIR *files = opendir(folder->path);
    const struct dirent *entry;
    int aside = -1, failure = 0;
    bool ok = files != NULL;
    while (ok && (entry = path_next_entry(files, &failure)) != NULL) {
        if (!backup_folder_is_ours(entry->d_name) || strstr(entry->d_name, ".part") != NULL)
            continue;
        if (aside < 0)
            aside = backup_folder_create_subfolder(folder);
        ok = aside >= 0 && renameat(folder->fd, entry->d_name, aside, entry->d_name) == 0;
    }
    if (files != NULL)
        closedir(files);
    if (aside >= 0) {
        fsync(aside);
        close(aside);
    }
    ok &= failure == 0;
    if (!ok && folder->mark >= 0)
        backup_folder_remove_marker(folder);
    return aside >= 0 || !ok;
}

void backup_folder_close(struct backup_folder *folder)
{
    if (folder->mark >= 0) {
        backup_folder_remove_files(folder);
        backup_folder_remove_marker(folder);
    }
    if (folder->made)
        rmdir(folder->path); /* only succeeds if it is empty */
    if (folder->fd >= 0)
        close(folder->fd);
    folder->fd = -1;
}
