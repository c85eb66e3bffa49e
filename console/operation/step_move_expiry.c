/* Protects keys that expire at or just below 2^63-1 ms, which some applications use for "never".
 *
 * MIGRATE sends the remaining TTL, and the target adds its own, later time. In Redis and Valkey
 * that sum overflows: the target replies OK and drops the key, or crashes. So such an expiry is
 * first lowered by a day at the source. slotd avoids the overflow at either end of a move. */
#include "console/client/reply.h"
#include "console/model/model.h"
#include "console/model/permission.h"
#include "console/operation/step_move.h"
#include <inttypes.h>
#include <stdio.h>

enum { DAY_MS = 24 * 60 * 60 * 1000 };

static void step_expiry_count_reply(struct moving_slot *slot)
{
    struct move_expiry *expiry = &slot->expiry;
    if (--expiry->waiting == 0)
        expiry->done(slot, expiry->error.text[0] != '\0' ? expiry->error.text : NULL);
}

/* ASK means that the key has expired or been deleted. */
static bool step_expiry_has_failed(const redisReply *reply)
{
    return reply == NULL || (reply_is_error(reply) && !reply_error_is(reply, "ASK"));
}

static void step_expiry_on_lowered(
    struct operation *operation, int node, redisReply *reply, const char *error, void *context)
{
    struct moving_slot *slot = context;
    struct move_count *count = &operation->move->count;
    if (error == NULL) { /* the statistics would take this command for a client's deletion */
        count->record.before[MOVE_SOURCE].removed++;
        move_record_save_header(count->file, &count->record);
    }
    if (step_expiry_has_failed(reply)) {
        error_set(&slot->expiry.error,
            "the target would drop a key whose expiry is close to 2^63-1 ms, and PEXPIREAT could "
            "not lower it: %s",
            error);
    } else if (error == NULL && !operation->move->has_lowered_expiry) {
        operation->move->has_lowered_expiry = true;
        step_log(operation,
            "lowering expiry times close to 2^63-1 ms by up to a day on %s, because %s would drop "
            "these keys",
            step_node_name(operation, node), step_node_name(operation, operation->move->target));
    }
    step_expiry_count_reply(slot);
}

/* With XX and LT, a key stays as it is if a client has just removed or lowered its expiry. */
static void step_expiry_lower(struct moving_slot *slot, struct bytes key)
{
    char time[24];
    snprintf(time, sizeof time, "%" PRId64, INT64_MAX - DAY_MS);
    struct bytes argv[] = { BYTES("PEXPIREAT"), key, bytes_of(time), BYTES("XX"), BYTES("LT") };
    slot->expiry.waiting++;
    step_move_slot_ask_source(slot, step_expiry_on_lowered, argv, 5);
}

/* The answers arrive in the order of the keys. */
static void step_expiry_on_time(
    struct operation *operation, int node, redisReply *reply, const char *error, void *context)
{
    struct moving_slot *slot = context;
    struct bytes key = slot->argv[slot->expiry.next++];
    if (permission_is_denial(reply) && !operation->move->denies_pexpiretime) {
        operation->move->denies_pexpiretime = true;
        step_log(operation,
            "warning: %s refuses PEXPIRETIME. If any keys expire close to 2^63-1 ms, MIGRATE can "
            "lose them",
            step_node_name(operation, node));
    } else if (error == NULL && reply->integer > INT64_MAX - DAY_MS / 2) {
        step_expiry_lower(slot, key);
    } else if (step_expiry_has_failed(reply) && !permission_is_denial(reply)) {
        error_set(&slot->expiry.error, "%s", error);
    }
    step_expiry_count_reply(slot);
}

void step_expiry_protect(
    struct moving_slot *slot, void (*done)(struct moving_slot *slot, const char *error))
{
    const struct step_move *move = slot->operation->move;
    const struct model_node *source = step_node_in_model(slot->operation, move->source),
                            *target = step_node_in_model(slot->operation, move->target);
    if (move->denies_pexpiretime || (target != NULL && model_node_is_slotd(target)) ||
        (source != NULL && (model_node_is_slotd(source) || source->figures.expires == 0))) {
        done(slot, NULL);
        return;
    }
    size_t first = slot->argc - slot->keys;
    slot->expiry = (struct move_expiry){ .next = first, .waiting = slot->keys, .done = done };
    step_move_slot_select(slot, move->source);
    for (size_t i = first; i < slot->argc; i++) {
        struct bytes argv[] = { BYTES("PEXPIRETIME"), slot->argv[i] };
        step_move_slot_ask_source(slot, step_expiry_on_time, argv, 2);
    }
}
