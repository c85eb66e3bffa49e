/* Keeps a node from giving slots away while it receives others. In Redis and Valkey that loses
 * keys: the node takes a new epoch for each slot that it receives, and with it claims all its
 * slots, including one that has just left, until it is told so. That slot's new owner accepts the
 * claim, and deletes the keys. No order of the commands prevents it.
 *
 * So a step waits while another program moves slots to its source, or from its target. Another
 * slotctl is seen by the names of its connections (step_move_others.c). Each sets its names before
 * it checks, so at least one of any two sees the other. That one clears its names and retries after
 * a random delay. Other programs are seen by the slots that they have open. They make no such
 * check. So the check is repeated when the target is importing the first slot: then other tools
 * refuse to begin, or are seen, and the slot can still be closed. It is repeated again when the
 * source is migrating that slot, and from then on before a slot is opened or gets its new owner, if
 * the last one is older than FRESH_MS, the source has a new epoch, or the target gives up a slot. A
 * tool that moves one slot after the other has none open in between; then its last command shows
 * it. A tool that had passed its own check earlier, and waited at a prompt, can still cause the
 * loss of the slots that are being closed.
 *
 * A name is lost with its connection, and ignored if this process is suspended for long, so another
 * slotctl can begin unseen. Then the names are set again, and the check is repeated before any slot
 * gets its new owner. If both moves have open slots by then, both stop, and the one with the lower
 * token continues after PRIORITY_MS.
 *
 * Redis runs one atomic migration per node, and refuses or cancels a second. So such a step waits
 * for any other slotctl that moves slots of its nodes. Moves to a target that evicts keys also take
 * turns (step_move_room.c).
 *
 * The same loss follows if the target takes a slot without outranking the source. So a step begins
 * only when their epochs differ, and the target has heard of the source's, or of a higher one.
 *
 * An open slot whose move was interrupted is no reason to wait. A target that hangs ends the move:
 * it may be running a MIGRATE of another program. */
#include "common/text.h"
#include "console/client/client.h"
#include "console/client/node.h"
#include "console/client/reply.h"
#include "console/model/changes.h"
#include "console/model/format.h"
#include "console/model/model.h"
#include "console/model/permission.h"
#include "console/model/view.h"
#include "console/operation/operation_file.h"
#include "console/operation/step_move.h"
#include "console/operation/step_move_others.h"
#include <event2/event.h>
#include <event2/util.h>
#include <stdio.h>

enum {
    FRESH_MS = 250,      /* how long the result of a check is valid */
    LOOK_AGAIN_MS = 500, /* while slots are open, or after an incomplete check */
    PRIORITY_MS = 2000,  /* for the other move to notice that it has to wait */
    RETRIES = 10,        /* of incomplete checks */
    REST_MS = 200,       /* at least; and at most this much more: */
    REST_MORE_MS = 1000,
    TELL_MS = 1500,           /* when the user is told of the wait */
    LIMIT_MS = 60000,         /* of a query to the source, which may run a MIGRATE first */
    WAIT_MAX_MS = 3600 * 1000 /* for another move that is running */
};

enum crossing_end { CROSSING_SOURCE, CROSSING_TARGET };

static void step_crossing_look(struct operation *operation);

void step_crossing_free(struct move_crossing *crossing)
{
    if (crossing->timer != NULL)
        event_free(crossing->timer);
}

/* --- the result of a check --- */

static void step_crossing_on_timer(evutil_socket_t fd, short what, void *context)
{
    struct operation *operation = context;
    struct move_crossing *crossing = &operation->move->crossing;
    if (operation->report.outcome != OPERATION_RUNNING)
        return;
    if (crossing->resting || !crossing->entered)
        step_move_look_for_others(operation);
    else
        step_crossing_look(operation);
}

