/* Lua's patterns, as string.find and others use them. The results and errors are those of Lua 5.1.
 * Lua's own functions recurse for each item of a pattern and can't be interrupted: a long pattern
 * crashes the process, and one that backtracks heavily blocks its thread. These need no stack and
 * count their work (vm_work). */
#ifndef SERVER_SCRIPT_PATTERN_H
#define SERVER_SCRIPT_PATTERN_H

#include <lua5.1/lua.h>
#include <lua5.1/luaconf.h>
#include <stddef.h>

enum pattern_choice_kind {
    CHOICE_LONGEST,  /* * + ?: retries with one character fewer, down to `limit` */
    CHOICE_SHORTEST, /* -: retries with one more character, if it matches the item `item` */
    CHOICE_OPENED,   /* a capture was opened: to be undone */
    CHOICE_CLOSED    /* a capture was closed: to be undone */
};

/* A place to go back to when a later item of the pattern fails; see pattern.c. */
struct pattern_choice {
    enum pattern_choice_kind kind;
    int capture;
    const char *at;   /* in the text */
    const char *next; /* the pattern after the item */
    union {
        const char *limit;
        const char *item;
    };
};

enum { PATTERN_FEW = 16 };

/* The search for one pattern in one text. Both must stay on the Lua stack or in an upvalue. */
struct pattern_search {
    lua_State *L;
    const char *text, *end;
    size_t steps;                   /* not passed to vm_work yet */
    struct pattern_choice *choices; /* `few`, or a userdata on the Lua stack */
    size_t choice_count;
    int capture_count;
    struct {
        const char *at;
        ptrdiff_t len; /* or PATTERN_OPEN, PATTERN_POSITION */
    } captures[LUA_MAXCAPTURES];
    struct pattern_choice few[PATTERN_FEW];
};

/* Prepares a search. May push a value, which must stay on the stack during the search. */
void pattern_begin(
    struct pattern_search *search, lua_State *L, const char *text, size_t len, const char *pattern);

/* Matches the pattern at exactly this place of the text. Returns the end of the match or NULL.
 * Raises an error if the pattern is wrong or the script has to end. */
const char *pattern_match(struct pattern_search *search, const char *at, const char *pattern);

/* Pushes a capture of the last match, which is from..to. The capture 0 of a pattern without
 * captures is the whole match. */
void pattern_push_capture(
    struct pattern_search *search, int index, const char *from, const char *to);
/* Pushes all captures, or the whole match if there are none and `from` is not NULL. Returns their
 * number. */
int pattern_push_captures(struct pattern_search *search, const char *from, const char *to);

#endif
