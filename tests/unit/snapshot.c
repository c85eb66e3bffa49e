/* Snapshots: the data of one moment, while commands continue. */
#include "server/snapshot/snapshot.h"

#include "server/store/lazy.h"
#include "server/store/turn.h"
#include "tests/support/snapshot_setup.h"
#include "tests/support/wait.h"
#include "tests/support/whole_store.h"
#include <stdio.h>

TestSuite(snapshot, .init = snapshot_setup_begin, .fini = snapshot_setup_end, .timeout = 120);

Test(snapshot, of_an_empty_store_is_empty)
{
    struct memory_target target;
    memory_target_init(&target);
    snapshotter_request(snapshot_setup.snapshotter, &target.target);
    memory_target_load(&target);
    cr_expect_eq(store_key_count(snapshot_setup.loaded, 0), 0);
    memory_target_free(&target);
}

Test(snapshot, has_all_keys)
{
    struct memory_target target;
    snapshot_setup_fill(5000);
    memory_target_init(&target);
    snapshotter_request(snapshot_setup.snapshotter, &target.target);
    memory_target_load(&target);
    cr_expect_eq(whole_store_differences(snapshot_setup.store, snapshot_setup.loaded), 0);
    struct snapshot_progress progress = snapshotter_progress(snapshot_setup.snapshotter);
    cr_expect(!progress.running && progress.keys_total == 5000 && progress.keys_done == 5000);
    cr_expect(progress.copied == 0 && progress.started > 0);
    memory_target_free(&target);
}

Test(snapshot, has_the_data_of_its_moment_while_others_write)
{
    uint64_t copied = 0;
    snapshot_setup_fill(3000);
    snapshot_writers_start(2);
    for (int round = 0; round < test_amount(12, 4); round++) {
        struct memory_target target;
        memory_target_init(&target);
        target.on_write = snapshot_writers_wait;
        uint64_t before = snapshot_writers_changes();
        snapshotter_request(snapshot_setup.snapshotter, &target.target);
        memory_target_load(&target);
        cr_expect_gt(snapshot_writers_changes(), before);
        cr_assert_eq(whole_store_differences(snapshot_setup.at_moment, snapshot_setup.loaded), 0,
            "round %d", round);
        struct snapshot_progress progress = snapshotter_progress(snapshot_setup.snapshotter);
        cr_expect_eq(progress.keys_done, progress.keys_total);
        copied += progress.copied;
        memory_target_free(&target);
    }
    snapshot_writers_stop();
    cr_expect_gt(copied, 0, "no writer changed a key before the snapshot had written it");
}

/* Each snapshot marks the entries that it has written with its number, which has one byte. The
 * marks of an old snapshot with the same number must not count. */
Test(snapshot, hundreds_of_snapshots_in_a_row)
{
    snapshot_setup_fill(40);
    for (int round = 0; round < test_amount(600, 150); round++) {
        struct memory_target target;
        char name[32];
        memory_target_init(&target);
        /* Some fail, and some find the store empty. */
        target.fail_after = round % 7 == 3 ? 10 : 0;
        target.fail_begin = round % 11 == 5;
        if (round % 100 == 50)
            whole_store_clear(snapshot_setup.store);
        snprintf(name, sizeof(name), "key:%d", round % 50);
        whole_store_set_text(snapshot_setup.store, 0, name, "changed");
        snapshotter_request(snapshot_setup.snapshotter, &target.target);
        memory_target_wait(&target);
        cr_assert_eq(target.ok, !target.fail_after && !target.fail_begin);
        if (target.ok) {
            memory_target_load(&target);
            cr_assert_eq(whole_store_differences(snapshot_setup.store, snapshot_setup.loaded), 0,
                "round %d", round);
        }
        memory_target_free(&target);
    }
}

