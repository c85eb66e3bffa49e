/* An orphan is a primary with slots that has lost its last good replica. It gets one from the
 * primary that has the most, as long as that one keeps cluster-migration-barrier replicas. All
 * replicas choose the same one without talking to each other: among the replicas of the primaries
 * with the most, the one with the smallest ID. It migrates once the primary has been an orphan for
 * DELAY, and only if another replica of its own primary has all that it has: both may be needed at
 * any moment. */
#include "server/cluster/replica_migration.h"

#include "server/cluster/cluster_state.h"

enum { DELAY = 5000 /* ms */ };

static bool replica_migration_is_good(const struct cluster_node *node)
{
    return !node_has(node, NODE_FAIL | NODE_PFAIL);
}

static bool replica_migration_may_take_over(const struct cluster_node *node)
{
    return replica_migration_is_good(node) && !node_has(node, NODE_NO_FAILOVER);
}

/* Whether the primary has two electable replicas: one for the orphan, and one to keep. */
static bool replica_migration_has_spare(
    const struct cluster *cluster, const struct cluster_node *primary)
{
    unsigned count = 0;
    for (size_t i = 0; primary->replica_count >= 2 && i < cluster->nodes.count; i++)
        count += cluster->nodes.items[i]->primary == primary &&
                 replica_migration_may_take_over(cluster->nodes.items[i]);
    return count >= 2;
}

static bool replica_migration_is_orphan(const struct cluster_node *node, unsigned good_replicas)
{
    return node_votes(node) && !node_is_failed(node) && node_has(node, NODE_MIGRATE_TO) &&
           good_replicas == 0;
}

/* The wait begins anew while this replica is not in sync, and when the recorded offset is too old to
 * show that another replica keeps up. */
static void replica_migration_note_orphan(struct cluster *cluster, struct cluster_node *orphan)
{
    struct cluster_replication replication = cluster->host.replication(cluster->host.context);
    if (!replication.link_up) {
        orphan->orphaned_time = 0;
    } else if (orphan->orphaned_time == 0 ||
               cluster->now - orphan->orphaned_time > 2 * DELAY + cluster->config.node_timeout) {
        orphan->orphaned_time = cluster->now;
        orphan->orphaned_offset = replication.offset;
    }
}

/* Updates the time at which each primary became an orphan. Returns the first orphan or NULL; *most:
 * the highest number of good replicas of a primary that can spare one. */
static struct cluster_node *replica_migration_find_orphan(struct cluster *cluster, unsigned *most)
{
    struct cluster_node *orphan = NULL;
    *most = 0;
    for (size_t i = 0; i < cluster->nodes.count; i++) {
        struct cluster_node *node = cluster->nodes.items[i];
        unsigned good = nodes_count_good_replicas(&cluster->nodes, node);
        if (!node_is_primary(node) || !replica_migration_is_orphan(node, good)) {
            node->orphaned_time = 0;
        } else {
            replica_migration_note_orphan(cluster, node);
            if (orphan == NULL)
                orphan = node;
        }
        if (node_is_primary(node) && !node_is_failed(node) && good > *most &&
            replica_migration_has_spare(cluster, node))
            *most = good;
    }
    return orphan;
}

/* The table is sorted by ID, so the first replica that fits has the smallest ID. */
static const struct cluster_node *replica_migration_choose_replica(
    const struct cluster *cluster, unsigned most)
{
    for (size_t i = 0; i < cluster->nodes.count; i++) {
        const struct cluster_node *node = cluster->nodes.items[i];
        if (node->primary != NULL && node_is_primary(node->primary) &&
            nodes_count_good_replicas(&cluster->nodes, node->primary) == most &&
            replica_migration_may_take_over(node) &&
            replica_migration_has_spare(cluster, node->primary))
            return node;
    }
    return NULL;
}

/* Whether this replica is in sync, and an electable sibling has reached the offset that this one
 * had when the wait began. A replica that has never synchronized announces the offset 0. */
static bool replica_migration_can_be_spared(
    const struct cluster *cluster, const struct cluster_node *orphan)
{
    const struct cluster_node *myself = cluster->myself;
    bool spared = false, has_keys = cluster->host.count_all_keys(cluster->host.context) > 0;
    for (size_t i = 0; i < cluster->nodes.count; i++) {
        const struct cluster_node *node = cluster->nodes.items[i];
        spared |= node != myself && node->primary == myself->primary &&
                  replica_migration_may_take_over(node) &&
                  node->offset >= orphan->orphaned_offset && (node->offset > 0 || !has_keys);
    }
    struct cluster_replication replication = cluster->host.replication(cluster->host.context);
    return spared && replication.link_up && !replication.has_unique_data;
}

void replica_migration_tick(struct cluster *cluster)
{
    const struct cluster_config *config = &cluster->config;
    const struct cluster_node *myself = cluster->myself;
    unsigned most;
    if (myself->primary == NULL || !config->allow_replica_migration)
        return;
    struct cluster_node *orphan = replica_migration_find_orphan(cluster, &most);
    unsigned mine = nodes_count_good_replicas(&cluster->nodes, myself->primary);
    if (orphan == NULL || !cluster->health.ok || most < 2 || mine != most ||
        mine <= (unsigned)config->migration_barrier ||
        replica_migration_choose_replica(cluster, most) != myself ||
        cluster->now - orphan->orphaned_time <= DELAY || config->replica_no_failover ||
        cluster->host.has_unsaved_conf(cluster->host.context) ||
        !replica_migration_can_be_spared(cluster, orphan))
        return;
    cluster_log(cluster, LOG_NOTICE, "Migrating to orphaned master %s", node_label(orphan).text);
    node_role_become_replica(cluster, orphan);
}
