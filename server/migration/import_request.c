/* The job's thread asks the source to export the slots under the job's name:
 *
 *   CLUSTER SYNCSLOTS EXPORT TARGET id NAME name SLOTSRANGE first last ...
 *
 * The source then connects to this node as for any export, and its session joins the job. Until
 * then the request is repeated, because its reply also tells whether the export has failed. Nothing
 * is hidden or recorded before the session joins. */
#include "server/migration/import_request.h"

#include "common/resp.h"
#include "server/cluster/current_view.h"
#include "server/migration/import.h"
#include "server/migration/job_connection.h"
#include "server/sys/clock.h"

enum { REPEAT_MS = 100 };

/* ---- In the job's thread ---- */

static bool import_request_is_joined(const struct slot_job *job)
{
    slot_job_lock();
    bool is_joined = job->executor != NULL;
    slot_job_unlock();
    return is_joined;
}

/* Only slotd has the code REFUSED. Other servers answer with ERR, in various words. */
static bool import_request_check_reply(struct slot_job *job, char *line)
{
    static const char refused[] = "-REFUSED ";
    if (line[0] == '+')
        return true;
    if (bytes_start_with(bytes_of(line), BYTES(refused)))
        return slot_job_fail(job, "The export failed on the source: %s", line + strlen(refused));
    if (bytes_start_with(bytes_of(line), BYTES("-ERR")))
        return slot_job_fail(job,
            "The source is not a slotd node that supports CLUSTER MIGRATION. Move the slots with "
            "slotctl reshard instead. It replied: %s",
            resp_hide_arguments(line));
    return slot_job_fail(
        job, "Received error during handshake to source: %s", resp_hide_arguments(line));
}

/* Returns when the source's session has joined the job, or the job is stopped. */
static void import_request_repeat(struct slot_job *job, struct migrate_connection *connection)
{
    struct buffer command = {};
    char line[MIGRATE_LINE_MAX];
    int64_t end = clock_monotonic_ms() + job_connection_timeout_ms();
    slot_job_append_command(&command,
        (const char *const[]){
            "EXPORT", "TARGET", job->spec.target.text, "NAME", job->spec.name.text, NULL },
        &job->spec.slots);
    slot_job_set_state(job, JOB_ESTABLISHING);
    while (!job->stopped && !import_request_is_joined(job))
        if (clock_monotonic_ms() > end)
            job_connection_fail(job, MIGRATE_CONNECTION_TIMEOUT);
        else if (job_connection_ask(job, connection, buffer_bytes(&command), line) &&
                 import_request_check_reply(job, line))
            slot_job_sleep(job, REPEAT_MS);
    buffer_free(&command);
}

static void import_request_run(struct slot_job *job)
{
    struct migrate_connection *connection = job_connection_open(job);
    if (connection)
        import_request_repeat(job, connection);
    job_connection_close(job, connection);
    if (!import_request_is_joined(job)) { /* and no session joins a job that is stopped */
        slot_job_finish(job, false);
        return;
    }
    slot_job_set_state(job, JOB_WAITING_FOR_ACK);
    import_run(job);
}

/* ---- Starting, with the errors of Redis ---- */

static bool import_request_find_source(
    const struct cluster_view *view, struct slot_job_spec *spec, struct error *error)
{
    uint16_t owner = CLUSTER_NO_NODE;
    if (!(view->nodes[view->myself].flags & NODE_PRIMARY) || !slot_job_may_act())
        return error_set(error, "slot migration not allowed on replica.");
    for (unsigned slot = 0; slot < SLOT_COUNT; slot++) {
        if (!slot_set_has(&spec->slots, slot))
            continue;
        if (view->importing_from[slot] != CLUSTER_NO_NODE ||
            view->migrating_to[slot] != CLUSTER_NO_NODE)
            return error_set(
                error, "all slot states must be STABLE to start a slot migration task.");
        if (view->owner[slot] == CLUSTER_NO_NODE)
            return error_set(error, "slot has no owner: %u", slot);
        if (owner != CLUSTER_NO_NODE && owner != view->owner[slot])
            return error_set(error, "slots belong to different source nodes");
        owner = view->owner[slot];
    }
    if (owner == view->myself)
        return error_set(error, "this node is already the owner of the slot range");
    spec->source = view->nodes[owner].id;
    spec->target = view->nodes[view->myself].id;
    return true;
}

/* The list of jobs is locked. */
static bool import_request_check_jobs(const struct slot_set *slots, struct error *error)
{
    for (unsigned first = 0, last; slot_set_next_range(slots, &first, &last); first = last + 1) {
        struct slot_set range = {};
        slot_set_add_range(&range, first, last);
        if (slot_job_find_overlap(&range))
            return error_set(error, "overlapping import exists for slot range: %u-%u", first, last);
    }
    for (const struct slot_job *job = slot_job_newest(); job; job = job->next)
        if (job->spec.is_requested && !job->spec.is_export && job->has_thread &&
            job->state < JOB_SUCCESS && !job->stopped)
            return error_set(error, "another ASM task is already in progress");
    return slot_job_check_room(1, error);
}

bool import_request_start(const struct slot_set *slots, struct node_id *name, struct error *error)
{
    struct slot_job_spec spec = { .is_requested = true, .name = node_id_random(), .slots = *slots };
    const struct cluster_view *view = current_view_hold();
    bool ok = import_request_find_source(view, &spec, error);
    current_view_release(view);
    slot_job_lock();
    ok = ok && import_request_check_jobs(slots, error);
    if (ok)
        slot_job_start(slot_job_add(&spec, JOB_CONNECTING), import_request_run);
    slot_job_unlock();
    *name = spec.name;
    return ok;
}
