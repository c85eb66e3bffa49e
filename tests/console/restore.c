/* slotctl restore and import: keys that exist, that don't fit or that can't be read. */
#include "common/slot.h"
#include "tests/support/expect_finding.h"
#include "tests/support/file.h"
#include "tests/support/scratch.h"
#include "tests/support/slotctl.h"
#include "tests/support/wait.h"
#include <sys/stat.h>
#include <sys/wait.h>

TestSuite(console_restore, .init = nodes_begin, .fini = nodes_end, .timeout = 180);

/* Primaries wait 5 seconds for more replicas by default. */
static const char at_once[] = "repl-diskless-sync-delay 0\n";

/* Redis 7.0 doesn't know hash fields with an expiry. */
Test(console_restore, a_replica_that_skips_restored_keys_is_reported, VARIANT_TEST)
{
    struct cluster *cluster = cluster_start(2, 0, "repl-diskless-sync-delay 0\n");
    struct node *primary = cluster->nodes[0], *replica = cluster_add_node(cluster, "redis-server");
    int port = node_port(primary);
    node_expect(primary, "1", "HSETEX b EX 1000 FIELDS 1 f v");
    cr_assert_eq(slotctl("-p %d backup %s", port, scratch_path("b")), 0, "%s", slotctl_output);
    node_expect(primary, "OK", "FLUSHALL");
    cr_assert_eq(slotctl("-p %d --yes add 127.0.0.1:%d --to %d", port, node_port(replica), port), 0,
        "%s", slotctl_output);
    cr_expect_eq(
        slotctl("-p %d --yes restore %s", port, scratch_path("b")), 1, "%s", slotctl_output);
    cr_expect(slotctl_printed("may be unable to read some keys"), "%s", slotctl_output);
    cr_expect(slotctl_printed("is missing at least 1 key"), "%s", slotctl_output);

    node_expect(primary, "OK", "FLUSHALL"); /* now the key counts are equal */
    wait_until(20000, node_in_sync(replica, primary));
    slotctl("-p %d check", port);
    cr_expect(slotctl_printed("has rejected a replicated command"), "%s", slotctl_output);
    cr_expect_eq(slotctl("-p %d --yes rolling --at %d true", port, node_port(replica)), 1);
    cr_expect(slotctl_printed("has rejected a replicated command"), "%s", slotctl_output);
}

static void existing_keys_are_not_overwritten(void)
{
    struct cluster *cluster = cluster_start(3, 0, "%s", at_once);
    int port = cluster_first_port(cluster);
    struct stat info;
    cluster_fill(cluster, "key:", 1000);
    slotctl_wait_clean(cluster);
    cr_assert_eq(slotctl("-p %d backup %s", port, scratch_path("b")), 0, "%s", slotctl_output);
    cr_assert_eq(stat(scratch_path("b"), &info), 0);
    cr_expect_eq(info.st_mode & 0777, 0700);
    cr_assert_eq(stat(scratch_path("b/shard-A.rdb"), &info), 0);
    cr_expect_eq(info.st_mode & 0777, 0600);
    cr_expect_eq(slotctl("-p %d backup %s", port, scratch_path("b")), 2);
    cr_expect(slotctl_printed("already has a backup"), "%s", slotctl_output);

    cr_expect_eq(slotctl("-p %d exec SET key:1 newer", port), 0);
    cr_expect_eq(slotctl("-p %d exec DEL key:2", port), 0);
    cr_expect_eq(slotctl("-p %d restore %s --yes", port, scratch_path("b")), 1);
    cr_expect(
        slotctl_printed("999 of the keys already exist in the cluster: "), "%s", slotctl_output);
    cr_expect_eq(cluster_count_wrong(cluster, "key:", 1000), 2);
    cr_expect_eq(slotctl("-p %d restore %s --yes --missing", port, scratch_path("b")), 0);
    cr_expect_eq(cluster_count_wrong(cluster, "key:", 1000), 1);
    cr_expect_eq(
        slotctl("-p %d restore %s --yes --replace --match 'key:?'", port, scratch_path("b")), 0);
    cr_expect(slotctl_printed("10 keys restored"), "%s", slotctl_output);
    cr_expect_eq(cluster_count_wrong(cluster, "key:", 1000), 0);

    /* What redis-cli has saved, whose exit code is 1 in any case. */
    folder_make(scratch_path("cli"));
    shell_run(SLOTCTL_LIMIT_MS, NULL, "redis-cli --cluster backup 127.0.0.1:%d %s", port,
        scratch_path("cli"));
    struct node *one = node_start_owner("");
    cr_expect_eq(slotctl("-p %d restore %s --yes", node_port(one), scratch_path("cli")), 0, "%s",
        slotctl_output);
    node_expect(one, "1000", "DBSIZE");
}

