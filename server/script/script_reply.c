/* The conversions are those of Redis. In RESP2 false and null are the same, and numbers become
 * integers. Types that only RESP3 has are tables with one field that names the type, for example
 * {double = 1.5}. */
#include "server/script/script_reply.h"

#include "common/number.h"
#include "server/script/vm.h"
#include <lua5.1/lauxlib.h>
#include <stdlib.h>

/* ---- From a reply ---- */

/* A position in a reply: in its bytes, and in the list of blobs that belong between them. */
struct reply_position {
    const struct reply *reply;
    size_t at, blob;
};

static void script_reply_push_value(lua_State *L, struct reply_position *position);

/* Returns the rest of the line and moves to the next one. */
static struct bytes script_reply_take_line(struct reply_position *position)
{
    const struct buffer *bytes = &position->reply->bytes;
    const char *from = bytes->data + position->at;
    const char *end = memchr(from, '\r', bytes->len - position->at);
    position->at = (size_t)(end - bytes->data) + 2;
    return (struct bytes){ from, (size_t)(end - from) };
}

static int64_t script_reply_take_number(struct reply_position *position)
{
    int64_t number = 0;
    number_parse(script_reply_take_line(position), &number);
    return number;
}

/* Returns the content of a bulk string, which is in the bytes or in a blob. */
static struct bytes script_reply_take_bulk(struct reply_position *position, size_t len)
{
    const struct reply *reply = position->reply;
    if (position->blob < reply->blob_count && reply->blobs[position->blob].at == position->at) {
        struct bytes content = blob_bytes(reply->blobs[position->blob++].blob);
        position->at += 2;
        return content;
    }
    struct bytes content = { reply->bytes.data + position->at, len };
    position->at += len + 2;
    return content;
}

static void script_reply_push_bulk(lua_State *L, struct reply_position *position)
{
    int64_t len = script_reply_take_number(position);
    if (len < 0) {
        lua_pushboolean(L, 0);
        return;
    }
    struct bytes content = script_reply_take_bulk(position, (size_t)len);
    vm_push_string(L, content);
    vm_work(L, content.len / 16); /* a string that Lua already has is compared, not allocated */
}

static void script_reply_push_array(lua_State *L, struct reply_position *position)
{
    int64_t count = script_reply_take_number(position);
    if (count < 0) {
        lua_pushboolean(L, 0);
        return;
    }
    lua_newtable(L); /* not preallocated: that would change the length (#) of tables with nils */
    for (int64_t i = 1; i <= count; i++) {
        script_reply_push_value(L, position);
        lua_rawseti(L, -2, (int)i);
    }
}

static void script_reply_push_map(lua_State *L, struct reply_position *position)
{
    int64_t count = script_reply_take_number(position);
    lua_createtable(L, 0, 1);
    lua_createtable(L, 0, (int)count);
    for (int64_t i = 0; i < count; i++) {
        script_reply_push_value(L, position);
        script_reply_push_value(L, position);
        lua_rawset(L, -3);
    }
    lua_setfield(L, -2, "map");
}

static void script_reply_push_set(lua_State *L, struct reply_position *position)
{
    int64_t count = script_reply_take_number(position);
    lua_createtable(L, 0, 1);
    lua_createtable(L, 0, (int)count);
    for (int64_t i = 0; i < count; i++) {
        script_reply_push_value(L, position);
        lua_pushboolean(L, 1);
        lua_rawset(L, -3);
    }
    lua_setfield(L, -2, "set");
}

static void script_reply_push_text_field(lua_State *L, const char *name, struct bytes text)
{
    lua_createtable(L, 0, 1);
    vm_push_string(L, text);
    lua_setfield(L, -2, name);
}

static void script_reply_push_double(lua_State *L, struct reply_position *position)
{
    double value = 0;
    number_parse_double(script_reply_take_line(position), &value);
    lua_createtable(L, 0, 1);
    lua_pushnumber(L, value);
    lua_setfield(L, -2, "double");
}

