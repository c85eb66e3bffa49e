/* Hashes. Random changes are made to a hash and to a plain table, in both encodings; both must have
 * the same fields. Other holders of the same value must not see the changes. */
#include "server/type/hash.h"
#include "server/type/sample.h"
#include "tests/support/wait.h"

#include <criterion/criterion.h>
#include <stdio.h>
#include <stdlib.h>

enum { FIELDS = 300, STEPS = 40000, TEXT_MAX = 128 };

struct expected {
    char values[FIELDS][TEXT_MAX]; /* "": not there */
    size_t count;
};

static struct bytes field_name(int field, char *out)
{
    return (struct bytes){ out, (size_t)sprintf(out, field % 2 ? "%d" : "field:%d", field) };
}

static void expect_equal(const struct hash *hash, const struct expected *expected)
{
    char name[32], scratch[NUMBER_TEXT_MAX];
    struct bytes value;
    cr_assert_eq(hash_count(hash), expected->count);
    for (int i = 0; i < FIELDS; i++) {
        bool there = hash_get(hash, field_name(i, name), scratch, &value);
        cr_assert_eq(there, expected->values[i][0] != 0);
        cr_assert(!there || bytes_equal(value, bytes_of(expected->values[i])));
    }
    struct hash_iterator iterator = hash_iterate(hash);
    struct hash_pair pair;
    size_t seen = 0;
    while (hash_next(&iterator, &pair)) {
        cr_assert(hash_get(hash, pair.field, scratch, &value));
        cr_assert(bytes_equal(value, pair.value));
        seen++;
    }
    cr_assert_eq(seen, expected->count);
}

static void change_one_field(
    struct hash *hash, struct expected *expected, const struct hash_limits *limits)
{
    int field = (int)random_below(FIELDS);
    char name[32], *value = expected->values[field];
    bool there = value[0] != 0;
    hash->value = hash_type.own(hash->value, hash->encoding);
    if (random_below(5) < 2) {
        cr_assert_eq(hash_remove(hash, field_name(field, name)), there);
        expected->count -= there;
        value[0] = 0;
        return;
    }
    size_t len = 1 + random_below(random_below(20) ? 4 : TEXT_MAX - 2);
    memset(value, 'a' + (char)random_below(26), len);
    value[len] = 0;
    if (random_below(3) == 0)
        sprintf(value, "%d", (int)random_below(100000));
    cr_assert_eq(
        hash_set(hash, field_name(field, name), bytes_of(value), EXPIRY_NEVER, limits), !there);
    expected->count += !there;
}

static void change_randomly(struct hash_limits limits)
{
    struct hash hash = hash_create(), other = {};
    static struct expected expected, expected_in_other;
    memset(&expected, 0, sizeof(expected));
    const int steps = test_amount(STEPS, STEPS / 5);
    for (int step = 0; step < steps; step++) {
        if (step % 501 == 0) {
            if (other.value)
                hash_free(&other);
            other = (struct hash){ hash_type.share(hash.value, hash.encoding), hash.encoding };
            expected_in_other = expected;
        }
        change_one_field(&hash, &expected, &limits);
        if (step % 167 == 0) {
            expect_equal(&hash, &expected);
            expect_equal(&other, &expected_in_other);
        }
        cr_assert(hash.encoding == ENCODING_HASHTABLE || hash_count(&hash) <= limits.entries);
    }
    cr_assert_geq(hash_type.memory(hash.value, hash.encoding), expected.count);
    hash_free(&other);
    hash_free(&hash);
}

Test(hash, random_changes_give_the_same_as_a_plain_table)
{
    change_randomly((struct hash_limits){ 1000, 1000 });
    change_randomly((struct hash_limits){ 0, 64 });
    for (int i = 0; i < 5; i++)
        change_randomly((struct hash_limits){ 30, 64 });
}

Test(hash, removed_fields_count_no_memory)
{
    struct hash hash = hash_create();
    struct hash_limits limits = { 0, 0 };
    char name[32];
    size_t empty = 0;
    for (int round = 0; round < 3; round++) {
        for (int i = 0; i < 1000; i++)
            hash_set(&hash, field_name(i, name), bytes_of("some value"), EXPIRY_NEVER, &limits);
        for (int i = 0; i < 1000; i++)
            hash_set(&hash, field_name(i, name), bytes_of(i % 3 ? "x" : "a longer value"),
                EXPIRY_NEVER, &limits);
        for (int i = 0; i < 1000; i++)
            cr_assert(hash_remove(&hash, field_name(i, name)));
        size_t now = hash_type.memory(hash.value, hash.encoding);
        cr_assert(round == 0 || now == empty, "%zu bytes, %zu before", now, empty);
        empty = now;
    }
    cr_assert_eq(hash_dict(&hash)->memory, 0);
    hash_free(&hash);
}

