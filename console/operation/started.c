/* A list of {"node": ID, "at": milliseconds since 1970}, the newest last. */
#include "console/operation/started.h"

#include "console/client/client.h"
#include "console/model/model.h"
#include "console/operation/state_file.h"

enum { KEPT_MS = 600000 /* by then, the entry is no longer needed */ };

static const char started_file[] = "started";

static int64_t started_age(const json_t *entry)
{
    return client_wall_clock() - json_integer_value(json_object_get(entry, "at"));
}

/* If the list can't be saved, the user sees one unnecessary note. */
void started_remember(const struct node_id *node)
{
    struct error error;
    int lock = state_file_lock();
    json_t *all = lock >= 0 ? state_file_read(started_file, &error) : NULL;
    if (all == NULL) {
        state_file_unlock(lock);
        return;
    }
    while (json_array_size(all) > 0 && started_age(json_array_get(all, 0)) > KEPT_MS)
        json_array_remove(all, 0);
    json_array_append_new(
        all, json_pack("{s:s,s:I}", "node", node->text, "at", (json_int_t)client_wall_clock()));
    state_file_write(started_file, all, &error);
    state_file_unlock(lock);
    json_decref(all);
}

void started_recall(struct model *model)
{
    struct error error;
    size_t i;
    json_t *all = state_file_read(started_file, &error), *entry;
    json_array_foreach(all, i, entry)
    {
        const char *text = json_string_value(json_object_get(entry, "node"));
        struct node_id id;
        int node = text != NULL && node_id_parse(bytes_of(text), &id) ? model_find_id(model, &id)
                                                                      : MODEL_NOBODY;
        int64_t at = client_now() - started_age(entry);
        if (node != MODEL_NOBODY && at > model->nodes[node]->changed_at)
            model->nodes[node]->changed_at = at;
    }
    json_decref(all);
}
