/* The replicas of this node know which slots it is migrating and importing, so that the one that
 * replaces it continues these moves. And the other side of such a move learns of its new peer.
 * Private to server/cluster. */
#ifndef SERVER_CLUSTER_SLOT_MOVES_H
#define SERVER_CLUSTER_SLOT_MOVES_H

#include "server/cluster/message.h"
#include "server/cluster/node.h"

struct cluster;

/* What replicas have not been told yet. */
struct slot_moves {
    struct slot_set untold; /* slots that started or stopped migrating or importing */
    bool any_untold;
};

/* The slot has started or stopped migrating or importing. */
void slot_moves_changed(struct cluster *cluster, unsigned slot);
/* Tells all replicas of this node what has changed. Does nothing on a replica. */
void slot_moves_tell_changes(struct cluster *cluster);
/* Tells a node everything if it is a replica of this one: it is new, or was out of reach. */
void slot_moves_tell_all(struct cluster *cluster, struct cluster_node *node);
/* This node has assigned a migrating slot without keys to its target. */
void slot_moves_tell_target(struct cluster *cluster, struct cluster_node *target, unsigned slot);
/* One of these messages has arrived. It counts only if it comes from this node's primary, or from
 * the owner of a slot that this node imports. */
void slot_moves_received(
    struct cluster *cluster, const struct cluster_node *sender, const struct message *message);
/* `successor` has replaced `node`. This node's migrations to `node` and imports from it continue
 * with the successor. */
void slot_moves_follow(
    struct cluster *cluster, const struct cluster_node *node, struct cluster_node *successor);

#endif