static void script_reply_push_verbatim(lua_State *L, struct reply_position *position)
{
    enum { KIND = 3, BEFORE = KIND + 1 };
    size_t len = (size_t)script_reply_take_number(position);
    struct bytes content = script_reply_take_bulk(position, len);
    lua_createtable(L, 0, 1);
    lua_createtable(L, 0, 2);
    vm_push_string(L, (struct bytes){ content.data + BEFORE, content.len - BEFORE });
    lua_setfield(L, -2, "string");
    lua_pushlstring(L, content.data, KIND);
    lua_setfield(L, -2, "format");
    lua_setfield(L, -2, "verbatim_string");
}

static void script_reply_push_value(lua_State *L, struct reply_position *position)
{
    luaL_checkstack(L, 6, "reply of a command");
    char kind = position->reply->bytes.data[position->at++];
    switch (kind) {
    case '+':
        script_reply_push_text_field(L, "ok", script_reply_take_line(position));
        break;
    case '-': {
        struct bytes line = script_reply_take_line(position);
        script_reply_push_error(L, (struct bytes){ line.data - 1, line.len + 1 }, true);
        break;
    }
    case ':':
        lua_pushnumber(L, (lua_Number)script_reply_take_number(position));
        break;
    case '$':
        script_reply_push_bulk(L, position);
        break;
    case '*':
    case '>':
        script_reply_push_array(L, position);
        break;
    case '%':
        script_reply_push_map(L, position);
        break;
    case '|': /* attributes are not passed on */
        script_reply_push_map(L, position);
        lua_pop(L, 1);
        script_reply_push_value(L, position);
        break;
    case '~':
        script_reply_push_set(L, position);
        break;
    case ',':
        script_reply_push_double(L, position);
        break;
    case '#':
        lua_pushboolean(L, script_reply_take_line(position).data[0] == 't');
        break;
    case '(':
        script_reply_push_text_field(L, "big_number", script_reply_take_line(position));
        break;
    case '=':
        script_reply_push_verbatim(L, position);
        break;
    default: /* '_' */
        script_reply_take_line(position);
        lua_pushnil(L);
    }
}

void script_reply_push(lua_State *L, const struct reply *reply)
{
    struct reply_position position = { .reply = reply };
    if (reply->bytes.len == 0)
        lua_pushnil(L);
    else
        script_reply_push_value(L, &position);
}

void script_reply_clear(struct reply *reply)
{
    enum { KEEP = 64 * 1024 };
    if (reply->bytes.capacity > KEEP)
        reply_free(reply);
    else
        reply_cut(reply, 0);
}

void script_reply_push_error(lua_State *L, struct bytes text, bool counted)
{
    bool coded = text.len > 0 && text.data[0] == '-';
    if (coded) {
        text.data++;
        text.len--;
        coded = text.len > 0 && memchr(text.data, ' ', text.len);
    }
    lua_createtable(L, 0, 4);
    lua_pushstring(L, coded ? "" : "ERR ");
    lua_pushlstring(L, text.data, text.len);
    lua_concat(L, 2);
    lua_setfield(L, -2, "err");
    if (counted) {
        lua_pushboolean(L, 1);
        lua_setfield(L, -2, "ignore_error_stats_update");
    }
}

/* ---- To a reply ---- */

/* A few nested tables that contain each other many times can make an endless reply. */
enum { SCRIPT_REPLY_MAX = 512 * 1024 * 1024 };

struct target {
    struct reply *reply;
    int protocol; /* of the script: see redis.setresp */
    bool counted;
    size_t start;        /* length of the reply before the value */
    unsigned steps;      /* values so far */
    const char *refusal; /* why the reply was abandoned, or NULL */
};

/* Whether another value may be appended: the reply isn't too large and the script not killed. Of a
 * reply that is discarded, only the first value is needed: it can be an error, which is counted. */
