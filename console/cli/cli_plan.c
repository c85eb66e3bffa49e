/* Runs a plan and prints its events. Ctrl-C cancels the operation, which then stops in a
 * well-defined state and reports it; a second Ctrl-C ends the program at once. So do SIGTERM and
 * SIGHUP. */
#include "console/cli/cli_plan.h"
#include "console/cli/cli_count.h"
#include "console/cli/cli_interrupt.h"
#include "console/cli/cli_nodes.h"
#include "console/client/client.h"
#include "console/client/read_only.h"
#include "console/client/reply.h"
#include "console/model/baseline.h"
#include "console/model/changes.h"
#include "console/model/format.h"
#include "console/model/guard.h"
#include "console/model/poll.h"
#include "console/operation/move_recount.h"
#include "console/operation/operation_about.h"
#include "console/operation/operation_file.h"
#include "console/operation/plan_risks.h"
#include "console/operation/step_move_others.h"
#include <event2/event.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

enum { PLAN_SIGNALS = 3 };

/* SIGHUP arrives when the terminal is closed. */
static const int cli_plan_signals[PLAN_SIGNALS] = { SIGINT, SIGTERM, SIGHUP };

const struct cli_field cli_plan_fields[] = {
    { "plan", "the plan: operation, summary, notes, method (how its slots move, unless it is a "
              "repair or --move-method is keys), and command (a command line that makes the "
              "same plan)" },
    { "plan.nodes", "id, address, role, slots_before, slots_after; for a rebalance by keys, bytes "
                    "or load also keys_before and keys_after, bytes_before and bytes_after, or "
                    "load_before and load_after (CPU time in microseconds per second)" },
    { "plan.steps", "step (its kind), text, node and peer (IDs), slots, slot_count, keys, bytes, "
                    "epoch, directive, value" },
    { "outcome", "succeeded, failed or cancelled; with --dry-run, this and the following members "
                 "are absent" },
    { "text", "a summary of the result" },
    { "state", "the state of the cluster after a failure; otherwise null" },
    { "resume", "the command that continues after a failure; otherwise null" },
    { "events", "the events: at (seconds since the start), kind (step or phase), text" },
    { "earlier", "if several plans were run: all but the last, with the same members" },
    {},
};

struct plan_run {
    struct cli *cli;
    struct operation *operation;
    bool done;
    bool progress_shown; /* the cursor is on an unterminated progress line */
    json_t *events;
};

bool cli_plan_fail_outdated(struct cli *cli, const char *change)
{
    cli_fail(cli, CLI_NOT_CONFIRMED,
        "this was not run, because the cluster has changed since you were asked: %s. Run the "
        "command again",
        change);
    return false;
}

static bool cli_plan_check_baseline(struct cli *cli, const struct baseline *baseline)
{
    struct error change;
    model_poll_ask_settings(cli->model);
    if (!model_poll_refresh_reachable(cli->model)) {
        cli_fail(cli, CLI_NOT_CONFIRMED, "interrupted: nothing was changed");
        return false;
    }
    return baseline_holds(baseline, cli->model, &change) ||
           cli_plan_fail_outdated(cli, change.text);
}

/* baseline: what the question is based on; NULL: no cluster. */
static bool cli_plan_ask(
    struct cli *cli, const struct baseline *baseline, const char *loss, const char *question)
{
    char *answer = NULL;
    size_t size = 0;
    struct error error;
    if (!read_only_permits(&cli->options.client, &error)) {
        cli_fail(cli, CLI_NOT_CONFIRMED, "%s", error.text);
        return false;
    }
    fflush(stdout);
    if (cli->options.yes)
        return true;
    if (cli->options.json || !isatty(STDIN_FILENO) || !isatty(STDERR_FILENO)) {
        cli_fail(cli, CLI_NOT_CONFIRMED,
            "nothing was changed: there is no terminal to ask for confirmation; use --yes%s",
            cli->command->verbatim ? " before the command's arguments" : "");
        return false;
    }
    if (loss[0] != '\0')
        fprintf(stderr, "Warning: %s\n", loss);
    fprintf(stderr, "%s [y/N] ", question);
    bool yes = getline(&answer, &size, stdin) > 0 &&
               (strcasecmp(answer, "y\n") == 0 || strcasecmp(answer, "yes\n") == 0);
    free(answer);
    if (!yes)
        cli_fail(cli, CLI_NOT_CONFIRMED, "not confirmed: nothing was changed");
    return yes && (baseline == NULL || cli_plan_check_baseline(cli, baseline));
}

