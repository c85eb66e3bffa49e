/* The last step of an atomic slot migration, in simulated clusters with faults at any moment. The
 * test plays the jobs' threads: whichever node leads the source's shard asks for the result, as the
 * record of the grant makes it do.
 *
 * A source that lets writes go on must keep the slot, and one that deletes its keys must have lost
 * it to the target's shard. Meanwhile the source receives another slot, which raises its epoch.
 * A primary of the target's shard that has deleted its copy must not end up with the slot, nor may
 * a replaced target serve it. */
#include "server/cluster/handover.h"
#include "tests/support/choice.h"
#include "tests/support/simulation.h"
#include "tests/support/wait.h"
#include <criterion/criterion.h>
#include <inttypes.h>
#include <stdlib.h>

enum { RUNS = 100, PRIMARIES = 3, NODES = 2 * PRIMARIES, TIMEOUT = 1500, STEP = 20, MOVES = 2 };

struct move {
    unsigned source, target, slot;
    struct node_id source_id, target_id;
    struct slot_set slots;
    int64_t requested, arrives; /* when the target asked; when the grant reaches it, 0: never */
    int64_t granted[NODES];     /* since when this node resolves the grant; 0: it doesn't */
    enum handover_result result;
    struct handover_wait wait; /* of the target's replica, once it is a primary */
    enum handover_result at_replica;
};

static void move_begin(struct sim *sim, struct move *move, unsigned source, unsigned target)
{
    struct error error;
    *move = (struct move){ .source = source,
        .target = target,
        .slot = source * SLOT_COUNT / PRIMARIES + 10,
        .source_id = *cluster_my_id(sim_cluster(sim, source)),
        .target_id = *cluster_my_id(sim_cluster(sim, target)),
        .requested = sim_now(sim) };
    slot_set_add(&move->slots, move->slot);
    slot_set_add(sim_granted(sim), move->slot);
    cr_assert(handover_grant(
                  sim_cluster(sim, source), &move->target_id, &move->slots, sim_now(sim), &error),
        "%s", error.text);
    move->arrives = sim_now(sim) + (int64_t)sim_random(sim, sim_random(sim, 3) ? 100 : 4000);
}

static void move_continue_at_replica(struct sim *sim, struct move *move)
{
    unsigned replica = move->target + PRIMARIES;
    if (move->at_replica != HANDOVER_UNKNOWN || !cluster_is_primary(sim_cluster(sim, replica)))
        return;
    move->at_replica = handover_resolve_import(
        sim_cluster(sim, replica), &move->source_id, &move->slots, &move->wait, sim_now(sim));
    sim_apply_effects(sim, replica);
    cr_assert(!sim_takes_writes(sim, move->target) ||
                  !slot_set_has(&sim_cluster(sim, move->target)->myself->slots, move->slot) ||
                  !sim_takes_writes(sim, replica),
        "seed %" PRIu64 ": the replaced target serves slot %u", sim_options(sim)->seed, move->slot);
}

static void move_continue(struct sim *sim, struct move *move)
{
    int64_t now = sim_now(sim);
    move_continue_at_replica(sim, move);
    if (!sim_is_up(sim, move->target))
        move->arrives = 0;
    if (move->arrives != 0 && now >= move->arrives && sim_runs(sim, move->target)) {
        if (handover_take(sim_cluster(sim, move->target), &move->source_id, &move->slots,
                now - move->requested, now, NULL) != HANDOVER_UNKNOWN)
            move->arrives = 0;
        sim_apply_effects(sim, move->target);
    }
    for (unsigned node = move->source; node < NODES; node += PRIMARIES) {
        struct cluster *cluster = sim_cluster(sim, node);
        if (cluster == NULL || !cluster_is_primary(cluster))
            move->granted[node] = 0;
        else if (move->granted[node] == 0 && cluster_is_ok(cluster))
            move->granted[node] = now;
        if (move->granted[node] == 0 || !sim_runs(sim, node) || move->result != HANDOVER_UNKNOWN)
            continue;
        move->result =
            handover_resolve(cluster, &move->target_id, &move->slots, move->granted[node], now);
        sim_apply_effects(sim, node);
        if (move->result == HANDOVER_LOST) /* to its replica, which continues */
            move->result = HANDOVER_UNKNOWN;
    }
}

static bool moves_are_over(struct sim *sim, const struct move *moves)
{
    bool over = true;
    for (unsigned i = 0; i < MOVES; i++)
        over = over && moves[i].result != HANDOVER_UNKNOWN && moves[i].arrives == 0 &&
               (moves[i].at_replica != HANDOVER_UNKNOWN ||
                   !cluster_is_primary(sim_cluster(sim, moves[i].target + PRIMARIES)));
    return over;
}

