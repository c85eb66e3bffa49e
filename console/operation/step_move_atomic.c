/* Moves slots atomically: with CLUSTER MIGRATESLOTS at the source, or between Redis nodes with
 * CLUSTER MIGRATION at the target. No slot is ever open: a job moves all its slots or none. The
 * slots move in batches, one job at a time, so that there is progress to show, and a place to
 * pause.
 *
 * Valkey and Redis can lose data with these commands where MIGRATE doesn't, so step_move_checks.c
 * looks at each batch first. They also take slots that their replicas don't have yet, so their
 * batches are limited to a number of keys.
 *
 * When a job is over, the target says which slots it owns. That also covers a job that an earlier
 * run has left behind, and a source that has failed. If the nodes can't begin a job at all, the
 * step continues with MIGRATE. */
#include "common/memory.h"
#include "common/number.h"
#include "common/text.h"
#include "console/client/reply.h"
#include "console/model/format.h"
#include "console/model/model.h"
#include "console/operation/step_move.h"
#include <stdio.h>
#include <stdlib.h>
#include <sys/param.h>

enum {
    BATCH_FIRST = 64, /* slots */
    /* The next batch is twice or half as large. Waiting for disks takes up to two seconds. */
    QUICK_MS = 2500,
    SLOW_MS = 8000,
    POLL_MIN_MS = 2,
    POLL_MAX_MS = 200,
    RETRIES = 3, /* of Redis, about one per second, after which its job is cancelled */
    /* The keys of a batch whose target doesn't wait for its replicas. Each job forks the source, so
     * a large source may send one in EXPOSED_SHARE of its keys instead. */
    EXPOSED_KEYS = 10000,
    EXPOSED_SHARE = 100,
};

static bool step_atomic_is_redis(const struct operation *operation)
{
    return operation->move->method.commands == MIGRATION_REDIS;
}

/* The node that begins, lists and cancels the jobs. */
static int step_atomic_leader(const struct operation *operation)
{
    return step_atomic_is_redis(operation) ? operation->move->target : operation->move->source;
}

static void step_atomic_ask_jobs(struct operation *operation, step_on_reply *on_reply)
{
    const struct bytes *argv;
    size_t argc = migration_job_list_command(operation->move->method.commands, &argv);
    step_ask(operation, step_atomic_leader(operation), STEP_TRIES, operation->options.request_ms,
        on_reply, NULL, argv, argc);
}

/* Where a batch has failed if the leader doesn't answer. */
static enum atomic_failure step_atomic_at_leader(const struct operation *operation)
{
    return step_atomic_is_redis(operation) ? ATOMIC_AT_TARGET : ATOMIC_AT_SOURCE;
}

/* --- the end of a batch --- */

/* For the error reply of a node, or the message of a job: the protocol has no codes. A job that the
 * target has refused, or that could not reach it, has not begun. */
static enum atomic_failure step_atomic_read_failure(struct bytes text)
{
    static const struct {
        const char *part;
        enum atomic_failure failure;
    } signs[] = { { "Cancelled", ATOMIC_AT_SOURCE }, /* Redis adds the state, such as "handshake" */
        { "has keys in slot", ATOMIC_AT_TARGET },    /* MIGRATE would make them visible */
        { "unknown subcommand", ATOMIC_NOT_BEGUN }, { "NOPERM", ATOMIC_NOT_BEGUN },
        { "handshake", ATOMIC_NOT_BEGUN }, { "AUTH", ATOMIC_NOT_BEGUN },
        { "manually", ATOMIC_NOT_BEGUN }, { "STABLE", ATOMIC_NOT_BEGUN },
        { "Unable to connect", ATOMIC_NOT_BEGUN }, { "does not support", ATOMIC_NOT_BEGUN },
        { "target", ATOMIC_AT_TARGET }, { "Target", ATOMIC_AT_TARGET } };
    for (size_t i = 0; text.len > 0 && i < sizeof signs / sizeof *signs; i++)
        if (memmem(text.data, text.len, signs[i].part, strlen(signs[i].part)) != NULL)
            return signs[i].failure;
    return ATOMIC_AT_SOURCE;
}

