/* Passwords in command lines, which others can see: in ps, in lists of what runs, and in logs;
 * and passwords in requests, which servers quote in their errors. */
#ifndef CONSOLE_CLIENT_SECRET_WORDS_H
#define CONSOLE_CLIENT_SECRET_WORDS_H

#include "common/buffer.h"

/* Replaces a password in a command that the user may paste into a shell, which would expand a *. */
#define SECRET_WORDS_PLACEHOLDER "SECRET"

/* Whether this directive holds a password, which is neither shown nor kept. */
bool secret_words_is_directive(const char *directive);
/* Whether words[at] is or contains a password: after a slotctl option or the name of a directive,
 * or in AUTH, ACL SETUSER or a URI. */
bool secret_words_has(const struct bytes *words, size_t at);
/* The same for a command line that is shown, which may be another program's: also -aWORD,
 * REDISCLI_AUTH=WORD, USER:WORD@HOST, and a shell command that has any of these. */
bool secret_words_is_hidden(const struct bytes *words, size_t at);
/* Appends the words as a command line, with the placeholder for those that are hidden. Returns
 * whether any is. The options of well-known tools, as in cp -a, are not taken for passwords.
 * `quote` is words_quote or shell_words_quote. */
bool secret_words_write(const struct bytes *words, size_t count,
    void (*quote)(struct buffer *out, struct bytes word), struct buffer *out);
/* Replaces by * what an error message repeats of those words that may be or contain a password. The
 * user may have given it in the wrong place, so this hides more than secret_words_has. */
void secret_words_hide(char *message, const struct bytes *words, size_t count);

/* Appends the passwords among the words of a request to `secrets`, each followed by a NUL. */
void secret_words_collect(const struct bytes *words, size_t count, struct buffer *secrets);
/* Replaces by * what a server's error quotes of these. The message never gets longer. */
void secret_words_hide_collected(char *message, struct bytes secrets);

#endif
