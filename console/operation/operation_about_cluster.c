/* Compares the description of an operation with the cluster as it is now. Since the plan was made,
 * replicas may have taken over, and nodes may have changed shards. */
#include "common/memory.h"
#include "console/model/capacity.h"
#include "console/model/finding.h"
#include "console/model/model.h"
#include "console/model/open_slots.h"
#include "console/operation/operation_about.h"
#include "console/operation/plan_build.h"
#include "console/operation/plan_risks.h"
#include <stdlib.h>

static int operation_about_find(const struct model *model, const char *id)
{
    struct node_id node;
    return id != NULL && node_id_parse(bytes_of(id), &node) ? model_find_id(model, &node)
                                                            : MODEL_NOBODY;
}

static bool operation_about_owns(const struct model *model, int primary, const json_t *slot)
{
    json_int_t number = json_is_integer(slot) ? json_integer_value(slot) : -1;
    return number >= 0 && number < SLOT_COUNT && model->slots[number].owner == primary;
}

/* Whether the primary has a slot of a shard other than the one that the node with this ID led. */
static bool operation_about_leads_other_shard(
    const struct model *model, const json_t *about, const char *id, int primary)
{
    const char *other;
    json_t *slot;
    json_object_foreach(json_object_get(about, "keeps"), other, slot)
    {
        if (strcmp(other, id) != 0 && operation_about_owns(model, primary, slot))
            return true;
    }
    return false;
}

/* Either end of a move may be replaced by a replica that has joined since the plan was made. Any
 * other lost node stands for itself: an operation may remove or promote it. So does a source that
 * may have given away its last slot, and joined another shard. */
static int operation_about_find_successor(const struct model *model, const json_t *about, int index)
{
    const struct model_node *node = model->nodes[index];
    size_t i;
    json_t *step;
    if (node->replica || node->slot_count > 0 || node->shard < 0 ||
        model->shards[node->shard].primary == MODEL_NOBODY ||
        json_object_get(json_object_get(about, "empties"), node->id.text) != NULL)
        return index;
    json_array_foreach(json_object_get(about, "steps"), i, step)
    {
        const char *name = json_string_value(json_object_get(step, "step"));
        if (name != NULL && strcmp(name, "move") == 0 &&
            (operation_about_find(model, json_string_value(json_object_get(step, "node"))) ==
                    index ||
                operation_about_find(model, json_string_value(json_object_get(step, "peer"))) ==
                    index))
            return model->shards[node->shard].primary;
    }
    return index;
}

/* The node, or the replica that has taken over from it. A primary that was replaced during a
 * reshard can still be one when it is back: it hasn't heard of the failover yet, or it keeps the
 * slots that it took last. In that case its successor has more slots. */
static int operation_about_find_heir(const struct model *model, const json_t *about, const char *id)
{
    int node = operation_about_find(model, id);
    bool reshards = strcmp(json_string_value(json_object_get(about, "operation")), "reshard") == 0;
    bool answers = node != MODEL_NOBODY && !model_node_is_lost(model->nodes[node]);
    size_t i;
    json_t *replica;
    if (id == NULL || (answers && (model->nodes[node]->replica || !reshards)))
        return node;
    json_array_foreach(json_object_get(json_object_get(about, "nodes"), id), i, replica)
    {
        int heir = operation_about_find(model, json_string_value(replica));
        if (heir != MODEL_NOBODY && !model->nodes[heir]->replica &&
            !model_node_is_lost(model->nodes[heir]) &&
            !operation_about_leads_other_shard(model, about, id, heir) &&
            (!answers || model->nodes[heir]->slot_count > model->nodes[node]->slot_count))
            return heir;
    }
    return node != MODEL_NOBODY && !answers ? operation_about_find_successor(model, about, node)
                                            : node;
}

int operation_about_find_primary(const struct model *model, const json_t *about, const char *id)
{
    int node = operation_about_find_heir(model, about, id);
    return node != MODEL_NOBODY ? plan_primary_of(model, node) : MODEL_NOBODY;
}

/* Whether a primary has given away its last slot as planned, and has joined another shard. Its role
 * doesn't show that, because of failovers. So the test is whether its shard has slots, but none
 * that is still to leave. */
