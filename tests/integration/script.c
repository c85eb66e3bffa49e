/* Lua scripts and functions: scripts that run for long and how they are killed, how their effects
 * reach the AOF and replicas, and many scripts at once on several workers. */
#include "tests/support/choice.h"
#include "tests/support/cluster.h"
#include "tests/support/file.h"
#include "tests/support/raw.h"
#include "tests/support/scratch.h"
#include "tests/support/shell.h"
#include "tests/support/wait.h"
#include <stdio.h>
#include <string.h>

TestSuite(script, .init = nodes_begin, .fini = nodes_end, .timeout = 90);

#define FOREVER "while true do end"
#define UNTIL_GO "repeat until redis.call('pubsub', 'numsub', 'go')[2] > 0 "
#define BUSY                                                                                       \
    "-BUSY Redis is busy running a script. You can only call SCRIPT KILL or SHUTDOWN NOSAVE."

enum { CONNECTIONS = 8 };

/* Opens connections to all workers: a new connection goes to the worker with the fewest. */
static void open_clients(struct node *node, struct client **clients)
{
    for (int i = 0; i < CONNECTIONS; i++) {
        clients[i] = client_open(node_port(node));
        client_expect(clients[i], "PONG", "PING");
    }
}

/* Sends the script and does not wait: check_reply reads the reply. */
static struct client *send_script(struct node *node, const char *script, const char *key)
{
    struct client *client = client_open(node_port(node));
    client_set_timeout(client, 60000);
    cr_assert(client_queue(client, "EVAL %s 1 %s", script, key) && client_flush(client));
    return client;
}

static void check_reply(struct client *client, const char *expected)
{
    client_expect_next(client, expected);
    client_close(client);
}

/* Ends UNTIL_GO. */
static void let_go(struct node *node)
{
    client_expect(client_open(node_port(node)), "[subscribe, *", "SUBSCRIBE go");
}

static bool is_busy(struct node *node, const char *key)
{
    return strcmp(client_text(node_client(node), "GET %s", key), BUSY) == 0;
}

/* With one worker, the worker that runs the script also serves the other clients. */
static void check_other_slots_are_served(int workers)
{
    struct node *node = node_start_owner("io-threads %d\nbusy-reply-threshold 100\n", workers);
    struct client *clients[CONNECTIONS];
    node_expect(node, "OK", "SET {a}key v");
    node_expect(node, "OK", "SET {b}key v");
    open_clients(node, clients);
    for (int i = 0; i < CONNECTIONS; i++)
        client_expect(clients[i], "OK", "WATCH {a}key");
    struct client *busy = send_script(node, FOREVER, "{a}key");
    wait_until(10000, is_busy(node, "{a}key"));
    for (int i = 0; i < CONNECTIONS; i++) {
        client_expect(clients[i], "OK", "UNWATCH");
        client_expect(clients[i], "v", "GET {b}key");
        client_expect(clients[i], "OK", "SET {b}key v");
        client_expect(clients[i], BUSY, "SET {a}key w");
        client_expect(clients[i], BUSY, "KEYS *");
        client_expect(clients[i], BUSY, "CLUSTER SLOT-STATS SLOTSRANGE 0 16383");
        client_expect(clients[i], BUSY, "CONFIG RESETSTAT");
        client_expect(clients[i], "PONG", "PING");
        client_expect(clients[i], "OK", "MULTI");
        client_expect(clients[i], "QUEUED", "INCR {b}n");
        client_expect(clients[i], "[*", "EXEC");
    }
    struct client *fresh = client_open(node_port(node));
    client_expect(fresh, "PONG", "PING");
    client_expect(fresh, "-BUSY*", "FUNCTION KILL");
    client_expect(fresh, "OK", "SCRIPT KILL");
    check_reply(busy, "-ERR Script killed by user with SCRIPT KILL... script: *");
    client_expect(fresh, "-NOTBUSY*", "SCRIPT KILL");
    for (int i = 0; i < CONNECTIONS; i++)
        client_expect(clients[i], "v", "GET {a}key");
    node_expect(node, scratch_printf("%d", CONNECTIONS), "GET {b}n");
}

Test(script, busy_script_blocks_only_its_slot_on_one_worker)
{
    check_other_slots_are_served(1);
}

Test(script, busy_script_blocks_only_its_slot_on_four_workers)
{
    check_other_slots_are_served(4);
}

