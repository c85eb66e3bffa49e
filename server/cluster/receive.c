/* A message counts only if its sender is a known member of the cluster. There are three exceptions.
 * Every PING is answered with a PONG, because that is how a handshake learns the ID of this node.
 * A MEET from an unknown node starts a handshake with it. And the notice of a loading node names
 * the member in its payload (loading_notice.c). */
#include "server/cluster/receive.h"

#include "server/cluster/cluster_state.h"
#include "server/cluster/crash_detection.h"
#include "server/cluster/envelope.h"
#include "server/cluster/epoch.h"
#include "server/cluster/failure.h"
#include "server/cluster/gossip.h"
#include "server/cluster/membership.h"
#include "server/cluster/outgoing.h"
#include "server/cluster/vote.h"

#include <stdio.h>

struct incoming {
    struct cluster_link *link;
    struct cluster_node *sender; /* NULL: not a member */
    const struct message *message;
};

static void receive_start_handshake(struct cluster *cluster, const struct incoming *in)
{
    struct address address = in->message->address;
    if (address.ip[0] == '\0')
        snprintf(address.ip, sizeof(address.ip), "%s", in->link->peer_ip);
    if (address.ip[0] == '\0' || address.bus_port == 0)
        return;
    membership_start_handshake(cluster, &address, in->message->other_port, 0);
}

/* The first PONG of a handshake has the node's true ID. False: the node, and with it the link, is
 * gone. */
static bool receive_end_handshake(struct cluster *cluster, const struct incoming *in)
{
    struct cluster_node *node = in->link->node;
    const struct message *message = in->message;
    if (in->sender != NULL) {
        cluster_log(cluster, LOG_VERBOSE,
            "Handshake: we already know node %s, updating the address if needed.",
            in->sender->id.text);
        if (in->sender != cluster->myself)
            membership_update_address(cluster, in->sender, in->link, message);
        membership_remove(cluster, node);
        return false;
    }
    if (!nodes_rename(&cluster->nodes, node, &message->sender)) {
        membership_remove(cluster, node);
        return false;
    }
    nodes_end_handshake(&cluster->nodes, node);
    node->shard_id = node->id;
    node->flags |= node_id_is_set(&message->primary) ? NODE_REPLICA : NODE_PRIMARY;
    cluster_log(cluster, LOG_DEBUG, "Handshake with node %s completed.", node->id.text);
    cluster_changed_synced(cluster);
    return true;
}

/* Another node has this node's address now. */
static void receive_clear_address(struct cluster *cluster, struct cluster_node *node)
{
    cluster_log(
        cluster, LOG_DEBUG, "PONG contains mismatching sender ID. About node %s", node->id.text);
    node->flags |= NODE_NO_ADDRESS;
    node->address = (struct address){};
    node->other_port = 0;
    links_close_outbound(cluster, node);
    cluster_changed_saved(cluster);
}

static bool receive_check_outbound(struct cluster *cluster, const struct incoming *in)
{
    struct cluster_node *node = in->link->node;
    if (node_has(node, NODE_HANDSHAKE))
        return receive_end_handshake(cluster, in);
    if (node_id_equal(&node->id, &in->message->sender))
        return true;
    receive_clear_address(cluster, node);
    return false;
}

static void receive_update_description(struct cluster *cluster, const struct incoming *in)
{
    enum { TOLD = NODE_NO_FAILOVER | NODE_EXTENSIONS | NODE_LIGHT_HEADER };
    struct cluster_node *sender = in->sender;
    const struct message *message = in->message;
    const char *hostname = message->hostname != NULL ? message->hostname : "";
    unsigned flags = (sender->flags & ~(unsigned)TOLD) | (message->flags & TOLD);
    if (flags != sender->flags) {
        sender->flags = flags;
        cluster_changed(cluster);
    }
    if (strcmp(sender->hostname, hostname) != 0) {
        snprintf(sender->hostname, sizeof(sender->hostname), "%s", hostname);
        cluster_changed_saved(cluster);
    }
    node_role_shard_received(cluster, sender, message);
    if (!node_id_is_set(&message->received_shard_id))
        return; /* the sender doesn't know yet that this node understands the later extensions */
    sender->knows_shards = true;
    if (node_set_names(sender, &message->names))
        cluster_changed(cluster);
}

