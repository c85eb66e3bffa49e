/* Plans for adding nodes. A new node meets one member of the cluster; the others learn of it by
 * gossip. */
#include "console/model/acl_users.h"
#include "console/model/capacity.h"
#include "console/model/guard.h"
#include "console/model/model.h"
#include "console/model/replica_json.h"
#include "console/model/spare.h"
#include "console/operation/plan_build.h"
#include "console/operation/plan_risks.h"
#include "console/operation/plan_text.h"

static bool plan_add_is_better_entry(const struct model_node *a, const struct model_node *b)
{
    return a->replica != b->replica ? b->replica : a->figures.libraries > b->figures.libraries;
}

/* Chooses the member that new nodes meet, and whose function libraries they get: a primary if one
 * answers. */
static int plan_add_choose_entry(
    const struct model *model, const struct address *nodes, size_t count)
{
    int entry = MODEL_NOBODY;
    for (size_t i = 0; i < model->node_count; i++) {
        const struct model_node *node = model->nodes[i];
        bool is_new = false;
        for (size_t k = 0; k < count; k++)
            is_new |= model_find_address(model, &nodes[k]) == (int)i;
        if (!is_new && node_id_is_set(&node->id) && !model_node_is_lost(node) &&
            (entry == MODEL_NOBODY || plan_add_is_better_entry(node, model->nodes[entry])))
            entry = (int)i;
    }
    return entry;
}

/* A replica stands for its primary, and a former primary for its successor. */
static int plan_add_find_primary(const struct model *model, int to)
{
    int primary = plan_primary_of(model, to);
    if (primary == MODEL_NOBODY)
        return MODEL_NOBODY;
    const struct model_node *node = model->nodes[primary];
    bool is_replaced = node->slot_count == 0 && (node->replica || model_node_is_lost(node)) &&
                       node->shard >= 0 && model->shards[node->shard].primary != MODEL_NOBODY;
    return is_replaced ? model->shards[node->shard].primary : primary;
}

static bool plan_add_check_primary(const struct model *model, int primary, struct error *error)
{
    char name[64];
    if (primary == MODEL_NOBODY)
        return error_set(error, "no node in the cluster answers, so the new node can't join");
    if (model_node_is_lost(model->nodes[primary])) {
        return error_set(error, "%s, which would be the primary, doesn't answer: %s",
            model_node_name(model, primary, name, sizeof name),
            model->nodes[primary]->slot_count > 0
                ? "slotctl check explains how to recover it"
                : "if another node has taken over from it, run slotctl add HOST:PORT --to that "
                  "node. Otherwise see slotctl check");
    }
    return true;
}

static bool plan_add_know_each_other(const struct model *model, int a, int b)
{
    int64_t age;
    return a == b || model_opinion(model, a, b, &age) != MODEL_THINKS_NOTHING ||
           model_opinion(model, b, a, &age) != MODEL_THINKS_NOTHING;
}

/* Whether the node is in a cluster, and nodes of another one are in the model, too. The model has
 * all nodes that a new one knows. One that has just met the primary need not know the others
 * yet. */
static bool plan_add_is_foreign(
    const struct model *model, const struct address *address, int primary)
{
    int index = model_find_address(model, address);
    if (index == MODEL_NOBODY || model->nodes[index]->view.line_count < 2)
        return false;
    int known = plan_add_know_each_other(model, index, primary) ? primary : index;
    for (int i = 0; i < (int)model->node_count; i++) {
        const struct model_view *view = &model->nodes[i]->view;
        bool empty = view->line_count == 0 ||
                     (view->line_count == 1 && model_view_own(view)->range_count == 0);
        if (i != index && !empty && !plan_add_know_each_other(model, i, known))
            return true;
    }
    return false;
}

/* Refuses a node that the cluster has already. */
static bool plan_add_check_stranger(
    const struct model *model, const struct address *address, int primary, struct error *error)
{
    int index = model_find_address(model, address);
    int64_t age;
    char name[64];
    if (index == primary)
        return error_set(error, "a node can't become a replica of itself");
    if (index == MODEL_NOBODY || !node_id_is_set(&model->nodes[index]->id) ||
        model_opinion(model, primary, index, &age) == MODEL_THINKS_NOTHING)
        return true;
    const struct model_node *node = model->nodes[index];
    model_node_name(model, index, name, sizeof name);
    return node->replica
               ? error_set(error, "%s is already in this cluster, as a replica", name)
               : error_set(error, "%s is already in this cluster, as a primary with %u slot%s",
                     name, node->slot_count, node->slot_count == 1 ? "" : "s");
}

/* A node that has come back without its nodes.conf can take over its old slots only while it knows
 * no other node. */
static bool plan_add_check_returned(
    const struct model *model, const struct address *address, struct error *error)
{
    char name[ADDRESS_TEXT_MAX];
    address_format(name, address);
    for (size_t i = 0; i < model->node_count; i++) {
        const struct model_node *old = model->nodes[i];
        if (old->slot_count > 0 && old->address.port == 0 &&
            strcmp(old->last_seen.address, name) == 0)
            return error_set(error,
                "%s was the address of %.8s, which still owns slots, so this may be that node "
                "without its files. slotctl check shows how to recover the shard",
                name, old->id.text);
    }
    return true;
}

