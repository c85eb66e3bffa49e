#include "tests/support/journal_text.h"

#include <criterion/criterion.h>

int64_t journal_text_append(struct journal *journal, const char *text)
{
    return journal_append_raw(journal, JOURNAL_NO_DB, bytes_of(text));
}

void journal_text_read(struct journal_reader *reader, struct buffer *out)
{
    struct iovec views[4];
    size_t count;
    while ((count = journal_reader_peek(reader, views, 4)) > 0) {
        size_t len = 0;
        for (size_t i = 0; i < count; i++) {
            buffer_append(out, views[i].iov_base, views[i].iov_len);
            len += views[i].iov_len;
        }
        journal_reader_advance(reader, len);
    }
}

void journal_text_expect(struct journal_reader *reader, const char *text)
{
    struct buffer out = {};
    journal_text_read(reader, &out);
    buffer_terminate(&out);
    cr_expect_str_eq(out.data, text);
    buffer_free(&out);
}
