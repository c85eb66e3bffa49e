/* slotctl backup: which nodes it copies, and what it does if the cluster changes meanwhile. */
#include "tests/support/bad_host.h"
#include "tests/support/file.h"
#include "tests/support/scratch.h"
#include "tests/support/slotctl.h"
#include "tests/support/small_disk.h"
#include "tests/support/wait.h"
#include <signal.h>
#include <sys/wait.h>

TestSuite(console_backup, .init = nodes_begin, .fini = nodes_end, .timeout = 180);

/* Primaries wait 5 seconds for more replicas by default. */
static const char at_once[] = "repl-diskless-sync-delay 0\n";

static const char library[] =
    "#!lua name=mylib\nredis.register_function('answer', function() return 42 end)";

/* Small and large values of each type. */
static void fill_all_types(struct node *node)
{
    static const int sizes[] = { 3, 2000 };
    struct client *client = node_client(node);
    char *large = scratch_printf("%02000000d", 7);
    node_expect(node, "OK", "SET large %s", large);
    node_expect(node, "OK", "SET number 123456");
    node_expect(node, "OK", "SET soon x PX 500000");
    node_expect(node, "1", "PFADD loglog a b c");
    node_expect(node, "OK", "SET %b %b", "a\0b\r\n", (size_t)5, "\0\xff", (size_t)2);
    for (int i = 0; i < 2; i++) {
        for (int j = 0; j < sizes[i]; j++) {
            client_queue(client, "RPUSH list%d element-%d", i, j);
            client_queue(client, "SADD numbers%d %d", i, j);
            client_queue(client, "SADD set%d member-%d", i, j);
            client_queue(client, "HSET hash%d field-%d %d", i, j, j);
            client_queue(client, "ZADD zset%d %d.5 member-%d", i, j, j);
            client_queue(client, "XADD stream%d %d-1 field value-%d", i, j + 1, j);
        }
        client_expect_success(client, 6 * sizes[i]);
        node_expect(node, "OK", "XGROUP CREATE stream%d group 0", i);
        node_text(node, "XREADGROUP GROUP group reader COUNT 2 STREAMS stream%d >", i);
    }
    node_expect(node, "mylib", "FUNCTION LOAD %s", library);
}

static void all_types_come_back(void)
{
    struct node *first = node_start_owner("%s", at_once), *last = node_start_owner("%s", at_once);
    struct cluster *cluster = cluster_start(3, 1, "%s", at_once);
    fill_all_types(first);
    slotctl_wait_clean(cluster);
    json_t *backup = slotctl_json(0, "-p %d backup %s", node_port(first), scratch_path("one"));
    int64_t keys = node_integer(first, "DBSIZE");
    cr_expect_eq(slotctl_json_number(backup, "keys"), keys);
    json_decref(backup);
    cr_expect_eq(
        slotctl("-p %d restore %s --dry-run", cluster_first_port(cluster), scratch_path("one")), 0);
    cr_expect_eq(cluster_count_keys(cluster), 0);
    cr_expect_eq(slotctl("-p %d restore %s", cluster_first_port(cluster), scratch_path("one")), 4);
    json_t *restore =
        slotctl_json(0, "-p %d restore %s --yes", cluster_first_port(cluster), scratch_path("one"));
    cr_expect_eq(slotctl_json_number(restore, "restored"), keys);
    cr_expect_eq(slotctl_json_number(restore, "functions"), 1);
    json_decref(restore);
    cr_expect_eq(cluster_count_keys(cluster), keys);

    slotctl_wait_clean(cluster);
    cr_expect_eq(
        slotctl("-p %d wait synced", cluster_first_port(cluster)), 0, "%s", slotctl_output);
    cr_assert_eq(slotctl("-p %d backup %s", cluster_first_port(cluster), scratch_path("three")), 0,
        "%s", slotctl_output);
    cr_expect(slotctl_printed("from replica"), "%s", slotctl_output);
    cr_assert_eq(slotctl("-p %d restore %s --yes", node_port(last), scratch_path("three")), 0, "%s",
        slotctl_output);
    cr_expect(node_same_data(first, last));
    node_expect(last, "42", "FCALL answer 0");
}

TEST_BOTH(console_backup, all_types_come_back)

/* The first replica has lost keys, the second has never synchronized, and the third has lost its
 * connection. */
