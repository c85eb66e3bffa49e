/* One rule makes the cluster agree: of two claims on a slot, the one with the higher config epoch
 * wins. A node that claims a slot with an older epoch than is known here gets an UPDATE. The
 * details:
 *
 *   - A slot that this node imports may get another owner: a replica that has replaced it. Then the
 *     import continues from there. But if the claim comes from the primary that this node has
 *     replaced, that one had ended the import, and this node takes the slot.
 *   - A slot that its owner no longer claims ("unclaimed") keeps that owner here, so that clients
 *     are redirected and do not get an error. But any claim wins it, whatever the epoch; this node
 *     does not tell others about it; and a replica that replaces the owner does not get it. The
 *     same goes for a slot that such a replica has not claimed.
 *   - A node has one epoch for all its slots. If it receives slots while it gives others away, it
 *     raises its epoch, and so its claim to a slot that has already gone looks newer than that of
 *     the new owner, until it hears of that. The new owner knows better: it has just imported the
 *     slot from that node. It keeps the slot, and takes a newer epoch itself, so that all others
 *     agree. After the node timeout this ends: then the other may have been elected in its place.
 *     The new owner may die before that. So the source yields to the target of a finished move,
 *     whatever their epochs, unless that would delete keys which a Valkey target drops, too. And
 *     when a node releases a slot, a replica gives that slot to its own primary if the primary has
 *     just claimed it.
 *   - A claim never deletes keys, because nothing shows that the new owner has them: a replica may
 *     have been behind, and a tool may have assigned the slot while this node was away. They are
 *     kept, and the slot is importing, so that they can be moved to the owner. If a script holds
 *     the slot, it is importing until its keys can be counted.
 *   - If the owner has served a copy of these keys, they may be outdated: to move them to the owner
 *     would undo its deletions. Their slots are reported as *leftovers* until they are empty or
 *     belong to this node. That applies to the keys that an atomic migration leaves behind, to a
 *     slot that is lost to a replica or after a time without a lease, and to one that is lost to a
 *     node that has skipped epochs, since that may be a source which has resumed writes
 *     (handover.c). It also applies to the keys in other shards' slots of a replica that takes
 *     over, unless it is importing them, in two cases: it hasn't synchronized with the primary, or
 *     it was disconnected while the slot was moved out of the shard.
 *   - If the shard's primary loses its last slot, this node follows the replica that has replaced
 *     it, whichever slots have moved since. Replication then replaces the keys, with proof that the
 *     successor has them or after saving a copy (replication/lost_data.c). If there is no such
 *     successor, a node without keys or open imports follows the new owner. */
#include "server/cluster/ownership.h"

#include "server/cluster/cluster_state.h"
#include "server/cluster/epoch.h"
#include "server/cluster/handover.h"
#include "server/cluster/outgoing.h"

enum {
    DEFEND_EVERY = 100, /* ms */
    CROSSING_MS = 500,  /* for this long, a message may be from before the end of an import */
};

static bool ownership_any_primary_has_replicas(const struct cluster *cluster)
{
    for (size_t i = 0; i < cluster->nodes.count; i++)
        if (node_votes(cluster->nodes.items[i]) && cluster->nodes.items[i]->replica_count > 0)
            return true;
    return false;
}

static void ownership_count_change(struct ownership *slots, unsigned slot)
{
    slots->page_changes[slot / SLOT_PAGE] = ++slots->changes;
}

void ownership_clear(struct cluster *cluster, unsigned slot)
{
    struct ownership *slots = &cluster->slots;
    struct cluster_node *owner = slots->owner[slot];
    slot_set_remove(&slots->unclaimed, slot);
    if (owner == NULL)
        return;
    slots->owner[slot] = NULL;
    ownership_count_change(slots, slot);
    if (owner == cluster->myself)
        slots->granted_to[slot] = slots->imported_from[slot] = NULL;
    slots->assigned--;
    slot_set_remove(&owner->slots, slot);
    owner->slot_count--;
    cluster_changed(cluster);
    if (owner != node_shard_primary(cluster->myself))
        return;
    if (owner != cluster->myself)
        slot_set_add(&slots->departed, slot);
    ownership_set_migrating(cluster, slot, NULL);
    effects_slot(&cluster->effects, slot);
}

