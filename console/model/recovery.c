#include "console/model/recovery.h"

#include "common/text.h"
#include "console/model/capacity.h"
#include "console/model/format.h"
#include "console/model/replica_json.h"
#include "console/model/takeover.h"
#include <stdlib.h>
#include <string.h>

/* Replicas report whole seconds, and notice a lost primary at different times. */
enum { SLACK_MS = 3000 };
/* An idle primary adds PINGs to its replication stream. */
enum { PING_BYTES = sizeof "*1\r\n$4\r\nPING\r\n" - 1 };

/* --- what a node has --- */

bool recovery_saves_nothing(const struct model_node *node)
{
    return model_node_saving(node) == MODEL_SAVES_NOTHING;
}

/* Whether it has written an RDB file since its start, for BGSAVE or a replica. Before the first
 * one, nodes report their start time instead. */
static bool recovery_has_rdb(const struct model_node *node)
{
    const struct model_figures *figures = &node->figures;
    return figures->saved_at > figures->clock_us / 1000000 - figures->uptime + 1;
}

static enum recovery_disk recovery_disk_of(const struct model_node *node)
{
    enum model_saving saving = model_node_saving(node);
    if (saving == MODEL_SAVES_UNKNOWN)
        return RECOVERY_DISK_UNKNOWN;
    if (saving == MODEL_SAVES_NOTHING)
        return recovery_has_rdb(node) ? RECOVERY_DISK_OLD : RECOVERY_DISK_EMPTY;
    return saving == MODEL_SAVES_AOF && !node->figures.append_failed ? RECOVERY_DISK_FULL
                                                                     : RECOVERY_DISK_OLD;
}

/* Whether a replica that doesn't answer may have data on its disk. Redis and Valkey keep the RDB
 * file of the last full synchronization. */
static bool recovery_may_have_data(const struct model *model, const struct model_node *replica)
{
    return !model_has_other_data(model, replica) &&
           (!recovery_saves_nothing(replica) || recovery_has_rdb(replica) ||
               replica->figures.aof == MODEL_AOF_INCOMPLETE || !model_node_is_slotd(replica));
}

struct model_last_seen recovery_last_known(const struct model_node *node)
{
    if (node->figures_at == 0)
        return node->last_seen;
    struct model_last_seen known = {
        .keys = node->figures.keys, .expires = node->figures.expires, .offset = node->figures.offset
    };
    memcpy(known.replid, node->figures.replid, sizeof known.replid);
    return known;
}

bool recovery_lacks_most(const struct model_node *primary, int64_t keys)
{
    struct model_last_seen known = recovery_last_known(primary);
    return 2 * keys < known.keys - known.expires;
}

/* Whether the replica still follows the replication history that the node was last seen with. */
static bool recovery_has_followed(const struct model_node *node, const struct model_node *replica)
{
    struct model_last_seen known = recovery_last_known(node);
    return known.replid[0] != '\0' && strcmp(known.replid, replica->figures.replid) == 0;
}

/* Whether another node of the shard has been seen at a higher offset of the same history. A replica
 * that is still receiving writes may just have been polled earlier. */
static bool recovery_is_behind(
    const struct model *model, const struct model_node *primary, const struct model_node *replica)
{
    if (replica->figures.link_up &&
        (!model_node_is_lost(primary) || replica->figures.link_idle <= 0))
        return false;
    for (size_t i = 0; i < model->node_count; i++) {
        const struct model_node *other = model->nodes[i];
        if (other->shard == replica->shard && recovery_has_followed(other, replica) &&
            recovery_last_known(other).offset > replica->figures.offset)
            return true;
    }
    return false;
}

/* Whether the replica may have replaced its keys with those of a process that lacked them. A
 * replica of Redis or Valkey syncs from whichever node has the address of its primary, so its
 * connection proves nothing. That node may have been stopped again since. */
static bool recovery_may_be_overwritten(
    const struct model_node *primary, const struct model_node *replica)
{
    if (!model_node_is_lost(primary) || recovery_has_followed(primary, replica))
        return false;
    bool replaced = primary->address.port == 0 || primary->contact == MODEL_OTHER_NODE;
    return recovery_lacks_most(primary, replica->figures.keys) ||
           (replaced && replica->figures.keys <= 0 &&
               (replica->figures.link_up || !model_node_is_slotd(replica)));
}

/* A replica deletes its keys before it loads those of its primary, and the load may fail. So an
 * empty replica counts as a copy only if it was connected to the end, which means that the shard is
 * empty. */
