/* Safety does not depend on these checks: cluster/handover.c repeats them at the moment that
 * counts. They only end a job sooner. */
#include "server/migration/job_watch.h"

#include "server/cluster/current_view.h"
#include "server/dispatch/dispatch.h"
#include "server/migration/export.h"
#include "server/migration/import.h"
#include "server/migration/job_record.h"
#include "server/persistence/data_set.h"
#include "server/request/info.h"
#include "server/sys/clock.h"
#include "server/sys/periodic.h"

bool job_watch_check_slots(const struct cluster_view *view, const struct slot_set *slots,
    uint16_t *owner, struct error *error)
{
    *owner = CLUSTER_NO_NODE;
    if (!(view->nodes[view->myself].flags & NODE_PRIMARY) || !slot_job_may_act())
        return error_set(error, "Slot migration can only be used on primary nodes.");
    for (unsigned first = 0, last; slot_set_next_range(slots, &first, &last); first = last + 1) {
        for (unsigned slot = first; slot <= last; slot++) {
            if (view->importing_from[slot] != CLUSTER_NO_NODE)
                return error_set(error, "Slots are being manually imported");
            if (view->migrating_to[slot] != CLUSTER_NO_NODE)
                return error_set(error, "Slots are being manually migrated");
            if (view->owner[slot] == CLUSTER_NO_NODE)
                return error_set(error, "Slot %u has no node served.", slot);
            if (*owner != CLUSTER_NO_NODE && *owner != view->owner[slot])
                return error_set(error, "Requested slots span multiple shards");
            *owner = view->owner[slot];
        }
    }
    return true;
}

/* Why the job can't continue; NULL: it can. */
static const char *job_watch_find_fault(const struct cluster_view *view, const struct slot_job *job)
{
    const struct slot_job_spec *spec = &job->spec;
    uint16_t source = cluster_view_find(view, bytes_of(spec->source.text));
    uint16_t target = cluster_view_find(view, bytes_of(spec->target.text)), owner;
    if (!spec->is_export && !(view->nodes[view->myself].flags & NODE_PRIMARY))
        return "A failover occurred during slot import";
    if (!job_watch_check_slots(view, &spec->slots, &owner, NULL) || owner != source)
        return spec->is_export ? "Slots are no longer owned by myself"
                               : "Slots are no longer owned by source node";
    if (view->nodes[source].flags & NODE_FAIL)
        return "Source node has failed";
    if (target == CLUSTER_NO_NODE || view->nodes[target].flags & NODE_FAIL)
        return "Target node has failed or has left the cluster";
    return NULL;
}

/* Whether CLUSTER RESET has left the export behind, so that no other node can settle it. A node
 * that was only started without its nodes.conf is alone, too, but still has keys to decide
 * about. */
static bool job_watch_is_orphan(const struct cluster_view *view, const struct slot_job *job)
{
    return job->spec.is_export && view->node_count == 1 && data_set_count_keys() == 0;
}

static void job_watch_abandon(struct slot_job *job)
{
    slot_job_stop(job, "This node has left the cluster");
    slot_job_change(job, job_record_fail);
    executor_retry_all();
    slot_job_finish(job, false);
}

static void job_watch_resume(const struct cluster_view *view, struct slot_job *job)
{
    if (job->spec.is_export)
        job->spec.source = view->nodes[view->myself].id;
    job->resumed = true;
    job->cancelled = false;
    job->state = job->spec.is_export ? JOB_FAILOVER_GRANTED : JOB_CLEANING_UP;
    if (job_watch_is_orphan(view, job))
        slot_job_start(job, job_watch_abandon);
    else
        slot_job_start(job, job->spec.is_export ? export_resume : import_resume);
}

/* A replica can hear of the end of an import before it hears its primary's claim. If it takes over
 * in between, it has yet to find out who owns the slots. */
static void job_watch_confirm(const struct cluster_view *view, struct slot_job *job, bool leads)
{
    enum { TIMEOUTS = 10 }; /* after which the slots must have moved on */
    uint16_t primary = leads ? view->myself : view->nodes[view->myself].primary;
    bool is_claimed = true;
    for (unsigned slot = 0; slot < SLOT_COUNT && is_claimed; slot++)
        is_claimed = !slot_set_has(&job->spec.slots, slot) || view->owner[slot] == primary;
    job->unconfirmed =
        !is_claimed && !leads &&
        clock_unix_ms() - job->updated_ms < TIMEOUTS * config_number(CONFIG_CLUSTER_NODE_TIMEOUT);
    if (!is_claimed && leads)
        slot_job_start(job, import_confirm);
}

