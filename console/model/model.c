/* Creating the model, its seeds, and what nodes report about each other. */
#include "console/model/model.h"

#include "console/model/build.h"
#include "console/model/capacity.h"
#include "console/model/poll.h"
#include "console/model/replica_json.h"

struct model *model_new(struct client *client, const struct address *seeds, size_t seed_count,
    const struct model_options *options)
{
    struct model *model = model_build_new();
    model->poll = model_poll_new(client, model, options);
    for (size_t i = 0; i < seed_count; i++)
        model_add_seed(model, &seeds[i]);
    return model;
}

void model_free(struct model *model)
{
    if (model != NULL) {
        model_poll_free(model->poll);
        model_build_free(model);
    }
}

bool model_add_seed(struct model *model, const struct address *address)
{
    static const struct node_id none;
    int known = model_find_address(model, address);
    if (known != MODEL_NOBODY) {
        model->nodes[known]->seed = true;
        return false;
    }
    int added = model_build_add(model, &none, address);
    model->nodes[added]->seed = true;
    if (model->rounds > 0)
        model_poll_now(model);
    return true;
}

void model_drop_seed(struct model *model, const struct address *address)
{
    for (size_t i = 0; i < model->node_count; i++)
        if (address_equal(&model->nodes[i]->address, address))
            model->nodes[i]->seed = false;
}

const struct model_view_line *model_find_line(const struct model *model, int from, int about)
{
    const struct model_node *node = model->nodes[about];
    return model_view_find(&model->nodes[from]->view, &node->id, node->place);
}

enum model_opinion model_opinion(const struct model *model, int from, int about, int64_t *pong_age)
{
    const struct model_node *viewer = model->nodes[from], *other = model->nodes[about];
    *pong_age = -1;
    if (!viewer->has_view)
        return MODEL_THINKS_NOTHING;
    if (from == about)
        return MODEL_THINKS_SELF;
    const struct model_view_line *line = model_find_line(model, from, about);
    for (size_t i = 0; line == NULL && i < viewer->view.line_count; i++) {
        const struct model_view_line *other_line = &viewer->view.lines[i];
        if ((other_line->node->flags & NODE_HANDSHAKE) &&
            address_equal(&other_line->node->address, &other->address))
            line = other_line;
    }
    if (line == NULL)
        return MODEL_THINKS_NOTHING;
    if (line->pong_received > 0) {
        int64_t age = viewer->view_wall - line->pong_received;
        *pong_age = age > 0 ? age : 0;
    }
    return line->node->flags & NODE_FAIL        ? MODEL_THINKS_FAIL
           : line->node->flags & NODE_PFAIL     ? MODEL_THINKS_PFAIL
           : line->node->flags & NODE_HANDSHAKE ? MODEL_THINKS_HANDSHAKE
           : !model_node_is_linked(other, line) ? MODEL_THINKS_NO_LINK
                                                : MODEL_THINKS_OK;
}

bool model_is_forgotten(const struct model *model, int about)
{
    unsigned others = 0;
    bool has_replica = false, knows_others = false, has_witness = false;
    if (model->nodes[about]->view.line_count < 2 || model->nodes[about]->contact != MODEL_ANSWERED)
        return false;
    for (int i = 0; i < (int)model->node_count; i++) {
        int64_t age;
        if (i == about || !model->nodes[i]->has_view || model->nodes[i]->contact != MODEL_ANSWERED)
            continue;
        if (model_opinion(model, i, about, &age) == MODEL_THINKS_NOTHING) {
            bool is_known = model_opinion(model, about, i, &age) != MODEL_THINKS_NOTHING;
            others++;
            knows_others |= is_known;
            has_witness |= is_known && model->nodes[i]->view.line_count > 1; /* it wasn't reset */
        } else if (model->nodes[i]->replica &&
                   node_id_equal(&model->nodes[i]->primary, &model->nodes[about]->id)) {
            has_replica = true; /* a replica can't forget its primary */
        } else {
            return false;
        }
    }
    /* Otherwise the node and its replica are another cluster. */
    return has_witness || (others > 1 && (!has_replica || knows_others));
}

