/* When a replica starts an election:
 *
 *   Its primary has failed (FAIL, see failure.c),     After 500 to 1000 ms at random, and 1000 ms
 *   and its data is fresh enough.                     more for each sibling with a higher offset.
 *   The same, the primary has crashed, and this is    After 50 to 100 ms.
 *   surely the best replica.
 *   The primary is up, but came back without          The same: after 50 to 100 ms, if this is
 *   data that this replica has.                       surely the best replica.
 *   CLUSTER FAILOVER, and the replica has all data.   At once.
 *   CLUSTER FAILOVER FORCE.                           At once.
 *
 * It never does if it has never had all data of its primary, or with cluster-replica-no-failover;
 * nor, for a node timeout, if it has promised that to its primary (lease.c). CLUSTER FAILOVER
 * ignores the last two. "Fresh enough" is cluster-replica-validity-factor.
 *
 * A copy of a primary that has restarted empty is complete, but may replace the shard's only real
 * copy. So it doesn't stand while a reachable sibling has far more writes, even one that can't win.
 *
 * A primary without slots has no lease, so it is only replaced if it has lost data: the keys that
 * it has imported for its first slot. In no other case would it follow the winner (node_role.c).
 *
 * The election: the replica takes a new epoch and asks all nodes for their votes. With the votes of
 * a majority of the primaries it becomes a primary and owns the slots of its old primary, in that
 * epoch. The delay gives the FAIL time to reach the nodes that vote.
 *
 * The short delay. This node has seen the crash itself (crash_detection.c), so the nodes that vote
 * were refused connections too and have been told of the FAIL at once, and the siblings send their
 * offsets when they hear of it. A replica is surely the best one if all its siblings have sent
 * their offset since the failure and none is ahead of it (with equal offsets the lower ID is ahead,
 * so that only one can be the best).
 *
 * A primary that came back without its data (replication/lost_data.c) has not failed in the other
 * nodes' view. So the requests have the flag of a manual failover. How long the replica was without
 * its primary does not matter then: any data is better than none.
 *
 * Offsets can only be compared within one history. A node that has missed a failover may have a
 * high offset because of writes that the shard has abandoned. It goes after any sibling that has
 * writes from after that failover, and announces a lower offset than that sibling.
 *
 * A replica that has evicted keys or accepted client writes ranks below a complete sibling that has
 * received the same writes from the primary. It ranks above a sibling that has missed some, because
 * those may have been acknowledged. If it has no keys left, it ranks last.
 *
 * After its own start, a replica knows no offsets of its siblings. It waits a little longer for one
 * that accepts connections, but not for one that is down: an empty primary would begin to serve.
 * It also waits for its primary or a sibling that is loading newer files with more keys.
 *
 * The delay orders replicas only while the voters answer. If they are down, all replicas would soon
 * be asking, and the first request to arrive would win. So a replica doesn't ask while a sibling of
 * a better rank does. That sibling may be cut off from the voters, so while a majority is
 * reachable, the wait is limited to the duration of one election for each better sibling.
 * Meanwhile, the replica keeps a restarted primary from serving clients. A primary that runs Redis
 * or Valkey can't be held back. If it has lost its data, the wait is limited to LATE_VOTES, and a
 * sibling that is loading isn't waited for.
 *
 * A replica first applies all writes of its primary that it has received. If that is a snapshot, it
 * announces the snapshot's offset while it loads, so that nodes with less data wait until it is
 * done.
 *
 * A node that has not heard of the FAIL yet refuses its vote. Without a second chance that could
 * cost the whole election, and the next one may start only after four node timeouts. So nodes that
 * have not voted are asked again: in the same epoch or, if the current epoch has advanced, in this
 * shard's next epoch. No node votes twice in one epoch. If another node claims slots with the epoch
 * of the election or a higher one (see epoch.c), the election begins again with a new epoch. */
#include "server/cluster/election.h"

#include "common/heartbeat.h"
#include "server/cluster/cluster_state.h"
#include "server/cluster/epoch.h"
#include "server/cluster/outgoing.h"
#include "server/cluster/vote.h"

#include <inttypes.h>
#include <sys/param.h>

enum {
    /* ms */
    DELAY = 500,
    DELAY_RANDOM = 500,
    DELAY_OF_RANK = 1000,
    FAST_DELAY = 50,
    FAST_RANDOM = 50,
    SILENT_DELAY = 1500,                           /* for a silent sibling, or for the voters */
    TARGET_DELAY = 300,                            /* for the target of a slot migration */
    TARGET_DELAY_MANUAL = VOTE_EXCLUSIVE_MS - 200, /* later, a sibling could get the votes, too */
    REQUEST_AGAIN = 500,
    UNANSWERED = 200,   /* a better sibling that hears of the FAIL then still starts first */
    ASKING = 1200,      /* since a sibling's last request; less than NEXT_REQUEST in health.c */
    LATE_VOTES = 3000,  /* Valkey doesn't vote for two seconds after its start */
    IN_VAIN = 1000,     /* after two requests there should be enough votes */
    TIMEOUT_MIN = 2000, /* an election lasts two node timeouts, but at least this long */
};

