/* Keys that are lost, or would be. */
#include "console/model/findings.h"

#include "common/crc64.h"
#include "common/text.h"
#include "console/model/capacity.h"
#include "console/model/config_loss.h"
#include "console/model/format.h"
#include "console/model/guard.h"
#include "console/model/lost_keys.h"
#include "console/model/model.h"
#include "console/model/recovery_backup.h"
#include "console/model/recovery_text.h"
#include <string.h>
#include <sys/param.h>

enum { LAST_COPY_MS = 2000 }; /* a slotd replica takes over automatically */

/* The beginning of the advice for a loss that a takeover may still undo; otherwise empty. */
static struct finding_text findings_name_last_copy(
    const struct model *model, const struct model_event *loss)
{
    struct finding_text text = { "" };
    int primary = node_id_is_set(&loss->node) ? model_find_id(model, &loss->node) : MODEL_NOBODY;
    int replica = primary != MODEL_NOBODY ? recovery_find_last_copy(model, primary) : MODEL_NOBODY;
    if (replica != MODEL_NOBODY)
        text_print(text.text, sizeof text.text,
            "replica %s may still have the keys: follow the advice for that node at once. If keys "
            "are missing afterwards, ",
            finding_node_name(model, replica).text);
    return text;
}

/* A loss may be noticed days later. The earlier time shows which backups still have the keys. */
static struct finding_text findings_date_loss(
    const struct model *model, const struct model_event *loss)
{
    struct finding_text text;
    struct format seen, noticed;
    format_day_clock(&noticed, loss->wall, model->merged_wall);
    if (loss->seen_wall > 0)
        text_print(text.text, sizeof text.text, "present at %s, missing at %s",
            format_day_clock(&seen, loss->seen_wall, model->merged_wall), noticed.text);
    else
        text_print(text.text, sizeof text.text, "noticed at %s", noticed.text);
    return text;
}

static void findings_find_lost_keys(
    const struct finding_row *row, const struct model *model, struct findings *findings)
{
    struct recovery_holder holders[RECOVERY_OTHERS_MAX];
    unsigned count = 0;
    for (int i = 0; i < (int)model->node_count && model->log.loss_count > 0; i++)
        if (count < RECOVERY_OTHERS_MAX && !recovery_is_last_copy(model, i) &&
            (recovery_has_orphaned_keys(model, i) || recovery_has_unknown_data(model, i) ||
                recovery_may_load_last_copy(model, i)))
            holders[count++] = (struct recovery_holder){ i, RECOVERY_IN_MEMORY, true };
    struct recovery_backup first = recovery_backup_describe(model, holders, count);
    for (unsigned i = 0; i < model->log.loss_count; i++) {
        const struct model_event *loss = &model->log.losses[i];
        struct finding *finding = finding_add(findings, row, model, MODEL_NOBODY, "%s (%s)",
            loss->text, findings_date_loss(model, loss).text);
        finding->instance = (unsigned)crc64((uint64_t)loss->wall, loss->text, strlen(loss->text));
        finding->since = model->merged_at - (model->merged_wall - loss->wall);
        if (loss->severity != MODEL_BAD)
            finding->severity = FINDING_WARNING;
        finding->is_logged = finding->once = true;
        finding_advise(finding,
            "%s%s%s%slook for other copies before they are overwritten: backups, and the RDB, "
            "append-only and dump.rdb.replaced-* files on the %s. "
            "slotctl restore FILE --missing restores keys from an RDB file, including deleted "
            "ones; --replace also restores their values, but undoes later changes. To remove this "
            "message, use :dismiss in the dashboard, or slotctl check --dismiss",
            findings_name_last_copy(model, loss).text, count > 0 ? "first " : "", first.text,
            count > 0 ? ". Then " : "",
            loss->is_of_move
                ? "nodes of both shards"
                : "shard's current and former nodes, and on the sources of recent slot moves");
    }
    if (model->log.loss_count < MODEL_LOSSES_MAX)
        return;
    struct finding *more = finding_add(findings, row, model, MODEL_NOBODY,
        "other shards may have lost keys, too: slotctl lists only %d losses at a time",
        MODEL_LOSSES_MAX);
    more->severity = FINDING_WARNING;
    more->is_logged = more->once = true;
    finding_advise(
        more, "copy the files of all nodes, and then dismiss the listed losses to see any others");
}