static void step_crossing_later(struct operation *operation, int ms)
{
    struct move_crossing *crossing = &operation->move->crossing;
    struct timeval wait = { ms / 1000, ms % 1000 * 1000 };
    if (crossing->timer == NULL)
        crossing->timer =
            evtimer_new(client_base(operation->client), step_crossing_on_timer, operation);
    event_add(crossing->timer, &wait);
}

static void step_crossing_rest(struct operation *operation)
{
    uint16_t random;
    evutil_secure_rng_get_bytes(&random, sizeof random);
    operation->move->crossing.resting = true;
    operation->move->crossing.has_priority = false;
    step_move_hide_name(operation);
    step_crossing_later(operation, REST_MS + random % REST_MORE_MS);
}

/* Resumes the waiting slots. */
static void step_crossing_go_on(struct operation *operation)
{
    struct step_move *move = operation->move;
    for (size_t i = 0; i < MOVE_SLOTS; i++) {
        void (*next)(struct moving_slot *) = move->slots[i].on_clear;
        move->slots[i].on_clear = NULL;
        if (next != NULL)
            next(&move->slots[i]);
    }
}

static void step_crossing_enter(struct operation *operation)
{
    operation_file_moves_keys(step_file(operation->whole));
    step_count_begin(operation);
    step_move_replicas_begin(operation);
}

static void step_crossing_is_clear(struct operation *operation)
{
    struct move_crossing *crossing = &operation->move->crossing;
    bool first = !crossing->entered, any_open = operation->move->busy > 0;
    crossing->entered = true;
    crossing->resting = crossing->told = crossing->needs_full_check = false;
    crossing->since = crossing->changed_at = 0;
    if (crossing->timer != NULL)
        event_del(crossing->timer);
    if (any_open) {
        crossing->clear_at = crossing->asked_at;
        for (size_t i = 0; i < MOVE_SLOTS; i++)
            crossing->begun |= operation->move->slots[i].busy && operation->move->slots[i].opened;
        step_crossing_go_on(operation);
    }
    if (first)
        step_room_check(operation, step_crossing_enter);
    else if (operation->report.outcome == OPERATION_RUNNING)
        step_move_begin(operation);
}

/* Fails the waiting slots, or the step if there are none. */
static void step_crossing_fail(struct operation *operation, int node, const char *text)
{
    struct step_move *move = operation->move;
    struct moving_slot *first = NULL;
    move->crossing.resting = false;
    for (size_t i = 0; i < MOVE_SLOTS; i++) {
        struct moving_slot *slot = &move->slots[i];
        if (slot->on_clear == NULL)
            continue;
        slot->on_clear = NULL;
        if (first == NULL)
            first = slot;
        step_move_slot_failed(slot, node, "the move", text);
        if (operation->report.outcome != OPERATION_RUNNING)
            return;
    }
    if (first == NULL) {
        snprintf(move->failure, sizeof move->failure, "%s", text);
        move->failed_at = node;
        move->failing = true;
        step_move_begin(operation);
    }
}

static void step_crossing_give_up(struct operation *operation)
{
    char text[400];
    snprintf(text, sizeof text,
        "%s. Wait until that move finishes; slotctl fix closes slots that were left open",
        operation->move->crossing.found);
    step_crossing_fail(operation, operation->move->source, text);
}

static void step_crossing_on_target_closed(
    struct operation *operation, int node, redisReply *reply, const char *error, void *context)
{
    step_move_slot_withdraw(context);
    step_crossing_rest(operation);
}

/* Closes the first slot at the target. False: the source may already be sending clients there. */
static bool step_crossing_close_slot(struct operation *operation)
{
    struct step_move *move = operation->move;
    for (size_t i = 0; i < MOVE_SLOTS; i++) {
        struct moving_slot *slot = &move->slots[i];
        if (slot->on_clear == NULL || slot->opened || move->crossing.begun)
            continue;
        struct bytes argv[] = { BYTES("CLUSTER"), BYTES("SETSLOT"), bytes_of(slot->text),
            BYTES("STABLE") };
        slot->on_clear = NULL;
        step_move_slot_ask(slot, move->target, step_crossing_on_target_closed, argv, 4);
        return true;
    }
    return false;
}