int64_t election_get_timeout(const struct cluster *cluster)
{
    int64_t timeout = cluster->config.node_timeout * 2;
    return timeout > TIMEOUT_MIN ? timeout : TIMEOUT_MIN;
}

static bool election_is_manual(const struct cluster *cluster)
{
    return cluster->manual_failover.deadline != 0 && cluster->manual_failover.may_start;
}

/* Redis and Valkey don't replace a primary that is up, even if it has lost its data. */
static bool election_is_sibling(const struct cluster *cluster, const struct cluster_node *node)
{
    const struct cluster_node *myself = cluster->myself;
    /* After a start, nodes.conf may list it under a former primary of the shard. */
    bool may_follow = node->offset_time == 0 && node->primary != NULL &&
                      node_id_is_set(&node->shard_id) &&
                      node_id_equal(&node->shard_id, &myself->shard_id);
    return node != myself && (node->primary == myself->primary || may_follow) &&
           !node_has(node, NODE_NO_FAILOVER) &&
           (link_get_peer(node) != LINK_PEER_OTHER || node_is_failed(myself->primary) ||
               !cluster->host.replication(cluster->host.context).primary_lost_data);
}

/* The offset by which this node is ranked, unless it has missed a failover. */
static uint64_t election_get_ranking_offset(const struct cluster_replication *replication)
{
    return replication->diverged_offset > 0 ? replication->diverged_offset : replication->offset;
}

uint64_t election_get_offset(
    const struct cluster *cluster, const struct cluster_replication *replication)
{
    const struct cluster_node *primary = cluster->myself->primary;
    uint64_t offset = election_get_ranking_offset(replication);
    if (!replication->has_missed_failover || primary == NULL)
        return offset;
    uint64_t best = 0;
    for (size_t i = 0; i < cluster->nodes.count; i++) {
        const struct cluster_node *node = cluster->nodes.items[i];
        if (node->primary == primary && node->write_epoch > cluster->replaced_epoch &&
            link_is_up(node) && !node_has(node, NODE_FAIL | NODE_PFAIL | NODE_NO_FAILOVER))
            best = MAX(best, node->offset);
    }
    return best > 1 ? MIN(offset, best - 1) : offset;
}

/* Whether one replica goes before another. Equal ones would split the votes. */
static bool election_precedes(
    const struct cluster_node *node, uint64_t offset, const struct node_id *id)
{
    return node->offset > offset || (node->offset == offset && strcmp(node->id.text, id->text) < 0);
}

/* Of two replicas with the same offset, the one with the lower ID goes first if it is reachable.
 * Otherwise both would ask for votes at about the same time, and could split them. A node that has
 * lowered its offset waits one more turn, because a sibling may have been ranked by the real one. */
static unsigned election_get_rank(const struct cluster *cluster, uint64_t offset)
{
    unsigned rank = cluster->election.has_lowered_offset;
    for (size_t i = 0; i < cluster->nodes.count; i++) {
        const struct cluster_node *node = cluster->nodes.items[i];
        bool wins_tie = node->offset == offset && !node_has(node, NODE_FAIL | NODE_PFAIL) &&
                        strcmp(node->id.text, cluster->myself->id.text) < 0;
        rank += election_is_sibling(cluster, node) && (node->offset > offset || wins_tie);
    }
    return rank;
}

/* Whether the node has announced its offset lately, and since it was last marked as failed. Its FAIL
 * or PFAIL flag remains until it has answered a PING. */
static bool election_has_just_heard(const struct cluster *cluster, const struct cluster_node *node)
{
    return node->offset_time != 0 &&
           cluster->now - node->offset_time < cluster->config.node_timeout &&
           (!node_has(node, NODE_FAIL) || node->offset_time > node->fail_time);
}

/* Such a node may be loading its files, or be about to become a sibling. */
static bool election_is_former_primary(
    const struct cluster *cluster, const struct cluster_node *node)
{
    const struct cluster_node *myself = cluster->myself;
    return node != myself->primary && node_is_primary(node) && node->slot_count == 0 &&
           node_id_equal(&node->shard_id, &myself->shard_id);
}

/* Whether this is the best of all replicas that answer, and no newer offset can change that. When a
 * whole cluster restarts, a sibling's FAIL may only be from nodes.conf. */
static bool election_is_surely_first(
    const struct cluster *cluster, const struct cluster_replication *replication, int64_t since)
{
    uint64_t offset = replication->offset;
    const struct cluster_node *myself = cluster->myself;
    for (size_t i = 0; i < cluster->nodes.count; i++) {
        const struct cluster_node *node = cluster->nodes.items[i];
        bool may_be_back = (node->offset_time == 0 && replication->primary_lost_data) ||
                           (node->offset > offset && election_has_just_heard(cluster, node));
        if (may_be_back && election_is_former_primary(cluster, node))
            return false;
        if (!election_is_sibling(cluster, node) ||
            (node_has(node, NODE_FAIL | NODE_PFAIL) && !may_be_back))
            continue;
        if (election_precedes(node, offset, &myself->id) || node->offset_time < since)
            return false;
    }
    return true;
}

