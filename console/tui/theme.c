/* Each theme gives each role its colours on terminals with 256 and with 8 colours, and attributes
 * (bold, reverse), so that nothing depends on colours alone. */
#include "console/tui/theme.h"

#include <ncurses.h>
#include <stdlib.h>
#include <string.h>

enum {
    SHARD_COLOURS = 12,
    SHARD_COLOURS_8 = 6,
    HEAT_COLOURS = THEME_HEAT_LEVELS / THEME_HEAT_STEP
};

struct look {
    short fg, bg;     /* with 256 colours */
    short fg_8, bg_8; /* with 8 */
    unsigned attrs;   /* with colours */
    unsigned mono;    /* without colours */
};

struct theme {
    const char *name;
    short text, ground, text_8, ground_8; /* instead of the terminal's defaults; -1: keep those */
    struct look roles[ROLE_COUNT];
    short shards[SHARD_COLOURS];
    short shards_8[SHARD_COLOURS_8];
    short heat[HEAT_COLOURS]; /* from no keys to most */
};

static const struct theme themes[] = {
    {
        .name = "dark",
        .text = -1,
        .ground = -1,
        .text_8 = -1,
        .ground_8 = -1,
        .roles = {
            [ROLE_TEXT] = { -1, -1, -1, -1, 0, 0 },
            [ROLE_STRONG] = { -1, -1, -1, -1, A_BOLD, A_BOLD },
            [ROLE_DIM] = { 245, -1, -1, -1, 0, 0 },
            [ROLE_OK] = { 16, 71, 0, 2, A_BOLD, A_REVERSE },
            [ROLE_WARN] = { 16, 220, 0, 3, A_BOLD, A_REVERSE | A_BOLD },
            [ROLE_BAD] = { 231, 160, 7, 1, A_BOLD, A_REVERSE | A_BOLD },
            [ROLE_GOOD_TEXT] = { 114, -1, 2, -1, 0, 0 },
            [ROLE_WARN_TEXT] = { 220, -1, 3, -1, A_BOLD, A_BOLD },
            [ROLE_BAD_TEXT] = { 203, -1, 1, -1, A_BOLD, A_BOLD },
            [ROLE_STANDS_OUT] = { 220, -1, 3, -1, 0, A_BOLD },
            [ROLE_BAR] = { 242, -1, 7, -1, 0, 0 },
            [ROLE_TAB] = { 250, 236, 7, -1, 0, 0 },
            [ROLE_TAB_ACTIVE] = { 231, 61, 7, 4, A_BOLD, A_REVERSE },
            [ROLE_KEY] = { 231, -1, 7, -1, A_BOLD, A_BOLD },
            [ROLE_SELECT] = { 231, 238, 0, 7, 0, A_REVERSE },
            [ROLE_MARKED_ROW] = { 220, -1, 3, -1, A_BOLD, A_BOLD },
            [ROLE_CURSOR] = { 231, -1, 7, -1, A_BOLD, A_REVERSE },
            [ROLE_MARK] = { 234, -1, 0, -1, 0, A_REVERSE },
            [ROLE_UNSERVED] = { 160, -1, 1, -1, A_BOLD, A_BOLD },
            [ROLE_DIALOG] = { 153, -1, 6, -1, 0, 0 },
        },
        .shards = { 75, 215, 141, 79, 211, 186, 33, 173, 99, 149, 177, 152 },
        .shards_8 = { 4, 5, 6, 3, 2, 7 },
        .heat = { 236, 24, 31, 37, 72, 143, 215, 221 },
    },
    {
        .name = "light",
        .text = -1,
        .ground = -1,
        .text_8 = -1,
        .ground_8 = -1,
        .roles = {
            [ROLE_TEXT] = { -1, -1, -1, -1, 0, 0 },
            [ROLE_STRONG] = { -1, -1, -1, -1, A_BOLD, A_BOLD },
            [ROLE_DIM] = { 242, -1, -1, -1, 0, 0 },
            [ROLE_OK] = { 231, 28, 7, 2, A_BOLD, A_REVERSE },
            [ROLE_WARN] = { 16, 214, 0, 3, A_BOLD, A_REVERSE | A_BOLD },
            [ROLE_BAD] = { 231, 160, 7, 1, A_BOLD, A_REVERSE | A_BOLD },
            [ROLE_GOOD_TEXT] = { 28, -1, 2, -1, 0, 0 },
            [ROLE_WARN_TEXT] = { 130, -1, 3, -1, A_BOLD, A_BOLD },
            [ROLE_BAD_TEXT] = { 160, -1, 1, -1, A_BOLD, A_BOLD },
            [ROLE_STANDS_OUT] = { 130, -1, 3, -1, 0, A_BOLD },
            [ROLE_BAR] = { 248, -1, 0, -1, 0, 0 },
            [ROLE_TAB] = { 238, 253, 0, -1, 0, 0 },
            [ROLE_TAB_ACTIVE] = { 231, 61, 7, 4, A_BOLD, A_REVERSE },
            [ROLE_KEY] = { 16, -1, 0, -1, A_BOLD, A_BOLD },
            [ROLE_SELECT] = { 16, 252, 7, 0, 0, A_REVERSE },
            [ROLE_MARKED_ROW] = { 130, -1, 3, -1, A_BOLD, A_BOLD },
            [ROLE_CURSOR] = { 16, -1, 0, -1, A_BOLD, A_REVERSE },
            [ROLE_MARK] = { 255, -1, 7, -1, 0, A_REVERSE },
            [ROLE_UNSERVED] = { 160, -1, 1, -1, A_BOLD, A_BOLD },
            [ROLE_DIALOG] = { 25, -1, 4, -1, 0, 0 },
        },
        .shards = { 32, 172, 98, 36, 168, 142, 25, 130, 61, 70, 133, 66 },
        .shards_8 = { 4, 5, 6, 3, 2, 0 },
        .heat = { 254, 153, 117, 74, 67, 136, 172, 166 },
    },
    {
        .name = "contrast",
        .text = 231,
        .ground = 16,
        .text_8 = 7,
        .ground_8 = 0,
        .roles = {
            [ROLE_TEXT] = { -1, -1, -1, -1, 0, 0 },
            [ROLE_STRONG] = { -1, -1, -1, -1, A_BOLD, A_BOLD },
            [ROLE_DIM] = { 252, -1, 7, -1, 0, 0 },
            [ROLE_OK] = { 16, 46, 0, 2, A_BOLD, A_REVERSE },
            [ROLE_WARN] = { 16, 226, 0, 3, A_BOLD, A_REVERSE | A_BOLD },
            [ROLE_BAD] = { 231, 160, 7, 1, A_BOLD, A_REVERSE | A_BOLD },
            [ROLE_GOOD_TEXT] = { 46, -1, 2, -1, 0, 0 },
            [ROLE_WARN_TEXT] = { 226, -1, 3, -1, A_BOLD, A_BOLD },
            [ROLE_BAD_TEXT] = { 210, -1, 1, -1, A_BOLD, A_BOLD },
            [ROLE_STANDS_OUT] = { 226, -1, 3, -1, 0, A_BOLD },
            [ROLE_BAR] = { 250, -1, 7, -1, 0, 0 },
            [ROLE_TAB] = { 231, -1, 7, -1, 0, 0 },
            [ROLE_TAB_ACTIVE] = { 16, 231, 0, 7, A_BOLD, A_REVERSE },
            [ROLE_KEY] = { 226, -1, 3, -1, A_BOLD, A_BOLD },
            [ROLE_SELECT] = { 231, 19, 0, 7, A_BOLD, A_REVERSE },
            [ROLE_MARKED_ROW] = { 226, -1, 3, -1, A_BOLD, A_BOLD },
            [ROLE_CURSOR] = { 231, -1, 7, -1, A_BOLD, A_REVERSE },
            [ROLE_MARK] = { 16, -1, 0, -1, 0, A_REVERSE },
            [ROLE_UNSERVED] = { 196, -1, 1, -1, A_BOLD, A_BOLD },
            [ROLE_DIALOG] = { 231, -1, 7, -1, A_BOLD, 0 },
        },
        .shards = { 81, 220, 213, 84, 209, 123, 228, 183, 118, 225, 44, 215 },
        .shards_8 = { 6, 3, 5, 2, 4, 7 },
        .heat = { 238, 20, 27, 39, 51, 118, 226, 231 },
    },
    /* The colours of Okabe and Ito, which people with any kind of colour blindness can tell apart.
     * Good is blue, and bad is orange. */
    {
        .name = "colorblind",
        .text = -1,
        .ground = -1,
        .text_8 = -1,
        .ground_8 = -1,
        .roles = {
            [ROLE_TEXT] = { -1, -1, -1, -1, 0, 0 },
            [ROLE_STRONG] = { -1, -1, -1, -1, A_BOLD, A_BOLD },
            [ROLE_DIM] = { 245, -1, -1, -1, 0, 0 },
            [ROLE_OK] = { 231, 25, 7, 4, A_BOLD, A_REVERSE },
            [ROLE_WARN] = { 16, 227, 0, 3, A_BOLD, A_REVERSE | A_BOLD },
            [ROLE_BAD] = { 16, 208, 0, 3, A_BOLD | A_UNDERLINE, A_REVERSE | A_BOLD },
            [ROLE_GOOD_TEXT] = { 74, -1, 6, -1, 0, 0 },
            [ROLE_WARN_TEXT] = { 227, -1, 3, -1, A_BOLD, A_BOLD },
            [ROLE_BAD_TEXT] = { 208, -1, 3, -1, A_BOLD | A_UNDERLINE, A_BOLD },
            [ROLE_STANDS_OUT] = { 227, -1, 3, -1, 0, A_BOLD },
            [ROLE_BAR] = { 242, -1, 7, -1, 0, 0 },
            [ROLE_TAB] = { 250, 236, 7, -1, 0, 0 },
            [ROLE_TAB_ACTIVE] = { 231, 25, 7, 4, A_BOLD, A_REVERSE },
            [ROLE_KEY] = { 231, -1, 7, -1, A_BOLD, A_BOLD },
            [ROLE_SELECT] = { 231, 238, 0, 7, 0, A_REVERSE },
            [ROLE_MARKED_ROW] = { 227, -1, 3, -1, A_BOLD, A_BOLD },
            [ROLE_CURSOR] = { 231, -1, 7, -1, A_BOLD, A_REVERSE },
            [ROLE_MARK] = { 234, -1, 0, -1, 0, A_REVERSE },
            [ROLE_UNSERVED] = { 208, -1, 3, -1, A_BOLD, A_BOLD },
            [ROLE_DIALOG] = { 153, -1, 6, -1, 0, 0 },
        },
        .shards = { 74, 227, 175, 36, 252, 32, 186, 139, 79, 246, 117, 218 },
        .shards_8 = { 6, 7, 5, 4, 2, 3 },
        .heat = { 236, 18, 25, 32, 74, 152, 222, 227 },
    },
};

