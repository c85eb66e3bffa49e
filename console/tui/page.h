/* A page of text that scrolls, in place of the view: the help, for example. */
#ifndef CONSOLE_TUI_PAGE_H
#define CONSOLE_TUI_PAGE_H

#include "console/tui/theme.h"

struct binding;
struct page;
struct tui;

struct page *page_new(const char *title);
/* Adds a line, which is wrapped if it is long. `label` is shown before the text, in a column of its
 * own and in the style of `role`. If label is NULL, the text is in that style. */
void page_add(struct page *page, enum role role, const char *label, const char *format, ...)
    __attribute__((format(printf, 4, 5)));
/* Opens the page, which is freed when it is closed. */
void page_show(struct tui *tui, struct page *page);
/* The same with other keys; KEY_ESCAPE should be among them. Their functions get the page as
 * state. */
void page_show_with(struct tui *tui, struct page *page, const struct binding *bindings);

#endif
