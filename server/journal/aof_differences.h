/* Where an increment differs from the bytes of the journal: it has lines like "#TS:1700000000" if
 * aof-timestamp-enabled is set, lines "#REPL:ID:OFFSET" with its position in the replication
 * stream, and different commands where a script has asked for that (journal_substitutes.h). All
 * functions are called with writer_mutex held. */
#ifndef SERVER_JOURNAL_AOF_DIFFERENCES_H
#define SERVER_JOURNAL_AOF_DIFFERENCES_H

#include <stdint.h>

struct aof;
struct aof_writer;
struct journal_substitute;

#define AOF_END_LINE "#REPL:END\r\n"

enum { AOF_DIFFERENCES_MAX = 64 };

/* What the file has at a journal offset, before the next bytes that it shares with the journal. */
struct aof_difference {
    int64_t offset;
    int64_t more; /* extra bytes in the file compared with the journal; may be negative */
    bool is_position;
    char annotation[JOURNAL_ID_LEN + 32]; /* the line; empty: it is a substitute of the journal */
};

/* Writes a timestamp if one is due and the reader is between two commands. False: writing failed
 * with errno, and the file is as before. */
bool aof_differences_write_timestamp(struct aof *aof);
/* The offset at which the next position has to be written; INT64_MAX: none. Call it after
 * journal_reader_peek, and write no bytes beyond it before the position. */
int64_t aof_differences_next_position(struct aof *aof);
/* Writes the position if it is due at the reader. False: as above. */
bool aof_differences_write_position(struct aof *aof);
/* After the last command. Another server that continues the file writes no positions, so its
 * commands would count as a part of the stream. A failure is ignored. */
void aof_differences_write_end(struct aof *aof);
/* Writes the substitute, which begins at the reader, and moves the reader past the bytes that it
 * replaces. False: as above, and the reader stays. */
bool aof_differences_write_substitute(struct aof *aof, const struct journal_substitute *substitute);
/* Writes everything between the keeper and the reader again, with the same bytes in the same
 * places, so that the file is complete at every moment. False: writing failed. */
bool aof_differences_write_again(struct aof *aof);
/* The reader goes back to the offset: forgets the differences from there on, which will be written
 * again. True: there were some, so the file does not end where it should now. */
bool aof_differences_take_back(struct aof_writer *writer, int64_t offset);
/* Forgets the differences before the offset: the writer will not go back that far any more. */
void aof_differences_settle(struct aof *aof, int64_t offset);
/* Forgets all: the writer begins another file. */
void aof_differences_forget(struct aof *aof);

#endif
