/* The rules are those that ssh applies to its own files. A group whose only member is the user
 * counts as the user, because on systems with per-user groups, new files are group-writable. */
#include "console/client/trusted_file.h"

#include <errno.h>
#include <grp.h>
#include <limits.h>
#include <pwd.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/xattr.h>
#include <unistd.h>

static bool trusted_file_is_own_group(gid_t id)
{
    const struct passwd *user = getpwuid(geteuid());
    const struct group *group = getgrgid(id);
    return user != NULL && group != NULL && user->pw_gid == id && group->gr_mem[0] == NULL &&
           strcmp(user->pw_name, group->gr_name) == 0;
}

/* With an ACL, the group bits are the limit for all the users and groups that it names. */
static bool trusted_file_has_acl(const char *path)
{
    return getxattr(path, "system.posix_acl_access", NULL, 0) >= 0 ||
           (errno != ENODATA && errno != ENOTSUP);
}

static bool trusted_file_check_owner(const char *path, const struct stat *info, struct error *error)
{
    return info->st_uid == 0 || info->st_uid == geteuid() ||
           error_set(error, "%.300s belongs to another user, who could change it", path);
}

static bool trusted_file_check_one(const char *path, struct error *error)
{
    struct stat info;
    if (stat(path, &info) != 0)
        return error_set(error, "%.300s: %s", path, strerror(errno));
    if (!trusted_file_check_owner(path, &info, error))
        return false;
    /* In a folder with the sticky bit, others can't replace what isn't theirs. */
    if ((S_ISDIR(info.st_mode) && (info.st_mode & S_ISVTX) != 0) ||
        ((info.st_mode & S_IWOTH) == 0 &&
            ((info.st_mode & S_IWGRP) == 0 ||
                (trusted_file_is_own_group(info.st_gid) && !trusted_file_has_acl(path)))))
        return true;
    return error_set(error, "other users can change %.200s; run: chmod go-w %.200s", path, path);
}

/* Checks the directory of the path. If the path is a symbolic link, it does the same for its
 * target. */
static bool trusted_file_check_folders(const char *path, int links_left, struct error *error)
{
    const char *slash = strrchr(path, '/');
    int len = slash != NULL ? (int)(slash + 1 - path) : 0;
    char target[PATH_MAX], next[2 * PATH_MAX];
    struct stat info;
    snprintf(next, sizeof next, "%.*s", len > 1 ? len - 1 : 1, len > 0 ? path : ".");
    if (!trusted_file_check_one(next, error))
        return false;
    if (lstat(path, &info) != 0 || !S_ISLNK(info.st_mode))
        return true;
    if (!trusted_file_check_owner(path, &info, error))
        return false;
    ssize_t got = readlink(path, target, sizeof target);
    if (got <= 0 || links_left == 0)
        return error_set(error, "%.300s: %s", path, strerror(got < 0 ? errno : ELOOP));
    snprintf(next, sizeof next, "%.*s%.*s", target[0] == '/' ? 0 : len, path, (int)got, target);
    return trusted_file_check_folders(next, links_left - 1, error);
}

bool trusted_file_check(const char *path, struct error *error)
{
    enum { LINKS_MAX = 16 };
    return access(path, F_OK) != 0 || (trusted_file_check_one(path, error) &&
                                          trusted_file_check_folders(path, LINKS_MAX, error));
}
