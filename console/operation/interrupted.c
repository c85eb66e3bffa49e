#include "console/operation/interrupted.h"
#include "console/client/client.h"
#include "console/model/format.h"
#include "console/model/model.h"
#include "console/model/open_slots.h"
#include "console/model/poll.h"
#include "console/operation/config_change.h"
#include "console/operation/operation_about.h"

/* An operation that has had no effect yet isn't undone, but still to be done. A directive that all
 * nodes have at its old value leaves nothing to finish either way. */
static bool interrupted_may_be_undone(
    const struct operation_entry *entry, const struct model *model)
{
    return !entry->running && operation_about_is_of(entry->about, model) &&
           (json_object_get(entry->state, "took_effect") != NULL ||
               json_object_get(entry->about, "before") != NULL);
}

static bool interrupted_is_undone(const struct operation_entry *entry, const struct model *model)
{
    return interrupted_may_be_undone(entry, model) &&
           operation_about_is_as_before(entry->about, model);
}

static void interrupted_forget(const struct operation_entry *entry)
{
    struct error error;
    void *before = json_object_iter(json_object_get(entry->about, "before"));
    if (operation_file_remove(entry->number, &error) && before != NULL)
        config_change_forget_unfinished(
            json_object_iter_key(before), json_object_iter_value(before));
}

void interrupted_forget_undone(struct model *model)
{
    struct operation_entries entries;
    struct error error;
    bool any = false;
    operation_file_read_all(&entries);
    for (size_t i = 0; i < entries.count; i++) {
        const struct operation_entry *entry = &entries.items[i];
        if (!interrupted_may_be_undone(entry, model))
            continue;
        any = true;
        if (json_object_get(entry->about, "before") != NULL)
            model_poll_ask_all_settings(model);
    }
    if (any && model_poll_refresh(model, &error)) /* older answers may predate the operation */
        for (size_t i = 0; i < entries.count; i++)
            if (interrupted_is_undone(&entries.items[i], model))
                interrupted_forget(&entries.items[i]);
    operation_file_free_all(&entries);
}

/* What has become of moved keys that no replica had confirmed, from the best to the worst. */
enum arrival { ARRIVAL_SAFE, ARRIVAL_UNKNOWN, ARRIVAL_LOST, ARRIVAL_PENDING };

/* Whether a successor has what the target received beyond the recorded position: there was nothing,
 * or the target's process now follows it after a partial resynchronization. */
static bool interrupted_has_later_writes(
    const struct model *model, int target, const json_t *position)
{
    const char *run_id = json_string_value(json_object_get(position, "run_id"));
    const char *replid = json_string_value(json_object_get(position, "replid"));
    const struct model_node *node = target != MODEL_NOBODY ? model->nodes[target] : NULL;
    return run_id == NULL ||
           (node != NULL && finding_has_figures(node) && strcmp(node->run_id, run_id) == 0 &&
               strcmp(node->figures.replid2, replid) == 0);
}

/* The primary that continues this replication history of the target; or MODEL_NOBODY. A former
 * replica that was reset and added again has that history as its second ID, too. So a node of
 * another shard is the last resort, and none while the target has slots. */
static int interrupted_find_successor(const struct model *model, int target, const char *replid)
{
    const struct model_node *known = target != MODEL_NOBODY ? model->nodes[target] : NULL;
    int own = MODEL_NOBODY, other = MODEL_NOBODY; /* in its shard, and in another one */
    for (int i = 0; i < (int)model->node_count; i++) {
        const struct model_node *node = model->nodes[i];
        if (node->replica || !finding_has_figures(node) || (i != target && node->slot_count == 0))
            continue;
        if (strcmp(node->figures.replid, replid) == 0)
            return i;
        if (strcmp(node->figures.replid2, replid) != 0)
            continue;
        if (known != NULL && node->shard == known->shard)
            own = i;
        else if (other == MODEL_NOBODY ||
                 node->figures.second_offset > model->nodes[other]->figures.second_offset)
            other = i;
    }
    return own != MODEL_NOBODY || (known != NULL && known->slot_count > 0) ? own : other;
}

