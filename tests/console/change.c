/* slotctl as a script uses it: the commands that change slots, roles and members. */
#include "common/slot.h"
#include "tests/support/scratch.h"
#include "tests/support/slotctl.h"
#include "tests/support/wait.h"
#include "tests/support/writer.h"
#include <signal.h>
#include <sys/wait.h>
#include <unistd.h>

TestSuite(console_change, .init = nodes_begin, .fini = nodes_end, .timeout = 180);

/* Where no client may get an error, no node may fail because the machine is busy for a moment. */
static const char patient[] = "cluster-node-timeout 15000\n";

/* Writes to the first slots, which are the ones that the tests move. */
static const struct writer_options first_slots = {
    .keys = 100, .slot_max = 99, .pause_us = 10000, .reply_ms = 10000
};

/* --- reshard --- */

static int64_t slots_of(const struct cluster *cluster, int node)
{
    int64_t count = -1;
    json_t *status = slotctl_status(cluster_first_port(cluster));
    size_t i;
    json_t *entry;
    json_array_foreach(json_object_get(status, "nodes"), i, entry)
    {
        if (strcmp(slotctl_json_text(entry, "id"), node_id(cluster->nodes[node])) == 0)
            count = json_integer_value(json_object_get(entry, "slot_count"));
    }
    json_decref(status);
    return count;
}

static void reshard_under_load(void)
{
    struct cluster *cluster = cluster_start(3, 1, "%s", patient);
    int port = cluster_first_port(cluster);
    cluster_fill(cluster, "key:", 3000);
    slotctl_wait_clean(cluster);
    int64_t before = slots_of(cluster, 2);
    struct writer *writer = writer_start(cluster, &first_slots);
    writer_wait_round(writer, 20000);

    cr_expect_eq(slotctl("-p %d reshard --to %s --slots 300", port, node_id(cluster->nodes[2])), 4);
    json_t *dry = slotctl_json(
        0, "-p %d reshard --to %s --slots 300 --dry-run", port, node_id(cluster->nodes[2]));
    cr_expect_eq(json_array_size(json_object_get(json_object_get(dry, "plan"), "steps")), 2);
    json_decref(dry);
    cr_expect_eq(slots_of(cluster, 2), before);

    cr_assert_eq(
        slotctl("-p %d reshard --to %s --slots 300 --yes", port, node_id(cluster->nodes[2])), 0,
        "%s", slotctl_output);
    cr_expect(slotctl_printed("300 slots with"), "%s", slotctl_output);
    cr_assert_eq(slotctl("-p %d wait ok --timeout 20", port), 0, "%s", slotctl_output);
    cr_expect_eq(slots_of(cluster, 2), before + 300);
    json_t *back = slotctl_json(0, "-p %d reshard --from %d --to %d --range 0-99,5461-5470 --yes",
        port, node_port(cluster->nodes[2]), port);
    cr_expect_str_eq(slotctl_json_text(back, "outcome"), "succeeded");
    json_decref(back);
    writer_wait_round(writer, 20000);
    writer_stop(writer);
    writer_expect_success(writer);
    writer_free(writer);
    cr_expect_eq(cluster_count_wrong(cluster, "key:", 3000), 0);
    slotctl_wait_clean(cluster);
}

TEST_BOTH(console_change, reshard_under_load, VARIANT_TEST)

static bool has_moved_some(const struct cluster *cluster)
{
    struct node *owner = cluster_owner_of_slot((struct cluster *)cluster, 10);
    return owner == cluster->nodes[2];
}

/* --- add, rebalance, remove --- */

static void add_rebalance_remove(void)
{
    struct cluster *cluster = cluster_start(3, 1, "%s", patient);
    int port = cluster_first_port(cluster);
    cluster_fill(cluster, "key:", 3000);
    slotctl_wait_clean(cluster);
    struct node *primary = node_start(
        "cluster-enabled yes\nmaxmemory 100gb\nmaxmemory-policy allkeys-lru\n%s", patient);
    struct node *replica = node_start(
        "cluster-enabled yes\nmaxmemory 100gb\nmaxmemory-policy allkeys-lru\n%s", patient);
    struct writer *writer = writer_start(cluster, &first_slots);
    int added = node_port(primary);
    cr_expect_eq(slotctl("-p %d rebalance", port), 0, "%s", slotctl_output);
    cr_expect(slotctl_printed("already balanced"), "%s", slotctl_output);
    cr_assert_eq(
        slotctl("-p %d add %s --yes", port, node_address(primary)), 0, "%s", slotctl_output);
    cr_assert_eq(slotctl("-p %d add %s --to %d --yes", port, node_address(replica), added), 0, "%s",
        slotctl_output);
    cr_assert_eq(
        slotctl("-p %d reshard --to %d --slots 60 --yes", port, added), 0, "%s", slotctl_output);
    slotctl_wait_clean(cluster);
    cr_expect_eq(slotctl("-p %d remove %d --yes", port, added), 1);
    cr_expect(slotctl_printed("rebalance --weight"), "%s", slotctl_output);

    cr_assert_eq(
        slotctl("-p %d rebalance --weight %d=0 --yes", port, added), 0, "%s", slotctl_output);
    for (int i = 0; i < 3; i++)
        cr_expect_geq(slots_of(cluster, i), SLOT_COUNT / 3);
    writer_wait_round(writer, 20000); /* a client that asks a removed node would get CLUSTERDOWN */
    struct node *removed[] = { replica, primary };
    for (int i = 0; i < 2; i++) {
        cr_assert_eq(
            slotctl("-p %d remove %d --yes", port, node_port(removed[i])), 0, "%s", slotctl_output);
        cr_expect_str_eq(
            info_field(node_text(removed[i], "CLUSTER INFO"), "cluster_known_nodes"), "1");
    }
    slotctl_wait_clean(cluster);
    cr_expect_str_eq(
        info_field(node_text(cluster->nodes[0], "CLUSTER INFO"), "cluster_known_nodes"), "6");
    writer_stop(writer);
    struct writer_report report = writer_report(writer);
    cr_expect_eq(report.errors, 0, "%ld errors, the first: %s", report.errors, report.first_error);
    cr_expect_eq(writer_count_lost(writer, INT64_MAX), 0);
    writer_free(writer);
    cr_expect_eq(cluster_count_wrong(cluster, "key:", 3000), 0);
}

