#include "tests/support/snapshot_setup.h"

#include "server/snapshot/rdb_load.h"
#include "server/store/lazy.h"
#include "server/store/turn.h"
#include "tests/support/wait.h"
#include "tests/support/whole_store.h"
#include <stdio.h>
#include <string.h>

struct snapshot_setup snapshot_setup;

static void snapshot_setup_at_moment(void *context, struct rdb_preamble *preamble)
{
    whole_store_copy(snapshot_setup.store, snapshot_setup.at_moment);
    preamble->used_memory = 12345;
    preamble->repl_id = "0123456789abcdef0123456789abcdef01234567";
    preamble->repl_offset = 42;
}

void snapshot_setup_begin(void)
{
    snapshot_setup.store = store_create(SNAPSHOT_DATABASES);
    snapshot_setup.at_moment = store_create(SNAPSHOT_DATABASES);
    snapshot_setup.loaded = store_create(SNAPSHOT_DATABASES);
    struct snapshotter_options options = {
        .compress = true, .checksum = true, .moment = snapshot_setup_at_moment
    };
    snapshot_setup.snapshotter = snapshotter_create(snapshot_setup.store, &options);
}

void snapshot_setup_end(void)
{
    if (snapshot_setup.snapshotter)
        snapshotter_destroy(snapshot_setup.snapshotter);
    whole_store_clear(snapshot_setup.store);
    whole_store_clear(snapshot_setup.at_moment);
    whole_store_clear(snapshot_setup.loaded);
}

void snapshot_setup_fill(unsigned keys)
{
    char name[32], value[64];
    for (unsigned i = 0; i < keys; i++) {
        snprintf(name, sizeof(name), "key:%u", i);
        snprintf(value, sizeof(value), i % 3 ? "value of key number %u" : "%u", i);
        whole_store_set_text(snapshot_setup.store, i % 10 ? 0 : 2, name, value);
    }
}

unsigned snapshot_setup_many(void)
{
    return (unsigned)test_amount(20000, 5000);
}

static struct {
    pthread_t threads[2];
    size_t count;
    _Atomic bool stop;
    _Atomic uint64_t changes;
} writers;

/* Changes one key, in one of all the ways in which commands change keys. */
static void snapshot_writers_change_key(uint64_t random, char *text)
{
    unsigned database = random % 8 < 6 ? 0 : (unsigned)(random % SNAPSHOT_DATABASES);
    unsigned number = (unsigned)(random >> 8) % 3000;
    char name[32];
    struct bytes key = { name, (size_t)snprintf(name, sizeof(name), "key:%u", number) };
    struct slot *slot = store_slot(snapshot_setup.store, database, slot_of_key(key));
    uint64_t hash = store_hash(snapshot_setup.store, key);
    slot_lock_acquire(&slot->lock);
    table_cell *cell = store_find(slot, hash, key);
    struct entry *entry = cell ? table_cell_entry(cell) : NULL;
    size_t len = random >> 40 & 15 ? random >> 24 & 255 : 1500 + (random >> 24 & 4095);
    struct bytes value = { text + (random >> 32 & 63), len };
    switch (random >> 52 & 15) {
    case 0:
        if (cell)
            store_remove(snapshot_setup.store, slot, hash, cell);
        break;
    case 1:
        if (cell)
            store_set_expiry(snapshot_setup.store, slot, cell, INT64_C(4000000000000) + number);
        break;
    case 2:
        if (cell)
            store_set_expiry(snapshot_setup.store, slot, cell, ENTRY_NO_EXPIRY);
        break;
    case 3: /* in place */
        if (entry && entry->encoding == ENCODING_INT) {
            store_will_change(snapshot_setup.store, slot, entry);
            entry_set_integer(entry, (int64_t)random);
        } else if (entry && !entry_value(entry) && entry->inline_len > 0) {
            store_will_change(snapshot_setup.store, slot, entry);
            entry_inline(entry)[0]++;
        }
        break;
    case 4: /* as FLUSHALL does with each slot */
        if (number % 64 == 0) {
            struct table table = store_take_table(snapshot_setup.store, slot);
            lazy_free_table(table);
        }
        break;
    default:
        entry = random >> 60 & 1
                    ? entry_create_integer(key, (int64_t)(random >> 5), ENTRY_NO_EXPIRY)
                    : entry_create_string(
                          key, value, random >> 61 & 1 ? ENTRY_NO_EXPIRY : INT64_C(5000000000000));
        if (cell)
            store_replace(snapshot_setup.store, slot, cell, entry);
        else
            store_insert(snapshot_setup.store, slot, hash, entry);
    }
    slot_lock_release(&slot->lock);
}

