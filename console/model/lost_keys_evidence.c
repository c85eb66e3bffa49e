#include "console/model/lost_keys_evidence.h"

#include "common/heartbeat.h"
#include "common/text.h"
#include "console/model/format.h"
#include "console/model/lost_keys.h"
#include "console/model/recovery.h"
#include "console/model/shards.h"
#include <string.h>
#include <sys/param.h>

bool lost_keys_was_last_copy(const struct model_last_seen *seen, const struct model_node *node)
{
    return seen->is_replica && node->last_seen.slots > 0 && !node->last_seen.is_replica &&
           strcmp(node->last_seen.run_id, node->run_id) == 0;
}

/* A file from before several failovers has a replication ID that wasn't seen. But offsets keep
 * growing through failovers and restarts, except for restarts from an append-only file or without
 * a replication backlog. */
int64_t lost_keys_count_rolled_back(
    const struct model_last_seen *seen, const struct model_node *node)
{
    struct model_last_seen related = *seen;
    if (node->figures.aof == MODEL_AOF_OFF && seen->saving != MODEL_SAVES_AOF)
        memcpy(related.replid, recovery_find_branch(node).replid, sizeof related.replid);
    int64_t bytes = recovery_count_rolled_back(&related, node);
    return bytes > 0 ? bytes : recovery_count_beyond_aof(node, seen->replid, seen->offset);
}

/* The end of a report of lost writes, after the name of the primary. */
static const char *lost_keys_describe_rollback(
    const struct model_last_seen *seen, const struct model_node *node)
{
    if (recovery_count_beyond_aof(node, seen->replid, seen->offset) > 0)
        return seen == &node->last_seen || seen->is_replica
                   ? "was restarted with an older append-only file"
                   : "took over without them, or was restarted with an older append-only file";
    return node->figures.backlog_start > 0 &&
                   node->figures.backlog_start < node->figures.second_offset
               ? "has older data after a failover or a restart"
               : "was restarted with an older RDB file";
}

/* Whether the file predates a move out of the shard, so that the missing writes may only be the
 * deletions of the moved keys. Depending on the server, it has deleted, hidden or imported them. */
static bool lost_keys_has_loaded_moved_keys(
    const struct model_last_seen *seen, const struct model_node *node)
{
    const struct model_figures *figures = &node->figures;
    return figures->loaded_keys > seen->keys &&
           (figures->keys == seen->keys || node->hidden_keys > 0 || node->view.move_count > 0);
}

bool lost_keys_find_rollback(const struct model *model, int primary,
    const struct model_last_seen *seen, int64_t wall, struct model_event *loss)
{
    const struct model_node *node = model->nodes[primary];
    int64_t bytes = lost_keys_count_rolled_back(seen, node);
    struct format size, left, all;
    if (bytes == 0)
        return false;
    /* A replica doesn't know whether its primary had unsaved changes, and a last copy may have been
     * restored. */
    bool certain = !lost_keys_was_last_copy(seen, node) &&
                   recovery_count_rolled_back(seen, node) > 0 &&
                   !lost_keys_has_loaded_moved_keys(seen, node) &&
                   !(seen->is_replica && (recovery_may_be_control(bytes) || seen->expires > 0));
    *loss = lost_keys_event(&node->id, wall, certain);
    text_print(loss->text, sizeof loss->text, "shard %s %s lost at least %s of writes: %s %s",
        model->shards[node->shard].letter, certain ? "has" : "may have", format_bytes(&size, bytes),
        finding_node_name(model, primary).text, lost_keys_describe_rollback(seen, node));
    size_t len = strlen(loss->text);
    if (node->figures.keys < seen->keys)
        text_print(loss->text + len, sizeof loss->text - len, ". It now has %s instead of %s",
            format_keys(&left, node->figures.keys), format_count(&all, seen->keys));
    return true;
}

int64_t lost_keys_shared_offset(const struct model_last_seen *seen, const struct model_node *node)
{
    struct recovery_branch branch = recovery_find_branch(node);
    return seen->offset > 0 && branch.offset > 0 && strcmp(branch.replid, seen->replid) == 0
               ? branch.offset - 1
               : -1;
}

/* A node that was promoted straight from its append-only file reports the old ID only for that
 * file. */
int64_t lost_keys_count_missed(const struct model_last_seen *seen, const struct model_node *node)
{
    const struct model_figures *own = &node->figures;
    int64_t shared = lost_keys_shared_offset(seen, node);
    if (seen->replid[0] != '\0' && strcmp(own->loaded_replid, seen->replid) == 0 &&
        own->second_offset == own->loaded_offset + 1)
        shared = own->loaded_offset;
    return shared < 0 || shared > seen->offset || heartbeat_may_explain(seen->offset - shared)
               ? 0
               : seen->offset - shared;
}

bool lost_keys_has_missed_many(const struct model_last_seen *seen, const struct model_node *node)
{
    return !seen->is_replica && strcmp(seen->run_id, node->run_id) != 0 &&
           seen != &node->last_seen &&
           lost_keys_count_missed(seen, node) > MODEL_KEY_BYTES * MAX(FEW, seen->keys / FEW_OF);
}