TEST_BOTH(console_change, add_rebalance_remove)

/* The first node has most of the memory, and the plan knows how much each slot has. */
static void rebalance_by_bytes(void)
{
    enum { LARGE = 2000, KEYS = 1000 };
    struct cluster *cluster = cluster_start(3, 0, "%s", "");
    int port = cluster_first_port(cluster);
    cluster_fill(cluster, "key:", KEYS);
    for (int i = 0; i < KEYS; i++)
        if (slot_of_key(bytes_of(scratch_printf("large:%d", i))) < SLOT_COUNT / 3)
            node_text(cluster->nodes[0], "SETRANGE large:%d %d x", i, LARGE);
    slotctl_wait_clean(cluster);
    cr_expect_eq(slotctl("-p %d rebalance", port), 0);
    cr_expect(slotctl_printed("the slots are already balanced"), "%s", slotctl_output);

    json_t *done = slotctl_json(0, "-p %d rebalance --by bytes --threshold 5 --yes", port);
    json_t *node, *nodes = json_object_get(json_object_get(done, "plan"), "nodes");
    int64_t all = 0, most = 0;
    size_t i;
    json_array_foreach(nodes, i, node)
    {
        int64_t after = json_integer_value(json_object_get(node, "bytes_after"));
        most = after > most ? after : most;
        all += after;
    }
    json_decref(done);
    cr_expect_gt(all, KEYS / 4 * LARGE);
    cr_expect_lt(most, all * 2 / 5);
    cr_expect_eq(slotctl("-p %d rebalance --by bytes --threshold 10", port), 0);
    cr_expect(slotctl_printed("the bytes are already balanced"), "%s", slotctl_output);
    cr_expect_eq(cluster_count_wrong(cluster, "key:", KEYS), 0);

    unsigned slot = slot_of_key(BYTES("{x}"));
    struct node *owner = cluster_owner_of_slot(cluster, slot);
    for (int key = 0; key < 20; key++)
        node_text(owner, "SETRANGE {x}:%d %d x", key, LARGE);
    json_t *dry = slotctl_json(0, "-p %d reshard --to %d --range %u --dry-run", port,
        node_port(owner == cluster->nodes[1] ? cluster->nodes[2] : cluster->nodes[1]), slot);
    json_t *step = json_array_get(json_object_get(json_object_get(dry, "plan"), "steps"), 0);
    cr_expect_eq(json_integer_value(json_object_get(step, "keys")), 20);
    cr_expect_gt(json_integer_value(json_object_get(step, "bytes")), 20 * LARGE);
    cr_expect_lt(json_integer_value(json_object_get(step, "bytes")), 30 * LARGE);
    json_decref(dry);
}

TEST_BOTH(console_change, rebalance_by_bytes, LONG_TEST)

/* The other nodes forget a node that is down. */
Test(console_change, removes_a_node_that_is_down)
{
    struct cluster *cluster = cluster_start(3, 1, "%s", "");
    int port = cluster_first_port(cluster), dead = node_port(cluster->nodes[5]);
    slotctl_wait_clean(cluster);
    node_kill(cluster->nodes[5]);
    struct node *replacement = cluster_add_node(cluster, NULL);
    cr_assert_eq(slotctl("-p %d add %s --to %d --yes", port, node_address(replacement),
                     node_port(cluster->nodes[2])),
        0, "%s", slotctl_output);
    cr_assert_eq(slotctl("-p %d remove %d --yes", port, dead), 0, "%s", slotctl_output);
    slotctl_wait_clean(cluster);
    cr_expect_str_eq(
        info_field(node_text(cluster->nodes[0], "CLUSTER INFO"), "cluster_known_nodes"), "6");
}

/* --- interrupted reshards --- */

/* Starts a long reshard of slots 0-299, and sends it a signal in the middle. Returns its
 * status. */
