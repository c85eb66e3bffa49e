/* CLUSTER MEET, FORGET, REPLICATE and RESET, and changes of a node's address, on small simulated
 * clusters. */
#include "server/cluster/links.h"
#include "tests/support/simulation.h"
#include <criterion/criterion.h>
#include <stdio.h>

enum { TIMEOUT = SIM_TIMEOUT };

Test(cluster_command_nodes, replicate_must_be_published_at_once)
{
    struct sim *sim = sim_create_formed(4, 3, 19);
    struct error error = { "" };
    struct cluster *cluster = sim_cluster(sim, 3);
    const struct node_id id = *cluster_my_id(sim_cluster(sim, 1));
    cr_assert_not(cluster_is_urgent(cluster));
    cr_assert(
        cluster_replicate(cluster, bytes_of(id.text), sim_now(sim), &error), "%s", error.text);
    cr_assert(cluster_is_urgent(cluster));
    sim_apply_effects(sim, 3);
    cr_assert_not(cluster_is_urgent(cluster));
    sim_free(sim);
}

/* Before the old primary can say that it is a replica, the others must know which node has its
 * slots. */
Test(cluster_command_nodes, a_new_primary_tells_the_old_one_last)
{
    for (unsigned shard = 0; shard < 3; shard++) {
        struct sim *sim = sim_create_formed(6, 3, 23);
        struct cluster *cluster = sim_cluster(sim, 3 + shard);
        const struct cluster_node *old = cluster->myself->primary, *last = NULL;
        struct cluster_effect effect;
        struct error error;
        cr_assert(cluster_failover(cluster, CLUSTER_FAILOVER_TAKEOVER, sim_now(sim), &error));
        while (cluster_next_effect(cluster, &effect))
            if (effect.kind == CLUSTER_EFFECT_SEND)
                last = links_find(cluster, effect.link)->node;
        cr_expect(old && last == old, "shard %u", shard);
        sim_free(sim);
    }
}

Test(cluster_command_nodes, forget_keeps_a_node_away_for_a_minute)
{
    struct sim *sim = sim_create_formed(4, 4, 18);
    struct error error = { "" };
    struct node_id id = *cluster_my_id(sim_cluster(sim, 3));
    /* Only node 0 forgets it. The gossip of the others names it again and again. */
    cr_assert(cluster_forget(sim_cluster(sim, 0), bytes_of(id.text), sim_now(sim), &error));
    sim_apply_effects(sim, 0);
    sim_run(sim, 59000);
    cr_assert_null(nodes_find(&sim_cluster(sim, 0)->nodes, &id));
    sim_run(sim, 15000);
    cr_assert_not_null(nodes_find(&sim_cluster(sim, 0)->nodes, &id));
    sim_free(sim);
}

Test(cluster_command_nodes, meet_drops_a_node_that_does_not_answer)
{
    struct sim_options options = { .seed = 1, .nodes = 2, .node_timeout = 2000, .delay_max = 1 };
    struct sim *sim = sim_create(&options);
    struct error error;
    sim_pause(sim, 1);
    for (unsigned i = 0; i < 3; i++) {
        cr_assert(
            cluster_meet(sim_cluster(sim, 0), BYTES("10.0.0.2"), 7000, -1, sim_now(sim), &error));
        sim_apply_effects(sim, 0);
    }
    sim_run(sim, 1000);
    cr_assert_eq(sim_cluster(sim, 0)->nodes.count, 2, "one handshake for one address");
    sim_run(sim, 15000);
    cr_assert_eq(sim_cluster(sim, 0)->nodes.count, 1);
    /* A node that meets itself notices it. */
    cr_assert(
        cluster_meet(sim_cluster(sim, 0), BYTES("10.0.0.1"), 7000, 17000, sim_now(sim), &error));
    sim_apply_effects(sim, 0);
    sim_run(sim, 1000);
    cr_assert_eq(sim_cluster(sim, 0)->nodes.count, 1);
    sim_free(sim);
}

