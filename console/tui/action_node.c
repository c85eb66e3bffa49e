/* The details of one node: its identity, its last two minutes, and every field of INFO with the
 * name and the value that the node reports. INFO is requested only while the page is open. */
#include "common/memory.h"
#include "common/number.h"
#include "console/client/node.h"
#include "console/client/reply.h"
#include "console/model/format.h"
#include "console/model/poll.h"
#include "console/tui/action.h"
#include "console/tui/app.h"
#include "console/tui/list.h"
#include "console/tui/node_text.h"
#include "console/tui/past.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { ASK_MS = 2000, LABEL_COLUMNS = 10, GRAPH_LEAST_OPS = 20, GRAPH_LEAST_MS = 1 };
enum { FIELDS_MAX = 2000 };

struct node_page_field {
    char section[20], name[80], value[200];
};

struct node_page {
    char key[NODE_TEXT_KEY_MAX];    /* the node, see node_text_key */
    struct node_page_field *fields; /* owned */
    int field_count, field_capacity;
    struct list list;
    struct tui *tui;
    struct client_request *request; /* in flight; NULL: none */
    int64_t asked_at;               /* client_now() */
    char trouble[400];              /* why there is no answer; empty: there is one */
};

/* --- The fields of INFO --- */

static const struct node_page_field *node_page_field(const void *items, int item)
{
    return &((const struct node_page *)items)->fields[item];
}

static uint64_t node_page_field_id(const void *items, int item)
{
    const struct node_page_field *field = node_page_field(items, item);
    return list_id_add_text(list_id_add_text(0, field->section), field->name);
}

static void node_page_write_section(const void *items, int item, struct list_cell *cell)
{
    snprintf(cell->text, sizeof cell->text, "%s", node_page_field(items, item)->section);
    cell->style = theme_style(ROLE_DIM);
}

static void node_page_write_name(const void *items, int item, struct list_cell *cell)
{
    snprintf(cell->text, sizeof cell->text, "%s", node_page_field(items, item)->name);
}

static void node_page_write_value(const void *items, int item, struct list_cell *cell)
{
    snprintf(cell->text, sizeof cell->text, "%s", node_page_field(items, item)->value);
    cell->style = theme_style(ROLE_STRONG);
}

static double node_page_rank_value(const void *items, int item)
{
    double number;
    return number_parse_double(bytes_of(node_page_field(items, item)->value), &number) ? number : 0;
}

static const struct list_column node_page_columns[] = {
    { "section", 12, .write = node_page_write_section, .drop = 1 },
    { "INFO field", LIST_FIT, .write = node_page_write_name },
    { "value", LIST_REST, .down = true, .write = node_page_write_value,
        .rank = node_page_rank_value },
    {},
};

static const struct list_kind node_page_kind = { .columns = node_page_columns,
    .id = node_page_field_id };

/* Adds the fields of the Server section, or those of all other sections. */
static void node_page_add_fields(struct node_page *page, struct bytes info, bool of_server)
{
    struct node_page_field field = { .section = "" };
    while (info.len > 0 && page->field_count < FIELDS_MAX) {
        const char *end = memchr(info.data, '\n', info.len);
        struct bytes line = { info.data, end != NULL ? (size_t)(end - info.data) : info.len };
        info.data += line.len + (end != NULL);
        info.len -= line.len + (end != NULL);
        line.len -= line.len > 0 && line.data[line.len - 1] == '\r';
        const char *colon = memchr(line.data, ':', line.len);
        if (line.len > 2 && line.data[0] == '#') {
            struct bytes title = { line.data + 2, line.len - 2 };
            snprintf(field.section, sizeof field.section, "%.*s", BYTES_SHOWN(title, 19));
        } else if (colon != NULL && (strcmp(field.section, "Server") == 0) == of_server) {
            struct bytes name = { line.data, (size_t)(colon - line.data) };
            struct bytes value = { colon + 1, line.len - name.len - 1 };
            snprintf(field.name, sizeof field.name, "%.*s", BYTES_SHOWN(name, 79));
            snprintf(field.value, sizeof field.value, "%.*s", BYTES_SHOWN(value, 199));
            MEMORY_RESERVE(page->fields, page->field_capacity, page->field_count + 1);
            page->fields[page->field_count++] = field;
        }
    }
}

/* --- Asking --- */

