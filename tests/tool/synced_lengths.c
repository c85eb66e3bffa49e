/* A library for LD_PRELOAD. It notes how long each file of a server was when the server last synced
 * it. A test that simulates the loss of a host kills the server and cuts its files to these
 * lengths: what was written later might have been only in the memory of the host.
 *
 * The length of /a/b is in the file %a%b in the folder $SYNCED_LENGTHS, as a decimal number. */
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

enum { PATH_SIZE = 1024 };

static void synced_lengths_note(int fd, off_t len)
{
    char link[64], path[PATH_SIZE] = "", record[2 * PATH_SIZE];
    const char *folder = getenv("SYNCED_LENGTHS");
    snprintf(link, sizeof(link), "/proc/self/fd/%d", fd);
    if (folder == NULL || readlink(link, path, sizeof(path) - 1) < 0)
        return;
    for (char *c = path; *c != 0; c++)
        if (*c == '/')
            *c = '%';
    snprintf(record, sizeof(record), "%s/%s", folder, path);
    int out = open(record, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
    if (out < 0)
        return;
    char text[32];
    /* a file that only grows needs no O_TRUNC, and so the record is never empty */
    int size = snprintf(text, sizeof(text), "%020lld\n", (long long)len);
    if (write(out, text, (size_t)size) != size)
        abort();
    close(out);
}

/* What is written during the call may not be synced by it. */
static int synced_lengths_sync(int fd, long call)
{
    struct stat before;
    int known = fstat(fd, &before), result = (int)syscall(call, fd);
    if (known == 0 && result == 0 && S_ISREG(before.st_mode))
        synced_lengths_note(fd, before.st_size);
    return result;
}

int fsync(int fd)
{
    return synced_lengths_sync(fd, SYS_fsync);
}

int fdatasync(int fd)
{
    return synced_lengths_sync(fd, SYS_fdatasync);
}
