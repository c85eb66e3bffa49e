/* The list can have a thousand jobs. So it is read only as often as the directives, and with every
 * poll while a job runs. */
#include "console/model/probe_jobs.h"

#include "console/client/node.h"
#include "console/client/reply.h"
#include "console/model/build.h"
#include "console/model/migration_job.h"
#include "console/model/probe_record.h"
#include "console/model/probe_state.h"

static enum permission probe_jobs_permission(const struct model_figures *figures)
{
    return migration_job_commands(figures) == MIGRATION_REDIS ? PERMISSION_REDIS_JOBS
                                                              : PERMISSION_VALKEY_JOBS;
}

static void probe_jobs_take(void *context, struct client_answer *answer)
{
    struct model_probe *probe = context;
    struct model_figures *figures = &probe->node->figures;
    struct buffer summary = {};
    if (answer->error == NULL)
        migration_job_summarize(answer->reply, figures->clock_us / 1000, &summary);
    buffer_terminate(&summary);
    model_build_jobs(figures, buffer_bytes(&summary));
    probe_record(probe, RECORDING_JOBS, buffer_bytes(&summary));
    buffer_free(&summary);
    probe_count_answer(probe, probe_jobs_permission(figures), answer);
}

void probe_jobs_ask(struct model_probe *probe)
{
    struct model_node *node = probe->node;
    const struct model_figures *figures = &node->figures;
    enum migration_commands commands = migration_job_commands(figures);
    bool runs = figures->export_memory > 0 || node->active_tasks > 0;
    enum permission permission = probe_jobs_permission(figures);
    bool is_due = probe->settings_at == probe->started ||
                  ((runs || probe->jobs_ran || figures->exporting_slots > 0) &&
                      !permission_is_refused(node, permission));
    const struct bytes *argv;
    probe->jobs_ran = runs;
    if (figures->replica)
        permission_keep(node, permission, false); /* it has no jobs to hide */
    if (commands == MIGRATION_NONE || model_node_is_slotd(node) || figures->replica || !is_due)
        return;
    size_t argc = migration_job_list_command(commands, &argv);
    probe->waiting++;
    node->own_requests++;
    client_node_send(
        probe->connection, argv, argc, probe->probing->limit_ms, probe_jobs_take, probe);
}
