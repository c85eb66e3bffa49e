/* Which primary a node follows, and whose data it has, on small simulated clusters. */
#include "tests/unit/cluster_state.h"

#include "tests/support/choice.h"
#include "tests/support/wait.h"
#include <criterion/criterion.h>
#include <inttypes.h>

static bool orphan_has_replica(struct sim *sim, void *context)
{
    const struct cluster_node *replica = sim_cluster(sim, *(unsigned *)context)->myself;
    return replica->primary != NULL && sim_index(sim, &replica->primary->id) == 1;
}

Test(cluster_state_replicas, a_primary_without_replicas_gets_one_of_another)
{
    struct sim *sim =
        sim_create_formed(7, 3, 16); /* 3 and 6 are replicas of 0, 4 is the replica of 1 */
    const struct node_id *third = cluster_my_id(sim_cluster(sim, 3));
    const struct node_id *sixth = cluster_my_id(sim_cluster(sim, 6));
    unsigned goes = strcmp(third->text, sixth->text) < 0 ? 3 : 6;
    int64_t start = sim_now(sim);
    sim_kill(sim, 4);
    cr_assert(sim_run_until(sim, orphan_has_replica, &goes, 30000));
    cr_assert_geq(sim_now(sim) - start, 5000, "the old replica may come back");
    sim_run(sim, 20000);
    unsigned stays = 9 - goes;
    cr_assert_eq(sim_index(sim, &sim_cluster(sim, stays)->myself->primary->id), 0,
        "cluster-migration-barrier is 1");
    sim_free(sim);
}

static void forbid_failover(struct sim *sim, unsigned node)
{
    struct cluster_config config = sim_cluster(sim, node)->config;
    config.replica_no_failover = true;
    cluster_configure(sim_cluster(sim, node), &config, sim_now(sim));
    sim_apply_effects(sim, node);
}

Test(cluster_state_replicas, the_only_replica_that_may_take_over_stays)
{
    struct sim *sim = sim_create_formed(7, 3, 16);
    const char *third = cluster_my_id(sim_cluster(sim, 3))->text;
    unsigned first = strcmp(third, cluster_my_id(sim_cluster(sim, 6))->text) < 0 ? 3 : 6;
    forbid_failover(sim, 9 - first);
    sim_kill(sim, 4);
    cr_expect_not(sim_run_until(sim, orphan_has_replica, &first, 30000));
    sim_free(sim);
}

static bool orphan_has_any_replica(struct sim *sim, void *context)
{
    const struct cluster *cluster = sim_cluster(sim, 1);
    return nodes_count_good_replicas(&cluster->nodes, cluster->myself) > 0;
}

/* Nodes 3 and 6 are replicas of node 0, and nodes 5 and 8 of node 2. */
Test(cluster_state_replicas, another_shard_gives_a_replica_if_one_has_none_to_spare)
{
    static const unsigned replicas[] = { 3, 5, 6, 8 };
    for (size_t i = 0; i < sizeof replicas / sizeof *replicas; i++) {
        struct sim *sim = sim_create_formed(9, 3, 16);
        forbid_failover(sim, replicas[i]);
        sim_kill(sim, 4);
        sim_kill(sim, 7);
        sim_run(sim, 2 * SIM_TIMEOUT);
        cr_expect(sim_run_until(sim, orphan_has_any_replica, NULL, 30000), "%u", replicas[i]);
        sim_free(sim);
    }
}

/* Node 0 has the replicas 3, 6 and 9, and node 2 has 5 and 8. */
Test(cluster_state_replicas, a_shard_with_more_replicas_but_none_to_spare_blocks_no_migration)
{
    struct sim *sim = sim_create_formed(10, 3, 16);
    forbid_failover(sim, 6);
    forbid_failover(sim, 9);
    sim_kill(sim, 4);
    sim_kill(sim, 7);
    sim_run(sim, 2 * SIM_TIMEOUT);
    cr_expect(sim_run_until(sim, orphan_has_any_replica, NULL, 30000));
    sim_free(sim);
}