static int interrupt_reshard(struct cluster *cluster, int signal_number)
{
    const char *output = scratch_path("reshard.out");
    cluster_fill(cluster, "key:", 8000);
    pid_t pid = slotctl_start(output,
        scratch_printf("-p %d %s reshard --to %s --range 0-299 --yes", cluster_first_port(cluster),
            slotctl_add_ballast(cluster, 250), node_id(cluster->nodes[2])));
    wait_until(30000, has_moved_some(cluster));
    int status;
    kill(pid, signal_number);
    waitpid(pid, &status, 0);
    cr_assert_eq(shell_run(SLOTCTL_LIMIT_MS, &slotctl_output, "cat %s", output), 0);
    return status;
}

Test(console_change, interrupt_cancels_cleanly)
{
    struct cluster *cluster = cluster_start(3, 0, "%s", "");
    int status = interrupt_reshard(cluster, SIGINT);
    cr_assert(WIFEXITED(status));
    cr_expect_eq(WEXITSTATUS(status), 1);
    cr_expect(slotctl_printed("cancelled after"), "%s", slotctl_output);
    cr_expect(slotctl_printed("to continue: slotctl"), "%s", slotctl_output);
    json_t *now = slotctl_status(cluster_first_port(cluster));
    cr_expect_eq(json_array_size(json_object_get(now, "slots_open")), 0, "%s", slotctl_output);
    cr_expect_eq(json_integer_value(json_object_get(now, "slots_served")), SLOT_COUNT);
    json_decref(now);
    cr_expect_eq(cluster_count_wrong(cluster, "key:", 8000), 0);
}

Test(console_change, plans_say_that_their_figures_are_averages)
{
    struct cluster *cluster = cluster_start(3, 0, "");
    int port = cluster_first_port(cluster);
    const char *plan = "-p %d %s reshard --to %d --slots 10 --dry-run";
    cluster_fill(cluster, "key:", 3000);
    for (int i = 0; i < 3; i++)
        node_expect(cluster->nodes[i], "OK",
            "ACL SETUSER ops on nopass +ping +info +cluster|nodes +cluster|info +config|get");
    cr_expect_eq(slotctl(plan, port, "--user ops", port), 0, "%s", slotctl_output);
    cr_expect(slotctl_printed("are averages"), "%s", slotctl_output);
    cr_expect_eq(slotctl(plan, port, "", port), 0, "%s", slotctl_output);
    cr_expect_not(slotctl_printed("are averages"), "%s", slotctl_output);
}

Test(console_change, killed_reshard_continues, LONG_TEST)
{
    struct cluster *cluster = cluster_start(3, 0, "%s", "");
    int64_t before = slots_of(cluster, 2);
    int status = interrupt_reshard(cluster, SIGKILL);
    cr_assert(WIFSIGNALED(status));
    cr_assert_eq(slotctl("-p %d reshard --to %s --range 0-299 --yes", cluster_first_port(cluster),
                     node_id(cluster->nodes[2])),
        0, "%s", slotctl_output);
    cr_assert_eq(slotctl("-p %d wait ok --timeout 20", cluster_first_port(cluster)), 0, "%s",
        slotctl_output);
    json_t *now = slotctl_status(cluster_first_port(cluster));
    cr_expect_eq(json_array_size(json_object_get(now, "slots_open")), 0, "%s", slotctl_output);
    json_decref(now);
    cr_expect_eq(slots_of(cluster, 2), before + 300);
    cr_expect_eq(cluster_count_wrong(cluster, "key:", 8000), 0);
}

/* Their DUMP payloads differ: the order of a hash table depends on the node, and the encoding on
 * the history and the directives. */
static void equal_collections_are_no_conflict(void)
{
    struct cluster *cluster = cluster_start(2, 0, "%s", "");
    struct node *source = cluster->nodes[0], *target = cluster->nodes[1];
    node_expect(target, "OK", "CLUSTER SETSLOT 0 IMPORTING %s", node_id(source));
    node_expect(target, "OK", "CONFIG SET zset-max-listpack-entries 500 list-max-listpack-size 7");
    for (int i = 0; i < 400; i++) {
        struct node *node = i < 200 ? source : target;
        int n = i < 200 ? i : 399 - i;
        node_expect(node, "OK", "ASKING");
        node_expect(node, "1", "SADD {06S}set member-%d", n);
        node_expect(node, "OK", "ASKING");
        node_expect(node, "1", "HSET {06S}hash %d %d", n, n + (i == 200));
        node_expect(node, "OK", "ASKING");
        node_expect(node, "1", "ZADD {06S}zset %d.5 member-%d", n, n);
        node_expect(node, "OK", "ASKING");
        node_expect(node, "*", "%s {06S}list %d", i < 200 ? "RPUSH" : "LPUSH", n);
    }
    const char *reshard =
        scratch_printf("-p %d reshard --to %s --range 0 --yes", node_port(source), node_id(target));
    cr_expect(slotctl("%s", reshard) == 1 && slotctl_printed("values for \"{06S}hash\";"), "%s",
        slotctl_output);
    node_expect(source, "0", "HSET {06S}hash 199 200");
    cr_expect_eq(slotctl("%s", reshard), 0, "%s", slotctl_output);
}