/* Logs why there is no election, unless that was the last reason that was logged. NULL: no
 * reason. */
static bool election_log_reason(struct cluster *cluster, const char *why)
{
    if (cluster->election.logged_reason != why && why != NULL)
        cluster_log(cluster, LOG_NOTICE, "Currently unable to failover: %s", why);
    cluster->election.logged_reason = why;
    return false;
}

/* After a crash, the primary that relied on the promise is gone. */
static bool election_is_promised_away(const struct cluster *cluster)
{
    const struct cluster_node *primary = cluster->myself->primary;
    return primary->promised != 0 && !primary->refusals.crashed &&
           cluster->now - primary->promised < cluster->config.node_timeout;
}

static bool election_is_possible(const struct cluster *cluster)
{
    const struct cluster_node *myself = cluster->myself, *primary = myself->primary;
    return node_is_replica(myself) && primary != NULL &&
           (primary->slot_count > 0 ||
               (cluster->slots.moves > 0 &&
                   cluster->host.replication(cluster->host.context).primary_lost_data));
}

/* A replica that is shutting down accepts no writes, so it stands only if that saves data, or
 * if its siblings have had their turn: they may be shutting down, too. */
static bool election_is_left_to_sibling(
    const struct cluster *cluster, const struct cluster_replication *replication)
{
    if (!replication->is_stopping || replication->primary_lost_data ||
        cluster->now - cluster->myself->primary->fail_time >
            DELAY + DELAY_RANDOM + DELAY_OF_RANK + REQUEST_AGAIN)
        return false;
    for (size_t i = 0; i < cluster->nodes.count; i++) {
        const struct cluster_node *node = cluster->nodes.items[i];
        if (election_is_sibling(cluster, node) && !node_has(node, NODE_FAIL | NODE_PFAIL) &&
            node->offset > 0 && node->offset >= replication->offset)
            return true;
    }
    return false;
}

static bool election_is_wanted(
    const struct cluster *cluster, const struct cluster_replication *replication)
{
    if (election_is_manual(cluster))
        return true;
    return !cluster->config.replica_no_failover &&
           !election_is_left_to_sibling(cluster, replication) &&
           (replication->primary_lost_data ||
               (node_is_failed(cluster->myself->primary) && !election_is_promised_away(cluster)));
}

/* A winner that restarts with its old nodes.conf would follow its own replica. That risk is taken
 * only if a node with less data could serve the slots otherwise, or on request. */
static bool election_awaits_disk(
    const struct cluster *cluster, const struct cluster_replication *replication)
{
    if (!cluster->host.has_unsaved_conf(cluster->host.context) || replication->primary_lost_data ||
        election_is_manual(cluster))
        return false;
    for (size_t i = 0; i < cluster->nodes.count; i++) {
        const struct cluster_node *node = cluster->nodes.items[i];
        if (election_is_sibling(cluster, node) && node->offset < replication->offset)
            return false;
    }
    return true;
}

static bool election_is_data_fresh(
    const struct cluster *cluster, const struct cluster_replication *replication)
{
    const struct cluster_config *config = &cluster->config;
    int64_t age = replication->age;
    if (config->replica_validity_factor == 0 || election_is_manual(cluster) ||
        replication->primary_lost_data)
        return true;
    if (age > config->node_timeout)
        age -= config->node_timeout;
    return age >= 0 &&
           age - cluster->election.wait.excused <=
               config->replica_ping_period + config->node_timeout * config->replica_validity_factor;
}

static void election_schedule(
    struct cluster *cluster, const struct cluster_replication *replication)
{
    struct election *election = &cluster->election;
    *election = (struct election){ .epoch = election->epoch,
        .wait = election->wait,
        .has_lowered_offset = election->has_lowered_offset,
        .logged_reason = election->logged_reason };
    election->rank =
        election_is_manual(cluster) ? 0 : election_get_rank(cluster, replication->offset);
    election->start_time = election->scheduled = cluster->now;
    if (election_is_manual(cluster))
        return;
    election->start_time += DELAY + (int64_t)cluster_random_below(cluster, DELAY_RANDOM) +
                            (int64_t)election->rank * DELAY_OF_RANK;
    cluster_log(cluster, LOG_NOTICE,
        "Start of election delayed for %lld milliseconds (rank #%u, offset %" PRIu64 ").",
        (long long)(election->start_time - cluster->now), election->rank, replication->offset);
    outgoing_pong_to_siblings(cluster);
}

static void election_update_rank(struct cluster *cluster, uint64_t offset)
{
    struct election *election = &cluster->election;
    unsigned rank = election_get_rank(cluster, offset);
    if (election_is_manual(cluster) || rank <= election->rank)
        return;
    if (election->start_time < cluster->now + DELAY) /* the sibling's delay may only begin now */
        election->start_time = cluster->now + DELAY;
    election->start_time += (int64_t)(rank - election->rank) * DELAY_OF_RANK;
    election->rank = rank;
    cluster_log(cluster, LOG_NOTICE,
        "Replica rank updated to #%u, the election starts in %lld milliseconds.", rank,
        (long long)(election->start_time - cluster->now));
}

