/* The Lua library functions that are reimplemented for scripts: each must do what Lua's own
 * does. Random calls go to both, and their results and errors are compared as text. */
#include "server/script/vm.h"
#include "tests/support/choice.h"
#include "tests/support/wait.h"
#include <criterion/criterion.h>
#include <lua5.1/lauxlib.h>
#include <lua5.1/lualib.h>
#include <stdio.h>
#include <stdlib.h>

static void tick(struct script_run *run)
{
}

static const struct script_host host = { .tick = tick };

/* Returns all results of the call, or its error, as one text. */
#define SHOW                                                                                       \
    "local function show(v) if type(v) ~= 'table' then return type(v) .. ':' .. tostring(v) end "  \
    "local t = {} for i = 1, table.maxn(v) do t[i] = show(v[i]) end "                              \
    "return '{' .. table.concat(t, ' ') .. '}' end "                                               \
    "local function all(...) local t = {} "                                                        \
    "for i = 1, select('#', ...) do t[i] = show((select(i, ...))) end "                            \
    "return table.concat(t, '|') end "                                                             \
    "return all(pcall(function() %s end))"

/* The result in a plain Lua. */
static struct buffer run_plain(lua_State *L, const char *code)
{
    struct buffer text = {};
    cr_assert_eq(luaL_loadbuffer(L, code, strlen(code), "@user_script"), 0);
    cr_assert_eq(lua_pcall(L, 0, 1, 0), 0, "%s: %s", code, lua_tostring(L, -1));
    struct bytes result = vm_text_at(L, -1);
    buffer_append(&text, result.data, result.len);
    lua_pop(L, 1);
    return text;
}

/* The result in a script: the content of a bulk string. */
static struct buffer run_script(struct vm *vm, const char *code)
{
    struct reply reply = { .protocol = 2 };
    struct script_run run = { .script.name = "sha", .host = &host, .protocol = 2 };
    struct error error;
    bool counted;
    struct buffer text = {};
    cr_assert(vm_compile(vm, bytes_of(code), "@user_script", &error), "%s", error.text);
    cr_assert(vm_call(vm, &run, 0, &reply, &counted), "%s", code);
    const char *start = memchr(reply.bytes.data, '\n', reply.bytes.len);
    cr_assert(start && reply.bytes.data[0] == '$', "%s", code);
    buffer_append(&text, start + 1, reply.bytes.len - (size_t)(start + 3 - reply.bytes.data));
    reply_free(&reply);
    return text;
}

static struct vm *vm;
static lua_State *plain;

static void begin(void)
{
    vm = vm_create(VM_EVAL);
    plain = luaL_newstate();
    luaL_openlibs(plain);
    const char *seed = getenv("RANDOM_SEED");
    srand(seed ? (unsigned)atoi(seed) : 1);
}

static void end(void)
{
    vm_destroy(vm);
    lua_close(plain);
}

TestSuite(lua_functions, .init = begin, .fini = end, .timeout = 60);

/* The body must do in a script what `like` does in a plain Lua. */
static void compare_with(const char *body, const char *like)
{
    char code[4096];
    snprintf(code, sizeof(code), SHOW, like);
    struct buffer expected = run_plain(plain, code);
    snprintf(code, sizeof(code), SHOW, body);
    struct buffer got = run_script(vm, code);
    buffer_terminate(&expected);
    buffer_terminate(&got);
    cr_assert(bytes_equal(buffer_bytes(&expected), buffer_bytes(&got)), "%s: Lua: %s, script: %s",
        body, expected.data, got.data);
    buffer_free(&expected);
    buffer_free(&got);
}

static void compare(const char *body)
{
    compare_with(body, body);
}

static const char *pick(const char *const *from, size_t count)
{
    return from[(size_t)rand() % count];
}
#define PICK(list) pick((list), sizeof(list) / sizeof(*(list)))

/* Joins up to `most` random pieces. Some patterns are wrong: then both must raise the same
 * error. */
static void make_pattern(char *text, int most)
{
    static const char *const items[] = { "a", "b", "ab", ".", "%a", "%d", "%W", "%s", "%z", "[ab]",
        "[^a]", "[a-c]", "[%a_]", "[^%d ]", "[]a]", "(", ")", "()", "(a)", "%1", "%2", "%bab",
        "%b()", "%f[%a]", "%f[^b]", "%%", "%", "$", "^", "[a", "[a-]", "1", " ", "%f", "%b" };
    static const char *const often[] = { "", "", "", "*", "+", "-", "?" };
    text[0] = '\0';
    if (rand() % 8 == 0)
        strcat(text, "^");
    for (int i = rand() % most + 1; i > 0; i--) {
        strcat(text, PICK(items));
        strcat(text, PICK(often));
    }
    if (rand() % 8 == 0)
        strcat(text, "$");
}

