/* What the files of a node preserve: copies of data that is about to be replaced, leftovers, and
 * the shard that the data belongs to. */
#include "tests/integration/last_copy.h"

#include "tests/support/choice.h"
#include "tests/support/file.h"
#include "tests/support/scratch.h"
#include "tests/support/shell.h"
#include "tests/support/wait.h"
#include <glob.h>
#include <time.h>
#include <utime.h>

TestSuite(last_copy_files, .init = nodes_begin, .fini = nodes_end, .timeout = 100);

Test(last_copy_files, keys_from_before_a_move_are_leftovers)
{
    struct cluster *cluster = cluster_start(2, 0, "");
    struct node *source = cluster->nodes[0], *target = cluster->nodes[1];
    node_expect(source, "OK", "SET {b} old"); /* slot 3300 */
    node_expect(source, "OK", "SAVE");
    node_expect(source, "1", "DEL {b}");
    node_expect(target, "OK", "CLUSTER SETSLOT 3300 IMPORTING %s", node_id(source));
    node_expect(target, "OK", "CLUSTER SETSLOT 3300 NODE %s", node_id(target));
    node_expect(source, "OK", "CLUSTER SETSLOT 3300 NODE %s", node_id(target));
    node_expect(source, "OK", "CLUSTER SAVECONFIG");
    node_kill(source);
    node_restart(source);
    wait_until(
        20000, strstr(node_text(source, "INFO cluster"), "cluster_leftover_slots:3300") != NULL);
}

/* The source is down when the target takes the slot, so its nodes.conf still lists that slot. */
Test(last_copy_files, keys_of_a_slot_that_is_lost_after_a_start_are_leftovers, VARIANT_TEST)
{
    for (int has_aof = 0; has_aof < 2; has_aof++) {
        struct cluster *cluster =
            cluster_start(3, 0, "%sappendonly %s\n", long_timeout, has_aof ? "yes" : "no");
        struct node *source = cluster->nodes[0], *target = cluster->nodes[1];
        node_expect(source, "OK", "SET {b} old"); /* slot 3300 */
        node_expect(source, "OK", "SAVE");
        node_expect(source, "OK", "CLUSTER SAVECONFIG");
        node_expect(target, "OK", "CLUSTER SETSLOT 3300 IMPORTING %s", node_id(source));
        node_kill(source);
        node_expect(target, "OK", "CLUSTER SETSLOT 3300 NODE %s", node_id(target));
        node_restart(source);
        wait_until(20000, strstr(cluster_nodes_line(source, source), "[3300-<-") != NULL);
        const char *info = node_text(source, "INFO cluster");
        cr_expect_not_null(strstr(info, "cluster_leftover_slots:3300"), "%s", info);
    }
}

Test(last_copy_files, a_copy_is_saved_although_the_file_name_is_long, VARIANT_TEST)
{
    struct node *primary = node_start("repl-diskless-sync-delay 0\n"),
                *node = node_start("dbfilename %0240d.rdb\n", 0);
    node_expect(node, "OK", "SET own 1");
    node_expect(node, "OK", "REPLICAOF 127.0.0.1 %d", node_port(primary));
    wait_until(20000, node_info_is(node, "master_link_status", "up"));
    glob_t copies;
    cr_assert_eq(glob(node_path(node, "0*.replaced-*[0-9]"), 0, NULL, &copies), 0);
    node_stop(node);
    node_add_config(node, "dbfilename %s\n", strrchr(copies.gl_pathv[0], '/') + 1);
    globfree(&copies);
    node_restart(node);
    node_expect(node, "1", "GET own");
}

