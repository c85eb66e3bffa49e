/* Shows a plan as sentences, as the command that does the same, and as JSON. */
#include "console/operation/plan_text.h"
#include "console/model/format.h"
#include "console/model/model.h"
#include <stdio.h>

static const struct plan_texts *const plan_text_kinds[] = {
    [PLAN_CREATE] = &plan_create_texts,
    [PLAN_ADD] = &plan_add_texts,
    [PLAN_REMOVE] = &plan_remove_texts,
    [PLAN_RESHARD] = &plan_reshard_texts,
    [PLAN_REBALANCE] = &plan_rebalance_texts,
    [PLAN_FAILOVER] = &plan_failover_texts,
    [PLAN_REPAIR] = &plan_repair_texts,
    [PLAN_TLS] = &plan_tls_texts,
};

void plan_text_write_node(const struct plan *plan, int index, struct buffer *out)
{
    const struct plan_node *node = &plan->nodes[index];
    buffer_printf(out, "%s%s%s", node->letter, node->letter[0] != '\0' ? " " : "", node->name);
}

void plan_text_write_keys(int64_t keys, int64_t bytes, struct buffer *out)
{
    struct format size, count;
    if (keys < 0)
        return;
    buffer_printf(out, " (%s", format_keys(&count, keys));
    if (bytes >= 0 && keys > 0)
        buffer_printf(out, ", about %s", format_bytes(&size, bytes));
    buffer_append_char(out, ')');
}

void plan_text_write_load(const struct plan *plan, int64_t load, struct buffer *out)
{
    struct format size;
    if (plan->by == PLAN_BY_BYTES)
        buffer_append_text(out, format_bytes(&size, load));
    else if (plan->by == PLAN_BY_KEYS)
        buffer_printf(out, "%s", format_keys(&size, load));
    else if (plan->by == PLAN_BY_LOAD)
        buffer_printf(out, "%.1f %% CPU", (double)load / 1e4);
    else
        buffer_printf(out, "%lld slots", (long long)load);
}

/* In the text %n is the step's node, %p its peer, %a all nodes of the plan, %s the slots, %c the
 * count, %k keys and bytes, %d the directive, %v its value. */
static const struct {
    const char *name; /* in JSON */
    const char *text;
} plan_text_steps[PLAN_STEP_KINDS] = {
    [PLAN_ADD_SLOTS] = { "add-slots", "%n gets %s" },
    [PLAN_SET_EPOCH] = { "set-epoch", "%n gets config epoch %c" },
    [PLAN_MEET] = { "meet", "%n meets %p" },
    [PLAN_AGREE] = { "agree", "wait until all nodes agree" },
    [PLAN_REPLICATE] = { "replicate", "%n becomes a replica of %p" },
    [PLAN_ROLL_BACK] = { "roll-back", "roll back the move of %s on %n" },
    [PLAN_MOVE] = { "move", "move %s%k from %p to %n" },
    [PLAN_FAILOVER_STEP] = { "failover", "%n takes over from %p" },
    [PLAN_RESET] = { "reset", "%n forgets the cluster" },
    [PLAN_NEW_ID] = { "new-id", "%n gets a new node ID" },
    [PLAN_EMPTY] = { "empty", "%n deletes its data%k" },
    [PLAN_FORGET] = { "forget", "all other nodes forget %n" },
    [PLAN_CLAIM] = { "claim", "%n becomes the owner of %s%k" },
    [PLAN_RELEARN] = { "relearn",
        "%n relearns the slots of %p, and may answer CLUSTERDOWN for a few seconds" },
    [PLAN_GIVE_UP] = { "give-up", "%n releases %s to %p, but keeps the keys%k" },
    [PLAN_REVEAL] = { "reveal", "%n marks the slots of its hidden keys%k as importing" },
    [PLAN_BUMP_EPOCH] = { "bump-epoch", "%n gets a new config epoch, the highest in the cluster" },
    [PLAN_WAIT_OK] = { "wait-ok", "wait until all nodes report that the cluster is ok" },
    [PLAN_UNPAUSE] = { "unpause", "%n unpauses its clients (CLIENT UNPAUSE)" },
    [PLAN_KILL_SCRIPT] = { "kill-script", "%n kills the running script (SCRIPT KILL)" },
    [PLAN_KILL_FUNCTION] = { "kill-function", "%n kills the running function (FUNCTION KILL)" },
    [PLAN_SAVE] = { "save", "%n saves its data (BGSAVE)" },
    [PLAN_SET] = { "set", "set %d to %v on %a" },
    [PLAN_TLS_PREPARE] = { "tls-prepare", "%n accepts other nodes with and without TLS" },
    [PLAN_TLS_OPEN_PORT] = { "tls-open-port", "%n opens %d %c" },
    [PLAN_TLS_SWITCH] = { "tls-switch",
        "%n reconnects with tls-cluster %v and tls-replication %v" },
    [PLAN_TLS_FINISH] = { "tls-finish", "%n refuses nodes that don't have tls-cluster %v" },
    [PLAN_LOGIN] = { "login", "%n gets the password of its primary %p (masterauth)" },
    [PLAN_BAR_ELECTION] = { "bar-election",
        "set cluster-replica-no-failover to yes on %n until it is in sync" },
    [PLAN_ALLOW_ELECTION] = { "allow-election",
        "set cluster-replica-no-failover back to no on %n" },
    [PLAN_SYNC] = { "sync", "wait until %n is in sync with %p" },
};

