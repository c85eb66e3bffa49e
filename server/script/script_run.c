/* Runs scripts and functions.
 *
 * A script counts as one command. It holds the locks of its slots until it ends, and its changes
 * are written to the journal as one unit. Its commands run one after the other like those of a
 * transaction, but each one is checked when it is called (script_command.c). script_slots.c says
 * which slots a script may use.
 *
 * A script of a client runs on a stack of its own (request/suspension.h). After BUSY_SLOW_US, its
 * slots are marked as held for long, and it is suspended: from then on it runs for a millisecond in
 * each turn of its worker, which serves all other clients in between. Commands that need the
 * script's slots wait in their queues (store/slot_queue.h), or get -BUSY after
 * busy-reply-threshold. Compiling the script and copying its arguments can take long, too, and
 * count as part of the run.
 *
 * A script that has not written anything can be killed, and others can stop all turns while it is
 * suspended. Once it has written, they have to wait for its end. */
#include "server/script/script_run.h"

#include "common/memory.h"
#include "common/number.h"
#include "server/config/config.h"
#include "server/dispatch/busy_scripts.h"
#include "server/dispatch/dispatch.h"
#include "server/dispatch/evict.h"
#include "server/dispatch/redirect.h"
#include "server/dispatch/slot_locks.h"
#include "server/dispatch/transaction.h"
#include "server/pubsub/monitor.h"
#include "server/pubsub/push.h"
#include "server/request/condition.h"
#include "server/request/suspension.h"
#include "server/request/write_lease.h"
#include "server/script/libraries.h"
#include "server/script/script.h"
#include "server/script/script_cache.h"
#include "server/script/script_flags.h"
#include "server/script/script_reply.h"
#include "server/sys/clock.h"
#include "server/sys/log.h"
#include "server/sys/thread_pool.h"
#include <stdlib.h>

enum {
    SCRIPTS_MAX = 64,  /* of an executor, that are under way at once */
    CONTEXTS_KEPT = 8, /* contexts that stay when no script uses them */
    IDLE_KB = 1024,    /* memory that a Lua state may keep then, unless it was used last */
};

static struct script_context *script_run_take_context(struct executor *executor)
{
    struct script_context *context = executor->free_scripts;
    if (context) {
        executor->free_scripts = context->next;
        executor->free_script_count--;
    } else {
        context = memory_alloc_zeroed(1, sizeof(*context));
        context->commands.session.executor = executor;
        context->commands.rights = &context->script.rights;
    }
    if (++executor->script_count == SCRIPTS_MAX) {
        slot_lock_acquire(&executor->scripts_full);
        slot_lock_hold_long(&executor->scripts_full);
    }
    return context;
}

/* In a background thread: destroying a large state is slow. */
static void script_run_destroy_vm(void *vm)
{
    vm_destroy(vm);
}

static void script_run_drop_vm(struct script_context *context, enum vm_kind kind)
{
    struct vm *vm = context->vms[kind];
    context->vms[kind] = NULL;
    if (kind == VM_FUNCTIONS)
        libraries_unload(vm);
    thread_pool_run(0, script_run_destroy_vm, vm);
}

/* Drops the context's Lua states that use more than this many KB. */
static void script_run_drop_larger(struct script_context *context, int kb)
{
    for (int kind = 0; kind < VM_KINDS; kind++)
        if (context->vms[kind] && lua_gc(context->vms[kind]->L, LUA_GCCOUNT, 0) > kb)
            script_run_drop_vm(context, (enum vm_kind)kind);
}

/* The context that is returned last is taken first, so it keeps its states, however large. */
static void script_run_return_context(struct executor *executor, struct script_context *context)
{
    if (executor->script_count-- == SCRIPTS_MAX)
        slot_lock_release(&executor->scripts_full);
    bool is_kept = executor->free_script_count < CONTEXTS_KEPT;
    if (!is_kept)
        script_run_drop_larger(context, -1);
    else if (executor->free_scripts)
        script_run_drop_larger(executor->free_scripts, IDLE_KB);
    if (is_kept) {
        context->next = executor->free_scripts;
        executor->free_scripts = context;
        executor->free_script_count++;
        return;
    }
    reply_free(&context->commands.session.reply);
    free(context->commands.session.name);
    free(context);
}

