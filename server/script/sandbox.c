/* Debian's Lua 5.1 has no read-only tables, which Redis adds to its own copy. Here a read-only
 * table consists of two: the real one, which scripts never get, and an empty proxy with a metatable
 * that reads from the real one and refuses writes. Functions that ignore metatables (rawset, next,
 * setmetatable, table.insert and others) are replaced by variants that recognize a proxy and treat
 * it as a read-only table.
 *
 * All code of a state uses one environment, a proxy for the globals. Its real table can be
 * exchanged: a library of functions sees only a few names while it is loaded, and all names when
 * its functions run. */
#include "server/script/sandbox.h"

#include "server/script/lib.h"
#include "server/script/vm.h"
#include "server/script/vm_internals.h"
#include <string.h>

/* Their addresses are keys in Lua's registry and in metatables. */
static const char real_key, globals_key, string_key;

enum {
    /* The parser has counters that overflow with sources of 2 GB: it counts the = of [==[ in an
     * int. */
    SOURCE_MAX = 64 * 1024 * 1024,
    /* Some sources take quadratic time to parse (`a or a or ...`): 300 KB can take 6 s. A piece
     * takes 40 ms at most. */
    SOURCE_PIECE = 1024,
};

static const char readonly_text[] = "Attempt to modify a readonly table";

/* ---- Read-only tables ---- */

/* Pushes the real table behind the proxy at this index. False, with nothing pushed: it is not a
 * proxy. */
static bool sandbox_push_real(lua_State *L, int index)
{
    if (!lua_istable(L, index) || !lua_getmetatable(L, index))
        return false;
    lua_pushlightuserdata(L, (void *)&real_key);
    lua_rawget(L, -2);
    lua_remove(L, -2);
    if (lua_istable(L, -1))
        return true;
    lua_pop(L, 1);
    return false;
}

static bool sandbox_is_readonly(lua_State *L, int index)
{
    bool locked = sandbox_push_real(L, index);
    if (locked)
        lua_pop(L, 1);
    return locked;
}

static int sandbox_refuse_write(lua_State *L)
{
    return luaL_error(L, "%s", readonly_text);
}

void sandbox_refuse_readonly(lua_State *L, int index)
{
    if (sandbox_is_readonly(L, index)) {
        lua_pushstring(L, readonly_text);
        lua_error(L);
    }
}

void sandbox_open_readonly(lua_State *L, int index)
{
    if (sandbox_push_real(L, index))
        lua_replace(L, index);
}

static int sandbox_refuse_name(lua_State *L)
{
    if (!lua_isstring(L, 2))
        return luaL_error(
            L, "Second argument to luaProtectedTableError must be a string or number");
    return luaL_error(
        L, "Script attempted to access nonexistent global variable '%s'", lua_tostring(L, 2));
}

static void sandbox_set_real(lua_State *L, int metatable, int real)
{
    lua_pushvalue(L, real);
    lua_setfield(L, metatable, "__index");
    lua_pushlightuserdata(L, (void *)&real_key);
    lua_pushvalue(L, real);
    lua_rawset(L, metatable);
}

void sandbox_make_readonly(lua_State *L)
{
    int real = lua_gettop(L);
    lua_newtable(L);
    lua_newtable(L);
    sandbox_set_real(L, real + 2, real);
    lua_pushcfunction(L, sandbox_refuse_write);
    lua_setfield(L, real + 2, "__newindex");
    lua_setmetatable(L, real + 1);
    lua_replace(L, real);
}

void sandbox_require_names(lua_State *L)
{
    lua_newtable(L);
    lua_pushcfunction(L, sandbox_refuse_name);
    lua_setfield(L, -2, "__index");
    lua_setmetatable(L, -2);
}

void sandbox_set_globals(lua_State *L)
{
    sandbox_require_names(L);
    int real = lua_gettop(L);
    lua_pushlightuserdata(L, (void *)&globals_key);
    lua_rawget(L, LUA_REGISTRYINDEX);
    if (lua_istable(L, -1)) {
        lua_getmetatable(L, -1);
        sandbox_set_real(L, real + 2, real);
        lua_settop(L, real - 1);
        return;
    }
    lua_pop(L, 1);
    sandbox_make_readonly(L);
    lua_pushlightuserdata(L, (void *)&globals_key);
    lua_pushvalue(L, real);
    lua_rawset(L, LUA_REGISTRYINDEX);
    lua_replace(L, LUA_GLOBALSINDEX);
}

