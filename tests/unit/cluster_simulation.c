/* Hundreds of simulated clusters with random faults: crashes, power failures, paused processes,
 * networks that are cut in one or both directions, connections that are reset, disks that fail; and
 * with random manual failovers and slot moves. During all of this, no two primaries may claim the
 * same slot with the same epoch. When the faults end, all nodes must agree on one owner for each
 * slot, and see no failed node.
 *
 * In a quarter of the clusters some nodes have the rules of redis-server as voters (simulation.h).
 *
 * SIM_SEED=N runs one schedule of faults, SIM_COUNT=N runs N of them, and SIM_LOG=1 prints the logs
 * of the nodes. Of the first 3,000 seeds, 709 is known to fail: a node restarts before it can save
 * its promotion (see "Disk failures" in conf/README.md).
 *
 * A primary with a new epoch has either won an election or taken the epoch without a vote
 * (epoch.c). An election never gives an epoch that another primary has. But two primaries on
 * different sides of a partition can both take the same epoch without a vote, and have it until
 * they hear from each other, as in Redis. To avoid that, the schedules never use CLUSTER FAILOVER
 * TAKEOVER, and move a slot only if redis-cli or slotctl would do it. Then it would take two slot
 * moves on different sides of a partition within one node timeout, and a failover of the same shard
 * between them. */
#include "tests/support/choice.h"
#include "tests/support/simulation.h"
#include "tests/support/wait.h"
#include <criterion/criterion.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#ifdef SLOTD_SANITIZE
enum { SCHEDULES = 60 };
#else
enum { SCHEDULES = 200 };
#endif

enum {
    /* In ms of simulated time. */
    FAULTS_TIME = 25000,   /* how long there are faults */
    SETTLE_LIMIT = 120000, /* how long the nodes may take to agree afterwards */
    PAUSE_MAX = 1500,      /* between two faults */
};

/* A forced failover does not ask the old primary, which may run and accept writes until it hears of
 * its successor. Half of the schedules have no forced failovers; in these, no two nodes may ever
 * accept writes for one slot. */
static bool may_force(const struct sim_options *options)
{
    return options->seed % 2 == 0;
}

static unsigned draw_node(struct sim *sim, const struct sim_options *options)
{
    return (unsigned)sim_random(sim, options->nodes);
}

static void kill_or_start(struct sim *sim, const struct sim_options *options)
{
    unsigned node = draw_node(sim, options);
    if (!sim_is_up(sim, node))
        sim_start(sim, node);
    else if (sim_random(sim, 4) == 0)
        sim_cut_power(sim, node);
    else
        sim_kill(sim, node);
}

static void start_one(struct sim *sim, const struct sim_options *options)
{
    for (unsigned i = 0; i < options->nodes; i++) {
        if (!sim_is_up(sim, i)) {
            sim_start(sim, i);
            return;
        }
    }
}

static void restart_at_once(struct sim *sim, const struct sim_options *options)
{
    unsigned node = draw_node(sim, options);
    if (!sim_is_up(sim, node))
        return;
    sim_kill(sim, node);
    if (may_force(options) && sim_random(sim, 3) == 0)
        sim_lose_data(sim, node); /* its replicas force a failover */
    sim_run(sim, (int64_t)sim_random(sim, 600));
    sim_start(sim, node);
}

static void pause_or_resume(struct sim *sim, const struct sim_options *options)
{
    unsigned node = draw_node(sim, options);
    if (!sim_is_up(sim, node))
        return;
    if (sim_runs(sim, node))
        sim_pause(sim, node);
    else
        sim_resume(sim, node);
}

static void partition(struct sim *sim, const struct sim_options *options)
{
    uint64_t sides = sim_random(sim, UINT64_C(1) << options->nodes);
    for (unsigned i = 0; i < options->nodes; i++)
        for (unsigned j = 0; j < options->nodes; j++)
            sim_cut(sim, i, j, ((sides >> i ^ sides >> j) & 1) != 0);
}

static void cut_one_way(struct sim *sim, const struct sim_options *options)
{
    unsigned from = draw_node(sim, options), to = draw_node(sim, options);
    if (from != to)
        sim_cut(sim, from, to, true);
}

static void isolate(struct sim *sim, const struct sim_options *options)
{
    sim_isolate(sim, draw_node(sim, options));
}

