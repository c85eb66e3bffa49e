/* slotctl uses the atomic migrations of Valkey and Redis, except where they would lose data. */
#include "tests/support/choice.h"
#include "tests/support/expect_finding.h"
#include "tests/support/file.h"
#include "tests/support/scratch.h"
#include "tests/support/slotctl.h"
#include "tests/support/wait.h"
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <sys/wait.h>

static void begin(void)
{
    nodes_begin();
    unsetenv("SLOTCTL_MOVE_METHOD");
}

TestSuite(atomic_peers, .init = begin, .fini = nodes_end, .timeout = 120);

enum { KEYS = 2000, LIMIT = 30000 };

static const char config[] = "cluster-node-timeout 15000\n";

static bool has_job(struct node *node, const char *state)
{
    return strstr(node_text(node, "CLUSTER GETSLOTMIGRATIONS"), scratch_printf("state, %s", state));
}

static bool has_used_migrate(struct node *node)
{
    return strstr(node_text(node, "INFO commandstats"), "cmdstat_migrate:");
}

/* Returns slotctl's exit code. Afterwards, has_used_migrate refers to this move alone. */
static int reshard(struct node *source, struct node *target, const char *rest)
{
    node_expect(source, "OK", "CONFIG RESETSTAT");
    return slotctl(
        "-p %d reshard --to %d --yes --range %s", node_port(source), node_port(target), rest);
}

static void expect_atomic(
    struct cluster *cluster, struct node *source, struct node *target, const char *range)
{
    cr_assert_eq(reshard(source, target, range), 0, "%s", slotctl_output);
    cluster_wait_ok(cluster, LIMIT);
    cr_expect(slotctl_printed("the slots move atomically") && !has_used_migrate(source), "%s",
        slotctl_output);
}

static void expect_migrate(struct cluster *cluster, struct node *source, struct node *target,
    const char *range, const char *reason)
{
    cr_assert_eq(reshard(source, target, range), 0, "%s", slotctl_output);
    cluster_wait_ok(cluster, LIMIT);
    cr_expect(slotctl_printed("with MIGRATE, because") && slotctl_printed(reason) &&
                  has_used_migrate(source),
        "%s", slotctl_output);
}

static struct node *add_peer(struct cluster *cluster, const char *program, const char *lines)
{
    struct node *node = node_start_program(program, "cluster-enabled yes\n%s%s", config, lines);
    cluster->nodes[cluster->count++] = node;
    cluster_meet_node(cluster, node);
    cluster_wait_ok(cluster, LIMIT);
    return node;
}

/* Slot 3300 gets a stream with 600 pending entries, of which 100 still have their messages. The
 * search for it has to get past the keys of slot 3168. */
static void move_a_stream(struct cluster *cluster, struct node *source, struct node *target)
{
    cluster_fill(cluster, "{f}", 2500);
    node_expect(source, "500", "EVAL %s 1 {b}stream",
        "for i = 1, 1200 do redis.call('XADD', KEYS[1], '*', 'a', 'b') end "
        "redis.call('XGROUP', 'CREATE', KEYS[1], 'g', 0) "
        "redis.call('XREADGROUP', 'GROUP', 'g', 'c', 'COUNT', 600, 'STREAMS', KEYS[1], '>') "
        "return redis.call('XTRIM', KEYS[1], 'MAXLEN', 700)");
    node_expect(source, "OK", "CONFIG RESETSTAT"); /* EVAL is a reason for MIGRATE, too */
    expect_migrate(cluster, source, target, "3168,3200-3209,3300", "moving slot 3300 with MIGRATE");
    node_expect(
        target, "600", "EVAL %s 1 {b}stream", "return redis.call('XPENDING', KEYS[1], 'g')[1]");
    node_expect(target, "OK", "CONFIG RESETSTAT");
    cr_expect_eq(cluster_count_wrong(cluster, "{f}", 2500), 0);
}

static const char *held_output(void)
{
    return scratch_path("output");
}

