/* An acknowledged write is in the append-only file when its reply arrives, whatever appendfsync
 * says: kill -9 at any moment undoes none. */
#include "tests/support/choice.h"
#include "tests/support/pushers.h"
#include "tests/support/small_disk.h"
#include "tests/support/wait.h"

TestSuite(acknowledged, .init = nodes_begin, .fini = nodes_end, .timeout = 90);

enum { CLIENTS = 12 };

static struct pushers *start_pushers(struct node *node)
{
    return pushers_start(
        node, &(struct pushers_options){ .list = "list", .clients = CLIENTS, .pipeline = 32 });
}

/* Kills and restarts the node, and compares its data with what the clients were told. */
static void kill_and_check(struct node *node, struct pushers *pushers, int round)
{
    node_kill(node);
    pushers_stop(pushers);
    node_restart(node);
    struct pushers_result result = pushers_check(pushers, node);
    cr_expect(result.lost == 0 && result.doubled == 0,
        "round %d: of %ld acknowledged writes %ld are lost, %ld are there twice", round,
        result.acknowledged, result.lost, result.doubled);
    pushers_free(pushers);
}

static void lose_nothing(const char *config)
{
    struct node *node = node_start("appendonly yes\n%s", config);
    for (int round = 0; round < test_amount(5, 3); round++) {
        struct pushers *pushers = start_pushers(node);
        int enough = 500 + round * 777;
        wait_until(20000, pushers_acknowledged(pushers) >= enough);
        kill_and_check(node, pushers, round);
        node_expect(node, "OK", "FLUSHALL");
    }
}

Test(acknowledged, kill_undoes_none_with_everysec)
{
    lose_nothing("appendfsync everysec\n");
}

Test(acknowledged, kill_undoes_none_without_fsync, VARIANT_TEST)
{
    lose_nothing("appendfsync no\n");
}

/* Two workers share the file. */
Test(acknowledged, kill_undoes_none_with_several_threads)
{
    lose_nothing("appendfsync everysec\nio-threads 4\n");
}

Test(acknowledged, kill_undoes_none_with_timestamps, VARIANT_TEST)
{
    lose_nothing("appendfsync everysec\naof-timestamp-enabled yes\n");
}

/* The disk is full while clients write. They get errors, and what they were told before is there
 * after kill -9. redis-server acknowledges more than it could write. */
static void lose_nothing_on_full_disk(const char *policy)
{
    const char *disk = small_disk_mount(400);
    struct node *node = node_start("dir %s\nappendonly yes\nappendfsync %s\n"
                                   "auto-aof-rewrite-percentage 0\n",
        disk, policy);
    struct pushers *pushers = start_pushers(node);
    wait_until(20000, pushers_all_failed(pushers));
    node_expect(node, "-MISCONF *", "SET k v");
    kill_and_check(node, pushers, 0);
}

Test(acknowledged, full_disk_undoes_none_with_everysec)
{
    lose_nothing_on_full_disk("everysec");
}

Test(acknowledged, full_disk_undoes_none_with_always)
{
    lose_nothing_on_full_disk("always");
}
