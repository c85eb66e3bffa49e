/* Says why the views that ask the nodes show nothing of the past. */
#include "console/tui/app.h"
#include "console/tui/views.h"

static void view_not_kept_draw(struct tui *tui, void *state, struct area area)
{
    int row = draw_wrapped(area, 1, 1, theme_style(ROLE_TEXT),
        "The recording contains only the state of the nodes, which views 1 to 3 show.", true);
    if (tui->live != NULL)
        draw_wrapped(area, row + 2, 1, theme_style(ROLE_DIM), "Esc returns to the present.", true);
}

const struct view view_not_kept = {
    .name = "the past",
    .draw = view_not_kept_draw,
};
