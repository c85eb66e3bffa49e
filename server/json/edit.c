/* The matches are sorted by their places, so one walk from the root reaches all of them. On the way
 * down, shared containers are copied; on the way up, their sizes are corrected. A container is
 * changed only after everything in it, so the positions of the remaining matches stay valid.
 *
 * An edit with several matches holds the old root. The containers on its way are then copied as for
 * a snapshot, and after an error the old root is restored. A draft needs no such copies, which
 * would take time that is not counted, again for each of its edits: its owner discards it,
 * or reverts the changes from a list of the old values. */
#include "server/json/edit.h"

#include "common/memory.h"
#include <stdlib.h>
#include <sys/param.h>

static int json_edit_compare_places(const void *first, const void *second, void *arg)
{
    const struct json_match *a = *(struct json_match *const *)first;
    const struct json_match *b = *(struct json_match *const *)second;
    const uint32_t *positions = arg, *x = positions + a->trail, *y = positions + b->trail;
    for (uint32_t i = 0; i < a->depth && i < b->depth; i++)
        if (x[i] != y[i])
            return x[i] < y[i] ? -1 : 1;
    return (a->depth > b->depth) - (a->depth < b->depth);
}

static bool json_edit_visit(struct json_edit *edit, struct json *value, unsigned depth,
    bool is_member, struct json_match **matches, size_t count);

bool json_edit_charge_container(struct json_edit *edit, struct json container)
{
    if (!edit->search->is_draft)
        return true;
    if (json_is_packed(container))
        return json_search_charge(edit->search, json_memory(container) / sizeof(struct json));
    return !json_is_shared(container) || json_search_charge(edit->search, json_count(container));
}

/* The matches are all inside the container, which has `depth` others around it. */
static bool json_edit_visit_children(struct json_edit *edit, struct json *container, unsigned depth,
    struct json_match **matches, size_t count)
{
    const uint32_t *positions = edit->search->positions + depth;
    size_t first_removed = SIZE_MAX, last_removed = 0;
    bool ok = json_edit_charge_container(edit, *container);
    for (size_t i = 0, end; ok && i < count; i = end) {
        uint32_t position = positions[matches[i]->trail];
        for (end = i + 1; end < count && positions[matches[end]->trail] == position;)
            end++;
        struct json *child = json_open_child(container, position);
        ok = json_edit_visit(
            edit, child, depth + 1, json_tag(*container) == JSON_TAG_OBJECT, matches + i, end - i);
        json_close_child(*container, position);
        if (json_is(*child, JSON_NONE)) {
            first_removed = MIN(first_removed, position);
            last_removed = position;
        }
    }
    if (first_removed != SIZE_MAX)
        json_sweep(container, first_removed, last_removed);
    return ok;
}

/* The matches are the value itself or inside it. */
static bool json_edit_visit(struct json_edit *edit, struct json *value, unsigned depth,
    bool is_member, struct json_match **matches, size_t count)
{
    size_t here = 0;
    while (here < count && matches[here]->depth == depth)
        here++;
    if (here < count && !(here > 0 && edit->outermost) &&
        !json_edit_visit_children(edit, value, depth, matches + here, count - here))
        return false;
    if (here == 0)
        return true;
    edit->place = edit->search->positions + matches[0]->trail;
    edit->depth = depth;
    edit->is_member = is_member;
    int64_t before = (int64_t)json_size(*value);
    if (!edit->change(edit, value, &matches[0]->result))
        return false;
    edit->room -= (int64_t)json_size(*value) - before;
    for (size_t i = 1; i < here; i++)
        matches[i]->result = json_hold(matches[0]->result);
    /* The reply repeats the result, which may be large. With several matches, a failure is
     * undone. */
    return json_search_charge(edit->search, (here - 1) * json_size(matches[0]->result) / 16);
}

/* Charges for the copies of the added values before any is made. A step is a word of memory. */
static bool json_edit_charge_copies(struct json_edit *edit, size_t copies)
{
    size_t words = 0, size = 0;
    for (size_t i = 0; i < edit->added_count; i++) {
        words += json_memory(edit->added[i]) / sizeof(struct json);
        size += json_size(edit->added[i]);
    }
    if (json_search_charge(edit->search, copies * words))
        return true;
    if (copies * size > JSON_SIZE_MAX)
        json_edit_allows(edit, copies * size, 0); /* for its error, which says more */
    return false;
}