static void *snapshot_writers_run(void *arg)
{
    struct turn_runner *runner = turn_runner_create();
    uint64_t random = (uintptr_t)arg;
    char text[8192];
    for (size_t i = 0; i < sizeof(text); i++)
        text[i] = (char)('a' + i * i % 23);
    while (!atomic_load(&writers.stop)) {
        turn_begin(runner);
        for (int i = 0; i < 20; i++) {
            random = random * UINT64_C(6364136223846793005) + UINT64_C(1442695040888963407);
            uint64_t mixed = random ^ random >> 29;
            snapshot_writers_change_key(mixed * UINT64_C(0x9e3779b97f4a7c15), text);
        }
        turn_end(runner);
        atomic_fetch_add(&writers.changes, 20);
        sched_yield();
    }
    return NULL;
}

void snapshot_writers_start(size_t count)
{
    atomic_store(&writers.stop, false);
    writers.count = count;
    for (size_t i = 0; i < count; i++)
        cr_assert_eq(pthread_create(&writers.threads[i], NULL, snapshot_writers_run,
                         (void *)(uintptr_t)(i + 17)),
            0);
}

void snapshot_writers_stop(void)
{
    atomic_store(&writers.stop, true);
    for (size_t i = 0; i < writers.count; i++)
        pthread_join(writers.threads[i], NULL);
}

void snapshot_writers_wait(void)
{
    uint64_t enough = snapshot_writers_changes() + 100;
    while (atomic_load(&writers.changes) < enough && !atomic_load(&writers.stop))
        sched_yield();
}

uint64_t snapshot_writers_changes(void)
{
    return atomic_load(&writers.changes);
}

/* While this is set, the next write of a memory target blocks. */
static _Atomic bool blocked;

static bool memory_target_prepare(void *context, struct error *error)
{
    struct memory_target *target = context;
    return !target->fail_prepare || error_set(error, "not prepared");
}

static bool memory_target_begin(void *context, struct error *error)
{
    struct memory_target *target = context;
    return !target->fail_begin || error_set(error, "not begun");
}

static bool memory_target_write(void *context, struct bytes data, struct error *error)
{
    struct memory_target *target = context;
    buffer_append(&target->bytes, data.data, data.len);
    (void)wait_for(SNAPSHOT_LIMIT_MS, !atomic_load(&blocked));
    if (target->on_write)
        target->on_write();
    if (target->fail_after && target->bytes.len > target->fail_after)
        return error_set(error, "disk full");
    return true;
}

static void memory_target_finish(void *context, const struct error *error)
{
    struct memory_target *target = context;
    pthread_mutex_lock(&target->mutex);
    cr_assert(!target->done, "finish was called twice");
    target->done = true;
    target->ok = error == NULL;
    if (error)
        strcpy(target->error, error->text);
    pthread_cond_signal(&target->changed);
    pthread_mutex_unlock(&target->mutex);
}

void memory_target_init(struct memory_target *target)
{
    *target = (struct memory_target){ .target = { .prepare = memory_target_prepare,
                                          .begin = memory_target_begin,
                                          .write = memory_target_write,
                                          .finish = memory_target_finish,
                                          .context = target },
        .mutex = PTHREAD_MUTEX_INITIALIZER,
        .changed = PTHREAD_COND_INITIALIZER };
}

void memory_target_wait(struct memory_target *target)
{
    pthread_mutex_lock(&target->mutex);
    while (!target->done)
        pthread_cond_wait(&target->changed, &target->mutex);
    pthread_mutex_unlock(&target->mutex);
}

void memory_target_free(struct memory_target *target)
{
    buffer_free(&target->bytes);
}

static void snapshot_setup_load(
    struct store *store, struct bytes rdb, struct rdb_load_result *result)
{
    struct rdb_reader reader;
    struct error error = { "" };
    struct rdb_load_options options = {};
    whole_store_clear(store);
    rdb_reader_init(&reader, &(struct rdb_reader_options){ .memory = rdb, .verify = true });
    cr_assert(rdb_load(store, &reader, &options, result, &error), "%s", error.text);
    rdb_reader_free(&reader);
}

void memory_target_load(struct memory_target *target)
{
    struct rdb_load_result result;
    memory_target_wait(target);
    cr_assert(target->ok, "%s", target->error);
    snapshot_setup_load(snapshot_setup.loaded, buffer_bytes(&target->bytes), &result);
    cr_assert_eq(result.bytes, target->bytes.len);
}

void memory_target_request_blocked(struct memory_target *target)
{
    atomic_store(&blocked, true);
    snapshotter_request(snapshot_setup.snapshotter, &target->target);
    wait_until(SNAPSHOT_LIMIT_MS, snapshotter_progress(snapshot_setup.snapshotter).running);
}

void memory_target_unblock(void)
{
    atomic_store(&blocked, false);
}
