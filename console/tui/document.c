#include "console/tui/document.h"

#include "common/memory.h"
#include <ctype.h>
#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

enum {
    DEPTH_MAX = 128,
    LOOKAHEAD = 64,         /* elements that are searched for the next one that two arrays share */
    FAR_TRIES = 4,          /* elements of the shorter array that are searched for beyond that */
    PATH_BYTES = 64 * 1024, /* the longest path that slotd accepts */
};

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
        return error_set(error, "invalid JSON on line %d: %s", why.line, why.text);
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
    struct document_children children = {};
    for (struct document_child child = {}; document_next_child(value, &child);) {
        MEMORY_RESERVE(children.items, children.capacity, children.count + 1);
        children.items[children.count++] = child;
    }
    return children;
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

/* Whether valkey-json finds the right member by this name. It mishandles some escape sequences, and
 * reads the name of a new member as a JSON Pointer (RFC 6901): adding "a/b" would overwrite "a". */
static bool document_is_safe_step(struct bytes name, bool is_new)
{
    for (size_t i = 0; i < name.len; i++)
        if (name.data[i] == '\\' || (is_new && (name.data[i] == '/' || name.data[i] == '~')))
            return false;
    return true;
}

/* Two containers of the same kind that are being compared. */
struct document_pair {
    struct document_changes *changes;
    size_t first; /* the changes from here on are inside these containers */
    struct bytes path;
    int depth;
    struct document_children old, new;
};

static struct document_change *document_add_change(struct document_changes *changes,
    enum document_change_kind kind, const char *command, struct bytes path, struct bytes value)
{
    MEMORY_RESERVE(changes->items, changes->capacity, changes->count + 1);
    struct document_change *change = &changes->items[changes->count++];
    *change = (struct document_change){ kind, command, .value = value };
    buffer_append(&change->path, path.data, path.len);
    return change;
}

static void document_drop_changes(struct document_changes *changes, size_t first)
{
    while (changes->count > first)
        buffer_free(&changes->items[--changes->count].path);
}

static void document_compare_values(struct document_changes *changes, struct bytes path,
    struct bytes old, struct bytes new, int depth);

/* An empty text stands for a child that doesn't exist. Like the following functions, this returns
 * false if the container has to be replaced as a whole. */
static bool document_compare_child(
    struct document_pair *pair, struct bytes name, size_t index, struct bytes old, struct bytes new)
{
    if (bytes_equal(old, new))
        return true;
    if (!document_is_safe_step(name, old.len == 0))
        return false;
    struct buffer path = {};
    buffer_append(&path, pair->path.data, pair->path.len);
    document_append_step(&path, name, index);
    bool fits = path.len <= PATH_BYTES;
    if (fits)
        document_compare_values(pair->changes, buffer_bytes(&path), old, new, pair->depth + 1);
    buffer_free(&path);
    return fits && pair->changes->count - pair->first <= DOCUMENT_CHANGES_MAX;
}

static bool document_compare_objects(struct document_pair *pair)
{
    struct document_children *old = &pair->old, *new = &pair->new;
    if (old->count > 0)
        qsort(old->items, old->count, sizeof *old->items, document_order_names);
    bool ok = document_keeps_order(old, new);
    for (size_t i = 0; ok && i < new->count; i++)
        ok = document_compare_child(pair, new->items[i].name, 0,
            document_find_member(old, &new->items[i]), new->items[i].value);
    if (new->count > 0)
        qsort(new->items, new->count, sizeof *new->items, document_order_names);
    for (size_t i = 0; ok && i < old->count; i++)
        if (document_find_member(new, &old->items[i]).len == 0)
            ok =
                document_compare_child(pair, old->items[i].name, 0, old->items[i].value, BYTES(""));
    return ok;
}

/* A position in the old array and one in the new array, or a number of elements in each. */
struct document_span {
    size_t old, new;
};

/* Whether there are two equal elements after this gap, of the `left` ones from `at` on. */
static bool document_gap_ends(const struct document_pair *pair, struct document_span at,
    struct document_span left, struct document_span gap)
{
    if (gap.old >= left.old || gap.new >= left.new)
        return false;
    return bytes_equal(
        pair->old.items[at.old + gap.old].value, pair->new.items[at.new + gap.new].value);
}

/* The elements from `at` on that come before the nearest pair of equal ones, or before `end`. A gap
 * beyond LOOKAHEAD counts only if it reduces the difference between the lengths. */
