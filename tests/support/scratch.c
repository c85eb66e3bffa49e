/* Each test runs in a process of its own, a child of the runner. The name of a test's
 * folder is made of the runner's process ID, the suite and the test. So the runner can find the
 * folder when the test has ended in any way, print the logs in it, and remove it. The kernel has
 * killed the servers of the test by then (see node.c); daemons are killed here. */
#include "tests/support/scratch.h"
#include "tests/support/file.h"
#include <criterion/criterion.h>
#include <criterion/hooks.h>
#include <dirent.h>
#include <errno.h>
#include <pthread.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

enum { PATH_SIZE = 512, LOG_TAIL = 6000 };

/* All texts of this process, as a list; guarded by texts_lock. */
struct text {
    struct text *next;
    char bytes[];
};
static struct text *texts;
static pthread_mutex_t texts_lock = PTHREAD_MUTEX_INITIALIZER;

static char *scratch_text_new(size_t len)
{
    struct text *text = malloc(sizeof(*text) + len + 1);
    if (text == NULL)
        abort();
    text->bytes[len] = 0;
    pthread_mutex_lock(&texts_lock);
    text->next = texts;
    texts = text;
    pthread_mutex_unlock(&texts_lock);
    return text->bytes;
}

char *scratch_copy(const void *data, size_t len)
{
    char *copy = scratch_text_new(len);
    memcpy(copy, data, len);
    return copy;
}

char *scratch_vprintf(const char *format, va_list args)
{
    va_list again;
    va_copy(again, args);
    int len = vsnprintf(NULL, 0, format, again);
    va_end(again);
    char *text = scratch_text_new((size_t)len);
    vsnprintf(text, (size_t)len + 1, format, args);
    return text;
}

char *scratch_printf(const char *format, ...)
{
    va_list args;
    va_start(args, format);
    char *text = scratch_vprintf(format, args);
    va_end(args);
    return text;
}

static void scratch_folder_name(char *path, pid_t runner, const struct criterion_test *test)
{
    const char *base = getenv("TMPDIR");
    snprintf(path, PATH_SIZE, "%s/slotd-test.%d.%s.%s", base != NULL ? base : "/tmp", (int)runner,
        test->category, test->name);
}

const char *scratch_folder(void)
{
    static char path[PATH_SIZE];
    if (path[0] == 0) {
        scratch_folder_name(path, getppid(), criterion_current_test);
        folder_remove(path);
        folder_make(path);
    }
    return path;
}

char *scratch_path(const char *name)
{
    return scratch_printf("%s/%s", scratch_folder(), name);
}

static void scratch_print_tail(const char *path)
{
    FILE *file = fopen(path, "r");
    if (file == NULL)
        return;
    static char tail[LOG_TAIL + 1];
    if (fseek(file, 0, SEEK_END) == 0 && ftell(file) > LOG_TAIL)
        fseek(file, -LOG_TAIL, SEEK_END);
    else
        rewind(file);
    tail[fread(tail, 1, LOG_TAIL, file)] = 0;
    fclose(file);
    if (tail[0] != 0)
        fprintf(stderr, "---- the end of %s\n%s\n", path, tail);
}

/* Prints the logs and the sanitizers' reports of all nodes: FOLDER/PORT/log and
 * FOLDER/PORT/sanitizer.PID. */
static void scratch_print_logs(const char *folder)
{
    DIR *open = opendir(folder);
    struct dirent *entry;
    while (open != NULL && (entry = readdir(open)) != NULL) {
        char path[PATH_SIZE + 300];
        if (entry->d_name[0] == '.')
            continue;
        snprintf(path, sizeof(path), "%s/%s", folder, entry->d_name);
        struct stat status;
        if (lstat(path, &status) != 0)
            continue;
        if (S_ISDIR(status.st_mode))
            scratch_print_logs(path);
        else if (strcmp(entry->d_name, "log") == 0 || strstr(entry->d_name, "sanitizer.") != NULL)
            scratch_print_tail(path);
    }
    if (open != NULL)
        closedir(open);
}

static int scratch_parent_of(int pid)
{
    char text[300] = "";
    FILE *file = fopen(scratch_printf("/proc/%d/stat", pid), "r");
    int parent = 0;
    if (file != NULL) {
        (void)!fread(text, 1, sizeof(text) - 1, file);
        fclose(file);
    }
    const char *name_end = strrchr(text, ')');
    return name_end != NULL && sscanf(name_end, ") %*c %d", &parent) == 1 ? parent : 0;
}

/* Servers that became daemons, as those of `slotctl up`, outlive the test. They work below its
 * folder. So may the process of the test, which is a child of this one and ends by itself. */
static void scratch_kill_daemons(const char *folder)
{
    DIR *processes = opendir("/proc");
    struct dirent *entry;
    size_t len = strlen(folder);
    while (processes != NULL && (entry = readdir(processes)) != NULL) {
        char link[300], path[PATH_SIZE] = "";
        int pid = atoi(entry->d_name);
        snprintf(link, sizeof(link), "/proc/%s/cwd", entry->d_name);
        if (pid > 1 && readlink(link, path, sizeof(path) - 1) > 0 &&
            strncmp(path, folder, len) == 0 && path[len] == '/' &&
            scratch_parent_of(pid) != getpid())
            kill(pid, SIGKILL);
    }
    if (processes != NULL)
        closedir(processes);
}

ReportHook(POST_FINI)(struct criterion_test_stats *stats)
{
    bool bad = stats->test_status == CR_STATUS_FAILED;
    char path[PATH_SIZE];
    scratch_folder_name(path, getpid(), stats->test);
    if (!file_exists(path))
        return;
    scratch_kill_daemons(path);
    if (bad)
        scratch_print_logs(path);
    if (!bad || getenv("KEEP_SCRATCH") == NULL)
        folder_remove(path);
}