/* A script that has written can't start again when it needs a slot that is busy: it waits. */
Test(script, clients_are_served_while_a_script_waits_for_a_slot)
{
    const char *text = "redis.call('set', KEYS[1], 'v') redis.log(redis.LOG_WARNING, 'it waits')"
                       "redis.pcall('get', '{a}key') return redis.call('get', '{c}n')";
    struct node *node = node_start_owner("io-threads 2\n");
    struct client *clients[CONNECTIONS], *waiting[2];
    open_clients(node, clients);
    struct client *busy =
        send_script(node, "redis.log(redis.LOG_WARNING, 'it runs')" FOREVER, "{a}key");
    wait_until(10000, node_log_has(node, "it runs"));
    for (int i = 0; i < 2; i++)
        waiting[i] = send_script(node, text, scratch_printf("{b%d}key", i));
    wait_until(10000, node_log_has(node, "it waits"));
    for (int i = 0; i < CONNECTIONS; i++)
        client_expect(clients[i], scratch_printf("%d", i + 1), "INCR {c}n");
    const char *all = scratch_printf("%d", CONNECTIONS);
    node_expect(node, "OK", "SCRIPT KILL");
    check_reply(busy, "-ERR Script killed by user with SCRIPT KILL... script: *");
    for (int i = 0; i < 2; i++)
        check_reply(waiting[i], all);
}

/* Runs for longer than BUSY_SLOW_US of busy_scripts.h, and says in the log when it ends. */
#define A_WHILE                                                                                    \
    "local function ms() local t = redis.call('time') return t[1] * 1000 + t[2] / 1000 end "       \
    "local start = ms() repeat until ms() > start + 200 "                                          \
    "redis.log(redis.LOG_WARNING, 'it ends') return 'end'"

static struct raw *open_resp3_subscriber(struct node *node)
{
    struct raw *raw = raw_open(node_port(node));
    raw_send_text(raw, "HELLO 3\r\nSUBSCRIBE news\r\n");
    raw_read_reply(raw, 10000);
    raw_expect_next(raw, ">3\r\n$9\r\nsubscribe\r\n$4\r\nnews\r\n:1\r\n");
    return raw;
}

static void publish_until_it_ends(struct node *node)
{
    wait_until(20000, node_integer(node, "PUBLISH news x") > 0 && node_log_has(node, "it ends"));
}

/* The next reply that is not a push. */
static struct bytes next_reply(struct raw *raw)
{
    struct bytes reply;
    do
        reply = raw_read_reply(raw, 10000);
    while (reply.len > 0 && reply.data[0] == '>');
    return reply;
}

/* KEYS has written a part of its reply when it gets to the slot of the script. */
Test(script, messages_come_after_the_reply_of_a_command_that_waits)
{
    enum { KEYS = 1000 };
    struct node *node = node_start("io-threads 2\n");
    struct raw *waiting[CONNECTIONS];
    for (int i = 0; i < KEYS; i++)
        client_queue(node_client(node), "SET key:%d v", i);
    client_expect_success(node_client(node), KEYS);
    for (int i = 0; i < CONNECTIONS; i++)
        waiting[i] = open_resp3_subscriber(node);
    struct client *busy = send_script(node, A_WHILE, "key:1");
    for (int i = 0; i < CONNECTIONS; i++)
        raw_send_text(waiting[i], "PING\r\nKEYS *\r\n");
    publish_until_it_ends(node);
    check_reply(busy, "end");
    for (int i = 0; i < CONNECTIONS; i++) {
        cr_expect(bytes_equal(next_reply(waiting[i]), BYTES("+PONG\r\n")));
        struct bytes keys = next_reply(waiting[i]);
        cr_expect(bytes_start_with(keys, BYTES("*1000\r\n$")) && !memchr(keys.data, '>', keys.len),
            "%s", raw_escape(keys));
        raw_close(waiting[i]);
    }
}

Test(script, messages_come_after_the_reply_of_a_long_transaction)
{
    struct node *node = node_start("io-threads 1\n");
    struct raw *raw = open_resp3_subscriber(node);
    raw_send_text(raw, "MULTI\r\nPING\r\nEVAL \"" A_WHILE "\" 1 key\r\nEXEC\r\n");
    publish_until_it_ends(node);
    raw_expect_next(raw, "+OK\r\n");
    raw_expect_next(raw, "+QUEUED\r\n");
    raw_expect_next(raw, "+QUEUED\r\n");
    raw_expect_next(raw, "*2\r\n+PONG\r\n$3\r\nend\r\n");
    raw_expect_next(raw, ">3\r\n$7\r\nmessage\r\n$4\r\nnews\r\n$1\r\nx\r\n");
    raw_close(raw);
}

/* Commands for the slot of a running script wait, and run after it if it ends before
 * busy-reply-threshold. */
Test(script, waiting_commands_run_after_the_script)
{
    struct node *node = node_start("io-threads 2\nbusy-reply-threshold 60000\n");
    struct client *waiting[CONNECTIONS];
    struct client *busy = send_script(node,
        "redis.log(redis.LOG_WARNING, 'it runs') " UNTIL_GO
        "redis.call('set', KEYS[1], 'end') return 'through'",
        "key");
    wait_until(10000, node_log_has(node, "it runs"));
    for (int i = 0; i < CONNECTIONS; i++) {
        waiting[i] = client_open(node_port(node));
        client_set_timeout(waiting[i], 60000);
        cr_assert(client_queue(waiting[i], "APPEND key .") && client_flush(waiting[i]));
    }
    node_wait_blocked(node, CONNECTIONS);
    let_go(node);
    check_reply(busy, "through");
    for (int i = 0; i < CONNECTIONS; i++) {
        redisReply *reply = client_next_reply(waiting[i]);
        cr_assert(reply && reply->type == REDIS_REPLY_INTEGER, "%s", reply_text(reply));
        freeReplyObject(reply);
    }
    node_expect(node, "end........", "GET key");
}

