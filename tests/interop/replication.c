/* slotd and redis-server replicate from each other, outside a cluster. */
#include "tests/support/choice.h"
#include "tests/support/file.h"
#include "tests/support/node.h"
#include "tests/support/scratch.h"
#include "tests/support/shell.h"
#include "tests/support/wait.h"
#include "tests/support/writer.h"
#include <string.h>

TestSuite(replication, .init = nodes_begin, .fini = nodes_end, .timeout = 90);

static void write_all_kinds(struct node *primary)
{
    node_expect(primary, "OK", "SET text hello");
    node_expect(primary, "OK", "SET number 41");
    node_expect(primary, "42", "INCR number");
    node_expect(primary, "OK", "SET big %s", scratch_printf("%*s", 300000, "x"));
    node_expect(primary, "OK", "SET expires v EX 1000");
    node_expect(primary, "1", "EXPIRE text 500");
    node_expect(primary, "OK", "SET soon v PX 200");
    node_expect(primary, "OK", "SET float 0");
    node_expect(primary, "0.5", "INCRBYFLOAT float 0.5");
    node_expect(primary, "OK", "MSET a 1 b 2 c 3");
    node_expect(primary, "2", "DEL a b");
    node_expect(primary, "OK", "MULTI");
    node_expect(primary, "QUEUED", "SET in multi");
    node_expect(primary, "QUEUED", "APPEND in 2");
    node_expect(primary, "[OK, 6]", "EXEC");
    node_expect(primary, "OK", "RENAME c d");
}

static void follow_and_compare(const char *leads, const char *follows)
{
    /* A PING between the two changes of role would put the old primary ahead of the new one. */
    static const char config[] = "repl-diskless-sync-delay 0\nrepl-ping-replica-period 1000\n";
    struct node *primary =
        leads ? node_start_program(leads, "%s", config) : node_start("%s", config);
    struct node *replica =
        follows ? node_start_program(follows, "%s", config) : node_start("%s", config);
    write_all_kinds(primary);
    node_expect(replica, "OK", "REPLICAOF 127.0.0.1 %d", node_port(primary));
    wait_until(20000, node_in_sync(replica, primary));
    struct writer *writer = writer_start_node(primary, NULL);
    writer_wait(writer, 500, 10000);
    write_all_kinds(primary);
    writer_stop(writer);
    wait_until(10000, node_integer(primary, "EXISTS soon") == 0);
    wait_until(10000, node_same_data(primary, replica));
    node_expect(primary, "1", "CLIENT KILL TYPE replica");
    write_all_kinds(primary);
    wait_until(10000, node_integer(primary, "EXISTS soon") == 0); /* or its DEL may come too late */
    wait_until(
        20000, node_info_number(primary, "sync_partial_ok") == 1 && node_in_sync(replica, primary));
    cr_expect_eq(node_integer(primary, "WAIT 1 5000"), 1);
    /* The roles change. The old primary continues without a full sync. */
    node_expect(replica, "OK", "REPLICAOF NO ONE");
    node_expect(primary, "OK", "REPLICAOF 127.0.0.1 %d", node_port(replica));
    node_expect(replica, "OK", "SET after failover");
    wait_until(20000, node_in_sync(primary, replica));
    cr_expect_eq(node_info_number(replica, "sync_full"), 0);
    node_expect(primary, "failover", "GET after");
    wait_until(10000, node_same_data(primary, replica));
    writer_free(writer);
}

Test(replication, slotd_replicates_from_redis)
{
    follow_and_compare("redis-server", NULL);
}

