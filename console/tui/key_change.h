/* Changes one key after confirmation: deletes or renames it, sets its expiry or its string value,
 * or adds, changes or removes one element. The key is watched (WATCH) from the moment it is read
 * for the prompt, so nothing happens if a client changes it before the user confirms. Streams
 * aren't watched, because new entries may arrive at any time: an entry is compared with what was
 * shown, one round trip before it is deleted. */
#ifndef CONSOLE_TUI_KEY_CHANGE_H
#define CONSOLE_TUI_KEY_CHANGE_H

#include "console/tui/key_type.h"

struct key_change;
struct tui;

enum key_change_kind { KEY_DELETE, KEY_RENAME, KEY_EXPIRE, KEY_EDIT, KEY_ADD };

/* Called when a key was changed. text: the new text, for example its new name. */
typedef void key_change_done(
    void *context, enum key_change_kind kind, struct bytes key, struct bytes text);

/* Starts a change, and abandons any that is waiting for confirmation. `done` isn't called after
 * key_change_free. */
void key_change_start(struct tui *tui, enum key_change_kind kind, struct bytes key,
    key_change_done *done, void *context);
/* The same for an element of the value. text: what was shown of it (see key_type.text); nothing is
 * done if that has changed since. kind: KEY_EDIT or KEY_DELETE; or KEY_ADD for a new element, with
 * "" for element and text. Everything is copied. */
void key_change_start_element(struct tui *tui, enum key_change_kind kind, struct bytes key,
    const struct key_type *type, struct bytes element, struct bytes text, key_change_done *done,
    void *context);
/* A value in a JSON document: its path in the legacy syntax, and its compact text as shown. */
struct key_change_value {
    struct bytes path, text;
};
/* The same for a value in a JSON document. outer: the outermost array element that contains it; its
 * path is empty if there is none. Nothing is done if that has changed either, since the index may
 * then lead to another element. Deleting the root deletes the key. `done` is also called after an
 * error, since the document may then differ from what is shown. */
void key_change_start_json(struct tui *tui, enum key_change_kind kind, struct bytes key,
    struct key_change_value value, struct key_change_value outer, key_change_done *done,
    void *context);
/* Abandons the change that is waiting for confirmation, without calling `done`. Text from the
 * editor is kept for the next attempt. */
void key_change_end(struct tui *tui);
void key_change_free(struct key_change *change); /* NULL is fine */

#endif
