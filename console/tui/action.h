/* What the user can do with keys, the mouse and commands. Actions that change the cluster ask for
 * what isn't known yet, show a plan, and run it when the user confirms. Shards and nodes are
 * indexes in the model. */
#ifndef CONSOLE_TUI_ACTION_H
#define CONSOLE_TUI_ACTION_H

#include "console/operation/plan.h"

struct finding;
struct tui;

enum { ACTION_ASK_TARGET = -1 };

/* Moves the marked slots to the shard; ACTION_ASK_TARGET: the user chooses it. */
void action_reshard(struct tui *tui, int shard);
/* Spreads slots, keys or bytes over all primaries. Frees the request. */
void action_rebalance(struct tui *tui, struct plan_rebalance_request *request);
/* Adds the node at the address to the cluster, as a replica of node `to`; MODEL_NOBODY: as a
 * primary. */
void action_add(struct tui *tui, const struct address *address, int to);
/* Removes the node from the cluster. */
void action_remove(struct tui *tui, int node);

/* Promotes a replica of the shard; the user chooses which. */
void action_failover(struct tui *tui, int shard);
/* Promotes this replica; for a primary, the same as action_failover. */
void action_failover_node(struct tui *tui, int node, enum plan_failover_mode mode);
/* For bindings: a failover of the shard under the cursor, and whether it has a replica. */
void action_failover_current(struct tui *tui, void *state);
bool action_can_fail_over(struct tui *tui, void *state);

/* Cancels the running operation, after confirmation. */
void action_cancel(struct tui *tui);
/* Switches to another saved cluster (console/client/saved.h). Asks for confirmation if an operation
 * is running. */
void action_switch(struct tui *tui, const char *cluster);
/* Quits the dashboard. Asks for confirmation if an operation is running. */
void action_quit(struct tui *tui);

/* Says what the problem means and what can be done about it, and plans the repair. */
void action_show_problem(struct tui *tui, const struct finding *finding);
/* `slotctl fix` can't connect to a node that has reached maxclients. If the dashboard can repair
 * that over its own connection, opens that problem and returns true. */
bool action_show_full_node(struct tui *tui);

/* Pages of text: details of a node; keys and commands. */
void action_show_node(struct tui *tui, int node);
void action_help(struct tui *tui);
/* Lists the actions that are currently available in the view, for the user to choose from. */
void action_list_actions(struct tui *tui);

#endif
