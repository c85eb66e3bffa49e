#include "console/model/spare.h"

#include "common/text.h"
#include "console/model/acl_users.h"
#include "console/model/capacity.h"
#include "console/model/recovery.h"
#include "console/model/replica_json.h"
#include "console/model/takeover.h"
#include <string.h>
#include <sys/param.h>

/* A replica that answers and, as far as that is known, has its primary's data. */
static bool spare_works(const struct model_node *node)
{
    return node->replica && node->contact == MODEL_ANSWERED && !model_node_is_lost(node) &&
           (node->figures_at == 0 || node->figures.link_up);
}

static bool spare_agree(
    const struct model_node *one, const struct model_node *other, enum setting setting)
{
    return strcmp(one->settings.values[setting], other->settings.values[setting]) == 0;
}

/* Whether the node logs in as the replicas of this primary do. If none works, the primary's own
 * directives stand in for theirs, though it needs no masterauth as long as it is a primary. */
static bool spare_has_login(
    const struct model *model, const struct model_node *node, const struct model_node *primary)
{
    const struct model_node *example = primary;
    for (size_t i = 0; i < model->node_count; i++)
        if (model->nodes[i]->shard == primary->shard && spare_works(model->nodes[i]))
            example = model->nodes[i];
    return spare_agree(node, example, SETTING_PRIMARY_USER) &&
           (spare_agree(node, example, SETTING_PRIMARY_PASSWORD) ||
               example->settings.values[SETTING_PRIMARY_PASSWORD][0] == '\0');
}

bool spare_is_denied(const struct model_node *node, const struct model_node *primary)
{
    const char *user = node->settings.values[SETTING_PRIMARY_USER];
    return node->settings.known[SETTING_PRIMARY_USER] &&
           acl_users_deny_replication(
               buffer_bytes(&primary->users), user[0] != '\0' ? user : "default");
}

const char *spare_find_sync_obstacle(
    const struct model_node *node, const struct model_node *primary)
{
    if (model_node_has_disk_error(node) || node->has_unsaved_conf ||
        (model_node_has_disk_error(primary) && !model_node_is_slotd(primary)))
        return "one of the two nodes has disk errors";
    if (model_node_is_at_maxclients(primary))
        return "the primary has reached maxclients";
    if (spare_is_denied(node, primary))
        return "the primary doesn't allow the replica's ACL user to run PSYNC";
    return setting_has_wrong_password(&node->settings, &primary->settings)
               ? "the replica's masterauth is not the primary's password"
               : NULL;
}

bool spare_check_full_sync(const struct model *model, int replica, int primary, struct error *error)
{
    const char *obstacle = spare_find_sync_obstacle(model->nodes[replica], model->nodes[primary]);
    if (obstacle != NULL)
        return error_set(error,
            "%s must be emptied for a full sync, which would probably fail: %s. Repair that first",
            finding_node_name(model, replica).text, obstacle);
    if (!model_node_is_slotd(model->nodes[replica]) &&
        setting_number(&model->nodes[replica]->settings, SETTING_VALIDITY_FACTOR, 1) == 0)
        return error_set(error,
            "%s must be emptied for a full sync, and could then be elected without keys, because "
            "its cluster-replica-validity-factor is 0. Raise it first, both with CONFIG SET and in "
            "its configuration file",
            finding_node_name(model, replica).text);
    return true;
}

/* Whether the replica could copy the data of this primary: it can read that version's format, and
 * the same login works there as at its current primary. Otherwise, moving it would leave both shards
 * without a replica. One that has the only copy of keys or JSON documents must stay where it is. */
