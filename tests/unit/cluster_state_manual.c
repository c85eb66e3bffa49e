/* Manual failovers on small simulated clusters: each test shows one rule. */
#include "tests/unit/cluster_state.h"

#include "tests/support/choice.h"
#include "tests/support/wait.h"
#include <criterion/criterion.h>
#include <inttypes.h>

static bool has_manual_failover(const struct cluster *cluster)
{
    return cluster->manual_failover.deadline != 0;
}

static void fail_over(struct sim *sim, unsigned node, enum cluster_failover how)
{
    struct error error = { "" };
    cr_assert(
        cluster_failover(sim_cluster(sim, node), how, sim_now(sim), &error), "%s", error.text);
    sim_apply_effects(sim, node);
}

static bool all_ok_and_covered(struct sim *sim, unsigned nodes)
{
    for (unsigned i = 0; i < nodes; i++)
        if (!cluster_is_ok(sim_cluster(sim, i)) ||
            sim_cluster(sim, i)->slots.assigned != SLOT_COUNT)
            return false;
    return true;
}

Test(cluster_state_manual, a_manual_failover_loses_and_refuses_no_write)
{
    for (uint64_t seed = (uint64_t)test_amount(20, 5); seed > 0; seed--) {
        struct sim *sim = sim_create_formed(6, 3, seed);
        uint64_t stopped_at = 0;
        fail_over(sim, 3, CLUSTER_FAILOVER_PLAIN);
        for (int64_t end = sim_now(sim) + 2000; !sim_owns_slots(sim, 3) && sim_now(sim) < end;) {
            sim_run(sim, 1);
            if (sim_writes_are_paused(sim, 0) && stopped_at == 0)
                stopped_at = sim_offset(sim, 0);
            cr_assert(all_ok_and_covered(sim, 6), "seed %" PRIu64, seed);
        }
        cr_assert(sim_owns_slots(sim, 3), "seed %" PRIu64, seed);
        cr_assert_neq(stopped_at, 0);
        cr_assert_geq(sim_offset(sim, 3), stopped_at, "seed %" PRIu64, seed);
        for (unsigned i = 0; i < 300; i++) {
            sim_run(sim, 1);
            cr_assert(all_ok_and_covered(sim, 6), "seed %" PRIu64 ", afterwards", seed);
        }
        cr_assert(sim_is_settled(sim), "seed %" PRIu64 ": %s", seed, sim_reason(sim));
        cr_assert_eq(sim_node_seen_by(sim, 1, 0)->primary, sim_node_seen_by(sim, 1, 3));
        cr_assert_not(sim_writes_are_paused(sim, 0));
        sim_free(sim);
    }
}

/* The replica would be elected without the new slot, and the shard would have two primaries. */
Test(cluster_state_manual, a_primary_takes_no_slot_during_a_manual_failover)
{
    enum { SLOT = SLOT_COUNT - 1, UNOWNED = SLOT - 1 };
    struct sim *sim = sim_create_formed(6, 3, 18);
    struct cluster *primary = sim_cluster(sim, 0);
    struct cluster_range range = { UNOWNED, UNOWNED };
    struct error error = { "" };
    cr_assert(sim_set_slot(sim, 0, SLOT, CLUSTER_SETSLOT_IMPORTING, 2, &error));
    fail_over(sim, 3, CLUSTER_FAILOVER_PLAIN);
    for (unsigned i = 0; i < 1000 && !sim_writes_are_paused(sim, 0); i++)
        sim_run(sim, 1);
    cr_expect_not(sim_set_slot(sim, 0, SLOT, CLUSTER_SETSLOT_NODE, 0, &error));
    cr_expect_str_empty(error.text, "the command waits");
    cr_assert(cluster_del_slots(primary, &range, 1, sim_now(sim), &error));
    cr_expect_not(cluster_add_slots(primary, &range, 1, sim_now(sim), &error));
    cr_assert(sim_run_until(sim, old_primary_follows, NULL, 1000));
    sim_free(sim);
}

/* The old primary stops before it has announced its new role. */
Test(cluster_state_manual, a_move_continues_with_the_successor_of_a_target_that_has_stopped)
{
    enum { SLOT = SLOT_COUNT - 1 };
    struct sim *sim = sim_create_formed(6, 3, 18);
    struct error error = { "" };
    cr_assert(sim_set_slot(sim, 0, SLOT, CLUSTER_SETSLOT_IMPORTING, 2, &error));
    cr_assert(sim_set_slot(sim, 2, SLOT, CLUSTER_SETSLOT_MIGRATING, 0, &error));
    fail_over(sim, 3, CLUSTER_FAILOVER_PLAIN);
    for (unsigned i = 0; i < 1000 && !sim_owns_slots(sim, 3); i++)
        sim_run(sim, 1);
    sim_kill(sim, 0);
    sim_run(sim, 2000);
    cr_expect_eq(sim_cluster(sim, 2)->slots.migrating_to[SLOT], sim_node_seen_by(sim, 2, 3));
    sim_free(sim);
}

