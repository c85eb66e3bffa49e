/* Reads the directives of the cluster's state machine into its struct cluster_config. Any
 * thread. */
#ifndef SERVER_CLUSTER_SETTINGS_H
#define SERVER_CLUSTER_SETTINGS_H

#include "server/cluster/cluster.h"
#include "server/config/config.h"

void cluster_settings_read(struct cluster_config *config);
/* Returns cluster-port. If that is 0, returns port + 10000, or tls-port + 10000 if tls-cluster is
 * enabled. */
uint16_t cluster_settings_bus_port(void);

/* Registers `changed` to be called when CONFIG SET changes one of these directives (see
 * config_on_change). Before any thread runs. */
void cluster_settings_watch(config_apply_fn *changed);

#endif