/* Sets *node to the target or its successor, if the cluster has either. */
static enum arrival interrupted_trace(
    const struct model *model, const char *target, const json_t *position, int *node)
{
    const char *replid = json_string_value(json_object_get(position, "replid"));
    int64_t needed = json_integer_value(json_object_get(position, "offset"));
    struct node_id id;
    *node = node_id_parse(bytes_of(target), &id) ? model_find_id(model, &id) : MODEL_NOBODY;
    int successor =
        replid != NULL ? interrupted_find_successor(model, *node, replid) : MODEL_NOBODY;
    if (successor != MODEL_NOBODY) {
        const struct model_figures *figures = &model->nodes[successor]->figures;
        if (strcmp(figures->replid, replid) == 0)
            return ARRIVAL_SAFE;
        bool has_later_writes = interrupted_has_later_writes(model, *node, position);
        *node = successor;
        return figures->second_offset <= needed ? ARRIVAL_LOST
               : has_later_writes               ? ARRIVAL_SAFE
                                                : ARRIVAL_UNKNOWN;
    }
    bool is_down = *node != MODEL_NOBODY && !finding_has_figures(model->nodes[*node]);
    return is_down && model->nodes[*node]->slot_count > 0 ? ARRIVAL_PENDING : ARRIVAL_UNKNOWN;
}

/* The worst for all targets of the operation. */
static enum arrival interrupted_trace_all(
    const struct operation_entry *entry, const struct model *model, int *node)
{
    enum arrival worst = ARRIVAL_SAFE;
    const char *target;
    json_t *position;
    json_object_foreach(json_object_get(entry->state, "unconfirmed"), target, position)
    {
        int found;
        enum arrival arrival = interrupted_trace(model, target, position, &found);
        if (arrival > worst) {
            worst = arrival;
            *node = found;
        }
    }
    return worst;
}

bool interrupted_may_have_lost_keys(
    const struct operation_entry *entry, const struct model *model, struct error *warning)
{
    int node;
    enum arrival arrival = interrupted_trace_all(entry, model, &node);
    if (arrival == ARRIVAL_LOST)
        error_set(warning,
            "warning: %s lacks the last writes that its shard received during operation %u (see "
            "slotctl resume), so moved keys may be lost. Copy the files of both shards before you "
            "restart any node",
            finding_node_name(model, node).text, entry->number);
    else if (arrival == ARRIVAL_UNKNOWN)
        error_set(warning,
            "warning: the last keys moved by operation %u (see slotctl resume) may be lost: the "
            "target was restarted or replaced, and no replica is known to have received them",
            entry->number);
    return arrival == ARRIVAL_LOST || arrival == ARRIVAL_UNKNOWN;
}

bool interrupted_has_unconfirmed_keys(const struct model *model, const struct node_id *target)
{
    struct operation_entries entries;
    bool found = false;
    operation_file_read_all(&entries);
    for (size_t i = 0; i < entries.count && !found; i++) {
        const json_t *position =
            json_object_get(json_object_get(entries.items[i].state, "unconfirmed"), target->text);
        found = position != NULL &&
                interrupted_trace(model, target->text, position, &(int){}) != ARRIVAL_SAFE;
    }
    operation_file_free_all(&entries);
    return found;
}

void interrupted_read(const struct model *model, struct operation_entries *entries)
{
    size_t kept = 0;
    operation_file_read_all(entries);
    for (size_t i = 0; i < entries->count; i++) {
        struct operation_entry entry = entries->items[i];
        struct error error;
        bool is_of = operation_about_is_of(entry.about, model);
        bool is_over = is_of && !entry.running && operation_about_is_reached(entry.about, model) &&
                       interrupted_trace_all(&entry, model, &(int){}) == ARRIVAL_SAFE;
        if (is_over)
            operation_file_remove(entry.number, &error);
        if (is_of && !is_over && !interrupted_is_undone(&entry, model)) {
            entries->items[kept++] = entry;
        } else {
            json_decref(entry.about);
            json_decref(entry.state);
        }
    }
    entries->count = kept;
}

