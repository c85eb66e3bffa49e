/* Quoting for commands that the user may paste into a shell. Lines that slotctl reads itself follow
 * other rules, see common/words.h. */
#ifndef CONSOLE_CLIENT_SHELL_WORDS_H
#define CONSOLE_CLIENT_SHELL_WORDS_H

#include "common/buffer.h"

/* Appends the bytes as one word in which a shell expands nothing, with quotes only if necessary. A
 * word with bytes that can't be printed is written as $'...'. */
void shell_words_quote(struct buffer *out, struct bytes word);
/* Appends a line of a batch file as the same words for a shell, each after a space. Returns false,
 * and appends nothing, if its quotes are unbalanced. */
bool shell_words_from_line(struct buffer *out, const char *line);

#endif
