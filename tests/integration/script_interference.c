/* What happens around a script that restarts or is suspended: keys expire, permissions change, and
 * other scripts hold slots that it needs. */
#include "tests/support/choice.h"
#include "tests/support/cluster.h"
#include "tests/support/scratch.h"
#include "tests/support/wait.h"

TestSuite(script_interference, .init = nodes_begin, .fini = nodes_end, .timeout = 90);

static const char config[] = "io-threads 1\nenable-debug-command yes\nbusy-reply-threshold 0\n";

/* Sends a script with one key, and waits until it has written its name to the log. */
static struct client *start_script(
    struct node *node, const char *name, const char *key, const char *before, const char *after)
{
    struct client *client = client_open(node_port(node));
    client_set_timeout(client, 60000);
    const char *text =
        scratch_printf("%s redis.log(redis.LOG_WARNING, '%s') %s", before, name, after);
    cr_assert(client_queue(client, "EVAL %s 1 %s", text, key) && client_flush(client));
    wait_until(20000, node_log_has(node, name));
    return client;
}

/* Leaves an expired key `k` in the store. */
static void leave_expired_key(struct node *node)
{
    node_expect(node, "OK", "DEBUG SET-ACTIVE-EXPIRE 0");
    node_expect(node, "OK", "SET k 100 PX 20");
    node_expect(node, "1", "EVAL %s 0",
        "local function ms() local t = redis.call('time') return t[1] * 1000 + t[2] / 1000 end "
        "local start = ms() repeat until ms() > start + 25 return 1");
}

/* KEYS makes the script restart with all slots, after it has removed the expired key. */
Test(script_interference, a_restart_keeps_the_messages_about_expired_keys)
{
    struct node *node = node_start("%snotify-keyspace-events Ex\n", config);
    struct client *listener = client_open(node_port(node)), *tracker = client_open(node_port(node));
    leave_expired_key(node);
    int64_t id = client_integer(listener, "CLIENT ID");
    client_expect(listener, "[subscribe, *", "SUBSCRIBE __redis__:invalidate");
    client_expect(listener, "[subscribe, *", "SUBSCRIBE __keyevent@0__:expired");
    client_expect(tracker, "OK", "CLIENT TRACKING ON BCAST REDIRECT %lld", (long long)id);
    node_expect(node, "[]", "EVAL %s 1 k", "redis.call('get', 'k') return redis.call('keys', '*')");
    node_expect(node, "OK", "SET other v");
    client_expect_next(listener, "[message, __redis__:invalidate, [k]]");
    client_expect_next(listener, "[message, __keyevent@0__:expired, k]");
    client_expect_next(listener, "[message, __redis__:invalidate, [other]]");
}

Test(script_interference, set_repl_does_not_hide_that_a_key_has_expired)
{
    struct node *primary = node_start("%s", config), *replica = node_start_replica(primary, "");
    wait_until(20000, node_in_sync(replica, primary));
    leave_expired_key(primary);
    node_expect(primary, "(nil)", "EVAL %s 1 k",
        "redis.set_repl(redis.REPL_NONE) return redis.call('get', 'k')");
    node_expect(primary, "1", "INCR k");
    wait_until(20000, node_in_sync(replica, primary));
    node_expect(replica, "1", "GET k");
}

#define UNTIL_GO "repeat until redis.call('dbsize') > 1 "

/* A script resumes when another client has added a key. The user has fewer permissions by then. */
Test(script_interference, scripts_and_transactions_keep_their_permissions)
{
    struct node *node = node_start("%s", config);
    struct client *client = client_open(node_port(node));
    for (int round = 0; round < 2; round++) { /* an unrestricted user, then a restricted one */
        const char *name = scratch_printf("round %d", round);
        const char *first = scratch_printf("redis.call('decr', '{a}from') "
                                           "redis.log(redis.LOG_WARNING, '%s') " UNTIL_GO
                                           "return redis.call('incr', '{a}to')",
            name);
        node_expect(node, "OK", "FLUSHALL");
        node_expect(node, "OK", "ACL SETUSER u on nopass ~* &* +@all %s", round ? "-keys" : "on");
        client_expect(client, "OK", "AUTH u any");
        if (round == 1)
            client_expect(client, "OK", "MULTI");
        cr_assert(client_queue(client, "EVAL %s 1 {a}from", first));
        if (round == 1) {
            client_expect_next(client, "QUEUED");
            client_expect(client, "QUEUED", "SLOWLOG RESET"); /* an administrative command */
            client_expect(client, "QUEUED", "INCR {a}to");
            client_expect(
                client, "QUEUED", "EVAL %s 1 {a}to", "return redis.call('incr', KEYS[1])");
            cr_assert(client_queue(client, "EXEC"));
        }
        cr_assert(client_flush(client));
        wait_until(20000, node_log_has(node, name));
        node_expect(node, "OK", "ACL SETUSER u -@write");
        node_expect(node, "OK", "SET go 1");
        client_expect_next(client, round ? "[1, OK, 2, 3]" : "1");
        client_expect(client, "-NOPERM*", "INCR {a}to");
    }
}

