/* The functions of Lua's `table`, and `unpack`, with the results of Lua's own. The originals don't
 * check the range of unpack, and block their thread on a large table. These versions count their
 * work. */
#include "server/script/lib.h"

#include "server/script/sandbox.h"
#include "server/script/vm.h"
#include <limits.h>

/* ---- Single elements ---- */

/* Fills t[gap] with its neighbour in the direction of `step` (+1 or -1), and so on, until the gap is
 * at t[last]. */
static void lib_table_shift(lua_State *L, int gap, int last, int step)
{
    enum { BATCH = 64 };
    for (unsigned moved = 1; gap != last; gap += step, moved++) {
        lua_rawgeti(L, 1, gap + step);
        lua_rawseti(L, 1, gap);
        if (moved % BATCH == 0)
            vm_work(L, 8 * BATCH);
    }
}

static int lib_table_insert(lua_State *L)
{
    luaL_checktype(L, 1, LUA_TTABLE);
    int end = (int)lua_objlen(L, 1) + 1, at = end;
    if (lua_gettop(L) == 3)
        at = luaL_checkint(L, 2);
    else if (lua_gettop(L) != 2)
        return luaL_error(L, "wrong number of arguments to 'insert'");
    sandbox_refuse_readonly(L, 1);
    if (at < end)
        lib_table_shift(L, end, at, -1);
    lua_rawseti(L, 1, at);
    return 0;
}

static int lib_table_remove(lua_State *L)
{
    luaL_checktype(L, 1, LUA_TTABLE);
    int end = (int)lua_objlen(L, 1);
    int at = luaL_optint(L, 2, end);
    if (at < 1 || at > end)
        return 0;
    lua_rawgeti(L, 1, at);
    lib_table_shift(L, at, end, 1);
    lua_pushnil(L);
    lua_rawseti(L, 1, end);
    return 1;
}

/* ---- Whole tables ---- */

static int lib_table_unpack(lua_State *L)
{
    luaL_checktype(L, 1, LUA_TTABLE);
    int64_t first = luaL_optint(L, 2, 1);
    int64_t last = lua_isnoneornil(L, 3) ? (int64_t)lua_objlen(L, 1) : luaL_checkint(L, 3);
    int64_t count = last - first + 1;
    if (count <= 0)
        return 0;
    if (count >= INT_MAX || !lua_checkstack(L, (int)count))
        return luaL_error(L, "too many results to unpack");
    for (int64_t i = first; i <= last; i++)
        lua_rawgeti(L, 1, (int)i);
    return (int)count;
}

static int lib_table_concat(lua_State *L)
{
    size_t separator_len;
    const char *separator = luaL_optlstring(L, 2, "", &separator_len);
    luaL_checktype(L, 1, LUA_TTABLE);
    int64_t first = luaL_optint(L, 3, 1);
    int64_t last = lua_isnoneornil(L, 4) ? (int64_t)lua_objlen(L, 1) : luaL_checkint(L, 4);
    luaL_Buffer out;
    luaL_buffinit(L, &out);
    for (int64_t i = first; i <= last; i++) {
        if (i > first)
            luaL_addlstring(&out, separator, separator_len);
        lua_rawgeti(L, 1, (int)i);
        if (!lua_isstring(L, -1))
            luaL_error(L, "invalid value (%s) at index %d in table for 'concat'",
                luaL_typename(L, -1), (int)i);
        /* lua_objlen would convert a number to a string without running the collector. */
        vm_work(L, 8 + (vm_text_at(L, -1).len + separator_len) / 4);
        luaL_addvalue(&out);
    }
    luaL_pushresult(&out);
    return 1;
}

static int lib_table_maxn(lua_State *L)
{
    lua_Number max = 0;
    luaL_checktype(L, 1, LUA_TTABLE);
    lua_settop(L, 1);
    vm_work(L, vm_table_steps(L));
    lua_pushnil(L);
    while (lua_next(L, 1)) {
        vm_work(L, 4);
        lua_pop(L, 1);
        if (lua_type(L, -1) == LUA_TNUMBER && lua_tonumber(L, -1) > max)
            max = lua_tonumber(L, -1);
    }
    lua_pushnumber(L, max);
    return 1;
}

static int lib_table_foreach(lua_State *L)
{
    luaL_checktype(L, 1, LUA_TTABLE);
    luaL_checktype(L, 2, LUA_TFUNCTION);
    lua_settop(L, 2);
    sandbox_open_readonly(L, 1);
    vm_work(L, vm_table_steps(L));
    lua_pushnil(L);
    while (lua_next(L, 1)) {
        vm_work(L, 8);
        lua_pushvalue(L, 2);
        lua_pushvalue(L, -3);
        lua_pushvalue(L, -3);
        lua_call(L, 2, 1);
        if (!lua_isnil(L, -1))
            return 1;
        lua_pop(L, 2);
    }
    return 0;
}

static int lib_table_foreachi(lua_State *L)
{
    luaL_checktype(L, 1, LUA_TTABLE);
    luaL_checktype(L, 2, LUA_TFUNCTION);
    int end = (int)lua_objlen(L, 1);
    for (int64_t i = 1; i <= end; i++) {
        vm_work(L, 8);
        lua_pushvalue(L, 2);
        lua_pushinteger(L, i);
        lua_rawgeti(L, 1, (int)i);
        lua_call(L, 2, 1);
        if (!lua_isnil(L, -1))
            return 1;
        lua_pop(L, 1);
    }
    return 0;
}

/* ---- sort: quicksort with the median of three, which compares the same pairs as Lua's, so that a
 * function that contradicts itself gives the same order or error, too ---- */

/* Whether the value at index a of the stack is less than the one at b. Both are negative.
 * by_function: the order function is at index 2. */
