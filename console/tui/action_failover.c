/* A failover asks which replica takes over, if there are several. Then it shows the plan and the
 * effect on clients, and asks for confirmation. */
#include "console/tui/action.h"

#include "common/memory.h"
#include "console/model/baseline.h"
#include "console/model/format.h"
#include "console/model/takeover.h"
#include "console/operation/plan_failover.h"
#include "console/tui/app.h"
#include "console/tui/choice_dialog.h"
#include "console/tui/node_text.h"
#include "console/tui/tasks.h"
#include <stdio.h>

/* A replica that can be chosen. It is identified by ID, because indexes may change while a dialog
 * is open. */
struct candidate {
    struct node_id id;
};

/* The plan is made again after the answer, and must not lose more than the one that was shown. */
struct confirmation {
    struct node_id id;
    struct shown_loss {
        char text[sizeof((struct plan *)NULL)->losses];
        int64_t strays, peer_keys_max, node_keys;
    } losses[PLAN_FAILOVER_TAKEOVER + 1]; /* by mode */
};

/* The answer of a row is an enum plan_failover_mode, perhaps with this bit. */
enum { ACCEPTS_LOSS = 0x100 };

static bool action_failover_plan(
    const struct model *model, int node, int answer, struct plan *plan, struct error *error)
{
    enum plan_failover_mode mode = (enum plan_failover_mode)(answer & ~ACCEPTS_LOSS);
    return answer & ACCEPTS_LOSS
               ? plan_failover_lossy(model, node, mode, RECOVERY_OLD_COPY, plan, error)
               : plan_failover(model, node, mode, plan, error);
}

static bool action_failover_limit_to_shown(
    struct plan *plan, const struct shown_loss *shown, struct error *error)
{
    plan->steps[0].peer_keys_max = shown->peer_keys_max;
    plan->steps[0].node_keys = shown->node_keys;
    return (strstr(shown->text, plan_losses(plan)) != NULL &&
               plan->steps[0].strays <= shown->strays) ||
           error_set(error, "the plan is outdated and was not run: it would now lose other data");
}

static void action_failover_start(struct tui *tui, void *context, int answer)
{
    const struct confirmation *confirmed = context;
    int node = model_find_id(tui->model, &confirmed->id);
    struct plan plan = {};
    struct error error;
    if (node == MODEL_NOBODY) {
        tui_show_message(tui, MODEL_BAD, "that node is no longer a member of the cluster");
        return;
    }
    if (action_failover_plan(tui->model, node, answer, &plan, &error) &&
        plan_failover_check_consent(tui->model, &plan, &error) &&
        action_failover_limit_to_shown(&plan, &confirmed->losses[answer & ~ACCEPTS_LOSS], &error))
        tasks_start(tui->tasks, &plan);
    else
        tui_show_message(tui, MODEL_BAD, "%s", error.text);
    plan_free(&plan);
}

/* Adds the summary and the notes of the plan to the dialog, and the row that starts it. False:
 * there is no plan in that mode. */
static bool action_failover_offer(struct tui *tui, struct choice_dialog *dialog, int node,
    enum plan_failover_mode mode, struct confirmation *confirmation, struct error *error)
{
    static const char *const mode_texts[] = {
        [PLAN_FAILOVER_PLAIN] = "Fail over: the primary hands over, no write is lost",
        [PLAN_FAILOVER_FORCE] = "Force: don't wait for the primary; its last writes may be lost",
        [PLAN_FAILOVER_TAKEOVER] = "Take over without a vote: for a lost majority or a last copy",
    };
    struct plan plan = {};
    if (!action_failover_plan(tui->model, node, (int)mode | ACCEPTS_LOSS, &plan, error))
        return false;
    struct shown_loss *shown = &confirmation->losses[mode];
    snprintf(shown->text, sizeof shown->text, "%s", plan_losses(&plan));
    shown->strays = plan.steps[0].strays;
    shown->peer_keys_max = plan.steps[0].peer_keys_max;
    shown->node_keys = plan.steps[0].node_keys;
    struct buffer summary = {};
    plan_write_summary(&plan, &summary);
    buffer_terminate(&summary);
    choice_dialog_set_warning(dialog, "%s", plan_losses(&plan));
    choice_dialog_add_text(dialog, "%s", summary.data);
    choice_dialog_add_text(dialog, "%s", plan.notes);
    if (plan.accepts_loss)
        choice_dialog_add_row(dialog, (int)mode | ACCEPTS_LOSS, -1,
            "Accept the loss: older data may be lost, not just recent writes");
    else
        choice_dialog_add_row(dialog, (int)mode, -1, "%s", mode_texts[mode]);
    buffer_free(&summary);
    plan_free(&plan);
    return true;
}

