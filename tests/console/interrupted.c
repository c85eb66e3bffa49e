/* Operations of slotctl that end in the middle: killed, cancelled, or because a node fails. What
 * was there before is there afterwards, each key once. */
#include "common/slot.h"
#include "tests/support/expect_finding.h"
#include "tests/support/file.h"
#include "tests/support/scratch.h"
#include "tests/support/slotctl.h"
#include "tests/support/wait.h"
#include <fnmatch.h>
#include <signal.h>
#include <stdio.h>
#include <sys/inotify.h>
#include <sys/wait.h>
#include <unistd.h>

TestSuite(console_interrupted, .init = nodes_begin, .fini = nodes_end, .timeout = 240);

enum { KEYS = 10000 };

/* --- a slotctl that runs beside the test --- */

static pid_t pid;
static const char *output;

static void start(const char *line)
{
    static int number;
    output = scratch_printf("%s/slotctl.%d", scratch_folder(), ++number);
    pid = slotctl_start(output, line);
}

/* Waits for its end, and takes its output. Returns the exit code; -1: a signal ended it. */
static int finish(void)
{
    int status;
    waitpid(pid, &status, 0);
    cr_assert_eq(shell_run(SLOTCTL_LIMIT_MS, &slotctl_output, "cat %s", output), 0);
    return WIFEXITED(status) ? WEXITSTATUS(status) : -1;
}

static void expect_all_keys(struct cluster *cluster)
{
    cr_expect_eq(cluster_count_wrong(cluster, "key:", KEYS), 0);
    cr_expect_eq(cluster_count_keys(cluster), KEYS + SLOTCTL_BALLAST, "each key is there once");
}

/* Starts to move slots from node 0 to node 2, and returns in the middle. */
static void start_reshard(struct cluster *cluster)
{
    int port = cluster_first_port(cluster);
    start(scratch_printf("-p %d %s reshard --to %s --range 0-299 --yes", port,
        slotctl_add_ballast(cluster, 250), node_id(cluster->nodes[2])));
    wait_until(30000, cluster_owner_of_slot(cluster, 50) == cluster->nodes[2]);
}

/* --- slotctl itself is killed --- */

static void killed_reshard_is_finished_or_taken_back(void)
{
    struct cluster *cluster = cluster_start(3, 0, "");
    int port = cluster_first_port(cluster);
    cluster_fill(cluster, "key:", KEYS);
    cr_expect_eq(slotctl("-p %d resume", port), 0, "%s", slotctl_output);
    cr_expect(slotctl_printed("no operation was interrupted"), "%s", slotctl_output);

    start_reshard(cluster);
    kill(pid, SIGKILL);
    cr_assert_eq(finish(), -1, "%s", slotctl_output);
    slotctl("-p %d status", port);
    cr_expect(slotctl_printed("resume 1 finishes an operation"), "%s", slotctl_output);
    json_t *list = slotctl_json(0, "-p %d resume", port);
    json_t *entry = json_array_get(json_object_get(list, "operations"), 0);
    cr_expect_str_eq(slotctl_json_text(entry, "state"), "interrupted");
    cr_expect_str_eq(slotctl_json_text(entry, "operation"), "reshard");
    json_decref(list);

    cr_expect_eq(slotctl("-p %d resume 1", port), 4, "it asks: %s", slotctl_output);
    cr_expect_eq(slotctl("-p %d resume 1 --dry-run", port), 0, "%s", slotctl_output);
    cr_expect_eq(slotctl("-p %d resume 1 --back --yes", port), 0, "%s", slotctl_output);
    cr_expect_eq(cluster_owner_of_slot(cluster, 0), cluster->nodes[0]);
    slotctl_wait_clean(cluster);
    cr_expect_not(slotctl_printed("resume"), "%s", slotctl_output);
    expect_all_keys(cluster);

    start_reshard(cluster);
    kill(pid, SIGKILL);
    cr_assert_eq(finish(), -1, "%s", slotctl_output);
    cr_expect_eq(slotctl("-p %d resume 1 --yes", port), 0, "%s", slotctl_output);
    cr_expect_eq(cluster_owner_of_slot(cluster, 299), cluster->nodes[2]);
    slotctl_wait_clean(cluster);
    expect_all_keys(cluster);
}

TEST_BOTH(console_interrupted, killed_reshard_is_finished_or_taken_back, VARIANT_TEST)

/* That is how resume --back finds a drain that was interrupted in its last slot. */
static void slots_return_to_a_node_whose_last_slot_is_open(void)
{
    enum { FIRST = SLOT_COUNT - CLUSTER_FEW_SLOTS, LAST = SLOT_COUNT - 1 };
    struct cluster *cluster = cluster_start_nodes(2, 0, "%s", "");
    struct node *target = cluster->nodes[0], *source = cluster->nodes[1];
    const char *reshard = scratch_printf("-p %d --yes reshard --to", node_port(target));
    cluster_form_unevenly(cluster, 0);
    cluster_fill(cluster, "key:", KEYS);
    cr_assert_eq(slotctl("%s %d --range %d-%d", reshard, node_port(target), FIRST, LAST - 1), 0,
        "%s", slotctl_output);
    node_expect(target, "OK", "CLUSTER SETSLOT %d IMPORTING %s", LAST, node_id(source));
    node_expect(source, "OK", "CLUSTER SETSLOT %d MIGRATING %s", LAST, node_id(target));
    cr_expect(slotctl("%s %d --range %d", reshard, node_port(source), LAST) == 1 &&
                  slotctl_printed("cluster-allow-replica-migration no"),
        "%s", slotctl_output);
    cr_assert_eq(
        slotctl("-p %d --yes config set cluster-allow-replica-migration no", node_port(target)), 0,
        "%s", slotctl_output);
    cr_expect_eq(slotctl("%s %d --range %d-%d", reshard, node_port(source), FIRST, LAST), 0, "%s",
        slotctl_output);
    slotctl_wait_clean(cluster);
    cr_expect_eq(cluster_owner_of_slot(cluster, LAST), source);
    cr_expect_eq(cluster_count_wrong(cluster, "key:", KEYS), 0);
}
TEST_BOTH(console_interrupted, slots_return_to_a_node_whose_last_slot_is_open, CASE_TEST)

/* The plan finishes the move of the node's only slot before that of the slot that it imports. */
Test(console_interrupted, a_reshard_does_not_empty_a_node_that_is_still_importing, CASE_TEST)
{
    setenv("SERVER", "redis-server", 1);
    struct cluster *cluster = cluster_start(2, 0, "%s", "");
    struct node *third = cluster->nodes[0], *owner = cluster->nodes[1],
                *small = cluster_add_node(cluster, NULL);
    unsigned slot = slot_of_key(BYTES("a"));
    const char *reshard = scratch_printf("-p %d --yes reshard --to", node_port(third));
    cluster_meet_node(cluster, small);
    cluster_wait_ok(cluster, 20000);
    cr_assert_eq(
        slotctl("%s %d --range %u", reshard, node_port(small), slot + 1), 0, "%s", slotctl_output);
    node_expect(small, "OK", "CLUSTER SETSLOT %u IMPORTING %s", slot, node_id(owner));
    node_expect(owner, "OK", "CLUSTER SETSLOT %u MIGRATING %s", slot, node_id(small));
    node_expect(small, "OK", "ASKING");
    node_expect(small, "OK", "SET a 1");
    node_expect(owner, "OK", "CLUSTER SETSLOT %u IMPORTING %s", slot + 1, node_id(small));
    node_expect(small, "OK", "CLUSTER SETSLOT %u MIGRATING %s", slot + 1, node_id(owner));
    cr_expect(slotctl("%s %d --range %u-%u", reshard, node_port(third), slot, slot + 1) == 1 &&
                  slotctl_printed("must keep its highest slot"),
        "%s", slotctl_output);
    cr_expect(node_has_role(small, "master") && node_integer(small, "DBSIZE") == 1);
}