void ownership_assign(struct cluster *cluster, unsigned slot, struct cluster_node *owner)
{
    struct ownership *slots = &cluster->slots;
    if (slots->owner[slot] == owner)
        return;
    ownership_clear(cluster, slot);
    slots->owner[slot] = owner;
    ownership_count_change(slots, slot);
    slots->assigned++;
    slot_set_add(&owner->slots, slot);
    if (owner->slot_count++ == 0 && ownership_any_primary_has_replicas(cluster))
        owner->flags |= NODE_MIGRATE_TO;
    cluster_changed(cluster);
    if (owner != node_shard_primary(cluster->myself))
        return;
    slot_set_remove(&slots->departed, slot);
    ownership_set_importing(cluster, slot, NULL);
    ownership_set_leftover(cluster, slot, false);
    effects_slot(&cluster->effects, slot);
}

void ownership_get_claims(
    const struct cluster *cluster, const struct cluster_node *node, struct slot_set *claims)
{
    *claims = node->slots;
    slot_set_subtract(claims, &cluster->slots.unclaimed);
}

void ownership_clear_all_of(struct cluster *cluster, struct cluster_node *node)
{
    for (unsigned slot = 0; slot < SLOT_COUNT && node->slot_count > 0; slot++)
        if (cluster->slots.owner[slot] == node)
            ownership_clear(cluster, slot);
}

static void ownership_set_move(
    struct cluster *cluster, struct cluster_node **move, unsigned slot, struct cluster_node *peer)
{
    if (*move == peer)
        return;
    cluster->slots.moves += (peer != NULL) - (*move != NULL);
    *move = peer;
    ownership_count_change(&cluster->slots, slot);
    effects_slot(&cluster->effects, slot);
    slot_moves_changed(cluster, slot);
    cluster_changed_saved(cluster);
}

void ownership_set_migrating(struct cluster *cluster, unsigned slot, struct cluster_node *to)
{
    struct cluster_node *before = cluster->slots.migrating_to[slot];
    if (before != NULL) {
        before->migrating_count--;
        before->migrated_time = cluster->now;
    }
    if (to != NULL) {
        to->migrating_count++;
        cluster->slots.imported_from[slot] = NULL;
    }
    ownership_set_move(cluster, &cluster->slots.migrating_to[slot], slot, to);
}

void ownership_set_importing(struct cluster *cluster, unsigned slot, struct cluster_node *from)
{
    slot_set_remove(&cluster->slots.uncounted, slot);
    ownership_set_move(cluster, &cluster->slots.importing_from[slot], slot, from);
}

void ownership_set_leftover(struct cluster *cluster, unsigned slot, bool is_leftover)
{
    if (slot_set_has(&cluster->slots.leftovers, slot) == is_leftover)
        return;
    (is_leftover ? slot_set_add : slot_set_remove)(&cluster->slots.leftovers, slot);
    slot_moves_changed(cluster, slot);
    cluster_changed_saved(cluster);
}

void ownership_mark_foreign_keys(struct cluster *cluster, bool was_in_sync)
{
    const struct ownership *slots = &cluster->slots;
    for (unsigned slot = 0; slot < SLOT_COUNT; slot++)
        if ((!was_in_sync || slot_set_has(&slots->departed, slot)) &&
            slots->owner[slot] != cluster->myself && slots->importing_from[slot] == NULL &&
            cluster->host.count_keys(cluster->host.context, slot) > 0)
            ownership_set_leftover(cluster, slot, true);
}

void ownership_close_empty_leftovers(struct cluster *cluster)
{
    for (unsigned slot = 0; slot < SLOT_COUNT; slot++)
        if (slot_set_has(&cluster->slots.leftovers, slot) &&
            cluster->host.count_keys(cluster->host.context, slot) == 0)
            ownership_set_importing(cluster, slot, NULL);
}

