/* A connection from a job's thread to the client port of the other node. A function that returns
 * false or NULL has found the job stopped, or has stopped it. */
#ifndef SERVER_MIGRATION_JOB_CONNECTION_H
#define SERVER_MIGRATION_JOB_CONNECTION_H

#include "server/migration/migrate_connection.h"
#include "server/migration/slot_job.h"

/* Connects, and authenticates with masteruser and masterauth. Stopping the job shuts the socket
 * down. */
struct migrate_connection *job_connection_open(struct slot_job *job);
void job_connection_close(
    struct slot_job *job, struct migrate_connection *connection); /* or NULL */

/* Sends one command and reads its reply into `line`, which has MIGRATE_LINE_MAX bytes. An error
 * reply counts as a reply. */
bool job_connection_ask(
    struct slot_job *job, struct migrate_connection *connection, struct bytes command, char *line);
/* Stops the job because of a status other than MIGRATE_CONNECTION_OK. Returns false. */
bool job_connection_fail(struct slot_job *job, enum migrate_connection_status status);
int job_connection_timeout_ms(void); /* repl-timeout */

#endif
