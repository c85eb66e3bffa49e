/* The Lua library `cmsgpack`, which reads and writes MessagePack.
 *
 * Integers are written in the shortest form. Fractions are written as a float if that loses
 * nothing, otherwise as a double. A table with the keys 1 to n is written as an array. Tables
 * nested deeper than 16 levels, and values such as functions, are written as nil. */
#include "server/script/lib.h"

#include "server/script/vm.h"
#include <endian.h>
#include <lua5.1/lauxlib.h>
#include <math.h>
#include <string.h>

enum { DEPTH_MAX = 16 };

/* ---- Packing ---- */

/* The packed bytes. They begin on the C stack and move to a userdata when they outgrow it. That is
 * Lua's memory, which does not count toward maxmemory and is freed after an error. */
struct packer {
    lua_State *L;
    char *data;
    size_t len, capacity;
    int userdata; /* its index on Lua's stack */
};

static void lib_cmsgpack_grow(struct packer *out, size_t more)
{
    out->capacity = 2 * out->capacity + more;
    out->data = memcpy(lua_newuserdata(out->L, out->capacity), out->data, out->len);
    lua_replace(out->L, out->userdata);
    vm_work(out->L, out->len / 16);
}

static inline void lib_cmsgpack_append(struct packer *out, const void *data, size_t len)
{
    if (len > out->capacity - out->len)
        lib_cmsgpack_grow(out, len);
    memcpy(out->data + out->len, data, len);
    out->len += len;
}

static inline void lib_cmsgpack_put_byte(struct packer *out, uint8_t byte)
{
    lib_cmsgpack_append(out, &byte, 1);
}

static void lib_cmsgpack_put(struct packer *out, uint8_t kind, uint64_t value, size_t bytes)
{
    uint64_t big = htobe64(value);
    lib_cmsgpack_put_byte(out, kind);
    lib_cmsgpack_append(out, (const char *)&big + sizeof(big) - bytes, bytes);
}

/* Writes a type and a length: in one byte if the length is below `few`, otherwise with a wider
 * type. */
static void lib_cmsgpack_put_length(
    struct packer *out, size_t len, size_t few, uint8_t fix, uint8_t kind8, uint8_t kind16)
{
    if (len < few)
        lib_cmsgpack_put_byte(out, (uint8_t)(fix | len));
    else if (kind8 && len <= UINT8_MAX)
        lib_cmsgpack_put(out, kind8, len, 1);
    else if (len <= UINT16_MAX)
        lib_cmsgpack_put(out, kind16, len, 2);
    else
        lib_cmsgpack_put(out, (uint8_t)(kind16 + 1), len, 4);
}

static void lib_cmsgpack_put_integer(struct packer *out, int64_t value)
{
    if (value >= -32 && value <= INT8_MAX)
        lib_cmsgpack_put_byte(out, (uint8_t)value);
    else if (value >= 0)
        lib_cmsgpack_put(out,
            value <= UINT8_MAX    ? 0xcc
            : value <= UINT16_MAX ? 0xcd
            : value <= UINT32_MAX ? 0xce
                                  : 0xcf,
            (uint64_t)value,
            value <= UINT8_MAX    ? 1
            : value <= UINT16_MAX ? 2
            : value <= UINT32_MAX ? 4
                                  : 8);
    else
        lib_cmsgpack_put(out,
            value >= INT8_MIN    ? 0xd0
            : value >= INT16_MIN ? 0xd1
            : value >= INT32_MIN ? 0xd2
                                 : 0xd3,
            (uint64_t)value,
            value >= INT8_MIN    ? 1
            : value >= INT16_MIN ? 2
            : value >= INT32_MIN ? 4
                                 : 8);
}

