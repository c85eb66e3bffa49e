/* A problem is opened with a dialog: what is wrong, what clients notice, and what can be done. The
 * first choice loses nothing: it is the repair if there is a safe one, and otherwise shows more
 * details. Each repair shows its plan before it runs. */
#include "console/tui/action.h"

#include "common/memory.h"
#include "console/model/findings.h"
#include "console/tui/app.h"
#include "console/tui/choice_dialog.h"
#include "console/tui/list.h"
#include "console/tui/plan_dialog.h"
#include "console/tui/tasks.h"
#include "console/tui/view_keys.h"
#include <ctype.h>
#include <stdio.h>
#include <stdlib.h>

enum repair_answer {
    REPAIR_REASON,
    REPAIR_SAFELY,
    REPAIR_WITH_LOSS,
    REPAIR_MERGE,
    REPAIR_REMOVE_NODE,
    REPAIR_SHOW_NODE,
    REPAIR_SHOW_VIEW,
};

/* Indexed by enum finding_place. */
static const struct {
    const char *row; /* of the dialog; NULL: there is no such view */
    enum tui_view view;
    bool of_node; /* the view's list is filtered for the finding's node */
} action_places[] = {
    [FINDING_AT_NODE] = { NULL },
    [FINDING_IN_SLOTS] = { "Show the slots", VIEW_SLOTS },
    [FINDING_IN_GOSSIP] = { "Show what the nodes report about each other", VIEW_GOSSIP },
    [FINDING_IN_KEYS] = { "Show the keys", VIEW_KEYS },
    [FINDING_IN_SLOW_LOG] = { "Show the slow commands", VIEW_SLOW_LOG, true },
    [FINDING_IN_CLIENTS] = { "Show the clients", VIEW_CLIENTS, true },
    [FINDING_IN_CONFIG] = { "Show the configuration", VIEW_CONFIG },
};

/* Identifies a finding across merges, each of which creates new findings. */
struct request {
    const struct finding_row *row;
    struct node_id node;
    struct slot_set slots; /* empty: it isn't about slots */
    enum setting setting;
    unsigned instance;
    int64_t described_at; /* merged_at of the model that the dialog's text is from */
    bool offers_repair;   /* there was a safe one when the dialog was opened */
    bool lossy;           /* the user accepts that keys of these slots may be lost */
    bool merges;          /* the user wants their leftovers to be merged */
};

static const struct finding *action_find_again(
    const struct model *model, const struct request *request)
{
    for (size_t i = 0; i < model->findings.count; i++) {
        const struct finding *finding = model->findings.items[i];
        if (finding->row == request->row && node_id_equal(&finding->node, &request->node) &&
            finding->setting == request->setting && finding->instance == request->instance &&
            (finding->slots == NULL || slot_set_is_empty(&request->slots) ||
                slot_set_overlaps(finding->slots, &request->slots)))
            return finding;
    }
    return NULL;
}

/* The slots whose keys the user can merge. Those of hidden keys aren't known. */
static struct slot_set action_mergeable_slots(const struct finding *finding)
{
    struct slot_set all = {};
    slot_set_add_range(&all, 0, SLOT_COUNT - 1);
    return finding->slots != NULL ? *finding->slots : all;
}

static bool action_plan_repair(
    const struct tui *tui, const void *context, struct plan *plan, struct error *error)
{
    const struct request *request = context;
    const struct finding *finding = action_find_again(tui->model, request);
    if (finding == NULL)
        return error_set(error, "the problem has been resolved");
    struct slot_set merged =
        finding->slots != NULL ? request->slots : action_mergeable_slots(finding);
    struct plan_loss accepted = { request->lossy ? &request->slots : NULL,
        .merged = request->merges ? &merged : NULL };
    return plan_repair(tui->model, finding, &accepted, plan, error);
}

/* Opens the view that shows more about the problem: its slots, or the keys of its node. */
static void action_show_place(struct tui *tui, const struct request *request)
{
    char name[64];
    int node = model_find_id(tui->model, &request->node);
    unsigned first = 0, last = 0;
    tui_show_view(tui, action_places[request->row->place].view);
    if (request->row->place == FINDING_IN_SLOTS &&
        slot_set_next_range(&request->slots, &first, &last))
        tui_go_to(tui, (int)first, MODEL_NOBODY);
    if (request->row->place == FINDING_IN_KEYS && node != MODEL_NOBODY &&
        tui->model->nodes[node]->slot_count > 0)
        view_keys_show_slots(tui, &tui->model->nodes[node]->slots);
    struct list *list = tui_current_list(tui);
    if (request->setting != SETTING_COUNT && list != NULL)
        list_filter(list, setting_name(request->setting));
    if (action_places[request->row->place].of_node && node != MODEL_NOBODY && list != NULL)
        list_filter(list, model_node_name(tui->model, node, name, sizeof name));
}

