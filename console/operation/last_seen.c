/* An object {ID: {"cluster": NAME, "seen": {...}, "pending": {...}, "losses": [...], "dismissed":
 * TIME}, ...} for the nodes of all clusters, the newest last. Since it is keyed by ID, another
 * cluster on the same ports has nothing in common with it. Every node has all losses of its
 * cluster, which thus outlast any single node. The file is read, changed and written under a lock,
 * so no console overwrites what another has found. */
#include "console/operation/last_seen.h"

#include "common/text.h"
#include "console/client/client.h"
#include "console/model/capacity.h"
#include "console/model/format.h"
#include "console/model/lost_keys.h"
#include "console/model/lost_keys_evidence.h"
#include "console/model/old_views.h"
#include "console/model/recovery.h"
#include "console/operation/interrupted.h"
#include "console/operation/state_file.h"
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

enum {
    NODES_KEPT = 2 * MODEL_NODES_MAX,
    REFRESH_MS = 60000, /* a node that hasn't changed much is saved again after this time */
    KEYS_PART = 20,     /* or when one key in this many was added or removed */
    SAME_MS = 60000,    /* two consoles may notice the same loss this far apart */
};

static const char last_seen_file[] = "last_seen";

/* --- Nodes --- */

/* All zeroes if the entry is invalid or dated in the future. */
static struct model_last_seen last_seen_parse(json_t *json, int64_t wall)
{
    const char *run_id, *version, *replid;
    json_int_t at, keys, expires, offset;
    int slots, first_slot, saving;
    if (json_unpack(json, "{s:I,s:s,s:s,s:I,s:I,s:s,s:I,s:i,s:i,s:i}", "at", &at, "run_id", &run_id,
            "version", &version, "keys", &keys, "expires", &expires, "replid", &replid, "offset",
            &offset, "slots", &slots, "first_slot", &first_slot, "saving", &saving) != 0 ||
        at <= 0 || at > wall || keys < 0 || expires < 0 || slots < 0 || saving < 0 ||
        saving > MODEL_SAVES_AOF)
        return (struct model_last_seen){};
    struct model_last_seen seen = { .wall = at,
        .keys = keys,
        .expires = expires,
        .average_ttl = json_integer_value(json_object_get(json, "average_ttl")),
        .unsaved_changes = json_integer_value(json_object_get(json, "unsaved_changes")),
        .saved_at = json_integer_value(json_object_get(json, "saved_at")),
        .evicted = json_integer_value(json_object_get(json, "evicted")),
        .dataset = json_integer_value(json_object_get(json, "dataset")),
        .highest_database = (unsigned)json_integer_value(json_object_get(json, "highest_database")),
        .missing_keys = MAX(json_integer_value(json_object_get(json, "missing_keys")), 0),
        .config_epoch = (uint64_t)json_integer_value(json_object_get(json, "config_epoch")),
        .offset = offset,
        .first_slot = (unsigned)first_slot,
        .slots = (unsigned)slots,
        .slots_crc = (unsigned)json_integer_value(json_object_get(json, "slots_crc")),
        .is_replica = json_is_true(json_object_get(json, "is_replica")),
        .had_surplus = json_is_true(json_object_get(json, "had_surplus")),
        .is_split = json_is_true(json_object_get(json, "is_split")),
        .is_refilled = json_is_true(json_object_get(json, "is_refilled")),
        .empty_at = json_integer_value(json_object_get(json, "empty_at")),
        .is_remainder = json_is_true(json_object_get(json, "is_remainder")),
        .saving = (enum model_saving)saving };
    const char *replid2 = json_string_value(json_object_get(json, "replid2"));
    text_print(seen.replid2, sizeof seen.replid2, "%s", replid2 != NULL ? replid2 : "");
    const char *origin = json_string_value(json_object_get(json, "origin"));
    text_print(seen.origin, sizeof seen.origin, "%s", origin != NULL ? origin : "");
    const char *address = json_string_value(json_object_get(json, "address"));
    text_print(seen.address, sizeof seen.address, "%s", address != NULL ? address : "");
    text_print(seen.run_id, sizeof seen.run_id, "%s", run_id);
    text_print(seen.version, sizeof seen.version, "%s", version);
    text_print(seen.replid, sizeof seen.replid, "%s", replid);
    return seen;
}

