/* What a replica answers when its primary asks it not to stand for election, and whether it keeps
 * that promise. How primaries use it is shown by cluster_simulation.c and tests/interop/mixed.c.
 * And whom a primary asks before it takes writes again. */
#include "tests/support/lone_node.h"
#include <criterion/criterion.h>

#define ME "1111111111111111111111111111111111111111"
#define PRIMARY "2222222222222222222222222222222222222222"
#define VOTER "3333333333333333333333333333333333333333"

enum { TIMEOUT = 2000, START = 1000000 };

static const char conf[] = ME " 10.0.0.1:1@2 myself,slave " PRIMARY " 0 0 1 connected\n" //
    PRIMARY " 10.0.0.2:1@2 master - 0 0 2 connected 0-8000\n"                            //
    VOTER " 10.0.0.3:1@2 master - 0 0 3 connected 8001-16383\n"
                              "vars currentEpoch 5 lastVoteEpoch 0\n";

struct replica {
    struct cluster *cluster;
    int64_t now;
    uint64_t from_primary, from_voter; /* links */
};

static bool sends(struct replica *replica, enum message_type type, uint8_t flags)
{
    struct cluster_effect effect;
    struct message sent;
    bool found = false;
    while (cluster_next_effect(replica->cluster, &effect)) {
        if (effect.kind == CLUSTER_EFFECT_CONNECT)
            cluster_link_connected(replica->cluster, effect.link, replica->now);
        if (effect.kind != CLUSTER_EFFECT_SEND)
            continue;
        cr_assert(message_decode(effect.bytes.data, effect.bytes.len, &sent, NULL));
        found |= sent.type == type && (sent.message_flags & flags) == flags;
    }
    return found;
}

static struct replica create(void)
{
    struct replica replica = { .now = START };
    replica.cluster = lone_node_create(conf, TIMEOUT, replica.now);
    replica.cluster->config.replica_validity_factor = 0;
    replica.from_primary =
        cluster_link_accepted(replica.cluster, "10.0.0.2", "10.0.0.1", replica.now);
    replica.from_voter =
        cluster_link_accepted(replica.cluster, "10.0.0.3", "10.0.0.1", replica.now);
    cluster_tick(replica.cluster, replica.now);
    sends(&replica, MESSAGE_PING, 0);
    return replica;
}

static void receive(struct replica *replica, uint64_t link, struct message message)
{
    struct slot_set slots = {};
    struct buffer bytes = {};
    bool is_primary = link == replica->from_primary;
    slot_set_add_range(&slots, is_primary ? 0 : 8001, is_primary ? 8000 : SLOT_COUNT - 1);
    node_id_parse(is_primary ? BYTES(PRIMARY) : BYTES(VOTER), &message.sender);
    message.slots = &slots;
    message.flags = NODE_PRIMARY;
    message.current_epoch = 5;
    message.config_epoch = is_primary ? 2 : 3;
    message_encode(&message, &bytes);
    cluster_receive(replica->cluster, link, bytes.data, bytes.len, replica->now);
    buffer_free(&bytes);
}

static bool promises(struct replica *replica)
{
    receive(replica, replica->from_primary,
        (struct message){ .type = MESSAGE_PING, .message_flags = MESSAGE_NO_ELECTION });
    return sends(replica, MESSAGE_PONG, MESSAGE_NO_ELECTION);
}

static void give_fail(struct replica *replica)
{
    struct message message = { .type = MESSAGE_FAIL };
    node_id_parse(BYTES(PRIMARY), &message.node);
    receive(replica, replica->from_voter, message);
}

static bool asks_for_votes_within(struct replica *replica, int64_t limit)
{
    for (int64_t end = replica->now + limit; replica->now < end; replica->now += 100) {
        cluster_tick(replica->cluster, replica->now);
        if (sends(replica, MESSAGE_AUTH_REQUEST, 0))
            return true;
    }
    return false;
}

Test(lease, a_replica_keeps_its_promise_for_a_node_timeout)
{
    struct replica replica = create();
    cr_assert(promises(&replica));
    give_fail(&replica);
    cr_assert_not(asks_for_votes_within(&replica, TIMEOUT));
    cr_assert(asks_for_votes_within(&replica, TIMEOUT));
    cluster_free(replica.cluster);
}

Test(lease, a_replica_promises_nothing_when_it_takes_its_primary_for_failed)
{
    struct replica replica = create();
    give_fail(&replica);
    cr_assert_not(promises(&replica));
    cr_assert(asks_for_votes_within(&replica, TIMEOUT));
    /* Although it is healthy again, votes may be on their way. */
    nodes_find_text(&replica.cluster->nodes, BYTES(PRIMARY))->flags &= ~(unsigned)NODE_FAIL;
    cr_assert_not(promises(&replica));
    cluster_free(replica.cluster);
}

