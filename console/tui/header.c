/* The first line must be enough for a user who reads nothing else. */
#include "console/tui/header.h"

#include "console/model/format.h"
#include "console/model/shown_time.h"
#include "console/tui/app.h"
#include "console/tui/click_areas.h"
#include "console/tui/node_text.h"
#include <stdio.h>
#include <string.h>

enum {
    NAME_COLUMNS = 24,
    TOTALS_TEXT = 160,
    TOTALS_LINE_ROWS = 20 /* shorter screens have no separate line for the totals */
};

static const struct {
    const char *word;
    enum role badge, text;
} verdict_looks[] = {
    [MODEL_WAITING] = { "...", ROLE_TAB, ROLE_DIM },
    [MODEL_OK] = { "OK", ROLE_OK, ROLE_TEXT },
    [MODEL_WARNING] = { "WARN", ROLE_WARN, ROLE_WARN_TEXT },
    [MODEL_FAIL] = { "FAIL", ROLE_BAD, ROLE_BAD },
};

/* --- Totals --- */

enum total { TOTAL_NODES, TOTAL_SLOTS, TOTAL_KEYS, TOTAL_OPS, TOTAL_MEMORY, TOTAL_SHARDS };

/* Which totals are shown: the first form that fits. What changes least is left out first. */
static const struct header_form {
    enum total first, last;
    bool brief;
} header_forms[] = {
    { TOTAL_NODES, TOTAL_SHARDS, false },
    { TOTAL_NODES, TOTAL_MEMORY, false },
    { TOTAL_SLOTS, TOTAL_MEMORY, false },
    { TOTAL_KEYS, TOTAL_MEMORY, false },
    { TOTAL_KEYS, TOTAL_MEMORY, true },
    { TOTAL_OPS, TOTAL_MEMORY, true },
    { TOTAL_MEMORY, TOTAL_MEMORY, true },
};
enum { HEADER_FORMS = sizeof header_forms / sizeof *header_forms, WITHOUT_SHARDS = 1 };

/* Whether nodes answer, and none of them has reported its figures. */
static bool header_is_denied_info(const struct model *model)
{
    bool answers = false;
    for (size_t i = 0; i < model->node_count; i++) {
        if (model->nodes[i]->figures_at != 0)
            return false;
        answers |= model->nodes[i]->contact == MODEL_ANSWERED;
    }
    return answers;
}

/* Returns the columns that it takes. */
static int header_write_form(
    const struct model *model, const struct header_form *form, char text[TOTALS_TEXT])
{
    struct format keys, ops, memory;
    unsigned nodes = (unsigned)model->node_count, shards = (unsigned)model->shard_count;
    char totals[TOTAL_SHARDS + 1][FORMAT_MAX + 8];
    format_count(&keys, model->keys);
    if (form->brief)
        format_short(&keys, (double)model->keys);
    snprintf(totals[TOTAL_NODES], sizeof *totals, "%u node%s", nodes, nodes == 1 ? "" : "s");
    snprintf(totals[TOTAL_SLOTS], sizeof *totals, "%u slots", model->served);
    snprintf(
        totals[TOTAL_KEYS], sizeof *totals, "%s key%s", keys.text, model->keys == 1 ? "" : "s");
    snprintf(totals[TOTAL_OPS], sizeof *totals, "%s%s", format_short(&ops, model->ops),
        form->brief ? "/s" : " op/s");
    snprintf(totals[TOTAL_MEMORY], sizeof *totals, "%s", format_bytes(&memory, model->memory));
    snprintf(totals[TOTAL_SHARDS], sizeof *totals, "%u shard%s", shards, shards == 1 ? "" : "s");
    if (header_is_denied_info(model)) {
        snprintf(totals[TOTAL_KEYS], sizeof *totals, "- keys");
        snprintf(totals[TOTAL_OPS], sizeof *totals, "-%s", form->brief ? "/s" : " op/s");
        snprintf(totals[TOTAL_MEMORY], sizeof *totals, "- B");
    }
    const char *gap = form->brief ? " " : "  ";
    size_t len = 0;
    for (enum total i = form->first; i <= form->last; i++)
        len += (size_t)snprintf(
            text + len, TOTALS_TEXT - len, "%s%s", i == form->first ? "" : gap, totals[i]);
    return (int)len;
}

