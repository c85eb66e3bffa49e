/* From a request to its execution. A request goes through these stages, so that a worker can load
 * the memory that many requests need at once: dispatch_prepare, the functions of prefetch.h,
 * dispatch_run. */
#ifndef SERVER_DISPATCH_DISPATCH_H
#define SERVER_DISPATCH_DISPATCH_H

#include "server/request/call.h"

enum dispatch_result {
    DISPATCH_DONE,   /* the reply is written */
    DISPATCH_PARKED, /* the reply comes later: see async_reply.h */
    DISPATCH_RETRY,  /* not begun (a pause, a slot that a script holds): run the same request again
                        when executor->retry is called for the session, or for all */
};

struct request {
    /* Set by the caller. */
    struct session *session;
    const struct bytes *argv;
    int argc;
    struct bytes raw; /* the request as RESP, if it arrived as RESP; otherwise empty */
    /* Set by dispatch_prepare. */
    const struct command_entry *entry;     /* NULL: unknown */
    const struct command_entry *container; /* of an unknown subcommand */
    unsigned database;                     /* of `slot` */
    struct slot *slot;                     /* of the first key, or NULL */
    uint64_t hash;
    int first_key; /* its position in argv, 0: none */
    bool repeats;  /* slot and hash are those of the request before it */
    /* Set by prefetch_members. */
    bool has_member;
    uint64_t member_hash;
};

/* cluster_enabled: whether keys are routed by slot. Before any thread. */
void dispatch_init(bool cluster_enabled);
bool dispatch_is_cluster(void);
/* Whether this is a cluster node with only database 0. It refuses SELECT, MOVE and COPY ... DB with
 * the errors of Redis. */
bool dispatch_refuses_databases(const struct call *call);

/* Finds the command and the slot of its first key, and prefetches the slot. Takes no lock. before:
 * the request that came before this one, prepared and with its arguments still in place, or NULL;
 * requests often name the same command and key as the one before. */
void dispatch_prepare(
    struct executor *executor, struct request *request, const struct request *before);
/* Whether the request may run for a long time or have to wait partway through, so that it must run
 * on a stack of its own: see suspension.h. */
bool dispatch_may_suspend(const struct request *request);
/* Runs the request. The caller is in a turn and holds no lock. */
enum dispatch_result dispatch_run(struct executor *executor, struct request *request);

/* For EXEC and scripts: runs one command whose slots are locked and that may run. Measures it, and
 * journals its effects. */
void dispatch_call(struct call *call);
/* The same for a blocked client's command that is tried again: its time is counted, but not the
 * call. */
void dispatch_try_again(struct call *call);

#endif