Test(snapshot, of_one_very_large_slot_while_it_changes)
{
    char name[64];
    for (unsigned i = 0; i < snapshot_setup_many(); i++) {
        snprintf(name, sizeof(name), "{tag}:%u", i);
        whole_store_set_text(snapshot_setup.store, 0, name, "some value that is there");
    }
    snapshot_writers_start(1);
    struct memory_target target;
    memory_target_init(&target);
    target.on_write = snapshot_writers_wait;
    memory_target_request_blocked(&target);
    memory_target_unblock();
    /* The slot's table grows and shrinks while the snapshot is written. */
    struct turn_runner *runner = turn_runner_create();
    for (unsigned i = 0; i < snapshot_setup_many(); i++) {
        turn_begin(runner);
        snprintf(name, sizeof(name), "{tag}:new%u", i);
        whole_store_set_text(snapshot_setup.store, 0, name, "new");
        if (i % 2) {
            struct bytes key = { name, (size_t)snprintf(name, sizeof(name), "{tag}:%u", i) };
            struct slot *slot = store_slot(snapshot_setup.store, 0, slot_of_key(key));
            uint64_t hash = store_hash(snapshot_setup.store, key);
            slot_lock_acquire(&slot->lock);
            store_remove(snapshot_setup.store, slot, hash, store_find(slot, hash, key));
            slot_lock_release(&slot->lock);
        }
        turn_end(runner);
    }
    memory_target_load(&target);
    snapshot_writers_stop();
    cr_expect_eq(whole_store_differences(snapshot_setup.at_moment, snapshot_setup.loaded), 0);
    memory_target_free(&target);
}

static void flush_all(void)
{
    static thread_local struct turn_runner *runner;
    if (!runner)
        runner = turn_runner_create();
    turn_begin(runner);
    for (unsigned d = 0; d < SNAPSHOT_DATABASES; d++) {
        for (unsigned s = 0; s < SLOT_COUNT; s++) {
            struct slot *slot = store_slot(snapshot_setup.store, d, s);
            slot_lock_acquire(&slot->lock);
            lazy_free_table(store_take_table(snapshot_setup.store, slot));
            slot_lock_release(&slot->lock);
        }
    }
    whole_store_set_text(snapshot_setup.store, 1, "behind", "the flush");
    turn_end(runner);
}

Test(snapshot, is_complete_although_everything_is_flushed_meanwhile)
{
    struct memory_target target;
    snapshot_setup_fill(snapshot_setup_many());
    memory_target_init(&target);
    target.on_write = flush_all;
    snapshotter_request(snapshot_setup.snapshotter, &target.target);
    memory_target_load(&target);
    cr_expect_eq(whole_store_differences(snapshot_setup.at_moment, snapshot_setup.loaded), 0);
    cr_expect_eq(
        store_key_count(snapshot_setup.loaded, 0) + store_key_count(snapshot_setup.loaded, 2),
        snapshot_setup_many());
    cr_expect_eq(store_key_count(snapshot_setup.loaded, 1), 0);
    cr_expect_eq(store_key_count(snapshot_setup.store, 0), 0);
    memory_target_free(&target);
}

Test(snapshot, gives_all_targets_the_same_bytes_although_some_fail)
{
    struct memory_target targets[6];
    snapshot_setup_fill(5000);
    snapshot_writers_start(1);
    for (int i = 0; i < 6; i++)
        memory_target_init(&targets[i]);
    /* The first one blocks the snapshotter until the others are requested, so that they share the
     * next snapshot. */
    targets[1].on_write = snapshot_writers_wait;
    targets[2].fail_prepare = true;
    targets[3].fail_begin = true;
    targets[4].fail_after = 1;
    memory_target_request_blocked(&targets[0]);
    for (int i = 1; i < 6; i++)
        snapshotter_request(snapshot_setup.snapshotter, &targets[i].target);
    memory_target_unblock();
    for (int i = 0; i < 6; i++)
        memory_target_wait(&targets[i]);
    snapshot_writers_stop();
    cr_expect(targets[0].ok && targets[1].ok && targets[5].ok);
    cr_expect_str_eq(targets[2].error, "not prepared");
    cr_expect_str_eq(targets[3].error, "not begun");
    cr_expect_str_eq(targets[4].error, "disk full");
    cr_expect_eq(targets[2].bytes.len + targets[3].bytes.len, 0);
    cr_expect(bytes_equal(buffer_bytes(&targets[1].bytes), buffer_bytes(&targets[5].bytes)));
    memory_target_load(&targets[5]);
    cr_expect_eq(whole_store_differences(snapshot_setup.at_moment, snapshot_setup.loaded), 0);
    for (int i = 0; i < 6; i++)
        memory_target_free(&targets[i]);
}