/* All three are sent together, and run in one turn of the worker. */
Test(script, command_after_a_long_script_sees_expired_keys)
{
    struct node *node = node_start("io-threads 1\n");
    struct client *client = node_client(node);
    client_queue(client, "SET key value PX 1");
    client_queue(client, "EVAL %s 0", "return #string.rep('x', 5000000)");
    client_queue(client, "GET key");
    client_expect_next(client, "OK");
    client_expect_next(client, "5000000");
    client_expect_next(client, "(nil)");
}

/* SCRIPT KILL raises an error in the script, which pcall would catch. */
Test(script, pcall_does_not_stop_script_kill)
{
    struct node *node = node_start("io-threads 1\nbusy-reply-threshold 100\n");
    struct client *busy =
        send_script(node, "while true do pcall(function()\nwhile true do end\nend)\nend", "key");
    wait_until(10000, is_busy(node, "key"));
    node_expect(node, "OK", "SCRIPT KILL");
    check_reply(busy, "-ERR Script killed by user*");
}

Test(script, busy_function_can_be_killed)
{
    struct node *node = node_start("io-threads 1\nbusy-reply-threshold 100\n");
    node_expect(node, "l", "FUNCTION LOAD %s",
        "#!lua name=l\nredis.register_function('f',function() while true do end end)"
        "redis.register_function('g',function() return 'quick' end)");
    struct client *busy = client_open(node_port(node));
    cr_assert(client_queue(busy, "FCALL f 1 key arg") && client_flush(busy));
    wait_until(10000, strncmp(client_text(node_client(node), "GET key"), "-BUSY", 5) == 0);
    node_expect(node, "[running_script, [name, f, command, [FCALL, f, 1, key, arg], duration_ms, *",
        "FUNCTION STATS");
    node_expect(node,
        "-BUSY Redis is busy running a script. You can only call FUNCTION KILL or SHUTDOWN NOSAVE.",
        "SCRIPT KILL");
    node_expect(node, "-BUSY*", "FCALL g 1 key");
    node_expect(node, "quick", "FCALL g 1 other");
    node_expect(node, "OK", "FUNCTION KILL");
    check_reply(busy, "-ERR Script killed by user with SCRIPT KILL... script: f, on *");
}

/* Only the writes of the script itself keep it from being killed. The rest of the transaction
 * runs. */
Test(script, a_script_that_reads_can_be_killed_in_a_transaction_that_has_written)
{
    struct node *node = node_start("io-threads 1\nbusy-reply-threshold 100\n");
    struct client *client = client_open(node_port(node));
    cr_assert(client_queue(client, "MULTI") && client_queue(client, "INCR key") &&
              client_queue(client, "EVAL %s 1 key", "redis.call('incr', KEYS[1])") &&
              client_queue(client, "EVAL %s 0", FOREVER) && client_queue(client, "INCR key") &&
              client_queue(client, "EXEC") && client_flush(client));
    wait_until(10000, is_busy(node, "key"));
    node_expect(node, "OK", "SCRIPT KILL");
    client_expect_success(client, 5);
    client_expect_next(client, "[1, (nil), -ERR Script killed by user*");
    client_close(client);
}

/* Only SHUTDOWN NOSAVE ends the script. After the restart nothing that it wrote is there, but
 * everything that other clients wrote is. */
Test(script, script_that_has_written_ends_only_with_the_process)
{
    struct node *node =
        node_start("io-threads 2\nbusy-reply-threshold 100\nappendonly yes\nappendfsync always\n");
    node_expect(node, "OK", "SET before v");
    node_expect(node, "OK", "SET key v");
    struct client *busy = send_script(node, "redis.call('set',KEYS[1],'changed') " FOREVER, "key");
    wait_until(10000, is_busy(node, "key"));
    node_expect(node, "-UNKILLABLE*", "SCRIPT KILL");
    struct client *clients[CONNECTIONS];
    open_clients(node, clients);
    for (int i = 0; i < CONNECTIONS; i++)
        client_expect(clients[i], "OK", "SET other%d v", i);
    node_expect(node, "-BUSY*", "SHUTDOWN");
    cr_expect_null(client_try(node_client(node), "SHUTDOWN NOSAVE"));
    node_wait_exit(node, 10000);
    client_close(busy);
    node_restart(node);
    node_expect(node, "v", "GET before");
    node_expect(node, "v", "GET key");
    for (int i = 0; i < CONNECTIONS; i++)
        node_expect(node, "v", "GET other%d", i);
}

