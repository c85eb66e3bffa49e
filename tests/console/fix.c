/* `slotctl fix` repairs clusters that were damaged on purpose, and loses no key. */
#include "common/slot.h"
#include "tests/support/bad_host.h"
#include "tests/support/choice.h"
#include "tests/support/expect_finding.h"
#include "tests/support/file.h"
#include "tests/support/scratch.h"
#include "tests/support/terminal.h"
#include "tests/support/wait.h"
#include "tests/support/writer.h"
#include <signal.h>
#include <stdio.h>
#include <sys/wait.h>

TestSuite(console_fix, .init = nodes_begin, .fini = nodes_end, .timeout = 240);

/* A cluster in which nodes[0] owns the slot of "{a}", and nodes[1] doesn't. */
static struct cluster *start_cluster(const char *config)
{
    struct cluster *cluster = cluster_start(3, 0, "%s", config);
    struct node *owner = cluster_owner_of_key(cluster, "{a}");
    for (int i = 1; i < 3; i++) {
        if (cluster->nodes[i] == owner) {
            cluster->nodes[i] = cluster->nodes[0];
            cluster->nodes[0] = owner;
        }
    }
    return cluster;
}

static void slots_go_to_the_node_with_their_keys(void)
{
    struct cluster *cluster = start_cluster("");
    struct node *owner = cluster->nodes[0], *other = cluster->nodes[1];
    unsigned with_keys = slot_of_key(BYTES("{a}")), empty = with_keys > 0 ? with_keys - 1 : 1;
    unsigned shared = slot_of_key(BYTES("{d}"));
    cr_assert_eq(cluster_owner_of_key(cluster, "{d}"), owner);
    leave_key(other, owner, "{a}:key", "value");
    leave_key(other, owner, "{d}:left", "value");
    for (int i = 0; i < 3; i++)
        node_expect(owner, "OK", "SET {d}:%d value", i);
    node_expect(owner, "OK", "CLUSTER DELSLOTS %u %u %u", with_keys, empty, shared);

    cr_expect_eq(slotctl("-p %d fix --dry-run", node_port(owner)), 0, "%s", slotctl_output);
    cr_expect(slotctl_printed("nothing was changed"), "%s", slotctl_output);
    cr_expect(slotctl_printed("becomes the owner"), "%s", slotctl_output);
    cr_expect_eq(slotctl("-p %d check", node_port(owner)), 1, "a dry run changes nothing");
    cr_expect_eq(slotctl("-p %d fix", node_port(owner)), 4, "it asks first: %s", slotctl_output);

    cr_expect_eq(slotctl("-p %d fix --yes", node_port(owner)), 0, "%s", slotctl_output);
    expect_clean(node_port(owner));
    node_expect(other, "value", "GET {a}:key");
    cr_expect_eq(cluster_owner_of_slot(cluster, empty), owner, "it had the slot before");
    cr_expect_eq(cluster_owner_of_slot(cluster, shared), owner, "it has most of the keys");
    node_expect(owner, "value", "GET {d}:0");
    node_expect(owner, "value", "GET {d}:left");

    for (int i = 0; i < 3; i++)
        node_expect(cluster->nodes[i], "OK", "CLUSTER DELSLOTS %u", empty);
    /* The slot looks the same as that of a primary which the others have forgotten. */
    cr_expect_eq(slotctl("-p %d fix --yes", node_port(owner)), 1, "%s", slotctl_output);
    cr_expect(slotctl_printed("If their owner was forgotten"), "%s", slotctl_output);
    cr_expect_eq(slotctl("-p %d fix --yes --accept-loss %u", node_port(owner), empty), 0, "%s",
        slotctl_output);
    cr_expect(slotctl_printed("no keys were found for 1 of the slots"), "%s", slotctl_output);
    cr_expect_not(slotctl_printed("is repaired"), "%s", slotctl_output);
}

TEST_BOTH(console_fix, slots_go_to_the_node_with_their_keys, VARIANT_TEST)

Test(console_fix, keys_that_cannot_be_counted_are_not_made_visible, CASE_TEST)
{
    struct cluster *cluster = start_cluster("cluster-databases 2\n");
    struct node *owner = cluster->nodes[0], *other = cluster->nodes[1];
    int port = node_port(owner);
    node_expect(owner, "OK", "SET {a}:own value");
    node_expect(other, "OK", "SELECT 1");
    leave_key(other, owner, "{a}:left", "value");
    node_expect(other, "OK", "ACL SETUSER default -select");
    expect_found(port, "permission-missing", "note", "SELECT");
    node_expect(other, "OK", "ACL SETUSER default +select -cluster|countkeysinslot");
    cr_expect_eq(slotctl("-p %d --move-method atomic reshard --to %d --range 15495 --yes", port,
                     node_port(other)),
        1, "%s", slotctl_output);
    cr_expect(slotctl_printed("couldn't count the keys") && slotctl_printed("has keys in slot"),
        "%s", slotctl_output);
}

Test(console_fix, valkey_keeps_its_last_slot_if_it_has_too_many_databases_to_count, CASE_TEST)
{
    setenv("SERVER", node_find_peer("valkey"), 1);
    struct cluster *cluster = cluster_start(2, 0, "cluster-databases 70\n");
    struct node *source = cluster->nodes[0];
    for (int database = 69; database >= 0; database--) {
        node_expect(source, "OK", "SELECT %d", database);
        node_expect(source, "OK", "SET {06S} value");
    }
    cr_expect_eq(slotctl("-p %d reshard --to %d --range 0-8191 --yes", node_port(source),
                     node_port(cluster->nodes[1])),
        1, "%s", slotctl_output);
    cr_expect(slotctl_printed("more than 64 databases"), "%s", slotctl_output);
}

static void keys_left_behind_go_to_the_owner(void)
{
    struct cluster *cluster = start_cluster("");
    struct node *owner = cluster->nodes[0], *other = cluster->nodes[1];
    int port = node_port(owner);
    node_expect(owner, "OK", "SET {a}:both new");
    node_expect(owner, "OK", "SET {a}:same value");
    leave_key(other, owner, "{a}:left", "value");
    leave_key(other, owner, "{a}:same", "value");
    expect_found(port, "keys-elsewhere", "warning", "2 keys in slot 15495, which it doesn't own");
    cr_expect_eq(slotctl("-p %d --move-method keys reshard --to %d --range 15495 --yes", port,
                     node_port(other)),
        1, "%s", slotctl_output);
    cr_expect(slotctl_printed("would become visible"), "%s", slotctl_output);
    node_expect(owner, "OK", "CONFIG SET maxmemory 1 maxmemory-policy noeviction");
    cr_expect_eq(slotctl("-p %d fix keys-elsewhere --yes", port), 1, "%s", slotctl_output);
    cr_expect(slotctl_printed("OOM"), "%s", slotctl_output);
    cr_expect(
        slotctl_printed("fix keys-elsewhere slots-open\n"), "to continue: %s", slotctl_output);
    node_expect(owner, "OK", "CONFIG SET maxmemory 100gb maxmemory-policy allkeys-lru");
    cr_expect_eq(slotctl("-p %d fix keys-elsewhere --yes", port), 0, "%s", slotctl_output);
    node_expect(owner, "value", "GET {a}:left");
    cr_expect_eq(node_integer(other, "DBSIZE"), 0);

    leave_key(other, owner, "{a}:both", "old");
    cr_expect_eq(slotctl("-p %d fix --yes", port), 1, "nothing is overwritten");
    cr_expect(slotctl_printed("\"{a}:both\""), "it names the key: %s", slotctl_output);
    cr_expect(slotctl_printed("--accept-loss"), "%s", slotctl_output);
    cr_expect(slotctl_printed(scratch_printf("SETSLOT 15495 IMPORTING %s on", node_id(owner))),
        "%s", slotctl_output);
    node_expect(owner, "new", "GET {a}:both");
    cr_expect_eq(node_integer(other, "DBSIZE"), 1);
    cr_expect_eq(slotctl("-p %d fix --yes --accept-loss %u", port, slot_of_key(BYTES("{a}"))), 0,
        "%s", slotctl_output);
    cr_expect(slotctl_printed("\"{a}:both\", which will be overwritten"), "%s", slotctl_output);
    node_expect(owner, "old", "GET {a}:both");
    expect_clean(port);

    /* While clients write new keys, the number of all keys doesn't reveal one extra key. */
    leave_key(other, owner, "{a}:late", "value");
    struct writer *writer = writer_start(
        cluster, &(struct writer_options){ .threads = 2, .keys = 20000, .pause_us = 500 });
    writer_wait(writer, 1000, 20000);
    const char *options = scratch_printf("-p %d", port), *part = "1 key in slot 15495";
    cr_expect(slotctl_finds(options, "keys-elsewhere", "warning", part) ||
                  slotctl_finds(options, "keys-elsewhere", "warning", part),
        "%s", slotctl_output);
    writer_stop(writer);
    writer_free(writer);
}

