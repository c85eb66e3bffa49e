/* The steps that recover a shard, in their order. recovery_text.c describes what its nodes have. */
#include "console/model/recovery_text.h"

#include "common/heartbeat.h"
#include "common/memory.h"
#include "common/text.h"
#include "console/model/capacity.h"
#include "console/model/format.h"
#include "console/model/majority.h"
#include "console/model/shards.h"
#include "console/model/takeover.h"
#include <ctype.h>
#include <stdlib.h>
#include <string.h>

struct finding_text recovery_advise_lone_node(const struct model *model)
{
    struct finding_text text = { "" };
    const struct model_node *node = model->node_count == 1 ? model->nodes[0] : NULL;
    if (node != NULL && node->figures.keys >= node->slot_count && node->config_epoch == 0 &&
        node->slot_count > 0 && node->slot_count < SLOT_COUNT)
        text_print(text.text, sizeof text.text,
            "if %s was restarted without its nodes.conf, add it to its cluster again: slotctl -h "
            "OTHER replace OLD-ID %s:%u (slotctl -h OTHER check shows the ID). If that ID is gone, "
            "run SAVE on the node, and restore its RDB file into the cluster",
            finding_node_name(model, 0).text, node->address.ip, node->address.port);
    return text;
}

/* Whether the primary of the node's shard is known to have all data of the node, which is down. */
static bool recovery_is_covered(const struct model *model, int index, int primary)
{
    const struct model_node *node = model->nodes[index], *other = model->nodes[primary];
    return primary == index ||
           (node->replica && !node->last_seen.had_surplus && !model_node_is_lost(other) &&
               !model_node_may_lack_writes(other) && recovery_has_followed(node, other));
}

/* Why that primary may lack some of it, as the end of a sentence; NULL: nothing suggests
 * that. */
static const char *recovery_explain_lack(const struct model *model, int index, int primary)
{
    const struct model_node *node = model->nodes[index], *other = model->nodes[primary];
    if (model_node_is_lost(other))
        return "is unreachable, too, and may come back with older data";
    if (!finding_has_figures(other))
        return NULL;
    if (recovery_lacks_most(model, node, other->figures.keys))
        return node->last_seen.slots > other->slot_count
                   ? "has far fewer keys, possibly because slots were moved"
                   : "lacks most of the keys that it had";
    if (capacity_lacks_database(other, node))
        return "lacks a database in which it had keys";
    struct model_last_seen known = recovery_last_known(node);
    if (node->last_seen.had_surplus || recovery_count_rolled_back(&known, other) > 0)
        return "lacks some of the writes that it had";
    int64_t branch = recovery_find_branch(other).offset;
    int64_t beyond = model_shards_offset(model, &node->id) + 1 - branch;
    if (!node->replica && branch > 0 && beyond > 0 && !heartbeat_may_explain(beyond))
        return "took over at a lower replication offset and may lack some of this node's writes";
    if (model_node_has_skipped_writes(other))
        return "has rejected replicated commands";
    if (model_node_has_own_changes(other))
        return "evicted keys or accepted writes from clients while it was a replica";
    if (other->unsynced_by != 0)
        return "may have skipped writes before a rolling restart";
    if (other->has_lost_keys || other->has_pending_loss)
        return "may lack some of the keys that it had";
    if (other->figures.uptime >= 0 &&
        other->figures.uptime * 1000 <= takeover_lost_for(model, node) + RECOVERY_SLACK_MS)
        return "may have been restarted with older data since it failed";
    return NULL;
}

/* A slotd node may replace a primary that lacks its data. */
static const char *recovery_warn_of_takeover(
    const struct model *model, const struct model_node *node)
{
    if (recovery_may_run(model, node, "slotd"))
        return ". If it takes over instead, newer writes to the current primary will be lost, so "
               "run slotctl backup first";
    if (node->figures_at == 0 && node->last_seen.wall == 0)
        return ". If it runs slotd, it may take over instead, and newer writes would be lost, so "
               "run slotctl backup first";
    return "";
}

