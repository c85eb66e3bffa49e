/* What a script can do in Lua. The sandbox must have no way out, and the libraries in it (cmsgpack,
 * struct) must survive any data. There is no server here: redis.call always fails. */
#include "server/script/sandbox.h"

#include "server/script/vm.h"
#include <criterion/criterion.h>
#include <stdio.h>

static struct reply *refuse_command(
    struct script_run *run, const struct bytes *argv, int argc, const char **error, bool *counted)
{
    *error = "-NONE there are no commands here";
    return NULL;
}

static void tick(struct script_run *run)
{
}

static const struct script_host host = { .call = refuse_command, .tick = tick };

/* Runs the script and returns its reply in RESP2. The text is valid until the next call. */
static const char *eval(struct vm *vm, const char *code)
{
    static struct reply reply;
    struct script_run run = { .script.name = "sha", .host = &host, .protocol = 2 };
    struct error error;
    bool counted;
    reply.protocol = 2;
    reply_cut(&reply, 0);
    cr_assert(vm_compile(vm, bytes_of(code), "@user_script", &error), "%s", error.text);
    vm_set_arguments(vm, NULL, 0, NULL, 0);
    vm_call(vm, &run, 0, &reply, &counted);
    cr_expect_eq(lua_gettop(vm->L), 0, "%s leaves something on the stack", code);
    buffer_terminate(&reply.bytes);
    return reply.bytes.data;
}

static void expect_reply(const char *code, const char *reply)
{
    struct vm *vm = vm_create(VM_EVAL);
    const char *got = eval(vm, code);
    cr_expect_str_eq(got, reply, "%s: %s", code, got);
    vm_destroy(vm);
}

static bool starts_with(const char *text, const char *start)
{
    return strncmp(text, start, strlen(start)) == 0;
}

Test(sandbox, scripts_cannot_change_globals_or_reach_the_system)
{
    static const char *const attempts[] = { "redis.call = 1", "rawset(redis, 'call', 1)",
        "rawset(_G, 'x', 1)", "setmetatable(redis, {})", "setmetatable(_G, {})",
        "getmetatable('').__index = 1", "rawset(getmetatable(''), '__index', 1)",
        "getmetatable(_G).__index = nil", "string.len = nil", "table.insert(math, 1)", "x = 1",
        "function f() end", "loadstring('x = 1')()", "rawset(getmetatable(_G), 'x', 1)" };
    struct vm *vm = vm_create(VM_EVAL);
    for (size_t i = 0; i < sizeof(attempts) / sizeof(attempts[0]); i++) {
        const char *got = eval(vm, attempts[i]);
        cr_expect(strstr(got, "Attempt to modify a readonly table"), "%s: %s", attempts[i], got);
    }
    static const char *const ways_to_the_real_tables[] = {
        "for k, v in pairs(redis) do if k == 'call' then return type(v) end end",
        "local f, s = pairs(redis) return pcall(rawset, s, 'x', 1) and 'open' or 'function'",
        "local k, v = next(redis) return type(v) ~= nil and 'function'",
    };
    for (size_t i = 0; i < sizeof(ways_to_the_real_tables) / sizeof(ways_to_the_real_tables[0]);
        i++)
        cr_expect_str_eq(eval(vm, ways_to_the_real_tables[i]), "$8\r\nfunction\r\n", "%s",
            ways_to_the_real_tables[i]);
    static const char *const missing[] = { "io", "debug", "package", "require", "dofile",
        "loadfile", "module", "print", "newproxy", "getfenv", "setfenv" };
    for (size_t i = 0; i < sizeof(missing) / sizeof(missing[0]); i++) {
        char code[64];
        snprintf(code, sizeof(code), "return %s", missing[i]);
        cr_expect(strstr(eval(vm, code), "nonexistent global variable"), "%s", missing[i]);
    }
    cr_expect_str_eq(eval(vm, "return ('x'):rep(3)"), "$3\r\nxxx\r\n");
    vm_destroy(vm);
}

Test(sandbox, refuses_bytecode)
{
    expect_reply(
        "local f, e = loadstring(string.dump(function() return 1 end)) return {f or 'none', e}",
        "*2\r\n$4\r\nnone\r\n$53\r\n[string \"\x1bLuaQ\"]:1: unexpected symbol near "
        "'char(27)'\r\n");
}

Test(sandbox, errors_name_the_line_of_the_script)
{
    expect_reply("\nerror('x')", "-ERR user_script:2: x script: sha, on @user_script:2.\r\n");
    expect_reply("return redis.call('get', 'x')",
        "-NONE there are no commands here script: sha, on @user_script:1.\r\n");
    expect_reply("return redis.pcall('get', 'x')", "-NONE there are no commands here\r\n");
    expect_reply("error({})", "-ERR unknown error script: sha, on @user_script:1.\r\n");
}