/* The number of slots that the node's key count refers to. Other nodes may have reported since its
 * last poll that some have left it. */
static unsigned last_seen_count_slots(const struct model_node *node)
{
    struct slot_set claimed = model_view_slots(&node->view, &node->id);
    unsigned count = slot_set_count(&claimed);
    return node->slot_count > 0 && count > node->slot_count ? count : node->slot_count;
}

static bool last_seen_has_surplus(const struct model *model, const struct model_node *node)
{
    return model_has_surplus(model, node) || model_had_surplus(model, node);
}

/* Whether the node has changed too little for its entry to be saved again. */
static bool last_seen_is_current(const struct model *model, int index)
{
    const struct model_node *node = model->nodes[index];
    const struct model_last_seen *seen = &node->last_seen;
    const struct model_figures *figures = &node->figures;
    struct model_last_seen now = lost_keys_summarize(model, index);
    const struct model_node *owner = lost_keys_find_slot_owner(model, index);
    /* A last copy counts only if it was seen as recently as its primary, which may already answer
     * while it still counts as failed. */
    return !now.is_split && !seen->is_split &&
           (owner == node || owner->contact != MODEL_ANSWERED) &&
           strcmp(seen->run_id, node->run_id) == 0 && seen->saving == model_node_saving(node) &&
           seen->config_epoch == node->config_epoch && seen->saved_at == figures->saved_at &&
           seen->missing_keys == now.missing_keys &&
           seen->had_surplus == last_seen_has_surplus(model, node) &&
           strcmp(seen->replid, figures->replid) == 0 && lost_keys_has_same_slots(seen, owner) &&
           seen->highest_database == capacity_highest_database(node) &&
           llabs(seen->keys - figures->keys) <= seen->keys / KEYS_PART &&
           llabs(seen->expires - figures->expires) <= seen->keys / KEYS_PART &&
           now.average_ttl / 2 <= seen->average_ttl && seen->average_ttl / 2 <= now.average_ttl &&
           (seen->unsaved_changes > 0) == (now.unsaved_changes > 0) &&
           model->merged_wall - seen->wall < REFRESH_MS;
}

/* Saves what the node has now. Returns whether that was worth it. A replica is saved with its
 * primary, or keys that it has skipped would later look like replication lag. */
static bool last_seen_keep_node(json_t *entry, const struct model *model, int index)
{
    const struct model_node *node = model->nodes[index];
    const struct model_figures *figures = &node->figures;
    int primary = node->replica ? model_find_id(model, &node->primary) : MODEL_NOBODY;
    if (node->last_seen.wall > lost_keys_polled_wall(model, node) &&
        node->last_seen.keys != figures->keys)
        return false; /* another console has a newer count */
    if (last_seen_is_current(model, index) &&
        (primary == MODEL_NOBODY || figures->offset == node->last_seen.offset ||
            last_seen_is_current(model, primary)))
        return false;
    const struct model_node *owner = lost_keys_find_slot_owner(model, index);
    struct model_last_seen now = lost_keys_summarize(model, index);
    char address[ADDRESS_TEXT_MAX];
    address_format(address, &node->address);
    return json_object_set_new(entry, "seen",
               json_pack("{s:I,s:s,s:s,s:s,s:I,s:I,s:I,s:I,s:s,s:s,s:I,s:i,s:i,s:i,s:b,s:b,s:b,s:b,"
                         "s:i,s:I,s:i,s:s,s:I,s:I,s:I,s:I,s:I}",
                   "at", (json_int_t)model->merged_wall, "address", address, "run_id", node->run_id,
                   "version", figures->version, "keys", (json_int_t)figures->keys, "expires",
                   (json_int_t)figures->expires, "average_ttl", (json_int_t)now.average_ttl,
                   "unsaved_changes", (json_int_t)now.unsaved_changes, "replid2", figures->replid2,
                   "replid", figures->replid, "offset", (json_int_t)figures->offset, "slots",
                   (int)(owner == node ? last_seen_count_slots(node) : owner->slot_count),
                   "first_slot", (int)lost_keys_first_slot(owner), "slots_crc",
                   (int)lost_keys_crc_slots(&owner->slots), "is_replica", owner != node,
                   "had_surplus", last_seen_has_surplus(model, node), "is_split", now.is_split,
                   "is_refilled", now.is_refilled, "saving", (int)model_node_saving(node),
                   "saved_at", (json_int_t)figures->saved_at, "highest_database",
                   (int)capacity_highest_database(node), "origin", figures->origin, "evicted",
                   (json_int_t)figures->evicted, "dataset", (json_int_t)figures->dataset,
                   "empty_at", (json_int_t)now.empty_at, "missing_keys",
                   (json_int_t)now.missing_keys, "config_epoch", (json_int_t)node->config_epoch)) ==
           0;
}

