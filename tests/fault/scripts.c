/* Scripts that try to end the process, to read what isn't theirs or to change what other users'
 * scripts see. They are modelled on the public reports about scripts in Redis and Valkey; the
 * comments have their numbers. */
#include "tests/support/choice.h"
#include "tests/support/cluster.h"
#include "tests/support/raw.h"
#include "tests/support/wait.h"
#include <criterion/criterion.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

TestSuite(scripts, .init = nodes_begin, .fini = nodes_end, .timeout = 200);

struct attempt {
    const char *script, *reply;
};

static void check_attempts(const struct attempt *rows, size_t count)
{
    struct node *node = node_start("");
    client_set_timeout(node_client(node), 150000);
    for (size_t i = 0; i < count; i++) {
        node_expect(node, rows[i].reply, "EVAL %s 0", rows[i].script);
        cr_assert(node_runs(node), "%s ends the process", rows[i].script);
    }
    node_expect(node, "PONG", "PING");
}
#define CHECK_ATTEMPTS(rows) check_attempts((rows), sizeof(rows) / sizeof(*(rows)))

/* Numbers that are too large for an int: CVE-2025-46817 (unpack), CVE-2024-31449 (bit),
 * CVE-2015-8080, CVE-2018-11219 and CVE-2020-14147 (struct), CVE-2018-11218 (cmsgpack),
 * CVE-2022-24834 (cjson). */
Test(scripts, ranges_are_checked)
{
    static const struct attempt rows[] = {
        { "return {unpack({}, 0, 2^31 - 1)}", "-ERR user_script:1: too many results to unpack*" },
        { "return {unpack({}, -2^31, 2^31 - 1)}",
            "-ERR user_script:1: too many results to unpack*" },
        { "return {unpack({}, 1, 8001)}", "-ERR user_script:1: too many results to unpack*" },
        { "return table.concat({1}, 'x', 2^31 - 1)", "" },
        { "return bit.tohex(65535, -2^31)", "0000FFFF" },
        { "return struct.unpack('I', 'ab', 2^31)",
            "-ERR user_script:1: bad argument #2 to 'unpack' (data string too short)*" },
        { "return struct.pack('>I2147483648', 10)", "-ERR user_script:1: integral size overflow*" },
        { "return struct.unpack('>I2147483648', '10')",
            "-ERR user_script:1: integral size overflow*" },
        { "return struct.pack('c2147483648', 'x')", "-ERR user_script:1: integral size overflow*" },
        { "return cmsgpack.unpack('\221\255\255\255\255')", "-ERR user_script:1: *" },
    };
    CHECK_ATTEMPTS(rows);
}

Test(scripts, encoded_json_has_a_limit, LONG_TEST)
{
    static const struct attempt rows[] = {
        { "cjson.encode_sparse_array(false, 0) return cjson.encode({[2^31 - 1] = 1})",
            "-ERR user_script:1: Cannot serialise, the text is longer than 512 MB*" },
        { "return cjson.encode(string.rep('\\0', 100 * 1024 * 1024))",
            "-ERR user_script:1: Cannot serialise, the text is longer than 512 MB*" },
    };
    CHECK_ATTEMPTS(rows);
}

/* Each level of nesting takes some of the thread's stack, and tables can contain themselves:
 * CVE-2021-32626; CVE-2014-5461 (functions with `...` that get less than their parameters). */
Test(scripts, depth_is_limited)
{
    static const struct attempt rows[] = {
        { "return string.find(string.rep('a', 300000), string.rep('a?', 300000))", "1" },
        { "return #string.match('x', string.rep('a*', 300000))", "0" },
        { "local t = {} t[1] = t t[2] = t return cjson.encode(t)",
            "-ERR user_script:1: Cannot serialise, excessive nesting (1001)*" },
        { "cjson.encode_max_depth(2^31 - 1) local t = {} for i = 1, 100000 do t = {t} end "
          "return cjson.encode(t)",
            "-ERR user_script:1: Cannot serialise, excessive nesting*" },
        { "cjson.decode_max_depth(2^31 - 1) return cjson.decode(string.rep('[', 1000000))",
            "-ERR user_script:1: Found too many nested data structures*" },
        { "return cmsgpack.unpack(string.rep('\147', 1000000))", "-ERR user_script:1: *" },
        { "local names = {} for i = 1, 150 do names[i] = 'p' .. i end "
          "local f = loadstring('local function f(' .. table.concat(names, ',') .. ', ...) "
          "return (...) end local t = {} for i = 1, 1000 do t[i] = f(i) end return #t') return f()",
            "0" },
        { "local function f() return coroutine.wrap(f)() end return f()", "-ERR *" },
        { "local function f() return pcall(f) end return {f()}", "[*" },
        { "local f, e = loadstring('return ' .. string.rep('(', 100000)) return e",
            "[string \"return ((*" },
        { "local f, e = loadstring('return ' .. string.rep('{', 100000)) return e",
            "[string \"return {{*" },
        { "return {xpcall(function() error('x') end, function(e) error(e) end)}", "[(nil), *" },
    };
    CHECK_ATTEMPTS(rows);
}