static inline bool lib_table_is_less(lua_State *L, bool by_function, int a, int b, size_t work)
{
    if (work > 0)
        vm_work(L, work);
    if (!by_function)
        return lua_lessthan(L, a, b);
    lua_pushvalue(L, 2);
    lua_pushvalue(L, a - 1);
    lua_pushvalue(L, b - 2);
    lua_call(L, 2, 1);
    bool less = lua_toboolean(L, -1);
    lua_pop(L, 1);
    return less;
}

/* The steps of one comparison with the value on top of the stack. 0: it is so quick that the steps
 * of its range cover it, or it runs Lua code, which the hook interrupts. */
static size_t lib_table_comparison_steps(lua_State *L, bool by_function)
{
    enum { SHORT_STRING = 64, CALL_STEPS = VM_WORK_STEPS / 64 };
    if (by_function)
        return lua_iscfunction(L, 2) ? CALL_STEPS : 0;
    int type = lua_type(L, -1);
    if (type != LUA_TSTRING)
        return type == LUA_TNUMBER ? 0 : CALL_STEPS; /* __lt may be a C function */
    size_t len = lua_objlen(L, -1);
    return len > SHORT_STRING ? len / 4 : 0;
}

/* Exchanges t[low] and t[high] if t[high] is less. */
static void lib_table_order(lua_State *L, bool by_function, int low, int high)
{
    lua_rawgeti(L, 1, low);
    lua_rawgeti(L, 1, high);
    if (lib_table_is_less(L, by_function, -1, -2, lib_table_comparison_steps(L, by_function))) {
        lua_rawseti(L, 1, low);
        lua_rawseti(L, 1, high);
    } else {
        lua_pop(L, 2);
    }
}

/* Goes from t[at] in steps of +1 or -1 to the first element that isn't on this side of the pivot,
 * which is at `pivot` on the stack. Pushes that element and returns its index. Each comparison
 * counts as `work` steps. */
static int lib_table_pass(
    lua_State *L, bool by_function, int pivot, int at, int step, int limit, size_t work)
{
    for (;; at += step) {
        lua_rawgeti(L, 1, at);
        int distance = pivot - lua_gettop(L) - 1;
        bool passes = step > 0 ? lib_table_is_less(L, by_function, -1, distance, work)
                               : lib_table_is_less(L, by_function, distance, -1, work);
        if (!passes)
            return at;
        if (step > 0 ? at > limit : at < limit)
            luaL_error(L, "invalid order function for sorting");
        lua_pop(L, 1);
    }
}

/* Puts what is less than t[high - 1] before it and the rest after it. Returns its new index. */
static int lib_table_partition(lua_State *L, bool by_function, int low, int high)
{
    int up = low, down = high - 1, pivot = lua_gettop(L) + 1;
    lua_rawgeti(L, 1, high - 1);
    size_t work = lib_table_comparison_steps(L, by_function);
    for (;;) {
        up = lib_table_pass(L, by_function, pivot, up + 1, 1, high, work);
        down = lib_table_pass(L, by_function, pivot, down - 1, -1, low, work);
        if (down < up)
            break;
        lua_rawseti(L, 1, up);
        lua_rawseti(L, 1, down);
    }
    lua_settop(L, pivot - 1);
    lua_rawgeti(L, 1, high - 1);
    lua_rawgeti(L, 1, up);
    lua_rawseti(L, 1, high - 1);
    lua_rawseti(L, 1, up);
    return up;
}

/* Recurses into the smaller part only, so that the recursion stays shallow. */
static void lib_table_sort_range(lua_State *L, bool by_function, int low, int high)
{
    while (low < high) {
        vm_work(L, (size_t)(high - low) * 16);
        lib_table_order(L, by_function, low, high);
        if (high - low == 1)
            return;
        int middle = low + (high - low) / 2;
        lua_rawgeti(L, 1, middle);
        lua_rawgeti(L, 1, low);
        if (lib_table_is_less(L, by_function, -2, -1, lib_table_comparison_steps(L, by_function))) {
            lua_rawseti(L, 1, middle);
            lua_rawseti(L, 1, low);
        } else {
            lua_pop(L, 2);
            lib_table_order(L, by_function, middle, high);
        }
        if (high - low == 2)
            return;
        lua_rawgeti(L, 1, middle);
        lua_rawgeti(L, 1, high - 1);
        lua_rawseti(L, 1, middle);
        lua_rawseti(L, 1, high - 1);
        middle = lib_table_partition(L, by_function, low, high);
        if (middle - low < high - middle) {
            lib_table_sort_range(L, by_function, low, middle - 1);
            low = middle + 1;
        } else {
            lib_table_sort_range(L, by_function, middle + 1, high);
            high = middle - 1;
        }
    }
}

static int lib_table_sort(lua_State *L)
{
    luaL_checktype(L, 1, LUA_TTABLE);
    luaL_checkstack(L, 40, "");
    if (!lua_isnoneornil(L, 2))
        luaL_checktype(L, 2, LUA_TFUNCTION);
    lua_settop(L, 2);
    lib_table_sort_range(L, !lua_isnil(L, 2), 1, (int)lua_objlen(L, 1));
    return 0;
}

static const luaL_Reg functions[] = { { "insert", lib_table_insert },
    { "remove", lib_table_remove }, { "concat", lib_table_concat }, { "maxn", lib_table_maxn },
    { "foreach", lib_table_foreach }, { "foreachi", lib_table_foreachi },
    { "sort", lib_table_sort }, { NULL, NULL } };

void lib_table_register(lua_State *L)
{
    luaL_register(L, NULL, functions);
}

void lib_table_push_unpack(lua_State *L)
{
    lua_pushcfunction(L, lib_table_unpack);
}