static bool spare_can_follow(
    const struct model *model, const struct model_node *node, const struct model_node *primary)
{
    int present = model_find_id(model, &node->primary);
    if (model_has_surplus(model, node) ||
        replica_json_is_only_copy(model, model_find_id(model, &node->id)))
        return false;
    if (spare_find_sync_obstacle(node, primary) != NULL ||
        recovery_find_unreadable(model, model_find_id(model, &node->id)) != MODEL_NOBODY)
        return false;
    if (node->figures.json_used && model_node_lacks_json(primary, node))
        return false; /* it would appear to have the only copy of documents */
    return model_node_reads_all(node, primary) && !capacity_loses_keys(node, primary) &&
           present != MODEL_NOBODY &&
           spare_agree(model->nodes[present], primary, SETTING_PASSWORD) &&
           spare_has_login(model, node, primary);
}

/* The primary of a shard; NULL: it has none that works. */
static const struct model_node *spare_primary(const struct model *model, int shard)
{
    int primary = shard >= 0 ? model->shards[shard].primary : MODEL_NOBODY;
    return primary != MODEL_NOBODY && !model_node_is_lost(model->nodes[primary])
               ? model->nodes[primary]
               : NULL;
}

/* A primary counts good replicas only if it requires some. If the directive can't be read, it may
 * require all of them. */
static bool spare_is_needed(const struct model *model, const struct model_node *node)
{
    const struct model_node *primary = spare_primary(model, node->shard);
    if (primary == NULL || primary->figures_at == 0 || primary->slot_count == 0 ||
        !spare_works(node))
        return false;
    int64_t good = primary->figures.good_replicas;
    return good > 0 && good <= setting_number(&primary->settings, SETTING_MIN_REPLICAS, good);
}

struct finding_text spare_describe_need(const struct model *model, int replica)
{
    const struct model_node *node = model->nodes[replica];
    struct finding_text text = { "" };
    if (spare_is_needed(model, node))
        text_print(text.text, sizeof text.text,
            "without %s, %s may refuse writes because of min-replicas-to-write",
            finding_node_name(model, replica).text,
            finding_node_name(model, model->shards[node->shard].primary).text);
    return text;
}

/* A connection that drops packets counts as up until repl-timeout. */
static bool spare_lags(const struct model_node *primary, const struct model_node *node)
{
    return takeover_misses_pings(node) || recovery_is_far_behind(primary, node);
}

/* Whether a replica would protect the primary's keys as well as the one that leaves: by taking over
 * after a failure, by keeping them if the primary restarts without them, and on disk. */
static bool spare_can_substitute(const struct model_node *primary, const struct model_node *node,
    const struct model_node *leaving)
{
    enum model_saving saving = model_node_saving(primary);
    return node->no_failover <= leaving->no_failover && !node->has_unsaved_conf &&
           (saving == MODEL_SAVES_AOF ||
               recovery_notices_empty_primary(node) >= recovery_notices_empty_primary(leaving)) &&
           MAX(saving, model_node_saving(node)) >= model_node_saving(leaving);
}

/* How many replicas the shard has without this one; 0 also if those are all on the host of their
 * primary, and this one isn't. Those with fewer keys or writes, or less of the JSON documents,
 * don't count; nor do those that are no substitute for this one. */
static unsigned spare_count_others(const struct model *model, const struct model_node *without)
{
    const struct model_shard *shard = &model->shards[without->shard];
    const struct model_node *primary = spare_primary(model, without->shard);
    unsigned count = 0, elsewhere = 0;
    for (unsigned m = 0; primary != NULL && m < shard->member_count; m++) {
        const struct model_node *node = model->nodes[shard->members[m]];
        enum replica_json json = replica_json_of(model, node);
        if (node != without && spare_works(node) &&
            model_missing_keys(model, node) <= model_missing_keys(model, without) &&
            spare_lags(primary, node) <= spare_lags(primary, without) &&
            spare_can_substitute(primary, node, without) &&
            capacity_loses_keys(node, primary) <= capacity_loses_keys(without, primary) &&
            model_node_has_skipped_writes(node) <= model_node_has_skipped_writes(without) &&
            json != REPLICA_JSON_LACKS && json >= replica_json_of(model, without)) {
            count++;
            elsewhere += !model_node_shares_host(node, primary);
        }
    }
    return elsewhere == 0 && count > 0 && !model_node_shares_host(without, primary) ? 0 : count;
}

