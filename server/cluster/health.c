/* The cluster is ok, as this node sees it, if
 *
 *   - a majority of the primaries with slots is reachable, and
 *   - every slot has an owner that has not failed (cluster-require-full-coverage).
 *
 * A primary must have a lease as well (lease.c). After its start, and after it was in a minority,
 * it also waits for a moment before it goes from "fail" to "ok": a redis-server that knows of a
 * successor tells it only when it has connected to this node again. A primary that knew no other
 * node when it started need not wait.
 *
 * After its start it waits longer until all its replicas have asked it for a synchronization,
 * even those that are flagged as failed: after a restart, such flags are outdated. A replica
 * that has more data takes its place instead, and would lack the writes of that time. So it also
 * waits for as long as such a replica asks for votes, which may be long: other primaries may still
 * be down, and Redis refuses for two node timeouts after an earlier failover. If it has started
 * without its data, it waits a whole node timeout for a replica whose process may be running: that
 * replica may only be stalled or cut off. And it waits for a node of its shard that is still
 * loading its files, if that node has more data (loading_notice.c).
 *
 * While a replica is loading a snapshot that this node may lack, no other replica gets one: its
 * offset would not show that it has less. With several replicas, snapshots are also refused just
 * after the start, until such a replica has had time to announce itself.
 *
 * A primary that finds itself replaced may have slots left that its successor did not know about.
 * The successor may have their keys, and then takes them, too (handover.c). For that it must
 * hear from the source, or see it fail, so the wait is long, and longer if any primary is silent. */
#include "server/cluster/health.h"

#include "server/cluster/cluster_state.h"

#include <sys/param.h>

enum { DELAY = 500, REPLICA_DELAY = 2000 /* in addition */ }; /* ms */
/* The longest time between two messages of a candidate or a loading node. */
enum { NEXT_REQUEST = 1500 }; /* ms */
/* It takes two node timeouts to replace a link that is stuck, or to give up on a failed source. */
enum { SUCCESSOR_TIMEOUTS = 3 };

static void health_update_sync_delay(struct cluster *cluster)
{
    bool delays = node_is_primary(cluster->myself) && cluster->now < cluster->health.sync_delay_end;
    cluster->revision += delays != cluster->health.delays_syncs;
    cluster->health.delays_syncs = delays;
}

/* A primary that is importing its first slot can be replaced, too. */
static void health_update_refusal(struct cluster *cluster)
{
    bool has_slots = node_votes(cluster->myself) ||
                     (node_is_primary(cluster->myself) && cluster->slots.moves > 0);
    bool refuses = cluster->health.had_replicas && has_slots && health_awaits_replica(cluster);
    cluster->revision += refuses != cluster->health.awaits_replica;
    cluster->health.awaits_replica = refuses;
}

void health_start(struct cluster *cluster)
{
    bool alone = cluster->nodes.count == 1;
    cluster->health.start_delay_end = cluster->now + (alone ? 0 : DELAY);
    cluster->health.starting = true;
    bool is_empty = cluster->host.replication(cluster->host.context).is_empty;
    cluster->health.empty_delay_end = is_empty ? cluster->now + cluster->config.node_timeout : 0;
    unsigned replicas = 0;
    for (size_t i = 0; i < cluster->nodes.count; i++)
        replicas += cluster->nodes.items[i]->primary == cluster->myself;
    cluster->health.sync_delay_end = replicas > 1 ? cluster->now + DELAY : 0;
    health_update_sync_delay(cluster);
    cluster->health.had_replicas = health_awaits_replica(cluster);
    health_update_refusal(cluster);
}

void health_note_successor(struct cluster *cluster)
{
    if (cluster->health.ok && lease_is_held(cluster))
        return;
    cluster->health.successor_end =
        cluster->now + SUCCESSOR_TIMEOUTS * cluster->config.node_timeout;
    cluster->check_health = true;
}

bool health_awaits_successor(const struct cluster *cluster)
{
    return cluster->now < cluster->health.successor_end;
}

