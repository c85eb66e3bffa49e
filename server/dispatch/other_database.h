/* Commands that also use a key of another database than the client's: MOVE and COPY ... DB. The
 * key's slot is locked together with those that dispatch has locked. The latter are unlocked first,
 * because locks are taken in one order only; so the command calls other_database_lock before it
 * looks at anything. They stay unlocked afterwards. EXEC and scripts lock the slot with all others
 * beforehand. */
#ifndef SERVER_DISPATCH_OTHER_DATABASE_H
#define SERVER_DISPATCH_OTHER_DATABASE_H

#include "server/request/call.h"

struct other_database {
    struct call call; /* as if the client had selected the other database: for key_* */
    /* The slots of the request's keys and of the other one, locked by other_database_lock; or none.
     * */
    struct slot *slots[3];
    size_t slot_count;
};

/* Locks the slot that the name argv[index] has in the other database. False: the command ends here;
 * the error is in the reply, or it is to be tried again (call->retry). */
bool other_database_lock(
    struct call *call, unsigned database, int index, struct other_database *other);
/* Effects must have been given with call_effect, not call_changed: they are journaled here, before
 * any lock is released. */
void other_database_unlock(struct call *call, struct other_database *other);

/* The slot of another database that a request uses, for EXEC and scripts to lock; NULL: none. */
struct slot *other_database_slot(
    struct store *store, const struct command *command, const struct bytes *argv, int argc);

#endif