static void receive_update_slots(struct cluster *cluster, const struct incoming *in)
{
    struct cluster_node *sender = in->sender;
    const struct message *message = in->message;
    struct cluster_node *owner = node_is_primary(sender) ? sender : sender->primary;
    struct slot_set known;
    bool is_same_epoch = message->config_epoch == sender->claimed_epoch;
    if (owner == NULL)
        return;
    if (owner == sender)
        sender->claimed_epoch = message->config_epoch;
    ownership_get_claims(cluster, owner, &known);
    if (memcmp(&known, message->slots, sizeof(known)) == 0)
        return;
    if (owner == sender) {
        if (is_same_epoch && message->config_epoch == sender->config_epoch)
            ownership_remind_sender(cluster, sender, in->link, &known, message->slots);
        ownership_apply_claims(cluster, sender, message->config_epoch, message->slots);
    }
    ownership_correct_sender(cluster, sender, in->link, message->config_epoch, message->slots);
}

/* Whether the message is from the time before its sender won an election: it says that the sender
 * is a replica, and has the epoch of the election as the current one but not as the sender's own. A
 * primary that becomes a replica without having heard of a newer epoch sends the same, but hardly
 * ever at the same moment. So after the node timeout the message is believed. */
static bool receive_is_from_candidate(const struct cluster *cluster, const struct incoming *in)
{
    const struct cluster_node *sender = in->sender;
    const struct message *message = in->message;
    return node_id_is_set(&message->primary) && node_votes(sender) &&
           message->current_epoch == sender->config_epoch &&
           message->config_epoch < sender->config_epoch && sender->config_epoch_time != 0 &&
           cluster->now - sender->config_epoch_time < cluster->config.node_timeout;
}

/* Whether a newer message of the sender has come first, on the other link. A node never has a
 * current epoch below its own config epoch; so a message with a lower one is from before it got
 * that epoch. */
static bool receive_is_overtaken(const struct cluster *cluster, const struct incoming *in)
{
    return in->message->current_epoch < in->sender->config_epoch ||
           receive_is_from_candidate(cluster, in);
}

static void receive_from_member(struct cluster *cluster, const struct incoming *in)
{
    struct cluster_node *sender = in->sender;
    sender->data_received = cluster->now;
    if (sender->ping_sent == 0 && link_is_up(sender)) /* as good as a PONG, and saves a PING */
        sender->pong_received = cluster->now;
    crash_detection_message_received(sender);
    if (in->message->light)
        return;
    links_set_sender(cluster, in->link, sender);
    epoch_received(cluster, sender, in->message);
    if (sender->offset != in->message->offset)
        sender->offset_changed = sender->offset_time;
    if (sender->offset > in->message->offset)
        sender->offset_fell = cluster->now;
    if (in->link->inbound) {
        in->link->has_lower_offset |= in->message->offset < sender->inbound_offset;
        sender->inbound_offset = in->message->offset;
    }
    sender->offset = in->message->offset;
    sender->offset_time = cluster->now;
    sender->write_epoch = in->message->write_epoch;
    health_note_loaded(cluster, sender);
    manual_failover_offset_received(cluster, sender, in->message);
}

/* Returns when the PING was sent that this PONG answers, if its time was noted; else 0. */
static int64_t receive_match_ping(struct cluster_link *link)
{
    if (++link->pongs != link->timed_ping)
        return 0;
    link->timed_ping = 0;
    return link->timed_ping_sent;
}

static void receive_state(struct cluster *cluster, struct incoming *in)
{
    const struct message *message = in->message;
    bool is_answer = !in->link->inbound && message->type == MESSAGE_PONG;
    int64_t ping_sent = is_answer ? receive_match_ping(in->link) : 0;
    if (!in->link->inbound) {
        if (!receive_check_outbound(cluster, in))
            return;
        bool is_new = in->sender == NULL;
        in->sender = in->link->node;
        if (is_new)
            receive_from_member(cluster, in);
    }
    if (in->sender == NULL || in->sender == cluster->myself)
        return;
    struct cluster_node *sender = in->sender;
    receive_update_description(cluster, in);
    if (message->type != MESSAGE_PONG)
        membership_update_address(cluster, sender, in->link, message);
    failure_state_received(cluster, sender, message->is_down, is_answer);
    if (is_answer) {
        sender->is_slotd = in->link->peer == LINK_PEER_COMPACT;
        failure_pong_received(cluster, sender, message);
    }
    if (receive_is_overtaken(cluster, in))
        return;
    epoch_claim_received(cluster, sender, message);
    node_role_received(cluster, sender, message);
    receive_update_slots(cluster, in);
    node_role_follow_successor(cluster, sender);
    /* After the claims: a new epoch of this node would outrank those for slots that it is
     * giving. */
    ownership_read_release(cluster, sender, message->config_epoch, message->slots);
    epoch_resolve_collision(cluster, sender, message);
    lease_ping_answered(
        cluster, sender, ping_sent, (message->message_flags & MESSAGE_NO_ELECTION) != 0);
    ownership_resume_defense(cluster);
    gossip_receive(cluster, sender, message, is_answer);
}

