/* The slots that a script uses.
 *
 * The slots of the keys that the script declares are locked before it starts. In a cluster, a
 * script with a first line (#!lua) may use only one slot. A script without it may use keys in other
 * slots of this node, as in Redis. In standalone mode every script may do so.
 *
 * Locks must be taken in ascending order, so a script cannot simply wait for another slot. It tries
 * to lock it. If another command has the lock, and the script has not changed anything yet, it
 * starts again: first as the only one that may wait for a slot while it holds others
 * (slot_locks_begin_undeclared), and if that isn't enough, or it needs all slots, with all of them
 * locked. In standalone mode, those of its own database are tried before those of all databases,
 * which take 16 times as long to lock. If it has changed something, it waits, while its worker
 * serves other clients. No other script takes the slot before it.
 *
 * A script that has once used other slots is run in this way from its start. So only two scripts
 * that do it for the first time, after they have changed something, can wait for each other. After
 * a second, one of them gets an error. Any other wait lasts until the slot is free:
 * an error would leave the script half done. Only a shutdown ends the wait for a frozen slot.
 *
 * These slots are unlocked together with the others, when the changes are in the journal. */
#include "server/script/script.h"

#include "common/memory.h"
#include "server/dispatch/dispatch.h"
#include "server/dispatch/migrating_keys.h"
#include "server/dispatch/other_database.h"
#include "server/dispatch/redirect.h"
#include "server/dispatch/slot_locks.h"
#include "server/dispatch/transaction.h"
#include "server/request/command_keys.h"
#include "server/request/suspension.h"
#include "server/store/turn.h"
#include "server/sys/clock.h"
#include "server/sys/thread.h"
#include <pthread.h>
#include <stdlib.h>
#include <unistd.h>
#define XXH_INLINE_ALL
#include <xxhash.h>

enum {
    TRIES = 200,           /* a normal command needs a slot for about a microsecond */
    WAIT_US = 1000 * 1000, /* until a script that waits looks for a deadlock */
    POLL_US = 50,
    SLOTS_PER_TICK = 1024, /* slots locked between two clock checks */
    EAGER_US = 2000,       /* how long a script that waits tries again in every turn */
    SLEEP_MS = 1,          /* how often a script tries again after that */
    POLITE_TURNS = 20,     /* how many such sleeps a script takes to let others have a free slot */
};

/* What scripts have needed lately: the hash of a name, with a value of call->wants in its lowest
 * bits. A script whose entry was overwritten has to rediscover its needs. Any thread. */
enum { NEEDS = 4096, NEED_MASK = 3 };
static _Atomic uint64_t needs[NEEDS];

static uint64_t script_slots_hash(const struct script *script)
{
    const char *name = script->run.script.name;
    return XXH3_64bits(name, strlen(name)) & ~(uint64_t)NEED_MASK;
}

static uint8_t script_slots_need(uint64_t hash)
{
    uint64_t known = atomic_load_explicit(&needs[(hash >> 32) % NEEDS], memory_order_relaxed);
    return (known & ~(uint64_t)NEED_MASK) == hash ? known & NEED_MASK : DECLARED_SLOTS;
}

static void script_slots_note_need(const struct script *script, uint8_t need)
{
    uint64_t hash = script_slots_hash(script);
    if (script_slots_need(hash) < need)
        atomic_store_explicit(&needs[(hash >> 32) % NEEDS], hash | need, memory_order_relaxed);
}

/* What the script has been started with, as a value of call->wants. */
static uint8_t script_slots_granted(const struct call *call)
{
    const struct command_run *run = &call->executor->run;
    return run->holds_all_slots   ? ALL_SLOTS
           : run->holds_database  ? DATABASE_SLOTS
           : run->uses_undeclared ? UNDECLARED_SLOTS
                                  : DECLARED_SLOTS;
}

/* The least need that covers every slot of this database. */
static uint8_t script_slots_need_for(const struct script *script, unsigned database)
{
    return dispatch_is_cluster() || database != script->call->database ? ALL_SLOTS : DATABASE_SLOTS;
}

bool script_slots_are_too_few(const struct script *script)
{
    const struct call *call = script->call;
    uint8_t need = script_slots_need(script_slots_hash(script));
    return need != DECLARED_SLOTS && need > script_slots_granted(call) && !call->in_exec &&
           call_from_client(call);
}

