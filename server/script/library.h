/* A library of functions (FUNCTION LOAD): its code, and the functions that the code registers. A
 * library never changes: FUNCTION LOAD REPLACE puts a new one in its place. */
#ifndef SERVER_SCRIPT_LIBRARY_H
#define SERVER_SCRIPT_LIBRARY_H

#include "common/buffer.h"
#include "server/script/vm.h"
#include <stdatomic.h>

struct library_function {
    struct library *library; /* the library that it belongs to */
    char *name;
    char *description; /* NULL: no description */
    size_t description_len;
    unsigned flags; /* enum script_flag */
};

struct library {
    atomic_uint refs;
    char *name;
    char *code; /* including the first line, "#!lua name=..." */
    size_t code_len;
    struct library_function *functions;
    size_t count;
};

struct library *library_hold(struct library *library);
void library_release(struct library *library);

/* Creates a library: compiles and runs the code in a new Lua state, where it registers its
 * functions. run: of the command that does this, so that others are served meanwhile; NULL: none.
 * deadline_us: when this must have ended, monotonic; 0: no limit. Unless `replaces` is
 * set, it is an error if a library with the same name exists. NULL: an error; *error has the
 * reason. */
struct library *library_create(struct bytes code, struct script_run *run, int64_t deadline_us,
    bool replaces, struct error *error);

size_t library_memory(const struct library *library); /* bytes */

/* --- Functions in a Lua state of kind VM_FUNCTIONS; in its thread. --- */

/* Call this before the first library is loaded. */
void library_begin_loading(struct vm *vm);
/* Runs the library's code in the state, so that its functions can be called there. */
void library_load(struct vm *vm, struct library *library);
/* Removes the library's functions from the state. */
void library_unload(struct vm *vm, const struct library *library);
/* Pushes a loaded function onto the state's stack. False: it is not loaded. */
bool library_push_function(struct vm *vm, struct bytes name);

/* redis.register_function: adds a function to the library that is being loaded. */
int library_register_function(lua_State *L);

#endif
