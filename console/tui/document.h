/* JSON documents as text. They are not converted to jansson's values, which would change numbers
 * such as 1.10 or 100000000000000000000. A compact text has no whitespace outside its strings.
 * These functions accept any bytes, but only valid JSON gives a useful result. */
#ifndef CONSOLE_TUI_DOCUMENT_H
#define CONSOLE_TUI_DOCUMENT_H

#include "common/buffer.h"
#include "common/error.h"

#define DOCUMENT_TYPE "ReJSON-RL" /* the reply of TYPE */

/* An element or a member, as views into a compact text. */
struct document_child {
    struct bytes name; /* with its quotes; empty for an element */
    struct bytes value;
};

bool document_is_container(struct bytes value);
/* Moves to the next child of a compact value; `child` is all zeroes before the first one. False:
 * there are no more. */
bool document_next_child(struct bytes value, struct document_child *child);
/* Appends a child's step to a path in the legacy syntax, in which the root is ".". */
void document_append_step(struct buffer *path, struct bytes name, size_t index);

/* Appends a compact value with line breaks and indentation. */
void document_indent(struct bytes value, struct buffer *out);
/* Appends the compact form of a text. False: it isn't valid JSON; the error says where. */
bool document_compact(struct bytes text, struct buffer *out, struct error *error);

enum { DOCUMENT_CHANGES_MAX = 1000 };

/* Listed in execution order, so nothing is removed before everything has been added. */
enum document_change_kind { DOCUMENT_INSERT, DOCUMENT_SET, DOCUMENT_DELETE };

/* One command, without its key. */
struct document_change {
    enum document_change_kind kind;
    const char *command;    /* "JSON.ARRAPPEND", "JSON.ARRINSERT", "JSON.SET" or "JSON.DEL" */
    struct buffer path;     /* owned */
    char index[24];         /* "": it has none */
    struct bytes value;     /* a view into the new text; empty: it has none */
    bool replaces_children; /* it overwrites an array or object that isn't empty */
};

struct document_changes {
    struct document_change *items; /* owned */
    size_t count, capacity;
};

/* Finds the commands that turn the value at a path from one compact text into another, in the order
 * in which they must run; none if the texts are equal. A container is replaced as a whole if it
 * would need more than DOCUMENT_CHANGES_MAX commands, if its members were reordered, or if a path
 * would be unsafe or too long. The position of a new member doesn't count. */
struct document_changes document_compare(struct bytes path, struct bytes old, struct bytes new);
void document_changes_free(struct document_changes *changes); /* leaves it empty */

#endif
