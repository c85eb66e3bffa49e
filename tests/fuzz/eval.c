/* Scripts in a Lua state without a server. The input is the text of a script. If its first byte is
 * a control character, the others are numbers that choose calls of library functions and their
 * arguments, so that most inputs are scripts that run.
 *
 * Afterwards, another script must find everything as it was. */
#include "server/script/vm.h"
#include "tests/support/fuzz.h"
#include <stdio.h>

enum { TICKS_MAX = 20 }; /* about as many milliseconds */

struct run {
    struct script_run script;
    struct reply reply; /* of redis.call */
    int ticks;
};

static void count_tick(struct script_run *script)
{
    struct run *run = (struct run *)script;
    if (++run->ticks == TICKS_MAX)
        atomic_store(&script->script.state, SCRIPT_KILLED);
}

/* A command with N arguments returns N nested arrays around values of all types. */
static struct reply *answer_call(struct script_run *script, const struct bytes *argv, int argc,
    const char **error, bool *counted)
{
    struct run *run = (struct run *)script;
    struct reply *reply = &run->reply;
    reply->protocol = script->protocol;
    reply_cut(reply, 0);
    if (argv[0].len == 0) {
        *error = "ERR no command";
        return NULL;
    }
    for (int i = 1; i < argc; i++)
        reply_array(reply, 1);
    reply_array(reply, 6);
    reply_bulk(reply, argv[0]);
    reply_error(reply, "an error");
    reply_map(reply, 1);
    reply_null(reply);
    reply_double(reply, 1.5);
    reply_set(reply, 1);
    reply_bool(reply, true);
    reply_verbatim(reply, "txt", argv[argc - 1]);
    reply_ok(reply);
    return reply;
}

static int answer_may_run(struct script_run *script, const struct bytes *argv, int argc)
{
    return argc % 3 - 1;
}

static void set_protocol(struct script_run *script, int protocol)
{
    script->protocol = protocol;
}

static void set_replication(struct script_run *script, bool aof, bool replicas)
{
}

static const struct script_host host = { .call = answer_call,
    .may_run = answer_may_run,
    .set_protocol = set_protocol,
    .set_replication = set_replication,
    .tick = count_tick };

/* Runs a script, and adds its reply to *text. */
static void run_text(struct vm *vm, struct bytes source, struct buffer *text)
{
    struct run run = { .script = { .script.name = "sha", .host = &host, .protocol = 2 } };
    struct reply reply = { .protocol = 2 };
    struct error error;
    bool counted;
    if (vm_compile(vm, source, "@user_script", &error)) {
        vm_call(vm, &run.script, 0, &reply, &counted);
        buffer_append(text, reply.bytes.data, reply.bytes.len);
    }
    reply_free(&reply);
    reply_free(&run.reply);
}

/* ---- Scripts from numbers ---- */

static const char *const functions[] = { "string.byte", "string.char", "string.dump", "string.find",
    "string.format", "string.gmatch", "string.gsub", "string.len", "string.lower", "string.match",
    "string.rep", "string.reverse", "string.sub", "table.concat", "table.foreach", "table.foreachi",
    "table.getn", "table.insert", "table.maxn", "table.remove", "table.sort", "unpack", "select",
    "next", "pairs", "ipairs", "rawget", "rawset", "rawequal", "getmetatable", "setmetatable",
    "tostring", "tonumber", "type", "error", "assert", "pcall", "xpcall", "load", "loadstring",
    "collectgarbage", "gcinfo", "coroutine.create", "coroutine.resume", "coroutine.wrap",
    "coroutine.yield", "coroutine.status", "math.floor", "math.random", "math.randomseed",
    "math.fmod", "math.ldexp", "bit.tohex", "bit.lshift", "bit.rol", "bit.band", "struct.pack",
    "struct.unpack", "struct.size", "cmsgpack.pack", "cmsgpack.unpack", "cmsgpack.unpack_one",
    "cmsgpack.unpack_limit", "cjson.encode", "cjson.decode", "cjson.new",
    "cjson.encode_sparse_array", "cjson.encode_max_depth", "cjson.decode_max_depth",
    "cjson.encode_invalid_numbers", "cjson.encode_keep_buffer", "redis.call", "redis.pcall",
    "redis.error_reply", "redis.status_reply", "redis.sha1hex", "redis.setresp", "redis.log",
    "redis.acl_check_cmd", "redis.replicate_commands", "redis.set_repl", "v[1]", "v[2]" };

