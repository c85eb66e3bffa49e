/* The operations and commands that this dashboard has started, newest first, and details of the one
 * under the cursor: its progress or its result, and its steps with their times; for a command, its
 * latest output. Operations that run in a shell are listed, too. Those that were interrupted can be
 * resumed. */
#include "common/memory.h"
#include "common/text.h"
#include "console/model/format.h"
#include "console/operation/interrupted.h"
#include "console/operation/operation_about.h"
#include "console/tui/app.h"
#include "console/tui/choice_dialog.h"
#include "console/tui/list.h"
#include "console/tui/program.h"
#include "console/tui/tasks.h"
#include "console/tui/views.h"
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

enum {
    OTHER_COLUMNS = 26 + LIST_FIT_MAX, /* the most that the list needs besides the title */
    LIST_SHARE = 3, /* the list gets at most a third of the rows, and its titles */
    UNFINISHED_AGE_MS = 3000,
    UNFINISHED_TAKE_BACK = 1 << 30, /* added to the number of an operation, in answers */
};

/* One of three kinds. */
struct task_row {
    const struct task *task;
    int program;                         /* see program_describe; -1: not a command */
    const struct operation_entry *other; /* running in another slotctl */
    int64_t started;                     /* milliseconds since 1970 */
};

enum { TASK_ROWS_MAX = 100 };

struct tasks_view {
    struct tui *tui;
    struct list list; /* of `items`, the newest first */
    struct task_row items[TASK_ROWS_MAX];
    int count;
    struct operation_entries unfinished; /* and not running */
    int64_t read_at;                     /* client_now() when they were read; 0: never */
};

static const struct {
    const char *word;
    enum role role;
} outcomes[] = {
    [OPERATION_RUNNING] = { "running", ROLE_STRONG },
    [OPERATION_SUCCEEDED] = { "done", ROLE_GOOD_TEXT },
    [OPERATION_FAILED] = { "failed", ROLE_BAD_TEXT },
    [OPERATION_CANCELLED] = { "cancelled", ROLE_WARN_TEXT },
};

static const struct task_row *view_tasks_at(const void *items, int item)
{
    return &((const struct tasks_view *)items)->items[item];
}

static struct program_facts view_tasks_program(const void *items, int item)
{
    struct program_facts facts;
    program_describe(
        ((const struct tasks_view *)items)->tui, view_tasks_at(items, item)->program, &facts);
    return facts;
}

static uint64_t view_tasks_id(const void *items, int item)
{
    const struct task_row *task_row = view_tasks_at(items, item);
    uint64_t id = list_id_add(0, &task_row->started, sizeof task_row->started);
    return task_row->other != NULL
               ? list_id_add(id, &task_row->other->number, sizeof task_row->other->number)
               : id;
}

static void view_tasks_write_state(const void *items, int item, struct list_cell *cell)
{
    const struct task_row *task_row = view_tasks_at(items, item);
    enum operation_outcome outcome = OPERATION_RUNNING;
    bool asks = false;
    if (task_row->task != NULL) {
        outcome = task_row->task->report.outcome;
    } else if (task_row->program >= 0) {
        struct program_facts facts = view_tasks_program(items, item);
        asks = facts.asks;
        if (facts.ended != 0)
            outcome = facts.status == 0              ? OPERATION_SUCCEEDED
                      : facts.status == 128 + SIGINT ? OPERATION_CANCELLED
                                                     : OPERATION_FAILED;
    }
    snprintf(cell->text, sizeof cell->text, "%s", asks ? "asks" : outcomes[outcome].word);
    cell->style = theme_style(asks ? ROLE_WARN_TEXT : outcomes[outcome].role);
}

static void view_tasks_write_start(const void *items, int item, struct list_cell *cell)
{
    struct format moment;
    snprintf(cell->text, sizeof cell->text, "%s",
        format_moment(&moment, view_tasks_at(items, item)->started, client_wall_clock()));
}