void script_slots_ask_for_more(const struct script *script)
{
    /* Another script may have overwritten the entry since script_slots_are_too_few. */
    uint8_t need = script_slots_need(script_slots_hash(script));
    if (need <= script_slots_granted(script->call))
        need = script->call->executor->run.uses_undeclared ? ALL_SLOTS : UNDECLARED_SLOTS;
    script->call->wants = need;
}

static void script_slots_add(struct script *script, struct slot *slot)
{
    slot_locks_add_extra(script->call->executor, slot);
    if (script->slow)
        slot_lock_hold_long(&slot->lock);
}

bool script_is_untouched(const struct script *script)
{
    return script_state(&script->run) == SCRIPT_RUNNING && !script->call->in_exec &&
           !script->has_sent && script->call->executor->run.effect_count == 0 &&
           call_from_client(script->call);
}

bool script_restart(struct script *script)
{
    /* Even if it has just been killed: the caller has already arranged for the next attempt. */
    atomic_store(&script->run.script.state, SCRIPT_RESTARTING);
    return false;
}

enum slot_answer { SLOT_TAKEN, SLOT_BUSY, SLOT_MIGRATES, SLOT_FROZEN, SLOT_OUTDATED };

/* A script that may write does not take a slot with keys that MIGRATE is sending, even to read
 * others: see migrating_keys_block. Nor do the scripts before it in a transaction, whose slots stay
 * locked until the transaction ends. A frozen slot that has moved is not waited for: it stays
 * frozen until scripts have released all slots of its job, and commands for its keys are refused
 * anyway. */
static bool script_slots_await_migrate(const struct script *script, struct slot *slot)
{
    return slot->migrating_keys > 0 && call_from_client(script->call) &&
           (!slot->frozen || store_slot_is_mine(slot->serving)) &&
           (!script->read_only || transaction_may_write_in_later_script(script->call)) &&
           migrating_keys_await_end(slot);
}

/* Whether the script has the slot of the same number in any database. */
static bool script_slots_holds_number(const struct executor *executor, const struct slot *slot)
{
    unsigned number = store_slot_number(executor->store, slot);
    for (unsigned database = 0; database < store_databases(executor->store); database++)
        if (slot_locks_is_held(executor, store_slot(executor->store, database, number)))
            return true;
    return false;
}

/* Tries to lock a slot. A script does not take one whose field `serving` is outdated: the field
 * stays as it is until the script ends. But it changes in all databases at once, so a script that
 * has the slot in one of them would wait for itself. */
static enum slot_answer script_slots_try(struct script *script, struct slot *slot)
{
    if (!slot_lock_try(&slot->lock))
        return SLOT_BUSY;
    if (script_slots_await_migrate(script, slot)) {
        enum slot_answer answer = slot->frozen ? SLOT_FROZEN : SLOT_MIGRATES;
        slot_lock_release(&slot->lock);
        return answer;
    }
    if (redirect_is_outdated(script->call->session, slot) &&
        (script_is_untouched(script) || !script_slots_holds_number(script->call->executor, slot))) {
        slot_lock_release(&slot->lock);
        return SLOT_OUTDATED;
    }
    script_slots_add(script, slot);
    return SLOT_TAKEN;
}

/* ---- Waiting for a slot ---- */

/* A script that waits for a slot while it holds others. Other threads read it under wait_mutex. */
struct script_wait {
    const struct slot *slot;                 /* whose holder is in the way */
    struct slot *const *held, *const *extra; /* as in struct command_run; constant meanwhile */
    size_t held_count, extra_count;
    bool has_written;
    bool holds_frozen,
        awaits_frozen; /* slots of an atomic migration, which needs all of them to end */
    struct script_wait *next;
};

static pthread_mutex_t wait_mutex = PTHREAD_MUTEX_INITIALIZER; /* guards the following */
static struct script_wait *waits;
static size_t wait_count;

static void script_slots_begin_wait(struct script_wait *wait)
{
    pthread_mutex_lock(&wait_mutex);
    wait->next = waits;
    waits = wait;
    wait_count++;
    pthread_mutex_unlock(&wait_mutex);
}

static void script_slots_end_wait(const struct script_wait *wait)
{
    pthread_mutex_lock(&wait_mutex);
    struct script_wait **link = &waits;
    while (*link != wait)
        link = &(*link)->next;
    *link = wait->next;
    wait_count--;
    pthread_mutex_unlock(&wait_mutex);
}

/* The waiting script that holds the slot, or NULL. wait_mutex is held. */
static const struct script_wait *script_slots_find_holder(const struct slot *slot)
{
    for (const struct script_wait *wait = waits; wait && slot; wait = wait->next) {
        if (slot_locks_include(wait->held, wait->held_count, slot))
            return wait;
        for (size_t i = 0; i < wait->extra_count; i++)
            if (wait->extra[i] == slot)
                return wait;
    }
    return NULL;
}

