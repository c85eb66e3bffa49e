/* Many clients at once: parallel writes, transactions and WATCH. Also what one client can do to
 * others: CLIENT PAUSE and CLIENT KILL. */
#include "tests/support/cluster.h"
#include "tests/support/raw.h"
#include "tests/support/scratch.h"
#include "tests/support/wait.h"
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

TestSuite(clients, .init = nodes_begin, .fini = nodes_end, .timeout = 60);

enum { THREADS = 8, ROUNDS = 4000, BATCH = 50, MANY_KEYS = 64, TRANSFERS = 40 };

struct load {
    int port, number;
    const char *(*key_of)(struct load *load, int round);
    long wrong; /* how many replies were wrong */
    char key[32];
};

static const char *one_key(struct load *load, int round)
{
    return "counter";
}

static const char *many_keys(struct load *load, int round)
{
    snprintf(load->key, sizeof(load->key), "counter:%d", round % MANY_KEYS);
    return load->key;
}

/* Sends INCR in pipelines. The replies for one key must grow. */
static void *increment(void *context)
{
    struct load *load = context;
    struct client *client = client_open(load->port);
    long long last[MANY_KEYS] = {};
    for (int round = 0; round < ROUNDS; round += BATCH) {
        for (int i = 0; i < BATCH; i++)
            client_queue(client, "INCR %s", load->key_of(load, round + i));
        for (int i = 0; i < BATCH; i++) {
            redisReply *reply = client_next_reply(client);
            long long *before = &last[load->key_of == one_key ? 0 : (round + i) % MANY_KEYS];
            if (reply == NULL || reply->type != REDIS_REPLY_INTEGER || reply->integer <= *before)
                load->wrong++;
            else
                *before = reply->integer;
            if (reply != NULL)
                freeReplyObject(reply);
        }
    }
    client_close(client);
    return NULL;
}

static void run_threads(struct load *loads, void *(*run)(void *))
{
    pthread_t threads[THREADS];
    for (int i = 0; i < THREADS; i++)
        cr_assert_eq(pthread_create(&threads[i], NULL, run, &loads[i]), 0);
    for (int i = 0; i < THREADS; i++) {
        pthread_join(threads[i], NULL);
        cr_expect_eq(loads[i].wrong, 0, "thread %d: %ld wrong replies", i, loads[i].wrong);
    }
}

Test(clients, parallel_increments_of_one_key_add_up)
{
    struct node *node = node_start_owner("");
    struct load loads[THREADS];
    for (int i = 0; i < THREADS; i++)
        loads[i] = (struct load){ .port = node_port(node), .number = i, .key_of = one_key };
    run_threads(loads, increment);
    cr_expect_eq(node_integer(node, "INCRBY counter 0"), THREADS * ROUNDS);
}

Test(clients, parallel_increments_of_many_keys_add_up)
{
    struct node *node = node_start_owner("");
    struct load loads[THREADS];
    for (int i = 0; i < THREADS; i++)
        loads[i] = (struct load){ .port = node_port(node), .number = i, .key_of = many_keys };
    run_threads(loads, increment);
    int64_t sum = 0;
    for (int i = 0; i < MANY_KEYS; i++)
        sum += node_integer(node, "INCRBY counter:%d 0", i);
    cr_expect_eq(sum, THREADS * ROUNDS);
}

/* Moves 1 from one account to another in a transaction, many times. Tries again where WATCH has
 * aborted the transaction. */
static void *transfer(void *context)
{
    struct load *load = context;
    struct client *client = client_open(load->port);
    for (int done = 0; done < TRANSFERS;) {
        client_expect(client, "OK", "WATCH {bank}a {bank}b");
        int64_t a = client_integer(client, "GET {bank}a"),
                b = client_integer(client, "GET {bank}b");
        client_expect(client, "OK", "MULTI");
        client_expect(client, "QUEUED", "SET {bank}a %lld", (long long)a - 1);
        client_expect(client, "QUEUED", "SET {bank}b %lld", (long long)b + 1);
        const char *result = client_text(client, "EXEC");
        if (strcmp(result, "[OK, OK]") == 0)
            done++;
        else if (strcmp(result, "(nil)") != 0)
            load->wrong++;
    }
    client_close(client);
    return NULL;
}

