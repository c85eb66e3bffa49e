/* Blocking commands with many clients on several workers: no element is lost or delivered twice,
 * and clients are served in the order in which they came. Also what unblocks clients without an
 * element: a slot that moves away, a failover. */
#include "common/slot.h"
#include "tests/support/choice.h"
#include "tests/support/cluster.h"
#include "tests/support/raw.h"
#include "tests/support/scratch.h"
#include "tests/support/shell.h"
#include "tests/support/wait.h"
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>

TestSuite(blocking, .init = nodes_begin, .fini = nodes_end, .timeout = 120);

enum { PRODUCERS = 4, CONSUMERS = 8, EACH = 600, TOTAL = PRODUCERS * EACH };

/* Producers push the numbers 0 to TOTAL - 1, consumers take them with a blocking command. */
struct run {
    int port;
    const char *const *keys; /* producer i pushes to keys[i % key_count] */
    int key_count;
    const char *take; /* the blocking command; its reply ends with the number */
    atomic_int taken;
    atomic_int times[TOTAL]; /* how often each number was taken */
    atomic_int wrong;
};

struct worker {
    struct run *run;
    int number;
};

static void *produce(void *context)
{
    struct worker *worker = context;
    struct run *run = worker->run;
    struct client *client = client_open(run->port);
    const char *key = run->keys[worker->number % run->key_count];
    for (int i = 0; i < EACH; i++) {
        /* One number at a time, three at a time, and one in a transaction. */
        int number = worker->number * EACH + i;
        redisReply *reply;
        if (i % 10 == 0 && i + 2 < EACH) {
            reply =
                client_command(client, "RPUSH %s %d %d %d", key, number, number + 1, number + 2);
            i += 2;
        } else if (i % 10 == 5) {
            client_queue(client, "MULTI");
            client_queue(client, "RPUSH %s %d", key, number);
            client_queue(client, "EXEC");
            freeReplyObject(client_next_reply(client));
            freeReplyObject(client_next_reply(client));
            reply = client_next_reply(client);
        } else {
            reply = client_command(client, "RPUSH %s %d", key, number);
        }
        if (reply == NULL || reply->type == REDIS_REPLY_ERROR)
            atomic_fetch_add(&run->wrong, 1);
        if (reply != NULL)
            freeReplyObject(reply);
    }
    client_close(client);
    return NULL;
}

/* The number in a reply to the blocking command; -1 where it has none. */
static int number_of_reply(const redisReply *reply)
{
    while (reply->type == REDIS_REPLY_ARRAY && reply->elements > 0)
        reply = reply->element[reply->elements - 1];
    return reply->type == REDIS_REPLY_STRING ? atoi(reply->str) : -1;
}

/* A consumer must get the numbers of each producer in the order in which they were pushed. */
static void record_taken(struct run *run, int number, int *last)
{
    if (number < 0 || number >= TOTAL || number <= last[number / EACH]) {
        atomic_fetch_add(&run->wrong, 1);
        return;
    }
    last[number / EACH] = number;
    atomic_fetch_add(&run->times[number], 1);
    atomic_fetch_add(&run->taken, 1);
}

static void *consume(void *context)
{
    struct worker *worker = context;
    struct run *run = worker->run;
    struct client *client = client_open(run->port);
    int last[PRODUCERS];
    for (int i = 0; i < PRODUCERS; i++)
        last[i] = -1;
    int64_t deadline = wait_deadline(60000);
    while (atomic_load(&run->taken) < TOTAL && now_ms() < deadline) {
        redisReply *reply = client_command(client, run->take);
        if (reply == NULL || reply->type == REDIS_REPLY_ERROR) {
            /* CLIENT UNBLOCK ... ERROR may have aborted the command. */
            if (reply == NULL || strncmp(reply->str, "UNBLOCKED", 9) != 0)
                atomic_fetch_add(&run->wrong, 1);
        } else if (number_of_reply(reply) >= 0) {
            record_taken(run, number_of_reply(reply), last);
        }
        if (reply != NULL)
            freeReplyObject(reply);
        else
            break;
    }
    client_close(client);
    return NULL;
}