/* Redis and Valkey don't end all jobs of the primary that they replace. */
static void job_watch_mark_abandoned(const struct cluster_view *view, struct slot_job *job)
{
    uint16_t primary = view->nodes[view->myself].primary;
    const struct node_id *own_end = job->spec.is_export ? &job->spec.source : &job->spec.target,
                         *current =
                             &view->nodes[primary != CLUSTER_NO_NODE ? primary : view->myself].id;
    if (!node_id_is_set(&job->primary))
        job->primary = node_id_is_set(own_end) ? *own_end : *current;
    job->abandoned |= primary != CLUSTER_NO_NODE && !node_id_equal(&job->primary, current);
}

static void job_watch_tick(struct executor *executor, unsigned worker, unsigned workers)
{
    const struct cluster_view *view = current_view_hold();
    bool leads = view->nodes[view->myself].flags & NODE_PRIMARY && slot_job_may_act();
    slot_job_lock();
    for (struct slot_job *job = slot_job_newest(); job; job = job->next) {
        const char *fault = NULL;
        if (job->has_thread && job->state < JOB_FAILOVER_GRANTED)
            fault = job_watch_find_fault(view, job);
        if (fault)
            slot_job_stop_locked(job, fault);
        if (job->open)
            job_watch_mark_abandoned(view, job);
        /* The cluster may be down until this node takes the slots of a complete import. */
        bool may_resume =
            view->ok || (job->complete && !job->spec.is_export) || job_watch_is_orphan(view, job);
        if (job->open && !job->has_thread && leads && may_resume)
            job_watch_resume(view, job);
        if (job->unconfirmed)
            job_watch_confirm(view, job, leads);
    }
    slot_job_unlock();
    current_view_release(view);
}

static void job_watch_write_leftovers(struct buffer *out)
{
    const struct cluster_view *view = current_view_hold();
    if (!slot_set_is_empty(&view->leftovers)) {
        buffer_append_text(out, "cluster_leftover_slots:");
        slot_job_append_ranges(out, &view->leftovers);
        buffer_append_text(out, "\r\n");
    }
    current_view_release(view);
}

static bool job_watch_is_running(const struct slot_job *job)
{
    return job->has_thread && job->state < JOB_SUCCESS;
}

void job_watch_write_count(struct buffer *out)
{
    unsigned count = 0;
    slot_job_lock();
    for (const struct slot_job *job = slot_job_newest(); job; job = job->next)
        count += job_watch_is_running(job);
    slot_job_unlock();
    buffer_printf(out, "cluster_slot_migration_active_tasks:%u\r\n", count);
}

/* Lets monitors see jobs without asking for the whole list. Fields without a value are left out. */
static void job_watch_write_info(struct buffer *out)
{
    enum { FAILURE_SHOWN_MS = 10 * 60 * 1000 };
    const struct slot_job *newest = NULL; /* export */
    unsigned exports = 0, imports = 0;
    slot_job_lock();
    for (const struct slot_job *job = slot_job_newest(); job; job = job->next) {
        if (job_watch_is_running(job))
            *(job->spec.is_export ? &exports : &imports) += slot_set_count(&job->spec.slots);
        if (!newest && job->spec.is_export)
            newest = job;
    }
    if (exports > 0)
        buffer_printf(out, "cluster_slots_exporting:%u\r\n", exports);
    if (imports > 0)
        buffer_printf(out, "cluster_slots_importing:%u\r\n", imports);
    if (newest && newest->state == JOB_FAILED &&
        clock_unix_ms() - newest->updated_ms < FAILURE_SHOWN_MS)
        buffer_printf(out, "cluster_slot_export_failure:%s\r\n", newest->reason.text);
    slot_job_unlock();
    job_watch_write_leftovers(out);
}

void job_watch_init(void)
{
    if (!dispatch_is_cluster())
        return;
    periodic_add(job_watch_tick, false);
    info_register("cluster", job_watch_write_info);
}
