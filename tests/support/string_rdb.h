/* RDB files whose values are all strings, for the tests of the RDB writer and reader. */
#ifndef TESTS_SUPPORT_STRING_RDB_H
#define TESTS_SUPPORT_STRING_RDB_H

#include "common/rdb_read.h"
#include "server/snapshot/rdb_write.h"

/* A sink that appends everything to the buffer. */
struct rdb_sink string_rdb_sink(struct buffer *out);

/* Returns a file with one key in database 0. The writer gives its bytes to the sink in pieces of
 * flush_at bytes (0: the default). The caller frees the buffer. */
struct buffer string_rdb_write(struct bytes value, bool compress, bool checksum, size_t flush_at);

/* What was read of a file, as far as the reader got. */
struct string_rdb_summary {
    size_t keys, aux_fields, databases;
    uint64_t offset;  /* after the last record */
    bool as_expected; /* all values were the expected one */
};

/* Reads a file to its end. Returns false where the reader finds an error, or a value that is not a
 * string. */
bool string_rdb_read(struct rdb_reader *reader, struct bytes expected_value,
    struct string_rdb_summary *summary, struct error *error);
/* The same with a file in memory, whose checksum is verified. */
bool string_rdb_read_memory(struct bytes file, struct bytes expected_value,
    struct string_rdb_summary *summary, struct error *error);
/* The same with a source that returns at most `chunk` bytes at a time. `size` is what the reader is
 * told about the length of the file; it may be RDB_SIZE_UNKNOWN. */
bool string_rdb_read_chunks(struct bytes file, size_t chunk, uint64_t size,
    struct bytes expected_value, struct string_rdb_summary *summary, struct error *error);

#endif