static void step_crossing_is_found(struct operation *operation)
{
    struct move_crossing *crossing = &operation->move->crossing;
    if (crossing->since == 0)
        crossing->since = client_now();
    int64_t waited = client_now() - crossing->since;
    if (crossing->changed_at == 0 || crossing->seen != crossing->last)
        crossing->changed_at = client_now();
    crossing->last = crossing->seen;
    if (client_now() - crossing->changed_at >= operation->options.wait_ms)
        crossing->stale = crossing->seen;
    if (!crossing->sure && crossing->seen == crossing->stale) {
        step_crossing_is_clear(operation);
        return;
    }
    if (crossing->must_yield || !crossing->sure)
        crossing->yielded_at = client_now();
    crossing->has_priority =
        waited >= PRIORITY_MS && client_now() - crossing->yielded_at >= PRIORITY_MS;
    if (waited >= TELL_MS && !crossing->told) {
        crossing->told = true;
        step_log(operation, "waiting: %s", crossing->found);
    }
    if (operation->move->busy == 0 && step_move_is_ending(operation)) {
        crossing->resting = false;
        step_move_begin(operation);
    } else if (waited >=
               (step_move_is_ending(operation) ? operation->options.wait_ms : WAIT_MAX_MS)) {
        step_crossing_give_up(operation);
    } else if (operation->move->busy == 0) {
        step_crossing_rest(operation);
    } else if (!step_crossing_close_slot(operation)) {
        step_crossing_later(operation, LOOK_AGAIN_MS);
    }
}

static void step_crossing_retry(struct operation *operation)
{
    struct move_crossing *crossing = &operation->move->crossing;
    char text[300];
    snprintf(text, sizeof text, "slotctl can't check %.40s for other moves: %s",
        step_node_name(operation, crossing->error_at), crossing->error);
    if (crossing->incomplete++ == 0)
        crossing->incomplete_since = crossing->asked_at;
    /* Each check can take many seconds. Only open slots are worth all retries. */
    bool is_pointless = operation->move->busy == 0 &&
                        (operation->cancelling || client_now() - crossing->incomplete_since >=
                                                      operation->options.wait_ms);
    if (crossing->incomplete > RETRIES || is_pointless) {
        step_crossing_fail(operation, crossing->error_at, text);
        return;
    }
    if (crossing->incomplete == 2)
        step_log(operation, "%s; retrying", text);
    step_crossing_later(operation, LOOK_AGAIN_MS);
}

static void step_crossing_fail_diverted(struct operation *operation)
{
    char text[300];
    snprintf(text, sizeof text,
        "another program has begun to move slot %d from %.40s to a third node, which may have some "
        "of its keys. Wait until that move finishes, or run slotctl fix slots-open",
        operation->move->crossing.diverted, step_node_name(operation, operation->move->source));
    step_crossing_fail(operation, operation->move->source, text);
}

static void step_crossing_fail_replaced(struct operation *operation)
{
    char text[200];
    int node = operation->move->crossing.replica;
    snprintf(text, sizeof text, "%.60s has become a replica since the move was planned",
        step_node_name(operation, node));
    step_crossing_fail(operation, node, text);
}

static bool step_crossing_awaits_epoch(const struct operation *operation)
{
    const struct move_crossing *crossing = &operation->move->crossing;
    const struct model_node *target = step_node_in_model(operation, operation->move->target);
    uint64_t source = crossing->epochs[CROSSING_SOURCE];
    return !crossing->entered && !step_current(operation)->left_behind && target != NULL &&
           !model_node_is_slotd(target) && source != 0 && crossing->highest_epoch != 0 &&
           (source > crossing->highest_epoch || source == crossing->epochs[CROSSING_TARGET]);
}