Test(last_copy_files, a_dump_is_kept_if_the_append_only_file_is_outdated)
{
    struct node *node = node_start("appendonly yes\nsave 3600 1\n");
    node_expect(node, "OK", "SET old 1");
    node_stop(node);
    node_restart(node);
    cr_expect_eq(count_copies(node), 0, "the RDB file is newer, but has the same keys");
    node_expect(node, "OK", "CONFIG SET appendonly no");
    wait_until(20000, node_info_number(node, "aof_enabled") == 0);
    node_expect(node, "OK", "SET new 1");
    for (int64_t since = now_ms(); now_ms() < since + 20;) /* file times are coarse */
        node_expect(node, "OK", "SAVE");
    node_expect(node, "OK", "CONFIG SET rdb-key-save-delay 10000000 appendonly yes");
    for (int restarts = 0; restarts < 2; restarts++) {
        node_kill(node);
        node_restart(node);
        cr_expect_eq(count_copies(node), 1, "%s", node_log(node));
    }
}

/* The number of keys never changes, so it shows nothing. */
Test(last_copy_files, a_dump_with_newer_values_is_kept, VARIANT_TEST)
{
    for (int is_disabled = 0; is_disabled < 2; is_disabled++) {
        struct node *node = node_start("appendonly yes\nappendfsync always\nsave 3600 1\n");
        node_expect(node, "OK", "SET key old");
        node_stop(node);
        long size = file_size(node_path(node, increment));
        node_add_config(node, "appendonly %s\n", is_disabled ? "no" : "yes");
        node_restart(node);
        node_expect(node, "OK", "SET key new");
        node_stop(node);
        cr_expect_eq(count_copies(node), 0, "%s", node_log(node));
        file_truncate(node_path(node, increment), size);
        time_t saved = time(NULL) + (is_disabled ? 2 : -2); /* a repair renews the AOF's time */
        cr_assert_eq(utime(node_path(node, "dump.rdb"), &(struct utimbuf){ saved, saved }), 0);
        node_add_config(node, "appendonly yes\n");
        node_restart(node);
        node_expect(node, "old", "GET key");
        cr_expect(node_info_is(node, "last_copy_keys", "1"));
        cr_expect_eq(count_copies(node), 1, "%s", node_log(node));
    }
}

/* The new primary has a lower offset, and the replica crashes during its first rewrite. */
Test(last_copy_files, a_dump_from_a_full_sync_is_kept, CASE_TEST)
{
    struct node *primary = node_start("appendonly yes\nrepl-diskless-sync-delay 0\n"),
                *node = node_start("appendonly yes\nsave 3600 1\nrdb-key-save-delay 30000000\n");
    node_expect(node, "OK", "SET key %s", scratch_printf("%0*d", 20000, 0));
    node_expect(node, "1", "DEL key");
    node_expect(primary, "OK", "SET key new");
    node_expect(node, "OK", "REPLICAOF 127.0.0.1 %d", node_port(primary));
    wait_until(20000, node_info_is(node, "master_link_status", "up"));
    node_kill(node);
    time_t later = time(NULL) + 2; /* file times are coarse */
    cr_assert_eq(utime(node_path(node, "dump.rdb"), &(struct utimbuf){ later, later }), 0);
    node_restart(node);
    cr_expect(node_log_has(node, "is from another replication stream"), "%s", node_log(node));
    node_kill(node);
}

/* A newer server may have written it. */
Test(last_copy_files, a_newer_dump_is_kept_if_it_cannot_be_read, VARIANT_TEST)
{
    static const char unreadable[] = "REDIS0999";
    struct node *node = node_start("appendonly yes\n");
    node_expect(node, "OK", "SET old 1");
    node_stop(node);
    const char *dump = node_path(node, "dump.rdb");
    time_t later = time(NULL) + 2; /* file times are coarse */
    file_write_text(dump, unreadable);
    cr_assert_eq(utime(dump, &(struct utimbuf){ later, later }), 0);
    file_write_text(scratch_printf("%s.replaced-%lld000", dump, (long long)later), "another copy");
    node_restart(node);
    node_expect(node, "OK", "SAVE");
    cr_assert_eq(count_copies(node), 2, "%s", node_log(node));
    const char *copy = scratch_printf("%s.replaced-%lld001", dump, (long long)later);
    cr_expect_str_eq(file_read(copy, NULL), unreadable);
}