Test(console_interrupted, a_move_outlasts_the_removal_of_its_former_target, LONG_TEST)
{
    struct cluster *cluster = cluster_start(3, 1, "repl-diskless-sync-delay 0\n");
    int port = cluster_first_port(cluster), target = node_port(cluster->nodes[2]);
    node_expect(
        cluster->nodes[0], "OK", "ACL SETUSER default -cluster|setslot -cluster|migrateslots");
    cr_assert_eq(slotctl("-p %d --yes reshard --to %d --range 0-299,5461", port, target), 1, "%s",
        slotctl_output);
    node_expect(cluster->nodes[0], "OK", "ACL SETUSER default +@all");
    cr_assert_eq(slotctl("-p %d --yes failover %d", port, target), 0, "%s", slotctl_output);
    cluster_wait_ok(cluster, 30000);
    cr_assert_eq(slotctl("-p %d --yes remove %d", port, target), 0, "%s", slotctl_output);
    cr_expect_eq(slotctl("-p %d --yes resume 1", port), 0, "%s", slotctl_output);
    cr_expect_eq(cluster_owner_of_slot(cluster, 299), cluster->nodes[5]);
}

Test(console_interrupted, undo_is_not_offered_while_the_source_is_full, LONG_TEST)
{
    struct cluster *cluster = cluster_start(3, 0, "%s", "");
    int port = cluster_first_port(cluster);
    node_expect(cluster->nodes[0], "OK", "SET {06S}moved value");
    start_reshard(cluster);
    kill(pid, SIGKILL);
    cr_assert_eq(finish(), -1, "%s", slotctl_output);
    node_expect(cluster->nodes[0], "OK", "CONFIG SET maxmemory-policy noeviction maxmemory 1");
    slotctl("-p %d resume", port);
    cr_expect(
        slotctl_printed("raise its maxmemory") && !slotctl_printed("--back"), "%s", slotctl_output);
    node_expect(cluster->nodes[0], "OK", "CONFIG SET maxmemory 0");
    cr_expect_eq(slotctl("-p %d --yes resume 1 --back", port), 0, "%s", slotctl_output);
}

Test(console_interrupted, undo_is_not_offered_if_the_keys_cannot_return, LONG_TEST)
{
    struct cluster *cluster = cluster_start_mixed(3, 2, 0, "");
    int port = cluster_first_port(cluster);
    cluster_meet_node(cluster, cluster_add_node(cluster, node_find_peer("redis")));
    cluster_wait_ok(cluster, 30000);
    start_reshard(cluster);
    kill(pid, SIGKILL);
    cr_assert_eq(finish(), -1, "%s", slotctl_output);
    slotctl("-p %d status", port);
    cr_expect(slotctl_printed("resume 1") && !slotctl_printed("--back"), "%s", slotctl_output);
    slotctl("-p %d resume", port);
    cr_expect(
        slotctl_printed("unable to read") && !slotctl_printed("--back"), "%s", slotctl_output);
    cr_expect(
        slotctl("-p %d --yes resume 1 --back", port) == 1 && slotctl_printed("can't be undone"),
        "%s", slotctl_output);
    for (int i = 0; i < 2; i++)
        node_expect(cluster->nodes[i], "OK", "CLUSTER FORGET %s", node_id(cluster->nodes[2]));
    node_kill(cluster->nodes[2]);
    slotctl("-p %d resume", port);
    cr_expect(slotctl_printed("no longer in the cluster") && !slotctl_printed("--back"), "%s",
        slotctl_output);
}

/* Gives each of the first slots so many keys that --rate 1 keeps it open. */
static void fill_first_slots(struct node *owner, char tags[][16], unsigned count)
{
    for (unsigned slot = 0, n = 0; slot < count; slot++) {
        do
            snprintf(tags[slot], sizeof tags[slot], "{%u}", n++);
        while (slot_of_key(bytes_of(tags[slot])) != slot);
        for (int key = 0; key < 20; key++)
            node_expect(owner, "OK", "SET %s%d old", tags[slot], key);
    }
}

Test(console_interrupted, a_cancelled_resume_is_listed_as_cancelled, CASE_TEST)
{
    enum { SLOTS = 40 };
    struct cluster *cluster = cluster_start(2, 0, "");
    struct node *source = cluster->nodes[0];
    int port = node_port(source);
    char tags[SLOTS][16];
    fill_first_slots(source, tags, SLOTS);
    const char *commands[] = { scratch_printf("reshard --to %d --range 0-%d",
                                   node_port(cluster->nodes[1]), SLOTS),
        "resume 1" };
    for (int i = 0; i < 2; i++) {
        start(scratch_printf("-p %d --rate 1 --yes %s", port, commands[i]));
        wait_until(30000, strstr(node_text(source, "CLUSTER NODES"), "->-") != NULL);
        kill(pid, SIGINT);
        cr_assert_eq(finish(), 1, "%s", slotctl_output);
    }
    slotctl("-p %d resume", port);
    cr_expect(
        slotctl_printed("1  cancelled") && !slotctl_printed("to continue"), "%s", slotctl_output);
}

static void a_cancelled_reshard_keeps_keys_that_clients_created_at_the_target(void)
{
    enum { OPEN = 8 };
    struct cluster *cluster = cluster_start(2, 0, "");
    struct node *source = cluster_owner_of_slot(cluster, 0),
                *target = cluster_owner_of_slot(cluster, SLOT_COUNT - 1);
    char tags[OPEN][16];
    fill_first_slots(source, tags, OPEN);
    start(scratch_printf("-p %d --move-method keys --rate 1 reshard --to %s --range 0-%d --yes",
        node_port(source), node_id(target), OPEN));
    for (unsigned slot = 0; slot < OPEN; slot++) {
        wait_until(
            30000, strstr(node_text(source, "CLUSTER NODES"), scratch_printf("[%u->", slot)));
        node_expect(target, "OK", "ASKING");
        node_expect(target, "OK", "SET %s new", tags[slot]);
    }
    kill(pid, SIGINT);
    finish();
    cr_expect(slotctl_printed("finished slots 0-7"), "%s", slotctl_output);
    for (unsigned slot = 0; slot < OPEN; slot++)
        node_expect(cluster_owner_of_slot(cluster, slot), "new", "GET %s", tags[slot]);
}

TEST_BOTH(console_interrupted, a_cancelled_reshard_keeps_keys_that_clients_created_at_the_target)

/* Lets a reshard fail at this slot, whose owner refuses to move it, and closes the slot again. */
static void fail_at(struct cluster *cluster, const char *range, int slot)
{
    int target = node_port(cluster->nodes[2]);
    cr_assert_eq(slotctl("-p %d reshard --to %d --range %s --yes", target, target, range), 1, "%s",
        slotctl_output);
    node_expect(cluster->nodes[2], "OK", "CLUSTER SETSLOT %d STABLE", slot);
}

static void a_reshard_that_was_undone_by_hand_is_forgotten(void)
{
    struct cluster *cluster = cluster_start(3, 0, "");
    int first =
        node_port(cluster->nodes[1]) < node_port(cluster->nodes[0]); /* as plans sort them */
    int port = node_port(cluster->nodes[first]), moves = 6000 * first, stays = 6000 * !first;
    struct node *refuses = cluster->nodes[!first];
    node_expect(refuses, "OK", "ACL SETUSER default -cluster|setslot");
    node_text(refuses, "ACL SETUSER default -cluster|migrateslots"); /* if it has that */
    fail_at(cluster, scratch_printf("%d", stays), stays);
    fail_at(cluster, scratch_printf("%d,%d", moves, stays + 1), stays + 1);
    node_expect(refuses, "OK", "ACL SETUSER default +@all");
    slotctl_wait_clean(cluster);
    slotctl("-p %d resume", port);
    cr_expect(slotctl_printed("2  failed"), "%s", slotctl_output);
    cr_assert_eq(slotctl("-p %d reshard --to %d --range %d --yes", port, port, moves), 0, "%s",
        slotctl_output);
    cr_expect(wait_for(30000, slotctl("-p %d resume", port) == 0 && !slotctl_printed("2  failed")),
        "%s", slotctl_output);
    cr_expect(slotctl_printed("1  failed"), "it is still to be done: %s", slotctl_output);
}

