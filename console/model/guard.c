#include "console/model/guard.h"

#include "common/heartbeat.h"
#include "common/text.h"
#include "console/model/clocks.h"
#include "console/model/format.h"
#include "console/model/majority.h"
#include "console/model/recovery_backup.h"
#include "console/model/recovery_text.h"
#include "console/model/replica_json.h"
#include <string.h>

int guard_primary_of(const struct model *model, int node)
{
    return model->nodes[node]->replica ? model_find_id(model, &model->nodes[node]->primary)
                                       : MODEL_NOBODY;
}

/* --- keys in a file that wasn't loaded --- */

static bool guard_may_have_uncounted_keys(const struct model_node *node)
{
    return node->has_sent_uncounted_keys && model_node_saving(node) != MODEL_SAVES_NOTHING;
}

struct finding_text guard_name_protected_nodes(const struct model *model)
{
    struct finding_text text = { "" };
    int first = MODEL_NOBODY;
    for (int i = 0; i < (int)model->node_count; i++) {
        const struct model_node *node = model->nodes[i];
        if (!node->has_sent_lost_keys && !guard_may_have_uncounted_keys(node))
            continue;
        first = first != MODEL_NOBODY ? first : i;
        if (!model_may_share_shard(model, i, first))
            return (struct finding_text){ "all nodes" };
    }
    if (first != MODEL_NOBODY)
        text_print(text.text, sizeof text.text, "each node in the shard of %s",
            finding_node_name(model, first).text);
    return text;
}

bool guard_check_save(const struct model *model, int index, struct error *error)
{
    const struct model_node *node = model->nodes[index];
    bool is_suspect =
        node->has_pending_loss || recovery_find_last_copy(model, index) != MODEL_NOBODY;
    if (node->has_sent_lost_keys && finding_has_figures(node))
        return error_set(error,
            "keys are missing after a slot move, and the files of %s may still have them. This "
            "operation could overwrite these files. Copy the RDB and append-only files of each "
            "node in the shard, and then run slotctl check --dismiss",
            finding_node_name(model, index).text);
    if (guard_may_have_uncounted_keys(node) && finding_has_figures(node))
        return error_set(error,
            "the target of a slot move has failed, so the files of %s may contain the last copy "
            "of the moved keys. This operation could overwrite them. First recover the target (see "
            "slotctl check). To proceed without it, copy the RDB and append-only files of each "
            "node in the shard, and then run slotctl check --dismiss",
            finding_node_name(model, index).text);
    if (node->has_lost_keys && finding_has_figures(node) && model_node_may_load_diskless(node) &&
        (node->replica || node->figures.second_offset > 0))
        return error_set(error,
            "keys are missing, and the RDB file of %s may still have them, because a diskless load "
            "doesn't replace it. This operation could overwrite that file. Copy the RDB file of "
            "each node in the shard, and then run slotctl check --dismiss",
            finding_node_name(model, index).text);
    return !(node->has_lost_keys || is_suspect) || !recovery_may_have_unloaded_rdb(node) ||
           error_set(error,
               "keys may be missing. The RDB file of %s may still have them, because it isn't "
               "loaded when appendonly is enabled, and this operation could overwrite it. Back up "
               "the RDB and append-only files of every node in the shard, including nodes that are "
               "down, and then %s",
               finding_node_name(model, index).text,
               is_suspect ? "follow the advice of slotctl check" : "run slotctl check --dismiss");
}

bool guard_check_snapshot(const struct model *model, int index, struct error *error)
{
    const struct model_node *node = model->nodes[index];
    return model_node_is_slotd(node) ||
           strcmp(node->settings.values[SETTING_DISKLESS_SYNC], "yes") == 0 ||
           guard_check_save(model, index, error);
}

/* If slotctl has never seen the keys, and all shards have started empty, no loss is reported. */
bool guard_check_backup(const struct model *model, int index, struct error *error)
{
    const struct model_node *node = model->nodes[index];
    bool may_overwrite = !model_node_is_slotd(node) &&
                         strcmp(node->settings.values[SETTING_DISKLESS_SYNC], "no") == 0 &&
                         recovery_may_have_unloaded_rdb(node) &&
                         (node->figures.keys == 0 || recovery_started_empty(node));
    return guard_check_snapshot(model, index, error) &&
           (!may_overwrite ||
               error_set(error,
                   "%s seems to have started empty with an append-only file, so its RDB file, if "
                   "it has one, may be the only copy of older keys. A backup would overwrite the "
                   "RDB file. Either set repl-diskless-sync yes, or copy the RDB files of all "
                   "nodes and then run slotctl call SAVE once",
                   finding_node_name(model, index).text));
}

