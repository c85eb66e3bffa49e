/* Which commands are slow: sums of the slow logs, and the percentiles that nodes measure for each
 * command. */
#include "console/tui/slow_log.h"

#include "common/memory.h"
#include "console/client/reply.h"
#include "console/model/format.h"
#include <ctype.h>
#include <stdio.h>
#include <stdlib.h>

enum { P50, P99, P999 };

struct slow_log_name slow_log_command_name(struct bytes name)
{
    struct slow_log_name lower = { "" };
    for (size_t i = 0; i < name.len && i < sizeof lower.text - 1 && name.data[i] != '|'; i++)
        lower.text[i] = (char)tolower((unsigned char)name.data[i]);
    return lower;
}

/* Finds the command, or adds it. */
static struct slow_log_command *slow_log_find_command(
    struct slow_log_commands *commands, struct bytes name)
{
    struct slow_log_name lower = slow_log_command_name(name);
    for (int i = 0; i < commands->count; i++)
        if (strcmp(commands->items[i].name.text, lower.text) == 0)
            return &commands->items[i];
    MEMORY_RESERVE(commands->items, commands->capacity, commands->count + 1);
    struct slow_log_command *command = &commands->items[commands->count++];
    *command = (struct slow_log_command){ .name = lower };
    return command;
}

static void slow_log_add_entry(
    struct slow_log_commands *commands, const struct slow_log_entry *entry)
{
    const redisReply *name = entry->words->element[0];
    struct slow_log_command *command =
        slow_log_find_command(commands, (struct bytes){ name->str, name->len });
    command->slow++;
    command->total_us += entry->took_us;
    if (entry->took_us > command->worst_us || command->node == NULL) {
        command->worst_us = entry->took_us;
        command->node = entry->node->name;
    }
}

/* A line "latency_percentiles_usec_get:p50=1.003,p99=3.007,p99.9=9.023". The percentiles are those
 * of the directive latency-tracking-info-percentiles. */
static void slow_log_add_percentiles(struct slow_log_commands *commands, const char *line)
{
    static const char prefix[] = "latency_percentiles_usec_";
    static const char *const names[] = { [P50] = "p50=", [P99] = "p99=", [P999] = "p99.9=" };
    size_t end = strcspn(line, ":\r\n");
    if (strncmp(line, prefix, sizeof prefix - 1) != 0 || line[end] != ':')
        return;
    struct bytes name = { line + sizeof prefix - 1, end - (sizeof prefix - 1) };
    struct slow_log_command *command = slow_log_find_command(commands, name);
    for (const char *field = line + end; *field == ':' || *field == ',';) {
        field++;
        for (size_t i = 0; i < sizeof names / sizeof *names; i++) {
            size_t len = strlen(names[i]);
            double value = strncmp(field, names[i], len) == 0 ? strtod(field + len, NULL) : 0;
            if (value > command->percentiles[i])
                command->percentiles[i] = value;
        }
        field += strcspn(field, ",\r\n");
    }
}

void slow_log_read_commands(struct slow_log_commands *commands, const struct slow_log *log,
    const struct node_query *answers)
{
    commands->count = 0;
    for (int i = 0; i < log->count; i++)
        slow_log_add_entry(commands, &log->items[i]);
    for (size_t i = 0; i < node_query_count(answers); i++) {
        struct bytes info;
        if (!reply_text(node_query_at(answers, i)->questions[SLOW_LOG_LATENCYSTATS].reply, &info))
            continue;
        /* hiredis NUL-terminates strings. */
        for (const char *line = info.data; line != NULL; line = strchr(line, '\n')) {
            line += line != info.data;
            slow_log_add_percentiles(commands, line);
            if (*line == '\0')
                break;
        }
    }
}

/* --- The list --- */

static const struct slow_log_command *slow_log_command_at(const void *items, int item)
{
    return &((const struct slow_log_commands *)items)->items[item];
}