static bool operation_about_is_emptied(
    const struct model *model, const json_t *about, const char *id)
{
    size_t i;
    json_t *step;
    int primary = operation_about_find_primary(model, about, id);
    if (primary == MODEL_NOBODY || model->nodes[primary]->slot_count == 0 ||
        json_object_get(json_object_get(about, "empties"), id) == NULL)
        return false;
    json_array_foreach(json_object_get(about, "steps"), i, step)
    {
        const char *source = json_string_value(json_object_get(step, "peer")),
                   *target = json_string_value(json_object_get(step, "node"));
        struct slot_set slots = operation_about_slots(step);
        if (source != NULL && strcmp(source, id) == 0 &&
            operation_about_find_primary(model, about, target) != primary &&
            slot_set_overlaps(&slots, &model->nodes[primary]->slots))
            return false;
    }
    return true;
}

void operation_about_add_arriving(
    const json_t *about, const struct model *model, int primary, struct slot_set *slots)
{
    size_t i;
    json_t *step;
    json_array_foreach(json_object_get(about, "steps"), i, step)
    {
        const char *name = json_string_value(json_object_get(step, "step")),
                   *target = json_string_value(json_object_get(step, "node"));
        struct slot_set moved = operation_about_slots(step);
        if (name != NULL && strcmp(name, "move") == 0 &&
            operation_about_find_primary(model, about, target) == primary)
            slot_set_add_all(slots, &moved);
    }
}

int operation_about_find_emptied(const json_t *about, const struct model *model)
{
    const char *id;
    json_t *value;
    json_object_foreach(json_object_get(about, "empties"), id, value)
    {
        if (operation_about_is_emptied(model, about, id))
            return operation_about_find_heir(model, about, id);
    }
    return MODEL_NOBODY;
}

int operation_about_find_drained(const json_t *about, const struct model *model, const char *node)
{
    const char *id;
    json_t *value;
    json_object_foreach(json_object_get(about, "empties"), id, value)
    {
        int primary = operation_about_find_primary(model, about, id);
        if (primary != MODEL_NOBODY && model->nodes[primary]->slot_count > 0 &&
            primary == operation_about_find_primary(model, about, node) &&
            !operation_about_is_emptied(model, about, id))
            return primary;
    }
    return MODEL_NOBODY;
}

/* The ID of the primary in whose shard the node was when the plan was made. */
static const char *operation_about_planned_primary(const json_t *about, const char *id)
{
    const char *primary;
    json_t *replicas;
    json_object_foreach(json_object_get(about, "nodes"), primary, replicas)
    {
        if (operation_about_has(replicas, id))
            return primary;
    }
    return id;
}

static bool operation_about_names(const json_t *commands, const struct model_node *node)
{
    size_t i;
    json_t *line;
    json_array_foreach(commands, i, line)
    {
        if (strstr(json_string_value(line), node->id.text) != NULL)
            return true;
    }
    return false;
}

/* Whether another member of the planned shard, other than `primary`, seems to lead it now. */
static bool operation_about_has_other_leader(
    const struct model *model, const json_t *about, const char *planned, int primary)
{
    for (int i = 0; i < (int)model->node_count; i++)
        if (i != primary && model->nodes[i]->slot_count > 0 &&
            strcmp(operation_about_planned_primary(about, model->nodes[i]->id.text), planned) ==
                0 &&
            !operation_about_leads_other_shard(model, about, planned, i))
            return true;
    return false;
}

/* A shard is recognized by a slot that was to stay with it, and otherwise by its members. */
static bool operation_about_has_left_shard(const struct model *model, const json_t *about, int node)
{
    const char *planned = operation_about_planned_primary(about, model->nodes[node]->id.text);
    const json_t *kept = json_object_get(json_object_get(about, "keeps"), planned);
    int primary = plan_primary_of(model, node);
    if (primary == MODEL_NOBODY || model->nodes[primary]->slot_count == 0)
        return false;
    const char *other = operation_about_planned_primary(about, model->nodes[primary]->id.text);
    bool has_slot_of_other = operation_about_owns(
        model, primary, json_object_get(json_object_get(about, "keeps"), other));
    if (operation_about_owns(model, primary, kept)) /* the shard may have been drained into it */
        return has_slot_of_other && strcmp(other, planned) != 0;
    return operation_about_has_other_leader(model, about, planned, primary) || has_slot_of_other ||
           (kept != NULL && operation_about_leads_other_shard(model, about, planned, primary));
}