/* Brings the entry of a node that no longer answers up to its last answer, because other consoles
 * need that offset to tell whether its replicas are outdated. The entry of an earlier process
 * stays, as lost keys are counted against it. Returns whether the entry has changed. */
static bool last_seen_keep_lost_node(
    json_t *all, const struct model *model, const struct model_node *node)
{
    const struct model_last_seen *seen = &node->last_seen;
    const struct model_figures *figures = &node->figures;
    /* If other nodes reach it, its slots may be those that a new process has claimed. */
    bool has_other_slots = node->slot_count > 0 && node->health != MODEL_HIDDEN &&
                           !lost_keys_has_same_slots(seen, node) &&
                           old_views_find_missed(model) == MODEL_NOBODY;
    if (!model_node_is_lost(node) || node->figures_at == 0 || seen->wall == 0 ||
        figures->keys < 0 || strcmp(seen->run_id, node->run_id) != 0 ||
        strcmp(seen->replid, figures->replid) != 0 ||
        (seen->offset >= figures->offset && !has_other_slots))
        return false;
    int64_t at = lost_keys_polled_wall(model, node);
    json_t *saved = json_object_get(json_object_get(all, node->id.text), "seen");
    if (has_other_slots) /* it has failed during a move */
        json_object_update_new(
            saved, json_pack("{s:i,s:i,s:i,s:b}", "slots", (int)node->slot_count, "first_slot",
                       (int)lost_keys_first_slot(node), "slots_crc",
                       (int)lost_keys_crc_slots(&node->slots), "is_remainder",
                       seen->is_remainder || 2 * node->slot_count < seen->slots));
    return json_object_update_new(
               saved, json_pack("{s:I,s:I,s:I,s:I,s:I}", "at", (json_int_t)at, "unsaved_changes",
                          (json_int_t)figures->unsaved_changes, "keys", (json_int_t)figures->keys,
                          "expires", (json_int_t)figures->expires, "offset",
                          (json_int_t)figures->offset)) == 0;
}

/* --- Losses --- */

struct last_seen_losses {
    struct model_event events[MODEL_LOSSES_MAX];
    unsigned count;
    int64_t dismissed; /* milliseconds since 1970; 0: never */
};

/* Two consoles may describe one loss differently, and two losses may have the same text. If
 * the counts disagree, either may be right, so both reports are kept. */
static bool last_seen_is_same_loss(const struct model_event *a, const struct model_event *b)
{
    bool is_repeated = llabs(a->wall - b->wall) < SAME_MS && strcmp(a->text, b->text) == 0;
    if (a->seen_wall == 0 || b->seen_wall == 0)
        return is_repeated;
    bool overlap = a->seen_wall < b->wall && b->seen_wall < a->wall;
    bool agree = a->keys > 0 && !lost_keys_are_more(a->keys, b->keys) &&
                 !lost_keys_are_more(b->keys, a->keys);
    return strcmp(a->run_id, b->run_id) == 0 && (is_repeated || (overlap && agree));
}

