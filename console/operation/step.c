/* The order of steps: begins each, reports events, and ends the operation. What a step does is in
 * the file of its function. */
#include "console/operation/step.h"

#include "common/memory.h"
#include "common/text.h"
#include "console/client/client.h"
#include "console/client/node.h"
#include "console/model/format.h"
#include "console/model/key_count.h"
#include "console/model/model.h"
#include "console/model/poll.h"
#include "console/operation/operation_about.h"
#include "console/operation/operation_file.h"
#include <event2/event.h>
#include <stdlib.h>

enum { PROGRESS_MS = 50, SAMPLE_MS = 500 };

static void (*const step_functions[PLAN_STEP_KINDS])(struct operation *operation) = {
    [PLAN_ADD_SLOTS] = step_setup,
    [PLAN_SET_EPOCH] = step_setup,
    [PLAN_MEET] = step_setup,
    [PLAN_REPLICATE] = step_setup,
    [PLAN_RESET] = step_setup,
    [PLAN_NEW_ID] = step_setup,
    [PLAN_EMPTY] = step_setup,
    [PLAN_FORGET] = step_setup,
    [PLAN_BUMP_EPOCH] = step_setup,
    [PLAN_CLAIM] = step_claim,
    [PLAN_RELEARN] = step_claim_relearn,
    [PLAN_GIVE_UP] = step_give_up,
    [PLAN_REVEAL] = step_reveal,
    [PLAN_AGREE] = step_wait,
    [PLAN_WAIT_OK] = step_wait,
    [PLAN_ROLL_BACK] = step_roll_back,
    [PLAN_MOVE] = step_parts,
    [PLAN_FAILOVER_STEP] = step_failover,
    [PLAN_UNPAUSE] = step_command,
    [PLAN_KILL_SCRIPT] = step_command,
    [PLAN_KILL_FUNCTION] = step_command,
    [PLAN_SAVE] = step_save,
    [PLAN_SET] = step_config,
    [PLAN_TLS_PREPARE] = step_tls,
    [PLAN_TLS_OPEN_PORT] = step_tls,
    [PLAN_TLS_SWITCH] = step_tls,
    [PLAN_TLS_FINISH] = step_tls,
    [PLAN_LOGIN] = step_login,
    [PLAN_BAR_ELECTION] = step_election,
    [PLAN_ALLOW_ELECTION] = step_election,
    [PLAN_SYNC] = step_sync,
};

static void step_on_timer(evutil_socket_t fd, short what, void *context)
{
    struct operation *operation = context;
    void (*next)(struct operation *) = operation->next;
    operation->next = NULL;
    if (next != NULL)
        next(operation);
}

void step_init(struct operation *operation)
{
    operation->connections = memory_alloc_zeroed(
        operation->plan.node_count * STEP_CONNECTIONS, sizeof *operation->connections);
    LIST_INIT(&operation->requests);
    operation->timer = evtimer_new(client_base(operation->client), step_on_timer, operation);
    operation->slot = -1;
}

void step_free(struct operation *operation)
{
    model_key_count_cancel(operation->guard.count);
    step_disk_free(operation);
    step_followers_free(operation->followers);
    step_close(operation);
    free(operation->connections);
    step_parts_free(operation->parts);
    step_move_free(operation->move);
    step_config_free(operation->config);
    free(operation->wait_nodes);
    json_decref(operation->libraries.codes);
    event_free(operation->timer);
}

const struct plan_step *step_current(const struct operation *operation)
{
    return &operation->plan.steps[operation->step];
}

const char *step_node_name(const struct operation *operation, int node)
{
    return operation->plan.nodes[node].name;
}

int step_node_index(const struct operation *operation, int node)
{
    return node != PLAN_NO_NODE && operation->options.model != NULL
               ? model_find_id(operation->options.model, &operation->plan.nodes[node].id)
               : MODEL_NOBODY;
}

const struct model_node *step_node_in_model(const struct operation *operation, int node)
{
    int index = step_node_index(operation, node);
    return index != MODEL_NOBODY ? operation->options.model->nodes[index] : NULL;
}

