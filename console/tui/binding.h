/* A binding says what a key does. Each view and dialog has a table of them. The key hints in the
 * footer and the help are made from these tables. */
#ifndef CONSOLE_TUI_BINDING_H
#define CONSOLE_TUI_BINDING_H

#include "console/tui/draw.h"

struct tui;

enum { KEY_ESCAPE = 27, BINDING_NAME_MAX = 16 };

struct binding {
    int key;           /* a character, or ncurses' number of a function key; 0 ends a table */
    int other_key;     /* an alternative key; 0: none */
    const char *label; /* the name of the key or keys; NULL: as binding_key_name writes it */
    /* What the key does, in the footer: "mark"; NULL: it isn't shown there. */
    const char *word;
    /* The same for the help, as a sentence without a full stop; NULL: not there. */
    const char *help;
    void (*run)(struct tui *tui, void *state); /* NULL: the view's function `key` does it */
    bool (*is_available)(struct tui *tui, void *state); /* NULL: always */
    /* The word, if it depends on the state; NULL: `word` */
    const char *(*current_word)(struct tui *tui, void *state);
};

/* Writes the name of a key: "Enter", "Esc", "Up", "m". Returns out, which has BINDING_NAME_MAX
 * bytes. */
const char *binding_key_name(int key, char *out);
/* Finds the binding of a key. NULL: the table has none, or it isn't available now. */
const struct binding *binding_find(
    const struct binding *bindings, int key, struct tui *tui, void *state);
/* The columns that binding_draw_line needs for the whole table. */
int binding_line_width(struct tui *tui, void *state, const struct binding *bindings);
/* Draws the available keys and their labels from `col` on, as many as fit. A click on one works
 * like the key. Returns the next free column. */
int binding_draw_line(struct tui *tui, void *state, const struct binding *bindings,
    struct area area, int row, int col);

#endif
