/* CLUSTER MIGRATESLOTS and CLUSTER MIGRATION: each slot is whole at the source or whole at the
 * target, whatever happens meanwhile. rdb-key-save-delay holds a job up while it copies keys, and a
 * relay between the two nodes at any later step. */
#include "common/slot.h"
#include "tests/support/bad_host.h"
#include "tests/support/choice.h"
#include "tests/support/cluster.h"
#include "tests/support/pki.h"
#include "tests/support/random_commands.h"
#include "tests/support/scratch.h"
#include "tests/support/wait.h"
#include "tests/support/writer.h"
#include <arpa/inet.h>
#include <poll.h>
#include <stdlib.h>
#include <unistd.h>

TestSuite(atomic_migration, .init = nodes_begin, .fini = nodes_end, .timeout = 120);

/* Keys with the tag {b} are in this slot, which the first of up to four primaries owns. */
enum { SLOT = 3300, KEYS = 1000, LIMIT = 30000 };

/* With this timeout no node counts as failed, however busy the machine is. */
static const char config[] = "cluster-node-timeout 15000\nenable-debug-command yes\n"
                             "repl-diskless-sync-delay 0\ncluster-allow-replica-migration no\n";

/* A field of the newest job; "" where there is none. */
static const char *job_field(struct node *node, const char *name)
{
    redisReply *jobs = client_command_kept(node_client(node), "CLUSTER GETSLOTMIGRATIONS");
    const redisReply *job = jobs && jobs->elements > 0 ? jobs->element[0] : NULL;
    for (size_t i = 0; job && i < job->elements; i += 2)
        if (strcmp(job->element[i]->str, name) == 0)
            return reply_text(job->element[i + 1]);
    return "";
}

static bool job_is(struct node *node, const char *state)
{
    return strcmp(job_field(node, "state"), state) == 0;
}

static void await_job(struct node *node, const char *state)
{
    cr_assert(wait_for(LIMIT, job_is(node, state)), "the job of %s is %s instead of %s: %s",
        node_address(node), job_field(node, "state"), state, job_field(node, "message"));
}

static void begin_job(struct node *source, struct node *target, unsigned first, unsigned last)
{
    node_expect(source, "OK", "CLUSTER MIGRATESLOTS SLOTSRANGE %u %u NODE %s", first, last,
        node_id(target));
}

static void move_slots(struct node *source, struct node *target, unsigned first, unsigned last)
{
    begin_job(source, target, first, last);
    await_job(source, "success");
    await_job(target, "success");
}

static void fill_slot(struct node *node)
{
    node_expect(node, "(nil)", "EVAL %s 1 {b} %d",
        "for i = 1, ARGV[1] do redis.call('set', '{b}' .. i, i) end", KEYS);
}

static void expect_whole_slot(struct node *node)
{
    wait_until(LIMIT, strcmp(node_text(node, "SET {b}1 1"), "OK") == 0);
    node_expect(node, scratch_printf("%d", KEYS), "CLUSTER COUNTKEYSINSLOT %d", SLOT);
}

/* Hidden keys are in the digest, too. */
static bool has_no_keys(struct node *node)
{
    return strspn(node_text(node, "DEBUG DIGEST"), "0") == 40;
}

/* Returns when the target has some keys of the slot, and the rest will take minutes. */
static void begin_slow_job(struct node *source, struct node *target)
{
    node_expect(source, "OK", "CONFIG SET rdb-key-save-delay 200000");
    begin_job(source, target, SLOT, SLOT);
    wait_until(LIMIT, !has_no_keys(target));
}

static void expect_hidden(struct node *node)
{
    wait_until(LIMIT, !has_no_keys(node));
    node_expect(node, "0", "DBSIZE");
    node_expect(node, "[]", "KEYS *");
    node_expect(node, "[0, []]", "SCAN 0 COUNT 100000");
    node_expect(node, "(nil)", "RANDOMKEY");
    node_expect(node, "0", "CLUSTER COUNTKEYSINSLOT %d", SLOT);
    node_expect(node, "[]", "CLUSTER GETKEYSINSLOT %d 10", SLOT);
    node_expect(node, "-MOVED*", "GET {b}1");
    cr_expect_null(node_info(node, "db0"));
}

static struct cluster *start_cluster(int primaries, int replicas, const char *more)
{
    return cluster_start(primaries, replicas, "%s%s", config, more);
}

/* Adds a primary without slots. program NULL: the server under test. */
static struct node *add_node(struct cluster *cluster, const char *program)
{
    struct node *node = node_start_program(program, "cluster-enabled yes\n%s", config);
    cluster->nodes[cluster->count++] = node;
    cluster_meet_node(cluster, node);
    return node;
}

static struct node *add_replica(struct cluster *cluster, const char *program, struct node *primary)
{
    struct node *replica = add_node(cluster, program);
    node_expect(replica, "OK", "CLUSTER REPLICATE %s", node_id(primary));
    wait_until(LIMIT, node_info_is(replica, "master_link_status", "up"));
    return replica;
}

/* ---- Moves that succeed ---- */

static void send_random_commands(struct random_commands *commands, struct node *nodes[2])
{
    struct buffer batch = {};
    int count = 0;
    for (; count < 100 || commands->in_multi; count++)
        random_commands_append(commands, &batch);
    for (int i = 0; i < 2; i++) {
        redisContext *context = redisConnect("127.0.0.1", node_port(nodes[i]));
        redisAppendFormattedCommand(context, batch.data, batch.len);
        for (int left = count; left > 0; left--) {
            void *reply;
            cr_assert_eq(redisGetReply(context, &reply), REDIS_OK, "%s", context->errstr);
            freeReplyObject(reply);
        }
        redisFree(context);
    }
    buffer_free(&batch);
}

static void fill_with_all_types(struct node *node)
{
    node_expect(node, "(nil)", "EVAL %s 1 {b}",
        "for i = 1, 1500 do "
        "  redis.call('rpush', '{b}list', string.rep(i, 20)) "
        "  redis.call('sadd', '{b}set', 'm' .. i) "
        "  redis.call('zadd', '{b}zset', i / 7, 'm' .. i) "
        "  redis.call('hset', '{b}hash', 'f' .. i, i) "
        "  redis.call('xadd', '{b}stream', i .. '-1', 'f', i) "
        "end "
        "redis.call('zadd', '{b}zset', 'inf', 'top') "
        "redis.call('rpush', '{b}short', 1, 2) redis.call('sadd', '{b}integers', 1, 2) "
        "redis.call('zadd', '{b}pair', 1.5, 'a') redis.call('hset', '{b}small', 'f', 'v') "
        "redis.call('sadd', '{b}words', 'a', 'b') "
        "redis.call('set', '{b}long', string.rep('x', 100000)) "
        "redis.call('set', '{b}huge', string.rep('0123456', 200000)) "
        "for i = 1, 300 do "
        "  redis.call('xadd', '{b}log', i .. '-1', 'f', i, i, string.rep('x', 5000)) "
        "end "
        "redis.call('xgroup', 'create', '{b}log', 'g', 0) "
        "redis.call('xreadgroup', 'group', 'g', 'c', 'count', 3, 'streams', '{b}log', '>') "
        "redis.call('hpexpireat', '{b}hash', 4000000000000, 'fields', 1, 'f7') "
        "redis.call('xgroup', 'create', '{b}stream', 'g', 0) "
        "redis.call('xreadgroup', 'group', 'g', 'c', 'count', 3, 'streams', '{b}stream', '>') "
        "for _, key in ipairs { 'long', 'huge', 'log', 'set', 'short' } do "
        "  redis.call('pexpireat', '{b}' .. key, 4000000000000) "
        "end");
}