static enum recovery_copy recovery_copy_of(
    const struct model *model, const struct model_node *primary, const struct model_node *replica)
{
    const struct model_figures *figures = &replica->figures;
    bool was_connected = figures->link_up || figures->link_down_for >= 0;
    bool to_the_end =
        figures->link_up || (was_connected && figures->link_down_for * 1000 <=
                                                  takeover_lost_for(model, primary) + SLACK_MS);
    if (replica->figures_at == 0) /* the user may not see them */
        return RECOVERY_OLD_COPY;
    to_the_end &= !recovery_may_be_overwritten(primary, replica);
    if (model_has_other_data(model, replica) ||
        (figures->keys <= 0 && (!to_the_end || primary->figures.keys > 0)))
        return RECOVERY_NO_COPY;
    bool lacks = primary->figures_at != 0 && model_missing_between(&primary->figures, figures) > 0;
    lacks |= recovery_is_behind(model, primary, replica);
    lacks |= replica_json_of(model, replica) == REPLICA_JSON_LACKS;
    lacks |= capacity_lacks_database(replica, primary);
    return to_the_end && !lacks ? RECOVERY_FULL_COPY : RECOVERY_OLD_COPY;
}

static bool recovery_was_restarted(
    const struct model_figures *primary, const struct model_figures *replica)
{
    return replica->link_down_for >= 0 &&
           primary->uptime * 1000 <= replica->link_down_for * 1000 + SLACK_MS;
}

/* Keys that come from the commands in an append-only file aren't counted as loaded. */
bool recovery_started_empty(const struct model_node *node)
{
    enum model_saving saving = model_node_saving(node);
    return node->figures.loaded_keys == 0 &&
           (saving == MODEL_SAVES_NOTHING || saving == MODEL_SAVES_RDB);
}

bool recovery_came_back_empty(const struct model_node *primary, const struct model_node *replica)
{
    const struct model_figures *its = &primary->figures;
    return recovery_was_restarted(its, &replica->figures) &&
           strcmp(its->replid2, replica->figures.replid) != 0 &&
           (its->keys == 0 || recovery_started_empty(primary));
}

/* How much of the replica's stream the primary lacks; 0 or less: nothing, or it isn't known. */
static int64_t recovery_count_missed_bytes(
    const struct model_figures *primary, const struct model_figures *replica)
{
    return strcmp(primary->replid2, replica->replid) == 0 && primary->second_offset > 0
               ? replica->offset + 1 - primary->second_offset
               : 0;
}

/* Whether the primary has been restarted without writes that it had sent to the replica. A replica
 * of slotd says so. Otherwise, the primary knows from its RDB file where in the stream that file
 * ends. If the rest of the stream has a length that PINGs alone can have, the file must also have
 * had fewer keys. */
static bool recovery_has_gone_back(
    const struct model_figures *primary, const struct model_figures *replica)
{
    int64_t missed = recovery_count_missed_bytes(primary, replica);
    bool had_fewer =
        (primary->loaded_keys >= 0 && primary->loaded_keys < replica->keys - replica->expires) ||
        (primary->keys < replica->keys &&
            primary->keys - primary->expires < replica->keys - replica->expires);
    return strstr(replica->link_failure, "the primary has restarted without writes") != NULL ||
           (missed > 0 && recovery_was_restarted(primary, replica) &&
               (missed % PING_BYTES != 0 || had_fewer));
}

/* The primary of a disconnected replica whose keys a synchronization would replace with another
 * history; or NULL. A primary with the same replication ID has everything that its replica has. */
static const struct model_node *recovery_find_diverged_primary(
    const struct model *model, const struct model_node *node)
{
    int index = node->replica ? model_find_id(model, &node->primary) : MODEL_NOBODY;
    if (index == MODEL_NOBODY || !finding_has_figures(node) ||
        !finding_has_figures(model->nodes[index]) || node->figures.keys <= 0)
        return NULL;
    const struct model_figures *own = &node->figures, *its = &model->nodes[index]->figures;
    bool has_diverged = !own->link_up && !node->syncs && !own->loading && !its->loading &&
                        !its->replica && model->nodes[index]->slot_count > 0 &&
                        strcmp(own->replid, its->replid) != 0 && !model_has_other_data(model, node);
    return has_diverged ? model->nodes[index] : NULL;
}

bool recovery_may_have_more(const struct model *model, int replica)
{
    const struct model_node *primary = recovery_find_diverged_primary(model, model->nodes[replica]);
    if (primary == NULL)
        return false;
    const struct model_figures *own = &model->nodes[replica]->figures, *its = &primary->figures;
    return strcmp(its->replid2, own->replid) != 0 || recovery_count_missed_bytes(its, own) > 0;
}

