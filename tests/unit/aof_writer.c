/* The writer of the append-only file on a disk that fails. This file replaces some system calls, so
 * that they fail when a test says so. In the end, all commands must be in the file, in their order;
 * and until a command is in it, no reply may be sent. */
#include "common/resp.h"
#include "server/journal/aof_state.h"
#include "tests/support/choice.h"
#include "tests/support/file.h"
#include "tests/support/scratch.h"
#include "tests/support/small_disk.h"
#include "tests/support/test_aof.h"
#include "tests/support/wait.h"
#include <criterion/criterion.h>
#include <errno.h>
#include <pthread.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdio.h>
#include <sys/resource.h>
#include <sys/syscall.h>
#include <sys/uio.h>
#include <time.h>
#include <unistd.h>

enum { WAIT_MS = 20 * 1000 };

/* ---- System calls that fail as the tests say ---- */

static _Atomic int64_t room;       /* bytes that fit on the disk; negative: any number */
static _Atomic int sync_errno;     /* what fdatasync fails with; 0: it works */
static _Atomic int rename_errno;   /* likewise */
static _Atomic bool sync_blocked;  /* fdatasync does not return */
static _Atomic bool write_blocked; /* pwritev does not return */
static _Atomic int blocked_writes; /* threads that are in it then */
static _Atomic time_t seconds; /* what time() returns, one more at each call; 0: the real time */

static void no_faults(void)
{
    atomic_store(&room, -1);
}

TestSuite(aof_writer, .init = no_faults, .timeout = 240);

int renameat(int from_fd, const char *from, int to_fd, const char *to)
{
    errno = atomic_load(&rename_errno);
    return errno != 0 ? -1 : (int)syscall(SYS_renameat, from_fd, from, to_fd, to);
}

/* If it fails, the bytes written since the last one are lost, as when Linux drops pages that it
 * could not write. */
int fdatasync(int fd)
{
    static _Atomic int64_t synced_size;
    while (atomic_load(&sync_blocked))
        usleep(1000);
    errno = atomic_load(&sync_errno);
    int64_t size = syscall(SYS_lseek, fd, 0, SEEK_END);
    if (errno != 0) {
        int saved = errno;
        int64_t from = atomic_load(&synced_size) < size ? atomic_load(&synced_size) : 0;
        syscall(SYS_fallocate, fd, 3 /* punch a hole, keep the size */, from, size - from);
        errno = saved;
        return -1;
    }
    atomic_store(&synced_size, size);
    return (int)syscall(SYS_fdatasync, fd);
}

/* Writes only the first view, and no more than there is room for. */
ssize_t pwritev(int fd, const struct iovec *views, int count, off_t at)
{
    atomic_fetch_add(&blocked_writes, 1);
    while (atomic_load(&write_blocked))
        usleep(1000);
    atomic_fetch_sub(&blocked_writes, 1);
    size_t len = views[0].iov_len;
    int64_t left = atomic_load(&room);
    if (left >= 0) {
        len = (int64_t)len < left ? len : (size_t)left;
        if (len == 0) {
            errno = ENOSPC;
            return -1;
        }
        atomic_fetch_sub(&room, (int64_t)len);
    }
    return (ssize_t)syscall(SYS_pwrite64, fd, views[0].iov_base, len, at);
}

/* Only timestamps and substitutes are written with it. */
ssize_t pwrite(int fd, const void *data, size_t len, off_t at)
{
    struct iovec view = { (void *)data, len };
    return pwritev(fd, &view, 1, at);
}

/* With `seconds` set, each batch is written in a different second, and so gets a timestamp. */
time_t time(time_t *out)
{
    struct timespec now;
    clock_gettime(CLOCK_REALTIME, &now);
    if (atomic_load(&seconds))
        now.tv_sec = atomic_fetch_add(&seconds, 1);
    if (out)
        *out = now.tv_sec;
    return now.tv_sec;
}

/* ---- Tests ---- */

static const char *increment_path(const char *folder)
{
    return test_aof_path(folder, "appendonly.aof.1.incr.aof");
}

/* Whether the increment ends with a complete command. */
static bool ends_whole(const char *folder)
{
    size_t len, used = 0, taken;
    const char *text = file_read(increment_path(folder), &len);
    struct resp_reader reader = { .authenticated = true };
    while (resp_read(&reader, text + used, len - used, &taken) == RESP_OK && used < len)
        used += taken;
    resp_reader_free(&reader);
    return used == len;
}