/* The other clients are served while the snapshot waits. */
Test(script, snapshot_waits_for_a_script_that_has_written)
{
    struct node *node = node_start("io-threads 2\nbusy-reply-threshold 100\n");
    struct client *busy = send_script(
        node, "redis.call('incr',KEYS[1]) " UNTIL_GO "return redis.call('incr',KEYS[1])", "key");
    wait_until(10000, is_busy(node, "key"));
    struct client *saver = client_open(node_port(node)), *clients[CONNECTIONS];
    cr_assert(client_queue(saver, "BGSAVE") && client_flush(saver));
    wait_until(10000, node_info_is(node, "rdb_bgsave_in_progress", "1"));
    open_clients(node, clients);
    for (int i = 0; i < CONNECTIONS; i++)
        client_expect(clients[i], "OK", "SET other v");
    let_go(node);
    check_reply(busy, "2");
    check_reply(saver, "Background saving started");
    wait_until(20000, node_info_is(node, "rdb_bgsave_in_progress", "0"));
    node_kill(node);
    node_restart(node);
    node_expect(node, "2", "GET key");
}

/* ---- Effects ---- */

static const char library[] =
    "#!lua name=lib\n"
    "redis.register_function('add',function(k,a) return redis.call('incrby',k[1],a[1]) end)";

/* A script chooses who gets its changes. */
Test(script, set_repl_hides_effects_from_the_aof_or_the_replicas)
{
    struct node *primary = node_start("io-threads 2\nappendonly yes\n");
    struct node *replicas[] = { node_start_replica(primary, ""),
        node_start_program("redis-server", "replicaof 127.0.0.1 %d\n", node_port(primary)) };
    wait_until(20000, node_in_sync(replicas[0], primary) && node_in_sync(replicas[1], primary));
    node_expect(primary, "OK", "EVAL %s 1 {t}file",
        "redis.set_repl(redis.REPL_AOF) return redis.call('set',KEYS[1],'v')");
    node_expect(primary, "5", "EVAL %s 1 {t}all",
        "redis.call('set',KEYS[1],'v') "
        "redis.set_repl(redis.REPL_REPLICA) redis.call('set','{t}replica','v') "
        "redis.set_repl(redis.REPL_NONE) redis.call('set','{t}none','v') "
        "redis.set_repl(redis.REPL_AOF) redis.call('append','{t}file','w') "
        "redis.set_repl(redis.REPL_ALL) redis.call('append',KEYS[1],'w') "
        "return redis.call('dbsize') + 1");
    node_expect(primary, "1", "EVAL %s 1 {t}replica",
        "redis.set_repl(redis.REPL_REPLICA) return redis.call('append',KEYS[1],'') * 1");
    node_expect(primary, "OK", "SET {t}last v");
    static const char mget[] = "MGET {t}all {t}replica {t}none {t}file {t}last";
    for (size_t i = 0; i < 2; i++) {
        wait_until(20000, node_in_sync(replicas[i], primary));
        node_expect(replicas[i], "[vw, v, (nil), (nil), v]", mget);
    }
    node_expect(primary, "[vw, v, v, vw, v]", mget);
    node_kill(primary);
    node_restart(primary);
    node_expect(primary, "[vw, (nil), (nil), vw, v]", mget);
    node_stop(primary);
    struct node *redis = node_prepare_program("redis-server", "appendonly yes\n");
    cr_assert_eq(shell_run(5000, NULL, "cp -r %s %s", node_path(primary, "appendonlydir"),
                     node_folder(redis)),
        0);
    node_launch(redis);
    node_expect(redis, "[vw, (nil), (nil), vw, v]", mget);
}

/* Scripts with random numbers, expiries, set_repl, errors and functions. Replicas and the AOF must
 * get their effects. */
static void run_scripts(struct node *node)
{
    node_expect(node, "OK", "EVAL %s 2 {t}a {t}b",
        "redis.call('set',KEYS[1],tostring(math.random())) redis.call('incr',KEYS[2]) "
        "return redis.call('set',KEYS[1]..'x','y','EX',1000)");
    node_expect(node, "OK", "EVAL %s 1 {t}c", "return redis.call('setex',KEYS[1],1000,'v')");
    node_expect(node, "1", "EVAL %s 1 {t}secret",
        "redis.set_repl(redis.REPL_NONE) redis.call('set',KEYS[1],'v') "
        "redis.set_repl(redis.REPL_ALL) return redis.call('incr','{t}open')");
    node_expect(node, "-*", "EVAL %s 1 {t}d",
        "redis.call('set',KEYS[1],'before the error') redis.call('nosuch')");
    node_expect(node, "lib", "FUNCTION LOAD %s", library);
    node_expect(node, "5", "FCALL add 1 {t}n 5");
    node_expect(node, "5", "EVAL %s 1 {t}n", "return tonumber(redis.call('get',KEYS[1]))");
}

static void check_effects(struct node *node, struct node *origin, bool with_functions)
{
    node_expect(node, client_text(node_client(origin), "GET {t}a"), "GET {t}a");
    node_expect(node, "y", "GET {t}ax");
    node_expect(node, "v", "GET {t}c");
    node_expect(node, "(nil)", "GET {t}secret");
    node_expect(node, "1", "GET {t}open");
    node_expect(node, "before the error", "GET {t}d");
    node_expect(node, "5", "GET {t}n");
    if (with_functions)
        node_expect(node, "[[library_name, lib, *", "FUNCTION LIST");
}

