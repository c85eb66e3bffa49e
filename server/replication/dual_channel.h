/* The replica's part of a dual-channel sync (README.md). For the thread of primary_link.c, unless a
 * comment says otherwise. */
#ifndef SERVER_REPLICATION_DUAL_CHANNEL_H
#define SERVER_REPLICATION_DUAL_CHANNEL_H

#include "server/replication/handshake.h"
#include <pthread.h>

struct dual_channel {
    struct primary_socket snapshot; /* the second connection */
    struct primary_socket *stream;  /* the first; not owned, and used by the thread alone */
    pthread_t thread;
    int stop; /* an eventfd that ends the thread */
};

/* After HANDSHAKE_DUAL_CHANNEL on `stream`: requests the snapshot on a second connection, and the
 * stream from its `position` on the first. True: the snapshot follows on channel->snapshot, and
 * until dual_channel_end a thread appends the stream to stream->input. */
bool dual_channel_begin(struct dual_channel *channel, struct primary_socket *stream,
    const struct primary_target *target, struct stream_position *position, struct error *error);
/* Ends the thread, and closes the second connection. */
void dual_channel_end(struct dual_channel *channel);

/* Bytes of the stream that wait for the snapshot now, and the maximum during the last sync. Any
 * thread. */
size_t dual_channel_buffered(void);
size_t dual_channel_buffered_peak(void);

/* For tests, in any thread. While it is set, the second function stops the process with SIGSTOP. */
void dual_channel_set_debug_stop(bool on);
void dual_channel_debug_stop(void);

#endif