static void action_take_repair(struct tui *tui, void *context, int answer)
{
    const struct request *request = context;
    int node = model_find_id(tui->model, &request->node);
    const struct finding *finding = action_find_again(tui->model, request);
    if (answer == REPAIR_REASON) {
        if (finding != NULL && finding->reason != NULL)
            action_show_problem(tui, finding->reason);
        else
            tui_show_message(tui, MODEL_GOOD, "the cause has been resolved");
    } else if (answer == REPAIR_SHOW_NODE && node != MODEL_NOBODY) {
        action_show_node(tui, node);
    } else if (answer == REPAIR_REMOVE_NODE && node != MODEL_NOBODY) {
        action_remove(tui, node);
    } else if (answer == REPAIR_SHOW_VIEW) {
        action_show_place(tui, request);
    } else if (tasks_may_start(tui->tasks)) {
        struct request *copy = memory_copy(request, sizeof *request);
        copy->lossy = answer == REPAIR_WITH_LOSS;
        copy->merges = answer == REPAIR_MERGE;
        if (finding != NULL && plan_repair_needs_keys(finding))
            plan_dialog_open_counted_everywhere(tui, "Repair plan", action_plan_repair, copy);
        else
            plan_dialog_open(tui, "Repair plan", action_plan_repair, copy);
    }
}

/* Adds a paragraph that begins with a capital letter and ends with a full stop. */
static void action_add_sentence(
    struct choice_dialog *dialog, const char *introduction, const char *text)
{
    char first = introduction[0] != '\0' ? text[0] : (char)toupper((unsigned char)text[0]);
    bool ends = text[strlen(text) - 1] == '.'; /* as some errors of nodes do */
    choice_dialog_add_text(dialog, "%s%c%s%s", introduction, first, text + 1, ends ? "" : ".");
}

static void action_add_advice(struct choice_dialog *dialog, const char *advice)
{
    struct bytes rest = bytes_of(advice);
    for (const char *label = "What to do: "; rest.len > 0; label = "") {
        struct bytes sentence = finding_cut_sentence(&rest);
        choice_dialog_add_text(dialog, "%s%.*s%s", label, (int)sentence.len, sentence.data,
            sentence.data[sentence.len - 1] == '.' ? "" : ".");
    }
}

/* Lists the problem's effects: a dead primary is one problem, not six. An effect on several nodes
 * is described only for the first. */
static void action_add_effects(
    struct choice_dialog *dialog, const struct findings *all, const struct finding *finding)
{
    const struct finding_row *told = NULL; /* findings of one kind are adjacent */
    for (size_t i = 0; i < all->count; i++) {
        const struct finding *effect = all->items[i];
        size_t others = 0;
        char text[sizeof effect->text + 60];
        if (effect->cause != finding || effect->row == told)
            continue;
        told = effect->row;
        for (size_t j = i + 1; j < all->count; j++)
            others += all->items[j]->cause == finding && all->items[j]->row == told;
        snprintf(text, sizeof text, "%s", effect->text);
        if (others > 0)
            snprintf(text, sizeof text, "%s; also on %zu more node%s", effect->text, others,
                others == 1 ? "" : "s");
        action_add_sentence(dialog, "It causes: ", text);
    }
}

/* Adds the choices that show more about the problem. */
static void action_add_places(
    struct choice_dialog *dialog, const struct model *model, const struct finding *finding)
{
    const char *row = action_places[finding->row->place].row;
    if (row != NULL)
        choice_dialog_add_row(dialog, REPAIR_SHOW_VIEW, -1, "%s", row);
    if (model_find_id(model, &finding->node) != MODEL_NOBODY)
        choice_dialog_add_row(dialog, REPAIR_SHOW_NODE, -1, "Show details of %s", finding->name);
}

static void action_add_removal(
    struct choice_dialog *dialog, const struct model *model, const struct finding *finding)
{
    struct plan plan = {};
    struct error ignored;
    int node = model_find_id(model, &finding->node);
    if (node == MODEL_NOBODY)
        return;
    if (model_node_is_lost(model->nodes[node]) &&
        plan_remove(model, node, false, &plan, &ignored)) {
        choice_dialog_add_row(dialog, REPAIR_REMOVE_NODE, -1,
            "Remove %s from the cluster, if it is gone for good", finding->name);
        plan_free(&plan);
    }
}

