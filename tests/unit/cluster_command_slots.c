/* Slots that move, are lost or are given up, and the epochs that decide who owns them, on small
 * simulated clusters. */
#include "tests/support/simulation.h"
#include <criterion/criterion.h>
#include <inttypes.h>

enum { TIMEOUT = SIM_TIMEOUT };

static bool node_owns_slots(struct sim *sim, void *node)
{
    return sim_owns_slots(sim, *(const unsigned *)node);
}

Test(cluster_command_slots, primaries_with_the_same_epoch_get_different_ones)
{
    struct sim *sim = sim_create_formed(4, 4, 10);
    sim_cluster(sim, 0)->myself->config_epoch = 3; /* node 2 has it */
    sim_run(sim, 4 * TIMEOUT);
    uint64_t epochs[4];
    for (unsigned i = 0; i < 4; i++) {
        epochs[i] = sim_cluster(sim, i)->myself->config_epoch;
        for (unsigned j = 0; j < i; j++)
            cr_assert_neq(
                epochs[i], epochs[j], "nodes %u and %u have epoch %" PRIu64, i, j, epochs[i]);
    }
    sim_free(sim);
}

Test(cluster_command_slots, setslot_moves_a_slot_as_redis_cli_does)
{
    struct sim *sim = sim_create_formed(6, 3, 11);
    struct error error = { "" };
    sim_set_keys(sim, 0, 5, true);
    cr_assert(sim_set_slot(sim, 1, 5, CLUSTER_SETSLOT_IMPORTING, 0, &error), "%s", error.text);
    cr_assert(sim_set_slot(sim, 0, 5, CLUSTER_SETSLOT_MIGRATING, 1, &error), "%s", error.text);
    cr_assert_not_null(sim_cluster(sim, 1)->slots.importing_from[5]);
    cr_assert_not_null(sim_cluster(sim, 0)->slots.migrating_to[5]);
    cr_assert_not(sim_set_slot(sim, 0, 5, CLUSTER_SETSLOT_NODE, 1, &error));
    cr_assert_str_eq(error.text, "ERR Can't assign hashslot 5 to a different node while I still "
                                 "hold keys for this hash slot.");
    sim_set_keys(sim, 0, 5, false);
    uint64_t before = sim_cluster(sim, 1)->current_epoch;
    cr_assert(sim_set_slot(sim, 1, 5, CLUSTER_SETSLOT_NODE, 1, &error), "%s", error.text);
    cr_assert_gt(sim_cluster(sim, 1)->myself->config_epoch, before,
        "its new epoch wins over the old owner's");
    cr_assert(sim_set_slot(sim, 0, 5, CLUSTER_SETSLOT_NODE, 1, &error), "%s", error.text);
    for (unsigned i = 0; i < 2; i++) {
        const struct cluster *cluster = sim_cluster(sim, i);
        cr_assert_eq(node_id_equal(&cluster->slots.owner[5]->id, cluster_my_id(cluster)), i == 1);
    }
    cr_assert_null(sim_cluster(sim, 1)->slots.importing_from[5]);
    cr_assert_null(sim_cluster(sim, 0)->slots.migrating_to[5]);
    sim_run(sim, 100);
    cr_assert(sim_is_settled(sim), "%s", sim_reason(sim));
    sim_free(sim);
}

/* As when two redis-cli take slots from the same node. The second target would get no keys. */
Test(cluster_command_slots, a_slot_migrates_to_one_node_at_a_time)
{
    struct sim *sim = sim_create_formed(3, 3, 11);
    struct error error = { "" };
    for (int i = 0; i < 2; i++)
        cr_assert(sim_set_slot(sim, 0, 5, CLUSTER_SETSLOT_MIGRATING, 1, &error), "%s", error.text);
    cr_assert_not(sim_set_slot(sim, 0, 5, CLUSTER_SETSLOT_MIGRATING, 2, &error));
    cr_assert_not_null(strstr(error.text, "already migrating"), "%s", error.text);
    cr_assert(sim_set_slot(sim, 0, 5, CLUSTER_SETSLOT_STABLE, 0, &error), "%s", error.text);
    cr_assert(sim_set_slot(sim, 0, 5, CLUSTER_SETSLOT_MIGRATING, 2, &error), "%s", error.text);
    sim_free(sim);
}

