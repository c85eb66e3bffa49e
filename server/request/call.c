/* Effects are gathered until the command or transaction has ended, with a SELECT wherever the
 * database changes, and go to the journal as one unit. An ordinary single command takes a fast
 * path: the bytes of its request are journaled as they came. */
#include "server/request/call.h"

#include "server/cluster/current_view.h"
#include "server/config/config.h"
#include "server/journal/journal.h"
#include "server/request/condition.h"
#include "server/store/slot_export.h"
#include "server/sys/memory_usage.h"

#include "common/memory.h"
#include "common/number.h"
#include "common/resp.h"
#include <ctype.h>
#include <stdio.h>
#include <stdlib.h>

enum { EFFECTS_KEEP = 64 * 1024 }; /* bytes of the buffer that are kept between two commands */

void call_changed(struct call *call)
{
    call->changed = true;
}

static bool call_has_journal(const struct call *call)
{
    return !(call->session->flags & (SESSION_PRIMARY | SESSION_LOADER)) &&
           !(condition_all() & CONDITION_REPLICA) && journal_is_active(call->executor->journal);
}

/* For a change that a client has made, if this is a writable replica. */
static inline void call_note_omission(
    const struct call *call, enum journal_omission kind, size_t count)
{
    if (condition_all() & CONDITION_REPLICA &&
        !(call->session->flags & (SESSION_PRIMARY | SESSION_LOADER)))
        journal_note_omission(call->executor->journal, kind, count);
}

static bool call_is_journaled(const struct call *call)
{
    return call->executor->run.hide_from != HIDE_FROM_ALL && call_has_journal(call);
}

/* Other threads would evict keys to make room for the effects of a long script. So a buffer that is
 * too large to be kept does not count toward maxmemory. */
static ptrdiff_t call_exempt_size(size_t capacity)
{
    return capacity > EFFECTS_KEEP ? (ptrdiff_t)memory_usage_of_allocation(capacity) : 0;
}

/* Enlarges the buffer. While its bytes are copied, the old and the new memory are both in use. */
static void call_reserve_effects(struct buffer *effects, size_t capacity)
{
    ptrdiff_t before = call_exempt_size(effects->capacity);
    if (capacity > EFFECTS_KEEP)
        memory_usage_exempt(call_exempt_size(capacity));
    buffer_reserve_exactly(effects, capacity - effects->len);
    if (before > 0)
        memory_usage_exempt(-before);
}

static void call_write_effect(struct executor *executor, const struct bytes *argv, int argc)
{
    enum { FRAME_MAX = 2 * NUMBER_TEXT_MAX }; /* more than RESP adds to an argument or a command */
    struct buffer *effects = &executor->run.effects;
    size_t needed = effects->len + FRAME_MAX, doubled = 2 * effects->capacity;
    for (int i = 0; i < argc; i++)
        needed += argv[i].len + FRAME_MAX;
    if (needed > effects->capacity)
        call_reserve_effects(effects, needed > doubled ? needed : doubled);
    resp_write_command(effects, argv, (size_t)argc);
    executor->run.effect_count++;
}

static void call_free_effects(struct buffer *effects)
{
    ptrdiff_t exempt = call_exempt_size(effects->capacity);
    buffer_free(effects);
    if (exempt > 0)
        memory_usage_exempt(-exempt);
}

static void call_add_select(struct executor *executor, unsigned database)
{
    char digits[NUMBER_TEXT_MAX];
    struct bytes number = { digits, number_format(digits, database) };
    call_write_effect(executor, (struct bytes[]){ BYTES("SELECT"), number }, 2);
    executor->run.effect_database = database;
}

static void call_add_effect(
    struct call *call, const struct bytes *argv, int argc, unsigned hide_from)
{
    struct executor *executor = call->executor;
    if (executor->run.effect_count == 0)
        executor->run.first_database = executor->run.effect_database = call->database;
    else if (executor->run.effect_database != call->database)
        call_add_select(executor, call->database);
    size_t start = executor->run.effects.len;
    call_write_effect(executor, argv, argc);
    if (hide_from) {
        struct effect_part part = { start, executor->run.effects.len, hide_from };
        buffer_append(&executor->run.hidden, &part, sizeof(part));
    }
}

/* A slot that is being exported gets every effect at once, whether or not there is a journal, and
 * whatever a script hides from it. In a cluster, all keys of a command are in one slot. */
static inline void call_export_effect(const struct call *call, const struct bytes *argv, int argc)
{
    if (call->slot && __builtin_expect(call->slot->exported, 0) &&
        !(call->entry->command->flags & CMD_PUBSUB))
        slot_export_effect(call->store, call->slot, argv, argc);
}