/* --- deleting the keys of a node --- */

static bool guard_has_surplus(const struct model *model, int replica)
{
    return model_has_surplus(model, model->nodes[replica]);
}

static bool guard_fail_surplus(const struct model *model, int replica, struct error *error)
{
    return error_set(error,
        "%s, and this could delete them. slotctl check shows how to keep them; if nobody needs "
        "them, stop the replica first",
        recovery_describe_surplus(model, replica).text);
}

static bool guard_fail_sync(const struct model *model, int replica, struct error *error)
{
    if (recovery_may_load_last_copy(model, replica))
        return recovery_fail_loading(model, replica, error);
    if (recovery_has_unknown_data(model, replica))
        return error_set(error,
            "slotctl can't read INFO on replica %s, and can't confirm that it is connected to its "
            "primary, so it may have the only copy of keys that this would delete. slotctl check "
            "shows the cause; if nobody needs its keys, stop the replica first",
            finding_node_name(model, replica).text);
    return error_set(error,
        "%s may have writes that its primary %s lacks, and this could delete them. slotctl "
        "check shows how to save them; afterwards, or if nobody needs them, stop the replica "
        "or let it synchronize",
        finding_node_name(model, replica).text,
        finding_node_name(model, guard_primary_of(model, replica)).text);
}

static bool guard_is_incomparable(const struct model *model, int replica)
{
    return recovery_find_unreadable(model, replica) != MODEL_NOBODY;
}

bool guard_check_comparable(const struct model *model, int replica, struct error *error)
{
    int unreadable = recovery_find_unreadable(model, replica);
    return unreadable == MODEL_NOBODY ||
           error_set(error,
               "slotctl can't read INFO on %s, so it can't tell whether replica %s has the only "
               "copy of some keys. slotctl check shows the cause%s",
               finding_node_name(model, unreadable).text, finding_node_name(model, replica).text,
               unreadable == replica ? "; if nobody needs its keys, stop the replica first" : "");
}

bool guard_check_followers(const struct model *model, int primary, struct error *error)
{
    int holder = model_find_replica(model, primary, recovery_risks_sync);
    if (holder == MODEL_NOBODY) /* one that slotctl can't reach follows the new primary, too */
        holder = model_find_replica(model, primary, recovery_has_unknown_data);
    return holder == MODEL_NOBODY || guard_fail_sync(model, holder, error);
}

/* While its primary is lost, loading or empty, a replica may have the only copy of the keys. */
static bool guard_check_replica(const struct model *model, int node, struct error *error)
{
    int primary = guard_primary_of(model, node);
    if (recovery_is_last_copy(model, node))
        return error_set(error,
            "%s, so this would delete keys. slotctl check shows how to keep them; if nobody needs "
            "them, stop the replica first",
            recovery_describe_last_copy(model, node).text);
    if (primary == MODEL_NOBODY)
        return true;
    bool lost = model_node_is_lost(model->nodes[primary]);
    if (model_find_mutual_replica(model, model->nodes[node]) != MODEL_NOBODY)
        return error_set(error,
            "%s may have the newest copy of its shard's keys, because its primary %s is itself a "
            "replica: slotctl check shows how to repair this",
            finding_node_name(model, node).text, finding_node_name(model, primary).text);
    if (replica_json_is_only_copy(model, node))
        return error_set(error,
            "%s. Run slotctl failover %s first; if nobody needs them, stop the replica",
            replica_json_describe_only_copy(model, node).text, finding_node_name(model, node).text);
    if (guard_has_surplus(model, node))
        return guard_fail_surplus(model, node, error);
    if (!lost && (recovery_risks_sync(model, node) || recovery_has_unknown_data(model, node)))
        return guard_fail_sync(model, node, error);
    if (!lost && !guard_check_comparable(model, node, error))
        return false;
    return (!lost && !model->nodes[primary]->figures.loading) ||
           error_set(error, "%s may have the only copy of its shard's keys: its primary %s %s",
               finding_node_name(model, node).text, finding_node_name(model, primary).text,
               !lost ? "is still loading its data. Wait until it has finished"
               : model_node_responds(model->nodes[primary])
                   ? "is cut off. Repair the network first"
                   : "doesn't answer. Recover the primary first, as slotctl check advises: simply "
                     "starting it can lose keys");
}

