/* The published copy of the cluster's state, from which CLUSTER NODES, CLUSTER INFO and redirects
 * are answered. */
#include "server/cluster/cluster_view.h"

#include "tests/support/simulation.h"
#include <criterion/criterion.h>

Test(cluster_view, gives_the_replies_of_redis)
{
    struct sim *sim = sim_create_formed(4, 3, 22);
    struct error error;
    sim_set_slot(sim, 0, 7, CLUSTER_SETSLOT_MIGRATING, 1, &error);
    struct cluster_view *view = cluster_view_create(sim_cluster(sim, 0), NULL);
    struct buffer nodes = {}, info = {};
    struct topology topology;
    cluster_view_render_nodes(view, false, &nodes);
    cr_assert(topology_parse(buffer_bytes(&nodes), &topology, &error), "%s", error.text);
    cr_assert_eq(topology.count, 4);
    for (size_t i = 0; i < 4; i++) {
        const struct topology_node *node = &topology.nodes[i];
        unsigned index = sim_index(sim, &node->id);
        cr_assert(node->connected);
        cr_assert_eq((node->flags & NODE_MYSELF) != 0, index == 0);
        cr_assert_eq((node->flags & NODE_REPLICA) != 0, index == 3);
        cr_assert_eq(slot_set_is_empty(&node->slots), index == 3);
        cr_assert_eq(node->move_count, index == 0);
        cr_assert_eq(node->config_epoch, index == 3 ? 1 : index + 1);
        cr_assert_eq(cluster_view_find(view, bytes_of(node->id.text)), i);
    }
    topology_free(&topology);
    cr_assert_eq(cluster_view_find(view, BYTES("abc")), CLUSTER_NO_NODE);
    cr_assert_eq(view->owner[0], view->myself);
    cluster_view_render_info(view, 3, false, &info);
    buffer_terminate(&info);
    static const char head[] = "cluster_state:ok\r\ncluster_slots_assigned:16384\r\n"
                               "cluster_slots_ok:16384\r\ncluster_slots_pfail:0\r\n"
                               "cluster_slots_fail:0\r\ncluster_known_nodes:4\r\ncluster_size:3\r\n"
                               "cluster_current_epoch:4\r\ncluster_my_epoch:1\r\n"
                               "cluster_stats_messages_ping_sent:";
    static const char tail[] = "\r\ntotal_cluster_links_buffer_limit_exceeded:3\r\n";
    cr_assert_eq(strncmp(info.data, head, strlen(head)), 0, "%s", info.data);
    cr_assert_str_eq(info.data + info.len - strlen(tail), tail);
    buffer_free(&nodes);
    buffer_free(&info);
    cluster_view_free(view);
    sim_free(sim);
}

/* Makes a view from the last one every 2 ms. Its slots must be the same as those of a view that is
 * made without another one. Returns the last view, which the caller frees. */
static struct cluster_view *compare_views_for(
    struct sim *sim, struct cluster_view *last, int64_t ms)
{
    for (int64_t end = sim_now(sim) + ms; sim_now(sim) < end; sim_run(sim, 2)) {
        struct cluster_view *view = cluster_view_create(sim_cluster(sim, 0), last);
        struct cluster_view *whole = cluster_view_create(sim_cluster(sim, 0), NULL);
        size_t size = SLOT_COUNT * sizeof(view->owner[0]);
        cr_assert_eq(memcmp(view->owner, whole->owner, size), 0);
        cr_assert_eq(memcmp(view->migrating_to, whole->migrating_to, size), 0);
        cr_assert_eq(memcmp(view->importing_from, whole->importing_from, size), 0);
        cluster_view_free(whole);
        cluster_view_free(last);
        last = view;
    }
    return last;
}

Test(cluster_view, shares_its_slots_with_the_last_view_if_they_are_unchanged)
{
    struct sim *sim = sim_create_formed(5, 4, 23);
    struct error error;
    struct node_id id = *cluster_my_id(sim_cluster(sim, 3));
    struct cluster_view *view = compare_views_for(sim, NULL, 10);
    const struct cluster_view_slots *slots = view->slots;
    view = compare_views_for(sim, view, 10);
    cr_expect_eq(view->slots, slots);
    cr_assert(sim_set_slot(sim, 0, 7, CLUSTER_SETSLOT_MIGRATING, 1, &error));
    view = compare_views_for(sim, view, 100);
    cr_assert(cluster_forget(sim_cluster(sim, 0), bytes_of(id.text), sim_now(sim), &error));
    view = compare_views_for(sim, view, 100);
    cr_assert(cluster_meet(
        sim_cluster(sim, 0), BYTES("10.0.0.4"), SIM_PORT, SIM_BUS_PORT, sim_now(sim), &error));
    sim_apply_effects(sim, 0);
    view = compare_views_for(sim, view, 500);
    cr_expect_not_null(nodes_find(&sim_cluster(sim, 0)->nodes, &id));
    sim_kill(sim, 1);
    view = compare_views_for(sim, view, 2000);
    cluster_view_free(view);
    sim_free(sim);
}

Test(cluster_view, finds_a_single_slot_that_differs_from_its_neighbours)
{
    static uint16_t owners[SLOT_COUNT];
    cr_assert_eq(cluster_view_next_change(owners, 0), SLOT_COUNT);
    for (unsigned slot = 1; slot < SLOT_COUNT; slot++) {
        owners[slot] = 1;
        cr_assert_eq(cluster_view_next_change(owners, 0), slot);
        cr_assert_eq(cluster_view_next_change(owners, slot), slot + 1);
        owners[slot] = 0;
    }
}
