#include "console/tui/document.h"

#include "common/memory.h"
#include <ctype.h>
#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { DEPTH_MAX = 128 };

/* --- Reading --- */

/* The end of the string that begins at `at`, or else of the one byte there. */
static const char *document_skip_token(const char *at, const char *end)
{
    if (*at++ != '"')
        return at;
    while (at < end && *at != '"')
        at += *at == '\\' && at + 1 < end ? 2 : 1;
    return at + (at < end);
}

bool document_is_container(struct bytes value)
{
    return value.len >= 2 && (value.data[0] == '{' || value.data[0] == '[');
}

bool document_next_child(struct bytes value, struct document_child *child)
{
    if (!document_is_container(value))
        return false;
    const char *end = value.data + value.len - 1;
    const char *at = (child->value.data ? child->value.data + child->value.len : value.data) + 1;
    if (at >= end)
        return false;
    child->name = (struct bytes){ at, 0 };
    if (value.data[0] == '{') {
        at = document_skip_token(at, end);
        child->name.len = (size_t)(at - child->name.data);
        at += at < end;
    }
    const char *first = at;
    for (int depth = 0; at < end && (depth > 0 || *at != ','); at = document_skip_token(at, end))
        depth += (*at == '{' || *at == '[') - (*at == '}' || *at == ']');
    child->value = (struct bytes){ first, (size_t)(at - first) };
    return true;
}

void document_append_step(struct buffer *path, struct bytes name, size_t index)
{
    bool is_word = name.len > 2 && isalpha((unsigned char)name.data[1]);
    for (size_t i = 1; is_word && i + 1 < name.len; i++)
        is_word = name.data[i] > 0 && (isalnum(name.data[i]) || name.data[i] == '_');
    if (path->len == 1) /* the root */
        path->len = 0;
    if (is_word)
        buffer_printf(path, ".%.*s", (int)name.len - 2, name.data + 1);
    else if (name.len > 0)
        buffer_printf(path, "[%.*s]", (int)name.len, name.data);
    else
        buffer_printf(path, "[%zu]", index);
}

/* --- Whitespace --- */

static void document_break_line(struct buffer *out, int depth)
{
    buffer_printf(out, "\n%*s", depth < 0 ? 0 : 2 * (depth < DEPTH_MAX ? depth : DEPTH_MAX), "");
}

void document_indent(struct bytes value, struct buffer *out)
{
    int depth = 0;
    for (const char *at = value.data, *end = at + value.len, *next; at < end; at = next) {
        next = document_skip_token(at, end);
        bool opens = *at == '{' || *at == '[';
        if (opens && next < end && (*next == '}' || *next == ']')) {
            opens = false;
            next++;
        } else if (*at == '}' || *at == ']') {
            document_break_line(out, --depth);
        }
        buffer_append(out, at, (size_t)(next - at));
        if (*at == ':')
            buffer_append_char(out, ' ');
        else if (opens || *at == ',')
            document_break_line(out, depth += opens);
    }
    buffer_append_char(out, '\n');
}

/* jansson refuses \u0000 in a name, so it gets a copy with the noncharacter \uFFFF instead. */
static bool document_check(struct bytes text, struct error *error)
{
    char *copy = memory_copy_as_text(text.data, text.len);
    for (size_t i = 0; i < text.len; i += copy[i] == '\\' ? 2 : 1)
        if (copy[i] == '\\' && strncmp(copy + i, "\\u0000", 6) == 0)
            memset(copy + i + 2, 'F', 4);
    json_error_t why;
    json_t *parsed = json_loadb(
        copy, text.len, JSON_DECODE_ANY | JSON_DECODE_INT_AS_REAL | JSON_REJECT_DUPLICATES, &why);
    free(copy);
    if (parsed == NULL)
        return error_set(error, "invalid JSON in line %d: %s", why.line, why.text);
    json_decref(parsed);
    return true;
}

bool document_compact(struct bytes text, struct buffer *out, struct error *error)
{
    if (!document_check(text, error))
        return false;
    for (const char *at = text.data, *end = at + text.len, *next; at < end; at = next) {
        next = document_skip_token(at, end);
        if ((unsigned char)*at > ' ')
            buffer_append(out, at, (size_t)(next - at));
    }
    return true;
}

/* --- Differences --- */

struct document_children {
    struct document_child *items; /* owned */
    size_t count, capacity;
};

static struct document_children document_list_children(struct bytes value)
{
    struct document_children children = { 0 };
    for (struct document_child child = { 0 }; document_next_child(value, &child);) {
        MEMORY_RESERVE(children.items, children.capacity, children.count + 1);
        children.items[children.count++] = child;
    }
    return children;
}

/* The children in which two containers differ, and the last of them. An empty text stands for a
 * child that doesn't exist. */