int interrupted_find_drained(const struct model *model, const struct node_id *node)
{
    struct operation_entries entries;
    int found = MODEL_NOBODY;
    operation_file_read_all(&entries);
    for (size_t i = 0; i < entries.count && found == MODEL_NOBODY; i++)
        found = operation_about_find_drained(entries.items[i].about, model, node->text);
    operation_file_free_all(&entries);
    return found;
}

void interrupted_replace_node(const struct node_id *old, const struct node_id *id)
{
    struct operation_entries entries;
    struct operation_file *file;
    struct error error;
    operation_file_read_all(&entries);
    for (size_t i = 0; i < entries.count; i++) {
        const struct operation_entry *entry = &entries.items[i];
        const char *kind = json_string_value(json_object_get(entry->about, "operation"));
        if ((strcmp(kind, "reshard") != 0 && strcmp(kind, "rebalance") != 0 &&
                json_object_get(entry->about, "writes_keys") == NULL) ||
            json_object_get(json_object_get(entry->about, "nodes"), old->text) == NULL ||
            operation_file_take(entry->number, &file, &error) != OPERATION_FILE_OPEN)
            continue;
        operation_file_change_id(file, old, id);
        operation_file_close(file, OPERATION_RUNNING, "");
    }
    operation_file_free_all(&entries);
}

static bool interrupted_has_restarted(
    const struct operation_entry *entry, const struct model_node *node)
{
    const json_t *run_id =
        json_object_get(json_object_get(entry->about, "without_aof"), node->id.text);
    return json_string_length(run_id) > 0 && json_object_get(entry->state, "moves_keys") != NULL &&
           !node->replica && finding_has_figures(node) &&
           strcmp(json_string_value(run_id), node->run_id) != 0;
}

int interrupted_find_restarted(const struct model *model)
{
    struct operation_entries entries;
    int found = MODEL_NOBODY;
    operation_file_read_all(&entries);
    for (size_t i = 0; i < entries.count; i++)
        for (int n = 0; n < (int)model->node_count; n++)
            if (interrupted_has_restarted(&entries.items[i], model->nodes[n]) &&
                !operation_about_is_reached(entries.items[i].about, model))
                found = n;
    operation_file_free_all(&entries);
    return found;
}

static bool interrupted_left_unsynced(
    const struct operation_entry *entry, const struct model_node *node)
{
    const char *id = json_string_value(json_object_get(entry->about, "full_sync")),
               *run_id = json_string_value(json_object_get(entry->about, "complete_run_id"));
    return !entry->running && finding_has_figures(node) && id != NULL &&
           strcmp(id, node->id.text) == 0 && (run_id == NULL || strcmp(run_id, node->run_id) != 0);
}

void interrupted_mark_unsynced(struct model *model, struct error *unreadable)
{
    struct operation_entries entries;
    operation_file_read_all(&entries);
    if (entries.error.text[0] != '\0')
        error_set(unreadable, "%s", entries.error.text);
    for (size_t n = 0; n < model->node_count; n++) {
        model->nodes[n]->unsynced_by = 0;
        for (size_t i = 0; i < entries.count; i++)
            if (interrupted_left_unsynced(&entries.items[i], model->nodes[n]))
                model->nodes[n]->unsynced_by = entries.items[i].number;
    }
    operation_file_free_all(&entries);
}

void interrupted_forget_unsynced(const struct model *model, const struct node_id *id)
{
    struct operation_entries entries;
    int node = model_find_id(model, id);
    operation_file_read_all(&entries);
    for (size_t i = 0; node != MODEL_NOBODY && i < entries.count; i++)
        if (interrupted_left_unsynced(&entries.items[i], model->nodes[node]))
            interrupted_forget(&entries.items[i]);
    operation_file_free_all(&entries);
}

