/* A primary that was paused (SIGSTOP, a suspended machine) and replaced meanwhile acknowledges no
 * write when it wakes up, whichever servers the others are. Its replica has taken over, so such a
 * write would be lost. */
#include "tests/support/bad_host.h"
#include "tests/support/choice.h"
#include "tests/support/cluster.h"
#include "tests/support/hosts.h"
#include "tests/support/raw.h"
#include "tests/support/scratch.h"
#include "tests/support/shell.h"
#include "tests/support/wait.h"

TestSuite(pause, .init = nodes_begin, .fini = nodes_end, .timeout = 120);

static const char *find_tag(struct cluster *cluster, struct node *owner)
{
    const char *tag = "0";
    for (int i = 1; cluster_owner_of_key(cluster, tag) != owner; i++)
        tag = scratch_printf("%d", i);
    return tag;
}

/* Reads at most `count` replies, and returns how many of them are OK. */
static int count_acknowledgements(struct raw *raw, int count)
{
    int acknowledged = 0;
    for (struct bytes reply; count > 0 && (reply = raw_read_reply(raw, 10000)).len > 0; count--)
        acknowledged += reply.data[0] == '+';
    return acknowledged;
}

/* When the process wakes up, one worker is in the middle of a pipeline, and requests are waiting in
 * the sockets of all workers. There is no other load: a reply that is just being sent when the
 * process stops would arrive after the pause, although its write ran in time.
 *
 * Bit i of `redis` makes node i a redis-server; node 0 is paused, and node 3 is its replica. The
 * wall clock is changed by step_s during the pause. */
static void expect_no_write_after_pause(unsigned redis, int step_s)
{
    enum { CLIENTS = 16, WRITES = 100 };
    if (step_s != 0)
        bad_host_begin((struct bad_host){});
    struct cluster *cluster = cluster_start_mixed(
        redis, 3, 1, "cluster-node-timeout 1000\nio-threads 4\nenable-debug-command yes\n");
    bad_host_end();
    struct node *primary = cluster->nodes[0], *replica = cluster->nodes[3];
    const char *write = scratch_printf("SET {%s}key value\r\n", find_tag(cluster, primary));
    cluster_fill(cluster, "k", 30); /* an empty Redis replica would get no votes */
    wait_until(20000, node_in_sync(replica, primary));
    struct raw *clients[CLIENTS], *running = raw_open(node_port(primary));
    for (int i = 0; i < CLIENTS; i++) {
        clients[i] = raw_open(node_port(primary));
        raw_expect(clients[i], "+PONG\r\n", "PING");
    }
    raw_send_text(running, scratch_printf("%sDEBUG LOG asleep\r\nDEBUG SLEEP 1\r\n", write));
    wait_until(10000, node_log_has(primary, "asleep"));
    node_pause(primary);
    bool has_run = raw_read_reply(running, 1).len > 0; /* on a very busy machine */
    for (int i = 0; i < CLIENTS * WRITES; i++)
        cr_assert(raw_send_text(clients[i % CLIENTS], write));
    wait_until(30000, node_has_role(replica, "master"));
    if (step_s != 0)
        bad_host_change((struct bad_host){ .clock_ahead_s = step_s });
    node_resume(primary);
    cr_expect(has_run || count_acknowledgements(running, 1) == 0);
    raw_close(running);
    for (int i = 0; i < CLIENTS; i++) {
        cr_expect_eq(count_acknowledgements(clients[i], WRITES), 0);
        raw_close(clients[i]);
    }
}

Test(pause, replaced_primary_acknowledges_no_write)
{
    expect_no_write_after_pause(0, 0);
}

Test(pause, its_clock_is_set_back, CASE_TEST)
{
    expect_no_write_after_pause(0, -3600);
}

Test(pause, the_others_are_redis, LONG_TEST)
{
    expect_no_write_after_pause(076, 0);
}

Test(pause, its_replica_is_redis, LONG_TEST)
{
    expect_no_write_after_pause(010, 0);
}

Test(pause, another_primary_is_redis, LONG_TEST)
{
    expect_no_write_after_pause(002, 0);
}

/* A client waits for a list that MIGRATE is sending, and the target accepts it during the pause.
 * The new primary still has the list and the element. */
