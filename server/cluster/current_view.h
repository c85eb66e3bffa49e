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

#endif
