/* What Lua's API cannot do. Only the thread that owns the state calls these functions. */
#ifndef SERVER_SCRIPT_VM_INTERNALS_H
#define SERVER_SCRIPT_VM_INTERNALS_H

#include <lua5.1/lua.h>

/* Stops the garbage collector. Returns the memory, in bytes, at which it would have run next. */
size_t vm_internals_stop_collector(lua_State *L);
/* Lets it run at that threshold again; LUA_GCRESTART would begin a collection at once. */
void vm_internals_resume_collector(lua_State *L, size_t threshold);
/* Runs a step of the collector if one is due, and returns whether another one is. Each step makes
 * up for 1 KB of allocations. Needs one free place on the stack. */
bool vm_internals_step_collector(lua_State *L);

#endif