static struct model_event *last_seen_find_loss(
    struct model_event *events, unsigned count, const struct model_event *loss)
{
    for (unsigned i = 0; i < count; i++)
        if (last_seen_is_same_loss(&events[i], loss))
            return &events[i];
    return NULL;
}

/* Of two reports of one loss, the more certain one is kept, and then that with the newer count. */
static void last_seen_add_loss(struct last_seen_losses *losses, const struct model_event *loss)
{
    if (loss->wall <= losses->dismissed)
        return;
    struct model_event *known = last_seen_find_loss(losses->events, losses->count, loss);
    if (known == NULL) {
        if (losses->count < MODEL_LOSSES_MAX)
            losses->events[losses->count++] = *loss;
    } else if (loss->severity != known->severity ? loss->severity == MODEL_BAD
                                                 : loss->seen_wall > known->seen_wall) {
        *known = *loss;
    }
}

/* Reads the members "seen_at", "keys" and "process" of a saved loss. */
static void last_seen_parse_sighting(const json_t *json, struct model_event *loss)
{
    const char *run_id = json_string_value(json_object_get(json, "process"));
    loss->keys = json_integer_value(json_object_get(json, "keys"));
    loss->seen_wall = json_integer_value(json_object_get(json, "seen_at"));
    text_print(loss->run_id, sizeof loss->run_id, "%s", run_id != NULL ? run_id : "");
}

/* Collects the losses from the file and from the model. If the clock has been set back, a dismissal
 * in the future would hide new losses, and a loss in the future couldn't be dismissed. */
static void last_seen_gather_losses(
    const json_t *all, const struct model *model, struct last_seen_losses *losses)
{
    int64_t now = client_wall_clock();
    *losses = (struct last_seen_losses){ .dismissed = model->log.dismissed };
    for (size_t i = 0; i < model->node_count; i++) {
        json_t *entry = json_object_get(all, model->nodes[i]->id.text);
        int64_t dismissed = json_integer_value(json_object_get(entry, "dismissed"));
        if (dismissed > losses->dismissed && dismissed <= now)
            losses->dismissed = dismissed;
    }
    for (size_t i = 0, l; i < model->node_count; i++) {
        json_t *entry = json_object_get(all, model->nodes[i]->id.text), *json;
        json_array_foreach(json_object_get(entry, "losses"), l, json)
        {
            const char *text;
            json_int_t at;
            int certain;
            if (json_unpack(json, "{s:I,s:b,s:s}", "at", &at, "certain", &certain, "text", &text))
                continue;
            struct node_id node = { "" };
            const char *id = json_string_value(json_object_get(json, "node"));
            if (id != NULL)
                node_id_parse(bytes_of(id), &node);
            struct model_event loss = lost_keys_event(&node, at < now ? at : now, certain);
            last_seen_parse_sighting(json, &loss);
            loss.is_of_move = json_is_true(json_object_get(json, "move"));
            text_print(loss.text, sizeof loss.text, "%s", text);
            last_seen_add_loss(losses, &loss);
        }
    }
    for (unsigned i = 0; i < model->log.loss_count; i++)
        last_seen_add_loss(losses, &model->log.losses[i]);
}

/* Returns whether the entry has changed. */
static bool last_seen_keep_losses(json_t *entry, const struct last_seen_losses *losses)
{
    if (losses->count == 0 && losses->dismissed == 0)
        return false;
    json_t *list = json_array();
    for (unsigned i = 0; i < losses->count; i++) {
        const struct model_event *loss = &losses->events[i];
        json_array_append_new(
            list, json_pack("{s:I,s:b,s:s,s:s,s:b,s:I,s:I,s:s}", "at", (json_int_t)loss->wall,
                      "certain", loss->severity == MODEL_BAD, "node", loss->node.text, "text",
                      loss->text, "move", loss->is_of_move, "seen_at", (json_int_t)loss->seen_wall,
                      "keys", (json_int_t)loss->keys, "process", loss->run_id));
    }
    bool changed = !json_equal(list, json_object_get(entry, "losses")) ||
                   json_integer_value(json_object_get(entry, "dismissed")) != losses->dismissed;
    json_object_set_new(entry, "losses", list);
    json_object_set_new(entry, "dismissed", json_integer(losses->dismissed));
    return changed;
}

