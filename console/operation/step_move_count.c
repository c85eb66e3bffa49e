/* Counts the keys that a move has sent, and those that its target has at the end. If there are
 * fewer, they may have expired, or clients have deleted them: then source or target say that keys
 * have expired or were evicted, or that commands have run which delete keys. Otherwise the keys are
 * lost, and the operation doesn't succeed. That happens if the target lost a slot for a moment,
 * which two crossing moves can cause in Redis (step_move_crossing.c).
 *
 * A target that has restarted has lost its statistics, so nothing can explain a difference.
 *
 * Most commands delete at most one key, DEL and UNLINK keys of one slot, and only FLUSHALL and the
 * like more. So a few commands can't account for many missing keys or slots. Nodes count commands
 * for all slots together: on a node where clients delete many keys, a loss can hide behind them.
 *
 * A target that evicts may drop keys of any slot, so its evicted_keys is compared even if all keys
 * have arrived. Unless the plan has announced evictions, they make the operation fail, too. A
 * move that has failed or was cancelled reports them as well, if its target still answers. */
#include "common/memory.h"
#include "common/text.h"
#include "console/client/reply.h"
#include "console/model/format.h"
#include "console/model/model.h"
#include "console/operation/step_move.h"
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>

enum { WINDOW = 64, SOURCE_MS = 60000 /* the source may run a MIGRATE first */ };

/* Parts of the names of commands that can delete a key. The commands that a script runs are counted
 * under their own names. */
static const char *const step_count_deleting[] = { "del", "unlink", "pop", "rem", "move", "rename",
    "flush", "trim", "expire", "getex", "hsetex", "interstore", "unionstore", "diffstore",
    "rangestore", "searchstore", "georadius", "sort", "bitop", "json.forget", "json.merge" };

/* Those that can delete several keys, and in how many slots. */
static const struct {
    const char *name;
    int slots;
} step_count_deleting_many[] = { { "del", 1 }, { "unlink", 1 }, { "cluster|flushslot", 1 },
    { "flushall", SLOT_COUNT }, { "flushdb", SLOT_COUNT }, { "sflush", SLOT_COUNT } };

void step_count_free(struct move_count *count)
{
    free(count->sent);
}

static uint32_t *step_count_slots(struct move_count *count)
{
    if (count->sent == NULL)
        count->sent = memory_alloc_zeroed(SLOT_COUNT, sizeof *count->sent);
    return count->sent;
}

void step_count_sent(struct moving_slot *slot, size_t keys)
{
    step_count_slots(&slot->operation->move->count)[slot->number] += (uint32_t)keys;
}

void step_count_set(struct move_count *count, unsigned slot, int64_t keys)
{
    step_count_slots(count)[slot] = (uint32_t)keys;
    count->all_databases |= keys > 0;
}

/* --- what else can have made keys vanish --- */

static int64_t step_count_field(const char *info, const char *name)
{
    const char *at = strstr(info, name);
    return at != NULL ? strtoll(at + strlen(name), NULL, 10) : 0;
}

static void step_count_add_command(struct move_count *count, struct bytes name, int64_t calls)
{
    for (size_t i = 0; i < sizeof step_count_deleting_many / sizeof *step_count_deleting_many;
         i++) {
        if (bytes_is(name, step_count_deleting_many[i].name)) {
            count->emptied += step_count_deleting_many[i].slots * calls;
            return;
        }
    }
    for (size_t i = 0; i < sizeof step_count_deleting / sizeof *step_count_deleting; i++) {
        if (memmem(name.data, name.len, step_count_deleting[i], strlen(step_count_deleting[i]))) {
            count->vanished += calls;
            return;
        }
    }
}

