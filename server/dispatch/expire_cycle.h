/* The expire cycle: a primary removes expired keys in the background, a few at a time. */
#ifndef SERVER_DISPATCH_EXPIRE_CYCLE_H
#define SERVER_DISPATCH_EXPIRE_CYCLE_H

#include "common/buffer.h"

struct entry;
struct executor;
struct slot;
struct store;

/* Registers the regular task. Before the workers start. */
void expire_cycle_start(void);
/* Whether there are keys that the cycle may have to remove. Any thread. */
bool expire_cycle_is_needed(struct store *store);
/* Removes an expired entry of the slot, whose lock is held, and journals that. Only on a
 * primary. */
void expire_cycle_remove(
    struct executor *executor, unsigned database, struct slot *slot, struct entry *entry);
/* The command with which an expired key is journaled: DEL, or UNLINK with lazyfree-lazy-expire. The
 * text is constant. Any thread. */
struct bytes expire_cycle_command(void);
/* DEBUG SET-ACTIVE-EXPIRE. When it is off, expired keys are removed only when a command looks for
 * them. */
void expire_cycle_set_active(bool on);

#endif
