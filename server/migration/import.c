/* The source's writes are executed by the worker that has its connection, like any others
 * (dispatch/import_access.h). That worker also notes the source's messages. The job's thread waits
 * for them, and for the replicas and the disk, and decides. It sends its own messages through the
 * worker. */
#include "server/migration/import.h"

#include "common/number.h"
#include "server/cluster/bus_thread.h"
#include "server/cluster/current_view.h"
#include "server/cluster/handover.h"
#include "server/config/config.h"
#include "server/migration/job_record.h"
#include "server/migration/job_watch.h"
#include "server/request/pause.h"
#include "server/sys/clock.h"
#include "server/sys/log.h"
#include <stdlib.h>

enum { POLL_MS = 1, TICK_MS = 100, ACK_EVERY_MS = 1000, OUTBOX_MAX = 64 * 1024 };
enum {
    RESERVED_KEYS_MAX = 128 * 1024
}; /* a larger table takes long to clear, and grows in steps */

/* The bits of job->received. */
enum {
    GOT_ACK = 1,
    GOT_SNAPSHOT = 2,
    GOT_PAUSED = 4,
    GOT_GRANT = 8,
    SOURCE_IS_SLOTD = 16,
    SESSION_MUST_CLOSE = 32, /* set by the job's thread */
};

static struct slot_job *import_job_of(struct import_access *access)
{
    return (struct slot_job *)((char *)access - offsetof(struct slot_job, access));
}

/* ---- In the worker of the source's session ---- */

static void import_fail(struct import_access *access, const char *reason)
{
    slot_job_stop(import_job_of(access), reason);
}

static void import_session_gone(struct session *session)
{
    struct slot_job *job = import_job_of(session->import);
    slot_job_stop(job, "Connection lost to source. Check CLUSTER GETSLOTMIGRATIONS on the source "
                       "node for more information.");
    session->reply.error = NULL;
    session->import = NULL;
    slot_job_release(job);
}

static void import_deliver(void *arg)
{
    struct slot_job *job = arg;
    struct session *session = job->executor->find_session(job->executor, job->session_id);
    bool must_close = job->received & SESSION_MUST_CLOSE;
    slot_job_lock();
    struct buffer messages = job->outbox;
    job->outbox = (struct buffer){};
    slot_job_unlock();
    if (session && must_close) {
        job->executor->close(session);
    } else if (session) {
        session->reply.muted = false;
        reply_raw(&session->reply, buffer_bytes(&messages));
        session->reply.muted = true;
        job->executor->flush(session);
    }
    buffer_free(&messages);
    slot_job_release(job);
}

/* CLUSTER SYNCSLOTS CAPA slotd-keys slot count: this many keys follow, in the selected database. */
static void import_reserve(struct call *call, const struct slot_job *job)
{
    unsigned number;
    int64_t keys;
    if (!slot_parse(call->argv[4], &number) || !slot_set_has(&job->spec.slots, number) ||
        !number_parse(call->argv[5], &keys) || keys <= 0)
        return;
    struct slot *slot = store_slot(call->store, call->session->database, number);
    if (!slot_lock_acquire_unless_long(&slot->lock))
        return;
    if (!job->access.closed)
        table_reserve(&slot->table, keys < RESERVED_KEYS_MAX ? (uint32_t)keys : RESERVED_KEYS_MAX);
    slot_lock_release(&slot->lock);
}

void import_receive(struct call *call)
{
    static const struct {
        const char *word;
        unsigned bit, after; /* after: must have been received */
    } messages[] = { { "ACK", GOT_ACK, 0 }, { "SNAPSHOT-EOF", GOT_SNAPSHOT, 0 },
        { "PAUSED", GOT_PAUSED, GOT_SNAPSHOT }, { "FAILOVER-GRANTED", GOT_GRANT, GOT_PAUSED } };
    struct slot_job *job = import_job_of(call->session->import);
    if (bytes_is(call->argv[2], "CAPA")) {
        if (call->argc == 6 && bytes_is(call->argv[3], "slotd-keys"))
            import_reserve(call, job);
        for (int i = 3; i < call->argc; i++)
            if (bytes_is(call->argv[i], "slotd"))
                atomic_fetch_or(&job->received, SOURCE_IS_SLOTD);
        return;
    }
    for (size_t i = 0; i < sizeof(messages) / sizeof(*messages); i++) {
        if (!bytes_is(call->argv[2], messages[i].word) || messages[i].after & ~job->received)
            continue;
        if (messages[i].bit == GOT_ACK)
            atomic_store(&job->acked_ms, call->now);
        /* Valkey writes its snapshot in a child process. The writes that follow assume database 0,
         * whichever the child has selected last. */
        if (messages[i].bit == GOT_SNAPSHOT)
            call->session->database = 0;
        if (messages[i].bit == GOT_PAUSED)
            atomic_store(&job->access.closed, true);
        if (!(atomic_fetch_or(&job->received, messages[i].bit) & messages[i].bit))
            sem_post(&job->wake);
        return;
    }
    slot_job_fail(job, "The source sent an unexpected CLUSTER SYNCSLOTS %.*s",
        BYTES_SHOWN(call->argv[2], 32));
}

