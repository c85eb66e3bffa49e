#include "console/model/recovery_text.h"

#include "common/text.h"
#include "console/model/capacity.h"
#include "console/model/clocks.h"
#include "console/model/format.h"
#include "console/model/majority.h"
#include "console/model/replica_json.h"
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
    if (replica->has_diverged)
        return replica->figures.written_as_replica > 0 ? "has accepted writes from clients"
                                                       : "has evicted keys";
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
    if (replica->has_diverged)
        text_print(text.text, sizeof text.text,
            "it needs a full sync; run slotctl check for instructions");
    else if (!model_node_has_skipped_writes(replica))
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
    else if (model_has_other_data(model, replica) && replica->figures.link_up)
        text_print(text.text, sizeof text.text,
            "%s has copied the data of another server, which answers at its primary's address",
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

struct finding_text recovery_name_nodes(const struct model *model, const int *nodes, unsigned count)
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

bool recovery_must_not_kill(const struct model_node *primary, const struct recovery *recovery)
{
    return recovery->copy != RECOVERY_FULL_COPY && recovery->disk != RECOVERY_DISK_FULL &&
           recovery_may_be_running(primary);
}

bool recovery_has_only_snapshot(const struct model_node *replica)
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