/* The target is paused, so that the job can't end before the last command. */
Test(atomic_migration, target_gets_all_writes_made_during_the_copy)
{
    struct cluster *cluster = start_cluster(2, 0, "");
    struct node *source = cluster->nodes[0], *target = cluster->nodes[1];
    struct node *nodes[] = { source, node_start_owner("") };
    struct random_commands commands = { .state = 27, .with_newest = true };
    move_slots(target, source, SLOT_COUNT / 2, SLOT_COUNT - 1);
    for (int i = 0; i < 2; i++) {
        fill_slot(nodes[i]);
        fill_with_all_types(nodes[i]);
    }
    send_random_commands(&commands, nodes);
    node_expect(source, "OK", "CONFIG SET rdb-key-save-delay 200000");
    begin_job(source, target, 0, SLOT_COUNT - 1);
    await_job(target, "receiving-snapshot");
    node_expect(target, "OK", "CLIENT PAUSE 600000 WRITE");
    node_expect(source, "OK", "CONFIG SET rdb-key-save-delay 500");
    for (int round = 0; round < 10 || (round < 50 && job_is(source, "snapshotting")); round++) {
        send_random_commands(&commands, nodes);
        /* The table grows and shrinks, and changed keys depend on keys that are not copied yet. */
        for (int i = 0; i < 2; i++)
            node_expect(nodes[i], "(nil)", "EVAL %s 1 {b} %d",
                "for i = 1, 100 do "
                "  local n = ARGV[1] * 100 + i "
                "  redis.pcall('append', '{b}' .. n % 1000, 'x') "
                "  redis.pcall('rename', '{b}' .. n * 7 % 3000, '{b}' .. n * 13 % 3000) "
                "  redis.pcall('copy', '{b}' .. n * 3 % 1000, '{b}' .. n % 5000) "
                "  redis.pcall('lmove', '{b}list', '{b}list', 'left', 'right') "
                "end",
                round);
    }
    for (int i = 0; i < 2; i++) /* relative expiries differ by some milliseconds */
        node_expect(nodes[i], "(nil)", "EVAL %s 0",
            "for _, key in ipairs(redis.call('keys', '*')) do "
            "  if redis.call('pexpiretime', key) ~= 4e12 then "
            "    redis.call('pexpireat', key, '4000000000001', 'xx') "
            "  end "
            "end");
    node_expect(source, "OK", "SET {b}brief v PX 1");
    wait_until(LIMIT, node_integer(source, "EXISTS {b}brief") == 0);
    node_expect(source, "OK", "CONFIG SET rdb-key-save-delay 0");
    node_expect(target, "OK", "CLIENT UNPAUSE");
    await_job(source, "success");
    await_job(target, "success");
    cr_expect(node_same_data(target, nodes[1]));
    cr_expect(has_no_keys(source));
}

/* Both jobs run at once. The string and the stream are larger than the longest argument that their
 * target accepts. The stream has lost its last entry, and two that are pending. */
Test(atomic_migration, two_exports_run_at_once_and_split_large_values)
{
    struct cluster *cluster = start_cluster(3, 0, "");
    struct node *source = cluster->nodes[0], *one = cluster->nodes[1], *other = cluster->nodes[2];
    fill_with_all_types(source);
    cluster_fill(cluster, "{f}", KEYS);
    node_expect(source, "3", "XDEL {b}log 1-1 3-1 300-1");
    const char *const questions[] = { "XPENDING {b}log g", "XINFO GROUPS {b}log",
        "DEBUG DIGEST-VALUE {b}log {b}huge", "PEXPIRETIME {b}log", "PEXPIRETIME {b}huge" };
    const char *answers[sizeof(questions) / sizeof(*questions)];
    for (size_t i = 0; i < sizeof(questions) / sizeof(*questions); i++)
        answers[i] = node_text(source, questions[i]);
    node_expect(one, "OK", "CONFIG SET proto-max-bulk-len 1mb");
    node_expect(source, "OK", "CONFIG SET rdb-key-save-delay 600000000");
    node_expect(source, "OK",
        "CLUSTER MIGRATESLOTS SLOTSRANGE 3300 3300 NODE %s SLOTSRANGE 3168 3168 NODE %s",
        node_id(one), node_id(other));
    await_job(one, "receiving-snapshot");
    await_job(other, "receiving-snapshot");
    node_expect(source, "OK", "CONFIG SET rdb-key-save-delay 0");
    await_job(one, "success");
    await_job(other, "success");
    wait_until(LIMIT, has_no_keys(source));
    node_expect(other, scratch_printf("%d", KEYS), "DBSIZE");
    for (size_t i = 0; i < sizeof(questions) / sizeof(*questions); i++)
        cr_expect_str_eq(node_text(one, questions[i]), answers[i]);
    const char *info = node_text(one, "XINFO STREAM {b}log");
    cr_expect(strstr(info, "last-generated-id, 300-1, max-deleted-entry-id, 300-1, entries-added, "
                           "300, recorded-first-entry-id, 2-1"),
        "%.300s", info);
}

/* Keys move between the databases while these are copied one after the other. */
Test(atomic_migration, slot_moves_in_all_databases)
{
    struct cluster *cluster = start_cluster(2, 0, "cluster-databases 3\n");
    struct node *source = cluster->nodes[0], *target = cluster->nodes[1];
    struct client *at_source = client_open(node_port(source));
    fill_slot(source);
    client_expect(at_source, "OK", "SELECT 2");
    client_expect(at_source, "OK", "MSET {b}a 1 {b}b 2");
    begin_slow_job(source, target);
    client_expect(at_source, "1", "MOVE {b}a 0");
    client_expect(at_source, "3", "INCR {b}b");
    node_expect(source, "1", "MOVE {b}7 1");
    node_expect(source, "OK", "CONFIG SET rdb-key-save-delay 0");
    await_job(source, "success");
    cr_expect(has_no_keys(source));
    struct client *at_target = client_open(node_port(target));
    const char *const expected[] = { "[1, (nil), (nil)]", "[(nil), (nil), 7]",
        "[(nil), 3, (nil)]" };
    for (int database = 0; database < 3; database++) {
        client_expect(at_target, "OK", "SELECT %d", database);
        client_expect(at_target, expected[database], "MGET {b}a {b}b {b}7");
    }
}

/* The test is the source, and sends what Valkey does: no SELECT 0 after the snapshot. */
Test(atomic_migration, writes_after_the_snapshot_begin_in_database_0)
{
    struct cluster *cluster = start_cluster(2, 0, "cluster-databases 3\n");
    struct node *target = cluster->nodes[1];
    const char *id = node_id(cluster->nodes[0]);
    struct client *link = client_open(node_port(target));
    client_expect(
        link, "OK", "CLUSTER SYNCSLOTS ESTABLISH SOURCE %s NAME %s SLOTSRANGE 3300 3300", id, id);
    client_queue(link, "CLUSTER SYNCSLOTS ACK");
    client_queue(link, "SELECT 2");
    client_queue(link, "SET {b}old 1");
    client_queue(link, "CLUSTER SYNCSLOTS SNAPSHOT-EOF");
    client_queue(link, "SET {b}new 2");
    client_queue(link, "CLUSTER SYNCSLOTS PAUSED");
    client_queue(link, "CLUSTER SYNCSLOTS FAILOVER-GRANTED");
    cr_assert(client_flush(link));
    await_job(target, "success");
    node_expect(target, "[(nil), 2]", "MGET {b}old {b}new");
}

/* The second replica is stopped, so the source waits after it has journaled the grant. */
static void check_script_on_replica(bool resets)
{
    struct cluster *cluster = start_cluster(1, 2, "");
    struct node *source = cluster->nodes[0], *replica = cluster->nodes[1];
    struct node *target = add_node(cluster, NULL);
    struct client *reader = client_open(node_port(replica));
    client_expect(reader, "OK", "READONLY");
    node_expect(source, "OK", "SET {b} 1");
    wait_until(LIMIT, node_in_sync(replica, source) && node_in_sync(cluster->nodes[2], source));
    node_pause(cluster->nodes[2]);
    begin_job(source, target, SLOT, SLOT);
    wait_until(LIMIT, strstr(node_text(replica, "INFO commandstats"), "syncslots") != NULL);
    client_queue(reader, "EVAL %s 1 {b}", "return redis.call('get', KEYS[1])");
    client_flush(reader);
    node_expect(replica, "PONG", "PING");
    node_text(resets ? replica : source, resets ? "CLUSTER RESET" : "CLUSTER CANCELSLOTMIGRATIONS");
    if (resets)
        node_expect(replica, "[]", "EVAL %s 0", "return redis.call('keys', '*')");
    node_resume(cluster->nodes[2]);
    redisReply *reply = client_next_reply(reader);
    cr_expect_not_null(reply, "the script got no reply");
    freeReplyObject(reply);
    client_close(reader);
}

