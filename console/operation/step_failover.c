/* A failover: orders the replica to take over, and asks for its role until it is the primary.
 *
 * The replica takes over the slots that it knows as its primary's; others would have no owner. It
 * may not know those that have just arrived. So both nodes are asked first. If the replica has
 * missed the message in which its primary claimed a slot, and the last owner is gone, it may ignore
 * the next ones, too: a claim needs a newer config epoch than that of the last owner. Then the
 * primary gets a new epoch, unless it is migrating slots.
 *
 * While Redis and Valkey answer BUSY, they still hand over, with an offset that doesn't include the
 * writes of the running script. So the primary is asked right before each order, and afterwards. */
#include "common/number.h"
#include "console/client/client.h"
#include "console/client/reply.h"
#include "console/model/changes.h"
#include "console/model/format.h"
#include "console/model/guard.h"
#include "console/model/lost_keys_evidence.h"
#include "console/model/model.h"
#include "console/model/recovery.h"
#include "console/model/replica_json.h"
#include "console/operation/last_seen.h"
#include "console/operation/step.h"
#include "console/operation/step_move_others.h"
#include <stdio.h>
#include <string.h>
#include <sys/param.h>

enum {
    ROLE_MS = 20,          /* between two polls of the role */
    REFUSED_MS = 100,      /* from a refusal to the next order */
    LINK_MS = 2000,        /* a lost bus link is back within this time */
    ORDER_AGAIN_MS = 5500, /* a node gives up a manual failover after 5 s */
    LIMIT_MS = 12000,
    SLOTS_MS = 50,       /* between two polls of the slots */
    NEW_EPOCH_MS = 1500, /* the replica should have heard of them by then */
    SLOTS_LIMIT_MS = 15000,
};

static void step_failover_ask_role(struct operation *operation);
static void step_failover_order(struct operation *operation);

void step_failover_fail(struct operation *operation, const char *why)
{
    const struct plan_step *step = &operation->plan.steps[0];
    struct buffer command = {};
    plan_write_command(&operation->plan, &command);
    snprintf(operation->report.state, sizeof operation->report.state, "%s is still a replica of %s",
        step_node_name(operation, step->node), step_node_name(operation, step->peer));
    snprintf(operation->report.resume, sizeof operation->report.resume, "%s %.*s",
        step_command_line(operation, step->node).text, (int)command.len, command.data);
    buffer_free(&command);
    if (operation->options.file != NULL) /* the failover is only a part, as in `replace` */
        step_write_resume(operation, step->node);
    step_end(operation, OPERATION_FAILED, "%s did not take over from %s: %.300s",
        step_node_name(operation, step->node), step_node_name(operation, step->peer), why);
}

/* The replica may have received the order, but doesn't answer. */
static void step_failover_fail_undecided(struct operation *operation, const char *error)
{
    const struct plan_step *step = step_current(operation);
    step_end(operation, OPERATION_FAILED,
        "%s may or may not have taken over from %s (%.200s). Run slotctl check before you start or "
        "stop either node",
        step_node_name(operation, step->node), step_node_name(operation, step->peer), error);
}

/* Whether CLUSTER FAILOVER was refused because the node is a primary. */
static bool step_failover_is_promoted(const char *refusal)
{
    return refusal != NULL && strstr(refusal, "to a replica") != NULL;
}

/* Returns whether the error is BUSY, and the operation has ended. */
static bool step_failover_stop_for_script(struct operation *operation, const char *error)
{
    if (!step_request_is_busy(error))
        return false;
    step_failover_fail(operation, "a script is running, and its writes would be lost. Wait until "
                                  "it ends, or see slotctl check");
    return true;
}

static void step_failover_ping_primary(struct operation *operation, step_on_reply *on_reply)
{
    static const struct bytes ping = { "PING", 4 };
    step_ask(operation, step_current(operation)->peer, 1, operation->options.request_ms, on_reply,
        NULL, &ping, 1);
}

static void step_failover_on_old_primary(
    struct operation *operation, int node, redisReply *reply, const char *error, void *context)
{
    if (step_request_is_busy(error))
        step_end(operation, OPERATION_FAILED,
            "%s has taken over, but %s was running a script, whose writes were not replicated. "
            "When the script has ended, run SAVE on that node, copy its RDB file, and replace the "
            "node",
            step_node_name(operation, step_current(operation)->node),
            step_node_name(operation, node));
    else
        step_done(operation);
}

