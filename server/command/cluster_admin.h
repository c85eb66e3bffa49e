/* CLUSTER subcommands that the bus thread runs while their client waits. */
#ifndef SERVER_COMMAND_CLUSTER_ADMIN_H
#define SERVER_COMMAND_CLUSTER_ADMIN_H

#include "server/request/call.h"

command_fn_t cluster_admin_meet, cluster_admin_forget, cluster_admin_addslots,
    cluster_admin_addslotsrange, cluster_admin_delslots, cluster_admin_delslotsrange,
    cluster_admin_flushslots, cluster_admin_setslot, cluster_admin_replicate,
    cluster_admin_failover, cluster_admin_reset, cluster_admin_bumpepoch,
    cluster_admin_set_config_epoch, cluster_admin_saveconfig, cluster_admin_count_failure_reports,
    cluster_admin_links;
/* DEBUG CLUSTERLINK KILL to|from|all node-id */
command_fn_t cluster_admin_kill_links;
/* DEBUG DROP-CLUSTER-PACKET-FILTER type, DEBUG CLOSE-CLUSTER-LINK-ON-PACKET-DROP 0|1 */
command_fn_t cluster_admin_drop_messages, cluster_admin_close_on_drop;

#endif
