/* Which messages of other nodes are believed.
 *
 * Valkey 8 may send published messages with a light header, which does not name the sender. The
 * sender is the node that the last full header on the same link has named. Such a message is
 * delivered only if this node is a member of the cluster. */
#include "tests/support/lone_node.h"
#include "tests/support/simulation.h"
#include <criterion/criterion.h>

#define ME "1111111111111111111111111111111111111111"
#define MEMBER "2222222222222222222222222222222222222222"
#define STRANGER "3333333333333333333333333333333333333333"

static const char conf[] = ME " 10.0.0.1:1@2 myself,master - 0 0 1 connected 0-100\n" //
    MEMBER " 10.0.0.2:1@2 master - 0 0 2 connected 101-16383\n"
                              "vars currentEpoch 2 lastVoteEpoch 0\n";

struct receiver {
    struct cluster *cluster;
    uint64_t last_link; /* the last one that it wanted to open */
    unsigned delivered, closed;
    int64_t now;
};

static void count_effects(struct receiver *node)
{
    struct cluster_effect effect;
    while (cluster_next_effect(node->cluster, &effect)) {
        if (effect.kind == CLUSTER_EFFECT_CONNECT)
            node->last_link = effect.link;
        node->delivered += effect.kind == CLUSTER_EFFECT_PUBLISH;
        node->closed += effect.kind == CLUSTER_EFFECT_CLOSE;
    }
}

static void tick(struct receiver *node)
{
    node->now += 100;
    cluster_tick(node->cluster, node->now);
    count_effects(node);
}

static struct receiver create(void)
{
    struct receiver node = { .now = 1000000 };
    node.cluster = lone_node_create(conf, 2000, node.now);
    tick(&node);
    return node;
}

static uint64_t accept_link(struct receiver *node)
{
    return cluster_link_accepted(node->cluster, "10.0.0.9", "10.0.0.1", node->now);
}

static void receive(struct receiver *node, uint64_t link, const struct message *message)
{
    struct buffer bytes = {};
    message_encode(message, &bytes);
    cluster_receive(node->cluster, link, bytes.data, bytes.len, node->now);
    buffer_free(&bytes);
    count_effects(node);
}

static void receive_full_message(
    struct receiver *node, uint64_t link, enum message_type type, const char *sender)
{
    struct slot_set slots = {};
    struct message message = { .type = type,
        .current_epoch = 2,
        .config_epoch = 2,
        .flags = NODE_PRIMARY,
        .slots = &slots,
        .channel = BYTES("channel"),
        .payload = BYTES("text") };
    node_id_parse(bytes_of(sender), &message.sender);
    receive(node, link, &message);
}

/* Whether a message with a light header reaches the clients. It must never close the link. */
static bool delivers_light_message(struct receiver *node, uint64_t link, enum message_type type)
{
    unsigned delivered = node->delivered, closed = node->closed;
    receive(node, link,
        &(struct message){
            .type = type, .light = true, .channel = BYTES("channel"), .payload = BYTES("text") });
    cr_assert_eq(node->closed, closed);
    cr_assert_not_null(links_find(node->cluster, link));
    return node->delivered > delivered;
}

Test(receive, a_light_message_before_any_full_one_is_ignored)
{
    struct receiver node = create();
    uint64_t link = accept_link(&node);
    cr_expect_not(delivers_light_message(&node, link, MESSAGE_PUBLISH));
    cr_expect_not(delivers_light_message(&node, link, MESSAGE_PUBLISHSHARD));
    receive_full_message(&node, link, MESSAGE_PING, MEMBER);
    cr_expect(delivers_light_message(&node, link, MESSAGE_PUBLISH));
    cr_expect(delivers_light_message(&node, link, MESSAGE_PUBLISHSHARD));
    cluster_free(node.cluster);
}

