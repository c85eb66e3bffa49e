/* The state of a change of a key, which key_change.c shares with its question and its command.
 * tui->key_change owns it. */
#ifndef CONSOLE_TUI_KEY_CHANGE_STATE_H
#define CONSOLE_TUI_KEY_CHANGE_STATE_H

#include "console/tui/document.h"
#include "console/tui/key_change.h"

struct key_change {
    struct tui *tui;
    enum key_change_kind kind;
    char *key; /* owned */
    size_t len;
    unsigned database;
    char name[200];              /* the key as it is shown */
    const struct key_type *type; /* of the value, if one of its elements is changed; else NULL */
    char *element, *shown;       /* owned; the element, and the text that the user has seen of it */
    size_t element_len, shown_len;
    char element_name[200];
    int dialogs;              /* how many were open at the start */
    struct client_node *node; /* NULL: it has ended, and is kept only for its text */
    struct buffer text;       /* new name, expiry in milliseconds or "", or value; NUL-terminated */
    struct buffer before;     /* the value that is edited */
    struct buffer expiry;     /* of the element, milliseconds since 1970; empty: it has none */
    bool written;             /* `text` was written in the editor, and isn't saved yet */
    bool outdated;            /* a client has changed the value since `text` was first opened */
    bool quoted;              /* the text is typed in quotes, because the original was binary */
    struct key_change *last;  /* owned; an earlier change that is kept for its text; may be NULL */
    char refused[200];        /* why a command failed before EXEC; "": none did */
    /* Of a JSON value: `text` without spaces, and the commands, which refer to that. */
    struct buffer compact;
    struct document_changes json;
    /* What the user has seen of the array element around it, or of the document to be deleted. */
    struct buffer outer;
    bool reports_failure; /* `done` is also called after an error */
    key_change_done *done;
    void *context;
};

/* The change that the user is being asked about; NULL: there is none any more. */
struct key_change *key_change_current(const struct tui *tui);
/* Whether the earlier change edited the same text. */
bool key_change_goes_on(const struct key_change *change);
/* How to get unsaved text back, to be appended to a message; "" if there is none. */
const char *key_change_reopening(const struct key_change *change);
/* Whether the change deletes or renames the target of the earlier change's unsaved text. */
bool key_change_removes_last(const struct key_change *change);
/* Calls `done` after an error, if the caller wants that. */
void key_change_report_failure(const struct key_change *change);
/* The bytes belong to the change. */
struct bytes key_change_key(const struct key_change *change);
bool key_change_is_json(const struct key_change *change);
/* Writes "user:1", or "field name of user:1". */
void key_change_describe(const struct key_change *change, char *out, size_t size);

#endif
