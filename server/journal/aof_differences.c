/* "#TS:1700000000" says that the commands after it were written from that second on. It is in the
 * file but not in the journal; at a substitute, each has bytes that the other lacks. Such a
 * difference moves everything after it: the writer's shift decreases by the number of extra bytes
 * in the file. When the writer writes bytes again, it needs the differences among them; therefore
 * those after the keeper's offset are remembered.
 *
 * "#REPL:ID:OFFSET" says that the commands after it are the replication stream with that ID from
 * that offset on. After a restart, this shows whether another node has all writes of the file
 * (replication/lost_data.c). Redis and Valkey skip the line. It is written before the first command
 * of an increment or a process, wherever the ID changes, and after each substitute, but only once
 * the node has used replication. It names the current ID even if the writer is behind: a stream
 * includes all earlier writes. */
#include "server/journal/aof_state.h"
#include "server/journal/journal_substitutes.h"
#include <errno.h>
#include <stdio.h>
#include <sys/param.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

void aof_differences_forget(struct aof *aof)
{
    struct aof_writer *writer = &aof->writer;
    journal_take_id_change(aof->journal);
    writer->next_position = journal_reader_offset(writer->reader);
    writer->difference_count = 0;
    writer->last_timestamp = 0;
}

void aof_differences_settle(struct aof *aof, int64_t offset)
{
    struct aof_writer *writer = &aof->writer;
    size_t settled = 0;
    while (settled < writer->difference_count && writer->differences[settled].offset < offset)
        settled++;
    writer->difference_count -= settled;
    memmove(writer->differences, writer->differences + settled,
        writer->difference_count * sizeof(writer->differences[0]));
    journal_drop_substitutes(aof->journal, offset);
}

bool aof_differences_take_back(struct aof_writer *writer, int64_t offset)
{
    bool any = false;
    while (writer->difference_count > 0 &&
           writer->differences[writer->difference_count - 1].offset >= offset) {
        const struct aof_difference *last = &writer->differences[--writer->difference_count];
        writer->shift += last->more;
        if (last->is_position)
            writer->next_position = last->offset;
        any = true;
    }
    if (any)
        writer->last_timestamp = 0;
    return any;
}

/* Moves the keeper past the older half of the differences. Having this many timestamps means that
 * there was no fsync for as many seconds. */
static void aof_differences_drop_oldest(struct aof *aof)
{
    struct aof_writer *writer = &aof->writer;
    int64_t kept = journal_reader_offset(writer->keeper);
    int64_t until = writer->differences[AOF_DIFFERENCES_MAX / 2].offset;
    if (until > kept)
        journal_reader_advance(writer->keeper, (size_t)(until - kept));
    aof_differences_settle(aof, until);
}

/* Returns how many bytes were written; if not all, errno is set. */
static size_t aof_differences_write_at(int fd, struct bytes text, int64_t place)
{
    size_t done = 0;
    while (done < text.len) {
        ssize_t written = pwrite(fd, text.data + done, text.len - done, place + (int64_t)done);
        if (written == 0)
            errno = ENOSPC;
        if (written > 0)
            done += (size_t)written;
        else if (errno != EINTR)
            break;
    }
    return done;
}

/* Moves the reader up to the offset `end`. Unless `place` is NULL, writes the bytes there. */
static bool aof_differences_copy(int fd, struct journal_reader *reader, int64_t end, int64_t *place)
{
    struct iovec view;
    for (int64_t left; (left = end - journal_reader_offset(reader)) > 0;) {
        if (journal_reader_peek(reader, &view, 1) == 0)
            return false;
        struct bytes text = { view.iov_base, MIN(view.iov_len, (size_t)left) };
        if (place != NULL && aof_differences_write_at(fd, text, *place) < text.len)
            return false;
        if (place != NULL)
            *place += (int64_t)text.len;
        journal_reader_advance(reader, text.len);
    }
    return true;
}

static bool aof_differences_repeat(struct aof *aof, const struct aof_difference *difference,
    struct journal_reader *reader, int64_t *place)
{
    int fd = aof->writer.fd;
    struct bytes text = bytes_of(difference->annotation);
    if (!aof_differences_copy(fd, reader, difference->offset, place))
        return false;
    if (text.len == 0) {
        const struct journal_substitute *substitute =
            journal_next_substitute(aof->journal, difference->offset);
        if (substitute == NULL || !aof_differences_copy(fd, reader, substitute->end, NULL))
            return false;
        text = (struct bytes){ substitute->text, substitute->len };
    }
    bool ok = aof_differences_write_at(fd, text, *place) == text.len;
    *place += (int64_t)text.len;
    return ok;
}