bool guard_check_libraries(const struct model *model, int index, struct error *error)
{
    const struct model_node *node = model->nodes[index];
    for (size_t i = 0; i < model->node_count; i++) {
        const struct model_node *other = model->nodes[i];
        if (other != node && other->slot_count > 0 && finding_has_figures(other) &&
            other->figures.libraries >= node->figures.libraries)
            return true;
    }
    return node->figures.libraries <= 0 ||
           error_set(error,
               "%s has function libraries that no other primary with slots has: copy them with "
               "FUNCTION DUMP and FUNCTION RESTORE, or delete them with FUNCTION FLUSH",
               finding_node_name(model, index).text);
}

static bool guard_check_former_primary(const struct model *model, int index, struct error *error)
{
    for (int i = 0; i < (int)model->node_count; i++) {
        int lost[MODEL_REPLICAS_MAX];
        if (model->nodes[i]->slot_count == 0 || !model_node_is_lost(model->nodes[i]) ||
            recovery_find(model, i, MODEL_NOBODY).copy == RECOVERY_FULL_COPY)
            continue;
        for (unsigned m = recovery_list_lost(model, i, lost); m-- > 0;)
            if (lost[m] == index)
                return error_set(error,
                    "%s may have the only copy of the keys of %s, which doesn't answer. Recover "
                    "that shard first, as slotctl check advises",
                    finding_node_name(model, index).text, finding_node_name(model, i).text);
    }
    return true;
}

/* A primary without slots has keys while a slot is moving to it, or after such a move has failed.
 * The slot's owner has already deleted those keys. */
static bool guard_check_idle_primary(const struct model *model, int index, struct error *error)
{
    const struct model_node *node = model->nodes[index];
    struct finding_text name = finding_node_name(model, index);
    struct format keys;
    if (node->seems_alive || node->health == MODEL_HIDDEN)
        return error_set(error,
            "%s doesn't answer slotctl, but other nodes are still connected to it, and it may have "
            "the only copy of some keys. Make it reachable; if nobody needs its keys, stop it "
            "first",
            name.text);
    if (model_node_is_lost(node))
        return guard_check_former_primary(model, index, error);
    if (node->view.line_count == 1)
        return true;
    char keep[500] = "";
    if (node->view.move_count == 0) /* otherwise, clients may still write to it */
        text_print(keep, sizeof keep,
            ". If fix reports different values, keep the ones that clients use: run %s, "
            "then FLUSHALL on that node, then slotctl restore FILE --missing",
            recovery_backup_command(model, node).text);
    if (node->figures.keys > 0 && !node->figures.replica)
        return error_set(error,
            "%s has no slots, but it may have the only copy of %s: wait for the reshard to end, or "
            "run slotctl fix%s",
            name.text, format_keys(&keys, node->figures.keys), keep);
    for (size_t i = 0; i < node->view.move_count; i++)
        if (node->view.moves[i].importing)
            return error_set(error,
                "slot %u is being moved to %s: wait for the reshard to end, or run slotctl fix",
                node->view.moves[i].slot, name.text);
    return guard_check_libraries(model, index, error);
}

/* A move transfers only what the source has: what only its replica has would be left behind. And
 * the takeover that saves the keys of the target's replica would lose those that have arrived. */
static bool guard_check_last_copy(const struct model *model, int primary, struct error *error)
{
    int holder = recovery_find_last_copy(model, primary),
        unknown = model_find_replica(model, primary, recovery_has_unknown_data);
    for (int i = 0; i < (int)model->node_count; i++)
        if (model->nodes[i]->shard == model->nodes[primary]->shard &&
            recovery_may_load_last_copy(model, i))
            return recovery_fail_loading(model, i, error);
    if (holder == MODEL_NOBODY && unknown != MODEL_NOBODY &&
        !model_node_is_lost(model->nodes[primary]))
        return guard_check_comparable(model, unknown, error);
    return holder == MODEL_NOBODY ||
           error_set(error,
               "%s, so a move would lose keys. slotctl check shows how to keep them; if nobody "
               "needs them, stop the replica first",
               recovery_describe_last_copy(model, holder).text);
}

