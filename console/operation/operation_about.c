/* Says what a plan does, so that a later run of slotctl can finish it or take it back. */
#include "console/operation/operation_about.h"
#include "common/memory.h"
#include "common/text.h"
#include "common/words.h"
#include "console/model/changes.h"
#include "console/model/format.h"
#include "console/model/model.h"
#include "console/operation/plan_build.h"
#include <stdio.h>
#include <stdlib.h>

enum { VERSION = 1 };

/* --- what a step works on --- */

enum role { NOTHING, USES, CHANGES };

static const struct {
    enum role node, peer;
} operation_about_roles[PLAN_STEP_KINDS] = {
    [PLAN_ADD_SLOTS] = { CHANGES, NOTHING },
    [PLAN_MEET] = { CHANGES, USES },
    [PLAN_REPLICATE] = { CHANGES, USES },
    [PLAN_ROLL_BACK] = { USES, NOTHING },
    [PLAN_MOVE] = { USES, USES },
    [PLAN_FAILOVER_STEP] = { CHANGES, CHANGES },
    [PLAN_RESET] = { CHANGES, NOTHING },
    [PLAN_NEW_ID] = { CHANGES, NOTHING },
    [PLAN_EMPTY] = { CHANGES, NOTHING },
    [PLAN_FORGET] = { CHANGES, NOTHING },
    [PLAN_CLAIM] = { USES, NOTHING },
    [PLAN_RELEARN] = { USES, USES },
    [PLAN_GIVE_UP] = { USES, USES },
    [PLAN_REVEAL] = { USES, USES },
    [PLAN_TLS_PREPARE] = { CHANGES, NOTHING },
    [PLAN_TLS_SWITCH] = { CHANGES, NOTHING },
    [PLAN_TLS_FINISH] = { CHANGES, NOTHING },
    [PLAN_SYNC] = { USES, USES },
};

void operation_about_announce(const struct plan *plan, struct model *model)
{
    struct address *changed = memory_alloc((plan->node_count + 1) * sizeof *changed);
    size_t count = 0;
    for (int n = 0; n < (int)plan->node_count; n++) {
        bool changes = false;
        for (size_t i = 0; i < plan->step_count; i++) {
            const struct plan_step *step = &plan->steps[i];
            changes |= (step->node == n && operation_about_roles[step->kind].node == CHANGES) ||
                       (step->peer == n && operation_about_roles[step->kind].peer == CHANGES);
        }
        if (changes)
            changed[count++] = plan->nodes[n].address;
    }
    changes_announce(model, changed, count);
    free(changed);
}

bool operation_about_has(const json_t *ids, const char *id)
{
    size_t i;
    json_t *one;
    json_array_foreach(ids, i, one)
    {
        if (json_is_string(one) && strcmp(json_string_value(one), id) == 0)
            return true;
    }
    return false;
}

static void operation_about_add_node(
    const struct plan *plan, int node, enum role role, json_t *changes, json_t *uses)
{
    json_t *ids = role == CHANGES ? changes : uses;
    if (role != NOTHING && node != PLAN_NO_NODE &&
        !operation_about_has(ids, plan->nodes[node].id.text))
        json_array_append_new(ids, json_string(plan->nodes[node].id.text));
}

static json_t *operation_about_buffer(struct buffer *text)
{
    json_t *json = json_stringn(text->len > 0 ? text->data : "", text->len);
    buffer_free(text);
    return json;
}

/* By primary, its first or last slot, unless the operation works on both. */
static json_t *operation_about_kept_slots(const struct plan *plan, const struct slot_set *moving)
{
    json_t *kept = json_object();
    for (size_t i = 0; i < plan->node_count; i++) {
        const struct plan_node *node = &plan->nodes[i];
        unsigned slot = slot_set_has(moving, node->first_slot) ? node->last_slot : node->first_slot;
        if (node->slots_before > 0 && !slot_set_has(moving, slot))
            json_object_set_new(kept, node->id.text, json_integer(slot));
    }
    return kept;
}

static void operation_about_add_work(json_t *about, const struct plan *plan)
{
    json_t *changes = json_array(), *uses = json_array(), *nodes = json_object();
    struct slot_set slots = {};
    struct buffer ranges = {};
    for (size_t i = 0; i < plan->step_count; i++) {
        const struct plan_step *step = &plan->steps[i];
        operation_about_add_node(
            plan, step->node, operation_about_roles[step->kind].node, changes, uses);
        operation_about_add_node(
            plan, step->peer, operation_about_roles[step->kind].peer, changes, uses);
        if (step->slots != NULL)
            slot_set_add_all(&slots, step->slots);
    }
    for (size_t i = 0; i < plan->node_count; i++) {
        const struct plan_node *node = &plan->nodes[i];
        json_t *replicas = json_array();
        for (int r = 0; r < PLAN_REPLICAS_MAX && node_id_is_set(&node->replicas[r]); r++)
            json_array_append_new(replicas, json_string(node->replicas[r].text));
        json_object_set_new(nodes, node->id.text, replicas);
    }
    format_ranges(&slots, 0, &ranges);
    json_object_set_new(about, "slots", operation_about_buffer(&ranges));
    json_object_set_new(about, "changes", changes);
    json_object_set_new(about, "uses", uses);
    json_object_set_new(about, "nodes", nodes);
    json_object_set_new(about, "keeps", operation_about_kept_slots(plan, &slots));
}

