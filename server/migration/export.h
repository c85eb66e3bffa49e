/* The source of an atomic slot migration. */
#ifndef SERVER_MIGRATION_EXPORT_H
#define SERVER_MIGRATION_EXPORT_H

#include "server/migration/slot_job.h"

/* Starts a job for each of the specs, which have their slots and targets; all or none. False: the
 * error has the text of the reply. Any thread. */
bool export_start(struct slot_job_spec *specs, size_t count, struct error *error);
/* Starts the job that a target has asked for, with its slots, target and name, unless it exists.
 * False: it can't start or has failed, and the error says why. Any thread. */
bool export_request(struct slot_job_spec *spec, struct error *error);
/* Cancels all exports that have not granted their slots yet, and returns how many. Any thread. */
size_t export_cancel_all(void);

/* The thread of an open export that was begun by another process, or before a change of role. */
void export_resume(struct slot_job *job);

#endif
