#include "server/script/library.h"

#include "common/memory.h"
#include "common/words.h"
#include "server/script/libraries.h"
#include "server/script/script_flags.h"
#include "server/script/script_reply.h"
#include "server/sys/log.h"
#include <ctype.h>
#include <lua5.1/lauxlib.h>
#include <stdlib.h>

/* ---- Names and references ---- */

struct library *library_hold(struct library *library)
{
    atomic_fetch_add_explicit(&library->refs, 1, memory_order_relaxed);
    return library;
}

void library_release(struct library *library)
{
    if (atomic_fetch_sub_explicit(&library->refs, 1, memory_order_acq_rel) > 1)
        return;
    for (size_t i = 0; i < library->count; i++) {
        free(library->functions[i].name);
        free(library->functions[i].description);
    }
    free(library->functions);
    free(library->name);
    free(library->code);
    free(library);
}

size_t library_memory(const struct library *library)
{
    return sizeof(*library) + library->code_len + library->count * sizeof(*library->functions);
}

static bool library_is_name(struct bytes name)
{
    for (size_t i = 0; i < name.len; i++)
        if (!isalnum((unsigned char)name.data[i]) && name.data[i] != '_')
            return false;
    return name.len > 0;
}

static const char library_name_rule[] = "Library names can only contain letters, numbers, or "
                                        "underscores(_) and must be at least one character long";

static char *library_copy_text(struct bytes text)
{
    char *copy = memory_alloc(text.len + 1);
    if (text.len > 0)
        memcpy(copy, text.data, text.len);
    copy[text.len] = '\0';
    return copy;
}

/* ---- server.register_function ---- */

/* Keys of two tables in Lua's registry, from names in lower case to functions: those of the library
 * that is being loaded, and those of all loaded libraries. */
static const char loading_key, loaded_key;

static int library_raise(lua_State *L, const char *text)
{
    script_reply_push_error(L, bytes_of(text), false);
    return lua_error(L);
}

static void library_push_table(lua_State *L, const char *key)
{
    lua_pushlightuserdata(L, (void *)key);
    lua_rawget(L, LUA_REGISTRYINDEX);
}

static void library_reset_table(lua_State *L, const char *key)
{
    lua_pushlightuserdata(L, (void *)key);
    lua_newtable(L);
    lua_rawset(L, LUA_REGISTRYINDEX);
}

static void library_push_lower(lua_State *L, struct bytes name)
{
    char *lower = library_copy_text(name);
    for (size_t i = 0; i < name.len; i++)
        lower[i] = (char)tolower((unsigned char)name.data[i]);
    lua_pushlstring(L, lower, name.len);
    free(lower);
}

/* The arguments of server.register_function, as indexes into the stack. */
struct function_arguments {
    int name, callback, description; /* 0: missing */
    unsigned flags;
};

static void library_read_function_flags(
    lua_State *L, int table, struct function_arguments *arguments)
{
    for (int i = 1;; i++) {
        lua_rawgeti(L, table, i);
        if (lua_isnil(L, -1))
            break;
        unsigned flag = lua_type(L, -1) == LUA_TSTRING ? script_flags_find(vm_text_at(L, -1)) : 0;
        if (!flag)
            library_raise(L, "unknown flag given");
        arguments->flags |= flag;
        lua_pop(L, 1);
    }
    lua_pop(L, 1);
}

