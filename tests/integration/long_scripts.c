/* What long scripts must not do to the rest of the server: to clients that wait or leave, and to
 * whatever needs a moment without commands. */
#include "tests/support/choice.h"
#include "tests/support/cluster.h"
#include "tests/support/scratch.h"
#include "tests/support/wait.h"
#include <dirent.h>
#include <stdio.h>
#include <string.h>

TestSuite(long_scripts, .init = nodes_begin, .fini = nodes_end, .timeout = 120);

enum { CLIENTS = 12, LIMIT_MS = 60000 };

/* Lua code that takes this many ms. */
#define TAKE(ms)                                                                                   \
    "local function ms() local t = redis.call('time') return t[1] * 1000 + t[2] / 1000 end "       \
    "local e = ms() + " #ms " repeat until ms() > e "

/* Sends a command and does not wait for the reply. */
#define send(client, ...) cr_assert(client_queue((client), __VA_ARGS__) && client_flush(client))

static struct client *open_client(struct node *node)
{
    struct client *client = client_open(node_port(node));
    client_set_timeout(client, LIMIT_MS);
    client_expect(client, "PONG", "PING");
    return client;
}

static void open_clients(struct node *node, struct client **clients)
{
    for (int i = 0; i < CLIENTS; i++)
        clients[i] = open_client(node);
}

static void close_clients(struct client **clients)
{
    for (int i = 0; i < CLIENTS; i++)
        client_close(clients[i]);
}

static int count_descriptors(struct node *node)
{
    int count = 0;
    DIR *folder = opendir(scratch_printf("/proc/%d/fd", (int)node_pid(node)));
    while (folder && readdir(folder))
        count++;
    closedir(folder);
    return count;
}

/* A script holds the key until it is killed. Returns when SCRIPT KILL would find it. */
static struct client *hold_key(struct node *node, const char *key)
{
    static int number;
    struct client *holder = open_client(node);
    send(holder, "EVAL %s 1 %s %d",
        "redis.log(redis.LOG_WARNING, 'script ' .. ARGV[1] .. ' runs') while true do end", key,
        ++number);
    wait_until(10000, node_log_has(node, scratch_printf("script %d runs", number)));
    wait_until(10000, strstr(node_text(node, "FUNCTION KILL"), "-BUSY"));
    return holder;
}

static void let_go(struct node *node, struct client *holder)
{
    node_expect(node, "OK", "SCRIPT KILL");
    client_expect_next(holder, "-ERR Script killed*");
    client_close(holder);
}

/* Their connections close while a script holds the list, and others push before it has ended. */
Test(long_scripts, elements_are_not_given_to_clients_that_have_gone)
{
    struct node *node = node_start("busy-reply-threshold 60000\n");
    struct client *waiting[CLIENTS], *others[CLIENTS];
    for (int round = 0; round < 5; round++) {
        open_clients(node, waiting);
        open_clients(node, others);
        for (int i = 0; i < CLIENTS; i++)
            send(waiting[i], "%s list 0", i % 2 ? "BLPOP" : "BRPOP");
        node_wait_blocked(node, CLIENTS);
        struct client *holder = hold_key(node, "list");
        close_clients(waiting);
        wait_until(10000, node_info_number(node, "connected_clients") == CLIENTS + 2);
        for (int i = 0; i < CLIENTS; i++)
            send(others[i], "RPUSH list x");
        node_wait_blocked(node, CLIENTS);
        let_go(node, holder);
        for (int i = 0; i < CLIENTS; i++)
            client_expect_success(others[i], 1);
        node_expect(node, scratch_printf("%d", CLIENTS), "LLEN list");
        node_expect(node, "1", "DEL list");
        close_clients(others);
    }
}

