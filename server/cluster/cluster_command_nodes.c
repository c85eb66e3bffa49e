/* The CLUSTER commands on nodes. The error texts are those of Redis 7.0, because clients compare
 * them. */
#include "server/cluster/cluster_command.h"
#include "server/cluster/cluster_state.h"
#include "server/cluster/epoch.h"
#include "server/cluster/failure.h"
#include "server/cluster/membership.h"

#include <arpa/inet.h>
#include <inttypes.h>

/* Writes the address as the C library does, so that one address always has the same text. */
static bool cluster_normalize_ip(struct bytes text, char *ip)
{
    char given[ADDRESS_IP_MAX] = {};
    struct in6_addr binary;
    if (text.len >= sizeof(given))
        return false;
    memcpy(given, text.data, text.len);
    if (inet_pton(AF_INET, given, &binary) == 1)
        return inet_ntop(AF_INET, &binary, ip, ADDRESS_IP_MAX) != NULL;
    if (inet_pton(AF_INET6, given, &binary) == 1)
        return inet_ntop(AF_INET6, &binary, ip, ADDRESS_IP_MAX) != NULL;
    return false;
}

static bool cluster_is_port(int64_t port)
{
    return port > 0 && port <= UINT16_MAX;
}

bool cluster_meet(struct cluster *cluster, struct bytes ip, int64_t port, int64_t bus_port,
    int64_t now, struct error *error)
{
    struct address address = {};
    cluster_begin_input(cluster, now);
    if (bus_port < 0)
        bus_port = port + ADDRESS_BUS_PORT_OFFSET;
    if (!cluster_normalize_ip(ip, address.ip) || !cluster_is_port(port) ||
        !cluster_is_port(bus_port))
        return error_set(
            error, "ERR Invalid node address specified: %.*s:%" PRId64, (int)ip.len, ip.data, port);
    address.port = (uint16_t)port;
    address.bus_port = (uint16_t)bus_port;
    membership_start_handshake(cluster, &address, 0, NODE_MEET);
    cluster_end_input(cluster);
    return true;
}

static struct cluster_node *cluster_find_node(
    struct cluster *cluster, struct bytes id, struct error *error)
{
    struct cluster_node *node = nodes_find_text(&cluster->nodes, id);
    if (node == NULL)
        error_set(error, "ERR Unknown node %.*s", (int)id.len, id.data);
    return node;
}

bool cluster_forget(struct cluster *cluster, struct bytes id, int64_t now, struct error *error)
{
    cluster_begin_input(cluster, now);
    struct cluster_node *node = cluster_find_node(cluster, id, error);
    if (node == NULL)
        return false;
    if (node == cluster->myself)
        return error_set(error, "ERR I tried hard but I can't forget myself...");
    if (node == cluster->myself->primary)
        return error_set(error, "ERR Can't forget my master!");
    blacklist_add(&cluster->blacklist, &node->id, cluster->now + BLACKLIST_TTL, cluster->now);
    membership_remove(cluster, node);
    cluster_end_input(cluster);
    return true;
}

bool cluster_close_links(
    struct cluster *cluster, struct bytes id, bool to, bool from, int64_t now, struct error *error)
{
    cluster_begin_input(cluster, now);
    struct cluster_node *node = cluster_find_node(cluster, id, error);
    if (node == NULL)
        return false;
    if (to)
        links_close_outbound(cluster, node);
    if (from && node->inbound != NULL)
        links_close(cluster, node->inbound);
    cluster_end_input(cluster);
    return true;
}

static size_t cluster_count_all_keys(const struct cluster *cluster)
{
    return cluster->host.count_all_keys(cluster->host.context);
}

bool cluster_replicate(struct cluster *cluster, struct bytes id, int64_t now, struct error *error)
{
    cluster_begin_input(cluster, now);
    struct cluster_node *node = cluster_find_node(cluster, id, error), *myself = cluster->myself;
    if (node == NULL)
        return false;
    if (node == myself)
        return error_set(error, "ERR Can't replicate myself");
    if (node_is_replica(node))
        return error_set(error, "ERR I can only replicate a master, not a replica.");
    if (node_is_primary(myself) &&
        (myself->slot_count != 0 || cluster_count_all_keys(cluster) != 0))
        return error_set(
            error, "ERR To set a master the node must be empty and without assigned slots.");
    node_role_become_replica(cluster, node);
    cluster_end_input(cluster);
    return true;
}

