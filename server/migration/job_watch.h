/* Compares the jobs with the state of the cluster, several times per second. It stops those that
 * can't succeed any more, and on a primary it resumes those that are open but have no thread. */
#ifndef SERVER_MIGRATION_JOB_WATCH_H
#define SERVER_MIGRATION_JOB_WATCH_H

#include "server/cluster/cluster_view.h"

void job_watch_init(void); /* before the workers start */
/* Appends Redis's line of CLUSTER INFO with the number of running jobs. Any thread. */
void job_watch_write_count(struct buffer *out);

/* Checks for a new job that this node is a primary, that one node owns all of the slots, and that
 * none of them is being moved with CLUSTER SETSLOT. *owner: its index in the view. False: the error
 * has the text of the reply. */
bool job_watch_check_slots(const struct cluster_view *view, const struct slot_set *slots,
    uint16_t *owner, struct error *error);

#endif
