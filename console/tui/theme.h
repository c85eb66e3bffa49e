/* Colours and attributes by what they mean (roles). Without colours, or with NO_COLOR, bold,
 * reverse and letters take their place. */
#ifndef CONSOLE_TUI_THEME_H
#define CONSOLE_TUI_THEME_H

#include <stddef.h>

/* fg and bg are numbers of the terminal's colours; -1: its default. With true colours they are
 * 0xRRGGBB. attrs are ncurses' A_BOLD and so on. */
struct style {
    int fg, bg;
    unsigned attrs;
};

enum role {
    ROLE_TEXT,
    ROLE_STRONG,
    ROLE_DIM, /* labels, lines, and figures that are old */
    ROLE_OK,  /* the word of the verdict in the first line */
    ROLE_WARN,
    ROLE_BAD,
    ROLE_GOOD_TEXT, /* text about something good: "up", "ok" */
    ROLE_WARN_TEXT,
    ROLE_BAD_TEXT,
    ROLE_STANDS_OUT, /* a figure unlike those around it */
    ROLE_BAR,        /* the filled part of a bar that shows a figure */
    ROLE_TAB,
    ROLE_TAB_ACTIVE,
    ROLE_KEY,        /* the name of a key, in the footer */
    ROLE_SELECT,     /* the row under the cursor */
    ROLE_MARKED_ROW, /* of a list */
    ROLE_CURSOR,     /* the slots under the cursor of the slot map */
    ROLE_MARK,       /* the stripes of marked slots */
    ROLE_UNSERVED,   /* slots that no node serves */
    ROLE_DIALOG,     /* the frame of a dialog, and progress bars */
    ROLE_COUNT,
};

/* How many colours the terminal has. */
enum theme_level { THEME_NONE, THEME_8, THEME_256, THEME_TRUE };

/* With 256 colours, THEME_HEAT_STEP levels share one colour. */
enum { THEME_HEAT_LEVELS = 64, THEME_HEAT_STEP = 8 };

/* Chooses a theme by its name; NULL: keeps the current one, initially the first in the table.
 * False: there is no such theme. */
bool theme_choose(const char *name);
/* Finds out how many colours there are; NO_COLOR means none. Called after terminal_open. */
void theme_start(void);
/* The name of the theme with that index; NULL: there are no more. */
const char *theme_name(size_t index);

enum theme_level theme_level(void);
struct style theme_style(enum role role);
/* The style for the row under the cursor: it keeps its foreground if there are 256 colours. */
struct style theme_selected_style(struct style style);
/* The style of everything about a shard. These functions take model_shard.number. */
struct style theme_shard(unsigned shard);
/* The shard's colour; -1 without colours. */
int theme_shard_colour(unsigned shard);
/* The colour of text on a shard's colour. */
int theme_on_shard(void);
/* The colour of a level from 0 to THEME_HEAT_LEVELS - 1; -1 if there are fewer than 256 colours. */
int theme_heat_colour(unsigned level);

/* The one letter that stands for the shard on the slot map: 'A' to 'Z', then 'a' to 'z', then
 * '#'. */
char theme_shard_letter(unsigned shard);

/* The number of ncurses' colour pair for the style; 0 without colours. */
int theme_pair(struct style style);

#endif