/* The first message on a link may have had no shard ID. After CLUSTER RESET, Valkey then sees a
 * primary in this node's former shard. Up to version 9.1, it ignores all messages once that node is
 * a replica there with a lower epoch. So the new ID can't wait for the next PING. */
static void receive_announce_shard(struct cluster *cluster, struct cluster_link *link)
{
    if (node_is_primary(cluster->myself) && cluster->myself->slot_count == 0)
        outgoing_ping(cluster, link, MESSAGE_PONG);
}

/* The PONG comes last: if the sender has lost its slots, it must get the UPDATE first, or it would
 * treat the PONG as permission to continue (lease.c). */
static void receive_ping(struct cluster *cluster, struct incoming *in)
{
    const struct message *message = in->message;
    bool is_request = message->type != MESSAGE_PONG;
    uint64_t link_id = in->link->id;
    bool was_valkey = in->link->is_valkey;
    links_set_peer(in->link, message);
    if (in->link->is_valkey && !was_valkey && !is_request)
        receive_announce_shard(cluster, in->link);
    if (is_request)
        membership_learn_my_ip(cluster, in->link, in->sender, message);
    if (message->type == MESSAGE_MEET && in->sender == NULL && in->link->inbound)
        receive_start_handshake(cluster, in);
    receive_state(cluster, in);
    struct cluster_link *link = links_find(cluster, link_id); /* it may be closed by now */
    if (!is_request || link == NULL)
        return;
    if ((message->message_flags & MESSAGE_NO_ELECTION) != 0 && link->node != NULL &&
        link->node == cluster->myself->primary)
        election_promise(cluster);
    outgoing_ping(cluster, link, MESSAGE_PONG);
    if (link->node != NULL)
        lease_grant(cluster, link->node);
}

static void receive_fail(struct cluster *cluster, struct incoming *in)
{
    failure_fail_received(cluster, in->sender, in->message);
}

static void receive_publish(struct cluster *cluster, struct incoming *in)
{
    effects_publish(&cluster->effects, in->message->type == MESSAGE_PUBLISHSHARD,
        in->message->channel, in->message->payload);
}

/* Whether the request says that a replica of this node has data that this process lacks. A
 * connected replica is loading a snapshot of this process, not of an earlier one. */
static bool receive_claims_more_data(const struct cluster *cluster, const struct incoming *in)
{
    uint8_t flags = in->message->message_flags;
    if (!in->sender->is_loading)
        return (flags & (MESSAGE_FORCE_VOTE | MESSAGE_NO_ELECTION)) != 0;
    return !cluster_has_replica(cluster, in->sender, false) &&
           cluster->host.replication(cluster->host.context).loaded_offset < in->message->offset;
}

static void receive_auth_request(struct cluster *cluster, struct incoming *in)
{
    uint8_t flags = in->message->message_flags;
    bool is_own_replica = in->sender->primary == cluster->myself;
    bool wants_vote = (flags & MESSAGE_NO_ELECTION) == 0;
    in->sender->candidate_time = cluster->now;
    in->sender->is_loading = !wants_vote && (flags & MESSAGE_LOADING) != 0;
    if (is_own_replica && receive_claims_more_data(cluster, in))
        health_note_candidate(cluster, in->sender->is_loading);
    if (!wants_vote)
        return;
    if (is_own_replica)
        lease_contested(cluster, in->message);
    vote_requested(cluster, in->sender, in->message);
}

static void receive_auth_ack(struct cluster *cluster, struct incoming *in)
{
    election_vote_received(cluster, in->sender, in->message->current_epoch);
}

/* The sender's role is the one in the message: a late request of a replica that has taken over
 * since is not an invitation. */
static void receive_mfstart(struct cluster *cluster, struct incoming *in)
{
    if (node_id_is_set(&in->message->primary))
        manual_failover_requested(cluster, in->sender);
    else
        manual_failover_invited(
            cluster, in->sender, in->message->message_flags & MESSAGE_DISK_FAILED);
}