static void heal(struct sim *sim, const struct sim_options *options)
{
    (void)options;
    sim_heal(sim);
}

static void reset_connections(struct sim *sim, const struct sim_options *options)
{
    sim_reset_connections(sim, draw_node(sim, options));
}

static void refuse_or_not(struct sim *sim, const struct sim_options *options)
{
    sim_refuse(sim, draw_node(sim, options), sim_random(sim, 3) == 0);
}

static void fail_disk_or_not(struct sim *sim, const struct sim_options *options)
{
    sim_set_disk(sim, draw_node(sim, options), (enum sim_disk)sim_random(sim, SIM_DISK_STATES));
}

static void manual_failover(struct sim *sim, const struct sim_options *options)
{
    unsigned node = draw_node(sim, options);
    struct error error;
    if (!sim_runs(sim, node))
        return;
    bool force = sim_random(sim, 3) == 0 && may_force(options);
    cluster_failover(sim_cluster(sim, node),
        force ? CLUSTER_FAILOVER_FORCE : CLUSTER_FAILOVER_PLAIN, sim_now(sim), &error);
    sim_apply_effects(sim, node);
}

static bool set_slot(struct sim *sim, unsigned node, unsigned slot, enum cluster_setslot action,
    const struct node_id *id)
{
    struct error error;
    bool done = cluster_set_slot(
        sim_cluster(sim, node), slot, action, bytes_of(id->text), sim_now(sim), &error);
    sim_apply_effects(sim, node);
    return done;
}

/* What slotctl checks before it moves a slot: both nodes see the cluster as ok, and agree on the
 * slots and the epoch of the source, which owns this one. The target can save nodes.conf. */
static bool both_agree(struct sim *sim, unsigned source, unsigned target, unsigned slot)
{
    if (!sim_runs(sim, source) || !sim_runs(sim, target) ||
        !cluster_is_ok(sim_cluster(sim, source)) || !cluster_is_ok(sim_cluster(sim, target)))
        return false;
    const struct cluster_node *owner = sim_cluster(sim, source)->myself;
    const struct cluster_node *known = nodes_find(&sim_cluster(sim, target)->nodes, &owner->id);
    const struct cluster_host *host = &sim_cluster(sim, target)->host;
    return host->can_save(host->context) && slot_set_has(&owner->slots, slot) && known != NULL &&
           known->config_epoch == owner->config_epoch &&
           memcmp(&known->slots, &owner->slots, sizeof(known->slots)) == 0;
}

static void move_slot(struct sim *sim, const struct sim_options *options)
{
    unsigned slot = (unsigned)sim_random(sim, SLOT_COUNT), target = draw_node(sim, options);
    if (!sim_runs(sim, target) || !cluster_is_primary(sim_cluster(sim, target)))
        return;
    const struct cluster_node *owner = sim_cluster(sim, target)->slots.owner[slot];
    if (owner == NULL || owner == sim_cluster(sim, target)->myself)
        return;
    struct node_id source_id = owner->id, target_id = *cluster_my_id(sim_cluster(sim, target));
    unsigned source = sim_index(sim, &source_id);
    if (!both_agree(sim, source, target, slot) ||
        !set_slot(sim, target, slot, CLUSTER_SETSLOT_IMPORTING, &source_id) ||
        !set_slot(sim, source, slot, CLUSTER_SETSLOT_MIGRATING, &target_id))
        return;
    sim_run(sim, (int64_t)sim_random(sim, 500));
    if (!both_agree(sim, source, target, slot) || !cluster_is_primary(sim_cluster(sim, target)))
        return; /* a target that was replaced in the meantime refuses the slot */
    sim_set_keys(sim, source, slot, false);
    sim_set_keys(sim, target, slot, true);
    if (set_slot(sim, target, slot, CLUSTER_SETSLOT_NODE, &target_id))
        set_slot(sim, source, slot, CLUSTER_SETSLOT_NODE, &target_id);
}

static const struct fault {
    unsigned weight; /* how often it is chosen, compared with the others */
    void (*cause)(struct sim *sim, const struct sim_options *options);
} faults[] = {
    { 6, kill_or_start },
    { 5, start_one },
    { 3, restart_at_once },
    { 4, pause_or_resume },
    { 2, partition },
    { 3, cut_one_way },
    { 2, isolate },
    { 5, heal },
    { 2, reset_connections },
    { 2, refuse_or_not },
    { 2, fail_disk_or_not },
    { 4, manual_failover },
    { 5, move_slot },
};