/* A console that is running notices smaller losses than a comparison with the file does, but
 * reports them only when no replica has taken over. In case it exits before that, this saves the
 * report. Returns whether the entry has changed. */
static bool last_seen_keep_pending(
    json_t *entry, const struct model *model, const struct model_node *node)
{
    const struct model_shard *shard = &model->shards[node->shard];
    int64_t missing = lost_keys_count_pending(model, shard);
    if (node->has_pending_loss || !finding_has_figures(node) || missing == 0)
        return false;
    struct model_event loss = lost_keys_describe_pending(model, shard);
    /* The keys count as recovered once half of them are back. */
    json_int_t enough = node->figures.keys + (missing + 1) / 2;
    return json_object_set_new(entry, "pending",
               json_pack("{s:s,s:I,s:I,s:I,s:b,s:s,s:s,s:I,s:I}", "process", loss.run_id, "at",
                   (json_int_t)loss.wall, "seen_at", (json_int_t)loss.seen_wall, "keys",
                   (json_int_t)loss.keys, "certain", loss.severity == MODEL_BAD, "text", loss.text,
                   "run_id", node->run_id, "second_offset", (json_int_t)node->figures.second_offset,
                   "enough_keys", enough)) == 0;
}

/* Such a report becomes a loss if the same process has remained the primary; a promotion would have
 * changed its second_repl_offset. Otherwise, the key count decides. Returns whether the entry has
 * changed. */
static bool last_seen_settle_pending(json_t *entry, const struct model *model,
    const struct model_shard *shard, struct last_seen_losses *losses)
{
    const struct model_node *primary = model->nodes[shard->primary];
    const char *text, *run_id;
    json_int_t at, second_offset, enough;
    int certain;
    if (json_unpack(entry, "{s:{s:I,s:b,s:s,s:s,s:I,s:I}}", "pending", "at", &at, "certain",
            &certain, "text", &text, "run_id", &run_id, "second_offset", &second_offset,
            "enough_keys", &enough) != 0 ||
        !finding_has_figures(primary) || primary->figures.loading ||
        recovery_waits_for_replica(model, shard->primary))
        return false;
    for (unsigned m = 0; m < shard->member_count; m++)
        if (model->nodes[shard->members[m]]->figures.keys >= enough &&
            at > model->merged_wall - LOST_KEYS_SETTLE_MS)
            return false; /* it may still take over */
    bool is_same =
        strcmp(run_id, primary->run_id) == 0 && second_offset == primary->figures.second_offset;
    struct model_event loss = lost_keys_event(&primary->id, at, certain && is_same);
    last_seen_parse_sighting(json_object_get(entry, "pending"), &loss);
    text_print(loss.text, sizeof loss.text, "%s%s", text,
        is_same ? "" : ". They may have been recovered and then deleted");
    if (is_same || primary->figures.keys < enough)
        last_seen_add_loss(losses, &loss);
    return json_object_del(entry, "pending") == 0;
}

static bool last_seen_update_pending(
    json_t *all, const struct model *model, int index, struct last_seen_losses *losses)
{
    const struct model_node *node = model->nodes[index];
    const struct model_shard *shard = node->shard >= 0 ? &model->shards[node->shard] : NULL;
    json_t *entry = json_object_get(all, node->id.text);
    if (shard == NULL || shard->primary == MODEL_NOBODY)
        return false;
    return lost_keys_is_in_doubt(model, shard)
               ? shard->primary == index && last_seen_keep_pending(entry, model, node)
               : last_seen_settle_pending(entry, model, shard, losses);
}

/* Any node of the shard may have files from before the loss, as a former primary does. If the list
 * is full, or the source of a move has been removed, it may be any shard. */
