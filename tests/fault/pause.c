/* A primary that was paused (SIGSTOP, a suspended machine) and replaced meanwhile acknowledges no
 * write when it wakes up, whichever servers the others are. Its replica has taken over, so such a
 * write would be lost. */
#include "tests/support/choice.h"
#include "tests/support/cluster.h"
#include "tests/support/raw.h"
#include "tests/support/scratch.h"
#include "tests/support/wait.h"
#include <stdio.h>

TestSuite(pause, .init = nodes_begin, .fini = nodes_end, .timeout = 120);

/* Sends many writes to the node, which runs some of them at most before it is paused. */
static struct raw *send_writes(struct node *node, const char *tag, int count)
{
    struct raw *raw = raw_open(node_port(node));
    struct buffer bytes = { 0 };
    cr_assert_not_null(raw);
    for (int i = 0; i < count; i++)
        buffer_printf(&bytes, "SET {%s}%d value\r\n", tag, i);
    cr_assert(raw_send(raw, bytes.data, bytes.len));
    buffer_free(&bytes);
    return raw;
}

static const char *find_tag(struct cluster *cluster, struct node *owner)
{
    const char *tag = "0";
    for (int i = 1; cluster_owner_of_key(cluster, tag) != owner; i++)
        tag = scratch_printf("%d", i);
    return tag;
}

/* Requests are waiting in the sockets of all workers when the process wakes up, and some are being
 * run. Bit i of `redis` makes node i a redis-server; node 0 is paused, and node 3 its replica. */
static void expect_no_write_after_pause(unsigned redis)
{
    enum { CLIENTS = 16, WRITES = 3000 };
    struct cluster *cluster =
        cluster_start_mixed(redis, 3, 1, "cluster-node-timeout 1000\nio-threads 4\n");
    struct node *primary = cluster->nodes[0], *replica = cluster->nodes[3];
    struct raw *clients[CLIENTS];
    int replies[CLIENTS] = { 0 };
    long before = 0, after = 0;
    const char *tag = find_tag(cluster, primary);
    for (int i = 0; i < CLIENTS; i++)
        clients[i] = send_writes(primary, tag, WRITES);
    node_pause(primary);
    for (int i = 0; i < CLIENTS; before += replies[i++])
        while (raw_read_reply(clients[i], 100).len > 0)
            replies[i]++;
    wait_until(30000, node_has_role(replica, "master"));
    node_resume(primary);
    for (int i = 0; i < CLIENTS; i++) {
        for (struct bytes reply; replies[i] < WRITES; replies[i]++) {
            reply = raw_read_reply(clients[i], 10000);
            if (reply.len == 0)
                break; /* closed without a reply */
            after += reply.data[0] == '+';
        }
        raw_close(clients[i]);
    }
    fprintf(
        stderr, "%ld writes were acknowledged before the pause, and %ld after it\n", before, after);
    cr_expect_eq(after, 0);
}

Test(pause, replaced_primary_acknowledges_no_write)
{
    expect_no_write_after_pause(0);
}

Test(pause, the_others_are_redis, LONG_TEST)
{
    expect_no_write_after_pause(076);
}

Test(pause, its_replica_is_redis, LONG_TEST)
{
    expect_no_write_after_pause(010);
}

Test(pause, another_primary_is_redis, LONG_TEST)
{
    expect_no_write_after_pause(002);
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