/* Otherwise its primary would be without a lease for as long as an election lasts. */
Test(lease, a_replica_gives_up_an_election_in_vain)
{
    struct replica replica = create();
    give_fail(&replica);
    cr_assert(asks_for_votes_within(&replica, TIMEOUT));
    replica.now += 1100;
    cr_assert(promises(&replica));
    cr_assert_not(asks_for_votes_within(&replica, TIMEOUT));
    cluster_free(replica.cluster);
}

Test(lease, a_replica_answers_without_a_promise_when_nobody_asks)
{
    struct replica replica = create();
    receive(&replica, replica.from_primary, (struct message){ .type = MESSAGE_PING });
    cr_assert_not(sends(&replica, MESSAGE_PONG, MESSAGE_NO_ELECTION));
    receive(&replica, replica.from_voter,
        (struct message){ .type = MESSAGE_PING, .message_flags = MESSAGE_NO_ELECTION });
    cr_assert_not(sends(&replica, MESSAGE_PONG, MESSAGE_NO_ELECTION), "that is not its primary");
    cluster_free(replica.cluster);
}

/* The PONG may give the sender its lease back, so no outdated claim may be left by then. */
Test(lease, a_node_with_outdated_claims_is_told_of_every_newer_owner)
{
    struct replica replica = { .now = START };
    replica.cluster = lone_node_create(ME
        " 10.0.0.1:1@2 myself,master - 0 0 1 connected\n"  //
        PRIMARY " 10.0.0.2:1@2 master - 0 0 2 connected\n" //
        VOTER " 10.0.0.3:1@2 master - 0 0 3 connected 0-10 20-7999\n"
        "5555555555555555555555555555555555555555 10.0.0.5:1@2 master - 0 0 4 connected 8000\n"
        "vars currentEpoch 5 lastVoteEpoch 0\n",
        TIMEOUT, replica.now);
    replica.from_primary =
        cluster_link_accepted(replica.cluster, "10.0.0.2", "10.0.0.1", replica.now);
    receive(&replica, replica.from_primary, (struct message){ .type = MESSAGE_PING });
    cr_assert_eq(replica.cluster->sent[MESSAGE_UPDATE], 2);
    cluster_free(replica.cluster);
}

/* ---- A primary with a replica, and another primary ---- */

#define REPLICA "4444444444444444444444444444444444444444"

static const char primary_conf[] = ME " 10.0.0.1:1@1 myself,master - 0 0 2 connected 0-8000\n" //
    REPLICA " 10.0.0.2:1@2 slave " ME " 0 0 2 connected\n"                                     //
    VOTER " 10.0.0.3:1@3 master - 0 0 3 connected 8001-16383\n"
                                      "vars currentEpoch 5 lastVoteEpoch 0\n";

enum { REPLICA_PORT = 2, VOTER_PORT = 3, PORTS };

struct primary {
    struct cluster *cluster;
    int64_t now;
    uint64_t links[PORTS]; /* by bus port */
    int pings[PORTS];      /* that are not answered yet */
    uint16_t opinion;      /* in the answers of the voter */
};

/* opinion: the flags that the sender gives the primary in its gossip; 0: it says nothing of it */
static void send(struct primary *primary, int port, enum message_type type, uint16_t opinion)
{
    struct slot_set slots = {};
    struct buffer bytes = {};
    struct message_gossip gossip = { .address = { .ip = "10.0.0.1", .port = 1, .bus_port = 1 },
        .flags = opinion };
    struct message message = { .type = type,
        .slots = &slots,
        .current_epoch = 5,
        .gossip = &gossip,
        .gossip_count = opinion != 0 };
    node_id_parse(BYTES(ME), &gossip.id);
    bool is_replica = port == REPLICA_PORT;
    slot_set_add_range(&slots, is_replica ? 0 : 8001, is_replica ? 8000 : SLOT_COUNT - 1);
    node_id_parse(is_replica ? BYTES(REPLICA) : BYTES(VOTER), &message.sender);
    if (is_replica)
        node_id_parse(BYTES(ME), &message.primary);
    message.flags = is_replica ? NODE_REPLICA : NODE_PRIMARY;
    message.config_epoch = is_replica ? 2 : 3;
    message_encode(&message, &bytes);
    cluster_receive(primary->cluster, primary->links[port], bytes.data, bytes.len, primary->now);
    buffer_free(&bytes);
}

static void take_effects(struct primary *primary)
{
    struct cluster_effect effect;
    struct message sent;
    while (cluster_next_effect(primary->cluster, &effect)) {
        if (effect.kind == CLUSTER_EFFECT_CONNECT) {
            primary->links[effect.address.bus_port] = effect.link;
            cluster_link_connected(primary->cluster, effect.link, primary->now);
        }
        if (effect.kind != CLUSTER_EFFECT_SEND)
            continue;
        cr_assert(message_decode(effect.bytes.data, effect.bytes.len, &sent, NULL));
        int port = effect.link == primary->links[REPLICA_PORT] ? REPLICA_PORT : VOTER_PORT;
        primary->pings[port] += sent.type == MESSAGE_PING;
    }
}

