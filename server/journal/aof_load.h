/* Reads one part of an append-only file as aof_load does, but changes nothing. With the same code,
 * slotd-check-aof and slotd can't disagree about the format of a file. */
#ifndef SERVER_JOURNAL_AOF_LOAD_H
#define SERVER_JOURNAL_AOF_LOAD_H

#include "server/journal/aof.h"
#include "server/journal/aof_files.h"

struct aof_check {
    /* Set by the caller: where a command or transaction counts as damaged; -1: nowhere. */
    int64_t damaged_at;
    int64_t size;     /* of the file, in bytes */
    int64_t commands; /* that were passed to the loader, up to `valid` */
    /* After a failure: the length to which the file can be truncated to make it valid. -1: that
     * would not help, for example because the RDB data is damaged. */
    int64_t valid;
    int64_t rejected; /* the same if the loader has rejected a well-formed command; otherwise -1 */
};

/* last: no later part has data. False and error if the file can't be loaded as it is. Blocks. */
bool aof_load_check(const struct aof_files *files, const char *name, bool last,
    const struct aof_loader *loader, struct aof_check *check, struct error *error);

#endif