bool aof_differences_write_again(struct aof *aof)
{
    struct aof_writer *writer = &aof->writer;
    int64_t kept = journal_reader_offset(writer->keeper), place = kept - writer->shift;
    struct journal_reader *reader = journal_reader_open(aof->journal, kept, NULL, NULL);
    bool ok = reader != NULL;
    for (size_t i = 0; i < writer->difference_count; i++)
        place -= writer->differences[i].more;
    for (size_t i = 0; ok && i < writer->difference_count; i++)
        ok = aof_differences_repeat(aof, &writer->differences[i], reader, &place);
    ok = ok &&
         aof_differences_copy(writer->fd, reader, journal_reader_offset(writer->reader), &place);
    journal_reader_close(reader);
    return ok;
}

/* Writes text in place of `replaced` bytes of the journal. False: it failed with errno. */
static bool aof_differences_write(struct aof *aof, struct bytes text, int64_t replaced)
{
    struct aof_writer *writer = &aof->writer;
    if (writer->difference_count == AOF_DIFFERENCES_MAX)
        aof_differences_drop_oldest(aof);
    int64_t offset = journal_reader_offset(writer->reader), place = offset - writer->shift;
    size_t done = aof_differences_write_at(writer->fd, text, place);
    if (done < text.len) {
        int failure = errno;
        if (done > 0 && ftruncate(writer->fd, place) != 0)
            aof_rewrite_note_loss(aof);
        errno = failure;
        return false;
    }
    int64_t more = (int64_t)text.len - replaced;
    struct aof_difference *difference = &writer->differences[writer->difference_count++];
    *difference = (struct aof_difference){ .offset = offset, .more = more };
    if (replaced == 0)
        snprintf(difference->annotation, sizeof difference->annotation, "%.*s", (int)text.len,
            text.data);
    writer->shift -= more;
    return true;
}

bool aof_differences_write_timestamp(struct aof *aof)
{
    struct aof_writer *writer = &aof->writer;
    int64_t now = (int64_t)time(NULL);
    if (!atomic_load(&aof->timestamps) ||
        journal_reader_offset(writer->reader) != writer->boundary || now <= writer->last_timestamp)
        return true;
    char line[32];
    int len = snprintf(line, sizeof(line), "#TS:%lld\r\n", (long long)now);
    if (!aof_differences_write(aof, (struct bytes){ line, (size_t)len }, 0))
        return false;
    writer->last_timestamp = now;
    return true;
}

int64_t aof_differences_next_position(struct aof *aof)
{
    int64_t change = journal_take_id_change(aof->journal);
    if (change < aof->writer.next_position)
        aof->writer.next_position = change;
    return aof->writer.next_position;
}

bool aof_differences_write_position(struct aof *aof)
{
    struct aof_writer *writer = &aof->writer;
    int64_t offset = journal_reader_offset(writer->reader);
    if (offset != aof_differences_next_position(aof))
        return true;
    if (atomic_load(&aof->has_positions) || journal_backlog(aof->journal).active) {
        char line[JOURNAL_ID_LEN + 32];
        int len = snprintf(line, sizeof(line), "#REPL:%s:%lld\r\n",
            journal_history(aof->journal).id, (long long)offset);
        if (!aof_differences_write(aof, (struct bytes){ line, (size_t)len }, 0))
            return false;
        writer->differences[writer->difference_count - 1].is_position = true;
        atomic_store(&aof->has_positions, true);
        atomic_store(&aof->file_size, offset - writer->shift);
    }
    writer->next_position = INT64_MAX;
    return true;
}

void aof_differences_write_end(struct aof *aof)
{
    struct stat status;
    if (!atomic_load(&aof->has_positions) || fstat(aof->writer.fd, &status) != 0)
        return;
    aof_differences_write(aof, BYTES(AOF_END_LINE), 0);
    /* Otherwise a power loss can leave zero bytes in place of the line, which prevent a start. */
    fdatasync(aof->writer.fd);
    /* The time of the last write says how recent the data is (persistence/data_set.h). */
    futimens(aof->writer.fd, (struct timespec[]){ status.st_atim, status.st_mtim });
}

bool aof_differences_write_substitute(struct aof *aof, const struct journal_substitute *substitute)
{
    int64_t replaced = substitute->end - substitute->start;
    struct bytes text = { substitute->text, substitute->len };
    if (!aof_differences_write(aof, text, replaced))
        return false;
    aof_writer_advance(aof, (size_t)replaced);
    aof->writer.next_position = substitute->end;
    aof_differences_write_position(aof); /* or else before the next command */
    return true;
}
