/* The state that a node saves in nodes.conf. */
#include "tests/support/simulation.h"
#include <criterion/criterion.h>

Test(saved_state, is_restored_after_a_restart)
{
    struct sim *sim = sim_create_formed(5, 3, 23);
    struct error error;
    struct buffer before = {}, after = {};
    sim_set_slot(sim, 0, 7, CLUSTER_SETSLOT_MIGRATING, 1, &error);
    sim_set_slot(sim, 0, 16000, CLUSTER_SETSLOT_IMPORTING, 2, &error);
    saved_state_write(sim_cluster(sim, 0), &before);
    sim_kill(sim, 0);
    sim_start(sim, 0);
    const struct cluster *cluster = sim_cluster(sim, 0);
    cr_assert_eq(cluster->nodes.count, 5);
    cr_assert_eq(cluster->current_epoch, 5);
    cr_assert_eq(cluster->slots.assigned, SLOT_COUNT);
    cr_assert_not_null(cluster->slots.migrating_to[7]);
    cr_assert_not_null(cluster->slots.importing_from[16000]);
    cr_assert_not(cluster_is_ok(cluster), "it waits before it takes writes");
    saved_state_write(cluster, &after);
    struct topology first, second;
    cr_assert(topology_parse(buffer_bytes(&before), &first, &error), "%s", error.text);
    cr_assert(topology_parse(buffer_bytes(&after), &second, &error), "%s", error.text);
    for (size_t i = 0; i < first.count; i++) {
        const struct topology_node *a = &first.nodes[i], *b = &second.nodes[i];
        cr_assert(node_id_equal(&a->id, &b->id) && a->flags == b->flags);
        cr_assert(address_equal(&a->address, &b->address));
        cr_assert_str_eq(a->primary.text, b->primary.text);
        cr_assert_eq(memcmp(&a->slots, &b->slots, sizeof(a->slots)), 0);
        cr_assert_eq(a->move_count, b->move_count);
    }
    topology_free(&first);
    topology_free(&second);
    buffer_free(&before);
    buffer_free(&after);
    sim_free(sim);
}