/* Ends early if nothing is left to do. */
static void play(struct sim *sim, struct move *moves, int64_t ms)
{
    for (int64_t end = sim_now(sim) + ms; sim_now(sim) < end && !moves_are_over(sim, moves);
        sim_run(sim, STEP))
        for (unsigned i = 0; i < MOVES; i++)
            move_continue(sim, &moves[i]);
}

/* One node is killed, stopped or cut off, for up to five node timeouts. Returns it if it was
 * replaced meanwhile, and otherwise NODES. */
static unsigned play_fault(struct sim *sim, struct move *moves)
{
    unsigned node = (unsigned)sim_random(sim, 2), kind = (unsigned)sim_random(sim, 4);
    void (*const begin[])(
        struct sim *, unsigned) = { sim_kill, sim_cut_power, sim_pause, sim_isolate };
    bool is_unheard = sim_random(sim, 2); /* its last messages don't arrive */
    if (is_unheard)
        sim_isolate(sim, node);
    play(sim, moves, (int64_t)sim_random(sim, 150));
    begin[kind](sim, node);
    play(sim, moves, 1 + (int64_t)sim_random(sim, 5 * TIMEOUT));
    bool is_replaced = sim_owns_slots(sim, node + PRIMARIES);
    sim_heal(sim);
    if (!sim_is_up(sim, node))
        sim_start(sim, node);
    else if (!sim_runs(sim, node))
        sim_resume(sim, node);
    return is_replaced ? node : NODES;
}

static void check_move(struct sim *sim, const struct move *move)
{
    uint64_t seed = sim_options(sim)->seed;
    const struct cluster_node *owner = sim_cluster(sim, 0)->slots.owner[move->slot];
    cr_assert(move->result == HANDOVER_KEPT || move->result == HANDOVER_TAKEN,
        "seed %" PRIu64 ": the result for slot %u is %d", seed, move->slot, move->result);
    cr_assert_eq(sim_index(sim, &owner->id) % PRIMARIES,
        move->result == HANDOVER_KEPT ? move->source : move->target,
        "seed %" PRIu64 ": slot %u is at node %u, but the source has %s", seed, move->slot,
        sim_index(sim, &owner->id),
        move->result == HANDOVER_KEPT ? "accepted writes" : "deleted its keys");
    cr_assert(move->at_replica == HANDOVER_UNKNOWN || move->at_replica == move->result,
        "seed %" PRIu64
        ": the result for slot %u is %d at the target's replica, but %d at the source",
        seed, move->slot, move->at_replica, move->result);
}

/* SIM_SEED=n repeats one run, SIM_COUNT=n sets how many there are. */
Test(handover, source_and_target_agree_on_the_owner, SHORTENED_TEST, .timeout = 600)
{
    const char *one = getenv("SIM_SEED"), *count = getenv("SIM_COUNT");
    uint64_t first = one ? strtoull(one, NULL, 10) : 1;
    uint64_t last = one     ? first
                    : count ? strtoull(count, NULL, 10)
                            : (uint64_t)test_amount(RUNS, 4);
    for (uint64_t seed = first; seed <= last; seed++) {
        struct sim *sim = sim_create(&(struct sim_options){ .seed = seed,
            .nodes = NODES,
            .primaries = PRIMARIES,
            .node_timeout = TIMEOUT,
            .delay_max = seed % 2 ? 2 : 40,
            .migration_barrier = NODES });
        struct move moves[MOVES];
        sim_form(sim);
        if (seed % 3 == 0) /* the highest epoch is odd, as after an earlier move */
            cluster_bump_epoch(sim_cluster(sim, 0), sim_now(sim), &(uint64_t){});
        sim_apply_effects(sim, 0);
        sim_run(sim, 2 * SIM_SYNC_TIME);
        move_begin(sim, &moves[0], 0, 1);
        move_begin(sim, &moves[1], seed % 4 < 2 ? 1 : 2, 0);
        unsigned replaced = play_fault(sim, moves);
        play(sim, moves, HANDOVER_TAKE_MS + 6 * TIMEOUT);
        cr_assert(sim_run_until_settled(sim, 20 * TIMEOUT), "seed %" PRIu64 ": %s", seed,
            sim_reason(sim));
        cr_assert(replaced == NODES || !sim_owns_slots(sim, replaced),
            "seed %" PRIu64 ": node %u has slots although it was replaced", seed, replaced);
        for (unsigned i = 0; i < MOVES; i++)
            check_move(sim, &moves[i]);
        sim_free(sim);
    }
}

