/* The part of Lua that scripts may use. Scripts cannot change its tables, and have no access to
 * files, processes or the network. */
#ifndef SERVER_SCRIPT_SANDBOX_H
#define SERVER_SCRIPT_SANDBOX_H

#include <lua5.1/lauxlib.h>
#include <lua5.1/lua.h>
#include <lua5.1/lualib.h>
#include <stddef.h>

/* Opens the allowed parts of Lua's libraries in a new state, and pushes a table of the global
 * names. The caller may add more names. */
void sandbox_open(lua_State *L);

/* Makes the table on top of the stack read-only: replaces it by an empty table that shows its
 * contents and refuses changes. */
void sandbox_make_readonly(lua_State *L);

/* For functions that write: raises an error if the table at this index is read-only. Unlike
 * luaL_error it puts no source line in front of the text. */
void sandbox_refuse_readonly(lua_State *L, int index);
/* For functions that read: replaces a read-only table at this index by its real table, which the
 * script must not get. */
void sandbox_open_readonly(lua_State *L, int index);

/* Pops a table of globals, makes it read-only and uses it as the environment of all code. Reading a
 * name that it does not have is an error. The function can be called again: code that is already
 * loaded then sees the new globals. */
void sandbox_set_globals(lua_State *L);

/* Makes reading a missing name of the table on top of the stack an error. */
void sandbox_require_names(lua_State *L);

/* Compiles source text; bytecode is refused. Results are those of luaL_loadbuffer. */
int sandbox_load(lua_State *L, const char *text, size_t len, const char *name);

#endif
