/* The backlog, which keeps the last bytes of the journal for replicas that connect again, and the
 * replication IDs that tell whether a replica can continue. */
#include "server/journal/journal.h"

#include "tests/support/journal_text.h"
#include <criterion/criterion.h>
#include <stdio.h>
#include <stdlib.h>

/* It is made of whole blocks, so it may have a little more than its size. Those of a small backlog
 * are small. */
enum { BLOCKS = 2 * 8 * 1024 };

Test(journal_backlog, keeps_the_last_bytes_up_to_its_size)
{
    struct journal *journal = journal_create(20000);
    journal_backlog_start(journal);
    struct journal_history history = journal_history(journal);
    struct bytes id = bytes_of(history.id);
    struct journal_backlog backlog = journal_backlog(journal);
    cr_expect_eq(backlog.first_offset, 1);
    cr_expect_eq(backlog.length, 0);
    cr_expect(journal_can_continue(journal, id, 1));
    cr_expect_not(journal_can_continue(journal, id, 0));
    cr_expect_not(journal_can_continue(journal, id, 2));
    for (int i = 0; i < 100000; i++) {
        char text[16];
        snprintf(text, sizeof text, "%09d\n", i);
        journal_text_append(journal, text);
    }
    backlog = journal_backlog(journal);
    cr_expect(backlog.length >= 20000 && backlog.length <= 20000 + BLOCKS);
    cr_expect_eq(backlog.first_offset, 1000000 - backlog.length + 1);
    cr_expect(journal_can_continue(journal, id, backlog.first_offset));
    cr_expect_not(journal_can_continue(journal, id, backlog.first_offset - 1));
    cr_expect(journal_can_continue(journal, id, 1000001));
    cr_expect_not(journal_can_continue(journal, id, 1000002));
    cr_expect_not(journal_can_continue(journal, BYTES("?"), 1000001));
    cr_expect_null(journal_reader_open(journal, 0, NULL, NULL));
    struct journal_reader *reader = journal_reader_open(journal, 999980, NULL, NULL);
    journal_text_expect(reader, "000099998\n000099999\n");
    journal_reader_close(reader);
    cr_expect_leq(journal_memory(journal), 20000u + BLOCKS);
    journal_backlog_resize(journal, 500000);
    cr_expect_leq(journal_backlog(journal).length, 20000 + BLOCKS);
    journal_backlog_resize(journal, 1);
    int64_t length = journal_backlog(journal).length;
    cr_expect(length >= JOURNAL_BACKLOG_MIN && length <= JOURNAL_BACKLOG_MIN + BLOCKS);
    journal_backlog_stop(journal);
    cr_expect_str_neq(journal_history(journal).id, history.id);
    cr_expect_not(journal_is_active(journal));
    journal_destroy(journal);
}

Test(journal_backlog, replication_ids_change_with_the_role)
{
    struct journal *journal = journal_create(0);
    journal_backlog_start(journal);
    struct journal_history first = journal_history(journal);
    cr_expect_eq(strlen(first.id), 40u);
    cr_expect_str_eq(first.second_id, "0000000000000000000000000000000000000000");
    cr_expect_eq(first.second_offset, -1);
    journal_text_append(journal, "0123456789");
    journal_history_shift(journal);
    struct journal_history second = journal_history(journal);
    cr_expect_str_eq(second.second_id, first.id);
    cr_expect_eq(second.second_offset, 11);
    journal_text_append(journal, "abc");
    cr_expect(journal_can_continue(journal, bytes_of(first.id), 11));
    cr_expect_not(journal_can_continue(journal, bytes_of(first.id), 12));
    cr_expect(journal_can_continue(journal, bytes_of(second.id), 14));
    const char *other = "1234567890123456789012345678901234567890";
    journal_history_continue(journal, other);
    cr_expect_str_eq(journal_history(journal).id, other);
    cr_expect_str_eq(journal_history(journal).second_id, second.id);
    cr_expect_eq(journal_history(journal).second_offset, 14);
    journal_destroy(journal);
}