/* Unblocks clients with CLIENT UNBLOCK, again and again. */
static void *unblock_clients(void *context)
{
    struct run *run = context;
    struct client *client = client_open(run->port);
    for (int i = 0; atomic_load(&run->taken) < TOTAL; i++) {
        redisReply *reply =
            client_command(client, "CLIENT UNBLOCK %d %s", 2 + i % 20, i % 2 ? "ERROR" : "TIMEOUT");
        if (reply == NULL)
            break;
        freeReplyObject(reply);
    }
    client_close(client);
    return NULL;
}

static void check_queue(
    const char *config, const char *const *keys, int key_count, const char *take)
{
    struct node *node = node_start("io-threads 4\n%s", config);
    static struct run run;
    memset(&run, 0, sizeof(run));
    run.port = node_port(node);
    run.keys = keys;
    run.key_count = key_count;
    run.take = take;
    if (strstr(config, "cluster-enabled yes")) {
        node_expect(node, "OK", "CLUSTER ADDSLOTSRANGE 0 16383");
        wait_until(10000, strstr(node_text(node, "CLUSTER INFO"), "cluster_state:ok") != NULL);
    }
    struct raw *listener = raw_open(node_port(node));
    if (strstr(config, "notify-keyspace-events")) {
        raw_send_text(listener, "PSUBSCRIBE __key*\r\n");
        cr_assert_gt(raw_read_reply(listener, 10000).len, 0);
    }
    struct worker workers[PRODUCERS + CONSUMERS];
    pthread_t threads[PRODUCERS + CONSUMERS + 1];
    for (int i = 0; i < PRODUCERS + CONSUMERS; i++) {
        workers[i] = (struct worker){ &run, i };
        void *(*task)(void *) = i < PRODUCERS ? produce : consume;
        cr_assert_eq(pthread_create(&threads[i], NULL, task, &workers[i]), 0);
    }
    cr_assert_eq(pthread_create(&threads[PRODUCERS + CONSUMERS], NULL, unblock_clients, &run), 0);
    for (int i = 0; i <= PRODUCERS + CONSUMERS; i++)
        pthread_join(threads[i], NULL);
    cr_expect_eq(run.wrong, 0, "%d replies were wrong", run.wrong);
    raw_close(listener);
    int lost = 0, twice = 0;
    for (int i = 0; i < TOTAL; i++) {
        lost += run.times[i] == 0;
        twice += run.times[i] > 1;
    }
    cr_expect(lost == 0 && twice == 0, "%d numbers were lost, %d came twice", lost, twice);
    node_wait_blocked(node, 0);
    for (int i = 0; i < key_count; i++)
        node_expect(node, "0", "EXISTS %s", keys[i]);
}

static const char *const one_slot[] = { "{t}a", "{t}b", "{t}c" };
static const char *const many_slots[] = { "a", "b", "c", "d" };

Test(blocking, elements_of_one_key_arrive_once_and_in_order)
{
    check_queue("cluster-enabled yes\n", one_slot, 1, "BLPOP {t}a 0.05");
}

Test(blocking, elements_of_one_slot_arrive_once_and_in_order)
{
    check_queue("cluster-enabled yes\n", one_slot, 3, "BLPOP {t}c {t}a {t}b 0.001");
}

/* A client that is blocked on several slots is served after the push, and needs the locks of all
 * these slots, in order. */
Test(blocking, elements_of_many_slots_arrive_once_and_in_order)
{
    check_queue("", many_slots, 4, "BLMPOP 0.05 4 d a c b LEFT");
}

/* With keyspace events the replies of blocked commands take another path through the server. */
Test(blocking, elements_arrive_once_and_in_order_with_keyspace_events)
{
    check_queue("cluster-enabled yes\nnotify-keyspace-events EA\n", one_slot, 1, "BLPOP {t}a 0.05");
}

/* A client is blocked and subscribed with one connection. It gets the event of the push, then the
 * element, then the events of its own BLPOP, on whichever workers the clients are. */
