/* A replica that asks gets this primary's vote if
 *
 *   - its epoch is not behind this node's current epoch;
 *   - this node has not voted in this epoch yet. The vote is on disk before it is sent. A replica
 *     that has it and asks again gets it again, as it may have been lost;
 *   - no node has taken the epoch without being elected (see below);
 *   - it has data: offset 0 is that of a replica which has never completed a synchronization,
 *     unless its primary has written nothing either;
 *   - its primary has failed in this node's view too. Not needed for a manual failover;
 *   - this node has not let the primary take writes within the node timeout (lease.c), or has seen
 *     it crash. That others consider it failed is not enough. Not needed for a manual failover;
 *   - this node has not voted for another replica of that primary within two node timeouts, so that
 *     the winner has time to become known. Not needed for a manual failover, as operators fail over
 *     and back within seconds; nor if the primary has a newer config epoch than that election, as
 *     then its outcome is known;
 *   - none of its slots has a newer owner than the replica knows. If one has, it gets an UPDATE.
 *
 * The rules are those of Redis, except the third and the fourth. An epoch that was taken without an
 * election (epoch.c) may belong to the old primary. Then two nodes would claim the same slots with
 * the same epoch. slotd nodes use different epochs for both purposes, but Redis nodes do not. */
#include "server/cluster/vote.h"

#include "server/cluster/cluster_state.h"
#include "server/cluster/epoch.h"
#include "server/cluster/outgoing.h"

#include <inttypes.h>

bool vote_is_pending(const struct cluster *cluster, const struct cluster_node *primary)
{
    return primary->voted_time != 0 && primary->voted_epoch > primary->config_epoch &&
           cluster->now - primary->voted_time < election_get_timeout(cluster);
}

static bool vote_deny(
    struct cluster *cluster, const struct cluster_node *candidate, const char *why)
{
    cluster_log(
        cluster, LOG_WARNING, "Failover auth denied to %s: %s", node_label(candidate).text, why);
    return false;
}

/* A slot that its owner has released doesn't count, as long as the candidate's primary has slots:
 * that primary may have imported it. */
static bool vote_knows_newer_owner(const struct cluster *cluster,
    const struct cluster_node *primary, const struct message *message)
{
    for (unsigned slot = 0; slot < SLOT_COUNT; slot++) {
        const struct cluster_node *owner = cluster->slots.owner[slot];
        if (slot_set_has(message->slots, slot) && owner != NULL &&
            owner->config_epoch > message->config_epoch &&
            !(primary->slot_count > 0 && slot_set_has(&cluster->slots.unclaimed, slot)))
            return true;
    }
    return false;
}

static bool vote_is_granted(
    struct cluster *cluster, struct cluster_node *candidate, const struct message *message)
{
    const struct cluster_node *primary = candidate->primary;
    bool by_hand = (message->message_flags & MESSAGE_FORCE_VOTE) != 0;
    bool again =
        candidate->granted_epoch != 0 && candidate->granted_epoch == message->current_epoch;
    if (message->current_epoch < cluster->current_epoch)
        return vote_deny(cluster, candidate, "its epoch is older than the current epoch");
    if (!again && cluster->last_vote_epoch == cluster->current_epoch)
        return vote_deny(cluster, candidate, "already voted in this epoch");
    if (epoch_highest_claim(cluster) >= message->current_epoch)
        return vote_deny(cluster, candidate, "another node already uses this epoch");
    if (!node_is_replica(candidate))
        return vote_deny(cluster, candidate, "it is a primary");
    if (primary == NULL)
        return vote_deny(cluster, candidate, "its primary is unknown");
    if (message->offset == 0 && primary->offset > 0)
        return vote_deny(cluster, candidate, "it has none of the data of its primary");
    if (!node_is_failed(primary) && !by_hand)
        return vote_deny(cluster, candidate, "its primary is up");
    if (!by_hand && lease_is_granted(cluster, primary))
        return vote_deny(cluster, candidate, "its primary may still accept writes");
    bool is_over = by_hand && cluster->now - primary->voted_time >= VOTE_EXCLUSIVE_MS;
    bool had_last_vote = candidate->granted_epoch == primary->voted_epoch;
    if (!again && !had_last_vote && !is_over && vote_is_pending(cluster, primary))
        return vote_deny(cluster, candidate, "already voted for another replica of its primary");
    if (vote_knows_newer_owner(cluster, primary, message)) {
        /* It may only have missed the last epoch of its primary: after an UPDATE it can ask
         * again. */
        ownership_correct_sender(
            cluster, candidate, candidate->link, message->config_epoch, message->slots);
        return vote_deny(cluster, candidate, "one of its slots has a newer owner");
    }
    return true;
}

void vote_requested(
    struct cluster *cluster, struct cluster_node *candidate, const struct message *message)
{
    if (!node_votes(cluster->myself) || !vote_is_granted(cluster, candidate, message))
        return;
    struct cluster_node *primary = candidate->primary;
    primary->voted_time = cluster->now;
    primary->voted_epoch = cluster->current_epoch;
    candidate->granted_epoch = cluster->last_vote_epoch = cluster->current_epoch;
    cluster_changed_synced(cluster);
    if (primary != cluster->myself && link_is_up(primary))
        outgoing_ping(cluster, primary->link, MESSAGE_PONG); /* in case it is alive: see lease.c */
    ownership_tell_candidate(
        cluster, primary, candidate->link, message->slots); /* before the vote */
    outgoing_header_only(cluster, candidate, MESSAGE_AUTH_ACK, 0);
    cluster_log(cluster, LOG_NOTICE, "Failover auth granted to %s for epoch %" PRIu64,
        node_label(candidate).text, cluster->current_epoch);
}