static void incomplete_replicas_are_no_source(void)
{
    enum { KEYS = 600 };
    struct cluster *cluster = cluster_start(3, 1, "%s", at_once);
    struct node *replicas[3];
    cluster_fill(cluster, "key:", KEYS);
    for (int i = 0; i < 3; i++) {
        replicas[i] = cluster_replica_of(cluster, cluster->nodes[i]);
        wait_until(20000, node_in_sync(replicas[i], cluster->nodes[i]));
    }
    node_expect(replicas[0], "OK", "CONFIG SET replica-read-only no");
    node_expect(replicas[0], "OK", "FLUSHALL");
    node_kill(replicas[1]);
    node_add_config(replicas[1], "masteruser nobody\nmasterauth wrong\ndbfilename none.rdb\n");
    node_restart(replicas[1]);
    node_expect(replicas[2], "OK", "CONFIG SET masteruser nobody masterauth wrong");
    node_expect(cluster->nodes[2], "*", "CLIENT KILL TYPE replica");
    wait_until(20000, node_info_is(replicas[2], "master_link_status", "down"));
    json_t *backup =
        slotctl_json(0, "-p %d backup %s", cluster_first_port(cluster), scratch_path("b"));
    cr_expect_eq(slotctl_json_number(backup, "keys"), KEYS);
    for (size_t i = 0; i < 3; i++)
        cr_expect(json_is_false(json_object_get(
                      json_array_get(json_object_get(backup, "shards"), i), "from_replica")),
            "%s", slotctl_output);
    json_decref(backup);
}

TEST_BOTH(console_backup, incomplete_replicas_are_no_source)

Test(console_backup, a_primary_that_has_lost_its_data_is_no_source)
{
    struct cluster *cluster = cluster_start(3, 1, "%scluster-replica-no-failover yes\n", at_once);
    struct node *primary = cluster->nodes[0], *replica = cluster_replica_of(cluster, primary);
    int port = node_port(cluster->nodes[1]);
    cluster_fill(cluster, "key:", 100);
    wait_until(20000, node_in_sync(replica, primary));
    cr_expect_eq(slotctl("-p %d backup %s", port, scratch_path("good")), 0, "%s", slotctl_output);
    cr_expect(slotctl_printed(scratch_printf(
                  ".rdb contains %lld keys", (long long)node_integer(primary, "DBSIZE"))),
        "%s", slotctl_output);
    node_kill(primary);
    node_restart(primary);
    wait_until(20000, node_log_has(replica, "delays synchronization"));
    wait_until(20000, slotctl("-p %d backup %s --dry-run", port, scratch_path("bad")) != 0 &&
                          slotctl_printed("a backup would lack data"));
    cr_expect_neq(slotctl("-p %d backup %s", port, scratch_path("bad")), 0, "%s", slotctl_output);
    cr_expect_not(file_exists(scratch_path("bad/backup.json")));
}

Test(console_backup, the_plan_gives_no_key_count_without_info, CASE_TEST)
{
    struct node *node = node_start_owner("");
    node_expect(node, "OK", "ACL SETUSER default -info");
    slotctl("-p %d backup %s --dry-run", node_port(node), scratch_path("backup"));
    cr_expect(slotctl_printed("an unknown number of keys"), "%s", slotctl_output);
}

Test(console_backup, a_primary_at_maxclients_is_not_taken_for_restarted, CASE_TEST)
{
    struct cluster *cluster = cluster_start(3, 0, at_once);
    struct node *full = cluster->nodes[1];
    const char *output = scratch_path("backup.out");
    const char *command =
        scratch_printf("-p %d backup %s", cluster_first_port(cluster), scratch_path("backup"));
    int status;
    cluster_fill(cluster, "key:", 30);
    node_expect(full, "OK", "CONFIG SET maxclients 1");
    cr_expect_eq(slotctl("%s", command), 1, "%s", slotctl_output);
    cr_expect(slotctl_printed("max number of clients") && !slotctl_printed("restarted"), "%s",
        slotctl_output);

    node_expect(full, "OK", "CONFIG RESETSTAT");
    pid_t pid = slotctl_start(output, command);
    wait_until(20000, node_info_number(full, "rejected_connections") > 0);
    node_expect(full, "OK", "CONFIG SET maxclients 100");
    cr_assert_eq(waitpid(pid, &status, 0), pid);
    cr_expect_eq(status, 0, "%s", file_read(output, NULL));
}

