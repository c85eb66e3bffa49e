/* vm_internals.c creates Lua's strings, and the rest of Lua uses and frees them. These tests fail if
 * the two disagree about a structure. */
#include "server/script/sandbox.h"
#include "server/script/vm.h"
#include <criterion/criterion.h>
#include <lua5.1/lauxlib.h>
#include <lua5.1/lualib.h>
#include <string.h>

static void expect_result(const char *code, const char *expected)
{
    lua_State *L = luaL_newstate();
    luaL_openlibs(L);
    cr_assert_eq(luaL_dostring(L, code), 0, "%s", lua_tostring(L, -1));
    cr_assert_str_eq(lua_tostring(L, -1), expected);
    lua_close(L);
}

/* Each string is garbage for a while, and is created again in some phase of a collection. */
Test(vm_internals, strings_exist_once_and_survive_until_they_are_garbage)
{
    expect_result("local function text(i) return ('x'):rep(i % 150) .. '\\0' .. i end "
                  "local kept = {} "
                  "for i = 1, 3000 do "
                  "  text(i + 20) collectgarbage('step', 0) kept[text(i)] = i "
                  "end "
                  "collectgarbage() "
                  "for key, i in pairs(kept) do "
                  "  assert(key == text(i) and #key == i % 150 + 1 + #tostring(i)) "
                  "end "
                  "local full = collectgarbage('count') "
                  "kept = nil collectgarbage() "
                  "return tostring(collectgarbage('count') < full - 300)",
        "true");
}

/* Keys with equal hashes are visited in an order that depends only on the order of their
 * insertion. So two sets of keys that differ in any one byte must be visited differently. */
Test(vm_internals, every_byte_counts_for_the_hash)
{
    expect_result("local function order(before, after, first) "
                  "  local t, seen = {}, {} "
                  "  for i = 1, 16 do t[before .. string.char(first + 7 * i) .. after] = i end "
                  "  for _, i in pairs(t) do seen[#seen + 1] = i end "
                  "  return table.concat(seen, ' ') "
                  "end "
                  "for _, len in ipairs({ 32, 64, 65, 300 }) do for at = 1, len do "
                  "  local before, after = ('x'):rep(at - 1), ('x'):rep(len - at) "
                  "  local one = order(before, after, 0) "
                  "  if one == order(before, after, 37) and one == order(before, after, 101) then "
                  "    return at .. ' of ' .. len "
                  "  end "
                  "end end return 'all'",
        "all");
}

/* The expected order is that of Redis 8.6. */
Test(vm_internals, short_keys_are_visited_in_the_order_of_redis)
{
    expect_result("local t, seen = {}, {} "
                  "for i = 1, 12 do t[('k'):rep(5 * i) .. i] = i end "
                  "for _, i in pairs(t) do seen[#seen + 1] = i end "
                  "return table.concat(seen, ' ')",
        "11 6 5 12 10 9 8 7 4 1 2 3");
}

/* The next collection is due when the memory has doubled, and not before. */
Test(vm_internals, compiling_neither_hastens_nor_prevents_a_collection)
{
    static const char text[200000];
    struct vm *vm = vm_create(VM_EVAL);
    lua_State *L = vm->L;
    lua_pushlstring(L, text, sizeof(text));
    lua_gc(L, LUA_GCCOLLECT, 0);
    int live = lua_gc(L, LUA_GCCOUNT, 0), most = live, now = live; /* KB */
    while (now >= most && now < 4 * live) {
        most = now;
        cr_assert_eq(sandbox_load(L, "return 1", 8, "name"), 0);
        lua_pop(L, 1);
        now = lua_gc(L, LUA_GCCOUNT, 0);
    }
    cr_assert(most > live * 3 / 2 && most < 3 * live, "%d KB of %d", most, live);
    vm_destroy(vm);
}

/* Each source has 500 new strings, about 25 KB, and every other one has a syntax error. */
Test(vm_internals, the_garbage_of_the_parser_does_not_accumulate)
{
    struct vm *vm = vm_create(VM_EVAL);
    struct buffer text = {};
    for (int i = 0; i < 200; i++) {
        text.len = 0;
        buffer_append_text(&text, "return {");
        for (int j = 0; j < 500; j++)
            buffer_printf(&text, "'%d:%d',", i, j);
        buffer_append_char(&text, i % 2 ? ')' : '}');
        cr_assert_eq(sandbox_load(vm->L, text.data, text.len, "name"), i % 2 ? LUA_ERRSYNTAX : 0);
        lua_pop(vm->L, 1);
        cr_assert_lt(vm_memory(VM_EVAL), 1024 * 1024, "after %d sources", i + 1);
    }
    buffer_free(&text);
    vm_destroy(vm);
}