static void lib_cmsgpack_put_number(struct packer *out, double value)
{
    if (value >= -9223372036854775808.0 && value < 9223372036854775808.0 &&
        (double)(int64_t)value == value) {
        lib_cmsgpack_put_integer(out, (int64_t)value);
        return;
    }
    float single = (float)value;
    if (value == (double)single) {
        uint32_t bits;
        memcpy(&bits, &single, sizeof(bits));
        lib_cmsgpack_put(out, 0xca, bits, 4);
    } else {
        uint64_t bits;
        memcpy(&bits, &value, sizeof(bits));
        lib_cmsgpack_put(out, 0xcb, bits, 8);
    }
}

/* Whether the table on top of the stack has exactly the keys 1 to n. *pairs is the number of its
 * keys. */
static bool lib_cmsgpack_is_array(lua_State *L, size_t *pairs)
{
    bool array = true;
    double max = 0;
    *pairs = 0;
    vm_work(L, vm_table_steps(L));
    lua_pushnil(L);
    while (lua_next(L, -2)) {
        lua_pop(L, 1);
        double key = lua_type(L, -1) == LUA_TNUMBER ? lua_tonumber(L, -1) : 0;
        array = array && key > 0 && key == floor(key);
        if (array && key > max)
            max = key;
        ++*pairs;
    }
    return array && max == (double)*pairs;
}

static void lib_cmsgpack_put_string(struct packer *out, struct bytes text)
{
    lib_cmsgpack_put_length(out, text.len, 32, 0xa0, 0xd9, 0xda);
    lib_cmsgpack_append(out, text.data, text.len);
    vm_work(out->L, text.len / 16);
}

/* Writes the value on top of the stack, which is inside `depth` tables, and pops it. */
static void lib_cmsgpack_pack_value(struct packer *out, int depth);

static void lib_cmsgpack_pack_table(struct packer *out, int depth)
{
    lua_State *L = out->L;
    size_t pairs;
    if (lib_cmsgpack_is_array(L, &pairs)) {
        lib_cmsgpack_put_length(out, pairs, 16, 0x90, 0, 0xdc);
        for (size_t i = 1; i <= pairs; i++) {
            lua_rawgeti(L, -1, (int)i);
            lib_cmsgpack_pack_value(out, depth + 1);
        }
        return;
    }
    lib_cmsgpack_put_length(out, pairs, 16, 0x80, 0, 0xde);
    for (lua_pushnil(L); lua_next(L, -2);) {
        lua_pushvalue(L, -2);
        lib_cmsgpack_pack_value(out, depth + 1);
        lib_cmsgpack_pack_value(out, depth + 1);
    }
}

static void lib_cmsgpack_pack_value(struct packer *out, int depth)
{
    lua_State *L = out->L;
    int type = lua_type(L, -1);
    vm_work(L, 16);
    if (type == LUA_TSTRING)
        lib_cmsgpack_put_string(out, vm_text_at(L, -1));
    else if (type == LUA_TNUMBER)
        lib_cmsgpack_put_number(out, lua_tonumber(L, -1));
    else if (type == LUA_TBOOLEAN)
        lib_cmsgpack_put_byte(out, lua_toboolean(L, -1) ? 0xc3 : 0xc2);
    else if (type == LUA_TTABLE && depth < DEPTH_MAX)
        lib_cmsgpack_pack_table(out, depth);
    else
        lib_cmsgpack_put_byte(out, 0xc0);
    lua_pop(L, 1);
}

static int lib_cmsgpack_pack(lua_State *L)
{
    int count = lua_gettop(L);
    if (count == 0)
        return luaL_argerror(L, 0, "MessagePack pack needs input.");
    luaL_checkstack(L, count, "Too many arguments for MessagePack pack.");
    /* Each level has a key, a value and a copy of the key on the stack. */
    luaL_checkstack(L, 3 * DEPTH_MAX + 3, "in function mp_encode_lua_type");
    char first[4096];
    struct packer out = { .L = L, .data = first, .capacity = sizeof(first), .userdata = count + 1 };
    lua_pushnil(L);
    for (int i = 1; i <= count; i++) {
        lua_pushvalue(L, i);
        lib_cmsgpack_pack_value(&out, 0);
    }
    vm_push_string(L, (struct bytes){ out.data, out.len });
    return 1;
}