struct finding_text recovery_advise_return(const struct model *model, int index)
{
    const struct model_node *node = model->nodes[index];
    int primary = node->shard >= 0 ? model->shards[node->shard].primary : MODEL_NOBODY;
    struct finding_text text = {
        "start it again, but copy its files first: they will be overwritten with its primary's "
        "data, and they may contain keys that the primary lacks"
    };
    if (node->contact == MODEL_NO_ANSWER || model_node_responds(node))
        return (struct finding_text){ "it is running, so follow the advice of slotctl check" };
    bool may_have_moved_keys = node->has_sent_uncounted_keys || node->has_sent_lost_keys;
    if (may_have_moved_keys)
        text_print(text.text, sizeof text.text,
            "start it again only after you have copied its files: they may contain the last copy "
            "of keys that were moved to another shard");
    if (primary == MODEL_NOBODY)
        return text;
    if (recovery_is_covered(model, index, primary) ||
        (node->replica && !recovery_may_have_data(model, node)))
        return may_have_moved_keys ? text : (struct finding_text){ "start it again" };
    const char *why = recovery_explain_lack(model, index, primary);
    if (why != NULL)
        text_print(text.text, sizeof text.text,
            "start it again only after you have copied its files: they will be overwritten with "
            "the data of %s, which %s%s",
            finding_node_name(model, primary).text, why, recovery_warn_of_takeover(model, node));
    return text;
}

const char recovery_rescue_steps[] =
    "block its connections to the other nodes before it resumes, and run SAVE on it";

bool recovery_may_hang_with_keys(const struct model *model, int index)
{
    const struct model_node *node = model->nodes[index];
    int primary = node->shard >= 0 ? model->shards[node->shard].primary : MODEL_NOBODY;
    return recovery_may_be_running(node) &&
           (primary == MODEL_NOBODY || !recovery_is_covered(model, index, primary));
}

struct finding_text recovery_warn_of_hang(const struct model *model, int index)
{
    struct finding_text text = { "" };
    if (model->nodes[index]->contact == MODEL_NO_CONNECTION &&
        recovery_may_hang_with_keys(model, index))
        text_print(text.text, sizeof text.text,
            "don't kill it if it only hangs or is cut off: to save keys that are only in its "
            "memory, %s. If it has stopped: ",
            recovery_rescue_steps);
    return text;
}

bool recovery_check_hanging_node(const struct model *model, int index, struct error *error)
{
    const struct model_node *node = model->nodes[index];
    int primary = node->shard >= 0 ? model->shards[node->shard].primary : MODEL_NOBODY;
    if (!recovery_may_hang_with_keys(model, index))
        return true;
    const char *why = primary != MODEL_NOBODY ? recovery_explain_lack(model, index, primary) : NULL;
    /* Redis 7.0 doesn't report the shard of a former primary, so it may be any. */
    for (int i = 0; i < (int)model->node_count && primary == MODEL_NOBODY; i++) {
        const struct model_node *other = model->nodes[i];
        if (other->slot_count > 0 && (other->has_lost_keys || other->has_pending_loss)) {
            primary = i;
            why = "may have lost keys";
        }
    }
    return why == NULL ||
           error_set(error,
               "%s may only be hanging, and may have the last copy of some keys, because %s %s. To "
               "save them, copy its files, %s. Add --accept-loss once you have the copies, or if "
               "its host is gone",
               finding_node_name(model, index).text, finding_node_name(model, primary).text, why,
               recovery_rescue_steps);
}

void recovery_advise_on_hang(struct finding *finding, const struct model *model, int index)
{
    const struct model_node *node = model->nodes[index];
    int primary = node->shard >= 0 ? model->shards[node->shard].primary : MODEL_NOBODY;
    if (primary == MODEL_NOBODY && (node->replica || node->figures_at == 0)) {
        finding_advise(finding,
            "%sfirst copy its files, because its data may be replaced when it resumes. "
            "To save keys that are only in its memory, %s. Then check its process: %s",
            node->replica ? "" : "if it was a primary, ", recovery_rescue_steps,
            finding_stuck_reasons);
        return;
    }
    if (primary == MODEL_NOBODY || recovery_is_covered(model, index, primary)) {
        finding_advise(finding, "check its process: %s", finding_stuck_reasons);
        return;
    }
    bool is_awaited = recovery_find_stalled_replica(model, primary) == index;
    bool has_known_version = node->figures_at != 0 || node->last_seen.wall != 0;
    if (is_awaited && has_known_version) {
        finding_advise(finding,
            "resume it now, and don't kill it: it may have the only copy of the shard's "
            "keys, and can still take over from %s, which has none. Check its process: %s",
            finding_node_name(model, primary).text, finding_stuck_reasons);
        return;
    }
    const char *why = recovery_explain_lack(model, index, primary);
    finding_advise(finding,
        "%sfirst copy its files: when it resumes, its data will be replaced with that of %s%s%s%s. "
        "To save keys that are only in its memory, %s. Then check its process: %s",
        is_awaited ? "if it runs slotd, resume it now so that it can take over. Otherwise, " : "",
        finding_node_name(model, primary).text, why != NULL ? ", which " : "",
        why != NULL ? why : "", why != NULL ? recovery_warn_of_takeover(model, node) : "",
        recovery_rescue_steps, finding_stuck_reasons);
}