static void findings_find_damaged_state(
    const struct finding_row *row, const struct model *model, struct findings *findings)
{
    if (model->damaged_file[0] == '\0')
        return;
    struct finding *finding = finding_add(findings, row, model, MODEL_NOBODY,
        "one of slotctl's state files was damaged. It may have recorded lost keys, or a node with "
        "keys that exist nowhere else");
    finding->once = true;
    finding_advise(finding,
        "check whether each shard has as many keys as you expect. The file was saved as %s, and "
        "may belong to any cluster. To delete it and remove this message, use :dismiss in the "
        "dashboard, or slotctl check --dismiss",
        model->damaged_file);
}

static void findings_find_unreadable_state(
    const struct finding_row *row, const struct model *model, struct findings *findings)
{
    if (model->state_error.text[0] == '\0')
        return;
    struct finding *finding = finding_add(findings, row, model, MODEL_NOBODY,
        "lost or endangered keys may go unreported: %s", model->state_error.text);
    finding->once = true;
    finding_advise(finding, "check the permissions and the disk of slotctl's state directory");
}

/* Only a note, because a health check on a read-only file system must not fail for this. */
static void findings_find_unwritable_state(
    const struct finding_row *row, const struct model *model, struct findings *findings)
{
    if (!model->has_unsaved_state || model->state_error.text[0] != '\0')
        return;
    struct finding *finding = finding_add(findings, row, model, MODEL_NOBODY,
        "slotctl can't write to its state directory, so a later run may not report lost keys, "
        "even if they are shown now");
    finding->once = true;
    finding_advise(finding, "check the permissions and free space of that directory, or set "
                            "XDG_STATE_HOME to a writable directory");
}

/* Shown until a replica takes over, or keys-lost is reported. */
static void findings_find_missing_keys(
    const struct finding_row *row, const struct model *model, struct findings *findings)
{
    for (size_t i = 0; i < model->shard_count; i++) {
        const struct model_shard *shard = &model->shards[i];
        int64_t keys = lost_keys_count_pending(model, shard);
        struct format text;
        if (keys == 0 || shard->primary == MODEL_NOBODY)
            continue;
        struct finding *finding = finding_add(findings, row, model, shard->primary,
            "%s, the primary of shard %s, is missing %s after a restart or failover",
            finding_node_name(model, shard->primary).text, shard->letter, format_keys(&text, keys));
        finding->once = true;
        finding_advise(finding,
            "check the findings again now. If last-copy is listed, a replica "
            "still has the keys: follow its advice before that replica "
            "synchronizes. Unless a replica takes over, keys-lost will be reported");
    }
}

/* Whether a primary has every write in the node's copy, as after a move to another shard. */
static bool findings_is_copy_redundant(const struct model *model, const struct model_figures *own)
{
    for (size_t i = 0; i < model->node_count; i++) {
        const struct model_figures *its = &model->nodes[i]->figures;
        if (finding_has_figures(model->nodes[i]) && !its->replica &&
            !model_node_has_own_changes(model->nodes[i]) &&
            ((strcmp(its->replid, own->copy_replid) == 0 && its->offset >= own->copy_offset) ||
                (strcmp(its->replid2, own->copy_replid) == 0 &&
                    its->second_offset > own->copy_offset)))
            return true;
    }
    return false;
}