TEST_BOTH(console_fix, keys_left_behind_go_to_the_owner, VARIANT_TEST)

/* The owner has the slot from the start, so that is no sign that the keys have moved. */
Test(console_fix, an_unfinished_move_of_keys_left_behind_is_listed, VARIANT_TEST)
{
    setenv("XDG_STATE_HOME", scratch_path("state"), 1);
    struct cluster *cluster = start_cluster("");
    struct node *owner = cluster->nodes[0], *other = cluster->nodes[1];
    int port = node_port(owner);
    unsigned slot = slot_of_key(BYTES("{a}"));
    leave_key(other, owner, "{a}:left", "value");
    node_expect(owner, "OK", "CONFIG SET maxmemory 1 maxmemory-policy noeviction");
    cr_expect_eq(slotctl("-p %d fix keys-elsewhere --yes", port), 1, "%s", slotctl_output);
    node_expect(other, "OK", "CLUSTER SETSLOT %u STABLE", slot);
    cr_expect_eq(slotctl("-p %d resume 1 --yes", port), 1, "%s", slotctl_output);
    cr_expect(slotctl_printed("OOM"), "%s", slotctl_output);

    node_expect(owner, "OK", "CONFIG SET maxmemory 0");
    node_expect(other, "OK", "CLUSTER SETSLOT %u IMPORTING %s", slot, node_id(owner));
    cr_expect_eq(slotctl("-p %d fix slots-open --yes", port), 0, "%s", slotctl_output);
    node_expect(owner, "value", "GET {a}:left");
    slotctl("-p %d resume", port);
    cr_expect(slotctl_printed("no operation was interrupted"), "%s", slotctl_output);
}

/* Other operations could take its other slots. Only the operation itself counts these keys. */
Test(console_fix, a_node_with_keys_left_behind_keeps_its_highest_slot, LONG_TEST)
{
    struct cluster *cluster = start_cluster("");
    struct node *owner = cluster->nodes[0], *other = cluster->nodes[1];
    int port = node_port(owner);
    leave_key(other, owner, "{a}:left", "value");
    cr_expect_eq(slotctl("-p %d rebalance --weight %d=0.9 --yes", port, node_port(other)), 1, "%s",
        slotctl_output);
    cr_expect(slotctl_printed("it has 1 key in slots that it doesn't own"), "%s", slotctl_output);
    cr_expect_eq(node_integer(other, "DBSIZE"), 1);
}

Test(console_fix, a_node_whose_keys_cannot_be_counted_keeps_its_highest_slot)
{
    struct cluster *cluster = cluster_start(2, 0, "%s", "");
    struct node *source = cluster_owner_of_slot(cluster, SLOT_COUNT - 1);
    int port = node_port(cluster_owner_of_slot(cluster, 0));
    node_expect(source, "OK", "ACL SETUSER default -cluster|countkeysinslot");
    cr_expect_eq(
        slotctl("-p %d reshard --to %d --range 16383 --yes", port, port), 1, "%s", slotctl_output);
    cr_expect(
        slotctl_printed("doesn't answer SELECT or CLUSTER COUNTKEYSINSLOT"), "%s", slotctl_output);
    cr_expect_eq(cluster_owner_of_slot(cluster, SLOT_COUNT - 1), source);
}

/* Its replica would delete them when it is promoted. Only the operation itself counts these keys. */
Test(console_fix, valkey_with_keys_left_behind_does_not_fail_over, LONG_TEST)
{
    setenv("SERVER", node_find_peer("valkey"), 1);
    struct cluster *cluster = cluster_start(3, 1, "%s", "");
    struct node *owner = cluster_owner_of_key(cluster, "{a}"),
                *other = cluster_owner_of_key(cluster, "{b}");
    int port = node_port(owner);
    leave_key(other, owner, "{a}:left", "value");
    cr_assert_eq(slotctl("-p %d wait synced", port), 0, "%s", slotctl_output);
    cr_expect_eq(
        slotctl("-p %d failover %d --yes", port, node_port(other)), 1, "%s", slotctl_output);
    cr_expect(slotctl_printed("Valkey deletes such keys"), "%s", slotctl_output);
    cr_expect(slotctl_printed("slotctl counts these first"), "%s", slotctl_output);
    cr_expect_not(slotctl_printed("nothing is lost"), "%s", slotctl_output);
    cr_expect_eq(node_integer(other, "DBSIZE"), 1);
}

Test(console_fix, valkey_takes_over_with_keys_left_behind_only_if_the_loss_is_accepted, LONG_TEST)
{
    static const char loss[] = "Valkey would delete 1 key in the slots of other shards";
    setenv("SERVER", node_find_peer("valkey"), 1);
    struct cluster *cluster = cluster_start(3, 1, "cluster-replica-no-failover yes\n");
    struct node *owner = cluster_owner_of_key(cluster, "{a}"),
                *other = cluster_owner_of_key(cluster, "{b}"),
                *replica = cluster_replica_of(cluster, other);
    const char *file = scratch_path("saved.rdb");
    int port = node_port(owner);
    node_expect(other, "OK", "SET {b}:own value");
    leave_key(other, owner, "{a}:left", "value");
    cr_assert_eq(slotctl("-p %d wait synced", port), 0, "%s", slotctl_output);
    node_kill(other);
    wait_until(60000, slotctl("-p %d check", port) == 1 && slotctl_printed(loss));
    cr_expect_eq(slotctl("-p %d fix --yes", port), 1, "%s", slotctl_output);
    cr_expect(slotctl_printed(loss), "%s", slotctl_output);
    cr_assert_eq(slotctl("-p %d fix --yes --accept-loss 0-5461", port), 1, "%s", slotctl_output);
    cr_expect(slotctl_printed(",15495\n"), "%s", slotctl_output);
    slotctl("-p %d fix --dry-run --accept-loss 0-5461,15495", port);
    cr_expect_not(slotctl_printed("to proceed anyway"), "%s", slotctl_output);
    const char *failover = scratch_printf("-p %d failover %d --force", port, node_port(replica));
    cr_expect_eq(slotctl("%s --dry-run", failover), 1, "%s", slotctl_output);
    cr_expect(slotctl_printed(loss), "%s", slotctl_output);

    node_expect(replica, "OK", "ACL SETUSER default -cluster|countkeysinslot");
    cr_assert_eq(slotctl("%s --yes", failover), 1, "%s", slotctl_output);
    cr_expect(slotctl_printed("may delete uncounted keys in the slots of other shards"), "%s",
        slotctl_output);
    cr_expect_eq(slotctl("%s --accept-loss --dry-run", failover), 0, "%s", slotctl_output);
    node_expect(replica, "OK", "ACL SETUSER default +@all");

    node_expect(replica, "OK", "SAVE");
    cr_assert_eq(
        shell_run(20000, &slotctl_output, "cp %s %s", node_path(replica, "dump.rdb"), file), 0);
    cr_assert_eq(slotctl("%s --accept-loss --yes", failover), 0, "%s", slotctl_output);
    cr_expect(slotctl_printed(loss), "%s", slotctl_output);
    cr_expect_eq(node_integer(replica, "DBSIZE"), 1, "Valkey has deleted the key");
    cr_expect_eq(slotctl("-p %d restore %s --missing --yes", port, file), 0, "%s", slotctl_output);
    node_expect(owner, "value", "GET {a}:left");
}