/* The source must have keys. Its first job waits for a child process until release_job. */
static pid_t start_held_reshard(struct node *source, struct node *target, int first, int last)
{
    bool is_valkey = node_info(source, "valkey_version") != NULL;
    node_expect(source, "OK", "CONFIG SET rdb-key-save-delay 60000000");
    node_expect(source, "OK", "CONFIG SET appendonly yes");
    wait_until(LIMIT, node_info_is(source, "aof_rewrite_in_progress", "1"));
    node_expect(source, "OK", "CONFIG SET rdb-key-save-delay 0");
    pid_t pid =
        slotctl_start(held_output(), scratch_printf("-p %d reshard --to %d --yes --range %d-%d",
                                         node_port(source), node_port(target), first, last));
    wait_until(LIMIT, strstr(node_text(source, is_valkey ? "CLUSTER GETSLOTMIGRATIONS"
                                                         : "CLUSTER MIGRATION STATUS ALL"),
                          scratch_printf(", %d-", first)));
    return pid;
}

static void release_job(struct node *source)
{
    node_expect(source, "OK", "CONFIG SET appendonly no");
}

static void expect_held_reshard_fails(pid_t pid, const char *reason)
{
    int status;
    wait_until(LIMIT, slotctl_has_ended(pid));
    waitpid(pid, &status, 0);
    const char *output = file_read(held_output(), NULL);
    cr_expect(
        WIFEXITED(status) && WEXITSTATUS(status) == 1 && strstr(output, reason), "%s", output);
}

/* The slot has no keys, so that MIGRATE succeeds with any target. */
static void expect_fallback(struct node *source, struct node *target, int slot, const char *reason)
{
    cr_expect_eq(slotctl("-p %d reshard --to %d --yes --range %d", node_port(source),
                     node_port(target), slot),
        0, "%s", slotctl_output);
    cr_expect(slotctl_printed("moving the keys with MIGRATE") && slotctl_printed(reason), "%s",
        slotctl_output);
}

static void fail_to_save(struct node *node)
{
    const char *path = node_path(node, "dump.rdb");
    remove(path);
    cr_assert_eq(mkdir(path, 0700), 0);
    node_text(node, "BGSAVE");
    wait_until(LIMIT, node_info_is(node, "rdb_last_bgsave_status", "err"));
    node_expect(node, "OK", "CONFIG SET save %s", "3600 1000000");
}

/* What Valkey and Redis have in common. Returns a cluster of two of them. */
static struct cluster *move_between_peers(const char *peer)
{
    setenv("SERVER", node_find_peer(peer), 1);
    struct cluster *cluster = cluster_start(2, 0, "%srepl-diskless-sync-delay 0\n", config);
    struct node *source = cluster->nodes[0], *target = cluster->nodes[1];
    cluster_fill(cluster, "k", KEYS);
    expect_atomic(cluster, source, target, "0-99");

    /* A command that was refused has written nothing. */
    cr_expect_eq(node_text(source, "MSETEX 1 {b}")[0], '-');
    cr_expect_eq(
        slotctl("-p %d reshard --to %d --yes --range 5001", node_port(source), node_port(target)),
        0);
    cr_expect_not(slotctl_printed("MSETEX"), "%s", slotctl_output);
    cluster_wait_ok(cluster, LIMIT);
    move_a_stream(cluster, source, target);

    /* Redis would delete this key, and Valkey would crash. */
    leave_key(target, source, "{n}stray", "value"); /* slot 3432 */
    node_expect(source, "OK", "SET {n}own value");
    if (strcmp(peer, "redis-8.6") == 0) { /* it doesn't tell in which slot the key is */
        cr_expect(reshard(source, target, "3432") == 1 && slotctl_printed("has hidden keys"), "%s",
            slotctl_output);
        cr_assert_eq(
            slotctl("-p %d fix --yes --merge 3432", node_port(source)), 0, "%s", slotctl_output);
        cr_assert_eq(reshard(source, target, "3432"), 0, "%s", slotctl_output);
    } else {
        node_expect(source, "OK", "SET {j}key value");
        expect_migrate(cluster, source, target, "3564", "has keys in slots that it doesn't own");
        cr_assert_eq(slotctl("-p %d fix --yes", node_port(source)), 0, "%s", slotctl_output);
        cr_assert_eq(reshard(source, target, "3432"), 0, "%s", slotctl_output);
    }
    node_expect(target, "value", "GET {n}stray");
    cr_expect_eq(cluster_count_wrong(cluster, "k", KEYS), 0);
    return cluster;
}

