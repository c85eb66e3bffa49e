/* CLUSTER SLOT-STATS. It reads one slot at a time and locks each for a moment, so the reply is not
 * a consistent snapshot of all slots. */
#include "server/command/cluster_slot_stats.h"

#include "server/stats/slot_stats.h"
#include "server/sys/clock.h"

#include "common/memory.h"
#include "common/number.h"
#include <stdlib.h>

enum { KEY_COUNT, CPU_USEC, BYTES_IN, BYTES_OUT, MEMORY_BYTES, COMMANDS, METRICS };
static const char *const metric_names[] = { "key-count", "cpu-usec", "network-bytes-in",
    "network-bytes-out", "memory-bytes", "commands" };

/* Metrics that exist only while cluster-slot-stats-enabled is on. */
static bool cluster_slot_stats_is_optional(int metric)
{
    return metric != KEY_COUNT && metric != MEMORY_BYTES;
}

struct slot_metrics {
    unsigned slot;
    uint64_t values[METRICS];
    uint64_t key; /* the value to sort by */
};

struct entry_sum {
    uint64_t bytes, entries;
};

static void cluster_slot_stats_measure_entry(void *arg, table_cell *cell)
{
    struct entry_sum *sum = arg;
    sum->bytes += entry_memory(table_cell_entry(cell));
    sum->entries++;
}

/* Memory of the slot's table and of its keys. The keys' part is estimated from a few keys, so it is
 * exact only for small slots. The slot is locked. */
static uint64_t cluster_slot_stats_memory(struct slot *slot)
{
    enum { SAMPLE = 16 };
    struct entry_sum sum = {};
    if (slot->table.used == 0)
        return 0;
    store_scan(slot, 0, SAMPLE, cluster_slot_stats_measure_entry, &sum);
    uint64_t keys = slot->table.used;
    if (sum.entries > 0 && sum.entries < keys)
        sum.bytes = sum.bytes * keys / sum.entries;
    return sum.bytes + table_memory(&slot->table);
}

/* Adds up the slot's keys and memory in all databases. False: another shard serves it. */
static bool cluster_slot_stats_measure(
    struct call *call, bool with_memory, unsigned number, uint64_t *keys, uint64_t *memory)
{
    bool ours = true;
    *keys = *memory = 0;
    for (unsigned database = 0; ours && database < store_databases(call->store); database++) {
        struct slot *slot = store_slot(call->store, database, number);
        call_lock_slot(call, slot);
        ours = slot->serving != SLOT_FOREIGN && !store_slot_is_arriving(slot->serving);
        *keys += slot->table.used;
        *memory += ours && with_memory ? cluster_slot_stats_memory(slot) : 0;
        call_unlock_slot(call, slot);
    }
    return ours;
}

/* Reads one slot. False: another shard serves it. */
static bool cluster_slot_stats_read_slot(
    struct call *call, unsigned number, bool with_memory, struct slot_metrics *metrics)
{
    uint64_t keys, memory;
    if (!cluster_slot_stats_measure(call, with_memory, number, &keys, &memory))
        return false;
    struct slot_stats stats = slot_stats_get(number);
    *metrics = (struct slot_metrics){ .slot = number,
        .values = { keys, clock_ticks_to_us(stats.ticks), stats.bytes_in, stats.bytes_out, memory,
            stats.commands } };
    return true;
}

static struct slot_metrics *cluster_slot_stats_read_slots(
    struct call *call, unsigned first, unsigned last, bool with_memory, size_t *count)
{
    struct slot_metrics *metrics = memory_alloc((last - first + 1) * sizeof(*metrics));
    *count = 0;
    for (unsigned number = first; number <= last; number++)
        *count += cluster_slot_stats_read_slot(call, number, with_memory, &metrics[*count]);
    return metrics;
}

static void cluster_slot_stats_reply(
    struct call *call, const struct slot_metrics *metrics, size_t count)
{
    bool counted = slot_stats_are_on();
    reply_array(call->reply, count);
    for (size_t i = 0; i < count; i++) {
        reply_array(call->reply, 2);
        reply_integer(call->reply, metrics[i].slot);
        reply_map(call->reply, counted ? METRICS : 2);
        for (int metric = 0; metric < METRICS; metric++) {
            if (cluster_slot_stats_is_optional(metric) && !counted)
                continue;
            reply_bulk_text(call->reply, metric_names[metric]);
            reply_integer(call->reply, (int64_t)metrics[i].values[metric]);
        }
    }
}

