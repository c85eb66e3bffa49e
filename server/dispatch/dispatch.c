/* From a request to its reply. The checks come in Redis's order: does the command exist, is the
 * number of arguments right, may the client run it; is the request for this node; may it run now;
 * is it to be queued for a transaction. Its slots are locked from the check of the node until its
 * effects are in the journal. */
#include "server/dispatch/dispatch.h"

#include "server/config/config.h"
#include "server/dispatch/acl_access.h"
#include "server/dispatch/admission.h"
#include "server/dispatch/block.h"
#include "server/dispatch/busy_scripts.h"
#include "server/dispatch/client_info.h"
#include "server/dispatch/evict.h"
#include "server/dispatch/import_access.h"
#include "server/dispatch/migrating_keys.h"
#include "server/dispatch/redirect.h"
#include "server/dispatch/slot_locks.h"
#include "server/dispatch/transaction.h"
#include "server/pubsub/monitor.h"
#include "server/pubsub/push.h"
#include "server/pubsub/tracking.h"
#include "server/request/command_keys.h"
#include "server/request/pause.h"
#include "server/stats/commandlog.h"
#include "server/stats/errorstats.h"
#include "server/stats/hotkeys.h"
#include "server/stats/latency.h"
#include "server/stats/slot_stats.h"
#include "server/sys/clock.h"
#include "server/sys/log.h"
#include <stdio.h>

/* Set once by dispatch_init. */
static bool is_cluster;
static uint64_t slow_ticks; /* SLOW_REQUEST_US; set by dispatch_init */

void dispatch_init(bool cluster_enabled)
{
    is_cluster = cluster_enabled;
    slow_ticks = clock_us_to_ticks(SLOW_REQUEST_US);
}

bool dispatch_is_cluster(void)
{
    return is_cluster;
}

bool dispatch_refuses_databases(const struct call *call)
{
    return is_cluster && store_databases(call->store) == 1;
}

/* ---- Preparing ---- */

/* Clients use the names that rename-command has given. The journal also has original names: those
 * of effects, such as the DEL of an expired key. */
static const struct command_entry *dispatch_find_command(
    struct request *request, const struct request *before)
{
    if (before && before->entry && !before->entry->command->subcommands && !before->container &&
        bytes_equal(before->argv[0], request->argv[0])) {
        request->container = NULL;
        return before->entry;
    }
    bool from_stream =
        request->session->flags & (SESSION_PRIMARY | SESSION_LOADER | SESSION_IMPORT);
    return __builtin_expect(from_stream, 0)
               ? command_lookup_original(request->argv, request->argc, &request->container)
               : command_lookup(request->argv, request->argc, &request->container);
}

void dispatch_prepare(
    struct executor *executor, struct request *request, const struct request *before)
{
    request->entry = dispatch_find_command(request, before);
    request->slot = NULL;
    request->hash = 0;
    request->first_key = 0;
    request->repeats = request->has_member = false;
    request->database = request->session->database;
    if (!request->entry || !request->entry->command->keys)
        return;
    const struct command *command = request->entry->command;
    int position = command->keys->index;
    if (!command_has_one_key(command)) {
        if (command_keys_list_slotted(command, request->argv, request->argc, &position, 1) < 1)
            return;
    } else if (position >= request->argc) {
        return;
    }
    struct bytes key = request->argv[position];
    request->first_key = position;
    if (before && before->slot && before->database == request->database &&
        bytes_equal(before->argv[before->first_key], key)) {
        request->slot = before->slot;
        request->hash = before->hash;
        request->repeats = true;
        return;
    }
    request->slot = store_slot(executor->store, request->session->database, slot_of_key(key));
    __builtin_prefetch(request->slot);
    request->hash = store_hash(executor->store, key);
}

/* ---- Running ---- */

static void dispatch_note_slow(const struct call *call, uint64_t us)
{
    call->executor->now_is_past |= us > 1000;
    if (!call->in_exec) /* otherwise it is part of a script or transaction, which is counted */
        executor_note_slow(call->executor, us);
}

