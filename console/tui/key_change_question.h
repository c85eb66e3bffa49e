/* The dialog that describes a change of a key, and asks for confirmation. */
#ifndef CONSOLE_TUI_KEY_CHANGE_QUESTION_H
#define CONSOLE_TUI_KEY_CHANGE_QUESTION_H

struct tui;

/* Opens it for tui->key_change, which must have its new text. The change runs if the user
 * confirms. */
void key_change_ask(struct tui *tui);

#endif