static void (*finish_memory_target)(void *context, const struct error *error);
static bool was_running_at_finish;

static void note_whether_running(void *context, const struct error *error)
{
    was_running_at_finish = snapshotter_is_running(snapshot_setup.snapshotter);
    finish_memory_target(context, error);
}

/* Otherwise a BGSAVE right after a failed SAVE would only be scheduled. */
Test(snapshot, has_ended_when_its_last_target_hears_of_a_failure)
{
    struct memory_target target;
    snapshot_setup_fill(100);
    memory_target_init(&target);
    target.fail_after = 1;
    finish_memory_target = target.target.finish;
    target.target.finish = note_whether_running;
    snapshotter_request(snapshot_setup.snapshotter, &target.target);
    memory_target_wait(&target);
    cr_expect(!target.ok && !was_running_at_finish);
    memory_target_free(&target);
}

Test(snapshot, later_requests_share_the_next_snapshot)
{
    struct memory_target first, second, third;
    snapshot_setup_fill(100);
    memory_target_init(&first);
    memory_target_init(&second);
    memory_target_init(&third);
    memory_target_request_blocked(&first);
    whole_store_set_text(snapshot_setup.store, 0, "later", "1");
    snapshotter_request(snapshot_setup.snapshotter, &second.target);
    snapshotter_request(snapshot_setup.snapshotter, &third.target);
    cr_expect(snapshotter_progress(snapshot_setup.snapshotter).waiting);
    memory_target_unblock();
    memory_target_load(&first);
    cr_expect_eq(store_key_count(snapshot_setup.loaded, 0), 90);
    memory_target_load(&second);
    cr_expect_eq(store_key_count(snapshot_setup.loaded, 0), 91);
    memory_target_wait(&third);
    cr_expect(bytes_equal(buffer_bytes(&second.bytes), buffer_bytes(&third.bytes)));
    memory_target_free(&first);
    memory_target_free(&second);
    memory_target_free(&third);
}

Test(snapshot, cancel_fails_running_and_waiting_requests)
{
    struct memory_target first, second, third;
    snapshot_setup_fill(3000);
    memory_target_init(&first);
    memory_target_init(&second);
    memory_target_init(&third);
    memory_target_request_blocked(&first);
    snapshotter_request(snapshot_setup.snapshotter, &second.target);
    snapshotter_cancel(snapshot_setup.snapshotter, "no longer wanted");
    snapshotter_request(snapshot_setup.snapshotter, &third.target);
    memory_target_unblock();
    memory_target_wait(&first);
    memory_target_wait(&second);
    cr_expect(!first.ok && strcmp(first.error, "no longer wanted") == 0, "%s", first.error);
    cr_expect(!second.ok && strcmp(second.error, "no longer wanted") == 0);
    memory_target_load(&third);
    cr_expect_eq(whole_store_differences(snapshot_setup.store, snapshot_setup.loaded), 0);
    memory_target_free(&first);
    memory_target_free(&second);
    memory_target_free(&third);
}

static void wait_for_cancellation(void)
{
    (void)wait_for(SNAPSHOT_LIMIT_MS, !snapshotter_progress(snapshot_setup.snapshotter).waiting);
}

Test(snapshot, destroying_the_snapshotter_fails_its_requests)
{
    struct memory_target first, second;
    snapshot_setup_fill(snapshot_setup_many());
    snapshot_writers_start(1);
    memory_target_init(&first);
    memory_target_init(&second);
    first.on_write = wait_for_cancellation;
    memory_target_request_blocked(&first);
    snapshotter_request(snapshot_setup.snapshotter, &second.target);
    memory_target_unblock();
    snapshotter_destroy(snapshot_setup.snapshotter);
    snapshot_setup.snapshotter = NULL;
    cr_expect(first.done && second.done);
    cr_expect(!second.ok && strcmp(second.error, "the server is shutting down") == 0);
    snapshot_writers_stop();
    memory_target_free(&first);
    memory_target_free(&second);
}
