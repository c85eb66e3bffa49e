/* Lets the user edit a text in $VISUAL, $EDITOR or vi, as `git commit` does. While the editor has
 * the terminal, the dashboard keeps polling the cluster, but draws nothing and reads no keys. */
#ifndef CONSOLE_TUI_EDITOR_H
#define CONSOLE_TUI_EDITOR_H

#include "common/bytes.h"

struct editor;
struct tui;

enum { EDITOR_TEXT_MAX = 16 * 1024 * 1024 /* bytes that are read back */ };

/* Starts the editor; tui->editor must be NULL. When the editor exits, `done` receives the new text,
 * which is valid only during the call. If there is none, a message is shown, and the text has no
 * data. Shows a message and returns false if the editor can't be started. */
bool editor_start(struct tui *tui, struct bytes text,
    void (*done)(struct tui *tui, void *context, struct bytes text), void *context);
/* Terminates the running editor without calling `done`. Accepts NULL. */
void editor_free(struct editor *editor);

#endif