/* Reads a table of named arguments. The values that are needed stay on the stack. */
static void library_read_named_arguments(lua_State *L, struct function_arguments *arguments)
{
    if (lua_type(L, 1) != LUA_TTABLE)
        library_raise(L,
            "calling server.register_function with a single argument is only applicable to "
            "Lua table (representing named arguments).");
    luaL_checkstack(L, 8, "arguments");
    lua_pushnil(L);
    while (lua_next(L, 1)) {
        struct bytes key =
            lua_type(L, -2) == LUA_TSTRING ? vm_text_at(L, -2) : (struct bytes){ "", 0 };
        int *kept = NULL;
        if (!lua_isstring(L, -2)) {
            library_raise(
                L, "named argument key given to server.register_function is not a string");
        } else if (bytes_is(key, "function_name")) {
            if (!lua_isstring(L, -1))
                library_raise(
                    L, "function_name argument given to server.register_function must be a string");
            kept = &arguments->name;
        } else if (bytes_is(key, "description")) {
            if (!lua_isstring(L, -1))
                library_raise(
                    L, "description argument given to server.register_function must be a string");
            kept = &arguments->description;
        } else if (bytes_is(key, "callback")) {
            if (!lua_isfunction(L, -1))
                library_raise(
                    L, "callback argument given to server.register_function must be a function");
            kept = &arguments->callback;
        } else if (bytes_is(key, "flags")) {
            if (!lua_istable(L, -1))
                library_raise(L,
                    "flags argument to server.register_function must be a table representing "
                    "function flags");
            library_read_function_flags(L, lua_gettop(L), arguments);
        } else {
            library_raise(L, "unknown argument given to server.register_function");
        }
        if (kept) {
            lua_insert(L, -2); /* the value stays below the key */
            if (lua_type(L, -2) == LUA_TNUMBER)
                lua_tostring(L, -2);
            *kept = lua_gettop(L) - 1;
        } else {
            lua_pop(L, 1);
        }
    }
    if (!arguments->name)
        library_raise(L, "server.register_function must get a function name argument");
    if (!arguments->callback)
        library_raise(L, "server.register_function must get a callback argument");
}

int library_register_function(lua_State *L)
{
    struct library *library = vm_of(L)->loading;
    struct function_arguments arguments = { .name = 1, .callback = 2 };
    int argc = lua_gettop(L);
    if (!library)
        return library_raise(
            L, "server.register_function can only be called on FUNCTION LOAD command");
    if (argc < 1 || argc > 2)
        return library_raise(L, "wrong number of arguments to server.register_function");
    if (argc == 1) {
        arguments = (struct function_arguments){};
        library_read_named_arguments(L, &arguments);
    } else if (!lua_isstring(L, 1)) {
        return library_raise(L, "first argument to server.register_function must be a string");
    } else if (!lua_isfunction(L, 2)) {
        return library_raise(L, "second argument to server.register_function must be a function");
    }
    struct bytes name = vm_text_at(L, arguments.name);
    if (!library_is_name(name))
        return library_raise(L, library_name_rule);
    library_push_table(L, &loading_key);
    library_push_lower(L, name);
    lua_pushvalue(L, -1);
    lua_rawget(L, -3);
    if (!lua_isnil(L, -1))
        return library_raise(L, "Function already exists in the library");
    lua_pop(L, 1);
    lua_pushvalue(L, arguments.callback);
    lua_rawset(L, -3);
    library->functions =
        memory_resize(library->functions, (library->count + 1) * sizeof(*library->functions));
    struct library_function *function = &library->functions[library->count++];
    *function = (struct library_function){
        .library = library, .name = library_copy_text(name), .flags = arguments.flags
    };
    if (arguments.description) {
        struct bytes description = vm_text_at(L, arguments.description);
        function->description = library_copy_text(description);
        function->description_len = description.len;
    }
    return 0;
}

/* ---- A new library ---- */

/* Reads the first line, "#!lua name=x". */
static bool library_read_header(struct library *library, size_t *start, struct error *error)
{
    struct bytes code = { library->code, library->code_len };
    if (code.len < 2 || memcmp(code.data, "#!", 2) != 0)
        return error_set(error, "Missing library metadata");
    const char *end = memchr(code.data, '\n', code.len);
    if (!end)
        return error_set(error, "Invalid library metadata");
    *start = (size_t)(end - code.data);
    struct words words;
    if (!words_split((struct bytes){ code.data, *start }, &words))
        return error_set(error, "Invalid library metadata");
    struct bytes engine = { words.items[0].data + 2, words.items[0].len - 2 };
    bool ok = true;
    for (size_t i = 1; ok && i < words.count; i++) {
        struct bytes word = words.items[i];
        if (word.len < 5 || strncasecmp(word.data, "name=", 5) != 0)
            ok = error_set(error, "Invalid metadata value given: %.*s", BYTES_SHOWN(word, 200));
        else if (library->name)
            ok = error_set(error, "Invalid metadata value, name argument was given multiple times");
        else if (memchr(word.data, '\0', word.len) != NULL)
            ok = error_set(error, "%s", library_name_rule);
        else
            library->name = library_copy_text((struct bytes){ word.data + 5, word.len - 5 });
    }
    if (ok && !library->name)
        ok = error_set(error, "Library name was not given");
    if (ok && !library_is_name(bytes_of(library->name)))
        ok = error_set(error, "%s", library_name_rule);
    if (ok && !bytes_is(engine, "lua"))
        ok = error_set(error, "Engine '%.*s' not found", BYTES_SHOWN(engine, 200));
    words_free(&words);
    return ok;
}