static void findings_find_saved_keys(
    const struct finding_row *row, const struct model *model, struct findings *findings)
{
    enum { SHOWN_S = 24 * 3600 };
    for (int i = 0; i < (int)model->node_count; i++) {
        const struct model_figures *figures = &model->nodes[i]->figures;
        bool has_earlier = figures->previous_copy_age >= 0 && figures->previous_copy_age <= SHOWN_S;
        if (!finding_has_figures(model->nodes[i]) || figures->copy_file[0] == '\0' ||
            figures->copy_age > SHOWN_S ||
            (!has_earlier && findings_is_copy_redundant(model, figures)))
            continue;
        struct format keys, age;
        struct finding *finding = finding_add(findings, row, model, i,
            "%s set aside a file with %s %s ago; that file%s may contain writes that the cluster "
            "lacks",
            finding_node_name(model, i).text, format_keys(&keys, figures->copy_keys),
            format_duration(&age, figures->copy_age * 1000),
            has_earlier ? " or an earlier one" : "");
        finding_advise(finding,
            "%sif keys are missing, run slotctl restore FILE --missing with %s from its working "
            "directory, and with any earlier copies there. This also brings back keys that clients "
            "have deleted. If values have been rolled back, use --replace instead, which "
            "also undoes later changes",
            has_earlier ? "check the node's log for earlier copies. One that was kept at startup "
                          "may have newer values; if so, restore from it first. Otherwise, "
                        : "",
            figures->copy_file);
    }
}

/* A slotd replica that has noticed the loss delays its synchronization only for a while. */
static void findings_add_deadline(struct finding *finding, const struct model_node *replica)
{
    size_t len = strlen(finding->advice);
    if (model_node_is_slotd(replica))
        text_print(finding->advice + len, sizeof finding->advice - len,
            ". If it can reach the primary, %s synchronizes by itself after a minute or more. It "
            "first saves its keys as dump.rdb.replaced-*, so if that has already happened, restore "
            "that file instead. If you reconnect or restart the replica before then, it may take "
            "over and discard newer writes, so run slotctl backup first",
            finding->name);
}

/* Of the primary's last copies, the one to deal with first. must_be_connected: it is to take over,
 * so the other nodes must reach it. MODEL_NOBODY: there is none. */
static int findings_find_best_copy(const struct model *model, int primary, bool must_be_connected)
{
    int best = recovery_find(model, primary, MODEL_NOBODY).replica;
    if (best != MODEL_NOBODY && !recovery_is_last_copy(model, best))
        best = MODEL_NOBODY;
    for (int i = 0; i < (int)model->node_count; i++)
        if (node_id_equal(&model->nodes[i]->primary, &model->nodes[primary]->id) &&
            recovery_is_last_copy(model, i) &&
            !(must_be_connected && model_node_is_lost(model->nodes[i])) &&
            (best == MODEL_NOBODY || recovery_has_more(model, primary, i, best)))
            best = i;
    return best;
}

/* The primary has come back without its data, and something keeps the replica from syncing with it.
 * Repairing the connection would delete the keys. */
