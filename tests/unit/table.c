/* The hash table of a slot. An array of flags says which keys must be in it. */
#include "server/store/table.h"

#include "common/number.h"
#include <criterion/criterion.h>
#include <stdio.h>
#include <stdlib.h>

enum { MANY = 40000 };

static struct table table;
static bool exists[MANY];
static uint64_t seed = 88172645463325252u;

static uint64_t random_bits(void)
{
    seed ^= seed << 13;
    seed ^= seed >> 7;
    seed ^= seed << 17;
    return seed;
}

/* Splitmix64: all bits of the key's number reach all bits of the hash. */
static uint64_t mix(uint64_t x)
{
    x += UINT64_C(0x9e3779b97f4a7c15);
    x = (x ^ x >> 30) * UINT64_C(0xbf58476d1ce4e5b9);
    x = (x ^ x >> 27) * UINT64_C(0x94d049bb133111eb);
    return x ^ x >> 31;
}

static int number_of(struct bytes key)
{
    int64_t number;
    cr_assert(number_parse(key, &number));
    return (int)number;
}

static uint64_t hash_well(const void *arg, struct bytes key)
{
    return mix((uint64_t)number_of(key));
}

/* All keys have the same hash, so they are in one bucket and have one tag. */
static uint64_t hash_badly(const void *arg, struct bytes key)
{
    return UINT64_C(0x8000000000001234);
}

static table_hash_fn *hash_of = hash_well;

static struct bytes key_of(int number)
{
    static char text[32];
    return (struct bytes){ text, (size_t)snprintf(text, sizeof(text), "%d", number) };
}

static table_cell *find(int number)
{
    struct bytes key = key_of(number);
    return table_find(&table, hash_of(NULL, key), key);
}

static void insert_key(int number)
{
    struct bytes key = key_of(number);
    struct entry *entry = entry_create_integer(key, number, ENTRY_NO_EXPIRY);
    table_cell *cell = table_insert(&table, hash_of(NULL, key), entry, hash_of, NULL);
    cr_assert_eq(table_cell_entry(cell), entry);
    exists[number] = true;
}

static void remove_key(int number)
{
    table_cell *cell = find(number);
    struct entry *entry = table_cell_entry(cell);
    table_remove(&table, hash_of(NULL, key_of(number)), cell, hash_of, NULL);
    entry_free(entry);
    exists[number] = false;
}

static void expect_keys(int count)
{
    uint32_t used = 0;
    for (int i = 0; i < count; i++) {
        table_cell *cell = find(i);
        cr_assert_eq(cell != NULL, exists[i], "key %d", i);
        if (cell)
            cr_assert_eq(entry_integer(table_cell_entry(cell)), i);
        used += exists[i];
    }
    cr_assert_eq(table.used, used);
}

static void end(void)
{
    table_free(&table);
    cr_assert_null(table.buckets);
}

TestSuite(table, .fini = end, .timeout = 60);

Test(table, an_empty_table_has_no_memory_and_no_keys)
{
    cr_assert_null(find(1));
    cr_assert_null(table_random(&table, 7));
    cr_assert_eq(table_scan(&table, 0, 1, NULL, NULL), TABLE_SCAN_END);
    table_prefetch_entry(&table, 1);
    cr_assert_eq(table_memory(&table), 0);
}

/* It grows and shrinks several times, and is also changed while it is being resized. */
Test(table, finds_the_keys_that_were_inserted_and_not_removed)
{
    enum { KEYS = 8000, STEPS = 200000 };
    bool was_moving = false;
    for (int step = 0; step < STEPS; step++) {
        bool up = step / 20000 % 2 == 0;
        int number = (int)(random_bits() % KEYS);
        bool wanted = random_bits() % 10 < (up ? 9 : 1);
        if (wanted && !exists[number])
            insert_key(number);
        else if (!wanted && exists[number])
            remove_key(number);
        was_moving = was_moving || table.old_buckets;
        if (step % 10007 == 0)
            expect_keys(KEYS);
    }
    expect_keys(KEYS);
    cr_assert(was_moving);
}

Test(table, is_resized_in_small_steps)
{
    uint32_t most = 0, before = 0;
    for (int i = 0; i < MANY; i++) {
        insert_key(i);
        uint32_t moved = table.old_buckets ? table.moved : 0;
        cr_assert(
            moved <= before + 4 || moved == 0, "%u buckets moved by one insert", moved - before);
        before = moved;
        most = table.bucket_count > most ? table.bucket_count : most;
    }
    cr_assert_leq((uint64_t)most, MANY / 4, "%u buckets for %d entries", most, MANY);
    expect_keys(MANY);
    for (int i = 0; i < MANY - 10; i++)
        remove_key(i);
    expect_keys(MANY);
    cr_assert_lt(table.bucket_count + table.old_count, 32);
    for (int i = MANY - 10; i < MANY; i++)
        remove_key(i);
    cr_assert_null(table.buckets);
    cr_assert_eq(table_memory(&table), 0);
}