static bool script_reply_may_grow(lua_State *L, struct target *target)
{
    if (target->refusal || (target->reply->muted && target->steps > 0))
        return false;
    if (target->reply->bytes.len - target->start > SCRIPT_REPLY_MAX)
        target->refusal = "The reply of the script is larger than 512 MB";
    else if (++target->steps % 4096 == 0 || vm_of(L)->work >= VM_WORK_STEPS)
        target->refusal = vm_find_end(L);
    return !target->refusal;
}

static void script_reply_append_value(lua_State *L, struct target *target);

/* Pushes a field of the table on top of the stack. If it does not have this type, pushes nothing
 * and returns false. */
static bool script_reply_push_field(lua_State *L, const char *name, int type)
{
    lua_pushstring(L, name);
    lua_rawget(L, -2);
    if (lua_type(L, -1) == type)
        return true;
    lua_pop(L, 1);
    return false;
}

/* Copies a text with its line ends replaced by spaces, because it becomes one line of the reply. */
static struct buffer script_reply_copy_line(struct bytes text)
{
    struct buffer line = {};
    buffer_append(&line, text.data, text.len);
    for (size_t i = 0; i < line.len; i++)
        if (line.data[i] == '\r' || line.data[i] == '\n')
            line.data[i] = ' ';
    buffer_terminate(&line);
    return line;
}

static void script_reply_append_error(lua_State *L, struct target *target)
{
    struct bytes text = vm_text_at(L, -1);
    struct buffer line = script_reply_copy_line(text);
    reply_error_line(target->reply, buffer_bytes(&line));
    buffer_free(&line);
    lua_pop(L, 1);
    lua_pushliteral(L, "ignore_error_stats_update");
    lua_rawget(L, -2);
    target->counted = lua_toboolean(L, -1);
}

static void script_reply_append_status(lua_State *L, struct target *target)
{
    struct buffer line = script_reply_copy_line(vm_text_at(L, -1));
    reply_raw(target->reply, BYTES("+"));
    reply_raw(target->reply, buffer_bytes(&line));
    reply_raw(target->reply, BYTES("\r\n"));
    buffer_free(&line);
}

static void script_reply_append_double(lua_State *L, struct target *target)
{
    reply_double(target->reply, lua_tonumber(L, -1));
}

/* Appends the keys of a table, and also their values if `values` is set. */
static void script_reply_append_pairs(lua_State *L, struct target *target, bool values)
{
    lua_pushnil(L);
    while (!target->refusal && lua_next(L, -2)) {
        lua_pushvalue(L, -2);
        script_reply_append_value(L, target);
        if (values)
            script_reply_append_value(L, target);
        else
            lua_pop(L, 1);
    }
}

static size_t script_reply_count_pairs(lua_State *L)
{
    size_t count = 0;
    vm_of(L)->work += vm_table_steps(L); /* see script_reply_may_grow */
    for (lua_pushnil(L); lua_next(L, -2); count++)
        lua_pop(L, 1);
    vm_of(L)->work += count;
    return count;
}

static void script_reply_append_map(lua_State *L, struct target *target)
{
    reply_map(target->reply, script_reply_count_pairs(L));
    script_reply_append_pairs(L, target, true);
}

static void script_reply_append_set(lua_State *L, struct target *target)
{
    reply_set(target->reply, script_reply_count_pairs(L));
    script_reply_append_pairs(L, target, false);
}

static void script_reply_append_big_number(lua_State *L, struct target *target)
{
    struct buffer line = script_reply_copy_line(vm_text_at(L, -1));
    if (target->reply->protocol == 2) {
        reply_bulk(target->reply, buffer_bytes(&line));
    } else {
        reply_raw(target->reply, BYTES("("));
        reply_raw(target->reply, buffer_bytes(&line));
        reply_raw(target->reply, BYTES("\r\n"));
    }
    buffer_free(&line);
}

static bool script_reply_append_verbatim(lua_State *L, struct target *target)
{
    if (!script_reply_push_field(L, "format", LUA_TSTRING))
        return false;
    char kind[4] = "   ";
    struct bytes format = vm_text_at(L, -1);
    memcpy(kind, format.data, format.len < 3 ? format.len : 3);
    lua_pop(L, 1);
    if (!script_reply_push_field(L, "string", LUA_TSTRING))
        return false;
    reply_verbatim(target->reply, kind, vm_text_at(L, -1));
    return true;
}