Test(clients, watch_prevents_lost_updates)
{
    struct node *node = node_start_owner("");
    node_expect(node, "OK", "MSET {bank}a 1000 {bank}b 0");
    struct load loads[THREADS];
    for (int i = 0; i < THREADS; i++)
        loads[i] = (struct load){ .port = node_port(node), .number = i };
    run_threads(loads, transfer);
    cr_expect_eq(node_integer(node, "GET {bank}a"), 1000 - THREADS * TRANSFERS);
    cr_expect_eq(node_integer(node, "GET {bank}b"), THREADS * TRANSFERS);
}

/* Half of the clients increment two keys in a transaction, the others read both: they must always
 * be equal. */
static void *write_or_read_pair(void *context)
{
    struct load *load = context;
    struct client *client = client_open(load->port);
    for (int i = 0; i < 500; i++) {
        if (load->number % 2 == 0) {
            client_queue(client, "MULTI");
            client_queue(client, "INCR {pair}a");
            client_queue(client, "INCR {pair}b");
            client_queue(client, "EXEC");
            for (int j = 0; j < 4; j++) {
                redisReply *reply = client_next_reply(client);
                load->wrong += reply == NULL || reply->type == REDIS_REPLY_ERROR;
                if (reply != NULL)
                    freeReplyObject(reply);
            }
        } else {
            redisReply *reply = client_command(client, "MGET {pair}a {pair}b");
            load->wrong += reply == NULL || reply->elements != 2 ||
                           strcmp(reply->element[0]->str, reply->element[1]->str) != 0;
            if (reply != NULL)
                freeReplyObject(reply);
        }
    }
    client_close(client);
    return NULL;
}

Test(clients, transactions_are_atomic)
{
    struct node *node = node_start_owner("");
    node_expect(node, "OK", "MSET {pair}a 0 {pair}b 0");
    struct load loads[THREADS];
    for (int i = 0; i < THREADS; i++)
        loads[i] = (struct load){ .port = node_port(node), .number = i };
    run_threads(loads, write_or_read_pair);
    cr_expect_eq(node_integer(node, "GET {pair}a"), THREADS / 2 * 500);
}

Test(clients, watch_notices_all_kinds_of_changes)
{
    static const char *const changes[] = { "SET {w}k 2", "DEL {w}k", "APPEND {w}k x",
        "EXPIRE {w}k 9", "RENAME {w}k {w}other", "COPY {w}other {w}k REPLACE",
        "RESTORE {w}k 0 %b REPLACE", "FLUSHALL", "FLUSHDB", "PEXPIRE {w}k 1", "UNLINK {w}k",
        "MSET {w}k 3" };
    struct node *node = node_start_owner("");
    struct client *other = client_open(node_port(node));
    node_expect(node, "OK", "SET {w}other 7");
    redisReply *dump = client_command_kept(other, "DUMP {w}other");
    for (size_t i = 0; i < sizeof(changes) / sizeof(*changes); i++) {
        client_text(other, "SET {w}k 1");
        client_text(other, "SET {w}other 7");
        node_expect(node, "OK", "WATCH {w}k");
        if (strstr(changes[i], "%b") != NULL)
            client_text(other, changes[i], dump->str, dump->len);
        else
            client_text(other, changes[i]);
        if (strncmp(changes[i], "PEXPIRE", 7) == 0)
            wait_until(5000, client_integer(other, "EXISTS {w}k") == 0);
        node_expect(node, "OK", "MULTI");
        node_expect(node, "QUEUED", "GET {w}k");
        node_expect(node, "(nil)", "EXEC");
    }
    /* changes of other keys, and reads, do not abort the transaction */
    client_text(other, "SET {w}k 1");
    node_expect(node, "OK", "WATCH {w}k");
    client_text(other, "SET {w}other 8");
    client_text(other, "GET {w}k");
    node_expect(node, "OK", "MULTI");
    node_expect(node, "QUEUED", "GET {w}k");
    node_expect(node, "[1]", "EXEC");
    client_close(other);
}

