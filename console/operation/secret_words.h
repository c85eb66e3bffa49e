/* Passwords in command lines, which others can see: in ps, in lists of what runs, and in logs. */
#ifndef CONSOLE_OPERATION_SECRET_WORDS_H
#define CONSOLE_OPERATION_SECRET_WORDS_H

#include "common/bytes.h"

/* Whether words[at] is or contains a password: after a slotctl option or the name of a directive,
 * or in AUTH, ACL SETUSER or a URI. */
bool secret_words_has(const struct bytes *words, size_t at);
/* Replaces by * what an error message repeats of those words that may be or contain a password. The
 * user may have given it in the wrong place, so this hides more than secret_words_has. */
void secret_words_hide(char *message, const struct bytes *words, size_t count);

#endif