/* The same while scripts push, and the freed memory is reused. */
Test(long_scripts, waiting_clients_may_leave_while_scripts_push)
{
    struct node *node = node_start("io-threads 2\n");
    enum { SCRIPTS = 20 };
    struct client *pusher = open_client(node), *waiting[CLIENTS];
    for (int round = 0; round < 4; round++) {
        open_clients(node, waiting);
        for (int i = 0; i < CLIENTS; i++)
            send(waiting[i], "BLPOP list 0");
        for (int i = 0; i < SCRIPTS; i++)
            cr_assert(client_queue(
                pusher, "EVAL %s 1 list", "redis.call('rpush', KEYS[1], 'x') " TAKE(5) "return 1"));
        cr_assert(client_flush(pusher));
        client_expect_next(pusher, "1");
        close_clients(waiting);
        for (int i = 0; i < 200; i++)
            node_expect(node, "OK", "SET s:%d %s", i, scratch_printf("%0*d", 300 + i, 0));
        client_expect_success(pusher, SCRIPTS - 1);
    }
    client_close(pusher);
}

/* Subscriptions, tracking, waits and descriptors: nothing of these clients is left, although a
 * script is running in their worker, and one of them has sent it. */
Test(long_scripts, clients_leave_everything_at_once)
{
    struct node *node = node_start("io-threads 1\nbusy-reply-threshold 20\n");
    struct client *clients[CLIENTS], *own = open_client(node);
    node_expect(node, "OK", "SET key v");
    int descriptors = count_descriptors(node);
    open_clients(node, clients);
    for (int i = 0; i < CLIENTS; i++)
        client_expect(clients[i], "OK", "WATCH key");
    client_expect(clients[0], "[subscribe, news, 1]", "SUBSCRIBE news");
    client_expect(clients[1], "[psubscribe, n*, 1]", "PSUBSCRIBE n*");
    client_expect(clients[2], "OK", "MONITOR");
    int64_t id = client_integer(clients[4], "CLIENT ID");
    client_expect(clients[3], "OK", "CLIENT TRACKING on REDIRECT %lld BCAST", (long long)id);
    send(clients[4], "WAIT 1 0");
    send(clients[5], "BLPOP key2 0");
    send(clients[6], "XREAD BLOCK 0 STREAMS key2 $");
    send(clients[7], "EVAL %s 1 key", "while true do end");
    wait_until(10000, strncmp(node_text(node, "GET key"), "-BUSY", 5) == 0);
    send(clients[8], "PSUBSCRIBE *");
    close_clients(clients);
    wait_until(10000, count_descriptors(node) == descriptors);
    client_expect(own, "0", "PUBLISH news text");
    client_expect(own, "0", "PUBSUB NUMPAT");
    cr_expect_eq(node_info_number(node, "tracking_clients"), 0);
    wait_until(10000, node_info_number(node, "blocked_clients") == 0);
    cr_expect_eq(node_info_number(node, "connected_clients"), 2);
    client_expect(own, "OK", "SCRIPT KILL");
    wait_until(10000, strcmp(node_text(node, "GET key"), "v") == 0);
    client_close(own);
}

/* The node stops reading when 1 MB is waiting. */
Test(long_scripts, a_client_leaves_although_it_is_not_read)
{
    struct node *node = node_start("busy-reply-threshold 60000\n");
    struct client *holder = hold_key(node, "key"), *leaving = open_client(node);
    cr_assert(client_queue(leaving, "SET key first"));
    send(leaving, "SET key %s", scratch_printf("%0*d", 1024 * 1024 + 1024, 0));
    node_wait_blocked(node, 1);
    client_close(leaving);
    wait_until(10000, node_info_number(node, "connected_clients") == 2);
    let_go(node, holder);
    node_expect(node, "0", "EXISTS key");
}

/* Half of them are served by the other worker, and some run scripts themselves. */
Test(long_scripts, a_slot_is_given_in_the_order_of_asking)
{
    struct node *node = node_start("io-threads 2\nbusy-reply-threshold 60000\n");
    struct client *clients[CLIENTS];
    open_clients(node, clients);
    for (int round = 0; round < 3; round++) {
        struct client *holder = hold_key(node, "list");
        for (int i = 0; i < CLIENTS; i++) {
            if (i % 3 == 0)
                send(clients[i], "EVAL %s 1 list %d",
                    "redis.call('rpush', KEYS[1], ARGV[1])" TAKE(5), i);
            else
                send(clients[i], "RPUSH list %d", i);
            wait_until(10000, node_info_number(node, "blocked_clients") == i + 1);
        }
        let_go(node, holder);
        for (int i = 0; i < CLIENTS; i++)
            client_expect_success(clients[i], 1);
        for (int i = 0; i < CLIENTS; i++)
            node_expect(node, scratch_printf("%d", i), "LINDEX list %d", i);
        node_expect(node, "1", "DEL list");
    }
    close_clients(clients);
}