bool cli_plan_confirm_loss(struct cli *cli, const char *loss, const char *question)
{
    struct baseline *baseline = cli->model != NULL ? baseline_take(cli->model, NULL) : NULL;
    bool is_confirmed = cli_plan_ask(cli, baseline, loss, question);
    free(baseline);
    return is_confirmed;
}

bool cli_plan_confirm(struct cli *cli, const char *question)
{
    return cli_plan_confirm_loss(cli, "", question);
}

static void cli_plan_end_progress(struct plan_run *run)
{
    if (run->progress_shown) {
        cli_print(run->cli, "\n");
        run->progress_shown = false;
    }
}

/* On a terminal, one line that is updated in place. */
static void cli_plan_print_progress(struct plan_run *run)
{
    struct operation_progress progress;
    struct format left, keys, bytes;
    if (!isatty(STDOUT_FILENO))
        return;
    operation_progress(run->operation, &progress);
    cli_print(run->cli, "\r  %u of %u slots  %s", progress.slots_done, progress.slots_total,
        format_keys(&keys, progress.keys_done));
    if (progress.bytes_done > 0)
        cli_print(run->cli, "  about %s", format_bytes(&bytes, progress.bytes_done));
    cli_print(run->cli, "  %.0f keys/s", progress.keys_rate);
    if (progress.left_ms >= 0)
        cli_print(run->cli, "  %s left", format_duration(&left, progress.left_ms));
    cli_print(run->cli, "\033[K"); /* clears the rest of the line */
    fflush(stdout);
    run->progress_shown = true;
}

static void cli_plan_on_event(void *context, const struct operation_event *event)
{
    struct plan_run *run = context;
    if (event->kind == OPERATION_PROGRESS) {
        cli_plan_print_progress(run);
        return;
    }
    cli_plan_end_progress(run);
    if (event->kind == OPERATION_DONE) {
        run->done = true;
        return;
    }
    cli_print(run->cli, "%7.2f s  %s\n", (double)event->at_ms / 1000, event->text);
    fflush(stdout);
    json_array_append_new(
        run->events, json_pack("{s:f,s:s,s:s}", "at", (double)event->at_ms / 1000, "kind",
                         event->kind == OPERATION_STEP ? "step" : "phase", "text", event->text));
}

static bool cli_plan_is_done(void *context)
{
    return ((struct plan_run *)context)->done;
}

static void cli_plan_on_signal(evutil_socket_t number, short what, void *context)
{
    struct plan_run *run = context;
    struct operation_progress progress;
    operation_progress(run->operation, &progress);
    if (progress.cancelling) {
        signal((int)number, SIG_DFL);
        raise((int)number);
        return;
    }
    cli_plan_end_progress(run);
    fprintf(
        stderr, "cancelling: finishing the work in progress; press Ctrl-C again to stop at once\n");
    operation_cancel(run->operation);
}

static int cli_plan_report(struct plan_run *run)
{
    struct cli *cli = run->cli;
    const struct operation_report *report = operation_report(run->operation);
    static const char *const outcomes[] = { "running", "succeeded", "failed", "cancelled" };
    cli_set(cli, "outcome", json_string(outcomes[report->outcome]));
    cli_set(cli, "text", json_string(report->text));
    cli_set(cli, "state", report->state[0] != '\0' ? json_string(report->state) : json_null());
    cli_set(cli, "resume", report->resume[0] != '\0' ? json_string(report->resume) : json_null());
    if (report->outcome == OPERATION_SUCCEEDED) {
        struct operation_progress progress;
        operation_progress(run->operation, &progress);
        cli->keys_overwritten += progress.keys_overwritten;
        cli_print(cli, "%s\n", report->text);
        if (progress.cancelling && (cli->file != NULL || cli->in_file || cli->lines))
            return cli_fail(
                cli, CLI_PROBLEM, "interrupted, but this was completed: %s", report->text);
        return CLI_DONE;
    }
    if (report->change.text[0] != '\0') {
        cli_plan_fail_outdated(cli, report->change.text);
        return CLI_NOT_CONFIRMED;
    }
    return cli_fail(cli, CLI_PROBLEM, "%s%s%s%s%s", report->text,
        report->state[0] != '\0' ? "\ncurrent state: " : "", report->state,
        report->resume[0] != '\0' ? "\nto continue: " : "", report->resume);
}