/* After a move, the keys on a replica that is down would be in another shard's slots. */
static bool guard_check_lost_copies(const struct model *model, int primary, struct error *error)
{
    const struct model_node *node = model->nodes[primary];
    int lost[MODEL_REPLICAS_MAX];
    if ((!node->has_lost_keys && !node->has_pending_loss) || !finding_has_figures(node))
        return true;
    int64_t kept =
        recovery_started_empty(node) && node->figures.second_offset <= 0 ? 0 : node->figures.keys;
    for (unsigned i = recovery_list_lost(model, primary, lost); i-- > 0;)
        if (recovery_lacks_most(model, model->nodes[lost[i]], kept))
            return error_set(error,
                "%s has lost keys, and %s, which doesn't answer, may still have them. A move would "
                "leave them behind. Recover them as slotctl check advises; if nobody needs them, "
                "run slotctl check --dismiss",
                finding_node_name(model, primary).text, finding_node_name(model, lost[i]).text);
    return true;
}

static bool guard_check_source(
    const struct model *model, int source, const struct slot_set *leaving, struct error *error)
{
    int primary = model->nodes[source]->replica ? guard_primary_of(model, source) : source;
    if (primary == MODEL_NOBODY)
        return true;
    int holder = replica_json_find_only_copy(model, primary, MODEL_NOBODY);
    if (holder != MODEL_NOBODY)
        return error_set(error,
            "%s, so moving its slots would lose them. Run slotctl failover %s first; if nobody "
            "needs them, stop the replica",
            replica_json_describe_only_copy(model, holder).text,
            finding_node_name(model, holder).text);
    if (!guard_check_last_copy(model, primary, error) ||
        !guard_check_lost_copies(model, primary, error))
        return false;
    if (model_node_is_lost(model->nodes[primary]) || !guard_may_empty(model, primary, leaving))
        return true;
    holder = model_find_replica(model, primary, guard_has_surplus);
    if (holder != MODEL_NOBODY)
        return guard_fail_surplus(model, holder, error);
    holder = model_find_replica(model, primary, guard_is_incomparable);
    return guard_check_followers(model, primary, error) &&
           (holder == MODEL_NOBODY || guard_check_comparable(model, holder, error)) &&
           guard_check_save(model, primary, error) &&
           guard_check_emptied(model, primary, leaving, error);
}

static bool guard_check_discard(const struct model *model, int index, struct error *error)
{
    const struct model_node *node = model->nodes[index];
    struct finding_text name = finding_node_name(model, index);
    int primary = guard_primary_of(model, index);
    if (recovery_may_load_last_copy(model, index))
        return recovery_fail_loading(model, index, error);
    if (node->slot_count == 0 && model_node_is_loading(node)) /* it can't be reset yet */
        return error_set(error, "%s %s: try again when it has finished", name.text,
            finding_node_state(node).text);
    if (primary != MODEL_NOBODY && model->nodes[primary]->slot_count == 0 &&
        (model_node_is_lost(node) || recovery_find(model, primary, index).copy == RECOVERY_NO_COPY))
        return true; /* it is only forgotten and no slot needs its keys, or it has none */
    if (node->slot_count == 0)
        return (node->replica ? guard_check_replica(model, index, error)
                              : guard_check_idle_primary(model, index, error)) &&
               guard_check_retire(model, index, error);
    if (!guard_check_source(model, index, &node->slots, error))
        return false; /* don't advise a move that would be refused */
    return model_node_is_lost(node)
               ? error_set(error, "%s has %u slot%s and %s; slotctl check shows how to repair this",
                     name.text, node->slot_count, node->slot_count == 1 ? "" : "s",
                     finding_node_state(node).text)
               : error_set(error, "%s has %u slot%s; slotctl rebalance --weight %s=0 empties it",
                     name.text, node->slot_count, node->slot_count == 1 ? "" : "s", name.text);
}

/* An RDB file has the replication ID and offset at which it was written. A primary that has loaded
 * it reports them as its second ID and offset. This returns how far another node has followed that
 * same history, or -1 if it hasn't, or can't tell. */
static int64_t guard_offset_in_history(
    const struct model_node *node, const struct model_node *other)
{
    const struct model_figures *own = &node->figures, *its = &other->figures;
    if (own->second_offset <= 0 || other->figures_at == 0 || other->syncs || its->loading)
        return -1;
    if (strcmp(own->replid2, its->replid) == 0)
        return its->offset;
    bool was_promoted = !other->replica && strcmp(own->replid2, its->replid2) == 0;
    return was_promoted ? its->second_offset - 1 : -1;
}

