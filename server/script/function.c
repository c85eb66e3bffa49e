/* The commands FCALL, FCALL_RO and FUNCTION.
 *
 * Commands that change libraries are written to the journal while the list of libraries is locked,
 * so the journal has the changes in order. */
#include "server/script/function.h"
#include "common/glob.h"
#include "server/dispatch/admission.h"
#include "server/dispatch/busy_scripts.h"
#include "server/dispatch/dispatch.h"
#include "server/request/command_rows.h"
#include "server/request/help.h"
#include "server/script/libraries.h"
#include "server/script/script_flags.h"
#include "server/script/script_run.h"
#include "server/snapshot/rdb_payload.h"
#include "server/sys/clock.h"
#include "server/sys/log.h"

#include "common/memory.h"
#include "common/number.h"
#include <stdlib.h>

/* For clients, excluding the time spent serving others. */
enum {
    LOAD_LIMIT_MS = 500,
    RESTORE_LIMIT_MS = 2000,
    RESTORE_EACH_US = 1000 /* more per library */
};

/* FCALL has its own error for a key count that is not a number. */
static bool function_read_key_count(struct call *call, int *keys)
{
    int64_t value;
    if (number_parse(call->argv[2], &value))
        return script_key_count(call, keys);
    script_refuse(call, "Bad number of keys provided");
    return false;
}

/* A transaction may have deleted the function, and be about to load it again. So the request runs
 * once more, with the lock that keeps such transactions out (slot_locks_begin_undeclared). */
static void function_refuse_unknown(struct call *call)
{
    const struct command_run *run = &call->executor->run;
    if (run->uses_undeclared || call->in_exec || !call_from_client(call))
        script_refuse(call, "Function not found");
    else if (run->holds_all_slots)
        call_wait_for(call, &slot_queue_all);
    else
        call->wants = UNDECLARED_SLOTS;
}

/* name: as it was registered. */
static void function_run(struct call *call, const char *name, int keys, bool read_only)
{
    struct script_start start = { .read_only = read_only, .arguments = 2 };
    start.run = script_begin(call, true, name);
    start.vm = script_vm(start.run, VM_FUNCTIONS);
    if (libraries_push_function(start.vm, call->argv[1], &start.flags)) {
        const struct bytes *words = call->argv + 3;
        vm_push_array(start.vm, words, (size_t)keys);
        vm_push_array(start.vm, words + keys, (size_t)(call->argc - 3 - keys));
        script_run(&start);
    } else {
        function_refuse_unknown(call);
    }
    script_end(start.run);
}

static void function_call(struct call *call, bool read_only)
{
    int keys;
    const struct library_function *function;
    struct library *library = libraries_find_function(call->argv[1], &function);
    if (!library) {
        function_refuse_unknown(call);
        return;
    }
    if (function_read_key_count(call, &keys))
        function_run(call, function->name, keys, read_only);
    library_release(library);
}

static void function_fcall(struct call *call)
{
    function_call(call, false);
}

static void function_fcall_ro(struct call *call)
{
    function_call(call, true);
}

static enum request_writes function_writes(const struct bytes *argv, int argc)
{
    const struct library_function *function;
    struct library *library = libraries_find_function(argv[1], &function);
    if (!library)
        return REQUEST_MAY_WRITE;
    enum request_writes writes = script_flags_writes(function->flags);
    library_release(library);
    return writes;
}

/* ---- Changing libraries ---- */

/* The deadline for loading the libraries of a request; 0: no limit. */
static int64_t function_deadline(const struct call *call, int limit_ms)
{
    return call_from_client(call) ? clock_monotonic_us() + limit_ms * 1000 : 0;
}

/* Called while the list of libraries is locked. */
static void function_journal_change(void *arg)
{
    struct call *call = arg;
    call_changed(call);
    call_effect(call, call->argv, call->argc);
    if (!call->executor->run.in_transaction)
        call_flush_effects(call->executor, call->session);
}

/* While the code of a library runs, this node may become a replica, whose libraries are its
 * primary's, or writes may be paused. */
static bool function_may_still_change(struct call *call, struct error *error)
{
    if (call->in_exec)
        return true;
    const char *why = admission_refusal(call->session, call->entry->command->flags);
    if (why)
        return error_set(error, "%s", why);
    call->retry = admission_must_wait(call);
    return !call->retry;
}