static void cli_plan_watch_signals(struct cli *cli, struct event *signals[PLAN_SIGNALS],
    void (*on_signal)(evutil_socket_t number, short what, void *context), void *context)
{
    for (int i = 0; i < PLAN_SIGNALS; i++)
        signals[i] = cli_interrupt_watch(cli, cli_plan_signals[i], on_signal, context);
}

static void cli_plan_unwatch_signals(struct event *signals[PLAN_SIGNALS])
{
    for (int i = 0; i < PLAN_SIGNALS; i++)
        event_free(signals[i]);
}

void cli_plan_warn_of_unsaved(struct cli *cli)
{
    const struct model *model = cli->model;
    for (int i = 0; i < (int)model->node_count && model->open == 0; i++)
        if (model->nodes[i]->unsaved_move.keys > 0 && !guard_has_standby(model, i))
            cli_announce(cli,
                "warning: %s may not have saved the keys that it has received; see slotctl check",
                finding_node_name(model, i).text);
}

/* Redis 7 ignores the claims for a slot that it is importing. So when it hears that the source has
 * failed over, which may take a moment, that slot has no owner in its view. */
static void cli_plan_warn_of_outage(struct cli *cli, const struct plan *plan)
{
    const struct model *model = cli->model;
    for (size_t i = 0; i < plan->step_count && model->open > 0; i++) {
        const struct plan_step *step = &plan->steps[i];
        if (step->kind != PLAN_MOVE)
            continue;
        int source = model_find_id(model, &plan->nodes[step->peer].id),
            target = model_find_id(model, &plan->nodes[step->node].id);
        if (source == MODEL_NOBODY || target == MODEL_NOBODY || !model->nodes[source]->replica ||
            model->nodes[target]->view.move_count == 0 ||
            strncmp(model->nodes[target]->figures.version, "redis 7.", 8) != 0)
            continue;
        cli_announce(cli,
            "warning: the source has failed over, so %s may refuse all commands (CLUSTERDOWN) "
            "until you continue the move",
            finding_node_name(model, target).text);
        return;
    }
}

/* Compares the keys of moves that haven't done so themselves, and returns the exit code. It also
 * saves the new owners: a later run compares a shard's keys only if it has seen it with its slots. */
static int cli_plan_check_keys(struct cli *cli, const struct plan *plan, int code)
{
    struct model *model = cli->model;
    struct error ignored;
    char known[sizeof model->move_loss];
    if (code != CLI_DONE && plan->kind == PLAN_FAILOVER && !cli_interrupt_has_arrived())
        cli_remember_losses(cli);
    if ((plan_find_step(plan, PLAN_MOVE) == NULL && plan_find_step(plan, PLAN_CLAIM) == NULL) ||
        !model_poll_refresh(model, &ignored))
        return code;
    memcpy(known, model->move_loss, sizeof known);
    unsigned losses = model->log.loss_count;
    cli_remember_losses(cli);
    if (model->log.loss_count > losses && !cli->command->reports_losses)
        cli_announce(cli, "warning: %s; see slotctl check", model->log.losses[losses].text);
    move_recount_run(model);
    if (model->has_uncounted_move)
        cli_announce(cli, "some of the moved keys can't be counted yet; run slotctl check later");
    cli_plan_warn_of_unsaved(cli);
    if (code != CLI_DONE)
        cli_plan_warn_of_outage(cli, plan);
    if (model->move_loss[0] == '\0' || strcmp(model->move_loss, known) == 0 ||
        strstr(cli->error, model->move_loss) != NULL)
        return code;
    if (code == CLI_DONE)
        return cli_fail(cli, CLI_PROBLEM, "%s; see slotctl check", model->move_loss);
    cli_announce(cli, "warning: %s; see slotctl check", model->move_loss);
    return code;
}

