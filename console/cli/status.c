/* status: prints the nodes of the cluster as a table, shard by shard. */
#include "common/memory.h"
#include "console/cli/cli_findings.h"
#include "console/cli/resume.h"
#include "console/client/client.h"
#include "console/model/format.h"
#include "console/model/verdict.h"
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/ioctl.h>
#include <unistd.h>

enum {
    COLUMN_SHARD,
    COLUMN_ROLE,
    COLUMN_ADDRESS,
    COLUMN_ID,
    COLUMN_SLOTS,
    COLUMN_KEYS,
    COLUMN_MEMORY,
    COLUMN_OPS,
    COLUMN_LAG,
    COLUMN_HEALTH,
    COLUMN_RANGES,
    COLUMNS
};
enum { CELL = 200, GAP = 2 };

enum { STATUS_WATCH, STATUS_QUIET };

enum { WATCH_MS = 1000 };

static const struct {
    const char *title;
    bool right; /* aligned to the right */
    int drop;   /* in a narrow terminal, the column with the highest number is dropped first */
} status_columns[COLUMNS] = {
    [COLUMN_SHARD] = { "SHARD" },
    [COLUMN_ROLE] = { "ROLE", .drop = 1 },
    [COLUMN_ADDRESS] = { "ADDRESS" },
    [COLUMN_ID] = { "ID", .drop = 7 },
    [COLUMN_SLOTS] = { "SLOTS", .right = true, .drop = 3 },
    [COLUMN_KEYS] = { "KEYS", .right = true, .drop = 4 },
    [COLUMN_MEMORY] = { "MEMORY", .right = true, .drop = 5 },
    [COLUMN_OPS] = { "OP/S", .right = true, .drop = 6 },
    [COLUMN_LAG] = { "LAG", .right = true, .drop = 2 },
    [COLUMN_HEALTH] = { "HEALTH" },
    [COLUMN_RANGES] = { "", .drop = 8 }, /* of slots */
};

struct row {
    char cells[COLUMNS][CELL];
    const char *color; /* of the health; "": none */
    char note[440];    /* why the node doesn't answer, on a line of its own */
};

static const char *const status_health_colors[] = {
    [MODEL_UNKNOWN] = "",
    [MODEL_UP] = "\033[32m",
    [MODEL_LOADING] = "\033[33m",
    [MODEL_CUT_OFF] = "\033[33m",
    [MODEL_REFUSING] = "\033[33m",
    [MODEL_SUSPECTED] = "\033[33m",
    [MODEL_HIDDEN] = "\033[33m",
    [MODEL_SILENT] = "\033[31m",
    [MODEL_FAILED] = "\033[31m",
};

static const char *const status_level_colors[] = {
    [MODEL_WAITING] = "",
    [MODEL_OK] = "\033[1;32m",
    [MODEL_WARNING] = "\033[1;33m",
    [MODEL_FAIL] = "\033[1;31m",
};

static void status_fill_figures(const struct model_node *node, struct row *row)
{
    struct format text;
    if (node->figures_at == 0)
        return;
    snprintf(row->cells[COLUMN_KEYS], CELL, "%s", format_count(&text, node->figures.keys));
    snprintf(row->cells[COLUMN_MEMORY], CELL, "%s", format_bytes(&text, node->figures.memory));
    snprintf(row->cells[COLUMN_OPS], CELL, "%s", format_short(&text, node->ops));
    if (node->replica && node->lag >= 0)
        snprintf(row->cells[COLUMN_LAG], CELL, "%s", format_bytes(&text, node->lag));
}

static void status_fill_row(const struct model *model, int index, struct row *row)
{
    const struct model_node *node = model->nodes[index];
    int64_t now = client_now();
    *row = (struct row){ .color = status_health_colors[node->health] };
    if (node->shard >= 0)
        snprintf(row->cells[COLUMN_SHARD], CELL, "%s", model->shards[node->shard].letter);
    snprintf(row->cells[COLUMN_ROLE], CELL, "%s", node->replica ? "replica" : "primary");
    if (node->address.port == 0) /* another node has its address now */
        snprintf(row->cells[COLUMN_ADDRESS], CELL, "none");
    else
        snprintf(
            row->cells[COLUMN_ADDRESS], CELL, "%.40s:%u", node->address.ip, node->address.port);
    snprintf(row->cells[COLUMN_ID], CELL, "%.8s", node->id.text);
    if (!node->replica)
        snprintf(row->cells[COLUMN_SLOTS], CELL, "%u", node->slot_count);
    status_fill_figures(node, row);
    snprintf(row->cells[COLUMN_HEALTH], CELL, "%s", model_health_text(node->health));
    if (node->trouble[0] != '\0') {
        struct format age;
        snprintf(row->note, sizeof row->note, "%s%s%s", node->trouble,
            node->heard_at != 0 ? "; last seen " : "",
            node->heard_at != 0 ? format_duration(&age, now - node->heard_at) : "");
    }
    if (node->slot_count > 0) {
        struct buffer ranges = {};
        format_ranges(&node->slots, 8, &ranges);
        snprintf(row->cells[COLUMN_RANGES], CELL, "%.*s", (int)ranges.len, ranges.data);
        buffer_free(&ranges);
    }
}

