/* Operations that run at the same time, from several machines, of slotctl and of redis-cli. Each
 * may wait for another or refuse, but none may lose a key, or leave the cluster damaged.
 *
 * What loses keys is a node that gives slots away while it receives others: see
 * console/operation/step_move_crossing.c. slotd itself prevents that (server/cluster/ownership.c),
 * Redis and Valkey don't; so the same is tried with redis-server. */
#include "common/slot.h"
#include "tests/support/expect_finding.h"
#include "tests/support/file.h"
#include "tests/support/scratch.h"
#include "tests/support/slotctl.h"
#include "tests/support/wait.h"
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/wait.h>

TestSuite(console_at_once, .init = nodes_begin, .fini = nodes_end, .timeout = 3600);

enum { KEYS = 6000, COMMANDS = 3, LIMIT_MS = 200000 };

/* Lines of bash. $A, $B and $C are the ports of three primaries, $R that of a replica of A, and
 * $NEW that of an empty node. */
struct at_once {
    const char *name, *commands[COMMANDS]; /* the last may be NULL */
    bool may_refuse;                       /* some of them may end with an error */
};

static const struct at_once crossing = { "a ring of moves",
    { "slotctl reshard --to $B --range 0-199 --yes",
        "slotctl reshard --to $C --range 5461-5660 --yes",
        "slotctl reshard --to $A --range 10923-11122 --yes" },
    false };

static const struct at_once others[] = {
    { "two moves to one target",
        { "slotctl reshard --to $B --range 0-399 --yes",
            "wait_for_moves; slotctl reshard --to $B --range 16000-16009 --yes" },
        false },
    { "two rebalances",
        { "slotctl rebalance --weight $B=1.1 --yes",
            "wait_for_moves; slotctl rebalance --weight $A=1.1 --yes" },
        true },
    { "a reshard and a rebalance",
        { "slotctl reshard --to $B --range 0-199 --yes",
            "wait_for_moves; slotctl rebalance --weight $C=1.05 --yes" },
        true },
    { "slotctl and redis-cli",
        { "slotctl reshard --to $B --range 0-199 --yes",
            "redis-cli --cluster reshard 127.0.0.1:$A --cluster-from $B_ID --cluster-to $C_ID "
            "--cluster-slots 200 --cluster-yes" },
        true },
    { "a reshard and a failover of its source",
        { "slotctl reshard --to $B --range 0-199 --yes",
            "wait_for_moves; slotctl failover $R --yes" },
        true },
    { "a reshard and a new primary",
        { "slotctl reshard --to $B --range 0-199 --yes",
            "slotctl add 127.0.0.1:$NEW --yes && slotctl rebalance --weight $NEW=0.05 --yes" },
        true },
    { "a reshard to a node that is removed",
        { "slotctl reshard --to $B --range 0-199 --yes",
            "slotctl rebalance --weight $B=0 --yes && slotctl remove $B --yes" },
        true },
    { "a reshard and a repair",
        { "slotctl reshard --to $B --range 0-199 --yes", "slotctl fix --yes" }, true },
};

/* Of each kind of operation, one that runs first and one that crosses it. */
static const char *const kinds[][2] = {
    { "slotctl reshard --to $B --range 0-199 --yes",
        "slotctl reshard --to $C --range 5461-5660 --yes" },
    { "slotctl rebalance --weight $B=1.1 --yes", "slotctl rebalance --weight $A=1.1 --yes" },
    { "slotctl failover $R --yes", "slotctl failover $A --yes" },
    { "slotctl add 127.0.0.1:$NEW --yes", "slotctl add 127.0.0.1:$NEW --to $A --yes" },
    { "slotctl remove $R --yes", "slotctl remove $R --yes" },
    { "slotctl fix --yes", "slotctl fix --yes" }, /* see open_last_slot */
    /* Two of these that cross lose keys of Redis and Valkey, without slotctl. */
    { "redis-cli --cluster reshard 127.0.0.1:$A --cluster-from $B_ID --cluster-to $C_ID "
      "--cluster-slots 200 --cluster-yes",
        "redis-cli --cluster reshard 127.0.0.1:$A --cluster-from $C_ID --cluster-to $A_ID "
        "--cluster-slots 200 --cluster-yes" },
};

/* wait_for_moves returns when slots begin to arrive at B, or the first command has ended. */
static const char shell_functions[] =
    "slots_of_b() { redis-cli -p $B cluster nodes | grep myself | cut -d' ' -f9-; }; "
    "before=$(slots_of_b); rm -f at_once.*; "
    "wait_for_moves() { until [ \"$(slots_of_b)\" != \"$before\" ] || grep -qs ^exit at_once.0; "
    "do sleep 0.02; done; }; ";

static void set_port(const char *name, const struct node *node)
{
    setenv(name, scratch_printf("%d", node_port(node)), 1);
}

/* hosts: the number of simulated machines. Commands on one machine see each other's files. */
static void run_at_once(struct cluster *cluster, const struct at_once *test, int hosts)
{
    char line[4000];
    int len = snprintf(line, sizeof line, "slotctl() { '%s' -h 127.0.0.1 -p $C \"$@\"; }; %s",
        console_path(), shell_functions);
    for (int i = 0; i < COMMANDS && test->commands[i] != NULL; i++)
        len += snprintf(line + len, sizeof line - (size_t)len,
            "(export XDG_STATE_HOME=%s/host%d; %s; echo exit $?) > at_once.%d 2>&1 & ",
            scratch_folder(), i % hosts, test->commands[i], i);
    set_port("A", cluster->nodes[0]);
    set_port("B", cluster->nodes[1]);
    set_port("C", cluster->nodes[2]);
    setenv("A_ID", node_id(cluster->nodes[0]), 1);
    setenv("B_ID", node_id(cluster->nodes[1]), 1);
    setenv("C_ID", node_id(cluster->nodes[2]), 1);
    cr_expect_eq(
        shell_run(LIMIT_MS, &slotctl_output, "%s wait; grep -hv Moving at_once.*", line), 0);
    const char *report = slotctl_output;
    if (test->may_refuse) {
        cr_expect_null(strstr(report, "are lost"), "%s: %s", test->name, report);
        /* Two changes of one node that begin at the same instant may both give way. */
        cr_expect(getenv("EVERY_CASE") == NULL || strstr(report, "\nexit 0\n") != NULL ||
                      strstr(report, "is changing this node: try again") != NULL,
            "%s: all have refused: %s", test->name, report);
        slotctl("-p %d fix --yes", cluster_first_port(cluster));
        report = scratch_printf("%s%s", report, slotctl_output);
        cr_expect_not(slotctl_printed("no owner"), "%s: %s", test->name, report);
    } else {
        for (int i = 0; i < COMMANDS && test->commands[i] != NULL; i++)
            cr_expect_not_null(
                strstr(
                    file_read(scratch_path(scratch_printf("at_once.%d", i)), NULL), "\nexit 0\n"),
                "%s: %s", test->name, report);
    }
    cr_expect_eq(cluster_count_wrong(cluster, "key:", KEYS), 0, "%s: %s", test->name, report);
    cr_expect_eq(cluster_count_keys(cluster), KEYS, "%s: %s", test->name, report);
    slotctl("-p %d check", cluster_first_port(cluster)); /* it may warn of a new primary */
    cr_expect(slotctl_printed(" 0 problems"), "%s: %s%s", test->name, report, slotctl_output);
}