enum { THEMES = sizeof themes / sizeof themes[0] };

static struct {
    const struct theme *theme;
    enum theme_level level;
} current = { &themes[0], THEME_NONE };

/* The red, green and blue of one of the 256 colours, as 0xRRGGBB. */
static int theme_rgb(int colour)
{
    if (colour < 0)
        return colour;
    if (colour >= 232) /* the greys */
        return (8 + (colour - 232) * 10) * 0x010101;
    int levels[3] = { (colour - 16) / 36, (colour - 16) / 6 % 6, (colour - 16) % 6 };
    int rgb = 0;
    for (int i = 0; i < 3; i++)
        rgb = rgb << 8 | (levels[i] > 0 ? 55 + levels[i] * 40 : 0);
    return rgb;
}

/* The colour as the terminal wants it. The 256-colour themes use no colours below 16, because users
 * redefine those. */
static int theme_colour(short colour)
{
    return current.level == THEME_TRUE ? theme_rgb(colour) : colour;
}

/* Sets the colours of text without a role. */
static void theme_apply(void)
{
    const struct theme *theme = current.theme;
    if (current.level == THEME_8)
        assume_default_colors(theme->text_8, theme->ground_8);
    else if (current.level != THEME_NONE)
        assume_default_colors(theme_colour(theme->text), theme_colour(theme->ground));
}

