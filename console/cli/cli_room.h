/* Keeps `restore` and `import` from making the cluster evict keys. As for a reshard, the plan names
 * the nodes that have too little room, and only --accept-loss or a confirmation at the prompt
 * accepts evictions. Since sizes are estimates, the room is also watched while keys are written.
 * A node whose clock is ahead drops keys, too, so the clocks are checked here as well. */
#ifndef CONSOLE_CLI_CLI_ROOM_H
#define CONSOLE_CLI_CLI_ROOM_H

#include "console/cli/cli_command.h"

struct cli_room_node;

/* All zeroes at first, except for `cli` and `accepted`. */
struct cli_room {
    struct cli *cli;
    bool accepted;     /* --accept-loss was given */
    json_t *confirmed; /* owned; its keys are the IDs of the nodes that the prompt warns about */
    /* For the plan; the caller adds them up. */
    int64_t bytes[SLOT_COUNT]; /* memory needed by the keys of each slot */
    bool expiring;             /* some of the keys expire */
    int64_t source_ahead; /* ms that their server's clock is ahead of ours; 0: about the same */

    struct cli_room_node *nodes; /* owned */
    size_t count, capacity;
};

#define CLI_ROOM_OPTION                                                                            \
    { "--accept-loss", NULL, "proceed despite evictions, clock skew or another risk of loss" }
#define CLI_ROOM_FIELD { "evicted", "keys that the cluster has evicted in the meantime" }
#define CLI_ROOM_HELP                                                                              \
    "If a node would have to evict keys to stay below its maxmemory, the command stops "           \
    "first, unless you accept the evictions at the prompt or use --accept-loss. Even then, the "   \
    "exit code is 1 if any keys were evicted."

/* Announces the nodes that have too little room, and returns an exit code. certain, from 0 to 1, is
 * the share of the keys that is known to be new to the cluster: --yes is refused if these alone
 * don't fit. */
int cli_room_announce(struct cli_room *room, double certain);
/* Only the clock check of cli_room_announce. Returns an exit code. */
int cli_room_check_clocks(const struct cli_room *room);
/* To be called before the first write. */
void cli_room_begin(struct cli_room *room);

/* Whether writes to this node of the model must take their room first. room may be NULL, and node
 * may be MODEL_NOBODY. */
bool cli_room_is_watched(const struct cli_room *room, int node);
/* The memory that a key may need while it is written, in bytes. */
int64_t cli_room_need(struct bytes name, struct bytes payload);
/* Takes the bytes from the room of a node. False: its budget doesn't cover them. */
bool cli_room_take(struct cli_room *room, const struct address *address, int64_t need);
/* Every node is asked again before its next key, as is needed after a restart. NULL is fine. */
void cli_room_forget_budgets(struct cli_room *room);
/* Asks the node how much is left, and takes the bytes. Writes still in flight may not be counted.
 * False: nothing must be written. `what` names the data in the error, such as "the key user:1". */
bool cli_room_ask(struct cli_room *room, const struct address *address, const char *what,
    int64_t need, struct error *why);

/* Prints which nodes have evicted keys since cli_room_begin. If any have, returns false and sets
 * `why`. */
bool cli_room_report(struct cli_room *room, struct error *why);
void cli_room_free(struct cli_room *room);
/* Whether the node may have a maxmemory, and a policy that evicts keys. */
bool cli_room_is_limited(const struct model_node *node);

#endif