Test(cluster_state_replicas, replicas_do_not_move_below_the_barrier_or_if_it_is_forbidden)
{
    struct sim *sim = sim_create_formed(7, 3, 16);
    for (unsigned i = 0; i < 7; i++) {
        struct cluster_config config = sim_cluster(sim, i)->config;
        if (i == 3)
            config.allow_replica_migration = false;
        else
            config.migration_barrier = 2;
        cluster_configure(sim_cluster(sim, i), &config, sim_now(sim));
        sim_apply_effects(sim, i);
    }
    sim_kill(sim, 4);
    sim_run(sim, 30000);
    cr_assert_eq(sim_index(sim, &sim_cluster(sim, 3)->myself->primary->id), 0);
    cr_assert_eq(sim_index(sim, &sim_cluster(sim, 6)->myself->primary->id), 0);
    sim_free(sim);
}

static void move_empty_slot(struct sim *sim, unsigned slot, unsigned source, unsigned target)
{
    cr_assert(sim_set_slot(sim, target, slot, CLUSTER_SETSLOT_IMPORTING, source, NULL));
    cr_assert(sim_set_slot(sim, source, slot, CLUSTER_SETSLOT_MIGRATING, target, NULL));
    cr_assert(sim_set_slot(sim, target, slot, CLUSTER_SETSLOT_NODE, target, NULL));
    cr_assert(sim_set_slot(sim, source, slot, CLUSTER_SETSLOT_NODE, target, NULL));
}

/* Node 3 replaces node 0 while its sibling, node 6, is down. Then a slot leaves or enters the
 * shard. The node that returns hears from the successor first, and only later from node 1. */
static void return_after_a_move(unsigned node, bool leaves)
{
    struct sim *sim = sim_create_formed(7, 3, 16);
    unsigned successor = 3;
    sim_kill(sim, 6);
    sim_kill(sim, 0);
    cr_assert(sim_run_until(sim, node_leads, &successor, 4 * TIMEOUT));
    sim_run(sim, 1000);
    if (leaves)
        move_empty_slot(sim, 0, successor, 1);
    else
        move_empty_slot(sim, SLOT_COUNT / 2, 1, successor);
    sim_run(sim, 100);
    sim_set_keys(sim, node, 5, true);
    for (unsigned other = 1; other < 6; other++)
        sim_cut(sim, other, node, other != successor);
    sim_start(sim, node);
    sim_cluster(sim, node)->config.allow_replica_migration = false;
    sim_run(sim, SIM_SYNC_TIME / 2);
    cr_expect(sim_has_keys(sim, node, 5), "only a synchronization may replace them");
    sim_heal(sim);
    sim_run(sim, TIMEOUT);
    cr_expect_eq(sim_cluster(sim, node)->myself->primary, sim_node_seen_by(sim, node, successor));
    sim_free(sim);
}

Test(cluster_state_replicas, a_primary_follows_its_successor_although_a_slot_has_moved)
{
    return_after_a_move(0, true);
    return_after_a_move(0, false);
}

Test(cluster_state_replicas, a_replica_follows_the_successor_although_a_slot_has_moved)
{
    return_after_a_move(6, true);
    return_after_a_move(6, false);
}

/* Node 3 is a shard of its own in the nodes.conf of node 6, which hears of the failover from the
 * other primaries first. */
