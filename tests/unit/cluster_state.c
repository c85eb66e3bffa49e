/* Failures and elections on small simulated clusters: each test shows one rule. Random faults are
 * in cluster_simulation.c. */
#include "tests/unit/cluster_state.h"

#include "server/cluster/crash_detection.h"
#include "server/cluster/outgoing.h"
#include "tests/support/choice.h"
#include "tests/support/wait.h"

#include <criterion/criterion.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

static bool all_see_failed(struct sim *sim, void *context)
{
    unsigned failed = *(const unsigned *)context;
    struct cluster_node *node;
    struct node_id id;
    for (unsigned i = 0; i < 6; i++) {
        if (i == failed || !sim_runs(sim, i))
            continue;
        /* sim_node_seen_by cannot be used: the failed node may not run. */
        const struct cluster *cluster = sim_cluster(sim, i);
        for (size_t n = 0; n < cluster->nodes.count; n++) {
            node = cluster->nodes.items[n];
            id = node->id;
            if (sim_index(sim, &id) == failed && !node_is_failed(node))
                return false;
        }
    }
    return true;
}

Test(cluster_state, a_killed_primary_is_replaced_within_a_second, SHORTENED_TEST)
{
    int64_t longest = 0;
    for (uint64_t seed = (uint64_t)test_amount(40, 5); seed > 0; seed--) {
        struct sim *sim = sim_create_formed(6, 3, seed);
        unsigned replica = 3;
        sim_run(sim, (int64_t)(seed * 37 % 1000));
        int64_t start = sim_now(sim);
        sim_kill(sim, 0);
        cr_assert(sim_run_until(sim, node_leads, &replica, TIMEOUT), "seed %" PRIu64, seed);
        int64_t took = sim_now(sim) - start;
        longest = took > longest ? took : longest;
        cr_assert_lt(took, 1000, "seed %" PRIu64 ": it took %" PRId64 " ms", seed, took);
        cr_assert_geq(took, 300,
            "seed %" PRIu64 ": after %" PRId64 " ms it may have been a restart", seed, took);
        sim_start(sim, 0);
        cr_assert(sim_run_until_settled(sim, 30000), "seed %" PRIu64 ": %s", seed, sim_reason(sim));
        cr_assert_not(cluster_is_primary(sim_cluster(sim, 0)), "it comes back as a replica");
        sim_free(sim);
    }
    fprintf(stderr, "the longest took %" PRId64 " ms\n", longest);
}

/* On a busy host, the listener of a dead process may be closed well after its links. */
Test(cluster_state, a_crash_is_detected_although_the_listener_was_closed_last)
{
    struct sim *sim = sim_create_formed(6, 3, 1);
    struct cluster_node *seen[6];
    unsigned replica = 3;
    for (unsigned i = 1; i < 6; i++)
        seen[i] = sim_node_seen_by(sim, i, 0);
    sim_kill(sim, 0);
    sim_run(sim, 100);
    for (unsigned i = 1; i < 6; i++)
        crash_detection_link_up(seen[i]);
    cr_expect(sim_run_until(sim, node_leads, &replica, 1000));
    sim_free(sim);
}

/* The replica has restarted without its data, and has the same offset as an idle primary. */
Test(cluster_state, a_crash_is_not_detected_early_for_a_replica_without_data)
{
    struct sim *sim = sim_create_formed(6, 3, 1);
    sim_kill(sim, 3);
    sim_lose_data(sim, 3);
    sim_kill(sim, 0);
    sim_start(sim, 3);
    sim_run(sim, TIMEOUT / 2);
    cr_expect_not(all_see_failed(sim, &(unsigned){}));
    sim_run(sim, 4 * TIMEOUT);
    cr_expect_not(sim_owns_slots(sim, 3));
    sim_free(sim);
}

