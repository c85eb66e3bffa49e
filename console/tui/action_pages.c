/* The help, the list of available actions, and the confirmations before an operation is
 * cancelled. */
#include "console/tui/action.h"

#include "console/tui/app.h"
#include "console/tui/choice_dialog.h"
#include "console/tui/page.h"
#include "console/tui/program.h"
#include "console/tui/prompt_line.h"
#include "console/tui/tasks.h"
#include <stdio.h>

static void action_add_bindings(
    struct page *page, const char *title, const struct binding *bindings)
{
    if (title != NULL)
        page_add(page, ROLE_STRONG, NULL, "%s", title);
    for (const struct binding *b = bindings; b != NULL && b->key != 0; b++) {
        char name[16], other[16], label[34];
        if (b->help == NULL)
            continue;
        snprintf(label, sizeof label, "%s",
            b->label != NULL ? b->label : binding_key_name(b->key, name));
        if (b->other_key != 0 && b->label == NULL)
            snprintf(label, sizeof label, "%s %s", binding_key_name(b->key, name),
                binding_key_name(b->other_key, other));
        page_add(page, ROLE_STRONG, label, "%s", b->help);
    }
    if (title != NULL)
        page_add(page, ROLE_TEXT, NULL, "%s", "");
}

void action_help(struct tui *tui)
{
    const struct view *view = tui_top(tui)->view;
    struct page *page = page_new("Help");
    char title[64];
    snprintf(title, sizeof title, "In %s", view->name);
    if (view->bindings != NULL)
        action_add_bindings(page, title, view->bindings);
    page_add(page, ROLE_STRONG, NULL, "%s", "Everywhere");
    page_add(page, ROLE_STRONG, "1-8", "show a view");
    page_add(page, ROLE_STRONG, "arrows, h j k l", "move the cursor");
    page_add(page, ROLE_STRONG, "PgUp PgDn g G", "one page up or down; to the start or the end");
    page_add(page, ROLE_STRONG, "s Space",
        "in lists: sort by the next column; in Clients: mark the row");
    page_add(page, ROLE_STRONG, "n N", "next or previous match of the filter");
    action_add_bindings(page, NULL, tui_view_bindings);
    action_add_bindings(page, NULL, tui_task_bindings);
    action_add_bindings(page, NULL, tui_past_bindings);
    action_add_bindings(page, NULL, tui_bindings);
    page_add(page, ROLE_STRONG, "Ctrl-Z", "suspends the dashboard; fg resumes it");
    page_add(page, ROLE_TEXT, NULL, "%s", "");
    page_add(page, ROLE_STRONG, NULL, "%s", "Mouse");
    page_add(page, ROLE_STRONG, "click",
        "on tabs, rows, column titles, shards, and the keys in the last line");
    page_add(page, ROLE_STRONG, "double click", "same as Enter");
    page_add(page, ROLE_STRONG, "right click", "lists the available actions");
    page_add(page, ROLE_STRONG, "drag",
        "on the map, marks slots; drag marked slots onto a shard to move them");
    page_add(page, ROLE_STRONG, "wheel", "zooms the map, scrolls lists");
    page_add(page, ROLE_TEXT, NULL, "%s", "");
    page_add(page, ROLE_STRONG, NULL, "%s", "Commands (press :)");
    prompt_line_help(page);
    page_add(page, ROLE_TEXT, NULL, "%s", "");
    page_add(page, ROLE_STRONG, NULL, "%s", "The map");
    page_add(page, ROLE_STRONG, "colours",
        "one per shard, the same in all views; without colours, the shard's letter, in lower case "
        "if the cell also has slots of other shards");
    page_add(page, ROLE_STRONG, "stripes", "marked slots (reverse video without colours)");
    page_add(
        page, ROLE_STRONG, draw_glyph_text(GLYPH_HATCH), "slots that are moving to another shard");
    page_add(page, ROLE_STRONG, "red, !", "slots that no node serves");
    page_show(tui, page);
}

