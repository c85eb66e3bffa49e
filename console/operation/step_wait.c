/* Waits until all nodes of the plan agree about the cluster. Each is asked for CLUSTER NODES. The
 * roles, primaries and slots in its answer are hashed to a signature, whatever the order of the
 * lines. All signatures must be equal, and every node must know all the others. They learn of each
 * other by gossip; but for a minute after CLUSTER FORGET a node ignores that, and has to meet the
 * other itself.
 *
 * Somebody may have removed a node since the plan was made, and used it for another cluster, which
 * CLUSTER MEET would merge with this one. So a node is left out unless it knows a witness, or a
 * witness knows it. The witnesses are the nodes that the plan introduces to each other, which
 * step_join.c has just checked, and the node of the first step.
 *
 * After a failover it is enough that all nodes see the new primary. Nodes that don't answer are
 * left out then: they may be the reason for the failover. */
#include "common/memory.h"
#include "console/client/client.h"
#include "console/client/node.h"
#include "console/client/reply.h"
#include "console/model/format.h"
#include "console/model/model.h"
#include "console/operation/step.h"
#include <stdio.h>
#include <stdlib.h>

enum { ASK_AGAIN_MS = 100, INTRODUCE_MS = 3000, TELL_MS = 5000 };

struct wait_node {
    bool is_witness;
    bool has_left; /* it had no link to a witness in the last round in which all of them answered */
    /* The rest applies to the current round. */
    bool has_answered;
    bool has_wrong_bus; /* see step_wait_has_met_stranger */
    bool is_linked;     /* it knows a witness, or a witness knows it */
    int missing;        /* a node that its view lacks, or PLAN_NO_NODE */
};

static uint64_t step_wait_hash(uint64_t hash, const void *data, size_t len)
{
    const unsigned char *bytes = data;
    for (size_t i = 0; i < len; i++)
        hash = (hash ^ bytes[i]) * 0x100000001b3u; /* FNV-1a */
    return hash;
}

/* The slots about which all nodes must agree: for a repair only its own, because other slots may be
 * damaged as well. */
static struct slot_set step_wait_slots(const struct operation *operation)
{
    struct slot_set slots = {};
    const struct plan *plan = &operation->plan;
    if (plan->kind != PLAN_REPAIR)
        slot_set_add_range(&slots, 0, SLOT_COUNT - 1);
    for (size_t i = 0; i < plan->step_count; i++)
        if (plan->steps[i].slots != NULL)
            slot_set_add_all(&slots, plan->steps[i].slots);
    return slots;
}

static uint64_t step_wait_sign_node(
    const struct model_view_node *node, const struct slot_set *slots)
{
    bool replica = (node->flags & NODE_REPLICA) != 0;
    uint64_t hash = step_wait_hash(0xcbf29ce484222325u, node->id.text, NODE_ID_LEN);
    hash = step_wait_hash(hash, &replica, sizeof replica);
    if (replica)
        hash = step_wait_hash(hash, node->primary.text, NODE_ID_LEN);
    for (size_t i = 0; i < node->range_count; i++)
        for (unsigned s = node->ranges[i].first; s <= node->ranges[i].last; s++)
            if (slot_set_has(slots, s))
                hash = step_wait_hash(hash, &s, sizeof s);
    return hash;
}

/* Makes the signature of what the view says about the nodes of the plan; others are left out, since
 * members that are down may be known to some nodes only. Returns the node that is missing, or
 * PLAN_NO_NODE. */
static int step_wait_sign_view(
    const struct operation *operation, const struct model_view *view, uint64_t *signature)
{
    struct slot_set slots = step_wait_slots(operation);
    *signature = 0;
    for (size_t i = 0; i < operation->plan.node_count; i++) {
        if (operation->wait_nodes[i].has_left)
            continue;
        const struct model_view_line *line = model_view_find(view, &operation->plan.nodes[i].id, i);
        if (line == NULL || (line->node->flags & NODE_HANDSHAKE))
            return (int)i;
        *signature += step_wait_sign_node(line->node, &slots);
    }
    return PLAN_NO_NODE;
}

static void step_wait_disagree(struct operation *operation, int node, const char *why)
{
    operation->agreed = false;
    operation->disagreeing = node;
    snprintf(operation->disagreement, sizeof operation->disagreement, "%.60s %.180s",
        step_node_name(operation, node), why);
}

/* All nodes must know that the old primary is a replica now, or down. A node that doesn't would
 * ignore the next failover, back to the old one. */
static void step_wait_look_at_old_primary(
    struct operation *operation, const struct model_view *view)
{
    const struct plan_step *step = &operation->plan.steps[0];
    const struct model_view_line *line =
        model_view_find(view, &operation->plan.nodes[step->peer].id, 0);
    operation->old_still_primary |=
        line != NULL &&
        (line->node->flags & (NODE_REPLICA | NODE_PFAIL | NODE_FAIL | NODE_NO_ADDRESS)) == 0;
}