Test(script_interference, sort_in_a_script_reads_no_forbidden_keys)
{
    static const char sort[] = "return redis.call('sort', KEYS[1], 'by', 'nosort', 'get', '*')";
    struct node *node = node_start("%s", config);
    struct client *client = client_open(node_port(node));
    node_expect(node, "OK", "SET secret value");
    node_expect(node, "1", "RPUSH list secret");
    node_expect(node, "OK", "ACL SETUSER u on nopass ~list +@all");
    client_expect(client, "OK", "AUTH u any");
    client_expect(client, "-ERR GET option of SORT denied*", "EVAL %s 1 list", sort);
    node_expect(node, "OK", "ACL SETUSER u %s", "%R~*");
    client_expect(client, "[value]", "EVAL %s 1 list", sort);
}

/* Each script runs twice: first it finds out what it needs, and then it starts with these slots. It
 * ends when keys have been added to database 1. */
Test(script_interference, a_script_that_walks_its_database_leaves_the_others_free)
{
    static const char *const walks[] = { "redis.call('keys', '*')", "redis.call('scan', 0)",
        "redis.call('sort', 'list', 'by', 'w*')",
        "redis.call('incr', 'k') redis.call('randomkey')" };
    struct node *node = node_start("%s", config);
    struct client *other = client_open(node_port(node));
    client_expect(other, "OK", "SELECT 1");
    for (size_t i = 0; i < 2 * sizeof(walks) / sizeof(*walks); i++) {
        const char *text = scratch_printf("%s redis.log(redis.LOG_WARNING, ARGV[1]) "
                                          "redis.call('select', 1) " UNTIL_GO "return 1",
            walks[i / 2]);
        const char *name = scratch_printf("round %zu", i);
        struct client *script = client_open(node_port(node));
        cr_assert(client_queue(script, "EVAL %s 0 %s", text, name) && client_flush(script));
        wait_until(20000, node_log_has(node, name));
        client_expect(other, "OK", "MSET a 1 b 2");
        client_expect_next(script, "1");
        client_expect(other, "2", "DEL a b");
    }
    client_expect(other, "OK", "SET a 1");
    node_expect(node, "[[k], [a]]", "EVAL %s 0",
        "local here = redis.call('keys', '*') redis.call('select', 1) "
        "return { here, redis.call('keys', '*') }");
}

/* The holder runs for longer than a script waits in a deadlock. */
Test(script_interference, a_script_that_has_written_waits_until_its_slot_is_free)
{
    struct node *node = node_start("%s", config);
    struct client *holder = start_script(node, "it holds", "to", "",
        "local function ms() local t = redis.call('time') return t[1] * 1000 + t[2] / 1000 end "
        "repeat until redis.call('dbsize') > 0 "
        "local start = ms() repeat until ms() > start + 1200 return 1");
    struct client *mover = start_script(
        node, "it waits", "from", "redis.call('decr', 'from')", "return redis.call('incr', 'to')");
    client_expect_next(mover, "1");
    client_expect_next(holder, "1");
}

Test(script_interference, one_of_two_scripts_in_a_deadlock_gives_up)
{
    struct node *node = node_start("%s", config);
    struct client *first = start_script(node, "the first", "a", "redis.call('incr', 'a')",
        "repeat until redis.call('dbsize') > 1 return type(redis.pcall('incr', 'b'))");
    struct client *second = start_script(node, "the second", "b", "redis.call('incr', 'b')",
        "return type(redis.pcall('incr', 'a'))");
    client_expect_success(first, 1);
    client_expect_success(second, 1);
    cr_expect_eq(client_integer(node_client(node), "INCRBY a 0") +
                     client_integer(node_client(node), "INCRBY b 0"),
        3);
}

/* The slot of `k` begins to migrate while the holder has it in database 0. Then the holder needs it
 * in database 1, and another script that has written needs it in database 2. */
Test(script_interference, scripts_finish_in_other_databases_of_a_slot_that_begins_to_migrate,
    VARIANT_TEST)
{
    struct cluster *cluster =
        cluster_start(2, 0, "%scluster-databases 3\ncluster-node-timeout 30000\n", config);
    struct node *node = cluster_owner_of_key(cluster, "k");
    struct node *target = cluster->nodes[node == cluster->nodes[0]];
    const char *other = cluster_find_key(cluster, node); /* of the first letters, so not `k` */
    cr_assert_str_neq(other, "k");
    node_expect(node, "1", "EVAL %s 1 k",
        "for db = 1, 2 do redis.call('select', db) redis.call('set', 'k', db * 10) end return 1");
    struct client *holder = start_script(node, "it holds", "k", "redis.call('incr', 'k')",
        "local function ms() local t = redis.call('time') return t[1] * 1000 + t[2] / 1000 "
        "end " UNTIL_GO "local start = ms() repeat until ms() > start + 1200 "
        "redis.call('select', 1) return redis.call('incr', 'k')");
    node_expect(node, "OK", "CLUSTER SETSLOT %lld MIGRATING %s",
        (long long)client_integer(node_client(node), "CLUSTER KEYSLOT k"), node_id(target));
    struct client *waiter = start_script(node, "it waits", other, "redis.call('incr', KEYS[1])",
        "redis.call('select', 2) return redis.call('incr', 'k')");
    client_expect_next(holder, "11");
    client_expect_next(waiter, "21");
}