/* redis-server skips these commands, but its RDB file has the offset after them. */
Test(replication, the_file_of_a_redis_replica_is_not_continued)
{
    struct node *primary = node_start("repl-diskless-sync-delay 0\n");
    const char *follow = scratch_printf("replicaof 127.0.0.1 %d\n", node_port(primary));
    struct node *old = node_start_program("redis-server", "%s", follow);
    wait_until(20000, node_in_sync(old, primary));
    for (int has_json = 0; has_json < 2; has_json++) {
        node_expect(primary, "*", has_json ? "JSON.SET doc $ 1" : "HSETEX h FIELDS 1 f v");
        wait_until(20000, node_in_sync(old, primary));
        wait_until(20000, strcmp(node_text(old, "SAVE"), "OK") == 0);
        int64_t full = node_info_number(primary, "sync_full");
        struct node *replica = node_start("%sdir %s\n", follow, node_folder(old));
        wait_until(20000, node_in_sync(replica, primary));
        cr_expect_eq(node_info_number(primary, "sync_full"), full + 1);
        cr_expect_eq(node_integer(replica, "DBSIZE"), 1 + has_json);
        if (has_json) { /* a file of slotd can be continued */
            node_expect(replica, "OK", "SAVE");
            replica = node_start("%sdir %s\n", follow, node_folder(old));
            wait_until(20000, node_in_sync(replica, primary));
            cr_expect_eq(node_info_number(primary, "sync_full"), full + 1);
        }
    }
}

Test(replication, redis_replicates_from_slotd)
{
    follow_and_compare(NULL, "redis-server");
}

/* redis-server acknowledges the offset before a GETACK, which the next command may have seen. Its
 * own acknowledgment, once per second, can come in time for one WAIT, but not for several. */
Test(replication, wait_after_a_command_without_effect_needs_no_acknowledgment, CASE_TEST)
{
    struct node *primary =
        node_start("repl-diskless-sync-delay 0\nrepl-ping-replica-period 1000\n");
    struct node *replica =
        node_start_program("redis-server", "replicaof 127.0.0.1 %d\n", node_port(primary));
    wait_until(20000, node_in_sync(replica, primary));
    for (int i = 0; i < 5; i++) {
        node_expect(primary, "OK", "SET key %d", i);
        node_expect(primary, "1", "WAIT 1 0");
        node_expect(primary, "(nil)", "SET key other NX");
        node_expect(primary, "1", "WAIT 1 1");
    }
}

/* The selected database is part of the replication stream. A new replica of a replica must know it,
 * although it did not see the SELECT. */
Test(replication, replica_of_a_replica_knows_the_selected_database)
{
    struct node *primary = node_start("repl-diskless-sync-delay 0\n");
    struct node *first = node_start_replica(primary, "repl-diskless-sync-delay 0\n");
    wait_until(20000, node_in_sync(first, primary));
    node_expect(primary, "OK", "SELECT 7");
    node_expect(primary, "OK", "SET x 1");
    wait_until(20000, node_in_sync(first, primary));
    struct node *second = node_start_replica(first, "");
    struct node *third =
        node_start_program("redis-server", "replicaof 127.0.0.1 %d\n", node_port(first));
    wait_until(20000, node_in_sync(second, first) && node_in_sync(third, first));
    node_expect(primary, "OK", "SET y 2");
    wait_until(20000, node_in_sync(second, primary) && node_in_sync(third, primary));
    cr_expect_null(node_info(second, "db0"));
    cr_expect_null(node_info(third, "db0"));
    node_expect(second, "OK", "SELECT 7");
    node_expect(second, "2", "GET y");
}

Test(replication, redis_cli_saves_functions_without_keys)
{
    struct node *node = node_start("repl-diskless-sync-delay 0\n"), *other = node_prepare("");
    const char *output;
    node_expect(node, "OK", "SET k v");
    node_expect(node, "lib", "FUNCTION LOAD %s",
        "#!lua name=lib\nredis.register_function('f', function() return 7 end)");
    int status = shell_run(20000, &output, "redis-cli -p %d --functions-rdb %s", node_port(node),
        node_path(other, "dump.rdb"));
    cr_expect_eq(status, 0, "%s", output);
    node_launch(other);
    node_expect(other, "7", "FCALL f 0");
    node_expect(other, "0", "DBSIZE");
}

