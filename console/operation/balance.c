/* The node furthest above its share repeatedly gives slots to the node furthest below its share. A
 * node gives its highest slots first, so that ranges stay together; slots that are too large are
 * left out. */
#include "console/operation/balance.h"

#include "common/memory.h"
#include <math.h>
#include <stdlib.h>

enum { BALANCE_NOBODY = -1 };

/* --- shares --- */

/* Divides the load among the nodes that aren't held. Returns whether another node has to be held,
 * because its largest slot is more than its share. */
static bool balance_share_rest(struct balance *balance, const double *largest, bool *held)
{
    double rest = 0, weights = 0;
    bool found = false;
    for (size_t i = 0; i < balance->node_count; i++) {
        const struct balance_node *node = &balance->nodes[i];
        rest += node->takes_part ? node->has : 0;
        rest -= held[i] ? node->share : 0;
        weights += node->takes_part && !held[i] ? node->weight : 0;
    }
    for (size_t i = 0; i < balance->node_count; i++) {
        struct balance_node *node = &balance->nodes[i];
        if (held[i])
            continue;
        node->share = node->takes_part && weights > 0 ? rest * node->weight / weights : 0;
        if (node->takes_part && node->weight > 0 && largest[i] > node->share) {
            held[i] = found = true;
            node->share = largest[i];
        }
    }
    return found;
}

/* Slots are whole: the remainder of the division goes to the nodes that have the most now. */
static void balance_round_shares(struct balance *balance)
{
    double sum = 0, shared = 0;
    for (size_t i = 0; i < balance->node_count; i++) {
        struct balance_node *node = &balance->nodes[i];
        sum += node->takes_part ? node->has : 0;
        node->share = floor(node->share + 1e-6);
        shared += node->share;
    }
    bool *rounded_up = memory_alloc_zeroed(balance->node_count, sizeof *rounded_up);
    for (; shared + 0.5 < sum; shared++) {
        int best = BALANCE_NOBODY;
        for (int i = 0; i < (int)balance->node_count; i++) {
            const struct balance_node *node = &balance->nodes[i];
            if (node->takes_part && node->weight > 0 && !rounded_up[i] &&
                (best == BALANCE_NOBODY || node->has > balance->nodes[best].has))
                best = i;
        }
        if (best == BALANCE_NOBODY)
            break;
        balance->nodes[best].share++;
        rounded_up[best] = true;
    }
    free(rounded_up);
}

void balance_set_shares(struct balance *balance)
{
    double *largest = memory_alloc_zeroed(balance->node_count, sizeof *largest);
    bool *held = memory_alloc_zeroed(balance->node_count, sizeof *held);
    for (size_t i = 0; i < balance->node_count; i++)
        balance->nodes[i].has = 0;
    for (unsigned s = 0; s < SLOT_COUNT; s++) {
        int owner = balance->owners[s];
        double load = (double)balance->loads[s];
        balance->nodes[owner].has += load;
        largest[owner] = load > largest[owner] ? load : largest[owner];
    }
    while (balance_share_rest(balance, largest, held)) {
    }
    balance_round_shares(balance);
    free(largest);
    free(held);
}

double balance_distance(const struct balance *balance)
{
    double worst = 0;
    for (size_t i = 0; i < balance->node_count; i++) {
        const struct balance_node *node = &balance->nodes[i];
        if (node->takes_part && node->weight > 0 && node->share > 0)
            worst = fmax(worst, 100 * fabs(node->has - node->share) / node->share);
    }
    for (unsigned s = 0; s < SLOT_COUNT; s++) {
        const struct balance_node *node = &balance->nodes[balance->owners[s]];
        if (node->takes_part && node->weight == 0)
            return INFINITY;
    }
    return worst;
}

/* --- moving --- */

static void balance_move(struct balance *balance, unsigned slot, int to)
{
    balance->nodes[balance->owners[slot]].has -= (double)balance->loads[slot];
    balance->nodes[to].has += (double)balance->loads[slot];
    balance->owners[slot] = to;
}

/* The node furthest below its share; the first one in a tie. */
static int balance_neediest(const struct balance *balance)
{
    int best = BALANCE_NOBODY;
    double most = 0;
    for (int i = 0; i < (int)balance->node_count; i++) {
        const struct balance_node *node = &balance->nodes[i];
        double lacks = node->share - node->has;
        if (node->takes_part && node->weight > 0 && (best == BALANCE_NOBODY || lacks > most)) {
            best = i;
            most = lacks;
        }
    }
    return best;
}

/* A node that is to lose all its slots gives them to the other nodes in turn, filling each up to
 * its share. */
static void balance_empty(struct balance *balance, int from)
{
    int to = BALANCE_NOBODY;
    for (unsigned s = SLOT_COUNT; s-- > 0;) {
        if (balance->owners[s] != from)
            continue;
        const struct balance_node *target = to != BALANCE_NOBODY ? &balance->nodes[to] : NULL;
        if (target == NULL || target->has + (double)balance->loads[s] / 2 > target->share)
            to = balance_neediest(balance);
        balance_move(balance, s, to);
    }
}

/* Gives slots of this load or less, the highest first, until at most `slack` of it is left. Slots
 * without any load move too, but only if they lie between two slots that move. Returns what is
 * left. */