static void step_wait_miss(struct operation *operation, int node, int missing)
{
    char why[180];
    snprintf(why, sizeof why,
        "doesn't know %.60s; %scan they reach each other's cluster bus ports?",
        step_node_name(operation, missing),
        operation->plan.kind == PLAN_REPAIR ? "has a minute passed since any CLUSTER FORGET, and "
                                            : "");
    step_wait_disagree(operation, node, why);
    operation->wait_nodes[node].missing = missing;
}

/* After a failover: the new primary must be one in this view, and have the slots. */
static void step_wait_look_at_new_primary(
    struct operation *operation, int node, const struct model_view *view)
{
    int primary = operation->plan.steps[0].node;
    const struct plan_node *known = &operation->plan.nodes[primary];
    const struct model_view_line *line = model_view_find(view, &known->id, 0);
    if (node == primary) {
        bool replica = (model_view_own(view)->flags & NODE_REPLICA) != 0;
        const struct model_view_line *old =
            model_view_find(view, &operation->plan.nodes[operation->plan.steps[0].peer].id, 0);
        operation->reverted = replica ? operation->reverted + 1 : 0;
        struct slot_set slots = model_view_slots(view, &known->id);
        if (!replica && known->slots_after > 0)
            operation->slots_taken = (int)slot_set_count(&slots);
        operation->has_old_epoch = !replica && old != NULL && (old->node->flags & NODE_PRIMARY) &&
                                   old->node->config_epoch > model_view_own(view)->config_epoch;
    }
    if (line == NULL)
        step_wait_miss(operation, node, primary);
    else if ((line->node->flags & NODE_PRIMARY) == 0 ||
             (line->node->range_count == 0 && known->slots_after > 0))
        step_wait_disagree(operation, node, "doesn't see the new primary yet");
}

static void step_wait_compare_view(
    struct operation *operation, int node, const struct model_view *view)
{
    bool failover = operation->plan.kind == PLAN_FAILOVER;
    uint64_t signature;
    int missing = failover ? PLAN_NO_NODE : step_wait_sign_view(operation, view, &signature);
    if (failover) {
        step_wait_look_at_old_primary(operation, view);
        step_wait_look_at_new_primary(operation, node, view);
    } else if (missing != PLAN_NO_NODE) {
        step_wait_miss(operation, node, missing);
    } else if (operation->signature != 0 && operation->signature != signature) {
        step_wait_disagree(operation, node, "disagrees with the other nodes about roles or slots");
    } else {
        operation->signature = signature;
    }
}

static void step_wait_ask_all(struct operation *operation);

/* A replica takes over only the slots that it knows its primary owns: see successor.h. */
static void step_wait_warn_of_missing_slots(struct operation *operation)
{
    const struct plan_step *first = &operation->plan.steps[0];
    if (operation->slots_taken < 0 || !first->peer_lost)
        return;
    unsigned planned = operation->plan.nodes[first->node].slots_after;
    if ((unsigned)operation->slots_taken < planned)
        step_log(operation,
            "warning: %s has only %d of the %u slots so far. Run slotctl check before you start %s",
            step_node_name(operation, first->node), operation->slots_taken, planned,
            step_node_name(operation, first->peer));
}