Test(pause, replaced_primary_serves_no_waiter_and_ends_no_migrate)
{
    struct cluster *cluster = cluster_start(3, 1, "cluster-node-timeout 3000\n");
    struct node *primary = cluster->nodes[0], *replica = cluster->nodes[3];
    struct node *target = node_start("");
    struct client *waiter = client_open(node_port(primary));
    struct client *mover = client_open(node_port(primary));
    node_expect(primary, "1", "RPUSH {b}to old");
    cr_assert(client_queue(waiter, "BLMOVE {b}from {b}to LEFT LEFT 0") && client_flush(waiter));
    wait_until(10000, strstr(node_text(primary, "INFO clients"), "total_blocking_keys:1"));
    node_expect(target, "OK", "CLIENT PAUSE 120000 WRITE");
    cr_assert(client_queue(mover, "MIGRATE 127.0.0.1 %d {b}to 1 120000", node_port(target)));
    cr_assert(client_flush(mover));
    wait_until(10000, strstr(node_text(target, "CLIENT LIST"), "db=1 "));
    node_expect(primary, "1", "RPUSH {b}from job");
    node_pause(primary);
    node_expect(target, "OK", "CLIENT UNPAUSE");
    wait_until(30000, node_has_role(replica, "master"));
    node_resume(primary);
    client_expect_next(waiter, "-*");
    client_expect_next(mover, "-*");
    client_close(waiter);
    client_close(mover);
}

/* The successor may have moved the keys by now, and clients may have changed them at the target.
 * The values are larger than the buffers of a socket. */
Test(pause, replaced_primary_sends_no_more_keys, VARIANT_TEST)
{
    enum { KEYS = 32, SIZE = 1 << 20 };
    struct cluster *cluster = cluster_start(3, 1, "cluster-node-timeout 3000\nrdbcompression no\n");
    struct node *primary = cluster->nodes[0], *replica = cluster->nodes[3];
    struct node *target = node_start("");
    const char *request =
        scratch_printf("MIGRATE 127.0.0.1 %d \"\" 0 120000 REPLACE KEYS", node_port(target));
    for (int i = 0; i < KEYS; i++) {
        cr_assert_gt(node_integer(primary, "SETRANGE {b}%d %d x", i, SIZE), SIZE);
        request = scratch_printf("%s {b}%d", request, i);
    }
    wait_until(30000, node_in_sync(replica, primary));
    node_pause(target);
    struct raw *mover = raw_open(node_port(primary));
    cr_assert(raw_send_text(mover, scratch_printf("%s\r\n", request)));
    wait_until(10000, strstr(node_text(primary, "CLIENT LIST"), "cmd=migrate"));
    node_pause(primary);
    wait_until(30000, node_has_role(replica, "master"));
    node_resume(target);
    node_resume(primary);
    cr_expect_neq(count_acknowledgements(mover, 1), 1);
    wait_until(20000, node_info_number(target, "connected_clients") == 1);
    cr_expect_lt(node_integer(target, "DBSIZE"), KEYS);
    raw_close(mover);
}

/* The same for requests that the kernel would deliver after a partition. */
Test(pause, primary_that_is_cut_off_discards_unsent_keys, VARIANT_TEST)
{
    hosts_create();
    struct cluster *cluster = hosts_start_cluster(NULL, NULL, 3000, "", "");
    const char *id = node_id(hosts_node(cluster, 0));
    struct node *target = hosts_node(cluster, 1);
    node_expect(target, "OK", "CLUSTER SETSLOT 3300 IMPORTING %s", id);
    struct node *source = hosts_node(cluster, 0);
    const char *ip = hosts_ip(1);
    int port = node_port(target);
    node_expect(source, "OK", "MSET {b}first 1 {b}second 2");
    node_expect(source, "OK", "MIGRATE %s %d {b}first 0 120000", ip, port);
    hosts_cut();
    hosts_enter(0);
    node_expect(source, "-*", "MIGRATE %s %d {b}second 0 120000", ip, port);
    const char *sockets;
    cr_assert_eq(shell_run(5000, &sockets, "ss -Htn dport = :%d", port), 0);
    cr_expect_null(strstr(sockets, "FIN-WAIT"), "%s", sockets);
    node_expect(source, "1", "DBSIZE");
}

/* The replaced primary answers a client whose script was running, but has written nothing. */
Test(pause, clients_that_only_read_stay_connected)
{
    struct cluster *cluster = cluster_start(3, 1, "cluster-node-timeout 1000\n");
    struct node *primary = cluster->nodes[0], *replica = cluster->nodes[3];
    struct client *client = client_open(node_port(primary));
    cr_assert(client_queue(client, "EVAL %s 1 %s",
        "redis.log(redis.LOG_WARNING, 'the script runs') "
        "local function now() return redis.call('time')[1] + 0 end "
        "local e = now() + 2 repeat until now() > e return 'done'",
        find_tag(cluster, primary)));
    cr_assert(client_flush(client));
    wait_until(10000, node_log_has(primary, "the script runs"));
    node_pause(primary);
    wait_until(30000, node_has_role(replica, "master"));
    node_resume(primary);
    client_expect_next(client, "done");
    client_close(client);
}
