/* What the source of a slot migration may do at the target (migration/README.md). Its connection is
 * a session with SESSION_IMPORT. Its commands get no replies, are not redirected, and find expired
 * keys, like those of a primary. But they are journaled, and may write only to the slots that are
 * being imported. */
#ifndef SERVER_DISPATCH_IMPORT_ACCESS_H
#define SERVER_DISPATCH_IMPORT_ACCESS_H

#include "server/request/call.h"

/* Used by the session's worker, unless a member says otherwise. */
struct import_access {
    const struct slot_set *slots;
    /* No more writes are admitted. Any thread. A thread that sets this and then locks a slot sees
     * the last write to that slot. */
    atomic_bool closed;
    _Atomic int64_t active_ms; /* Unix time of the last command; any thread reads it */
    uint32_t errors;           /* of the session's reply when the import began */
    struct error error;        /* the last error reply of a command */
    /* A command has failed or is not allowed, so the import must not succeed. */
    void (*fail)(struct import_access *access, const char *reason);
    void (*gone)(struct session *session); /* the session is about to be freed */
};

/* Whether the command may run. Its slot is locked. */
bool import_access_admits(struct call *call);

#endif
