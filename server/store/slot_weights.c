#include "server/store/slot_weights.h"

#include "common/random.h"

static uint8_t slot_weights_bits_for(uint32_t keys)
{
    return (uint8_t)(keys <= 1 ? keys : 33 - (unsigned)__builtin_clz(keys - 1));
}

static uint64_t slot_weights_get(const struct slot_weights *weights, unsigned slot)
{
    return UINT64_C(1) << atomic_load_explicit(&weights->bits[slot], memory_order_relaxed) >> 1;
}

static uint64_t slot_weights_sum(const struct slot_weights *weights, unsigned group)
{
    return atomic_load_explicit(&weights->sums[group], memory_order_relaxed);
}

void slot_weights_set(struct slot_weights *weights, unsigned slot, uint32_t keys)
{
    uint8_t bits = slot_weights_bits_for(keys);
    uint64_t change = (UINT64_C(1) << bits >> 1) - slot_weights_get(weights, slot); /* may wrap */
    if (change == 0)
        return;
    atomic_store_explicit(&weights->bits[slot], bits, memory_order_relaxed);
    atomic_fetch_add_explicit(
        &weights->sums[slot / SLOT_WEIGHTS_GROUP], change, memory_order_relaxed);
}

void slot_weights_raise(struct slot_weights *weights, unsigned slot, uint32_t keys)
{
    if (keys > slot_weights_get(weights, slot))
        slot_weights_set(weights, slot, keys);
}

void slot_weights_clear(struct slot_weights *weights)
{
    for (unsigned group = 0; group < SLOT_WEIGHTS_GROUPS; group++) {
        if (slot_weights_sum(weights, group) == 0)
            continue;
        atomic_store_explicit(&weights->sums[group], 0, memory_order_relaxed);
        _Atomic uint8_t *bits = &weights->bits[group * SLOT_WEIGHTS_GROUP];
        for (unsigned i = 0; i < SLOT_WEIGHTS_GROUP; i++)
            atomic_store_explicit(&bits[i], 0, memory_order_relaxed);
    }
}

bool slot_weights_draw(const struct slot_weights *weights, unsigned *slot, uint64_t *rank)
{
    uint64_t total = 0, weight;
    for (unsigned group = 0; group < SLOT_WEIGHTS_GROUPS; group++)
        total += slot_weights_sum(weights, group);
    if (total == 0)
        return false;
    uint64_t left = random_below(total);
    unsigned group = 0;
    for (; group < SLOT_WEIGHTS_GROUPS && left >= (weight = slot_weights_sum(weights, group));
        group++)
        left -= weight;
    unsigned at = group * SLOT_WEIGHTS_GROUP;
    for (; at < SLOT_COUNT && left >= (weight = slot_weights_get(weights, at)); at++)
        left -= weight;
    *slot = at;
    *rank = left;
    return at < SLOT_COUNT;
}