struct source {
    struct bytes rest;
    const char *refusal; /* why the parser had to stop, or NULL */
};

/* Gives the parser the next piece of a source text. Other clients are served in between. When the
 * script has to end, the text ends here. */
static const char *sandbox_read_piece(lua_State *L, void *arg, size_t *len)
{
    struct source *source = arg;
    const char *piece = source->rest.data;
    *len = source->rest.len < SOURCE_PIECE ? source->rest.len : SOURCE_PIECE;
    source->rest.data += *len;
    source->rest.len -= *len;
    if (*len > 0)
        source->refusal = vm_find_end(L);
    if (source->refusal)
        *len = 0;
    return piece;
}

int sandbox_load(lua_State *L, const char *text, size_t len, const char *name)
{
    if (len > SOURCE_MAX) {
        lua_pushliteral(L, "the source text is longer than 64 MB");
        return LUA_ERRSYNTAX;
    }
    if (len > 0 && text[0] == LUA_SIGNATURE[0]) {
        /* Raises the error of the parser for an invalid character, with this character's code. */
        int status = luaL_loadbuffer(L, "\1", 1, name);
        luaL_gsub(L, lua_tostring(L, -1), "'char(1)'", "'char(27)'");
        lua_remove(L, -2);
        return status;
    }
    /* The parser uses objects that the garbage collector would free, for example the name of the
     * source. So the collector is stopped meanwhile, and afterwards runs all the steps that it has
     * missed. Otherwise the parser could create garbage faster than it is freed. */
    struct source source = { .rest = { text, len } };
    size_t threshold = vm_internals_stop_collector(L);
    int status = lua_load(L, sandbox_read_piece, &source, name);
    vm_internals_resume_collector(L, threshold);
    while (vm_internals_step_collector(L) && !source.refusal)
        source.refusal = vm_find_end(L);
    if (!source.refusal)
        return status;
    lua_pop(L, 1);
    lua_pushstring(L, source.refusal);
    return LUA_ERRRUN;
}

/* ---- Replacements of Lua functions ---- */

static int sandbox_base_next(lua_State *L)
{
    luaL_checktype(L, 1, LUA_TTABLE);
    lua_settop(L, 2);
    sandbox_open_readonly(L, 1);
    if (lua_next(L, 1))
        return 2;
    vm_work(L, vm_table_steps(L));
    lua_pushnil(L);
    return 1;
}

static int sandbox_base_pairs(lua_State *L)
{
    luaL_checktype(L, 1, LUA_TTABLE);
    lua_pushvalue(L, lua_upvalueindex(1));
    lua_pushvalue(L, 1);
    lua_pushnil(L);
    return 3;
}

static int sandbox_base_rawget(lua_State *L)
{
    luaL_checktype(L, 1, LUA_TTABLE);
    luaL_checkany(L, 2);
    lua_settop(L, 2);
    sandbox_open_readonly(L, 1);
    lua_rawget(L, 1);
    return 1;
}

static int sandbox_base_rawset(lua_State *L)
{
    luaL_checktype(L, 1, LUA_TTABLE);
    luaL_checkany(L, 2);
    luaL_checkany(L, 3);
    lua_settop(L, 3);
    sandbox_refuse_readonly(L, 1);
    lua_rawset(L, 1);
    return 1;
}

/* For a read-only table, returns the real table's metatable, also read-only. */
static int sandbox_base_getmetatable(lua_State *L)
{
    luaL_checkany(L, 1);
    if (lua_type(L, 1) == LUA_TSTRING) {
        lua_pushlightuserdata(L, (void *)&string_key);
        lua_rawget(L, LUA_REGISTRYINDEX);
        return 1;
    }
    bool locked = sandbox_push_real(L, 1);
    if (!lua_getmetatable(L, locked ? -1 : 1)) {
        lua_pushnil(L);
        return 1;
    }
    if (locked)
        sandbox_make_readonly(L);
    else
        luaL_getmetafield(L, 1, "__metatable"); /* pushes nothing if there is no such field */
    return 1;
}

