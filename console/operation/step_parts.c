/* Runs the moves of a plan, several at a time. Each move is a part: an operation of its own, with
 * its own connections and timer, that runs one step and adds its figures to those of the whole.
 *
 * Consecutive moves form a group if no node both gives and receives slots in them, so no node does
 * both at a time (step_move_crossing.c). Within a group, moves begin as soon as both their nodes
 * are free. So no node has more to do than if the moves ran one at a time.
 *
 * When a part fails, the others are cancelled. The operation ends when they all have. */
#include "common/memory.h"
#include "common/text.h"
#include "console/model/finding.h"
#include "console/model/format.h"
#include "console/model/model.h"
#include "console/model/open_slots.h"
#include "console/operation/step_move.h"
#include <stdlib.h>

enum { PARTS_MAX = 8 }; /* each may have a connection to every primary */

enum part_state { PART_WAITING, PART_RUNNING, PART_ENDED };

/* A group: the steps from operation->step up to `end`. */
struct step_parts {
    size_t end;
    enum part_state *states; /* owned; by step of the plan */
    /* Owned: those that run, and those that have failed or were cancelled. Oldest first. */
    struct operation *list[PARTS_MAX];
    size_t count, running;
    const struct operation *failed; /* the one whose failure is reported; NULL: none */
};

static void step_parts_free_part(struct operation *part)
{
    step_free(part);
    free(part);
}

void step_parts_free(struct step_parts *parts)
{
    if (parts == NULL)
        return;
    for (size_t i = 0; i < parts->count; i++)
        step_parts_free_part(parts->list[i]);
    free(parts->states);
    free(parts);
}

size_t step_parts_list(const struct operation *operation, struct operation *const **list)
{
    *list = operation->parts != NULL ? operation->parts->list : NULL;
    return operation->parts != NULL ? operation->parts->count : 0;
}

/* --- the report --- */

/* Describes the slots that were open before the operation, and that it has not reached. */
static struct finding_text step_parts_describe_unreached(
    const struct operation *operation, const char *otherwise)
{
    struct finding_text text;
    struct slot_set open = {};
    for (size_t i = operation->step; i < operation->plan.step_count; i++) {
        const struct plan_step *step = &operation->plan.steps[i];
        if (!step->resumed && !step->left_behind)
            continue;
        bool has_begun = i == operation->step && operation->parts->count > 0; /* it runs alone */
        const struct slot_set *left =
            has_begun ? &operation->parts->list[0]->move->left : step->slots;
        for (unsigned s = 0; s < SLOT_COUNT; s++)
            if (slot_set_has(left, s) && open_slots_has(operation->options.model, s))
                slot_set_add(&open, s);
    }
    if (slot_set_is_empty(&open))
        text_print(text.text, sizeof text.text, "%s", otherwise);
    else
        text_print(text.text, sizeof text.text, "; %s %s still open", format_slots(&open).text,
            format_slots_are(&open));
    return text;
}

static void step_parts_write_state(struct operation *operation)
{
    const struct step_parts *parts = operation->parts;
    struct buffer open = {}, half = {};
    for (size_t i = 0; i < parts->count; i++) {
        const struct step_move *move = parts->list[i]->move;
        const char *source = step_node_name(operation, move->source);
        const char *target = step_node_name(operation, move->target);
        char moved[40] = "keys may have moved";
        if (move->open_keys > 0 || !move->has_uncounted)
            snprintf(moved, sizeof moved, "%s%u key%s moved",
                move->has_uncounted ? "at least " : "", move->open_keys,
                move->open_keys == 1 ? "" : "s");
        if (!slot_set_is_empty(&move->open))
            buffer_printf(&open, "; %s %s open: %s migrating, %s importing, %s",
                format_slots(&move->open).text, format_slots_are(&move->open), source, target,
                moved);
        if (!slot_set_is_empty(&move->half_rolled_back))
            buffer_printf(&half, "; %s %s not moved, but %s may still be in the importing state",
                format_slots(&move->half_rolled_back).text,
                slot_set_count(&move->half_rolled_back) == 1 ? "was" : "were", target);
    }
    buffer_terminate(&open);
    buffer_terminate(&half);
    text_print(operation->report.state, sizeof operation->report.state,
        "%u of %u slots were moved%s%s%s", operation->slots_done, operation->slots_total, open.data,
        step_parts_describe_unreached(operation, open.len + half.len > 0 ? "" : "; no slot is open")
            .text,
        half.data);
    buffer_free(&open);
    buffer_free(&half);
}

/* The end of the report's text; empty unless a node may have lost keys in a restart. Nodes that
 * aren't moving slots right now are known only from the model. */