Test(atomic_migration, a_script_on_a_replica_runs_after_a_cancelled_handover)
{
    check_script_on_replica(false);
}

Test(atomic_migration, a_reset_ends_the_handover_on_a_replica)
{
    check_script_on_replica(true);
}

/* Both nodes give and take slots at the same time. */
Test(atomic_migration, clients_and_replicas_follow)
{
    struct cluster *cluster = start_cluster(2, 1, "");
    struct node *one = cluster->nodes[0], *other = cluster->nodes[1];
    struct client *blocked = client_open(node_port(one)), *queuing = client_open(node_port(one));
    cluster_fill(cluster, "k", KEYS);
    client_queue(blocked, "BLPOP {b}queue 0");
    client_flush(blocked);
    node_wait_blocked(one, 1);
    client_expect(queuing, "OK", "MULTI");
    client_expect(queuing, "QUEUED", "SET {b}queued 1");
    struct writer *writer =
        writer_start(cluster, &(struct writer_options){ .keys = 200,
                                  .script = "return redis.call('set', KEYS[1], ARGV[1])",
                                  .reply_ms = (int)wait_limit(LIMIT) });
    for (int round = 0; round < 3; round++) {
        struct node *low = round % 2 ? other : one, *high = round % 2 ? one : other;
        writer_wait(writer, 100, LIMIT);
        begin_job(low, high, 1000, 7000);
        begin_job(high, low, 9000, 15000);
        for (int i = 0; i < 2; i++)
            wait_until(LIMIT, cluster_owner_of_slot(cluster, SLOT) == high &&
                                  cluster_owner_of_slot(cluster, 9000) == low &&
                                  !strstr(node_text(cluster->nodes[i], "CLUSTER GETSLOTMIGRATIONS"),
                                      "state, failover-"));
        cluster_wait_ok(cluster, LIMIT);
    }
    writer_stop(writer);
    writer_expect_success(writer);
    writer_free(writer);
    cr_expect_not_null(node_info(one, "errorstat_MOVED"));
    for (int i = 0; i < 2; i++) {
        const char *errors = node_text(cluster->nodes[i], "INFO errorstats");
        cr_expect(!strstr(errors, "errorstat_ASK") && !strstr(errors, "errorstat_TRYAGAIN"), "%s",
            errors);
    }
    client_expect_next(blocked, "-MOVED 3300*");
    client_expect(queuing, "-MOVED 3300*", "EXEC");
    cr_expect_eq(cluster_count_wrong(cluster, "k", KEYS), 0);
    for (int i = 0; i < 2; i++) {
        wait_until(LIMIT, node_in_sync(cluster->nodes[2 + i], cluster->nodes[i]));
        cr_expect(node_same_data(cluster->nodes[i], cluster->nodes[2 + i]));
    }
}

/* The script ends when it sees the function that the test loads. Until then, the job must not keep
 * writes to its other slot waiting. */
Test(atomic_migration, job_waits_for_a_long_script)
{
    struct cluster *cluster = start_cluster(2, 0, "");
    struct node *source = cluster->nodes[0], *target = cluster->nodes[1];
    struct client *script = client_open(node_port(source));
    node_expect(source, "OK", "CONFIG SET busy-reply-threshold 1");
    fill_slot(source);
    node_expect(source, "OK", "CONFIG SET rdb-key-save-delay 200000");
    begin_job(source, target, SLOT - 2000, SLOT + 2000);
    wait_until(LIMIT, !has_no_keys(target));
    client_queue(script, "EVAL %s 1 {b}",
        "redis.call('set', '{b}1', 'begun') "
        "while redis.call('pubsub', 'numsub', 'end')[2] == 0 do end "
        "return redis.call('set', '{b}2', 'ended')");
    client_flush(script);
    wait_until(LIMIT, strncmp(node_text(source, "GET {b}1"), "-BUSY", 5) == 0);
    node_expect(source, "OK", "CONFIG SET rdb-key-save-delay 0");
    assert_for(200, strcmp(node_text(source, "SET {f}1 1"), "OK") == 0);
    client_expect(client_open(node_port(source)), "[subscribe, end, 1]", "SUBSCRIBE end");
    client_expect_next(script, "OK");
    await_job(source, "success");
    node_expect(target, "[begun, ended, 3]", "MGET {b}1 {b}2 {b}3");
    node_expect(target, "1", "GET {f}1");
}

/* ---- Jobs that are refused, or end early ---- */

Test(atomic_migration, invalid_requests_change_nothing)
{
    struct cluster *cluster = start_cluster(2, 0, "");
    struct node *source = cluster->nodes[0], *target = cluster->nodes[1];
    const char *to = node_id(target), *from = node_id(source);
    const char *const cases[][3] = {
        { "1 2 3", NULL, "No end slot for final slot range" },
        { "1 2 NODE", NULL, "syntax error" },
        { "1 2 NODE x", NULL, "Invalid node name: x" },
        { "1 2 NODE", from, "Target node can not be this node." },
        { "2 1 NODE", to, "Start slot number 2 is greater than end slot number 1." },
        { "1 16384 NODE", to, "Invalid or out of range slot" },
        { "9000 9001 NODE", to, "Slots are not served by this node." },
        { "1 9001 NODE", to, "Requested slots span multiple shards" },
        { "1 2 2 3 NODE", to, "Slot range 2-3 overlaps with previous range 1-2." },
        { scratch_printf("1 2 NODE %s SLOTSRANGE 2 3 NODE", to), to,
            "Slot ranges in migrations overlap" },
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(*cases); i++)
        node_expect(source, scratch_printf("-ERR %s", cases[i][2]),
            scratch_printf(
                "CLUSTER MIGRATESLOTS SLOTSRANGE %s %s", cases[i][0], cases[i][1] ?: ""));
    node_expect(source, "[]", "CLUSTER GETSLOTMIGRATIONS");
    node_expect(source, "-ERR No migrations ongoing", "CLUSTER CANCELSLOTMIGRATIONS");
    node_expect(target, "-ERR CLUSTER SYNCSLOTS ACK should only*", "CLUSTER SYNCSLOTS ACK");

    /* A source may write only to the slots of its job, and a command that fails ends the job. */
    const char *const faults[] = { "SET a 1", "FLUSHALL", "LPUSH {b}1 x", "NOSUCH" };
    for (size_t i = 0; i < sizeof(faults) / sizeof(*faults); i++) {
        struct client *fake = client_open(node_port(target));
        client_expect(fake, "OK", "CLUSTER SYNCSLOTS ESTABLISH SOURCE %s NAME %s SLOTSRANGE %d %d",
            from, from, SLOT, SLOT);
        client_queue(fake, "SET {b}1 1");
        client_queue(fake, faults[i]);
        client_queue(fake, "CLUSTER SYNCSLOTS SNAPSHOT-EOF");
        client_flush(fake);
        await_job(target, "failed");
        cr_expect(has_no_keys(target), "%s", faults[i]);
        client_close(fake);
    }

    /* Keys that are left over at the target may be the only copy. */
    node_expect(target, "OK", "CLUSTER SETSLOT %d IMPORTING %s", SLOT, from);
    node_expect(target, "OK", "ASKING");
    node_expect(target, "OK", "SET {b}left over");
    node_expect(target, "OK", "CLUSTER SETSLOT %d STABLE", SLOT);
    begin_job(source, target, SLOT, SLOT);
    await_job(source, "failed");
    cr_expect(strstr(job_field(source, "message"), "Target node has keys in slot 3300"));
    node_expect(target, "1", "DBSIZE");
}