struct slot_set interrupted_find_arriving(const struct model *model, int primary)
{
    struct operation_entries entries;
    struct slot_set slots = {};
    operation_file_read_all(&entries);
    for (size_t i = 0; i < entries.count; i++)
        if (!operation_about_is_reached(entries.items[i].about, model))
            operation_about_add_arriving(entries.items[i].about, model, primary, &slots);
    operation_file_free_all(&entries);
    return slots;
}

/* Whether the operation has opened a slot toward the shard of this primary. A target that it doesn't
 * name any more has been replaced, by a node that may be in any shard. */
static bool interrupted_has_opened_to(
    const struct operation_entry *entry, const struct model *model, int primary)
{
    size_t i;
    json_t *targets = json_object_get(entry->state, "opens_slots"), *target;
    json_array_foreach(targets, i, target)
    {
        const char *id = json_string_value(target);
        if (id == NULL || json_object_get(json_object_get(entry->about, "nodes"), id) == NULL ||
            operation_about_find_primary(model, entry->about, id) == primary)
            return true;
    }
    return json_is_true(targets);
}

/* A cancelled operation has finished or rolled back each of its moves. */
static bool interrupted_may_have_stranded(
    const struct operation_entry *entry, const struct model *model, int primary)
{
    const char *outcome = json_string_value(json_object_get(entry->state, "outcome"));
    struct slot_set arriving = {};
    bool is_unfinished = false;
    if (entry->running || strcmp(outcome, "cancelled") == 0 ||
        !operation_about_is_of(entry->about, model) ||
        !interrupted_has_opened_to(entry, model, primary))
        return false;
    operation_about_add_arriving(entry->about, model, primary, &arriving);
    for (unsigned slot = 0; slot < SLOT_COUNT; slot++) {
        if (!slot_set_has(&arriving, slot))
            continue;
        if (open_slots_has(model, slot) &&
            (open_slots_target(model, slot) == primary ||
                open_slots_named_target(&model->slots[slot]) == primary))
            return false;
        is_unfinished |=
            model->slots[slot].owner != MODEL_NOBODY && model->slots[slot].owner != primary;
    }
    return is_unfinished;
}

unsigned interrupted_find_stranding(const struct model *model, int primary)
{
    struct operation_entries entries;
    unsigned number = 0;
    operation_file_read_all(&entries);
    for (size_t i = 0; i < entries.count && number == 0; i++)
        if (interrupted_may_have_stranded(&entries.items[i], model, primary))
            number = entries.items[i].number;
    operation_file_free_all(&entries);
    return number;
}

static struct model_lost_target interrupted_lost_target_of(
    const struct operation_entry *entry, const struct model *model)
{
    for (int i = 0; i < (int)model->node_count; i++)
        if (!model->nodes[i]->replica && model_node_is_lost(model->nodes[i]) &&
            interrupted_may_have_stranded(entry, model, i))
            return (struct model_lost_target){ entry->number, model->nodes[i]->id };
    bool is_gone = interrupted_may_have_stranded(entry, model, MODEL_NOBODY);
    return (struct model_lost_target){ .operation = is_gone ? entry->number : 0 };
}

struct model_lost_target interrupted_find_lost_target(const struct model *model)
{
    struct operation_entries entries;
    struct model_lost_target target = {};
    operation_file_read_all(&entries);
    for (size_t i = 0; i < entries.count && target.operation == 0; i++)
        target = interrupted_lost_target_of(&entries.items[i], model);
    operation_file_free_all(&entries);
    return target;
}

bool interrupted_check_lost_target(
    const struct model *model, struct model_lost_target target, struct error *error)
{
    return target.operation == 0 ||
           error_set(error,
               "%s. Copy its files, and recover it as slotctl check advises, or give up these keys "
               "with slotctl resume %u --forget",
               open_slots_describe_lost_target(model, &target).text, target.operation);
}