/* A worker has a limit for scripts that are under way; the others wait. */
Test(long_scripts, all_of_many_scripts_run)
{
    enum { MANY = 150 };
    struct node *node = node_start("io-threads 1\nbusy-reply-threshold 60000\n");
    struct client *clients[MANY];
    for (int i = 0; i < MANY; i++) {
        clients[i] = open_client(node);
        send(clients[i], "EVAL %s 1 k%d", TAKE(20) "return redis.call('incr', KEYS[1])", i);
    }
    for (int i = 0; i < MANY; i++) {
        client_expect_next(clients[i], "1");
        client_close(clients[i]);
    }
}

/* Each client has scripts for `count` times 50 ms in its pipeline. */
static void begin_scripts(struct node *node, struct client **clients, int count)
{
    open_clients(node, clients);
    for (int i = 0; i < CLIENTS; i++) {
        for (int k = 0; k < count; k++)
            cr_assert(client_queue(
                clients[i], "EVAL %s 1 k%d", "redis.call('incr', KEYS[1])" TAKE(50) "return 1", i));
        cr_assert(client_flush(clients[i]));
    }
    client_expect_next(clients[0], "1");
}

/* Without a queue, there would hardly ever be a moment without scripts that have written. */
Test(long_scripts, others_find_a_moment_without_scripts, VARIANT_TEST)
{
    struct node *node = node_start("io-threads 2\nbusy-reply-threshold 60000\n");
    struct client *clients[CLIENTS], *other = open_client(node);
    begin_scripts(node, clients, 400);
    client_expect(other, "Background saving started", "BGSAVE");
    wait_until(LIMIT_MS, node_info_number(node, "rdb_bgsave_in_progress") == 0);
    client_expect(other, "OK", "CLIENT PAUSE 1 WRITE");
    client_expect(other, "OK", "CLIENT PAUSE 1 ALL");
    cr_expect_gt(client_integer(other, "DBSIZE"), 0);
    client_expect(other, "[*", "KEYS *");
    struct node *replica = node_start_replica(node, "");
    wait_until(LIMIT_MS, node_info_is(replica, "master_link_status", "up"));
    client_expect(other, "OK", "FLUSHALL");
    client_expect(other, "OK", "REPLICAOF 127.0.0.1 1");
    client_expect(other, "OK", "REPLICAOF NO ONE");
    cr_expect_not_null(client_next_reply(clients[1]), "the scripts should still go on");
    client_close(other);
    close_clients(clients);
}

/* A change of role waits for a script that cannot be undone, but not for one that only reads, nor
 * for a client that waits for both. */
static void check_role_change(const char *first_step, int key_count)
{
    struct node *node = node_start("io-threads 1\nbusy-reply-threshold 60000\n");
    struct client *reader = hold_key(node, "read"), *writer = open_client(node);
    struct client *lister = open_client(node), *changer = open_client(node);
    send(writer, "EVAL %s %d key",
        scratch_printf("%s redis.log(redis.LOG_WARNING, 'it writes') "
                       "repeat until redis.call('pubsub', 'numpat') > 0",
            first_step),
        key_count);
    wait_until(10000, node_log_has(node, "it writes"));
    if (key_count > 0) {
        send(lister, "KEYS *");
        node_wait_blocked(node, 1);
    }
    send(changer, "REPLICAOF 127.0.0.1 1");
    node_wait_blocked(node, key_count + 1);
    struct client *subscriber = open_client(node);
    client_expect(subscriber, "*", "PSUBSCRIBE end");
    client_expect_next(writer, "(nil)");
    client_expect_next(changer, "OK");
    let_go(node, reader);
    client_close(subscriber);
    client_close(changer);
    client_close(lister);
    client_close(writer);
}

Test(long_scripts, a_change_of_role_waits_for_no_script_that_only_reads)
{
    check_role_change("redis.call('incr', KEYS[1])", 1);
    check_role_change("redis.call('publish', 'news', 'text')", 0);
}

