/* Sentences that quote what a server or a file said. They go to terminals, logs and JSON, where a
 * control character or a byte that is not valid UTF-8 does harm: jansson refuses the whole
 * string. */
#ifndef COMMON_TEXT_H
#define COMMON_TEXT_H

#include <stdarg.h>
#include <stddef.h>

/* The length in bytes of the printable character at the start of the text, which must not be empty.
 * 0: the text begins with a control character, or with a byte that is not valid UTF-8. */
size_t text_character_len(const char *text, size_t len);

/* Like snprintf, but the text is cut between two characters, and has ? for control characters
 * and for bytes that are not valid UTF-8. Arguments must not overlap `text`. Returns the length of
 * the text. */
size_t text_print(char *text, size_t size, const char *format, ...)
    __attribute__((format(printf, 3, 4)));
size_t text_vprint(char *text, size_t size, const char *format, va_list args);
/* The same for several lines: '\n' stays. */
size_t text_vprint_lines(char *text, size_t size, const char *format, va_list args);
/* Converts the ASCII letters of the text to lower case, in place. Returns the text. */
char *text_to_lower(char *text);

#endif
