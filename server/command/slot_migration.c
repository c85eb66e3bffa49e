/* The commands of atomic slot migration (migration/README.md), and TRIMSLOTS, with which Redis 8.4
 * tells its replicas to delete the keys of slots that it has migrated. */
#include "server/command/slot_migration.h"

#include "server/dispatch/slot_locks.h"
#include "server/dispatch/watch.h"
#include "server/migration/export.h"
#include "server/migration/import.h"
#include "server/migration/job_record.h"
#include "server/pubsub/tracking.h"
#include "server/request/command_rows.h"
#include "server/store/lazy.h"

#include "common/memory.h"
#include "common/number.h"
#include <stdlib.h>

/* ---- CLUSTER MIGRATESLOTS ---- */

/* Parses SLOTSRANGE first last ... NODE id at argv[*at], and moves *at past it. */
static bool slot_migration_parse_job(
    const struct call *call, int *at, struct slot_job_spec *spec, struct error *error)
{
    if (!bytes_is(call->argv[(*at)++], "SLOTSRANGE"))
        return error_set(error, "syntax error");
    if (!job_record_parse_ranges(call->argv, call->argc, at, &spec->slots, error))
        return false;
    if (*at + 2 > call->argc || !bytes_is(call->argv[*at], "NODE"))
        return error_set(error, "syntax error");
    struct bytes id = call->argv[*at + 1];
    *at += 2;
    return node_id_parse(id, &spec->target) ||
           error_set(error, "%s node name: %.*s", id.len == NODE_ID_LEN ? "Unknown" : "Invalid",
               BYTES_SHOWN(id, 128));
}

void slot_migration_migrateslots(struct call *call)
{
    struct slot_job_spec *specs = NULL;
    size_t count = 0, capacity = 0;
    struct error error;
    if (!call_check_cluster(call))
        return;
    bool ok = true;
    for (int at = 2; ok && at < call->argc && count <= SLOT_JOBS_MAX; count++) {
        MEMORY_RESERVE(specs, capacity, count + 1);
        specs[count] = (struct slot_job_spec){};
        ok = slot_migration_parse_job(call, &at, &specs[count], &error);
    }
    if (ok && export_start(specs, count, &error))
        reply_ok(call->reply);
    else
        reply_error(call->reply, "%s", error.text);
    free(specs);
}

void slot_migration_cancelslotmigrations(struct call *call)
{
    if (!call_check_cluster(call))
        return;
    if (export_cancel_all() > 0)
        reply_ok(call->reply);
    else
        reply_error(call->reply, "No migrations ongoing");
}

/* ---- CLUSTER GETSLOTMIGRATIONS ---- */

static void slot_migration_reply_text(struct reply *reply, const char *name, const char *text)
{
    reply_bulk_text(reply, name);
    reply_bulk_text(reply, text);
}

static void slot_migration_reply_number(struct reply *reply, const char *name, int64_t number)
{
    reply_bulk_text(reply, name);
    reply_integer(reply, number);
}

/* As in Valkey, a job that is known only from the primary's stream names no nodes. */
static void slot_migration_reply_job(struct reply *reply, const struct slot_job *job)
{
    const struct slot_job_spec *spec = &job->spec;
    bool has_nodes = spec->is_export || node_id_is_set(&spec->target);
    struct buffer ranges = {};
    slot_job_append_ranges(&ranges, &spec->slots);
    buffer_terminate(&ranges);
    reply_map(reply, has_nodes ? 12 : 10);
    slot_migration_reply_text(reply, "name", spec->name.text);
    slot_migration_reply_text(reply, "operation", spec->is_export ? "EXPORT" : "IMPORT");
    slot_migration_reply_text(reply, "slot_ranges", ranges.data);
    if (has_nodes) {
        slot_migration_reply_text(reply, "target_node", spec->target.text);
        slot_migration_reply_text(reply, "source_node", spec->source.text);
    }
    slot_migration_reply_number(reply, "create_time", job->created_ms / 1000);
    slot_migration_reply_number(reply, "last_update_time", job->updated_ms / 1000);
    slot_migration_reply_number(reply, "last_ack_time", job->acked_ms / 1000);
    slot_migration_reply_text(reply, "state", slot_job_state_name(job->state));
    slot_migration_reply_text(reply, "message", job->state == JOB_FAILED ? job->reason.text : "");
    slot_migration_reply_number(reply, "cow_size", 0); /* there is no child process */
    slot_migration_reply_number(reply, "remaining_repl_size", (int64_t)job->queued);
    buffer_free(&ranges);
}