Test(console_backup, a_forgotten_primary_is_saved_too)
{
    struct cluster *cluster = cluster_start(3, 0, at_once);
    int port = cluster_first_port(cluster);
    cluster_fill(cluster, "key:", 30);
    slotctl("-p %d status", port); /* it remembers the members */
    for (int i = 0; i < 2; i++)
        node_expect(cluster->nodes[i], "*", "CLUSTER FORGET %s", node_id(cluster->nodes[2]));
    json_t *backup = slotctl_json(0, "-p %d backup %s", port, scratch_path("all"));
    cr_expect_eq(slotctl_json_number(backup, "keys"), 30);
    json_decref(backup);

    node_stop(cluster->nodes[2]);
    cr_expect_eq(slotctl("-p %d backup %s", port, scratch_path("part")), 1, "%s", slotctl_output);
    cr_expect(slotctl_printed("is incomplete: it lacks"), "%s", slotctl_output);
    slotctl("-p %d -n restore %s", node_port(node_start_owner("")), scratch_path("part"));
    cr_expect(slotctl_printed("is incomplete: it lacks"), "%s", slotctl_output);
}

/* It is connected, has all keys, and is only a few bytes behind. */
Test(console_backup, a_stalled_replica_is_no_source)
{
    struct cluster *cluster = cluster_start(3, 1, "%s", at_once);
    struct node *primary = cluster->nodes[0], *replica = cluster_replica_of(cluster, primary);
    const char *key = cluster_find_key(cluster, primary);
    node_expect(primary, "OK", "SET %s old", key);
    wait_until(20000, node_in_sync(replica, primary));
    node_expect(replica, "OK", "CLIENT PAUSE 600000 WRITE");
    node_expect(primary, "OK", "SET %s new", key);
    json_t *backup =
        slotctl_json(0, "-p %d backup %s", cluster_first_port(cluster), scratch_path("b"));
    cr_expect(json_is_false(json_object_get(
                  json_array_get(json_object_get(backup, "shards"), 0), "from_replica")),
        "%s", slotctl_output);
    json_decref(backup);
    node_expect(replica, "OK", "CLIENT UNPAUSE");
}

/* As during an upgrade. Redis 7.0 can't restore a small set in the encoding of Redis 8. */
Test(console_backup, a_newer_replica_is_no_source, LONG_TEST)
{
    const char *config = scratch_printf("cluster-enabled yes\n%s", at_once);
    struct cluster cluster = { .count = 2, .primaries = 1, .replicas = 1 };
    cluster.nodes[0] = node_prepare_program("redis-server", "%s", config);
    cluster.nodes[1] = node_prepare_program(node_find_peer("redis"), "%s", config);
    for (int i = 0; i < 2; i++)
        node_launch(cluster.nodes[i]);
    cluster_form(&cluster, CLUSTER_BY_COMMANDS);
    struct node *primary = cluster.nodes[0];
    node_expect(primary, "1", "SADD set member");
    wait_until(20000, node_in_sync(cluster.nodes[1], primary));
    cr_assert_eq(
        slotctl("-p %d backup %s", node_port(primary), scratch_path("b")), 0, "%s", slotctl_output);
    node_expect(primary, "OK", "FLUSHALL");
    cr_expect_eq(slotctl("-p %d --yes restore %s", node_port(primary), scratch_path("b")), 0, "%s",
        slotctl_output);
    node_expect(primary, "[member]", "SMEMBERS set");
}

/* The first replica makes backup wait. Meanwhile, a slot moves to the shard of the second one. */
Test(console_backup, a_replica_that_lacks_moved_keys_is_no_source, CASE_TEST)
{
    setenv("SERVER", "redis-server", 1);
    struct cluster *cluster = cluster_start(2, 1, "%s", at_once);
    struct node *source = cluster->nodes[0], *target = cluster->nodes[1];
    struct node *first = cluster_replica_of(cluster, source),
                *second = cluster_replica_of(cluster, target);
    const char *output = scratch_path("backup.out");
    int status;
    cluster_fill(cluster, "key:", 100);
    wait_until(20000, node_in_sync(first, source) && node_in_sync(second, target));
    node_expect(first, "OK", "CLIENT PAUSE 600000 WRITE");
    node_expect(source, "OK", "SET {06S} value");
    int64_t connections = node_info_number(second, "total_connections_received");
    pid_t pid = slotctl_start(
        output, scratch_printf("-p %d backup %s", node_port(source), scratch_path("b")));
    wait_until(20000, node_info_number(second, "total_connections_received") > connections);
    wait_at_most(100, slotctl_has_ended(pid)); /* for the end of its first poll */
    node_expect(second, "OK", "CLIENT PAUSE 600000 WRITE");
    node_expect(target, "OK", "CLUSTER SETSLOT 0 IMPORTING %s", node_id(source));
    node_expect(source, "OK", "MIGRATE 127.0.0.1 %d {06S} 0 5000", node_port(target));
    node_expect(target, "OK", "CLUSTER SETSLOT 0 NODE %s", node_id(target));
    node_expect(source, "OK", "CLUSTER SETSLOT 0 NODE %s", node_id(target));
    waitpid(pid, &status, 0);
    const char *text = file_read(output, NULL);
    cr_expect(
        strstr(text, "saved 101 keys") != NULL || status != 0, "%s", text); /* it may refuse */
}