/* Clients have written to the slot at the successor, so the old primary's keys are outdated. */
Test(cluster_state_manual, the_successor_takes_a_slot_that_its_primary_took_without_announcing_it)
{
    enum { SLOT = SLOT_COUNT - 1 };
    struct sim *sim = sim_create_formed(6, 3, 18);
    struct error error = { "" };
    unsigned replica = 3;
    cr_assert(sim_set_slot(sim, 0, SLOT, CLUSTER_SETSLOT_IMPORTING, 2, &error));
    cr_assert(sim_set_slot(sim, 2, SLOT, CLUSTER_SETSLOT_MIGRATING, 0, &error));
    sim_run(sim, 100);
    sim_isolate(sim, 0);
    cr_assert(sim_set_slot(sim, 0, SLOT, CLUSTER_SETSLOT_NODE, 0, &error));
    sim_run(sim, 100);
    sim_cut_power(sim, 0);
    cr_assert(sim_run_until(sim, node_leads, &replica, 4 * SIM_TIMEOUT));
    sim_heal(sim);
    sim_start(sim, 0);
    sim_run(sim, 2 * SIM_TIMEOUT);
    cr_expect_eq(sim_cluster(sim, 1)->slots.owner[SLOT], sim_node_seen_by(sim, 1, 3));
    cr_expect(old_primary_follows(sim, NULL));
    sim_free(sim);
}

/* The old primary takes over again before it has told the others that it is a replica now. */
Test(cluster_state_manual, a_manual_failover_can_follow_another_at_once)
{
    for (int64_t wait = 0; wait <= 200; wait += 50) {
        struct sim *sim = sim_create_formed(6, 3, 18);
        unsigned first = 3, second = 0;
        fail_over(sim, 3, CLUSTER_FAILOVER_PLAIN);
        cr_assert(sim_run_until(sim, node_leads, &first, 1000));
        cr_assert(sim_run_until(sim, old_primary_follows, NULL, 1000));
        sim_run(sim, wait);
        fail_over(sim, 0, CLUSTER_FAILOVER_PLAIN);
        cr_assert(sim_run_until(sim, node_leads, &second, 2 * SIM_SYNC_TIME),
            "%" PRId64 " ms after the first", wait);
        sim_free(sim);
    }
}

Test(cluster_state_manual, a_manual_failover_goes_on_with_a_primary_that_was_restarted)
{
    struct sim *sim = sim_create_formed(6, 3, 19);
    unsigned replica = 3;
    sim_run(sim, 2000);
    fail_over(sim, 3, CLUSTER_FAILOVER_PLAIN);
    sim_kill(sim, 0);
    sim_start(sim, 0);
    cr_assert(sim_run_until(sim, node_leads, &replica, 2000));
    sim_free(sim);
}

/* Writes in between would be lost: the replica may have the offset from before them. */
Test(cluster_state_manual, writes_stay_paused_when_a_manual_failover_is_requested_again)
{
    struct sim *sim = sim_create_formed(7, 3, 20);
    struct cluster *primary = sim_cluster(sim, 0);
    struct cluster_effect effect;
    manual_failover_requested(primary, sim_node_seen_by(sim, 0, 3));
    sim_apply_effects(sim, 0);
    sim_run(sim, 5);
    cr_assert(sim_writes_are_paused(sim, 0));
    manual_failover_requested(primary, sim_node_seen_by(sim, 0, 3));
    manual_failover_requested(primary, sim_node_seen_by(sim, 0, 6)); /* by the other replica */
    while (cluster_next_effect(primary, &effect))
        cr_assert_neq(effect.kind, CLUSTER_EFFECT_UNPAUSE);
    sim_free(sim);
}

