/* Clusters of redis-server and the server under test (slotd): they replicate from each other, vote
 * for each other, and take over from each other. They also read each other's files. */
#include "common/slot.h"
#include "tests/support/choice.h"
#include "tests/support/cluster.h"
#include "tests/support/raw.h"
#include "tests/support/scratch.h"
#include "tests/support/shell.h"
#include "tests/support/wait.h"
#include "tests/support/writer.h"
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

TestSuite(mixed, .init = nodes_begin, .fini = nodes_end, .timeout = 150);

/* Nodes 0 to 2 are primaries, 3 to 5 their replicas. */
static struct cluster *start_mixed_cluster(unsigned redis)
{
    return cluster_start_mixed(redis, 3, 1, "cluster-node-timeout 5000\nappendonly yes\n");
}

/* Which nodes are redis-server. */
enum { REDIS_REPLICAS = 070, REDIS_PRIMARIES = 007, REDIS_EVERY_OTHER = 025 };

static void check_replication(struct cluster *cluster)
{
    for (int i = 0; i < cluster->count; i++) {
        struct node *replica = cluster_replica_of(cluster, cluster->nodes[i]);
        if (replica == NULL)
            continue;
        wait_until(20000, node_in_sync(replica, cluster->nodes[i]));
        cr_expect(node_same_data(cluster->nodes[i], replica), "%s and its replica differ",
            node_address(cluster->nodes[i]));
    }
}

static void fill_all_kinds(struct cluster *cluster)
{
    cluster_fill(cluster, "k", 3000);
    for (int i = 0; i < 300; i++) {
        const char *key = scratch_printf("t%d", i);
        struct node *owner = cluster_owner_of_key(cluster, key);
        if (i % 3 == 0)
            node_expect(owner, "OK", "SET %s %d PXAT 4000000000%03d", key, i * 1000003, i);
        else if (i % 3 == 1)
            node_expect(owner, "OK", "SET %s %s", key, scratch_printf("%*d", i * 50, i));
        else
            node_expect(owner, "OK", "SET %s %b", key, "\x00\x01\xff\r\n", (size_t)5);
    }
}

static void check_restarts_and_breaks(unsigned redis)
{
    struct cluster *cluster = start_mixed_cluster(redis);
    fill_all_kinds(cluster);
    check_replication(cluster);
    /* The connection is closed: a partial sync follows. */
    struct node *primary = cluster->nodes[0];
    int64_t partial = node_info_number(primary, "sync_partial_ok");
    node_expect(primary, "1", "CLIENT KILL TYPE replica");
    cluster_fill(cluster, "more", 1000);
    wait_until(20000, node_info_number(primary, "sync_partial_ok") > partial);
    check_replication(cluster);
    /* A replica restarts with its own files. */
    node_stop(cluster->nodes[4]);
    cluster_fill(cluster, "k", 1500);
    node_restart(cluster->nodes[4]);
    cluster_wait_ok(cluster, 30000);
    check_replication(cluster);
    cr_expect_eq(cluster_count_wrong(cluster, "k", 3000), 0);
}

Test(mixed, redis_replicates_from_slotd)
{
    check_restarts_and_breaks(REDIS_REPLICAS);
}

Test(mixed, slotd_replicates_from_redis)
{
    check_restarts_and_breaks(REDIS_PRIMARIES);
}

/* It is slow, because it runs for several node timeouts. */
static struct writer *start_writer(struct cluster *cluster)
{
    return writer_start(cluster, &(struct writer_options){ .pause_us = 5000 });
}

static void check_failovers(unsigned redis)
{
    struct cluster *cluster = start_mixed_cluster(redis);
    struct node *primary = cluster->nodes[0], *replica = cluster->nodes[3];
    struct writer *writer = start_writer(cluster);
    writer_wait(writer, 300, 20000);
    node_expect(replica, "OK", "CLUSTER FAILOVER");
    wait_until(20000, node_has_role(replica, "master") && node_has_role(primary, "slave"));
    cluster_wait_ok(cluster, 30000);
    writer_wait(writer, 300, 20000);
    writer_stop(writer);
    struct writer_report report = writer_report(writer);
    cr_expect_eq(report.errors, 0, "%ld errors, the first: %s", report.errors, report.first_error);
    cr_expect_eq(writer_count_lost(writer, INT64_MAX), 0);
    writer_free(writer);
    /* A killed primary of another shard. */
    writer = start_writer(cluster);
    writer_wait(writer, 300, 20000);
    int64_t start = now_ms();
    node_kill(cluster->nodes[1]);
    wait_until(30000, node_has_role(cluster->nodes[4], "master"));
    writer_wait(writer, 300, 20000);
    cluster_wait_ok(cluster, 30000);
    writer_stop(writer);
    fprintf(stderr, "%s took over from %s after %lld ms\n", node_program(cluster->nodes[4]),
        node_program(cluster->nodes[1]),
        (long long)writer_longest_outage(
            writer, start, now_ms(), SLOT_COUNT / 3 + 1, 2 * SLOT_COUNT / 3 - 1));
    cr_expect_eq(writer_count_lost(writer, start - 1000), 0);
    node_restart(cluster->nodes[1]);
    wait_until(30000, node_has_role(cluster->nodes[1], "slave"));
    cluster_wait_ok(cluster, 30000);
    check_replication(cluster);
    writer_free(writer);
}