Test(blocking, element_arrives_between_its_keyspace_events)
{
    enum { PAIRS = 4, ROUNDS = 200 };
    static const char *const events[] = { "rpush", "lpop", "del" };
    struct node *node = node_start("io-threads 4\nnotify-keyspace-events EA\n");
    struct raw *takers[PAIRS], *pushers[PAIRS];
    for (int i = 0; i < PAIRS; i++) {
        takers[i] = raw_open(node_port(node));
        pushers[i] = raw_open(node_port(node));
        raw_send_text(takers[i], scratch_printf("HELLO 3\r\nSUBSCRIBE __keyevent@0__:rpush "
                                                "__keyevent@0__:lpop __keyevent@0__:del\r\n"));
        for (int j = 0; j < 4; j++)
            cr_assert_gt(raw_read_reply(takers[i], 10000).len, 0);
    }
    for (int round = 0; round < ROUNDS; round++) {
        struct raw *taker = takers[round % PAIRS], *pusher = pushers[round / PAIRS % PAIRS];
        raw_send_text(taker, "BLPOP k 0\r\n");
        node_wait_blocked(node, 1);
        raw_send_text(pusher, scratch_printf("RPUSH k %d\r\n", 1000 + round));
        cr_assert_gt(raw_read_reply(pusher, 10000).len, 0);
        for (int i = 0; i < PAIRS; i++) {
            for (int event = 0; event < 3; event++) {
                const char *wanted = scratch_printf(
                    ">3\r\n$7\r\nmessage\r\n$%zu\r\n__keyevent@0__:%s\r\n$1\r\nk\r\n",
                    strlen(events[event]) + 15, events[event]);
                if (event == 1 && takers[i] == taker) {
                    struct bytes answer = raw_read_reply(taker, 10000);
                    const char *pushed =
                        scratch_printf("*2\r\n$1\r\nk\r\n$4\r\n%d\r\n", 1000 + round);
                    cr_assert(bytes_equal(answer, bytes_of(pushed)), "round %d: %s", round,
                        raw_escape(answer));
                }
                struct bytes got = raw_read_reply(takers[i], 10000);
                cr_assert(bytes_equal(got, bytes_of(wanted)), "round %d, %s: %s", round,
                    events[event], raw_escape(got));
            }
        }
    }
    for (int i = 0; i < PAIRS; i++) {
        raw_close(takers[i]);
        raw_close(pushers[i]);
    }
}

/* Each element passes through three BLMOVE and ends at a BRPOP. */
Test(blocking, elements_pass_through_a_chain_of_blmove)
{
    struct node *node = node_start("io-threads 4\n");
    enum { ROUNDS = 500 };
    struct raw *movers[3], *taker = raw_open(node_port(node));
    for (int i = 0; i < 3; i++)
        movers[i] = raw_open(node_port(node));
    for (int round = 0; round < ROUNDS; round++) {
        for (int i = 0; i < 3; i++)
            raw_send_text(movers[i], scratch_printf("BLMOVE l%d l%d LEFT RIGHT 0\r\n", i, i + 1));
        raw_send_text(taker, "BRPOP l3 0\r\n");
        redisReply *reply = client_command(node_client(node), "RPUSH l0 %d", round);
        freeReplyObject(reply);
        struct bytes got = raw_read_reply(taker, 10000);
        const char *number = scratch_printf("%d", round);
        const char *wanted =
            scratch_printf("*2\r\n$2\r\nl3\r\n$%zu\r\n%s\r\n", strlen(number), number);
        cr_assert(bytes_equal(got, bytes_of(wanted)), "%s", raw_escape(got));
        for (int i = 0; i < 3; i++)
            cr_assert_gt(raw_read_reply(movers[i], 10000).len, 0);
    }
    node_expect(node, "0", "DBSIZE");
    for (int i = 0; i < 3; i++)
        raw_close(movers[i]);
    raw_close(taker);
}

Test(blocking, clients_are_served_in_the_order_of_their_arrival)
{
    enum { CLIENTS = 24 };
    struct node *node = node_start("io-threads 4\n");
    struct raw *clients[CLIENTS];
    for (int i = 0; i < CLIENTS; i++) {
        clients[i] = raw_open(node_port(node));
        /* Some of them wait for keys of several slots. */
        raw_send_text(clients[i], i % 3 == 2 ? "BLPOP other queue 0\r\n" : "BLPOP queue 0\r\n");
        node_wait_blocked(node, i + 1);
    }
    for (int i = 0; i < CLIENTS; i += 4)
        node_expect(node, "4", "RPUSH queue %d %d %d %d", i, i + 1, i + 2, i + 3);
    for (int i = 0; i < CLIENTS; i++) {
        struct bytes got = raw_read_reply(clients[i], 10000);
        const char *number = scratch_printf("%d", i);
        const char *wanted =
            scratch_printf("*2\r\n$5\r\nqueue\r\n$%zu\r\n%s\r\n", strlen(number), number);
        cr_expect(bytes_equal(got, bytes_of(wanted)), "client %d: %s", i, raw_escape(got));
        raw_close(clients[i]);
    }
}

