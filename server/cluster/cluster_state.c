/* What every input has in common. It sets the time, does its own work in one of the other files,
 * and ends with the checks below: whatever may follow from any change (an election starts or is
 * won, the cluster is ok or down, replication has another primary) is looked at in this one place,
 * so that the files need not know each other's rules. */
#include "server/cluster/cluster_state.h"

void cluster_begin_input(struct cluster *cluster, int64_t now)
{
    if (now > cluster->now)
        cluster->now = now;
}

void cluster_end_input(struct cluster *cluster)
{
    manual_failover_check(cluster);
    election_check(cluster);
    lease_check(cluster);
    if (cluster->check_health)
        health_check(cluster);
    node_role_check(cluster);
}

void cluster_changed(struct cluster *cluster)
{
    cluster->revision++;
    cluster->check_health = true;
    cluster->lease.is_outdated = true;
}

void cluster_changed_saved(struct cluster *cluster)
{
    cluster_changed(cluster);
    effects_save(&cluster->effects, false);
}

void cluster_changed_synced(struct cluster *cluster)
{
    cluster_changed(cluster);
    effects_save(&cluster->effects, true);
}

bool cluster_has_replica(
    const struct cluster *cluster, const struct cluster_node *node, bool online)
{
    const struct cluster_host *host = &cluster->host;
    return host->has_replica(host->context, node->address.ip, node->address.port, online) ||
           host->has_replica(host->context, node->address.ip, node->other_port, online);
}

/* The generator splitmix64: several numbers are needed for every message. */
uint64_t cluster_random_below(struct cluster *cluster, uint64_t bound)
{
    uint64_t value = cluster->random_state += UINT64_C(0x9e3779b97f4a7c15);
    value = (value ^ (value >> 30)) * UINT64_C(0xbf58476d1ce4e5b9);
    value = (value ^ (value >> 27)) * UINT64_C(0x94d049bb133111eb);
    return (value ^ (value >> 31)) % bound;
}

struct node_id cluster_random_id(struct cluster *cluster)
{
    static const char digits[] = "0123456789abcdef";
    uint8_t bytes[NODE_ID_LEN / 2];
    struct node_id id = {};
    cluster->host.random(cluster->host.context, bytes, sizeof(bytes));
    for (size_t i = 0; i < sizeof(bytes); i++) {
        id.text[i * 2] = digits[bytes[i] >> 4];
        id.text[i * 2 + 1] = digits[bytes[i] & 15];
    }
    return id;
}