int operation_about_find_moved(
    const json_t *about, const json_t *commands, const struct model *model)
{
    const char *kind = json_string_value(json_object_get(about, "operation")), *id;
    json_t *replicas;
    if (strcmp(kind, "reshard") != 0 && strcmp(kind, "rebalance") != 0 &&
        strcmp(kind, "failover") != 0)
        return MODEL_NOBODY;
    json_object_foreach(json_object_get(about, "nodes"), id, replicas)
    {
        int node = operation_about_find(model, id);
        if (node != MODEL_NOBODY &&
            json_object_get(json_object_get(about, "empties"), id) == NULL &&
            operation_about_names(commands, model->nodes[node]) &&
            operation_about_has_left_shard(model, about, node))
            return node;
    }
    return MODEL_NOBODY;
}

int operation_about_find_refilled(const json_t *about, const struct model *model)
{
    const char *id;
    json_t *value;
    json_object_foreach(json_object_get(about, "empties"), id, value)
    {
        int node = operation_about_find_heir(model, about, id);
        if (node != MODEL_NOBODY && model->nodes[node]->slot_count > 0)
            return node;
    }
    return MODEL_NOBODY;
}

/* The "node" or "peer" of a failover; MODEL_NOBODY for other operations. */
static int operation_about_find_in_failover(
    const json_t *about, const struct model *model, const char *member)
{
    const json_t *step = json_array_get(json_object_get(about, "steps"), 0);
    const char *name = json_string_value(json_object_get(step, "step"));
    return name != NULL && strcmp(name, "failover") == 0
               ? operation_about_find(model, json_string_value(json_object_get(step, member)))
               : MODEL_NOBODY;
}

bool operation_about_has_old_primary(const json_t *about, const struct model *model)
{
    int primary = operation_about_find_in_failover(about, model, "peer");
    return primary != MODEL_NOBODY && model->nodes[primary]->slot_count > 0;
}

bool operation_about_needs_review(const json_t *about, const struct model *model)
{
    int replica = operation_about_find_in_failover(about, model, "node");
    int primary = replica != MODEL_NOBODY ? plan_primary_of(model, replica) : MODEL_NOBODY;
    if (primary == MODEL_NOBODY || primary == replica)
        return false;
    return json_is_true(json_object_get(about, "accepts_loss")) ||
           (json_is_true(json_object_get(about, "is_forced")) &&
               model_node_responds(model->nodes[primary]));
}

bool operation_about_is_of(const json_t *about, const struct model *model)
{
    const char *id;
    json_t *replicas;
    json_object_foreach(json_object_get(about, "nodes"), id, replicas)
    {
        if (operation_about_find(model, id) != MODEL_NOBODY)
            return true;
    }
    return false;
}

/* Whether the line is one of operation_about_return_slots, and any of its slots is open. */
static bool operation_about_returns_open_slot(const char *line, const struct model *model)
{
    static const char option[] = " --range ";
    const char *ranges = strstr(line, option);
    struct slot_set slots = {};
    struct error error;
    if (ranges == NULL || !slot_set_parse(bytes_of(ranges + strlen(option)), &slots, &error))
        return false;
    for (unsigned s = 0; s < SLOT_COUNT; s++)
        if (slot_set_has(&slots, s) && open_slots_has(model, s))
            return true;
    return false;
}

json_t *operation_about_commands(const json_t *about, bool back, const struct model *model)
{
    json_t *commands = json_array(), *line;
    size_t i;
    json_array_foreach(json_object_get(about, back ? "back" : "continue"), i, line)
    {
        char *text = memory_copy_text(json_string_value(line)), *at;
        const char *id;
        json_t *replicas;
        json_object_foreach(json_object_get(about, "nodes"), id, replicas)
        {
            int heir = operation_about_find_heir(model, about, id);
            if (strlen(id) == NODE_ID_LEN && heir != MODEL_NOBODY &&
                (at = strstr(text, id)) != NULL)
                memcpy(at, model->nodes[heir]->id.text, NODE_ID_LEN);
        }
        /* A node that is importing a slot can't give up its highest one (guard_may_empty). */
        bool is_first = back && operation_about_returns_open_slot(text, model);
        json_array_insert_new(
            commands, is_first ? 0 : json_array_size(commands), json_string(text));
        free(text);
    }
    return commands;
}