/* Compiles and runs the library's code. The functions that it registers are added to the library
 * and to the table loading_key. */
static bool library_run_code(
    struct vm *vm, struct library *library, size_t start, struct error *error)
{
    struct bytes code = { library->code + start, library->code_len - start };
    if (!vm_compile(vm, code, "@user_function", error)) {
        struct error reason = *error;
        return error_set(error, "Error compiling function: %s", reason.text);
    }
    library_reset_table(vm->L, &loading_key);
    return vm_load(vm, library, error);
}

struct library *library_create(struct bytes code, struct script_run *run, int64_t deadline_us,
    bool replaces, struct error *error)
{
    struct library *library = memory_alloc_zeroed(1, sizeof(*library));
    size_t start = 0;
    atomic_init(&library->refs, 1);
    library->code = library_copy_text(code);
    library->code_len = code.len;
    bool ok = library_read_header(library, &start, error);
    if (ok && !replaces && libraries_has(bytes_of(library->name)))
        ok = error_set(error, "Library '%s' already exists", library->name);
    if (ok) {
        struct vm *vm = vm_create(VM_FUNCTIONS);
        vm->run = run;
        vm->load_deadline_us = deadline_us;
        ok = library_run_code(vm, library, start, error);
        vm_destroy(vm);
    }
    if (ok && library->count == 0)
        ok = error_set(error, "No functions registered");
    if (ok)
        return library;
    library_release(library);
    return NULL;
}

/* ---- Functions in a Lua state ---- */

void library_begin_loading(struct vm *vm)
{
    library_reset_table(vm->L, &loaded_key);
}

void library_unload(struct vm *vm, const struct library *library)
{
    library_push_table(vm->L, &loaded_key);
    for (size_t i = 0; i < library->count; i++) {
        library_push_lower(vm->L, bytes_of(library->functions[i].name));
        lua_pushnil(vm->L);
        lua_rawset(vm->L, -3);
    }
    lua_pop(vm->L, 1);
}

void library_load(struct vm *vm, struct library *library)
{
    /* The library already has the names of its functions, so they are registered into a temporary
     * one. */
    struct library again = { .code = library->code, .code_len = library->code_len };
    const char *end = memchr(library->code, '\n', library->code_len);
    struct error error;
    lua_State *L = vm->L;
    vm->reloads = true;
    if (library_run_code(vm, &again, (size_t)(end - library->code), &error)) {
        library_push_table(L, &loaded_key);
        library_push_table(L, &loading_key);
        lua_pushnil(L);
        while (lua_next(L, -2)) {
            lua_pushvalue(L, -2);
            lua_insert(L, -2);
            lua_rawset(L, -5);
        }
        lua_pop(L, 2);
    } else {
        log_write(
            LOG_WARNING, "Cannot reload the function library %s: %s", library->name, error.text);
    }
    vm->reloads = false;
    for (size_t i = 0; i < again.count; i++) {
        free(again.functions[i].name);
        free(again.functions[i].description);
    }
    free(again.functions);
}

bool library_push_function(struct vm *vm, struct bytes name)
{
    library_push_table(vm->L, &loaded_key);
    library_push_lower(vm->L, name);
    lua_rawget(vm->L, -2);
    lua_remove(vm->L, -2);
    if (lua_isfunction(vm->L, -1))
        return true;
    lua_pop(vm->L, 1);
    return false;
}
