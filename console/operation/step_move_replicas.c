/* Lets the target's replicas keep up. MIGRATE of Redis and Valkey deletes keys at the source as
 * soon as the target has them. If the target fails before its replicas have them, one takes over,
 * and the keys are lost. Nor would that replica own a slot that it hasn't heard of yet.
 *
 * So whatever arrives at the target is counted, keys and slots alike. When more than AHEAD arrivals
 * aren't at any replica, the move waits. It begins when a replica has what the target had before,
 * and ends when one has everything. If a running replica could be elected, connected or not, only
 * such replicas count. Otherwise the move waits for any server that is connected as a replica.
 *
 * The target reports the offset of its last write, and a replica that has reached it has all
 * earlier writes. The replicas are queried directly, because they report to their primary only once
 * per second. WAIT isn't used: it would hold up the other commands on the connection to the
 * target. */
#include "common/text.h"
#include "console/client/client.h"
#include "console/client/node.h"
#include "console/client/reply.h"
#include "console/model/format.h"
#include "console/model/listed_replicas.h"
#include "console/model/model.h"
#include "console/model/open_slots.h"
#include "console/model/takeover.h"
#include "console/operation/operation_file.h"
#include "console/operation/plan_risks.h"
#include "console/operation/step_move.h"
#include <event2/event.h>

enum {
    AHEAD = 8,
    LOOK_MS = 1, /* until the next query; doubles each time */
    LOOK_MAX_MS = 100,
    TELL_MS = 1000,  /* when the user is told of the wait */
    VIEW_MS = 2000,  /* after this long, the target may no longer be importing a slot */
    ENDING_MS = 5000 /* how long a cancelled or failed move waits */
};

static void step_replicas_ask(struct operation *operation);

static bool step_replicas_have(const struct step_move *move, unsigned all_but)
{
    const struct move_replicas *replicas = &move->replicas;
    return replicas->arrived - replicas->safe <= all_but;
}

/* The target's replicas. It may have gained some since the plan, or lost them in a failover. */
static unsigned step_replicas_count(const struct operation *operation)
{
    const struct plan_node *target = &operation->plan.nodes[operation->move->target];
    const struct model *model = operation->options.model;
    unsigned planned = 0, present = 0;
    while (planned < PLAN_REPLICAS_MAX && node_id_is_set(&target->replicas[planned]))
        planned++;
    for (size_t i = 0; i < model->node_count; i++)
        present +=
            model->nodes[i]->replica && node_id_equal(&model->nodes[i]->primary, &target->id);
    return present > planned ? present : planned;
}

/* Starts a query if none is running, and some arrivals may not be at any replica. */
static void step_replicas_ask_if_needed(struct operation *operation)
{
    if (operation->move->replicas.asked == 0 && !step_replicas_have(operation->move, 0))
        step_replicas_ask(operation);
}

/* Whether the source deletes keys that no replica of the target has. slotd waits for one. */
static bool step_replicas_may_miss_keys(const struct operation *operation)
{
    const struct model_node *source = step_node_in_model(operation, operation->move->source);
    return source == NULL || !model_node_is_slotd(source);
}

/* Writes the recorded position to the operation's file. Unless it is final, more keys may follow
 * without a record, because slotctl or the target can be killed at any time. Then only the target's
 * process, which "run_id" identifies, can show that a successor has them. */
static void step_replicas_record(struct operation *operation, bool is_final)
{
    const struct move_replicas *replicas = &operation->move->replicas;
    const struct plan_node *target = &operation->plan.nodes[operation->move->target];
    json_t *position = json_pack("{s:s,s:I,s:s*}", "replid", replicas->replid, "offset",
        (json_int_t)replicas->recorded_offset, "run_id",
        !is_final && step_replicas_may_miss_keys(operation) ? target->run_id : NULL);
    operation_file_set_unconfirmed(step_file(operation->whole), &target->id, position);
}

static void step_replicas_remove_record(struct operation *operation)
{
    if (operation->move->replicas.replid[0] != '\0')
        operation_file_set_unconfirmed(
            step_file(operation->whole), &operation->plan.nodes[operation->move->target].id, NULL);
}

/* Whether any successor would have all arrivals. Of several replicas, one that is behind may be
 * elected. */
static bool step_replicas_are_in_sync(const struct operation *operation)
{
    const struct move_replicas *replicas = &operation->move->replicas;
    return replicas->confirmed == replicas->arrived && !replicas->are_absent &&
           step_replicas_count(operation) <= 1;
}

void step_move_replicas_free(struct move_replicas *replicas)
{
    for (size_t i = 0; i < sizeof replicas->nodes / sizeof *replicas->nodes; i++)
        client_node_free(replicas->nodes[i].connection);
    if (replicas->timer != NULL)
        event_free(replicas->timer);
}