void ownership_end_all_moves(struct cluster *cluster)
{
    for (unsigned slot = 0; slot < SLOT_COUNT; slot++) {
        cluster->slots.imported_from[slot] = NULL;
        ownership_set_leftover(cluster, slot, false);
        ownership_set_migrating(cluster, slot, NULL);
        ownership_set_importing(cluster, slot, NULL);
    }
}

void ownership_remove_node(struct cluster *cluster, struct cluster_node *node)
{
    for (unsigned slot = 0; slot < SLOT_COUNT; slot++) {
        if (cluster->slots.migrating_to[slot] == node)
            ownership_set_migrating(cluster, slot, NULL);
        if (cluster->slots.importing_from[slot] == node)
            ownership_set_importing(cluster, slot, NULL);
        if (cluster->slots.granted_to[slot] == node)
            cluster->slots.granted_to[slot] = NULL;
        if (cluster->slots.imported_from[slot] == node)
            cluster->slots.imported_from[slot] = NULL;
    }
    ownership_clear_all_of(cluster, node);
}

static const char *ownership_advise(bool is_leftover)
{
    return is_leftover
               ? "The keys may be outdated. Run `slotctl check` to see how to merge or discard them"
               : "Run `slotctl fix` to move the keys to the owner";
}

/* What this node's shard has lost by the claims of one message. */
struct losses {
    unsigned lost; /* slots of the shard's primary that went to the claimer */
    unsigned kept; /* those in which this node has keys */
    bool has_leftovers;
    bool was_away; /* before these claims */
};

/* Whether this node has replaced the claimer, which ended this import just before it failed. It may
 * seem to have left the shard, because it no longer claims the shard's other slots. */
static bool ownership_is_import_of_predecessor(const struct cluster *cluster,
    const struct cluster_node *claimer, uint64_t epoch, unsigned slot)
{
    const struct cluster_node *source = cluster->slots.importing_from[slot];
    return node_is_primary(cluster->myself) && epoch < cluster->myself->config_epoch &&
           source != NULL && source != claimer && node_id_is_set(&claimer->shard_id) &&
           node_id_equal(&claimer->shard_id, &cluster->myself->shard_id) &&
           !slot_set_has(&cluster->slots.leftovers, slot);
}

/* The files may still have keys that the node has moved away since: an RDB file may be old, and an
 * append-only file may have been disabled, or have lost its end in a power failure. */
static bool ownership_may_have_old_keys(const struct cluster *cluster)
{
    return cluster->health.starting;
}

/* Whether another node may have served this node's slots without its knowledge. */
static bool ownership_was_away(const struct cluster *cluster)
{
    return ownership_may_have_old_keys(cluster) || lease_was_interrupted(cluster);
}

static void ownership_note_import(
    struct cluster *cluster, unsigned slot, struct cluster_node *source)
{
    cluster->slots.imported_from[slot] = source;
    cluster->slots.imported_time[slot] = cluster->now;
}

static bool ownership_has_just_arrived(
    const struct cluster *cluster, unsigned slot, const struct cluster_node *source)
{
    return cluster->slots.imported_from[slot] == source &&
           cluster->now - cluster->slots.imported_time[slot] < CROSSING_MS;
}

/* Whether this node has handed all keys of its slot to the claimer. An atomic migration ends with a
 * new epoch of the target, so a claim without one is from before the migration. A target that has
 * failed may have restarted. It then no longer defends the slot, and may just be giving it up.
 * Valkey never defends it, but deletes the keys when it hears of a newer claim. */
static bool ownership_is_handed_over(const struct cluster *cluster,
    const struct cluster_node *claimer, uint64_t epoch, unsigned slot)
{
    if (claimer->is_down || node_has(claimer, NODE_PFAIL | NODE_FAIL))
        return false;
    if (cluster->slots.granted_to[slot] == claimer)
        return (claimer->is_slotd || epoch == cluster->myself->config_epoch) &&
               epoch > claimer->epoch_at_grant && claimer->fail_time < claimer->migrated_time;
    return cluster->slots.migrating_to[slot] == claimer &&
           cluster->host.count_keys(cluster->host.context, slot) == 0;
}

