/* slotctl backup and restore, with clusters of different sizes. */
#include "common/slot.h"
#include "tests/support/expect_finding.h"
#include "tests/support/file.h"
#include "tests/support/scratch.h"
#include "tests/support/slotctl.h"
#include "tests/support/small_disk.h"
#include "tests/support/terminal.h"
#include "tests/support/wait.h"
#include <signal.h>
#include <sys/stat.h>
#include <sys/wait.h>

static void backup_begin(void)
{
    nodes_begin();
    setenv("XDG_STATE_HOME", scratch_printf("%s/state", scratch_folder()), 1);
}

TestSuite(console_backup, .init = backup_begin, .fini = nodes_end, .timeout = 180);

/* Primaries wait 5 seconds for more replicas by default. */
static const char at_once[] = "repl-diskless-sync-delay 0\n";

static const char library[] =
    "#!lua name=mylib\nredis.register_function('answer', function() return 42 end)";

static const char *folder(const char *name)
{
    return scratch_printf("%s/%s", scratch_folder(), name);
}

static int64_t number(const json_t *json, const char *name)
{
    return json_integer_value(json_object_get(json, name));
}

/* --- all types, there and back --- */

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
    json_t *backup = slotctl_json(0, "-p %d backup %s", node_port(first), folder("one"));
    int64_t keys = node_integer(first, "DBSIZE");
    cr_expect_eq(number(backup, "keys"), keys);
    json_decref(backup);
    cr_expect_eq(
        slotctl("-p %d restore %s --dry-run", cluster_first_port(cluster), folder("one")), 0);
    cr_expect_eq(cluster_count_keys(cluster), 0);
    cr_expect_eq(slotctl("-p %d restore %s", cluster_first_port(cluster), folder("one")), 4);
    json_t *restore =
        slotctl_json(0, "-p %d restore %s --yes", cluster_first_port(cluster), folder("one"));
    cr_expect_eq(number(restore, "restored"), keys);
    cr_expect_eq(number(restore, "functions"), 1);
    json_decref(restore);
    cr_expect_eq(cluster_count_keys(cluster), keys);

    slotctl_wait_clean(cluster);
    cr_expect_eq(
        slotctl("-p %d wait synced", cluster_first_port(cluster)), 0, "%s", slotctl_output);
    cr_assert_eq(slotctl("-p %d backup %s", cluster_first_port(cluster), folder("three")), 0, "%s",
        slotctl_output);
    cr_expect(slotctl_printed("from replica"), "%s", slotctl_output);
    cr_assert_eq(slotctl("-p %d restore %s --yes", node_port(last), folder("three")), 0, "%s",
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
    json_t *backup = slotctl_json(0, "-p %d backup %s", cluster_first_port(cluster), folder("b"));
    cr_expect_eq(number(backup, "keys"), KEYS);
    for (size_t i = 0; i < 3; i++)
        cr_expect(json_is_false(json_object_get(
                      json_array_get(json_object_get(backup, "shards"), i), "from_replica")),
            "%s", slotctl_output);
    json_decref(backup);
}

TEST_BOTH(console_backup, incomplete_replicas_are_no_source)

/* Redis 7.0 doesn't know hash fields with an expiry. */
Test(console_backup, a_replica_that_skips_restored_keys_is_reported, VARIANT_TEST)
{
    struct cluster *cluster = cluster_start(2, 0, "repl-diskless-sync-delay 0\n");
    struct node *primary = cluster->nodes[0], *replica = cluster_add_node(cluster, "redis-server");
    int port = node_port(primary);
    node_expect(primary, "1", "HSETEX b EX 1000 FIELDS 1 f v");
    cr_assert_eq(slotctl("-p %d backup %s", port, folder("b")), 0, "%s", slotctl_output);
    node_expect(primary, "OK", "FLUSHALL");
    cr_assert_eq(slotctl("-p %d --yes add 127.0.0.1:%d --to %d", port, node_port(replica), port), 0,
        "%s", slotctl_output);
    cr_expect_eq(slotctl("-p %d --yes restore %s", port, folder("b")), 1, "%s", slotctl_output);
    cr_expect(slotctl_printed("may be unable to read some keys"), "%s", slotctl_output);
    cr_expect(slotctl_printed("is missing at least 1 key"), "%s", slotctl_output);

    node_expect(primary, "OK", "FLUSHALL"); /* now the key counts are equal */
    wait_until(20000, node_in_sync(replica, primary));
    slotctl("-p %d check", port);
    cr_expect(slotctl_printed("has rejected a replicated command"), "%s", slotctl_output);
    cr_expect_eq(slotctl("-p %d --yes rolling --at %d true", port, node_port(replica)), 1);
    cr_expect(slotctl_printed("has rejected a replicated command"), "%s", slotctl_output);
}

Test(console_backup, a_primary_that_has_lost_its_data_is_no_source)
{
    struct cluster *cluster = cluster_start(3, 1, "%scluster-replica-no-failover yes\n", at_once);
    struct node *primary = cluster->nodes[0], *replica = cluster_replica_of(cluster, primary);
    int port = node_port(cluster->nodes[1]);
    cluster_fill(cluster, "key:", 100);
    wait_until(20000, node_in_sync(replica, primary));
    cr_expect_eq(slotctl("-p %d backup %s", port, folder("good")), 0, "%s", slotctl_output);
    cr_expect(slotctl_printed(scratch_printf(
                  ".rdb contains %lld keys", (long long)node_integer(primary, "DBSIZE"))),
        "%s", slotctl_output);
    node_kill(primary);
    node_restart(primary);
    wait_until(20000, node_log_has(replica, "delays synchronization"));
    wait_until(20000, slotctl("-p %d backup %s --dry-run", port, folder("bad")) != 0 &&
                          slotctl_printed("a backup would lack data"));
    cr_expect_neq(slotctl("-p %d backup %s", port, folder("bad")), 0, "%s", slotctl_output);
    cr_expect_not(file_exists(folder("bad/backup.json")));
}

/* It is connected, has all keys, and is only a few bytes behind. */
Test(console_backup, a_forgotten_primary_is_saved_too)
{
    struct cluster *cluster = cluster_start(3, 0, at_once);
    int port = cluster_first_port(cluster);
    cluster_fill(cluster, "key:", 30);
    slotctl("-p %d status", port); /* it remembers the members */
    for (int i = 0; i < 2; i++)
        node_expect(cluster->nodes[i], "*", "CLUSTER FORGET %s", node_id(cluster->nodes[2]));
    json_t *backup = slotctl_json(0, "-p %d backup %s", port, folder("all"));
    cr_expect_eq(number(backup, "keys"), 30);
    json_decref(backup);

    node_stop(cluster->nodes[2]);
    cr_expect_eq(slotctl("-p %d backup %s", port, folder("part")), 1, "%s", slotctl_output);
    cr_expect(slotctl_printed("is incomplete: it lacks"), "%s", slotctl_output);
    slotctl("-p %d -n restore %s", node_port(node_start_owner("")), folder("part"));
    cr_expect(slotctl_printed("is incomplete: it lacks"), "%s", slotctl_output);
}

Test(console_backup, a_stalled_replica_is_no_source)
{
    struct cluster *cluster = cluster_start(3, 1, "%s", at_once);
    struct node *primary = cluster->nodes[0], *replica = cluster_replica_of(cluster, primary);
    const char *key = cluster_find_key(cluster, primary);
    node_expect(primary, "OK", "SET %s old", key);
    wait_until(20000, node_in_sync(replica, primary));
    node_expect(replica, "OK", "CLIENT PAUSE 600000 WRITE");
    node_expect(primary, "OK", "SET %s new", key);
    json_t *backup = slotctl_json(0, "-p %d backup %s", cluster_first_port(cluster), folder("b"));
    cr_expect(json_is_false(json_object_get(
                  json_array_get(json_object_get(backup, "shards"), 0), "from_replica")),
        "%s", slotctl_output);
    json_decref(backup);
    node_expect(replica, "OK", "CLIENT UNPAUSE");
}

