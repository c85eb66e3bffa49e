/* The file is an object with a `struct strays_seen` for each node ID. */
#include "console/operation/strays_seen.h"

#include "common/crc64.h"
#include "common/text.h"
#include "console/client/client.h"
#include "console/model/format.h"
#include "console/model/key_count.h"
#include "console/model/model.h"
#include "console/operation/last_seen.h"
#include "console/operation/state_file.h"
#include <string.h>
#include <sys/param.h>

static const int64_t strays_seen_kept_ms = INT64_C(30) * 24 * 3600 * 1000;
static const char strays_seen_file[] = "strays";

struct strays_seen {
    json_int_t at;      /* milliseconds since 1970 */
    json_int_t keys;    /* in `slots` */
    json_int_t expires; /* the node's keys with an expiry, in all slots */
    json_int_t others;  /* what other nodes had in `slots`; -1: not known. Moved keys increase it */
    json_int_t second_offset; /* it changes if the node is demoted and promoted again */
    const char *run_id;       /* belongs to the JSON value, as do the next two */
    const char *name;
    json_t *shard; /* the IDs of the node and its replicas, any of which may be removed */
    struct slot_set slots;
};

static bool strays_seen_parse(json_t *entry, struct strays_seen *seen)
{
    json_t *ranges, *range;
    size_t i;
    *seen = (struct strays_seen){};
    if (json_unpack(entry, "{s:s,s:o,s:I,s:I,s:s,s:o,s:I,s:I,s:I}", "name", &seen->name, "shard",
            &seen->shard, "at", &seen->at, "second_offset", &seen->second_offset, "run_id",
            &seen->run_id, "slots", &ranges, "keys", &seen->keys, "expires", &seen->expires,
            "others", &seen->others) != 0)
        return false;
    json_array_foreach(ranges, i, range)
    {
        int first, last;
        if (json_unpack(range, "[ii]", &first, &last) != 0 || first < 0 || first > last ||
            last >= SLOT_COUNT)
            return false;
        slot_set_add_range(&seen->slots, (unsigned)first, (unsigned)last);
    }
    return seen->keys > 0 && seen->expires >= 0 &&
           seen->at > client_wall_clock() - strays_seen_kept_ms;
}

/* The slots in which, according to the findings, the node has keys that belong elsewhere. It may
 * still own some, if another node claims them, too. */
static struct slot_set strays_seen_find_slots(
    const struct model *model, const struct model_node *node)
{
    struct slot_set slots = {};
    if (node->hidden_keys > 0) {
        slot_set_add_range(&slots, 0, SLOT_COUNT - 1);
        slot_set_subtract(&slots, &node->slots);
    }
    for (size_t i = 0; i < model->findings.count; i++) {
        const struct finding *finding = model->findings.items[i];
        if (node_id_equal(&finding->node, &node->id) &&
            (strcmp(finding->row->name, "keys-elsewhere") == 0 ||
                finding->repair == REPAIR_SECOND_OWNER))
            slot_set_add_all(&slots, finding->slots);
    }
    return slots;
}

/* The keys that the node has in those of these slots that it owns. */
static int64_t strays_seen_count_owned(
    const struct model *model, const struct model_node *node, const struct slot_set *slots)
{
    struct slot_set own = *slots;
    slot_set_intersect(&own, &node->slots);
    return MAX(model_key_count_sum(model, &own), 0);
}

static int64_t strays_seen_count_strays(const struct model_node *node, const struct slot_set *slots)
{
    return node->hidden_keys + model_node_count_strays(node, slots);
}

/* The keys that all other primaries have in these slots; -1: they haven't been counted. */
static int64_t strays_seen_count_others(
    const struct model *model, const struct model_node *node, const struct slot_set *slots)
{
    struct slot_set foreign = *slots;
    slot_set_subtract(&foreign, &node->slots);
    int64_t keys = model_key_count_sum(model, &foreign);
    for (size_t i = 0; keys >= 0 && i < model->node_count; i++)
        if (model->nodes[i] != node && !model->nodes[i]->replica)
            keys += model_node_count_strays(model->nodes[i], slots);
    return keys;
}

/* Redis doesn't show its hidden keys while it imports a slot. */
static bool strays_seen_is_counted(const struct model_node *node)
{
    return finding_has_figures(node) && !node->figures.loading && !node->figures.replica &&
           !node->strays_unknown && !node->hidden_keys_unknown && !node->hidden_keys_postponed &&
           !(model_node_may_hide_keys(node) && node->view.move_count > 0);
}

static bool strays_seen_deletes_if_promoted(const struct model *model, int index)
{
    return model_node_deletes_strays_if_promoted(model->nodes[index]);
}

static bool strays_seen_are_at_risk(const struct model *model, int index)
{
    const struct model_node *node = model->nodes[index];
    return model_node_deletes_strays(node) || model_node_may_hide_keys(node) ||
           model_find_replica(model, index, strays_seen_deletes_if_promoted) != MODEL_NOBODY;
}