/* ---- In the job's thread ---- */

struct import {
    struct slot_job *job;
    int64_t acked_ms;     /* monotonic: this node's last ACK */
    int64_t requested_ms; /* clock_boot_ms: when it asked for the slots */
    bool is_taken;
};

static void import_send(struct slot_job *job, const char *const *words)
{
    slot_job_lock();
    if (job->outbox.len < OUTBOX_MAX)
        slot_job_append_command(&job->outbox, words, NULL);
    slot_job_unlock();
    job->executor->post(job->executor, import_deliver, slot_job_hold(job));
}

static void import_say(struct slot_job *job, const char *word)
{
    import_send(job, (const char *const[]){ word, NULL });
}

/* Waits for a moment, and keeps the connection alive. False: the job is stopped. */
static bool import_idle(struct import *import, int ms)
{
    struct slot_job *job = import->job;
    slot_job_sleep(job, ms);
    if (job->received & GOT_ACK && clock_monotonic_ms() - import->acked_ms >= ACK_EVERY_MS) {
        import_say(job, "ACK");
        import->acked_ms = clock_monotonic_ms();
    }
    if (clock_unix_ms() - job->access.active_ms > config_number(CONFIG_REPL_TIMEOUT) * 1000)
        slot_job_stop(job, "Timed out after too long with no interaction");
    return !job->stopped;
}

static bool import_await(struct import *import, unsigned message, enum slot_job_state next)
{
    while (!(import->job->received & message))
        if (!import_idle(import, TICK_MS))
            return false;
    slot_job_set_state(import->job, next);
    return !import->job->stopped;
}

/* Waits until the keys that have arrived so far would survive the loss of this process. */
static bool import_await_copies(struct import *import, bool synced)
{
    int64_t offset = slot_job_request_acks();
    int64_t end = clock_monotonic_ms() + config_number(CONFIG_REPL_TIMEOUT) * 1000;
    while (!slot_job_is_safe(offset, synced)) {
        if (clock_monotonic_ms() > end)
            return slot_job_fail(
                import->job, "Timed out waiting for the target's replicas or disk");
        if (!import_idle(import, POLL_MS))
            return false;
    }
    return true;
}

static void import_take_in_bus(struct cluster *cluster, int64_t now, void *arg)
{
    struct import *import = arg;
    struct slot_job *job = import->job;
    struct error error;
    if (bus_thread_is_emptying())
        slot_job_stop(job, "The target is still deleting its keys after CLUSTER RESET");
    if (job->stopped)
        return;
    enum handover_result result = handover_take(cluster, &job->spec.source, &job->spec.slots,
        clock_boot_ms() - import->requested_ms, now, &error);
    import->is_taken = result == HANDOVER_TAKEN;
    if (result == HANDOVER_KEPT)
        slot_job_stop(job, error.text);
}

static bool import_transfer(struct import *import)
{
    struct slot_job *job = import->job;
    if (!import_await(import, GOT_ACK, JOB_RECEIVING_SNAPSHOT) ||
        !import_await(import, GOT_SNAPSHOT, JOB_WAITING_FOR_PAUSED) ||
        !import_await_copies(import, true))
        return false;
    import_say(job, "REQUEST-PAUSE");
    if (!import_await(import, GOT_PAUSED, JOB_FAILOVER_REQUESTED))
        return false;
    while (!slot_job_try_change(job, job_record_complete))
        if (!import_idle(import, POLL_MS))
            return false;
    if (!import_await_copies(import, false))
        return false;
    import->requested_ms = clock_boot_ms();
    import_say(job, "REQUEST-FAILOVER");
    if (!import_await(import, GOT_GRANT, JOB_FAILOVER_GRANTED))
        return false;
    do
        slot_job_ask_bus(import_take_in_bus, import);
    while (!import->is_taken && import_idle(import, POLL_MS));
    return import->is_taken;
}

/* Deletes the keys of these slots unless this node owns them, and ends the job. If this node has
 * become a replica, its new primary does that. */
static void import_give_up(struct slot_job *job, const struct slot_set *unwanted)
{
    slot_job_set_state(job, JOB_CLEANING_UP);
    slot_job_lock();
    bool is_open = job->open;
    slot_job_unlock();
    if (is_open && slot_job_delete_keys(job, unwanted) && slot_job_change(job, job_record_fail))
        slot_job_report_leftovers(job);
    slot_job_finish(job, false);
}

