/* The target decides: it takes the slots, or it doesn't. The source can't see which, and must not
 * accept a write to them until it knows. It learns the result in one of three ways:
 *
 *   - It hears the target's claim. From a slotd target, it accepts that even if its own epoch is
 *     newer, because it has imported other slots meanwhile (ownership.c).
 *   - The target answers a PING that was sent after its deadline for taking the slots, and does not
 *     claim them.
 *   - The target has failed. If any node has heard its claim, the source is told within a node
 *     timeout. If none has, the target was cut off from the moment it took the slots. A new epoch
 *     of the source would make other nodes drop the claim, so it has to wait (epoch.c).
 *
 * In the last two cases the source takes a new epoch, which supersedes a claim that may still come.
 * It skips many epochs, so that the target can tell this claim from that of a source which is still
 * waiting. The target defends the slots against a waiting source's claim, however late that
 * arrives.
 *
 * A node may fail before anybody has heard of its new epoch. Its replica must still be elected with
 * a higher one, or the node would win all its slots back. So a node takes an epoch here only when
 * the others know its last one, and a source announces the skipped epochs before it takes the next.
 *
 * A target may fail after it has saved its claim, but before its replica has heard of it. The
 * replica is then elected without these slots, and the claim turns up later, when the target may
 * have lost its data. So the replica keeps its copy until the source must have settled the job, and
 * takes the slots if the claim turns up before that.
 *
 * Conversely, a target may announce a claim that it can't save, and then restart. The source has
 * deleted its keys by then, and no node claims the slots, so the target keeps its copy as leftovers.
 * It doesn't take the slots, because another node may have served them since. */
#include "server/cluster/handover.h"

#include "server/cluster/cluster_state.h"
#include "server/cluster/epoch.h"
#include "server/cluster/outgoing.h"

enum {
    MARGIN_MS = 500,      /* for the time between the target's check of its clock and its claim */
    SKIPPED_EPOCHS = 100, /* more than a target that is cut off can have taken unnoticed */
};

static bool handover_is_same_shard(const struct cluster_node *one, const struct cluster_node *other)
{
    return one != NULL && other != NULL &&
           (node_shard_primary(one) == node_shard_primary(other) ||
               (node_id_is_set(&one->shard_id) && node_id_equal(&one->shard_id, &other->shard_id)));
}

/* The primary that has taken over this node's other slots while it was away; NULL: none. */
static struct cluster_node *handover_find_successor(const struct cluster *cluster)
{
    for (size_t i = 0; i < cluster->nodes.count; i++) {
        struct cluster_node *node = cluster->nodes.items[i];
        if (node_votes(node) && node != cluster->myself && !node->has_left_shard &&
            handover_is_same_shard(node, cluster->myself))
            return node;
    }
    return NULL;
}

static bool handover_check_myself(const struct cluster *cluster, struct error *error)
{
    if (!node_is_primary(cluster->myself) || cluster->manual_failover.deadline != 0)
        return error_set(error, "A failover occurred during slot migration");
    if (!cluster_is_ok(cluster))
        return error_set(error, "The cluster is down");
    if (!lease_is_held(cluster)) /* a replica may have replaced this node */
        return error_set(error, "This node has no contact with a majority of the primaries");
    return true;
}

/* Whether the node owns all of the slots, and none is being moved with CLUSTER SETSLOT. */
static bool handover_is_owner(
    const struct cluster *cluster, const struct cluster_node *node, const struct slot_set *slots)
{
    const struct ownership *known = &cluster->slots;
    for (unsigned first = 0, last; slot_set_next_range(slots, &first, &last); first = last + 1)
        for (unsigned slot = first; slot <= last; slot++)
            if (known->owner[slot] != node || known->migrating_to[slot] != NULL ||
                known->importing_from[slot] != NULL)
                return false;
    return true;
}

static void handover_set_granted(
    struct cluster *cluster, const struct slot_set *slots, struct cluster_node *target)
{
    for (unsigned first = 0, last; slot_set_next_range(slots, &first, &last); first = last + 1)
        for (unsigned slot = first; slot <= last; slot++) {
            cluster->slots.granted_to[slot] = target;
            cluster->slots.imported_from[slot] = NULL;
        }
}