/* Reads still run. CLIENT UNPAUSE ends the pause early. */
Test(clients, client_pause_delays_writes)
{
    struct node *node = node_start_owner("");
    struct raw *writer = raw_open(node_port(node)), *reader = raw_open(node_port(node));
    node_expect(node, "OK", "CLIENT PAUSE 30000 WRITE");
    raw_send_text(writer, "SET k v\r\n");
    cr_expect_eq(raw_read_reply(writer, 300).len, 0, "a write went through");
    raw_expect(reader, "$-1\r\n", "GET k");
    node_expect(node, "OK", "CLIENT UNPAUSE");
    raw_expect_next(writer, "+OK\r\n");
    int64_t start = now_ms();
    node_expect(node, "OK", "CLIENT PAUSE 300 ALL");
    raw_expect(reader, "$1\r\nv\r\n", "GET k");
    cr_expect_geq(now_ms() - start, 250);
    raw_close(writer);
    raw_close(reader);
}

/* The last bytes of a large request need no more memory. */
Test(clients, large_requests_need_little_more_memory_than_their_length)
{
    enum { SIZE = 220000 };
    struct node *node = node_start("");
    struct raw *raw = raw_open(node_port(node));
    static char value[SIZE];
    memset(value, 'x', SIZE);
    raw_expect(raw, "+OK\r\n", "CLIENT SETNAME large");
    raw_send_text(raw, scratch_printf("*2\r\n$4\r\nECHO\r\n$%d\r\n", SIZE));
    raw_send(raw, value, SIZE);
    long memory = 0;
    for (long received = 0; received < SIZE;) {
        const char *line = strstr(node_text(node, "CLIENT LIST"), "name=large");
        cr_assert(line);
        received = strtol(strstr(line, "qbuf=") + strlen("qbuf="), NULL, 10);
        memory = strtol(strstr(line, "tot-mem=") + strlen("tot-mem="), NULL, 10);
    }
    cr_expect_lt(memory, SIZE * 3 / 2);
    raw_close(raw);
}

/* Such a value stays in the memory in which it arrived. The other arguments of its request, and
 * the requests around it, are in that memory, too. */
Test(clients, large_values_are_stored_amid_other_requests)
{
    enum { SIZE = 200000 };
    struct node *node = node_start("appendonly yes\nenable-debug-command yes\n");
    struct client *client = node_client(node);
    const char *value = scratch_printf("a%0*dz", SIZE - 2, 0);
    cr_assert(client_queue(client, "SET before 1"));
    cr_assert(client_queue(client, "SET first %s EX 9999", value));
    cr_assert(client_queue(client, "MSET second %s second 2 third 3", value));
    cr_assert(client_queue(client, "SET fourth %s", value));
    cr_assert(client_queue(client, "APPEND fourth +"));
    cr_assert(client_queue(client, "COPY fourth fifth"));
    cr_assert(client_queue(client, "SETRANGE fourth 0 b"));
    cr_assert(client_queue(client, "APPEND first %s", value));
    client_expect_success(client, 8);
    for (int round = 0; round < 2; round++) {
        node_expect(node, "[1, 2, 3]", "MGET before second third");
        node_expect(node, "0za0", "GETRANGE first %d %d", SIZE - 2, SIZE + 1);
        node_expect(node, "0z+", "GETRANGE fourth -3 -1");
        node_expect(node, "b0", "GETRANGE fourth 0 1");
        node_expect(node, "a0", "GETRANGE fifth 0 1");
        node_expect(node, "OK", "DEBUG LOADAOF");
    }
}