/* Continues "no other node is known to have its keys". Empty: there is no exception. */
static struct finding_text recovery_describe_leftovers(
    const struct model *model, int primary, const struct recovery *recovery)
{
    struct finding_text text = { "" };
    if (recovery->other_count > 0)
        return (struct finding_text){ ", except perhaps for these copies" };
    for (int i = 0; i < (int)model->node_count && text.text[0] == '\0'; i++)
        if (i != primary &&
            slot_set_overlaps(&model->nodes[i]->leftovers, &model->nodes[primary]->slots))
            text_print(text.text, sizeof text.text,
                ", except for copies of some slots that may be outdated, such as on %s",
                finding_node_name(model, i).text);
        else if (i != primary &&
                 (model->nodes[i]->hidden_keys > 0 ||
                     model_node_count_strays(model->nodes[i], &model->nodes[primary]->slots) > 0))
            text_print(text.text, sizeof text.text,
                ", except perhaps for %s, which has keys in slots that it doesn't own. Don't "
                "restart that node or discard those keys until you have run slotctl check again",
                finding_node_name(model, i).text);
    return text;
}

/* No replica that answers has the data. If the primary saves nothing, it comes back empty, and its
 * replicas would copy that. */
static void recovery_advise_start(const struct model *model, int primary,
    const struct recovery *recovery, char *text, size_t size)
{
    int lost[MODEL_REPLICAS_MAX];
    struct finding_text name = finding_node_name(model, primary),
                        replicas = recovery_name_nodes(
                            model, lost, recovery_list_lost(model, primary, lost)),
                        start = recovery_describe_start(model, primary), copy = { "" };
    if (recovery->replica != MODEL_NOBODY)
        text_print(copy.text, sizeof copy.text, " (%s)",
            recovery_describe_copy(model, primary, recovery).text);
    if (recovery->lost_replica == MODEL_NOBODY && recovery->disk == RECOVERY_DISK_EMPTY)
        text_print(text, size,
            "start %s again to serve these slots. Its keys are lost, unless SHUTDOWN SAVE has "
            "written an RDB file: automatic saving is disabled, and no other node is known to have "
            "them%s%s",
            name.text, copy.text, recovery_describe_leftovers(model, primary, recovery).text);
    else if (recovery->lost_replica == MODEL_NOBODY)
        text_print(text, size, "%s: no other node is known to have its keys%s%s", start.text,
            copy.text, recovery_describe_leftovers(model, primary, recovery).text);
    else if (recovery->disk == RECOVERY_DISK_EMPTY)
        text_print(text, size,
            "%s and let it take over before you start %s, which saves nothing to disk and would "
            "come back empty",
            recovery_describe_start(model, recovery->lost_replica).text, name.text);
    else if (model_node_responds(model->nodes[recovery->lost_replica]) &&
             recovery->disk != RECOVERY_DISK_FULL)
        text_print(text, size, "%s. After that, run slotctl check again, before you start %s",
            recovery_describe_start(model, recovery->lost_replica).text, name.text);
    else if (recovery->disk != RECOVERY_DISK_FULL)
        text_print(text, size,
            "find out whether %s or %s has the newest data on disk; slotctl can't tell. Start that "
            "node first, and if it is a replica, let it take over: otherwise the data of %s "
            "replaces its own",
            name.text, replicas.text, name.text);
    else
        text_print(text, size,
            "%s; if that is impossible, start its replica %s, which may lack the last writes",
            start.text, replicas.text);
}