TEST_BOTH(console_change, equal_collections_are_no_conflict, CASE_TEST)

static void set_on_both(
    struct node *source, struct node *target, const char *key, const char *own, const char *its)
{
    node_expect(source, "OK", scratch_printf("SET %s %s", key, own));
    node_expect(target, "OK", "CLUSTER SETSLOT %u IMPORTING %s", slot_of_key(bytes_of(key)),
        node_id(source));
    node_expect(source, "OK", "CLUSTER SETSLOT %u MIGRATING %s", slot_of_key(bytes_of(key)),
        node_id(target));
    node_expect(target, "OK", "ASKING");
    node_expect(target, "OK", scratch_printf("SET %s %s", key, its));
}

/* The keys are in slots 0, 3300 and 7365. */
Test(console_change, fix_overwrites_only_the_slots_that_are_accepted, CASE_TEST)
{
    struct cluster *cluster = cluster_start(2, 0, "%s", "");
    struct node *source = cluster->nodes[0], *target = cluster->nodes[1];
    int port = node_port(source);
    set_on_both(source, target, "06S", "old", "new");
    set_on_both(source, target, "b", "same EX 1000", "same");
    set_on_both(source, target, "c", "same", "same EX 1000");
    cr_expect_eq(
        slotctl("-p %d --yes reshard --to %d --slots 1 --replace", port, node_port(target)), 2,
        "%s", slotctl_output);
    cr_expect_eq(slotctl("-p %d --yes fix slots-open --range 0,7365 --accept-loss 0-3300", port), 1,
        "%s", slotctl_output);
    cr_expect(slotctl_printed("\"b\"; --accept-loss 3300 overwrites them"), "%s", slotctl_output);
    node_expect(target, "old", "GET 06S");
    node_expect(source, "1", "DEL b");
    cr_expect_eq(slotctl("-p %d --yes fix slots-open", port), 0, "%s", slotctl_output);
    node_expect(target, "-1", "TTL b");
    node_expect(target, "-1", "TTL c");
}

/* Slot 0 moves in one direction, and slot 15495 in the other. */
Test(console_change, fix_reaches_the_accepted_conflict_of_any_finding, CASE_TEST)
{
    struct cluster *cluster = cluster_start(2, 0, "%s", "");
    struct node *first = cluster->nodes[0], *second = cluster->nodes[1];
    int port = node_port(first);
    set_on_both(first, second, "06S", "old", "new");
    set_on_both(second, first, "a", "old", "new");
    cr_expect_eq(
        slotctl("-p %d --yes fix slots-open --accept-loss 15495", port), 1, "%s", slotctl_output);
    node_expect(first, "old", "GET a");
    cr_expect_eq(
        slotctl("-p %d --yes fix slots-open --accept-loss 0", port), 0, "%s", slotctl_output);
    cr_expect(slotctl_printed("keys may have been lost"), "%s", slotctl_output);
}

Test(console_change, existing_keys_are_overwritten_only_with_replace)
{
    enum { MORE = 120 };
    struct cluster *cluster = cluster_start(3, 0, "%s", "");
    unsigned slot = slot_of_key(BYTES("{x}:key"));
    struct node *source = cluster_owner_of_slot(cluster, slot);
    struct node *target = source == cluster->nodes[2] ? cluster->nodes[1] : cluster->nodes[2];
    node_expect(source, "OK", "SET {x}:key source");
    node_expect(target, "OK", "CLUSTER SETSLOT %u IMPORTING %s", slot, node_id(source));
    for (int i = 0; i < MORE; i++) { /* more than fit in one MIGRATE */
        node_expect(source, "OK", "SET {x}:%d source", i);
        node_expect(target, "OK", "ASKING");
        node_expect(target, "OK", "SET {x}:%d target", i);
    }
    node_expect(target, "OK", "ASKING");
    node_expect(target, "OK", "SET {x}:key target");

    cr_expect_eq(slotctl("-p %d reshard --to %s --range %u --yes", cluster_first_port(cluster),
                     node_id(target), slot),
        1);
    cr_expect(slotctl_printed("\"{x}:key\""), "it names the key: %s", slotctl_output);
    for (int i = 0; i < MORE; i++)
        cr_expect(
            slotctl_printed(scratch_printf("a different value for \"{x}:%d\"\n", i)), "%d", i);
    cr_expect(slotctl_printed("--replace"), "%s", slotctl_output);
    cr_expect(slotctl_printed("is open"), "%s", slotctl_output);
    cr_expect_eq(slotctl("-p %d check", cluster_first_port(cluster)), 5);
    cr_expect(slotctl_printed("open"), "%s", slotctl_output);
    cr_expect(slotctl_printed("fix slots-open"), "%s", slotctl_output);
    cr_expect_eq(slotctl("-p %d fix slots-open --yes", cluster_first_port(cluster)), 1);
    cr_expect(slotctl_printed(scratch_printf("--accept-loss %u overwrites them", slot)), "%s",
        slotctl_output);
    node_expect(source, "source", "GET {x}:key");
    cr_expect_eq(slotctl("-p %d reshard --to %s --range %u --replace --yes",
                     cluster_first_port(cluster), node_id(target), slot),
        0, "%s", slotctl_output);
    cr_expect(slotctl_printed("\"{x}:key\", which will be overwritten"), "%s", slotctl_output);
    for (int i = 0; i < MORE; i++)
        cr_expect(
            slotctl_printed(scratch_printf("\"{x}:%d\", which will be overwritten", i)), "%d", i);
    node_expect(target, "source", "GET {x}:key");
}