bool handover_grant(struct cluster *cluster, const struct node_id *target,
    const struct slot_set *slots, int64_t now, struct error *error)
{
    cluster_begin_input(cluster, now);
    struct cluster_node *node = nodes_find(&cluster->nodes, target);
    if (!handover_check_myself(cluster, error))
        return false;
    if (!handover_is_owner(cluster, cluster->myself, slots))
        return error_set(error, "Slots are no longer owned by myself");
    if (node == NULL || !node_is_primary(node) || node_is_failed(node))
        return error_set(error, "Target node has failed or is no longer a primary");
    /* A node that hasn't released a slot yet may still claim it with a new epoch. */
    handover_set_granted(cluster, slots, slot_set_overlaps(&node->taken, slots) ? NULL : node);
    node->epoch_at_grant = node->config_epoch;
    slot_set_subtract(&node->taken, slots); /* its next claim is a new one */
    node->migrated_time = now;
    return true;
}

static bool handover_check_take(const struct cluster *cluster, const struct cluster_node *source,
    const struct slot_set *slots, int64_t waited_ms, struct error *error)
{
    if (!handover_check_myself(cluster, error))
        return false;
    const struct cluster_node *successor = handover_find_successor(cluster);
    if (successor != NULL && successor != source &&
        node_role_has_just_succeeded(cluster, successor))
        return error_set(error, "A failover occurred during slot migration");
    if (cluster->host.has_unsaved_conf(cluster->host.context))
        return error_set(error, "The target can't save its cluster configuration file");
    if (waited_ms > HANDOVER_TAKE_MS)
        return error_set(error,
            "The source did not grant the slots in time, or other nodes did not answer the target");
    if (source == NULL || !node_is_primary(source) || node_is_failed(source) ||
        !handover_is_owner(cluster, source, slots))
        return error_set(error, "Slots are no longer owned by source node");
    return true;
}

enum handover_result handover_take(struct cluster *cluster, const struct node_id *source,
    const struct slot_set *slots, int64_t waited_ms, int64_t now, struct error *error)
{
    cluster_begin_input(cluster, now);
    struct cluster_node *node = nodes_find(&cluster->nodes, source);
    if (!handover_check_take(cluster, node, slots, waited_ms, error))
        return HANDOVER_KEPT;
    if (!epoch_is_known(cluster, cluster->myself->config_epoch) ||
        !epoch_prepare(cluster, node->config_epoch))
        return HANDOVER_UNKNOWN;
    for (unsigned first = 0, last; slot_set_next_range(slots, &first, &last); first = last + 1) {
        for (unsigned slot = first; slot <= last; slot++) {
            ownership_taken(cluster, node, slot);
            ownership_assign(cluster, slot, cluster->myself);
        }
    }
    epoch_take_prepared(cluster);
    node->taken_until = cluster->myself->config_epoch + SKIPPED_EPOCHS / 2;
    outgoing_pong_to_all_soon(cluster);
    cluster_end_input(cluster);
    return HANDOVER_TAKEN;
}

/* ---- The result ---- */

/* Whether it is certain that the node does not claim the slots, as far as it can be asked. */
static bool handover_has_declined(struct cluster *cluster, struct cluster_node *node, int64_t after)
{
    if (node->disputed_time > after)
        after = node->disputed_time;
    if (node->answered > after ||
        node->confirmed > after) /* it may be a replica of this node now */
        return true;
    if (node_is_failed(node))
        return cluster_is_ok(cluster) && cluster->now - after > cluster->config.node_timeout &&
               cluster->now - node->fail_time > cluster->config.node_timeout;
    if (link_is_up(node) && node->ping_sent == 0)
        outgoing_ping(cluster, node->link, MESSAGE_PING);
    return false;
}

/* A replica that has replaced the target may have inherited its claim. A target that has been
 * forgotten counts as failed. */
static bool handover_is_declined(
    struct cluster *cluster, const struct cluster_node *target, int64_t after)
{
    if (target == NULL)
        return cluster_is_ok(cluster) && cluster->now - after > cluster->config.node_timeout;
    bool all = true;
    for (size_t i = 0; i < cluster->nodes.count; i++) {
        struct cluster_node *node = cluster->nodes.items[i];
        if (node != cluster->myself &&
            (node == target || (node_is_primary(node) && handover_is_same_shard(node, target))))
            all = handover_has_declined(cluster, node, after) && all;
    }
    return all;
}

/* A slot that a script held when the target's claim came is importing, but the target has its
 * keys. */
static void handover_unmark_uncounted(struct cluster *cluster, const struct slot_set *slots)
{
    for (unsigned slot = 0; slot < SLOT_COUNT; slot++)
        if (slot_set_has(slots, slot) && slot_set_has(&cluster->slots.uncounted, slot))
            ownership_set_importing(cluster, slot, NULL);
    cluster_end_input(cluster);
}

/* Skips epochs once after this time. Returns whether the others know of it, and of this node's last
 * claim. */