Test(receive, a_light_message_counts_only_on_the_link_of_a_member)
{
    struct receiver node = create();
    uint64_t link = accept_link(&node), other = accept_link(&node);
    receive_full_message(&node, link, MESSAGE_PUBLISH, MEMBER);
    cr_expect_eq(node.delivered, 1);
    cr_expect(delivers_light_message(&node, link, MESSAGE_PUBLISH));
    cr_expect_not(delivers_light_message(&node, other, MESSAGE_PUBLISH));
    receive_full_message(&node, other, MESSAGE_PING, STRANGER);
    cr_expect_not(delivers_light_message(&node, other, MESSAGE_PUBLISH));
    cr_expect(delivers_light_message(&node, link, MESSAGE_PUBLISH));
    receive_full_message(&node, other, MESSAGE_PING, ME);
    cr_expect_not(
        delivers_light_message(&node, other, MESSAGE_PUBLISH), "the sender claims to be this node");
    cluster_free(node.cluster);
}

Test(receive, the_last_full_header_names_the_sender_of_light_messages)
{
    struct receiver node = create();
    uint64_t link = accept_link(&node);
    receive_full_message(&node, link, MESSAGE_PING, MEMBER);
    cr_expect(delivers_light_message(&node, link, MESSAGE_PUBLISH));
    receive_full_message(&node, link, MESSAGE_PING, STRANGER);
    cr_expect_not(delivers_light_message(&node, link, MESSAGE_PUBLISH));
    receive_full_message(&node, link, MESSAGE_PING, MEMBER);
    cr_expect(delivers_light_message(&node, link, MESSAGE_PUBLISH));
    cluster_free(node.cluster);
}

/* The full header may come before the node is a member. It counts as soon as the handshake is over,
 * and until the node is forgotten. */
Test(receive, light_messages_are_delivered_while_the_sender_is_a_member)
{
    struct receiver node = create();
    struct error error = { "" };
    uint64_t inbound = accept_link(&node);
    receive_full_message(&node, inbound, MESSAGE_PING, STRANGER);
    cr_expect_not(delivers_light_message(&node, inbound, MESSAGE_PUBLISH));
    cr_assert(
        cluster_meet(node.cluster, BYTES("10.0.0.3"), 1, 2, node.now, &error), "%s", error.text);
    uint64_t before = node.last_link;
    tick(&node);
    uint64_t outbound = node.last_link;
    cr_assert_neq(outbound, before);
    cluster_link_connected(node.cluster, outbound, node.now);
    count_effects(&node);
    cr_expect_not(
        delivers_light_message(&node, inbound, MESSAGE_PUBLISH), "the handshake is under way");
    cr_expect_not(delivers_light_message(&node, outbound, MESSAGE_PUBLISH));
    receive_full_message(&node, outbound, MESSAGE_PONG, STRANGER);
    cr_expect(delivers_light_message(&node, inbound, MESSAGE_PUBLISH));
    cr_expect(delivers_light_message(&node, outbound, MESSAGE_PUBLISH));
    cr_assert(cluster_forget(node.cluster, BYTES(STRANGER), node.now, &error), "%s", error.text);
    count_effects(&node);
    cr_expect_not(delivers_light_message(&node, inbound, MESSAGE_PUBLISH));
    cluster_free(node.cluster);
}

/* ---- Old and incomplete news about roles and slots ---- */

/* Gives node `at` a PING as if node `from` had sent it. */
static void give_ping(struct sim *sim, unsigned at, unsigned from, struct message *message)
{
    static const struct slot_set none;
    struct buffer bytes = {};
    struct cluster *cluster = sim_cluster(sim, at);
    message->type = MESSAGE_PING;
    message->sender = *cluster_my_id(sim_cluster(sim, from));
    message->address = sim_node_seen_by(sim, at, from)->address;
    if (message->slots == NULL)
        message->slots = &none;
    message_encode(message, &bytes);
    cluster_receive(
        cluster, sim_node_seen_by(sim, at, from)->inbound->id, bytes.data, bytes.len, sim_now(sim));
    sim_apply_effects(sim, at);
    buffer_free(&bytes);
}