static uint64_t dispatch_run_call(struct call *call)
{
    struct executor *executor = call->executor;
    struct command_counter *counter = &executor->commands[call->entry->id];
    call->errors = call->reply->errors;
    size_t reply_before = reply_size(call->reply);
    uint64_t start = clock_ticks();
    call->entry->command->run(call);
    if (__builtin_expect(call->wants != DECLARED_SLOTS, 0))
        return 0;
    uint64_t ticks = clock_ticks() - start;
    if (__builtin_expect(ticks > slow_ticks, 0))
        dispatch_note_slow(call, clock_ticks_to_us(ticks));
    executor->run.metered.effect_bytes = executor->run.effects.len;
    call_journal(call);
    if (__builtin_expect(call->still_waits, 0)) {
        block_count_later(call, ticks);
    } else {
        counter_add(&counter->calls, 1);
        counter_add(&counter->ticks, ticks);
        counter_add(&executor->counters.commands, 1);
        call->session->commands++;
    }
    if (__builtin_expect(call->reply->errors != call->errors, 0)) {
        counter_add(&counter->failed, 1);
        if (!call->error_counted) {
            counter_add(&executor->counters.errors, 1);
            errorstats_count(call->reply->last_error);
        }
    }
    commandlog_note(call, ticks, reply_size(call->reply) - reply_before);
    latency_note(call, ticks);
    /* EVAL_RO is not shown by MONITOR, and reads nothing itself: its commands do */
    if (__builtin_expect(call->session->flags & SESSION_TRACKING, 0) &&
        (call->entry->command->flags & (CMD_READONLY | CMD_SKIP_MONITOR)) == CMD_READONLY)
        tracking_remember(call->session, call);
    monitor_note(call);
    if (!call->in_exec)
        call->session->last_command = call->entry->id + 1;
    return ticks;
}

/* Not inlined, so that requests without meters need not save registers. */
__attribute__((noinline)) static void dispatch_run_metered(struct call *call, unsigned meters)
{
    size_t before = reply_size(call->reply), effects_before = call->executor->run.effects.len;
    uint64_t ticks = dispatch_run_call(call);
    if (call->wants != DECLARED_SLOTS)
        return;
    size_t reply_bytes = reply_size(call->reply) - before;
    if (meters & METER_SLOTS && !call->still_waits)
        slot_stats_note(call, ticks, reply_bytes, effects_before);
    if (meters & METER_HOTKEYS)
        hotkeys_note(call, ticks, reply_bytes);
}

void dispatch_call(struct call *call)
{
    unsigned meters = stats_meters_on();
    if (__builtin_expect(meters == 0, 1))
        dispatch_run_call(call);
    else
        dispatch_run_metered(call, meters);
}

/* The command has not run, and its error is in the reply. entry: NULL if it is unknown. */
static void dispatch_count_refusal(
    struct executor *executor, struct session *session, const struct command_entry *entry)
{
    transaction_break(session);
    if (entry)
        counter_add(&executor->commands[entry->id].rejected, 1);
    counter_add(&executor->counters.errors, 1);
    errorstats_count(session->reply.last_error);
}

void dispatch_try_again(struct call *call)
{
    struct executor *executor = call->executor;
    struct command_counter *counter = &executor->commands[call->entry->id];
    if (!acl_allows_request(call->session, call->entry, call->argv, call->argc)) {
        dispatch_count_refusal(executor, call->session, call->entry);
        call->refused = true;
        return;
    }
    call->errors = call->reply->errors;
    size_t reply_before = reply_size(call->reply), effects_before = executor->run.effects.len;
    uint64_t start = clock_ticks();
    call->entry->command->run(call);
    uint64_t ticks = clock_ticks() - start;
    counter_add(&counter->ticks, ticks);
    size_t replicated = slot_stats_replicated(call, executor->run.effects.len - effects_before);
    call_journal(call);
    slot_stats_note_later(call, ticks, reply_size(call->reply) - reply_before + replicated);
    if (!call->still_waits)
        commandlog_note(call, ticks, reply_size(call->reply) - reply_before);
    if (call->reply->errors == call->errors)
        return;
    counter_add(&counter->failed, 1);
    counter_add(&executor->counters.errors, 1);
    errorstats_count(call->reply->last_error);
}

/* ---- Refusing ---- */