static void function_load(struct call *call)
{
    struct error error;
    bool replace = false;
    for (int i = 2; i < call->argc - 1; i++) {
        if (!bytes_is(call->argv[i], "replace")) {
            reply_error(call->reply, "Unknown option given: %.*s", (int)call->argv[i].len,
                call->argv[i].data);
            return;
        }
        replace = true;
    }
    struct script_run *run = script_begin(call, true, call->entry->name);
    struct library *library = library_create(
        call->argv[call->argc - 1], run, function_deadline(call, LOAD_LIMIT_MS), replace, &error);
    script_end(run);
    if (library && function_may_still_change(call, &error) &&
        libraries_add(&library, 1, replace ? LIBRARIES_REPLACE : LIBRARIES_APPEND,
            function_journal_change, call, &error))
        reply_bulk_text(call->reply, library->name);
    else if (!call->retry)
        reply_error(call->reply, "%s", error.text);
    if (library)
        library_release(library);
}

static void function_delete(struct call *call)
{
    if (libraries_delete(call->argv[2], function_journal_change, call))
        reply_ok(call->reply);
    else
        reply_error(call->reply, "Library not found");
}

static void function_flush(struct call *call)
{
    if (call->argc > 3) {
        call_error_subcommand(call);
        return;
    }
    if (call->argc == 3 && !bytes_is(call->argv[2], "async") && !bytes_is(call->argv[2], "sync")) {
        reply_error(call->reply, "FUNCTION FLUSH only supports SYNC|ASYNC option");
        return;
    }
    libraries_flush(function_journal_change, call);
    reply_ok(call->reply);
}

/* ---- FUNCTION DUMP and RESTORE ---- */

static void function_dump(struct call *call)
{
    struct libraries list;
    struct rdb_writer writer;
    libraries_copy(&list);
    rdb_writer_init(&writer, &(struct rdb_writer_options){ .compress = true });
    for (size_t i = 0; i < list.count; i++) {
        rdb_write_byte(&writer, RDB_OPCODE_FUNCTION);
        rdb_write_string(&writer, (struct bytes){ list.items[i]->code, list.items[i]->code_len });
    }
    reply_bulk(call->reply, rdb_payload_end(&writer));
    rdb_writer_free(&writer);
    libraries_free(&list);
}

static void function_add_to_list(struct libraries *list, struct library *library)
{
    list->items = memory_resize(list->items, (list->count + 1) * sizeof(struct library *));
    list->items[list->count++] = library;
}

static bool function_read_payload(struct call *call, struct script_run *run, struct bytes payload,
    struct libraries *list, struct error *error)
{
    struct rdb_reader reader;
    uint8_t type;
    bool ok = true;
    int64_t deadline_us = function_deadline(call, RESTORE_LIMIT_MS);
    if (payload.len == RDB_PAYLOAD_TAIL)
        return true;
    bool more = rdb_payload_open(payload, &type, &reader);
    while (ok && more) {
        struct bytes code;
        struct library *library = NULL;
        if (type != RDB_OPCODE_FUNCTION)
            ok = error_set(error, "given type is not a function");
        else if (!rdb_read_string(&reader, &code, NULL))
            ok = error_set(error, "Failed loading library data");
        else
            library = library_create(code, run, deadline_us, true, error);
        if (library)
            function_add_to_list(list, library);
        ok = ok && library;
        if (deadline_us)
            deadline_us += RESTORE_EACH_US;
        more = ok && rdb_reader_offset(&reader) < payload.len - RDB_PAYLOAD_TAIL &&
               rdb_read_byte(&reader, &type, NULL);
    }
    rdb_reader_free(&reader);
    return ok;
}

static void function_restore(struct call *call)
{
    static const struct {
        const char *word;
        enum libraries_policy policy;
    } policies[] = { { "append", LIBRARIES_APPEND }, { "replace", LIBRARIES_REPLACE },
        { "flush", LIBRARIES_FLUSH } };
    enum { COUNT = sizeof(policies) / sizeof(policies[0]) };
    struct libraries list = {};
    struct error error;
    size_t chosen = 0;
    if (call->argc > 4) {
        call_error_subcommand(call);
        return;
    }
    while (call->argc == 4 && chosen < COUNT && !bytes_is(call->argv[3], policies[chosen].word))
        chosen++;
    if (chosen == COUNT) {
        reply_error(call->reply,
            "Wrong restore policy given, value should be either FLUSH, APPEND or REPLACE.");
        return;
    }
    if (!rdb_payload_verify(call->argv[2])) {
        reply_error(call->reply, RDB_PAYLOAD_BAD_TAIL);
        return;
    }
    struct script_run *run = script_begin(call, true, call->entry->name);
    bool ok = function_read_payload(call, run, call->argv[2], &list, &error);
    script_end(run);
    if (ok && function_may_still_change(call, &error) &&
        libraries_add(
            list.items, list.count, policies[chosen].policy, function_journal_change, call, &error))
        reply_ok(call->reply);
    else if (!call->retry)
        reply_error(call->reply, "%s", error.text);
    libraries_free(&list);
}