Test(mixed, redis_takes_over_from_slotd, VARIANT_TEST)
{
    check_failovers(REDIS_REPLICAS);
}

Test(mixed, slotd_takes_over_from_redis)
{
    check_failovers(REDIS_PRIMARIES);
}

/* redis-cli asks each primary for a snapshot, as an old replica would. */
static void check_backup(struct cluster *cluster)
{
    const char *output;
    int status = shell_run(60000, &output, "mkdir backup && redis-cli --cluster backup %s backup",
        node_address(cluster->nodes[0]));
    cr_expect_eq(status, 0, "%s", output);
    int64_t keys = 0;
    for (int i = 0; i < cluster->primaries; i++) {
        struct node *copy = node_prepare("");
        status = shell_run(5000, &output, "mv backup/*-%s.rdb %s/dump.rdb",
            node_id(cluster->nodes[i]), node_folder(copy));
        cr_expect_eq(status, 0, "%s", output);
        node_launch(copy);
        keys += node_integer(copy, "DBSIZE");
        node_stop(copy);
    }
    cr_expect_eq(keys, cluster_count_keys(cluster));
}

/* In both directions, while clients write. */
Test(mixed, redis_cli_moves_slots_between_both, VARIANT_TEST)
{
    struct cluster *cluster = start_mixed_cluster(REDIS_EVERY_OTHER);
    fill_all_kinds(cluster);
    struct writer *writer = writer_start(cluster, NULL);
    writer_wait(writer, 500, 20000);
    for (int i = 0; i < 3; i++) {
        const char *output;
        int status = shell_run(60000, &output,
            "redis-cli --cluster reshard %s --cluster-from %s --cluster-to %s --cluster-slots 30 "
            "--cluster-yes | tail -n 15",
            node_address(cluster->nodes[2]), node_id(cluster->nodes[i]),
            node_id(cluster->nodes[(i + 1) % 3]));
        cr_expect_eq(status, 0, "%s", output);
        cluster_wait_ok(cluster, 20000);
    }
    writer_wait(writer, 500, 20000);
    writer_stop(writer);
    struct writer_report report = writer_report(writer);
    cr_expect_eq(report.errors, 0, "%ld errors, the first: %s", report.errors, report.first_error);
    cr_expect_eq(writer_count_lost(writer, INT64_MAX), 0);
    cr_expect_eq(cluster_count_wrong(cluster, "k", 3000), 0);
    check_replication(cluster);
    check_backup(cluster);
    writer_free(writer);
}

/* slotd gives slots to redis-server while it receives others. Each redis-cli has passed its check
 * for open slots before the other begins. */
Test(mixed, two_redis_cli_at_once_lose_no_keys, VARIANT_TEST)
{
    enum { KEYS = 30000 };
    struct cluster *cluster = cluster_start_mixed(04, 3, 0, "cluster-node-timeout 5000\n");
    const char *output, *reshards[2];
    cluster_fill(cluster, "k", KEYS);
    for (int i = 0; i < 2; i++)
        reshards[i] = scratch_printf(
            "(until [ $(grep -l yes/no out0 out1 | wc -l) = 2 ]; do sleep 0.01; done; echo yes) | "
            "redis-cli --cluster reshard %s --cluster-from %s --cluster-to %s --cluster-slots 300 "
            ">out%d",
            node_address(cluster->nodes[0]), node_id(cluster->nodes[i]),
            node_id(cluster->nodes[i + 1]), i);
    int status = shell_run(100000, &output, "cd %s; touch out0 out1; %s & %s && wait $!",
        scratch_folder(), reshards[0], reshards[1]);
    cr_expect_eq(status, 0, "%s", output);
    cr_assert_eq(cluster_count_keys(cluster), KEYS);
    cluster_wait_ok(cluster, 20000);
    cr_expect_eq(cluster_count_wrong(cluster, "k", KEYS), 0);
}