static void step_atomic_fail(struct operation *operation, bool target_answers)
{
    struct step_move *move = operation->move;
    struct move_atomic *atomic = &move->atomic;
    const char *source = step_node_name(operation, move->source);
    if (operation->cancelling)
        return;
    if (atomic->failure == ATOMIC_NOT_BEGUN || atomic->failure == ATOMIC_UNSAFE) {
        bool is_unsafe = atomic->failure == ATOMIC_UNSAFE;
        step_log(operation, "moving the keys with MIGRATE, because %s%s%s", is_unsafe ? "" : source,
            is_unsafe ? "" : " can't migrate atomically: ", atomic->reason);
        move->method.commands = MIGRATION_NONE;
        for (unsigned slot = 0; slot < SLOT_COUNT; slot++)
            if (slot_set_has(&atomic->batch, slot))
                step_count_set(operation, slot, 0);
    } else {
        bool was_closed = target_answers && strstr(atomic->reason, "Connection lost to target.");
        text_print(move->failure, sizeof move->failure, "the migration of %s from %s failed: %s%s",
            format_slots(&atomic->batch).text, source,
            atomic->reason[0] != '\0' ? atomic->reason : "it was cancelled at the source",
            was_closed ? " The target may have restarted or run out of memory, or the source's "
                         "masteruser may lack write access to some keys there; --move-method keys "
                         "doesn't need that user"
                       : "");
        move->failing = true;
        move->failed_at = atomic->failure == ATOMIC_AT_TARGET ? move->target : move->source;
    }
}

static void step_atomic_note_moved(struct operation *operation, unsigned slot, int64_t keys)
{
    struct step_move *move = operation->move;
    if (!slot_set_has(&move->atomic.batch, slot))
        return;
    slot_set_remove(&move->atomic.batch, slot);
    slot_set_add(&move->atomic.moved, slot);
    slot_set_remove(&move->left, slot);
    slot_set_add(&operation->whole->moved, slot);
    if (operation->cancelling)
        slot_set_add(&move->finished, slot);
    step_count_slot(operation);
    operation->whole->keys_done += keys;
    step_move_replicas_note(operation); /* the target doesn't wait for every replica */
}

static void step_atomic_note_arrived(struct operation *operation, unsigned slot, int64_t keys)
{
    step_count_arrived(&operation->move->count, slot, keys);
    step_atomic_note_moved(operation, slot, keys);
}

/* Asks the node for the keys in those slots of the batch that it owns. */
static void step_atomic_ask_keys(struct operation *operation, int node, step_on_reply *on_reply)
{
    const struct slot_set *batch = &operation->move->atomic.batch;
    unsigned first = 0, last = 0, lowest = 0;
    char from[MOVE_SLOT_DIGITS], to[MOVE_SLOT_DIGITS];
    slot_set_next_range(batch, &lowest, &last);
    while (slot_set_next_range(batch, &first, &last)) {
        snprintf(to, sizeof to, "%u", last);
        first = last + 1;
    }
    snprintf(from, sizeof from, "%u", lowest);
    step_ask_words(
        operation, node, on_reply, NULL, "CLUSTER", "SLOT-STATS", "SLOTSRANGE", from, to, NULL);
}

/* Calls `take` for the slots of the batch in that reply: [[slot, ["key-count", keys]], ...]. */
static void step_atomic_read_keys(struct operation *operation, const redisReply *reply,
    void (*take)(struct operation *operation, unsigned slot, int64_t keys))
{
    for (size_t i = 0; i < reply->elements; i++) {
        const redisReply *row = reply->element[i];
        if (row->elements < 2 || row->element[1]->elements < 2)
            continue;
        long long slot = row->element[0]->integer;
        if (slot >= 0 && slot < SLOT_COUNT &&
            slot_set_has(&operation->move->atomic.batch, (unsigned)slot))
            take(operation, (unsigned)slot, row->element[1]->element[1]->integer);
    }
}

void step_atomic_leave_batch(struct operation *operation)
{
    struct step_move *move = operation->move;
    move->atomic.busy = false;
    step_progress(operation);
    if ((move->method.from_slotd && move->method.to_slotd) || slot_set_is_empty(&move->left) ||
        step_move_is_ending(operation))
        step_move_begin(operation);
    else
        step_crossing_repeat(operation);
}

static void step_atomic_conclude(struct operation *operation, bool target_answers)
{
    struct step_move *move = operation->move;
    struct move_atomic *atomic = &move->atomic;
    operation->whole->has_uncounted |= !target_answers && atomic->succeeded;
    for (unsigned slot = 0; atomic->succeeded && slot < SLOT_COUNT; slot++)
        step_atomic_note_moved(operation, slot, 0);
    if (!slot_set_is_empty(&atomic->batch))
        step_atomic_fail(operation, target_answers);
    int64_t took = client_now() - atomic->begun_at;
    if (took < QUICK_MS && atomic->size < SLOT_COUNT)
        atomic->size *= 2;
    else if (took > SLOW_MS && atomic->size > 1)
        atomic->size /= 2;
    if (move->method.from_slotd || slot_set_is_empty(&atomic->moved))
        step_atomic_leave_batch(operation);
    else
        step_check_moved(operation);
}