/* The first candidate is stopped with the votes on their way, or just after it has counted them. */
Test(cluster_state_manual, a_stalled_candidate_takes_no_write_after_another_has_been_elected)
{
    for (int has_won = 0; has_won <= 1; has_won++) {
        struct sim *sim = sim_create_formed(7, 3, 20);
        unsigned first = 3, second = 6;
        sim_run(sim, 2000);
        fail_over(sim, first, CLUSTER_FAILOVER_PLAIN);
        while (sim_node_seen_by(sim, 1, first)->granted_epoch == 0 ||
               sim_node_seen_by(sim, 2, first)->granted_epoch == 0)
            sim_run(sim, 1);
        for (unsigned other = 0; other < 7; other++)
            sim_cut(sim, first, other, true);
        cr_assert_not(sim_owns_slots(sim, first));
        cr_assert(!has_won || sim_run_until(sim, node_leads, &first, 100));
        sim_pause(sim, first);
        sim_cut(sim, second, first, true);
        fail_over(sim, second, CLUSTER_FAILOVER_PLAIN);
        cr_assert(sim_run_until(sim, node_leads, &second, 2000));
        sim_resume(sim, first);
        sim_run(sim, 500);
        sim_heal(sim);
        cr_assert(sim_run_until_settled(sim, 30000), "%s", sim_reason(sim));
        cr_expect_eq(sim_doubled(sim), 0, "has_won: %d", has_won);
        sim_free(sim);
    }
}

/* A replica that can't save nodes.conf declines. */
Test(cluster_state_manual, shutdown_failover_asks_the_next_replica_if_one_declines)
{
    for (unsigned declines = 3; declines <= 6; declines += 3) {
        struct sim *sim = sim_create_formed(7, 3, 20);
        sim_run(sim, 2000);
        sim_set_disk(sim, declines, SIM_DISK_READ_ONLY);
        for (int64_t ms = 0; ms < CLUSTER_FAILOVER_TIMEOUT && sim_owns_slots(sim, 0); ms += 100) {
            cr_assert(cluster_hand_over(sim_cluster(sim, 0), sim_now(sim)));
            sim_apply_effects(sim, 0);
            sim_run(sim, 100);
        }
        cr_expect(sim_owns_slots(sim, declines == 3 ? 6 : 3));
        sim_free(sim);
    }
}

Test(cluster_state_manual, a_manual_failover_that_cannot_succeed_ends_after_its_timeout)
{
    struct sim *sim = sim_create_formed(6, 3, 8);
    sim_cut(
        sim, 0, 3, true); /* the primary gets MFSTART, but the replica does not get the offset */
    fail_over(sim, 3, CLUSTER_FAILOVER_PLAIN);
    sim_run(sim, 1000);
    cr_assert(sim_writes_are_paused(sim, 0));
    cr_assert(has_manual_failover(sim_cluster(sim, 3)));
    sim_run(sim, 4500);
    cr_assert_not(has_manual_failover(sim_cluster(sim, 3)));
    cr_assert_not(has_manual_failover(sim_cluster(sim, 0)));
    cr_assert_not(sim_writes_are_paused(sim, 0), "the pause must end with it");
    cr_assert(sim_owns_slots(sim, 0));
    sim_free(sim);
}

Test(cluster_state_manual, a_later_failure_does_not_continue_an_abandoned_election)
{
    struct sim *sim = sim_create(&(struct sim_options){ .seed = 1,
        .nodes = 9,
        .primaries = 3,
        .node_timeout = 15000,
        .delay_max = 5,
        .migration_barrier = 2 });
    unsigned best = 3, outdated = 6;
    sim_form(sim);
    sim_cut(sim, outdated, 1, true);
    sim_cut(sim, outdated, 2, true);
    fail_over(sim, outdated, CLUSTER_FAILOVER_FORCE);
    sim_run(sim, CLUSTER_FAILOVER_TIMEOUT + 500);
    cr_assert(sim_owns_slots(sim, 0));
    cr_assert_not(sim_cluster(sim, outdated)->election.requested);
    sim_isolate(sim, outdated);
    sim_run(sim, 500);
    sim_kill(sim, 0);
    sim_heal(sim);
    cr_assert(sim_offset(sim, outdated) < sim_offset(sim, best));
    cr_assert(sim_run_until(sim, node_leads, &best, 60000));
    sim_free(sim);
}

Test(cluster_state_manual, force_needs_no_primary_and_takeover_no_other_node)
{
    struct sim *sim = sim_create_formed(6, 3, 9);
    unsigned replica = 3;
    sim_pause(sim, 0);
    fail_over(sim, 3, CLUSTER_FAILOVER_FORCE);
    cr_assert(sim_run_until(sim, node_leads, &replica, 1000));
    sim_resume(sim, 0);
    cr_assert(sim_run_until_settled(sim, 20000), "%s", sim_reason(sim));
    for (unsigned i = 0; i < 6; i++)
        if (i != 4)
            sim_pause(sim, i);
    fail_over(sim, 4, CLUSTER_FAILOVER_TAKEOVER);
    cr_assert(sim_owns_slots(sim, 4), "it must not wait for other nodes");
    for (unsigned i = 0; i < 6; i++)
        sim_resume(sim, i);
    cr_assert(sim_run_until_settled(sim, 60000), "%s", sim_reason(sim));
    cr_assert(sim_owns_slots(sim, 4));
    sim_free(sim);
}