bool function_load_library(struct bytes code, struct error *error)
{
    struct library *library = library_create(code, NULL, 0, true, error);
    bool ok = library && libraries_add(&library, 1, LIBRARIES_APPEND, NULL, NULL, error);
    if (library)
        library_release(library);
    return ok;
}

/* ---- FUNCTION LIST, STATS and KILL ---- */

static void function_reply_flags(struct reply *reply, unsigned flags)
{
    size_t count = 0;
    for (const struct script_flag_name *row = script_flags_names; row->name; row++)
        count += (flags & row->flag) != 0;
    reply_set(reply, count);
    for (const struct script_flag_name *row = script_flags_names; row->name; row++)
        if (flags & row->flag)
            reply_simple(reply, row->name);
}

static void function_reply_library(
    struct reply *reply, const struct library *library, bool with_code)
{
    reply_map(reply, with_code ? 4 : 3);
    reply_bulk_text(reply, "library_name");
    reply_bulk_text(reply, library->name);
    reply_bulk_text(reply, "engine");
    reply_bulk_text(reply, "LUA");
    reply_bulk_text(reply, "functions");
    reply_array(reply, library->count);
    for (size_t i = 0; i < library->count; i++) {
        const struct library_function *function = &library->functions[i];
        reply_map(reply, 3);
        reply_bulk_text(reply, "name");
        reply_bulk_text(reply, function->name);
        reply_bulk_text(reply, "description");
        if (function->description)
            reply_bulk(reply, (struct bytes){ function->description, function->description_len });
        else
            reply_null(reply);
        reply_bulk_text(reply, "flags");
        function_reply_flags(reply, function->flags);
    }
    if (with_code) {
        reply_bulk_text(reply, "library_code");
        reply_bulk(reply, (struct bytes){ library->code, library->code_len });
    }
}

static void function_list(struct call *call)
{
    bool with_code = false, with_pattern = false;
    struct bytes pattern = { "*", 1 };
    for (int i = 2; i < call->argc; i++) {
        struct bytes word = call->argv[i];
        if (!with_code && bytes_is(word, "withcode")) {
            with_code = true;
        } else if (!with_pattern && bytes_is(word, "libraryname")) {
            if (i + 1 == call->argc) {
                reply_error(call->reply, "library name argument was not given");
                return;
            }
            with_pattern = true;
            pattern = call->argv[++i];
        } else {
            reply_error(call->reply, "Unknown argument %.*s", (int)word.len, word.data);
            return;
        }
    }
    struct libraries list;
    libraries_copy(&list);
    struct reply_mark mark = reply_deferred(call->reply);
    size_t count = 0;
    for (size_t i = 0; i < list.count; i++) {
        if (!glob_matches(pattern, bytes_of(list.items[i]->name), true))
            continue;
        function_reply_library(call->reply, list.items[i], with_code);
        count++;
    }
    reply_deferred_array(call->reply, mark, count);
    libraries_free(&list);
}

static void function_reply_running(
    void *arg, const char *name, const struct bytes *argv, int argc, int64_t ms)
{
    struct reply *reply = arg;
    reply_map(reply, 3);
    reply_bulk_text(reply, "name");
    reply_bulk_text(reply, name);
    reply_bulk_text(reply, "command");
    reply_array(reply, (size_t)argc);
    for (int i = 0; i < argc; i++)
        reply_bulk(reply, argv[i]);
    reply_bulk_text(reply, "duration_ms");
    reply_integer(reply, ms);
}

static void function_stats(struct call *call)
{
    struct reply *reply = call->reply;
    reply_map(reply, 2);
    reply_bulk_text(reply, "running_script");
    if (!busy_script_tell(true, function_reply_running, reply))
        reply_null(reply);
    reply_bulk_text(reply, "engines");
    reply_map(reply, 1);
    reply_bulk_text(reply, "LUA");
    reply_map(reply, 2);
    reply_bulk_text(reply, "libraries_count");
    reply_integer(reply, (int64_t)libraries_count());
    reply_bulk_text(reply, "functions_count");
    reply_integer(reply, (int64_t)libraries_function_count());
}

static void function_kill(struct call *call)
{
    const char *error = busy_script_kill(true);
    if (error)
        reply_error(call->reply, "%s", error);
    else
        reply_ok(call->reply);
}

/* ---- The table ---- */

#define FCALL_KEYS(access, text)                                                                   \
    KEYS(COUNTED_KEYS_NOTED(                                                                       \
        2, access, "We cannot tell how the keys will be used so we assume the worst, " text))

static const struct command_arg flush_modes[] = { TOKEN("async", "ASYNC"), TOKEN("sync", "SYNC"),
    {} };