TEST_BOTH(console_restore, existing_keys_are_not_overwritten)

static void back_up_with_redis_cli(struct node *node, const char *name)
{
    folder_make(scratch_path(name));
    shell_run(SLOTCTL_LIMIT_MS, NULL, "redis-cli --cluster backup %s %s", node_address(node),
        scratch_path(name));
}

/* The keys of an open slot are in two files. */
Test(console_restore, keys_of_open_slots_are_restored, VARIANT_TEST)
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
    cr_expect_eq(slotctl("-p %d restore %s --yes", node_port(one), scratch_path("cli")), 0, "%s",
        slotctl_output);
    node_expect(one, "4", "DBSIZE");

    /* The copy in a slot that is only importing may be outdated. */
    node_expect(owner, "OK", "CLUSTER SETSLOT %u STABLE", slot_of_key(BYTES("{b}")));
    node_expect(one, "OK", "FLUSHALL");
    back_up_with_redis_cli(owner, "half");
    cr_expect_eq(slotctl("-p %d restore %s --yes", node_port(one), scratch_path("half")), 1, "%s",
        slotctl_output);
    node_expect(one, "3", "DBSIZE");
}

Test(console_restore, restore_fails_if_it_skips_keys_of_foreign_slots, VARIANT_TEST)
{
    struct cluster *cluster = cluster_start(2, 0, "%s", at_once);
    struct node *one = node_start_owner("");
    int port = node_port(one);
    node_expect(cluster->nodes[0], "OK", "SET {b}own x");
    leave_key(cluster->nodes[1], cluster->nodes[0], "{b}left", "x");
    cr_assert_eq(slotctl("-p %d backup %s", cluster_first_port(cluster), scratch_path("b")), 0,
        "%s", slotctl_output);
    cr_expect_eq(
        slotctl("-p %d --yes restore %s", port, scratch_path("b")), 1, "%s", slotctl_output);
    cr_expect(slotctl_printed("one by one with --missing"), "%s", slotctl_output);
    cr_expect(slotctl_printed("the oldest file was saved at 2"), "%s", slotctl_output);
    node_expect(one, "1", "DBSIZE");
    slotctl("-p %d resume", port);
    cr_expect(slotctl_printed("no operation was interrupted"), "%s", slotctl_output);
    cr_expect_eq(slotctl("-p %d --yes restore %s --missing", port, scratch_path("b/shard-B.rdb")),
        0, "%s", slotctl_output);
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

Test(console_restore, import_fails_if_it_skips_keys_of_foreign_slots, VARIANT_TEST)
{
    expect_import_to_report_strays();
}

Test(console_restore, import_fails_if_the_source_hides_keys, LONG_TEST)
{
    setenv("SERVER", node_find_peer("redis-8.6"), 1);
    expect_import_to_report_strays();
}

Test(console_restore, import_needs_the_databases_on_replicas, VARIANT_TEST)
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

static void keys_that_the_user_may_not_access_are_listed(void)
{
    struct node *source = node_start_owner("%s", at_once), *target = node_start_owner("");
    const char *options = scratch_printf("-p %d --user app -a secret --yes", node_port(target));
    node_expect(source, "OK", "MSET {a}1 1 {a}2 2");
    node_expect(source, "OK", "SET private 3");
    node_expect(target, "OK", "ACL SETUSER app on >secret +@all ~{a}*");
    cr_assert_eq(
        slotctl("-p %d backup %s", node_port(source), scratch_path("b")), 0, "%s", slotctl_output);
    const char *commands[] = { scratch_printf("import %s", node_address(source)),
        scratch_printf("restore %s --replace", scratch_path("b")) };
    for (int i = 0; i < 2; i++) {
        node_expect(target, i == 0 ? "0" : "1", "DEL {a}1");
        cr_expect(slotctl("%s %s", options, commands[i]) == 1 &&
                      slotctl_printed("1 key refused: private"),
            "%s", slotctl_output);
        node_expect(target, "2", "DBSIZE");
    }
}

TEST_BOTH(console_restore, keys_that_the_user_may_not_access_are_listed, CASE_TEST)

Test(console_restore, import_says_that_it_may_not_read_all_keys, CASE_TEST)
{
    struct node *source = node_start(""), *target = node_start_owner("");
    node_expect(source, "OK", "SET private 1");
    node_expect(source, "OK", "ACL SETUSER default resetkeys ~public*");
    cr_expect(slotctl("-p %d --yes import %s", node_port(target), node_address(source)) == 1 &&
                  slotctl_printed("allowed to read all keys"),
        "%s", slotctl_output);
}

Test(console_restore, import_says_that_select_is_denied, CASE_TEST)
{
    struct node *source = node_start(""), *target = node_start_owner("cluster-databases 4\n");
    node_expect(source, "OK", "SELECT 3");
    node_expect(source, "OK", "SET key value");
    node_expect(target, "OK", "ACL SETUSER default -select");
    cr_expect(slotctl("-p %d --yes import %s", node_port(target), node_address(source)) == 1 &&
                  slotctl_printed("may not select these databases"),
        "%s", slotctl_output);
}

Test(console_restore, import_keeps_databases_apart_if_select_0_is_denied, CASE_TEST)
{
    struct node *source = node_start(""), *target = node_start_owner("cluster-databases 4\n");
    node_expect(source, "OK", "SET key zero");
    node_expect(source, "OK", "SELECT 3");
    node_expect(source, "OK", "SET other three");
    node_expect(target, "OK", "ACL SETUSER default -select +select|3");
    cr_expect_eq(slotctl("-p %d --yes import %s", node_port(target), node_address(source)), 0, "%s",
        slotctl_output);
    node_expect(target, "[key]", "KEYS *");
    node_expect(target, "OK", "SELECT 3");
    node_expect(target, "[other]", "KEYS *");
}

Test(console_restore, import_continues_after_a_value_that_is_too_large, VARIANT_TEST)
{
    struct node *source = node_start("rdbcompression no\n"),
                *target = node_start_owner("proto-max-bulk-len 1mb\n");
    node_expect(source, "2000001", "SETRANGE large 2000000 x");
    node_text(source, "EVAL %s 0", "for i = 1, 2000 do redis.call('SET', i, i) end");
    cr_expect_eq(slotctl("-p %d --yes import %s", node_port(target), node_address(source)), 1, "%s",
        slotctl_output);
    cr_expect(slotctl_printed("the value of large is larger"), "%s", slotctl_output);
    node_expect(target, "2000", "DBSIZE");

    node_text(source, "EVAL %s 0", "redis.call('SET', string.rep('n', 1100000), 1)");
    node_expect(source, "OK", "SAVE");
    for (int restores = 0; restores <= 1; restores++) {
        node_expect(
            target, "2", "EVAL %s 0", "redis.call('FLUSHALL') return redis.call('INCRBY', 1, 2)");
        cr_expect_eq(slotctl("-p %d --yes %s %s --replace", node_port(target),
                         restores ? "restore" : "import",
                         restores ? node_path(source, "dump.rdb") : node_address(source)),
            1);
        cr_expect(slotctl_printed("the name is too long"));
        node_expect(target, "2000", "DBSIZE");
    }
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
    pid_t pid = slotctl_start(scratch_path("output"),
        scratch_printf("-p %d --yes import %s", node_port(target), node_address(source)));
    wait_until(30000, strstr(node_text(source, "INFO commandstats"), "cmdstat_dump:") != NULL);
    node_expect(source, "OK", "CONFIG SET maxmemory %lld", (long long)used - 6000000);
    wait_until(30000, node_integer(source, "DBSIZE") < 100);
    if (server_is_slotd()) /* another failure must not hide the evictions */
        kill(pid, SIGINT);
    node_expect(target, "OK", "CLIENT UNPAUSE");
    int status;
    waitpid(pid, &status, 0);
    const char *output = file_read(scratch_path("output"), NULL);
    cr_expect(status != 0 && strstr(output, "the source has evicted") != NULL, "%s", output);
}

TEST_BOTH(console_restore, import_makes_the_source_evict_nothing, VARIANT_TEST)

Test(console_restore, restore_fails_if_a_file_changes_after_its_check, CASE_TEST)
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

Test(console_restore, import_leaves_no_two_versions_of_a_library, CASE_TEST)
{
    static const char code[] =
        "#!lua name=lib\nredis.register_function('f', function() return %d end)";
    struct cluster *cluster = cluster_start(2, 0, "");
    struct node *source = node_start("");
    node_expect(source, "lib", "FUNCTION LOAD %s", scratch_printf(code, 1));
    node_expect(cluster->nodes[1], "lib", "FUNCTION LOAD %s", scratch_printf(code, 2));
    cr_expect(
        slotctl("-p %d --yes import %s", cluster_first_port(cluster), node_address(source)) == 1 &&
            slotctl_printed("has a different version"),
        "%s", slotctl_output);
    node_expect(cluster->nodes[0], "[]", "FUNCTION LIST");
    node_expect(cluster->nodes[1], "2", "FCALL f 0");
}

Test(console_restore, import_copies_the_libraries_of_all_primaries)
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
        1, "%s", slotctl_output);
    cr_expect(slotctl_printed("versions of the function library both"), "%s", slotctl_output);
    cr_expect(node_info_is(node, "number_of_libraries", "3"));
    node_expect(node, "0", "FCALL both 0");

    /* The library "first" has another name on the second primary. */
    node_expect(source->nodes[1], "renamed", "FUNCTION LOAD %s",
        scratch_printf(code, "renamed", "first", 1));
    node_expect(source->nodes[0], "OK", "SET b value");
    cr_assert_eq(slotctl("-p %d backup %s", cluster_first_port(source), scratch_path("b")), 0, "%s",
        slotctl_output);
    const char *commands[] = { scratch_printf("restore %s", scratch_path("b")),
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

Test(console_restore, import_warns_of_field_expiry_that_valkey_cannot_read, VARIANT_TEST)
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

Test(console_restore, import_says_beforehand_which_keys_may_stay_behind, CASE_TEST)
{
    struct node *source = node_start_program(node_find_peer("valkey"), "");
    setenv("SERVER", "redis-server", 1);
    struct node *target = node_start_owner("");
    const char *import = scratch_printf("-p %d import %s", node_port(target), node_address(source));
    node_expect(source, "OK", "SET both theirs");
    node_expect(target, "OK", "SET both ours");
    cr_expect(slotctl("%s --dry-run", import) == 0 &&
                  slotctl_printed("may refuse some of its values") &&
                  slotctl_printed("keeps its value"),
        "%s", slotctl_output);
    cr_expect(
        slotctl("%s --yes", import) == 0 && slotctl_printed("even if their values differ (both)"),
        "%s", slotctl_output);
}

Test(console_restore, damaged_files_are_found_before_anything_is_written)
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
    cr_assert_eq(slotctl("-p %d backup %s", cluster_first_port(cluster), scratch_path("b")), 0,
        "%s", slotctl_output);
    const char *file = scratch_path("b/shard-A.rdb");
    file_flip(file, file_size(file) / 2);
    cr_expect_eq(slotctl("-p %d restore %s --yes", node_port(one), scratch_path("b")), 1);
    cr_expect(
        slotctl_printed("shard-A.rdb: ") && slotctl_printed("at byte "), "%s", slotctl_output);
    node_expect(one, "0", "DBSIZE");
    cr_expect_eq(slotctl("-p %d restore %s --yes --partial", node_port(one), scratch_path("b")), 1);
    cr_expect(slotctl_printed("proto-max-bulk-len"), "the large value: %s", slotctl_output);
    cr_expect_gt(node_integer(one, "DBSIZE"), 600);
    const char *loop = scratch_path("b/shard-B.rdb"), *aside = scratch_path("aside");
    cr_assert(rename(loop, aside) == 0 && symlink(loop, loop) == 0);
    cr_expect(slotctl("-p %d restore %s --dry-run --missing --partial", node_port(one),
                  scratch_path("b")) != 0 &&
                  slotctl_printed("symbolic links") && !slotctl_printed("can be read"),
        "%s", slotctl_output);
    cr_assert_eq(rename(aside, loop), 0);

    rename(scratch_path("b/backup.json"), scratch_path("b/backup.json.part"));
    cr_expect_eq(slotctl("-p %d restore %s --yes", node_port(one), scratch_path("b")), 2);
    cr_expect(slotctl_printed("isn't complete"), "%s", slotctl_output);
}

