/* Which client gets a slot, an element or a function when a script or its transaction ends. */
#include "tests/support/choice.h"
#include "tests/support/node.h"
#include "tests/support/raw.h"
#include "tests/support/scratch.h"
#include "tests/support/wait.h"

TestSuite(script_order, .init = nodes_begin, .fini = nodes_end, .timeout = 90);

static const char config[] = "io-threads 1\nbusy-reply-threshold 0\n";

/* Lua code that writes ARGV[1] to the log, and runs until that channel has a subscriber. */
#define HOLD                                                                                       \
    " redis.log(redis.LOG_WARNING, ARGV[1] .. ' runs') "                                           \
    "repeat until redis.call('pubsub', 'numsub', ARGV[1])[2] > 0 "

/* Sends a command and does not wait for the reply. */
#define send(client, ...) cr_assert(client_queue((client), __VA_ARGS__) && client_flush(client))

static void await_script(struct node *node, const char *name)
{
    wait_until(20000, node_log_has(node, scratch_printf("%s runs", name)));
}

static void end_script(struct node *node, const char *name)
{
    client_expect(client_open(node_port(node)), "[subscribe, *", "SUBSCRIBE %s", name);
}

/* A connection whose next request the only worker reads no later than a PING after it. */
static struct client *open_client(struct node *node)
{
    struct client *client = client_open(node_port(node));
    client_expect(client, "PONG", "PING");
    return client;
}

static void await_requests(struct node *node)
{
    for (int i = 0; i < 2; i++)
        node_expect(node, "PONG", "PING");
}

/* The second script of the connection would hold the slot until the end of the test. */
static void check_waiter_goes_first(const char *script, const char *request, const char *reply)
{
    struct node *node = node_start("%s", config);
    struct client *scripts = open_client(node), *waiter = open_client(node);
    cr_assert(client_queue(scripts, "EVAL %s 1 own warm-up", script));
    cr_assert(client_queue(scripts, "EVAL %s 1 own first", script));
    send(scripts, "EVAL %s 1 own second", script);
    end_script(node, "warm-up"); /* now the node knows which slots the script needs */
    await_script(node, "first");
    send(waiter, request);
    await_requests(node);
    end_script(node, "first");
    client_expect_next(waiter, reply);
    end_script(node, "second");
}

Test(script_order, a_waiting_command_gets_an_undeclared_slot_before_the_next_script)
{
    check_waiter_goes_first("redis.call('get', 'k')" HOLD, "GET k", "(nil)");
}

Test(script_order, a_waiting_command_gets_its_slot_before_a_script_that_has_written)
{
    check_waiter_goes_first(
        "redis.call('incr', 'own') redis.call('get', 'k')" HOLD, "GET k", "(nil)");
}

Test(script_order, a_waiting_command_gets_its_slot_before_a_script_that_needs_all)
{
    check_waiter_goes_first("redis.call('keys', '*')" HOLD, "GET k", "(nil)");
}

Test(script_order, a_waiting_function_flush_comes_before_the_next_script_with_undeclared_keys)
{
    check_waiter_goes_first("redis.call('get', 'k')" HOLD, "FUNCTION FLUSH", "OK");
}

/* The scripts restart behind GET. Nothing that they do after the error may have an effect. */
Test(script_order, a_script_cannot_catch_its_restart)
{
    static const char *const scripts[] = {
        "pcall(redis.call, 'get', 'k') pcall(redis.call, 'get', 'k')",
        "xpcall(function() redis.call('get', 'k') end, function() redis.call('get', 'k') end)",
        "pcall(redis.pcall, 'get', 'k')",
        "coroutine.resume(coroutine.create(function() redis.call('get', 'k') end))",
    };
    enum { COUNT = sizeof(scripts) / sizeof(*scripts) };
    struct node *node = node_start("%s", config);
    for (int i = 0; i < COUNT; i++) {
        struct client *holder = open_client(node), *waiter = open_client(node);
        struct client *client = open_client(node);
        const char *name = scratch_printf("holder%d", i);
        send(holder, "EVAL %s 1 k %s", HOLD, name);
        await_script(node, name);
        send(waiter, "GET k");
        await_requests(node);
        send(client, "EVAL %s 0",
            scratch_printf("%s redis.log(redis.LOG_WARNING, 'passed %d') return 1", scripts[i], i));
        await_requests(node);
        cr_expect_not(node_log_has(node, scratch_printf("passed %d", i)), "%s", scripts[i]);
        end_script(node, name);
        client_expect_next(waiter, "(nil)");
        client_expect_next(client, "1");
    }
}