/* lost_keys_compare reports a loss only if slotctl has seen the primary with clearly more keys. In
 * the other cases, the takeover itself is reported. */
static void step_failover_save_loss(struct operation *operation)
{
    const struct plan_step *step = step_current(operation);
    const struct model_node *old = step_node_in_model(operation, step->peer);
    bool is_uncounted =
        operation->plan.accepts_loss && step->peer_lost && step->copy != RECOVERY_FULL_COPY &&
        old != NULL && old->figures_at == 0 &&
        old->last_seen.keys - step->node_keys <= MAX(FEW, old->last_seen.keys / FEW_OF);
    struct format keys;
    if (is_uncounted || step->peer_has_new_writes)
        last_seen_save_warning(operation->options.model, &operation->plan.nodes[step->node].id,
            "keys may be lost: %s took over with %s, but was not in sync with %s",
            step_node_name(operation, step->node), format_keys(&keys, step->node_keys),
            step_node_name(operation, step->peer));
}

static void step_failover_on_promoted(struct operation *operation)
{
    step_failover_save_loss(operation);
    bool is_plain = operation->plan.mode == PLAN_FAILOVER_PLAIN;
    if (is_plain) /* otherwise no primary was awaited */
        step_held_up(operation, operation->step_started);
    if (is_plain && operation->checks_for_script)
        step_failover_ping_primary(operation, step_failover_on_old_primary);
    else
        step_done(operation);
}

void step_failover_note_election(struct operation *operation)
{
    step_log(operation, "%s has been elected in the meantime",
        step_node_name(operation, step_current(operation)->node));
    step_failover_on_promoted(operation);
}

static void step_failover_on_pinged(
    struct operation *operation, int node, redisReply *reply, const char *error, void *context)
{
    if (step_request_is_busy(error))
        step_failover_fail(operation,
            "a script started just as the failover began, and the primary may crash when the "
            "script ends. Don't let the primary restart before its replica has taken over. "
            "Alternatively, repeat this failover with --force now, which loses the script's "
            "writes");
    else
        step_failover_order(operation);
}

static void step_failover_on_role(
    struct operation *operation, int node, redisReply *reply, const char *error, void *context)
{
    struct bytes role;
    struct format age;
    int64_t waited = client_now() - operation->step_started;
    bool told = error == NULL && reply->type == REDIS_REPLY_ARRAY && reply->elements > 0 &&
                reply_text(reply->element[0], &role);
    if (told && bytes_is(role, "master")) {
        step_log(operation, "%s is primary after %s", step_node_name(operation, node),
            format_duration(&age, waited));
        step_failover_on_promoted(operation);
    } else if (waited >= ORDER_AGAIN_MS && operation->waiting == 1) {
        step_log(
            operation, "the failover on %s timed out; retrying", step_node_name(operation, node));
        if (operation->plan.mode == PLAN_FAILOVER_PLAIN)
            step_failover_ping_primary(operation, step_failover_on_pinged);
        else
            step_failover_order(operation);
    } else if (waited >= LIMIT_MS && error != NULL) {
        step_failover_fail_undecided(operation, error);
    } else if (waited >= LIMIT_MS && operation->plan.mode == PLAN_FAILOVER_FORCE) {
        step_failover_fail(operation,
            "the majority of primaries didn't vote for it; see their logs. If they deny the vote "
            "because of the config epoch of a slot, or the shard has no slots, use slotctl "
            "failover --takeover. Otherwise, on Redis, wait four node timeouts before you try "
            "again, or the next attempt can fail, too, or lose writes");
    } else if (waited >= LIMIT_MS) {
        step_failover_fail(operation,
            "the majority of primaries didn't vote for it, or the primary refused or "
            "didn't answer in time; see their logs. On Redis, wait four node timeouts "
            "before you try again, or the next attempt can fail, too, or lose writes");
    } else {
        step_later(operation, ROLE_MS, step_failover_ask_role);
    }
}

static void step_failover_ask_role(struct operation *operation)
{
    static const struct bytes role = { "ROLE", 4 };
    step_ask(operation, step_current(operation)->node, 1, operation->options.request_ms,
        step_failover_on_role, NULL, &role, 1);
}

