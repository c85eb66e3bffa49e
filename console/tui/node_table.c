/* Figures that stand out are highlighted: those that differ by a factor of more than two from what
 * is usual for primaries, or for replicas.
 *
 * In a large cluster nearly every row has new figures all the time, which would saturate a slow
 * terminal connection. So there the figures are updated only every few seconds, and graphs move
 * more slowly. */
#include "console/tui/node_table.h"

#include "common/memory.h"
#include "console/model/format.h"
#include "console/model/shown_time.h"
#include "console/tui/app.h"
#include "console/tui/node_text.h"
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

enum {
    SPARK_CELLS = 10,
    FIGURES_MS = 100, /* per node: how long figures are shown before they are updated */
    FIGURES_MS_MAX = 6000,
    LARGE = 12,       /* nodes */
    SPARK_LEAST = 20, /* operations per second: lower values look small */
    BAR_CELLS = 8,
    FULL_PERCENT = 90,
    USUAL_OPS_LEAST = 50,
    USUAL_MEMORY_LEAST = 50 << 20,
    USUAL_CLIENTS_LEAST = 20,
};

/* --- Reading the model --- */

static int node_table_compare(const void *a, const void *b, void *context)
{
    const struct model *model = context;
    int one = *(const int *)a, other = *(const int *)b;
    const struct model_node *x = model->nodes[one], *y = model->nodes[other];
    if (x->shard != y->shard)
        return x->shard < 0 ? 1 : y->shard < 0 ? -1 : x->shard - y->shard;
    bool x_first = x->shard >= 0 && model->shards[x->shard].primary == one;
    bool y_first = y->shard >= 0 && model->shards[y->shard].primary == other;
    return x_first != y_first ? (x_first ? -1 : 1) : one - other;
}

/* Counts, for each node, the other nodes that answer and report it as healthy. This is slow in
 * large clusters, so there it isn't done on every merge. */
static void node_table_count_seen(struct node_table *table, const struct model *model)
{
    int64_t now = client_now();
    bool recent = now - table->seen_at < (int64_t)model->node_count;
    if (table->seen_count == model->node_count && (table->seen_change == model->change || recent))
        return;
    table->seen_count = model->node_count;
    table->seen_change = model->change;
    table->seen_at = now;
    table->seen = memory_resize(table->seen, (model->node_count + 1) * sizeof *table->seen);
    memset(table->seen, 0, model->node_count * sizeof *table->seen);
    table->viewers = 0;
    for (size_t i = 0; i < model->node_count; i++) {
        const struct model_node *viewer = model->nodes[i];
        if (!viewer->has_view || viewer->contact != MODEL_ANSWERED)
            continue;
        table->viewers++;
        for (size_t l = 0; l < viewer->view.line_count; l++) {
            const struct model_view_line *line = &viewer->view.lines[l];
            int about = model_find_line_node(model, &viewer->view, l);
            if (about != MODEL_NOBODY && about != (int)i && line->node->connected &&
                (line->node->flags & (NODE_FAIL | NODE_PFAIL | NODE_HANDSHAKE)) == 0)
                table->seen[about]++;
        }
    }
}

static int node_table_compare_figures(const void *a, const void *b)
{
    double one = *(const double *)a, other = *(const double *)b;
    return one < other ? -1 : one > other;
}

/* The median of a figure of all primaries, or of all replicas. */
static double node_table_usual(const struct node_table *table, bool replicas, double *scratch,
    double (*figure)(const struct model_node *node))
{
    size_t count = 0;
    for (int i = 0; i < table->count; i++) {
        const struct model_node *node = table->model->nodes[table->nodes[i]];
        if (node->replica == replicas && figure(node) >= 0)
            scratch[count++] = figure(node);
    }
    qsort(scratch, count, sizeof *scratch, node_table_compare_figures);
    return count > 0 ? scratch[count / 2] : 0;
}

static double node_table_ops(const struct model_node *node)
{
    return node->ops;
}

static double node_table_memory(const struct model_node *node)
{
    return (double)node->figures.memory;
}

static double node_table_clients(const struct model_node *node)
{
    return (double)node->figures.clients;
}

/* The samples in a cell of the graph. The size of the history is a multiple of it. */
static unsigned node_table_samples(const struct node_table *table)
{
    return table->count > LARGE ? 10 : 3;
}