Test(aof_writer, writes_again_when_a_full_disk_has_room)
{
    const char *folder = scratch_folder();
    struct test_aof test = test_aof_start(folder, CONFIG_FSYNC_ALWAYS);
    int64_t before = test_aof_append(&test, 100);
    wait_until(WAIT_MS, test_aof_is_synced(&test, before));
    atomic_store(&room, 1010);
    int64_t offset = test_aof_append(&test, 300);
    wait_until(WAIT_MS, aof_errno(test.aof) == ENOSPC);
    struct aof_info info;
    aof_info(test.aof, &info);
    cr_expect_not(info.last_write_ok);
    cr_expect_not(test_aof_is_synced(&test, offset), "the reply to a lost write would be sent");
    cr_expect_gt(aof_lag(test.aof), 0);
    wait_until(WAIT_MS, ends_whole(folder));
    atomic_store(&room, 500);
    test_aof_append(&test, 400);
    atomic_store(&room, -1);
    offset = test_aof_append(&test, 500);
    wait_until(WAIT_MS, test_aof_is_synced(&test, offset));
    wait_until(WAIT_MS, aof_errno(test.aof) == 0);
    cr_expect_eq(aof_lag(test.aof), 0);
    test_aof_stop(&test);
    test_aof_expect(folder, 500);
}

Test(aof_writer, stop_fails_if_the_disk_stays_full)
{
    const char *folder = scratch_folder();
    struct test_aof test = test_aof_start(folder, CONFIG_FSYNC_EVERYSEC);
    struct error error = { "" };
    test_aof_append(&test, 100);
    wait_until(WAIT_MS, aof_lag(test.aof) == 0);
    atomic_store(&room, 0);
    test_aof_append(&test, 200);
    cr_expect_not(aof_stop(test.aof, 100, &error));
    cr_expect_not_null(strstr(error.text, "No space"), "%s", error.text);
    test_aof_free(&test);
    test_aof_expect(folder, 100);
}

static void *unblock_writes_when_stopping(void *context)
{
    struct aof *aof = context;
    for (bool stops = false; !stops; usleep(1000)) {
        pthread_mutex_lock(&aof->mutex);
        stops = aof->stop;
        pthread_mutex_unlock(&aof->mutex);
    }
    atomic_store(&write_blocked, false);
    return NULL;
}

Test(aof_writer, stop_writes_everything_after_a_stall)
{
    struct test_aof test = test_aof_start(scratch_folder(), CONFIG_FSYNC_ALWAYS);
    pthread_t disk;
    atomic_store(&write_blocked, true);
    test_aof_append(&test, 100);
    wait_until(WAIT_MS, atomic_load(&blocked_writes) == 1);
    test_aof_append(&test, 200);
    cr_assert_eq(pthread_create(&disk, NULL, unblock_writes_when_stopping, test.aof), 0);
    cr_expect(aof_stop(test.aof, 0, NULL));
    pthread_join(disk, NULL);
    test_aof_free(&test);
    test_aof_expect(scratch_folder(), 200);
}

/* Whether the increment ends with a complete line. */
static bool ends_with_line(const char *folder)
{
    size_t len;
    const char *text = file_read(increment_path(folder), &len);
    return len > 0 && text[len - 1] == '\n';
}

/* The number of timestamps in the increment. */
static int count_timestamps(const char *folder)
{
    size_t len;
    int count = 0;
    for (const char *at = file_read(increment_path(folder), &len); (at = strstr(at, "#TS:")); at++)
        count++;
    return count;
}

/* Stops the AOF, whose files must then end at the journal's position. */
static void stop_and_expect_position(struct test_aof *test, const char *folder)
{
    struct journal_history history = journal_history(test->journal);
    int64_t offset = journal_offset(test->journal);
    test_aof_stop(test);
    struct aof_load_result result = test_aof_load_folder(folder).result;
    cr_expect_str_eq(result.stream_id, history.id);
    cr_expect_eq(result.stream_end, offset);
}

