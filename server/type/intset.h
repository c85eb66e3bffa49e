/* A sorted array of integers. All have the width that the largest needs (16, 32 or 64 bits). The
 * bytes are those of Redis's RDB files and DUMP: width, 4 bytes | count, 4 bytes | integers, all
 * little endian.
 *
 * It has a reference count and is not changed while it is shared. A change may move it: use the
 * returned pointer. Source of the format: payloads that redis-server 7.0.15 dumps. */
#ifndef SERVER_TYPE_INTSET_H
#define SERVER_TYPE_INTSET_H

#include "common/bytes.h"
#include "server/type/refs.h"
#include <stdint.h>

struct intset {
    _Atomic uint32_t refs;
    uint32_t width; /* bytes of an integer: 2, 4 or 8 */
    uint32_t count;
    char integers[];
};

enum { INTSET_COUNT_MAX = 1 << 30 };

struct intset *intset_create(void);
struct intset *intset_hold(struct intset *set);
void intset_release(struct intset *set);
/* Returns a set that only the caller holds: the same one or a copy. Takes over the caller's
 * reference. */
struct intset *intset_own(struct intset *set);

/* Whether bytes of any origin are a valid intset: right length, integers in ascending order, at
 * least one. */
bool intset_is_valid(struct bytes bytes);
/* The same, but the integers may be in any order, and some of them equal. */
bool intset_is_complete(struct bytes bytes);
/* Takes valid bytes. With bytes that are only complete, only intset_at works on the result. */
struct intset *intset_from(struct bytes bytes);
struct bytes intset_bytes(const struct intset *set);
size_t intset_memory(const struct intset *set);

size_t intset_count(const struct intset *set);
int64_t intset_at(const struct intset *set, size_t index);
bool intset_has(const struct intset *set, int64_t value);
/* The set must not be shared. *added: the value was not there before. */
struct intset *intset_add(struct intset *set, int64_t value, bool *added);
struct intset *intset_remove(struct intset *set, int64_t value, bool *removed);

#endif
