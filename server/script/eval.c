/* The commands EVAL, EVALSHA, their read-only variants, and SCRIPT. */
#include "server/config/config.h"
#include "server/dispatch/busy_scripts.h"
#include "server/request/command_rows.h"
#include "server/request/help.h"
#include "server/script/script_cache.h"
#include "server/script/script_flags.h"
#include "server/script/script_run.h"
#include <ctype.h>
#include <stdlib.h>

/* Runs the script with this SHA1. body: its text, or data NULL; see script_cache_push. */
static void eval_run_sha(struct call *call, const char *sha, struct bytes body, bool read_only)
{
    int keys;
    struct error error;
    struct script_start start = { .read_only = read_only };
    if (!script_key_count(call, &keys))
        return;
    start.run = script_begin(call, false, sha);
    start.vm = script_vm(start.run, VM_EVAL);
    bool ok = script_cache_push(start.vm, sha, body, &start.flags, &error);
    if (ok) {
        const struct bytes *words = call->argv + 3;
        size_t others = (size_t)(call->argc - 3 - keys);
        vm_set_arguments(start.vm, words, (size_t)keys, words + keys, others);
        script_run(&start);
    }
    script_end(start.run);
    if (!ok)
        script_refuse(
            call, error.text[0] ? error.text : "NOSCRIPT No matching script. Please use EVAL.");
}

static void eval_run_text(struct call *call, bool read_only)
{
    char sha[SHA1_HEX + 1];
    sha1_hex_cached(call->argv[1], sha);
    eval_run_sha(call, sha, call->argv[1], read_only);
}

/* Copies a SHA1 in lower case. False: the text cannot be one. */
static bool eval_read_sha(struct bytes text, char sha[SHA1_HEX + 1])
{
    if (text.len != SHA1_HEX)
        return false;
    for (int i = 0; i < SHA1_HEX; i++)
        sha[i] = (char)tolower((unsigned char)text.data[i]);
    sha[SHA1_HEX] = '\0';
    return true;
}

static void eval_run_cached(struct call *call, bool read_only)
{
    char sha[SHA1_HEX + 1];
    if (eval_read_sha(call->argv[1], sha))
        eval_run_sha(call, sha, (struct bytes){ NULL, 0 }, read_only);
    else
        script_refuse(call, "NOSCRIPT No matching script. Please use EVAL.");
}

static void eval_eval(struct call *call)
{
    eval_run_text(call, false);
}

static void eval_eval_ro(struct call *call)
{
    eval_run_text(call, true);
}

static void eval_evalsha(struct call *call)
{
    eval_run_cached(call, false);
}

static void eval_evalsha_ro(struct call *call)
{
    eval_run_cached(call, true);
}

static enum request_writes eval_writes(const struct bytes *argv, int argc)
{
    return script_flags_body_writes(argv[1]);
}

static enum request_writes eval_sha_writes(const struct bytes *argv, int argc)
{
    char sha[SHA1_HEX + 1];
    return eval_read_sha(argv[1], sha) ? script_cache_writes(sha) : REQUEST_MAY_WRITE;
}

/* ---- SCRIPT ---- */

static void eval_script_load(struct call *call)
{
    char sha[SHA1_HEX + 1];
    struct error error;
    sha1_hex(call->argv[2], sha);
    struct script_run *run = script_begin(call, false, sha);
    struct vm *vm = script_vm(run, VM_EVAL);
    if (script_cache_load(vm, sha, call->argv[2], &error))
        reply_bulk(call->reply, (struct bytes){ sha, SHA1_HEX });
    else
        reply_error(call->reply, "%s", error.text);
    script_end(run);
}

static void eval_script_exists(struct call *call)
{
    reply_array(call->reply, (size_t)call->argc - 2);
    for (int i = 2; i < call->argc; i++) {
        char sha[SHA1_HEX + 1];
        reply_integer(call->reply, eval_read_sha(call->argv[i], sha) && script_cache_has(sha));
    }
}

static void eval_script_show(struct call *call)
{
    char sha[SHA1_HEX + 1];
    struct bytes body;
    char *copy = eval_read_sha(call->argv[2], sha) ? script_cache_copy_body(sha, &body) : NULL;
    if (copy)
        reply_bulk(call->reply, body);
    else
        reply_error(call->reply, "NOSCRIPT No matching script.");
    free(copy);
}

/* SYNC and ASYNC do the same: each Lua state is replaced later, by its own thread. */
static void eval_script_flush(struct call *call)
{
    if (call->argc > 3 || (call->argc == 3 && !bytes_is(call->argv[2], "async") &&
                              !bytes_is(call->argv[2], "sync"))) {
        reply_error(call->reply, "SCRIPT FLUSH only support SYNC|ASYNC option");
        return;
    }
    script_cache_flush();
    reply_ok(call->reply);
}

static void eval_script_kill(struct call *call)
{
    const char *error = busy_script_kill(false);
    if (error)
        reply_error(call->reply, "%s", error);
    else
        reply_ok(call->reply);
}

/* There is no debugger. Turning it on is an error, so that nobody waits for breakpoints. */
static void eval_script_debug(struct call *call)
{
    if (bytes_is(call->argv[2], "no"))
        reply_ok(call->reply);
    else if (bytes_is(call->argv[2], "yes") || bytes_is(call->argv[2], "sync"))
        reply_error(call->reply, "Script debugging is not supported");
    else
        reply_error(call->reply, "Use SCRIPT DEBUG YES/SYNC/NO");
}

/* ---- The table ---- */

static const struct command_arg debug_modes[] = { TOKEN("yes", "YES"), TOKEN("sync", "SYNC"),
    TOKEN("no", "NO"), {} };
