/* Moves the keys of one MIGRATE to another node, one piece at a time, so that other clients never
 * wait for long. Each piece takes three steps:
 *
 * 1. The worker copies the keys and marks them as migrating, so that they can't change until the
 *    end.
 * 2. A background thread sends them and reads the replies of the other node (migrate_send.h). In a
 *    cluster it waits until one of that node's replicas has them.
 * 3. The worker locks the slots again, deletes the keys that the other node has accepted, and
 *    journals their deletion.
 *
 * Meanwhile the node serves all other commands, and reads of these keys, too. Each key is on one of
 * the nodes at any time; after an error it may be on both.
 *
 * A migrating key may still expire or be removed by a flush while it arrives at the other node;
 * that is as if it had arrived first. Since the key can't be written, at the end there is either
 * what was sent or nothing. But if this node has changed its role meanwhile, it may have received
 * other data: then nothing is deleted.
 *
 * Within a transaction there is only one piece: the keys are sent as they are at the time of
 * MIGRATE, and are deleted when the transaction is over and the other node has replied. */
#ifndef SERVER_COMMAND_MIGRATION_H
#define SERVER_COMMAND_MIGRATION_H

#include "server/command/migrate_send.h"
#include "server/request/call.h"

struct migration;

/* Copies the first piece of the keys argv[first] and following, whose slots are locked. copy: they
 * are not to be deleted here. */
struct migration *migration_create(const struct call *call, int first, int count, bool copy);
/* Whether there is, or may be, a key to send. */
bool migration_is_needed(const struct migration *migration);
/* Parks the call's session (async_reply_is_possible) until all keys are sent, and takes over
 * `migration` and what `target` owns. */
void migration_begin(struct migration *migration, struct call *call, struct migrate_target target);
void migration_free(struct migration *migration); /* one that has not begun */
/* Whether any migration has not replied yet. Any thread. */
bool migration_any(void);

#endif
