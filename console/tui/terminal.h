/* Sets up the terminal for the dashboard, and restores it at the end, also after a crash. A process
 * has one terminal, so there is no handle. */
#ifndef CONSOLE_TUI_TERMINAL_H
#define CONSOLE_TUI_TERMINAL_H

#include "common/buffer.h"
#include "common/error.h"

/* Switches to the alternate screen, without echo and line editing, with mouse events if `mouse` and
 * if the terminal has them. Installs handlers that restore the terminal when the process crashes
 * (SIGSEGV, SIGBUS, SIGILL, SIGFPE, SIGABRT). False: the error says what the terminal lacks. */
bool terminal_open(bool mouse, struct error *error);

/* Restores the terminal. Does nothing if it isn't open. */
void terminal_close(void);

/* Restores the terminal for another program, and sets it up again. */
void terminal_leave(void);
void terminal_return(void);

/* Restores the terminal, stops all processes of the shell's job, and sets the terminal up again
 * when they continue. */
void terminal_suspend(void);

/* Tells ncurses the new size of the window. The caller draws everything again. */
void terminal_resize(void);

enum { TERMINAL_PASTE = 0x7000 /* the key that comes before pasted text */ };
/* Appends what has arrived of it, but not much more than `most` bytes. False: more is to come. */
bool terminal_read_paste(struct buffer *text, size_t most);

/* Sends text to the terminal's clipboard (OSC 52), which also works through ssh. There is no way to
 * know whether the terminal accepts it. Returns false if the text is too long. */
bool terminal_copy(struct bytes text);

/* Whether the locale's character set is UTF-8. If not, everything is drawn in ASCII. */
bool terminal_is_utf8(void);

/* Whether the terminal can show quadrant blocks. The Linux console has half blocks only. */
bool terminal_has_quadrants(void);

#endif
