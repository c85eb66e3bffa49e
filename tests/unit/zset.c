/* Sorted sets. Random changes are made to a sorted set and to a plain array; both must have the
 * same members, scores and ranks. Clones share memory with the set that they were made of, and must
 * not see its later changes. */
#include "server/type/zset.h"

#include "common/number.h"
#include <criterion/criterion.h>
#include <math.h>
#include <stdio.h>
#include <stdlib.h>

enum { MEMBERS = 3000, STEPS = 60000 };

/* The members as a plain array: the score of each number, NaN where it is not a member. */
struct expected {
    double scores[MEMBERS];
};

struct ranked_member {
    double score;
    int number;
};

static struct bytes member_of(char *text, int number)
{
    return (struct bytes){ text, (size_t)sprintf(text, "m%05d", number) };
}

static int compare_ranked_members(const void *a, const void *b)
{
    const struct ranked_member *one = a, *other = b;
    if (one->score != other->score)
        return one->score < other->score ? -1 : 1;
    return one->number - other->number;
}

static size_t rank_members(const struct expected *expected, struct ranked_member *ranking)
{
    size_t count = 0;
    for (int i = 0; i < MEMBERS; i++)
        if (!isnan(expected->scores[i]))
            ranking[count++] = (struct ranked_member){ expected->scores[i], i };
    qsort(ranking, count, sizeof(*ranking), compare_ranked_members);
    return count;
}

static void expect_walk(const struct zset *zset, const struct ranked_member *ranking, size_t count,
    size_t from, bool reverse)
{
    struct zset_cursor cursor;
    struct zset_element element;
    char text[NUMBER_TEXT_MAX];
    size_t rank = from;
    zset_walk(zset, from, reverse, &cursor);
    for (; rank < count; rank += reverse ? (size_t)-1 : 1) {
        cr_assert(zset_next(&cursor, &element));
        cr_assert_eq(element.score, ranking[rank].score);
        cr_assert(bytes_equal(element.member, member_of(text, ranking[rank].number)));
    }
    cr_assert_not(zset_next(&cursor, &element));
}

static void expect_score_range(const struct zset *zset, const struct ranked_member *ranking,
    size_t count, const struct zset_score_range *range)
{
    struct zset_span span = zset_span_of_scores(zset, range);
    size_t first = 0, end;
    while (first < count && (range->without_min ? ranking[first].score <= range->min
                                                : ranking[first].score < range->min))
        first++;
    for (end = first; end < count && (range->without_max ? ranking[end].score < range->max
                                                         : ranking[end].score <= range->max);)
        end++;
    cr_assert_eq(span.end - span.first, end - first);
    cr_assert(end == first || span.first == first);
}

static void expect_equal(const struct zset *zset, const struct expected *expected)
{
    static struct ranked_member ranking[MEMBERS];
    size_t count = rank_members(expected, ranking);
    char text[NUMBER_TEXT_MAX];
    cr_assert_eq(zset_count(zset), count);
    expect_walk(zset, ranking, count, 0, false);
    expect_walk(zset, ranking, count, count - 1, true);
    expect_walk(zset, ranking, count, count / 3, false);
    for (size_t i = 0; i < count; i += 7) {
        size_t rank;
        double score;
        cr_assert(zset_rank(zset, member_of(text, ranking[i].number), &rank, &score));
        cr_assert_eq(rank, i);
        cr_assert_eq(score, ranking[i].score);
    }
    for (int i = 0; i < 40; i++) {
        struct zset_score_range range = { rand() % 120 - 10, rand() % 120 - 10, rand() % 2,
            rand() % 2 };
        expect_score_range(zset, ranking, count, &range);
    }
}

static struct zset clone_of(const struct zset *zset)
{
    return (struct zset){ zset->encoding, zset_type.share(zset->value, zset->encoding) };
}

static void remove_ranks(struct zset *zset, struct expected *expected)
{
    static struct ranked_member ranking[MEMBERS];
    size_t count = rank_members(expected, ranking);
    if (count < 2)
        return;
    size_t first = (size_t)rand() % count, more = 1 + (size_t)rand() % 40;
    struct zset_span span = { first, first + more < count ? first + more : count };
    cr_assert_eq(zset_remove_span(zset, span), span.end - span.first);
    for (size_t i = span.first; i < span.end; i++)
        expected->scores[ranking[i].number] = NAN;
}

static void change_one_member(struct zset *zset, struct expected *expected, int step)
{
    const struct zset_limits limits = { 0, 0 };
    bool fill = step / (STEPS / 4) % 2 == 0; /* it grows, shrinks, grows and shrinks */
    int number = rand() % MEMBERS;
    char text[NUMBER_TEXT_MAX];
    struct bytes member = member_of(text, number);
    double score = rand() % 3 ? rand() % 100 : step, now;
    zset->value = zset_type.own(zset->value, zset->encoding);
    if (fill || rand() % 4 == 0) {
        bool there = !isnan(expected->scores[number]);
        enum zset_outcome outcome = zset_add(zset, member, score, 0, &limits, &now);
        cr_assert_eq(outcome, !there                              ? ZSET_ADDED
                              : expected->scores[number] == score ? ZSET_SAME
                                                                  : ZSET_CHANGED);
        expected->scores[number] = score;
    } else {
        cr_assert_eq(zset_remove(zset, member), !isnan(expected->scores[number]));
        expected->scores[number] = NAN;
    }
    if (step % 400 == 399)
        remove_ranks(zset, expected);
}

