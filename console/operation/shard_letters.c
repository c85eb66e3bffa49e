/* A list of {"number": 0, "used": 3, "nodes": [PRIMARY, ...]}, of all clusters, the newest last. When two consoles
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
        if (count > 0 && number >= 0 && number < MODEL_NODES_MAX && used >= 0 &&
            used <= MODEL_NODES_MAX)
            model_shards_restore(model, (unsigned)number, (unsigned)used, nodes, count);
    }
    json_decref(all);
}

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
            shards, json_pack("{s:i,s:i,s:o}", "number", (int)model->shards[s].number, "used",
                        (int)model_shards_used(model), "nodes", nodes));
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

/* Where the list can't be kept, the letters are those by slots. */
void shard_letters_remember(const struct model *model)
{
    struct error error;
    json_t *all = state_file_read(shard_letters_file, &error);
    if (all == NULL)
        return;
    json_t *before = json_array(), *now = shard_letters_of(model);
    for (size_t i = 0; i < json_array_size(all);) {
        json_t *entry = json_array_get(all, i);
        if (shard_letters_is_of(model, entry)) {
            json_array_append(before, entry);
            json_array_remove(all, i);
        } else {
            i++;
        }
    }
    if (!json_equal(before, now)) {
        json_array_extend(all, now);
        while (json_array_size(all) > SHARDS_KEPT)
            json_array_remove(all, 0);
        state_file_write(shard_letters_file, all, &error);
    }
    json_decref(before);
    json_decref(now);
    json_decref(all);
}