bool theme_choose(const char *name)
{
    if (name == NULL)
        return true;
    for (size_t i = 0; i < THEMES; i++) {
        if (strcmp(themes[i].name, name) == 0) {
            current.theme = &themes[i];
            theme_apply();
            return true;
        }
    }
    return false;
}

void theme_start(void)
{
    const char *no_colour = getenv("NO_COLOR");
    current.level = THEME_NONE;
    if ((no_colour != NULL && no_colour[0] != '\0') || !has_colors())
        return;
    start_color();
    if (use_default_colors() == ERR)
        return;
    if (COLORS > 256)
        current.level = THEME_TRUE;
    else if (COLORS == 256)
        current.level = THEME_256;
    else if (COLORS >= 8)
        current.level = THEME_8;
    theme_apply();
}

const char *theme_name(size_t index)
{
    return index < THEMES ? themes[index].name : NULL;
}

enum theme_level theme_level(void)
{
    return current.level;
}

struct style theme_style(enum role role)
{
    const struct look *look = &current.theme->roles[role];
    if (current.level == THEME_NONE)
        return (struct style){ -1, -1, look->mono };
    if (current.level == THEME_8)
        return (struct style){ look->fg_8, look->bg_8, look->attrs };
    return (struct style){ theme_colour(look->fg), theme_colour(look->bg), look->attrs };
}