Test(last_copy_files, all_databases_of_a_large_newer_dump_are_counted, LONG_TEST)
{
    struct node *node = node_start("appendonly yes\nrdbcompression no\n");
    node_expect(node, "20000001", "SETRANGE large 20000000 x");
    node_expect(node, "OK", "CONFIG SET appendonly no");
    node_expect(node, "OK", "SELECT 1");
    node_expect(node, "OK", "SET new 1");
    node_expect(node, "OK", "SAVE");
    node_kill(node);
    time_t later = time(NULL) + 2;
    cr_assert_eq(utime(node_path(node, "dump.rdb"), &(struct utimbuf){ later, later }), 0);
    node_restart(node);
    cr_expect_eq(count_copies(node), 1, "%s", node_log(node));
}

/* Both hosts were off for an hour. The first time, the file of the primary is complete. */
Test(last_copy_files, restarted_replica_saves_a_write_that_its_primary_has_lost)
{
    static const char config[] = "appendonly yes\nrepl-diskless-sync-delay 0\n";
    struct node *primary = node_start(config), *replica = node_start_replica(primary, config);
    for (size_t lost = 0; lost < 2; lost++) {
        wait_until(20000, node_in_sync(replica, primary));
        node_wait_aof_rewrite(replica);
        node_expect(primary, "OK", "SET key value");
        if (lost) {
            lose_last_write(primary, replica);
        } else {
            wait_until(20000, node_in_sync(replica, primary));
            node_kill(primary);
        }
        node_stop(replica);
        struct utimbuf old = { time(NULL) - 3600, time(NULL) - 3600 };
        cr_assert_eq(utime(file_find(node_folder(replica), ".incr.aof"), &old), 0);
        cr_assert_eq(utime(file_find(node_folder(replica), ".base.rdb"), &old), 0);
        node_restart(primary);
        node_restart(replica);
        wait_until(20000, node_in_sync(replica, primary));
        cr_expect_eq(count_copies(replica), lost, "%s", node_log(replica));
    }
}

/* The primary's file is longer than what the replica has, but of another history. Redis can load
 * it. */
Test(last_copy_files, replica_saves_a_write_that_its_primary_has_lost_two_restarts_ago)
{
    static const char config[] = "appendonly yes\nrepl-diskless-sync-delay 0\n";
    struct node *primary = node_start(config), *replica = node_start_replica(primary, "");
    wait_until(20000, node_in_sync(replica, primary));
    lose_last_write(primary, replica);
    node_expect(replica, "OK", "CONFIG SET masteruser nobody masterauth wrong");
    node_restart(primary);
    node_expect(primary, "OK", "SET other %s", scratch_printf("%0*d", 5000, 0));
    node_kill(primary);
    node_restart(primary);
    node_expect(replica, "OK", "CONFIG SET masteruser %s masterauth %s", "", "");
    wait_until(20000, node_in_sync(replica, primary));
    cr_expect_eq(count_copies(replica), 1, "%s", node_log(replica));

    node_stop(primary);
    cr_assert_not_null(strstr(file_read(node_path(primary, increment), NULL), "#REPL:"));
    struct node *redis = node_start_program("redis-server", "appendonly yes\n");
    node_stop(redis);
    cr_assert_eq(shell_run(5000, NULL, "cp -r %s %s", node_path(primary, "appendonlydir"),
                     node_folder(redis)),
        0);
    node_restart(redis);
    node_expect(redis, "2", "DBSIZE");
}

