/* Gossip: every PING, PONG and MEET has entries about some other nodes. About a tenth of the nodes
 * are chosen at random. As each node pings all others within half a node timeout and gets as many
 * answers, a report reaches a majority well before it is too old to count. Nodes with PFAIL are
 * always included, so that a suspicion spreads as fast as pings do; and so is the node that gets
 * the message, if it is a primary (lease.c).
 *
 * Brief entries: if two slotd nodes know the same nodes at the same addresses, an entry about one
 * that is healthy says only when it last answered. So it is sent as that time and the node's index
 * in the table. Each message has a digest of the sender's table. Entries are brief only if the
 * receiver's last digest on that link is the same, and a receiver whose table has changed since
 * ignores them, as if the random choice had been smaller. Failure reports and the entry about the
 * receiver must not be lost, so they are always sent in full.
 *
 * PINGs: each second, of five random nodes, the one that has been silent for the longest time gets
 * one; and every node that has been silent for half of the node timeout, or will have been before
 * the next tick. */
#include "server/cluster/gossip.h"

#include "common/memory.h"
#include "server/cluster/cluster_state.h"
#include "server/cluster/failure.h"
#include "server/cluster/membership.h"
#include "server/cluster/outgoing.h"

#define XXH_INLINE_ALL
#include <xxhash.h>

enum {
    SAMPLE = 5,          /* random nodes, of which one is pinged */
    SAMPLE_PERIOD = 950, /* ms; a little less than a second, as ticks may come a little early */
    GOSSIP_MIN = 3,      /* entries of a message, if there are enough nodes */
    GOSSIP_SHARE = 10,   /* a message has entries about one node in this many */
    TRIES = 3,           /* random choices for each entry wanted */
    PONG_SKEW = 500,     /* ms that the clock of another node may be ahead */
};

static struct message_gossip gossip_make_entry(const struct cluster_node *node)
{
    return (struct message_gossip){
        .id = node->id,
        .ping_sent = (uint32_t)(node->ping_sent / 1000),
        .pong_received = (uint32_t)(node->pong_received / 1000),
        .address = node->address,
        .other_port = node->other_port,
        .flags = (uint16_t)node->flags,
    };
}

static bool gossip_is_allowed(const struct cluster *cluster, const struct cluster_node *node)
{
    return node != cluster->myself && node->gossip_serial != cluster->gossip_serial &&
           !node_has(node, NODE_HANDSHAKE | NODE_NO_ADDRESS);
}

/* Makes the node's entry, and keeps it from being chosen again for the same message. */
static struct message_gossip gossip_choose_node(
    const struct cluster *cluster, struct cluster_node *node)
{
    node->gossip_serial = cluster->gossip_serial;
    return gossip_make_entry(node);
}

struct message_gossip *gossip_choose_entries(
    struct cluster *cluster, struct cluster_node *to, uint16_t *count)
{
    const struct node_table *nodes = &cluster->nodes;
    struct message_gossip *entries = memory_alloc((nodes->count + 1) * sizeof(entries[0]));
    size_t wanted = nodes->count / GOSSIP_SHARE, chosen = 0;
    size_t others = nodes->count > 2 ? nodes->count - 2 : 0; /* without sender and receiver */
    if (wanted < GOSSIP_MIN)
        wanted = GOSSIP_MIN;
    if (wanted > others)
        wanted = others;
    cluster->gossip_serial++;
    /* A primary needs to know whether this node considers it failed. */
    if (to != NULL && node_is_primary(to) && gossip_is_allowed(cluster, to)) {
        entries[chosen] = gossip_choose_node(cluster, to);
        entries[chosen++].flags = (uint16_t)lease_opinion(cluster, to);
        wanted++;
    }
    /* A restarted primary tells each replica about the others, even those that are still down. They
     * may have joined in its absence, and it needs their offsets to find its election rank. */
    bool names_siblings =
        to != NULL && to->primary == cluster->myself && cluster_awaits_replica(cluster);
    for (size_t i = 0; names_siblings && i < nodes->count; i++) {
        struct cluster_node *node = nodes->items[i];
        if (node != to && node->primary == cluster->myself && gossip_is_allowed(cluster, node))
            entries[chosen++] = gossip_choose_node(cluster, node);
    }
    for (size_t tries = wanted * TRIES; tries > 0 && chosen < wanted; tries--) {
        struct cluster_node *node = nodes->items[cluster_random_below(cluster, nodes->count)];
        if (!gossip_is_allowed(cluster, node) || node_has(node, NODE_PFAIL) ||
            (!link_is_up(node) && node->slot_count == 0))
            continue;
        entries[chosen++] = gossip_choose_node(cluster, node);
    }
    for (size_t i = 0; i < nodes->count; i++)
        if (node_has(nodes->items[i], NODE_PFAIL) && gossip_is_allowed(cluster, nodes->items[i]))
            entries[chosen++] = gossip_make_entry(nodes->items[i]);
    *count = (uint16_t)chosen;
    return entries;
}

