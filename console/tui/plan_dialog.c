/* While the dialog is open, the keys of the slots that would move are counted. Then the plan is
 * made again, because its duration depends on them. */
#include "console/tui/plan_dialog.h"

#include "common/memory.h"
#include "console/model/baseline.h"
#include "console/model/format.h"
#include "console/model/poll.h"
#include "console/operation/operation_file.h"
#include "console/operation/plan_risks.h"
#include "console/tui/app.h"
#include "console/tui/key_counter.h"
#include "console/tui/node_text.h"
#include "console/tui/scroll.h"
#include "console/tui/tasks.h"
#include <ncurses.h>
#include <stdio.h>
#include <stdlib.h>
#include <time.h>

enum {
    PLAN_COUNT_AGE_MS = 10000,
    PLAN_RECOUNTS_MAX = 3,
    PLAN_WIDTH = 74,
    PLAN_TABLE_MAX = 12,
    PLAN_BAR = 12,
    FILE_MAX = 64
};

enum { PLAN_FRAME = 2 };

struct plan_dialog {
    const char *title;
    plan_dialog_planner *make;
    void *request;             /* owned */
    struct plan plan;          /* without steps if there is no plan; the reason is in `error` */
    struct baseline *baseline; /* owned; of the plan */
    struct error error;
    struct address new_node; /* polled before the plan is made */
    bool added_seed;         /* the node is in the model only for this dialog */
    uint64_t round;          /* model->rounds when the node has answered or timed out */
    bool asking;             /* the node hasn't done either yet */
    bool counting;           /* keys are being counted; then the plan is made again */
    bool uses_findings;      /* which reflect a count only after the next merge */
    int64_t counted_at;      /* client_now() when the first count ended; 0: it hasn't */
    bool has_asked_targets;  /* for their keys in the slots of others */
    int recounts;            /* how often that has failed */
    struct scroll scroll;    /* its cursor is the first row that is shown */
    int shown;               /* rows for which there is room */
    int rows;                /* the dialog's greatest height so far: it doesn't shrink while open */
};

/* A target may have an outdated copy of the slots that it would get. */
static void plan_dialog_count_targets(struct tui *tui, struct plan_dialog *dialog)
{
    for (size_t i = 0; !dialog->has_asked_targets && i < tui->model->node_count; i++) {
        if (plan_risks_needs_count(&dialog->plan, tui->model->nodes[i])) {
            key_counter_request_strays(tui->key_counter, &tui->model->nodes[i]->id);
            dialog->counting = true;
        }
    }
    dialog->has_asked_targets = true;
}

static bool plan_dialog_make(struct tui *tui, struct plan_dialog *dialog)
{
    struct plan plan = {};
    plan_free(&dialog->plan);
    dialog->plan = plan; /* an earlier plan must not survive a refusal */
    if (!dialog->make(tui, dialog->request, &plan, &dialog->error))
        return false;
    operation_file_note_others(&plan);
    dialog->plan = plan;
    struct slot_set named = plan_named_slots(&plan);
    free(dialog->baseline);
    dialog->baseline = baseline_take(tui->model, &named);
    plan_dialog_count_targets(tui, dialog);
    return true;
}

static bool plan_dialog_has_plan(struct tui *tui, void *state)
{
    return ((struct plan_dialog *)state)->plan.step_count > 0;
}

/* Counts whatever is still unknown for any slot. False: everything is known. */
static bool plan_dialog_count_all(struct tui *tui, struct plan_dialog *dialog)
{
    struct slot_set all = {};
    unsigned wanted, answered;
    slot_set_add_range(&all, 0, SLOT_COUNT - 1);
    key_counter_request_bytes(tui->key_counter, &all, PLAN_COUNT_AGE_MS);
    return dialog->counting = key_counter_progress(tui->key_counter, &wanted, &answered);
}