/* Keys with an expiry may have expired on the primary, unless it has come back empty. Keys that it
 * has received since its restart don't replace the old ones, however many there are. */
bool recovery_is_last_copy(const struct model *model, int replica)
{
    const struct model_node *node = model->nodes[replica],
                            *primary = recovery_find_diverged_primary(model, node);
    const struct model_figures *own = &node->figures;
    return primary != NULL && (own->keys - own->expires > 2 * primary->figures.keys ||
                                  recovery_has_gone_back(&primary->figures, own) ||
                                  recovery_came_back_empty(primary, node));
}

int recovery_find_last_copy(const struct model *model, int primary)
{
    return model_find_replica(model, primary, recovery_is_last_copy);
}

/* A primary that was started a moment before the connection ended looks like one that was restarted
 * a moment before the replica noticed. */
bool recovery_is_restart_certain(const struct model_node *primary, const struct model_node *replica)
{
    return primary->figures.uptime <= replica->figures.link_down_for ||
           recovery_has_gone_back(&primary->figures, &replica->figures);
}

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

int64_t recovery_count_strays(const struct model *model, int replica)
{
    const struct model_node *node = model->nodes[replica];
    if (node->stray_count == 0 || !model_node_deletes_strays_if_promoted(node))
        return 0;
    struct slot_set kept = { { 0 } }, deleted = { { 0 } };
    const struct model_view_line *line = model_view_find(&node->view, &node->primary, 0);
    for (size_t i = 0; line != NULL && i < line->node->range_count; i++)
        slot_set_add_range(&kept, line->node->ranges[i].first, line->node->ranges[i].last);
    for (size_t i = 0; i < node->view.move_count; i++)
        slot_set_add(&kept, node->view.moves[i].slot);
    slot_set_add_range(&deleted, 0, SLOT_COUNT - 1);
    slot_set_subtract(&deleted, &kept);
    return model_node_count_strays(node, &deleted);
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

/* --- what to do --- */

/* A node that has loaded its append-only file has a new replication ID. */
static bool recovery_has_same_history(const struct model_node *a, const struct model_node *b)
{
    return strcmp(a->figures.replid, b->figures.replid) == 0;
}

bool recovery_has_more(const struct model *model, int primary, int a, int b)
{
    const struct model_node *first = model->nodes[a], *second = model->nodes[b];
    enum recovery_copy copy = recovery_copy_of(model, model->nodes[primary], first),
                       other = recovery_copy_of(model, model->nodes[primary], second);
    if (model_has_more_keys_at_same_offset(first, second) ||
        model_has_more_keys_at_same_offset(second, first))
        return first->figures.keys > second->figures.keys;
    if (copy != RECOVERY_OLD_COPY || other != RECOVERY_OLD_COPY)
        return copy > other;
    if (replica_json_of(model, first) == REPLICA_JSON_LACKS &&
        replica_json_of(model, second) != REPLICA_JSON_LACKS)
        return false;
    return recovery_has_same_history(first, second) ? first->figures.offset > second->figures.offset
                                                    : first->figures.keys > second->figures.keys;
}

/* Unlike model_best_replica(), this may choose one that hasn't been connected since its restart. */
static int recovery_best_replica(
    const struct model *model, int primary, const int *replicas, unsigned count)
{
    int best = model_best_replica(model, model->nodes[primary]);
    for (unsigned r = 0; r < count && best != MODEL_NOBODY; r++)
        if (!model_node_is_lost(model->nodes[replicas[r]]) &&
            recovery_has_more(model, primary, replicas[r], best))
            best = replicas[r];
    return best;
}

static bool recovery_is_rival(const struct model *model, int primary, int other, int replica)
{
    const struct model_node *node = model->nodes[other];
    return !model_node_is_lost(node) && node->figures.keys > 0 &&
           recovery_copy_of(model, model->nodes[primary], node) != RECOVERY_NO_COPY &&
           (!recovery_has_same_history(node, model->nodes[replica]) ||
               node->figures.offset > model->nodes[replica]->figures.offset ||
               recovery_has_more(model, primary, other, replica));
}

/* With another policy, a power failure cuts off the end of the append-only file. */
static bool recovery_syncs_every_write(const struct model_node *node)
{
    return strcmp(node->settings.values[SETTING_APPENDFSYNC], "always") == 0;
}

struct recovery recovery_find(const struct model *model, int primary, int replica)
{
    const struct model_node *node = model->nodes[primary];
    int replicas[MODEL_REPLICAS_MAX];
    unsigned count = node->shard >= 0 ? model_shard_replicas(model, node->shard, replicas) : 0;
    struct recovery recovery = { .replica = replica != MODEL_NOBODY ? replica
                                                                    : recovery_best_replica(model,
                                                                          primary, replicas, count),
        .lost_replica = MODEL_NOBODY,
        .rival = MODEL_NOBODY,
        .disk = recovery_disk_of(node),
        .has_ended = node->contact == MODEL_PORT_CLOSED &&
                     !takeover_is_heard(model, node, model->merged_wall),
        .has_votes = takeover_can_be_elected(model, node) };
    int64_t most = -1;
    for (unsigned r = 0; r < count; r++) {
        const struct model_node *other = model->nodes[replicas[r]];
        if (model_node_is_lost(other) && recovery_may_have_data(model, other) &&
            recovery_last_known(other).offset > most) {
            recovery.lost_replica = replicas[r];
            most = recovery_last_known(other).offset;
        }
    }
    if (recovery.replica != MODEL_NOBODY) {
        const struct model_node *successor = model->nodes[recovery.replica];
        recovery.copy = recovery_copy_of(model, node, successor);
        bool is_unknown = model_node_deletes_strays_if_promoted(successor) &&
                          (successor->strays_unknown ||
                              (node->strays_unknown && node->contact == MODEL_ANSWERED));
        if (recovery.copy != RECOVERY_NO_COPY)
            recovery.strays = is_unknown ? RECOVERY_STRAYS_UNKNOWN
                                         : recovery_count_strays(model, recovery.replica);
        recovery.evicts = capacity_to_evict(successor) > 0 &&
                          capacity_find_room_as_primary(successor, node) == CAPACITY_EVICTS;
    }
    /* A replica of Redis or Valkey syncs from whichever node has the address of its primary now. */
    if (recovery.copy == RECOVERY_FULL_COPY && node->address.port == 0 &&
        recovery.lost_replica != MODEL_NOBODY && model->nodes[recovery.replica]->figures.link_up)
        recovery.copy = RECOVERY_OLD_COPY;
    for (unsigned r = 0; r < count && recovery.copy != RECOVERY_NO_COPY; r++)
        if (recovery_is_rival(model, primary, replicas[r], recovery.replica))
            recovery.rival = replicas[r];
    recovery.lost_has_more =
        recovery.lost_replica != MODEL_NOBODY && recovery.copy != RECOVERY_FULL_COPY;
    recovery.takes_over = recovery.disk != RECOVERY_DISK_FULL && recovery.copy != RECOVERY_NO_COPY;
    recovery.is_harmless =
        recovery.takes_over && recovery.has_ended && recovery.rival == MODEL_NOBODY &&
        !recovery.lost_has_more && !recovery.evicts && recovery.strays == 0 &&
        replica_json_of(model, model->nodes[recovery.replica]) == REPLICA_JSON_SAME &&
        recovery.disk == RECOVERY_DISK_EMPTY;
    return recovery;
}

/* Whether the node was promoted from a replica, and knows the lost primary as one without slots. */
static bool recovery_may_be_successor(const struct model *model, int primary, int index)
{
    const struct model_node *node = model->nodes[index];
    if (!finding_has_figures(node) || model_node_is_lost(node) || node->replica ||
        node->slot_count == 0 || node->figures.second_offset <= 0)
        return false;
    const struct model_view_line *line = model_find_line(model, index, primary);
    return line != NULL && line->node->range_count == 0;
}

static bool recovery_knows_owner(const struct model_view *view, unsigned slot)
{
    for (size_t i = 0; i < view->line_count; i++) {
        const struct model_view_node *node = view->lines[i].node;
        for (size_t r = 0; r < node->range_count; r++)
            if (node->ranges[r].first <= slot && slot <= node->ranges[r].last)
                return true;
    }
    return false;
}

/* Whether the node has the data of the lost primary's slots: it has keys in each of them, or this
 * is the one slot that step_failover.c has made it forget. Having been its replica proves nothing:
 * it may have been down while the primary got these slots. */
static bool recovery_has_remainder(const struct model_node *node, const struct model_node *lost)
{
    struct model_last_seen known = recovery_last_known(lost);
    unsigned with_keys = 0, first = 0, last;
    if (known.replid[0] != '\0' && strcmp(known.replid, node->figures.replid2) == 0 &&
        known.offset >= node->figures.second_offset)
        return false; /* the primary was seen with writes that this node never got */
    for (size_t i = 0; i < node->stray_count; i++)
        with_keys += slot_set_has(&lost->slots, node->strays[i].slot);
    return (with_keys > 0 && with_keys == lost->slot_count) ||
           (lost->slot_count == 1 && slot_set_next_range(&lost->slots, &first, &last) &&
               !recovery_knows_owner(&node->view, first));
}

int recovery_find_successor(const struct model *model, int primary)
{
    const struct model_node *lost = model->nodes[primary];
    int successor = MODEL_NOBODY;
    int64_t most = -1;
    if ((lost->contact < MODEL_NO_ANSWER && lost->address.port != 0) ||
        lost->health == MODEL_HIDDEN || takeover_is_heard(model, lost, model->merged_wall) ||
        model_best_replica(model, lost) != MODEL_NOBODY)
        return MODEL_NOBODY;
    for (int i = 0; i < (int)model->node_count; i++) {
        if (!recovery_may_be_successor(model, primary, i) ||
            !recovery_has_remainder(model->nodes[i], lost))
            continue;
        int64_t keys = model_node_count_strays(model->nodes[i], &lost->slots);
        if (keys > most) {
            successor = i;
            most = keys;
        }
    }
    return successor;
}

bool recovery_has_candidate(const struct model *model, int primary)
{
    const struct model_node *lost = model->nodes[primary];
    for (size_t i = 0; i < model->node_count; i++) {
        const struct model_node *node = model->nodes[i];
        if (node->replica && node_id_equal(&node->primary, &lost->id) &&
            !model_node_is_lost(node) && !node->no_failover &&
            recovery_copy_of(model, lost, node) != RECOVERY_NO_COPY)
            return true;
    }
    return false;
}

bool recovery_is_automatic(const struct model *model, int primary, const struct recovery *recovery)
{
    return recovery->has_votes && recovery->replica != MODEL_NOBODY &&
           recovery->copy != RECOVERY_NO_COPY && !model->nodes[recovery->replica]->no_failover &&
           recovery->replica == model_best_replica(model, model->nodes[primary]) &&
           !takeover_is_overdue(model, model->nodes[primary]);
}

struct finding_text recovery_describe_copy(
    const struct model *model, int primary, const struct recovery *recovery)
{
    const struct model_node *node = model->nodes[primary],
                            *replica = model->nodes[recovery->replica];
    struct finding_text text, name = finding_node_name(model, recovery->replica);
    struct format own, all, age;
    if (model_has_other_data(model, replica))
        text_print(text.text, sizeof text.text,
            "%s has only the keys of another shard, because it has not synchronized yet",
            name.text);
    else if (replica->figures_at == 0)
        text_print(
            text.text, sizeof text.text, "%s doesn't report how many keys it has", name.text);
    else if (node->figures_at != 0 && node->figures.keys >= replica->figures.keys)
        text_print(text.text, sizeof text.text, "%s has %s of %s", name.text,
            format_count(&own, replica->figures.keys), format_keys(&all, node->figures.keys));
    else if (node->figures_at == 0 && node->last_seen.slots > 0 &&
             node->last_seen.keys >= replica->figures.keys)
        text_print(text.text, sizeof text.text, "%s has %s of the %s seen %s ago", name.text,
            format_count(&own, replica->figures.keys), format_keys(&all, node->last_seen.keys),
            format_duration(&age, model_last_seen_age(model, node)));
    else
        text_print(text.text, sizeof text.text, "%s has %s", name.text,
            format_keys(&all, replica->figures.keys));
    size_t len = strlen(text.text);
    if (recovery->copy != RECOVERY_FULL_COPY && !model_node_reads(replica, node))
        text_print(text.text + len, sizeof text.text - len,
            ", and its %s may be unable to read data from %s", replica->figures.version,
            node->figures.version);
    return text;
}

/* " (replica 7004 may have more ...)", with what it had if that is known. */
static void recovery_describe_lost_replica(
    const struct model *model, int replica, char *text, size_t size)
{
    int64_t keys = recovery_last_known(model->nodes[replica]).keys;
    struct format count;
    text_print(text, size, " (replica %s may have more%s%s: copy its files before you start it)",
        finding_node_name(model, replica).text, keys > 0 ? ", and last had " : "",
        keys > 0 ? format_keys(&count, keys) : "");
}

struct finding_text recovery_describe_loss(
    const struct model *model, int primary, const struct recovery *recovery)
{
    static const char *const losses[] = {
        [RECOVERY_NO_COPY] = "the keys of %s are lost",
        [RECOVERY_OLD_COPY] = "more recent writes to %s are lost",
        [RECOVERY_FULL_COPY] = "at most the last writes to %s are lost",
    };
    struct finding_text text, copy = recovery_describe_copy(model, primary, recovery),
                              name = finding_node_name(model, primary);
    char loss[120];
    text_print(loss, sizeof loss, losses[recovery->copy], name.text);
    text_print(text.text, sizeof text.text, "%s; %s%s%s", copy.text,
        recovery->strays > 0 ? "apart from keys of other shards, " : "",
        !recovery->is_harmless && capacity_to_evict(model->nodes[recovery->replica]) > 0
            ? "apart from evictions, "
            : "",
        recovery->is_harmless ? "no other node has more" : loss);
    size_t len = strlen(text.text);
    enum replica_json json = replica_json_of(model, model->nodes[recovery->replica]);
    if (json != REPLICA_JSON_SAME)
        len += text_print(text.text + len, sizeof text.text - len, "; %s",
            json == REPLICA_JSON_LACKS ? "any JSON documents may be lost too"
                                       : "JSON documents may be lost or differ");
    if (recovery->lost_has_more)
        recovery_describe_lost_replica(
            model, recovery->lost_replica, text.text + len, sizeof text.text - len);
    else if (recovery->rival != MODEL_NOBODY)
        text_print(text.text + len, sizeof text.text - len, " (replica %s may have other keys)",
            finding_node_name(model, recovery->rival).text);
    return text;
}

/* Whether a start may delete keys that the node's files have in the slots of others. They can't be
 * counted while it is down. A node that was never seen may run what the others do. */
static bool recovery_start_deletes_strays(const struct model *model, const struct model_node *node)
{
    if (node->replica || recovery_disk_of(node) == RECOVERY_DISK_EMPTY)
        return false;
    if (node->figures_at != 0)
        return model_node_deletes_strays(node);
    if (node->last_seen.wall != 0)
        return strncmp(node->last_seen.version, "valkey ", 7) == 0;
    for (size_t i = 0; i < model->node_count; i++)
        if (model_node_deletes_strays(model->nodes[i]))
            return true;
    return false;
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
    bool is_copied =
        disk != RECOVERY_DISK_FULL && (aof == MODEL_AOF_UNCERTAIN || aof == MODEL_AOF_INCOMPLETE);
    text_print(text.text, sizeof text.text, "start %s again%s%s%s",
        finding_node_name(model, node).text,
        model->nodes[node]->address.port == 0 ? " from its old files" : "",
        disk == RECOVERY_DISK_FULL ? " with appendonly yes"
        : aof == MODEL_AOF_UNCERTAIN
            ? " after you have copied its directory (with appendonly yes, unless CONFIG SET had "
              "enabled that and no rewrite had finished)"
        : disk == RECOVERY_DISK_UNKNOWN
            ? " (with appendonly yes if it was writing an append-only file)"
        : aof == MODEL_AOF_INCOMPLETE ? " after you have copied its directory (with appendonly no, "
                                        "unless its log shows that the rewrite had finished)"
                                      : "",
        is_copied || !recovery_start_deletes_strays(model, model->nodes[node])
            ? ""
            : ", but copy its files first (Valkey deletes any keys in the slots of other shards)");
    return text;
}

struct finding_text recovery_describe_alternative(
    const struct model *model, int primary, const struct recovery *recovery)
{
    struct finding_text text, name = finding_node_name(model, primary);
    const char *format = "first make sure that %s isn't running";
    if (!recovery->takes_over) {
        format = "it is safer to %s";
        text_print(name.text, sizeof name.text, "%s%s",
            recovery->copy == RECOVERY_NO_COPY || recovery_syncs_every_write(model->nodes[primary])
                ? ""
                : "back up the replica's keys, and ",
            recovery_describe_start(model, primary).text);
    } else if (model->nodes[primary]->figures.aof == MODEL_AOF_UNCERTAIN &&
               recovery->copy == RECOVERY_FULL_COPY) {
        format = "the append-only file of %s may be incomplete, so copy its directory, and don't "
                 "start it before the takeover";
    } else if (recovery->disk == RECOVERY_DISK_UNKNOWN) {
        format = "if %s was writing an append-only file (after CONFIG SET, a rewrite must have "
                 "finished), back up the replica's keys, and restart the primary with appendonly "
                 "yes instead";
    } else if (recovery->copy == RECOVERY_OLD_COPY) {
        format = "first check which data %s and its other replicas have on their disks";
    } else if (recovery->has_ended && recovery->disk != RECOVERY_DISK_EMPTY) {
        format = "copy the files of %s, and don't start it before the takeover";
    }
    text_print(text.text, sizeof text.text, format, name.text);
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
            "OTHER replace OLD-ID %s:%u (slotctl -h OTHER check shows the ID)",
            finding_node_name(model, 0).text, node->address.ip, node->address.port);
    return text;
}

