/* Restarts of one node and of whole clusters, after SIGTERM and after kill -9. All data must be
 * there afterwards, with its expiries. */
#include "tests/support/bad_host.h"
#include "tests/support/choice.h"
#include "tests/support/cluster.h"
#include "tests/support/file.h"
#include "tests/support/scratch.h"
#include "tests/support/shell.h"
#include "tests/support/wait.h"
#include "tests/support/writer.h"
#include <sys/wait.h>

TestSuite(restart, .init = nodes_begin, .fini = nodes_end, .timeout = 120);

static int key_count(void)
{
    return test_amount(5000, 1000);
}

static struct cluster *start_filled_cluster(const char *config)
{
    struct cluster *cluster = cluster_start(3, 1, "cluster-node-timeout 3000\n%s", config);
    cluster_fill(cluster, "k", key_count());
    for (int i = 0; i < 3; i++)
        wait_until(10000, node_in_sync(cluster->nodes[3 + i], cluster->nodes[i]));
    return cluster;
}

static void start_again(struct cluster *cluster)
{
    for (int i = 0; i < cluster->count; i++)
        node_spawn(cluster->nodes[i], NULL);
    for (int i = 0; i < cluster->count; i++)
        node_wait_ready(cluster->nodes[i], 15000);
    cluster_wait_ok(cluster, 60000);
    cr_expect_eq(cluster_count_keys(cluster), key_count());
    cr_expect_eq(cluster_count_wrong(cluster, "k", key_count()), 0);
}

Test(restart, killed_cluster_keeps_its_data)
{
    struct cluster *cluster = start_filled_cluster("appendonly yes\nappendfsync always\n");
    const char *id = node_id(cluster->nodes[4]);
    for (int i = 0; i < cluster->count; i++)
        node_kill(cluster->nodes[i]);
    start_again(cluster);
    cr_expect_str_eq(node_id(cluster->nodes[4]), id);
}

Test(restart, stopped_cluster_keeps_its_data, CASE_TEST)
{
    struct cluster *cluster = start_filled_cluster("appendonly yes\n");
    for (int i = 0; i < cluster->count; i++) {
        int status = node_stop(cluster->nodes[i]);
        cr_expect(
            WIFEXITED(status) && WEXITSTATUS(status) == 0, "SIGTERM: wait status 0x%x", status);
    }
    start_again(cluster);
}

/* Returns whether the node has closed the connection before it could acknowledge the write. */
static bool shut_down_during_write(struct node *node)
{
    struct client *client = node_client(node);
    node_text(node, "DEL k");
    node_expect(node, "OK", "DEBUG AOF-FLUSH-SLEEP 1000000");
    client_queue(client, "SET k v");
    client_queue(client, "SHUTDOWN NOSAVE");
    redisReply *reply = client_next_reply(client);
    bool is_unanswered = reply == NULL;
    freeReplyObject(reply);
    cr_expect_eq(node_wait_exit(node, 20000), 0);
    node_restart(node);
    node_expect(node, "v", "GET k");
    return is_unanswered;
}

/* The file is slow, so the client has no reply yet, unless the shutdown was delayed as much. */
Test(restart, writes_what_has_begun_before_it_ends)
{
    struct node *node = node_start("appendonly yes\nenable-debug-command yes\n");
    wait_until(20000, shut_down_during_write(node));
}

/* Without an AOF, SIGTERM saves an RDB file where `save` is set. */
Test(restart, cluster_without_aof_loads_its_rdb_files)
{
    struct cluster *cluster = start_filled_cluster("save 3600 1\n");
    for (int i = 0; i < cluster->count; i++) {
        node_stop(cluster->nodes[i]);
        cr_expect(file_exists(node_path(cluster->nodes[i], "dump.rdb")));
    }
    start_again(cluster);
}