static const char *const values[] = { "nil", "true", "false", "0", "1", "2", "3", "-1", "7", "8",
    "255", "2^31-1", "2^31", "-2^31", "2^32", "2^53", "-2^63", "1e308", "1/0", "0/0", "0.5", "''",
    "'a'", "'abc'", "'a b,c'", "'%s%d%q%c%5.2f'", "'%99.99f'", "'%b()'", "'(a*)*'", "'(.-)(%w+)%1'",
    "'%f[%a]'", "'[^%w]-'", "'[a-'", "'%'", "'()'", "'.'", "'%1%0'", "'>I4'", "'c0'", "'bhilfds'",
    "'!8 xI7c5s'", "'\\220\\1\\2'", "'\\221\\255\\255\\255\\255'", "'\\147\\1\\2\\3'",
    "'\\201\\161a\\203'", "'[1,{\"a\":null}]'", "'{\"a\":[1.5e3,\"\\\\u00e4\"]}'", "'return ...'",
    "'local a = {...} return a[1]'", "'\\27Lua'", "string.rep('a', 5000)", "string.rep('(', 300)",
    "{}", "{1, 2, 3}", "{3, 1, 2, n = 3}", "{a = 1, b = {2}}", "{'x', 'y'}", "{[3] = 1}",
    "{err = 'E'}", "{ok = 'O'}", "{map = {a = 1}}", "{double = 1}",
    "setmetatable({}, {__index = function(t, k) return k end})",
    "setmetatable({}, {__lt = error, __eq = error, __gc = error, __tostring = type})",
    "function(...) return ... end", "function(a, b) return a < b end", "function() return 'a' end",
    "error", "type", "redis", "string", "cjson", "cjson.null", "_G", "KEYS", "v", "v[1]", "v[2]",
    "v[3]", "v[4]", "'count'", "'collect'", "'stop'", "'step'", "'setpause'" };

struct numbers {
    const uint8_t *at, *end;
};

static unsigned next_number(struct numbers *numbers, size_t limit)
{
    return numbers->at < numbers->end ? *numbers->at++ % (unsigned)limit : 0;
}

static void write_script(struct buffer *text, struct numbers numbers)
{
    buffer_append_text(text, "local v = {} ");
    while (numbers.at < numbers.end && text->len < 20000) {
        unsigned place = next_number(&numbers, 5);
        const char *function =
            functions[next_number(&numbers, sizeof(functions) / sizeof(*functions))];
        buffer_printf(text, "v[%u] = select(%u, pcall(%s", place, 1 + (place > 0), function);
        for (unsigned i = next_number(&numbers, 5); i > 0; i--)
            buffer_printf(
                text, ", %s", values[next_number(&numbers, sizeof(values) / sizeof(*values))]);
        buffer_append_text(text, ")) ");
    }
    buffer_append_text(text, "return v");
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static const char same[] =
        "return {('x'):rep(2), #{1, 2}, tostring(getmetatable(1)), tostring(getmetatable(nil)), "
        "type(redis.call), pcall(rawset, string, 'a', 1) and 1 or 0, unpack({1, 2})}";
    static const char expected[] =
        "*8\r\n$2\r\nxx\r\n:2\r\n$3\r\nnil\r\n$3\r\nnil\r\n$8\r\nfunction\r\n"
        ":0\r\n:1\r\n:2\r\n";
    struct buffer text = {}, reply = {};
    if (size > 0 && data[0] < ' ' && data[0] != '\n')
        write_script(&text, (struct numbers){ data + 1, data + size });
    else
        buffer_append(&text, data, size);
    struct vm *vm = vm_create(VM_EVAL);
    run_text(vm, buffer_bytes(&text), &reply);
    reply.len = 0;
    run_text(vm, BYTES(same), &reply);
    fuzz_require(bytes_equal(buffer_bytes(&reply), BYTES(expected)));
    vm_destroy(vm);
    buffer_free(&text);
    buffer_free(&reply);
    return 0;
}
