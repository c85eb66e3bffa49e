/* Moves slots from one node to another. Up to MOVE_SLOTS move at the same time, because each spends
 * most of its time waiting for answers. But only one MIGRATE runs at a time: a node may not serve
 * its clients meanwhile. Where the nodes can, step_move_atomic.c moves the slots instead.
 *
 * When the operation is cancelled or a slot fails, no new slot is begun. Slots that are moving are
 * finished, or rolled back if the source isn't migrating them yet. Then the step ends, so its
 * report is final. The exception is a conflict among keys that a node has in the slots of another:
 * a restart can delete such keys, so those of the other slots move before the step fails. */
#include "console/operation/step_move.h"
#include "common/memory.h"
#include "common/text.h"
#include "console/client/client.h"
#include "console/client/node.h"
#include "console/client/reply.h"
#include "console/model/model.h"
#include "console/operation/members.h"
#include "console/operation/move_recount.h"
#include <event2/event.h>
#include <math.h>
#include <stdio.h>
#include <stdlib.h>

enum { PAUSE_MS = 15000 }; /* the pause continues, but the source is told again what moves */
enum {
    RATE_CREDIT_MS = 1000, /* the most idle time that a move may make up for */
    RATE_LOOK_MS = 100,    /* how often a throttled move checks for a cancellation */
};
enum { GOSSIP_MS = 500 };

void step_move_free(struct step_move *move)
{
    for (size_t i = 0; move != NULL && i < MOVE_SLOTS; i++) {
        free(move->slots[i].argv);
        buffer_free(&move->slots[i].conflict);
        buffer_free(&move->slots[i].value);
        buffer_free(&move->slots[i].keyspace);
        if (move->slots[i].timer != NULL)
            event_free(move->slots[i].timer);
    }
    if (move != NULL) {
        for (size_t i = 0; i <= PLAN_REPLICAS_MAX; i++)
            client_node_free(move->members[i]);
        step_move_replicas_free(&move->replicas);
        step_crossing_free(&move->crossing);
        move_recount_stop(move->recount);
        step_count_free(&move->count);
        free(move->silent);
    }
    free(move);
}

bool step_move_is_ending(const struct operation *operation)
{
    return operation->cancelling || operation->move->failing;
}

bool step_move_empties_source(const struct operation *operation)
{
    const struct step_move *move = operation->move;
    struct slot_set later = plan_leaving_slots(&operation->plan, move->source);
    slot_set_subtract(&later, &operation->whole->moved);
    return (operation->plan.nodes[move->source].slots_after == 0 || move->is_joint_drain) &&
           slot_set_is_subset(&later, step_current(operation)->slots);
}

static void step_move_finish(struct operation *operation)
{
    step_move_log_conflicts(operation);
    step_move_replicas_finish(operation);
    step_count_free(&operation->move->count);
    if (!step_move_is_ending(operation))
        members_mark_importing(&operation->plan.nodes[operation->move->target].id, false);
    step_end(operation,
        operation->move->failing ? OPERATION_FAILED
        : operation->cancelling  ? OPERATION_CANCELLED
                                 : OPERATION_SUCCEEDED,
        "%s", operation->move->failure);
}

/* --- beginning and ending slots --- */

static void step_move_begin_slot(
    struct operation *operation, struct moving_slot *slot, unsigned number)
{
    free(slot->argv);
    buffer_free(&slot->conflict);
    buffer_free(&slot->value);
    buffer_free(&slot->keyspace);
    *slot = (struct moving_slot){
        .operation = operation, .busy = true, .number = number, .timer = slot->timer
    };
    snprintf(slot->text, sizeof slot->text, "%u", number);
    slot_set_remove(&operation->move->left, number);
    operation->move->busy++;
    step_database_begin_slot(slot);
}

static void step_move_update_lowest(struct operation *operation)
{
    operation->slot = -1;
    for (size_t i = 0; i < MOVE_SLOTS; i++) {
        const struct moving_slot *slot = &operation->move->slots[i];
        if (slot->busy && (operation->slot < 0 || (int)slot->number < operation->slot))
            operation->slot = (int)slot->number;
    }
}

static void step_move_resume(struct operation *operation);

/* How many ms the rate limit makes the move wait, for the keys that all moves have sent so far.
 * A move that has nothing left to send leaves that wait to the next one. */
static double step_move_rate_debt(struct operation *operation)
{
    int64_t rate = client_options(operation->client)->move_rate;
    bool has_sent_all = operation->move->busy == 0 && slot_set_is_empty(&operation->move->left);
    if (rate == 0 || has_sent_all || step_move_is_ending(operation))
        return 0;
    double now = (double)client_now();
    struct operation *whole = operation->whole;
    whole->rate_at = fmax(whole->rate_at, now - RATE_CREDIT_MS) +
                     (double)(whole->keys_done - whole->rate_keys) * 1000 / (double)rate;
    whole->rate_keys = whole->keys_done;
    return whole->rate_at - now;
}