/* Another client has begun to move slot 3168 back, which takes minutes. Neither method moves slots
 * meanwhile. cancel: ends it at its target. */
static void meet_another_migration(struct cluster *cluster, const char *cancel)
{
    struct node *first = cluster->nodes[0], *second = cluster->nodes[1];
    const char *options = scratch_printf("-p %d", cluster_first_port(cluster));
    wait_until(LIMIT, slotctl_finds(options, "slots-migrating", "note", "is migrating 1 slot"));
    cr_expect_eq(reshard(second, first, "3168 --move-method keys"), 1);
    cr_expect(
        slotctl_printed("it is part of a running atomic slot migration"), "%s", slotctl_output);
    node_text(first, cancel);
    wait_until(LIMIT, slotctl_finds(options, "migration-failed", "note", "failed: "));
}

Test(atomic_peers, valkey_moves_atomically_where_it_is_safe, VARIANT_TEST)
{
    struct cluster *cluster = move_between_peers("valkey");
    struct node *first = cluster->nodes[0], *second = cluster->nodes[1];
    node_expect(second, "OK", "CONFIG SET rdb-key-save-delay 100000");
    node_expect(second, "OK", "CLUSTER MIGRATESLOTS SLOTSRANGE 3168 3168 NODE %s", node_id(first));
    wait_until(LIMIT, has_job(second, "snapshotting"));
    cr_expect_eq(reshard(first, second, "5000"), 1);
    cr_expect(
        slotctl_printed("it is part of a running atomic slot migration"), "%s", slotctl_output);
    meet_another_migration(cluster, "FLUSHALL");
}

Test(atomic_peers, redis_moves_atomically_where_it_is_safe, LONG_TEST)
{
    static const char library[] =
        "#!lua name=l\nredis.register_function('f', function() return %d end)";
    struct cluster *cluster = move_between_peers("redis-8.6");
    struct node *first = cluster->nodes[0], *second = cluster->nodes[1];

    /* This node would ignore the RESTORE of a hash. */
    struct node *third = add_peer(cluster, server_path(), "rename-command restore \"\"\n");
    node_expect(first, "1", "HSET {j}hash a b"); /* slot 3564 */
    expect_migrate(cluster, first, third, "3564", "has renamed commands");
    node_expect(third, "b", "HGET {j}hash a");

    for (int i = 0; i < 2; i++)
        node_expect(cluster->nodes[i], "l", "FUNCTION LOAD %s", scratch_printf(library, i));
    expect_migrate(cluster, first, second, "100-199", "would replace function libraries");
    node_expect(second, "1", "FCALL f 0");
    for (int i = 0; i < 2; i++)
        node_expect(cluster->nodes[i], "OK", "FUNCTION FLUSH");

    /* This node would reject the key, but complete the migration. */
    node_expect(first, "OK", "SET {c}last copy");
    node_expect(second, "OK", "CONFIG SET min-replicas-to-write 1");
    cr_expect_eq(reshard(first, second, "7365"), 1, "%s", slotctl_output);
    cr_expect(slotctl_printed("has min-replicas-to-write"), "%s", slotctl_output);
    node_expect(second, "OK", "CONFIG SET min-replicas-to-write 0");
    node_expect(first, "copy", "GET {c}last");
    slotctl("-p %d --yes fix slots-open", node_port(first));

    node_expect(second, "OK", "CONFIG SET rdb-key-save-delay 100000");
    cr_assert_neq(node_text(first, "CLUSTER MIGRATION IMPORT 3168 3168")[0], '-');
    cr_expect_eq(reshard(second, first, "0"), 1);
    cr_expect(
        slotctl_printed("it is part of a running atomic slot migration"), "%s", slotctl_output);
    meet_another_migration(cluster, "CLUSTER MIGRATION CANCEL ALL");
}