Test(cluster_state, one_of_two_replicas_replaces_a_killed_primary_at_once, SHORTENED_TEST)
{
    for (uint64_t seed = (uint64_t)test_amount(20, 5); seed > 0; seed--) {
        struct sim *sim = sim_create_formed(9, 3, seed);
        int64_t start = sim_now(sim);
        sim_kill(sim, 0);
        while (!sim_owns_slots(sim, 3) && !sim_owns_slots(sim, 6) && sim_now(sim) - start < 1500)
            sim_run(sim, 10);
        cr_assert_lt(sim_now(sim) - start, 1500, "seed %" PRIu64, seed);
        cr_assert_neq(sim_owns_slots(sim, 3), sim_owns_slots(sim, 6), "seed %" PRIu64, seed);
        sim_start(sim, 0);
        cr_assert(sim_run_until_settled(sim, 30000), "seed %" PRIu64 ": %s", seed, sim_reason(sim));
        sim_free(sim);
    }
}

static void expect_full_timeout(void (*silence)(struct sim *sim, unsigned node), uint64_t seed)
{
    struct sim *sim = sim_create_formed(6, 3, seed);
    unsigned replica = 3;
    int64_t start = sim_now(sim);
    silence(sim, 0);
    cr_assert(sim_run_until(sim, node_leads, &replica, 4 * TIMEOUT), "seed %" PRIu64, seed);
    int64_t took = sim_now(sim) - start;
    cr_assert_geq(took, TIMEOUT, "seed %" PRIu64 ": after %" PRId64 " ms", seed, took);
    cr_assert_leq(took, 2 * TIMEOUT + 1500, "seed %" PRIu64 ": after %" PRId64 " ms", seed, took);
    sim_free(sim);
}

Test(cluster_state, a_silent_primary_is_replaced_after_the_node_timeout)
{
    for (uint64_t seed = (uint64_t)test_amount(5, 2); seed > 0; seed--) {
        expect_full_timeout(sim_pause, seed);
        expect_full_timeout(sim_isolate, seed);
        expect_full_timeout(sim_cut_power, seed);
    }
}

Test(cluster_state, a_replica_that_has_more_writes_to_apply_waits_for_a_node_timeout)
{
    for (unsigned round = 0; round < 2; round++) {
        struct sim *sim = sim_create_formed(6, 3, 30);
        unsigned replica = 3;
        sim_hold_back(sim, replica, true);
        sim_isolate(sim, 0);
        cr_assert_not(sim_run_until(sim, node_leads, &replica, 2 * TIMEOUT));
        if (round == 0) { /* it has applied them */
            sim_hold_back(sim, replica, false);
            cr_assert(sim_run_until(sim, node_leads, &replica, 300));
        }
        cr_assert(
            sim_run_until(sim, node_leads, &replica, TIMEOUT), "nothing else would replace it");
        sim_free(sim);
    }
}

Test(cluster_state, a_replica_that_is_shutting_down_leaves_the_election_to_its_sibling)
{
    for (unsigned sibling = 3; sibling <= 6; sibling += 3) {
        struct sim *sim = sim_create_formed(9, 3, 30);
        sim_begin_shutdown(sim, 9 - sibling);
        sim_kill(sim, 0);
        cr_expect(sim_run_until(sim, node_leads, &sibling, 4 * TIMEOUT));
        sim_free(sim);
    }
}

Test(cluster_state, a_primary_that_restarts_fast_is_not_replaced)
{
    for (uint64_t seed = (uint64_t)test_amount(10, 2); seed > 0; seed--) {
        struct sim *sim = sim_create_formed(6, 3, seed);
        sim_kill(sim, 0);
        sim_run(sim, 250);
        sim_start(sim, 0);
        cr_assert(sim_run_until_settled(sim, 10000), "%s", sim_reason(sim));
        cr_assert(sim_owns_slots(sim, 0), "seed %" PRIu64, seed);
        cr_assert_not(sim_owns_slots(sim, 3), "seed %" PRIu64, seed);
        sim_free(sim);
    }
}

Test(cluster_state, a_killed_primary_without_a_replica_does_not_fail_early)
{
    struct sim *sim = sim_create_formed(4, 3, 1); /* node 3 is a replica of node 0 */
    sim_kill(sim, 1);
    sim_run(sim, 3000);
    for (unsigned i = 0; i < 4; i++)
        if (i != 1)
            cr_assert(cluster_is_ok(sim_cluster(sim, i)), "node %u", i);
    sim_start(sim, 1);
    cr_assert(sim_run_until_settled(sim, 10000), "%s", sim_reason(sim));
    sim_free(sim);
}