static void step_atomic_note_source_slot(struct operation *operation, unsigned slot, int64_t keys)
{
    operation->move->atomic.source_owns = true;
}

/* A source that has lost its last slots becomes a replica, and then lists those of its primary. */
static void step_atomic_on_source_role(
    struct operation *operation, int node, redisReply *reply, const char *error, void *context)
{
    struct bytes role;
    if (error != NULL || reply->elements == 0 || !reply_text(reply->element[0], &role) ||
        !bytes_is(role, "master"))
        step_move_replicas_note_possible(operation);
    step_atomic_conclude(operation, false);
}

/* The target may have failed just after it had taken the slots. */
static void step_atomic_on_source_slots(
    struct operation *operation, int node, redisReply *reply, const char *error, void *context)
{
    struct move_atomic *atomic = &operation->move->atomic;
    atomic->source_owns = false;
    if (error == NULL)
        step_atomic_read_keys(operation, reply, step_atomic_note_source_slot);
    else
        step_move_replicas_note_possible(operation);
    atomic->succeeded = error == NULL && !atomic->source_owns;
    if (atomic->source_owns)
        step_ask_words(operation, node, step_atomic_on_source_role, NULL, "ROLE", NULL);
    else
        step_atomic_conclude(operation, false);
}

static void step_atomic_on_arrived(
    struct operation *operation, int node, redisReply *reply, const char *error, void *context)
{
    struct step_move *move = operation->move;
    if (error == NULL)
        step_atomic_read_keys(operation, reply, step_atomic_note_arrived);
    if (reply == NULL && step_atomic_is_redis(operation) && !move->atomic.succeeded &&
        move->atomic.failure == ATOMIC_AT_TARGET)
        step_atomic_ask_keys(operation, move->source, step_atomic_on_source_slots);
    else
        step_atomic_conclude(operation, error == NULL);
}

static void step_atomic_set_reason(
    struct move_atomic *atomic, enum atomic_failure failure, struct bytes reason)
{
    atomic->failure = failure;
    text_print(atomic->reason, sizeof atomic->reason, "%.*s", BYTES_SHOWN(reason, 300));
}

static void step_atomic_on_target_view(
    struct operation *operation, int node, redisReply *reply, const char *error, void *context)
{
    struct model_view view;
    struct bytes text;
    struct error wrong;
    bool is_read =
        error == NULL && reply_text(reply, &text) && model_view_parse(text, &view, &wrong);
    bool is_replica = is_read && node_id_is_set(&model_view_own(&view)->primary);
    bool follows_source = is_replica && node_id_equal(&model_view_own(&view)->primary,
                                            &operation->plan.nodes[operation->move->source].id);
    if (is_read)
        model_view_free(&view);
    if (is_read && !is_replica) {
        step_atomic_ask_keys(operation, node, step_atomic_on_arrived);
        return;
    }
    step_atomic_set_reason(&operation->move->atomic, ATOMIC_AT_TARGET,
        is_replica ? BYTES("the target has become a replica")
                   : BYTES("the target didn't answer CLUSTER NODES"));
    if (!follows_source)
        step_move_replicas_note_possible(operation);
    step_atomic_conclude(operation, true);
}

/* A replica lists the slots of its primary, which may be the source. So without a successful job,
 * the list counts only if the target is still a primary. */
static void step_atomic_on_owned(
    struct operation *operation, int node, redisReply *reply, const char *error, void *context)
{
    if (error == NULL && reply->elements > 0 && !operation->move->atomic.succeeded)
        step_ask_words(operation, node, step_atomic_on_target_view, NULL, "CLUSTER", "NODES", NULL);
    else
        step_atomic_on_arrived(operation, node, reply, error, context);
}

void step_atomic_end_batch(
    struct operation *operation, enum atomic_failure failure, struct bytes reason)
{
    struct move_atomic *atomic = &operation->move->atomic;
    if (!atomic->gave_up)
        step_atomic_set_reason(atomic, failure, reason);
    step_atomic_ask_keys(operation, operation->move->target, step_atomic_on_owned);
}