static void step_crossing_answered(struct operation *operation)
{
    struct move_crossing *crossing = &operation->move->crossing;
    if (--crossing->unanswered > 0)
        return;
    bool is_outdated =
        step_move_has_lost_name(operation) || crossing->needs_full_check != crossing->is_full_check;
    if (crossing->is_port_closed) /* otherwise the check would be repeated forever */
        step_move_give_up_name(operation);
    else if (is_outdated && crossing->error[0] == '\0') {
        crossing->error_at = operation->move->source;
        snprintf(crossing->error, sizeof crossing->error, "its connections keep being closed");
    }
    if (crossing->error[0] == '\0')
        crossing->incomplete = 0;
    if (crossing->found[0] == '\0' && step_crossing_awaits_epoch(operation)) {
        text_print(crossing->found, sizeof crossing->found,
            "%s and %s haven't settled their config epochs yet, so moved keys could be deleted",
            step_node_name(operation, operation->move->source),
            step_node_name(operation, operation->move->target));
        crossing->seen++; /* the wait is as long as for a slot that stays open */
    }
    if (crossing->found[0] != '\0')
        step_crossing_is_found(operation);
    else if (crossing->diverted >= 0)
        step_crossing_fail_diverted(operation);
    else if (crossing->replica >= 0 && !crossing->entered)
        step_crossing_fail_replaced(operation);
    else if (crossing->target_changes)
        step_crossing_fail(operation, operation->move->target,
            "another slotctl is changing the target, and may restart it: try again when that has "
            "ended");
    else if (crossing->target_hangs)
        step_crossing_fail(operation, operation->move->target, "the target doesn't answer");
    else if (crossing->error[0] != '\0')
        step_crossing_retry(operation);
    else
        step_crossing_is_clear(operation);
}

/* --- a check --- */

static enum crossing_end step_crossing_end_of(const struct operation *operation, int node)
{
    return node == operation->move->source ? CROSSING_SOURCE : CROSSING_TARGET;
}

/* The target has as much time as for the other commands of the move. */
static int64_t step_crossing_limit(const struct operation *operation, int node)
{
    return node == operation->move->source ? LIMIT_MS : step_move_request_ms(operation);
}

/* A node that refuses connections runs no MIGRATE, and fails the next command of the move. */
static void step_crossing_note_error(
    struct operation *operation, int node, const redisReply *reply, const char *error)
{
    struct move_crossing *crossing = &operation->move->crossing;
    if (error == NULL || permission_is_denial(reply))
        return;
    if (reply == NULL && node == operation->move->target &&
        client_now() - crossing->asked_at >= step_crossing_limit(operation, node)) {
        crossing->target_hangs = true;
    } else if (step_request_is_port_closed(reply, error)) {
        crossing->is_port_closed = true;
    } else {
        crossing->error_at = node;
        text_print(crossing->error, sizeof crossing->error, "%s",
            reply == NULL ? client_reason(error) : error);
    }
}

static void step_crossing_write_found(
    struct operation *operation, int node, const char *sign, struct bytes who)
{
    bool source = step_crossing_end_of(operation, node) == CROSSING_SOURCE;
    snprintf(operation->move->crossing.found, sizeof operation->move->crossing.found,
        "another program is moving slots %s %s (%s %.*s), and a node that exports slots while it "
        "imports others can lose keys",
        source ? "to" : "from", step_node_name(operation, node), sign, BYTES_SHOWN(who, 100));
}

/* redis-cli sends CLUSTER SETSLOT to all primaries, so only an open slot shows what it moves. */
static void step_crossing_write_tool(
    struct operation *operation, int node, const struct other *tool)
{
    struct move_crossing *crossing = &operation->move->crossing;
    if (crossing->open[step_crossing_end_of(operation, node)])
        step_crossing_write_found(operation, node, "connected from", tool->address);
    else
        snprintf(crossing->found, sizeof crossing->found,
            "another program is moving slots (it is connected to %s from %.*s). A node that "
            "exports "
            "slots while it imports others can lose keys",
            step_node_name(operation, node), BYTES_SHOWN(tool->address, 100));
}