Test(cluster_state, nodes_that_start_one_by_one_keep_their_roles)
{
    struct sim *sim = sim_create_formed(6, 3, 2);
    for (unsigned i = 0; i < 6; i++)
        sim_kill(sim, i);
    sim_run(sim, 1000);
    for (unsigned i = 6; i-- > 0;) {
        sim_start(sim, i);
        sim_run(sim, 700);
    }
    cr_assert(sim_run_until_settled(sim, 20000), "%s", sim_reason(sim));
    for (unsigned i = 0; i < 6; i++)
        cr_assert_eq(sim_owns_slots(sim, i), i < 3, "node %u", i);
    sim_free(sim);
}

/* The primary runs, but a firewall resets all connections to it. That must not count as a crash. */
Test(cluster_state, a_primary_behind_a_firewall_is_replaced_after_the_node_timeout)
{
    for (uint64_t seed = (uint64_t)test_amount(10, 2); seed > 0; seed--) {
        struct sim *sim = sim_create_formed(6, 3, seed);
        unsigned replica = 3;
        int64_t start = sim_now(sim);
        sim_drop_connects(sim, 0, true);
        sim_refuse(sim, 0, true);
        cr_assert(sim_run_until(sim, node_leads, &replica, 4 * TIMEOUT));
        cr_assert_geq(sim_now(sim) - start, TIMEOUT);
        cr_assert_not(sim_takes_writes(sim, 0));
        sim_drop_connects(sim, 0, false);
        cr_assert(sim_run_until(sim, old_primary_follows, NULL, 3000),
            "it learns of its successor over its own connections");
        sim_refuse(sim, 0, false);
        cr_assert(sim_run_until_settled(sim, 30000), "%s", sim_reason(sim));
        cr_assert_eq(sim_doubled(sim), 0, "seed %" PRIu64, seed);
        sim_free(sim);
    }
}

/* Its own connections to the others work. */
Test(cluster_state, a_primary_that_only_refuses_connections_is_not_replaced)
{
    struct sim *sim = sim_create_formed(6, 3, 12);
    sim_refuse(sim, 0, true);
    for (int64_t end = sim_now(sim) + 4 * TIMEOUT; sim_now(sim) < end;) {
        sim_run(sim, 100);
        cr_assert(sim_takes_writes(sim, 0));
    }
    sim_free(sim);
}

/* The others get its messages again, but cannot connect to it to find out whether it works. So it
 * stays failed. */
Test(cluster_state, a_failed_primary_that_refuses_connections_is_replaced_without_delay,
    SHORTENED_TEST)
{
    for (uint64_t seed = (uint64_t)test_amount(40, 2); seed > 0; seed--) {
        struct sim *sim = sim_create_formed(6, 3, seed);
        unsigned failed = 0, replica = 3;
        sim_isolate(sim, 0);
        cr_assert(sim_run_until(sim, all_see_failed, &failed, 3 * TIMEOUT));
        sim_refuse(sim, 0, true);
        sim_heal(sim);
        cr_assert(sim_run_until(sim, node_leads, &replica, 1500), "seed %" PRIu64, seed);
        sim_refuse(sim, 0, false);
        cr_assert(sim_run_until_settled(sim, 30000), "%s", sim_reason(sim));
        cr_assert_eq(sim_doubled(sim), 0, "seed %" PRIu64, seed);
        sim_free(sim);
    }
}

static bool somebody_is_down(struct sim *sim, void *context)
{
    (void)context;
    return !cluster_is_ok(sim_cluster(sim, 0)) || !cluster_is_ok(sim_cluster(sim, 1));
}

/* Their host was suspended while answers were on their way. Of two primaries both are needed, so
 * one that suspects the other would refuse its clients. */
Test(cluster_state, nodes_that_stood_still_together_suspect_nobody)
{
    struct sim *sim = sim_create(&(struct sim_options){
        .seed = 1, .nodes = 2, .primaries = 2, .node_timeout = TIMEOUT, .delay_max = 200 });
    sim_form(sim);
    for (int round = 0; round < 100; round++) {
        sim_run(sim, 1000 + (int64_t)sim_random(sim, 1000));
        for (unsigned i = 0; i < 2; i++)
            sim_pause(sim, i);
        sim_run(sim, 2 * TIMEOUT);
        for (unsigned i = 0; i < 2; i++)
            sim_resume(sim, i);
        cr_assert_not(sim_run_until(sim, somebody_is_down, NULL, 500), "round %d", round);
    }
    sim_free(sim);
}