static void ownership_apply_claim(struct cluster *cluster, struct cluster_node *claimer,
    uint64_t epoch, unsigned slot, struct losses *losses)
{
    struct ownership *slots = &cluster->slots;
    struct cluster_node *owner = slots->owner[slot], *myself = cluster->myself;
    const struct cluster_node *shard_primary = node_shard_primary(myself);
    if (owner == claimer) {
        slot_set_remove(&slots->unclaimed, slot);
        return;
    }
    if (claimer == myself->primary)
        ownership_note_import(cluster, slot, owner);
    if (owner != NULL && owner->config_epoch >= epoch && !slot_set_has(&slots->unclaimed, slot)) {
        if (owner != myself)
            return;
        if (!ownership_is_handed_over(cluster, claimer, epoch, slot)) {
            claimer->disputed_time = cluster->now;
            return;
        }
        /* This node's claim is the newer one, so it must not survive on disk or at other nodes. */
        cluster_changed_synced(cluster);
        outgoing_pong_to_all_soon(cluster);
    }
    /* The claimer's keys are outdated, because clients have been writing here since the failover.
     * If the slot can't be taken now, the claimer's next message repeats the claim. */
    if (ownership_is_import_of_predecessor(cluster, claimer, epoch, slot)) {
        if (ownership_may_end_import(cluster, slot))
            ownership_end_import(cluster, slot);
        return;
    }
    size_t keys = owner == myself ? cluster->host.count_keys(cluster->host.context, slot) : 0;
    bool has_keys = keys > 0;
    bool is_uncounted = slot_set_has(&slots->uncounted, slot) || keys == CLUSTER_KEYS_UNKNOWN;
    losses->kept += has_keys && !is_uncounted;
    losses->lost += owner != NULL && owner == shard_primary;
    ownership_assign(cluster, slot, claimer);
    if (slots->importing_from[slot] != NULL || has_keys)
        ownership_set_importing(cluster, slot, claimer);
    if (has_keys && (claimer->succeeds || losses->was_away ||
                        handover_is_epoch_far_ahead(epoch, myself->config_epoch))) {
        ownership_set_leftover(cluster, slot, true);
        losses->has_leftovers = true;
    }
    if (is_uncounted)
        slot_set_add(&slots->uncounted, slot);
    cluster_changed_saved(cluster);
}

bool ownership_may_leave_shard(const struct cluster *cluster)
{
    return cluster->slots.moves == 0 && cluster->host.count_all_keys(cluster->host.context) == 0;
}

/* The claimer has taken the last slot of this node's shard. Returns the node to follow, or NULL. */
static struct cluster_node *ownership_choose_primary(
    struct cluster *cluster, struct cluster_node *claimer, const struct losses *losses)
{
    struct cluster_node *successor = node_role_find_successor(cluster);
    if (successor != NULL || claimer->succeeds || node_role_may_have_successor(cluster, claimer))
        return successor;
    if (!ownership_may_leave_shard(cluster))
        return NULL;
    /* A failover takes all slots at once, and the claimer has no others. Then the replicas have to
     * follow it, even if they must not migrate to other shards. */
    if (cluster->config.allow_replica_migration || claimer->slot_count == losses->lost)
        return claimer;
    if (node_is_primary(cluster->myself))
        node_role_log_empty(cluster, claimer);
    return NULL;
}

/* This primary has lost its last slot while it was away. A successor may have finished its imports. */
static void ownership_mark_imports_as_leftovers(struct cluster *cluster)
{
    for (unsigned slot = 0; slot < SLOT_COUNT; slot++)
        if (cluster->slots.importing_from[slot] != NULL &&
            cluster->host.count_keys(cluster->host.context, slot) > 0)
            ownership_set_leftover(cluster, slot, true);
}

void ownership_release(struct cluster *cluster, unsigned slot)
{
    bool is_doubtful = cluster->slots.owner[slot] == cluster->myself && ownership_was_away(cluster);
    ownership_clear(cluster, slot);
    if (is_doubtful && cluster->host.count_keys(cluster->host.context, slot) > 0)
        ownership_set_leftover(cluster, slot, true);
    if (is_doubtful && cluster->myself->slot_count == 0)
        ownership_mark_imports_as_leftovers(cluster);
}