struct vm *script_vm(struct script_run *run, enum vm_kind kind)
{
    struct vm **vm = &script_of_run(run)->context->vms[kind];
    if (*vm && kind == VM_EVAL && (*vm)->generation != script_cache_generation()) {
        vm_destroy(*vm);
        *vm = NULL;
    }
    if (!*vm) {
        *vm = vm_create(kind);
        if (kind == VM_EVAL)
            (*vm)->generation = script_cache_generation();
    }
    (*vm)->run = run;
    return *vm;
}

void script_refuse(struct call *call, const char *why)
{
    monitor_note_script(call);
    reply_error(call->reply, "%s", why);
}

bool script_key_count(struct call *call, int *count)
{
    int64_t value;
    if (!call_integer(call, 2, &value)) {
        monitor_note_script(call);
        return false;
    }
    if (value > call->argc - 3)
        script_refuse(call, "Number of keys can't be greater than number of args");
    else if (value < 0)
        script_refuse(call, "Number of keys can't be negative");
    else
        *count = (int)value;
    return value >= 0 && value <= call->argc - 3;
}

/* ---- Checks before a script starts ---- */

/* Returns the error if a script with these flags may not run now; otherwise NULL. It may be in
 * `moved`, which has REDIRECT_TEXT_MAX bytes. */
static const char *script_run_refuse(
    const struct call *call, const struct script_start *start, char *moved)
{
    static const char stale[] =
        "MASTERDOWN Link with MASTER is down and replica-serve-stale-data is set to 'no'.";
    uint32_t conditions = script_conditions(call);
    bool is_trusted = !call_from_client(call);
    bool is_stale = conditions & CONDITION_STALE && !config_is(CONFIG_REPLICA_SERVE_STALE_DATA);
    unsigned flags = start->flags;
    bool short_of_memory = call->executor->run.out_of_memory && !is_trusted &&
                           !(flags & (SCRIPT_COMPATIBLE | SCRIPT_ALLOW_OOM | SCRIPT_NO_WRITES));
    if (short_of_memory && !call->in_exec) /* commands that use memory get the same error */
        return EVICT_REFUSAL;
    if (flags & SCRIPT_COMPATIBLE)
        return is_stale ? stale : NULL;
    if (flags & SCRIPT_NO_CLUSTER && dispatch_is_cluster())
        return "Can not run script on cluster, 'no-cluster' flag is set.";
    if (is_stale && !(flags & SCRIPT_ALLOW_STALE))
        return stale;
    if (flags & SCRIPT_NO_WRITES || is_trusted)
        return NULL;
    if (redirect_to_primary(call->session, CMD_WRITE))
        return redirect_to_primary(call->session, CMD_WRITE);
    if (conditions & CONDITION_REPLICA && !start->read_only && redirect_of_write(call, moved))
        return moved;
    if (conditions & CONDITION_REPLICA && config_is(CONFIG_REPLICA_READ_ONLY))
        return "READONLY You can't write against a read only replica.";
    if (conditions & CONDITION_RDB_FAILING && !(conditions & CONDITION_REPLICA))
        return "MISCONF Redis is configured to save RDB snapshots, but it's currently unable to "
               "persist to disk. Writable scripts are blocked. Use 'no-writes' flag for read only "
               "scripts.";
    if (conditions & CONDITION_AOF_FAILING && !(conditions & CONDITION_REPLICA))
        return "MISCONF Redis is configured to persist data to AOF, but it's currently unable to "
               "persist to disk. Writable scripts are blocked. Use 'no-writes' flag for read only "
               "scripts. AOF error: the file cannot be written";
    if (start->read_only)
        return "Can not execute a script with write flag using *_ro command.";
    if (conditions & CONDITION_FEW_REPLICAS && !(conditions & CONDITION_REPLICA))
        return "NOREPLICAS Not enough good replicas to write.";
    if (short_of_memory)
        return "OOM allow-oom flag is not set on the script, can not run it when used memory > "
               "'maxmemory'";
    return NULL;
}

/* ---- Long-running scripts ---- */

/* Marks the slots that were locked before the script, or its transaction, began. */
static void script_run_mark_declared_slots(struct executor *executor)
{
    const struct command_run *run = &executor->run;
    if (run->holds_all_slots && !run->extra_is_all) {
        for (unsigned database = 0; database < store_databases(executor->store); database++)
            for (unsigned number = 0; number < SLOT_COUNT; number++)
                slot_lock_hold_long(&store_slot(executor->store, database, number)->lock);
        return;
    }
    for (size_t i = 0; i < run->held_count; i++)
        slot_lock_hold_long(&run->held[i]->lock);
}

