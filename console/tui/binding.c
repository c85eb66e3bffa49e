/* Names of keys, and the line that shows what the keys do. */
#include "console/tui/binding.h"

#include "console/tui/app.h"
#include "console/tui/click_areas.h"
#include <ncurses.h>
#include <stdio.h>

enum { GAP = 2 };

static const struct {
    int key;
    const char *name;
} key_names[] = {
    { '\r', "Enter" },
    { KEY_ESCAPE, "Esc" },
    { ' ', "Space" },
    { '\t', "Tab" },
    { KEY_BTAB, "Shift-Tab" },
    { KEY_UP, "Up" },
    { KEY_DOWN, "Down" },
    { KEY_LEFT, "Left" },
    { KEY_RIGHT, "Right" },
    { KEY_PPAGE, "PgUp" },
    { KEY_NPAGE, "PgDn" },
    { KEY_HOME, "Home" },
    { KEY_END, "End" },
    { KEY_BACKSPACE, "Backspace" },
    { KEY_DC, "Delete" },
    { KEY_IC, "Insert" },
};

const char *binding_key_name(int key, char *out)
{
    for (size_t i = 0; i < sizeof key_names / sizeof key_names[0]; i++) {
        if (key_names[i].key == key) {
            snprintf(out, BINDING_NAME_MAX, "%s", key_names[i].name);
            return out;
        }
    }
    if (key >= KEY_F(0) && key <= KEY_F(63))
        snprintf(out, BINDING_NAME_MAX, "F%d", key - KEY_F(0));
    else if (key > 0 && key < ' ')
        snprintf(out, BINDING_NAME_MAX, "Ctrl-%c", key + '@');
    else if (key > ' ' && key < 127)
        snprintf(out, BINDING_NAME_MAX, "%c", key);
    else
        snprintf(out, BINDING_NAME_MAX, "this key");
    return out;
}

const struct binding *binding_find(
    const struct binding *bindings, int key, struct tui *tui, void *state)
{
    for (const struct binding *b = bindings; b != NULL && b->key != 0; b++) {
        bool same = b->key == key || (b->other_key != 0 && b->other_key == key);
        if (same && (b->is_available == NULL || b->is_available(tui, state)))
            return b;
    }
    return NULL;
}

/* The binding's word in the footer; NULL: it isn't shown there, or isn't available. */
static const char *binding_shown_word(struct tui *tui, void *state, const struct binding *binding)
{
    if (binding->is_available != NULL && !binding->is_available(tui, state))
        return NULL;
    return binding->current_word != NULL ? binding->current_word(tui, state) : binding->word;
}

static int binding_width(const struct binding *binding, const char *word)
{
    char name[BINDING_NAME_MAX];
    return draw_text_width(
               binding->label != NULL ? binding->label : binding_key_name(binding->key, name)) +
           1 + draw_text_width(word);
}

int binding_line_width(struct tui *tui, void *state, const struct binding *bindings)
{
    int width = 0;
    for (const struct binding *b = bindings; b != NULL && b->key != 0; b++) {
        const char *word = binding_shown_word(tui, state, b);
        if (word != NULL)
            width += binding_width(b, word) + GAP;
    }
    return width;
}

int binding_draw_line(struct tui *tui, void *state, const struct binding *bindings,
    struct area area, int row, int col)
{
    for (const struct binding *b = bindings; b != NULL && b->key != 0; b++) {
        const char *word = binding_shown_word(tui, state, b);
        if (word == NULL)
            continue;
        int width = binding_width(b, word);
        if (col + width > area.cols)
            break;
        char name[BINDING_NAME_MAX];
        click_areas_add(tui->click_areas, area.y + row, area.x + col, width, b->key);
        col = draw_text(area, row, col, theme_style(ROLE_KEY),
            b->label != NULL ? b->label : binding_key_name(b->key, name));
        col = draw_text(area, row, col + 1, theme_style(ROLE_DIM), word) + GAP;
    }
    return col;
}
