/* Long-running scripts. A script that has run for BUSY_SLOW_US is listed here, so that other
 * clients can see it, kill it, and get -BUSY instead of waiting. Any thread may call these
 * functions unless they say otherwise. */
#ifndef SERVER_DISPATCH_BUSY_SCRIPTS_H
#define SERVER_DISPATCH_BUSY_SCRIPTS_H

#include "common/bytes.h"
#include "server/store/slot_lock.h"
#include <stdatomic.h>
#include <stdint.h>

enum { BUSY_SLOW_US = 1000 };

/* Goes from SCRIPT_RUNNING to one of the others and stays there: a script that has written cannot
 * be killed. Only a restart overrides a kill that comes while it is being decided. */
enum script_state {
    SCRIPT_RUNNING,
    SCRIPT_WRITING,   /* it has begun a write command */
    SCRIPT_KILLED,    /* by SCRIPT KILL or FUNCTION KILL */
    SCRIPT_RESTARTING /* needs locks that it did not take: ends, and runs again from its start */
};

/* A script under way, as other threads see it. Only the atomic fields change while it is listed. */
struct running_script {
    const char *name; /* SHA of the script, or name of the function */
    bool is_function;
    bool from_primary;        /* cannot be killed */
    bool must_finish;         /* its transaction may write: only its user may kill it */
    int64_t start_us;         /* monotonic */
    _Atomic int64_t run_us;   /* how long it has run, excluding the time spent suspended */
    atomic_uint state;        /* enum script_state */
    const struct bytes *argv; /* of the command that runs it */
    int argc;
    /* Held for long while it is listed: its end wakes slot_queue_all even if it holds no slot. */
    struct slot_lock lock;
    struct running_script *next, **previous; /* in the list of busy scripts */
};

static inline enum script_state running_script_state(const struct running_script *script)
{
    return (enum script_state)atomic_load(&script->state);
}

/* In the script's thread. */
void busy_script_enter(struct running_script *script);
void busy_script_leave(struct running_script *script);

/* Scripts that are listed. */
extern atomic_uint busy_count;
static inline bool busy_script_any(void)
{
    return atomic_load_explicit(&busy_count, memory_order_relaxed) > 0;
}

/* Whether it has run longer than busy-reply-threshold (0: never). */
bool busy_script_is_over_threshold(const struct running_script *script);
/* What has exceeded that threshold. */
enum busy_kind { BUSY_NOTHING, BUSY_SCRIPT, BUSY_FUNCTION };
enum busy_kind busy_script_kind(void);
/* The error for a command that a busy script blocks. NULL: no script is over the threshold, so the
 * command waits. */
const char *busy_script_error(void);

/* SCRIPT KILL, or FUNCTION KILL. Returns NULL, or the error if no script could be killed. */
const char *busy_script_kill(bool functions);

/* Ends all scripts that can be killed and run alone: they are blocking an operation that must not
 * wait. */
void busy_script_end_readers(void);
/* While this is on, scripts soon fail if they wait for a slot that a migration is handing over,
 * even if they have written. That wait lasts as long as the target can't be reached, and would
 * block a shutdown. Any thread. */
void busy_script_limit_frozen_waits(bool on);
bool busy_script_frozen_waits_are_limited(void);

/* Calls tell() for one of the listed scripts, which cannot end meanwhile, with its name, its
 * command and the ms that it has run. functions: only for a function. False: there is none. */
bool busy_script_tell(bool functions,
    void (*tell)(void *arg, const char *name, const struct bytes *argv, int argc, int64_t ms),
    void *arg);

#endif
