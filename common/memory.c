/* A caller can't do anything useful when memory runs out: a node without memory for a reply no
 * longer works. So allocation never returns NULL, and callers need no error handling. It calls
 * abort(), not exit(), so that a crash handler runs (slotctl's restores the terminal). */
#include "common/memory.h"

#include <stdatomic.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

thread_local _Atomic size_t memory_requested;

void memory_exhausted(size_t size)
{
    fprintf(stderr, "out of memory: %zu bytes could not be allocated\n", size);
    abort();
}

/* Returns the size to ask for. memory_check must follow. */
static size_t memory_request(size_t size)
{
    atomic_store_explicit(&memory_requested, size, memory_order_relaxed);
    return size != 0 ? size : 1;
}

static void *memory_check(void *memory, size_t size)
{
    atomic_store_explicit(&memory_requested, 0, memory_order_release);
    if (memory == NULL)
        memory_exhausted(size);
    return memory;
}

void *memory_alloc(size_t size)
{
    return memory_check(malloc(memory_request(size)), size);
}

void *memory_alloc_zeroed(size_t count, size_t size)
{
    if (size != 0 && count > SIZE_MAX / size)
        memory_exhausted(SIZE_MAX);
    size_t total = count * size;
    return memory_check(calloc(1, memory_request(total)), total);
}

void *memory_resize(void *old, size_t size)
{
    return memory_check(realloc(old, memory_request(size)), size);
}

size_t memory_larger_capacity(size_t capacity, size_t count, size_t size)
{
    size_t larger = capacity > SIZE_MAX / 2 ? SIZE_MAX : capacity * 2;
    if (larger < count)
        larger = count;
    if (larger > SIZE_MAX / size)
        memory_exhausted(SIZE_MAX);
    return larger;
}

char *memory_copy_text(const char *text)
{
    return memory_copy(text, strlen(text) + 1);
}

void *memory_copy(const void *data, size_t len)
{
    void *copy = memory_alloc(len);
    if (len != 0)
        memcpy(copy, data, len);
    return copy;
}

char *memory_copy_as_text(const char *data, size_t len)
{
    char *text = memory_alloc(len + 1);
    if (len > 0)
        memcpy(text, data, len);
    text[len] = '\0';
    return text;
}