TEST_BOTH(console_interrupted, a_reshard_that_was_undone_by_hand_is_forgotten)

Test(console_interrupted, an_undo_that_fails_is_continued_with_back, CASE_TEST)
{
    struct cluster *cluster = cluster_start(2, 0, "");
    struct node *source = cluster->nodes[0], *target = cluster->nodes[1];
    int port = node_port(source);
    pid = slotctl_start(
        scratch_path("reshard.out"), scratch_printf("-p %d reshard --to %d --range 0 --yes %s",
                                         port, node_port(target), slotctl_add_ballast(cluster, 0)));
    wait_until(60000, node_integer(target, "DBSIZE") > 0);
    kill(pid, SIGKILL);
    waitpid(pid, NULL, 0);
    node_expect(source, "OK", "ACL SETUSER default -migrate");
    cr_expect(
        slotctl("-p %d resume 1 --back --yes", port) == 1 && slotctl_printed("resume 1 --back\n"),
        "%s", slotctl_output);
}

Test(console_interrupted, a_reshard_continues_with_the_replacement_of_its_target, LONG_TEST)
{
    struct cluster *cluster = cluster_start(3, 0, "repl-diskless-sync-delay 0\n");
    struct node *source = cluster->nodes[0];
    int port = node_port(source);
    node_expect(source, "OK", "SET {06S} value");
    node_expect(source, "OK", "ACL SETUSER default -cluster|setslot");
    node_text(source, "ACL SETUSER default -cluster|migrateslots"); /* if it has that */
    fail_at(cluster, "0", 0);
    node_expect(source, "OK", "ACL SETUSER default +@all");
    int64_t uptime = node_info_number(source, "uptime_in_seconds");
    wait_until(20000, node_info_number(source, "uptime_in_seconds") > uptime + 2);
    struct node *spare = cluster_add_node(cluster, NULL); /* clearly younger than the reshard */
    cr_assert_eq(slotctl("-p %d replace %d %s --yes", port, node_port(cluster->nodes[2]),
                     node_address(spare)),
        0, "%s", slotctl_output);
    cr_expect_eq(slotctl("-p %d resume 1 --yes", port), 0, "%s", slotctl_output);
    cr_expect_not(slotctl_printed("has restarted"), "%s", slotctl_output);
    cr_expect_eq(cluster_owner_of_slot(cluster, 0), spare);
}

Test(console_interrupted, resume_refuses_a_target_that_was_drained_into_another_shard, CASE_TEST)
{
    struct cluster *cluster = cluster_start_nodes(3, 0, "repl-diskless-sync-delay 0\n");
    cluster_form_unevenly(cluster, 2);
    struct node *source = cluster->nodes[0], *target = cluster->nodes[1];
    int port = node_port(cluster->nodes[2]);
    node_expect(source, "OK", "ACL SETUSER default -cluster|setslot");
    node_text(source, "ACL SETUSER default -cluster|migrateslots"); /* if it has that */
    cr_assert_eq(slotctl("-p %d --yes reshard --to %d --range 0", port, node_port(target)), 1);
    node_expect(source, "OK", "ACL SETUSER default +@all");
    node_expect(target, "OK", "CLUSTER SETSLOT 0 STABLE");
    cr_assert_eq(slotctl("-p %d --yes reshard --to %d --range %d-%d", port, port, CLUSTER_FEW_SLOTS,
                     2 * CLUSTER_FEW_SLOTS - 1),
        0, "%s", slotctl_output);
    wait_until(20000, node_in_sync(target, cluster->nodes[2]));
    cr_expect(slotctl("-p %d --yes resume 1", port) == 1 && slotctl_printed("shard"), "%s",
        slotctl_output);
    cr_expect_eq(cluster_owner_of_slot(cluster, 0), source);
}

/* Nodes 0 and 1 are to be emptied, and the move from node 1 fails. */
static struct cluster *empty_one_of_two(void)
{
    struct cluster *cluster = cluster_start_nodes(3, 0, "repl-diskless-sync-delay 0\n");
    cluster_form_unevenly(cluster, 2);
    struct node *first = cluster->nodes[0], *second = cluster->nodes[1];
    node_expect(second, "OK", "ACL SETUSER default -cluster|setslot");
    node_text(second, "ACL SETUSER default -cluster|migrateslots"); /* if it has that */
    cr_assert_eq(slotctl("-p %d --yes rebalance --weight %d=0,%d=0", node_port(cluster->nodes[2]),
                     node_port(first), node_port(second)),
        1, "%s", slotctl_output);
    node_expect(second, "OK", "ACL SETUSER default +@all");
    wait_until(20000, node_has_role(first, "slave"));
    return cluster;
}

Test(console_interrupted, the_weight_of_an_emptied_node_does_not_apply_to_its_new_shard)
{
    struct cluster *cluster = empty_one_of_two();
    int port = node_port(cluster->nodes[2]);
    cr_expect_eq(slotctl("-p %d resume", port), 0, "%s", slotctl_output);
    cr_expect(slotctl_printed("it can't be undone"), "%s", slotctl_output);
    wait_until(20000, node_in_sync(cluster->nodes[0], cluster->nodes[2]));
    node_expect(cluster->nodes[0], "OK", "CLUSTER FAILOVER");
    wait_until(30000, node_in_sync(cluster->nodes[2], cluster->nodes[0]));
    cr_expect_eq(slotctl("-p %d --yes resume 1 --back", port), 1, "%s", slotctl_output);
    cr_expect(slotctl_printed("is in another shard now"), "%s", slotctl_output);
    cr_expect_eq(slotctl("-p %d --yes resume 1", port), 1, "%s", slotctl_output);
    cr_expect(slotctl_printed("fail over to one of its replicas"), "%s", slotctl_output);
    wait_until(20000, cluster_owner_of_slot(cluster, CLUSTER_FEW_SLOTS) == cluster->nodes[0]);
}

Test(console_interrupted, resume_fails_if_a_node_with_weight_0_keeps_new_slots, VARIANT_TEST)
{
    struct cluster *cluster = empty_one_of_two();
    int port = node_port(cluster->nodes[2]), second = node_port(cluster->nodes[1]);
    cr_assert_eq(slotctl("-p %d --yes fix slots-open", port), 0, "%s", slotctl_output);
    cr_assert_eq(slotctl("-p %d --yes reshard --to %d --range 12000", port, second), 0, "%s",
        slotctl_output);
    cr_expect_eq(slotctl("-p %d --yes resume 1", port), 1, "%s", slotctl_output);
    cr_expect(slotctl_printed(scratch_printf("%d is not empty", second)), "%s", slotctl_output);
}

Test(console_interrupted, weight_0_applies_to_a_replica_that_has_taken_over, VARIANT_TEST)
{
    struct cluster *cluster = empty_one_of_two();
    struct node *old = cluster->nodes[1], *successor = cluster_add_node(cluster, NULL);
    cr_assert_eq(slotctl("-p %d --yes add %s --to %d", node_port(old), node_address(successor),
                     node_port(old)),
        0, "%s", slotctl_output);
    node_expect(successor, "OK", "CLUSTER FAILOVER");
    wait_until(30000, node_has_role(old, "slave"));
    cr_expect_eq(
        slotctl("-p %d --yes resume 1", node_port(cluster->nodes[2])), 0, "%s", slotctl_output);
    wait_until(20000, node_has_role(successor, "slave"));
}

