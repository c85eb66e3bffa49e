/* Several tools move slots at the same time, so that nodes give slots while they receive others: in
 * a ring, and in both directions between two nodes. Each tool knows nothing of the others. No key
 * may be lost, whatever the order in which it tells the nodes of the new owner.
 *
 * A node raises its epoch when it receives a slot. It may then still claim a slot that it has given
 * away, because the tool hasn't told it yet. That claim looks newer than that of the new owner,
 * which would delete its keys (server/cluster/ownership.c says why it doesn't). */
#include "tests/support/choice.h"
#include "tests/support/simulation.h"
#include "tests/support/wait.h"
#include <criterion/criterion.h>
#include <inttypes.h>
#include <stdlib.h>

enum { RUNS = 12, MOVERS = 8, SLOTS_EACH = 12, PRIMARIES = 4, PAUSE_MAX = 12 };

enum move_step { MOVE_IMPORTING, MOVE_MIGRATING, MOVE_KEYS, MOVE_OWNERS };

/* In which order a tool tells the nodes of the new owner. */
enum move_order { TARGET_OTHERS_SOURCE, TARGET_SOURCE_OTHERS, SOURCE_TARGET_OTHERS, MOVE_ORDERS };

struct mover {
    unsigned source, target, slot, left; /* left: slots from `slot` on */
    enum move_order order;
    enum move_step step;
    unsigned told; /* nodes that know the new owner */
    int64_t next;
};

static unsigned mover_node_to_tell(const struct mover *mover)
{
    unsigned first = mover->order == SOURCE_TARGET_OTHERS ? mover->source : mover->target;
    unsigned second = first == mover->source ? mover->target : mover->source;
    unsigned at = mover->told;
    if (at == 0)
        return first;
    if (mover->order == TARGET_OTHERS_SOURCE && at == PRIMARIES - 1)
        return mover->source;
    if (mover->order != TARGET_OTHERS_SOURCE && at == 1)
        return second;
    at -= mover->order == TARGET_OTHERS_SOURCE ? 1 : 2;
    for (unsigned node = 0;; node++)
        if (node != mover->source && node != mover->target && at-- == 0)
            return node;
}

/* False: the command has to wait. */
static bool mover_set_slot(
    struct sim *sim, const struct mover *mover, unsigned node, enum cluster_setslot action)
{
    struct error error = { "" };
    unsigned other = action == CLUSTER_SETSLOT_IMPORTING ? mover->source : mover->target;
    bool is_done = sim_set_slot(sim, node, mover->slot, action, other, &error);
    cr_assert(is_done || (action == CLUSTER_SETSLOT_NODE && error.text[0] == '\0'),
        "seed %" PRIu64 ": slot %u at node %u: %s", sim_options(sim)->seed, mover->slot, node,
        error.text);
    return is_done;
}

static void mover_continue(struct sim *sim, struct mover *mover)
{
    switch (mover->step) {
    case MOVE_IMPORTING:
        mover_set_slot(sim, mover, mover->target, CLUSTER_SETSLOT_IMPORTING);
        mover->step = MOVE_MIGRATING;
        return;
    case MOVE_MIGRATING:
        mover_set_slot(sim, mover, mover->source, CLUSTER_SETSLOT_MIGRATING);
        mover->step = MOVE_KEYS;
        return;
    case MOVE_KEYS:
        cr_assert(sim_has_keys(sim, mover->source, mover->slot),
            "seed %" PRIu64 ": the keys of slot %u are gone before it moves",
            sim_options(sim)->seed, mover->slot);
        sim_set_keys(sim, mover->source, mover->slot, false);
        sim_set_keys(sim, mover->target, mover->slot, true);
        mover->step = MOVE_OWNERS;
        return;
    case MOVE_OWNERS:
        if (!mover_set_slot(sim, mover, mover_node_to_tell(mover), CLUSTER_SETSLOT_NODE) ||
            ++mover->told < PRIMARIES)
            return;
        mover->step = MOVE_IMPORTING;
        mover->told = 0;
        mover->slot++;
        mover->left--;
    }
}

static void run_movers(struct sim *sim, struct mover *movers)
{
    for (bool any = true; any;) {
        any = false;
        for (unsigned i = 0; i < MOVERS; i++) {
            struct mover *mover = &movers[i];
            any |= mover->left > 0;
            if (mover->left == 0 || sim_now(sim) < mover->next)
                continue;
            mover_continue(sim, mover);
            mover->next = sim_now(sim) + (int64_t)sim_random(sim, PAUSE_MAX);
        }
        sim_run(sim, 1);
    }
}

/* Neighbours in a ring, first forwards and then backwards. */
static void begin_movers(struct sim *sim, struct mover *movers)
{
    for (unsigned i = 0; i < MOVERS; i++) {
        unsigned source = i % PRIMARIES, step = i < PRIMARIES ? 1 : PRIMARIES - 1;
        movers[i] = (struct mover){
            .source = source,
            .target = (source + step) % PRIMARIES,
            .slot = source * SLOT_COUNT / PRIMARIES + i / PRIMARIES * SLOTS_EACH,
            .left = SLOTS_EACH,
            .order = (enum move_order)sim_random(sim, MOVE_ORDERS),
        };
        for (unsigned slot = 0; slot < SLOTS_EACH; slot++)
            sim_set_keys(sim, source, movers[i].slot + slot, true);
    }
}

