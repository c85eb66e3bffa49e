/* Runs a script or a function for a command. */
#ifndef SERVER_SCRIPT_SCRIPT_RUN_H
#define SERVER_SCRIPT_SCRIPT_RUN_H

#include "server/request/call.h"
#include "server/script/vm.h"

/* Begins a script. While the caller compiles it and pushes its arguments, other clients are served
 * and it can be killed. name: SHA1 of the script or name of the function, valid until script_end.
 * */
struct script_run *script_begin(struct call *call, bool is_function, const char *name);
/* The Lua state for the script. After SCRIPT FLUSH it is a new one. */
struct vm *script_vm(struct script_run *run, enum vm_kind kind);
void script_end(struct script_run *run);

/* A script to run. Its function and arguments are on top of the stack of the Lua state. */
struct script_start {
    struct script_run *run;
    struct vm *vm;
    unsigned flags; /* enum script_flag */
    bool read_only; /* for commands that end in _RO */
    int arguments;  /* number of arguments on the stack */
};

/* Checks whether the script may run now, runs it, and writes the reply. Removes the function and
 * its arguments from the stack. Between script_begin and script_end. */
void script_run(const struct script_start *start);

/* Replies with an error for a script that does not start. MONITOR shows it, as it does all
 * others. */
void script_refuse(struct call *call, const char *why);

/* Reads the number of keys, the second argument of EVAL and FCALL. False: the error is in the
 * reply. */
bool script_key_count(struct call *call, int *count);

#endif