/* Nothing that was acknowledged is lost, although an RDB file is all that there is. */
Test(long_scripts, sigterm_ends_a_node_under_scripts)
{
    struct node *node = node_start("save 3600 1\nbusy-reply-threshold 60000\n");
    struct client *clients[CLIENTS];
    int done[CLIENTS] = { 1 };
    begin_scripts(node, clients, 400);
    cr_expect_eq(node_stop(node), 0);
    for (int i = 0; i < CLIENTS; i++)
        for (redisReply *reply; (reply = client_next_reply(clients[i])); freeReplyObject(reply))
            done[i] += reply->type == REDIS_REPLY_INTEGER;
    node_restart(node);
    for (int i = 0; i < CLIENTS; i++)
        if (done[i] > 0)
            cr_expect_geq(node_integer(node, "GET k%d", i), done[i], "client %d", i);
    close_clients(clients);
}

/* CLUSTER LINKS gets its reply from another thread, and the other commands run after that. Then a
 * script may hold one of their slots. */
Test(long_scripts, transactions_with_late_replies_go_on)
{
    struct node *node = node_start_owner("io-threads 1\nenable-debug-command yes\n");
    struct client *client = open_client(node), *other = open_client(node);
    node_expect(node, "OK", "SET k v");
    for (int i = 0; i < test_amount(40, 10); i++) {
        cr_assert(client_queue(client, "MULTI") && client_queue(client, "CLUSTER LINKS") &&
                  client_queue(
                      client, i % 2 ? "DEBUG DIGEST" : "CLUSTER SLOT-STATS SLOTSRANGE 0 16383") &&
                  client_queue(client, "EXEC") && client_flush(client));
        client_expect(other, "1", "EVAL %s 1 k", TAKE(5) "return 1");
        client_expect_success(client, 4);
    }
    client_close(client);
    client_close(other);
}

/* Neither can be run again later. So a pause of writes has to wait for their end, as a failover
 * relies on it, and nothing may be written during the pause. */
static void check_pause(const char *multi, const char *before)
{
    struct node *node = node_start("io-threads 1\n");
    struct client *client = open_client(node);
    cr_assert(client_queue(client, multi) &&
              client_queue(client, "EVAL %s 1 key",
                  scratch_printf("%s %s", before,
                      "redis.log(redis.LOG_WARNING, 'it runs') " TAKE(
                          400) "redis.call('incr', KEYS[1])")) &&
              client_queue(client, strcmp(multi, "MULTI") == 0 ? "EXEC" : "PING") &&
              client_flush(client));
    wait_until(10000, node_log_has(node, "it runs"));
    node_expect(node, "OK", "CLIENT PAUSE 60000 WRITE");
    node_expect(node, "1", "GET key");
    client_expect_success(client, 3);
    client_close(client);
}

Test(long_scripts, pauses_wait_for_transactions_with_scripts)
{
    check_pause("MULTI", "");
}

Test(long_scripts, pauses_wait_for_scripts_that_have_published)
{
    check_pause("PING", "redis.call('publish', 'news', 'text')");
}

/* The pause begins after the script, so the write comes at least its length after the script's last
 * step. */
Test(long_scripts, a_pause_that_waits_for_a_script_has_its_full_length)
{
    static const char now[] =
        "local t = redis.call('time') "
        "return redis.call('set', KEYS[1], t[1] * 1000 + math.floor(t[2] / 1000))";
    struct node *node = node_start("io-threads 1\n");
    struct client *client = open_client(node);
    send(client, "EVAL %s 1 before",
        scratch_printf("redis.call('del', KEYS[1]) redis.log(redis.LOG_WARNING, 'it runs') %s%s",
            TAKE(200), now));
    wait_until(10000, node_log_has(node, "it runs"));
    node_expect(node, "OK", "CLIENT PAUSE 300 WRITE");
    node_expect(node, "OK", "EVAL %s 1 after", now);
    cr_expect_geq(node_integer(node, "GET after") - node_integer(node, "GET before"), 299);
    client_close(client);
}

