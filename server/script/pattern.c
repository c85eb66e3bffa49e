/* A pattern is a sequence of items. Where an item can match in several ways, the first way is
 * tried, and the others are noted as a choice. When a later item fails, the search goes back to the
 * last choice and takes its next way. No item can be passed twice without going back, so there are
 * never more choices than items, and their array is allocated once. */
#include "server/script/pattern.h"

#include "server/script/vm.h"
#include <ctype.h>
#include <lua5.1/lauxlib.h>
#include <string.h>

enum { PATTERN_OPEN = -1, PATTERN_POSITION = -2, ESCAPE = '%', STEPS = 10000 };

void pattern_begin(
    struct pattern_search *search, lua_State *L, const char *text, size_t len, const char *pattern)
{
    size_t items = strlen(pattern); /* at most */
    search->L = L;
    search->text = text;
    search->end = text + len;
    search->steps = 0;
    search->capture_count = 0;
    search->choices = search->few;
    if (items > PATTERN_FEW)
        search->choices = lua_newuserdata(L, items * sizeof(*search->choices));
}

static inline void pattern_count(struct pattern_search *search, size_t steps)
{
    search->steps += steps;
    if (search->steps >= STEPS) {
        vm_work(search->L, search->steps);
        search->steps = 0;
    }
}

/* ---- One character ---- */

static bool pattern_is_in_class(int c, int class)
{
    bool is;
    switch (tolower(class)) {
    case 'a':
        is = isalpha(c);
        break;
    case 'c':
        is = iscntrl(c);
        break;
    case 'd':
        is = isdigit(c);
        break;
    case 'l':
        is = islower(c);
        break;
    case 'p':
        is = ispunct(c);
        break;
    case 's':
        is = isspace(c);
        break;
    case 'u':
        is = isupper(c);
        break;
    case 'w':
        is = isalnum(c);
        break;
    case 'x':
        is = isxdigit(c);
        break;
    case 'z':
        is = c == 0;
        break;
    default:
        return class == c;
    }
    return is == (islower(class) != 0);
}

/* set: at its [; last: at its ]. */
static bool pattern_is_in_set(
    struct pattern_search *search, int c, const char *set, const char *last)
{
    const char *at = set + 1;
    bool found = false, excludes = *at == '^';
    for (at += excludes; at < last && !found; at++) {
        if (*at == ESCAPE) {
            at++;
            found = pattern_is_in_class(c, (unsigned char)*at);
        } else if (at[1] == '-' && at + 2 < last) {
            found = (unsigned char)at[0] <= c && c <= (unsigned char)at[2];
            at += 2;
        } else {
            found = (unsigned char)*at == c;
        }
    }
    search->steps += (size_t)(at - set);
    return found != excludes;
}

/* Returns the end of a class: one character, an escaped one or a set. */
static const char *pattern_class_end(struct pattern_search *search, const char *class)
{
    if (*class == ESCAPE) {
        if (class[1] == '\0')
            luaL_error(search->L, "malformed pattern (ends with '%%')");
        return class + 2;
    }
    if (*class != '[')
        return class + 1;
    const char *at = class + 1;
    at += *at == '^';
    do {
        if (*at == '\0')
            luaL_error(search->L, "malformed pattern (missing ']')");
        at += *at == ESCAPE && at[1] != '\0' ? 2 : 1;
    } while (*at != ']');
    search->steps += (size_t)(at - class);
    return at + 1;
}

static inline bool pattern_matches_one(
    struct pattern_search *search, const char *at, const char *class, const char *class_end)
{
    if (at >= search->end)
        return false;
    int c = (unsigned char)*at;
    switch (*class) {
    case '.':
        return true;
    case ESCAPE:
        return pattern_is_in_class(c, (unsigned char)class[1]);
    case '[':
        return pattern_is_in_set(search, c, class, class_end - 1);
    default:
        return (unsigned char)*class == c;
    }
}

/* ---- Choices ---- */

static struct pattern_choice *pattern_add_choice(
    struct pattern_search *search, enum pattern_choice_kind kind, const char *at, const char *next)
{
    struct pattern_choice *choice = &search->choices[search->choice_count++];
    choice->kind = kind;
    choice->at = at;
    choice->next = next;
    return choice;
}

/* Goes back to the last choice that has another way. False: there is none. */
static bool pattern_go_back(struct pattern_search *search, const char **at, const char **pattern)
{
    while (search->choice_count > 0) {
        struct pattern_choice *choice = &search->choices[search->choice_count - 1];
        bool more = false;
        switch (choice->kind) {
        case CHOICE_LONGEST:
            more = choice->at > choice->limit;
            choice->at--;
            break;
        case CHOICE_SHORTEST:
            more = pattern_matches_one(search, choice->at, choice->item, choice->next - 1);
            choice->at++;
            break;
        case CHOICE_OPENED:
            search->capture_count--;
            break;
        case CHOICE_CLOSED:
            search->captures[choice->capture].len = PATTERN_OPEN;
            break;
        }
        if (more) {
            *at = choice->at;
            *pattern = choice->next;
            return true;
        }
        search->choice_count--;
    }
    return false;
}

/* ---- The items: each moves `at` and `pattern` past itself, or returns false ---- */

static bool pattern_open_capture(
    struct pattern_search *search, const char **at, const char **pattern)
{
    bool position = (*pattern)[1] == ')';
    if (search->capture_count >= LUA_MAXCAPTURES)
        luaL_error(search->L, "too many captures");
    search->captures[search->capture_count].at = *at;
    search->captures[search->capture_count++].len = position ? PATTERN_POSITION : PATTERN_OPEN;
    *pattern += position ? 2 : 1;
    pattern_add_choice(search, CHOICE_OPENED, *at, *pattern);
    return true;
}