Test(clients, client_kill_closes_the_named_clients)
{
    struct node *node = node_start_owner("");
    struct client *clients[4];
    int64_t ids[4];
    for (int i = 0; i < 4; i++) {
        clients[i] = client_open(node_port(node));
        client_expect(clients[i], "OK", "CLIENT SETNAME name%d", i);
        ids[i] = client_integer(clients[i], "CLIENT ID");
    }
    cr_expect(ids[0] < ids[1] && ids[1] < ids[2] && ids[2] < ids[3]);
    const char *list = node_text(node, "CLIENT LIST");
    for (int i = 0; i < 4; i++)
        cr_expect_not_null(strstr(list, scratch_printf(" name=name%d ", i)), "%s", list);
    node_expect(node, "1", "CLIENT KILL ID %lld", (long long)ids[1]);
    node_expect(node, "0", "CLIENT KILL ID %lld", (long long)ids[1]);
    cr_expect_null(client_try(clients[1], "PING"));
    client_expect(clients[2], "PONG", "PING");
    cr_expect_geq(node_integer(node, "CLIENT KILL TYPE normal SKIPME yes"), 3);
    cr_expect_null(client_try(clients[2], "PING"));
    node_expect(node, "PONG", "PING");
    for (int i = 0; i < 4; i++)
        client_close(clients[i]);
}

static bool is_listed(struct node *node, const char *filters, int64_t id)
{
    const char *list = node_text(node, scratch_printf("CLIENT LIST %s", filters));
    return strstr(scratch_printf("\n%s", list), scratch_printf("\nid=%lld ", (long long)id));
}

Test(clients, filters_choose_clients_by_their_properties)
{
    struct node *node = node_start("io-threads 2\nuser app on nopass +@all ~*\n");
    struct client *other = client_open(node_port(node));
    int64_t me = node_integer(node, "CLIENT ID"), id = client_integer(other, "CLIENT ID");
    const char *commands[] = { "AUTH app x", "CLIENT SETNAME worker", "CLIENT SETINFO LIB-NAME lib",
        "CLIENT SETINFO LIB-VER 1.2", "SELECT 3", "CLIENT CAPA redirect", "CLIENT NO-TOUCH on",
        "CLIENT NO-EVICT on" };
    for (size_t i = 0; i < sizeof(commands) / sizeof(*commands); i++)
        client_expect(other, "OK", commands[i]);
    const char *filters[] = { "USER app", "NAME worker", "LIB-NAME lib", "LIB-VER 1.2", "DB 3",
        "CAPA r", "FLAGS Te", scratch_printf("ID 999 %lld 998", (long long)id) };
    for (size_t i = 0; i < sizeof(filters) / sizeof(*filters); i++) {
        const char *negation = scratch_printf("NOT-%s", filters[i]);
        cr_expect(
            is_listed(node, filters[i], id) && !is_listed(node, filters[i], me), "%s", filters[i]);
        cr_expect(is_listed(node, negation, me) && !is_listed(node, negation, id), "%s", negation);
    }
    cr_expect(is_listed(node, "FLAGS N IP 127.0.0.1", me));
    cr_expect_not(is_listed(node, "SKIPME yes", me));
    cr_expect_not(is_listed(node, "MAXAGE 100000", id));
    wait_until(5000, is_listed(node, "IDLE 1 MAXAGE 1", id));
    wait_until(5000, !is_listed(node, "IDLE 1", me));
    node_expect(node, "0", "CLIENT KILL NAME worker NOT-DB 3");
    node_expect(node, "1", "CLIENT KILL NAME worker NOT-DB 0");
    cr_expect_null(client_try(other, "PING"));
    client_close(other);
}

Test(clients, client_list_counts_commands_and_bytes)
{
    struct node *node = node_start("");
    struct raw *raw = raw_open(node_port(node));
    raw_expect(raw, "+OK\r\n", "CLIENT SETNAME a");
    raw_expect(raw, "+OK\r\n", "WATCH a b a");
    raw_expect(raw, ":1\r\n", "EVAL \"return redis.call('incr','n')\" 0");
    const char *line = node_text(node, "CLIENT LIST NAME a");
    cr_expect(strstr(line, " multi=-1 watch=2 "), "%s", line);
    cr_expect(strstr(line, " tot-net-in=71 tot-net-out=14 tot-cmds=4\n"), "%s", line);
    raw_close(raw);
}

