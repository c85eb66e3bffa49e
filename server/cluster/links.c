/* The bus thread knows links only by their IDs. As each new ID is higher than the last, the
 * table is sorted without effort. A node that has lost its outbound link gets a new one at the
 * next tick. */
#include "server/cluster/links.h"

#include "common/memory.h"
#include "server/cluster/cluster_state.h"
#include "server/cluster/crash_detection.h"
#include "server/cluster/outgoing.h"
#include <stdio.h>
#include <stdlib.h>
#include <sys/param.h>

enum {
    GOOD_AFTER = 1000,  /* ms: a link that has lasted this long was in use */
    SILENT_AFTER = 500, /* ms without a connection, or without an answer to a PING */
};

static size_t links_position_of(const struct link_table *table, uint64_t id)
{
    size_t low = 0, high = table->count;
    while (low < high) {
        size_t middle = (low + high) / 2;
        if (table->items[middle]->id < id)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

struct cluster_link *links_find(const struct cluster *cluster, uint64_t id)
{
    const struct link_table *table = &cluster->links;
    size_t at = links_position_of(table, id);
    return at < table->count && table->items[at]->id == id ? table->items[at] : NULL;
}

static struct cluster_link *links_add(struct cluster *cluster, bool inbound)
{
    struct link_table *table = &cluster->links;
    MEMORY_RESERVE(table->items, table->capacity, table->count + 1);
    struct cluster_link *link = memory_alloc_zeroed(1, sizeof(*link));
    link->id = ++table->last_id;
    link->inbound = inbound;
    link->created = cluster->now;
    table->items[table->count++] = link;
    return link;
}

static void links_remove(struct cluster *cluster, struct cluster_link *link)
{
    struct link_table *table = &cluster->links;
    size_t at = links_position_of(table, link->id);
    table->count--;
    memmove(
        &table->items[at], &table->items[at + 1], (table->count - at) * sizeof(table->items[0]));
    if (link->node != NULL && link->node->link == link)
        link->node->link = NULL;
    if (link->node != NULL && link->node->inbound == link)
        link->node->inbound = NULL;
    free(link);
    cluster->revision++;
}

/* False: the node announces an IP address, or its host name hasn't been resolved yet. */
static bool links_resolve(
    const struct cluster *cluster, const struct cluster_node *node, char ip[ADDRESS_IP_MAX])
{
    const struct cluster_host *host = &cluster->host;
    const char *name = node->address.ip;
    return host->resolve != NULL && name[0] != '\0' && !address_is_ip(name) &&
           host->resolve(host->context, name, node_has(node, NODE_HANDSHAKE),
               node->inbound != NULL ? node->inbound->peer_ip : NULL, ip);
}

/* Asks for a new outbound link to the node, which must have none. */
static void links_connect(struct cluster *cluster, struct cluster_node *node)
{
    struct cluster_link *link = links_add(cluster, false);
    link->node = node;
    node->link = link;
    struct address address = node->address;
    if (links_resolve(cluster, node, link->resolved_ip))
        memcpy(address.ip, link->resolved_ip, sizeof(address.ip));
    effects_connect(&cluster->effects, link->id, &address);
}

void links_close(struct cluster *cluster, struct cluster_link *link)
{
    effects_close(&cluster->effects, link->id);
    links_remove(cluster, link);
}

void links_close_outbound(struct cluster *cluster, struct cluster_node *node)
{
    if (node->link != NULL)
        links_close(cluster, node->link);
}

void links_set_sender(
    struct cluster *cluster, struct cluster_link *link, struct cluster_node *sender)
{
    if (!link->inbound || link->node == sender)
        return;
    if (link->node != NULL)
        link->node->inbound = NULL;
    if (sender->inbound != NULL)
        links_close(cluster, sender->inbound);
    link->node = sender;
    sender->inbound = link;
    cluster->revision++;
}

/* This is known for a link and not for a node, because another program may answer on the next link.
 * Only slotd has exactly these two of the flags that announce features (compared with Redis 7.0 to
 * 8.6, and Valkey 8.1 and 9.1), so others are not even sent the offer. They would ignore it. */
void links_set_peer(struct cluster_link *link, const struct message *message)
{
    if ((message->message_flags & MESSAGE_COMPACT) != 0)
        link->peer = LINK_PEER_COMPACT;
    else if ((message->flags & ~(NODE_EXTENSIONS - 1)) == (NODE_EXTENSIONS | NODE_LIGHT_HEADER))
        link->peer = LINK_PEER_POSSIBLE;
    else
        link->peer = LINK_PEER_OTHER;
    link->is_valkey = link->peer == LINK_PEER_OTHER && (message->flags & NODE_LIGHT_HEADER) != 0;
    link->digest = link->peer == LINK_PEER_COMPACT ? message->digest : 0;
}

uint64_t links_accepted(struct cluster *cluster, const char *peer_ip, const char *local_ip)
{
    struct cluster_link *link = links_add(cluster, true);
    link->connected = true;
    snprintf(link->peer_ip, sizeof(link->peer_ip), "%s", peer_ip);
    snprintf(link->local_ip, sizeof(link->local_ip), "%s", local_ip);
    return link->id;
}

bool links_connected(struct cluster *cluster, uint64_t id)
{
    struct cluster_link *link = links_find(cluster, id);
    if (link == NULL || link->inbound || link->connected)
        return false;
    struct cluster_node *node = link->node;
    link->connected = true;
    crash_detection_link_up(node);
    cluster->revision++;
    outgoing_ping(cluster, link, node_has(node, NODE_MEET) ? MESSAGE_MEET : MESSAGE_PING);
    slot_moves_tell_all(cluster, node);
    manual_failover_link_up(cluster, node);
    return true;
}

static struct cluster_node *links_lose(struct cluster *cluster, uint64_t id)
{
    struct cluster_link *link = links_find(cluster, id);
    if (link == NULL)
        return NULL;
    struct cluster_node *node = link->inbound ? NULL : link->node;
    links_remove(cluster, link);
    /* A node without a link cannot answer: its silence counts from now on. */
    if (node != NULL && node->ping_sent == 0)
        node->ping_sent = cluster->now;
    return node;
}

void links_refused(struct cluster *cluster, uint64_t id)
{
    struct cluster_node *node = links_lose(cluster, id);
    if (node != NULL)
        crash_detection_connection_refused(cluster, node);
}

void links_closed(struct cluster *cluster, uint64_t id)
{
    const struct cluster_link *link = links_find(cluster, id);
    if (link != NULL && link->node != NULL)
        crash_detection_link_closed(link->node);
    links_broken(cluster, id);
}

void links_broken(struct cluster *cluster, uint64_t id)
{
    const struct cluster_link *link = links_find(cluster, id);
    bool was_good = link != NULL && link->connected && cluster->now - link->created > GOOD_AFTER;
    struct cluster_node *node = links_lose(cluster, id);
    /* Connects again at once: if the node has crashed, its first refusal need not wait for the next
     * tick. But not if the other side accepts links only to close them. */
    if (node != NULL && was_good)
        links_connect(cluster, node);
}

/* A new connection may work where this one is stuck: the node has been silent for half of the node
 * timeout, or it has sent messages on its own link, but no answer on this one for two node
 * timeouts. */
static bool links_is_stuck(const struct cluster *cluster, const struct cluster_node *node)
{
    int64_t timeout = cluster->config.node_timeout, now = cluster->now;
    if (node->link == NULL || node->ping_sent == 0 || now - node->link->created <= timeout)
        return false;
    return now - node->ping_sent > 2 * timeout ||
           (now - node->ping_sent > timeout / 2 && now - node->data_received > timeout / 2);
}

/* Whether the node's host name no longer leads to the address of its link. It is looked up only
 * while the link doesn't work, or after the node has connected from elsewhere. */
static bool links_has_moved(const struct cluster *cluster, const struct cluster_node *node)
{
    const struct cluster_link *link = node->link, *inbound = node->inbound;
    char ip[ADDRESS_IP_MAX];
    if (link == NULL || link->resolved_ip[0] == '\0')
        return false;
    int64_t since = link->connected ? node->ping_sent : link->created;
    bool is_silent = since != 0 && cluster->now - MAX(since, link->created) > SILENT_AFTER;
    bool is_elsewhere = inbound != NULL && strcmp(inbound->peer_ip, link->resolved_ip) != 0 &&
                        cluster->now - inbound->created < cluster->config.node_timeout;
    if ((!is_silent && !is_elsewhere) || !links_resolve(cluster, node, ip))
        return false;
    return is_silent ? strcmp(ip, link->resolved_ip) != 0 : strcmp(ip, inbound->peer_ip) == 0;
}

void links_tick(struct cluster *cluster)
{
    for (size_t i = 0; i < cluster->nodes.count; i++) {
        struct cluster_node *node = cluster->nodes.items[i];
        if (node == cluster->myself || node_has(node, NODE_NO_ADDRESS))
            continue;
        if (links_is_stuck(cluster, node) || links_has_moved(cluster, node))
            links_close_outbound(cluster, node);
        if (node->link == NULL)
            links_connect(cluster, node);
    }
}

void links_free(struct cluster *cluster)
{
    for (size_t i = 0; i < cluster->links.count; i++)
        free(cluster->links.items[i]);
    free(cluster->links.items);
    cluster->links = (struct link_table){};
}
