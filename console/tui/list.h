/* A table with a cursor, for views: columns, sorting, a filter, marked rows. A view keeps its items
 * in an array of its own, and describes them with a `struct list_kind`. The dashboard gives the
 * list of the current view (view.list) all keys and clicks that mean the same everywhere, so a view
 * has only the columns and its own commands.
 *
 * Items are named by their index in the view's array. The list finds an item again by its id when
 * the array has changed. */
#ifndef CONSOLE_TUI_LIST_H
#define CONSOLE_TUI_LIST_H

#include "common/buffer.h"
#include "console/tui/scroll.h"
#include <stdint.h>

enum {
    LIST_TEXT_MAX = 256,
    LIST_FILTER_MAX = LIST_TEXT_MAX, /* no cell has a longer text */
    LIST_COLUMNS_MAX = 24,
    LIST_FIT = 0,   /* width: as wide as the longest text, at most LIST_FIT_MAX */
    LIST_REST = -1, /* width: what the others leave, as far as it is needed; for one column */
    LIST_FIT_MAX = 40,
    /* Before that column gets narrower than this, other columns are dropped, then wide ones are
     * cut. */
    LIST_REST_LEAST = 16,
    LIST_GIVEN_ORDER = -1, /* list.sort: the order of the view's array */
};

struct list_cell {
    char text[LIST_TEXT_MAX];
    struct style style;
};

struct list_column {
    const char *title;
    int width;     /* in columns of the screen, or LIST_FIT, or LIST_REST */
    bool right;    /* the text is aligned to the right */
    bool down;     /* sorts in descending order */
    bool optional; /* it is left out while no item has a text for it */
    int drop;      /* if not all fit, the highest number is dropped first; 0: never dropped */
    /* Writes the text. The style is preset to normal text. */
    void (*write)(const void *items, int item, struct list_cell *cell);
    /* Appends the whole text, to be copied; NULL: a cell has room for it. */
    void (*copy)(const void *items, int item, struct buffer *out);
    /* What to sort by; NULL: the text. */
    double (*rank)(const void *items, int item);
    /* Draws the cell instead, for bars and the like; the text is still what the filter finds.
     * `here`: the cursor is in this row. NULL: the text is drawn. */
    void (*draw)(const void *items, int item, struct area cell, bool here);
};

struct list_kind {
    const struct list_column *columns; /* ends with one without a title */
    /* A number that is unique to this item for as long as it exists. */
    uint64_t (*id)(const void *items, int item);
    /* Whether the item belongs to the group of this name; needed only for list_filter_group. */
    bool (*is_in_group)(const void *items, int item, const char *name);
    bool untitled; /* the columns' titles aren't drawn */
    bool marks;    /* rows can be marked with Space */
    /* The first rows are the newest or the most important. A cursor on the first row stays there
     * when other rows are inserted before it, unless the user chose its item further down. */
    bool keeps_top;
};

struct list_row {
    int item;
    uint64_t id;
};

/* All zeroes is an empty list of no kind. */
struct list {
    const struct list_kind *kind;
    struct scroll scroll;
    bool passive; /* another list of the view has the cursor, so this one shows none */
    int sort;     /* index of a column, or LIST_GIVEN_ORDER */
    char filter[LIST_FILTER_MAX];
    bool filter_is_group;     /* see list_filter_group */
    uint64_t followed_to_top; /* id of the item that the cursor followed to the first row, or 0 */
    struct area place;        /* of the rows, when last drawn; the titles are above */

    const void *items; /* the view's; see list_update */
    int item_count;
    struct list_row *rows; /* owned; scroll.count of them, without those that the filter hides */
    int row_capacity;
    uint64_t *marked; /* owned; ids */
    int marked_count, marked_capacity;
    int widths[LIST_COLUMNS_MAX];
    bool unused[LIST_COLUMNS_MAX]; /* optional columns that are left out */
    int longest; /* about the width of the longest text with LIST_REST, if other columns follow */
};

void list_init(struct list *list, const struct list_kind *kind);
void list_free(struct list *list);
/* Tells the list that the view's items have changed. `items` is passed to the functions of the
 * kind, and must stay valid until the next call. The cursor stays on its item, and the item stays
 * in its screen row. Rows are sorted again only if there are new ones. */
void list_update(struct list *list, const void *items, int count);
/* Sorts the rows by their current values. A cursor on the first row stays there. */
void list_sort_again(struct list *list);
/* Draws titles and rows. */
void list_draw(struct list *list, struct area area);

/* The item under the cursor; -1: the list is empty. */
int list_current(const struct list *list);
/* Moves the cursor to the item with that id. False: it isn't shown. */
bool list_go_to(struct list *list, uint64_t id);
bool list_is_marked(const struct list *list, uint64_t id);
void list_clear_marks(struct list *list);

/* Mixes more into the id of an item, which is 0 at first. */
uint64_t list_id_add(uint64_t id, const void *data, size_t len);
uint64_t list_id_add_text(uint64_t id, const char *text);

/* --- For the dashboard --- */

/* Arrows, PgUp, PgDn, Home, End, Space, s, n, N; Esc, which removes the filter and then the marks.
 * False: it was another key, or has no effect here. */
bool list_key(struct list *list, int key);
/* Moves the cursor to the row that was clicked, or sorts by the title that was clicked. */
void list_mouse(struct list *list, const struct mouse *mouse);
/* Shows only rows with this text in one of their cells; "": all. */
void list_filter(struct list *list, const char *text);
/* Shows only the items of this group (list_kind.is_in_group), until the next list_filter. */
void list_filter_group(struct list *list, const char *name);
/* Appends the texts of the row under the cursor, with tabs between them. */
void list_copy(const struct list *list, struct buffer *out);

#endif
