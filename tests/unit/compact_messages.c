/* Envelopes and brief gossip: which nodes get them, and that nothing in them is lost or misread. */
#include "server/cluster/envelope.h"
#include "server/cluster/outgoing.h"
#include "tests/support/simulation.h"
#include <criterion/criterion.h>
#include <stdlib.h>

enum { SLOTD_FLAGS = NODE_PRIMARY | NODE_MYSELF | NODE_EXTENSIONS | NODE_LIGHT_HEADER };

/* A message as it was sent, and decoded. */
struct sent {
    struct buffer wire, content;
    struct message message;
};

static void free_sent(struct sent *sent)
{
    buffer_free(&sent->wire);
    buffer_free(&sent->content);
}

/* Takes the node's effects, and returns the last message among them. */
static struct sent take_sent(struct cluster *cluster)
{
    struct sent sent = {};
    struct cluster_effect effect;
    while (cluster_next_effect(cluster, &effect)) {
        if (effect.kind != CLUSTER_EFFECT_SEND)
            continue;
        sent.wire.len = 0;
        buffer_append(&sent.wire, effect.bytes.data, effect.bytes.len);
    }
    struct bytes bytes = buffer_bytes(&sent.wire);
    cr_assert(envelope_unwrap(&bytes, &sent.content, NULL));
    cr_assert(message_decode(bytes.data, bytes.len, &sent.message, NULL));
    return sent;
}

/* A PING from node 0 to node 1, which is not delivered. */
static struct sent make_ping(struct sim *sim)
{
    outgoing_ping(sim_cluster(sim, 0), sim_node_seen_by(sim, 0, 1)->link, MESSAGE_PING);
    return take_sent(sim_cluster(sim, 0));
}

/* Gives the message to node 1 on the link, and returns its PONG. */
static struct sent answer(struct sim *sim, uint64_t link, const struct message *message)
{
    struct buffer bytes = {};
    message_encode(message, &bytes);
    cluster_receive(sim_cluster(sim, 1), link, bytes.data, bytes.len, sim_now(sim));
    buffer_free(&bytes);
    return take_sent(sim_cluster(sim, 1));
}

static struct sim *create_calm(void)
{
    struct sim *sim = sim_create_formed(6, 3, 1);
    sim_run(sim, 4 * SIM_TIMEOUT);
    return sim;
}

/* Node 0 is replaced by other programs with the same ID, each with a new link. */
Test(compact_messages, are_offered_and_sent_only_to_slotd)
{
    static const struct {
        const char *name;
        uint16_t flags;
        uint8_t message_flags;
        bool is_offered, is_compact;
    } peers[] = {
        { "slotd", SLOTD_FLAGS, MESSAGE_COMPACT, true, true },
        { "Redis", 0x11, 0, false, false },
        { "the first PING of slotd", SLOTD_FLAGS, 0, true, false },
        { "Valkey 8.1", 0x1811, 0, false, false },
        { "Valkey 9.1", 0x1c11, 0, false, false },
    };
    struct sim *sim = create_calm();
    struct sent ping = make_ping(sim);
    struct message message = ping.message;
    message.gossip_count = 0;
    for (size_t i = 0; i < sizeof(peers) / sizeof(peers[0]); i++) {
        message.flags = peers[i].flags;
        message.message_flags = peers[i].message_flags;
        struct sent pong = answer(sim,
            cluster_link_accepted(sim_cluster(sim, 1), "10.0.0.1", "10.0.0.2", sim_now(sim)),
            &message);
        cr_expect_eq(pong.message.message_flags,
            MESSAGE_HAS_EXTENSIONS | (peers[i].is_offered ? MESSAGE_COMPACT : 0), "%s",
            peers[i].name);
        cr_expect_eq(pong.content.len > 0, peers[i].is_compact, "%s", peers[i].name);
        cr_expect_eq(pong.message.digest != 0, peers[i].is_compact, "%s", peers[i].name);
        free_sent(&pong);
    }
    free_sent(&ping);
    sim_free(sim);
}

Test(compact_messages, have_full_entries_about_the_receiver_and_about_failures)
{
    struct sim *sim = create_calm();
    sim_node_seen_by(sim, 0, 2)->flags |= NODE_PFAIL;
    struct sent ping = make_ping(sim);
    struct message_gossip receiver, suspect;
    cr_assert_gt(ping.message.briefs.len, 0);
    cr_assert_eq(ping.message.gossip_count, 2);
    cr_assert(message_gossip_at(&ping.message, 0, &receiver));
    cr_assert(message_gossip_at(&ping.message, 1, &suspect));
    cr_expect_eq(sim_index(sim, &receiver.id), 1);
    cr_expect_eq(sim_index(sim, &suspect.id), 2);
    free_sent(&ping);
    sim_free(sim);
}

