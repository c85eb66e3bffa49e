/* What Lua's API cannot do. Only the thread that owns the state calls these functions. */
#ifndef SERVER_SCRIPT_VM_INTERNALS_H
#define SERVER_SCRIPT_VM_INTERNALS_H

#include <lua5.1/lua.h>

/* Stops the garbage collector. Returns the memory, in bytes, at which it would have run next. */
size_t vm_internals_stop_collector(lua_State *L);
/* Lets it run at that threshold again; LUA_GCRESTART would begin a collection at once. Needs one
 * free place on the stack. */
void vm_internals_resume_collector(lua_State *L, size_t threshold);

#endif
