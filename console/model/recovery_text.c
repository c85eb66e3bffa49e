#include "console/model/recovery_text.h"

#include "common/memory.h"
#include "common/text.h"
#include "console/model/capacity.h"
#include "console/model/clocks.h"
#include "console/model/format.h"
#include "console/model/majority.h"
#include "console/model/recovery_backup.h"
#include "console/model/replica_json.h"
#include "console/model/takeover.h"
#include <ctype.h>
#include <stdlib.h>
#include <string.h>

struct finding_text recovery_describe_last_copy(const struct model *model, int replica)
{
    int primary = model_find_id(model, &model->nodes[replica]->primary);
    struct finding_text text;
    struct format own, its;
    int64_t keys = model->nodes[replica]->figures.keys,
            others = model->nodes[primary]->figures.keys;
    const char *loss = recovery_is_restart_certain(model->nodes[primary], model->nodes[replica])
                           ? "has lost writes in a restart, although it now has"
                           : "may have lost writes in a restart, although it now has";
    text_print(text.text, sizeof text.text, "replica %s has %s, but its primary %s %s %s",
        finding_node_name(model, replica).text, format_keys(&own, keys),
        finding_node_name(model, primary).text, others < keys ? "has only" : loss,
        format_count(&its, others));
    return text;
}

struct finding_text recovery_advise_on_loading(const struct model *model, int replica)
{
    struct finding_text text, name = finding_node_name(model, replica);
    if (model_node_is_slotd(model->nodes[replica]))
        text_print(text.text, sizeof text.text,
            "wait until %s has loaded its data, and run slotctl check again", name.text);
    else
        text_print(text.text, sizeof text.text,
            "copy the files of %s now, because its next synchronization replaces them; slotctl "
            "restore FILE --missing can later add missing keys. When it has loaded its data, run "
            "slotctl check again",
            name.text);
    return text;
}

bool recovery_fail_loading(const struct model *model, int replica, struct error *error)
{
    return error_set(error,
        "replica %s is still loading its data, and may have keys that the rest of its shard lacks: "
        "%s",
        finding_node_name(model, replica).text, recovery_advise_on_loading(model, replica).text);
}

struct finding_text recovery_describe_surplus(const struct model *model, int replica)
{
    const struct model_node *node = model->nodes[replica];
    struct finding_text text,
        name = finding_node_name(model, replica),
        primary = finding_node_name(model, model_find_id(model, &node->primary));
    struct format keys;
    int64_t count = model_surplus_keys(model, node), missing = model_missing_keys(model, node);
    if (model_misplaced_keys(model, node) > 0)
        text_print(text.text, sizeof text.text,
            "replica %s and its primary %s differ by at least %s, probably because one of them has "
            "applied writes to the wrong database",
            name.text, primary.text, format_keys(&keys, count));
    else if (count > 0)
        text_print(text.text, sizeof text.text, "replica %s has %s more than its primary %s",
            name.text, format_keys(&keys, count), primary.text);
    else if (!model_keeps_skipped_writes(model, node))
        text_print(text.text, sizeof text.text,
            "replica %s had keys that its primary %s lacked when they were last compared",
            name.text, primary.text);
    else if (missing > 0)
        text_print(text.text, sizeof text.text,
            "replica %s lacks %s of its primary %s, but may have writes that %s rejected when it "
            "was a replica",
            name.text, format_keys(&keys, missing), primary.text, primary.text);
    else
        text_print(text.text, sizeof text.text,
            "replica %s may have writes that its primary %s rejected when it was a replica",
            name.text, primary.text);
    return text;
}

static const char *recovery_skipped_cause(const struct model_node *replica)
{
    return model_node_has_skipped_writes(replica)
               ? "has rejected a replicated command"
               : "was part of a rolling restart that ended before its full sync";
}

struct finding_text recovery_describe_skipped(const struct model *model, int replica)
{
    struct finding_text text;
    text_print(text.text, sizeof text.text, "replica %s %s, so it may lack writes",
        finding_node_name(model, replica).text, recovery_skipped_cause(model->nodes[replica]));
    return text;
}