static void expect_plan_says(struct node *source, struct node *target, const char *reason)
{
    cr_expect_eq(reshard(source, target, "3564 --dry-run"), 0, "%s", slotctl_output);
    cr_expect(slotctl_printed("the slots move with MIGRATE, because") && slotctl_printed(reason),
        "%s", slotctl_output);
}

Test(atomic_peers, slots_move_between_slotd_and_valkey, LONG_TEST)
{
    const char *program = node_find_peer("valkey");
    struct cluster *cluster = cluster_start(2, 0, config);
    struct node *slotd = cluster->nodes[0], *valkey = add_peer(cluster, program, "");
    cluster_fill(cluster, "k", KEYS);
    expect_atomic(cluster, slotd, valkey, "0-99,3000-3399");
    expect_atomic(cluster, valkey, slotd, "0-99");
    move_a_stream(cluster, valkey, slotd);
    expect_atomic(cluster, slotd, valkey, "3300"); /* slotd sends the pending entries */
    cr_expect(strncmp(node_text(valkey, "XPENDING {b}stream g"), "[600,", 5) == 0);
    cr_expect_eq(cluster_count_wrong(cluster, "k", KEYS), 0);

    node_expect(valkey, "OK", "ACL SETUSER reader on >secret +@all -@write");
    node_expect(slotd, "OK", "CONFIG SET masteruser reader masterauth secret");
    cr_expect_eq(reshard(slotd, valkey, "0-99"), 1);
    cr_expect(slotctl_printed("masteruser may lack write access"), "%s", slotctl_output);

    node_expect(slotd, "50000000", "SETRANGE {j} 49999999 x"); /* slot 3564 */
    node_expect(valkey, "OK", "CONFIG SET maxmemory 30mb");
    expect_plan_says(slotd, valkey, "would reach its maxmemory");
    expect_plan_says(
        slotd, add_peer(cluster, program, "cluster-databases 2\n"), "has several databases");
    expect_plan_says(slotd, add_peer(cluster, "redis-server", ""), "has no atomic migration");
}

/* Valkey takes slots that its replica doesn't have yet. */
Test(atomic_peers, valkey_with_a_replica_gets_few_keys_at_a_time, LONG_TEST)
{
    setenv("SERVER", node_find_peer("valkey"), 1);
    struct cluster *cluster = cluster_start(2, 1, "%srepl-diskless-sync-delay 0\n", config);
    struct node *source = cluster->nodes[0], *target = cluster->nodes[1];
    cluster_fill(cluster, "{f}", 5001); /* slot 3168 */
    cluster_fill(cluster, "{b}", 5000); /* slot 3300 */
    expect_atomic(cluster, source, target, "3168,3300");
    const char *jobs = node_text(source, "CLUSTER GETSLOTMIGRATIONS");
    cr_expect_not_null(strstr(jobs, "slot_ranges, 3300-3300,"), "%s", jobs);
    node_expect(cluster_replica_of(cluster, target), "10001", "DBSIZE");
}

/* Returns a cluster of three primaries, or of two with a replica each. */
static struct cluster *meet_changes_during_a_move(const char *peer, int replicas)
{
    setenv("SERVER", node_find_peer(peer), 1);
    struct cluster *cluster =
        cluster_start(3 - replicas, replicas, "%srepl-diskless-sync-delay 0\n", config);
    struct node *source = cluster->nodes[0], *target = cluster->nodes[1];
    node_expect(source, "OK", "SET {b} value");
    pid_t pid = start_held_reshard(source, target, 100, 199);
    node_expect(source, "1", "MSETEX 1 {b} value");
    release_job(source);
    expect_held_reshard_fails(pid, "slots 100-163 may have lost writes");
    expect_found(node_port(source), "keys-lost", "warning", "MSETEX");
    slotctl("-p %d check --dismiss", node_port(source));
    cluster_wait_ok(cluster, LIMIT);
    if (strcmp(peer, "valkey") == 0)
        cr_expect(slotctl("-p %d reshard --to %d --yes --range 164", node_port(source),
                      node_port(target)) == 1 &&
                      !slotctl_printed("keys with MIGRATE") &&
                      slotctl_printed("doesn't redirect") &&
                      cluster_owner_of_slot(cluster, 164) == source,
            "%s", slotctl_output);
    else
        expect_fallback(source, target, 164, "has clients that use MSETEX");
    node_expect(source, "OK", "CONFIG RESETSTAT");