/* A replica that has just lost its bus link to the primary says that the primary is down. An order
 * whose reply was lost has been repeated, and the first may have succeeded. */
static void step_failover_on_ordered(
    struct operation *operation, int node, redisReply *reply, const char *error, void *context)
{
    int64_t waited = client_now() - operation->step_started;
    if (reply_is_ok(reply) || step_failover_is_promoted(error)) {
        step_log(operation, "asked %s to take over", step_node_name(operation, node));
        step_failover_ask_role(operation);
    } else if (waited < LINK_MS && error != NULL && strstr(error, "Master is down") != NULL) {
        operation->waiting--;
        step_later(operation, REFUSED_MS, step_failover_order);
    } else if (reply == NULL && !step_request_is_busy(error)) {
        step_failover_fail_undecided(operation, error);
    } else {
        step_failover_fail(operation, error != NULL ? error : "unexpected reply");
    }
}

static void step_failover_order(struct operation *operation)
{
    static const char *const modes[] = { NULL, "FORCE", "TAKEOVER" };
    step_ask_words(operation, step_current(operation)->node, step_failover_on_ordered, NULL,
        "CLUSTER", "FAILOVER", modes[operation->plan.mode], NULL);
    operation->waiting++; /* counts the orders */
}

static void step_failover_begin(struct operation *operation)
{
    operation->step_started = client_now();
    operation->waiting = 0;
    step_failover_order(operation);
}

/* --- the slots that the replica knows --- */

static void step_failover_ask_slots(struct operation *operation);

static void step_failover_on_bumped(
    struct operation *operation, int node, redisReply *reply, const char *error, void *context)
{
    step_later(operation, SLOTS_MS, step_failover_ask_slots);
}

static void step_failover_wait_for_slots(struct operation *operation)
{
    const struct plan_step *step = step_current(operation);
    int64_t waited = client_now() - operation->step_started;
    struct format_slots slots = format_slots(&operation->missing);
    struct error refusal = { "" };
    int primary = step_node_index(operation, step->peer);
    bool may_bump = primary != MODEL_NOBODY && guard_check_new_epoch(operation->options.model,
                                                   primary, &operation->missing, &refusal);
    char why[600];
    if (operation->cancelling) {
        step_end_cancelled(operation);
    } else if (waited >= SLOTS_LIMIT_MS) {
        snprintf(why, sizeof why,
            "it doesn't know yet that %s has %.100s, which would be left without an owner%s%.300s",
            step_node_name(operation, step->peer), slots.text, refusal.text[0] != '\0' ? ". " : "",
            refusal.text);
        step_failover_fail(operation, why);
    } else if (waited >= NEW_EPOCH_MS && may_bump && operation->waiting++ == 0) {
        step_log(operation,
            "%s doesn't know yet that %s has %s: bumping the primary's config epoch",
            step_node_name(operation, step->node), step_node_name(operation, step->peer),
            slots.text);
        step_ask_words(
            operation, step->peer, step_failover_on_bumped, NULL, "CLUSTER", "BUMPEPOCH", NULL);
    } else {
        step_later(operation, SLOTS_MS, step_failover_ask_slots);
    }
}

/* Reads which slots the primary has in this answer to CLUSTER NODES, and whether the node that has
 * answered can reach it. */
static bool step_failover_read_slots(const struct operation *operation, const redisReply *reply,
    struct slot_set *slots, bool *reachable)
{
    const struct node_id *primary = &operation->plan.nodes[step_current(operation)->peer].id;
    struct bytes text;
    struct model_view view;
    struct error error;
    *slots = (struct slot_set){};
    if (!reply_text(reply, &text) || !model_view_parse(text, &view, &error))
        return false;
    const struct model_view_line *line = model_view_find(&view, primary, 0);
    *slots = model_view_slots(&view, primary);
    *reachable =
        line != NULL && line->node->connected && !(line->node->flags & (NODE_PFAIL | NODE_FAIL));
    model_view_free(&view);
    return true;
}

static void step_failover_on_restored(
    struct operation *operation, int node, redisReply *reply, const char *error, void *context)
{
    step_failover_ask_role(operation);
}

