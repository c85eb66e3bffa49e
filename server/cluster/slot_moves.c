/* A slot that is being moved has keys on two nodes. Only these two know that: the source, which
 * redirects clients with ASK if it does not have a key (any more), and the target, which serves
 * them after ASKING. If a replica replaced one of them without knowing, all keys on the other side
 * would be out of reach. So a primary tells its replicas as soon as a slot starts or stops
 * migrating or importing: before the client that has sent CLUSTER SETSLOT gets its +OK, and so
 * before any key moves.
 *
 * The bus protocol has no message for this. But it has one for modules, and nodes ignore those of
 * modules that they do not have: redis-server does so, too. The payload is text, with an item for
 * each slot:
 *
 *     7>ID,     slot 7 is migrating to node ID
 *     8<ID,     slot 8 is imported from node ID
 *     9-,       slot 9 is neither
 *     !8,       (after its item) slot 8 is a leftover, see ownership.c
 *     *,        (first) all slots that are not listed are neither
 *
 * The source of a move sends one more item, to its target, if a client has ended the move there
 * first. The target then ends its import, and no client is redirected back and forth:
 *
 *     7=,       slot 7 has no keys left here, and belongs to the receiver */
#include "server/cluster/slot_moves.h"

#include "server/cluster/cluster_state.h"
#include "server/cluster/outgoing.h"

#include <stdio.h>

static bool slot_moves_is_my_replica(const struct cluster *cluster, const struct cluster_node *node)
{
    return node->primary == cluster->myself && node_is_primary(cluster->myself);
}

void slot_moves_changed(struct cluster *cluster, unsigned slot)
{
    slot_set_add(&cluster->slot_moves.untold, slot);
    cluster->slot_moves.any_untold = true;
}

static void slot_moves_write(const struct cluster *cluster, unsigned slot, struct buffer *out)
{
    const struct cluster_node *to = cluster->slots.migrating_to[slot];
    const struct cluster_node *from = cluster->slots.importing_from[slot];
    if (to != NULL)
        buffer_printf(out, "%u>%s,", slot, to->id.text);
    else if (from != NULL)
        buffer_printf(out, "%u<%s,", slot, from->id.text);
    else
        buffer_printf(out, "%u-,", slot);
    if (slot_set_has(&cluster->slots.leftovers, slot))
        buffer_printf(out, "!%u,", slot);
}

void slot_moves_tell_changes(struct cluster *cluster)
{
    struct slot_set slots = cluster->slot_moves.untold;
    cluster->slot_moves = (struct slot_moves){};
    if (!node_is_primary(cluster->myself) || cluster->myself->replica_count == 0)
        return;
    struct buffer payload = {};
    for (unsigned slot = 0; slot < SLOT_COUNT; slot++)
        if (slot_set_has(&slots, slot))
            slot_moves_write(cluster, slot, &payload);
    for (size_t i = 0; i < cluster->nodes.count; i++)
        if (slot_moves_is_my_replica(cluster, cluster->nodes.items[i]))
            outgoing_module(cluster, cluster->nodes.items[i], buffer_bytes(&payload));
    buffer_free(&payload);
}

void slot_moves_tell_all(struct cluster *cluster, struct cluster_node *node)
{
    if (!slot_moves_is_my_replica(cluster, node))
        return;
    struct buffer payload = {};
    buffer_printf(&payload, "*,");
    for (unsigned slot = 0; slot < SLOT_COUNT; slot++)
        if (cluster->slots.migrating_to[slot] != NULL ||
            cluster->slots.importing_from[slot] != NULL ||
            slot_set_has(&cluster->slots.leftovers, slot))
            slot_moves_write(cluster, slot, &payload);
    outgoing_module(cluster, node, buffer_bytes(&payload));
    buffer_free(&payload);
}

void slot_moves_tell_target(struct cluster *cluster, struct cluster_node *target, unsigned slot)
{
    char item[16];
    snprintf(item, sizeof(item), "%u=,", slot);
    outgoing_module(cluster, target, bytes_of(item));
}

/* item: without its comma. Invalid items are ignored. */
static void slot_moves_read(
    struct cluster *cluster, const struct cluster_node *sender, struct bytes item)
{
    bool from_primary = sender == cluster->myself->primary && node_is_replica(cluster->myself);
    size_t digits = 0;
    unsigned slot;
    if (from_primary && item.len == 1 && item.data[0] == '*') {
        ownership_end_all_moves(cluster);
        return;
    }
    if (from_primary && item.len > 1 && item.data[0] == '!' &&
        slot_parse((struct bytes){ item.data + 1, item.len - 1 }, &slot))
        ownership_set_leftover(cluster, slot, true);
    while (digits < item.len && item.data[digits] >= '0' && item.data[digits] <= '9')
        digits++;
    if (digits == item.len || !slot_parse((struct bytes){ item.data, digits }, &slot))
        return;
    char kind = item.data[digits++];
    if (kind == '=' && node_is_primary(cluster->myself) &&
        cluster->slots.importing_from[slot] == sender && cluster->slots.owner[slot] == sender &&
        ownership_may_end_import(cluster, slot))
        ownership_end_import(cluster, slot);
    if (kind == '=' || !from_primary)
        return;
    struct cluster_node *peer =
        nodes_find_text(&cluster->nodes, (struct bytes){ item.data + digits, item.len - digits });
    ownership_set_migrating(cluster, slot, kind == '>' ? peer : NULL);
    ownership_set_importing(cluster, slot, kind == '<' ? peer : NULL);
    ownership_set_leftover(cluster, slot, false);
}

void slot_moves_received(
    struct cluster *cluster, const struct cluster_node *sender, const struct message *message)
{
    struct bytes rest = message->module_payload;
    const char *comma;
    while (rest.len > 0 && (comma = memchr(rest.data, ',', rest.len)) != NULL) {
        size_t len = (size_t)(comma - rest.data);
        slot_moves_read(cluster, sender, (struct bytes){ rest.data, len });
        rest = (struct bytes){ comma + 1, rest.len - len - 1 };
    }
}

void slot_moves_follow(
    struct cluster *cluster, const struct cluster_node *node, struct cluster_node *successor)
{
    struct cluster_node *peer = successor == node_shard_primary(cluster->myself) ? NULL : successor;
    for (unsigned slot = 0; slot < SLOT_COUNT; slot++) {
        if (cluster->slots.migrating_to[slot] == node)
            ownership_set_migrating(cluster, slot, peer);
        if (cluster->slots.importing_from[slot] == node)
            ownership_set_importing(cluster, slot, peer);
    }
}