/* Runs the command that check names for open slots. code: the exit code of check. */
static void repair_as_check_says(const struct cluster *cluster, int code)
{
    size_t i;
    json_t *finding, *check = slotctl_json(code, "-p %d check", cluster_first_port(cluster));
    const char *repair = NULL;
    json_array_foreach(json_object_get(check, "findings"), i, finding)
    {
        if (strcmp(slotctl_json_text(finding, "kind"), "slots-open") == 0)
            repair = scratch_printf("%s", slotctl_json_text(finding, "repair"));
    }
    json_decref(check);
    cr_assert_not_null(repair, "%s", slotctl_output);
    cr_assert_eq(strncmp(repair, "slotctl ", 8), 0, "%s", repair);
    cr_assert_eq(slotctl("%s --yes", repair + 8), 0, "%s: %s", repair, slotctl_output);
}

/* The target of an interrupted move, where some keys have arrived, becomes a replica. */
static void open_slot_survives_failover(void)
{
    enum { KEYS = 40, ARRIVED = 15 };
    struct cluster *cluster = cluster_start(3, 1, "%s", "");
    unsigned slot = slot_of_key(BYTES("{x}"));
    struct node *source = cluster_owner_of_slot(cluster, slot);
    struct node *target = source == cluster->nodes[1] ? cluster->nodes[2] : cluster->nodes[1];
    struct node *other = cluster->nodes[0] == source ? cluster->nodes[3 - 1] : cluster->nodes[0];
    slotctl_wait_clean(cluster);
    for (int i = 0; i < KEYS; i++)
        node_expect(source, "OK", "SET {x}:%d %d", i, i);
    node_expect(target, "OK", "CLUSTER SETSLOT %u IMPORTING %s", slot, node_id(source));
    node_expect(source, "OK", "CLUSTER SETSLOT %u MIGRATING %s", slot, node_id(target));
    for (int i = 0; i < ARRIVED; i++)
        node_expect(source, "OK", "MIGRATE 127.0.0.1 %d {x}:%d 0 5000", node_port(target), i);
    struct node *successor = cluster_replica_of(cluster, target);
    cr_assert_eq(
        slotctl("-p %d rolling --yes true", cluster_first_port(cluster)), 1, "%s", slotctl_output);
    cr_expect(slotctl_printed("is one end of its move"), "%s", slotctl_output);
    wait_until(20000, node_info_number(successor, "slave_repl_offset") >=
                          node_info_number(target, "master_repl_offset"));
    bool knows_move = strstr(node_text(successor, "CLUSTER NODES"), "-<-") != NULL;
    const char *failover = scratch_printf(
        "-p %d failover %d --yes", cluster_first_port(cluster), node_port(successor));
    cr_assert_eq(slotctl("%s", failover), knows_move ? 0 : 1, "%s", slotctl_output);
    if (!knows_move)
        cr_assert_eq(slotctl("%s --force", failover), 0, "%s", slotctl_output);
    cr_expect_eq(slotctl("-p %d reshard --to %d --range %u --dry-run", cluster_first_port(cluster),
                     node_port(other), slot),
        0, "%s", slotctl_output);
    cr_expect(slotctl_printed(scratch_printf(" %d, continuing", node_port(successor))),
        "it arrives there first: %s", slotctl_output);

    repair_as_check_says(cluster, knows_move ? 5 : 1);
    cr_expect_eq(cluster_owner_of_slot(cluster, slot), successor);
    for (int i = 0; i < KEYS; i++)
        node_expect(successor, scratch_printf("%d", i), "GET {x}:%d", i);
    slotctl_wait_clean(cluster);
}

TEST_BOTH(console_change, open_slot_survives_failover, VARIANT_TEST)