bool guard_is_ahead(const struct model_node *node, const struct model_node *replica)
{
    int64_t offset = guard_offset_in_history(node, replica);
    return offset >= 0 && offset < node->figures.second_offset - 1 &&
           2 * node->figures.keys >= node->figures.loaded_keys;
}

/* Whether the holder has all writes of the node's file, and the node has accepted none since. Or it
 * has copied the node: replicas of Redis and Valkey follow whichever node has the address. */
static bool guard_is_contained(const struct model_node *node, const struct model_node *holder)
{
    const struct model_figures *own = &node->figures, *its = &holder->figures;
    int64_t offset = guard_offset_in_history(node, holder);
    int64_t copied = strcmp(own->replid, its->replid) == 0    ? its->offset
                     : strcmp(own->replid, its->replid2) == 0 ? its->second_offset - 1
                                                              : -1;
    return (offset >= 0 && offset >= own->second_offset - 1 && own->offset < own->second_offset) ||
           (own->replid[0] != '\0' && copied >= 0 && own->offset <= copied + HEARTBEAT_BYTES);
}

/* The same for slotd with an append-only file, which names its position in the stream. */
static bool guard_is_aof_contained(const struct model_node *node, const struct model_node *holder)
{
    const struct model_figures *own = &node->figures, *its = &holder->figures;
    const char *id = own->loaded_replid;
    int64_t offset = strcmp(id, its->replid) == 0          ? its->offset
                     : strcmp(id, its->replid2) == 0       ? its->second_offset - 1
                     : strcmp(id, its->loaded_replid) == 0 ? its->loaded_offset
                                                           : -1;
    return id[0] != '\0' && own->offset == own->loaded_offset && own->offset <= offset;
}

/* Whether the holder may lack keys of the node although it has reached the node's offset. */
static bool guard_has_gaps(const struct model *model, int holder, const struct model_node *node)
{
    const struct model_node *other = model->nodes[holder];
    int primary = guard_primary_of(model, holder);
    bool has_copied = strcmp(node->figures.replid, other->figures.replid) == 0 ||
                      strcmp(node->figures.replid, other->figures.replid2) == 0;
    return model_node_lacks_json(other, node) || model_node_may_lack_writes(other) ||
           recovery_count_seen_missing(other) > 0 || (other->has_lost_keys && !has_copied) ||
           (primary != MODEL_NOBODY && recovery_find(model, primary, holder).is_incomplete) ||
           (guard_is_contained(node, other) &&
               model_missing_between(&node->figures, &other->figures) > 0);
}

/* The node doesn't replicate the holder. Key counts can show that the holder lacks writes, but not
 * that it has them all: that takes offsets, or the user's consent. A replica needs neither, because
 * it is only told to follow a holder that has been found to be newer. A holder that is an outdated
 * replica, or was one when it took over, may lack any number of the node's writes. */
static bool guard_check_holder(
    const struct model *model, const struct guard_request *request, struct error *error)
{
    int index = request->node, holder = request->peer;
    const struct model_node *node = model->nodes[index], *other = model->nodes[holder];
    const struct model_figures *own = &node->figures, *its = &other->figures;
    struct finding_text name = finding_node_name(model, index),
                        holder_name = finding_node_name(model, holder);
    struct format keys, others;
    if (!finding_has_figures(other) || its->loading)
        return error_set(error,
            "%s, which has the keys of the shard, isn't ready: slotctl check shows why",
            holder_name.text);
    bool has_gaps = guard_has_gaps(model, holder, node);
    if (!has_gaps &&
        (node->replica ? guard_is_ahead(other, node) : guard_is_contained(node, other)))
        return true;
    int primary = guard_primary_of(model, holder);
    bool behind = has_gaps || (!node->replica && guard_is_ahead(node, other)) ||
                  (primary != MODEL_NOBODY &&
                      recovery_find(model, primary, holder).copy != RECOVERY_FULL_COPY);
    bool may_have_all =
        !behind && own->keys <= its->keys && own->keys - own->expires <= its->keys - its->expires;
    if (own->keys == 0 || (may_have_all && (node->replica || request->accepts_loss ||
                                               guard_is_aof_contained(node, other))))
        return true;
    format_keys(&keys, own->keys);
    format_count(&others, its->keys);
    if (node->replica)
        return error_set(error,
            "%s has %s, which may be newer than the %s of %s. Run SAVE on that node, copy its RDB "
            "file, run CLUSTER REPLICATE %s on it, and repeat this command. Then slotctl restore "
            "FILE --missing adds the missing keys",
            name.text, keys.text, others.text, holder_name.text, other->id.text);
    return error_set(error,
        "%s has %s, which may be newer than the %s of %s. Save them with %s, "
        "run FLUSHALL on that node, and repeat this command. Then slotctl restore FILE "
        "--missing adds the missing keys; --replace also restores the newer values%s",
        name.text, keys.text, others.text, holder_name.text,
        recovery_backup_command(model, node).text,
        may_have_all ? ". To delete them without a copy, add --accept-loss" : "");
}

