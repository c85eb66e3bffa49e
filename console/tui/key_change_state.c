#include "console/tui/key_change_state.h"

#include "console/tui/app.h"
#include <stdio.h>

struct key_change *key_change_current(const struct tui *tui)
{
    return tui->key_change != NULL && tui->key_change->node != NULL ? tui->key_change : NULL;
}

static struct bytes key_change_element(const struct key_change *change)
{
    return (struct bytes){ change->element, change->element_len };
}

static bool key_change_has_last_key(const struct key_change *change)
{
    return change->last != NULL && change->last->database == change->database &&
           bytes_equal(key_change_key(change), key_change_key(change->last));
}

/* Whether the element is identified by its position, which may hold a different element later. */
static bool key_change_has_index(const struct key_change *change)
{
    for (size_t i = 1; key_change_is_json(change) && i < change->element_len; i++)
        if (change->element[i - 1] == '[' && change->element[i] != '"')
            return true;
    return change->type != NULL && strcmp(change->type->name, "list") == 0;
}

bool key_change_goes_on(const struct key_change *change)
{
    const struct key_change *last = change->last;
    return key_change_has_last_key(change) && change->kind == KEY_EDIT &&
           last->type == change->type &&
           bytes_equal(key_change_element(change), key_change_element(last)) &&
           (!key_change_has_index(change) ||
               (bytes_equal(buffer_bytes(&change->before), buffer_bytes(&last->before)) &&
                   bytes_equal(buffer_bytes(&change->outer), buffer_bytes(&last->outer))));
}

const char *key_change_reopening(const struct key_change *change)
{
    return !change->written               ? ""
           : key_change_has_index(change) ? "; if the element is unchanged, e reopens your text"
                                          : "; e reopens your text";
}

bool key_change_removes_last(const struct key_change *change)
{
    if (!key_change_has_last_key(change) ||
        (change->kind != KEY_DELETE && change->kind != KEY_RENAME))
        return false;
    struct bytes removed = key_change_element(change), kept = key_change_element(change->last);
    bool is_within = key_change_is_json(change) && kept.len > removed.len &&
                     bytes_start_with(kept, removed) &&
                     (kept.data[removed.len] == '.' || kept.data[removed.len] == '[');
    return change->type == NULL || bytes_equal(removed, kept) || is_within;
}

void key_change_report_failure(const struct key_change *change)
{
    if (change->reports_failure)
        change->done(change->context, change->kind, key_change_key(change), BYTES(""));
}

struct bytes key_change_key(const struct key_change *change)
{
    return (struct bytes){ change->key, change->len };
}

bool key_change_is_json(const struct key_change *change)
{
    return change->type != NULL && strcmp(change->type->name, DOCUMENT_TYPE) == 0;
}

void key_change_describe(const struct key_change *change, char *out, size_t size)
{
    if (change->type != NULL && change->kind != KEY_ADD)
        snprintf(
            out, size, "%s %s of %s", change->type->element, change->element_name, change->name);
    else
        snprintf(out, size, "%s", change->name);
}
