#include "console/tui/key_change_state.h"

#include "console/tui/app.h"
#include <stdio.h>

struct key_change *key_change_current(const struct tui *tui)
{
    return tui->key_change != NULL && tui->key_change->node != NULL ? tui->key_change : NULL;
}

bool key_change_goes_on(const struct key_change *change)
{
    const struct key_change *last = change->last;
    struct bytes key = { change->key, change->len },
                 element = { change->element, change->element_len };
    return last != NULL && change->kind == KEY_EDIT && last->type == change->type &&
           bytes_equal(key, (struct bytes){ last->key, last->len }) &&
           bytes_equal(element, (struct bytes){ last->element, last->element_len });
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
