/* A client of a whole cluster, like the client libraries: it remembers which node serves which
 * slot, and follows MOVED and ASK. A router is for one thread at a time. */
#ifndef TESTS_SUPPORT_ROUTER_H
#define TESTS_SUPPORT_ROUTER_H

#include "tests/support/client.h"

struct router;

/* Some ports of the cluster; redirects reveal the others. */
struct router *router_open(const int *ports, int count);
void router_close(struct router *router);
void router_set_timeout(struct router *router, int ms); /* for each reply; 1000 by default */

struct router_answer {
    redisReply *reply; /* the caller frees it with freeReplyObject; NULL: no node replied */
    int port;          /* of the last node asked */
    int redirects;     /* how many MOVED and ASK were followed */
    int broken;        /* how many connections broke or were refused */
    bool unclear;      /* one of them broke after the command was sent, so it may have run */
};

/* Runs a command with one key. Follows up to 16 redirects; any other error is the reply. Where a
 * connection breaks and `retry` is set, one other node is asked. */
struct router_answer router_run(
    struct router *router, bool retry, const char *key, int argc, const char **argv);

/* Runs a command and returns its reply as reply_text does. Asks again until a node replies, and the
 * cluster is not down; the test fails after limit_ms. */
const char *router_text(
    struct router *router, int limit_ms, const char *key, int argc, const char **argv);

#endif