/* One client of each pair blocks, and has sent more requests in the same packet. The other pushes
 * the element. Messages to all workers often make the element arrive in the middle of a turn. */
struct pair {
    int port, number;
    int rounds; /* without a missing or a wrong reply */
};

enum { PAIRS = 12, ROUNDS = 100, SUBSCRIBERS = 8, MESSAGES = 20 };

static void *run_pair(void *context)
{
    struct pair *pair = context;
    struct raw *taker = raw_open(pair->port), *pusher = raw_open(pair->port);
    const char *take = scratch_printf("BLPOP pair%d 0\r\nECHO last\r\n", pair->number);
    struct buffer push = {};
    buffer_printf(&push, "RPUSH pair%d x\r\n", pair->number);
    for (int i = 0; i < MESSAGES; i++)
        buffer_append_text(&push, "PUBLISH news x\r\n");
    for (bool good = true; good && pair->rounds < ROUNDS; pair->rounds += good) {
        raw_send_text(taker, take);
        raw_send_text(pusher, "PING\r\n"); /* meanwhile the other one blocks */
        good = good && raw_read_reply(pusher, 10000).len > 0;
        raw_send(pusher, push.data, push.len);
        for (int i = 0; i < MESSAGES + 1; i++)
            good = good && raw_read_reply(pusher, 10000).len > 0;
        good = good && raw_read_reply(taker, 10000).len > 0 &&
               bytes_equal(raw_read_reply(taker, 10000), BYTES("$4\r\nlast\r\n"));
    }
    buffer_free(&push);
    raw_close(taker);
    raw_close(pusher);
    return NULL;
}

Test(blocking, requests_behind_a_blocking_one_run_when_it_ends)
{
    struct node *node = node_start("io-threads 4\n");
    struct raw *subscribers[SUBSCRIBERS]; /* they read nothing */
    struct pair pairs[PAIRS];
    pthread_t threads[PAIRS];
    for (int i = 0; i < SUBSCRIBERS; i++)
        subscribers[i] = raw_open_subscriber(node_port(node), "SUBSCRIBE news");
    for (int i = 0; i < PAIRS; i++) {
        pairs[i] = (struct pair){ node_port(node), i, 0 };
        cr_assert_eq(pthread_create(&threads[i], NULL, run_pair, &pairs[i]), 0);
    }
    for (int i = 0; i < PAIRS; i++) {
        pthread_join(threads[i], NULL);
        cr_expect_eq(pairs[i].rounds, ROUNDS, "pair %d stopped after %d", i, pairs[i].rounds);
    }
    for (int i = 0; i < SUBSCRIBERS; i++)
        raw_close(subscribers[i]);
}

/* An element that is pushed after a blocked client has disconnected goes to the next one. */
Test(blocking, disconnected_clients_take_no_element)
{
    struct node *node = node_start("io-threads 4\n");
    for (int round = 0; round < 50; round++) {
        struct raw *going[4], *staying = raw_open(node_port(node));
        for (int i = 0; i < 4; i++) {
            going[i] = raw_open(node_port(node));
            raw_send_text(going[i], "BLPOP k 0\r\n");
        }
        node_wait_blocked(node, 4);
        raw_send_text(staying, "BLPOP k 0\r\n");
        node_wait_blocked(node, 5);
        for (int i = 0; i < 4; i++)
            raw_close(going[i]);
        node_wait_blocked(node, 1);
        node_expect(node, "1", "RPUSH k %d", round);
        cr_expect_gt(raw_read_reply(staying, 10000).len, 0);
        raw_close(staying);
    }
}

/* The end of the connection comes after more requests than a node usually reads ahead. */
static void leave_after_much_input(struct node *node, const char *request)
{
    struct raw *going = raw_open(node_port(node));
    raw_send_text(going, request);
    node_wait_blocked(node, 1);
    raw_send_text(going, scratch_printf("*2\r\n$4\r\nECHO\r\n$1300000\r\n%0*d\r\n", 1300000, 0));
    raw_close(going);
    node_wait_blocked(node, 0);
}