static void view_tasks_write_title(const void *items, int item, struct list_cell *cell)
{
    const struct task_row *task_row = view_tasks_at(items, item);
    const char *title = task_row->task != NULL ? task_row->task->title : NULL;
    if (task_row->program >= 0)
        title = view_tasks_program(items, item).title;
    else if (task_row->other != NULL)
        title = json_string_value(json_object_get(task_row->other->about, "summary"));
    text_print(cell->text, sizeof cell->text, "%s", title != NULL ? title : "");
}

static int64_t view_tasks_number(const struct operation_entry *entry, const char *name)
{
    return json_integer_value(json_object_get(entry->state, name));
}

/* Its progress, or its result. */
static void view_tasks_write_progress(const void *items, int item, struct list_cell *cell)
{
    const struct task_row *task_row = view_tasks_at(items, item);
    struct format text;
    cell->text[0] = '\0';
    cell->style = theme_style(ROLE_DIM);
    if (task_row->program >= 0) {
        snprintf(cell->text, sizeof cell->text, "%s", view_tasks_program(items, item).last_row);
    } else if (task_row->other != NULL) {
        int64_t total = view_tasks_number(task_row->other, "slots_total");
        if (total > 0)
            snprintf(cell->text, sizeof cell->text, "%lld of %lld slots, elsewhere",
                (long long)view_tasks_number(task_row->other, "slots_done"), (long long)total);
        else
            snprintf(cell->text, sizeof cell->text, "elsewhere");
    } else if (task_row->task->progress.slots_total > 0) {
        const struct operation_progress *p = &task_row->task->progress;
        bool runs = task_row->task->report.outcome == OPERATION_RUNNING && p->left_ms >= 0;
        snprintf(cell->text, sizeof cell->text, "%u of %u slots%s%s%s", p->slots_done,
            p->slots_total, runs ? ", " : "", runs ? format_duration(&text, p->left_ms) : "",
            runs ? " left" : "");
    }
}

static double view_tasks_rank_start(const void *items, int item)
{
    return (double)view_tasks_at(items, item)->started;
}

static const struct list_column view_tasks_columns[] = {
    { "state", 9, .write = view_tasks_write_state },
    { "started", 12, .write = view_tasks_write_start, .rank = view_tasks_rank_start, .down = true,
        .drop = 1 },
    { "task", LIST_REST, .write = view_tasks_write_title },
    { "progress", LIST_FIT, .write = view_tasks_write_progress },
    {},
};

static const struct list_kind view_tasks_kind = { view_tasks_columns, view_tasks_id,
    .keeps_top = true };

static void *view_tasks_open(struct tui *tui)
{
    struct tasks_view *view = memory_alloc_zeroed(1, sizeof *view);
    view->tui = tui;
    list_init(&view->list, &view_tasks_kind);
    return view;
}

static void view_tasks_close(struct tui *tui, void *state)
{
    struct tasks_view *view = state;
    operation_file_free_all(&view->unfinished);
    list_free(&view->list);
    free(view);
}

/* --- Unfinished operations --- */

static void view_tasks_read_unfinished(struct tui *tui, struct tasks_view *view)
{
    if (tui->live == NULL || tui->live->rounds == 0 ||
        (view->read_at != 0 && client_now() - view->read_at < UNFINISHED_AGE_MS))
        return;
    operation_file_free_all(&view->unfinished);
    interrupted_read(tui->live, &view->unfinished);
    view->read_at = client_now();
}

/* --- The items --- */

static void view_tasks_add(struct tasks_view *view, const struct task_row *task_row)
{
    if (view->count == TASK_ROWS_MAX)
        return;
    int at = view->count++;
    for (; at > 0 && view->items[at - 1].started < task_row->started; at--)
        view->items[at] = view->items[at - 1];
    view->items[at] = *task_row;
}

/* Operations of other slotctl processes, excluding this one and the commands started at ":". */
static void view_tasks_add_others(struct tui *tui, struct tasks_view *view)
{
    for (size_t i = 0; i < view->unfinished.count; i++) {
        const struct operation_entry *entry = &view->unfinished.items[i];
        pid_t pid = (pid_t)view_tasks_number(entry, "pid");
        if (entry->running && pid != getpid() && !program_has_process(tui, pid))
            view_tasks_add(
                view, &(struct task_row){ NULL, -1, entry, view_tasks_number(entry, "started") });
    }
}