/* A Redis or Valkey primary that has lost its data would serve clients during any wait. */
static bool election_is_urgent(
    const struct cluster *cluster, const struct cluster_replication *replication)
{
    return election_is_manual(cluster) ||
           (replication->primary_lost_data &&
               link_get_peer(cluster->myself->primary) == LINK_PEER_OTHER);
}

/* After its own start, this node may not even know all its siblings. */
static bool election_may_start_early(
    struct cluster *cluster, const struct cluster_replication *replication)
{
    struct election *election = &cluster->election;
    const struct cluster_node *primary = cluster->myself->primary;
    int64_t since = replication->primary_lost_data ? election->scheduled : primary->fail_time;
    if ((!primary->refusals.crashed && !replication->primary_lost_data) ||
        cluster->manual_failover.deadline != 0 ||
        (replication->age < 0 && !election_is_urgent(cluster, replication)))
        return false;
    if (election->fast_start_time == 0)
        election->fast_start_time =
            cluster->now + FAST_DELAY + (int64_t)cluster_random_below(cluster, FAST_RANDOM);
    return cluster->now >= election->fast_start_time &&
           election_is_surely_first(cluster, replication, since);
}

/* Whether this node may have received writes of its primary that it has not applied yet. After a
 * crash the primary's kernel ends the connection after the last one; if it does not, the primary
 * may not have crashed at all. So this waits for a node timeout only. */
static bool election_awaits_stream(
    const struct cluster *cluster, const struct cluster_replication *replication)
{
    bool has_more =
        replication->behind || (cluster->myself->primary->refusals.crashed && replication->link_up);
    return has_more && cluster->manual_failover.deadline == 0 &&
           cluster->now - cluster->election.start_time < cluster->config.node_timeout;
}

static bool election_awaits_sibling(
    const struct cluster *cluster, const struct cluster_replication *replication)
{
    if (election_is_manual(cluster) || cluster->now - cluster->election.scheduled >= SILENT_DELAY)
        return false;
    for (size_t i = 0; i < cluster->nodes.count; i++) {
        const struct cluster_node *node = cluster->nodes.items[i];
        bool may_have_data =
            election_is_sibling(cluster, node) || (election_is_former_primary(cluster, node) &&
                                                      !election_is_urgent(cluster, replication));
        if (may_have_data && node->offset_time == 0 && link_is_up(node))
            return true;
    }
    return false;
}

/* Redis and Valkey vote for a shard only once in two node timeouts. If several primaries have
 * restarted together, an early request would use up the votes of the first ones to return, in an
 * epoch that another shard's election may supersede. */
static bool election_awaits_voters(
    const struct cluster *cluster, const struct cluster_replication *replication)
{
    if (!replication->primary_lost_data || election_is_manual(cluster) ||
        cluster->now - cluster->election.scheduled >= SILENT_DELAY)
        return false;
    unsigned reachable = 0;
    for (size_t i = 0; i < cluster->nodes.count; i++)
        reachable += node_votes(cluster->nodes.items[i]) && link_is_up(cluster->nodes.items[i]);
    return reachable < health_get_majority(cluster);
}

/* The siblings that are reachable and go before this node. */
struct election_rivals {
    int64_t patience;                  /* the ms that all their turns can take */
    unsigned next;                     /* all but the one that this node has last waited for */
    int64_t asked_time;                /* when one of them last asked for votes */
    const struct cluster_node *asking; /* the best that is standing for election; NULL: none is */
};

/* The longest time without a request from a sibling that is standing for election, apart from its
 * random delay. It pauses between two attempts, and Redis and Valkey ask only once in each. */
static int64_t election_get_pause(const struct cluster *cluster, const struct cluster_node *node)
{
    return election_get_timeout(cluster) * (link_get_peer(node) == LINK_PEER_OTHER ? 2 : 1);
}

/* If the primary has lost its data, a sibling doesn't pause. */
static struct election_rivals election_find_rivals(
    const struct cluster *cluster, const struct cluster_replication *replication)
{
    struct election_rivals rivals = {};
    int64_t failed = cluster->myself->primary->fail_time;
    for (size_t i = 0; i < cluster->nodes.count; i++) {
        const struct cluster_node *node = cluster->nodes.items[i];
        if (!election_is_sibling(cluster, node) ||
            !election_precedes(node, replication->offset, &cluster->myself->id) ||
            !link_is_up(node) || node_has(node, NODE_FAIL | NODE_PFAIL))
            continue;
        int64_t since = cluster->now - ASKING, pause = election_get_pause(cluster, node);
        if (!replication->primary_lost_data) /* earlier requests were for another election */
            since = MAX(since - pause - DELAY - DELAY_RANDOM, failed);
        rivals.patience += pause + LATE_VOTES;
        if (node->candidate_time > rivals.asked_time)
            rivals.asked_time = node->candidate_time;
        rivals.next += !node_id_equal(&node->id, &cluster->election.wait.sibling);
        if (node->candidate_time != 0 && node->candidate_time > since &&
            (rivals.asking == NULL ||
                election_precedes(node, rivals.asking->offset, &rivals.asking->id)))
            rivals.asking = node;
    }
    return rivals;
}