Test(atomic_migration, arriving_keys_are_hidden_and_leave_with_their_job)
{
    struct cluster *cluster = start_cluster(2, 0, "appendonly yes\n");
    struct node *source = cluster->nodes[0], *target = cluster->nodes[1];
    struct node *replica = add_node(cluster, NULL);
    fill_slot(source);
    begin_slow_job(source, target);
    expect_hidden(target);
    node_expect(source, "-ERR Slot export in progress.", "CLUSTER SETSLOT %d STABLE", SLOT);
    node_expect(target, "-ERR Slot import in progress.", "CLUSTER SETSLOT %d STABLE", SLOT);
    node_expect(source, "-ERR I am already migrating slot 3300.",
        "CLUSTER MIGRATESLOTS SLOTSRANGE 0 4000 NODE %s", node_id(target));
    node_expect(replica, "OK", "CLUSTER REPLICATE %s", node_id(target));
    wait_until(LIMIT, node_info_is(replica, "master_link_status", "up"));
    expect_hidden(replica);
    cr_expect(job_is(replica, "occurring-on-primary"));
    const char *tasks = "cluster_slot_migration_active_tasks";
    cr_expect_eq(info_number(node_text(source, "CLUSTER INFO"), tasks), 1);
    cr_expect_eq(info_number(node_text(target, "CLUSTER INFO"), tasks), 1);
    node_expect(source, "OK", "CLUSTER CANCELSLOTMIGRATIONS");
    await_job(source, "cancelled");
    cr_expect_eq(info_number(node_text(source, "CLUSTER INFO"), tasks), 0);
    await_job(target, "failed");
    await_job(replica, "failed");
    cr_expect(has_no_keys(target) && has_no_keys(replica));

    begin_slow_job(source, target);
    expect_hidden(replica);
    node_expect(target, "OK", "FLUSHALL");
    await_job(source, "failed");
    cr_expect_str_eq(job_field(source, "message"), "Data was flushed");
    await_job(target, "failed");

    /* The import is in the base of the append-only file. */
    begin_slow_job(source, target);
    node_text(target, "BGREWRITEAOF");
    node_wait_aof_rewrite(target);
    node_expect(replica, "OK", "CONFIG SET cluster-replica-no-failover yes");
    node_kill(target);
    await_job(source, "failed");
    node_restart(target);
    await_job(target, "failed");
    cr_expect(has_no_keys(target));
    expect_whole_slot(source);

    cluster_wait_ok(cluster, LIMIT);
    begin_slow_job(source, target);
    node_expect(source, "OK", "FLUSHALL");
    await_job(source, "failed");
    await_job(target, "failed");
    cr_expect(has_no_keys(target));

    fill_slot(source);
    node_expect(source, "OK", "CONFIG SET rdb-key-save-delay 0");
    move_slots(source, target, SLOT, SLOT);
    node_kill(source);
    node_kill(target);
    node_restart(source);
    node_restart(target);
    expect_whole_slot(target);
    wait_until(LIMIT, has_no_keys(source) && node_in_sync(replica, target));
    node_expect(replica, scratch_printf("%d", KEYS), "DBSIZE");
}

Test(atomic_migration, source_keeps_its_keys_until_the_target_has_synced_them)
{
    struct cluster *cluster = start_cluster(2, 0, "");
    bad_host_begin((struct bad_host){});
    struct node *source = cluster->nodes[0], *target = add_node(cluster, NULL);
    bad_host_end();
    node_expect(target, "OK", "CONFIG SET appendonly yes");
    node_wait_aof_rewrite(target);
    cluster_wait_ok(cluster, LIMIT);
    fill_slot(source);
    begin_slow_job(source, target);
    bad_host_change((struct bad_host){ .fsync_ms = 600000 });
    node_expect(source, "OK", "CONFIG SET rdb-key-save-delay 0");
    await_job(source, "replicating");
    assert_for(300, job_is(source, "replicating"));
    node_kill(target);
    await_job(source, "failed");
    expect_whole_slot(source);
}

Test(atomic_migration, failover_of_either_side_ends_the_job)
{
    struct cluster *cluster = start_cluster(2, 1, "");
    struct node **nodes = cluster->nodes;
    fill_slot(nodes[0]);
    begin_slow_job(nodes[0], nodes[1]);
    node_expect(nodes[3], "OK", "CLUSTER FAILOVER");
    await_job(nodes[0], "failed");
    await_job(nodes[3], "failed");
    wait_until(LIMIT, has_no_keys(nodes[3]) && has_no_keys(nodes[1]));
    cluster_wait_ok(cluster, LIMIT);

    begin_slow_job(nodes[0], nodes[3]);
    node_expect(nodes[2], "OK", "CLUSTER FAILOVER");
    await_job(nodes[0], "failed");
    await_job(nodes[3], "failed");
    cr_expect(has_no_keys(nodes[3]));
    expect_whole_slot(nodes[2]);
    cluster_wait_ok(cluster, LIMIT);

    /* The target's replica has to have the keys first, even if it counts as failing. */
    node_pause(nodes[1]);
    wait_until(LIMIT, strstr(cluster_nodes_line(nodes[3], nodes[1]), "fail"));
    begin_job(nodes[2], nodes[3], SLOT, SLOT);
    await_job(nodes[3], "waiting-for-paused");
    assert_for(200, job_is(nodes[2], "replicating"));
    node_resume(nodes[1]);
    await_job(nodes[2], "success");
    await_job(nodes[1], "success");
    node_expect(nodes[1], scratch_printf("%d", KEYS), "DBSIZE");
}

/* ---- CLUSTER MIGRATION ---- */

static const char *begin_task(struct node *target, const char *ranges)
{
    const char *id = node_text(target, scratch_printf("CLUSTER MIGRATION IMPORT %s", ranges));
    cr_assert_eq(strspn(id, "0123456789abcdef"), 40, "%s", id);
    return id;
}

/* Waits until the task's status has this text. */
static void await_task(struct node *node, const char *id, const char *text)
{
    const char *status;
    cr_assert(wait_for(LIMIT,
                  strstr(status = node_text(node, "CLUSTER MIGRATION STATUS ID %s", id), text)),
        "no \"%s\" in %s", text, status);
}

Test(atomic_migration, target_starts_and_cancels_tasks)
{
    struct cluster *cluster = start_cluster(2, 0, "");
    struct node *source = cluster->nodes[0], *target = cluster->nodes[1];
    fill_slot(source);
    for (int i = 0; i < 2; i++) {
        node_expect(source, "OK", "CONFIG SET rdb-key-save-delay 200000");
        const char *id = begin_task(target, "3300 3300");
        expect_hidden(target);
        await_task(target, id, "end_time, -1,");
        node_expect(target, "-ERR overlapping import exists for slot range: 3299-3301",
            "CLUSTER MIGRATION IMPORT 1 1 3299 3301");
        node_expect(
            target, "-ERR another ASM task is already in progress", "CLUSTER MIGRATION IMPORT 1 1");
        node_expect(cluster->nodes[i], "0", "CLUSTER MIGRATION CANCEL ID %s", node_id(source));
        node_expect(cluster->nodes[i], "1", "CLUSTER MIGRATION CANCEL ID %s", id);
        await_task(cluster->nodes[i], id, "state, canceled");
        await_task(cluster->nodes[!i], id, "state, failed");
        cr_expect(has_no_keys(target));
    }
    node_expect(source, "OK", "CONFIG SET rdb-key-save-delay 0");

    /* The source gets the request only after it has been cancelled. */
    node_pause(source);
    const char *id = begin_task(target, "3300 3300");
    node_expect(target, "1", "CLUSTER MIGRATION CANCEL ALL");
    await_task(target, id, "state, canceled");
    node_resume(source);
    node_expect(source, "*", "CLUSTER SYNCSLOTS EXPORT TARGET %s NAME %s SLOTSRANGE 3300 3300",
        node_id(target), id);
    await_task(source, id, "is no longer waiting for this migration");

    /* The target learns why the source can't connect. */
    node_expect(target, "OK", "ACL SETUSER default -cluster|syncslots");
    await_task(target, begin_task(target, "3300 3300"), "handshake to target: -NOPERM");
    node_expect(target, "OK", "ACL SETUSER default +@all");

    id = begin_task(target, "3300 3300 5 7 8 8");
    for (int i = 0; i < 2; i++)
        await_task(cluster->nodes[i], id,
            scratch_printf("[[id, %s, slots, 5-8 3300-3300, source, %s, dest, %s, operation, %s, "
                           "state, completed, last_error, , retries, 0, create_time, ",
                id, node_id(source), node_id(target), i == 0 ? "migrate" : "import"));
    expect_whole_slot(target);
    cr_expect(has_no_keys(source));
}

