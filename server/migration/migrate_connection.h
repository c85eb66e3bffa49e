/* The connections on which MIGRATE and slot migrations send keys to other nodes. They block, with a
 * time limit for each step. After use a connection is kept for some seconds, for the next MIGRATE
 * to the same address. Only one thread at a time may use a connection. */
#ifndef SERVER_MIGRATION_MIGRATE_CONNECTION_H
#define SERVER_MIGRATION_MIGRATE_CONNECTION_H

#include "common/buffer.h"
#include "server/transport/transport.h"

enum { MIGRATE_LINE_MAX = 1024 }; /* bytes of a reply */

struct migrate_connection {
    struct migrate_connection *next; /* in the list of kept connections */
    char *host, *port;               /* owned */
    struct transport transport;      /* with TLS if tls-cluster was set when it was opened */
    int64_t database;                /* selected at the other node; -1: none yet, so it uses 0 */
    bool awaits_replica;             /* the other node has one that is expected to confirm keys */
    int64_t missed_offset;           /* which its replicas didn't acknowledge in time; 0: none */
    int64_t tools;                   /* its replicas that can't take over, as last reported */
    int64_t idle_since;              /* monotonic ms */
    struct buffer input;             /* received */
    size_t read; /* bytes of it that migrate_connection_read_line has returned */
    /* If not NULL, asked before each write and while sent bytes are unacknowledged. */
    bool (*is_cancelled)(const void *arg);
    const void *cancel_arg;
};

enum migrate_connection_status {
    MIGRATE_CONNECTION_OK,
    MIGRATE_CONNECTION_TIMEOUT, /* no progress for timeout_ms, or is_cancelled */
    MIGRATE_CONNECTION_BROKEN,  /* refused, closed, or an invalid reply */
};

/* Returns a kept connection to the address, or opens a new one. NULL: *status has the reason. A
 * host name that cannot be resolved and a TLS handshake that fails count as
 * MIGRATE_CONNECTION_TIMEOUT, too: the node was not reached. */
struct migrate_connection *migrate_connection_open(
    const char *host, const char *port, int timeout_ms, enum migrate_connection_status *status);
/* The same, but never a kept one. */
struct migrate_connection *migrate_connection_open_new(
    const char *host, const char *port, int timeout_ms, enum migrate_connection_status *status);
/* Keeps the connection for the next MIGRATE. All replies must have been read. */
void migrate_connection_keep(struct migrate_connection *connection);
void migrate_connection_close(struct migrate_connection *connection);
/* The same, but discards the bytes that are not acknowledged yet. Otherwise the kernel would deliver
 * them when a partition has healed. */
void migrate_connection_abort(struct migrate_connection *connection);
int migrate_connection_count(void); /* kept connections; any thread */

/* Writes all of the bytes. Meanwhile it also receives replies, so that the other node does not
 * block. */
enum migrate_connection_status migrate_connection_write(
    struct migrate_connection *connection, struct bytes data, int timeout_ms);
/* Reads the next line, without its line ending and with a terminating zero. line has
 * MIGRATE_LINE_MAX bytes. */
enum migrate_connection_status migrate_connection_read_line(
    struct migrate_connection *connection, char *line, int timeout_ms);
/* Waits for bytes, and appends them to `input`, for a caller that parses it from `read` on. */
enum migrate_connection_status migrate_connection_read_more(
    struct migrate_connection *connection, int timeout_ms);

#endif
