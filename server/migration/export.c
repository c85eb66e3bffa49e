/* The thread of an export sends the slots one after the other, interleaved with the writes to slots
 * already sent. Then it freezes the slots, sends the last writes, and grants the slots. From then
 * on only the cluster's state machine can end the job (cluster/handover.c). */
#include "server/migration/export.h"

#include "common/memory.h"
#include "common/number.h"
#include "server/cluster/current_view.h"
#include "server/cluster/handover.h"
#include "server/config/config.h"
#include "server/dispatch/migrating_keys.h"
#include "server/dispatch/slot_scan.h"
#include "server/migration/export_link.h"
#include "server/migration/job_record.h"
#include "server/migration/job_watch.h"
#include "server/store/lazy.h"
#include "server/store/slot_export.h"
#include "server/sys/clock.h"
#include "server/sys/key_delay.h"
#include <stdlib.h>

enum {
    PIECE = 128,               /* entries that are looked at while a slot is locked */
    PIECE_BYTES = 1024 * 1024, /* of large values in a piece, unless it has only one */
    POLL_MS = 1,               /* between two polls of the write queue */
    CAUGHT_UP = 64 * 1024,     /* slots are frozen once one poll finds this few bytes */
    CATCH_UP_MS = 1000,        /* after this time they are frozen anyway */
    ANNOUNCED_KEYS_MIN = 32,
    RESOLVE_EVERY_MAX_MS = 50,
    THAW_EVERY_MS = 5,
};

struct exporter {
    struct slot_job *job;
    struct export_link link;
    struct slot_export *capture;
    int64_t database; /* that is selected at the end of the output; -1: not known */
    struct slot_scan scan;
    struct slot **slots;  /* owned; one slot in all databases */
    struct entry **large; /* owned, with their entries; copied under the lock, sent after it */
    size_t large_count, large_capacity;
    int64_t frozen_at; /* monotonic ms; 0: the slots have not been frozen */
    bool ok;           /* for export_write_cell */
};

/* ---- Copying the slots ---- */

static void export_select(struct exporter *exporter, unsigned database)
{
    char digits[NUMBER_TEXT_MAX];
    if (exporter->database == database)
        return;
    struct bytes argv[] = { BYTES("SELECT"), { digits, number_format(digits, database) } };
    resp_write_command(&exporter->link.output.bytes, argv, 2);
    exporter->database = database;
}

/* Moves the queued writes to the output. */
static bool export_take_effects(struct exporter *exporter)
{
    struct export_output *output = &exporter->link.output;
    struct buffer effects = {};
    struct temporary memory = {};
    struct error error;
    bool ok = slot_export_take_effects(exporter->capture, &effects, &memory, &error);
    exporter->job->queued = effects.len;
    if (ok && effects.len > 0) {
        temporary_reserve(&output->memory, &output->bytes, effects.len + EXPORT_FRAME_MAX);
        buffer_append(&output->bytes, effects.data, effects.len);
        exporter->database = -1;
    }
    temporary_free(&memory, &effects);
    return ok || slot_job_fail(exporter->job, "%s", error.text);
}

static bool export_lock(struct exporter *exporter, struct slot **slots, size_t count)
{
    while (!slot_job_try_lock(exporter->job, slots, count))
        if (!export_link_exchange(&exporter->link, POLL_MS))
            return false;
    return true;
}

static bool export_write_entry(struct exporter *exporter, const struct entry *entry)
{
    struct export_output *output = &exporter->link.output;
    return export_value_write(output, entry) && output->drain(output);
}

static void export_write_cell(void *arg, table_cell *cell)
{
    struct exporter *exporter = arg;
    exporter->ok = exporter->ok && export_write_entry(exporter, table_cell_entry(cell));
}

/* Lets a slotd create the locked slot's table with its final size. Valkey ignores CAPA. */
static void export_announce_keys(struct exporter *exporter, const struct slot *slot)
{
    char number[NUMBER_TEXT_MAX], keys[NUMBER_TEXT_MAX];
    struct bytes argv[] = { BYTES("CLUSTER"), BYTES("SYNCSLOTS"), BYTES("CAPA"),
        BYTES("slotd-keys"),
        { number, number_format(number, store_slot_number(slot_job_store(), slot)) },
        { keys, number_format(keys, slot->table.used) } };
    if (slot->table.used >= ANNOUNCED_KEYS_MIN)
        resp_write_command(&exporter->link.output.bytes, argv, sizeof(argv) / sizeof(*argv));
}