    fail_to_save(target);
    expect_fallback(source, target, 165, "can't write to its disk");
    node_expect(target, "OK", "CONFIG SET save %s", "");
    cr_assert_eq(remove(node_path(target, "dump.rdb")), 0);
    cluster_wait_ok(cluster, LIMIT);
    return cluster;
}

Test(atomic_peers, valkey_is_checked_for_each_batch, LONG_TEST)
{
    struct cluster *cluster = meet_changes_during_a_move("valkey", 1);
    struct node *source = cluster->nodes[0], *target = cluster->nodes[1];
    struct node *replica = cluster_replica_of(cluster, target);
    node_expect(source, "l", "FUNCTION LOAD %s",
        "#!lua name=l\nredis.register_function('f', function() return 1 end)");
    node_expect(source, "1", "FCALL f 0");
    expect_fallback(source, target, 168, "has clients that use FCALL");
    cluster_wait_ok(cluster, LIMIT);
    node_expect(source, "1", "EVAL %s 0", "return 1");
    expect_fallback(source, target, 167, "has clients that use EVAL");
    node_expect(source, "OK", "CONFIG RESETSTAT");
    cluster_wait_ok(cluster, LIMIT);
    node_expect(replica, "OK", "CONFIG SET aof-use-rdb-preamble no appendonly yes");
    expect_fallback(source, target, 166,
        scratch_printf("%d has an AOF without an RDB preamble", node_port(replica)));
    node_expect(replica, "OK", "CONFIG SET appendonly no");
    cluster_wait_ok(cluster, LIMIT);

    /* The target restarts without its data after the first batch. */
    pid_t pid = start_held_reshard(source, target, 200, 299);
    kill(pid, SIGSTOP);
    release_job(source);
    wait_until(
        LIMIT, strstr(node_text(source, "CLUSTER SLOT-STATS SLOTSRANGE 200 200"), "200") == NULL);
    cluster_wait_ok(cluster, LIMIT);
    node_kill(target);
    node_restart(target);
    cluster_wait_ok(cluster, LIMIT);
    kill(pid, SIGCONT);
    expect_held_reshard_fails(pid, "has restarted since the plan");
    cr_expect_eq(cluster_owner_of_slot(cluster, 264), source);
}

Test(atomic_peers, redis_is_checked_for_each_batch, LONG_TEST)
{
    struct cluster *cluster = meet_changes_during_a_move("redis-8.6", 0);
    struct node *source = cluster->nodes[0], *target = cluster->nodes[1];
    struct node *third = cluster->nodes[2];

    /* Another client moves a slot of the second batch. */
    pid_t pid = start_held_reshard(source, target, 200, 299);
    node_expect(third, "OK", "CLUSTER SETSLOT 299 IMPORTING %s", node_id(source));
    for (int i = 2; i >= 0; i--)
        node_expect(cluster->nodes[i], "OK", "CLUSTER SETSLOT 299 NODE %s", node_id(third));
    cluster_wait_ok(cluster, LIMIT);
    release_job(source);
    expect_held_reshard_fails(pid, "no longer the owner");
    cluster_wait_ok(cluster, LIMIT);
    cr_expect_eq(cluster_owner_of_slot(cluster, 299), third);

    node_text(source, "HGETEX {f} PERSIST FIELDS 1 a");
    expect_fallback(source, target, 300, "has clients that use HGETEX");
    node_text(source, "HPERSIST {f} FIELDS 1 a");
    expect_fallback(source, target, 301, "has clients that use HPERSIST");
}