/* slotd and Redis 8.6 are primaries of one cluster, and are asked the same. */
Test(atomic_migration, task_errors_are_those_of_redis)
{
    static const char *const requests[] = { "IMPORT 1", "IMPORT 1 2 3", "IMPORT 2 1", "IMPORT x y",
        "IMPORT 1 16384", "IMPORT 1 2 2 3", "IMPORT 1 9000", "FOO BAR", "STATUS", "STATUS ID",
        "STATUS ALL x", "STATUS FOO", "STATUS ID x", "STATUS ALL", "CANCEL ID", "CANCEL FOO BAR",
        "CANCEL ID x", "CANCEL ALL" };
    const char *program = node_find_peer("redis-8.6");
    struct cluster *cluster = start_cluster(2, 0, "");
    struct node *slotd = cluster->nodes[0], *redis = add_node(cluster, program);
    node_expect(redis, "OK", "CLUSTER SETSLOT 0 IMPORTING %s", node_id(slotd));
    node_expect(slotd, "OK", "CLUSTER SETSLOT 0 MIGRATING %s", node_id(redis));
    wait_until(LIMIT, strstr(node_text(redis, "CLUSTER INFO"), "cluster_slots_assigned:16384"));
    node_expect(
        slotd, node_text(redis, "CLUSTER MIGRATION IMPORT 0 0"), "CLUSTER MIGRATION IMPORT 0 0");
    node_expect(redis, "OK", "CLUSTER SETSLOT 0 NODE %s", node_id(redis));
    node_expect(slotd, "OK", "CLUSTER SETSLOT 0 NODE %s", node_id(redis));
    node_expect(
        slotd, node_text(redis, "CLUSTER MIGRATION IMPORT 0 0"), "CLUSTER MIGRATION IMPORT 1 1");
    for (size_t i = 0; i < sizeof(requests) / sizeof(*requests); i++) {
        const char *request = scratch_printf("CLUSTER MIGRATION %s", requests[i]);
        node_expect(slotd, node_text(redis, request), request);
    }
    await_task(slotd, begin_task(slotd, "0 0"), "failed, last_error, The source is not a slotd");
}

/* ---- Faults at the last step ---- */

struct relay {
    int listener, ends[2]; /* the connections to the source and to the target */
    struct buffer held;    /* from the source */
};

/* Makes the source connect to the test instead of the target, and begins a job for the slots from
 * `first` to SLOT. */
static struct relay relay_begin_job(struct node *source, struct node *target, unsigned first)
{
    int port = port_reserve();
    struct sockaddr_in address = { AF_INET, htons((uint16_t)port), { htonl(INADDR_LOOPBACK) }, "" };
    struct relay relay = { .listener = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0) };
    setsockopt(relay.listener, SOL_SOCKET, SO_REUSEADDR, &(int){ 1 }, sizeof(int));
    cr_assert(bind(relay.listener, (struct sockaddr *)&address, sizeof(address)) == 0 &&
              listen(relay.listener, 1) == 0);
    node_expect(target, "OK", "CONFIG SET cluster-announce-port %d", port);
    wait_until(LIMIT, strstr(node_text(source, "CLUSTER NODES"), scratch_printf(":%d@", port)));
    begin_job(source, target, first, SLOT);
    relay.ends[0] = accept4(relay.listener, NULL, NULL, SOCK_CLOEXEC);
    relay.ends[1] = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    address.sin_port = htons((uint16_t)node_port(target));
    cr_assert(connect(relay.ends[1], (struct sockaddr *)&address, sizeof(address)) == 0);
    return relay;
}

static void relay_pass_held(struct relay *relay)
{
    send(relay->ends[1], relay->held.data, relay->held.len, MSG_NOSIGNAL);
    buffer_free(&relay->held);
}

/* Passes all bytes on, until the source sends this word. That is held back. */
static void relay_until(struct relay *relay, const char *word)
{
    char bytes[65536];
    for (;;) {
        struct pollfd ends[] = { { relay->ends[0], POLLIN, 0 }, { relay->ends[1], POLLIN, 0 } };
        cr_assert(poll(ends, 2, (int)wait_limit(LIMIT)) > 0);
        int from = ends[0].revents ? 0 : 1;
        ssize_t len = read(relay->ends[from], bytes, sizeof(bytes));
        cr_assert(len > 0, "the connection was closed before %s", word);
        if (from == 0 && memmem(bytes, (size_t)len, word, strlen(word))) {
            buffer_append(&relay->held, bytes, (size_t)len);
            return;
        }
        cr_assert_eq(send(relay->ends[!from], bytes, (size_t)len, MSG_NOSIGNAL), len);
    }
}

/* The limit makes the target evict all keys that it may. All keys of the job have arrived. */
Test(atomic_migration, arriving_keys_are_not_evicted)
{
    struct cluster *cluster = start_cluster(2, 0, "maxmemory-policy allkeys-random\n");
    struct node *source = cluster->nodes[0], *target = cluster->nodes[1];
    fill_slot(source);
    node_expect(target, "OK", "SET {a}own 1");
    struct relay relay = relay_begin_job(source, target, SLOT);
    relay_until(&relay, "PAUSED");
    node_expect(target, "OK", "CONFIG SET maxmemory 1");
    wait_until(LIMIT, strncmp(node_text(target, "SET {a}own 1"), "-OOM", 4) == 0);
    node_expect(target, "0", "DBSIZE");
    cr_expect_lt(node_info_number(target, "evicted_keys"), KEYS);
    cr_expect_not(has_no_keys(target));
}

/* A target that can't write its AOF sends an error instead of its next message. */
Test(atomic_migration, error_from_the_target_is_the_reason_of_the_failure, CASE_TEST)
{
    static const char error[] = "-MISCONF Errors writing to the AOF file\r\n";
    struct cluster *cluster = start_cluster(2, 0, "");
    struct node *source = cluster->nodes[0], *target = cluster->nodes[1];
    struct relay relay = relay_begin_job(source, target, SLOT);
    relay_until(&relay, "SNAPSHOT-EOF");
    send(relay.ends[0], error, strlen(error), MSG_NOSIGNAL);
    await_job(source, "failed");
    cr_expect_str_eq(job_field(source, "message"),
        "The target reported an error: MISCONF Errors writing to the AOF file");
    buffer_free(&relay.held);
}

/* Sends a write to the slot, and checks that it waits while other requests are served. */
static struct client *expect_frozen(struct node *node)
{
    struct client *client = client_open(node_port(node));
    client_set_timeout(client, LIMIT);
    client_queue(client, "SET {b}1 late");
    client_flush(client);
    node_expect(node, "OK", "SET {f}1 1");
    assert_for(100, strcmp(node_text(node, "GET {b}1"), "1") == 0);
    return client;
}

/* The replica that takes over does not know whether the grant has arrived. */
Test(atomic_migration, grant_that_comes_late_is_refused)
{
    struct cluster *cluster = start_cluster(2, 0, "");
    struct node *source = cluster->nodes[0], *target = cluster->nodes[1];
    struct node *replica = add_replica(cluster, NULL, source);
    cluster_wait_ok(cluster, LIMIT);
    fill_slot(source);
    struct relay relay = relay_begin_job(source, target, SLOT);
    relay_until(&relay, "FAILOVER-GRANTED");
    node_pause(target);
    node_expect(source, "-ERR No migrations ongoing", "CLUSTER CANCELSLOTMIGRATIONS");
    expect_frozen(source);
    node_kill(source);
    node_resume(target);
    node_expect(replica, "OK", "CLUSTER FAILOVER TAKEOVER");
    expect_whole_slot(replica);
    await_job(replica, "failed");
    cr_expect_str_eq(job_field(replica, "message"), "The target did not take the slots");
    relay_pass_held(&relay);
    await_job(target, "failed");
    cr_expect(has_no_keys(target));
    cr_expect_eq(cluster_owner_of_slot(cluster, SLOT), replica);
}