/* ---- Unpacking ---- */

struct cursor {
    const uint8_t *at;
    size_t left;
};

static void lib_cmsgpack_raise_missing(lua_State *L)
{
    luaL_error(L, "Missing bytes in input.");
}

/* Reads a big-endian number. */
static uint64_t lib_cmsgpack_get(lua_State *L, struct cursor *in, size_t bytes)
{
    if (in->left < bytes)
        lib_cmsgpack_raise_missing(L);
    uint64_t value = 0;
    for (size_t i = 0; i < bytes; i++)
        value = value << 8 | *in->at++;
    in->left -= bytes;
    return value;
}

static void lib_cmsgpack_get_string(lua_State *L, struct cursor *in, uint64_t len)
{
    if (in->left < len)
        lib_cmsgpack_raise_missing(L);
    vm_push_string(L, (struct bytes){ (const char *)in->at, (size_t)len });
    in->at += len;
    in->left -= (size_t)len;
}

static void lib_cmsgpack_unpack_value(lua_State *L, struct cursor *in);

static void lib_cmsgpack_get_array(lua_State *L, struct cursor *in, uint64_t count)
{
    lua_newtable(L);
    luaL_checkstack(L, 2, "in function mp_decode_to_lua_array");
    for (uint64_t i = 1; i <= count; i++) {
        lua_pushnumber(L, (lua_Number)i);
        lib_cmsgpack_unpack_value(L, in);
        lua_rawset(L, -3);
    }
}

static void lib_cmsgpack_get_map(lua_State *L, struct cursor *in, uint64_t count)
{
    lua_newtable(L);
    for (uint64_t i = 0; i < count; i++) {
        lib_cmsgpack_unpack_value(L, in);
        lib_cmsgpack_unpack_value(L, in);
        lua_settable(L, -3); /* raises an error for the keys nil and NaN */
    }
}

static void lib_cmsgpack_get_float(lua_State *L, struct cursor *in)
{
    uint32_t bits = (uint32_t)lib_cmsgpack_get(L, in, 4);
    float value;
    memcpy(&value, &bits, sizeof(value));
    lua_pushnumber(L, value);
}

static void lib_cmsgpack_get_double(lua_State *L, struct cursor *in)
{
    uint64_t bits = lib_cmsgpack_get(L, in, 8);
    double value;
    memcpy(&value, &bits, sizeof(value));
    lua_pushnumber(L, value);
}

static void lib_cmsgpack_get_kind(lua_State *L, struct cursor *in, uint8_t kind)
{
    switch (kind) {
    case 0xc0:
        lua_pushnil(L);
        break;
    case 0xc2:
    case 0xc3:
        lua_pushboolean(L, kind == 0xc3);
        break;
    case 0xca:
        lib_cmsgpack_get_float(L, in);
        break;
    case 0xcb:
        lib_cmsgpack_get_double(L, in);
        break;
    case 0xcc:
    case 0xcd:
    case 0xce:
    case 0xcf:
        lua_pushnumber(L, (lua_Number)lib_cmsgpack_get(L, in, (size_t)1 << (kind - 0xcc)));
        break;
    case 0xd0:
        lua_pushnumber(L, (int8_t)lib_cmsgpack_get(L, in, 1));
        break;
    case 0xd1:
        lua_pushnumber(L, (int16_t)lib_cmsgpack_get(L, in, 2));
        break;
    case 0xd2:
        lua_pushnumber(L, (int32_t)lib_cmsgpack_get(L, in, 4));
        break;
    case 0xd3:
        lua_pushnumber(L, (lua_Number)(int64_t)lib_cmsgpack_get(L, in, 8));
        break;
    case 0xd9:
    case 0xda:
    case 0xdb:
        lib_cmsgpack_get_string(L, in, lib_cmsgpack_get(L, in, (size_t)1 << (kind - 0xd9)));
        break;
    case 0xdc:
    case 0xdd:
        lib_cmsgpack_get_array(L, in, lib_cmsgpack_get(L, in, kind == 0xdc ? 2 : 4));
        break;
    case 0xde:
    case 0xdf:
        lib_cmsgpack_get_map(L, in, lib_cmsgpack_get(L, in, kind == 0xde ? 2 : 4));
        break;
    default:
        luaL_error(L, "Bad data format in input.");
    }
}

