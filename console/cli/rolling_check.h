/* The checks that keep `rolling` from losing keys. Each returns an exit code, and fails the command
 * with its reason. `program` is the value of --to, or NULL. */
#ifndef CONSOLE_CLI_ROLLING_CHECK_H
#define CONSOLE_CLI_ROLLING_CHECK_H

#include "console/cli/cli_nodes.h"

/* Fails if any node of the cluster is down. */
int rolling_check_all_answer(struct cli *cli);
/* Checks that these nodes can be restarted, and prints notes for the plan. synced: the nodes that
 * will be forced to have a full sync. */
int rolling_check_plan(struct cli *cli, const struct cli_nodes *nodes,
    const struct cli_nodes *synced, const char *program);
/* Finds full disks that Redis and Valkey haven't reported yet, by making all nodes save their
 * nodes.conf. */
int rolling_check_disk_space(struct cli *cli);

/* Fails if another slotctl is using the node. Call it after changes_announce. */
int rolling_check_others(struct cli *cli, const struct cli_node *node);
/* Polls the cluster, and checks that the node can be restarted now. syncs: it will be forced to
 * have a full sync. */
int rolling_check_node(
    struct cli *cli, const struct cli_node *node, const char *program, bool syncs);

/* Gives the node's process with this run ID 20 seconds to stop. Fails only if interrupted. */
int rolling_check_await_stop(struct cli *cli, const struct cli_node *node, const char *run_id);

/* The run IDs of all nodes, by node ID. The caller frees the object with json_decref. */
json_t *rolling_check_run_ids(const struct model *model);
/* Fails if any other node has been restarted since these run IDs were taken. */
int rolling_check_restarts(struct cli *cli, const struct cli_node *node, const json_t *run_ids);
/* Fails if this node hasn't been restarted since then. The restart might come later, when the node
 * is a primary again. */
int rolling_check_restarted(struct cli *cli, const struct cli_node *node, const json_t *run_ids);

#endif
