/* Dense registers of HyperLogLogs, compared with the format bit by bit. */
#include "server/type/hll_registers.h"

#include <criterion/criterion.h>
#include <stdlib.h>

static unsigned register_at(const unsigned char *dense, unsigned index)
{
    unsigned value = 0;
    for (unsigned bit = 0, at = index * 6; bit < 6; bit++, at++)
        value |= (dense[at / 8] >> at % 8 & 1u) << bit;
    return value;
}

Test(hll_registers, are_packed_and_merged_with_all_their_bits)
{
    static uint8_t ours[HLL_REGISTERS], theirs[HLL_REGISTERS], merged[HLL_REGISTERS];
    unsigned char *hll = calloc(1, HLL_DENSE_SIZE), *dense = hll + HLL_HEADER;
    for (unsigned i = 0; i < HLL_REGISTERS; i++) {
        merged[i] = ours[i] = (uint8_t)(rand() % 64);
        theirs[i] = (uint8_t)(rand() % 64);
    }
    hll_registers_pack(theirs, dense);
    hll_registers_merge(merged, dense);
    for (unsigned i = 0; i < HLL_REGISTERS; i++) {
        cr_assert_eq(register_at(dense, i), theirs[i], "register %u", i);
        cr_assert_eq(merged[i], ours[i] > theirs[i] ? ours[i] : theirs[i], "register %u", i);
    }
    free(hll);
}