/* It is made a replica of its successor, but is restarted before it can synchronize. */
Test(last_copy_files, former_primary_saves_its_writes_although_it_restarts_as_a_replica)
{
    static const char config[] = "appendonly yes\nrepl-diskless-sync-delay 0\n";
    struct node *former = node_start(config), *successor = node_start_replica(former, "");
    wait_until(20000, node_in_sync(successor, former));
    node_expect(former, "OK", "SET key old");
    wait_until(20000, node_in_sync(successor, former));
    node_expect(successor, "OK", "REPLICAOF NO ONE");
    node_expect(successor, "OK", "SET other %s", scratch_printf("%0*d", 5000, 0));
    node_expect(former, "OK", "SET key new");
    node_kill(former);
    struct utimbuf later = { time(NULL) + 5, time(NULL) + 5 }; /* than the successor's start */
    cr_assert_eq(utime(node_path(former, increment), &later), 0);
    node_add_config(former, scratch_printf("replicaof 127.0.0.1 %d\n", node_port(successor)));
    node_restart(former);
    wait_until(20000, node_in_sync(former, successor));
    cr_expect_eq(count_copies(former), 1, "%s", node_log(former));
}

Test(last_copy_files, former_primary_saves_writes_that_it_has_accepted_without_its_file, CASE_TEST)
{
    static const char config[] = "appendonly yes\nrepl-diskless-sync-delay 0\n";
    struct node *former = node_start(config), *successor = node_start_replica(former, "");
    wait_until(20000, node_in_sync(successor, former));
    node_expect(former, "OK", "SET key old");
    wait_until(20000, node_in_sync(successor, former));
    node_kill(former);
    node_expect(successor, "OK", "REPLICAOF NO ONE");
    node_restart(former);
    node_expect(former, "OK", "CONFIG SET appendonly no");
    node_expect(former, "OK", "SET key new");
    node_expect(former, "OK", "REPLICAOF 127.0.0.1 %d", node_port(successor));
    wait_until(20000, node_in_sync(former, successor));
    cr_expect_eq(count_copies(former), 1, "%s", node_log(former));
}

/* Key counts show nothing: only the replication history does. */
Test(last_copy_files, keys_are_saved_unless_the_new_primary_has_their_history)
{
    static const char config[] = "repl-diskless-sync-delay 0\nrepl-backlog-size 16kb\n";
    struct node *primary = node_start(config), *node = node_start(config);
    node_expect(primary, "OK", "SET key theirs");
    node_expect(node, "OK", "SET key own");
    node_expect(node, "OK", "REPLICAOF 127.0.0.1 %d", node_port(primary));
    wait_until(20000, node_in_sync(node, primary));
    cr_expect_eq(count_copies(node), 1, "%s", node_log(node));

    node_expect(node, "OK", "SAVE");
    node_kill(node);
    node_expect(primary, "*", "SETRANGE key 0 %s", scratch_printf("%0*d", 4 << 20, 0));
    node_expect(primary, "OK", "SET key new");
    node_add_config(node, scratch_printf("replicaof 127.0.0.1 %d\n", node_port(primary)));
    node_restart(node);
    wait_until(20000, node_in_sync(node, primary));
    cr_expect_eq(node_info_number(primary, "sync_full"), 2);
    cr_expect_eq(count_copies(node), 1, "%s", node_log(node));
}

/* The first failover loses nothing. Before the second, a write that changes no key count doesn't
 * reach the replica. */
Test(last_copy_files, replaced_primary_saves_writes_that_its_successor_lacks, LONG_TEST)
{
    struct cluster *cluster =
        cluster_start(3, 1, "%sappendonly yes\nrepl-diskless-sync-delay 0\n", long_timeout);
    for (size_t lost = 0; lost < 2; lost++) {
        struct node *primary = cluster->nodes[lost],
                    *replica = cluster_replica_of(cluster, primary);
        const char *key = cluster_find_key(cluster, primary);
        wait_until(20000, node_in_sync(replica, primary)); /* so that the file names the stream */
        node_expect(primary, "OK", "SET %s old", key);
        wait_until(20000, node_in_sync(replica, primary));
        if (lost) {
            node_expect(replica, "OK", "CONFIG SET masteruser nobody masterauth wrong");
            node_expect(primary, "*", "CLIENT KILL TYPE replica");
            node_expect(primary, "OK", "SET %s %s", key, scratch_printf("%0*d", 100, 0));
        }
        node_kill(primary);
        node_expect(replica, "OK", "CLUSTER FAILOVER TAKEOVER");
        wait_until(20000, node_has_role(replica, "master"));
        node_restart(primary);
        wait_until(20000, node_has_role(primary, "slave") && node_in_sync(primary, replica));
        cr_expect_eq(count_copies(primary), lost, "%s", node_log(primary));
    }
}

