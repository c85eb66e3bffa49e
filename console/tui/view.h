/* A view is a table of functions: how it is opened, drawn and clicked. Dialogs over the views have
 * the same form.
 *
 * Keys that people know from other programs mean the same in all views (app_bindings.c, and list.h
 * for views with a list). A view binds only keys for its own commands. */
#ifndef CONSOLE_TUI_VIEW_H
#define CONSOLE_TUI_VIEW_H

#include "console/tui/binding.h"
#include "console/tui/draw.h"

struct buffer;
struct list;
struct tui;

enum mouse_kind { MOUSE_PRESS, MOUSE_DRAG, MOUSE_RELEASE, MOUSE_WHEEL_UP, MOUSE_WHEEL_DOWN };

struct mouse {
    enum mouse_kind kind;
    int y, x; /* on the screen */
};

/* Functions that a view doesn't need are NULL. `state` is the view's own. */
struct view {
    const char *name;
    /* Returns the state, which close frees. Dialogs have no open: they come with their state. */
    void *(*open)(struct tui *tui);
    void (*close)(struct tui *tui, void *state);
    /* For a dialog in a box: how many rows and columns it wants, including the frame. A dialog
     * without this function takes the place of the view. */
    void (*size)(struct tui *tui, void *state, int *rows, int *cols);
    /* Draws into the area, which is blank and can be as small as 40x7. Called at least once per
     * second while the view is shown, so this is also where a view requests data from the nodes. */
    void (*draw)(struct tui *tui, void *state, struct area area);
    /* The list that has the cursor, brought up to date (list_update). It gets all keys that lists
     * know, and the mouse. */
    struct list *(*list)(struct tui *tui, void *state);
    /* The view where the button was pressed also gets the drag and the release, wherever they
     * happen. For a view with a list: only events that the list doesn't use. */
    void (*mouse)(struct tui *tui, void *state, const struct mouse *mouse);
    /* Gets the keys that have no binding. Returns whether the key was used. h, j, k, l, g and G
     * come as arrows, Home and End. */
    bool (*key)(struct tui *tui, void *state, int key);
    /* Moves the cursor to a slot or a node; -1: not given. False: the view can't show it. */
    bool (*go_to)(struct tui *tui, void *state, int slot, int node);
    /* The shard under the cursor, as an index in the model; -1: none. */
    int (*shard)(struct tui *tui, void *state);
    /* Writes what `y` copies. NULL: the row of the list. */
    void (*copy)(struct tui *tui, void *state, struct buffer *out);
    /* For a dialog whose title isn't its name. */
    const char *(*title)(void *state);
    const struct binding *bindings;
    /* The view shows live data that is not recorded, so view_not_kept replaces it while the past is
     * shown. */
    bool only_now;
};

#endif