/* Whether a program that isn't slotctl is at work. Between two commands it may move many keys.
 * Meanwhile the receiving node gets commands from the sending one. */
static bool step_crossing_is_tool(const struct other *other, enum crossing_end end, bool open)
{
    enum { SOON_S = 1, OPEN_S = 5 };
    return step_others_moves(other, open ? OPEN_S : SOON_S) ||
           (end == CROSSING_SOURCE && other->idle >= 0 && other->idle <= SOON_S &&
               bytes_is(other->command, "restore-asking"));
}

/* Whether the plan moves the slot. If so, no other program does. */
static bool step_crossing_is_planned(const struct plan *plan, unsigned slot)
{
    for (size_t i = 0; i < plan->step_count; i++)
        if (plan->steps[i].slots != NULL && slot_set_has(plan->steps[i].slots, slot))
            return true;
    return false;
}

static void step_crossing_on_other_primary(
    struct operation *operation, int node, redisReply *reply, const char *error, void *context)
{
    struct step_move *move = operation->move;
    struct bytes text;
    struct model_view view;
    struct error wrong;
    if (error == NULL && reply_text(reply, &text) && model_view_parse(text, &view, &wrong)) {
        for (size_t i = 0; i < view.move_count; i++) {
            if (!view.moves[i].importing ||
                !node_id_equal(&view.moves[i].peer, &operation->plan.nodes[move->target].id) ||
                step_crossing_is_planned(&operation->plan, view.moves[i].slot))
                continue;
            move->crossing.seen += (view.moves[i].slot + 1) * SLOT_COUNT;
            step_crossing_write_found(operation, move->target, "a slot is", BYTES("open"));
        }
        model_view_free(&view);
    }
    step_crossing_answered(operation);
}

/* Without the names of connections, a move from the target shows at first only at the node that
 * imports its slot. If both moves went on to open their sources, neither could close its slot. */
static void step_crossing_ask_other_primaries(struct operation *operation)
{
    static const struct bytes nodes[] = { { "CLUSTER", 7 }, { "NODES", 5 } };
    struct step_move *move = operation->move;
    for (int i = 0; i < (int)operation->plan.node_count; i++) {
        if (i == move->source || i == move->target || !operation->plan.nodes[i].primary)
            continue;
        move->crossing.unanswered++;
        step_ask(operation, i, 1, step_move_request_ms(operation), step_crossing_on_other_primary,
            NULL, nodes, 2);
    }
}

/* Whether it is another slotctl that moves slots to the source, or from the target. */
static bool step_crossing_crosses(const struct other *other, enum crossing_end end)
{
    struct slot_set slots;
    return end == CROSSING_SOURCE ? step_others_receives(other) : step_others_gives(other, &slots);
}

