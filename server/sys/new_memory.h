/* Filling new memory quickly. */
#ifndef SERVER_SYS_NEW_MEMORY_H
#define SERVER_SYS_NEW_MEMORY_H

#include <stddef.h>

/* jemalloc keeps no freed pages for allocations of this size, so their memory is always new. */
enum { NEW_MEMORY_ALWAYS = 8 * 1024 * 1024 };

/* For allocated memory that is about to be filled: requests its pages from the kernel together,
 * instead of one by one as they are first written to. This only saves time. */
void new_memory_request(void *start, size_t size);

#endif
