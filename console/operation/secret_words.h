/* Passwords in command lines, which others can see: in ps, and in lists of what runs. */
#ifndef CONSOLE_OPERATION_SECRET_WORDS_H
#define CONSOLE_OPERATION_SECRET_WORDS_H

#include "common/bytes.h"

/* Whether words[at] is or contains a password: after a slotctl option or the name of a directive,
 * or in AUTH, ACL SETUSER or a URI. */
bool secret_words_has(const struct bytes *words, size_t at);

#endif