/* It only reads until the pause has begun. What it publishes then could not be undone. */
Test(long_scripts, scripts_publish_and_write_nothing_during_a_pause)
{
    struct node *node = node_start("io-threads 1\n");
    struct client *client = open_client(node);
    send(client, "EVAL %s 1 key",
        "redis.log(redis.LOG_WARNING, 'it runs') repeat until redis.call('pubsub', 'numpat') > 0 "
        "redis.call('publish', 'news', 'text') return redis.call('incr', KEYS[1])");
    wait_until(10000, node_log_has(node, "it runs"));
    node_expect(node, "OK", "CLIENT PAUSE 600000 WRITE");
    client_expect(open_client(node), "*", "PSUBSCRIBE end");
    wait_until(
        10000, node_integer(node, "EXISTS key") || node_info_number(node, "blocked_clients") == 1);
    node_expect(node, "(nil)", "GET key");
    node_expect(node, "OK", "CLIENT UNPAUSE");
    client_expect_next(client, "1");
    client_close(client);
}

/* Whatever becomes of the node in the meantime. */
static void check_finish(const char *multi, const char *first, const char *last)
{
    struct node *node = node_start("io-threads 1\n");
    struct client *client = open_client(node);
    cr_assert(client_queue(client, multi) && client_queue(client, "INCR key") &&
              client_queue(client, "EVAL %s 1 key",
                  scratch_printf("%s redis.log(redis.LOG_WARNING, 'it runs') " TAKE(
                                     400) "redis.call('incr', KEYS[1])",
                      first)) &&
              client_queue(client, last) && client_queue(client, "PING") && client_flush(client));
    wait_until(10000, node_log_has(node, "it runs"));
    node_expect(node, "OK", "CONFIG SET min-replicas-to-write 1");
    node_expect(node, "-NOREPLICAS*", "SET other 1");
    for (int i = 0; i < 5; i++)
        client_expect_next(client, "*");
    node_expect(node, strcmp(multi, "MULTI") == 0 ? "2" : "3", "GET key");
    client_close(client);
}

Test(long_scripts, scripts_finish_what_they_have_begun_to_write)
{
    check_finish("PING", "redis.call('incr', KEYS[1])", "PING");
}

Test(long_scripts, transactions_with_scripts_are_done_as_a_whole)
{
    check_finish("MULTI", "local n = 1", "EXEC");
}

/* Lua code that waits until a client subscribes to a pattern. */
#define UNTIL_PSUBSCRIBE "repeat until redis.call('pubsub', 'numpat') > 0"

/* Begins a transaction of a script, which runs the code `wait` before it writes, and another
 * write. */
static struct client *begin_transaction(struct node *node, const char *wait)
{
    struct client *client = open_client(node);
    const char *script = scratch_printf(
        "redis.log(redis.LOG_WARNING, 'it runs') %s return redis.call('incr', KEYS[1])", wait);
    cr_assert(client_queue(client, "MULTI") && client_queue(client, "EVAL %s 1 {t}a", script) &&
              client_queue(client, "INCR {t}b"));
    send(client, "EXEC");
    wait_until(10000, node_log_has(node, "it runs"));
    return client;
}

Test(long_scripts, transactions_write_all_or_nothing_when_writes_are_refused)
{
    struct node *node = node_start("io-threads 1\n");
    struct client *client = begin_transaction(node, UNTIL_PSUBSCRIBE);
    node_expect(node, "OK", "CONFIG SET min-replicas-to-write 1 maxmemory 1");
    node_expect(node, "-OOM*", "SET other 1");
    client_expect(open_client(node), "[psubscribe*", "PSUBSCRIBE end");
    client_expect_success(client, 3);
    client_expect_next(client, "[1, 1]");
    client_close(client);
}

Test(long_scripts, transactions_write_all_or_nothing_when_the_cluster_fails)
{
    struct node *node = node_start_owner("io-threads 1\n");
    struct client *client = begin_transaction(node, UNTIL_PSUBSCRIBE);
    node_expect(node, "OK", "CLUSTER DELSLOTS 0");
    client_expect(open_client(node), "[psubscribe*", "PSUBSCRIBE end");
    client_expect_success(client, 3);
    client_expect_next(client, "[1, 1]");
    client_close(client);
}

#define LIBRARY(result)                                                                            \
    "#!lua name=l\nredis.register_function('f', function() return " #result " end)"

/* Another client changes scripts or functions while a transaction runs that is going to call some.
 * The transaction must find those that were there when it began. */