static struct list *view_tasks_list(struct tui *tui, void *state)
{
    struct tasks_view *view = state;
    const struct task *task;
    struct program_facts facts;
    view->count = 0;
    view_tasks_read_unfinished(tui, view);
    for (unsigned i = 0; (task = tasks_at(tui->tasks, i)) != NULL; i++)
        view_tasks_add(view, &(struct task_row){ task, -1, NULL, task->started });
    for (int i = 0; i < program_count(tui); i++) {
        program_describe(tui, i, &facts);
        view_tasks_add(view, &(struct task_row){ NULL, i, NULL, facts.started });
    }
    view_tasks_add_others(tui, view);
    list_update(&view->list, view, view->count);
    return &view->list;
}

static unsigned view_tasks_count_unfinished(const struct tasks_view *view)
{
    unsigned count = 0;
    for (size_t i = 0; i < view->unfinished.count; i++)
        count += !view->unfinished.items[i].running;
    return count;
}

static bool view_tasks_has_unfinished(struct tui *tui, void *state)
{
    return view_tasks_count_unfinished(state) > 0;
}

/* The command shows its plan, and asks for confirmation. */
static void view_tasks_resume(struct tui *tui, void *context, int answer)
{
    char number[16];
    bool back = answer >= UNFINISHED_TAKE_BACK;
    snprintf(number, sizeof number, "%d", back ? answer - UNFINISHED_TAKE_BACK : answer);
    struct bytes words[] = { BYTES("resume"), bytes_of(number), BYTES("--back") };
    program_run(tui, words, back ? 3 : 2);
}

static void view_tasks_ask_unfinished(struct tui *tui, void *state)
{
    const struct tasks_view *view = state;
    struct choice_dialog *dialog = choice_dialog_new("Unfinished operations");
    choice_dialog_add_text(dialog, "Choose an operation. Its plan is shown first.");
    for (size_t i = 0; i < view->unfinished.count; i++) {
        const struct operation_entry *entry = &view->unfinished.items[i];
        const char *summary = json_string_value(json_object_get(entry->about, "summary"));
        if (entry->running)
            continue;
        choice_dialog_add_row(dialog, (int)entry->number, -1, "finish %u: %.300s", entry->number,
            summary != NULL ? summary : "");
        if (operation_about_can_undo(entry->about, tui->live, NULL))
            choice_dialog_add_row(dialog, (int)entry->number + UNFINISHED_TAKE_BACK, -1,
                "undo %u%s", entry->number,
                json_object_get(entry->state, "is_blocked") != NULL ? " (fix its error first)"
                                                                    : "");
    }
    choice_dialog_open(tui, dialog, view_tasks_resume, NULL);
}

/* --- Drawing --- */

static int view_tasks_draw_progress(const struct task *task, struct area area, int row)
{
    const struct operation_progress *p = &task->progress;
    struct format a, b;
    struct style text = theme_style(ROLE_TEXT);
    if (p->slots_total > 0) {
        int width = area.cols - 22;
        draw_bar(area, row, 0, width, p->slots_done, p->slots_total, theme_style(ROLE_DIALOG));
        draw_format(area, row++, width + 1, theme_style(ROLE_STRONG), "%3.0f%%  %u/%u",
            100.0 * p->slots_done / p->slots_total, p->slots_done, p->slots_total);
        int col = draw_format(area, row, 0, text, "%s moved", format_keys(&a, p->keys_done));
        if (p->keys_total >= 0)
            col = draw_format(area, row, col, text, " of %s", format_count(&a, p->keys_total));
        if (p->bytes_done > 0)
            col = draw_format(area, row, col, text, ", about %s", format_bytes(&a, p->bytes_done));
        if (p->slot >= 0)
            draw_format(area, row, col, text, ", moving slot %d", p->slot);
        row++;
    }
    int col = draw_format(area, row, 0, text, "%s", format_duration(&a, p->elapsed_ms));
    if (p->slots_total > 0)
        col = draw_format(area, row, col, text, ", %s slots/s, %s keys/s",
            format_short(&a, p->slots_rate), format_short(&b, p->keys_rate));
    if (p->left_ms >= 0 && task->report.outcome == OPERATION_RUNNING)
        col = draw_format(area, row, col, text, ", about %s left", format_duration(&a, p->left_ms));
    if (p->cancelling || p->paused)
        draw_text(area, row, col + 2, theme_style(ROLE_WARN_TEXT),
            p->cancelling ? "cancelling" : "paused");
    return row + 1;
}