/* If somebody else has promoted the node meanwhile, the slot was its own, and it gets it back. */
static void step_failover_on_refreshed(
    struct operation *operation, int node, redisReply *reply, const char *error, void *context)
{
    char slot[12];
    if (error != NULL || reply->type != REDIS_REPLY_ARRAY || reply->elements != 2) {
        step_failover_begin(operation);
        return;
    }
    redisReply *order = reply->element[1];
    const char *refusal = reply_is_error(order) ? order->str : NULL;
    snprintf(slot, sizeof slot, "%u", (unsigned)(uintptr_t)context);
    if (reply_is_ok(reply->element[0]) && step_failover_is_promoted(refusal))
        step_ask_words(
            operation, node, step_failover_on_restored, NULL, "CLUSTER", "ADDSLOTS", slot, NULL);
    else
        step_failover_on_ordered(operation, node, order, refusal, NULL);
}

/* If two messages of its primary overtake each other during a reshard, a replica marks a slot as no
 * longer claimed. Some versions of Redis keep that mark when they take over, give the slot to the
 * old primary at its next message, and delete the keys. They clear all marks when a message differs
 * from what they know. So the replica forgets one slot. The primary's answer to the request for a
 * failover restores it before the election. The transaction runs both commands, or neither if the
 * user may not run one of them. */
static void step_failover_refresh_claims(struct operation *operation, unsigned number)
{
    enum { COMMANDS = 4 };
    char slot[12];
    snprintf(slot, sizeof slot, "%u", number);
    const struct {
        size_t argc;
        struct bytes argv[3];
    } commands[COMMANDS] = { { 1, { BYTES("MULTI") } },
        { 3, { BYTES("CLUSTER"), BYTES("DELSLOTS"), bytes_of(slot) } },
        { 2, { BYTES("CLUSTER"), BYTES("FAILOVER") } }, { 1, { BYTES("EXEC") } } };
    operation->step_started = client_now();
    operation->waiting = 1;
    for (int i = 0; i < COMMANDS; i++)
        step_ask(operation, step_current(operation)->node, 1, operation->options.request_ms,
            i + 1 < COMMANDS ? step_ignore_reply : step_failover_on_refreshed,
            (void *)(uintptr_t)number, commands[i].argv, commands[i].argc);
}

static void step_failover_on_known_slots(
    struct operation *operation, int node, redisReply *reply, const char *error, void *context)
{
    struct slot_set known;
    bool reachable;
    if (!step_failover_read_slots(operation, reply, &known, &reachable)) {
        step_failover_fail(operation, error != NULL ? error : "unexpected reply");
        return;
    }
    slot_set_subtract(&operation->missing, &known);
    if (!slot_set_is_empty(&operation->missing)) {
        step_failover_wait_for_slots(operation);
        return;
    }
    unsigned first = 0, last;
    if (reachable && operation->plan.nodes[node].keeps_unclaimed_slots &&
        slot_set_next_range(&known, &first, &last))
        step_failover_refresh_claims(operation, first);
    else
        step_failover_begin(operation);
}

static bool step_failover_is_reachable(const struct operation *operation, int node)
{
    const struct model_node *known = step_node_in_model(operation, node);
    return known != NULL && known->contact == MODEL_ANSWERED &&
           model_node_count_connections(known) < known->figures.clients_max;
}

static void step_failover_ask(struct operation *operation, int node, step_on_reply *on_reply,
    const struct bytes *argv, size_t argc)
{
    step_ask(operation, node, step_failover_is_reachable(operation, node) ? STEP_TRIES : 1,
        operation->options.request_ms, on_reply, NULL, argv, argc);
}

/* A primary that slotctl can't reach can still hand over to its replica. */
static void step_failover_on_slots(
    struct operation *operation, int node, redisReply *reply, const char *error, void *context)
{
    bool reachable;
    const struct model_node *primary = step_node_in_model(operation, node);
    operation->checks_for_script =
        reply != NULL && (primary == NULL || !model_node_is_slotd(primary));
    if (step_failover_read_slots(operation, reply, &operation->missing, &reachable))
        step_ask_words(operation, step_current(operation)->node, step_failover_on_known_slots, NULL,
            "CLUSTER", "NODES", NULL);
    else if (!step_failover_stop_for_script(operation, error))
        step_failover_begin(operation);
}

