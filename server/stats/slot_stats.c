#include "server/stats/slot_stats.h"

#include "server/config/config.h"
#include "server/sys/clock.h"
#include <stdlib.h>

/* With one database, each is written under the lock of its slot. With several, the slot has several
 * locks, and additions are atomic. */
static struct slot_counters {
    _Atomic uint64_t ticks, bytes_in, bytes_out, commands;
} slot_stats_counters[SLOT_COUNT];

static atomic_size_t slot_stats_replicas;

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

static struct slot_counters *slot_stats_of(const struct call *call, const struct slot *slot)
{
    return &slot_stats_counters[store_slot_number(call->store, slot)];
}

void slot_stats_set_replicas(size_t count)
{
    atomic_store(&slot_stats_replicas, count);
}

size_t slot_stats_replicated(const struct call *call, size_t effect_bytes)
{
    size_t replicas = atomic_load_explicit(&slot_stats_replicas, memory_order_relaxed);
    return replicas > 0 ? replicas * (effect_bytes + call_journaled_request_size(call)) : 0;
}

/* Returns the part of `ticks` that the commands of this script or transaction have not counted. */
static uint64_t slot_stats_own_ticks(const struct call *call, uint64_t ticks)
{
    struct metered *metered = &call->executor->run.metered;
    if (call->in_script) {
        metered->script_ticks += ticks;
        return ticks;
    }
    uint64_t counted = metered->script_ticks + (call->in_exec ? 0 : metered->exec_ticks);
    metered->script_ticks = 0;
    metered->exec_ticks += ticks;
    return ticks > counted ? ticks - counted : 0;
}

/* The commands of a script or transaction count for their own slots. The rest of its time, such as
 * that in Lua, counts for the slot of its declared keys, or else for the only one it has used. As
 * in Valkey, the time and bytes of a script with the flag allow-cross-slot-keys count for none. */
void slot_stats_note(
    const struct call *call, uint64_t ticks, size_t reply_bytes, size_t effects_before)
{
    struct metered *metered = &call->executor->run.metered;
    const struct slot *slot = call->slot;
    bool is_exec = call->entry->command->flags & CMD_EXEC;
    bool runs_others = is_exec || call->entry->command->runs_script;
    size_t effect_bytes =
        metered->effect_bytes > effects_before ? metered->effect_bytes - effects_before : 0;
    if (slot) {
        metered->several_slots |=
            metered->slot && slot_stats_of(call, metered->slot) != slot_stats_of(call, slot);
        metered->slot = slot;
    } else if (runs_others && !metered->several_slots) {
        slot = metered->slot;
    }
    bool only_counts =
        metered->is_cross_slot && (call->in_script || call->entry->command->runs_script);
    ticks = slot_stats_own_ticks(call, ticks);
    if (!call->in_exec)
        *metered = (struct metered){};
    if (!slot)
        return;
    struct slot_counters *stats = slot_stats_of(call, slot);
    bool is_shared = store_databases(call->store) > 1 || !call->slot;
    slot_stats_add(&stats->commands, 1, is_shared);
    if (only_counts)
        return;
    slot_stats_add(&stats->ticks, ticks, is_shared);
    if (!runs_others)
        slot_stats_add(&stats->bytes_out, slot_stats_replicated(call, effect_bytes), is_shared);
    if (call->in_script)
        return;
    /* EXEC stands for MULTI, too, and its reply consists of those that were counted. */
    size_t multi = is_exec ? strlen("*1\r\n$5\r\nMULTI\r\n") : 0;
    slot_stats_add(&stats->bytes_in, multi + call_request_size(call), is_shared);
    slot_stats_add(&stats->bytes_out, is_exec ? 0 : reply_bytes, is_shared);
}

void slot_stats_note_blocked(
    struct store *store, const struct slot *slot, uint64_t ticks, size_t bytes_in)
{
    if (!slot_stats_are_on())
        return;
    struct slot_counters *stats = &slot_stats_counters[store_slot_number(store, slot)];
    slot_stats_add(&stats->ticks, ticks, true);
    slot_stats_add(&stats->commands, 1, true);
    slot_stats_add(&stats->bytes_in, bytes_in, true);
}

void slot_stats_note_later(const struct call *call, uint64_t ticks, size_t bytes_out)
{
    if (!slot_stats_are_on() || !call->slot)
        return;
    struct slot_counters *stats = slot_stats_of(call, call->slot);
    slot_stats_add(&stats->ticks, ticks, true);
    slot_stats_add(&stats->bytes_out, bytes_out, true);
}

struct slot_stats slot_stats_get(unsigned number)
{
    const struct slot_counters *stats = &slot_stats_counters[number];
    return (struct slot_stats){ stats->ticks, stats->bytes_in, stats->bytes_out, stats->commands };
}

void slot_stats_reset(unsigned number)
{
    struct slot_counters *stats = &slot_stats_counters[number];
    stats->ticks = 0;
    stats->bytes_in = 0;
    stats->bytes_out = 0;
    stats->commands = 0;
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