/* How many polls ago the samples of a cell end; cell 0 is the oldest. The newest samples aren't
 * shown before they fill a cell: so the graph changes only then, and not with each poll. */
static unsigned node_table_sample_age(
    const struct node_table *table, const struct model_node *node, int cell)
{
    unsigned samples = node_table_samples(table);
    return node->ops_history.next % samples + (unsigned)(SPARK_CELLS - 1 - cell) * samples;
}

/* The average of the samples in a cell. */
static double node_table_sample(
    const struct node_table *table, const struct model_node *node, int cell)
{
    unsigned ago = node_table_sample_age(table, node, cell), samples = node_table_samples(table);
    double sum = 0;
    for (unsigned i = 0; i < samples; i++)
        sum += (double)model_history_at(&node->ops_history, ago + i);
    return sum / samples;
}

static void node_table_find_scales(struct node_table *table)
{
    const struct model *model = table->model;
    double *scratch = memory_alloc(((size_t)table->count + 1) * sizeof *scratch);
    table->most_ops = SPARK_LEAST;
    table->most_memory = 1;
    table->limited = table->count > 0;
    for (int i = 0; i < table->count; i++) {
        const struct model_node *node = model->nodes[table->nodes[i]];
        for (int cell = 0; cell < SPARK_CELLS; cell++)
            if (node_table_sample(table, node, cell) > table->most_ops)
                table->most_ops = node_table_sample(table, node, cell);
        if (node->figures.memory > table->most_memory)
            table->most_memory = node->figures.memory;
        if (node->figures_at != 0 && node->figures.memory_max <= 0)
            table->limited = false;
    }
    for (int replicas = 0; replicas < 2; replicas++) {
        table->usual_ops[replicas] = node_table_usual(table, replicas, scratch, node_table_ops);
        table->usual_memory[replicas] =
            node_table_usual(table, replicas, scratch, node_table_memory);
        table->usual_clients[replicas] =
            node_table_usual(table, replicas, scratch, node_table_clients);
    }
    free(scratch);
}

static void node_table_take_figures(struct node_table *table, const struct model *model)
{
    int64_t shown = llabs(model->merged_wall - table->figures_wall),
            lasts = FIGURES_MS * (int64_t)model->node_count;
    if (table->figures_count == model->node_count && shown < lasts && shown < FIGURES_MS_MAX)
        return;
    table->figures_count = model->node_count;
    table->figures_wall = model->merged_wall;
    table->figures =
        memory_resize(table->figures, (model->node_count + 1) * sizeof *table->figures);
    for (size_t i = 0; i < model->node_count; i++)
        table->figures[i] =
            (struct node_table_figures){ .ops = model->nodes[i]->ops, .lag = model->nodes[i]->lag };
}

void node_table_update(struct node_table *table, const struct model *model)
{
    table->model = model;
    table->count = (int)model->node_count;
    table->nodes = memory_resize(table->nodes, (model->node_count + 1) * sizeof *table->nodes);
    for (int i = 0; i < table->count; i++)
        table->nodes[i] = i;
    qsort_r(
        table->nodes, model->node_count, sizeof *table->nodes, node_table_compare, (void *)model);
    node_table_count_seen(table, model);
    node_table_take_figures(table, model);
    node_table_find_scales(table);
}

/* --- Cells --- */

static const struct model_node *node_table_node(const void *items, int item)
{
    const struct node_table *table = items;
    return table->model->nodes[table->nodes[item]];
}

uint64_t node_table_id(const struct model_node *node)
{
    char digits[17];
    if (!node_id_is_set(&node->id)) /* a seed that hasn't answered yet */
        return node->address.port;
    snprintf(digits, sizeof digits, "%.16s", node->id.text);
    return strtoull(digits, NULL, 16);
}

static const struct node_table_figures *node_table_figures_of(const void *items, int item)
{
    const struct node_table *table = items;
    return &table->figures[table->nodes[item]];
}

static uint64_t node_table_item_id(const void *items, int item)
{
    return node_table_id(node_table_node(items, item));
}

