/* The line at the ":" prompt. Its first word is a dashboard, slotctl or Redis command. */
#ifndef CONSOLE_TUI_PROMPT_LINE_H
#define CONSOLE_TUI_PROMPT_LINE_H

struct buffer;
struct page;
struct tui;

/* Runs a line. Errors are shown as a message. */
void prompt_line_run(struct tui *tui, const char *line);
/* Whether the line may contain a password. */
bool prompt_line_is_secret(const char *line);
/* Extends the last word to the longest common prefix of its completions. */
void prompt_line_complete(struct tui *tui, struct buffer *line);
/* What can be typed after the text so far; valid until the next call. */
const char *prompt_line_hint(struct tui *tui, const char *line);
/* Adds a line about each command of the dashboard to the page, and how to run others. */
void prompt_line_help(struct page *page);

#endif