struct step_poll step_poll_nodes(const struct operation *operation)
{
    int64_t now = client_now();
    return (struct step_poll){ now, model_poll_request_round(operation->options.model) };
}

bool step_has_polled(const struct operation *operation, struct step_poll poll, int awaited)
{
    const struct model *model = operation->options.model;
    bool all = model->merged_at > poll.asked_at;
    for (size_t i = 0; all && i < model->node_count; i++) {
        const struct model_node *node = model->nodes[i];
        all = (model_node_is_lost(node) && (int)i != awaited) ||
              (node->figures_at > poll.asked_at && node->figures_at < model->merged_at);
    }
    return all || model->rounds >= poll.rounds;
}

/* --- events --- */

static void step_report(
    struct operation *operation, enum operation_event_kind kind, const char *text)
{
    struct operation_event event = { .kind = kind,
        .at_ms = client_now() - operation->started,
        .step = operation->step,
        .text = text };
    operation->on_event(operation->context, &event);
}

void step_announce(struct operation *operation)
{
    struct buffer text = {};
    plan_write_step(&operation->plan, operation->step, &text);
    buffer_terminate(&text);
    step_report(operation, OPERATION_STEP, text.data);
    buffer_free(&text);
}

void step_log(struct operation *operation, const char *format, ...)
{
    char text[512];
    va_list args;
    va_start(args, format);
    text_vprint(text, sizeof text, format, args);
    va_end(args);
    step_report(operation, OPERATION_PHASE, text);
}

static void step_take_sample(struct operation *operation, int64_t now)
{
    struct step_sample *samples = operation->samples;
    if (operation->sample_count > 0 &&
        now - samples[(operation->sample_count - 1) % STEP_SAMPLES].at < SAMPLE_MS)
        return;
    samples[operation->sample_count++ % STEP_SAMPLES] =
        (struct step_sample){ now, operation->keys_done, operation->slots_done };
}

struct operation_file *step_file(const struct operation *operation)
{
    return operation->file != NULL ? operation->file : operation->options.file;
}

void step_change_id(struct operation *operation, int node, const struct node_id *id)
{
    operation_file_change_id(step_file(operation), &operation->plan.nodes[node].id, id);
    operation->plan.nodes[node].id = *id;
}

void step_count_slot(struct operation *operation)
{
    operation->whole->slots_done++;
    operation_file_took_effect(step_file(operation->whole));
}

void step_progress(struct operation *operation)
{
    int64_t now = client_now();
    operation = operation->whole;
    step_take_sample(operation, now);
    /* During a pause, no later event would make up for one that is left out. */
    if (now - operation->progress_at >= PROGRESS_MS || operation->paused_at != 0) {
        struct operation_progress progress;
        operation->progress_at = now;
        operation_progress(operation, &progress);
        operation_file_progress(step_file(operation), &progress);
        step_report(operation, OPERATION_PROGRESS, "");
    }
}

/* --- continuing and ending --- */

void step_later(struct operation *operation, int64_t ms, void (*next)(struct operation *operation))
{
    struct timeval wait = { ms / 1000, ms % 1000 * 1000 };
    operation->next = next;
    event_add(operation->timer, &wait);
}

static void step_report_end(struct operation *operation)
{
    step_join_release(operation);
    step_report(operation, OPERATION_DONE, operation->report.text);
}

/* Whether the node is a better entry point than those found so far: it isn't in the plan, which may
 * be why that fails, and is on another host than they are. */
static int step_rate_entry(const struct operation *operation, const struct model_node *node,
    const struct address *found, size_t count)
{
    bool same_host = false;
    if (model_node_is_lost(node) || node->heard_at == 0)
        return 0;
    for (size_t i = 0; i < count; i++) {
        if (address_equal(&found[i], &node->address))
            return 0;
        same_host |= strcmp(found[i].ip, node->address.ip) == 0;
    }
    bool planned = plan_find_node(&operation->plan, &node->id) != PLAN_NO_NODE;
    return 1 + 2 * !planned + !same_host;
}

