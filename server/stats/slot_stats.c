#include "server/stats/slot_stats.h"

#include "server/config/config.h"
#include "server/sys/clock.h"
#include <stdlib.h>

static struct slot_stats slot_stats_counters[SLOT_COUNT]; /* each under the lock of its slot */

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

void slot_stats_note(const struct call *call, uint64_t ticks, size_t reply_bytes)
{
    if (!call->slot)
        return;
    struct slot_stats *stats = &slot_stats_counters[store_slot_number(call->store, call->slot)];
    stats->ticks += ticks;
    stats->bytes_in += call_request_size(call);
    stats->bytes_out += reply_bytes;
}

struct slot_stats slot_stats_get(unsigned number)
{
    return slot_stats_counters[number];
}

void slot_stats_reset(unsigned number)
{
    slot_stats_counters[number] = (struct slot_stats){ 0 };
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
