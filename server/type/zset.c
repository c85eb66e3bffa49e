/* Sorted sets in both encodings. The small one is in zset_pack.c. The large one is a dictionary and
 * a score tree, which are changed together here. Clones share the items of the dictionary: a score
 * may be changed in place only if its item is not shared. */
#include "server/type/zset.h"

#include "server/type/zset_pack.h"

#include "common/memory.h"
#include <math.h>
#include <stdlib.h>

static struct zset_large *zset_as_large(const struct zset *zset)
{
    return zset->value;
}

static bool zset_is_small(const struct zset *zset)
{
    return zset->encoding == ENCODING_LISTPACK;
}

/* ---- Creating and freeing ---- */

static struct zset_large *zset_large_create(void)
{
    struct zset_large *large = memory_alloc_zeroed(1, sizeof(*large));
    atomic_init(&large->refs, 1);
    dict_init(&large->members, SCORED_ITEM_PREFIX);
    return large;
}

static void zset_large_release(struct zset_large *large)
{
    if (!refs_drop(&large->refs))
        return;
    score_tree_free(&large->tree);
    dict_free(&large->members);
    free(large);
}

struct zset zset_create(const struct zset_limits *limits, size_t first_len)
{
    if (limits->entries == 0 || limits->value < first_len)
        return zset_create_large();
    return (struct zset){ ENCODING_LISTPACK, listpack_create() };
}

struct zset zset_create_large(void)
{
    return (struct zset){ ENCODING_SKIPLIST, zset_large_create() };
}

void zset_free(struct zset *zset)
{
    zset_type.release(zset->value, zset->encoding);
}

size_t zset_count(const struct zset *zset)
{
    return zset_is_small(zset) ? listpack_count(zset->value) / 2 : zset_as_large(zset)->tree.count;
}

/* ---- The row of the type ---- */

static void zset_value_release(void *value, enum encoding encoding)
{
    if (encoding == ENCODING_LISTPACK)
        listpack_free(value);
    else
        zset_large_release(value);
}

static size_t zset_value_memory(const void *value, enum encoding encoding)
{
    if (encoding == ENCODING_LISTPACK)
        return listpack_size(value);
    const struct zset_large *large = value;
    return sizeof(*large) + dict_memory(&large->members) + score_tree_memory(&large->tree);
}

static void *zset_value_share(void *value, enum encoding encoding)
{
    if (encoding == ENCODING_LISTPACK)
        return listpack_copy(value);
    struct zset_large *large = value;
    refs_add(&large->refs);
    return large;
}

static void *zset_value_own(void *value, enum encoding encoding)
{
    struct zset_large *large = value;
    if (encoding == ENCODING_LISTPACK || !refs_are_shared(&large->refs))
        return value;
    struct zset_large *mine = memory_alloc_zeroed(1, sizeof(*mine));
    atomic_init(&mine->refs, 1);
    dict_clone(&mine->members, &large->members);
    score_tree_clone(&mine->tree, &large->tree);
    zset_large_release(large);
    return mine;
}

static size_t zset_value_effort(const void *value, enum encoding encoding)
{
    const struct zset_large *large = value;
    return encoding == ENCODING_LISTPACK ? 1 : large->members.count + large->members.count / 8 + 1;
}

const struct type zset_type = { "zset", zset_value_release, zset_value_memory, zset_value_share,
    zset_value_own, zset_value_effort };

/* ---- The large encoding ---- */

static size_t zset_item_size(struct bytes member)
{
    return sizeof(struct dict_item) + SCORED_ITEM_PREFIX + member.len;
}

static struct dict_item *zset_item_create(struct bytes member, double score)
{
    struct dict_item *item = dict_item_create(SCORED_ITEM_PREFIX, member, 0);
    memcpy(item->data, &score, sizeof(score));
    return item;
}

static void zset_large_insert(
    struct zset_large *large, uint64_t hash, struct bytes member, double score)
{
    struct dict_item *item = zset_item_create(member, score);
    score_tree_insert(&large->tree, (struct scored_item){ score, item });
    dict_insert(&large->members, hash, item, zset_item_size(member));
}

