/* A running script. Only for the files script_*.c. */
#ifndef SERVER_SCRIPT_SCRIPT_H
#define SERVER_SCRIPT_SCRIPT_H

#include "server/dispatch/acl_access.h"
#include "server/request/call.h"
#include "server/request/condition.h"
#include "server/script/script_host.h"
#include "server/script/vm.h"
#include <stdatomic.h>

enum { SCRIPT_NO_SLOT = SLOT_COUNT, SCRIPT_ERROR_MAX = 1024 };

/* A running script. */
struct script {
    struct script_run run; /* must be first: see script_of_run */
    struct script_context *context;
    struct call *call;
    struct acl_rights rights; /* of its client; in EXEC, borrowed from the transaction */
    bool read_only;
    bool may_cross;        /* may use keys of several slots */
    bool may_use_memory;   /* may run commands that need memory when maxmemory is reached */
    int64_t yielded_us;    /* total time that it has yielded to others */
    unsigned polite_turns; /* turns in which it left a free slot to earlier waiters */
    bool slow;             /* listed as busy, and its slots are marked */
    bool reported;         /* past busy-reply-threshold: other clients get -BUSY */
    bool lacks_slots;      /* it is known to need more than it has, and will not start */
    bool has_sent;         /* has sent a message, which cannot be undone */
    /* The last push that stays if the script restarts: see push_mark. */
    const struct queued_push *kept_push;
    unsigned slot; /* the only slot that it may use; SCRIPT_NO_SLOT: not known yet */
};

/* What a script needs to run: it has one of these to itself until it ends, also while it is
 * suspended. Those that no script uses wait in a list of their executor, whose thread owns them
 * all. */
struct script_context {
    struct vm *vms[VM_KINDS];           /* created when they are needed */
    struct acl_script_session commands; /* the session in which commands of the script run */
    struct script script;               /* the running one */
    char error[SCRIPT_ERROR_MAX];       /* error text of the last refused command */
    struct script_context *next;        /* in the list */
};

static inline struct script *script_of_run(struct script_run *run)
{
    return (struct script *)run;
}

/* The conditions that decide what a script may do. In a transaction they don't change. */
static inline uint32_t script_conditions(const struct call *call)
{
    return call->in_exec ? call->executor->run.conditions : condition_all();
}

/* Whether the script can still be ended and run again unnoticed: it has changed nothing and sent
 * nothing. */
bool script_is_untouched(const struct script *script);
/* Ends the script, to run it again from its start. Always returns false, so that callers can return
 * the result. */
bool script_restart(struct script *script);
/* From now on other threads don't wait for the script's slots, but do other work. */
void script_become_slow(struct script *script);
/* Removes the error from the reply in the session of the scripts, and returns its text. It is valid
 * until the next error. */
const char *script_take_error(struct script_context *context);

/* Before the script starts: whether it must be run again because it is known to need more slots
 * than those of its keys. */
bool script_slots_are_too_few(const struct script *script);
/* Makes dispatch run it again, with these slots. */
void script_slots_ask_for_more(const struct script *script);
/* Locks the slots that the command needs and that are not locked yet. False: the command cannot
 * run; *error has the reason, unless the script restarts. */
bool script_slots_enter(struct script *script, struct call *nested, const char **error);

/* For struct script_host: runs a command, and checks the permissions of the script's user. */
struct reply *script_command_run(
    struct script_run *run, const struct bytes *argv, int argc, const char **error, bool *counted);
int script_command_is_permitted(struct script_run *run, const struct bytes *argv, int argc);

/* DEBUG SET-DISABLE-DENY-SCRIPTS: scripts may call commands that are not allowed from scripts. */
extern atomic_bool script_may_call_all;

#endif