static bool election_is_loading(const struct cluster *cluster, const struct cluster_node *node)
{
    return node->is_loading && cluster->now - node->candidate_time < ASKING;
}

static void election_note_loading_siblings(struct cluster *cluster)
{
    const struct cluster_node *primary = cluster->myself->primary;
    bool found = primary != NULL && health_is_newer_node_loading(cluster);
    for (size_t i = 0; primary != NULL && i < cluster->nodes.count; i++)
        found |= cluster->nodes.items[i]->primary == primary &&
                 election_is_loading(cluster, cluster->nodes.items[i]);
    cluster->revision += found != cluster->has_loading_sibling;
    cluster->has_loading_sibling = found;
}

static bool election_is_primary_silent(const struct cluster *cluster)
{
    int64_t ping_sent = cluster->myself->primary->ping_sent;
    return ping_sent != 0 && cluster->now - ping_sent >= UNANSWERED;
}

/* A primary that has loaded its files can remain flagged as failed for a while. */
static bool election_has_newer_primary(
    const struct cluster *cluster, const struct cluster_replication *replication)
{
    const struct cluster_node *primary = cluster->myself->primary;
    return !replication->primary_lost_data && primary->offset > replication->offset &&
           link_is_up(primary) &&
           cluster->now - primary->offset_time < cluster->config.node_timeout;
}

static bool election_has_more_writes(const struct cluster_node *node, uint64_t offset)
{
    return node->offset > offset && !heartbeat_may_explain((int64_t)(node->offset - offset));
}

/* A sibling that has restarted stands for election only if it sees that the primary has lost its
 * data. It can't see that while the primary is silent, but then no client can write there either.
 * Pings the primary to find that out in time. */
static bool election_awaits_uninformed_sibling(
    struct cluster *cluster, const struct cluster_replication *replication)
{
    const struct cluster_node *primary = cluster->myself->primary;
    bool found = false;
    for (size_t i = 0; replication->primary_lost_data && i < cluster->nodes.count; i++) {
        const struct cluster_node *node = cluster->nodes.items[i];
        found |= election_has_more_writes(node, replication->offset) && link_is_up(node) &&
                 !node_has(node, NODE_FAIL | NODE_PFAIL) && election_is_sibling(cluster, node);
    }
    if (found && link_is_up(primary) && primary->ping_sent == 0 &&
        cluster->now - primary->data_received >= UNANSWERED)
        outgoing_ping(cluster, primary->link, MESSAGE_PING);
    return found && election_is_primary_silent(cluster);
}

/* A replica whose keys were all deleted has a write epoch. It competes by its offset as usual, and so
 * does one that has most of its sibling's writes. */
static bool election_has_fuller_sibling(
    const struct cluster *cluster, const struct cluster_replication *replication)
{
    if (!replication->is_empty || replication->write_epoch != 0 || replication->primary_lost_data ||
        election_is_manual(cluster))
        return false;
    for (size_t i = 0; i < cluster->nodes.count; i++) {
        const struct cluster_node *node = cluster->nodes.items[i];
        if (node != cluster->myself && node->primary == cluster->myself->primary &&
            node->offset / 2 > replication->offset && link_is_up(node) &&
            !node_has(node, NODE_FAIL | NODE_PFAIL))
            return true;
    }
    return false;
}

/* The reason to wait for a node with newer data; or NULL. Only a replica that is empty, or has
 * nothing but its own files, waits. Any other lacks the last writes at most, which doesn't justify
 * an outage. */
static const char *election_await_newer_node(
    struct cluster *cluster, const struct cluster_replication *replication)
{
    if (election_has_fuller_sibling(cluster, replication))
        return "Another replica may have more data. If no replica is elected, run slotctl check.";
    if (replication->age >= 0 || election_is_urgent(cluster, replication))
        return NULL;
    if (health_is_newer_node_loading(cluster) || election_has_newer_primary(cluster, replication))
        return "Waiting for a restarted node that has newer data.";
    if (election_awaits_uninformed_sibling(cluster, replication))
        return "The master doesn't answer, and another replica has newer data. Start the master, "
               "or promote that replica; slotctl check shows how.";
    return NULL;
}