struct finding_text recovery_advise_on_skipped(const struct model_node *replica)
{
    struct finding_text text = {
        "a restart doesn't bring back what it has skipped, so use slotctl replace with an empty "
        "node that runs the same server as its primary. If its log shows that the command was "
        "harmless, or it has had a full sync since, run CONFIG RESETSTAT on it instead"
    };
    if (!model_node_has_skipped_writes(replica))
        text_print(text.text, sizeof text.text,
            "continue with slotctl resume %u, or add --forget to that command if the replica has "
            "had a full sync since",
            replica->unsynced_by);
    return text;
}

struct finding_text recovery_describe_strays(
    const struct model *model, const struct recovery *recovery)
{
    struct finding_text text;
    struct format keys;
    bool is_known = recovery->strays != RECOVERY_STRAYS_UNKNOWN;
    text_print(text.text, sizeof text.text,
        "run SAVE on %s, and copy its RDB file for slotctl restore --missing (which also restores "
        "keys deleted later): Valkey %s %s in the slots of other shards",
        finding_node_name(model, recovery->replica).text, is_known ? "would delete" : "may delete",
        is_known ? format_keys(&keys, recovery->strays) : "uncounted keys");
    return text;
}

struct finding_text recovery_describe_copy(
    const struct model *model, int primary, const struct recovery *recovery)
{
    const struct model_node *node = model->nodes[primary],
                            *replica = model->nodes[recovery->replica];
    struct finding_text text, name = finding_node_name(model, recovery->replica);
    struct format own, all, age;
    if (model_find_former_primary(model, replica) != MODEL_NOBODY)
        text_print(text.text, sizeof text.text,
            replica->figures.link_up
                ? "%s has the keys of another shard, because it has synchronized with the node "
                  "that now has its primary's address"
                : "%s still has the keys of another shard, because it has not synchronized yet",
            name.text);
    else if (model_has_other_data(model, replica))
        text_print(text.text, sizeof text.text,
            "%s has %s, but nearly all are in the slots of other shards, so it may not have "
            "synchronized yet",
            name.text, format_keys(&all, replica->figures.keys));
    else if (replica->figures_at == 0)
        text_print(
            text.text, sizeof text.text, "%s doesn't report how many keys it has", name.text);
    else if (node->figures_at != 0 && node->figures.keys >= replica->figures.keys)
        text_print(text.text, sizeof text.text, "%s has %s of %s", name.text,
            format_count(&own, replica->figures.keys), format_keys(&all, node->figures.keys));
    else if (node->figures_at == 0 && node->last_seen.slots > 0 &&
             (node->last_seen.keys > replica->figures.keys ||
                 (node->last_seen.keys == replica->figures.keys &&
                     recovery->copy == RECOVERY_FULL_COPY)))
        text_print(text.text, sizeof text.text, "%s has %s of the %s seen %s ago", name.text,
            format_count(&own, replica->figures.keys), format_keys(&all, node->last_seen.keys),
            format_duration(&age, model_last_seen_age(model, node)));
    else
        text_print(text.text, sizeof text.text, "%s has %s", name.text,
            format_keys(&all, replica->figures.keys));
    size_t len = strlen(text.text);
    if (recovery->is_disconnected_early)
        len += text_print(text.text + len, sizeof text.text - len,
            ", but has been disconnected for %s",
            format_duration(&age, replica->figures.link_down_for * 1000));
    else if (recovery->copy == RECOVERY_OLD_COPY && replica->figures_at != 0 &&
             !replica->figures.link_up && replica->figures.link_down_for < 0)
        len += text_print(text.text + len, sizeof text.text - len,
            ", but has not been connected since its start or its last change of primary");
    if (model_node_may_lack_writes(replica))
        len += text_print(text.text + len, sizeof text.text - len,
            " (it %s, so some values may be outdated)", recovery_skipped_cause(replica));
    if (recovery->diverged != NULL)
        len += text_print(text.text + len, sizeof text.text - len,
            ", while replica %s has %s from another replication history",
            finding_node_name(model, model_find_id(model, &recovery->diverged->id)).text,
            format_keys(&all, recovery->diverged->figures.keys));
    int unread = recovery_find_unread_replica(model, recovery);
    if (unread != MODEL_NOBODY)
        len += text_print(text.text + len, sizeof text.text - len,
            ", but replica %s may have more: first find out why slotctl can't read its INFO",
            finding_node_name(model, unread).text);
    if (recovery->copy != RECOVERY_FULL_COPY && !model_node_reads(replica, node))
        text_print(text.text + len, sizeof text.text - len,
            ", and its %s may be unable to read data from %s", replica->figures.version,
            node->figures.version);
    return text;
}