bool model_is_outsider(const struct model *model, int about)
{
    for (int i = 0; model->nodes[about]->contact == MODEL_ANSWERED && i < (int)model->node_count;
        i++) {
        const struct model_node *other = model->nodes[i];
        if (other->slot_count > 0 && other->has_view && other->contact == MODEL_ANSWERED &&
            model_find_line(model, i, about) == NULL && model_find_line(model, about, i) != NULL)
            return true;
    }
    return false;
}

bool model_is_reached(const struct model *model, int index)
{
    int64_t age;
    for (int i = 0; i < (int)model->node_count; i++)
        if (model->nodes[i]->contact == MODEL_ANSWERED &&
            model_opinion(model, i, index, &age) == MODEL_THINKS_OK)
            return true;
    return false;
}

const char *model_opinion_text(enum model_opinion opinion)
{
    static const char *const texts[] = {
        [MODEL_THINKS_NOTHING] = "unknown",
        [MODEL_THINKS_SELF] = "self",
        [MODEL_THINKS_OK] = "ok",
        [MODEL_THINKS_NO_LINK] = "no link",
        [MODEL_THINKS_HANDSHAKE] = "handshake",
        [MODEL_THINKS_PFAIL] = "pfail",
        [MODEL_THINKS_FAIL] = "fail",
    };
    return texts[opinion];
}

int64_t model_keys_in_doubt(const struct model_figures *a, const struct model_figures *b)
{
    return llabs(a->offset - b->offset) / MODEL_KEY_BYTES + a->keys_margin + b->keys_margin;
}

int64_t model_missing_between(
    const struct model_figures *primary, const struct model_figures *replica)
{
    if (primary->keys < 0 || replica->keys < 0)
        return 0;
    int64_t missing = primary->keys - replica->keys - model_keys_in_doubt(primary, replica);
    return missing > 0 ? missing : 0;
}

static bool model_is_disconnected_replica(const struct model_node *node)
{
    return finding_has_figures(node) && node->figures.replica && !node->figures.link_up &&
           !node->figures.loading;
}

int model_find_mutual_replica(const struct model *model, const struct model_node *replica)
{
    int index = replica->replica ? model_find_id(model, &replica->primary) : MODEL_NOBODY;
    const struct model_node *other = index != MODEL_NOBODY ? model->nodes[index] : NULL;
    return other != NULL && model_is_disconnected_replica(replica) &&
                   model_is_disconnected_replica(other) &&
                   (!other->replica || node_id_equal(&other->primary, &replica->id))
               ? index
               : MODEL_NOBODY;
}

const struct model_node *model_primary_to_compare(
    const struct model *model, const struct model_node *replica)
{
    int index = replica->replica ? model_find_id(model, &replica->primary) : MODEL_NOBODY;
    if (index == MODEL_NOBODY)
        return NULL;
    const struct model_node *primary = model->nodes[index];
    return replica->contact == MODEL_ANSWERED && primary->contact == MODEL_ANSWERED &&
                   replica->figures.link_up && !replica->figures.loading &&
                   !primary->figures.loading
               ? primary
               : NULL;
}

static bool model_may_have_evicted(const struct model_node *node)
{
    return node->replica && node->figures.memory_max > 0 &&
           strcmp(node->settings.values[SETTING_REPLICA_IGNORES_MAXMEMORY], "no") == 0;
}

int64_t model_count_misplaced(const struct model_node *a, const struct model_node *b)
{
    const struct model_figures *own = &a->figures, *its = &b->figures;
    if ((!model_node_may_misplace_keys(a) && !model_node_may_misplace_keys(b)) ||
        (!model_node_has_databases(a) && !model_node_has_databases(b)) || own->replid[0] == '\0' ||
        strcmp(own->replid, its->replid) != 0 || model_may_have_evicted(a) ||
        model_may_have_evicted(b) || capacity_lacks_database(a, b) || capacity_lacks_database(b, a))
        return 0;
    int64_t first = own->first_database_keys - its->first_database_keys,
            others = own->keys - its->keys - first;
    int64_t count = (llabs(first) > llabs(others) ? llabs(first) : llabs(others)) -
                    model_keys_in_doubt(own, its);
    return count > 0 ? count : 0;
}