/* --- following a job --- */

/* Finds the leader's newest job with some of these slots. *running: all its running jobs. */
static bool step_atomic_find_job(const struct operation *operation, const redisReply *reply,
    const struct slot_set *slots, bool must_run, struct migration_job *found, unsigned *running)
{
    bool any = false;
    struct migration_job job;
    *running = 0;
    for (size_t i = 0; i < reply->elements; i++) {
        migration_job_read(reply->element[i], &job);
        if (job.is_export == step_atomic_is_redis(operation))
            continue;
        *running += job.runs;
        if (!any && (job.runs || !must_run) && slot_set_overlaps(&job.slots, slots)) {
            *found = job;
            any = true;
        }
    }
    return any;
}

static bool step_atomic_is_for_target(
    const struct operation *operation, const struct migration_job *job)
{
    return bytes_is(job->target, operation->plan.nodes[operation->move->target].id.text);
}

static void step_atomic_poll(struct operation *operation);

static void step_atomic_on_cancelled(
    struct operation *operation, int node, redisReply *reply, const char *error, void *context)
{
    step_later(operation, POLL_MAX_MS, step_atomic_poll);
}

static void step_atomic_cancel(struct operation *operation, const struct migration_job *job)
{
    const struct bytes valkey[] = { BYTES("CLUSTER"), BYTES("CANCELSLOTMIGRATIONS") };
    const struct bytes redis[] = { BYTES("CLUSTER"), BYTES("MIGRATION"), BYTES("CANCEL"),
        BYTES("ID"), job->name };
    bool is_redis = step_atomic_is_redis(operation);
    step_ask(operation, step_atomic_leader(operation), STEP_TRIES, operation->options.request_ms,
        step_atomic_on_cancelled, NULL, is_redis ? redis : valkey, is_redis ? 5 : 2);
}

static bool step_atomic_is_disconnected(const struct model *model, int replica)
{
    return finding_has_figures(model->nodes[replica]) && !model->nodes[replica]->figures.link_up;
}

/* A job of slotd doesn't end before the running replicas of its node have acknowledged it. */
static void step_atomic_explain_wait(struct operation *operation, int end)
{
    struct move_atomic *atomic = &operation->move->atomic;
    const struct model *model = operation->options.model;
    int primary = step_node_index(operation, end);
    if (atomic->told || client_now() - atomic->begun_at < QUICK_MS || primary == MODEL_NOBODY ||
        !model_node_is_slotd(model->nodes[primary]))
        return;
    int replica = model_find_replica(model, primary, step_atomic_is_disconnected);
    atomic->told = replica != MODEL_NOBODY;
    if (atomic->told)
        step_log(operation,
            "the slots can't change owner until replica %s is in sync with %s, or is stopped",
            finding_node_name(model, replica).text, step_node_name(operation, end));
}

/* CANCELSLOTMIGRATIONS ends all jobs of a node, so it is sent only if there is no other. */
static void step_atomic_on_polled(
    struct operation *operation, int node, redisReply *reply, const char *error, void *context)
{
    struct move_atomic *atomic = &operation->move->atomic;
    struct migration_job job;
    unsigned running;
    int64_t wait_ms = (client_now() - atomic->begun_at) / 8 + POLL_MIN_MS;
    step_move_repeat_name(operation);
    if (error != NULL) {
        step_log(operation,
            "warning: can't get the status of the migration, which may still be running");
        step_atomic_end_batch(operation, step_atomic_at_leader(operation), bytes_of(error));
    } else if (atomic->is_unconfirmed &&
               !step_atomic_find_job(operation, reply, &atomic->batch, true, &job, &running)) {
        /* A job that has ended may be an earlier one. */
        step_atomic_ask_keys(operation, operation->move->target, step_atomic_on_owned);
    } else if (!step_atomic_find_job(operation, reply, &atomic->batch, false, &job, &running)) {
        step_atomic_end_batch(
            operation, step_atomic_at_leader(operation), BYTES("it is no longer listed"));
    } else if (!job.runs) {
        atomic->succeeded = job.has_succeeded && step_atomic_is_for_target(operation, &job) &&
                            memcmp(&job.slots, &atomic->batch, sizeof job.slots) == 0;
        step_atomic_end_batch(operation, step_atomic_read_failure(job.message), job.message);
    } else if (operation->cancelling && running == 1) {
        step_atomic_cancel(operation, &job);
    } else if (job.has_failed && job.retries >= RETRIES) {
        step_atomic_set_reason(atomic, step_atomic_read_failure(job.message), job.message);
        atomic->gave_up = true;
        step_atomic_cancel(operation, &job);
    } else {
        atomic->is_unconfirmed = false;
        step_atomic_explain_wait(operation, operation->move->target);
        step_atomic_explain_wait(operation, operation->move->source);
        step_progress(operation);
        step_later(operation, wait_ms < POLL_MAX_MS ? wait_ms : POLL_MAX_MS, step_atomic_poll);
    }
}