/* Returns whether the losses have made this node a replica of another primary. */
static bool ownership_follow_after_losses(
    struct cluster *cluster, struct cluster_node *claimer, const struct losses *losses)
{
    if (losses->lost == 0 || node_shard_primary(cluster->myself)->slot_count > 0)
        return false;
    struct cluster_node *primary = ownership_choose_primary(cluster, claimer, losses);
    if (primary != NULL)
        node_role_follow_claimer(cluster, primary);
    else if (losses->was_away && node_is_primary(cluster->myself))
        ownership_mark_imports_as_leftovers(cluster);
    return primary != NULL;
}

void ownership_taken(struct cluster *cluster, struct cluster_node *source, unsigned slot)
{
    if (source != NULL && source != cluster->myself) {
        slot_set_add(&source->taken, slot);
        source->taken_time = cluster->now;
    }
}

static uint64_t ownership_epoch_of(const struct cluster *cluster, unsigned slot)
{
    return cluster->slots.owner[slot] != NULL ? cluster->slots.owner[slot]->config_epoch : 0;
}

/* A new epoch counts for all slots of this node. Without a lease it may have been replaced, or have
 * restarted without its data, and would win them back from the replica that has the keys. In a
 * manual failover, the replica would be elected without the new slot. */
bool ownership_may_end_import(struct cluster *cluster, unsigned slot)
{
    uint64_t rival = ownership_epoch_of(cluster, slot);
    return cluster->manual_failover.replica == NULL &&
           (lease_is_held(cluster) || cluster->myself->replica_count == 0) &&
           (!epoch_must_rise(cluster, rival) || epoch_prepare(cluster, rival));
}

void ownership_end_import(struct cluster *cluster, unsigned slot)
{
    uint64_t rival = ownership_epoch_of(cluster, slot);
    struct cluster_node *source = cluster->slots.importing_from[slot];
    ownership_taken(cluster, cluster->slots.owner[slot], slot);
    ownership_taken(cluster, source, slot); /* its claim may not have arrived yet */
    ownership_assign(cluster, slot, cluster->myself);
    ownership_set_importing(cluster, slot, NULL);
    ownership_note_import(cluster, slot, source);
    if (epoch_must_rise(cluster, rival)) {
        epoch_take_prepared(cluster);
        cluster_log(cluster, LOG_NOTICE, "configEpoch updated after importing slot %u", slot);
    }
    outgoing_pong_to_all_soon(cluster);
}

void ownership_pass_taken(const struct cluster_node *source, struct cluster_node *successor)
{
    successor->taken = source->taken;
    successor->taken_time = source->taken_time;
    successor->taken_until = source->taken_until;
}

/* Whether the source's claim to a slot that this node has imported is outdated. That is so until the
 * source releases the slot. It is also assumed for CROSSING_MS after the import: if the source had
 * only just received the slot itself, an older message without the slot looks like a release. The
 * exception is a source that has since become a replica of this node and has replaced it. */
static bool ownership_was_taken_from(
    const struct cluster *cluster, const struct cluster_node *source, unsigned slot)
{
    bool is_unreleased = slot_set_has(&source->taken, slot) &&
                         (cluster->now - source->taken_time < cluster->config.node_timeout ||
                             source->config_epoch < source->taken_until);
    return cluster->slots.owner[slot] == cluster->myself &&
           (is_unreleased ||
               (!source->succeeds && ownership_has_just_arrived(cluster, slot, source)));
}

/* Another node has claimed slots that were imported from it with this epoch. Without a lease, this
 * node may have been replaced, and a new epoch would undo that election. */
static void ownership_defend(struct cluster *cluster, uint64_t epoch)
{
    if (epoch > cluster->slots.rival_epoch)
        cluster->slots.rival_epoch = epoch;
    ownership_resume_defense(cluster);
}

