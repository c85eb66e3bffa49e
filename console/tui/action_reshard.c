/* Moves slots: the marked ones to a shard, or as many as are needed to spread all slots evenly. */
#include "console/tui/action.h"

#include "common/memory.h"
#include "console/model/format.h"
#include "console/tui/app.h"
#include "console/tui/choice_dialog.h"
#include "console/tui/node_text.h"
#include "console/tui/plan_dialog.h"
#include "console/tui/tasks.h"

/* A copy of the marked slots, because the user may mark others while the dialog is open. */
struct request {
    struct slot_set slots;
    struct node_id target;
};

/* A plan without steps is freed, and its explanation becomes the error. */
static bool action_check_steps(struct plan *plan, struct error *error)
{
    struct buffer why = {};
    if (plan->step_count > 0)
        return true;
    plan_write_summary(plan, &why);
    if (plan->notes[0] != '\0')
        buffer_printf(&why, "\n%s", plan->notes);
    error_set(error, "%.*s", (int)why.len, why.data);
    buffer_free(&why);
    plan_free(plan);
    return false;
}

static bool action_plan_reshard(
    const struct tui *tui, const void *context, struct plan *plan, struct error *error)
{
    const struct request *request = context;
    int to = model_find_id(tui->model, &request->target);
    if (to == MODEL_NOBODY)
        return error_set(error, "the target is no longer a member of the cluster");
    struct plan_reshard_request wanted = { .to = to, .ranges = &request->slots };
    return plan_reshard(tui->model, &wanted, plan, error) && action_check_steps(plan, error);
}

static bool action_plan_rebalance(
    const struct tui *tui, const void *request, struct plan *plan, struct error *error)
{
    return plan_rebalance(tui->model, request, plan, error) && action_check_steps(plan, error);
}

static void action_open_reshard_plan(struct tui *tui, int shard)
{
    const struct model *model = tui->model;
    if (shard < 0 || (size_t)shard >= model->shard_count ||
        model->shards[shard].primary == MODEL_NOBODY) {
        tui_show_message(tui, MODEL_BAD, "that shard has no primary that could take slots");
        return;
    }
    struct request *request = memory_alloc_zeroed(1, sizeof *request);
    request->slots = tui->marked_slots;
    request->target = model->nodes[model->shards[shard].primary]->id;
    plan_dialog_open(tui, "Reshard plan", action_plan_reshard, request);
}

/* number: model_shard.number, which stays the same while the dialog is open. */
static void action_take_target(struct tui *tui, void *context, int number)
{
    for (size_t i = 0; i < tui->model->shard_count; i++) {
        if (tui->model->shards[i].number == (unsigned)number) {
            action_open_reshard_plan(tui, (int)i);
            return;
        }
    }
    tui_show_message(tui, MODEL_BAD, "that shard no longer exists");
}

static unsigned action_count_marked(const struct tui *tui, const struct model_shard *shard)
{
    struct slot_set slots = tui->model->nodes[shard->primary]->slots;
    slot_set_intersect(&slots, &tui->marked_slots);
    return slot_set_count(&slots);
}

static void action_ask_target(struct tui *tui)
{
    const struct model *model = tui->model;
    unsigned marked = slot_set_count(&tui->marked_slots);
    unsigned least = SLOT_COUNT;
    struct choice_dialog *dialog = choice_dialog_new("Reshard: choose the target");
    choice_dialog_add_text(
        dialog, "Which shard should get the %u marked slot%s?", marked, marked == 1 ? "" : "s");
    for (size_t i = 0; i < model->shard_count; i++) {
        const struct model_shard *shard = &model->shards[i];
        if (shard->primary == MODEL_NOBODY)
            continue;
        unsigned has = action_count_marked(tui, shard);
        if (has == marked)
            continue;
        char name[NODE_TEXT_NAME_MAX];
        struct format keys;
        choice_dialog_add_row(dialog, (int)shard->number, (int)i,
            "%s  %5u slots -> %5u  %5s keys  %s",
            model_node_name(model, shard->primary, name, sizeof name), shard->slot_count,
            shard->slot_count + marked - has, format_short(&keys, (double)shard->keys),
            model_health_text(model->nodes[shard->primary]->health));
        if (shard->slot_count < least) {
            least = shard->slot_count;
            choice_dialog_prefer_row(dialog);
        }
    }
    choice_dialog_open(tui, dialog, action_take_target, NULL);
}

void action_rebalance(struct tui *tui, struct plan_rebalance_request *request)
{
    static const char title[] = "Rebalance plan";
    if (!tasks_may_start(tui->tasks))
        free(request);
    else if (request->by == PLAN_BY_SLOTS)
        plan_dialog_open(tui, title, action_plan_rebalance, request);
    else
        plan_dialog_open_counted(tui, title, action_plan_rebalance, request);
}

void action_reshard(struct tui *tui, int shard)
{
    if (!tasks_may_start(tui->tasks))
        return;
    if (slot_set_is_empty(&tui->marked_slots)) {
        tui_show_message(tui, MODEL_NEUTRAL,
            "mark slots first: press Space and use the arrows, press * for a whole shard, or drag "
            "on the map");
        return;
    }
    if (shard == ACTION_ASK_TARGET)
        action_ask_target(tui);
    else
        action_open_reshard_plan(tui, shard);
}