Test(script_order, a_blocked_client_is_unblocked_before_the_next_script)
{
    struct node *node = node_start("%s", config);
    struct client *scripts = open_client(node), *waiter = open_client(node);
    int64_t id = client_integer(waiter, "CLIENT ID");
    send(waiter, "BLPOP k 0");
    wait_until(20000, node_info_is(node, "blocked_clients", "1"));
    cr_assert(client_queue(scripts, "EVAL %s 1 k first", HOLD));
    send(scripts, "EVAL %s 1 k second", HOLD);
    await_script(node, "first");
    node_expect(node, "1", "CLIENT UNBLOCK %lld", (long long)id);
    await_requests(node);
    end_script(node, "first");
    client_expect_next(waiter, "(nil)");
    end_script(node, "second");
}

Test(script_order, a_script_that_waits_for_its_slot_behind_keys_holds_up_no_other)
{
    struct node *node = node_start("%s", config);
    struct client *writer = open_client(node), *saver = open_client(node);
    struct client *first = open_client(node), *second = open_client(node),
                  *other = open_client(node);
    send(writer, "EVAL %s 1 w writer", "redis.call('set', 'w', 1)" HOLD);
    await_script(node, "writer");
    send(saver, "KEYS *");
    await_requests(node);
    send(first, "EVAL %s 1 x first", HOLD);
    await_requests(node);
    send(second, "EVAL %s 1 x", "return 2");
    await_requests(node);
    send(other, "EVAL %s 1 z", "return 3");
    await_requests(node);
    end_script(node, "writer");
    client_expect_next(other, "3");
    end_script(node, "first");
    client_expect_next(second, "2");
}

Test(script_order, a_later_script_takes_no_slot_that_a_waiting_command_needs)
{
    struct node *node = node_start("%s", config);
    struct client *first = open_client(node), *reader = open_client(node),
                  *later = open_client(node);
    send(first, "EVAL %s 1 a first", HOLD);
    await_script(node, "first");
    send(reader, "MGET a b");
    await_requests(node);
    send(later, "EVAL %s 1 b later", HOLD);
    await_requests(node);
    end_script(node, "first");
    client_expect_next(reader, "[(nil), (nil)]");
    end_script(node, "later");
}

Test(script_order, a_blocked_client_that_waits_for_a_script_holds_up_no_other_slot)
{
    struct node *node = node_start("%s", config);
    struct client *waiters[] = { open_client(node), open_client(node) };
    for (int i = 0; i < 2; i++) {
        const char *name = scratch_printf("script%d", i);
        send(waiters[i], "BLPOP queue%d key%d 0", i, i);
        await_requests(node);
        struct client *script = open_client(node);
        send(script, "EVAL %s 1 key%d %s", HOLD, i, name);
        await_script(node, name);
        node_expect(node, "1", "RPUSH queue%d job", i);
    }
    end_script(node, "script0");
    client_expect_next(waiters[0], "[queue0, job]");
    node_expect(node, "1", "EVAL %s 1 key0", "return 1");
    end_script(node, "script1");
}

