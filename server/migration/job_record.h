/* Open jobs are a part of the data set: they are in the replication stream, the append-only file
 * and RDB files. So a node that restarts, or a replica that takes over, knows which keys belong to
 * an import that has not ended, and which slots may have been granted to another node.
 *
 * In the stream, an import has Valkey's commands. Those of an export are words of CAPA, which
 * Valkey ignores:
 *
 *   CLUSTER SYNCSLOTS ESTABLISH SOURCE id NAME name SLOTSRANGE first last ...
 *   CLUSTER SYNCSLOTS PAUSED                            all keys have arrived
 *   CLUSTER SYNCSLOTS FINISH STATE SUCCESS|FAILED NAME name MESSAGE text
 *   CLUSTER SYNCSLOTS CAPA slotd-grant TARGET id NAME name SLOTSRANGE first last ...
 *   CLUSTER SYNCSLOTS CAPA slotd-end NAME name
 *
 * An RDB file has the field slotd-migrations, with a line for each job: "import", "complete" or
 * "export", the name, the ID of the other node or "-", and the ranges of slots. */
#ifndef SERVER_MIGRATION_JOB_RECORD_H
#define SERVER_MIGRATION_JOB_RECORD_H

#include "server/migration/slot_job.h"

void job_record_init(void); /* before any other thread runs */

/* The arguments of CLUSTER SYNCSLOTS. What is missing is empty. */
struct job_words {
    struct slot_job_spec spec;
    struct bytes state, message;
};
/* Parses keywords with their values. False: the error has the text of the reply. */
bool job_record_parse(
    const struct bytes *argv, int argc, struct job_words *words, struct error *error);
/* Parses pairs of first and last slots from argv[*at] on, up to the first word that is not an
 * integer, and moves *at there. */
bool job_record_parse_ranges(
    const struct bytes *argv, int argc, int *at, struct slot_set *slots, struct error *error);

/* On a primary, these change the record and journal that. They are called within a turn, with the
 * job's slots locked, and return true (slot_job_change_fn). Opening an import hides its slots.
 * Closing a job shows and thaws them; afterwards, call executor_retry_all. */
slot_job_change_fn job_record_open, job_record_complete, job_record_succeed, job_record_fail;

/* Applies CLUSTER SYNCSLOTS from the primary's stream or the append-only file, and replies. */
void job_record_apply(struct call *call);

#endif