/* Some keys of two open slots are at the target already. The plans know how many keys are where. */
static void open_slots_are_finished_or_given_back(void)
{
    enum { KEYS = 40, ARRIVED = 15 };
    static const char *const tags[] = { "{a}", "{b}" };
    struct cluster *cluster = cluster_start(3, 0, "");
    struct node *source[2], *target[2];
    int port = cluster_first_port(cluster);
    for (int i = 0; i < 2; i++) {
        unsigned slot = slot_of_key(bytes_of(tags[i]));
        source[i] = cluster_owner_of_slot(cluster, slot);
        target[i] = source[i] == cluster->nodes[0] ? cluster->nodes[1] : cluster->nodes[0];
        for (int key = 0; key < KEYS; key++)
            node_expect(source[i], "OK", "SET %s:%d %d", tags[i], key, key);
        node_expect(target[i], "OK", "CLUSTER SETSLOT %u IMPORTING %s", slot, node_id(source[i]));
        node_expect(source[i], "OK", "CLUSTER SETSLOT %u MIGRATING %s", slot, node_id(target[i]));
        for (int key = 0; key < ARRIVED; key++)
            node_expect(source[i], "OK", "MIGRATE 127.0.0.1 %d %s:%d 0 5000", node_port(target[i]),
                tags[i], key);
    }
    for (int i = 0; i < 2; i++) {
        unsigned slot = slot_of_key(bytes_of(tags[i]));
        struct node *to = i == 0 ? source[i] : target[i];
        cr_assert_eq(slotctl("-p %d reshard --to %d --range %u --yes", port, node_port(to), slot),
            0, "%s", slotctl_output);
        cr_expect(slotctl_printed("(25 keys, about"), "what is left: %s", slotctl_output);
        cr_expect(i == 1 || slotctl_printed("(40 keys, about"), "all go back: %s", slotctl_output);
        cr_expect_eq(cluster_owner_of_slot(cluster, slot), to);
        for (int key = 0; key < KEYS; key++)
            node_expect(to, scratch_printf("%d", key), "GET %s:%d", tags[i], key);
    }
    json_t *now = slotctl_status(port);
    cr_expect_eq(json_array_size(json_object_get(now, "slots_open")), 0, "%s", slotctl_output);
    json_decref(now);
}

TEST_BOTH(console_change, open_slots_are_finished_or_given_back)

/* The target of an interrupted move is lost. It had no keys yet, which slotctl can't know. */
Test(console_change, slot_whose_target_is_gone_goes_elsewhere)
{
    struct cluster *cluster = cluster_start(3, 0, "cluster-require-full-coverage no\n");
    unsigned slot = slot_of_key(BYTES("{x}"));
    struct node *source = cluster_owner_of_slot(cluster, slot);
    struct node *gone = source == cluster->nodes[1] ? cluster->nodes[2] : cluster->nodes[1];
    struct node *other = NULL;
    for (int i = 0; i < 3; i++) {
        other =
            cluster->nodes[i] != source && cluster->nodes[i] != gone ? cluster->nodes[i] : other;
    }
    node_expect(source, "OK", "SET {x}:1 one");
    node_expect(gone, "OK", "CLUSTER SETSLOT %u IMPORTING %s", slot, node_id(source));
    node_expect(source, "OK", "CLUSTER SETSLOT %u MIGRATING %s", slot, node_id(gone));
    node_kill(gone);
    const char *reshard = scratch_printf(
        "-p %d reshard --to %d --range %u --yes", node_port(source), node_port(other), slot);
    cr_expect_eq(slotctl("%s", reshard), 1, "%s", slotctl_output);
    slotctl("-p %d fix slots-open --accept-loss %u --yes", node_port(source), slot);
    cr_expect(slotctl_printed("roll back the move of "), "%s", slotctl_output);
    cr_expect_eq(slotctl("%s", reshard), 0, "%s", slotctl_output);
    node_expect(other, "one", "GET {x}:1");
    json_t *now = slotctl_status(node_port(source));
    cr_expect_eq(json_array_size(json_object_get(now, "slots_open")), 0, "%s", slotctl_output);
    json_decref(now);
}

/* The command that slotctl has suggested for resuming, without "slotctl". */
static const char *continuation(void)
{
    static const char before[] = "to continue: slotctl ";
    const char *start = strstr(slotctl_output, before);
    cr_assert_not_null(start, "%s", slotctl_output);
    start += strlen(before);
    return scratch_printf("%.*s", (int)strcspn(start, "\n"), start);
}

/* If a Redis target was replaced, slotctl may be unable to tell that its successor has all keys. */
static bool finishes(const char *command)
{
    return slotctl("%s --yes", command) == 0 ||
           (!server_is_slotd() &&
               slotctl_printed("has been finished, but keys may have been lost"));
}

/* Begins to move slots 0 to 299 to the third primary, and returns when some have moved. `port`: the
 * node that slotctl asks first. */
static pid_t begin_reshard(struct cluster *cluster, int port)
{
    cluster_fill(cluster, "key:", 8000);
    const char *rate = slotctl_add_ballast(cluster, 250);
    slotctl_wait_clean(cluster);
    pid_t pid = slotctl_start(
        scratch_path("reshard.out"), scratch_printf("-p %d %s reshard --to %s --range 0-299 --yes",
                                         port, rate, node_id(cluster->nodes[2])));
    wait_until(30000, has_moved_some(cluster));
    return pid;
}

/* Waits for its end, and returns the exit code. slotctl_output has what it has printed. */
static int end_reshard(pid_t pid)
{
    int status;
    waitpid(pid, &status, 0);
    cr_assert_eq(
        shell_run(SLOTCTL_LIMIT_MS, &slotctl_output, "cat %s/reshard.out", scratch_folder()), 0);
    cr_assert(WIFEXITED(status), "0x%x: %s", status, slotctl_output);
    return WEXITSTATUS(status);
}

