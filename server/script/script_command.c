/* The commands that scripts run with redis.call and redis.pcall. */
#include "server/script/script.h"

#include "server/config/config.h"
#include "server/dispatch/acl_access.h"
#include "server/dispatch/admission.h"
#include "server/dispatch/dispatch.h"
#include "server/dispatch/migrating_keys.h"
#include "server/dispatch/redirect.h"
#include "server/pubsub/push.h"
#include "server/pubsub/tracking.h"
#include "server/request/condition.h"
#include "server/request/pause.h"
#include "server/stats/errorstats.h"
#include "server/sys/clock.h"

const char *script_take_error(struct script_context *context)
{
    struct reply *reply = &context->commands.session.reply;
    size_t len = reply->bytes.len < SCRIPT_ERROR_MAX ? reply->bytes.len : SCRIPT_ERROR_MAX - 1;
    memcpy(context->error, reply->bytes.data, len);
    while (len > 0 && (context->error[len - 1] == '\n' || context->error[len - 1] == '\r'))
        len--;
    context->error[len] = '\0';
    reply_cut(reply, 0);
    return context->error;
}

/* Ends the script, which has not changed anything yet. Its client's command is tried again. */
static bool script_command_begin_again(struct script *script)
{
    script->call->retry = true;
    return script_restart(script);
}

/* Whether another node has taken the slot since the script began, which has not changed anything
 * yet. Then it restarts, and its client is redirected. */
static bool script_command_is_too_late(const struct script *script)
{
    const struct call *call = script->call;
    return script_is_untouched(script) && call->slot && dispatch_is_cluster() &&
           redirect_is_outdated(call->session, call->slot);
}

/* Whether a command must wait because writes are paused. A script that has not changed or sent
 * anything yet restarts and waits. Otherwise the command runs. */
static bool script_command_must_wait(const struct script *script)
{
    return script_is_untouched(script) && pause_is_on();
}

atomic_bool script_may_call_all;

static const char *script_command_refuse(
    const struct script *script, const struct command_entry *entry, int argc)
{
    const struct command *command = entry ? entry->command : NULL;
    uint32_t conditions = script_conditions(script->call);
    if (!command || (!command->run && argc > 1))
        return "Unknown command called from script";
    if (!command->run || (command->arity > 0 && command->arity != argc) || argc < -command->arity)
        return "Wrong number of args calling command from script";
    if (command->flags & CMD_NOSCRIPT && !atomic_load(&script_may_call_all))
        return "This Redis command is not allowed from script";
    if (conditions & CONDITION_STALE && !(command->flags & CMD_STALE) &&
        !config_is(CONFIG_REPLICA_SERVE_STALE_DATA))
        return "Can not execute the command on a stale replica";
    /* The script began before a full resynchronization, and has held no slot since. */
    if (condition_all() & CONDITION_LOADING && call_from_client(script->call) &&
        command->flags & (CMD_READONLY | CMD_WRITE))
        return "-LOADING Redis is loading the dataset in memory";
    if (script->read_only && command->flags & (CMD_WRITE | CMD_MAY_REPLICATE))
        return "Write commands are not allowed from read-only scripts.";
    return NULL;
}

static void script_command_count_refusal(
    struct executor *executor, const struct command_entry *entry, const char *error)
{
    char word[32] = "ERR";
    if (error[0] == '-') {
        size_t len = strcspn(error + 1, " ");
        len = len < sizeof(word) ? len : sizeof(word) - 1;
        memcpy(word, error + 1, len);
        word[len] = '\0';
    }
    if (entry)
        counter_add(&executor->commands[entry->id].rejected, 1);
    counter_add(&executor->counters.errors, 1);
    errorstats_count(word);
}

/* Checks whether the command may run, and locks its slots. False: *error has the reason, unless the
 * script must end. */
