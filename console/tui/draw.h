/* Draws text, bars and boxes into a rectangular area of the screen, and never outside of it. Text
 * may come from a hostile node, so control characters never reach the terminal. Rows and columns
 * count from the upper left cell of the area. */
#ifndef CONSOLE_TUI_DRAW_H
#define CONSOLE_TUI_DRAW_H

#include "console/tui/theme.h"
#include <wchar.h>

struct area {
    int y, x;       /* of the upper left cell, on the screen */
    int rows, cols; /* may be 0 */
};

/* Characters that have an ASCII fallback. */
enum glyph {
    GLYPH_VERTICAL,
    GLYPH_HORIZONTAL,
    GLYPH_CORNER_UPPER_LEFT,
    GLYPH_CORNER_UPPER_RIGHT,
    GLYPH_CORNER_LOWER_LEFT,
    GLYPH_CORNER_LOWER_RIGHT,
    GLYPH_BRANCH,
    GLYPH_ARROW,
    GLYPH_DOT,
    GLYPH_FULL,
    GLYPH_BAR, /* a thick line, its end, and the thin one after it */
    GLYPH_BAR_END,
    GLYPH_BAR_REST,
    GLYPH_HATCH,
    GLYPH_DOWN,
    GLYPH_UP,
    GLYPH_MORE, /* the text continues */
    GLYPH_PROBLEM,
    GLYPH_WARNING,
};

/* The character as text. */
const char *draw_glyph_text(enum glyph glyph);

/* Draws UTF-8 text, clipped at the right edge of the area. Returns the next free column. */
int draw_text(struct area area, int row, int col, struct style style, const char *text);
int draw_format(struct area area, int row, int col, struct style style, const char *format, ...)
    __attribute__((format(printf, 5, 6)));
/* Draws text into `width` columns. If it is truncated, the last column shows that. */
void draw_shortened(
    struct area area, int row, int col, int width, struct style style, const char *text);
/* Draws text that ends before column `end`. */
void draw_right(struct area area, int row, int end, struct style style, const char *text);
void draw_wide(struct area area, int row, int col, struct style style, wchar_t character);
void draw_glyph(struct area area, int row, int col, struct style style, enum glyph glyph);

/* Wraps text at spaces, or within a word that is longer than a row, and draws it over several rows,
 * each from col on. Returns how many rows it needs. If `show` is false, it only counts them. */
int draw_wrapped(
    struct area area, int row, int col, struct style style, const char *text, bool show);

/* Fills a row from col on, or the whole area, with blanks. */
void draw_blank(struct area area, int row, int col, struct style style);
void draw_clear(struct area area);

/* Draws a frame along the area's edge, with the title in it. Returns the area inside. */
struct area draw_box(struct area area, struct style style, const char *title);

/* Draws a bar of `width` columns, of which part / whole is filled. */
void draw_bar(
    struct area area, int row, int col, int width, double part, double whole, struct style style);
/* Draws the last `width` values as a sparkline. Its highest bar stands for the greatest value, but
 * at least for `least`, so that small values look small. */
void draw_spark(struct area area, int row, int col, int width, const double *values, size_t count,
    double least, struct style style);

/* How many columns the text takes. */
int draw_text_width(const char *text);

/* Some rows of the area; fewer if it has fewer. */
struct area area_rows(struct area area, int first, int rows);
/* Whether the cell y, x of the screen is in the area. */
bool area_has(struct area area, int y, int x);

#endif
