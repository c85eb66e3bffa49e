/* Draws a slot of a database with a probability in proportion to its weight, without a lock.
 *
 * The weight of a slot is a power of two that is at least its number of keys, or 0. So it changes
 * rarely, and writers hardly ever touch memory that they share with those of other slots. */
#ifndef SERVER_STORE_SLOT_WEIGHTS_H
#define SERVER_STORE_SLOT_WEIGHTS_H

#include "common/slot.h"
#include <stdatomic.h>
#include <stdint.h>

enum {
    SLOT_WEIGHTS_GROUP = 128 /* slots */,
    SLOT_WEIGHTS_GROUPS = SLOT_COUNT / SLOT_WEIGHTS_GROUP
};

/* All zeroes: no slot has keys. Any thread reads it. */
struct slot_weights {
    _Atomic uint64_t sums[SLOT_WEIGHTS_GROUPS]; /* of the weights in each group; any thread adds */
    _Atomic uint8_t bits[SLOT_COUNT]; /* the bit length of each weight; set under the slot's lock */
};

/* Gives the slot the least weight for that many keys. Under the slot's lock. */
void slot_weights_set(struct slot_weights *weights, unsigned slot, uint32_t keys);
/* The same, but never lowers the weight. */
void slot_weights_raise(struct slot_weights *weights, unsigned slot, uint32_t keys);
/* Sets all weights to 0. Under the locks of all slots. */
void slot_weights_clear(struct slot_weights *weights);

/* Draws a slot and a rank below its weight, each such pair with the same probability. False: all
 * weights are 0, or one has just changed. */
bool slot_weights_draw(const struct slot_weights *weights, unsigned *slot, uint64_t *rank);

#endif