/* Each script needs more than maxmemory for a while: for its variables, for its writes on their way
 * to the journal, for the reply of a command, and for JSON text that it cannot encode or decode. */
Test(script_interference, no_keys_are_evicted_for_the_working_memory_of_scripts)
{
    static const char *const scripts[] = {
        "local t = {} for i = 1, 300 do t[i] = string.rep('x', 66000 + i) end",
        "local text = string.rep('x', 10000) for i = 1, 2000 do redis.call('set', 'k', text) end",
        "local t = {} for i = 1, 2000 do t[i] = 'k' end redis.call('mget', unpack(t))",
        "local t = { string.rep('x', 1e4) } for i = 2, 2000 do t[i] = t[1] end t[2001] = type "
        "assert(not pcall(cjson.encode, t))",
        "local t, s = {}, string.rep('x', 1e5) for i = 1, 200 do t[i] = cjson.new() t[i].encode(s) "
        "end",
        "assert(not pcall(cjson.decode, '\"\\\\n' .. string.rep('x', 2e7)))",
    };
    struct node *node = node_start("%sappendonly yes\nappendfsync no\n", config);
    node_expect(node, "OK", "DEBUG POPULATE 100");
    for (size_t i = 0; i < sizeof(scripts) / sizeof(*scripts); i++) {
        struct client *script = start_script(node, scratch_printf("script %zu", i), "k", scripts[i],
            "repeat until redis.call('pubsub', 'numsub', 'end')[2] > 0 return 1");
        int64_t limit = node_info_number(node, "used_memory_startup") + 12 * 1024 * 1024;
        node_expect(
            node, "OK", "CONFIG SET maxmemory %lld maxmemory-policy allkeys-lru", (long long)limit);
        node_expect(node, "OK", "SET other v");
        cr_expect_eq(node_info_number(node, "evicted_keys"), 0, "%s", scripts[i]);
        node_expect(node, "OK", "CONFIG SET maxmemory 0");
        struct client *listener = client_open(node_port(node));
        client_expect(listener, "[subscribe, end, 1]", "SUBSCRIBE end");
        client_expect_next(script, "1");
        client_expect(listener, "[unsubscribe, end, 0]", "UNSUBSCRIBE end");
    }
    node_expect(node, "OK", "SCRIPT FLUSH");
    node_expect(node, "1", "EVAL %s 0", "return 1");
    wait_until(20000, node_info_number(node, "mem_not_counted_for_evict") < 16 * 1024 * 1024);
}

/* The loop has too few instructions for Lua's hook, which quick instructions before it have set to
 * its longest interval. Each turn of the worker is an iteration of its event loop. */
Test(script_interference, a_script_is_suspended_between_slow_calls)
{
    static const char *const calls[] = { "redis.call('debug', 'sleep', '0.002')",
        "redis.sha1hex(text)" };
    struct node *node = node_start("%s", config);
    node_expect(node, "OK", "DEBUG SET-DISABLE-DENY-SCRIPTS 1");
    for (size_t i = 0; i < sizeof(calls) / sizeof(*calls); i++) {
        const char *script = scratch_printf(
            "local function turns() "
            "return redis.call('info', 'stats'):match('eventloop_cycles:(%%d+)') end "
            "local text = string.rep('x', 8e6) for i = 1, 1e5 do end "
            "local before = turns() for i = 1, 10 do %s end return turns() - before",
            calls[i]);
        cr_expect_geq(node_integer(node, "EVAL %s 0", script), 5, "%s", calls[i]);
    }
}

/* As above, for instructions that call no function. The second time, the Lua state may still have
 * the strings, so that they are not allocated. */
Test(script_interference, a_script_is_suspended_between_comparisons_of_long_strings)
{
    const char *script =
        "local function turns() "
        "return redis.call('info', 'stats'):match('eventloop_cycles:(%d+)') end "
        "local a, b = redis.call('get', 'a'), redis.call('get', 'b') "
        "for i = 1, 1e4 do end local before = turns() for i = 1, 40 do local less = a < b end "
        "return turns() - before";
    struct node *node = node_start("%s", config);
    node_expect(node, "1000001", "SETRANGE a 1000000 a");
    node_expect(node, "1000001", "SETRANGE b 1000000 b");
    for (int i = 0; i < 2; i++)
        cr_expect_geq(node_integer(node, "EVAL %s 0", script), 5);
}

/* As above, but a coroutine has a hook of its own. */
Test(script_interference, a_coroutine_is_suspended_between_large_allocations)
{
    const char *script =
        "local function turns() "
        "return redis.call('info', 'stats'):match('eventloop_cycles:(%d+)') end "
        "return coroutine.wrap(function() local text = string.rep('x', 2e7) for i = 1, 1e5 do end "
        "local before = turns() for i = 1, 10 do local joined = text .. i end "
        "return turns() - before end)()";
    cr_assert_geq(node_integer(node_start("%s", config), "EVAL %s 0", script), 5);
}