static void fail_fsync(enum config_fsync policy, bool timestamps, int substitute_every)
{
    const char *folder = scratch_folder();
    struct test_aof test = test_aof_start(folder, policy);
    test.substitute_every = substitute_every;
    aof_set_timestamps(test.aof, timestamps);
    atomic_store(&seconds, timestamps ? 1700000000 : 0);
    int64_t offset = test_aof_append(&test, 1000);
    wait_until(WAIT_MS, test_aof_is_synced(&test, offset));
    atomic_store(&sync_errno, EIO);
    journal_backlog_start(test.journal);
    offset = test_aof_append(&test, 2000);
    wait_until(WAIT_MS, aof_errno(test.aof) == EIO);
    cr_expect_not(test_aof_is_synced(&test, offset));
    journal_history_shift(test.journal);
    test_aof_append(&test, 3000);
    assert_for(100, aof_errno(test.aof) == EIO);
    atomic_store(&sync_errno, 0);
    offset = test_aof_append(&test, 4000);
    wait_until(WAIT_MS, test_aof_is_synced(&test, offset));
    wait_until(WAIT_MS, aof_errno(test.aof) == 0);
    cr_expect_not(aof_rewrite_is_due(test.aof, 0, 0), "everything was written again");
    stop_and_expect_position(&test, folder);
    cr_expect(timestamps ? count_timestamps(folder) >= 2 : count_timestamps(folder) == 0);
    test_aof_expect(folder, 4000);
}

Test(aof_writer, bytes_lost_by_a_failed_fsync_are_written_again)
{
    fail_fsync(CONFIG_FSYNC_ALWAYS, false, 0);
}

Test(aof_writer, bytes_lost_with_everysec_are_written_again)
{
    fail_fsync(CONFIG_FSYNC_EVERYSEC, false, 0);
}

Test(aof_writer, bytes_and_timestamps_are_written_again)
{
    fail_fsync(CONFIG_FSYNC_ALWAYS, true, 0);
}

Test(aof_writer, bytes_and_timestamps_with_everysec_are_written_again)
{
    fail_fsync(CONFIG_FSYNC_EVERYSEC, true, 0);
}

Test(aof_writer, substitutes_are_written_again)
{
    fail_fsync(CONFIG_FSYNC_ALWAYS, false, 7);
}

Test(aof_writer, substitutes_and_timestamps_with_everysec_are_written_again)
{
    fail_fsync(CONFIG_FSYNC_EVERYSEC, true, 199); /* not more than the writer remembers */
}

static void append_in_a_batch_of_its_own(struct test_aof *test)
{
    struct aof_info info;
    int64_t offset = test_aof_append(test, test->count + 1);
    wait_until(WAIT_MS, (aof_info(test->aof, &info), info.written_offset >= offset));
}

/* Timestamps and substitutes are not in the journal, so the writer must find out where they are in
 * the file before it writes bytes again. Here it has written more of them than it remembers, and
 * the disk also becomes full within one. */
static void fill_disk_with_differences(enum config_fsync policy)
{
    static const int64_t rooms[] = { 0, 5, 20, 50, 1000 };
    const char *folder = scratch_folder();
    struct test_aof test = test_aof_start(folder, policy);
    test.substitute_every = 7;
    journal_backlog_start(test.journal);
    aof_set_timestamps(test.aof, true);
    atomic_store(&seconds, 1700000000);
    for (int i = 0; i < 150; i++)
        append_in_a_batch_of_its_own(&test);
    for (size_t i = 0; i < sizeof(rooms) / sizeof(*rooms); i++) {
        atomic_store(&room, rooms[i]);
        test_aof_append(&test, test.count + 100);
        wait_until(WAIT_MS, aof_errno(test.aof) == ENOSPC);
        wait_until(WAIT_MS, ends_with_line(folder));
        atomic_store(&room, -1);
        wait_until(WAIT_MS, aof_errno(test.aof) == 0);
        append_in_a_batch_of_its_own(&test);
    }
    cr_expect_geq(count_timestamps(folder), 150);
    int count = test.count;
    stop_and_expect_position(&test, folder);
    test_aof_expect(folder, count);
}

Test(aof_writer, differences_are_right_after_a_full_disk)
{
    fill_disk_with_differences(CONFIG_FSYNC_ALWAYS);
}

Test(aof_writer, differences_are_right_after_a_full_disk_without_fsyncs)
{
    fill_disk_with_differences(CONFIG_FSYNC_NO);
}

/* An fsync fails for more bytes than the journal keeps, so they can't be written again. Afterwards,
 * the disk works. */
static struct test_aof lose_too_much(void)
{
    struct test_aof test = test_aof_start(scratch_folder(), CONFIG_FSYNC_EVERYSEC);
    aof_rewrite_fail_early(test.aof); /* its backoff doesn't delay the repair */
    atomic_store(&sync_errno, EIO);
    struct buffer ping = {};
    buffer_reserve(&ping, 20 << 20);
    memset(ping.data, 'x', ping.len = 20 << 20);
    struct bytes argv[] = { BYTES("PING"), buffer_bytes(&ping) };
    journal_append(test.journal, 0, argv, 2);
    test_aof_append(&test, 10);
    wait_until(WAIT_MS, aof_errno(test.aof) == EIO && aof_rewrite_is_due(test.aof, 0, 0));
    atomic_store(&sync_errno, 0);
    wait_until(WAIT_MS, aof_errno(test.aof) == 0);
    buffer_free(&ping);
    return test;
}