static void existing_keys_are_not_overwritten(void)
{
    struct cluster *cluster = cluster_start(3, 0, "%s", at_once);
    int port = cluster_first_port(cluster);
    struct stat info;
    cluster_fill(cluster, "key:", 1000);
    slotctl_wait_clean(cluster);
    cr_assert_eq(slotctl("-p %d backup %s", port, folder("b")), 0, "%s", slotctl_output);
    cr_assert_eq(stat(folder("b"), &info), 0);
    cr_expect_eq(info.st_mode & 0777, 0700);
    cr_assert_eq(stat(folder("b/shard-A.rdb"), &info), 0);
    cr_expect_eq(info.st_mode & 0777, 0600);
    cr_expect_eq(slotctl("-p %d backup %s", port, folder("b")), 2);
    cr_expect(slotctl_printed("already has a backup"), "%s", slotctl_output);

    cr_expect_eq(slotctl("-p %d exec SET key:1 newer", port), 0);
    cr_expect_eq(slotctl("-p %d exec DEL key:2", port), 0);
    cr_expect_eq(slotctl("-p %d restore %s --yes", port, folder("b")), 1);
    cr_expect(
        slotctl_printed("999 of the keys already exist in the cluster: "), "%s", slotctl_output);
    cr_expect_eq(cluster_count_wrong(cluster, "key:", 1000), 2);
    cr_expect_eq(slotctl("-p %d restore %s --yes --missing", port, folder("b")), 0);
    cr_expect_eq(cluster_count_wrong(cluster, "key:", 1000), 1);
    cr_expect_eq(slotctl("-p %d restore %s --yes --replace --match 'key:?'", port, folder("b")), 0);
    cr_expect(slotctl_printed("10 keys restored"), "%s", slotctl_output);
    cr_expect_eq(cluster_count_wrong(cluster, "key:", 1000), 0);

    /* What redis-cli has saved, whose exit code is 1 in any case. */
    folder_make(folder("cli"));
    shell_run(
        SLOTCTL_LIMIT_MS, NULL, "redis-cli --cluster backup 127.0.0.1:%d %s", port, folder("cli"));
    struct node *one = node_start_owner("");
    cr_expect_eq(
        slotctl("-p %d restore %s --yes", node_port(one), folder("cli")), 0, "%s", slotctl_output);
    node_expect(one, "1000", "DBSIZE");
}

TEST_BOTH(console_backup, existing_keys_are_not_overwritten)

static void back_up_with_redis_cli(struct node *node, const char *name)
{
    folder_make(folder(name));
    shell_run(SLOTCTL_LIMIT_MS, NULL, "redis-cli --cluster backup %s %s", node_address(node),
        folder(name));
}

/* The keys of an open slot are in two files. */
Test(console_backup, keys_of_open_slots_are_restored, VARIANT_TEST)
{
    struct cluster *cluster = cluster_start(2, 1, "%s", at_once); /* replicas know of moves, too */
    struct node *owner = cluster->nodes[0], *other = cluster->nodes[1], *one = node_start_owner("");
    const char *tags[] = { "{b}", "{f}" };
    cr_assert_eq(
        slotctl("-p %d reshard --to %d --range 16000 --yes", node_port(owner), node_port(owner)), 0,
        "%s", slotctl_output); /* nodes.json has [16000] */
    for (int i = 0; i < 2; i++) {
        unsigned slot = slot_of_key(bytes_of(tags[i]));
        node_expect(owner, "OK", "MSET %sstays x %smoves x", tags[i], tags[i]);
        node_expect(other, "OK", "CLUSTER SETSLOT %u IMPORTING %s", slot, node_id(owner));
        node_expect(owner, "OK", "CLUSTER SETSLOT %u MIGRATING %s", slot, node_id(other));
        node_expect(owner, "OK", "MIGRATE 127.0.0.1 %d %smoves 0 30000", node_port(other), tags[i]);
    }
    back_up_with_redis_cli(owner, "cli");
    cr_expect_eq(
        slotctl("-p %d restore %s --yes", node_port(one), folder("cli")), 0, "%s", slotctl_output);
    node_expect(one, "4", "DBSIZE");

    /* The copy in a slot that is only importing may be outdated. */
    node_expect(owner, "OK", "CLUSTER SETSLOT %u STABLE", slot_of_key(BYTES("{b}")));
    node_expect(one, "OK", "FLUSHALL");
    back_up_with_redis_cli(owner, "half");
    cr_expect_eq(
        slotctl("-p %d restore %s --yes", node_port(one), folder("half")), 1, "%s", slotctl_output);
    node_expect(one, "3", "DBSIZE");
}

Test(console_backup, restore_fails_if_it_skips_keys_of_foreign_slots, VARIANT_TEST)
{
    struct cluster *cluster = cluster_start(2, 0, "%s", at_once);
    struct node *one = node_start_owner("");
    int port = node_port(one);
    node_expect(cluster->nodes[0], "OK", "SET {b}own x");
    leave_key(cluster->nodes[1], cluster->nodes[0], "{b}left", "x");
    cr_assert_eq(slotctl("-p %d backup %s", cluster_first_port(cluster), folder("b")), 0, "%s",
        slotctl_output);
    cr_expect_eq(slotctl("-p %d --yes restore %s", port, folder("b")), 1, "%s", slotctl_output);
    cr_expect(slotctl_printed("one by one with --missing"), "%s", slotctl_output);
    node_expect(one, "1", "DBSIZE");
    slotctl("-p %d resume", port);
    cr_expect(slotctl_printed("no operation was interrupted"), "%s", slotctl_output);
    cr_expect_eq(slotctl("-p %d --yes restore %s --missing", port, folder("b/shard-B.rdb")), 0,
        "%s", slotctl_output);
    node_expect(one, "2", "DBSIZE");
}

static void expect_import_to_report_strays(void)
{
    struct cluster *cluster = cluster_start(2, 0, "%s", at_once);
    struct node *one = node_start_owner("");
    const char *import =
        scratch_printf("-p %d --yes import %s", node_port(one), node_address(cluster->nodes[0]));
    node_expect(cluster->nodes[0], "OK", "SET {b}own x");
    leave_key(cluster->nodes[1], cluster->nodes[0], "{b}left", "x");
    cr_expect_eq(slotctl("%s", import), 1, "%s", slotctl_output);
    cr_expect(slotctl_printed("1 key could not be copied"), "%s", slotctl_output);
    cr_assert_eq(slotctl("-p %d --yes fix keys-hidden slots-open keys-elsewhere --merge all",
                     cluster_first_port(cluster)),
        0, "%s", slotctl_output);
    cr_expect_eq(slotctl("%s", import), 0, "%s", slotctl_output);
    node_expect(one, "2", "DBSIZE");
}

Test(console_backup, import_fails_if_it_skips_keys_of_foreign_slots, VARIANT_TEST)
{
    expect_import_to_report_strays();
}

Test(console_backup, import_fails_if_the_source_hides_keys, LONG_TEST)
{
    setenv("SERVER", node_find_peer("redis-8.6"), 1);
    expect_import_to_report_strays();
}

