/* An import that begins at the target, with CLUSTER MIGRATION IMPORT. */
#ifndef SERVER_MIGRATION_IMPORT_REQUEST_H
#define SERVER_MIGRATION_IMPORT_REQUEST_H

#include "server/migration/slot_job.h"

/* Starts a job that asks the owner of the slots for them, and sets its name. False: the error has
 * the text of the reply. Any thread. */
bool import_request_start(const struct slot_set *slots, struct node_id *name, struct error *error);

#endif