Test(journal_backlog, keeps_little_of_a_large_command)
{
    enum { LARGE = (100 << 20) + 5, BACKLOG = 1 << 20 }; /* not a multiple of a block */
    struct journal *journal = journal_create(BACKLOG);
    journal_backlog_start(journal);
    struct journal_reader *reader = journal_reader_open(journal, JOURNAL_NOW, NULL, NULL);
    char *value = malloc(LARGE), *expected = value;
    for (size_t i = 0; i < LARGE; i++)
        value[i] = (char)(i * 31 >> 10);
    journal_append_raw(journal, JOURNAL_NO_DB, (struct bytes){ value, LARGE });
    cr_expect_geq(journal_memory(journal), (size_t)LARGE, "the reader needs all of it");
    struct iovec views[16];
    for (size_t count; (count = journal_reader_peek(reader, views, 16)) > 0;)
        for (size_t i = 0; i < count; i++) {
            cr_assert(memcmp(views[i].iov_base, expected, views[i].iov_len) == 0);
            expected += views[i].iov_len;
            journal_reader_advance(reader, views[i].iov_len);
        }
    cr_expect_eq(expected, value + LARGE);
    cr_expect_lt(journal_memory(journal), 3 * (size_t)BACKLOG);
    free(value);
    journal_reader_close(reader);
    journal_destroy(journal);
}

/* Otherwise a replica would get writes of the new history while it still names the old ID, from
 * which it could not continue then. The append-only file has them all. */
Test(journal_backlog, a_replica_gets_nothing_of_a_history_that_it_does_not_know)
{
    struct journal *journal = journal_create(0);
    journal_backlog_start(journal);
    struct journal_reader *file = journal_reader_open(journal, JOURNAL_NOW, NULL, NULL);
    struct journal_reader *replica = journal_reader_open(journal, JOURNAL_NOW, NULL, NULL);
    journal_reader_end_with_history(replica);
    journal_text_append(journal, "before");
    journal_history_shift(journal);
    journal_text_append(journal, "after");
    journal_history_continue(journal, "1234567890123456789012345678901234567890");
    journal_text_append(journal, "later");
    journal_text_expect(replica, "before");
    cr_expect_eq(journal_reader_lag(replica), 0);
    journal_text_expect(file, "beforeafterlater");
    journal_reader_close(replica);
    journal_reader_close(file);
    journal_destroy(journal);
}

Test(journal_backlog, after_a_full_sync_old_readers_get_nothing_more)
{
    struct journal *journal = journal_create(0);
    journal_backlog_start(journal);
    struct journal_reader *reader = journal_reader_open(journal, JOURNAL_NOW, NULL, NULL);
    journal_text_append(journal, "before");
    struct iovec view;
    cr_assert_eq(journal_reader_peek(reader, &view, 1), 1u);
    const char *id = "1234567890123456789012345678901234567890";
    journal_restart(journal, id, 5000);
    cr_expect(
        memcmp(view.iov_base, "before", 6) == 0, "a view is valid until its reader is closed");
    cr_expect(journal_reader_is_cut(reader));
    cr_expect_eq(journal_reader_peek(reader, &view, 1), 0u);
    cr_expect_eq(journal_offset(journal), 5000);
    journal_text_append(journal, "after");
    cr_expect_eq(journal_reader_peek(reader, &view, 1), 0u);
    cr_expect_not(journal_reader_wait(reader));
    struct journal_reader *next = journal_reader_open(journal, 5000, NULL, NULL);
    journal_text_expect(next, "after");
    cr_expect(journal_can_continue(journal, bytes_of(id), 5001));
    cr_expect_not(journal_can_continue(journal, bytes_of(id), 5000));
    journal_reader_close(reader);
    journal_reader_close(next);
    journal_destroy(journal);
}