/* The flags of a script say that it writes. One without flags is refused when it does. */
Test(script, exec_is_refused_where_its_scripts_may_not_write)
{
    struct node *node = node_start("");
    struct client *plain = client_open(node_port(node)), *other = client_open(node_port(node));
    node_expect(node, "OK", "MULTI");
    node_expect(node, "QUEUED", "EVAL %s 0", "#!lua\nreturn 1");
    client_expect(plain, "OK", "MULTI");
    client_expect(plain, "QUEUED", "EVAL %s 0", "return 1");
    client_expect(other, "OK", "REPLICAOF 127.0.0.1 %d", port_reserve());
    node_expect(node, "-EXECABORT Transaction discarded because of: READONLY*", "EXEC");
    client_expect(plain, "[1]", "EXEC");
    client_close(plain);
    client_close(other);
}

Test(script, effects_reach_replicas)
{
    struct node *primary = node_start("io-threads 2\n");
    struct node *early = node_start("io-threads 2\n");
    struct node *redis = node_start_program("redis-server", "");
    node_expect(early, "OK", "REPLICAOF 127.0.0.1 %d", node_port(primary));
    node_expect(redis, "OK", "REPLICAOF 127.0.0.1 %d", node_port(primary));
    wait_until(20000, node_in_sync(early, primary) && node_in_sync(redis, primary));
    run_scripts(primary);
    wait_until(20000, node_in_sync(early, primary) && node_in_sync(redis, primary));
    check_effects(early, primary, true);
    check_effects(redis, primary, true);
    node_expect(early, "-READONLY*", "EVAL %s 1 k", "return redis.call('set',KEYS[1],'v')");
    node_expect(early, "-READONLY You can't write against a read only replica.", "EVAL %s 1 k",
        "#!lua\nreturn 1");
    node_expect(redis, "-READONLY You can't write against a read only replica.", "EVAL %s 1 k",
        "#!lua\nreturn 1");
    node_expect(early, "5", "EVAL %s 1 {t}n", "return tonumber(redis.call('get',KEYS[1]))");
    /* A replica that comes later gets everything by the full sync. */
    node_expect(primary, "1", "DEL {t}secret");
    struct node *late = node_start("io-threads 2\n");
    node_expect(late, "old", "FUNCTION LOAD %s",
        "#!lua name=old\nredis.register_function('old',function() end)");
    node_expect(late, "OK", "REPLICAOF 127.0.0.1 %d", node_port(primary));
    wait_until(20000, node_in_sync(late, primary));
    check_effects(late, primary, true);
    node_expect(late, "OK", "REPLICAOF NO ONE");
    node_expect(late, "8", "FCALL add 1 {t}n 3");
    node_expect(primary, "OK", "FUNCTION FLUSH");
    wait_until(20000, node_in_sync(early, primary));
    node_expect(early, "[]", "FUNCTION LIST");
}

Test(script, effects_survive_in_the_append_only_file)
{
    struct node *node = node_start("io-threads 2\nappendonly yes\n");
    run_scripts(node);
    const char *random = client_text(node_client(node), "GET {t}a");
    node_stop(node);
    node_restart(node);
    node_expect(node, random, "GET {t}a");
    check_effects(node, node, true);
    node_expect(node, "Background append only file rewriting started", "BGREWRITEAOF");
    node_wait_aof_rewrite(node);
    node_stop(node);
    node_restart(node);
    check_effects(node, node, true);
    node_expect(node, "6", "FCALL add 1 {t}n 1");
}

Test(script, rdb_files_have_the_functions)
{
    struct node *node = node_start("");
    run_scripts(node);
    node_expect(node, "1", "DEL {t}secret");
    node_expect(node, "OK", "SAVE");
    struct node *redis = node_prepare_program("redis-server", "");
    shell_run(5000, NULL, "cp %s %s", node_path(node, "dump.rdb"), node_path(redis, "dump.rdb"));
    node_launch(redis);
    check_effects(redis, node, true);
    node_expect(redis, "6", "FCALL add 1 {t}n 1");
    node_expect(redis, "OK", "SAVE");
    struct node *again = node_prepare("");
    shell_run(5000, NULL, "cp %s %s", node_path(redis, "dump.rdb"), node_path(again, "dump.rdb"));
    node_launch(again);
    node_expect(again, "7", "FCALL add 1 {t}n 1");
}

/* ---- Many at once ---- */

enum { ROUNDS = 300, MANY = 8, SLOTS = 16 };

/* Scripts with declared keys of one slot and of two, with undeclared keys, functions, and SCRIPT
 * FLUSH. The sums must be right in the end. */
