/* A slot must have one primary that takes writes, at any moment. Elections alone do not give that:
 * an old primary may not know yet that it has been replaced. So a primary takes writes only while
 * it has a lease from a majority of the primaries (those with slots, itself included):
 *
 *   A node that answers a PING does not consider the sender failed before it has been silent for
 *   the node timeout (failure.c), and votes for no replica of it before that. So each answer is
 *   good for a node timeout, from the time at which the PING was sent. The lease ends when fewer
 *   than a majority of such answers are left.
 *
 * A replica can only be elected by a majority, too. Both majorities have a node in common, and that
 * node's answer has run out when it votes (vote.c). This needs no common clock, only that clocks
 * run at the same rate, and that all nodes have the same cluster-node-timeout. It covers a
 * partition, a process that was stopped and a machine that was suspended alike: when they wake up,
 * the lease is over. The pause does not have to be detected.
 *
 * Two ways to an election do not wait for the node timeout: a crash (crash_detection.c), after
 * which no process is left that could write, and CLUSTER FAILOVER FORCE. In case the crash was
 * a false alarm, a primary gives its lease up as soon as it hears that it counts as failed: by a
 * FAIL message, by gossip, or when a replica of it asks for votes. Then only answers to new PINGs
 * count, and only from nodes that do not object: in its answer, a node says what it thinks of the
 * sender (lease_opinion). It objects if the sender has failed, or if it has voted for a replica of
 * it and does not know the outcome. (A redis-server has opinions about a few random nodes in each
 * message; so it may have to be asked more than once.) A primary without a replica that could
 * replace it need not care.
 *
 * The winner of an election has a lease for only as long as the votes exclude a manual failover to
 * another replica (vote.h). After that it needs answers to PINGs that have announced its victory.
 *
 * A redis-server keeps reporting a primary as failed for up to two node timeouts after it is back.
 * So if a majority answers, but some of them object, the primary asks its replicas instead: each
 * promises not to stand for election for a node timeout. Then no replica can be elected, and the
 * objections don't matter. A replica that considers the primary failed makes no such promise, nor
 * does one that has asked for votes; but after a second without enough of them, it gives up
 * (election_promise). A redis-server promises nothing.
 *
 * Redis 8 and Valkey gossip about the receiver of a message only while they flag it PFAIL, so their
 * silence can mean either FAIL or no objection. After this node may have been considered failed, an
 * answer without an opinion therefore counts as an objection, but only for as long as a replica
 * would need to begin its election. If the replica begins it later, for example after a failed
 * attempt, this node takes writes until it gets the request for votes or hears of the result.
 *
 * To get the lease back, the answers of a majority are not enough if there are redis-server nodes.
 * Such a node answers before it looks at the slots in the PING, and then tells the sender that it
 * has been replaced only if it has a connection of its own to it. So the replicas are asked, too:
 * only one of them can have replaced this node, and it says so in its answer. One that does not
 * answer within REPLICA_PATIENCE is not waited for: by then the others have connected and reported
 * what they know.
 *
 * While there is no lease, writes wait, as most often the answers come within milliseconds. After
 * PATIENCE the cluster counts as down, and clients get errors.
 *
 * In three cases, as in Redis, there may be two primaries for as long as they can't hear each
 * other. TAKEOVER asks no other node. FORCE gets votes while the lease of the old primary lasts; if
 * it can't be told, that is for up to a node timeout. And a primary that has voted for a replica
 * waits for the outcome for two node timeouts only. If a partition keeps the winner from it for
 * longer, but not the old primary, then the old primary may find a majority, too. To wait forever
 * would cost more: if the winner had died, no node could serve its slots. */
#include "server/cluster/lease.h"

#include "common/memory.h"
#include "server/cluster/cluster_state.h"
#include "server/cluster/outgoing.h"
#include "server/cluster/vote.h"
#include <stdlib.h>

enum {
    PATIENCE = 2000,        /* ms */
    REPLICA_PATIENCE = 500, /* ms; a redis-server connects again within 100 */
    ELECTION_DELAY = 1000,  /* ms; a redis-server replica waits up to this long per rank */
    RENEWALS = 2,           /* in a node timeout */
};