bool interrupted_check_targets(
    const struct operation_entry *entry, const struct model *model, struct error *error)
{
    int node;
    if (interrupted_trace_all(entry, model, &node) == ARRIVAL_PENDING)
        return error_set(error,
            "%s doesn't answer, and may have the only copy of the most recently moved keys. "
            "Recover its shard as slotctl check advises, and then resume",
            finding_node_name(model, node).text);
    return interrupted_check_lost_target(model, interrupted_lost_target_of(entry, model), error);
}

static bool interrupted_moves_only_to(const json_t *about, const struct node_id *id)
{
    size_t i, moves = 0;
    json_t *step;
    json_array_foreach(json_object_get(about, "steps"), i, step)
    {
        const char *name = json_string_value(json_object_get(step, "step")),
                   *target = json_string_value(json_object_get(step, "node"));
        if (name == NULL || strcmp(name, "move") != 0)
            continue;
        if (target == NULL || strcmp(target, id->text) != 0)
            return false;
        moves++;
    }
    return moves > 0;
}

/* Whether a former replica of the node has slots now. */
static bool interrupted_has_successor(
    const json_t *about, const struct model *model, const struct node_id *id)
{
    const json_t *replicas = json_object_get(json_object_get(about, "nodes"), id->text);
    for (size_t i = 0; i < model->node_count; i++)
        if (model->nodes[i]->slot_count > 0 &&
            operation_about_has(replicas, model->nodes[i]->id.text))
            return true;
    return false;
}

void interrupted_forget_moves_to(const struct model *model, const struct node_id *id)
{
    struct operation_entries entries;
    operation_file_read_all(&entries);
    for (size_t i = 0; i < entries.count; i++)
        if (!entries.items[i].running && interrupted_moves_only_to(entries.items[i].about, id) &&
            !interrupted_has_successor(entries.items[i].about, model, id))
            interrupted_forget(&entries.items[i]);
    operation_file_free_all(&entries);
}

bool interrupted_find_lost_keys(const struct model *model, struct error *warning)
{
    struct operation_entries entries;
    bool found = false;
    warning->text[0] = '\0';
    operation_file_read_all(&entries);
    for (size_t i = 0; i < entries.count && !found; i++) {
        const struct operation_entry *entry = &entries.items[i];
        found = interrupted_trace_all(entry, model, &(int){}) == ARRIVAL_LOST;
        if (found || (!entry->running && operation_about_is_of(entry->about, model)))
            interrupted_may_have_lost_keys(entry, model, warning);
    }
    operation_file_free_all(&entries);
    return found;
}

bool interrupted_was_killed(const struct operation_entry *entry)
{
    const char *outcome = json_string_value(json_object_get(entry->state, "outcome"));
    return !entry->running && strcmp(outcome, "running") == 0;
}

/* A node that can be queried, or the first node if none can. */
static const struct address *interrupted_entry(const struct model *model)
{
    size_t i = 0;
    while (i + 1 < model->node_count && model_node_is_lost(model->nodes[i]))
        i++;
    return &model->nodes[i]->address;
}

bool interrupted_write_hint(const struct model *model, struct buffer *out)
{
    struct operation_entries entries;
    const struct operation_entry *last = NULL;
    struct format moment;
    interrupted_read(model, &entries);
    for (size_t i = 0; i < entries.count; i++)
        if (interrupted_was_killed(&entries.items[i]))
            last = &entries.items[i];
    if (last != NULL) {
        buffer_printf(out, "%s resume %u finishes an operation that was interrupted %s%s: %s",
            client_command(model_poll_client(model), interrupted_entry(model)).text, last->number,
            format_moment(&moment, json_integer_value(json_object_get(last->state, "changed")),
                client_wall_clock()),
            operation_about_can_undo(last->about, model, NULL) ? " (--back undoes it)" : "",
            json_string_value(json_object_get(last->about, "summary")));
    }
    operation_file_free_all(&entries);
    return last != NULL;
}
