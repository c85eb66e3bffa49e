/* The target of an atomic slot migration. */
#ifndef SERVER_MIGRATION_IMPORT_H
#define SERVER_MIGRATION_IMPORT_H

#include "server/migration/slot_job.h"

/* CLUSTER SYNCSLOTS ESTABLISH from a client, which becomes the source's session. Replies. */
void import_establish(struct call *call);
/* Any other CLUSTER SYNCSLOTS from that session. */
void import_receive(struct call *call);

/* The thread of an import, from the moment that the source's session has joined it. */
void import_run(struct slot_job *job);
/* The thread of an open import that was begun by another process, or before a change of role. */
void import_resume(struct slot_job *job);
/* The thread of an unconfirmed import, once this node has replaced the target. */
void import_confirm(struct slot_job *job);

#endif
