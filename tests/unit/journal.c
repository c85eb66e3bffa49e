/* The journal: how commands are appended. Its readers, the backlog and the gate have tests of their
 * own (journal_reader.c, journal_backlog.c, gate.c). */
#include "server/journal/journal.h"

#include "common/memory.h"
#include "common/resp.h"
#include "tests/support/journal_text.h"
#include <criterion/criterion.h>
#include <stdlib.h>

enum { SELECT_LEN = sizeof JOURNAL_TEXT_SELECT_0 - 1 };

Test(journal, stores_nothing_without_readers)
{
    struct journal *journal = journal_create(1024 * 1024);
    struct bytes argv[] = { BYTES("SET"), BYTES("k"), BYTES("v") };
    cr_expect_not(journal_is_active(journal));
    cr_expect_eq(journal_append(journal, 0, argv, 3), 0);
    cr_expect_eq(journal_memory(journal), 0u);
    struct journal_reader *reader = journal_reader_open(journal, JOURNAL_NOW, NULL, NULL);
    cr_expect(journal_is_active(journal));
    cr_expect_eq(journal_append(journal, 0, argv, 3), SELECT_LEN + 27);
    journal_text_expect(
        reader, "*2\r\n$6\r\nSELECT\r\n$1\r\n0\r\n*3\r\n$3\r\nSET\r\n$1\r\nk\r\n$1\r\nv\r\n");
    journal_reader_close(reader);
    cr_expect_not(journal_is_active(journal));
    cr_expect_eq(journal_memory(journal), 0u);
    cr_expect_eq(journal_append(journal, 0, argv, 3), SELECT_LEN + 27);
    journal_destroy(journal);
}

Test(journal, writes_select_when_the_database_changes)
{
    struct journal *journal = journal_create(0);
    struct journal_reader *reader = journal_reader_open(journal, JOURNAL_NOW, NULL, NULL);
    struct bytes ping = BYTES("PING");
    journal_append(journal, JOURNAL_NO_DB, &ping, 1);
    journal_text_expect(reader, "*1\r\n$4\r\nPING\r\n");
    journal_append_raw(journal, 0, BYTES("a"));
    journal_append_raw(journal, 0, BYTES("b"));
    journal_append_raw(journal, 12, BYTES("c"));
    journal_append_raw(journal, JOURNAL_NO_DB, BYTES("d"));
    journal_append_raw(journal, 12, BYTES("e"));
    journal_text_expect(reader, "*2\r\n$6\r\nSELECT\r\n$1\r\n0\r\nab"
                                "*2\r\n$6\r\nSELECT\r\n$2\r\n12\r\ncde");
    journal_forget_db(journal);
    journal_append_raw(journal, 12, BYTES("f"));
    journal_text_expect(reader, "*2\r\n$6\r\nSELECT\r\n$2\r\n12\r\nf");
    struct journal_reader *second = journal_reader_open(journal, JOURNAL_NOW, NULL, NULL);
    journal_append_raw(journal, 12, BYTES("g"));
    journal_text_expect(second, "*2\r\n$6\r\nSELECT\r\n$2\r\n12\r\ng");
    journal_reader_close(second);
    journal_reader_close(reader);
    journal_destroy(journal);
}

/* Sizes around those at which the length gets another digit, and those around the size of a
 * block. */
Test(journal, values_of_every_size_are_read_back)
{
    static const size_t sizes[] = { 0, 1, 9, 10, 99, 100, 900, 1024, 60000, 65400, 65536, 65537,
        70000, 200000, 3000000 };
    struct journal *journal = journal_create(0);
    struct journal_reader *reader = journal_reader_open(journal, JOURNAL_NOW, NULL, NULL);
    struct buffer expected = {}, got = {};
    buffer_append(&expected, JOURNAL_TEXT_SELECT_0, SELECT_LEN);
    for (size_t i = 0; i < sizeof sizes / sizeof *sizes; i++) {
        char *value = memory_alloc(sizes[i] + 1);
        memset(value, 'a' + (int)i, sizes[i]);
        struct bytes argv[] = { BYTES("SET"), BYTES("key"), { value, sizes[i] } };
        struct buffer raw = {};
        journal_append(journal, 0, argv, 3);
        resp_write_command(&raw, argv, 3);
        journal_append_raw(journal, 0, buffer_bytes(&raw));
        buffer_append(&expected, raw.data, raw.len);
        buffer_append(&expected, raw.data, raw.len);
        buffer_free(&raw);
        free(value);
    }
    cr_expect_eq((size_t)journal_offset(journal), expected.len);
    cr_expect_eq((size_t)journal_reader_lag(reader), expected.len);
    journal_text_read(reader, &got);
    cr_assert(bytes_equal(buffer_bytes(&expected), buffer_bytes(&got)));
    buffer_free(&expected);
    buffer_free(&got);
    journal_reader_close(reader);
    journal_destroy(journal);
}

/* Redis does not check the line ends of a request. A reader of AOF files does. */
Test(journal, requests_with_wrong_line_ends_are_corrected)
{
    static const char good[] = "*2\r\n$4\r\nECHO\r\n$12\r\nhello, world\r\n";
    struct journal *journal = journal_create(0);
    struct journal_reader *reader = journal_reader_open(journal, JOURNAL_NOW, NULL, NULL);
    int corrected = 0;
    for (size_t i = 0; i < sizeof good - 1; i++) {
        struct resp_reader in = { .authenticated = true };
        size_t taken;
        char text[sizeof good];
        memcpy(text, good, sizeof good);
        text[i] = good[i] == '\r' || good[i] == '\n' ? 'x' : good[i];
        if (resp_read(&in, text, sizeof good - 1, &taken) == RESP_OK) {
            corrected += text[i] != good[i];
            journal_append_request(
                journal, JOURNAL_NO_DB, (struct bytes){ text, taken }, in.argv, in.argc);
            journal_text_expect(reader, good);
        }
        resp_reader_free(&in);
    }
    cr_expect_eq(corrected, 7,
        "%d: one byte behind each of three lengths, two behind each of two arguments", corrected);
    journal_reader_close(reader);
    journal_destroy(journal);
}
