/* The payload of DUMP, RESTORE and MIGRATE:
 *
 *   type byte | value, as in an RDB file | version, 2 bytes | CRC-64 of all before, 8 bytes
 *
 * Version and checksum are little endian. */
#ifndef SERVER_SNAPSHOT_RDB_PAYLOAD_H
#define SERVER_SNAPSHOT_RDB_PAYLOAD_H

#include "common/rdb_read.h"
#include "server/snapshot/rdb_write.h"

/* What RESTORE replies after "-ERR ": redis-server 7.0.15's texts. */
#define RDB_PAYLOAD_BAD_TAIL "DUMP payload version or checksum are wrong"
#define RDB_PAYLOAD_BAD_VALUE "Bad data format"

/* Begins a payload. Then the value is written to the writer, and rdb_payload_end follows. */
void rdb_payload_begin(struct rdb_writer *writer, uint8_t type, bool compress);
/* Returns the whole payload, valid until the caller calls rdb_writer_free. */
struct bytes rdb_payload_end(struct rdb_writer *writer);

/* Whether the length, the version (one that slotd reads) and the checksum are right. */
bool rdb_payload_verify(struct bytes payload);
/* The same for a payload from a primary, whose checksum may be 0: Redis 8.4 computes none for the
 * keys of a slot that it migrates. */
bool rdb_payload_verify_replicated(struct bytes payload);
/* Opens a payload that was verified: returns the type byte, and a reader that covers the value. The
 * caller frees the reader. If reading then fails, the reply is RDB_PAYLOAD_BAD_VALUE. Bytes that
 * are left after the value are ignored, as redis-server does. */
bool rdb_payload_open(struct bytes payload, uint8_t *type, struct rdb_reader *reader);

#endif