/* Whether the shard of the node with this ID owns the slots of the step. */
static bool operation_about_has_slots(
    const json_t *about, const json_t *step, const char *id, const struct model *model)
{
    struct slot_set slots = operation_about_slots(step);
    int node = operation_about_find_primary(model, about, id);
    for (unsigned s = 0; node != MODEL_NOBODY && s < SLOT_COUNT; s++)
        if (slot_set_has(&slots, s) && (model->slots[s].owner != node || open_slots_has(model, s)))
            return false;
    return node != MODEL_NOBODY;
}

static bool operation_about_reads(
    const struct model *model, int node, int holder, struct error *why)
{
    const char *version = model->nodes[node]->figures.version;
    return model_version_reads_node(version, model->nodes[holder]) ||
           error_set(why, "%s (%s) may be unable to read the keys of %s (%s)",
               finding_node_name(model, node).text, version, finding_node_name(model, holder).text,
               model->nodes[holder]->figures.version);
}

/* Whether the shard of `source` can store the keys of `holder`. */
static bool operation_about_can_take_back(
    const struct model *model, int source, int holder, struct error *why)
{
    if (model->nodes[holder]->figures.keys > 0 &&
        capacity_find_room(model->nodes[source], 0, false) == CAPACITY_REJECTS)
        return error_set(why, "%s would reject the keys: raise its maxmemory first",
            finding_node_name(model, source).text);
    return operation_about_reads(model, source, holder, why) &&
           open_slots_check_replicas(model, source, why) &&
           plan_risks_check_payloads(model, source, holder, why) &&
           plan_risks_check_databases(model, source, holder, why);
}

/* Whether the slots of a move can return to their source, wherever they are now. */
static bool operation_about_can_undo_move(
    const json_t *about, const json_t *step, const struct model *model, struct error *why)
{
    const char *source_id = json_string_value(json_object_get(step, "peer"));
    int source = operation_about_find_primary(model, about, source_id),
        target = operation_about_find_primary(
            model, about, json_string_value(json_object_get(step, "node")));
    if (source == MODEL_NOBODY || target == MODEL_NOBODY)
        return error_set(why, "one of its nodes is no longer in the cluster");
    struct slot_set slots = operation_about_slots(step);
    int checked = source;
    for (unsigned s = 0; s < SLOT_COUNT; s++) {
        if (!slot_set_has(&slots, s))
            continue;
        int owner = model->slots[s].owner;
        int holder =
            owner == source && open_slots_has(model, s) ? open_slots_other_end(model, s) : owner;
        /* An open slot has to reach its target first. */
        if (holder != owner && holder != MODEL_NOBODY &&
            !operation_about_reads(model, holder, source, why))
            return false;
        if (holder == MODEL_NOBODY || holder == source || holder == checked)
            continue;
        if (!operation_about_can_take_back(model, source, holder, why))
            return false;
        checked = holder;
    }
    return true;
}

bool operation_about_can_undo(const json_t *about, const struct model *model, struct error *why)
{
    size_t i;
    json_t *step;
    if (json_array_size(json_object_get(about, "back")) == 0)
        return error_set(why, "this kind of operation can only be finished");
    if (model == NULL)
        return true;
    json_t *commands = operation_about_commands(about, true, model);
    int moved = operation_about_find_emptied(about, model);
    if (moved == MODEL_NOBODY)
        moved = operation_about_find_moved(about, commands, model);
    json_decref(commands);
    if (moved != MODEL_NOBODY)
        return error_set(why, "%s is in another shard now", finding_node_name(model, moved).text);
    json_array_foreach(json_object_get(about, "steps"), i, step)
    {
        const char *name = json_string_value(json_object_get(step, "step"));
        if (name != NULL && strcmp(name, "move") == 0 &&
            !operation_about_can_undo_move(about, step, model, why))
            return false;
    }
    return true;
}