/* The operator wants to undo a FLUSHALL. The new primary does have all writes of the backup. */
static void return_to_redis_successor(bool flushes)
{
    struct cluster *cluster =
        cluster_start_mixed(8, 3, 1, "repl-diskless-sync-delay 0\nappendonly yes\n");
    struct node *first = cluster->nodes[0], *second = cluster->nodes[3];
    cluster_fill(cluster, "k", KEYS);
    if (!flushes)
        node_expect(first, "1", "HSETEX b EX 1000 FIELDS 1 f v");
    wait_until(20000, node_in_sync(second, first));
    node_kill(first);
    wait_until(20000, node_has_role(second, "master"));
    if (flushes)
        node_expect(second, "OK", "FLUSHALL");
    node_restart(first);
    wait_until(20000, node_in_sync(first, second));
    cr_expect_eq(count_copies(first), 1);
}

/* Redis 7.0 announces no shard ID, and skips HSETEX. */
Test(last_copy_files, keys_are_saved_if_a_redis_successor_has_far_fewer, LONG_TEST)
{
    return_to_redis_successor(true);
}

Test(last_copy_files, keys_are_saved_if_a_redis_successor_has_skipped_a_write, LONG_TEST)
{
    return_to_redis_successor(false);
}

Test(last_copy_files, a_backup_is_saved_although_the_primary_has_the_same_stream, CASE_TEST)
{
    struct cluster *cluster = cluster_start(1, 1, "repl-backlog-size 16384\n");
    struct node *primary = cluster->nodes[0], *replica = cluster->nodes[1];
    cluster_fill(cluster, "k", KEYS);
    wait_until(20000, node_in_sync(replica, primary));
    node_expect(replica, "OK", "SAVE");
    node_kill(replica);
    node_expect(primary, "OK", "FLUSHALL");
    for (int i = 0; i < 5; i++)
        node_expect(primary, "OK", "SET large %s", scratch_printf("%0100000d", i));
    node_restart(replica);
    wait_until(20000, node_in_sync(replica, primary));
    cr_expect_eq(count_copies(replica), 1);
}

Test(last_copy_files, a_backup_is_saved_before_the_flushed_shard_replaces_it)
{
    struct node *primary = node_start("repl-diskless-sync-delay 0\n");
    struct node *replica = node_start_replica(primary, "appendonly yes\n");
    wait_until(20000, node_in_sync(replica, primary));
    node_wait_aof_rewrite(replica);
    node_expect(primary, "OK", "SET key precious");
    wait_until(20000, node_in_sync(replica, primary));
    node_stop(replica);
    node_expect(primary, "OK", "FLUSHALL");
    node_restart(replica);
    wait_until(20000, node_in_sync(replica, primary));
    cr_expect_eq(count_copies(replica), 1, "%s", node_log(replica));
}

