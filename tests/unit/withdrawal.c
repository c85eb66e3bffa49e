/* Simulated clusters in which a primary's disk fails: a replica takes over where one can, and the
 * primary continues where none can. */
#include "tests/support/simulation.h"
#include <criterion/criterion.h>

static bool replica_has_taken_over(struct sim *sim, void *context)
{
    return sim_owns_slots(sim, *(const unsigned *)context) && !sim_owns_slots(sim, 0);
}

static void expect_replaced(struct sim *sim)
{
    unsigned replica = 3;
    cr_expect(sim_run_until(sim, replica_has_taken_over, &replica, 5 * SIM_TIMEOUT));
    cr_expect(sim_run_until_settled(sim, 3 * SIM_TIMEOUT), "%s", sim_reason(sim));
    cr_expect_eq(sim_doubled(sim), 0);
}

Test(withdrawal, replica_takes_over)
{
    struct sim *sim = sim_create_formed(6, 3, 1);
    sim_set_disk(sim, 0, SIM_DISK_HANGS);
    expect_replaced(sim);
    sim_free(sim);
}

Test(withdrawal, short_failure_changes_nothing)
{
    struct sim *sim = sim_create_formed(6, 3, 2);
    sim_set_disk(sim, 0, SIM_DISK_HANGS);
    sim_run(sim, SIM_TIMEOUT - 100);
    sim_set_disk(sim, 0, SIM_DISK_WORKS);
    sim_run(sim, 3 * SIM_TIMEOUT);
    cr_expect(sim_is_settled(sim), "%s", sim_reason(sim));
    cr_expect(sim_takes_writes(sim, 0));
    sim_free(sim);
}

static bool somebody_suspects(struct sim *sim, void *context)
{
    (void)context;
    for (unsigned i = 1; i < 6; i++)
        if (node_has(sim_node_seen_by(sim, i, 0), NODE_PFAIL))
            return true;
    return false;
}

/* A node whose PING went unanswered must not wait forever. */
Test(withdrawal, nobody_suspects_a_primary_whose_disk_works_again)
{
    struct sim *sim = sim_create_formed(6, 3, 5);
    sim_set_disk(sim, 0, SIM_DISK_HANGS);
    cr_assert(sim_run_until(sim, somebody_suspects, NULL, 4 * SIM_TIMEOUT));
    sim_set_disk(sim, 0, SIM_DISK_WORKS);
    sim_run(sim, 2 * SIM_TIMEOUT);
    cr_expect(sim_is_settled(sim), "%s", sim_reason(sim));
    cr_expect(sim_takes_writes(sim, 0));
    sim_free(sim);
}

/* No replica can be elected: the node answers, so that its data can be read. */
Test(withdrawal, primary_without_replica_stays)
{
    struct sim *sim = sim_create_formed(6, 3, 3);
    sim_kill(sim, 3);
    sim_run(sim, 3 * SIM_TIMEOUT);
    sim_set_disk(sim, 0, SIM_DISK_HANGS);
    for (int i = 0; i < 40; i++) {
        sim_run(sim, SIM_TIMEOUT / 4);
        cr_assert(cluster_is_ok(sim_cluster(sim, 0)) && cluster_is_ok(sim_cluster(sim, 1)));
    }
    sim_start(sim, 3); /* now one can */
    expect_replaced(sim);
    sim_free(sim);
}

/* The replica can't win, though the primary doesn't know why. The primary must come back. */
Test(withdrawal, primary_that_nobody_replaces_comes_back)
{
    struct sim *sim = sim_create_formed(6, 3, 4);
    for (unsigned i = 1; i < 3; i++)
        sim_cut(sim, 3, i, true);
    sim_set_disk(sim, 0, SIM_DISK_HANGS);
    sim_run(sim, 3 * SIM_TIMEOUT);
    cr_expect_not(cluster_is_ok(sim_cluster(sim, 1)));
    sim_run(sim, 7 * SIM_TIMEOUT);
    cr_expect(sim_owns_slots(sim, 0) && cluster_is_ok(sim_cluster(sim, 0)));
    sim_free(sim);
}

/* Runs the cluster, and expects that it stays up all the time. */
static void expect_no_outage(struct sim *sim, unsigned healthy)
{
    for (int i = 0; i < 200; i++) {
        sim_run(sim, SIM_TIMEOUT / 20);
        cr_assert(cluster_is_ok(sim_cluster(sim, healthy)));
    }
    cr_expect(sim_is_settled(sim), "%s", sim_reason(sim));
    cr_expect_eq(sim_doubled(sim), 0);
}

Test(withdrawal, most_primaries_hand_over_when_their_disks_are_full)
{
    struct sim *sim = sim_create_formed(6, 3, 6);
    sim_set_disk(sim, 0, SIM_DISK_FULL);
    sim_set_disk(sim, 1, SIM_DISK_FULL);
    expect_no_outage(sim, 2);
    cr_expect(sim_owns_slots(sim, 3) && sim_owns_slots(sim, 4));
    sim_free(sim);
}

Test(withdrawal, only_a_replica_whose_disk_works_takes_over)
{
    for (unsigned healthy = 3; healthy <= 6; healthy += 3) {
        struct sim *sim = sim_create_formed(9, 3, 7);
        for (unsigned i = 0; i <= 6; i += 3)
            sim_set_disk(sim, i, SIM_DISK_FULL);
        expect_no_outage(sim, 2);
        cr_expect(sim_owns_slots(sim, 0));
        sim_set_disk(sim, healthy, SIM_DISK_WORKS);
        expect_no_outage(sim, 2);
        cr_expect(sim_owns_slots(sim, healthy));
        sim_free(sim);
    }
}

/* A node that can't save nodes.conf may exit in the election. */
Test(withdrawal, no_election_depends_on_a_read_only_disk)
{
    for (unsigned primaries = 2; primaries <= 3; primaries++) {
        struct sim *sim = sim_create_formed(2 * primaries, primaries, 8);
        sim_cluster(sim, 0)->config.survives_failed_save = false;
        sim_set_disk(sim, 0, SIM_DISK_READ_ONLY);
        sim_set_disk(sim, 3, SIM_DISK_READ_ONLY); /* with three primaries, its replica */
        expect_no_outage(sim, 1);
        cr_expect(sim_owns_slots(sim, 0));
        sim_free(sim);
    }
}

Test(withdrawal, a_primary_that_survives_a_failed_save_votes_for_its_successor)
{
    unsigned replica = 2;
    struct sim *sim = sim_create_formed(4, 2, 8);
    sim_set_disk(sim, 0, SIM_DISK_READ_ONLY);
    cr_expect(sim_run_until(sim, replica_has_taken_over, &replica, 5 * SIM_TIMEOUT));
    sim_free(sim);
}

Test(withdrawal, a_node_that_forgets_its_demotion_gets_no_slots_from_a_failed_successor)
{
    struct sim *sim = sim_create_formed(6, 3, 9);
    sim_set_disk(sim, 0, SIM_DISK_READ_ONLY);
    expect_replaced(sim);
    sim_kill(sim, 3);
    sim_run(sim, 2 * SIM_TIMEOUT);
    sim_kill(sim, 0);
    sim_lose_data(sim, 0);
    sim_set_disk(sim, 0, SIM_DISK_WORKS);
    sim_start(sim, 0);
    sim_run(sim, 3 * SIM_TIMEOUT);
    cr_expect_not(sim_owns_slots(sim, 0));
    sim_free(sim);
}