/* Changes the score of a member, which must be there. */
static void zset_large_set_score(
    struct zset_large *large, uint64_t hash, struct bytes member, double score)
{
    struct dict_item *item = dict_find_for_change(&large->members, hash, member);
    struct scored_item old = { zset_item_score(item), item };
    if (dict_item_is_private(item)) {
        score_tree_replace(&large->tree, old, (struct scored_item){ score, item });
        memcpy(item->data, &score, sizeof(score));
        return;
    }
    struct dict_item *other = zset_item_create(member, score);
    score_tree_replace(&large->tree, old, (struct scored_item){ score, other });
    dict_replace(&large->members, hash, other, 0);
}

static bool zset_large_remove(struct zset_large *large, struct bytes member)
{
    struct dict_item *item = dict_remove(&large->members, dict_hash(member), member);
    if (!item)
        return false;
    size_t size = zset_item_size(member);
    score_tree_remove(&large->tree, (struct scored_item){ zset_item_score(item), item });
    dict_forget_size(&large->members, size);
    dict_item_release(item);
    return true;
}

/* ---- From one encoding to the other ---- */

void zset_enlarge(struct zset *zset)
{
    if (!zset_is_small(zset))
        return;
    struct zset from = *zset;
    struct zset_cursor cursor;
    struct zset_element element;
    *zset = zset_create_large();
    zset_walk(&from, 0, false, &cursor);
    while (zset_next(&cursor, &element))
        zset_large_insert(
            zset_as_large(zset), dict_hash(element.member), element.member, element.score);
    zset_free(&from);
}

void zset_shrink(struct zset *zset, const struct zset_limits *limits)
{
    if (zset_count(zset) > limits->entries) {
        zset_enlarge(zset);
        return;
    }
    if (zset_is_small(zset))
        return;
    struct listpack *pack = listpack_create();
    struct zset_cursor cursor;
    struct zset_element element;
    zset_walk(zset, 0, false, &cursor);
    while (zset_next(&cursor, &element)) {
        if (element.member.len > limits->value || !listpack_has_room(pack, element.member.len)) {
            listpack_free(pack);
            return;
        }
        pack = zset_pack_insert(pack, element.member, element.score);
    }
    zset_free(zset);
    *zset = (struct zset){ ENCODING_LISTPACK, pack };
}

static int zset_compare_scored_items(const void *a, const void *b)
{
    const struct scored_item *one = a, *other = b;
    if (one->score != other->score)
        return one->score < other->score ? -1 : 1;
    return bytes_compare(scored_item_member(one->item), scored_item_member(other->item));
}

struct zset zset_from_dict(struct dict *members)
{
    struct zset zset = zset_create_large();
    struct zset_large *large = zset_as_large(&zset);
    struct scored_item *all = memory_alloc((members->count + 1) * sizeof(*all));
    struct dict_iterator iterator = dict_iterate(members);
    struct dict_item *item;
    size_t count = 0;
    while ((item = dict_next(&iterator)))
        all[count++] = (struct scored_item){ zset_item_score(item), item };
    qsort(all, count, sizeof(*all), zset_compare_scored_items);
    for (size_t i = 0; i < count; i++)
        score_tree_insert(&large->tree, all[i]);
    free(all);
    large->members = *members;
    dict_init(members, SCORED_ITEM_PREFIX);
    return zset;
}

/* ---- Members ---- */

bool zset_score(const struct zset *zset, struct bytes member, double *score)
{
    if (zset_is_small(zset)) {
        const unsigned char *at = zset_pack_find(zset->value, member);
        if (at)
            *score = zset_pack_score(zset->value, at);
        return at;
    }
    const struct dict_item *item =
        dict_find(&zset_as_large(zset)->members, dict_hash(member), member);
    if (item)
        *score = zset_item_score(item);
    return item;
}