/* As `fix` did with the slots of a primary that the others had forgotten. */
Test(cluster_command_slots, a_node_keeps_the_keys_of_slots_that_went_to_a_stranger)
{
    struct sim *sim = sim_create_formed(4, 3, 12);
    struct error error = { "" };
    struct cluster_range range = { 0, SLOT_COUNT / 3 - 1 };
    sim_set_keys(sim, 0, 5, true);
    sim_run(sim, 100);
    for (unsigned i = 1; i < 3; i++) {
        cr_assert(cluster_del_slots(sim_cluster(sim, i), &range, 1, sim_now(sim), &error));
        sim_apply_effects(sim, i);
    }
    uint64_t epoch;
    cr_assert(cluster_bump_epoch(sim_cluster(sim, 1), sim_now(sim), &epoch));
    cr_assert(cluster_add_slots(sim_cluster(sim, 1), &range, 1, sim_now(sim), &error));
    sim_apply_effects(sim, 1);
    sim_run(sim, 2000);
    const struct cluster *loser = sim_cluster(sim, 0);
    cr_assert_eq(loser->myself->slot_count, 0);
    cr_assert(sim_has_keys(sim, 0, 5));
    cr_assert(node_is_primary(loser->myself), "as a replica it would delete them");
    cr_assert_eq(loser->slots.importing_from[5], sim_node_seen_by(sim, 0, 1));
    cr_assert_null(loser->slots.importing_from[6], "it has no keys there");
    sim_free(sim);
}

Test(cluster_command_slots, a_primary_without_slots_becomes_a_replica_of_the_new_owner)
{
    struct sim *sim = sim_create_formed(4, 3, 13);
    struct error error = { "" };
    struct cluster_range all = { 0, SLOT_COUNT / 3 - 1 };
    all.first = 1;
    cr_assert(cluster_del_slots(sim_cluster(sim, 0), &all, 1, sim_now(sim), &error));
    sim_apply_effects(sim, 0);
    cr_assert(sim_set_slot(sim, 1, 0, CLUSTER_SETSLOT_IMPORTING, 0, &error));
    cr_assert(sim_set_slot(sim, 1, 0, CLUSTER_SETSLOT_NODE, 1, &error));
    sim_run(sim, 1000);
    cr_assert_eq(sim_cluster(sim, 0)->myself->primary, sim_node_seen_by(sim, 0, 1));
    cr_assert_eq(
        sim_cluster(sim, 3)->myself->primary, sim_node_seen_by(sim, 3, 1), "its replica too");
    sim_free(sim);
}

/* As a replica, it would lose the keys that it has imported, or those that are on their way. */
Test(cluster_command_slots, a_shard_that_is_importing_stays_after_giving_away_its_last_slot)
{
    for (unsigned variant = 0; variant < 4; variant++) {
        struct sim *sim = sim_create_formed(4, 3, 13);
        struct error error = { "" };
        struct cluster_range rest = { 1, SLOT_COUNT / 3 - 1 };
        cr_assert(cluster_del_slots(sim_cluster(sim, 0), &rest, 1, sim_now(sim), &error));
        cr_assert(sim_set_slot(sim, 0, SLOT_COUNT - 1, CLUSTER_SETSLOT_IMPORTING, 2, &error));
        sim_set_keys(sim, 0, SLOT_COUNT - 1, variant & 1);
        cr_assert(sim_set_slot(sim, 1, 0, CLUSTER_SETSLOT_IMPORTING, 0, &error));
        sim_run(sim, 100);
        if (variant & 2)
            cr_assert(sim_set_slot(sim, 0, 0, CLUSTER_SETSLOT_NODE, 1, &error), "%s", error.text);
        cr_assert(sim_set_slot(sim, 1, 0, CLUSTER_SETSLOT_NODE, 1, &error));
        sim_run(sim, 1000);
        cr_expect(node_is_primary(sim_cluster(sim, 0)->myself), "variant %u", variant);
        cr_expect_eq(sim_cluster(sim, 3)->myself->primary, sim_node_seen_by(sim, 3, 0),
            "variant %u", variant);
        sim_free(sim);
    }
}

/* It learns of its successor from the successor's own messages, or from an UPDATE of another node,
 * whichever comes first. */
Test(cluster_command_slots, a_primary_that_was_replaced_while_away_becomes_a_replica)
{
    uint64_t updates = 0;
    for (uint64_t seed = 14; seed < 20; seed++) {
        struct sim *sim = sim_create_formed(6, 3, seed);
        unsigned replica = 3;
        sim_isolate(sim, 0);
        cr_assert(
            sim_run_until(sim, node_owns_slots, &replica, 4 * TIMEOUT), "seed %" PRIu64, seed);
        cr_assert(node_is_primary(sim_cluster(sim, 0)->myself));
        sim_heal(sim);
        cr_assert(sim_run_until_settled(sim, 30000), "seed %" PRIu64 ": %s", seed, sim_reason(sim));
        cr_assert_eq(sim_cluster(sim, 0)->myself->primary, sim_node_seen_by(sim, 0, 3));
        for (unsigned i = 1; i < 6; i++)
            updates += sim_cluster(sim, i)->sent[MESSAGE_UPDATE];
        sim_free(sim);
    }
    cr_assert_gt(updates, 0);
}