/* ---- Epochs that no other node has heard of ---- */

static struct sim *create_cluster(unsigned primaries)
{
    struct sim *sim = sim_create(&(struct sim_options){ .seed = 1,
        .nodes = 2 * primaries,
        .primaries = primaries,
        .node_timeout = TIMEOUT,
        .delay_max = 2,
        .migration_barrier = NODES });
    sim_form(sim);
    sim_run(sim, TIMEOUT);
    return sim;
}

/* Node 1 takes the slot from node 0. */
static enum handover_result take_slot(struct sim *sim, unsigned slot)
{
    struct slot_set slots = {};
    slot_set_add(&slots, slot);
    slot_set_add(sim_granted(sim), slot);
    enum handover_result result = handover_take(
        sim_cluster(sim, 1), cluster_my_id(sim_cluster(sim, 0)), &slots, 0, sim_now(sim), NULL);
    sim_apply_effects(sim, 1);
    return result;
}

static bool owns_slots(struct sim *sim, void *node)
{
    return sim_owns_slots(sim, *(unsigned *)node);
}

/* The node is cut off already. It fails, and returns when its replica has been elected. */
static void replace_and_restart(struct sim *sim, unsigned node)
{
    unsigned replica = node + sim_options(sim)->primaries;
    sim_cut_power(sim, node);
    cr_assert(sim_run_until(sim, owns_slots, &replica, 10 * TIMEOUT));
    sim_heal(sim);
    sim_start(sim, node);
}

Test(handover, many_unheard_imports_do_not_undo_an_election)
{
    struct sim *sim = create_cluster(PRIMARIES);
    cr_assert_eq(take_slot(sim, 0), HANDOVER_TAKEN);
    cr_assert_eq(take_slot(sim, 1), HANDOVER_UNKNOWN);
    sim_run(sim, STEP);
    sim_isolate(sim, 1);
    cr_assert_eq(take_slot(sim, 1), HANDOVER_TAKEN);
    for (unsigned slot = 2; slot < 10; slot++)
        take_slot(sim, slot);
    replace_and_restart(sim, 1);
    sim_run(sim, TIMEOUT);
    cr_assert(sim_owns_slots(sim, 1 + PRIMARIES));
    sim_free(sim);
}

/* The source is cut off either when it skips epochs, or when it takes the next one. */
Test(handover, unheard_end_of_an_export_does_not_undo_an_election)
{
    for (unsigned rounds = 0; rounds < 2; rounds++) {
        struct sim *sim = create_cluster(PRIMARIES);
        struct move move;
        move_begin(sim, &move, 0, 1);
        sim_run(sim, HANDOVER_TAKE_MS + 2 * TIMEOUT);
        for (unsigned i = 0; i <= rounds; i++) {
            sim_run(sim, STEP);
            if (i == rounds)
                sim_isolate(sim, 0);
            move.result = handover_resolve(
                sim_cluster(sim, 0), &move.target_id, &move.slots, move.requested, sim_now(sim));
            sim_apply_effects(sim, 0);
        }
        replace_and_restart(sim, 0);
        sim_run(sim, TIMEOUT);
        cr_assert(sim_owns_slots(sim, PRIMARIES));
        cr_assert_eq(move.result, rounds == 0 ? HANDOVER_UNKNOWN : HANDOVER_KEPT);
        sim_free(sim);
    }
}

/* The successor can't take the slot before the source has answered or has failed. */
Test(handover, replaced_target_waits_while_the_source_is_silent)
{
    enum { SHARDS = 5, SUCCESSOR = 1 + SHARDS };
    for (int64_t pause = 4 * TIMEOUT / 3; pause < 10 * TIMEOUT; pause *= 4) {
        struct sim *sim = create_cluster(SHARDS);
        struct move move;
        move_begin(sim, &move, 0, 1);
        sim_isolate(sim, 1);
        cr_assert_eq(take_slot(sim, move.slot), HANDOVER_TAKEN);
        replace_and_restart(sim, 1);
        sim_pause(sim, 0);
        for (int64_t ms = 0; move.at_replica == HANDOVER_UNKNOWN; ms += STEP) {
            cr_assert(ms < 10 * TIMEOUT && !sim_takes_writes(sim, 1), "after %" PRId64 " ms", ms);
            if (ms >= pause && !sim_runs(sim, 0))
                sim_resume(sim, 0);
            move.at_replica = handover_resolve_import(sim_cluster(sim, SUCCESSOR), &move.source_id,
                &move.slots, &move.wait, sim_now(sim));
            sim_apply_effects(sim, SUCCESSOR);
            sim_run(sim, STEP);
        }
        cr_assert_eq(move.at_replica, HANDOVER_TAKEN);
        sim_free(sim);
    }
}