/* Nested values use the stack, so luaL_checkstack limits the depth of this recursion. */
static void lib_cmsgpack_unpack_value(lua_State *L, struct cursor *in)
{
    luaL_checkstack(
        L, 1, "too many return values at once; use unpack_one or unpack_limit instead.");
    vm_work(L, 8);
    uint8_t kind = (uint8_t)lib_cmsgpack_get(L, in, 1);
    if (kind < 0x80)
        lua_pushnumber(L, kind);
    else if (kind >= 0xe0)
        lua_pushnumber(L, (int8_t)kind);
    else if (kind < 0x90)
        lib_cmsgpack_get_map(L, in, kind & 15);
    else if (kind < 0xa0)
        lib_cmsgpack_get_array(L, in, kind & 15);
    else if (kind < 0xc0)
        lib_cmsgpack_get_string(L, in, kind & 31);
    else
        lib_cmsgpack_get_kind(L, in, kind);
}

/* Unpacks at most `limit` values (0: all) from the offset on. With a limit, the first result is the
 * offset after the last value, or -1 at the end of the input. */
static int lib_cmsgpack_unpack_from(lua_State *L, int limit, int offset)
{
    size_t len;
    const char *data = luaL_checklstring(L, 1, &len);
    if (offset < 0 || limit < 0)
        return luaL_error(
            L, "Invalid request to unpack with offset of %d and limit of %d.", offset, (int)len);
    if ((size_t)offset > len)
        return luaL_error(L, "Start offset %d greater than input length %d.", offset, (int)len);
    bool all = limit == 0;
    struct cursor in = { (const uint8_t *)data + offset, len - (size_t)offset };
    int count = 0;
    for (; in.left > 0 && (all || count < limit); count++)
        lib_cmsgpack_unpack_value(L, &in);
    if (!all) {
        luaL_checkstack(L, 1, "in function mp_unpack_full");
        lua_pushnumber(L, in.left == 0 ? -1 : (lua_Number)(len - in.left));
        lua_insert(L, -1 - count);
        count++;
    }
    return count;
}

static int lib_cmsgpack_unpack(lua_State *L)
{
    return lib_cmsgpack_unpack_from(L, 0, 0);
}

static int lib_cmsgpack_unpack_one(lua_State *L)
{
    int offset = luaL_optint(L, 2, 0);
    lua_settop(L, 1);
    return lib_cmsgpack_unpack_from(L, 1, offset);
}

static int lib_cmsgpack_unpack_limit(lua_State *L)
{
    int limit = luaL_checkint(L, 2);
    int offset = luaL_optint(L, 3, 0);
    lua_settop(L, 1);
    return lib_cmsgpack_unpack_from(L, limit, offset);
}

static const luaL_Reg functions[] = { { "pack", lib_cmsgpack_pack },
    { "unpack", lib_cmsgpack_unpack }, { "unpack_one", lib_cmsgpack_unpack_one },
    { "unpack_limit", lib_cmsgpack_unpack_limit }, { NULL, NULL } };

int lib_cmsgpack_open(lua_State *L)
{
    lua_newtable(L);
    luaL_register(L, NULL, functions);
    lua_pushliteral(L, "cmsgpack");
    lua_setfield(L, -2, "_NAME");
    lua_pushliteral(L, "lua-cmsgpack 0.4.0");
    lua_setfield(L, -2, "_VERSION");
    lua_pushliteral(L, "Copyright (C) 2012, Salvatore Sanfilippo");
    lua_setfield(L, -2, "_COPYRIGHT");
    lua_pushliteral(L, "MessagePack C implementation for Lua");
    lua_setfield(L, -2, "_DESCRIPTION");
    return 1;
}