/* Enter alone selects the first choice. safe: there is a repair that loses nothing. */
static void action_add_answers(struct choice_dialog *dialog, const struct model *model,
    const struct finding *finding, bool safe)
{
    bool has_reason = finding->reason != NULL;
    struct slot_set mergeable = action_mergeable_slots(finding);
    struct error ignored;
    /* Such a plan may still be refused once the keys have been counted. */
    const char *promise = safe && plan_repair_needs_keys(finding) ? "refused if keys would be lost"
                                                                  : "no keys are lost";
    if (has_reason)
        choice_dialog_add_row(dialog, REPAIR_REASON, -1, "Repair the cause: show the options");
    else if (safe)
        choice_dialog_add_row(dialog, REPAIR_SAFELY, -1, "Repair it: show the plan (%s)", promise);
    else
        action_add_places(dialog, model, finding);
    choice_dialog_add_row(dialog, CHOICE_NOTHING, -1, "Leave it as it is");
    if (has_reason && safe)
        choice_dialog_add_row(
            dialog, REPAIR_SAFELY, -1, "Work around it for now: show the plan (%s)", promise);
    if (has_reason || safe)
        action_add_places(dialog, model, finding);
    action_add_removal(dialog, model, finding);
    if (finding->repair != REPAIR_NONE && !safe &&
        plan_repair_is_possible(model, finding, &(struct plan_loss){ finding->slots }, &ignored))
        choice_dialog_add_row(dialog, REPAIR_WITH_LOSS, -1, "Repair it and accept the loss");
    if (finding->repair != REPAIR_NONE && !safe &&
        plan_repair_is_possible(
            model, finding, &(struct plan_loss){ .merged = &mergeable }, &ignored))
        choice_dialog_add_row(dialog, REPAIR_MERGE, -1, "Merge the copy: show the plan");
}

/* Returns whether there is a safe repair. */
static bool action_describe_problem(
    struct choice_dialog *dialog, const struct model *model, const struct finding *finding)
{
    struct error error = { "" };
    bool repairable = finding->repair != REPAIR_NONE;
    bool safe = repairable && plan_repair_is_possible(model, finding, NULL, &error);
    action_add_sentence(dialog, "", finding->text);
    action_add_sentence(dialog,
        "Effect on clients: ", finding->clients != NULL ? finding->clients : finding->row->clients);
    if (finding->reason != NULL)
        action_add_sentence(dialog, "Cause: ", finding->reason->text);
    /* Advice that is only the command for the repair is offered as a choice instead. */
    if (finding->advice[0] != '\0' && !(repairable && strncmp(finding->advice, "slotctl ", 8) == 0))
        action_add_advice(dialog, finding->advice);
    if (repairable && !safe && strstr(finding->advice, error.text) == NULL)
        action_add_sentence(dialog, "There is no safe repair: ", error.text);
    action_add_effects(dialog, &model->findings, finding);
    return safe;
}

/* The advice can reverse while the dialog is open. The rows stay, as each repair gets a new plan. */
static void action_update_problem(
    const struct tui *tui, struct choice_dialog *dialog, void *context)
{
    struct request *request = context;
    const struct finding *finding = action_find_again(tui->model, request);
    if (finding == NULL) {
        choice_dialog_set_warning(
            dialog, "This is no longer reported, so the advice below is outdated.");
    } else if (request->described_at != tui->model->merged_at) {
        request->described_at = tui->model->merged_at;
        choice_dialog_clear_text(dialog);
        if (action_describe_problem(dialog, tui->model, finding) && !request->offers_repair)
            choice_dialog_set_warning(
                dialog, "A safe repair is now available. Reopen this dialog to select it.");
    }
}

void action_show_problem(struct tui *tui, const struct finding *finding)
{
    static const char *const titles[] = {
        [FINDING_NOTE] = "Note",
        [FINDING_WARNING] = "Warning",
        [FINDING_PROBLEM] = "Problem",
    };
    const struct model *model = tui->model;
    struct choice_dialog *dialog = choice_dialog_new(titles[finding->severity]);
    struct request *request = memory_alloc_zeroed(1, sizeof *request);
    request->described_at = model->merged_at;
    request->row = finding->row;
    request->node = finding->node;
    request->setting = finding->setting;
    request->instance = finding->instance;
    if (finding->slots != NULL)
        request->slots = *finding->slots;
    request->offers_repair = action_describe_problem(dialog, model, finding);
    action_add_answers(dialog, model, finding, request->offers_repair);
    choice_dialog_set_update(dialog, action_update_problem);
    choice_dialog_open(tui, dialog, action_take_repair, request);
}

bool action_show_full_node(struct tui *tui)
{
    const struct model *model = tui->model;
    for (size_t i = 0; i < model->findings.count; i++) {
        const struct finding *finding = model->findings.items[i];
        int node = model_find_id(model, &finding->node);
        if (finding->repair == REPAIR_MAXCLIENTS && node != MODEL_NOBODY &&
            model_node_is_at_maxclients(model->nodes[node])) {
            action_show_problem(tui, finding);
            return true;
        }
    }
    return false;
}
