#include "server/script/vm.h"

#include "common/memory.h"
#include "server/script/redis_api.h"
#include "server/script/sandbox.h"
#include "server/script/script_reply.h"
#include "server/sys/clock.h"
#include "server/sys/log.h"
#include "server/sys/memory_usage.h"
#include <stdlib.h>

enum {
    HOOK_COUNT = 1024, /* VM instructions between two calls of the hook, at most */
    TICK_US = 1000,
    UNCOUNTED_MAX = 4096, /* bytes */
    LARGE = 256 * 1024,   /* bytes; instructions that allocate more are slow */
    /* An instruction that compares or converts a string reads all of it. This limits the product of
     * the instructions between two calls of the hook and the length of the longest string. */
    HOOK_BYTES = HOOK_COUNT * VM_LONG_STRING,
    HOOK_COUNT_MIN = 4, /* for that limit: the hook takes as long as ten quick instructions */
    /* A string that has gone unnoticed may be as large as the memory of all scripts. So the hook
     * also runs more often for each multiple of this many bytes. */
    HOOK_MEMORY = 16 * 1024 * 1024,
};

/* Spare blocks of each size. They would hide errors from a sanitizer. */
#ifdef SLOTD_SANITIZE
static const size_t SPARE_MAX = 0;
#else
static const size_t SPARE_MAX = 512;
#endif

static atomic_size_t memory[VM_KINDS];

size_t vm_memory(enum vm_kind kind)
{
    return atomic_load_explicit(&memory[kind], memory_order_relaxed);
}

static void vm_hook(lua_State *L, lua_Debug *event);

/* All workers share the counter, so updating it for each allocation would be slow. */
static void vm_count_memory(struct vm *vm)
{
    atomic_fetch_add_explicit(&memory[vm->kind], (size_t)vm->uncounted, memory_order_relaxed);
    memory_usage_exempt(vm->uncounted);
    vm->uncounted = 0;
}

void vm_note_long_string(struct vm *vm, size_t len)
{
    int count = len < HOOK_BYTES / HOOK_COUNT_MIN ? HOOK_BYTES / (int)len : HOOK_COUNT_MIN;
    if (count >= vm->hook_count)
        return;
    vm->hook_count = count;
    if (lua_gethookcount(vm->running) > count)
        lua_sethook(vm->running, vm_hook, LUA_MASKCOUNT, count);
}

/* The memory is exempt from maxmemory before it is allocated: other workers would evict keys while
 * the bytes are copied. */
static void *vm_resize_large(struct vm *vm, void *old, size_t old_size, size_t size)
{
    ptrdiff_t bytes = (ptrdiff_t)memory_usage_of_allocation(size);
    memory_usage_exempt(bytes);
    void *now = realloc(old, size);
    if (now) {
        vm->uncounted += bytes - (ptrdiff_t)memory_usage_of_allocation(old_size);
        vm_count_memory(vm);
    }
    memory_usage_exempt(-bytes);
    if (now && vm->run && !vm->ending)
        lua_sethook(vm->running, vm_hook, LUA_MASKCOUNT, 1);
    return now;
}

__attribute__((noinline)) static void *vm_resize(
    struct vm *vm, void *old, size_t old_size, size_t size)
{
    void *now = NULL;
    if (!old && size > VM_LONG_STRING && size % 1024 != 0) /* else it is likely part of a table */
        vm_note_long_string(vm, size);
    if (size > LARGE)
        return vm_resize_large(vm, old, old_size, size);
    if (size > 0) {
        if (SPARE_MAX > 0) /* it may be reused for any size of its class */
            size = memory_usage_of_allocation(size);
        now = old ? realloc(old, size) : malloc(size); /* jemalloc's malloc is much faster */
        if (!now)
            return NULL; /* Lua then raises "not enough memory" */
    } else {
        free(old);
    }
    vm->uncounted +=
        (ptrdiff_t)(memory_usage_of_allocation(size) - memory_usage_of_allocation(old_size));
    if (vm->uncounted > UNCOUNTED_MAX || vm->uncounted < -UNCOUNTED_MAX)
        vm_count_memory(vm);
    return now;
}

/* Short scripts spend a tenth of their time allocating their arguments and results. So small
 * blocks that the collector frees are kept for reuse, and remain counted as Lua's memory. */
static void *vm_allocate(void *arg, void *old, size_t old_size, size_t size)
{
    struct vm *vm = arg;
    size_t index = ((old ? old_size : size) - 1) / VM_SPARE_STEP;
    if (index >= VM_SPARE_CLASSES)
        return old || size > 0 ? vm_resize(vm, old, old_size, size) : NULL;
    struct vm_spare_blocks *spare = &vm->spare[index];
    if (!old && spare->first) {
        void **block = spare->first;
        spare->first = *block;
        spare->count--;
        return block;
    }
    if (size == 0 && spare->count < SPARE_MAX) {
        *(void **)old = spare->first;
        spare->first = old;
        spare->count++;
        return NULL;
    }
    return vm_resize(vm, old, old_size, size);
}