static bool pattern_close_capture(
    struct pattern_search *search, const char **at, const char **pattern)
{
    int index = search->capture_count - 1;
    while (index >= 0 && search->captures[index].len != PATTERN_OPEN)
        index--;
    if (index < 0)
        luaL_error(search->L, "invalid pattern capture");
    search->captures[index].len = *at - search->captures[index].at;
    ++*pattern;
    pattern_add_choice(search, CHOICE_CLOSED, *at, *pattern)->capture = index;
    return true;
}

/* %bxy: from an x to the y that closes it. */
static bool pattern_match_balanced(
    struct pattern_search *search, const char **at, const char **pattern)
{
    char open = (*pattern)[2], close = open ? (*pattern)[3] : '\0';
    if (close == '\0')
        luaL_error(search->L, "unbalanced pattern");
    if (**at != open)
        return false;
    size_t depth = 1;
    for (const char *here = *at + 1; here < search->end; here++) {
        pattern_count(search, 1);
        if (*here == close && --depth == 0) {
            *at = here + 1;
            *pattern += 4;
            return true;
        }
        depth += *here == open && *here != close;
    }
    return false;
}

/* %f[set]: a place where the set begins. */
static bool pattern_match_frontier(
    struct pattern_search *search, const char **at, const char **pattern)
{
    const char *set = *pattern + 2;
    if (*set != '[')
        luaL_error(search->L, "missing '[' after '%%f' in pattern");
    const char *set_end = pattern_class_end(search, set);
    int before = *at == search->text ? '\0' : (unsigned char)(*at)[-1];
    *pattern = set_end;
    return !pattern_is_in_set(search, before, set, set_end - 1) &&
           pattern_is_in_set(search, (unsigned char)**at, set, set_end - 1);
}

/* %1 to %9: the text of a capture again. */
static bool pattern_match_capture(
    struct pattern_search *search, const char **at, const char **pattern)
{
    int index = (*pattern)[1] - '1';
    if (index < 0 || index >= search->capture_count || search->captures[index].len == PATTERN_OPEN)
        luaL_error(search->L, "invalid capture index");
    size_t len = (size_t)search->captures[index].len;
    if ((size_t)(search->end - *at) < len)
        return false;
    pattern_count(search, len / 16);
    if (memcmp(search->captures[index].at, *at, len) != 0)
        return false;
    *at += len;
    *pattern += 2;
    return true;
}

/* A class, and how often it may repeat. */
static bool pattern_match_class(
    struct pattern_search *search, const char **at, const char **pattern)
{
    const char *class = *pattern, *end = pattern_class_end(search, class), *from = *at;
    char often = *end;
    if (often == '-') {
        pattern_add_choice(search, CHOICE_SHORTEST, from, end + 1)->item = class;
        *pattern = end + 1;
        return true;
    }
    bool matches = pattern_matches_one(search, from, class, end);
    if (often != '*' && often != '+' && often != '?') {
        *at += 1;
        *pattern = end;
        return matches;
    }
    const char *limit = from + (often == '+'), *here = from + matches;
    while (often != '?' && matches && pattern_matches_one(search, here, class, end)) {
        pattern_count(search, 1);
        here++;
    }
    if (here > limit)
        pattern_add_choice(search, CHOICE_LONGEST, here, end + 1)->limit = limit;
    *at = here;
    *pattern = end + 1;
    return here >= limit;
}

static bool pattern_match_item(struct pattern_search *search, const char **at, const char **pattern)
{
    switch (**pattern) {
    case '(':
        return pattern_open_capture(search, at, pattern);
    case ')':
        return pattern_close_capture(search, at, pattern);
    case '$':
        if ((*pattern)[1] != '\0')
            break;
        ++*pattern;
        return *at == search->end;
    case ESCAPE:
        if ((*pattern)[1] == 'b')
            return pattern_match_balanced(search, at, pattern);
        if ((*pattern)[1] == 'f')
            return pattern_match_frontier(search, at, pattern);
        if (isdigit((unsigned char)(*pattern)[1]))
            return pattern_match_capture(search, at, pattern);
    }
    return pattern_match_class(search, at, pattern);
}

const char *pattern_match(struct pattern_search *search, const char *at, const char *pattern)
{
    search->capture_count = 0;
    search->choice_count = 0;
    while (*pattern != '\0') {
        pattern_count(search, 1);
        if (!pattern_match_item(search, &at, &pattern) && !pattern_go_back(search, &at, &pattern))
            return NULL;
    }
    return at;
}

/* ---- Captures ---- */

void pattern_push_capture(
    struct pattern_search *search, int index, const char *from, const char *to)
{
    if (index >= search->capture_count) {
        if (index != 0)
            luaL_error(search->L, "invalid capture index");
        vm_push_string(search->L, (struct bytes){ from, (size_t)(to - from) });
        return;
    }
    ptrdiff_t len = search->captures[index].len;
    const char *at = search->captures[index].at;
    if (len == PATTERN_OPEN)
        luaL_error(search->L, "unfinished capture");
    if (len == PATTERN_POSITION)
        lua_pushinteger(search->L, at - search->text + 1);
    else
        vm_push_string(search->L, (struct bytes){ at, (size_t)len });
}

int pattern_push_captures(struct pattern_search *search, const char *from, const char *to)
{
    int count = search->capture_count == 0 && from ? 1 : search->capture_count;
    luaL_checkstack(search->L, count, "too many captures");
    for (int i = 0; i < count; i++)
        pattern_push_capture(search, i, from, to);
    return count;
}