bool step_move_replicas_keep_up(const struct step_move *move)
{
    return move->replicas.safe > 0 && step_replicas_have(move, AHEAD);
}

/* --- waiting --- */

static void step_replicas_go_on(struct operation *operation)
{
    step_move_slot_send(operation);
    if (operation->report.outcome == OPERATION_RUNNING)
        step_move_begin(operation);
}

/* is_safe: a replica has all that had arrived when the target was asked, or there is none to wait
 * for. Otherwise that can't be found out. */
static void step_replicas_end_query(struct operation *operation, bool is_safe)
{
    struct move_replicas *replicas = &operation->move->replicas;
    event_del(replicas->timer);
    if (is_safe)
        replicas->confirmed = replicas->asked;
    if (step_replicas_are_in_sync(operation) && !step_replicas_may_miss_keys(operation))
        step_replicas_remove_record(operation);
    replicas->safe = replicas->asked;
    replicas->asked = 0;
    replicas->offset = -1;
    step_replicas_ask_if_needed(operation);
    step_replicas_go_on(operation);
}

static void step_replicas_give_up(struct operation *operation, int64_t waited)
{
    struct step_move *move = operation->move;
    struct format age;
    if (!move->failing) {
        text_print(move->failure, sizeof move->failure,
            "for %s, no replica that could replace %s has kept up: if it failed now, the keys just "
            "moved would be lost",
            format_duration(&age, waited), step_node_name(operation, move->target));
        move->failed_at = move->target;
    }
    move->failing = true;
    move->replicas.gave_up = true;
    step_replicas_go_on(operation);
}

static int step_replicas_find_target(const struct operation *operation)
{
    return model_find_id(
        operation->options.model, &operation->plan.nodes[operation->move->target].id);
}

static void step_replicas_look_again(struct operation *operation)
{
    struct step_move *move = operation->move;
    struct move_replicas *replicas = &move->replicas;
    int target = step_replicas_find_target(operation);
    if (target != MODEL_NOBODY) /* after a restart, catching up could delete the last copy */
        step_roles_check_run_id(
            operation, move->target, bytes_of(operation->options.model->nodes[target]->run_id));
    int64_t waited = client_now() - replicas->since;
    struct timeval wait = { 0, replicas->look_ms * 1000 };
    replicas->look_ms = replicas->look_ms < LOOK_MAX_MS / 2 ? 2 * replicas->look_ms : LOOK_MAX_MS;
    if (waited >= TELL_MS && !replicas->told && !move->roles.replaced) {
        replicas->told = true;
        step_log(operation,
            "waiting until a replica of %s catches up: if it failed now, the keys just moved would "
            "be lost",
            step_node_name(operation, move->target));
    }
    if (waited >= (step_move_is_ending(operation) ? ENDING_MS : operation->options.wait_ms)) {
        step_replicas_give_up(operation, waited);
        return;
    }
    event_add(replicas->timer, &wait);
    if (step_move_is_ending(operation)) /* a step without open slots ends now */
        step_replicas_go_on(operation);
}

static void step_replicas_on_timer(evutil_socket_t fd, short what, void *context)
{
    struct operation *operation = context;
    if (operation->report.outcome == OPERATION_RUNNING)
        step_replicas_ask(operation);
}

/* --- asking --- */

static void step_replicas_on_offset(void *context, struct client_answer *answer)
{
    struct move_replica *replica = context;
    struct operation *operation = replica->operation;
    struct move_replicas *replicas = &operation->move->replicas;
    struct bytes info, link, replid;
    bool has_info = answer->error == NULL && reply_text(answer->reply, &info);
    /* Behind NAT, its address may lead to another server. */
    bool is_other_server = has_info && !(reply_field(info, "master_replid", &replid) &&
                                           bytes_is(replid, replicas->current_replid) &&
                                           reply_field(info, "master_link_status", &link));
    replica->asked = false;
    replica->unreachable = !answer->connected || answer->result == CLIENT_NO_LOGIN ||
                           answer->result == CLIENT_NO_TLS || answer->result == CLIENT_REJECTED ||
                           reply_is_error(answer->reply) || is_other_server;
    if (operation->report.outcome == OPERATION_RUNNING && replicas->offset >= 0 && has_info &&
        !is_other_server && bytes_is(link, "up") &&
        reply_field_number(info, "slave_repl_offset", -1) >= replicas->offset)
        step_replicas_end_query(operation, true);
}

static void step_replicas_ask_one(
    struct operation *operation, unsigned number, const struct address *address)
{
    struct move_replica *replica = &operation->move->replicas.nodes[number];
    if (replica->asked)
        return;
    if (replica->connection == NULL)
        replica->connection = client_node_new(operation->client, address);
    client_node_set_address(replica->connection, address);
    replica->operation = operation;
    replica->asked = true;
    client_node_send_words(replica->connection, operation->options.request_ms,
        step_replicas_on_offset, replica, "INFO", "replication", NULL);
}