static void step_atomic_poll(struct operation *operation)
{
    step_atomic_ask_jobs(operation, step_atomic_on_polled);
}

/* --- beginning a batch --- */

/* Without an answer, the job may have begun all the same. */
static void step_atomic_on_begun(
    struct operation *operation, int node, redisReply *reply, const char *error, void *context)
{
    char reason[200];
    text_print(reason, sizeof reason, "%s can't start the migration: %s",
        step_node_name(operation, node), step_move_in_migration);
    operation->move->atomic.is_unconfirmed = reply == NULL;
    if (reply == NULL)
        step_atomic_set_reason(
            &operation->move->atomic, step_atomic_at_leader(operation), bytes_of(error));
    if (reply_is_error(reply) && strstr(error, "another ASM task") != NULL)
        step_atomic_end_batch(operation, ATOMIC_AT_SOURCE, bytes_of(reason));
    else if (reply_is_error(reply))
        step_atomic_end_batch(
            operation, step_atomic_read_failure(bytes_of(error)), bytes_of(error));
    else
        step_later(operation, POLL_MIN_MS, step_atomic_poll);
}

void step_atomic_send_batch(struct operation *operation)
{
    struct step_move *move = operation->move;
    const struct slot_set *batch = &move->atomic.batch;
    if (slot_set_is_empty(batch) || step_move_is_ending(operation)) {
        move->atomic.busy = false;
        step_move_begin(operation);
        return;
    }
    size_t most = 2 * (size_t)slot_set_count(batch), argc = 0;
    struct bytes *argv = memory_alloc((most + 5) * sizeof *argv);
    char *digits = memory_alloc(most * NUMBER_TEXT_MAX), *at = digits;
    bool is_redis = step_atomic_is_redis(operation);
    argv[argc++] = BYTES("CLUSTER");
    argv[argc++] = is_redis ? BYTES("MIGRATION") : BYTES("MIGRATESLOTS");
    argv[argc++] = is_redis ? BYTES("IMPORT") : BYTES("SLOTSRANGE");
    for (unsigned first = 0, last; slot_set_next_range(batch, &first, &last); first = last + 1)
        for (int i = 0; i < 2; i++, at += NUMBER_TEXT_MAX)
            argv[argc++] = (struct bytes){ at, number_format(at, i == 0 ? first : last) };
    if (!is_redis) {
        argv[argc++] = BYTES("NODE");
        argv[argc++] = bytes_of(operation->plan.nodes[move->target].id.text);
    }
    step_ask(operation, step_atomic_leader(operation), 1, operation->options.request_ms,
        step_atomic_on_begun, NULL, argv, argc);
    free(digits);
    free(argv);
}

/* How many keys a batch of several slots may have. */
static int64_t step_atomic_most_keys(const struct operation *operation)
{
    const struct step_move *move = operation->move;
    if (move->method.to_slotd || !node_id_is_set(&operation->plan.nodes[move->target].replicas[0]))
        return INT64_MAX;
    const struct model_node *source = step_node_in_model(operation, move->source);
    int64_t share = source != NULL ? source->figures.keys / EXPOSED_SHARE : 0;
    return share > EXPOSED_KEYS ? share : EXPOSED_KEYS;
}

static void step_atomic_note_keys(struct operation *operation, unsigned slot, int64_t keys)
{
    struct move_atomic *atomic = &operation->move->atomic;
    if (atomic->keys > 0 && keys > atomic->most_keys - atomic->keys) {
        slot_set_remove(&atomic->batch, slot);
        atomic->size -= atomic->size > 1;
    } else if (keys >= 0) {
        atomic->keys += keys;
        step_count_set(operation, slot, keys);
    }
}

static void step_atomic_remove_slot(struct operation *operation, unsigned slot, int64_t keys)
{
    slot_set_remove(&operation->move->atomic.batch, slot);
}

/* An import of Redis names no source: it would take the slots from whichever node owns them. So
 * slots that the source doesn't list become a batch that ends without a job. */
