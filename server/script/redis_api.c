/* The functions of the Lua table `redis`, which is also named `server`, as in Valkey. They check
 * their arguments as Redis does, and pass the work to the host of the script (script_host.h). An
 * error is a table {err = "CODE text"}: redis.call raises it, redis.pcall returns it. */
#include "server/script/redis_api.h"

#include "common/memory.h"
#include "common/number.h"
#include "server/request/info.h"
#include "server/script/library.h"
#include "server/script/sandbox.h"
#include "server/script/script_reply.h"
#include "server/script/sha1.h"
#include "server/sys/log.h"
#include <stdio.h>
#include <stdlib.h>

enum { REDIS_VERSION_NUMBER = 7 << 16 | 0 << 8 | 15 };
enum { REPLICATE_NOTHING = 0, REPLICATE_AOF = 1, REPLICATE_REPLICAS = 2, REPLICATE_ALL = 3 };

static int redis_api_raise(lua_State *L, const char *text)
{
    script_reply_push_error(L, bytes_of(text), false);
    return lua_error(L);
}

/* ---- Commands ---- */

/* Room for the arguments of most commands. */
struct argument_room {
    struct bytes words[16];
};

/* Returns the arguments on the stack as an array. Strings are not copied. The array and the text of
 * numbers are in `room` or, if they don't fit, in a userdata that is left on the stack. NULL: the
 * arguments are wrong, and *error has the reason. */
static struct bytes *redis_api_read_arguments(
    lua_State *L, int argc, struct argument_room *room, const char **error)
{
    if (argc == 0) {
        *error = "Please specify at least one argument for this redis lib call";
        return NULL;
    }
    size_t numbers = 0;
    for (int i = 1; i <= argc; i++) {
        int type = lua_type(L, i);
        if (type != LUA_TSTRING && type != LUA_TNUMBER) {
            *error = "Command arguments must be strings or integers";
            return NULL;
        }
        numbers += type == LUA_TNUMBER;
    }
    size_t size = (size_t)argc * sizeof(struct bytes) + numbers * NUMBER_TEXT_MAX;
    struct bytes *words = size <= sizeof(*room) ? room->words : lua_newuserdata(L, size);
    char *digits = (char *)(words + argc);
    for (int i = 1; i <= argc; i++) {
        if (lua_type(L, i) == LUA_TSTRING) {
            words[i - 1].data = lua_tolstring(L, i, &words[i - 1].len);
        } else {
            double number = lua_tonumber(L, i) + 0.0; /* -0 becomes 0, as in Valkey */
            words[i - 1] = (struct bytes){ digits, number_format_double(digits, number) };
            digits += NUMBER_TEXT_MAX;
        }
    }
    return words;
}

static int redis_api_call_command(lua_State *L, bool raises)
{
    struct vm *vm = vm_of(L);
    struct script_run *run = vm->run;
    int argc = lua_gettop(L);
    const char *error = NULL;
    bool counted = false;
    struct argument_room room;
    struct bytes *words = redis_api_read_arguments(L, argc, &room, &error);
    if (words && (!run || vm->loading))
        error = "redis.call() can only be called inside a script invocation";
    if (!error) {
        struct reply *reply = run->host->call(run, words, argc, &error, &counted);
        if (script_must_end(run))
            return vm_end_script(L, SCRIPT_KILLED_TEXT); /* no client sees it after a restart */
        lua_settop(L, 0); /* there may be as many arguments as the stack can hold */
        if (reply) {
            script_reply_push(L, reply);
            bool failed = reply->bytes.len > 0 && reply->bytes.data[0] == '-';
            script_reply_clear(reply);
            return raises && failed ? lua_error(L) : 1;
        }
    }
    script_reply_push_error(L, bytes_of(error), counted);
    return raises ? lua_error(L) : 1;
}

static int redis_api_call(lua_State *L)
{
    return redis_api_call_command(L, true);
}

static int redis_api_pcall(lua_State *L)
{
    return redis_api_call_command(L, false);
}

static int redis_api_acl_check_cmd(lua_State *L)
{
    const char *error = NULL;
    struct script_run *run = vm_of(L)->run;
    int argc = lua_gettop(L);
    struct argument_room room;
    struct bytes *words = redis_api_read_arguments(L, argc, &room, &error);
    int allowed = error || !run ? -1 : run->host->may_run(run, words, argc);
    if (!error && allowed < 0)
        error = "Invalid command passed to server.acl_check_cmd()";
    if (error)
        return redis_api_raise(L, error);
    lua_pushboolean(L, allowed);
    return 1;
}

/* ---- Replies ---- */

static bool redis_api_check_text(lua_State *L)
{
    if (lua_gettop(L) == 1 && lua_type(L, 1) == LUA_TSTRING)
        return true;
    script_reply_push_error(L, BYTES("wrong number or type of arguments"), false);
    return false;
}

static int redis_api_error_reply(lua_State *L)
{
    if (!redis_api_check_text(L))
        return 1;
    struct bytes text = vm_text_at(L, 1);
    vm_work(L, text.len / 16);
    if (text.len == 0 || text.data[0] != '-') {
        lua_pushliteral(L, "-");
        lua_insert(L, 1);
        lua_concat(L, 2);
        text = vm_text_at(L, 1);
    }
    script_reply_push_error(L, text, false);
    return 1;
}

static int redis_api_status_reply(lua_State *L)
{
    if (!redis_api_check_text(L))
        return 1;
    lua_newtable(L);
    lua_insert(L, 1);
    lua_setfield(L, 1, "ok");
    return 1;
}

