/* The functions of Lua's `string` that can take long, with the results of Lua's own. Those that use
 * patterns are made with pattern.h; the others count their work. */
#include "server/script/lib.h"

#include "server/script/pattern.h"
#include "server/script/vm.h"
#include <ctype.h>
#include <lua5.1/lauxlib.h>
#include <stdckdint.h>
#include <string.h>

/* Whether the pattern has no special characters. */
static bool lib_string_is_plain(const char *pattern)
{
    return strpbrk(pattern, "^$*+?.([%-") == NULL;
}

/* The third argument of find and match, as an offset from 0 to len. */
static size_t lib_string_start(lua_State *L, size_t len)
{
    ptrdiff_t start = luaL_optinteger(L, 3, 1);
    if (start < 0)
        start += (ptrdiff_t)len + 1;
    if (start <= 1)
        return 0;
    return (size_t)start - 1 > len ? len : (size_t)start - 1;
}

/* Like memmem, which prepares tables that cost more than a short search. */
static const char *lib_string_find_plain(
    const char *text, size_t len, const char *what, size_t what_len)
{
    enum { SHORT = 16 };
    if (what_len == 0 || what_len > SHORT || what_len > len)
        return memmem(text, len, what, what_len);
    const char *end = text + (len - what_len) + 1;
    while ((text = memchr(text, what[0], (size_t)(end - text)))) {
        if (memcmp(text, what, what_len) == 0)
            return text;
        text++;
    }
    return NULL;
}

static int lib_string_search(lua_State *L, bool find)
{
    size_t len, pattern_len;
    const char *text = luaL_checklstring(L, 1, &len);
    const char *pattern = luaL_checklstring(L, 2, &pattern_len);
    const char *from = text + lib_string_start(L, len), *end = text + len;
    if (find && (lua_toboolean(L, 4) || lib_string_is_plain(pattern))) {
        const char *found = lib_string_find_plain(from, (size_t)(end - from), pattern, pattern_len);
        size_t steps = (size_t)((found ? found : end) - from) / 16;
        if (steps > 100) /* shorter ones are counted as Lua code */
            vm_work(L, steps);
        if (!found) {
            lua_pushnil(L);
            return 1;
        }
        lua_pushinteger(L, found - text + 1);
        lua_pushinteger(L, found - text + (ptrdiff_t)pattern_len);
        return 2;
    }
    bool anchored = *pattern == '^';
    pattern += anchored;
    struct pattern_search search;
    pattern_begin(&search, L, text, len, pattern);
    do {
        const char *to = pattern_match(&search, from, pattern);
        if (to && find) {
            lua_pushinteger(L, from - text + 1);
            lua_pushinteger(L, to - text);
            return 2 + pattern_push_captures(&search, NULL, NULL);
        }
        if (to)
            return pattern_push_captures(&search, from, to);
    } while (from++ < end && !anchored);
    lua_pushnil(L);
    return 1;
}

static int lib_string_find(lua_State *L)
{
    return lib_string_search(L, true);
}

static int lib_string_match(lua_State *L)
{
    return lib_string_search(L, false);
}

/* ---- gmatch: the upvalues are the text, the pattern and the offset of the next search ---- */

static int lib_string_next_match(lua_State *L)
{
    size_t len;
    const char *text = lua_tolstring(L, lua_upvalueindex(1), &len);
    const char *pattern = lua_tostring(L, lua_upvalueindex(2));
    struct pattern_search search;
    pattern_begin(&search, L, text, len, pattern);
    for (size_t at = (size_t)lua_tointeger(L, lua_upvalueindex(3)); at <= len; at++) {
        const char *from = text + at, *to = pattern_match(&search, from, pattern);
        if (to) {
            lua_pushinteger(L, to - text + (to == from)); /* an empty match moves on, too */
            lua_replace(L, lua_upvalueindex(3));
            return pattern_push_captures(&search, from, to);
        }
    }
    return 0;
}

static int lib_string_gmatch(lua_State *L)
{
    luaL_checkstring(L, 1);
    luaL_checkstring(L, 2);
    lua_settop(L, 2);
    lua_pushinteger(L, 0);
    lua_pushcclosure(L, lib_string_next_match, 3);
    return 1;
}

/* ---- gsub ---- */