void ownership_resume_defense(struct cluster *cluster)
{
    uint64_t rival = cluster->slots.rival_epoch;
    if (rival > cluster->myself->config_epoch && node_is_primary(cluster->myself) &&
        lease_is_held(cluster)) {
        if (!epoch_prepare(cluster, rival))
            return;
        epoch_take_prepared(cluster);
        outgoing_pong_to_all_soon(cluster);
    }
    cluster->slots.rival_epoch = 0;
}

/* The claim may still be on its way to others with the source's present epoch, but with no later
 * one. */
void ownership_read_release(struct cluster *cluster, struct cluster_node *source, uint64_t epoch,
    const struct slot_set *claimed)
{
    if (node_is_replica(source)) {
        source->taken = (struct slot_set){};
        return;
    }
    if (slot_set_is_subset(&source->taken, claimed))
        return;
    slot_set_intersect(&source->taken, claimed);
    if (node_is_primary(cluster->myself))
        ownership_defend(cluster, epoch);
}

/* Whether the claim takes all slots of this node's shard at once, as a failover does, and none of
 * another shard with the same ID. */
static bool ownership_replaces_my_shard(
    const struct cluster *cluster, uint64_t epoch, const struct slot_set *claimed)
{
    for (size_t i = 0; i < cluster->nodes.count; i++) {
        const struct cluster_node *node = cluster->nodes.items[i];
        if (node->has_left_shard && slot_set_overlaps(claimed, &node->slots))
            return false;
    }
    const struct cluster_node *primary = node_shard_primary(cluster->myself);
    return primary != NULL && primary->slot_count > 0 && epoch > primary->config_epoch &&
           slot_set_is_subset(&primary->slots, claimed);
}

/* The owner no longer claims the slot. If this node's primary has just claimed it, that claim
 * counts now, because the primary may fail before it repeats it. */
static void ownership_unclaim(struct cluster *cluster, unsigned slot)
{
    struct cluster_node *primary = cluster->myself->primary;
    if (primary != NULL && node_is_primary(primary) &&
        ownership_has_just_arrived(cluster, slot, cluster->slots.owner[slot])) {
        ownership_assign(cluster, slot, primary);
        cluster_changed_saved(cluster);
    } else {
        slot_set_add(&cluster->slots.unclaimed, slot);
    }
}

void ownership_apply_claims(struct cluster *cluster, struct cluster_node *claimer, uint64_t epoch,
    const struct slot_set *claimed)
{
    struct losses losses = { .was_away = ownership_was_away(cluster) };
    bool any_taken = false;
    if (claimer == cluster->myself)
        return;
    if (claimer->has_left_shard && ownership_replaces_my_shard(cluster, epoch, claimed))
        claimer->has_left_shard = false; /* it has rejoined the shard while this node was away */
    /* After a restart with an old nodes.conf, this node may not know it as a replica. */
    bool is_of_my_shard = !claimer->has_left_shard && node_id_is_set(&claimer->shard_id) &&
                          node_id_equal(&claimer->shard_id, &cluster->myself->shard_id);
    claimer->succeeds |= is_of_my_shard;
    for (unsigned slot = 0; slot < SLOT_COUNT; slot++)
        if (slot_set_has(claimed, slot) && ownership_was_taken_from(cluster, claimer, slot))
            any_taken = true;
        else if (slot_set_has(claimed, slot))
            ownership_apply_claim(cluster, claimer, epoch, slot, &losses);
        else if (cluster->slots.owner[slot] == claimer)
            ownership_unclaim(cluster, slot);
    /* Two nodes that were told to import the same slot from each other both do this until the node
     * timeout, and each epoch is written to the disk. */
    if (any_taken && cluster->now - claimer->defended_time >= DEFEND_EVERY) {
        claimer->defended_time = cluster->now;
        ownership_defend(cluster, epoch);
    } else if (any_taken && epoch > cluster->slots.postponed_epoch) {
        cluster->slots.postponed_epoch = epoch;
    }
    claimer->has_taken_slots |= losses.lost > 0;
    if (claimer->succeeds && losses.lost > 0 && claimer->succeeded_time == 0)
        claimer->succeeded_time = cluster->now;
    if (is_of_my_shard && losses.lost > 0 && node_votes(cluster->myself))
        health_note_successor(cluster);
    if (!ownership_follow_after_losses(cluster, claimer, &losses) && losses.kept > 0)
        cluster_log(cluster, LOG_WARNING,
            "Node %s now owns %u slots for which this node still has keys. The keys are kept, and "
            "the slots are marked as importing. %s",
            node_label(claimer).text, losses.kept, ownership_advise(losses.has_leftovers));
}

