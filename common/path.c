#include "common/path.h"

#include <errno.h>
#include <unistd.h>

bool path_is_missing(const char *path)
{
    return access(path, F_OK) != 0 && (errno == ENOENT || errno == ENOTDIR);
}

const struct dirent *path_next_entry(DIR *directory, int *failure)
{
    errno = 0;
    const struct dirent *entry = readdir(directory);
    if (entry == NULL && errno != 0)
        *failure = errno;
    return entry;
}
