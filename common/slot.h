/* Slots of the cluster. A key belongs to slot CRC16(key) mod 16384. If the key has a non-empty
 * {tag}, only the bytes between the first { and the first } after it count. Source: the Redis
 * Cluster specification, "Key distribution model"; CRC-16/XMODEM. */
#ifndef COMMON_SLOT_H
#define COMMON_SLOT_H

#include "common/bytes.h"
#include "common/error.h"
#include <stdint.h>

enum { SLOT_COUNT = 16384, SLOT_BITMAP_SIZE = SLOT_COUNT / 8 };

uint16_t crc16(const void *data, size_t len);
/* What is between the first { of a key and the next }. If it is not empty, it alone decides the
 * slot. */
struct bytes slot_hash_tag(struct bytes key);
unsigned slot_of_key(struct bytes key);

/* Parses "5461"; false if it is not a number from 0 to 16383. */
bool slot_parse(struct bytes text, unsigned *slot);
/* Parses "5461" or "5461-10922", with the lower slot first; false if it is neither. */
bool slot_parse_range(struct bytes text, unsigned *first, unsigned *last);

/* A set of slots, with the bit order of the cluster bus: slot s is bit s & 7 of byte s >> 3. */
struct slot_set {
    uint8_t bits[SLOT_BITMAP_SIZE];
};

static inline bool slot_set_has(const struct slot_set *set, unsigned slot)
{
    return set->bits[slot >> 3] >> (slot & 7) & 1;
}
static inline void slot_set_add(struct slot_set *set, unsigned slot)
{
    set->bits[slot >> 3] |= (uint8_t)(1 << (slot & 7));
}
static inline void slot_set_remove(struct slot_set *set, unsigned slot)
{
    set->bits[slot >> 3] &= (uint8_t)~(1 << (slot & 7));
}
unsigned slot_set_count(const struct slot_set *set);
bool slot_set_is_empty(const struct slot_set *set);
bool slot_set_overlaps(const struct slot_set *one, const struct slot_set *other);
bool slot_set_is_subset(const struct slot_set *set, const struct slot_set *of);
/* These change `set`: to the union, to the difference, and to the intersection. */
void slot_set_add_all(struct slot_set *set, const struct slot_set *other);
void slot_set_subtract(struct slot_set *set, const struct slot_set *other);
void slot_set_intersect(struct slot_set *set, const struct slot_set *other);
int slot_set_median(const struct slot_set *set); /* the upper one of two; -1: the set is empty */
void slot_set_add_range(struct slot_set *set, unsigned first, unsigned last); /* both included */

/* Finds the next range of slots at or after *first: sets *first and *last (included); false if
 * there is none. Start with *first = 0, and continue with *first = *last + 1 (SLOT_COUNT ends
 * it). */
bool slot_set_next_range(const struct slot_set *set, unsigned *first, unsigned *last);

/* Parses "0-99,200,300-399", separated by commas or spaces. */
bool slot_set_parse(struct bytes text, struct slot_set *set, struct error *error);

#endif
