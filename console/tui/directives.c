#include "console/tui/directives.h"

#include "common/memory.h"
#include "console/client/reply.h"
#include "console/client/secret_words.h"
#include "console/model/settings.h"
#include "console/operation/config_change.h"
#include <stdio.h>
#include <stdlib.h>

const char *const directives_query[NODE_QUERY_COMMANDS][NODE_QUERY_WORDS] = { { "CONFIG", "GET",
    "*" } };

/* --- Reading --- */

/* A name-value pair, and the position of the node, by which pairs with the same name are sorted. */
struct directive_pair {
    const char *name;
    struct bytes value;
    size_t node;
};

static int directives_compare_pairs(const void *a, const void *b)
{
    const struct directive_pair *one = a, *other = b;
    int order = strcmp(one->name, other->name);
    return order != 0 ? order : (one->node > other->node) - (one->node < other->node);
}

static size_t directives_collect(const struct node_query *answers, struct directive_pair **pairs)
{
    size_t count = 0, capacity = 0;
    *pairs = NULL;
    for (size_t i = 0; i < node_query_count(answers); i++) {
        const redisReply *reply = node_query_at(answers, i)->questions[0].reply;
        for (size_t e = 0; reply != NULL && e + 1 < reply->elements; e += 2) {
            struct directive_pair pair = { .node = i };
            struct bytes name;
            if (!reply_text(reply->element[e], &name) ||
                !reply_text(reply->element[e + 1], &pair.value))
                continue;
            pair.name = name.data; /* hiredis NUL-terminates strings */
            MEMORY_RESERVE(*pairs, capacity, count + 1);
            (*pairs)[count++] = pair;
        }
    }
    return count;
}

static int directives_compare(const void *a, const void *b)
{
    const struct directive *one = a, *other = b;
    bool one_differs = one->others > 0 && !one->own,
         other_differs = other->others > 0 && !other->own;
    if (one_differs != other_differs)
        return one_differs ? -1 : 1;
    return strcmp(one->name, other->name);
}

/* How many of the pairs have this value. */
static int directives_count_value(
    const struct directive_pair *pairs, size_t count, struct bytes value)
{
    int same = 0;
    for (size_t i = 0; i < count; i++)
        same += bytes_equal(pairs[i].value, value);
    return same;
}

/* Builds a directive from its pairs. Its value is the one that most nodes have. */
static struct directive directives_make(const struct directive_pair *pairs, size_t count)
{
    struct directive directive = { .name = pairs->name,
        .value = pairs->value,
        .nodes = (int)count,
        .own = config_change_is_own(pairs->name),
        .secret = secret_words_is_directive(pairs->name) };
    int most = directives_count_value(pairs, count, pairs->value);
    for (size_t i = 1; i < count && most <= (int)count / 2; i++) {
        int same = directives_count_value(pairs, count, pairs[i].value);
        if (same > most) {
            most = same;
            directive.value = pairs[i].value;
        }
    }
    directive.others = (int)count - most;
    return directive;
}

static int directives_compare_names(const void *a, const void *b)
{
    return strcmp(((const struct directive *)a)->name, ((const struct directive *)b)->name);
}

/* Nodes show some directives under two names. The usual one is enough if as many nodes have it: in
 * a cluster of different servers, some may know only one. The items are sorted by name. */
static void directives_drop_second_names(struct directives *directives)
{
    struct directive *items = directives->items;
    int count = directives->count;
    directives->count = 0;
    for (int i = 0; i < count; i++) {
        char usual[100];
        struct directive wanted = { .name = usual }, *other = NULL;
        if (setting_usual_name(items[i].name, usual, sizeof usual))
            other = bsearch(&wanted, items, (size_t)count, sizeof *items, directives_compare_names);
        items[i].second = other != NULL && other->nodes >= items[i].nodes;
    }
    for (int i = 0; i < count; i++)
        if (!items[i].second)
            items[directives->count++] = items[i];
}

void directives_read(struct directives *directives, const struct node_query *answers)
{
    struct directive_pair *pairs;
    size_t count = directives_collect(answers, &pairs);
    directives->count = 0;
    if (count > 0)
        qsort(pairs, count, sizeof *pairs, directives_compare_pairs);
    for (size_t first = 0, end; first < count; first = end) {
        for (end = first + 1; end < count && strcmp(pairs[end].name, pairs[first].name) == 0;
            end++) {
        }
        MEMORY_RESERVE(directives->items, directives->capacity, directives->count + 1);
        directives->items[directives->count++] = directives_make(&pairs[first], end - first);
    }
    free(pairs);
    directives_drop_second_names(directives);
    if (directives->count > 0)
        qsort(directives->items, (size_t)directives->count, sizeof *directives->items,
            directives_compare);
}

bool directives_value(const struct node_answer *node, const char *name, struct bytes *value)
{
    const redisReply *reply = node->questions[0].reply;
    struct bytes one;
    for (size_t e = 0; reply != NULL && e + 1 < reply->elements; e += 2)
        if (reply_text(reply->element[e], &one) && bytes_is(one, name))
            return reply_text(reply->element[e + 1], value);
    return false;
}

struct bytes directives_shown(const struct directive *directive, struct bytes value)
{
    return value.len == 0 ? BYTES("\"\"") : directive->secret ? BYTES("(not shown)") : value;
}

/* --- The list --- */

static const struct directive *directives_at(const void *items, int item)
{
    return &((const struct directives *)items)->items[item];
}

static uint64_t directives_id(const void *items, int item)
{
    return list_id_add_text(0, directives_at(items, item)->name);
}

static bool directives_is_suspicious(const struct directive *directive)
{
    return directive->others > 0 && !directive->own;
}

static void directives_write_name(const void *items, int item, struct list_cell *cell)
{
    const struct directive *directive = directives_at(items, item);
    snprintf(cell->text, sizeof cell->text, "%s", directive->name);
    if (directives_is_suspicious(directive))
        cell->style = theme_style(ROLE_WARN_TEXT);
}

static void directives_write_value(const void *items, int item, struct list_cell *cell)
{
    const struct directive *directive = directives_at(items, item);
    struct bytes value = directives_shown(directive, directive->value);
    snprintf(cell->text, sizeof cell->text, "%.*s", BYTES_SHOWN(value, sizeof cell->text - 1));
}

static void directives_copy_value(const void *items, int item, struct buffer *out)
{
    const struct directive *directive = directives_at(items, item);
    struct bytes value = directives_shown(directive, directive->value);
    buffer_append(out, value.data, value.len);
}

static void directives_write_others(const void *items, int item, struct list_cell *cell)
{
    const struct directive *directive = directives_at(items, item);
    if (directive->others > 0)
        snprintf(cell->text, sizeof cell->text, "%s on %d of %d",
            directive->own ? "per node" : "different", directive->others, directive->nodes);
    cell->style = theme_style(directives_is_suspicious(directive) ? ROLE_WARN_TEXT : ROLE_DIM);
}

static const struct list_column directives_columns[] = {
    { "directive", LIST_FIT, .write = directives_write_name },
    { "value", LIST_REST, .write = directives_write_value, .copy = directives_copy_value },
    { "nodes", LIST_FIT, .write = directives_write_others, .drop = 1 },
    {},
};

const struct list_kind directives_kind = {
    .columns = directives_columns, .id = directives_id, .keeps_top = true
};
