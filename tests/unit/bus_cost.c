/* What an idle cluster sends on its bus, in the simulation. Half of the nodes are primaries.
 * SIM_NODES=N and SIM_TIMEOUT=MS set the size and the node timeout, and print the figures.
 * SIM_SECONDS=N sets for how long they are measured. */
#include "tests/support/simulation.h"
#include <criterion/criterion.h>
#include <stdio.h>
#include <stdlib.h>

struct traffic {
    double messages, bytes;
    double between_primaries; /* of the messages */
};

/* The PINGs that a primary has sent to other primaries, and their PONGs. */
static double count_between_primaries(const struct cluster *cluster)
{
    uint64_t sum = 0;
    for (size_t i = 0; i < cluster->nodes.count && node_votes(cluster->myself); i++) {
        const struct cluster_node *node = cluster->nodes.items[i];
        if (node_votes(node) && link_is_up(node))
            sum += node->link->pings + node->link->pongs;
    }
    return (double)sum;
}

static struct traffic count_sent(struct sim *sim)
{
    struct traffic sum = {};
    for (unsigned i = 0; i < sim_options(sim)->nodes; i++) {
        for (unsigned type = 0; type < MESSAGE_TYPES; type++) {
            sum.messages += (double)sim_cluster(sim, i)->sent[type];
            sum.bytes += (double)sim_cluster(sim, i)->bytes_sent[type];
        }
        sum.between_primaries += count_between_primaries(sim_cluster(sim, i));
    }
    return sum;
}

static unsigned environment_number(const char *name, unsigned otherwise)
{
    return getenv(name) != NULL ? (unsigned)atoi(getenv(name)) : otherwise;
}

/* What one node sends per second. `redis` is that of sim_options. */
static struct traffic measure(uint32_t redis)
{
    struct sim_options options = { .seed = 1,
        .nodes = environment_number("SIM_NODES", 20),
        .node_timeout = environment_number("SIM_TIMEOUT", 15000),
        .delay_max = 2,
        .migration_barrier = 1,
        .redis = redis,
        .is_idle = getenv("SIM_NODES") != NULL };
    cr_assert(options.nodes >= 6 && options.nodes <= SIM_NODES_MAX);
    options.primaries = options.nodes / 2;
    struct sim *sim = sim_create(&options);
    if (!options.is_idle)
        sim_form(sim);
    sim_run(sim, options.node_timeout);
    struct traffic before = count_sent(sim);
    int64_t ms = 1000 * environment_number("SIM_SECONDS", 60);
    sim_run(sim, ms);
    struct traffic after = count_sent(sim);
    cr_assert(sim_is_settled(sim), "%s", sim_reason(sim));
    sim_free(sim);
    double node_seconds = options.nodes * (double)ms / 1000;
    struct traffic each = { (after.messages - before.messages) / node_seconds,
        (after.bytes - before.bytes) / node_seconds,
        (after.between_primaries - before.between_primaries) / node_seconds };
    if (getenv("SIM_NODES") != NULL)
        printf("%s messages: %.1f per second and node (%.1f between primaries), %.0f bytes\n",
            redis != 0 ? "full" : "compact", each.messages, each.between_primaries, each.bytes);
    return each;
}

Test(bus_cost, slotd_nodes_send_each_other_a_tenth_of_the_bytes, .timeout = 3600)
{
    struct traffic full = measure(UINT32_MAX), compact = measure(0);
    cr_assert_leq(compact.bytes, full.bytes / 10);
    cr_assert_leq(compact.messages, full.messages * 1.05);
}