/* Adds or subtracts the lines like cmdstat_del:calls=3,... */
static void step_count_add_commands(struct move_count *count, const char *info, int sign)
{
    for (const char *at = info; (at = strstr(at, "\ncmdstat_")) != NULL;) {
        const char *name = at + strlen("\ncmdstat_");
        if ((at = strstr(name, ":calls=")) == NULL)
            break;
        step_count_add_command(count, (struct bytes){ name, (size_t)(at - name) },
            sign * strtoll(at + strlen(":calls="), NULL, 10));
    }
}

static void step_count_report_evictions(struct operation *operation)
{
    struct step_move *move = operation->move;
    struct format keys;
    int64_t evicted = move->count.evicted[0];
    if (move->count.is_unknown[0] || evicted <= 0 || move->failing)
        return;
    const char *target = step_node_name(operation, move->target);
    move->count.evictions_pending = false;
    operation->whole->keys_evicted += evicted;
    format_keys(&keys, evicted);
    if (plan_accepts_eviction(&operation->plan)) {
        step_log(operation, "%s evicted %s during the move", target, keys.text);
        return;
    }
    text_print(move->failure, sizeof move->failure,
        "%s reached its maxmemory and evicted %s during the move; evicted keys are lost", target,
        keys.text);
    move->failing = move->count.are_lost = true;
    move->failed_at = move->target;
}

static void step_count_end(struct operation *operation)
{
    struct step_move *move = operation->move;
    struct move_count *count = &move->count;
    struct format keys;
    const char *source = step_node_name(operation, move->source),
               *target = step_node_name(operation, move->target);
    bool is_unknown =
        count->is_unknown[0] || count->is_unknown[1] || count->vanished < 0 || count->emptied < 0;
    bool explained =
        is_unknown || count->vanished >= count->missing ||
        (count->emptied > 0 && count->emptied + count->vanished >= slot_set_count(&count->fewer));
    count->done = true;
    if (count->missing > 0 && count->has_restarted) {
        text_print(move->failure, sizeof move->failure,
            "%s of %s may be lost: %s restarted during the move, and doesn't have all the keys "
            "that %s sent",
            format_keys(&keys, count->missing), format_slots(&count->fewer).text, target, source);
        move->failing = count->are_lost = true;
        move->failed_at = move->target;
    } else if (count->is_disowned) {
        text_print(move->failure, sizeof move->failure,
            "%s of %s may be lost: %s has given up slots that it had just received",
            format_keys(&keys, count->missing), format_slots(&count->fewer).text, target);
        move->failing = count->are_lost = true;
        move->failed_at = move->target;
    } else if (count->missing > 0 && explained) {
        step_log(operation, "%s has %s key%s fewer than %s sent, in %s: %s", target,
            format_count(&keys, count->missing), count->missing == 1 ? "" : "s", source,
            format_slots(&count->fewer).text,
            is_unknown ? "the nodes' statistics are missing or were reset, so the cause is unknown"
            : count->evicted[0] + count->evicted[1] > 0
                ? "keys were evicted during the move, and others may have expired or been deleted"
                : "keys expired or were deleted by clients during the move");
    } else if (count->missing > 0) {
        text_print(move->failure, sizeof move->failure,
            "%s key%s of %s %s lost: %s sent more than %s has, and deletions by clients don't "
            "explain the difference",
            format_count(&keys, count->missing), count->missing == 1 ? "" : "s",
            format_slots(&count->fewer).text, count->missing == 1 ? "is" : "are", source, target);
        move->failing = count->are_lost = true;
        move->failed_at = move->target;
    }
    if (!is_unknown && count->evicted[1] > 0)
        step_log(operation, "%s evicted %s during the move", source,
            format_keys(&keys, count->evicted[1]));
    step_count_report_evictions(operation);
    step_move_begin(operation);
}

void step_count_check_run_id(struct operation *operation, int node, struct bytes run_id)
{
    struct operation *whole = operation->whole;
    const struct plan_node *planned = &whole->plan.nodes[node];
    if (plan_node_has_restarted(planned, run_id) && plan_moves_keys_of(&whole->plan, node))
        whole->restarted = planned;
}