static void moves_in_a_ring_lose_nothing(void)
{
    struct cluster *cluster = cluster_start(3, 0, "");
    cluster_fill(cluster, "key:", KEYS);
    run_at_once(cluster, &crossing, COMMANDS);
    for (int i = 0; i < COMMANDS; i++) /* each node has given its first slots to the next one */
        cr_expect_eq(cluster_owner_of_slot(cluster, 5461u * (unsigned)i + 100),
            cluster->nodes[(i + 1) % COMMANDS]);
}

TEST_BOTH(console_at_once, moves_in_a_ring_lose_nothing, VARIANT_TEST)
TEST_PEERS(console_at_once, moves_in_a_ring_lose_nothing)

Test(console_at_once, atomic_moves_in_a_ring_lose_nothing, VARIANT_TEST)
{
    setenv("SLOTCTL_MOVE_METHOD", "atomic", 1);
    moves_in_a_ring_lose_nothing();
}

Test(console_at_once, atomic_moves_of_redis_and_valkey_in_a_ring_lose_nothing, LONG_TEST)
{
    static const char *const peers[] = { "redis-8.6", "valkey" };
    setenv("SLOTCTL_MOVE_METHOD", "atomic", 1);
    for (size_t i = 0; i < sizeof peers / sizeof *peers; i++) {
        setenv("SERVER", node_find_peer(peers[i]), 1);
        moves_in_a_ring_lose_nothing();
        nodes_end();
        nodes_begin();
    }
}

/* B gives slots away while it receives others. */
Test(console_at_once, two_reshards_from_one_host_lose_nothing_on_redis_8_6, LONG_TEST)
{
    const struct at_once pair = { "two reshards", { crossing.commands[0], crossing.commands[1] } };
    setenv("SERVER", node_find_peer("redis-8.6"), 1);
    setenv("SLOTCTL_MOVE_METHOD", "keys", 1);
    struct cluster *cluster = cluster_start(3, 0, "");
    cluster_fill(cluster, "key:", KEYS);
    run_at_once(cluster, &pair, 1);
}

static void simultaneous_rebalances_lose_nothing(void)
{
    static const struct at_once pair = { "two rebalances from two hosts",
        { "slotctl --move-method atomic rebalance --weight $B=1.1 --yes",
            "slotctl --move-method atomic rebalance --weight $A=1.1 --yes" },
        true };
    struct cluster *cluster = cluster_start(3, 0, "");
    cluster_fill(cluster, "key:", KEYS);
    run_at_once(cluster, &pair, 2);
    cr_expect_not_null(strstr(scratch_printf("%s%s", file_read(scratch_path("at_once.0"), NULL),
                                  file_read(scratch_path("at_once.1"), NULL)),
                           "\nexit 0\n"),
        "neither has succeeded");
}

TEST_BOTH(console_at_once, simultaneous_rebalances_lose_nothing, CASE_TEST)

/* The name of a connection shows that another slotctl is moving slots to the node. */
Test(console_at_once, a_failover_of_redis_and_a_move_exclude_each_other, CASE_TEST)
{
    setenv("SERVER", "redis-server", 1);
    struct cluster *cluster = cluster_start(2, 1, "%s", "repl-diskless-sync-delay 0\n");
    struct node *source = cluster->nodes[0];
    const char *output = scratch_path("reshard.out");
    int port = node_port(cluster->nodes[1]);
    slotctl_wait_clean(cluster);
    node_expect(source, "OK", "CLIENT SETNAME slotctl:elsewhere:1:100-199");
    cr_expect(slotctl("-p %d --yes failover %d", port, node_port(source)) == 1 &&
                  slotctl_printed("another slotctl is moving slots"),
        "%s", slotctl_output);
    node_expect(source, "OK", "CLIENT SETNAME slotctl-hands-over");
    cr_expect(slotctl("-p %d --yes failover %d", port, node_port(source)) == 1 &&
                  slotctl_printed("a failover of the same primary"),
        "%s", slotctl_output);
    pid_t move =
        slotctl_start(output, scratch_printf("-p %d --yes reshard --to %d --range 0", port, port));
    wait_until(20000,
        file_size(output) > 0 &&
            strstr(file_read(output, NULL), "waiting: another slotctl is running a failover"));
    node_expect(cluster_replica_of(cluster, source), "OK", "CLUSTER FAILOVER");
    wait_until(20000, node_has_role(source, "slave"));
    node_expect(source, "OK", "CLIENT SETNAME done");
    waitpid(move, NULL, 0);
    cr_expect(strstr(file_read(output, NULL), "has become a replica since"), "%s",
        file_read(output, NULL));
    slotctl_wait_clean(cluster);
    cr_expect_eq(slotctl("-p %d --yes resume 3", port), 0, "%s", slotctl_output);
}

/* An add that is still running would introduce the node again. */
Test(console_at_once, a_node_that_is_being_added_is_not_removed, CASE_TEST)
{
    struct cluster *cluster = cluster_start(1, 1, "%s", "");
    struct node *node = cluster->nodes[1];
    node_expect(node, "OK", "CLIENT SETNAME slotctl-changes:host:1:%s", node_address(node));
    cr_expect_eq(slotctl("-p %d --yes remove %d", cluster_first_port(cluster), node_port(node)), 1,
        "%s", slotctl_output);
    cr_expect(slotctl_printed("is changing this node"), "%s", slotctl_output);
}