Test(receive, a_replica_does_not_get_the_epoch_of_its_primary)
{
    struct sim *sim = sim_create_formed(4, 3, 24);
    uint64_t before = sim_node_seen_by(sim, 1, 3)->config_epoch;
    struct message message = {
        .current_epoch = 50, .config_epoch = 50, .primary = *cluster_my_id(sim_cluster(sim, 0))
    };
    give_ping(sim, 1, 3, &message);
    cr_assert_eq(sim_node_seen_by(sim, 1, 3)->config_epoch, before);
    cr_assert_eq(sim_cluster(sim, 1)->current_epoch, 50);
    sim_free(sim);
}

/* The message of the old owner may arrive before that of the new one. */
Test(receive, the_last_slot_of_a_primary_goes_to_its_new_primary)
{
    struct sim *sim = sim_create_formed(4, 3, 26);
    struct slot_set slots = {};
    uint64_t epoch = sim_node_seen_by(sim, 2, 1)->config_epoch;
    unsigned slot = SLOT_COUNT / 3 - 1; /* of node 0 */
    slot_set_add(&slots, slot);
    struct message message = { .current_epoch = 50,
        .config_epoch = epoch,
        .primary = *cluster_my_id(sim_cluster(sim, 1)),
        .slots = &slots };
    give_ping(sim, 2, 0, &message);
    cr_assert(node_is_replica(sim_node_seen_by(sim, 2, 0)));
    cr_assert_eq(sim_cluster(sim, 2)->slots.owner[slot], sim_node_seen_by(sim, 2, 1));
    cr_assert_null(sim_cluster(sim, 2)->slots.owner[0], "no message has named its owner");
    sim_free(sim);
}

Test(receive, a_message_with_an_old_epoch_changes_no_role)
{
    struct sim *sim = sim_create_formed(4, 3, 25);
    struct message message = { .current_epoch = 2, /* the epoch of node 2 is 3 */
        .config_epoch = 1,
        .primary = *cluster_my_id(sim_cluster(sim, 0)) };
    give_ping(sim, 1, 2, &message);
    cr_assert(node_votes(sim_node_seen_by(sim, 1, 2)));
    message.current_epoch = 50;
    give_ping(sim, 1, 2, &message);
    cr_assert(node_is_replica(sim_node_seen_by(sim, 1, 2)), "a message with a new epoch does");
    sim_free(sim);
}

/* After a restart with an old nodes.conf, another message may come before the first PING. Its
 * header has the sender's new epoch, too. */
Test(receive, only_a_message_about_slots_brings_the_epoch_of_its_sender)
{
    struct receiver node = create();
    uint64_t link = accept_link(&node);
    struct slot_set slots = {};
    struct message message = { .type = MESSAGE_AUTH_ACK,
        .current_epoch = 9,
        .config_epoch = 9,
        .flags = NODE_PRIMARY,
        .slots = &slots };
    node_id_parse(BYTES(MEMBER), &message.sender);
    receive(&node, link, &message);
    const struct cluster_node *member = nodes_find_text(&node.cluster->nodes, BYTES(MEMBER));
    cr_expect_eq(member->config_epoch, 2, "it would claim the slots that it had with a new epoch");
    cr_expect_eq(node.cluster->current_epoch, 9);
    message.type = MESSAGE_PING;
    receive(&node, link, &message);
    cr_expect_eq(member->config_epoch, 9);
    cluster_free(node.cluster);
}

/* A firewall may forget one of two connections. Then the other one alone still brings messages. */
Test(receive, a_link_without_answers_is_replaced_although_the_node_sends_on_its_own)
{
    enum { NODE_TIMEOUT = 2000 };
    struct receiver node = create();
    uint64_t inbound = accept_link(&node), outbound = node.last_link;
    cluster_link_connected(node.cluster, outbound, node.now);
    count_effects(&node);
    for (int64_t end = node.now + 4 * NODE_TIMEOUT; node.now < end; tick(&node))
        receive_full_message(&node, inbound, MESSAGE_PING, MEMBER);
    cr_expect_neq(node.last_link, outbound);
    cr_expect_null(links_find(node.cluster, outbound));
    cluster_free(node.cluster);
}
