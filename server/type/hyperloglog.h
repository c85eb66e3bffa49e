/* HyperLogLogs in Redis's format: estimate how many different elements were added, within about one
 * percent, in at most 12 kB.
 *
 *   "HYLL"        4 bytes
 *   encoding      1 byte: 0 dense, 1 sparse
 *   zeroes        3 bytes
 *   count         8 bytes, little endian: the last estimate; highest bit set: out of date
 *   registers
 *
 * Dense: 16384 registers of 6 bits, the lowest bits first. Sparse: runs of equal registers,
 *
 *   00llllll            l + 1 registers are 0
 *   01llllll llllllll   l + 1 registers are 0
 *   1vvvvvll            l + 1 registers are v + 1
 *
 * Clients can write any bytes: every function except those for dense registers checks what it reads
 * and says if it is invalid. The functions work on a buffer. A dense HyperLogLog never grows, so
 * its buffer may have borrowed data. */
#ifndef SERVER_TYPE_HYPERLOGLOG_H
#define SERVER_TYPE_HYPERLOGLOG_H

#include "common/buffer.h"
#include <stdint.h>

enum {
    HLL_REGISTERS = 16384,
    HLL_HEADER = 16,
    HLL_DENSE_SIZE = HLL_HEADER + HLL_REGISTERS * 6 / 8,
};

enum hll_outcome { HLL_UNCHANGED, HLL_CHANGED, HLL_CORRUPT };

/* Checks the header and, if it is dense, the length. All other functions need bytes that passed
 * this check. */
bool hll_is_valid(struct bytes bytes);
bool hll_is_dense(struct bytes bytes);

/* Appends a new, empty, sparse HyperLogLog to the buffer. */
void hll_create(struct buffer *hll);
/* Adds an element. A sparse HyperLogLog that would exceed sparse_max bytes becomes dense. */
enum hll_outcome hll_add(struct buffer *hll, struct bytes element, size_t sparse_max);
/* Sets the registers to these values, none of which is lower than the present one: see hll_merge.
 * False: the HyperLogLog is corrupt. */
bool hll_raise_all(struct buffer *hll, const uint8_t registers[HLL_REGISTERS], size_t sparse_max);
/* Converts to dense; HLL_UNCHANGED if it is already dense. */
enum hll_outcome hll_make_dense(struct buffer *hll);

/* Raises each registers[i] to the i-th register of the HyperLogLog. False: it is corrupt. */
bool hll_merge(uint8_t registers[HLL_REGISTERS], struct bytes hll);
/* Estimate the number of elements. hll_count returns false if the HyperLogLog is corrupt. */
bool hll_count(struct bytes hll, uint64_t *count);
uint64_t hll_count_registers(const uint8_t registers[HLL_REGISTERS]);

/* The count in the header. False: it is out of date. */
bool hll_cached(struct bytes hll, uint64_t *count);
void hll_cache(char *hll, uint64_t count);
void hll_forget_cached(char *hll);

/* Writes the runs of a sparse HyperLogLog as text, "Z:100 v:3,1 z:2", even if they are incomplete.
 * False: it is longer than any valid one. */
bool hll_describe(struct bytes hll, struct buffer *out);

/* Compares both encodings with each other, and estimates with true counts. NULL: no error was
 * found. */
const char *hll_self_test(void);

#endif