static int cli_plan_operate(struct cli *cli, const struct plan *plan)
{
    struct plan_run run = { .cli = cli, .events = json_array() };
    struct event *signals[PLAN_SIGNALS];
    struct model *model = cli_model_unasked(cli);
    struct operation_options options = { .request_ms = cli_request_ms(cli),
        .was_confirmed = !cli->options.yes,
        .file = cli->file,
        .model = model };
    bool announces = model->changing[0] == '\0'; /* or an outer command has announced its nodes */
    if (announces)
        operation_about_announce(plan, model);
    run.operation = operation_start(cli->client, plan, &options, cli_plan_on_event, &run);
    cli->operating = true;
    cli_plan_watch_signals(cli, signals, cli_plan_on_signal, &run);
    while (!client_run_until(cli->client, cli_plan_is_done, &run, -1)) {
    }
    cli_plan_unwatch_signals(signals);
    cli->operating = false;
    if (announces)
        changes_announce(model, NULL, 0);
    int code = cli_plan_report(&run);
    cli_set(cli, "events", run.events);
    operation_free(run.operation);
    return cli_plan_check_keys(cli, plan, code);
}

/* If a command runs several plans, the document has the last one, and those before it in a list. */
static void cli_plan_keep_earlier(struct cli *cli)
{
    json_t *kept = json_object(), *earlier = json_object_get(cli->document, "earlier");
    if (json_object_get(cli->document, "plan") == NULL) {
        json_decref(kept);
        return;
    }
    for (const struct cli_field *field = cli_plan_fields; field->name != NULL; field++) {
        json_t *value = json_object_get(cli->document, field->name);
        if (value != NULL && value != earlier) {
            json_object_set(kept, field->name, value);
            json_object_del(cli->document, field->name);
        }
    }
    if (earlier == NULL) {
        earlier = json_array();
        cli_set(cli, "earlier", earlier);
    }
    json_array_append_new(earlier, kept);
}

/* If another operation is working on the plan's slots or nodes, the plan says so before it is
 * confirmed. A slotctl on another machine is detected through the nodes from which it moves
 * slots. */
static void cli_plan_note_others(struct cli *cli, struct plan *plan)
{
    const struct bytes list[] = { BYTES("CLIENT"), BYTES("LIST") };
    if (cli->file != NULL || !operation_file_note_others(plan))
        return;
    for (size_t i = 0; i < plan->step_count; i++) {
        const struct plan_step *step = &plan->steps[i];
        struct bytes clients;
        if (step->kind != PLAN_MOVE)
            continue;
        struct cli_node node = { .id = plan->nodes[step->peer].id,
            .address = plan->nodes[step->peer].address };
        if (cli_node_ask(cli, &node, list, 2) && reply_text(node.reply, &clients))
            step_move_others_note(plan, step, clients);
        freeReplyObject(node.reply);
    }
}

/* --yes confirms a plan unseen, so it doesn't accept a loss of keys. */
static bool cli_plan_check_eviction(struct cli *cli, const struct plan *plan)
{
    struct error why;
    bool refused = plan->eviction == PLAN_EVICTION_REFUSED;
    if (plan->eviction == PLAN_EVICTION_ACCEPTED || !(refused || cli->options.yes) ||
        !plan_would_evict(plan, cli->model, &why))
        return true;
    if (refused)
        plan_repair_advise_on_eviction(plan, &why);
    cli_fail(cli, CLI_PROBLEM, "the plan was not run: %s%s", why.text,
        refused
            ? ""
            : ". Raise its maxmemory, or omit --yes and confirm the plan at the prompt; reshard "
              "and rebalance also take --accept-loss");
    return false;
}

/* False: the command has failed. */
static bool cli_plan_count(struct cli *cli, struct plan *plan)
{
    struct slot_set measured;
    plan_slots_to_measure(plan, cli->model, &measured);
    if (slot_set_is_empty(&measured))
        return true;
    cli_count_keys(cli, &measured, true);
    if (plan_update_figures(plan, cli->model))
        return true;
    cli_fail(cli, CLI_PROBLEM,
        "the plan was not run, because one of its nodes has just left the cluster");
    return false;
}