Test(blocking, a_client_that_has_sent_much_more_takes_no_element_when_it_has_gone)
{
    struct node *node = node_start("");
    leave_after_much_input(node, "BLPOP k 0\r\n");
    leave_after_much_input(node, "WAIT 1 0\r\n");
    node_expect(node, "1", "RPUSH k v");
    node_expect(node, "OK", "CLIENT PAUSE 600000 WRITE");
    leave_after_much_input(node, "BLPOP k 0\r\n");
    node_expect(node, "OK", "CLIENT UNPAUSE");
    node_expect(node, "2", "RPUSH k v");
}

/* The worker sees the end of one connection and a push on another one at the same time. */
Test(blocking, an_element_that_arrives_with_a_disconnection_stays)
{
    struct node *node = node_start("io-threads 1\n");
    struct raw *going = raw_open(node_port(node)), *pusher = raw_open(node_port(node));
    raw_expect(pusher, "+PONG\r\n", "PING");
    raw_send_text(going, "BLPOP k 0\r\n");
    node_wait_blocked(node, 1);
    node_pause(node);
    raw_close(going);
    raw_send_text(pusher, "RPUSH k v\r\n");
    node_resume(node);
    raw_expect_next(pusher, ":1\r\n");
    node_expect(node, "1", "LLEN k");
    raw_close(pusher);
}

/* The worker closes a blocked client, and then gets the reply for it. Only the address sanitizer
 * sees for certain when both free the same memory. */
Test(blocking, a_client_can_be_killed_while_it_is_served)
{
    struct node *node = node_start("io-threads 1\n");
    struct raw *going = raw_open(node_port(node)), *pusher = raw_open(node_port(node)),
               *killer = raw_open(node_port(node));
    raw_expect(pusher, "+PONG\r\n", "PING");
    raw_expect(killer, "+PONG\r\n", "PING");
    raw_send_text(going, "CLIENT ID\r\n");
    long id = strtol(raw_read_reply(going, 10000).data + 1, NULL, 10);
    raw_send_text(going, "BLPOP k 0\r\n");
    node_wait_blocked(node, 1);
    node_pause(node);
    raw_send_text(killer, scratch_printf("CLIENT KILL ID %ld\r\n", id));
    raw_send_text(pusher, "RPUSH k v\r\n");
    node_resume(node);
    raw_expect_next(pusher, ":1\r\n");
    raw_expect_next(killer, ":1\r\n");
    cr_expect(raw_wait_closed(going, 10000));
    node_expect(node, "PONG", "PING");
    raw_close(going);
    raw_close(pusher);
    raw_close(killer);
}

/* Slot 0 belongs to node 0; {06S} is a tag of slot 0. */
Test(blocking, clients_of_a_moved_slot_are_redirected)
{
    struct cluster *cluster = cluster_start(2, 0, "cluster-node-timeout 15000\nio-threads 2\n");
    struct node *from = cluster->nodes[0], *to = cluster->nodes[1];
    struct raw *list = raw_open(node_port(from)), *other = raw_open(node_port(from));
    raw_send_text(list, "BLPOP {06S}a 0\r\n");
    raw_send_text(other, "BLMOVE {06S}a {06S}b LEFT LEFT 0\r\n");
    node_wait_blocked(from, 2);
    node_expect(to, "OK", "CLUSTER SETSLOT 0 IMPORTING %s", node_id(from));
    node_expect(from, "OK", "CLUSTER SETSLOT 0 MIGRATING %s", node_id(to));
    assert_for(300, node_info_number(from, "blocked_clients") == 2);
    node_expect(to, "OK", "CLUSTER SETSLOT 0 NODE %s", node_id(to));
    node_expect(from, "OK", "CLUSTER SETSLOT 0 NODE %s", node_id(to));
    const char *moved = scratch_printf("-MOVED 0 127.0.0.1:%d\r\n", node_port(to));
    struct bytes got = raw_read_reply(list, 10000);
    cr_expect(bytes_equal(got, bytes_of(moved)), "%s", raw_escape(got));
    got = raw_read_reply(other, 10000);
    cr_expect(bytes_equal(got, bytes_of(moved)), "%s", raw_escape(got));
    node_wait_blocked(from, 0);
    raw_send_text(list, "PING\r\n"); /* the connection is still usable */
    raw_expect_next(list, "+PONG\r\n");
    raw_close(list);
    raw_close(other);
}

