/* Receives the primary's stream after a synchronization, has it applied, and acknowledges it. For
 * the thread of primary_link.c. */
#ifndef SERVER_REPLICATION_PRIMARY_STREAM_H
#define SERVER_REPLICATION_PRIMARY_STREAM_H

#include "server/replication/applier.h"
#include "server/replication/primary_socket.h"

/* Times are monotonic. */
struct primary_stream {
    struct primary_socket *socket; /* not owned */
    struct applier applier;
    struct buffer out;     /* acknowledgements that wait to be sent */
    int64_t began_ms;      /* on this connection */
    int64_t received_ms;   /* the last byte from the primary; 0: none yet */
    int64_t ack_ms;        /* the last acknowledgement to it */
    int64_t fsync_wanted;  /* offset that the primary waits for and that is not on disk yet; or 0 */
    bool is_first_awaited; /* no byte of the stream has come since the full sync */
    int64_t promoted_offset; /* later writes were accepted by the primary itself */
    uint64_t epoch;       /* the primary's config epoch, as known before this connection's PSYNC */
    uint64_t write_epoch; /* see struct cluster_replication; copied to primary_link_status.h */
};

/* Applies the stream until it ends, beginning with the bytes already in the socket's input. The
 * error says why it ended. APPLY_OK: the connection is lost, or the primary is silent. */
enum applier_result primary_stream_follow(struct primary_stream *stream, struct error *error);

#endif