/* Whether the node is a replica of this one that could be elected in its place. */
static bool lease_is_rival(const struct cluster *cluster, const struct cluster_node *node)
{
    return node->primary == cluster->myself && !node_has(node, NODE_NO_FAILOVER);
}

/* The earliest of the times at which the replicas that could be elected were asked for the promises
 * that they have given last. 0: one has given none; INT64_MAX: there is no such replica. */
static int64_t lease_find_promise(const struct cluster *cluster)
{
    int64_t time = INT64_MAX;
    for (size_t i = 0; i < cluster->nodes.count && cluster->myself->replica_count > 0; i++) {
        const struct cluster_node *node = cluster->nodes.items[i];
        if (lease_is_rival(cluster, node) && node->answered < time)
            time = node->answered;
    }
    return time;
}

bool lease_needs_promise(const struct cluster *cluster, const struct cluster_node *node)
{
    return cluster->lease.is_opposed && node->primary == cluster->myself;
}

/* A primary that has just got its first slot may have no lease yet, although all is well. */
static bool lease_may_have_failed(const struct cluster *cluster)
{
    return !lease_is_held(cluster) &&
           cluster->now - cluster->lease.slotless >= cluster->config.node_timeout;
}

/* Sets how long the voter counts as objecting if this answer says nothing about this node. If it
 * does, lease_flags_received overrides that. A redis-server clears a FAIL flag after two node
 * timeouts. */
static void lease_assume_no_opinion(const struct cluster *cluster, struct cluster_node *node)
{
    int64_t now = cluster->now, timeout = cluster->config.node_timeout;
    int64_t election = now + ELECTION_DELAY * (1 + (int64_t)cluster->myself->replica_count);
    bool was_silent = node->answered < cluster->lease.suspected ||
                      (lease_may_have_failed(cluster) && now - node->answered >= timeout);
    if (node->objects && node->unsure_until == 0)
        node->unsure_until =
            node->said_fail && now + 2 * timeout > election ? now + 2 * timeout : election;
    else if (was_silent && node->unsure_until < election)
        node->unsure_until = election;
    if (now >= node->unsure_until)
        node->objects = false;
}

void lease_ping_answered(
    struct cluster *cluster, struct cluster_node *node, int64_t sent, bool promises)
{
    if (sent == 0)
        return;
    if (node->primary == cluster->myself)
        node->confirmed = sent;
    if (node_votes(node))
        lease_assume_no_opinion(cluster, node);
    if ((node->primary != cluster->myself || promises) && sent > node->answered)
        node->answered = sent;
    if (!lease_is_held(cluster))
        cluster->lease.is_outdated = true;
}

/* Whether the node's answer is needed to get the lease back. */
static bool lease_is_asked(const struct cluster *cluster, const struct cluster_node *node)
{
    return node != cluster->myself && link_is_up(node) &&
           (node_votes(node) || lease_is_rival(cluster, node));
}

/* Only answers to PINGs that are sent from now on count. */
static void lease_ask(struct cluster *cluster)
{
    cluster->lease.doubted = cluster->now;
    cluster->lease.elected_until = 0;
    cluster->lease.is_outdated = true;
    for (size_t i = 0; i < cluster->nodes.count; i++) {
        struct cluster_node *node = cluster->nodes.items[i];
        if (lease_is_asked(cluster, node))
            outgoing_ping(cluster, node->link, MESSAGE_PING);
    }
}

void lease_elected(struct cluster *cluster, int64_t until)
{
    lease_ask(cluster);
    cluster->lease.elected_until = until;
}

void lease_doubt(struct cluster *cluster)
{
    if (!node_votes(cluster->myself) || lease_find_promise(cluster) == INT64_MAX)
        return;
    if (lease_is_held(cluster))
        cluster_log(cluster, LOG_NOTICE,
            "Other nodes consider this primary failed, or may elect one of its replicas. Writes "
            "are blocked until a majority of the primaries has answered");
    cluster->lease.suspected = cluster->now;
    lease_ask(cluster);
}

