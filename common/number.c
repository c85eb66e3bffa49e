/* Parses and writes numbers exactly as Redis does: a client must get the same "1e+20" from both.
 * Integers and plain decimals are handled here, because they are frequent. The C library reads
 * other floating point numbers and writes long doubles, as in Redis. LC_NUMERIC must be "C". */
#include "common/number.h"

#include "common/memory.h"
#include "common/shortest.h"
#include <ctype.h>
#include <errno.h>
#include <math.h>
#include <stdckdint.h>
#include <stdio.h>
#include <stdlib.h>

enum { DIGITS_MAX = 20 }; /* digits of 2^64 - 1 */

bool number_parse_unsigned(struct bytes text, uint64_t *value)
{
    if (text.len == 0 || text.len > DIGITS_MAX || (text.data[0] == '0' && text.len > 1))
        return false;
    uint64_t sum = 0;
    for (size_t i = 0; i < text.len; i++) {
        unsigned digit = (unsigned char)text.data[i] - (unsigned)'0';
        if (digit > 9 || sum > (UINT64_MAX - digit) / 10)
            return false;
        sum = sum * 10 + digit;
    }
    *value = sum;
    return true;
}

bool number_parse(struct bytes text, int64_t *value)
{
    bool negative = text.len > 0 && text.data[0] == '-';
    if (negative) {
        text.data++;
        text.len--;
    }
    uint64_t magnitude;
    if (!number_parse_unsigned(text, &magnitude))
        return false;
    if (!negative) {
        if (magnitude > INT64_MAX)
            return false;
        *value = (int64_t)magnitude;
        return true;
    }
    if (magnitude == 0 || magnitude > (uint64_t)INT64_MAX + 1)
        return false;
    *value = (int64_t)(0 - magnitude);
    return true;
}

static size_t number_count_digits(uint64_t value)
{
    for (size_t len = 1;; len += 4, value /= 10000) {
        if (value < 10)
            return len;
        if (value < 100)
            return len + 1;
        if (value < 1000)
            return len + 2;
        if (value < 10000)
            return len + 3;
    }
}

size_t number_format_unsigned(char *out, uint64_t value)
{
    /* Writes from the end, four digits at a time, since the divisions cost the most and depend on
     * each other. */
    static const char pairs[] = "0001020304050607080910111213141516171819"
                                "2021222324252627282930313233343536373839"
                                "4041424344454647484950515253545556575859"
                                "6061626364656667686970717273747576777879"
                                "8081828384858687888990919293949596979899";
    size_t len = number_count_digits(value), at = len;
    while (value >= 10000) {
        unsigned four = (unsigned)(value % 10000);
        value /= 10000;
        at -= 4;
        memcpy(out + at, pairs + four / 100 * 2, 2);
        memcpy(out + at + 2, pairs + four % 100 * 2, 2);
    }
    if (value >= 100) {
        at -= 2;
        memcpy(out + at, pairs + value % 100 * 2, 2);
        value /= 100;
    }
    if (value >= 10)
        memcpy(out, pairs + value * 2, 2);
    else
        out[0] = (char)('0' + value);
    return len;
}

size_t number_format(char *out, int64_t value)
{
    if (value >= 0)
        return number_format_unsigned(out, (uint64_t)value);
    *out = '-';
    return 1 + number_format_unsigned(out + 1, 0 - (uint64_t)value);
}

/* Whether strtod or strtold has parsed the whole text as a number in range. It stopped at `end`;
 * `class` is fpclassify of its result. */
static bool number_is_whole_text(const char *text, size_t len, const char *end, int class)
{
    if (isspace((unsigned char)text[0]) || (size_t)(end - text) != len || class == FP_NAN)
        return false;
    return errno != EINVAL && !(errno == ERANGE && (class == FP_INFINITE || class == FP_ZERO));
}

/* The double that is nearest to dividend / divisor, neither of which is 0. The quotient is computed
 * to more than 60 bits, and its lowest bit says whether anything is left, so that the conversion
 * rounds correctly. */