static int sandbox_base_setmetatable(lua_State *L)
{
    int type = lua_type(L, 2);
    luaL_checktype(L, 1, LUA_TTABLE);
    luaL_argcheck(L, type == LUA_TNIL || type == LUA_TTABLE, 2, "nil or table expected");
    sandbox_refuse_readonly(L, 1);
    if (luaL_getmetafield(L, 1, "__metatable"))
        return luaL_error(L, "cannot change a protected metatable");
    lua_settop(L, 2);
    lua_setmetatable(L, 1);
    return 1;
}

/* If the error is a table, returns its text, as older scripts expect. */
static int sandbox_base_pcall(lua_State *L)
{
    int count = lua_gettop(L);
    lua_pushboolean(L, 1);
    lua_insert(L, 1);
    if (lua_pcall(L, count - 1, LUA_MULTRET, 0) != 0) {
        if (lua_istable(L, -1)) {
            lua_getfield(L, -1, "err");
            if (lua_isstring(L, -1))
                lua_replace(L, -2);
            else
                lua_pop(L, 1);
        }
        lua_pushboolean(L, 0);
        lua_replace(L, 1);
        if (lua_gettop(L) == 1)
            lua_insert(L, 1);
    }
    return lua_gettop(L);
}

/* Handles an error for xpcall; the upvalue is the script's function. When a script has to end, that
 * function is not called: Lua calls no hook while it handles an error that a hook has raised, so it
 * could run forever. */
static int sandbox_handle_error(lua_State *L)
{
    if (vm_of(L)->ending)
        return 1;
    lua_pushvalue(L, lua_upvalueindex(1));
    lua_insert(L, 1);
    lua_call(L, lua_gettop(L) - 1, LUA_MULTRET);
    return lua_gettop(L);
}

static int sandbox_base_xpcall(lua_State *L)
{
    luaL_checkany(L, 2);
    lua_settop(L, 2);
    if (lua_isfunction(L, 2))
        lua_pushcclosure(L, sandbox_handle_error, 1);
    lua_insert(L, 1);
    lua_pushboolean(L, 1); /* now: the results may fill the stack */
    lua_insert(L, 1);
    if (lua_pcall(L, 0, LUA_MULTRET, 2) != 0) {
        lua_pushboolean(L, 0);
        lua_replace(L, 1);
    }
    lua_remove(L, 2);
    return lua_gettop(L);
}

/* The upvalue is Lua's function. Its settings last only until the script ends. */
static int sandbox_base_collectgarbage(lua_State *L)
{
    vm_of(L)->collector_is_changed = true;
    vm_work(L, VM_WORK_STEPS);
    return lua_tocfunction(L, lua_upvalueindex(1))(L);
}

static int sandbox_load_result(lua_State *L, int status)
{
    if (status == 0)
        return 1;
    lua_pushnil(L);
    lua_insert(L, -2);
    return 2;
}

static int sandbox_base_loadstring(lua_State *L)
{
    size_t len;
    const char *text = luaL_checklstring(L, 1, &len);
    const char *name = luaL_optstring(L, 2, text);
    return sandbox_load_result(L, sandbox_load(L, text, len, name));
}

/* Joins all pieces first, so that no code of the script runs while the parser works. */
static int sandbox_base_load(lua_State *L)
{
    luaL_checktype(L, 1, LUA_TFUNCTION);
    const char *name = luaL_optstring(L, 2, "=(load)");
    lua_settop(L, 3);
    lua_pushliteral(L, "");
    for (;;) {
        lua_pushvalue(L, 1);
        lua_call(L, 0, 1);
        if (lua_isnil(L, -1) || (lua_isstring(L, -1) && lua_objlen(L, -1) == 0))
            break;
        if (!lua_isstring(L, -1)) { /* the same result as in Redis */
            lua_pushnil(L);
            lua_newtable(L);
            lua_pushliteral(L, "ERR ");
            luaL_where(L, 1);
            lua_pushliteral(L, "reader function must return a string");
            lua_concat(L, 3);
            lua_setfield(L, -2, "err");
            return 2;
        }
        lua_concat(L, 2);
        vm_work(L, 8 + lua_objlen(L, -1) / 16); /* the function may be one that never ends */
    }
    size_t len;
    const char *text = lua_tolstring(L, 4, &len);
    return sandbox_load_result(L, sandbox_load(L, text, len, name));
}