/* The values of a piece count toward maxmemory until they are sent, even if clients replace them. */
static bool export_piece_is_too_large(const struct slot_scan *scan)
{
    size_t count = 0, bytes = 0;
    for (size_t i = 0; i < scan->count; i++) {
        if (export_value_is_small(scan->entries[i]))
            continue;
        bytes += entry_memory(scan->entries[i]);
        if (++count > 1 && bytes > PIECE_BYTES)
            return true;
    }
    return false;
}

/* Writes or copies the next entries of the locked slot. Returns the position after them. */
static uint64_t export_read_piece(struct exporter *exporter, struct slot *slot, uint64_t from)
{
    size_t small = 0;
    if (from == 0)
        export_announce_keys(exporter, slot);
    uint64_t position = slot_scan_piece(slot_job_store(), slot, from, PIECE, &exporter->scan);
    while (position - from > 1 && export_piece_is_too_large(&exporter->scan))
        position = slot_scan_halve(slot_job_store(), from, position, &exporter->scan);
    for (size_t i = 0; i < exporter->scan.count; i++) {
        struct entry *entry = exporter->scan.entries[i];
        if (!slot_export_is_unchanged(exporter->capture, slot, entry))
            continue;
        if (export_value_is_small(entry)) {
            exporter->scan.entries[small++] = entry;
            continue;
        }
        MEMORY_RESERVE(exporter->large, exporter->large_capacity, exporter->large_count + 1);
        exporter->large[exporter->large_count++] =
            entry_copy(entry, entry_key(entry), entry_expiry(entry));
    }
    export_value_write_small(&exporter->link.output, exporter->scan.entries, small);
    slot_export_advance(exporter->capture, slot, position);
    return position;
}

static bool export_write_piece(struct exporter *exporter)
{
    bool ok = exporter->link.output.drain(&exporter->link.output);
    for (size_t i = 0; i < exporter->large_count; i++) {
        ok = ok && export_write_entry(exporter, exporter->large[i]);
        lazy_free_entry(exporter->large[i]);
    }
    exporter->large_count = 0;
    bool is_slowed = config_number(CONFIG_RDB_KEY_SAVE_DELAY) > 0;
    for (size_t i = 0; ok && is_slowed && i < exporter->scan.count; i++) {
        key_delay(CONFIG_RDB_KEY_SAVE_DELAY, &exporter->job->stopped);
        ok = export_link_exchange(&exporter->link, 0);
    }
    return ok;
}

/* Sends the keys that a slot had in one database when its export began. */
static bool export_copy_table(struct exporter *exporter, struct slot *slot)
{
    struct table old_values = {};
    struct temporary memory = {};
    export_select(exporter, store_slot_database(slot_job_store(), slot));
    exporter->ok = true;
    for (uint64_t position = 0; exporter->ok && position != TABLE_SCAN_END;) {
        if (!export_lock(exporter, &slot, 1))
            return false;
        position = export_read_piece(exporter, slot, position);
        if (position == TABLE_SCAN_END)
            old_values = slot_export_finish(exporter->capture, slot, &memory);
        slot_lock_release(&slot->lock);
        exporter->ok = export_write_piece(exporter);
    }
    table_visit(&old_values, export_write_cell, exporter);
    lazy_free_exempted_table(old_values, memory);
    return exporter->ok;
}

static size_t export_list_slot(struct exporter *exporter, unsigned number)
{
    struct store *store = slot_job_store();
    for (unsigned database = 0; database < store_databases(store); database++)
        exporter->slots[database] = store_slot(store, database, number);
    return store_databases(store);
}

static bool export_copy_slot(struct exporter *exporter, unsigned number)
{
    size_t count = export_list_slot(exporter, number), filled = 0;
    if (!export_lock(exporter, exporter->slots, count))
        return false;
    slot_export_begin(exporter->capture, number);
    for (size_t i = 0; i < count; i++) {
        struct slot *slot = exporter->slots[i];
        if (slot->exported == SLOT_EXPORT_COPYING)
            exporter->slots[filled++] = slot;
        slot_lock_release(&slot->lock);
    }
    for (size_t i = 0; i < filled; i++)
        if (!export_copy_table(exporter, exporter->slots[i]))
            return false;
    return export_take_effects(exporter) && exporter->link.output.drain(&exporter->link.output);
}