/* With clones, which must stay as they were when they were made. */
Test(zset, random_changes_give_the_same_as_a_plain_array)
{
    enum { CLONES = 4 };
    static struct expected expected, expected_clones[CLONES];
    struct zset zset = zset_create_large(), clones[CLONES] = {};
    srand(5);
    for (int i = 0; i < MEMBERS; i++)
        expected.scores[i] = NAN;
    for (int step = 0; step < STEPS; step++) {
        change_one_member(&zset, &expected, step);
        if (step % 1500 == 700) {
            int which = rand() % CLONES;
            if (clones[which].value) {
                expect_equal(&clones[which], &expected_clones[which]);
                zset_free(&clones[which]);
            }
            clones[which] = clone_of(&zset);
            expected_clones[which] = expected;
        }
        if (step % 5000 == 0)
            expect_equal(&zset, &expected);
    }
    expect_equal(&zset, &expected);
    zset_free(&zset);
    for (int i = 0; i < CLONES; i++) {
        if (!clones[i].value)
            continue;
        expect_equal(&clones[i], &expected_clones[i]);
        zset_free(&clones[i]);
    }
}

Test(zset, changes_to_a_clone_do_not_change_the_original)
{
    static struct expected expected, other;
    struct zset zset = zset_create_large();
    srand(9);
    for (int i = 0; i < MEMBERS; i++)
        expected.scores[i] = NAN;
    for (int step = 0; step < 8000; step++)
        change_one_member(&zset, &expected, step % 1000);
    other = expected;
    struct zset clone = clone_of(&zset);
    for (int step = 0; step < 20000; step++) {
        change_one_member(&clone, &other, step);
        change_one_member(&zset, &expected, STEPS - step);
    }
    expect_equal(&zset, &expected);
    expect_equal(&clone, &other);
    zset_free(&zset);
    expect_equal(&clone, &other);
    zset_free(&clone);
}

/* The bytes are compared as unsigned numbers. */
Test(zset, members_with_equal_scores_are_in_byte_order)
{
    const struct zset_limits small = { 128, 64 };
    static const char *const members[] = { "", "\x01", "0", "00", "1", "a", "aa", "b", "\x7f",
        "\x80", "\xff", "\xff\xff" };
    enum { COUNT = sizeof(members) / sizeof(members[0]) };
    double now;
    for (int large = 0; large < 2; large++) {
        struct zset zset = large ? zset_create_large() : zset_create(&small, 0);
        struct zset_cursor cursor;
        struct zset_element element;
        for (int i = 0; i < COUNT; i++)
            zset_add(&zset, bytes_of(members[(i * 7) % COUNT]), 1.5, 0, &small, &now);
        zset_walk(&zset, 0, false, &cursor);
        for (int i = 0; i < COUNT; i++) {
            cr_assert(zset_next(&cursor, &element));
            cr_assert(bytes_equal(element.member, bytes_of(members[i])), "%d", i);
        }
        struct zset_lex_range range = { { ZSET_LEX_BYTES, BYTES("0"), true },
            { ZSET_LEX_BYTES, BYTES("\x80"), false } };
        struct zset_span span = zset_span_of_members(&zset, &range, false);
        cr_assert_eq(span.first, 3);
        cr_assert_eq(span.end, 10);
        zset_free(&zset);
    }
}

/* A payload of RESTORE or an RDB file may have any. */
Test(zset, listpacks_from_other_servers_are_checked)
{
    static const struct {
        const char *elements[6];
        bool valid;
    } rows[] = {
        { { "a", "1", "b", "2" }, true },
        { { "a", "1", "b", "1" }, true },
        { { "a", "-inf", "b", "inf" }, true },
        { { "a", "0.5", "7", "0.5" }, false }, /* out of order */
        { { "b", "1", "a", "1" }, false },
        { { "a", "2", "b", "1" }, false },
        { { "a", "1", "b", "2", "a", "3" }, false }, /* twice */
        { { "a", "1", "a", "1" }, false },
        { { "a" }, false }, /* no score */
        { { "a", "1", "b" }, false },
        { { "a", "nan" }, false },
        { { "a", "x" }, false },
        { { "a", "" }, false },
        { { NULL }, false }, /* nothing */
    };
    for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
        struct listpack *pack = listpack_create();
        for (int j = 0; j < 6 && rows[i].elements[j]; j++)
            pack = listpack_append(pack, bytes_of(rows[i].elements[j]));
        cr_assert_eq(zset_pack_is_valid(pack), rows[i].valid, "row %zu", i);
        listpack_free(pack);
    }
}