static void vm_free_spare_blocks(struct vm *vm)
{
    for (size_t index = 0; index < VM_SPARE_CLASSES; index++) {
        for (void **block = vm->spare[index].first, **next; block; block = next) {
            next = *block;
            vm_resize(vm, block, (index + 1) * VM_SPARE_STEP, 0);
        }
    }
}

/* ---- Errors ---- */

/* Finds the source and line of the function that raised the error, or of its caller if the function
 * is written in C. */
static bool vm_find_error_line(lua_State *L, lua_Debug *place)
{
    if (!lua_getstack(L, 1, place) || !lua_getinfo(L, "Sl", place))
        return false;
    if (strcmp(place->what, "C") != 0)
        return true;
    return lua_getstack(L, 2, place) && lua_getinfo(L, "Sl", place);
}

/* Replaces an error that has a metatable by a table without one. Reading its fields can run script
 * code. That code may raise errors here, but not where the reply is made. */
static void vm_copy_error(lua_State *L)
{
    static const char *const fields[] = { "err", "ignore_error_stats_update" };
    lua_newtable(L);
    for (size_t i = 0; i < sizeof(fields) / sizeof(*fields); i++) {
        lua_getfield(L, 1, fields[i]);
        lua_setfield(L, -2, fields[i]);
    }
    lua_replace(L, 1);
}

static int vm_handle_error(lua_State *L)
{
    lua_Debug place;
    lua_settop(L, 1);
    if (lua_istable(L, 1) && lua_getmetatable(L, 1)) {
        lua_pop(L, 1);
        vm_copy_error(L);
    } else if (!lua_istable(L, 1)) {
        const char *text = lua_tostring(L, 1);
        lua_pushstring(L, "ERR ");
        if (text)
            lua_pushvalue(L, 1);
        else if (lua_isboolean(L, 1))
            lua_pushstring(L, lua_toboolean(L, 1) ? "true" : "false");
        else if (lua_isnil(L, 1))
            lua_pushliteral(L, "nil");
        else
            lua_pushfstring(L, "%s: %p", luaL_typename(L, 1), lua_topointer(L, 1));
        lua_concat(L, 2);
        lua_newtable(L);
        lua_insert(L, -2);
        lua_setfield(L, -2, "err");
        lua_replace(L, 1);
    }
    if (vm_find_error_line(L, &place)) {
        lua_pushstring(L, place.source);
        lua_setfield(L, 1, "source");
        lua_pushnumber(L, place.currentline);
        lua_setfield(L, 1, "line");
    }
    return 1;
}

/* Returns the text of the error on top of the stack, without popping it. */
static const char *vm_error_text(lua_State *L)
{
    if (lua_istable(L, -1)) {
        lua_getfield(L, -1, "err");
        const char *text = lua_tostring(L, -1);
        lua_pop(L, 1);
        return text ? text : "ERR unknown error";
    }
    const char *text = lua_tostring(L, -1);
    return text ? text : "ERR unknown error";
}

static void vm_append_error(
    lua_State *L, const struct script_run *run, struct reply *reply, bool *counted)
{
    struct buffer line = {};
    *counted = false;
    buffer_append_text(&line, vm_error_text(L));
    if (lua_istable(L, -1)) {
        lua_getfield(L, -1, "source");
        lua_getfield(L, -2, "line");
        lua_getfield(L, -3, "ignore_error_stats_update");
        const char *source = lua_tostring(L, -3), *number = lua_tostring(L, -2);
        *counted = lua_toboolean(L, -1);
        if (source && number)
            buffer_printf(&line, " script: %s, on %s:%s.", run->script.name, source, number);
        lua_pop(L, 3);
    }
    for (size_t i = 0; i < line.len; i++)
        if (line.data[i] == '\r' || line.data[i] == '\n')
            line.data[i] = ' ';
    reply_error_line(reply, buffer_bytes(&line));
    buffer_free(&line);
}

/* ---- While a script runs ---- */

const char *vm_find_end(lua_State *L)
{
    struct vm *vm = vm_of(L);
    struct script_run *run = vm->run;
    int64_t now = clock_monotonic_us();
    vm->work = 0;
    if (run && now - run->ticked_us >= TICK_US) {
        run->host->tick(run);
        run->ticked_us = clock_monotonic_us();
        if (vm->load_deadline_us)
            vm->load_deadline_us += run->ticked_us - now; /* others ran */
        now = run->ticked_us;
    }
    vm->watched_us = now;
    if (run && script_must_end(run) && !vm->reloads)
        return SCRIPT_KILLED_TEXT;
    return vm->load_deadline_us && now > vm->load_deadline_us ? "FUNCTION LOAD timeout" : NULL;
}