/* A hash of the IDs and addresses in the table of nodes, in their order; never 0. */
static uint64_t gossip_get_digest(struct cluster *cluster)
{
    uint64_t version = cluster->revision + cluster->nodes.changes, hash = 0;
    if (cluster->digest_version == version)
        return cluster->digest;
    for (size_t i = 0; i < cluster->nodes.count; i++) {
        const struct cluster_node *node = cluster->nodes.items[i];
        uint64_t ports = (uint64_t)node->address.port << 16 | node->address.bus_port;
        hash = XXH64(node->id.text, NODE_ID_LEN, hash ^ ports);
        hash = XXH64(node->address.ip, strlen(node->address.ip), hash);
    }
    cluster->digest_version = version;
    cluster->digest = hash | 1;
    return cluster->digest;
}

void gossip_shorten(struct cluster *cluster, const struct cluster_link *link,
    struct message *message, struct message_gossip *entries, struct buffer *briefs)
{
    message->digest = gossip_get_digest(cluster);
    if (link->node == NULL || link->digest != message->digest)
        return;
    uint16_t kept = 0;
    for (unsigned i = 0; i < message->gossip_count; i++) {
        const struct message_gossip *entry = &entries[i];
        if ((entry->flags & (NODE_FAIL | NODE_PFAIL)) != 0 ||
            node_id_equal(&entry->id, &link->node->id)) {
            entries[kept++] = *entry;
            continue;
        }
        uint16_t index = (uint16_t)nodes_position_of(&cluster->nodes, &entry->id);
        message_append_brief(briefs, (struct message_brief){ index, entry->pong_received });
    }
    message->gossip_count = kept;
    message->briefs = buffer_bytes(briefs);
}

/* If no node suspects the node, a PONG that another node got is as good as one of our own, and
 * saves a PING. */
static void gossip_use_pong_time(
    struct cluster *cluster, struct cluster_node *node, const struct message_gossip *gossip)
{
    int64_t time = (int64_t)gossip->pong_received * 1000;
    if ((gossip->flags & (NODE_FAIL | NODE_PFAIL)) == 0 && node->ping_sent == 0 &&
        node_count_reports(node, failure_oldest_valid_report(cluster)) == 0 &&
        time <= cluster->now + PONG_SKEW && time > node->pong_received)
        node->pong_received = time;
}

/* Whether the known address of the node may be wrong: it does not answer there, or another node
 * does, or it has never answered since this process started. (A host may have a new address after a
 * restart.) */
static bool gossip_may_have_moved(const struct cluster_node *node)
{
    return node_has(node, NODE_FAIL | NODE_PFAIL | NODE_NO_ADDRESS) ||
           (!node->refusals.was_up && !link_is_up(node));
}

/* A node that does not answer here, while another node considers it healthy, may have a new
 * address. */
static void gossip_use_address(
    struct cluster *cluster, struct cluster_node *node, const struct message_gossip *gossip)
{
    bool same = address_equal(&node->address, &gossip->address) &&
                node->address.bus_port == gossip->address.bus_port;
    if (!gossip_may_have_moved(node) || same || gossip->address.ip[0] == '\0' ||
        (gossip->flags & (NODE_NO_ADDRESS | NODE_FAIL | NODE_PFAIL)) != 0)
        return;
    links_close_outbound(cluster, node);
    node->address = gossip->address;
    node->other_port = gossip->other_port;
    node->flags &= ~(unsigned)NODE_NO_ADDRESS;
    cluster_changed_saved(cluster);
}

static void gossip_about_known(struct cluster *cluster, struct cluster_node *sender,
    struct cluster_node *node, const struct message_gossip *gossip, bool is_answer)
{
    if (node == cluster->myself) {
        lease_flags_received(cluster, sender, gossip->flags, is_answer);
        return;
    }
    failure_report_received(cluster, sender, node, (gossip->flags & (NODE_FAIL | NODE_PFAIL)) != 0);
    gossip_use_pong_time(cluster, node, gossip);
    gossip_use_address(cluster, node, gossip);
}

/* A member knows a node that is new here: it is added under its own ID, without a handshake.
 * Failure flags are not copied: this node finds that out itself, or gets reports. */
static void gossip_about_unknown(struct cluster *cluster, const struct message_gossip *gossip)
{
    enum { TAKEN = NODE_PRIMARY | NODE_REPLICA | NODE_NO_FAILOVER };
    unsigned flags = gossip->flags & TAKEN;
    if ((gossip->flags & (NODE_NO_ADDRESS | NODE_HANDSHAKE)) != 0 ||
        gossip->address.ip[0] == '\0' || gossip->address.bus_port == 0 ||
        blacklist_has(&cluster->blacklist, &gossip->id, cluster->now))
        return;
    if ((flags & NODE_REPLICA) != 0)
        flags &= ~(unsigned)NODE_PRIMARY;
    else
        flags |= NODE_PRIMARY;
    struct cluster_node *node = nodes_add(&cluster->nodes, &gossip->id, flags, cluster->now);
    if (node == NULL)
        return;
    node->shard_id = node->id;
    node->address = gossip->address;
    node->other_port = gossip->other_port;
    cluster_changed_saved(cluster);
}