void slot_migration_getslotmigrations(struct call *call)
{
    size_t count = 0;
    if (!call_check_cluster(call))
        return;
    struct reply_mark mark = reply_deferred(call->reply);
    slot_job_lock();
    slot_job_forget_old();
    for (const struct slot_job *job = slot_job_newest(); job; job = job->next) {
        if (job->spec.is_export && !node_id_is_set(&job->spec.source))
            continue; /* a job of this node's primary */
        slot_migration_reply_job(call->reply, job);
        count++;
    }
    slot_job_unlock();
    reply_deferred_array(call->reply, mark, count);
}

/* ---- CLUSTER SYNCSLOTS ---- */

/* From a target, see migration/import_request.c. */
static void slot_migration_export(struct call *call)
{
    struct job_words words;
    struct error error;
    if (!job_record_parse(call->argv + 3, call->argc - 3, &words, NULL) ||
        !node_id_is_set(&words.spec.name) || slot_set_is_empty(&words.spec.slots))
        call_error_syntax(call);
    else if (export_request(&words.spec, &error))
        reply_ok(call->reply);
    else
        reply_error(call->reply, "REFUSED %s", error.text);
}

void slot_migration_syncslots(struct call *call)
{
    if (call->session->flags & SESSION_IMPORT)
        import_receive(call);
    else if (!call_from_client(call))
        job_record_apply(call);
    else if (!call_check_cluster(call))
        return;
    else if (bytes_is(call->argv[2], "ESTABLISH"))
        import_establish(call);
    else if (bytes_is(call->argv[2], "EXPORT"))
        slot_migration_export(call);
    else
        reply_error(call->reply,
            "CLUSTER SYNCSLOTS %.*s should only be used by slot migration clients",
            BYTES_SHOWN(call->argv[2], 32));
}

/* ---- TRIMSLOTS ---- */

/* Reads RANGES count first last ... False: the arguments are not of that form. */
static bool slot_migration_parse_ranges(const struct call *call, struct slot_set *set)
{
    int64_t count;
    if (!bytes_is(call->argv[1], "RANGES") || !number_parse(call->argv[2], &count) ||
        call->argc % 2 == 0 || count != (call->argc - 3) / 2)
        return false;
    for (int i = 3; i < call->argc; i += 2) {
        unsigned first, last;
        if (!slot_parse(call->argv[i], &first) || !slot_parse(call->argv[i + 1], &last) ||
            first > last)
            return false;
        slot_set_add_range(set, first, last);
    }
    return true;
}

/* The slot is locked. */
static void slot_migration_empty_slot(struct call *call, struct slot *slot)
{
    if (slot->table.used == 0)
        return;
    watch_touch_slot(slot);
    block_signal_slot(call->executor, slot);
    call_count_changes(call, slot->table.used);
    lazy_free_table(store_take_table(call->store, slot));
    call_changed(call);
}

/* A Redis cluster has only database 0, whichever one is selected here. */
static void slot_migration_trimslots(struct call *call)
{
    struct slot_set set = {};
    if (call_from_client(call)) {
        reply_error(call->reply, "slotd accepts 'trimslots' only from its primary. To delete the "
                                 "keys of a slot, use CLUSTER FLUSHSLOT");
        return;
    }
    if (!slot_migration_parse_ranges(call, &set)) {
        call_error_syntax(call);
        return;
    }
    struct slot **slots = memory_alloc(slot_set_count(&set) * sizeof(*slots));
    size_t count = 0;
    for (unsigned number = 0; number < SLOT_COUNT; number++)
        if (slot_set_has(&set, number))
            slots[count++] = store_slot(call->store, 0, number);
    bool locks = !call->executor->run.holds_all_slots;
    if (!locks || call_lock_slots(call, slots, &count)) {
        for (size_t i = 0; i < count; i++)
            slot_migration_empty_slot(call, slots[i]);
        if (locks) {
            slot_locks_finish(call->executor, slots, count);
            store_unlock_many(slots, count);
        }
        if (call->changed)
            tracking_flush(call->executor);
        reply_ok(call->reply);
    }
    free(slots);
}

/* ---- The table ---- */

static const struct command_arg range_block[] = { ARG("startslot", ARG_INTEGER),
    ARG("endslot", ARG_INTEGER), {} };

const struct command slot_migration_commands[] = {
    { "trimslots", slot_migration_trimslots, -5, CMD_WRITE | CMD_ALL_SLOTS,
        .categories = "@keyspace @dangerous", .group = "server", .since = "8.4.0",
        .complexity = "O(N), N slots", .is_internal = true,
        .summary = "Deletes the keys of slots that a Redis primary has migrated; not for clients",
        .args = ARGS(WITH("numranges", ARG_INTEGER, "RANGES"),
            { "slots", ARG_BLOCK, ARG_MULTIPLE, NULL, 0, NULL, range_block }) },
    {}
};
