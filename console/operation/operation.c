/* An operation as its callers see it: starting, pausing and cancelling it, and its figures. step.c
 * runs its steps. */
#include "console/operation/operation.h"
#include "common/memory.h"
#include "console/client/client.h"
#include "console/client/read_only.h"
#include "console/model/capacity.h"
#include "console/model/key_count.h"
#include "console/operation/operation_about.h"
#include "console/operation/operation_file.h"
#include "console/operation/plan_build.h"
#include "console/operation/plan_risks.h"
#include "console/operation/step.h"
#include <stdlib.h>

enum { AGREE_MS = 60000, MIGRATE_KEYS = 100 };

static void operation_begin(struct operation *operation)
{
    struct error error, damaged = { "" };
    if (!read_only_permits(client_options(operation->client), &error)) {
        step_end(operation, OPERATION_FAILED, "%s", error.text);
        return;
    }
    json_t *about = operation_about_plan(&operation->plan);
    enum operation_file_result result =
        operation->options.file != NULL
            ? operation_file_join(operation->options.file, about, &error)
            : operation_file_create(about, &operation->file, &damaged, &error);
    if (damaged.text[0] != '\0')
        step_log(operation, "%s", damaged.text);
    if (result == OPERATION_FILE_BUSY) {
        step_end(operation, OPERATION_FAILED, "%s", error.text);
        return;
    }
    if (result == OPERATION_FILE_FAILED)
        step_log(operation,
            "if slotctl is killed, \"slotctl resume\" won't list this operation: %s", error.text);
    step_permission_check(operation);
}

static void operation_end_outdated(struct operation *operation, const char *why)
{
    error_set(&operation->report.change, "%s", why);
    step_end(operation, OPERATION_FAILED, "the plan is outdated and was not run: %s", why);
}

static void operation_count_targets(struct operation *operation);

static void operation_check_targets(void *context, unsigned failed)
{
    struct operation *operation = context;
    struct error why;
    operation->guard.count = NULL;
    if (failed > 0 && ++operation->guard.polls < STEP_TRIES && !operation->cancelling)
        step_later(operation, STEP_RETRY_MS, operation_count_targets);
    else if (plan_risks_recheck_targets(&operation->plan, operation->options.model, &why))
        operation_begin(operation);
    else
        operation_end_outdated(operation, why.text);
}

/* While the plan was shown, a target may have received an outdated copy of its new slots. */
static void operation_count_targets(struct operation *operation)
{
    struct model *model = operation->options.model;
    int *targets = memory_alloc(model->node_count * sizeof *targets);
    size_t count = 0;
    for (int n = 0; n < (int)model->node_count; n++)
        if (plan_risks_needs_count(&operation->plan, model->nodes[n]))
            targets[count++] = n;
    if (count > 0)
        operation->guard.count =
            model_key_count_start_at(model, targets, count, operation_check_targets, operation);
    free(targets);
    if (count == 0)
        operation_begin(operation);
}

static void operation_take_figures(struct operation *operation)
{
    const struct model *model = operation->options.model;
    operation->keys_total = plan_key_count(&operation->plan);
    if (operation->planned_keys != NULL)
        memcpy(operation->planned_keys, model->slot_keys, sizeof model->slot_keys);
}

/* Whether a target that can evict keys would be judged by sizes from before the confirmation. */
static bool operation_has_old_sizes(const struct operation *operation)
{
    const struct model *model = operation->options.model;
    for (struct plan_build_move move = {}; plan_build_next_move(&operation->plan, model, &move);) {
        const struct model_node *target = model->nodes[move.to];
        if (move.step->left_behind ||
            capacity_find_room(target, target->figures.memory_max, true) != CAPACITY_EVICTS)
            continue;
        bool is_measurable = !model->nodes[move.from]->refuses_samples;
        for (unsigned s = 0; s < SLOT_COUNT; s++)
            if (slot_set_has(move.step->slots, s) && model->slot_keys[s] != MODEL_KEYS_UNKNOWN &&
                (model->slot_keys_at[s] < operation->started ||
                    (is_measurable && slot_set_has(&model->slots_unmeasured, s))))
                return true;
    }
    return false;
}

static void operation_measure_slots(struct operation *operation);

static void operation_check_sizes(void *context, unsigned failed)
{
    struct operation *operation = context;
    struct error why;
    operation->guard.count = NULL;
    if (!plan_remeasure(&operation->plan, operation->options.model, &why)) {
        operation_end_outdated(operation, why.text);
    } else if (operation_has_old_sizes(operation)) {
        if (++operation->guard.polls < STEP_TRIES && !operation->cancelling)
            step_later(operation, STEP_RETRY_MS, operation_measure_slots);
        else
            operation_end_outdated(
                operation, "the size of the slots to move could not be measured again");
    } else {
        operation->guard.polls = 0;
        operation_take_figures(operation);
        operation_count_targets(operation);
    }
}

