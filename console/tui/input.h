/* Keys and the mouse. */
#ifndef CONSOLE_TUI_INPUT_H
#define CONSOLE_TUI_INPUT_H

struct tui;

/* Reads all keys and mouse events that are pending, and runs what they are bound to. False: the
 * terminal is gone. */
bool input_read(struct tui *tui);

#endif