/* Finds one more node to use as an entry point. */
static bool step_find_entry(const struct operation *operation, struct address *found, size_t count)
{
    const struct model *model = operation->options.model;
    int best = 0;
    for (size_t i = 0; i < model->node_count; i++) {
        int rate = step_rate_entry(operation, model->nodes[i], found, count);
        if (rate > best) {
            best = rate;
            found[count] = model->nodes[i]->address;
        }
    }
    return best > 0;
}

struct client_command step_command_line(const struct operation *operation, int node)
{
    struct address found[CLIENT_COMMAND_NODES] = { operation->plan.nodes[node].address };
    size_t count = found[0].port != 0 ? 1 : 0; /* it may have lost its address */
    while (count < CLIENT_COMMAND_NODES && step_find_entry(operation, found, count))
        count++;
    if (count == 0)
        return (struct client_command){ "slotctl -h HOST:PORT" };
    return client_command_any(operation->client, found, count);
}

void step_write_resume(struct operation *operation, int node)
{
    const struct operation_file *file = step_file(operation);
    struct buffer command = {};
    buffer_printf(&command, "%s ", step_command_line(operation, node).text);
    size_t start = command.len;
    /* fix finds out what is left of a repair, but half of a swap is enough to end one-host. */
    if (file != NULL && (operation->plan.kind != PLAN_REPAIR || operation->plan.is_precaution ||
                            strcmp(operation->plan.finding, "one-host") == 0))
        operation_file_write_resume(file, &command);
    else
        plan_write_command(&operation->plan, &command);
    if (command.len >= sizeof operation->report.resume) {
        command.len = start;
        buffer_append_text(&command, "check");
    }
    snprintf(operation->report.resume, sizeof operation->report.resume, "%.*s", (int)command.len,
        command.data);
    buffer_free(&command);
}

static void step_report_evictions(struct operation *operation)
{
    struct format keys;
    size_t len = strlen(operation->report.text);
    text_print(operation->report.text + len, sizeof operation->report.text - len,
        "; in total, at least %s lost to eviction", format_keys(&keys, operation->keys_evicted));
}

void step_end(struct operation *operation, enum operation_outcome outcome, const char *format, ...)
{
    if (operation->report.outcome != OPERATION_RUNNING)
        return;
    va_list args;
    va_start(args, format);
    text_vprint(operation->report.text, sizeof operation->report.text, format, args);
    va_end(args);
    if (outcome != OPERATION_SUCCEEDED && operation->keys_evicted > 0)
        step_report_evictions(operation);
    step_election_report(operation);
    step_followers_report(operation);
    operation->report.outcome = outcome;
    operation_file_close(operation->file, outcome, operation->report.text);
    operation->file = NULL;
    operation->slot = -1;
    step_later(operation, 0, step_report_end);
}

void step_held_up(struct operation *operation, int64_t since)
{
    int64_t ms = client_now() - since;
    operation = operation->whole;
    operation->held_up = ms > operation->held_up ? ms : operation->held_up;
}

/* A clause for the result if a node that was to be emptied has slots again; otherwise "". */
static struct finding_text step_describe_refill(const struct operation *operation)
{
    struct finding_text text = { "" };
    if (operation->plan.kind != PLAN_RESHARD && operation->plan.kind != PLAN_REBALANCE)
        return text;
    json_t *about = operation_about_plan(&operation->plan);
    int node = operation_about_find_refilled(about, operation->options.model);
    json_decref(about);
    if (node != MODEL_NOBODY)
        text_print(text.text, sizeof text.text, ", but %s still has slots",
            finding_node_name(operation->options.model, node).text);
    return text;
}

