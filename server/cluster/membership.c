/* A node that is met has a random ID here until its first PONG brings the real one; until then
 * nothing else in its messages counts. A node that does not answer in time is removed. That time is
 * at least Redis's default node timeout (15 s): with a short one, a node that is slow while it
 * starts could never join. */
#include "server/cluster/membership.h"

#include "server/cluster/cluster_state.h"

#include <stdio.h>

enum {
    HANDSHAKE_TIMEOUT_MIN = 15000, /* ms */
    DOUBT = 10,                    /* node timeouts; by then all nodes use the present address */
};

static bool membership_is_in_handshake(const struct cluster *cluster, const struct address *address)
{
    for (size_t i = 0; i < cluster->nodes.count; i++) {
        const struct cluster_node *node = cluster->nodes.items[i];
        if (node_has(node, NODE_HANDSHAKE) && strcmp(node->address.ip, address->ip) == 0 &&
            node->address.bus_port == address->bus_port)
            return true;
    }
    return false;
}

struct cluster_node *membership_start_handshake(
    struct cluster *cluster, const struct address *address, uint16_t other_port, unsigned flags)
{
    if (membership_is_in_handshake(cluster, address))
        return NULL;
    struct node_id id = cluster_random_id(cluster);
    struct cluster_node *node =
        nodes_add(&cluster->nodes, &id, NODE_HANDSHAKE | flags, cluster->now);
    if (node == NULL)
        return NULL;
    node->address = *address;
    node->other_port = other_port;
    cluster_changed(cluster);
    return node;
}

void membership_remove(struct cluster *cluster, struct cluster_node *node)
{
    links_close_outbound(cluster, node);
    if (node->inbound != NULL)
        links_close(cluster, node->inbound);
    if (cluster->manual_failover.replica == node || cluster->myself->primary == node)
        manual_failover_end(cluster);
    ownership_remove_node(cluster, node);
    nodes_remove(&cluster->nodes, node);
    cluster_changed_saved(cluster);
}

void membership_update_address(struct cluster *cluster, struct cluster_node *node,
    const struct cluster_link *link, const struct message *message)
{
    struct address address = message->address;
    /* The node's outbound link was opened to the known address, so that address is right. */
    if (link == node->link)
        return;
    if (address.ip[0] == '\0')
        snprintf(address.ip, sizeof(address.ip), "%s",
            link->inbound ? link->peer_ip : link->node->address.ip);
    if (address_equal(&address, &node->address) && address.bus_port == node->address.bus_port &&
        node->other_port == message->other_port)
        return;
    node->address = address;
    node->other_port = message->other_port;
    node->flags &= ~(unsigned)NODE_NO_ADDRESS;
    links_close_outbound(cluster, node);
    cluster_log(cluster, LOG_NOTICE, "Address updated for node %s, now %s:%u",
        node_label(node).text, address.ip, (unsigned)address.port);
    cluster_changed_saved(cluster);
}

/* A MEET is sent to the address that the operator has chosen. A PING counts if the IP is not known,
 * or may be old: from nodes.conf, as the host may have changed address since, or from an
 * announcement that no longer applies. For a while the other nodes may still use the old one, so
 * the newest link decides. */
static bool membership_may_teach_my_ip(const struct cluster *cluster,
    const struct cluster_link *link, const struct cluster_node *sender,
    const struct message *message)
{
    return message->type == MESSAGE_MEET || cluster->myself->address.ip[0] == '\0' ||
           (cluster->now < cluster->ip_doubtful_until && link->id > cluster->ip_link &&
               sender != NULL && sender != cluster->myself);
}

void membership_learn_my_ip(struct cluster *cluster, const struct cluster_link *link,
    const struct cluster_node *sender, const struct message *message)
{
    char *ip = cluster->myself->address.ip;
    const char *local_ip = link->local_ip;
    if (cluster->config.announce_ip[0] != '\0' || local_ip[0] == '\0' ||
        !membership_may_teach_my_ip(cluster, link, sender, message))
        return;
    cluster->ip_link = link->id;
    if (strcmp(ip, local_ip) == 0)
        return;
    snprintf(ip, ADDRESS_IP_MAX, "%s", local_ip);
    cluster_log(cluster, LOG_NOTICE, "IP address for this node updated to %s", ip);
    cluster_changed_saved(cluster);
}

void membership_doubt_my_ip(struct cluster *cluster)
{
    cluster->ip_link = 0;
    cluster->ip_doubtful_until = cluster->now + cluster->config.node_timeout * DOUBT;
}

void membership_tick(struct cluster *cluster)
{
    int64_t timeout = cluster->config.node_timeout;
    if (timeout < HANDSHAKE_TIMEOUT_MIN)
        timeout = HANDSHAKE_TIMEOUT_MIN;
    for (size_t i = cluster->nodes.count; i-- > 0;) {
        struct cluster_node *node = cluster->nodes.items[i];
        if (node_has(node, NODE_HANDSHAKE) && cluster->now - node->created > timeout)
            membership_remove(cluster, node);
    }
}