static double number_divide(uint64_t dividend, uint64_t divisor)
{
    const uint64_t exact = UINT64_C(1) << 53;
    if (dividend <= exact) /* both are exact, as are powers of ten up to 10^22 */
        return (double)dividend / (double)divisor;
    int shift = __builtin_clzll(dividend) + 62 - __builtin_clzll(divisor);
    unsigned __int128 scaled = (unsigned __int128)dividend << shift;
    uint64_t quotient = (uint64_t)(scaled / divisor);
    quotient |= (unsigned __int128)quotient * divisor != scaled;
    return ldexp((double)quotient, -shift);
}

/* Reads a plain decimal of up to 19 digits, such as -12.5, in a fifth of the time of strtod and
 * with the same result. */
static bool number_parse_decimal(struct bytes text, double *value)
{
    bool negative = text.len > 0 && text.data[0] == '-', has_point = false;
    uint64_t sum = 0, scale = 1;
    int digits = 0;
    for (size_t i = negative; i < text.len; i++) {
        unsigned digit = (unsigned char)text.data[i] - (unsigned)'0';
        if (text.data[i] == '.' && !has_point) {
            has_point = true;
            continue;
        }
        if (digit > 9 || ++digits == DIGITS_MAX)
            return false;
        sum = sum * 10 + digit;
        scale *= has_point ? 10 : 1;
    }
    if (digits == 0)
        return false;
    double magnitude = scale == 1 ? (double)sum : number_divide(sum, scale);
    *value = negative ? -magnitude : magnitude;
    return true;
}

bool number_parse_double(struct bytes text, double *value)
{
    char buffer[256];
    if (number_parse_decimal(text, value))
        return true;
    if (text.len == 0)
        return false;
    char *copy = text.len < sizeof(buffer) ? buffer : memory_alloc(text.len + 1);
    memcpy(copy, text.data, text.len);
    copy[text.len] = '\0';
    char *end;
    errno = 0;
    double parsed = strtod(copy, &end);
    bool ok = number_is_whole_text(copy, text.len, end, fpclassify(parsed));
    if (ok)
        *value = parsed;
    if (copy != buffer)
        free(copy);
    return ok;
}

bool number_parse_long_double(struct bytes text, long double *value)
{
    char copy[DOUBLE_TEXT_MAX];
    if (text.len == 0 || text.len >= sizeof(copy))
        return false;
    memcpy(copy, text.data, text.len);
    copy[text.len] = '\0';
    char *end;
    errno = 0;
    long double parsed = strtold(copy, &end);
    if (!number_is_whole_text(copy, text.len, end, fpclassify(parsed)))
        return false;
    *value = parsed;
    return true;
}

/* Writes what "%.17g" writes for a value between 0.0001 and 2^52 that is not whole. The value is an
 * integer divided by 2^shift; times a power of ten, that integer still fits into 128 bits, so the
 * 17 digits are exact. A tie is rounded to the even digit. */
static size_t number_format_fraction(char *out, double value)
{
    int exponent;
    unsigned __int128 scaled = (uint64_t)(frexp(fabs(value), &exponent) * 0x1p53);
    int shift = 53 - exponent;
    const unsigned __int128 one = (unsigned __int128)1 << shift;
    size_t decimals = 0, len = 0;
    for (; scaled < one * UINT64_C(10000000000000000); decimals++)
        scaled *= 10;
    uint64_t rounded = (uint64_t)((scaled + one / 2 - 1 + (scaled >> shift & 1)) >> shift);
    if (value < 0)
        out[len++] = '-';
    for (size_t digits = number_count_digits(rounded); digits <= decimals; digits++)
        out[len++] = '0';
    len += number_format_unsigned(out + len, rounded);
    memmove(out + len - decimals + 1, out + len - decimals, decimals);
    out[len - decimals] = '.';
    while (out[len] == '0')
        len--;
    return len + 1;
}