Test(console_interrupted, a_move_is_forgotten_when_its_empty_target_is_removed, LONG_TEST)
{
    struct cluster *cluster = cluster_start(3, 0, "");
    struct node *source = cluster->nodes[0], *target = cluster_add_node(cluster, NULL);
    int port = node_port(source);
    cr_assert_eq(
        slotctl("-p %d add %s --yes", port, node_address(target)), 0, "%s", slotctl_output);
    node_expect(source, "OK", "ACL SETUSER default -cluster|setslot");
    node_text(source, "ACL SETUSER default -cluster|migrateslots"); /* if it has that */
    cr_assert_eq(slotctl("-p %d reshard --to %d --range 0 --yes", port, node_port(target)), 1, "%s",
        slotctl_output);
    node_expect(target, "OK", "CLUSTER SETSLOT 0 STABLE");
    node_expect(source, "OK", "ACL SETUSER default +@all");
    cr_assert_eq(
        slotctl("-p %d remove %d --yes", port, node_port(target)), 0, "%s", slotctl_output);
    cr_expect_eq(slotctl("-p %d resume 1 --yes", port), 1, "%s", slotctl_output);
    slotctl("-p %d check", port);
    cr_expect_not(slotctl_printed("only copy"), "it had no keys: %s", slotctl_output);
}

/* Starts an operation, and kills slotctl when a step with this text has begun. */
static void kill_at(const char *text, const char *line)
{
    start(line);
    const char *pattern = scratch_printf("* s  *%s*", text);
    wait_until(30000, file_exists(output) && fnmatch(pattern, file_read(output, NULL), 0) == 0);
    kill(pid, SIGKILL);
    finish();
}

/* Finishes what is left. The nodes can reach the goal by themselves, also after they were
 * listed. */
static void resume_all(int port)
{
    size_t i;
    json_t *entry, *list = slotctl_json(0, "-p %d resume", port);
    json_array_foreach(json_object_get(list, "operations"), i, entry)
    {
        int number = (int)json_integer_value(json_object_get(entry, "number"));
        cr_expect(slotctl("-p %d --yes resume %d", port, number) == 0 ||
                      slotctl_printed("there is no interrupted operation"),
            "%s", slotctl_output);
    }
    json_decref(list);
    cr_expect_eq(slotctl("-p %d resume", port), 0, "%s", slotctl_output);
    cr_expect(slotctl_printed("no operation was interrupted"), "%s", slotctl_output);
}

static void members_that_were_half_changed_are_completed(void)
{
    struct cluster *cluster = cluster_start_nodes(3, 0, "");
    struct node *new =
        node_start("cluster-enabled yes\nmaxmemory 100gb\nmaxmemory-policy allkeys-lru\n");
    const char *a = node_address(cluster->nodes[0]), *b = node_address(cluster->nodes[1]);
    const char *c = node_address(cluster->nodes[2]);
    int port = cluster_first_port(cluster), added = node_port(new);

    kill_at(" gets slots ", scratch_printf("create %s %s %s --yes", a, b, c));
    slotctl("-p %d status", port);
    cr_expect_not(slotctl_printed("--back"), "a creation can't be undone: %s", slotctl_output);
    resume_all(port);
    cluster_wait_ok(cluster, 20000);
    cr_expect_eq(slotctl("create %s %s %s --yes", a, b, c), 1, "it is complete now");

    kill_at(" meets ", scratch_printf("-p %d add %s --to %d --yes", port, node_address(new), port));
    resume_all(port);
    wait_until(20000, node_has_role(new, "slave"));

    kill_at(" forgets ", scratch_printf("-p %d remove %d --yes", port, added));
    resume_all(port);
    wait_until(
        20000, strstr(node_text(cluster->nodes[0], "CLUSTER NODES"), node_address(new)) == NULL);
}

TEST_BOTH(console_interrupted, members_that_were_half_changed_are_completed)

static void create_goes_on_when_a_node_restarts(void)
{
    struct cluster *cluster = cluster_start_nodes(3, 0, "");
    struct node *node = cluster->nodes[1];
    start(scratch_printf("create %s %s %s --yes", node_address(cluster->nodes[0]),
        node_address(node), node_address(cluster->nodes[2])));
    wait_until(30000, file_exists(output) && strstr(file_read(output, NULL), " s  ") != NULL);
    node_kill(node);
    node_restart(node);
    cr_expect_eq(finish(), 0, "%s", slotctl_output);
    cluster_wait_ok(cluster, 20000); /* some may still suspect it */
}

TEST_BOTH(console_interrupted, create_goes_on_when_a_node_restarts)

/* A node may have keys by now, so the user isn't told to reset it. */
static void failed_create_continues(void)
{
    struct cluster *cluster = cluster_start_nodes(3, 0, "");
    struct node *node = cluster->nodes[2];
    node_expect(node, "OK", "ACL SETUSER default -cluster|meet");
    cr_expect_eq(slotctl("create %s %s %s --yes", node_address(cluster->nodes[0]),
                     node_address(cluster->nodes[1]), node_address(node)),
        1, "%s", slotctl_output);
    cr_expect(slotctl_printed("the cluster is only partly created"), "%s", slotctl_output);
    cr_expect(slotctl_printed(" resume 1\n"), "%s", slotctl_output);
    cr_expect_not(slotctl_printed("RESET"), "%s", slotctl_output);
    node_expect(node, "OK", "ACL SETUSER default +@all");
    cr_expect_eq(slotctl("-p %d resume", node_port(node)), 0, "%s", slotctl_output);
    cr_expect(
        slotctl_printed("can't be undone") && !slotctl_printed("--back"), "%s", slotctl_output);
    cr_expect_eq(slotctl("-p %d resume 1 --yes", node_port(node)), 0, "%s", slotctl_output);
    cluster_wait_ok(cluster, 20000);
}

TEST_BOTH(console_interrupted, failed_create_continues)

static void suspended_reshard_leaves_a_slot_that_has_moved_elsewhere(void)
{
    struct cluster *cluster = cluster_start(3, 0, "");
    struct node *source = cluster->nodes[0], *third = cluster->nodes[1],
                *target = cluster->nodes[2];
    start(scratch_printf("-p %d %s reshard --to %s --range 250 --yes", node_port(source),
        slotctl_add_ballast(cluster, 250), node_id(target)));
    wait_until(30000, strcmp(node_text(target, "DBSIZE"), "0") != 0);
    kill(pid, SIGSTOP);
    node_expect(source, "OK", "FLUSHALL");
    node_expect(target, "OK", "FLUSHALL");
    node_expect(third, "OK", "CLUSTER SETSLOT 250 IMPORTING %s", node_id(source));
    for (int i = 1; i <= 3; i++)
        node_expect(cluster->nodes[i % 3], "OK", "CLUSTER SETSLOT 250 NODE %s", node_id(third));
    node_expect(target, "OK", "CLUSTER SETSLOT 250 STABLE");
    kill(pid, SIGCONT);
    cr_expect_eq(finish(), 1, "%s", slotctl_output);
    cr_expect_null(strstr(cluster_nodes_line(target, target), " 250"), "%s", slotctl_output);
}

TEST_BOTH(console_interrupted, suspended_reshard_leaves_a_slot_that_has_moved_elsewhere)