Test(script, parallel_scripts_are_atomic)
{
    struct node *node = node_start("io-threads 4\n");
    struct client *clients[MANY];
    node_expect(node, "lib", "FUNCTION LOAD %s", library);
    for (int i = 0; i < MANY; i++)
        clients[i] = client_open(node_port(node));
    for (int round = 0; round < ROUNDS; round++) {
        for (int i = 0; i < MANY; i++) {
            int a = (round + i) % SLOTS, b = (round * 7 + i * 3) % SLOTS;
            client_queue(clients[i], "EVAL %s 1 k%d",
                "redis.call('incr','total') return redis.call('incr',KEYS[1])", a);
            client_queue(clients[i], "EVAL %s 2 k%d k%d",
                "redis.call('incr',KEYS[1]) return redis.call('decr',KEYS[2])", a, b);
            client_queue(clients[i], "EVAL %s 0",
                "redis.call('incr','u1') redis.call('incr','u2') return redis.call('incr','u3')");
            client_queue(clients[i], "FCALL add 1 f%d 2", b);
            client_queue(clients[i], "INCR plain%d", a);
            if (round % 100 == 50 && i == 0)
                client_queue(clients[i], "SCRIPT FLUSH");
        }
        for (int i = 0; i < MANY; i++) {
            int count = 5 + (round % 100 == 50 && i == 0);
            client_expect_success(clients[i], count);
        }
    }
    const char *all = scratch_printf("%d", ROUNDS * MANY);
    node_expect(node, all, "GET total");
    node_expect(node, all, "GET u1");
    node_expect(node, all, "GET u3");
    int64_t keys = 0, functions = 0;
    for (int i = 0; i < SLOTS; i++) {
        keys += client_integer(node_client(node), "INCRBY k%d 0", i);
        functions += client_integer(node_client(node), "INCRBY f%d 0", i);
    }
    cr_expect_eq(keys, ROUNDS * MANY);
    cr_expect_eq(functions, 2 * ROUNDS * MANY);
}

/* Clients use them to name records. */
Test(script, no_two_clients_get_the_same_random_numbers)
{
    struct node *node = node_start("io-threads 4\n");
    struct client *clients[MANY];
    for (int i = 0; i < MANY; i++) {
        clients[i] = client_open(node_port(node));
        for (int round = 0; round < ROUNDS; round++)
            client_queue(clients[i], "EVAL %s 0",
                "return redis.call('set', math.random(2^31-1) .. ':' .. math.random(2^31-1), '')");
        client_flush(clients[i]);
    }
    for (int i = 0; i < MANY; i++)
        client_expect_success(clients[i], ROUNDS);
    node_expect(node, scratch_printf("%d", MANY * ROUNDS), "DBSIZE");
}

/* Each has written to one slot when it needs another one, which the other script may have. */
Test(script, scripts_that_need_each_others_slots_go_on)
{
    enum { BATCH = 100 };
    const char *script = "redis.call('incr', KEYS[1]) return redis.call('incr', 'k' .. ARGV[1])";
    struct node *node = node_start("io-threads 4\n");
    struct client *clients[MANY];
    const int rounds = test_amount(30, 8);
    int64_t sum = 0;
    node_expect(node, "1", "EVAL %s 1 k0 1", script); /* now it is known for that */
    for (int i = 0; i < MANY; i++)
        clients[i] = client_open(node_port(node));
    for (int round = 0; round < rounds; round++) {
        for (int i = 0; i < MANY; i++) {
            for (int k = 0; k < BATCH; k++)
                client_queue(clients[i], "EVAL %s 1 k%d %d", script, (i + k) % SLOTS,
                    (i * 3 + k * 5 + round) % SLOTS);
            cr_assert(client_flush(clients[i]));
        }
        for (int i = 0; i < MANY; i++)
            client_expect_success(clients[i], BATCH);
    }
    for (int i = 0; i < SLOTS; i++)
        sum += client_integer(node_client(node), "INCRBY k%d 0", i);
    cr_expect_eq(sum, 2 + 2 * BATCH * MANY * rounds);
}

/* All are killed, one after the other. */
Test(script, several_busy_scripts_can_be_killed)
{
    struct node *node = node_start("io-threads 4\nbusy-reply-threshold 100\n");
    struct client *busy[4];
    for (int i = 0; i < 4; i++)
        busy[i] = send_script(node, FOREVER, scratch_printf("key%d", i));
    for (int i = 0; i < 4; i++)
        wait_until(10000, is_busy(node, scratch_printf("key%d", i)));
    node_expect(node, "PONG", "PING");
    wait_until(20000, strncmp(client_text(node_client(node), "SCRIPT KILL"), "-NOTBUSY", 8) == 0);
    for (int i = 0; i < 4; i++)
        check_reply(busy[i], "-*");
}

/* A condition of this form takes Lua's compiler time that grows with the square of its length: each
 * of the functions takes seconds. */
static char *make_slow_source(const char *before)
{
    enum { FUNCTIONS = 20, TERMS = 64000, TERM = 5 };
    char *source = scratch_printf("%s%*s", before, FUNCTIONS * (TERMS * TERM + 50), "");
    char *end = source + strlen(before);
    for (int i = 0; i < FUNCTIONS; i++) {
        end = stpcpy(end, "f = function(a) return a");
        for (int k = 0; k < TERMS; k++, end += TERM)
            memcpy(end, " or a", TERM);
        end = stpcpy(end, " end ");
    }
    return source;
}