unsigned health_get_majority(const struct cluster *cluster)
{
    return cluster->health.size / 2 + 1;
}

static bool health_has_full_coverage(const struct cluster *cluster)
{
    for (size_t i = 0; i < cluster->nodes.count; i++)
        if (cluster->nodes.items[i]->slot_count > 0 && node_is_failed(cluster->nodes.items[i]))
            return false;
    return cluster->slots.assigned == SLOT_COUNT;
}

static unsigned health_count_primaries(struct cluster *cluster)
{
    unsigned reachable = 0;
    cluster->health.size = 0;
    for (size_t i = 0; i < cluster->nodes.count; i++) {
        const struct cluster_node *node = cluster->nodes.items[i];
        if (!node_votes(node))
            continue;
        cluster->health.size++;
        reachable += !node_has(node, NODE_FAIL | NODE_PFAIL);
    }
    return reachable;
}

void health_note_candidate(struct cluster *cluster, bool is_loading)
{
    if (!cluster->health.starting)
        return;
    cluster->health.start_delay_end = cluster->now + NEXT_REQUEST;
    if (is_loading)
        cluster->health.sync_delay_end = cluster->now + NEXT_REQUEST;
    health_update_sync_delay(cluster);
    health_update_refusal(cluster);
}

/* A node that has missed a failover is still listed as a primary, or with its former primary. */
static bool health_is_in_shard(const struct cluster *cluster, const struct cluster_node *node)
{
    const struct cluster_node *myself = cluster->myself,
                              *primary = node->primary != NULL ? node->primary : node;
    return node != myself &&
           (primary == myself || primary->primary == myself ||
               (primary->slot_count == 0 && node_id_equal(&primary->shard_id, &myself->shard_id)));
}

/* More keys alone may come from an older file. A higher offset alone may be due to PINGs, and
 * wouldn't let a restarted replica take over (replication/lost_data.c). The offset of a former
 * primary may include writes that the shard has abandoned, so a replica waits for it only if the
 * current primary has lost data. */
static bool health_should_await_load(const struct cluster *cluster, const struct cluster_node *node)
{
    const struct load *load = &node->load;
    struct cluster_replication own = cluster->host.replication(cluster->host.context);
    size_t keys = cluster->host.count_all_keys(cluster->host.context);
    bool has_more = keys == 0 || keys < load->keys;
    if (node_is_primary(cluster->myself))
        return has_more && health_is_in_shard(cluster, node) &&
               (own.is_empty || own.loaded_offset < load->offset);
    const struct cluster_node *primary = cluster->myself->primary;
    bool is_sibling =
        (load->is_replica || own.primary_lost_data) &&
        ((primary != NULL && node->primary == primary) || health_is_in_shard(cluster, node));
    return has_more && (node == primary || is_sibling) && own.offset < load->offset;
}

bool health_is_newer_node_loading(const struct cluster *cluster)
{
    for (size_t i = 0; cluster->now < cluster->health.loading_end && i < cluster->nodes.count;
        i++) {
        const struct cluster_node *node = cluster->nodes.items[i];
        if (cluster->now < node->load.end && health_should_await_load(cluster, node))
            return true;
    }
    return false;
}

static void health_set_load_end(struct cluster *cluster, struct load *load, int64_t end)
{
    load->end = end;
    cluster->health.loading_end = MAX(cluster->health.loading_end, end);
}

/* A node that has been elected since its start won't be replaced by one that is loading. */
static bool health_may_await_load(const struct cluster *cluster)
{
    return node_is_primary(cluster->myself) && cluster->health.starting &&
           !cluster->health.was_replica;
}

/* A loading node may stall like any other, so it is given up only after a node timeout. A load that
 * starts over after each crash makes no progress. */