Test(console_backup, import_needs_the_databases_on_replicas, VARIANT_TEST)
{
    struct cluster *cluster = cluster_start(1, 1, "%scluster-databases 4\n", at_once);
    struct node *source = node_start(""), *replica = cluster->nodes[1];
    node_expect(source, "OK", "SELECT 3");
    node_expect(source, "OK", "SET key value");
    node_stop(replica);
    node_add_config(replica, "cluster-databases 1\n");
    node_restart(replica);
    cr_expect_eq(
        slotctl("-p %d --yes import %s", cluster_first_port(cluster), node_address(source)), 1,
        "%s", slotctl_output);
    cr_expect(slotctl_printed("not every node has these databases"), "%s", slotctl_output);
}

Test(console_backup, import_continues_after_a_value_that_is_too_large, VARIANT_TEST)
{
    struct node *source = node_start("rdbcompression no\n"),
                *target = node_start_owner("proto-max-bulk-len 1mb\n");
    node_expect(source, "2000001", "SETRANGE large 2000000 x");
    node_text(source, "EVAL %s 0", "for i = 1, 2000 do redis.call('SET', i, i) end");
    cr_expect_eq(slotctl("-p %d --yes import %s", node_port(target), node_address(source)), 1, "%s",
        slotctl_output);
    cr_expect(slotctl_printed("the value of large is larger"), "%s", slotctl_output);
    node_expect(target, "2000", "DBSIZE");
}

static void import_makes_the_source_evict_nothing(void)
{
    struct node *source = node_start("rdbcompression no\nmaxmemory-policy allkeys-lru\n"),
                *target = node_start_owner("");
    node_text(source, "EVAL %s 0", "for i = 1, 100 do redis.call('SETRANGE', i, 400000, 'x') end");
    node_text(source, "EVAL %s 0",
        "for i = 51, 100 do local large = redis.call('GET', i) redis.call('DEL', i) "
        "for field = 1, 100 do redis.call('HSET', i, field, field == i and large or 'x') end end");
    int64_t used = node_info_number(source, "used_memory");
    node_expect(source, "OK", "CONFIG SET maxmemory %lld", (long long)used + 6000000);
    for (int has_sizes = 1; has_sizes >= 0; has_sizes--) {
        node_expect(source, "OK", "ACL SETUSER default %s", has_sizes ? "+memory" : "-memory");
        cr_expect_eq(
            slotctl("-p %d --yes import %s --replace", node_port(target), node_address(source)), 0,
            "%s", slotctl_output);
        node_expect(source, "100", "DBSIZE");
        node_expect(target, "100", "DBSIZE");
    }

    node_expect(source, "OK", "CONFIG RESETSTAT");
    node_expect(target, "OK", "CLIENT PAUSE 600000 WRITE");
    pid_t pid = slotctl_start(folder("output"),
        scratch_printf("-p %d --yes import %s", node_port(target), node_address(source)));
    wait_until(30000, strstr(node_text(source, "INFO commandstats"), "cmdstat_dump:") != NULL);
    node_expect(source, "OK", "CONFIG SET maxmemory %lld", (long long)used - 6000000);
    wait_until(30000, node_integer(source, "DBSIZE") < 100);
    node_expect(target, "OK", "CLIENT UNPAUSE");
    int status;
    waitpid(pid, &status, 0);
    const char *output = file_read(folder("output"), NULL);
    cr_expect(status != 0 && strstr(output, "the source has evicted") != NULL, "%s", output);
}

TEST_BOTH(console_backup, import_makes_the_source_evict_nothing, VARIANT_TEST)

Test(console_backup, restore_fails_if_a_file_changes_after_its_check, CASE_TEST)
{
    struct node *source = node_start(""), *target = node_start_owner("");
    node_expect(source, "OK", "SET key value");
    const char *path = node_path(source, "dump.rdb");
    for (int partial = 0; partial < 2; partial++) {
        node_expect(source, "OK", "SAVE");
        slotctl_hold(scratch_printf(
            "-p %d restore %s %s", node_port(target), path, partial ? "--partial" : ""));
        cr_assert_eq(unlink(path), 0);
        cr_expect(slotctl_release() == 1 && slotctl_printed("the restore is incomplete"), "%s",
            slotctl_output);
    }
}

/* --- interruptions --- */

/* A primary that doesn't answer holds the restore up half-way. Then slotctl is killed, and so is
 * the primary. */
static void killed_restore_continues(void)
{
    enum { KEYS = 20000 };
    struct cluster *source = cluster_start(3, 0, "%s", at_once);
    struct cluster *target = cluster_start(4, 1, "cluster-node-timeout 30000\n%s", at_once);
    struct node *primary = target->nodes[3], *replica = cluster_replica_of(target, primary);
    int port = cluster_first_port(target), status;
    cluster_fill(source, "key:", KEYS);
    slotctl_wait_clean(source);
    slotctl_wait_clean(target);
    cr_assert_eq(slotctl("-p %d backup %s", cluster_first_port(source), folder("b")), 0, "%s",
        slotctl_output);
    node_pause(primary);
    pid_t pid = slotctl_start(
        folder("restore.out"), scratch_printf("-p %d restore %s --yes", port, folder("b")));
    wait_until(30000, node_integer(target->nodes[0], "DBSIZE") > 100);
    kill(pid, SIGKILL);
    waitpid(pid, &status, 0);
    cr_assert(WIFSIGNALED(status), "it was still running");
    node_kill(primary);
    node_expect(replica, "OK", "CLUSTER FAILOVER TAKEOVER");
    cr_assert_eq(slotctl("-p %d wait ok", port), 0, "%s", slotctl_output);

    cr_expect_eq(slotctl("-p %d restore %s --yes", port, folder("b")), 0, "%s", slotctl_output);
    cr_expect(slotctl_printed("continuing an interrupted restore"), "%s", slotctl_output);
    cr_expect_eq(cluster_count_wrong(target, "key:", KEYS), 0);
    cr_expect_eq(
        slotctl("-p %d restore %s --yes", port, folder("b")), 1, "it isn't continued twice");

    /* Functions go to all primaries, but not to the one that is down and has no slots any more. */
    node_expect(source->nodes[0], "mylib", "FUNCTION LOAD %s", library);
    cr_expect_eq(slotctl("-p %d backup %s", cluster_first_port(source), folder("f")), 0);
    cr_expect_eq(
        slotctl("-p %d restore %s --yes --missing", port, folder("f")), 0, "%s", slotctl_output);
    node_expect(replica, "42", "FCALL answer 0");
}

TEST_BOTH(console_backup, killed_restore_continues, VARIANT_TEST)

enum { MANY_KEYS = 40000, SAMPLE = MANY_KEYS / 1000 };

static void set_many(struct node *node, const char *value)
{
    for (int i = 0; i < MANY_KEYS; i += 1000) {
        for (int j = 0; j < 1000; j++)
            client_queue(node_client(node), "SET key:%d %s", i + j, value);
        client_expect_success(node_client(node), 1000);
    }
}

static int count_many(struct node *node, int step, const char *value)
{
    int count = 0;
    for (int i = 0; i < MANY_KEYS; i += 1000 * step) {
        for (int j = 0; j < 1000; j++)
            client_queue(node_client(node), "GET key:%d", i + j * step);
        for (int j = 0; j < 1000; j++) {
            redisReply *reply = client_next_reply(node_client(node));
            count += strcmp(reply->str, value) == 0;
            freeReplyObject(reply);
        }
    }
    return count;
}

/* slotctl is stopped, or the node's writes are paused, at any time. So each call lets through only
 * the requests that slotctl sends without waiting for a reply. It leaves slotctl stopped. */