/* Whether the script waits for others that wait for it. If so it must give up, and the others no
 * longer find a deadlock. A script that has written leaves giving up to one that has not. */
static bool script_slots_break_deadlock(struct script_wait *wait)
{
    pthread_mutex_lock(&wait_mutex);
    const struct script_wait *holder = script_slots_find_holder(wait->slot);
    bool is_spared = false;
    for (size_t i = 0; i < wait_count && holder && holder != wait; i++) {
        bool awaits_this = holder->awaits_frozen && wait->holds_frozen;
        is_spared |= wait->has_written && !holder->has_written && !awaits_this;
        holder = awaits_this ? wait : script_slots_find_holder(holder->slot);
    }
    bool gives_up = holder == wait && !is_spared;
    if (gives_up)
        wait->slot = NULL;
    pthread_mutex_unlock(&wait_mutex);
    return gives_up;
}

/* Tries the slot once more. An outdated one counts as busy while another script holds it in another
 * database, since that is why it is outdated. */
static enum slot_answer script_slots_try_again(
    struct script *script, struct slot *slot, struct script_wait *wait)
{
    struct store *store = script->call->store;
    enum slot_answer answer = script_slots_try(script, slot);
    const struct slot *obstacle = slot;
    for (unsigned i = 0; answer == SLOT_OUTDATED && i < store_databases(store); i++) {
        struct slot *other = store_slot(store, i, store_slot_number(store, slot));
        if (slot_lock_is_long(&other->lock)) {
            obstacle = other;
            answer = SLOT_BUSY;
        }
    }
    if (wait->slot != obstacle || wait->awaits_frozen != (answer == SLOT_FROZEN)) {
        pthread_mutex_lock(&wait_mutex);
        wait->slot = obstacle;
        wait->awaits_frozen = answer == SLOT_FROZEN;
        pthread_mutex_unlock(&wait_mutex);
    }
    return answer;
}

/* Tries the slot until the script has it. False: it has given up, or has been killed. A script that
 * cannot be suspended always gives up after the limit: the holder may need its thread. */
static bool script_slots_poll(struct script *script, struct slot *slot, struct script_wait *wait)
{
    struct executor *executor = script->call->executor;
    bool suspends = suspension_is_possible(executor);
    int64_t limit =
        executor->run.uses_undeclared ? 2 * WAIT_US : WAIT_US; /* others give up first */
    int64_t start = clock_monotonic_us(), end = start + limit;
    enum slot_answer before = SLOT_BUSY;
    while (!script_must_end(&script->run)) {
        enum slot_answer answer = script_slots_try_again(script, slot, wait);
        if (answer == SLOT_TAKEN)
            return true;
        int64_t now = clock_monotonic_us();
        bool awaits_thaw = answer == SLOT_FROZEN && !busy_script_frozen_waits_are_limited();
        if (suspends && (answer == SLOT_MIGRATES || awaits_thaw ||
                            (answer == SLOT_OUTDATED && before == SLOT_BUSY)))
            end = now + limit; /* MIGRATE has a limit of its own; a new obstacle gets a new one */
        before = answer;
        if (now >= end) {
            if (!suspends || answer != SLOT_BUSY || script_slots_break_deadlock(wait))
                return false;
            end = now + limit;
        }
        if (!suspends)
            usleep(POLL_US);
        else if (answer != SLOT_BUSY || now - start > EAGER_US)
            suspension_sleep_for(executor, SLEEP_MS);
        else
            suspension_give_way(executor);
    }
    return false;
}

/* For a script that cannot restart: waits for the slot and locks it. */
static bool script_slots_wait(struct script *script, struct slot *slot)
{
    const struct command_run *run = &script->call->executor->run;
    struct script_wait wait = { .slot = slot,
        .held = run->held,
        .held_count = run->held_count,
        .extra_count = run->extra_count,
        .has_written = script_state(&script->run) == SCRIPT_WRITING };
    /* A copy, because the list may move when the slot is added to it. */
    struct slot **extra =
        run->extra_count > 0 ? memory_copy(run->extra, run->extra_count * sizeof(*extra)) : NULL;
    wait.extra = extra;
    for (size_t i = 0; i < run->held_count + run->extra_count; i++)
        wait.holds_frozen |=
            (i < run->held_count ? run->held[i] : extra[i - run->held_count])->frozen;
    struct slot_waiter waiter = { .ticket = 1 }; /* before all scripts that have not begun */
    script_become_slow(script); /* so that no thread blocks on its slots meanwhile */
    if (!suspension_is_possible(script->call->executor))
        turn_await_script();
    script_slots_begin_wait(&wait);
    slot_queue_join(&waiter, &slot->lock);
    bool taken = script_slots_poll(script, slot, &wait);
    slot_queue_leave(&waiter);
    script_slots_end_wait(&wait);
    free(extra);
    return taken;
}