/* When the best sibling stops asking, the others take their turns in order. */
static bool election_yields(struct cluster *cluster, const struct cluster_replication *replication)
{
    struct election_wait *wait = &cluster->election.wait;
    struct election_rivals rivals = election_find_rivals(cluster, replication);
    if (election_is_urgent(cluster, replication)) {
        if (election_is_manual(cluster) || rivals.asking == NULL ||
            election_is_loading(cluster, rivals.asking))
            return false;
        rivals.patience = LATE_VOTES;
    }
    if (rivals.asking == NULL)
        return wait->until != 0 &&
               cluster->now - wait->until < (int64_t)rivals.next * DELAY_OF_RANK;
    if (wait->since == 0 || wait->since < cluster->health.minority_time)
        wait->since = cluster->now;
    if (election_is_loading(cluster, rivals.asking))
        wait->loaded = cluster->now;
    if (cluster->now - MAX(wait->since, wait->loaded) > rivals.patience)
        return false;
    wait->until = cluster->now;
    bool has_asked =
        rivals.asked_time > wait->since || link_get_peer(rivals.asking) == LINK_PEER_OTHER;
    wait->excused = has_asked ? cluster->now - wait->since : 0;
    wait->sibling = rivals.asking->id;
    return true;
}

static void election_tell(struct cluster *cluster, struct cluster_node *node, uint8_t flags)
{
    if (link_get_peer(node) != LINK_PEER_OTHER)
        outgoing_header_only(cluster, node, MESSAGE_AUTH_REQUEST, MESSAGE_NO_ELECTION | flags);
}

/* Tells the shard that this replica is about to ask for votes. A restarted primary then doesn't
 * serve clients, and siblings with less data than `offset` wait. Only slotd understands this. */
static void election_announce(struct cluster *cluster, uint64_t offset, uint8_t flags)
{
    const struct cluster_node *primary = cluster->myself->primary;
    /* The primary has missed the last announcement if its link wasn't up yet. */
    int64_t last = cluster->election.last_request;
    bool has_new_link = link_is_up(primary) && primary->link->created >= last;
    if (cluster->now - last < (has_new_link ? 1 : REQUEST_AGAIN))
        return;
    cluster->election.last_request = cluster->now;
    for (size_t i = 0; i < cluster->nodes.count; i++) {
        struct cluster_node *node = cluster->nodes.items[i];
        if (node == primary || (node->primary == primary && node->offset < offset))
            election_tell(cluster, node, flags);
    }
}

/* A sibling that has started after the FAIL would notice it only after a node timeout, long after
 * this node's turn. It is told only once per connection, because the primary may be back for all
 * other nodes. The flag may also be from nodes.conf, so a PING must have gone unanswered. */
static void election_repeat_fail(struct cluster *cluster, uint64_t offset)
{
    const struct cluster_node *primary = cluster->myself->primary;
    if (!node_is_failed(primary) || !election_is_primary_silent(cluster))
        return;
    for (size_t i = 0; i < cluster->nodes.count; i++) {
        struct cluster_node *node = cluster->nodes.items[i];
        if (node->offset > offset && link_is_up(node) && !node->link->has_repeated_fail &&
            node->link->created >= primary->fail_time && election_is_sibling(cluster, node)) {
            node->link->has_repeated_fail = true;
            outgoing_fail(cluster, primary, node);
        }
    }
}

/* A replica that is loading a snapshot can't ask a restarted primary whether it has lost its data.
 * The primary decides that from the offset. */
static void election_await_snapshot(
    struct cluster *cluster, const struct cluster_replication *replication)
{
    bool is_failed = node_is_failed(cluster->myself->primary);
    if (cluster->config.replica_no_failover ||
        !(is_failed || replication->primary_may_have_restarted))
        return;
    if (is_failed)
        election_log_reason(cluster, "This replica is loading a snapshot of its master.");
    cluster->election.snapshot_offset = replication->snapshot_offset;
    election_announce(cluster, replication->snapshot_offset, MESSAGE_LOADING);
}

/* Whether the sibling follows a history in which this replica's offset means nothing: since this
 * replica's connection ended, the primary has announced a lower offset, the sibling has done so too
 * or is new, and it has received writes after that. */
static bool election_has_later_history(const struct cluster *cluster,
    const struct cluster_node *sibling, const struct cluster_replication *replication)
{
    const struct cluster_node *primary = sibling->primary;
    int64_t ended = MAX(cluster->now - replication->down_ms, 0);
    return primary->offset < replication->offset && primary->offset_time > ended &&
           MAX(sibling->offset_fell, sibling->created) > ended &&
           sibling->offset_changed > MAX(ended, primary->offset_fell);
}

/* A replica that has refused writes is certain to lack some, so it doesn't stand. Siblings with
 * even less data must not win instead: they wait as they would for a load. */
static void election_hold_siblings(
    struct cluster *cluster, const struct cluster_replication *replication)
{
    election_log_reason(cluster, "This replica has failed to apply writes of its master. Start the "
                                 "master again, or see slotctl check.");
    if (cluster->now - cluster->election.last_request < REQUEST_AGAIN)
        return;
    cluster->election.last_request = cluster->now;
    for (size_t i = 0; i < cluster->nodes.count; i++) {
        struct cluster_node *node = cluster->nodes.items[i];
        if (node->primary == cluster->myself->primary && node->offset < replication->offset &&
            !election_has_later_history(cluster, node, replication))
            election_tell(cluster, node, MESSAGE_LOADING);
    }
}

