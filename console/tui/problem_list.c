/* A row is a symbol, the problem in words, and how long it has lasted. */
#include "console/tui/problem_list.h"

#include "common/memory.h"
#include "console/model/format.h"
#include "console/model/model.h"
#include "console/model/shown_time.h"
#include <stdio.h>

static const struct {
    enum glyph sign;
    enum role role;
} problem_looks[] = {
    [FINDING_NOTE] = { GLYPH_DOT, ROLE_DIM },
    [FINDING_WARNING] = { GLYPH_WARNING, ROLE_WARN_TEXT },
    [FINDING_PROBLEM] = { GLYPH_PROBLEM, ROLE_BAD_TEXT },
};

void problem_list_update(struct problem_list *problems, const struct model *model)
{
    problems->count = 0;
    for (size_t i = 0; i < model->findings.count; i++) {
        const struct finding *finding = model->findings.items[i];
        if (finding->cause != NULL)
            continue;
        MEMORY_RESERVE(problems->findings, problems->capacity, problems->count + 1);
        problems->findings[problems->count++] = finding;
    }
}

static const struct finding *problem_list_at(const void *items, int item)
{
    return ((const struct problem_list *)items)->findings[item];
}

/* Computed from the kind, the node, the first slot, the setting and the instance. */
static uint64_t problem_list_id(const void *items, int item)
{
    const struct finding *finding = problem_list_at(items, item);
    unsigned first = 0, last = 0;
    uint64_t id = list_id_add_text(list_id_add_text(0, finding->row->name), finding->node.text);
    if (finding->slots != NULL && slot_set_next_range(finding->slots, &first, &last))
        id = list_id_add(id, &first, sizeof first);
    id = list_id_add(id, &finding->setting, sizeof finding->setting);
    return list_id_add(id, &finding->instance, sizeof finding->instance);
}

static void problem_list_write_sign(const void *items, int item, struct list_cell *cell)
{
    enum finding_severity severity = problem_list_at(items, item)->severity;
    snprintf(cell->text, sizeof cell->text, "%s", draw_glyph_text(problem_looks[severity].sign));
    cell->style = theme_style(problem_looks[severity].role);
}

static void problem_list_write_text(const void *items, int item, struct list_cell *cell)
{
    const struct finding *finding = problem_list_at(items, item);
    snprintf(cell->text, sizeof cell->text, "%.255s", finding->text);
    cell->style = theme_style(finding->severity == FINDING_NOTE ? ROLE_DIM : ROLE_TEXT);
}

static void problem_list_write_age(const void *items, int item, struct list_cell *cell)
{
    struct format age;
    snprintf(cell->text, sizeof cell->text, "%s",
        format_seconds(&age, shown_time_now() - problem_list_at(items, item)->since));
    cell->style = theme_style(ROLE_DIM);
}

static const struct list_column problem_list_columns[] = {
    { "", 1, .write = problem_list_write_sign },
    { "for", 4, .right = true, .write = problem_list_write_age, .drop = 1 },
    { "problem", LIST_REST, .write = problem_list_write_text },
    {},
};

/* A cursor on the first row stays there when a worse problem appears. */
const struct list_kind problem_list_kind = { problem_list_columns, problem_list_id,
    .keeps_top = true, .untitled = true };
