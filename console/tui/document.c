#include "console/tui/document.h"

#include "common/memory.h"
#include <ctype.h>
#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>

enum { CHANGES_MAX = 200, DEPTH_MAX = 128 };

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

/* --- Spaces --- */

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

bool document_compact(struct bytes text, struct buffer *out, struct error *error)
{
    json_error_t why;
    json_t *parsed = json_loadb(text.len > 0 ? text.data : "", text.len,
        JSON_DECODE_ANY | JSON_DECODE_INT_AS_REAL | JSON_ALLOW_NUL | JSON_REJECT_DUPLICATES, &why);
    if (parsed == NULL)
        return error_set(error, "invalid JSON in line %d: %s", why.line, why.text);
    json_decref(parsed);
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

static struct document_change *document_add_change(
    struct document_changes *changes, const char *command, struct bytes path, struct bytes value)
{
    MEMORY_RESERVE(changes->items, changes->capacity, changes->count + 1);
    struct document_change *change = &changes->items[changes->count++];
    *change = (struct document_change){ .command = command, .value = value };
    buffer_append(&change->path, path.data, path.len);
    return change;
}

static void document_compare_values(struct document_changes *changes, struct bytes path,
    struct bytes old, struct bytes new, int depth);

/* An empty text stands for a child that doesn't exist. */
static void document_compare_children(struct document_changes *changes, struct bytes parent,
    struct bytes name, size_t index, struct bytes old, struct bytes new, int depth)
{
    struct buffer path = { 0 };
    if (changes->count > CHANGES_MAX || bytes_equal(old, new))
        return;
    buffer_append(&path, parent.data, parent.len);
    document_append_step(&path, name, index);
    document_compare_values(changes, buffer_bytes(&path), old, new, depth + 1);
    buffer_free(&path);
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

/* Members are removed first, because a new one may be an old name with other escapes. */
static void document_compare_objects(struct document_changes *changes, struct bytes path,
    struct document_children *old, struct document_children *new, struct bytes new_text, int depth)
{
    if (old->count > 0)
        qsort(old->items, old->count, sizeof *old->items, document_order_names);
    if (new->count > 0)
        qsort(new->items, new->count, sizeof *new->items, document_order_names);
    for (size_t i = 0; i < old->count; i++)
        if (document_find_member(new, &old->items[i]).len == 0)
            document_compare_children(
                changes, path, old->items[i].name, 0, old->items[i].value, BYTES(""), depth);
    for (struct document_child child = { 0 }; document_next_child(new_text, &child);)
        document_compare_children(
            changes, path, child.name, 0, document_find_member(old, &child), child.value, depth);
}

/* Equal elements at the end are kept. The others are compared by position, and the rest is inserted
 * or removed. */
static void document_compare_arrays(struct document_changes *changes, struct bytes path,
    const struct document_children *old, const struct document_children *new, int depth)
{
    size_t had = old->count, has = new->count;
    while (had > 0 && has > 0 && bytes_equal(old->items[had - 1].value, new->items[has - 1].value))
        had--, has--;
    for (size_t i = 0; i < had && i < has; i++)
        document_compare_children(
            changes, path, BYTES(""), i, old->items[i].value, new->items[i].value, depth);
    for (size_t i = had; i > has; i--)
        document_compare_children(
            changes, path, BYTES(""), i - 1, old->items[i - 1].value, BYTES(""), depth);
    for (size_t i = had; i < has && changes->count <= CHANGES_MAX; i++) {
        bool at_end = had == old->count;
        struct document_change *change = document_add_change(
            changes, at_end ? "JSON.ARRAPPEND" : "JSON.ARRINSERT", path, new->items[i].value);
        if (!at_end)
            snprintf(change->index, sizeof change->index, "%zu", i);
    }
}

static void document_compare_values(struct document_changes *changes, struct bytes path,
    struct bytes old, struct bytes new, int depth)
{
    if (!document_is_container(old) || !document_is_container(new) || old.data[0] != new.data[0] ||
        depth > DEPTH_MAX) {
        document_add_change(changes, new.len > 0 ? "JSON.SET" : "JSON.DEL", path, new);
        return;
    }
    struct document_children before = document_list_children(old);
    struct document_children after = document_list_children(new);
    if (old.data[0] == '{')
        document_compare_objects(changes, path, &before, &after, new, depth);
    else
        document_compare_arrays(changes, path, &before, &after, depth);
    free(before.items);
    free(after.items);
}

struct document_changes document_compare(struct bytes path, struct bytes old, struct bytes new)
{
    struct document_changes changes = { 0 };
    if (!bytes_equal(old, new))
        document_compare_values(&changes, path, old, new, 0);
    if (changes.count > CHANGES_MAX) {
        document_changes_free(&changes);
        document_add_change(&changes, "JSON.SET", path, new);
    }
    return changes;
}

void document_changes_free(struct document_changes *changes)
{
    for (size_t i = 0; i < changes->count; i++)
        buffer_free(&changes->items[i].path);
    free(changes->items);
    *changes = (struct document_changes){ 0 };
}