static struct finding_text step_parts_describe_restart(struct operation *operation)
{
    struct finding_text text = { "" };
    for (int i = 0; i < (int)operation->plan.node_count; i++) {
        const struct model_node *node = step_node_in_model(operation, i);
        if (node != NULL && !node->replica)
            step_count_check_run_id(operation, i, bytes_of(node->run_id));
    }
    if (operation->restarted != NULL)
        text_print(text.text, sizeof text.text,
            "; %s has restarted%s, so it may have lost keys in any of its slots",
            operation->restarted->name,
            operation->restarted->lacks_aof ? " and has no append-only file" : "");
    return text;
}

static void step_parts_advise_check(struct operation *operation, int entry)
{
    text_print(operation->report.resume, sizeof operation->report.resume, "%s check",
        step_command_line(operation, entry).text);
}

/* Once all slots have moved, there is nothing to resume. */
static void step_parts_advise_next(struct operation *operation, int entry)
{
    if (operation->slots_done == operation->slots_total)
        step_parts_advise_check(operation, entry);
    else
        step_write_resume(operation, entry);
}

/* All moves of the group have succeeded. */
static void step_parts_end_restarted(struct operation *operation, const char *restart)
{
    step_parts_advise_next(operation, step_current(operation)->node);
    step_end(operation, OPERATION_FAILED, "%u of %u slots were moved%s", operation->slots_done,
        operation->slots_total, restart);
}

static void step_parts_end_failed(struct operation *operation, const struct operation *part)
{
    const struct step_move *move = part->move;
    int entry = move->failing && move->failed_at != move->target ? move->target : move->source;
    if (move->failing || operation->parts->count > 1)
        step_parts_write_state(operation);
    if ((move->count.are_lost || move->save.has_ended) &&
        operation->slots_done == operation->slots_total)
        step_parts_advise_check(operation, entry); /* nothing is left to resume */
    else
        step_write_resume(operation, entry);
    step_end(operation, OPERATION_FAILED, "%s%s", part->report.text,
        move->roles.restarted && !move->count.are_lost
            ? ""
            : step_parts_describe_restart(operation).text);
}

static void step_parts_end_cancelled(struct operation *operation, const char *restart)
{
    const struct step_parts *parts = operation->parts;
    struct slot_set finished = {}, rolled_back = {};
    char finished_text[160] = "", back_text[160] = "";
    for (size_t i = 0; i < parts->count; i++) {
        slot_set_add_all(&finished, &parts->list[i]->move->finished);
        slot_set_add_all(&rolled_back, &parts->list[i]->move->rolled_back);
    }
    bool any_finished = !slot_set_is_empty(&finished), any_back = !slot_set_is_empty(&rolled_back);
    if (any_finished)
        text_print(
            finished_text, sizeof finished_text, "; finished %s", format_slots(&finished).text);
    if (any_back)
        text_print(back_text, sizeof back_text, "%s rolled back %s", any_finished ? "," : ";",
            format_slots(&rolled_back).text);
    step_parts_advise_next(
        operation, step_current(parts->count > 0 ? parts->list[0] : operation)->node);
    step_end(operation, OPERATION_CANCELLED, "cancelled after %u of %u slots%s%s%s%s",
        operation->slots_done, operation->slots_total, finished_text, back_text,
        step_parts_describe_unreached(
            operation, any_finished || any_back ? "" : "; no slot is open")
            .text,
        restart);
}

/* --- which moves run together --- */

/* A move that finishes or repairs what an earlier run has left runs alone. */
static bool step_parts_is_plain(const struct plan *plan, size_t index)
{
    const struct plan_step *step = &plan->steps[index];
    return plan->kind != PLAN_REPAIR && step->kind == PLAN_MOVE && !step->resumed &&
           !step->left_behind;
}

/* Whether the move can join those from `first` on, and run before, with or after any of them. Not
 * if a node would both give and receive slots: it may need the room first, or become a replica with
 * its last slot. */
static bool step_parts_can_join(const struct plan *plan, size_t first, size_t index)
{
    const struct plan_step *step = &plan->steps[index];
    if (!step_parts_is_plain(plan, first) || !step_parts_is_plain(plan, index))
        return false;
    for (const struct plan_step *other = &plan->steps[first]; other < step; other++)
        if (other->node == step->peer || other->peer == step->node ||
            slot_set_overlaps(other->slots, step->slots))
            return false;
    return true;
}

static bool step_parts_has_free_nodes(const struct step_parts *parts, const struct plan_step *step)
{
    for (size_t i = 0; i < parts->count; i++) {
        const struct plan_step *other = step_current(parts->list[i]);
        if (other->node == step->node || other->peer == step->peer)
            return false;
    }
    return true;
}

/* --- beginning and ending parts --- */

static void step_parts_on_event(void *context, const struct operation_event *event);