#define KILLED_WHILE_COMPILED                                                                      \
    "-ERR Error compiling script (new function): Script killed by user with SCRIPT KILL..."

Test(script, scripts_beyond_the_limit_wait_for_no_other_slot, VARIANT_TEST)
{
    enum { SCRIPTS = 80 }; /* more than a worker runs at once */
    const char *script = "local function now() local t = redis.call('time') "
                         "return t[1] * 1000 + t[2] / 1000 end "
                         "local e = now() + 500 repeat until now() > e return 1";
    struct node *node = node_start("io-threads 1\nbusy-reply-threshold 600000\n");
    struct client *clients[SCRIPTS], *busy = send_script(node, FOREVER, "k");
    for (int i = 0; i < SCRIPTS; i++) {
        clients[i] = client_open(node_port(node));
        client_set_timeout(clients[i], 30000);
        client_expect(clients[i], "PONG", "PING");
    }
    node_pause(node); /* so that all begin in one turn */
    for (int i = 0; i < SCRIPTS; i++)
        cr_assert(client_queue(clients[i], "EVAL %s 0", script) && client_flush(clients[i]));
    node_resume(node);
    for (int i = 0; i < SCRIPTS; i++)
        check_reply(clients[i], "1");
    node_expect(node, "OK", "SCRIPT KILL");
    check_reply(busy, "-ERR Script killed by user*");
}

/* Each has a Lua state of its own, and only one may keep much memory. */
Test(script, memory_of_parallel_scripts_is_freed, VARIANT_TEST)
{
    enum { SCRIPTS = 6, SIZE = 20 * 1000 * 1000 };
    struct node *node = node_start("io-threads 1\n");
    struct client *clients[SCRIPTS];
    const char *script = scratch_printf("local s, e = string.rep('x', %d), redis.call('time')[1] + "
                                        "2 repeat until redis.call('time')[1] + 0 >= e return #s",
        SIZE);
    for (int i = 0; i < SCRIPTS; i++)
        clients[i] = send_script(node, script, scratch_printf("%d", i));
    for (int i = 0; i < SCRIPTS; i++)
        check_reply(clients[i], "20000000");
    wait_until(10000, node_info_number(node, "used_memory_vm_eval") < 3 * SIZE);
}

/* Otherwise each call would load the library again. */
Test(script, a_large_library_stays_loaded_after_scripts_have_overlapped)
{
    struct node *node = node_start("io-threads 1\nbusy-reply-threshold 10\n");
    node_expect(node, "big", "FUNCTION LOAD %s",
        "#!lua name=big\nlocal t, calls = {}, 0 for i = 1, 200000 do t[i] = i end "
        "redis.register_function('count', function() calls = calls + t[1] return calls end)");
    struct client *busy = send_script(node, FOREVER, "k");
    wait_until(10000, is_busy(node, "k"));
    node_expect(node, "1", "EVAL %s 0", "return 1");
    node_expect(node, "OK", "SCRIPT KILL");
    check_reply(busy, "-ERR Script killed by user*");
    node_expect(node, "1", "FCALL count 0");
    node_expect(node, "2", "FCALL count 0");
}

Test(script, scripts_can_be_killed_while_they_are_compiled)
{
    struct node *node = node_start_owner("io-threads 1\nbusy-reply-threshold 100\n");
    const char *source = make_slow_source("");
    struct client *busy = send_script(node, source, "{a}key");
    wait_until(10000, is_busy(node, "{a}key"));
    node_expect(node, "OK", "SET {b}key v");
    node_expect(node, "OK", "SCRIPT KILL");
    check_reply(busy, KILLED_WHILE_COMPILED);
    node_expect(node, "(nil)", "GET {a}key");
    busy = client_open(node_port(node));
    client_set_timeout(busy, 60000);
    cr_assert(client_queue(busy, "SCRIPT LOAD %s", source) && client_flush(busy));
    wait_until(10000, strcmp(node_text(node, "SCRIPT KILL"), "OK") == 0);
    check_reply(busy, KILLED_WHILE_COMPILED);
    node_expect(node, "-ERR Error compiling function: FUNCTION LOAD timeout", "FUNCTION LOAD %s",
        make_slow_source("#!lua name=slow\n"));
}

/* A string that takes each pair of letters from either of these two has the same hash as they have,
 * so Lua compares it with all such strings before it. */
#define SAME_HASH_A "abaaacaaabaaaaaaaaabaaabacadaaacaeaa"
#define SAME_HASH_B "Be3fBdBbBc9fEbBbBbBcBdgqBdBaBbBdBbBb"

