/* DEBUG's subcommands. In Redis, DEBUG is one command, not a container of subcommands; so they have
 * tables of their own, one at the end of each debug_*.c. DEBUG has the flag CMD_ALL_SLOTS: within
 * EXEC all slots are locked, otherwise a subcommand locks the slots of its keys itself, one at a
 * time. */
#ifndef SERVER_COMMAND_DEBUG_H
#define SERVER_COMMAND_DEBUG_H

#include "server/dispatch/key.h"

/* A table ends with a row without a name. */
struct debug_subcommand {
    const char *name;
    void (*run)(struct call *call);
    int least, most; /* arguments of the request, "debug" included; most 0: no limit */
    const char *syntax, *summary;
};

extern const struct debug_subcommand debug_value_subcommands[];
extern const struct debug_subcommand debug_digest_subcommands[];
extern const struct debug_subcommand debug_data_subcommands[];
extern const struct debug_subcommand debug_reply_subcommands[];
extern const struct debug_subcommand debug_process_subcommands[];
extern const struct debug_subcommand debug_reload_subcommands[];

/* Finds the key argv[index] and leaves its slot locked. False: the key does not exist, nothing is
 * locked, and if reply_missing is set, the error is in the reply. With reply_missing, an expired
 * key counts as existing until it is removed. */
bool debug_lock_key(struct call *call, int index, bool reply_missing, struct key *key);
void debug_unlock_key(struct call *call, const struct key *key);

/* Whether an on/off argument is nonzero. As with atoi, non-numeric text counts as 0. */
bool debug_is_on(struct bytes word);

#endif
