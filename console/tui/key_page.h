/* Shows a key: its type, expiry, memory, owner, and the first part of its value. */
#ifndef CONSOLE_TUI_KEY_PAGE_H
#define CONSOLE_TUI_KEY_PAGE_H

#include "common/bytes.h"

struct binding;
struct key_page;
struct page;
struct redisReply;
struct tui;

/* Asks the key's owner, and opens the page when it has answered. If the user has moved on by then,
 * the page isn't opened. The name is copied. bindings: the keys of the page, if its value has no
 * elements (key_elements.h). */
struct key_page *key_page_open(struct tui *tui, struct bytes name, const struct binding *bindings);
struct bytes key_page_name(const struct key_page *page);
/* Writes a line with the key's memory, expiry, slot and node. used, expires: the replies to MEMORY
 * USAGE and PTTL; they may be NULL. */
void key_page_write_facts(const struct tui *tui, struct bytes name, const struct redisReply *used,
    const struct redisReply *expires, char *out, size_t size);
/* Adds a text to a page, line by line; quoted if it isn't text. */
void key_page_add_text(struct page *page, struct bytes text);
/* Discards outstanding answers; an open page stays. NULL is fine. */
void key_page_free(struct key_page *page);

#endif