Test(cluster_state_replicas, a_replica_follows_a_successor_that_has_joined_the_shard_in_its_absence)
{
    struct sim *sim = sim_create_formed(7, 3, 16);
    unsigned successor = 3;
    sim_kill(sim, 6);
    sim_kill(sim, 0);
    cr_assert(sim_run_until(sim, node_leads, &successor, 4 * TIMEOUT));
    sim_set_keys(sim, 6, 5, true);
    sim_cut(sim, successor, 6, true);
    sim_start(sim, 6);
    struct cluster_node *seen = sim_node_seen_by(sim, 6, successor);
    node_set_primary(seen, NULL);
    seen->flags = (seen->flags & ~(unsigned)NODE_REPLICA) | NODE_PRIMARY;
    seen->shard_id = seen->id;
    sim_run(sim, 1000);
    cr_assert_eq(sim_cluster(sim, 6)->slots.owner[5], seen);
    cr_assert_neq(sim_cluster(sim, 6)->myself->primary, seen, "it may be another shard");
    sim_heal(sim);
    sim_run(sim, TIMEOUT);
    cr_expect_eq(sim_cluster(sim, 6)->myself->primary, seen);
    sim_free(sim);
}

/* Node 5 misses that node 0 gives a slot away, and then gets a higher epoch than the new owner. */
Test(cluster_state_replicas, a_restarted_primary_does_not_take_back_a_slot_that_it_has_given_away)
{
    struct sim *sim = sim_create_formed(6, 3, 16);
    sim_kill(sim, 5);
    move_empty_slot(sim, 0, 0, 1);
    sim_run(sim, 500);
    move_empty_slot(sim, SLOT_COUNT - 1, 2, 0);
    sim_run(sim, 500);
    sim_kill(sim, 0);
    for (unsigned other = 1; other < 5; other++)
        sim_cut(sim, other, 5, true);
    sim_start(sim, 0);
    sim_start(sim, 5);
    sim_run(sim, 1000);
    cr_expect_eq(sim_cluster(sim, 0)->slots.owner[0], sim_node_seen_by(sim, 0, 1));
    sim_free(sim);
}

static void take_over(struct sim *sim, unsigned node)
{
    cr_assert(
        cluster_failover(sim_cluster(sim, node), CLUSTER_FAILOVER_TAKEOVER, sim_now(sim), NULL));
    sim_apply_effects(sim, node);
    sim_run(sim, 1000);
}

static void move_to_shard_and_take_over(struct sim *sim, unsigned node, unsigned primary)
{
    struct bytes id = bytes_of(cluster_my_id(sim_cluster(sim, primary))->text);
    cr_assert(cluster_replicate(sim_cluster(sim, node), id, sim_now(sim), NULL));
    sim_apply_effects(sim, node);
    sim_run(sim, 2 * SIM_SYNC_TIME);
    take_over(sim, node);
}

/* Other replicas would take it for a copy of their shard. */
Test(cluster_state_replicas, a_replica_does_not_announce_the_offset_of_its_former_shard)
{
    struct sim *sim = sim_create_formed(6, 3, 16);
    struct bytes id = bytes_of(cluster_my_id(sim_cluster(sim, 0))->text);
    sim_run(sim, 2 * SIM_TIMEOUT);
    cr_assert_gt(sim_node_seen_by(sim, 3, 4)->offset, 0);
    cr_assert(cluster_replicate(sim_cluster(sim, 4), id, sim_now(sim), NULL));
    sim_apply_effects(sim, 4);
    while (sim_node_seen_by(sim, 3, 4)->primary != sim_node_seen_by(sim, 3, 0))
        sim_run(sim, 1);
    cr_expect_eq(sim_node_seen_by(sim, 3, 4)->offset, 0);
    sim_free(sim);
}

static bool has_data(struct sim *sim, unsigned node)
{
    const struct cluster_host *host = &sim_cluster(sim, node)->host;
    return host->replication(host->context).has_data;
}

/* Node 6 is a replica of node 0, and hears from it first. */
Test(cluster_state_replicas, a_replica_has_no_data_of_the_shard_that_its_primary_has_moved_to)
{
    struct sim *sim = sim_create_formed(7, 3, 16);
    sim_kill(sim, 6);
    take_over(sim, 3);
    move_to_shard_and_take_over(sim, 0, 1);
    sim_kill(sim, 0);
    sim_start(sim, 0);
    for (unsigned other = 1; other < 6; other++)
        sim_cut(sim, other, 6, true);
    sim_start(sim, 6);
    cr_assert(has_data(sim, 6));
    sim_run(sim, SIM_SYNC_TIME / 2);
    cr_expect_not(has_data(sim, 6));
    sim_free(sim);
}

