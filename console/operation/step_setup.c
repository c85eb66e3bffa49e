/* The steps that make a cluster or change its members. Each is one command to one node; only FORGET
 * goes to all other nodes. */
#include "common/memory.h"
#include "console/client/client.h"
#include "console/client/reply.h"
#include "console/client/resolve.h"
#include "console/model/changes.h"
#include "console/model/view.h"
#include "console/operation/interrupted.h"
#include "console/operation/members.h"
#include "console/operation/started.h"
#include "console/operation/step.h"
#include "console/operation/step_move_others.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* Reports the state that is left, and the command that continues from it. A create then starts
 * over, with nodes that have no keys. The user is never told to reset nodes: clients may have
 * written since. */
void step_setup_fail(struct operation *operation, int node, const char *error)
{
    const struct plan *plan = &operation->plan;
    struct buffer step = {};
    int last = (int)plan->node_count - 1;
    snprintf(operation->report.state, sizeof operation->report.state, "%s%zu of %zu steps are done",
        plan->kind == PLAN_CREATE ? "the cluster is only partly created: " : "", operation->step,
        plan->step_count);
    step_write_resume(operation, last != node ? last : 0);
    plan_write_step(plan, operation->step, &step);
    step_end(operation, OPERATION_FAILED, "%.*s: %.255s", (int)(step.len < 200 ? step.len : 200),
        step.data, error);
    buffer_free(&step);
}

bool step_setup_parse_view(struct operation *operation, int node, redisReply *reply,
    const char *error, struct model_view *view)
{
    struct bytes text;
    struct error why;
    if (error == NULL && reply_text(reply, &text) && model_view_parse(text, view, &why))
        return true;
    step_setup_fail(operation, node, error != NULL ? error : "unexpected reply");
    return false;
}

/* CLUSTER BUMPEPOCH answers BUMPED, or STILL if the epoch is already the highest. */
static void step_setup_on_bumped(
    struct operation *operation, int node, redisReply *reply, const char *error, void *context)
{
    if (reply != NULL && reply->type == REDIS_REPLY_STATUS)
        step_done(operation);
    else
        step_setup_fail(operation, node, error != NULL ? error : "unexpected reply");
}

static void step_setup_bump_epoch(struct operation *operation, const struct plan_step *step)
{
    step_ask_words(operation, step->node, step_setup_on_bumped, NULL, "CLUSTER", "BUMPEPOCH", NULL);
}

/* The node may have got its slots although its answer was lost, for example because it was
 * restarted then. The command was sent again in that case. */
static bool step_setup_has_slots(const struct operation *operation, const char *error)
{
    return step_current(operation)->kind == PLAN_ADD_SLOTS && error != NULL &&
           strstr(error, "is already busy") != NULL;
}

static void step_setup_on_done(
    struct operation *operation, int node, redisReply *reply, const char *error, void *context)
{
    if (reply_is_ok(reply) || step_setup_has_slots(operation, error)) {
        if (operation->plan.kind == PLAN_ADD)
            started_remember(&operation->plan.nodes[node].id);
        step_done(operation);
        return;
    }
    if (reply_is_error(reply) && step_current(operation)->kind == PLAN_SET_EPOCH) {
        step_log(
            operation, "%s keeps its config epoch: %s", step_node_name(operation, node), error);
        step_done(operation);
        return;
    }
    step_setup_fail(operation, node, error != NULL ? error : "unexpected reply");
}