Test(script, arguments_with_the_same_hash_can_be_killed)
{
    enum { COUNT = 1 << 16, LEN = sizeof(SAME_HASH_A) - 1 };
    char *request = scratch_printf("%*s", COUNT * (LEN + 10) + 100, ""), *end = request;
    end += sprintf(
        end, "*%d\r\n$4\r\nEVAL\r\n$12\r\nreturn #ARGV\r\n$1\r\n1\r\n$6\r\n{a}key\r\n", COUNT + 4);
    for (int i = 0; i < COUNT; i++) {
        char *word = end + sprintf(end, "$%d\r\n", LEN);
        end = stpcpy(word, SAME_HASH_A "\r\n");
        for (int rest = i, at = LEN - 2; rest > 0; rest /= 2, at -= 2)
            if (rest % 2)
                memcpy(word + at, &SAME_HASH_B[at], 2);
    }
    struct node *node = node_start_owner("io-threads 1\nbusy-reply-threshold 100\n");
    struct raw *busy = raw_open(node_port(node));
    raw_send(busy, request, (size_t)(end - request));
    wait_until(10000, is_busy(node, "{a}key"));
    node_expect(node, "OK", "SET {b}key v");
    node_expect(node, "OK", "SCRIPT KILL");
    struct bytes got = raw_read_reply(busy, 60000);
    cr_expect(bytes_equal(got, BYTES("-ERR Script killed by user with SCRIPT KILL...\r\n")), "%s",
        raw_escape(got));
    raw_close(busy);
}

/* Each of these is one call of a function that is written in C. With one worker, the worker that
 * runs it also serves the other clients. */
Test(script, long_library_calls_can_be_killed, VARIANT_TEST)
{
    static const char *const scripts[] = {
        "string.find(string.rep('a', 60), string.rep('a?', 60) .. string.rep('a', 60))",
        "string.match(string.rep('a', 1000000), '.-.-.-.-b')",
        "string.gsub(string.rep('a', 1000000), '[^b]*[^c]*[^d]*[^e]*f', '')",
        "for x in string.gmatch(string.rep('(', 1000000), '%b()') do end",
        "table.insert({}, -2^31, 'x')",
        "load(math.random)",
        "local s = '' for i = 0, 29 do s = s .. '[' .. 2^i .. '] = 1,' end "
        "table.foreachi(loadstring('return {' .. s .. '}')(), redis.debug)",
        "local t, s = {}, string.rep('\\0', 200000) for i = 1, 50000 do t[i] = s end table.sort(t)",
        "loadstring(string.rep('x = 1 ', 10000000))",
        "xpcall(function() while true do end end, function() while true do end end)",
        "coroutine.wrap(function() while true do pcall(string.rep, 'x', 1000000) end end)()",
        "local function f(d) for i = 1, d > 0 and 40 or 0 do coroutine.wrap(f)(d - 1) end end f(9)",
        "local t = {1, 2, 3} for i = 1, 15 do t = {t, t, t, t} end cmsgpack.pack(t)",
        "cjson.encode_sparse_array(false, 0) cjson.encode({[2^31 - 1] = 1})",
        "cjson.decode('[' .. string.rep('[],', 20000000) .. '1]')",
        /* 65,536 strings with the same hash. */
        "local a, b = '" SAME_HASH_A "', '" SAME_HASH_B "' "
        "local s = '\"abaa#\",' for i = 5, 35, 2 do "
        "s = s:gsub('#', a:sub(i, i + 1) .. '#') .. s:gsub('#', b:sub(i, i + 1) .. '#') end "
        "cjson.decode('[' .. s:gsub('#', '') .. '1]')",
    };
    struct node *node = node_start_owner("io-threads 1\nbusy-reply-threshold 100\n");
    for (size_t i = 0; i < sizeof(scripts) / sizeof(*scripts); i++) {
        struct client *busy = send_script(node, scripts[i], "{a}key");
        wait_until(10000, is_busy(node, "{a}key"));
        node_expect(node, "OK", "SET {b}key v");
        node_expect(node, "OK", "SCRIPT KILL");
        check_reply(busy, "-ERR Script killed by user with SCRIPT KILL...*");
        node_expect(node, "(nil)", "GET {a}key");
    }
}

/* A Lua state finds the removed libraries in a ring of 1,024, unless it has missed more. */
Test(script, a_replaced_library_is_unloaded_however_many_removals_follow)
{
    static const int removals[] = { 0, 0, 1023, 1024 };
    struct node *node = node_start("");
    struct client *client = node_client(node);
    const char *other = "#!lua name=b\nredis.register_function('g', function() end)";
    node_expect(node, "b", "FUNCTION LOAD %s", other);
    for (int i = 0; i < 4; i++) {
        node_expect(node, "a", "FUNCTION LOAD REPLACE %s",
            scratch_printf(
                "#!lua name=a\nredis.register_function('f', function() return %d end)", i));
        for (int done = 0; done < removals[i]; done++)
            cr_assert(client_queue(client, "FUNCTION LOAD REPLACE %s", other));
        client_expect_success(client, removals[i]);
        node_expect(node, scratch_printf("%d", i), "FCALL f 0");
    }
}