static struct document_span document_find_gap(
    const struct document_pair *pair, struct document_span at, struct document_span end)
{
    struct document_span left = { end.old - at.old, end.new - at.new };
    if (left.old == 0 || left.new == 0)
        return left;
    for (size_t most = 0; most < LOOKAHEAD; most++) {
        for (size_t less = most + 1; less-- > 0;) {
            struct document_span gaps[] = { { most, less }, { less, most } };
            for (const struct document_span *gap = gaps; gap < gaps + 2; gap++)
                if (document_gap_ends(pair, at, left, *gap))
                    return *gap;
        }
    }
    size_t paired = MIN(left.old, left.new), excess = MAX(left.old, left.new) - paired;
    for (size_t most = LOOKAHEAD; most < MIN(2 * excess, DOCUMENT_CHANGES_MAX); most++) {
        for (size_t less = 0; less < FAR_TRIES; less++) {
            struct document_span gap = left.old > paired ? (struct document_span){ most, less }
                                                         : (struct document_span){ less, most };
            if (document_gap_ends(pair, at, left, gap))
                return gap;
        }
    }
    return (struct document_span){ MIN(paired, LOOKAHEAD), MIN(paired, LOOKAHEAD) };
}

static bool document_insert(
    struct document_pair *pair, size_t index, bool is_last, struct bytes value)
{
    struct document_change *change = document_add_change(pair->changes, DOCUMENT_INSERT,
        is_last ? "JSON.ARRAPPEND" : "JSON.ARRINSERT", pair->path, value);
    if (!is_last)
        snprintf(change->index, sizeof change->index, "%zu", index);
    return pair->changes->count - pair->first <= DOCUMENT_CHANGES_MAX;
}

/* Equal elements are kept, and those between them are compared by position. An index counts both
 * the inserted and the deleted elements before it, since insertions run first and deletions
 * last. */
static bool document_compare_arrays(struct document_pair *pair)
{
    const struct document_child *old = pair->old.items, *new = pair->new.items;
    struct document_span at = {}, end = { pair->old.count, pair->new.count };
    while (
        end.old > 0 && end.new > 0 && bytes_equal(old[end.old - 1].value, new[end.new - 1].value))
        end.old--, end.new--;
    size_t index = 0;
    bool ok = true;
    while (ok && (at.old < end.old || at.new < end.new)) {
        struct document_span gap = document_find_gap(pair, at, end);
        if (gap.old == 0 && gap.new == 0)
            gap.old = gap.new = 1;
        for (size_t i = 0; ok && (i < gap.old || i < gap.new); i++, index++) {
            struct bytes value = i < gap.new ? new[at.new++].value : BYTES("");
            ok = i < gap.old
                     ? document_compare_child(pair, BYTES(""), index, old[at.old++].value, value)
                     : document_insert(pair, index, at.old == pair->old.count, value);
        }
    }
    return ok;
}

static void document_compare_values(struct document_changes *changes, struct bytes path,
    struct bytes old, struct bytes new, int depth)
{
    if (document_is_container(old) && document_is_container(new) && old.data[0] == new.data[0] &&
        depth <= DEPTH_MAX) {
        struct document_pair pair = { changes, changes->count, path, depth,
            document_list_children(old), document_list_children(new) };
        bool ok =
            old.data[0] == '{' ? document_compare_objects(&pair) : document_compare_arrays(&pair);
        free(pair.old.items);
        free(pair.new.items);
        if (ok && changes->count > pair.first)
            return;
        document_drop_changes(changes, pair.first);
    }
    if (new.len > 0)
        document_add_change(changes, DOCUMENT_SET, "JSON.SET", path, new)->replaces_children =
            document_is_container(old) && old.len > 2;
    else
        document_add_change(changes, DOCUMENT_DELETE, "JSON.DEL", path, new);
}

struct document_changes document_compare(struct bytes path, struct bytes old, struct bytes new)
{
    struct document_changes found = {}, ordered = {};
    if (!bytes_equal(old, new))
        document_compare_values(&found, path, old, new, 0);
    MEMORY_RESERVE(ordered.items, ordered.capacity, found.count);
    /* Deletions run backwards, so that none of them moves the element of another. */
    for (enum document_change_kind kind = DOCUMENT_INSERT; kind <= DOCUMENT_DELETE; kind++) {
        for (size_t i = 0; i < found.count; i++) {
            size_t at = kind == DOCUMENT_DELETE ? found.count - 1 - i : i;
            if (found.items[at].kind == kind)
                ordered.items[ordered.count++] = found.items[at];
        }
    }
    free(found.items);
    return ordered;
}

void document_changes_free(struct document_changes *changes)
{
    document_drop_changes(changes, 0);
    free(changes->items);
    *changes = (struct document_changes){};
}