int64_t model_misplaced_keys(const struct model *model, const struct model_node *replica)
{
    const struct model_node *primary = model_primary_to_compare(model, replica);
    return primary != NULL ? model_count_misplaced(primary, replica) : 0;
}

const struct model_node *model_find_unread_primary(const struct model *model)
{
    for (size_t i = 0; i < model->node_count; i++)
        if (model->nodes[i]->slot_count > 0 && model->nodes[i]->run_id[0] == '\0')
            return model->nodes[i];
    return NULL;
}

bool model_may_have_keys(const struct model *model)
{
    return model->keys > 0 || model_find_unread_primary(model) != NULL;
}

bool model_are_full_caches(const struct model_figures *primary, const struct model_figures *replica)
{
    return primary->evicted > 0 && replica->evicted > 0 && primary->memory_max > 0 &&
           replica->memory_max >= primary->memory_max;
}

int64_t model_missing_keys(const struct model *model, const struct model_node *replica)
{
    const struct model_node *primary = model_primary_to_compare(model, replica);
    if (primary == NULL || (!model_node_ignores_maxmemory(replica) &&
                               model_are_full_caches(&primary->figures, &replica->figures)))
        return 0;
    int64_t misplaced = model_count_misplaced(primary, replica);
    if (misplaced > 0)
        return replica->awaits_full_sync ? 0 : misplaced;
    return model_missing_between(&primary->figures, &replica->figures);
}

/* A primary that has restarted has another replication ID. */
int64_t model_surplus_keys(const struct model *model, const struct model_node *replica)
{
    const struct model_node *primary = model_primary_to_compare(model, replica);
    if (primary == NULL || strcmp(primary->figures.replid, replica->figures.replid) != 0)
        return 0;
    int64_t misplaced = model_count_misplaced(primary, replica);
    if (misplaced > 0)
        return replica->awaits_full_sync ? 0 : misplaced;
    return model_missing_between(&replica->figures, &primary->figures);
}

enum model_holder {
    MODEL_KEEPS_NOTHING,
    MODEL_KEEPS_BY_VERSION, /* a newer server than its primary, but it may have had a full sync */
    MODEL_KEEPS_SOME,       /* no full sync since the failover, but it has rejected a command too */
    MODEL_KEEPS_BY_HISTORY, /* no full sync since the failover, or it doesn't answer */
};

/* A full sync clears a replica's second replication ID, but so does a restart. */
static enum model_holder model_rank_holder(
    const struct model *model, const struct model_node *replica)
{
    int index = replica->replica ? model_find_id(model, &replica->primary) : MODEL_NOBODY;
    const struct model_node *primary = index != MODEL_NOBODY ? model->nodes[index] : NULL;
    const struct model_figures *own = &replica->figures;
    if (primary == NULL || primary->contact != MODEL_ANSWERED ||
        !model_node_has_skipped_writes(primary))
        return MODEL_KEEPS_NOTHING;
    if (replica->contact != MODEL_ANSWERED)
        return MODEL_KEEPS_BY_HISTORY;
    if (own->keys <= 0 || own->loading)
        return MODEL_KEEPS_NOTHING;
    if (own->second_offset > 0 || primary->figures.full_syncs == 0)
        return model_node_has_skipped_writes(replica) ? MODEL_KEEPS_SOME : MODEL_KEEPS_BY_HISTORY;
    return model_node_has_skipped_writes(replica) || model_node_reads_all(primary, replica)
               ? MODEL_KEEPS_NOTHING
               : MODEL_KEEPS_BY_VERSION;
}

bool model_keeps_skipped_writes(const struct model *model, const struct model_node *replica)
{
    return replica->contact == MODEL_ANSWERED &&
           model_rank_holder(model, replica) != MODEL_KEEPS_NOTHING;
}

/* A restart clears the record of a replica that has skipped the same writes as its primary, so two
 * replicas of the same rank may differ. */