/* The source has not heard the claim when it is killed. It comes back with its keys. */
Test(atomic_migration, restarted_source_finds_out_who_has_the_slots)
{
    struct cluster *cluster = start_cluster(2, 0, "appendonly yes\n");
    struct node *source = cluster->nodes[0], *target = cluster->nodes[1];
    fill_slot(source);
    struct relay relay = relay_begin_job(source, target, SLOT);
    relay_until(&relay, "FAILOVER-GRANTED");
    node_pause(source);
    relay_pass_held(&relay);
    wait_until(LIMIT, job_is(target, "success") || job_is(target, "failed"));
    bool is_taken = job_is(target, "success"); /* or the machine was too busy */
    node_kill(source);
    node_restart(source);
    await_job(source, is_taken ? "success" : "failed");
    expect_whole_slot(is_taken ? target : source);
    cr_expect(has_no_keys(is_taken ? source : target));
    cr_expect_null(strchr(cluster_nodes_line(source, source), '['));
}

/* It loses its last slot to the target, because its replica has the others already. */
Test(atomic_migration, replaced_source_returns_to_its_shard)
{
    struct cluster *cluster = start_cluster(2, 0, "appendonly yes\n");
    struct node *source = cluster->nodes[0], *target = cluster->nodes[1];
    struct node *replica = add_replica(cluster, NULL, source);
    cluster_wait_ok(cluster, LIMIT);
    fill_slot(source);
    struct relay relay = relay_begin_job(source, target, SLOT);
    relay_until(&relay, "FAILOVER-GRANTED");
    node_pause(source);
    relay_pass_held(&relay);
    wait_until(LIMIT, job_is(target, "success") || job_is(target, "failed"));
    node_kill(source);
    node_expect(replica, "OK", "CLUSTER FAILOVER TAKEOVER");
    wait_until(LIMIT, job_is(replica, "success") || job_is(replica, "failed"));
    node_pause(target);
    node_pause(replica);
    node_restart(source);
    node_expect(source, "OK", "DEBUG DROP-CLUSTER-PACKET-FILTER 7"); /* UPDATE */
    node_resume(replica);
    wait_until(LIMIT, strstr(cluster_nodes_line(source, replica), " 0-"));
    node_resume(target);
    wait_until(LIMIT, node_has_role(source, "slave") &&
                          node_info_number(source, "master_port") == node_port(replica));
}

/* The replica's claim arrives while the slot is frozen. It claims one slot more than the source
 * loses, so the source doesn't become a replica at once. */
Test(atomic_migration, replaced_source_deletes_the_keys_of_a_failed_job)
{
    struct cluster *cluster = start_cluster(2, 0, "cluster-require-full-coverage no\n");
    struct node *source = cluster->nodes[0], *target = cluster->nodes[1];
    struct node *replica = add_replica(cluster, NULL, source);
    cluster_wait_ok(cluster, LIMIT);
    fill_slot(source);
    struct relay relay = relay_begin_job(source, target, SLOT);
    node_expect(target, "OK", "DEBUG DROP-CLUSTER-PACKET-FILTER -2"); /* the slot stays frozen */
    relay_until(&relay, "FAILOVER-GRANTED");
    node_expect(replica, "OK", "DEBUG DROP-CLUSTER-PACKET-FILTER -2");
    node_expect(source, "OK", "CLUSTER DELSLOTS 0");
    node_expect(replica, "OK", "CLUSTER FAILOVER TAKEOVER");
    node_expect(replica, "OK", "DEBUG DROP-CLUSTER-PACKET-FILTER -1");
    await_job(source, "failed");
    wait_until(LIMIT, node_has_role(source, "slave"));
    cr_expect_null(strchr(cluster_nodes_line(source, source), '['));
    node_expect(replica, scratch_printf("%d", KEYS), "CLUSTER COUNTKEYSINSLOT %d", SLOT);
}

static void set_bus_filter(struct cluster *cluster, struct node *except, int type)
{
    for (int i = 0; i < cluster->count; i++)
        if (cluster->nodes[i] != except)
            node_expect(cluster->nodes[i], "OK", "DEBUG DROP-CLUSTER-PACKET-FILTER %d", type);
}

/* Begins a job of the first node. The replica must not learn the relay's port from a PING. */
static struct relay relay_begin_job_with_replica(
    struct cluster *cluster, struct node *target, struct node *replica)
{
    node_expect(replica, "OK", "DEBUG DROP-CLUSTER-PACKET-FILTER 0");
    node_expect(target, "OK", "CONFIG SET cluster-ping-interval 100");
    struct relay relay = relay_begin_job(cluster->nodes[0], target, SLOT);
    node_expect(target, "OK", "CONFIG SET cluster-announce-port 0");
    for (int i = 0; i < cluster->count; i++)
        wait_until(LIMIT, cluster_sees(cluster->nodes[i], target, "master"));
    return relay;
}

/* The target has saved its claim when it is killed, but no node has heard it. hears_end: its replica
 * has received the end of the import in the replication stream. False: there is no claim. */
static bool take_unannounced(
    struct cluster *cluster, struct node *target, struct node *replica, bool hears_end)
{
    struct relay relay = relay_begin_job_with_replica(cluster, target, replica);
    relay_until(&relay, "FAILOVER-GRANTED");
    set_bus_filter(cluster, target, -2);
    if (!hears_end) {
        node_expect(target, "OK", "ACL SETUSER default -psync -sync");
        node_expect(target, "1", "CLIENT KILL TYPE replica");
    }
    relay_pass_held(&relay);
    wait_until(LIMIT, job_is(target, "success") || job_is(target, "failed"));
    bool is_taken = job_is(target, "success"); /* or the machine was too busy */
    wait_until(LIMIT, !hears_end || !is_taken || job_is(replica, "success"));
    node_kill(target);
    for (int i = 0; i < cluster->count; i++)
        if (cluster->nodes[i] != target)
            wait_until(
                LIMIT, strstr(node_text(cluster->nodes[i], "CLUSTER NODES"), "disconnected"));
    set_bus_filter(cluster, target, -1);
    return is_taken;
}

/* The target comes back without keys, long before the source would resume writes. If it had other
 * slots, it has been replaced. */
static void check_unannounced_claim(bool has_slots, bool hears_end)
{
    struct cluster *cluster = start_cluster(3, 0, "");
    struct node *source = cluster->nodes[0];
    struct node *target = has_slots ? cluster->nodes[1] : add_node(cluster, NULL);
    struct node *replica = add_replica(cluster, NULL, target);
    cluster_wait_ok(cluster, LIMIT);
    fill_slot(source);
    bool is_taken = take_unannounced(cluster, target, replica, hears_end);
    wait_until(LIMIT, !has_slots || node_has_role(replica, "master"));
    node_restart(target);
    wait_until(LIMIT, !is_taken || (node_has_role(target, "slave") && job_is(replica, "success")));
    expect_whole_slot(is_taken ? replica : source);
    wait_until(LIMIT, !is_taken || has_no_keys(source));
}

Test(atomic_migration, successor_takes_slots_whose_claim_was_not_announced)
{
    check_unannounced_claim(true, false);
}

Test(atomic_migration, successor_takes_slots_whose_import_has_ended_unannounced, VARIANT_TEST)
{
    check_unannounced_claim(true, true);
}

Test(
    atomic_migration, replica_of_a_new_node_takes_slots_whose_claim_was_not_announced, VARIANT_TEST)
{
    check_unannounced_claim(false, false);
}