static size_t chain_length(void)
{
    size_t length = 1;
    for (uint64_t last = table.buckets[table.bucket_count / 2].cells[TABLE_CELLS - 1]; last & 1;
        last = ((struct table_bucket *)(uintptr_t)(last & ~UINT64_C(1)))->cells[TABLE_CELLS - 1])
        length++;
    return length;
}

/* All keys have the same hash. A full bucket gets a link to another one. Wherever a bucket of this
 * chain becomes empty, it is freed. */
Test(table, keys_with_equal_hashes_are_in_a_chain_of_buckets)
{
    enum { KEYS = 300 };
    hash_of = hash_badly;
    for (int round = 0; round < 3; round++) {
        for (int i = 0; i < KEYS; i++)
            insert_key(i);
        expect_keys(KEYS);
        cr_assert_geq(chain_length(), KEYS / TABLE_CELLS);
        for (int i = 0; i < KEYS - 1; i++)
            remove_key(round == 0 ? i : round == 1 ? KEYS - 1 - i : (i * 7) % KEYS);
        expect_keys(KEYS);
        cr_assert_leq(chain_length(), 2);
        for (int i = 0; i < KEYS; i++)
            if (exists[i])
                remove_key(i);
        cr_assert_null(table.buckets);
    }
}

Test(table, replace_puts_another_entry_into_the_cell)
{
    insert_key(1);
    struct entry *old = table_cell_entry(find(1));
    struct entry *other = entry_create_integer(key_of(1), 77, 12345);
    table_replace(find(1), other);
    entry_free(old);
    cr_assert_eq(table_cell_entry(find(1)), other);
}

static int found[MANY];

static void count_found(void *arg, table_cell *cell)
{
    found[entry_integer(table_cell_entry(cell))]++;
}

/* Scans while the table changes from `from` keys to `to`. The keys below `stay` exist during the
 * whole scan: each must be found. */
static void scan_while_changing(int from, int to, int stay, size_t enough)
{
    memset(found, 0, sizeof(found));
    for (int i = 0; i < from; i++)
        insert_key(i);
    int next = from;
    uint64_t position = 0;
    while (position < TABLE_SCAN_END) {
        uint64_t before = position;
        position = table_scan(&table, position, enough, count_found, NULL);
        cr_assert_gt(position, before);
        for (int i = 0; i < 40 && next != to; i++)
            if (from < to)
                insert_key(next++);
            else
                remove_key(--next);
    }
    for (int i = 0; i < stay; i++)
        cr_assert_geq(found[i], 1, "key %d was not found", i);
}

Test(table, scan_finds_all_keys_of_a_growing_table)
{
    scan_while_changing(3000, 30000, 3000, 10);
}

Test(table, scan_finds_all_keys_of_a_shrinking_table)
{
    scan_while_changing(30000, 300, 300, 10);
}

/* The expire cycle gathers entries, and then frees each of them. */
Test(table, one_call_of_scan_finds_no_key_twice_during_a_resize)
{
    int count = 0;
    while (count < 1000 || !table.old_buckets)
        insert_key(count++);
    memset(found, 0, sizeof(found));
    table_scan(&table, 0, SIZE_MAX, count_found, NULL);
    for (int i = 0; i < count; i++)
        cr_assert_eq(found[i], 1, "key %d", i);
}

Test(table, scan_finds_each_key_once_if_nothing_changes)
{
    scan_while_changing(1000, 1000, 0, 1);
    uint32_t limit = table.old_buckets ? 2 : 1;
    for (int i = 0; i < 1000; i++)
        cr_assert(found[i] >= 1 && (uint32_t)found[i] <= limit);
}

Test(table, visit_finds_each_key_once_also_while_the_table_grows)
{
    int resizing = 0;
    for (int keys = 0; keys < 5000;) {
        for (int i = 0; i < 50; i++)
            insert_key(keys++);
        resizing += table.old_buckets != NULL;
        memset(found, 0, sizeof(found));
        table_visit(&table, count_found, NULL);
        for (int i = 0; i < keys; i++)
            cr_assert_eq(found[i], 1, "of %d keys, key %d was found %d times", keys, i, found[i]);
    }
    cr_assert_gt(resizing, 0);
}

static void expect_random_choices(int keys)
{
    static int chosen[MANY];
    memset(chosen, 0, sizeof(chosen));
    for (int i = 0; i < keys * 50; i++)
        chosen[entry_integer(table_random(&table, random_bits()))]++;
    for (int i = 0; i < keys; i++)
        cr_assert(chosen[i] > 5 && chosen[i] < 250, "key %d was chosen %d times", i, chosen[i]);
}

Test(table, random_chooses_all_keys_about_equally_often)
{
    for (int i = 0; i < 2000; i++)
        insert_key(i);
    expect_random_choices(2000);
}

Test(table, random_also_chooses_keys_of_a_chain)
{
    hash_of = hash_badly;
    for (int i = 0; i < 25; i++)
        insert_key(i);
    expect_random_choices(25);
}