/* Writes as many totals as fit in `room` columns. Returns the columns that they take; 0: none
 * fits. */
static int header_write_totals(const struct model *model, int room, char text[TOTALS_TEXT])
{
    for (int i = 0; i < HEADER_FORMS; i++) {
        int width = header_write_form(model, &header_forms[i], text);
        if (width <= room)
            return width;
    }
    text[0] = '\0';
    return 0;
}

/* --- The first line --- */

/* Draws the state and the totals. If the line is too short, the time of day is dropped first, then
 * the cluster's name. */
static void header_draw_state(const struct model *model, struct area line, const char *name)
{
    enum model_level level = model->verdict.level;
    const char *word = verdict_looks[level].word;
    char totals[TOTALS_TEXT];
    struct format clock;
    int col = 0, clock_columns = (int)sizeof "12:03:11 ";
    int left = line.cols - draw_text_width(word) - 4 - draw_text_width(name) - 2 -
               header_write_form(model, &header_forms[WITHOUT_SHARDS], totals);
    if (left >= 0)
        col = draw_text(line, 0, 1, theme_style(ROLE_STRONG), name) + 1;
    col = draw_format(line, 0, col, theme_style(verdict_looks[level].badge), " %s ", word);
    if (left >= clock_columns) {
        draw_text(line, 0, line.cols - clock_columns + 1, theme_style(ROLE_DIM),
            format_clock(&clock, shown_time_wall()));
        line.cols -= clock_columns;
    }
    header_write_totals(model, line.cols - col - 2, totals);
    if (level == MODEL_OK)
        draw_text(line, 0, col + 2, theme_style(ROLE_TEXT), totals);
    else
        draw_text(line, 0, col + 1, theme_style(ROLE_DIM), "polling the nodes");
}

/* Draws the state and the worst problem. If the line is too short, the time of day is dropped
 * first, then the cluster's name, then the text in parentheses. */
static void header_draw_problem(const struct model *model, struct area line, const char *name)
{
    const struct model_verdict *verdict = &model->verdict;
    struct style text = theme_style(verdict_looks[verdict->level].text);
    struct style badge = theme_style(verdict_looks[verdict->level].badge);
    struct format age, clock;
    char words[sizeof verdict->text], since[FORMAT_MAX + 8];
    snprintf(words, sizeof words, "%s", verdict->text);
    snprintf(since, sizeof since, "for %s ",
        format_seconds(&age, shown_time_now() - model->findings.items[0]->since));
    const char *word = verdict_looks[verdict->level].word;
    int room = line.cols - draw_text_width(word) - 4 - draw_text_width(since), col = 0;
    char *reason = strstr(words, " (");
    if (draw_text_width(words) > room && reason != NULL)
        *reason = '\0';
    int left = room - draw_text_width(words);
    if (verdict->level == MODEL_FAIL)
        draw_blank(line, 0, 0, badge);
    if (left > draw_text_width(name)) {
        col = draw_text(
            line, 0, 1, verdict->level == MODEL_FAIL ? badge : theme_style(ROLE_STRONG), name);
        left -= col++;
    }
    col = draw_format(line, 0, col, badge, " %s ", word) + 1;
    int end = line.cols;
    if (left > (int)sizeof "12:03:11 ") {
        end -= (int)sizeof "12:03:11 ";
        draw_format(line, 0, end, text, " %s", format_clock(&clock, shown_time_wall()));
    }
    end -= draw_text_width(since);
    draw_text(line, 0, end, text, since);
    draw_shortened(line, 0, col, end - col - 1, text, words);
}