/* Why the replica should take over before the primary is started again. */
static struct finding_text recovery_reason(
    const struct model_node *primary, const struct recovery *recovery)
{
    const struct model_figures *figures = &primary->figures;
    struct finding_text text;
    struct format age, changes;
    if (recovery->disk == RECOVERY_DISK_EMPTY && figures->loaded_keys <= 0)
        return (struct finding_text){ "saves nothing to disk, so it would come back empty" };
    if (recovery_disk_of(primary) == RECOVERY_DISK_EMPTY)
        return (struct finding_text){
            "has automatic saving disabled, so it would come back empty or with its last RDB file"
        };
    if (recovery->disk == RECOVERY_DISK_UNKNOWN || recovery->has_saved_more)
        return (struct finding_text){ "may come back without its data" };
    if (figures->saved_at <= 0 || figures->clock_us <= 0 || figures->unsaved_changes < 0)
        return (struct finding_text){ "has only its last RDB file" };
    text_print(text.text, sizeof text.text,
        "has only its last RDB file, which is missing the last %s (changes: %s) unless it was "
        "saved at shutdown",
        format_duration(&age, figures->clock_us / 1000 - figures->saved_at * 1000),
        format_count(&changes, figures->unsaved_changes));
    return text;
}

/* The condition under which the primary's RDB file has all that the replica has. */
static struct finding_text recovery_describe_newer_file(
    const struct model *model, int primary, const struct recovery *recovery)
{
    const struct model_figures *own = &model->nodes[recovery->replica]->figures;
    struct finding_text text;
    struct format time, keys;
    if (recovery->has_saved_more)
        text_print(text.text, sizeof text.text,
            "still has its RDB file, which held %s and all its writes when it was last seen "
            "(slotd-check-rdb and redis-check-rdb count the keys)",
            format_keys(&keys, recovery_last_known(model->nodes[primary]).keys));
    else if (recovery->is_lagging)
        text_print(text.text, sizeof text.text,
            "has an RDB file with a repl-id that begins with %.8s, and a repl-offset of at least "
            "%lld (slotd-check-rdb and redis-check-rdb show both)",
            own->replid, (long long)own->offset);
    else if (recovery->is_disconnected_early)
        text_print(text.text, sizeof text.text,
            "began its last successful save after %s (this host's time), and its last start was "
            "more than repl-timeout (60 s by default) before that time",
            format_day_clock(
                &time, model->merged_wall - own->link_down_for * 1000, model->merged_wall));
    else
        text_print(text.text, sizeof text.text,
            "began its last successful save after %s had %s (see their logs)",
            finding_node_name(model, recovery->replica).text,
            recovery_has_only_snapshot(model->nodes[recovery->replica])
                ? "last saved or received an RDB file before going down, and "
                  "hasn't been restarted since the two were last in sync"
                : "stopped or lost its connection, and wasn't restarted in between");
    return text;
}

/* Appends the exceptions to a takeover, and what to verify before it. */
static size_t recovery_advise_before_takeover(const struct model *model, int primary,
    const struct recovery *recovery, char *text, size_t len, size_t size)
{
    struct finding_text name = finding_node_name(model, primary),
                        replica = finding_node_name(model, recovery->replica);
    /* With a full copy, the takeover is safe whether or not the file is complete. */
    if (recovery->disk == RECOVERY_DISK_UNKNOWN &&
        (model->nodes[primary]->figures.aof != MODEL_AOF_UNCERTAIN ||
            recovery->copy != RECOVERY_FULL_COPY))
        len += text_print(text + len, size - len,
            "if %s was writing an append-only file when it stopped (that file and its nodes.conf "
            "must still exist, and its log must show no write errors; if that file was enabled "
            "with CONFIG SET, it must also show a finished "
            "rewrite), start %s again with appendonly yes. Otherwise, ",
            name.text, name.text);
    if (recovery->file_may_be_newer)
        len += text_print(text + len, size - len,
            "if %s %s, start it again%s: its RDB file has writes that %s lacks. Otherwise, ",
            name.text, recovery_describe_newer_file(model, primary, recovery).text,
            recovery->disk == RECOVERY_DISK_UNKNOWN ||
                    model->nodes[primary]->figures.aof > MODEL_AOF_OFF
                ? " with appendonly no"
                : "",
            replica.text);
    int rival = majority_find_cut_off_replica(model, primary);
    if (rival != MODEL_NOBODY)
        len += text_print(text + len, size - len,
            "make sure that the unreachable primaries haven't elected %s, or all writes to it will "
            "be lost. Then ",
            finding_node_name(model, rival).text);
    if (!recovery->has_ended)
        len += text_print(text + len, size - len,
            "make sure that %s isn't running, which slotctl can't verify from here, and ",
            name.text);
    return len;
}