/* The replica takes over before it has heard of the last import, which leaves the target a slot. */
static void take_over_before_an_import_is_heard(struct sim *sim)
{
    enum { SUCCESSOR = 1 + PRIMARIES };
    sim_isolate(sim, SUCCESSOR);
    cr_assert_eq(take_slot(sim, 0), HANDOVER_TAKEN);
    sim_run(sim, STEP);
    sim_cluster(sim, SUCCESSOR)->current_epoch = sim_cluster(sim, 1)->current_epoch + 1;
    cr_assert(cluster_failover(
        sim_cluster(sim, SUCCESSOR), CLUSTER_FAILOVER_TAKEOVER, sim_now(sim), NULL));
    sim_apply_effects(sim, SUCCESSOR);
    sim_heal(sim);
    sim_run(sim, TIMEOUT);
    cr_assert_eq(sim_cluster(sim, 1)->myself->slot_count, 1);
}

Test(handover, replaced_target_takes_no_more_slots)
{
    struct sim *sim = create_cluster(PRIMARIES);
    take_over_before_an_import_is_heard(sim);
    cr_assert(sim_takes_writes(sim, 1));
    cr_assert_eq(take_slot(sim, 1), HANDOVER_KEPT);
    sim_run(sim, 10 * TIMEOUT);
    cr_assert_eq(take_slot(sim, 1), HANDOVER_TAKEN);
    sim_free(sim);
}

/* Nothing shows that the successor has these keys. */
Test(handover, replaced_target_keeps_its_keys_as_leftovers)
{
    enum { SUCCESSOR = 1 + PRIMARIES, SLOT = SLOT_COUNT / 2 };
    struct sim *sim = create_cluster(PRIMARIES);
    sim_set_keys(sim, 1, SLOT, true);
    take_over_before_an_import_is_heard(sim);
    cr_expect(sim_has_keys(sim, 1, SLOT));
    cr_expect(slot_set_has(&sim_cluster(sim, 1)->slots.leftovers, SLOT));
    cr_expect_eq(
        sim_cluster(sim, 1)->slots.importing_from[SLOT], sim_node_seen_by(sim, 1, SUCCESSOR));
    sim_free(sim);
}

/* The replica of node 1 is reset, joins again, and is given a slot of node 1 without its keys. In
 * the second round it keeps its shard ID, as Redis does. */
Test(handover, replica_that_was_reset_is_no_successor)
{
    enum { RESET = 1 + PRIMARIES, SLOT = SLOT_COUNT / 2 };
    for (int round = 0; round < 2; round++) {
        struct sim *sim = create_cluster(PRIMARIES);
        struct cluster *primary = sim_cluster(sim, 1), *reset = sim_cluster(sim, RESET);
        struct slot_set slots = {};
        reset->myself->shard_id = reset->myself->id; /* as if it had founded the shard */
        cr_assert(cluster_reset(reset, false, sim_now(sim), NULL));
        cr_assert_not(node_id_equal(&reset->myself->shard_id, &reset->myself->id));
        if (round == 1)
            reset->myself->shard_id = primary->myself->shard_id;
        sim_apply_effects(sim, RESET);
        cr_assert(cluster_meet(reset, BYTES("10.0.0.2"), 7000, 17000, sim_now(sim), NULL));
        sim_apply_effects(sim, RESET);
        sim_run(sim, 3 * TIMEOUT);
        slot_set_add(&slots, SLOT);
        slot_set_add(sim_granted(sim), SLOT);
        sim_set_keys(sim, 1, SLOT, true);
        cr_assert_eq(handover_take(reset, cluster_my_id(primary), &slots, 0, sim_now(sim), NULL),
            HANDOVER_TAKEN);
        sim_apply_effects(sim, RESET);
        sim_run(sim, TIMEOUT);
        cr_assert_not(slot_set_has(&primary->myself->slots, SLOT));
        cr_expect(sim_has_keys(sim, 1, SLOT));
        cr_expect_not(slot_set_has(&primary->slots.leftovers, SLOT));
        cr_expect_eq(take_slot(sim, 0), HANDOVER_TAKEN);
        sim_free(sim);
    }
}

