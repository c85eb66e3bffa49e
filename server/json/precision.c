/* The rounded numbers are stored as text, like all others, so no other code has to know of them. */
#include "server/json/precision.h"

#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/param.h>

enum { STEPS_PER_NUMBER = 100 };

#define TOO_MANY "too many numbers for FPHA: set the value in several parts"

struct json_precision {
    const char *name;
    int bits;                       /* of the significand */
    int min_exponent, max_exponent; /* of normal numbers, as frexp returns them */
    int digits; /* no two normal numbers with this many digits are rounded alike */
};

static const struct json_precision json_precisions[] = {
    { "FP16", 11, -13, 16, 3 },
    { "BF16", 8, -125, 128, 2 },
    { "FP32", 24, -125, 128, 6 },
    { "FP64", 53, -1021, 1024, 15 },
};

const struct json_precision *json_precision_find(struct bytes name)
{
    for (size_t i = 0; i < sizeof(json_precisions) / sizeof(*json_precisions); i++)
        if (bytes_is(name, json_precisions[i].name))
            return &json_precisions[i];
    return NULL;
}

/* The nearest number of the format, with ties to even; infinite if it is too large. */
static double json_precision_round(const struct json_precision *precision, double number)
{
    int exponent;
    frexp(number, &exponent);
    int shift = precision->bits - MAX(exponent, precision->min_exponent);
    double rounded = ldexp(nearbyint(ldexp(number, shift)), -shift);
    frexp(rounded, &exponent);
    return exponent > precision->max_exponent ? INFINITY : rounded;
}

static bool json_precision_round_element(const struct json_precision *precision,
    struct json *element, int64_t *steps, struct error *error)
{
    double rounded = json_precision_round(precision, json_get_double(*element)), shortest;
    if (!isfinite(rounded))
        return error_set(error, "value out of range for %s", precision->name);
    bool is_normal = fabs(rounded) >= ldexp(0.5, precision->min_exponent);
    int digits = is_normal ? precision->digits : 1;
    /* Each digit is tried, and a subnormal double is slow to convert. */
    if (!is_normal && rounded != 0 && (*steps -= STEPS_PER_NUMBER * (precision->digits / 2)) < 0)
        return error_set(error, TOO_MANY);
    do {
        char text[40];
        snprintf(text, sizeof(text), "%.*g", digits++, rounded);
        shortest = strtod(text, NULL);
    } while (!isfinite(shortest) || json_precision_round(precision, shortest) != rounded);
    json_release(*element);
    *element = json_make_double(shortest);
    return true;
}

/* Whether the number is written with a fraction or an exponent. */
static bool json_precision_is_float(const struct json *number)
{
    if (json_tag(*number) == JSON_TAG_INTEGER)
        return false;
    struct bytes text = json_text(number);
    for (size_t i = 0; i < text.len; i++)
        if (strchr(".eE", text.data[i]))
            return true;
    return false;
}

static bool json_precision_applies(struct json container)
{
    bool has_float = false;
    for (uint32_t i = 0; json_tag(container) == JSON_TAG_ARRAY && i < json_count(container); i++) {
        if (json_kind(*json_child(container, i)) != JSON_KIND_NUMBER)
            return false;
        has_float = has_float || json_precision_is_float(json_child(container, i));
    }
    return has_float;
}

static bool json_precision_visit(const struct json_precision *precision, struct json *container,
    int64_t *steps, struct error *error)
{
    bool applies = json_precision_applies(*container), ok = true;
    if (applies && (*steps -= (int64_t)json_count(*container) * STEPS_PER_NUMBER) < 0)
        return error_set(error, TOO_MANY);
    for (uint32_t i = 0; ok && i < json_count(*container); i++) {
        if (!applies && !json_is_container(*json_child(*container, i)))
            continue;
        struct json *child = json_open_child(container, i);
        ok = applies ? json_precision_round_element(precision, child, steps, error)
                     : json_precision_visit(precision, child, steps, error);
        json_close_child(*container, i);
    }
    return ok;
}

bool json_precision_apply(
    const struct json_precision *precision, struct json *value, int64_t steps, struct error *error)
{
    if (json_is_container(*value) && !json_precision_visit(precision, value, &steps, error))
        return false;
    json_pack(value);
    return json_size(*value) <= JSON_SIZE_MAX ||
           error_set(error, "the value would be larger than %d MB", JSON_SIZE_MAX >> 20);
}