static void step_crossing_on_clients(
    struct operation *operation, int node, redisReply *reply, const char *error, void *context)
{
    struct move_crossing *crossing = &operation->move->crossing;
    enum crossing_end end = step_crossing_end_of(operation, node);
    struct bytes list;
    struct other other;
    step_crossing_note_error(operation, node, reply, error);
    bool is_nameless = !client_gives_names(operation->client);
    if (error != NULL || !reply_text(reply, &list))
        list = (struct bytes){};
    if (list.len == 0 || is_nameless) {
        /* The user may not see the list, or can't tell the connections of slotctl from others. */
        if (crossing->open[end])
            step_crossing_write_found(operation, node, "a slot is", BYTES("open"));
        else if (end == CROSSING_TARGET && !crossing->begun && reply != NULL)
            step_crossing_ask_other_primaries(operation);
    }
    /* A primary without slots doesn't fail over before `rolling` restarts it. */
    if (end == CROSSING_TARGET && !crossing->entered &&
        operation->plan.nodes[node].slots_before == 0)
        crossing->target_changes =
            !changes_check_others(list, &operation->plan.nodes[node].announced, NULL);
    bool has_rival = false; /* its commands look like those of another tool */
    for (struct bytes rest = list; step_others_next(&rest, &other);)
        has_rival |= step_crossing_crosses(&other, end);
    while (step_others_next(&list, &other)) {
        bool crosses = step_crossing_crosses(&other, end);
        bool yields =
            crosses && crossing->begun && operation->move->busy > 0 && step_others_yields(&other);
        if (yields && crossing->has_priority)
            continue;
        if (crosses)
            step_crossing_write_found(operation, node, "connection name", other.name);
        else if (operation->move->method.commands == MIGRATION_REDIS &&
                 step_others_is_foreign_move(&other) && !has_rival)
            snprintf(crossing->found, sizeof crossing->found,
                "another slotctl is moving slots of %s (connection name %.*s), and Redis runs one "
                "atomic migration at a time",
                step_node_name(operation, node), BYTES_SHOWN(other.name, 100));
        else if (end == CROSSING_TARGET && step_others_resets(&other))
            snprintf(crossing->found, sizeof crossing->found, "another slotctl is removing %s",
                step_node_name(operation, node));
        else if (step_others_hands_over(&other) && !crossing->begun)
            snprintf(crossing->found, sizeof crossing->found,
                "another slotctl is running a failover of %s", step_node_name(operation, node));
        else if (!crossing->entered && end == CROSSING_TARGET && step_others_receives(&other) &&
                 step_others_is_foreign_move(&other) && step_room_is_limited(operation))
            snprintf(crossing->found, sizeof crossing->found,
                "another slotctl is moving slots to %s (connection name %.*s), which evicts keys "
                "if the two moves together exceed its maxmemory",
                step_node_name(operation, node), BYTES_SHOWN(other.name, 100));
        else if (crossing->found[0] == '\0' && !has_rival && !is_nameless &&
                 step_crossing_is_tool(&other, end, crossing->open[end]))
            step_crossing_write_tool(operation, node, &other);
        else
            continue;
        crossing->sure = true;
        crossing->must_yield |= !yields;
    }
    step_crossing_answered(operation);
}

/* The number of tasks doesn't show their direction. */
static void step_crossing_on_task_count(
    struct operation *operation, int node, redisReply *reply, const char *error, void *context)
{
    struct move_crossing *crossing = &operation->move->crossing;
    struct bytes info;
    step_crossing_note_error(operation, node, reply, error);
    if (error == NULL && reply_text(reply, &info) &&
        reply_field_number(info, "cluster_slot_migration_active_tasks", 0) > 0) {
        snprintf(crossing->found, sizeof crossing->found,
            "%s is running an atomic migration, and a node that exports slots while it imports "
            "others can lose keys",
            step_node_name(operation, node));
        crossing->sure = crossing->must_yield = true;
    }
    step_crossing_answered(operation);
}

static void step_crossing_on_jobs(
    struct operation *operation, int node, redisReply *reply, const char *error, void *context)
{
    struct move_crossing *crossing = &operation->move->crossing;
    bool is_target = step_crossing_end_of(operation, node) == CROSSING_TARGET;
    struct migration_job job;
    if (permission_is_denial(reply)) {
        step_ask_words(operation, node, step_crossing_on_task_count, NULL, "CLUSTER", "INFO", NULL);
        return;
    }
    step_crossing_note_error(operation, node, reply, error);
    for (size_t i = 0; error == NULL && i < reply->elements; i++) {
        migration_job_read(reply->element[i], &job);
        if (!job.runs || job.is_export != is_target)
            continue;
        step_crossing_write_found(operation, node, "CLUSTER MIGRATION task", job.name);
        crossing->sure = crossing->must_yield = true;
    }
    step_crossing_answered(operation);
}