/* Whether the slot has a newer owner than the sender knows. An owner with the same epoch counts,
 * too (both nodes took it without asking, see epoch.c), unless it is the primary for which a
 * replica claims the slot. */
static bool ownership_is_contradicted(
    const struct cluster_node *sender, const struct cluster_node *owner, uint64_t epoch)
{
    if (owner == NULL || owner == sender)
        return false;
    return owner->config_epoch > epoch ||
           (owner->config_epoch == epoch && owner != sender->primary);
}

/* Names every newer owner. After only the first, the sender would get its lease back with the PONG
 * while it still claims the slots of the others. */
void ownership_correct_sender(struct cluster *cluster, struct cluster_node *sender,
    const struct cluster_link *link, uint64_t epoch, const struct slot_set *claimed)
{
    if (slot_set_is_subset(claimed, &sender->slots))
        return;
    struct slot_set settled = cluster->slots.unclaimed;
    for (unsigned slot = 0; slot < SLOT_COUNT; slot++) {
        const struct cluster_node *owner = cluster->slots.owner[slot];
        if (!slot_set_has(claimed, slot) || slot_set_has(&settled, slot) ||
            !ownership_is_contradicted(sender, owner, epoch))
            continue;
        slot_set_add_all(&settled, &owner->slots);
        if (owner == cluster->myself && link != NULL && link->inbound)
            continue; /* the PONG that follows says it */
        cluster_log(cluster, LOG_VERBOSE,
            "Node %s has old slots configuration, sending an UPDATE message about %s",
            node_label(sender).text, node_label(owner).text);
        outgoing_update(cluster, link, owner);
    }
}

void ownership_remind_sender(struct cluster *cluster, const struct cluster_node *sender,
    const struct cluster_link *link, const struct slot_set *known, const struct slot_set *claimed)
{
    if (!slot_set_is_subset(known, claimed))
        outgoing_update(cluster, link, sender);
}

void ownership_tell_candidate(struct cluster *cluster, const struct cluster_node *primary,
    const struct cluster_link *link, const struct slot_set *claimed)
{
    struct slot_set known;
    ownership_get_claims(cluster, primary, &known);
    ownership_remind_sender(cluster, primary, link, &known, claimed);
}

void ownership_add_claims(struct cluster *cluster, struct cluster_node *primary, uint64_t epoch,
    const struct slot_set *slots)
{
    struct losses none = { .was_away = ownership_was_away(cluster) };
    for (unsigned slot = 0; slot < SLOT_COUNT; slot++)
        if (slot_set_has(slots, slot))
            ownership_apply_claim(cluster, primary, epoch, slot, &none);
}

void ownership_unclaim_all_of(struct cluster *cluster, const struct cluster_node *primary)
{
    slot_set_add_all(&cluster->slots.unclaimed, &primary->slots);
}

/* Whether this node has a newer claim to the slot than the owner that it knows. */
static bool ownership_may_take_back(const struct cluster *cluster, unsigned slot)
{
    const struct cluster_node *owner = cluster->slots.owner[slot];
    return owner == NULL || slot_set_has(&cluster->slots.unclaimed, slot) ||
           owner->config_epoch < cluster->myself->config_epoch;
}

/* Only a primary that has just started can have forgotten slots. Later, it knows better than others
 * which slots it has given away. */