/* One row for each node: shard by shard, the primary first; nodes without a shard last. */
static size_t status_fill_rows(const struct model *model, struct row *rows)
{
    size_t count = 0;
    for (size_t i = 0; i < model->shard_count; i++) {
        const struct model_shard *shard = &model->shards[i];
        if (shard->primary != MODEL_NOBODY)
            status_fill_row(model, shard->primary, &rows[count++]);
        for (unsigned m = 0; m < shard->member_count; m++)
            status_fill_row(model, shard->members[m], &rows[count++]);
    }
    for (size_t i = 0; i < model->node_count; i++)
        if (model->nodes[i]->shard < 0)
            status_fill_row(model, (int)i, &rows[count++]);
    return count;
}

/* In columns; effectively unlimited if the output goes to a file. */
static int status_terminal_width(void)
{
    struct winsize size = {};
    return ioctl(STDOUT_FILENO, TIOCGWINSZ, &size) == 0 && size.ws_col > 0 ? size.ws_col : INT_MAX;
}

/* The widths of the columns; 0: the terminal is too narrow for this one. */
static void status_choose_widths(const struct row *rows, size_t count, int widths[COLUMNS])
{
    int sum = -GAP, room = status_terminal_width();
    for (int c = 0; c < COLUMNS; c++) {
        widths[c] = (int)strlen(status_columns[c].title);
        for (size_t r = 0; r < count; r++) {
            int width = (int)strlen(rows[r].cells[c]);
            widths[c] = width > widths[c] ? width : widths[c];
        }
        sum += widths[c] + GAP;
    }
    while (sum > room) {
        int drop = 0;
        for (int c = 1; c < COLUMNS; c++)
            if (widths[c] > 0 && status_columns[c].drop > status_columns[drop].drop)
                drop = c;
        if (status_columns[drop].drop == 0)
            break;
        sum -= widths[drop] + GAP;
        widths[drop] = 0;
    }
}

/* Without trailing spaces. */
static void status_write_cells(
    struct buffer *out, const int *widths, char cells[COLUMNS][CELL], const char *color)
{
    int gap = 0;
    for (int c = 0; c < COLUMNS; c++) {
        const char *paint = c == COLUMN_HEALTH ? color : "";
        int left = widths[c] - (int)strlen(cells[c]);
        if (widths[c] == 0)
            continue;
        if (cells[c][0] != '\0')
            buffer_printf(out, "%*s%s%s%s", gap + (status_columns[c].right ? left : 0), "", paint,
                cells[c], paint[0] != '\0' ? "\033[0m" : "");
        gap = GAP + (cells[c][0] == '\0' ? gap + widths[c] : status_columns[c].right ? 0 : left);
    }
    buffer_append_char(out, '\n');
}

static void status_write_table(
    const struct cli *cli, struct buffer *out, struct row *rows, size_t count)
{
    int widths[COLUMNS];
    char titles[COLUMNS][CELL];
    status_choose_widths(rows, count, widths);
    for (int c = 0; c < COLUMNS; c++)
        snprintf(titles[c], CELL, "%s", status_columns[c].title);
    status_write_cells(out, widths, titles, "");
    for (size_t r = 0; r < count; r++) {
        status_write_cells(out, widths, rows[r].cells, cli->color ? rows[r].color : "");
        if (rows[r].note[0] != '\0')
            buffer_printf(out, "       %s\n", rows[r].note);
    }
}

/* What slotctl can't see; NULL: nothing. */
static const char *status_unseen(const struct model *model)
{
    for (size_t i = 0; i < model->findings.count; i++)
        if (model->findings.items[i]->row->limits_sight)
            return model->findings.items[i]->text;
    return NULL;
}