/* The roles change twice. */
Test(replication, failover_command_works_with_redis)
{
    static const char config[] = "repl-diskless-sync-delay 0\n";
    struct node *first = node_start("%s", config);
    struct node *second = node_start_program("redis-server", "%s", config);
    node_expect(second, "OK", "REPLICAOF 127.0.0.1 %d", node_port(first));
    write_all_kinds(first);
    wait_until(20000, node_in_sync(second, first) &&
                          strstr(node_text(first, "INFO replication"), "state=online") != NULL);
    node_expect(first, "OK", "FAILOVER TO 127.0.0.1 %d TIMEOUT 10000", node_port(second));
    wait_until(20000, node_in_sync(first, second));
    cr_expect_str_eq(node_info(second, "role"), "master");
    node_expect(second, "OK", "SET back 1");
    wait_until(20000, node_in_sync(first, second));
    node_expect(second, "OK", "FAILOVER");
    wait_until(
        20000, strcmp(node_info(first, "role"), "master") == 0 && node_in_sync(second, first));
    node_expect(first, "OK", "SET back 2");
    cr_expect_eq(node_integer(first, "WAIT 1 5000"), 1);
    node_expect(second, "2", "GET back");
    wait_until(10000, node_same_data(first, second));
}

static void write_newer_kinds(struct node *primary)
{
    node_expect(primary, "3", "HSET small kept 1 timed 2 gone 3");
    node_expect(primary, "[1]", "HPEXPIREAT small 4102444800000 FIELDS 1 timed");
    node_expect(primary, "*", "EVAL %s 0",
        "for i = 1, 1000 do redis.call('hset', 'large', i, i) "
        "redis.call('hpexpireat', 'large', 4102444800000 + i, 'FIELDS', 1, i) end");
    node_expect(primary, "1-1", "XADD stream 1-1 a b");
    node_expect(primary, "OK", "XGROUP CREATE stream group 0");
    node_expect(primary, "*", "XREADGROUP GROUP group consumer STREAMS stream >");
}

/* A full sync with what Redis 7.0 doesn't have, and then the same as commands. */
static void follow_newer(const char *leads, const char *follows, const char *format)
{
    const char *config = "repl-diskless-sync-delay 0\n";
    struct node *primary = node_start_program(leads, "%s%s", config, format);
    struct node *replica = node_start_program(follows, "%s", config);
    write_newer_kinds(primary);
    node_expect(replica, "OK", "REPLICAOF 127.0.0.1 %d", node_port(primary));
    wait_until(20000, node_in_sync(replica, primary));
    node_expect(primary, "[1]", "HPEXPIRE small 1 FIELDS 1 gone");
    node_expect(primary, "1", "HSETEX small PXAT 4102444800001 FIELDS 1 new 4");
    wait_until(10000, node_integer(primary, "HLEN small") == 3);
    wait_until(10000, node_in_sync(replica, primary));
    node_expect(replica, "[-1, 4102444800000, -2, 4102444800001]",
        "HPEXPIRETIME small FIELDS 4 kept timed gone new");
    node_expect(replica, "1000", "HLEN large");
    node_expect(replica, "[4102444800017]", "HPEXPIRETIME large FIELDS 1 17");
    node_expect(replica, "[1, 1-1, 1-1, [[consumer, 1]]]", "XPENDING stream group");
}

Test(replication, slotd_replicates_from_redis_8)
{
    follow_newer(node_find_peer("redis"), NULL, "");
}

Test(replication, redis_8_replicates_from_slotd)
{
    follow_newer(NULL, node_find_peer("redis"), "");
}

Test(replication, slotd_replicates_from_valkey_9)
{
    follow_newer(node_find_peer("valkey"), NULL, "");
}

Test(replication, valkey_9_replicates_from_slotd)
{
    follow_newer(NULL, node_find_peer("valkey"), "rdb-format valkey\n");
}

/* slotd is the replica of one Valkey, and the primary of another. The stream has no SELECT after
 * the second snapshot. */