/* The second replica makes backup wait. Meanwhile, the first one is emptied. */
Test(console_backup, a_replica_that_is_reset_meanwhile_is_no_source, CASE_TEST)
{
    struct cluster *cluster = cluster_start(2, 1, "%s", at_once);
    struct node *first = cluster_replica_of(cluster, cluster->nodes[0]),
                *second = cluster_replica_of(cluster, cluster->nodes[1]);
    const char *output = scratch_path("backup.out");
    cluster_fill(cluster, "key:", 100);
    wait_until(
        20000, node_in_sync(first, cluster->nodes[0]) && node_in_sync(second, cluster->nodes[1]));
    node_expect(second, "OK", "CLIENT PAUSE 600000 WRITE");
    cluster_fill(cluster, "key:", 100);
    int64_t connections = node_info_number(second, "total_connections_received");
    pid_t pid = slotctl_start(
        output, scratch_printf("-p %d backup %s", cluster_first_port(cluster), scratch_path("b")));
    wait_until(20000, node_info_number(second, "total_connections_received") > connections + 1);
    node_expect(first, "OK", "CLUSTER RESET");
    waitpid(pid, NULL, 0);
    const char *text = file_read(output, NULL);
    cr_expect_not_null(strstr(text, "saved 100 keys"), "%s", text);
}

Test(console_backup, a_snapshot_that_redis_had_begun_earlier_is_not_used, CASE_TEST)
{
    setenv("SERVER", "redis-server", 1);
    struct node *node = node_start_owner("repl-diskless-sync no\nrdb-key-save-delay 2000000\n");
    node_expect(node, "OK", "SET first 1");
    pid_t pid = slotctl_start(scratch_path("early.out"),
        scratch_printf("-p %d backup %s", node_port(node), scratch_path("early")));
    wait_until(20000, node_info_is(node, "rdb_bgsave_in_progress", "1"));
    node_expect(node, "OK", "CONFIG SET rdb-key-save-delay 0");
    node_expect(node, "OK", "SET second 2");
    slotctl("-p %d backup %s", node_port(node), scratch_path("late"));
    cr_expect(slotctl_printed("saved 2 keys"), "%s", slotctl_output);
    waitpid(pid, NULL, 0);
}

Test(console_backup, begins_anew_after_a_planned_failover, CASE_TEST)
{
    struct cluster *cluster = cluster_start(1, 1, "%s", at_once);
    struct node *replica = cluster->nodes[1];
    cluster_fill(cluster, "key:", 100);
    wait_until(20000, node_in_sync(replica, cluster->nodes[0]));
    node_expect(replica, "OK", "CONFIG SET rdb-key-save-delay 1000000");
    pid_t pid = slotctl_start(scratch_path("backup.out"),
        scratch_printf("-p %d backup %s", node_port(replica), scratch_path("b")));
    wait_until(20000, node_info_number(replica, "sync_full") > 0);
    node_expect(replica, "OK", "CLUSTER FAILOVER");
    wait_until(20000, node_has_role(replica, "master"));
    node_expect(replica, "OK", "CONFIG SET rdb-key-save-delay 0");
    waitpid(pid, NULL, 0);
    const char *output = file_read(scratch_path("backup.out"), NULL);
    cr_expect(strstr(output, "retrying") && strstr(output, "saved 100 keys"), "%s", output);
}

