/* The library `cjson`: Lua values to JSON and back. It has the functions, settings and errors of
 * the library with this name that Redis uses. The original keeps lengths in an int and ends the
 * process when a text gets too long, and no client is served while it runs.
 *
 * Each function for a setting applies the arguments that it is given, and returns the current
 * values. */
#include "server/script/lib.h"

#include "server/script/lib_cjson.h"
#include <limits.h>
#include <lua5.1/lauxlib.h>

static struct json_settings *lib_cjson_change(lua_State *L, int arguments)
{
    luaL_argcheck(L, lua_gettop(L) <= arguments, arguments + 1, "found too many arguments");
    lua_settop(L, arguments);
    return lib_cjson_settings(L);
}

static int lib_cjson_change_number(lua_State *L, int index, int *setting, int min, int max)
{
    if (!lua_isnil(L, index)) {
        int value = (int)luaL_checkinteger(L, index);
        if (value < min || value > max)
            luaL_argerror(L, 1, lua_pushfstring(L, "expected integer between %d and %d", min, max));
        *setting = value;
    }
    lua_pushinteger(L, *setting);
    return 1;
}

static int lib_cjson_change_option(lua_State *L, int *setting, const char *const *options)
{
    if (lua_isboolean(L, 1))
        *setting = lua_toboolean(L, 1);
    else if (!lua_isnil(L, 1))
        *setting = luaL_checkoption(L, 1, NULL, options);
    if (*setting > 1)
        lua_pushstring(L, options[*setting]);
    else
        lua_pushboolean(L, *setting);
    return 1;
}

static const char *const off_on[] = { "off", "on", NULL };
static const char *const off_on_null[] = { "off", "on", "null", NULL };

static int lib_cjson_encode_sparse_array(lua_State *L)
{
    struct json_settings *settings = lib_cjson_change(L, 3);
    lib_cjson_change_option(L, &settings->sparse_as_object, off_on);
    lib_cjson_change_number(L, 2, &settings->sparse_ratio, 0, INT_MAX);
    lib_cjson_change_number(L, 3, &settings->sparse_safe, 0, INT_MAX);
    return 3;
}

static int lib_cjson_encode_max_depth(lua_State *L)
{
    return lib_cjson_change_number(L, 1, &lib_cjson_change(L, 1)->encode_max_depth, 1, INT_MAX);
}

static int lib_cjson_decode_max_depth(lua_State *L)
{
    return lib_cjson_change_number(L, 1, &lib_cjson_change(L, 1)->decode_max_depth, 1, INT_MAX);
}

static int lib_cjson_encode_number_precision(lua_State *L)
{
    return lib_cjson_change_number(L, 1, &lib_cjson_change(L, 1)->precision, 1, 14);
}

static int lib_cjson_encode_keep_buffer(lua_State *L)
{
    return lib_cjson_change_option(L, &lib_cjson_change(L, 1)->keep_buffer, off_on);
}

static int lib_cjson_encode_invalid_numbers(lua_State *L)
{
    return lib_cjson_change_option(L, &lib_cjson_change(L, 1)->encode_invalid, off_on_null);
}

static int lib_cjson_decode_invalid_numbers(lua_State *L)
{
    return lib_cjson_change_option(L, &lib_cjson_change(L, 1)->decode_invalid, off_on);
}

/* ---- The library ---- */

static void lib_cjson_push_settings(lua_State *L)
{
    struct json_settings *settings = lua_newuserdata(L, sizeof(*settings));
    *settings = (struct json_settings){ .sparse_ratio = 2,
        .sparse_safe = 10,
        .encode_max_depth = 1000,
        .decode_max_depth = 1000,
        .precision = 14,
        .keep_buffer = 1,
        .decode_invalid = JSON_INVALID_ON };
}

static const luaL_Reg functions[] = { { "encode", lib_cjson_encode },
    { "decode", lib_cjson_decode }, { "encode_sparse_array", lib_cjson_encode_sparse_array },
    { "encode_max_depth", lib_cjson_encode_max_depth },
    { "decode_max_depth", lib_cjson_decode_max_depth },
    { "encode_number_precision", lib_cjson_encode_number_precision },
    { "encode_keep_buffer", lib_cjson_encode_keep_buffer },
    { "encode_invalid_numbers", lib_cjson_encode_invalid_numbers },
    { "decode_invalid_numbers", lib_cjson_decode_invalid_numbers },
    { "new", lib_cjson_open }, /* another one, with settings of its own */
    { NULL, NULL } };

int lib_cjson_open(lua_State *L)
{
    lua_newtable(L);
    int library = lua_gettop(L);
    lib_cjson_push_settings(L);
    for (const luaL_Reg *function = functions; function->name; function++) {
        lua_pushvalue(L, library + 1);
        lua_pushcclosure(L, function->func, 1);
        lua_setfield(L, library, function->name);
    }
    lua_settop(L, library);
    lua_pushlightuserdata(L, NULL);
    lua_setfield(L, library, "null");
    lua_pushliteral(L, "cjson");
    lua_setfield(L, library, "_NAME");
    lua_pushliteral(L, "2.1.0");
    lua_setfield(L, library, "_VERSION");
    return 1;
}
