/* Lua libraries for scripts, in addition to Lua's own. Each *_open function leaves its table on the
 * stack. */
#ifndef SERVER_SCRIPT_LIB_H
#define SERVER_SCRIPT_LIB_H

#include <lua5.1/lua.h>
#include <stdint.h>

int lib_bit_open(lua_State *L);      /* operations on 32-bit integers */
int lib_struct_open(lua_State *L);   /* binary structures */
int lib_cmsgpack_open(lua_State *L); /* MessagePack */
int lib_cjson_open(lua_State *L);    /* JSON */
int lib_os_open(lua_State *L);       /* the clock */

/* Replace functions in Lua's own table, which is on top of the stack. */
void lib_coroutine_register(lua_State *L);
void lib_string_register(lua_State *L);
void lib_table_register(lua_State *L);
void lib_table_push_unpack(lua_State *L); /* the global function */

/* math.random and math.randomseed, which return the same numbers as in Redis. lib_random_register
 * replaces both functions in the math table on top of the stack. */
struct lib_random {
    bool is_seeded; /* the running script has called math.randomseed */
    uint64_t state; /* if so, the state of its own sequence */
};
void lib_random_register(lua_State *L, struct lib_random *random);
/* The script has ended: if it has its own sequence, all other scripts continue from it. */
void lib_random_end_script(struct lib_random *random);

#endif