static void findings_find_last_copy(
    const struct finding_row *row, const struct model *model, struct findings *findings)
{
    for (int i = 0; i < (int)model->node_count; i++) {
        if (!recovery_is_last_copy(model, i))
            continue;
        int index = model_find_id(model, &model->nodes[i]->primary);
        const struct model_node *primary = model->nodes[index];
        struct finding *finding = finding_add(findings, row, model, i,
            "%s; the replica will delete its keys as soon as it synchronizes",
            recovery_describe_last_copy(model, i).text);
        finding->explains = true;
        finding->once = true; /* never "resolved": it also ends if the keys are lost */
        if (!model_node_is_slotd(model->nodes[i]) && primary->shard >= 0 &&
            lost_keys_count_pending(model, &model->shards[primary->shard]) > 0)
            finding->since = model->merged_at - LAST_COPY_MS; /* show it at once */
        int loading = model_find_loading_replica(model, index);
        if (loading != MODEL_NOBODY) {
            struct recovery_holder both[] = { { i, RECOVERY_IN_MEMORY },
                { loading, RECOVERY_IN_MEMORY } };
            finding_advise(finding,
                "first %s. Then wait until %s has loaded its data, which may be newer, and run "
                "slotctl check again",
                recovery_backup_describe(model, both, 2).text,
                finding_node_name(model, loading).text);
            continue;
        }
        bool is_refilled = recovery_is_refilled(primary, model->nodes[i]);
        int best = findings_find_best_copy(model, index, !is_refilled);
        if (best != i && (is_refilled || !model_node_is_lost(model->nodes[i]))) {
            finding_advise(finding,
                "first %s. Then follow the advice for replica %s, and run slotctl check again",
                recovery_backup_describe_memory(model, i).text,
                finding_node_name(model, best).text);
            continue;
        }
        /* It is too late to save the primary: redis-cli --rdb would wait for the same sync. */
        if (model->nodes[i]->syncs && primary->figures.keys > 0) {
            finding_advise(finding,
                "its full sync has already begun. Immediately %s. Unless clients have deleted "
                "these keys, add them to the primary afterwards: %s restore FILE --missing. "
                "Existing keys keep the primary's values, which may be older; --replace restores "
                "the replica's values instead, but undoes changes since the replica was last "
                "connected",
                recovery_backup_describe_memory(model, i).text,
                finding_command(model, primary).text);
            continue;
        }
        if (model_node_is_at_maxclients(primary)) {
            findings_advise_on_full_primary(finding, model, index);
            continue;
        }
        if (is_refilled) {
            finding_advise(finding,
                "the primary %s restarted without data, and has accepted writes since. Before you "
                "repair the connection, %s%s. Then add them: %s restore FILE --missing. Existing "
                "keys keep the primary's values, so keep the copy. %sFinally, restart %s, and let "
                "it synchronize",
                recovery_is_restart_certain(primary, model->nodes[i]) ? "was" : "may have been",
                recovery_advise_on_siblings(model, index, i).text,
                recovery_backup_describe_memory(model, i).text,
                finding_command(model, primary).text,
                model_node_reads_all(primary, model->nodes[i])
                    ? ""
                    : "The primary runs a different server or version, and may refuse some keys. "
                      "These then exist only in the copy, until you restore it into a primary that "
                      "runs the same server as the replica. ",
                finding->name);
            recovery_backup_advise_on_unloaded_rdb(finding, model, index);
            findings_add_deadline(finding, model->nodes[i]);
            continue;
        }
        if (model_node_is_lost(model->nodes[i])) { /* it can't take over */
            finding_advise(finding, "before you repair its network connection, %s",
                recovery_backup_describe_memory(model, i).text);
            findings_add_deadline(finding, model->nodes[i]);
            continue;
        }
        if (recovery_has_replayed_all(primary, model->nodes[i])) {
            finding_advise(finding,
                "before you repair the connection, %s%s. Clients may have deleted these keys, "
                "because the primary's append-only file reaches the replica's offset. If they "
                "should still exist, add them: %s restore FILE --missing. Existing keys keep the "
                "primary's values, so don't delete the saved file",
                recovery_advise_on_siblings(model, index, i).text,
                recovery_backup_describe_memory(model, i).text,
                finding_command(model, primary).text);
            recovery_backup_advise_on_unloaded_rdb(finding, model, index);
            findings_add_deadline(finding, model->nodes[i]);
            continue;
        }
        struct finding_text room = capacity_advise_on_promotion(model, i);
        char save[3 * sizeof room] = "", instead[2 * sizeof room] = "";
        /* Expired keys advance the offset as writes do, so only the user knows which is worse. */
        if (primary->figures.keys > 0) {
            char own[sizeof room] = ""; /* a successful save ends MISCONF */
            if (model_node_has_disk_error(primary))
                text_print(own, sizeof own,
                    "first run SAVE on %s and copy its RDB file, because the next step may let it "
                    "synchronize. Then ",
                    finding->name);
            text_print(instead, sizeof instead,
                " --accept-loss. This deletes keys that clients create after the backup, and "
                "undoes changes to existing keys since the replica was last connected. If those "
                "matter more than the changes that the primary has lost, instead %s. Then restore "
                "them, keep the copy, and restart %s",
                recovery_backup_describe_memory(model, i).text, finding->name);
            text_print(save, sizeof save,
                "%ssave the primary's keys, so that slotctl restore FILE --missing can add them "
                "later (this also brings back keys that were deleted after its last save): "
                "%s. Then ",
                own, recovery_backup_command(model, primary).text);
        }
        finding_advise(finding,
            "%s%s%sunless clients have deleted these keys, %slet %s take over before you repair "
            "its connection: %s failover %s --takeover%s",
            recovery_advise_on_siblings(model, index, i).text, room.text,
            room.text[0] != '\0' ? ". Then, " : "", save, finding->name,
            finding_command(model, model->nodes[i]).text, finding->name, instead);
        recovery_backup_advise_on_unloaded_rdb(finding, model, index);
        findings_add_deadline(finding, model->nodes[i]);
    }
}