/* Node 1 has taken its replica for a separate shard, and is away when that one takes over. */
Test(handover, node_that_was_reset_can_become_a_successor)
{
    enum { RESET = 1 + PRIMARIES, SLOT = SLOT_COUNT / 2 };
    struct sim *sim = create_cluster(PRIMARIES);
    struct cluster_node *seen = sim_node_seen_by(sim, 1, RESET);
    sim_set_keys(sim, 1, SLOT, true);
    sim_isolate(sim, 1);
    sim_run(sim, TIMEOUT / 2);
    sim_reset_connections(sim, 1);
    cr_assert(
        cluster_failover(sim_cluster(sim, RESET), CLUSTER_FAILOVER_TAKEOVER, sim_now(sim), NULL));
    sim_apply_effects(sim, RESET);
    sim_run(sim, TIMEOUT);
    node_set_primary(seen, NULL);
    seen->flags = (seen->flags & ~(unsigned)NODE_REPLICA) | NODE_PRIMARY;
    seen->has_left_shard = true;
    sim_heal(sim);
    sim_run(sim, 3 * TIMEOUT);
    cr_expect_eq(sim_cluster(sim, 1)->myself->primary, seen);
    sim_free(sim);
}

static bool is_leftover(struct sim *sim, unsigned node, unsigned slot)
{
    return slot_set_has(&sim_cluster(sim, node)->slots.leftovers, slot);
}

/* The target is cut off with its claim, and returns after the source has resumed writes. */
Test(handover, outdated_copy_is_a_leftover_until_it_is_deleted)
{
    enum { REPLICA = 1 + PRIMARIES };
    struct sim *sim = create_cluster(PRIMARIES);
    struct move move;
    move_begin(sim, &move, 0, 1);
    sim_pause(sim, REPLICA);
    sim_isolate(sim, 1);
    sim_set_keys(sim, 1, move.slot, true);
    cr_assert_eq(take_slot(sim, move.slot), HANDOVER_TAKEN);
    for (unsigned node = 0; node < NODES; node++)
        sim_cluster(sim, node)->config.require_full_coverage = false;
    for (int64_t ms = 0; move.result != HANDOVER_KEPT; ms += STEP) {
        cr_assert_lt(ms, 10 * TIMEOUT);
        sim_run(sim, STEP);
        move.result = handover_resolve(
            sim_cluster(sim, 0), &move.target_id, &move.slots, move.requested, sim_now(sim));
        sim_apply_effects(sim, 0);
    }
    sim_heal(sim);
    sim_run(sim, 2 * TIMEOUT);
    sim_resume(sim, REPLICA);
    sim_run(sim, 2 * TIMEOUT);
    cr_assert(is_leftover(sim, 1, move.slot) && is_leftover(sim, REPLICA, move.slot));
    sim_kill(sim, 1);
    sim_start(sim, 1);
    sim_run(sim, TIMEOUT);
    cr_assert(is_leftover(sim, 1, move.slot) && is_leftover(sim, REPLICA, move.slot));
    sim_set_keys(sim, 1, move.slot, false);
    sim_run(sim, TIMEOUT);
    cr_assert_not(is_leftover(sim, 1, move.slot) || is_leftover(sim, REPLICA, move.slot));
    sim_free(sim);
}

/* A replica that doesn't answer may own the slot by now. */
Test(handover, import_with_an_unsaved_claim_ends_once_its_shard_answers)
{
    struct sim *sim = create_cluster(PRIMARIES);
    struct move move;
    sim_kill(sim, 1 + PRIMARIES);
    sim_run(sim, 2 * TIMEOUT);
    move_begin(sim, &move, 0, 1);
    sim_set_disk(sim, 1, SIM_DISK_READ_ONLY);
    cr_assert_eq(take_slot(sim, move.slot), HANDOVER_TAKEN);
    sim_run(sim, TIMEOUT);
    sim_kill(sim, 1);
    sim_set_disk(sim, 1, SIM_DISK_WORKS);
    sim_start(sim, 1);
    sim_run(sim, 2 * TIMEOUT);
    for (int answers = 0; answers <= 1; answers++) {
        if (answers)
            sim_start(sim, 1 + PRIMARIES);
        for (int ms = 0; ms < 10 * TIMEOUT; ms += STEP) {
            move.result = handover_resolve_import(
                sim_cluster(sim, 1), &move.source_id, &move.slots, &move.wait, sim_now(sim));
            sim_apply_effects(sim, 1);
            sim_run(sim, STEP);
        }
        cr_assert_eq(move.result, answers ? HANDOVER_LOST : HANDOVER_UNKNOWN);
    }
    sim_free(sim);
}