Test(console_at_once, a_move_waits_while_its_source_imports, VARIANT_TEST)
{
    struct cluster *cluster = cluster_start(3, 0, "");
    struct node *b = cluster->nodes[1], *c = cluster->nodes[2];
    const char *output = scratch_path("reshard.out");
    const char *notice =
        scratch_printf("waiting: another program is moving slots to %d", node_port(b));
    int status;
    node_expect(b, "OK", "CLIENT SETNAME slotctl:elsewhere:1:receives");
    pid_t pid = slotctl_start(output,
        scratch_printf("-p %d reshard --to %d --range 6000 --yes", node_port(c), node_port(c)));
    wait_until(LIMIT_MS,
        slotctl_has_ended(pid) || (file_exists(output) && strstr(file_read(output, NULL), notice)));
    cr_assert_not(slotctl_has_ended(pid), "%s", file_read(output, NULL));
    cr_expect(strstr(node_text(b, "CLUSTER NODES"), " 5461-10921\n") != NULL);
    node_expect(b, "OK", "CLIENT SETNAME finished");
    waitpid(pid, &status, 0);
    cr_expect(WIFEXITED(status) && WEXITSTATUS(status) == 0, "%s", file_read(output, NULL));
}

/* The target then lists the slots of the source in CLUSTER SLOT-STATS. */
Test(console_at_once, a_move_fails_if_its_target_becomes_a_replica_of_its_source, CASE_TEST)
{
    struct cluster *cluster = cluster_start(2, 0, "");
    struct node *source = cluster->nodes[0], *target = cluster_add_node(cluster, NULL);
    const char *output = scratch_path("reshard.out");
    int port = node_port(source), status;
    cr_assert_eq(
        slotctl("-p %d --yes add %s", port, node_address(target)), 0, "%s", slotctl_output);
    node_expect(source, "OK", "CLIENT SETNAME slotctl:elsewhere:1:receives");
    pid_t pid = slotctl_start(
        output, scratch_printf("-p %d --move-method atomic reshard --to %d --range 0-9 --yes", port,
                    node_port(target)));
    wait_until(20000, file_exists(output) && strstr(file_read(output, NULL), "waiting: "));
    node_expect(target, "OK", "CLUSTER REPLICATE %s", node_id(source));
    node_expect(source, "OK", "CLIENT SETNAME finished");
    waitpid(pid, &status, 0);
    cr_expect(status != 0 && strstr(file_read(output, NULL), "has become a replica"), "%s",
        file_read(output, NULL));
    cr_expect(slotctl("-p %d --yes resume 1", port) == 1 && slotctl_printed("in another shard"),
        "%s", slotctl_output);
}

Test(console_at_once, a_move_knows_of_a_replica_that_has_joined_since_its_plan, CASE_TEST)
{
    struct cluster *cluster =
        cluster_start(2, 0, "cluster-node-timeout 60000\nrepl-diskless-sync-delay 0\n");
    struct node *source = cluster->nodes[0], *target = cluster->nodes[1],
                *late = cluster_add_node(cluster, NULL);
    const char *output = scratch_path("reshard.out");
    int port = node_port(source), status;
    node_expect(source, "OK", "CLIENT SETNAME slotctl:elsewhere:1:receives");
    pid_t pid = slotctl_start(
        output, scratch_printf("-p %d reshard --to %d --range 0 --yes", port, node_port(target)));
    wait_until(20000, file_exists(output) && strstr(file_read(output, NULL), "waiting: "));
    cluster_meet_node(cluster, late);
    wait_until(20000, strcmp(node_text(late, "CLUSTER REPLICATE %s", node_id(target)), "OK") == 0);
    wait_until(20000, node_in_sync(late, target));
    int64_t polls = node_calls(late, "cluster|nodes");
    wait_until(30000, node_calls(late, "cluster|nodes") > polls + 1);
    kill(pid, SIGSTOP);
    node_kill(target);
    node_restart(target);
    node_expect(source, "OK", "CLIENT SETNAME finished");
    kill(pid, SIGCONT);
    waitpid(pid, &status, 0);
    cr_expect(status != 0 && strstr(file_read(output, NULL), "has restarted since"), "%s",
        file_read(output, NULL));
}

/* The other move begins after the first check, while this one waits for the target's replica. */
static void expect_first_slot_to_be_closed(bool source_receives)
{
    struct cluster *cluster = cluster_start_mixed(
        017, 2, 1, "%s", "cluster-node-timeout 60000\nrepl-diskless-sync-delay 0\n");
    struct node *source = cluster->nodes[0], *target = cluster->nodes[1];
    struct node *replica = cluster_replica_of(cluster, target);
    const char *output = scratch_path("reshard.out");
    int port = node_port(target), status;
    node_expect(replica, "OK", "CLIENT PAUSE 600000 WRITE");
    node_expect(target, "OK", "SET %s 1", cluster_find_key(cluster, target));
    pid_t pid =
        slotctl_start(output, scratch_printf("-p %d reshard --to %d --range 0 --yes", port, port));
    wait_until(20000, file_exists(output) && strstr(file_read(output, NULL), "waiting until a"));
    struct node *busy = source_receives ? source : target;
    node_expect(busy, "OK", "CLIENT SETNAME slotctl:elsewhere:1:%s",
        source_receives ? "receives" : "9000-9099");
    node_expect(replica, "OK", "CLIENT UNPAUSE");
    const char *reason = scratch_printf(
        "another program is moving slots %s %d", source_receives ? "to" : "from", node_port(busy));
    wait_until(20000, strstr(file_read(output, NULL), reason));
    cr_expect_eq(node_calls(target, "cluster|setslot"), 2, "IMPORTING and STABLE");
    cr_expect_null(strchr(node_text(target, "CLUSTER NODES"), '['));
    cr_expect_null(strchr(node_text(source, "CLUSTER NODES"), '['));
    node_expect(busy, "OK", "CLIENT SETNAME finished");
    waitpid(pid, &status, 0);
    cr_expect_eq(status, 0, "%s", file_read(output, NULL));
}

Test(console_at_once, a_move_closes_its_first_slot_if_its_source_has_begun_to_receive, LONG_TEST)
{
    expect_first_slot_to_be_closed(true);
}