/* A slotd is told the reason, and closes the connection itself: if this node did, the message could
 * get lost. */
static void import_leave_source(struct slot_job *job, bool is_taken)
{
    slot_job_lock();
    struct error reason = job->reason;
    slot_job_unlock();
    if (is_taken || !(job->received & SOURCE_IS_SLOTD))
        atomic_fetch_or(&job->received, SESSION_MUST_CLOSE);
    import_send(job, (const char *const[]){ "FINISH", "STATE", is_taken ? "SUCCESS" : "FAILED",
                         "NAME", job->spec.name.text, "MESSAGE", reason.text, NULL });
}

void import_run(struct slot_job *job)
{
    struct import import = { .job = job };
    if (import_transfer(&import)) {
        slot_job_change(job, job_record_succeed);
        slot_job_finish(job, true);
        import_leave_source(job, true);
        return;
    }
    import_leave_source(job, false);
    import_give_up(job, &job->spec.slots);
}

/* Finds the slots of the job that another shard owns. Returns whether this node owns them all. */
static bool import_find_foreign(const struct slot_job *job, struct slot_set *foreign)
{
    const struct cluster_view *view = current_view_hold();
    const struct node_id *shard = &view->nodes[view->myself].shard_id;
    bool owns_all = true;
    *foreign = (struct slot_set){};
    for (unsigned slot = 0; slot < SLOT_COUNT; slot++) {
        uint16_t owner = view->owner[slot];
        if (!slot_set_has(&job->spec.slots, slot) || owner == view->myself)
            continue;
        owns_all = false;
        if (owner != CLUSTER_NO_NODE && !node_id_equal(&view->nodes[owner].shard_id, shard))
            slot_set_add(foreign, slot);
    }
    current_view_release(view);
    return owns_all;
}

/* What the thread of a resumed import asks the bus thread. */
struct import_question {
    const struct slot_job_spec *spec;
    struct handover_wait wait;
    enum handover_result result;
};

static void import_resolve_in_bus(struct cluster *cluster, int64_t now, void *arg)
{
    struct import_question *question = arg;
    question->result = handover_resolve_import(
        cluster, &question->spec->source, &question->spec->slots, &question->wait, now);
}

static void import_set_undecided(struct slot_job *job, bool undecided)
{
    slot_job_lock();
    job->undecided = undecided;
    slot_job_unlock();
}

/* HANDOVER_UNKNOWN: this node may not act any more. */
static enum handover_result import_resolve(struct slot_job *job)
{
    struct import_question question = { .spec = &job->spec, .result = HANDOVER_UNKNOWN };
    import_set_undecided(job, true);
    for (; slot_job_may_act(); slot_job_sleep(job, TICK_MS)) {
        slot_job_ask_bus(import_resolve_in_bus, &question);
        if (question.result != HANDOVER_UNKNOWN)
            break;
    }
    import_set_undecided(job, false);
    return question.result;
}

/* If all keys had arrived, the former primary may have taken the slots, and the source may have
 * deleted its keys, before this node has heard of it. So the keys stay until the result is known,
 * and for good if no other shard owns their slots. */
void import_resume(struct slot_job *job)
{
    struct slot_set foreign;
    slot_job_lock();
    bool is_complete = job->complete;
    slot_job_unlock();
    enum handover_result result = is_complete ? import_resolve(job) : HANDOVER_KEPT;
    if (result == HANDOVER_UNKNOWN) {
        slot_job_stop(job, "A failover occurred during slot import");
        slot_job_finish(job, false);
        return;
    }
    if (!import_find_foreign(job, &foreign)) {
        slot_job_stop(job, "A failover occurred during slot import");
        if (result == HANDOVER_LOST)
            foreign = (struct slot_set){};
        import_give_up(job, is_complete ? &foreign : &job->spec.slots);
        return;
    }
    if (!is_complete)
        log_write(LOG_WARNING,
            "This node owns the slots of import %s, but its data predates the end of that import. "
            "Keys of these slots may be missing",
            job->spec.name.text);
    slot_job_change(job, job_record_succeed);
    slot_job_finish(job, true);
}

/* The former primary has served the slots, so the keys may include writes that no other node has.
 * They stay even if the source resumes writes to its own. */
void import_confirm(struct slot_job *job)
{
    struct slot_set foreign;
    import_set_undecided(job, true); /* before the keys are reported */
    slot_job_note_leftovers(job); /* in case this node restarts or is replaced before the result */
    if (import_resolve(job) == HANDOVER_UNKNOWN || import_find_foreign(job, &foreign))
        return;
    slot_job_report_leftovers(job);
    slot_job_lock();
    error_set(&job->reason, "A failover occurred during slot import");
    slot_job_unlock();
    slot_job_finish(job, false);
}