static void check_keys(struct sim *sim, const struct mover *movers)
{
    for (unsigned i = 0; i < MOVERS; i++)
        for (unsigned slot = movers[i].slot - SLOTS_EACH; slot < movers[i].slot; slot++) {
            const struct cluster *target = sim_cluster(sim, movers[i].target);
            cr_assert(sim_has_keys(sim, movers[i].target, slot),
                "seed %" PRIu64 ": the keys of slot %u are lost", sim_options(sim)->seed, slot);
            cr_assert(target->slots.owner[slot] == target->myself,
                "seed %" PRIu64 ": slot %u has gone back", sim_options(sim)->seed, slot);
        }
}

Test(crossing_moves, lose_no_keys, SHORTENED_TEST, .timeout = 300)
{
    const char *one = getenv("SIM_SEED");
    uint64_t first = one != NULL ? strtoull(one, NULL, 10) : 1;
    uint64_t last = one != NULL ? first : (uint64_t)test_amount(RUNS, 4);
    for (uint64_t seed = first; seed <= last; seed++) {
        struct sim_options options = {
            .seed = seed,
            .nodes = PRIMARIES,
            .primaries = PRIMARIES,
            .node_timeout = SIM_TIMEOUT,
            .delay_max = (const int[]){ 2, 10, 60 }[seed % 3],
            .loss = seed % 2 * 5,
        };
        struct sim *sim = sim_create(&options);
        struct mover movers[MOVERS];
        sim_form(sim);
        begin_movers(sim, movers);
        run_movers(sim, movers);
        cr_assert(sim_run_until_settled(sim, 30000), "seed %" PRIu64 ": %s", seed, sim_reason(sim));
        check_keys(sim, movers);
        sim_free(sim);
    }
}

/* Tells only the target that the slot has moved, and runs until the source knows its new epoch. */
static void move_one_slot(struct sim *sim, struct mover mover)
{
    mover_set_slot(sim, &mover, mover.target, CLUSTER_SETSLOT_IMPORTING);
    mover_set_slot(sim, &mover, mover.source, CLUSTER_SETSLOT_MIGRATING);
    cr_assert(mover_set_slot(sim, &mover, mover.target, CLUSTER_SETSLOT_NODE));
    uint64_t epoch = sim_cluster(sim, mover.target)->myself->config_epoch;
    for (int ms = 0;
        ms < 10000 && sim_node_seen_by(sim, mover.source, mover.target)->config_epoch < epoch; ms++)
        sim_run(sim, 1);
}

/* One message releases the first slot and claims the second. If the source of the second raised its
 * epoch before it accepted that claim, it would take the slot back, and Redis would delete the
 * keys. */
Test(crossing_moves, a_slot_may_move_right_after_one_in_the_other_direction)
{
    struct sim *sim = sim_create_formed(PRIMARIES, PRIMARIES, 1);
    move_one_slot(
        sim, (struct mover){ .source = 1, .target = 0, .slot = SLOT_COUNT / PRIMARIES + 1 });
    move_one_slot(sim, (struct mover){ .source = 0, .target = 1, .slot = 1 });
    cr_expect_eq(sim_cluster(sim, 0)->slots.owner[1], sim_node_seen_by(sim, 0, 1));
    sim_free(sim);
}

/* Node 2 gets the slot from node 1 before it has heard that node 1 has received it from node 0.
 * The sources aren't told of the end, because unlike Redis, they would repeat it to the target. */
Test(crossing_moves, a_slot_may_move_on_before_its_first_move_is_known)
{
    for (int tells_all = 0; tells_all <= 1; tells_all++) {
        struct sim *sim = sim_create_formed(PRIMARIES, PRIMARIES, 1);
        sim_cut(sim, 0, 2, true);
        sim_cut(sim, 1, 2, true);
        sim_run(sim, SIM_TIMEOUT / 2); /* a message without the claim is on its way, too */
        sim_cluster(sim, 1)->current_epoch += 10;
        for (unsigned source = 0; source < 2; source++) {
            struct mover mover = { .source = source, .target = source + 1, .slot = 1 };
            mover_set_slot(sim, &mover, mover.target, CLUSTER_SETSLOT_IMPORTING);
            mover_set_slot(sim, &mover, mover.source, CLUSTER_SETSLOT_MIGRATING);
            sim_set_keys(sim, mover.source, 1, false);
            sim_set_keys(sim, mover.target, 1, true);
            cr_assert(mover_set_slot(sim, &mover, mover.target, CLUSTER_SETSLOT_NODE));
            if (tells_all && source == 0)
                mover_set_slot(sim, &mover, 2, CLUSTER_SETSLOT_NODE);
        }
        sim_heal(sim);
        cr_assert(sim_run_until_settled(sim, 2 * SIM_TIMEOUT), "%s", sim_reason(sim));
        cr_expect(slot_set_has(&sim_cluster(sim, 2)->myself->slots, 1));
        sim_free(sim);
    }
}