/* The style of a figure: grey if it is old, highlighted if it is unusual. */
static struct style node_table_figure_style(
    const struct model_node *node, double figure, const double usual[2], double least)
{
    double expected = usual[node->replica];
    if (node_text_is_stale(node))
        return theme_style(ROLE_DIM);
    bool stands_out =
        (figure > expected * 2 && figure > least) || (figure < expected / 2 && expected > least);
    return theme_style(stands_out ? ROLE_STANDS_OUT : ROLE_TEXT);
}

static void node_table_write_letter(const void *items, int item, struct list_cell *cell)
{
    const struct node_table *table = items;
    int shard = node_table_node(items, item)->shard;
    if (shard >= 0)
        snprintf(cell->text, sizeof cell->text, "%s", table->model->shards[shard].letter);
}

/* Only the primary's letter is on the shard's colour, to show where a shard begins. */
static void node_table_draw_letter(const void *items, int item, struct area area, bool here)
{
    const struct node_table *table = items;
    const struct model *model = table->model;
    int node = table->nodes[item], shard = model->nodes[node]->shard;
    if (shard < 0)
        return;
    struct style style = theme_shard(model->shards[shard].number);
    if (model->shards[shard].primary == node)
        node_text_draw_letter(model, area, 0, 0, shard);
    else
        draw_text(
            area, 0, 0, here ? theme_selected_style(style) : style, model->shards[shard].letter);
}

static void node_table_write_name(const void *items, int item, struct list_cell *cell)
{
    const struct node_table *table = items;
    model_node_name(table->model, table->nodes[item], cell->text, sizeof cell->text);
}

/* The role; or, if the node isn't healthy, what is wrong with it. */
static void node_table_write_role(const void *items, int item, struct list_cell *cell)
{
    const struct model_node *node = node_table_node(items, item);
    if (node->health != MODEL_UP) {
        node_text_health(node, cell->text, sizeof cell->text);
        cell->style = node_text_health_style(node->health);
    } else {
        snprintf(cell->text, sizeof cell->text, node->replica ? "replica" : "primary");
    }
}

static double node_table_rank_role(const void *items, int item)
{
    const struct model_node *node = node_table_node(items, item);
    return node->health * 2 + !node->replica;
}

static void node_table_write_ops(const void *items, int item, struct list_cell *cell)
{
    const struct node_table *table = items;
    const struct model_node *node = node_table_node(items, item);
    double ops = node_table_figures_of(items, item)->ops;
    struct format text;
    snprintf(
        cell->text, sizeof cell->text, "%s", format_short(&text, node->figures_at != 0 ? ops : -1));
    cell->style = node_table_figure_style(node, ops, table->usual_ops, USUAL_OPS_LEAST);
}

static double node_table_rank_ops(const void *items, int item)
{
    return node_table_figures_of(items, item)->ops;
}

static void node_table_write_nothing(const void *items, int item, struct list_cell *cell)
{
}

static void node_table_draw_ops(const void *items, int item, struct area area, bool here)
{
    const struct node_table *table = items;
    const struct model_node *node = node_table_node(items, item);
    double values[SPARK_CELLS];
    int count = 0;
    for (int cell = 0; cell < SPARK_CELLS; cell++)
        if (node_table_sample_age(table, node, cell) + node_table_samples(table) <=
            node->ops_history.count)
            values[count++] = node_table_sample(table, node, cell);
    struct style style = theme_style(ROLE_DIM);
    if (node->shard >= 0 && !node_text_is_stale(node))
        style = theme_shard(table->model->shards[node->shard].number);
    style.attrs = 0;
    draw_spark(area, 0, area.cols - count, count, values, (size_t)count, table->most_ops,
        here ? theme_selected_style(style) : style);
}

static bool node_table_is_full(const struct model_node *node)
{
    return node->figures.memory_max > 0 &&
           (double)node->figures.memory * 100 >= (double)node->figures.memory_max * FULL_PERCENT;
}

/* Whether a node's memory is shown as a fraction of its limit: if all nodes have one, or if it is
 * nearly reached. */
static bool node_table_shows_limit(const struct node_table *table, const struct model_node *node)
{
    return node->figures_at != 0 && (table->limited || node_table_is_full(node));
}

/* The fraction of the node's limit that is used, or of what the largest node uses. */
static double node_table_memory_part(const struct node_table *table, const struct model_node *node)
{
    double whole = (double)(node_table_shows_limit(table, node) ? node->figures.memory_max
                                                                : table->most_memory);
    return node->figures.memory > 0 && whole > 0 ? (double)node->figures.memory / whole : 0;
}