/* After half of the swap, no shard is on one host any more, but one has no replica. */
Test(console_interrupted, killed_swap_of_replicas_is_finished, VARIANT_TEST)
{
    struct cluster *cluster =
        cluster_start(2, 1, "bind 127.0.0.1 127.0.0.2\ncluster-allow-replica-migration no\n");
    struct node *const *primaries = cluster->nodes, *const *replicas = cluster->nodes + 2;
    const char *seed = scratch_printf("-p %d", cluster_first_port(cluster));
    for (int n = 1; n < cluster->count; n += 2) { /* the second shard */
        const char *address = scratch_printf("127.0.0.2:%d@", node_port(cluster->nodes[n]));
        node_expect(cluster->nodes[n], "OK", "CONFIG SET cluster-announce-ip 127.0.0.2");
        for (int i = 0; i < cluster->count; i++)
            wait_until(
                20000, strstr(node_text(cluster->nodes[i], "CLUSTER NODES"), address) != NULL);
    }
    cr_assert_eq(slotctl("%s wait synced", seed), 0, "%s", slotctl_output);
    for (int i = 0; i < 2; i++)
        node_expect(primaries[i], "OK", "CONFIG SET repl-diskless-sync-delay 600");
    start(scratch_printf("%s fix one-host --yes", seed));
    wait_until(20000, node_info_number(replicas[0], "master_port") ==
                          node_info_number(replicas[1], "master_port"));
    kill(pid, SIGKILL);
    finish();
    for (int i = 0; i < 2; i++)
        node_expect(primaries[i], "OK", "CONFIG SET repl-diskless-sync-delay 0");
    cr_assert_eq(slotctl("%s wait synced", seed), 0, "%s", slotctl_output);
    cr_expect_eq(slotctl("%s resume 1 --yes", seed), 0, "%s", slotctl_output);
    for (int i = 0; i < 2; i++)
        cr_expect_eq(node_info_number(replicas[i], "master_port"), node_port(primaries[!i]), "%s",
            slotctl_output);
}

/* An empty file can be left by a power cut, and by earlier versions. */
Test(console_interrupted, damaged_files_are_set_aside_and_others_are_still_locked, LONG_TEST)
{
    struct cluster *cluster = cluster_start(3, 0, "");
    int port = cluster_first_port(cluster), other = node_port(cluster->nodes[2]);
    const char *state = "\"${XDG_STATE_HOME:-$HOME/.local/state}\"/slotctl/operations";
    cr_assert_eq(shell_run(SLOTCTL_LIMIT_MS, NULL, "mkdir -p %s && : >%s/7", state, state), 0);
    cr_expect_eq(slotctl("-p %d resume", port), 0, "%s", slotctl_output);
    cr_expect(slotctl_printed("operation 7 is damaged"), "%s", slotctl_output);
    start_reshard(cluster);
    kill(pid, SIGSTOP);
    cr_expect_eq(slotctl("-p %d reshard --to %d --range 280-400 --yes", port, other), 1);
    cr_expect(slotctl_printed("another slotctl is working on"), "%s", slotctl_output);
    kill(pid, SIGCONT);
    cr_expect_eq(finish(), 0, "%s", slotctl_output);
    cr_expect(slotctl_printed("operation 7 is damaged"), "%s", slotctl_output);
    cr_expect(slotctl_printed("operations/7.damaged"), "%s", slotctl_output);
    cr_expect_eq(shell_run(SLOTCTL_LIMIT_MS, NULL, "test -e %s/7.damaged", state), 0);
}

Test(console_interrupted, the_file_of_an_operation_gets_its_name_by_a_rename, CASE_TEST)
{
    struct cluster *cluster = cluster_start(2, 0, "");
    const char *folder = scratch_printf("%s/slotctl/operations", getenv("XDG_STATE_HOME"));
    int port = node_port(cluster->nodes[1]), watch = inotify_init1(IN_NONBLOCK | IN_CLOEXEC);
    char events[4096];
    cr_assert_eq(shell_run(SLOTCTL_LIMIT_MS, NULL, "mkdir -p %s", folder), 0);
    cr_assert_geq(inotify_add_watch(watch, folder, IN_MOVED_TO), 0);
    cr_assert_eq(
        slotctl("-p %d reshard --to %d --range 0 --yes", port, port), 0, "%s", slotctl_output);
    cr_assert_gt(read(watch, events, sizeof events), 0);
    cr_expect_str_eq(events + sizeof(struct inotify_event), "1");
    close(watch);
}

Test(console_interrupted, all_damaged_files_are_set_aside_at_once, VARIANT_TEST)
{
    struct cluster *cluster = cluster_start(2, 0, "");
    const char *folder = scratch_printf("%s/slotctl/operations", getenv("XDG_STATE_HOME"));
    int port = node_port(cluster->nodes[1]);
    cr_assert_eq(shell_run(SLOTCTL_LIMIT_MS, NULL, "mkdir -p %s && touch %s/3 %s/5 %s/7", folder,
                     folder, folder, folder),
        0);
    cr_assert_eq(
        slotctl("-p %d reshard --to %d --range 0 --yes", port, port), 0, "%s", slotctl_output);
    cr_expect(slotctl_printed("operations/*.damaged"), "%s", slotctl_output);
    for (int number = 3; number <= 7; number += 2)
        cr_expect(file_exists(scratch_printf("%s/%d.damaged", folder, number)), "%d", number);
}

/* A kill -9 must not leave an empty file under the number of an operation. */
Test(console_interrupted, files_get_their_number_only_when_they_are_complete)
{
    struct cluster *cluster = cluster_start(2, 0, "");
    const char *folder = scratch_printf("%s/slotctl/operations", getenv("XDG_STATE_HOME"));
    alignas(struct inotify_event) char events[4096];
    int watcher = inotify_init1(IN_NONBLOCK | IN_CLOEXEC), port = node_port(cluster->nodes[1]);
    uint32_t seen = 0;
    cr_assert_eq(shell_run(SLOTCTL_LIMIT_MS, NULL, "mkdir -p %s", folder), 0);
    cr_assert_geq(inotify_add_watch(watcher, folder, IN_CREATE | IN_MOVED_TO), 0);
    cr_assert_eq(
        slotctl("-p %d reshard --to %d --range 0 --yes", port, port), 0, "%s", slotctl_output);
    for (ssize_t at = 0, len = read(watcher, events, sizeof events); at < len;) {
        const struct inotify_event *event = (const struct inotify_event *)(events + at);
        seen |= event->len > 0 && strcmp(event->name, "1") == 0 ? event->mask : 0;
        at += (ssize_t)(sizeof *event + event->len);
    }
    close(watcher);
    cr_expect_eq(seen, IN_MOVED_TO);
}

/* One key is deleted by a script, and one expires after it has arrived. */
static void keys_that_clients_delete_during_a_reshard_are_no_loss(void)
{
    struct cluster *cluster = cluster_start(3, 0, "");
    int first = 0;
    cluster_fill(cluster, "key:", KEYS);
    node_expect(cluster->nodes[0], "OK", "SET {06S}expires value");
    while (slot_of_key(bytes_of(scratch_printf("key:%d", first))) >= 30)
        first++;
    const char *key = scratch_printf("key:%d", first);
    start_reshard(cluster);
    wait_until(30000, strcmp(node_text(cluster->nodes[2], "EXISTS {06S}expires"), "1") == 0);
    wait_until(30000, strcmp(node_text(cluster->nodes[2], "EXISTS %s", key), "1") == 0);
    kill(pid, SIGSTOP);
    node_expect(cluster->nodes[2], "1", "EVAL %s 1 %s", "return redis.call('del', KEYS[1])", key);
    node_expect(cluster->nodes[2], "OK", "SET {06S}expires value PX 1");
    wait_until(10000, node_integer(cluster->nodes[2], "EXISTS {06S}expires") == 0);
    kill(pid, SIGCONT);
    cr_expect_eq(finish(), 0, "%s", slotctl_output);
    cr_expect(slotctl_printed("has 2 keys fewer than"), "%s", slotctl_output);
    cr_expect_eq(cluster_count_keys(cluster), KEYS + SLOTCTL_BALLAST - 1);
}

TEST_BOTH(console_interrupted, keys_that_clients_delete_during_a_reshard_are_no_loss, VARIANT_TEST)

/* A node that saves nothing restarts when some keys have arrived at the target, node 1. Meanwhile,
 * slotctl is stopped, or has been ended by the signal. */