static void make_text(char *text, int most)
{
    static const char *const pieces[] = { "a", "b", "a", "b", "c", "ab", " ", "1", "(", ")", "_",
        "%", "\\0", "B" };
    text[0] = '\0';
    for (int i = rand() % most; i > 0; i--)
        strcat(text, PICK(pieces));
}

Test(lua_functions, patterns, SHORTENED_TEST)
{
    static const char *const calls[] = { "return string.find('%s', '%s', %d)",
        "return string.match('%s', '%s', %d)",
        "local t = {} for a, b in string.gmatch('%s', '%s') do t[#t + 1] = a t[#t + 1] = b "
        "if #t > %d + 50 then break end end return t",
        "return string.gsub('%s', '%s', '<%%1%%0%%%%>', %d + 6)",
        "return string.gsub('%s', '%s', function(a, b) return b end, %d + 6)",
        "return string.gsub('%s', '%s', {a = 'x', ab = 1, b = false}, %d + 6)",
        "return ('%s'):find('%s', %d, true)" };
    char text[64], pattern[128], body[512];
    for (int i = 0; i < test_amount(20000, 500); i++) {
        make_text(text, 14);
        make_pattern(pattern, 6);
        snprintf(body, sizeof(body), PICK(calls), text, pattern, rand() % 12 - 5);
        compare(body);
    }
}

Test(lua_functions, sorting, SHORTENED_TEST)
{
    static const char *const orders[] = { "", ", function(a, b) return a > b end",
        ", function(a, b) return a <= b end", ", function(a, b) return true end",
        ", function(a, b) return (a * 7 + b * 3) % 5 < 2 end", ", 1" };
    char numbers[512], body[1024];
    for (int i = 0; i < test_amount(5000, 200); i++) {
        numbers[0] = '\0';
        for (int k = rand() % 40; k > 0; k--)
            sprintf(numbers + strlen(numbers), "%d,", rand() % 30);
        if (rand() % 20 == 0)
            strcat(numbers, "'x'");
        snprintf(body, sizeof(body),
            "local t = {%s} local ok, e = pcall(table.sort, t%s) return e, t", numbers,
            PICK(orders));
        compare(body);
    }
}

Test(lua_functions, tables, SHORTENED_TEST)
{
    static const char *const calls[] = { "return unpack(t, %d, %d)", "return unpack(t, %d)",
        "return table.concat(t, ',', %d, %d)", "return table.concat(t, ',', %d)",
        "return table.foreachi(t, function(i, v) if i == %d then return v end end)",
        "return table.remove(t, %d), t", "table.insert(t, %d, 'new') return t",
        "table.insert(t, %d) return t", "table.insert(t, %d, %d, 1)", "return table.remove(t), t",
        "return table.maxn(t)", "return string.rep(t[1], %d)",
        "return table.foreach(t, function(k, v) if k == %d then return v end end)",
        "return xpcall(function() error(t[%d]) end, function(e) return e, 1 end)",
        "return xpcall(function() error(t[%d]) end, 5)",
        "return xpcall(function() return %d, 2 end, error)" };
    static const char *const tables[] = { "{1,2,3,4}", "{}", "{'a','b',3.5}", "{1,nil,3}",
        "{'x',{},'y'}", "{1,2,3,[6]=6}" };
    char body[512], call[256];
    for (int i = 0; i < test_amount(5000, 200); i++) {
        snprintf(call, sizeof(call), PICK(calls), rand() % 9 - 2, rand() % 9 - 2);
        snprintf(body, sizeof(body), "local t = %s %s", PICK(tables), call);
        compare(body);
    }
    compare("return unpack({}, 1, 100000)");
    compare("return unpack({}, 2^31 - 1, 2^31 - 2)");
    compare("return table.concat({}, ',', 2^31 - 1, 2^31 - 2)");
}

/* Short results are made differently from long ones, and very long ones in several pieces. */
Test(lua_functions, texts_of_any_length)
{
    static const int counts[] = { 0, 1, 2, 3, 85, 86, 128, 129, 255, 256, 257, 1000, 90000,
        300000 };
    static const char *const texts[] = { "", "x", "ab", "a\\0B" };
    char body[512];
    for (size_t i = 0; i < sizeof(counts) / sizeof(*counts); i++) {
        for (size_t k = 0; k < sizeof(texts) / sizeof(*texts); k++) {
            snprintf(body, sizeof(body),
                "local s = string.rep('%s', %d) return s, s:upper(), s:lower(), #s", texts[k],
                counts[i]);
            compare(body);
        }
    }
    compare("local t = {} for i = 0, 255 do t[i + 1] = string.char(i) end "
            "t = table.concat(t) return t:upper(), t:lower()");
    compare("return string.rep('x', -2^31)");
    compare_with("return string.rep('', 2^31 - 1)", "return ''"); /* Lua takes seconds for it */
    compare("return string.upper()");
    compare("return string.rep('x')");
}