Test(blocking, a_consumer_follows_its_stream_to_the_target_of_a_move, CASE_TEST)
{
    struct cluster *cluster = cluster_start(2, 0, "cluster-node-timeout 15000\n");
    struct node *from = cluster->nodes[0], *to = cluster->nodes[1];
    struct raw *raw = raw_open(node_port(from));
    node_expect(from, "OK", "XGROUP CREATE {06S}s g $ MKSTREAM");
    raw_send_text(raw, "XREADGROUP GROUP g c BLOCK 0 STREAMS {06S}s >\r\n");
    node_wait_blocked(from, 1);
    node_expect(to, "OK", "CLUSTER SETSLOT 0 IMPORTING %s", node_id(from));
    node_expect(from, "OK", "CLUSTER SETSLOT 0 MIGRATING %s", node_id(to));
    node_expect(from, "OK", "MIGRATE 127.0.0.1 %d {06S}s 0 10000", node_port(to));
    raw_expect_next(raw, scratch_printf("-ASK 0 127.0.0.1:%d\r\n", node_port(to)));
    raw_close(raw);
}

/* The former owner keeps its keys, so the slot is importing there, but clients don't write to it. */
Test(blocking, clients_of_a_slot_that_is_taken_away_are_redirected, CASE_TEST)
{
    struct cluster *cluster = cluster_start(2, 0, "cluster-node-timeout 15000\n");
    struct node *from = cluster->nodes[0], *to = cluster->nodes[1];
    struct raw *raw = raw_open(node_port(from));
    node_expect(from, "OK", "SET {06S}kept value");
    raw_send_text(raw, "BLPOP {06S}a 0\r\n");
    node_wait_blocked(from, 1);
    node_expect(to, "OK", "CLUSTER SETSLOT 0 IMPORTING %s", node_id(from));
    node_expect(to, "OK", "CLUSTER SETSLOT 0 NODE %s", node_id(to));
    raw_expect_next(raw, scratch_printf("-MOVED 0 127.0.0.1:%d\r\n", node_port(to)));

    raw_expect(raw, "+OK\r\n", "ASKING");
    raw_send_text(raw, "BLPOP {06S}a 0\r\n");
    node_wait_blocked(from, 1);
    node_expect(from, "OK", "ASKING");
    node_expect(from, "1", "RPUSH {06S}a x");
    raw_expect_next(raw, "*2\r\n$6\r\n{06S}a\r\n$1\r\nx\r\n");
    raw_close(raw);
}

/* A primary that becomes a replica sends its blocked clients to the new primary. redis-server gives
 * them an error and closes their connections. */
Test(blocking, failover_unblocks_clients)
{
    struct cluster *cluster = cluster_start(1, 1, "io-threads 2\n");
    struct node *primary = cluster->nodes[0], *replica = cluster->nodes[1];
    struct raw *waiter = raw_open(node_port(primary));
    raw_send_text(waiter, "BLPOP {06S}a 0\r\n");
    node_wait_blocked(primary, 1);
    wait_until(10000, node_in_sync(replica, primary));
    node_expect(replica, "OK", "CLUSTER FAILOVER");
    struct bytes got = raw_read_reply(waiter, 20000);
    const char *expected = server_is_slotd()
                               ? scratch_printf("-MOVED 0 %s\r\n", node_address(replica))
                               : "-UNBLOCKED force unblock from blocking operation, instance state "
                                 "changed (master -> replica?)\r\n";
    cr_expect(bytes_equal(got, bytes_of(expected)), "%s", raw_escape(got));
    raw_close(waiter);
    cluster_wait_ok(cluster, 20000);
    node_expect(replica, "1", "RPUSH {06S}a x");
}

Test(blocking, a_readonly_client_keeps_waiting_on_the_new_replica)
{
    if (!server_is_slotd())
        cr_skip_test("redis-server closes the connection");
    struct cluster *cluster = cluster_start(1, 1, "io-threads 2\n");
    struct node *primary = cluster->nodes[0], *replica = cluster->nodes[1];
    struct client *reader = client_open(node_port(primary));
    client_expect(reader, "OK", "READONLY");
    client_queue(reader, "XREAD BLOCK 0 STREAMS s $");
    client_flush(reader);
    node_wait_blocked(primary, 1);
    wait_until(10000, node_in_sync(replica, primary));
    node_expect(replica, "OK", "CLUSTER FAILOVER");
    wait_until(20000, node_has_role(primary, "slave"));
    node_expect(replica, "1-1", "XADD s 1-1 field value");
    client_expect_next(reader, "[[s, [[1-1, [field, value]]]]]");
    client_close(reader);
}

