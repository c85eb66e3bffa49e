#include "console/operation/local_copy.h"

#include "common/path.h"
#include <errno.h>
#include <fcntl.h>
#include <ftw.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#define COPY_PREFIX "before-up-"

enum { COPY_DEPTH = 2 }; /* the node's directory, and that of its append-only file */

static bool local_copy_is_wanted(const char *name)
{
    return strcmp(name, ".") != 0 && strcmp(name, "..") != 0 && strncmp(name, "node.", 5) != 0 &&
           strncmp(name, COPY_PREFIX, strlen(COPY_PREFIX)) != 0;
}

/* Returns 0, or an errno value. */
static int local_copy_link(const char *from, const char *to, unsigned depth)
{
    const struct dirent *entry;
    int failure = 0;
    DIR *folder = opendir(from);
    if (folder == NULL)
        return errno;
    while (failure == 0 && (entry = path_next_entry(folder, &failure)) != NULL) {
        char source[PATH_MAX], target[PATH_MAX];
        struct stat status;
        if (!local_copy_is_wanted(entry->d_name))
            continue;
        snprintf(source, sizeof source, "%s/%s", from, entry->d_name);
        snprintf(target, sizeof target, "%s/%s", to, entry->d_name);
        if (stat(source, &status) != 0)
            failure = errno;
        else if (S_ISREG(status.st_mode))
            failure = linkat(AT_FDCWD, source, AT_FDCWD, target, AT_SYMLINK_FOLLOW) ? errno : 0;
        else if (S_ISDIR(status.st_mode) && depth > 1)
            failure = mkdir(target, 0700) ? errno : local_copy_link(source, target, depth - 1);
    }
    closedir(folder);
    return failure;
}

bool local_copy_create(struct local_copy *copy, const char *dir, uint16_t port, struct error *error)
{
    char folder[LOCAL_PATH_MAX], name[64];
    time_t now = time(NULL);
    strftime(name, sizeof name, COPY_PREFIX "%Y%m%d-%H%M%S-XXXXXX", localtime(&now));
    copy->path[0] = '\0';
    if (!local_path(dir, port, "node.conf", folder, error))
        return false;
    if (path_is_missing(folder))
        return true;
    struct local_copy made;
    if (!local_path(dir, port, "", folder, error) || !local_path(dir, port, name, made.path, error))
        return false;
    if (mkdtemp(made.path) == NULL)
        return error_set(error, "can't create a directory in %.300s: %s", folder, strerror(errno));
    int failure = local_copy_link(folder, made.path, COPY_DEPTH);
    if (failure != 0) {
        local_copy_delete(&made);
        return error_set(
            error, "can't keep the files of %.300s as hard links: %s", folder, strerror(failure));
    }
    *copy = made;
    return true;
}

static int local_copy_remove(
    const char *path, const struct stat *status, int type, struct FTW *walk)
{
    return remove(path);
}

void local_copy_delete(struct local_copy *copy)
{
    if (copy->path[0] != '\0')
        nftw(copy->path, local_copy_remove, COPY_DEPTH, FTW_DEPTH | FTW_PHYS);
    copy->path[0] = '\0';
}