Test(console_at_once, a_move_closes_its_first_slot_if_its_target_has_begun_to_give, LONG_TEST)
{
    expect_first_slot_to_be_closed(false);
}

Test(console_at_once, a_node_is_not_removed_and_given_slots_at_the_same_time, CASE_TEST)
{
    struct cluster *cluster = cluster_start(2, 0, "");
    struct node *node = cluster_add_node(cluster, NULL);
    const char *output = scratch_path("reshard.out");
    int port = cluster_first_port(cluster), status;
    cluster_meet_node(cluster, node);
    cluster_wait_ok(cluster, 20000);
    node_expect(node, "OK", "CLIENT SETNAME slotctl:elsewhere:1:receives");
    cr_expect(slotctl("-p %d --yes remove %d", port, node_port(node)) == 1 &&
                  slotctl_printed("is moving slots to it"),
        "%s", slotctl_output);
    node_expect(node, "OK", "CLIENT SETNAME slotctl-resets");
    pid_t pid = slotctl_start(
        output, scratch_printf("-p %d reshard --to %d --range 0 --yes", port, node_port(node)));
    wait_until(
        LIMIT_MS, slotctl_has_ended(pid) ||
                      (file_exists(output) && strstr(file_read(output, NULL), "is removing")));
    cr_assert_not(slotctl_has_ended(pid), "%s", file_read(output, NULL));
    node_expect(node, "OK", "CLIENT SETNAME finished");
    waitpid(pid, &status, 0);
    cr_expect_eq(status, 0, "%s", file_read(output, NULL));
}

/* Each move fits below the target's maxmemory, but both together don't. */
static void two_moves_make_their_target_evict_nothing(void)
{
    enum { VALUES = 300, VALUE_BYTES = 20000 };
    static const char *const tags[] = { "{b}", "{a}" };
    struct cluster *cluster = cluster_start(3, 0, "");
    struct node *target = cluster->nodes[1];
    const char *value = scratch_printf("%0*d", VALUE_BYTES, 0);
    pid_t pids[2];
    int failed = 0, status;
    for (int i = 0; i < 2 * VALUES; i++)
        node_expect(cluster->nodes[i % 2 * 2], "OK", "SET %s%d %s", tags[i % 2], i, value);
    node_expect(target, "OK", "CONFIG SET maxmemory %lld",
        (long long)node_info_number(target, "used_memory") + VALUES * VALUE_BYTES * 17 / 10);
    node_expect(target, "OK", "CLIENT SETNAME slotctl:elsewhere:1:receives");
    for (int i = 0; i < 2; i++) {
        const char *output = scratch_printf("%s/reshard.%d", scratch_folder(), i);
        pids[i] = slotctl_start(
            output, scratch_printf("-p %d reshard --to %d --range %u --yes", node_port(target),
                        node_port(target), slot_of_key(bytes_of(tags[i]))));
        wait_until(
            LIMIT_MS, slotctl_has_ended(pids[i]) ||
                          (file_exists(output) && strstr(file_read(output, NULL), "waiting: ")));
        cr_assert_not(slotctl_has_ended(pids[i]), "%s", file_read(output, NULL));
    }
    node_expect(target, "OK", "CLIENT SETNAME finished");
    for (int i = 0; i < 2; i++) {
        waitpid(pids[i], &status, 0);
        failed += status != 0;
    }
    shell_run(LIMIT_MS, &slotctl_output, "cat %s/reshard.*", scratch_folder());
    cr_expect(failed == 1 && slotctl_printed("has grown since the plan"), "%s", slotctl_output);
    cr_expect_eq(cluster_count_keys(cluster), 2 * VALUES, "%s", slotctl_output);
}

TEST_BOTH(console_at_once, two_moves_make_their_target_evict_nothing, CASE_TEST)

/* The slot gets ten times as many keys while its move is waiting. */
static void expect_move_to_stop_before_evictions(const char *method)
{
    enum { VALUES = 500 };
    struct cluster *cluster = cluster_start(2, 0, "");
    struct node *source = cluster->nodes[0], *target = cluster->nodes[1];
    const char *value = scratch_printf("%010000d", 0), *output = scratch_path("reshard.out");
    int port = node_port(target), status;
    for (int i = 0; i < VALUES / 10; i++)
        node_expect(source, "OK", "SET {06S}%d %s", i, value);
    node_expect(target, "OK", "CONFIG SET maxmemory %lld",
        (long long)node_info_number(target, "used_memory") + 3000000);
    node_expect(target, "OK", "CLIENT SETNAME slotctl:elsewhere:1:receives");
    pid_t pid = slotctl_start(
        output, scratch_printf(
                    "-p %d --move-method %s reshard --to %d --range 0 --yes", port, method, port));
    wait_until(LIMIT_MS, slotctl_has_ended(pid) ||
                             (file_exists(output) && strstr(file_read(output, NULL), "waiting: ")));
    for (int i = 0; i < VALUES; i++)
        node_expect(source, "OK", "SET {06S}%d %s", i, value);
    node_expect(target, "OK", "CLIENT SETNAME finished");
    waitpid(pid, &status, 0);
    cr_expect_not_null(strstr(file_read(output, NULL), "too close to its maxmemory"), "%s",
        file_read(output, NULL));
    cr_expect_eq(node_info_number(target, "evicted_keys"), 0);
    node_expect(target, "OK", "CONFIG SET maxmemory 0");
    cr_expect_eq(slotctl("-p %d resume 1 --yes", port), 0, "%s", slotctl_output);
    cr_expect_eq(node_integer(target, "DBSIZE"), VALUES);
}

Test(console_at_once, migrate_stops_before_its_target_evicts_keys, CASE_TEST)
{
    setenv("SERVER", "redis-server", 1);
    expect_move_to_stop_before_evictions("keys");
}

Test(console_at_once, an_atomic_move_stops_before_its_target_evicts_keys, CASE_TEST)
{
    expect_move_to_stop_before_evictions("atomic");
}