static void let_some_writes_through(struct node *node, pid_t pid)
{
    node_expect(node, "OK", "CLIENT PAUSE 600000 WRITE");
    kill(pid, SIGCONT);
    wait_until(30000, node_info_number(node, "blocked_clients") > 0);
    kill(pid, SIGSTOP);
    waitpid(pid, NULL, WUNTRACED);
    node_expect(node, "OK", "CLIENT UNPAUSE");
}

static void load_version(struct node *node, int version)
{
    node_expect(node, "lib", "FUNCTION LOAD REPLACE %s",
        scratch_printf(
            "#!lua name=lib\nredis.register_function('version', function() return %d end)",
            version));
}

/* The node has "old" everywhere, and the command replaces that by "saved". It is killed half-way,
 * and clients keep using what it has written. Returns what `slotctl resume` prints as JSON. */
static json_t *resume_after_newer_writes(struct node *node, const char *command)
{
    int port = node_port(node), status, newer = 0;
    node_expect(node, "OK", "CLIENT PAUSE 600000 WRITE");
    pid_t pid = slotctl_start(folder("killed"), scratch_printf("-p %d --yes %s", port, command));
    wait_until(
        30000, (let_some_writes_through(node, pid), count_many(node, SAMPLE, "saved") > 250));
    kill(pid, SIGKILL);
    waitpid(pid, &status, 0);
    cr_assert(WIFSIGNALED(status), "it was still running");
    for (int i = 0; i < MANY_KEYS; i += SAMPLE) {
        if (strcmp(node_text(node, "GET key:%d", i), "saved") == 0) {
            node_expect(node, "5", "SETRANGE key:%d 0 newer", i);
            newer++;
        }
    }
    load_version(node, 2);
    cr_expect_eq(slotctl("-p %d --dry-run resume 1", port), 0, "%s", slotctl_output);
    cr_expect_eq(slotctl_printed("even if clients have changed them"),
        strncmp(command, "restore", 7) == 0, "%s", slotctl_output);
    json_t *resume = slotctl_json(-1, "-p %d resume 1 --yes", port);
    const json_t *result = json_array_get(json_object_get(resume, "results"), 0);
    cr_expect_eq(number(resume, "exit_code"), number(result, "doubtful") > 0, "%s", slotctl_output);
    node_expect(node, "2", "FCALL version 0");
    cr_expect_eq(count_many(node, 1, "newer"), newer);
    return resume;
}

static void resumed_restore_leaves_newer_writes(void)
{
    struct node *node = node_start_owner("%s", at_once);
    set_many(node, "saved");
    load_version(node, 1);
    cr_assert_eq(slotctl("-p %d backup %s", node_port(node), folder("b")), 0, "%s", slotctl_output);
    set_many(node, "old");
    json_t *resume =
        resume_after_newer_writes(node, scratch_printf("restore %s --replace", folder("b")));
    const json_t *restore = json_array_get(json_object_get(resume, "results"), 0);
    cr_expect_leq(count_many(node, 1, "old"), number(restore, "doubtful"));
    json_decref(resume);
}

TEST_BOTH(console_backup, resumed_restore_leaves_newer_writes, VARIANT_TEST)

/* The keys get the backup's idle time back, and keep it if they are changed during a BGSAVE. */
Test(console_backup, resumed_restore_does_not_trust_the_idle_time_from_the_backup, LONG_TEST)
{
    setenv("SERVER", node_find_peer("valkey"), 1);
    struct node *node = node_start_owner("%smaxmemory-policy allkeys-lru\n", at_once);
    node_expect(node, "OK", "SET key:0 saved");
    redisReply *saved = client_command(node_client(node), "DUMP key:0");
    for (int i = 0; i < MANY_KEYS; i++)
        client_queue(node_client(node), "RESTORE key:%d 0 %b REPLACE IDLETIME 5000", i, saved->str,
            saved->len);
    client_expect_success(node_client(node), MANY_KEYS);
    freeReplyObject(saved);
    load_version(node, 1);
    cr_assert_eq(slotctl("-p %d backup %s", node_port(node), folder("b")), 0, "%s", slotctl_output);
    set_many(node, "old");
    node_expect(node, "OK", "CONFIG SET rdb-key-save-delay 100000");
    wait_until(20000, strstr(node_text(node, "BGSAVE"), "started") != NULL);
    json_decref(
        resume_after_newer_writes(node, scratch_printf("restore %s --replace", folder("b"))));
}

/* Returns when the command has written more than its first group of keys, and has been killed. */
static void kill_after_some_keys(struct node *node, const char *command)
{
    node_expect(node, "OK", "CLIENT PAUSE 600000 WRITE");
    pid_t pid = slotctl_start(folder("killed"), command);
    wait_until(30000, (let_some_writes_through(node, pid), node_integer(node, "DBSIZE") > 2000));
    kill(pid, SIGKILL);
    waitpid(pid, NULL, 0);
}

/* The path is cut in the middle of a character for the operation's summary. */
Test(console_backup, restore_continues_exactly_where_ctrl_c_has_stopped_it, VARIANT_TEST)
{
    struct node *node = node_start_owner("%s", at_once);
    const char *path = folder(strlen(folder("")) % 2 ? "" : "x");
    for (int i = 0; i < 60; i++)
        path = scratch_printf("%sü", path);
    set_many(node, "saved");
    cr_assert_eq(slotctl("-p %d backup %s", node_port(node), path), 0, "%s", slotctl_output);
    set_many(node, "old");
    const char *restore = scratch_printf("-p %d --yes restore %s --replace", node_port(node), path);
    node_expect(node, "OK", "CLIENT PAUSE 600000 WRITE");
    pid_t pid = slotctl_start(folder("stopped"), restore);
    wait_until(
        30000, (let_some_writes_through(node, pid), count_many(node, SAMPLE, "saved") > 250));
    kill(pid, SIGINT);
    kill(pid, SIGCONT);
    waitpid(pid, NULL, 0);
    int restored = (int)node_integer(node, "EVAL %s 0",
        "#!lua flags=allow-cross-slot-keys\n"
        "local n = 0 for _, k in ipairs(redis.call('KEYS', '*')) do "
        "if redis.call('GET', k) == 'saved' then redis.call('SET', k, 'newer') n = n + 1 end end "
        "return n");
    cr_assert_lt(restored, MANY_KEYS);
    cr_expect_eq(slotctl("%s", restore), 0, "%s", slotctl_output);
    cr_expect_eq(count_many(node, 1, "newer"), restored);
    cr_expect_eq(count_many(node, 1, "old"), 0);
}

/* Neither may start from the beginning, or leave its progress behind for `resume`. */
Test(console_backup, only_one_slotctl_continues_a_restore, VARIANT_TEST)
{
    struct node *node = node_start_owner("%s", at_once), *other = node_start_owner("");
    const char *command = scratch_printf("restore %s --replace", folder("b"));
    const char *restore = scratch_printf("-p %d --yes %s", node_port(node), command);
    set_many(node, "saved");
    cr_assert_eq(slotctl("-p %d backup %s", node_port(node), folder("b")), 0, "%s", slotctl_output);
    node_expect(node, "OK", "FLUSHALL");
    kill_after_some_keys(node, restore);
    cr_expect_eq(slotctl("-p %d --yes %s", node_port(other), command), 0, "%s", slotctl_output);

    struct terminal *terminal =
        terminal_start(200, 24, "", "%s -p %d %s", console_path(), node_port(node), command);
    terminal_wait(terminal, 30000, "Restore them?");
    node_expect(node, "OK", "CLIENT PAUSE 600000 WRITE");
    pid_t pid = slotctl_start(folder("second"), scratch_printf("%s --accept-loss", restore));
    wait_until(30000, (slotctl("-p %d resume", node_port(node)), slotctl_printed("running")));
    cr_expect_eq(slotctl("%s", restore), 1, "%s", slotctl_output);
    cr_expect(slotctl_printed("working on the same keys"), "%s", slotctl_output);
    node_expect(node, "OK", "CLIENT UNPAUSE");
    waitpid(pid, NULL, 0);

    set_many(node, "newer");
    terminal_press(terminal, "y Enter");
    terminal_wait(terminal, 30000, "was finished or forgotten");
    terminal_end(terminal);
    cr_expect_eq(slotctl("-p %d --yes resume 1", node_port(node)), 1, "%s", slotctl_output);
    cr_expect_eq(count_many(node, 1, "newer"), MANY_KEYS);
}

