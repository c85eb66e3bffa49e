/* Dictionaries. Random changes are made to a dictionary and to a plain array of flags; both must
 * have the same keys. Clones share memory with the dictionary, and must not see its later
 * changes. */
#include "server/type/dict.h"

#include "common/number.h"
#include <criterion/criterion.h>
#include <stdlib.h>

enum { KEYS = 5000, SIZE = 40 };

static struct bytes key_of(char *text, int number)
{
    return (struct bytes){ text, number_format(text, number) };
}

static void insert_number(struct dict *dict, int number)
{
    char text[NUMBER_TEXT_MAX];
    struct bytes key = key_of(text, number);
    dict_insert(dict, dict_hash(key), dict_item_create(dict->prefix, key, 0), SIZE);
}

static bool has_number(const struct dict *dict, int number)
{
    char text[NUMBER_TEXT_MAX];
    struct bytes key = key_of(text, number);
    struct dict_item *item = dict_find(dict, dict_hash(key), key);
    cr_assert(!item || bytes_equal(dict_key(dict, item), key));
    return item;
}

static void remove_number(struct dict *dict, int number)
{
    char text[NUMBER_TEXT_MAX];
    struct bytes key = key_of(text, number);
    struct dict_item *item = dict_remove(dict, dict_hash(key), key);
    cr_assert_not_null(item);
    dict_item_release(item);
    dict_forget_size(dict, SIZE);
}

static void expect_numbers(const struct dict *dict, const bool *expected)
{
    size_t count = 0, iterated = 0;
    for (int i = 0; i < KEYS; i++) {
        cr_assert_eq(has_number(dict, i), expected[i], "%d", i);
        count += expected[i];
    }
    cr_assert_eq(dict->count, count);
    cr_assert_eq(dict->memory, count * SIZE);
    struct dict_iterator iterator = dict_iterate(dict);
    while (dict_next(&iterator))
        iterated++;
    cr_assert_eq(iterated, count);
}

Test(dict, random_changes_give_the_same_as_a_plain_array)
{
    static bool expected[KEYS], expected_in_clone[KEYS];
    struct dict dict, clone;
    unsigned seed = 3;
    bool has_clone = false;
    dict_init(&dict, 8);
    for (int step = 0; step < 60000; step++) {
        int number = rand_r(&seed) % KEYS;
        bool fill = step / 15000 % 2 == 0; /* it grows, shrinks, grows and shrinks */
        if (!expected[number] && (fill || rand_r(&seed) % 8 == 0)) {
            insert_number(&dict, number);
            expected[number] = true;
        } else if (expected[number] && (!fill || rand_r(&seed) % 8 == 0)) {
            remove_number(&dict, number);
            expected[number] = false;
        }
        if (step % 5000 == 2500) {
            if (has_clone) {
                expect_numbers(&clone, expected_in_clone);
                dict_free(&clone);
            }
            dict_clone(&clone, &dict);
            memcpy(expected_in_clone, expected, sizeof(expected));
            has_clone = true;
        }
    }
    expect_numbers(&dict, expected);
    expect_numbers(&clone, expected_in_clone);
    for (int i = 0; i < KEYS; i++)
        if (expected[i])
            remove_number(&dict, i);
    cr_assert_eq(dict.count, 0);
    cr_assert_eq(dict.depth, 0, "an empty dictionary needs no directory");
    expect_numbers(&clone, expected_in_clone);
    dict_free(&dict);
    dict_free(&clone);
}

Test(dict, replace_does_not_change_a_clone)
{
    struct dict dict, clone;
    dict_init(&dict, 8);
    for (int i = 0; i < 100; i++)
        insert_number(&dict, i);
    dict_clone(&clone, &dict);
    struct bytes key = BYTES("42");
    uint64_t hash = dict_hash(key);
    struct dict_item *before = dict_find(&clone, hash, key);
    struct dict_item *found = dict_find_for_change(&dict, hash, key);
    cr_assert_eq(found, before);
    cr_assert_not(dict_item_is_private(found));
    struct dict_item *other = dict_item_create(8, key, 5);
    dict_replace(&dict, hash, other, 5);
    cr_assert_eq(dict_find(&dict, hash, key), other);
    cr_assert_eq(dict_find(&clone, hash, key), before);
    dict_free(&clone);
    cr_assert(dict_item_is_private(dict_find_for_change(&dict, hash, key)));
    dict_free(&dict);
}

struct seen {
    unsigned keys[KEYS], all;
    const struct dict *dict;
};

static void note_key(void *arg, struct dict_item *item)
{
    struct seen *seen = arg;
    int64_t number;
    cr_assert(number_parse(dict_key(seen->dict, item), &number));
    seen->keys[number]++;
    seen->all++;
}

/* Even numbers stay in the dictionary. Odd ones are inserted and removed between two calls. */
Test(dict, scan_finds_all_keys_once_while_others_change)
{
    static struct seen seen;
    struct dict dict;
    unsigned seed = 11;
    dict_init(&dict, 0);
    for (int i = 0; i < KEYS; i += 2)
        insert_number(&dict, i);
    seen.dict = &dict;
    bool odd[KEYS] = {};
    uint64_t position = 0;
    size_t pieces = 0;
    while (position != DICT_SCAN_END) {
        unsigned before = seen.all;
        uint64_t next = dict_scan(&dict, position, 10, note_key, &seen);
        cr_assert_gt(next, position);
        /* Two keys with the same position are rare, but may come together. */
        cr_assert_leq(seen.all - before, 12);
        cr_assert(seen.all - before >= 10 || next == DICT_SCAN_END);
        position = next;
        for (int i = 0; i < 60; i++) {
            int number = rand_r(&seed) % (KEYS / 2) * 2 + 1;
            if (odd[number])
                remove_number(&dict, number);
            else
                insert_number(&dict, number);
            odd[number] = !odd[number];
        }
        pieces++;
    }
    for (int i = 0; i < KEYS; i += 2)
        cr_assert_eq(seen.keys[i], 1, "%d was seen %u times", i, seen.keys[i]);
    cr_assert_gt(pieces, KEYS / 2 / 100);
    dict_free(&dict);
}

Test(dict, random_chooses_all_keys_about_equally_often)
{
    static int times_chosen[200];
    struct dict dict;
    dict_init(&dict, 0);
    for (int i = 0; i < 200; i++)
        insert_number(&dict, i);
    uint64_t random = 1;
    for (int i = 0; i < 200 * 500; i++) {
        random = random * 6364136223846793005 + 1442695040888963407;
        int64_t number;
        number_parse(dict_key(&dict, dict_random(&dict, random ^ random >> 29)), &number);
        times_chosen[number]++;
    }
    for (int i = 0; i < 200; i++)
        cr_assert(times_chosen[i] > 100 && times_chosen[i] < 1500, "%d: %d", i, times_chosen[i]);
    dict_free(&dict);
}

Test(dict, works_after_reserve)
{
    struct dict dict;
    dict_init(&dict, 0);
    dict_reserve(&dict, 3000);
    for (int i = 0; i < 3000; i++)
        insert_number(&dict, i);
    for (int i = 0; i < 3000; i++)
        cr_assert(has_number(&dict, i));
    for (int i = 0; i < 3000; i++)
        remove_number(&dict, i);
    cr_assert_eq(dict.depth, 0);
    dict_free(&dict);
}