/* "7004 or 7005". */
static struct finding_text recovery_name_nodes(
    const struct model *model, const int *nodes, unsigned count)
{
    enum { NAMED_MAX = 3 };
    struct finding_text text = { "" };
    size_t len = 0;
    for (unsigned i = 0; i < count && i <= NAMED_MAX; i++)
        len += text_print(text.text + len, sizeof text.text - len, "%s%s",
            i == 0                           ? ""
            : i + 1 < count && i < NAMED_MAX ? ", "
                                             : " or ",
            i == NAMED_MAX && i + 1 < count ? "another node of the shard"
                                            : finding_node_name(model, nodes[i]).text);
    return text;
}

struct finding_text recovery_describe_loss(
    const struct model *model, int primary, const struct recovery *recovery)
{
    static const char *const losses[] = {
        [RECOVERY_NO_COPY] = "the keys of %s would be lost",
        [RECOVERY_OLD_COPY] = "more recent writes to %s would be lost",
        [RECOVERY_FULL_COPY] = "only the most recent writes to %s could be lost",
    };
    struct finding_text text, copy = recovery_describe_copy(model, primary, recovery),
                              name = finding_node_name(model, primary);
    char loss[240];
    text_print(loss, sizeof loss,
        recovery->undoes_writes
            ? "all writes that %s has accepted since the replica was last connected would be lost"
        : recovery->copy != RECOVERY_NO_COPY && recovery->diverged != NULL
            ? "any data that exists only on that replica or on %s would be lost"
            : losses[recovery->copy],
        name.text);
    if (recovery->copy == RECOVERY_FULL_COPY && recovery->lost_has_more &&
        !recovery->undoes_writes && recovery->diverged == NULL)
        text_print(loss, sizeof loss, "any data that exists only on %s or on %s would be lost",
            finding_node_name(model, recovery->lost_replica).text, name.text);
    struct format keys;
    if (recovery->undoes_writes && finding_has_figures(model->nodes[primary]))
        text_print(loss + strlen(loss), sizeof loss - strlen(loss), " (%s has %s)", name.text,
            format_keys(&keys, model->nodes[primary]->figures.keys));
    int rival = majority_find_cut_off_replica(model, primary);
    if (rival != MODEL_NOBODY && recovery->copy == RECOVERY_FULL_COPY && !recovery->undoes_writes)
        text_print(loss, sizeof loss,
            "the most recent writes to %s would be lost, and if %s has been elected, so would all "
            "writes to it",
            name.text, finding_node_name(model, rival).text);
    bool evicts = !recovery->is_harmless && capacity_to_evict(model->nodes[recovery->replica]) > 0;
    text_print(text.text, sizeof text.text, "%s; %s%s%s%s", copy.text,
        recovery->strays > 0 ? "apart from keys of other shards, " : "",
        evicts ? "apart from evictions, " : "",
        clocks_expire_early(model, recovery->replica) ? "apart from keys that expire too early, "
                                                      : "",
        recovery->is_harmless ? "no other node has more" : loss);
    size_t len = strlen(text.text);
    enum replica_json json = replica_json_of(model, model->nodes[recovery->replica]);
    if (json != REPLICA_JSON_SAME)
        len += text_print(text.text + len, sizeof text.text - len, "; %s",
            json == REPLICA_JSON_LACKS ? "any JSON documents may be lost too"
                                       : "JSON documents may be lost or differ");
    int others[RECOVERY_OTHERS_MAX];
    unsigned count = 0;
    int64_t last = 0;
    for (unsigned h = 0; h < recovery->other_count; h++) {
        const struct recovery_holder *holder = &recovery->others[h];
        if (holder->node == recovery->replica || (count > 0 && others[count - 1] == holder->node))
            continue;
        others[count++] = holder->node;
        last = count == 1 && holder->place != RECOVERY_SET_ASIDE
                   ? recovery_last_known(model->nodes[holder->node]).keys
                   : 0;
    }
    if (count > 0)
        text_print(text.text + len, sizeof text.text - len,
            " (%s%s%s%s may have other keys: see slotctl check first)",
            recovery_name_nodes(model, others, count).text, last > 0 ? ", last seen with " : "",
            last > 0 ? format_keys(&keys, last) : "", last > 0 ? "," : "");
    return text;
}