/* redis.set_repl does not hide it: a replica would apply later writes to the expired value. */
void call_side_effect(struct call *call, const struct bytes *argv, int argc)
{
    call_export_effect(call, argv, argc);
    if (call_has_journal(call))
        call_add_effect(call, argv, argc, 0);
    else
        call_note_omission(call, JOURNAL_OMITS_OTHER, 1);
}

void call_effect(struct call *call, const struct bytes *argv, int argc)
{
    call->effects_replaced = true;
    call_export_effect(call, argv, argc);
    if (call_is_journaled(call))
        call_add_effect(call, argv, argc, call->executor->run.hide_from);
}

void call_effect_delete(struct call *call, struct bytes key)
{
    bool is_lazy = config_is(CONFIG_LAZYFREE_LAZY_SERVER_DEL);
    call_effect(call, (struct bytes[]){ is_lazy ? BYTES("UNLINK") : BYTES("DEL"), key }, 2);
}

void call_no_effect(struct call *call)
{
    call->no_effect = true;
}

void call_journal(struct call *call)
{
    struct executor *executor = call->executor;
    if (call->changed) {
        size_t count = call->change_count > 0 ? call->change_count : 1;
        counter_add(&executor->counters.changes, count);
        /* PFCOUNT isn't a write command: it only changes a cached value. */
        bool writes = call->entry->command->flags & CMD_WRITE;
        call_note_omission(call, writes ? JOURNAL_OMITS_WRITE : JOURNAL_OMITS_OTHER, count);
    }
    bool itself = call->changed && !call->effects_replaced && !call->no_effect;
    if (itself)
        call_export_effect(call, call->argv, call->argc);
    itself = itself && call_is_journaled(call);
    if (itself && executor->run.effect_count == 0 && !executor->run.in_transaction &&
        call->raw.len > 0) {
        call->session->write_offset = journal_append_request(
            executor->journal, (int)call->database, call->raw, call->argv, (size_t)call->argc);
        return;
    }
    if (itself)
        call_add_effect(call, call->argv, call->argc, executor->run.hide_from);
    if (!executor->run.in_transaction)
        call_flush_effects(executor, call->session);
}

/* Appends the first `len` bytes of the effects, without those that are hidden from these readers;
 * then EXEC, then the remaining bytes (a SELECT). */
static void call_wrap_effects(
    const struct executor *executor, size_t len, unsigned readers, struct buffer *out)
{
    const struct effect_part *hidden = (const struct effect_part *)executor->run.hidden.data;
    const char *effects = executor->run.effects.data;
    size_t count = executor->run.hidden.len / sizeof(*hidden), at = 0;
    static const char exec[] = "*1\r\n$4\r\nEXEC\r\n";
    call_reserve_effects(out, executor->run.effects.len + sizeof(exec));
    for (size_t i = 0; i < count; i++) {
        if (!(hidden[i].hide_from & readers))
            continue;
        buffer_append(out, effects + at, hidden[i].start - at);
        at = hidden[i].end;
    }
    buffer_append(out, effects + at, len - at);
    buffer_append_text(out, exec);
    buffer_append(out, effects + len, executor->run.effects.len - len);
}

/* Journals the first `len` bytes of the effects and the remaining bytes (a SELECT). If a script has
 * hidden some of them, the AOF and the replicas get different transactions, which may be empty. */
static int64_t call_journal_effects(struct executor *executor, size_t len)
{
    int database = (int)executor->run.first_database;
    bool hidden = executor->run.hidden.len > 0;
    if (executor->run.effect_count == 1 && !hidden)
        return journal_append_raw(
            executor->journal, database, buffer_bytes(&executor->run.effects));
    int64_t offset;
    struct buffer effects = {}, file = {};
    call_wrap_effects(executor, len, HIDE_FROM_REPLICAS, &effects);
    /* The journal counts its copies only when they are complete. */
    ptrdiff_t copies = call_exempt_size(effects.capacity) * (hidden ? 2 : 1);
    if (copies > 0)
        memory_usage_exempt(copies);
    if (hidden)
        call_wrap_effects(executor, len, HIDE_FROM_AOF, &file);
    struct bytes for_file = buffer_bytes(&file);
    offset = journal_append_transaction(
        executor->journal, database, buffer_bytes(&effects), hidden ? &for_file : NULL);
    if (copies > 0)
        memory_usage_exempt(-copies);
    call_free_effects(&effects);
    call_free_effects(&file);
    return offset;
}

void call_flush_effects(struct executor *executor, struct session *session)
{
    if (executor->run.effect_count == 0)
        return;
    size_t len = executor->run.effects.len;
    if (executor->run.effect_database != executor->run.first_database)
        call_add_select(
            executor, executor->run.first_database); /* where the journal expects to be */
    session->write_offset = call_journal_effects(executor, len);
    executor->run.effects.len = 0;
    if (executor->run.effects.capacity > EFFECTS_KEEP)
        call_free_effects(&executor->run.effects);
    buffer_free(&executor->run.hidden);
    executor->run.effect_count = 0;
}

