/* Runs a program in a real terminal, sends keys and mouse events to it, and reads its screen. The
 * terminal is a tmux of its own, which ends with the test, however the test ends. */
#ifndef TESTS_SUPPORT_TERMINAL_H
#define TESTS_SUPPORT_TERMINAL_H

#include <stddef.h>
#include <sys/types.h>

struct terminal;

/* Runs a command line of sh in a terminal of this size. environment is a list "NAME=value ...", or
 * "". When the command ends, "ended: STATUS" appears on the screen. */
struct terminal *terminal_start(int columns, int rows, const char *environment, const char *command,
    ...) __attribute__((format(printf, 4, 5)));
void terminal_end(struct terminal *terminal);

/* The text on the screen now, in UTF-8; each row ends with '\n'. */
const char *terminal_screen(struct terminal *terminal);
/* The same with the escape sequences of colours and other attributes. */
const char *terminal_painted(struct terminal *terminal);
bool terminal_shows(struct terminal *terminal, const char *text);
/* Whether any of the text has a colour; bold and reverse video don't count. */
bool terminal_has_colours(struct terminal *terminal);
/* Finds the column and the row, from 0, where the text begins; false where it isn't on the screen.
 * Counts one column for each character. */
bool terminal_find(struct terminal *terminal, const char *text, int *column, int *row);

/* Presses keys, by tmux's names with spaces between them: "m Right Enter". */
void terminal_press(struct terminal *terminal, const char *keys);
void terminal_type(struct terminal *terminal, const char *text);
/* Pastes text, as a bracketed paste if the program has asked for that, as a terminal does. */
void terminal_paste(struct terminal *terminal, const void *text, size_t len);
/* Click on the text's first character, when it is on the screen. */
void terminal_click_text(struct terminal *terminal, const char *text);
void terminal_double_click_text(struct terminal *terminal, const char *text);
void terminal_right_click_text(struct terminal *terminal, const char *text);
/* Drags with the left button; columns and rows count from 0. */
void terminal_drag(
    struct terminal *terminal, int from_column, int from_row, int to_column, int to_row);
void terminal_wheel(struct terminal *terminal, int column, int row, bool up);
void terminal_resize(struct terminal *terminal, int columns, int rows);

/* What the command sent to the clipboard last. */
const char *terminal_clipboard(struct terminal *terminal);
/* Whether the command gets clicks. */
bool terminal_takes_mouse(struct terminal *terminal);
/* The process ID of the command; 0 where it has ended. */
pid_t terminal_process(struct terminal *terminal);
/* Whether the command, which must have ended, left the terminal as it found it: with the main
 * screen, a visible cursor, no mouse reports, and the same modes (stty). */
bool terminal_is_restored(struct terminal *terminal);

/* Wait until the text is on the screen, or is not any more. A failure prints the screen. */
#define terminal_wait(terminal, limit_ms, text)                                                    \
    cr_assert(wait_for(limit_ms, terminal_shows(terminal, text)), "\"%s\" did not appear:\n%s",    \
        text, terminal_screen(terminal))
#define terminal_wait_gone(terminal, limit_ms, text)                                               \
    cr_assert(wait_for(limit_ms, !terminal_shows(terminal, text)),                                 \
        "\"%s\" did not disappear:\n%s", text, terminal_screen(terminal))

#endif