/* For the nodes of a shard without a working primary that this console has never reached. */
static void findings_find_last_seen(
    const struct finding_row *row, const struct model *model, struct findings *findings)
{
    static const char *const savings[] = {
        [MODEL_SAVES_UNKNOWN] = "",
        [MODEL_SAVES_NOTHING] = ", and saved nothing to disk",
        [MODEL_SAVES_RDB] = ", and saved RDB files, but no append-only file",
        [MODEL_SAVES_AOF] = ", and wrote an append-only file",
    };
    for (int i = 0; i < (int)model->node_count; i++) {
        const struct model_node *node = model->nodes[i];
        const struct model_last_seen *seen = &node->last_seen;
        int primary = node->replica ? model_find_id(model, &node->primary) : i;
        if (seen->wall == 0 || node->figures_at != 0 || !model_node_is_lost(node) ||
            primary == MODEL_NOBODY || model->nodes[primary]->slot_count == 0 ||
            !model_node_is_lost(model->nodes[primary]))
            continue;
        struct format age, keys;
        char saved[FORMAT_MAX + 40] = "";
        if (seen->saving == MODEL_SAVES_RDB && seen->saved_at > 0 && seen->saved_at < UINT32_MAX)
            text_print(saved, sizeof saved, " (last save or start: %s)",
                format_day_clock(&age, seen->saved_at * 1000, model->merged_wall));
        const char *address = node->address.port == 0 ? seen->address : "";
        struct finding *finding = finding_add(findings, row, model, i,
            "%s was last seen %s ago%s%s: it ran %s, had %s%s%s; that may have changed since",
            finding_node_name(model, i).text,
            format_duration(&age, model_last_seen_age(model, node)),
            address[0] != '\0' ? " at " : "", address, seen->version,
            format_keys(&keys, seen->keys), savings[seen->saving], saved);
        finding->is_logged = finding->once = true;
    }
}

/* CONFIG SET has enabled the append-only file, and nothing else saves the keys. */
static void findings_add_temporary_aof(
    const struct finding_row *row, const struct model *model, struct findings *findings, int index)
{
    const struct model_node *node = model->nodes[index];
    struct format keys;
    struct finding *finding = finding_add(findings, row, model, index,
        "%s may come back without its %s after a restart: appendonly was enabled at run time, and "
        "RDB snapshots are disabled",
        finding_node_name(model, index).text, format_keys(&keys, node->figures.keys));
    finding->once = true;
    if (node->figures.lacks_config_file)
        finding_advise(finding, "make sure that the command that starts it has --appendonly yes");
    else
        finding_advise(finding, "make sure that neither its command line nor an included file sets "
                                "appendonly no, and run CONFIG REWRITE on it");
    /* Without a configuration file, nothing shows that the advice has been followed. */
    if (node->figures.lacks_config_file || model_node_is_cache(node))
        finding->severity = FINDING_NOTE;
}