/* Whether a start may delete keys that the node's files have in the slots of others. They can't be
 * counted while it is down. */
static bool recovery_start_deletes_strays(const struct model *model, const struct model_node *node)
{
    return !node->replica && recovery_disk_of(node) != RECOVERY_DISK_EMPTY &&
           recovery_may_run(model, node, "valkey");
}

/* CONFIG SET may have enabled the append-only file after the node started, in
 * which case it is loaded only if the configuration file is changed as well. The existence of such
 * a file proves nothing: one from before it was disabled stays on the disk, and would replace newer
 * data. The same goes for a file that is enabled but incomplete: the RDB file would be ignored. But
 * its rewrite may have finished since the last poll, so the files are copied first. */
struct finding_text recovery_describe_start(const struct model *model, int node)
{
    struct finding_text text;
    enum recovery_disk disk = recovery_disk_of(model->nodes[node]);
    enum model_aof aof = model->nodes[node]->figures.aof;
    bool is_snapshot = disk == RECOVERY_DISK_OLD && aof == MODEL_AOF_OFF;
    bool is_copied = disk == RECOVERY_DISK_UNKNOWN ||
                     (disk != RECOVERY_DISK_FULL && aof == MODEL_AOF_INCOMPLETE) || is_snapshot;
    if (model_node_is_lost(model->nodes[node]) && model_node_responds(model->nodes[node])) {
        text_print(text.text, sizeof text.text,
            model_node_is_loading(model->nodes[node])
                ? "wait until %s has loaded its data"
                : "leave %s running, and make sure that the other nodes can connect to its cluster "
                  "bus port",
            finding_node_name(model, node).text);
        return text;
    }
    if (model->nodes[node]->contact == MODEL_NO_ANSWER && model->nodes[node]->slot_count == 0) {
        text_print(text.text, sizeof text.text, "get %s to answer again without killing it",
            finding_node_name(model, node).text);
        return text;
    }
    text_print(text.text, sizeof text.text, "start %s again%s%s%s",
        finding_node_name(model, node).text,
        model->nodes[node]->address.port == 0 ? " from its old files" : "",
        disk == RECOVERY_DISK_FULL ? " with appendonly yes"
        : aof == MODEL_AOF_UNCERTAIN
            ? " after you have copied its directory (with appendonly yes, unless CONFIG SET had "
              "enabled that and no rewrite had finished)"
        : disk == RECOVERY_DISK_UNKNOWN
            ? " after you have copied its directory (with appendonly yes if it was writing a "
              "complete append-only file, otherwise from its newest complete file)"
        : aof == MODEL_AOF_INCOMPLETE ? " after you have copied its directory (with appendonly no, "
                                        "unless its log shows that the rewrite had finished)"
        : is_snapshot                 ? " after you have copied its directory"
                                      : "",
        is_copied || !recovery_start_deletes_strays(model, model->nodes[node])
            ? ""
            : ", but copy its files first (Valkey deletes any keys in the slots of other shards)");
    return text;
}

