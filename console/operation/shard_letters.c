/* A list of {"number": 0, "used": 3, "cluster": ID, "slot": 2730, "nodes": [PRIMARY, ...]}, of all
 * clusters, the newest last; see struct model_saved_shard. When two consoles
 * write at the same moment, one of them may write again later. */
#include "console/operation/shard_letters.h"

#include "console/model/model.h"
#include "console/model/shards.h"
#include "console/operation/state_file.h"

enum { SHARDS_KEPT = 2000 };

static const char shard_letters_file[] = "shards";

/* Reads the nodes of an entry. Returns how many there are. */
static size_t shard_letters_read(const json_t *entry, struct node_id nodes[MODEL_REPLICAS_MAX])
{
    size_t i, count = 0;
    json_t *node;
    json_array_foreach(json_object_get(entry, "nodes"), i, node)
    {
        const char *text = json_string_value(node);
        if (text != NULL && count < MODEL_REPLICAS_MAX &&
            node_id_parse(bytes_of(text), &nodes[count]))
            count++;
    }
    return count;
}

void shard_letters_recall(struct model *model)
{
    struct node_id nodes[MODEL_REPLICAS_MAX];
    struct error error;
    size_t i;
    json_t *all = state_file_read(shard_letters_file, &error), *entry;
    json_array_foreach(all, i, entry)
    {
        json_int_t number = json_integer_value(json_object_get(entry, "number"));
        json_int_t used = json_integer_value(json_object_get(entry, "used"));
        size_t count = shard_letters_read(entry, nodes);
        const char *cluster = json_string_value(json_object_get(entry, "cluster"));
        json_int_t slot = json_integer_value(json_object_get(entry, "slot"));
        struct model_saved_shard saved = {
            .number = (unsigned)number, .used = (unsigned)used, .slot = -1
        };
        if (cluster != NULL && slot >= 0 && slot < SLOT_COUNT &&
            node_id_parse(bytes_of(cluster), &saved.cluster))
            saved.slot = (int)slot;
        if (count > 0 && number >= 0 && number < MODEL_NODES_MAX && used >= 0 &&
            used <= MODEL_NODES_MAX)
            model_shards_restore(model, &saved, nodes, count);
    }
    json_decref(all);
}

static int shard_letters_middle_slot(const struct model *model, const struct model_shard *shard)
{
    return shard->primary != MODEL_NOBODY ? slot_set_median(&model->nodes[shard->primary]->slots)
                                          : -1;
}

/* The cluster is named by its highest node ID. */
static json_t *shard_letters_of(const struct model *model)
{
    json_t *shards = json_array();
    for (int s = 0; s < (int)model->shard_count; s++) {
        json_t *nodes = json_array();
        for (size_t i = 0; i < model->node_count; i++)
            if (model->nodes[i]->shard == s)
                json_array_insert_new(nodes,
                    (int)i == model->shards[s].primary ? 0 : json_array_size(nodes),
                    json_string(model->nodes[i]->id.text));
        json_array_append_new(
            shards, json_pack("{s:i,s:i,s:s,s:i,s:o}", "number", (int)model->shards[s].number,
                        "used", (int)model_shards_used(model), "cluster",
                        model->nodes[model->by_id[model->node_count - 1]]->id.text, "slot",
                        shard_letters_middle_slot(model, &model->shards[s]), "nodes", nodes));
    }
    return shards;
}

static bool shard_letters_is_of(const struct model *model, const json_t *entry)
{
    struct node_id nodes[MODEL_REPLICAS_MAX];
    size_t count = shard_letters_read(entry, nodes);
    for (size_t i = 0; i < count; i++)
        if (model_find_id(model, &nodes[i]) != MODEL_NOBODY)
            return true;
    return false;
}

/* The entries of this cluster, in a new list: those with one of its nodes, and those that were
 * saved with them. They are removed from `all`. */
static json_t *shard_letters_take(const struct model *model, json_t *all)
{
    json_t *taken = json_array(), *clusters = json_object(), *entry;
    size_t i;
    json_array_foreach(all, i, entry)
    {
        const char *cluster = json_string_value(json_object_get(entry, "cluster"));
        if (cluster != NULL && shard_letters_is_of(model, entry))
            json_object_set_new(clusters, cluster, json_true());
    }
    for (i = 0; i < json_array_size(all);) {
        entry = json_array_get(all, i);
        const char *cluster = json_string_value(json_object_get(entry, "cluster"));
        if (cluster != NULL ? json_object_get(clusters, cluster) != NULL
                            : shard_letters_is_of(model, entry)) {
            json_array_append(taken, entry);
            json_array_remove(all, i);
        } else {
            i++;
        }
    }
    json_decref(clusters);
    return taken;
}

/* Adds to `now` the entries whose nodes have all vanished while their slots have no owner. The
 * cluster may have forgotten such a primary, which gets its letter back when it is found. */
static void shard_letters_keep_missing(const struct model *model, const json_t *before, json_t *now)
{
    const json_t *first = json_array_get(now, 0);
    json_t *entry;
    size_t i;
    json_array_foreach(before, i, entry)
    {
        json_int_t number = json_integer_value(json_object_get(entry, "number"));
        json_int_t slot = json_integer_value(json_object_get(entry, "slot"));
        bool missing = first != NULL && slot >= 0 && slot < SLOT_COUNT &&
                       model->slots[slot].owner == MODEL_NOBODY &&
                       !shard_letters_is_of(model, entry);
        for (size_t s = 0; missing && s < model->shard_count; s++)
            missing = model->shards[s].number != number;
        if (!missing)
            continue;
        json_t *kept = json_deep_copy(entry);
        json_object_set(kept, "cluster", json_object_get(first, "cluster"));
        json_array_append_new(now, kept);
    }
}

/* If the list can't be saved, letters are assigned in slot order. */
void shard_letters_remember(const struct model *model)
{
    struct error error;
    int lock = state_file_lock();
    json_t *all = lock >= 0 ? state_file_read(shard_letters_file, &error) : NULL;
    if (all == NULL) {
        state_file_unlock(lock);
        return;
    }
    json_t *before = shard_letters_take(model, all), *now = shard_letters_of(model);
    shard_letters_keep_missing(model, before, now);
    if (!json_equal(before, now)) {
        json_array_extend(all, now);
        while (json_array_size(all) > SHARDS_KEPT)
            json_array_remove(all, 0);
        state_file_write(shard_letters_file, all, &error);
    }
    state_file_unlock(lock);
    json_decref(before);
    json_decref(now);
    json_decref(all);
}