/* Only an answer withdraws an objection. Any other message may be from before the objection: after
 * a partition, links deliver what was sent at its beginning. A replica has no say, but it may be
 * the first to tell what a majority has decided. */
void lease_flags_received(
    struct cluster *cluster, struct cluster_node *sender, unsigned flags, bool is_answer)
{
    bool objects = (flags & (node_votes(sender) ? NODE_FAIL | NODE_PFAIL : NODE_FAIL)) != 0;
    if (objects || is_answer) {
        sender->unsure_until = 0;
        sender->said_fail = (flags & NODE_FAIL) != 0;
    }
    if (sender->objects == objects || (!objects && !is_answer))
        return;
    sender->objects = objects;
    cluster->lease.is_outdated = true;
    if ((flags & NODE_FAIL) != 0)
        lease_doubt(cluster);
}

void lease_contested(struct cluster *cluster, const struct message *message)
{
    if (message->current_epoch <= cluster->lease.contest_epoch)
        return;
    cluster->lease.contest_epoch = message->current_epoch;
    lease_doubt(cluster);
}

unsigned lease_opinion(const struct cluster *cluster, const struct cluster_node *node)
{
    return node->flags | (vote_is_pending(cluster, node) ? NODE_PFAIL : 0);
}

void lease_grant(const struct cluster *cluster, struct cluster_node *node)
{
    if ((lease_opinion(cluster, node) & (NODE_FAIL | NODE_PFAIL)) == 0)
        node->lease_granted = cluster->now;
}

bool lease_is_granted(const struct cluster *cluster, const struct cluster_node *node)
{
    return node->lease_granted != 0 &&
           cluster->now - node->lease_granted < cluster->config.node_timeout;
}

bool lease_is_held(const struct cluster *cluster)
{
    return cluster->now < cluster->lease.end || !node_votes(cluster->myself);
}

bool lease_is_long_lost(const struct cluster *cluster)
{
    return !lease_is_held(cluster) && cluster->now - cluster->lease.lost > PATIENCE;
}

bool lease_was_interrupted(const struct cluster *cluster)
{
    return lease_may_have_failed(cluster) ||
           cluster->now - cluster->lease.regained < cluster->config.node_timeout;
}

static int lease_compare_times(const void *a, const void *b)
{
    int64_t one = *(const int64_t *)a, other = *(const int64_t *)b;
    return (one < other) - (one > other);
}

static bool lease_counts(const struct cluster *cluster, int64_t answered)
{
    return answered != 0 && answered >= cluster->lease.doubted;
}

/* The latest time T for which a majority has answered PINGs that were sent at T or later; 0: there
 * is none, INT64_MAX: this node is a majority. */
static int64_t lease_find_majority(struct cluster *cluster)
{
    const struct cluster_node *myself = cluster->myself;
    int64_t *times = memory_alloc(cluster->nodes.count * sizeof(times[0]));
    int64_t promise = lease_find_promise(cluster);
    size_t voters = 1, answers = 0, friends = 0, objections = 0;
    for (size_t i = 0; i < cluster->nodes.count; i++) {
        const struct cluster_node *node = cluster->nodes.items[i];
        if (node == myself || !node_votes(node))
            continue;
        voters++;
        int64_t time = node->answered;
        if (!lease_counts(cluster, time))
            continue;
        bool objects = node->objects || cluster->now < node->unsure_until;
        if (objects)
            objections += cluster->now - time < cluster->config.node_timeout;
        else
            friends++;
        if (objects && promise < time)
            time = promise;
        if (lease_counts(cluster, time))
            times[answers++] = time;
    }
    size_t needed = voters / 2 + vote_is_pending(cluster, myself);
    cluster->lease.is_opposed = friends < needed && friends + objections >= needed;
    int64_t time = needed == 0 ? INT64_MAX : 0;
    if (needed > 0 && answers >= needed) {
        qsort(times, answers, sizeof(times[0]), lease_compare_times);
        time = times[needed - 1];
    }
    free(times);
    return time;
}

/* Whether all replicas that could have replaced this node have said since the loss of the lease
 * that they are still its replicas, or have had enough time for that. */