Test(replication, dual_channel_sync_works_with_valkey_9_on_either_side, VARIANT_TEST)
{
    static const char config[] =
        "repl-diskless-sync-delay 0\ndual-channel-replication-enabled yes\n";
    struct node *chain[] = { node_start_program(node_find_peer("valkey"), "%s", config),
        node_start("%s", config), node_start_program(node_find_peer("valkey"), "%s", config) };
    node_expect(chain[0], "OK", "SELECT 7");
    node_expect(chain[0], "1", "INCR n");
    for (int i = 1; i < 3; i++) {
        node_expect(chain[i], "OK", "REPLICAOF 127.0.0.1 %d", node_port(chain[i - 1]));
        wait_until(20000, node_in_sync(chain[i], chain[0]));
        cr_expect_geq(node_info_number(chain[i - 1], "sync_partial_ok"), 1);
        node_expect(chain[0], "*", "INCR n");
        wait_until(20000, node_in_sync(chain[i], chain[0]));
    }
    node_expect(chain[2], "OK", "SELECT 7");
    node_expect(chain[2], "3", "GET n");
}

static bool saves_version(struct node *node, const char *header)
{
    node_expect(node, "OK", "SAVE");
    return memcmp(file_read(node_path(node, "dump.rdb"), NULL), header, strlen(header)) == 0;
}

Test(replication, files_have_the_oldest_version_that_fits_their_data)
{
    if (!server_is_slotd())
        cr_skip_test("redis-server 7.0 has only one version");
    struct node *primary = node_start("repl-diskless-sync-delay 0\n");
    node_expect(primary, "*", "XADD s IDMP p i * f v");
    node_expect(primary, "1", "HSETEX h EX 1000 FIELDS 1 f v");
    cr_expect(saves_version(primary, "REDIS0013"));
    node_expect(primary, "1", "DEL s");
    wait_until(10000, saves_version(primary, "REDIS0012"));
    struct node *old =
        node_start_program("redis-server", "replicaof 127.0.0.1 %d\n", node_port(primary));
    wait_until(20000, node_log_has(old, "Can't handle RDB format version 12"));
    node_expect(primary, "[1]", "HPERSIST h FIELDS 1 f");
    wait_until(20000, node_in_sync(old, primary));
    node_expect(old, "v", "HGET h f");
}

/* One comes with the full sync, the other in the stream. */
Test(replication, idempotent_ids_reach_replicas)
{
    if (!server_is_slotd())
        cr_skip_test("redis-server 7.0 has no XADD IDMP");
    struct node *primary = node_start("repl-diskless-sync-delay 0\n");
    node_expect(primary, "99999999999999-0", "XADD s 99999999999999 f v");
    node_expect(primary, "OK", "XGROUP CREATE s group 0");
    node_expect(primary, "1", "XGROUP CREATECONSUMER s group consumer");
    node_expect(primary, "99999999999999-1", "XADD s IDMP p before * f v");
    struct node *replica = node_start_replica(primary, "");
    wait_until(20000, node_in_sync(replica, primary));
    node_expect(primary, "99999999999999-2", "XADD s IDMPAUTO p MAXLEN 0 * f v");
    wait_until(20000, node_in_sync(replica, primary));
    node_expect(replica, "OK", "REPLICAOF NO ONE");
    node_expect(replica, "99999999999999-1", "XADD s IDMP p before * f v");
    node_expect(replica, "99999999999999-2", "XADD s IDMPAUTO p * f v");
    node_expect(replica, "0", "XLEN s");
    /* Valkey's format has no place for them. */
    node_expect(primary, "OK", "CONFIG SET rdb-format valkey");
    node_expect(primary, "-ERR idempotent IDs need*", "XADD s IDMP p after * f v");
    wait_until(20000, strcmp(node_text(primary, "SAVE"), "OK") == 0);
    cr_expect(node_log_has(primary, "without their idempotent IDs"));
}

/* Values in both forms, as DUMP and RESTORE hand them on. */
static void restore_newer(const char *name, const char *format)
{
    struct node *other = node_start_program(node_find_peer(name), "%s", "");
    struct node *node = node_start("%s", format);
    struct node *const pairs[][2] = { { other, node }, { node, other } };
    for (int i = 0; i < 2; i++) {
        struct node *from = pairs[i][0], *to = pairs[i][1];
        write_newer_kinds(from);
        const char *const keys[] = { "small", "large", "stream" };
        for (int k = 0; k < 3; k++) {
            redisReply *dump = client_command(node_client(from), "DUMP %s", keys[k]);
            node_expect(to, "OK", "RESTORE %s 0 %b REPLACE", keys[k], dump->str, dump->len);
            freeReplyObject(dump);
        }
        node_expect(to, "[-1, 4102444800000, -1]", "HPEXPIRETIME small FIELDS 3 kept timed gone");
        node_expect(to, "[4102444800999]", "HPEXPIRETIME large FIELDS 1 999");
        node_expect(to, "[1, 1-1, 1-1, [[consumer, 1]]]", "XPENDING stream group");
        node_expect(to, "OK", "FLUSHALL");
        node_expect(from, "OK", "FLUSHALL");
    }
}

