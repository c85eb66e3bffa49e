/* Numbers as text, exactly as Redis reads and writes them. */
#ifndef COMMON_NUMBER_H
#define COMMON_NUMBER_H

#include "common/bytes.h"
#include <stdint.h>

enum { NUMBER_TEXT_MAX = 32, DOUBLE_TEXT_MAX = 5 * 1024 };

/* Parse a decimal number strictly: no spaces, no plus, no leading zeroes, no "-0", nothing after
 * it. (Redis accepts spaces, a plus and leading zeroes in a few places where it reads unsigned
 * numbers.) */
bool number_parse(struct bytes text, int64_t *value);
bool number_parse_unsigned(struct bytes text, uint64_t *value);

/* Write decimal digits to out, which has at least NUMBER_TEXT_MAX bytes. Return their number; no
 * terminating zero is written. */
size_t number_format(char *out, int64_t value);
size_t number_format_unsigned(char *out, uint64_t value);

/* Parse a floating point number as Redis's string2d and string2ld do: no leading space, nothing
 * after it, "inf" and "-inf" accepted, NaN refused. */
bool number_parse_double(struct bytes text, double *value);
bool number_parse_long_double(struct bytes text, long double *value);

/* Writes a double as Valkey and Redis 7.2 do in replies: whole numbers up to 2^62 in full, others
 * with the digits needed to read them back ("0.1", "1e-7", "5e+18", "-0", "inf", "nan"). out has at
 * least NUMBER_TEXT_MAX bytes. Returns the length; no terminating zero is written. */
size_t number_format_double(char *out, double value);
/* The same in the form of %.17g ("0.10000000000000001", "1e+17"), which ZSCAN has kept. */
size_t number_format_17_digits(char *out, double value);
/* Writes the form of INCRBYFLOAT: %.17Lf without trailing zeroes (also "inf" and "-inf"). out has
 * DOUBLE_TEXT_MAX bytes. Returns the length; no terminating zero is written. */
size_t number_format_long_double(char *out, long double value);

/* Parses a size of redis.conf in bytes, with or without a unit: b k kb m mb g gb, in any case (k =
 * 1000, kb = 1024 ...). False if it is not a size, or does not fit into an int64_t. */
bool number_parse_size(struct bytes text, int64_t *value);

/* The value of a hexadecimal digit in either case; -1: the character is not one. */
int number_hex_digit(char digit);

#endif
