/* What can be wrong with replication. */
#include "common/text.h"
#include "console/model/capacity.h"
#include "console/model/findings.h"

#include "console/model/format.h"
#include "console/model/model.h"
#include "console/model/permission.h"
#include "console/model/recovery_backup.h"
#include "console/model/recovery_text.h"
#include "console/model/replica_json.h"
#include "console/model/spare.h"
#include "console/model/takeover.h"
#include <string.h>

enum {
    LINK_MS = 2000,       /* a replica that changes its primary has no link for a moment */
    INCOMPLETE_MS = 1500, /* FLUSHALL may run between the polls of the two nodes */
    BEHIND_MS = 5000,     /* smaller or shorter-lived lags are no cause for concern */
    RESYNCS = 3,          /* full syncs within two windows, not counting each new replica's first */
};

static unsigned findings_count_replicas(const struct model *model, const struct model_shard *shard)
{
    unsigned count = 0;
    for (unsigned m = 0; m < shard->member_count; m++) {
        const struct model_node *node = model->nodes[shard->members[m]];
        count += node->replica && (!model_node_is_lost(node) || node->health == MODEL_HIDDEN);
    }
    return count;
}

/* A cluster without any replicas was set up that way on purpose. */
static bool findings_has_any_replica(const struct model *model)
{
    for (size_t i = 0; i < model->node_count; i++)
        if (model->nodes[i]->replica)
            return true;
    return false;
}

static void findings_find_no_replica(
    const struct finding_row *row, const struct model *model, struct findings *findings)
{
    bool any = findings_has_any_replica(model);
    if (!any && model->covered > 0) {
        struct finding *finding = finding_add(findings, row, model, MODEL_NOBODY,
            "no primary has a replica: if a node fails, its slots become unavailable");
        finding->severity = FINDING_NOTE;
        finding_advise(finding,
            "start an empty node for each primary, then run: slotctl add HOST:PORT --to PRIMARY");
    }
    for (size_t i = 0; any && i < model->shard_count; i++) {
        const struct model_shard *shard = &model->shards[i];
        if (shard->primary == MODEL_NOBODY || shard->slot_count == 0 ||
            model_node_is_lost(model->nodes[shard->primary]) ||
            findings_count_replicas(model, shard) > 0)
            continue;
        const struct model_node *primary = model->nodes[shard->primary];
        struct finding *finding = finding_add(findings, row, model, shard->primary,
            "%s has no working replica: if it fails, its %u %s unavailable",
            finding_node_name(model, shard->primary).text, shard->slot_count,
            shard->slot_count == 1 ? "slot becomes" : "slots become");
        for (unsigned m = 0; m < shard->member_count && finding->cause == NULL; m++)
            if (shard->members[m] != shard->primary)
                finding->cause = finding_explaining(findings, &model->nodes[shard->members[m]]->id);
        finding_advise(finding, "start an empty node, then run: %s add HOST:PORT --to %s",
            finding_command(model, primary).text, primary->id.text);
        if (spare_find_replica(model, (int)i) != MODEL_NOBODY)
            finding_set_repair(finding, model, REPAIR_REPLICA, MODEL_NOBODY);
    }
}

/* Whether a replica of this shard may be elected; -1: of any shard. */
static bool findings_has_candidate(const struct model *model, int shard)
{
    for (size_t i = 0; i < model->node_count; i++) {
        const struct model_node *node = model->nodes[i];
        if (node->replica && !node->no_failover && !model_node_is_lost(node) &&
            (shard < 0 || node->shard == shard))
            return true;
    }
    return false;
}

static bool findings_have_warning_for(
    const struct findings *findings, const struct model_node *node)
{
    for (size_t i = 0; i < findings->total; i++)
        if (findings->items[i]->severity != FINDING_NOTE &&
            node_id_equal(&findings->items[i]->node, &node->id))
            return true;
    return false;
}

/* The directive may have been left set by an interrupted operation, or after an outage. It is still
 * needed while a primary is down, or something else is wrong with the replica. */
static void findings_find_no_failover(
    const struct finding_row *row, const struct model *model, struct findings *findings)
{
    for (size_t i = 0; i < model->node_count; i++)
        if (model->nodes[i]->slot_count > 0 && model_node_is_lost(model->nodes[i]))
            return;
    for (int i = 0; i < (int)model->node_count; i++) {
        const struct model_node *node = model->nodes[i];
        if (!node->no_failover || node->shard < 0 || !finding_has_figures(node) ||
            (node->replica ? !node->figures.link_up || findings_have_warning_for(findings, node)
                           : !findings_has_candidate(model, -1)))
            continue;
        struct finding *finding = finding_add(findings, row, model, i,
            "%s won't take over automatically%s: it has cluster-replica-no-failover yes",
            finding_node_name(model, i).text, node->replica ? "" : " once it becomes a replica");
        finding_advise(finding,
            "unless that is intended, run %s config set cluster-replica-no-failover no --at %s",
            finding_command(model, node).text, node->id.text);
        if (!node->replica || findings_has_candidate(model, node->shard) ||
            !findings_has_candidate(model, -1))
            finding->severity = FINDING_NOTE;
    }
}

