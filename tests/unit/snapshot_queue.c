/* The queue through which a replica gets a snapshot: the snapshotter writes to it, and the
 * replica's connection reads from it. */
#include "server/snapshot/snapshot_queue.h"

#include "tests/support/snapshot_setup.h"
#include "tests/support/wait.h"
#include "tests/support/whole_store.h"

TestSuite(snapshot_queue, .init = snapshot_setup_begin, .fini = snapshot_setup_end, .timeout = 60);

enum { SECOND = 1000 };

static _Atomic int notifications;

static void count_notification(void *context)
{
    atomic_fetch_add(&notifications, 1);
}

/* Whether there are bytes to read, or the snapshot has ended. The state must be read first: the
 * last bytes may come just before the end. */
static bool has_bytes_or_ended(struct snapshot_queue *queue, struct bytes *bytes)
{
    enum snapshot_queue_state state = snapshot_queue_state(queue, NULL);
    *bytes = snapshot_queue_peek(queue);
    return bytes->len > 0 || state != SNAPSHOT_QUEUE_OPEN;
}

static bool wait_for_bytes(struct snapshot_queue *queue, struct bytes *bytes)
{
    wait_until(SNAPSHOT_LIMIT_MS, has_bytes_or_ended(queue, bytes));
    return bytes->len > 0;
}

Test(snapshot_queue, carries_the_rdb_file_between_eof_marks)
{
    struct snapshot_queue_options options = {
        .limit = 1, .stall_ms = 20 * SECOND, .notify = count_notification
    };
    struct snapshot_queue *queue = snapshot_queue_create(&options);
    struct memory_target file;
    struct buffer got = {};
    struct bytes bytes;
    snapshot_setup_fill(snapshot_setup_many());
    snapshot_writers_start(1);
    memory_target_init(&file);
    /* The blocker makes sure that the file and the queue get the same snapshot. */
    struct memory_target blocker;
    memory_target_init(&blocker);
    memory_target_request_blocked(&blocker);
    snapshotter_request(snapshot_setup.snapshotter, &file.target);
    snapshotter_request(snapshot_setup.snapshotter, snapshot_queue_target(queue));
    memory_target_unblock();
    while (wait_for_bytes(queue, &bytes)) {
        size_t len = bytes.len > 1000 ? bytes.len - 7 : bytes.len;
        buffer_append(&got, bytes.data, len);
        snapshot_queue_advance(queue, len);
    }
    cr_expect_eq(snapshot_queue_state(queue, NULL), SNAPSHOT_QUEUE_COMPLETE);
    snapshot_queue_close(queue);
    snapshot_writers_stop();
    memory_target_wait(&file);
    memory_target_wait(&blocker);
    cr_assert_eq(got.len, file.bytes.len + 47 + 40);
    cr_expect_eq(memcmp(got.data, "$EOF:", 5), 0);
    cr_expect_eq(memcmp(got.data + 45, "\r\n", 2), 0);
    cr_expect_eq(memcmp(got.data + 5, got.data + got.len - 40, 40), 0);
    cr_expect_eq(memcmp(got.data + 47, file.bytes.data, file.bytes.len), 0);
    cr_expect_gt(atomic_load(&notifications), 0);
    buffer_free(&got);
    memory_target_free(&file);
    memory_target_free(&blocker);
}

Test(snapshot_queue, fails_when_the_replica_reads_nothing)
{
    struct snapshot_queue_options options = { .limit = 1, .stall_ms = 50 };
    struct snapshot_queue *queue = snapshot_queue_create(&options);
    struct error error = { "" };
    struct bytes bytes;
    snapshot_setup_fill(snapshot_setup_many());
    snapshotter_request(snapshot_setup.snapshotter, snapshot_queue_target(queue));
    wait_until(SNAPSHOT_LIMIT_MS, snapshot_queue_state(queue, &error) != SNAPSHOT_QUEUE_OPEN);
    cr_expect_eq(snapshot_queue_state(queue, &error), SNAPSHOT_QUEUE_FAILED);
    cr_expect_str_eq(
        error.text, "the replica has stopped reading the snapshot for 50 ms (repl-timeout)");
    size_t held_bytes = 0;
    while ((bytes = snapshot_queue_peek(queue)).len > 0) {
        held_bytes += bytes.len;
        snapshot_queue_advance(queue, bytes.len);
    }
    cr_expect_leq(held_bytes, 64 * 1024);
    snapshot_queue_close(queue);
}

/* A file that shares the snapshot, or the next one, must not wait for such a replica. */
Test(snapshot_queue, does_not_hold_up_the_cancellation_of_a_snapshot)
{
    struct snapshot_queue_options options = { .limit = 1, .stall_ms = 3600 * SECOND };
    struct snapshot_queue *queue = snapshot_queue_create(&options);
    snapshot_setup_fill(snapshot_setup_many());
    snapshotter_request(snapshot_setup.snapshotter, snapshot_queue_target(queue));
    wait_until(SNAPSHOT_LIMIT_MS, snapshot_queue_peek(queue).len > 0);
    snapshotter_cancel(snapshot_setup.snapshotter, "no longer wanted");
    wait_until(SNAPSHOT_LIMIT_MS, snapshot_queue_state(queue, NULL) == SNAPSHOT_QUEUE_FAILED);
    snapshot_queue_close(queue);
}

Test(snapshot_queue, can_be_closed_at_any_time)
{
    snapshot_setup_fill(snapshot_setup_many());
    for (int when = 0; when < 4; when++) {
        struct snapshot_queue_options options = {
            .limit = 1, .stall_ms = 60 * SECOND, .notify = count_notification
        };
        struct snapshot_queue *queue = snapshot_queue_create(&options);
        struct memory_target file;
        struct bytes bytes;
        memory_target_init(&file);
        if (when == 0) { /* never requested */
            snapshot_queue_close(queue);
            continue;
        }
        snapshotter_request(snapshot_setup.snapshotter, snapshot_queue_target(queue));
        if (when > 1)
            cr_assert(wait_for_bytes(queue, &bytes));
        if (when > 2)
            snapshot_queue_advance(queue, bytes.len);
        snapshot_queue_close(queue);
        /* Another snapshot can be made, so the first one has ended. */
        snapshotter_request(snapshot_setup.snapshotter, &file.target);
        memory_target_load(&file);
        cr_expect_eq(whole_store_differences(snapshot_setup.store, snapshot_setup.loaded), 0);
        memory_target_free(&file);
    }
}