int vm_end_script(lua_State *L, const char *reason)
{
    vm_of(L)->ending = true;
    /* From now on the hook runs at every instruction: if the script catches the error, it is raised
     * again at once. */
    lua_sethook(L, vm_hook, LUA_MASKCOUNT, 1);
    script_reply_push_error(L, bytes_of(reason), false);
    return lua_error(L);
}

void vm_look_at_clock(lua_State *L)
{
    const char *reason = vm_find_end(L);
    if (reason)
        vm_end_script(L, reason);
}

static int vm_hook_count(const struct vm *vm)
{
    size_t part = vm_memory(vm->kind) / HOOK_MEMORY + 1;
    int count = part < HOOK_COUNT ? HOOK_COUNT / (int)part : 1;
    return count < vm->hook_count ? count : vm->hook_count;
}

/* One instruction can take long: it joins two large strings, or calls a C function. So the hook
 * comes earlier after instructions that were slow. */
static void vm_hook(lua_State *L, lua_Debug *event)
{
    int64_t took = clock_monotonic_us() - vm_of(L)->watched_us;
    vm_look_at_clock(L);
    int count = lua_gethookcount(L), most = vm_hook_count(vm_of(L));
    int next = took > 2 * TICK_US ? count / 16 + 1 : count * 2;
    next = next < most ? next : most;
    if (next != count)
        lua_sethook(L, vm_hook, LUA_MASKCOUNT, next);
}

static void vm_set_hook(struct vm *vm, int64_t now)
{
    vm->watched_us = now;
    vm->work = 0;
    vm->ending = false;
    lua_sethook(vm->L, vm_hook, LUA_MASKCOUNT, vm_hook_count(vm));
}

static void vm_clear_hook(struct vm *vm)
{
    lua_sethook(vm->L, NULL, 0, 0);
    vm->hook_count = HOOK_COUNT;
    if (!vm->collector_is_changed)
        return;
    lua_gc(vm->L, LUA_GCSETPAUSE, 200); /* Lua's defaults */
    lua_gc(vm->L, LUA_GCSETSTEPMUL, 200);
    lua_gc(vm->L, LUA_GCRESTART, 0);
    vm->collector_is_changed = false;
}

bool vm_call(
    struct vm *vm, struct script_run *run, int arguments, struct reply *reply, bool *counted)
{
    lua_State *L = vm->L;
    int base = lua_gettop(L) - arguments;
    lua_rawgeti(L, LUA_REGISTRYINDEX, vm->ref_handler);
    lua_insert(L, base);
    vm->run = run;
    vm_set_hook(vm, run->ticked_us);
    bool ok = lua_pcall(L, arguments, 1, base) == 0;
    vm_clear_hook(vm);
    lib_random_end_script(&vm->random);
    if (ok && vm->ending) { /* the script has caught the error and ended at once */
        script_reply_push_error(L, BYTES(SCRIPT_KILLED_TEXT), false);
        ok = false;
    }
    if (script_state(run) == SCRIPT_RESTARTING)
        ; /* the script will run again: no reply */
    else if (ok)
        script_reply_append(L, reply, run->protocol, counted);
    else
        vm_append_error(L, run, reply, counted);
    vm->run = NULL;
    lua_settop(L, base - 1);
    return ok;
}

bool vm_load(struct vm *vm, struct library *library, struct error *error)
{
    lua_State *L = vm->L;
    int base = lua_gettop(L);
    lua_rawgeti(L, LUA_REGISTRYINDEX, vm->ref_library_globals);
    sandbox_set_globals(L);
    lua_rawgeti(L, LUA_REGISTRYINDEX, vm->ref_handler);
    lua_insert(L, base);
    vm->loading = library;
    /* Even without a deadline: coroutines that begin here inherit the hook. */
    vm_set_hook(vm, clock_monotonic_us());
    bool ok = lua_pcall(L, 0, 0, base) == 0;
    vm_clear_hook(vm);
    vm->random.is_seeded = false; /* the library may be loaded again at any time */
    vm->loading = NULL;
    if (!ok)
        error_set(error, "Error registering functions: %s", vm_error_text(L));
    lua_settop(L, base - 1);
    lua_rawgeti(L, LUA_REGISTRYINDEX, vm->ref_globals);
    sandbox_set_globals(L);
    return ok;
}

bool vm_compile(struct vm *vm, struct bytes text, const char *name, struct error *error)
{
    if (sandbox_load(vm->L, text.data, text.len, name) == 0)
        return true;
    error_set(error, "%s", lua_tostring(vm->L, -1));
    lua_pop(vm->L, 1);
    return false;
}

/* ---- Arguments ---- */