/* Redis 8.6 reports no keys for a slot that it neither owns nor imports. */
Test(console_fix, hidden_keys_are_located, LONG_TEST)
{
    setenv("SERVER", node_find_peer("redis-8.6"), 1);
    struct cluster *cluster = start_cluster("");
    struct node *owner = cluster->nodes[0], *other = cluster->nodes[1];
    int port = node_port(owner);
    leave_key(other, owner, "{a}:left", "value");
    leave_key(other, owner, "{d}:left", "value");
    leave_key(other, owner, "{d}:more", "value");
    node_expect(owner, "OK", "SET {d}:own value"); /* hidden, too, once the slot has no owner */
    expect_found(port, "keys-hidden", "problem", "has 3 keys in slots that it doesn't own");
    cr_expect(
        slotctl_printed("wait until no slot is open, and run TRIMSLOTS"), "%s", slotctl_output);
    node_expect(other, "OK", "ACL SETUSER default -cluster|slot-stats");
    cr_expect_eq(slotctl("-p %d rolling --at %d --yes true", port, node_port(other)), 1);
    cr_expect(slotctl_printed("may run CLUSTER SLOT-STATS"), "%s", slotctl_output);
    node_expect(other, "OK", "ACL SETUSER default +@all");
    cr_expect(slotctl("-p %d fix --yes", port) == 1 && slotctl_printed("--merge all"), "%s",
        slotctl_output);
    cr_expect(slotctl("-p %d reshard --to %d --range %u --yes", port, node_port(other),
                  slot_of_key(BYTES("{a}"))) == 1 &&
                  slotctl_printed("has hidden keys"),
        "%s", slotctl_output);

    for (int i = 0; i < 3; i++)
        node_expect(cluster->nodes[i], "OK", "CLUSTER DELSLOTS %u", slot_of_key(BYTES("{d}")));
    cr_expect_eq(slotctl("-p %d fix --yes --merge all", port), 0, "%s", slotctl_output);
    cr_expect_not(slotctl_printed("lost"), "%s", slotctl_output);
    expect_clean(port);
    node_expect(owner, "value", "GET {a}:left");
    node_expect(other, "value", "GET {d}:left");
    node_expect(other, "value", "GET {d}:own");
}

/* Starts a node again, with its data, and without a connection to the cluster bus. */
static void cut_off(struct node *node, int node_timeout_ms)
{
    node_kill(node);
    bad_host_begin((struct bad_host){ .bus_is_cut = 1 });
    node_spawn(node, scratch_printf("--cluster-port %d --cluster-node-timeout %d",
                         port_reserve() + 10000, node_timeout_ms));
    bad_host_end();
    node_wait_ready(node, 20000);
}

static void join_again(struct cluster *cluster)
{
    bad_host_change((struct bad_host){});
    cluster_wait_ok(cluster, 60000);
}

static bool keeps_old_keys(struct node *node)
{
    return node_info_is(node, "server_name", "slotd");
}

static void expect_claimed_twice(int port, struct node *loser)
{
    expect_found(port, "slots-claimed-twice", "problem",
        scratch_printf("%d will %s its keys in it", node_port(loser),
            keeps_old_keys(loser) ? "stop serving" : "delete"));
}

/* The owner of the slot of "{a}" is cut off, and the others give the slot to another node. Each of
 * the two has a key that the other hasn't got. */
static void claim_slot_twice_in(struct cluster *cluster, int node_timeout_ms)
{
    struct node *old = cluster->nodes[0], *new = cluster->nodes[1];
    unsigned slot = slot_of_key(BYTES("{a}"));
    node_expect(old, "OK", "SET {a}:old value");
    cut_off(old, node_timeout_ms);
    node_expect(new, "OK", "CLUSTER SETSLOT %u IMPORTING %s", slot, node_id(old));
    node_expect(new, "OK", "CLUSTER SETSLOT %u NODE %s", slot, node_id(new));
    node_expect(new, "OK", "SET {a}:new value");
    expect_claimed_twice(node_port(new), old);
}

static const char durable_and_partial[] = "appendonly yes\ncluster-require-full-coverage no\n";

static struct cluster *claim_slot_twice(int node_timeout_ms)
{
    struct cluster *cluster = start_cluster(durable_and_partial);
    claim_slot_twice_in(cluster, node_timeout_ms);
    return cluster;
}

static void expect_both_keys(struct cluster *cluster)
{
    expect_clean(node_port(cluster->nodes[1]));
    node_expect(cluster->nodes[1], "value", "GET {a}:old");
    node_expect(cluster->nodes[1], "value", "GET {a}:new");
    cr_expect_eq(cluster_count_keys(cluster), 2);
}

/* A node of slotd would refuse commands: after its start it hasn't heard from the others. */
Test(console_fix, keys_of_a_second_owner_go_to_the_first)
{
    setenv("SERVER", "redis-server", 1);
    struct cluster *cluster = start_cluster(durable_and_partial);
    int port = node_port(cluster->nodes[1]);
    struct node *spare = node_start("cluster-enabled yes\n");
    const char *add = scratch_printf("-p %d add %s", port, node_address(spare));
    slotctl_hold(add);
    claim_slot_twice_in(cluster, 60000);
    cr_expect_eq(slotctl_release(), 1, "%s", slotctl_output);
    cr_expect(slotctl_printed("resolve slots-claimed-twice first"), "%s", slotctl_output);
    cr_expect_eq(slotctl("-n %s", add), 1, "%s", slotctl_output);
    cr_expect(slotctl_printed("resolve slots-claimed-twice first"), "%s", slotctl_output);
    cr_expect_eq(slotctl("-p %d fix slots-claimed-twice --yes", port), 0, "%s", slotctl_output);
    cr_expect_eq(node_integer(cluster->nodes[0], "DBSIZE"), 0, "%s", slotctl_output);
    join_again(cluster);
    expect_both_keys(cluster);
}