/* A busy machine adds milliseconds, and at most one turn for each. */
Test(script_interference, a_transaction_of_short_scripts_gives_way_once_per_millisecond)
{
    enum { SCRIPTS = 3000 };
    struct node *node = node_start("%s", config);
    struct client *client = node_client(node);
    const char *note = "local t = redis.call('time') redis.call('rpush', KEYS[1], "
                       "redis.call('info', 'stats'):match('eventloop_cycles:(%d+)'), "
                       "t[1] * 1000 + math.floor(t[2] / 1000))";
    cr_assert(client_queue(client, "MULTI"));
    for (int i = 0; i <= SCRIPTS; i++)
        cr_assert(client_queue(client, "EVAL %s 1 k", i % SCRIPTS == 0 ? note : "return 1"));
    cr_assert(client_queue(client, "EXEC"));
    client_expect_success(client, SCRIPTS + 3);
    const char *change = "local t = redis.call('lrange', KEYS[1], 0, 3) "
                         "return t[ARGV[1] + 2] - t[ARGV[1] + 0]";
    int64_t turns = node_integer(node, "EVAL %s 1 k 1", change);
    int64_t ms = node_integer(node, "EVAL %s 1 k 2", change);
    cr_assert_leq(turns, 2 * ms + 10);
}

Test(script_interference, cjson_encodes_and_decodes_long_texts)
{
    struct node *node = node_start("%s", config);
    node_expect(node, "1", "EVAL %s 0",
        "local t = {} for i = 1, 7 do t[i] = string.rep(i, 123457) end "
        "return cjson.encode({ { k = t } }) == '[{\"k\":[\"' .. table.concat(t, '\",\"') .. "
        "'\"]}]'");
    node_expect(node, "1", "EVAL %s 0",
        "local t = { 'a\\n', string.rep('\\t\\1x', 2e5), 'b\\n' } "
        "local u = cjson.decode(cjson.encode(t)) return table.concat(u, ',') == table.concat(t, "
        "',')");
}

/* SUBSCRIBE and EVAL arrive in one packet. */
Test(script_interference, messages_for_the_client_of_a_suspended_script_are_limited)
{
    struct node *node = node_start("%sclient-output-buffer-limit pubsub 100kb 0 0\n", config);
    struct client *client = client_open(node_port(node));
    cr_assert(client_queue(client, "HELLO 3") && client_queue(client, "SUBSCRIBE channel") &&
              client_queue(client, "EVAL %s 0",
                  "redis.log(redis.LOG_WARNING, 'it runs') while true do end") &&
              client_flush(client));
    wait_until(20000, node_log_has(node, "it runs"));
    const char *message = scratch_printf("%050000d", 0);
    for (int i = 0; i < 40; i++)
        node_expect(node, "1", "PUBLISH channel %s", message);
    cr_expect_lt(
        atoll(strstr(node_text(node, "CLIENT LIST TYPE PUBSUB"), " omem=") + strlen(" omem=")),
        1024 * 1024);
    node_expect(node, "OK", "SCRIPT KILL"); /* or the shutdown waits for it */
}

/* Whatever waits for transactions that write, such as a failover, relies on this. */
Test(script_interference, a_queued_function_counts_as_what_it_is_at_exec)
{
    static const char library[] =
        "#!lua name=l\n redis.register_function{ function_name = 'f', "
        "flags = { %s }, callback = function(keys) return redis.call('incr', keys[1]) end }";
    struct node *node = node_start("%s", config);
    struct client *client = client_open(node_port(node));
    node_expect(node, "l", "FUNCTION LOAD %s", scratch_printf(library, "'no-writes'"));
    client_expect(client, "OK", "MULTI");
    client_expect(client, "QUEUED", "FCALL f 1 k");
    node_expect(node, "l", "FUNCTION LOAD REPLACE %s", scratch_printf(library, ""));
    node_expect(node, "OK", "CLIENT PAUSE 600000 WRITE");
    cr_assert(client_queue(client, "EXEC") && client_flush(client));
    assert_for(300, node_integer(node, "EXISTS k") == 0);
    node_expect(node, "OK", "CLIENT UNPAUSE");
    client_expect_next(client, "[1]");
}

/* Sends MULTI, a script that runs until it is killed, the commands and EXEC. */
static struct client *start_transaction(
    struct node *node, const char *before, const char *name, const char *const *commands)
{
    struct client *client = client_open(node_port(node));
    client_expect(client, "OK", before);
    client_expect(client, "OK", "MULTI");
    client_expect(client, "QUEUED", "EVAL %s 0",
        scratch_printf("redis.log(redis.LOG_WARNING, '%s') while true do end", name));
    for (; *commands; commands++)
        client_expect(client, "QUEUED", *commands);
    cr_assert(client_queue(client, "EXEC") && client_flush(client));
    wait_until(20000, node_log_has(node, name));
    return client;
}

Test(script_interference, a_transaction_goes_on_after_a_client_that_sent_replconf_has_gone)
{
    static const char *const commands[] = { "CLIENT INFO", "REPLCONF listening-port 2", "INCR n",
        NULL };
    struct node *node = node_start("%s", config);
    for (int i = 0; i < 2; i++) {
        client_close(start_transaction(node, i == 0 ? "REPLCONF listening-port 1" : "SELECT 0",
            scratch_printf("script %d", i), commands));
        wait_until(20000, node_info_is(node, "connected_clients", "1"));
        node_expect(node, "OK", "SCRIPT KILL");
        wait_until(20000, strcmp(node_text(node, "GET n"), scratch_printf("%d", i + 1)) == 0);
        wait_until(20000, node_info_is(node, "connected_clients", "1"));
    }
}