void vm_push_array(struct vm *vm, const struct bytes *items, size_t count)
{
    lua_createtable(vm->L, (int)count, 0);
    for (size_t i = 0; i < count; i++) {
        if (i % VM_NEW_STRINGS == VM_NEW_STRINGS - 1 && vm_find_end(vm->L))
            break;
        lua_pushlstring(vm->L, items[i].data ? items[i].data : "", items[i].len);
        if (items[i].len > VM_LONG_STRING)
            vm_note_long_string(vm, items[i].len);
        lua_rawseti(vm->L, -2, (int)i + 1);
    }
}

void vm_set_arguments(struct vm *vm, const struct bytes *keys, size_t key_count,
    const struct bytes *args, size_t arg_count)
{
    lua_State *L = vm->L;
    lua_rawgeti(L, LUA_REGISTRYINDEX, vm->ref_globals);
    lua_rawgeti(L, LUA_REGISTRYINDEX, vm->ref_keys);
    vm_push_array(vm, keys, key_count);
    lua_rawset(L, -3);
    lua_rawgeti(L, LUA_REGISTRYINDEX, vm->ref_argv);
    vm_push_array(vm, args, arg_count);
    lua_rawset(L, -3);
    lua_pop(L, 1);
}

/* ---- Create and destroy ---- */

static int vm_panic(lua_State *L)
{
    log_write(LOG_WARNING, "Fatal Lua error outside of a protected call: %s", lua_tostring(L, -1));
    abort();
}

/* Opens a library and adds it, read-only, to the table of globals. */
static void vm_add_library(lua_State *L, int globals, lua_CFunction open, const char *name)
{
    lua_pushcfunction(L, open);
    lua_call(L, 0, 1);
    sandbox_make_readonly(L);
    lua_setfield(L, globals, name);
}

static int vm_keep_reference(lua_State *L)
{
    lua_pushvalue(L, -1);
    return luaL_ref(L, LUA_REGISTRYINDEX);
}

/* Pops the table of redis_api.h, and stores it under both of its names in the table below it. */
static void vm_set_api(lua_State *L)
{
    sandbox_make_readonly(L);
    lua_pushvalue(L, -1);
    lua_setfield(L, -3, "server");
    lua_setfield(L, -2, "redis");
}

static void vm_open_globals(struct vm *vm)
{
    lua_State *L = vm->L;
    sandbox_open(L);
    int globals = lua_gettop(L);
    lua_getfield(L, globals, "math");
    lib_random_register(L, &vm->random);
    sandbox_make_readonly(L);
    lua_setfield(L, globals, "math");
    vm_add_library(L, globals, lib_cjson_open, "cjson");
    vm_add_library(L, globals, lib_bit_open, "bit");
    vm_add_library(L, globals, lib_struct_open, "struct");
    vm_add_library(L, globals, lib_cmsgpack_open, "cmsgpack");
    vm_add_library(L, globals, lib_os_open, "os");
    redis_api_push(L, vm->kind);
    vm_set_api(L);
    lua_pushcfunction(L, vm_handle_error);
    vm->ref_handler = vm_keep_reference(L);
    if (vm->kind == VM_EVAL)
        lua_setfield(L, globals, "__redis__err__handler");
    else
        lua_pop(L, 1);
}

struct vm *vm_create(enum vm_kind kind)
{
    struct vm *vm = memory_alloc_zeroed(1, sizeof(*vm));
    vm->kind = kind;
    vm->hook_count = HOOK_COUNT;
    vm->L = vm->running = lua_newstate(vm_allocate, vm);
    if (!vm->L)
        memory_exhausted(sizeof(*vm));
    lua_State *L = vm->L;
    lua_atpanic(L, vm_panic);
    vm_open_globals(vm);
    vm->ref_globals = vm_keep_reference(L);
    lua_pushvalue(L, -1);
    sandbox_set_globals(L);
    lua_pushvalue(L, LUA_GLOBALSINDEX); /* read-only */
    lua_setfield(L, -2, "_G");
    lua_pop(L, 1);
    if (kind == VM_EVAL) {
        lua_pushliteral(L, "KEYS");
        vm->ref_keys = luaL_ref(L, LUA_REGISTRYINDEX);
        lua_pushliteral(L, "ARGV");
        vm->ref_argv = luaL_ref(L, LUA_REGISTRYINDEX);
    } else {
        lua_newtable(L);
        redis_api_push_loading(L);
        vm_set_api(L);
        vm->ref_library_globals = luaL_ref(L, LUA_REGISTRYINDEX);
    }
    return vm;
}

void vm_destroy(struct vm *vm)
{
    lua_gc(vm->L, LUA_GCCOLLECT, 0); /* ends a collection that has begun: lua_close can't */
    lua_close(vm->L);
    vm_free_spare_blocks(vm);
    vm_count_memory(vm);
    buffer_free(&vm->json_text);
    free(vm);
}