Test(console_fix, a_forgotten_node_that_was_named_once_is_found_until_it_is_repaired, CASE_TEST)
{
    struct cluster *cluster = cluster_start_nodes(3, 0, "cluster-node-timeout 60000\n");
    cluster_form_unevenly(cluster, 0);
    struct node *heir = cluster->nodes[0], *forgotten = cluster->nodes[2];
    struct node *spare = cluster_add_node(cluster, NULL); /* it is forgotten, too */
    const char *seed = scratch_printf("-p %d", node_port(heir));
    cr_assert_eq(slotctl("%s --yes add %s", seed, node_address(spare)), 0, "%s", slotctl_output);
    const char *key = "k";
    for (int i = 0; cluster_owner_of_key(cluster, key) != forgotten; i++)
        key = scratch_printf("k%d", i);
    node_expect(forgotten, "OK", "SET %s old", key);
    slotctl("%s status", seed);
    for (int i = 0; i < 2; i++) {
        node_expect(cluster->nodes[i], "OK", "CLUSTER FORGET %s", node_id(forgotten));
        node_expect(cluster->nodes[i], "OK", "CLUSTER FORGET %s", node_id(spare));
    }
    node_expect(heir, "OK", "CLUSTER ADDSLOTSRANGE %d 16383", SLOT_COUNT - CLUSTER_FEW_SLOTS);
    wait_until(20000, strcmp(node_text(heir, "SET %s new", key), "OK") == 0);
    const char *own = scratch_printf("-p %d", node_port(forgotten));
    wait_until(20000, slotctl("%s check", own) == 1 &&
                          slotctl_printed(scratch_printf("%s fix slots-claimed-twice", own)));
    cr_expect_eq(slotctl("%s --yes reshard --to %d --range %u", seed, node_port(cluster->nodes[1]),
                     slot_of_key(bytes_of(key))),
        1, "%s", slotctl_output);
    struct node *third = cluster->nodes[1];
    unsigned other = SLOT_COUNT - CLUSTER_FEW_SLOTS - 1;
    cr_assert_eq(cluster_owner_of_slot(cluster, other), third);
    cr_expect(slotctl("%s --yes reshard --to %d --range %u", seed, node_port(heir), other) == 1 &&
                  slotctl_printed("would delete its keys"),
        "%s", slotctl_output);
    cr_expect_eq(slotctl("%s --yes fix", seed), 1, "%s", slotctl_output);
    cr_expect(slotctl_printed("has side effects"), "%s", slotctl_output);
    cr_expect_eq(slotctl("%s --yes fix slots-claimed-twice", seed), 1, "%s", slotctl_output);
    cr_expect(slotctl_printed("retired on purpose") && slotctl_printed("different value"), "%s",
        slotctl_output);
    cr_expect(slotctl_finds(seed, "keys-elsewhere", "warning", "1 key"), "%s", slotctl_output);
}

Test(console_fix, keys_outside_the_range_are_not_overwritten, CASE_TEST)
{
    setenv("SERVER", "redis-server", 1);
    struct cluster *cluster = claim_slot_twice(60000);
    struct node *old = cluster->nodes[0], *new = cluster->nodes[1];
    unsigned other = slot_of_key(BYTES("{a}")) + 1;
    node_expect(new, "OK", "CLUSTER SETSLOT %u IMPORTING %s", other, node_id(old));
    node_expect(new, "OK", "CLUSTER SETSLOT %u NODE %s", other, node_id(new));
    node_expect(old, "OK", "SET {a}:new other");
    cr_expect_eq(slotctl("-p %d fix slots-claimed-twice --range %u --accept-loss all --yes",
                     node_port(new), other),
        1, "%s", slotctl_output);
    cr_expect(slotctl_printed("has different values"), "%s", slotctl_output);
    node_expect(new, "value", "GET {a}:new");
}

Test(console_fix, the_source_of_a_move_gets_no_new_epoch_for_a_slot_without_an_owner, CASE_TEST)
{
    struct cluster *cluster = cluster_start(2, 0, "cluster-require-full-coverage no\n");
    struct node *source = cluster->nodes[0], *target = cluster->nodes[1];
    const char *fix =
        scratch_printf("-p %d fix slots-without-owner --accept-loss 100", node_port(source));
    node_expect(source, "OK", "CLUSTER DELSLOTS 100");
    wait_until(20000, (node_try(target, "CLUSTER DELSLOTS 100"), slotctl("%s --dry-run", fix),
                          slotctl_printed("becomes the owner")));
    slotctl_hold(fix);
    node_expect(target, "OK", "CLUSTER SETSLOT 0 IMPORTING %s", node_id(source));
    node_expect(source, "OK", "CLUSTER SETSLOT 0 MIGRATING %s", node_id(target));
    cr_expect(
        slotctl_release() == 1 && slotctl_printed("is migrating slots"), "%s", slotctl_output);
    cr_expect_eq(node_calls(source, "cluster|bumpepoch"), 0);
}

/* A restart of Valkey or Redis 8.6 would delete the keys that the repair leaves behind. */
static void a_conflict_leaves_only_its_own_slot_unrepaired(void)
{
    enum { STRAYS = 40 };
    struct cluster *cluster = cluster_start(2, 0, "");
    struct node *owner = cluster->nodes[0], *other = cluster->nodes[1];
    node_expect(owner, "OK", "SET {06S} current"); /* slot 0 */
    for (int i = 0, strays = 0; strays < STRAYS; i++) {
        const char *key = i == 0 ? "{06S}" : scratch_printf("k%d", i);
        unsigned slot = slot_of_key(bytes_of(key));
        if (slot >= SLOT_COUNT / 2)
            continue;
        node_expect(other, "OK", "CLUSTER SETSLOT %u IMPORTING %s", slot, node_id(owner));
        node_expect(other, "OK", "ASKING");
        node_expect(other, "OK", "SET %s stray", key);
        node_expect(other, "OK", "CLUSTER SETSLOT %u STABLE", slot);
        strays++;
    }
    cr_expect(slotctl("-p %d fix keys-elsewhere --yes", node_port(owner)) == 1 &&
                  slotctl_printed("has different values"),
        "%s", slotctl_output);
    cr_expect_eq(node_integer(other, "DBSIZE"), 1, "%s", slotctl_output);
    cr_expect_eq(node_integer(owner, "DBSIZE"), STRAYS);
    node_expect(owner, "current", "GET {06S}");
}

TEST_BOTH(console_fix, a_conflict_leaves_only_its_own_slot_unrepaired, CASE_TEST)

/* Without most primaries, the second owner refuses to move its keys. */
static void keys_of_a_second_owner_in_the_minority_are_kept(void)
{
    struct cluster *cluster = claim_slot_twice(1000);
    struct node *old = cluster->nodes[0];
    int port = node_port(cluster->nodes[1]);
    wait_until(20000, strstr(node_text(old, "CLUSTER INFO"), "cluster_state:fail") != NULL);
    cr_expect_eq(slotctl("-p %d fix --yes", port), 1, "%s", slotctl_output);
    cr_expect(slotctl_printed("then run slotctl fix again"), "%s", slotctl_output);
    cr_expect_eq(node_integer(old, "DBSIZE"), 1);
    join_again(cluster);
    const char *merge = "";
    if (keeps_old_keys(old)) { /* slotd reports them as leftovers */
        cr_expect_eq(slotctl("-p %d fix --yes", port), 1, "%s", slotctl_output);
        merge = scratch_printf("--merge %u", slot_of_key(BYTES("{a}")));
    }
    cr_expect_eq(slotctl("-p %d fix --yes %s", port, merge), 0, "%s", slotctl_output);
    expect_both_keys(cluster);
}

TEST_BOTH(console_fix, keys_of_a_second_owner_in_the_minority_are_kept, VARIANT_TEST)

/* The others have forgotten the owner, and given its slot to another node. With its higher epoch it
 * would win when it is back, and the other would delete its keys. */
static void slots_of_a_forgotten_owner_stay_where_they_are(void)
{
    struct cluster *cluster = start_cluster("cluster-require-full-coverage no\n");
    struct node *old = cluster->nodes[0], *new = cluster->nodes[1];
    int port = node_port(old);
    node_expect(old, "OK", "SET {a}:old value");
    for (int i = 1; i < 3; i++)
        node_expect(cluster->nodes[i], "*", "CLUSTER FORGET %s", node_id(old));
    node_expect(new, "OK", "CLUSTER ADDSLOTS %u", slot_of_key(BYTES("{a}")));
    wait_until(20000, strcmp(node_try(new, "SET {a}:new value"), "OK") == 0);
    expect_claimed_twice(port, new);
    cr_expect_eq(slotctl("-p %d fix --yes", port), 0, "%s", slotctl_output);
    expect_both_keys(cluster);
}

TEST_BOTH(console_fix, slots_of_a_forgotten_owner_stay_where_they_are, VARIANT_TEST)

/* What check advises saves a write that the replica hasn't got. To be sure that it hasn't, the key
 * is deleted there. */