/* Of an append-only file in two parts: an RDB file, and the commands that followed. */
Test(restart, info_shows_how_far_loading_is)
{
    enum { COUNT = 2000, DELAY_US = 2000 };
    struct node *node = node_start("appendonly yes\nenable-debug-command yes\n");
    node_expect(node, "OK", "DEBUG POPULATE %d", COUNT);
    node_text(node, "BGREWRITEAOF");
    node_wait_aof_rewrite(node);
    for (int i = 0; i < COUNT; i++)
        node_expect(node, "OK", "SET later:%d value", i);
    int64_t size = node_info_number(node, "aof_current_size");
    node_kill(node);
    node_add_config(node, "key-load-delay %d\n", DELAY_US);
    node_spawn(node, NULL);
    wait_until(20000, node_info_number(node, "loading_loaded_bytes") > 0);
    cr_expect_eq(node_info_number(node, "loading_total_bytes"), size);
    int64_t first = node_info_number(node, "loading_loaded_perc");
    cr_expect(first >= 0 && first < 90, "%lld %%", (long long)first);
    wait_until(20000, node_info_number(node, "loading_loaded_perc") > first);
    wait_until(20000, node_info_number(node, "loading_eta_seconds") > 0);
    node_expect(node, "OK", "CONFIG SET key-load-delay 0");
    node_wait_ready(node, 20000);
    cr_expect_eq(node_integer(node, "DBSIZE"), 2 * COUNT);
    cr_expect_null(node_info(node, "loading_loaded_perc"));
}

/* As in an upgrade: first each replica, then each primary after a manual failover. Clients write
 * all the time. They may get errors only from a node that has just started and does not know the
 * cluster yet. */
Test(restart, rolling_restart_loses_no_write, VARIANT_TEST)
{
    struct cluster *cluster = start_filled_cluster("appendonly yes\n");
    struct writer *writer = writer_start(cluster, NULL);
    writer_wait(writer, 500, 20000);
    for (int i = 0; i < test_amount(3, 1); i++) {
        struct node *primary = cluster->nodes[i], *replica = cluster->nodes[3 + i];
        node_stop(replica);
        node_restart(replica);
        wait_until(20000,
            node_in_sync(replica, primary) || node_info_is(replica, "master_link_status", "up"));
        cluster_wait_ok(cluster, 30000);
        wait_until(10000, strcmp(node_text(replica, "CLUSTER FAILOVER"), "OK") == 0);
        wait_until(20000, node_has_role(replica, "master") && node_has_role(primary, "slave"));
        cluster_wait_ok(cluster, 30000);
        node_stop(primary);
        node_restart(primary);
        cluster_wait_ok(cluster, 30000);
    }
    writer_wait(writer, 500, 20000);
    writer_stop(writer);
    struct writer_report report = writer_report(writer);
    cr_expect(report.errors == 0 || strncmp(report.first_error, "-CLUSTERDOWN", 12) == 0,
        "%ld errors, the first: %s", report.errors, report.first_error);
    cr_expect_eq(writer_count_lost(writer, INT64_MAX), 0);
    cr_expect_eq(cluster_count_wrong(cluster, "k", key_count()), 0);
    writer_free(writer);
}

/* It was killed before it had heard that the former primary was its replica now. That has taken
 * over again since, and must not be taken for a node of another shard. */
Test(restart, old_primary_knows_its_successor_by_the_shard, CASE_TEST)
{
    struct cluster *cluster = start_filled_cluster("appendonly yes\n");
    struct node *old = cluster->nodes[0], *successor = cluster->nodes[3];
    wait_until(20000, node_in_sync(successor, old));
    const char *id = scratch_printf("%s", node_id(old));
    node_kill(old);
    cr_assert_eq(shell_run(10000, NULL, "sed -i 's/ slave %s / master - /' %s", id,
                     node_path(old, "nodes.conf")),
        0);
    wait_until(20000, node_has_role(successor, "master"));
    node_restart(old);
    wait_until(20000, node_has_role(old, "slave"));
    cluster_wait_ok(cluster, 30000);
    cr_expect_eq(cluster_count_wrong(cluster, "k", key_count()), 0);
}

/* Its nodes.conf is from before the failover that it has missed. */
Test(restart, old_primary_becomes_a_replica)
{
    const char *key = "a key";
    struct cluster *cluster = start_filled_cluster("appendonly yes\n");
    struct node *primary = cluster_owner_of_key(cluster, key);
    struct node *replica = cluster_replica_of(cluster, primary);
    node_kill(primary);
    wait_until(30000, strcmp(client_text(node_client(replica), "SET %s v", key), "OK") == 0);
    node_restart(primary);
    wait_until(30000, node_has_role(primary, "slave") && node_in_sync(primary, replica));
    cluster_wait_ok(cluster, 30000);
    node_expect(primary, "-MOVED *", "GET %s", key);
    cr_expect(node_same_data(primary, replica));
}