Test(console_at_once, the_memory_that_a_move_itself_needs_is_planned_for, CASE_TEST)
{
    struct cluster *cluster = cluster_start_mixed(03, 2, 0, "%s", "");
    struct node *full = cluster->nodes[0];
    int port = node_port(full);
    cluster_fill(cluster, "key:", KEYS);
    node_expect(full, "OK", "CONFIG SET maxmemory %lld",
        (long long)node_info_number(full, "used_memory") + 250000);
    cr_expect(slotctl("-p %d --yes reshard --to %d --range 9000-9099", port, port) == 1 &&
                  slotctl_printed("the plan was not run"),
        "%s", slotctl_output);
    cr_expect(
        slotctl("-p %d -n reshard --to %d --range 0-99", port, node_port(cluster->nodes[1])) == 0 &&
            slotctl_printed("may evict some keys"),
        "%s", slotctl_output);
}

Test(console_at_once, the_plan_includes_the_memory_that_redis_8_needs_for_each_slot, LONG_TEST)
{
    setenv("SERVER", node_find_peer("redis"), 1);
    struct cluster *cluster = cluster_start(2, 0, "");
    struct node *target = cluster->nodes[1];
    int port = node_port(target);
    cluster_fill(cluster, "key:", KEYS);
    node_expect(target, "OK", "CONFIG SET maxmemory %lld",
        (long long)node_info_number(target, "used_memory") + 3000000);
    cr_expect(slotctl("-p %d -n reshard --to %d --range 0-8000", port, port) == 0 &&
                  slotctl_printed("it will evict keys"),
        "%s", slotctl_output);
}

Test(console_at_once, a_slot_that_cannot_be_counted_may_make_its_target_evict_keys, CASE_TEST)
{
    struct cluster *cluster = cluster_start(2, 0, "");
    struct node *source = cluster->nodes[0], *target = cluster->nodes[1];
    const char *value = scratch_printf("%0100000d", 0);
    for (int i = 0; i < 50; i++)
        node_expect(source, "OK", "SET {06S}%d %s", i, value);
    node_expect(target, "OK", "CONFIG SET maxmemory %lld",
        (long long)node_info_number(target, "used_memory") + 2000000);
    node_expect(source, "OK", "ACL SETUSER default -cluster|countkeysinslot -cluster|slot-stats");
    int port = node_port(target);
    cr_expect(slotctl("-p %d reshard --to %d --range 0 --yes", port, port) == 1 &&
                  slotctl_printed("are averages") && slotctl_printed("it may evict keys"),
        "%s", slotctl_output);
    node_expect(source, "50", "DBSIZE");
}

/* Moves slot 0 from the first node to the second. Returns when its first keys have arrived. */
static pid_t start_slow_move(struct cluster *cluster, const char *output)
{
    struct node *target = cluster->nodes[1];
    pid_t pid = slotctl_start(output,
        scratch_printf("-p %d reshard --to %d --range 0 --yes %s", cluster_first_port(cluster),
            node_port(target), slotctl_add_ballast(cluster, 0)));
    wait_until(LIMIT_MS, node_integer(target, "DBSIZE") > 0);
    return pid;
}

/* Redis answers BUSY to all commands while a script runs. */
Test(console_at_once, a_move_outlasts_a_script_on_either_end, LONG_TEST)
{
    struct cluster *cluster = cluster_start_mixed(03, 2, 0, "busy-reply-threshold 10\n");
    const char *output = scratch_path("reshard.out");
    const char *script =
        "local function now() local t = redis.call('TIME') return t[1] + t[2] / 1e6 "
        "end local start = now() while now() < start + 0.7 do end";
    int status;
    pid_t pid = start_slow_move(cluster, output);
    for (int i = 0; i < 2; i++)
        node_expect(cluster->nodes[i], "(nil)", "EVAL %s 0", script);
    waitpid(pid, &status, 0);
    cr_expect_eq(status, 0, "%s", file_read(output, NULL));
    node_expect(cluster->nodes[1], scratch_printf("%d", SLOTCTL_BALLAST), "DBSIZE");
}

/* The other move has begun while this one had no connection, and so no name. */
Test(console_at_once, a_move_checks_for_others_again_after_a_reconnection, CASE_TEST)
{
    struct cluster *cluster = cluster_start(3, 0, "");
    struct node *b = cluster->nodes[1];
    const char *output = scratch_path("reshard.out");
    int status;
    pid_t pid = start_slow_move(cluster, output);
    node_expect(b, "OK", "CLIENT SETNAME slotctl:elsewhere:1:6000");
    node_text(b, "CLIENT KILL TYPE normal");
    wait_until(LIMIT_MS, slotctl_has_ended(pid) || strstr(file_read(output, NULL), "waiting: "));
    cr_assert_not(slotctl_has_ended(pid), "%s", file_read(output, NULL));
    cr_expect_not_null(strstr(node_text(b, "CLIENT LIST"), ":receives"));
    cr_expect_not_null(strstr(node_text(b, "CLUSTER NODES"), "[0-<-"));
    node_expect(b, "OK", "CLIENT SETNAME finished");
    waitpid(pid, &status, 0);
    cr_expect(WIFEXITED(status) && WEXITSTATUS(status) == 0, "%s", file_read(output, NULL));
    cr_expect_eq(node_integer(b, "DBSIZE"), SLOTCTL_BALLAST);
}

static int count_own_slots_from_zero(struct node *node)
{
    const char *range = strstr(cluster_nodes_line(node, node), " 0-");
    return range != NULL ? atoi(range + 3) + 1 : 0;
}

/* Each slot that the target takes from then on could delete the keys of one that it has given. */
Test(console_at_once, a_move_pauses_as_soon_as_its_target_gives_a_slot, LONG_TEST)
{
    struct cluster *cluster = cluster_start_mixed(07, 3, 0, "");
    struct node *b = cluster->nodes[1];
    const char *output = scratch_path("reshard.out");
    pid_t pid = slotctl_start(output,
        scratch_printf("-p %d reshard --to %d --range 0-4999 --yes", node_port(b), node_port(b)));
    wait_until(LIMIT_MS, count_own_slots_from_zero(b) > 100);
    kill(pid, SIGSTOP);
    node_expect(b, "OK", "CLUSTER SETSLOT 6000 MIGRATING %s", node_id(cluster->nodes[2]));
    int before = count_own_slots_from_zero(b);
    kill(pid, SIGCONT);
    wait_until(LIMIT_MS,
        strcmp(node_text(b, "CLUSTER SETSLOT 6000 MIGRATING %s", node_id(cluster->nodes[2])),
            "OK") == 0 &&
            strstr(file_read(output, NULL), "waiting: "));
    cr_expect_leq(count_own_slots_from_zero(b) - before, 16); /* 8 slots move at a time */
    kill(pid, SIGKILL);
    waitpid(pid, NULL, 0);
}