/* ---- Opening the libraries ---- */

/* Global names that scripts get unchanged. */
static const char *const base_names[] = { "_VERSION", "assert", "error", "gcinfo", "ipairs",
    "rawequal", "select", "tonumber", "tostring", "type", NULL };

static const luaL_Reg base_functions[] = { { "next", sandbox_base_next },
    { "rawget", sandbox_base_rawget }, { "rawset", sandbox_base_rawset },
    { "getmetatable", sandbox_base_getmetatable }, { "setmetatable", sandbox_base_setmetatable },
    { "pcall", sandbox_base_pcall }, { "xpcall", sandbox_base_xpcall },
    { "loadstring", sandbox_base_loadstring }, { "load", sandbox_base_load }, { NULL, NULL } };

static void sandbox_open_library(lua_State *L, lua_CFunction open, const char *name)
{
    lua_pushcfunction(L, open);
    lua_pushstring(L, name);
    lua_call(L, 1, 0);
}

static void sandbox_open_table(lua_State *L, int globals)
{
    sandbox_open_library(L, luaopen_table, LUA_TABLIBNAME);
    lua_getglobal(L, LUA_TABLIBNAME);
    lib_table_register(L);
    sandbox_make_readonly(L);
    lua_setfield(L, globals, LUA_TABLIBNAME);
}

static void sandbox_open_coroutine(lua_State *L, int globals)
{
    lua_getglobal(L, LUA_COLIBNAME);
    lib_coroutine_register(L);
    sandbox_make_readonly(L);
    lua_setfield(L, globals, LUA_COLIBNAME);
}

/* Lua finds the methods of strings in the real table; scripts get read-only ones. */
static void sandbox_open_string(lua_State *L, int globals)
{
    sandbox_open_library(L, luaopen_string, LUA_STRLIBNAME);
    lua_getglobal(L, LUA_STRLIBNAME);
    lib_string_register(L);
    sandbox_make_readonly(L);
    lua_newtable(L);
    lua_pushvalue(L, -2);
    lua_setfield(L, -2, "__index");
    sandbox_make_readonly(L);
    lua_pushlightuserdata(L, (void *)&string_key);
    lua_insert(L, -2);
    lua_rawset(L, LUA_REGISTRYINDEX);
    lua_setfield(L, globals, LUA_STRLIBNAME);
}

void sandbox_open(lua_State *L)
{
    sandbox_open_library(L, luaopen_base, "");
    lua_newtable(L);
    int globals = lua_gettop(L);
    for (const char *const *name = base_names; *name; name++) {
        lua_getglobal(L, *name);
        lua_setfield(L, globals, *name);
    }
    luaL_register(L, NULL, base_functions);
    lua_getfield(L, globals, "next");
    lua_pushcclosure(L, sandbox_base_pairs, 1);
    lua_setfield(L, globals, "pairs");
    lua_getglobal(L, "collectgarbage");
    lua_pushcclosure(L, sandbox_base_collectgarbage, 1);
    lua_setfield(L, globals, "collectgarbage");
    lib_table_push_unpack(L);
    lua_setfield(L, globals, "unpack");
    sandbox_open_coroutine(L, globals);
    sandbox_open_table(L, globals);
    sandbox_open_string(L, globals);
    sandbox_open_library(L, luaopen_math, LUA_MATHLIBNAME);
    lua_getglobal(L, LUA_MATHLIBNAME);
    /* The caller adds its functions to this table and makes it read-only. */
    lua_setfield(L, globals, LUA_MATHLIBNAME);
}