static void last_seen_mark_nodes(struct model *model, const struct last_seen_losses *losses)
{
    for (size_t i = 0; i < model->node_count; i++) {
        model->nodes[i]->has_lost_keys = losses->count == MODEL_LOSSES_MAX;
        model->nodes[i]->has_sent_lost_keys = false;
    }
    model->move_loss[0] = '\0';
    model->saved_loss = (struct model_event){};
    for (unsigned i = 0; i < losses->count; i++) {
        const struct model_event *loss = &losses->events[i];
        int named = node_id_is_set(&loss->node) ? model_find_id(model, &loss->node) : MODEL_NOBODY;
        if (loss->severity == MODEL_BAD && loss->wall >= model->saved_loss.wall)
            model->saved_loss = *loss;
        if (loss->is_of_move)
            memcpy(model->move_loss, loss->text, sizeof model->move_loss);
        for (int n = 0; (named != MODEL_NOBODY || loss->is_of_move) && n < (int)model->node_count;
            n++) {
            struct model_node *node = model->nodes[n];
            if (model_may_share_shard(model, n, named)) {
                node->has_lost_keys = true;
                node->has_sent_lost_keys |= loss->is_of_move;
            }
        }
    }
}

/* Another console may have found or dismissed some. */
static void last_seen_report(struct model_log *log, const struct last_seen_losses *losses)
{
    for (unsigned i = 0; i < losses->count; i++)
        if (!last_seen_find_loss(log->losses, log->loss_count, &losses->events[i]))
            model_log_copy(log, &losses->events[i]);
    memcpy(log->losses, losses->events, sizeof log->losses);
    log->loss_count = losses->count;
}

/* --- Clusters --- */

/* The name that the entries of all present and former members share: the ID of one of them. NULL:
 * no entry has one. It belongs to `all`. */
static json_t *last_seen_find_cluster(const json_t *all, const struct model *model)
{
    json_t *name = NULL;
    for (size_t i = 0; i < model->node_count && name == NULL; i++)
        if (model->nodes[i]->member)
            name = json_object_get(json_object_get(all, model->nodes[i]->id.text), "cluster");
    return name;
}

/* Returns whether an entry has changed. */
static bool last_seen_keep_cluster(json_t *all, const struct model *model)
{
    json_t *name = json_incref(last_seen_find_cluster(all, model));
    bool changed = false;
    for (size_t i = 0; i < model->node_count; i++) {
        json_t *entry = json_object_get(all, model->nodes[i]->id.text);
        if (entry == NULL || !model->nodes[i]->member)
            continue;
        name = name != NULL ? name : json_string(model->nodes[i]->id.text);
        changed |= !json_equal(name, json_object_get(entry, "cluster"));
        json_object_set(entry, "cluster", name);
    }
    json_decref(name);
    return changed;
}

/* What was last seen of a former member of this cluster; all zeroes for any other entry. */
static struct model_last_seen last_seen_parse_former(
    const struct model *model, const json_t *cluster, const char *key, const json_t *entry)
{
    struct node_id id;
    if (!json_equal(cluster, json_object_get(entry, "cluster")) ||
        !node_id_parse(bytes_of(key), &id) || model_find_id(model, &id) != MODEL_NOBODY)
        return (struct model_last_seen){};
    return last_seen_parse(json_object_get(entry, "seen"), client_wall_clock());
}

/* The primary that has the address of this former member and all its slots except these; or NULL. A
 * node that has lost its nodes.conf has a new ID, and claims only the slots in which it has keys. */
static const struct model_node *last_seen_find_under_new_id(
    const struct model *model, const struct model_last_seen *seen, const struct slot_set *slots)
{
    for (size_t i = 0; i < model->node_count; i++) {
        const struct model_node *node = model->nodes[i];
        struct slot_set both = node->slots;
        char address[ADDRESS_TEXT_MAX];
        slot_set_add_all(&both, slots);
        address_format(address, &node->address);
        if (node->slot_count > 0 && finding_has_figures(node) &&
            strcmp(address, seen->address) == 0 && slot_set_count(&both) == seen->slots &&
            lost_keys_crc_slots(&both) == seen->slots_crc)
            return node;
    }
    return NULL;
}

