/* Reading the journal as text, and appending text to it. */
#ifndef TESTS_SUPPORT_JOURNAL_TEXT_H
#define TESTS_SUPPORT_JOURNAL_TEXT_H

#include "common/buffer.h"
#include "server/journal/journal_reader.h"

/* What a new reader gets before the first command for database 0. */
#define JOURNAL_TEXT_SELECT_0 "*2\r\n$6\r\nSELECT\r\n$1\r\n0\r\n"

/* Appends the text as it is, without a SELECT. Returns the journal's new offset. */
int64_t journal_text_append(struct journal *journal, const char *text);
/* Reads everything that the reader has not read yet, and appends it to the buffer. */
void journal_text_read(struct journal_reader *reader, struct buffer *out);
/* The same; the test fails if the text differs. */
void journal_text_expect(struct journal_reader *reader, const char *text);

#endif