/* SIGSTOP, or a host that was suspended: for the process, time has passed in which it did
 * nothing. */
Test(cluster_state, a_resumed_primary_accepts_no_write_before_a_majority_has_answered)
{
    for (uint64_t seed = (uint64_t)test_amount(10, 2); seed > 0; seed--) {
        struct sim *sim = sim_create_formed(6, 3, seed);
        unsigned replica = 3;
        sim_pause(sim, 0);
        cr_assert(sim_run_until(sim, node_leads, &replica, 4 * TIMEOUT));
        sim_resume(sim, 0);
        cr_assert_not(sim_takes_writes(sim, 0), "requests wait from the first moment on");
        cr_assert(sim_run_until_settled(sim, 30000), "%s", sim_reason(sim));
        cr_assert_eq(sim_doubled(sim), 0, "seed %" PRIu64, seed);
        sim_free(sim);
    }
}

static bool all_take_writes(struct sim *sim, void *context)
{
    (void)context;
    for (unsigned i = 0; i < 3; i++)
        if (!sim_takes_writes(sim, i))
            return false;
    return true;
}

Test(cluster_state, a_resumed_primary_without_a_successor_accepts_writes_at_once)
{
    struct sim *sim = sim_create_formed(3, 3, 13);
    sim_pause(sim, 0);
    sim_run(sim, 3 * TIMEOUT);
    sim_resume(sim, 0);
    cr_assert_not(sim_takes_writes(sim, 0));
    cr_assert(sim_run_until(sim, all_take_writes, NULL, 1000));
    sim_free(sim);
}

/* Node 1 reports node 0 as failed, although it runs and can be reached. */
Test(cluster_state, a_primary_reported_as_failed_accepts_no_write_before_the_others_answer)
{
    struct sim *sim = sim_create_formed(6, 3, 18);
    outgoing_fail(sim_cluster(sim, 1), sim_node_seen_by(sim, 1, 0), NULL);
    sim_apply_effects(sim, 1);
    int64_t start = sim_now(sim);
    while (sim_takes_writes(sim, 0) && sim_now(sim) - start < 20)
        sim_run(sim, 1);
    cr_assert_not(sim_takes_writes(sim, 0));
    cr_assert(sim_run_until(sim, all_take_writes, NULL, 200));
    cr_assert(sim_run_until_settled(sim, 1000), "%s", sim_reason(sim));
    cr_assert(sim_owns_slots(sim, 0));
    sim_free(sim);
}

/* Node 0 counts as failed, has not been replaced, and now it starts again. */
static void expect_back_within_a_second(struct sim *sim, const char *why)
{
    unsigned failed = 0;
    cr_assert(sim_run_until(sim, all_see_failed, &failed, 3 * TIMEOUT), "%s", why);
    sim_run(sim, 700);
    sim_start(sim, 0);
    cr_assert(sim_run_until(sim, all_take_writes, NULL, 1000), "%s", why);
    sim_free(sim);
}

Test(cluster_state, a_failed_primary_without_a_successor_is_back_within_a_second)
{
    struct sim *sim = sim_create_formed(6, 3, 14);
    struct cluster_config config = sim_cluster(sim, 3)->config;
    config.replica_no_failover = true;
    cluster_configure(sim_cluster(sim, 3), &config, sim_now(sim));
    sim_apply_effects(sim, 3);
    sim_run(sim, TIMEOUT);
    sim_kill(sim, 0);
    expect_back_within_a_second(sim, "the replica must not take over");

    sim = sim_create_formed(6, 3, 15);
    sim_kill(sim, 0);
    sim_kill(sim, 3);
    expect_back_within_a_second(sim, "both nodes of the shard were dead");
}

