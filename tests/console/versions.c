/* The table "Other servers" of the README: each test checks one row, in both directions. */
#include "tests/support/expect_finding.h"
#include "tests/support/file.h"
#include "tests/support/scratch.h"
#include "tests/support/slotctl.h"
#include "tests/support/wait.h"
#include <signal.h>
#include <string.h>
#include <sys/wait.h>

TestSuite(versions, .init = nodes_begin, .fini = nodes_end, .timeout = 200);

struct version {
    const char *peer;   /* a folder of build/peers; NULL: redis-server */
    bool fields_expire; /* it has HEXPIRE */
    const char *config; /* that slotd needs */
};

static const struct version *version;
static const char *programs[2]; /* slotd (NULL), and the other server */

#define expect_done(...) cr_assert_eq(slotctl(__VA_ARGS__), 0, "%s", slotctl_output)

static const char in_cluster[] = "cluster-enabled yes\ncluster-node-timeout 20000\n";

static struct node *prepare(int side, const char *config)
{
    return node_prepare_program(programs[side], "repl-diskless-sync-delay 0\n%s%s",
        side == 0 ? version->config : "", config);
}

static struct node *start(int side, const char *config)
{
    struct node *node = prepare(side, config);
    node_launch(node);
    return node;
}

/* Writes a small and a large key of each type, whose names begin with the prefix. */
static void fill(struct node *node, const char *prefix)
{
    node_expect(node, "(nil)", "EVAL %s 1 %s %d",
        "for _, size in ipairs({ 3, 600 }) do "
        "  local k = KEYS[1] .. size "
        "  redis.call('set', k .. 'string', string.rep('x', size), 'pxat', 4102444800000) "
        "  for i = 1, size do "
        "    redis.call('rpush', k .. 'list', i) redis.call('sadd', k .. 'set', 'm' .. i) "
        "    redis.call('sadd', k .. 'numbers', i) redis.call('zadd', k .. 'zset', i / 4, i) "
        "    redis.call('hset', k .. 'hash', i, i) redis.call('xadd', k .. 'stream', i, 'f', i) "
        "  end "
        "  redis.call('xgroup', 'create', k .. 'stream', 'group', 0) "
        "  redis.call('xreadgroup', 'group', 'group', 'me', 'count', 2, 'streams', k .. 'stream', "
        "'>') "
        "  if ARGV[1] == '1' then "
        "    redis.call('hpexpireat', k .. 'hash', 4102444800000, 'fields', 1, 2) "
        "  end "
        "end",
        prefix, version->fields_expire);
}

static void expect_filled(struct node *node, const char *prefix)
{
    for (int size = 3; size <= 600; size += 597) {
        const char *k = scratch_printf("%s%d", prefix, size), *last = scratch_printf("%d", size);
        node_expect(node, last, "STRLEN %sstring", k);
        node_expect(node, "4102444*", "PEXPIRETIME %sstring", k); /* MIGRATE sends a duration */
        node_expect(node, last, "LINDEX %slist -1", k);
        node_expect(node, last, "SCARD %sset", k);
        node_expect(node, last, "SCARD %snumbers", k);
        node_expect(node, "0.75", "ZSCORE %szset 3", k);
        node_expect(node, last, "HGET %shash %s", k, last);
        node_expect(node, last, "XLEN %sstream", k);
        node_expect(node, "[2, 1-0, 2-0, [[me, 2]]]", "XPENDING %sstream group", k);
        if (version->fields_expire)
            node_expect(node, "[-1, 4102444800000]", "HPEXPIRETIME %shash FIELDS 2 1 2", k);
    }
}

/* Returns the node that has loaded the append-only file of the other side. */
static struct node *check_files(int from)
{
    struct node *writer = start(from, "appendonly yes\n");
    struct node *of_rdb = prepare(!from, ""), *of_aof = prepare(!from, "appendonly yes\n");
    fill(writer, "base");
    node_expect(writer, "OK", "SAVE");
    node_text(writer, "BGREWRITEAOF");
    node_wait_aof_rewrite(writer);
    fill(writer, "increment");
    node_stop(writer);
    cr_assert_eq(shell_run(20000, NULL, "cp %s %s && cp -r %s %s", node_path(writer, "dump.rdb"),
                     node_folder(of_rdb), node_path(writer, "appendonlydir"), node_folder(of_aof)),
        0);
    node_launch(of_rdb);
    expect_filled(of_rdb, "base");
    node_stop(of_rdb);
    node_launch(of_aof);
    expect_filled(of_aof, "base");
    expect_filled(of_aof, "increment");
    return of_aof;
}