/* Redis 7.0 refuses hashes with field expiration. Every twentieth key is one. */
Test(console_backup, resumed_restore_reports_keys_that_were_refused_before, LONG_TEST)
{
    struct node *source = node_start("");
    set_many(source, "saved");
    for (int i = 0; i < MANY_KEYS / 20; i++)
        client_queue(node_client(source), "HSETEX hash:%d EX 100000 FIELDS 1 field saved", i);
    client_expect_success(node_client(source), MANY_KEYS / 20);
    node_expect(source, "OK", "SAVE");
    setenv("SERVER", "redis-server", 1);
    struct node *node = node_start_owner("%s", at_once);
    const char *restore = scratch_printf(
        "-p %d --yes restore %s --replace", node_port(node), node_path(source, "dump.rdb"));
    kill_after_some_keys(node, restore);
    cr_expect_not_null(strstr(file_read(folder("killed"), NULL), "refused: hash:"));
    for (int i = 0; i < MANY_KEYS / 20; i++)
        client_queue(node_client(node), "SET hash:%d old", i);
    client_expect_success(node_client(node), MANY_KEYS / 20);
    cr_expect_eq(slotctl("%s", restore), 1);
    cr_expect(
        slotctl_printed("and listed, before the restore was interrupted"), "%s", slotctl_output);
}

Test(console_backup, resumed_restore_writes_the_keys_that_the_cluster_has_lost)
{
    struct node *node = node_start_owner("%s", at_once);
    const char *restore =
        scratch_printf("-p %d --yes restore %s --replace", node_port(node), folder("b"));
    set_many(node, "saved");
    cr_assert_eq(slotctl("-p %d backup %s", node_port(node), folder("b")), 0, "%s", slotctl_output);
    node_expect(node, "OK", "FLUSHALL");
    kill_after_some_keys(node, restore);
    node_expect(node, "OK", "FLUSHALL");
    cr_expect_eq(slotctl("%s", restore), 0, "%s", slotctl_output);
    cr_expect(slotctl_printed("even if clients have deleted them"), "%s", slotctl_output);
    cr_expect_eq(node_integer(node, "DBSIZE"), MANY_KEYS);
}

Test(console_backup, resumed_restore_fails_if_a_primary_may_have_its_old_values_again)
{
    struct node *node = node_start_owner("%s", at_once);
    const char *restore =
        scratch_printf("-p %d --yes restore %s --replace", node_port(node), folder("b"));
    set_many(node, "saved");
    cr_assert_eq(slotctl("-p %d backup %s", node_port(node), folder("b")), 0, "%s", slotctl_output);
    set_many(node, "old");
    node_expect(node, "OK", "SAVE");
    node_expect(node, "OK", "FLUSHDB");
    kill_after_some_keys(node, restore);
    node_kill(node);
    node_restart(node);
    cr_assert_eq(slotctl("-p %d wait ok", node_port(node)), 0, "%s", slotctl_output);
    cr_expect_eq(slotctl("%s", restore), 1, "%s", slotctl_output);
    cr_expect(slotctl_printed("may have their old values again"), "%s", slotctl_output);
    cr_expect_eq(slotctl("%s", restore), 0, "%s", slotctl_output);
    cr_expect_eq(count_many(node, 1, "saved"), MANY_KEYS);
}

Test(console_backup, import_notices_a_primary_that_has_failed_after_its_last_key)
{
    struct cluster *cluster = cluster_start(2, 0, "");
    struct node *source = node_start(""), *first = cluster->nodes[0], *second = cluster->nodes[1];
    int status;
    node_expect(source, "OK", "SET %s 1", cluster_find_key(cluster, first));
    node_expect(source, "OK", "SET %s 1", cluster_find_key(cluster, second));
    node_expect(second, "OK", "CLIENT PAUSE 600000 WRITE");
    pid_t pid = slotctl_start(folder("output"),
        scratch_printf("-p %d --yes import %s", node_port(second), node_address(source)));
    wait_until(30000,
        node_integer(first, "DBSIZE") == 1 && node_info_number(second, "blocked_clients") > 0);
    node_kill(first);
    node_restart(first);
    node_expect(second, "OK", "CLIENT UNPAUSE");
    waitpid(pid, &status, 0);
    cr_expect(
        status != 0 || node_integer(first, "DBSIZE") == 1, "%s", file_read(folder("output"), NULL));
}

Test(console_backup, import_loads_functions_again_after_a_restart)
{
    struct cluster *cluster = cluster_start(2, 0, "");
    struct node *source = node_start(""), *first = cluster->nodes[0], *second = cluster->nodes[1];
    load_version(source, 1);
    node_expect(second, "OK", "CLIENT PAUSE 600000 WRITE");
    pid_t pid = slotctl_start(folder("output"),
        scratch_printf("-p %d --yes import %s", node_port(second), node_address(source)));
    wait_until(30000, strcmp(node_text(first, "FCALL version 0"), "1") == 0);
    node_kill(first);
    node_restart(first);
    node_expect(second, "OK", "CLIENT UNPAUSE");
    waitpid(pid, NULL, 0);
    node_expect(first, "1", "FCALL version 0");
}

/* The first primary receives its keys, and restarts empty with this configuration and little memory
 * while the second holds the restore up. So only the repeated writes can fail. */
static void expect_failure_in_repeat(const char *config, const char *text)
{
    enum { KEYS = 400 };
    struct cluster *cluster = cluster_start(2, 0, "");
    struct node *source = node_start(""), *first = cluster->nodes[0], *second = cluster->nodes[1];
    int status;
    node_text(source, "EVAL %s 0 %d",
        "for i = 1, ARGV[1] do redis.call('SET', '{b}' .. i, ('x'):rep(20000)) end", KEYS);
    node_expect(source, "OK", "SET %s 1", cluster_find_key(cluster, second));
    node_expect(source, "OK", "SAVE");
    node_expect(second, "OK", "CLIENT PAUSE 600000 WRITE");
    pid_t pid = slotctl_start(folder("output"),
        scratch_printf("-p %d --yes restore %s", node_port(second), node_path(source, "dump.rdb")));
    wait_until(30000,
        node_integer(first, "DBSIZE") == KEYS && node_info_number(second, "blocked_clients") > 0);
    node_kill(first);
    node_add_config(first, "%s", config);
    node_restart(first);
    node_expect(first, "OK", "CONFIG SET maxmemory %lld",
        (long long)node_info_number(first, "used_memory") + 4000000);
    cluster_wait_ok(cluster, 20000);
    node_expect(second, "OK", "CLIENT UNPAUSE");
    waitpid(pid, &status, 0);
    const char *output = file_read(folder("output"), NULL);
    cr_expect(status != 0 && strstr(output, text) != NULL, "%s", output);
}

Test(console_backup, keys_that_are_refused_in_a_repeat_are_reported, VARIANT_TEST)
{
    expect_failure_in_repeat("rename-command RESTORE \"\"\n", "400 keys refused");
}