static void check_change(struct node *node, const char *change, const char *data, size_t len)
{
    struct client *client = open_client(node), *other = open_client(node);
    client_expect(client, "l", "FUNCTION LOAD REPLACE %s", LIBRARY(1));
    const char *sha = scratch_printf("%s", client_text(client, "SCRIPT LOAD %s", "return 7"));
    cr_assert(client_queue(client, "MULTI") &&
              client_queue(client, "EVAL %s 0 %s",
                  "redis.log(redis.LOG_WARNING, 'before ' .. ARGV[1])" TAKE(200), change) &&
              client_queue(client, "EVALSHA %s 0", sha) && client_queue(client, "FCALL f 0"));
    send(client, "EXEC");
    wait_until(10000, node_log_has(node, scratch_printf("before %s", change)));
    send(other, change, data, len);
    client_expect_success(client, 4);
    client_expect_next(client, "[(nil), 7, 1]");
    client_expect_success(other, 1);
    client_close(client);
    client_close(other);
}

Test(long_scripts, transactions_find_the_same_scripts_from_start_to_end, VARIANT_TEST)
{
    struct node *node = node_start("io-threads 2\n");
    redisReply *none = client_command(node_client(node), "FUNCTION DUMP");
    check_change(node, "SCRIPT FLUSH", NULL, 0);
    check_change(node, "FUNCTION FLUSH", NULL, 0);
    check_change(node, "FUNCTION DELETE l", NULL, 0);
    check_change(node, "FUNCTION LOAD REPLACE %b", LIBRARY(2), strlen(LIBRARY(2)));
    check_change(node, "FUNCTION RESTORE %b FLUSH", none->str, none->len);
    freeReplyObject(none);
}

/* The transaction is written to the journal at its end, and so must be what comes after it. */
Test(long_scripts, replicas_change_functions_in_the_same_order)
{
    struct node *node = node_start("io-threads 2\n"), *replica = node_start_replica(node, "");
    struct client *client = open_client(node);
    wait_until(10000, node_in_sync(replica, node));
    cr_assert(
        client_queue(client, "MULTI") && client_queue(client, "FUNCTION LOAD %s", LIBRARY(1)) &&
        client_queue(client, "EVAL %s 0", "redis.log(redis.LOG_WARNING, 'it runs')" TAKE(200)));
    send(client, "EXEC");
    wait_until(10000, node_log_has(node, "it runs"));
    node_expect(node, "OK", "FUNCTION DELETE l");
    client_expect_success(client, 4);
    node_expect(node, "[]", "FUNCTION LIST");
    wait_until(10000, node_in_sync(replica, node));
    node_expect(replica, "[]", "FUNCTION LIST");
    cr_expect_eq(node_info_number(node, "sync_full"), 1, "a command failed on the replica");
    client_close(client);
}

/* Other scripts that only read are ended after shutdown-timeout. */
Test(long_scripts, transactions_write_all_or_nothing_at_a_shutdown)
{
    struct node *node = node_start("io-threads 1\nappendonly yes\nshutdown-timeout 0\n");
    struct client *client = begin_transaction(node, TAKE(1000));
    cr_expect_eq(node_stop(node), 0);
    node_restart(node);
    node_expect(node, "[1, 1]", "MGET {t}a {t}b");
    client_close(client);
}

/* The node gets a slot while a script runs that has already been refused a key in it. If the script
 * could use the key now, it would be refused again when the slot leaves, and end half done. */
Test(long_scripts, a_script_finds_the_same_slots_from_start_to_end)
{
    struct node *node = node_start_owner("io-threads 1\ncluster-require-full-coverage no\n");
    int slot = (int)node_integer(node, "CLUSTER KEYSLOT key");
    struct client *client = open_client(node);
    node_expect(node, "OK", "CLUSTER DELSLOTS %d", slot);
    node_expect(node, "-CLUSTERDOWN Hash slot not served", "GET key");
    send(client, "EVAL %s 0",
        "local function refused() return type(redis.pcall('get', 'key')) == 'table' end "
        "if refused() then redis.log(redis.LOG_WARNING, 'refused') end while refused() do end");
    wait_until(10000, node_log_has(node, "refused"));
    node_expect(node, "OK", "CLUSTER ADDSLOTS %d", slot);
    let_go(node, client);
    node_expect(node, "(nil)", "GET key");
}