/* The pauses are longer than the node timeout. */
Test(cluster_command_nodes, meet_succeeds_although_nodes_are_paused)
{
    struct sim_options options = { .seed = 1, .nodes = 3, .node_timeout = 2000, .delay_max = 1 };
    struct sim *sim = sim_create(&options);
    struct error error;
    cr_assert(cluster_meet(
        sim_cluster(sim, 0), BYTES("10.0.0.2"), SIM_PORT, SIM_BUS_PORT, sim_now(sim), &error));
    cr_assert(cluster_meet(
        sim_cluster(sim, 0), BYTES("10.0.0.3"), SIM_PORT, SIM_BUS_PORT, sim_now(sim), &error));
    sim_apply_effects(sim, 0);
    sim_pause(sim, 1);
    sim_run(sim, 2);
    sim_pause(sim, 0);
    sim_run(sim, 5000);
    sim_resume(sim, 0);
    sim_run(sim, 3000);
    sim_resume(sim, 1);
    sim_run(sim, 3000);
    for (unsigned i = 0; i < 3; i++) {
        cr_expect_eq(sim_cluster(sim, i)->nodes.count, 3);
        cr_expect_eq(sim_cluster(sim, i)->nodes.handshakes, 0);
    }
    sim_free(sim);
}

/* The first MEET may be lost with its connection. Where it was answered before the restart, the
 * handshake is over, and nothing is to be tested. */
Test(cluster_command_nodes, meet_succeeds_although_the_node_restarts)
{
    for (unsigned after = 1; after <= 100; after++) {
        struct sim_options options = {
            .seed = 1, .nodes = 2, .node_timeout = 2000, .delay_max = 5
        };
        struct sim *sim = sim_create(&options);
        struct error error;
        cr_assert(cluster_meet(
            sim_cluster(sim, 0), BYTES("10.0.0.2"), SIM_PORT, SIM_BUS_PORT, sim_now(sim), &error));
        sim_apply_effects(sim, 0);
        sim_run(sim, after);
        sim_kill(sim, 1);
        sim_run(sim, 50);
        bool answered = sim_cluster(sim, 0)->nodes.handshakes == 0;
        sim_start(sim, 1);
        sim_run(sim, 5000);
        for (unsigned i = 0; i < 2 && !answered; i++)
            cr_expect_eq(sim_cluster(sim, i)->nodes.count, 2, "killed after %u ms", after);
        sim_free(sim);
    }
}

Test(cluster_command_nodes, reset_leaves_an_empty_node_with_a_new_id)
{
    struct sim *sim = sim_create_formed(4, 3, 19);
    struct error error = { "" };
    struct node_id id = *cluster_my_id(sim_cluster(sim, 3));
    sim_set_keys(sim, 0, 1, true);
    cr_assert_not(cluster_reset(sim_cluster(sim, 0), false, sim_now(sim), &error));
    cr_assert_str_eq(
        error.text, "ERR CLUSTER RESET can't be called with master nodes containing keys");
    cr_assert(cluster_reset(sim_cluster(sim, 3), true, sim_now(sim), &error), "%s", error.text);
    sim_apply_effects(sim, 3);
    const struct cluster *cluster = sim_cluster(sim, 3);
    cr_assert_eq(cluster->nodes.count, 1);
    cr_assert_eq(cluster->current_epoch, 0);
    cr_assert_eq(cluster->slots.assigned, 0);
    cr_assert(cluster_is_primary(cluster));
    cr_assert_not(node_id_equal(&id, cluster_my_id(cluster)));
    cr_assert_not(sim_has_keys(sim, 3, 1), "a replica's data goes with it");
    sim_free(sim);
}

Test(cluster_command_nodes, a_new_address_and_hostname_reach_all_nodes)
{
    struct sim *sim = sim_create_formed(4, 4, 20);
    struct cluster_config config = sim_cluster(sim, 3)->config;
    config.announce_port = 7777;
    snprintf(config.announce_hostname, sizeof(config.announce_hostname), "node-3.example");
    cluster_configure(sim_cluster(sim, 3), &config, sim_now(sim));
    sim_apply_effects(sim, 3);
    sim_run(sim, 2 * TIMEOUT);
    for (unsigned i = 0; i < 3; i++) {
        cr_assert_eq(sim_node_seen_by(sim, i, 3)->address.port, 7777, "node %u", i);
        cr_assert_str_eq(sim_node_seen_by(sim, i, 3)->hostname, "node-3.example");
    }
    cr_assert(sim_is_settled(sim), "%s", sim_reason(sim));
    sim_free(sim);
}