Test(script_interference, a_transaction_keeps_no_channel_that_was_revoked_during_its_script)
{
    static const char *const commands[] = { "SUBSCRIBE secret", "INCR n", NULL };
    struct node *node = node_start("%suser u on nopass +@all ~* &*\n", config);
    struct client *client = start_transaction(node, "AUTH u x", "it runs", commands);
    node_expect(node, "OK", "ACL SETUSER u resetchannels");
    node_expect(node, "OK", "SCRIPT KILL");
    wait_until(20000, strcmp(node_text(node, "GET n"), "1") == 0);
    wait_until(20000, node_integer(node, "PUBLISH secret message") == 0);
    client_close(client);
}

/* Each call goes through 262,144 empty places of a table 100,000 times. */
Test(script_interference, a_script_can_be_killed_while_it_goes_through_emptied_tables)
{
    static const char *const calls[] = { "cjson.encode(all)", "cmsgpack.pack(all)", "return all" };
    struct node *node = node_start("%s", config);
    for (int i = 0; i < 3; i++) {
        struct client *client = start_script(node, scratch_printf("script %d", i), "k",
            "local t, all = {}, {} for i = 1, 2^17 + 1 do t[i + .5] = 1 end "
            "for k in pairs(t) do t[k] = nil end for i = 1, 1e5 do all[i] = { map = t } end",
            calls[i]);
        wait_until(20000, strcmp(node_text(node, "SCRIPT KILL"), "OK") == 0);
        client_expect_next(client, "-ERR Script killed*");
    }
}

/* The array is counted at each level of the reply. */
Test(script_interference, a_script_can_be_killed_while_it_returns_an_array_that_contains_itself)
{
    struct node *node = node_start("%s", config);
    struct client *client = start_script(
        node, "it runs", "k", "local t = {} for i = 1, 2e6 do t[i] = 1 end t[1] = t", "return t");
    wait_until(20000, strcmp(node_text(node, "SCRIPT KILL"), "OK") == 0);
    client_expect_next(client, "-ERR Script killed*");
}

Test(script_interference, a_script_that_has_waited_for_a_full_worker_keeps_no_other_waiting,
    VARIANT_TEST)
{
    enum { SCRIPTS_MAX = 64 };
    struct node *node = node_start("%sshutdown-timeout 0\n", config); /* most never end */
    struct client *clients[SCRIPTS_MAX + 2];
    for (int i = 0; i < SCRIPTS_MAX; i++)
        clients[i] = start_script(node, scratch_printf("script %d runs", i),
            scratch_printf("k%d", i), "", "while true do end");
    for (int i = SCRIPTS_MAX; i < SCRIPTS_MAX + 2; i++) {
        clients[i] = client_open(node_port(node));
        client_expect(clients[i], "PONG", "PING");
        cr_assert(client_queue(clients[i], "EVAL %s 1 k%d",
                      i == SCRIPTS_MAX ? "while true do end" : "return 1", i) &&
                  client_flush(clients[i]));
        node_expect(node, "PONG", "PING");
    }
    for (int i = 0; i < 2; i++) {
        node_expect(node, "OK", "SCRIPT KILL");
        client_expect_next(clients[i], "-ERR Script killed*");
    }
    client_expect_next(clients[SCRIPTS_MAX + 1], "1");
}

Test(script_interference, a_transaction_subscribes_no_client_that_has_gone)
{
    struct node *node = node_start("%s", config);
    struct client *client = client_open(node_port(node));
    client_expect(client, "OK", "MULTI");
    for (int i = 0; i < 2; i++) {
        client_expect(client, "QUEUED", "EVAL %s 0 %d",
            "redis.log(redis.LOG_WARNING, 'script ' .. ARGV[1] .. ' runs') while true do end", i);
        client_expect(client, "QUEUED", "SUBSCRIBE channel");
    }
    cr_assert(client_queue(client, "EXEC") && client_flush(client));
    wait_until(20000, node_log_has(node, "script 0 runs"));
    client_close(client);
    wait_until(20000, node_info_is(node, "connected_clients", "1"));
    node_expect(node, "OK", "SCRIPT KILL");
    wait_until(20000, node_log_has(node, "script 1 runs"));
    node_expect(node, "0", "PUBLISH channel message");
    node_expect(node, "OK", "SCRIPT KILL"); /* or the shutdown waits for it */
}

Test(script_interference, replicas_apply_a_script_that_writes_to_two_slots)
{
    struct cluster *cluster = cluster_start(3, 1, "%scluster-node-timeout 15000\n", config);
    struct node *primary = cluster_owner_of_key(cluster, "b");
    struct node *replica = cluster_replica_of(cluster, primary);
    wait_until(20000, node_in_sync(replica, primary));
    int64_t syncs = node_info_number(primary, "sync_full");
    node_expect(
        primary, "OK", "EVAL %s 1 b", "redis.call('set', 'b', 1) return redis.call('set', 'f', 2)");
    wait_until(20000, node_integer(replica, "DBSIZE") == 2);
    cr_expect_eq(node_info_number(primary, "sync_full"), syncs);
}