void health_note_loading(struct cluster *cluster, const struct message_loading *loading)
{
    enum { STALLED = 60 * 1000 }; /* ms */
    struct cluster_node *node = nodes_find(&cluster->nodes, &loading->id);
    if (node == NULL)
        return;
    struct load *load = &node->load;
    if (loading->bytes > load->bytes || load->time <= node->offset_time) {
        load->bytes = loading->bytes;
        load->time = cluster->now;
    }
    if (cluster->now - load->time >= STALLED)
        return;
    bool was_waiting = health_is_newer_node_loading(cluster);
    load->offset = loading->offset;
    load->keys = loading->keys;
    load->is_replica = loading->is_replica;
    health_set_load_end(
        cluster, load, cluster->now + MAX(cluster->config.node_timeout, NEXT_REQUEST));
    if (!health_may_await_load(cluster) || !health_should_await_load(cluster, node))
        return;
    if (!was_waiting)
        cluster_log(cluster, LOG_NOTICE,
            "Waiting for node %s, which is loading its files and may have newer data. To serve "
            "clients without that data, stop that node",
            node_label(node).text);
    if (cluster->health.empty_delay_end != 0)
        cluster->health.empty_delay_end = load->end;
    cluster->check_health = true;
}

/* It needs a moment to learn who its primary is, and whether that has failed. */
void health_note_loaded(struct cluster *cluster, struct cluster_node *node)
{
    node->load.end = MIN(node->load.end, cluster->now + NEXT_REQUEST);
}

void health_excuse_standstill(struct cluster *cluster, int64_t since)
{
    if (cluster->health.empty_delay_end > since)
        cluster->health.empty_delay_end += cluster->now - since;
    for (size_t i = 0; i < cluster->nodes.count; i++) {
        struct load *load = &cluster->nodes.items[i]->load;
        if (load->end > since)
            health_set_load_end(cluster, load, load->end + cluster->now - since);
    }
}

static void health_await_load(struct cluster *cluster)
{
    struct health *health = &cluster->health;
    health->was_replica |= !node_is_primary(cluster->myself);
    if (!health_may_await_load(cluster) || !health_is_newer_node_loading(cluster))
        return;
    health->start_delay_end = MAX(health->start_delay_end, cluster->now + DELAY);
    health->sync_delay_end = MAX(health->sync_delay_end, cluster->now + DELAY);
}

/* Whether this primary still waits for the node to ask for a synchronization. A replica that
 * replicates from another address is not recognized, so its offset decides. Offset 1 is what a
 * replica announces after a synchronization at offset 0. */
static bool health_is_within_wait(const struct cluster *cluster, const struct cluster_node *node)
{
    if (cluster->now < cluster->health.start_delay_end + REPLICA_DELAY)
        return true;
    if (cluster->now >= cluster->health.empty_delay_end || node->refusals.is_refusing ||
        node_has(node, NODE_NO_ADDRESS))
        return false;
    uint64_t offset = cluster->host.replication(cluster->host.context).offset;
    return !node->refusals.was_up || (node->offset > offset && node->offset > 1);
}

bool health_awaits_replica(const struct cluster *cluster)
{
    for (size_t i = 0; cluster->health.starting && i < cluster->nodes.count; i++) {
        const struct cluster_node *node = cluster->nodes.items[i];
        if (health_is_in_shard(cluster, node) && health_is_within_wait(cluster, node) &&
            !cluster_has_replica(cluster, node, false))
            return true;
    }
    return false;
}

/* A replica that is about to replace this node doesn't ask for a synchronization, and asks for
 * votes only after a delay. */
bool health_may_hand_over(const struct cluster *cluster)
{
    if (cluster->now >= cluster->health.start_delay_end + REPLICA_DELAY + CLUSTER_FAILOVER_TIMEOUT)
        return !health_awaits_replica(cluster);
    uint64_t offset = cluster->host.replication(cluster->host.context).offset;
    for (size_t i = 0; i < cluster->nodes.count; i++) {
        const struct cluster_node *node = cluster->nodes.items[i];
        if (health_is_in_shard(cluster, node) && node->offset > offset &&
            !node_has(node, NODE_PFAIL | NODE_FAIL) && !cluster_has_replica(cluster, node, false))
            return false;
    }
    return !health_awaits_replica(cluster);
}

