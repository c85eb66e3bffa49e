/* What the files of the library cjson share. */
#ifndef SERVER_SCRIPT_LIB_CJSON_H
#define SERVER_SCRIPT_LIB_CJSON_H

#include "server/script/vm.h"

/* Bytes of text between two calls of vm_work. */
enum { JSON_PIECE = 64 * 1024 };
/* Texts of this many bytes or more are kept in Lua's memory, not in lib_cjson_text. */
enum { JSON_LONG = 256 * 1024 };

/* The values of encode_invalid and decode_invalid. */
enum { JSON_INVALID_OFF, JSON_INVALID_ON, JSON_INVALID_NULL };

/* What the functions of the library with these names set. Belongs to Lua, as the first upvalue of
 * all functions. */
struct json_settings {
    int sparse_as_object, sparse_ratio, sparse_safe; /* see encode_sparse_array */
    int encode_max_depth, decode_max_depth, precision;
    int keep_buffer;
    int encode_invalid, decode_invalid; /* whether infinity and NaN are allowed */
};

static inline struct json_settings *lib_cjson_settings(lua_State *L)
{
    return lua_touserdata(L, lua_upvalueindex(1));
}

/* What is being encoded, or a string with escapes that is being decoded. */
static inline struct buffer *lib_cjson_text(lua_State *L)
{
    return &vm_of(L)->json_text;
}

/* To be called when the text is not needed any more. Its memory is kept for the next one, unless it
 * is large. */
static inline void lib_cjson_end_text(lua_State *L)
{
    enum { KEPT_MAX = 1024 * 1024 };
    if (!lib_cjson_settings(L)->keep_buffer || lib_cjson_text(L)->capacity > KEPT_MAX)
        buffer_free(lib_cjson_text(L));
}

/* Functions for Lua. */
int lib_cjson_encode(lua_State *L);
int lib_cjson_decode(lua_State *L);

#endif
