/* Commands for the keys of whole slots. */
#include "tests/support/cluster.h"
#include "tests/support/scratch.h"
#include "tests/support/wait.h"
#include <stdlib.h>
#include <string.h>

TestSuite(slots, .init = nodes_begin, .fini = nodes_end, .timeout = 60);

Test(slots, clusterscan_finds_each_key_once_by_following_redirects)
{
    enum { KEYS = 200 };
    struct cluster *cluster = cluster_start(2, 0, "");
    cluster_fill(cluster, "{a}", KEYS);
    cluster_fill(cluster, "key", KEYS);
    int seen[2][KEYS] = { 0 }, redirects = 0;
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
