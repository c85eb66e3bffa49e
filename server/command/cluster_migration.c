/* CLUSTER MIGRATION, with the syntax, replies and errors of Redis 8.4. Its tasks are the jobs of
 * migration/README.md, whichever command has started them. */
#include "server/command/cluster_migration.h"

#include "server/migration/import_request.h"
#include "server/request/call.h"

static bool cluster_migration_fail_arity(struct error *error)
{
    return error_set(error, "wrong number of arguments for 'cluster|migration' command");
}

/* ---- IMPORT ---- */

static bool cluster_migration_parse_slots(
    const struct call *call, struct slot_set *slots, struct error *error)
{
    if (call->argc % 2 == 0)
        return cluster_migration_fail_arity(error);
    for (int i = 3; i < call->argc; i += 2) {
        unsigned first, last;
        if (!slot_parse(call->argv[i], &first) || !slot_parse(call->argv[i + 1], &last))
            return error_set(error, "Invalid or out of range slot");
        if (first > last)
            return error_set(
                error, "start slot number %u is greater than end slot number %u", first, last);
        for (unsigned slot = first; slot <= last; slot++)
            if (slot_set_has(slots, slot))
                return error_set(error, "Slot %u specified multiple times", slot);
        slot_set_add_range(slots, first, last);
    }
    return true;
}

static bool cluster_migration_import(struct call *call, struct error *error)
{
    struct slot_set slots = {};
    struct node_id name;
    if (!cluster_migration_parse_slots(call, &slots, error) ||
        !import_request_start(&slots, &name, error))
        return false;
    reply_bulk_text(call->reply, name.text);
    return true;
}

/* ---- STATUS and CANCEL ---- */

static bool cluster_migration_check_choice(const struct call *call, struct error *error)
{
    int argc = bytes_is(call->argv[3], "ALL") ? 4 : bytes_is(call->argv[3], "ID") ? 5 : 0;
    if (argc == 0)
        return error_set(error, "unknown argument");
    return call->argc == argc || cluster_migration_fail_arity(error);
}

/* As in Redis, a replica does not list the jobs of its primary. */
static bool cluster_migration_is_chosen(const struct call *call, const struct slot_job *job)
{
    return node_id_is_set(&job->spec.source) && node_id_is_set(&job->spec.target) &&
           (call->argc == 4 || bytes_equal(call->argv[4], bytes_of(job->spec.name.text)));
}

/* The nearest state of Redis. */
static const char *cluster_migration_state_name(const struct slot_job *job)
{
    bool is_export = job->spec.is_export;
    switch (job->state) {
    case JOB_CONNECTING:
        return is_export ? "wait-rdbchannel" : "connecting";
    case JOB_AUTHENTICATING:
    case JOB_ESTABLISHING:
    case JOB_WAITING_FOR_ACK:
        return is_export ? "wait-rdbchannel" : "auth-reply";
    case JOB_RECEIVING_SNAPSHOT:
    case JOB_CLEANING_UP:
        return "accumulate-buffer";
    case JOB_SUCCESS:
        return "completed";
    case JOB_FAILED:
        return "failed";
    case JOB_CANCELLED:
        return "canceled";
    default:
        return is_export ? "send-bulk-and-stream" : "wait-stream-eof";
    }
}

static void cluster_migration_reply_job(struct reply *reply, const struct slot_job *job)
{
    const struct slot_job_spec *spec = &job->spec;
    struct buffer ranges = {};
    slot_job_append_ranges(&ranges, &spec->slots);
    buffer_terminate(&ranges);
    const char *const texts[][2] = { { "id", spec->name.text }, { "slots", ranges.data },
        { "source", spec->source.text }, { "dest", spec->target.text },
        { "operation", spec->is_export ? "migrate" : "import" },
        { "state", cluster_migration_state_name(job) },
        { "last_error", job->state > JOB_SUCCESS ? job->reason.text : "" } };
    const struct {
        const char *name;
        int64_t value;
    } numbers[] = { { "retries", 0 }, { "create_time", job->created_ms },
        { "start_time", job->created_ms },
        { "end_time", job->state >= JOB_SUCCESS ? job->updated_ms : -1 },
        { "write_pause_ms", job->frozen_ms } };
    size_t text_count = sizeof(texts) / sizeof(*texts);
    size_t number_count = sizeof(numbers) / sizeof(*numbers);
    reply_map(reply, text_count + number_count);
    for (size_t i = 0; i < text_count; i++) {
        reply_bulk_text(reply, texts[i][0]);
        reply_bulk_text(reply, texts[i][1]);
    }
    for (size_t i = 0; i < number_count; i++) {
        reply_bulk_text(reply, numbers[i].name);
        reply_integer(reply, numbers[i].value);
    }
    buffer_free(&ranges);
}

static bool cluster_migration_status(struct call *call, struct error *error)
{
    size_t count = 0;
    if (!cluster_migration_check_choice(call, error))
        return false;
    struct reply_mark mark = reply_deferred(call->reply);
    slot_job_lock();
    slot_job_forget_old();
    for (const struct slot_job *job = slot_job_newest(); job; job = job->next) {
        if (cluster_migration_is_chosen(call, job)) {
            cluster_migration_reply_job(call->reply, job);
            count++;
        }
    }
    slot_job_unlock();
    reply_deferred_array(call->reply, mark, count);
    return true;
}

static bool cluster_migration_cancel(struct call *call, struct error *error)
{
    int64_t count = 0;
    if (!cluster_migration_check_choice(call, error))
        return false;
    slot_job_lock();
    for (struct slot_job *job = slot_job_newest(); job; job = job->next)
        count += cluster_migration_is_chosen(call, job) && !job->stopped &&
                 slot_job_cancel(job, "Cancelled due to user request");
    slot_job_unlock();
    reply_integer(call->reply, count);
    return true;
}

void cluster_migration(struct call *call)
{
    struct error error;
    struct bytes verb = call->argv[2];
    if (!call_check_cluster(call))
        return;
    bool ok = bytes_is(verb, "IMPORT")   ? cluster_migration_import(call, &error)
              : bytes_is(verb, "STATUS") ? cluster_migration_status(call, &error)
              : bytes_is(verb, "CANCEL") ? cluster_migration_cancel(call, &error)
                                         : error_set(&error, "unknown argument");
    if (!ok)
        reply_error(call->reply, "%s", error.text);
}
