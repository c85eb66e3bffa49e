#include "console/model/slot_load.h"

#include "common/memory.h"
#include "console/client/client.h"
#include "console/model/model.h"

struct slot_load slot_load_of(const struct model *model, unsigned slot)
{
    return model->slot_loads != NULL
               ? model->slot_loads[slot]
               : (struct slot_load){ .cpu = -1, .bytes = -1, .operations = -1 };
}

/* Counters start from 0 again after a restart, and on a new owner. */
static float slot_load_rate(uint64_t before, uint64_t now, int64_t ms)
{
    return ms > 0 && now >= before ? (float)(now - before) * 1000 / (float)ms : -1;
}

static void slot_load_make_room(struct model *model)
{
    if (model->slot_loads != NULL)
        return;
    model->slot_loads = memory_alloc_zeroed(SLOT_COUNT, sizeof *model->slot_loads);
    for (unsigned s = 0; s < SLOT_COUNT; s++)
        model->slot_loads[s].cpu = model->slot_loads[s].bytes = model->slot_loads[s].operations =
            -1;
}

void slot_load_keep_commands(struct model *model, unsigned slot, double commands)
{
    slot_load_make_room(model);
    model->slot_loads[slot].commands = (float)commands;
}

double slot_load_commands(const struct model *model, unsigned slot)
{
    int owner = model->slots[slot].owner;
    if (owner == MODEL_NOBODY || model->slot_loads == NULL || model->nodes[owner]->load.at == 0)
        return -1;
    return model->slot_loads[slot].commands;
}

void slot_load_keep(struct model *model, unsigned slot, enum slot_load_state state, uint64_t cpu_us,
    uint64_t traffic, int64_t calls)
{
    slot_load_make_room(model);
    struct slot_load before = model->slot_loads[slot];
    struct slot_load now = { state, client_now(), cpu_us, traffic, -1, -1, before.commands, calls,
        -1 };
    if (state == SLOT_LOAD_COUNTED && before.state == SLOT_LOAD_COUNTED) {
        now.cpu = slot_load_rate(before.cpu_us, cpu_us, now.at - before.at);
        now.bytes = slot_load_rate(before.traffic, traffic, now.at - before.at);
        if (before.calls >= 0 && calls >= 0)
            now.operations =
                slot_load_rate((uint64_t)before.calls, (uint64_t)calls, now.at - before.at);
    }
    model->slot_loads[slot] = now;
}

void slot_load_outdated(
    const struct model *model, int64_t max_age_ms, int64_t first_age_ms, struct slot_set *outdated)
{
    int64_t now = client_now();
    *outdated = (struct slot_set){};
    for (unsigned s = 0; s < SLOT_COUNT; s++) {
        struct slot_load load = slot_load_of(model, s);
        bool first = load.cpu < 0;
        if (model->slots[s].served && (load.state == SLOT_LOAD_NOT_ASKED ||
                                          now - load.at > (first ? first_age_ms : max_age_ms)))
            slot_set_add(outdated, s);
    }
}