static const char findings_format_advice[] =
    "if the primary is slotd, check its rdb-format: use valkey if the replica runs Valkey 9, and "
    "redis otherwise. If that doesn't apply, see the replica's log; upgrade it, or replace it with "
    "another node";

static const char findings_unstored[] = "cannot write temp-full-sync-"; /* as slotd reports it */

/* What a replica or its primary says, and what it means. */
static const struct {
    const char *part, *meaning, *advice;
} findings_link_failures[] = {
    { "WRONGPASS", ", which rejects its credentials",
        "run CONFIG SET masterauth PASSWORD on the replica, and set masteruser if the user isn't "
        "default" },
    { "NOAUTH", ", which rejects its credentials",
        "run CONFIG SET masterauth PASSWORD on the replica" },
    { "without any password", ", which has no password, although the replica sends one",
        "run CONFIG SET masterauth \"\" on the replica" },
    { "NOPERM", ", which denies replication to its user",
        "run ACL SETUSER NAME +psync +replconf +ping +info +cluster|myid on the primary" },
    { "max number of clients", ", which has reached maxclients",
        "raise maxclients on the primary" },
    { "DENIED", ", which accepts only local clients (protected-mode)",
        "set requirepass on the primary, and masterauth on the replica" },
    { "LOADING", ", which is loading its data", "" },
    { findings_unstored, ", whose last snapshot it couldn't store",
        "check the replica's disk and its free space; the replica tries again automatically" },
    { "refused", ", which it can't reach",
        "check the firewall between them, and the primary's bind and cluster-announce-ip" },
    { "timed out", ", which it can't reach", "check the firewall between them" },
    { "o route", ", which it can't reach", "check the network between them" },
    { "unreachable", ", which it can't reach", "check the network between them" },
    { "which slotd does not support", "",
        "it can't catch up, and a failover would lose all later writes: use slotctl replace with "
        "an empty node that runs the same server as its primary, with the same renamed commands" },
    { "their versions differ", ", whose data format it may not support", findings_format_advice },
};

/* Whether the replica sends a password, but its primary has none. */
static bool findings_has_needless_password(
    const struct model_settings *own, const struct model_settings *its)
{
    return own->known[SETTING_PRIMARY_PASSWORD] && own->values[SETTING_PRIMARY_USER][0] == '\0' &&
           own->values[SETTING_PRIMARY_PASSWORD][0] != '\0' && its->known[SETTING_PASSWORD] &&
           its->values[SETTING_PASSWORD][0] == '\0';
}

/* Why a replica can't connect to a primary that answers; empty: not known. Rejected connections
 * alone say little: Redis counts all that end early, whichever client opened them. */
static const char *findings_link_failure(
    const struct model_node *replica, const struct model_node *primary)
{
    enum { RETRY_MS = 1500 }; /* replicas retry every second */
    const struct model_figures *figures = &primary->figures, *earlier = &primary->earlier[0];
    if (replica->figures.link_failure[0] != '\0')
        return replica->figures.link_failure;
    if (replica->refusal[0] != '\0')
        return replica->refusal;
    if (figures->loading)
        return "LOADING";
    if (setting_has_wrong_password(&replica->settings, &primary->settings))
        return "WRONGPASS: its masterauth is not the primary's password";
    if (primary->contact == MODEL_LOGIN_REFUSED &&
        replica->settings.known[SETTING_PRIMARY_PASSWORD] &&
        replica->settings.values[SETTING_PRIMARY_PASSWORD][0] == '\0')
        return "NOAUTH: it has no masterauth";
    if (primary->contact == MODEL_CLIENTS_FULL)
        return "max number of clients reached";
    if (primary->contact == MODEL_ANSWERED && primary->earlier_at[0] != 0 &&
        primary->figures_at - primary->earlier_at[0] >= RETRY_MS &&
        replica->figures.link_down_for * 1000 >= primary->figures_at - primary->earlier_at[0] &&
        figures->connections_total == earlier->connections_total)
        return "refused or dropped: no connection reaches the primary";
    if (findings_has_needless_password(&replica->settings, &primary->settings))
        return "AUTH without any password set on the primary";
    return model_node_reads(replica, primary) ? "" : "their versions differ";
}