bool json_edit_run(struct json_edit *edit, struct json_search *search, struct json *root)
{
    struct json_match *one, **matches = &one;
    size_t count = 0;
    if (search->count > 1)
        matches = memory_alloc(search->count * sizeof(*matches));
    for (size_t i = 0; i < search->count; i++)
        if (json_kind(search->matches[i].value) & edit->kinds)
            matches[count++] = &search->matches[i];
    if (count > 1)
        qsort_r(matches, count, sizeof(*matches), json_edit_compare_places, search->positions);
    bool undoes = count > 1 && !search->is_draft;
    struct json old = undoes ? json_hold(*root) : JSON_NONE;
    edit->search = search;
    edit->room = JSON_SIZE_MAX - (int64_t)json_size(*root);
    bool ok = (count <= 1 || json_edit_charge_copies(edit, count - 1)) &&
              json_edit_visit(edit, root, 0, false, matches, count);
    if (!ok && undoes) {
        json_release(*root);
        *root = old;
    } else {
        json_release(old);
        json_pack(root);
    }
    if (matches != &one)
        free(matches);
    return ok;
}

bool json_edit_allows(struct json_edit *edit, size_t bytes, unsigned depth)
{
    if (edit->depth + depth > JSON_DEPTH_MAX)
        return error_set(edit->search->error,
            "the document would have more than %d levels of nesting", JSON_DEPTH_MAX);
    return (int64_t)bytes <= edit->room ||
           error_set(
               edit->search->error, "the document would be larger than %d MB", JSON_SIZE_MAX >> 20);
}

struct json_undo {
    struct json_undo *earlier;
    struct json old; /* owned */
    uint32_t depth, place[];
};

void json_undo_note(struct json_undo **undo, const struct json_edit *edit, struct json old)
{
    struct json_undo *change = memory_alloc(sizeof(*change) + edit->depth * sizeof(*edit->place));
    *change = (struct json_undo){ *undo, old, edit->depth };
    memcpy(change->place, edit->place, edit->depth * sizeof(*edit->place));
    *undo = change;
}

/* Whether two changes are inside the same value, which has `depth` containers around it. */
static bool json_undo_shares_ancestor(
    const struct json_undo *other, const struct json_undo *change, unsigned depth)
{
    return other && other->depth >= depth &&
           memcmp(other->place, change->place, depth * sizeof(*change->place)) == 0;
}

/* Reverts a change to *value or inside it, and returns the rest of the list. *value has `depth`
 * containers around it. Like the edit, it opens a child only once for consecutive changes in it. */
static const struct json_undo *json_undo_change(
    const struct json_undo *change, struct json *value, unsigned depth)
{
    const struct json_undo *rest = change->earlier;
    if (depth < change->depth) {
        struct json *child = json_open_child(value, change->place[depth]);
        for (rest = change; json_undo_shares_ancestor(rest, change, depth + 1);)
            rest = json_undo_change(rest, child, depth + 1);
        json_close_child(*value, change->place[depth]);
    } else if (!json_is(change->old, JSON_NONE)) {
        json_release(*value);
        *value = json_hold(change->old);
    } else {
        size_t last = json_count(*value) - 1;
        struct json *added = json_open_child(value, last);
        json_release(*added);
        *added = JSON_NONE;
        json_close_child(*value, last);
        json_sweep(value, last, last);
    }
    return rest;
}

void json_undo_apply(struct json_undo *undo, struct json *root)
{
    for (const struct json_undo *rest = undo; rest;)
        rest = json_undo_change(rest, root, 0);
    json_pack(root);
    json_undo_free(undo);
}

void json_undo_free(struct json_undo *undo)
{
    while (undo) {
        struct json_undo *earlier = undo->earlier;
        json_release(undo->old);
        free(undo);
        undo = earlier;
    }
}

/* Removes the members that are null in the patch. */
static void json_merge_remove(struct json *object, struct json patch)
{
    size_t first = SIZE_MAX, last = 0;
    for (uint32_t i = 0; i < json_count(patch); i++) {
        if (!json_is(*json_child(patch, i), JSON_NULL))
            continue;
        int64_t position = json_find(*object, json_text(json_name(patch, i)));
        if (position < 0)
            continue;
        struct json *child = json_open_child(object, (size_t)position);
        json_release(*child);
        *child = JSON_NONE;
        json_close_child(*object, (size_t)position);
        first = MIN(first, (size_t)position);
        last = MAX(last, (size_t)position);
    }
    if (first != SIZE_MAX)
        json_sweep(object, first, last);
}

void json_merge(struct json *value, struct json patch)
{
    if (json_tag(patch) != JSON_TAG_OBJECT) {
        json_release(*value);
        *value = json_hold(patch);
        return;
    }
    if (json_tag(*value) != JSON_TAG_OBJECT) {
        json_release(*value);
        *value = json_make_object(json_count(patch));
    }
    json_merge_remove(value, patch); /* first, so that new members stay at the end */
    for (uint32_t i = 0; i < json_count(patch); i++) {
        struct json change = *json_child(patch, i), added = JSON_NONE;
        if (json_is(change, JSON_NULL))
            continue;
        int64_t position = json_find(*value, json_text(json_name(patch, i)));
        json_merge(position < 0 ? &added : json_open_child(value, (size_t)position), change);
        if (position >= 0)
            json_close_child(*value, (size_t)position);
        else
            json_put(value, json_hold(*json_name(patch, i)), added);
    }
    json_pack(value);
}