/* CONFIG SET has disabled the append-only file, but a restart would still prefer it. */
static void findings_add_stale_aof(
    const struct finding_row *row, const struct model *model, struct findings *findings, int index)
{
    const struct model_node *node = model->nodes[index];
    struct format keys;
    struct finding *finding = finding_add(findings, row, model, index,
        "%s may come back without its %s after a restart: appendonly was disabled at run time, so "
        "it would load an outdated append-only file",
        finding_node_name(model, index).text, format_keys(&keys, node->figures.keys));
    finding->once = true;
    finding_advise(finding,
        "run CONFIG SET appendonly yes on it. Alternatively, run BGSAVE%s, and make sure that "
        "neither its command line nor an included file sets appendonly yes",
        node->figures.lacks_config_file ? "" : " and CONFIG REWRITE");
    if (model_node_is_cache(node))
        finding->severity = FINDING_NOTE;
}

/* An advised `config set` changes all nodes if they all answer, and either all or none of them have
 * a configuration file. Otherwise, it changes only one. */
struct findings_config_scope {
    struct finding_text options;
    const char *nodes; /* those that it changes, as the object of a sentence */
};

static struct findings_config_scope findings_config_scope_of(
    const struct model *model, const struct model_node *node)
{
    bool is_all = true;
    for (size_t i = 0; i < model->node_count; i++)
        is_all &= model->nodes[i]->contact == MODEL_ANSWERED &&
                  model->nodes[i]->figures.lacks_config_file == node->figures.lacks_config_file;
    struct findings_config_scope scope = { .nodes =
                                               is_all ? "each primary and replica" : "this node" };
    text_print(scope.options.text, sizeof scope.options.text, "%s%s%s",
        node->figures.lacks_config_file ? "" : " --rewrite", is_all ? "" : " --at ",
        is_all ? "" : node->id.text);
    return scope;
}

/* For a cluster in which some nodes would share their append-only file. */
static void findings_advise_snapshots(
    struct finding *finding, const struct model *model, const struct model_node *node)
{
    static const char rules[] = "3600 1 300 100 60 10000";
    bool has_file = !node->figures.lacks_config_file;
    struct findings_config_scope scope = findings_config_scope_of(model, node);
    if (config_loss_would_share_files(model, "save", rules))
        finding_advise(finding, "some nodes would overwrite each other's files, so first follow "
                                "the advice for files-shared");
    else
        finding_advise(finding,
            "don't enable appendonly, because some nodes have the same dir and appendfilename. "
            "Enable snapshots instead%s%s: %s config set save '%s'%s",
            has_file ? "" : ", also in the command that starts ", has_file ? "" : scope.nodes,
            finding_command(model, node).text, rules, scope.options.text);
}

