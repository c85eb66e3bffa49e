/* The nodes of the model, and what each of them has answered. build_figures.c reads INFO. */
#include "console/model/build.h"

#include "common/memory.h"
#include "common/text.h"
#include "console/client/client.h"
#include "console/model/moves.h"
#include "console/model/shards.h"
#include <stdio.h>
#include <stdlib.h>

struct model *model_build_new(void)
{
    struct model *model = memory_alloc_zeroed(1, sizeof *model);
    model->changes_known_at = INT64_MAX; /* until nodes are polled */
    for (unsigned s = 0; s < SLOT_COUNT; s++) {
        model->slots[s].owner = model->slots[s].migrating_to = MODEL_NOBODY;
        model->slots[s].importing_at = model->slots[s].source = MODEL_NOBODY;
        model->slot_keys[s] = MODEL_KEYS_UNKNOWN;
        model->slot_bytes[s] = MODEL_KEYS_UNKNOWN;
    }
    return model;
}

void model_build_free(struct model *model)
{
    for (size_t i = 0; i < model->node_count; i++)
        model_node_free(model->nodes[i]);
    free(model->nodes);
    free(model->by_id);
    free(model->shards);
    free(model->slot_loads);
    model_shards_free(model->known_shards);
    free(model->shard_keys);
    model_moves_free(model->pending_moves);
    findings_free(&model->findings);
    model_log_free(&model->log);
    free(model);
}

void model_build_clear(struct model *model)
{
    struct model *empty = model_build_new(), old = *model;
    *model = *empty;
    model->poll = old.poll;
    model_shards_copy_letters(model, &old);
    *empty = old;
    model_build_free(empty);
}

static int build_compare_ids(const void *a, const void *b, void *context)
{
    const struct model *model = context;
    return strcmp(model->nodes[*(const int *)a]->id.text, model->nodes[*(const int *)b]->id.text);
}

void model_build_index(struct model *model)
{
    model->by_id = memory_resize(model->by_id, (model->node_count + 1) * sizeof *model->by_id);
    for (size_t i = 0; i < model->node_count; i++)
        model->by_id[i] = (int)i;
    qsort_r(model->by_id, model->node_count, sizeof *model->by_id, build_compare_ids, model);
    for (size_t i = 0; i < model->node_count; i++)
        model->nodes[model->by_id[i]]->place = i;
}

int model_build_add(struct model *model, const struct node_id *id, const struct address *address)
{
    model->nodes = memory_resize(model->nodes, (model->node_count + 1) * sizeof *model->nodes);
    struct model_node *node = memory_alloc_zeroed(1, sizeof *node);
    node->id = *id;
    node->address = *address;
    node->shard = -1;
    node->strays_at = client_now();
    node->latency_us = node->lag = node->lag_earlier = node->client_commands = -1;
    model->nodes[model->node_count] = node;
    model->node_count++;
    model_build_index(model);
    return (int)model->node_count - 1;
}

static void build_set_contact(
    struct model *model, struct model_node *node, enum model_contact contact, int64_t now)
{
    if (node->contact != contact) {
        model->cluster_changed = true;
        node->contact = contact;
        node->contact_since = now;
        node->was_unreachable |= contact >= MODEL_NO_ANSWER;
    }
}

void model_build_trouble(
    struct model *model, int index, enum model_contact contact, const char *why, int64_t now)
{
    struct model_node *node = model->nodes[index];
    text_print(node->trouble, sizeof node->trouble, "%s", why);
    build_set_contact(model, node, contact, now);
}

void model_build_contact(struct model *model, int index, int64_t now)
{
    struct model_node *node = model->nodes[index];
    node->heard_at = now;
    node->trouble[0] = '\0';
    build_set_contact(model, node, MODEL_ANSWERED, now);
}

bool model_build_is_known_to_others(const struct model *model, int index)
{
    for (size_t i = 0; i < model->node_count; i++)
        if ((int)i != index && model->nodes[i]->has_view && model->nodes[i]->trouble[0] == '\0' &&
            model_find_line(model, (int)i, index) != NULL)
            return true;
    return false;
}

/* Gives the node the ID that it reports: a seed has none until then, and CLUSTER RESET gives a node
 * a new one. False if other nodes still know the node by its old ID, which means that another
 * process has taken over its address. */