static void dispatch_refuse(struct call *call, const char *error)
{
    if (call->entry->command->flags & CMD_EXEC)
        admission_abort_exec(call, error);
    else
        reply_error(call->reply, "%s", error);
    call->refused = true;
}

/* A long script is in the way: the client waits, and gets -BUSY after busy-reply-threshold. */
static enum dispatch_result dispatch_wait_for_script(struct call *call)
{
    const char *error = call_from_client(call) ? busy_script_error() : NULL;
    call->retry = false;
    if (!error)
        return DISPATCH_RETRY;
    dispatch_refuse(call, error);
    return DISPATCH_DONE;
}

/* A node that has just been elected is still a replica for an instant. Requests for its slots wait
 * (redirect_is_outdated), and so must requests without a key. */
static bool dispatch_is_between_roles(const struct call *call)
{
    enum { BETWEEN = CONDITION_REPLICA | CONDITION_SLOTS_OUTDATED };
    return !call->slot && (condition_all() & BETWEEN) == BETWEEN;
}

/* A node that has been replaced stays a primary until its scripts have ended. FLUSHALL must not run
 * just before it becomes a replica. */
static bool dispatch_awaits_demotion(const struct call *call)
{
    return !call->slot && call_from_client(call) &&
           admission_flags(call->session, call->entry->command) & CMD_WRITE &&
           redirect_is_deposed();
}

/* While FAILOVER hands over, the new primary is still a replica and would send the client back. So
 * the request waits. */
static enum dispatch_result dispatch_redirect_to_primary(struct call *call, const char *error)
{
    if (pause_is_for(PAUSE_FAILOVER))
        return DISPATCH_RETRY;
    reply_error(call->reply, "%s", error);
    if (call->entry->command->flags & CMD_EXEC)
        transaction_discard(call->session);
    call->refused = true;
    return DISPATCH_DONE;
}

/* A transaction whose slot has moved is redirected, whatever else is wrong here: its client would
 * not try again after another error. */
static enum dispatch_result dispatch_refuse_or_redirect(struct call *call, const char *error)
{
    if (redirect_to_primary(call->session, admission_flags(call->session, call->entry->command)))
        return dispatch_redirect_to_primary(call, error);
    bool is_here = !(call->entry->command->flags & CMD_EXEC) || transaction_is_here(call);
    if (call->retry)
        return dispatch_wait_for_script(call);
    if (is_here) {
        dispatch_refuse(call, error);
    } else {
        transaction_discard(call->session);
        call->refused = true;
    }
    return DISPATCH_DONE;
}

/* Whether this node serves the slot to the client. If not, the redirect is in the reply, or
 * call->retry is set. */
static bool dispatch_is_served(struct call *call, size_t key_count)
{
    enum { SLOW = CONDITION_CLUSTER_DOWN | CONDITION_SLOTS_OUTDATED };
    if (!is_cluster)
        return true;
    if (__builtin_expect(call->slot->serving == SLOT_MINE && !(condition_all() & SLOW), 1))
        return true;
    const struct command *command = call->entry->command;
    if (command->is_local)
        return true;
    call->retry = redirect_is_outdated(call->session, call->slot);
    if (call->retry)
        return false;
    struct redirect redirect = { .slot = call->slot,
        .flags = command->flags,
        .key_count = key_count,
        .moves_keys = command->flags & CMD_MOVES_KEYS };
    /* After a queued SELECT, the keys are in a slot that is not locked. EXEC looks for them. */
    if (redirect_counts_missing(call->slot) &&
        transaction_database(call->session) == call->database)
        redirect_add_keys(
            &redirect, call->store, call->database, call->now, command, call->argv, call->argc);
    return redirect_is_served(call->session, call->reply, &redirect);
}

/* After PSYNC a replica gets no replies. If it sends a request that produces one, it is not a real
 * replica. */
static void dispatch_drop_replica(struct call *call)
{
    struct buffer replica = {};
    client_describe(&replica, call->session, call->now);
    log_write(LOG_WARNING, "Replica generated a reply to command '%s', disconnecting it: %.*s",
        call->entry->name, (int)replica.len, replica.data);
    buffer_free(&replica);
    if (call->entry->command->flags & (CMD_READONLY | CMD_WRITE | CMD_MAY_REPLICATE))
        log_write(LOG_WARNING,
            "== CRITICAL == This primary is sending an error to its replica: 'Replica can't "
            "interact with the keyspace' after processing the command '%s'",
            call->entry->name);
    call->session->flags |= SESSION_CLOSE_NOW;
    call->refused = true;
}