/* Nodes older than Redis 7.0 don't know ADDSLOTSRANGE, and are not supported. */
static void step_setup_add_slots(struct operation *operation, const struct plan_step *step)
{
    enum { DIGITS = 8 };
    size_t most = 2 * (size_t)slot_set_count(step->slots), argc = 2;
    char (*numbers)[DIGITS] = memory_alloc((most + 1) * sizeof *numbers);
    struct bytes *argv = memory_alloc((2 + most) * sizeof *argv);
    unsigned first = 0, last;
    argv[0] = BYTES("CLUSTER");
    argv[1] = BYTES("ADDSLOTSRANGE");
    while (slot_set_next_range(step->slots, &first, &last)) {
        unsigned ends[2] = { first, last };
        for (int i = 0; i < 2; i++) {
            char *number = numbers[argc - 2];
            snprintf(number, DIGITS, "%u", ends[i]);
            argv[argc++] = bytes_of(number);
        }
        first = last + 1;
    }
    step_ask(operation, step->node, STEP_TRIES, operation->options.request_ms, step_setup_on_done,
        NULL, argv, argc);
    free(numbers);
    free(argv);
}

static void step_setup_set_epoch(struct operation *operation, const struct plan_step *step)
{
    char epoch[32];
    snprintf(epoch, sizeof epoch, "%llu", (unsigned long long)step->count);
    step_ask_words(operation, step->node, step_setup_on_done, NULL, "CLUSTER", "SET-CONFIG-EPOCH",
        epoch, NULL);
}

/* CLUSTER MEET takes no host name. One that resolves only inside the cluster is replaced with the
 * IP address at which slotctl reaches the node. */
void step_setup_introduce(struct operation *operation, int node, int other, step_on_reply *on_reply)
{
    struct address peer = operation->plan.nodes[other].announced;
    if (!client_resolve(&peer, NULL))
        client_resolve_name(operation->plan.nodes[other].address.ip, peer.ip, NULL);
    char port[8], bus_port[8];
    snprintf(port, sizeof port, "%u", peer.port);
    snprintf(bus_port, sizeof bus_port, "%u", peer.bus_port);
    step_ask_words(operation, node, on_reply, NULL, "CLUSTER", "MEET", peer.ip, port,
        peer.bus_port != 0 ? bus_port : NULL, NULL);
}

static void step_setup_send_meet(struct operation *operation)
{
    const struct plan_step *step = step_current(operation);
    step_setup_introduce(operation, step->node, step->peer, step_setup_on_done);
}

static void step_setup_on_libraries(struct operation *operation, const char *refusal)
{
    step_setup_send_meet(operation); /* `refusal` is set only for moves */
}

/* A replica gets the function libraries with its primary's data. */
static void step_setup_meet(struct operation *operation, const struct plan_step *step)
{
    const struct plan_node *node = &operation->plan.nodes[step->node];
    if (operation->plan.kind == PLAN_ADD && node->primary && node->slots_after == 0)
        step_libraries_copy(operation, step_setup_on_libraries);
    else
        step_setup_send_meet(operation);
}

static void step_setup_replicate(struct operation *operation, const struct plan_step *step)
{
    step_ask_words(operation, step->node, step_setup_on_done, NULL, "CLUSTER", "REPLICATE",
        operation->plan.nodes[step->peer].id.text, NULL);
}

static void step_setup_on_emptied(
    struct operation *operation, int node, redisReply *reply, const char *error, void *context)
{
    interrupted_forget_moves_to(operation->options.model, &operation->plan.nodes[node].id);
    if (!reply_is_ok(reply)) {
        operation->may_keep_files = operation->plan.kind == PLAN_REMOVE;
        step_log(operation,
            "%s may still have its old keys on disk: delete its data files before it is restarted "
            "(%s)",
            step_node_name(operation, node), error != NULL ? error : "unexpected reply");
    }
    step_done(operation);
}

static void step_setup_flush(struct operation *operation, int node)
{
    step_ask_words(operation, node, step_setup_on_emptied, NULL, "FLUSHALL", NULL);
}

static void step_setup_on_libraries_deleted(
    struct operation *operation, int node, redisReply *reply, const char *error, void *context)
{
    if (!reply_is_ok(reply))
        step_log(operation,
            "%s may still have function libraries: delete them before you reuse it (%s)",
            step_node_name(operation, node), error != NULL ? error : "unexpected reply");
    step_setup_flush(operation, node);
}

