/* A writer encodes its command before it takes the mutex; under the mutex it copies the bytes into
 * the last block and sets the new offset. A command as large as a block gets blocks of its own,
 * which are filled without the mutex, so that other writers do not wait for a large copy.
 *
 * The offset is stored with release order after the bytes, and readers load it with acquire order:
 * everything before it can be read without a lock.
 *
 * An append does not wake readers, it only notes that one is waiting. The thread wakes them at the
 * end of its turn (journal_wake). Since a turn may be long, readers that are far behind are woken
 * when a block is full. */
#include "server/journal/journal.h"
#include "common/buffer.h"
#include "common/memory.h"
#include "common/number.h"
#include "common/resp.h"
#include "server/journal/blocks.h"
#include "server/journal/journal_substitutes.h"
#include <stdio.h>
#include <stdlib.h>

enum {
    ENCODE_ON_STACK = 1024, /* bytes that a command may need to be encoded on the stack */
    LARGE = BLOCK_SIZE,     /* commands of this size or more get their own blocks */
    /* Bytes of such a command per block. The allocator would round a larger block up by a
     * quarter. */
    LARGE_PART = 1024 * 1024 - sizeof(struct block),
    WAKE_BATCH = 32,
    FAR_BEHIND = 1024 * 1024, /* bytes; a reader that lags this much is woken early */
};

struct journal *journal_create(size_t backlog_size)
{
    struct journal *journal = memory_alloc_zeroed(1, sizeof *journal);
    pthread_mutexattr_t attributes;
    pthread_mutexattr_init(&attributes);
    pthread_mutexattr_settype(&attributes, PTHREAD_MUTEX_ADAPTIVE_NP);
    pthread_mutex_init(&journal->mutex, &attributes);
    pthread_mutexattr_destroy(&attributes);
    pthread_mutex_init(&journal->wake_mutex, NULL);
    journal->last_db = JOURNAL_NO_DB;
    journal->id_change = INT64_MAX;
    journal->backlog_size = backlog_size < JOURNAL_BACKLOG_MIN ? JOURNAL_BACKLOG_MIN : backlog_size;
    journal_restart(journal, NULL, 0);
    journal_history_renew(journal);
    return journal;
}

void journal_destroy(struct journal *journal)
{
    if (journal == NULL)
        return;
    journal->backlog = false;
    blocks_free_list(journal, blocks_update_active(journal));
    pthread_mutex_destroy(&journal->mutex);
    pthread_mutex_destroy(&journal->wake_mutex);
    free(journal);
}

static bool journal_put_select(struct journal *journal, int db)
{
    char digits[NUMBER_TEXT_MAX], text[96];
    size_t count = number_format(digits, db);
    int len = snprintf(
        text, sizeof text, "*2\r\n$6\r\nSELECT\r\n$%zu\r\n%.*s\r\n", count, (int)count, digits);
    journal->last_db = db;
    return blocks_put(journal, (struct bytes){ text, (size_t)len });
}

/* Disarms up to WAKE_BATCH readers that are at least `lag` bytes behind, and returns them in
 * `due`. */
static size_t journal_take_due_readers(
    struct journal *journal, int64_t lag, struct journal_reader **due)
{
    size_t count = 0;
    bool armed = false, later = false;
    pthread_mutex_lock(&journal->mutex);
    for (struct journal_reader *reader = journal->readers; reader != NULL; reader = reader->next) {
        if (!reader->armed)
            continue;
        if (count < WAKE_BATCH && journal_reader_lag(reader) >= lag) {
            reader->armed = false;
            due[count++] = reader;
        } else {
            armed = true;
            later |= journal_reader_lag(reader) > 0;
        }
    }
    journal->armed = armed;
    atomic_store_explicit(&journal->state.wake, later, memory_order_relaxed);
    pthread_mutex_unlock(&journal->mutex);
    return count;
}

/* Wakes the readers that wait and are at least `lag` bytes behind. */
static void journal_wake_lagging(struct journal *journal, int64_t lag)
{
    struct journal_reader *due[WAKE_BATCH];
    size_t count;
    pthread_mutex_lock(&journal->wake_mutex);
    do {
        count = journal_take_due_readers(journal, lag, due);
        for (size_t i = 0; i < count; i++)
            due[i]->notify(due[i]->context);
    } while (count == WAKE_BATCH);
    pthread_mutex_unlock(&journal->wake_mutex);
}