static void receive_update(struct cluster *cluster, struct incoming *in)
{
    const struct message *message = in->message;
    struct cluster_node *node = nodes_find(&cluster->nodes, &message->node);
    if (node == NULL)
        return;
    if (node == cluster->myself) {
        ownership_reminded(cluster, message->node_epoch, message->node_slots);
        return;
    }
    /* From a node that votes for this one, see ownership_tell_candidate. */
    if (node == cluster->myself->primary && node_is_failed(node) &&
        node->config_epoch == message->node_epoch) {
        ownership_add_claims(cluster, node, message->node_epoch, message->node_slots);
        return;
    }
    epoch_resolve_tie(cluster, node, message);
    /* The epoch of a replica that has replaced this node may be known from a message that was not
     * about slots. A node that is known as a primary announces its slots itself: the sender may be
     * wrong. */
    if (node->config_epoch > message->node_epoch ||
        (node->config_epoch == message->node_epoch && node->primary != cluster->myself))
        return;
    node_role_mark_primary(cluster, node, message->node_epoch, message->node_slots);
    node_set_config_epoch(node, message->node_epoch, cluster->now);
    cluster_changed_saved(cluster);
    ownership_apply_claims(cluster, node, message->node_epoch, message->node_slots);
}

static void receive_module(struct cluster *cluster, struct incoming *in)
{
    struct message_loading loading;
    if (message_decode_loading(in->message, &loading))
        health_note_loading(cluster, &loading);
    else if (in->sender != NULL && in->sender != cluster->myself)
        slot_moves_received(cluster, in->sender, in->message);
}

static const struct handler {
    void (*run)(struct cluster *cluster, struct incoming *in);
    bool from_anyone;
} receive_handlers[MESSAGE_TYPES] = {
    [MESSAGE_PING] = { receive_ping, true },
    [MESSAGE_PONG] = { receive_ping, true },
    [MESSAGE_MEET] = { receive_ping, true },
    [MESSAGE_FAIL] = { receive_fail, false },
    [MESSAGE_PUBLISH] = { receive_publish, false },
    [MESSAGE_AUTH_REQUEST] = { receive_auth_request, false },
    [MESSAGE_AUTH_ACK] = { receive_auth_ack, false },
    [MESSAGE_UPDATE] = { receive_update, false },
    [MESSAGE_MFSTART] = { receive_mfstart, false },
    [MESSAGE_MODULE] = { receive_module, true },
    [MESSAGE_PUBLISHSHARD] = { receive_publish, false },
};

/* A light header does not name the sender. It is the node that was named by the last full header on
 * this link, even if that node was not a member yet at that time. */
static struct cluster_node *receive_find_sender(
    struct cluster *cluster, struct cluster_link *link, const struct message *message)
{
    if (!message->light)
        link->sender_id = message->sender;
    struct cluster_node *sender = message->light && !link->inbound
                                      ? link->node
                                      : nodes_find(&cluster->nodes, &link->sender_id);
    return sender == NULL || node_has(sender, NODE_HANDSHAKE) ? NULL : sender;
}

/* For tests: see cluster_drop_messages. */
static void receive_drop(struct cluster *cluster, struct cluster_link *link, enum message_type type)
{
    if (cluster->closes_on_drop) {
        cluster_log(cluster, LOG_WARNING,
            "Closing a link that has received a dropped message of type %u", type);
        links_close(cluster, link);
        return;
    }
    cluster_log(cluster, LOG_VERBOSE, "Dropping a cluster bus message of type %u", type);
    if (!link->inbound && type == MESSAGE_PONG)
        receive_match_ping(link); /* the next PONG answers the next PING */
}

/* len: the bytes on the wire. */
static bool receive_decoded(
    struct cluster *cluster, struct cluster_link *link, const struct message *message, size_t len)
{
    cluster->received[message->type]++;
    cluster->bytes_received[message->type] += len;
    if (cluster->dropped_types >> message->type & 1) {
        receive_drop(cluster, link, message->type);
        return false;
    }
    struct incoming in = { link, receive_find_sender(cluster, link, message), message };
    if (in.sender != NULL && in.sender != cluster->myself)
        receive_from_member(cluster, &in);
    if (receive_handlers[message->type].from_anyone ||
        (in.sender != NULL && in.sender != cluster->myself))
        receive_handlers[message->type].run(cluster, &in);
    return true;
}

bool receive_message(struct cluster *cluster, uint64_t id, const void *data, size_t len)
{
    struct cluster_link *link = links_find(cluster, id);
    if (link == NULL)
        return false;
    struct bytes bytes = { data, len };
    struct buffer content = {};
    struct message message;
    struct error error;
    bool is_handled = false;
    if (envelope_unwrap(&bytes, &content, &error) &&
        message_decode(bytes.data, bytes.len, &message, &error)) {
        is_handled = receive_decoded(cluster, link, &message, len);
    } else {
        cluster_log(cluster, LOG_WARNING, "Ignoring an invalid cluster bus message from %s: %s",
            link->inbound ? link->peer_ip : link->node->address.ip, error.text);
        links_close(cluster, link);
    }
    buffer_free(&content);
    return is_handled;
}
