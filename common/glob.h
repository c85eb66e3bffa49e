/* Glob patterns of KEYS, SCAN, CONFIG GET and PSUBSCRIBE: * ? [abc] [^a-z] \x. */
#ifndef COMMON_GLOB_H
#define COMMON_GLOB_H

#include "common/bytes.h"

/* Whether the whole text matches. Allocates nothing; the time is at most the product of the two
 * lengths. ignore_case applies to ASCII letters only. */
bool glob_matches(struct bytes pattern, struct bytes text, bool ignore_case);
/* As KEYS and SCAN match: a lone * also matches the empty name. */
static inline bool glob_matches_key(struct bytes pattern, struct bytes name)
{
    return bytes_is(pattern, "*") || glob_matches(pattern, name, false);
}

/* Whether the pattern has a special character. */
bool glob_is_pattern(struct bytes pattern);

#endif