bool zset_rank(const struct zset *zset, struct bytes member, size_t *rank, double *score)
{
    if (!zset_is_small(zset)) {
        if (!zset_score(zset, member, score))
            return false;
        *rank = score_tree_rank(&zset_as_large(zset)->tree, *score, member);
        return true;
    }
    const struct listpack *pack = zset->value;
    const unsigned char *at = listpack_first(pack);
    for (*rank = 0; at; ++*rank) {
        if (listpack_is(at, member)) {
            *score = zset_pack_score(pack, at);
            return true;
        }
        at = listpack_next(pack, listpack_next(pack, at));
    }
    return false;
}

/* Applies the conditions to an existing member. *score becomes its new score. */
static enum zset_outcome zset_decide_score(unsigned conditions, double there, double *score)
{
    if (conditions & ZSET_ABSENT)
        return ZSET_REFUSED;
    if (conditions & ZSET_BY)
        *score += there;
    if (isnan(*score))
        return ZSET_NAN;
    if ((conditions & ZSET_LESS && *score >= there) ||
        (conditions & ZSET_GREATER && *score <= there))
        return ZSET_REFUSED;
    return *score == there ? ZSET_SAME : ZSET_CHANGED;
}

static enum zset_outcome zset_add_small(struct zset *zset, struct bytes member, double score,
    unsigned conditions, const struct zset_limits *limits, double *now)
{
    const unsigned char *at = zset_pack_find(zset->value, member);
    if (at) {
        enum zset_outcome outcome =
            zset_decide_score(conditions, zset_pack_score(zset->value, at), &score);
        if (outcome == ZSET_CHANGED)
            zset->value = zset_pack_insert(listpack_remove(zset->value, &at, 2), member, score);
        if (outcome == ZSET_CHANGED || outcome == ZSET_SAME)
            *now = score;
        return outcome;
    }
    if (conditions & ZSET_PRESENT)
        return ZSET_REFUSED;
    *now = score;
    if (zset_count(zset) + 1 > limits->entries || member.len > limits->value ||
        !listpack_has_room(zset->value, member.len)) {
        zset_enlarge(zset);
        zset_large_insert(zset_as_large(zset), dict_hash(member), member, score);
    } else {
        zset->value = zset_pack_insert(zset->value, member, score);
    }
    return ZSET_ADDED;
}

static enum zset_outcome zset_add_large(
    struct zset_large *large, struct bytes member, double score, unsigned conditions, double *now)
{
    uint64_t hash = dict_hash(member);
    const struct dict_item *item = dict_find(&large->members, hash, member);
    if (item) {
        enum zset_outcome outcome = zset_decide_score(conditions, zset_item_score(item), &score);
        if (outcome == ZSET_CHANGED)
            zset_large_set_score(large, hash, member, score);
        if (outcome == ZSET_CHANGED || outcome == ZSET_SAME)
            *now = score;
        return outcome;
    }
    if (conditions & ZSET_PRESENT)
        return ZSET_REFUSED;
    *now = score;
    zset_large_insert(large, hash, member, score);
    return ZSET_ADDED;
}

enum zset_outcome zset_add(struct zset *zset, struct bytes member, double score,
    unsigned conditions, const struct zset_limits *limits, double *now)
{
    if (isnan(score))
        return ZSET_NAN;
    return zset_is_small(zset)
               ? zset_add_small(zset, member, score, conditions, limits, now)
               : zset_add_large(zset_as_large(zset), member, score, conditions, now);
}

bool zset_remove(struct zset *zset, struct bytes member)
{
    if (!zset_is_small(zset))
        return zset_large_remove(zset_as_large(zset), member);
    const unsigned char *at = zset_pack_find(zset->value, member);
    if (!at)
        return false;
    zset->value = listpack_remove(zset->value, &at, 2);
    return true;
}

/* ---- Ranges ---- */

static bool zset_large_score_is_below(const void *range, const struct scored_item *scored)
{
    return zset_score_is_below(range, scored->score);
}

static bool zset_large_score_is_not_above(const void *range, const struct scored_item *scored)
{
    return !zset_score_is_above(range, scored->score);
}

static bool zset_large_member_is_below(const void *range, const struct scored_item *scored)
{
    return zset_member_is_below(range, scored_item_member(scored->item));
}

static bool zset_large_member_is_not_above(const void *range, const struct scored_item *scored)
{
    return !zset_member_is_above(range, scored_item_member(scored->item));
}

