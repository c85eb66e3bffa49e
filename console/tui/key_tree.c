/* The names are sorted, so a group is a range of them, and its end is found without looking at
 * each. */
#include "console/tui/key_tree.h"

#include "common/memory.h"
#include "common/slot.h"
#include "common/text.h"
#include "console/client/node.h"
#include "console/client/reply.h"
#include "console/model/format.h"
#include "console/tui/app.h"
#include <stdio.h>
#include <stdlib.h>

/* --- Rows --- */

void key_tree_clear(struct key_tree *tree, const struct key_names *names)
{
    tree->names = names;
    tree->number++;
    tree->count = 0;
    tree->hidden = 0;
    tree->trouble[0] = '\0';
    tree->answered = tree->measured = tree->unasked = 0;
}

void key_tree_add(struct key_tree *tree, const struct key_tree_row *row)
{
    MEMORY_RESERVE(tree->rows, tree->capacity, tree->count + 1);
    tree->rows[tree->count++] = *row;
}

void key_tree_read(struct key_tree *tree, const struct key_names *names)
{
    struct bytes prefix = buffer_bytes(&tree->prefix);
    size_t at = key_names_find(names, prefix), end = key_names_end(names, at, prefix);
    key_tree_clear(tree, names);
    while (at < end && tree->count < KEY_TREE_ROWS_MAX) {
        struct bytes name = key_names_at(names, at);
        const char *colon = name.len > prefix.len
                                ? memchr(name.data + prefix.len, ':', name.len - prefix.len)
                                : NULL;
        size_t next = at + 1;
        if (colon != NULL) {
            name.len = (size_t)(colon + 1 - name.data);
            next = key_names_end(names, at, name);
        }
        /* A group of one key is shown as the key. */
        struct key_tree_row row = {
            .group = next - at > 1, .first = at, .count = next - at, .ttl = -2, .memory = -1
        };
        key_tree_add(tree, &row);
        at = next;
    }
    tree->hidden = end - at;
}

size_t key_tree_count_keys(const struct key_tree *tree)
{
    size_t keys = tree->hidden;
    for (int i = 0; i < tree->count; i++)
        keys += tree->rows[i].count;
    return keys;
}

struct bytes key_tree_name(const struct key_tree *tree, int row)
{
    struct bytes name = key_names_at(tree->names, tree->rows[row].first);
    const char *colon;
    if (tree->rows[row].group &&
        (colon = memchr(name.data + tree->prefix.len, ':', name.len - tree->prefix.len)) != NULL)
        name.len = (size_t)(colon + 1 - name.data);
    return name;
}

/* --- Type, expiry and memory --- */

enum key_tree_fact { FACT_TYPE, FACT_TTL, FACT_MEMORY, FACT_SAMPLE };
enum { WINDOW = 50 /* requests in flight per primary */ };

/* The context of a request. */
struct key_tree_question {
    struct key_tree_question *next, **previous;
    struct key_tree *tree;
    struct tui *tui;
    unsigned number;
    int row;
    enum key_tree_fact fact;
};

static void key_tree_free_question(struct key_tree_question *question)
{
    *question->previous = question->next;
    if (question->next != NULL)
        question->next->previous = question->previous;
    question->tree->waiting--;
    free(question);
}

void key_tree_free(struct key_tree *tree)
{
    connections_close(&tree->connections);
    while (tree->questions != NULL)
        key_tree_free_question(tree->questions);
    buffer_free(&tree->prefix);
    free(tree->rows);
}

static void key_tree_learn(
    struct key_tree_row *row, enum key_tree_fact fact, const redisReply *reply)
{
    struct bytes text;
    if (fact == FACT_TYPE && reply_text(reply, &text))
        snprintf(row->type, sizeof row->type, "%.*s", BYTES_SHOWN(text, sizeof row->type - 1));
    if (reply->type != REDIS_REPLY_INTEGER)
        return;
    if (fact == FACT_TTL)
        row->ttl = reply->integer;
    if (fact == FACT_MEMORY)
        row->memory = reply->integer;
    if (fact == FACT_SAMPLE) {
        row->sampled++;
        row->sampled_memory += reply->integer;
        row->memory = row->sampled_memory / row->sampled * (int64_t)row->count;
    }
}

