/* A library that is loaded into a server with LD_PRELOAD, and makes its host a bad one: the clock
 * is wrong, or the disk is slow, or it swaps, or it reaches no cluster bus or no name server. The
 * file that $BAD_HOST names contains a struct bad_host, and may change at any time. */
#include "tests/support/bad_host.h"
#include <arpa/inet.h>
#include <dirent.h>
#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <fnmatch.h>
#include <netdb.h>
#include <stdarg.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/time.h>
#include <sys/uio.h>
#include <time.h>
#include <unistd.h>

enum { DATA_MAX = 20000 }; /* bytes of a write that are matched */

static const volatile struct bad_host *bad_host = &(const struct bad_host){};

__attribute__((constructor)) static void bad_host_open(void)
{
    const char *path = getenv("BAD_HOST");
    int fd = path != NULL ? open(path, O_RDONLY | O_CLOEXEC) : -1;
    void *file = fd >= 0 ? mmap(NULL, sizeof *bad_host, PROT_READ, MAP_SHARED, fd, 0) : MAP_FAILED;
    if (file != MAP_FAILED)
        bad_host = file;
}

int clock_gettime(clockid_t clock, struct timespec *now)
{
    int result = (int)syscall(SYS_clock_gettime, clock, now);
    if (clock == CLOCK_REALTIME || clock == CLOCK_REALTIME_COARSE)
        now->tv_sec += bad_host->clock_ahead_s;
    return result;
}

int gettimeofday(struct timeval *restrict now, void *restrict zone)
{
    struct timespec time;
    clock_gettime(CLOCK_REALTIME, &time);
    *now = (struct timeval){ time.tv_sec, time.tv_nsec / 1000 };
    return 0;
}

time_t time(time_t *copy)
{
    struct timespec now;
    clock_gettime(CLOCK_REALTIME, &now);
    if (copy != NULL)
        *copy = now.tv_sec;
    return now.tv_sec;
}

static bool bad_host_fails(const char *function, const char *file)
{
    static _Atomic int64_t matches;
    char call[DATA_MAX + 16];
    if (bad_host->failing[0] == '\0')
        return false;
    snprintf(call, sizeof call, "%s %s", function, file);
    if (fnmatch((const char *)bad_host->failing, call, 0) != 0 || matches++ < bad_host->successes)
        return false;
    if (bad_host->failures > 0 && matches > bad_host->successes + bad_host->failures)
        return false;
    errno = EIO;
    return true;
}

ssize_t writev(int fd, const struct iovec *parts, int count)
{
    char start[DATA_MAX];
    size_t len = 0;
    ssize_t written = syscall(SYS_writev, fd, parts, count);
    if (written <= 0)
        return written;
    for (int i = 0; i < count && len < sizeof start; i++)
        len += (size_t)snprintf(start + len, sizeof start - len, "%.*s", (int)parts[i].iov_len,
            (const char *)parts[i].iov_base);
    return bad_host_fails("writev", start) ? -1 : written;
}

ssize_t pread(int fd, void *buffer, size_t size, off_t offset)
{
    return bad_host_fails("pread", "") ? -1 : syscall(SYS_pread64, fd, buffer, size, offset);
}

int fdatasync(int fd)
{
    usleep((useconds_t)bad_host->fsync_ms * 1000);
    return bad_host_fails("fdatasync", "") ? -1 : (int)syscall(SYS_fdatasync, fd);
}

int fstatat(int at, const char *restrict path, struct stat *restrict status, int flags)
{
    return bad_host_fails("stat", path) ? -1
                                        : (int)syscall(SYS_newfstatat, at, path, status, flags);
}

int lstat(const char *restrict path, struct stat *restrict status)
{
    return fstatat(AT_FDCWD, path, status, AT_SYMLINK_NOFOLLOW);
}

struct dirent *readdir(DIR *folder)
{
    return bad_host_fails("readdir", "") ? NULL : (struct dirent *)readdir64(folder);
}

int open(const char *path, int flags, ...)
{
    va_list args;
    va_start(args, flags);
    mode_t mode = flags & (O_CREAT | __O_TMPFILE) ? va_arg(args, mode_t) : 0;
    va_end(args);
    return bad_host_fails("open", path) ? -1
                                        : (int)syscall(SYS_openat, AT_FDCWD, path, flags, mode);
}

/* A file in place of one of /proc that tells how much of the process is in memory; -1: it is none
 * of these. redis-server reads the 24th word of "stat", slotd the second of "statm". This file has
 * the number in both places. Its second line is for "status", and has 100 MB in swap space. */
static int bad_host_open_proc(const char *path)
{
    if (bad_host->resident_pages == 0 || strncmp(path, "/proc/self/stat", 15) != 0)
        return -1;
    int fd = memfd_create("stat", MFD_CLOEXEC);
    long long pages = bad_host->resident_pages;
    dprintf(fd, "%lld %lld (bad) S 0 0 0 0 0 0 0 0 0 0 0 0 0 0 0 0 0 0 0 0 %lld 0\n", pages, pages,
        pages);
    dprintf(fd, "VmSwap: 102400 kB\n");
    lseek(fd, 0, SEEK_SET);
    return fd;
}

int open64(const char *path, int flags, ...)
{
    va_list args;
    va_start(args, flags);
    mode_t mode = flags & (O_CREAT | __O_TMPFILE) ? va_arg(args, mode_t) : 0;
    va_end(args);
    int fd = bad_host_open_proc(path);
    return fd >= 0 ? fd : (int)syscall(SYS_openat, AT_FDCWD, path, flags, mode);
}

FILE *fopen(const char *restrict path, const char *restrict mode)
{
    FILE *(*real)(const char *, const char *) = dlsym(RTLD_NEXT, "fopen");
    int fd = bad_host_open_proc(path);
    return fd >= 0 ? fdopen(fd, mode) : real(path, mode);
}

/* The bus ports of tests are their nodes' ports + 10000, see tests/support/node.c. */
int connect(int fd, const struct sockaddr *to, socklen_t len)
{
    const struct sockaddr_in *address = (const struct sockaddr_in *)to;
    if (bad_host->bus_is_cut != 0 && to->sa_family == AF_INET && ntohs(address->sin_port) > 20000) {
        errno = ECONNREFUSED;
        return -1;
    }
    return (int)syscall(SYS_connect, fd, to, len);
}

/* Numeric addresses are not names. */
int getaddrinfo(const char *restrict host, const char *restrict service,
    const struct addrinfo *restrict hints, struct addrinfo **restrict found)
{
    int (*real)(const char *, const char *, const struct addrinfo *, struct addrinfo **) =
        dlsym(RTLD_NEXT, "getaddrinfo");
    if (host != NULL && strcmp(host, "node.test") == 0) {
        char ip[sizeof bad_host->test_ip];
        for (size_t i = 0; i < sizeof ip; i++)
            ip[i] = bad_host->test_ip[i];
        return real(ip, service, hints, found);
    }
    if (bad_host->lookup_s == 0 || host == NULL || strspn(host, "0123456789.:") == strlen(host))
        return real(host, service, hints, found);
    sleep((unsigned)bad_host->lookup_s);
    return EAI_AGAIN;
}