/* An atomic migration needs no client, and opens no slot. Only Redis lets one cross a move. */
static void step_crossing_ask_jobs(struct operation *operation, int node)
{
    const struct model_node *known = step_node_in_model(operation, node);
    const struct bytes *argv;
    if (known == NULL || migration_job_commands(&known->figures) != MIGRATION_REDIS)
        return;
    size_t argc = migration_job_list_command(MIGRATION_REDIS, &argv);
    operation->move->crossing.unanswered++;
    step_ask_on(operation, node, STEP_NAMED_CONNECTION, STEP_TRIES,
        step_crossing_limit(operation, node), step_crossing_on_jobs, NULL, argv, argc);
}

/* Marks the open slots that the source is moving, or has moved, to a third node. The target would
 * still take them, and that node would then delete their keys. Also finds such a slot that hasn't
 * been opened yet: some of its keys would be left on that node. */
static void step_crossing_find_diverted(struct operation *operation, const struct model_view *view)
{
    struct step_move *move = operation->move;
    const struct node_id *target = &operation->plan.nodes[move->target].id;
    struct slot_set diverted = {}, unopened = move->left;
    for (size_t i = 0; i < MOVE_SLOTS; i++)
        if (move->slots[i].busy && !move->slots[i].opened)
            slot_set_add(&unopened, move->slots[i].number);
    for (size_t i = 0; i < view->line_count; i++) {
        const struct model_view_node *node = view->lines[i].node;
        for (size_t r = 0; r < node->range_count; r++)
            if (i != view->self && !node_id_equal(&node->id, target))
                slot_set_add_range(&diverted, node->ranges[r].first, node->ranges[r].last);
    }
    for (size_t i = 0; i < view->move_count; i++) {
        if (view->moves[i].importing || node_id_equal(&view->moves[i].peer, target))
            continue;
        slot_set_add(&diverted, view->moves[i].slot);
        if (slot_set_has(&unopened, view->moves[i].slot) && !step_current(operation)->resumed &&
            !step_move_is_ending(operation))
            move->crossing.diverted = (int)view->moves[i].slot;
    }
    for (size_t i = 0; i < MOVE_SLOTS; i++) {
        struct moving_slot *slot = &move->slots[i];
        if (slot->busy && slot->migrating_at != 0 && slot->migrating_at <= move->crossing.asked_at)
            slot->is_diverted |= !slot->target_owns && slot_set_has(&diverted, slot->number);
    }
}

static void step_crossing_read_epochs(
    struct move_crossing *crossing, enum crossing_end end, const struct model_view *view)
{
    if (model_view_own(view)->flags & NODE_REPLICA) /* it shows the epoch of its primary */
        return;
    crossing->epochs[end] = model_view_own(view)->config_epoch;
    for (size_t i = 0; end == CROSSING_TARGET && i < view->line_count; i++)
        if (view->lines[i].node->config_epoch > crossing->highest_epoch)
            crossing->highest_epoch = view->lines[i].node->config_epoch;
}

static void step_crossing_on_nodes(
    struct operation *operation, int node, redisReply *reply, const char *error, void *context)
{
    static const struct bytes list[] = { { "CLIENT", 6 }, { "LIST", 4 } };
    struct move_crossing *crossing = &operation->move->crossing;
    enum crossing_end end = step_crossing_end_of(operation, node);
    struct bytes text;
    struct model_view view = {};
    struct error wrong;
    step_crossing_note_error(operation, node, reply, error);
    crossing->open[end] = false;
    if (error == NULL && reply_text(reply, &text) && model_view_parse(text, &view, &wrong)) {
        for (size_t i = 0; i < view.move_count; i++) {
            if (view.moves[i].importing != (end == CROSSING_SOURCE) ||
                step_crossing_is_planned(&operation->plan, view.moves[i].slot))
                continue;
            crossing->open[end] = true;
            crossing->seen += (view.moves[i].slot + 1) * (end == CROSSING_SOURCE ? 1 : SLOT_COUNT);
        }
        if (end == CROSSING_SOURCE)
            step_crossing_find_diverted(operation, &view);
        if (model_view_own(&view)->flags & NODE_REPLICA)
            crossing->replica = node;
        step_crossing_read_epochs(crossing, end, &view);
        model_view_free(&view);
    }
    if (!crossing->target_hangs && (crossing->open[end] || !crossing->begun ||
                                       crossing->since != 0 || crossing->is_full_check)) {
        step_crossing_ask_jobs(operation, node);
        step_ask_on(operation, node, STEP_NAMED_CONNECTION, STEP_TRIES,
            step_crossing_limit(operation, node), step_crossing_on_clients, NULL, list, 2);
    } else {
        step_crossing_answered(operation);
    }
}