/* The keys of a replica stay with its primary. Those of a node outside the cluster, and those of a
 * replica whose primary is gone and has no slots left, must exist on the peer. */
static bool guard_check_overwrite(
    const struct model *model, const struct guard_request *request, struct error *error)
{
    int index = request->node, peer = request->peer;
    const struct model_node *node = model->nodes[index];
    int primary = guard_primary_of(model, index);
    if (node->contact != MODEL_ANSWERED)
        return model_node_fail(node, error);
    if (node->figures.loading && primary != peer)
        return error_set(error, "%s hasn't loaded its data yet: try again",
            finding_node_name(model, index).text);
    if (node->slot_count > 0 && node->view.line_count > 1)
        return guard_check_discard(model, index, error);
    int former = node->replica ? model_find_former_primary(model, node) : MODEL_NOBODY;
    if (former != MODEL_NOBODY && !model_node_is_lost(model->nodes[former]))
        return true;
    if (primary != MODEL_NOBODY &&
        (model->nodes[primary]->slot_count > 0 || !model_node_is_lost(model->nodes[primary])))
        return guard_check_replica(model, index, error);
    return guard_check_holder(model, request, error);
}

/* A replica of a primary that is down can be elected without any of its data. A node that is a
 * primary itself refuses CLUSTER REPLICATE while it has keys. */
static bool guard_check_follow(
    const struct model *model, const struct guard_request *request, struct error *error)
{
    const struct model_node *node = model->nodes[request->node],
                            *peer = model->nodes[request->peer];
    struct finding_text name = finding_node_name(model, request->peer);
    if (model_node_is_lost(peer))
        return error_set(error, "%s %s, so a new replica could take over without its keys",
            name.text, finding_node_state(peer).text);
    if (peer->contact != MODEL_ANSWERED)
        return model_node_fail(peer, error);
    if (peer->replica)
        return error_set(error, "%s is no longer a primary", name.text);
    if (node->slot_count > 0 && node->view.line_count > 1)
        return error_set(error, "%s has become a primary since the plan was made",
            finding_node_name(model, request->node).text);
    return !node->replica && node->slot_count == 0
               ? guard_check_no_import(model, request->node, error)
               : guard_check_overwrite(model, request, error);
}

/* A move raises the target's epoch, which can then beat that of its elected successor. */
static bool guard_check_election(const struct model *model, int primary, struct error *error)
{
    int replica = majority_find_cut_off_replica(model, primary);
    return replica == MODEL_NOBODY ||
           error_set(error,
               "replica %s and most primaries are unreachable. If they elect it to replace %s, "
               "this move could cause writes to be lost. Restore the connection to them first",
               finding_node_name(model, replica).text, finding_node_name(model, primary).text);
}

/* Without INFO, a node would seem to have no keys and no limits. index may be MODEL_NOBODY. */
static bool guard_check_polled(const struct model *model, int index, struct error *error)
{
    const struct model_node *node = index != MODEL_NOBODY ? model->nodes[index] : NULL;
    if (node == NULL || node->contact != MODEL_ANSWERED || model_node_is_lost(node))
        return true;
    if (node->is_partly_known)
        return error_set(error,
            "%s has answered only some of slotctl's requests, so its data isn't known: try again",
            finding_node_name(model, index).text);
    return node->figures_at != 0 ||
           error_set(error,
               "%s refuses INFO, so slotctl can't tell whether keys would be lost: allow this user "
               "to run that command",
               finding_node_name(model, index).text);
}