struct document_difference {
    size_t count, index;
    struct bytes name, old, new;
};

static void document_compare_children(struct document_difference *difference, struct bytes name,
    size_t index, struct bytes old, struct bytes new)
{
    if (!bytes_equal(old, new))
        *difference = (struct document_difference){ difference->count + 1, index, name, old, new };
}

static int document_order_names(const void *a, const void *b)
{
    return bytes_compare(
        ((const struct document_child *)a)->name, ((const struct document_child *)b)->name);
}

/* The value of a member in children that are sorted by name; empty if there is none. */
static struct bytes document_find_member(
    const struct document_children *sorted, const struct document_child *member)
{
    const struct document_child *found =
        sorted->count == 0
            ? NULL
            : bsearch(member, sorted->items, sorted->count, sizeof *member, document_order_names);
    return found != NULL ? found->value : BYTES("");
}

/* Whether the members that both objects have are in the same order in their texts. */
static bool document_keeps_order(
    const struct document_children *sorted_old, const struct document_children *new)
{
    const char *previous = NULL;
    for (size_t i = 0; i < new->count; i++) {
        struct bytes old = document_find_member(sorted_old, &new->items[i]);
        if (old.len == 0)
            continue;
        if (previous != NULL && old.data < previous)
            return false;
        previous = old.data;
    }
    return true;
}

/* False: members were reordered, and `difference` is not set. */
static bool document_compare_objects(struct document_difference *difference,
    struct document_children *old, struct document_children *new)
{
    if (old->count > 0)
        qsort(old->items, old->count, sizeof *old->items, document_order_names);
    if (!document_keeps_order(old, new))
        return false;
    if (new->count > 0)
        qsort(new->items, new->count, sizeof *new->items, document_order_names);
    for (size_t i = 0; i < old->count; i++)
        if (document_find_member(new, &old->items[i]).len == 0)
            document_compare_children(
                difference, old->items[i].name, 0, old->items[i].value, BYTES(""));
    for (size_t i = 0; i < new->count; i++)
        document_compare_children(difference, new->items[i].name, 0,
            document_find_member(old, &new->items[i]), new->items[i].value);
    return true;
}

/* Equal elements at the end are kept. The others are compared by position. */
static void document_compare_arrays(struct document_difference *difference,
    const struct document_children *old, const struct document_children *new)
{
    size_t had = old->count, has = new->count;
    while (had > 0 && has > 0 && bytes_equal(old->items[had - 1].value, new->items[has - 1].value))
        had--, has--;
    for (size_t i = 0; i < had || i < has; i++)
        document_compare_children(difference, BYTES(""), i,
            i < had ? old->items[i].value : BYTES(""), i < has ? new->items[i].value : BYTES(""));
}

/* Whether valkey-json finds the right member by this name. It mishandles some escape sequences, and
 * reads the name of a new member as a JSON Pointer (RFC 6901): adding "a/b" would overwrite "a". */
static bool document_is_safe_step(struct bytes name, bool is_new)
{
    for (size_t i = 0; i < name.len; i++)
        if (name.data[i] == '\\' || (is_new && (name.data[i] == '/' || name.data[i] == '~')))
            return false;
    return true;
}

/* The change has the path of the values. */
static void document_compare_values(
    struct document_change *change, struct bytes old, struct bytes new, int depth)
{
    change->command = new.len > 0 ? "JSON.SET" : "JSON.DEL";
    change->value = new;
    if (!document_is_container(old) || !document_is_container(new) || old.data[0] != new.data[0] ||
        depth > DEPTH_MAX)
        return;
    struct document_children before = document_list_children(old);
    struct document_children after = document_list_children(new);
    struct document_difference child = { 0 };
    bool in_order = true;
    if (old.data[0] == '{')
        in_order = document_compare_objects(&child, &before, &after);
    else
        document_compare_arrays(&child, &before, &after);
    free(before.items);
    free(after.items);
    if (!in_order || child.count != 1)
        return;
    if (old.data[0] == '[' && child.old.len == 0) {
        change->command = child.index == before.count ? "JSON.ARRAPPEND" : "JSON.ARRINSERT";
        change->value = child.new;
        if (child.index < before.count)
            snprintf(change->index, sizeof change->index, "%zu", child.index);
    } else if (document_is_safe_step(child.name, child.old.len == 0)) {
        document_append_step(&change->path, child.name, child.index);
        document_compare_values(change, child.old, child.new, depth + 1);
    }
}

struct document_change document_compare(struct bytes path, struct bytes old, struct bytes new)
{
    struct document_change change = { 0 };
    buffer_append(&change.path, path.data, path.len);
    if (!bytes_equal(old, new))
        document_compare_values(&change, old, new, 0);
    return change;
}
