/* A line is composed on the stack and written with one write(2), so lines of several threads never
 * mix and no lock is needed. The logfile always has the same descriptor: dup3 puts another file
 * under its number, which other threads do not notice. So a logfile that was renamed or deleted
 * (logrotate) can be opened again at any time: at most once per second, log_write checks whether
 * the path still leads to the open file. */
#include "server/sys/log.h"

#include "common/memory.h"
#include "server/config/config.h"
#include "server/sys/clock.h"
#include "server/sys/syslog.h"

#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <stdarg.h>
#include <stdatomic.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

enum { LINE_MAX_BYTES = 1200, LOOK_EVERY_MS = 1000 };

static atomic_int output = STDOUT_FILENO; /* where lines go */
static atomic_int level_shown = LOG_NOTICE;
static atomic_char role = 'M';
static _Atomic int64_t looked_ms; /* when the path was last compared with the open file */

static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER; /* guards these two */
static char *file_path;                                   /* absolute; NULL: standard output */
/* its number never changes once it is open */
static int file_descriptor = -1;

/* Opens the file at path under the number of the logfile's descriptor. */
static bool log_reopen_file(const char *path)
{
    int opened = open(path, O_WRONLY | O_APPEND | O_CREAT | O_CLOEXEC, 0644);
    if (opened < 0)
        return false;
    if (file_descriptor < 0) {
        file_descriptor = opened;
        return true;
    }
    bool done = dup3(opened, file_descriptor, O_CLOEXEC) >= 0;
    close(opened);
    return done;
}

/* Makes the path absolute, since the process may change its directory. The caller frees it. */
static char *log_absolute_path(const char *path)
{
    char *dir = path[0] == '/' ? NULL : getcwd(NULL, 0);
    if (dir == NULL)
        return memory_copy_text(path);
    size_t size = strlen(dir) + strlen(path) + 2;
    char *full = memory_alloc(size);
    snprintf(full, size, "%s/%s", dir, path);
    free(dir);
    return full;
}

bool log_open(const char *path, struct error *error)
{
    pthread_mutex_lock(&mutex);
    bool done = true;
    if (path[0] == '\0') {
        free(file_path);
        file_path = NULL;
        atomic_store(&output, STDOUT_FILENO);
    } else {
        char *full = log_absolute_path(path);
        done = log_reopen_file(full);
        if (done) {
            free(file_path);
            file_path = full;
            atomic_store(&output, file_descriptor);
        } else {
            error_set(error, "Can't open the log file '%s': %s", full, strerror(errno));
            free(full);
        }
    }
    pthread_mutex_unlock(&mutex);
    return done;
}

/* Opens the logfile again if the path leads to another file now, or to none. After a failure it
 * tries again a second later, and lines go to the old file meanwhile. */
static void log_follow_rotation(void)
{
    int64_t now = clock_monotonic_ms(), before = atomic_load(&looked_ms);
    if (now - before < LOOK_EVERY_MS || !atomic_compare_exchange_strong(&looked_ms, &before, now))
        return;
    pthread_mutex_lock(&mutex);
    struct stat there, open_one;
    if (file_path != NULL && fstat(file_descriptor, &open_one) == 0 &&
        (stat(file_path, &there) != 0 || there.st_ino != open_one.st_ino ||
            there.st_dev != open_one.st_dev))
        log_reopen_file(file_path);
    pthread_mutex_unlock(&mutex);
}

void log_set_level(enum log_level level)
{
    atomic_store_explicit(&level_shown, (int)level, memory_order_relaxed);
}

static bool log_apply_loglevel(enum config_id id, struct error *error)
{
    static const enum log_level levels[] = { [CONFIG_LOG_DEBUG] = LOG_DEBUG,
        [CONFIG_LOG_VERBOSE] = LOG_VERBOSE,
        [CONFIG_LOG_NOTICE] = LOG_NOTICE,
        [CONFIG_LOG_WARNING] = LOG_WARNING };
    log_set_level(levels[config_number(id)]);
    return true;
}

void log_follow_loglevel(void)
{
    log_apply_loglevel(CONFIG_LOGLEVEL, NULL);
    config_on_change(CONFIG_LOGLEVEL, log_apply_loglevel);
}

void log_set_role(char new_role)
{
    atomic_store_explicit(&role, new_role, memory_order_relaxed);
}

/* Errors are ignored: the server continues without its log. */
static void log_write_all(int descriptor, const char *data, size_t len)
{
    while (len > 0) {
        ssize_t written = write(descriptor, data, len);
        if (written < 0 && errno == EINTR)
            continue;
        if (written <= 0)
            return;
        data += written;
        len -= (size_t)written;
    }
}

void log_write(enum log_level level, const char *format, ...)
{
    static const char marks[] = ".-*#";
    if ((int)level < atomic_load_explicit(&level_shown, memory_order_relaxed))
        return;
    int saved = errno;
    if (atomic_load(&output) != STDOUT_FILENO)
        log_follow_rotation();

    char line[LINE_MAX_BYTES];
    int64_t now = clock_unix_ms();
    time_t seconds = (time_t)(now / 1000);
    struct tm parts;
    localtime_r(&seconds, &parts);
    char date[32];
    strftime(date, sizeof(date), "%d %b %Y %H:%M:%S", &parts);
    int head = snprintf(line, sizeof(line), "%d:%c %s.%03d %c ", (int)getpid(),
        atomic_load_explicit(&role, memory_order_relaxed), date, (int)(now % 1000), marks[level]);

    va_list args;
    va_start(args, format);
    int body = vsnprintf(line + head, sizeof(line) - (size_t)head - 1, format, args);
    va_end(args);
    size_t len = strnlen(line, sizeof(line) - 1);
    if (body < 0)
        len = (size_t)head;
    for (size_t i = (size_t)head; i < len; i++)
        if (line[i] == '\n' || line[i] == '\r')
            line[i] = ' ';
    line[len] = '\n';
    log_write_all(atomic_load(&output), line, len + 1);
    line[len] = '\0';
    syslog_write((int)level, line + head);
    errno = saved;
}

int log_descriptor(void)
{
    return atomic_load(&output);
}

void log_from_signal(const char *text)
{
    int saved = errno;
    int descriptor = atomic_load(&output);
    log_write_all(descriptor, text, strlen(text));
    log_write_all(descriptor, "\n", 1);
    errno = saved;
}
