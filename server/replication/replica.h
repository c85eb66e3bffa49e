/* One replica that this node serves, from its first REPLCONF to the end of its connection. It
 * belongs to the worker that has the connection: unless a comment says otherwise, that worker calls
 * these functions. */
#ifndef SERVER_REPLICATION_REPLICA_H
#define SERVER_REPLICATION_REPLICA_H

#include "server/journal/gate.h"
#include "server/journal/journal_reader.h"
#include "server/request/session.h"
#include "server/snapshot/snapshot_queue.h"

enum { REPLICA_IP_MAX = 256 };

enum replica_state {
    REPLICA_INTRODUCED, /* has sent REPLCONF, but not PSYNC or SYNC: counts as a client */
    REPLICA_WAITING,    /* waits for the first bytes of its snapshot */
    REPLICA_SENDING,    /* the snapshot is being sent */
    REPLICA_BUFFERING,  /* gets the journal while another connection carries its snapshot */
    REPLICA_LOADING,    /* has the whole snapshot; gets the journal when it sends REPLCONF ACK */
    REPLICA_ONLINE,     /* gets the journal */
};

/* REPLCONF capa */
enum replica_capability { REPLICA_EOF = 1, REPLICA_PSYNC2 = 2, REPLICA_DUAL_CHANNEL = 4 };

struct replica {
    struct replica *next, **previous; /* in the list of replicas.c, under its lock */

    /* Never change. */
    struct executor *executor;
    uint64_t session_id;

    /* The worker writes these under replicas_lock(), and reads them without it. Other threads read
     * them under that lock. */
    enum replica_state state;
    char ip[REPLICA_IP_MAX];
    int port;
    bool rdb_only;            /* wants the snapshot and nothing else */
    bool is_snapshot_channel; /* of a dual-channel sync: it has a stream_hold.h, not a reader */
    int64_t ack_ms;           /* monotonic: its last sign of life */
    struct gate_follower
        *follower;                 /* the offset that it has acknowledged; from REPLICA_ONLINE on */
    struct gate_follower *fsynced; /* the offset that is on its disk, if it says so */

    /* Set by any worker, under replicas_lock(). */
    int64_t start_ms; /* monotonic: when its snapshot is to be requested */
    struct snapshot_queue
        *_Atomic queue;      /* NULL: no snapshot was requested, or all of it is sent */
    _Atomic bool is_stopped; /* see replicas_stop_sending */

    /* The worker writes these, and any thread may read them. */
    _Atomic bool has_other_writes; /* it may have writes that this node lacks */
    _Atomic bool shares_history;   /* its PSYNC has named a replication ID of this node */
    _Atomic bool awaits_snapshot;  /* was told to request its snapshot on another connection */

    /* Only for the worker. */
    unsigned capabilities;    /* of enum replica_capability */
    bool no_keys;             /* wants a snapshot without keys, then the journal */
    bool no_functions;        /* the same for functions; only with no_keys */
    uint64_t snapshot_client; /* the client ID of that connection; 0: there is none */
    bool old;                 /* sent SYNC: no line before the snapshot, no acknowledgements */
    bool announced;           /* the snapshot has begun: the last four fields may be read */
    struct buffer head;       /* bytes that are sent before anything else */
    size_t head_sent;
    size_t bytes_in;     /* received on its connection, at the last check */
    int64_t progress_ms; /* monotonic: when bytes were sent to it */
    int64_t newline_ms;  /* monotonic: when it was sent an empty line, as a keepalive */

    /* Guarded by the mutex of replica_output_turn.c. */
    struct replica *next_current;
    bool current; /* any worker may use the reader and send; otherwise only the replica's worker */
    struct transport *transport; /* of its connection */

    /* Written by the snapshotter's thread at the moment of the snapshot, then read by the
     * worker. */
    struct journal_reader *reader;
    char id[JOURNAL_ID_LEN + 1]; /* replication ID and offset of the snapshot */
    int64_t offset;
    int database; /* that is selected in the stream at that offset */
};

/* The replica of the session; creates it if there is none. */
struct replica *replica_of(struct session *session);
/* Removes the replica from the list and frees it with all that it owns. */
void replica_free(struct replica *replica);
void replica_set_state(struct replica *replica, enum replica_state state);
/* It has sent REPLCONF ACK. fsynced: the offset that is on its disk, or -1 if it did not say. */
void replica_acknowledge(struct replica *replica, int64_t offset, int64_t fsynced);

/* These two may be called by any thread as long as the replica exists. They ask its worker to send
 * what there is, or to close the connection. */
void replica_wake(const struct replica *replica);
void replica_request_close(const struct replica *replica);

#endif
