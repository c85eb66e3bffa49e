/* Votes of one node, to which the test sends messages: which replicas get its vote, that the vote
 * is saved before it is sent, and what the node believes about the winner of an election. */
#include "server/cluster/crash_detection.h"
#include "tests/support/lone_node.h"
#include <criterion/criterion.h>

#define ME "1111111111111111111111111111111111111111"
#define FAILED "2222222222222222222222222222222222222222"
#define REPLICA "3333333333333333333333333333333333333333"
#define OTHER_REPLICA "4444444444444444444444444444444444444444"
#define THIRD "5555555555555555555555555555555555555555"

enum { TIMEOUT = 2000, START = 1000000 };

static const char conf[] = ME " 10.0.0.1:1@2 myself,master - 0 0 1 connected 0-99\n" //
    FAILED " 10.0.0.2:1@2 master,fail - 0 0 2 connected 100-16000\n"                 //
    REPLICA " 10.0.0.3:1@2 slave " FAILED " 0 0 2 connected\n"                       //
    OTHER_REPLICA " 10.0.0.4:1@2 slave " FAILED " 0 0 2 connected\n"                 //
    THIRD " 10.0.0.5:1@2 master - 0 0 4 connected 16001-16383\n"
                              "vars currentEpoch 5 lastVoteEpoch 5\n";

struct voter {
    struct cluster *cluster;
    int64_t now;
    uint64_t links[16]; /* to the other nodes, in the order of `conf` */
    unsigned link_count;
};

static void drain(struct voter *voter)
{
    struct cluster_effect effect;
    while (cluster_next_effect(voter->cluster, &effect))
        if (effect.kind == CLUSTER_EFFECT_CONNECT)
            voter->links[voter->link_count++] = effect.link;
}

static struct voter create(void)
{
    struct voter voter = { .now = START };
    voter.cluster = lone_node_create(conf, TIMEOUT, voter.now);
    cluster_tick(voter.cluster, voter.now);
    drain(&voter);
    cr_assert_eq(voter.link_count, 4);
    for (unsigned i = 0; i < voter.link_count; i++)
        cluster_link_connected(voter.cluster, voter.links[i], voter.now);
    drain(&voter);
    return voter;
}

struct request {
    const char *candidate;
    uint64_t epoch, config_epoch;
    unsigned slot; /* claimed in addition to the slots of its primary */
    uint8_t message_flags;
    bool as_primary;
    uint64_t offset;
};

static struct request good(const char *candidate, uint64_t epoch)
{
    return (struct request){ candidate, epoch, 2, 100, 0, false, 10 };
}

static void receive(struct voter *voter, const struct message *message)
{
    struct buffer bytes = {};
    message_encode(message, &bytes);
    uint64_t link = cluster_link_accepted(voter->cluster, "10.0.0.9", "10.0.0.1", voter->now);
    cluster_receive(voter->cluster, link, bytes.data, bytes.len, voter->now);
    buffer_free(&bytes);
}

/* Whether the node answers with its vote, which must be on the disk before it is sent. */
static bool gets_vote(struct voter *voter, struct request request)
{
    struct slot_set slots = {};
    struct cluster_effect effect;
    slot_set_add_range(&slots, 100, 16000);
    slot_set_add(&slots, request.slot);
    struct message message = { .type = MESSAGE_AUTH_REQUEST,
        .current_epoch = request.epoch,
        .config_epoch = request.config_epoch,
        .slots = &slots,
        .offset = request.offset,
        .message_flags = request.message_flags };
    node_id_parse(bytes_of(request.candidate), &message.sender);
    if (!request.as_primary)
        node_id_parse(BYTES(FAILED), &message.primary);
    receive(voter, &message);
    bool voted = false, saved = false;
    while (cluster_next_effect(voter->cluster, &effect)) {
        struct message sent;
        saved |= effect.kind == CLUSTER_EFFECT_SAVE && effect.sync;
        if (effect.kind != CLUSTER_EFFECT_SEND)
            continue;
        cr_assert(message_decode(effect.bytes.data, effect.bytes.len, &sent, NULL));
        if (sent.type != MESSAGE_AUTH_ACK)
            continue;
        voted = true;
        cr_assert(saved, "the vote was sent before it was saved");
        cr_assert_eq(sent.current_epoch, request.epoch);
    }
    return voted;
}