static void strays_seen_add(json_t *all, const struct model *model, int index)
{
    const struct model_node *node = model->nodes[index];
    struct slot_set slots = strays_seen_find_slots(model, node);
    if (slot_set_is_empty(&slots) || node->shard < 0 || !strays_seen_is_counted(node) ||
        !strays_seen_are_at_risk(model, index) || json_object_get(all, node->id.text) != NULL)
        return;
    json_t *ranges = json_array(), *ids = json_pack("[s]", node->id.text);
    for (unsigned first = 0, last; slot_set_next_range(&slots, &first, &last); first = last + 1)
        json_array_append_new(ranges, json_pack("[ii]", (int)first, (int)last));
    const struct model_shard *shard = &model->shards[node->shard];
    for (unsigned m = 0; m < shard->member_count; m++)
        json_array_append_new(ids, json_string(model->nodes[shard->members[m]]->id.text));
    json_int_t keys =
        strays_seen_count_strays(node, &slots) + strays_seen_count_owned(model, node, &slots);
    json_object_set_new(all, node->id.text,
        json_pack("{s:s,s:o,s:I,s:I,s:s,s:o,s:I,s:I,s:I}", "name",
            finding_node_name(model, index).text, "shard", ids, "at",
            (json_int_t)client_wall_clock(), "second_offset",
            (json_int_t)node->figures.second_offset, "run_id", node->run_id, "slots", ranges,
            "keys", keys, "expires", (json_int_t)node->figures.expires, "others",
            (json_int_t)strays_seen_count_others(model, node, &slots)));
}

/* Whether a loss of the whole shard has been reported since, which includes these keys. */
static bool strays_seen_is_reported(
    const struct model *model, const struct strays_seen *seen, const struct model_node *primary)
{
    for (unsigned i = 0; i < model->log.loss_count; i++) {
        const struct model_event *loss = &model->log.losses[i];
        if (loss->wall >= seen->at && loss->keys > 0 && node_id_equal(&loss->node, &primary->id))
            return true;
    }
    return false;
}

/* The current primary of the node's shard; NULL: there is none, or it is in another cluster. */
static const struct model_node *strays_seen_find_primary(
    const struct model *model, const struct strays_seen *seen)
{
    for (size_t i = 0; i < json_array_size(seen->shard); i++) {
        const char *text = json_string_value(json_array_get(seen->shard, i));
        struct node_id id;
        int node = text != NULL && node_id_parse(bytes_of(text), &id) ? model_find_id(model, &id)
                                                                      : MODEL_NOBODY;
        int shard = node != MODEL_NOBODY ? model->nodes[node]->shard : -1;
        if (shard >= 0 && model->shards[shard].primary != MODEL_NOBODY)
            return model->nodes[model->shards[shard].primary];
    }
    return NULL;
}

/* Returns how many of the keys are lost, or -1 if that can't be told yet. */
static int64_t strays_seen_count_lost(
    const struct model *model, const struct strays_seen *seen, const struct model_node *primary)
{
    if (primary == NULL || !strays_seen_is_counted(primary))
        return -1;
    if ((strcmp(primary->run_id, seen->run_id) == 0 &&
            primary->figures.second_offset == seen->second_offset) ||
        slot_set_is_subset(&seen->slots, &primary->slots) ||
        strays_seen_is_reported(model, seen, primary))
        return 0;
    int64_t others = strays_seen_count_others(model, primary, &seen->slots);
    if (others < 0)
        return -1;
    others += strays_seen_count_owned(model, primary, &seen->slots);
    int64_t arrived = seen->others >= 0 && others > seen->others ? others - seen->others : 0;
    int64_t missing = seen->keys - strays_seen_count_strays(primary, &seen->slots) - arrived;
    return missing > MIN(seen->expires, seen->keys / 2) ? missing : 0;
}

struct strays_seen_losses {
    struct {
        struct node_id primary;
        struct finding_text text;
    } items[MODEL_LOSSES_MAX];
    unsigned count;
};

/* Returns whether the entry has to be compared again later. */
static bool strays_seen_compare(
    const struct model *model, json_t *entry, struct strays_seen_losses *losses)
{
    struct strays_seen seen;
    struct format keys;
    if (!strays_seen_parse(entry, &seen))
        return false;
    const struct model_node *primary = strays_seen_find_primary(model, &seen);
    int64_t lost = strays_seen_count_lost(model, &seen, primary);
    if (lost <= 0 || losses->count == MODEL_LOSSES_MAX)
        return lost != 0;
    struct finding_text *text = &losses->items[losses->count].text;
    losses->items[losses->count++].primary = primary->id;
    text_print(text->text, sizeof text->text,
        "%s may have been lost in a restart or failover, unless they had expired or been moved: %s "
        "had them in slots that it didn't own",
        format_keys(&keys, lost), seen.name);
    return false;
}

uint64_t strays_seen_digest_nodes(const struct model *model)
{
    uint64_t digest = 0;
    for (size_t i = 0; i < model->node_count; i++) {
        const struct model_node *node = model->nodes[i];
        if (!node->replica)
            digest ^=
                crc64((uint64_t)node->figures.second_offset, node->run_id, strlen(node->run_id));
    }
    return digest;
}

void strays_seen_update(struct model *model)
{
    struct strays_seen_losses losses = { .count = 0 };
    struct error error;
    const char *key;
    void *next;
    int lock;
    json_t *all = state_file_open(strays_seen_file, JSON_OBJECT, &lock, NULL);
    json_t *before = json_copy(all), *entry;
    json_object_foreach_safe(all, next, key, entry)
    {
        if (!strays_seen_compare(model, entry, &losses))
            json_object_del(all, key);
    }
    for (int i = 0; i < (int)model->node_count; i++)
        strays_seen_add(all, model, i);
    if (lock >= 0 && !json_equal(all, before))
        state_file_write(strays_seen_file, all, &error);
    state_file_unlock(lock); /* saving a loss takes the same lock */
    json_decref(before);
    json_decref(all);
    for (unsigned i = 0; i < losses.count; i++)
        last_seen_save_warning(model, &losses.items[i].primary, "%s", losses.items[i].text.text);
}