static void step_failover_ask_slots(struct operation *operation)
{
    static const struct bytes nodes[] = { { "CLUSTER", 7 }, { "NODES", 5 } };
    step_failover_ask(operation, step_current(operation)->peer, step_failover_on_slots, nodes, 2);
}

/* --- the keys that the replica has --- */

static void step_failover_ask_info(struct operation *operation);

/* Whether the keys that the replica lacks are no reason to stop. */
static bool step_failover_may_lack_keys(const struct operation *operation)
{
    const struct model *model = operation->options.model;
    const struct plan_step *step = step_current(operation);
    int replica = step_node_index(operation, step->node);
    return replica != MODEL_NOBODY &&
           (replica_json_explains_missing_keys(model, replica) ||
               (step->accepts_loss && model_keeps_skipped_writes(model, model->nodes[replica])));
}

static void step_failover_on_info(
    struct operation *operation, int node, redisReply *reply, const char *error, void *context)
{
    struct bytes info;
    struct format keys;
    char why[300];
    if (step_failover_stop_for_script(operation, error))
        return;
    if (error == NULL && reply_text(reply, &info) &&
        key_comparison_add(&operation->comparison, info, client_now())) {
        step_failover_ask_info(operation);
    } else if (reply == NULL && step_failover_is_reachable(operation, node)) {
        snprintf(why, sizeof why, "the keys of the two nodes can't be compared: %.200s", error);
        step_failover_fail(operation, why);
    } else if (operation->comparison.missing == 0 || step_failover_may_lack_keys(operation)) {
        step_failover_ask_slots(operation);
    } else {
        snprintf(why, sizeof why,
            "at least %s would be lost: the replica is missing them, although it has received the "
            "writes. Run slotctl check while few clients write: it shows the repair",
            format_keys(&keys, operation->comparison.missing));
        step_failover_fail(operation, why);
    }
}

static void step_failover_ask_info(struct operation *operation)
{
    static const struct bytes info = { "INFO", 4 };
    const struct plan_step *step = step_current(operation);
    step_failover_ask(operation, operation->comparison.asks_replica ? step->node : step->peer,
        step_failover_on_info, &info, 1);
}

static void step_failover_compare(struct operation *operation)
{
    key_comparison_begin(&operation->comparison,
        step_node_in_model(operation, step_current(operation)->node), client_now());
    step_failover_ask_info(operation);
}

/* --- other consoles, see changes.h and STEP_OTHERS_HANDS_OVER --- */

static void step_failover_on_movers(
    struct operation *operation, int node, redisReply *reply, const char *error, void *context)
{
    struct bytes clients;
    struct other other;
    bool is_listed = error == NULL && reply_text(reply, &clients);
    unsigned failovers = 0; /* including this one */
    while (is_listed && step_others_next(&clients, &other)) {
        failovers += step_others_hands_over(&other);
        if (failovers > 1) {
            step_failover_fail(operation, "another slotctl is running a failover of the same "
                                          "primary: try again when that has ended");
            return;
        }
        if (step_others_is_foreign_move(&other)) {
            step_failover_fail(operation,
                "another slotctl is moving slots from or to the primary, and Redis and Valkey can "
                "lose keys in a failover during a move: try again when that has ended");
            return;
        }
    }
    step_failover_compare(operation);
}

static void step_failover_on_primary_named(
    struct operation *operation, int node, redisReply *reply, const char *error, void *context)
{
    step_ask_words(operation, node, step_failover_on_movers, NULL, "CLIENT", "LIST", NULL);
}

static void step_failover_exclude_moves(struct operation *operation)
{
    const struct model *model = operation->options.model;
    bool has_other_servers = false;
    for (size_t i = 0; model != NULL && i < model->node_count; i++)
        has_other_servers |=
            model->nodes[i]->figures_at != 0 && !model_node_is_slotd(model->nodes[i]);
    if (has_other_servers)
        step_ask_words(operation, step_current(operation)->peer, step_failover_on_primary_named,
            NULL, "CLIENT", "SETNAME", STEP_OTHERS_HANDS_OVER, NULL);
    else
        step_failover_compare(operation);
}