static void node_page_take_info(void *context, struct client_answer *answer)
{
    struct node_page *page = context;
    struct bytes info;
    page->request = NULL;
    page->trouble[0] = '\0';
    if (answer->error != NULL) {
        snprintf(page->trouble, sizeof page->trouble, "%s", answer->error);
    } else if (reply_text(answer->reply, &info)) {
        page->field_count = 0;
        node_page_add_fields(page, info, false);
        node_page_add_fields(page, info, true); /* last, because they rarely change */
    }
    list_update(&page->list, page, page->field_count);
    tui_redraw(page->tui);
}

static void node_page_forget_info(struct node_page *page)
{
    page->field_count = 0;
    page->asked_at = -ASK_MS;
    list_update(&page->list, page, 0);
}

static void node_page_ask(struct node_page *page, int node)
{
    if (past_is_shown(page->tui->past)) {
        node_page_forget_info(page);
        return;
    }
    struct client_node *connection = model_poll_connection(page->tui->model, node);
    if (connection == NULL || page->request != NULL || client_now() - page->asked_at < ASK_MS)
        return;
    page->asked_at = client_now();
    page->tui->model->nodes[node]->own_requests++;
    page->request = client_node_send_words(
        connection, 0, node_page_take_info, page, "INFO", "EVERYTHING", NULL);
}

/* What is wrong with the node is already shown above. */
static const char *node_page_why_empty(const struct node_page *page, const struct model_node *node)
{
    if (past_is_shown(page->tui->past))
        return "The recording doesn't include INFO.";
    if (page->trouble[0] == '\0')
        return "waiting for the node";
    return node->trouble[0] == '\0' ? page->trouble : "";
}

/* --- Drawing --- */

static int node_page_draw_label(struct area area, int row, const char *label)
{
    return 1 + LABEL_COLUMNS - (draw_text(area, row, 1, theme_style(ROLE_DIM), label) > area.cols);
}

/* Draws the history with its last value. The highest bar is the greatest value. */
static void node_page_draw_history(struct area area, int row, const char *label,
    const struct model_history *history, double least, const char *now)
{
    int col = node_page_draw_label(area, row, label);
    col = draw_text(area, row, col, theme_style(ROLE_STRONG), now) + 2;
    col = col < LABEL_COLUMNS + 14 ? LABEL_COLUMNS + 14 : col;
    int width = area.cols - col - 1;
    double values[MODEL_HISTORY];
    unsigned count = history->count < MODEL_HISTORY ? history->count : MODEL_HISTORY;
    if (width <= 0)
        return;
    count = count > (unsigned)width ? (unsigned)width : count;
    for (unsigned i = 0; i < count; i++)
        values[i] = (double)model_history_at(history, count - 1 - i);
    draw_spark(area, row, col, width, values, count, least, theme_style(ROLE_DIALOG));
}

static void node_page_draw_title(const struct model *model, int index, struct area line)
{
    const struct model_node *node = model->nodes[index];
    char name[NODE_TEXT_NAME_MAX], state[64], rest[120];
    struct format up;
    int col = node_text_draw_letter(model, line, 0, 1, node->shard) + 1;
    col = draw_text(
        line, 0, col, theme_style(ROLE_STRONG), model_node_name(model, index, name, sizeof name));
    col = draw_format(
        line, 0, col + 2, theme_style(ROLE_TEXT), "%s", node->replica ? "replica" : "primary");
    col = draw_text(line, 0, col + 2, node_text_health_style(node->health),
        node_text_health(node, state, sizeof state));
    if (node->figures_at == 0)
        return;
    snprintf(rest, sizeof rest, "%s, uptime %s", node->figures.version,
        format_duration(&up, node->figures.uptime * 1000));
    if (col + 2 + draw_text_width(rest) > line.cols)
        snprintf(rest, sizeof rest, "%s", node->figures.version);
    if (col + 2 + draw_text_width(rest) <= line.cols)
        draw_text(line, 0, col + 2, theme_style(ROLE_DIM), rest);
}