static bool health_must_wait(const struct cluster *cluster)
{
    const struct health *health = &cluster->health;
    if (!node_is_primary(cluster->myself))
        return false;
    return !lease_is_held(cluster) || cluster->now < health->start_delay_end ||
           health_awaits_replica(cluster) ||
           (health->minority_time != 0 && cluster->now - health->minority_time < DELAY);
}

int health_quiet_interval(const struct cluster *cluster)
{
    enum { SHARE = 15, MAX = 1000 /* ms */ };
    int64_t interval = cluster->config.node_timeout / SHARE;
    return interval < CLUSTER_TICK ? CLUSTER_TICK : interval > MAX ? MAX : (int)interval;
}

int health_ping_early(const struct cluster *cluster)
{
    return health_quiet_interval(cluster) - CLUSTER_TICK;
}

/* Whether the node needs no attention soon. From half a node timeout before it would count as
 * failed, it is checked more often, so that the failure is noticed in time. */
static bool health_is_node_quiet(const struct cluster *cluster, const struct cluster_node *node)
{
    int64_t half = cluster->config.node_timeout / 2;
    if (node == cluster->myself || node_has(node, NODE_NO_ADDRESS))
        return true;
    return link_is_up(node) && !node_has(node, NODE_HANDSHAKE | NODE_PFAIL | NODE_FAIL) &&
           (node->ping_sent == 0 || cluster->now - node->ping_sent < half ||
               cluster->now - node->data_received < half);
}

bool health_is_quiet(const struct cluster *cluster)
{
    int64_t half = cluster->config.node_timeout / 2;
    bool lease_ends = node_votes(cluster->myself) && cluster->lease.end - cluster->now < half;
    if (!cluster->health.ok || lease_ends || cluster->manual_failover.deadline != 0 ||
        withdrawal_is_silent(cluster) || cluster->role.announce_time != 0)
        return false;
    for (size_t i = 0; i < cluster->nodes.count; i++)
        if (!health_is_node_quiet(cluster, cluster->nodes.items[i]))
            return false;
    return true;
}

/* Any primary may be the source that the successor waits for. That it has failed counts only while
 * the cluster is ok. */
static void health_extend_successor_wait(struct cluster *cluster)
{
    struct health *health = &cluster->health;
    int64_t wait = SUCCESSOR_TIMEOUTS * cluster->config.node_timeout;
    if (!health_awaits_successor(cluster))
        return;
    for (size_t i = 0; i < cluster->nodes.count; i++) {
        const struct cluster_node *node = cluster->nodes.items[i];
        if (!node_is_primary(node) || health_is_node_quiet(cluster, node))
            continue;
        bool blocks = node_votes(node) && cluster->config.require_full_coverage;
        int64_t since = node_is_failed(node) && !blocks ? node->fail_time : cluster->now;
        if (health->successor_end < since + wait)
            health->successor_end = since + wait;
    }
}

void health_check(struct cluster *cluster)
{
    struct health *health = &cluster->health;
    cluster->check_health = false;
    health_await_load(cluster);
    health_update_sync_delay(cluster);
    health_update_refusal(cluster);
    unsigned reachable = health_count_primaries(cluster);
    bool has_majority = reachable >= health_get_majority(cluster);
    /* Without any primary with slots this node cannot have been cut off from them. */
    if (!has_majority && health->size > 0)
        health->minority_time = cluster->now;
    if (!node_votes(cluster->myself))
        health->successor_end = 0;
    health_extend_successor_wait(cluster);
    bool ok = has_majority && !lease_is_long_lost(cluster) && !health_awaits_successor(cluster) &&
              (!cluster->config.require_full_coverage || health_has_full_coverage(cluster));
    if (ok == health->ok || (ok && health_must_wait(cluster)))
        return;
    health->ok = ok;
    health->starting = false;
    cluster->revision++;
    cluster_log(cluster, LOG_NOTICE, "Cluster state changed: %s", ok ? "ok" : "fail");
    effects_add(&cluster->effects, CLUSTER_EFFECT_STATE, 0, ok);
}
