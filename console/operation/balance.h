/* Spreads the loads of slots over nodes, and moves as little as possible. Knows neither nodes nor
 * plans, only numbers. */
#ifndef CONSOLE_OPERATION_BALANCE_H
#define CONSOLE_OPERATION_BALANCE_H

#include "common/slot.h"

enum { BALANCE_KINDS_MAX = 2 }; /* kinds of load that can be balanced together */

struct balance_node {
    double weight;   /* its part of the whole, compared with the others; 0: it loses all slots */
    double has;      /* the sum of its slots' loads */
    double share;    /* what it should have */
    bool takes_part; /* otherwise it neither gives nor takes */
};

struct balance {
    const int64_t *loads; /* of each slot, 0 or more */
    int *owners;          /* of each slot: an index in nodes */
    struct balance_node *nodes;
    size_t node_count;
};

/* Sets `has` and `share` of all nodes. At least one must have a weight. A node with a slot that is
 * larger than its share keeps that slot, and the others share the rest. */
void balance_set_shares(struct balance *balance);
/* How far the worst node is from its share, in percent of that; INFINITY where a node has slots
 * that it should lose. */
double balance_distance(const struct balance *balance);
/* Changes `owners` until each node has its share, give or take `tolerance` percent of it, or no
 * slot can move any more without making it worse. Updates `has`. */
void balance_run(struct balance *balance, double tolerance);

/* The same with as few moves as possible, and at most `most`, even if that splits ranges. No node
 * may have weight 0. Spreads `count` kinds of load at once, whose balances share `owners`. */
void balance_run_heaviest(struct balance *balances, size_t count, double tolerance, unsigned most);

#endif