static void expect_newest_entry(struct node *node, const char *log, const char *part)
{
    const char *entry = node_text(node, "COMMANDLOG GET 1 %s", log);
    cr_expect(strstr(entry, part), "%s: %s", log, entry);
}

Test(clients, large_requests_and_replies_are_logged_wherever_they_run)
{
    struct node *node =
        node_start("commandlog-request-larger-than 1000\n"
                   "commandlog-reply-larger-than 1000\ncommandlog-large-reply-max-len 2\n");
    struct client *waiter = client_open(node_port(node));
    const char *value = scratch_printf("%020000d", 0);
    node_expect(node, "OK", "MULTI");
    node_expect(node, "QUEUED", "SET k %s", value);
    node_expect(node, "QUEUED", "GET k");
    node_expect(node, "[OK, 000*", "EXEC");
    expect_newest_entry(node, "large-request", ", 20030, [SET, k, 000");
    expect_newest_entry(node, "large-reply", ", 20010, [GET, k], 127.0.0.1:");
    node_expect(node, "20000", "EVAL %s 0", "return #redis.call('get', 'k')");
    node_expect(node, "1", "COMMANDLOG LEN large-reply");
    cr_assert(client_queue(waiter, "BLPOP list 0") && client_flush(waiter));
    node_wait_blocked(node, 1);
    node_expect(node, "1", "RPUSH list %s", value);
    client_expect_next(waiter, "[list, 000*");
    expect_newest_entry(node, "large-reply", ", 20024, [BLPOP, list, 0]");
    node_expect(node, "000*", "GET k");
    node_expect(node, "2", "COMMANDLOG LEN large-reply");
    node_expect(node, "OK", "CLIENT SETNAME caller");
    node_expect(node, "OK", "CONFIG SET slowlog-log-slower-than 0");
    node_expect(node, "PONG", "EVAL %s 0", "return redis.call('ping')");
    const char *slow = node_text(node, "SLOWLOG GET 2"), *ping = strstr(slow, "[ping]");
    cr_expect(ping && strstr(ping, "caller"), "%s", slow);
    client_close(waiter);
}

Test(clients, replicas_redirect_clients_that_ask_for_it)
{
    struct node *primary = node_start("repl-diskless-sync-delay 0\n");
    struct node *replica = node_start_replica(primary, "repl-diskless-sync-delay 0\n");
    const char *to_primary = scratch_printf("-REDIRECT %s", node_address(primary));
    const char *to_replica = scratch_printf("-REDIRECT %s", node_address(replica));
    node_expect(primary, "OK", "CLIENT CAPA redirect");
    node_expect(primary, "OK", "SET k v");
    wait_until(10000, node_in_sync(replica, primary));
    node_expect(replica, "v", "GET k");
    node_expect(replica, "OK", "CLIENT CAPA redirect");
    node_expect(replica, to_primary, "GET k");
    node_expect(replica, "PONG", "PING");
    node_expect(replica, "OK", "READONLY");
    node_expect(replica, "v", "GET k");
    node_expect(replica, to_primary, "SET k w");
    node_expect(replica, to_primary, "EVAL %s 0", "#!lua\nreturn 1");

    /* A transaction from before the failover is redirected only when the replica has taken over. */
    node_expect(primary, "OK", "MULTI");
    node_expect(primary, "QUEUED", "GET k");
    struct client *admin = client_open(node_port(primary));
    node_pause(replica);
    client_expect(admin, "OK", "FAILOVER TO 127.0.0.1 %d TIMEOUT 1 FORCE", node_port(replica));
    wait_until(10000, strstr(client_text(admin, "INFO replication"), "role:slave"));
    cr_assert(client_queue(node_client(primary), "EXEC") && client_flush(node_client(primary)));
    wait_until(10000, info_number(client_text(admin, "INFO clients"), "blocked_clients") == 1);
    node_resume(replica);
    client_expect_next(node_client(primary), to_replica);
    node_expect(primary, "-ERR EXEC without MULTI", "EXEC");
    node_expect(replica, "OK", "SET k w");

    cr_assert(
        client_queue(node_client(replica), "BLPOP list 0") && client_flush(node_client(replica)));
    client_close(admin);
    admin = client_open(node_port(replica));
    wait_until(10000, info_number(client_text(admin, "INFO clients"), "blocked_clients") == 1);
    client_expect(admin, "OK", "REPLICAOF 127.0.0.1 1");
    client_expect_next(node_client(replica), "-REDIRECT 127.0.0.1:1");
    client_close(admin);
}

