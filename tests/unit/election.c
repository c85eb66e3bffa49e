/* The rank and the delay of a replica after it has missed a failover, or after a restart. */
#include "server/cluster/gossip.h"
#include "tests/support/lone_node.h"
#include <criterion/criterion.h>
#include <stdio.h>
#include <stdlib.h>

#define ME "1111111111111111111111111111111111111111"
#define SUCCESSOR "2222222222222222222222222222222222222222"
#define SIBLING "3333333333333333333333333333333333333333"

enum { NOW = 1000000, OWN_EPOCH = 4, SUCCESSOR_EPOCH = 6, OWN_OFFSET = 9000, SIBLING_OFFSET = 500 };

static const char conf[] = ME " 10.0.0.1:1@2 myself,master - 0 0 4 connected 0-16383\n" //
    SUCCESSOR " 10.0.0.2:1@2 slave " ME " 0 0 4 connected\n"                            //
    SIBLING " 10.0.0.3:1@2 slave " ME " 0 0 4 connected\n"
                              "vars currentEpoch 4 lastVoteEpoch 0\n";

/* primary: of the sender; NULL: it is one. */
static void deliver_ping(
    struct cluster *cluster, const char *sender, const char *primary, uint64_t write_epoch)
{
    struct slot_set slots = {};
    struct buffer bytes = {};
    slot_set_add_range(&slots, 0, SLOT_COUNT - 1);
    struct message message = { .type = MESSAGE_PING,
        .address = { .port = 1, .bus_port = 2 },
        .current_epoch = SUCCESSOR_EPOCH,
        .config_epoch = SUCCESSOR_EPOCH,
        .offset = SIBLING_OFFSET,
        .write_epoch = write_epoch,
        .slots = &slots };
    node_id_parse(bytes_of(sender), &message.sender);
    if (primary != NULL)
        node_id_parse(bytes_of(primary), &message.primary);
    message_encode(&message, &bytes);
    uint64_t link =
        cluster_link_accepted(cluster, primary != NULL ? "10.0.0.3" : "10.0.0.2", "10.0.0.1", NOW);
    cluster_receive(cluster, link, bytes.data, bytes.len, NOW);
    buffer_free(&bytes);
}

static uint64_t offset_beside_sibling(uint64_t write_epoch, bool has_missed_failover)
{
    struct cluster *cluster = lone_node_create(conf, 2000, NOW);
    struct cluster_effect effect;
    uint64_t links[2];
    size_t count = 0;
    cluster_tick(cluster, NOW);
    while (cluster_next_effect(cluster, &effect))
        if (effect.kind == CLUSTER_EFFECT_CONNECT && count < 2)
            links[count++] = effect.link;
    for (size_t i = 0; i < count; i++)
        cluster_link_connected(cluster, links[i], NOW);
    deliver_ping(cluster, SUCCESSOR, NULL, 0);
    deliver_ping(cluster, SIBLING, SUCCESSOR, write_epoch);
    uint64_t offset =
        election_get_offset(cluster, &(struct cluster_replication){ .offset = OWN_OFFSET,
                                         .has_missed_failover = has_missed_failover });
    cluster_free(cluster);
    return offset;
}

Test(election, writes_from_after_the_failover_go_first)
{
    cr_expect_lt(offset_beside_sibling(SUCCESSOR_EPOCH, true), SIBLING_OFFSET);
}

/* The successor may have been the primary before, while the sibling was still connected. */
Test(election, writes_from_an_earlier_epoch_do_not)
{
    for (uint64_t epoch = 0; epoch <= OWN_EPOCH; epoch += 2)
        cr_expect_eq(offset_beside_sibling(epoch, true), OWN_OFFSET);
}

Test(election, a_node_that_has_followed_the_successor_keeps_its_offset)
{
    cr_expect_eq(offset_beside_sibling(SUCCESSOR_EPOCH, false), OWN_OFFSET);
}

static struct cluster_replication report_replication(void *context)
{
    return *(const struct cluster_replication *)context;
}

/* A replica whose primary has lost its data. sibling: that node's line in nodes.conf after its
 * address. The caller frees the cluster. */
static struct cluster *create_with_emptied_primary(
    const char *sibling, struct cluster_replication *replication)
{
    char text[600];
    snprintf(text, sizeof text,
        ME " 10.0.0.1:1@2,,shard-id=" ME " myself,slave " SUCCESSOR " 0 0 6 connected\n" //
        SUCCESSOR " 10.0.0.2:1@2,,shard-id=" ME " master - 0 0 6 connected 0-16383\n"    //
        SIBLING " 10.0.0.3:1@2,,shard-id=%s\nvars currentEpoch 6 lastVoteEpoch 0\n",
        sibling);
    struct cluster *cluster = lone_node_create(text, 5000, NOW - 1);
    replication->has_data = replication->primary_lost_data = true;
    cluster->host.replication = report_replication;
    cluster->host.context = replication;
    return cluster;
}

static void complete_connections(struct cluster *cluster, int64_t now)
{
    struct cluster_effect effect;
    while (cluster_next_effect(cluster, &effect))
        if (effect.kind == CLUSTER_EFFECT_CONNECT)
            cluster_link_connected(cluster, effect.link, now);
}

/* After how many ms the node asks for votes. Its connections succeed, but nobody answers. Frees the
 * cluster. */