static int redis_api_sha1hex(lua_State *L)
{
    if (lua_gettop(L) != 1)
        return redis_api_raise(L, "wrong number of arguments");
    struct bytes text;
    char hex[SHA1_HEX + 1];
    text.data = lua_tolstring(L, 1, &text.len);
    if (!text.data)
        text.len = 0;
    sha1_hex(text, hex);
    vm_work(L, text.len);
    lua_pushlstring(L, hex, SHA1_HEX);
    return 1;
}

/* ---- The script itself ---- */

static int redis_api_log(lua_State *L)
{
    int argc = lua_gettop(L);
    if (argc < 2)
        return redis_api_raise(L, "redis.log() requires two arguments or more.");
    if (!lua_isnumber(L, 1))
        return redis_api_raise(L, "First argument must be a number (log level).");
    int level = (int)lua_tonumber(L, 1);
    if (level < LOG_DEBUG || level > LOG_WARNING)
        return redis_api_raise(L, "Invalid debug level.");
    struct buffer line = {};
    for (int i = 2; i <= argc; i++) {
        size_t len;
        const char *text = lua_tolstring(L, i, &len);
        if (i > 2)
            buffer_append_char(&line, ' ');
        if (text)
            buffer_append(&line, text, len);
    }
    buffer_terminate(&line);
    log_write((enum log_level)level, "%s", line.data);
    size_t len = line.len;
    buffer_free(&line);
    vm_work(L, len / 16);
    return 0;
}

static int redis_api_setresp(lua_State *L)
{
    if (lua_gettop(L) != 1)
        return redis_api_raise(L, "redis.setresp() requires one argument.");
    int protocol = (int)lua_tonumber(L, 1);
    if (protocol != 2 && protocol != 3)
        return redis_api_raise(L, "RESP version must be 2 or 3.");
    struct script_run *run = vm_of(L)->run;
    if (run)
        run->host->set_protocol(run, protocol);
    return 0;
}

static int redis_api_set_repl(lua_State *L)
{
    if (lua_gettop(L) != 1)
        return redis_api_raise(L, "redis.set_repl() requires two arguments.");
    int what = (int)lua_tonumber(L, 1);
    if (what & ~REPLICATE_ALL)
        return redis_api_raise(
            L, "Invalid replication flags. Use REPL_AOF, REPL_REPLICA, REPL_ALL or REPL_NONE.");
    struct script_run *run = vm_of(L)->run;
    if (run)
        run->host->set_replication(run, what & REPLICATE_AOF, what & REPLICATE_REPLICAS);
    return 0;
}

/* Scripts are always replicated by their effects. */
static int redis_api_replicate_commands(lua_State *L)
{
    lua_pushboolean(L, 1);
    return 1;
}

/* There is no debugger, so there are no breakpoints. */
static int redis_api_breakpoint(lua_State *L)
{
    lua_pushboolean(L, 0);
    return 1;
}

static int redis_api_debug(lua_State *L)
{
    return 0;
}

/* ---- The table `redis` ---- */

static const luaL_Reg functions[] = { { "call", redis_api_call }, { "pcall", redis_api_pcall },
    { "acl_check_cmd", redis_api_acl_check_cmd }, { "error_reply", redis_api_error_reply },
    { "status_reply", redis_api_status_reply }, { "sha1hex", redis_api_sha1hex },
    { "setresp", redis_api_setresp }, { "set_repl", redis_api_set_repl }, { NULL, NULL } };
static const luaL_Reg eval_functions[] = { { "replicate_commands", redis_api_replicate_commands },
    { "breakpoint", redis_api_breakpoint }, { "debug", redis_api_debug }, { NULL, NULL } };
static const luaL_Reg common_functions[] = { { "log", redis_api_log }, { NULL, NULL } };

struct constant {
    const char *name;
    int value;
};
static const struct constant log_levels[] = { { "LOG_DEBUG", LOG_DEBUG },
    { "LOG_VERBOSE", LOG_VERBOSE }, { "LOG_NOTICE", LOG_NOTICE }, { "LOG_WARNING", LOG_WARNING },
    { "REDIS_VERSION_NUM", REDIS_VERSION_NUMBER }, { NULL, 0 } };
static const struct constant replication[] = { { "REPL_NONE", REPLICATE_NOTHING },
    { "REPL_AOF", REPLICATE_AOF }, { "REPL_REPLICA", REPLICATE_REPLICAS },
    { "REPL_SLAVE", REPLICATE_REPLICAS }, { "REPL_ALL", REPLICATE_ALL }, { NULL, 0 } };

static void redis_api_set_constants(lua_State *L, const struct constant *constants)
{
    for (; constants->name; constants++) {
        lua_pushnumber(L, constants->value);
        lua_setfield(L, -2, constants->name);
    }
}

static void redis_api_push_common(lua_State *L)
{
    lua_newtable(L);
    luaL_register(L, NULL, common_functions);
    redis_api_set_constants(L, log_levels);
    lua_pushliteral(L, INFO_REDIS_VERSION);
    lua_setfield(L, -2, "REDIS_VERSION");
    lua_pushliteral(L, "slotd");
    lua_setfield(L, -2, "SERVER_NAME");
}

void redis_api_push(lua_State *L, enum vm_kind kind)
{
    redis_api_push_common(L);
    redis_api_set_constants(L, replication);
    luaL_register(L, NULL, functions);
    if (kind == VM_EVAL)
        luaL_register(L, NULL, eval_functions);
}

void redis_api_push_loading(lua_State *L)
{
    redis_api_push_common(L);
    lua_pushcfunction(L, library_register_function);
    lua_setfield(L, -2, "register_function");
    sandbox_require_names(L);
}