Test(vote, a_replica_of_a_failed_primary_gets_it)
{
    struct voter voter = create();
    cr_assert(gets_vote(&voter, good(REPLICA, 6)));
    cr_assert_eq(voter.cluster->last_vote_epoch, 6);
    struct buffer text = {};
    saved_state_write(voter.cluster, &text);
    cr_assert_not_null(memmem(text.data, text.len, "currentEpoch 6 lastVoteEpoch 6", 30));
    buffer_free(&text);
    cluster_free(voter.cluster);
}

Test(vote, one_per_epoch_and_per_primary_in_two_timeouts)
{
    struct voter voter = create();
    cr_assert(gets_vote(&voter, good(REPLICA, 6)));
    cr_assert(gets_vote(&voter, good(REPLICA, 6)),
        "the same request again: the answer may have been lost");
    cr_assert_not(gets_vote(&voter, good(OTHER_REPLICA, 6)), "the same epoch");
    cr_assert_not(gets_vote(&voter, good(OTHER_REPLICA, 7)),
        "less than two timeouts after the last vote for a replica of this primary");
    voter.now += 2 * TIMEOUT + 1;
    cr_assert_not(gets_vote(&voter, good(OTHER_REPLICA, 6)), "still the same epoch");
    cr_assert(gets_vote(&voter, good(OTHER_REPLICA, 7)));
    struct request manual = good(REPLICA, 8);
    manual.message_flags = MESSAGE_FORCE_VOTE;
    cr_assert_not(gets_vote(&voter, manual), "both would win");
    voter.now += 1000;
    cr_assert(gets_vote(&voter, manual), "a manual failover need not wait longer");
    manual.candidate = OTHER_REPLICA;
    cr_assert_not(gets_vote(&voter, manual), "the same epoch, in a manual failover");
    cr_assert_not(gets_vote(&voter, good(REPLICA, 6)), "an old epoch");
    cluster_free(voter.cluster);
}

Test(vote, is_refused_to_these_requests)
{
    static const struct {
        const char *why;
        struct request request;
    } cases[] = {
        { "an unknown node",
            { "9999999999999999999999999999999999999999", 6, 2, 100, 0, false, 10 } },
        { "an old epoch", { REPLICA, 4, 2, 100, 0, false, 10 } },
        { "the epoch of the last vote", { REPLICA, 5, 2, 100, 0, false, 10 } },
        { "a slot with a newer owner", { REPLICA, 6, 2, 16001, 0, false, 10 } },
        { "an old config epoch for its slots", { REPLICA, 6, 1, 100, 0, false, 10 } },
        { "a primary", { THIRD, 6, 4, 100, 0, true, 10 } },
        { "a primary, in a manual failover", { THIRD, 6, 4, 100, MESSAGE_FORCE_VOTE, true, 10 } },
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        struct voter voter = create();
        cr_assert_not(gets_vote(&voter, cases[i].request), "%s", cases[i].why);
        cluster_free(voter.cluster);
    }
}

Test(vote, needs_a_failed_primary_or_a_manual_failover)
{
    struct voter voter = create();
    struct request request = good(REPLICA, 6);
    voter.cluster->nodes.items[1]->flags &= ~(unsigned)NODE_FAIL;
    cr_assert_not(gets_vote(&voter, request));
    request.message_flags = MESSAGE_FORCE_VOTE;
    cr_assert(gets_vote(&voter, request));
    cluster_free(voter.cluster);
}

/* An answer of this node allows the primary to accept writes for one node timeout. Until then, this
 * node must not vote for its replica. */