/* Node 6 hears from its former primary that it is a replica of node 3, whose shard it doesn't know. */
Test(cluster_state_replicas, a_replica_keeps_its_data_if_its_primary_follows_an_unknown_successor)
{
    struct sim *sim = sim_create_formed(7, 3, 16);
    sim_kill(sim, 6);
    take_over(sim, 3);
    sim_set_keys(sim, 6, 5, true);
    sim_cut(sim, 3, 6, true);
    sim_start(sim, 6);
    struct cluster_node *seen = sim_node_seen_by(sim, 6, 3);
    node_set_primary(seen, NULL);
    seen->flags = (seen->flags & ~(unsigned)NODE_REPLICA) | NODE_PRIMARY;
    seen->shard_id = seen->id;
    for (int ms = 0; ms < 2000; ms++) {
        if (ms == 1000)
            sim_heal(sim);
        sim_run(sim, 1);
        cr_assert(has_data(sim, 6), "after %d ms", ms);
    }
    cr_assert(sim_run_until_settled(sim, TIMEOUT), "%s", sim_reason(sim));
    cr_expect_eq(sim_cluster(sim, 6)->myself->primary, seen);
    sim_free(sim);
}

/* Node 3 replaces node 0. Its sibling, node 6, moves to another shard, takes over there, gets a
 * slot of node 0, and fails. Node 0 hears of all that from the other primaries first. */
Test(cluster_state_replicas, a_former_replica_that_leads_another_shard_is_not_the_successor)
{
    for (unsigned slot = 0; slot < 2; slot++) { /* decides which UPDATE comes last */
        struct sim *sim = sim_create_formed(7, 3, 16);
        sim_kill(sim, 0);
        take_over(sim, 3);
        move_to_shard_and_take_over(sim, 6, 1);
        move_empty_slot(sim, slot, 3, 6);
        sim_run(sim, 500);
        sim_kill(sim, 1);
        sim_kill(sim, 4);
        sim_kill(sim, 6);
        sim_cut(sim, 3, 0, true);
        sim_start(sim, 0);
        sim_run(sim, 1000);
        cr_expect_null(sim_cluster(sim, 0)->myself->primary);
        sim_heal(sim);
        sim_run(sim, TIMEOUT);
        cr_expect_eq(sim_cluster(sim, 0)->myself->primary, sim_node_seen_by(sim, 0, 3));
        sim_free(sim);
    }
}

/* Node 0 hears of the failover from node 2, then from node 1, and last from its successor. */
Test(cluster_state_replicas, another_shard_with_the_same_id_is_not_the_successor)
{
    for (unsigned i = 0; i < 4; i++) {
        bool is_known = i % 2 == 1; /* the successor, as a replica */
        bool has_received_slot = i >= 2;
        struct sim *sim = sim_create_formed(4, 3, 16);
        sim_cluster(sim, 1)->myself->shard_id = sim_cluster(sim, 0)->myself->shard_id;
        sim_run(sim, 2 * TIMEOUT);
        sim_kill(sim, 0);
        take_over(sim, 3);
        if (has_received_slot)
            move_empty_slot(sim, 6, 3, 1);
        sim_set_keys(sim, 0, 5, true);
        sim_cut(sim, 1, 0, true);
        sim_cut(sim, 3, 0, true);
        sim_start(sim, 0);
        struct cluster_node *successor = sim_node_seen_by(sim, 0, 3);
        if (!is_known) {
            node_set_primary(successor, NULL);
            successor->flags = (successor->flags & ~(unsigned)NODE_REPLICA) | NODE_PRIMARY;
            successor->shard_id = successor->id;
        }
        sim_run(sim, 500);
        sim_cut(sim, 1, 0, false);
        sim_run(sim, 1500);
        cr_expect_null(sim_cluster(sim, 0)->myself->primary);
        sim_heal(sim);
        sim_run(sim, TIMEOUT);
        cr_expect_eq(sim_cluster(sim, 0)->myself->primary, successor);
        sim_free(sim);
    }
}