/* Backs up a cluster of one node, and restores it. */
static void check_backup(struct node *node)
{
    const char *folder = scratch_printf("%s/backup-%d", scratch_folder(), node_port(node));
    expect_done("-p %d backup %s", node_port(node), folder);
    node_expect(node, "OK", "FLUSHALL");
    expect_done("-p %d restore %s --yes", node_port(node), folder);
    expect_filled(node, "base");
}

static void check_import(struct node *source, int to)
{
    struct node *target = start(to, in_cluster);
    const char *output = scratch_printf("%s/import-%d.out", scratch_folder(), to);
    int status;
    node_expect(target, "OK", "CLUSTER ADDSLOTSRANGE 0 16383");
    wait_until(20000, strstr(node_text(target, "CLUSTER INFO"), "cluster_state:ok") != NULL);
    pid_t pid = slotctl_start(output,
        scratch_printf("-p %d --yes import %s --follow", node_port(target), node_address(source)));
    wait_until(SLOTCTL_LIMIT_MS,
        slotctl_has_ended(pid) ||
            (file_exists(output) && strstr(file_read(output, NULL), "following: lag")));
    fill(source, "later");
    kill(pid, SIGUSR1);
    waitpid(pid, &status, 0);
    cr_assert(WIFEXITED(status) && WEXITSTATUS(status) == 0, "%s", file_read(output, NULL));
    expect_filled(target, "base");
    expect_filled(target, "later");
    check_backup(target);
    node_stop(target);
    node_stop(source);
}

/* A Valkey 9 replica of another kind of primary must take over for the move. */
static void move_slot(struct cluster *cluster, int slot, struct node *target, struct node *replica)
{
    int port = node_port(target);
    if (slotctl("-p %d reshard --to %d --range %d --yes", port, port, slot) == 0)
        return;
    cr_assert(slotctl_printed("(valkey 9") && slotctl_printed("would not learn of the move"), "%s",
        slotctl_output);
    expect_done("-p %d wait synced", port);
    expect_done("-p %d failover %d --yes", port, node_port(replica));
    expect_done("-p %d wait synced", port);
    expect_done("-p %d reshard --to %d --range %d --yes", port, node_port(replica), slot);
    expect_done("-p %d wait synced", port);
    expect_done("-p %d failover %d --yes", port, port);
    cluster_wait_ok(cluster, 60000);
}

/* One primary of each side, with a replica of the other side. A failover needs both votes. */
static void check_cluster(void)
{
    static const char *const tags[] = { "{06S}", "{a}" };
    static const int slots[] = { 0, 15495 };
    struct cluster cluster = { .count = 4, .primaries = 2, .replicas = 1 };
    struct node **nodes = cluster.nodes;
    for (int i = 0; i < 4; i++)
        nodes[i] = start(i == 1 || i == 2, scratch_printf("%sappendonly yes\n", in_cluster));
    cluster_form(&cluster, CLUSTER_BY_COMMANDS);
    for (int i = 0; i < 2; i++) {
        fill(nodes[i], tags[i]);
        move_slot(&cluster, slots[i], nodes[!i], nodes[2 + !i]);
        expect_filled(nodes[!i], tags[i]);
        cluster_wait_ok(&cluster, 60000);
    }
    for (int i = 0; i < 2; i++) {
        const char *streamed = scratch_printf("%sstreamed", tags[!i]);
        fill(nodes[i], streamed);
        expect_done("-p %d failover %d --yes", node_port(nodes[0]), node_port(nodes[i]));
        cluster_wait_ok(&cluster, 60000);
        expect_filled(nodes[2 + i], tags[!i]);
        expect_filled(nodes[2 + i], streamed);
    }
    node_stop(nodes[3]); /* its append-only file has the other server's stream */
    node_restart(nodes[3]);
    for (int i = 0; i < 4; i++)
        node_kill(nodes[i]);
}

/* A primary of each side is killed, and its replica of the other side takes over. Each election
 * needs a vote of each side. The node timeout is short only meanwhile. */