/* Only that node is wrong, and the owner corrects it. */
Test(cluster_command_slots, a_wrong_setslot_at_another_node_takes_no_slot_from_its_owner)
{
    for (uint64_t seed = 20; seed < 24; seed++) {
        struct sim *sim = sim_create_formed(6, 3, seed);
        struct error error = { "" };
        sim_set_keys(sim, 0, 5, true);
        cr_assert(sim_set_slot(sim, 1, 5, CLUSTER_SETSLOT_NODE, 2, &error), "%s", error.text);
        cr_assert(sim_run_until_settled(sim, 4 * TIMEOUT), "%s", sim_reason(sim));
        cr_expect(sim_has_keys(sim, 0, 5), "seed %" PRIu64, seed);
        cr_expect_eq(sim_cluster(sim, 1)->slots.owner[5], sim_node_seen_by(sim, 1, 0));
        sim_free(sim);
    }
}

Test(cluster_command_slots, imports_that_end_together_are_saved_and_published_once)
{
    struct sim *sim = sim_create_formed(6, 3, 11);
    struct error error = { "" };
    struct cluster *cluster = sim_cluster(sim, 1);
    const struct node_id id = *cluster_my_id(cluster);
    for (unsigned slot = 0; slot < 3; slot++)
        cr_assert(
            sim_set_slot(sim, 1, slot, CLUSTER_SETSLOT_IMPORTING, 0, &error), "%s", error.text);
    for (unsigned slot = 0; slot < 3; slot++)
        cr_assert(cluster_set_slot(
            cluster, slot, CLUSTER_SETSLOT_NODE, bytes_of(id.text), sim_now(sim), &error));
    cr_assert_not(cluster_is_urgent(cluster));
    struct cluster_effect effect;
    unsigned saves = 0, sends = 0;
    while (cluster_next_effect(cluster, &effect)) {
        cr_assert(effect.kind != CLUSTER_EFFECT_SAVE || (effect.sync && sends == 0));
        saves += effect.kind == CLUSTER_EFFECT_SAVE;
        sends += effect.kind == CLUSTER_EFFECT_SEND;
    }
    cr_assert_eq(saves, 1);
    cr_assert_eq(sends, 6, "one to each of the others and one more to the replica, not %u", sends);
    sim_free(sim);
}

/* Runs SETSLOT, and returns whether nodes.conf has to be saved with an fsync for it. */
static bool set_slot_needs_sync(struct sim *sim, unsigned slot, enum cluster_setslot action)
{
    struct cluster *cluster = sim_cluster(sim, 1);
    const struct node_id id = *cluster_my_id(sim_cluster(sim, action == CLUSTER_SETSLOT_NODE));
    struct error error = { "" };
    struct cluster_effect effect;
    cr_assert(cluster_set_slot(cluster, slot, action, bytes_of(id.text), sim_now(sim), &error),
        "%s", error.text);
    cr_assert(cluster_next_effect(cluster, &effect));
    cr_assert_eq(effect.kind, CLUSTER_EFFECT_SAVE, "saved before anything else");
    bool sync = effect.sync;
    sim_apply_effects(sim, 1);
    return sync;
}

/* An fsync takes milliseconds, and a reshard sends several SETSLOT for each slot. */
Test(cluster_command_slots, of_a_slot_move_only_a_new_epoch_needs_an_fsync)
{
    struct sim *sim = sim_create_formed(3, 3, 16);
    cr_expect_not(set_slot_needs_sync(sim, 0, CLUSTER_SETSLOT_IMPORTING));
    cr_expect(set_slot_needs_sync(sim, 0, CLUSTER_SETSLOT_NODE));
    cr_expect_not(set_slot_needs_sync(sim, 1, CLUSTER_SETSLOT_IMPORTING));
    cr_expect_not(set_slot_needs_sync(sim, 1, CLUSTER_SETSLOT_NODE));
    sim_free(sim);
}

/* For a moment, source and target of a slot move both own it. The source has no keys then. */
Test(cluster_command_slots, the_end_of_an_import_leaves_one_node_that_takes_writes)
{
    for (int keys = 0; keys < 2; keys++) {
        struct sim *sim = sim_create_formed(3, 3, 18);
        struct error error = { "" };
        cr_assert(sim_set_slot(sim, 1, 0, CLUSTER_SETSLOT_IMPORTING, 0, &error));
        cr_assert(sim_set_slot(sim, 0, 0, CLUSTER_SETSLOT_MIGRATING, 1, &error));
        sim_set_keys(sim, 0, 0, keys != 0);
        cr_assert(sim_set_slot(sim, 1, 0, CLUSTER_SETSLOT_NODE, 1, &error));
        sim_run(sim, 1000);
        cr_assert_eq(sim_has_keys(sim, 0, 0), keys != 0, "only the source has them");
        cr_assert(sim_set_slot(sim, 0, 0, CLUSTER_SETSLOT_STABLE, 0, &error));
        cr_assert(sim_run_until_settled(sim, TIMEOUT), "%s", sim_reason(sim));
        cr_assert_eq(sim_doubled(sim) != 0, keys != 0);
        sim_free(sim);
    }
}