static void findings_find_unsaved(
    const struct finding_row *row, const struct model *model, struct findings *findings)
{
    struct format keys;
    int shares_aof = -1;      /* not known yet */
    const char *caution = ""; /* the advised command changes all nodes */
    for (size_t i = 0; i < model->node_count; i++)
        if (finding_has_figures(model->nodes[i]) && !model_node_is_slotd(model->nodes[i]))
            caution = "first copy any old append-only files of all Redis and Valkey nodes, because "
                      "this command deletes them: ";
    for (int i = 0; i < (int)model->node_count; i++) {
        const struct model_node *node = model->nodes[i];
        bool is_uncertain = node->figures.aof == MODEL_AOF_UNCERTAIN &&
                            setting_saving(&node->settings, false) == MODEL_SAVES_NOTHING;
        bool is_temporary = node->figures.aof == MODEL_AOF_COMPLETE &&
                            node->figures.restarts_without_aof &&
                            setting_saving(&node->settings, false) == MODEL_SAVES_NOTHING;
        bool is_stale = node->figures.aof == MODEL_AOF_OFF && node->figures.restarts_with_aof &&
                        !node->figures.loading && model_node_saving(node) == MODEL_SAVES_RDB;
        if (!finding_has_figures(node) || node->replica || node->slot_count == 0 ||
            node->figures.keys <= 0 ||
            !(is_uncertain || is_stale || is_temporary || recovery_saves_nothing(node)) ||
            (!is_stale && guard_has_standby(model, i)))
            continue;
        if (is_stale) {
            findings_add_stale_aof(row, model, findings, i);
            continue;
        }
        if (is_temporary) {
            findings_add_temporary_aof(row, model, findings, i);
            continue;
        }
        bool is_incomplete = node->figures.aof == MODEL_AOF_INCOMPLETE;
        if (shares_aof < 0)
            shares_aof = config_loss_would_share_files(model, "appendonly", "yes");
        struct finding *finding = finding_add(findings, row, model, i,
            "%s %s lose %s in a restart: %s", finding_node_name(model, i).text,
            is_uncertain ? "may" : "would", format_keys(&keys, node->figures.keys),
            is_uncertain ? "RDB snapshots are disabled, and the append-only file may be incomplete"
            : is_incomplete ? "RDB snapshots are disabled, and the append-only file is incomplete"
                            : "both RDB snapshots and the append-only file are disabled");
        finding->once = true; /* never "resolved": it also ends if the keys are lost */
        struct findings_config_scope scope = findings_config_scope_of(model, node);
        if (is_incomplete || is_uncertain)
            finding_advise(finding, "don't restart it until the first rewrite has succeeded");
        else if (shares_aof)
            findings_advise_snapshots(finding, model, node);
        else if (node->figures.lacks_config_file)
            finding_advise(finding,
                "it has no configuration file, so add --appendonly yes to the command that starts "
                "%s, but don't restart any node yet. Then enable the directive at run time%s%s%s "
                "config set appendonly yes%s",
                scope.nodes, caution[0] != '\0' ? "; " : ": ", caution,
                finding_command(model, node).text, scope.options.text);
        else
            finding_advise(finding,
                "check the command line and the included files of %s: appendonly no in one of them "
                "would override the change after a restart. Then enable the directive%s%s%s "
                "config set appendonly yes%s",
                scope.nodes, caution[0] != '\0' ? "; " : ": ", caution,
                finding_command(model, node).text, scope.options.text);
        if (model_node_is_cache(node))
            finding->severity = FINDING_NOTE;
    }
}

static void findings_find_no_snapshot(
    const struct finding_row *row, const struct model *model, struct findings *findings)
{
    struct format keys;
    for (int i = 0; i < (int)model->node_count; i++) {
        const struct model_node *node = model->nodes[i];
        bool skips_save = strstr(node->settings.values[SETTING_ON_SIGTERM], "nosave") != NULL;
        bool has_none = recovery_awaits_first_save(node);
        bool may_be_empty = skips_save && model_node_saving(node) == MODEL_SAVES_RDB &&
                            node->figures.unsaved_changes >= node->figures.keys;
        if (!finding_has_figures(node) || node->replica || node->slot_count == 0 ||
            node->figures.keys <= 0 || node->figures.loading || !(has_none || may_be_empty) ||
            guard_has_standby(model, i))
            continue;
        struct finding *finding =
            finding_add(findings, row, model, i, "%s could lose %s in a %s: %s",
                finding_node_name(model, i).text, format_keys(&keys, node->figures.keys),
                skips_save ? "restart (shutdown-on-sigterm nosave)" : "crash",
                has_none ? "it has not saved an RDB snapshot since it started empty"
                         : "all of them may have changed since its last RDB snapshot");
        if (skips_save)
            finding->severity = FINDING_WARNING;
        finding->once = true; /* never "resolved": it also ends if the keys are lost */
        finding_advise(
            finding, "wait for its first snapshot; until then, slotctl backup can keep a copy");
    }
}