/* The replica has data, and the primary may come back with less. `text` has the backups to make.
 * Whoever reads only the first sentence must not start the primary. */
static void recovery_advise_takeover(const struct model *model, int primary,
    const struct recovery *recovery, const char *command, char *text, size_t size)
{
    struct finding_text name = finding_node_name(model, primary),
                        replica = finding_node_name(model, recovery->replica),
                        copy = recovery_describe_copy(model, primary, recovery),
                        reason = recovery_reason(model->nodes[primary], recovery);
    if (recovery_advise_before_takeover(model, primary, recovery, text, strlen(text), size) == 0) {
        text_print(text, size, "let %s take over before you start %s again: %s, and %s %s: %s",
            replica.text, name.text, copy.text, name.text, reason.text, command);
        return;
    }
    char *steps = memory_copy_text(text);
    text_print(text, size,
        "don't start %s yet: %s, and %s %s. %c%slet %s take over before you start %s again: %s",
        name.text, copy.text, name.text, reason.text, toupper((unsigned char)steps[0]), steps + 1,
        replica.text, name.text, command);
    free(steps);
}

/* A sentence for a shard in which several replicas may be running without answering; or "". */
static const char *recovery_advise_on_race(const struct model *model, int primary)
{
    int lost[MODEL_REPLICAS_MAX];
    unsigned count = recovery_list_lost(model, primary, lost), running = 0;
    for (unsigned r = 0; r < count; r++)
        running += recovery_may_be_running(model->nodes[lost[r]]);
    return running > 1
               ? "Several replicas are unresponsive, and an outdated one could be elected when "
                 "they return. If they are still running, first block their connections to the "
                 "other nodes. Then resume them, run SAVE on each, and copy the RDB files"
               : "";
}

/* A replica that continues may be elected, however old its data is. */
void recovery_advise_on_stuck(struct finding *finding, const struct model *model, int primary,
    int stuck, const struct recovery *recovery)
{
    const char *race = stuck != primary ? recovery_advise_on_race(model, primary) : "";
    struct finding_text aof = { "" };
    struct recovery_backup backup = { "" };
    if (stuck != primary)
        backup = recovery_backup_describe_all(model, primary, recovery);
    if (stuck != primary && recovery->disk == RECOVERY_DISK_UNKNOWN)
        text_print(aof.text, sizeof aof.text,
            "if %s was writing a complete append-only file, start it again with appendonly yes. "
            "Otherwise, ",
            finding_node_name(model, primary).text);
    finding_advise(finding,
        "%s%s%scheck the process of %s: %s. Don't kill it: the newest keys may exist only in its "
        "memory%s%s",
        backup.text, backup.text[0] != '\0' ? ". Then " : "", aof.text,
        finding_node_name(model, stuck).text, finding_stuck_reasons, race[0] != '\0' ? ". " : "",
        race);
}