Test(console_backup, evictions_in_a_repeat_are_reported, VARIANT_TEST)
{
    expect_failure_in_repeat("maxmemory-policy allkeys-lru\n", "lost to eviction");
}

/* It isn't known which keys it has written, so all existing keys are kept. */
static void resumed_import_leaves_newer_writes(void)
{
    struct node *node = node_start_owner(""), *source = node_start("");
    set_many(source, "saved");
    set_many(node, "old");
    node_expect(source, "OK", "SET another saved");
    json_t *resume = resume_after_newer_writes(
        node, scratch_printf("import %s --replace", node_address(source)));
    const json_t *import = json_array_get(json_object_get(resume, "results"), 0);
    cr_expect_eq(number(import, "existing") + number(import, "copied"), MANY_KEYS + 1);
    json_decref(resume);
    node_expect(node, "saved", "GET another");
}

TEST_BOTH(console_backup, resumed_import_leaves_newer_writes, VARIANT_TEST)

Test(console_backup, resumed_import_fails_if_the_source_has_lost_its_keys, CASE_TEST)
{
    struct node *node = node_start_owner(""), *source = node_start("save \"\"\n");
    const char *import =
        scratch_printf("-p %d --yes import %s", node_port(node), node_address(source));
    set_many(source, "saved");
    node_expect(node, "OK", "CLIENT PAUSE 600000 WRITE");
    pid_t pid = slotctl_start(folder("killed"), import);
    wait_until(30000, (let_some_writes_through(node, pid), node_integer(node, "DBSIZE") > 0));
    kill(pid, SIGKILL);
    waitpid(pid, NULL, 0);
    node_kill(source);
    node_restart(source);
    node_expect(source, "OK", "SET %s old", node_text(node, "RANDOMKEY"));
    cr_expect_eq(slotctl("%s", import), 1, "%s", slotctl_output);
    cr_expect(slotctl_printed("has 1 key instead of 40,000"), "%s", slotctl_output);
    cr_expect_not(slotctl_printed("--replace"), "%s", slotctl_output);
    cr_expect_eq(slotctl("%s", import), 0, "the loss is reported once: %s", slotctl_output);
}

/* Slots that move while the copy waits for the start of a snapshot. */
Test(console_backup, begins_anew_when_slots_move)
{
    struct cluster *cluster = cluster_start(3, 0, "%s", at_once);
    int port = cluster_first_port(cluster), status;
    cluster_fill(cluster, "key:", 1000);
    slotctl_wait_clean(cluster);
    node_expect(cluster->nodes[2], "OK", "CONFIG SET repl-diskless-sync-delay 4");
    pid_t pid =
        slotctl_start(folder("backup.out"), scratch_printf("-p %d backup %s", port, folder("b")));
    for (int i = 0; i < 3; i++) /* the handshakes have time limits, which SIGSTOP would exceed */
        wait_until(20000, node_info_number(cluster->nodes[i], "sync_full") > 0);
    kill(pid, SIGSTOP); /* the slots may need longer than the delay */
    cr_expect_eq(
        slotctl("-p %d reshard --to %d --range 0-99 --yes", port, node_port(cluster->nodes[1])), 0,
        "%s", slotctl_output);
    node_expect(cluster->nodes[2], "OK", "CONFIG SET repl-diskless-sync-delay 0");
    kill(pid, SIGCONT);
    waitpid(pid, &status, 0);
    const char *output = file_read(folder("backup.out"), NULL);
    cr_expect(WIFEXITED(status) && WEXITSTATUS(status) == 0, "%s", output);
    cr_expect_not_null(strstr(output, "retrying"), "%s", output);
    struct node *one = node_start_owner("");
    cr_expect_eq(slotctl("-p %d restore %s --yes", node_port(one), folder("b")), 0);
    node_expect(one, "1000", "DBSIZE");
}

/* Starts a backup, and kills the first of two primaries when only its shard has been copied. Its
 * file then has the last copy of its keys. */
static pid_t lose_copied_primary(struct cluster *cluster)
{
    struct node *first = cluster->nodes[0], *slow = cluster->nodes[1];
    node_expect(slow, "OK", "CONFIG SET repl-diskless-sync-delay 600");
    pid_t pid = slotctl_start(
        folder("backup.out"), scratch_printf("-p %d backup %s", node_port(slow), folder("b")));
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
    const char *output = file_read(folder("backup.out"), NULL);
    cr_expect(status == 0 && strstr(output, "saved 1,000 keys") != NULL, "%s", output);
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
    const char *output = file_read(folder("backup.out"), NULL);
    cr_expect(status != 0 && strstr(output, "\na primary has failed") != NULL, "%s", output);
    struct node *one = node_start_owner(at_once);
    cr_expect_eq(slotctl("-p %d backup %s", node_port(one), folder("b")), 0, "%s", slotctl_output);
    cr_expect_eq(slotctl("-p %d --yes restore %s --missing", node_port(one),
                     folder("b/incomplete-1/shard-A.rdb")),
        0, "%s", slotctl_output);
    cr_expect_eq(node_integer(one, "DBSIZE"), keys);
}

Test(console_backup, a_killed_backup_keeps_the_file_of_a_failed_primary, CASE_TEST)
{
    struct cluster *cluster = cluster_start(2, 0, "%scluster-node-timeout 60000\n", at_once);
    const char *file = folder("b/shard-A.rdb");
    cluster_fill(cluster, "key:", 1000);
    pid_t pid = lose_copied_primary(cluster);
    wait_until(20000, access(file, R_OK) == 0);
    long size = file_size(file);
    kill(pid, SIGKILL);
    waitpid(pid, NULL, 0);
    node_restart(cluster->nodes[0]);
    node_expect(cluster->nodes[1], "OK", "CONFIG SET repl-diskless-sync-delay 0");
    cluster_wait_ok(cluster, 20000);
    cr_expect_eq(slotctl("-p %d backup %s", cluster_first_port(cluster), folder("b")), 0, "%s",
        slotctl_output);
    cr_expect_eq(file_size(folder("b/incomplete-1/shard-A.rdb")), size, "%s", slotctl_output);
}

/* That node is no successor of the primary, whose file may lack the keys that had moved. */
Test(console_backup, begins_anew_when_a_new_node_gets_all_slots_of_a_shard, CASE_TEST)
{
    struct cluster *cluster = cluster_start(2, 0, "%s", at_once);
    struct node *first = cluster->nodes[0], *slow = cluster->nodes[1];
    int port = node_port(slow), status;
    cluster_fill(cluster, "key:", 1000);
    node_expect(slow, "OK", "CONFIG SET repl-diskless-sync-delay 600");
    pid_t pid =
        slotctl_start(folder("backup.out"), scratch_printf("-p %d backup %s", port, folder("b")));
    wait_until(20000, access(folder("b/shard-A.rdb"), R_OK) == 0);
    struct node *added = cluster_add_node(cluster, NULL);
    cr_assert_eq(slotctl("-p %d --yes add %s", port, node_address(added)), 0, "%s", slotctl_output);
    cr_assert_eq(slotctl("-p %d --yes reshard --from %d --to %d --slots 8192", port,
                     node_port(first), node_port(added)),
        0, "%s", slotctl_output);
    node_expect(slow, "OK", "CONFIG SET repl-diskless-sync-delay 0");
    waitpid(pid, &status, 0);
    const char *output = file_read(folder("backup.out"), NULL);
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
    pid_t pid = slotctl_start(
        folder("backup.out"), scratch_printf("-p %d backup %s", node_port(owner), folder("b")));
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
    const char *output = file_read(folder("backup.out"), NULL);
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
    pid_t pid = slotctl_start(
        folder("backup.out"), scratch_printf("-p %d backup %s", node_port(source), folder("b")));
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
    cr_assert_eq(status, 0, "%s", file_read(folder("backup.out"), NULL));
    struct node *one = node_start_owner("");
    cr_expect_eq(slotctl("-p %d restore %s --yes", node_port(one), folder("b")), 0);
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
        slotctl("-p %d backup %s", node_port(replica), folder("b")), 1, "%s", slotctl_output);
    cr_expect(slotctl_printed("disagree about the owner") && !slotctl_printed("reshard"), "%s",
        slotctl_output);
}