/* The source and the target fail in the middle, so the command to continue has to begin at another
 * node. */
static void reshard_whose_nodes_both_die(void)
{
    struct cluster *cluster = cluster_start(5, 1, "cluster-node-timeout 3000\n");
    struct node *source = cluster->nodes[0], *target = cluster->nodes[2];
    struct node *successor = cluster_replica_of(cluster, target);
    int other = node_port(cluster->nodes[1]);
    pid_t pid = begin_reshard(cluster, other);
    /* If only the source's replica had heard of a slot's new owner, neither replica would claim
     * it. */
    kill(pid, SIGSTOP);
    wait_until(30000, cluster_agrees_on_owners(cluster));
    node_kill(target);
    node_kill(source);
    kill(pid, SIGCONT);
    end_reshard(pid);
    const char *command = continuation();
    wait_until(60000, slotctl("-p %d wait ok --timeout 20", other) == 0);
    cr_assert(finishes(command), "%s: %s", command, slotctl_output);
    cr_expect_eq(cluster_owner_of_slot(cluster, 299), successor);
}

TEST_BOTH(console_change, reshard_whose_nodes_both_die, LONG_TEST)

/* The target fails in the middle, and its replica takes over. Following the messages must finish
 * the reshard. */
Test(console_change, reshard_whose_target_dies, LONG_TEST)
{
    struct cluster *cluster = cluster_start(3, 1, "cluster-node-timeout 3000\n");
    int port = cluster_first_port(cluster);
    struct node *target = cluster->nodes[2];
    struct node *successor = cluster_replica_of(cluster, target);
    pid_t pid = begin_reshard(cluster, port);
    node_kill(target);
    cr_expect_eq(end_reshard(pid), 1, "%s", slotctl_output);
    cr_expect(slotctl_printed("of 300 slots were moved"), "%s", slotctl_output);
    cr_expect_not_null(strstr(continuation(), " resume 1"), "%s", slotctl_output);
    wait_until(30000, strcmp(node_role(successor), "master") == 0);
    wait_until(30000, slotctl("-p %d wait ok --timeout 20", port) == 0);

    cr_assert_eq(slotctl("-p %d resume 1 --yes", port), 0, "%s", slotctl_output);
    cr_expect_eq(cluster_owner_of_slot(cluster, 299), successor);
    json_t *now = slotctl_status(port);
    cr_expect_eq(json_array_size(json_object_get(now, "slots_open")), 0, "%s", slotctl_output);
    json_decref(now);
    cr_expect_eq(cluster_count_wrong(cluster, "key:", 8000), 0);
}

/* A redis-server that was replaced while it hung may still execute a SETSLOT NODE, and then claims
 * that slot with a new epoch. Or it keeps a slot that its successor hadn't heard of. The operation
 * can then only be resumed after a repair, which may have to merge the successor's copy of a slot. */
static bool resumes(const char *command, int port, struct node *target, long epoch)
{
    if (finishes(command))
        return true;
    if (!server_is_slotd() &&
        (slotctl_printed("first run slotctl check") ||
            node_log_has(target, scratch_printf("New configEpoch set to %ld", epoch + 1))))
        slotctl("-p %d fix --yes --merge all", port);
    return false;
}

/* A redis-server can do nothing else while it waits for the target. The others must not mark it as
 * failed, too. */
static void reshard_whose_target_hangs(void)
{
    struct cluster *cluster =
        cluster_start(3, 1, "cluster-node-timeout 5000\nrepl-diskless-sync-delay 0\n");
    struct node *source = cluster->nodes[0], *target = cluster->nodes[2];
    int port = node_port(cluster->nodes[1]);
    pid_t pid = begin_reshard(cluster, port);
    node_pause(target);
    wait_until(120000, slotctl_has_ended(pid));
    cr_expect_eq(end_reshard(pid), 1, "%s", slotctl_output);
    const char *command = continuation();
    cr_expect_str_eq(node_role(source), "master");
    static const char field[] = "cluster_current_epoch:";
    long epoch = atol(strstr(node_text(source, "CLUSTER INFO"), field) + strlen(field));
    node_resume(target);
    /* It may have been replaced, and take a moment to hear that. */
    cr_assert(wait_for(60000, resumes(command, port, target, epoch)), "%s", slotctl_output);
    cr_expect_eq(cluster_count_wrong(cluster, "key:", 8000), 0);
    wait_until(30000,
        cluster_owner_of_slot(cluster, 299) == cluster_owner_of_slot(cluster, SLOT_COUNT - 1));
}

TEST_BOTH(console_change, reshard_whose_target_hangs, LONG_TEST)