/* The target stays down, so the source resumes writes. The target may have accepted some, too. */
Test(atomic_migration, successor_keeps_its_copy_if_the_source_keeps_the_slots, LONG_TEST)
{
    struct cluster *cluster = start_cluster(3, 0, "");
    struct node *source = cluster->nodes[0], *target = cluster->nodes[1];
    struct node *replica = add_replica(cluster, NULL, target);
    cluster_wait_ok(cluster, LIMIT);
    fill_slot(source);
    bool is_taken = take_unannounced(cluster, target, replica, true);
    wait_until(LIMIT, node_has_role(replica, "master"));
    wait_until(LIMIT, !is_taken || node_info_is(replica, "cluster_leftover_slots", "3300-3300"));
    if (is_taken)
        node_expect(replica, "-ERR The migration of slot 3300 is still undecided*",
            "CLUSTER FLUSHSLOT 3300");
    node_expect(source, "OK", "CONFIG SET cluster-node-timeout 3000");
    await_job(source, "failed");
    node_expect(replica, "OK", "CONFIG SET cluster-node-timeout 3000");
    await_job(replica, "failed");
    wait_until(LIMIT, has_no_keys(replica) != is_taken);
    cr_expect_eq(node_info_is(replica, "cluster_leftover_slots", "3300-3300"), is_taken);
    expect_whole_slot(source);
}

Test(atomic_migration, writes_go_on_if_the_target_stops_answering, LONG_TEST)
{
    struct cluster *cluster = start_cluster(2, 0, "");
    struct node *source = cluster->nodes[0], *target = cluster->nodes[1];
    fill_slot(source);
    struct relay relay = relay_begin_job(source, target, SLOT);
    relay_until(&relay, "PAUSED");
    client_expect_next(expect_frozen(source), "OK");
    await_job(source, "failed");
    close(relay.ends[1]);
    await_job(target, "failed");
    cr_expect(has_no_keys(target));
}

Test(atomic_migration, a_write_to_a_frozen_slot_fails_when_the_cluster_goes_down)
{
    struct cluster *cluster = start_cluster(2, 0, "cluster-require-full-coverage no\n");
    struct node *source = cluster->nodes[0], *target = cluster->nodes[1];
    fill_slot(source);
    struct relay relay = relay_begin_job(source, target, SLOT);
    relay_until(&relay, "FAILOVER-GRANTED");
    node_pause(target);
    node_expect(source, "OK", "CLUSTER DELSLOTS 0");
    struct client *writer = expect_frozen(source);
    node_expect(source, "OK", "CONFIG SET cluster-require-full-coverage yes");
    client_expect_next(writer, "-CLUSTERDOWN*");
    node_resume(target);
}

/* Sends a script with one key, and waits until it has begun. */
static struct client *begin_script(
    struct node *node, const char *name, const char *key, const char *before, const char *after)
{
    struct client *client = client_open(node_port(node));
    client_set_timeout(client, LIMIT);
    client_queue(client, "EVAL %s 1 %s",
        scratch_printf("%s redis.log(redis.LOG_WARNING, '%s') %s", before, name, after), key);
    client_flush(client);
    wait_until(LIMIT, node_log_has(node, name));
    return client;
}

/* One script waits for the frozen slot of {f}, and another reads that of {b} without end. First the
 * job fails, then it succeeds. */
Test(atomic_migration, script_that_reads_keeps_no_other_slot_frozen)
{
    enum { SLOT_OF_F = 3168 };
    struct cluster *cluster = start_cluster(2, 0, "busy-reply-threshold 0\n");
    struct node *source = cluster->nodes[0], *target = cluster->nodes[1];
    for (int round = 0; round < 2; round++) {
        struct relay relay = relay_begin_job(source, target, SLOT_OF_F);
        relay_until(&relay, "PAUSED");
        struct client *writer = begin_script(source, scratch_printf("writer %d", round), "{c}",
            "redis.call('set', '{c}', 1)", "redis.pcall('set', '{f}', 1) return 1");
        struct client *reader = begin_script(source, scratch_printf("reader %d", round), "{b}",
            "#!lua flags=no-writes\n", "while true do end");
        if (round == 1) {
            relay_pass_held(&relay);
            relay_until(&relay, "FAILOVER-GRANTED");
            relay_pass_held(&relay);
            wait_until(LIMIT, job_is(target, "success") || job_is(target, "failed"));
        }
        close(relay.ends[0]);
        close(relay.ends[1]);
        client_expect_next(writer, "1");
        wait_until(LIMIT, strcmp(node_text(source, "SCRIPT KILL"), "OK") == 0);
        client_expect_next(reader, "-ERR Script killed*");
        await_job(source, round == 1 && job_is(target, "success") ? "success" : "failed");
        wait_until(LIMIT, job_is(target, "success") || job_is(target, "failed"));
    }
}

/* A script holds two slots, of which one is empty, when the target's claim comes. The pause keeps
 * the job from deleting anything until the script has ended. */
Test(atomic_migration, nothing_is_left_of_slots_that_a_script_held_at_the_handover)
{
    enum { SLOT_OF_F = 3168 };
    struct cluster *cluster = start_cluster(2, 0, "busy-reply-threshold 0\n");
    struct node *source = cluster->nodes[0], *target = cluster->nodes[1];
    node_expect(source, "OK", "SET {b}1 1");
    struct relay relay = relay_begin_job(source, target, SLOT_OF_F);
    relay_until(&relay, "PAUSED");
    struct client *reader = begin_script(source, "the script runs", "{b}",
        "#!lua flags=no-writes,allow-cross-slot-keys\nredis.call('get', '{f}')",
        "while true do end");
    node_expect(source, "OK", "CLIENT PAUSE 120000 WRITE");
    relay_pass_held(&relay);
    relay_until(&relay, "FAILOVER-GRANTED");
    relay_pass_held(&relay);
    wait_until(LIMIT, job_is(target, "success") || job_is(target, "failed"));
    bool has_moved = job_is(target, "success"); /* on a busy machine the grant may come too late */
    wait_until(LIMIT, cluster_agrees_on_owners(cluster));
    wait_until(LIMIT, strcmp(node_text(source, "SCRIPT KILL"), "OK") == 0);
    client_expect_next(reader, "-ERR Script killed*");
    node_expect(source, "OK", "CLIENT UNPAUSE");
    await_job(source, has_moved ? "success" : "failed");
    node_expect(source, has_moved ? "0" : "1", "DBSIZE");
    cr_expect_null(strstr(node_text(source, "CLUSTER NODES"), "-<-"), "a slot is importing");
}

/* Returns the client of a script that has written, and waits for a slot whose handover can't be
 * settled. hold: Lua code that runs before it asks for the slot. */
static struct client *strand_script(struct node *source, struct node *target, const char *hold)
{
    fill_slot(source);
    struct relay relay = relay_begin_job(source, target, SLOT);
    relay_until(&relay, "FAILOVER-GRANTED");
    node_pause(target);
    return begin_script(source, "it has written", "{c}", "redis.call('set', '{c}', 1)",
        scratch_printf("%s return redis.call('incr', '{b}1')", hold));
}

Test(atomic_migration, an_unsettled_handover_does_not_block_a_shutdown, LONG_TEST)
{
    struct cluster *cluster = start_cluster(2, 0, "save 3600 1\nshutdown-timeout 0\n");
    struct node *source = cluster->nodes[0];
    strand_script(source, cluster->nodes[1], "");
    cr_expect_eq(node_stop(source), 0);
    node_restart(source);
    node_expect(source, scratch_printf("%d", KEYS + 1), "DBSIZE");
    node_resume(cluster->nodes[1]);
}

/* With the limit of the shutdown, the script would fail after a second or two. */
Test(atomic_migration, a_script_waits_for_the_handover_after_an_aborted_shutdown, LONG_TEST)
{
    struct cluster *cluster = start_cluster(2, 0, "busy-reply-threshold 0\n");
    struct node *source = cluster->nodes[0], *target = cluster->nodes[1];
    struct client *admin = client_open(node_port(source));
    struct client *reader = begin_script(source, "it reads", "{f}", "", "while true do end");
    client_close(reader);
    struct client *script =
        strand_script(source, target, "repeat until redis.call('pubsub', 'numsub', 'go')[2] > 0");
    cr_assert(client_queue(admin, "SHUTDOWN NOW") && client_flush(admin));
    wait_until(LIMIT, node_log_has(source, "Killing the script"));
    node_expect(source, "OK", "SHUTDOWN ABORT");
    client_expect(client_open(node_port(source)), "[subscribe, *", "SUBSCRIBE go");
    assert_for(1500, strcmp(node_text(source, "GET {b}1"), "1") == 0);
    node_resume(target);
    client_expect_next(script, "2");
}