static void node_table_write_memory(const void *items, int item, struct list_cell *cell)
{
    const struct node_table *table = items;
    const struct model_node *node = node_table_node(items, item);
    struct format text;
    int percent = (int)(100 * node_table_memory_part(table, node) + 0.5);
    if (node_table_shows_limit(table, node))
        snprintf(cell->text, sizeof cell->text, "%d%%", percent);
    else
        snprintf(cell->text, sizeof cell->text, "%s",
            format_bytes(&text, node->figures_at != 0 ? node->figures.memory : -1));
    cell->style = node_table_figure_style(
        node, (double)node->figures.memory, table->usual_memory, USUAL_MEMORY_LEAST);
    if (node_table_is_full(node) && !node_text_is_stale(node))
        cell->style = theme_style(ROLE_BAD_TEXT);
}

static double node_table_rank_memory(const void *items, int item)
{
    return (double)node_table_node(items, item)->figures.memory;
}

static void node_table_draw_memory(const void *items, int item, struct area area, bool here)
{
    struct list_cell cell = { .style = theme_style(ROLE_TEXT) };
    node_table_write_memory(items, item, &cell);
    struct style style = here ? theme_selected_style(cell.style) : cell.style;
    struct style bar = here ? theme_selected_style(theme_style(ROLE_BAR)) : theme_style(ROLE_BAR);
    draw_bar(area, 0, 0, BAR_CELLS, node_table_memory_part(items, node_table_node(items, item)), 1,
        cell.style.fg == theme_style(ROLE_BAD_TEXT).fg ? style : bar);
    draw_right(area, 0, area.cols, style, cell.text);
}

static void node_table_write_clients(const void *items, int item, struct list_cell *cell)
{
    const struct node_table *table = items;
    const struct model_node *node = node_table_node(items, item);
    struct format text;
    int64_t clients = node->figures_at != 0 ? node->figures.clients : -1;
    snprintf(cell->text, sizeof cell->text, "%s", format_count(&text, clients));
    cell->style =
        node_table_figure_style(node, (double)clients, table->usual_clients, USUAL_CLIENTS_LEAST);
}

static double node_table_rank_clients(const void *items, int item)
{
    return (double)node_table_node(items, item)->figures.clients;
}

static void node_table_write_lag(const void *items, int item, struct list_cell *cell)
{
    const struct model_node *node = node_table_node(items, item);
    struct format text;
    if (!node->replica || node->figures_at == 0)
        return;
    bool linked = node->figures.link_up;
    snprintf(cell->text, sizeof cell->text, "%s",
        linked ? format_bytes(&text, node_table_figures_of(items, item)->lag) : "no link");
    cell->style = theme_style(node_text_is_stale(node) ? ROLE_DIM
                              : !linked                ? ROLE_WARN_TEXT
                                                       : ROLE_TEXT);
}

static double node_table_rank_lag(const void *items, int item)
{
    const struct model_node *node = node_table_node(items, item);
    return node->replica ? (double)node_table_figures_of(items, item)->lag : -2;
}

static void node_table_write_seen(const void *items, int item, struct list_cell *cell)
{
    const struct node_table *table = items;
    int index = table->nodes[item];
    bool has_say = table->model->nodes[index]->has_view &&
                   table->model->nodes[index]->contact == MODEL_ANSWERED;
    int others = table->viewers - has_say, seen = table->seen[index];
    snprintf(cell->text, sizeof cell->text, "%d/%d", seen, others);
    cell->style = theme_style(seen < others ? ROLE_BAD_TEXT : ROLE_TEXT);
}

static double node_table_rank_seen(const void *items, int item)
{
    const struct node_table *table = items;
    return table->seen[table->nodes[item]];
}

static void node_table_write_slots(const void *items, int item, struct list_cell *cell)
{
    const struct model_node *node = node_table_node(items, item);
    if (node->slot_count > 0 || !node->replica)
        snprintf(cell->text, sizeof cell->text, "%u", node->slot_count);
}

static double node_table_rank_slots(const void *items, int item)
{
    return node_table_node(items, item)->slot_count;
}