static void writes_of_a_cut_off_primary_can_be_saved(void)
{
    struct cluster *cluster = cluster_start(3, 1, "appendonly yes\n");
    struct node *old = cluster->nodes[0], *replica = cluster_replica_of(cluster, old);
    const char *key = cluster_find_key(cluster, old), *file = scratch_path("saved.rdb");
    int port = node_port(cluster->nodes[1]);
    node_expect(old, "OK", "SET %s value", key);
    wait_until(20000, node_in_sync(replica, old));
    cut_off(old, 1000);
    wait_until(20000, node_has_role(replica, "master"));
    wait_until(20000, strcmp(node_try(replica, "DEL %s", key), "1") == 0);
    expect_found(port, "slots-claimed-twice", "problem",
        scratch_printf("its replica %d has taken over", node_port(replica)));
    const char *save = scratch_printf("redis-cli -h 127.0.0.1 -p %d --rdb ", node_port(old));
    cr_assert(slotctl_printed(save), "%s", slotctl_output);
    cr_assert_eq(shell_run(20000, &slotctl_output, "%s%s", save, file), 0, "%s", slotctl_output);
    join_again(cluster);
    node_expect(replica, "(nil)", "GET %s", key);
    cr_expect_eq(slotctl("-p %d restore %s --missing --yes", port, file), 0, "%s", slotctl_output);
    node_expect(replica, "value", "GET %s", key);
}

TEST_BOTH(console_fix, writes_of_a_cut_off_primary_can_be_saved)

/* In each state in which a move can be interrupted, with keys on both sides. */
static void interrupted_moves_are_finished(void)
{
    struct cluster *cluster = start_cluster("");
    struct node *source = cluster->nodes[0], *target = cluster->nodes[1];
    unsigned slot = slot_of_key(BYTES("{a}"));
    int port = node_port(source);
    enum { BEFORE_MIGRATING, HALF_MOVED, COPIED, TAKEN, STATES };
    for (int state = 0; state < STATES; state++) {
        for (int i = 0; i < 20; i++)
            node_expect(source, "OK", "SET {a}:%d %d", i, state);
        node_expect(target, "OK", "CLUSTER SETSLOT %u IMPORTING %s", slot, node_id(source));
        if (state != BEFORE_MIGRATING) {
            node_expect(source, "OK", "CLUSTER SETSLOT %u MIGRATING %s", slot, node_id(target));
            /* A source deletes what it still has when another node takes the slot. */
            for (int i = 0; i < (state == TAKEN ? 20 : 10); i++)
                if (state == COPIED)
                    node_expect(source, "OK", "MIGRATE 127.0.0.1 %d {a}:%d 0 5000 COPY",
                        node_port(target), i);
                else
                    node_expect(
                        source, "OK", "MIGRATE 127.0.0.1 %d {a}:%d 0 5000", node_port(target), i);
        }
        if (state == TAKEN)
            node_expect(target, "OK", "CLUSTER SETSLOT %u NODE %s", slot, node_id(target));
        cr_expect_eq(slotctl("-p %d fix --yes", port), 0, "state %d: %s", state, slotctl_output);
        expect_clean(port);
        struct node *owner = cluster_owner_of_slot(cluster, slot);
        for (int i = 0; i < 20; i++)
            node_expect(owner, scratch_printf("%d", state), "GET {a}:%d", i);
        if (owner != source)
            cr_assert_eq(
                slotctl("-p %d reshard --to %s --range %u --yes", port, node_id(source), slot), 0,
                "%s", slotctl_output);
    }
}

TEST_BOTH(console_fix, interrupted_moves_are_finished, VARIANT_TEST)

/* slotctl is killed in the middle of a reshard. */
static void killed_reshard_is_repaired(void)
{
    enum { KEYS = 20000 };
    struct cluster *cluster = cluster_start(3, 0, "");
    const char *output = scratch_path("reshard.out");
    int port = cluster_first_port(cluster), status;
    cluster_fill(cluster, "key:", KEYS);
    pid_t pid =
        slotctl_start(output, scratch_printf("-p %d %s reshard --to %s --range 0-299 --yes", port,
                                  slotctl_add_ballast(cluster, 250), node_id(cluster->nodes[1])));
    wait_until(30000, cluster_owner_of_slot(cluster, 50) == cluster->nodes[1]);
    kill(pid, SIGKILL);
    waitpid(pid, &status, 0);
    cr_assert(WIFSIGNALED(status), "it was still running");
    cr_expect_eq(slotctl("-p %d fix --yes", port), 0, "%s", slotctl_output);
    expect_clean(port);
    cr_expect_eq(cluster_count_wrong(cluster, "key:", KEYS), 0);
}

TEST_BOTH(console_fix, killed_reshard_is_repaired)

Test(console_fix, unknown_findings_are_refused)
{
    cr_expect_eq(slotctl("-p 1 fix slots-opened"), 2, "%s", slotctl_output);
    cr_expect(slotctl_printed("there is no finding \"slots-opened\""), "%s", slotctl_output);
    cr_expect_eq(slotctl("-p 1 fix --accept-loss some"), 2, "%s", slotctl_output);
}

/* While redis-server imports a slot, it ignores that the slot's owner is another node now. So it
 * sees a slot that nobody serves, and refuses all commands. */
static void importing_node_hears_of_a_takeover(void)
{
    enum { SLOT = 15495 }; /* of the key a */
    struct cluster *cluster = cluster_start(3, 1, "");
    struct node *importer = cluster->nodes[0], *owner = cluster->nodes[2];
    struct node *heir = cluster_replica_of(cluster, owner);
    int port = node_port(importer);
    slotctl_wait_clean(cluster);
    for (int slot = SLOT; slot < SLOT + 20; slot++) { /* more than are moved at once */
        node_expect(importer, "OK", "CLUSTER SETSLOT %d IMPORTING %s", slot, node_id(owner));
        node_expect(owner, "OK", "CLUSTER SETSLOT %d MIGRATING %s", slot, node_id(importer));
    }
    node_expect(importer, "OK", "ASKING");
    node_expect(importer, "OK", "SET a moved");
    node_kill(owner);
    wait_until(30000, node_has_role(heir, "master"));
    wait_until(20000, strstr(node_text(cluster->nodes[1], "CLUSTER INFO"), "cluster_state:ok"));
    if (strstr(node_program(importer), "redis") != NULL) {
        const char *options = scratch_printf("-p %d", port);
        cr_expect(wait_for(30000, slotctl_finds(options, "slots-open", "problem",
                                      "so it doesn't see the new owner")),
            "%s", slotctl_output);
        cr_expect_not(slotctl_printed("cluster bus port"), "%s", slotctl_output);
    }
    slotctl("-p %d fix --yes", port); /* a node is down, and stays down */
    cr_expect_eq(slotctl("-p %d wait ok --timeout 20", port), 0, "%s", slotctl_output);
    node_expect(importer, "cluster_state:ok*", "CLUSTER INFO");
    node_expect(cluster_owner_of_key(cluster, "a"), "moved", "GET a");
}

TEST_BOTH(console_fix, importing_node_hears_of_a_takeover, VARIANT_TEST)

/* Its slots look as if they had no keys. If others owned them, redis-server would delete its keys
 * as soon as it hears of that. */
static void forgotten_primary_keeps_its_slots(void)
{
    enum { KEYS = 3000 };
    struct cluster *cluster = cluster_start(3, 0, "");
    struct node *forgotten = cluster->nodes[2];
    int port = cluster_first_port(cluster);
    cluster_fill(cluster, "key:", KEYS);
    for (int i = 0; i < 2; i++)
        node_expect(cluster->nodes[i], "OK", "CLUSTER FORGET %s", node_id(forgotten));
    cr_expect_eq(slotctl("-p %d fix --yes", port), 1, "%s", slotctl_output);
    cr_expect(slotctl_printed("on a forgotten node"), "%s", slotctl_output);
    wait_until(60000, slotctl("-p %d fix --yes", node_port(forgotten)) == 0);
    cluster_wait_ok(cluster, 20000);
    cr_expect_eq(cluster_count_wrong(cluster, "key:", KEYS), 0);
}