/* ---- Valkey ---- */

/* Each primary has a replica of the other kind. */
Test(atomic_migration, slots_move_to_valkey_and_back, VARIANT_TEST)
{
    const char *program = node_find_peer("valkey");
    struct cluster *cluster = start_cluster(2, 0, "");
    struct node *slotd = cluster->nodes[0], *valkey = add_node(cluster, program);
    struct node *original = node_start_owner("");
    node_expect(slotd, "OK", "CONFIG SET rdb-format valkey");
    struct node *of_slotd = add_replica(cluster, program, slotd);
    struct node *of_valkey = add_replica(cluster, NULL, valkey);
    cluster_wait_ok(cluster, LIMIT);
    for (int i = 0; i < 2; i++) {
        fill_slot(i ? original : slotd);
        fill_with_all_types(i ? original : slotd);
    }
    int64_t keys = node_integer(slotd, "DBSIZE");
    node_expect(slotd, "OK", "CONFIG SET rdb-key-save-delay 200000");
    begin_job(slotd, valkey, SLOT, SLOT);
    expect_hidden(of_valkey);
    node_expect(slotd, "OK", "CONFIG SET rdb-key-save-delay 0");
    await_job(slotd, "success");
    wait_until(LIMIT, node_integer(of_valkey, "DBSIZE") == keys && has_no_keys(of_slotd));
    await_task(slotd, begin_task(slotd, "3300 3300"), "The source is not a slotd");
    move_slots(valkey, slotd, SLOT, SLOT);
    cr_expect(node_same_data(slotd, original));
    node_expect(slotd, "[4000000000000]", "HPEXPIRETIME {b}hash FIELDS 1 f7");
    wait_until(LIMIT, node_integer(of_slotd, "DBSIZE") == keys && has_no_keys(of_valkey));

    struct writer *writer = writer_start(
        cluster, &(struct writer_options){ .keys = 200, .reply_ms = (int)wait_limit(LIMIT) });
    writer_wait(writer, 100, LIMIT);
    move_slots(slotd, valkey, 0, 8000);
    writer_wait(writer, 100, LIMIT);
    move_slots(valkey, slotd, 0, 8000);
    writer_stop(writer);
    writer_expect_success(writer);
    writer_free(writer);
}

Test(atomic_migration, failure_names_the_streams_that_valkey_cannot_load)
{
    const char *program = node_find_peer("valkey");
    struct cluster *cluster = start_cluster(2, 0, "");
    struct node *slotd = cluster->nodes[0], *valkey = add_node(cluster, program);
    cluster_wait_ok(cluster, LIMIT);
    node_text(slotd, "XADD {b}stream IDMP producer 1 * field value");
    begin_job(slotd, valkey, SLOT, SLOT);
    await_job(slotd, "failed");
    cr_expect(
        strstr(job_field(slotd, "message"), "idempotent IDs"), "%s", job_field(slotd, "message"));
    node_expect(slotd, "1", "XLEN {b}stream");
}

Test(atomic_migration, uses_tls_if_the_cluster_does)
{
    struct cluster *cluster = start_cluster(2, 0, pki_begin());
    struct node *source = cluster->nodes[0], *target = cluster->nodes[1];
    int port = port_reserve();
    node_expect(source, "OK", "CONFIG SET tls-port %d tls-cluster-transition yes", port_reserve());
    node_expect(target, "OK", "CONFIG SET tls-port %d tls-cluster-transition yes", port);
    node_expect(source, "OK", "CONFIG SET tls-cluster yes");
    node_expect(target, "OK", "CONFIG SET tls-cluster yes");
    wait_until(
        LIMIT, strstr(node_text(source, "CLUSTER SHARDS"), scratch_printf("tls-port, %d,", port)));
    fill_slot(source);
    node_expect(source, "20000000", "SETRANGE {b}2 19999999 x"); /* fills the socket */
    begin_slow_job(source, target);
    cr_assert(strstr(node_text(target, "CLIENT LIST"), scratch_printf("laddr=127.0.0.1:%d", port)));
    node_expect(source, "OK", "CONFIG SET rdb-key-save-delay 0");
    await_job(source, "success");
    expect_whole_slot(target);
    node_expect(target, "20000000", "STRLEN {b}2");
}

/* The replica learns of SETSLOT on the bus, but misses the end of the import in the stream. */
Test(atomic_migration, an_inherited_import_deletes_no_keys_of_a_later_move, VARIANT_TEST)
{
    struct cluster *cluster = start_cluster(2, 1, "");
    struct node *target = cluster->nodes[1], *replica = cluster->nodes[3];
    const char *id = node_id(cluster->nodes[0]);
    struct client *link = client_open(node_port(target));
    client_expect(
        link, "OK", "CLUSTER SYNCSLOTS ESTABLISH SOURCE %s NAME %s SLOTSRANGE 3300 3300", id, id);
    wait_until(LIMIT, strstr(node_text(replica, "INFO commandstats"), "syncslots") != NULL);
    node_expect(replica, "OK", "CONFIG SET masterauth wrong");
    node_expect(target, "1", "CLIENT KILL TYPE replica");
    client_close(link);
    wait_until(
        LIMIT, strcmp(node_text(target, "CLUSTER SETSLOT 3300 IMPORTING %s", id), "OK") == 0);
    wait_until(LIMIT, strstr(node_text(replica, "CLUSTER NODES"), "[3300-<-") != NULL);
    node_expect(replica, "OK", "READONLY");
    node_expect(replica, "OK", "ASKING");
    node_expect(replica, "-TRYAGAIN*", "GET b");
    node_expect(replica, "OK", "CLUSTER FAILOVER TAKEOVER");
    node_expect(replica, "OK", "ASKING");
    bool is_written = strcmp(node_text(replica, "SET b moved"), "OK") == 0;
    await_job(replica, "failed");
    cr_expect_eq(node_integer(replica, "DBSIZE"), is_written);
}

static void take_over_an_import_that_redis_has_left_open(bool restarts)
{
    struct cluster *cluster =
        cluster_start_mixed(010, 2, 1, "repl-diskless-sync-delay 0\ncluster-node-timeout 20000\n");
    struct node *target = cluster->nodes[1], *redis = cluster->nodes[3];
    const char *id = node_id(cluster->nodes[0]);
    struct client *link = client_open(node_port(target));
    client_expect(
        link, "OK", "CLUSTER SYNCSLOTS ESTABLISH SOURCE %s NAME %s SLOTSRANGE 3300 3300", id, id);
    wait_until(LIMIT, node_in_sync(redis, target));
    node_expect(redis, "OK", "CLUSTER FAILOVER");
    wait_until(LIMIT, node_in_sync(target, redis));
    client_close(link);
    node_expect(redis, "OK", "CLUSTER SETSLOT 3300 IMPORTING %s", id);
    node_expect(redis, "OK", "ASKING");
    node_expect(redis, "OK", "SET b moved");
    if (restarts) {
        node_expect(target, "OK", "SAVE");
        node_kill(target);
        node_restart(target);
    }
    long long uptime =
        node_info_number(target, "uptime_in_seconds"); /* jobs are checked by a timer */
    wait_until(LIMIT,
        node_in_sync(target, redis) && node_info_number(target, "uptime_in_seconds") > uptime + 1);
    node_expect(target, "OK", "CLUSTER FAILOVER TAKEOVER");
    wait_until(LIMIT, node_integer(target, "DBSIZE") == 1);
}

Test(atomic_migration, an_import_that_redis_has_left_open_deletes_no_later_keys, LONG_TEST)
{
    take_over_an_import_that_redis_has_left_open(false);
}

Test(atomic_migration, an_import_left_open_deletes_no_later_keys_after_a_restart, LONG_TEST)
{
    take_over_an_import_that_redis_has_left_open(true);
}