static bool script_command_may_begin(struct script *script, struct call *nested, const char **error)
{
    const struct command_entry *entry = nested->entry;
    *error = script_command_refuse(script, entry, nested->argc);
    if (*error)
        return false;
    *error = acl_refuse_in_script(script->call->session, &script->rights, nested);
    if (*error)
        return false;
    bool writes = entry->command->flags & CMD_WRITE;
    bool lasts = writes || entry->command->flags & CMD_MAY_REPLICATE; /* it can't be undone */
    /* With CMD_DENYOOM, maxmemory is checked as for client commands. */
    unsigned asked = CMD_WRITE | (script->may_use_memory ? 0 : entry->command->flags & CMD_DENYOOM);
    if (lasts && script_command_is_too_late(script))
        return script_command_begin_again(script);
    /* A script that has begun to write runs to its end, whatever happens to the node. */
    const char *refusal = NULL;
    if (writes && script_state(&script->run) != SCRIPT_WRITING)
        refusal = admission_refusal_under(script_conditions(script->call), nested->session, asked);
    if (refusal) {
        reply_error(nested->reply, "%s", refusal);
        *error = script_take_error(script->context);
        return false;
    }
    if (!script_slots_enter(script, nested, error))
        return false;
    if (migrating_keys_any() && migrating_keys_block(nested)) {
        /* Another MIGRATE would have kept the script from taking the slot. */
        *error = "A MIGRATE earlier in this transaction is moving the key";
        return false;
    }
    if (lasts && script_command_must_wait(script))
        return script_command_begin_again(script);
    unsigned running = SCRIPT_RUNNING;
    if (writes &&
        atomic_compare_exchange_strong(&script->run.script.state, &running, SCRIPT_WRITING))
        script->call->executor->run.must_finish = true;
    return !script_must_end(&script->run);
}

/* Lua's hook counts instructions, so it may come only after hundreds of commands. Reading the clock
 * after each of them would slow down the quick ones. */
static void script_command_note_time(struct script_run *run, uint64_t ticks)
{
    enum { QUICK_US = 10 };
    if (clock_ticks_to_us(ticks) < QUICK_US || clock_monotonic_us() - run->ticked_us < BUSY_SLOW_US)
        return;
    run->host->tick(run);
    run->ticked_us = clock_monotonic_us();
}

struct reply *script_command_run(
    struct script_run *run, const struct bytes *argv, int argc, const char **error, bool *counted)
{
    struct script *script = script_of_run(run);
    struct call *outer = script->call;
    struct session *session = &script->context->commands.session;
    const struct command_entry *container;
    /* One that restarts may have joined a queue, and would lose its place if it waited here. */
    if (script_must_end(run))
        return NULL;
    session->reply.protocol = (uint8_t)run->protocol;
    struct call nested = { .executor = outer->executor,
        .session = session,
        .entry = command_lookup(argv, argc, &container),
        .argv = argv,
        .argc = argc,
        .reply = &session->reply,
        .store = outer->store,
        .now = outer->now,
        .database = session->database,
        .in_exec = true,
        .in_script = true };
    if (!script_command_may_begin(script, &nested, error)) {
        *counted = true;
        if (*error)
            script_command_count_refusal(outer->executor, nested.entry, *error);
        return NULL;
    }
    _Atomic uint64_t *expired = &outer->executor->counters.expired;
    uint64_t expired_before = atomic_load_explicit(expired, memory_order_relaxed);
    _Atomic uint64_t *ticks = &outer->executor->commands[nested.entry->id].ticks;
    uint64_t ticks_before = atomic_load_explicit(ticks, memory_order_relaxed);
    dispatch_call(&nested);
    /* A restart does not bring an expired key back, so its events and invalidations must stay. */
    if (atomic_load_explicit(expired, memory_order_relaxed) != expired_before)
        script->kept_push = push_mark(outer->executor);
    outer->session->commands++;
    if (nested.entry->command->flags & CMD_MAY_REPLICATE)
        script->has_sent = outer->executor->run.must_finish = true;
    if (outer->session->flags & SESSION_TRACKING && nested.entry->command->flags & CMD_READONLY)
        tracking_remember(outer->session, &nested);
    script_command_note_time(run, atomic_load_explicit(ticks, memory_order_relaxed) - ticks_before);
    return &session->reply;
}

int script_command_is_permitted(struct script_run *run, const struct bytes *argv, int argc)
{
    const struct command_entry *container;
    const struct command_entry *entry = command_lookup(argv, argc, &container);
    if (!entry)
        return -1;
    const struct script *script = script_of_run(run);
    return acl_may_call(script->call->session, &script->rights,
        script->context->commands.session.database, entry, argv, argc);
}