/* A subscriber that speaks RESP2 could not tell replies from messages, so it may run only a few
 * commands. A client that gets MONITOR's stream must not touch keys. False: the error is in the
 * reply. */
static bool dispatch_is_for_listener(struct call *call)
{
    const struct session *session = call->session;
    if (session->flags & SESSION_IMPORT)
        return import_access_admits(call);
    if (session->flags & SESSION_REPLICA && !call->entry->command->from_replica) {
        dispatch_drop_replica(call);
        return false;
    }
    unsigned flags = call->entry->command->flags;
    if (session->flags & SESSION_SUBSCRIBED && session->reply.protocol == 2) {
        if (flags & CMD_WHILE_SUBSCRIBED)
            return true;
        char error[192];
        snprintf(error, sizeof(error),
            "Can't execute '%s': only (P|S)SUBSCRIBE / (P|S)UNSUBSCRIBE / PING / QUIT / RESET are "
            "allowed in this context",
            call->entry->name);
        dispatch_refuse(call, error);
        return false;
    }
    if (session->flags & SESSION_MONITOR &&
        flags & (CMD_WRITE | CMD_READONLY | CMD_MAY_REPLICATE)) {
        reply_error(call->reply, "Replica can't interact with the keyspace");
        call->refused = true;
        return false;
    }
    return true;
}

/* Whether the command is only added to a transaction. */
static bool dispatch_only_queues(const struct call *call)
{
    return call->session->transaction && !(call->entry->command->flags & CMD_IN_MULTI);
}

/* A transaction must find the same scripts and functions from its start to its end. */
static bool dispatch_must_exclude_transactions(const struct call *call)
{
    return call->entry->command->changes_scripts && !call->executor->run.uses_undeclared &&
           !(call->session->flags & SESSION_LOADER);
}

/* The checks that need the slots' locks; then runs the command, or queues it. */
static enum dispatch_result dispatch_run_locked(struct call *call, size_t key_count)
{
    struct session *session = call->session;
    const struct command *command = call->entry->command;
    if (call->slot && !dispatch_is_served(call, key_count)) {
        call->refused = !call->retry;
        return call->retry ? dispatch_wait_for_script(call) : DISPATCH_DONE;
    }
    const char *error = admission_refusal(session, admission_flags(session, command));
    if (!error && dispatch_awaits_demotion(call))
        error = ADMISSION_READONLY;
    if (__builtin_expect(error != NULL, 0))
        return dispatch_is_between_roles(call) ? DISPATCH_RETRY
                                               : dispatch_refuse_or_redirect(call, error);
    if (__builtin_expect(session->flags & (SESSION_SUBSCRIBED | SESSION_MONITOR | SESSION_REPLICA |
                                              SESSION_IMPORT),
            0) &&
        !dispatch_is_for_listener(call))
        return DISPATCH_DONE;
    if (__builtin_expect(busy_script_any(), 0) && command->flags & CMD_ALL_SLOTS &&
        call_from_client(call) && !dispatch_only_queues(call)) {
        call_wait_for(call, &slot_queue_all);
        return dispatch_wait_for_script(call);
    }
    if (admission_must_wait(call))
        return DISPATCH_RETRY;
    if (dispatch_only_queues(call)) {
        transaction_add(session, call->entry, call->argv, call->argc);
        reply_simple(call->reply, "QUEUED");
        return DISPATCH_DONE;
    }
    if (migrating_keys_any() && migrating_keys_block(call))
        return DISPATCH_RETRY;
    if (__builtin_expect(call->entry->may_suspend, 0)) {
        if (dispatch_must_exclude_transactions(call)) {
            call->wants = UNDECLARED_SLOTS;
            return DISPATCH_DONE;
        }
        if (command->runs_script && slot_locks_must_wait(call))
            return dispatch_wait_for_script(call);
    }
    dispatch_call(call);
    if (__builtin_expect(call->retry, 0))
        return busy_script_any() ? dispatch_wait_for_script(call) : DISPATCH_RETRY;
    return session->flags & SESSION_PARKED ? DISPATCH_PARKED : DISPATCH_DONE;
}