/* ---- Locking ---- */

/* Requests that have waited for the slot during an earlier script get it first. False: the script
 * restarts behind them. One that can't restart waits only briefly, since they may need its slots,
 * too. */
static bool script_slots_let_others_go_first(struct script *script, struct slot *slot)
{
    struct executor *executor = script->call->executor;
    if (script_is_untouched(script))
        return !call_waits_behind(script->call, &slot->lock) || script_restart(script);
    while (script->polite_turns < POLITE_TURNS && suspension_is_possible(executor) &&
           !slot_lock_is_long(&slot->lock) && slot_queue_is_awaited(&slot->lock)) {
        script->polite_turns++;
        script_become_slow(script);
        suspension_sleep_for(executor, SLEEP_MS);
    }
    return true;
}

/* Locks a slot that is not locked yet. False: the script restarts, or *error has the reason. */
static bool script_slots_lock(struct script *script, struct slot *slot, const char **error)
{
    struct call *call = script->call;
    bool uses_undeclared = call->executor->run.uses_undeclared;
    enum slot_answer answer = SLOT_BUSY;
    script_slots_note_need(script, UNDECLARED_SLOTS);
    if (slot_queue_any() && !script_slots_let_others_go_first(script, slot))
        return false;
    for (int i = 0; i < TRIES && answer == SLOT_BUSY; i++) {
        answer = script_slots_try(script, slot);
        thread_spin_pause();
    }
    if (answer == SLOT_TAKEN)
        return true;
    if (script_is_untouched(script)) { /* it need not wait while it holds others */
        if (answer != SLOT_BUSY)
            call->retry = true;
        else
            call->wants = uses_undeclared ? script_slots_need_for(
                                                script, store_slot_database(call->store, slot))
                                          : UNDECLARED_SLOTS;
        return script_restart(script);
    }
    if (script_slots_wait(script, slot))
        return true;
    if (!script_must_end(&script->run))
        *error = "Script attempted to access an undeclared key whose slot is busy";
    return false;
}

/* Locks the slots of a database that the script doesn't have yet. */
static bool script_slots_lock_each(struct script *script, unsigned database, const char **error)
{
    struct executor *executor = script->call->executor;
    for (unsigned number = 0; number < SLOT_COUNT; number++) {
        struct slot *slot = store_slot(executor->store, database, number);
        if (!slot_locks_is_held(executor, slot) && !script_slots_lock(script, slot, error))
            return false;
        if (number % SLOTS_PER_TICK == 0)
            script->run.host->tick(&script->run);
    }
    return true;
}

/* Notes the need, and restarts the script with it if that is possible. False: it restarts. */
static bool script_slots_may_go_on(struct script *script, uint8_t need)
{
    script_slots_note_need(script, need);
    if (!script_is_untouched(script))
        return true;
    script->call->wants = need;
    return script_restart(script);
}

/* Locks all slots, for a command that needs them. */
static bool script_slots_lock_all(struct script *script, const char **error)
{
    struct executor *executor = script->call->executor;
    if (executor->run.holds_all_slots)
        return true;
    if (!script_slots_may_go_on(script, ALL_SLOTS))
        return false;
    for (unsigned database = 0; database < store_databases(executor->store); database++)
        if (!script_slots_lock_each(script, database, error))
            return false;
    executor->run.holds_all_slots = executor->run.extra_is_all = true;
    return true;
}

/* The same for a command that needs only those of its database. */
static bool script_slots_lock_database(
    struct script *script, const struct call *nested, const char **error)
{
    if (call_holds_database(nested))
        return true;
    if (script_slots_need_for(script, nested->database) == ALL_SLOTS)
        return script_slots_lock_all(script, error);
    if (!script_slots_may_go_on(script, DATABASE_SLOTS) ||
        !script_slots_lock_each(script, nested->database, error))
        return false;
    nested->executor->run.holds_database = true;
    nested->executor->run.held_database = nested->database;
    return true;
}

/* ---- The keys of a command ---- */

