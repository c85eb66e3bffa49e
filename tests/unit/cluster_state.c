/* Failures and failovers on small simulated clusters: each test shows one rule. Random faults are
 * in cluster_simulation.c. */
#include "server/cluster/crash_detection.h"
#include "server/cluster/outgoing.h"
#include "tests/support/choice.h"
#include "tests/support/simulation.h"
#include "tests/support/wait.h"

#include <criterion/criterion.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

enum { TIMEOUT = SIM_TIMEOUT };

static bool node_leads(struct sim *sim, void *node)
{
    return sim_owns_slots(sim, *(const unsigned *)node);
}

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

static bool old_primary_follows(struct sim *sim, void *context)
{
    (void)context;
    return !cluster_is_primary(sim_cluster(sim, 0));
}

/* ---- Crashes, and primaries that do not answer ---- */

static bool has_manual_failover(const struct cluster *cluster)
{
    return cluster->manual_failover.deadline != 0;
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
    outgoing_fail(sim_cluster(sim, 1), sim_node_seen_by(sim, 1, 0));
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

/* ---- Manual failovers ---- */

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

Test(cluster_state, a_manual_failover_loses_and_refuses_no_write)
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
Test(cluster_state, a_primary_takes_no_slot_during_a_manual_failover)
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

/* As in SHUTDOWN FAILOVER, the old primary stops before it has announced its new role. */
Test(cluster_state, a_move_continues_with_the_successor_of_a_target_that_has_stopped)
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
Test(cluster_state, the_successor_takes_a_slot_that_its_primary_took_without_announcing_it)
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
Test(cluster_state, a_manual_failover_can_follow_another_at_once)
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

Test(cluster_state, a_manual_failover_goes_on_with_a_primary_that_was_restarted)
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
Test(cluster_state, writes_stay_paused_when_a_manual_failover_is_requested_again)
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
Test(cluster_state, a_stalled_candidate_takes_no_write_after_another_has_been_elected)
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
Test(cluster_state, shutdown_failover_asks_the_next_replica_if_one_declines)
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

Test(cluster_state, a_manual_failover_that_cannot_succeed_ends_after_its_timeout)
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

Test(cluster_state, force_needs_no_primary_and_takeover_no_other_node)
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
Test(cluster_state, takeover_takes_a_new_epoch_although_the_replica_has_a_high_one)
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
Test(cluster_state, takeover_wins_against_a_dead_primary_with_the_same_epoch)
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

/* ---- Replicas ---- */

static bool orphan_has_replica(struct sim *sim, void *context)
{
    const struct cluster_node *replica = sim_cluster(sim, *(unsigned *)context)->myself;
    return replica->primary != NULL && sim_index(sim, &replica->primary->id) == 1;
}

Test(cluster_state, a_primary_without_replicas_gets_one_of_another)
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

Test(cluster_state, the_only_replica_that_may_take_over_stays)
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
Test(cluster_state, another_shard_gives_a_replica_if_one_has_none_to_spare)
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
Test(cluster_state, a_shard_with_more_replicas_but_none_to_spare_blocks_no_migration)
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

Test(cluster_state, replicas_do_not_move_below_the_barrier_or_if_it_is_forbidden)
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

Test(cluster_state, a_primary_follows_its_successor_although_a_slot_has_moved)
{
    return_after_a_move(0, true);
    return_after_a_move(0, false);
}

Test(cluster_state, a_replica_follows_the_successor_although_a_slot_has_moved)
{
    return_after_a_move(6, true);
    return_after_a_move(6, false);
}

/* Node 3 is a shard of its own in the nodes.conf of node 6, which hears of the failover from the
 * other primaries first. */
Test(cluster_state, a_replica_follows_a_successor_that_has_joined_the_shard_in_its_absence)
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
Test(cluster_state, a_restarted_primary_does_not_take_back_a_slot_that_it_has_given_away)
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
Test(cluster_state, a_replica_does_not_announce_the_offset_of_its_former_shard)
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
Test(cluster_state, a_replica_has_no_data_of_the_shard_that_its_primary_has_moved_to)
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
Test(cluster_state, a_replica_keeps_its_data_if_its_primary_follows_an_unknown_successor)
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
Test(cluster_state, a_former_replica_that_leads_another_shard_is_not_the_successor)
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

/* A replica that was in sync may have them from an import that its primary didn't report. */
Test(cluster_state, keys_in_other_slots_are_leftovers_after_a_takeover_without_a_sync)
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
Test(cluster_state, keys_of_a_move_that_a_replica_has_missed_are_leftovers_after_its_takeover)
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
Test(cluster_state, a_restart_during_the_wait_for_the_successor_does_no_harm)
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

Test(cluster_state, a_node_that_has_changed_its_shard_id_is_no_successor)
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

Test(cluster_state, replicas_with_old_data_or_no_failover_are_not_elected)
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
Test(cluster_state, nodes_of_a_quiet_cluster_send_few_messages)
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