/* Copies the bytes to new blocks, a list linked by `previous` that begins with the first bytes.
 * There are several, because the last block stays in memory until more has been written than the
 * backlog keeps. */
static struct block *journal_fill_blocks(struct journal *journal, struct bytes data)
{
    struct block *list = NULL;
    while (data.len > 0) {
        struct block *block = blocks_new(journal, data.len < LARGE_PART ? data.len : LARGE_PART);
        data.len -= block->capacity;
        memcpy(block->data, data.data + data.len, block->capacity);
        block->used = block->capacity;
        block->previous = list;
        list = block;
    }
    return list;
}

static void journal_link_blocks(struct journal *journal, struct block *list)
{
    while (list != NULL) {
        struct block *block = list;
        list = block->previous;
        blocks_link(journal, block);
    }
}

/* Makes the substitute the last one; the bytes that it replaces end at the offset. */
static void journal_add_substitute(
    struct journal *journal, struct journal_substitute *substitute, int64_t offset)
{
    int64_t replaced = substitute->end - substitute->start;
    substitute->start = offset - replaced;
    substitute->end = offset;
    if (journal->substitutes)
        journal->last_substitute->next = substitute;
    else
        journal->substitutes = substitute;
    journal->last_substitute = substitute;
    atomic_store_explicit(&journal->substitutes_end, offset, memory_order_relaxed);
}

/* Appends `data`; or, if it is not NULL, the list `large` of blocks that already hold the bytes.
 * multi: MULTI goes first. substitute: NULL if there is none; it becomes NULL if the journal keeps
 * it. */
static int64_t journal_append_bytes(struct journal *journal, int db, bool multi, struct bytes data,
    struct block *large, struct journal_substitute **substitute)
{
    struct block *unneeded = NULL;
    bool is_large = large != NULL;
    pthread_mutex_lock(&journal->mutex);
    int64_t offset = atomic_load_explicit(&journal->state.offset, memory_order_relaxed);
    if (!atomic_load_explicit(&journal->state.active, memory_order_relaxed)) {
        pthread_mutex_unlock(&journal->mutex);
        blocks_free_list(journal, large);
        return offset;
    }
    bool begun = multi && blocks_put(journal, BYTES("*1\r\n$5\r\nMULTI\r\n"));
    if (db != journal->last_db && db != JOURNAL_NO_DB)
        begun |= journal_put_select(journal, db);
    if (is_large) {
        journal_link_blocks(journal, large);
        begun = true;
    } else {
        begun |= blocks_put(journal, data);
    }
    struct block *last = journal->chain->last;
    offset = last->start + (int64_t)last->used;
    if (__builtin_expect(substitute && journal->keeps_substitutes, 0)) {
        journal_add_substitute(journal, *substitute, offset);
        *substitute = NULL;
    }
    atomic_store_explicit(&journal->state.offset, offset, memory_order_release);
    if (journal->armed)
        atomic_store_explicit(&journal->state.wake, true, memory_order_relaxed);
    if (begun)
        unneeded = blocks_trim(journal);
    pthread_mutex_unlock(&journal->mutex);
    if (__builtin_expect(begun, 0)) {
        blocks_free_list(journal, unneeded);
        if (is_large)
            blocks_trim_all(journal);
        if (atomic_load_explicit(&journal->state.wake, memory_order_relaxed))
            journal_wake_lagging(journal, FAR_BEHIND);
    }
    return offset;
}

int64_t journal_append_raw(struct journal *journal, int db, struct bytes request)
{
    if (!journal_is_active(journal) || request.len == 0)
        return journal_offset(journal);
    if (__builtin_expect(request.len < LARGE, 1))
        return journal_append_bytes(journal, db, false, request, NULL, NULL);
    return journal_append_bytes(
        journal, db, false, (struct bytes){}, journal_fill_blocks(journal, request), NULL);
}