int model_find_other_holder(const struct model *model, int primary, int successor)
{
    enum model_holder least = MODEL_KEEPS_BY_VERSION;
    if (successor != MODEL_NOBODY && model_rank_holder(model, model->nodes[successor]) > least)
        least = model_rank_holder(model, model->nodes[successor]);
    for (int i = 0; i < (int)model->node_count; i++)
        if (i != successor &&
            node_id_equal(&model->nodes[i]->primary, &model->nodes[primary]->id) &&
            model_rank_holder(model, model->nodes[i]) >= least)
            return i;
    return MODEL_NOBODY;
}

/* Whether the shard has lost keys, and the replica has a larger data set from before the
 * failover. */
static bool model_predates_loss(const struct model *model, const struct model_node *replica)
{
    int primary = model_find_id(model, &replica->primary);
    if (!replica->has_lost_keys || primary == MODEL_NOBODY)
        return false;
    const struct model_figures *its = &model->nodes[primary]->figures;
    return its->keys >= 0 && replica->figures.keys > its->keys &&
           strcmp(replica->figures.replid, its->replid2) == 0;
}

bool model_had_surplus(const struct model *model, const struct model_node *replica)
{
    const struct model_node *primary = model_primary_to_compare(model, replica);
    return (replica->last_seen.had_surplus || model_predates_loss(model, replica)) &&
           replica->contact == MODEL_ANSWERED && replica->replica && replica->figures.keys != 0 &&
           !replica->awaits_full_sync &&
           (primary == NULL || primary->figures.keys < 0 ||
               strcmp(primary->figures.replid, replica->figures.replid) != 0);
}

bool model_has_surplus(const struct model *model, const struct model_node *replica)
{
    int primary = replica->replica ? model_find_id(model, &replica->primary) : MODEL_NOBODY;
    return model_surplus_keys(model, replica) > 0 || model_keeps_skipped_writes(model, replica) ||
           (primary != MODEL_NOBODY && !model_node_is_lost(model->nodes[primary]) &&
               model_had_surplus(model, replica));
}

/* Of a primary. One that was last seen as a replica may have been in another shard then. */
static const char *model_last_replid(const struct model_node *node)
{
    if (node->figures_at != 0)
        return node->figures.replica ? "" : node->figures.replid;
    return node->last_seen.is_replica || node->last_seen.slots == 0 ? "" : node->last_seen.replid;
}

/* Until it has synchronized, it has the replication ID of its previous primary. Redis also
 * synchronizes with whichever node has taken the address of its primary. */
int model_find_former_primary(const struct model *model, const struct model_node *replica)
{
    const struct model_figures *own = &replica->figures;
    int index = model_find_id(model, &replica->primary);
    const struct model_node *primary = index != MODEL_NOBODY ? model->nodes[index] : NULL;
    bool is_misdirected = primary != NULL && primary->slot_count > 0 &&
                          (primary->address.port == 0 || primary->contact == MODEL_OTHER_NODE);
    if (own->replid[0] == '\0' || (own->link_up && !is_misdirected))
        return MODEL_NOBODY;
    for (int i = 0; i < (int)model->node_count; i++) {
        const struct model_node *other = model->nodes[i];
        if (other->slot_count > 0 && !node_id_equal(&other->id, &replica->primary) &&
            strcmp(model_last_replid(other), own->replid) == 0)
            return i;
    }
    return MODEL_NOBODY;
}

/* Keys outside the slots of its primary may also be from slots that this primary has given away, or
 * is importing. */
static bool model_has_foreign_keys(const struct model *model, const struct model_node *replica)
{
    if (!replica->has_foreign_keys || replica->figures.link_up || model_node_is_lost(replica))
        return false;
    int primary = model_find_id(model, &replica->primary);
    if (primary == MODEL_NOBODY || replica->figures.replid[0] == '\0' ||
        strcmp(model_last_replid(model->nodes[primary]), replica->figures.replid) == 0)
        return false;
    for (unsigned s = 0; model->open > 0 && s < SLOT_COUNT; s++)
        if (model->slots[s].migrating_to == primary || model->slots[s].importing_at == primary)
            return false;
    return true;
}

/* Redis and Valkey copy whichever server answers at the address that their primary announces. A
 * primary keeps that address in the model only while it is connected to the cluster bus. */