/* Lua trusts compiled code (CVE-2015-4335), and its parser counts in an int (CVE-2025-46819). */
Test(scripts, sources_are_checked)
{
    static const struct attempt rows[] = {
        { "return select(2, loadstring(string.dump(function() end), '=code'))",
            "code:1: unexpected symbol near 'char(27)'" },
        { "local part = '\\27Lua' "
          "return select(2, load(function() local now = part part = nil return now end, '=code'))",
            "code:1: unexpected symbol near 'char(27)'" },
        { "return select(2, loadstring(string.rep(' ', 64 * 1024 * 1024 + 1)))",
            "the source text is longer than 64 MB" },
        { "return select(2, loadstring('return ' .. string.rep('[=', 1000000)))", "[string *" },
    };
    CHECK_ATTEMPTS(rows);
}

/* The parser uses objects that the garbage collector would free: CVE-2025-49844. */
Test(scripts, sources_survive_the_garbage_collector)
{
    static const struct attempt rows[] = {
        { "collectgarbage('setpause', 0) collectgarbage('setstepmul', 100000) "
          "for i = 1, 300 do "
          "local code = string.rep('local a = \"' .. i .. '\" .. {} ', 100) .. ' x x' "
          "local f, e = loadstring(code, 'name of source ' .. i) "
          "if not e:find('name of source ' .. i, 1, true) then return e end end return 'same'",
            "same" },
        { "local n = 0 return {load(function() n = n + 1 collectgarbage() "
          "return n < 100 and 'local a' .. n .. ' = 1 ' or nil end) ~= nil}",
            "[1]" },
    };
    CHECK_ATTEMPTS(rows);
}

/* What one script does to the values that all scripts share, the next one doesn't see:
 * CVE-2022-24735, CVE-2025-46818; CVE-2022-0543 (Debian's `package`). */
Test(scripts, other_users_scripts_stay_as_they_are)
{
    static const struct attempt rows[] = {
        { "getmetatable('').__index = function() return 'x' end",
            "-ERR user_script:1: Attempt to modify a readonly table*" },
        { "getmetatable('').__add = function() return redis.call('FLUSHALL') end",
            "-ERR user_script:1: Attempt to modify a readonly table*" },
        { "return {getmetatable(1) == nil, getmetatable(nil) == nil, getmetatable(true) == nil, "
          "getmetatable(type) == nil, getmetatable(cjson.null) == nil}",
            "[1, 1, 1, 1, 1]" },
        { "return setmetatable('', {})", "-ERR user_script:1: bad argument #1 to 'setmetatable'*" },
        { "return package.loadlib('liblua5.1.so.0', 'luaopen_io')",
            "-ERR user_script:1: Script attempted to access nonexistent global variable "
            "'package'*" },
        { "collectgarbage('stop') return 1", "1" },
        { "local before = collectgarbage('count') for i = 1, 300000 do local t = {i} end "
          "return collectgarbage('count') < before + 10000 and 'collected' or 'grown'",
            "collected" },
    };
    CHECK_ATTEMPTS(rows);
}

/* A Lua state is closed while it collects garbage: CVE-2024-46981. */
Test(scripts, states_can_be_closed_at_any_time)
{
    struct node *node = node_start("");
    for (int i = 0; i < 50; i++) {
        node_expect(node, "1", "EVAL %s 0",
            "collectgarbage('setstepmul', 1) local t = {} "
            "for i = 1, 3000 do t[i] = {{}, cjson.new()} end return 1");
        node_expect(node, "OK", "SCRIPT FLUSH");
    }
    node_expect(node, "1", "EVAL %s 0", "return 1");
}

/* The fields of an error are read after the script has ended: CVE-2022-24736. */
Test(scripts, errors_can_be_any_value)
{
    static const struct attempt rows[] = {
        { "error(setmetatable({}, {__index = function() error('no field') end}))", "-ERR *" },
        { "error(setmetatable({}, {__index = {err = 'MY text'}}))", "-MY text script: *" },
        { "error(setmetatable({err = 'MY text'}, {__newindex = function() error('x') end}))",
            "-MY text script: *" },
        { "error({err = {}})", "-ERR unknown error*" },
        { "error(redis)", "-ERR *" },
        { "error(_G)", "-ERR *" },
        { "error()", "-ERR nil*" },
        { "return setmetatable({}, {__index = function() error('no field') end})", "[]" },
        { "return {pcall(error, setmetatable({}, {__index = function() error('x') end}))}",
            "-ERR user_script:1: x*" },
        { "return xpcall(error, function(e) error(setmetatable({}, {__index = error})) end)",
            "(nil)" },
    };
    CHECK_ATTEMPTS(rows);
}

/* An error or a status is one line of the reply, whatever the script puts into it:
 * CVE-2025-67733. */
