/* The entries of all nodes in one list. */
#include "console/tui/slow_log.h"

#include "common/memory.h"
#include "common/words.h"
#include "console/client/client.h"
#include "console/model/format.h"
#include <stdio.h>
#include <stdlib.h>

const char *const slow_log_query[NODE_QUERY_COMMANDS][NODE_QUERY_WORDS] = {
    [SLOW_LOG_GET] = { "SLOWLOG", "GET", "1000" },
    [SLOW_LOG_LATENCYSTATS] = { "INFO", "latencystats" },
    [SLOW_LOG_LATEST] = { "LATENCY", "LATEST" },
};

/* An entry has 4 elements before Redis 4, and 6 since then, adding the client's address and
 * name. */
static bool slow_log_parse(const redisReply *reply, struct slow_log_entry *entry)
{
    if (reply->type != REDIS_REPLY_ARRAY || reply->elements < 4 ||
        reply->element[3]->type != REDIS_REPLY_ARRAY || reply->element[3]->elements == 0)
        return false;
    for (size_t i = 0; i < 3; i++)
        if (reply->element[i]->type != REDIS_REPLY_INTEGER)
            return false;
    for (size_t i = 0; i < reply->element[3]->elements; i++)
        if (reply->element[3]->element[i]->type != REDIS_REPLY_STRING)
            return false;
    bool has_client = reply->elements >= 6 && reply->element[4]->type == REDIS_REPLY_STRING &&
                      reply->element[5]->type == REDIS_REPLY_STRING;
    entry->id = reply->element[0]->integer;
    entry->at = reply->element[1]->integer;
    entry->took_us = reply->element[2]->integer;
    entry->words = reply->element[3];
    entry->client = has_client ? reply->element[4]->str : "";
    entry->sender = has_client ? reply->element[5]->str : "";
    return true;
}

static int slow_log_compare(const void *a, const void *b)
{
    const struct slow_log_entry *one = a, *other = b;
    if (one->at != other->at)
        return one->at > other->at ? -1 : 1;
    return (one->id < other->id) - (one->id > other->id);
}

void slow_log_read(struct slow_log *log, const struct node_query *answers)
{
    log->count = 0;
    for (size_t i = 0; i < node_query_count(answers); i++) {
        const struct node_answer *node = node_query_at(answers, i);
        const redisReply *reply = node->questions[SLOW_LOG_GET].reply;
        for (size_t j = 0; reply != NULL && j < reply->elements; j++) {
            MEMORY_RESERVE(log->items, log->capacity, log->count + 1);
            log->items[log->count].node = node;
            log->count += slow_log_parse(reply->element[j], &log->items[log->count]);
        }
    }
    if (log->count > 0)
        qsort(log->items, (size_t)log->count, sizeof *log->items, slow_log_compare);
}

void slow_log_write_command(const struct slow_log_entry *entry, struct buffer *out)
{
    for (size_t i = 0; i < entry->words->elements; i++) {
        const redisReply *word = entry->words->element[i];
        if (i > 0)
            buffer_append_char(out, ' ');
        words_quote(out, (struct bytes){ word->str, word->len });
    }
}

/* --- The list --- */

static const struct slow_log_entry *slow_log_at(const void *items, int item)
{
    return &((const struct slow_log *)items)->items[item];
}

static uint64_t slow_log_id(const void *items, int item)
{
    const struct slow_log_entry *entry = slow_log_at(items, item);
    return list_id_add(list_id_add_text(0, entry->node->id.text), &entry->id, sizeof entry->id);
}

static void slow_log_write_time(const void *items, int item, struct list_cell *cell)
{
    struct format moment;
    snprintf(cell->text, sizeof cell->text, "%s",
        format_moment(&moment, slow_log_at(items, item)->at * 1000, client_wall_clock()));
    cell->style = theme_style(ROLE_DIM);
}

static double slow_log_rank_time(const void *items, int item)
{
    return (double)slow_log_at(items, item)->at;
}

static void slow_log_write_took(const void *items, int item, struct list_cell *cell)
{
    struct format took;
    snprintf(cell->text, sizeof cell->text, "%s",
        format_latency(&took, (double)slow_log_at(items, item)->took_us));
}

static double slow_log_rank_took(const void *items, int item)
{
    return (double)slow_log_at(items, item)->took_us;
}

static void slow_log_write_node(const void *items, int item, struct list_cell *cell)
{
    snprintf(cell->text, sizeof cell->text, "%s", slow_log_at(items, item)->node->name);
}

static void slow_log_write_client(const void *items, int item, struct list_cell *cell)
{
    const struct slow_log_entry *entry = slow_log_at(items, item);
    snprintf(cell->text, sizeof cell->text, "%.100s",
        entry->sender[0] != '\0' ? entry->sender : entry->client);
    cell->style = theme_style(ROLE_DIM);
}

static void slow_log_write_words(const void *items, int item, struct list_cell *cell)
{
    struct buffer text = {};
    slow_log_write_command(slow_log_at(items, item), &text);
    snprintf(cell->text, sizeof cell->text, "%.*s", BYTES_SHOWN(text, sizeof cell->text - 1));
    buffer_free(&text);
}

static void slow_log_copy_words(const void *items, int item, struct buffer *out)
{
    slow_log_write_command(slow_log_at(items, item), out);
}

static const struct list_column slow_log_columns[] = {
    { "when", 11, .down = true, .write = slow_log_write_time, .rank = slow_log_rank_time },
    { "took", 8, .right = true, .down = true, .write = slow_log_write_took,
        .rank = slow_log_rank_took },
    { "node", LIST_FIT, .write = slow_log_write_node, .drop = 1 },
    { "command", LIST_REST, .write = slow_log_write_words, .copy = slow_log_copy_words },
    { "client", LIST_FIT, .write = slow_log_write_client, .drop = 2 },
    {},
};

static bool slow_log_is_command(const void *items, int item, const char *name)
{
    const redisReply *word = slow_log_at(items, item)->words->element[0];
    return strcmp(slow_log_command_name((struct bytes){ word->str, word->len }).text, name) == 0;
}

const struct list_kind slow_log_kind = { .columns = slow_log_columns,
    .id = slow_log_id,
    .is_in_group = slow_log_is_command,
    .keeps_top = true };