/* Adds the replacement text, in which %0 to %9 stand for captures. */
static void lib_string_add_text(
    struct pattern_search *search, luaL_Buffer *out, const char *from, const char *to)
{
    size_t len;
    const char *text = lua_tolstring(search->L, 3, &len), *end = text + len;
    while (text < end) {
        const char *escape = memchr(text, '%', (size_t)(end - text));
        luaL_addlstring(out, text, (size_t)((escape ? escape : end) - text));
        if (!escape)
            return;
        char what = escape[1]; /* 0 at the end of the text: it is added as well */
        if (!isdigit((unsigned char)what)) {
            luaL_addchar(out, what);
        } else if (what == '0') {
            luaL_addlstring(out, from, (size_t)(to - from));
        } else {
            pattern_push_capture(search, what - '1', from, to);
            luaL_addvalue(out);
        }
        text = escape + 2;
    }
}

/* Adds the replacement for the match: a text, or the result of a function or a table. */
static void lib_string_add_replacement(
    struct pattern_search *search, luaL_Buffer *out, const char *from, const char *to)
{
    lua_State *L = search->L;
    switch (lua_type(L, 3)) {
    case LUA_TFUNCTION:
        lua_pushvalue(L, 3);
        lua_call(L, pattern_push_captures(search, from, to), 1);
        break;
    case LUA_TTABLE:
        pattern_push_capture(search, 0, from, to);
        lua_gettable(L, 3);
        break;
    default:
        lib_string_add_text(search, out, from, to);
        return;
    }
    if (!lua_toboolean(L, -1)) {
        lua_pop(L, 1);
        lua_pushlstring(L, from, (size_t)(to - from));
    } else if (!lua_isstring(L, -1)) {
        luaL_error(L, "invalid replacement value (a %s)", luaL_typename(L, -1));
    }
    luaL_addvalue(out);
}

static int lib_string_gsub(lua_State *L)
{
    size_t len;
    const char *from = luaL_checklstring(L, 1, &len), *end = from + len;
    const char *pattern = luaL_checkstring(L, 2);
    int kind = lua_type(L, 3), max = luaL_optint(L, 4, (int)(len + 1)), count = 0;
    luaL_argcheck(L,
        kind == LUA_TNUMBER || kind == LUA_TSTRING || kind == LUA_TFUNCTION || kind == LUA_TTABLE,
        3, "string/function/table expected");
    bool anchored = *pattern == '^';
    pattern += anchored;
    struct pattern_search search;
    luaL_Buffer out;
    pattern_begin(&search, L, from, len, pattern);
    luaL_buffinit(L, &out);
    while (count < max) {
        const char *to = pattern_match(&search, from, pattern);
        if (to) {
            count++;
            lib_string_add_replacement(&search, &out, from, to);
        }
        if (to && to > from)
            from = to;
        else if (from < end)
            luaL_addchar(&out, *from++);
        else
            break;
        if (anchored)
            break;
    }
    luaL_addlstring(&out, from, (size_t)(end - from));
    luaL_pushresult(&out);
    lua_pushinteger(L, count);
    return 2;
}

/* ---- Functions that make a text of known length, piece by piece ---- */

enum { FEW = 256, PIECE = 256 * 1024 };

/* Counts the bytes from `at` on as work, and returns the end of the next piece. */
static size_t lib_string_next_piece(lua_State *L, size_t at, size_t len)
{
    size_t end = len - at > PIECE ? at + PIECE : len;
    if (len > FEW)
        vm_work(L, (end - at) / 4);
    return end;
}

static int lib_string_rep(lua_State *L)
{
    size_t len, all = 0;
    const char *text = luaL_checklstring(L, 1, &len);
    int count = luaL_checkint(L, 2);
    if (count > 0 && ckd_mul(&all, len, (size_t)count))
        return luaL_error(L, "resulting string too large");
    char few[FEW], *out = all > FEW ? lua_newuserdata(L, all) : few;
    if (all > 0)
        memcpy(out, text, len);
    for (size_t at = len; at < all;) { /* copies what is already there */
        size_t end = lib_string_next_piece(L, at, all), from = at % len;
        size_t more = end - at < at - from ? end - at : at - from;
        memcpy(out + at, out + from, more);
        at += more;
    }
    lua_pushlstring(L, out, all);
    return 1;
}