TEST_BOTH(console_fix, forgotten_primary_keeps_its_slots)

/* The node has the only key, so the others give no hint of it. But slotctl has seen it before. */
static void forget_the_only_key(struct cluster *cluster, struct node *forgotten)
{
    int port = node_port(cluster->nodes[2]);
    slotctl("-p %d status", port);
    for (int i = 0; i < 3; i++)
        if (cluster->nodes[i] != forgotten)
            node_expect(cluster->nodes[i], "OK", "CLUSTER FORGET %s", node_id(forgotten));
    wait_until(60000, slotctl("-p %d fix --yes", port) == 0);
    cluster_wait_ok(cluster, 20000);
    node_expect(cluster_owner_of_key(cluster, "{a}"), "value", "GET {a}");
}

static void forgotten_primary_is_met_again(void)
{
    struct cluster *cluster = start_cluster("");
    node_expect(cluster->nodes[0], "OK", "SET {a} value");
    forget_the_only_key(cluster, cluster->nodes[0]);
}

TEST_BOTH(console_fix, forgotten_primary_is_met_again, LONG_TEST)

/* A Redis replica would copy its primary if that were started again, without any keys. */
static void expect_forgotten_replica_to_be_found(bool with_primary)
{
    setenv("SERVER", "redis-server", 1);
    struct cluster *cluster =
        cluster_start(3, 1, "cluster-node-timeout 1000\nrepl-diskless-sync-delay 0\n");
    struct node *dead = cluster->nodes[0], *replica = cluster_replica_of(cluster, dead);
    const char *ids[] = { node_id(dead), node_id(replica) };
    int port = node_port(cluster->nodes[1]);
    cluster_fill(cluster, "key:", 900);
    slotctl_wait_clean(cluster);
    node_expect(replica, "OK", "CONFIG SET cluster-replica-no-failover yes");
    wait_until(20000, node_in_sync(replica, dead));
    node_kill(dead);
    for (int i = 0; i < 2 * cluster->count; i++)
        if (node_runs(cluster->nodes[i / 2]) && cluster->nodes[i / 2] != replica &&
            (with_primary || i % 2 == 1))
            node_expect(cluster->nodes[i / 2], "OK", "CLUSTER FORGET %s", ids[i % 2]);
    slotctl("-p %d check", port);
    cr_expect(slotctl_printed(scratch_printf("let %d take over", node_port(replica))), "%s",
        slotctl_output);
    cr_expect_eq(slotctl("-p %d --yes fix node-forgotten", port), 1, "%s", slotctl_output);
    cr_expect(slotctl_printed("they could elect it"), "%s", slotctl_output);
}

Test(console_fix, forgotten_replica_of_a_dead_primary_is_found, LONG_TEST)
{
    expect_forgotten_replica_to_be_found(false);
}

Test(console_fix, forgotten_replica_of_a_forgotten_primary_is_found, LONG_TEST)
{
    expect_forgotten_replica_to_be_found(true);
}

/* It has no slots yet, so the cluster of the others looks complete. */
static void forgotten_target_of_a_move_is_met_again(void)
{
    struct cluster *cluster = start_cluster("");
    struct node *source = cluster->nodes[0], *target = cluster_add_node(cluster, NULL);
    unsigned slot = slot_of_key(BYTES("{a}"));
    cluster_meet_node(cluster, target);
    cluster_wait_ok(cluster, 20000);
    node_expect(source, "OK", "SET {a} value");
    node_expect(target, "OK", "CLUSTER SETSLOT %u IMPORTING %s", slot, node_id(source));
    node_expect(source, "OK", "CLUSTER SETSLOT %u MIGRATING %s", slot, node_id(target));
    node_expect(source, "OK", "MIGRATE 127.0.0.1 %d {a} 0 5000", node_port(target));
    forget_the_only_key(cluster, target);
}

TEST_BOTH(console_fix, forgotten_target_of_a_move_is_met_again, VARIANT_TEST)

Test(console_fix, a_reshard_stops_if_its_target_is_forgotten, CASE_TEST)
{
    struct cluster *cluster = cluster_start(2, 0, "");
    struct node *source = cluster->nodes[0], *target = cluster_add_node(cluster, NULL);
    int port = node_port(source), status;
    cluster_meet_node(cluster, target);
    cluster_wait_ok(cluster, 20000);
    const char *output = scratch_path("reshard.out"), *rate = slotctl_add_ballast(cluster, 0);
    pid_t pid = slotctl_start(output,
        scratch_printf("-p %d reshard --to %d --range 0 --yes %s", port, node_port(target), rate));
    wait_until(60000, node_integer(target, "DBSIZE") > 0);
    for (int i = 0; i < 2; i++)
        node_expect(cluster->nodes[i], "OK", "CLUSTER FORGET %s", node_id(target));
    waitpid(pid, &status, 0);
    cr_expect_not_null(
        strstr(file_read(output, NULL), "has forgotten"), "%s", file_read(output, NULL));
    cr_expect_eq(slotctl("-p %d resume 1 --back --yes", port), 1, "%s", slotctl_output);
    cr_expect_eq(
        slotctl("-p %d reshard --to %d --range 0 --yes", port, node_port(cluster->nodes[1])), 1);
    cr_expect(slotctl_printed("the other nodes have forgotten"), "%s", slotctl_output);
    cr_expect_eq(slotctl("-p %d replace %d %s --yes", port, port,
                     node_address(node_start("cluster-enabled yes\n"))),
        1);
    cr_expect(slotctl_printed("the other nodes have forgotten"), "%s", slotctl_output);
    node_expect(target, "OK", "CLUSTER SETSLOT 0 STABLE");
    cr_expect_eq(slotctl("-p %d fix --yes", port), 0, "%s", slotctl_output);
    cr_expect_eq(node_integer(cluster_owner_of_slot(cluster, 0), "DBSIZE"), SLOTCTL_BALLAST);
}

/* It would bring the removed node back when it rejoins. */
Test(console_fix, a_forgotten_target_forgets_a_removed_node_too, CASE_TEST)
{
    setenv("SERVER", "redis-server", 1);
    struct cluster *cluster = cluster_start(3, 0, "");
    struct node *source = cluster->nodes[0], *target = cluster_add_node(cluster, NULL);
    cluster_meet_node(cluster, target);
    struct node *removed = cluster_add_node(cluster, NULL);
    const char *id = node_id(removed);
    int port = node_port(source);
    cluster_meet_node(cluster, removed);
    cluster_wait_ok(cluster, 20000);
    node_expect(target, "OK", "CLUSTER SETSLOT 0 IMPORTING %s", node_id(source));
    node_expect(source, "OK", "CLUSTER SETSLOT 0 MIGRATING %s", node_id(target));
    slotctl("-p %d status", port);
    for (int i = 0; i < cluster->count; i++)
        if (cluster->nodes[i] != target)
            node_expect(cluster->nodes[i], "OK", "CLUSTER FORGET %s", node_id(target));
    cr_expect_eq(slotctl("-p %d remove %s --yes", port, id), 0, "%s", slotctl_output);
    cr_expect_null(strstr(node_text(target, "CLUSTER NODES"), id));
}