/* ---- A target that dies while the source claims its slot with a newer epoch ---- */

/* Gives node 0 an epoch above the next one of node 1, which doesn't hear of it. */
static void outrank_target(struct sim *sim)
{
    for (unsigned node = 0; node < sim_options(sim)->nodes; node++)
        sim_cut(sim, node, 1, node != 1);
    sim_cluster(sim, 0)->current_epoch += 10;
    sim_cluster(sim, 0)->pong_to_all = true;
    cr_assert(cluster_bump_epoch(sim_cluster(sim, 0), sim_now(sim), &(uint64_t){}));
    sim_apply_effects(sim, 0);
    sim_run(sim, STEP);
}

static void expect_successor_to_own(struct sim *sim, unsigned slot)
{
    unsigned successor = 1 + sim_options(sim)->primaries;
    sim_run(sim, STEP);
    sim_kill(sim, 1);
    sim_heal(sim);
    cr_assert(sim_run_until(sim, owns_slots, &successor, 3 * TIMEOUT));
    sim_run(sim, TIMEOUT);
    cr_expect_eq(sim_cluster(sim, 0)->slots.owner[slot], sim_node_seen_by(sim, 0, successor));
    sim_free(sim);
}

Test(handover, outranked_claim_of_an_atomic_import_survives_the_target)
{
    for (unsigned primaries = 3; primaries <= 9; primaries += 6) {
        struct sim *sim = create_cluster(primaries);
        struct move move;
        move_begin(sim, &move, 0, 1);
        outrank_target(sim);
        cr_assert_eq(take_slot(sim, move.slot), HANDOVER_TAKEN);
        expect_successor_to_own(sim, move.slot);
    }
}

/* Valkey deletes its copy when it hears of the newer claim. */
static void take_slot_as_valkey(bool has_same_epoch)
{
    struct sim *sim = sim_create(&(struct sim_options){ .seed = 1,
        .nodes = PRIMARIES,
        .primaries = PRIMARIES,
        .node_timeout = TIMEOUT,
        .delay_max = 2,
        .redis = 02 });
    struct move move;
    sim_form(sim);
    sim_run(sim, TIMEOUT);
    move_begin(sim, &move, 0, 1);
    outrank_target(sim);
    if (has_same_epoch)
        sim_cluster(sim, 1)->current_epoch = sim_cluster(sim, 0)->myself->config_epoch - 1;
    cr_assert_eq(take_slot(sim, move.slot), HANDOVER_TAKEN);
    sim_run(sim, STEP);
    cr_expect_neq(slot_set_has(&sim_cluster(sim, 0)->myself->slots, move.slot), has_same_epoch);
    sim_free(sim);
}

Test(handover, source_keeps_its_keys_if_it_outranks_a_target_that_is_not_slotd)
{
    take_slot_as_valkey(false);
}

Test(handover, source_yields_to_any_target_with_the_same_epoch)
{
    take_slot_as_valkey(true);
}

Test(handover, outranked_claim_after_setslot_survives_the_target)
{
    for (unsigned primaries = 3; primaries <= 9; primaries += 6) {
        struct sim *sim = create_cluster(primaries);
        cr_assert(sim_set_slot(sim, 1, 5, CLUSTER_SETSLOT_IMPORTING, 0, NULL));
        cr_assert(sim_set_slot(sim, 0, 5, CLUSTER_SETSLOT_MIGRATING, 1, NULL));
        sim_set_keys(sim, 0, 5, false);
        sim_run(sim, STEP);
        outrank_target(sim);
        cr_assert(sim_set_slot(sim, 1, 5, CLUSTER_SETSLOT_NODE, 1, NULL));
        expect_successor_to_own(sim, 5);
    }
}

/* Only the source misses the claim of the target, which then fails. A new epoch of the source would
 * make the others drop that claim before they have passed it on. */
static void end_import_after_target_fails(void (*fail)(struct sim *, unsigned))
{
    enum { SLOT = SLOT_COUNT - 1, SUCCESSOR = 1 + PRIMARIES };
    struct sim *sim = create_cluster(PRIMARIES);
    struct move move;
    cr_assert(sim_set_slot(sim, 0, SLOT, CLUSTER_SETSLOT_IMPORTING, 2, NULL));
    move_begin(sim, &move, 0, 1);
    sim_cut(sim, 1, 0, true);
    cr_assert_eq(take_slot(sim, move.slot), HANDOVER_TAKEN);
    sim_run(sim, STEP);
    fail(sim, 1);
    sim_cluster(sim, 0)->current_epoch += 10;
    for (int ms = 0; !sim_set_slot(sim, 0, SLOT, CLUSTER_SETSLOT_NODE, 0, NULL); ms += STEP) {
        cr_assert_lt(ms, 2 * TIMEOUT);
        sim_run(sim, STEP);
    }
    sim_run(sim, 3 * TIMEOUT);
    cr_expect_eq(sim_cluster(sim, 0)->slots.owner[move.slot], sim_node_seen_by(sim, 0, SUCCESSOR));
    sim_free(sim);
}