static const struct command_arg flush_modes[] = { TOKEN("async", "ASYNC"), TOKEN("sync", "SYNC"),
    {} };

static const struct command script_subcommands[] = {
    { "debug", eval_script_debug, 3, CMD_NOSCRIPT, .group = "scripting", .since = "3.2.0",
        .complexity = "O(1)",
        .summary = "Sets the mode of the script debugger; only NO is supported",
        .args = ARGS(CHOICE("mode", 0, debug_modes)) },
    { "exists", eval_script_exists, -3, CMD_NOSCRIPT, .group = "scripting", .since = "2.6.0",
        .complexity = "O(N), N SHAs", .summary = "Checks which scripts are in the script cache",
        .tips = TIPS("request_policy:all_shards", "response_policy:agg_logical_and"),
        .args = ARGS(ARG_MANY("sha1", ARG_STRING)) },
    { "flush", eval_script_flush, -2, CMD_NOSCRIPT, .group = "scripting", .since = "2.6.0",
        .complexity = "O(N), N scripts", .summary = "Deletes all scripts from the script cache",
        .changes_scripts = true,
        .tips = TIPS("request_policy:all_nodes", "response_policy:all_succeeded"),
        .history = HISTORY({ "6.2.0", "New options `ASYNC` and `SYNC`" }),
        .args = ARGS({ "async", ARG_ONEOF, ARG_OPTIONAL, NULL, 0, "6.2.0", flush_modes }) },
    HELP_ROW("scripting", "5.0.0"),
    { "kill", eval_script_kill, 2, CMD_NOSCRIPT | CMD_ALLOW_BUSY, .group = "scripting",
        .since = "2.6.0", .complexity = "O(1)",
        .summary = "Stops running scripts that have not written any data yet",
        .tips = TIPS("request_policy:all_shards", "response_policy:one_succeeded") },
    { "load", eval_script_load, 3, CMD_NOSCRIPT | CMD_STALE, .group = "scripting", .since = "2.6.0",
        .complexity = "O(N), N bytes of the script", .runs_script = true,
        .summary = "Adds a script to the script cache without running it",
        .tips = TIPS("request_policy:all_nodes", "response_policy:all_succeeded"),
        .args = ARGS(ARG("script", ARG_STRING)) },
    { "show", eval_script_show, 3, CMD_NOSCRIPT | CMD_STALE, .group = "scripting", .since = "8.0.0",
        .complexity = "O(N), N bytes of the script",
        .summary = "Returns the text of a script in the script cache",
        .args = ARGS(ARG("sha1", ARG_STRING)) },
    {}
};

#define EVAL_ARGS(what)                                                                            \
    ARGS(ARG(what, ARG_STRING), ARG("numkeys", ARG_INTEGER),                                       \
        { "key", ARG_KEY, ARG_OPTIONAL | ARG_MULTIPLE, NULL, 0, NULL, NULL },                      \
        { "arg", ARG_STRING, ARG_OPTIONAL | ARG_MULTIPLE, NULL, 0, NULL, NULL })

enum {
    EVAL_FLAGS = CMD_MOVABLE_KEYS | CMD_NOSCRIPT | CMD_SKIP_MONITOR | CMD_MAY_REPLICATE |
                 CMD_NO_MANDATORY_KEYS | CMD_STALE,
    EVAL_RO_FLAGS = CMD_MOVABLE_KEYS | CMD_NOSCRIPT | CMD_SKIP_MONITOR | CMD_NO_MANDATORY_KEYS |
                    CMD_STALE | CMD_READONLY,
};

const struct command script_commands[] = {
    { "eval", eval_eval, -3, EVAL_FLAGS,
        KEYS(COUNTED_KEYS_NOTED(2, KEY_RW | KEY_ACCESS | KEY_UPDATE,
            "We cannot tell how the keys will be used so we assume the worst, RW and UPDATE")),
        .group = "scripting", .since = "2.6.0", .complexity = "Depends on the script",
        .runs_script = true, .summary = "Runs a Lua script on the server",
        .args = EVAL_ARGS("script"), .writes = eval_writes },
    { "evalsha", eval_evalsha, -3, EVAL_FLAGS,
        KEYS(COUNTED_KEYS(2, KEY_RW | KEY_ACCESS | KEY_UPDATE)), .group = "scripting",
        .since = "2.6.0", .complexity = "Depends on the script", .runs_script = true,
        .summary = "Runs a script from the script cache, given its SHA1", .args = EVAL_ARGS("sha1"),
        .writes = eval_sha_writes },
    { "eval_ro", eval_eval_ro, -3, EVAL_RO_FLAGS,
        KEYS(COUNTED_KEYS_NOTED(2, KEY_RO | KEY_ACCESS,
            "We cannot tell how the keys will be used so we assume the worst, RO and ACCESS")),
        .group = "scripting", .since = "7.0.0", .complexity = "Depends on the script",
        .runs_script = true, .summary = "Runs a Lua script that may only read data",
        .args = EVAL_ARGS("script") },
    { "evalsha_ro", eval_evalsha_ro, -3, EVAL_RO_FLAGS, KEYS(COUNTED_KEYS(2, KEY_RO | KEY_ACCESS)),
        .group = "scripting", .since = "7.0.0", .complexity = "Depends on the script",
        .runs_script = true,
        .summary = "Runs a script from the script cache that may only read data, given its SHA1",
        .args = EVAL_ARGS("sha1") },
    { "script", NULL, -2, .group = "scripting", .since = "2.6.0",
        .complexity = "Depends on subcommand.", .summary = "Manages the script cache",
        .subcommands = script_subcommands },
    {}
};