/* slotd keeps reporting the error while it tries again. */
static bool findings_cannot_store(const struct model_node *replica)
{
    return strstr(replica->figures.link_failure, findings_unstored) != NULL;
}

/* Valkey 8 can become a primary on the cluster bus without ending its replication. */
static void findings_find_cycle(
    const struct finding_row *row, const struct model *model, struct findings *findings)
{
    for (int i = 0; i < (int)model->node_count; i++) {
        int other = model_find_mutual_replica(model, model->nodes[i]);
        if (other == MODEL_NOBODY || (model->nodes[other]->replica && other < i))
            continue;
        struct finding_text first = finding_node_name(model, i),
                            second = finding_node_name(model, other), choice;
        struct finding *finding;
        if (model->nodes[other]->replica) {
            finding = finding_add(findings, row, model, i,
                "%s and %s are replicas of each other, so their shard has no primary", first.text,
                second.text);
            text_print(choice.text, sizeof choice.text,
                "run CLUSTER FAILOVER TAKEOVER on the node that has the newer data");
        } else {
            finding = finding_add(findings, row, model, i,
                "%s is the primary of %s in CLUSTER NODES, but a replica in INFO, so it refuses "
                "writes",
                second.text, first.text);
            text_print(choice.text, sizeof choice.text,
                "run CLUSTER FAILOVER TAKEOVER on %s if it has the newer data; otherwise, restart "
                "%s",
                first.text, second.text);
        }
        finding_advise(finding,
            "%s. Also %s. If a node was started from an old copy of its directory, its data is the "
            "older of the two. Then %s. This replaces the other node's keys. Finally, run slotctl "
            "check again",
            recovery_backup_describe_memory(model, i).text,
            recovery_backup_describe_memory(model, other).text, choice.text);
    }
}

static void findings_find_no_link(
    const struct finding_row *row, const struct model *model, struct findings *findings)
{
    for (int i = 0; i < (int)model->node_count; i++) {
        const struct model_node *node = model->nodes[i];
        if (model_find_mutual_replica(model, node) != MODEL_NOBODY)
            continue;
        if (!model_node_is_lost(node) && recovery_is_isolated_with_writes(model, i)) {
            recovery_backup_advise_isolated(
                finding_add(findings, row, model, i,
                    "replica %s still follows a primary that has been replaced",
                    finding_node_name(model, i).text),
                model, i);
            continue;
        }
        if (!node->replica || node->figures_at == 0 || node->contact != MODEL_ANSWERED ||
            node->figures.link_up || node->figures.loading)
            continue;
        int primary = model_find_id(model, &node->primary);
        const char *failure = "", *meaning = "", *advice = "see its log for the reason";
        bool login = false;
        if (model_cannot_load(model, node) && !recovery_is_last_copy(model, i)) {
            struct finding *finding = finding_add(
                findings, row, model, i, "%s", finding_describe_unreadable(model, i).text);
            finding_advise(finding, "%s", findings_format_advice);
            if (recovery_risks_sync(model, i))
                recovery_backup_advise_first(finding, model, primary);
            continue;
        }
        if (findings_cannot_store(node))
            failure = node->figures.link_failure;
        else if (node->syncs && primary != MODEL_NOBODY &&
                 !model_node_reads(node, model->nodes[primary]))
            meaning = ": a full sync is in progress, but their versions differ, so it may be "
                      "unable to read the RDB format";
        else if (node->syncs)
            meaning = ": a full sync is in progress";
        else if (primary != MODEL_NOBODY)
            failure = findings_link_failure(node, model->nodes[primary]);
        for (size_t f = 0; f < sizeof findings_link_failures / sizeof *findings_link_failures;
            f++) {
            if (strstr(failure, findings_link_failures[f].part) != NULL) {
                meaning = findings_link_failures[f].meaning;
                advice = findings_link_failures[f].advice;
                break;
            }
        }
        if (primary != MODEL_NOBODY) {
            const struct model_settings *its = &model->nodes[primary]->settings;
            bool needless = strstr(failure, "without any password") != NULL;
            login = setting_has_wrong_password(&node->settings, its) ||
                    (needless && findings_has_needless_password(&node->settings, its));
            failure = needless ? "" : failure; /* the error adds nothing but length */
        }
        struct finding *finding = finding_add(findings, row, model, i,
            "replica %s is not connected to its primary %s%s%s%s%s",
            finding_node_name(model, i).text, finding_node_name(model, primary).text, meaning,
            failure[0] != '\0' ? " (" : "", failure, failure[0] != '\0' ? ")" : "");
        finding->cause = finding_explaining(findings, &node->primary);
        if (finding->cause == NULL && recovery_is_last_copy(model, i))
            finding->cause = finding_explaining(findings, &node->id);
        if (finding->cause != NULL)
            continue;
        struct format its;
        if (recovery_may_have_more(model, i) && node->syncs) {
            finding_advise(finding,
                "immediately %s%s: it may have writes that its primary lacks, and the sync will "
                "delete them (its primary has %s)",
                recovery_backup_describe_memory(model, i).text, recovery_backup_replace_hint,
                format_keys(&its, model->nodes[primary]->figures.keys));
            if (node->figures.keys > 10 * model->nodes[primary]->figures.keys)
                finding->severity = FINDING_PROBLEM;
        } else if (recovery_may_have_more(model, i)) {
            finding_advise(finding,
                "first %s%s: it may have writes that its primary lacks, and a synchronization "
                "would delete them (its primary has %s). Then %s",
                recovery_backup_describe_memory(model, i).text, recovery_backup_replace_hint,
                format_keys(&its, model->nodes[primary]->figures.keys), advice);
        } else if (recovery_risks_sync(model, i)) {
            finding_advise(finding, "%s", advice);
            recovery_backup_advise_first(finding, model, primary);
        } else if (login) {
            finding_set_repair(finding, model, REPAIR_LOGIN, MODEL_NOBODY);
        } else if (!node->syncs || findings_cannot_store(node)) {
            finding_advise(finding, "%s", advice);
        } else if (primary != MODEL_NOBODY && !model_node_reads_all(node, model->nodes[primary])) {
            finding_advise(finding, "if the sync keeps starting over, %s", findings_format_advice);
        }
    }
}

