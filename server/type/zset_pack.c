/* A score that is a whole number is stored as an integer, as in Redis: so -0 becomes 0. Others are
 * stored as text. */
#include "server/type/zset_pack.h"

#include "common/memory.h"
#include <math.h>
#include <stdlib.h>

/* ---- Scores ---- */

static bool zset_pack_read_score(const unsigned char *at, double *score)
{
    int64_t whole;
    char scratch[NUMBER_TEXT_MAX];
    if (listpack_get_integer(at, &whole)) {
        *score = (double)whole;
        return true;
    }
    return number_parse_double(listpack_get(at, scratch), score);
}

double zset_pack_score(const struct listpack *pack, const unsigned char *member)
{
    double score = 0;
    zset_pack_read_score(listpack_next(pack, member), &score);
    return score;
}

const unsigned char *zset_pack_find(const struct listpack *pack, struct bytes member)
{
    return listpack_find(pack, listpack_first(pack), member, 1);
}

/* ---- Searching by score ---- */

static const unsigned char *zset_pack_next(const struct listpack *pack, const unsigned char *at)
{
    return listpack_next(pack, listpack_next(pack, at));
}

static const unsigned char *zset_pack_previous(const struct listpack *pack, const unsigned char *at)
{
    at = listpack_previous(pack, at);
    return at ? listpack_previous(pack, at) : NULL;
}

/* A member (NULL: the end), and its rank. */
struct zset_pack_place {
    const unsigned char *at;
    size_t rank;
};

typedef bool zset_pack_before_fn(const void *arg, const unsigned char *member, double score);

/* The first member from `place` on for which `before` is false. Skipping a member is much cheaper
 * than parsing its score, so this is a binary search. */
static inline struct zset_pack_place zset_pack_search(const struct listpack *pack,
    struct zset_pack_place place, zset_pack_before_fn *before, const void *arg)
{
    for (size_t end = listpack_count(pack) / 2; place.rank < end;) {
        size_t middle = place.rank + (end - place.rank) / 2;
        const unsigned char *at = place.at;
        for (size_t rank = place.rank; rank < middle; rank++)
            at = zset_pack_next(pack, at);
        if (before(arg, at, zset_pack_score(pack, at)))
            place = (struct zset_pack_place){ zset_pack_next(pack, at), middle + 1 };
        else
            end = middle;
    }
    return place;
}

/* ---- Insert ---- */

static bool zset_pack_is_before(const void *arg, const unsigned char *member, double score)
{
    const struct zset_element *added = arg;
    char scratch[NUMBER_TEXT_MAX];
    if (score != added->score)
        return score < added->score;
    return bytes_compare(listpack_get(member, scratch), added->member) < 0;
}

/* The first member that belongs after the added one, or NULL. Members often arrive in order. */
static const unsigned char *zset_pack_find_first_behind(
    const struct listpack *pack, const struct zset_element *added)
{
    const unsigned char *last = listpack_seek(pack, -2);
    if (!last || zset_pack_is_before(added, last, zset_pack_score(pack, last)))
        return NULL;
    struct zset_pack_place first = { listpack_first(pack), 0 };
    return zset_pack_search(pack, first, zset_pack_is_before, added).at;
}

struct listpack *zset_pack_insert(struct listpack *pack, struct bytes member, double score)
{
    char text[NUMBER_TEXT_MAX];
    size_t len = number_format_double(text, score + 0.0); /* -0 is stored as the integer 0 */
    const struct zset_element element = { .member = member, .score = score };
    const unsigned char *at = zset_pack_find_first_behind(pack, &element), *added;
    pack = listpack_insert(pack, at, member, &added);
    return listpack_insert(pack, listpack_next(pack, added), (struct bytes){ text, len }, NULL);
}

/* ---- Ranges ---- */

static bool zset_pack_score_is_below(const void *range, const unsigned char *member, double score)
{
    return zset_score_is_below(range, score);
}

static bool zset_pack_score_is_not_above(
    const void *range, const unsigned char *member, double score)
{
    return !zset_score_is_above(range, score);
}