static void status_write_summary(
    const struct cli *cli, const struct model *model, struct buffer *out)
{
    struct format text;
    buffer_printf(out, "%s%s%s", cli->color ? status_level_colors[model->verdict.level] : "",
        model_level_text(model->verdict.level), cli->color ? "\033[0m" : "");
    if (model->verdict.text[0] != '\0')
        buffer_printf(out, "  %s", model->verdict.text);

    buffer_append_char(out, '\n');
    for (size_t i = 0; i < model->findings.count; i++)
        if (model->findings.items[i]->row->shown_by_status)
            buffer_printf(out, "%s\n", model->findings.items[i]->text);
    char totals[6][CELL];
    snprintf(totals[0], CELL, "%zu node%s", model->node_count, model->node_count == 1 ? "" : "s");
    snprintf(
        totals[1], CELL, "%zu shard%s", model->shard_count, model->shard_count == 1 ? "" : "s");
    snprintf(totals[2], CELL, "%u/%d slots", model->served, SLOT_COUNT);
    snprintf(totals[3], CELL, "%s", format_keys(&text, model->keys));
    snprintf(totals[4], CELL, "%s op/s", format_short(&text, model->ops));
    snprintf(totals[5], CELL, "%s", format_bytes(&text, model->memory));
    int room = status_terminal_width(), column = 0;
    for (int i = 0; i < 6; i++) {
        int width = (int)strlen(totals[i]);
        bool begins = column == 0 || column + GAP + width > room;
        buffer_printf(out, "%s%s", column == 0 ? "" : begins ? "\n" : "  ", totals[i]);
        column = begins ? width : column + GAP + width;
    }
    buffer_append_text(out, "\n\n");
}

/* --- JSON --- */

static json_t *status_ranges_to_json(const struct slot_set *set)
{
    json_t *array = json_array();
    unsigned first = 0, last;
    while (slot_set_next_range(set, &first, &last)) {
        json_array_append_new(array, json_pack("[ii]", (int)first, (int)last));
        first = last + 1;
    }
    return array;
}

/* null if the node has not reported it. */
static json_t *status_figure_to_json(const struct model_node *node, int64_t value)
{
    return node->figures_at == 0 || value < 0 ? json_null() : json_integer(value);
}

static json_t *status_node_to_json(const struct model *model, int index)
{
    const struct model_node *node = model->nodes[index];
    char address[ADDRESS_TEXT_MAX];
    address_format(address, &node->address);
    json_t *object = json_object();
    json_object_set_new(object, "id", json_string(node->id.text));
    json_object_set_new(object, "address", json_string(address));
    json_object_set_new(object, "shard",
        node->shard >= 0 ? json_string(model->shards[node->shard].letter) : json_null());
    json_object_set_new(object, "role", json_string(node->replica ? "replica" : "primary"));
    json_object_set_new(object, "primary",
        node_id_is_set(&node->primary) ? json_string(node->primary.text) : json_null());
    json_object_set_new(object, "health", json_string(model_health_text(node->health)));
    json_object_set_new(
        object, "trouble", node->trouble[0] != '\0' ? json_string(node->trouble) : json_null());
    json_object_set_new(object, "config_epoch", json_integer((json_int_t)node->config_epoch));
    json_object_set_new(object, "slot_count", json_integer(node->slot_count));
    json_object_set_new(object, "slots", status_ranges_to_json(&node->slots));
    json_object_set_new(object, "keys", status_figure_to_json(node, node->figures.keys));
    json_object_set_new(object, "memory", status_figure_to_json(node, node->figures.memory));
    json_object_set_new(object, "clients", status_figure_to_json(node, node->figures.clients));
    json_object_set_new(object, "offset", status_figure_to_json(node, node->figures.offset));
    json_object_set_new(object, "lag", status_figure_to_json(node, node->lag));
    json_object_set_new(object, "uptime", status_figure_to_json(node, node->figures.uptime));
    json_object_set_new(object, "ops",
        node->figures_at != 0 && node->ops >= 0 ? json_real(node->ops) : json_null());
    json_object_set_new(object, "link_up",
        node->replica && node->figures_at != 0 ? json_boolean(node->figures.link_up) : json_null());
    json_object_set_new(object, "version", json_string(node->figures.version));
    return object;
}

static json_t *status_to_json(const struct model *model)
{
    json_t *status = json_object(), *nodes = json_array(), *open = json_array();
    for (size_t i = 0; i < model->node_count; i++)
        json_array_append_new(nodes, status_node_to_json(model, (int)i));
    for (int s = 0; s < SLOT_COUNT; s++) {
        const struct model_slot *slot = &model->slots[s];
        if (slot->migrating_to != MODEL_NOBODY || slot->importing_at != MODEL_NOBODY)
            json_array_append_new(open, json_integer(s));
    }
    json_object_set_new(status, "verdict", json_string(model_level_text(model->verdict.level)));
    json_object_set_new(status, "text", json_string(model->verdict.text));
    json_object_set_new(status, "unseen", json_pack("s?", status_unseen(model)));
    json_object_set_new(status, "shards", json_integer((json_int_t)model->shard_count));
    json_object_set_new(status, "slots_covered", json_integer(model->covered));
    json_object_set_new(status, "slots_served", json_integer(model->served));
    json_object_set_new(status, "slots_disputed", json_integer(model->disputed));
    json_object_set_new(status, "slots_open", open);
    json_object_set_new(status, "keys", json_integer(model->keys));
    json_object_set_new(status, "memory", json_integer(model->memory));
    json_object_set_new(status, "ops", json_real(model->ops));
    json_object_set_new(status, "epoch", json_integer((json_int_t)model->epoch));
    json_object_set_new(status, "nodes", nodes);
    return status;
}

