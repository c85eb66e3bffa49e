/* A Lua state with all libraries for scripts. Each script context (script.h) has two, which are
 * created when they are needed: one for EVAL and one for functions. Only the thread of the
 * context's executor uses them, so scripts of different slots run in parallel. */
#ifndef SERVER_SCRIPT_VM_H
#define SERVER_SCRIPT_VM_H

#include "common/error.h"
#include "server/script/lib.h"
#include "server/script/script_host.h"
#include "server/script/sha1.h"
#include <lua5.1/lua.h>

enum vm_kind { VM_EVAL, VM_FUNCTIONS, VM_KINDS };

struct library;

/* A script that the state has run lately: see script_cache.c. */
struct vm_recent_script {
    char sha[SHA1_HEX];
    int ref; /* of its function in Lua's registry; 0: none */
    uint64_t note;
};

/* Free blocks of one size, linked through their first bytes. */
struct vm_spare_blocks {
    void *first;
    size_t count;
};
enum { VM_SPARE_STEP = 16 /* bytes */, VM_SPARE_CLASSES = 6 };

struct vm {
    lua_State *L;
    lua_State *running; /* L, or the coroutine that runs now */
    enum vm_kind kind;
    /* References in Lua's registry. */
    int ref_handler;         /* the error handler */
    int ref_globals;         /* the globals of running scripts and functions */
    int ref_library_globals; /* for VM_FUNCTIONS: the globals while a library is loaded */
    int ref_keys, ref_argv;  /* the strings "KEYS" and "ARGV" */
    struct lib_random random;
    struct script_run *run;   /* the script that runs or is compiled, or NULL */
    struct library *loading;  /* the library that is being loaded, or NULL */
    int64_t load_deadline_us; /* deadline for loading a library, monotonic; 0: no limit */
    int64_t watched_us;       /* monotonic time when vm_hook or vm_work last looked at the clock */
    size_t work;              /* steps since then; see vm_work */
    int hook_count;           /* instructions between two calls of vm_hook, at most */
    ptrdiff_t uncounted;      /* bytes allocated, or freed, that vm_memory doesn't include yet */
    bool reloads; /* a library is loaded for its function, and the script must not be killed */
    bool ending;  /* the script has been killed or restarts, or loading has timed out */
    bool collector_is_changed; /* by the running script */
    uint64_t generation;       /* of the script cache or the libraries that this state has loaded */
    struct buffer json_text;   /* belongs to the library cjson, and all its instances */
    void *libraries;           /* belongs to libraries.c */
    struct vm_spare_blocks spare[VM_SPARE_CLASSES];
    struct vm_recent_script recent[16]; /* belongs to script_cache.c */
};

struct vm *vm_create(enum vm_kind kind);
void vm_destroy(struct vm *vm);
/* Memory of all states of the kind, in bytes, to within 4 KB per state. Any thread. */
size_t vm_memory(enum vm_kind kind);

static inline struct vm *vm_of(lua_State *L)
{
    void *vm;
    lua_getallocf(L, &vm);
    return vm;
}

enum {
    VM_WORK_STEPS = 100000,
    /* Lua keeps each string once, in a hash table. Strings can be crafted to have the same hash
     * (vm_internals.c), and then each new one takes up to milliseconds. */
    VM_NEW_STRINGS = 64,        /* that are created between two clock checks */
    VM_LONG_STRING = 16 * 1024, /* bytes */
};

/* Raises an error that the script cannot catch. For a reason that vm_find_end reports, too. */
int vm_end_script(lua_State *L, const char *reason);

/* Counts steps of a few nanoseconds each in a C function that can take long. Lets other clients be
 * served from time to time, and raises an error when the script has to end. For functions that are
 * called by Lua code. */
void vm_look_at_clock(lua_State *L);
/* The same for code that Lua did not call: returns why the script has to end, or NULL. */
const char *vm_find_end(lua_State *L);
static inline void vm_work(lua_State *L, size_t steps)
{
    struct vm *vm = vm_of(L);
    vm->work += steps;
    if (vm->work >= VM_WORK_STEPS)
        vm_look_at_clock(L);
}

/* The steps to count for going through a table with lua_next, beyond those for its entries. A table
 * that has been emptied keeps its size, which only the memory of all scripts limits. */
static inline size_t vm_table_steps(lua_State *L)
{
    return vm_memory(vm_of(L)->kind) / 1024;
}

/* The script has got a string longer than VM_LONG_STRING, so from now on its instructions may be
 * slow. The allocator reports new strings, but not those that the state has from earlier scripts. */
void vm_note_long_string(struct vm *vm, size_t len);

/* lua_pushlstring, for functions that create many strings. */
static inline void vm_push_string(lua_State *L, struct bytes text)
{
    lua_pushlstring(L, text.data, text.len);
    if (text.len > VM_LONG_STRING)
        vm_note_long_string(vm_of(L), text.len);
    vm_work(L, VM_WORK_STEPS / VM_NEW_STRINGS);
}

/* The string or number at this index of the stack; data NULL: it is neither. */
static inline struct bytes vm_text_at(lua_State *L, int index)
{
    struct bytes text;
    text.data = lua_tolstring(L, index, &text.len);
    return text;
}

/* Compiles source text and pushes the function. The running script, if there is one, can be killed
 * meanwhile; that is an error, too. */
bool vm_compile(struct vm *vm, struct bytes text, const char *name, struct error *error);

/* Sets the global tables KEYS and ARGV of a VM_EVAL. */
void vm_set_arguments(struct vm *vm, const struct bytes *keys, size_t key_count,
    const struct bytes *args, size_t arg_count);
/* Pushes an array of strings. It is incomplete if the running script has been killed. */
void vm_push_array(struct vm *vm, const struct bytes *items, size_t count);

/* Calls the function that is below its `arguments` on the stack, and appends its result or its
 * error to the reply. *counted: see script_reply_append. False: the script ended with an error. If
 * the state of the run is SCRIPT_RESTARTING, nothing is appended. */
bool vm_call(
    struct vm *vm, struct script_run *run, int arguments, struct reply *reply, bool *counted);

/* Runs the code of a library, which is the function on top of the stack, so that it registers its
 * functions. False: *error has the reason. */
bool vm_load(struct vm *vm, struct library *library, struct error *error);

#endif