/* A file with a key that has expired, one of another database, and one that only a newer server
 * knows. Nothing is written if the other database would be left out without the user's consent. */
Test(console_restore, keys_that_cannot_be_restored_are_counted)
{
    static const char data[] =
        "REDIS0012\xfe\x00\xfd\x01\x00\x00\x00\x00\x03old\x01x\x00\x03new\x01x"
        "\x19\x04hash\x00\x00\x00\x00\x00\x00\x00\x00\x01x"
        "\xfe\x01\x00\x05other\x01x\xff\x00\x00\x00\x00\x00\x00\x00\x00";
    struct node *one = node_start_owner("");
    file_write(scratch_path("dump.rdb"), data, sizeof data - 1);
    cr_expect_eq(slotctl("-p %d restore %s --yes", node_port(one), scratch_path("dump.rdb")), 1);
    cr_expect(slotctl_printed("1 key in database 1"), "%s", slotctl_output);
    cr_assert_eq(mkdir(scratch_path("journal"), 0700), 0);
    file_write_text(scratch_path("journal/appendonly.aof.1.incr.aof"), "");
    cr_expect_eq(slotctl("-p %d restore %s --yes", node_port(one), scratch_folder()), 2);
    cr_expect(slotctl_printed("contains an append-only file") &&
                  slotctl_printed("can bring back deleted keys"),
        "%s", slotctl_output);
    node_expect(one, "0", "DBSIZE");
    json_t *restore = slotctl_json(
        1, "-p %d restore %s --yes --from-database 0", node_port(one), scratch_path("dump.rdb"));
    cr_expect_eq(slotctl_json_number(restore, "restored"), 1);
    cr_expect_eq(slotctl_json_number(restore, "expired"), 1);
    cr_expect_eq(slotctl_json_number(restore, "other_databases"), 1);
    cr_expect_eq(slotctl_json_number(restore, "refused"), 1);
    cr_expect_not_null(strstr(slotctl_json_text(restore, "error"), "the value of hash (hash)"),
        "%s", slotctl_json_text(restore, "error"));
    json_decref(restore);
    node_expect(one, "x", "GET new");
    for (int i = 0; i < 2; i++) /* it isn't interrupted, so it replaces everything again */
        cr_expect_eq(slotctl("-p %d restore %s --yes --from-database 0 --replace", node_port(one),
                         scratch_path("dump.rdb")),
            1);
    cr_expect(slotctl_printed("\n1 key restored"), "%s", slotctl_output);
    cr_expect_eq(slotctl("-p %d restore %s --yes --from-database 1", node_port(one),
                     scratch_path("dump.rdb")),
        0, "%s", slotctl_output);
    node_expect(one, "x", "GET other");
}