static bool cluster_slot_stats_parse_slot(struct call *call, int index, int64_t *slot)
{
    if (number_parse(call->argv[index], slot) && *slot >= 0 && *slot < SLOT_COUNT)
        return true;
    reply_error(call->reply, "Invalid or out of range slot");
    return false;
}

/* CLUSTER SLOT-STATS SLOTSRANGE start-slot end-slot */
static void cluster_slot_stats_reply_range(struct call *call)
{
    int64_t first, last;
    if (!cluster_slot_stats_parse_slot(call, 3, &first) ||
        !cluster_slot_stats_parse_slot(call, 4, &last))
        return;
    if (first > last) {
        reply_error(call->reply, "Start slot number %d is greater than end slot number %d",
            (int)first, (int)last);
        return;
    }
    size_t count;
    struct slot_metrics *metrics =
        cluster_slot_stats_read_slots(call, (unsigned)first, (unsigned)last, true, &count);
    cluster_slot_stats_reply(call, metrics, count);
    free(metrics);
}

struct order {
    int metric;
    int64_t limit;
    bool ascending;
};

static bool cluster_slot_stats_parse_order(struct call *call, struct order *order)
{
    *order = (struct order){ .metric = 0, .limit = SLOT_COUNT };
    while (order->metric < METRICS && !bytes_is(call->argv[3], metric_names[order->metric]))
        order->metric++;
    if (order->metric == METRICS ||
        (cluster_slot_stats_is_optional(order->metric) && !slot_stats_are_on())) {
        reply_error(call->reply, "Unrecognized sort metric for ORDERBY.");
        return false;
    }
    bool limited = false, directed = false;
    for (int i = 4; i < call->argc; i++) {
        bool up = bytes_is(call->argv[i], "ASC"), down = bytes_is(call->argv[i], "DESC");
        if (bytes_is(call->argv[i], "LIMIT") && i + 1 < call->argc && !limited) {
            limited = true;
            if (!number_parse(call->argv[++i], &order->limit) || order->limit < 1 ||
                order->limit > SLOT_COUNT) {
                reply_error(call->reply, "Limit has to lie in between 1 and 16384 (maximum number "
                                         "of slots).");
                return false;
            }
        } else if ((up || down) && !directed) {
            directed = true;
            order->ascending = up;
        } else {
            call_error_syntax(call);
            return false;
        }
    }
    return true;
}

/* Sorts by value, and equal values by slot. */
static int cluster_slot_stats_compare(const void *a, const void *b)
{
    const struct slot_metrics *left = a, *right = b;
    if (left->key != right->key)
        return left->key < right->key ? -1 : 1;
    return left->slot < right->slot ? -1 : left->slot > right->slot;
}

/* CLUSTER SLOT-STATS ORDERBY metric [LIMIT limit] [ASC | DESC]. Measuring memory is slow, so unless
 * it is the metric, only the slots in the reply are measured. */
static void cluster_slot_stats_reply_ordered(struct call *call)
{
    struct order order;
    if (!cluster_slot_stats_parse_order(call, &order))
        return;
    bool by_memory = order.metric == MEMORY_BYTES;
    size_t count;
    struct slot_metrics *metrics =
        cluster_slot_stats_read_slots(call, 0, SLOT_COUNT - 1, by_memory, &count);
    for (size_t i = 0; i < count; i++) {
        uint64_t value = metrics[i].values[order.metric];
        metrics[i].key = order.ascending ? value : ~value;
    }
    qsort(metrics, count, sizeof(*metrics), cluster_slot_stats_compare);
    count = count < (size_t)order.limit ? count : (size_t)order.limit;
    for (size_t i = 0; i < count && !by_memory; i++) {
        uint64_t keys, *memory = &metrics[i].values[MEMORY_BYTES];
        cluster_slot_stats_measure(call, true, metrics[i].slot, &keys, memory);
    }
    cluster_slot_stats_reply(call, metrics, count);
    free(metrics);
}

void cluster_slot_stats(struct call *call)
{
    if (!call_check_cluster(call))
        return;
    if (bytes_is(call->argv[2], "SLOTSRANGE") && call->argc == 5)
        cluster_slot_stats_reply_range(call);
    else if (bytes_is(call->argv[2], "ORDERBY") && call->argc >= 4)
        cluster_slot_stats_reply_ordered(call);
    else
        call_error_subcommand(call);
}