/* It has not read all replies, and its transaction has others in their place. Once per second the
 * node looks at clients that are slow. */
Test(long_scripts, a_slow_client_may_run_a_script_in_a_transaction, VARIANT_TEST)
{
    struct node *node = node_start("io-threads 1\n");
    struct client *client = open_client(node);
    node_expect(node, "OK", "SET large %s", scratch_printf("%0*d", 10000000, 0));
    node_expect(node, "OK", "SET small %s", scratch_printf("%0*d", 20000, 0));
    send(client, "GET small");
    send(client, "GET large");
    wait_until(10000, strstr(node_text(node, "CLIENT LIST"), "oll=1 ") != NULL);
    cr_assert(
        client_queue(client, "MULTI") &&
        client_queue(client, "EVAL %s 0", "redis.log(redis.LOG_WARNING, 'it runs')" TAKE(1500)) &&
        client_queue(client, "CLIENT LIST") && client_queue(client, "EXEC") &&
        client_flush(client));
    wait_until(10000, node_log_has(node, "it runs"));
    cr_expect_not_null(strstr(node_text(node, "CLIENT LIST"), "oll=1 "));
    client_expect_success(client, 6);
    client_close(client);
}

/* From the second one on, the functions of a slow transaction are listed at once. */
Test(long_scripts, functions_have_their_names_from_the_start, VARIANT_TEST)
{
    enum { CALLS = 50 };
    struct node *node = node_start("io-threads 2\n");
    struct client *client = open_client(node);
    node_expect(node, "lib", "FUNCTION LOAD %s",
        "#!lua name=lib\n redis.register_function('short', function() " TAKE(
            5) " return 1 end) "
               "redis.register_function('endless', function() while true do end end)");
    cr_assert(client_queue(client, "MULTI"));
    for (int i = 0; i < CALLS; i++)
        cr_assert(client_queue(client, "FCALL SHORT 0"));
    cr_assert(client_queue(client, "FCALL endless 0"));
    send(client, "EXEC");
    const char *name = "";
    while (strncmp(name, "endless,", 8) != 0) {
        name = strstr(node_text(node, "FUNCTION STATS"), "name, ");
        name = name ? name + 6 : "";
        cr_assert(!*name || strncmp(name, "short,", 6) == 0 || *name == 'e', "%.20s", name);
    }
    wait_until(20000, strcmp(node_text(node, "FUNCTION KILL"), "OK") == 0);
    client_expect_success(client, 1 + CALLS + 2);
    client_close(client);
}

/* A Lua state runs the code of a library when it first calls one of its functions. With one worker,
 * FUNCTION STATS can see the call only if it is suspended meanwhile: the function is short. */
Test(long_scripts, clients_are_served_while_a_call_loads_its_library)
{
    struct node *node = node_start("io-threads 1\n");
    struct client *client = open_client(node);
    const char *library = "#!lua name=slow\nfor i = 1, 1000000 do end "
                          "redis.register_function('short', function() return 1 end)";
    bool seen = false;
    for (int64_t deadline = wait_deadline(20000); !seen && wait_pause(deadline);) {
        if (strcmp(client_text(client, "FUNCTION LOAD REPLACE %s", library), "slow") != 0)
            continue; /* a busy machine has exceeded its time limit */
        send(client, "FCALL short 1 key");
        for (int i = 0; i < 5 && !seen; i++)
            seen = strstr(node_text(node, "FUNCTION STATS"), "name, short");
        client_expect_next(client, "1");
    }
    cr_expect(seen);
    client_close(client);
}

/* The full sync replaces the key that the script reads. While the replica is loading, no client
 * could kill the script. */
Test(long_scripts, a_script_holds_up_no_full_sync)
{
    struct node *primary = node_start("repl-backlog-size 16kb\n");
    node_expect(primary, "OK", "SET key v");
    struct node *replica = node_start_replica(primary, "");
    wait_until(20000, node_in_sync(replica, primary));
    struct client *reader = hold_key(replica, "key");
    node_pause(replica); /* or it may be back before the backlog has overflowed */
    node_expect(primary, "1", "CLIENT KILL TYPE replica");
    node_expect(primary, "OK", "SET large %s", scratch_printf("%0*d", 100000, 0));
    node_resume(replica);
    client_expect_next(reader, "-ERR Script killed*");
    wait_until(20000, node_in_sync(replica, primary));
    client_close(reader);
}