/* No failover has to wait for the timeouts of the one before. In Redis it does. */
Test(cluster_state, a_shard_can_fail_over_many_times_in_a_row)
{
    struct sim *sim = sim_create_formed(6, 3, 16);
    unsigned primary = 0, replica = 3;
    for (int i = 0; i < 6; i++) {
        sim_kill(sim, primary);
        cr_assert(sim_run_until(sim, node_leads, &replica, 1500), "failover %d", i + 1);
        sim_start(sim, primary);
        cr_assert(sim_run_until_settled(sim, 3000), "%s", sim_reason(sim));
        sim_run(sim, 2 * SIM_SYNC_TIME);
        unsigned swap = primary;
        primary = replica;
        replica = swap;
    }
    sim_free(sim);
}

Test(cluster_state, a_replica_that_lacks_writes_gives_its_primary_time_to_restart)
{
    struct sim *sim = sim_create_formed(6, 3, 17);
    sim_cut(sim, 0, 3, true);
    sim_run(sim, 2000);
    uint64_t offset = sim_offset(sim, 0);
    cr_assert_lt(sim_offset(sim, 3), offset);
    sim_kill(sim, 0);
    sim_heal(sim);
    sim_run(sim, 3000);
    sim_start(sim, 0);
    cr_assert(sim_run_until_settled(sim, 2000), "%s", sim_reason(sim));
    cr_assert(sim_owns_slots(sim, 0));
    cr_assert_geq(sim_offset(sim, 0), offset);
    sim_free(sim);
}

/* Whether the others have noticed that it was away, and whose rules they have, does not matter. */
Test(cluster_state, a_primary_that_returns_without_its_data_is_replaced_at_once, SHORTENED_TEST)
{
    enum { REDIS_PRIMARIES = 6 };
    for (uint64_t seed = (uint64_t)test_amount(40, 8); seed > 0; seed--) {
        struct sim *sim = sim_create(&(struct sim_options){ .seed = seed,
            .nodes = 9,
            .primaries = 3,
            .node_timeout = TIMEOUT,
            .delay_max = 5,
            .migration_barrier = 1,
            .redis = seed % 2 == 0 ? REDIS_PRIMARIES : 0 });
        sim_form(sim);
        sim_run(sim, 2000);
        uint64_t offset = sim_offset(sim, 0);
        sim_kill(sim, 0);
        sim_lose_data(sim, 0);
        sim_run(sim, (int64_t)(seed * 37 % 1000));
        sim_start(sim, 0);
        cr_assert(sim_run_until(sim, old_primary_follows, NULL, 3000), "seed %" PRIu64, seed);
        cr_assert(sim_run_until_settled(sim, 30000), "seed %" PRIu64 ": %s", seed, sim_reason(sim));
        sim_run(sim, 2 * SIM_SYNC_TIME);
        cr_assert_geq(sim_offset(sim, 0), offset, "seed %" PRIu64, seed);
        sim_free(sim);
    }
}

/* Node 0 returns without its data while the other primaries are down. Of its replicas, 3 has the
 * most data, and 9 the least. */
static struct sim *begin_election_without_voters(uint64_t seed)
{
    struct sim *sim = sim_create_formed(10, 3, seed);
    sim_isolate(sim, 9);
    sim_run(sim, 500);
    sim_isolate(sim, 6);
    sim_run(sim, 500);
    for (unsigned node = 0; node < 3; node++)
        sim_kill(sim, node);
    sim_heal(sim);
    sim_lose_data(sim, 0);
    sim_start(sim, 0);
    cr_assert(sim_offset(sim, 9) < sim_offset(sim, 6) && sim_offset(sim, 6) < sim_offset(sim, 3));
    sim_run(sim, 3000 + (int64_t)sim_random(sim, 8 * SIM_TIMEOUT));
    return sim;
}

static bool is_first_replaced(struct sim *sim, void *context)
{
    return !sim_owns_slots(sim, 0);
}