void header_draw_verdict(struct tui *tui, struct area line)
{
    const struct model *model = tui->model;
    enum model_level level = model->verdict.level;
    char name[NODE_TEXT_NAME_MAX];
    if (tui->name != NULL)
        snprintf(name, sizeof name, "%s", tui->name);
    else
        node_text_cluster_name(model, name, sizeof name);
    name[NAME_COLUMNS] = '\0';
    if (level == MODEL_WARNING || level == MODEL_FAIL)
        header_draw_problem(model, line, name);
    else
        header_draw_state(model, line, name);
}

/* --- The tabs --- */

enum tabs { TABS_NAMED, TABS_CURRENT_NAMED, TABS_NUMBERS };

static bool header_tab_is_named(const struct tui *tui, enum tabs form, int view)
{
    return form == TABS_NAMED || (form == TABS_CURRENT_NAMED && view == (int)tui->current);
}

/* Excludes the space after the last tab, which may be cut off. */
static int header_tabs_width(const struct tui *tui, enum tabs form)
{
    int width = -1;
    for (int i = 0; i < VIEW_COUNT; i++)
        if (tui_views[i] != NULL)
            width +=
                (form == TABS_NUMBERS ? 2 : 3) +
                (header_tab_is_named(tui, form, i) ? draw_text_width(tui_views[i]->name) + 1 : 0);
    return width;
}

static bool header_has_problem(const struct tui *tui)
{
    return tui->model->verdict.level >= MODEL_WARNING;
}

/* Whether the totals, at least those of all keys, fit after the tabs. */
static bool header_fits_beside(const struct tui *tui, enum tabs form, int columns)
{
    char totals[TOTALS_TEXT];
    int room = columns - header_tabs_width(tui, form) - 3;
    return header_write_form(tui->model, &header_forms[HEADER_FORMS - 3], totals) <= room;
}

bool header_has_totals_line(const struct tui *tui, int rows, int columns)
{
    return header_has_problem(tui) && rows >= TOTALS_LINE_ROWS &&
           header_tabs_width(tui, TABS_NAMED) <= columns &&
           !header_fits_beside(tui, TABS_NAMED, columns);
}

void header_draw_totals(struct tui *tui, struct area line)
{
    char totals[TOTALS_TEXT];
    draw_blank(line, 0, 0, theme_style(ROLE_TAB));
    header_write_totals(tui->model, line.cols - 2, totals);
    draw_text(line, 0, 1, theme_style(ROLE_TAB), totals);
}

/* Tabs lose their names if the line has no room for them, or for the totals after them. */
static enum tabs header_choose_tabs(const struct tui *tui, int columns, bool totals)
{
    enum tabs form = TABS_NAMED;
    while (form < TABS_NUMBERS && (header_tabs_width(tui, form) > columns ||
                                      (totals && !header_fits_beside(tui, form, columns))))
        form++;
    return form;
}

void header_draw_tabs(struct tui *tui, struct area line, bool totals)
{
    struct style tab = theme_style(ROLE_TAB);
    totals = totals && header_has_problem(tui);
    enum tabs form = header_choose_tabs(tui, line.cols, totals);
    int col = 0;
    draw_blank(line, 0, 0, tab);
    for (int i = 0; i < VIEW_COUNT; i++) {
        bool named = header_tab_is_named(tui, form, i);
        if (tui_views[i] == NULL)
            continue;
        int end = draw_format(line, 0, col,
            i == (int)tui->current ? theme_style(ROLE_TAB_ACTIVE) : tab, " %d%s%s%s", i + 1,
            named ? " " : "", named ? tui_views[i]->name : "", form == TABS_NUMBERS ? "" : " ");
        click_areas_add(tui->click_areas, line.y, line.x + col, end - col, '1' + i);
        col = end;
    }
    char text[TOTALS_TEXT];
    if (totals && header_write_totals(tui->model, line.cols - col - 2, text) > 0)
        draw_right(line, 0, line.cols - 1, tab, text);
}
