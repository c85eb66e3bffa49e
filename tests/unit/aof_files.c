/* The files of the append-only file when the process is killed. This file replaces the system calls
 * that change files, and kills the process before the first of them, the second, and so on.
 * Whatever the moment, all commands that were acknowledged can be loaded, in their order. */
#include "tests/support/file.h"
#include "tests/support/scratch.h"
#include "tests/support/test_aof.h"
#include "tests/support/wait.h"
#include <criterion/criterion.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdio.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/uio.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

enum { WAIT_MS = 20 * 1000 };

TestSuite(aof_files, .timeout = 240);

/* ---- The system calls that change files ---- */

static _Atomic int steps;   /* how many there were */
static _Atomic int kill_at; /* the step before which the process is killed; 0: never */

static bool is_last_step(void)
{
    return atomic_fetch_add(&steps, 1) + 1 == atomic_load(&kill_at);
}

static void step(void)
{
    if (is_last_step())
        kill(getpid(), SIGKILL);
}

int renameat(int from_fd, const char *from, int to_fd, const char *to)
{
    step();
    return (int)syscall(SYS_renameat, from_fd, from, to_fd, to);
}

int unlinkat(int fd, const char *name, int flags)
{
    step();
    return (int)syscall(SYS_unlinkat, fd, name, flags);
}

int ftruncate(int fd, off_t len)
{
    step();
    return (int)syscall(SYS_ftruncate, fd, len);
}

int mkdirat(int fd, const char *name, mode_t mode)
{
    step();
    return (int)syscall(SYS_mkdirat, fd, name, mode);
}

int fsync(int fd)
{
    step();
    return (int)syscall(SYS_fsync, fd);
}

int fdatasync(int fd)
{
    step();
    return (int)syscall(SYS_fdatasync, fd);
}

/* Writes only the first view, and only half of it if the process is killed now. */
ssize_t pwritev(int fd, const struct iovec *views, int count, off_t at)
{
    bool last = is_last_step();
    size_t len = last ? (views[0].iov_len + 1) / 2 : views[0].iov_len;
    ssize_t written = (ssize_t)syscall(SYS_pwrite64, fd, views[0].iov_base, len, at);
    if (last)
        kill(getpid(), SIGKILL);
    return written;
}

/* Only timestamps are written with it. */
ssize_t pwrite(int fd, const void *data, size_t len, off_t at)
{
    struct iovec view = { (void *)data, len };
    return pwritev(fd, &view, 1, at);
}

/* Each batch is written in a different second, and so gets a timestamp. */
time_t time(time_t *out)
{
    static _Atomic time_t seconds = 1700000000;
    time_t now = atomic_fetch_add(&seconds, 1);
    if (out)
        *out = now;
    return now;
}

/* ---- Tests ---- */

/* Shared with the process that is killed. */
struct shared {
    _Atomic int acknowledged; /* commands */
};

static struct shared *shared;

static void append_and_wait(struct test_aof *test, int count)
{
    int64_t offset = test_aof_append(test, count);
    wait_until(WAIT_MS, test_aof_is_synced(test, offset));
    if (aof_synced_offset(test->aof) >= offset) /* not before the first rewrite */
        atomic_store(&shared->acknowledged, count);
}

static void run_with_rewrites(const char *folder)
{
    struct test_aof test = test_aof_start(folder, CONFIG_FSYNC_ALWAYS);
    aof_set_timestamps(test.aof, true);
    append_and_wait(&test, test.count + 20);
    test_aof_rewrite(&test, 20);
    append_and_wait(&test, test.count + 20);
    test_aof_rewrite(&test, 0);
    append_and_wait(&test, test.count + 20);
    test_aof_stop(&test);
}

/* Turned off and on again, the old files stay valid until the first rewrite is done. */
static void run_turned_off_and_on(const char *folder)
{
    struct error error;
    struct test_aof test = test_aof_start(folder, CONFIG_FSYNC_ALWAYS);
    append_and_wait(&test, test.count + 20);
    cr_assert(aof_stop(test.aof, WAIT_MS, &error));
    test_aof_append(&test, test.count + 20);
    cr_assert(aof_start_with_rewrite(test.aof, &error));
    test_aof_rewrite(&test, 20);
    append_and_wait(&test, test.count + 20);
    test_aof_stop(&test);
}

static void run_with_an_old_file(const char *folder)
{
    struct test_aof test = test_aof_start(folder, CONFIG_FSYNC_ALWAYS);
    atomic_store(&shared->acknowledged, test.count);
    append_and_wait(&test, test.count + 20);
    test_aof_stop(&test);
}

/* Runs the function in a process that is killed before this step. False: it ended before. */
static bool is_killed_at(void (*run)(const char *), const char *folder, int at)
{
    atomic_store(&shared->acknowledged, 0);
    pid_t pid = fork();
    cr_assert_geq(pid, 0);
    if (pid == 0) {
        atomic_store(&steps, 0);
        atomic_store(&kill_at, at);
        run(folder);
        _exit(0);
    }
    int status;
    cr_assert_eq(waitpid(pid, &status, 0), pid);
    bool killed = WIFSIGNALED(status) && WTERMSIG(status) == SIGKILL;
    cr_assert(killed || (WIFEXITED(status) && WEXITSTATUS(status) == 0), "status %d", status);
    return killed;
}

static void kill_at_every_step(void (*run)(const char *), void (*prepare)(const char *))
{
#ifdef __SANITIZE_THREAD__
    cr_skip_test("the thread sanitizer supports no threads after a fork");
#endif
    shared = mmap(NULL, sizeof *shared, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    bool killed = true;
    int at = 0;
    while (killed) {
        at += test_slowness() > 1 ? 5 : 1; /* with slow builds, only every fifth step */
        const char *folder = scratch_printf("%s/%d", scratch_folder(), at);
        folder_make(folder);
        if (prepare != NULL)
            prepare(folder);
        killed = is_killed_at(run, folder, at);
        int acknowledged = atomic_load(&shared->acknowledged);
        struct test_aof_content loaded = test_aof_load_folder(folder);
        cr_assert(loaded.ok, "killed at step %d: %s", at, loaded.error.text);
        cr_assert_not(loaded.disordered, "killed at step %d", at);
        cr_assert_geq(loaded.count, acknowledged, "killed at step %d: %d instead of %d", at,
            loaded.count, acknowledged);
        /* The next process starts from these files. */
        cr_assert_not(is_killed_at(run, folder, 0));
        loaded = test_aof_load_folder(folder);
        cr_assert(loaded.ok, "after step %d: %s", at, loaded.error.text);
        cr_assert_not(loaded.disordered);
        cr_assert_eq(loaded.count, atomic_load(&shared->acknowledged));
        folder_remove(folder);
    }
    cr_assert_gt(at, 10, "only %d steps", at);
}

Test(aof_files, lose_nothing_if_killed_during_rewrites)
{
    kill_at_every_step(run_with_rewrites, NULL);
}

Test(aof_files, lose_nothing_if_killed_while_turned_on)
{
    kill_at_every_step(run_turned_off_and_on, NULL);
}

static void write_old_file(const char *folder)
{
    test_aof_write_base(scratch_printf("%s/appendonly.aof", folder), 10);
}

Test(aof_files, lose_nothing_if_killed_while_an_old_file_is_moved)
{
    kill_at_every_step(run_with_an_old_file, write_old_file);
}