/* Each number becomes a string of about 30 bytes: 3 MB in all. */
Test(sandbox, the_garbage_of_table_concat_does_not_accumulate)
{
    expect_reply("local t = {} for round = 1, 50 do "
                 "for i = 1, 2000 do t[i] = round * 2000 + i end table.concat(t) "
                 "if collectgarbage('count') > 1024 then return round end end return 'freed'",
        "$5\r\nfreed\r\n");
}

Test(sandbox, cmsgpack_unpacks_what_it_packed)
{
    expect_reply("for _, v in ipairs({0, 1, -1, 127, 128, -32, -33, 255, 256, 65535, 65536, 2^31, "
                 "-2^31, 2^32, 2^53, -2^53, 0.5, 0.1, 1e300, -1e-300, 'a', string.rep('x', 31), "
                 "string.rep('x', 32), string.rep('x', 255), string.rep('x', 256), "
                 "string.rep('x', 70000), true, false}) do "
                 "if cmsgpack.unpack(cmsgpack.pack(v)) ~= v then return tostring(v) end end "
                 "local t = cmsgpack.unpack(cmsgpack.pack({a = {1, 2, {b = 'c'}}, [5] = 6})) "
                 "return t.a[3].b .. t[5]",
        "$2\r\nc6\r\n");
}

/* The collector is stopped, so that a string for each value would be counted. */
Test(sandbox, cmsgpack_packs_records_into_one_buffer)
{
    expect_reply("local t = {} for i = 1, 5000 do t[i] = {a = i, b = 'x' .. i} end "
                 "collectgarbage('stop') local before = collectgarbage('count') "
                 "local packed = cmsgpack.pack(t, 'end') "
                 "local used = (collectgarbage('count') - before) * 1024 "
                 "local u, last = cmsgpack.unpack(packed) "
                 "for i = 1, 5000 do assert(u[i].a == i and u[i].b == 'x' .. i) end "
                 "return used < 6 * #packed and last or used / #packed",
        "$3\r\nend\r\n");
}

/* Every beginning of a packed value, and every change of one byte of it: an error or a value. */
Test(sandbox, cmsgpack_survives_damaged_data)
{
    expect_reply("local whole = cmsgpack.pack({a = {1, -2, 0.1, 'text', {}}, [2^40] = true}) "
                 "for i = 0, #whole do pcall(cmsgpack.unpack, whole:sub(1, i)) "
                 "for b = 0, 255 do pcall(cmsgpack.unpack, whole:sub(1, i) .. string.char(b) .. "
                 "whole:sub(i + 2)) end end "
                 "pcall(cmsgpack.unpack, string.rep('\\221\\255\\255\\255\\255', 5000)) "
                 "pcall(cmsgpack.unpack, string.rep('\\145', 100000)) return 'alive'",
        "$5\r\nalive\r\n");
}

Test(sandbox, struct_unpacks_what_it_packed)
{
    expect_reply(
        "for _, order in ipairs({'<', '>'}) do "
        "local packed = struct.pack(order .. 'bBhHiIlLi3s c3 d', -1, 200, -2, 65535, -3, 4, -5, "
        "6, -7, 'text', 'abc', 0.25) "
        "local r = {struct.unpack(order .. 'bBhHiIlLi3s c3 d', packed)} "
        "if table.concat(r, ' ') ~= '-1 200 -2 65535 -3 4 -5 6 -7 text abc 0.25 ' .. "
        "#packed + 1 then return table.concat(r, ' ') end end return 'same'",
        "$4\r\nsame\r\n");
}

Test(sandbox, struct_survives_any_format_and_data)
{
    expect_reply(
        "for _, f in ipairs({'i', 's', 'c0', 'bc0', 'c5', '!16i16', 'i32', 'd', 'sc0', 'x', "
        "'i33', '!3', 'dddd', 'c2147483647', 'b!i', 'i0'}) do for n = 0, 40 do "
        "for at = -2, 42 do pcall(struct.unpack, f, string.rep('\\255', n), at) end end end "
        "return 'alive'",
        "$5\r\nalive\r\n");
}

Test(sandbox, a_table_that_contains_itself_ends_the_reply_with_an_error)
{
    struct vm *vm = vm_create(VM_EVAL);
    const char *got = eval(vm, "local t = {} t[1] = t return t");
    cr_expect(starts_with(got, "*1\r\n*1\r\n"));
    cr_expect(strstr(got, "-ERR reached lua stack limit\r\n"));
    vm_destroy(vm);
}