static void status_print(struct cli *cli, const struct model *model, const char *before)
{
    struct buffer out = {};
    struct row *rows = memory_alloc((model->node_count + 1) * sizeof *rows);
    size_t count = status_fill_rows(model, rows);
    buffer_append_text(&out, before);
    status_write_summary(cli, model, &out);
    status_write_table(cli, &out, rows, count);
    if (status_unseen(model) != NULL)
        buffer_printf(&out, "\nnote: %s\n", status_unseen(model));
    cli_print_buffer(cli, &out);
    free(rows);
    buffer_free(&out);
}

/* Waits for another poll if the first ones don't show a replica's load. */
static struct model *status_find_rates(struct cli *cli)
{
    struct model *model = cli_find_all(cli, false, false);
    bool known = true;
    for (size_t i = 0; model != NULL && i < model->node_count; i++)
        known &= model->nodes[i]->ops >= 0 || model->nodes[i]->client_commands < 0;
    if (known)
        return model;
    client_run_for(cli->client, MODEL_RATE_MS);
    return cli_model(cli);
}

/* On a terminal, each table replaces the one before. */
static int status_watch(struct cli *cli, const struct model *model)
{
    const char *before = isatty(STDOUT_FILENO) ? "\033[H\033[J" : "";
    do {
        status_print(cli, model, before);
        cli_print_line(cli, status_to_json(model));
        client_run_for(cli->client, WATCH_MS);
    } while (fflush(stdout) == 0);
    return CLI_DONE;
}

static int status_run(struct cli *cli, const struct cli_arguments *arguments)
{
    bool quiet = arguments->values[STATUS_QUIET] != NULL;
    cli->lines = arguments->values[STATUS_WATCH] != NULL;
    if (cli->lines && quiet)
        return cli_fail(cli, CLI_USAGE, "--watch and --quiet can't be used together");
    if (cli->lines)
        cli->poll_ms = WATCH_MS;
    struct model *model = status_find_rates(cli);
    if (model == NULL)
        return CLI_NO_CONNECTION;
    cli_findings_confirm(cli);
    if (cli->lines)
        return status_watch(cli, model);
    int code = cli_findings_exit(cli, quiet);
    if (quiet && code == CLI_DONE)
        return code;
    status_print(cli, model, "");
    resume_print_hint(cli, model);
    json_t *status = status_to_json(model);
    json_object_update(cli->document, status);
    json_decref(status);
    return code;
}

static const struct cli_field status_fields[] = {
    { "verdict", "waiting, OK, warning or FAIL" },
    { "text", "a summary of the most serious problem" },
    { "unseen", "what can't be checked because permissions are missing, or null" },
    { "shards", "number of shards" },
    { "slots_covered", "slots that have an owner" },
    { "slots_served", "slots that are being served" },
    { "slots_disputed", "slots that several nodes claim" },
    { "slots_open", "slots whose move was started but not finished" },
    { "keys", "total on all primaries" },
    { "memory", "total on all nodes, in bytes" },
    { "ops", "client operations per second, on all nodes" },
    { "epoch", "the highest epoch that any node reports" },
    { "nodes",
        "id, address, shard (its letter), role, primary (ID), health, trouble, config_epoch, "
        "slot_count, slots ([first, last], ...), keys, memory, clients, offset, lag (bytes behind "
        "the primary), uptime (seconds), ops, link_up, version. Unknown values are null" },
    { "interrupted", "a summary of what slotctl resume would list, or null" },
    {},
};

const struct cli_command status_command = {
    .name = "status",
    .usage = "[--watch|--quiet]",
    .summary = "show nodes by shard: role, slots, keys, memory, lag, health",
    .description =
        "The first line says whether the cluster works, and if not, why. LAG is the number of "
        "bytes of the replication stream that a replica has not received yet. The verdict and the "
        "exit code are the same as for check: 1 for a problem, 5 for a warning.",
    .options = { [STATUS_WATCH] = { "--watch", NULL,
                     "refresh every second until Ctrl-C; with --json, print one line each time" },
        [STATUS_QUIET] = { "--quiet", NULL, "print nothing when all is well, for cron" } },
    .examples = { { "slotctl -p 7001 status",
        "Discovers the cluster through the node on port 7001, and shows every node." } },
    .fields = status_fields,
    .reads = true,
    .reports_losses = true,
    .run = status_run,
};