static void gossip_forget_nodes(struct cluster *cluster, const struct message *message)
{
    struct message_forgotten forgotten;
    size_t cursor = 0;
    while (message_next_forgotten(message, &cursor, &forgotten)) {
        struct cluster_node *node = nodes_find(&cluster->nodes, &forgotten.id);
        if (node == NULL || node == cluster->myself || node == cluster->myself->primary)
            continue;
        int64_t time = BLACKLIST_TTL;
        if (forgotten.seconds < BLACKLIST_TTL / 1000)
            time = (int64_t)forgotten.seconds * 1000;
        blacklist_add(&cluster->blacklist, &node->id, cluster->now + time, cluster->now);
        membership_remove(cluster, node);
    }
}

static void gossip_read_briefs(
    struct cluster *cluster, struct cluster_node *sender, const struct message *message)
{
    if (message->briefs.len == 0 || message->digest != gossip_get_digest(cluster))
        return;
    for (size_t i = 0; i < message->briefs.len / MESSAGE_BRIEF_SIZE; i++) {
        struct message_brief brief = message_brief_at(message, i);
        if (brief.index >= cluster->nodes.count)
            continue;
        struct cluster_node *node = cluster->nodes.items[brief.index];
        if (node == cluster->myself)
            continue;
        failure_report_received(cluster, sender, node, false);
        gossip_use_pong_time(
            cluster, node, &(struct message_gossip){ .pong_received = brief.pong_received });
    }
}

void gossip_receive(struct cluster *cluster, struct cluster_node *sender,
    const struct message *message, bool is_answer)
{
    struct message_gossip gossip;
    gossip_read_briefs(cluster, sender, message); /* first: the other entries may add nodes */
    for (unsigned i = 0; i < message->gossip_count; i++) {
        if (!message_gossip_at(message, i, &gossip))
            continue;
        struct cluster_node *node = nodes_find(&cluster->nodes, &gossip.id);
        if (node != NULL)
            gossip_about_known(cluster, sender, node, &gossip, is_answer);
        else
            gossip_about_unknown(cluster, &gossip);
    }
    gossip_forget_nodes(cluster, message);
}

static bool gossip_can_ping(const struct cluster *cluster, const struct cluster_node *node)
{
    return node != cluster->myself && node->ping_sent == 0 && !node_has(node, NODE_HANDSHAKE) &&
           link_is_up(node);
}

static void gossip_ping_one_of_sample(struct cluster *cluster)
{
    const struct node_table *nodes = &cluster->nodes;
    struct cluster_node *oldest = NULL;
    for (unsigned i = 0; i < SAMPLE; i++) {
        struct cluster_node *node = nodes->items[cluster_random_below(cluster, nodes->count)];
        if (gossip_can_ping(cluster, node) &&
            (oldest == NULL || node->pong_received < oldest->pong_received))
            oldest = node;
    }
    if (oldest != NULL)
        outgoing_ping(cluster, oldest->link, MESSAGE_PING);
}

/* True if the node has been silent for half of the node timeout, or is the replica that waits for
 * this node's offset in a manual failover. */
static bool gossip_is_ping_due(const struct cluster *cluster, const struct cluster_node *node)
{
    if (cluster->manual_failover.paused && cluster->manual_failover.replica == node)
        return link_is_up(node);
    int64_t interval = cluster->config.node_timeout / 2 - health_ping_early(cluster);
    if (cluster->config.ping_interval > 0 && cluster->config.ping_interval < interval)
        interval = cluster->config.ping_interval;
    return node->ping_sent == 0 && cluster->now - node->pong_received > interval;
}

void gossip_tick(struct cluster *cluster)
{
    if (cluster->now - cluster->sample_time >= SAMPLE_PERIOD) {
        cluster->sample_time = cluster->now;
        gossip_ping_one_of_sample(cluster);
    }
    for (size_t i = 0; i < cluster->nodes.count; i++) {
        struct cluster_node *node = cluster->nodes.items[i];
        if (node == cluster->myself || node_has(node, NODE_HANDSHAKE | NODE_NO_ADDRESS) ||
            !gossip_is_ping_due(cluster, node))
            continue;
        if (link_is_up(node))
            outgoing_ping(cluster, node->link, MESSAGE_PING);
        else
            node->ping_sent = cluster->now; /* without a link: its silence counts from now on */
    }
}