static void step_count_read_run_id(struct operation *operation, int node, struct bytes info)
{
    struct move_count *count = &operation->move->count;
    struct bytes id;
    if (!reply_field(info, "run_id", &id) || id.len != NODE_ID_LEN)
        return;
    step_count_check_run_id(operation, node, id);
    if (!count->begun) /* otherwise all slots have moved */
        step_roles_check_run_id(operation, node, id);
    if (node != operation->move->target)
        return;
    count->has_restarted |= count->run_id[0] != '\0' && !bytes_is(id, count->run_id);
    memcpy(count->run_id, id.data, NODE_ID_LEN);
}

static void step_count_on_info(
    struct operation *operation, int node, redisReply *reply, const char *error, void *context)
{
    struct move_count *count = &operation->move->count;
    int sign = context != NULL ? 1 : -1;
    struct bytes info;
    if (error == NULL && reply_text(reply, &info)) {
        /* A key that expires within a MIGRATE stays at the source, and may be listed again. */
        int times = node == operation->move->source ? 2 : 1;
        int64_t evicted = step_count_field(info.data, "\nevicted_keys:");
        count->evicted[node == operation->move->source] += sign * evicted;
        step_count_read_run_id(operation, node, info);
        if (sign < 0 && node == operation->move->target) {
            count->evicted_before = evicted;
            count->evictions_pending = true;
        }
        count->vanished += sign * (times * step_count_field(info.data, "\nexpired_keys:") +
                                      step_count_field(info.data, "\nexpired_subkeys:") +
                                      step_count_field(info.data, "\nexpired_fields:") + evicted);
        step_count_add_commands(count, info.data, sign);
        int64_t *commands = &count->commands[node == operation->move->source];
        int64_t before = *commands;
        *commands = step_count_field(info.data, "\ntotal_commands_processed:");
        count->is_unknown[node == operation->move->source] |=
            *commands < before; /* CONFIG RESETSTAT, or a restart */
    } else {
        count->is_unknown[node == operation->move->source] = true;
    }
    if (sign > 0 && --count->waiting == 0)
        step_count_end(operation);
}

/* `after`: the move has ended. Then the source matters only if keys are missing, or if it may have
 * evicted some, or lost some in a restart. */
static void step_count_ask_info(struct operation *operation, bool after)
{
    static const struct bytes argv[] = { { "INFO", 4 }, { "server", 6 }, { "stats", 5 },
        { "commandstats", 12 } };
    struct step_move *move = operation->move;
    const int nodes[] = { move->target, move->source };
    const struct model_node *source = step_node_in_model(operation, move->source);
    bool needs_source = !after || move->count.missing > 0 ||
                        operation->plan.nodes[move->source].lacks_aof ||
                        (source != NULL && source->figures.memory_max > 0);
    unsigned asked = needs_source ? 2 : 1;
    move->count.waiting = after ? asked : 0;
    for (size_t i = 0; i < asked; i++)
        step_ask(operation, nodes[i], STEP_TRIES,
            nodes[i] == move->source ? SOURCE_MS : step_move_request_ms(operation),
            step_count_on_info, after ? &move->count : NULL, argv, 4);
}

void step_count_begin(struct operation *operation)
{
    step_count_ask_info(operation, false);
}

/* --- evictions during a move that has stopped --- */