int64_t last_seen_count_forgotten(const struct model *model, const struct slot_set *slots)
{
    struct error error;
    json_t *all = state_file_read(last_seen_file, &error), *entry;
    json_t *cluster = last_seen_find_cluster(all, model);
    const char *key;
    int64_t keys = -1;
    json_object_foreach(all, key, entry)
    {
        struct model_last_seen seen = last_seen_parse_former(model, cluster, key, entry);
        if (seen.slots == 0 || seen.is_replica || seen.first_slot >= SLOT_COUNT)
            continue;
        int64_t unexpired = recovery_count_unexpired(&seen, client_wall_clock() - seen.wall);
        const struct model_node *same = last_seen_find_under_new_id(model, &seen, slots);
        if (same != NULL && seen.keys > 0 && !lost_keys_are_more(seen.keys, same->figures.keys))
            keys = MAX(keys, 0);
        else if (unexpired > 0 && slot_set_has(slots, seen.first_slot))
            keys = MAX(keys, 0) + unexpired;
    }
    json_decref(all);
    return keys;
}

/* Sets last_seen and predecessor of the model's nodes. */
static void last_seen_recall(json_t *all, struct model *model)
{
    json_t *cluster = last_seen_find_cluster(all, model), *entry;
    const char *key;
    for (size_t i = 0; i < model->node_count; i++) {
        entry = json_object_get(all, model->nodes[i]->id.text);
        model->nodes[i]->last_seen =
            last_seen_parse(json_object_get(entry, "seen"), client_wall_clock());
        model->nodes[i]->predecessor = (struct model_last_seen){};
    }
    json_object_foreach(all, key, entry)
    {
        struct model_last_seen seen = last_seen_parse_former(model, cluster, key, entry);
        int owner = seen.slots > 0 && seen.first_slot < SLOT_COUNT
                        ? model->slots[seen.first_slot].owner
                        : MODEL_NOBODY;
        if (owner != MODEL_NOBODY && lost_keys_has_same_slots(&seen, model->nodes[owner]) &&
            seen.wall > model->nodes[owner]->predecessor.wall)
            model->nodes[owner]->predecessor = seen;
    }
}

/* --- The whole --- */

/* The node's entry, which becomes the newest. */
static json_t *last_seen_entry(json_t *all, const struct model_node *node)
{
    json_t *entry = json_object_get(all, node->id.text);
    entry = json_is_object(entry) ? json_incref(entry) : json_object();
    json_object_del(all, node->id.text);
    return json_object_set_new(all, node->id.text, entry) == 0 ? entry : NULL;
}

/* Whether another console has recorded a restart or failover of this node since it was last polled
 * here, as can happen after Ctrl-Z. Comparing the two states would reverse their order. */
static bool last_seen_is_ahead(const struct model *model, const struct model_node *node)
{
    const struct model_last_seen *seen = &node->last_seen;
    return finding_has_figures(node) && seen->wall > lost_keys_polled_wall(model, node) &&
           (strcmp(seen->run_id, node->run_id) != 0 ||
               strcmp(seen->replid, node->figures.replid) != 0);
}

static bool last_seen_is_shard_ahead(const struct model *model, const struct model_node *node)
{
    for (size_t i = 0; node->shard >= 0 && i < model->node_count; i++)
        if (model->nodes[i]->shard == node->shard && last_seen_is_ahead(model, model->nodes[i]))
            return true;
    return last_seen_is_ahead(model, node);
}

