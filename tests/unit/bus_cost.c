/* What an idle cluster sends on its bus, in the simulation. Half of the nodes are primaries.
 * SIM_NODES=N and SIM_TIMEOUT=MS set the size and the node timeout, and print the figures. */
#include "tests/support/simulation.h"
#include <criterion/criterion.h>
#include <stdio.h>
#include <stdlib.h>

struct traffic {
    double messages, bytes;
};

static struct traffic count_sent(struct sim *sim)
{
    struct traffic sum = { 0 };
    for (unsigned i = 0; i < sim_options(sim)->nodes; i++) {
        for (unsigned type = 0; type < MESSAGE_TYPES; type++) {
            sum.messages += (double)sim_cluster(sim, i)->sent[type];
            sum.bytes += (double)sim_cluster(sim, i)->bytes_sent[type];
        }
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
        .redis = redis };
    cr_assert(options.nodes >= 6 && options.nodes <= SIM_NODES_MAX);
    options.primaries = options.nodes / 2;
    struct sim *sim = sim_create(&options);
    sim_form(sim);
    sim_run(sim, 2 * options.node_timeout);
    struct traffic before = count_sent(sim);
    sim_run(sim, 4 * options.node_timeout);
    struct traffic after = count_sent(sim);
    sim_free(sim);
    double node_seconds = options.nodes * 4.0 * (double)options.node_timeout / 1000;
    struct traffic each = { (after.messages - before.messages) / node_seconds,
        (after.bytes - before.bytes) / node_seconds };
    if (getenv("SIM_NODES") != NULL)
        printf("%s messages: %.1f messages and %.0f bytes per second and node, %.0f bytes each\n",
            redis != 0 ? "full" : "compact", each.messages, each.bytes, each.bytes / each.messages);
    return each;
}

Test(bus_cost, slotd_nodes_send_each_other_a_tenth_of_the_bytes, .timeout = 3600)
{
    struct traffic full = measure(UINT32_MAX), compact = measure(0);
    cr_assert_leq(compact.bytes, full.bytes / 10);
    cr_assert_leq(compact.messages, full.messages * 1.05);
}
