/* Directives, versions and function libraries that should be the same on all nodes, and are not. */
#include "console/model/findings.h"

#include "console/model/model.h"
#include "console/model/recovery_backup.h"
#include <string.h>

/* Adds a finding if two nodes of the cluster have different values, and returns it, or NULL. get
 * returns NULL if a node's value isn't known. */
static struct finding *findings_compare_nodes(struct findings *findings,
    const struct finding_row *row, const struct model *model, const char *what,
    const char *(*get)(const struct model_node *node, enum setting setting), enum setting setting)
{
    int first = MODEL_NOBODY;
    bool secret = setting_is_secret(setting);
    for (int i = 0; i < (int)model->node_count; i++) {
        const char *value = get(model->nodes[i], setting);
        if (value == NULL || !model->nodes[i]->member)
            continue;
        if (first == MODEL_NOBODY) {
            first = i;
            continue;
        }
        const char *other = get(model->nodes[first], setting);
        if (strcmp(value, other) == 0)
            continue;
        if (secret)
            return finding_add(findings, row, model, i, "%s differs between %s and %s", what,
                finding_node_name(model, first).text, finding_node_name(model, i).text);
        return finding_add(findings, row, model, i, "%s differs: %s has %s%s%s, %s has %s%s%s",
            what, finding_node_name(model, first).text, *other ? "" : "\"", other,
            *other ? "" : "\"", finding_node_name(model, i).text, *value ? "" : "\"", value,
            *value ? "" : "\"");
    }
    return NULL;
}

static const char *findings_get_setting(const struct model_node *node, enum setting setting)
{
    return node->settings.known[setting] ? node->settings.values[setting] : NULL;
}

static const char *findings_get_version(const struct model_node *node, enum setting setting)
{
    return node->figures.version[0] != '\0' ? node->figures.version : NULL;
}

static void findings_find_other_settings(
    const struct finding_row *row, const struct model *model, struct findings *findings)
{
    for (unsigned s = 0; s < SETTING_COUNT; s++) {
        if (s >= SETTING_REPLICA_MIGRATION && !setting_is_secret(s))
            continue; /* it is a choice for each node */
        struct finding *finding =
            findings_compare_nodes(findings, row, model, setting_name(s), findings_get_setting, s);
        if (finding == NULL)
            continue;
        finding->setting = s;
        /* Nodes may differ in persistence on purpose, and the majority's value may disable it. */
        if (s == SETTING_SAVE || s == SETTING_APPENDONLY)
            finding_advise(finding,
                "if a restart has changed the value on a node, copy its RDB and append-only files "
                "first: they may have keys that it hasn't loaded, and would be overwritten. Then "
                "run slotctl config set %s VALUE --rewrite",
                setting_name(s));
        else if (setting_is_secret(s))
            finding_advise(finding, "slotctl config set %s VALUE", setting_name(s));
        else if (s == SETTING_DATABASES)
            finding_advise(finding,
                "raise it in the configuration files, and run slotctl backup. Then restart the "
                "nodes with slotctl rolling. If replica-too-small is listed, follow its advice "
                "first");
        else
            finding_set_repair(finding, model, REPAIR_SETTING, MODEL_NOBODY);
        if (setting_is_secret(s) || s == SETTING_DATABASES)
            recovery_backup_advise_first(finding, model, MODEL_NOBODY);
    }
}

/* After a failover to a newer server, an older replica stays connected by a partial sync. A replica
 * that is disconnected has a finding of its own. */
static bool findings_find_older_replicas(
    const struct finding_row *row, const struct model *model, struct findings *findings)
{
    for (int i = 0; i < (int)model->node_count; i++) {
        const struct model_node *node = model->nodes[i];
        int primary = node->replica ? model_find_id(model, &node->primary) : MODEL_NOBODY;
        if (primary == MODEL_NOBODY || !finding_has_figures(node) || !node->figures.link_up)
            continue;
        const char *own = node->figures.version, *its = model->nodes[primary]->figures.version;
        if ((model_version_reads_node(own, model->nodes[primary]) &&
                !model_node_lacks_types(node, model->nodes[primary])) ||
            model_version_adapts_sync(its, own))
            continue;
        struct finding *finding = finding_add(findings, row, model, i,
            "replica %s (%s) may be unable to read the RDB format of its primary %s (%s): its next "
            "full sync could leave it without keys",
            finding_node_name(model, i).text, own, finding_node_name(model, primary).text, its);
        finding->severity = FINDING_WARNING;
        finding->clients = "a failover to this replica could then lose the keys of its shard";
        finding_advise(finding, "%supgrade it to the server that its primary runs, or replace it",
            model_node_is_slotd(model->nodes[primary])
                ? "set rdb-format on the primary to valkey for a Valkey 9 replica, or to redis for "
                  "any other. If the replica still can't read the data, "
                : "");
        recovery_backup_advise_first(finding, model, primary);
        return true;
    }
    return false;
}

static void findings_find_other_versions(
    const struct finding_row *row, const struct model *model, struct findings *findings)
{
    if (findings_find_older_replicas(row, model, findings))
        return;
    struct finding *finding =
        findings_compare_nodes(findings, row, model, "the version", findings_get_version, 0);
    if (finding == NULL)
        return;
    finding_advise(finding, "run the same program and version on all nodes; slotctl rolling "
                            "restarts them one at a time");
    recovery_backup_advise_first(finding, model, MODEL_NOBODY);
}

static void findings_find_missing_libraries(
    const struct finding_row *row, const struct model *model, struct findings *findings)
{
    int most = MODEL_NOBODY, fewest = MODEL_NOBODY;
    for (int i = 0; i < (int)model->node_count; i++) {
        const struct model_node *node = model->nodes[i];
        int64_t count = node->figures.libraries;
        if (!node->member || node->replica || !finding_has_figures(node) || node->figures.loading ||
            count < 0)
            continue;
        if (most == MODEL_NOBODY || count > model->nodes[most]->figures.libraries)
            most = i;
        if (fewest == MODEL_NOBODY || count < model->nodes[fewest]->figures.libraries)
            fewest = i;
    }
    if (most == fewest)
        return;
    struct finding *finding = finding_add(findings, row, model, fewest,
        "the number of function libraries differs: %s has %lld, %s has %lld",
        finding_node_name(model, most).text, (long long)model->nodes[most]->figures.libraries,
        finding_node_name(model, fewest).text, (long long)model->nodes[fewest]->figures.libraries);
    finding_advise(finding, "slotctl call --at primaries FUNCTION LIST shows them; load the "
                            "missing ones with FUNCTION LOAD");
}

const struct finding_row findings_of_settings[] = {
    { "settings-differ", FINDING_NOTE, 0, findings_find_other_settings, "nodes behave differently",
        FINDING_IN_CONFIG },
    { "versions-differ", FINDING_NOTE, 0, findings_find_other_versions,
        "some commands work only on some nodes", FINDING_AT_NODE },
    { "functions-differ", FINDING_NOTE, 0, findings_find_missing_libraries,
        "FCALL fails for the keys of some shards", FINDING_AT_NODE },
    { NULL },
};