static void expect_restart_to_be_reported(
    int node, const char *method, int signal, const char *text)
{
    struct cluster *cluster = cluster_start(2, 0, "cluster-node-timeout 20000\n");
    struct node *target = cluster->nodes[1];
    const char *path = scratch_path("restart.out");
    int port = cluster_first_port(cluster), status;
    cluster_fill(cluster, "key:", 20000);
    pid_t reshard = slotctl_start(path,
        scratch_printf("-p %d --rate 500 --move-method %s reshard --to %d --range 0-2000 --yes",
            port, method, node_port(target)));
    int64_t keys = node_integer(target, "DBSIZE");
    wait_until(30000, node_integer(target, "DBSIZE") > keys + 100);
    kill(reshard, signal);
    wait_until(30000, signal == SIGSTOP || slotctl_has_ended(reshard));
    node_kill(cluster->nodes[node]);
    node_restart(cluster->nodes[node]);
    wait_until(20000, strstr(node_text(cluster->nodes[node], "CLUSTER INFO"), "state:ok") != NULL);
    kill(reshard, SIGCONT);
    waitpid(reshard, &status, 0);
    const char *report = file_read(path, NULL);
    if (signal == SIGSTOP)
        cr_expect(status != 0 && strstr(report, text) != NULL, "%s", report);
    else
        cr_expect(slotctl("-p %d resume 1 --yes", port) == 1 && slotctl_printed(text), "%s",
            slotctl_output);
}

Test(console_interrupted, a_move_fails_if_its_target_restarts_without_the_keys, VARIANT_TEST)
{
    expect_restart_to_be_reported(1, "keys", SIGSTOP, "restarted since the move began");
}

Test(console_interrupted, a_move_fails_if_its_source_restarts_without_the_keys, CASE_TEST)
{
    expect_restart_to_be_reported(0, "keys", SIGSTOP, "may have lost keys in any of its slots");
}

Test(console_interrupted, resume_reports_that_a_node_restarts_without_the_keys, CASE_TEST)
{
    expect_restart_to_be_reported(1, "atomic", SIGINT, "has restarted during an unfinished move");
}

Test(console_interrupted, a_cancelled_move_reports_a_restart_of_its_target, CASE_TEST)
{
    struct cluster *cluster = cluster_start(2, 0, "cluster-node-timeout 20000\n");
    struct node *target = cluster->nodes[1];
    const char *path = scratch_path("move.out");
    cluster_fill(cluster, "{06S}", 4000);
    pid_t move = slotctl_start(
        path, scratch_printf("-p %d --rate 100 --yes --move-method keys reshard --to %d --range 0",
                  node_port(cluster->nodes[0]), node_port(target)));
    wait_until(30000, node_integer(target, "DBSIZE") > 0);
    kill(move, SIGSTOP);
    node_kill(target);
    node_restart(target);
    cluster_wait_ok(cluster, 20000);
    kill(move, SIGCONT);
    wait_until(30000, node_integer(target, "DBSIZE") > 0 || slotctl_has_ended(move));
    kill(move, SIGINT);
    waitpid(move, NULL, 0);
    cr_expect_not_null(strstr(file_read(path, NULL), "restarted"), "%s", file_read(path, NULL));
}

Test(console_interrupted, resume_fails_if_keys_are_lost_although_all_slots_move, CASE_TEST)
{
    struct cluster *cluster = cluster_start(2, 0, "cluster-node-timeout 20000\n");
    struct node *source = cluster->nodes[0], *target = cluster->nodes[1];
    const char *path = scratch_path("resume.out");
    const char *slowly = scratch_printf("-p %d --rate 500 --yes", node_port(target));
    int status;
    cluster_fill(cluster, "{06S}", 4000);
    pid_t move =
        slotctl_start(path, scratch_printf("%s --move-method keys reshard --to %d --range 0",
                                slowly, node_port(target)));
    wait_until(30000, node_integer(target, "DBSIZE") > 0);
    kill(move, SIGKILL);
    waitpid(move, NULL, 0);
    int64_t keys = node_integer(target, "DBSIZE");
    move = slotctl_start(path, scratch_printf("%s resume 1", slowly));
    wait_until(30000, node_integer(target, "DBSIZE") > keys + 500);
    kill(move, SIGSTOP);
    int64_t uptime = node_info_number(target, "uptime_in_seconds");
    node_kill(source);
    node_restart(source);
    cluster_wait_ok(cluster, 20000);
    node_expect(target, "OK", "CLUSTER SETSLOT 0 NODE %s", node_id(target));
    node_expect(source, "OK", "CLUSTER SETSLOT 0 NODE %s", node_id(target));
    wait_until(
        10000, node_info_number(target, "uptime_in_seconds") > uptime + 2); /* a poll is due */
    kill(move, SIGCONT);
    waitpid(move, &status, 0);
    const char *report = file_read(path, NULL);
    cr_expect(status != 0 && strstr(report, "may have lost keys") != NULL, "%s", report);
}

Test(console_interrupted, keys_that_redis_loads_from_an_old_file_do_not_come_back, LONG_TEST)
{
    struct cluster *cluster = cluster_start_mixed(3, 2, 0, "%s", "");
    struct node *source = cluster->nodes[0], *owner = cluster->nodes[1];
    int port = node_port(owner);
    node_expect(source, "OK", "SET {06S}deleted old");
    node_expect(source, "OK", "SAVE");
    cr_assert_eq(
        slotctl("-p %d reshard --to %d --range 0 --yes", port, port), 0, "%s", slotctl_output);
    node_expect(owner, "1", "DEL {06S}deleted");
    node_expect(source, "OK", "CLUSTER SAVECONFIG");
    node_kill(source);
    node_restart(source);
    cluster_wait_ok(cluster, 20000);
    for (int to = 0; to < 2; to++)
        cr_expect(slotctl("-p %d reshard --to %d --range 0 --yes", port,
                      node_port(cluster->nodes[to])) == 1 &&
                      slotctl_printed("may be outdated"),
            "%s", slotctl_output);
    cr_expect(slotctl("-p %d reshard --to %d --range 16000 --yes", port, node_port(source)) == 1 &&
                  slotctl_printed("before you move keys to that node"),
        "%s", slotctl_output);
    cr_expect(slotctl("-p %d fix slots-open --yes", port) == 1 &&
                  slotctl_printed("ASKING and DEL") &&
                  slotctl_printed("the only copy of their keys"),
        "%s", slotctl_output);
    node_expect(owner, "(nil)", "GET {06S}deleted");
    cr_expect_eq(slotctl("-p %d fix slots-open --merge 0 --yes", port), 0, "%s", slotctl_output);
    node_expect(owner, "old", "GET {06S}deleted");
}

/* Redis looks like the target of an interrupted move once it has received a key. */
Test(console_interrupted, a_merge_does_not_hide_the_leftovers_of_its_receiver, LONG_TEST)
{
    static const char *const keys[] = { "{06S}", "{a}" }; /* slots 0 and 15495 */
    struct cluster *cluster = cluster_start_mixed(3, 2, 0, "%s", "");
    int port = cluster_first_port(cluster);
    for (int i = 0; i < 2; i++) {
        struct node *holder = cluster->nodes[1 - i];
        node_expect(holder, "OK", "CLUSTER SETSLOT %u IMPORTING %s", slot_of_key(bytes_of(keys[i])),
            node_id(cluster->nodes[i]));
        node_expect(holder, "OK", "ASKING");
        node_expect(holder, "OK", "SET %s old", keys[i]);
        node_expect(holder, "OK", "SAVE");
        node_expect(holder, "OK", "CLUSTER SAVECONFIG");
        node_kill(holder);
        node_restart(holder);
    }
    cluster_wait_ok(cluster, 20000);
    cr_expect(slotctl("-p %d fix slots-open --merge 0 --yes", port) == 1 &&
                  slotctl_printed("To merge both copies"),
        "%s", slotctl_output);
    node_expect(cluster->nodes[1], "(nil)", "GET {a}");
    cr_expect_eq(
        slotctl("-p %d fix slots-open --merge 0,15495 --yes", port), 0, "%s", slotctl_output);
    for (int i = 0; i < 2; i++)
        node_expect(cluster->nodes[i], "old", "GET %s", keys[i]);
}