/* ---- Beginning ---- */

static bool import_check_source(struct slot_job_spec *spec, struct error *error)
{
    const struct cluster_view *view = current_view_hold();
    uint16_t source = cluster_view_find(view, bytes_of(spec->source.text)), owner;
    bool ok = job_watch_check_slots(view, &spec->slots, &owner, error);
    if (ok && source == CLUSTER_NO_NODE)
        ok = error_set(error, "Target node does not know the source node");
    else if (ok && source == view->myself)
        ok = error_set(error, "Source node is target node itself");
    else if (ok && source != owner)
        ok = error_set(error, "Target node does not agree about current slot ownership");
    spec->target = view->nodes[view->myself].id;
    current_view_release(view);
    return ok;
}

/* The slots are locked. Keys that are left over here may be the only copy, so they are not
 * deleted. */
static bool import_check_empty(struct slot **slots, size_t count, struct error *error)
{
    for (size_t i = 0; i < count; i++)
        if (slots[i]->table.used > 0)
            return error_set(error,
                "Target node has keys in slot %u, which it does not own. Move them to the owner, "
                "or delete them with CLUSTER FLUSHSLOT",
                store_slot_number(slot_job_store(), slots[i]));
    return true;
}

/* Whether the job has asked for this export, and still waits for it. The list of jobs is locked. */
static bool import_is_awaited(const struct slot_job *job, const struct slot_job_spec *spec)
{
    return job && job->spec.is_requested && !job->spec.is_export && !job->stopped &&
           !job->executor && node_id_equal(&job->spec.name, &spec->name) &&
           node_id_equal(&job->spec.source, &spec->source) &&
           memcmp(&job->spec.slots, &spec->slots, sizeof(spec->slots)) == 0;
}

/* Returns the job that the source's session is to join, or NULL. The slots and the list of jobs are
 * locked. */
static struct slot_job *import_choose_job(
    const struct slot_job_spec *spec, struct slot **slots, size_t count, struct error *error)
{
    struct slot_job *job = slot_job_find_overlap(&spec->slots);
    if (spec->is_requested && !import_is_awaited(job, spec))
        error_set(error, "Target node is no longer waiting for this migration");
    else if (!spec->is_requested && job)
        error_set(error, "Slot is already being imported on the target by a different migration");
    else if (import_check_empty(slots, count, error) && (job || slot_job_check_room(1, error)))
        return job ? job : slot_job_add(spec, JOB_WAITING_FOR_ACK);
    return NULL;
}

/* The slots are locked. The job's thread can't end the job before they are unlocked. */
static bool import_begin(struct call *call, const struct slot_job_spec *spec, struct slot **slots,
    size_t count, struct error *error)
{
    struct session *session = call->session;
    slot_job_lock();
    struct slot_job *job = import_choose_job(spec, slots, count, error);
    if (job) {
        job->access = (struct import_access){ .slots = &job->spec.slots,
            .active_ms = call->now,
            .errors = call->reply->errors,
            .fail = import_fail,
            .gone = import_session_gone };
        job->executor = call->executor;
        job->session_id = session->id;
        job->open = spec->is_requested || slot_job_start(job, import_run);
        sem_post(&job->wake);
    }
    if (job && !job->open) {
        *error = job->reason;
        job = NULL;
    }
    if (job)
        session->import = &slot_job_hold(job)->access;
    slot_job_unlock();
    if (!job)
        return false;
    job_record_open(job, slots, count);
    session->flags |= SESSION_IMPORT | SESSION_REPLY_OFF | SESSION_NO_EVICT;
    session->reply.error = &job->access.error;
    return true;
}

void import_establish(struct call *call)
{
    struct job_words words;
    struct slot_job_spec *spec = &words.spec;
    struct error error;
    bool ok = job_record_parse(call->argv + 3, call->argc - 3, &words, &error);
    if (ok && (!node_id_is_set(&spec->name) || !node_id_is_set(&spec->source) ||
                  slot_set_is_empty(&spec->slots)))
        ok = error_set(&error, "syntax error");
    spec->is_requested = node_id_is_set(&spec->target);
    if (ok && call->in_exec)
        ok = error_set(&error, "Command not allowed inside a transaction");
    if (!ok || !import_check_source(spec, &error)) {
        reply_error(call->reply, "%s", error.text);
        return;
    }
    call->retry = pause_is_on(); /* the journal must not advance */
    size_t count;
    struct slot **slots = slot_job_list_slots(&spec->slots, &count);
    if (!call->retry && call_lock_slots(call, slots, &count)) {
        ok = import_begin(call, spec, slots, count, &error);
        store_unlock_many(slots, count);
        if (ok)
            reply_ok(call->reply);
        else
            reply_error(call->reply, "%s", error.text);
    }
    free(slots);
}