static void election_request_votes(struct cluster *cluster)
{
    struct election *election = &cluster->election;
    bool lost_data = cluster->host.replication(cluster->host.context).primary_lost_data;
    bool forces = cluster->manual_failover.deadline != 0 || lost_data;
    uint8_t flags = forces ? MESSAGE_FORCE_VOTE : 0;
    if (cluster->current_epoch != election->asked_epoch) { /* it may be another shard's */
        cluster->current_epoch = election->asked_epoch = epoch_for_election(cluster);
        cluster_changed_synced(cluster);
    }
    election->last_request = cluster->now;
    election->forced = forces;
    for (size_t i = 0; i < cluster->nodes.count; i++) {
        struct cluster_node *node = cluster->nodes.items[i];
        /* The requests also keep a restarted primary from serving clients (health.c). */
        if (node->vote_epoch != election->epoch || (lost_data && node == cluster->myself->primary))
            outgoing_header_only(cluster, node, MESSAGE_AUTH_REQUEST, flags);
    }
}

static void election_begin(struct cluster *cluster)
{
    struct election *election = &cluster->election;
    election->start_time = cluster->now;
    election->requested = true;
    election->votes = 0;
    election->epoch = election->asked_epoch = cluster->current_epoch = epoch_for_election(cluster);
    cluster_changed_synced(cluster);
    cluster_log(cluster, LOG_NOTICE, "Starting a failover election for epoch %" PRIu64 ".",
        election->epoch);
    election_request_votes(cluster);
}

/* The old primary hears of it last. When it knows, it says that it is a replica; a node that hears
 * that first knows no owner of its slots, and redis-server then refuses all commands for
 * seconds. */
void election_take_over(struct cluster *cluster)
{
    struct cluster_node *old = cluster->myself->primary;
    struct cluster_replication link = cluster->host.replication(cluster->host.context);
    node_role_become_primary(cluster);
    for (unsigned slot = 0; slot < SLOT_COUNT; slot++)
        if (cluster->slots.owner[slot] == old && !slot_set_has(&cluster->slots.unclaimed, slot))
            ownership_assign(cluster, slot, cluster->myself);
    ownership_mark_foreign_keys(cluster, link.age >= 0 && !link.primary_lost_data);
    if (link.primary_lost_data)
        ownership_close_empty_leftovers(cluster);
    outgoing_pong_to_all_before(cluster, old);
    /* The outbound link may still lead to the child process of a Redis that was killed. */
    if (link.primary_lost_data && !old->is_slotd && old->inbound != NULL)
        outgoing_ping(cluster, old->inbound, MESSAGE_PONG);
    manual_failover_end(cluster);
}

static void election_win(struct cluster *cluster)
{
    struct cluster_node *myself = cluster->myself;
    cluster_log(cluster, LOG_NOTICE, "Failover election won: I'm the new master.");
    if (myself->config_epoch < cluster->election.epoch)
        myself->config_epoch = cluster->election.epoch;
    cluster_log(cluster, LOG_NOTICE, "configEpoch set to %" PRIu64 " after successful failover",
        myself->config_epoch);
    election_take_over(cluster);
    lease_elected(cluster, cluster->election.start_time + VOTE_EXCLUSIVE_MS);
}

/* A Redis or Valkey target deletes the keys of a slot that it has just taken, if the winner still
 * claims that slot. Its answer shows such slots, and its later claims outrank this election. Pings
 * the targets that have neither voted nor answered, and returns whether to wait for one. */
static bool election_awaits_targets(struct cluster *cluster)
{
    const struct election *election = &cluster->election;
    if (election_is_manual(cluster) &&
        cluster->manual_failover.deadline - cluster->now < TARGET_DELAY)
        return false;
    bool waits = false;
    for (size_t i = 0; i < cluster->nodes.count; i++) {
        struct cluster_node *node = cluster->nodes.items[i];
        if (!epoch_is_target(cluster, node) || node->is_slotd || node->refusals.crashed ||
            node->vote_epoch == election->epoch || node->answered > election->start_time)
            continue;
        waits = true;
        if (link_is_up(node) && node->ping_sent == 0)
            outgoing_ping(cluster, node->link, MESSAGE_PING);
    }
    bool is_urgent = !election_is_manual(cluster) || node_is_failed(cluster->myself->primary);
    return waits &&
           cluster->now - election->start_time < (is_urgent ? TARGET_DELAY : TARGET_DELAY_MANUAL);
}

static void election_continue(
    struct cluster *cluster, const struct cluster_replication *replication)
{
    struct election *election = &cluster->election;
    bool must_force = replication->primary_lost_data && !election->forced;
    if (epoch_highest_claim(cluster) >= election->epoch)
        election_begin(cluster);
    else if (election->votes >= health_get_majority(cluster) && !election_awaits_targets(cluster))
        election_win(cluster);
    else if (must_force || cluster->now - election->last_request >= REQUEST_AGAIN)
        election_request_votes(cluster);
}