static void step_wait_decide(struct operation *operation)
{
    const struct plan_step *step = step_current(operation);
    int64_t waited = client_now() - operation->step_started;
    struct format age;
    if (operation->old_still_primary && !operation->old_silent)
        step_wait_disagree(
            operation, operation->plan.steps[0].peer, "is still seen as a primary by some nodes");
    if (operation->reverted > 1) { /* its first answer may be older than the failover */
        step_failover_fail(operation,
            "it was briefly the primary, and the writes that it accepted may be lost. This happens "
            "if it has crashed, and can happen on Redis if a node takes over twice in quick "
            "succession: wait four node timeouts, and run slotctl check before you try again");
    } else if (operation->agreed) {
        size_t count = 0;
        for (size_t i = 0; i < operation->plan.node_count; i++)
            count += operation->wait_nodes[i].has_answered && !operation->wait_nodes[i].has_left;
        step_log(operation,
            step->kind == PLAN_WAIT_OK ? "all %zu nodes report ok after %s"
                                       : "all %zu nodes agree after %s",
            count, format_duration(&age, waited));
        step_wait_warn_of_missing_slots(operation);
        step_done(operation);
    } else if (operation->slots_taken == 0 && waited >= TELL_MS &&
               operation->plan.mode != PLAN_FAILOVER_PLAIN) {
        /* The delay is for Valkey, which may claim its importing slots just after the takeover. */
        step_end(operation, OPERATION_FAILED,
            "%s has become a primary, but has no slots. Don't start %s; follow the advice of "
            "slotctl check now",
            step_node_name(operation, operation->plan.steps[0].node),
            step_node_name(operation, operation->plan.steps[0].peer));
    } else if (operation->has_old_epoch && operation->plan.mode != PLAN_FAILOVER_PLAIN) {
        step_end(operation, OPERATION_FAILED,
            "%s has taken over with an outdated config epoch, so the other nodes don't accept it, "
            "and its writes can be lost. Don't start %s; follow the advice of slotctl check now",
            step_node_name(operation, operation->plan.steps[0].node),
            step_node_name(operation, operation->plan.steps[0].peer));
    } else if (operation->cancelling && operation->plan.kind == PLAN_CREATE &&
               step->kind == PLAN_AGREE) {
        step_setup_undo(operation);
    } else if (operation->cancelling && waited >= TELL_MS &&
               (operation->plan.kind == PLAN_ADD || operation->plan.kind == PLAN_REPAIR)) {
        /* The delay lets a joining node finish its handshake, so that `resume` can find it. */
        step_end_cancelled(operation);
    } else if (waited >= operation->options.wait_ms) {
        step_write_resume(operation, operation->disagreeing == 0 && operation->plan.node_count > 1);
        step_end(operation, OPERATION_FAILED, "the nodes did not agree within %s: %s",
            format_duration(&age, waited), operation->disagreement);
    } else {
        if (waited >= TELL_MS && !operation->told)
            step_log(operation, "still waiting: %s", operation->disagreement);
        operation->told |= waited >= TELL_MS;
        step_later(operation, ASK_AGAIN_MS, step_wait_ask_all);
    }
}

static void step_wait_on_met(
    struct operation *operation, int node, redisReply *reply, const char *error, void *context)
{
    if (--operation->waiting == 0)
        step_wait_decide(operation);
}

/* Lets nodes meet those that they don't know, unless gossip has had too little time, or the views
 * are old because this process was suspended. */
static void step_wait_introduce(struct operation *operation)
{
    const struct wait_node *nodes = operation->wait_nodes;
    if (client_now() - operation->introduced_at <= INTRODUCE_MS ||
        client_now() - operation->round_at > INTRODUCE_MS)
        return;
    operation->introduced_at = client_now();
    for (int i = 0; i < (int)operation->plan.node_count; i++) {
        int other = nodes[i].missing;
        if (other != PLAN_NO_NODE && !nodes[i].has_left && !nodes[other].has_left) {
            operation->waiting++;
            step_setup_introduce(operation, i, other, step_wait_on_met);
        }
    }
}

static void step_wait_finish_round(struct operation *operation)
{
    struct wait_node *nodes = operation->wait_nodes;
    size_t count = operation->plan.node_count;
    bool is_witnessed = true;
    for (size_t i = 0; i < count; i++)
        is_witnessed &= !nodes[i].is_witness || nodes[i].has_answered;
    for (size_t i = 0; is_witnessed && i < count; i++)
        nodes[i].has_left = !nodes[i].is_witness && !nodes[i].is_linked;
    for (size_t i = 0; i < count; i++) {
        if (nodes[i].has_left && nodes[i].has_answered &&
            operation->plan.nodes[i].slots_after > 0) {
            step_join_refuse(operation, (int)i); /* or the witnesses are the ones who have left */
            return;
        }
    }
    for (size_t i = 0; client_now() - operation->introduced_at > INTRODUCE_MS && i < count; i++) {
        if (nodes[i].has_wrong_bus) {
            step_end(operation, OPERATION_FAILED,
                "another node answers at the bus port that %s announces. Correct its "
                "cluster-announce-bus-port. If that node belongs to another cluster, back up both "
                "clusters now, and run CLUSTER FORGET for its nodes on each member of this one",
                step_node_name(operation, (int)i));
            return;
        }
    }
    if (is_witnessed)
        step_wait_introduce(operation);
    if (operation->waiting == 0)
        step_wait_decide(operation);
}

static void step_wait_take_view(
    struct operation *operation, int node, const struct model_view *view)
{
    struct wait_node *nodes = operation->wait_nodes;
    nodes[node].has_answered = true;
    for (size_t i = 0; i < operation->plan.node_count; i++)
        if ((nodes[node].is_witness || nodes[i].is_witness) &&
            model_view_find(view, &operation->plan.nodes[i].id, i) != NULL)
            nodes[i].is_linked = nodes[node].is_linked = true;
}

/* Handles a reply that lacks the requested information. */
static void step_wait_miss_answer(
    struct operation *operation, int node, const redisReply *reply, const char *error)
{
    char why[180];
    if (reply == NULL)
        snprintf(why, sizeof why, "doesn't answer: %.150s", client_reason(error));
    else
        snprintf(why, sizeof why, "replies: %.150s",
            error != NULL ? error : "something that can't be parsed");
    step_wait_disagree(operation, node, why);
}

