/* Counts the keys that the source has in each slot, and those that the target has at the end. If
 * keys are lost (move_record.c), the operation fails. An atomic move is also checked after each
 * batch with missing keys, because the same cause could lose those of the next batch. A move
 * that ends early leaves the comparison to move_recount.c.
 *
 * A target that evicts may drop keys of any slot, so its evicted_keys is compared even if all keys
 * have arrived. Unless the plan has announced evictions, they make the operation fail, too. A
 * move that has failed or was cancelled reports them as well, if its target still answers. */
#include "common/memory.h"
#include "common/text.h"
#include "console/client/client.h"
#include "console/client/reply.h"
#include "console/model/format.h"
#include "console/model/guard.h"
#include "console/model/model.h"
#include "console/operation/interrupted.h"
#include "console/operation/last_seen.h"
#include "console/operation/move_recount.h"
#include "console/operation/step_move.h"
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>

enum { WINDOW = 64, SOURCE_MS = 60000 /* the source may run a MIGRATE first */ };

void step_count_free(struct move_count *count)
{
    move_record_close(count->file, false);
    count->file = NULL;
}

static int step_count_node(const struct step_move *move, enum move_end end)
{
    return end == MOVE_SOURCE ? move->source : move->target;
}

void step_count_note_progress(struct move_count *count)
{
    int64_t now = client_wall_clock() / 1000;
    if (now != count->record.moved_at) {
        count->record.moved_at = now;
        move_record_save_header(count->file, &count->record);
    }
}

static void step_count_save(struct operation *operation, unsigned slot, uint32_t keys)
{
    struct move_count *count = &operation->move->count;
    if (count->record.keys[slot] == keys)
        return;
    if (!count->has_keys && (count->file = move_record_create(&count->record)) == NULL)
        step_log(operation,
            "warning: slotctl can't write to its state directory, so it can't compare the keys if "
            "this move fails or is interrupted. In that case, copy the data files of %s before you "
            "continue, because they may have the last copy of lost keys",
            count->record.names[MOVE_SOURCE]);
    count->has_keys = true;
    count->record.keys[slot] = keys;
    move_record_save_slot(count->file, &count->record, slot);
    step_count_note_progress(count);
}

/* The answer to COUNTKEYSINSLOT, or to SLOT-STATS: [[slot, ["key-count", keys, ...]]]. Returns -1
 * if it has no number. */
static int64_t step_count_read_keys(const redisReply *reply)
{
    static const size_t path[] = { 0, 1, 1 };
    for (size_t i = 0; i < 3 && reply != NULL && reply->type == REDIS_REPLY_ARRAY; i++)
        reply = path[i] < reply->elements ? reply->element[path[i]] : NULL;
    return reply != NULL && reply->type == REDIS_REPLY_INTEGER ? reply->integer : -1;
}

/* Only SLOT-STATS counts all databases; servers that have several know it. */
static size_t step_count_write_request(struct bytes argv[5], const char *slot, bool all_databases)
{
    struct bytes number = bytes_of(slot);
    argv[0] = BYTES("CLUSTER");
    argv[1] = all_databases ? BYTES("SLOT-STATS") : BYTES("COUNTKEYSINSLOT");
    argv[2] = all_databases ? BYTES("SLOTSRANGE") : number;
    argv[3] = argv[4] = number;
    return all_databases ? 5 : 3;
}

/* The source has at least this many keys in the slot. */
static void step_count_raise(struct moving_slot *slot, int64_t keys)
{
    struct move_count *count = &slot->operation->move->count;
    if (keys < INT32_MAX && keys > count->record.keys[slot->number])
        step_count_save(slot->operation, slot->number, (uint32_t)keys);
}

static void step_count_on_left(
    struct operation *operation, int node, redisReply *reply, const char *error, void *context)
{
    step_count_raise(context, step_count_read_keys(reply));
}