void election_check(struct cluster *cluster)
{
    struct election *election = &cluster->election;
    int64_t timeout = election_get_timeout(cluster);
    struct cluster_replication replication = {};
    if (election_is_possible(cluster))
        replication = cluster->host.replication(cluster->host.context);
    uint64_t offset = election_get_offset(cluster, &replication);
    election->has_lowered_offset = offset < election_get_ranking_offset(&replication);
    replication.offset = offset;
    election_note_loading_siblings(cluster);
    election->snapshot_offset = 0;
    if (replication.snapshot_offset > 0) {
        election_await_snapshot(cluster, &replication);
        return;
    }
    if (!election_is_possible(cluster) || !election_is_wanted(cluster, &replication)) {
        election_reset(
            cluster); /* or the next failure would continue it, without regard to ranks */
        return;
    }
    if (!replication.has_data) {
        election_log_reason(cluster,
            "This replica has never completed a synchronization with its master, or has restarted "
            "without keys. If the master is lost for good, promote a replica that has its data; "
            "slotctl check shows which. CLUSTER FAILOVER TAKEOVER on this node would leave the "
            "whole shard with only the keys that are here (see DBSIZE).");
        return;
    }
    if (!election_is_data_fresh(cluster, &replication) && replication.has_refused_writes) {
        election_hold_siblings(cluster, &replication);
        return;
    }
    if (!election_is_data_fresh(cluster, &replication)) {
        election_log_reason(cluster,
            "Disconnected from master for longer than allowed. Please check the "
            "'cluster-replica-validity-factor' configuration option.");
        return;
    }
    if (election_awaits_disk(cluster, &replication)) {
        *election =
            (struct election){ .epoch = election->epoch, .logged_reason = election->logged_reason };
        election_log_reason(cluster, "This replica can't save its cluster configuration file.");
        return;
    }
    election_repeat_fail(cluster, replication.offset);
    bool yields = election_yields(cluster, &replication);
    const char *awaits_newer = election_await_newer_node(cluster, &replication);
    election->requested &= !yields && !awaits_newer; /* votes in flight don't count any more */
    /* In a pause between two elections, a primary without its data would begin to serve clients,
     * and a sibling with less data would ask for votes. */
    if (cluster->now - election->start_time >
        (replication.primary_lost_data ? timeout : timeout * 2)) {
        if (election->requested && cluster->now - election->last_request < ASKING)
            election_begin(cluster);
        else
            election_schedule(cluster, &replication);
    }
    if (election->requested) {
        if (cluster->now - election->start_time <= timeout)
            election_continue(cluster, &replication);
        else
            election_log_reason(cluster, "Failover attempt expired.");
        return;
    }
    if (replication.primary_lost_data)
        election_announce(cluster, replication.offset, 0);
    election_update_rank(cluster, replication.offset);
    if (awaits_newer) { /* afterwards, that node goes first, and the others keep their order */
        int64_t turn = cluster->now + DELAY + ((int64_t)election->rank + 1) * DELAY_OF_RANK;
        election->start_time = MAX(election->start_time, turn);
        election->wait.loaded = cluster->now;
    }
    if (yields)
        election_log_reason(cluster, "Waiting for another replica that has at least as much data.");
    else if (awaits_newer)
        election_log_reason(cluster, awaits_newer);
    else if (election_awaits_sibling(cluster, &replication))
        election_log_reason(cluster, "Waiting for the offset of another replica.");
    else if (!election_awaits_stream(cluster, &replication) &&
             !election_awaits_voters(cluster, &replication) &&
             (cluster->now >= election->start_time ||
                 election_may_start_early(cluster, &replication)))
        election_begin(cluster);
}

void election_vote_received(struct cluster *cluster, struct cluster_node *voter, uint64_t epoch)
{
    struct election *election = &cluster->election;
    if (!election->requested || !node_votes(voter) || epoch < election->epoch ||
        voter->vote_epoch == election->epoch)
        return;
    voter->vote_epoch = election->epoch;
    election->votes++;
    voter->objects = false; /* see lease_flags_received */
    voter->unsure_until = 0;
}

void election_promise(struct cluster *cluster)
{
    struct cluster_node *primary = cluster->myself->primary;
    const struct election *election = &cluster->election;
    bool in_vain = election->requested && cluster->now - election->start_time > IN_VAIN;
    if (primary->refusals.crashed || cluster->manual_failover.deadline != 0 ||
        cluster->host.replication(cluster->host.context).primary_lost_data ||
        (!in_vain && (election->requested || node_has(primary, NODE_FAIL | NODE_PFAIL))))
        return;
    if (in_vain) {
        cluster_log(cluster, LOG_NOTICE, "Election cancelled: the primary is reachable again.");
        election_reset(cluster); /* votes that are in flight don't count any more */
    }
    primary->promised = cluster->now;
}

void election_reset(struct cluster *cluster)
{
    cluster->election = (struct election){ .epoch = cluster->election.epoch };
}