static bool model_follows_other_server(const struct model *model, const struct model_node *replica)
{
    int index = replica->replica ? model_find_id(model, &replica->primary) : MODEL_NOBODY;
    if (index == MODEL_NOBODY || !replica->figures.link_up)
        return false;
    const struct model_node *primary = model->nodes[index];
    return (model_peers_use_wrong_address(model, primary) ||
               (primary->contact == MODEL_OTHER_NODE && primary->address.port != 0)) &&
           !model_node_is_slotd(replica) &&
           strcmp(model_last_replid(primary), replica->figures.replid) != 0;
}

bool model_has_other_data(const struct model *model, const struct model_node *replica)
{
    return model_find_former_primary(model, replica) != MODEL_NOBODY ||
           model_follows_other_server(model, replica) || model_has_foreign_keys(model, replica);
}

bool model_has_more_keys_at_same_offset(const struct model_node *a, const struct model_node *b)
{
    if (model_node_has_skipped_writes(a) && !model_node_has_skipped_writes(b))
        return false; /* it may have skipped deletions */
    const struct model_figures *own = &a->figures, *its = &b->figures;
    if (own->offset == its->offset && model_count_misplaced(a, b) > 0)
        return own->uptime > its->uptime; /* the other has been restarted since */
    return own->replid[0] != '\0' && strcmp(own->replid, its->replid) == 0 &&
           own->offset == its->offset && model_missing_between(own, its) > 0 &&
           own->keys - own->expires > its->keys - its->expires;
}

/* A primary counts the syncs of all its replicas together, and each may need one. */
bool model_cannot_load(const struct model *model, const struct model_node *replica)
{
    enum { RETRIES = 2 };
    int index =
        node_id_is_set(&replica->awaited) ? model_find_id(model, &replica->awaited) : MODEL_NOBODY;
    if (index == MODEL_NOBODY || replica->shard < 0 || replica->figures.loading)
        return false;
    const struct model_node *primary = model->nodes[index];
    bool may_differ = !model_node_reads(replica, primary) ||
                      (model_node_is_slotd(primary) && !model_node_is_slotd(replica));
    return may_differ && primary->figures.full_syncs - replica->awaited_syncs >=
                             model->shards[replica->shard].member_count + RETRIES;
}

int model_find_replica(
    const struct model *model, int primary, bool (*matches)(const struct model *model, int replica))
{
    for (int i = 0; i < (int)model->node_count; i++)
        if (node_id_equal(&model->nodes[i]->primary, &model->nodes[primary]->id) &&
            matches(model, i))
            return i;
    return MODEL_NOBODY;
}

int model_find_loading_replica(const struct model *model, int primary)
{
    const struct model_node *its = model->nodes[primary];
    for (int i = 0; i < (int)model->node_count; i++) {
        const struct model_node *node = model->nodes[i];
        if (node->replica && model_node_is_loading(node) &&
            (node_id_equal(&node->primary, &its->id) ||
                (node->shard >= 0 && node->shard == its->shard)))
            return i;
    }
    return MODEL_NOBODY;
}

/* Whether a replica would lose keys of its primary if it took over. */
static bool model_is_too_small(const struct model *model, const struct model_node *replica)
{
    int primary = model_find_id(model, &replica->primary);
    return primary != MODEL_NOBODY && capacity_loses_keys(replica, model->nodes[primary]);
}

/* Whether replica a is a better candidate than b to take over from the primary. */
static bool model_is_better_replica(
    const struct model *model, const struct model_node *a, const struct model_node *b)
{
    bool a_lacks = model_missing_keys(model, a) > 0, b_lacks = model_missing_keys(model, b) > 0;
    bool a_differs = model_has_other_data(model, a), b_differs = model_has_other_data(model, b);
    if (model_node_is_lost(a) != model_node_is_lost(b))
        return model_node_is_lost(b);
    if (a_differs != b_differs)
        return b_differs;
    if (a_lacks != b_lacks)
        return b_lacks;
    if (a->figures.link_up != b->figures.link_up)
        return a->figures.link_up;
    /* A replica that has never been connected may have the data and offset of another shard. */
    if ((a->figures.link_down_for >= 0) != (b->figures.link_down_for >= 0))
        return a->figures.link_down_for >= 0;
    if (a->figures.link_up && model_node_may_lack_writes(a) != model_node_may_lack_writes(b))
        return model_node_may_lack_writes(b);
    if (model_has_more_keys_at_same_offset(a, b) || model_has_more_keys_at_same_offset(b, a))
        return model_has_more_keys_at_same_offset(a, b);
    enum replica_json a_json = replica_json_of(model, a), b_json = replica_json_of(model, b);
    if (a_json != b_json)
        return a_json > b_json;
    if (a->figures.link_up && model_node_has_disk_error(a) != model_node_has_disk_error(b))
        return model_node_has_disk_error(b);
    if (a->has_unsaved_conf != b->has_unsaved_conf &&
        (a->figures.link_up || a->figures.offset == b->figures.offset))
        return b->has_unsaved_conf;
    bool a_is_small = model_is_too_small(model, a), b_is_small = model_is_too_small(model, b);
    return a_is_small != b_is_small ? b_is_small : a->figures.offset > b->figures.offset;
}