/* A Redis or Valkey replica that can't load a snapshot has old keys or none. It may still stand for
 * election, because it was connected recently. */
static void findings_find_outdated_candidate(
    const struct finding_row *row, const struct model *model, struct findings *findings)
{
    enum { PART = 10 }; /* it lacks at least one key in this many */
    for (int i = 0; i < (int)model->node_count; i++) {
        const struct model_node *node = model->nodes[i];
        int index = node->replica ? model_find_id(model, &node->primary) : MODEL_NOBODY;
        if (index == MODEL_NOBODY || !finding_has_figures(node) || model_node_is_slotd(node) ||
            node->figures.link_up || node->figures.loading || node->figures.keys < 0 ||
            !takeover_will_stand(model, node))
            continue;
        const struct model_node *primary = model->nodes[index];
        if (!finding_has_figures(primary) || primary->slot_count == 0 ||
            primary->figures.keys <= 0 ||
            primary->figures.keys - node->figures.keys <= primary->figures.keys / PART)
            continue;
        struct format own, keys;
        finding_advise(
            finding_add(findings, row, model, i,
                "replica %s has %s of %s, but may be elected if its primary %s stops",
                finding_node_name(model, i).text, format_count(&own, node->figures.keys),
                format_keys(&keys, primary->figures.keys), finding_node_name(model, index).text),
            "unless it is about to catch up, run %s config set cluster-replica-no-failover yes "
            "--at %s now, and set it back to no when the replica is in sync",
            finding_command(model, node).text, node->id.text);
    }
}

static void findings_find_without_json(
    const struct finding_row *row, const struct model *model, struct findings *findings)
{
    for (int i = 0; i < (int)model->node_count; i++) {
        const struct model_node *node = model->nodes[i];
        int primary = node->replica ? model_find_id(model, &node->primary) : MODEL_NOBODY;
        if (primary == MODEL_NOBODY || !model_node_lacks_json(node, model->nodes[primary]))
            continue;
        bool is_sure = model->nodes[primary]->figures.json_used;
        struct finding *finding = finding_add(findings, row, model, i,
            "replica %s runs %s %s the JSON documents of its primary %s%s",
            finding_node_name(model, i).text, node->figures.version,
            node->figures.json != MODEL_JSON_NONE
                ? "and has rejected a replicated command, so it may lack changes to"
                : "without JSON, so it doesn't have",
            finding_node_name(model, primary).text, is_sure ? "" : ", which may have some");
        finding_advise(finding, "%s", replica_json_advise(model, i, primary).text);
    }
}

static void findings_find_json_only_on_replica(
    const struct finding_row *row, const struct model *model, struct findings *findings)
{
    for (int i = 0; i < (int)model->node_count; i++) {
        if (!replica_json_is_only_copy(model, i))
            continue;
        int primary = model_find_id(model, &model->nodes[i]->primary);
        finding_advise(finding_add(findings, row, model, i, "%s",
                           replica_json_describe_only_copy(model, i).text),
            "don't restart either node. Run slotctl failover %s, and then slotctl replace %s NEW",
            finding_node_name(model, i).text, finding_node_name(model, primary).text);
    }
}

