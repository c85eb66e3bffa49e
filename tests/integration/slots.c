/* Commands for the keys of whole slots. */
#include "tests/support/cluster.h"
#include "tests/support/raw.h"
#include "tests/support/scratch.h"
#include "tests/support/wait.h"
#include <stdlib.h>
#include <string.h>

TestSuite(slots, .init = nodes_begin, .fini = nodes_end, .timeout = 60);

Test(slots, clusterscan_finds_each_key_once_by_following_redirects)
{
    enum { KEYS = 200 };
    struct cluster *cluster = cluster_start(2, 0, "cluster-node-timeout 15000\n");
    cluster_fill(cluster, "{a}", KEYS);
    cluster_fill(cluster, "key", KEYS);
    int seen[2][KEYS] = {}, redirects = 0;
    struct node *node = cluster->nodes[1];
    const char *cursor = "0";
    for (bool done = false; !done;) {
        redisReply *reply =
            client_command_kept(node_client(node), "CLUSTERSCAN %s COUNT 7", cursor);
        cr_assert_not_null(reply);
        if (reply->type == REDIS_REPLY_ERROR) {
            node = cluster->nodes[node == cluster->nodes[0]];
            cr_assert(strstr(reply->str, node_address(node)) && ++redirects <= 2, "%s", reply->str);
            continue;
        }
        for (size_t i = 0; i < reply->element[1]->elements; i++) {
            const char *key = reply->element[1]->element[i]->str;
            seen[key[0] == 'k'][atoi(key + 3)]++;
        }
        cursor = reply->element[0]->str;
        done = strcmp(cursor, "0") == 0;
    }
    for (int i = 0; i < KEYS; i++)
        cr_assert(seen[0][i] == 1 && seen[1][i] == 1, "key %d: %d, %d", i, seen[0][i], seen[1][i]);
}

Test(slots, flushslot_reaches_older_replicas_and_subscribers)
{
    struct node *primary =
        node_start_owner("repl-diskless-sync-delay 0\nnotify-keyspace-events Kg\n");
    struct node *replica =
        node_start_program("redis-server", "replicaof 127.0.0.1 %d\n", node_port(primary));
    node_expect(primary, "OK", "SET b 1");
    node_expect(primary, "OK", "SET c 1");
    node_expect(
        primary, "(nil)", "EVAL %s 0", "for i = 1, 300 do redis.call('set', '{a}' .. i, i) end");
    wait_until(10000, node_in_sync(replica, primary));
    struct raw *subscriber =
        raw_open_subscriber(node_port(primary), "SUBSCRIBE __keyspace@0__:{a}7");
    node_expect(primary, "OK", "CLUSTER FLUSHSLOT 15495");
    raw_expect_message(subscriber, "message", "__keyspace@0__:{a}7", "del");
    node_expect(primary, "OK", "MULTI");
    node_expect(primary, "QUEUED", "CLUSTER FLUSHSLOT 3300");
    node_expect(primary, "[OK]", "EXEC");
    wait_until(10000, node_in_sync(replica, primary));
    node_expect(primary, "[c]", "KEYS *");
    node_expect(replica, "[c]", "KEYS *");
    raw_close(subscriber);
}