/* The node is empty now, but redis-server leaves the keys that it had as a replica in its
 * append-only file. With these it would take slots when it starts again. A replica's function
 * libraries stay there, too, and would replace newer ones if the node were reused. */
static void step_setup_on_left(
    struct operation *operation, int node, redisReply *reply, const char *error, void *context)
{
    if (!reply_is_ok(reply)) {
        step_setup_fail(operation, node, error != NULL ? error : "unexpected reply");
        return;
    }
    if (operation->plan.kind == PLAN_REMOVE && !operation->plan.nodes[node].primary)
        step_ask_words(
            operation, node, step_setup_on_libraries_deleted, NULL, "FUNCTION", "FLUSH", NULL);
    else
        step_setup_flush(operation, node);
}

/* A node without keys accepts CLUSTER RESET even if it has just received slots. */
static void step_setup_on_last_view(
    struct operation *operation, int node, redisReply *reply, const char *error, void *context)
{
    struct model_view view;
    if (!step_setup_parse_view(operation, node, reply, error, &view))
        return;
    bool has_slots = model_view_own(&view)->range_count > 0;
    bool is_planned = node_id_equal(&model_view_own(&view)->id, &operation->plan.nodes[node].id);
    model_view_free(&view);
    if (!is_planned)
        step_setup_fail(operation, node, "another node answers at its address");
    else if (has_slots && operation->plan.kind == PLAN_REMOVE)
        step_setup_fail(operation, node, "it has just received slots");
    else
        step_ask_words(operation, node, step_setup_on_left, NULL, "CLUSTER", "RESET", NULL);
}

static void step_setup_on_clients(
    struct operation *operation, int node, redisReply *reply, const char *error, void *context)
{
    struct bytes clients;
    struct other other;
    struct error why;
    bool is_listed = error == NULL && reply_text(reply, &clients);
    if (is_listed && operation->plan.kind == PLAN_REMOVE &&
        !changes_check_others(clients, &operation->plan.nodes[node].announced, &why)) {
        step_setup_fail(operation, node, why.text);
        return;
    }
    while (is_listed && step_others_next(&clients, &other)) {
        if (step_others_receives(&other) && step_others_is_foreign_move(&other)) {
            step_setup_fail(operation, node,
                "another slotctl is moving slots to it: wait until that has finished");
            return;
        }
    }
    step_ask_words(operation, node, step_setup_on_last_view, NULL, "CLUSTER", "NODES", NULL);
}

static void step_setup_reset(struct operation *operation, const struct plan_step *step)
{
    step_ask_words(operation, step->node, step_ignore_reply, NULL, "CLIENT", "SETNAME",
        STEP_OTHERS_RESETS, NULL);
    step_ask_words(operation, step->node, step_setup_on_clients, NULL, "CLIENT", "LIST", NULL);
}

static void step_setup_on_new_id(
    struct operation *operation, int node, redisReply *reply, const char *error, void *context)
{
    struct model_view view;
    if (!step_setup_parse_view(operation, node, reply, error, &view))
        return;
    step_change_id(operation, node, &model_view_own(&view)->id);
    model_view_free(&view);
    step_done(operation);
}

static void step_setup_on_hard_reset(
    struct operation *operation, int node, redisReply *reply, const char *error, void *context)
{
    if (!reply_is_ok(reply))
        step_setup_fail(operation, node, error != NULL ? error : "unexpected reply");
    else if (operation->plan.kind == PLAN_REMOVE)
        step_done(operation);
    else
        step_ask_words(operation, node, step_setup_on_new_id, NULL, "CLUSTER", "NODES", NULL);
}

static void step_setup_new_id(struct operation *operation, const struct plan_step *step)
{
    step_ask_words(
        operation, step->node, step_setup_on_hard_reset, NULL, "CLUSTER", "RESET", "HARD", NULL);
}