/* The scripts of a transaction mark each slot only once. */
static void script_run_mark_slots(const struct call *call)
{
    struct executor *executor = call->executor;
    struct transaction *transaction = call->in_exec ? call->session->transaction : NULL;
    const struct command_run *run = &executor->run;
    slot_locks_hold_undeclared_long(executor);
    if (!transaction || !transaction->slots_are_long)
        script_run_mark_declared_slots(executor);
    for (size_t i = transaction ? transaction->long_extra_count : 0; i < run->extra_count; i++)
        slot_lock_hold_long(&run->extra[i]->lock);
    if (transaction) {
        transaction->slots_are_long = true;
        transaction->long_extra_count = run->extra_count;
    }
}

void script_become_slow(struct script *script)
{
    if (script->slow)
        return;
    script->slow = true;
    acl_rights_keep(&script->rights);
    busy_script_enter(&script->run.script);
    script_run_mark_slots(script->call);
    session_leave_queues(script->call->session, false); /* those that earlier commands have kept */
}

static void script_run_report_busy(struct script *script)
{
    log_write(LOG_WARNING,
        "Slow script detected: still in execution after %lld milliseconds. You can try killing the "
        "script using the %s command. Script name is: %s.",
        (long long)config_number(CONFIG_BUSY_REPLY_THRESHOLD),
        script->run.script.is_function ? "FUNCTION KILL" : "SCRIPT KILL", script->run.script.name);
    script->reported = true;
    executor_retry_all(); /* waiting clients get -BUSY now */
}

static void script_run_tick(struct script_run *run)
{
    struct script *script = script_of_run(run);
    struct executor *executor = script->call->executor;
    int64_t now = clock_monotonic_us();
    /* One that restarts may have joined a queue, and would miss its turn while it is suspended. */
    if (now - executor->run.scripts_since_us < BUSY_SLOW_US ||
        script_state(run) == SCRIPT_RESTARTING)
        return;
    script_become_slow(script);
    atomic_store(&run->script.run_us, now - run->script.start_us - script->yielded_us);
    if (!script->reported && busy_script_is_over_threshold(&run->script))
        script_run_report_busy(script);
    /* Each script of a transaction comes here, however short it is. */
    if (!suspension_is_possible(executor) || now - executor->run.resumed_us < BUSY_SLOW_US)
        return;
    suspension_give_way(executor);
    executor->run.resumed_us = clock_monotonic_us();
    script->yielded_us += executor->run.resumed_us - now;
}

static void script_run_set_protocol(struct script_run *run, int protocol)
{
    run->protocol = protocol;
}

static void script_run_set_replication(struct script_run *run, bool aof, bool replicas)
{
    script_of_run(run)->call->executor->run.hide_from =
        (aof ? 0 : HIDE_FROM_AOF) | (replicas ? 0 : HIDE_FROM_REPLICAS);
}

static const struct script_host script_run_host = { .call = script_command_run,
    .may_run = script_command_is_permitted,
    .set_protocol = script_run_set_protocol,
    .set_replication = script_run_set_replication,
    .tick = script_run_tick };

/* ---- Start and end ---- */

/* Prepares the session in which the script's commands run. It has the caller's identity and
 * permissions, but its own database, transaction and replies. */
static void script_run_prepare_session(struct script_context *context, const struct call *call)
{
    enum {
        KEPT = SESSION_ASKING | SESSION_READONLY | SESSION_PRIMARY | SESSION_LOADER |
               SESSION_AUTHENTICATED | SESSION_NO_TOUCH | SESSION_UNIX_SOCKET
    };
    struct session *session = &context->commands.session;
    const struct session *caller = call->session;
    session->id = caller->id;
    session->flags = caller->flags & KEPT;
    session->database = caller->database;
    session->tls = caller->tls;
    session->created_ms = caller->created_ms;
    session->reply.muted = false;
    if (strcmp(session->name ? session->name : "", caller->name ? caller->name : "") != 0) {
        free(session->name); /* a copy, because the caller may leave while the script runs */
        session->name = caller->name ? memory_copy_text(caller->name) : NULL;
    }
    memcpy(session->peer, caller->peer, sizeof(session->peer));
    memcpy(session->local, caller->local, sizeof(session->local));
    reply_cut(&session->reply, 0);
}