/* The request uses the connection of the slot's MIGRATE, so it is answered first. */
void step_count_listed(struct moving_slot *slot, size_t keys)
{
    struct step_move *move = slot->operation->move;
    const struct model_node *source = step_node_in_model(slot->operation, move->source);
    bool all = source != NULL && model_node_has_databases(source);
    struct bytes argv[5];
    if (slot->keys_moved > 0)
        return;
    step_count_raise(slot, (int64_t)keys);
    if (all || !slot->last_keys)
        step_move_slot_ask(slot, move->source, step_count_on_left, argv,
            step_count_write_request(argv, slot->text, all));
}

void step_count_set(struct operation *operation, unsigned slot, int64_t keys)
{
    step_count_save(operation, slot, (uint32_t)keys);
    operation->move->count.all_databases |= keys > 0;
}

void step_count_expect(struct operation *operation, unsigned slot)
{
    struct step_move *move = operation->move;
    int32_t planned = operation->whole->planned_keys[slot], half = planned - planned / 2;
    if (half <= (int64_t)move->count.record.keys[slot])
        return;
    move->count.record.was_taken = true;
    step_count_save(operation, slot, (uint32_t)half);
    move_record_save_header(move->count.file, &move->count.record);
    move->count.all_databases |= move->method.commands != MIGRATION_NONE;
}

void step_count_arrived(struct move_count *count, unsigned slot, int64_t keys)
{
    move_record_compare(&count->record, slot, keys, &count->shortfall);
    step_count_note_progress(count);
    count->needs_verdict |= keys < count->record.keys[slot];
}

/* --- the verdict --- */

void step_count_fail(struct step_move *move, const char *text)
{
    text_print(move->failure, sizeof move->failure, "%s", text);
    move->failing = move->count.are_lost = true;
    move->failed_at = move->target;
}

bool step_count_save_loss(struct operation *operation, bool is_certain, const char *text)
{
    return last_seen_save_move_loss(operation->options.model,
        &operation->move->count.record.ids[MOVE_SOURCE], is_certain, text);
}

static void step_count_report_evictions(
    struct operation *operation, const int64_t evicted[MOVE_ENDS])
{
    struct move_count *count = &operation->move->count;
    struct format keys;
    struct error text;
    count->evictions_pending &= evicted[MOVE_TARGET] == 0;
    operation->whole->keys_evicted += evicted[MOVE_TARGET];
    for (int end = 0; end < MOVE_ENDS; end++) {
        const char *name = count->record.names[end];
        if (evicted[end] == 0)
            continue;
        format_keys(&keys, evicted[end]);
        if (end == MOVE_SOURCE || count->record.may_evict) {
            step_log(operation, "%s evicted %s during the move", name, keys.text);
            continue;
        }
        error_set(&text,
            "%s reached its maxmemory and evicted %s during the move; evicted keys are lost", name,
            keys.text);
        step_count_fail(operation->move, text.text);
        step_count_save_loss(operation, true, text.text);
    }
}

static void step_count_end(struct operation *operation, const struct move_shortfall *shortfall)
{
    struct move_count *count = &operation->move->count;
    struct error text;
    enum move_verdict verdict = move_record_judge(&count->record, shortfall, &text);
    /* A replica, a new owner or the source may have the keys; the recount looks there. */
    bool is_settled = !count->is_given_up && count->now[MOVE_TARGET].run_id[0] != '\0' &&
                      !shortfall->has_restarted && !shortfall->is_disowned &&
                      !(count->record.was_taken && verdict >= MOVE_MAYBE_LOST);
    /* A failure because of evictions replaces this text in the result. */
    if (verdict == MOVE_EXPLAINED ||
        (verdict != MOVE_COMPLETE && shortfall->evicted[MOVE_TARGET] > 0))
        step_log(operation, "%s", text.text);
    if (verdict >= MOVE_MAYBE_LOST) {
        step_count_fail(operation->move, text.text);
        is_settled = is_settled && step_count_save_loss(operation, verdict == MOVE_LOST, text.text);
    } else if (shortfall->has_restarted && !count->begun) {
        step_count_fail(operation->move, "the move was stopped because its target restarted");
    }
    step_count_report_evictions(operation, shortfall->evicted);
    if (!count->are_lost && ((operation->cancelling && operation->move->replicas.are_absent) ||
                                step_move_empties_source(operation) ||
                                step_move_save_applies(operation, operation->move->target) ||
                                interrupted_find_drained(operation->options.model,
                                    &count->record.ids[MOVE_SOURCE]) != MODEL_NOBODY)) {
        /* The target may still fail before the operation ends. */
        for (unsigned s = 0; is_settled && s < SLOT_COUNT; s++)
            if (slot_set_has(&shortfall->slots, s))
                move_record_save_slot(count->file, &count->record, s);
        move_record_save_status(
            count->file, &count->record, (struct move_status){ .is_compared = is_settled });
        is_settled = false;
    }
    move_record_close(count->file, is_settled);
    count->file = NULL;
    count->done = true;
}