/* --- the replica's previous election ---
 *
 * A node that reuses its votes takes over with the config epoch of that election. The old primary
 * has a newer one, so it gets the slots back, and the writes in between are lost. CLUSTER BUMPEPOCH
 * is no remedy: the node could then win from a minority partition. No server reports when the
 * election was, but one that succeeded was before the node became a replica. */

/* context: the seconds until its previous election, if there was one, has expired. */
static void step_failover_on_cluster_info(
    struct operation *operation, int node, redisReply *reply, const char *error, void *context)
{
    struct bytes info;
    struct format left;
    char why[300];
    if (error != NULL || !reply_text(reply, &info) ||
        reply_field_number(info, "cluster_stats_messages_auth-ack_received", 0) == 0) {
        step_failover_exclude_moves(operation);
        return;
    }
    const struct model_node *replica = step_node_in_model(operation, node);
    bool knows_timeout =
        replica != NULL && setting_number(&replica->settings, SETTING_NODE_TIMEOUT, 0) > 0;
    snprintf(why, sizeof why,
        "it may have been elected recently, and Redis can lose writes if a node takes over twice "
        "within four node timeouts. Try again in %s%s",
        format_duration(&left, (int64_t)(uintptr_t)context * 1000),
        knows_timeout ? ""
                      : ", or later if cluster-node-timeout is above its default: slotctl can't "
                        "read that directive, and assumes 15 seconds");
    step_failover_fail(operation, why);
}

/* How many milliseconds ago the connection to the primary was made, at least; -1: there is none. */
static int64_t step_failover_find_link_age(struct bytes clients)
{
    while (clients.len > 0) {
        struct bytes line = bytes_cut(&clients, '\n'), field, value;
        int64_t seconds = 0;
        bool is_primary = false;
        while (reply_next_client_field(&line, &field, &value))
            if (bytes_is(field, "age"))
                number_parse(value, &seconds);
            else if (bytes_is(field, "flags"))
                is_primary = value.len > 0 && memchr(value.data, 'M', value.len) != NULL;
        if (is_primary)
            return (MIN(MAX(seconds, 1), INT32_MAX) - 1) * 1000;
    }
    return -1;
}

static void step_failover_check_election(
    struct operation *operation, int node, struct bytes clients)
{
    enum { DEFAULT_TIMEOUT_MS = 15000, LEAST_TIMEOUT_MS = 1000, TIMEOUTS = 4 };
    const struct model_node *replica = step_node_in_model(operation, node);
    int64_t age = step_failover_find_link_age(clients), left = 0;
    if (age >= 0 && replica != NULL && model_node_reuses_votes(replica)) {
        int64_t timeout =
            setting_number(&replica->settings, SETTING_NODE_TIMEOUT, DEFAULT_TIMEOUT_MS);
        left = TIMEOUTS * MIN(MAX(timeout, LEAST_TIMEOUT_MS), INT32_MAX) - age;
    }
    if (left > 0)
        step_ask_words(operation, node, step_failover_on_cluster_info,
            (void *)(uintptr_t)(left / 1000 + 1), "CLUSTER", "INFO", NULL);
    else
        step_failover_exclude_moves(operation);
}

static void step_failover_on_clients(
    struct operation *operation, int node, redisReply *reply, const char *error, void *context)
{
    struct bytes clients;
    struct error why;
    if (error != NULL || !reply_text(reply, &clients))
        step_failover_exclude_moves(operation);
    else if (!changes_check_others(clients, &operation->plan.nodes[node].announced, &why))
        step_failover_fail(operation, why.text);
    else
        step_failover_check_election(operation, node, clients);
}

static void step_failover_on_named(
    struct operation *operation, int node, redisReply *reply, const char *error, void *context)
{
    if (operation->plan.mode == PLAN_FAILOVER_PLAIN)
        step_ask_words(operation, node, step_failover_on_clients, NULL, "CLIENT", "LIST", NULL);
    else /* an emergency: the primary is lost, and no other node could tell the replica its slots */
        step_failover_begin(operation);
}

void step_failover(struct operation *operation)
{
    operation->waiting = 0;
    step_ask_words(operation, step_current(operation)->node, step_failover_on_named, NULL, "CLIENT",
        "SETNAME", CHANGES_FAILOVER_NAME, NULL);
}