/* Without the flag, the command can't be suspended, and would wait forever for a slot that a
 * suspended script of its own worker holds. */
static void call_check_all_slots(const struct call *call)
{
#ifdef SLOTD_CHECKS
    if (call->entry->command->flags & CMD_ALL_SLOTS)
        return;
    fprintf(stderr, "CHECK FAILED: %s locks slots without CMD_ALL_SLOTS\n", call->entry->name);
    abort();
#endif
}

bool call_holds_database(const struct call *call)
{
    const struct command_run *run = &call->executor->run;
    return run->holds_all_slots || (run->holds_database && run->held_database == call->database);
}

void call_lock_slot(struct call *call, struct slot *slot)
{
    call_check_all_slots(call);
    if (!call_holds_database(call))
        executor_lock_slot(call->executor, slot);
}

void call_unlock_slot(struct call *call, struct slot *slot)
{
    if (!call_holds_database(call))
        slot_lock_release(&slot->lock);
}

void call_wait_for(struct call *call, struct slot_lock *lock)
{
    session_wait_for(call->session, lock);
    call->retry = call->queued = true;
}

bool call_waits_behind(struct call *call, struct slot_lock *lock)
{
    if (!call_from_client(call) || !session_waits_behind(call->session, lock))
        return false;
    return call->retry = call->queued = true;
}

bool call_lock_slots(struct call *call, struct slot **slots, size_t *count)
{
    struct slot *busy = NULL;
    if (call->session->flags & SESSION_LOADER)
        *count = store_lock_many(slots, *count);
    else
        busy = store_lock_many_unless_long(slots, count);
    if (!busy)
        return true;
    session_reserve(call->session, slots, *count);
    call_wait_for(call, &busy->lock);
    return false;
}

/* ---- Errors and arguments ---- */

static size_t call_resp_size(const struct call *call)
{
    if (call->raw.len > 0)
        return call->raw.len;
    enum { MARKS = 5 }; /* $, and two line ends */
    char digits[NUMBER_TEXT_MAX];
    size_t size = 3 + number_format(digits, call->argc);
    for (int i = 0; i < call->argc; i++)
        size += MARKS + number_format(digits, (int64_t)call->argv[i].len) + call->argv[i].len;
    return size;
}

size_t call_request_size(const struct call *call)
{
    bool is_inline = call->raw.len == 0 && !call->in_exec && call->session->inline_size > 0;
    return is_inline ? call->session->inline_size : call_resp_size(call);
}

size_t call_journaled_request_size(const struct call *call)
{
    return call->changed && !call->effects_replaced && !call->no_effect ? call_resp_size(call) : 0;
}

struct bytes *call_copy_args(const struct bytes *argv, int argc, size_t *size)
{
    *size = (size_t)argc * sizeof(struct bytes);
    for (int i = 0; i < argc; i++)
        *size += argv[i].len;
    struct bytes *copy = memory_alloc(*size);
    char *at = (char *)(copy + argc);
    for (int i = 0; i < argc; i++) {
        if (argv[i].len > 0)
            memcpy(at, argv[i].data, argv[i].len);
        copy[i] = (struct bytes){ at, argv[i].len };
        at += argv[i].len;
    }
    return copy;
}

void call_error_arity(struct call *call)
{
    reply_error(call->reply, "wrong number of arguments for '%s' command", call->entry->name);
}

void call_error_subcommand(struct call *call)
{
    enum { SHOWN = 128 };
    char container[SHOWN];
    size_t len = call->argv[0].len < SHOWN ? call->argv[0].len : SHOWN;
    for (size_t i = 0; i < len; i++)
        container[i] = (char)toupper((unsigned char)call->argv[0].data[i]);
    struct bytes name = call->argv[1];
    reply_error(call->reply,
        "unknown subcommand or wrong number of arguments for '%.*s'. Try %.*s HELP.",
        (int)(name.len < SHOWN ? name.len : SHOWN), name.data, (int)len, container);
}

void call_error_syntax(struct call *call)
{
    reply_error(call->reply, "syntax error");
}

void call_error_type(struct call *call)
{
    reply_error(call->reply, "WRONGTYPE Operation against a key holding the wrong kind of value");
}

bool call_integer(struct call *call, int index, int64_t *value)
{
    if (number_parse(call->argv[index], value))
        return true;
    reply_error(call->reply, "value is not an integer or out of range");
    return false;
}

bool call_from_client(const struct call *call)
{
    return !(call->session->flags & (SESSION_PRIMARY | SESSION_LOADER | SESSION_IMPORT));
}

bool call_check_cluster(struct call *call)
{
    const struct cluster_view *view = current_view_hold();
    current_view_release(view);
    if (!view)
        reply_error(call->reply, "This instance has cluster support disabled");
    return view != NULL;
}