/* Without waiting for a script if the process is about to end: then the capture stays. */
static void export_end_capture(struct exporter *exporter)
{
    for (unsigned number = 0; number < SLOT_COUNT; number++) {
        if (!slot_set_has(&exporter->job->spec.slots, number))
            continue;
        size_t count = export_list_slot(exporter, number);
        while (!slot_job_try_lock(exporter->job, exporter->slots, count)) {
            if (slot_job_is_ending())
                return;
            slot_job_sleep(exporter->job, POLL_MS);
        }
        slot_export_end(exporter->capture, number);
        store_unlock_many(exporter->slots, count);
    }
    slot_export_free(exporter->capture);
}

/* ---- Handing over ---- */

static bool export_follow(struct exporter *exporter)
{
    return export_take_effects(exporter) && export_link_exchange(&exporter->link, POLL_MS);
}

/* A MIGRATE that is under way is still going to delete keys, so it has to end first. */
static bool export_freeze(struct slot_job *job, struct slot **slots, size_t count)
{
    bool is_busy = false;
    for (size_t i = 0; i < count; i++)
        is_busy |= migrating_keys_await_end(slots[i]);
    slot_job_lock();
    bool freezes = !is_busy && job->open;
    slot_job_unlock();
    for (size_t i = 0; freezes && i < count; i++)
        migrating_keys_set_frozen(slots[i], true);
    return freezes;
}

/* Any replica that may replace this node has to know of the grant before it is given. */
static bool export_prepare_grant(struct exporter *exporter)
{
    struct slot_job *job = exporter->job;
    bool ok = true;
    while (ok && !slot_job_try_change(job, job_record_open))
        ok = export_follow(exporter);
    int64_t offset = slot_job_request_acks();
    int64_t end = clock_monotonic_ms() + config_number(CONFIG_REPL_TIMEOUT) * 1000;
    while (ok && !slot_job_is_safe(offset, true))
        ok = clock_monotonic_ms() < end
                 ? export_follow(exporter)
                 : slot_job_fail(job, "Timed out waiting for the source's replicas or disk");
    end = clock_monotonic_ms() + CATCH_UP_MS;
    while (ok && job->queued > CAUGHT_UP && clock_monotonic_ms() < end)
        ok = export_follow(exporter);
    while (ok && !slot_job_try_change(job, export_freeze))
        ok = export_follow(exporter);
    exporter->frozen_at = ok ? clock_monotonic_ms() : 0;
    return ok;
}

/* What the job's thread asks the bus thread. */
struct export_question {
    struct slot_job *job;
    int64_t granted; /* the bus's time; 0: not known yet */
    enum handover_result result;
    struct error error;
};

static void export_grant_in_bus(struct cluster *cluster, int64_t now, void *arg)
{
    struct export_question *question = arg;
    const struct slot_job_spec *spec = &question->job->spec;
    if (!handover_grant(cluster, &spec->target, &spec->slots, now, &question->error))
        slot_job_stop(question->job, question->error.text);
}

/* From here on the job can't be cancelled. */
static bool export_commit(struct slot_job *job)
{
    struct export_question question = { .job = job };
    slot_job_ask_bus(export_grant_in_bus, &question);
    slot_job_lock();
    bool ok = !job->stopped;
    if (ok) {
        job->state = JOB_FAILOVER_GRANTED;
        job->updated_ms = clock_unix_ms();
    }
    slot_job_unlock();
    return ok;
}

/* True: the slots are frozen, the target has all their keys, and it may be told to take them. */
static bool export_transfer(struct exporter *exporter)
{
    struct slot_job *job = exporter->job;
    struct export_link *link = &exporter->link;
    if (!export_link_open(link, job))
        return false;
    slot_job_set_state(job, JOB_SNAPSHOTTING);
    for (unsigned number = 0; number < SLOT_COUNT; number++)
        if (slot_set_has(&job->spec.slots, number) && !export_copy_slot(exporter, number))
            return false;
    export_link_say(link, "SNAPSHOT-EOF");
    slot_job_set_state(job, JOB_REPLICATING);
    while (!link->wants_pause)
        if (!export_follow(exporter))
            return false;
    slot_job_set_state(job, JOB_WAITING_TO_PAUSE);
    if (!export_prepare_grant(exporter) || !export_take_effects(exporter))
        return false;
    link->deadline_ms = clock_monotonic_ms() + CLUSTER_FAILOVER_TIMEOUT;
    export_link_say(link, "PAUSED");
    slot_job_set_state(job, JOB_FAILOVER_PAUSED);
    while (!link->wants_slots)
        if (!export_link_exchange(link, RESOLVE_EVERY_MAX_MS))
            return false;
    return export_commit(job);
}

