/* The primary's part of a dual-channel sync (README.md). From the moment of the snapshot until the
 * replica requests the stream on its other connection, a hold keeps the journal in memory. A hold
 * is named by the client ID of the snapshot's connection, and may outlast that connection. Any
 * thread; the locks of the journal are taken. */
#ifndef SERVER_REPLICATION_STREAM_HOLD_H
#define SERVER_REPLICATION_STREAM_HOLD_H

#include "server/journal/journal_reader.h"

/* Takes ownership of the reader, which is at the offset of the snapshot. */
void stream_hold_add(uint64_t id, struct journal_reader *reader);
bool stream_hold_exists(uint64_t id);
size_t stream_hold_count(void);

/* These two do nothing if there is no such hold. The first says that the whole snapshot is sent:
 * the hold ends after repl-timeout at the latest. */
void stream_hold_start_timeout(uint64_t id);
void stream_hold_release(uint64_t id);

/* Releases the holds whose time is over, and at most one that exceeds the limit. Returns the ID of
 * that one, or 0. now: monotonic ms. */
uint64_t stream_hold_expire(const struct journal_limit *limit, int64_t now);

#endif