/* --- the commands --- */

static json_t *operation_about_reshard(
    const struct plan *plan, int to, const struct slot_set *slots, bool may_evict)
{
    struct buffer line = {};
    buffer_printf(&line, "reshard --to %s --range ", plan->nodes[to].id.text);
    format_ranges(slots, 0, &line);
    buffer_append_text(&line, may_evict ? " --accept-loss" : "");
    return operation_about_buffer(&line);
}

/* Brings back a replica that has left the cluster in order to copy its data again. */
static json_t *operation_about_return_replica(const struct plan *plan)
{
    const struct plan_step *meet = plan_find_step(plan, PLAN_MEET);
    char address[ADDRESS_TEXT_MAX];
    struct buffer line = {};
    address_format(address, &plan->nodes[meet->node].address);
    buffer_printf(&line, "add %s --to %s", address, plan->nodes[meet->peer].id.text);
    return operation_about_buffer(&line);
}

/* The IDs of the primaries that give away all their slots, as the keys of an object. */
static json_t *operation_about_empties(const struct plan *plan)
{
    json_t *ids = json_object();
    for (size_t i = 0; i < plan->step_count; i++) {
        const struct plan_step *step = &plan->steps[i];
        if (step->kind == PLAN_MOVE && plan->nodes[step->peer].slots_before > 0 &&
            plan->nodes[step->peer].slots_after == 0)
            json_object_set_new(ids, plan->nodes[step->peer].id.text, json_true());
    }
    for (size_t i = 0; plan->kind == PLAN_REBALANCE && i < plan->node_count; i++)
        if (plan->nodes[i].primary && plan->nodes[i].weight == 0)
            json_object_set_new(ids, plan->nodes[i].id.text, json_true());
    return ids;
}

/* Whether a rebalance is continued by repeating its moves. One by load would measure again and
 * choose other slots. And a node with weight 0 may be in another shard by then. */
static bool operation_about_repeats_moves(const struct plan *plan)
{
    for (size_t i = 0; plan->kind == PLAN_REBALANCE && i < plan->node_count; i++)
        if (plan->nodes[i].primary && plan->nodes[i].weight == 0)
            return true;
    return plan->by == PLAN_BY_LOAD;
}

static json_t *operation_about_moves(const struct plan *plan)
{
    json_t *lines = json_array();
    for (size_t i = 0; i < plan->step_count; i++)
        if (plan->steps[i].kind == PLAN_MOVE)
            json_array_append_new(
                lines, operation_about_reshard(plan, plan->steps[i].node, plan->steps[i].slots,
                           plan->eviction == PLAN_EVICTION_ACCEPTED));
    return lines;
}

/* A rebalance is refused while slots are open. `fix` also finishes the moves of others, so it
 * accepts no loss. */
static json_t *operation_about_continue(const struct plan *plan)
{
    json_t *lines = json_array();
    struct buffer line = {};
    if (plan->kind == PLAN_REBALANCE)
        json_array_append_new(lines, json_string("fix slots-open"));
    if (plan->kind == PLAN_REPAIR && plan_find_step(plan, PLAN_RESET) != NULL)
        json_array_append_new(lines, operation_about_return_replica(plan));
    plan_write_command(plan, &line);
    json_array_append_new(lines, operation_about_buffer(&line));
    if (plan->kind == PLAN_REPAIR && strcmp(plan->finding, "one-host") == 0)
        json_array_append_new(lines, json_string("fix no-replica")); /* after half of a swap */
    return lines;
}

/* All slots that the plan takes from this node go back to it. */
static void operation_about_return_slots(const struct plan *plan, int source, json_t *lines)
{
    struct slot_set slots = plan_leaving_slots(plan, source);
    if (!slot_set_is_empty(&slots))
        json_array_append_new(lines, operation_about_reshard(plan, source, &slots, false));
}

/* The primary in whose shard a removed replica was. */
static int operation_about_primary_of(const struct plan *plan, int node)
{
    for (int i = 0; i < (int)plan->node_count; i++)
        if (i != node && plan->nodes[i].primary && plan->nodes[node].letter[0] != '\0' &&
            strcmp(plan->nodes[i].letter, plan->nodes[node].letter) == 0)
            return i;
    return PLAN_NO_NODE;
}