Test(handover, source_ends_no_import_while_its_target_is_silent)
{
    end_import_after_target_fails(sim_pause);
}

static void crash_and_be_suspected(struct sim *sim, unsigned node)
{
    sim_node_seen_by(sim, 0, node)->flags |= NODE_PFAIL;
    sim_kill(sim, node);
}

Test(handover, source_ends_no_import_right_after_its_target_has_crashed)
{
    end_import_after_target_fails(crash_and_be_suspected);
}

Test(handover, a_standstill_of_the_source_does_not_end_its_wait_for_the_target)
{
    enum { SLOT = SLOT_COUNT - 1 };
    struct sim *sim = sim_create_formed(PRIMARIES, PRIMARIES, 1);
    cr_assert(sim_set_slot(sim, 0, 5, CLUSTER_SETSLOT_MIGRATING, 1, NULL));
    cr_assert(sim_set_slot(sim, 0, SLOT, CLUSTER_SETSLOT_IMPORTING, 2, NULL));
    sim_cluster(sim, 0)->current_epoch += 10;
    cr_assert_not(sim_set_slot(sim, 0, SLOT, CLUSTER_SETSLOT_NODE, 0, NULL));
    sim_pause(sim, 0);
    sim_run(sim, SIM_TIMEOUT + STEP);
    cr_expect_not(sim_set_slot(sim, 0, SLOT, CLUSTER_SETSLOT_NODE, 0, NULL));
    sim_free(sim);
}

Test(handover, import_ends_while_other_nodes_keep_raising_the_epoch)
{
    enum { SLOT = SLOT_COUNT - 1 };
    struct sim *sim = create_cluster(PRIMARIES);
    cr_assert(sim_set_slot(sim, 0, 5, CLUSTER_SETSLOT_MIGRATING, 1, NULL));
    cr_assert(sim_set_slot(sim, 0, SLOT, CLUSTER_SETSLOT_IMPORTING, 2, NULL));
    for (int ms = 0; !sim_set_slot(sim, 0, SLOT, CLUSTER_SETSLOT_NODE, 0, NULL); ms += STEP) {
        cr_assert_lt(ms, TIMEOUT);
        sim_cluster(sim, 0)->current_epoch += 20;
        sim_run(sim, STEP);
    }
    sim_free(sim);
}

/* The new owner of the slot may be the last to be heard, before the successor's shard ID is known. */
Test(handover, empty_former_primary_follows_its_successor_after_a_slot_has_left)
{
    for (uint64_t seed = 1; seed <= 10; seed++) {
        struct sim *sim = sim_create_formed(NODES, PRIMARIES, seed);
        struct slot_set slots = {};
        unsigned successor = PRIMARIES;
        sim_kill(sim, 0);
        sim_lose_data(sim, 0);
        cr_assert(sim_run_until(sim, owns_slots, &successor, SIM_TIMEOUT));
        sim_run(sim, STEP * 10);
        slot_set_add(&slots, 5);
        cr_assert_eq(handover_take(sim_cluster(sim, 1), cluster_my_id(sim_cluster(sim, successor)),
                         &slots, 0, sim_now(sim), NULL),
            HANDOVER_TAKEN);
        sim_apply_effects(sim, 1);
        sim_run(sim, STEP * 10);
        sim_start(sim, 0);
        sim_run(sim, TIMEOUT);
        cr_expect_eq(sim_cluster(sim, 0)->myself->primary, sim_node_seen_by(sim, 0, successor),
            "seed %" PRIu64, seed);
        sim_free(sim);
    }
}

/* Node 0 receives slot 6000 from node 1, which announces no release. */
static struct sim *import_with_setslot(void)
{
    struct sim *sim = create_cluster(PRIMARIES);
    cr_assert(sim_set_slot(sim, 0, 6000, CLUSTER_SETSLOT_IMPORTING, 1, NULL));
    cr_assert(sim_set_slot(sim, 1, 6000, CLUSTER_SETSLOT_MIGRATING, 0, NULL));
    sim_set_keys(sim, 1, 6000, false);
    cr_assert(sim_set_slot(sim, 0, 6000, CLUSTER_SETSLOT_NODE, 0, NULL));
    sim_run(sim, STEP);
    return sim;
}