/* Answers about this row are no longer needed. */
static void key_tree_end_row(struct key_tree *tree, const struct key_tree_row *row)
{
    tree->answered++;
    tree->measured += row->memory >= 0;
}

static void key_tree_on_answer(void *context, struct client_answer *answer)
{
    struct key_tree_question *question = context;
    struct key_tree *tree = question->tree;
    if (question->number == tree->number) {
        struct key_tree_row *row = &tree->rows[question->row];
        if (answer->error == NULL)
            key_tree_learn(row, question->fact, answer->reply);
        else
            text_print(tree->trouble, sizeof tree->trouble, "%s", answer->error);
        if (--row->waiting == 0)
            key_tree_end_row(tree, row);
        tui_redraw(question->tui);
    }
    key_tree_free_question(question);
}

static void key_tree_ask_one(
    struct key_tree *tree, struct tui *tui, int row, size_t name, enum key_tree_fact fact)
{
    static const struct bytes commands[][2] = { [FACT_TYPE] = { BYTES("TYPE") },
        [FACT_TTL] = { BYTES("PTTL") },
        [FACT_MEMORY] = { BYTES("MEMORY"), BYTES("USAGE") },
        [FACT_SAMPLE] = { BYTES("MEMORY"), BYTES("USAGE") } };
    struct bytes key = key_names_at(tree->names, name), argv[3];
    int owner = tui->model->slots[slot_of_key(key)].owner;
    size_t argc = 0;
    if (owner == MODEL_NOBODY)
        return;
    while (argc < 2 && commands[fact][argc].data != NULL) {
        argv[argc] = commands[fact][argc];
        argc++;
    }
    argv[argc++] = key;
    struct key_tree_question *question = memory_alloc(sizeof *question);
    *question = (struct key_tree_question){ tree->questions, &tree->questions, tree, tui,
        tree->number, row, fact };
    if (tree->questions != NULL)
        tree->questions->previous = &question->next;
    tree->questions = question;
    tree->waiting++;
    tree->rows[row].waiting++;
    client_node_send(connections_get_database(&tree->connections, tui->client,
                         &tui->model->nodes[owner]->address, tui->database),
        argv, argc, 0, key_tree_on_answer, question);
}

static void key_tree_ask_row(struct key_tree *tree, struct tui *tui, int item)
{
    struct key_tree_row *row = &tree->rows[item];
    if (row->asked)
        return;
    row->asked = true;
    for (enum key_tree_fact fact = FACT_TYPE; !row->group && fact <= FACT_MEMORY; fact++)
        key_tree_ask_one(tree, tui, item, row->first, fact);
    for (size_t s = 0; row->group && s < KEY_TREE_SAMPLE && s < row->count; s++)
        key_tree_ask_one(
            tree, tui, item, row->first + s * row->count / KEY_TREE_SAMPLE, FACT_SAMPLE);
    if (row->waiting == 0) /* no node serves them */
        key_tree_end_row(tree, row);
}

void key_tree_ask(struct key_tree *tree, struct tui *tui, const struct list_row *rows, int count)
{
    for (int i = 0; i < count; i++)
        key_tree_ask_row(tree, tui, rows[i].item);
}

void key_tree_ask_all(struct key_tree *tree, struct tui *tui)
{
    unsigned window = WINDOW * ((unsigned)tui->model->shard_count + 1);
    while (tree->unasked < tree->count && tree->waiting < window)
        key_tree_ask_row(tree, tui, tree->unasked++);
}

/* --- The list --- */

static const struct key_tree_row *key_tree_at(const void *items, int item)
{
    return &((const struct key_tree *)items)->rows[item];
}