static bool lease_is_confirmed(const struct cluster *cluster)
{
    const struct lease *lease = &cluster->lease;
    if (cluster->now - lease->majority >= REPLICA_PATIENCE)
        return true;
    for (size_t i = 0; i < cluster->nodes.count; i++) {
        const struct cluster_node *node = cluster->nodes.items[i];
        if (lease_is_rival(cluster, node) && node->confirmed < lease->doubted)
            return false;
    }
    return true;
}

static void lease_find_end(struct cluster *cluster)
{
    struct lease *lease = &cluster->lease;
    int64_t end = lease_find_majority(cluster);
    if (end == 0)
        lease->majority = 0;
    else if (lease->majority == 0)
        lease->majority = cluster->now;
    if (end != 0 && end != INT64_MAX && lease->lost != 0 && !lease_is_confirmed(cluster))
        end = 0;
    if (end != 0 && end != INT64_MAX)
        end += cluster->config.node_timeout;
    if (end < lease->elected_until)
        end = lease->elected_until;
    if (end < cluster->now) /* it has ended before, or is given up now */
        end = lease->end < cluster->now ? lease->end : cluster->now;
    lease->end = end;
    lease->is_outdated = false;
}

/* How many other primaries have yet to answer, so that a majority has answered PINGs that were sent
 * at this time or later. */
static size_t lease_count_missing(const struct cluster *cluster, int64_t since)
{
    size_t voters = 1, fresh = 0;
    for (size_t i = 0; i < cluster->nodes.count; i++) {
        const struct cluster_node *node = cluster->nodes.items[i];
        if (node == cluster->myself || !node_votes(node))
            continue;
        voters++;
        fresh += !node->objects && (node->answered >= since || node->ping_sent == cluster->now);
    }
    return fresh < voters / 2 ? voters / 2 - fresh : 0;
}

/* Asks only as many nodes as needed, and different ones each time. */
static void lease_renew(struct cluster *cluster)
{
    int64_t good =
        cluster->now - cluster->config.node_timeout / RENEWALS + health_ping_early(cluster);
    size_t missing = lease_count_missing(cluster, good), count = cluster->nodes.count;
    size_t first = missing > 0 ? cluster_random_below(cluster, count) : 0;
    for (size_t i = 0; i < count && missing > 0; i++) {
        struct cluster_node *node = cluster->nodes.items[(first + i) % count];
        if (node == cluster->myself || !node_votes(node) || !link_is_up(node) ||
            node->answered >= good || node->ping_sent != 0)
            continue;
        outgoing_ping(cluster, node->link, MESSAGE_PING);
        missing--;
    }
}

void lease_tick(struct cluster *cluster)
{
    cluster->lease.is_outdated = true;
    if (!node_votes(cluster->myself))
        return;
    if (lease_is_held(cluster)) {
        lease_renew(cluster);
        return;
    }
    for (size_t i = 0; i < cluster->nodes.count; i++) {
        struct cluster_node *node = cluster->nodes.items[i];
        if (lease_is_asked(cluster, node) &&
            !link_awaits_answer(node->link, cluster->lease.doubted))
            outgoing_ping(cluster, node->link, MESSAGE_PING);
    }
}

void lease_check(struct cluster *cluster)
{
    struct lease *lease = &cluster->lease;
    if (!node_votes(cluster->myself)) {
        lease->slotless = cluster->now;
        lease->lost = 0;
        return;
    }
    if (lease->is_outdated)
        lease_find_end(cluster);
    bool held = lease_is_held(cluster);
    if (held == (lease->lost == 0))
        return;
    if (held && cluster->now - lease->slotless >= cluster->config.node_timeout)
        lease->regained = cluster->now;
    lease->lost = held ? 0 : cluster->now;
    lease->majority = 0;
    if (lease_may_have_failed(cluster))
        lease->suspected = cluster->now;
    if (!held && lease->doubted != cluster->now)
        lease_ask(cluster);
    cluster->check_health = true;
    outgoing_pong_to_all_soon(cluster); /* the header says whether this node takes writes */
}