/* Slots that move while the copy waits for the start of a snapshot. */
Test(console_backup, begins_anew_when_slots_move)
{
    struct cluster *cluster = cluster_start(3, 0, "%s", at_once);
    int port = cluster_first_port(cluster), status;
    cluster_fill(cluster, "key:", 1000);
    slotctl_wait_clean(cluster);
    node_expect(cluster->nodes[2], "OK", "CONFIG SET repl-diskless-sync-delay 4");
    pid_t pid = slotctl_start(
        scratch_path("backup.out"), scratch_printf("-p %d backup %s", port, scratch_path("b")));
    for (int i = 0; i < 3; i++) /* the handshakes have time limits, which SIGSTOP would exceed */
        wait_until(20000, node_info_number(cluster->nodes[i], "sync_full") > 0);
    kill(pid, SIGSTOP); /* the slots may need longer than the delay */
    cr_expect_eq(
        slotctl("-p %d reshard --to %d --range 0-99 --yes", port, node_port(cluster->nodes[1])), 0,
        "%s", slotctl_output);
    node_expect(cluster->nodes[2], "OK", "CONFIG SET repl-diskless-sync-delay 0");
    kill(pid, SIGCONT);
    waitpid(pid, &status, 0);
    const char *output = file_read(scratch_path("backup.out"), NULL);
    cr_expect(WIFEXITED(status) && WEXITSTATUS(status) == 0, "%s", output);
    cr_expect_not_null(strstr(output, "retrying"), "%s", output);
    struct node *one = node_start_owner("");
    cr_expect_eq(slotctl("-p %d restore %s --yes", node_port(one), scratch_path("b")), 0);
    node_expect(one, "1000", "DBSIZE");
}

/* Starts a backup, and kills the first of two primaries when only its shard has been copied. Its
 * file then has the last copy of its keys. */
static pid_t lose_copied_primary(struct cluster *cluster)
{
    struct node *first = cluster->nodes[0], *slow = cluster->nodes[1];
    node_expect(slow, "OK", "CONFIG SET repl-diskless-sync-delay 600");
    pid_t pid = slotctl_start(scratch_path("backup.out"),
        scratch_printf("-p %d backup %s", node_port(slow), scratch_path("b")));
    wait_until(20000, strstr(node_log(first), "Connection with replica 127.0.0.1:0 lost") != NULL &&
                          node_info_number(slow, "sync_full") > 0);
    node_kill(first);
    return pid;
}

Test(console_backup, a_primary_may_fail_after_it_has_been_copied, CASE_TEST)
{
    struct cluster *cluster = cluster_start(2, 0, "%scluster-node-timeout 60000\n", at_once);
    int status;
    cluster_fill(cluster, "key:", 1000);
    pid_t pid = lose_copied_primary(cluster);
    node_expect(cluster->nodes[1], "OK", "CONFIG SET repl-diskless-sync-delay 0");
    waitpid(pid, &status, 0);
    const char *output = file_read(scratch_path("backup.out"), NULL);
    cr_expect(status == 0 && strstr(output, "saved 1,000 keys") != NULL, "%s", output);
    cr_expect_not_null(strstr(output, "can't verify that shard-A.rdb is complete"), "%s", output);
}

Test(console_backup, a_failed_backup_keeps_the_file_of_a_failed_primary, CASE_TEST)
{
    struct cluster *cluster = cluster_start(2, 0, "%scluster-node-timeout 60000\n", at_once);
    int status;
    cluster_fill(cluster, "key:", 1000);
    int64_t keys = node_integer(cluster->nodes[0], "DBSIZE");
    pid_t pid = lose_copied_primary(cluster);
    node_kill(cluster->nodes[1]);
    waitpid(pid, &status, 0);
    const char *output = file_read(scratch_path("backup.out"), NULL);
    cr_expect(status != 0 && strstr(output, "\na primary has failed") != NULL, "%s", output);
    struct node *one = node_start_owner(at_once);
    cr_expect_eq(
        slotctl("-p %d backup %s", node_port(one), scratch_path("b")), 0, "%s", slotctl_output);
    cr_expect_eq(slotctl("-p %d --yes restore %s --missing", node_port(one),
                     scratch_path("b/incomplete-1/shard-A.rdb")),
        0, "%s", slotctl_output);
    cr_expect_eq(node_integer(one, "DBSIZE"), keys);
}

static void expect_file_to_survive(int signal)
{
    struct cluster *cluster = cluster_start(2, 0, "%scluster-node-timeout 60000\n", at_once);
    const char *file = scratch_path("b/shard-A.rdb");
    cluster_fill(cluster, "key:", 1000);
    pid_t pid = lose_copied_primary(cluster);
    wait_until(20000, access(file, R_OK) == 0);
    long size = file_size(file);
    kill(pid, signal);
    waitpid(pid, NULL, 0);
    cr_expect_eq(access(file, F_OK) == 0, signal == SIGKILL, "it cleans up if it can");
    node_restart(cluster->nodes[0]);
    node_expect(cluster->nodes[1], "OK", "CONFIG SET repl-diskless-sync-delay 0");
    cluster_wait_ok(cluster, 20000);
    cr_expect_eq(slotctl("-p %d backup %s", cluster_first_port(cluster), scratch_path("b")), 0,
        "%s", slotctl_output);
    cr_expect_eq(file_size(scratch_path("b/incomplete-1/shard-A.rdb")), size, "%s", slotctl_output);
}