Test(cluster_state, the_best_replica_that_can_get_votes_wins_when_the_voters_return_late,
    SHORTENED_TEST)
{
    enum { HEALTHY, CUT_OFF, HANGS, CRASHES, FATES };
    for (uint64_t seed = (uint64_t)test_amount(40, 12); seed > 0; seed--) {
        struct sim *sim = begin_election_without_voters(seed);
        unsigned fate = seed % FATES;
        if (fate == HANGS)
            sim_pause(sim, 3);
        if (fate == CRASHES)
            sim_kill(sim, 3);
        for (unsigned voter = 1; voter < 3; voter++) {
            sim_start(sim, voter);
            sim_cut(sim, voter, 3, fate == CUT_OFF);
            sim_cut(sim, 3, voter, fate == CUT_OFF);
        }
        cr_assert(
            sim_run_until(sim, is_first_replaced, NULL, 4 * SIM_TIMEOUT), "seed %" PRIu64, seed);
        cr_assert(sim_owns_slots(sim, fate == HEALTHY ? 3 : 6), "seed %" PRIu64, seed);
        sim_free(sim);
    }
}

static bool do_replicas_see_failure(struct sim *sim, void *context)
{
    return node_is_failed(sim_cluster(sim, 3)->myself->primary) &&
           node_is_failed(sim_cluster(sim, 6)->myself->primary);
}

/* The voters stall after the FAIL, so the best replica asks in vain, and pauses. */
Test(cluster_state, a_worse_replica_does_not_ask_in_the_pause_of_a_better_one, SHORTENED_TEST)
{
    for (uint64_t seed = (uint64_t)test_amount(24, 6); seed > 0; seed--) {
        /* With this timeout, the last request of an attempt comes well before its end. */
        struct sim *sim = sim_create(
            &(struct sim_options){ seed, 7, 3, SIM_TIMEOUT + 240, 3, .migration_barrier = 1 });
        sim_form(sim);
        sim_isolate(sim, 6);
        sim_run(sim, 500);
        sim_pause(sim, 0);
        sim_heal(sim);
        cr_assert(sim_run_until(sim, do_replicas_see_failure, NULL, 3 * SIM_TIMEOUT));
        sim_pause(sim, 1);
        sim_pause(sim, 2);
        sim_run(sim, 9 * SIM_TIMEOUT);
        cr_assert_not(sim_owns_slots(sim, 3), "seed %" PRIu64, seed);
        cr_assert_eq(sim_cluster(sim, 6)->election.epoch, 0, "seed %" PRIu64, seed);
        sim_free(sim);
    }
}

Test(cluster_state, a_replica_that_waits_for_a_better_one_keeps_an_empty_primary_from_serving)
{
    struct sim *sim = sim_create_formed(7, 3, 1);
    sim_isolate(sim, 6);
    sim_run(sim, 500);
    sim_kill(sim, 0);
    sim_heal(sim);
    sim_lose_data(sim, 0);
    sim_drop_connects(sim, 3, true);
    for (unsigned voter = 1; voter < 3; voter++)
        sim_cut(sim, 3, voter, true);
    sim_start(sim, 0);
    for (int ms = 0; ms < 4 * SIM_TIMEOUT && sim_owns_slots(sim, 0); ms += 50) {
        cr_assert_not(sim_takes_writes(sim, 0), "after %d ms", ms);
        sim_run(sim, 50);
    }
    cr_assert(sim_owns_slots(sim, 6));
    sim_free(sim);
}

Test(
    cluster_state, a_replica_gives_up_its_election_when_a_better_one_asks_for_votes, SHORTENED_TEST)
{
    for (uint64_t seed = (uint64_t)test_amount(12, 4); seed > 0; seed--) {
        struct sim *sim = sim_create_formed(7, 3, seed);
        struct error error;
        sim_isolate(sim, 6);
        sim_run(sim, 500);
        sim_kill(sim, 0);
        sim_heal(sim);
        sim_lose_data(sim, 0);
        for (unsigned node = 1; node <= 3; node++)
            sim_pause(sim, node);
        sim_start(sim, 0);
        sim_run(sim, 2500);
        sim_resume(sim, 3);
        sim_run(sim, 1500);
        if (seed % 2 == 0) /* the primary never agrees to it */
            cluster_failover(sim_cluster(sim, 6), CLUSTER_FAILOVER_PLAIN, sim_now(sim), &error);
        sim_apply_effects(sim, 6);
        sim_resume(sim, 1);
        sim_resume(sim, 2);
        cr_assert(
            sim_run_until(sim, is_first_replaced, NULL, 4 * SIM_TIMEOUT), "seed %" PRIu64, seed);
        cr_assert(sim_owns_slots(sim, 3), "seed %" PRIu64, seed);
        sim_free(sim);
    }
}