static bool plan_dialog_has_counted(struct tui *tui, struct plan_dialog *dialog)
{
    unsigned asked, answered;
    if (!dialog->counting || key_counter_progress(tui->key_counter, &asked, &answered))
        return false;
    if (dialog->uses_findings && dialog->counted_at == 0) {
        dialog->counted_at = client_now();
        model_poll_request_round(tui->model);
    }
    return !dialog->uses_findings || tui->model->merged_at > dialog->counted_at;
}

/* Makes the plan again if the node has answered, or the keys have been counted. */
static void plan_dialog_update(struct tui *tui, struct plan_dialog *dialog)
{
    bool has_answered = dialog->asking && tui->model->rounds >= dialog->round;
    bool has_counted = plan_dialog_has_counted(tui, dialog);
    if (!has_answered && !has_counted)
        return;
    dialog->asking = dialog->asking && !has_answered;
    dialog->counting = dialog->counting && !has_counted;
    if (!plan_dialog_make(tui, dialog) && has_counted && dialog->recounts++ < PLAN_RECOUNTS_MAX)
        plan_dialog_count_all(tui, dialog); /* a node may have been too busy to answer */
}

static void plan_dialog_close(struct tui *tui, void *state)
{
    struct plan_dialog *dialog = state;
    if (dialog->added_seed)
        model_drop_seed(tui->model, &dialog->new_node);
    plan_free(&dialog->plan);
    free(dialog->baseline);
    free(dialog->request);
    free(dialog);
}

/* Writes something about the plan as a text, which the caller frees. */
static char *plan_dialog_text(
    const struct plan *plan, void (*write)(const struct plan *, struct buffer *))
{
    struct buffer text = {};
    write(plan, &text);
    buffer_terminate(&text);
    return text.data;
}

/* The table has a row for each primary, but only if slots move. */
static int plan_dialog_table_rows(const struct plan *plan)
{
    int rows = 0;
    for (size_t i = 0; plan_slot_count(plan) > 0 && i < plan->node_count; i++)
        rows += plan->nodes[i].primary;
    return rows;
}

/* The text above the table. The caller frees it. */
static char *plan_dialog_summary(const struct plan_dialog *dialog)
{
    struct buffer text = {};
    if (dialog->plan.step_count > 0) {
        plan_write_summary(&dialog->plan, &text);
    } else if (dialog->asking) {
        char where[ADDRESS_TEXT_MAX];
        address_format(where, &dialog->new_node);
        buffer_printf(&text, "querying %s", where);
    } else if (dialog->counting) {
        buffer_append_text(&text, "counting the keys of all slots");
    } else {
        buffer_append_text(&text, dialog->error.text);
    }
    buffer_terminate(&text);
    return text.data;
}

static int plan_dialog_node_shard(const struct model *model, const struct plan_node *node)
{
    int index = model_find_id(model, &node->id);
    return index == MODEL_NOBODY ? -1 : model->nodes[index]->shard;
}

/* Where the columns of the table begin. Each number is followed by its bar, if there is room. */
struct plan_columns {
    int before, bar, arrow, after;
};

static struct plan_columns plan_dialog_columns(struct area area)
{
    static const struct plan_columns wide = { 24, PLAN_BAR, 24 + PLAN_BAR + 8, 24 + PLAN_BAR + 11 },
                                     narrow = { 16, 0, 24, 26 };
    return area.cols > wide.after + 7 + PLAN_BAR ? wide : narrow;
}

/* A node's share of whatever the plan balances. */
static const char *plan_dialog_load(const struct plan *plan, int64_t load, struct format *text)
{
    if (plan->by == PLAN_BY_BYTES)
        return format_bytes(text, load);
    if (plan->by == PLAN_BY_KEYS)
        return format_short(text, (double)load);
    snprintf(text->text, sizeof text->text, "%lld", (long long)load);
    return text->text;
}