/* ---- The result ---- */

static void export_resolve_in_bus(struct cluster *cluster, int64_t now, void *arg)
{
    struct export_question *question = arg;
    const struct slot_job_spec *spec = &question->job->spec;
    if (question->granted == 0)
        question->granted = now;
    question->result =
        handover_resolve(cluster, &spec->target, &spec->slots, question->granted, now);
}

/* link: NULL if there is none. HANDOVER_UNKNOWN: this node may not act any more. */
static enum handover_result export_resolve(struct slot_job *job, struct export_link *link)
{
    struct export_question question = { .job = job };
    for (int wait_ms = POLL_MS;; wait_ms += wait_ms < RESOLVE_EVERY_MAX_MS) {
        if (!link || !export_link_exchange(link, wait_ms))
            slot_job_sleep(job, wait_ms);
        if (link && link->has_refused)
            return HANDOVER_KEPT;
        bool may_act = slot_job_may_act();
        slot_job_ask_bus(export_resolve_in_bus, &question);
        if (question.result != HANDOVER_UNKNOWN || !may_act)
            return question.result;
    }
}

static void export_end_in_bus(struct cluster *cluster, int64_t now, void *arg)
{
    const struct export_question *question = arg;
    bool is_taken = question->result == HANDOVER_TAKEN;
    handover_end(cluster, is_taken ? &question->job->spec.target : NULL, now);
}

/* A node that is importing slots must stay a primary. */
static bool export_any_import_runs(void)
{
    bool found = false;
    slot_job_lock();
    for (const struct slot_job *other = slot_job_newest(); other; other = other->next)
        found =
            found || (other->has_thread && !other->spec.is_export && other->state < JOB_SUCCESS);
    slot_job_unlock();
    return found;
}

/* Resumes writes to those slots of the job that no script holds. */
static void export_thaw(const struct slot_job *job)
{
    size_t count;
    struct slot **slots = slot_job_list_slots(&job->spec.slots, &count);
    bool any = false;
    for (size_t i = 0; i < count; i++) {
        if (!slot_lock_acquire_unless_long(&slots[i]->lock))
            continue;
        any = any || slots[i]->frozen;
        migrating_keys_set_frozen(slots[i], false);
        slot_lock_release(&slots[i]->lock);
    }
    free(slots);
    if (any)
        executor_retry_all();
}

/* Closes the record of a job whose slots stay here. That needs all of them, but a script may be
 * reading one, and may even wait for a script that needs another. False: this node may not act. */
static bool export_keep_slots(struct slot_job *job)
{
    while (!slot_job_try_change(job, job_record_fail)) {
        if (!slot_job_may_act())
            return false;
        export_thaw(job);
        slot_job_sleep(job, THAW_EVERY_MS);
    }
    return true;
}

static bool export_give_up_slots(struct slot_job *job)
{
    return slot_job_delete_keys(job, &job->spec.slots) && slot_job_change(job, job_record_succeed);
}

/* Deletes the keys if the target has the slots, and resumes writes. If this node has become a
 * replica, its new primary does that. */
static void export_settle(struct slot_job *job, enum handover_result result)
{
    bool is_taken = result == HANDOVER_TAKEN;
    slot_job_lock();
    bool is_open = job->open, is_abandoned = job->abandoned;
    slot_job_stop_locked(job, result == HANDOVER_KEPT ? "The target did not take the slots"
                                                      : "Slots are no longer owned by myself");
    slot_job_unlock();
    if (result == HANDOVER_UNKNOWN || !is_open ||
        !(is_taken ? export_give_up_slots(job) : export_keep_slots(job)))
        return;
    executor_retry_all();
    if (!is_taken || is_abandoned)
        slot_job_report_leftovers(job);
    if (!export_any_import_runs())
        slot_job_ask_bus(export_end_in_bus, &(struct export_question){ job, .result = result });
}