/* The first nodes, and how many more there are. */
static void plan_text_write_nodes(const struct plan *plan, struct buffer *out)
{
    enum { NAMED = 6 };
    size_t named = plan->node_count <= NAMED + 1 ? plan->node_count : NAMED;
    for (size_t i = 0; i < named; i++) {
        buffer_append_text(out, i > 0 ? ", " : "");
        plan_text_write_node(plan, (int)i, out);
    }
    if (named < plan->node_count)
        buffer_printf(out, " and %zu more nodes", plan->node_count - named);
}

void plan_write_step(const struct plan *plan, size_t index, struct buffer *out)
{
    const struct plan_step *step = &plan->steps[index];
    const char *text = step->left_behind ? "move keys of %s%k from %p to their owner, %n"
                                         : plan_text_steps[step->kind].text;
    for (const char *at = text; *at != '\0'; at++) {
        if (*at != '%') {
            buffer_append_char(out, *at);
            continue;
        }
        switch (*++at) {
        case 'n':
            plan_text_write_node(plan, step->node, out);
            break;
        case 'p':
            plan_text_write_node(plan, step->peer, out);
            break;
        case 's':
            buffer_append_text(out, slot_set_count(step->slots) == 1 ? "slot " : "slots ");
            format_ranges(step->slots, 8, out);
            break;
        case 'a':
            plan_text_write_nodes(plan, out);
            break;
        case 'd':
            buffer_append_text(out, step->directive);
            break;
        case 'v':
            buffer_append_text(out, step->value[0] != '\0' ? step->value : "\"\"");
            break;
        case 'c':
            buffer_printf(out, "%llu", (unsigned long long)step->count);
            break;
        default:
            plan_text_write_keys(step->keys, step->bytes, out);
        }
    }
    if (step->resumed)
        buffer_append_text(out, ", continuing an interrupted move");
}

void plan_write_summary(const struct plan *plan, struct buffer *out)
{
    plan_text_kinds[plan->kind]->write_summary(plan, out);
}

const char *plan_losses(const struct plan *plan)
{
    bool evicts = false;
    for (size_t i = 0; i < plan->node_count; i++)
        evicts |= plan->nodes[i].evicted_bytes > 0;
    return plan->losses[0] != '\0' ? plan->losses
           : evicts                ? "Keys may be evicted to make room."
           : plan->loses_keys      ? "Keys in the repaired slots may be lost."
                                   : "";
}

void plan_write_command(const struct plan *plan, struct buffer *out)
{
    plan_text_kinds[plan->kind]->write_command(plan, out);
}

/* Steps that are the same for every node are not shown. */
static bool plan_text_is_shown(enum plan_step_kind kind)
{
    return kind != PLAN_SET_EPOCH && kind != PLAN_MEET && kind != PLAN_AGREE &&
           kind != PLAN_WAIT_OK && kind != PLAN_SYNC && kind != PLAN_ALLOW_ELECTION;
}

/* Whether the summary is the text of the only step. */
static bool plan_text_summary_says_all(const struct plan *plan)
{
    size_t shown = 0;
    for (size_t i = 0; i < plan->step_count; i++)
        shown += plan_text_is_shown(plan->steps[i].kind);
    return plan->kind == PLAN_FAILOVER || (plan->kind == PLAN_REPAIR && shown <= 1);
}

static void plan_text_write_load_after(const struct plan_node *node, struct buffer *out)
{
    struct format before, after;
    buffer_printf(out, " now, %.1f %% after", (double)node->load_after / 1e4);
    if (node->operations_before > 0 || node->operations_after > 0)
        buffer_printf(out, "; %s commands per second now, %s after",
            format_count(&before, node->operations_before),
            format_count(&after, node->operations_after));
    buffer_append_text(out, "\n");
}