int spare_find_replica(const struct model *model, int shard)
{
    const struct model_node *primary = spare_primary(model, shard);
    int best = MODEL_NOBODY;
    unsigned most = 0;
    for (int i = 0; primary != NULL && i < (int)model->node_count; i++) {
        const struct model_node *node = model->nodes[i];
        if (!spare_works(node) || node->shard < 0 || node->shard == shard ||
            spare_is_needed(model, node) || !spare_can_follow(model, node, primary))
            continue;
        unsigned others = spare_count_others(model, node);
        unsigned rank =
            others * 2 + !model_node_shares_host(node, primary) * 2 * MODEL_REPLICAS_MAX;
        if (others > 0 && rank > most) {
            best = i;
            most = rank;
        }
    }
    return best;
}

/* A replica of the shard that could change places with `other`; MODEL_NOBODY: there is none. */
static int spare_find_partner(const struct model *model, int shard, const struct model_node *other)
{
    const struct model_node *primary = spare_primary(model, shard),
                            *its = spare_primary(model, other->shard);
    for (int i = 0; i < (int)model->node_count; i++) {
        const struct model_node *node = model->nodes[i];
        if (node->shard == shard && spare_works(node) && spare_can_follow(model, node, its) &&
            spare_can_substitute(its, node, other) && spare_can_substitute(primary, other, node))
            return i;
    }
    return MODEL_NOBODY;
}

bool spare_find_swap(const struct model *model, int shard, int *own, int *other)
{
    const struct model_node *primary = spare_primary(model, shard);
    for (*other = 0; primary != NULL && *other < (int)model->node_count; (*other)++) {
        const struct model_node *node = model->nodes[*other];
        const struct model_node *its = node->shard >= 0 ? spare_primary(model, node->shard) : NULL;
        if (its == NULL || node->shard == shard || !spare_works(node) ||
            model_node_shares_host(node, primary) || model_node_shares_host(its, primary) ||
            spare_is_needed(model, node) || !spare_can_follow(model, node, primary))
            continue;
        *own = spare_find_partner(model, shard, node);
        if (*own != MODEL_NOBODY)
            return true;
    }
    return false;
}

/* A running primary with slots, but without a working replica; or MODEL_NOBODY. */
static int spare_find_orphan(const struct model *model)
{
    for (int i = 0; i < (int)model->node_count; i++)
        if (model->nodes[i]->slot_count > 0 && !model_node_is_lost(model->nodes[i]) &&
            model_best_replica(model, model->nodes[i]) == MODEL_NOBODY)
            return i;
    return MODEL_NOBODY;
}

struct finding_text spare_describe_migration(const struct model *model, int primary, size_t added)
{
    struct finding_text text = { "" };
    int orphan = spare_find_orphan(model), replicas[MODEL_REPLICAS_MAX];
    int shard = model->nodes[primary]->shard;
    unsigned count =
        orphan != MODEL_NOBODY && shard >= 0 ? model_shard_replicas(model, shard, replicas) : 0;
    for (unsigned r = 0; r < count && text.text[0] == '\0'; r++) {
        const struct model_node *replica = model->nodes[replicas[r]];
        if (!model_node_is_lost(replica) &&
            strcmp(replica->settings.values[SETTING_REPLICA_MIGRATION], "no") != 0 &&
            (int64_t)(count + added) >
                setting_number(&replica->settings, SETTING_MIGRATION_BARRIER, 1))
            text_print(text.text, sizeof text.text,
                "warning: %s has no working replica, so replica %s may migrate to it, which can "
                "leave %s without a synchronized replica. To prevent that, first run slotctl "
                "config set cluster-allow-replica-migration no",
                finding_node_name(model, orphan).text, finding_node_name(model, replicas[r]).text,
                finding_node_name(model, primary).text);
    }
    return text;
}