static int64_t read_epoch(struct node *node, const char *kind)
{
    return info_number(node_text(node, "CLUSTER INFO"), scratch_printf("cluster_%s_epoch", kind));
}

/* After its restart, slotd hasn't heard from the target, and can't know that it isn't slotd. */
Test(mixed, a_new_epoch_is_announced_after_a_restart_during_a_move, CASE_TEST)
{
    struct cluster *cluster = cluster_start_mixed(04, 3, 0, "cluster-node-timeout 60000\n");
    struct node *source = cluster->nodes[0], *middle = cluster->nodes[1],
                *redis = cluster->nodes[2];
    int64_t epoch = read_epoch(middle, "my");
    node_expect(middle, "OK", "CLUSTER SETSLOT 6000 MIGRATING %s", node_id(redis));
    node_pause(redis);
    node_stop(middle);
    node_restart(middle);
    wait_until(30000, strstr(node_text(middle, "CLUSTER INFO"), "cluster_state:ok") != NULL);
    node_expect(source, "OK", "CLUSTER MIGRATESLOTS SLOTSRANGE 0 0 NODE %s", node_id(middle));
    wait_until(20000, read_epoch(middle, "current") > 3);
    cr_expect_eq(read_epoch(middle, "my"), epoch);
    node_resume(redis);
    wait_until(20000, read_epoch(middle, "my") > 3);
}

/* An import ends only when redis-server has answered. One that was reset ignores the epoch. */
Test(mixed, a_new_epoch_is_announced_to_the_target_of_a_move, CASE_TEST)
{
    struct cluster *cluster = cluster_start_mixed(04, 3, 0, "cluster-node-timeout 60000\n");
    struct node *source = cluster->nodes[0], *middle = cluster->nodes[1],
                *redis = cluster->nodes[2];
    int64_t epoch = read_epoch(middle, "my");
    node_expect(middle, "OK", "CLUSTER SETSLOT 6000 MIGRATING %s", node_id(redis));
    node_pause(redis);
    node_expect(source, "OK", "CLUSTER MIGRATESLOTS SLOTSRANGE 0 0 NODE %s", node_id(middle));
    wait_until(20000, read_epoch(middle, "current") > 3);
    cr_expect_eq(read_epoch(middle, "my"), epoch);
    node_resume(redis);
    node_expect(redis, "OK", "CLUSTER RESET SOFT");
    wait_until(20000, read_epoch(source, "current") > 3);
    node_expect(source, "*", "CLUSTER BUMPEPOCH");
    wait_until(20000, read_epoch(middle, "current") >= read_epoch(source, "my"));
    node_expect(middle, "OK", "CLUSTER SETSLOT 1 IMPORTING %s", node_id(source));
    node_expect(middle, "OK", "CLUSTER SETSLOT 1 NODE %s", node_id(middle));
}

Test(mixed, a_move_to_redis_begins_when_it_knows_the_epoch_of_the_source, CASE_TEST)
{
    struct cluster *cluster = cluster_start_mixed(04, 3, 0, "cluster-node-timeout 60000\n");
    struct node *source = cluster->nodes[0], *redis = cluster->nodes[2];
    struct client *client = client_open(node_port(source));
    const char *id = node_id(redis);
    node_pause(redis);
    node_expect(source, "BUMPED *", "CLUSTER BUMPEPOCH");
    static const char *const cancels[] = { "CLUSTER SETSLOT 5 STABLE",
        "CLUSTER SETSLOT 5 NODE %s" };
    for (int i = 0; i < 2; i++) {
        client_expect(client, "PONG", "PING");
        client_queue(client, "CLUSTER SETSLOT 5 MIGRATING %s", id);
        client_flush(client);
        wait_until(20000, strstr(node_text(source, "CLIENT LIST"), "cmd=cluster|setslot"));
        node_expect(source, "OK", "CLUSTER SETSLOT 6 STABLE"); /* the bus thread has had its turn */
        cr_expect_null(strchr(cluster_nodes_line(source, source), '['));
        node_expect(source, "OK", cancels[i], node_id(source));
        client_expect_next(client, "-ERR The move of slot 5 was cancelled*");
    }
    client_queue(client, "CLUSTER SETSLOT 5 MIGRATING %s", id);
    client_flush(client);
    node_resume(redis);
    client_expect_next(client, "OK");
    client_close(client);
}