/* The other move has begun on a connection that is newer than this one. */
Test(console_at_once, a_move_that_has_waited_yields_to_one_that_has_begun, CASE_TEST)
{
    struct cluster *cluster = cluster_start(3, 0, "");
    struct node *b = cluster->nodes[1], *c = cluster->nodes[2];
    const char *output = scratch_path("reshard.out");
    int status;
    node_expect(b, "OK", "CLIENT SETNAME slotctl:elsewhere:1:receives");
    pid_t pid = slotctl_start(output,
        scratch_printf("-p %d reshard --to %d --range 6000 --yes", node_port(c), node_port(c)));
    wait_until(LIMIT_MS, file_exists(output) && strstr(file_read(output, NULL), "waiting: "));
    struct client *rival = client_open(node_port(b));
    client_expect(rival, "OK", "CLIENT SETNAME slotctl:elsewhere:2:6000");
    node_expect(b, "OK", "CLIENT SETNAME finished");
    waitpid(pid, &status, 0);
    cr_expect_not_null(strstr(file_read(output, NULL), "is moving the same slots"));
    cr_expect(strstr(node_text(b, "CLUSTER NODES"), " 5461-10921\n") != NULL);
    client_close(rival);
}

/* Otherwise the source would accept new keys until the end, and then delete them. */
Test(console_at_once, a_slot_that_was_closed_by_hand_is_opened_again, CASE_TEST)
{
    struct cluster *cluster = cluster_start_mixed(07, 3, 0, "");
    struct node *source = cluster->nodes[0];
    const char *output = scratch_path("reshard.out");
    int status;
    pid_t pid = start_slow_move(cluster, output);
    node_expect(source, "OK", "CLUSTER SETSLOT 0 STABLE");
    int64_t before = node_calls(source, "cluster|setslot");
    waitpid(pid, &status, 0);
    cr_expect_eq(status, 0, "%s", file_read(output, NULL));
    cr_expect_eq(node_calls(source, "cluster|setslot") - before, 2, "MIGRATING and NODE");
    cr_expect_eq(node_integer(cluster->nodes[1], "DBSIZE"), SLOTCTL_BALLAST);
}

Test(console_at_once, a_move_fails_if_a_slot_has_lost_its_new_owner, LONG_TEST)
{
    struct cluster *cluster = cluster_start(3, 0, "cluster-require-full-coverage no\n");
    struct node *target = cluster->nodes[1];
    const char *output = scratch_path("reshard.out");
    int status;
    pid_t pid = slotctl_start(
        output, scratch_printf("-p %d --move-method keys reshard --to %d --range 0-1 --yes %s",
                    node_port(target), node_port(target), slotctl_add_ballast(cluster, 1)));
    wait_until(LIMIT_MS, strstr(node_text(target, "CLUSTER NODES"), "connected 0 "));
    node_expect(target, "OK", "CLUSTER DELSLOTS 0");
    waitpid(pid, &status, 0);
    const char *text = file_read(output, NULL);
    cr_expect(status != 0 && strstr(text, "no node claims slot 0"), "%s", text);
}

/* Redis 8.6 hides the keys of the closed slot, and they can't be counted while another is open. */
Test(console_at_once, keys_of_a_slot_that_was_closed_by_hand_are_not_reported_as_lost, LONG_TEST)
{
    setenv("SERVER", node_find_peer("redis-8.6"), 1);
    struct cluster *cluster = cluster_start(3, 0, "");
    struct node *source = cluster->nodes[0], *target = cluster->nodes[1];
    int port = node_port(target);
    pid_t pid = slotctl_start(scratch_path("reshard.out"),
        scratch_printf("-p %d --move-method keys reshard --to %d --range 0 --yes %s", port, port,
            slotctl_add_ballast(cluster, 0)));
    wait_until(LIMIT_MS, node_integer(target, "DBSIZE") > 500);
    kill(pid, SIGKILL);
    waitpid(pid, NULL, 0);
    node_expect(source, "OK", "CLUSTER SETSLOT 0 STABLE");
    node_expect(target, "OK", "CLUSTER SETSLOT 0 STABLE");
    node_expect(target, "OK", "CLUSTER SETSLOT 1 IMPORTING %s", node_id(source));
    slotctl("-p %d check", port);
    cr_expect(!slotctl_printed("are lost"), "%s", slotctl_output);
    node_expect(target, "OK", "CLUSTER SETSLOT 1 STABLE");
    slotctl("-p %d check", port);
    cr_expect(slotctl_printed("in slots that it doesn't own"), "%s", slotctl_output);
}

/* The ACL rule hides the FORGET from slotctl, as if it had come just before the slot was taken. */
Test(console_at_once, a_source_that_has_forgotten_the_new_owner_stops_serving_the_slot, CASE_TEST)
{
    struct cluster *cluster = cluster_start_mixed(07, 3, 0, "cluster-require-full-coverage no\n");
    struct node *source = cluster->nodes[0], *target = cluster->nodes[1];
    const char *output = scratch_path("reshard.out");
    int port = node_port(target);
    for (unsigned slot = 0; slot <= 8; slot++) /* one more than move at a time */
        slotctl_add_ballast(cluster, slot);
    pid_t pid = slotctl_start(
        output, scratch_printf("-p %d reshard --to %d --range 0-8 --yes --rate 8000", port, port));
    wait_until(LIMIT_MS, node_integer(target, "DBSIZE") > 4000);
    node_expect(source, "OK", "ACL SETUSER default -cluster|nodes");
    node_expect(source, "OK", "CLUSTER FORGET %s", node_id(target));
    waitpid(pid, NULL, 0);
    cr_expect(strstr(file_read(output, NULL), "has forgotten"), "%s", file_read(output, NULL));
    int served = 0;
    for (int key = 0; key < 50000; key++) {
        if (slot_of_key(bytes_of(scratch_printf("%d", key))) > 8 ||
            strcmp(node_text(target, "SET %d value", key), "OK") != 0)
            continue;
        served++;
        cr_expect_str_neq(node_text(source, "SET %d value", key), "OK", "both serve key %d", key);
    }
    cr_expect_gt(served, 0);
}