int64_t journal_append_transaction(
    struct journal *journal, int db, struct bytes rest, const struct bytes *file)
{
    if (!journal_is_active(journal))
        return journal_offset(journal);
    struct journal_substitute *substitute = NULL;
    if (file) {
        substitute = memory_alloc(sizeof(*substitute) + file->len);
        *substitute = (struct journal_substitute){ .end = (int64_t)rest.len, .len = file->len };
        memcpy(substitute->text, file->data, file->len);
    }
    struct block *large = rest.len < LARGE ? NULL : journal_fill_blocks(journal, rest);
    int64_t offset =
        journal_append_bytes(journal, db, true, rest, large, file ? &substitute : NULL);
    free(substitute);
    return offset;
}

int64_t journal_append_stream(struct journal *journal, struct bytes stream)
{
    return journal_append_raw(journal, JOURNAL_NO_DB, stream);
}

/* Writes "*5\r\n" or "$5\r\n"; returns its end. */
static char *journal_write_count(char *out, char kind, size_t count)
{
    *out++ = kind;
    if (count < 10)
        *out++ = (char)('0' + count);
    else
        out += number_format_unsigned(out, count);
    *out++ = '\r';
    *out++ = '\n';
    return out;
}

/* Encodes to `out`, which has encoded_bound() bytes; returns the length. */
static size_t journal_encode(char *out, const struct bytes *argv, size_t argc)
{
    char *end = journal_write_count(out, '*', argc);
    for (size_t i = 0; i < argc; i++) {
        end = journal_write_count(end, '$', argv[i].len);
        memcpy(end, argv[i].data, argv[i].len);
        end += argv[i].len;
        *end++ = '\r';
        *end++ = '\n';
    }
    return (size_t)(end - out);
}

static size_t journal_encoded_bound(const struct bytes *argv, size_t argc)
{
    const size_t count_bound = 3 + NUMBER_TEXT_MAX;
    size_t bound = count_bound;
    for (size_t i = 0; i < argc; i++)
        bound += count_bound + argv[i].len + 2;
    return bound;
}

int64_t journal_append(struct journal *journal, int db, const struct bytes *argv, size_t argc)
{
    if (!journal_is_active(journal) || argc == 0)
        return journal_offset(journal);
    size_t bound = journal_encoded_bound(argv, argc);
    if (__builtin_expect(bound <= ENCODE_ON_STACK, 1)) {
        char text[ENCODE_ON_STACK];
        return journal_append_bytes(journal, db, false,
            (struct bytes){ text, journal_encode(text, argv, argc) }, NULL, NULL);
    }
    char *text = memory_alloc(bound);
    int64_t offset =
        journal_append_raw(journal, db, (struct bytes){ text, journal_encode(text, argv, argc) });
    free(text);
    return offset;
}

static size_t journal_count_digits(size_t value)
{
    size_t count = 1;
    while (value >= 10) {
        value /= 10;
        count++;
    }
    return count;
}

static bool journal_is_line_end(const char *at)
{
    return at[0] == '\r' && at[1] == '\n';
}

/* Whether the request has the bytes that journal_encode() would write. Its numbers are known to be
 * in the strict form, so only the line ends can differ. */
static bool journal_is_as_encoded(struct bytes request, const struct bytes *argv, size_t argc)
{
    const char *at = request.data + 1 + journal_count_digits(argc);
    for (size_t i = 0; i < argc; i++) {
        const char *length_end = at + 2 + 1 + journal_count_digits(argv[i].len);
        if (argv[i].data != length_end + 2 || !journal_is_line_end(at) ||
            !journal_is_line_end(length_end))
            return false;
        at = argv[i].data + argv[i].len;
    }
    return at + 2 == request.data + request.len && journal_is_line_end(at);
}

int64_t journal_append_request(
    struct journal *journal, int db, struct bytes request, const struct bytes *argv, size_t argc)
{
    if (!journal_is_active(journal) || argc == 0)
        return journal_offset(journal);
    return journal_is_as_encoded(request, argv, argc) ? journal_append_raw(journal, db, request)
                                                      : journal_append(journal, db, argv, argc);
}

void journal_forget_db(struct journal *journal)
{
    pthread_mutex_lock(&journal->mutex);
    journal->last_db = JOURNAL_NO_DB;
    pthread_mutex_unlock(&journal->mutex);
}

void journal_wake_readers(struct journal *journal)
{
    journal_wake_lagging(journal, 1);
}

size_t journal_memory(const struct journal *journal)
{
    return atomic_load_explicit(&journal->memory, memory_order_acquire);
}
