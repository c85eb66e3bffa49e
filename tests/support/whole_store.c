#include "tests/support/whole_store.h"

#include "common/number.h"
#include <criterion/criterion.h>

void whole_store_set(struct store *store, unsigned database, struct entry *entry)
{
    uint64_t hash = store_hash(store, entry_key(entry));
    struct slot *slot = store_slot(store, database, slot_of_key(entry_key(entry)));
    slot_lock_acquire(&slot->lock);
    table_cell *cell = store_find(slot, hash, entry_key(entry));
    if (cell)
        store_replace(store, slot, cell, entry);
    else
        store_insert(store, slot, hash, entry);
    slot_lock_release(&slot->lock);
}

void whole_store_set_text(
    struct store *store, unsigned database, const char *key, const char *value)
{
    whole_store_set(
        store, database, entry_create_string(bytes_of(key), bytes_of(value), ENTRY_NO_EXPIRY));
}

void whole_store_clear(struct store *store)
{
    for (unsigned d = 0; d < store_databases(store); d++) {
        for (unsigned s = 0; (s = store_next_filled(store, d, s)) < SLOT_COUNT; s++) {
            struct slot *slot = store_slot(store, d, s);
            slot_lock_acquire(&slot->lock);
            struct table table = store_take_table(store, slot);
            slot_lock_release(&slot->lock);
            table_free(&table);
        }
    }
}

/* What the functions for one entry need to know. */
struct entry_visit {
    struct store *other; /* the store to copy to, or to compare with */
    unsigned database;
    size_t differences;
    int64_t visited; /* entries of this database */
};

static void whole_store_copy_entry(void *arg, table_cell *cell)
{
    struct entry_visit *visit = arg;
    const struct entry *entry = table_cell_entry(cell);
    visit->visited++;
    whole_store_set(
        visit->other, visit->database, entry_copy(entry, entry_key(entry), entry_expiry(entry)));
}

static void whole_store_compare_entry(void *arg, table_cell *cell)
{
    struct entry_visit *visit = arg;
    const struct entry *entry = table_cell_entry(cell);
    visit->visited++;
    struct bytes key = entry_key(entry);
    char a[NUMBER_TEXT_MAX], b[NUMBER_TEXT_MAX];
    struct slot *slot = store_slot(visit->other, visit->database, slot_of_key(key));
    table_cell *other = store_find(slot, store_hash(visit->other, key), key);
    if (!other || !bytes_equal(entry_string(entry, a), entry_string(table_cell_entry(other), b)) ||
        entry_expiry(entry) != entry_expiry(table_cell_entry(other)))
        visit->differences++;
}

static void whole_store_visit(
    struct store *store, table_visit_fn *function, struct entry_visit *visit)
{
    for (unsigned d = 0; d < store_databases(store); d++) {
        visit->database = d;
        visit->visited = 0;
        for (unsigned s = 0; (s = store_next_filled(store, d, s)) < SLOT_COUNT; s++)
            table_scan(&store_slot(store, d, s)->table, 0, SIZE_MAX, function, visit);
        cr_assert_eq(visit->visited, store_key_count(store, d), "a slot with keys was skipped");
    }
}

void whole_store_copy(struct store *from, struct store *to)
{
    struct entry_visit visit = { .other = to };
    whole_store_clear(to);
    whole_store_visit(from, whole_store_copy_entry, &visit);
}

size_t whole_store_differences(struct store *a, struct store *b)
{
    struct entry_visit in_b = { .other = b }, in_a = { .other = a };
    whole_store_visit(a, whole_store_compare_entry, &in_b);
    whole_store_visit(b, whole_store_compare_entry, &in_a);
    return in_b.differences + in_a.differences;
}