Test(console_at_once, a_slot_that_another_program_has_diverted_is_not_taken, CASE_TEST)
{
    struct cluster *cluster = cluster_start_mixed(07, 3, 0, "");
    struct node *a = cluster->nodes[0], *b = cluster->nodes[1];
    const char *output = scratch_path("reshard.out");
    int status;
    pid_t pid = start_slow_move(cluster, output);
    node_expect(a, "OK", "CLUSTER SETSLOT 0 MIGRATING %s", node_id(cluster->nodes[2]));
    waitpid(pid, &status, 0);
    cr_expect_not_null(strstr(file_read(output, NULL), "begun to move the slot to a third node"));
    cr_expect_not_null(strstr(node_text(b, "CLUSTER NODES"), "[0-<-"));
}

/* The other move was interrupted after this one was planned. */
Test(console_at_once, a_slot_that_is_open_toward_a_third_node_is_not_moved, CASE_TEST)
{
    struct cluster *cluster = cluster_start(3, 0, "");
    struct node *a = cluster->nodes[0], *b = cluster->nodes[1], *c = cluster->nodes[2];
    slotctl_hold(scratch_printf("-p %d reshard --to %d --range 0", node_port(a), node_port(b)));
    node_expect(c, "OK", "CLUSTER SETSLOT 0 IMPORTING %s", node_id(a));
    node_expect(a, "OK", "CLUSTER SETSLOT 0 MIGRATING %s", node_id(c));
    cr_expect(slotctl_release() == 1 && slotctl_printed("to a third node"), "%s", slotctl_output);
    cr_expect_eq(cluster_owner_of_slot(cluster, 0), a);
}

/* The move is atomic until the source refuses that because of the open slot. */
Test(console_at_once, a_slot_that_is_diverted_during_a_move_is_not_opened, CASE_TEST)
{
    struct cluster *cluster = cluster_start(3, 0, "");
    struct node *a = cluster->nodes[0], *b = cluster->nodes[1], *c = cluster->nodes[2];
    const char *output = scratch_path("reshard.out");
    int status;
    slotctl_add_ballast(cluster, 0);
    slotctl_add_ballast(cluster, 1);
    pid_t pid = slotctl_start(output,
        scratch_printf("-p %d reshard --to %d --range 0-1 --move-method atomic --rate 1000 --yes",
            node_port(a), node_port(b)));
    wait_until(LIMIT_MS, node_integer(b, "DBSIZE") > 0);
    node_expect(c, "OK", "CLUSTER SETSLOT 1 IMPORTING %s", node_id(a));
    node_expect(a, "OK", "CLUSTER SETSLOT 1 MIGRATING %s", node_id(c));
    waitpid(pid, &status, 0);
    cr_expect_not_null(
        strstr(file_read(output, NULL), "to a third node"), "%s", file_read(output, NULL));
    cr_expect_eq(node_integer(a, "DBSIZE"), SLOTCTL_BALLAST);
}

/* The other move has the highest token, and has had time to stop. */
Test(console_at_once, one_of_two_moves_that_have_begun_continues, CASE_TEST)
{
    struct cluster *cluster = cluster_start(3, 0, "");
    struct node *b = cluster->nodes[1];
    const char *output = scratch_path("reshard.out");
    int status;
    pid_t pid = start_slow_move(cluster, output);
    node_expect(b, "OK", "CLIENT SETNAME slotctl:elsewhere:1/ffffffff:6000");
    node_text(b, "CLIENT KILL TYPE normal");
    waitpid(pid, &status, 0);
    const char *text = file_read(output, NULL);
    cr_expect(
        WIFEXITED(status) && WEXITSTATUS(status) == 0 && strstr(text, "waiting: "), "%s", text);
}

Test(console_at_once, a_user_who_cannot_name_connections_does_not_wait_for_them, CASE_TEST)
{
    struct cluster *cluster =
        cluster_start(2, 0, "user default on nopass ~* &* +@all -client|setname\n");
    cluster_fill(cluster, "key:", KEYS);
    cr_expect_eq(slotctl("-p %d reshard --to %d --range 0-99 --move-method keys --yes",
                     node_port(cluster->nodes[0]), node_port(cluster->nodes[1])),
        0, "%s", slotctl_output);
}

/* The other move hasn't opened its source yet, and its connections can't be seen. */
Test(console_at_once, a_move_waits_while_a_third_node_imports_from_its_target, CASE_TEST)
{
    struct cluster *cluster = cluster_start(3, 0, "");
    struct node *b = cluster->nodes[1], *c = cluster->nodes[2];
    const char *output = scratch_path("reshard.out");
    int status;
    node_expect(b, "OK", "ACL SETUSER default -client|list");
    node_expect(c, "OK", "CLUSTER SETSLOT 6000 IMPORTING %s", node_id(b));
    pid_t pid = slotctl_start(
        output, scratch_printf("-p %d --move-method keys reshard --to %d --range 0 --yes",
                    node_port(b), node_port(b)));
    wait_until(LIMIT_MS, slotctl_has_ended(pid) ||
                             (file_exists(output) && strstr(file_read(output, NULL), "waiting:")));
    cr_assert_not(slotctl_has_ended(pid), "%s", file_read(output, NULL));
    node_expect(c, "OK", "CLUSTER SETSLOT 6000 STABLE");
    waitpid(pid, &status, 0);
    cr_expect(WIFEXITED(status) && WEXITSTATUS(status) == 0, "%s", file_read(output, NULL));
}

Test(console_at_once, atomic_moves_of_redis_take_turns, LONG_TEST)
{
    setenv("SERVER", node_find_peer("redis-8.6"), 1);
    struct cluster *cluster = cluster_start(3, 0, "%s", "");
    struct node *source = cluster_owner_of_slot(cluster, 0);
    const char *output = scratch_path("reshard.out");
    int status, port = node_port(cluster_owner_of_slot(cluster, SLOT_COUNT - 1));
    node_expect(source, "OK", "CLIENT SETNAME slotctl:elsewhere:1:100-199");
    pid_t pid = slotctl_start(output,
        scratch_printf("-p %d --move-method atomic reshard --to %d --range 0 --yes", port, port));
    wait_until(LIMIT_MS,
        file_exists(output) && strstr(file_read(output, NULL), "one atomic migration at a time"));
    node_expect(source, "OK", "CLIENT SETNAME finished");
    waitpid(pid, &status, 0);
    cr_expect(WIFEXITED(status) && WEXITSTATUS(status) == 0, "%s", file_read(output, NULL));
}