Test(console_fix, a_forgotten_node_does_not_lead_into_another_cluster, CASE_TEST)
{
    struct cluster *own = cluster_start(2, 0, "%s", "");
    struct node *spare[2];
    const char *ids[2];
    for (int i = 0; i < 2; i++) {
        spare[i] = cluster_add_node(own, NULL);
        ids[i] = scratch_printf("%s", node_id(spare[i]));
        cluster_meet_node(own, spare[i]);
    }
    struct node *forgotten = spare[0], *reused = spare[1];
    cluster_fill(own, "k", 100);
    node_expect(forgotten, "OK", "CLUSTER SETSLOT 0 IMPORTING %s", node_id(own->nodes[0]));
    slotctl("-p %d status", cluster_first_port(own));
    node_stop(forgotten);
    node_expect(reused, "OK", "CLUSTER RESET");
    for (int i = 0; i < 4; i++)
        node_text(own->nodes[i / 2], "CLUSTER FORGET %s", ids[i % 2]);
    node_expect(reused, "OK", "CLUSTER ADDSLOTSRANGE 0 16383");
    node_restart(forgotten);
    expect_found(cluster_first_port(own), "two-clusters", "problem", "two different clusters");
    cr_expect_eq(slotctl("-p %d --yes fix", cluster_first_port(own)), 1, "%s", slotctl_output);
    cr_expect(slotctl_printed("knows nodes of both"), "%s", slotctl_output);
    cr_expect_eq(cluster_count_wrong(own, "k", 100), 0, "%s", slotctl_output);
}

/* As after CLUSTER MEET of a node that announces an address in the other cluster. */
Test(console_fix, a_cluster_that_knows_another_is_not_merged_with_it, CASE_TEST)
{
    struct cluster *own = cluster_start(2, 0, "%s", ""), *other = cluster_start(2, 0, "%s", "");
    cluster_fill(own, "k", 100);
    for (int i = 0; i < 2; i++) { /* so that not all slots are disputed */
        node_expect(other->nodes[i], "OK", "CONFIG SET cluster-require-full-coverage no");
        node_expect(other->nodes[i], "OK", "CLUSTER DELSLOTS 0");
    }
    for (int i = 0; i < 2; i++) {
        struct node *node = own->nodes[i];
        node_expect(node, "OK", "SAVE");
        node_stop(node);
        const char *path = node_path(node, "nodes.conf"), *text = file_read(path, NULL);
        for (int o = 0; o < 2; o++)
            text = scratch_printf("%s %s@%d master - 0 0 0 connected\n%s", node_id(other->nodes[o]),
                node_address(other->nodes[o]), node_port(other->nodes[o]) + 10000, text);
        file_write(path, text, strlen(text));
    }
    for (int i = 0; i < 2; i++)
        node_restart(own->nodes[i]);
    expect_found(cluster_first_port(own), "two-clusters", "problem", "two different clusters");
    cr_expect_eq(slotctl("-p %d --yes fix", cluster_first_port(own)), 1, "%s", slotctl_output);
    cr_expect(slotctl_printed("run CLUSTER FORGET"), "%s", slotctl_output);
    cr_expect_eq(cluster_count_keys(other), 0);
}

/* Redis 7.2 and later forget a node a second time if it rejoins within a minute. */
Test(console_fix, a_former_target_with_keys_is_not_lost_from_sight, CASE_TEST)
{
    struct cluster *cluster = cluster_start(2, 0, "");
    struct node *source = cluster->nodes[0], *target = cluster_add_node(cluster, NULL);
    int port = node_port(source);
    cluster_meet_node(cluster, target);
    cluster_wait_ok(cluster, 20000);
    node_expect(source, "OK", "SET {06S} value");
    node_expect(target, "OK", "CLUSTER SETSLOT 0 IMPORTING %s", node_id(source));
    node_expect(source, "OK", "MIGRATE 127.0.0.1 %d {06S} 0 5000", node_port(target));
    slotctl("-p %d status", port);
    node_expect(target, "OK", "CLUSTER SETSLOT 0 STABLE");
    slotctl("-p %d backup %s", port, scratch_path("backup"));
    cr_expect(slotctl_printed("the backup doesn't include them"), "%s", slotctl_output);
    slotctl("-p %d status", port);
    for (int i = 0; i < 2; i++)
        node_expect(cluster->nodes[i], "OK", "CLUSTER FORGET %s", node_id(target));
    slotctl("-p %d check", port);
    cr_expect(slotctl_printed("forgotten"), "%s", slotctl_output);
}

Test(console_fix, a_forgotten_target_that_has_taken_its_slot_is_met_again, CASE_TEST)
{
    struct cluster *cluster = cluster_start(2, 0, "");
    struct node *source = cluster->nodes[0], *target = cluster_add_node(cluster, NULL);
    int port = node_port(source);
    cluster_meet_node(cluster, target);
    cluster_wait_ok(cluster, 20000);
    node_expect(source, "OK", "SET {06S} value");
    node_expect(target, "OK", "CLUSTER SETSLOT 0 IMPORTING %s", node_id(source));
    node_expect(source, "OK", "CLUSTER SETSLOT 0 MIGRATING %s", node_id(target));
    node_expect(source, "OK", "MIGRATE 127.0.0.1 %d {06S} 0 5000", node_port(target));
    slotctl("-p %d status", port);
    for (int i = 0; i < 2; i++)
        node_expect(cluster->nodes[i], "OK", "CLUSTER FORGET %s", node_id(target));
    node_expect(target, "OK", "CLUSTER SETSLOT 0 NODE %s", node_id(target));
    node_expect(target, "OK", "CONFIG SET maxclients 1");
    slotctl("-p %d check", port);
    node_expect(target, "OK", "CONFIG SET maxclients 100");
    cr_expect_eq(slotctl("-p %d check", port), 1, "%s", slotctl_output);
    cr_expect_eq(slotctl("-p %d fix --yes", port), 0, "%s", slotctl_output);
    cluster_wait_ok(cluster, 20000);
    node_expect(cluster_owner_of_slot(cluster, 0), "value", "GET {06S}");
}

/* The target can't import the slot from a node that it doesn't know. */
Test(console_fix, nodes_meet_before_their_open_slot_is_closed, CASE_TEST)
{
    setenv("SERVER", "redis-server", 1);
    struct cluster *cluster = start_cluster("");
    struct node *source = cluster->nodes[0], *target = cluster->nodes[1];
    unsigned slot = slot_of_key(BYTES("{a}"));
    node_expect(source, "OK", "SET {a} value");
    node_expect(target, "OK", "CLUSTER SETSLOT %u IMPORTING %s", slot, node_id(source));
    node_expect(source, "OK", "CLUSTER SETSLOT %u MIGRATING %s", slot, node_id(target));
    node_expect(source, "OK", "MIGRATE 127.0.0.1 %d {a} 0 5000", node_port(target));
    node_expect(target, "OK", "CLUSTER FORGET %s", node_id(source));
    cr_expect_eq(slotctl("-p %d fix --yes", node_port(cluster->nodes[2])), 0, "%s", slotctl_output);
    node_expect(cluster_owner_of_slot(cluster, slot), "value", "GET {a}");
}

Test(console_fix, a_forgotten_owner_is_met_again_before_its_keys_are_moved, CASE_TEST)
{
    struct cluster *cluster = start_cluster("");
    struct node *source = cluster->nodes[0], *target = cluster->nodes[1];
    unsigned slot = slot_of_key(BYTES("{a}"));
    int port = node_port(source);
    node_expect(source, "OK", "SET {a} value");
    node_expect(target, "OK", "CLUSTER SETSLOT %u IMPORTING %s", slot, node_id(source));
    node_expect(source, "OK", "CLUSTER SETSLOT %u MIGRATING %s", slot, node_id(target));
    node_expect(source, "OK", "MIGRATE 127.0.0.1 %d {a} 0 5000", node_port(target));
    slotctl("-p %d status", port);
    for (int i = 0; i < 3; i += 2)
        node_expect(cluster->nodes[i], "OK", "CLUSTER FORGET %s", node_id(target));
    cr_expect_eq(slotctl("-p %d fix --yes", port), 0, "%s", slotctl_output);
    node_expect(source, "value", "GET {a}");
}