/* The pipeline never leaves the slot free when the worker looks for expired keys. */
Test(script_order, keys_expire_between_the_scripts_of_their_slot)
{
    enum { SCRIPTS = 300 };
    struct node *node = node_start("%s", config);
    struct client *client = open_client(node);
    cr_assert(client_queue(client, "SET {k}1 v PX 100"));
    for (int i = 0; i < SCRIPTS; i++)
        cr_assert(client_queue(client, "EVAL %s 1 k",
            "local function ms() local t = redis.call('time') return t[1] * 1000 + t[2] / 1000 end "
            "local e = ms() + 300 repeat until ms() > e or redis.call('dbsize') == 0"));
    cr_assert(client_flush(client));
    wait_until(5000, node_info_is(node, "expired_keys", "1"));
    client_expect_success(client, 1 + SCRIPTS);
}

/* Another worker could take the element as soon as the slot is unlocked. */
Test(script_order, a_blocked_client_gets_what_a_script_pushes_to_an_undeclared_key)
{
    static const char *const scripts[] = { "redis.call('rpush', 'k', 'job')" HOLD,
        "redis.call('randomkey') redis.call('rpush', 'k', 'job')" HOLD };
    struct node *node = node_start("io-threads 3\n");
    struct client *script = open_client(node), *waiter = open_client(node);
    struct client *later = open_client(node);
    for (int i = 0; i < test_amount(20, 6); i++) {
        const char *name = scratch_printf("pusher%d", i);
        send(waiter, "BLPOP k 0");
        wait_until(20000, node_info_is(node, "blocked_clients", "1"));
        send(script, "EVAL %s 0 %s", scripts[i % 2], name);
        await_script(node, name);
        send(later, "LPOP k");
        end_script(node, name);
        client_expect_next(later, "(nil)");
        client_expect_next(waiter, "[k, job]");
        client_expect_next(script, "(nil)");
    }
}

/* A replica that is promoted during the pause would still have the element. */
Test(script_order, a_blocked_client_pops_nothing_if_a_pause_has_begun_during_the_script)
{
    struct node *node = node_start("%s", config);
    struct client *script = open_client(node), *waiter = open_client(node);
    send(waiter, "BLPOP a b 0");
    wait_until(20000, node_info_is(node, "blocked_clients", "1"));
    send(script, "EVAL_RO %s 1 b reader", HOLD);
    await_script(node, "reader");
    node_expect(node, "1", "RPUSH a job");
    node_expect(node, "OK", "CLIENT PAUSE 600000 WRITE");
    end_script(node, "reader");
    client_expect_next(script, "(nil)");
    await_requests(node);
    node_expect(node, "1", "LLEN a");
    node_expect(node, "OK", "CLIENT UNPAUSE");
    client_expect_next(waiter, "[a, job]");
}

Test(script_order, a_function_is_found_while_a_transaction_replaces_it)
{
    static const char library[] =
        "#!lua name=l\nredis.register_function('f', function() return %d end)";
    struct node *node = node_start("%s", config);
    struct client *deployer = open_client(node), *caller = open_client(node);
    node_expect(node, "l", "FUNCTION LOAD %s", scratch_printf(library, 1));
    client_expect(deployer, "OK", "MULTI");
    client_expect(deployer, "QUEUED", "FUNCTION FLUSH");
    client_expect(deployer, "QUEUED", "EVAL %s 0 between", HOLD);
    client_expect(deployer, "QUEUED", "FUNCTION LOAD %s", scratch_printf(library, 2));
    send(deployer, "EXEC");
    await_script(node, "between");
    send(caller, "FCALL f 0");
    await_requests(node);
    end_script(node, "between");
    client_expect_next(caller, "2");
    client_expect(caller, "-ERR Function not found", "FCALL g 0");
}

Test(script_order, scripts_with_undeclared_keys_leave_no_mark_on_others, LONG_TEST)
{
    enum { BATCH = 1000, BATCHES = 40 };
    struct node *node = node_start("%s", config);
    struct client *client = open_client(node);
    for (int i = 0; i < BATCHES * BATCH; i++) {
        cr_assert(client_queue(client, "EVAL %s 0", scratch_printf("redis.call('get', '%d')", i)));
        if (i % BATCH == BATCH - 1)
            client_expect_success(client, BATCH);
    }
    send(client, "EVAL %s 1 a holder", HOLD);
    await_script(node, "holder");
    node_expect(node, "1", "EVAL %s 1 b", "return 1");
    end_script(node, "holder");
}

