/* A cluster of server processes. Its first nodes start as primaries with equal shares of the slots,
 * the others as their replicas: node `primaries + i * replicas + r` is replica r of node i. */
#ifndef TESTS_SUPPORT_CLUSTER_H
#define TESTS_SUPPORT_CLUSTER_H

#include "tests/support/node.h"

struct cluster {
    struct node *nodes[32];
    int count;
    int primaries; /* at the start */
    int replicas;  /* of each primary, at the start */
};

enum cluster_tool {
    CLUSTER_BY_COMMANDS,  /* CLUSTER MEET, ADDSLOTSRANGE and REPLICATE: the fastest */
    CLUSTER_BY_REDIS_CLI, /* redis-cli --cluster create */
    CLUSTER_BY_SLOTCTL,   /* slotctl create --yes */
};

/* Starts the nodes, forms a cluster of them by commands, and returns when it is healthy. Each
 * redis.conf has "cluster-enabled yes", "cluster-node-timeout 2000", "maxmemory 100gb" and
 * "maxmemory-policy allkeys-lru", then the lines of config, which may change them. */
struct cluster *cluster_start(int primaries, int replicas, const char *config, ...)
    __attribute__((format(printf, 3, 4)));
/* The same with some nodes that are redis-server: node i is where bit i of `redis` is set. */
struct cluster *cluster_start_mixed(unsigned redis, int primaries, int replicas, const char *config,
    ...) __attribute__((format(printf, 4, 5)));
/* Starts the nodes only: they don't know each other. */
struct cluster *cluster_start_nodes(int primaries, int replicas, const char *config, ...)
    __attribute__((format(printf, 3, 4)));
/* Forms a cluster of nodes that don't know each other, and returns when it is healthy. */
void cluster_form(struct cluster *cluster, enum cluster_tool tool);
/* The same by commands, with CLUSTER_FEW_SLOTS for each primary but the one with index `large`.
 * Emptying a primary key by key takes over a millisecond of CPU time per slot. */
enum { CLUSTER_FEW_SLOTS = 20 };
void cluster_form_unevenly(struct cluster *cluster, int large);
/* Starts one more node, which the others don't know yet. program NULL: the server under test. */
struct node *cluster_add_node(struct cluster *cluster, const char *program);
/* Sends CLUSTER MEET to node 0, and returns when all nodes know the new one. */
void cluster_meet_node(struct cluster *cluster, struct node *node);

/* Whether all running nodes say cluster_state:ok, are connected to each other, see each other
 * without pfail, fail and handshake, agree on the owner of each slot and on who is a replica, and
 * all replicas have their primary's data. */
bool cluster_is_healthy(struct cluster *cluster);
void cluster_wait_ok(struct cluster *cluster, int limit_ms); /* until it is healthy */
/* Whether each slot has an owner, and the same one for all running nodes. */
bool cluster_agrees_on_owners(struct cluster *cluster);

struct node *cluster_node_by_id(struct cluster *cluster, const char *id);
/* The owner as some running node sees it; NULL where there is none or it isn't in `nodes`. */
struct node *cluster_owner_of_slot(struct cluster *cluster, unsigned slot);
struct node *cluster_owner_of_key(struct cluster *cluster, const char *key);
/* A key of one letter that the node owns; the node has at least a tenth of the slots. */
const char *cluster_find_key(struct cluster *cluster, struct node *owner);
/* A running node that says that it is a replica of this primary; NULL where there is none. */
struct node *cluster_replica_of(struct cluster *cluster, struct node *primary);
/* The line that describes `node` in the observer's CLUSTER NODES; "" where there is none. */
const char *cluster_nodes_line(struct node *observer, struct node *node);
/* Whether that line has this flag, for example "fail", "fail?" or "master". */
bool cluster_sees(struct node *observer, struct node *node, const char *flag);
int cluster_first_port(const struct cluster *cluster); /* the port of node 0 */

/* Writes the keys PREFIX0 to PREFIX(count - 1), each with the value "value-of-KEY". */
void cluster_fill(struct cluster *cluster, const char *prefix, int count);
/* Reads these keys back and returns how many are missing or have another value. */
int cluster_count_wrong(struct cluster *cluster, const char *prefix, int count);
int64_t cluster_count_keys(struct cluster *cluster); /* the sum of DBSIZE of all primaries */

#endif
