/* Quicksort as described by Bentley and McIlroy (1993): the pivot is a median of three, or of three
 * medians; elements equal to it are collected at both ends and then moved to the middle. Parts
 * outside the requested range are not sorted. All these choices determine the order of equal
 * elements, which must be the same as in Redis. */
#include "common/partial_sort.h"

#include <string.h>

enum { FEW = 7, MANY = 40 };

struct sort {
    size_t size;
    int (*compare)(const void *a, const void *b);
    const char *first, *last; /* the requested range */
};

static void partial_sort_swap(char *a, char *b, size_t bytes)
{
    char room[PARTIAL_SORT_SIZE_MAX];
    while (bytes > 0) {
        size_t some = bytes < sizeof(room) ? bytes : sizeof(room);
        memcpy(room, a, some);
        memcpy(a, b, some);
        memcpy(b, room, some);
        a += some;
        b += some;
        bytes -= some;
    }
}

static void partial_sort_insertion(const struct sort *sort, char *from, size_t count)
{
    for (char *next = from + sort->size; next < from + count * sort->size; next += sort->size)
        for (char *at = next; at > from && sort->compare(at - sort->size, at) > 0; at -= sort->size)
            partial_sort_swap(at, at - sort->size, sort->size);
}

static char *partial_sort_median(const struct sort *sort, char *a, char *b, char *c)
{
    if (sort->compare(a, b) < 0)
        return sort->compare(b, c) < 0 ? b : sort->compare(a, c) < 0 ? c : a;
    return sort->compare(b, c) > 0 ? b : sort->compare(a, c) < 0 ? a : c;
}

static char *partial_sort_choose_pivot(const struct sort *sort, char *from, size_t count)
{
    size_t size = sort->size, step = count / 8 * size;
    char *low = from, *middle = from + count / 2 * size, *high = from + (count - 1) * size;
    if (count <= FEW)
        return middle;
    if (count > MANY) {
        low = partial_sort_median(sort, low, low + step, low + 2 * step);
        middle = partial_sort_median(sort, middle - step, middle, middle + step);
        high = partial_sort_median(sort, high - 2 * step, high - step, high);
    }
    return partial_sort_median(sort, low, middle, high);
}

static size_t partial_sort_smaller(size_t a, size_t b)
{
    return a < b ? a : b;
}

/* Moves smaller elements to the left of the pivot and greater ones to the right. Returns the bytes
 * of both parts. */
static void partial_sort_divide(
    const struct sort *sort, char *from, size_t count, size_t *left, size_t *right)
{
    size_t size = sort->size;
    char *end = from + count * size;
    partial_sort_swap(from, partial_sort_choose_pivot(sort, from, count), size);
    char *equal = from + size, *up = equal, *down = end - size, *also_equal = down;
    for (;;) {
        int order;
        for (; up <= down && (order = sort->compare(up, from)) <= 0; up += size) {
            if (order == 0) {
                partial_sort_swap(equal, up, size);
                equal += size;
            }
        }
        for (; up <= down && (order = sort->compare(down, from)) >= 0; down -= size) {
            if (order == 0) {
                partial_sort_swap(down, also_equal, size);
                also_equal -= size;
            }
        }
        if (up > down)
            break;
        partial_sort_swap(up, down, size);
        up += size;
        down -= size;
    }
    size_t moved = partial_sort_smaller((size_t)(equal - from), (size_t)(up - equal));
    partial_sort_swap(from, up - moved, moved);
    moved = partial_sort_smaller((size_t)(also_equal - down), (size_t)(end - also_equal) - size);
    partial_sort_swap(up, end - moved, moved);
    *left = (size_t)(up - equal);
    *right = (size_t)(also_equal - down);
}

static bool partial_sort_is_wanted(const struct sort *sort, const char *from, size_t bytes)
{
    return bytes > sort->size && sort->last >= from && sort->first < from + bytes;
}

static void partial_sort_part(const struct sort *sort, char *from, size_t count)
{
    while (count >= FEW) {
        size_t left, right;
        char *end = from + count * sort->size;
        partial_sort_divide(sort, from, count, &left, &right);
        if (partial_sort_is_wanted(sort, from, left))
            partial_sort_part(sort, from, left / sort->size);
        if (!partial_sort_is_wanted(sort, end - right, right))
            return;
        from = end - right;
        count = right / sort->size;
    }
    partial_sort_insertion(sort, from, count);
}

void partial_sort(void *base, size_t count, size_t size,
    int (*compare)(const void *a, const void *b), size_t first, size_t last)
{
    char *from = base;
    struct sort sort = { size, compare, from + first * size, from + last * size };
    partial_sort_part(&sort, from, count);
}