static double balance_give(struct balance *balance, int from, int to, double load, double slack)
{
    unsigned above =
        SLOT_COUNT; /* the last slot given; between it and s are only slots without load */
    for (unsigned s = SLOT_COUNT; load > slack && s-- > 0;) {
        double slot_load = (double)balance->loads[s];
        if (balance->owners[s] != from || slot_load > load) {
            above = SLOT_COUNT;
        } else if (slot_load > 0) {
            for (unsigned between = s + 1; above < SLOT_COUNT && between < above; between++)
                balance_move(balance, between, to);
            balance_move(balance, s, to);
            load -= slot_load;
            above = s;
        }
    }
    return load;
}

/* Gives the smallest slot that is larger than the load, if that brings the two nodes closer to
 * their shares overall. */
static bool balance_give_larger(struct balance *balance, int from, int to, double load)
{
    unsigned best = SLOT_COUNT;
    for (unsigned s = 0; s < SLOT_COUNT; s++) {
        double slot_load = (double)balance->loads[s];
        if (balance->owners[s] == from && slot_load > load && slot_load < 2 * load &&
            (best == SLOT_COUNT || slot_load < (double)balance->loads[best]))
            best = s;
    }
    if (best < SLOT_COUNT)
        balance_move(balance, best, to);
    return best < SLOT_COUNT;
}

/* The node furthest above its share that isn't stuck. A stuck node has found no slot to give. */
static int balance_richest(const struct balance *balance, const bool *stuck)
{
    int best = BALANCE_NOBODY;
    double most = 0;
    for (int i = 0; i < (int)balance->node_count; i++) {
        const struct balance_node *node = &balance->nodes[i];
        if (node->takes_part && !stuck[i] && node->has - node->share > most) {
            best = i;
            most = node->has - node->share;
        }
    }
    return best;
}

void balance_run(struct balance *balance, double tolerance)
{
    double slack = tolerance / 200; /* fitting the rest exactly would tear ranges of slots apart */
    bool *stuck = memory_alloc_zeroed(balance->node_count, sizeof *stuck);
    for (int i = 0; i < (int)balance->node_count; i++)
        if (balance->nodes[i].takes_part && balance->nodes[i].weight == 0)
            balance_empty(balance, i);
    for (unsigned moves = 0; moves < SLOT_COUNT && balance_distance(balance) > tolerance; moves++) {
        int from = balance_richest(balance, stuck), to = balance_neediest(balance);
        if (from == BALANCE_NOBODY || from == to)
            break;
        double load = fmin(balance->nodes[from].has - balance->nodes[from].share,
            balance->nodes[to].share - balance->nodes[to].has);
        if (balance_give(balance, from, to, load, slack * balance->nodes[to].share) < load)
            continue;
        if (slack > 0)
            slack = 0;
        else if (!balance_give_larger(balance, from, to, load))
            stuck[from] = true;
    }
    free(stuck);
}

/* --- several kinds of load --- */

/* Makes the kinds of load comparable: the factor that turns the square of a load into the square of
 * its part of the whole. */
static double balance_scale(const struct balance *balance)
{
    double sum = 0;
    for (size_t i = 0; i < balance->node_count; i++)
        sum += balance->nodes[i].takes_part ? balance->nodes[i].has : 0;
    return sum > 0 ? 1 / (sum * sum) : 0;
}

/* The slot of `from` whose move most reduces the sum of the squared distances of the two nodes from
 * their shares; SLOT_COUNT if none helps. */
static unsigned balance_best_slot(const struct balance *balances, size_t count, int from, int to)
{
    double gaps[BALANCE_KINDS_MAX], scales[BALANCE_KINDS_MAX], most = 0;
    unsigned best = SLOT_COUNT;
    for (size_t i = 0; i < count; i++) {
        const struct balance_node *giver = &balances[i].nodes[from],
                                  *taker = &balances[i].nodes[to];
        gaps[i] = (giver->has - giver->share) + (taker->share - taker->has);
        scales[i] = balance_scale(&balances[i]);
    }
    for (unsigned s = 0; s < SLOT_COUNT; s++) {
        double gain = 0, size = 0;
        for (size_t i = 0; i < count && balances->owners[s] == from; i++) {
            double load = (double)balances[i].loads[s];
            gain += load * (gaps[i] - load) * scales[i];
            size += load * load * scales[i];
        }
        /* A slot that would leave the taker almost as overloaded is not worth a move. */
        if (gain > most && gain >= size / 4) {
            best = s;
            most = gain;
        }
    }
    return best;
}

/* Moves one slot away from a node that has too much of this kind of load. False: none helps. */
static bool balance_move_best(struct balance *balances, size_t count, const struct balance *kind)
{
    bool *stuck = memory_alloc_zeroed(kind->node_count, sizeof *stuck);
    int from = BALANCE_NOBODY, to = balance_neediest(kind);
    unsigned slot = SLOT_COUNT;
    while (slot == SLOT_COUNT && (from = balance_richest(kind, stuck)) != BALANCE_NOBODY) {
        slot = from != to ? balance_best_slot(balances, count, from, to) : SLOT_COUNT;
        stuck[from] = true;
    }
    free(stuck);
    for (size_t i = 0; i < count && slot < SLOT_COUNT; i++) {
        balances[i].owners[slot] = from; /* shared, so the move of the last kind has changed it */
        balance_move(&balances[i], slot, to);
    }
    return slot < SLOT_COUNT;
}

void balance_run_heaviest(struct balance *balances, size_t count, double tolerance, unsigned most)
{
    unsigned moves = 0;
    for (size_t i = 0, in_vain = 0; moves < most && in_vain < count; i = (i + 1) % count) {
        bool has_moved = balance_distance(&balances[i]) > tolerance &&
                         balance_move_best(balances, count, &balances[i]);
        moves += has_moved;
        in_vain = has_moved ? 0 : in_vain + 1;
    }
}