/* While slots are open or migrating, the move or its repair has yet to take the snapshot. */
static void findings_find_unsaved_moves(
    const struct finding_row *row, const struct model *model, struct findings *findings)
{
    struct format keys;
    struct error refusal;
    for (int i = 0; i < (int)model->node_count && model->open == 0; i++) {
        const struct model_node *node = model->nodes[i];
        if (!finding_has_figures(node) || model_node_is_migrating(node) ||
            !guard_is_move_unsaved(model, i, &node->unsaved_move) || guard_has_standby(model, i))
            continue;
        struct finding *finding = finding_add(findings, row, model, i,
            "%s could lose up to %s in a crash: its last RDB snapshot may predate a slot move",
            finding_node_name(model, i).text,
            format_keys(&keys, MIN(node->unsaved_move.keys, node->figures.keys)));
        finding->once = true; /* never "resolved": it also ends if the keys are lost */
        if (guard_check_extra_save(model, i, &refusal) &&
            guard_check_repair_save(model, i, &refusal))
            finding_set_repair(finding, model, REPAIR_SAVE, MODEL_NOBODY);
        else
            finding_advise(finding, "%s", refusal.text);
    }
}

/* Each node is reported with the first one whose file it shares. */
static void findings_find_shared_files(
    const struct finding_row *row, const struct model *model, struct findings *findings)
{
    for (int i = 0; i < (int)model->node_count; i++) {
        unsigned shared = 0;
        int other = -1;
        while (shared == 0 && ++other < i)
            if (model_node_shares_host(model->nodes[i], model->nodes[other]))
                shared = setting_find_shared_files(
                    &model->nodes[i]->settings, &model->nodes[other]->settings);
        if (shared == 0)
            continue;
        const char *directive =
            setting_name(shared & SETTING_SHARES_RDB ? SETTING_RDB_FILE : SETTING_AOF_FILE);
        finding_advise(
            finding_add(findings, row, model, i,
                "%s and %s have the same IP address, dir and %s, so they may overwrite each "
                "other's data",
                finding_node_name(model, i).text, finding_node_name(model, other).text, directive),
            "copy the existing files and run slotctl backup before you save or restart any of "
            "these nodes. Then give each its own dbfilename and appendfilename. A node will then "
            "start without its keys, so restart them with slotctl rolling. If that refuses, or a "
            "primary has no replica, stop the clients before the backup instead, and restore it "
            "after the restarts");
    }
}

const struct finding_row findings_of_data[] = {
    { "keys-lost", FINDING_PROBLEM, 0, findings_find_lost_keys, "missing keys", FINDING_IN_KEYS },
    { "keys-missing", FINDING_WARNING, 0, findings_find_missing_keys, "missing keys",
        FINDING_AT_NODE },
    { "last-copy", FINDING_PROBLEM, LAST_COPY_MS, findings_find_last_copy, "missing keys",
        FINDING_AT_NODE },
    { "files-shared", FINDING_WARNING, 0, findings_find_shared_files,
        "nothing, until one of these nodes is restarted", FINDING_AT_NODE },
    { "nothing-saved", FINDING_WARNING, 0, findings_find_unsaved,
        "nothing, until this primary is restarted", FINDING_AT_NODE },
    { "no-snapshot", FINDING_NOTE, 0, findings_find_no_snapshot,
        "nothing, unless this primary stops without saving", FINDING_AT_NODE },
    { "move-unsaved", FINDING_WARNING, 0, findings_find_unsaved_moves,
        "nothing, unless this primary stops without saving", FINDING_AT_NODE },
    { "state-damaged", FINDING_WARNING, 0, findings_find_damaged_state,
        "nothing, unless keys were lost", FINDING_IN_KEYS },
    { "state-unreadable", FINDING_WARNING, 0, findings_find_unreadable_state,
        "nothing, unless keys were lost", FINDING_IN_KEYS },
    { "state-unwritable", FINDING_NOTE, 0, findings_find_unwritable_state,
        "nothing, unless keys were lost", FINDING_IN_KEYS },
    { "keys-saved", FINDING_NOTE, 0, findings_find_saved_keys, "possibly missing keys",
        FINDING_AT_NODE },
    { "last-seen", FINDING_NOTE, 0, findings_find_last_seen, "nothing", FINDING_AT_NODE },
    { NULL },
};