/* Node 4 replaces node 1, and then receives a slot of node 0's shard. */
Test(cluster_state_replicas, a_replica_of_another_shard_with_the_same_id_is_not_the_successor)
{
    struct sim *sim = sim_create_formed(6, 3, 16);
    sim_cluster(sim, 1)->myself->shard_id = sim_cluster(sim, 0)->myself->shard_id;
    sim_run(sim, 2 * TIMEOUT);
    sim_kill(sim, 0);
    take_over(sim, 3);
    take_over(sim, 4);
    move_empty_slot(sim, 6, 3, 4);
    sim_run(sim, 500);
    sim_set_keys(sim, 0, 5, true);
    sim_cut(sim, 3, 0, true);
    sim_cut(sim, 4, 0, true);
    sim_start(sim, 0);
    sim_run(sim, 500);
    sim_cut(sim, 4, 0, false);
    sim_run(sim, 1500);
    cr_expect_null(sim_cluster(sim, 0)->myself->primary);
    sim_heal(sim);
    sim_run(sim, TIMEOUT);
    cr_expect_eq(sim_cluster(sim, 0)->myself->primary, sim_node_seen_by(sim, 0, 3));
    sim_free(sim);
}

/* Clients may have deleted them meanwhile, whether or not the new owner is known as a successor. */
Test(cluster_state_replicas, keys_of_slots_that_were_lost_during_a_partition_are_leftovers)
{
    struct sim *sim = sim_create_formed(3, 3, 16);
    sim_set_keys(sim, 0, 5, true);
    sim_run(sim, 2 * TIMEOUT);
    sim_isolate(sim, 0);
    sim_run(sim, 4 * TIMEOUT);
    cr_assert(sim_set_slot(sim, 1, 5, CLUSTER_SETSLOT_IMPORTING, 0, NULL));
    cr_assert(sim_set_slot(sim, 1, 5, CLUSTER_SETSLOT_NODE, 1, NULL));
    sim_heal(sim);
    sim_run(sim, 2 * TIMEOUT);
    cr_assert_eq(sim_cluster(sim, 0)->slots.owner[5], sim_node_seen_by(sim, 0, 1));
    cr_expect(slot_set_has(&sim_cluster(sim, 0)->slots.leftovers, 5));
    sim_free(sim);
}

Test(cluster_state_replicas, keys_of_slots_that_are_given_up_during_a_partition_are_leftovers)
{
    struct sim *sim = sim_create_formed(3, 3, 16);
    sim_run(sim, 2 * TIMEOUT);
    for (unsigned slot = 0; slot < 2; slot++) {
        struct cluster_range range = { slot, slot };
        sim_set_keys(sim, 0, slot, true);
        cr_assert(cluster_del_slots(sim_cluster(sim, 0), &range, 1, sim_now(sim), NULL));
        cr_expect_eq(slot_set_has(&sim_cluster(sim, 0)->slots.leftovers, slot), slot == 1);
        sim_isolate(sim, 0);
        sim_run(sim, 4 * TIMEOUT);
    }
    sim_free(sim);
}

