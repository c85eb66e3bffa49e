/* The newest view of the cluster, for all threads. Each function takes a lock for a moment only. */
#ifndef SERVER_CLUSTER_CURRENT_VIEW_H
#define SERVER_CLUSTER_CURRENT_VIEW_H

#include "server/cluster/cluster_view.h"

/* The newest view. It stays valid until it is released. NULL without cluster-enabled. */
const struct cluster_view *current_view_hold(void);
void current_view_release(const struct cluster_view *view); /* NULL is fine */

/* Makes this the newest view; it is freed once a newer one exists and no thread holds it. In the
 * bus thread, or before that runs. */
void current_view_publish(struct cluster_view *view);

/* The ID of this node's shard. After a move to another shard, it remains the former one until the
 * replication has been told, which may have to wait for a script. Unset without cluster-enabled. */
struct node_id current_view_shard_in_effect(void);
/* Puts the ID of the newest view into effect. Called like current_view_publish. */
void current_view_put_shard_into_effect(void);
/* The field delays_syncs of the current view; false outside a cluster. Any thread. */
bool current_view_delays_syncs(void);
/* Whether that node has slots, and is neither this node nor its primary. */
bool current_view_leads_other_shard(const struct node_id *id);

#endif