/* --- files --- */

Test(console_backup, import_copies_the_libraries_of_all_primaries)
{
    static const char code[] =
        "#!lua name=%s\nredis.register_function('%s', function() return %d end)";
    struct cluster *source = cluster_start(2, 0, "");
    struct node *node = node_start_owner("");
    for (int i = 0; i < 2; i++) {
        const char *name = i == 0 ? "first" : "second";
        node_expect(
            source->nodes[i], name, "FUNCTION LOAD %s", scratch_printf(code, name, name, i));
        node_expect(
            source->nodes[i], "both", "FUNCTION LOAD %s", scratch_printf(code, "both", "both", i));
    }
    cr_expect_eq(slotctl("-p %d --yes import %s", node_port(node), node_address(source->nodes[0])),
        0, "%s", slotctl_output);
    cr_expect(slotctl_printed("versions of the function library both"), "%s", slotctl_output);
    cr_expect(node_info_is(node, "number_of_libraries", "3"));
    node_expect(node, "0", "FCALL both 0");

    /* The library "first" has another name on the second primary. */
    node_expect(source->nodes[1], "renamed", "FUNCTION LOAD %s",
        scratch_printf(code, "renamed", "first", 1));
    node_expect(source->nodes[0], "OK", "SET b value");
    cr_assert_eq(slotctl("-p %d backup %s", cluster_first_port(source), folder("b")), 0, "%s",
        slotctl_output);
    const char *commands[] = { scratch_printf("restore %s", folder("b")),
        scratch_printf("import %s", node_address(source->nodes[1])) };
    for (int i = 0; i < 2; i++) {
        node_expect(node, "OK", "FLUSHALL");
        node_expect(node, "OK", "FUNCTION FLUSH");
        cr_expect_eq(
            slotctl("-p %d --yes %s", node_port(node), commands[i]), 1, "%s", slotctl_output);
        cr_expect(slotctl_printed("versions of the function library both") &&
                      slotctl_printed("3 restored, 0 already existed; refused: ") &&
                      slotctl_printed("Function first already exists"),
            "%s", slotctl_output);
        node_expect(node, "value", "GET b");
    }
    node_expect(node, "1", "FCALL both 0");
}