/* Lua code that runs until the channel "go" has a subscriber. */
#define UNTIL_SUBSCRIBED "repeat until redis.call('pubsub', 'numsub', 'go')[2] > 0 "

static void let_scripts_go_on(struct node *node)
{
    client_expect(client_open(node_port(node)), "[subscribe, *", "SUBSCRIBE go");
}

/* The replica takes over without the script's write, so no client may see it. */
Test(script_interference, a_replaced_primary_hides_what_its_script_has_written)
{
    struct cluster *cluster = cluster_start(3, 1, "%scluster-node-timeout 15000\n", config);
    struct node *primary = cluster_owner_of_key(cluster, "k");
    struct node *replica = cluster_replica_of(cluster, primary);
    struct client *waiter = client_open(node_port(primary));
    cr_assert(client_queue(waiter, "BLPOP k 0") && client_flush(waiter));
    wait_until(20000, node_info_is(primary, "blocked_clients", "1"));
    struct client *script =
        start_script(primary, "it runs", "k", "redis.call('rpush', 'k', 'job')", UNTIL_SUBSCRIBED);
    node_expect(replica, "OK", "CLUSTER FAILOVER TAKEOVER");
    wait_until(20000, cluster_sees(primary, primary, "slave"));
    let_scripts_go_on(primary);
    cr_expect_null(client_next_reply(script));
    client_expect_next(waiter, "-MOVED *");
}

/* The process is stopped in the turn of the push, before its replica has received the move. */
Test(script_interference, a_stopped_primary_acknowledges_no_move_that_its_successor_lacks)
{
    struct cluster *cluster = cluster_start(3, 1, "%scluster-node-timeout 1000\n", config);
    struct node *primary = cluster_owner_of_key(cluster, "k");
    struct node *replica = cluster_replica_of(cluster, primary);
    struct client *waiter = client_open(node_port(primary));
    struct client *pusher = client_open(node_port(primary));
    cr_assert(client_queue(waiter, "BLMOVE k {k}done LEFT LEFT 0") && client_flush(waiter));
    wait_until(20000, node_info_is(primary, "blocked_clients", "1"));
    cr_assert(client_queue(pusher, "RPUSH k job") && client_queue(pusher, "DEBUG LOG pushed") &&
              client_queue(pusher, "DEBUG SLEEP 0.5") && client_flush(pusher));
    wait_until(20000, node_log_has(primary, "pushed"));
    node_pause(primary);
    wait_until(20000, node_has_role(replica, "master"));
    node_resume(primary);
    const redisReply *reply = client_next_reply(waiter);
    if (reply && reply->type == REDIS_REPLY_STRING)
        wait_until(20000, strcmp(node_text(replica, "LLEN {k}done"), "1") == 0);
}

/* The slot's state can't be updated while the script holds it. */
Test(script_interference, a_waiter_is_served_first_although_its_slot_has_begun_to_migrate)
{
    struct cluster *cluster = cluster_start(2, 0, "%scluster-node-timeout 15000\n", config);
    struct node *source = cluster_owner_of_key(cluster, "k");
    struct node *target = cluster->nodes[source == cluster->nodes[0]];
    struct client *waiter = client_open(node_port(source)), *late = client_open(node_port(source));
    cr_assert(client_queue(waiter, "BLPOP k 0") && client_flush(waiter));
    wait_until(20000, node_info_is(source, "blocked_clients", "1"));
    struct client *script =
        start_script(source, "it runs", "k", "redis.call('rpush', 'k', 'job')", UNTIL_SUBSCRIBED);
    node_expect(source, "OK", "CLUSTER SETSLOT %d MIGRATING %s",
        (int)node_integer(source, "CLUSTER KEYSLOT k"), node_id(target));
    cr_assert(client_queue(late, "LPOP k") && client_flush(late));
    let_scripts_go_on(source);
    client_expect_next(script, "(nil)");
    client_expect_next(late, "-ASK *");
    client_expect_next(waiter, "[k, job]");
}

Test(script_interference, a_node_is_not_empty_while_a_script_writes)
{
    struct node *node = node_start_owner(config);
    node_expect(node, "OK", "SET k v");
    struct client *script = start_script(node, "it runs", "k", "redis.call('del', 'k')",
        UNTIL_SUBSCRIBED "return redis.call('set', 'k', 'v')");
    node_expect(node, "-ERR CLUSTER RESET can't*", "CLUSTER RESET");
    node_expect(node, "-ERR DB must be empty*", "CLUSTER FLUSHSLOTS");
    let_scripts_go_on(node);
    client_expect_next(script, "OK");
    node_expect(node, "v", "GET k");
}

