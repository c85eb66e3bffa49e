/* The header says who this node is and which slots it owns (a replica: which its primary owns); the
 * body depends on the type. A message to many nodes is encoded once. */
#include "server/cluster/outgoing.h"

#include "server/cluster/cluster_state.h"
#include "server/cluster/envelope.h"
#include "server/cluster/gossip.h"

#include <stdio.h>
#include <stdlib.h>

static const struct cluster_node *outgoing_slot_owner(const struct cluster *cluster)
{
    const struct cluster_node *myself = cluster->myself;
    return myself->primary != NULL && node_is_replica(myself) ? myself->primary : myself;
}

/* A replica's offset is 0 only if it does not have its primary's data: that is how other nodes know
 * (vote.c). */
static uint64_t outgoing_get_offset(
    const struct cluster *cluster, const struct cluster_replication *replication)
{
    if (node_is_replica(cluster->myself) && cluster->role.data == PRIMARY_DATA_OTHER)
        return 0; /* the host hasn't been told of the new primary yet */
    uint64_t offset = election_get_offset(cluster, replication);
    if (cluster->election.snapshot_offset > offset)
        return cluster->election.snapshot_offset;
    bool is_first = node_is_replica(cluster->myself) && replication->has_data;
    return offset == 0 && is_first ? 1 : offset;
}

/* The header points to `slots`, which must live until the message is encoded. */
static struct message outgoing_make_header(
    const struct cluster *cluster, enum message_type type, struct slot_set *slots)
{
    const struct cluster_node *myself = cluster->myself, *owner = outgoing_slot_owner(cluster);
    struct cluster_replication replication = cluster->host.replication(cluster->host.context);
    ownership_get_claims(cluster, owner, slots);
    struct message message = {
        .type = type,
        .address = myself->address,
        .other_port = myself->other_port,
        .current_epoch = cluster->current_epoch,
        .config_epoch = owner->config_epoch,
        .offset = outgoing_get_offset(cluster, &replication),
        .write_epoch = replication.write_epoch,
        .sender = myself->id,
        .slots = slots,
        .flags = (uint16_t)myself->flags,
        .is_down = !cluster->health.ok || !lease_is_held(cluster),
    };
    /* Without cluster-announce-ip this is empty: the receiver takes the address from the socket. */
    snprintf(message.address.ip, sizeof(message.address.ip), "%s", cluster->config.announce_ip);
    if (owner != myself)
        message.primary = owner->id;
    if (node_is_primary(myself) && cluster->manual_failover.deadline != 0 &&
        cluster->manual_failover.paused && health_may_hand_over(cluster))
        message.message_flags |= MESSAGE_PAUSED;
    return message;
}

static struct shared_bytes *outgoing_encode(const struct message *message)
{
    struct buffer out = {};
    message_encode(message, &out);
    struct shared_bytes *bytes = shared_bytes_create(buffer_bytes(&out));
    buffer_free(&out);
    return bytes;
}

/* The same for a message with gossip on a LINK_PEER_COMPACT link. */
static struct shared_bytes *outgoing_encode_compact(struct cluster *cluster,
    const struct cluster_link *link, struct message message, struct message_gossip *gossip)
{
    struct buffer out = {}, briefs = {};
    gossip_shorten(cluster, link, &message, gossip, &briefs);
    message_encode(&message, &out);
    envelope_wrap(&out);
    struct shared_bytes *bytes = shared_bytes_create(buffer_bytes(&out));
    buffer_free(&out);
    buffer_free(&briefs);
    return bytes;
}

static void outgoing_send_on(struct cluster *cluster, const struct cluster_link *link,
    enum message_type type, struct shared_bytes *bytes)
{
    if (withdrawal_is_silent(cluster))
        return;
    cluster->sent[type]++;
    cluster->bytes_sent[type] += bytes->len;
    effects_send(&cluster->effects, link->id, bytes);
}

static bool outgoing_can_send_to(const struct cluster *cluster, const struct cluster_node *node)
{
    return node != cluster->myself && !node_has(node, NODE_HANDSHAKE) && link_is_up(node);
}