static bool recovery_must_not_kill(
    const struct model_node *primary, const struct recovery *recovery)
{
    return recovery->copy != RECOVERY_FULL_COPY && recovery->disk != RECOVERY_DISK_FULL &&
           recovery_may_be_running(primary);
}

/* Whether the replica's data is only as new as the RDB file that it has started from. */
static bool recovery_has_only_snapshot(const struct model_node *replica)
{
    const struct model_figures *own = &replica->figures;
    return own->aof == MODEL_AOF_OFF && own->link_down_for < 0 && own->loaded_keys > 0 &&
           own->keys == own->loaded_keys && own->unsaved_changes == 0;
}

struct finding_text recovery_describe_alternative(
    const struct model *model, int primary, const struct recovery *recovery)
{
    struct finding_text text, name = finding_node_name(model, primary);
    static const char usual[] =
        "make sure that %s isn't running, and don't start it before the takeover";
    const char *format = usual;
    if (recovery_must_not_kill(model->nodes[primary], recovery)) {
        text_print(text.text, sizeof text.text,
            "don't kill %s if it is only hung or cut off, because its memory may hold the last "
            "copy of some keys. Try to make it reachable again. If you can't, see slotctl check "
            "before you restart it or give up its data",
            name.text);
        return text;
    }
    if (!recovery->takes_over) {
        format = "it is safer to %s";
        text_print(name.text, sizeof name.text, "%s%s",
            recovery->other_count > 0            ? "make the backups that slotctl check lists, and "
            : recovery->copy == RECOVERY_NO_COPY ? ""
                                                 : "back up the replica's keys, and ",
            recovery_describe_start(model, primary).text);
    } else if (model->nodes[primary]->figures.aof == MODEL_AOF_UNCERTAIN &&
               recovery->copy == RECOVERY_FULL_COPY) {
        format = "the append-only file of %s may be incomplete, so copy its directory, and don't "
                 "start it before the takeover";
    } else if (recovery->has_saved_more) {
        format = "it is safer to back up the replica's keys and start %s again, because it was "
                 "last seen with a newer RDB file (see slotctl check). If that file is gone, don't "
                 "start it before the takeover";
    } else if (recovery->file_may_be_newer &&
               recovery_has_only_snapshot(model->nodes[recovery->replica])) {
        format =
            "don't start %s before the takeover, unless its files are newer than the RDB file that "
            "the replica has loaded; slotctl check shows how to tell, and what to do then";
    } else if (recovery->file_may_be_newer && recovery->disk == RECOVERY_DISK_UNKNOWN) {
        format = "if %s was writing a complete append-only file, or has a newer snapshot, start it "
                 "instead (see slotctl check). Otherwise, copy its files, and don't start it "
                 "before the takeover";
    } else if (recovery->is_lagging) {
        format = "if the RDB file of %s is newer than the replica's data, start that node instead "
                 "(slotctl check shows how to tell). Otherwise, copy its files, and don't start it "
                 "before the takeover";
    } else if (recovery->file_may_be_newer) {
        format =
            "don't start %s before the takeover, unless its last successful save began after the "
            "replica was disconnected, with no restart in between: then back up the "
            "replica's keys, and start it instead";
    } else if (recovery->disk == RECOVERY_DISK_UNKNOWN) {
        format = "copy the files of %s, and don't start it before the takeover, unless it was "
                 "writing a complete append-only file: then back up the replica's keys, and start "
                 "it with appendonly yes instead";
    } else if (recovery->copy == RECOVERY_OLD_COPY) {
        format = "first check which data %s and its other replicas have on their disks, but don't "
                 "start it before the takeover";
    } else if (recovery->has_ended && recovery->disk != RECOVERY_DISK_EMPTY) {
        format = "copy the files of %s, and don't start it before the takeover";
    }
    size_t len = 0;
    if (recovery->takes_over && !recovery->has_ended && format != usual)
        len = text_print(text.text, sizeof text.text,
            "make sure that %s isn't running, or any further writes to it will be lost; ",
            name.text);
    text_print(text.text + len, sizeof text.text - len, format, name.text);
    return text;
}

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

