/* The rank of a replica after it has missed a failover, and beside a sibling that has returned. */
#include "tests/support/lone_node.h"
#include <criterion/criterion.h>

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

static struct cluster_replication replicate_emptied_primary(void *context)
{
    return (struct cluster_replication){
        .offset = *(const uint64_t *)context, .age = 1, .has_data = true, .primary_lost_data = true
    };
}

/* The sibling has just restarted. It has sent its offset, but hasn't answered a PING yet. */
static bool starts_early_beside_returned_sibling(uint64_t own_offset)
{
    struct cluster *cluster =
        lone_node_create(ME " 10.0.0.1:1@2 myself,slave " SUCCESSOR " 0 0 6 connected\n" //
            SUCCESSOR " 10.0.0.2:1@2 master - 0 0 6 connected 0-16383\n"                 //
            SIBLING " 10.0.0.3:1@2 slave,fail " SUCCESSOR " 0 0 6 connected\n"
                            "vars currentEpoch 6 lastVoteEpoch 0\n",
            2000, NOW - 1);
    cluster->host.replication = replicate_emptied_primary;
    cluster->host.context = &own_offset;
    deliver_ping(cluster, SIBLING, SUCCESSOR, 0);
    for (int ms = 0; ms <= 400; ms += 100)
        cluster_tick(cluster, NOW + ms);
    bool has_started = cluster->election.requested;
    cluster_free(cluster);
    return has_started;
}

Test(election, a_better_sibling_counts_although_it_is_still_marked_as_failed)
{
    cr_expect_not(starts_early_beside_returned_sibling(SIBLING_OFFSET - 100));
    cr_expect(starts_early_beside_returned_sibling(SIBLING_OFFSET + 100));
}