/* The shard keeps the key, so the slot is marked as importing. */
Test(blocking, a_reader_on_a_replica_is_redirected_if_its_slot_is_taken, LONG_TEST)
{
    struct cluster *cluster = cluster_start(2, 1, "");
    struct node *primary = cluster->nodes[0], *taker = cluster->nodes[1],
                *replica = cluster->nodes[2];
    node_expect(primary, "1-1", "XADD {06S}s 1-1 field value");
    wait_until(10000, node_in_sync(replica, primary));
    struct client *reader = client_open(node_port(replica));
    client_expect(reader, "OK", "READONLY");
    client_queue(reader, "XREAD BLOCK 0 STREAMS {06S}s $");
    client_flush(reader);
    node_wait_blocked(replica, 1);
    node_expect(taker, "OK", "CLUSTER SETSLOT 0 IMPORTING %s", node_id(primary));
    node_expect(taker, "OK", "CLUSTER SETSLOT 0 NODE %s", node_id(taker));
    node_wait_blocked(replica, 0);
    client_expect_next(reader, scratch_printf("-MOVED 0 %s", node_address(taker)));
    client_close(reader);
}

/* Elements that blocked clients take or move on the primary are taken and moved on the replica,
 * too. */
Test(blocking, replica_has_the_results_of_blocking_commands)
{
    struct cluster *cluster = cluster_start(1, 1, "io-threads 4\n");
    struct node *primary = cluster->nodes[0], *replica = cluster->nodes[1];
    struct raw *clients[6];
    static const char *const commands[] = { "BLPOP {06S}a 0\r\n",
        "BLMOVE {06S}a {06S}b LEFT RIGHT 0\r\n", "BRPOPLPUSH {06S}b {06S}c 0\r\n",
        "BLMPOP 0 2 {06S}x {06S}a RIGHT COUNT 2\r\n", "BRPOP {06S}c {06S}a 0\r\n",
        "BLMOVE {06S}a {06S}a LEFT RIGHT 0\r\n" };
    for (int i = 0; i < 6; i++)
        clients[i] = raw_open(node_port(primary));
    for (int round = 0; round < 50; round++) {
        for (int i = 0; i < 6; i++)
            raw_send_text(clients[i], commands[(i + round) % 6]);
        for (int i = 0; i < 6; i++) {
            freeReplyObject(client_command(node_client(primary), "RPUSH {06S}a %d %d", round, i));
            freeReplyObject(client_command(node_client(primary), "RPUSH {06S}b %d", i));
        }
        for (int i = 0; i < 6; i++)
            cr_assert_gt(raw_read_reply(clients[i], 10000).len, 0, "round %d, client %d", round, i);
    }
    wait_until(10000, node_in_sync(replica, primary));
    cr_expect(node_same_data(primary, replica));
    for (int i = 0; i < 6; i++)
        raw_close(clients[i]);
}

/* ---- Expired keys on a replica ---- */

/* A replica keeps an expired key until its primary deletes it. Until then no command sees the key,
 * and no blocked client is served from it. */
/* No command writes to the stream while the client waits. */
Test(blocking, xreadgroup_claims_an_entry_that_becomes_idle)
{
    if (!server_is_slotd())
        cr_skip_test("redis-server 7.0 has no CLAIM");
    struct node *node = node_start("enable-debug-command yes\nio-threads 1\n");
    node_expect(node, "OK", "XGROUP CREATE empty g 0 MKSTREAM");
    node_expect(node, "OK", "XGROUP CREATE s g 0 MKSTREAM");
    node_expect(node, "1-0", "XADD s 1 f v");
    node_expect(node, "*", "XREADGROUP GROUP g first STREAMS s >");
    struct raw *raw = raw_open(node_port(node));
    raw_send_text(raw, "XREADGROUP GROUP g second CLAIM 1000000 BLOCK 0 STREAMS empty s > >\r\n");
    node_wait_blocked(node, 1);
    /* The entry is idle for long enough at once, but claiming it is a write. */
    node_expect(node, "OK", "DEBUG PAUSE-CRON 1");
    node_expect(node, "[1-0]", "XCLAIM s g first 0 1 IDLE 1000000 JUSTID");
    node_expect(node, "OK", "CLIENT PAUSE 1000000 WRITE");
    node_expect(node, "OK", "DEBUG PAUSE-CRON 0");
    assert_for(300, node_info_number(node, "blocked_clients") == 1);
    node_expect(node, "OK", "CLIENT UNPAUSE");
    cr_expect_gt(raw_read_reply(raw, 10000).len, strlen("*-1\r\n"));
    node_expect(node, "[1, 1-0, 1-0, [[second, 1]]]", "XPENDING s g");
    raw_close(raw);
}

