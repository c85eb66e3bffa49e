/* Applies the primary's stream to the store. For the thread of primary_link.c. */
#ifndef SERVER_REPLICATION_APPLY_H
#define SERVER_REPLICATION_APPLY_H

#include "common/error.h"
#include "common/resp.h"
#include "server/request/executor.h"
#include "server/request/session.h"

struct applier {
    struct executor *executor;
    struct session session; /* runs the primary's commands */
    struct error error;     /* the last one returned by a command */
    struct resp_reader reader;
    size_t parsed;  /* bytes of the input whose commands have run, or were queued by MULTI */
    int64_t offset; /* of the journal, unless clients write to this replica */
    int64_t written_offset; /* at which the last write ended; 0: not known */
    size_t written;         /* the same in the input, until that is in the journal */
    bool wants_ack;         /* the primary has sent REPLCONF GETACK */
    bool ignores_pause;     /* applies writes despite CLIENT PAUSE */
};

enum applier_result {
    APPLY_OK,
    APPLY_STOPPED, /* the target has changed, or CLIENT KILL: nothing more may be applied */
    APPLY_WAIT,    /* a key of the next command is being migrated: try again in a moment */
    APPLY_PAUSED,  /* writes are paused here: try again later */
    APPLY_FAILED,  /* a command has failed: the data differs, a full sync is needed */
    APPLY_UNKNOWN, /* a command is not known here: a full sync would not help */
};

void applier_init(struct applier *applier, struct store *store, struct journal *journal);
void applier_free(struct applier *applier);
/* There is a new connection: forgets an incomplete command or transaction. database: the one that
 * is selected where the stream begins; -1: the same as before. */
void applier_reset(struct applier *applier, int database);
/* Runs all complete commands of the input, writes them to the journal and removes them from the
 * input. Commands after a MULTI stay there until EXEC has come. If the result is not APPLY_OK,
 * exactly the commands before the one that caused it have been applied and written. */
enum applier_result applier_run(
    struct applier *applier, struct buffer *input, uint64_t generation, struct error *error);
/* Whether a script holds a slot that is needed to serve blocked clients with what has been applied.
 * Each call of applier_run tries again, also without new input. */
bool applier_has_unserved_clients(const struct applier *applier);

/* The database that is selected in the stream at journal_offset(). Any thread, while all turns are
 * stopped. */
int applier_database(void);

#endif
