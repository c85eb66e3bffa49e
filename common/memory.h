/* Allocation that never returns NULL: if memory runs out, the process ends with one line on
 * standard error. Sizes that come from outside must be limited by the caller. */
#ifndef COMMON_MEMORY_H
#define COMMON_MEMORY_H

#include <stddef.h>

void *memory_alloc(size_t size) __attribute__((malloc, returns_nonnull));
void *memory_alloc_zeroed(size_t count, size_t size) __attribute__((malloc, returns_nonnull));
void *memory_resize(void *old, size_t size) __attribute__((returns_nonnull));
char *memory_copy_text(const char *text) __attribute__((malloc, returns_nonnull));
void *memory_copy(const void *data, size_t len) __attribute__((malloc, returns_nonnull));
/* Copies bytes and adds a terminating zero. */
char *memory_copy_as_text(const char *data, size_t len) __attribute__((malloc, returns_nonnull));
/* Makes room for `count` items in the array `items`, which has room for `capacity` (both are
 * lvalues, and change). The capacity at least doubles, so adding one item at a time is cheap. */
#define MEMORY_RESERVE(items, capacity, count)                                                     \
    do {                                                                                           \
        if ((count) > (capacity)) {                                                                \
            (capacity) = memory_larger_capacity((capacity), (count), sizeof(*(items)));            \
            (items) = memory_resize((items), (size_t)(capacity) * sizeof(*(items)));               \
        }                                                                                          \
    } while (0)
size_t memory_larger_capacity(size_t capacity, size_t count, size_t size); /* for the macro */

/* The size of the allocation that the thread is making; 0 between allocations. The allocator adds
 * it to the thread's statistics only at the end, which can be after a long copy. Other threads may
 * read it through its address. */
extern thread_local _Atomic size_t memory_requested;

/* Reports that size bytes could not be allocated, and ends the process. For allocations made
 * elsewhere. */
[[noreturn]] void memory_exhausted(size_t size) __attribute__((cold));

#endif