static void export_run(struct slot_job *job)
{
    int64_t limit = config_number(CONFIG_OUTPUT_LIMIT_REPLICA_HARD);
    struct exporter exporter = { .job = job,
        .capture = slot_export_create(slot_job_store(), limit > 0 ? (size_t)limit : SIZE_MAX),
        .database = -1,
        .slots = memory_alloc(store_databases(slot_job_store()) * sizeof(*exporter.slots)) };
    enum handover_result result = HANDOVER_KEPT;
    if (export_transfer(&exporter)) {
        export_link_say(&exporter.link, "FAILOVER-GRANTED");
        exporter.link.deadline_ms = clock_monotonic_ms() + HANDOVER_TAKE_MS;
        result = export_resolve(job, &exporter.link);
    }
    if (exporter.frozen_at != 0)
        job->frozen_ms = clock_monotonic_ms() - exporter.frozen_at;
    export_link_close(&exporter.link);
    job->queued = 0;
    export_settle(job, result);
    export_end_capture(&exporter);
    slot_job_finish(job, result == HANDOVER_TAKEN);
    slot_scan_free(&exporter.scan);
    free(exporter.large);
    free(exporter.slots);
}

void export_resume(struct slot_job *job)
{
    enum handover_result result = export_resolve(job, NULL);
    export_settle(job, result);
    slot_job_finish(job, result == HANDOVER_TAKEN);
}

/* ---- Starting and cancelling ---- */

/* The list of jobs is locked. */
static bool export_check(const struct cluster_view *view, const struct slot_job_spec *spec,
    struct slot_set *earlier, struct error *error)
{
    uint16_t owner, target = cluster_view_find(view, bytes_of(spec->target.text));
    if (!job_watch_check_slots(view, &spec->slots, &owner, error))
        return false;
    if (owner != view->myself)
        return error_set(error, "Slots are not served by this node.");
    const struct slot_job *other = slot_job_find_overlap(&spec->slots);
    for (unsigned slot = 0; slot < SLOT_COUNT; slot++) {
        if (!slot_set_has(&spec->slots, slot))
            continue;
        if (other && slot_set_has(&other->spec.slots, slot))
            return error_set(error, "I am already migrating slot %u.", slot);
        if (slot_set_has(earlier, slot))
            return error_set(error, "Slot ranges in migrations overlap");
        slot_set_add(earlier, slot);
    }
    if (target == CLUSTER_NO_NODE)
        return error_set(error, "Unknown node name: %s", spec->target.text);
    return target != view->myself || error_set(error, "Target node can not be this node.");
}

bool export_start(struct slot_job_spec *specs, size_t count, struct error *error)
{
    const struct cluster_view *view = current_view_hold();
    struct slot_set all = {};
    slot_job_lock();
    bool ok = slot_job_check_room(count, error);
    for (size_t i = 0; ok && i < count; i++)
        ok = export_check(view, &specs[i], &all, error);
    for (size_t i = 0; ok && i < count; i++) {
        specs[i].is_export = true;
        if (!specs[i].is_requested)
            specs[i].name = node_id_random();
        specs[i].source = view->nodes[view->myself].id;
        slot_job_start(slot_job_add(&specs[i], JOB_CONNECTING), export_run);
    }
    slot_job_unlock();
    current_view_release(view);
    return ok;
}

bool export_request(struct slot_job_spec *spec, struct error *error)
{
    slot_job_lock();
    const struct slot_job *job = slot_job_find_name(&spec->name);
    bool is_known = job != NULL, has_failed = job && job->state > JOB_SUCCESS;
    if (has_failed)
        *error = job->reason;
    slot_job_unlock();
    spec->is_requested = true;
    return is_known ? !has_failed : export_start(spec, 1, error);
}

size_t export_cancel_all(void)
{
    size_t count = 0;
    slot_job_lock();
    for (struct slot_job *job = slot_job_newest(); job; job = job->next)
        count += job->spec.is_export &&
                 slot_job_cancel(job, "Cancelled by CLUSTER CANCELSLOTMIGRATIONS");
    slot_job_unlock();
    return count;
}