static void step_setup_on_flushed(
    struct operation *operation, int node, redisReply *reply, const char *error, void *context)
{
    if (reply_is_ok(reply))
        step_ask_words(operation, node, step_setup_on_done, NULL, "CLUSTER", "FLUSHSLOTS", NULL);
    else
        step_setup_fail(operation, node, error != NULL ? error : "unexpected answer");
}

static void step_setup_empty(struct operation *operation, const struct plan_step *step)
{
    step_ask_words(operation, step->node, step_setup_on_flushed, NULL, "FLUSHALL", "ASYNC", NULL);
}

/* A node may have forgotten the removed one already: Valkey, and Redis from 7.2 on, announce
 * that. */
static void step_setup_on_forgotten(
    struct operation *operation, int node, redisReply *reply, const char *error, void *context)
{
    bool forgotten =
        reply_is_ok(reply) || (reply_is_error(reply) && strstr(error, "Unknown node") != NULL);
    if (!forgotten) {
        operation->agreed = false;
        snprintf(operation->disagreement, sizeof operation->disagreement, "%.60s: %.180s",
            step_node_name(operation, node), error != NULL ? error : "unexpected reply");
    }
    if (--operation->waiting > 0)
        return;
    if (!operation->agreed) {
        step_setup_fail(operation, node, operation->disagreement);
        snprintf(operation->report.state, sizeof operation->report.state,
            "a member may still know the node, so don't reuse it yet. If that member is down, wait "
            "until it is back, and run slotctl remove %s instead of resume",
            operation->plan.nodes[step_current(operation)->node].id.text);
        return;
    }
    members_mark_removed(&operation->plan.nodes[step_current(operation)->node].id);
    step_done(operation);
}

static void step_setup_forget(struct operation *operation, const struct plan_step *step)
{
    const struct plan *plan = &operation->plan;
    operation->agreed = true;
    operation->waiting = (unsigned)plan->node_count - 1;
    for (size_t i = 0; i < plan->node_count; i++) {
        if ((int)i != step->node) {
            step_ask_words(operation, (int)i, step_setup_on_forgotten, NULL, "CLUSTER", "FORGET",
                plan->nodes[step->node].id.text, NULL);
        }
    }
}

void step_setup(struct operation *operation)
{
    static void (*const functions[PLAN_STEP_KINDS])(
        struct operation *operation, const struct plan_step *step) = {
        [PLAN_ADD_SLOTS] = step_setup_add_slots,
        [PLAN_SET_EPOCH] = step_setup_set_epoch,
        [PLAN_MEET] = step_setup_meet,
        [PLAN_REPLICATE] = step_setup_replicate,
        [PLAN_RESET] = step_setup_reset,
        [PLAN_NEW_ID] = step_setup_new_id,
        [PLAN_EMPTY] = step_setup_empty,
        [PLAN_FORGET] = step_setup_forget,
        [PLAN_BUMP_EPOCH] = step_setup_bump_epoch,
    };
    functions[step_current(operation)->kind](operation, step_current(operation));
}

/* --- a cancelled create: the nodes become empty again --- */

static void step_setup_on_reset(
    struct operation *operation, int node, redisReply *reply, const char *error, void *context)
{
    if (!reply_is_ok(reply)) {
        operation->agreed = false;
        step_log(operation, "%s could not be reset: %s", step_node_name(operation, node),
            error != NULL ? error : "unexpected reply");
    }
    if (--operation->waiting == 0) {
        step_end(operation, OPERATION_CANCELLED,
            operation->agreed ? "cancelled: all nodes are empty again, and know no other nodes"
                              : "cancelled, but not all nodes were reset; create can still use "
                                "them, unless they have keys");
    }
}

void step_setup_undo(struct operation *operation)
{
    operation->agreed = true;
    operation->waiting = (unsigned)operation->plan.node_count;
    step_log(operation, "cancelling: resetting all nodes");
    for (size_t i = 0; i < operation->plan.node_count; i++)
        step_ask_words(operation, (int)i, step_setup_on_reset, NULL, "CLUSTER", "RESET", NULL);
}
