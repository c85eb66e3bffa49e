/* The interface between Lua code and the server: a running script, and the functions that
 * redis.call and others need. So a Lua state does not depend on how commands are run, and can be
 * tested without a server. */
#ifndef SERVER_SCRIPT_SCRIPT_HOST_H
#define SERVER_SCRIPT_SCRIPT_HOST_H

#include "server/dispatch/busy_scripts.h"
#include "server/request/reply.h"

struct script_run;

/* The functions behind the Lua table `redis`; script_run.c has them. */
struct script_host {
    /* Runs a command. The reply is valid until the next call. NULL: the command was refused, and
     * *error has the reason: "-CODE text", or a text without a code. *counted: the error is already
     * counted in the statistics. Once the script must end, nothing is run and no reason is given. */
    struct reply *(*call)(struct script_run *run, const struct bytes *argv, int argc,
        const char **error, bool *counted);
    /* Returns 1 if the script's user may run the command, 0 if not, and -1 if there is no such
     * command. */
    int (*may_run)(struct script_run *run, const struct bytes *argv, int argc);
    void (*set_protocol)(struct script_run *run, int protocol);
    /* Sets whether later changes are written to the AOF, and whether they are sent to the
     * replicas. */
    void (*set_replication)(struct script_run *run, bool aof, bool replicas);
    /* Called about every millisecond while the script runs. */
    void (*tick)(struct script_run *run);
};

struct script_run {
    struct running_script script; /* the part that other threads see */
    const struct script_host *host;
    int protocol;      /* of the replies to redis.call; see redis.setresp */
    int64_t ticked_us; /* monotonic time of the last tick */
};

#define SCRIPT_KILLED_TEXT "Script killed by user with SCRIPT KILL..."

static inline enum script_state script_state(const struct script_run *run)
{
    return running_script_state(&run->script);
}

static inline bool script_must_end(const struct script_run *run)
{
    return script_state(run) > SCRIPT_WRITING;
}

#endif