/* ---- Locking ---- */

/* A long script holds a slot of the command. One that is only queued needs the slot just for an
 * early redirect, which EXEC makes up for. But a redirect would take precedence over a refusal. */
static enum dispatch_result dispatch_run_without_slots(struct call *call)
{
    if (!dispatch_only_queues(call) || !call_from_client(call) || busy_script_error() ||
        admission_refusal(call->session, call->entry->command->flags))
        return dispatch_wait_for_script(call);
    call->retry = call->queued = false;
    call->slot = NULL;
    return dispatch_run_locked(call, 0);
}

/* The usual request: one key, one lock. */
static enum dispatch_result dispatch_run_one_key(struct call *call)
{
    struct slot *slot = call->slot;
    call->one_slot = true;
    if (__builtin_expect(!slot_lock_acquire_unless_long(&slot->lock), 0)) {
        if (!(call->session->flags & SESSION_LOADER)) {
            call_wait_for(call, &slot->lock);
            return dispatch_run_without_slots(call);
        }
        slot_lock_acquire(&slot->lock);
    }
    enum dispatch_result result = dispatch_run_locked(call, 1);
    if (__builtin_expect(call->unlocked, 0))
        return result;
    slot_locks_finish(call->executor, &slot, 1);
    slot_lock_release(&slot->lock);
    return result;
}

static enum dispatch_result dispatch_run_many_keys(struct call *call)
{
    struct slot_locks locks;
    enum dispatch_result result = DISPATCH_DONE;
    if (slot_locks_take(call, &locks))
        result = dispatch_run_locked(call, locks.key_count);
    else if (call->retry)
        result = dispatch_run_without_slots(call);
    else
        call->refused = true;
    if (__builtin_expect(call->unlocked, 0))
        locks.count = 0;
    slot_locks_finish(call->executor, locks.slots, locks.count);
    slot_locks_release(call->executor, &locks);
    return result;
}

static enum dispatch_result dispatch_run_in_slots(struct call *call)
{
    struct executor *executor = call->executor;
    enum dispatch_result result;
    if (!call->slot)
        result = dispatch_run_locked(call, 0);
    else if (command_has_one_key(call->entry->command))
        result = dispatch_run_one_key(call);
    else
        result = dispatch_run_many_keys(call);
    if (__builtin_expect(executor->run.extra_count > 0, 0))
        slot_locks_release_extra(executor);
    return result;
}

/* A script needs slots beyond those of its keys, and has not changed anything yet: it runs again.
 * Or the command changes scripts, and has not run. */
static enum dispatch_result dispatch_run_undeclared(struct call *call)
{
    call->wants = DECLARED_SLOTS;
    if (!slot_locks_begin_undeclared(call))
        return dispatch_wait_for_script(call);
    enum dispatch_result result = dispatch_run_in_slots(call);
    slot_locks_end_undeclared(call->executor);
    return result;
}

/* The same, if it needs all slots of its database. Only in standalone mode. */
static enum dispatch_result dispatch_run_database(struct call *call)
{
    struct executor *executor = call->executor;
    struct slot_locks locks;
    call->wants = DECLARED_SLOTS;
    if (!slot_locks_begin_undeclared(call))
        return dispatch_wait_for_script(call);
    enum dispatch_result result = slot_locks_take_database(call, &locks)
                                      ? dispatch_run_locked(call, 0)
                                      : dispatch_wait_for_script(call);
    slot_locks_finish(executor, locks.slots, locks.count);
    slot_locks_release(executor, &locks);
    if (executor->run.extra_count > 0)
        slot_locks_release_extra(executor);
    slot_locks_end_undeclared(executor);
    return result;
}