static struct client *start_script(
    struct node *node, const char *code, const char *key, const char *name)
{
    struct client *client = open_client(node);
    send(client, "EVAL %s 1 %s %s", code, key, name);
    await_script(node, name);
    return client;
}

Test(script_order, a_blocked_client_keeps_later_scripts_from_all_its_slots)
{
    struct node *node = node_start("%s", config);
    struct client *waiter = open_client(node), *later = open_client(node);
    send(waiter, "BLPOP a b c 0");
    node_wait_blocked(node, 1);
    struct client *scripts[] = { start_script(node, HOLD, "b", "b"),
        start_script(node, HOLD, "c", "c") };
    node_expect(node, "1", "RPUSH a job");
    end_script(node, "b"); /* its slot has the lower number */
    client_expect_next(scripts[0], "(nil)");
    await_requests(node);
    send(later, "EVAL %s 1 b later", HOLD);
    await_requests(node);
    end_script(node, "c");
    client_expect_next(waiter, "[a, job]");
    end_script(node, "later");
}

Test(script_order, the_short_scripts_of_a_pipeline_wait_only_once)
{
    struct node *node = node_start("%s", config);
    struct client *pipeline = open_client(node), *later = open_client(node);
    start_script(node, HOLD, "k", "first");
    cr_assert(client_queue(pipeline, "GET k"));
    send(pipeline, "EVAL %s 1 k", "return 1");
    await_requests(node);
    send(later, "EVAL %s 1 k later", HOLD);
    await_requests(node);
    end_script(node, "first");
    client_expect_next(pipeline, "(nil)");
    client_expect_next(pipeline, "1");
    end_script(node, "later");
}

Test(script_order, the_transactions_of_a_pipeline_wait_only_once_and_only_in_exec)
{
    struct node *node = node_start("%s", config);
    struct client *client = open_client(node), *later = open_client(node);
    start_script(node, HOLD, "k", "first");
    start_script(node, HOLD, "b", "second");
    client_expect(client, "OK", "MULTI");
    client_expect(client, "QUEUED", "KEYS *");
    client_expect(client, "OK", "DISCARD");
    client_expect(client, "OK", "MULTI");
    client_expect(client, "QUEUED", "MSET other 1 k 1");
    client_expect(client, "QUEUED", "INCR k");
    cr_assert(client_queue(client, "EXEC") && client_queue(client, "GET b"));
    cr_assert(client_queue(client, "MULTI") && client_queue(client, "INCR k"));
    send(client, "EXEC");
    await_requests(node);
    send(later, "EVAL %s 1 k later", HOLD);
    await_requests(node);
    end_script(node, "first");
    client_expect_next(client, "[OK, 2]");
    await_requests(node);
    end_script(node, "second");
    client_expect_next(client, "(nil)");
    client_expect_next(client, "OK");
    client_expect_next(client, "QUEUED");
    client_expect_next(client, "[3]");
    end_script(node, "later");
}

/* The writer waits for the end of b's migration, and the reader, which holds a, for the writer. */
Test(script_order, migrate_ends_the_keys_of_free_slots_while_a_script_holds_another)
{
    struct node *node = node_start("%s", config), *target = node_start("");
    struct client *migrate = open_client(node), *writer = open_client(node),
                  *reader = open_client(node);
    node_expect(node, "OK", "MSET a 1 b 1");
    node_expect(target, "OK", "CLIENT PAUSE 600000 WRITE");
    send(migrate, "MIGRATE 127.0.0.1 %d %s 0 600000 KEYS a b", node_port(target), "");
    await_requests(node);
    send(writer, "EVAL %s 1 c",
        "redis.call('incr', 'c') redis.log(redis.LOG_WARNING, 'writer runs') return "
        "redis.call('get', 'b')");
    await_script(node, "writer");
    client_expect(reader, "OK", "MULTI");
    client_expect(reader, "QUEUED", "EVAL_RO %s 1 a",
        "redis.log(redis.LOG_WARNING, 'reader runs') return redis.call('get', 'c')");
    send(reader, "EXEC");
    await_script(node, "reader");
    node_expect(target, "OK", "CLIENT UNPAUSE");
    client_expect_next(writer, "(nil)");
    client_expect_next(reader, "[1]");
    client_expect_next(migrate, "OK");
    node_expect(target, "2", "DBSIZE");
}