Test(replication, redis_8_and_slotd_restore_each_others_values)
{
    restore_newer("redis", "");
}

Test(replication, valkey_9_and_slotd_restore_each_others_values)
{
    restore_newer("valkey", "rdb-format valkey\n");
}

Test(replication, redis_8_restores_a_field_whose_expiry_only_valkey_accepts)
{
    struct node *const path[] = { node_start_program(node_find_peer("valkey"), "%s", ""),
        node_start(""), node_start_program(node_find_peer("redis"), "%s", "") };
    node_expect(path[0], "1", "HSETEX h PXAT 9007199254740991 FIELDS 1 f v");
    for (int i = 0; i < 2; i++) {
        redisReply *dump = client_command(node_client(path[i]), "DUMP h");
        node_expect(path[i + 1], "OK", "RESTORE h 0 %b", dump->str, dump->len);
        freeReplyObject(dump);
    }
    node_expect(path[2], "v", "HGET h f");
}

Test(replication, slotd_follows_and_loads_expiries_that_only_valkey_accepts, CASE_TEST)
{
    struct node *primary =
        node_start_program(node_find_peer("valkey"), "repl-diskless-sync-delay 0\n");
    struct node *replica =
        node_start("appendonly yes\nreplicaof 127.0.0.1 %d\n", node_port(primary));
    wait_until(20000, node_in_sync(replica, primary));
    node_wait_aof_rewrite(replica);
    node_expect(primary, "1", "HSETEX h EX 100 EX 200 FIELDS 1 f v");
    node_expect(primary, "[1]", "HEXPIREAT h 253402300799 XX GT FIELDS 1 f");
    node_expect(primary, "1", "MSETEX 1 k v EX 100 EX 200 NX NX");
    wait_until(20000, node_in_sync(replica, primary));
    cr_expect_eq(node_info_number(primary, "sync_full"), 1);
    node_stop(replica);
    node_stop(primary);
    node_restart(replica);
    node_expect(replica, "[253402300799]", "HEXPIRETIME h FIELDS 1 f");
    cr_expect_gt(node_integer(replica, "TTL k"), 100);
}

Test(replication, a_library_that_fails_here_is_refused_before_the_old_data_is_deleted, CASE_TEST)
{
    struct node *primary =
        node_start_program(node_find_peer("valkey"), "repl-diskless-sync-delay 0\n");
    struct node *replica = node_start("");
    node_expect(primary, "picky", "FUNCTION LOAD %s",
        "#!lua name=picky\nlocal version = server.VALKEY_VERSION\n"
        "server.register_function('version', function() return version end)");
    node_expect(replica, "OK", "SET old 1");
    node_expect(replica, "OK", "REPLICAOF 127.0.0.1 %d", node_port(primary));
    wait_until(20000, node_log_has(replica, "VALKEY_VERSION"));
    node_expect(replica, "1", "GET old");
}

Test(replication, vector_set_of_redis_8_is_refused_before_the_old_data_is_deleted)
{
    struct node *primary =
        node_start_program(node_find_peer("redis"), "repl-diskless-sync-delay 0\n");
    struct node *replica = node_start("");
    node_expect(primary, "1", "VADD vectors VALUES 2 1 2 element");
    node_expect(replica, "OK", "SET old 1");
    node_expect(replica, "OK", "REPLICAOF 127.0.0.1 %d", node_port(primary));
    wait_until(20000, node_log_has(replica, "key vectors (module)"));
    cr_expect(node_log_has(replica, "the module vectorset"));
    node_expect(replica, "1", "GET old");
}
