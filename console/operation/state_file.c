/* The folder is made when it is first locked, or when the first file is written. */
#include "console/operation/state_file.h"

#include "common/text.h"
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

/* Writes the folder's path. False: the user has no home. */
static bool state_file_find_home(char *folder, size_t size, struct error *error)
{
    const char *state = getenv("XDG_STATE_HOME"), *home = getenv("HOME");
    int len = -1;
    if (state != NULL && state[0] == '/')
        len = snprintf(folder, size, "%s/slotctl", state);
    else if (home != NULL && home[0] != '\0')
        len = snprintf(folder, size, "%s/.local/state/slotctl", home);
    if (len < 0)
        return error_set(
            error, "there is no directory for slotctl's state: set HOME or XDG_STATE_HOME");
    return (size_t)len < size || error_set(error, "the path of the home directory is too long");
}

bool state_file_make_folder(char *folder, struct error *error)
{
    for (char *slash = strchr(folder + 1, '/'); slash != NULL; slash = strchr(slash + 1, '/')) {
        *slash = '\0';
        mkdir(folder, 0700); /* if this fails, so does the last mkdir */
        *slash = '/';
    }
    if (mkdir(folder, 0700) == 0 || errno == EEXIST)
        return true;
    return error_set(error, "can't create the directory %s: %s", folder, strerror(errno));
}

bool state_file_path(const char *name, char *path, size_t size, struct error *error)
{
    char folder[PATH_MAX];
    return state_file_find_home(folder, sizeof folder, error) &&
           ((size_t)snprintf(path, size, "%s/%s", folder, name) < size ||
               error_set(error, "the path of the home directory is too long"));
}

static bool state_file_json_path(const char *name, char path[PATH_MAX], struct error *error)
{
    char file[64];
    text_print(file, sizeof file, "%s.json", name);
    return state_file_path(file, path, PATH_MAX, error);
}

/* After a failure, errno is EBADMSG if the file is not valid JSON. */
static json_t *state_file_load(const char *path, struct error *error)
{
    json_error_t wrong;
    int fd = open(path, O_RDONLY | O_NONBLOCK | O_CLOEXEC); /* a FIFO must not block */
    FILE *file = fd >= 0 ? fdopen(fd, "r") : NULL;
    int reason = errno;
    if (fd >= 0 && file == NULL)
        close(fd);
    if (file == NULL) {
        error_set(error, "can't open %s: %s", path, strerror(reason));
        errno = reason;
        return NULL;
    }
    json_t *value = json_loadf(file, 0, &wrong);
    reason = ferror(file) ? EIO : EBADMSG;
    fclose(file);
    if (value == NULL)
        error_set(error, "%s, line %d: %s", path, wrong.line, wrong.text);
    errno = reason;
    return value;
}

json_t *state_file_read(const char *name, struct error *error)
{
    char path[PATH_MAX];
    if (!state_file_json_path(name, path, error))
        return NULL;
    json_t *value = state_file_load(path, error);
    return value == NULL && errno == ENOENT ? json_array() : value;
}

json_t *state_file_open(const char *name, json_type type, int *lock, struct error *unreadable)
{
    char path[PATH_MAX];
    *lock = state_file_lock();
    bool may_write = false;
    if (state_file_json_path(name, path, NULL)) {
        json_t *value = state_file_load(path, NULL);
        int reason = errno;
        if (value != NULL && json_typeof(value) == type)
            return value;
        may_write = value != NULL || reason == EBADMSG ? *lock >= 0 && state_file_set_aside(path)
                                                       : reason == ENOENT;
        if (value == NULL && reason != EBADMSG && reason != ENOENT && *lock >= 0)
            error_set(unreadable, "can't read %s: %s", path, strerror(reason));
        json_decref(value);
    }
    if (!may_write) {
        state_file_unlock(*lock);
        *lock = -1;
    }
    return type == JSON_ARRAY ? json_array() : json_object();
}

static const char state_file_damaged[] = ".damaged";

bool state_file_set_aside(const char *path)
{
    char name[NAME_MAX + 1], aside[PATH_MAX];
    text_print(name, sizeof name, "%s%s", strrchr(path, '/') + 1, state_file_damaged);
    return state_file_path(name, aside, sizeof aside, NULL) && rename(path, aside) == 0;
}

/* A rename updates the change time. */
void state_file_find_damaged(int64_t dismissed, char *path, size_t size)
{
    char folder[PATH_MAX];
    DIR *files = state_file_find_home(folder, sizeof folder, NULL) ? opendir(folder) : NULL;
    path[0] = '\0';
    for (struct dirent *entry; files != NULL && (entry = readdir(files)) != NULL;) {
        const char *suffix = strrchr(entry->d_name, '.');
        struct stat stat;
        if (suffix == NULL || strcmp(suffix, state_file_damaged) != 0 ||
            fstatat(dirfd(files), entry->d_name, &stat, AT_SYMLINK_NOFOLLOW) != 0)
            continue;
        if (stat.st_ctim.tv_sec * 1000 + stat.st_ctim.tv_nsec / 1000000 < dismissed)
            unlinkat(dirfd(files), entry->d_name, 0);
        else
            text_print(path, size, "%s/%s", folder, entry->d_name);
    }
    if (files != NULL)
        closedir(files);
}

static bool state_file_write_json(int fd, const json_t *value)
{
    bool written = json_dumpfd(value, fd, JSON_INDENT(1)) == 0 && fsync(fd) == 0;
    int reason = errno;
    written &= close(fd) == 0;
    errno = reason;
    return written;
}

bool state_file_write(const char *name, const json_t *value, struct error *error)
{
    char folder[PATH_MAX], path[PATH_MAX + 64], part[PATH_MAX + 80];
    if (!state_file_find_home(folder, sizeof folder, error) ||
        !state_file_make_folder(folder, error))
        return false;
    snprintf(path, sizeof path, "%s/%s.json", folder, name);
    snprintf(part, sizeof part, "%s.XXXXXX", path);
    int fd = mkstemp(part); /* mode 0600 */
    if (fd >= 0 && state_file_write_json(fd, value) && rename(part, path) == 0)
        return true;
    error_set(error, "can't write %s: %s", path, strerror(errno));
    if (fd >= 0)
        unlink(part);
    return false;
}

/* The lock is on the folder, because each write replaces its file. Where the file system can't lock
 * it, consoles write without the lock. */
int state_file_lock(void)
{
    enum { TRIES = 200, RETRY_US = 5000 };
    char folder[PATH_MAX];
    struct error error;
    if (!state_file_find_home(folder, sizeof folder, &error) ||
        !state_file_make_folder(folder, &error))
        return -1;
    int fd = open(folder, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    for (int i = 0; fd >= 0 && i < TRIES; i++) {
        if (flock(fd, LOCK_EX | LOCK_NB) == 0 || errno != EWOULDBLOCK)
            return fd;
        usleep(RETRY_US);
    }
    state_file_unlock(fd);
    return -1;
}

void state_file_unlock(int lock)
{
    if (lock >= 0)
        close(lock);
}
