/* Readers of the journal: memory, wake-ups, limits, and many threads at once. */
#include "server/journal/journal_reader.h"

#include "common/memory.h"
#include "common/number.h"
#include "common/resp.h"
#include "tests/support/journal_text.h"
#include "tests/support/wakeup.h"
#include <criterion/criterion.h>
#include <pthread.h>
#include <stdlib.h>
#include <unistd.h>

enum { WAIT_MS = 20 * 1000 };

#ifdef SLOTD_SANITIZE
enum { COMMANDS = 4000 };
#else
enum { COMMANDS = 40000 };
#endif

Test(journal_reader, memory_is_kept_until_the_slowest_reader_has_read_it)
{
    struct journal *journal = journal_create(0);
    struct journal_reader *fast = journal_reader_open(journal, JOURNAL_NOW, NULL, NULL);
    struct journal_reader *slow = journal_reader_open(journal, JOURNAL_NOW, NULL, NULL);
    char text[1000] = { 'x' };
    struct buffer out = {};
    for (int i = 0; i < 4000; i++) {
        journal_append_raw(journal, JOURNAL_NO_DB, (struct bytes){ text, sizeof text });
        out.len = 0;
        journal_text_read(fast, &out);
    }
    cr_expect_geq(journal_memory(journal), 4000000u);
    journal_text_read(slow, &out);
    cr_expect_leq(journal_memory(journal), 6u * 64 * 1024);
    journal_reader_close(slow);
    journal_reader_close(fast);
    buffer_free(&out);
    journal_destroy(journal);
}

Test(journal_reader, is_woken_once_for_each_wait)
{
    struct journal *journal = journal_create(0);
    int fd = wakeup_create();
    struct journal_reader *reader = journal_reader_open(journal, JOURNAL_NOW, wakeup_signal, &fd);
    journal_text_append(journal, "x");
    journal_wake(journal);
    cr_expect_not(wakeup_arrived(fd, 0), "it does not wait");
    cr_expect_not(journal_reader_wait(reader), "there are bytes to read");
    journal_text_expect(reader, "x");
    cr_expect(journal_reader_wait(reader));
    journal_wake(journal);
    cr_expect_not(wakeup_arrived(fd, 0), "nothing was appended");
    journal_text_append(journal, "y");
    cr_expect_not(wakeup_arrived(fd, 0), "journal_wake comes at the end of a turn");
    journal_text_append(journal, "z");
    journal_wake(journal);
    cr_expect(wakeup_arrived(fd, 0));
    journal_text_append(journal, "!");
    journal_wake(journal);
    cr_expect_not(wakeup_arrived(fd, 0), "it has not waited again");
    journal_text_expect(reader, "yz!");
    journal_reader_close(reader);
    journal_destroy(journal);
    close(fd);
}

Test(journal_reader, is_over_its_limit_at_once_or_after_some_time)
{
    struct journal *journal = journal_create(0);
    struct journal_reader *reader = journal_reader_open(journal, JOURNAL_NOW, NULL, NULL);
    struct journal_limit limit = { .hard = 200000, .soft = 100000, .soft_ms = 1000 };
    char text[50000] = { 'x' };
    struct bytes piece = { text, sizeof text };
    journal_append_stream(journal, piece);
    cr_expect_not(journal_reader_over_limit(reader, &limit, 0));
    journal_append_stream(journal, piece);
    journal_append_stream(journal, piece);
    cr_expect_not(journal_reader_over_limit(reader, &limit, 10000));
    cr_expect_not(journal_reader_over_limit(reader, &limit, 11000));
    cr_expect(journal_reader_over_limit(reader, &limit, 11001));
    journal_reader_advance(reader, sizeof text);
    cr_expect_not(journal_reader_over_limit(reader, &limit, 12000));
    journal_append_stream(journal, piece);
    cr_expect_not(journal_reader_over_limit(reader, &limit, 12001), "the time starts again");
    for (int i = 0; i < 3; i++)
        journal_append_stream(journal, piece);
    cr_expect(journal_reader_over_limit(reader, &limit, 12002));
    journal_backlog_resize(journal, 1000000);
    journal_backlog_start(journal);
    cr_expect_not(journal_reader_over_limit(reader, &limit, 99999), "the backlog is larger");
    journal_reader_close(reader);
    journal_destroy(journal);
}