/* How long the primary took to write the bytes that the replica hasn't received yet, in ms; -1: not
 * known, or longer than the figures go back. */
static int64_t findings_lag_time(const struct model *model, const struct model_node *replica)
{
    int index = model_find_id(model, &replica->primary);
    const struct model_node *primary = index != MODEL_NOBODY ? model->nodes[index] : replica;
    int64_t bytes = finding_growth(primary, primary->figures.offset, primary->earlier[0].offset);
    int64_t ms = primary->figures_at - primary->earlier_at[0];
    return replica->lag < bytes && ms > 0
               ? (int64_t)((double)replica->lag * (double)ms / (double)bytes)
               : -1;
}

static void findings_find_behind(
    const struct finding_row *row, const struct model *model, struct findings *findings)
{
    struct format lag, duration;
    for (int i = 0; i < (int)model->node_count; i++) {
        const struct model_node *node = model->nodes[i];
        bool linked = node->figures_at == 0 || node->figures.link_up; /* its primary reports too */
        int64_t ms = findings_lag_time(model, node);
        struct format time = { "" };
        if (!node->replica || !linked || node->lag < MODEL_FAR_BEHIND_BYTES ||
            (ms >= 0 && ms < BEHIND_MS))
            continue;
        bool grows = node->lag_earlier >= 0 && node->lag > node->lag_earlier;
        if (ms >= 0)
            snprintf(time.text, sizeof time.text, " (%.20s)", format_duration(&duration, ms));
        struct finding *finding = finding_add(findings, row, model, i,
            "replica %s is %s%s behind its primary%s", finding_node_name(model, i).text,
            format_bytes(&lag, node->lag), time.text, grows ? ", and the lag is growing" : "");
        finding->cause = finding_explaining(findings, &node->id);
        finding_advise(
            finding, "check the network between them, and the load on the replica's host");
    }
}

static bool findings_would_evict_again(
    const struct model_node *replica, const struct model_node *primary)
{
    const struct model_figures *own = &replica->figures;
    return strcmp(replica->settings.values[SETTING_REPLICA_IGNORES_MAXMEMORY], "no") == 0 &&
           strcmp(replica->settings.values[SETTING_MAXMEMORY_POLICY], "noeviction") != 0 &&
           own->memory_max > 0 && own->memory_max < finding_counted_memory(primary);
}

static void findings_add_unsynced_primary(
    const struct finding_row *row, const struct model *model, struct findings *findings, int index)
{
    finding_advise(finding_add(findings, row, model, index,
                       "%s has become a primary before the full sync that an interrupted rolling "
                       "restart had planned, so it may lack writes",
                       finding_node_name(model, index).text),
        "if its log shows a rejected replicated command before that restart, only the other nodes "
        "of its shard have that write: run SAVE on those that are running, and back up the files "
        "of every node before you start any of them. Then run slotctl resume %u --forget",
        model->nodes[index]->unsynced_by);
}

static void findings_find_incomplete(
    const struct finding_row *row, const struct model *model, struct findings *findings)
{
    struct format missing, all;
    for (int i = 0; i < (int)model->node_count; i++) {
        const struct model_node *node = model->nodes[i];
        int64_t count = model_missing_keys(model, node);
        int primary = node->replica ? model_find_id(model, &node->primary) : MODEL_NOBODY;
        if (node->slot_count > 0 && node->unsynced_by != 0)
            findings_add_unsynced_primary(row, model, findings, i);
        bool has_skipped = primary != MODEL_NOBODY && finding_has_figures(node) &&
                           node->figures.link_up && model_node_may_lack_writes(node);
        if ((count == 0 && !has_skipped) || model_misplaced_keys(model, node) > 0 ||
            replica_json_explains_missing_keys(model, i) || model_keeps_skipped_writes(model, node))
            continue;
        if (replica_json_of(model, node) == REPLICA_JSON_LACKS ||
            capacity_lacks_database(node, model->nodes[primary]))
            continue; /* has its own finding; it couldn't load the copy that this repair makes */
        const struct model_figures *its = &model->nodes[primary]->figures;
        struct finding *finding =
            count == 0
                ? finding_add(
                      findings, row, model, i, "%s", recovery_describe_skipped(model, i).text)
                : finding_add(findings, row, model, i,
                      "replica %s is missing %s of the %s of its primary %s: if it takes over, "
                      "they are lost",
                      finding_node_name(model, i).text, format_count(&missing, count),
                      format_keys(&all, its->keys), finding_node_name(model, primary).text);
        if (count == 0 && !node->has_diverged)
            finding_advise(finding, "%s", recovery_advise_on_skipped(node).text);
        else if (findings_would_evict_again(node, model->nodes[primary]))
            finding_advise(finding,
                "it evicts keys because replica-ignore-maxmemory is no, so raise its "
                "maxmemory above its primary's used_memory. Then force a full sync, even if this "
                "finding has disappeared: slotctl rolling --at %s --full-sync %s true",
                finding->name, finding->name);
        else if (model_node_reads_all(node, model->nodes[primary]))
            finding_set_repair(finding, model, REPAIR_COPY, MODEL_NOBODY);
        else
            finding_advise(finding,
                "start an empty node with %s, then run: slotctl replace %s NEW. A full sync could "
                "leave this replica without any keys, because %s may be unable to read the data",
                its->version, finding_node_name(model, i).text, node->figures.version);
    }
}