static struct zset_span zset_large_span(const struct score_tree *tree, score_tree_before_fn *below,
    score_tree_before_fn *not_above, const void *range)
{
    struct zset_span span = { score_tree_search(tree, below, range),
        score_tree_search(tree, not_above, range) };
    if (span.end < span.first)
        span.end = span.first;
    return span;
}

struct zset_span zset_span_of_scores(const struct zset *zset, const struct zset_score_range *range)
{
    if (range->min > range->max ||
        (range->min == range->max && (range->without_min || range->without_max)))
        return (struct zset_span){ 0, 0 };
    if (zset_is_small(zset))
        return zset_pack_scores(zset->value, range);
    return zset_large_span(&zset_as_large(zset)->tree, zset_large_score_is_below,
        zset_large_score_is_not_above, range);
}

static bool zset_is_empty_lex_range(const struct zset_lex_range *range)
{
    const struct zset_lex_end *min = &range->min, *max = &range->max;
    int order = min->kind != max->kind        ? (int)min->kind - (int)max->kind
                : min->kind == ZSET_LEX_BYTES ? bytes_compare(min->bytes, max->bytes)
                                              : 0;
    return order > 0 || (order == 0 && (min->without || max->without));
}

struct zset_span zset_span_of_members(
    const struct zset *zset, const struct zset_lex_range *range, bool reverse)
{
    if (zset_is_empty_lex_range(range))
        return (struct zset_span){ 0, 0 };
    if (zset_is_small(zset))
        return zset_pack_members(zset->value, range, reverse);
    return zset_large_span(&zset_as_large(zset)->tree, zset_large_member_is_below,
        zset_large_member_is_not_above, range);
}

size_t zset_remove_span(struct zset *zset, struct zset_span span)
{
    size_t count = span.end - span.first;
    if (zset_is_small(zset)) {
        const unsigned char *at = count ? listpack_seek(zset->value, (long)span.first * 2) : NULL;
        if (at)
            zset->value = listpack_remove(zset->value, &at, count * 2);
        return count;
    }
    struct zset_large *large = zset_as_large(zset);
    for (size_t i = 0; i < count; i++) {
        struct score_tree_cursor cursor;
        const struct scored_item *scored = score_tree_seek(&large->tree, span.first, &cursor);
        struct dict_item *item = dict_item_hold(scored->item);
        zset_large_remove(large, scored_item_member(item));
        dict_item_release(item);
    }
    return count;
}

/* ---- Walking ---- */

void zset_walk(const struct zset *zset, size_t rank, bool reverse, struct zset_cursor *cursor)
{
    cursor->reverse = reverse;
    cursor->skips_scores = false;
    cursor->pack = NULL;
    if (!zset_is_small(zset)) {
        cursor->scored = score_tree_seek(&zset_as_large(zset)->tree, rank, &cursor->tree_cursor);
        return;
    }
    cursor->pack = zset->value;
    cursor->at = rank < zset_count(zset) ? listpack_seek(zset->value, (long)rank * 2) : NULL;
}

static bool zset_next_small(struct zset_cursor *cursor, struct zset_element *element)
{
    const unsigned char *at = cursor->at;
    if (!at)
        return false;
    element->member = listpack_get(at, cursor->scratch);
    element->score = cursor->skips_scores ? 0 : zset_pack_score(cursor->pack, at);
    for (int i = 0; i < 2 && at; i++)
        at =
            cursor->reverse ? listpack_previous(cursor->pack, at) : listpack_next(cursor->pack, at);
    cursor->at = at;
    return true;
}

bool zset_next(struct zset_cursor *cursor, struct zset_element *element)
{
    if (cursor->pack)
        return zset_next_small(cursor, element);
    const struct scored_item *scored = cursor->scored;
    if (!scored)
        return false;
    element->member = scored_item_member(scored->item);
    element->score = scored->score;
    cursor->scored = cursor->reverse ? score_tree_previous(&cursor->tree_cursor)
                                     : score_tree_next(&cursor->tree_cursor);
    return true;
}
