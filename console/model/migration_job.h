/* The atomic slot migrations that a node lists: with CLUSTER GETSLOTMIGRATIONS (slotd, Valkey 9),
 * or with CLUSTER MIGRATION STATUS (Redis 8.4). Both list the newest first. */
#ifndef CONSOLE_MODEL_MIGRATION_JOB_H
#define CONSOLE_MODEL_MIGRATION_JOB_H

#include "common/buffer.h"
#include "common/slot.h"
#include <hiredis/hiredis.h>

struct model_figures;

/* The commands that a server has for atomic migrations. slotd counts as Valkey. */
enum migration_commands { MIGRATION_NONE, MIGRATION_VALKEY, MIGRATION_REDIS };

enum migration_commands migration_job_commands(const struct model_figures *figures);
/* Sets the arguments of the command that lists a node's jobs, and returns how many there are. */
size_t migration_job_list_command(enum migration_commands commands, const struct bytes **argv);

/* The texts point into the reply. What is missing is empty or 0. */
struct migration_job {
    struct bytes name, target, message;
    struct slot_set slots;
    bool is_export;
    /* An import of Redis that has failed still runs: it is tried again until it is cancelled. */
    bool runs, has_succeeded, has_failed;
    int64_t retries;
    int64_t updated_ms; /* by the node's clock; of Redis, when the last attempt began */
};

/* Reads one element of the list. */
void migration_job_read(const redisReply *map, struct migration_job *job);

/* Appends a summary of such a list, in the format of slotd's INFO, for model_build_jobs. now_ms: the
 * node's clock. */
void migration_job_summarize(const redisReply *list, int64_t now_ms, struct buffer *out);

#endif