static void step_crossing_look(struct operation *operation)
{
    static const struct bytes nodes[] = { { "CLUSTER", 7 }, { "NODES", 5 } };
    struct step_move *move = operation->move;
    const int ends[] = { move->source, move->target };
    if (move->crossing.unanswered > 0)
        return;
    step_move_repeat_name(operation);
    move->crossing.unanswered = 2;
    move->crossing.is_full_check = move->crossing.needs_full_check;
    move->crossing.found[0] = move->crossing.error[0] = '\0';
    move->crossing.sure = move->crossing.target_hangs = move->crossing.is_port_closed = false;
    move->crossing.must_yield = false;
    move->crossing.diverted = move->crossing.replica = -1;
    move->crossing.seen = 0;
    move->crossing.epochs[CROSSING_SOURCE] = move->crossing.highest_epoch = 0;
    move->crossing.asked_at = client_now();
    for (size_t i = 0; i < 2; i++)
        step_ask_on(operation, ends[i], STEP_NAMED_CONNECTION, STEP_TRIES,
            step_crossing_limit(operation, ends[i]), step_crossing_on_nodes, NULL, nodes, 2);
}

void step_crossing_begin(struct operation *operation)
{
    step_crossing_look(operation);
}

void step_crossing_repeat(struct operation *operation)
{
    operation->move->crossing.resting = true; /* no batch begins meanwhile */
    step_crossing_look(operation);
}

void step_crossing_invalidate(struct move_crossing *crossing)
{
    crossing->needs_full_check = true;
    crossing->is_full_check = false;
    crossing->clear_at = 0;
}

/* Whether the target has begun to migrate a slot, or has lost one, since its previous view. */
static bool step_crossing_target_gives(
    struct move_crossing *crossing, const struct model_view *view)
{
    struct slot_set kept = model_view_slots(view, &model_view_own(view)->id);
    for (size_t i = 0; i < view->move_count; i++)
        if (!view->moves[i].importing)
            slot_set_remove(&kept, view->moves[i].slot);
    bool gives = !slot_set_is_subset(&crossing->kept, &kept);
    crossing->kept = kept;
    return gives;
}

bool step_crossing_must_repeat(struct operation *operation, const struct model_view *view)
{
    struct move_crossing *crossing = &operation->move->crossing;
    const struct model_view_line *line =
        model_view_find(view, &operation->plan.nodes[operation->move->source].id, 0);
    uint64_t epoch = line != NULL ? line->node->config_epoch : crossing->source_epoch;
    if (step_crossing_target_gives(crossing, view) ||
        (crossing->source_epoch != 0 && epoch > crossing->source_epoch))
        step_crossing_invalidate(crossing);
    crossing->source_epoch = epoch;
    step_move_repeat_name(operation);
    return crossing->needs_full_check;
}

void step_crossing_pass(struct moving_slot *slot, void (*next)(struct moving_slot *slot))
{
    struct move_crossing *crossing = &slot->operation->move->crossing;
    step_move_repeat_name(slot->operation);
    if (crossing->begun && client_now() - crossing->clear_at < FRESH_MS) {
        next(slot);
        return;
    }
    slot->on_clear = next;
    if (crossing->since == 0 || !crossing->begun)
        step_crossing_look(slot->operation);
}