struct finding_text recovery_advise_return(const struct model *model, int index)
{
    const struct model_node *node = model->nodes[index];
    int primary = node->shard >= 0 ? model->shards[node->shard].primary : MODEL_NOBODY;
    struct finding_text text = {
        "start it again; if keys have been missing since it failed, copy "
        "its files first, because its primary's data will replace its own"
    };
    if (primary == MODEL_NOBODY || primary == index)
        return text;
    const struct model_node *other = model->nodes[primary];
    bool is_lost = model_node_is_lost(other);
    if (node->replica &&
        (!recovery_may_have_data(model, node) || (!is_lost && recovery_has_followed(node, other))))
        return (struct finding_text){ "start it again" };
    const char *why = NULL;
    if (is_lost)
        why = "is down, too, and may come back with older data";
    else if (finding_has_figures(other) && recovery_lacks_most(node, other->figures.keys))
        why = "lacks most of the keys that it had";
    else if (finding_has_figures(other) && other->figures.uptime >= 0 &&
             other->figures.uptime * 1000 <= takeover_lost_for(model, node) + SLACK_MS)
        why = "may have been restarted with older data since it failed";
    if (why != NULL)
        text_print(text.text, sizeof text.text,
            "start it again only after you have copied its files: they will be overwritten with "
            "the data of %s, which %s",
            finding_node_name(model, primary).text, why);
    return text;
}

