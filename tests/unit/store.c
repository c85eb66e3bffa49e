/* The slots of a store: how their keys are counted, the old values that a snapshot gets, and the
 * locks of several slots. */
#include "server/store/store.h"

#include "common/memory.h"
#include "common/number.h"
#include "server/store/lazy.h"
#include "server/store/turn.h"
#include "server/sys/memory_usage.h"
#include "server/type/list.h"
#include "tests/support/wait.h"
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>

enum { DATABASES = 3, SLOT = 77, MANY = 3000 };

static struct store *store;
static struct slot *slot;

static void begin(void)
{
    store = store_create(DATABASES);
    slot = store_slot(store, 1, SLOT);
}

static struct bytes key_of(int number)
{
    static char text[32];
    return (struct bytes){ text, (size_t)snprintf(text, sizeof(text), "%d", number) };
}

static table_cell *find(int number)
{
    struct bytes key = key_of(number);
    return store_find(slot, store_hash(store, key), key);
}

static struct entry *entry_at(int number)
{
    table_cell *cell = find(number);
    return cell ? table_cell_entry(cell) : NULL;
}

static void insert_key(int number, int64_t expiry)
{
    struct bytes key = key_of(number);
    store_insert(store, slot, store_hash(store, key), entry_create_integer(key, number, expiry));
}

static void remove_key(int number)
{
    store_remove(store, slot, store_hash(store, key_of(number)), find(number));
}

static void replace_value(int number, int64_t value, int64_t expiry)
{
    store_replace(store, slot, find(number), entry_create_integer(key_of(number), value, expiry));
}

static void expect_counts(int64_t keys, int64_t expires)
{
    cr_assert_eq(store_key_count(store, 1), keys);
    cr_assert_eq(store_expires_count(store, 1), expires);
    cr_assert_eq(slot->table.used, (uint32_t)keys);
    cr_assert_eq(slot->expires, (uint32_t)expires);
    store_note_if_empty(store, slot);
    cr_assert_eq(store_next_filled(store, 1, 0), keys > 0 ? SLOT : SLOT_COUNT);
    cr_assert_eq(store_key_count(store, 0), 0);
    cr_assert_eq(store_key_count(store, 2), 0);
}

static void end(void)
{
    store_destroy(store);
}

TestSuite(store, .init = begin, .fini = end, .timeout = 60);

Test(store, a_slot_knows_its_database_and_number)
{
    cr_assert_eq(store_slot_database(store, slot), 1);
    cr_assert_eq(store_slot_number(store, slot), SLOT);
    cr_assert_eq(store_slot(store, 2, 0), store_slot(store, 1, SLOT_COUNT - 1) + 1);
    cr_assert_eq(store_databases(store), DATABASES);
}

Test(store, counts_all_keys_and_those_with_an_expiry)
{
    insert_key(1, ENTRY_NO_EXPIRY);
    insert_key(2, 50);
    expect_counts(2, 1);
    replace_value(1, 10, 60);
    expect_counts(2, 2);
    replace_value(2, 20, ENTRY_NO_EXPIRY);
    expect_counts(2, 1);
    cr_assert_eq(entry_integer(entry_at(2)), 20);
    store_set_expiry(store, slot, find(2), 70);
    expect_counts(2, 2);
    store_set_expiry(store, slot, find(2), 71);
    expect_counts(2, 2);
    store_set_expiry(store, slot, find(2), ENTRY_NO_EXPIRY);
    expect_counts(2, 1);
    cr_assert_eq(entry_integer(entry_at(2)), 20);
    remove_key(1);
    expect_counts(1, 0);
    remove_key(2);
    expect_counts(0, 0);
}

