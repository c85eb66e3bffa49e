/* The target of a MIGRATE may stop or become a replica after it has restored keys, but before one
 * of its replicas has confirmed them. To delete the keys here would lose them if its successor lacks
 * them. To keep them would leave them on both nodes if it has them, and one that a client deletes
 * would come back. So they are sent to the successor, too. These functions run in a background
 * thread, while the keys can't be written. */
#ifndef SERVER_COMMAND_MIGRATE_SUCCESSOR_H
#define SERVER_COMMAND_MIGRATE_SUCCESSOR_H

#include "common/node_id.h"
#include "server/command/migrate_send.h"

/* Before sending: the node to which the slot is migrating. Unset if there is none, or if it has no
 * replica that could take its place. */
struct node_id migrate_successor_find_target(unsigned slot);

/* After migrate_send: if the slot is now migrating to another node than `former`, sends the
 * unconfirmed items to it, and sets their `accepted` again. If the connection to `former` has
 * failed, waits for that node for at most the target's timeout, or ten seconds. An error goes to
 * `first_failure` if that is empty. */
void migrate_successor_send(const struct migrate_target *target, const struct node_id *former,
    unsigned slot, struct migrate_item *items, size_t count, char *first_failure);

#endif