void step_end_succeeded(struct operation *operation)
{
    struct format age, held_up, keys;
    char noticed[FORMAT_MAX + 30] = "", lost[FORMAT_MAX + 50] = "";
    int64_t elapsed = client_now() - operation->started - operation->paused_ms;
    format_duration(&age, elapsed);
    if (operation->keys_evicted > 0)
        snprintf(lost, sizeof lost, ", with at least %s lost to eviction",
            format_keys(&keys, operation->keys_evicted));
    else if (operation->plan.may_have_lost_keys)
        snprintf(lost, sizeof lost, ", but keys may have been lost earlier");
    if (operation->held_up > 0)
        snprintf(noticed, sizeof noticed, "; clients waited at most %s",
            format_duration(&held_up, operation->held_up));
    if (operation->slots_total > 0) {
        unsigned slots = operation->slots_done;
        char with[FORMAT_MAX + 10] = "";
        if (operation->slots_skipped > 0)
            step_log(operation,
                "another program had already moved %u of the slots, so the total may lack their "
                "keys",
                operation->slots_skipped);
        if (!operation->has_uncounted)
            snprintf(with, sizeof with, " with %s", format_keys(&keys, operation->keys_done));
        step_end(operation, OPERATION_SUCCEEDED, "%u slot%s%s moved in %s%s%s%s", slots,
            slots == 1 ? "" : "s", with, age.text, step_describe_refill(operation).text, lost,
            noticed);
    } else {
        struct buffer summary = {};
        plan_write_summary(&operation->plan, &summary);
        step_end(operation, OPERATION_SUCCEEDED, "%.*s: done in %s%s%s%s",
            (int)(summary.len < 400 ? summary.len : 400), summary.data, age.text, lost, noticed,
            operation->may_keep_files ? ", but FLUSHALL failed, so the node may still have its old "
                                        "keys on disk: delete its data files before it is restarted"
                                      : "");
        buffer_free(&summary);
    }
}

void step_end_cancelled(struct operation *operation)
{
    step_end(operation, OPERATION_CANCELLED, "cancelled after %zu of %zu steps", operation->step,
        operation->plan.step_count);
}

bool step_may_cancel(const struct operation *operation)
{
    const struct plan *plan = &operation->plan;
    if (!operation->cancelling || plan->kind != PLAN_REPAIR)
        return operation->cancelling;
    const struct plan_step *step = step_current(operation),
                           *reset = plan_find_step(plan, PLAN_RESET),
                           *replicate = plan_find_step(plan, PLAN_REPLICATE);
    return reset == NULL || replicate == NULL || step <= reset || step > replicate;
}

/* Ends a cancelled operation where it can end between two steps. */
static bool step_cancel(struct operation *operation)
{
    enum plan_kind plan = operation->plan.kind;
    enum plan_step_kind next = step_current(operation)->kind;
    if (!step_may_cancel(operation) || (plan == PLAN_ADD && next == PLAN_AGREE) ||
        next == PLAN_BAR_ELECTION || next == PLAN_ALLOW_ELECTION || next == PLAN_RELEARN)
        return false;
    if (plan == PLAN_CREATE && next != PLAN_REPLICATE && next != PLAN_WAIT_OK) {
        step_setup_undo(operation);
        return true;
    }
    if (plan == PLAN_ADD || plan == PLAN_REMOVE || plan == PLAN_REPAIR || plan == PLAN_TLS) {
        step_end_cancelled(operation);
        return true;
    }
    return false;
}

void step_begin(struct operation *operation)
{
    if (operation->report.outcome != OPERATION_RUNNING)
        return;
    step_join_release(operation);
    if (operation->step == operation->plan.step_count) {
        step_finish(operation);
        return;
    }
    if (step_cancel(operation))
        return;
    step_announce(operation);
    operation->guard.loading_since = 0;
    if (!step_save_successor(operation))
        step_guard(operation);
}

void step_run(struct operation *operation)
{
    operation->step_started = client_now();
    step_functions[step_current(operation)->kind](operation);
}

void step_done(struct operation *operation)
{
    enum plan_step_kind kind = step_current(operation)->kind;
    if (kind == PLAN_FAILOVER_STEP || (kind == PLAN_AGREE && operation->plan.kind == PLAN_ADD))
        operation_file_took_effect(step_file(operation->whole));
    operation->step++;
    step_later(operation, 0, step_begin);
}