/* Redis votes for one replica of a primary within two node timeouts. */
Test(cluster_state, of_equal_replicas_only_one_asks_for_votes)
{
    struct sim *sim = sim_create_formed(10, 3, 1);
    unsigned asking = 0;
    for (unsigned node = 1; node < 3; node++)
        sim_kill(sim, node);
    sim_run(sim, 2 * SIM_TIMEOUT); /* the primary stops taking writes */
    sim_kill(sim, 0);
    sim_lose_data(sim, 0);
    sim_start(sim, 0);
    sim_run(sim, SIM_TIMEOUT);
    cr_assert(sim_offset(sim, 3) == sim_offset(sim, 6) && sim_offset(sim, 6) == sim_offset(sim, 9));
    for (unsigned node = 3; node < 10; node += 3)
        asking += sim_cluster(sim, node)->election.requested;
    cr_expect_eq(asking, 1);
    sim_free(sim);
}

Test(cluster_state, waiting_for_a_better_replica_does_not_make_the_data_too_old, SHORTENED_TEST)
{
    for (uint64_t seed = (uint64_t)test_amount(12, 3); seed > 0; seed--) {
        struct sim *sim = sim_create_formed(7, 3, seed);
        struct cluster_config config = sim_cluster(sim, 6)->config;
        config.replica_validity_factor = 1;
        config.replica_ping_period = 1000;
        cluster_configure(sim_cluster(sim, 6), &config, sim_now(sim));
        sim_cut(sim, 0, 6, true);
        sim_run(sim, 500);
        sim_cut(sim, 3, 1, true);
        sim_kill(sim, 0);
        sim_cut(sim, 0, 6, false);
        sim_run(sim, 8 * SIM_TIMEOUT);
        cr_assert(sim_owns_slots(sim, 6), "seed %" PRIu64, seed);
        sim_free(sim);
    }
}

static bool first_four_are_replaced(struct sim *sim, void *context)
{
    for (unsigned node = 0; node < 4; node++)
        if (!sim_owns_slots(sim, 10 + node))
            return false;
    return true;
}

/* After a split vote, the next election would begin only after four node timeouts. */
Test(cluster_state, replicas_of_different_primaries_do_not_split_the_votes, SHORTENED_TEST)
{
    for (uint64_t seed = (uint64_t)test_amount(20, 6); seed > 0; seed--) {
        struct sim *sim = sim_create(&(struct sim_options){ .seed = seed,
            .nodes = 20,
            .primaries = 10,
            .node_timeout = TIMEOUT,
            .delay_max = 20,
            .migration_barrier = 1 });
        sim_form(sim);
        sim_run(sim, 2000);
        for (unsigned node = 0; node < 4; node++)
            sim_kill(sim, node);
        for (unsigned node = 0; node < 4 && seed % 2 == 0; node++) {
            sim_lose_data(sim, node);
            sim_start(sim, node);
        }
        cr_assert(
            sim_run_until(sim, first_four_are_replaced, NULL, TIMEOUT), "seed %" PRIu64, seed);
        sim_free(sim);
    }
}

/* With a validity factor of 0 no data is too old. */
Test(cluster_state, a_replica_that_was_never_in_sync_is_not_elected)
{
    struct sim *sim = sim_create_formed(6, 3, 17);
    struct cluster_config config = sim_cluster(sim, 3)->config;
    struct error error;
    config.replica_validity_factor = 0;
    sim_kill(sim, 0);
    sim_kill(sim, 3);
    sim_lose_data(sim, 3);
    sim_start(sim, 3);
    cluster_configure(sim_cluster(sim, 3), &config, sim_now(sim));
    sim_run(sim, 4 * TIMEOUT);
    cr_assert_not(sim_owns_slots(sim, 3));
    cr_assert_not(
        cluster_failover(sim_cluster(sim, 3), CLUSTER_FAILOVER_FORCE, sim_now(sim), &error));
    cr_assert(
        cluster_failover(sim_cluster(sim, 3), CLUSTER_FAILOVER_TAKEOVER, sim_now(sim), &error));
    cr_assert(sim_owns_slots(sim, 3));
    sim_free(sim);
}

