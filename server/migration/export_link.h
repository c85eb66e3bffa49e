/* The connection of an export to its target, for the job's thread. All its reads and writes are
 * here. A function that returns false has found the job stopped, or has stopped it. */
#ifndef SERVER_MIGRATION_EXPORT_LINK_H
#define SERVER_MIGRATION_EXPORT_LINK_H

#include "common/resp.h"
#include "server/migration/export_value.h"
#include "server/migration/migrate_connection.h"
#include "server/migration/slot_job.h"

struct export_link {
    struct export_output output; /* must be first; what has not been sent yet */
    struct slot_job *job;
    struct migrate_connection *connection; /* NULL: none */
    struct resp_reader reader;
    int64_t heard_ms, acked_ms; /* monotonic: the target's last message; this node's last ACK */
    int64_t deadline_ms;        /* monotonic: nothing waits beyond it; 0: there is none */
    /* What the target has sent. */
    bool wants_pause, wants_slots;
    bool has_refused; /* it has not taken the slots, and never will */
};

/* Connects, authenticates with masteruser and masterauth, and establishes the job at the target.
 * export_link_close must follow in any case. */
bool export_link_open(struct export_link *link, struct slot_job *job);
void export_link_close(struct export_link *link);

/* Appends CLUSTER SYNCSLOTS with this word to the output. */
void export_link_say(struct export_link *link, const char *word);
/* Sends the output, and reads the target's messages, waiting at most wait_ms for them. */
bool export_link_exchange(struct export_link *link, int wait_ms);

#endif