/* While slots are left, only a reason to stop is reported. */
static void step_count_judge(struct operation *operation)
{
    struct move_count *count = &operation->move->count;
    struct move_shortfall shortfall = count->shortfall;
    for (int end = 0; end < MOVE_ENDS; end++)
        move_record_add_stats(&count->record, end, &count->now[end], &shortfall);
    if (count->begun || shortfall.has_restarted ||
        (shortfall.evicted[MOVE_TARGET] > 0 && !count->record.may_evict) ||
        move_record_judge(&count->record, &shortfall, NULL) >= MOVE_MAYBE_LOST)
        step_count_end(operation, &shortfall);
    count->needs_verdict = false;
    step_move_begin(operation);
}

void step_count_check_run_id(struct operation *operation, int node, struct bytes run_id)
{
    struct operation *whole = operation->whole;
    const struct plan_node *planned = &whole->plan.nodes[node];
    if (plan_node_has_restarted(planned, run_id) && plan_moves_keys_of(&whole->plan, node))
        whole->restarted = planned;
}

static void step_count_on_info(
    struct operation *operation, int node, redisReply *reply, const char *error, void *context)
{
    struct move_count *count = &operation->move->count;
    enum move_end end = node == operation->move->source ? MOVE_SOURCE : MOVE_TARGET;
    struct move_stats *stats = context;
    struct bytes info;
    bool is_known = error == NULL && reply_text(reply, &info);
    *stats = is_known ? move_record_parse_stats(info, end == MOVE_SOURCE) : (struct move_stats){};
    step_count_check_run_id(operation, node, bytes_of(stats->run_id));
    if (!count->begun) /* otherwise all slots have moved */
        step_roles_check_run_id(operation, node, bytes_of(stats->run_id));
    const struct model_node *known = step_node_in_model(operation, node);
    if (is_known && count->begun && end == MOVE_TARGET && known != NULL) {
        count->record.target_saves =
            guard_count_begun_saves(known, reply_field_number(info, "rdb_saves", -1),
                reply_field_number(info, "rdb_bgsave_in_progress", 0) > 0);
        /* A snapshot from before an empty last slot has all keys, so it counts as a later one. */
        count->record.target_saves -=
            count->record.target_saves > 0 && step_move_save_is_current(operation);
        move_record_save_header(count->file, &count->record);
    }
    if (is_known && stats == &count->record.before[MOVE_SOURCE])
        step_msetex_begin(operation, info);
    else if (is_known && end == MOVE_SOURCE)
        step_msetex_compare(operation, info);
    if (stats == &count->record.before[end]) {
        count->evictions_pending |= is_known && end == MOVE_TARGET;
        move_record_save_header(count->file, &count->record);
    } else if (--count->waiting == 0) {
        step_count_judge(operation);
    }
}

/* `after`: keys have moved. Then the source matters only if keys are missing, or if it may have
 * evicted some, lost some in a restart, or received MSETEX. */
static void step_count_ask_info(struct operation *operation, bool after)
{
    struct step_move *move = operation->move;
    struct move_stats *stats = after ? move->count.now : move->count.record.before;
    const struct model_node *source = step_node_in_model(operation, move->source);
    bool needs_source = !after || move->count.shortfall.keys > 0 || move->msetex.is_watched ||
                        operation->plan.nodes[move->source].lacks_aof ||
                        (source != NULL && source->figures.memory_max > 0);
    unsigned asked = needs_source ? 2 : 1;
    move->count.waiting = after ? asked : 0;
    for (unsigned end = 0; end < asked; end++)
        step_ask(operation, step_count_node(move, end), STEP_TRIES,
            end == MOVE_SOURCE ? SOURCE_MS : step_move_request_ms(operation), step_count_on_info,
            &stats[end], move_record_stats_command, MOVE_STATS_ARGC);
}

