/* Changes a document at the matches of a search: at all of them, or at none. */
#ifndef SERVER_JSON_EDIT_H
#define SERVER_JSON_EDIT_H

#include "server/json/search.h"

struct json_edit {
    /* Changes or replaces one value, and may store a result for its match. To remove the value, it
     * releases it and stores JSON_NONE. If it returns false, with error set, the value must be
     * unchanged. It calls json_edit_allows before it adds anything. */
    bool (*change)(struct json_edit *edit, struct json *value, struct json *result);
    const void *arg;
    unsigned kinds; /* enum json_kind: matches of other kinds are skipped */
    bool outermost; /* matches inside other matches are skipped */
    /* The values that `change` stores at each match, with json_edit_take. */
    const struct json *added;
    size_t added_count;
    size_t changes; /* `change` adds 1 if it has changed something */
    /* Set by json_edit_run, for `change`. */
    struct json_search *search;
    const uint32_t *place; /* the value's position in each container around it */
    unsigned depth;        /* the number of those containers */
    bool is_member;        /* the innermost of them is an object */
    int64_t room;          /* bytes by which the document may still grow */
};

/* Calls `change` for the matches of a search with places in *root: once for each value, however
 * often it matched, and for children before their parents. *root may be replaced, also if this
 * fails; it is JSON_NONE if it was removed. False: the search's error is set, and the document has
 * its old content, unless the search has `is_draft`. */
bool json_edit_run(struct json_edit *edit, struct json_search *search, struct json *root);

/* Whether the current value may grow by this many bytes, and get content with this many levels of
 * containers, its own included. If not, the error is set. */
bool json_edit_allows(struct json_edit *edit, size_t bytes, unsigned depth);
/* Charges for the copy that changing a shared or packed container will make, since JSON.MSET may make
 * one for each of its assignments. Returns false, with the error set, if that exceeds the limit on
 * work. */
bool json_edit_charge_container(struct json_edit *edit, struct json container);

/* Returns a value of `added` for the current match. Every match after the first gets a copy: a
 * document that shared values within itself would need more memory once it is loaded from text. */
static inline struct json json_edit_take(const struct json_edit *edit, struct json value)
{
    return edit->changes == 0 ? json_hold(value) : json_copy(value);
}

/* A list of changes to one document, the latest first. NULL is the empty list. */
struct json_undo;

/* For `change`: notes that the current value replaces `old`, and takes that over. JSON_NONE: the
 * current value is an object that gets a new member. */
void json_undo_note(struct json_undo **undo, const struct json_edit *edit, struct json old);
/* Reverts the changes, which must be the latest of this document, and frees the list. */
void json_undo_apply(struct json_undo *undo, struct json *root);
void json_undo_free(struct json_undo *undo);

/* Applies a merge patch (RFC 7396) to a value, which may be JSON_NONE. The value grows by at most
 * the size of the patch. */
void json_merge(struct json *value, struct json patch);

#endif