static void check_crashes(void)
{
    static const char *const tags[] = { "{06S}", "{c}" };
    struct cluster cluster = { .count = 5, .primaries = 3, .replicas = 1 };
    struct node **nodes = cluster.nodes;
    for (int i = 0; i < 5; i++)
        nodes[i] = start(
            i == 1 || i == 3, scratch_printf("%scluster-replica-validity-factor 0\n", in_cluster));
    cluster_form(&cluster, CLUSTER_BY_COMMANDS);
    for (int i = 0; i < 2; i++) {
        fill(nodes[i], tags[i]);
        wait_until(60000, node_in_sync(nodes[3 + i], nodes[i]));
    }
    for (int i = 0; i < 5; i++)
        node_expect(nodes[i], "OK", "CONFIG SET cluster-node-timeout 1500");
    for (int i = 0; i < 2; i++) {
        node_kill(nodes[i]);
        wait_until(60000, node_has_role(nodes[3 + i], "master"));
        cluster_wait_ok(&cluster, 60000);
        expect_filled(nodes[3 + i], tags[i]);
    }
}

/* A full synchronization. The stream of commands is part of check_cluster. */
static void check_replication(struct node *primary, int side)
{
    struct node *replica =
        start(side, scratch_printf("replicaof 127.0.0.1 %d\n", node_port(primary)));
    wait_until(60000, node_in_sync(replica, primary));
    expect_filled(replica, "base");
    node_stop(replica);
}

static void check_version(const struct version *row)
{
    if (!server_is_slotd())
        cr_skip_test("the server under test is not slotd");
    version = row;
    programs[1] = row->peer != NULL ? node_find_peer(row->peer) : "redis-server";
    for (int side = 0; side < 2; side++) {
        struct node *other = check_files(side);
        check_replication(other, side);
        check_import(other, side);
    }
    check_cluster();
    check_crashes();
}

#define VERSION(name, ...)                                                                         \
    Test(versions, name, LONG_TEST)                                                                \
    {                                                                                              \
        check_version(&(struct version){ __VA_ARGS__ });                                           \
    }

VERSION(redis_7_0, NULL, false, "")
VERSION(redis_8_0, "redis", true, "")
VERSION(redis_8_6, "redis-8.6", true, "")
VERSION(valkey_8, "valkey-8", false, "")
VERSION(valkey_9, "valkey", true, "rdb-format valkey\n")

Test(versions, create_mentions_a_replica_that_is_older_than_its_primary, CASE_TEST)
{
    const char *addresses = "";
    for (int i = 0; i < 6; i++) {
        const char *program = i < 3 ? node_find_peer("valkey") : "redis-server";
        struct node *node = node_start_program(program, "%s", in_cluster);
        addresses = scratch_printf("%s %s", addresses, node_address(node));
    }
    expect_done("--dry-run create --replicas 1%s", addresses);
    cr_expect(slotctl_printed("can read the primary's data format"), "%s", slotctl_output);
}

/* The replica can continue the stream of its newer primary, but can't load a snapshot. */
Test(versions, a_replica_that_a_full_sync_empties_is_warned_of, LONG_TEST)
{
    setenv("SERVER", "redis-server", 1);
    struct cluster *cluster = cluster_start(2, 0, "repl-diskless-sync-delay 0\n");
    struct node *old = cluster->nodes[0],
                *next = cluster_add_node(cluster, node_find_peer("valkey"));
    int port = node_port(cluster->nodes[1]);
    cluster_fill(cluster, "{06S}", 100);
    expect_done("-p %d --yes add %s --to %d", port, node_address(next), node_port(old));
    for (int is_replica = 0; is_replica < 2; is_replica++) {
        if (is_replica)
            expect_done("-p %d --yes failover %d --accept-loss", port, node_port(next));
        wait_until(20000, is_replica ? node_in_sync(old, next) : node_in_sync(next, old));
        slotctl("-p %d --dry-run rolling --at %d true", port, node_port(old));
        cr_expect(slotctl_printed("only if the command upgrades it"), "%s", slotctl_output);
    }
    node_expect(next, "OK", "CONFIG SET repl-backlog-size 16384 repl-diskless-sync-delay 0");
    node_pause(old);
    node_text(next, "CLIENT KILL TYPE replica");
    for (int i = 0; i < 50; i++) /* more than the backlog holds */
        node_expect(next, "OK", "SET {06S}large %s", scratch_printf("%060000d", i));
    node_resume(old);
    wait_until(20000, strcmp(node_text(old, "DBSIZE"), "0") == 0);
    expect_found(port, "replica-outdated", "warning", "has 0 of 101 keys");
    cr_expect_eq(
        slotctl("-p %d --yes --timeout 1 rolling --no-restart --at %d true", port, node_port(old)),
        1);
    cr_expect(slotctl_printed("upgrade it by hand"), "%s", slotctl_output);
    expect_done(
        "-p %d --yes config set cluster-replica-no-failover yes --at %d", port, node_port(old));
    wait_until(20000, (slotctl("-p %d check", port), !slotctl_printed("may be elected")));
}