/* The same, if it needs all slots. */
static enum dispatch_result dispatch_run_all_slots(struct call *call)
{
    struct executor *executor = call->executor;
    int count = command_keys_list(call->entry->command, call->argv, call->argc, NULL, 0);
    call->wants = DECLARED_SLOTS;
    unsigned flags = command_request_flags(call->entry->command, call->argv, call->argc);
    /* migrating_keys_block would refuse it, too, but only after all slots have been locked. */
    if (flags & (CMD_WRITE | CMD_MAY_REPLICATE) && migrating_keys_await_end_of_all())
        return DISPATCH_RETRY;
    if (!store_lock_all_unless_long(executor->store)) {
        call_wait_for(call, &slot_queue_all);
        return dispatch_wait_for_script(call);
    }
    executor->run.holds_all_slots = true;
    enum dispatch_result result = dispatch_run_locked(call, count > 0 ? (size_t)count : 0);
    slot_locks_finish(executor, NULL, 0);
    executor->run.holds_all_slots = false;
    store_unlock_all(executor->store);
    return result;
}

/* Each attempt may find that it needs even more. */
static enum dispatch_result dispatch_run_in_more_slots(struct call *call)
{
    enum dispatch_result result = DISPATCH_DONE;
    if (call->wants == UNDECLARED_SLOTS)
        result = dispatch_run_undeclared(call);
    if (call->wants == DATABASE_SLOTS)
        result = dispatch_run_database(call);
    if (call->wants == ALL_SLOTS)
        result = dispatch_run_all_slots(call);
    return result;
}

/* ---- A whole request ---- */

/* ASKING applies to the next command, or to the whole transaction if that command is MULTI. */
static void dispatch_end_asking(struct session *session, const struct request *request)
{
    bool again = request->entry && request->entry->command->flags & CMD_KEEPS_ASKING;
    if (!again && (!session->transaction || session->exec_reply))
        session->flags &= ~(unsigned)SESSION_ASKING;
}

/* The commands of a pipeline or of the primary's stream wait only once for each slot. */
static void dispatch_update_queues(const struct call *call, enum dispatch_result result)
{
    if (result != DISPATCH_RETRY)
        session_keep_queues(call->session, call->slot ? &call->slot->lock : NULL);
    else if (!call->queued)
        session_leave_queues(call->session, false);
}

bool dispatch_may_suspend(const struct request *request)
{
    if (!request->entry || !request->entry->may_suspend)
        return false;
    const struct transaction *transaction = request->session->transaction;
    return !(request->entry->command->flags & CMD_EXEC) ||
           (transaction && transaction->uses_scripts);
}

enum dispatch_result dispatch_run(struct executor *executor, struct request *request)
{
    struct session *session = request->session;
    if (__builtin_expect(request->database != session->database, 0))
        dispatch_prepare(executor, request, NULL);
    struct call call = { .executor = executor,
        .session = session,
        .entry = request->entry,
        .argv = request->argv,
        .argc = request->argc,
        .raw = request->raw,
        .reply = &session->reply,
        .store = executor->store,
        .now = executor->now,
        .database = session->database,
        .slot = request->slot,
        .hash = request->hash,
        .first_key = request->first_key };
    bool asking = session->flags & SESSION_ASKING;
    enum dispatch_result result = DISPATCH_DONE;
    evict_before_command(executor);
    executor->run.client = session;
    session->reply.begun = false;
    executor->run.client_unsent = reply_size(&session->reply);
    if (!admission_is_acceptable(request, session))
        call.refused = true;
    else
        result = dispatch_run_in_slots(&call);
    if (__builtin_expect(call.wants != DECLARED_SLOTS, 0))
        result = dispatch_run_in_more_slots(&call);
    block_serve_rest(executor);
    executor->run.client = NULL;
    if (__builtin_expect(executor->now_is_past, 0)) {
        executor->now_is_past = false;
        executor_read_clock(executor);
    }
    push_flush(executor);
    if (__builtin_expect(session->pushed != NULL, 0))
        push_join(session);
    if (__builtin_expect(session->flags & SESSION_TRACKING, 0) && result != DISPATCH_RETRY)
        tracking_command_over(session, request->entry);
    if (__builtin_expect(call.refused, 0))
        dispatch_count_refusal(executor, request->session, request->entry);
    if (asking && result != DISPATCH_RETRY)
        dispatch_end_asking(session, request);
    if (__builtin_expect(session->queued != NULL, 0))
        dispatch_update_queues(&call, result);
    return result;
}