static uint64_t key_tree_id(const void *items, int item)
{
    struct bytes name = key_tree_name(items, item);
    return list_id_add(key_tree_at(items, item)->group, name.data, name.len);
}

static void key_tree_write_name(const void *items, int item, struct list_cell *cell)
{
    const struct key_tree *tree = items;
    struct bytes name = key_tree_name(tree, item);
    text_print(cell->text, sizeof cell->text, "%.*s", (int)(name.len - tree->prefix.len),
        name.data + tree->prefix.len);
    if (key_tree_at(items, item)->group)
        cell->style = theme_style(ROLE_STRONG);
}

static void key_tree_write_keys(const void *items, int item, struct list_cell *cell)
{
    const struct key_tree_row *row = key_tree_at(items, item);
    struct format count;
    if (row->group)
        snprintf(cell->text, sizeof cell->text, "%s", format_count(&count, (int64_t)row->count));
}

static double key_tree_rank_keys(const void *items, int item)
{
    return (double)key_tree_at(items, item)->count;
}

static void key_tree_write_type(const void *items, int item, struct list_cell *cell)
{
    const struct key_tree_row *row = key_tree_at(items, item);
    snprintf(cell->text, sizeof cell->text, "%s", row->group ? "" : row->type);
}

/* For a group of keys, this is an estimate from a sample. */
static void key_tree_write_memory(const void *items, int item, struct list_cell *cell)
{
    const struct key_tree_row *row = key_tree_at(items, item);
    struct format memory;
    if (row->memory >= 0)
        snprintf(cell->text, sizeof cell->text, "%s%s", row->group ? "~" : "",
            format_bytes(&memory, row->memory));
}

static double key_tree_rank_memory(const void *items, int item)
{
    return (double)key_tree_at(items, item)->memory;
}

static void key_tree_write_ttl(const void *items, int item, struct list_cell *cell)
{
    const struct key_tree_row *row = key_tree_at(items, item);
    struct format ttl;
    if (!row->group && row->ttl >= 0)
        snprintf(cell->text, sizeof cell->text, "%s", format_seconds(&ttl, row->ttl));
    cell->style = theme_style(ROLE_DIM);
}

static double key_tree_rank_ttl(const void *items, int item)
{
    int64_t ttl = key_tree_at(items, item)->ttl;
    return ttl >= 0 ? (double)ttl : 1e18;
}

enum { KEY_TREE_FIRST_FACT = 2 /* in this table */ };

bool key_tree_sorts_by_facts(int column)
{
    return column >= KEY_TREE_FIRST_FACT;
}

static const struct list_column key_tree_columns[] = {
    { "key", LIST_REST, .write = key_tree_write_name },
    { "keys", 9, .right = true, .down = true, .write = key_tree_write_keys,
        .rank = key_tree_rank_keys },
    { "type", 6, .write = key_tree_write_type, .drop = 2 },
    { "memory", 8, .right = true, .down = true, .write = key_tree_write_memory,
        .rank = key_tree_rank_memory, .drop = 1 },
    { "expires", 7, .right = true, .write = key_tree_write_ttl, .rank = key_tree_rank_ttl,
        .drop = 3 },
    {},
};

static const struct list_column key_tree_key_columns[] = {
    { "memory", 8, .right = true, .down = true, .write = key_tree_write_memory,
        .rank = key_tree_rank_memory },
    { "key", LIST_REST, .write = key_tree_write_name },
    { "type", 6, .write = key_tree_write_type, .drop = 1 },
    { "expires", 7, .right = true, .write = key_tree_write_ttl, .rank = key_tree_rank_ttl,
        .drop = 2 },
    {},
};

const struct list_kind key_tree_keys_kind = {
    .columns = key_tree_key_columns, .id = key_tree_id, .keeps_top = true
};
const struct list_kind key_tree_kind = { .columns = key_tree_columns, .id = key_tree_id };
