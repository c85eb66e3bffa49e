/* The line at the bottom in which the user types: a filter after "/", a command after ":", or a
 * value that a view asks for. */
#ifndef CONSOLE_TUI_PROMPT_H
#define CONSOLE_TUI_PROMPT_H

#include "common/buffer.h"
#include "console/tui/draw.h"

struct prompt;
struct tui;

enum { PROMPT_MAX = 1024 * 1024 /* bytes of a text */ };

/* The purpose of a prompt. A constant; each has a history of its own. Functions that aren't needed
 * are NULL. */
struct prompt_kind {
    const char *label; /* shown before the text: ":" */
    size_t most;       /* bytes of the text; 0: PROMPT_MAX. A longer one is refused, never cut */
    bool lines;        /* it may have several lines, which can only be pasted */
    /* Whether the text has a password, which Up must not show again. */
    bool (*is_secret)(const char *text);
    /* Gets the text when Enter is pressed. */
    void (*run)(struct tui *tui, void *context, const char *text);
    /* Called after each change of the text, and with "" when it is cancelled with Esc. */
    void (*changed)(struct tui *tui, void *context, const char *text);
    /* A hint of what can follow the text typed so far; it is shown after the text. */
    const char *(*hint)(struct tui *tui, const char *text);
    /* Completes the text for Tab. The text is NUL-terminated before and after the call. */
    void (*complete)(struct tui *tui, struct buffer *text);
};

struct prompt *prompt_new(void);
void prompt_free(struct prompt *prompt);
bool prompt_is_open(const struct prompt *prompt);
/* text: what the line contains at first, at most PROMPT_MAX bytes. context: for the functions of
 * the kind; freed with free() when the prompt is closed; may be NULL. */
void prompt_open(
    struct prompt *prompt, const struct prompt_kind *kind, const char *text, void *context);
void prompt_close(struct prompt *prompt);
/* Gets all keys while the prompt is open. A character comes byte by byte. */
void prompt_key(struct prompt *prompt, struct tui *tui, int key);
/* Inserts text that was pasted, with '\n' between its lines. A prompt that takes several lines
 * shows the note, a constant string or NULL, beside the text. */
void prompt_paste(struct prompt *prompt, struct tui *tui, struct bytes text, const char *note);
/* Draws the prompt and moves the terminal's cursor into it. */
void prompt_draw(struct prompt *prompt, struct tui *tui, struct area line);

#endif
