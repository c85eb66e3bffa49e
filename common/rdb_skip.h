/* Skips values in an RDB file, and hands them out as payloads of RESTORE: the bytes of a value are
 * the same in both. */
#ifndef COMMON_RDB_SKIP_H
#define COMMON_RDB_SKIP_H

#include "common/rdb_read.h"

/* Skips the value of the key that was read last. False: it is damaged, or of an unknown type, so
 * that nothing after it can be read either. */
bool rdb_skip_value(struct rdb_reader *reader, const struct rdb_key *key, struct error *error);

/* Whether values of this type can be skipped. If not, the caller can only skip to the end of the
 * file, whose size the reader must know: the next record is then the end record, which verifies the
 * checksum of the whole file. */
bool rdb_knows_type(const struct rdb_reader *reader, uint8_t type);
bool rdb_skip_to_end(struct rdb_reader *reader, struct error *error);

/* The same as rdb_skip_value, and writes the payload of RESTORE to `payload`. Its version is the
 * lowest that has the type, so that old servers accept it, too. *len is the length of the payload;
 * if it is more than `most`, `payload` is useless. */
bool rdb_skip_to_payload(struct rdb_reader *reader, const struct rdb_key *key,
    struct buffer *payload, size_t most, uint64_t *len, struct error *error);

/* Roughly how many bytes of a server's memory the values that were skipped so far need. */
uint64_t rdb_skip_memory(const struct rdb_reader *reader);
/* The same for a DUMP payload; at least its length. */
uint64_t rdb_payload_memory(struct bytes payload);

/* Sets the version of a DUMP payload to the lowest that has its type. A payload that is damaged, or
 * of an unknown type, stays as it is. */
void rdb_lower_payload(struct buffer *payload);

#endif
