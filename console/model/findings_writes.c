/* Why a node that answers refuses writes. Clients don't write to a primary without slots, so its
 * findings are less severe. */
#include "console/model/findings.h"

#include "console/model/format.h"
#include "console/model/model.h"
#include "console/model/permission.h"
#include "console/model/recovery_backup.h"
#include <string.h>

enum { PAUSED_MS = 3000 };

/* A primary whose figures are known. Replicas always accept writes from their primary. */
static bool findings_takes_writes(const struct model_node *node)
{
    return !node->replica && node->figures_at != 0 && node->contact == MODEL_ANSWERED;
}

static void findings_find_full_memory(
    const struct finding_row *row, const struct model *model, struct findings *findings)
{
    struct format used, most;
    for (int i = 0; i < (int)model->node_count; i++) {
        const struct model_node *node = model->nodes[i];
        const struct model_figures *figures = &node->figures;
        int64_t counted = finding_counted_memory(node);
        struct finding_text why = finding_why_no_eviction(node);
        if (!findings_takes_writes(node) || figures->memory_max <= 0 ||
            counted < figures->memory_max || why.text[0] == '\0')
            continue;
        struct finding *finding = finding_add(findings, row, model, i,
            "%s refuses writes: memory is full (%s of %s), and %s",
            finding_node_name(model, i).text, format_bytes(&used, counted),
            format_bytes(&most, figures->memory_max), why.text);
        finding_set_repair(finding, model, REPAIR_MAXMEMORY, MODEL_NOBODY);
    }
}

/* The node retries by itself, and accepts writes in the meantime. */
static void findings_add_failed_rewrite(
    const struct finding_row *row, const struct model *model, struct findings *findings, int index)
{
    enum model_aof aof = model->nodes[index]->figures.aof;
    struct finding *finding = finding_add(findings, row, model, index,
        "%s %s: its last rewrite failed; see its log for the reason",
        finding_node_name(model, index).text,
        aof == MODEL_AOF_INCOMPLETE  ? "has no usable append-only file"
        : aof == MODEL_AOF_UNCERTAIN ? "may have no usable append-only file"
                                     : "can't compact its append-only file");
    finding->severity = FINDING_WARNING;
    finding->clients = aof == MODEL_AOF_COMPLETE ? "nothing, until the disk is full"
                                                 : "nothing, until this node is restarted";
    finding_advise(finding, "check for a full disk, and check the permissions of its directory; "
                            "then run BGREWRITEAOF on it");
}

static void findings_find_failed_save(
    const struct finding_row *row, const struct model *model, struct findings *findings)
{
    for (int i = 0; i < (int)model->node_count; i++) {
        const struct model_node *node = model->nodes[i];
        const struct model_figures *figures = &node->figures;
        const struct model_settings *settings = &node->settings;
        bool stops =
            node->says_misconf || (settings->values[SETTING_SAVE][0] != '\0' &&
                                      strcmp(settings->values[SETTING_STOP_WRITES], "no") != 0);
        if (node->figures_at == 0 || node->contact != MODEL_ANSWERED)
            continue;
        bool refuses = figures->append_failed || (figures->save_failed && stops);
        if (!refuses && !figures->save_failed && figures->rewrite_failed)
            findings_add_failed_rewrite(row, model, findings, i);
        if (!refuses && !figures->save_failed)
            continue;
        bool unknown = !node->replica && permission_is_refused(node, PERMISSION_CONFIG);
        struct finding *finding = finding_add(findings, row, model, i,
            "%s%s: its last %s failed; see its log for the reason",
            finding_node_name(model, i).text,
            !refuses && unknown ? " may refuse writes (its settings can't be read)"
            : !refuses          ? " has no new RDB file"
            : node->replica     ? " can't save its data"
                                : " refuses writes",
            figures->append_failed ? "write to the append-only file" : "RDB save");
        if (!refuses || node->replica || node->slot_count == 0)
            finding->severity = FINDING_WARNING;
        if (figures->append_failed)
            finding_advise(finding,
                "check for a full disk, and check the permissions of its directory%s",
                finding_save_elsewhere(model, node).text);
        else if (model_find_replica(model, i, recovery_risks_sync) != MODEL_NOBODY)
            finding_advise(finding, "check for a full disk, and run BGSAVE on %s", finding->name);
        else
            finding_set_repair(finding, model, REPAIR_SAVE, MODEL_NOBODY);
        recovery_backup_advise_first(finding, model, i); /* MISCONF keeps replicas out */
    }
}

/* A failover pauses the writes of its primary for a moment, too. */
static void findings_find_paused(
    const struct finding_row *row, const struct model *model, struct findings *findings)
{
    for (int i = 0; i < (int)model->node_count; i++) {
        const struct model_node *node = model->nodes[i];
        if (!findings_takes_writes(node) || !node->figures.writes_paused)
            continue;
        struct finding *finding = finding_add(findings, row, model, i,
            "%s is blocking writes: its clients are paused (CLIENT PAUSE)",
            finding_node_name(model, i).text);
        finding_set_repair(finding, model, REPAIR_UNPAUSE, MODEL_NOBODY);
    }
}

const struct finding_row findings_of_writes[] = {
    { "memory-full", FINDING_PROBLEM, 0, findings_find_full_memory,
        "writes to this node fail with OOM; reads work", FINDING_IN_KEYS,
        .note_if_no_slots = true },
    { "save-failed", FINDING_PROBLEM, 0, findings_find_failed_save,
        "writes to this node may fail with MISCONF; reads work", FINDING_AT_NODE },
    { "writes-paused", FINDING_PROBLEM, PAUSED_MS, findings_find_paused,
        "writes block until the pause ends", FINDING_IN_CLIENTS, .note_if_no_slots = true },
    { NULL },
};