enum { WRITERS = 8, READERS = 3 };

struct writer {
    struct journal *journal;
    int number;
};

/* A command is "WRITER COUNT VALUE": the number of the writer, how many commands it has written
 * before, and a value whose length depends on both. */
static size_t value_length_of(int writer, int count)
{
    return count % 1000 == 999 ? 70000u + (size_t)writer
                               : (size_t)((writer * 31 + count * 7) % 200);
}

static void *write_all_commands(void *argument)
{
    const struct writer *writer = argument;
    char *value = memory_alloc(80000);
    memset(value, 'a' + writer->number, 80000);
    for (int i = 0; i < COMMANDS; i++) {
        char number[NUMBER_TEXT_MAX], count[NUMBER_TEXT_MAX];
        struct bytes argv[] = { { number, number_format(number, writer->number) },
            { count, number_format(count, i) }, { value, value_length_of(writer->number, i) } };
        if (i % 2 == 0) {
            journal_append(writer->journal, 0, argv, 3);
        } else {
            struct buffer raw = {};
            resp_write_command(&raw, argv, 3);
            journal_append_raw(writer->journal, 0, buffer_bytes(&raw));
            buffer_free(&raw);
        }
        if (i % 16 == 15 || i == COMMANDS - 1)
            journal_wake(writer->journal);
    }
    free(value);
    return NULL;
}

struct reading {
    struct journal *journal;
    struct journal_reader *reader;
    int fd;
    size_t chunk; /* the most it reads at once */
    int next_count[WRITERS];
    int commands;
    const char *failure;
};

static int parse_int(struct bytes text)
{
    int64_t value = -1;
    return number_parse(text, &value) ? (int)value : -1;
}

static void check_command(struct reading *reading, const struct resp_reader *in)
{
    if (in->argc == 2 && bytes_is(in->argv[0], "SELECT"))
        return;
    int writer = in->argc == 3 ? parse_int(in->argv[0]) : -1;
    int count = in->argc == 3 ? parse_int(in->argv[1]) : -1;
    if (writer < 0 || writer >= WRITERS || count != reading->next_count[writer]) {
        reading->failure = "a command is out of order";
        return;
    }
    reading->next_count[writer]++;
    reading->commands++;
    struct bytes value = in->argv[2];
    if (value.len != value_length_of(writer, count))
        reading->failure = "a value has a wrong length";
    for (size_t i = 0; i < value.len; i++)
        if (value.data[i] != 'a' + writer)
            reading->failure = "a value has wrong bytes";
}

/* Appends up to `chunk` bytes to the buffer, or waits for new ones. Returns false where the wake-up
 * does not come. */
static bool read_chunk(struct reading *reading, struct buffer *data)
{
    struct iovec views[3];
    size_t count = journal_reader_peek(reading->reader, views, 3), len = 0;
    for (size_t i = 0; i < count && len < reading->chunk; i++) {
        size_t part = views[i].iov_len;
        part = part < reading->chunk - len ? part : reading->chunk - len;
        buffer_append(data, views[i].iov_base, part);
        len += part;
    }
    journal_reader_advance(reading->reader, len);
    return count > 0 || !journal_reader_wait(reading->reader) ||
           wakeup_arrived(reading->fd, WAIT_MS);
}

