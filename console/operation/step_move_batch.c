/* How many keys one MIGRATE moves. Redis and Valkey answer no other node while it runs, so a long
 * one causes a failover, which leaves its keys on both nodes.
 *
 * The average size of the slot's keys decides how many are listed. That average may be far too low
 * for a batch, so the listed keys are then measured, and those that don't fit wait for the next
 * one. */
#include "console/client/client.h"
#include "console/client/reply.h"
#include "console/model/model.h"
#include "console/operation/step_move.h"

enum {
    BATCH_BYTES = 8 << 20,
    SMALL_SOURCE_BYTES = 4 * BATCH_BYTES, /* up to this much data, no key is measured */
};

int64_t step_batch_estimate(const struct operation *operation, unsigned slot)
{
    const struct model *model = operation->options.model;
    if (model->slot_keys[slot] > 0 && model->slot_bytes[slot] > 0)
        return model->slot_bytes[slot] / model->slot_keys[slot];
    const struct model_node *source = step_node_in_model(operation, operation->move->source);
    return source != NULL && source->figures.keys > 0 && source->figures.dataset > 0
               ? source->figures.dataset / source->figures.keys
               : 0;
}

unsigned step_batch_count_keys(const struct moving_slot *slot)
{
    const struct operation *operation = slot->operation;
    int64_t wanted = operation->options.migrate_keys,
            bytes = step_batch_estimate(operation, slot->number);
    int64_t rate = client_options(operation->client)->move_rate;
    if (bytes > BATCH_BYTES / wanted)
        wanted = bytes < BATCH_BYTES ? BATCH_BYTES / bytes : 1;
    if (rate > 0 && rate < wanted)
        wanted = rate;
    return wanted < MOVE_KEYS_MAX ? (unsigned)wanted : MOVE_KEYS_MAX;
}

/* Only a source that never reports sizes gets the estimate. After a temporary failure, the key may
 * have any size. */
static int64_t step_batch_read_size(const struct moving_slot *slot, const redisReply *reply)
{
    if (reply == NULL)
        return BATCH_BYTES;
    if (reply->type == REDIS_REPLY_INTEGER && reply->integer >= 0)
        return reply->integer;
    if (reply->type == REDIS_REPLY_NIL || reply_error_is(reply, "ASK"))
        return 0;
    return reply_error_is(reply, "NOPERM") || reply_error_is(reply, "ERR")
               ? step_batch_estimate(slot->operation, slot->number)
               : BATCH_BYTES;
}

/* The answers arrive in the order of the keys. */
static void step_batch_on_size(
    struct operation *operation, int node, redisReply *reply, const char *error, void *context)
{
    struct moving_slot *slot = context;
    struct move_batch *batch = &slot->batch;
    int64_t bytes = step_batch_read_size(slot, reply);
    if (batch->fitting == batch->measured && (batch->fitting == 0 || bytes <= batch->room)) {
        batch->room -= bytes;
        batch->fitting++;
    }
    if (++batch->measured < slot->keys)
        return;
    slot->last_keys &= batch->fitting == slot->keys;
    slot->argc -= slot->keys - batch->fitting;
    slot->keys = batch->fitting;
    batch->done(slot);
}

void step_batch_limit(struct moving_slot *slot, void (*done)(struct moving_slot *slot))
{
    const struct model_node *source =
        step_node_in_model(slot->operation, slot->operation->move->source);
    if (slot->keys == 1 || source == NULL || model_node_is_slotd(source) ||
        (source->figures.dataset > 0 && source->figures.dataset <= SMALL_SOURCE_BYTES)) {
        done(slot);
        return;
    }
    slot->batch = (struct move_batch){ .room = BATCH_BYTES, .done = done };
    for (size_t i = slot->argc - slot->keys; i < slot->argc; i++) {
        struct bytes argv[] = { BYTES("MEMORY"), BYTES("USAGE"), slot->argv[i], BYTES("SAMPLES"),
            BYTES("1000") };
        step_move_slot_ask_source(slot, step_batch_on_size, argv, 5);
    }
}