Test(blocking, replica_hides_expired_keys)
{
    static const char *const made[] = { "RPUSH l a b", "HSET h a b", "SADD t a", "SADD i 1",
        "ZADD z 1 a", "XADD x 1-0 a b" };
    static const char *const hidden[][2] = { { "[]", "LRANGE l 0 -1" }, { "0", "LLEN l" },
        { "[]", "HGETALL h" }, { "(nil)", "HGET h a" }, { "[]", "SMEMBERS t" },
        { "0", "SISMEMBER i 1" }, { "[]", "ZRANGE z 0 -1" }, { "(nil)", "ZSCORE z a" },
        { "[]", "XRANGE x - +" }, { "(nil)", "XREAD STREAMS x 0" }, { "(nil)", "DUMP l" },
        { "0", "EXISTS l h t i z x" }, { "none", "TYPE x" }, { "-2", "PTTL h" },
        { "(nil)", "OBJECT ENCODING z" }, { "[]", "SORT_RO t" }, { "[]", "SUNION t i" },
        { "[[], []]", "EVAL_RO %s 0" }, { "6", "DBSIZE" } };
    static const char script[] =
        "return {redis.call('hgetall', 'h'), redis.call('lrange', 'l', 0, -1)}";
    struct node *primary = node_start("enable-debug-command yes\nrepl-diskless-sync-delay 0\n");
    struct node *replica = node_start_replica(primary, "replica-read-only no\n");
    node_expect(primary, "OK", "DEBUG SET-ACTIVE-EXPIRE 0");
    wait_until(10000, node_in_sync(replica, primary));
    struct raw *stream = raw_open(node_port(replica)), *list = raw_open(node_port(replica)),
               *sorted = raw_open(node_port(replica));
    for (size_t i = 0; i < sizeof(made) / sizeof(*made); i++) {
        node_text(primary, made[i]);
        node_expect(primary, "1", "PEXPIRE %b 50", strchr(made[i], ' ') + 1, (size_t)1);
    }
    node_expect(primary, "OK", "SET clock x PX 60");
    wait_until(10000, node_integer(primary, "EXISTS clock") == 0 && node_in_sync(replica, primary));
    for (size_t i = 0; i < sizeof(hidden) / sizeof(*hidden); i++)
        node_expect(replica, hidden[i][0], hidden[i][1], script);
    raw_send_text(stream, "XREAD BLOCK 0 STREAMS x 0\r\n");
    raw_send_text(list, "BLPOP none l 0\r\n");
    raw_send_text(sorted, "BZPOPMIN z 0\r\n");
    node_wait_blocked(replica, 3);
    node_expect(primary, "2-0", "XADD x 2-0 c d");
    struct bytes got = raw_read_reply(stream, 10000);
    cr_expect(bytes_equal(got, BYTES("*1\r\n*2\r\n$1\r\nx\r\n*1\r\n*2\r\n$3\r\n2-0\r\n*2\r\n"
                                     "$1\r\nc\r\n$1\r\nd\r\n")),
        "%s", raw_escape(got));
    node_expect(primary, "1", "RPUSH l c");
    got = raw_read_reply(list, 10000);
    cr_expect(bytes_equal(got, BYTES("*2\r\n$1\r\nl\r\n$1\r\nc\r\n")), "%s", raw_escape(got));
    node_expect(primary, "1", "ZADD z 2 b");
    got = raw_read_reply(sorted, 10000);
    cr_expect(
        bytes_equal(got, BYTES("*3\r\n$1\r\nz\r\n$1\r\nb\r\n$1\r\n2\r\n")), "%s", raw_escape(got));
    node_expect(primary, "OK", "DEBUG SET-ACTIVE-EXPIRE 1");
    wait_until(10000, node_integer(replica, "DBSIZE") == 1); /* x */
    raw_close(stream);
    raw_close(list);
    raw_close(sorted);
}
