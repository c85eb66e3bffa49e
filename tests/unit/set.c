/* Sets. Random changes are made to a set and to a plain table of flags; both must have the same
 * members. Other holders of the same value must not see the changes. */
#include "server/type/set.h"

#include "common/random.h"
#include <criterion/criterion.h>
#include <stdio.h>

enum { MEMBERS = 200, STEPS = 40000 };

struct expected {
    bool has[MEMBERS];
    size_t count;
};

/* Members with numbers below `integers` are integers, the others texts. */
static struct set_member member_named(int number, int integers, char *out)
{
    int len = sprintf(out, number < integers ? "%d" : "member:%d", number * 331 - 9000);
    return set_member_of((struct bytes){ out, (size_t)len });
}

static void expect_equal(const struct set *set, const struct expected *expected, int integers)
{
    char text[32];
    cr_assert_eq(set_count(set), expected->count);
    for (int i = 0; i < MEMBERS; i++) {
        struct set_member member = member_named(i, integers, text);
        cr_assert_eq(set_has(set, &member), expected->has[i]);
    }
    struct set_iterator iterator = set_iterate(set);
    struct set_member member;
    size_t seen = 0;
    for (; set_next(&iterator, &member); seen++)
        cr_assert(set_has(set, &member));
    cr_assert_eq(seen, expected->count);
}

static void change_one_member(
    struct set *set, struct expected *expected, int integers, const struct set_limits *limits)
{
    char text[32];
    int number = (int)random_below(MEMBERS);
    struct set_member member = member_named(number, integers, text);
    bool *has = &expected->has[number];
    set->value = set_type.own(set->value, set->encoding);
    if (random_below(5) < 2) {
        cr_assert_eq(set_remove(set, &member), *has);
        expected->count -= *has;
        *has = false;
    } else {
        cr_assert_eq(set_add(set, &member, limits), !*has);
        expected->count += !*has;
        *has = true;
    }
}

static void change_randomly(
    int integers, size_t intset_max, size_t listpack_max, enum encoding at_end)
{
    struct set_limits limits = { intset_max, listpack_max, 64 };
    struct set set = set_create(), other = {};
    struct expected expected = { .count = 0 }, expected_in_other = expected;
    for (int step = 0; step < STEPS; step++) {
        if (step % 501 == 0) {
            if (other.value)
                set_free(&other);
            other = (struct set){ set_type.share(set.value, set.encoding), set.encoding };
            expected_in_other = expected;
        }
        change_one_member(&set, &expected, integers, &limits);
        if (step % 167 == 0) {
            expect_equal(&set, &expected, integers);
            expect_equal(&other, &expected_in_other, integers);
        }
    }
    cr_assert_eq(set.encoding, at_end);
    set_free(&other);
    set_free(&set);
}

Test(set, random_changes_give_the_same_as_a_plain_table)
{
    change_randomly(MEMBERS, MEMBERS, 0, ENCODING_INTSET);
    change_randomly(MEMBERS, 40, MEMBERS, ENCODING_HASHTABLE);
    change_randomly(MEMBERS - 1, MEMBERS, 0, ENCODING_HASHTABLE);
    change_randomly(0, MEMBERS, 40, ENCODING_HASHTABLE);
    change_randomly(MEMBERS / 2, MEMBERS, MEMBERS, ENCODING_LISTPACK);
}

/* As SUNIONSTORE does. Either set may be freed first. */
Test(set, sets_may_share_their_members)
{
    struct set from = set_create_table(0), to = set_create_table(0);
    char text[32];
    for (int i = 0; i < MEMBERS; i++) {
        struct set_member member = member_named(i, 0, text);
        set_add(&from, &member, &(struct set_limits){});
    }
    struct set_iterator iterator = set_iterate(&from);
    struct set_member member;
    while (set_next(&iterator, &member))
        cr_assert(set_add(&to, &member, &(struct set_limits){}));
    for (int i = 0; i < MEMBERS; i += 2) {
        member = member_named(i, 0, text);
        cr_assert(set_remove(&from, &member));
    }
    set_free(&from);
    cr_assert_eq(set_count(&to), MEMBERS);
    for (int i = 0; i < MEMBERS; i++) {
        member = member_named(i, 0, text);
        cr_assert(set_remove(&to, &member));
    }
    cr_assert_eq(set_dict(&to)->memory, 0);
    set_free(&to);
}

Test(set, a_random_member_is_a_member)
{
    for (enum encoding encoding = ENCODING_LISTPACK; encoding <= ENCODING_HASHTABLE; encoding++) {
        int integers = encoding == ENCODING_INTSET ? MEMBERS : 25;
        struct set_limits limits = { MEMBERS, encoding == ENCODING_LISTPACK ? MEMBERS : 0, 64 };
        struct set set = set_create();
        char text[32], scratch[NUMBER_TEXT_MAX];
        for (int i = 0; i < 50; i++) {
            struct set_member member = member_named(i, integers, text);
            set_add(&set, &member, &limits);
        }
        cr_assert_eq(set.encoding, encoding);
        for (int i = 0; i < 1000; i++) {
            struct set_member member = set_random(&set, scratch);
            cr_assert(set_has(&set, &member));
        }
        set_free(&set);
    }
}