/* This is what remains after an incomplete replica has taken over. */
static void findings_advise_on_misplaced(
    struct finding *finding, const struct model *model, int replica)
{
    const struct model_node *node = model->nodes[replica];
    finding_advise(finding,
        "run SAVE on both nodes and copy their RDB files. A Valkey replica can write to the wrong "
        "database after a restart, so if both nodes were restarted, both may be wrong. Use INFO "
        "keyspace to find out which node has the recent writes in the correct database. If it is "
        "the replica, run CLUSTER FAILOVER on it. Then resynchronize the other node: %s rolling "
        "--at NODE --full-sync NODE true. If keys are missing afterwards, slotctl restore FILE "
        "--missing restores them from the RDB file of that node, but also adds any keys that it "
        "had in the wrong database",
        finding_command(model, node).text);
}

static void findings_find_surplus(
    const struct finding_row *row, const struct model *model, struct findings *findings)
{
    for (int i = 0; i < (int)model->node_count; i++) {
        if (!model_has_surplus(model, model->nodes[i]) || replica_json_is_only_copy(model, i) ||
            (model_had_surplus(model, model->nodes[i]) && recovery_is_last_copy(model, i)))
            continue;
        struct finding *finding =
            finding_add(findings, row, model, i, "%s", recovery_describe_surplus(model, i).text);
        if (model_misplaced_keys(model, model->nodes[i]) > 0)
            findings_advise_on_misplaced(finding, model, i);
        else if (model_keeps_skipped_writes(model, model->nodes[i]) &&
                 (model_node_has_skipped_writes(model->nodes[i]) ||
                     model_missing_keys(model, model->nodes[i]) > 0))
            finding_advise(finding,
                "%s, and do the same on the primary: each may have writes that the other lacks, "
                "and their logs show the rejected commands. To keep the primary's data, run CONFIG "
                "RESETSTAT on it; to keep the replica's, run slotctl failover %s --accept-loss, "
                "and then CONFIG RESETSTAT on that node",
                recovery_backup_describe_memory(model, i).text, finding_node_name(model, i).text);
        else if (model_node_has_skipped_writes(model->nodes[i]))
            finding_advise(finding,
                "%s: it has rejected a replicated command, so these may be keys that clients have "
                "deleted, and it may lack other writes. See its log. If you don't need the keys, "
                "stop the replica and replace it",
                recovery_backup_describe_memory(model, i).text);
        else if (model_surplus_keys(model, model->nodes[i]) == 0 &&
                 !model_keeps_skipped_writes(model, model->nodes[i]))
            finding_advise(finding,
                "%s: a full sync deletes these keys. Then repair whatever else slotctl check "
                "reports for this shard",
                recovery_backup_describe_memory(model, i).text);
        else if (model_surplus_keys(model, model->nodes[i]) > 0)
            finding_advise(finding,
                "%s: a full sync deletes these keys. If the primary can't store them, fail over to "
                "the replica. If you don't need them, stop the replica and replace it",
                recovery_backup_describe_memory(model, i).text);
        else
            finding_advise(finding,
                "%s: these writes are gone if the replica has done a full sync since the failover. "
                "If it still has them, fail over to the replica, and then replace its former "
                "primary. If nobody needs them, run CONFIG RESETSTAT on the primary",
                recovery_backup_describe_memory(model, i).text);
    }
}

static void findings_find_too_small(
    const struct finding_row *row, const struct model *model, struct findings *findings)
{
    for (int i = 0; i < (int)model->node_count; i++) {
        const struct model_node *node = model->nodes[i];
        int primary = node->replica ? model_find_id(model, &node->primary) : MODEL_NOBODY;
        if (primary == MODEL_NOBODY || !finding_has_figures(node) ||
            !capacity_loses_keys(node, model->nodes[primary]))
            continue;
        struct finding *finding =
            finding_add(findings, row, model, i, "a failover to replica %s would lose keys: %s",
                finding_node_name(model, i).text, capacity_describe(model, i, primary).text);
        finding_advise(finding, "%s", capacity_advise(model, i, primary).text);
    }
}

