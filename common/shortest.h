/* The few decimal digits that identify a double. */
#ifndef COMMON_SHORTEST_H
#define COMMON_SHORTEST_H

#include <stdint.h>

/* The number digits * 10^exponent. */
struct decimal {
    uint64_t digits;
    int exponent;
};

/* A decimal of up to 18 digits that strtod reads as `value`, which is finite and above 0. For about
 * one value in a thousand, a shorter one exists. Any thread. */
struct decimal shortest_decimal(double value);

#endif