Test(console_backup, a_killed_backup_keeps_the_file_of_a_failed_primary, CASE_TEST)
{
    expect_file_to_survive(SIGKILL);
}

Test(console_backup, a_closed_terminal_keeps_the_file_of_a_failed_primary, CASE_TEST)
{
    expect_file_to_survive(SIGHUP);
}

/* The first backup has found the directory empty, and is held before it begins to copy. */
Test(console_backup, a_backup_that_has_finished_meanwhile_is_not_overwritten, CASE_TEST)
{
    struct node *slow = node_start_owner(at_once), *quick = node_start_owner(at_once);
    node_expect(quick, "OK", "SET k v");
    slotctl_hold(scratch_printf("-p %d backup %s", node_port(slow), scratch_path("b")));
    cr_assert_eq(
        slotctl("-p %d backup %s", node_port(quick), scratch_path("b")), 0, "%s", slotctl_output);
    cr_expect(slotctl_release() == 1 && slotctl_printed("has just written a backup"), "%s",
        slotctl_output);
    cr_expect_eq(slotctl("-p %d --yes restore %s", node_port(slow), scratch_path("b")), 0, "%s",
        slotctl_output);
    node_expect(slow, "v", "GET k");
}

/* That node is no successor of the primary, whose file may lack the keys that had moved. */
Test(console_backup, begins_anew_when_a_new_node_gets_all_slots_of_a_shard, CASE_TEST)
{
    struct cluster *cluster = cluster_start_nodes(2, 0, "%s", at_once);
    cluster_form_unevenly(cluster, 1);
    struct node *first = cluster->nodes[0], *slow = cluster->nodes[1];
    int port = node_port(slow), status;
    node_expect(first, "OK", "SET {06S} value"); /* slot 0 */
    node_expect(slow, "OK", "CONFIG SET repl-diskless-sync-delay 600");
    pid_t pid = slotctl_start(
        scratch_path("backup.out"), scratch_printf("-p %d backup %s", port, scratch_path("b")));
    wait_until(20000, access(scratch_path("b/shard-A.rdb"), R_OK) == 0);
    struct node *added = cluster_add_node(cluster, NULL);
    cr_assert_eq(slotctl("-p %d --yes add %s", port, node_address(added)), 0, "%s", slotctl_output);
    cr_assert_eq(slotctl("-p %d --yes reshard --from %d --to %d --slots %d", port, node_port(first),
                     node_port(added), CLUSTER_FEW_SLOTS),
        0, "%s", slotctl_output);
    node_expect(slow, "OK", "CONFIG SET repl-diskless-sync-delay 0");
    waitpid(pid, &status, 0);
    const char *output = file_read(scratch_path("backup.out"), NULL);
    cr_expect_not_null(strstr(output, "retrying"), "%s", output);
}

/* A key is on another node for a while, but no owner and no epoch changes. */
Test(console_backup, begins_anew_after_a_move_that_was_rolled_back)
{
    struct cluster *cluster = cluster_start(2, 0, "repl-diskless-sync-delay 600\n");
    struct node *owner = cluster->nodes[0], *other = cluster->nodes[1];
    const char *key = cluster_find_key(cluster, owner);
    int slot = (int)node_integer(owner, "CLUSTER KEYSLOT %s", key), status;
    node_expect(owner, "OK", "SET %s x", key);
    pid_t pid = slotctl_start(scratch_path("backup.out"),
        scratch_printf("-p %d backup %s", node_port(owner), scratch_path("b")));
    for (int i = 0; i < 2; i++)
        wait_until(20000, node_info_number(cluster->nodes[i], "sync_full") > 0);
    node_expect(other, "OK", "CLUSTER SETSLOT %d IMPORTING %s", slot, node_id(owner));
    node_expect(owner, "OK", "CLUSTER SETSLOT %d MIGRATING %s", slot, node_id(other));
    node_expect(owner, "OK", "MIGRATE 127.0.0.1 %d %s 0 30000", node_port(other), key);
    node_expect(owner, "OK", "CLUSTER SETSLOT %d STABLE", slot);
    node_expect(other, "OK", "MIGRATE 127.0.0.1 %d %s 0 30000", node_port(owner), key);
    node_expect(other, "OK", "CLUSTER SETSLOT %d STABLE", slot);
    for (int i = 0; i < 2; i++)
        node_expect(cluster->nodes[i], "OK", "CONFIG SET repl-diskless-sync-delay 0");
    waitpid(pid, &status, 0);
    const char *output = file_read(scratch_path("backup.out"), NULL);
    cr_expect(WIFEXITED(status) && WEXITSTATUS(status) == 0, "%s", output);
    cr_expect_not_null(strstr(output, "retrying"), "%s", output);
}