static struct acl_rights script_run_find_rights(const struct call *call)
{
    const struct transaction *transaction = call->session->transaction;
    if (transaction && transaction->rights)
        return (struct acl_rights){ .user = transaction->rights->user };
    return acl_rights_of(call->session);
}

struct script_run *script_begin(struct call *call, bool is_function, const char *name)
{
    struct executor *executor = call->executor;
    struct script_context *context = script_run_take_context(executor);
    int64_t now = clock_monotonic_us();
    context->script = (struct script){
        .run = { .script = { .name = name,
                     .is_function = is_function,
                     .from_primary = !call_from_client(call),
                     .must_finish = call->in_exec && executor->run.must_finish &&
                                    !(executor->run.conditions & CONDITION_REPLICA),
                     .state = SCRIPT_RUNNING,
                     .start_us = now,
                     .argv = call->argv,
                     .argc = call->argc },
            .host = &script_run_host,
            .protocol = 2,
            .ticked_us = now },
        .context = context,
        .call = call,
        .rights = script_run_find_rights(call)
    };
    context->script.lacks_slots = script_slots_are_too_few(&context->script);
    if (!context->script.lacks_slots) /* otherwise it keeps its place before later scripts */
        session_begins_script(call->session);
    if (!call->in_exec || !executor->run.scripts_since_us)
        executor->run.scripts_since_us = now;
    else
        script_run_tick(&context->script.run); /* many short scripts can take long, too */
    return &context->script.run;
}

void script_end(struct script_run *run)
{
    struct script *script = script_of_run(run);
    struct script_context *context = script->context;
    for (int kind = 0; kind < VM_KINDS; kind++)
        if (context->vms[kind])
            context->vms[kind]->run = NULL;
    if (script->slow)
        busy_script_leave(&script->run.script);
    acl_rights_free(&script->rights);
    script_reply_clear(&context->commands.session.reply); /* a killed script may have left one */
    script_run_return_context(script->call->executor, context);
}

/* If the write lease has run out during a script, another node may be the primary by now. Blocked
 * clients must not get what the script has written until that is known. */
static void script_run_await_lease(struct script *script)
{
    enum { POLL_MS = 5 };
    struct executor *executor = script->call->executor;
    while (script->slow && script_state(&script->run) == SCRIPT_WRITING && write_lease_is_over() &&
           suspension_is_possible(executor))
        suspension_sleep_for(executor, POLL_MS);
}

void script_run(const struct script_start *start)
{
    struct script *script = script_of_run(start->run);
    struct call *call = script->call;
    struct executor *executor = call->executor;
    char moved[REDIRECT_TEXT_MAX];
    const char *why =
        script_must_end(&script->run) ? SCRIPT_KILLED_TEXT : script_run_refuse(call, start, moved);
    if (why) {
        lua_pop(start->vm->L, start->arguments + 1);
        script_refuse(call, why);
        return;
    }
    if (script->lacks_slots) {
        script_slots_ask_for_more(script);
        lua_pop(start->vm->L, start->arguments + 1);
        return;
    }
    if (!call->was_shown)
        monitor_note_script(call);
    call->was_shown = true;
    bool compatible = start->flags & SCRIPT_COMPATIBLE;
    script->read_only = start->read_only || (!compatible && start->flags & SCRIPT_NO_WRITES);
    script->may_use_memory = start->flags & SCRIPT_ALLOW_OOM;
    script->may_cross = compatible || start->flags & SCRIPT_ALLOW_CROSS_SLOT;
    executor->run.metered.is_cross_slot = !compatible && script->may_cross;
    script->slot = call->slot && dispatch_is_cluster() ? store_slot_number(call->store, call->slot)
                                                       : SCRIPT_NO_SLOT;
    bool in_transaction = executor->run.in_transaction, counted = false;
    script_run_prepare_session(script->context, call);
    executor->run.in_transaction = true;
    script->kept_push = push_mark(executor);
    vm_call(start->vm, &script->run, start->arguments, call->reply, &counted);
    script_run_await_lease(script);
    if (call->wants != DECLARED_SLOTS) /* the script will run again and send them again */
        push_discard_after(executor, script->kept_push);
    executor->run.in_transaction = in_transaction;
    executor->run.hide_from = 0;
    if (counted)
        call->error_counted = true;
}