/* A replica that has lost its connection can still be elected for a while. */
static bool step_replicas_may_be_elected(const struct operation *operation)
{
    int target = step_replicas_find_target(operation);
    return target != MODEL_NOBODY &&
           takeover_find_candidate(operation->options.model, target) != MODEL_NOBODY;
}

static bool step_replicas_may_stand(const struct model *model, const struct model_node *node)
{
    return model_node_is_lost(node) ? !node->no_failover : takeover_will_stand(model, node);
}

/* Servers outside the cluster aren't asked (listed_replicas.h), and acknowledge only once per
 * second. That is too slow for MIGRATE, which therefore waits only if they have all stalled. */
static bool step_replicas_awaits_outsider(
    const struct step_move *move, const struct listed_replicas *listed)
{
    for (unsigned i = 0; i < listed->unmatched_count; i++)
        if (listed->unmatched[i].offset >= move->replicas.offset ||
            (listed->unmatched[i].is_alive && move->method.commands == MIGRATION_NONE))
            return false;
    return listed->unmatched_count > 0;
}

/* Asks the replicas that may be connected. Returns whether their answers have to be awaited. The
 * offsets in the target's INFO are used only if slotctl can't connect to a replica or is refused by
 * it: a replica that hangs may have all keys, but hears of no slots. */
static bool step_replicas_ask_connected(struct operation *operation, struct bytes info)
{
    const struct model *model = operation->options.model;
    struct move_replicas *replicas = &operation->move->replicas;
    struct listed_replicas listed;
    listed_replicas_match(model, &operation->plan.nodes[operation->move->target].id, info, &listed);
    bool must_stand = step_replicas_may_be_elected(operation), any = false, may_run = false;
    for (unsigned i = 0; i < listed.count; i++)
        must_stand |= listed.members[i].may_be_connected &&
                      step_replicas_may_stand(model, listed.members[i].node);
    uint64_t unreachable = 0;
    for (unsigned i = 0; i < listed.count; i++) {
        const struct model_node *node = listed.members[i].node;
        may_run |= node->contact != MODEL_PORT_CLOSED;
        if (!listed.members[i].may_be_connected ||
            (must_stand && !step_replicas_may_stand(model, node)))
            continue;
        step_replicas_ask_one(operation, i, &node->address);
        if (replicas->nodes[i].unreachable)
            unreachable |= UINT64_C(1) << i;
        any = true;
    }
    replicas->are_absent = !must_stand && !any && may_run;
    if (!must_stand && !any)
        return step_replicas_awaits_outsider(operation->move, &listed);
    return !listed_replicas_confirm(&listed, unreachable, replicas->offset);
}

/* The operation's file gets the first offset that includes all arrivals, for `slotctl resume`. */
static void step_replicas_read_offset(struct operation *operation, struct bytes info)
{
    struct move_replicas *replicas = &operation->move->replicas;
    int64_t offset = reply_field_number(info, "master_repl_offset", 0);
    struct bytes replid = { "", 0 };
    reply_field(info, "master_replid", &replid);
    text_print(replicas->current_replid, sizeof replicas->current_replid, "%.*s",
        BYTES_SHOWN(replid, NODE_ID_LEN));
    if (replicas->offset < 0)
        replicas->offset = offset;
    bool is_first = replicas->replid[0] == '\0' && step_replicas_may_miss_keys(operation);
    if ((replicas->asking <= replicas->recorded && !is_first) ||
        step_replicas_count(operation) == 0 || replid.len != NODE_ID_LEN)
        return;
    text_print(replicas->replid, sizeof replicas->replid, "%.*s", NODE_ID_LEN, replid.data);
    replicas->recorded = replicas->asking;
    replicas->recorded_offset = offset;
    step_replicas_record(operation, false);
}

/* A target that doesn't answer, or is no longer a primary, is left to the commands that follow. If
 * there are none, step_move_replicas_finish fails the step. */
static void step_replicas_on_target(
    struct operation *operation, int node, redisReply *reply, const char *error, void *context)
{
    struct move_replicas *replicas = &operation->move->replicas;
    struct bytes info = { NULL, 0 }, value;
    bool is_primary = error == NULL && reply_text(reply, &info) &&
                      !reply_field(info, "master_link_status", &value);
    if (is_primary && replicas->asked != 0)
        step_replicas_read_offset(operation, info);
    replicas->asking = 0;
    if (replicas->asked == 0) { /* a replica was faster */
        step_replicas_ask_if_needed(operation);
        step_replicas_go_on(operation);
    } else if (is_primary ? step_replicas_ask_connected(operation, info)
                          : step_request_is_busy(error)) {
        step_replicas_look_again(operation);
    } else {
        step_replicas_end_query(operation, is_primary || reply_is_error(reply));
    }
}