Test(last_copy_files, writes_that_redis_has_appended_to_the_file_are_saved)
{
    struct node *primary = node_start("repl-diskless-sync-delay 0\n");
    struct node *replica = node_start_replica(primary, "appendonly yes\n");
    wait_until(20000, node_in_sync(replica, primary));
    node_wait_aof_rewrite(replica);
    node_expect(primary, "OK", "SET key old");
    wait_until(20000, node_in_sync(replica, primary));
    node_stop(replica);
    shell_run(10000, NULL, "for f in %s/*incr.aof; do printf '%s' >>$f; touch -d +2sec $f; done",
        node_path(replica, "appendonlydir"),
        "*3\\r\\n$3\\r\\nSET\\r\\n$3\\r\\nkey\\r\\n$3\\r\\nnew\\r\\n");
    node_expect(primary, "OK", "SET other %s", scratch_printf("%02000d", 0));
    node_restart(replica);
    wait_until(20000, node_in_sync(replica, primary));
    cr_expect_eq(count_copies(replica), 1, "%s", node_log(replica));
}

/* The file has all keys, but no position in the stream. The primary reloads it repeatedly. */
Test(last_copy_files, replica_saves_values_that_are_newer_than_an_unknown_rdb_file)
{
    struct node *primary = node_start("repl-diskless-sync-delay 0\n");
    node_expect(primary, "OK", "SET key old");
    node_expect(primary, "OK", "SAVE");
    struct node *replica = node_start_replica(primary, "");
    wait_until(20000, node_in_sync(replica, primary));
    const char *first = NULL;
    for (size_t round = 1; round <= 6; round++) {
        node_expect(
            primary, "OK", "SET key %s", round == 2 ? "the-largest-of-all-the-new-values" : "new");
        wait_until(20000, node_in_sync(replica, primary));
        node_kill(primary);
        node_restart(primary);
        wait_until(20000, strcmp(node_text(replica, "GET key"), "old") == 0);
        cr_assert_eq(count_copies(replica), round < 5 ? round : 5, "%s", node_log(replica));
        first = strstr(node_log(replica), "dump.rdb.replaced-");
    }
    cr_expect(
        file_exists(node_path(replica, scratch_printf("%.*s", (int)strcspn(first, " "), first))));
}

/* The oldest copy is from an earlier incident, and the newest ones from a series of crashes. */
Test(last_copy_files, a_copy_stays_while_all_newer_ones_are_much_smaller, CASE_TEST)
{
    static const int sizes[] = { 9000, 100, 5000, 100, 100, 100 };
    struct node *primary = node_start("repl-diskless-sync-delay 0\n");
    struct node *replica = node_start_replica(primary, "");
    const char *paths[6];
    for (int i = 0; i < 6; i++) {
        paths[i] = node_path(replica, scratch_printf("dump.rdb.replaced-100000000000%d", i));
        file_write_text(paths[i], scratch_printf("%0*d", sizes[i], 0));
    }
    node_expect(primary, "OK", "SET key value");
    wait_until(20000, node_in_sync(replica, primary));
    node_kill(primary);
    node_restart(primary);
    wait_until(20000, !file_exists(paths[1]));
    cr_expect(file_exists(paths[2]) && !file_exists(paths[3]), "%s", node_log(replica));
}

/* Clients have used the empty primary for so long that it stays. What the replica has is saved. */
Test(last_copy_files, replica_that_returns_late_saves_its_data)
{
    struct cluster *cluster = cluster_start(3, 1, "%s", long_timeout);
    struct node *primary = cluster->nodes[0], *replica = cluster->nodes[3];
    cluster_fill(cluster, "k", KEYS);
    wait_until(20000, node_in_sync(replica, primary));
    node_pause(replica);
    node_kill(primary);
    node_restart(primary);
    wait_until(20000, strstr(node_text(primary, "CLUSTER INFO"), "cluster_state:ok") != NULL);
    cluster_fill(cluster, "new", KEYS);
    wait_until(20000, node_info_number(primary, "uptime_in_seconds") > 2);
    node_resume(replica);
    cr_expect(
        wait_for(20000, node_log_has(replica, "dump.rdb.replaced-")), "%s", node_log(replica));
}

