/* A firewall cuts off the host of a primary, and answers with TCP resets. To the other nodes that
 * looks like a crash, but the primary still runs. At any time, only one node may accept writes for
 * a slot.
 *
 * To cut the hosts off, each gets the address of the other as one of its own: nothing listens
 * there, so the kernel resets all connections. */
#include "common/slot.h"
#include "tests/support/choice.h"
#include "tests/support/hosts.h"
#include "tests/support/scratch.h"
#include "tests/support/wait.h"
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

TestSuite(rejection, .init = nodes_begin, .fini = nodes_end, .timeout = 120);

enum { TIMEOUT_MS = 2000 };

/* Writes to one node continuously, and notes when it took the first write and the last one. */
struct prober {
    struct client *client;
    pthread_t thread;
    atomic_bool stop;
    /* When the first one was answered, and when the last one was sent, so that a delay of this
     * thread makes the span shorter and never longer. In ms; 0: none. */
    _Atomic int64_t first, last;
};

static void *prober_run(void *arg)
{
    struct prober *prober = arg;
    while (!prober->stop) {
        int64_t sent = now_ms();
        redisReply *reply = client_command(prober->client, "SET {%s}key value", "b1");
        if (reply != NULL && reply->type == REDIS_REPLY_STATUS) {
            prober->last = sent;
            if (prober->first == 0)
                prober->first = now_ms();
        }
        freeReplyObject(reply);
        usleep(500); /* paces its writes; not a wait for a condition */
    }
    return NULL;
}

static void prober_start(struct prober *prober, struct node *node, int host)
{
    hosts_enter(host);
    prober->client = client_open(node_port(node));
    cr_assert(client_connect(prober->client));
    cr_assert_eq(pthread_create(&prober->thread, NULL, prober_run, prober), 0);
}

static void prober_stop(struct prober *prober)
{
    prober->stop = true;
    pthread_join(prober->thread, NULL);
    client_close(prober->client);
}

/* old_program: that of the primary that is cut off; others: that of all other nodes. NULL: the
 * server under test. */
static void expect_one_primary(const char *old_program, const char *others, bool here, bool there)
{
    hosts_create();
    struct cluster *cluster = hosts_start_cluster(others, old_program, TIMEOUT_MS, "", "");
    struct prober old = {}, new = {};
    cr_assert_lt(slot_of_key(BYTES("b1")), SLOT_COUNT / 3);
    prober_start(&old, cluster->nodes[0], 0);
    prober_start(&new, cluster->nodes[3], 1);
    wait_until(5000, old.first != 0);
    int64_t start = now_ms();
    if (there)
        hosts_run(1, scratch_printf("ip addr add %s/32 dev lo", hosts_ip(0)));
    if (here)
        hosts_run(0, scratch_printf("ip addr add %s/32 dev lo", hosts_ip(1)));
    wait_until(20000, new.first != 0);
    wait_until(20000, new.last >= new.first + TIMEOUT_MS);
    prober_stop(&old);
    prober_stop(&new);
    fprintf(stderr, "the old primary took writes for %lld ms, the new one after %lld ms\n",
        (long long)(old.last - start), (long long)(new.first - start));
    /* Redis has no lease: it accepts writes for up to 1.5 node timeouts, and so possibly beyond an
     * election. But the others must not shorten the timeout as they do after a crash. */
    if (old_program != NULL)
        cr_expect_geq(new.first - start, TIMEOUT_MS);
    else
        cr_expect_lt(
            old.last, new.first, "two primaries for %lld ms", (long long)(old.last - new.first));
    free(cluster);
}

Test(rejection, both_sides_reject)
{
    expect_one_primary(NULL, NULL, true, true);
}

Test(rejection, the_side_of_the_majority_rejects, VARIANT_TEST)
{
    expect_one_primary(NULL, NULL, false, true);
}

Test(rejection, the_side_of_the_old_primary_rejects, VARIANT_TEST)
{
    expect_one_primary(NULL, NULL, true, false);
}

Test(rejection, the_others_are_redis, LONG_TEST)
{
    expect_one_primary(NULL, "redis-server", false, true);
}

Test(rejection, the_old_primary_is_redis, LONG_TEST)
{
    expect_one_primary("redis-server", NULL, false, true);
}