size_t number_format_17_digits(char *out, double value)
{
    /* The usual scores are written here, in a fraction of the library's time. */
    if (fabs(value) < 0.0001 || fabs(value) >= 0x1p52)
        return (size_t)snprintf(out, NUMBER_TEXT_MAX, "%.17g", value);
    if ((double)(int64_t)value == value)
        return number_format(out, (int64_t)value);
    return number_format_fraction(out, value);
}

/* Inserts a decimal point before the last `decimals` of `len` digits. Returns the new length. */
static size_t number_insert_point(char *digits, size_t len, size_t decimals)
{
    memmove(digits + len - decimals + 1, digits + len - decimals, decimals);
    digits[len - decimals] = '.';
    return len + 1;
}

/* Chooses between 1200000, 0.0012 and 1.2e+30 as Valkey does. */
static size_t number_format_decimal(char *out, struct decimal number)
{
    size_t len = number_format_unsigned(out, number.digits);
    int magnitude = number.exponent + (int)len - 1;
    if (number.exponent < 0 && (number.exponent > -7 || abs(magnitude) < 4)) {
        if (magnitude >= 0)
            return number_insert_point(out, len, (size_t)-number.exponent);
        size_t prefix = (size_t)(1 - magnitude);
        memmove(out + prefix, out, len);
        memcpy(out, "0.00000", prefix);
        return prefix + len;
    }
    if (number.exponent >= 0 && number.exponent < 8) {
        memset(out + len, '0', (size_t)number.exponent);
        return len + (size_t)number.exponent;
    }
    if (len > 1)
        len = number_insert_point(out, len, len - 1);
    out[len++] = 'e';
    out[len++] = magnitude < 0 ? '-' : '+';
    return len + number_format_unsigned(out + len, (uint64_t)abs(magnitude));
}

size_t number_format_double(char *out, double value)
{
    if (value != 0 && fabs(value) <= 0x1p62 && (double)(int64_t)value == value)
        return number_format(out, (int64_t)value);
    size_t sign = signbit(value) && !isnan(value); /* also of -0 */
    *out = '-';
    if (value == 0)
        return sign + number_format_unsigned(out + sign, 0);
    if (isfinite(value))
        return sign + number_format_decimal(out + sign, shortest_decimal(fabs(value)));
    memcpy(out + sign, isnan(value) ? "nan" : "inf", 3);
    return sign + 3;
}

size_t number_format_long_double(char *out, long double value)
{
    size_t len = (size_t)snprintf(out, DOUBLE_TEXT_MAX, "%.17Lf", value);
    if (memchr(out, '.', len) != NULL) {
        while (out[len - 1] == '0')
            len--;
        if (out[len - 1] == '.')
            len--;
    }
    if (len == 2 && out[0] == '-' && out[1] == '0') {
        out[0] = '0';
        len = 1;
    }
    return len;
}

static const struct unit {
    const char *name;
    int64_t factor;
} units[] = {
    { "", 1 },
    { "b", 1 },
    { "k", 1000 },
    { "kb", 1024 },
    { "m", 1000 * 1000 },
    { "mb", 1024 * 1024 },
    { "g", 1000 * 1000 * 1000 },
    { "gb", 1024 * 1024 * 1024 },
};

bool number_parse_size(struct bytes text, int64_t *value)
{
    size_t digits = 0;
    while (digits < text.len && isdigit((unsigned char)text.data[digits]))
        digits++;
    if (digits == 0)
        return false;
    int64_t count = 0;
    for (size_t i = 0; i < digits; i++)
        if (ckd_mul(&count, count, 10) || ckd_add(&count, count, text.data[i] - '0'))
            return false;
    struct bytes name = { text.data + digits, text.len - digits };
    for (size_t i = 0; i < sizeof(units) / sizeof(units[0]); i++)
        if (bytes_is(name, units[i].name))
            return !ckd_mul(value, count, units[i].factor);
    return false;
}

int number_hex_digit(char digit)
{
    if (digit >= '0' && digit <= '9')
        return digit - '0';
    if (digit >= 'a' && digit <= 'f')
        return digit - 'a' + 10;
    return digit >= 'A' && digit <= 'F' ? digit - 'A' + 10 : -1;
}