bool cluster_failover(
    struct cluster *cluster, enum cluster_failover how, int64_t now, struct error *error)
{
    cluster_begin_input(cluster, now);
    struct cluster_node *myself = cluster->myself, *primary = myself->primary;
    if (node_is_primary(myself))
        return error_set(error, "ERR You should send CLUSTER FAILOVER to a replica");
    if (primary == NULL)
        return error_set(error, "ERR I'm a replica but my master is unknown to me");
    if (cluster->host.replication(cluster->host.context).snapshot_offset > 0)
        return error_set(error, "LOADING This replica is loading a snapshot of its master");
    if (how == CLUSTER_FAILOVER_PLAIN && (node_is_failed(primary) || !link_is_up(primary)))
        return error_set(error, "ERR Master is down or failed, please use CLUSTER FAILOVER FORCE");
    if (how != CLUSTER_FAILOVER_TAKEOVER &&
        !cluster->host.replication(cluster->host.context).has_data)
        return error_set(error,
            "ERR This replica has never completed a synchronization with its master, or has "
            "restarted without keys or with files that may be another shard's. Wait until INFO "
            "replication shows master_link_status:up. CLUSTER FAILOVER TAKEOVER works now, but can "
            "replace the data of the master and of all its other replicas");
    if (how == CLUSTER_FAILOVER_PLAIN && (cluster->host.has_unsaved_conf(cluster->host.context) ||
                                             !cluster->host.can_save(cluster->host.context)))
        return error_set(error, "ERR This replica can't save its cluster configuration file");
    if (how == CLUSTER_FAILOVER_TAKEOVER) {
        cluster_log(cluster, LOG_NOTICE, "Taking over the master (user request).");
        manual_failover_end(cluster);
        epoch_take_new(cluster);
        election_take_over(cluster);
    } else {
        cluster_log(cluster, LOG_NOTICE, "%s failover user request accepted.",
            how == CLUSTER_FAILOVER_FORCE ? "Forced" : "Manual");
        manual_failover_begin(cluster, how == CLUSTER_FAILOVER_FORCE);
    }
    cluster_end_input(cluster);
    return true;
}

bool cluster_hand_over(struct cluster *cluster, int64_t now)
{
    cluster_begin_input(cluster, now);
    bool invited = !node_votes(cluster->myself) || manual_failover_invite(cluster, false);
    cluster_end_input(cluster);
    return invited;
}

static void cluster_forget_all(struct cluster *cluster)
{
    for (size_t i = cluster->nodes.count; i-- > 0;)
        if (cluster->nodes.items[i] != cluster->myself)
            membership_remove(cluster, cluster->nodes.items[i]);
}

static void cluster_reset_hard(struct cluster *cluster)
{
    struct node_id id = cluster_random_id(cluster);
    cluster->current_epoch = 0;
    cluster->last_vote_epoch = 0;
    cluster->myself->config_epoch = 0;
    nodes_rename(&cluster->nodes, cluster->myself, &id);
    cluster_log(
        cluster, LOG_NOTICE, "configEpoch set to 0 via CLUSTER RESET HARD, I'm %s now", id.text);
}

bool cluster_reset(struct cluster *cluster, bool hard, int64_t now, struct error *error)
{
    cluster_begin_input(cluster, now);
    struct cluster_node *myself = cluster->myself;
    if (node_is_primary(myself) && cluster_count_all_keys(cluster) != 0)
        return error_set(
            error, "ERR CLUSTER RESET can't be called with master nodes containing keys");
    if (node_is_replica(myself)) {
        node_role_become_primary(cluster);
        effects_add(&cluster->effects, CLUSTER_EFFECT_EMPTY_DATA, 0, false);
    }
    manual_failover_end(cluster);
    election_reset(cluster);
    ownership_end_all_moves(cluster);
    for (unsigned slot = 0; slot < SLOT_COUNT; slot++)
        ownership_clear(cluster, slot);
    cluster_forget_all(cluster);
    if (hard)
        cluster_reset_hard(cluster);
    myself->shard_id = cluster_random_id(cluster); /* its former shard may be named after it */
    cluster_changed_synced(cluster);
    cluster_end_input(cluster);
    return true;
}

bool cluster_bump_epoch(struct cluster *cluster, int64_t now, uint64_t *epoch)
{
    cluster_begin_input(cluster, now);
    bool bumped = epoch_bump(cluster);
    *epoch = cluster->myself->config_epoch;
    cluster_end_input(cluster);
    return bumped;
}

bool cluster_set_config_epoch(
    struct cluster *cluster, int64_t epoch, int64_t now, struct error *error)
{
    cluster_begin_input(cluster, now);
    struct cluster_node *myself = cluster->myself;
    if (epoch < 0)
        return error_set(error, "ERR Invalid config epoch specified: %" PRId64, epoch);
    if (cluster->nodes.count > 1)
        return error_set(error, "ERR The user can assign a config epoch only when the node does "
                                "not know any other node.");
    if (myself->config_epoch != 0)
        return error_set(error, "ERR Node config epoch is already non-zero");
    myself->config_epoch = (uint64_t)epoch;
    if (cluster->current_epoch < myself->config_epoch)
        cluster->current_epoch = myself->config_epoch;
    cluster_log(
        cluster, LOG_NOTICE, "configEpoch set to %" PRId64 " via CLUSTER SET-CONFIG-EPOCH", epoch);
    cluster_changed_saved(cluster);
    cluster_end_input(cluster);
    return true;
}

bool cluster_count_failure_reports(
    struct cluster *cluster, struct bytes id, int64_t now, int64_t *count, struct error *error)
{
    cluster_begin_input(cluster, now);
    struct cluster_node *node = cluster_find_node(cluster, id, error);
    if (node == NULL)
        return false;
    *count = node_count_reports(node, failure_oldest_valid_report(cluster));
    return true;
}

void cluster_drop_messages(struct cluster *cluster, int64_t type)
{
    enum { ALL_TYPES = -2 };
    cluster->dropped_types = type == ALL_TYPES                   ? UINT32_MAX
                             : type >= 0 && type < MESSAGE_TYPES ? 1u << type
                                                                 : 0;
}

void cluster_close_on_drop(struct cluster *cluster, bool closes)
{
    cluster->closes_on_drop = closes;
}
