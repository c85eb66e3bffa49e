#include "server/stats/slot_stats.h"

#include "server/config/config.h"
#include "server/sys/clock.h"
#include <stdlib.h>

/* With one database, each is written under the lock of its slot. With several, the slot has several
 * locks, and additions are atomic. */
static struct slot_counters {
    _Atomic uint64_t ticks, bytes_in, bytes_out;
} slot_stats_counters[SLOT_COUNT];

static bool slot_stats_apply_config(enum config_id id, struct error *error)
{
    stats_set_meter(METER_SLOTS,
        config_is(CONFIG_CLUSTER_SLOT_STATS_ENABLED) && config_is(CONFIG_CLUSTER_ENABLED));
    return true;
}

void slot_stats_init(void)
{
    slot_stats_apply_config(CONFIG_CLUSTER_SLOT_STATS_ENABLED, NULL);
    config_on_change(CONFIG_CLUSTER_SLOT_STATS_ENABLED, slot_stats_apply_config);
}

static void slot_stats_add(_Atomic uint64_t *counter, uint64_t value, bool is_shared)
{
    if (is_shared)
        atomic_fetch_add_explicit(counter, value, memory_order_relaxed);
    else
        counter_add(counter, value);
}

void slot_stats_note(const struct call *call, uint64_t ticks, size_t reply_bytes)
{
    if (!call->slot)
        return;
    struct slot_counters *stats = &slot_stats_counters[store_slot_number(call->store, call->slot)];
    bool is_shared = store_databases(call->store) > 1;
    slot_stats_add(&stats->ticks, ticks, is_shared);
    slot_stats_add(&stats->bytes_in, call_request_size(call), is_shared);
    slot_stats_add(&stats->bytes_out, reply_bytes, is_shared);
}

struct slot_stats slot_stats_get(unsigned number)
{
    const struct slot_counters *stats = &slot_stats_counters[number];
    return (struct slot_stats){ stats->ticks, stats->bytes_in, stats->bytes_out };
}

void slot_stats_reset(unsigned number)
{
    struct slot_counters *stats = &slot_stats_counters[number];
    stats->ticks = 0;
    stats->bytes_in = 0;
    stats->bytes_out = 0;
}

void slot_stats_reset_all(struct call *call)
{
    for (unsigned number = 0; number < SLOT_COUNT; number++) {
        struct slot *slot = store_slot(call->store, 0, number);
        call_lock_slot(call, slot);
        slot_stats_reset(number);
        call_unlock_slot(call, slot);
    }
}