void step_count_begin(struct operation *operation)
{
    struct move_record *record = &operation->move->count.record;
    for (int end = 0; end < MOVE_ENDS; end++) {
        const struct plan_node *node =
            &operation->plan.nodes[step_count_node(operation->move, end)];
        record->ids[end] = node->id;
        text_print(record->names[end], sizeof record->names[end], "%s", node->name);
    }
    const struct model_node *source = step_node_in_model(operation, operation->move->source);
    record->source_epoch = source != NULL ? source->config_epoch : 0;
    record->target_saves = -1;
    record->may_evict = plan_accepts_eviction(&operation->plan, operation->move->target);
    step_count_ask_info(operation, false);
}

bool step_count_must_wait(struct operation *operation)
{
    struct move_count *count = &operation->move->count;
    if (!count->needs_verdict || slot_set_is_empty(&operation->move->left))
        return false;
    if (count->waiting == 0)
        step_count_ask_info(operation, true);
    return true;
}

/* --- evictions during a move that has stopped --- */

static void step_count_on_evictions(
    struct operation *whole, int node, redisReply *reply, const char *error, void *context)
{
    const struct move_count *count = context;
    struct bytes info;
    struct format keys;
    int64_t evicted = error == NULL && reply_text(reply, &info)
                          ? reply_field_number(info, "evicted_keys", 0) -
                                count->record.before[MOVE_TARGET].evicted
                          : 0;
    if (evicted > 0) {
        whole->keys_evicted += evicted;
        step_log(whole, "%s evicted %s during the move", step_node_name(whole, node),
            format_keys(&keys, evicted));
    }
    count->after_evictions(whole);
}

bool step_count_ask_evictions(struct operation *part, void (*next)(struct operation *whole))
{
    static const struct bytes argv[] = { { "INFO", 4 }, { "stats", 5 } };
    struct step_move *move = part->move;
    const struct model_node *target = step_node_in_model(part, move->target);
    if (!move->count.evictions_pending || target == NULL || target->figures.memory_max <= 0 ||
        model_node_is_lost(target))
        return false;
    move->count.evictions_pending = false;
    move->count.after_evictions = next;
    step_ask(part->whole, move->target, 1, part->options.request_ms, step_count_on_evictions,
        &move->count, argv, 2);
    return true;
}

/* --- what the target has --- */

static void step_count_ask(struct operation *operation);

static void step_count_on_keys(
    struct operation *operation, int node, redisReply *reply, const char *error, void *context)
{
    struct move_count *count = &operation->move->count;
    unsigned slot = (unsigned)(uintptr_t)context;
    int64_t keys = step_count_read_keys(reply);
    if (reply != NULL && reply->type == REDIS_REPLY_ARRAY && reply->elements == 0 &&
        !operation->move->failing)
        keys = 0; /* the slot has moved, but the target doesn't own it any more */
    if (keys >= 0)
        move_record_compare(&count->record, slot, keys, &count->shortfall);
    if (keys >= 0 && keys < count->record.keys[slot])
        count->record.keys[slot] = (uint32_t)keys; /* saved only if they aren't lost */
    if (keys < 0 && !count->is_given_up) {
        count->is_given_up = true;
        step_log(operation, "the keys that have arrived on %s could not be counted: %s",
            step_node_name(operation, node), error != NULL ? error : "unexpected reply");
    }
    count->waiting--;
    step_count_ask(operation);
}

static void step_count_on_recounted(void *context, const char *loss, bool is_complete)
{
    struct operation *operation = context;
    struct step_move *move = operation->move;
    move_recount_stop(move->recount);
    move->recount = NULL;
    if (operation->report.outcome != OPERATION_RUNNING)
        return;
    if (loss != NULL)
        step_count_fail(move, loss);
    else if (!is_complete)
        step_count_fail(move,
            "the keys can't be counted, because another program is moving the same slots. Run "
            "slotctl check when it has finished");
    step_count_ask_info(operation, true);
}