/* While another client moves slot 3300, Redis doesn't show that it has a key of the other node. */
Test(atomic_peers, hidden_keys_of_redis_are_counted_after_its_migration, LONG_TEST)
{
    setenv("SERVER", node_find_peer("redis-8.6"), 1);
    struct cluster *cluster = cluster_start(2, 0, config);
    struct node *source = cluster->nodes[0], *target = cluster->nodes[1];
    leave_key(source, target, "{a}stray", "value");
    cluster_fill(cluster, "{b}", 100);
    node_expect(source, "OK", "CONFIG SET rdb-key-save-delay 30000");
    cr_assert_neq(node_text(target, "CLUSTER MIGRATION IMPORT 3300 3300")[0], '-');
    wait_until(LIMIT, strstr(node_text(source, "CLUSTER INFO"), "active_tasks:1") != NULL ||
                          cluster_owner_of_slot(cluster, 3300) == target);
    cr_expect_eq(reshard(source, target, "8191 --move-method keys"), 1, "%s", slotctl_output);
    cr_expect(slotctl_printed("has 1 key in slots that it doesn't own"), "%s", slotctl_output);
}

/* No slotctl is attached to that migration. */
Test(atomic_peers, a_move_waits_while_redis_imports_atomically_to_its_source, LONG_TEST)
{
    setenv("SERVER", node_find_peer("redis-8.6"), 1);
    struct cluster *cluster = cluster_start(3, 0, config);
    struct node *a = cluster->nodes[0], *b = cluster->nodes[1], *c = cluster->nodes[2];
    const char *output = scratch_path("output");
    int status;
    cluster_fill(cluster, "{b}", 100); /* slot 3300 */
    node_expect(a, "OK", "CONFIG SET rdb-key-save-delay 600000000");
    cr_assert_neq(node_text(b, "CLUSTER MIGRATION IMPORT 3300 3300")[0], '-');
    pid_t pid = slotctl_start(
        output, scratch_printf("-p %d reshard --to %d --range 6000 --move-method keys --yes",
                    node_port(c), node_port(c)));
    wait_until(LIMIT,
        slotctl_has_ended(pid) ||
            (file_exists(output) && strstr(file_read(output, NULL), "CLUSTER MIGRATION task")));
    cr_expect_eq(cluster_owner_of_slot(cluster, 6000), b, "%s", file_read(output, NULL));
    node_expect(b, "OK", "ACL SETUSER default -cluster|migration");
    int64_t checks = node_calls(b, "client|list");
    wait_until(LIMIT, slotctl_has_ended(pid) || node_calls(b, "client|list") >= checks + 4);
    cr_expect_eq(cluster_owner_of_slot(cluster, 6000), b, "%s", file_read(output, NULL));
    node_expect(b, "OK", "ACL SETUSER default +@all");
    node_text(b, "CLUSTER MIGRATION CANCEL ALL");
    waitpid(pid, &status, 0);
    cr_expect(WIFEXITED(status) && WEXITSTATUS(status) == 0, "%s", file_read(output, NULL));
}

/* Redis would repeat it forever, and move the slots whenever the cause is gone. */
Test(atomic_peers, import_of_redis_that_keeps_failing_is_cancelled, LONG_TEST)
{
    setenv("SERVER", node_find_peer("redis-8.6"), 1);
    struct cluster *cluster = cluster_start(3, 0, config);
    struct node *source = cluster->nodes[0], *target = cluster->nodes[1];
    const char *options = scratch_printf("-p %d", cluster_first_port(cluster));
    /* To a third node, so that the reshard leaves the slot open and no retry can succeed. */
    node_expect(source, "OK", "CLUSTER SETSLOT 5000 MIGRATING %s", node_id(cluster->nodes[2]));
    node_text(target, "CLUSTER MIGRATION IMPORT 0 9");
    wait_until(LIMIT, slotctl_finds(options, "migration-failed", "note", "the import is retried"));
    cr_expect_eq(slotctl("%s reshard --to %d --range 0-9 --yes", options, node_port(target)), 0,
        "%s", slotctl_output);
    cr_expect(slotctl_printed("moving the keys with MIGRATE"), "%s", slotctl_output);
    cr_expect(strstr(node_text(target, "CLUSTER MIGRATION STATUS ALL"), "state, canceled"));
}