Test(store, finds_the_slots_with_keys)
{
    const unsigned filled[] = { 0, 63, 64, SLOT_COUNT - 1 };
    unsigned next = 0;
    for (size_t i = 0; i < sizeof(filled) / sizeof(*filled); i++) {
        slot = store_slot(store, 1, filled[i]);
        insert_key(1, ENTRY_NO_EXPIRY);
    }
    for (size_t i = 0; i < sizeof(filled) / sizeof(*filled); i++) {
        next = store_next_filled(store, 1, next);
        cr_assert_eq(next++, filled[i]);
    }
    cr_assert_eq(store_next_filled(store, 1, next), SLOT_COUNT);
    store_swap_databases(store, 1, 2);
    cr_assert_eq(store_next_filled(store, 1, 0), SLOT_COUNT);
    cr_assert_eq(store_next_filled(store, 2, 1), 63);
}

/* Draws 4,000 times, more than half of which are accepted on average. Returns the percentage of
 * SLOT among these. The limits in the tests are over nine standard deviations away. */
static int percent_drawn(unsigned database)
{
    int accepted = 0, hits = 0;
    for (int i = 0; i < 4000; i++) {
        unsigned number;
        uint64_t rank;
        cr_assert(store_draw_slot(store, database, &number, &rank));
        if (rank < store_visible_keys(store_slot(store, database, number))) {
            accepted++;
            hits += number == SLOT;
        }
    }
    cr_assert_gt(accepted, 1700);
    return 100 * hits / accepted;
}

Test(store, draws_slots_in_proportion_to_their_keys_in_few_tries)
{
    unsigned number;
    uint64_t rank;
    cr_assert_not(store_draw_slot(store, 1, &number, &rank));
    for (unsigned i = 0; i < MANY; i++) {
        slot = store_slot(store, 1, SLOT_COUNT - 1 - 5 * i);
        insert_key(1, ENTRY_NO_EXPIRY);
    }
    slot = store_slot(store, 1, SLOT);
    for (int i = 0; i < 3 * MANY; i++)
        insert_key(i, ENTRY_NO_EXPIRY);
    cr_assert_leq(abs(percent_drawn(1) - 75), 10);
    for (int i = MANY / 3; i < 3 * MANY; i++)
        remove_key(i);
    store_note_size(store, slot);
    cr_assert_leq(abs(percent_drawn(1) - 25), 10);
    store_set_hidden(store, slot, true);
    cr_assert_eq(percent_drawn(1), 0);
    store_set_hidden(store, slot, false);
    store_swap_databases(store, 1, 2);
    cr_assert_leq(abs(percent_drawn(2) - 25), 10);
    cr_assert_not(store_draw_slot(store, 1, &number, &rank));
    for (unsigned i = 0; i < SLOT_COUNT; i++) {
        struct table table = store_take_table(store, store_slot(store, 2, i));
        table_free(&table);
    }
    store_note_flushed(store, 2);
    cr_assert_not(store_draw_slot(store, 2, &number, &rank));
}

Test(store, finds_the_slots_with_keys_that_expire)
{
    slot = store_slot(store, 1, 70);
    insert_key(1, ENTRY_NO_EXPIRY);
    cr_assert_eq(store_next_expiring(store, 1, 0), SLOT_COUNT);
    insert_key(2, 1000);
    insert_key(3, 1000);
    remove_key(2);
    cr_assert_eq(store_next_expiring(store, 1, 0), 70);
    remove_key(3);
    cr_assert_eq(store_next_expiring(store, 1, 0), SLOT_COUNT);
    insert_key(2, 1000);
    store_swap_databases(store, 1, 2);
    cr_assert_eq(store_next_expiring(store, 1, 0), SLOT_COUNT);
    cr_assert_eq(store_next_expiring(store, 2, 0), 70);
    struct table table = store_take_table(store, store_slot(store, 2, 70));
    table_free(&table);
    cr_assert_eq(store_next_expiring(store, 2, 0), SLOT_COUNT);
}

