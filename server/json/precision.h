/* JSON.SET ... FPHA: rounds arrays of floating-point numbers, such as embeddings, to the precision
 * of a binary format. Any thread may call these functions. */
#ifndef SERVER_JSON_PRECISION_H
#define SERVER_JSON_PRECISION_H

#include "common/error.h"
#include "server/type/json.h"

struct json_precision;

/* name: FP16, BF16, FP32 or FP64, in any case. NULL: it is none of these. */
const struct json_precision *json_precision_find(struct bytes name);

/* Rounds each array in *value that contains only numbers, unless they are all integers. An element
 * becomes the shortest decimal number that has the same value in that format. steps: as in
 * search.h. False: an element is too large, or the steps ran out; the error is set, and *value is
 * partly rounded. */
bool json_precision_apply(
    const struct json_precision *precision, struct json *value, int64_t steps, struct error *error);

#endif