Test(vote, is_refused_while_the_primary_may_still_accept_writes)
{
    struct voter voter = create();
    struct cluster_node *failed = voter.cluster->nodes.items[1];
    failed->lease_granted = voter.now;
    voter.now += TIMEOUT - 1;
    cr_assert_not(gets_vote(&voter, good(REPLICA, 6)));
    voter.now += 1;
    cr_assert(gets_vote(&voter, good(REPLICA, 6)));
    cluster_free(voter.cluster);
}

/* Offset 0 is that of a replica that was never in sync. Where the primary has written nothing, it
 * has all there is. */
Test(vote, is_refused_for_a_replica_without_data)
{
    struct voter voter = create();
    struct request request = good(REPLICA, 6);
    request.offset = 0;
    voter.cluster->nodes.items[1]->offset = 100;
    cr_assert_not(gets_vote(&voter, request));
    request.message_flags = MESSAGE_FORCE_VOTE;
    cr_assert_not(gets_vote(&voter, request));
    voter.cluster->nodes.items[1]->offset = 0;
    cr_assert(gets_vote(&voter, request));
    cluster_free(voter.cluster);
}

/* The primary listens again, but is still loading its data. The vote must not wait for it: a
 * replica that is a redis-server asks only once. */
Test(vote, a_replica_of_a_crashed_primary_gets_it_although_the_primary_restarts)
{
    struct voter voter = create();
    struct cluster_node *failed = voter.cluster->nodes.items[1];
    failed->flags &= ~(unsigned)NODE_FAIL;
    failed->lease_granted = voter.now;
    voter.cluster->nodes.items[2]->offset = 10;
    crash_detection_pong_received(failed);
    crash_detection_link_closed(failed);
    for (int i = 0; i < 4; i++, voter.now += 100) {
        cluster_tick(voter.cluster, voter.now);
        crash_detection_connection_refused(voter.cluster, failed);
    }
    cr_assert(failed->refusals.crashed);
    failed->flags |= NODE_FAIL; /* the other primary has seen it, too */
    crash_detection_link_up(failed);
    drain(&voter);
    cr_assert(gets_vote(&voter, good(REPLICA, 6)));
    cluster_free(voter.cluster);
}

Test(vote, is_refused_for_an_epoch_that_a_primary_already_has)
{
    struct voter voter = create();
    voter.cluster->nodes.items[1]->config_epoch = 6; /* taken when it had imported a slot */
    struct request request = good(REPLICA, 6);
    request.config_epoch = 6;
    cr_assert_not(gets_vote(&voter, request));
    request.epoch = 7;
    cr_assert(gets_vote(&voter, request));
    cluster_free(voter.cluster);
}

Test(vote, nodes_without_slots_do_not_vote)
{
    struct voter voter = create();
    struct cluster_range mine = { 0, 99 };
    cr_assert(cluster_del_slots(voter.cluster, &mine, 1, voter.now, NULL));
    drain(&voter);
    cr_assert_not(gets_vote(&voter, good(REPLICA, 6)));
    cluster_free(voter.cluster);
}

Test(vote, only_votes_of_primaries_count_and_each_once)
{
    struct voter voter = create();
    struct cluster *cluster = voter.cluster;
    struct cluster_node **nodes = cluster->nodes.items;
    cluster->election = (struct election){ .requested = true, .epoch = 6 };
    election_vote_received(cluster, nodes[4], 5);
    cr_assert_eq(cluster->election.votes, 0, "of an older epoch");
    election_vote_received(cluster, nodes[2], 6);
    cr_assert_eq(cluster->election.votes, 0, "of a replica");
    election_vote_received(cluster, nodes[4], 6);
    election_vote_received(cluster, nodes[4], 6);
    cr_assert_eq(cluster->election.votes, 1);
    cluster_free(cluster);
}