/* What keeps a replica of this primary from keeping up; NULL: no known cause. */
static const struct finding *findings_of_lagging_replica(
    const struct model *model, const struct findings *findings, const struct model_node *primary)
{
    for (size_t i = 0; i < findings->total; i++) {
        const struct finding *finding = findings->items[i];
        int node = model_find_id(model, &finding->node);
        bool lags = finding->explains || finding->row->find == findings_find_no_link ||
                    finding->row->find == findings_find_behind;
        if (lags && node != MODEL_NOBODY && model->nodes[node]->replica &&
            node_id_equal(&model->nodes[node]->primary, &primary->id))
            return finding;
    }
    return NULL;
}

/* Without CONFIG GET, INFO shows only that min-replicas-to-write is at least 1, and how many writes
 * have failed because of it. */
static void findings_add_refused_writes(
    const struct finding_row *row, const struct model *model, struct findings *findings, int index)
{
    const struct model_node *node = model->nodes[index];
    int64_t good = node->figures.good_replicas, errors = node->figures.noreplicas_errors;
    bool refuses =
        good == 0 || finding_growth(node, errors, node->earlier[0].noreplicas_errors) > 0;
    struct finding *finding = finding_add(findings, row, model, index,
        "%s %s with NOREPLICAS: the number of good replicas is %lld, and min-replicas-to-write "
        "can't be read",
        finding_node_name(model, index).text,
        refuses      ? "refuses writes"
        : errors > 0 ? "has refused, and may still refuse, writes"
                     : "may refuse writes",
        (long long)good);
    if (!refuses)
        finding->severity = FINDING_NOTE;
    finding->reason = findings_of_lagging_replica(model, findings, node);
    finding_advise(finding,
        "make sure that it has as many replicas in sync as min-replicas-to-write "
        "in its configuration requires");
}

static void findings_find_few_replicas(
    const struct finding_row *row, const struct model *model, struct findings *findings)
{
    for (int i = 0; i < (int)model->node_count; i++) {
        const struct model_node *node = model->nodes[i];
        int64_t least = setting_number(&node->settings, SETTING_MIN_REPLICAS, 0);
        if (node->replica || !finding_has_figures(node) || node->figures.good_replicas < 0)
            continue;
        if (permission_is_refused(node, PERMISSION_CONFIG)) {
            findings_add_refused_writes(row, model, findings, i);
            continue;
        }
        if (node->figures.good_replicas >= least)
            continue;
        const struct finding *reason = findings_of_lagging_replica(model, findings, node);
        struct finding *finding = finding_add(findings, row, model, i,
            "%s refuses writes: the number of good replicas is %lld, and min-replicas-to-write is "
            "%lld",
            finding_node_name(model, i).text, (long long)node->figures.good_replicas,
            (long long)least);
        finding_set_repair(finding, model, REPAIR_MIN_REPLICAS, MODEL_NOBODY);
        finding->reason = reason;
        if (reason != NULL && reason->advice[0] != '\0') {
            char until_then[sizeof finding->advice];
            memcpy(until_then, finding->advice, sizeof until_then);
            finding_advise(finding, "%s first: %s; to accept writes until then: %s", reason->name,
                reason->advice, until_then);
        }
    }
}

static bool findings_cannot_load(const struct model *model, int replica)
{
    return model_cannot_load(model, model->nodes[replica]) ||
           findings_cannot_store(model->nodes[replica]);
}

static void findings_find_resyncs(
    const struct finding_row *row, const struct model *model, struct findings *findings)
{
    struct format window;
    for (int i = 0; i < (int)model->node_count; i++) {
        const struct model_node *node = model->nodes[i];
        int64_t more = finding_growth(node, node->figures.full_syncs, node->earlier[0].full_syncs) -
                       finding_growth(node, node->figures.replicas, node->earlier[0].replicas);
        if (more < RESYNCS || node->contact != MODEL_ANSWERED ||
            model_find_replica(model, i, findings_cannot_load) != MODEL_NOBODY)
            continue; /* such a replica has its own finding, and a larger backlog wouldn't help */
        struct finding *finding = finding_add(findings, row, model, i,
            "%s keeps resynchronizing its replicas: %lld full syncs in %s",
            finding_node_name(model, i).text, (long long)more, finding_window(&window, node));
        finding_set_repair(finding, model, REPAIR_BACKLOG, MODEL_NOBODY);
        recovery_backup_advise_first(finding, model, MODEL_NOBODY);
    }
}

/* If the host fails, all copies of the data are lost. The address that a lost node announces may
 * not be a real host. */