static void step_parts_begin_part(struct operation *operation, size_t index)
{
    struct step_parts *parts = operation->parts;
    struct operation *part = memory_alloc(sizeof *part);
    *part = (struct operation){ .whole = operation,
        .client = operation->client,
        .plan = operation->plan,
        .options = operation->options,
        .on_event = step_parts_on_event,
        .context = part,
        .started = operation->started,
        .step = index,
        .step_started = client_now() };
    step_init(part);
    parts->list[parts->count++] = part;
    parts->states[index] = PART_RUNNING;
    parts->running++;
    if (index != operation->step) /* else step_begin has done that */
        step_announce(part);
    step_move(part);
}

static bool step_parts_are_last(const struct operation *operation)
{
    for (size_t i = operation->parts->end; i < operation->plan.step_count; i++)
        if (operation->plan.steps[i].kind == PLAN_MOVE)
            return false;
    return true;
}

/* Begins all moves that can begin, or continues when there are no more. */
static void step_parts_continue(struct operation *operation)
{
    struct step_parts *parts = operation->parts;
    bool is_ending = operation->cancelling || parts->failed != NULL, any_waits = false;
    for (size_t i = operation->step; i < parts->end; i++) {
        if (parts->states[i] != PART_WAITING)
            continue;
        if (!is_ending && parts->count < PARTS_MAX &&
            step_parts_has_free_nodes(parts, &operation->plan.steps[i]))
            step_parts_begin_part(operation, i);
        else
            any_waits = true;
    }
    if (parts->running > 0)
        return;
    for (size_t i = 0; i < parts->count; i++)
        if (step_count_ask_evictions(parts->list[i], step_parts_continue))
            return;
    if ((is_ending || step_parts_are_last(operation)) &&
        step_followers_wait(operation, is_ending, step_parts_continue))
        return;
    struct finding_text restart = step_parts_describe_restart(operation);
    struct error error;
    if (parts->failed != NULL) {
        step_parts_end_failed(operation, parts->failed);
    } else if (any_waits || parts->count > 0) {
        step_parts_end_cancelled(operation, restart.text);
    } else if (restart.text[0] != '\0') {
        step_parts_end_restarted(operation, restart.text);
    } else if (step_parts_are_last(operation) && !step_followers_check(operation, &error)) {
        step_end(operation, OPERATION_FAILED, "all slots have moved, but %s. See slotctl check",
            error.text);
    } else {
        operation->step = parts->end - 1;
        operation->parts = NULL;
        step_parts_free(parts);
        step_done(operation);
    }
}

/* Of several failures, a loss of keys or else the first one is reported. All are logged. */
static void step_parts_note_failure(struct operation *operation, const struct operation *part)
{
    struct step_parts *parts = operation->parts;
    if (parts->running > 0 || parts->failed != NULL)
        step_log(operation, "%s%s", part->report.text,
            parts->running > 0 ? "; stopping the other moves" : "");
    if (parts->failed == NULL || part->move->count.are_lost)
        parts->failed = part;
    for (size_t i = 0; i < parts->count; i++)
        parts->list[i]->cancelling = true;
    operation_pause(operation, false); /* the other moves have to end, too */
}

static void step_parts_remove(struct step_parts *parts, struct operation *part)
{
    size_t kept = 0;
    for (size_t i = 0; i < parts->count; i++)
        if (parts->list[i] != part)
            parts->list[kept++] = parts->list[i];
    parts->count = kept;
    step_parts_free_part(part);
}

static void step_parts_on_event(void *context, const struct operation_event *event)
{
    struct operation *part = context, *operation = part->whole;
    struct step_parts *parts = operation->parts;
    if (event->kind != OPERATION_DONE) {
        operation->on_event(operation->context, event);
        return;
    }
    if (parts->states[part->step] == PART_ENDED)
        return;
    parts->states[part->step] = PART_ENDED;
    parts->running--;
    if (part->report.outcome == OPERATION_SUCCEEDED)
        step_parts_remove(parts, part);
    else if (part->report.outcome == OPERATION_FAILED)
        step_parts_note_failure(operation, part);
    step_parts_continue(operation);
}

void step_parts(struct operation *operation)
{
    const struct plan *plan = &operation->plan;
    struct step_parts *parts = operation->parts = memory_alloc_zeroed(1, sizeof *parts);
    parts->states = memory_alloc_zeroed(plan->step_count, sizeof *parts->states);
    parts->end = operation->step + 1;
    while (parts->end < plan->step_count &&
           step_parts_can_join(plan, operation->step, parts->end) &&
           !step_guard_is_risky_move(operation, parts->end))
        parts->end++;
    step_close(operation); /* connections of earlier steps look like another console's */
    step_followers_watch(operation);
    step_parts_continue(operation);
}
