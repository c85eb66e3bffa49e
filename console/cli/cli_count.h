/* Counting keys from a command, which waits for the result. */
#ifndef CONSOLE_CLI_CLI_COUNT_H
#define CONSOLE_CLI_CLI_COUNT_H

#include "console/cli/cli_command.h"

/* Counts the keys in these slots of cli->model, and with `bytes` also their memory usage. Counts
 * from the last few seconds are reused. Returns false on timeout. */
bool cli_count_keys(struct cli *cli, const struct slot_set *slots, bool bytes);
/* Counts the keys on nodes that don't own their slots; see model_key_count_start_elsewhere. */
bool cli_count_keys_elsewhere(struct cli *cli);
/* Does both for all slots, if any node would delete such keys in a restart or failover. */
void cli_count_keys_at_risk(struct cli *cli);
/* Counts the keys that a move to this node could make visible, because they are in slots that it
 * doesn't own. MODEL_NOBODY stands for all primaries. */
void cli_count_keys_of_targets(struct cli *cli, int target);
/* Before a forced failover in the node's shard, counts the keys of other shards that Valkey would
 * delete: on the primary or on its replicas, see guard_can_move_strays. */
void cli_count_keys_of_successors(struct cli *cli, int node);
/* Measures the load of all slots (slot_load.h) for `ms` milliseconds. Returns false on timeout. */
bool cli_count_loads(struct cli *cli, int64_t ms);

#endif