/* The guard has passed the move before it waits, and the key arrives during the wait. */
static void expect_last_slot_stays(const char *method)
{
    struct cluster *cluster = cluster_start(2, 0, "%s", "");
    struct node *source = cluster_owner_of_key(cluster, "{a}"),
                *target = cluster_owner_of_key(cluster, "{b}");
    const char *output = scratch_path("reshard.out");
    int status, port = node_port(target);
    cr_assert_eq(
        slotctl("-p %d --move-method atomic reshard --to %d --range 8192-16380 --yes", port, port),
        0, "%s", slotctl_output);
    node_expect(source, "OK", "CLIENT SETNAME slotctl:elsewhere:1:receives");
    pid_t pid = slotctl_start(
        output, scratch_printf("-p %d --move-method %s reshard --to %d --range 16381-16383 --yes",
                    port, method, port));
    wait_until(LIMIT_MS, file_exists(output) && strstr(file_read(output, NULL), "waiting:"));
    leave_key(source, target, "{b}:left", "value");
    node_expect(source, "OK", "CLIENT SETNAME finished");
    waitpid(pid, &status, 0);
    const char *printed = file_read(output, NULL);
    cr_expect(WIFEXITED(status) && WEXITSTATUS(status) == 1, "%s", printed);
    cr_expect(strstr(printed, "it has 1 key") && strstr(printed, "no slot is open"), "%s", printed);
    cr_expect_eq(cluster_owner_of_slot(cluster, SLOT_COUNT - 1), source);
    cr_expect_eq(node_integer(source, "DBSIZE"), 1);
}

Test(console_at_once, the_last_batch_stays_if_keys_arrive_during_a_wait)
{
    expect_last_slot_stays("atomic");
}

Test(console_at_once, the_last_slot_stays_if_keys_arrive_during_a_wait, CASE_TEST)
{
    expect_last_slot_stays("keys");
}

/* The target's highest slot is one of the first source, and a slot of the second is open. */
Test(console_at_once, a_reshard_from_two_nodes_is_undone_beginning_with_the_open_slot, CASE_TEST)
{
    struct cluster *cluster = cluster_start(3, 0, "%s", "");
    struct node *a = cluster->nodes[0], *b = cluster->nodes[1], *c = cluster->nodes[2];
    cluster_fill(cluster, "{a}", 3000); /* slot 15495 */
    pid_t pid = slotctl_start(scratch_path("reshard.out"),
        scratch_printf("-p %d --rate 100 reshard --to %d --range 10900,15495 --yes", node_port(a),
            node_port(a)));
    wait_until(LIMIT_MS, node_integer(a, "CLUSTER COUNTKEYSINSLOT 15495") > 0);
    kill(pid, SIGKILL);
    waitpid(pid, NULL, 0);
    cr_assert_eq(slotctl("-p %d resume 1 --back --yes", node_port(a)), 0, "%s", slotctl_output);
    cr_expect_eq(cluster_owner_of_slot(cluster, 10900), b);
    cr_expect_eq(node_integer(c, "DBSIZE"), 3000);
}

/* B keeps only its first slots, so that it can be emptied with few moves. C has the newer epoch.
 * A message of B can arrive between the two commands. */
static void shrink_second_shard(struct cluster *cluster)
{
    struct node *c = cluster->nodes[2];
    wait_until(LIMIT_MS, (node_text(c, "CLUSTER DELSLOTSRANGE 5861 10921"),
                             strcmp(node_text(c, "CLUSTER ADDSLOTSRANGE 5861 10921"), "OK") == 0));
    cluster_wait_ok(cluster, LIMIT_MS);
}

/* Leaves a move from C to A unfinished, so that fix has keys to move. */
static void open_last_slot(struct cluster *cluster)
{
    struct node *a = cluster->nodes[0], *c = cluster->nodes[2];
    unsigned slot = SLOT_COUNT - 1;
    while (node_integer(c, "CLUSTER COUNTKEYSINSLOT %u", slot) == 0)
        slot--;
    node_expect(a, "OK", "CLUSTER SETSLOT %u IMPORTING %s", slot, node_id(c));
    node_expect(c, "OK", "CLUSTER SETSLOT %u MIGRATING %s", slot, node_id(a));
}

static void run_pair(const struct at_once *pair, int hosts)
{
    struct cluster *cluster = cluster_start(3, 1, "repl-diskless-sync-delay 0\n");
    if (strstr(pair->commands[1], "$B=0 ") != NULL)
        shrink_second_shard(cluster);
    set_port("R", cluster_replica_of(cluster, cluster->nodes[0]));
    set_port("NEW", cluster_add_node(cluster, NULL));
    cluster_fill(cluster, "key:", KEYS);
    if (strstr(pair->commands[0], " fix ") != NULL || strstr(pair->commands[1], " fix ") != NULL)
        open_last_slot(cluster);
    run_at_once(cluster, pair, hosts);
    nodes_end();
    nodes_begin();
}

static void run_every_pair(int hosts)
{
    enum { KINDS = sizeof kinds / sizeof *kinds, MOVING_KINDS = 2 };
    for (int first = 0; first < KINDS; first++) {
        for (int second = first; second < KINDS; second++) {
            char name[400];
            snprintf(name, sizeof name, "%s, and %s, from %d hosts", kinds[first][0],
                kinds[second][1], hosts);
            struct at_once pair = { name, { kinds[first][0], kinds[second][1] }, true };
            if (first < KINDS - 1 || server_is_slotd())
                run_pair(&pair, hosts);
            if (first < MOVING_KINDS) { /* and again, with the first operation under way */
                char later[400];
                snprintf(later, sizeof later, "wait_for_moves; %s", kinds[second][1]);
                pair.commands[1] = later;
                run_pair(&pair, hosts);
            }
        }
    }
}

static void no_pair_of_operations_loses_a_key(void)
{
    for (int hosts = 2; getenv("EVERY_CASE") != NULL && hosts > 0; hosts--)
        run_every_pair(hosts);
    for (size_t i = 0; i < sizeof others / sizeof *others; i++)
        run_pair(&others[i], i % 3 == 1 ? 1 : 2); /* some from a single host */
}

TEST_BOTH(console_at_once, no_pair_of_operations_loses_a_key, LONG_TEST)