/* Whether an interrupted run has let the node join already: it and the primary know each other, or
 * one of them does so far, and it has no slots. All steps are then repeated, which does no harm. */
static bool plan_add_has_joined(
    const struct model *model, const struct address *address, int primary, bool as_replica)
{
    int index = model_find_address(model, address);
    if (index == MODEL_NOBODY || index == primary || model_node_is_lost(model->nodes[index]) ||
        !node_id_is_set(&model->nodes[index]->id) || model->nodes[index]->slot_count > 0)
        return false;
    const struct model_node *node = model->nodes[index];
    bool is_free = node->replica
                       ? as_replica && node_id_equal(&node->primary, &model->nodes[primary]->id)
                       : node->figures_at != 0 && node->figures.keys == 0;
    return is_free && plan_add_know_each_other(model, primary, index);
}

/* A server without JSON exits when a full sync has a document. */
static bool plan_add_check_json(
    const struct model *model, const struct address *address, int primary, struct error *error)
{
    int node = model_find_address(model, address);
    return node == MODEL_NOBODY || !model->nodes[primary]->figures.json_used ||
           model->nodes[node]->figures.json != MODEL_JSON_NONE ||
           !model_node_lacks_json(model->nodes[node], model->nodes[primary]) ||
           error_set(error, "%s: use a node that runs slotd",
               replica_json_describe(model, node, primary).text);
}

static bool plan_add_check_databases(
    const struct model *model, const struct address *address, int primary, struct error *error)
{
    int node = model_find_address(model, address);
    return node == MODEL_NOBODY ||
           !capacity_lacks_database(model->nodes[node], model->nodes[primary]) ||
           capacity_fail(model, node, primary, error);
}

/* Only Valkey tells a new replica of its imports, see open_slots.h. */
static bool plan_add_check_imports(
    const struct model *model, const struct address *address, int primary, struct error *error)
{
    int node = model_find_address(model, address);
    if (node == MODEL_NOBODY || model->nodes[node]->replica ||
        model_node_deletes_strays(model->nodes[primary]) ||
        !model_node_deletes_strays_if_promoted(model->nodes[node]))
        return true;
    for (unsigned s = 0; model->open > 0 && s < SLOT_COUNT; s++)
        if (model->slots[s].importing_at == primary)
            return error_set(error,
                "%s is importing slot %u. %s (%s) would not learn of that, so a failover to it "
                "would delete the keys that have arrived: wait for the reshard to end, or run "
                "slotctl fix slots-open",
                finding_node_name(model, primary).text, s, finding_node_name(model, node).text,
                model->nodes[node]->figures.version);
    return true;
}

/* ACL users are not replicated. */
static void plan_add_note_users(struct plan *plan, const struct model *model, int node, int member)
{
    struct buffer names = {};
    acl_users_write_missing(buffer_bytes(&model->nodes[member]->users),
        buffer_bytes(&model->nodes[node]->users), &names);
    if (names.len > 0)
        plan_note(plan,
            "warning: %s lacks ACL users that %s has (%.*s), so their clients can't log in there. "
            "Create them first",
            finding_node_name(model, node).text, finding_node_name(model, member).text,
            (int)names.len, names.data);
    buffer_free(&names);
}

static void plan_add_note_risks(
    struct plan *plan, const struct model *model, size_t count, int primary)
{
    for (size_t i = 0; i < count; i++) {
        int node = model_find_id(model, &plan->nodes[i].id);
        struct finding_text lack = capacity_describe(model, node, primary);
        if (lack.text[0] != '\0')
            plan_note(plan, "note: %s", lack.text);
        int64_t databases = capacity_count_databases(model->nodes[primary]);
        if (databases != INT64_MAX && capacity_count_databases(model->nodes[node]) < databases)
            plan_note(plan,
                "warning: %s has fewer databases than its primary, so it can't replicate writes to "
                "the others. Use a node with cluster-databases %lld",
                plan->nodes[i].name, (long long)databases);
        if (!model_node_reads(model->nodes[node], model->nodes[primary]))
            plan_note(plan,
                "warning: %s (%s) probably can't read the RDB format of its primary (%s), so "
                "its full sync will fail",
                plan->nodes[i].name, model->nodes[node]->figures.version,
                model->nodes[primary]->figures.version);
        if (spare_is_denied(model->nodes[node], model->nodes[primary]))
            plan_note(plan,
                "warning: %s can't synchronize, because %s doesn't allow its ACL user to run "
                "PSYNC. Check its masteruser first",
                plan->nodes[i].name, finding_node_name(model, primary).text);
        plan_risks_note_unsaved(plan, model, node, primary);
        plan_risks_note_new_replica(plan, model, node, primary);
    }
}