/* What each primary has before and after moves of slots. */
static void plan_text_write_loads(const struct plan *plan, struct buffer *out)
{
    struct format size;
    for (size_t i = 0; i < plan->node_count; i++) {
        const struct plan_node *node = &plan->nodes[i];
        if (!node->primary || (node->slots_before == node->slots_after &&
                                  node->operations_before == node->operations_after))
            continue;
        buffer_append_text(out, "  ");
        plan_text_write_node(plan, (int)i, out);
        buffer_append_text(out, " has ");
        plan_text_write_load(plan, plan_load_before(plan, node), out);
        if (plan->by == PLAN_BY_BYTES)
            buffer_printf(out, " now, %s after\n", format_bytes(&size, node->load_after));
        else if (plan->by == PLAN_BY_KEYS)
            buffer_printf(
                out, " now, %s after\n", format_count(&size, plan_load_after(plan, node)));
        else if (plan->by == PLAN_BY_LOAD)
            plan_text_write_load_after(node, out);
        else
            buffer_printf(out, " now, %lld after\n", (long long)plan_load_after(plan, node));
    }
}

void plan_write_text(const struct plan *plan, struct buffer *out)
{
    plan_write_summary(plan, out);
    buffer_append_text(out, "\n");
    for (size_t i = 0; !plan_text_summary_says_all(plan) && i < plan->step_count; i++) {
        if (plan_text_is_shown(plan->steps[i].kind)) {
            buffer_append_text(out, "  ");
            plan_write_step(plan, i, out);
            buffer_append_text(out, "\n");
        }
    }
    if (plan_slot_count(plan) > 0)
        plan_text_write_loads(plan, out);
    if (plan->method[0] != '\0')
        buffer_printf(out, "%s\n", plan->method);
    buffer_append_text(out, plan->notes);
}

/* --- JSON --- */

static json_t *plan_text_buffer_to_json(struct buffer *text)
{
    json_t *json = json_stringn(text->len > 0 ? text->data : "", text->len);
    buffer_free(text);
    return json;
}

static json_t *plan_text_step_to_json(const struct plan *plan, size_t index)
{
    const struct plan_step *step = &plan->steps[index];
    struct buffer text = {}, ranges = {};
    json_t *object = json_pack("{s:s}", "step", plan_text_steps[step->kind].name);
    if (step->node != PLAN_NO_NODE)
        json_object_set_new(object, "node", json_string(plan->nodes[step->node].id.text));
    if (step->peer != PLAN_NO_NODE)
        json_object_set_new(object, "peer", json_string(plan->nodes[step->peer].id.text));
    if (step->slots != NULL) {
        format_ranges(step->slots, 0, &ranges);
        json_object_set_new(object, "slots", plan_text_buffer_to_json(&ranges));
        json_object_set_new(object, "slot_count", json_integer(slot_set_count(step->slots)));
    }
    if (step->keys >= 0)
        json_object_set_new(object, "keys", json_integer(step->keys));
    if (step->bytes >= 0)
        json_object_set_new(object, "bytes", json_integer(step->bytes));
    if (step->kind == PLAN_SET) {
        json_object_set_new(object, "directive", json_string(step->directive));
        json_object_set_new(object, "value", json_string(step->value));
    }
    if (step->kind == PLAN_SET_EPOCH)
        json_object_set_new(object, "epoch", json_integer((json_int_t)step->count));
    plan_write_step(plan, index, &text);
    json_object_set_new(object, "text", plan_text_buffer_to_json(&text));
    return object;
}

static json_t *plan_text_node_to_json(const struct plan *plan, const struct plan_node *node)
{
    char address[ADDRESS_TEXT_MAX], name[16];
    address_format(address, &node->address);
    json_t *json = json_pack("{s:s,s:s,s:s,s:i,s:i}", "id", node->id.text, "address", address,
        "role", node->primary ? "primary" : "replica", "slots_before", (int)node->slots_before,
        "slots_after", (int)node->slots_after);
    if (plan->by != PLAN_BY_SLOTS) {
        snprintf(name, sizeof name, "%s_before", plan_measure_name(plan->by));
        json_object_set_new(json, name, json_integer(node->load_before));
        snprintf(name, sizeof name, "%s_after", plan_measure_name(plan->by));
        json_object_set_new(json, name, json_integer(node->load_after));
    }
    return json;
}

json_t *plan_to_json(const struct plan *plan)
{
    json_t *nodes = json_array(), *steps = json_array();
    for (size_t i = 0; i < plan->node_count; i++)
        json_array_append_new(nodes, plan_text_node_to_json(plan, &plan->nodes[i]));
    for (size_t i = 0; i < plan->step_count; i++)
        json_array_append_new(steps, plan_text_step_to_json(plan, i));
    struct buffer summary = {}, command = {};
    plan_write_summary(plan, &summary);
    plan_write_command(plan, &command);
    return json_pack("{s:s,s:o,s:o,s:o,s:o,s:s,s:s*}", "operation",
        plan_text_kinds[plan->kind]->name, "summary", plan_text_buffer_to_json(&summary), "command",
        plan_text_buffer_to_json(&command), "nodes", nodes, "steps", steps, "notes", plan->notes,
        "method", plan->method[0] != '\0' ? plan->method : NULL);
}