/* CLIENT LIST and CONFIG SET wait for other threads. */
Test(clients, administrative_commands_do_not_count_as_blocked)
{
    struct node *node = node_start("");
    struct client *admin = client_open(node_port(node));
    for (int i = 0; i < ROUNDS; i++)
        cr_assert(client_queue(admin, "CLIENT LIST ID 1000000") &&
                  client_queue(admin, "CONFIG SET timeout 0"));
    cr_assert(client_queue(admin, "SET done 1") && client_flush(admin));
    while (node_integer(node, "EXISTS done") == 0)
        cr_assert_eq(node_info_number(node, "blocked_clients"), 0);
    client_close(admin);
}

Test(clients, idle_clients_are_closed_after_the_timeout)
{
    struct node *node = node_start("timeout 3\n");
    struct raw *raw = raw_open(node_port(node));
    raw_expect(raw, "+PONG\r\n", "PING");
    cr_expect_not(raw_wait_closed(raw, 200));
    cr_expect(raw_wait_closed(raw, 10000));
    raw_close(raw);
}

/* They wait for messages, and have nothing to send. */
Test(clients, subscribers_and_monitors_are_never_idle)
{
    struct node *node = node_start("");
    struct raw *subscriber = raw_open_subscriber(node_port(node), "SUBSCRIBE a");
    struct raw *monitor = raw_open(node_port(node)), *idle = raw_open(node_port(node));
    raw_expect(monitor, "+OK\r\n", "MONITOR");
    node_expect(node, "OK", "CONFIG SET timeout 1");
    cr_expect(raw_wait_closed(idle, 10000));
    cr_expect_not(raw_wait_closed(subscriber, 300));
    cr_expect_not(raw_wait_closed(monitor, 100));
    raw_close(subscriber);
    raw_close(monitor);
    raw_close(idle);
}

/* The number in a field of CLIENT LIST, for the client with this name. */
static int64_t number_in_list(struct node *node, const char *name, const char *field)
{
    const char *line = strstr(node_text(node, "CLIENT LIST"), scratch_printf(" name=%s ", name));
    const char *value = line ? strstr(line, scratch_printf(" %s=", field)) : NULL;
    return value ? strtoll(strchr(value, '=') + 1, NULL, 10) : -1;
}

Test(clients, idle_clients_have_no_memory_for_replies)
{
    struct node *node = node_start("enable-debug-command yes\n");
    struct client *client = client_open(node_port(node));
    const char *text = scratch_printf("%05000d", 0);
    client_expect(client, "OK", "CLIENT SETNAME idle");
    node_expect(node, "OK", "DEBUG REPLYBUFFER PEAK-RESET-TIME never");
    client_expect(client, text, "ECHO %s", text);
    cr_expect_geq(number_in_list(node, "idle", "rbs"), 5000);
    node_expect(node, "OK", "DEBUG REPLYBUFFER PEAK-RESET-TIME 1");
    wait_until(10000, number_in_list(node, "idle", "rbs") == 0);
    cr_expect_gt(node_info_number(node, "reply_buffer_shrinks"), 0);
    client_expect(client, text, "ECHO %s", text);
    client_close(client);
}