static int view_tasks_draw_report(const struct task *task, struct area area, int row)
{
    const struct operation_report *report = &task->report;
    if (report->text[0] != '\0')
        row += draw_wrapped(
            area, row, 0, theme_style(outcomes[report->outcome].role), report->text, true);
    if (report->state[0] != '\0')
        row += draw_wrapped(area, row, 0, theme_style(ROLE_TEXT), report->state, true);
    if (report->resume[0] != '\0') {
        draw_text(area, row++, 0, theme_style(ROLE_DIM), "to continue:");
        row += draw_wrapped(area, row, 2, theme_style(ROLE_STRONG), report->resume, true);
    }
    return row;
}

/* What the operation has reported; only the end of it if it doesn't all fit. */
static void view_tasks_draw_phases(const struct task *task, struct area area, int row)
{
    enum { COLUMN = 11 };
    struct style text = theme_style(ROLE_TEXT);
    int first = (int)task->line_count, room = area.rows - row;
    while (first > 0) {
        room -= draw_wrapped(area, row, COLUMN, text, task->lines[first - 1].text, false);
        if (room < 0)
            break;
        first--;
    }
    for (int i = first; i < (int)task->line_count; i++) {
        struct format at;
        draw_right(area, row, COLUMN - 2, theme_style(ROLE_DIM),
            format_duration(&at, task->lines[i].at_ms));
        row += draw_wrapped(area, row, COLUMN, text, task->lines[i].text, true);
    }
}

static void view_tasks_draw_task(const struct task *task, struct area area)
{
    int row = 0;
    if (draw_text_width(task->title) >
        area.cols - OTHER_COLUMNS) /* the list shows only its start */
        row = draw_wrapped(area, 0, 0, theme_style(ROLE_STRONG), task->title, true);
    if (task->report.outcome == OPERATION_RUNNING)
        row = view_tasks_draw_progress(task, area, row);
    else
        row = view_tasks_draw_report(task, area, row);
    view_tasks_draw_phases(task, area, row + 1);
}

/* Takes the last row from the area. */
static struct area view_tasks_last_row(struct area *area)
{
    area->rows--;
    return (struct area){ area->y + area->rows, area->x, 1, area->cols };
}

/* A command's latest output is in the list; its page has the rest. */
static void view_tasks_draw_command(const struct program_facts *facts, struct area area)
{
    struct format took;
    int64_t end = facts->ended != 0 ? facts->ended : client_wall_clock();
    int row = draw_wrapped(area, 0, 0, theme_style(ROLE_STRONG), facts->title, true);
    row += draw_wrapped(area, row, 0, theme_style(ROLE_TEXT), facts->last_row, true);
    draw_format(area, row, 0, theme_style(ROLE_DIM), "%s %s",
        facts->ended != 0 ? "took" : "running for", format_duration(&took, end - facts->started));
}

static void view_tasks_draw_other(const struct operation_entry *entry, struct area area)
{
    const char *summary = json_string_value(json_object_get(entry->about, "summary"));
    const char *host = json_string_value(json_object_get(entry->state, "host"));
    struct format keys, time;
    char text[300];
    int row = 0;
    text_print(text, sizeof text, "%s", summary != NULL ? summary : "");
    row += draw_wrapped(area, row, 0, theme_style(ROLE_STRONG), text, true);
    if (view_tasks_number(entry, "keys_done") > 0)
        draw_format(area, row++, 0, theme_style(ROLE_TEXT), "%s moved",
            format_keys(&keys, view_tasks_number(entry, "keys_done")));
    text_print(text, sizeof text, "run by another slotctl: process %lld on %s, for %s",
        (long long)view_tasks_number(entry, "pid"), host != NULL ? host : "?",
        format_duration(&time, client_wall_clock() - view_tasks_number(entry, "started")));
    draw_wrapped(area, row, 0, theme_style(ROLE_DIM), text, true);
}