Test(handover, a_slot_may_return_atomically_right_after_setslot)
{
    struct sim *sim = import_with_setslot();
    struct slot_set slots = {};
    slot_set_add(&slots, 6000);
    cr_assert(handover_grant(
        sim_cluster(sim, 0), cluster_my_id(sim_cluster(sim, 1)), &slots, sim_now(sim), NULL));
    cr_assert_eq(take_slot(sim, 6000), HANDOVER_TAKEN);
    sim_run(sim, STEP);
    cr_expect_not(slot_set_has(&sim_cluster(sim, 0)->myself->slots, 6000));
    sim_free(sim);
}

/* Node 0 doesn't hear that node 2 has had the slot in between. */
Test(handover, a_slot_may_return_through_a_third_node)
{
    struct sim *sim = import_with_setslot();
    sim_run(sim, 2 * TIMEOUT / 3);
    cr_assert(sim_set_slot(sim, 0, 6000, CLUSTER_SETSLOT_MIGRATING, 2, NULL));
    sim_set_keys(sim, 0, 6000, false);
    sim_cut(sim, 2, 0, true);
    for (unsigned source = 0, target = 2; source != 1; source = target--) {
        cr_assert(sim_set_slot(sim, target, 6000, CLUSTER_SETSLOT_IMPORTING, source, NULL));
        cr_assert(sim_set_slot(sim, target, 6000, CLUSTER_SETSLOT_NODE, target, NULL));
        sim_run(sim, STEP);
    }
    cr_expect_eq(sim_cluster(sim, 0)->slots.owner[6000], sim_node_seen_by(sim, 0, 1));
    sim_free(sim);
}

Test(handover, a_slot_may_be_taken_back_after_its_release)
{
    struct sim *sim = import_with_setslot();
    sim_run(sim, 2 * TIMEOUT / 3);
    cr_assert(sim_set_slot(sim, 1, 6000, CLUSTER_SETSLOT_IMPORTING, 0, NULL));
    cr_assert(sim_set_slot(sim, 1, 6000, CLUSTER_SETSLOT_NODE, 1, NULL));
    sim_run(sim, STEP);
    cr_expect_not(slot_set_has(&sim_cluster(sim, 0)->myself->slots, 6000));
    sim_free(sim);
}

/* The last message of node 0 still claims the slot. */
Test(handover, a_replica_does_not_return_a_released_slot_to_its_hung_primary)
{
    struct sim *sim = create_cluster(PRIMARIES);
    cr_assert(sim_set_slot(sim, 1, 5, CLUSTER_SETSLOT_IMPORTING, 0, NULL));
    sim_pause(sim, 0);
    cr_assert(sim_set_slot(sim, 1, 5, CLUSTER_SETSLOT_NODE, 1, NULL));
    sim_run(sim, STEP);
    sim_pause(sim, 2);
    sim_set_keys(sim, 1, 5, false);
    cr_assert(sim_set_slot(sim, 1, 5, CLUSTER_SETSLOT_NODE, 2, NULL));
    sim_run(sim, TIMEOUT);
    cr_expect_not(slot_set_has(&sim_node_seen_by(sim, PRIMARIES, 0)->slots, 5));
    sim_free(sim);
}

Test(handover, an_emptied_source_may_take_over_from_its_target_at_once)
{
    struct sim *sim = sim_create_formed(PRIMARIES, PRIMARIES, 1);
    for (unsigned slot = 0; sim_owns_slots(sim, 0); slot++) {
        sim_set_keys(sim, 0, slot, false);
        cr_assert(sim_set_slot(sim, 1, slot, CLUSTER_SETSLOT_IMPORTING, 0, NULL));
        cr_assert(sim_set_slot(sim, 1, slot, CLUSTER_SETSLOT_NODE, 1, NULL));
        cr_assert(sim_set_slot(sim, 0, slot, CLUSTER_SETSLOT_NODE, 1, NULL));
    }
    sim_run(sim, 15 * STEP);
    cr_assert(cluster_failover(sim_cluster(sim, 0), CLUSTER_FAILOVER_TAKEOVER, sim_now(sim), NULL));
    sim_apply_effects(sim, 0);
    sim_run(sim, STEP);
    cr_expect_not(sim_owns_slots(sim, 1));
    sim_free(sim);
}