struct zset_span zset_pack_scores(const struct listpack *pack, const struct zset_score_range *range)
{
    struct zset_pack_place first = { listpack_first(pack), 0 };
    first = zset_pack_search(pack, first, zset_pack_score_is_below, range);
    return (struct zset_span){ first.rank,
        zset_pack_search(pack, first, zset_pack_score_is_not_above, range).rank };
}

bool zset_member_is_below(const struct zset_lex_range *range, struct bytes member)
{
    const struct zset_lex_end *min = &range->min;
    if (min->kind != ZSET_LEX_BYTES)
        return min->kind == ZSET_LEX_HIGHEST;
    int order = bytes_compare(member, min->bytes);
    return min->without ? order <= 0 : order < 0;
}

bool zset_member_is_above(const struct zset_lex_range *range, struct bytes member)
{
    const struct zset_lex_end *max = &range->max;
    if (max->kind != ZSET_LEX_BYTES)
        return max->kind == ZSET_LEX_LOWEST;
    int order = bytes_compare(member, max->bytes);
    return max->without ? order >= 0 : order > 0;
}

static bool zset_pack_is_below(const struct zset_lex_range *range, const unsigned char *at)
{
    char scratch[NUMBER_TEXT_MAX];
    return zset_member_is_below(range, listpack_get(at, scratch));
}

static bool zset_pack_is_above(const struct zset_lex_range *range, const unsigned char *at)
{
    char scratch[NUMBER_TEXT_MAX];
    return zset_member_is_above(range, listpack_get(at, scratch));
}

/* Begins at the end at which the range will be read. If scores differ, a range of members has no
 * meaning, and the result depends on that order. */
struct zset_span zset_pack_members(
    const struct listpack *pack, const struct zset_lex_range *range, bool reverse)
{
    size_t count = listpack_count(pack) / 2;
    const unsigned char *first = listpack_first(pack), *last = listpack_seek(pack, -2);
    struct zset_span span = { 0, 0 };
    if (!first || zset_pack_is_below(range, last) || zset_pack_is_above(range, first))
        return span;
    if (!reverse) {
        const unsigned char *at = first;
        for (; at && zset_pack_is_below(range, at); span.first++)
            at = zset_pack_next(pack, at);
        for (span.end = span.first; at && !zset_pack_is_above(range, at); span.end++)
            at = zset_pack_next(pack, at);
        return span;
    }
    const unsigned char *at = last;
    for (span.end = count; at && zset_pack_is_above(range, at); span.end--)
        at = zset_pack_previous(pack, at);
    for (span.first = span.end; at && !zset_pack_is_below(range, at); span.first--)
        at = zset_pack_previous(pack, at);
    return span;
}

/* ---- Checking listpacks of any origin ---- */

static int zset_pack_compare_members(const void *a, const void *b)
{
    return bytes_compare(*(const struct bytes *)a, *(const struct bytes *)b);
}

/* Sorts the members, so that equal ones are neighbours. `digits` has the text of integers. */
static bool zset_pack_has_duplicates(const struct listpack *pack, size_t count)
{
    struct bytes *members = memory_alloc(count * sizeof(*members));
    char (*digits)[NUMBER_TEXT_MAX] = memory_alloc(count * sizeof(*digits));
    const unsigned char *at = listpack_first(pack);
    for (size_t i = 0; i < count; i++, at = zset_pack_next(pack, at))
        members[i] = listpack_get(at, digits[i]);
    qsort(members, count, sizeof(*members), zset_pack_compare_members);
    bool found = false;
    for (size_t i = 1; i < count && !found; i++)
        found = bytes_equal(members[i - 1], members[i]);
    free(members);
    free(digits);
    return found;
}

bool zset_pack_is_valid(const struct listpack *pack)
{
    size_t count = 0;
    double before = -INFINITY, score;
    char scratch[2][NUMBER_TEXT_MAX];
    struct bytes previous = {};
    for (const unsigned char *at = listpack_first(pack); at; count++) {
        struct bytes member = listpack_get(at, scratch[count % 2]);
        at = listpack_next(pack, at);
        if (!at || !zset_pack_read_score(at, &score) || score < before ||
            (count > 0 && score == before && bytes_compare(previous, member) >= 0))
            return false;
        previous = member;
        before = score;
        at = listpack_next(pack, at);
    }
    return count > 0 && !zset_pack_has_duplicates(pack, count);
}