/* "7004 or 7005": the replicas that don't answer and may have data on their disks, except one.
 * Which has the newest can't be known: files may be older than the offsets that were last seen. */
static struct finding_text recovery_name_lost_replicas(
    const struct model *model, int primary, int except, const char *separator)
{
    struct finding_text text = { "" };
    int replicas[MODEL_REPLICAS_MAX], shard = model->nodes[primary]->shard;
    unsigned count = shard >= 0 ? model_shard_replicas(model, shard, replicas) : 0;
    size_t len = 0;
    for (unsigned r = 0; r < count; r++) {
        const struct model_node *node = model->nodes[replicas[r]];
        if (replicas[r] != except && model_node_is_lost(node) &&
            recovery_may_have_data(model, node))
            len += text_print(text.text + len, sizeof text.text - len, "%s%s",
                len > 0 ? separator : "", finding_node_name(model, replicas[r]).text);
    }
    return text;
}

/* Continues "no other node has its keys". Empty: no node has leftovers of the primary's slots. */
static struct finding_text recovery_describe_leftovers(const struct model *model, int primary)
{
    struct finding_text text = { "" };
    for (int i = 0; i < (int)model->node_count && text.text[0] == '\0'; i++)
        if (i != primary &&
            slot_set_overlaps(&model->nodes[i]->leftovers, &model->nodes[primary]->slots))
            text_print(text.text, sizeof text.text,
                ", except for copies of some slots that may be outdated, such as on %s",
                finding_node_name(model, i).text);
    return text;
}