/* `found` is a further loss to save, or NULL. */
static bool last_seen_merge(struct model *model, bool reports, const struct model_event *found)
{
    struct last_seen_losses losses;
    struct model_event loss;
    struct error error;
    bool changed = false;
    int lock;
    model->state_error.text[0] = '\0';
    json_t *all = state_file_open(last_seen_file, JSON_OBJECT, &lock, &model->state_error);
    last_seen_recall(all, model);
    if (model->log.dismissed > client_wall_clock())
        model->log.dismissed = 0;
    last_seen_gather_losses(all, model, &losses);
    model->log.dismissed = losses.dismissed;
    if (found != NULL)
        last_seen_add_loss(&losses, found);
    bool any_ahead = false;
    for (size_t i = 0; i < model->node_count; i++)
        any_ahead |= last_seen_is_ahead(model, model->nodes[i]);
    for (int i = 0; i < (int)model->node_count; i++) {
        if (any_ahead && last_seen_is_shard_ahead(model, model->nodes[i]))
            continue;
        enum lost_keys_result result =
            lost_keys_compare(model, i, losses.events, losses.count, &loss);
        bool is_deferred = result == LOST_KEYS_LOST && losses.count == MODEL_LOSSES_MAX;
        if (result == LOST_KEYS_LOST)
            last_seen_add_loss(&losses, &loss);
        model->nodes[i]->has_pending_loss =
            result == LOST_KEYS_MISSING || result == LOST_KEYS_ON_REPLICA;
        if (!lost_keys_must_wait(result) && !is_deferred) /* it is found again after a dismissal */
            changed |= last_seen_keep_node(last_seen_entry(all, model->nodes[i]), model, i);
        else
            changed |= last_seen_keep_lost_node(all, model, model->nodes[i]);
        changed |= last_seen_update_pending(all, model, i, &losses);
    }
    for (size_t i = 0; i < model->node_count; i++)
        if (node_id_is_set(&model->nodes[i]->id))
            changed |= last_seen_keep_losses(last_seen_entry(all, model->nodes[i]), &losses);
    changed |= last_seen_keep_cluster(all, model);
    while (json_object_size(all) > NODES_KEPT)
        json_object_del(all, json_object_iter_key(json_object_iter(all)));
    bool is_saved = !changed || (lock >= 0 && state_file_write(last_seen_file, all, &error));
    model->has_unsaved_state = changed ? !is_saved : model->has_unsaved_state;
    state_file_unlock(lock);
    json_decref(all);
    last_seen_mark_nodes(model, &losses);
    interrupted_mark_unsynced(model, lock >= 0 ? &model->state_error : NULL);
    state_file_find_damaged(losses.dismissed, model->damaged_file, sizeof model->damaged_file);
    if (reports) {
        last_seen_report(&model->log, &losses);
        model->lost_target = interrupted_find_lost_target(model);
    }
    return is_saved && (found == NULL || last_seen_find_loss(losses.events, losses.count, found));
}

bool last_seen_update(struct model *model, bool reports)
{
    return last_seen_merge(model, reports, NULL);
}

bool last_seen_save_move_loss(
    struct model *model, const struct node_id *source, bool is_certain, const char *text)
{
    struct model_event loss = lost_keys_event(source, client_wall_clock(), is_certain);
    loss.is_of_move = true;
    text_print(loss.text, sizeof loss.text, "%s", text);
    return last_seen_merge(model, true, &loss);
}

void last_seen_save_abandoned(
    struct model *model, const struct slot_set *slots, int64_t keys, bool were_seen)
{
    struct model_event loss =
        lost_keys_event(&(struct node_id){ "" }, client_wall_clock(), were_seen);
    struct format count;
    text_print(loss.text, sizeof loss.text, "a repair has given up the keys of %s: about %s%s",
        format_slots(slots).text, format_keys(&count, keys),
        were_seen ? "" : ", if the keys were spread evenly");
    last_seen_merge(model, true, &loss);
}

void last_seen_save_warning(
    struct model *model, const struct node_id *node, const char *format, ...)
{
    struct model_event loss = lost_keys_event(node, client_wall_clock(), false);
    va_list args;
    va_start(args, format);
    text_vprint(loss.text, sizeof loss.text, format, args);
    va_end(args);
    last_seen_merge(model, true, &loss);
}

bool last_seen_check_readable(const struct model *model, struct error *error)
{
    return model->state_error.text[0] == '\0' ||
           error_set(error,
               "%s. slotctl's state may show that keys are at risk, so correct that first",
               model->state_error.text);
}