/* The writes may have been harmless, such as the deletion of expired keys. */
struct model_event lost_keys_describe_missed(
    const struct model *model, int primary, const struct model_last_seen *seen, int64_t wall)
{
    const struct model_node *node = model->nodes[primary];
    struct model_event loss = lost_keys_event(&node->id, wall, false);
    struct format size;
    text_print(loss.text, sizeof loss.text,
        "shard %s may have lost keys or newer values: %s took over without at least %s of writes",
        model->shards[node->shard].letter, finding_node_name(model, primary).text,
        format_bytes(&size, lost_keys_count_missed(seen, node)));
    return loss;
}

/* Bus messages carry an offset, but no replication ID. So the offset is ignored:
 * - unless the successor continues the replication history in which the failed node was last seen;
 * - if the failed node has answered a poll, because slotctl reads the offset only in its first one;
 * - if the successor has reached it, because the failed node may have been its replica by then. */
const struct model_last_seen *lost_keys_find_announced(
    const struct model *model, int primary, struct model_event *loss)
{
    const struct model_node *node = model->nodes[primary];
    if (strcmp(node->last_seen.replid, node->figures.replid) == 0)
        return NULL;
    for (size_t i = 0; i < model->node_count; i++) {
        const struct model_node *former = model->nodes[i];
        struct model_last_seen announced = former->last_seen;
        announced.offset = model_shards_offset(model, &former->id);
        if (announced.slots > 0 && announced.offset > node->figures.offset && !former->replica &&
            former->figures_at == 0 && model_node_is_lost(former) &&
            lost_keys_has_missed_many(&announced, node)) {
            *loss = lost_keys_describe_missed(model, primary, &announced, model->merged_wall);
            return &former->last_seen;
        }
    }
    return NULL;
}

static bool lost_keys_is_silent(const struct model *model, int replica)
{
    return !finding_has_figures(model->nodes[replica]) || model->nodes[replica]->figures.loading;
}

void lost_keys_name_silent_replica(const struct model *model, int primary, struct model_event *loss)
{
    int replica = model_find_replica(model, primary, lost_keys_is_silent);
    size_t len = strlen(loss->text);
    if (replica != MODEL_NOBODY)
        text_print(loss->text + len, sizeof loss->text - len,
            ". Replica %s couldn't be checked, so they may be back if it has taken over since",
            finding_node_name(model, replica).text);
}

/* Whether the primary that was seen has restarted, and is in sync with this successor although it
 * has loaded no keys, either from a file or in a full sync. */
static bool lost_keys_has_inherited_refill(
    const struct model *model, const struct model_last_seen *seen, const struct model_node *node)
{
    /* A successor's backlog can bring a node with an empty file up to date. So the node must have
     * been a primary again, and have served a full sync. */
    if (node->shard < 0 || seen->is_replica || strcmp(node->figures.replid2, seen->replid) == 0)
        return false;
    const struct model_shard *shard = &model->shards[node->shard];
    for (unsigned m = 0; m < shard->member_count; m++) {
        const struct model_node *former = model->nodes[shard->members[m]];
        if (seen == &former->last_seen)
            return former != node && finding_has_figures(former) && former->figures.link_up &&
                   strcmp(former->figures.replid, node->figures.replid) == 0 &&
                   strcmp(former->run_id, seen->run_id) != 0 && recovery_started_empty(former) &&
                   former->figures.full_syncs > 0;
    }
    return false;
}

/* Whether a shard with other slots was seen with this origin. A node has that origin after it has
 * joined that shard, as the nodes of a drained one do. */
static bool lost_keys_is_foreign_origin(
    const struct model *model, const struct model_last_seen *seen, const char *origin)
{
    for (size_t i = 0; i < model->node_count; i++) {
        const struct model_last_seen *other = &model->nodes[i]->last_seen;
        if (other->slots > 0 && other->first_slot != seen->first_slot && !other->is_refilled &&
            strcmp(other->origin, origin) == 0)
            return true;
    }
    return false;
}

/* Whether the process that was seen is still running, and so are all others that had its history. */
static bool lost_keys_none_has_restarted(
    const struct model *model, const struct model_last_seen *seen)
{
    bool is_found = false;
    for (size_t i = 0; i < model->node_count; i++) {
        const struct model_node *node = model->nodes[i];
        if (strcmp(node->last_seen.replid, seen->replid) == 0 &&
            (!finding_has_figures(node) || strcmp(node->last_seen.run_id, node->run_id) != 0))
            return false;
        is_found |= seen == &node->last_seen;
    }
    return is_found;
}

/* Redis and Valkey don't pass the ID on, and a node from another shard has its own. */
static bool lost_keys_has_new_origin(
    const struct model *model, const struct model_last_seen *seen, const struct model_node *node)
{
    const struct model_last_seen *own = &node->last_seen;
    const char *origin = node->figures.origin;
    return strlen(origin) == NODE_ID_LEN && own->wall != 0 &&
           strcmp(own->replid, seen->replid) == 0 && seen->origin[0] != '\0' &&
           strcmp(origin, seen->origin) != 0 && strcmp(origin, own->origin) != 0 &&
           !lost_keys_is_foreign_origin(model, seen, origin) &&
           (lost_keys_has_same_slots(seen, node) || !lost_keys_none_has_restarted(model, seen));
}

bool lost_keys_has_started_over(
    const struct model *model, const struct model_last_seen *seen, const struct model_node *node)
{
    return lost_keys_has_new_origin(model, seen, node) ||
           lost_keys_has_inherited_refill(model, seen, node);
}