/* Node 2 has only the last slot, and is importing slot 0. */
static void lose_last_slot_while_importing(bool gives_up)
{
    struct sim *sim = sim_create_formed(3, 3, 16);
    for (unsigned slot = 0; slot < SLOT_COUNT - 1; slot++)
        if (sim_cluster(sim, 2)->slots.owner[slot] == sim_cluster(sim, 2)->myself)
            move_empty_slot(sim, slot, 2, 1);
    sim_run(sim, 2 * TIMEOUT);
    cr_assert(sim_set_slot(sim, 2, 0, CLUSTER_SETSLOT_IMPORTING, 0, NULL));
    sim_set_keys(sim, 2, 0, true);
    sim_isolate(sim, 2);
    sim_run(sim, 4 * TIMEOUT);
    cr_assert(sim_set_slot(sim, 1, SLOT_COUNT - 1, CLUSTER_SETSLOT_IMPORTING, 2, NULL));
    cr_assert(sim_set_slot(sim, 1, SLOT_COUNT - 1, CLUSTER_SETSLOT_NODE, 1, NULL));
    struct cluster_range last = { SLOT_COUNT - 1, SLOT_COUNT - 1 };
    if (gives_up)
        cr_assert(cluster_del_slots(sim_cluster(sim, 2), &last, 1, sim_now(sim), NULL));
    sim_heal(sim);
    sim_run(sim, 2 * TIMEOUT);
    cr_expect(slot_set_has(&sim_cluster(sim, 2)->slots.leftovers, 0));
    sim_free(sim);
}

Test(cluster_state_replicas, imported_keys_are_leftovers_if_the_last_slot_was_lost_meanwhile)
{
    lose_last_slot_while_importing(false);
    lose_last_slot_while_importing(true);
}

/* A replica that was in sync may have them from an import that its primary didn't report. */
Test(cluster_state_replicas, keys_in_other_slots_are_leftovers_after_a_takeover_without_a_sync)
{
    enum { OWN = 0, FOREIGN = SLOT_COUNT / 2 };
    for (unsigned restarts = 0; restarts < 2; restarts++) {
        struct sim *sim = sim_create_formed(4, 3, 16);
        sim_kill(sim, 0);
        if (restarts > 0) {
            sim_kill(sim, 3);
            sim_start(sim, 3);
        }
        sim_set_keys(sim, 3, OWN, true);
        sim_set_keys(sim, 3, FOREIGN, true);
        take_over(sim, 3);
        const struct slot_set *leftovers = &sim_cluster(sim, 3)->slots.leftovers;
        cr_expect_eq(slot_set_has(leftovers, FOREIGN), restarts > 0);
        cr_expect_eq(slot_set_count(leftovers), restarts);
        sim_free(sim);
    }
}

/* If the replica has deleted the keys since, those that it has now are from an import. */
Test(cluster_state_replicas,
    keys_of_a_move_that_a_replica_has_missed_are_leftovers_after_its_takeover)
{
    enum { MISSED = 0, RETURNING = 1 };
    struct sim *sim = sim_create_formed(4, 3, 16);
    sim_cut(sim, 0, 3, true);
    for (unsigned slot = MISSED; slot <= RETURNING; slot++) {
        sim_set_keys(sim, 3, slot, slot == MISSED);
        cr_assert(sim_set_slot(sim, 1, slot, CLUSTER_SETSLOT_IMPORTING, 0, NULL));
        cr_assert(sim_set_slot(sim, 1, slot, CLUSTER_SETSLOT_NODE, 1, NULL));
    }
    sim_run(sim, TIMEOUT);
    sim_set_keys(sim, 3, RETURNING, true);
    sim_kill(sim, 0);
    take_over(sim, 3);
    const struct slot_set *leftovers = &sim_cluster(sim, 3)->slots.leftovers;
    cr_expect(slot_set_has(leftovers, MISSED));
    cr_expect_eq(slot_set_count(leftovers), 1);
    sim_free(sim);
}

/* Node 0 hears of the failover from the other primaries, and waits for the shard ID of node 3. */
Test(cluster_state_replicas, a_restart_during_the_wait_for_the_successor_does_no_harm)
{
    struct sim *sim = sim_create_formed(4, 3, 16);
    sim_kill(sim, 0);
    take_over(sim, 3);
    sim_run(sim, 500);
    sim_cut(sim, 3, 0, true);
    sim_start(sim, 0);
    sim_run(sim, 1000);
    cr_assert(!sim_owns_slots(sim, 0) && sim_cluster(sim, 0)->myself->primary == NULL);
    sim_kill(sim, 0);
    sim_heal(sim);
    sim_start(sim, 0);
    sim_run(sim, SIM_TIMEOUT);
    cr_expect_eq(sim_cluster(sim, 0)->myself->primary, sim_node_seen_by(sim, 0, 3));
    sim_free(sim);
}