static int64_t count_keys_in_slot(struct node *node, const char *key)
{
    return node_integer(node, "CLUSTER COUNTKEYSINSLOT %u", slot_of_key(bytes_of(key)));
}

/* The DEL alone would explain the missing key. */
Test(console_interrupted, a_reshard_fails_if_its_target_gives_up_a_slot, CASE_TEST)
{
    struct cluster *cluster = cluster_start(3, 0, "cluster-require-full-coverage no\n");
    node_expect(cluster->nodes[0], "OK", "SET {06S} v"); /* slot 0 */
    start_reshard(cluster);
    kill(pid, SIGSTOP);
    node_expect(cluster->nodes[2], "1", "DEL {06S}");
    node_expect(cluster->nodes[2], "OK", "CLUSTER DELSLOTS 0");
    kill(pid, SIGCONT);
    cr_expect(finish() == 1 && slotctl_printed("has given up slots"), "%s", slotctl_output);
}

/* The number of keys in the slot falls all the time, as it does during a move. */
Test(console_interrupted, expiring_keys_do_not_hide_an_open_slot, CASE_TEST)
{
    enum { EXPIRING = 3000 };
    struct cluster *cluster = cluster_start(2, 0, "");
    struct node *source = cluster->nodes[0], *target = cluster->nodes[1];
    for (int i = 0; i < EXPIRING; i++)
        client_queue(node_client(source), "SET {06S}%d v PX %d", i, 10 * i + 1); /* slot 0 */
    client_expect_success(node_client(source), EXPIRING);
    node_expect(source, "OK", "CONFIG SET active-expire-effort 10");
    node_expect(target, "OK", "CLUSTER SETSLOT 0 IMPORTING %s", node_id(source));
    node_expect(source, "OK", "CLUSTER SETSLOT 0 MIGRATING %s", node_id(target));
    cr_expect_eq(slotctl("-p %d --yes fix", node_port(source)), 0, "%s", slotctl_output);
    cr_expect_null(strstr(node_text(source, "CLUSTER NODES"), "[0->-"), "%s", slotctl_output);
}

/* Some keys have expired at the source, which has not removed them yet. */
static void keys_that_expire_during_a_reshard_are_no_loss(void)
{
    struct cluster *cluster = cluster_start(2, 0, "enable-debug-command yes\n");
    struct node *source = cluster->nodes[0], *target = cluster->nodes[1];
    node_expect(source, "OK", "DEBUG SET-ACTIVE-EXPIRE 0");
    for (int i = 0; i < 3; i++)
        node_expect(source, "OK", "SET {06S}expired:%d value PX 1", i);
    node_expect(source, "OK", "SET {06S}stays value EX 1000");
    node_expect(source, "OK", "SET {06S}clock value PX 2");
    wait_until(10000, node_integer(source, "EXISTS {06S}clock") == 0);
    cr_assert_eq(count_keys_in_slot(source, "{06S}"), 4);
    cr_expect_eq(
        slotctl("-p %d reshard --to %d --range 0 --yes", node_port(source), node_port(target)), 0,
        "%s", slotctl_output);
    cr_expect(slotctl_printed("has 3 keys fewer than") &&
                  slotctl_printed("in slot 0: they probably expired"),
        "%s", slotctl_output);
    cr_expect_eq(count_keys_in_slot(source, "{06S}"), 0);
    cr_expect_eq(count_keys_in_slot(target, "{06S}"), 1);
    cr_expect_gt(node_integer(target, "TTL {06S}stays"), 0);
}

TEST_BOTH(console_interrupted, keys_that_expire_during_a_reshard_are_no_loss)

/* As when another tool moves slots to the source at the same time: the source claims a slot that
 * has gone, with a newer epoch. False: the target still has the slot's keys. */
static bool take_slot_away(struct node *source, struct node *target, unsigned slot)
{
    node_text(source, "CLUSTER BUMPEPOCH"); /* first, or the target's next message wins */
    node_expect(source, "OK", "CLUSTER SETSLOT %u NODE %s", slot, node_id(source));
    return node_integer(target, "CLUSTER COUNTKEYSINSLOT %u", slot) == 0;
}

static void lose_keys_in_a_reshard(const char *config, int database)
{
    struct cluster *cluster = cluster_start(3, 0, "%s", config);
    struct node *source = cluster->nodes[0], *target = cluster->nodes[2];
    unsigned slot = 0, first = 0;
    cluster_fill(cluster, "key:", KEYS);
    for (int i = 0; database != 0 && i < KEYS; i++) {
        const char *key = scratch_printf("key:%d", i);
        if (slot_of_key(bytes_of(key)) < 50)
            node_expect(source, "1", "MOVE %s %d", key, database);
    }
    node_expect(target, "OK", "SELECT %d", database);
    start_reshard(cluster);
    kill(pid, SIGSTOP);
    for (int lost = 0; lost < 2; lost++) {
        while (node_integer(target, "CLUSTER COUNTKEYSINSLOT %u", slot) == 0)
            slot++;
        first = lost == 0 ? slot : first;
        wait_until(10000, take_slot_away(source, target, slot));
    }
    node_expect(target, "0", "DEL {a}"); /* one command doesn't explain losses in two slots */
    for (int i = 0; i < 100; i++)        /* nor do scripts that delete nothing */
        node_expect(target, "1", "EVAL %s 0", "return 1");
    kill(pid, SIGCONT);
    cr_expect_eq(finish(), 1, "%s", slotctl_output);
    /* The target may have lost more slots than these. */
    cr_expect(slotctl_printed(" lost: ") && slotctl_printed(scratch_printf("%u", first)), "%s",
        slotctl_output);
    cr_expect(slotctl_printed(" check\n") && !slotctl_printed(" resume "), "%s", slotctl_output);
}

Test(console_interrupted, a_reshard_that_has_lost_keys_does_not_succeed)
{
    setenv("SERVER", "redis-server", 1);
    lose_keys_in_a_reshard("", 0);
}

Test(console_interrupted, keys_that_a_reshard_has_lost_in_another_database_count, LONG_TEST)
{
    static const char valkey[] = "build/peers/valkey/server";
    if (!file_exists(valkey))
        cr_skip_test("there is no %s: `make deps` could not fetch it", valkey);
    setenv("SERVER", valkey, 1);
    lose_keys_in_a_reshard("cluster-databases 4\n", 3);
}

/* Runs slotctl as if on another machine, where no file records the first run. */
static int elsewhere(const char *line)
{
    return shell_run(SLOTCTL_LIMIT_MS, &slotctl_output, "XDG_STATE_HOME=%s/elsewhere %s %s",
        scratch_folder(), console_path(), line);
}

/* redis-cli --cluster reshard asks the source for keys, and moves them, again and again. */
static void expect_other_tools_are_respected(struct cluster *cluster)
{
    struct node *source = cluster->nodes[1], *target = cluster->nodes[2];
    const char *fix = scratch_printf("-p %d fix --yes", node_port(source));
    node_expect(target, "OK", "CLUSTER SETSLOT 9000 IMPORTING %s", node_id(source));
    node_expect(source, "OK", "CLUSTER SETSLOT 9000 MIGRATING %s", node_id(target));
    pid_t tool = fork();
    if (tool == 0) {
        execlp("redis-cli", "redis-cli", "-p", scratch_printf("%d", node_port(source)), "-r", "-1",
            "-i", "0.1", "CLUSTER", "GETKEYSINSLOT", "9000", "10", NULL);
        _exit(127);
    }
    wait_until(10000, strstr(node_text(source, "CLIENT LIST"), "getkeysinslot") != NULL);
    cr_expect_eq(slotctl("%s", fix), 1, "%s", slotctl_output);
    cr_expect(slotctl_printed("another program is moving slots"), "%s", slotctl_output);
    kill(tool, SIGKILL);
    waitpid(tool, NULL, 0);
    cr_expect_eq(slotctl("%s", fix), 0, "what a dead one has left is finished: %s", slotctl_output);
    cr_expect_eq(cluster_owner_of_slot(cluster, 9000), target);
}