/* The replica had caught up for the first attempt, but lacks the key that has moved since. */
Test(console_backup, a_second_attempt_copies_no_replica_that_is_behind, LONG_TEST)
{
    struct cluster *cluster = cluster_start_mixed(15, 2, 1, "%s", at_once);
    struct node *source = cluster->nodes[0], *target = cluster->nodes[1];
    struct node *slow = cluster_replica_of(cluster, source),
                *behind = cluster_replica_of(cluster, target);
    int status;
    cluster_fill(cluster, "key:", 100);
    node_expect(source, "OK", "SET {06S} x"); /* slot 0 */
    slotctl_wait_clean(cluster);
    node_expect(slow, "OK", "CONFIG SET repl-diskless-sync-delay 600");
    pid_t pid = slotctl_start(scratch_path("backup.out"),
        scratch_printf("-p %d backup %s", node_port(source), scratch_path("b")));
    wait_until(20000,
        node_info_number(slow, "sync_full") > 0 && node_info_number(behind, "sync_full") > 0);
    node_expect(behind, "OK", "CLIENT PAUSE 600000 WRITE");
    node_expect(target, "OK", "CLUSTER SETSLOT 0 IMPORTING %s", node_id(source));
    node_expect(source, "OK", "CLUSTER SETSLOT 0 MIGRATING %s", node_id(target));
    node_expect(source, "OK", "MIGRATE 127.0.0.1 %d {06S} 0 30000", node_port(target));
    for (int i = 1; i >= 0; i--)
        node_expect(cluster->nodes[i], "OK", "CLUSTER SETSLOT 0 NODE %s", node_id(target));
    node_expect(slow, "OK", "CONFIG SET repl-diskless-sync-delay 0");
    waitpid(pid, &status, 0);
    cr_assert_eq(status, 0, "%s", file_read(scratch_path("backup.out"), NULL));
    struct node *one = node_start_owner("");
    cr_expect_eq(slotctl("-p %d restore %s --yes", node_port(one), scratch_path("b")), 0);
    node_expect(one, "x", "GET {06S}");
}

/* The old primary has forgotten the new one, so it doesn't learn of the failover. */
Test(console_backup, a_failover_is_not_reported_as_a_reshard, VARIANT_TEST)
{
    struct cluster *cluster = cluster_start(1, 1, "%s", at_once);
    struct node *primary = cluster->nodes[0], *replica = cluster->nodes[1];
    wait_until(20000, node_in_sync(replica, primary));
    node_expect(primary, "OK", "CLUSTER FORGET %s", node_id(replica));
    node_expect(replica, "OK", "CLUSTER FAILOVER TAKEOVER");
    cr_expect_eq(
        slotctl("-p %d backup %s", node_port(replica), scratch_path("b")), 1, "%s", slotctl_output);
    cr_expect(slotctl_printed("disagree about the owner") && !slotctl_printed("reshard"), "%s",
        slotctl_output);
}

Test(console_backup, full_disk_leaves_nothing_behind)
{
    const char *disk = small_disk_mount(1000);
    struct node *node = node_start_owner("%s", at_once);
    for (int i = 0; i < 30; i++)
        node_expect(node, "OK", "SET %d %s", i, scratch_printf("%0100000d", i));
    node_expect(node, "OK", "CONFIG SET rdbcompression no");
    cr_expect_eq(slotctl("-p %d backup %s/b", node_port(node), disk), 1);
    cr_expect(slotctl_printed("No space left on device"), "%s", slotctl_output);
    cr_expect_not(file_exists(scratch_printf("%s/b", disk)));
    small_disk_resize(disk, 10000);
    cr_expect_eq(slotctl("-p %d backup %s/b", node_port(node), disk), 0, "%s", slotctl_output);
}