static void node_table_write_keys(const void *items, int item, struct list_cell *cell)
{
    const struct model_node *node = node_table_node(items, item);
    struct format text;
    snprintf(cell->text, sizeof cell->text, "%s",
        format_short(&text, node->figures_at != 0 ? (double)node->figures.keys : -1));
}

static double node_table_rank_keys(const void *items, int item)
{
    return (double)node_table_node(items, item)->figures.keys;
}

static void node_table_write_latency(const void *items, int item, struct list_cell *cell)
{
    const struct model_node *node = node_table_node(items, item);
    if (node->latency_us >= 0)
        snprintf(cell->text, sizeof cell->text, "%.1f ms", (double)node->latency_us / 1000);
}

static double node_table_rank_latency(const void *items, int item)
{
    return (double)node_table_node(items, item)->latency_us;
}

static void node_table_write_uptime(const void *items, int item, struct list_cell *cell)
{
    const struct model_node *node = node_table_node(items, item);
    struct format text;
    if (node->figures_at != 0)
        snprintf(cell->text, sizeof cell->text, "%s",
            format_seconds(&text, node->figures.uptime * 1000));
}

static double node_table_rank_uptime(const void *items, int item)
{
    return (double)node_table_node(items, item)->figures.uptime;
}

static void node_table_write_epoch(const void *items, int item, struct list_cell *cell)
{
    snprintf(cell->text, sizeof cell->text, "%" PRIu64, node_table_node(items, item)->config_epoch);
}

static double node_table_rank_epoch(const void *items, int item)
{
    return (double)node_table_node(items, item)->config_epoch;
}

static void node_table_write_id(const void *items, int item, struct list_cell *cell)
{
    snprintf(cell->text, sizeof cell->text, "%.8s", node_table_node(items, item)->id.text);
}

static void node_table_write_version(const void *items, int item, struct list_cell *cell)
{
    snprintf(cell->text, sizeof cell->text, "%s", node_table_node(items, item)->figures.version);
}

/* On a narrow screen, the columns meant for wide screens are dropped first, then the graphs, then
 * the clients. */
static const struct list_column node_table_columns[] = {
    { " ", LIST_FIT, .write = node_table_write_letter, .draw = node_table_draw_letter },
    { "node", LIST_FIT, .write = node_table_write_name },
    { "role", LIST_FIT, .down = true, .write = node_table_write_role,
        .rank = node_table_rank_role },
    { "ops/s", 5, .right = true, .down = true, .write = node_table_write_ops,
        .rank = node_table_rank_ops, .drop = 2 },
    { "trend", SPARK_CELLS, .write = node_table_write_nothing, .draw = node_table_draw_ops,
        .rank = node_table_rank_ops, .down = true, .drop = 6 },
    { "memory", BAR_CELLS + 7, .down = true, .write = node_table_write_memory,
        .rank = node_table_rank_memory, .draw = node_table_draw_memory, .drop = 3 },
    { "clients", 7, .right = true, .down = true, .write = node_table_write_clients,
        .rank = node_table_rank_clients, .drop = 5 },
    { "lag", 7, .right = true, .down = true, .write = node_table_write_lag,
        .rank = node_table_rank_lag, .drop = 4 },
    { "seen", LIST_FIT, .right = true, .write = node_table_write_seen, .rank = node_table_rank_seen,
        .drop = 1 },
    { "slots", 5, .right = true, .down = true, .write = node_table_write_slots,
        .rank = node_table_rank_slots, .drop = 7 },
    { "keys", 5, .right = true, .down = true, .write = node_table_write_keys,
        .rank = node_table_rank_keys, .drop = 8 },
    { "ping", 8, .right = true, .down = true, .write = node_table_write_latency,
        .rank = node_table_rank_latency, .drop = 9 },
    { "uptime", 6, .right = true, .down = true, .write = node_table_write_uptime,
        .rank = node_table_rank_uptime, .drop = 10 },
    { "epoch", 5, .right = true, .down = true, .write = node_table_write_epoch,
        .rank = node_table_rank_epoch, .drop = 11 },
    { "id", 8, .write = node_table_write_id, .drop = 12 },
    { "version", 14, .write = node_table_write_version, .drop = 13 },
    {},
};

const struct list_kind node_table_kind = { .columns = node_table_columns,
    .id = node_table_item_id };
