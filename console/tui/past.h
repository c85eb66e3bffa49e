/* Shows the cluster as it was: up to an hour ago, or in a recording of slotctl record. The views
 * then see another model, and their ages are those of that moment. */
#ifndef CONSOLE_TUI_PAST_H
#define CONSOLE_TUI_PAST_H

#include "console/tui/draw.h"
#include <stdint.h>

struct past;
struct recording;
struct tui;

enum { PAST_STEP_MS = 10000, PAST_LEAP_MS = 300000 };

/* The recording is the live model's, or was loaded from a file; it must outlive the result. */
struct past *past_new(struct tui *tui, struct recording *recording);
void past_free(struct past *past);
bool past_is_shown(const struct past *past);
/* Moves to another point in time. Moving past the end returns to the present, unless the recording
 * is a file. */
void past_move(struct past *past, int64_t ms);
void past_play(struct past *past); /* or stops */
/* Returns to the present. Returns false if the recording is a file. */
bool past_leave(struct past *past);
/* Opens a page with what has changed since that time (see comparison_read_time). */
void past_compare(struct past *past, const char *time);
/* Called once per second. */
void past_tick(struct past *past);
/* Draws the time that is shown, and the keys, into the last line. Draws nothing in the present. */
void past_draw(const struct past *past, struct area line);

#endif
