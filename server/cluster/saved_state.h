/* The part of the state that nodes.conf keeps, and its text. nodes_conf.h handles the file
 * itself. */
#ifndef SERVER_CLUSTER_SAVED_STATE_H
#define SERVER_CLUSTER_SAVED_STATE_H

#include "common/buffer.h"
#include "common/error.h"
#include "common/topology.h"

struct cluster;

/* Appends the text of nodes.conf. */
void saved_state_write(const struct cluster *cluster, struct buffer *out);
/* Fills a new cluster with the nodes, slots and epochs of a nodes.conf. Returns false with an error
 * if these contradict themselves; then the cluster can only be freed. */
bool saved_state_restore(
    struct cluster *cluster, const struct topology *saved, struct error *error);

#endif