/* The base file has keys that expire before the restart, and the increment has commands that
 * changed them earlier. These commands must neither fail nor create the keys again without an
 * expiry. */
Test(restart, keys_that_have_expired_stay_deleted)
{
    enum { LIFE_S = 3600 };
    struct node *node = node_start("appendonly yes\n");
    node_expect(node, "OK", "SET counter 7 EX %d", LIFE_S);
    node_expect(node, "OK", "XGROUP CREATE stream group 0 MKSTREAM");
    node_expect(node, "1", "EXPIRE stream %d", LIFE_S);
    node_expect(node, "*", "BGREWRITEAOF");
    wait_until(20000, node_info_is(node, "aof_rewrite_in_progress", "0") &&
                          file_exists(node_path(node, "appendonlydir/appendonly.aof.2.base.rdb")));
    node_expect(node, "8", "INCR counter");
    node_expect(node, "1", "XGROUP CREATECONSUMER stream group consumer");
    node_expect(node, "1", "LPUSH list a");
    node_kill(node);
    bad_host_begin((struct bad_host){ .clock_ahead_s = 2 * LIFE_S });
    node_restart(node);
    bad_host_end();
    node_expect(node, "0", "EXISTS counter stream");
    node_expect(node, "1", "LLEN list");
}

/* ---- Collections that expire ---- */

static const struct {
    const char *name, *add;
} kinds[] = { { "hash", "HSET %s f%d v" }, { "set", "SADD %s m%d" }, { "integers", "SADD %s %d" },
    { "sorted", "ZADD %s 1 m%d" }, { "list", "RPUSH %s e%d" }, { "stream", "XADD %s %d-1 a b" } };

/* For each type: a small and a large key that expire soon, and two that expire later. The four
 * EXPIRE commands are used in turn. */
enum { KINDS = sizeof(kinds) / sizeof(*kinds), TIMED = KINDS * 4, LARGE = 600, SOON_S = 1000 };

static bool is_soon(int index)
{
    return index % 4 < 2;
}

static const char *timed_key(int index)
{
    return scratch_printf("%s:%s:%s", kinds[index / 4].name, is_soon(index) ? "soon" : "later",
        index % 2 ? "large" : "small");
}

static void set_expiry(struct client *client, int index)
{
    const char *key = timed_key(index);
    int64_t base = client_integer(client, "EVAL %s 0",
        "local t = redis.call('time') return t[1] * 1000 + math.floor(t[2] / 1000)");
    int64_t in = is_soon(index) ? SOON_S * 1000 : 10000000 + index * 1000;
    switch (index / 2 % 4) {
    case 0:
        client_expect(client, "1", "PEXPIRE %s %lld", key, (long long)in);
        break;
    case 1:
        client_expect(client, "1", "EXPIRE %s %lld", key, (long long)(in + 999) / 1000);
        break;
    case 2:
        client_expect(client, "1", "PEXPIREAT %s %lld", key, (long long)(base + in));
        break;
    default:
        client_expect(client, "1", "EXPIREAT %s %lld", key, (long long)(base + in + 999) / 1000);
    }
}

/* Creates all keys, sets their expiries, and then adds one more element to each. */
static void fill_timed(struct client *client, int64_t *expiries)
{
    for (int i = 0; i < TIMED; i++) {
        int size = i % 2 ? LARGE : 3;
        const char *key = timed_key(i), *add = kinds[i / 4].add;
        for (int n = 1; n <= size; n++)
            client_queue(client, add, key, n);
        client_expect_success(client, size);
    }
    for (int i = 0; i < TIMED; i++) {
        set_expiry(client, i);
        client_text(client, kinds[i / 4].add, timed_key(i), LARGE + 1);
        expiries[i] = client_integer(client, "PEXPIRETIME %s", timed_key(i));
        cr_assert_gt(expiries[i], 0);
    }
}

