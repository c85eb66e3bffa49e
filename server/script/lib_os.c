/* The library `os`. As in Valkey, it has only clock(), with which a script can measure its work. */
#include "server/script/lib.h"

#include <time.h>

/* Seconds of CPU time. Only those of this worker count: the others run at the same time. */
static int lib_os_clock(lua_State *L)
{
    struct timespec used;
    clock_gettime(CLOCK_THREAD_CPUTIME_ID, &used);
    lua_pushnumber(L, (lua_Number)used.tv_sec + (lua_Number)used.tv_nsec / 1e9);
    return 1;
}

int lib_os_open(lua_State *L)
{
    lua_newtable(L);
    lua_pushcfunction(L, lib_os_clock);
    lua_setfield(L, -2, "clock");
    return 1;
}