/* A primary that becomes a replica loses its function libraries, and can't import slots. */
static bool plan_add_check_role_change(
    const struct model *model, const struct address *address, struct error *error)
{
    int index = model_find_address(model, address);
    return index == MODEL_NOBODY || model->nodes[index]->replica ||
           (guard_check_no_import(model, index, error) &&
               guard_check_libraries(model, index, error));
}

bool plan_add(const struct model *model, const struct address *nodes, size_t count, int to,
    struct plan *plan, struct error *error)
{
    int primary = to != MODEL_NOBODY ? plan_add_find_primary(model, to)
                                     : plan_add_choose_entry(model, nodes, count);
    *plan = (struct plan){ .kind = PLAN_ADD, .seconds = -1 };
    if (!plan_add_check_primary(model, primary, error) ||
        (to != MODEL_NOBODY && !guard_check_snapshot(model, primary, error)))
        return false;
    for (size_t i = 0; to != MODEL_NOBODY && i < count; i++)
        if (!plan_add_check_json(model, &nodes[i], primary, error) ||
            !plan_add_check_databases(model, &nodes[i], primary, error) ||
            !plan_add_check_imports(model, &nodes[i], primary, error) ||
            !plan_add_check_role_change(model, &nodes[i], error))
            return false;
    for (size_t i = 0; i < count; i++)
        if (!plan_add_check_returned(model, &nodes[i], error))
            return false;
    for (size_t i = 0; i < count; i++) {
        bool foreign = plan_add_is_foreign(model, &nodes[i], primary);
        if (!foreign && plan_add_has_joined(model, &nodes[i], primary, to != MODEL_NOBODY)) {
            plan_add_node(plan, model, model_find_address(model, &nodes[i]));
        } else if ((!foreign && !plan_add_check_stranger(model, &nodes[i], primary, error)) ||
                   plan_add_empty(plan, model, &nodes[i], error) == PLAN_NO_NODE) {
            plan_free(plan);
            return false;
        }
    }
    if (!guard_permits(model, &(struct guard_request){ GUARD_JOIN }, error)) {
        plan_free(plan);
        return false;
    }
    int peer = plan_add_node(plan, model, primary);
    for (size_t i = 0; i < count; i++)
        plan_add_new_id(plan, model, (int)i);
    for (size_t i = 0; i < count; i++)
        plan_add_step(plan, PLAN_MEET, (int)i, peer);
    plan_add_step(plan, PLAN_AGREE, PLAN_NO_NODE, PLAN_NO_NODE);
    if (to != MODEL_NOBODY)
        plan_prepare_for_migration(plan, model, primary, count);
    for (size_t i = 0; to != MODEL_NOBODY && i < count; i++) {
        plan->nodes[i].primary = false;
        plan_add_replicate(plan, model, (int)i, peer);
    }
    if (to != MODEL_NOBODY) {
        plan_add_step(plan, PLAN_AGREE, PLAN_NO_NODE, PLAN_NO_NODE);
        for (size_t i = 0; i < count; i++)
            plan_add_sync(plan, (int)i, peer);
        plan_add_note_risks(plan, model, count, primary);
    } else {
        if (model->nodes[primary]->figures.libraries > 0)
            plan_note(plan, "the function libraries of %s are copied", plan->nodes[peer].name);
        plan_note(plan, "a new primary has no slots; slotctl rebalance gives it its share");
    }
    for (size_t i = 0; i < count; i++)
        plan_add_note_users(plan, model, model_find_id(model, &plan->nodes[i].id), primary);
    plan_add_members(plan, model, false);
    return true;
}

/* --- texts --- */

/* How many nodes are added. They come first in the plan. */
static size_t plan_add_count_added(const struct plan *plan)
{
    size_t count = 0;
    for (size_t i = 0; i < plan->step_count; i++)
        count += plan->steps[i].kind == PLAN_MEET;
    return count;
}

static void plan_add_write_summary(const struct plan *plan, struct buffer *out)
{
    static const char *const roles[2][2] = { { "a primary", "primaries" },
        { "a replica", "replicas" } };
    size_t count = plan_add_count_added(plan);
    bool is_replica = !plan->nodes[0].primary;
    buffer_append_text(out, "add ");
    for (size_t i = 0; i < count; i++) {
        buffer_append_text(out, i > 0 ? ", " : "");
        plan_text_write_node(plan, (int)i, out);
    }
    buffer_printf(out, " as %s", roles[is_replica][count > 1]);
    if (is_replica) {
        buffer_append_text(out, " of ");
        plan_text_write_node(plan, plan_find_step(plan, PLAN_MEET)->peer, out);
    }
}

static void plan_add_write_command(const struct plan *plan, struct buffer *out)
{
    char address[ADDRESS_TEXT_MAX];
    buffer_append_text(out, "add");
    for (size_t i = 0; i < plan_add_count_added(plan); i++) {
        address_format(address, &plan->nodes[i].address);
        buffer_printf(out, " %s", address);
    }
    if (!plan->nodes[0].primary)
        buffer_printf(out, " --to %s", plan->nodes[plan_find_step(plan, PLAN_MEET)->peer].id.text);
}

const struct plan_texts plan_add_texts = { "add", plan_add_write_summary, plan_add_write_command };