struct style theme_selected_style(struct style style)
{
    struct style select = theme_style(ROLE_SELECT);
    if (current.level < THEME_256)
        return select;
    style.bg = select.bg;
    return style;
}

int theme_shard_colour(unsigned shard)
{
    if (current.level == THEME_NONE)
        return -1;
    return current.level == THEME_8 ? current.theme->shards_8[shard % SHARD_COLOURS_8]
                                    : theme_colour(current.theme->shards[shard % SHARD_COLOURS]);
}

struct style theme_shard(unsigned shard)
{
    return (struct style){ theme_shard_colour(shard), -1, A_BOLD };
}

int theme_on_shard(void)
{
    return current.level == THEME_NONE ? -1 : current.level == THEME_8 ? 0 : theme_colour(16);
}

/* A colour between two others. part: how much of the second, in `whole` parts. */
static int theme_mix(int one, int other, int part, int whole)
{
    int mixed = 0;
    for (int shift = 16; shift >= 0; shift -= 8) {
        int a = one >> shift & 0xff, b = other >> shift & 0xff;
        mixed |= (a + (b - a) * part / whole) << shift;
    }
    return mixed;
}

int theme_heat_colour(unsigned level)
{
    const short *heat = current.theme->heat;
    if (level >= THEME_HEAT_LEVELS)
        level = THEME_HEAT_LEVELS - 1;
    unsigned at = level / THEME_HEAT_STEP;
    if (current.level < THEME_256)
        return -1;
    if (current.level == THEME_256 || at + 1 == HEAT_COLOURS)
        return theme_colour(heat[at]);
    return theme_mix(theme_rgb(heat[at]), theme_rgb(heat[at + 1]), (int)(level % THEME_HEAT_STEP),
        THEME_HEAT_STEP);
}

char theme_shard_letter(unsigned shard)
{
    if (shard < 26)
        return (char)('A' + shard);
    return shard < 52 ? (char)('a' + shard - 26) : '#';
}

int theme_pair(struct style style)
{
    if (current.level == THEME_NONE || (style.fg < 0 && style.bg < 0))
        return 0;
    int pair = alloc_pair(style.fg, style.bg);
    return pair < 0 ? 0 : pair;
}