Test(cluster_state_replicas, a_node_that_has_changed_its_shard_id_is_no_successor)
{
    struct sim *sim = sim_create_formed(4, 3, 16);
    struct cluster_node *node = sim_node_seen_by(sim, 0, 3);
    take_over(sim, 3);
    sim_run(sim, TIMEOUT);
    node->succeeds = true;
    cr_assert_eq(node_role_find_successor(sim_cluster(sim, 0)), node);
    node->shard_id = sim_node_seen_by(sim, 0, 1)->shard_id;
    cr_expect_eq(node_role_find_successor(sim_cluster(sim, 0)), node, "as a replica of Redis 7.0");
    node->had_my_shard = true;
    cr_expect_null(node_role_find_successor(sim_cluster(sim, 0)));

    node->had_my_shard = false;
    node->shard_epoch--; /* only its claim has arrived */
    node->config_epoch_time = sim_now(sim);
    cr_expect_eq(
        node_role_find_successor(sim_cluster(sim, 0)), node, "a running node doesn't wait");
    node->knows_shards = false;
    node->current_epoch = 0;
    cr_expect_null(node_role_find_successor(sim_cluster(sim, 0)));
    node->config_epoch_time -= SIM_TIMEOUT + 1000;
    cr_expect_eq(node_role_find_successor(sim_cluster(sim, 0)), node);
    sim_free(sim);
}

Test(cluster_state_replicas, replicas_with_old_data_or_no_failover_are_not_elected)
{
    for (unsigned round = 0; round < 2; round++) {
        struct sim *sim = sim_create_formed(6, 3, 17);
        struct cluster_config config = sim_cluster(sim, 3)->config;
        if (round == 0)
            config.replica_no_failover = true;
        else
            config.replica_validity_factor = 1;
        config.replica_ping_period = 1000;
        cluster_configure(sim_cluster(sim, 3), &config, sim_now(sim));
        sim_apply_effects(sim, 3);
        if (round == 1) { /* its data is too old */
            sim_kill(sim, 3);
            sim_start(sim, 3); /* it has not been in sync since its start */
            cluster_configure(sim_cluster(sim, 3), &config, sim_now(sim));
            sim_run(sim, 300);
        }
        sim_kill(sim, 0);
        sim_run(sim, 4 * TIMEOUT);
        cr_assert_not(sim_owns_slots(sim, 3), "round %u", round);
        sim_free(sim);
    }
}

/* Each second a node pings one other; four times in a node timeout a primary asks the other ones
 * for its lease; and a node that has been silent for half of the node timeout is pinged, too. */
Test(cluster_state_replicas, nodes_of_a_quiet_cluster_send_few_messages)
{
    enum { NODES = 12, PRIMARIES = 6, TIMEOUTS = 20 };
    struct sim *sim = sim_create_formed(NODES, PRIMARIES, 31);
    const struct cluster *cluster = sim_cluster(sim, 0);
    sim_run(sim, 5 * TIMEOUT);
    uint64_t before = cluster->sent[MESSAGE_PING];
    sim_run(sim, TIMEOUTS * TIMEOUT);
    uint64_t sent = cluster->sent[MESSAGE_PING] - before;
    uint64_t most = TIMEOUTS * (TIMEOUT / 1000 + 4 * (PRIMARIES - 1) + 2 * (NODES - PRIMARIES));
    cr_expect_leq(sent, most, "%" PRIu64 " pings, not at most %" PRIu64, sent, most);
    sim_free(sim);
}