/* The node gets a PONG from the node `id`, about itself. */
static void receive_pong_from(struct voter *voter, const char *id, const char *primary,
    uint64_t current_epoch, uint64_t config_epoch)
{
    struct slot_set slots = {};
    slot_set_add_range(&slots, 100, 16000);
    struct message message = { .type = MESSAGE_PONG,
        .current_epoch = current_epoch,
        .config_epoch = config_epoch,
        .slots = &slots };
    node_id_parse(bytes_of(id), &message.sender);
    if (primary != NULL)
        node_id_parse(bytes_of(primary), &message.primary);
    receive(voter, &message);
    drain(voter);
}

/* Two nodes have two connections, so messages may be reordered: what the node sent as a
 * replica may arrive after its first message as a primary. */
Test(vote, late_messages_do_not_make_a_winner_a_replica_again)
{
    struct voter voter = create();
    const struct cluster_node *failed = voter.cluster->nodes.items[1],
                              *winner = voter.cluster->nodes.items[2];
    receive_pong_from(&voter, REPLICA, NULL, 6, 6);
    cr_assert(node_is_primary(winner));
    cr_assert_eq(winner->slot_count, 15901);
    voter.now += 1700;
    receive_pong_from(&voter, REPLICA, FAILED, 6, 2);
    cr_assert(node_is_primary(winner));
    cr_assert_eq(winner->slot_count, 15901);
    cr_assert_eq(failed->slot_count, 0);
    receive_pong_from(&voter, REPLICA, FAILED, 5, 2);
    cr_assert(node_is_primary(winner), "an even older message");
    voter.now += 301;
    receive_pong_from(&voter, REPLICA, FAILED, 6, 2);
    cr_assert_not(node_is_primary(winner),
        "after a whole timeout this is no late message: it has become a replica again");
    cr_assert_eq(winner->primary, failed);
    cluster_free(voter.cluster);
}

Test(vote, a_message_with_a_newer_epoch_makes_a_winner_a_replica_at_once)
{
    struct voter voter = create();
    const struct cluster_node *winner = voter.cluster->nodes.items[2];
    receive_pong_from(&voter, REPLICA, NULL, 6, 6);
    receive_pong_from(&voter, REPLICA, OTHER_REPLICA, 8, 8);
    cr_assert_not(node_is_primary(winner));
    cr_assert_eq(winner->primary, voter.cluster->nodes.items[3]);
    cluster_free(voter.cluster);
}

/* The sibling was stalled, so it begins its own delay of up to a second only now. */
Test(vote, a_replica_leaves_time_for_a_better_sibling_that_is_heard_late)
{
    static const char replica_conf[] =
        ME " 10.0.0.1:1@2 myself,slave " FAILED " 0 0 2 connected\n"     //
        FAILED " 10.0.0.2:1@2 master,fail - 0 0 2 connected 100-16000\n" //
        REPLICA " 10.0.0.3:1@2 slave " FAILED " 0 0 2 connected\n"
           "vars currentEpoch 5 lastVoteEpoch 5\n";
    struct voter voter = { .cluster = lone_node_create(replica_conf, TIMEOUT, START),
        .now = START };
    cluster_tick(voter.cluster, voter.now);
    drain(&voter);
    cluster_link_connected(voter.cluster, voter.links[1], voter.now);
    for (; voter.now < START + 1400; voter.now += CLUSTER_TICK)
        cluster_tick(voter.cluster, voter.now);
    struct slot_set slots = {};
    struct message pong = { .type = MESSAGE_PONG, .slots = &slots, .offset = 10 };
    node_id_parse(BYTES(REPLICA), &pong.sender);
    node_id_parse(BYTES(FAILED), &pong.primary);
    receive(&voter, &pong);
    cluster_tick(voter.cluster, voter.now);
    cr_expect_eq(voter.cluster->election.rank, 1);
    cr_expect_geq(voter.cluster->election.start_time, voter.now + 1500);
    cluster_free(voter.cluster);
}
