/* How long a restarted primary waits for a replica that reports that it is loading. */
#include "server/cluster/message.h"
#include "tests/support/lone_node.h"

#define PRIMARY "1111111111111111111111111111111111111111"
#define REPLICA "2222222222222222222222222222222222222222"

enum { START = 1000000, LOAD_S = 300, NODE_TIMEOUT_S = 10 };

/* Times are in seconds. */
struct trouble {
    int crash;      /* the load starts over this often */
    int silence;    /* the loading node stalls for this long, halfway through */
    int standstill; /* so do both nodes */
};

/* Sends a notice per second in the name of the node. Returns for how many seconds the primary
 * waits. */
static int count_wait(const char *id, struct trouble trouble)
{
    struct cluster *cluster = lone_node_create(PRIMARY
        " 127.0.0.1:7001@17001 myself,master - 0 0 1 connected 0-16383\n" REPLICA
        " 127.0.0.1:7002@17002 slave " PRIMARY " 0 0 1 connected\n"
        "vars currentEpoch 1 lastVoteEpoch 0\n",
        1000 * NODE_TIMEOUT_S, START);
    uint64_t link = cluster_link_accepted(cluster, "127.0.0.1", "127.0.0.1", START);
    struct message_loading loading = { .offset = 100 };
    node_id_parse(bytes_of(id), &loading.id);
    int seconds = 0;
    for (; seconds < LOAD_S && !cluster_is_ok(cluster); seconds++) {
        struct buffer message = {};
        seconds += seconds == LOAD_S / 2 ? trouble.standstill : 0;
        loading.bytes = (uint64_t)(trouble.crash > 0 ? seconds % trouble.crash : seconds);
        message_encode_loading(&loading, &message);
        cluster_tick(cluster, START + 1000 * seconds);
        if (seconds < LOAD_S / 2 || seconds >= LOAD_S / 2 + trouble.silence)
            cluster_receive(cluster, link, message.data, message.len, START + 1000 * seconds);
        buffer_free(&message);
    }
    cluster_free(cluster);
    return seconds;
}

Test(loading_notice, the_wait_lasts_while_the_load_progresses)
{
    cr_expect_eq(count_wait(REPLICA, (struct trouble){}), LOAD_S);
}

Test(loading_notice, a_stalled_load_is_awaited_for_a_node_timeout)
{
    cr_expect_eq(count_wait(REPLICA, (struct trouble){ .silence = NODE_TIMEOUT_S - 2 }), LOAD_S);
    int seconds = count_wait(REPLICA, (struct trouble){ .silence = LOAD_S });
    cr_expect_lt(seconds, LOAD_S / 2 + NODE_TIMEOUT_S + 5);
}

Test(loading_notice, a_pause_of_the_waiting_node_does_not_count)
{
    cr_expect_eq(count_wait(REPLICA, (struct trouble){ .standstill = 3 * NODE_TIMEOUT_S }), LOAD_S);
}

Test(loading_notice, a_load_that_keeps_crashing_is_awaited_for_a_minute)
{
    int seconds = count_wait(REPLICA, (struct trouble){ .crash = 10 });
    cr_expect(seconds > 60 && seconds < 80 + NODE_TIMEOUT_S, "%d", seconds);
}

Test(loading_notice, only_another_node_of_the_shard_is_awaited)
{
    const char *stranger = "3333333333333333333333333333333333333333";
    cr_expect_lt(count_wait(PRIMARY, (struct trouble){}), NODE_TIMEOUT_S + 5);
    cr_expect_lt(count_wait(stranger, (struct trouble){}), NODE_TIMEOUT_S + 5);
}
