/* coroutine.resume and coroutine.wrap. Each coroutine has a hook of its own and counts its own
 * instructions until that is due. So these functions note which one runs, and look at the clock: a
 * script that consists of short coroutines would never be suspended otherwise. */
#include "server/script/lib.h"

#include "server/script/vm.h"
#include <lua5.1/lauxlib.h>

/* The status of a coroutine that cannot be resumed, as coroutine.status names it; or NULL. */
static const char *lib_coroutine_refuse(lua_State *L, lua_State *coroutine)
{
    lua_Debug frame;
    if (coroutine == L)
        return "running";
    if (lua_status(coroutine) != 0)
        return lua_status(coroutine) == LUA_YIELD ? NULL : "dead";
    if (lua_getstack(coroutine, 0, &frame))
        return "normal";
    return lua_gettop(coroutine) == 0 ? "dead" : NULL;
}

/* Replaces the arguments on top of the stack by what the coroutine yields or returns. False: an
 * error is on top instead. */
static bool lib_coroutine_run(lua_State *L, lua_State *coroutine, int arguments)
{
    struct vm *vm = vm_of(L);
    vm_look_at_clock(L);
    if (!lua_checkstack(coroutine, arguments))
        luaL_error(L, "too many arguments to resume");
    const char *refusal = lib_coroutine_refuse(L, coroutine);
    if (refusal) {
        lua_pushfstring(L, "cannot resume %s coroutine", refusal);
        return false;
    }
    lua_xmove(L, coroutine, arguments);
    lua_setlevel(L, coroutine); /* so that the limit of nested C calls covers all coroutines */
    vm->running = coroutine;
    int status = lua_resume(coroutine, arguments); /* raises no error */
    vm->running = L;
    if (vm->ending)
        vm_look_at_clock(L);
    bool ok = status == 0 || status == LUA_YIELD;
    int results = ok ? lua_gettop(coroutine) : 1;
    if (!lua_checkstack(L, results + 1))
        luaL_error(L, "too many results to resume");
    lua_xmove(coroutine, L, results);
    return ok;
}

static int lib_coroutine_resume(lua_State *L)
{
    lua_State *coroutine = lua_tothread(L, 1);
    luaL_argcheck(L, coroutine, 1, "coroutine expected");
    bool ok = lib_coroutine_run(L, coroutine, lua_gettop(L) - 1);
    int results = ok ? lua_gettop(L) - 1 : 1;
    lua_pushboolean(L, ok);
    lua_insert(L, -results - 1);
    return results + 1;
}

/* The function that wrap returns. The upvalue is its coroutine. */
static int lib_coroutine_call(lua_State *L)
{
    if (lib_coroutine_run(L, lua_tothread(L, lua_upvalueindex(1)), lua_gettop(L)))
        return lua_gettop(L);
    if (lua_isstring(L, -1)) {
        luaL_where(L, 1);
        lua_insert(L, -2);
        lua_concat(L, 2);
    }
    return lua_error(L);
}

/* The upvalue is Lua's coroutine.create. */
static int lib_coroutine_wrap(lua_State *L)
{
    lua_tocfunction(L, lua_upvalueindex(1))(L);
    lua_pushcclosure(L, lib_coroutine_call, 1);
    return 1;
}

void lib_coroutine_register(lua_State *L)
{
    lua_pushcfunction(L, lib_coroutine_resume);
    lua_setfield(L, -2, "resume");
    lua_getfield(L, -1, "create");
    lua_pushcclosure(L, lib_coroutine_wrap, 1);
    lua_setfield(L, -2, "wrap");
}