static void action_run_key(struct tui *tui, void *context, int key)
{
    const struct layer *top = tui_top(tui);
    const struct binding *binding = binding_find(top->view->bindings, key, tui, top->state);
    if (binding != NULL && binding->run != NULL)
        binding->run(tui, top->state);
}

void action_list_actions(struct tui *tui)
{
    const struct layer *top = tui_top(tui);
    struct choice_dialog *dialog = choice_dialog_new("Actions");
    int rows = 0;
    for (const struct binding *b = top->view->bindings; b != NULL && b->key != 0; b++) {
        char name[BINDING_NAME_MAX];
        if (b->word == NULL || b->run == NULL || binding_find(b, b->key, tui, top->state) != b)
            continue;
        choice_dialog_add_row(
            dialog, b->key, -1, "%-6s %s", binding_key_name(b->key, name), b->help);
        rows++;
    }
    choice_dialog_open(tui, dialog, action_run_key, NULL);
    if (rows == 0)
        tui_close_dialog(tui);
}

enum { ANSWER_STOP = 1, ANSWER_STOP_AND_LEAVE };

static void action_stop(struct tui *tui, void *context, int value)
{
    tasks_cancel(tui->tasks);
    if (value == ANSWER_STOP_AND_LEAVE)
        tui_quit(tui);
}

static void action_update_cancel(const struct tui *tui, struct choice_dialog *dialog, void *context)
{
    if (tasks_running(tui->tasks) == NULL)
        choice_dialog_set_warning(
            dialog, "The operation has ended, so there is nothing to cancel.");
}

void action_cancel(struct tui *tui)
{
    struct choice_dialog *dialog = choice_dialog_new("Cancel the operation?");
    choice_dialog_add_text(dialog, "%s", tasks_at(tui->tasks, 0)->title);
    if (tasks_at(tui->tasks, 0)->progress.slots_total > 0)
        choice_dialog_add_text(dialog,
            "Slots that have already moved stay on their new node. Moves in "
            "progress are finished or rolled back.");
    choice_dialog_add_row(dialog, CHOICE_NOTHING, -1, "Let it continue");
    choice_dialog_add_row(dialog, ANSWER_STOP, -1, "Cancel it");
    choice_dialog_set_update(dialog, action_update_cancel);
    choice_dialog_open(tui, dialog, action_stop, NULL);
}

/* Quits the dashboard, after confirmation if an operation is running. */
static void action_end(struct tui *tui)
{
    const char *command = program_running(tui->programs);
    bool operates = tasks_running(tui->tasks) != NULL;
    if (tui->changes_config) {
        tui_show_message(
            tui, MODEL_BAD, "a configuration change is in progress: quit when it finishes");
        return;
    }
    if (!operates && command == NULL) {
        tui_quit(tui);
        return;
    }
    struct choice_dialog *dialog =
        choice_dialog_new(operates ? "An operation is running" : "A command is running");
    choice_dialog_add_text(dialog, "%s", operates ? tasks_at(tui->tasks, 0)->title : command);
    choice_dialog_set_warning(
        dialog, "It runs in this dashboard, so it can't continue after you quit.");
    choice_dialog_add_row(dialog, CHOICE_NOTHING, -1, "Stay");
    choice_dialog_add_row(dialog, ANSWER_STOP_AND_LEAVE, -1, "Cancel it, then quit");
    if (operates && command == NULL)
        choice_dialog_set_update(dialog, action_update_cancel);
    choice_dialog_open(tui, dialog, action_stop, NULL);
}

void action_switch(struct tui *tui, const char *cluster)
{
    snprintf(tui->next, sizeof tui->next, "%s", cluster);
    action_end(tui);
}

void action_quit(struct tui *tui)
{
    tui->next[0] = '\0';
    action_end(tui);
}