static void plan_dialog_draw_node(const struct model *model, const struct plan *plan,
    const struct plan_node *node, int64_t most, struct area area, int row)
{
    int64_t before = plan_load_before(plan, node), after = plan_load_after(plan, node);
    struct style text = theme_style(ROLE_TEXT);
    int shard = plan_dialog_node_shard(model, node);
    struct style bar = shard >= 0 ? theme_shard(model->shards[shard].number) : text;
    bool same = before == after;
    struct plan_columns at = plan_dialog_columns(area);
    struct format number;
    node_text_draw_letter(model, area, row, 0, shard);
    draw_shortened(area, row, 2, at.before - 2, text, node->name);
    draw_right(area, row, at.before + 6, text, plan_dialog_load(plan, before, &number));
    draw_bar(area, row, at.before + 7, at.bar, (double)before, (double)most, bar);
    draw_glyph(area, row, at.arrow, theme_style(ROLE_DIM), GLYPH_ARROW);
    draw_right(area, row, at.after + 6, theme_style(same ? ROLE_DIM : ROLE_STRONG),
        plan_dialog_load(plan, after, &number));
    draw_bar(area, row, at.after + 7, at.bar, (double)after, (double)most, bar);
}

static void plan_dialog_draw_table(
    const struct model *model, const struct plan *plan, struct area area, int row)
{
    struct style dim = theme_style(ROLE_DIM);
    int64_t most = 1;
    char title[16];
    snprintf(title, sizeof title, "%s now", plan_measure_name(plan->by));
    draw_text(area, row, 2, dim, "primary");
    draw_right(area, row, plan_dialog_columns(area).before + 6, dim, title);
    draw_right(area, row, plan_dialog_columns(area).after + 6, dim, "after");
    for (size_t i = 0; i < plan->node_count; i++) {
        int64_t before = plan_load_before(plan, &plan->nodes[i]);
        int64_t after = plan_load_after(plan, &plan->nodes[i]);
        most = before > most ? before : most;
        most = after > most ? after : most;
    }
    for (int shard = -1; shard < (int)model->shard_count; shard++) {
        for (size_t i = 0; i < plan->node_count; i++)
            if (plan->nodes[i].primary && plan_dialog_node_shard(model, &plan->nodes[i]) == shard)
                plan_dialog_draw_node(model, plan, &plan->nodes[i], most, area, ++row);
    }
}

static void plan_dialog_draw_duration(
    struct tui *tui, const struct plan *plan, struct area area, int row)
{
    struct format time;
    unsigned asked = 0, answered = 0;
    if (key_counter_progress(tui->key_counter, &asked, &answered) && asked > 0)
        draw_format(area, row, 0, theme_style(ROLE_DIM), "counting keys: %d%%",
            (int)(100 * answered / asked));
    else if (plan->seconds >= 0)
        draw_format(area, row, 0, theme_style(ROLE_TEXT), "takes about %s",
            format_duration(&time, (plan->seconds > 0 ? plan->seconds : 1) * 1000));
}

/* Draws everything from `row` on, and returns how many rows it needs. The losses come first, and
 * the notes before the table, because they explain them. */
static int plan_dialog_draw_all(
    struct tui *tui, const struct plan_dialog *dialog, struct area area, int row)
{
    const struct plan *plan = &dialog->plan;
    bool failed = plan->step_count == 0 && !dialog->asking && !dialog->counting;
    int first = row, table = plan_dialog_table_rows(plan);
    char *summary = plan_dialog_summary(dialog);
    struct style style = theme_style(failed ? ROLE_BAD_TEXT : ROLE_STRONG);
    row += draw_wrapped(area, row, 0, theme_style(ROLE_BAD_TEXT), plan_losses(plan), true);
    row += draw_wrapped(area, row, 0, style, summary, true);
    free(summary);
    if (table > 0)
        plan_dialog_draw_duration(tui, plan, area, row++);
    if (plan->method[0] != '\0')
        row += draw_wrapped(area, row, 0, theme_style(ROLE_TEXT), plan->method, true);
    if (plan->notes[0] != '\0')
        row += 1 + draw_wrapped(area, row + 1, 0, theme_style(ROLE_DIM), plan->notes, true);
    if (table > 0) {
        plan_dialog_draw_table(tui->model, plan, area, row + 1);
        row += table + 2;
    }
    return row - first;
}