/* No replica that answers has the data. If the primary saves nothing, it comes back empty, and its
 * replicas would copy that. */
static void recovery_advise_start(const struct model *model, int primary,
    const struct recovery *recovery, char *text, size_t size)
{
    struct finding_text name = finding_node_name(model, primary),
                        replicas =
                            recovery_name_lost_replicas(model, primary, MODEL_NOBODY, " or "),
                        others = recovery_name_lost_replicas(
                            model, primary, recovery->lost_replica, " and "),
                        start = recovery_describe_start(model, primary), copy = { "" };
    if (recovery->replica != MODEL_NOBODY)
        text_print(copy.text, sizeof copy.text, " (%s)",
            recovery_describe_copy(model, primary, recovery).text);
    if (recovery->lost_replica == MODEL_NOBODY && recovery->disk == RECOVERY_DISK_EMPTY)
        text_print(text, size,
            "start %s again to serve these slots. Its keys are lost: it saves nothing to disk, and "
            "no other node has them%s%s",
            name.text, copy.text, recovery_describe_leftovers(model, primary).text);
    else if (recovery->lost_replica == MODEL_NOBODY)
        text_print(text, size, "%s: no other node has its keys%s%s", start.text, copy.text,
            recovery_describe_leftovers(model, primary).text);
    else if (recovery->disk == RECOVERY_DISK_EMPTY)
        text_print(text, size,
            "%s and let it take over before you start %s, which saves nothing to disk and would "
            "come back empty%s%s%s",
            recovery_describe_start(model, recovery->lost_replica).text, name.text,
            others.text[0] != '\0' ? ". Before you start " : "", others.text,
            others.text[0] != '\0' ? ", copy the files there, which may have newer data" : "");
    else if (recovery->disk != RECOVERY_DISK_FULL)
        text_print(text, size,
            "find out whether %s or its replica %s has the newest data on disk; slotctl can't "
            "tell. "
            "Start that node first, and if it is a replica, let it take over: otherwise the data "
            "of %s replaces its own",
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
    if (recovery->disk == RECOVERY_DISK_EMPTY)
        return (struct finding_text){ "saves nothing to disk, so it would come back empty" };
    if (recovery->disk == RECOVERY_DISK_UNKNOWN)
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

/* What to do before the primary is started from its append-only file, which replaces the keys of
 * the replica. Empty if that file has all writes. */
static struct finding_text recovery_advise_backup(
    const struct model *model, int primary, int replica)
{
    struct finding_text text = { "" };
    if (!recovery_syncs_every_write(model->nodes[primary]))
        text_print(text.text, sizeof text.text,
            "run SAVE on %s and copy its RDB file (for slotctl restore --missing, if a crash of "
            "the host has lost writes), and ",
            finding_node_name(model, replica).text);
    return text;
}

/* The replica has data. The primary may have saved writes that no replica has received, above all
 * if it was shut down cleanly. */
static void recovery_advise_takeover(const struct model *model, int primary,
    const struct recovery *recovery, const char *command, char *text, size_t size)
{
    char aof[2 * sizeof(struct finding_text)] = "";
    struct finding_text name = finding_node_name(model, primary),
                        replica = finding_node_name(model, recovery->replica),
                        copy = recovery_describe_copy(model, primary, recovery), file = { "" },
                        rival = { "" }, unreachable = { "" };
    if (!recovery->has_ended)
        text_print(unreachable.text, sizeof unreachable.text,
            "make sure that %s isn't running, which slotctl can't verify from here. Then ",
            name.text);
    /* With a full copy, the takeover is safe whether or not the file is complete. */
    if (recovery->disk == RECOVERY_DISK_UNKNOWN &&
        (model->nodes[primary]->figures.aof != MODEL_AOF_UNCERTAIN ||
            recovery->copy != RECOVERY_FULL_COPY))
        text_print(aof, sizeof aof,
            "if %s was writing an append-only file when it stopped (after CONFIG SET, its log must "
            "show a finished rewrite), %sstart %s again with appendonly yes; otherwise ",
            name.text, recovery_advise_backup(model, primary, recovery->replica).text, name.text);
    if (recovery->disk != RECOVERY_DISK_EMPTY)
        text_print(file.text, sizeof file.text,
            "copy the RDB file of %s (slotctl restore FILE --missing can later restore keys that "
            "%s lacks), and ",
            name.text, replica.text);
    if (recovery->rival != MODEL_NOBODY)
        text_print(rival.text, sizeof rival.text,
            "run SAVE on %s and copy its RDB file (it may have other keys), and ",
            finding_node_name(model, recovery->rival).text);
    text_print(text, size, "%s%s%s%slet %s take over before you start %s again: %s, and %s %s: %s",
        unreachable.text, aof, file.text, rival.text, replica.text, name.text, copy.text, name.text,
        recovery_reason(model->nodes[primary], recovery).text, command);
}

void recovery_advise(const struct model *model, int primary, const struct recovery *recovery,
    const char *command, char *text, size_t size)
{
    size_t len = 0;
    if (recovery->evicts && recovery->copy != RECOVERY_NO_COPY)
        len = text_print(
            text, size, "%s. Then ", capacity_describe_eviction(model, recovery->replica).text);
    if (recovery->strays > 0)
        len += text_print(
            text + len, size - len, "%s. Then ", recovery_describe_strays(model, recovery).text);
    text += len;
    size -= len;
    if (recovery->replica == MODEL_NOBODY || recovery->copy == RECOVERY_NO_COPY)
        recovery_advise_start(model, primary, recovery, text, size);
    else if (recovery->lost_has_more && recovery->disk != RECOVERY_DISK_FULL)
        text_print(text, size,
            "first %s%s: this replica may have more keys than %s. Then run slotctl check again",
            model->nodes[primary]->address.port == 0 ? "copy the replica's files, and " : "",
            recovery_describe_start(model, recovery->lost_replica).text,
            finding_node_name(model, recovery->replica).text);
    else if (recovery->takes_over)
        recovery_advise_takeover(model, primary, recovery, command, text, size);
    else
        text_print(text, size,
            "%s%s. If that is impossible, let its replica take over, which may lack the last "
            "writes (%s): %s",
            recovery_advise_backup(model, primary, recovery->replica).text,
            recovery_describe_start(model, primary).text,
            recovery_describe_copy(model, primary, recovery).text, command);
}