Test(cluster_state, an_isolated_primary_refuses_writes_after_the_node_timeout)
{
    struct sim *sim = sim_create_formed(6, 3, 4);
    sim_isolate(sim, 0);
    int64_t start = sim_now(sim);
    while (cluster_is_ok(sim_cluster(sim, 0)) && sim_now(sim) - start < 3 * TIMEOUT)
        sim_run(sim, 10);
    cr_assert_leq(sim_now(sim) - start, TIMEOUT * 3 / 2 + 500);
    sim_heal(sim);
    cr_assert(sim_run_until_settled(sim, 60000), "%s", sim_reason(sim));
    sim_free(sim);
}

static bool is_ok(struct sim *sim, void *context)
{
    (void)context;
    return cluster_is_ok(sim_cluster(sim, 0));
}

static void expect_ok_with_all_slots(int64_t after_start)
{
    struct sim *sim = sim_create(&(struct sim_options){
        .seed = 1, .nodes = 1, .primaries = 1, .node_timeout = TIMEOUT, .delay_max = 2 });
    sim_run(sim, after_start);
    struct cluster_range all = { 0, SLOT_COUNT - 1 };
    struct error error;
    cr_assert(cluster_add_slots(sim_cluster(sim, 0), &all, 1, sim_now(sim), &error));
    sim_apply_effects(sim, 0);
    cr_assert(sim_run_until(sim, is_ok, NULL, 500), "it must not wait for other nodes");
    sim_free(sim);
}

Test(cluster_state, a_new_node_is_ok_as_soon_as_it_has_all_slots)
{
    expect_ok_with_all_slots(10);
    expect_ok_with_all_slots(3 * TIMEOUT);
}

Test(cluster_state, a_minority_marks_nobody_as_failed)
{
    struct sim *sim = sim_create_formed(6, 3, 5);
    for (unsigned i = 1; i < 6; i++) {
        if (i == 3)
            continue;
        sim_cut(sim, 0, i, true);
        sim_cut(sim, i, 0, true);
        sim_cut(sim, 3, i, true);
        sim_cut(sim, i, 3, true);
    }
    sim_run(sim, 4 * TIMEOUT);
    for (unsigned i = 1; i < 6; i++)
        if (i != 3)
            cr_assert_not(node_is_failed(sim_node_seen_by(sim, 0, i)), "node %u", i);
    cr_assert(node_is_failed(sim_node_seen_by(sim, 1, 0)));
    cr_assert_not(sim_owns_slots(sim, 3), "there is no election without a majority");
    sim_heal(sim);
    cr_assert(sim_run_until_settled(sim, 60000), "%s", sim_reason(sim));
    sim_free(sim);
}

Test(cluster_state, without_full_coverage_the_other_slots_are_served)
{
    struct sim *sim = sim_create_formed(5, 5, 6);
    struct cluster_config config = sim_cluster(sim, 0)->config;
    config.require_full_coverage = false;
    cluster_configure(sim_cluster(sim, 0), &config, sim_now(sim));
    sim_apply_effects(sim, 0);
    sim_kill(sim, 1);
    sim_run(sim, 3 * TIMEOUT);
    cr_assert(node_is_failed(sim_cluster(sim, 2)->slots.owner[SLOT_COUNT / 5 + 1]));
    cr_assert(cluster_is_ok(sim_cluster(sim, 0)));
    cr_assert_not(cluster_is_ok(sim_cluster(sim, 2)));
    sim_start(sim, 1);
    cr_assert(sim_run_until_settled(sim, 2000), "%s", sim_reason(sim));
    sim_free(sim);
}

Test(cluster_state, a_failed_replica_is_ok_as_soon_as_it_answers)
{
    struct sim *sim = sim_create_formed(6, 3, 7);
    unsigned replica = 4;
    sim_kill(sim, 4);
    cr_assert(sim_run_until(sim, all_see_failed, &replica, 2000));
    sim_start(sim, 4);
    cr_assert(sim_run_until_settled(sim, 4000), "%s", sim_reason(sim));
    sim_free(sim);
}
