/* The rules are those of ssh for its own files. A group that only the user is in counts as the user:
 * where each user has one, new files are writable for it. */
#include "console/client/trusted_file.h"

#include "common/memory.h"
#include <errno.h>
#include <grp.h>
#include <pwd.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

static bool trusted_file_is_own_group(gid_t id)
{
    const struct passwd *user = getpwuid(geteuid());
    const struct group *group = getgrgid(id);
    return user != NULL && group != NULL && user->pw_gid == id && group->gr_mem[0] == NULL &&
           strcmp(user->pw_name, group->gr_name) == 0;
}

static bool trusted_file_check_one(const char *path, struct error *error)
{
    struct stat info;
    if (stat(path, &info) != 0)
        return error_set(error, "%.300s: %s", path, strerror(errno));
    if (info.st_uid != 0 && info.st_uid != geteuid())
        return error_set(error, "%.300s belongs to another user, who could change it", path);
    /* In a folder with the sticky bit, others can't replace what isn't theirs. */
    if ((S_ISDIR(info.st_mode) && (info.st_mode & S_ISVTX) != 0) ||
        ((info.st_mode & S_IWOTH) == 0 &&
            ((info.st_mode & S_IWGRP) == 0 || trusted_file_is_own_group(info.st_gid))))
        return true;
    return error_set(error, "other users can change %.200s; run: chmod go-w %.200s", path, path);
}

bool trusted_file_check(const char *path, struct error *error)
{
    const char *slash = strrchr(path, '/');
    if (access(path, F_OK) != 0)
        return true;
    char *folder =
        slash != NULL ? memory_copy_as_text(path, (size_t)(slash - path)) : memory_copy_text(".");
    bool trusted = trusted_file_check_one(path, error) &&
                   trusted_file_check_one(folder[0] != '\0' ? folder : "/", error);
    free(folder);
    return trusted;
}