static void view_tasks_draw(struct tui *tui, void *state, struct area area)
{
    struct tasks_view *view = state;
    struct list *list = view_tasks_list(tui, view);
    unsigned unfinished = view_tasks_count_unfinished(view);
    if (unfinished > 0)
        draw_format(view_tasks_last_row(&area), 0, 1, theme_style(ROLE_WARN_TEXT),
            "%u unfinished operation%s: r resumes", unfinished, unfinished == 1 ? "" : "s");
    int count = view->count, most = area.rows / LIST_SHARE + 1;
    if (count == 0) {
        area.x++;
        area.cols -= 2;
        draw_wrapped(area, 1, 0, theme_style(ROLE_DIM),
            "No task has been started here yet. Mark slots on the map (2) and press r to move "
            "them, or press f to fail over the shard under the cursor.",
            true);
        return;
    }
    int rows = count + 1 < most ? count + 1 : most, item = list_current(list);
    list_draw(list, area_rows(area, 0, rows));
    struct area details = area_rows(area, rows + 1, area.rows - rows - 1);
    details.x++;
    details.cols -= 2;
    if (item >= 0 && view->items[item].task != NULL) {
        view_tasks_draw_task(view->items[item].task, details);
    } else if (item >= 0 && view->items[item].program >= 0) {
        struct program_facts facts = view_tasks_program(view, item);
        view_tasks_draw_command(&facts, details);
    } else if (item >= 0) {
        view_tasks_draw_other(view->items[item].other, details);
    }
}

static bool view_tasks_is_on_command(struct tui *tui, void *state)
{
    const struct tasks_view *view = state;
    int item = list_current(&view->list);
    return item >= 0 && item < view->count && view->items[item].program >= 0;
}

static void view_tasks_show_command(struct tui *tui, void *state)
{
    const struct tasks_view *view = state;
    program_show_page(tui, view->items[list_current(&view->list)].program);
}

/* While an operation of the dashboard itself runs, p and x refer to that. */
static bool view_tasks_controls_command(struct tui *tui, void *state)
{
    const struct tasks_view *view = state;
    return tasks_running(tui->tasks) == NULL && view_tasks_is_on_command(tui, state) &&
           view_tasks_program(view, list_current(&view->list)).ended == 0;
}

static void view_tasks_cancel_command(struct tui *tui, void *state)
{
    const struct tasks_view *view = state;
    program_cancel(tui, view->items[list_current(&view->list)].program);
}

static void view_tasks_explain_pause(struct tui *tui, void *state)
{
    tui_show_message(tui, MODEL_NEUTRAL,
        "a command can't be paused; x cancels it, and :resume continues a move");
}

static const struct binding view_tasks_bindings[] = {
    { '\r', .word = "output", .run = view_tasks_show_command,
        .is_available = view_tasks_is_on_command,
        .help = "shows the output of the command, where it can also be cancelled" },
    { 'x', .word = "cancel", .run = view_tasks_cancel_command,
        .is_available = view_tasks_controls_command,
        .help = "cancels the command, as Ctrl-C does in a shell" },
    { 'p', .run = view_tasks_explain_pause, .is_available = view_tasks_controls_command },
    { 'r', .word = "resume", .run = view_tasks_ask_unfinished,
        .is_available = view_tasks_has_unfinished,
        .help = "finishes or undoes an interrupted operation; asks first" },
    {},
};

const struct view view_tasks = {
    .name = "Tasks",
    .bindings = view_tasks_bindings,
    .open = view_tasks_open,
    .close = view_tasks_close,
    .draw = view_tasks_draw,
    .list = view_tasks_list,
};