/* Without a cluster no replica can take over. */
Test(last_copy_files, replica_saves_its_data_before_an_empty_primary_replaces_it)
{
    struct node *primary = node_start(""), *replica = node_start_replica(primary, "");
    for (int i = 0; i < KEYS; i++)
        node_expect(primary, "OK", "SET k%d v", i);
    wait_until(20000, node_in_sync(replica, primary));
    node_kill(primary);
    node_restart(primary);
    wait_until(20000, node_in_sync(replica, primary) && node_integer(replica, "DBSIZE") == 0);
    const char *name = strstr(node_log(replica), "dump.rdb.replaced-");
    cr_assert_not_null(name, "%s", node_log(replica));
    size_t len = strcspn(name, " \n");
    struct node *saved = node_prepare("dbfilename saved.rdb\n");
    file_copy(
        node_path(replica, scratch_printf("%.*s", (int)len, name)), node_path(saved, "saved.rdb"));
    node_launch(saved);
    cr_expect_eq(node_integer(saved, "DBSIZE"), KEYS);
}

static bool aof_names_shard(struct node *node)
{
    return node_info_is(node, "aof_rewrite_in_progress", "0") &&
           shell_run(5000, NULL,
               "grep -qs $(grep myself %s | grep -o 'shard-id=[0-9a-f]*' | cut -d= -f2) "
               "%s/*.base.rdb",
               node_path(node, "nodes.conf"), node_path(node, "appendonlydir")) == 0;
}

/* Otherwise its files would count as those of another shard after a restart. */
Test(last_copy_files, append_only_file_names_the_new_shard_after_a_reset)
{
    struct node *node = node_start("cluster-enabled yes\nappendonly yes\nrdbcompression no\n");
    const char *folder = node_folder(node);
    node_expect(node, "Background append only file rewriting started", "BGREWRITEAOF");
    wait_until(20000, aof_names_shard(node));
    cr_assert_eq(shell_run(5000, NULL, "cd %s && cp -r appendonlydir before", folder), 0);
    node_expect(node, "OK", "CLUSTER RESET");
    wait_until(20000, aof_names_shard(node));

    node_kill(node); /* as if before the end of the rewrite */
    cr_assert_eq(
        shell_run(5000, NULL, "cd %s && rm -r appendonlydir && mv before appendonlydir", folder),
        0);
    node_restart(node);
    wait_until(20000, aof_names_shard(node));
}

/* A new replica takes its primary's node ID for the ID of the shard until it hears better. Here the
 * wrong ID is in its nodes.conf, and it hears nothing on the bus before it has synchronized. */
static void learn_the_shard_late(const char *config, const char *pattern)
{
    struct cluster *cluster = cluster_start(2, 0, "%s", long_timeout);
    struct node *primary = cluster->nodes[0], *replica = cluster_add_node(cluster, NULL);
    const char *id = node_id(primary);
    const char *names = scratch_printf("grep -qs %s %s/%s", node_text(primary, "CLUSTER MYSHARDID"),
        node_folder(replica), pattern);
    cluster_fill(cluster, "k", KEYS);
    cluster_meet_node(cluster, replica);
    node_kill(replica);
    cr_assert_eq(shell_run(5000, NULL, "sed -i '/myself/!s/shard-id=[0-9a-f]*/shard-id=%040d/' %s",
                     1, node_path(replica, "nodes.conf")),
        0);
    node_add_config(
        replica, "%s%senable-debug-command yes\nrdbcompression no\n", long_timeout, config);
    node_pause(primary);
    node_restart(replica);
    node_expect(replica, "OK", "DEBUG DROP-CLUSTER-PACKET-FILTER -2");
    node_expect(replica, "OK", "CLUSTER REPLICATE %s", id);
    node_resume(primary);
    wait_until(20000,
        node_in_sync(replica, primary) && node_info_is(replica, "aof_rewrite_in_progress", "0"));
    wait_until(20000, strcmp(node_text(replica, "SAVE"), "OK") == 0); /* one may be running */
    cr_assert_neq(shell_run(5000, NULL, "%s", names), 0);
    node_expect(replica, "OK", "DEBUG DROP-CLUSTER-PACKET-FILTER -1");
    wait_until(20000, shell_run(5000, NULL, "%s", names) == 0);
}