/* Whether the view has a stranger at the bus address of a new node that it lacks. A MEET in the
 * other direction would then merge the two clusters. A former ID of the new node is disconnected as
 * soon as that node answers. */
static bool step_wait_has_met_stranger(
    const struct plan *plan, const struct model_view *view, int missing)
{
    if (missing == PLAN_NO_NODE || (plan->kind != PLAN_ADD && plan->kind != PLAN_CREATE))
        return false;
    const struct address *address = &plan->nodes[missing].announced;
    for (size_t i = 0; i < view->line_count; i++) {
        const struct model_view_node *line = view->lines[i].node;
        if (line->connected && !(line->flags & (NODE_HANDSHAKE | NODE_PFAIL | NODE_FAIL)) &&
            address_equal(&line->address, address) && line->address.bus_port == address->bus_port)
            return true;
    }
    return false;
}

static void step_wait_on_view(
    struct operation *operation, int node, redisReply *reply, const char *error, void *context)
{
    struct bytes text;
    struct model_view view;
    struct error why;
    if (error == NULL && reply_text(reply, &text) && model_view_parse(text, &view, &why)) {
        bool is_foreign = step_current(operation)->kind == PLAN_AGREE &&
                          step_join_is_foreign(&operation->plan, node, &view);
        step_wait_take_view(operation, node, &view);
        if (!is_foreign)
            step_wait_compare_view(operation, node, &view);
        int missing = operation->wait_nodes[node].missing;
        if (step_wait_has_met_stranger(&operation->plan, &view, missing))
            operation->wait_nodes[missing].has_wrong_bus = true;
        model_view_free(&view);
        if (is_foreign && operation->plan.kind != PLAN_FAILOVER) { /* it would be introduced */
            step_join_refuse(operation, node);
            return;
        }
    } else if (operation->plan.kind == PLAN_FAILOVER) {
        operation->old_silent |= node == operation->plan.steps[0].peer;
    } else {
        step_wait_miss_answer(operation, node, reply, error);
    }
    if (--operation->waiting == 0)
        step_wait_finish_round(operation);
}

static void step_wait_on_state(
    struct operation *operation, int node, redisReply *reply, const char *error, void *context)
{
    struct bytes text, state;
    if (error != NULL || !reply_text(reply, &text) || !reply_field(text, "cluster_state", &state))
        step_wait_miss_answer(operation, node, reply, error);
    else if (!bytes_is(state, "ok"))
        step_wait_disagree(operation, node, "reports cluster_state:fail");
    if (--operation->waiting == 0)
        step_wait_finish_round(operation);
}

static void step_wait_ask_all(struct operation *operation)
{
    static const struct bytes nodes[] = { { "CLUSTER", 7 }, { "NODES", 5 } };
    static const struct bytes info[] = { { "CLUSTER", 7 }, { "INFO", 4 } };
    bool state_too = step_current(operation)->kind == PLAN_WAIT_OK;
    int64_t limit = operation->options.request_ms;
    size_t count = operation->plan.node_count;
    operation->agreed = true;
    operation->signature = 0;
    operation->disagreement[0] = '\0';
    operation->old_still_primary = operation->old_silent = operation->has_old_epoch = false;
    operation->slots_taken = -1;
    operation->waiting = 0;
    operation->round_at = client_now();
    for (size_t i = 0; i < count; i++) {
        struct wait_node *node = &operation->wait_nodes[i];
        node->has_answered = node->is_linked = node->has_wrong_bus = false;
        node->missing = PLAN_NO_NODE;
        if (node->has_left)
            continue;
        operation->waiting += state_too ? 2 : 1;
        step_ask(operation, (int)i, 1, limit, step_wait_on_view, NULL, nodes, 2);
        if (state_too)
            step_ask(operation, (int)i, 1, limit, step_wait_on_state, NULL, info, 2);
    }
}

static void step_wait_choose_witnesses(const struct plan *plan, struct wait_node *nodes)
{
    int first = plan->steps[0].node;
    nodes[first != PLAN_NO_NODE ? first : 0].is_witness = true;
    for (size_t i = 0; i < plan->step_count; i++) {
        const struct plan_step *step = &plan->steps[i];
        if (step->kind == PLAN_MEET)
            nodes[step->node].is_witness = nodes[step->peer].is_witness = true;
    }
}

void step_wait(struct operation *operation)
{
    free(operation->wait_nodes);
    operation->wait_nodes =
        memory_alloc_zeroed(operation->plan.node_count, sizeof *operation->wait_nodes);
    step_wait_choose_witnesses(&operation->plan, operation->wait_nodes);
    operation->introduced_at = client_now();
    operation->told = false;
    step_wait_ask_all(operation);
}
