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

/* One command, without its key: "JSON.SET", "JSON.DEL", "JSON.ARRAPPEND" or "JSON.ARRINSERT". */
struct document_change {
    const char *command; /* NULL: there is no difference */
    struct buffer path;  /* owned */
    char index[24];      /* "": it has none */
    struct bytes value;  /* a view into the new text; empty: it has none */
};

/* Finds the one command that turns the value at a path from one compact text into another. With
 * several commands, a later one could fail after an earlier one has removed something. If there are
 * several differences, it replaces the smallest container that has them all. An object whose
 * members were reordered is replaced, too; the position of a new member doesn't count. The caller
 * frees the path of the result. */
struct document_change document_compare(struct bytes path, struct bytes old, struct bytes new);

#endif