static void plan_dialog_size(struct tui *tui, void *state, int *rows, int *cols)
{
    struct plan_dialog *dialog = state;
    plan_dialog_update(tui, dialog);
    tasks_watch_baseline(tui->tasks);
    *cols = *cols < PLAN_WIDTH ? *cols : PLAN_WIDTH;
    struct area measure = { 0, 0, 0, *cols - 4 }; /* without rows, nothing is drawn */
    int table = plan_dialog_table_rows(&dialog->plan);
    *rows = plan_dialog_draw_all(tui, dialog, measure, 0) + PLAN_FRAME;
    if (table > PLAN_TABLE_MAX)
        *rows -= table - PLAN_TABLE_MAX;
    if (*rows < dialog->rows)
        *rows = dialog->rows;
    dialog->rows = *rows;
}

/* What doesn't fit can be reached by scrolling. */
static void plan_dialog_draw(struct tui *tui, void *state, struct area area)
{
    struct plan_dialog *dialog = state;
    struct area measure = { 0, 0, 0, area.cols }, place = area;
    int needed = plan_dialog_draw_all(tui, dialog, measure, 0);
    if (needed > area.rows) { /* the last column is for the arrows */
        place.cols = measure.cols = area.cols - 1;
        needed = plan_dialog_draw_all(tui, dialog, measure, 0);
    }
    dialog->shown = area.rows;
    scroll_fit(&dialog->scroll, needed > area.rows ? needed - area.rows + 1 : 1, 1);
    plan_dialog_draw_all(tui, dialog, place, -dialog->scroll.cursor);
    scroll_draw_arrows(&dialog->scroll, area);
}

static bool plan_dialog_is_cut(struct tui *tui, void *state)
{
    return ((const struct plan_dialog *)state)->scroll.count > 1;
}

static void plan_dialog_run(struct tui *tui, void *state)
{
    struct plan_dialog *dialog = state;
    if (tasks_check_baseline(tui->tasks, dialog->baseline))
        tasks_start(tui->tasks, &dialog->plan);
    tui_close_dialog(tui);
}

/* The name of the file begins with the command's first word: reshard-20260131-120000.slotctl */
static void plan_dialog_name_file(const char *command, char name[FILE_MAX])
{
    time_t now = time(NULL);
    struct tm parts;
    char when[32];
    localtime_r(&now, &parts);
    strftime(when, sizeof when, "%Y%m%d-%H%M%S", &parts);
    snprintf(name, FILE_MAX, "%.*s-%s.slotctl", (int)strcspn(command, " "), command, when);
}

/* Writes the summary as a comment, and the command. False: errno is set. */
static bool plan_dialog_write_file(const char *name, const char *summary, const char *command)
{
    FILE *file = fopen(name, "wx");
    if (file == NULL)
        return false;
    bool written = fprintf(file, "# %s\n%s\n", summary, command) > 0;
    return fclose(file) == 0 && written;
}

static void plan_dialog_save(struct tui *tui, void *state)
{
    struct plan_dialog *dialog = state;
    char name[FILE_MAX];
    char *summary = plan_dialog_text(&dialog->plan, plan_write_summary);
    char *command = plan_dialog_text(&dialog->plan, plan_write_command);
    plan_dialog_name_file(command, name);
    if (plan_dialog_write_file(name, summary, command)) {
        tui_close_dialog(tui);
        tui_show_message(tui, MODEL_GOOD, "saved; run it with: slotctl ... batch %s", name);
    } else {
        tui_show_message(tui, MODEL_BAD, "can't write %s in the current directory: %m", name);
    }
    free(summary);
    free(command);
}

static void plan_dialog_leave(struct tui *tui, void *state)
{
    tui_close_dialog(tui);
}