/* Whether a pause or the rate limit holds the move up. If so, step_move_resume is called later. */
static bool step_move_must_wait(struct operation *operation)
{
    if (operation->whole->paused_at != 0) {
        step_later(operation, PAUSE_MS, step_move_resume); /* operation_pause calls it earlier */
        return true;
    }
    int64_t ms = (int64_t)fmin(step_move_rate_debt(operation), RATE_LOOK_MS);
    if (ms > 0)
        step_later(operation, ms, step_move_resume);
    return ms > 0;
}

static bool step_move_may_begin(const struct operation *operation)
{
    const struct step_move *move = operation->move;
    return !step_move_is_ending(operation) && step_move_replicas_keep_up(move) &&
           (move->crossing.begun || move->busy == 0);
}

void step_move_begin(struct operation *operation)
{
    struct step_move *move = operation->move;
    unsigned number = 0, last;
    if (move->crossing.resting || move->atomic.busy || move->last.is_pending ||
        move->save.is_pending)
        return;
    step_move_repeat_name(operation);
    move->failing |= move->has_conflict && move->busy == 0 && slot_set_is_empty(&move->left);
    bool is_over = step_move_is_ending(operation) && move->busy == 0; /* even during a pause */
    if (!is_over && (step_count_must_wait(operation) || step_move_must_wait(operation)))
        return;
    step_move_replicas_check(operation);
    if (step_move_may_begin(operation) && step_move_save_before_last(operation))
        return;
    if (step_move_may_begin(operation) && step_atomic_has_slots(operation)) {
        if (move->crossing.needs_full_check)
            step_crossing_repeat(operation);
        else if (step_move_replicas_have_all(operation))
            step_atomic_begin_batch(operation);
        return;
    }
    for (size_t i = 0; i < MOVE_SLOTS && step_move_may_begin(operation); i++) {
        if (move->slots[i].busy || !slot_set_next_range(&move->left, &number, &last))
            continue;
        if (slot_set_count(&move->left) == 1 &&
            (move->busy > 0 || !step_last_may_leave(operation, NULL)))
            break;
        step_move_begin_slot(operation, &move->slots[i], number);
    }
    step_move_update_lowest(operation);
    bool all_begun = slot_set_is_empty(&move->left);
    if (move->busy == 0 &&
        (step_move_is_ending(operation) ||
            (all_begun && step_move_replicas_have_all(operation) && step_count_is_done(operation) &&
                !step_move_save_after_last(operation))))
        step_move_finish(operation);
}

static void step_move_resume(struct operation *operation)
{
    struct step_move *move = operation->move;
    for (size_t i = 0; i < MOVE_SLOTS; i++) {
        void (*next)(struct moving_slot *) = move->slots[i].on_resume;
        move->slots[i].on_resume = NULL;
        if (next != NULL)
            next(&move->slots[i]);
    }
    step_move_begin(operation);
}

bool step_move_wait_if_paused(struct moving_slot *slot, void (*next)(struct moving_slot *slot))
{
    if (!step_move_must_wait(slot->operation))
        return false;
    slot->on_resume = next;
    return true;
}

static void step_move_end_slot(struct moving_slot *slot)
{
    struct operation *operation = slot->operation;
    slot->busy = false;
    operation->move->busy--;
    step_progress(operation);
    step_move_slot_send(operation); /* others may have waited for the target, and end, too */
    if (operation->report.outcome == OPERATION_RUNNING)
        step_move_begin(operation);
}

void step_move_slot_withdraw(struct moving_slot *slot)
{
    slot_set_add(&slot->operation->move->left, slot->number);
    slot->busy = false;
    slot->operation->move->busy--;
}

void step_move_slot_done(struct moving_slot *slot)
{
    struct operation *operation = slot->operation;
    slot_set_add(&operation->whole->moved, slot->number);
    step_count_slot(operation);
    step_count_note_progress(&operation->move->count);
    if (slot->target_owns && !step_current(operation)->resumed &&
        !step_current(operation)->left_behind) {
        operation->whole->slots_skipped++;
        step_count_expect(operation, slot->number);
    }
    if (step_move_is_ending(operation))
        slot_set_add(&operation->move->finished, slot->number);
    step_move_end_slot(slot);
}

void step_move_slot_roll_back(struct moving_slot *slot, bool target_knows)
{
    struct step_move *move = slot->operation->move;
    slot_set_add(target_knows ? &move->rolled_back : &move->half_rolled_back, slot->number);
    step_move_end_slot(slot);
}

bool step_move_is_cluster_down(const char *error)
{
    return strstr(error, "CLUSTERDOWN") != NULL;
}