static void step_atomic_on_counted(
    struct operation *operation, int node, redisReply *reply, const char *error, void *context)
{
    struct move_atomic *atomic = &operation->move->atomic;
    const struct slot_set batch = atomic->batch;
    if (error != NULL && step_atomic_is_redis(operation)) {
        step_atomic_end_batch(operation, ATOMIC_NOT_BEGUN, bytes_of(error));
        return;
    }
    if (error == NULL) {
        step_atomic_read_keys(operation, reply, step_atomic_remove_slot);
        if (!slot_set_is_empty(&atomic->batch)) {
            for (unsigned slot = 0; slot < SLOT_COUNT; slot++)
                if (slot_set_has(&atomic->batch, slot))
                    step_count_expect(operation, slot);
            step_atomic_end_batch(
                operation, ATOMIC_AT_SOURCE, BYTES("that node is no longer the owner"));
            return;
        }
        atomic->batch = batch;
        step_atomic_read_keys(operation, reply, step_atomic_note_keys);
    }
    step_check_continue(operation);
}

/* A job that is moving some of the slots to the target already becomes the batch. */
static void step_atomic_on_listed(
    struct operation *operation, int node, redisReply *reply, const char *error, void *context)
{
    struct step_move *move = operation->move;
    struct move_atomic *atomic = &move->atomic;
    struct migration_job job;
    unsigned running;
    if (error != NULL) {
        step_atomic_end_batch(operation,
            reply_is_error(reply) ? step_atomic_read_failure(bytes_of(error))
                                  : step_atomic_at_leader(operation),
            bytes_of(error));
        return;
    }
    if (!step_atomic_find_job(operation, reply, &move->left, true, &job, &running)) {
        step_atomic_ask_keys(operation, move->source, step_atomic_on_counted);
        return;
    }
    atomic->batch = job.slots;
    slot_set_intersect(&atomic->batch, &move->left);
    if (step_atomic_is_for_target(operation, &job))
        step_atomic_poll(operation);
    else
        step_atomic_end_batch(operation, ATOMIC_AT_SOURCE,
            BYTES("they are being migrated to another node. Wait until that migration finishes"));
}

/* A job runs at full speed. So under a rate limit, the jobs that run at the same time get about
 * half a second's worth of keys. */
static bool step_atomic_has_room(const struct operation *operation, unsigned slot, int64_t *keys)
{
    int64_t rate = client_options(operation->client)->move_rate;
    struct operation *const *parts;
    int32_t more = operation->options.model->slot_keys[slot];
    *keys += more != MODEL_KEYS_UNKNOWN ? more : rate;
    return rate == 0 || *keys <= rate / 2 / (int64_t)step_parts_list(operation->whole, &parts);
}

bool step_atomic_has_slots(struct operation *operation)
{
    struct step_move *move = operation->move;
    if (move->method.commands == MIGRATION_NONE || slot_set_is_empty(&move->left))
        return false;
    if (!slot_set_is_subset(&move->left, &move->with_streams))
        return true;
    step_log(operation,
        "moving %s with MIGRATE, because an atomic migration can lose pending entries of streams",
        format_slots(&move->left).text);
    move->method.commands = MIGRATION_NONE;
    return false;
}

void step_atomic_begin_batch(struct operation *operation)
{
    struct step_move *move = operation->move;
    struct move_atomic *atomic = &move->atomic;
    *atomic = (struct move_atomic){ .busy = true,
        .most_keys = step_atomic_most_keys(operation),
        .size = atomic->size != 0 ? atomic->size : BATCH_FIRST,
        .begun_at = client_now() };
    int64_t keys = 0;
    /* A batch that empties the source can't be compared or saved first, so it has one slot. */
    unsigned left = slot_set_count(&move->left);
    bool moves_last_alone =
        step_move_empties_source(operation) || step_move_save_applies_to_any(operation);
    unsigned most = left > 1 && moves_last_alone ? left - 1 : left;
    for (unsigned slot = 0, count = 0; slot < SLOT_COUNT && count < MIN(atomic->size, most);
        slot++) {
        if (!slot_set_has(&move->left, slot) || slot_set_has(&move->with_streams, slot))
            continue;
        if (!step_atomic_has_room(operation, slot, &keys) && count > 0)
            break;
        if (count++ == 0)
            operation->slot = (int)slot;
        slot_set_add(&atomic->batch, slot);
    }
    step_atomic_ask_jobs(operation, step_atomic_on_listed);
}