void ownership_reminded(struct cluster *cluster, uint64_t epoch, const struct slot_set *slots)
{
    struct cluster_node *myself = cluster->myself;
    unsigned taken = 0;
    if (!cluster->health.starting || !node_is_primary(myself) || epoch != myself->config_epoch)
        return;
    for (unsigned slot = 0; slot < SLOT_COUNT; slot++) {
        if (slot_set_has(slots, slot) && cluster->slots.owner[slot] != myself &&
            ownership_may_take_back(cluster, slot)) {
            ownership_assign(cluster, slot, myself);
            taken++;
        }
    }
    if (taken == 0)
        return;
    cluster_log(cluster, LOG_NOTICE,
        "Recovered %u slots that were missing from nodes.conf: other nodes know that this node "
        "owns "
        "them",
        taken);
    cluster_changed_saved(cluster);
}

static void ownership_keep_keys(struct cluster *cluster, unsigned slot)
{
    struct cluster_node *owner = cluster->slots.owner[slot];
    if (owner == NULL) {
        cluster_log(cluster, LOG_WARNING,
            "I have keys for unassigned slot %u. Taking responsibility for it.", slot);
        ownership_assign(cluster, slot, cluster->myself);
        cluster_changed_synced(cluster);
    } else {
        if (ownership_may_have_old_keys(cluster))
            ownership_set_leftover(cluster, slot, true);
        cluster_log(cluster, LOG_WARNING,
            "I have keys for slot %u, but the slot is assigned to another node. Setting it to "
            "importing state. %s",
            slot, ownership_advise(slot_set_has(&cluster->slots.leftovers, slot)));
        ownership_set_importing(cluster, slot, owner);
    }
}

static void ownership_verify_slot(struct cluster *cluster, unsigned slot)
{
    struct ownership *slots = &cluster->slots;
    slot_set_remove(&slots->uncounted, slot);
    if (!node_is_primary(cluster->myself) || slots->owner[slot] == cluster->myself)
        return;
    size_t keys = cluster->host.count_keys(cluster->host.context, slot);
    if (keys == CLUSTER_KEYS_UNKNOWN)
        slot_set_add(&slots->uncounted, slot);
    else if (keys > 0)
        ownership_keep_keys(cluster, slot);
    else
        ownership_set_importing(cluster, slot, NULL);
}

void ownership_verify_keys(struct cluster *cluster)
{
    for (unsigned slot = 0; slot < SLOT_COUNT; slot++)
        if (cluster->slots.importing_from[slot] == NULL)
            ownership_verify_slot(cluster, slot);
}

/* A replica may not have received the keys yet, and is told by its primary. */
static void ownership_drop_empty_leftovers(struct cluster *cluster)
{
    const struct slot_set *leftovers = &cluster->slots.leftovers;
    if (!node_is_primary(cluster->myself) || slot_set_is_empty(leftovers))
        return;
    for (unsigned slot = 0; slot < SLOT_COUNT; slot++)
        if (slot_set_has(leftovers, slot) &&
            cluster->host.count_keys(cluster->host.context, slot) == 0)
            ownership_set_leftover(cluster, slot, false);
}

/* Once a departed slot is empty or importing, any keys in it come from a new move. */
static void ownership_drop_empty_departed(struct cluster *cluster)
{
    struct ownership *slots = &cluster->slots;
    if (slot_set_is_empty(&slots->departed))
        return;
    for (unsigned slot = 0; slot < SLOT_COUNT; slot++)
        if (slot_set_has(&slots->departed, slot) &&
            (node_is_primary(cluster->myself) || slots->importing_from[slot] != NULL ||
                cluster->host.count_keys(cluster->host.context, slot) == 0))
            slot_set_remove(&slots->departed, slot);
}

void ownership_tick(struct cluster *cluster)
{
    ownership_drop_empty_departed(cluster);
    ownership_defend(cluster, cluster->slots.postponed_epoch);
    cluster->slots.postponed_epoch = 0;
    ownership_drop_empty_leftovers(cluster);
    if (slot_set_is_empty(&cluster->slots.uncounted))
        return;
    for (unsigned slot = 0; slot < SLOT_COUNT; slot++)
        if (slot_set_has(&cluster->slots.uncounted, slot))
            ownership_verify_slot(cluster, slot);
}