static void node_page_draw_identity(
    const struct model *model, const struct model_node *node, struct area area, int *row)
{
    int col = 0; /* a narrow screen has room for the ID only */
    if (1 + LABEL_COLUMNS + NODE_ID_LEN <= area.cols)
        col = node_page_draw_label(area, *row, "ID");
    draw_text(area, (*row)++, col, theme_style(ROLE_TEXT),
        node_id_is_set(&node->id) ? node->id.text : "not known yet");
    col = node_page_draw_label(area, *row, "address");
    draw_format(area, (*row)++, col, theme_style(ROLE_TEXT), "%s:%u  %s", node->address.ip,
        node->address.port, node->hostname);
    if (node->slot_count > 0) {
        struct buffer ranges = {};
        format_ranges(&node->slots, 20, &ranges);
        buffer_terminate(&ranges);
        col = node_page_draw_label(area, *row, "slots");
        col = draw_format(area, *row, col, theme_style(ROLE_TEXT), "%u: ", node->slot_count);
        draw_shortened(area, (*row)++, col, area.cols - col, theme_style(ROLE_TEXT), ranges.data);
        buffer_free(&ranges);
    }
    int primary = node->replica ? model_find_id(model, &node->primary) : MODEL_NOBODY;
    if (primary != MODEL_NOBODY) {
        char name[NODE_TEXT_NAME_MAX];
        struct format lag;
        col = node_page_draw_label(area, *row, "follows");
        draw_format(area, (*row)++, col, theme_style(ROLE_TEXT), "%s, %s behind",
            model_node_name(model, primary, name, sizeof name),
            node->figures.link_up ? format_bytes(&lag, node->lag) : "disconnected and falling");
    }
}

static int node_page_find(const struct tui *tui, const struct node_page *page)
{
    return node_text_by_key(tui->model, page->key);
}

static void node_page_draw(struct tui *tui, void *state, struct area area)
{
    struct node_page *page = state;
    int index = node_page_find(tui, page), row = 1;
    if (index == MODEL_NOBODY) {
        draw_text(area, 1, 1, theme_style(ROLE_WARN_TEXT), "The node has left the cluster.");
        return;
    }
    const struct model_node *node = tui->model->nodes[index];
    struct format text;
    char ping[32] = "-";
    node_page_ask(page, index);
    node_page_draw_title(tui->model, index, area_rows(area, 0, 1));
    node_page_draw_identity(tui->model, node, area, &row);
    if (node->trouble[0] != '\0')
        row += draw_wrapped(area, row, 1, theme_style(ROLE_WARN_TEXT), node->trouble, true);
    if (node->latency_us >= 0)
        snprintf(ping, sizeof ping, "%.1f ms", (double)node->latency_us / 1000);
    if (area.rows - row > 6) {
        node_page_draw_history(area, row++, "ops/s", &node->ops_history, GRAPH_LEAST_OPS,
            format_short(&text, node->ops));
        node_page_draw_history(area, row++, "ping", &node->latency_history, GRAPH_LEAST_MS, ping);
        row++;
    }
    list_draw(&page->list, area_rows(area, row, area.rows - row));
    if (page->field_count == 0)
        draw_wrapped(
            area, row + 1, 1, theme_style(ROLE_DIM), node_page_why_empty(page, node), true);
}

/* --- Keys --- */

static void node_page_close(struct tui *tui, void *state)
{
    struct node_page *page = state;
    if (page->request != NULL)
        client_request_forget(page->request);
    list_free(&page->list);
    free(page->fields);
    free(page);
}

static struct list *node_page_list(struct tui *tui, void *state)
{
    return &((struct node_page *)state)->list;
}

static int node_page_shard(struct tui *tui, void *state)
{
    int node = node_page_find(tui, state);
    return node == MODEL_NOBODY ? -1 : tui->model->nodes[node]->shard;
}

static void node_page_leave(struct tui *tui, void *state)
{
    tui_close_dialog(tui);
}

static const struct binding node_page_bindings[] = {
    { 'f', .word = "failover", .run = action_failover_current, .is_available = action_can_fail_over,
        .help = "makes a replica the primary of the node's shard" },
    { KEY_ESCAPE, .word = "back", .help = "closes the page", .run = node_page_leave },
    {},
};

static const struct view node_page = {
    .name = "Node details",
    .close = node_page_close,
    .draw = node_page_draw,
    .list = node_page_list,
    .shard = node_page_shard,
    .bindings = node_page_bindings,
};

void action_show_node(struct tui *tui, int index)
{
    struct node_page *page = memory_alloc_zeroed(1, sizeof *page);
    page->tui = tui;
    page->asked_at = -ASK_MS;
    node_text_key(tui->model->nodes[index], page->key);
    list_init(&page->list, &node_page_kind);
    tui_open_dialog(tui, &node_page, page);
}
