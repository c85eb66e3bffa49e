/* All libraries of functions in the process. Each executor has a Lua state for functions, which
 * loads a library when it first needs one of its functions. Any thread. */
#ifndef SERVER_SCRIPT_LIBRARIES_H
#define SERVER_SCRIPT_LIBRARIES_H

#include "server/script/library.h"

/* A list of libraries, each with a reference. */
struct libraries {
    struct library **items;
    size_t count;
};
void libraries_copy(struct libraries *list); /* the current ones, by name; free the list */
void libraries_free(struct libraries *list);

enum libraries_policy { LIBRARIES_APPEND, LIBRARIES_REPLACE, LIBRARIES_FLUSH };

/* Adds all libraries, or none if there is an error. The caller keeps its own references. done(arg)
 * is called after the change, with the list still locked: it writes the command to the journal, so
 * that the journal has all changes in order. done may be NULL. */
bool libraries_add(struct library *const *libraries, size_t count, enum libraries_policy policy,
    void (*done)(void *arg), void *arg, struct error *error);
/* False: there is no such library. */
bool libraries_delete(struct bytes name, void (*done)(void *arg), void *arg);
void libraries_flush(void (*done)(void *arg), void *arg);
/* Whether there is a library with this name. */
bool libraries_has(struct bytes name);

size_t libraries_count(void);
size_t libraries_function_count(void);
size_t libraries_memory(void); /* bytes */

/* Finds a function and its library, which the caller releases. Names of functions are
 * case-insensitive. NULL: there is no such function. */
struct library *libraries_find_function(
    struct bytes name, const struct library_function **function);
/* Brings the functions of the Lua state up to date and pushes one onto its stack. False: there is
 * no such function. */
bool libraries_push_function(struct vm *vm, struct bytes name, unsigned *flags);
/* Releases the libraries of a Lua state; call it before vm_destroy of a VM_FUNCTIONS. */
void libraries_unload(struct vm *vm);

#endif