Test(script_order, script_kill_spares_later_scripts)
{
    struct node *node = node_start("%s", config);
    struct client *runaway = start_script(node, HOLD, "a", "runaway");
    wait_until(20000, strstr(node_text(node, "FUNCTION KILL"), "BUSY Redis") != NULL);
    struct client *healthy = start_script(node, HOLD, "b", "healthy");
    await_requests(node);
    node_expect(node, "OK", "SCRIPT KILL");
    client_expect_next(runaway, "-ERR Script killed*");
    end_script(node, "healthy");
    client_expect_next(healthy, "(nil)");
}

Test(script_order, a_subscriber_gets_the_message_of_its_own_script_after_earlier_ones)
{
    struct node *node = node_start("%s", config);
    struct raw *client = raw_open(node_port(node));
    cr_assert(raw_send_text(client,
        "HELLO 3\r\nSUBSCRIBE news\r\n"
        "EVAL \"" HOLD "redis.call('publish', 'news', 'second')\" 0 publisher\r\n"));
    await_script(node, "publisher");
    node_expect(node, "1", "PUBLISH news first");
    end_script(node, "publisher");
    for (int i = 0; i < 3; i++)
        cr_assert_not_null(raw_read_reply(client, 20000).data);
    cr_expect_not_null(strstr(raw_escape(raw_read_reply(client, 20000)), "first"));
    cr_expect_not_null(strstr(raw_escape(raw_read_reply(client, 20000)), "second"));
    raw_close(client);
}

Test(script_order, unpause_cancels_a_pause_that_waits_for_a_script)
{
    struct node *node = node_start("%s", config);
    struct client *script = start_script(node, "redis.call('set', 'k', 1)" HOLD, "k", "writer");
    struct client *pauser = open_client(node);
    send(pauser, "CLIENT PAUSE 600000 WRITE");
    await_requests(node);
    node_expect(node, "OK", "CLIENT UNPAUSE");
    client_expect_next(pauser, "OK");
    end_script(node, "writer");
    client_expect_next(script, "(nil)");
    node_expect(node, "2", "EVAL %s 1 k", "return redis.call('incr', 'k')");
}

Test(script_order, waiters_are_served_in_order_after_their_destination_has_migrated)
{
    struct node *node = node_start("%s", config), *target = node_start("");
    struct client *waiters[3], *mover = open_client(node);
    node_expect(node, "1", "RPUSH k old");
    for (int i = 0; i < 3; i++) {
        waiters[i] = open_client(node);
        send(waiters[i], i < 2 ? "BLMOVE q k LEFT LEFT 0" : "BLPOP q 0");
        node_wait_blocked(node, i + 1);
    }
    node_pause(target);
    send(mover, "MIGRATE 127.0.0.1 %d k 0 60000", node_port(target));
    await_requests(node);
    node_expect(node, "3", "RPUSH q first second third");
    node_resume(target);
    client_expect_next(mover, "OK");
    client_expect_next(waiters[0], "first");
    client_expect_next(waiters[1], "second");
    client_expect_next(waiters[2], "[q, third]");
}