Test(script_interference, a_script_in_an_empty_database_holds_up_no_full_sync)
{
    struct node *primary = node_start("repl-diskless-sync-delay 0\n"),
                *replica = node_start("%s", config);
    node_expect(primary, "OK", "SET k v");
    struct client *script = start_script(replica, "it runs", "k", "", "while true do end");
    node_expect(replica, "OK", "REPLICAOF 127.0.0.1 %d", node_port(primary));
    client_expect_next(script, "-ERR Script killed*");
    wait_until(20000, node_in_sync(replica, primary));
}

/* The reply of CLIENT KILL comes from other threads, after the transaction. */
Test(script_interference, dbsize_does_not_see_the_later_commands_of_its_transaction)
{
    struct node *node = node_start("");
    node_expect(node, "OK", "SET k v");
    for (int i = 0; i < 2; i++) {
        node_expect(node, "OK", "SELECT 0");
        node_expect(node, "OK", "MULTI");
        node_expect(node, "QUEUED", "CLIENT KILL TYPE pubsub");
        node_expect(node, "QUEUED", "DBSIZE");
        node_expect(node, "QUEUED", i == 0 ? "SELECT 1" : "FLUSHDB");
        node_expect(node, "[0, 1, OK]", "EXEC");
    }
}

/* The key is the only one of its slot, and is missing in the middle of the transaction. */
Test(script_interference, keys_finds_a_key_that_a_transaction_replaces)
{
    enum { SCRIPTS = 2000 };
    struct node *node = node_start("%sio-threads 2\n", config);
    struct client *writer = client_open(node_port(node));
    node_expect(node, "OK", "SET k old");
    cr_assert(client_queue(writer, "MULTI") && client_queue(writer, "DEL k"));
    for (int i = 0; i < SCRIPTS; i++)
        cr_assert(client_queue(writer, "EVAL %s 0", "for i = 1, 1000 do end"));
    cr_assert(client_queue(writer, "SET k new") && client_queue(writer, "SET {k}done 1"));
    client_expect_success(writer, SCRIPTS + 4);
    cr_assert(client_queue(writer, "EXEC") && client_flush(writer));
    const char *keys;
    do
        keys = node_text(node, "KEYS *");
    while (strcmp(keys, "[k]") == 0);
    cr_expect(strstr(keys, "done"), "%s", keys);
    client_close(writer);
}

Test(script_interference, a_script_reads_no_data_that_is_being_loaded)
{
    struct node *primary = node_start("%srepl-diskless-sync-delay 0\n", config);
    struct node *replica = node_start("%skey-load-delay 100000\n", config);
    node_expect(primary, "OK", "DEBUG POPULATE 1000");
    struct client *script = client_open(node_port(replica));
    cr_assert(client_queue(script, "EVAL %s 0",
                  "redis.log(redis.LOG_WARNING, 'it waits') "
                  "repeat until redis.call('info', 'persistence'):find('\\nloading:1') return "
                  "redis.call('get', 'key:1')") &&
              client_flush(script));
    wait_until(20000, node_log_has(replica, "it waits"));
    node_expect(replica, "OK", "REPLICAOF 127.0.0.1 %d", node_port(primary));
    client_expect_next(script, "-LOADING *");
    node_expect(replica, "OK", "CONFIG SET key-load-delay 0");
}

/* The primary sends nothing after its write, so the end of the script must wake the client. */
Test(script_interference, a_blocked_client_of_a_replica_is_served_when_a_script_ends)
{
    struct node *primary = node_start("repl-diskless-sync-delay 0\nrepl-ping-replica-period 600\n");
    struct node *replica = node_start("%sreplicaof 127.0.0.1 %d\n", config, node_port(primary));
    wait_until(20000, node_in_sync(replica, primary));
    struct client *reader = client_open(node_port(replica));
    cr_assert(client_queue(reader, "XREAD BLOCK 0 STREAMS a b 0 0") && client_flush(reader));
    wait_until(20000, node_info_is(replica, "blocked_clients", "1"));
    struct client *script = start_script(replica, "it runs", "b", "", UNTIL_SUBSCRIBED);
    node_expect(primary, "1-1", "XADD a 1-1 field value");
    wait_until(20000, node_in_sync(replica, primary));
    let_scripts_go_on(replica);
    client_expect_next(script, "(nil)");
    client_expect_next(reader, "[[a, [[1-1, [field, value]]]]]");
}

/* There are more of them than threads in the pool, which ACL SETUSER needs, too. */
Test(script_interference, changes_of_role_wait_for_a_script_in_order_and_hold_up_nothing)
{
    enum { CHANGES = 8 };
    struct node *node = node_start("%s", config);
    struct client *clients[CHANGES];
    start_script(node, "it runs", "k", "redis.call('set', 'k', 'v')", UNTIL_SUBSCRIBED);
    for (int i = 0; i < CHANGES; i++) {
        clients[i] = client_open(node_port(node));
        cr_assert(
            client_queue(clients[i], "REPLICAOF 127.0.0.%d 1", i + 1) && client_flush(clients[i]));
        wait_until(20000, node_log_has(node, scratch_printf("REPLICAOF 127.0.0.%d,", i + 1)));
    }
    node_expect(node, "OK", "ACL SETUSER somebody");
    let_scripts_go_on(node);
    for (int i = 0; i < CHANGES; i++)
        client_expect_next(clients[i], "OK");
    cr_expect(node_info_is(node, "master_host", scratch_printf("127.0.0.%d", CHANGES)));
}