static void expect_timed(struct client *client, const int64_t *expiries, const char *where)
{
    for (int i = 0; i < TIMED; i++) {
        int64_t got = client_integer(client, "PEXPIRETIME %s", timed_key(i));
        cr_expect_eq(got, expiries[i], "%s, %s: %lld, not %lld", where, timed_key(i),
            (long long)got, (long long)expiries[i]);
    }
}

static bool soon_keys_are_gone(struct client *client)
{
    for (int i = 0; i < TIMED; i++)
        if (is_soon(i) && strcmp(client_text(client, "TYPE %s", timed_key(i)), "none") != 0)
            return false;
    return client_integer(client, "DBSIZE") == TIMED / 2;
}

/* The encodings of all keys that expire later. */
static const char *encodings(struct client *client)
{
    const char *text = "";
    for (int i = 0; i < TIMED; i++)
        if (!is_soon(i))
            text = scratch_printf("%s%s %s\n", text, timed_key(i),
                client_text(client, "OBJECT ENCODING %s", timed_key(i)));
    return text;
}

static struct node *start_synced_replica(struct node *primary)
{
    struct node *replica = node_start_replica(primary, "");
    wait_until(10000, node_in_sync(replica, primary));
    return replica;
}

/* The AOF and the RDB file are each loaded twice: at once, and when some of their keys have
 * expired. One replica gets the keys from the replication stream, another one by a full sync. */
Test(restart, collections_keep_their_expiries)
{
    static const char with_aof[] = "appendonly yes\nrepl-diskless-sync-delay 0\n";
    int64_t by_aof[TIMED], by_rdb[TIMED];
    bad_host_begin((struct bad_host){});
    struct node *aof = node_start(with_aof), *rdb = node_start("repl-diskless-sync-delay 0\n");
    struct node *aof_late = node_prepare(with_aof), *rdb_late = node_prepare("");
    struct node *streamed = start_synced_replica(aof);
    fill_timed(node_client(aof), by_aof);
    fill_timed(node_client(rdb), by_rdb);
    const char *kept = encodings(node_client(aof));
    cr_expect_str_eq(encodings(node_client(rdb)), kept);
    wait_until(10000, node_in_sync(streamed, aof));
    expect_timed(node_client(streamed), by_aof, "stream");
    node_expect(rdb, "OK", "SAVE");
    node_kill(aof);
    node_kill(rdb);
    file_copy(node_path(rdb, "dump.rdb"), node_path(rdb_late, "dump.rdb"));
    cr_assert_eq(shell_run(5000, NULL, "cp -r %s %s", node_path(aof, "appendonlydir"),
                     node_folder(aof_late)),
        0);
    node_restart(aof);
    node_restart(rdb);
    struct node *synced = start_synced_replica(rdb);
    wait_until(10000, node_in_sync(streamed, aof));
    struct {
        struct node *node;
        const int64_t *expiries;
        const char *name;
    } all[] = { { aof, by_aof, "AOF" }, { rdb, by_rdb, "RDB" }, { streamed, by_aof, "stream" },
        { synced, by_rdb, "full sync" }, { aof_late, by_aof, "AOF, late" },
        { rdb_late, by_rdb, "RDB, late" } };
    enum { ALL = sizeof(all) / sizeof(*all), EARLY = 4 };
    for (int i = 0; i < EARLY; i++)
        expect_timed(node_client(all[i].node), all[i].expiries, all[i].name);
    bad_host_change((struct bad_host){ .clock_ahead_s = 2 * SOON_S });
    for (int i = 0; i < TIMED; i++)
        if (is_soon(i))
            by_aof[i] = by_rdb[i] = -2;
    for (int i = 0; i < EARLY; i++)
        wait_until(10000, soon_keys_are_gone(node_client(all[i].node)));
    node_launch(aof_late);
    node_launch(rdb_late);
    bad_host_end();
    for (int i = 0; i < ALL; i++) {
        struct client *client = node_client(all[i].node);
        wait_until(10000, soon_keys_are_gone(client));
        expect_timed(client, all[i].expiries, all[i].name);
        cr_expect_str_eq(encodings(client), kept, "%s", all[i].name);
    }
}