/* While the plan was shown, the data in its slots may have grown. */
static void operation_measure_slots(struct operation *operation)
{
    struct model *model = operation->options.model;
    struct slot_set moved;
    plan_moved_slots(&operation->plan, &moved);
    if (slot_set_is_empty(&moved) || operation->plan.eviction == PLAN_EVICTION_ACCEPTED) {
        operation_count_targets(operation);
        return;
    }
    operation->guard.count =
        model_key_count_start(model, &moved, true, operation_check_sizes, operation);
}

struct operation *operation_start(struct client *client, const struct plan *plan,
    const struct operation_options *options,
    void (*on_event)(void *context, const struct operation_event *event), void *context)
{
    struct operation *operation = memory_alloc_zeroed(1, sizeof *operation);
    operation->client = client;
    plan_copy(&operation->plan, plan);
    operation->options = *options;
    if (operation->options.wait_ms <= 0)
        operation->options.wait_ms = AGREE_MS;
    if (operation->options.migrate_keys == 0)
        operation->options.migrate_keys = MIGRATE_KEYS;
    operation->on_event = on_event;
    operation->context = context;
    operation->whole = operation;
    step_init(operation);
    operation->started = client_now();
    operation->rate_at = (double)operation->started;
    operation->slots_total = plan_slot_count(plan);
    if (plan_find_step(plan, PLAN_MOVE) != NULL)
        operation->planned_keys = memory_alloc(sizeof options->model->slot_keys);
    operation_take_figures(operation);
    step_later(operation, 0, options->was_confirmed ? operation_measure_slots : operation_begin);
    return operation;
}

void operation_free(struct operation *operation)
{
    if (operation == NULL)
        return;
    operation_file_close(operation->file, OPERATION_RUNNING, "");
    step_free(operation);
    plan_free(&operation->plan);
    free(operation->planned_keys);
    free(operation);
}

void operation_cancel(struct operation *operation)
{
    struct operation *const *parts;
    if (operation->report.outcome != OPERATION_RUNNING)
        return;
    operation->cancelling = true;
    for (size_t i = step_parts_list(operation, &parts); i-- > 0;)
        parts[i]->cancelling = true;
    operation_pause(operation, false);
}

bool operation_can_pause(const struct operation *operation)
{
    return operation->slots_total > 0 && operation->report.outcome == OPERATION_RUNNING &&
           !operation->cancelling;
}

void operation_pause(struct operation *operation, bool pause)
{
    struct operation *const *parts;
    int64_t now = client_now();
    if (pause && operation->paused_at == 0 && operation_can_pause(operation)) {
        operation->paused_at = now;
        step_progress(operation);
    } else if (!pause && operation->paused_at != 0) {
        operation->paused_ms += now - operation->paused_at;
        operation->paused_at = 0;
        operation->sample_count = 0;
        for (size_t i = step_parts_list(operation, &parts); i-- > 0;)
            if (parts[i]->next != NULL)
                step_later(parts[i], 0, parts[i]->next); /* a paused move waits there */
    }
}

const struct plan *operation_plan(const struct operation *operation)
{
    return &operation->plan;
}

static void operation_fill_rates(
    const struct operation *operation, struct operation_progress *progress)
{
    unsigned count = operation->sample_count;
    progress->left_ms = -1;
    if (count < 2)
        return;
    unsigned kept = count < STEP_SAMPLES ? count : STEP_SAMPLES;
    const struct step_sample *oldest = &operation->samples[(count - kept) % STEP_SAMPLES];
    double seconds = (double)(client_now() - oldest->at) / 1000;
    if (seconds <= 0)
        return;
    progress->keys_rate = (double)(operation->keys_done - oldest->keys) / seconds;
    progress->slots_rate = (double)(operation->slots_done - oldest->slots) / seconds;
    if (progress->slots_rate > 0) {
        unsigned left = operation->slots_total - operation->slots_done;
        progress->left_ms = (int64_t)((double)left / progress->slots_rate * 1000);
    }
}

void operation_progress(const struct operation *operation, struct operation_progress *progress)
{
    int64_t now = operation->paused_at != 0 ? operation->paused_at : client_now();
    struct operation *const *parts;
    const struct operation *oldest = step_parts_list(operation, &parts) > 0 ? parts[0] : operation;
    int64_t bytes = plan_byte_count(&operation->plan), keys = operation->keys_total;
    *progress = (struct operation_progress){ .step = oldest->step,
        .step_count = operation->plan.step_count,
        .slots_done = operation->slots_done,
        .slots_total = operation->slots_total,
        .keys_done = operation->keys_done,
        .keys_overwritten = operation->keys_overwritten,
        .keys_total = operation->keys_total,
        .bytes_done = bytes < 0 || keys <= 0
                          ? -1
                          : (int64_t)((double)bytes / (double)keys * (double)operation->keys_done),
        .slot = oldest->slot,
        .elapsed_ms = now - operation->started - operation->paused_ms,
        .paused = operation->paused_at != 0,
        .cancelling = operation->cancelling };
    operation_fill_rates(operation, progress);
}

const struct operation_report *operation_report(const struct operation *operation)
{
    return &operation->report;
}

const struct slot_set *operation_moved_slots(const struct operation *operation)
{
    return &operation->moved;
}