Test(last_copy_files, append_only_file_names_a_shard_that_is_learned_late)
{
    learn_the_shard_late("appendonly yes\n", "appendonlydir/*.base.rdb");
}

Test(last_copy_files, rdb_file_names_a_shard_that_is_learned_late, CASE_TEST)
{
    learn_the_shard_late("save 3600 1\n", "dump.rdb");
}

/* The increments still name the right offsets. */
Test(last_copy_files, replica_saves_its_data_if_the_base_of_its_primary_was_replaced, CASE_TEST)
{
    struct cluster *cluster = cluster_start(1, 1, "%sappendonly yes\n", long_timeout);
    struct node *primary = cluster->nodes[0], *replica = cluster->nodes[1];
    const char *folder = node_path(primary, "appendonlydir");
    cr_assert_eq(shell_run(5000, NULL, "cd %s && cp *.base.rdb ../empty", folder), 0);
    cluster_fill(cluster, "k", KEYS);
    node_text(primary, "BGREWRITEAOF");
    wait_until(20000, node_info_is(primary, "aof_rewrite_in_progress", "0") &&
                          node_info_number(primary, "aof_base_size") > KEYS);
    node_expect(primary, "OK", "SET last v");
    wait_until(20000, node_in_sync(replica, primary));
    node_expect(replica, "OK", "CONFIG SET cluster-replica-no-failover yes");
    node_stop(primary);
    cr_assert_eq(shell_run(5000, NULL, "cd %s && cp ../empty *.base.rdb", folder), 0);
    node_restart(primary);
    wait_until(20000, strcmp(node_text(replica, "DBSIZE"), "1") == 0);
    cr_expect_eq(count_copies(replica), 1);
}

static void expect_save_point_is_reached(struct node *node, int changes)
{
    int64_t saves = node_info_number(node, "rdb_saves");
    node_expect(node, "OK", "CONFIG SET save %s", scratch_printf("1 %d", changes));
    wait_until(20000, node_info_number(node, "rdb_saves") > saves);
}

Test(last_copy_files, keys_that_are_not_in_the_rdb_file_reach_a_save_point, CASE_TEST)
{
    struct node *primary = node_start("appendonly yes\n");
    node_expect(primary, "OK", "MSET a 1 b 2 c 3");
    node_kill(primary);
    node_restart(primary);
    expect_save_point_is_reached(primary, 3);
    struct node *replica = node_start("replicaof 127.0.0.1 %d\n", node_port(primary));
    wait_until(20000, node_in_sync(replica, primary));
    expect_save_point_is_reached(replica, 3);
}

Test(last_copy_files, a_second_server_does_not_use_the_same_append_only_file)
{
    struct node *first = node_start("appendonly yes\n");
    struct node *second = node_prepare("dir %s\n", node_folder(first));
    cr_expect_not_null(strstr(node_expect_refusal(second, "--appendonly yes"), "another slotd"));
    node_launch(second);
    cr_expect_eq(node_text(second, "CONFIG SET appendonly yes")[0], '-');
}

Test(last_copy_files, a_second_server_does_not_disturb_a_running_save)
{
    struct node *first = node_start("rdb-key-save-delay 100000\n");
    for (int i = 0; i < KEYS; i++)
        node_expect(first, "OK", "SET %d v", i);
    node_text(first, "BGSAVE");
    wait_until(10000, file_exists(node_path(first, "dump.rdb.part")));
    node_expect(node_start("dir %s\n", node_folder(first)), "OK", "SAVE");
    node_expect(first, "OK", "CONFIG SET rdb-key-save-delay 0");
    wait_until(60000, node_info_number(first, "rdb_bgsave_in_progress") == 0);
    cr_expect(node_info_is(first, "rdb_last_bgsave_status", "ok"));
}