Test(scripts, texts_cannot_add_replies)
{
    static const struct {
        const char *script, *reply;
    } rows[] = { { "return redis.error_reply('a\\r\\n+OK\\r\\nb')", "-ERR a  +OK  b\r\n" },
        { "return {err = 'a\\r\\n+OK'}", "-a  +OK\r\n" },
        { "return redis.status_reply('a\\r\\n+OK')", "+a  +OK\r\n" },
        { "error({err = 'MY a\\r\\n+OK'})", "-MY a  +OK script: " } };
    struct node *node = node_start("");
    struct raw *raw = raw_open(node_port(node));
    for (size_t i = 0; i < sizeof(rows) / sizeof(*rows); i++) {
        char request[512];
        int len =
            snprintf(request, sizeof(request), "*3\r\n$4\r\nEVAL\r\n$%zu\r\n%s\r\n$1\r\n0\r\n",
                strlen(rows[i].script), rows[i].script);
        raw_send(raw, request, (size_t)len);
        struct bytes got = raw_read_reply(raw, 5000);
        cr_expect(got.len >= strlen(rows[i].reply) &&
                      memcmp(got.data, rows[i].reply, strlen(rows[i].reply)) == 0,
            "%s: %s", rows[i].script, raw_escape(got));
    }
    raw_close(raw);
}

/* Two tables that contain each other make an endless reply. */
Test(scripts, replies_have_an_end, LONG_TEST)
{
    static const struct attempt rows[] = {
        { "local t = {string.rep('x', 1000000)} for i = 1, 60 do t = {t, t} end return t",
            "-ERR The reply of the script *" },
        { "local t = {string.rep('x', 1000000)} t[2] = t t[3] = t return t",
            "-ERR The reply of the script *" },
    };
    CHECK_ATTEMPTS(rows);
}

Test(scripts, replies_that_no_client_receives_have_an_end)
{
    static const char request[] =
        "CLIENT REPLY OFF\r\n"
        "EVAL \"local t = {1} for i = 1, 60 do t = {t, t} end return t\" 0\r\n"
        "CLIENT REPLY ON\r\n";
    struct node *node = node_start("");
    struct raw *raw = raw_open(node_port(node));
    raw_send(raw, request, sizeof(request) - 1);
    struct bytes got = raw_read_reply(raw, 10000);
    cr_expect(bytes_equal(got, BYTES("+OK\r\n")), "%s", raw_escape(got));
    raw_close(raw);
}

/* cjson makes room for the longest form of a text, and keeps its memory for the next one. */
Test(scripts, memory_for_long_texts_is_given_back)
{
    enum { MB = 1024 * 1024 };
    struct node *node = node_start("io-threads 1\n");
    node_expect(node, "1", "EVAL %s 0", "cjson.encode('x') collectgarbage() return 1");
    long long before = atoll(node_info(node, "used_memory"));
    node_expect(node, "20000002", "EVAL %s 0", "return #cjson.encode(string.rep('x', 20000000))");
    node_expect(node, "1", "EVAL %s 0", "collectgarbage() return 1");
    long long more = atoll(node_info(node, "used_memory")) - before;
    cr_expect_lt(more, 10 * MB, "%lld MB more", more / MB);
}

/* A full sync replaces the functions of a replica while one of them runs: CVE-2026-23631. */
Test(scripts, functions_can_be_replaced_while_they_run)
{
    static const char library[] =
        "#!lua name=slow\n"
        "redis.register_function{function_name = 'slow', flags = {'no-writes'}, "
        "callback = function() while true do redis.call('PING') end end}";
    struct node *primary = node_start(""), *replica = node_start("busy-reply-threshold 100\n");
    node_expect(primary, "slow", "FUNCTION LOAD %s", library);
    node_expect(primary, "OK", "SET key v");
    node_expect(replica, "slow", "FUNCTION LOAD %s", library);
    struct client *busy = client_open(node_port(replica));
    client_set_timeout(busy, 60000);
    cr_assert(client_queue(busy, "FCALL_RO slow 0") && client_flush(busy));
    wait_until(10000, node_log_has(replica, "Slow script detected"));
    node_expect(replica, "OK", "REPLICAOF 127.0.0.1 %d", node_port(primary));
    wait_until(10000, node_log_has(replica, "DB loaded from disk"));
    wait_until(10000, node_info_is(replica, "loading", "0")); /* ends just after that message */
    node_expect(replica, "OK", "FUNCTION KILL");
    redisReply *killed = client_next_reply(busy); /* or the next kill could hit this call again */
    cr_assert(killed && killed->type == REDIS_REPLY_ERROR && strstr(killed->str, "killed"));
    freeReplyObject(killed);
    wait_until(20000, node_in_sync(replica, primary));
    node_expect(replica, "v", "GET key");
    cr_assert(client_queue(busy, "FCALL_RO slow 0") && client_flush(busy));
    wait_until(10000, strcmp(node_text(replica, "FUNCTION KILL"), "OK") == 0);
}