/* The source has raised its epoch unnoticed, and claims the slot once more before it is told. */
Test(mixed, an_imported_slot_is_defended_during_a_move_to_redis, CASE_TEST)
{
    struct cluster *cluster = cluster_start_mixed(05, 3, 0, "cluster-node-timeout 60000\n");
    struct node *source = cluster->nodes[0], *middle = cluster->nodes[1];
    node_expect(middle, "OK", "CLUSTER SETSLOT 6000 MIGRATING %s", node_id(cluster->nodes[2]));
    node_expect(middle, "OK", "CLUSTER SETSLOT 0 IMPORTING %s", node_id(source));
    node_expect(source, "*", "CLUSTER BUMPEPOCH");
    node_expect(middle, "OK", "CLUSTER SETSLOT 0 NODE %s", node_id(middle));
    node_expect(source, "OK", "CLUSTER SETSLOT 0 NODE %s", node_id(middle));
    wait_until(20000, read_epoch(middle, "my") > read_epoch(source, "my"));
}

/* One node of each kind is killed and comes back. */
Test(mixed, both_notice_failed_nodes, VARIANT_TEST)
{
    struct cluster *cluster = start_mixed_cluster(REDIS_EVERY_OTHER);
    cr_expect(cluster_agrees_on_owners(cluster));
    for (int victim = 4; victim < 6; victim++) {
        node_kill(cluster->nodes[victim]);
        for (int i = 0; i < 6; i++)
            if (i != victim)
                wait_until(20000, cluster_sees(cluster->nodes[i], cluster->nodes[victim], "fail"));
        node_restart(cluster->nodes[victim]);
        cluster_wait_ok(cluster, 30000);
    }
    const char *output;
    for (int i = 0; i < 2; i++) {
        int status = shell_run(
            20000, &output, "redis-cli --cluster check %s", node_address(cluster->nodes[i]));
        cr_expect_eq(status, 0, "%s", output);
    }
}

/* The primaries of redis-server still consider the shard's primary failed for two node timeouts.
 * They would vote for its replica, but the replica promises not to ask them. */
Test(mixed, slotd_shard_that_was_dead_is_back_before_redis_forgives, VARIANT_TEST)
{
    enum { TIMEOUT = 3000, REDIS_OTHER_SHARDS = 066 };
    struct cluster *cluster =
        cluster_start_mixed(REDIS_OTHER_SHARDS, 3, 1, "cluster-node-timeout %d\n", TIMEOUT);
    struct node *primary = cluster->nodes[0], *replica = cluster->nodes[3];
    const char *key = "k0";
    for (int i = 1; cluster_owner_of_key(cluster, key) != primary; i++)
        key = scratch_printf("k%d", i);
    node_kill(primary);
    node_kill(replica);
    for (int i = 1; i < 3; i++)
        wait_until(20000, cluster_sees(cluster->nodes[i], primary, "fail"));
    node_restart(replica);
    node_restart(primary);
    int64_t start = now_ms();
    wait_until(TIMEOUT, strcmp(node_text(primary, "SET %s v", key), "OK") == 0);
    fprintf(stderr, "a shard takes writes %lld ms after its restart (node timeout %d ms)\n",
        (long long)(now_ms() - start), TIMEOUT);
    cluster_wait_ok(cluster, 30000);
    cr_expect(node_has_role(primary, "master"));
    node_expect(primary, "v", "GET %s", key);
}

/* RDB and AOF, in both directions. */
Test(mixed, both_read_the_files_of_the_other)
{
    static const char *const config = "appendonly yes\nappendfsync always\nsave 3600 1\n";
    const char *first = "redis-server", *second = NULL;
    for (int turn = 0; turn < 2; turn++) {
        struct node *from = node_start_program(turn == 0 ? first : second, "%s", config);
        for (int i = 0; i < 500; i++)
            node_expect(from, "OK", "SET k%d %s PXAT 4000000000%03d", i,
                scratch_printf("%*d", 1 + i, i), i);
        node_expect(from, "Background append only file rewriting started", "BGREWRITEAOF");
        wait_until(20000, node_info_number(from, "aof_rewrite_in_progress") == 0);
        node_expect(from, "1500", "INCRBY n 1500");
        node_kill(from);
        struct node *to = node_prepare_program(
            turn == 0 ? second : first, "%sdir %s\n", config, node_folder(from));
        node_launch(to);
        node_expect(to, "501", "DBSIZE");
        node_expect(to, "1500", "GET n");
        node_expect(to, "4000000000123", "PEXPIRETIME k123");
        node_expect(to, "500", "STRLEN k499");
        node_stop(to);
        /* without the AOF */
        const char *output;
        cr_expect_eq(shell_run(5000, &output, "rm -r %s/appendonlydir", node_folder(from)), 0);
        struct node *last = node_prepare_program(
            turn == 0 ? first : second, "dir %s\ndbfilename dump.rdb\n", node_folder(from));
        node_launch(last);
        node_expect(last, "501", "DBSIZE");
        node_expect(last, "500", "STRLEN k499");
        node_stop(last);
    }
}

