/* Atomic slot migrations, which CLUSTER NODES does not show. They don't harm clients, so both
 * findings are notes. Where the list of jobs may not be read, INFO of Valkey still says that one is
 * running. */
#include "console/model/findings.h"

#include "console/model/model.h"

static void findings_find_migrating(
    const struct finding_row *row, const struct model *model, struct findings *findings)
{
    for (int i = 0; i < (int)model->node_count; i++) {
        const struct model_figures *figures = &model->nodes[i]->figures;
        long long slots = figures->exporting_slots;
        if (!finding_has_figures(model->nodes[i]))
            continue;
        if (slots > 0)
            finding_add(findings, row, model, i, "%s is migrating %lld slot%s atomically",
                finding_node_name(model, i).text, slots, slots == 1 ? "" : "s");
        else if (figures->export_memory > 0)
            finding_add(findings, row, model, i, "%s is migrating slots atomically",
                finding_node_name(model, i).text);
    }
}

static void findings_find_failed_migration(
    const struct finding_row *row, const struct model *model, struct findings *findings)
{
    for (int i = 0; i < (int)model->node_count; i++) {
        const struct model_node *node = model->nodes[i];
        /* After a successful drain, a full sync can mark a replica's copy of the job as failed. */
        if (finding_has_figures(node) && !node->replica && node->figures.export_failure[0] != '\0')
            finding_add(findings, row, model, i, "the last atomic slot migration of %s failed: %s",
                finding_node_name(model, i).text, node->figures.export_failure);
    }
}

const struct finding_row findings_of_migrations[] = {
    { "slots-migrating", FINDING_NOTE, 0, findings_find_migrating,
        "writes to these slots pause briefly at the end", FINDING_AT_NODE,
        .shown_by_status = true },
    { "migration-failed", FINDING_NOTE, 0, findings_find_failed_migration,
        "nothing: the slots have stayed where they were", FINDING_AT_NODE,
        .shown_by_status = true },
    { NULL },
};