/* Restarting such a node would destroy what it has. Empty: there is none. */
static struct recovery_backup recovery_advise_on_unreachable(
    const struct model *model, int primary, const struct recovery *recovery)
{
    struct recovery_backup text = { "" };
    int nodes[RECOVERY_OTHERS_MAX + 1];
    unsigned count = 0;
    if (recovery_must_not_kill(model->nodes[primary], recovery))
        nodes[count++] = primary;
    for (unsigned h = 0; h < recovery->other_count; h++)
        if (recovery->others[h].place == RECOVERY_ON_DISK &&
            recovery_may_be_running(model->nodes[recovery->others[h].node]))
            nodes[count++] = recovery->others[h].node;
    if (count == 0)
        return text;
    size_t len = text_print(text.text, sizeof text.text,
        "don't kill %.200s if it only hangs or is cut off: keys may exist only in its memory. ",
        recovery_name_nodes(model, nodes, count).text);
    if (recovery->disk == RECOVERY_DISK_FULL && model_node_is_lost(model->nodes[primary])) {
        text_print(text.text + len, sizeof text.text - len,
            "But don't let it rejoin before the slots are served, because it can be elected with "
            "older data. First ");
        return text;
    }
    if (count > 1 && nodes[0] == primary)
        len += text_print(text.text + len, sizeof text.text - len,
            "Bring the primary %s back first, and take a backup of it before any of its replicas "
            "returns. ",
            finding_node_name(model, primary).text);
    if (nodes[count - 1] != primary && recovery->copy != RECOVERY_NO_COPY &&
        model->nodes[recovery->replica]->figures.keys != 0)
        len += text_print(text.text + len, sizeof text.text - len,
            "A replica can be elected with older data when it returns, so first run SAVE on %s "
            "(%s%s) and copy its RDB file. ",
            finding_node_name(model, recovery->replica).text,
            format_keys(&(struct format){ "" }, model->nodes[recovery->replica]->figures.keys),
            recovery_backup_warn_of_save(model, recovery->replica));
    const char *race = recovery_advise_on_race(model, primary);
    text_print(text.text + len, sizeof text.text - len, "%s%s repeat slotctl check. Otherwise, ",
        race[0] != '\0' ? race : "If you can, get the unreachable node to answer again",
        race[0] != '\0' ? ". After that," : ", and");
    return text;
}

struct recovery_backup recovery_advise_on_siblings(
    const struct model *model, int primary, int replica)
{
    struct recovery recovery = recovery_find(model, primary, replica);
    struct recovery_backup steps = { "" }, backup = recovery_backup_describe(
                                               model, recovery.others, recovery.other_count);
    if (backup.text[0] != '\0')
        text_print(steps.text, sizeof steps.text, "%s%s. Then, ",
            recovery_advise_on_unreachable(model, primary, &recovery).text, backup.text);
    return steps;
}

/* A node that the advice depends on, and that is still starting; or MODEL_NOBODY. */
static int recovery_find_loading(const struct model *model, const struct recovery *recovery)
{
    for (unsigned h = 0; h < recovery->other_count; h++) {
        const struct model_node *node = model->nodes[recovery->others[h].node];
        if (model_node_is_loading(node) && !recovery->others[h].has_moved)
            return recovery->others[h].node;
    }
    return MODEL_NOBODY;
}

/* The backups of the primary's other replicas, which follow whichever node wins. */
static struct recovery_backup recovery_describe_other_replicas(
    const struct model *model, int primary, int loading)
{
    struct recovery_holder holders[MODEL_REPLICAS_MAX];
    int replicas[MODEL_REPLICAS_MAX], shard = model->nodes[primary]->shard;
    unsigned count = shard >= 0 ? model_shard_replicas(model, shard, replicas) : 0, found = 0;
    for (unsigned r = 0; r < count; r++) {
        const struct model_node *node = model->nodes[replicas[r]];
        bool is_running = model_node_responds(node);
        bool may_have_keys =
            is_running ? node->figures.keys != 0 || node->figures_at == 0 || node->figures.loading
                       : recovery_may_have_data(model, node);
        if (replicas[r] != loading && may_have_keys)
            holders[found++] = (struct recovery_holder){ replicas[r],
                is_running ? RECOVERY_IN_MEMORY : RECOVERY_ON_DISK };
    }
    return recovery_backup_describe(model, holders, found);
}

/* Either node may have more: the replica may be loading its own files, or a snapshot that lacks the
 * primary's last writes. */
