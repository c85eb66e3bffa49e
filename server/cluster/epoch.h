/* Epochs, the cluster's logical clock. Private to server/cluster. */
#ifndef SERVER_CLUSTER_EPOCH_H
#define SERVER_CLUSTER_EPOCH_H

#include "server/cluster/message.h"
#include "server/cluster/node.h"

struct cluster;

/* Adopts the current epoch from a header, if it is newer. */
void epoch_received(
    struct cluster *cluster, struct cluster_node *sender, const struct message *message);
/* Takes the sender's config epoch. Its slots must be read from the same message: if the slots that
 * it had before seemed to be claimed with the new epoch, their present owners would lose them. */
void epoch_claim_received(
    struct cluster *cluster, struct cluster_node *sender, const struct message *message);
uint64_t epoch_highest_claim(const struct cluster *cluster); /* the highest known config epoch */
uint64_t epoch_for_election(const struct cluster *cluster);  /* the next one for this replica */

/* Whether a majority of the primaries, and each replica of this node that is not failing, has
 * reported a current epoch of at least `epoch`. If not, they are pinged: ask again later. */
bool epoch_is_known(struct cluster *cluster, uint64_t epoch);

/* This node gets a new config epoch without asking the others. */
void epoch_take_new(struct cluster *cluster);
/* The same, unless its config epoch is the highest already: then it changes nothing and returns
 * false. */
bool epoch_bump(struct cluster *cluster);

/* The next three functions take a new config epoch without reclaiming a slot that this node has
 * just given away. The epoch is higher than this node's, and than `rival`, an epoch that this node
 * knows of. Unless it had to be announced to the targets of moves, it is also the highest. */

/* Whether a new epoch is needed at all. */
bool epoch_must_rise(const struct cluster *cluster, uint64_t rival);
/* Whether the new epoch may be taken now. If not, the targets are pinged: ask again later. */
bool epoch_prepare(struct cluster *cluster, uint64_t rival);
/* Takes it. epoch_prepare() must have returned true during the same input. */
void epoch_take_prepared(struct cluster *cluster);

/* Whether a slot may begin to move to this node now. Redis and Valkey must first have heard of this
 * node's last epoch, or they would take the slot with a lower one. If not, the node is pinged: ask
 * again later. */
bool epoch_tell_target(struct cluster *cluster, struct cluster_node *node);

/* Two primaries have one config epoch: the one with the smaller ID takes a new one. */
void epoch_resolve_collision(
    struct cluster *cluster, const struct cluster_node *sender, const struct message *message);
/* The same after an UPDATE about a node that cannot resolve the collision, as it is not
 * connected. */
void epoch_resolve_tie(
    struct cluster *cluster, const struct cluster_node *node, const struct message *message);

/* Whether the node may be taking slots from this shard, and its answer is still awaited. */
bool epoch_is_target(const struct cluster *cluster, const struct cluster_node *node);

#endif
