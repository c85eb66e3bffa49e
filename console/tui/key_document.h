/* Shows a JSON document as a tree, in which values can be edited and deleted. */
#ifndef CONSOLE_TUI_KEY_DOCUMENT_H
#define CONSOLE_TUI_KEY_DOCUMENT_H

#include "common/bytes.h"

struct tui;

enum { KEY_DOCUMENT_MAX = 16 * 1024 * 1024 }; /* bytes of memory; larger documents aren't read */

/* Opens the page, and reads the whole document. The key is copied. */
void key_document_open(struct tui *tui, struct bytes key);

#endif
