/* Converts replies of commands to Lua values, and results of scripts to replies. */
#ifndef SERVER_SCRIPT_SCRIPT_REPLY_H
#define SERVER_SCRIPT_SCRIPT_REPLY_H

#include "server/request/reply.h"
#include <lua5.1/lua.h>

/* Pushes the first value of the reply. */
void script_reply_push(lua_State *L, const struct reply *reply);
/* Empties the reply for the next command. A large buffer is freed: it counts toward maxmemory. */
void script_reply_clear(struct reply *reply);

/* Pushes an error table for a script. text: "-CODE words", or only words, which get the code ERR.
 * counted: the error is already counted in the statistics. */
void script_reply_push_error(lua_State *L, struct bytes text, bool counted);

/* Pops a value and appends it to the reply. script_protocol: the protocol that the script has set
 * with redis.setresp. *counted is set if the value is an error that is already counted in the
 * statistics. */
void script_reply_append(lua_State *L, struct reply *reply, int script_protocol, bool *counted);

#endif
