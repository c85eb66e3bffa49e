/* Entries are never removed, so the IDs that some objects have as names must not use up a table.
 * A string is therefore added only after a number of lookups that rises as the table fills: 2 at
 * first, 32 when it is half full, and 20,000 at 90%. IDs stop entering once that number exceeds
 * their frequency, and the rest of the table is left for strings that occur more often.
 *
 * Each bucket counts lookups with the Misra-Gries algorithm, in which rare strings cancel each
 * other out. Concurrent lookups may be miscounted, which only changes when a string is added. */
#include "server/type/json_table.h"

#include "common/memory.h"
#include "server/type/dict.h"
#include "server/type/json.h"

/* Exceeds the range of a counter before the last number is used. */
static double json_table_threshold(const struct json_table *table, unsigned limit)
{
    unsigned count = atomic_load_explicit(&table->count, memory_order_relaxed);
    double ratio = (double)limit / (limit - count);
    return 2 * ratio * ratio * ratio * ratio;
}

/* Counts a lookup that has found nothing. True: the string has reached the threshold. */
static bool json_table_count(struct json_table *table, unsigned limit, uint64_t hash)
{
    _Atomic uint64_t *counters = table->counters[hash % JSON_TABLE_BUCKETS];
    uint64_t seen[JSON_TABLE_COUNTERS], mark = hash & ~(uint64_t)UINT32_MAX;
    int unused = -1;
    for (int i = 0; i < JSON_TABLE_COUNTERS; i++) {
        seen[i] = atomic_load_explicit(&counters[i], memory_order_relaxed);
        uint32_t count = (uint32_t)seen[i];
        if (count == 0) {
            unused = i;
        } else if (seen[i] - count == mark) {
            bool is_frequent = count + 2.0 > json_table_threshold(table, limit); /* rounds down */
            atomic_store_explicit(
                &counters[i], is_frequent ? 0 : seen[i] + 1, memory_order_relaxed);
            return is_frequent;
        }
    }
    if (unused >= 0)
        atomic_store_explicit(&counters[unused], mark + 1, memory_order_relaxed);
    for (int i = 0; unused < 0 && i < JSON_TABLE_COUNTERS; i++)
        atomic_store_explicit(&counters[i], seen[i] - 1, memory_order_relaxed);
    return false;
}

/* Returns the number of the new entry. 0: another thread is adding one, or has taken the cell. */
static unsigned json_table_add(struct json_table *table, unsigned limit, struct bytes text,
    _Atomic uint32_t *cell, uint32_t mark)
{
    if (atomic_exchange_explicit(&table->is_adding, true, memory_order_acquire))
        return 0;
    unsigned number = 0;
    if (atomic_load(cell) == 0 && atomic_load(&table->count) + 1 < limit) {
        struct json_text *entry = memory_alloc(sizeof(*entry) + text.len);
        atomic_init(&entry->refs, JSON_REFS_SHARED_NAME);
        entry->len = (uint32_t)text.len;
        memcpy(entry->data, text.data, text.len);
        number = atomic_fetch_add(&table->count, 1) + 1;
        table->entries[number] = entry;
        atomic_store_explicit(cell, mark << 16 | number, memory_order_release);
    }
    atomic_store_explicit(&table->is_adding, false, memory_order_release);
    return number;
}

unsigned json_table_find(struct json_table *table, unsigned limit, struct bytes text)
{
    uint64_t hash = dict_hash(text);
    uint32_t mark = (uint32_t)(hash >> 48);
    for (uint64_t i = hash;; i++) {
        _Atomic uint32_t *cell = &table->cells[i % JSON_TABLE_CELLS];
        uint32_t found = atomic_load_explicit(cell, memory_order_acquire);
        if (found == 0)
            return json_table_count(table, limit, hash)
                       ? json_table_add(table, limit, text, cell, mark)
                       : 0;
        if (found >> 16 != mark)
            continue;
        const struct json_text *entry = table->entries[found & UINT16_MAX];
        if (bytes_equal((struct bytes){ entry->data, entry->len }, text))
            return found & UINT16_MAX;
    }
}