static void outgoing_broadcast(struct cluster *cluster, const struct message *message)
{
    struct shared_bytes *bytes = outgoing_encode(message);
    for (size_t i = 0; i < cluster->nodes.count; i++) {
        const struct cluster_node *node = cluster->nodes.items[i];
        if (outgoing_can_send_to(cluster, node))
            outgoing_send_on(cluster, node->link, message->type, bytes);
    }
    shared_bytes_release(bytes);
}

static void outgoing_send_to(
    struct cluster *cluster, const struct cluster_node *node, const struct message *message)
{
    if (!outgoing_can_send_to(cluster, node))
        return;
    struct shared_bytes *bytes = outgoing_encode(message);
    outgoing_send_on(cluster, node->link, message->type, bytes);
    shared_bytes_release(bytes);
}

static void outgoing_note_ping(
    const struct cluster *cluster, struct cluster_link *link, enum message_type type)
{
    link->pings++;
    if (!link_awaits_answer(link, cluster->lease.doubted)) {
        link->timed_ping = link->pings;
        link->timed_ping_sent = cluster->now;
    }
    /* The oldest PING without an answer tells for how long the node has been silent. */
    if (type == MESSAGE_PING && link->node->ping_sent == 0)
        link->node->ping_sent = cluster->now;
}

void outgoing_ping(struct cluster *cluster, struct cluster_link *link, enum message_type type)
{
    struct cluster_node *node = link->node, *myself = cluster->myself;
    struct slot_set slots;
    if (withdrawal_is_silent(cluster))
        return; /* no answer is expected */
    struct message message = outgoing_make_header(cluster, type, &slots);
    struct message_gossip *gossip = gossip_choose_entries(cluster, node, &message.gossip_count);
    message.gossip = gossip;
    message.hostname = myself->hostname[0] != '\0' ? myself->hostname : NULL;
    if (link->is_valkey ||
        (node != NULL && (node->knows_shards || node_has(node, NODE_LIGHT_HEADER))))
        message.shard_id = &myself->shard_id;
    /* Only to Valkey and slotd. Redis 8 would take the IPv4 address for its internal secret. */
    if (node != NULL && node_has(node, NODE_LIGHT_HEADER))
        message.names = myself->names;
    /* The flag also says that this node understands extensions, so it is set even without any. */
    message.message_flags |= MESSAGE_HAS_EXTENSIONS;
    if (node != NULL && (type == MESSAGE_PONG ? node->promised == cluster->now
                                              : lease_needs_promise(cluster, node)))
        message.message_flags |= MESSAGE_NO_ELECTION;
    if (link->peer >= LINK_PEER_POSSIBLE)
        message.message_flags |= MESSAGE_COMPACT;
    if (type != MESSAGE_PONG && !link->inbound)
        outgoing_note_ping(cluster, link, type);
    struct shared_bytes *bytes = link->peer == LINK_PEER_COMPACT
                                     ? outgoing_encode_compact(cluster, link, message, gossip)
                                     : outgoing_encode(&message);
    outgoing_send_on(cluster, link, type, bytes);
    shared_bytes_release(bytes);
    free(gossip);
}

static void outgoing_pong_to(struct cluster *cluster, const struct cluster_node *node)
{
    if (outgoing_can_send_to(cluster, node))
        outgoing_ping(cluster, node->link, MESSAGE_PONG);
}

void outgoing_pong_to_all(struct cluster *cluster)
{
    for (size_t i = 0; i < cluster->nodes.count; i++)
        outgoing_pong_to(cluster, cluster->nodes.items[i]);
}

void outgoing_pong_to_all_before(struct cluster *cluster, const struct cluster_node *last)
{
    for (size_t i = 0; i < cluster->nodes.count; i++)
        if (cluster->nodes.items[i] != last)
            outgoing_pong_to(cluster, cluster->nodes.items[i]);
    outgoing_pong_to(cluster, last);
}

void outgoing_pong_to_all_soon(struct cluster *cluster)
{
    cluster->pong_to_all = true;
}