/* A node that has refused its polls so far may accept the commands of a move. */
static bool guard_check_seen(const struct model *model, int index, struct error *error)
{
    const struct model_node *node = index != MODEL_NOBODY ? model->nodes[index] : NULL;
    return node == NULL || node->figures_at != 0 || node->contact == MODEL_ANSWERED ||
           !model_node_responds(node) ||
           error_set(error, "slotctl can't tell whether keys of %s would be lost: %.300s",
               finding_node_name(model, index).text, node->trouble);
}

bool guard_check_address(const struct model *model, int index, struct error *error)
{
    return index == MODEL_NOBODY || !model_peers_use_wrong_address(model, model->nodes[index]) ||
           error_set(error,
               "%s. Correct its cluster-announce-ip and cluster-announce-port first. If that "
               "address is wrong only from this host, use --map",
               finding_wrong_address(model, index).text);
}

bool guard_permits(
    const struct model *model, const struct guard_request *request, struct error *error)
{
    int node = request->node, peer = request->peer;
    if (request->action == GUARD_CLAIM)
        return guard_check_new_epoch(model, node, request->claimed, error);
    if (!guard_check_one_cluster(model, error))
        return false;
    if (request->action == GUARD_RAISE_EPOCH)
        return guard_check_new_epoch(model, node, request->claimed, error) &&
               guard_check_claims(model, request, error);
    if (request->action == GUARD_JOIN || request->action == GUARD_MEET)
        return guard_check_claims(model, request, error);
    bool has_peer = request->action != GUARD_DISCARD && request->action != GUARD_RETIRE;
    if (request->action != GUARD_TAKE_OVER && (has_peer || !model->nodes[node]->replica) &&
        (!guard_check_polled(model, node, error) ||
            (has_peer && !guard_check_polled(model, peer, error))))
        return false;
    if (request->action == GUARD_MOVE &&
        (!guard_check_seen(model, node, error) || !guard_check_seen(model, peer, error)))
        return false;
    if (!has_peer && recovery_is_isolated_with_writes(model, node))
        return error_set(error,
            "%s is cut off from its shard, but is still running and may have writes that the shard "
            "lacks. Save them as slotctl check advises, unless you don't need them, and then stop "
            "the node",
            finding_node_name(model, node).text);
    if (request->action == GUARD_DISCARD)
        return guard_check_discard(model, node, error);
    if (request->action == GUARD_OVERWRITE)
        return guard_check_overwrite(model, request, error) &&
               guard_check_save(model, node, error) && guard_check_save(model, peer, error);
    if (request->action == GUARD_FOLLOW)
        return guard_check_follow(model, request, error) &&
               guard_check_address(model, peer, error) &&
               (model->nodes[node]->replica || guard_check_address(model, node, error)) &&
               guard_check_save(model, node, error) && guard_check_snapshot(model, peer, error);
    if (request->action == GUARD_MOVE)
        return (request->leaving == NULL ||
                   (guard_check_forgotten(model, node, request->leaving, error) &&
                       guard_check_source(model, peer, request->leaving, error))) &&
               guard_check_address(model, node, error) &&
               guard_check_last_copy(model, node, error) &&
               guard_check_election(model, node, error) &&
               guard_check_election(model, peer, error) &&
               clocks_check_move(model, node, peer, error);
    if (request->action == GUARD_RETIRE)
        return guard_check_forgotten(model, MODEL_NOBODY, &model->nodes[node]->slots, error) &&
               guard_check_retire(model, node, error);
    if (model_node_is_lost(model->nodes[node]))
        return error_set(error, "%s %s", finding_node_name(model, node).text,
            finding_node_state(model->nodes[node]).text);
    if (guard_primary_of(model, node) != peer)
        return error_set(error, "%s is no longer a replica of %s",
            finding_node_name(model, node).text, finding_node_name(model, peer).text);
    if (request->action == GUARD_TAKE_OVER)
        return (model_node_is_lost(model->nodes[peer]) || recovery_is_last_copy(model, node) ||
                   guard_check_address(model, node, error)) &&
               (model_node_is_lost(model->nodes[peer]) ||
                   guard_check_outsiders(model, node, &model->nodes[peer]->slots, error)) &&
               guard_check_take_over(model, request, error);
    return guard_check_forgotten(model, node, &model->nodes[peer]->slots, error) &&
           guard_check_address(model, node, error) &&
           guard_check_hand_over(model, node, peer, error) &&
           (request->accepts_loss || guard_check_skipped(model, node, error));
}