int cli_plan_run(struct cli *cli, struct plan *plan)
{
    struct buffer text = {};
    struct slot_set moved, named = plan_named_slots(plan);
    struct baseline *baseline = baseline_take(cli->model, &named);
    int code = CLI_DONE;
    plan_moved_slots(plan, &moved);
    if (!cli_plan_count(cli, plan)) {
        cli->move_failed = true;
        free(baseline);
        plan_free(plan);
        return CLI_PROBLEM;
    }
    cli_plan_note_others(cli, plan);
    plan_write_text(plan, &text);
    cli_print_buffer(cli, &text);
    buffer_free(&text);
    cli_plan_keep_earlier(cli);
    cli_set(cli, "plan", plan_to_json(plan));
    if (!cli->options.dry_run && plan->step_count > 0)
        code = !cli_plan_check_eviction(cli, plan) ? CLI_PROBLEM
               : cli_plan_ask(cli, baseline, plan_losses(plan), "Run this plan?")
                   ? cli_plan_operate(cli, plan)
                   : CLI_NOT_CONFIRMED;
    free(baseline);
    cli->move_failed |= code != CLI_DONE && !slot_set_is_empty(&moved);
    bool reports_loss = plan->may_have_lost_keys && code == CLI_DONE && !cli->options.dry_run;
    cli->may_have_lost_keys |= reports_loss;
    /* resume and fix run further plans, and report the loss when they end. */
    if (reports_loss && cli->file == NULL && plan->step_count > 0 && plan->finding[0] == '\0')
        code = cli_fail(
            cli, CLI_PROBLEM, "the plan succeeded, but keys may have been lost earlier: see above");
    if (code == CLI_DONE && cli->file == NULL &&
        (plan->kind == PLAN_RESHARD || plan->kind == PLAN_REBALANCE)) {
        json_t *about = operation_about_plan(plan);
        code = cli_plan_check_emptied(cli, about);
        json_decref(about);
    }
    plan_free(plan);
    return code;
}

int cli_plan_check_emptied(struct cli *cli, const json_t *about)
{
    if (cli->options.dry_run || json_object_size(json_object_get(about, "empties")) == 0)
        return CLI_DONE;
    const struct model *model = cli_model(cli);
    if (model == NULL)
        return CLI_NO_CONNECTION;
    int node = operation_about_find_refilled(about, model);
    if (node == MODEL_NOBODY)
        return CLI_DONE;
    struct finding_text name = finding_node_name(model, node);
    return cli_fail(cli, CLI_PROBLEM,
        "%s is not empty. If it has received slots from another operation, run slotctl rebalance "
        "--weight %s=0. If it has taken over in another shard, fail over to one of its replicas",
        name.text, name.text);
}

/* --- commands with several plans --- */

/* Nothing is in progress between the plans. A running operation handles the signal itself. */
static void cli_plan_on_signal_between(evutil_socket_t number, short what, void *context)
{
    const struct cli *cli = context;
    if (cli->operating)
        return;
    struct buffer resume = {};
    operation_file_write_resume(cli->file, &resume);
    fprintf(stderr, "\nslotctl: interrupted; to continue: %s %.*s\n",
        client_command(cli->client, &cli->options.seed).text, (int)resume.len, resume.data);
    buffer_free(&resume);
    signal((int)number, SIG_DFL);
    raise((int)number);
}

enum operation_outcome cli_plan_outcome(int code)
{
    return code == CLI_DONE              ? OPERATION_SUCCEEDED
           : cli_interrupt_has_arrived() ? OPERATION_CANCELLED
                                         : OPERATION_FAILED;
}

int cli_plan_run_whole(struct cli *cli, json_t *about, int (*run)(void *context), void *context)
{
    struct error error, damaged;
    if (cli->file != NULL) { /* `resume` runs the command */
        json_decref(about);
        return run(context);
    }
    enum operation_file_result result = operation_file_create(about, &cli->file, &damaged, &error);
    if (damaged.text[0] != '\0')
        cli_print(cli, "%s\n", damaged.text);
    if (result == OPERATION_FILE_BUSY)
        return cli_fail(cli, CLI_PROBLEM, "%s", error.text);
    if (result == OPERATION_FILE_FAILED)
        cli_print(cli, "if slotctl is killed, \"slotctl resume\" won't list this operation: %s\n",
            error.text);
    struct event *signals[PLAN_SIGNALS];
    if (cli->file != NULL)
        cli_plan_watch_signals(cli, signals, cli_plan_on_signal_between, cli);
    fflush(stdout); /* what is going to be done */
    int code = run(context);
    if (cli->file != NULL)
        cli_plan_unwatch_signals(signals);
    operation_file_close(cli->file, cli_plan_outcome(code), cli->error);
    cli->file = NULL;
    return code;
}