/* Whether the primary may take writes after 100 ms at whose end these nodes answer. */
static bool has_lease(struct primary *primary, bool replica_answers, bool voter_answers)
{
    primary->now += 100;
    cluster_tick(primary->cluster, primary->now);
    take_effects(primary);
    for (; replica_answers && primary->pings[REPLICA_PORT] > 0; primary->pings[REPLICA_PORT]--)
        send(primary, REPLICA_PORT, MESSAGE_PONG, 0);
    for (; voter_answers && primary->pings[VOTER_PORT] > 0; primary->pings[VOTER_PORT]--)
        send(primary, VOTER_PORT, MESSAGE_PONG, primary->opinion);
    return cluster_lease_end(primary->cluster) > primary->now;
}

static struct primary create_primary(void)
{
    struct primary primary = { .now = START, .opinion = NODE_PRIMARY };
    primary.cluster = lone_node_create(primary_conf, TIMEOUT, primary.now);
    for (int tries = 20; !has_lease(&primary, true, true); tries--)
        cr_assert_gt(tries, 0);
    return primary;
}

/* The voter may be a redis-server that has elected the replica, and has not said so yet. */
Test(lease, a_primary_that_wakes_up_asks_its_replica_too)
{
    struct primary primary = create_primary();
    primary.now += 10 * TIMEOUT;
    cr_assert_not(has_lease(&primary, false, true));
    cr_assert_not(has_lease(&primary, false, true));
    cr_assert(has_lease(&primary, true, true));
    cluster_free(primary.cluster);
}

Test(lease, a_primary_does_not_wait_long_for_a_dead_replica)
{
    struct primary primary = create_primary();
    int rounds = 1;
    primary.now += 10 * TIMEOUT;
    while (!has_lease(&primary, false, true))
        rounds++;
    cr_assert_leq(rounds, 10);
    cr_assert_not(has_lease((primary.now += 10 * TIMEOUT, &primary), true, false));
    cluster_free(primary.cluster);
}

/* Redis 8 and Valkey don't say whether they consider the receiver failed. */
Test(lease, a_primary_waits_for_an_election_if_the_voters_give_no_opinion)
{
    struct primary primary = create_primary();
    primary.opinion = 0;
    for (int rounds = 0; rounds < 50; rounds++)
        cr_assert(has_lease(&primary, true, true));
    int64_t woken = primary.now += 10 * TIMEOUT;
    while (!has_lease(&primary, true, true))
        cr_assert_lt(primary.now - woken, 3000);
    cr_assert_gt(primary.now - woken, 1500);
    cluster_free(primary.cluster);
}

Test(lease, a_primary_that_has_just_got_its_first_slot_waits_for_no_election)
{
    struct primary primary = create_primary();
    primary.opinion = 0;
    primary.cluster->lease.slotless = primary.now += 10 * TIMEOUT;
    cr_assert(has_lease(&primary, true, true));
    cluster_free(primary.cluster);
}

Test(lease, an_objection_that_is_not_repeated_ends)
{
    struct primary primary = create_primary();
    primary.opinion = 0;
    send(&primary, VOTER_PORT, MESSAGE_PING, NODE_PRIMARY | NODE_PFAIL);
    for (int rounds = 0; rounds < 50; rounds++)
        has_lease(&primary, true, true);
    cr_assert(has_lease(&primary, true, true));
    cluster_free(primary.cluster);
}

Test(lease, a_second_pause_begins_the_wait_for_an_election_again)
{
    struct primary primary = create_primary();
    primary.opinion = 0;
    for (int pauses = 0; pauses < 2; pauses++) {
        primary.now += 10 * TIMEOUT;
        for (int rounds = 0; rounds < 10; rounds++)
            cr_assert_not(has_lease(&primary, true, true));
    }
    cluster_free(primary.cluster);
}

/* The replica may have heard of the decision of a majority before this node does. */
Test(lease, a_primary_takes_no_writes_when_its_replica_says_that_it_has_failed)
{
    struct primary primary = create_primary();
    primary.now++;
    send(&primary, REPLICA_PORT, MESSAGE_PING, NODE_PRIMARY | NODE_PFAIL);
    cr_assert_gt(cluster_lease_end(primary.cluster), primary.now, "that is its opinion only");
    send(&primary, REPLICA_PORT, MESSAGE_PING, NODE_PRIMARY | NODE_FAIL);
    cr_assert_leq(cluster_lease_end(primary.cluster), primary.now);
    cr_assert(has_lease(&primary, true, true));
    cluster_free(primary.cluster);
}