Test(aof_writer, needs_a_rewrite_if_too_much_is_lost)
{
    struct test_aof test = lose_too_much();
    cr_expect(aof_rewrite_is_due(test.aof, 0, 0));
    cr_expect_lt(aof_synced_offset(test.aof), 0);
    aof_rewrite_fail_early(test.aof);
    cr_expect(aof_lacks_data(test.aof));
    wait_until(WAIT_MS, aof_rewrite_is_possible(test.aof));
    test_aof_rewrite(&test, 5);
    cr_expect_not(aof_rewrite_is_due(test.aof, 0, 0) || aof_lacks_data(test.aof));
    test_aof_stop(&test);
    test_aof_expect(scratch_folder(), 15);
}

Test(aof_writer, confirms_nothing_behind_possible_damage, CASE_TEST)
{
    struct test_aof test = lose_too_much();
    aof_set_policy(test.aof, CONFIG_FSYNC_ALWAYS);
    int64_t offset = test_aof_append(&test, 20);
    wait_until(WAIT_MS, atomic_load(&test.aof->synced_offset) >= offset);
    assert_for(100, gate_highest(aof_reply_gate(test.aof)) < offset &&
                        gate_highest(aof_gate(test.aof)) < offset);
    cr_expect_eq(aof_reply_errno(test.aof), EIO);
    test_aof_rewrite(&test, 0);
    cr_expect_geq(gate_highest(aof_reply_gate(test.aof)), offset);
    cr_expect_geq(gate_highest(aof_gate(test.aof)), offset);
    test_aof_stop(&test);
}

Test(aof_writer, reports_possible_damage_when_it_stops, CASE_TEST)
{
    struct test_aof test = lose_too_much();
    struct error error = {};
    cr_expect_not(aof_stop(test.aof, WAIT_MS, &error));
    cr_expect_not_null(strstr(error.text, "may be damaged"), "%s", error.text);
    test_aof_free(&test);
}

Test(aof_writer, a_slow_fsync_delays_no_write)
{
    struct test_aof test = test_aof_start(scratch_folder(), CONFIG_FSYNC_EVERYSEC);
    atomic_store(&sync_blocked, true);
    test_aof_append(&test, 100);
    struct aof_info info;
    wait_until(WAIT_MS, (aof_info(test.aof, &info), info.pending_fsyncs == 1));
    test_aof_append(&test, 200);
    wait_until(WAIT_MS, aof_lag(test.aof) == 0);
    wait_until(WAIT_MS, (aof_info(test.aof, &info), info.delayed_fsyncs > 0));
    cr_expect_eq(info.pending_fsyncs, 1);
    atomic_store(&sync_blocked, false);
    wait_until(WAIT_MS, test_aof_is_synced(&test, info.written_offset));
    test_aof_stop(&test);
    test_aof_expect(scratch_folder(), 200);
}

static void *append_as_worker(void *test)
{
    test_aof_append(test, 100);
    return NULL;
}

/* A worker writes, and the disk makes it wait. Another worker must keep serving its clients: it
 * returns from the end of its turn, and only its replies wait. */
Test(aof_writer, a_slow_write_stops_one_worker_only)
{
    struct test_aof test = test_aof_start(scratch_folder(), CONFIG_FSYNC_EVERYSEC);
    atomic_store(&write_blocked, true);
    pthread_t worker;
    cr_assert_eq(pthread_create(&worker, NULL, append_as_worker, &test), 0);
    wait_until(WAIT_MS, atomic_load(&blocked_writes) == 1 && test.count == 100);
    int64_t offset = test_aof_append(&test, 200);
    cr_expect_eq(atomic_load(&blocked_writes), 1);
    cr_expect_lt(gate_highest(aof_reply_gate(test.aof)), offset);
    atomic_store(&write_blocked, false);
    pthread_join(worker, NULL);
    wait_until(WAIT_MS, gate_highest(aof_reply_gate(test.aof)) >= offset);
    test_aof_stop(&test);
    test_aof_expect(scratch_folder(), 200);
}