/* The first import takes a new epoch, and is saved with it. The node has forgotten the second one:
 * the others remind it. */
Test(cluster_command_slots, a_power_cut_after_an_import_leaves_the_slot_with_its_new_owner)
{
    struct sim *sim = sim_create_formed(3, 3, 17);
    struct error error = { "" };
    for (unsigned slot = 0; slot < 2; slot++) {
        cr_assert(sim_set_slot(sim, 1, slot, CLUSTER_SETSLOT_IMPORTING, 0, &error));
        cr_assert(sim_set_slot(sim, 0, slot, CLUSTER_SETSLOT_MIGRATING, 1, &error));
        cr_assert(sim_set_slot(sim, 1, slot, CLUSTER_SETSLOT_NODE, 1, &error));
        cr_assert(sim_set_slot(sim, 0, slot, CLUSTER_SETSLOT_NODE, 1, &error));
    }
    sim_cut_power(sim, 1);
    sim_start(sim, 1);
    cr_assert(sim_run_until_settled(sim, 4 * TIMEOUT), "%s", sim_reason(sim));
    cr_assert_eq(sim_cluster(sim, 0)->slots.owner[1], sim_node_seen_by(sim, 0, 1));
    sim_free(sim);
}

/* All nodes but 2 are ok, and agree on the owner of slot 5, which runs. */
static bool others_agree(struct sim *sim, void *context)
{
    const struct node_id *id = NULL;
    for (unsigned i = 0; i < 6; i++) {
        const struct cluster *cluster = i == 2 ? NULL : sim_cluster(sim, i);
        const struct cluster_node *owner = cluster ? cluster->slots.owner[5] : NULL;
        if (cluster && (!cluster->health.ok || !owner || (id && !node_id_equal(id, &owner->id))))
            return false;
        id = owner ? &owner->id : id;
    }
    return sim_owns_slots(sim, sim_index(sim, id));
}

/* Node 2 fails just after it has taken a slot from node 0, when only some have heard of that. It
 * has taken another one before, so its epoch doesn't tell that they have missed something. */
Test(cluster_command_slots, a_slot_outlives_its_new_owner_whoever_has_heard_of_it)
{
    enum { SUBSETS = 64 };
    for (unsigned deaf = 0; deaf < SUBSETS; deaf++) {
        struct sim *sim = sim_create_formed(6, 3, 100 + deaf);
        struct error error = { "" };
        for (unsigned slot = 4; slot <= 5; slot++) {
            cr_assert(sim_set_slot(sim, 2, slot, CLUSTER_SETSLOT_IMPORTING, 0, &error));
            cr_assert(sim_set_slot(sim, 0, slot, CLUSTER_SETSLOT_MIGRATING, 2, &error));
        }
        cr_assert(sim_set_slot(sim, 2, 4, CLUSTER_SETSLOT_NODE, 2, &error));
        sim_run(sim, 100);
        for (unsigned i = 0; i < 6; i++)
            sim_cut(sim, 2, i, i != 2 && deaf >> i & 1);
        cr_assert(sim_set_slot(sim, 2, 5, CLUSTER_SETSLOT_NODE, 2, &error));
        sim_run(sim, 50);
        sim_kill(sim, 2);
        cr_expect(sim_run_until(sim, others_agree, NULL, 30000), "deaf: 0x%x", deaf);
        sim_free(sim);
    }
}

Test(cluster_command_slots, delslots_lets_a_node_with_a_lower_epoch_add_the_slot)
{
    struct sim *sim = sim_create_formed(3, 3, 15);
    struct error error = { "" };
    struct cluster_range last = { SLOT_COUNT - 1, SLOT_COUNT - 1 }; /* of node 2, highest epoch */
    cr_assert(cluster_del_slots(sim_cluster(sim, 2), &last, 1, sim_now(sim), &error));
    cr_assert(cluster_del_slots(sim_cluster(sim, 0), &last, 1, sim_now(sim), &error));
    sim_apply_effects(sim, 2);
    sim_apply_effects(sim, 0);
    cr_assert(
        cluster_add_slots(sim_cluster(sim, 0), &last, 1, sim_now(sim), &error), "%s", error.text);
    sim_apply_effects(sim, 0);
    cr_assert(sim_run_until_settled(sim, 4 * TIMEOUT), "%s", sim_reason(sim));
    cr_assert_eq(sim_cluster(sim, 1)->slots.owner[SLOT_COUNT - 1], sim_node_seen_by(sim, 1, 0));
    sim_free(sim);
}
