/* Whether a request is valid and permitted, and whether it may run now. Dispatch checks every
 * request. */
#ifndef SERVER_DISPATCH_ADMISSION_H
#define SERVER_DISPATCH_ADMISSION_H

#include "server/dispatch/dispatch.h"
#include "server/request/condition.h"

/* Whether the session must authenticate before it may do anything else. */
bool admission_needs_password(const struct session *session);

/* Whether the command exists and takes this many arguments, and the client may run it. If not, the
 * error is in the reply. */
bool admission_is_acceptable(const struct request *request, struct session *session);

#define ADMISSION_AWAITS_REPLICA                                                                   \
    "CLUSTERDOWN The primary has just restarted, and is waiting for its replicas"
#define ADMISSION_READONLY "READONLY You can't write against a read only replica."

/* The error if a command with these flags may not run under these conditions (LOADING, READONLY,
 * MISCONF, OOM ...), or NULL. */
const char *admission_refusal_under(
    uint32_t conditions, const struct session *session, unsigned flags);
/* The same for the current conditions. */
static inline const char *admission_refusal(const struct session *session, unsigned flags)
{
    uint32_t conditions = condition_all();
    if (__builtin_expect(
            !(conditions & ~(uint32_t)(CONDITION_PASSWORD | CONDITION_CLUSTER_DOWN)), 1))
        return NULL;
    return admission_refusal_under(conditions, session, flags);
}

/* The flags that decide whether the command may run. For EXEC, those of the queued commands are
 * included: if one of them may not run, none may. */
unsigned admission_flags(const struct session *session, const struct command *command);

/* Whether the command must wait because clients are paused, the disk is too slow, or this primary
 * has no lease (write_lease.h). */
bool admission_must_wait_slow(const struct call *call);
static inline bool admission_must_wait(const struct call *call)
{
    enum {
        WAITING = CONDITION_ALL_PAUSED | CONDITION_WRITES_PAUSED | CONDITION_AOF_BEHIND |
                  CONDITION_NO_LEASE
    };
    return __builtin_expect((condition_all() & WAITING) != 0, 0) && admission_must_wait_slow(call);
}

/* Replies that EXEC was refused, and ends the transaction. */
void admission_abort_exec(struct call *call, const char *why);

#endif