static bool build_set_id(struct model *model, int index, const struct node_id *id, int64_t now)
{
    struct model_node *node = model->nodes[index];
    if (node_id_is_set(&node->id) && node_id_equal(&node->id, id))
        return true;
    char text[sizeof node->trouble];
    if (node_id_is_set(&node->id) && model_build_is_known_to_others(model, index)) {
        snprintf(text, sizeof text, "another node (%.8s) answers at its address", id->text);
        model_build_trouble(model, index, MODEL_OTHER_NODE, text, now);
        return false;
    }
    node->id = *id;
    return true;
}

/* After a failover, the new primary is the best source for its own state. */
static void build_find_outdated(
    struct model *model, const struct model_view *before, const struct model_view *view)
{
    for (size_t i = 0; i < view->line_count && i < before->line_count; i++) {
        const struct model_view_node *old = before->lines[i].node, *new = view->lines[i].node;
        int about =
            old == new || i == view->self ? MODEL_NOBODY : model_find_line_node(model, view, i);
        if (about == MODEL_NOBODY || !node_id_equal(&old->id, &new->id) ||
            (old->config_epoch == new->config_epoch &&
                ((old->flags ^ new->flags) & NODE_REPLICA) == 0))
            continue;
        struct model_node *node = model->nodes[about];
        node->outdated = node->has_view && model_view_own(&node->view) != new;
    }
}

static bool build_is_known_to_all(const struct model *model, const struct node_id *id)
{
    for (size_t i = 0; i < model->node_count; i++) {
        const struct model_node *node = model->nodes[i];
        if (node->member && node->has_view && node->contact == MODEL_ANSWERED &&
            model_view_find(&node->view, id, 0) == NULL)
            return false;
    }
    return true;
}

/* Whether a member's new view has a new node, or lacks one that all members knew. What the model
 * already shows doesn't count: gossip takes a while, and for a minute after CLUSTER FORGET, Valkey
 * keeps admitting and dropping the node. */
static bool build_changes_members(
    const struct model *model, const struct model_view *old, const struct model_view *new)
{
    for (size_t i = 0; i < new->line_count; i++) {
        const struct model_view_node *line = new->lines[i].node;
        if ((line->flags & NODE_HANDSHAKE) || model_view_find(old, &line->id, i) != NULL)
            continue;
        int node = model_find_id(model, &line->id);
        if (node == MODEL_NOBODY || !model->nodes[node]->member)
            return true;
    }
    for (size_t i = 0; i < old->line_count; i++) {
        const struct model_view_node *line = old->lines[i].node;
        if (!(line->flags & NODE_HANDSHAKE) && model_view_find(new, &line->id, i) == NULL &&
            build_is_known_to_all(model, &line->id))
            return true;
    }
    return false;
}

bool model_build_view(
    struct model *model, int index, struct bytes cluster_nodes, int64_t now, int64_t wall)
{
    struct model_node *node = model->nodes[index];
    struct model_view view;
    struct error error;
    if (!model_view_parse(cluster_nodes, &view, &error)) {
        error_prefix(&error, "its reply to CLUSTER NODES can't be parsed");
        model_build_trouble(model, index, MODEL_COMMAND_REFUSED, error.text, now);
        return false;
    }
    int twin = model_find_id(model, &model_view_own(&view)->id);
    if (!build_set_id(model, index, &model_view_own(&view)->id, now)) {
        model_view_free(&view);
        return false;
    }
    if (!model_view_equal(&node->view, &view)) {
        model->cluster_changed = true;
        model->membership_changes +=
            node->member && node->has_view && build_changes_members(model, &node->view, &view);
        build_find_outdated(model, &node->view, &view);
    }
    model_view_track_links(&view, &node->view);
    model_view_free(&node->view);
    node->view = view;
    node->has_view = true;
    node->view_at = now;
    node->view_wall = wall;
    model_build_contact(model, index, now);
    if (twin != MODEL_NOBODY && twin != index) {
        /* Two addresses lead to one node. The entry without an ID is dropped at the next merge. */
        model->nodes[twin]->id.text[0] = '\0';
        node->seed |= model->nodes[twin]->seed;
        model->nodes[twin]->seed = false;
        node->shard = model->nodes[twin]->shard;
    }
    model_build_index(model);
    return true;
}

void model_build_migration(struct model_node *node, unsigned slot, int64_t keys, int64_t now)
{
    struct model_migration *migration = &node->migrations[slot % MODEL_MIGRATIONS];
    if (!migration->known || migration->slot != slot)
        *migration = (struct model_migration){ .known = true, .slot = (uint16_t)slot };
    else if (migration->keys != keys)
        migration->changed_at = now;
    migration->keys = keys;
}