int model_best_replica(const struct model *model, const struct model_node *primary)
{
    int best = MODEL_NOBODY;
    for (size_t i = 0; i < model->node_count; i++) {
        const struct model_node *node = model->nodes[i];
        if (node->replica && !model_node_is_lost(node) &&
            node_id_equal(&node->primary, &primary->id) &&
            (best == MODEL_NOBODY || model_is_better_replica(model, node, model->nodes[best])))
            best = (int)i;
    }
    return best;
}

int model_saving_replica(const struct model *model, const struct model_node *primary)
{
    int best = primary->replica ? MODEL_NOBODY : model_best_replica(model, primary);
    if (best == MODEL_NOBODY)
        return MODEL_NOBODY;
    const struct model_node *node = model->nodes[best];
    bool is_complete = model_missing_keys(model, node) == 0 && !model_is_too_small(model, node) &&
                       !model_node_has_skipped_writes(node) && !node->has_diverged &&
                       replica_json_of(model, node) != REPLICA_JSON_LACKS;
    return is_complete && node->figures.link_up && !model_node_has_disk_error(node) &&
                   !node->has_unsaved_conf
               ? best
               : MODEL_NOBODY;
}

unsigned model_shard_replicas(
    const struct model *model, int shard, int replicas[MODEL_REPLICAS_MAX])
{
    if (shard < 0 || (size_t)shard >= model->shard_count)
        return 0;
    const struct model_shard *s = &model->shards[shard];
    unsigned count = 0;
    for (unsigned i = 0; i < s->member_count; i++) {
        const struct model_node *node = model->nodes[s->members[i]];
        if (!node->replica)
            continue;
        unsigned at = count++;
        for (; at > 0 && model_is_better_replica(model, node, model->nodes[replicas[at - 1]]); at--)
            replicas[at] = replicas[at - 1];
        replicas[at] = s->members[i];
    }
    return count;
}

int64_t model_last_seen_age(const struct model *model, const struct model_node *node)
{
    int64_t age = model->merged_wall - node->last_seen.wall;
    return age > 0 ? age : 0;
}

bool model_reaches_announced_address(const struct model *model)
{
    for (size_t i = 0; i < model->node_count; i++)
        if (model->nodes[i]->contact == MODEL_ANSWERED &&
            address_equal(&model->nodes[i]->announced, &model->nodes[i]->address))
            return true;
    return false;
}

/* A node outside a cluster may only remember an earlier address, which its next MEET corrects. */
bool model_has_wrong_address(const struct model *model, const struct model_node *node)
{
    bool is_current =
        node->view.line_count > 1 || node->settings.values[SETTING_ANNOUNCE_IP][0] != '\0';
    return node->at_announced != MODEL_ANNOUNCED_NO_FAULT && node->contact == MODEL_ANSWERED &&
           is_current && !address_equal(&node->announced, &node->address) &&
           (node->new_ip[0] != '\0' || model_reaches_announced_address(model) ||
               (node->view.line_count == 1 && node->at_announced == MODEL_ANNOUNCED_OTHER_NODE));
}

bool model_peers_use_wrong_address(const struct model *model, const struct model_node *node)
{
    return model_has_wrong_address(model, node) && node->new_ip[0] == '\0';
}