/* ---- cjson: a plain Lua loads Debian's ---- */

static void compare_json(const char *body)
{
    char code[4096];
    snprintf(code, sizeof(code), "local cjson = (cjson or require('cjson')).new() %s", body);
    compare(code);
}

/* Adds a random value as Lua code. */
static void add_value(char *code, int depth)
{
    static const char *const scalars[] = { "1", "0", "-0", "-1.5", "0.1", "1e14", "99999999999999",
        "-123456789012345678", "1/0", "0/0", "1e-7", "true", "false", "'a'", "''",
        "'\\0\\1\\31\\127\\255'", "'\\b\\f\\n\\r\\t\\v/\\\\\"'", "cjson.null", "type",
        "'\303\244'" };
    static const char *const keys[] = { "", "", "",
        "[1]=", "[3]=", "[50]=", "[1.5]=", "[-1]=", "a=", "['/']=", "[true]=", "[0]=" };
    if (depth == 0 || rand() % 3 > 0) {
        strcat(code, PICK(scalars));
        return;
    }
    strcat(code, "{");
    for (int i = rand() % 4; i > 0; i--) {
        strcat(code, PICK(keys));
        add_value(code, depth - 1);
        strcat(code, ",");
    }
    strcat(code, "}");
}

static const char *const json_settings[] = { "", "", "", "cjson.encode_sparse_array(true)",
    "cjson.encode_sparse_array(false, 0)", "cjson.encode_sparse_array(nil, 1, 2)",
    "cjson.encode_max_depth(2)", "cjson.decode_max_depth(2)", "cjson.encode_number_precision(3)",
    "cjson.encode_invalid_numbers(true)", "cjson.encode_invalid_numbers('null')",
    "cjson.decode_invalid_numbers(false)", "cjson.encode_keep_buffer(false)" };

Test(lua_functions, json_encode, SHORTENED_TEST)
{
    char value[2048], body[3072];
    for (int i = 0; i < test_amount(10000, 300); i++) {
        value[0] = '\0';
        add_value(value, 3);
        snprintf(body, sizeof(body), "%s return cjson.encode(%s)", PICK(json_settings), value);
        compare_json(body);
    }
}

Test(lua_functions, json_decode, SHORTENED_TEST)
{
    static const char *const parts[] = { "{", "}", "[", "]", ":", ",", ",", "\"a\"",
        "\"a\":", "\"b\":", "1", "-0", "0", "12", "-1.5e3", "1e", "01", "0x1F", "+1", "-", ".5",
        "-.5", "123456789012345", "1234567890123456", "0.1", "1E5", "inf", "-Infinity", "NaN",
        "-nan", "true", "false", "null", "nul", " ", "\\t", "\\0", "x", "\"",
        "\"\\\\n\\\\/\\\\\"x\"", "\"\\\\u00e4\\\\u20AC\"", "\"\\\\uD834\\\\uDD1E\"",
        "\"\\\\uD834\"", "\"\\\\uDD1E\"", "\"\\\\u12\"", "\"\\\\x\"", "\"ab", "[1,2]", "{}", "[]",
        "{\"k\":[{}]}" };
    char text[512], body[1024];
    for (int i = 0; i < test_amount(30000, 500); i++) {
        text[0] = '\0';
        for (int k = rand() % 7; k >= 0; k--)
            strcat(text, PICK(parts));
        snprintf(body, sizeof(body), "%s return cjson.decode('%s')", PICK(json_settings), text);
        compare_json(body);
    }
}

Test(lua_functions, json_settings)
{
    static const char *const functions[] = { "encode_sparse_array", "encode_max_depth",
        "decode_max_depth", "encode_number_precision", "encode_keep_buffer",
        "encode_invalid_numbers", "decode_invalid_numbers", "encode", "decode" };
    static const char *const arguments[] = { "", "true", "false", "'on'", "'off'", "'null'", "'x'",
        "0", "1", "5", "15", "-1", "nil, 5", "nil, nil, 3", "true, -1", "1, 2, 3, 4", "{}" };
    char body[256];
    for (size_t i = 0; i < sizeof(functions) / sizeof(*functions); i++)
        for (size_t k = 0; k < sizeof(arguments) / sizeof(*arguments); k++) {
            snprintf(body, sizeof(body), "return cjson.%s(%s)", functions[i], arguments[k]);
            compare_json(body);
        }
}
