/* A dialog that shows a plan: what it does, how many slots each primary has before and after it,
 * and how long it takes. The user can run the plan, or save it as a line for `slotctl batch`. */
#ifndef CONSOLE_TUI_PLAN_DIALOG_H
#define CONSOLE_TUI_PLAN_DIALOG_H

#include "console/operation/plan.h"

struct tui;

/* Makes the plan for a request from the current model. It is called again when the model knows
 * more. */
typedef bool plan_dialog_planner(
    const struct tui *tui, const void *request, struct plan *plan, struct error *error);

/* Makes the plan and opens the dialog, or shows a message that says why there is no plan. The title
 * must be a constant. The request is freed with free(). */
void plan_dialog_open(struct tui *tui, const char *title, plan_dialog_planner *make, void *request);
/* The same for a plan that needs the keys and bytes of all slots. They are counted first, while the
 * dialog is open. */
void plan_dialog_open_counted(
    struct tui *tui, const char *title, plan_dialog_planner *make, void *request);
/* The same for a plan that depends on which nodes have keys of slots that they don't own. */
void plan_dialog_open_counted_everywhere(
    struct tui *tui, const char *title, plan_dialog_planner *make, void *request);
/* The same for a plan about a node that may not be in the model yet. The node is asked first, while
 * the dialog is open. */
void plan_dialog_open_with(struct tui *tui, const char *title, plan_dialog_planner *make,
    void *request, const struct address *node);

#endif