static void action_failover_confirm(struct tui *tui, int node, const enum plan_failover_mode *only)
{
    const struct model *model = tui->model;
    struct choice_dialog *dialog = choice_dialog_new("Confirm the failover");
    struct error error;
    int primary = model_find_id(model, &model->nodes[node]->primary);
    bool may_force = primary != MODEL_NOBODY && takeover_is_overdue(model, model->nodes[primary]) &&
                     takeover_can_be_elected(model, model->nodes[primary]);
    struct confirmation *confirmation = memory_alloc_zeroed(1, sizeof *confirmation);
    confirmation->id = model->nodes[node]->id;
    choice_dialog_add_row(dialog, CHOICE_NOTHING, -1, "Don't change anything");
    if (!action_failover_offer(
            tui, dialog, node, only != NULL ? *only : PLAN_FAILOVER_PLAIN, confirmation, &error))
        choice_dialog_add_text(dialog, "%s", error.text);
    if (only == NULL && may_force)
        action_failover_offer(tui, dialog, node, PLAN_FAILOVER_FORCE, confirmation, &error);
    choice_dialog_set_baseline(dialog, baseline_take(model, NULL));
    choice_dialog_open(tui, dialog, action_failover_start, confirmation);
}

/* The context has all candidates, in the order of the rows. */
static void action_failover_take_replica(struct tui *tui, void *context, int row)
{
    const struct candidate *candidates = context;
    int node = model_find_id(tui->model, &candidates[row].id);
    if (node == MODEL_NOBODY)
        tui_show_message(tui, MODEL_BAD, "that node is no longer a member of the cluster");
    else
        action_failover_confirm(tui, node, NULL);
}

static void action_failover_ask_replica(
    struct tui *tui, int shard, const int *replicas, unsigned count)
{
    const struct model *model = tui->model;
    char title[64], name[NODE_TEXT_NAME_MAX], health[64];
    snprintf(title, sizeof title, "Failover of shard %s", model->shards[shard].letter);
    struct choice_dialog *dialog = choice_dialog_new(title);
    choice_dialog_add_text(
        dialog, "Which replica should take over? The one with the least lag is first.");
    struct candidate *candidates = memory_alloc_zeroed(count, sizeof *candidates);
    for (unsigned i = 0; i < count; i++) {
        const struct model_node *node = model->nodes[replicas[i]];
        struct format lag;
        candidates[i].id = node->id;
        choice_dialog_add_row(dialog, (int)i, shard, "%s  lag %s  %s",
            model_node_name(model, replicas[i], name, sizeof name), format_bytes(&lag, node->lag),
            node_text_health(node, health, sizeof health));
    }
    choice_dialog_open(tui, dialog, action_failover_take_replica, candidates);
}

void action_failover(struct tui *tui, int shard)
{
    const struct model *model = tui->model;
    int replicas[MODEL_REPLICAS_MAX];
    unsigned count = model_shard_replicas(model, shard, replicas);
    if (!tasks_may_start(tui->tasks))
        return;
    if (shard < 0) {
        tui_show_message(tui, MODEL_NEUTRAL, "there is no shard under the cursor");
        return;
    }
    if (count == 0) {
        tui_show_message(tui, MODEL_BAD, "shard %s has no replica that could take over",
            model->shards[shard].letter);
        return;
    }
    if (count == 1)
        action_failover_confirm(tui, replicas[0], NULL);
    else
        action_failover_ask_replica(tui, shard, replicas, count);
}

void action_failover_node(struct tui *tui, int node, enum plan_failover_mode mode)
{
    if (!tasks_may_start(tui->tasks))
        return;
    if (!tui->model->nodes[node]->replica && mode == PLAN_FAILOVER_PLAIN) {
        action_failover(tui, tui->model->nodes[node]->shard);
        return;
    }
    action_failover_confirm(tui, node, &mode);
}

void action_failover_current(struct tui *tui, void *state)
{
    action_failover(tui, tui_current_shard(tui));
}

bool action_can_fail_over(struct tui *tui, void *state)
{
    int replicas[MODEL_REPLICAS_MAX];
    return model_shard_replicas(tui->model, tui_current_shard(tui), replicas) > 0;
}