Test(store, take_table_leaves_an_empty_slot)
{
    for (int i = 0; i < MANY; i++)
        insert_key(i, i % 2 ? 50 : ENTRY_NO_EXPIRY);
    expect_counts(MANY, MANY / 2);
    struct table table = store_take_table(store, slot);
    expect_counts(0, 0);
    cr_assert_eq(table.used, MANY);
    insert_key(5, ENTRY_NO_EXPIRY);
    expect_counts(1, 0);
    size_t before = lazy_freed();
    lazy_free_table(table);
    wait_until(10000, lazy_freed() == before + MANY && lazy_pending() == 0);
    remove_key(5);
}

static void *read_estimate(void *estimate)
{
    *(size_t *)estimate = memory_usage_estimate(SIZE_MAX);
    return NULL;
}

static size_t estimate_of_another_thread(void)
{
    size_t estimate;
    pthread_t thread;
    cr_assert_eq(pthread_create(&thread, NULL, read_estimate, &estimate), 0);
    pthread_join(thread, NULL);
    return estimate;
}

Test(store, keys_that_a_turn_creates_and_frees_lazily_do_not_lower_the_memory_estimate)
{
    enum { ROUNDS = 30, TOLERANCE = 512 * 1024 };
    void *ballast = memory_alloc(8 * TOLERANCE); /* the estimate cannot fall below 0 */
    memory_usage_begin_turn();
    size_t before = estimate_of_another_thread();
    cr_assert_gt(before, TOLERANCE);
    for (int round = 0; round < ROUNDS; round++) {
        for (int i = 0; i < MANY; i++)
            insert_key(i, ENTRY_NO_EXPIRY);
        lazy_free_table(store_take_table(store, slot));
    }
    wait_until(10000, lazy_pending() == 0);
    size_t after = estimate_of_another_thread();
    memory_usage_end_turn();
    free(ballast);
    cr_expect_gt(after, before - TOLERANCE, "%zu bytes before, %zu after", before, after);
}

Test(store, a_value_that_is_being_freed_does_not_make_up_for_any_excess)
{
    struct list *list = list_create(1, 0);
    for (int i = 0; i < MANY; i++)
        list_push(list, LIST_TAIL, BYTES("x"));
    lazy_free_entry(
        entry_create_value(key_of(1), TYPE_LIST, ENCODING_QUICKLIST, list, ENTRY_NO_EXPIRY));
    cr_expect_not(lazy_may_make_room(SIZE_MAX));
    wait_until(10000, lazy_freed() == 1);
    cr_expect_not(lazy_may_make_room(1));
    lazy_add_pending(1); /* the key of a table, whose size is unknown */
    cr_expect(lazy_may_make_room(SIZE_MAX));
    lazy_add_freed(1);
}

/* ---- Snapshots ---- */

struct preserved {
    int times[MANY];
    int64_t values[MANY];
    int tables;
    struct table table;
};

static void preserve(void *arg, unsigned database, unsigned number, const struct entry *entry)
{
    struct preserved *preserved = arg;
    int64_t key;
    cr_assert_eq(database, 1);
    cr_assert_eq(number, SLOT);
    cr_assert(number_parse(entry_key(entry), &key));
    preserved->times[key]++;
    preserved->values[key] = entry_integer(entry);
}

static void preserve_table(void *arg, unsigned database, unsigned number, struct table table)
{
    struct preserved *preserved = arg;
    cr_assert_eq(database, 1);
    cr_assert_eq(number, SLOT);
    preserved->tables++;
    preserved->table = table;
}

static struct preserved preserved;
static const struct store_snapshot hooks = { preserve, preserve_table, &preserved };

static void change_value(int number, int64_t value)
{
    store_will_change(store, slot, entry_at(number));
    entry_set_integer(entry_at(number), value);
}