static int time_election(struct cluster *cluster)
{
    int ms = 0;
    for (; ms < 5000; ms += 50) {
        cluster_tick(cluster, NOW + ms);
        if (cluster->election.requested)
            break;
        complete_connections(cluster, NOW + ms);
    }
    cluster_free(cluster);
    return ms;
}

/* The sibling has just restarted. It has sent its offset, but hasn't answered a PING yet. */
Test(election, a_better_sibling_counts_although_it_is_still_marked_as_failed)
{
    for (int lead = -100; lead <= 100; lead += 200) {
        struct cluster_replication own = { .offset = (uint64_t)(SIBLING_OFFSET + lead), .age = 1 };
        struct cluster *cluster =
            create_with_emptied_primary(ME " slave,fail " SUCCESSOR " 0 0 6 connected", &own);
        deliver_ping(cluster, SIBLING, SUCCESSOR, 0);
        cr_expect_eq(time_election(cluster) < 500, lead > 0);
    }
}

/* A node of another shard may have become a sibling while this one was down. */
Test(election, a_replica_that_has_just_started_never_starts_early)
{
    for (int age = -1; age <= 1; age += 2) {
        struct cluster_replication own = { .offset = OWN_OFFSET, .age = age };
        struct cluster *cluster =
            create_with_emptied_primary(SIBLING " master - 0 0 4 connected", &own);
        cr_expect_eq(time_election(cluster) < 500, age > 0);
    }
}

Test(election, a_silent_former_primary_is_awaited_like_a_sibling)
{
    struct cluster_replication own = { .offset = OWN_OFFSET, .age = -1 };
    cr_expect_geq(
        time_election(create_with_emptied_primary(ME " master - 0 0 4 connected", &own)), 1500);
}

static struct cluster_node *find_node(struct cluster *cluster, const char *text)
{
    struct node_id id;
    node_id_parse(bytes_of(text), &id);
    return nodes_find(&cluster->nodes, &id);
}

/* Like time_election, but with a Redis primary and a better sibling that keeps asking for votes. */
static int time_urgent_election(bool is_loading)
{
    struct cluster_replication own = { .offset = SIBLING_OFFSET - 100, .age = 1 };
    struct cluster *cluster =
        create_with_emptied_primary(ME " slave " SUCCESSOR " 0 0 6 connected", &own);
    struct cluster_node *primary = find_node(cluster, SUCCESSOR),
                        *sibling = find_node(cluster, SIBLING);
    int ms = 0;
    deliver_ping(cluster, SIBLING, SUCCESSOR, 0);
    for (; ms < 10000 && !cluster->election.requested; ms += 50) {
        sibling->candidate_time = sibling->data_received = primary->data_received = NOW + ms;
        sibling->is_loading = is_loading;
        sibling->ping_sent = primary->ping_sent = 0;
        cluster_tick(cluster, NOW + ms);
        complete_connections(cluster, NOW + ms);
        primary->link->peer = LINK_PEER_OTHER;
    }
    cluster_free(cluster);
    return ms;
}

/* Valkey denies votes for two seconds after its start. A load can take much longer. */
Test(election, a_better_sibling_is_awaited_briefly_if_the_emptied_primary_is_not_slotd)
{
    int ms = time_urgent_election(false);
    cr_expect(ms > 3000 && ms < 4000, "%d ms", ms);
    cr_expect_lt(time_urgent_election(true), 3000);
}

Test(election, no_votes_are_requested_while_most_voters_may_be_restarting)
{
    for (int down_ms = 700; down_ms <= 7000; down_ms *= 10) {
        struct cluster_replication own = { .offset = OWN_OFFSET, .age = 1 };
        struct cluster *cluster =
            create_with_emptied_primary(SIBLING " master - 0 0 4 connected", &own);
        struct cluster_node *primary = find_node(cluster, SUCCESSOR);
        int ms = 0;
        for (; ms < 5000 && !cluster->election.requested; ms += 50) {
            cluster_tick(cluster, NOW + ms);
            complete_connections(cluster, NOW + ms);
            primary->link->connected = ms >= down_ms;
        }
        int expected = down_ms < 1500 ? down_ms : 1500;
        cr_expect(ms >= expected && ms < expected + 300, "%d ms", ms);
        cluster_free(cluster);
    }
}

Test(election, a_restarted_primary_names_siblings_that_are_still_down)
{
    for (int awaits = 0; awaits < 2; awaits++) {
        struct cluster *cluster = lone_node_create(conf, 2000, NOW);
        uint16_t count;
        cluster->health.awaits_replica = awaits;
        struct message_gossip *entries =
            gossip_choose_entries(cluster, find_node(cluster, SUCCESSOR), &count);
        cr_expect_eq(count == 1 && strcmp(entries[0].id.text, SIBLING) == 0, awaits);
        free(entries);
        cluster_free(cluster);
    }
}

/* The primary would begin to serve clients before the next regular announcement. */
Test(election, the_primary_is_told_again_as_soon_as_its_link_is_up)
{
    struct cluster_replication own = { .offset = OWN_OFFSET, .age = -1 };
    struct cluster *cluster =
        create_with_emptied_primary(SIBLING " master - 0 0 4 connected", &own);
    cluster_tick(cluster, NOW);
    complete_connections(cluster, NOW + 100);
    cluster_tick(cluster, NOW + 100);
    cluster_tick(cluster, NOW + 200);
    cr_expect_eq(cluster->election.last_request, NOW + 100);
    cluster_free(cluster);
}