Test(console_backup, import_warns_of_field_expiry_that_valkey_cannot_read, VARIANT_TEST)
{
    struct node *source = node_start("");
    setenv("SERVER", node_find_peer("valkey"), 1);
    const char *import =
        scratch_printf("-p %d import %s", node_port(node_start_owner("")), node_address(source));
    node_expect(source, "1", "HSETEX hash EX 1000 FIELDS 1 f v");
    cr_expect_eq(slotctl("%s --dry-run", import), 0, "%s", slotctl_output);
    cr_expect(
        slotctl_printed("will refuse unless you set rdb-format to valkey"), "%s", slotctl_output);
    node_expect(source, "OK", "CONFIG SET rdb-format valkey");
    cr_expect_eq(slotctl("%s --yes", import), 0, "%s", slotctl_output);
    cr_expect_not(slotctl_printed("field expiry"), "%s", slotctl_output);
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

Test(console_backup, damaged_files_are_found_before_anything_is_written)
{
    struct cluster *cluster = cluster_start(3, 0, "rdbcompression no\n%s", at_once);
    struct node *one = node_start_owner("proto-max-bulk-len 1mb\n");
    cluster_fill(cluster, "key:", 1000);
    cr_expect_eq(slotctl("-p %d exec SET big %s", cluster_first_port(cluster),
                     scratch_printf("%0100000d", 1)),
        0);
    for (int i = 0; i < 11; i++)
        cr_expect_eq(slotctl("-p %d exec APPEND big %s", cluster_first_port(cluster),
                         scratch_printf("%0100000d", 1)),
            0);
    slotctl_wait_clean(cluster);
    cr_assert_eq(slotctl("-p %d backup %s", cluster_first_port(cluster), folder("b")), 0, "%s",
        slotctl_output);
    const char *file = folder("b/shard-A.rdb");
    file_flip(file, file_size(file) / 2);
    cr_expect_eq(slotctl("-p %d restore %s --yes", node_port(one), folder("b")), 1);
    cr_expect(
        slotctl_printed("shard-A.rdb: ") && slotctl_printed("at byte "), "%s", slotctl_output);
    node_expect(one, "0", "DBSIZE");
    cr_expect_eq(slotctl("-p %d restore %s --yes --partial", node_port(one), folder("b")), 1);
    cr_expect(slotctl_printed("proto-max-bulk-len"), "the large value: %s", slotctl_output);
    cr_expect_gt(node_integer(one, "DBSIZE"), 600);

    rename(folder("b/backup.json"), folder("b/backup.json.part"));
    cr_expect_eq(slotctl("-p %d restore %s --yes", node_port(one), folder("b")), 2);
    cr_expect(slotctl_printed("isn't complete"), "%s", slotctl_output);
}

/* A file with a key that has expired, one of another database, and one that only a newer server
 * knows. Nothing is written if the other database would be left out without the user's consent. */
Test(console_backup, keys_that_cannot_be_restored_are_counted)
{
    static const char data[] =
        "REDIS0012\xfe\x00\xfd\x01\x00\x00\x00\x00\x03old\x01x\x00\x03new\x01x"
        "\x19\x04hash\x00\x00\x00\x00\x00\x00\x00\x00\x01x"
        "\xfe\x01\x00\x05other\x01x\xff\x00\x00\x00\x00\x00\x00\x00\x00";
    struct node *one = node_start_owner("");
    file_write(folder("dump.rdb"), data, sizeof data - 1);
    cr_expect_eq(slotctl("-p %d restore %s --yes", node_port(one), folder("dump.rdb")), 1);
    cr_expect(slotctl_printed("1 key in database 1"), "%s", slotctl_output);
    cr_assert_eq(mkdir(folder("journal"), 0700), 0);
    file_write_text(folder("journal/appendonly.aof.1.incr.aof"), "");
    cr_expect_eq(slotctl("-p %d restore %s --yes", node_port(one), scratch_folder()), 2);
    cr_expect(slotctl_printed("contains an append-only file"), "%s", slotctl_output);
    node_expect(one, "0", "DBSIZE");
    json_t *restore = slotctl_json(
        1, "-p %d restore %s --yes --from-database 0", node_port(one), folder("dump.rdb"));
    cr_expect_eq(number(restore, "restored"), 1);
    cr_expect_eq(number(restore, "expired"), 1);
    cr_expect_eq(number(restore, "other_databases"), 1);
    cr_expect_eq(number(restore, "refused"), 1);
    cr_expect_not_null(strstr(slotctl_json_text(restore, "error"), "the value of hash (hash)"),
        "%s", slotctl_json_text(restore, "error"));
    json_decref(restore);
    node_expect(one, "x", "GET new");
    for (int i = 0; i < 2; i++) /* it isn't interrupted, so it replaces everything again */
        cr_expect_eq(slotctl("-p %d restore %s --yes --from-database 0 --replace", node_port(one),
                         folder("dump.rdb")),
            1);
    cr_expect(slotctl_printed("\n1 key restored"), "%s", slotctl_output);
    cr_expect_eq(
        slotctl("-p %d restore %s --yes --from-database 1", node_port(one), folder("dump.rdb")), 0,
        "%s", slotctl_output);
    node_expect(one, "x", "GET other");
}

/* One key, and no checksum. */
#define RDB_WITH(aux, key) "REDIS0009" aux "\xfe\x00\x00\x01" key "\x01x\xff\0\0\0\0\0\0\0\0"
#define WRITE_LITERAL(name, data) file_write(folder(name), data, sizeof(data) - 1)

Test(console_backup, files_that_are_not_just_a_snapshot_are_refused)
{
    static const char *const names[] = { "preamble", "base", "a.1.base.rdb", "plain.aof", "two" };
    struct node *one = node_start_owner("");
    const char *restore = scratch_printf("-p %d --yes restore", node_port(one));
    WRITE_LITERAL("preamble", RDB_WITH("\xfa\14aof-preamble\xc0\1", "k") "*1\r\n$4\r\nPING\r\n");
    WRITE_LITERAL("base", RDB_WITH("\xfa\10aof-base\xc0\1", "k"));
    WRITE_LITERAL("a.1.base.rdb", RDB_WITH("", "k"));
    WRITE_LITERAL("plain.aof", "*1\r\n$4\r\nPING\r\n");
    WRITE_LITERAL("two", RDB_WITH("", "k") RDB_WITH("", "l"));
    for (int i = 0; i < 5; i++) {
        cr_expect_eq(slotctl("%s %s", restore, folder(names[i])), 1, "%s", names[i]);
        cr_expect(
            slotctl_printed(i < 4 ? "--appendonly yes" : "bytes follow"), "%s", slotctl_output);
    }
    node_expect(one, "0", "DBSIZE");
    cr_expect_eq(slotctl("%s %s --partial", restore, folder("base")), 0, "%s", slotctl_output);
    WRITE_LITERAL("piped", RDB_WITH("", "l") "0123456789abcdef0123456789abcdef01234567");
    cr_expect_eq(slotctl("%s %s", restore, folder("piped")), 0, "%s", slotctl_output);
    node_expect(one, "2", "DBSIZE");
}

Test(console_backup, only_a_restore_of_the_same_file_is_continued)
{
    struct node *one = node_start_owner("maxmemory 1\n");
    const char *restore = scratch_printf("-p %d --yes restore %s", node_port(one), folder("f"));
    WRITE_LITERAL("f", RDB_WITH("", "k"));
    cr_expect_eq(slotctl("%s --accept-loss", restore), 1, "%s", slotctl_output);
    node_expect(one, "OK", "CONFIG SET maxmemory 0");
    node_expect(one, "OK", "SET k 1");
    node_expect(one, "OK", "SET l 1");
    cr_expect_eq(slotctl("%s --dry-run", restore), 0, "%s", slotctl_output);
    WRITE_LITERAL("f", RDB_WITH("", "l"));
    cr_expect_eq(slotctl("%s", restore), 1, "%s", slotctl_output);
    cr_expect_not(slotctl_printed("continuing"), "%s", slotctl_output);
}

/* The files of two single servers may have slots in common without having a key in common. */
Test(console_backup, files_with_the_same_keys_are_refused)
{
    struct node *source = node_start(""), *one = node_start_owner("");
    const char *writes[] = { "SET {a}1 old", "SET {a}2 x", "SET {a}1 new" };
    const char *restore = scratch_printf("-p %d restore %s --yes", node_port(one), folder("f"));
    folder_make(folder("f"));
    for (int i = 0; i < 3; i++) {
        node_expect(source, "OK", "FLUSHALL");
        node_expect(source, "OK", writes[i]);
        node_expect(source, "OK", "SAVE");
        rename(node_path(source, "dump.rdb"), folder(scratch_printf("f/%d.rdb", i)));
    }
    cr_expect_eq(slotctl("%s --replace", restore), 1);
    cr_expect(slotctl_printed("1 key is in more than one") && slotctl_printed("0.rdb, saved at") &&
                  slotctl_printed("2.rdb, saved at") && !slotctl_printed("1.rdb"),
        "%s", slotctl_output);
    node_expect(one, "0", "DBSIZE");
    remove(folder("f/0.rdb"));
    cr_expect_eq(slotctl("%s", restore), 0, "%s", slotctl_output);
    node_expect(one, "new", "GET {a}1");
}

/* The values are compressed to a fiftieth in the file and in the replies to DUMP. With --match, the
 * size of an import isn't known in advance, so it is stopped while it writes. */
static void restore_and_import_evict_no_keys_unasked(void)
{
    static const char fill[] =
        "for i = 1, ARGV[1] do redis.call('SET', KEYS[1] .. i, ('x'):rep(10000)) end";
    struct node *source = node_start(""),
                *node = node_start_owner("maxmemory-policy allkeys-lru\n");
    const char *commands[] = { scratch_printf(
                                   "restore %s --missing", node_path(source, "dump.rdb")),
        scratch_printf("import %s", node_address(source)) };
    const char *warnings[] = { "it will evict keys, which are lost",
        "it may evict keys, which are lost" };
    int port = node_port(node);
    node_text(source, "EVAL %s 1 {a}new 400", fill);
    node_expect(source, "OK", "SAVE");
    node_text(node, "EVAL %s 1 {a}own 50", fill);
    node_expect(node, "OK", "CONFIG SET maxmemory %lld",
        (long long)node_info_number(node, "used_memory") + 2000000);
    for (int i = 0; i < 2; i++) {
        cr_expect_eq(slotctl("-p %d -n %s", port, commands[i]), 0, "%s", slotctl_output);
        cr_expect(slotctl_printed(warnings[i]), "%s", slotctl_output);
        cr_expect_eq(slotctl("-p %d --yes %s", port, commands[i]), 1, "%s", slotctl_output);
        node_expect(node, "50", "DBSIZE");
    }
    cr_expect_eq(slotctl("-p %d --yes %s --match '*'", port, commands[1]), 1);
    cr_expect(slotctl_printed("stopped, because") && slotctl_printed("{a}new") &&
                  slotctl_printed("is estimated to need up to"),
        "%s", slotctl_output);
    cr_expect_gt(node_integer(node, "DBSIZE"), 50);
    cr_expect_eq(node_info_number(node, "evicted_keys"), 0);
    for (int i = 0; i < 2; i++) {
        cr_expect_eq(slotctl("-p %d --yes %s --accept-loss", port, commands[i]), 1);
        cr_expect(slotctl_printed("lost to eviction"), "%s", slotctl_output);
    }
}

TEST_BOTH(console_backup, restore_and_import_evict_no_keys_unasked)

/* Each set has 6 kB at the source, and is many times larger as a hash table. */
Test(console_backup, values_that_grow_in_the_target_evict_no_keys)
{
    static const char fill[] = "for i = 1, 3000 do redis.call('SADD', 'set', i) end "
                               "for i = 1, 60 do redis.call('COPY', 'set', i) end";
    struct node *source = node_start("set-max-intset-entries 5000\n"),
                *node = node_start_owner("maxmemory-policy allkeys-lru\n");
    node_text(source, "EVAL %s 0", fill);
    node_expect(node, "OK", "CONFIG SET maxmemory %lld",
        (long long)node_info_number(node, "used_memory") + 2000000);
    cr_expect_eq(slotctl("-p %d --yes import %s", node_port(node), node_address(source)), 1);
    cr_expect(slotctl_printed("stopped, because"), "%s", slotctl_output);
    cr_expect_gt(node_integer(node, "DBSIZE"), 0);
    cr_expect_eq(node_info_number(node, "evicted_keys"), 0);
}
