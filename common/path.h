/* Distinguishes missing files from I/O and permission errors. */
#ifndef COMMON_PATH_H
#define COMMON_PATH_H

#include <dirent.h>

/* Whether it is certain that there is no such file. After other errors, it may exist. So may the
 * target of a dangling symbolic link, on a volume that isn't mounted. */
bool path_is_missing(const char *path);
/* Like readdir. After a failure, it returns NULL and sets *failure to errno; otherwise *failure
 * is unchanged. */
const struct dirent *path_next_entry(DIR *directory, int *failure);

#endif