static void *read_all_commands(void *argument)
{
    struct reading *reading = argument;
    struct buffer data = {};
    struct resp_reader in = { .authenticated = true };
    while (reading->failure == NULL && reading->commands < WRITERS * COMMANDS) {
        if (!read_chunk(reading, &data))
            reading->failure = "no wake-up came";
        size_t used = 0, taken;
        while (reading->failure == NULL && used < data.len &&
               resp_read(&in, data.data + used, data.len - used, &taken) == RESP_OK) {
            check_command(reading, &in);
            used += taken;
        }
        buffer_consume(&data, used);
    }
    resp_reader_free(&in);
    buffer_free(&data);
    return NULL;
}

Test(journal_reader, all_readers_get_the_commands_of_all_writers_in_order)
{
    struct journal *journal = journal_create(100000);
    struct writer writers[WRITERS];
    struct reading readings[READERS] = { { .chunk = 1000000 }, { .chunk = 5000 },
        { .chunk = 100000 } };
    pthread_t threads[WRITERS + READERS];
    journal_backlog_start(journal);
    for (int i = 0; i < READERS; i++) {
        readings[i].journal = journal;
        readings[i].fd = wakeup_create();
        readings[i].reader =
            journal_reader_open(journal, JOURNAL_NOW, wakeup_signal, &readings[i].fd);
        pthread_create(&threads[WRITERS + i], NULL, read_all_commands, &readings[i]);
    }
    for (int i = 0; i < WRITERS; i++) {
        writers[i] = (struct writer){ journal, i };
        pthread_create(&threads[i], NULL, write_all_commands, &writers[i]);
    }
    for (int i = 0; i < WRITERS + READERS; i++)
        pthread_join(threads[i], NULL);
    for (int i = 0; i < READERS; i++) {
        cr_expect_null(readings[i].failure, "reader %d: %s", i, readings[i].failure);
        cr_expect_eq(readings[i].commands, WRITERS * COMMANDS);
        cr_expect_eq(journal_reader_lag(readings[i].reader), 0);
        journal_reader_close(readings[i].reader);
        close(readings[i].fd);
    }
    int64_t kept = journal_backlog(journal).length; /* whole blocks, so it may be a little more */
    cr_expect(kept >= 100000 && kept <= 100000 + 2 * 64 * 1024, "%lld", (long long)kept);
    journal_destroy(journal);
}

static void *open_and_close_readers(void *argument)
{
    struct reading *reading = argument;
    for (int i = 0; i < 300; i++) {
        struct buffer out = {};
        struct journal_reader *reader =
            journal_reader_open(reading->journal, JOURNAL_NOW, wakeup_signal, &reading->fd);
        (void)journal_reader_wait(reader);
        journal_text_read(reader, &out);
        if (out.len >= strlen(JOURNAL_TEXT_SELECT_0) &&
            memcmp(out.data, JOURNAL_TEXT_SELECT_0, strlen(JOURNAL_TEXT_SELECT_0)) != 0)
            reading->failure = "a new reader must begin with SELECT";
        journal_reader_close(reader);
        buffer_free(&out);
    }
    return NULL;
}

Test(journal_reader, readers_open_and_close_while_others_write)
{
    struct journal *journal = journal_create(0);
    struct writer writers[2] = { { journal, 0 }, { journal, 1 } };
    struct reading readings[2] = { { .journal = journal }, { .journal = journal } };
    pthread_t threads[4];
    for (int i = 0; i < 2; i++) {
        readings[i].fd = wakeup_create();
        pthread_create(&threads[i], NULL, write_all_commands, &writers[i]);
        pthread_create(&threads[2 + i], NULL, open_and_close_readers, &readings[i]);
    }
    for (int i = 0; i < 4; i++)
        pthread_join(threads[i], NULL);
    for (int i = 0; i < 2; i++) {
        cr_expect_null(readings[i].failure);
        close(readings[i].fd);
    }
    cr_expect_not(journal_is_active(journal));
    cr_expect_eq(journal_memory(journal), 0u);
    journal_destroy(journal);
}