static void findings_find_shared_hosts(
    const struct finding_row *row, const struct model *model, struct findings *findings)
{
    const char *first = "";
    bool other_hosts = false;
    for (size_t i = 0; i < model->node_count; i++) {
        const struct model_node *node = model->nodes[i];
        bool known = !model_node_is_lost(node) && address_is_ip(model_node_host(node));
        const char *ip = known ? model_node_host(node) : "";
        other_hosts |= first[0] != '\0' && ip[0] != '\0' && strcmp(ip, first) != 0;
        first = ip[0] != '\0' ? ip : first;
    }
    for (size_t i = 0; other_hosts && i < model->shard_count; i++) {
        const struct model_shard *shard = &model->shards[i];
        unsigned same = 0, replicas = 0;
        if (shard->primary == MODEL_NOBODY || shard->slot_count == 0)
            continue;
        const char *host = model_node_host(model->nodes[shard->primary]);
        for (unsigned m = 0; m < shard->member_count; m++) {
            const struct model_node *node = model->nodes[shard->members[m]];
            replicas += node->replica;
            same += node->replica && strcmp(model_node_host(node), host) == 0;
        }
        if (replicas > 0 && same == replicas) {
            finding_set_repair(finding_add(findings, row, model, shard->primary,
                                   "%s and all its replicas are on one host: if it fails, their "
                                   "slots become unavailable",
                                   finding_node_name(model, shard->primary).text),
                model, REPAIR_REPLICA, MODEL_NOBODY);
        }
    }
}

static void findings_find_refused_info(
    const struct finding_row *row, const struct model *model, struct findings *findings)
{
    for (int i = 0; i < (int)model->node_count; i++) {
        const struct model_node *node = model->nodes[i];
        if (node->replica && finding_has_figures(node) && node->figures.info_refused)
            finding_advise(
                finding_add(findings, row, model, i,
                    "%s may not run INFO on its primary, so it may not notice if that node "
                    "restarts with older data or none",
                    finding_node_name(model, i).text),
                "grant +info +cluster|myid to its masteruser on every node of the shard, and then "
                "run CLIENT KILL TYPE master on the replica");
    }
}

const struct finding_row findings_of_replicas[] = {
    { "no-replica", FINDING_WARNING, 2000, findings_find_no_replica,
        "nothing, until this primary fails", FINDING_AT_NODE },
    { "replica-cycle", FINDING_PROBLEM, LINK_MS, findings_find_cycle, "writes to this shard fail",
        FINDING_AT_NODE },
    { "replica-not-connected", FINDING_WARNING, LINK_MS, findings_find_no_link,
        "stale values, if they read from replicas", FINDING_AT_NODE },
    { "replica-outdated", FINDING_WARNING, LINK_MS, findings_find_outdated_candidate,
        "nothing, until a failover loses the other keys", FINDING_AT_NODE,
        .compares_with_primary = true },
    { "replica-incomplete", FINDING_WARNING, INCOMPLETE_MS, findings_find_incomplete,
        "missing keys, if they read from replicas", FINDING_AT_NODE,
        .compares_with_primary = true },
    { "replica-has-more-keys", FINDING_WARNING, INCOMPLETE_MS, findings_find_surplus,
        "keys may be missing", FINDING_AT_NODE, .compares_with_primary = true },
    { "replica-too-small", FINDING_WARNING, 0, findings_find_too_small,
        "missing keys after a failover", FINDING_AT_NODE, .compares_with_primary = true },
    { "replica-without-json", FINDING_WARNING, 0, findings_find_without_json,
        "nothing, until a failover loses the documents", FINDING_AT_NODE,
        .compares_with_primary = true },
    { "primary-without-json", FINDING_PROBLEM, 0, findings_find_json_only_on_replica,
        "JSON documents are missing", FINDING_AT_NODE },
    { "replica-behind", FINDING_WARNING, BEHIND_MS, findings_find_behind,
        "stale values, if they read from replicas", FINDING_AT_NODE,
        .compares_with_primary = true },
    { "too-few-replicas", FINDING_PROBLEM, 0, findings_find_few_replicas,
        "writes to this node fail with NOREPLICAS; reads work", FINDING_AT_NODE,
        .note_if_no_slots = true },
    { "full-syncs-repeat", FINDING_WARNING, 0, findings_find_resyncs,
        "higher latency during each sync", FINDING_IN_CONFIG },
    { "failover-disabled", FINDING_WARNING, LINK_MS, findings_find_no_failover,
        "nothing, until its primary fails", FINDING_AT_NODE },
    { "replica-denied-info", FINDING_NOTE, 0, findings_find_refused_info,
        "nothing, until its primary restarts", FINDING_AT_NODE },
    { "one-host", FINDING_WARNING, 0, findings_find_shared_hosts, "nothing, until that host fails",
        FINDING_AT_NODE },
    { NULL },
};