Test(script_interference, a_script_is_killed_when_64_mb_of_the_replication_stream_wait_for_it)
{
    struct node *primary = node_start("repl-diskless-sync-delay 0\n");
    struct node *replica = node_start("%sreplicaof 127.0.0.1 %d\n", config, node_port(primary));
    wait_until(20000, node_in_sync(replica, primary));
    struct client *script = start_script(replica, "it runs", "k", "", "while true do end");
    for (int i = 0; i < 70; i++)
        node_expect(primary, "OK", "EVAL %s 1 k",
            "local kb = string.rep('x', 1024) return redis.call('set', 'k', kb:rep(1024))");
    client_expect_next(script, "-ERR Script killed*");
    wait_until(20000, node_in_sync(replica, primary));
    cr_expect_eq(node_info_number(primary, "sync_full"), 1);
}

/* The other primaries don't answer, so a replica may have been elected without this node's
 * knowledge. The script outlasts the 100 ms after the lease in which that is impossible. */
Test(script_interference, a_script_that_ends_while_the_cluster_is_down_is_not_acknowledged,
    VARIANT_TEST)
{
    struct cluster *cluster = cluster_start(3, 1, "%scluster-node-timeout 15000\n", config);
    struct node *primary = cluster_owner_of_key(cluster, "k");
    wait_until(20000, node_in_sync(cluster_replica_of(cluster, primary), primary));
    struct client *script = start_script(primary, "it runs", "k", "redis.call('set', 'k', 'v')",
        UNTIL_SUBSCRIBED "local function s() return tonumber(redis.call('time')[1]) end "
                         "local start = s() repeat until s() > start + 1");
    for (int i = 0; i < 3; i++)
        if (cluster->nodes[i] != primary)
            node_pause(cluster->nodes[i]);
    node_expect(primary, "OK", "CONFIG SET cluster-node-timeout 1000");
    wait_until(20000, node_log_has(primary, "Cluster state changed: fail"));
    let_scripts_go_on(primary);
    cr_expect_null(client_next_reply(script));
}

Test(script_interference, a_later_replicaof_wins_over_one_that_waits_for_a_script)
{
    struct node *primary = node_start("repl-diskless-sync-delay 0\n");
    struct node *replica =
        node_start("%sreplica-read-only no\nreplicaof 127.0.0.1 %d\n", config, node_port(primary));
    wait_until(20000, node_in_sync(replica, primary));
    start_script(replica, "it runs", "k", "redis.call('set', 'k', 'v')", UNTIL_SUBSCRIBED);
    struct client *first = client_open(node_port(replica)),
                  *second = client_open(node_port(replica));
    cr_assert(client_queue(first, "REPLICAOF NO ONE") && client_flush(first));
    wait_until(20000, node_log_has(replica, "REPLICAOF NO ONE"));
    cr_assert(
        client_queue(second, "REPLICAOF 127.0.0.1 %d", node_port(primary)) && client_flush(second));
    wait_until(20000, node_log_has(replica, "REPLICAOF 127.0.0.1,"));
    let_scripts_go_on(replica);
    client_expect_next(second, "OK");
    cr_expect(node_has_role(replica, "slave"));
}

/* The reader can't restart in its transaction, and the writer has waited for longer. */
Test(script_interference, a_script_that_has_not_written_gives_up_in_a_deadlock)
{
    struct node *node = node_start("%s", config);
    struct client *reader = client_open(node_port(node));
    client_expect(reader, "OK", "MULTI");
    client_expect(reader, "QUEUED", "EVAL %s 1 to",
        "redis.log(redis.LOG_WARNING, 'it reads') " UNTIL_SUBSCRIBED
        "return redis.call('get', 'from')");
    cr_assert(client_queue(reader, "EXEC") && client_flush(reader));
    wait_until(20000, node_log_has(node, "it reads"));
    struct client *writer = start_script(
        node, "it writes", "from", "redis.call('decr', 'from')", "return redis.call('incr', 'to')");
    let_scripts_go_on(node);
    client_expect_next(writer, "1");
    client_expect_next(reader, "[-ERR Script attempted to access an undeclared key*");
}

Test(script_interference, a_replaced_primary_lets_its_script_finish_in_undeclared_slots)
{
    struct cluster *cluster = cluster_start(3, 1, "%scluster-node-timeout 15000\n", config);
    struct node *primary = cluster_owner_of_key(cluster, "b");
    struct node *replica = cluster_replica_of(cluster, primary);
    wait_until(20000, node_in_sync(replica, primary));
    start_script(primary, "it runs", "b", "redis.call('set', 'b', 1)",
        UNTIL_SUBSCRIBED "redis.log(redis.LOG_WARNING, 'it ends: ' .. "
                         "(redis.pcall('set', 'f', 2).ok or 'halfway'))");
    node_expect(replica, "OK", "CLUSTER FAILOVER TAKEOVER");
    wait_until(20000, cluster_sees(primary, primary, "slave"));
    let_scripts_go_on(primary);
    wait_until(20000, node_log_has(primary, "it ends"));
    cr_expect(node_log_has(primary, "it ends: OK"));
}