/* The length of the array on top of the stack, which ends before its first nil. */
static int script_reply_count_items(lua_State *L)
{
    for (int count = 0;; count++) {
        lua_rawgeti(L, -1, count + 1);
        bool ends = lua_isnil(L, -1);
        lua_pop(L, 1);
        if (ends)
            return count;
    }
}

static void script_reply_append_array(lua_State *L, struct target *target)
{
    int count = script_reply_count_items(L);
    vm_of(L)->work += (size_t)count;
    reply_array(target->reply, (size_t)count);
    for (int i = 1; i <= count && !target->refusal; i++) {
        lua_rawgeti(L, -1, i);
        script_reply_append_value(L, target);
    }
}

/* Appends a table. The first of these fields that it has says which type it stands for; otherwise
 * it is an array. */
static void script_reply_append_table(lua_State *L, struct target *target)
{
    static const struct {
        const char *field;
        int type;
        void (*append)(lua_State *L, struct target *target);
    } forms[] = { { "err", LUA_TSTRING, script_reply_append_error },
        { "ok", LUA_TSTRING, script_reply_append_status },
        { "double", LUA_TNUMBER, script_reply_append_double },
        { "map", LUA_TTABLE, script_reply_append_map },
        { "set", LUA_TTABLE, script_reply_append_set },
        { "big_number", LUA_TSTRING, script_reply_append_big_number } };
    for (size_t i = 0; i < sizeof(forms) / sizeof(forms[0]); i++) {
        if (script_reply_push_field(L, forms[i].field, forms[i].type)) {
            forms[i].append(L, target);
            return;
        }
    }
    int top = lua_gettop(L);
    if (script_reply_push_field(L, "verbatim_string", LUA_TTABLE)) {
        if (script_reply_append_verbatim(L, target))
            return;
        lua_settop(L, top);
    }
    script_reply_append_array(L, target);
}

/* Converts as the x86 instruction does: values out of range become INT64_MIN. */
static int64_t script_reply_to_integer(double number)
{
    bool fits = number >= -9223372036854775808.0 && number < 9223372036854775808.0;
    return fits ? (int64_t)number : INT64_MIN;
}

/* Appends the value on top of the stack and pops it. */
static void script_reply_append_value(lua_State *L, struct target *target)
{
    struct reply *reply = target->reply;
    int top = lua_gettop(L);
    size_t before = reply->bytes.len;
    if (!script_reply_may_grow(L, target)) {
        lua_pop(L, 1);
        return;
    }
    if (!lua_checkstack(L, 4)) {
        reply_error(reply, "reached lua stack limit");
        lua_pop(L, 1);
        return;
    }
    switch (lua_type(L, -1)) {
    case LUA_TSTRING:
        reply_bulk(reply, vm_text_at(L, -1));
        break;
    case LUA_TNUMBER:
        reply_integer(reply, script_reply_to_integer(lua_tonumber(L, -1)));
        break;
    case LUA_TBOOLEAN:
        if (target->protocol == 3)
            reply_bool(reply, lua_toboolean(L, -1));
        else if (lua_toboolean(L, -1))
            reply_integer(reply, 1);
        else
            reply_null(reply);
        break;
    case LUA_TTABLE:
        script_reply_append_table(L, target);
        break;
    default:
        reply_null(reply);
    }
    if (reply->bytes.len > before)
        vm_of(L)->work += (reply->bytes.len - before) / 16;
    lua_settop(L, top - 1);
}

void script_reply_append(lua_State *L, struct reply *reply, int script_protocol, bool *counted)
{
    struct target target = { reply, script_protocol, .start = reply->bytes.len };
    script_reply_append_value(L, &target);
    if (target.refusal) {
        reply_cut(reply, target.start);
        reply_error(reply, "%s", target.refusal);
    }
    *counted = target.counted;
}