static json_t *operation_about_back(const struct plan *plan)
{
    json_t *lines = json_array();
    char address[ADDRESS_TEXT_MAX];
    if (plan->kind == PLAN_TLS)
        json_array_append_new(lines, json_string(plan->tls ? "tls off" : "tls on"));
    for (int i = 0; i < (int)plan->node_count; i++)
        operation_about_return_slots(plan, i, lines);
    for (size_t i = 0; i < plan->step_count; i++) {
        const struct plan_step *step = &plan->steps[i];
        struct buffer line = {};
        if (step->kind == PLAN_FAILOVER_STEP) {
            buffer_printf(&line, "failover %s", plan->nodes[step->peer].id.text);
        } else if (step->kind == PLAN_MEET && plan->kind == PLAN_ADD) {
            buffer_printf(&line, "remove %s", plan->nodes[step->node].id.text);
        } else if (step->kind == PLAN_SET) {
            buffer_printf(&line, "config undo %s --unfinished ", step->directive);
            words_quote(&line, bytes_of(step->value));
            buffer_append_text(&line, " --at ");
            for (size_t n = 0; n < plan->node_count; n++)
                buffer_printf(&line, "%s%s", n > 0 ? "," : "", plan->nodes[n].id.text);
        } else if (step->kind == PLAN_FORGET) {
            int primary = operation_about_primary_of(plan, step->node);
            address_format(address, &plan->nodes[step->node].address);
            buffer_printf(&line, "add %s", address);
            if (primary != PLAN_NO_NODE)
                buffer_printf(&line, " --to %s", plan->nodes[primary].id.text);
        }
        if (line.len > 0)
            json_array_append_new(lines, operation_about_buffer(&line));
    }
    return lines;
}

static bool operation_about_moves_only_keys(const struct plan *plan)
{
    const struct plan_step *move = plan_find_step(plan, PLAN_MOVE);
    return move != NULL && move->left_behind;
}

static json_t *operation_about_without_aof(const struct plan *plan)
{
    json_t *nodes = json_object();
    for (int i = 0; i < (int)plan->node_count; i++)
        if (plan->nodes[i].lacks_aof && plan_moves_keys_of(plan, i))
            json_object_set_new(nodes, plan->nodes[i].id.text, json_string(plan->nodes[i].run_id));
    return nodes;
}

json_t *operation_about_plan(const struct plan *plan)
{
    json_t *json = plan_to_json(plan);
    bool repeats_moves = operation_about_repeats_moves(plan);
    json_t *about = json_pack("{s:i,s:O,s:O,s:o,s:o,s:O}", "version", VERSION, "operation",
        json_object_get(json, "operation"), "summary", json_object_get(json, "summary"), "continue",
        repeats_moves ? operation_about_moves(plan) : operation_about_continue(plan), "back",
        operation_about_back(plan), "steps", json_object_get(json, "steps"));
    json_decref(json);
    if (plan->kind == PLAN_REPAIR) { /* a repair is the same whatever loss it accepts */
        struct plan harmless = *plan;
        harmless.eviction = PLAN_EVICTION_REFUSED;
        harmless.replace = false;
        if (operation_about_moves_only_keys(plan)) {
            /* After an interruption, the same keys may be reported under another finding. */
            snprintf(harmless.finding, sizeof harmless.finding, "keys-elsewhere");
            json_object_set_new(about, "only_keys", json_true());
        }
        json_object_set_new(about, "identity", operation_about_continue(&harmless));
    } else if (repeats_moves && plan->by != PLAN_BY_LOAD) {
        json_object_set_new(about, "identity", operation_about_continue(plan));
    }
    if (plan->mode != PLAN_FAILOVER_PLAIN)
        json_object_set_new(about, "is_forced", json_true());
    if (plan->accepts_loss)
        json_object_set_new(about, "accepts_loss", json_true());
    json_object_set_new(about, "empties", operation_about_empties(plan));
    json_object_set_new(about, "without_aof", operation_about_without_aof(plan));
    operation_about_add_work(about, plan);
    return about;
}

json_t *operation_about_command(const char *name, const char *summary, json_t *lines, json_t *back,
    json_t *changes, json_t *steps)
{
    json_t *nodes = json_object(), *id;
    size_t i;
    char valid[500]; /* JSON needs valid UTF-8, but the summary may quote a truncated path */
    text_print(valid, sizeof valid, "%s", summary);
    json_array_foreach(changes, i, id)
    {
        json_object_set_new(nodes, json_string_value(id), json_array());
    }
    return json_pack("{s:i,s:s,s:s,s:o,s:o,s:o,s:s,s:o,s:[],s:o}", "version", VERSION, "operation",
        name, "summary", valid, "continue", lines, "back", back, "steps", steps, "slots", "",
        "changes", changes, "uses", "nodes", nodes);
}

