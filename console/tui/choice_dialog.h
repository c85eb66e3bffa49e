/* A dialog in which the user chooses one of several rows: a target, a replica, yes or no. The
 * cursor starts on the first row, so that row must be the safe choice. */
#ifndef CONSOLE_TUI_CHOICE_DIALOG_H
#define CONSOLE_TUI_CHOICE_DIALOG_H

struct baseline;
struct choice_dialog;
struct tui;

enum { CHOICE_NOTHING = -1 }; /* the value of a row that only closes the dialog */

struct choice_dialog *choice_dialog_new(const char *title);
/* Adds a paragraph of the text above the rows. */
void choice_dialog_add_text(struct choice_dialog *dialog, const char *format, ...)
    __attribute__((format(printf, 2, 3)));
/* Sets the text that says what would be lost. It comes before the paragraphs, and on a short screen
 * it takes room from the rows. The smallest screen has four lines of 35 columns for it. */
void choice_dialog_set_warning(struct choice_dialog *dialog, const char *format, ...)
    __attribute__((format(printf, 2, 3)));
void choice_dialog_clear_text(struct choice_dialog *dialog); /* the paragraphs and the warning */
/* Called before each redraw with the context of choice_dialog_open, and may change the text. */
typedef void choice_dialog_update(
    const struct tui *tui, struct choice_dialog *dialog, void *context);
void choice_dialog_set_update(struct choice_dialog *dialog, choice_dialog_update *update);
/* Adds a row. value: what the answer function gets. shard: the shard whose letter is shown before
 * the text, as an index in the model; -1: none. */
void choice_dialog_add_row(struct choice_dialog *dialog, int value, int shard, const char *format,
    ...) __attribute__((format(printf, 4, 5)));
/* Makes the dialog refuse its answer unless the baseline still holds. Takes ownership of it. */
void choice_dialog_set_baseline(struct choice_dialog *dialog, struct baseline *baseline);
/* Puts the cursor on the last row that was added, for when that is the best answer and changes
 * nothing yet. */
void choice_dialog_prefer_row(struct choice_dialog *dialog);
/* Opens the dialog, which is freed when it is closed. After that, `answer` is called with the value
 * of the chosen row; it isn't called if the user chose nothing. Finally, `context` is freed with
 * free(). */
void choice_dialog_open(struct tui *tui, struct choice_dialog *dialog,
    void (*answer)(struct tui *tui, void *context, int value), void *context);

#endif