static void cause_fault(struct sim *sim, const struct sim_options *options)
{
    enum { COUNT = sizeof(faults) / sizeof(faults[0]) };
    unsigned sum = 0, at = 0;
    for (unsigned i = 0; i < COUNT; i++)
        sum += faults[i].weight;
    unsigned drawn = (unsigned)sim_random(sim, sum);
    while (drawn >= faults[at].weight)
        drawn -= faults[at++].weight;
    faults[at].cause(sim, options);
}

/* Repairs the network, starts all nodes, and closes the slots whose move was interrupted, as an
 * operator would do. */
static void end_faults(struct sim *sim, const struct sim_options *options)
{
    static const struct node_id none;
    sim_heal(sim);
    for (unsigned i = 0; i < options->nodes; i++) {
        sim_refuse(sim, i, false);
        sim_set_disk(sim, i, SIM_DISK_WORKS);
        sim_resume(sim, i);
        if (!sim_is_up(sim, i))
            sim_start(sim, i);
    }
    sim_run(sim, 3 * options->node_timeout);
    for (unsigned i = 0; i < options->nodes; i++) {
        const struct cluster *cluster = sim_cluster(sim, i);
        for (unsigned slot = 0; slot < SLOT_COUNT && cluster_is_primary(cluster); slot++)
            if (cluster->slots.migrating_to[slot] != NULL ||
                cluster->slots.importing_from[slot] != NULL)
                set_slot(sim, i, slot, CLUSTER_SETSLOT_STABLE, &none);
    }
}

static struct sim_options draw_options(uint64_t seed)
{
    struct sim_options options = { .seed = seed };
    unsigned draw = (unsigned)(seed * 2654435761u >> 7);
    options.nodes = 3 + draw % 18;
    options.primaries = 3 + draw / 18 % (options.nodes - 2);
    if (options.primaries > options.nodes / 2 && options.nodes >= 6)
        options.primaries = options.nodes / 2;
    options.node_timeout = (const int[]){ 1000, 2000, 5000 }[draw / 7 % 3];
    options.delay_max = (const int[]){ 1, 10, 60 }[draw / 5 % 3];
    options.loss = (const unsigned[]){ 0, 5, 40 }[draw / 3 % 3];
    options.migration_barrier = (int)(draw / 11 % 2);
    if (seed % 4 == 3)
        options.redis = draw;
    return options;
}

static void run_schedule(uint64_t seed)
{
    struct sim_options options = draw_options(seed);
    struct sim *sim = sim_create(&options);
    sim_form(sim);
    for (int64_t end = sim_now(sim) + FAULTS_TIME; sim_now(sim) < end;) {
        cause_fault(sim, &options);
        sim_run(sim, (int64_t)sim_random(sim, PAUSE_MAX));
    }
    end_faults(sim, &options);
    bool settled = sim_run_until_settled(sim, SETTLE_LIMIT);
    cr_assert(settled,
        "seed %" PRIu64 " (%u nodes, %u primaries, timeout %" PRId64
        "): the nodes do not agree: %s",
        seed, options.nodes, options.primaries, options.node_timeout, sim_reason(sim));
    cr_assert(may_force(&options) || sim_doubled(sim) == 0,
        "seed %" PRIu64 ": two nodes accepted writes for one slot during %" PRId64 " ms", seed,
        sim_doubled(sim));
    sim_free(sim);
}

static uint64_t environment_number(const char *name, uint64_t otherwise)
{
    const char *text = getenv(name);
    return text != NULL ? strtoull(text, NULL, 10) : otherwise;
}

Test(cluster_simulation, nodes_agree_after_random_faults, SHORTENED_TEST, .timeout = 600)
{
    /* A schedule takes 0.1 s, so `make test` runs even fewer than a quarter of them. */
    int schedules = test_amount(choice_is_shortened() ? SCHEDULES / 4 : SCHEDULES, 4);
    uint64_t count = environment_number("SIM_COUNT", (uint64_t)schedules);
    if (getenv("SIM_SEED") != NULL) {
        run_schedule(environment_number("SIM_SEED", 1));
        return;
    }
    for (uint64_t seed = 1; seed <= count; seed++)
        run_schedule(seed);
}