/* Why that primary probably lacks some of it, as the end of a sentence; NULL: nothing suggests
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
    if (model_node_has_skipped_writes(other))
        return "has rejected replicated commands";
    if (other->unsynced_by != 0)
        return "may have skipped writes before a rolling restart";
    if (other->has_lost_keys || other->has_pending_loss)
        return "may lack some of the keys that it had";
    if (other->figures.uptime >= 0 &&
        other->figures.uptime * 1000 <= takeover_lost_for(model, node) + RECOVERY_SLACK_MS)
        return "may have been restarted with older data since it failed";
    return NULL;
}

struct finding_text recovery_advise_return(const struct model *model, int index)
{
    const struct model_node *node = model->nodes[index];
    int primary = node->shard >= 0 ? model->shards[node->shard].primary : MODEL_NOBODY;
    struct finding_text text = {
        "start it again; if keys have been missing since it failed, copy "
        "its files first, because its primary's data will replace its own"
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
            finding_node_name(model, primary).text, why,
            recovery_may_run(model, node, "slotd")
                ? ". If it takes over instead, newer writes to the current primary will be lost, "
                  "so run slotctl backup first"
                : "");
    return text;
}

void recovery_advise_on_hang(struct finding *finding, const struct model *model, int index)
{
    const struct model_node *node = model->nodes[index];
    int primary = node->shard >= 0 ? model->shards[node->shard].primary : MODEL_NOBODY;
    if (primary == MODEL_NOBODY && !node->replica && node->figures_at == 0) {
        finding_advise(finding,
            "if it was a primary, and keys have been missing since its failover, first copy its "
            "files: it deletes its data when it continues. "
            "To save keys that are only in its memory, block its connections to the other nodes "
            "before it continues, and run SAVE on it. "
            "Then check its process: %s",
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
            "get it to continue now, and don't kill it: it may have the only copy of the shard's "
            "keys, and can still take over from %s, which has none. Check its process: %s",
            finding_node_name(model, primary).text, finding_stuck_reasons);
        return;
    }
    const char *why = recovery_explain_lack(model, index, primary);
    finding_advise(finding,
        "%sfirst copy its files: when it continues, its data will be replaced with that of %s%s%s. "
        "To save keys that are only in its memory, block its connections to the other nodes before "
        "it continues, and run SAVE on it. Then check its process: %s",
        is_awaited
            ? "if it runs slotd, get it to continue now, so that it can take over. Otherwise, "
        : why != NULL ? ""
                      : "if keys have been missing since it stopped answering, ",
        finding_node_name(model, primary).text, why != NULL ? ", which " : "",
        why != NULL ? why : "", finding_stuck_reasons);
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
            "still has its RDB file, which held %s and all its writes when it was last seen",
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
            "if %s %s, start it again%s: its RDB file is newer than the data of %s. Otherwise, ",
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
            "Bring the primary %s back first, and back it up before any of its replicas returns. ",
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
            "it "
            "to answer before %s has loaded its data and is elected; CONFIG SET "
            "cluster-replica-no-failover yes on that node gives you more time. If %s has stopped, ",
            lost.text, loading.text, lost.text);
    if (recovery_disk_of(model->nodes[primary]) != RECOVERY_DISK_EMPTY)
        len += text_print(text + len, size - len,
            "copy the files of %s: they may have writes that %s lacks, and that node can be "
            "elected once it has loaded its data. If %s was writing a complete append-only file, "
            "copy "
            "the files of %s, too, and start %s now with appendonly yes. Otherwise, ",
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