static bool operation_about_is_step_reached(
    const json_t *about, const json_t *step, const struct model *model)
{
    const char *name = json_string_value(json_object_get(step, "step"));
    const char *id = json_string_value(json_object_get(step, "node"));
    int node = operation_about_find(model, id);
    int peer = operation_about_find(model, json_string_value(json_object_get(step, "peer")));
    if (name == NULL)
        return false;
    if (strcmp(name, "move") == 0 && node != MODEL_NOBODY && peer != MODEL_NOBODY && node != peer &&
        plan_primary_of(model, node) == peer)
        return false; /* the target has joined the shard of the source */
    if (strcmp(name, "move") == 0 || strcmp(name, "add-slots") == 0 || strcmp(name, "claim") == 0)
        return operation_about_has_slots(about, step, id, model);
    if (strcmp(name, "failover") == 0)
        return node != MODEL_NOBODY && !model->nodes[node]->replica;
    if (strcmp(name, "meet") == 0)
        return node != MODEL_NOBODY && model->nodes[node]->member;
    if (strcmp(name, "forget") == 0)
        return node == MODEL_NOBODY;
    if (strcmp(name, "replicate") == 0)
        return node != MODEL_NOBODY && peer != MODEL_NOBODY && model->nodes[node]->replica &&
               node_id_equal(&model->nodes[node]->primary, &model->nodes[peer]->id);
    if (strcmp(name, "sync") == 0)
        return node == MODEL_NOBODY || !model->nodes[node]->replica ||
               model->nodes[node]->figures.link_up;
    return true;
}

bool operation_about_is_reached(const json_t *about, const struct model *model)
{
    size_t i;
    json_t *step;
    if (json_object_get(about, "only_keys") != NULL)
        return false;
    json_array_foreach(json_object_get(about, "steps"), i, step)
    {
        if (!operation_about_is_step_reached(about, step, model))
            return false;
    }
    return json_array_size(json_object_get(about, "steps")) > 0;
}

static bool operation_about_is_step_undone(
    const json_t *about, const json_t *step, const struct model *model)
{
    const char *name = json_string_value(json_object_get(step, "step"));
    const char *peer_id = json_string_value(json_object_get(step, "peer"));
    int node = operation_about_find(model, json_string_value(json_object_get(step, "node")));
    int peer = operation_about_find(model, peer_id);
    if (name == NULL || (node != MODEL_NOBODY && model_node_is_lost(model->nodes[node])))
        return false;
    if (strcmp(name, "move") == 0) /* a failover of the target may have lost the slots */
        return node != MODEL_NOBODY && !model->nodes[node]->replica &&
               operation_about_has_slots(about, step, peer_id, model) &&
               !operation_about_is_emptied(model, about, peer_id);
    if (strcmp(name, "failover") == 0)
        return node != MODEL_NOBODY && model->nodes[node]->replica && peer != MODEL_NOBODY &&
               !model->nodes[peer]->replica;
    if (strcmp(name, "meet") == 0 || strcmp(name, "replicate") == 0 || strcmp(name, "new-id") == 0)
        return node == MODEL_NOBODY;
    return strcmp(name, "agree") == 0 || strcmp(name, "sync") == 0 || strcmp(name, "login") == 0 ||
           strcmp(name, "bar-election") == 0 || strcmp(name, "allow-election") == 0;
}

static bool operation_about_has_values(
    const struct model *model, const char *directive, json_t *values)
{
    const char *id;
    json_t *value;
    json_object_foreach(values, id, value)
    {
        int index = operation_about_find(model, id);
        const struct model_node *node = index != MODEL_NOBODY ? model->nodes[index] : NULL;
        if (node == NULL || model_node_is_lost(node) || !json_is_string(value) ||
            !setting_has(&node->settings, buffer_bytes(&node->other_settings), directive,
                json_string_value(value)))
            return false;
    }
    return true;
}

bool operation_about_is_as_before(const json_t *about, const struct model *model)
{
    size_t i;
    json_t *step;
    void *before = json_object_iter(json_object_get(about, "before"));
    if (before != NULL)
        return operation_about_has_values(
            model, json_object_iter_key(before), json_object_iter_value(before));
    json_array_foreach(json_object_get(about, "steps"), i, step)
    {
        if (!operation_about_is_step_undone(about, step, model))
            return false;
    }
    return json_array_size(json_object_get(about, "steps")) > 0;
}