static int64_t count_pongs(struct node *node)
{
    return info_number(node_text(node, "CLUSTER INFO"), "cluster_stats_messages_pong_received");
}

/* Starts two shards of Valkey, and a replica of the first that has the highest config epoch. Then
 * resets that replica, and lets it rejoin at once. */
static struct node *rejoin_valkey(struct cluster **made, const char *program)
{
    setenv("SERVER", node_find_peer("valkey"), 1);
    struct cluster *cluster = *made =
        cluster_start(2, 0, "cluster-node-timeout 20000\nrepl-diskless-sync-delay 0\n");
    struct node *primary = cluster->nodes[0], *replica = cluster_add_node(cluster, program);
    node_expect(replica, "OK", "CLUSTER SET-CONFIG-EPOCH 100");
    cluster_meet_node(cluster, replica);
    node_expect(replica, "OK", "CLUSTER REPLICATE %s", node_id(primary));
    for (int i = 0; i < 2; i++)
        wait_until(60000, cluster_sees(cluster->nodes[i], replica, "slave"));
    wait_until(60000, strcmp(node_text(replica, "CLUSTER RESET"), "OK") == 0);
    int64_t pongs = count_pongs(replica);
    for (int i = 0; i < 2; i++)
        node_expect(replica, "OK", "CLUSTER MEET 127.0.0.1 %d", node_port(cluster->nodes[i]));
    for (int i = 0; i < 2; i++)
        wait_until(60000, cluster_sees(cluster->nodes[i], replica, "master") &&
                              cluster_sees(replica, cluster->nodes[i], "master"));
    wait_until(60000, count_pongs(replica) >= pongs + 2);
    node_expect(replica, "OK", "CLUSTER REPLICATE %s", node_id(primary));
    return replica;
}

/* Valkey 9.1 ignores a primary that becomes a replica in its own shard, if that lowers its config
 * epoch. So it must have heard that the node left the shard. */
Test(versions, valkey_accepts_a_replica_that_rejoins_after_a_reset, LONG_TEST)
{
    struct cluster *cluster;
    struct node *replica = rejoin_valkey(&cluster, server_path());
    for (int i = 0; i < 2; i++)
        wait_until(20000, cluster_sees(cluster->nodes[i], replica, "slave"));
}

/* Redis 7.0 announces no shard ID. */
Test(versions, a_replica_that_valkey_lists_as_a_primary_is_repaired, LONG_TEST)
{
    struct cluster *cluster;
    struct node *replica = rejoin_valkey(&cluster, "redis-server");
    const char *options = scratch_printf("-p %d", cluster_first_port(cluster));
    wait_until(60000, slotctl_finds(options, "role-disputed", "warning", "lists it as a primary"));
    struct node *primary = cluster->nodes[0];
    slotctl_hold(scratch_printf("%s fix role-disputed", options));
    node_expect(primary, "OK", "CLUSTER SETSLOT 0 MIGRATING %s", node_id(cluster->nodes[1]));
    cr_expect(
        slotctl_release() == 1 && slotctl_printed("is migrating slots"), "%s", slotctl_output);
    node_expect(primary, "OK", "CLUSTER SETSLOT 0 STABLE");
    slotctl("%s fix role-disputed --yes", options);
    for (int i = 0; i < 2; i++)
        cr_expect(cluster_sees(cluster->nodes[i], replica, "slave"), "%s", slotctl_output);
}
