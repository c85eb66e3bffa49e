#include "tests/support/dashboard.h"

#include "tests/support/wait.h"
#include <criterion/criterion.h>

void press(struct terminal *terminal, const char *keys, const char *brings)
{
    terminal_press(terminal, keys);
    terminal_wait(terminal, SHOW_MS, brings);
}

void press_away(struct terminal *terminal, const char *keys, const char *text)
{
    terminal_press(terminal, keys);
    terminal_wait_gone(terminal, SHOW_MS, text);
}

void enter(struct terminal *terminal, const char *text, const char *brings)
{
    terminal_type(terminal, text);
    press(terminal, "Enter", brings);
}

void click(struct terminal *terminal, const char *text, const char *brings)
{
    terminal_click_text(terminal, text);
    terminal_wait(terminal, SHOW_MS, brings);
}

void quit(struct terminal *terminal)
{
    press(terminal, "q", "ended: 0");
    cr_expect(terminal_is_restored(terminal));
    terminal_end(terminal);
}

bool shows_in_undo_dialog(struct terminal *terminal, const char *text)
{
    terminal_press(terminal, "Escape");
    terminal_wait_gone(terminal, SHOW_MS, "Undo a change");
    press(terminal, "u", "Restore the old value");
    return terminal_shows(terminal, text);
}
