/* Grisu2, from Florian Loitsch: "Printing Floating-Point Numbers Quickly and Accurately with
 * Integers" (2010). Valkey and Redis 7.2 use it. Libraries with later algorithms always find the
 * shortest digits, so their results differ from those of these servers for some values.
 *
 * All numbers between the midpoints to the two neighbors of a double are read as that double. The
 * ends of this interval are multiplied by a power of ten, which turns them into fixed-point numbers
 * of 64 bits. Digits of the upper end are then taken until they name a number in the interval. */
#include "common/shortest.h"

#include <string.h>

enum {
    FIRST_POWER = -348, /* the table has every eighth power of ten from this one on */
    POWER_STEP = 8,
    POWERS = 87,
    FRACTION_BITS_MAX = 60, /* so that ten times a fraction fits into 64 bits */
};

/* The number bits * 2^exponent. */
struct binary {
    uint64_t bits;
    int exponent;
};

static struct binary shortest_powers[POWERS]; /* written before main */

/* Computes the powers on one side of 1 with 124 bits, and rounds them to 64. */
static void shortest_fill_powers(int direction)
{
    const unsigned __int128 top = (unsigned __int128)1 << 123;
    unsigned __int128 bits = top;
    for (int power = 0, exponent = -123; power >= FIRST_POWER; power += direction) {
        int index = (power - FIRST_POWER) / POWER_STEP;
        if (index == POWERS)
            break;
        if ((power - FIRST_POWER) % POWER_STEP == 0)
            shortest_powers[index] =
                (struct binary){ (uint64_t)(((bits >> 59) + 1) >> 1), exponent + 60 };
        bits = direction > 0 ? bits * 10 : bits * 16 / 10;
        for (exponent -= direction > 0 ? 0 : 4; bits >= 2 * top; exponent++)
            bits >>= 1;
    }
}

__attribute__((constructor)) static void shortest_init(void)
{
    shortest_fill_powers(1);
    shortest_fill_powers(-1);
}

/* The index of the lowest power that leaves a product with at most FRACTION_BITS_MAX. */
static int shortest_find_power(int exponent)
{
    int least = -FRACTION_BITS_MAX - 64 - exponent;
    int index = (least - shortest_powers[0].exponent) * 37 / 984; /* a step has 26.6 bits */
    while (shortest_powers[index].exponent < least)
        index++;
    return index;
}

static uint64_t shortest_multiply(uint64_t a, uint64_t b)
{
    return (uint64_t)(((unsigned __int128)a * b + (UINT64_C(1) << 63)) >> 64);
}

/* Distances from the upper end of the interval, down to: */
struct distances {
    uint64_t digits, value, lower_end;
};

/* Lowers the last digit, which is worth `unit`, while that gets nearer to the value. */
static uint64_t shortest_approach(uint64_t digits, struct distances to, uint64_t unit)
{
    while (to.digits < to.value && to.lower_end - to.digits >= unit &&
           (to.digits + unit < to.value || to.value - to.digits > to.digits + unit - to.value)) {
        digits--;
        to.digits += unit;
    }
    return digits;
}

/* Takes four digits of the fraction at a time, as long as more digits are needed after them. */
static void shortest_skip_digits(struct decimal *result, struct distances *to, int point)
{
    enum { FOUR = 10000 };
    uint64_t mask = (UINT64_C(1) << point) - 1;
    while (to->lower_end < mask / FOUR && (to->digits * FOUR & mask) >= to->lower_end * FOUR) {
        uint64_t four = (uint64_t)((unsigned __int128)to->digits * FOUR >> point);
        *result = (struct decimal){ result->digits * FOUR + four, result->exponent - 4 };
        *to =
            (struct distances){ to->digits * FOUR & mask, to->value * FOUR, to->lower_end * FOUR };
    }
}

/* The three numbers have `point` bits after the binary point. */
static struct decimal shortest_take_digits(
    uint64_t lower, uint64_t value, uint64_t upper, int point)
{
    uint64_t unit = UINT64_C(1) << point;
    struct decimal result = { upper >> point, 0 };
    struct distances to = { upper & (unit - 1), upper - value, upper - lower };
    if (to.digits <= to.lower_end) { /* the whole part suffices, and perhaps less */
        while (result.digits >= 10 && to.digits + result.digits % 10 * unit <= to.lower_end) {
            to.digits += result.digits % 10 * unit;
            result = (struct decimal){ result.digits / 10, result.exponent + 1 };
            unit *= 10;
        }
    } else {
        shortest_skip_digits(&result, &to, point);
        do {
            to = (struct distances){ to.digits * 10, to.value * 10, to.lower_end * 10 };
            result.digits = result.digits * 10 + (to.digits >> point);
            result.exponent--;
            to.digits &= unit - 1;
        } while (to.digits >= to.lower_end);
    }
    result.digits = shortest_approach(result.digits, to, unit);
    return result;
}

struct decimal shortest_decimal(double value)
{
    const uint64_t hidden = UINT64_C(1) << 52;
    uint64_t raw;
    memcpy(&raw, &value, sizeof(raw));
    int biased = (int)(raw >> 52);
    uint64_t bits = (raw & (hidden - 1)) | (biased > 0 ? hidden : 0);
    int shift = __builtin_clzll(bits), exponent = (biased > 0 ? biased : 1) - 1075 - shift;
    uint64_t middle = bits << shift, above = UINT64_C(1) << (shift - 1);
    uint64_t below = bits == hidden ? above / 2 : above;

    /* The products may be wrong by 1, so the interval is narrowed by that much. */
    int index = shortest_find_power(exponent);
    struct binary power = shortest_powers[index];
    struct decimal result = shortest_take_digits(shortest_multiply(middle - below, power.bits) + 1,
        shortest_multiply(middle, power.bits), shortest_multiply(middle + above, power.bits) - 1,
        -(exponent + power.exponent + 64));
    result.exponent -= FIRST_POWER + index * POWER_STEP;
    return result;
}
