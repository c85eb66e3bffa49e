/* From `width` on, the struct is Redis's format, so it can be written as it is. Its memory grows
 * with each integer; jemalloc's size classes avoid most of the copies. */
#include "server/type/intset.h"

#include "common/memory.h"
#include <endian.h>
#include <stddef.h>
#include <stdlib.h>

enum { HEADER = 2 * sizeof(uint32_t) }; /* of Redis's format */

static size_t intset_size(uint32_t width, uint32_t count)
{
    return sizeof(struct intset) + (size_t)width * count;
}

static uint32_t intset_width(const struct intset *set)
{
    return le32toh(set->width);
}

static uint32_t intset_stored_count(const struct intset *set)
{
    return le32toh(set->count);
}

static uint32_t intset_width_for(int64_t value)
{
    return value >= INT16_MIN && value <= INT16_MAX   ? 2
           : value >= INT32_MIN && value <= INT32_MAX ? 4
                                                      : 8;
}

static int64_t intset_read_at(const char *integers, uint32_t width, size_t index)
{
    uint64_t bits = 0;
    if (width == 2) /* a copy of constant size is one instruction */
        memcpy(&bits, integers + index * 2, 2);
    else if (width == 4)
        memcpy(&bits, integers + index * 4, 4);
    else
        memcpy(&bits, integers + index * 8, 8);
    unsigned unused = 64 - width * 8;
    return (int64_t)(le64toh(bits) << unused) >> unused;
}

static void intset_write_at(struct intset *set, uint32_t width, size_t index, int64_t value)
{
    uint64_t bits = htole64((uint64_t)value);
    memcpy(set->integers + index * width, &bits, width);
}

/* ---- Creating and freeing ---- */

static struct intset *intset_allocate(uint32_t width, uint32_t count)
{
    struct intset *set = memory_alloc(intset_size(width, count));
    atomic_init(&set->refs, 1);
    set->width = htole32(width);
    set->count = htole32(count);
    return set;
}

struct intset *intset_create(void)
{
    return intset_allocate(2, 0);
}

struct intset *intset_hold(struct intset *set)
{
    refs_add(&set->refs);
    return set;
}

void intset_release(struct intset *set)
{
    if (refs_drop(&set->refs))
        free(set);
}

struct intset *intset_own(struct intset *set)
{
    if (!refs_are_shared(&set->refs))
        return set;
    struct intset *copy = intset_from(intset_bytes(set));
    intset_release(set);
    return copy;
}

/* ---- Bytes ---- */

/* The header of bytes that have one. */
static void intset_read_header(struct bytes bytes, uint32_t *width, uint32_t *count)
{
    memcpy(width, bytes.data, sizeof(*width));
    memcpy(count, bytes.data + sizeof(*width), sizeof(*count));
    *width = le32toh(*width);
    *count = le32toh(*count);
}

bool intset_is_complete(struct bytes bytes)
{
    uint32_t width, count;
    if (bytes.len < HEADER)
        return false;
    intset_read_header(bytes, &width, &count);
    return (width == 2 || width == 4 || width == 8) && count > 0 && count <= INTSET_COUNT_MAX &&
           bytes.len == HEADER + (uint64_t)width * count;
}

bool intset_is_valid(struct bytes bytes)
{
    uint32_t width, count;
    if (!intset_is_complete(bytes))
        return false;
    intset_read_header(bytes, &width, &count);
    for (uint32_t i = 1; i < count; i++)
        if (intset_read_at(bytes.data + HEADER, width, i - 1) >=
            intset_read_at(bytes.data + HEADER, width, i))
            return false;
    return true;
}

struct intset *intset_from(struct bytes bytes)
{
    size_t before = offsetof(struct intset, width);
    struct intset *set = memory_alloc(before + bytes.len);
    atomic_init(&set->refs, 1);
    memcpy((char *)set + before, bytes.data, bytes.len);
    return set;
}

struct bytes intset_bytes(const struct intset *set)
{
    size_t before = offsetof(struct intset, width);
    return (struct bytes){ (const char *)set + before, intset_memory(set) - before };
}

size_t intset_memory(const struct intset *set)
{
    return intset_size(intset_width(set), intset_stored_count(set));
}

/* ---- Members ---- */

size_t intset_count(const struct intset *set)
{
    return intset_stored_count(set);
}

int64_t intset_at(const struct intset *set, size_t index)
{
    return intset_read_at(set->integers, intset_width(set), index);
}

/* The number of integers below the value: the place where it is or would be. */
static uint32_t intset_place_of(const struct intset *set, int64_t value)
{
    uint32_t low = 0, high = intset_stored_count(set), width = intset_width(set);
    if (high > 0 && intset_read_at(set->integers, width, high - 1) < value)
        return high; /* quick path for ascending values */
    while (low < high) {
        uint32_t middle = low + (high - low) / 2;
        if (intset_read_at(set->integers, width, middle) < value)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

static bool intset_is_at(const struct intset *set, uint32_t place, int64_t value)
{
    return place < intset_stored_count(set) &&
           intset_read_at(set->integers, intset_width(set), place) == value;
}

bool intset_has(const struct intset *set, int64_t value)
{
    return intset_width_for(value) <= intset_width(set) &&
           intset_is_at(set, intset_place_of(set, value), value);
}

/* Makes all integers wider and adds one that needs that width: it is smaller or larger than all
 * others. */
static struct intset *intset_widen(struct intset *set, uint32_t width, int64_t value)
{
    uint32_t count = intset_stored_count(set), shift = value < 0;
    struct intset *wide = intset_allocate(width, count + 1);
    for (uint32_t i = 0; i < count; i++)
        intset_write_at(wide, width, i + shift, intset_at(set, i));
    intset_write_at(wide, width, shift ? 0 : count, value);
    intset_release(set);
    return wide;
}

struct intset *intset_add(struct intset *set, int64_t value, bool *added)
{
    uint32_t width = intset_width(set), count = intset_stored_count(set);
    *added = true;
    if (intset_width_for(value) > width)
        return intset_widen(set, intset_width_for(value), value);
    uint32_t place = intset_place_of(set, value);
    if (intset_is_at(set, place, value)) {
        *added = false;
        return set;
    }
    set = memory_resize(set, intset_size(width, count + 1));
    char *at = set->integers + (size_t)place * width;
    memmove(at + width, at, (size_t)(count - place) * width);
    intset_write_at(set, width, place, value);
    set->count = htole32(count + 1);
    return set;
}

struct intset *intset_remove(struct intset *set, int64_t value, bool *removed)
{
    uint32_t width = intset_width(set), count = intset_stored_count(set);
    *removed = false;
    if (intset_width_for(value) > width)
        return set;
    uint32_t place = intset_place_of(set, value);
    if (!intset_is_at(set, place, value))
        return set;
    *removed = true;
    char *at = set->integers + (size_t)place * width;
    memmove(at, at + width, (size_t)(count - place - 1) * width);
    set->count = htole32(count - 1);
    return memory_resize(set, intset_size(width, count - 1));
}