static bool all_follow_3(struct sim *sim, void *context)
{
    (void)context;
    for (unsigned i = 1; i < 6; i++) {
        const struct cluster *cluster = sim_cluster(sim, i);
        if (!node_id_equal(&cluster->slots.owner[0]->id, cluster_my_id(sim_cluster(sim, 3))))
            return false;
    }
    return true;
}

/* Primary and replica have the same config epoch, which both took without a vote. The primary is
 * killed before they hear of each other's. */
Test(cluster_state_manual, takeover_takes_a_new_epoch_although_the_replica_has_a_high_one)
{
    struct sim *sim = sim_create_formed(6, 3, 10);
    struct cluster *replica = sim_cluster(sim, 3);
    sim_cut(sim, 0, 3, true);
    replica->myself->config_epoch = replica->current_epoch;
    sim_cluster(sim, 0)->myself->config_epoch = replica->current_epoch;
    sim_run(sim, SIM_TIMEOUT);
    sim_kill(sim, 0);
    fail_over(sim, 3, CLUSTER_FAILOVER_TAKEOVER);
    cr_assert(sim_run_until(sim, all_follow_3, NULL, 1000));
    sim_free(sim);
}

/* The replica is cut off from all others, and so it takes the same epoch that its primary has
 * taken. */
Test(cluster_state_manual, takeover_wins_against_a_dead_primary_with_the_same_epoch)
{
    struct sim *sim = sim_create_formed(6, 3, 11);
    uint64_t epoch;
    sim_isolate(sim, 3);
    cr_assert(cluster_bump_epoch(sim_cluster(sim, 0), sim_now(sim), &epoch));
    sim_apply_effects(sim, 0);
    sim_run(sim, SIM_TIMEOUT);
    sim_kill(sim, 0);
    fail_over(sim, 3, CLUSTER_FAILOVER_TAKEOVER);
    cr_assert_eq(sim_cluster(sim, 3)->myself->config_epoch, epoch);
    sim_heal(sim);
    cr_assert(sim_run_until(sim, all_follow_3, NULL, 2 * SIM_TIMEOUT));
    cr_assert(sim_owns_slots(sim, 3));
    sim_free(sim);
}

/* Nothing changes after the takeover, so only time can end the delay. */
Test(cluster_state_manual, a_primary_that_fails_back_just_after_its_start_sends_snapshots)
{
    struct sim *sim = sim_create_formed(9, 3, 12);
    sim_kill(sim, 0);
    sim_run(sim, 3 * SIM_TIMEOUT);
    sim_start(sim, 0);
    sim_run(sim, 200);
    fail_over(sim, 0, CLUSTER_FAILOVER_TAKEOVER);
    sim_run(sim, 1000);
    cr_assert(sim_owns_slots(sim, 0));
    cr_expect_not(sim_cluster(sim, 0)->health.delays_syncs);
    sim_free(sim);
}

Test(cluster_state_manual, the_winner_waits_briefly_for_a_redis_target)
{
    struct sim *sim = sim_create(&(struct sim_options){ .nodes = 6,
        .primaries = 3,
        .seed = 18,
        .node_timeout = SIM_TIMEOUT,
        .delay_max = 5,
        .redis = 1 << 1 });
    struct error error = { "" };
    unsigned replica = 3;
    sim_form(sim);
    cr_assert(sim_set_slot(sim, 1, 0, CLUSTER_SETSLOT_IMPORTING, 0, &error));
    cr_assert(sim_set_slot(sim, 0, 0, CLUSTER_SETSLOT_MIGRATING, 1, &error));
    sim_run(sim, 100);
    sim_pause(sim, 1);
    fail_over(sim, replica, CLUSTER_FAILOVER_PLAIN);
    sim_run(sim, 600);
    cr_expect_eq(sim_cluster(sim, replica)->election.votes, 2);
    cr_expect_not(sim_owns_slots(sim, replica));
    cr_expect(sim_run_until(sim, node_leads, &replica, 1200), "the wait has a limit");
    sim_free(sim);
}