json_t *operation_about_without_password(json_t *about)
{
    json_object_set_new(about, "lacks_password", json_true());
    return about;
}

/* --- reading it --- */

static bool operation_about_is_list(const json_t *list)
{
    size_t i;
    json_t *text;
    json_array_foreach(list, i, text)
    {
        if (!json_is_string(text))
            return false;
    }
    return json_is_array(list);
}

bool operation_about_is_valid(const json_t *about)
{
    static const char *const lists[] = { "continue", "back", "changes", "uses" };
    struct slot_set slots = {};
    struct error error;
    bool valid = json_integer_value(json_object_get(about, "version")) == VERSION &&
                 json_is_string(json_object_get(about, "operation")) &&
                 json_is_string(json_object_get(about, "summary")) &&
                 json_is_array(json_object_get(about, "steps")) &&
                 json_is_object(json_object_get(about, "nodes"));
    for (size_t i = 0; i < sizeof lists / sizeof *lists; i++)
        valid &= operation_about_is_list(json_object_get(about, lists[i]));
    const char *ranges = json_string_value(json_object_get(about, "slots"));
    return valid && ranges != NULL &&
           (ranges[0] == '\0' || slot_set_parse(bytes_of(ranges), &slots, &error));
}

struct slot_set operation_about_slots(const json_t *object)
{
    struct slot_set slots = {};
    struct error error;
    const char *ranges = json_string_value(json_object_get(object, "slots"));
    if (ranges != NULL && ranges[0] != '\0' && !slot_set_parse(bytes_of(ranges), &slots, &error))
        slots = (struct slot_set){};
    return slots;
}

/* Whether `changes` of `one` lists a node that `other` changes or uses. */
static bool operation_about_disturbs(const json_t *one, const json_t *other)
{
    size_t i;
    json_t *id;
    json_array_foreach(json_object_get(one, "changes"), i, id)
    {
        if (operation_about_has(json_object_get(other, "changes"), json_string_value(id)) ||
            operation_about_has(json_object_get(other, "uses"), json_string_value(id)))
            return true;
    }
    return false;
}

/* Whether an ID is among the nodes of the operation, or among their replicas. */
static bool operation_about_knows(const json_t *about, const char *id)
{
    const char *node;
    json_t *replicas;
    json_object_foreach(json_object_get(about, "nodes"), node, replicas)
    {
        if (strcmp(node, id) == 0 || operation_about_has(replicas, id))
            return true;
    }
    return false;
}

/* Two operations on the same slots of one cluster have a node in common: the owner. */
static bool operation_about_is_same_cluster(const json_t *one, const json_t *other)
{
    size_t i;
    const char *node;
    json_t *replicas, *id;
    json_object_foreach(json_object_get(one, "nodes"), node, replicas)
    {
        if (operation_about_knows(other, node))
            return true;
        json_array_foreach(replicas, i, id)
        {
            if (operation_about_knows(other, json_string_value(id)))
                return true;
        }
    }
    return false;
}

bool operation_about_collide(const json_t *one, const json_t *other, char *what, size_t size)
{
    struct slot_set slots = operation_about_slots(one), others = operation_about_slots(other);
    slot_set_intersect(&slots, &others);
    if (!slot_set_is_empty(&slots) && operation_about_is_same_cluster(one, other))
        snprintf(what, size, "%s", format_slots(&slots).text);
    else if (operation_about_disturbs(one, other) || operation_about_disturbs(other, one))
        snprintf(what, size, "the same nodes");
    else if (json_is_true(json_object_get(one, "writes_keys")) &&
             operation_about_repeats(one, other))
        snprintf(what, size, "the same keys");
    else
        return false;
    return true;
}

static const json_t *operation_about_work(const json_t *about)
{
    const json_t *lines = json_object_get(about, "identity");
    return lines != NULL ? lines : json_object_get(about, "continue");
}

bool operation_about_repeats(const json_t *about, const json_t *earlier)
{
    size_t i;
    json_t *id;
    const json_t *command = json_object_get(about, "for_each_node");
    if (json_is_true(json_object_get(about, "writes_keys")) &&
        !operation_about_is_same_cluster(about, earlier))
        return false; /* its command doesn't name any node */
    if (command == NULL || !json_equal(command, json_object_get(earlier, "for_each_node")))
        return json_equal(operation_about_work(about), operation_about_work(earlier));
    const json_t *synced = json_object_get(earlier, "full_sync");
    if (synced != NULL && !json_equal(synced, json_object_get(about, "full_sync")))
        return false;
    json_array_foreach(json_object_get(earlier, "changes"), i, id)
    {
        if (!operation_about_has(json_object_get(about, "changes"), json_string_value(id)))
            return false;
    }
    return true;
}