Test(compact_messages, have_only_full_entries_for_a_node_that_knows_another_address)
{
    struct sim *sim = create_calm();
    sim_node_seen_by(sim, 0, 2)->address.ip[0] = '2';
    cluster_changed(sim_cluster(sim, 0));
    struct sent ping = make_ping(sim);
    cr_expect_eq(ping.message.briefs.len, 0);
    cr_expect_gt(ping.message.gossip_count, 1);
    free_sent(&ping);
    sim_free(sim);
}

/* Whether a brief entry about node 2 tells node 1 that node 2 is healthy. */
static bool believes_brief(struct sim *sim, const struct message *ping)
{
    struct cluster_node *node = sim_node_seen_by(sim, 1, 2);
    struct message message = *ping;
    struct buffer briefs = {};
    size_t index = nodes_position_of(&sim_cluster(sim, 1)->nodes, &node->id);
    message_append_brief(&briefs, (struct message_brief){ UINT16_MAX, 1000 });
    message_append_brief(&briefs, (struct message_brief){ (uint16_t)index, 1000 });
    message.gossip_count = 0;
    message.briefs = buffer_bytes(&briefs);
    node->ping_sent = node->pong_received = 0;
    node_add_report(node, sim_node_seen_by(sim, 1, 0), sim_now(sim), 0);
    struct sent pong = answer(sim, sim_node_seen_by(sim, 1, 0)->inbound->id, &message);
    free_sent(&pong);
    buffer_free(&briefs);
    cr_assert_eq(node->report_count == 0, node->pong_received == 1000 * 1000);
    return node->report_count == 0;
}

Test(compact_messages, brief_entries_are_ignored_if_the_table_has_changed_meanwhile)
{
    struct sim *sim = create_calm();
    struct sent ping = make_ping(sim);
    struct error error;
    cr_expect(believes_brief(sim, &ping.message));
    cr_assert(cluster_forget(sim_cluster(sim, 1),
        bytes_of(cluster_my_id(sim_cluster(sim, 5))->text), sim_now(sim), &error));
    cr_expect_not(believes_brief(sim, &ping.message));
    free_sent(&ping);
    sim_free(sim);
}

Test(compact_messages, ports_are_swapped_and_damage_is_noticed_in_an_envelope)
{
    struct sim *sim = create_calm();
    struct sent ping = make_ping(sim);
    struct buffer content = {};
    struct bytes bytes = buffer_bytes(&ping.wire);
    envelope_swap_ports(ping.wire.data, ping.wire.len);
    cr_assert(envelope_unwrap(&bytes, &content, NULL));
    cr_expect_not(bytes_equal(bytes, buffer_bytes(&ping.content)));
    message_swap_ports(ping.content.data, ping.content.len);
    cr_expect(bytes_equal(bytes, buffer_bytes(&ping.content)));
    for (size_t len = MESSAGE_LIGHT_HEADER_SIZE + 1; len < ping.wire.len; len++) {
        content.len = 0;
        bytes = (struct bytes){ ping.wire.data, len };
        cr_assert_not(envelope_unwrap(&bytes, &content, NULL) &&
                      message_decode(bytes.data, bytes.len, &ping.message, NULL));
    }
    buffer_free(&content);
    free_sent(&ping);
    sim_free(sim);
}

/* Any byte of an offset or an epoch may look like the run beside it. */
Test(compact_messages, any_sequence_of_runs_comes_out_of_an_envelope_unchanged)
{
    static const char *const alphabets[] = { "", "\xff", "0123456789abcdef", "/:`gAF\x01\xfe" };
    static const size_t lengths[] = { 1, 2, 3, 9, 15, 16, 17, 40, 63, 64, 65, 300 };
    for (int round = 0; round < 2000; round++) {
        struct buffer original = {}, wrapped = {}, content = {};
        for (int runs = 1 + round % 8; runs > 0; runs--) {
            const char *letters = alphabets[rand() % 4];
            for (size_t left = lengths[rand() % 12]; left > 0; left--)
                buffer_append_char(&original, *letters ? letters[rand() % strlen(letters)] : 0);
        }
        buffer_append(&wrapped, original.data, original.len);
        envelope_wrap(&wrapped);
        struct bytes bytes = buffer_bytes(&wrapped);
        cr_assert(envelope_unwrap(&bytes, &content, NULL));
        cr_assert(bytes_equal(bytes, buffer_bytes(&original)), "round %d", round);
        buffer_free(&original);
        buffer_free(&wrapped);
        buffer_free(&content);
    }
}