/* Each node saves dump.rdb, and sends whichever file has that name a moment later. */
Test(console_backup, redis_nodes_in_one_directory_are_copied_one_at_a_time, CASE_TEST)
{
    struct cluster *cluster =
        cluster_start_mixed(07, 3, 0, "repl-diskless-sync no\nenable-protected-configs yes\n");
    cluster_fill(cluster, "k", 3000);
    for (int i = 0; i < 3; i++)
        node_expect(cluster->nodes[i], "OK", "CONFIG SET dir %s", scratch_folder());
    const char *at = scratch_printf("-p %d --yes", cluster_first_port(cluster));
    cr_assert_eq(slotctl("%s backup %s", at, scratch_path("backup")), 0, "%s", slotctl_output);
    for (int i = 0; i < 3; i++)
        node_expect(cluster->nodes[i], "OK", "FLUSHALL");
    cr_expect_eq(slotctl("%s restore %s", at, scratch_path("backup")), 0, "%s", slotctl_output);
    cr_expect_eq(cluster_count_wrong(cluster, "k", 3000), 0);
}

/* No server writes a type that slotctl doesn't know, so the file that Redis is about to send is
 * replaced with an edited one. */
Test(console_backup, values_of_an_unknown_type_are_copied_unchanged, LONG_TEST)
{
    setenv("SERVER", "redis-server", 1);
    struct node *node = node_start_owner("repl-diskless-sync no\nrdbchecksum no\n");
    const char *backup = scratch_printf("-p %d --yes backup", node_port(node));
    int status;
    node_expect(node, "OK", "SET future value");
    cr_assert_eq(slotctl("%s first", backup), 0, "%s", slotctl_output);
    shell_run(20000, NULL, "sed 's/\\x00\\x06future/\\x63\\x06future/' first/*.rdb > edited");
    node_expect(node, "OK", "CONFIG SET rdb-key-save-delay 3000000");
    pid_t pid = slotctl_start(
        scratch_path("output"), scratch_printf("%s %s", backup, scratch_path("second")));
    wait_until(20000, shell_run(20000, NULL, "f=$(ls %s*.rdb) && rm $f && cp edited $f",
                          node_path(node, "temp-")) == 0);
    waitpid(pid, &status, 0);
    const char *output = file_read(scratch_path("output"), NULL);
    cr_expect(status == 0 && strstr(output, "doesn't know (99)") != NULL, "%s", output);
    cr_expect_eq(shell_run(20000, NULL, "cmp edited second/*.rdb"), 0);
}

/* Only files of over 32 MB are synced before they are complete. */
Test(console_backup, fails_if_an_early_sync_fails, CASE_TEST)
{
    struct node *node = node_start_owner("rdbcompression no\n");
    node_expect(node, "*", "SETRANGE key 34000000 x");
    bad_host_begin((struct bad_host){ .failing = "fdatasync *" });
    int code = slotctl("-p %d --yes backup %s", node_port(node), scratch_path("backup"));
    bad_host_end();
    cr_expect(code == 1 && slotctl_printed(".rdb: Input/output error"), "%s", slotctl_output);
}

Test(console_backup, a_directory_that_cannot_be_examined_is_not_used, CASE_TEST)
{
    static const struct {
        const char *command, *error;
        struct bad_host host;
    } cases[] = {
        { "backup", "Input/output error", { .failing = "readdir *" } },
        { "restore", "could be overlooked", { .failing = "readdir *" } },
        { "restore", "backup.json", { .failing = "stat */backup.json" } },
        { "restore", "isn't complete", { .failing = "stat *.part" } },
    };
    struct node *node = node_start_owner("");
    node_expect(node, "OK", "SAVE");
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        bad_host_begin(cases[i].host);
        int code =
            slotctl("-p %d --yes %s %s", node_port(node), cases[i].command, node_folder(node));
        bad_host_end();
        cr_expect(code != 0 && slotctl_printed(cases[i].error), "%s", slotctl_output);
    }
}

Test(console_backup, restore_fails_if_it_leaves_out_a_version_of_a_library, VARIANT_TEST)
{
    struct cluster *cluster = cluster_start(2, 0, "%s", at_once);
    struct node *target = node_start_owner("");
    for (int i = 0; i < 2; i++)
        node_expect(
            cluster->nodes[i], "mylib", "FUNCTION LOAD %s", scratch_printf("%s -- %d", library, i));
    cr_assert_eq(slotctl("-p %d backup %s", cluster_first_port(cluster), scratch_path("b")), 0,
        "%s", slotctl_output);
    cr_expect_eq(slotctl("-p %d --yes restore %s", node_port(target), scratch_path("b")), 1, "%s",
        slotctl_output);
    cr_expect(slotctl_printed("different versions of the function library"), "%s", slotctl_output);
    cr_expect_eq(node_info_number(target, "number_of_libraries"), 1);
}