static uint64_t slow_log_command_id(const void *items, int item)
{
    return list_id_add_text(0, slow_log_command_at(items, item)->name.text);
}

static void slow_log_write_name(const void *items, int item, struct list_cell *cell)
{
    snprintf(cell->text, sizeof cell->text, "%s", slow_log_command_at(items, item)->name.text);
}

static void slow_log_write_count(const void *items, int item, struct list_cell *cell)
{
    struct format count;
    snprintf(cell->text, sizeof cell->text, "%s",
        format_count(&count, slow_log_command_at(items, item)->slow));
}

static double slow_log_rank_count(const void *items, int item)
{
    return (double)slow_log_command_at(items, item)->slow;
}

/* Writes nothing if there is no figure. */
static void slow_log_write_us(struct list_cell *cell, double us)
{
    struct format text;
    snprintf(cell->text, sizeof cell->text, "%s", us > 0 ? format_latency(&text, us) : "");
}

static void slow_log_write_total(const void *items, int item, struct list_cell *cell)
{
    slow_log_write_us(cell, (double)slow_log_command_at(items, item)->total_us);
}

static double slow_log_rank_total(const void *items, int item)
{
    return (double)slow_log_command_at(items, item)->total_us;
}

static void slow_log_write_worst(const void *items, int item, struct list_cell *cell)
{
    slow_log_write_us(cell, (double)slow_log_command_at(items, item)->worst_us);
}

static double slow_log_rank_worst(const void *items, int item)
{
    return (double)slow_log_command_at(items, item)->worst_us;
}

static void slow_log_write_worst_node(const void *items, int item, struct list_cell *cell)
{
    const char *node = slow_log_command_at(items, item)->node;
    snprintf(cell->text, sizeof cell->text, "%s", node != NULL ? node : "");
    cell->style = theme_style(ROLE_DIM);
}

static void slow_log_write_p50(const void *items, int item, struct list_cell *cell)
{
    slow_log_write_us(cell, slow_log_command_at(items, item)->percentiles[P50]);
}

static double slow_log_rank_p50(const void *items, int item)
{
    return slow_log_command_at(items, item)->percentiles[P50];
}

static void slow_log_write_p99(const void *items, int item, struct list_cell *cell)
{
    slow_log_write_us(cell, slow_log_command_at(items, item)->percentiles[P99]);
}

static double slow_log_rank_p99(const void *items, int item)
{
    return slow_log_command_at(items, item)->percentiles[P99];
}

static void slow_log_write_p999(const void *items, int item, struct list_cell *cell)
{
    slow_log_write_us(cell, slow_log_command_at(items, item)->percentiles[P999]);
}

static double slow_log_rank_p999(const void *items, int item)
{
    return slow_log_command_at(items, item)->percentiles[P999];
}

static const struct list_column slow_log_command_columns[] = {
    { "command", LIST_FIT, .write = slow_log_write_name },
    { "slow", 6, .right = true, .down = true, .write = slow_log_write_count,
        .rank = slow_log_rank_count },
    { "total", 8, .right = true, .down = true, .write = slow_log_write_total,
        .rank = slow_log_rank_total, .drop = 2 },
    { "slowest", 8, .right = true, .down = true, .write = slow_log_write_worst,
        .rank = slow_log_rank_worst },
    { "at", LIST_FIT, .write = slow_log_write_worst_node, .drop = 3 },
    { "p50", 8, .right = true, .down = true, .write = slow_log_write_p50, .rank = slow_log_rank_p50,
        .drop = 4 },
    { "p99", 8, .right = true, .down = true, .write = slow_log_write_p99, .rank = slow_log_rank_p99,
        .drop = 1 },
    { "p99.9", 8, .right = true, .down = true, .write = slow_log_write_p999,
        .rank = slow_log_rank_p999, .drop = 5 },
    {},
};

const struct list_kind slow_log_commands_kind = {
    .columns = slow_log_command_columns, .id = slow_log_command_id, .keeps_top = true
};