static bool handover_skip_epochs(struct cluster *cluster, int64_t after)
{
    if (cluster->skipped_time <= after) {
        cluster->skipped_epoch = cluster->current_epoch += SKIPPED_EPOCHS;
        cluster->skipped_time = cluster->now;
        cluster_changed_saved(cluster);
        cluster_end_input(cluster);
    }
    return epoch_is_known(cluster, cluster->skipped_epoch) &&
           epoch_is_known(cluster, cluster->myself->config_epoch);
}

enum handover_result handover_resolve(struct cluster *cluster, const struct node_id *target,
    const struct slot_set *slots, int64_t granted, int64_t now)
{
    cluster_begin_input(cluster, now);
    const struct cluster_node *node = nodes_find(&cluster->nodes, target);
    bool all_taken = true;
    for (unsigned first = 0, last; slot_set_next_range(slots, &first, &last); first = last + 1)
        for (unsigned slot = first; slot <= last; slot++)
            all_taken = all_taken && cluster->slots.owner[slot] != cluster->myself &&
                        handover_is_same_shard(cluster->slots.owner[slot], node);
    if (all_taken) {
        handover_unmark_uncounted(cluster, slots);
        return HANDOVER_TAKEN;
    }
    if (!node_is_primary(cluster->myself))
        return HANDOVER_UNKNOWN;
    if (!slot_set_overlaps(slots, &cluster->myself->slots))
        return HANDOVER_LOST;
    int64_t over = granted + HANDOVER_TAKE_MS + MARGIN_MS;
    if (now <= over || !handover_is_declined(cluster, node, over) || !lease_is_held(cluster) ||
        !handover_skip_epochs(cluster, over) || !epoch_prepare(cluster, cluster->skipped_epoch))
        return HANDOVER_UNKNOWN;
    handover_set_granted(cluster, slots, NULL);
    epoch_take_prepared(cluster);
    outgoing_pong_to_all_soon(cluster);
    cluster_end_input(cluster);
    return HANDOVER_KEPT;
}

/* ---- The result, at the target ---- */

/* Whether the slots belong to the primary that this node has replaced, which doesn't serve them. */
static bool handover_is_left_behind(const struct cluster *cluster, const struct slot_set *slots)
{
    const struct cluster_node *myself = cluster->myself;
    for (unsigned first = 0, last; slot_set_next_range(slots, &first, &last); first = last + 1) {
        for (unsigned slot = first; slot <= last; slot++) {
            const struct cluster_node *owner = cluster->slots.owner[slot];
            if (!handover_is_same_shard(owner, myself) || owner == myself ||
                !(owner->is_down || node_is_failed(owner)))
                return false;
        }
    }
    return node_votes(myself);
}

/* The source must not resume writes afterwards. If it still claims the slots in its first answer,
 * it is sent an UPDATE, which it will have read by the time of its second answer. */
static bool handover_source_knows_claim(
    struct cluster *cluster, const struct node_id *source, struct handover_wait *wait)
{
    enum { ANSWERS = 2 };
    if (wait->asked == 0)
        wait->asked = cluster->now;
    if (handover_is_declined(cluster, nodes_find(&cluster->nodes, source), wait->asked)) {
        wait->answers++;
        wait->asked = cluster->now;
    }
    return wait->answers >= ANSWERS;
}

static void handover_inherit(struct cluster *cluster, const struct slot_set *slots)
{
    cluster_log(cluster, LOG_NOTICE,
        "Taking over %u slots that the former primary had imported just before it failed",
        slot_set_count(slots));
    for (unsigned first = 0, last; slot_set_next_range(slots, &first, &last); first = last + 1) {
        for (unsigned slot = first; slot <= last; slot++) {
            ownership_taken(cluster, cluster->slots.owner[slot], slot);
            ownership_assign(cluster, slot, cluster->myself);
        }
    }
    epoch_take_prepared(cluster);
    outgoing_pong_to_all_soon(cluster);
    cluster_end_input(cluster);
}

static bool handover_is_working(const struct cluster_node *node)
{
    return !node->is_down && link_is_up(node) && !node_has(node, NODE_PFAIL | NODE_FAIL);
}

/* Whether some of the slots have been given up, and no member of this shard may yet claim them. */
static bool handover_is_abandoned(const struct cluster *cluster, const struct slot_set *slots)
{
    for (size_t i = 0; i < cluster->nodes.count; i++) {
        const struct cluster_node *node = cluster->nodes.items[i];
        if (node != cluster->myself && handover_is_same_shard(node, cluster->myself) &&
            !handover_is_working(node))
            return false;
    }
    return slot_set_overlaps(slots, &cluster->slots.unclaimed);
}