static void expect_fair(const size_t *hits, size_t count, size_t draws)
{
    double expected = (double)draws / (double)count, chi = 0;
    for (size_t i = 0; i < count; i++)
        chi += ((double)hits[i] - expected) * ((double)hits[i] - expected) / expected;
    /* Chi squared has the mean count - 1 and the standard deviation sqrt(2 count). More than six
     * deviations above the mean happen by chance once in a billion runs. */
    double bound = (double)count + 6 * 1.4142 * __builtin_sqrt((double)count);
    cr_expect_lt(chi, bound, "%zu of %zu: chi squared %f, more than %f", draws, count, chi, bound);
}

static void check_samples(size_t size, size_t wanted, size_t rounds)
{
    struct hash hash = hash_create_table(0);
    struct hash_limits limits = { 0, 0 };
    for (size_t i = 0; i < size; i++) {
        char name[32];
        hash_set(&hash, (struct bytes){ name, (size_t)sprintf(name, "%zu", i) }, bytes_of(""),
            EXPIRY_NEVER, &limits);
    }
    size_t *hits = calloc(size, sizeof(*hits));
    for (size_t round = 0; round < rounds; round++) {
        struct dict_item **items = sample_items(hash_dict(&hash), wanted);
        for (size_t i = 0; i < wanted; i++) {
            int64_t number;
            cr_assert(number_parse(dict_key(hash_dict(&hash), items[i]), &number));
            hits[number]++;
            for (size_t j = 0; j < i && i < 50; j++)
                cr_assert_neq(items[i], items[j]);
        }
        free(items);
    }
    expect_fair(hits, size, wanted * rounds);
    free(hits);
    hash_free(&hash);
}

Test(hash, random_samples_choose_all_fields_equally_often)
{
    check_samples(3, 1, 30000);
    check_samples(40, 7, 20000);
    check_samples(1000, 1, 200000);
    check_samples(1000, 20, 10000);
    check_samples(1000, 700, 300);
    check_samples(3000, 1, 300000);
}

/* Fields get and lose expiries at random while time passes. What has expired is hidden at once, and
 * removed by hash_take_expired; other holders of the value keep everything. */
Test(hash, fields_expire_in_time)
{
    enum { MANY = 3000, TAKEN = 50 };
    static int64_t expiries[MANY]; /* 0: no such field */
    struct hash hash = hash_create(), other = {};
    struct hash_limits limits = { 128, 64 };
    size_t others = 0;
    for (int64_t now = 1; now < test_amount(20000, 4000); now++) {
        int field = (int)random_below(MANY);
        char name[32];
        struct bytes key = field_name(field, name);
        hash.value = hash_type.own(hash.value, hash.encoding);
        hash.now = now;
        bool there = expiries[field] >= now;
        int64_t expiry, then = random_below(3) ? now + (int64_t)random_below(5000) : EXPIRY_NEVER;
        cr_assert_eq(hash_get_expiry(&hash, key, &expiry), there);
        cr_assert(!there || expiry == expiries[field]);
        if (there && random_below(4) == 0) {
            cr_assert(hash_remove(&hash, key));
            expiries[field] = 0;
        } else if (there && random_below(2)) {
            hash_set_expiry(&hash, key, expiries[field] = then);
        } else {
            cr_assert_eq(hash_set(&hash, key, bytes_of("v"), then, &limits), !there);
            expiries[field] = then;
        }
        if (now % 100 == 0) {
            struct dict_item *items[TAKEN];
            size_t count;
            while ((count = hash_take_expired(&hash, now, items, TAKEN)) > 0)
                while (count > 0)
                    dict_item_release(items[--count]);
            size_t left = 0, timed = 0;
            for (int i = 0; i < MANY; i++) {
                left += expiries[i] >= now;
                timed += expiries[i] >= now && expiries[i] != EXPIRY_NEVER;
            }
            cr_assert_eq(hash_count(&hash), left);
            cr_assert_eq(hash_visible_count(&hash), left);
            cr_assert_eq(hash_timed_count(&hash), timed);
            cr_assert(timed == 0 || hash_next_expiry(&hash) >= now);
        }
        if (now % 1500 == 0) {
            if (other.value) {
                cr_assert_eq(hash_count(&other), others);
                hash_free(&other);
            }
            other = (struct hash){ hash_type.share(hash.value, hash.encoding), hash.encoding, 0 };
            others = hash_count(&other);
        }
    }
    hash_free(&other);
    hash_free(&hash);
}
