/* Converts between the dense registers of a HyperLogLog, which have 6 bits each, and an array with
 * a byte for each. `dense` points behind the header of a dense HyperLogLog. Private to
 * hyperloglog.c. */
#ifndef SERVER_TYPE_HLL_REGISTERS_H
#define SERVER_TYPE_HLL_REGISTERS_H

#include "server/type/hyperloglog.h"

/* Raises each register to the dense one, if that is higher. */
void hll_registers_merge(uint8_t registers[HLL_REGISTERS], const unsigned char *dense);
/* Overwrites the dense registers. No register may be above 63. */
void hll_registers_pack(const uint8_t registers[HLL_REGISTERS], unsigned char *dense);

#endif
