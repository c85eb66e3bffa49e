/* Scans of a slot in pieces, while keys are added and removed between the pieces. */
#include "server/dispatch/slot_scan.h"

#include <criterion/criterion.h>
#include <stdio.h>
#include <stdlib.h>

enum { KEYS = 20000 };

/* Created at the first call, and never freed. */
static struct store *shared_store(void)
{
    static struct store *store;
    if (!store)
        store = store_create(1);
    return store;
}

static struct bytes key_of(int number)
{
    static char text[32];
    return (struct bytes){ text, (size_t)snprintf(text, sizeof(text), "key%d", number) };
}

static void add_key(struct store *store, struct slot *slot, int number)
{
    struct bytes key = key_of(number);
    store_insert(
        store, slot, store_hash(store, key), entry_create_integer(key, number, ENTRY_NO_EXPIRY));
}

static void remove_key(struct store *store, struct slot *slot, int number)
{
    struct bytes key = key_of(number);
    uint64_t hash = store_hash(store, key);
    store_remove(store, slot, hash, store_find(slot, hash, key));
}

static void count_found(const struct slot_scan *scan, int *found)
{
    for (size_t i = 0; i < scan->count; i++)
        found[entry_integer(scan->entries[i])]++;
}

/* Scans a slot, and adds or removes 40 keys after each piece. The keys below `stay` exist all the
 * time: each must be found exactly once. */
static void scan_while_changing(int stay, bool grow, size_t enough)
{
    static int found[KEYS];
    struct store *store = shared_store();
    struct slot *slot = store_slot(store, 0, 5);
    struct slot_scan scan = {};
    memset(found, 0, sizeof(found));
    for (int i = 0; i < (grow ? stay : KEYS); i++)
        add_key(store, slot, i);
    int next = grow ? stay : KEYS - 1, pieces = 0;
    for (uint64_t position = 0; position < TABLE_SCAN_END; pieces++) {
        uint64_t before = position;
        position = slot_scan_piece(store, slot, position, enough, &scan);
        cr_assert_gt(position, before);
        cr_assert(scan.count >= enough || position == TABLE_SCAN_END);
        count_found(&scan, found);
        for (int k = 0; k < 40 && grow && next < KEYS; k++)
            add_key(store, slot, next++);
        for (int k = 0; k < 40 && !grow && next >= stay; k++)
            remove_key(store, slot, next--);
    }
    for (int i = 0; i < stay; i++)
        cr_assert_eq(found[i], 1, "key %d was found %d times in %d pieces", i, found[i], pieces);
    for (int i = stay; i < KEYS; i++)
        cr_assert_leq(found[i], 1);
    slot_scan_free(&scan);
    struct table table = store_take_table(store, slot);
    table_free(&table);
}

Test(slot_scan, finds_each_key_once_in_a_growing_table)
{
    scan_while_changing(300, true, 1);
    scan_while_changing(3000, true, 10);
    scan_while_changing(3000, true, 100);
}

Test(slot_scan, finds_each_key_once_in_a_shrinking_table)
{
    scan_while_changing(300, false, 10);
    scan_while_changing(3000, false, 100);
}

Test(slot_scan, finds_each_key_once_in_an_unchanged_table)
{
    scan_while_changing(KEYS, true, 1);
    scan_while_changing(1, true, 1);
}

Test(slot_scan, of_an_empty_slot_ends_at_once)
{
    struct store *store = shared_store();
    struct slot_scan scan = {};
    cr_assert_eq(slot_scan_piece(store, store_slot(store, 0, 0), 0, 10, &scan), TABLE_SCAN_END);
    cr_assert_eq(scan.count, 0);
    slot_scan_free(&scan);
}
