/* Checksums of the values and expiration times that keys have in the cluster. They are kept in a
 * buffer, 8 bytes for each position in the order in which a restore reads its keys. */
#ifndef CONSOLE_CLI_RESTORE_FINGERPRINTS_H
#define CONSOLE_CLI_RESTORE_FINGERPRINTS_H

#include "console/cli/cli_keys.h"

enum {
    FINGERPRINT_NO_KEY,
    FINGERPRINT_UNKNOWN, /* the key can't be read, or reading it could harm its node */
};

struct fingerprint_reader;

/* Fills `out`, which must be empty. If a node doesn't answer, or after Ctrl-C, the reader sets
 * keys->failure. Both must outlive it. */
struct fingerprint_reader *restore_fingerprints_begin(struct cli_keys *keys, struct buffer *out);
/* Positions must ascend. May run the event loop. */
void restore_fingerprints_add(
    struct fingerprint_reader *reader, int64_t position, unsigned database, struct bytes name);
/* Waits for all replies, and frees the reader. */
void restore_fingerprints_end(struct fingerprint_reader *reader);

/* For a complete DUMP payload. expiry: milliseconds since 1970, or RDB_NO_EXPIRY. */
uint64_t restore_fingerprints_compute(struct bytes payload, int64_t expiry);
/* FINGERPRINT_NO_KEY for a position that wasn't added. */
uint64_t restore_fingerprints_get(const struct buffer *fingerprints, int64_t position);

#endif