static bool plan_dialog_key(struct tui *tui, void *state, int key)
{
    struct plan_dialog *dialog = state;
    if (key == '\r' && (dialog->asking || dialog->counting)) {
        tui_show_message(tui, MODEL_NEUTRAL, "the plan isn't ready yet: wait a moment");
        return true;
    }
    if (key == KEY_NPAGE || key == KEY_PPAGE) {
        scroll_move(&dialog->scroll, key == KEY_NPAGE ? dialog->shown - 1 : 1 - dialog->shown);
        return true;
    }
    return scroll_key(&dialog->scroll, key);
}

static void plan_dialog_mouse(struct tui *tui, void *state, const struct mouse *mouse)
{
    struct plan_dialog *dialog = state;
    scroll_mouse(&dialog->scroll, (struct area){}, mouse);
}

static const char *plan_dialog_title(void *state)
{
    return ((struct plan_dialog *)state)->title;
}

static const struct binding plan_dialog_bindings[] = {
    { '\r', .word = "run it", .help = "runs the plan that is shown", .run = plan_dialog_run,
        .is_available = plan_dialog_has_plan },
    { KEY_NPAGE, .other_key = KEY_PPAGE, .word = "more", .is_available = plan_dialog_is_cut,
        .help = "scrolls the plan if it doesn't fit on the screen" },
    { KEY_ESCAPE, .word = "close", .help = "closes the dialog and changes nothing",
        .run = plan_dialog_leave },
    { 'd', .word = "save as batch command", .help = "saves the plan as a file for slotctl batch",
        .run = plan_dialog_save, .is_available = plan_dialog_has_plan },
    {},
};

static const struct view plan_dialog_view = {
    .name = "plan",
    .title = plan_dialog_title,
    .close = plan_dialog_close,
    .size = plan_dialog_size,
    .draw = plan_dialog_draw,
    .mouse = plan_dialog_mouse,
    .key = plan_dialog_key,
    .bindings = plan_dialog_bindings,
};

static struct plan_dialog *plan_dialog_new(
    const char *title, plan_dialog_planner *make, void *request)
{
    struct plan_dialog *dialog = memory_alloc_zeroed(1, sizeof *dialog);
    dialog->title = title;
    dialog->make = make;
    dialog->request = request;
    return dialog;
}

void plan_dialog_open(struct tui *tui, const char *title, plan_dialog_planner *make, void *request)
{
    struct plan_dialog *dialog = plan_dialog_new(title, make, request);
    if (!plan_dialog_make(tui, dialog)) {
        tui_show_message(tui, MODEL_BAD, "%s", dialog->error.text);
        plan_dialog_close(tui, dialog);
        return;
    }
    struct slot_set measured;
    plan_slots_to_measure(&dialog->plan, tui->model, &measured);
    dialog->counting = !slot_set_is_empty(&measured);
    if (dialog->counting)
        key_counter_request_bytes(tui->key_counter, &measured, PLAN_COUNT_AGE_MS);
    tui_open_dialog(tui, &plan_dialog_view, dialog);
}

void plan_dialog_open_counted(
    struct tui *tui, const char *title, plan_dialog_planner *make, void *request)
{
    struct plan_dialog *dialog = plan_dialog_new(title, make, request);
    if (!plan_dialog_count_all(tui, dialog))
        plan_dialog_make(tui, dialog);
    tui_open_dialog(tui, &plan_dialog_view, dialog);
}

void plan_dialog_open_counted_everywhere(
    struct tui *tui, const char *title, plan_dialog_planner *make, void *request)
{
    struct plan_dialog *dialog = plan_dialog_new(title, make, request);
    dialog->counting = dialog->uses_findings = true;
    key_counter_request_everywhere(tui->key_counter);
    tui_open_dialog(tui, &plan_dialog_view, dialog);
}

void plan_dialog_open_with(struct tui *tui, const char *title, plan_dialog_planner *make,
    void *request, const struct address *node)
{
    struct plan_dialog *dialog = plan_dialog_new(title, make, request);
    dialog->new_node = *node;
    dialog->asking = true;
    dialog->added_seed = model_add_seed(tui->model, node);
    dialog->round = model_poll_request_round(tui->model);
    tui_open_dialog(tui, &plan_dialog_view, dialog);
}