/* One key, and no checksum. */
#define RDB_WITH(aux, key) "REDIS0009" aux "\xfe\x00\x00\x01" key "\x01x\xff\0\0\0\0\0\0\0\0"
#define WRITE_LITERAL(name, data) file_write(scratch_path(name), data, sizeof(data) - 1)

Test(console_restore, files_that_are_not_just_a_snapshot_are_refused)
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
        cr_expect_eq(slotctl("%s %s", restore, scratch_path(names[i])), 1, "%s", names[i]);
        cr_expect(
            slotctl_printed(i < 4 ? "--appendonly yes" : "bytes follow"), "%s", slotctl_output);
    }
    node_expect(one, "0", "DBSIZE");
    cr_expect_eq(
        slotctl("%s %s --partial", restore, scratch_path("base")), 0, "%s", slotctl_output);
    WRITE_LITERAL("piped", RDB_WITH("", "l") "0123456789abcdef0123456789abcdef01234567");
    cr_expect_eq(slotctl("%s %s", restore, scratch_path("piped")), 0, "%s", slotctl_output);
    node_expect(one, "2", "DBSIZE");
}

Test(console_restore, only_a_restore_of_the_same_file_is_continued)
{
    struct node *one = node_start_owner("maxmemory 1\n");
    const char *restore =
        scratch_printf("-p %d --yes restore %s", node_port(one), scratch_path("f"));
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
Test(console_restore, files_with_the_same_keys_are_refused)
{
    struct node *source = node_start(""), *one = node_start_owner("");
    const char *writes[] = { "SET {a}1 old", "SET {a}2 x", "SET {a}1 new" };
    const char *restore =
        scratch_printf("-p %d restore %s --yes", node_port(one), scratch_path("f"));
    folder_make(scratch_path("f"));
    for (int i = 0; i < 3; i++) {
        node_expect(source, "OK", "FLUSHALL");
        node_expect(source, "OK", writes[i]);
        node_expect(source, "OK", "SAVE");
        rename(node_path(source, "dump.rdb"), scratch_path(scratch_printf("f/%d.rdb", i)));
    }
    cr_expect_eq(slotctl("%s --replace", restore), 1);
    cr_expect(slotctl_printed("1 key is in more than one") && slotctl_printed("0.rdb, saved at") &&
                  slotctl_printed("2.rdb, saved at") && !slotctl_printed("1.rdb"),
        "%s", slotctl_output);
    node_expect(one, "0", "DBSIZE");
    remove(scratch_path("f/0.rdb"));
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
    node_expect(node, "OK", "ACL SETUSER blind on >secret +@all -info ~*");
    for (int i = 0; i < 2; i++) {
        cr_expect(slotctl("-p %d --user blind -a secret --yes %s", port, commands[i]) == 1 &&
                      slotctl_printed("refuses INFO"),
            "%s", slotctl_output);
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

TEST_BOTH(console_restore, restore_and_import_evict_no_keys_unasked)

/* Each set has 6 kB at the source, and is many times larger as a hash table. */
Test(console_restore, values_that_grow_in_the_target_evict_no_keys)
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

Test(console_restore, an_import_warns_if_no_replica_has_the_keys, CASE_TEST)
{
    struct cluster *cluster = cluster_start(1, 1, "");
    struct node *old = node_start("");
    const char *line = scratch_printf(
        "-p %d --yes import %s --replace", cluster_first_port(cluster), node_address(old));
    node_expect(old, "OK", "SET k v");
    cr_expect(slotctl("%s", line) == 0 && !slotctl_printed("no replica of"), "%s", slotctl_output);
    node_expect(cluster->nodes[1], "OK", "CONFIG SET masteruser nobody masterauth wrong");
    node_integer(cluster->nodes[0], "CLIENT KILL TYPE replica");
    cr_expect(slotctl("%s", line) == 0 && slotctl_printed("no replica of"), "%s", slotctl_output);
}

Test(console_restore, existing_keys_are_found_without_info, VARIANT_TEST)
{
    struct node *node = node_start_owner("");
    node_expect(node, "OK", "MSET {a}kept 1 {a}deleted 1");
    cr_assert_eq(
        slotctl("-p %d backup %s", node_port(node), scratch_path("b")), 0, "%s", slotctl_output);
    node_expect(node, "1", "DEL {a}deleted");
    node_expect(node, "OK", "ACL SETUSER default -info");
    const char *restore =
        scratch_printf("-p %d --yes restore %s", node_port(node), scratch_path("b"));
    cr_expect_eq(slotctl("%s", restore), 1, "%s", slotctl_output);
    node_expect(node, "0", "EXISTS {a}deleted");
    cr_expect_eq(slotctl("%s --missing", restore), 0, "%s", slotctl_output);
    cr_expect(slotctl_printed("can't detect a restart, a flush"), "%s", slotctl_output);
}