const char step_move_in_migration[] =
    "it is part of a running atomic slot migration. Wait until it finishes. If slotctl status "
    "shows none, the node still lists a failed one: run CLUSTER MIGRATION CANCEL ALL there";

/* Puts errors in the user's terms: refusals of SETSLOT, and OOM. */
static const char *step_move_explain(const char *error)
{
    if (error == NULL)
        return "unexpected reply";
    if (strstr(error, "Slot export in progress") || strstr(error, "Slot import in progress") ||
        strstr(error, "in an active atomic slot migration"))
        return step_move_in_migration;
    if (strstr(error, "I don't know about node"))
        return "it doesn't know the other node, perhaps because of CLUSTER FORGET. Run slotctl fix "
               "before you continue";
    if (strstr(error, "OOM command not allowed"))
        return "OOM: the target has reached its maxmemory. Unless its policy is noeviction, it may "
               "already have evicted keys: see its evicted_keys";
    if (strstr(error, "invalid bulk length"))
        return "a value in this slot is larger than the target's proto-max-bulk-len. Raise that "
               "limit and client-query-buffer-limit before you continue";
    if (strstr(error, "timeout writing to target"))
        return "IOERR error or timeout writing to the target. If the target is running, a value in "
               "this slot may be larger than its proto-max-bulk-len or client-query-buffer-limit";
    return error;
}

void step_move_slot_failed(
    struct moving_slot *slot, int node, const char *command, const char *error)
{
    struct operation *operation = slot->operation;
    struct step_move *move = operation->move;
    bool is_conflict = slot->unresolved > 0 && slot->closed && step_current(operation)->left_behind;
    if (!move->failing && !(is_conflict && move->has_conflict)) {
        text_print(move->failure, sizeof move->failure, "slot %u: %s failed on %s: %s",
            slot->number, command, step_node_name(operation, node), step_move_explain(error));
        if (move->busy > 1 && !is_conflict)
            step_log(operation, "%s; waiting for the other slots that are moving", move->failure);
        /* With these errors the source answers, and the target may not. */
        bool is_target =
            error != NULL && (strncmp(error, "IOERR", 5) == 0 || step_move_is_cluster_down(error));
        move->failed_at = is_target ? move->target : node;
    }
    move->has_conflict |= is_conflict;
    move->failing |= !is_conflict;
    if (!slot->closed)
        slot_set_add(slot->opened ? &move->open : &move->half_rolled_back, slot->number);
    move->open_keys += slot->keys_moved;
    move->has_uncounted |= slot->has_uncounted || step_current(operation)->resumed;
    step_move_end_slot(slot);
}

/* --- the step --- */

static void step_move_on_timer(evutil_socket_t fd, short what, void *context)
{
    struct moving_slot *slot = context;
    if (slot->operation->report.outcome == OPERATION_RUNNING)
        slot->next(slot);
}

/* Whether an earlier step has moved some of the same slots, or others to the source. */
static bool step_move_follows_arrival(
    const struct operation *operation, const struct plan_step *step)
{
    for (const struct plan_step *earlier = operation->plan.steps; earlier < step; earlier++)
        if (earlier->kind == PLAN_MOVE &&
            (earlier->node == step->peer || slot_set_overlaps(earlier->slots, step->slots)))
            return true;
    return false;
}

/* If Redis 7.0 gets a slot back while the bus messages about its departure are still in flight, it
 * believes them, and deletes the keys. And two nodes that have received slots at the same time may
 * have the same epoch, so that one is about to take a new one. TCP may hold bus messages back for
 * up to 200 ms. */
static void step_move_wait_for_gossip(struct operation *operation, const char *refusal)
{
    if (refusal != NULL)
        step_end(operation, OPERATION_FAILED, "%s", refusal);
    else if (step_move_follows_arrival(operation, step_current(operation)))
        step_later(operation, GOSSIP_MS, step_move_look_for_others);
    else
        step_move_look_for_others(operation);
}

void step_move(struct operation *operation)
{
    const struct plan_step *step = step_current(operation);
    struct step_move *move = operation->move = memory_alloc_zeroed(1, sizeof *move);
    move->source = step->peer;
    move->target = step->node;
    move->left = *step->slots;
    if (client_options(operation->client)->move_method != CLIENT_MOVE_KEYS)
        move->method = plan_method_choose(&operation->plan, step, operation->options.model, NULL);
    move->silent = memory_alloc_zeroed(operation->plan.node_count, sizeof *move->silent);
    for (size_t i = 0; i < MOVE_SLOTS; i++)
        move->slots[i].timer =
            evtimer_new(client_base(operation->client), step_move_on_timer, &move->slots[i]);
    members_mark_importing(&operation->plan.nodes[move->target].id, true);
    step_libraries_copy(operation, step_move_wait_for_gossip);
}