Test(store, a_snapshot_gets_each_old_value_once)
{
    for (int i = 0; i < 10; i++)
        insert_key(i, ENTRY_NO_EXPIRY);
    change_value(0, 100); /* no snapshot is running */
    store_snapshot_begin(store, &hooks);
    change_value(0, 101);
    change_value(0, 102);
    replace_value(0, 103, 50);
    store_set_expiry(store, slot, find(0), 60);
    remove_key(0);
    cr_assert_eq(preserved.times[0], 1);
    cr_assert_eq(preserved.values[0], 100);
    insert_key(0, ENTRY_NO_EXPIRY);
    change_value(0, 7);
    remove_key(0);
    cr_assert_eq(preserved.times[0], 1, "a key that is newer than the snapshot is not preserved");
    store_set_expiry(store, slot, find(1), 50);
    replace_value(1, 5, ENTRY_NO_EXPIRY);
    cr_assert_eq(preserved.times[1], 1);
    cr_assert_eq(preserved.values[1], 1);
    remove_key(2);
    cr_assert_eq(preserved.times[2], 1);
    replace_value(3, 33, ENTRY_NO_EXPIRY);
    remove_key(3);
    cr_assert_eq(preserved.times[3], 1);
    cr_assert_eq(preserved.values[3], 3);
    /* The snapshot has written key 4, and then the whole slot. */
    entry_at(4)->generation = store_generation(store);
    change_value(4, 44);
    cr_assert_eq(preserved.times[4], 0);
    slot->walked = store_generation(store);
    change_value(5, 55);
    remove_key(6);
    cr_assert_eq(preserved.times[5] + preserved.times[6], 0);
    store_snapshot_end(store);
    change_value(7, 77);
    cr_assert_eq(preserved.times[7], 0);
}

Test(store, a_snapshot_gets_a_table_that_it_has_not_written_yet)
{
    insert_key(1, ENTRY_NO_EXPIRY);
    store_snapshot_begin(store, &hooks);
    insert_key(2, ENTRY_NO_EXPIRY);
    struct table rest = store_take_table(store, slot);
    cr_assert_eq(preserved.tables, 1);
    cr_assert_eq(preserved.table.used, 2);
    cr_assert_null(rest.buckets);
    table_free(&preserved.table);
    expect_counts(0, 0);
    insert_key(3, ENTRY_NO_EXPIRY);
    slot->walked = store_generation(store);
    rest = store_take_table(store, slot);
    cr_assert_eq(preserved.tables, 1);
    cr_assert_eq(rest.used, 1);
    table_free(&rest);
    store_snapshot_end(store);
}

Test(store, generations_start_again_and_are_never_0)
{
    for (int i = 0; i < 600; i++) {
        uint8_t before = store_generation(store);
        store_snapshot_begin(store, &hooks);
        cr_assert_neq(store_generation(store), before);
        cr_assert_neq(store_generation(store), 0);
        store_snapshot_end(store);
    }
}

/* ---- Locks ---- */

Test(store, lock_many_sorts_the_slots_and_locks_each_once)
{
    cr_assert_eq(store_lock_many(NULL, 0), 0);
    struct slot *slots[] = { store_slot(store, 0, 9), store_slot(store, 0, 3),
        store_slot(store, 1, 0), store_slot(store, 0, 9), store_slot(store, 0, 3) };
    size_t count = store_lock_many(slots, 5);
    cr_assert_eq(count, 3);
    cr_assert_eq(slots[0], store_slot(store, 0, 3));
    cr_assert_eq(slots[1], store_slot(store, 0, 9));
    cr_assert_eq(slots[2], store_slot(store, 1, 0));
    for (size_t i = 0; i < count; i++)
        cr_assert(!slot_lock_try(&slots[i]->lock));
    store_unlock_many(slots, count);
    for (size_t i = 0; i < count; i++)
        cr_assert(slot_lock_try(&slots[i]->lock));
    store_unlock_many(slots, count);
}