/* All connections are taken when the user confirms: only slotctl's own is left. */
Test(console_fix, a_full_node_takes_more_clients)
{
    enum { LIMIT = 100, FREE = 8 };
    struct cluster *cluster = start_cluster("maxclients 100\n");
    int port = node_port(cluster->nodes[0]);
    struct client *clients[LIMIT];
    for (int i = 0; i < LIMIT - FREE; i++) {
        clients[i] = client_open(port);
        client_expect(clients[i], "PONG", "PING");
    }
    struct terminal *terminal =
        terminal_start(100, 24, "", "%s -p %d fix clients-nearly-full", console_path(), port);
    terminal_wait(terminal, 60000, "[y/N]");
    for (int i = LIMIT - FREE; i < LIMIT; i++) {
        clients[i] = client_open(port);
        client_text(clients[i], "PING");
    }
    terminal_press(terminal, "y Enter");
    terminal_wait(terminal, 60000, "ended: 0");
    for (int i = 0; i < LIMIT; i++)
        client_close(clients[i]);
    node_expect(cluster->nodes[0], "[maxclients, 200]", "CONFIG GET maxclients");
    terminal_end(terminal);
}

/* --- plans that are outdated when they run --- */

Test(console_fix, a_node_that_has_become_a_replica_gets_no_slots, CASE_TEST)
{
    struct cluster *cluster = cluster_start(1, 1, "repl-diskless-sync-delay 0\n");
    struct node *primary = cluster->nodes[0], *replica = cluster->nodes[1];
    node_expect(primary, "OK", "CLUSTER DELSLOTS 0");
    wait_until(20000, strcmp(node_text(replica, "CLUSTER DELSLOTS 0"), "OK") != 0);
    slotctl_hold(
        scratch_printf("-p %d fix slots-without-owner --accept-loss 0", node_port(primary)));
    node_expect(replica, "OK", "CLUSTER FAILOVER TAKEOVER");
    wait_until(20000, node_has_role(primary, "slave"));
    cr_expect(slotctl_release() == 1 && slotctl_printed("is now a replica"), "%s", slotctl_output);
}

static void a_slot_that_was_added_on_a_replica_has_no_owner(void)
{
    struct cluster *cluster = cluster_start(1, 1, "repl-diskless-sync-delay 0\n");
    struct node *primary = cluster->nodes[0], *replica = cluster->nodes[1];
    node_expect(primary, "OK", "SET {06S} 1"); /* slot 0 */
    node_expect(primary, "OK", "CLUSTER DELSLOTS 0");
    wait_until(20000, strcmp(node_text(replica, "CLUSTER DELSLOTS 0"), "OK") != 0);
    node_expect(replica, "OK", "CLUSTER ADDSLOTS 0");
    cr_expect_eq(slotctl("-p %d fix --yes", node_port(primary)), 0, "%s", slotctl_output);
    cluster_wait_ok(cluster, 20000);
    node_expect(primary, "1", "GET {06S}");
}

TEST_BOTH(console_fix, a_slot_that_was_added_on_a_replica_has_no_owner, CASE_TEST)

Test(console_fix, a_named_finding_that_awaits_its_cause_is_reported, CASE_TEST)
{
    struct cluster *cluster = start_cluster("cluster-node-timeout 500\n");
    struct node *owner = cluster->nodes[0], *target = cluster->nodes[1];
    node_expect(
        owner, "OK", "CLUSTER SETSLOT %u MIGRATING %s", slot_of_key(BYTES("{a}")), node_id(target));
    node_kill(target);
    wait_until(30000, slotctl("-p %d fix slots-open --yes", node_port(owner)) == 1 &&
                          slotctl_printed("its cause, slots-not-served"));
    cr_expect(slotctl("-p %d fix slots-busy --yes", node_port(owner)) == 0 &&
                  slotctl_printed("check reports others"),
        "%s", slotctl_output);
}

/* Redis misses a failover of the owner of a slot that it imports. It then refuses MIGRATE until it
 * has been told the new owners of all such slots. */
Test(console_fix, keys_return_to_two_sources_that_have_failed_over_on_redis, LONG_TEST)
{
    setenv("SERVER", "redis-server", 1);
    struct cluster *cluster = cluster_start(3, 1, "repl-diskless-sync-delay 0\n");
    struct node *target = cluster->nodes[2], *successors[2];
    const char *keys[] = { "b", "c" };
    for (int i = 0; i < 2; i++) {
        struct node *source = cluster->nodes[i];
        int slot = (int)node_integer(source, "CLUSTER KEYSLOT %s", keys[i]);
        successors[i] = cluster_replica_of(cluster, source);
        node_expect(source, "OK", "SET %s v", keys[i]);
        node_expect(target, "OK", "CLUSTER SETSLOT %d IMPORTING %s", slot, node_id(source));
        node_expect(source, "OK", "CLUSTER SETSLOT %d MIGRATING %s", slot, node_id(target));
        node_expect(source, "OK", "MIGRATE 127.0.0.1 %d %s 0 20000", node_port(target), keys[i]);
        wait_until(20000, node_in_sync(successors[i], source));
    }
    for (int i = 0; i < 2; i++) {
        node_kill(cluster->nodes[i]);
        wait_until(60000, node_has_role(successors[i], "master"));
    }
    wait_until(20000, strstr(node_text(target, "CLUSTER INFO"), "cluster_slots_fail:2\r") != NULL);
    cr_expect(slotctl("-p %d --yes replace %d %s --accept-loss", node_port(target),
                  node_port(successors[0]), node_address(cluster_add_node(cluster, NULL))) == 1 &&
                  slotctl_printed("one end of its move"),
        "%s", slotctl_output);
    cr_expect_eq(slotctl("-p %d --yes fix slots-open", node_port(target)), 0, "%s", slotctl_output);
    for (int i = 0; i < 2; i++)
        node_expect(successors[i], "v", "GET %s", keys[i]);
}

Test(console_fix, a_plan_warns_if_the_source_has_forgotten_an_open_slot, CASE_TEST)
{
    struct cluster *cluster = start_cluster("");
    struct node *owner = cluster->nodes[0], *other = cluster->nodes[1];
    const char *plan = scratch_printf(
        "-p %d --dry-run reshard --to %d --range 15495", node_port(owner), node_port(other));
    node_expect(owner, "OK", "MSET {a}:moved 1 {a}:left 1");
    node_expect(other, "OK", "CLUSTER SETSLOT 15495 IMPORTING %s", node_id(owner));
    node_expect(owner, "OK", "CLUSTER SETSLOT 15495 MIGRATING %s", node_id(other));
    node_expect(owner, "OK", "MIGRATE 127.0.0.1 %d {a}:moved 0 10000", node_port(other));
    cr_expect_eq(slotctl("%s", plan), 0, "%s", slotctl_output);
    cr_expect_not(slotctl_printed("will reappear"), "%s", slotctl_output);
    node_expect(owner, "OK", "CLUSTER SETSLOT 15495 STABLE");
    cr_expect_eq(slotctl("%s", plan), 0, "%s", slotctl_output);
    cr_expect(slotctl_printed("will reappear"), "%s", slotctl_output);
}

Test(console_fix, empty_slots_are_reported_even_if_a_finding_is_left, CASE_TEST)
{
    struct cluster *cluster = start_cluster("maxmemory 0\n"); /* nothing-saved has no repair */
    struct node *owner = cluster->nodes[0];
    node_expect(owner, "OK", "SET {a}:key value");
    node_expect(owner, "OK", "CLUSTER DELSLOTS 15494");
    cr_expect_eq(slotctl("-p %d fix --yes", node_port(owner)), 1, "%s", slotctl_output);
    cr_expect(slotctl_printed("no keys were found for 1 of the slots"), "%s", slotctl_output);
}