void recovery_advise_during_load(
    const struct model *model, int primary, int replica, char *text, size_t size)
{
    struct finding_text lost = finding_node_name(model, primary),
                        loading = finding_node_name(model, replica);
    struct recovery_backup others = recovery_describe_other_replicas(model, primary, replica);
    size_t len =
        others.text[0] != '\0' ? text_print(text, size, "first %s. Then ", others.text) : 0;
    if (recovery_may_be_running(model->nodes[primary]))
        len += text_print(text + len, size - len,
            "don't kill %s if it only hangs or is cut off: keys may exist only in its memory. Get "
            "it to answer before %s has loaded its data and is elected; CONFIG SET "
            "cluster-replica-no-failover yes on that node gives you more time. If %s has stopped, ",
            lost.text, loading.text, lost.text);
    if (recovery_disk_of(model->nodes[primary]) != RECOVERY_DISK_EMPTY)
        len += text_print(text + len, size - len,
            "copy the files of %s: they may have writes that %s lacks, and that node can be "
            "elected once it has loaded its data. If %s was writing a complete append-only file, "
            "copy the files of %s, too, and start %s now with appendonly yes. Otherwise, ",
            lost.text, loading.text, lost.text, loading.text, lost.text);
    text_print(text + len, size - len,
        "%s: it may have the last copy of the keys. Don't restart %s or %s until then",
        recovery_advise_on_loading(model, replica).text, loading.text, lost.text);
}

void recovery_advise(const struct model *model, int primary, const struct recovery *recovery,
    const char *command, char *text, size_t size)
{
    int loading = recovery_find_loading(model, recovery);
    if (loading != MODEL_NOBODY) {
        recovery_advise_during_load(model, primary, loading, text, size);
        return;
    }
    struct recovery_backup backup = recovery_backup_describe_all(model, primary, recovery);
    size_t len =
        text_print(text, size, "%s", recovery_advise_on_unreachable(model, primary, recovery).text);
    text += len; /* not killing a node is more urgent than not starting one */
    size -= len;
    len = 0;
    if (recovery->drops_keys && recovery->copy != RECOVERY_NO_COPY)
        len += text_print(text + len, size - len, "%s. Then ",
            capacity_advise_on_promotion(model, recovery->replica).text);
    if (backup.text[0] != '\0')
        len += text_print(text + len, size - len, "%s. Then ", backup.text);
    if (recovery->strays > 0)
        len += text_print(
            text + len, size - len, "%s. Then ", recovery_describe_strays(model, recovery).text);
    if (recovery->copy == RECOVERY_NO_COPY)
        recovery_advise_start(model, primary, recovery, text + len, size - len);
    else if (recovery->lost_has_more && recovery->disk != RECOVERY_DISK_FULL &&
             (recovery->copy != RECOVERY_FULL_COPY ||
                 model->nodes[recovery->replica]->figures.keys == 0 ||
                 model->nodes[recovery->lost_replica]->last_seen.is_split))
        text_print(text + len, size - len,
            "%s: this replica may have more keys than %s. After that, run slotctl check again",
            recovery_describe_start(model, recovery->lost_replica).text,
            finding_node_name(model, recovery->replica).text);
    else if (recovery->takes_over)
        recovery_advise_takeover(model, primary, recovery, command, text, size);
    else
        text_print(text + len, size - len,
            "%s. If that is impossible, let its replica take over, which may lack the last writes "
            "(%s): %s",
            recovery_describe_start(model, primary).text,
            recovery_describe_copy(model, primary, recovery).text, command);
}

struct finding_text recovery_advise_on_unkillable(const struct model *model, int index)
{
    struct finding_text text;
    size_t len = text_print(text.text, sizeof text.text,
        "only SHUTDOWN NOSAVE stops it, but the node then loses all data that it hasn't saved");
    if (index == MODEL_NOBODY || model->nodes[index]->replica)
        return text;
    struct recovery recovery = recovery_find(model, index, MODEL_NOBODY);
    if (recovery.copy == RECOVERY_FULL_COPY)
        text_print(text.text + len, sizeof text.text - len,
            ". After a restart, its replicas could lose that data, too. So first promote a "
            "replica, which loses only the writes that it hasn't received: slotctl failover %s "
            "--force",
            finding_node_name(model, recovery.replica).text);
    else /* too little is known about a busy node to choose between a restart and a takeover */
        text_print(text.text + len, sizeof text.text - len,
            ". No replica is known to have all its data, and a restart can empty the replicas. So "
            "first copy the files of all nodes of the shard. Then run SAVE on every replica that "
            "has keys, and copy the new files, too. Run slotctl check before you start the node "
            "again");
    return text;
}
