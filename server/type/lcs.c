/* Dynamic programming: row by row, computes for each pair of prefixes the length of their longest
 * common subsequence. Only two rows of lengths are kept. To find the subsequence from the end, one
 * bit for each pair is enough: if the bytes differ, whether to go up (drop a byte of a) or left
 * (drop a byte of b). If they are equal, both are dropped. */
#include "server/type/lcs.h"

#include "common/memory.h"
#include <stdckdint.h>
#include <stdlib.h>

struct lcs_table {
    struct bytes a, b;
    uint32_t *row, *above; /* b.len + 1 lengths each; the first is 0 */
    uint8_t *ups;          /* a.len rows of `stride` bytes; NULL if only the length is wanted */
    size_t stride;
};

uint64_t lcs_effort(struct bytes a, struct bytes b)
{
    uint64_t effort;
    if (ckd_mul(&effort, (uint64_t)a.len + 1, (uint64_t)b.len + 1) ||
        ckd_mul(&effort, effort, sizeof(uint32_t)))
        return UINT64_MAX;
    return effort;
}

static void lcs_fill_row(struct lcs_table *table, size_t i)
{
    uint32_t *row = table->row;
    const uint32_t *above = table->above;
    uint8_t *ups = table->ups ? table->ups + i * table->stride : NULL;
    char c = table->a.data[i];
    for (size_t j = 0; j < table->b.len; j++) {
        if (c == table->b.data[j]) {
            row[j + 1] = above[j] + 1;
            continue;
        }
        bool up = above[j + 1] > row[j];
        row[j + 1] = up ? above[j + 1] : row[j];
        if (ups && up)
            ups[j >> 3] |= (uint8_t)(1 << (j & 7));
    }
}

static void lcs_fill_table(struct lcs_table *table)
{
    for (size_t i = 0; i < table->a.len; i++) {
        lcs_fill_row(table, i);
        uint32_t *filled = table->row;
        table->row = table->above;
        table->above = filled;
    }
}

static void lcs_add_match(struct lcs *lcs, struct lcs_match match)
{
    MEMORY_RESERVE(lcs->matches, lcs->match_capacity, lcs->match_count + 1);
    lcs->matches[lcs->match_count++] = match;
}

static void lcs_walk_back(const struct lcs_table *table, struct lcs *lcs)
{
    size_t i = table->a.len, j = table->b.len, left = lcs->len;
    struct lcs_match match = {};
    while (i > 0 && j > 0) {
        if (table->a.data[i - 1] == table->b.data[j - 1]) {
            i--;
            j--;
            lcs->text[--left] = table->a.data[i];
            match = (struct lcs_match){ (uint32_t)i, (uint32_t)j, match.len + 1 };
            continue;
        }
        if (match.len > 0)
            lcs_add_match(lcs, match);
        match.len = 0;
        if (table->ups[(i - 1) * table->stride + ((j - 1) >> 3)] >> ((j - 1) & 7) & 1)
            i--;
        else
            j--;
    }
    if (match.len > 0)
        lcs_add_match(lcs, match);
}

void lcs_find(struct bytes a, struct bytes b, bool only_length, struct lcs *lcs)
{
    *lcs = (struct lcs){};
    struct lcs_table table = { .a = a, .b = b, .stride = (b.len + 7) / 8 };
    table.row = memory_alloc_zeroed(b.len + 1, sizeof(*table.row));
    table.above = memory_alloc_zeroed(b.len + 1, sizeof(*table.above));
    if (!only_length)
        table.ups = memory_alloc_zeroed(a.len + 1, table.stride + 1);
    lcs_fill_table(&table);
    lcs->len = table.above[b.len];
    if (!only_length) {
        lcs->text = memory_alloc((size_t)lcs->len + 1);
        lcs_walk_back(&table, lcs);
    }
    free(table.row);
    free(table.above);
    free(table.ups);
}

void lcs_free(struct lcs *lcs)
{
    free(lcs->text);
    free(lcs->matches);
    *lcs = (struct lcs){};
}
