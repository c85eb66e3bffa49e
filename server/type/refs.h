/* Reference counts. Entries, snapshots, replies and clones share values and parts of values: a
 * value is never changed while it is shared, and the last holder frees it. */
#ifndef SERVER_TYPE_REFS_H
#define SERVER_TYPE_REFS_H

#include <stdatomic.h>
#include <stdint.h>

static inline void refs_add(_Atomic uint32_t *refs)
{
    atomic_fetch_add_explicit(refs, 1, memory_order_relaxed);
}

/* Whether there are other references than the caller's. */
static inline bool refs_are_shared(const _Atomic uint32_t *refs)
{
    return atomic_load_explicit(refs, memory_order_acquire) != 1;
}

/* Drops the caller's reference; returns whether it was the last. The only holder needs no atomic
 * subtraction. */
static inline bool refs_drop(_Atomic uint32_t *refs)
{
    return !refs_are_shared(refs) || atomic_fetch_sub_explicit(refs, 1, memory_order_acq_rel) == 1;
}

#endif