/* Asks once per second: more frequent requests keep all workers awake. */
static int64_t number_of_quiet_node(struct client *client, const char *field)
{
    usleep(1000000); /* paces the requests; not a wait for a condition */
    return info_number(client_text(client, "INFO"), field);
}

/* Even if a worker has no client left, and nothing else to do. */
Test(clients, memory_of_closed_clients_is_no_longer_shown)
{
    enum { WORKERS = 4, CLIENTS = 12, REPLIES = 10, LARGE = 32 << 20, SMALL = 1 << 20 };
    struct node *node = node_start("io-threads %d\n", WORKERS);
    struct client *clients[CLIENTS];
    node_expect(node, "OK", "SET k %s", scratch_printf("%0*d", 1 << 20, 0));
    /* The client that asks gets a different worker each time. */
    for (int round = 0; round < WORKERS; round++) {
        struct client *asker = client_open(node_port(node));
        for (int n = 0; n < CLIENTS; n++) {
            clients[n] = client_open(node_port(node));
            for (int i = 0; i < REPLIES; i++)
                cr_assert(client_queue(clients[n], "GET k"));
            cr_assert(client_flush(clients[n]));
        }
        wait_until(20000, number_of_quiet_node(asker, "mem_clients_normal") > LARGE);
        client_text(asker, "CLIENT KILL TYPE normal");
        for (int n = 0; n < CLIENTS; n++)
            client_close(clients[n]);
        wait_until(20000, number_of_quiet_node(asker, "mem_clients_normal") < SMALL);
        client_close(asker);
    }
}

/* Replies come in the order of the requests, however the requests are split into packets. */
Test(clients, pipelines_may_be_split_anywhere)
{
    struct node *node = node_start_owner("");
    struct buffer all = {};
    for (int i = 0; i < 500; i++)
        buffer_printf(&all, "*2\r\n$4\r\nECHO\r\n$3\r\n%03d\r\n", i);
    struct raw *raw = raw_open(node_port(node));
    unsigned seed = 7;
    for (size_t at = 0; at < all.len;) {
        size_t piece = 1 + (seed = seed * 1103515245u + 12345u) / 65536 % 40;
        piece = piece < all.len - at ? piece : all.len - at;
        cr_assert(raw_send(raw, all.data + at, piece));
        at += piece;
    }
    for (int i = 0; i < 500; i++) {
        struct bytes got = raw_read_reply(raw, 5000);
        cr_expect(bytes_equal(got, bytes_of(scratch_printf("$3\r\n%03d\r\n", i))), "%d: %s", i,
            raw_escape(got));
    }
    raw_close(raw);
    buffer_free(&all);
}

/* The CPU time of the server, in s, that it takes to watch these keys and to write a watched
 * one. */
static double watch_many_keys(struct node *node, const char *format)
{
    enum { KEYS = 50000 };
    static const char *argv[KEYS + 1] = { "WATCH" };
    for (int i = 0; i < KEYS; i++)
        argv[i + 1] = scratch_printf(format, i);
    double before = atof(info_field(node_text(node, "INFO cpu"), "used_cpu_user"));
    freeReplyObject(client_command_argv(node_client(node), KEYS + 1, argv, NULL));
    double after = atof(info_field(node_text(node, "INFO cpu"), "used_cpu_user"));
    node_expect(node, "OK", "MULTI");
    node_expect(node, "QUEUED", "PING");
    struct client *other = client_open(node_port(node));
    client_expect(other, "OK", "SET %s 1", argv[KEYS / 2]);
    client_close(other);
    node_expect(node, "(nil)", "EXEC");
    return after - before;
}

Test(clients, watching_many_keys_of_one_slot_costs_little)
{
    struct node *node = node_start("");
    double many_slots = watch_many_keys(node, "key:%d"), one_slot = watch_many_keys(node, "{a}%d");
    cr_assert_lt(one_slot, 10 * many_slots + 0.1, "%g s, %g s", one_slot, many_slots);
}