/* Counts the keys at their new owners, because another program has moved them from the target. */
static void step_count_elsewhere(struct operation *operation)
{
    struct step_move *move = operation->move;
    struct move_recount_source source = { .id = move->count.record.ids[MOVE_SOURCE],
        .leaving = *step_current(operation)->slots,
        .done = step_count_on_recounted,
        .context = operation };
    if (move->count.shortfall.is_disowned)
        source.disowned = move->count.shortfall.slots;
    move->count.shortfall = (struct move_shortfall){};
    move->count.is_given_up = true;
    move->recount = move_recount_start_source(operation->options.model, &source);
}

/* Deletions by clients don't explain the missing keys of a slot that the target has lost. */
static void step_count_on_view(
    struct operation *operation, int node, redisReply *reply, const char *error, void *context)
{
    struct move_count *count = &operation->move->count;
    struct model_view view;
    struct bytes text;
    struct error wrong;
    bool has_moved_on = false;
    if (error == NULL && reply_text(reply, &text) && model_view_parse(text, &view, &wrong)) {
        struct slot_set owned = model_view_slots(&view, &operation->plan.nodes[node].id);
        bool has_failed_over = (model_view_own(&view)->flags & NODE_REPLICA) != 0;
        count->shortfall.is_disowned =
            !has_failed_over && !slot_set_is_subset(&count->shortfall.slots, &owned);
        for (size_t i = 0; count->shortfall.is_disowned && i < view.line_count; i++) {
            const struct node_id *id = &view.lines[i].node->id;
            struct slot_set moved_on = model_view_slots(&view, id);
            if (!node_id_equal(id, &count->record.ids[MOVE_SOURCE]))
                slot_set_add_all(&owned, &moved_on);
        }
        count->record.is_disowned =
            count->shortfall.is_disowned && !slot_set_is_subset(&count->shortfall.slots, &owned);
        move_record_save_header(count->file, &count->record);
        const struct model_view_line *source =
            model_view_find(&view, &count->record.ids[MOVE_SOURCE], 0);
        /* An emptied source is listed with the epoch of its new primary. */
        count->shortfall.has_new_epoch = source != NULL && !(source->node->flags & NODE_REPLICA) &&
                                         source->node->config_epoch > count->record.source_epoch;
        has_moved_on = count->shortfall.is_disowned;
        for (size_t i = 0; !has_failed_over && i < view.move_count; i++)
            has_moved_on |= slot_set_has(&count->shortfall.slots, view.moves[i].slot);
        model_view_free(&view);
    }
    if (has_moved_on && !count->record.is_disowned && count->file != NULL)
        step_count_elsewhere(operation);
    else
        step_count_ask_info(operation, true);
}

/* Asks for the next slots. */
static void step_count_ask(struct operation *operation)
{
    struct step_move *move = operation->move;
    struct move_count *count = &move->count;
    for (; !count->is_given_up && count->next < SLOT_COUNT && count->waiting < WINDOW;
        count->next++) {
        char number[8];
        if (count->record.keys[count->next] == 0)
            continue;
        snprintf(number, sizeof number, "%u", count->next);
        struct bytes argv[5];
        size_t argc = step_count_write_request(argv, number, move->selects || count->all_databases);
        count->waiting++;
        step_ask_on(operation, move->target, STEP_NAMED_CONNECTION, STEP_TRIES,
            step_move_request_ms(operation), step_count_on_keys, (void *)(uintptr_t)count->next,
            argv, argc);
    }
    if (count->waiting > 0)
        return;
    if (count->shortfall.keys > 0 && !count->is_given_up)
        step_ask_words(operation, move->target, step_count_on_view, NULL, "CLUSTER", "NODES", NULL);
    else
        step_count_ask_info(operation, true);
}

bool step_count_is_done(struct operation *operation)
{
    struct move_count *count = &operation->move->count;
    if ((!count->has_keys && !operation->move->msetex.is_watched) || count->done)
        return true;
    if (!count->begun) {
        count->begun = true;
        count->shortfall = (struct move_shortfall){};
        step_count_ask(operation);
    }
    return false;
}