void outgoing_pong_to_siblings(struct cluster *cluster)
{
    const struct cluster_node *primary = cluster->myself->primary;
    for (size_t i = 0; i < cluster->nodes.count; i++) {
        const struct cluster_node *node = cluster->nodes.items[i];
        if (primary != NULL && node->primary == primary)
            outgoing_pong_to(cluster, node);
    }
}

void outgoing_ping_primaries(struct cluster *cluster)
{
    for (size_t i = 0; i < cluster->nodes.count; i++) {
        const struct cluster_node *node = cluster->nodes.items[i];
        if (node_votes(node) && outgoing_can_send_to(cluster, node))
            outgoing_ping(cluster, node->link, MESSAGE_PING);
    }
}

void outgoing_ping_all(struct cluster *cluster)
{
    for (size_t i = 0; i < cluster->nodes.count; i++)
        if (outgoing_can_send_to(cluster, cluster->nodes.items[i]))
            outgoing_ping(cluster, cluster->nodes.items[i]->link, MESSAGE_PING);
}

void outgoing_fail(
    struct cluster *cluster, const struct cluster_node *node, const struct cluster_node *to)
{
    struct slot_set slots;
    struct message message = outgoing_make_header(cluster, MESSAGE_FAIL, &slots);
    message.node = node->id;
    if (to != NULL)
        outgoing_send_to(cluster, to, &message);
    else
        outgoing_broadcast(cluster, &message);
}

void outgoing_update(
    struct cluster *cluster, const struct cluster_link *link, const struct cluster_node *about)
{
    if (link == NULL || !link->connected)
        return;
    struct slot_set slots, claims;
    struct message message = outgoing_make_header(cluster, MESSAGE_UPDATE, &slots);
    ownership_get_claims(cluster, about, &claims);
    message.node = about->id;
    message.node_epoch = about->config_epoch;
    message.node_slots = &claims;
    struct shared_bytes *bytes = outgoing_encode(&message);
    outgoing_send_on(cluster, link, message.type, bytes);
    shared_bytes_release(bytes);
}

void outgoing_header_only(
    struct cluster *cluster, struct cluster_node *to, enum message_type type, uint8_t flags)
{
    struct slot_set slots;
    struct message message = outgoing_make_header(cluster, type, &slots);
    message.message_flags |= flags;
    outgoing_send_to(cluster, to, &message);
}

void outgoing_module(struct cluster *cluster, struct cluster_node *to, struct bytes payload)
{
    struct slot_set slots;
    struct message message = outgoing_make_header(cluster, MESSAGE_MODULE, &slots);
    message.module_payload = payload;
    outgoing_send_to(cluster, to, &message);
}

void outgoing_publish(
    struct cluster *cluster, bool sharded, struct bytes channel, struct bytes payload)
{
    struct slot_set slots;
    struct message message =
        outgoing_make_header(cluster, sharded ? MESSAGE_PUBLISHSHARD : MESSAGE_PUBLISH, &slots);
    message.channel = channel;
    message.payload = payload;
    if (channel.len + payload.len > MESSAGE_SIZE_MAX - MESSAGE_HEADER_SIZE - 8) {
        cluster_log(cluster, LOG_WARNING,
            "A published message of %zu bytes is too long for the cluster bus. Subscribers on "
            "other nodes will not receive it",
            payload.len);
        return;
    }
    /* Encoded when the first node needs it: with a full header, and with a light one. */
    struct shared_bytes *full = NULL, *light = NULL;
    for (size_t i = 0; i < cluster->nodes.count; i++) {
        const struct cluster_node *node = cluster->nodes.items[i];
        if (!outgoing_can_send_to(cluster, node) ||
            (sharded && node_shard_primary(node) != node_shard_primary(cluster->myself)))
            continue;
        message.light = node_has(node, NODE_LIGHT_HEADER);
        struct shared_bytes **bytes = message.light ? &light : &full;
        if (*bytes == NULL)
            *bytes = outgoing_encode(&message);
        outgoing_send_on(cluster, node->link, message.type, *bytes);
    }
    shared_bytes_release(full);
    shared_bytes_release(light);
}