static const struct command_arg restore_policies[] = { TOKEN("flush", "FLUSH"),
    TOKEN("append", "APPEND"), TOKEN("replace", "REPLACE"), {} };

#define ROW(name, run, arity, flags, ...)                                                          \
    ROW_OF("scripting", name, run, arity, flags, "7.0.0", __VA_ARGS__)
#define ALL_SHARDS(response) TIPS("request_policy:all_shards", "response_policy:" response)

static const struct command function_subcommands[] = {
    ROW("delete", function_delete, 3, CMD_NOSCRIPT | CMD_WRITE, "O(1)",
        "Deletes a library and its functions", .changes_scripts = true,
        .tips = ALL_SHARDS("all_succeeded"), .args = ARGS(ARG("library-name", ARG_STRING))),
    ROW("dump", function_dump, 2, CMD_NOSCRIPT, "O(N), N functions",
        "Returns all libraries in a binary form for FUNCTION RESTORE"),
    ROW("flush", function_flush, -2, CMD_NOSCRIPT | CMD_WRITE, "O(N), N functions",
        "Deletes all libraries", .changes_scripts = true, .tips = ALL_SHARDS("all_succeeded"),
        .args = ARGS(CHOICE("async", ARG_OPTIONAL, flush_modes))),
    HELP_ROW("scripting", "7.0.0"),
    ROW("kill", function_kill, 2, CMD_NOSCRIPT | CMD_ALLOW_BUSY, "O(1)",
        "Stops running functions that have not written any data yet",
        .tips = ALL_SHARDS("one_succeeded")),
    ROW("list", function_list, -2, CMD_NOSCRIPT, "O(N), N functions",
        "Lists the libraries and their functions", .tips = TIPS("nondeterministic_output_order"),
        .args = ARGS(OPTION("library-name-pattern", ARG_STRING, "LIBRARYNAME", NULL),
            OPTION("withcode", ARG_PURE_TOKEN, "WITHCODE", NULL))),
    ROW("load", function_load, -3, CMD_NOSCRIPT | CMD_WRITE | CMD_DENYOOM,
        "O(1), plus the time to run the library's code", "Creates a library of functions",
        .runs_script = true, .changes_scripts = true, .tips = ALL_SHARDS("all_succeeded"),
        .args = ARGS(
            OPTION("replace", ARG_PURE_TOKEN, "REPLACE", NULL), ARG("function-code", ARG_STRING))),
    ROW("restore", function_restore, -3, CMD_NOSCRIPT | CMD_WRITE | CMD_DENYOOM,
        "O(N), N functions", "Restores the libraries that FUNCTION DUMP has returned",
        .runs_script = true, .changes_scripts = true, .tips = ALL_SHARDS("all_succeeded"),
        .args = ARGS(
            ARG("serialized-value", ARG_STRING), CHOICE("policy", ARG_OPTIONAL, restore_policies))),
    ROW("stats", function_stats, 2, CMD_NOSCRIPT | CMD_ALLOW_BUSY, "O(1)",
        "Shows the running function and the number of functions",
        .tips = TIPS(
            "nondeterministic_output", "request_policy:all_shards", "response_policy:special")),
    {}
};

#define FCALL_ARGS                                                                                 \
    ARGS(ARG("function", ARG_STRING), ARG("numkeys", ARG_INTEGER),                                 \
        { "key", ARG_KEY, ARG_OPTIONAL | ARG_MULTIPLE, NULL, 0, NULL, NULL },                      \
        { "arg", ARG_STRING, ARG_OPTIONAL | ARG_MULTIPLE, NULL, 0, NULL, NULL })

enum {
    FCALL_FLAGS =
        CMD_MOVABLE_KEYS | CMD_NOSCRIPT | CMD_SKIP_MONITOR | CMD_NO_MANDATORY_KEYS | CMD_STALE
};

const struct command function_commands[] = {
    ROW("fcall", function_fcall, -3, FCALL_FLAGS | CMD_MAY_REPLICATE, "Depends on the function",
        "Calls a function", .keys = FCALL_KEYS(KEY_RW | KEY_ACCESS | KEY_UPDATE, "RW and UPDATE"),
        .runs_script = true, .args = FCALL_ARGS, .writes = function_writes),
    ROW("fcall_ro", function_fcall_ro, -3, FCALL_FLAGS | CMD_READONLY, "Depends on the function",
        "Calls a function that may only read data",
        .keys = FCALL_KEYS(KEY_RO | KEY_ACCESS, "RO and ACCESS"), .runs_script = true,
        .args = FCALL_ARGS),
    ROW("function", NULL, -2, 0, "Depends on subcommand.", "Manages function libraries",
        .subcommands = function_subcommands),
    {}
};