Test(store, lock_many_takes_any_number_of_slots)
{
    enum { NUMBER = 5000 };
    static struct slot *slots[NUMBER];
    for (unsigned i = 0; i < NUMBER; i++)
        slots[i] = store_slot(store, i % 2, i * 7919 % 1000 + 100);
    size_t count = store_lock_many(slots, NUMBER);
    cr_assert_eq(count, 1000); /* 500 in each database */
    for (size_t i = 0; i < count; i++) {
        cr_assert(i == 0 || slots[i - 1] < slots[i]);
        cr_assert(!slot_lock_try(&slots[i]->lock));
    }
    store_unlock_many(slots, count);
}

enum { THREADS = 4, ROUNDS = 3000 };

static int64_t balances[8]; /* each under the lock of slot 0 .. 7 of database 0 */

static void *transfer(void *arg)
{
    uint64_t random = (uintptr_t)arg * 2654435761u;
    for (int i = 0; i < ROUNDS; i++) {
        random = random * UINT64_C(6364136223846793005) + 1;
        unsigned from = random >> 40 & 7, to = random >> 50 & 7;
        struct slot *two[] = { store_slot(store, 0, from), store_slot(store, 0, to) };
        size_t count = store_lock_many(two, 2);
        balances[from]--;
        balances[to]++;
        store_unlock_many(two, count);
    }
    return NULL;
}

Test(store, threads_that_lock_two_slots_each_do_not_deadlock)
{
    pthread_t threads[THREADS];
    for (size_t i = 0; i < THREADS; i++)
        pthread_create(&threads[i], NULL, transfer, (void *)(i + 1));
    for (size_t i = 0; i < THREADS; i++)
        pthread_join(threads[i], NULL);
    int64_t sum = 0;
    for (int i = 0; i < 8; i++)
        sum += balances[i];
    cr_assert_eq(sum, 0);
}

/* Each thread inserts and removes its own keys. All are in one slot. */
static void *insert_and_remove(void *arg)
{
    int first = (int)(uintptr_t)arg * 1000;
    for (int i = 0; i < ROUNDS; i++) {
        char text[32];
        struct bytes key = { text, (size_t)snprintf(text, sizeof(text), "%d", first + i % 500) };
        uint64_t hash = store_hash(store, key);
        slot_lock_acquire(&slot->lock);
        table_cell *cell = store_find(slot, hash, key);
        if (cell)
            store_remove(store, slot, hash, cell);
        else
            store_insert(store, slot, hash, entry_create_integer(key, i, i % 2 ? 5 : -1));
        slot_lock_release(&slot->lock);
    }
    return NULL;
}

Test(store, counts_are_right_after_changes_by_several_threads)
{
    pthread_t threads[THREADS];
    for (size_t i = 0; i < THREADS; i++)
        pthread_create(&threads[i], NULL, insert_and_remove, (void *)i);
    for (size_t i = 0; i < THREADS; i++)
        pthread_join(threads[i], NULL);
    expect_counts(slot->table.used, slot->expires);
}

/* The expire cycle looks only at slots in which a key may have expired. */
Test(store, a_slot_knows_when_its_next_key_expires)
{
    store_forget_expiries(store, slot);
    insert_key(1, ENTRY_NO_EXPIRY);
    cr_expect_eq(store_next_expiry(store, slot), INT64_MAX);
    insert_key(2, 5000);
    insert_key(3, 7000);
    cr_expect_eq(store_next_expiry(store, slot), 5000);
    replace_value(1, 1, 4000);
    cr_expect_eq(store_next_expiry(store, slot), 4000);
    store_set_expiry(store, slot, find(3), 3000);
    cr_expect_eq(store_next_expiry(store, slot), 3000);
    cr_assert(store_lock_all_unless_long(store));
    store_swap_databases(store, 0, 1);
    store_unlock_all(store);
    cr_expect_eq(store_next_expiry(store, store_slot(store, 0, SLOT)), 0, "not known any more");
}