/* The source hangs in a MIGRATE, is replaced, and then completes it with an outdated value. */
Test(console_change, reshard_whose_source_is_replaced, LONG_TEST)
{
    setenv("SERVER", "redis-server", 1);
    struct cluster *cluster = cluster_start(2, 1, "%s", patient);
    struct node *source = cluster->nodes[0], *target = cluster->nodes[1];
    struct node *successor = cluster_replica_of(cluster, source);
    const char *key = cluster_find_key(cluster, source);
    node_expect(source, "OK", "SET %s old", key);
    wait_until(30000, node_integer(successor, "DBSIZE") == 1);
    node_expect(target, "OK", "CLIENT PAUSE 120000 WRITE");
    pid_t pid = slotctl_start(scratch_path("reshard.out"),
        scratch_printf("-p %d reshard --to %s --range %u --yes", node_port(target), node_id(target),
            slot_of_key(bytes_of(key))));
    wait_until(30000, strstr(node_text(target, "CLIENT LIST"), "cmd=restore-asking") != NULL);
    node_pause(source);
    node_expect(target, "OK", "CLIENT UNPAUSE");
    node_expect(successor, "OK", "CLUSTER FAILOVER TAKEOVER");
    wait_until(30000, cluster_sees(target, successor, "master"));
    wait_until(30000, strcmp(node_text(successor, "SET %s new", key), "OK") == 0);
    node_resume(source);
    cr_expect_eq(end_reshard(pid), 1, "%s", slotctl_output);
    node_expect(successor, "new", "GET %s", key);
}

/* The target misses the failover for the slots that it is importing, and is down until it knows an
 * owner for all of them. */
Test(console_change, reshard_continues_after_a_failover_of_its_source, LONG_TEST)
{
    setenv("SERVER", "redis-server", 1);
    struct cluster *cluster = cluster_start(2, 1, "%s", patient);
    struct node *source = cluster->nodes[0], *target = cluster->nodes[1];
    struct node *successor = cluster_replica_of(cluster, source);
    const char *key = cluster_find_key(cluster, source);
    unsigned slot = slot_of_key(bytes_of(key));
    node_expect(source, "OK", "SET %s v", key);
    wait_until(30000, node_integer(successor, "DBSIZE") == 1);
    for (unsigned s = slot; s <= slot + 1; s++)
        node_expect(target, "OK", "CLUSTER SETSLOT %u IMPORTING %s", s, node_id(source));
    node_expect(successor, "OK", "CLUSTER FAILOVER TAKEOVER");
    wait_until(30000, strstr(node_text(target, "CLUSTER INFO"), "cluster_state:fail") != NULL);
    wait_until(30000, node_has_role(source, "slave"));
    cr_expect_eq(slotctl("-p %d reshard --to %d --range %u-%u --yes", node_port(successor),
                     node_port(target), slot, slot + 1),
        0, "%s", slotctl_output);
    node_expect(target, "v", "GET %s", key);
}

/* Another primary dies meanwhile, and its replica takes over. */
Test(console_change, reshard_outlives_another_primary, LONG_TEST)
{
    struct cluster *cluster = cluster_start(3, 1, "cluster-node-timeout 3000\n");
    pid_t pid = begin_reshard(cluster, cluster_first_port(cluster));
    node_kill(cluster->nodes[1]);
    cr_expect_eq(end_reshard(pid), 0, "%s", slotctl_output);
    cr_expect_eq(cluster_owner_of_slot(cluster, 299), cluster->nodes[2]);
    cluster_wait_ok(cluster, 30000);
    cr_expect_eq(cluster_count_wrong(cluster, "key:", 8000), 0);
}

/* --- failover, wait --- */

static void failover_and_wait(void)
{
    struct cluster *cluster = cluster_start(3, 1, "%s", "");
    int port = cluster_first_port(cluster);
    struct node *primary = cluster->nodes[0], *replica;
    slotctl_wait_clean(cluster);
    replica = cluster_replica_of(cluster, primary);
    cr_assert_not_null(replica);
    cr_expect_eq(slotctl("-p %d failover %d", port, port), 4, "%s", slotctl_output);
    cr_expect_eq(slotctl("-p %d failover %d --force --dry-run", port, node_port(replica)), 0);
    cr_expect(slotctl_printed("without --force nothing would be lost"), "%s", slotctl_output);
    cr_assert_eq(slotctl("-p %d failover %d --yes", port, port), 0, "%s", slotctl_output);
    cr_expect_str_eq(node_role(replica), "master");
    cr_expect_str_eq(node_role(primary), "slave");
    cr_expect(slotctl_printed("is primary after"), "%s", slotctl_output);

    /* The old primary can't take over from a node to which it has never connected. */
    cr_expect_eq(slotctl("-p %d wait synced", port), 0, "%s", slotctl_output);
    node_kill(replica); /* the new primary */
    cr_expect_eq(slotctl("-p %d wait ok --timeout 40", port), 0, "%s", slotctl_output);
    wait_until(20000, strcmp(node_role(primary), "master") == 0);
    json_t *check = slotctl_json(5, "-p %d check", port);
    cr_expect_gt(json_integer_value(json_object_get(check, "warnings")) +
                     json_integer_value(json_object_get(check, "problems")),
        0);
    json_decref(check);
    cr_expect_eq(slotctl("-p %d failover %d --yes", port, port), 1);
    cr_expect(slotctl_printed("no reachable replica"), "%s", slotctl_output);
}

TEST_BOTH(console_change, failover_and_wait)