static int lib_string_convert(lua_State *L, int (*convert)(int c))
{
    size_t len;
    const char *text = luaL_checklstring(L, 1, &len);
    char few[FEW], *out = len > FEW ? lua_newuserdata(L, len) : few;
    for (size_t at = 0; at < len;)
        for (size_t end = lib_string_next_piece(L, at, len); at < end; at++)
            out[at] = (char)convert((unsigned char)text[at]);
    lua_pushlstring(L, out, len);
    return 1;
}

static int lib_string_upper(lua_State *L)
{
    return lib_string_convert(L, toupper);
}

static int lib_string_lower(lua_State *L)
{
    return lib_string_convert(L, tolower);
}

/* ---- format ---- */

/* What %q makes of a character, as in Lua 5.1. */
static struct bytes lib_string_quoted(const char *c)
{
    switch (*c) {
    case '"':
        return BYTES("\\\"");
    case '\\':
        return BYTES("\\\\");
    case '\n':
        return BYTES("\\\n");
    case '\r':
        return BYTES("\\r");
    case '\0':
        return BYTES("\\000");
    default:
        return (struct bytes){ c, 1 };
    }
}

/* Writes the quoted text to `out`, or only counts its bytes if that is NULL. */
static size_t lib_string_write_quoted(lua_State *L, const char *text, size_t len, char *out)
{
    size_t all = 1;
    if (out)
        out[0] = '"';
    for (size_t at = 0; at < len;) {
        for (size_t end = lib_string_next_piece(L, at, len); at < end; at++) {
            struct bytes quoted = lib_string_quoted(text + at);
            if (out)
                memcpy(out + all, quoted.data, quoted.len);
            all += quoted.len;
        }
    }
    if (out)
        out[all] = '"';
    return all + 1;
}

static void lib_string_quote_argument(lua_State *L, int index)
{
    size_t len;
    const char *text = lua_tolstring(L, index, &len);
    size_t all = lib_string_write_quoted(L, text, len, NULL);
    char *out = lua_newuserdata(L, all);
    lib_string_write_quoted(L, text, len, out);
    lua_pushlstring(L, out, all);
    lua_replace(L, index);
    lua_pop(L, 1);
}

/* Quotes the long arguments of %q, and makes it %s for them. */
static void lib_string_quote_long(lua_State *L, size_t longest)
{
    size_t len, copied = 0;
    const char *format = luaL_checklstring(L, 1, &len), *end = format + len;
    char *copy = lua_newuserdata(L, len + 1);
    lua_insert(L, 2); /* so that it stays while the arguments move by one */
    for (int argument = 2; format < end; format++) {
        copy[copied++] = *format;
        if (*format != '%' || format + 1 == end)
            continue;
        size_t options = strspn(format + 1, "-+ #0123456789.");
        char what = format[1 + options];
        argument += what != '%';
        if (what == 'q' && vm_text_at(L, argument).len > longest) {
            lib_string_quote_argument(L, argument);
            copy[copied++] = 's';
        } else {
            memcpy(copy + copied, format + 1, options + 1);
            copied += options + 1;
        }
        format += options + 1;
    }
    lua_pushlstring(L, copy, copied);
    lua_replace(L, 1);
    lua_remove(L, 2);
}

/* Lua's own function, which is the upvalue, takes long only to quote long texts. */
static int lib_string_format(lua_State *L)
{
    enum { LONG = 64 * 1024 };
    bool is_long = false;
    for (int i = lua_gettop(L); i > 1 && !is_long; i--)
        is_long = lua_type(L, i) == LUA_TSTRING && lua_objlen(L, i) > LONG;
    if (is_long)
        lib_string_quote_long(L, LONG);
    return lua_tocfunction(L, lua_upvalueindex(1))(L);
}

static const luaL_Reg functions[] = { { "find", lib_string_find }, { "match", lib_string_match },
    { "gmatch", lib_string_gmatch }, { "gfind", lib_string_gmatch }, { "gsub", lib_string_gsub },
    { "rep", lib_string_rep }, { "upper", lib_string_upper }, { "lower", lib_string_lower },
    { NULL, NULL } };

void lib_string_register(lua_State *L)
{
    luaL_register(L, NULL, functions);
    lua_getfield(L, -1, "format");
    lua_pushcclosure(L, lib_string_format, 1);
    lua_setfield(L, -2, "format");
}