Test(atomic_peers, keys_that_a_redis_replica_trims_in_a_failover_are_reported, LONG_TEST)
{
    setenv("SERVER", node_find_peer("redis-8.6"), 1);
    struct cluster *cluster = cluster_start(2, 1, "%s", "");
    struct node *first = cluster->nodes[0], *second = cluster->nodes[1],
                *replica = cluster_replica_of(cluster, first);
    int port = node_port(second);
    node_expect(first, "OK", "SET {06S} v"); /* slot 0 */
    cr_assert_eq(
        slotctl("-p %d --yes reshard --to %d --range 0", port, port), 0, "%s", slotctl_output);
    slotctl("-p %d -n reshard --to %d --range 0 --move-method keys", port, node_port(first));
    cr_expect(slotctl_printed("latest atomic migration"), "%s", slotctl_output);
    node_expect(first, "OK", "CLUSTER SETSLOT 0 IMPORTING %s", node_id(second));
    node_expect(second, "OK", "CLUSTER SETSLOT 0 MIGRATING %s", node_id(first));
    node_expect(second, "OK", "MIGRATE 127.0.0.1 %d {06S} 0 5000", node_port(first));
    leave_key(first, second, "{a}hidden", "value"); /* this one survives */
    node_expect(replica, "OK", "CLUSTER FAILOVER");
    wait_until(20000, node_has_role(replica, "master") && node_integer(replica, "DBSIZE") == 1);
    wait_until(20000, slotctl_finds(scratch_printf("-p %d", port), "slots-open", "problem",
                          "may have deleted the keys"));
}

/* slotctl is stopped, so that it doesn't see the job succeed. */
Test(atomic_peers, a_redis_target_that_fails_after_the_handover_is_reported, LONG_TEST)
{
    setenv("SERVER", node_find_peer("redis-8.6"), 1);
    struct cluster *cluster = cluster_start(2, 1, "%s", "");
    struct node *source = cluster->nodes[0], *target = cluster->nodes[1];
    const char *output = scratch_path("reshard");
    cluster_fill(cluster, "{b}", 100);
    node_expect(source, "OK", "CONFIG SET rdb-key-save-delay 30000");
    pid_t pid = slotctl_start(output, scratch_printf("-p %d --yes reshard --to %d --range 3300",
                                          node_port(source), node_port(target)));
    wait_until(LIMIT, strstr(node_text(source, "CLUSTER INFO"), "active_tasks:1") != NULL ||
                          slotctl_has_ended(pid));
    kill(pid, SIGSTOP);
    wait_until(LIMIT, cluster_owner_of_slot(cluster, 3300) == target);
    node_kill(target);
    kill(pid, SIGCONT);
    wait_until(LIMIT, slotctl_has_ended(pid));
    const char *text = file_read(output, NULL);
    cr_expect(strstr(text, "1 of 1 slots were moved") || strstr(text, "keys moved in"), "%s", text);
}

Test(atomic_peers, redis_takes_no_slots_from_the_new_primary_of_its_source, LONG_TEST)
{
    setenv("SERVER", node_find_peer("redis-8.6"), 1);
    struct cluster *cluster = cluster_start(3, 0, "repl-diskless-sync-delay 0\n");
    struct node *source = cluster->nodes[0], *target = cluster->nodes[1],
                *third = cluster->nodes[2];
    node_expect(source, "OK", "SET b value");
    pid_t pid = start_held_reshard(source, target, 0, 99);
    kill(pid, SIGSTOP);
    release_job(source);
    wait_until(LIMIT, cluster_owner_of_slot(cluster, 0) == target);
    cluster_wait_ok(cluster, LIMIT);
    node_text(third, "CLUSTER MIGRATION IMPORT 64 5460");
    wait_until(LIMIT, node_has_role(source, "slave"));
    cluster_wait_ok(cluster, LIMIT);
    kill(pid, SIGCONT);
    expect_held_reshard_fails(pid, "has become a replica");
    cr_expect_eq(cluster_owner_of_slot(cluster, 99), third);
}