static void step_replicas_ask(struct operation *operation)
{
    struct move_replicas *replicas = &operation->move->replicas;
    if (replicas->asking != 0)
        return;
    replicas->asking = replicas->arrived;
    if (replicas->asked == 0) {
        replicas->asked = replicas->arrived;
        replicas->since = client_now();
        replicas->look_ms = LOOK_MS;
    }
    step_ask_words(operation, operation->move->target, step_replicas_on_target, NULL, "INFO",
        "replication", NULL);
}

void step_move_replicas_begin(struct operation *operation)
{
    struct move_replicas *replicas = &operation->move->replicas;
    replicas->timer =
        evtimer_new(client_base(operation->client), step_replicas_on_timer, operation);
    replicas->arrived = replicas->recorded = 1; /* what the target has already */
    replicas->offset = -1;
    step_replicas_ask(operation);
}

void step_move_replicas_note(struct operation *operation)
{
    operation->move->replicas.arrived++;
    step_replicas_ask_if_needed(operation);
}

void step_move_replicas_note_possible(struct operation *operation)
{
    if (step_replicas_may_miss_keys(operation))
        step_move_replicas_note(operation);
}

bool step_move_replicas_have_all(struct operation *operation)
{
    step_replicas_ask_if_needed(operation);
    return operation->move->replicas.asking == 0 && step_replicas_have(operation->move, 0);
}

void step_move_replicas_finish(struct operation *operation)
{
    struct step_move *move = operation->move;
    const struct move_replicas *replicas = &move->replicas;
    const char *target = step_node_name(operation, move->target);
    bool has_lost_target =
        replicas->confirmed < replicas->safe || (move->failing && move->failed_at == move->target &&
                                                    replicas->confirmed < replicas->arrived);
    bool is_lagging = replicas->asked != 0 && client_now() - replicas->since >= TELL_MS;
    bool is_unaffected =
        replicas->recorded <= 1 && (replicas->arrived <= 1 || step_replicas_count(operation) == 0);
    /* If the move is failing, a failure of the target may not have shown yet. */
    if (is_unaffected || step_replicas_are_in_sync(operation) ||
        (!has_lost_target && !is_lagging && !move->failing && !replicas->are_absent))
        step_replicas_remove_record(operation);
    else if (replicas->recorded == replicas->arrived)
        step_replicas_record(operation, true);
    if (is_unaffected || (!has_lost_target && !is_lagging))
        return;
    step_log(operation,
        "warning: no replica of %s has confirmed the most recently moved keys. If that node has "
        "failed or been replaced, they may be lost: copy its files, and run slotctl check before "
        "you start it again",
        target);
    if (step_move_is_ending(operation))
        return;
    text_print(move->failure, sizeof move->failure,
        "%s became unreachable or was demoted before a replica had confirmed all moved keys",
        target);
    move->failed_at = move->target;
    move->failing = true;
}

/* --- replicas that would lose the arriving keys --- */

/* Repeats the checks of the plan, because a replica may have joined since. target: in the model. */
static bool step_replicas_can_keep_keys(
    const struct operation *operation, int target, struct error *why)
{
    const struct model *model = operation->options.model;
    int source = model_find_id(model, &operation->plan.nodes[operation->move->source].id);
    if (operation->move->method.commands == MIGRATION_NONE &&
        !open_slots_check_replicas(model, target, why))
        return false;
    return source == MODEL_NOBODY || (plan_risks_check_databases(model, target, source, why) &&
                                         plan_risks_check_payloads(model, target, source, why));
}

void step_move_replicas_check(struct operation *operation)
{
    struct step_move *move = operation->move;
    int target = step_replicas_find_target(operation);
    struct error why;
    if (step_move_is_ending(operation) || step_current(operation)->resumed ||
        step_current(operation)->left_behind || slot_set_is_empty(&move->left) ||
        target == MODEL_NOBODY || step_replicas_can_keep_keys(operation, target, &why))
        return;
    text_print(move->failure, sizeof move->failure, "%s", why.text);
    move->failed_at = move->target;
    move->failing = true;
}

bool step_move_replicas_missed(const struct moving_slot *slot)
{
    const struct model *model = slot->operation->options.model;
    int target = step_replicas_find_target(slot->operation);
    int replica = open_slots_unaware_replica(model, slot->number);
    return replica != MODEL_NOBODY && model->slots[slot->number].importing_at == target &&
           model_node_deletes_strays(model->nodes[target]) &&
           model->nodes[replica]->figures.link_up &&
           model->nodes[replica]->view_at > slot->announced_at &&
           client_now() - model->nodes[target]->view_at < VIEW_MS;
}
