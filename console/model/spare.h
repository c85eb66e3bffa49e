/* Replicas that another shard can do without. */
#ifndef CONSOLE_MODEL_SPARE_H
#define CONSOLE_MODEL_SPARE_H

#include "console/model/finding.h"
#include "console/model/model.h"

/* A warning if the node is a replica that its primary needs in order to accept writes; otherwise
 * empty. Such a replica is never spare. */
struct finding_text spare_describe_need(const struct model *model, int replica);
/* Whether the primary is known to deny replication to the node's masteruser. */
bool spare_is_denied(const struct model_node *node, const struct model_node *primary);
/* Why a full sync of the node with this primary would probably fail; NULL: no reason is known. */
const char *spare_find_sync_obstacle(
    const struct model_node *node, const struct model_node *primary);
/* Whether the replica may be emptied to force a full sync with this primary. If not, the error
 * says what to change. */
bool spare_check_full_sync(
    const struct model *model, int replica, int primary, struct error *error);
/* The replica that should move to this shard, because its own shard has others; if possible one
 * that isn't on the host of the shard's primary. MODEL_NOBODY: there is none. */
int spare_find_replica(const struct model *model, int shard);
/* For a shard that is entirely on one host: finds one of its replicas, and a replica of another
 * shard on another host, that can be swapped so that neither shard is on a single host. False:
 * there are none. */
bool spare_find_swap(const struct model *model, int shard, int *own, int *other);
/* Redis and Valkey count new replicas as spare ones before they have synchronized. If adding that
 * many to this primary may make one of its present replicas migrate to another shard, returns a
 * warning; otherwise the text is empty. */
struct finding_text spare_describe_migration(const struct model *model, int primary, size_t added);

#endif
