/* Operations on the bits of strings. Bit 0 is the highest bit of the first byte. */
#ifndef SERVER_TYPE_BITMAP_H
#define SERVER_TYPE_BITMAP_H

#include "common/bytes.h"
#include <stdint.h>

/* Counts the bits that are set. */
int64_t bitmap_count(struct bytes bytes);
/* Counts in the bits from first to last, both included. Both must be within the bytes. */
int64_t bitmap_count_range(struct bytes bytes, int64_t first, int64_t last);

/* Finds the first bit that equals `bit`, from first to last (both included, both within the bytes).
 * -1: there is none. */
int64_t bitmap_find(struct bytes bytes, int64_t first, int64_t last, bool bit);

enum bitmap_operation {
    BITMAP_AND,
    BITMAP_OR,
    BITMAP_XOR,
    BITMAP_NOT,
    BITMAP_DIFF,  /* set in the first source, and in none of the others */
    BITMAP_DIFF1, /* not set in the first source, but in one of the others */
    BITMAP_ANDOR, /* set in the first source, and in one of the others */
    BITMAP_ONE,   /* set in exactly one source */
    BITMAP_OPERATIONS
};
/* Combines the sources into out, of `len` bytes. No source may be longer; shorter ones are padded
 * with zeroes. BITMAP_NOT takes one source, of len bytes. count is at least 1, and at least 2
 * for the operations that compare the first source with the others. */
void bitmap_join(enum bitmap_operation operation, const struct bytes *sources, size_t count,
    char *out, size_t len);

/* --- Fields: integers of 1 to 64 bits at any bit offset, the highest bit first. --- */

/* Bits beyond the end are zeroes. A signed field is returned with its sign extended. */
uint64_t bitmap_field_read(struct bytes bytes, uint64_t offset, unsigned bits, bool is_signed);
/* The field must be within the len bytes. */
void bitmap_field_write(char *data, size_t len, uint64_t offset, unsigned bits, uint64_t value);

enum bitmap_overflow { BITMAP_WRAP, BITMAP_SATURATE, BITMAP_FAIL };
/* Sets *sum to value + by, wrapped or saturated if a field of this many bits can't hold it
 * (BITMAP_FAIL: wrapped). Returns whether it fits. The value of a signed field is an int64_t. */
bool bitmap_field_add(uint64_t value, int64_t by, unsigned bits, bool is_signed,
    enum bitmap_overflow overflow, uint64_t *sum);

#endif