/* The last fsync of the old increment fails. Its bytes must be written again to the old increment,
 * not to the new one. */
Test(aof_writer, a_failed_fsync_at_the_begin_of_a_rewrite_loses_nothing)
{
    const char *folder = scratch_folder();
    struct error error;
    struct aof_info info;
    struct test_aof test = test_aof_start(folder, CONFIG_FSYNC_EVERYSEC);
    atomic_store(&sync_blocked, true);
    test_aof_append(&test, 100);
    wait_until(WAIT_MS, (aof_info(test.aof, &info), info.pending_fsyncs == 1));
    test_aof_append(&test, 200);
    cr_assert(aof_rewrite_begin(test.aof, journal_offset(test.journal), JOURNAL_NO_DB, &error));
    test_aof_append(&test, 300);
    atomic_store(&sync_errno, EIO);
    atomic_store(&sync_blocked, false);
    wait_until(WAIT_MS, aof_errno(test.aof) == EIO);
    atomic_store(&sync_errno, 0);
    wait_until(WAIT_MS, aof_errno(test.aof) == 0);
    test_aof_write_base(aof_rewrite_path(test.aof), 200);
    cr_assert(aof_rewrite_finish(test.aof, &error), "%s", error.text);
    test_aof_append(&test, 400);
    test_aof_stop(&test);
    test_aof_expect(folder, 400);
}

Test(aof_writer, writes_again_when_a_size_limit_is_raised)
{
    const char *folder = scratch_folder();
    struct rlimit limit, before;
    struct test_aof test = test_aof_start(folder, CONFIG_FSYNC_ALWAYS);
    signal(SIGXFSZ, SIG_IGN);
    getrlimit(RLIMIT_FSIZE, &before);
    limit = before;
    limit.rlim_cur = 10007;
    setrlimit(RLIMIT_FSIZE, &limit);
    int64_t offset = test_aof_append(&test, 1000);
    wait_until(WAIT_MS, aof_errno(test.aof) == EFBIG);
    cr_expect_not(test_aof_is_synced(&test, offset));
    wait_until(WAIT_MS, ends_whole(folder));
    setrlimit(RLIMIT_FSIZE, &before);
    wait_until(WAIT_MS, test_aof_is_synced(&test, offset));
    test_aof_stop(&test);
    test_aof_expect(folder, 1000);
}

Test(aof_writer, writes_again_when_a_real_disk_has_room)
{
    const char *disk = small_disk_mount(1024);
    struct test_aof test = test_aof_start(disk, CONFIG_FSYNC_ALWAYS);
    struct error error;
    int64_t offset = test_aof_append(&test, 50000);
    wait_until(WAIT_MS, aof_errno(test.aof) == ENOSPC);
    cr_expect_not(test_aof_is_synced(&test, offset));
    cr_expect_not(
        aof_rewrite_begin(test.aof, journal_offset(test.journal), JOURNAL_NO_DB, &error) &&
        aof_rewrite_finish(test.aof, &error));
    small_disk_resize(disk, 8 * 1024);
    wait_until(WAIT_MS, test_aof_is_synced(&test, offset));
    test_aof_rewrite(&test, 10);
    test_aof_stop(&test);
    test_aof_expect(disk, 50010);
}

Test(aof_writer, a_rewrite_fails_if_the_manifest_cannot_be_replaced)
{
    const char *folder = scratch_folder();
    struct error error;
    struct test_aof test = test_aof_start(folder, CONFIG_FSYNC_EVERYSEC);
    test_aof_append(&test, 100);
    cr_assert(aof_rewrite_begin(test.aof, journal_offset(test.journal), JOURNAL_NO_DB, &error));
    test_aof_append(&test, 200);
    test_aof_write_base(aof_rewrite_path(test.aof), 100);
    wait_until(WAIT_MS, file_exists(test_aof_path(folder, "appendonly.aof.2.incr.aof")));
    wait_until(WAIT_MS, aof_lag(test.aof) == 0);
    atomic_store(&rename_errno, EROFS);
    cr_expect_not(aof_rewrite_finish(test.aof, &error));
    cr_expect_not_null(strstr(error.text, "Read-only"), "%s", error.text);
    atomic_store(&rename_errno, 0);
    struct aof_info info;
    aof_info(test.aof, &info);
    cr_expect_not(info.last_rewrite_ok);
    test_aof_append(&test, 300);
    test_aof_rewrite(&test, 100);
    test_aof_stop(&test);
    test_aof_expect(folder, 400);
}
