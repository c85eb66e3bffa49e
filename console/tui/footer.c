/* The keys that matter most come first, because the last ones are left out if they don't fit. */
#include "console/tui/footer.h"

#include "console/model/format.h"
#include "console/tui/app.h"
#include "console/tui/past.h"
#include "console/tui/prompt.h"
#include "console/tui/tasks.h"

enum { BAR_COLUMNS = 10, MESSAGE_ROWS = 3, WIDE = 100 };

static enum role footer_severity_role(enum model_severity severity)
{
    if (severity == MODEL_BAD)
        return ROLE_BAD_TEXT;
    return severity == MODEL_GOOD ? ROLE_GOOD_TEXT : ROLE_TEXT;
}

/* Returns the next free column. */
static int footer_draw_progress(const struct task *task, struct area line)
{
    const struct operation_progress *p = &task->progress;
    struct format left;
    int col = 1;
    if (p->slots_total > 0) {
        draw_bar(
            line, 0, col, BAR_COLUMNS, p->slots_done, p->slots_total, theme_style(ROLE_DIALOG));
        col = draw_format(line, 0, col + BAR_COLUMNS + 1, theme_style(ROLE_STRONG),
            line.cols >= WIDE ? "%u/%u slots  " : "%u/%u  ", p->slots_done, p->slots_total);
    }
    if (p->cancelling || p->paused)
        return draw_text(
            line, 0, col, theme_style(ROLE_WARN_TEXT), p->cancelling ? "cancelling  " : "paused  ");
    if (p->left_ms >= 0)
        return draw_format(
            line, 0, col, theme_style(ROLE_TEXT), "%s left  ", format_duration(&left, p->left_ms));
    return p->slots_total > 0 ? col
                              : draw_text(line, 0, col, theme_style(ROLE_STRONG), "running  ");
}

static void footer_draw_keys(struct tui *tui, struct area line)
{
    const struct layer *top = tui_top(tui);
    bool in_box = tui->dialog_count > 0 && top->view->size != NULL;
    /* Help and quit always get room, except in a boxed dialog, which must show how to close it. */
    int last = line.cols - (in_box ? 0 : binding_line_width(tui, NULL, tui_bindings));
    struct area own = { line.y, line.x, 1, last };
    int col = 1;
    if (tasks_running(tui->tasks) != NULL && !in_box) {
        col = footer_draw_progress(tasks_at(tui->tasks, 0), own);
        col = binding_draw_line(tui, NULL, tui_task_bindings, own, 0, col);
    }
    col = binding_draw_line(tui, top->state, top->view->bindings, own, 0, col);
    if (!in_box)
        col = binding_draw_line(tui, NULL, tui_view_bindings, own, 0, col);
    binding_draw_line(tui, NULL, tui_bindings, line, 0, col);
}

static void footer_draw_message(struct tui *tui, struct area area)
{
    struct style style = theme_style(footer_severity_role(tui->message_severity));
    struct area measure = { 0, 0, 1000, area.cols - 1 };
    int rows = draw_wrapped(measure, 0, 1, style, tui->message, false);
    rows = rows < MESSAGE_ROWS ? rows : MESSAGE_ROWS;
    struct area place = area_rows(area, area.rows - rows, rows);
    draw_clear(place);
    place.cols--;
    draw_wrapped(place, 0, 1, style, tui->message, true);
}

void footer_draw(struct tui *tui, struct area area)
{
    struct area line = area_rows(area, area.rows - 1, 1);
    if (prompt_is_open(tui->prompt))
        prompt_draw(tui->prompt, tui, line);
    else if (tui->message[0] != '\0')
        footer_draw_message(tui, area);
    else if (past_is_shown(tui->past) && tui->dialog_count == 0)
        past_draw(tui->past, line);
    else
        footer_draw_keys(tui, line);
}