/* Returns the error that Redis gives to scripts instead of a redirect. */
static const char *script_slots_redirect_error(struct script_context *context)
{
    const char *error = script_take_error(context);
    if (strcmp(error, "-CLUSTERDOWN The cluster is down and only accepts read commands") == 0)
        return "Script attempted to execute a write command while the cluster is down and readonly";
    if (strcmp(error, "-CLUSTERDOWN The cluster is down") == 0)
        return "Script attempted to execute a command while the cluster is down";
    return "Script attempted to access a non local key in a cluster node";
}

/* Checks that this node serves the slot of the command's keys, and that the script may use it. */
static bool script_slots_are_served(
    struct script *script, struct call *nested, size_t key_count, const char **error)
{
    const struct command *command = nested->entry->command;
    struct redirect redirect = { .slot = nested->slot,
        .flags = command->flags,
        .goes_on = script_state(&script->run) == SCRIPT_WRITING ||
                   !(script_conditions(script->call) & CONDITION_CLUSTER_DOWN),
        .key_count = key_count };
    if (redirect_counts_missing(nested->slot))
        redirect_add_keys(&redirect, nested->store, nested->database, nested->now, command,
            nested->argv, nested->argc);
    /* A replica has taken over since the script began to write. It must not stop halfway: this node
     * keeps its data until a full resynchronization, and may even be promoted again. */
    bool finishes = store_slot_is_replicated(nested->slot->serving) &&
                    script_state(&script->run) == SCRIPT_WRITING && redirect_is_deposed();
    if (!finishes && !redirect_is_served(nested->session, nested->reply, &redirect)) {
        *error = script_slots_redirect_error(script->context);
        return false;
    }
    unsigned number = store_slot_number(nested->store, nested->slot);
    if (script->may_cross)
        return true;
    if (script->slot != SCRIPT_NO_SLOT && script->slot != number) {
        *error = "Script attempted to access keys that do not hash to the same slot";
        return false;
    }
    script->slot = number;
    return true;
}

/* Locks the slots of the keys. */
static bool script_slots_lock_keys(
    struct script *script, struct call *nested, const struct command_keys *keys, const char **error)
{
    for (int i = 0; i < keys->count; i++) {
        struct bytes key = nested->argv[keys->positions[i]];
        const struct call *outer = script->call;
        bool is_known = outer->slot && outer->database == nested->database &&
                        bytes_equal(key, outer->argv[outer->first_key]); /* KEYS[1] */
        struct slot *slot =
            is_known ? outer->slot : store_slot(nested->store, nested->database, slot_of_key(key));
        if (i > 0 && slot != nested->slot)
            nested->one_slot = false;
        if (i > 0 && slot != nested->slot && dispatch_is_cluster()) {
            *error = "Script attempted to access a non local key in a cluster node";
            return false;
        }
        if (i == 0) {
            nested->slot = slot;
            nested->first_key = keys->positions[0];
            nested->hash = is_known ? outer->hash : store_hash(nested->store, key);
            nested->one_slot = true;
        }
        if (!slot_locks_is_held(nested->executor, slot) && !script_slots_lock(script, slot, error))
            return false;
    }
    return !dispatch_is_cluster() ||
           script_slots_are_served(script, nested, (size_t)keys->count, error);
}

/* MOVE and COPY ... DB use a slot of another database, too. */
static bool script_slots_lock_other_database(
    struct script *script, const struct call *nested, const char **error)
{
    struct slot *slot =
        other_database_slot(nested->store, nested->entry->command, nested->argv, nested->argc);
    return !slot || slot_locks_is_held(nested->executor, slot) ||
           script_slots_lock(script, slot, error);
}

bool script_slots_enter(struct script *script, struct call *nested, const char **error)
{
    const struct command *command = nested->entry->command;
    if (command->walks_database)
        return script_slots_lock_database(script, nested, error);
    if (command->flags & CMD_ALL_SLOTS)
        return script_slots_lock_all(script, error);
    if (!command->keys)
        return true;
    if (!dispatch_is_cluster() && command_keys_has_patterns(command, nested->argv, nested->argc) &&
        !script_slots_lock_database(script, nested, error))
        return false;
    struct command_keys keys;
    command_keys_find(&keys, command, nested->argv, nested->argc);
    bool ok = keys.count < 1 || /* wrong arguments: the command reports the error */
              (script_slots_lock_keys(script, nested, &keys, error) &&
                  script_slots_lock_other_database(script, nested, error));
    command_keys_free(&keys);
    return ok;
}