/* A client's script blocks the primary's replication stream, of which there is no other copy. */
static void check_takeover(bool by_command)
{
    enum { KEYS = 500 };
    struct cluster *cluster = cluster_start(3, 1, "io-threads 1\ncluster-node-timeout 5000\n");
    struct node *primary = cluster->nodes[0], *replica = cluster->nodes[3];
    const char *key = cluster_find_key(cluster, primary);
    node_expect(primary, "OK", "SET %s v", key);
    wait_until(20000, node_in_sync(replica, primary));
    struct client *reader = open_client(replica);
    client_expect(reader, "OK", "READONLY");
    send(reader, "EVAL_RO %s 1 %s", "redis.log(redis.LOG_WARNING, 'it reads') while true do end",
        key);
    wait_until(10000, node_log_has(replica, "it reads"));
    for (int i = 0; i < KEYS; i++)
        client_queue(node_client(primary), "SET {%s}%d v", key, i);
    client_expect_success(node_client(primary), KEYS);
    int64_t offset = node_info_number(primary, "master_repl_offset");
    wait_until(10000, node_info_number(replica, "slave_read_repl_offset") >= offset);
    if (by_command) {
        node_pause(primary);
        node_expect(replica, "OK", "CLUSTER FAILOVER TAKEOVER");
    } else {
        node_kill(primary);
    }
    wait_until(30000, node_has_role(replica, "master"));
    node_expect(replica, scratch_printf("%d", KEYS + 1), "DBSIZE");
    client_close(reader);
}

Test(long_scripts, a_replica_applies_what_it_has_before_it_takes_over)
{
    check_takeover(false);
}

Test(long_scripts, a_replica_applies_what_it_has_before_it_is_promoted)
{
    check_takeover(true);
}

/* Tools take an established link after CLUSTER REPLICATE for a completed synchronization. */
Test(long_scripts, a_replica_does_not_report_the_link_to_its_previous_primary)
{
    struct cluster *cluster = cluster_start(2, 1, "io-threads 2\nrepl-diskless-sync-delay 0\n");
    struct node *old = cluster->nodes[0], *next = cluster->nodes[1],
                *replica = cluster_replica_of(cluster, old);
    wait_until(20000, node_in_sync(replica, old));
    node_expect(next, "OK", "CONFIG SET repl-diskless-sync-delay 600");
    struct client *reader = open_client(replica);
    client_expect(reader, "OK", "READONLY");
    send(reader, "EVAL %s 1 %s",
        "redis.call('publish', 'c', 'm') redis.log(redis.LOG_WARNING, 'it reads') while true do "
        "end",
        cluster_find_key(cluster, old));
    wait_until(10000, node_log_has(replica, "it reads"));
    node_expect(replica, "OK", "CLUSTER REPLICATE %s", node_id(next));
    cr_expect(node_info_is(replica, "master_link_status", "down"));
    client_close(reader);
}

/* The bus has a thread of its own, so the other nodes would not notice that a worker compares
 * strings for a minute. */
Test(long_scripts, a_node_that_serves_nobody_is_replaced, VARIANT_TEST)
{
    struct cluster *cluster = cluster_start(
        3, 1, "cluster-node-timeout 1000\nio-threads 1\nproto-max-bulk-len 1000000000000\n");
    struct node *primary = cluster->nodes[0];
    const char *key = cluster_find_key(cluster, primary);
    struct client *client = open_client(primary);
    client_expect(client, "(nil)", "EVAL %s 2 {%s}1 {%s}2",
        "redis.call('set', KEYS[1], string.rep('ab', 100000))"
        "redis.call('set', KEYS[2], string.rep('ba', 100000))",
        key, key);
    send(client, "LCS {%s}1 {%s}2 LEN", key, key);
    wait_until(30000, node_has_role(cluster->nodes[3], "master"));
    client_close(client);
    node_kill(primary);
}