Test(script_order, a_script_replaces_an_expired_key_during_a_shutdown)
{
    struct node *node = node_start("%senable-debug-command yes\nshutdown-timeout 600\n", config);
    struct node *replica = node_start_replica(node, "");
    wait_until(20000, node_in_sync(replica, node));
    node_pause(replica);
    node_expect(node, "OK", "DEBUG SET-ACTIVE-EXPIRE 0");
    node_expect(node, "OK", "SET {k}old 5 PX 1");
    node_expect(node, "OK", "DEBUG SLEEP 0.01");
    struct client *script = start_script(node,
        "redis.call('set', 'k', 1)" HOLD
        "redis.call('incr', '{k}old') return redis.call('get', '{k}old')",
        "k", "writer");
    struct client *admin = open_client(node);
    send(admin, "SHUTDOWN NOSAVE");
    wait_until(20000, node_log_has(node, "Shutting down"));
    end_script(node, "writer");
    client_expect_next(script, "1");
    node_expect(node, "OK", "SHUTDOWN ABORT");
    node_expect(node, "2", "DBSIZE");
    node_resume(replica);
}

Test(script_order, a_script_in_a_transaction_does_not_keep_a_replica_from_being_promoted)
{
    struct node *primary = node_start(""), *replica = node_start_replica(primary, "%s", config);
    wait_until(20000, node_in_sync(replica, primary));
    struct client *client = open_client(replica);
    client_expect(client, "OK", "MULTI");
    client_expect(client, "QUEUED", "EVAL %s 1 k reader", HOLD);
    send(client, "EXEC");
    await_script(replica, "reader");
    node_expect(replica, "OK", "REPLICAOF NO ONE");
    client_expect_next(client, "[-ERR Script killed*");
}

Test(script_order, a_pipeline_waits_only_once_for_each_slot)
{
    struct node *node = node_start("%s", config);
    struct client *pipeline = open_client(node), *later = open_client(node);
    struct client *first = start_script(node, HOLD, "a", "a");
    start_script(node, HOLD, "b", "b");
    cr_assert(client_queue(pipeline, "INCR a") && client_queue(pipeline, "INCR b"));
    send(pipeline, "INCR a");
    await_requests(node);
    send(later, "EVAL %s 1 a later", HOLD);
    await_requests(node);
    end_script(node, "a");
    client_expect_next(first, "(nil)");
    client_expect_next(pipeline, "1");
    node_expect(node, "1", "GET a");
    end_script(node, "b");
    client_expect_next(pipeline, "1");
    client_expect_next(pipeline, "2");
    end_script(node, "later");
    client_expect_next(later, "(nil)");
}

Test(script_order, a_client_that_has_gone_does_not_hold_up_the_next_blocked_client)
{
    struct node *node = node_start("%s", config);
    struct client *gone = open_client(node), *waiter = open_client(node);
    send(gone, "BLPOP queue other 0");
    node_wait_blocked(node, 1);
    send(waiter, "BLPOP queue 0");
    node_wait_blocked(node, 2);
    start_script(node, HOLD, "other", "other");
    int64_t clients = node_info_number(node, "connected_clients");
    client_close(gone);
    wait_until(20000, node_info_number(node, "connected_clients") < clients);
    node_expect(node, "1", "RPUSH queue job");
    client_expect_next(waiter, "[queue, job]");
    node_expect(node, "1", "EVAL %s 1 queue", "return 1");
    end_script(node, "other");
}

/* The replica can't acknowledge the script's write until after the script. */
Test(script_order, the_timeout_of_failover_begins_after_a_writing_script, LONG_TEST)
{
    struct node *node = node_start("%s", config);
    struct node *replica = node_start_replica(node, "");
    wait_until(20000, node_in_sync(replica, node));
    struct client *script = start_script(node, "redis.call('set', 'k', 1)" HOLD, "k", "writer");
    node_expect(node, "OK", "FAILOVER TIMEOUT 1000");
    int64_t asked_us = node_info_number(node, "server_time_usec");
    wait_until(20000, node_info_number(node, "server_time_usec") - asked_us > 1000 * 1000);
    node_pause(replica);
    int64_t before_us = node_info_number(node, "server_time_usec");
    end_script(node, "writer");
    client_expect_next(script, "(nil)");
    wait_until(20000, node_log_has(node, "Failover cancelled"));
    cr_expect_gt(node_info_number(node, "server_time_usec") - before_us, 900 * 1000);
    node_resume(replica);
}