static void step_count_on_evictions(
    struct operation *whole, int node, redisReply *reply, const char *error, void *context)
{
    const struct move_count *count = context;
    struct bytes info;
    struct format keys;
    int64_t evicted = error == NULL && reply_text(reply, &info)
                          ? step_count_field(info.data, "\nevicted_keys:") - count->evicted_before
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

/* The answer to COUNTKEYSINSLOT, or to SLOT-STATS: [[slot, ["key-count", keys, ...]]]. Returns -1
 * if it has no number. */
static int64_t step_count_read_keys(const redisReply *reply)
{
    static const size_t path[] = { 0, 1, 1 };
    for (size_t i = 0; i < 3 && reply != NULL && reply->type == REDIS_REPLY_ARRAY; i++)
        reply = path[i] < reply->elements ? reply->element[path[i]] : NULL;
    return reply != NULL && reply->type == REDIS_REPLY_INTEGER ? reply->integer : -1;
}

static void step_count_on_keys(
    struct operation *operation, int node, redisReply *reply, const char *error, void *context)
{
    struct move_count *count = &operation->move->count;
    unsigned slot = (unsigned)(uintptr_t)context;
    int64_t keys = step_count_read_keys(reply);
    if (reply != NULL && reply->type == REDIS_REPLY_ARRAY && reply->elements == 0 &&
        !operation->move->failing)
        keys = 0; /* the slot has moved, but the target doesn't own it any more */
    if (keys >= 0 && keys < count->sent[slot]) {
        count->missing += count->sent[slot] - keys;
        slot_set_add(&count->fewer, slot);
    }
    if (reply == NULL && !count->is_given_up) {
        count->is_given_up = true;
        step_log(operation, "the keys that have arrived on %s could not be counted: %s",
            step_node_name(operation, node), error);
    }
    count->waiting--;
    step_count_ask(operation);
}

/* Deletions by clients don't explain the missing keys of a slot that the target has lost. */
static void step_count_on_view(
    struct operation *operation, int node, redisReply *reply, const char *error, void *context)
{
    struct move_count *count = &operation->move->count;
    struct model_view view;
    struct bytes text;
    struct error wrong;
    if (error == NULL && reply_text(reply, &text) && model_view_parse(text, &view, &wrong)) {
        struct slot_set owned = model_view_slots(&view, &operation->plan.nodes[node].id);
        bool has_failed_over = (model_view_own(&view)->flags & NODE_REPLICA) != 0;
        count->is_disowned = !has_failed_over && !slot_set_is_subset(&count->fewer, &owned);
        model_view_free(&view);
    }
    step_count_ask_info(operation, true);
}

/* Asks for the next slots. Only SLOT-STATS counts all databases; servers that have several know
 * it. */
static void step_count_ask(struct operation *operation)
{
    struct step_move *move = operation->move;
    struct move_count *count = &move->count;
    for (; !count->is_given_up && count->next < SLOT_COUNT && count->waiting < WINDOW;
         count->next++) {
        char number[8];
        if (count->sent[count->next] == 0)
            continue;
        snprintf(number, sizeof number, "%u", count->next);
        struct bytes argv[] = { BYTES("CLUSTER"), BYTES("COUNTKEYSINSLOT"), bytes_of(number) };
        struct bytes stats[] = { BYTES("CLUSTER"), BYTES("SLOT-STATS"), BYTES("SLOTSRANGE"),
            argv[2], argv[2] };
        bool all = move->selects || count->all_databases;
        count->waiting++;
        count->any_sent = true;
        step_ask_on(operation, move->target, STEP_NAMED_CONNECTION, STEP_TRIES,
            step_move_request_ms(operation), step_count_on_keys, (void *)(uintptr_t)count->next,
            all ? stats : argv, all ? 5 : 3);
    }
    if (count->waiting > 0)
        return;
    if (count->missing > 0 && !count->is_given_up)
        step_ask_words(operation, move->target, step_count_on_view, NULL, "CLUSTER", "NODES", NULL);
    else if (count->any_sent && !count->is_given_up)
        step_count_ask_info(operation, true);
    else
        step_count_end(operation);
}

bool step_count_is_done(struct operation *operation)
{
    struct move_count *count = &operation->move->count;
    if (count->sent == NULL || count->done)
        return true;
    if (!count->begun) {
        count->begun = true;
        step_count_ask(operation);
    }
    return false;
}