static void two_consoles_do_not_work_on_the_same_slots(void)
{
    struct cluster *cluster = cluster_start(3, 0, "");
    int port = cluster_first_port(cluster), other = node_port(cluster->nodes[1]);
    cluster_fill(cluster, "key:", KEYS);
    start_reshard(cluster);
    kill(pid, SIGSTOP);
    const char *process = scratch_printf("process %d", pid);
    cr_expect_eq(slotctl("-p %d reshard --to %d --range 200-500 --yes", port, other), 1);
    cr_expect(slotctl_printed("working on slots 200-299"), "%s", slotctl_output);
    cr_expect(slotctl_printed(process), "%s", slotctl_output);
    cr_expect_eq(slotctl("-p %d reshard --to %d --range 200-500 --dry-run", port, other), 0);
    cr_expect(slotctl_printed("working on slots 200-299"), "%s", slotctl_output);
    cr_expect_eq(slotctl("-p %d resume 1 --yes", port), 1, "%s", slotctl_output);
    cr_expect(slotctl_printed("still running"), "%s", slotctl_output);
    cr_expect_eq(slotctl("-p %d reshard --to %d --range 4000-4010 --yes", port, other), 0,
        "other slots can move: %s", slotctl_output);
    const char *line = "-p %d reshard --to %d --range %s --yes";
    cr_expect_eq(elsewhere(scratch_printf(line, port, other, "280-400")), 1);
    cr_expect(slotctl_printed("another slotctl is moving the same slots"), "%s", slotctl_output);
    cr_expect(slotctl_printed(scratch_printf(":%d/", pid)) && slotctl_printed(":0-299"), "%s",
        slotctl_output);
    const char *dry = "-p %d reshard --to %d --range %s --dry-run";
    cr_expect_eq(elsewhere(scratch_printf(dry, port, other, "280-400")), 0);
    cr_expect(slotctl_printed(scratch_printf(":%d/", pid)) && slotctl_printed(":0-299"), "%s",
        slotctl_output);
    cr_expect_eq(
        elsewhere(scratch_printf(line, port, other, "4011-4020")), 0, "%s", slotctl_output);
    kill(pid, SIGCONT);
    kill(pid, SIGHUP);
    cr_expect_eq(finish(), 1, "%s", slotctl_output);
    cr_expect(slotctl_printed("cancelled after"), "%s", slotctl_output);
    cr_expect(slotctl_printed("resume 1"), "%s", slotctl_output);
    slotctl_wait_clean(cluster); /* no slot is open */
    cr_expect_eq(slotctl("-p %d resume 1 --forget", port), 0, "%s", slotctl_output);
    cr_expect_eq(slotctl("-p %d resume 1 --yes", port), 1, "%s", slotctl_output);
    expect_other_tools_are_respected(cluster);
    expect_all_keys(cluster);
}

TEST_BOTH(console_interrupted, two_consoles_do_not_work_on_the_same_slots)

/* The slot is closed, as after a failover of both ends. */
Test(console_interrupted, keys_that_have_moved_are_not_left_behind, CASE_TEST)
{
    struct cluster *cluster = cluster_start(2, 0, "%s", "");
    struct node *source = cluster->nodes[0], *target = cluster->nodes[1];
    int port = node_port(source);
    node_expect(source, "OK", "SET {06S}own value");
    node_expect(target, "OK", "ACL SETUSER default -cluster|setslot");
    cr_assert_eq(slotctl("-p %d reshard --to %d --range 0 --yes", port, node_port(target)), 1);
    node_expect(target, "OK", "ACL SETUSER default +@all");
    leave_key(target, source, "{06S}moved", "value");
    cr_expect_eq(slotctl("-p %d resume 1 --back --yes", port), 1, "%s", slotctl_output);
    cr_expect(slotctl_printed("would leave them there"), "%s", slotctl_output);
    cr_expect_eq(slotctl("-p %d resume 1 --yes", port), 0, "%s", slotctl_output);
    cr_expect(slotctl_printed("already has keys in some of these slots"), "%s", slotctl_output);
    node_expect(target, "2", "DBSIZE");
}

/* No node reports an open slot, but keys may have moved. */
Test(console_interrupted, a_target_that_is_down_is_not_forgotten, CASE_TEST)
{
    struct cluster *cluster = cluster_start(2, 0, "%s", "");
    struct node *source = cluster->nodes[0], *target = cluster_add_node(cluster, NULL);
    int port = node_port(source);
    const char *target_id = scratch_printf("%s", node_id(target));
    cluster_meet_node(cluster, target);
    slotctl("-p %d wait ok", port);
    node_expect(source, "OK", "ACL SETUSER default -cluster|setslot");
    cr_assert_eq(slotctl("-p %d reshard --to %d --range 0 --yes", port, node_port(target)), 1);
    node_kill(target);
    for (int i = 0; i < 2; i++) {
        const char *command =
            i == 0 ? "resume 1 --back" : scratch_printf("remove %d", node_port(target));
        cr_expect_eq(slotctl("-p %d --yes %s", port, command), 1, "%s", slotctl_output);
        cr_expect(slotctl_printed("may have the only copy of keys"), "%s", slotctl_output);
    }
    const char *const states[] = { "doesn't answer, and", "is no longer in the cluster, and" };
    for (int i = 0; i < 2; i++) {
        for (int n = 0; i == 1 && n < 2; n++)
            node_text(cluster->nodes[n], "CLUSTER FORGET %s", target_id);
        cr_expect(slotctl_finds(scratch_printf("-p %d", port), "target-lost", "warning", states[i]),
            "%s", slotctl_output);
        slotctl("-p %d --yes backup %s%d", port, scratch_path("backup"), i);
        cr_expect(slotctl_printed(states[i]), "%s", slotctl_output);
        for (int c = 0; c < 2; c++) {
            cr_expect_eq(slotctl("-p %d --yes %s", port, c == 0 ? "resume 1" : "rebalance"), 1);
            cr_expect(slotctl_printed("give up these keys"), "%s", slotctl_output);
        }
    }
    cr_expect_eq(slotctl("-p %d --yes resume 1 --back", port), 1, "%s", slotctl_output);
    cr_expect(slotctl_printed("so copy its files"), "%s", slotctl_output);
    cr_expect_eq(slotctl("-p %d --yes resume 1 --forget", port), 0, "%s", slotctl_output);
    slotctl("-p %d check", port);
    cr_expect_not(slotctl_printed("only copy"), "%s", slotctl_output);
}

Test(console_interrupted, a_target_that_has_received_nothing_is_not_missed, CASE_TEST)
{
    struct cluster *cluster = cluster_start(1, 1, "%s", "");
    struct node *source = cluster->nodes[0], *targets[2];
    int port = node_port(source), found = 0;
    for (int i = 0; i < 2; i++) {
        targets[i] = cluster_add_node(cluster, NULL);
        cluster_meet_node(cluster, targets[i]);
    }
    slotctl("-p %d wait ok", port);
    node_expect(source, "OK", "ACL SETUSER default -cluster|setslot");
    cr_assert_eq(slotctl("-p %d rebalance --yes", port), 1, "%s", slotctl_output);
    for (int i = 0; i < 2; i++) {
        node_kill(targets[i]);
        slotctl("-p %d --json check", port);
        found += slotctl_printed("target-lost");
        node_restart(targets[i]);
    }
    cr_expect_eq(found, 1);
}