/* ---- Pub/sub ---- */

/* Normal messages reach all nodes; sharded ones reach the two nodes of the shard, one of each
 * kind. */
Test(mixed, messages_reach_both)
{
    struct cluster *cluster = start_mixed_cluster(REDIS_EVERY_OTHER);
    struct raw *plain[6], *sharded[6];
    for (int i = 0; i < 6; i++)
        plain[i] = raw_open_subscriber(node_port(cluster->nodes[i]), "SUBSCRIBE all");
    for (int from = 0; from < 6; from++) {
        node_expect(cluster->nodes[from], "1", "PUBLISH all %d", from);
        for (int i = 0; i < 6; i++)
            raw_expect_message(plain[i], "message", "all", scratch_printf("%d", from));
    }
    for (int shard = 0; shard < 3; shard++) {
        struct node *primary = cluster->nodes[shard], *replica = cluster->nodes[3 + shard];
        const char *channel = NULL;
        for (int i = 0; channel == NULL; i++) {
            const char *name = scratch_printf("shard%d", i);
            if (cluster_owner_of_key(cluster, name) == primary)
                channel = name;
        }
        const char *line = scratch_printf("SSUBSCRIBE %s", channel);
        sharded[shard] = raw_open_subscriber(node_port(primary), line);
        sharded[3 + shard] = raw_open_subscriber(node_port(replica), line);
        node_expect(primary, "1", "SPUBLISH %s 1", channel);
        raw_expect_message(sharded[shard], "smessage", channel, "1");
        raw_expect_message(sharded[3 + shard], "smessage", channel, "1");
        node_expect(replica, "1", "SPUBLISH %s 2", channel);
        raw_expect_message(sharded[shard], "smessage", channel, "2");
        raw_expect_message(sharded[3 + shard], "smessage", channel, "2");
    }
    for (int i = 0; i < 6; i++) {
        raw_close(plain[i]);
        raw_close(sharded[i]);
    }
}

/* With a slot that its replica hasn't heard of, Valkey stays a primary, and deletes the keys of the
 * others. The slow command delays the replica's change of role. */
Test(mixed, a_promoted_replica_ignores_the_deletions_of_its_old_primary, VARIANT_TEST)
{
    const char *slotd = server_path(), *valkey = "build/peers/valkey/server";
    if (access(valkey, X_OK) != 0)
        cr_skip_test("there is no %s: `make deps` could not fetch it", valkey);
    setenv("SERVER", valkey, 1);
    struct cluster *cluster = cluster_start(2, 0,
        "cluster-require-full-coverage no\ncluster-node-timeout 60000\nrepl-diskless-sync-delay "
        "0\n");
    struct node *primary = cluster->nodes[0], *replica = cluster_add_node(cluster, slotd);
    node_expect(primary, "OK", "CLUSTER DELSLOTS 0");
    node_expect(replica, "OK", "CLUSTER MEET 127.0.0.1 %d", node_port(primary));
    wait_until(
        20000, strcmp(node_text(replica, "CLUSTER REPLICATE %s", node_id(primary)), "OK") == 0);
    node_text(primary, "EVAL %s 1 b", "for i=1,300000 do redis.call('ZADD',KEYS[1],i,i) end");
    wait_until(60000, node_in_sync(replica, primary));
    node_expect(primary, "300000", "ZUNIONSTORE {b}union 4 b b b b");
    node_expect(primary, "OK", "SET {b}last value");
    node_expect(primary, "OK", "CLUSTER ADDSLOTS 0");
    node_expect(replica, "OK", "CLUSTER FAILOVER TAKEOVER");
    wait_until(20000, node_info_is(replica, "role", "master"));
    wait_until(20000, strcmp(node_text(replica, "EXISTS b {b}last"), "2") == 0);
}