/* Whether a condition has held for longer than a source needs to settle a job. */
static bool handover_has_lasted(const struct cluster *cluster, bool holds, int64_t *since)
{
    if (!holds)
        *since = 0;
    else if (*since == 0)
        *since = cluster->now;
    return holds &&
           cluster->now - *since > HANDOVER_TAKE_MS + MARGIN_MS + 2 * cluster->config.node_timeout;
}

/* Whether the other owners of the slots claim them, and take writes. */
static bool handover_is_calm(const struct cluster *cluster, const struct slot_set *slots)
{
    for (unsigned first = 0, last; slot_set_next_range(slots, &first, &last); first = last + 1) {
        for (unsigned slot = first; slot <= last; slot++) {
            const struct cluster_node *owner = cluster->slots.owner[slot];
            if (owner != NULL && owner != cluster->myself && !handover_is_working(owner))
                return false;
        }
    }
    return !slot_set_overlaps(slots, &cluster->slots.unclaimed);
}

enum handover_result handover_resolve_import(struct cluster *cluster, const struct node_id *source,
    const struct slot_set *slots, struct handover_wait *wait, int64_t now)
{
    cluster_begin_input(cluster, now);
    if (!node_is_primary(cluster->myself) || cluster->health.starting ||
        health_awaits_successor(cluster) || !lease_is_held(cluster)) {
        *wait = (struct handover_wait){};
        return HANDOVER_UNKNOWN;
    }
    if (!handover_is_left_behind(cluster, slots))
        wait->asked = wait->answers = 0;
    else if (handover_source_knows_claim(cluster, source, wait) &&
             epoch_is_known(cluster, cluster->myself->config_epoch) &&
             epoch_prepare(cluster, epoch_highest_claim(cluster)))
        handover_inherit(cluster, slots);
    if (slot_set_is_subset(slots, &cluster->myself->slots))
        return HANDOVER_TAKEN;
    if (handover_has_lasted(cluster, handover_is_abandoned(cluster, slots), &wait->abandoned_since))
        return HANDOVER_LOST;
    return handover_has_lasted(cluster, handover_is_calm(cluster, slots), &wait->calm_since)
               ? HANDOVER_KEPT
               : HANDOVER_UNKNOWN;
}

bool handover_is_epoch_far_ahead(uint64_t epoch, uint64_t earlier)
{
    return epoch > earlier + SKIPPED_EPOCHS / 2;
}

/* ---- Afterwards ---- */

void handover_delete_keys(struct cluster *cluster, const struct slot_set *slots, int64_t now)
{
    struct slot_set foreign = {};
    cluster_begin_input(cluster, now);
    if (!node_is_primary(cluster->myself) || cluster->manual_failover.deadline != 0)
        return;
    for (unsigned first = 0, last; slot_set_next_range(slots, &first, &last); first = last + 1) {
        for (unsigned slot = first; slot <= last; slot++) {
            if (cluster->slots.owner[slot] == cluster->myself)
                continue;
            ownership_set_importing(cluster, slot, NULL);
            slot_set_add(&foreign, slot);
        }
    }
    effects_delete_keys(&cluster->effects, &foreign);
    cluster_end_input(cluster);
}

void handover_note_leftovers(struct cluster *cluster, const struct slot_set *slots, int64_t now)
{
    cluster_begin_input(cluster, now);
    if (!node_is_primary(cluster->myself))
        return;
    for (unsigned first = 0, last; slot_set_next_range(slots, &first, &last); first = last + 1)
        for (unsigned slot = first; slot <= last; slot++)
            if (cluster->slots.owner[slot] != cluster->myself)
                ownership_set_leftover(cluster, slot, true);
    cluster_end_input(cluster);
}

void handover_end(struct cluster *cluster, const struct node_id *target, int64_t now)
{
    cluster_begin_input(cluster, now);
    struct cluster_node *node = handover_find_successor(cluster);
    if (node == NULL && target != NULL && cluster->config.allow_replica_migration)
        node = nodes_find(&cluster->nodes, target);
    if (node == NULL || !node_votes(node) || !node_is_primary(cluster->myself) ||
        cluster->myself->slot_count > 0 || cluster->slots.moves > 0 ||
        cluster->host.count_all_keys(cluster->host.context) > 0)
        return;
    cluster_log(cluster, LOG_NOTICE,
        "Configuration change detected. Reconfiguring myself as a replica of %s",
        node_label(node).text);
    node_role_become_replica(cluster, node);
    cluster_end_input(cluster);
}
