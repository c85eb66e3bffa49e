/* Replication: this node serves replicas, and may itself be the replica of a primary. This is what
 * the rest of the server needs of it; README.md says which file does what. There is one replication
 * per process. Functions may be called by any thread unless a comment says otherwise. */
#ifndef SERVER_REPLICATION_REPLICATION_H
#define SERVER_REPLICATION_REPLICATION_H

#include "common/error.h"
#include "server/cluster/cluster.h"
#include "server/journal/journal.h"
#include "server/store/store.h"

enum { REPLICATION_HOST_MAX = 256 };

/* After persistence_open() and before any thread runs. Takes the journal's position from the RDB
 * file, and the role from the directive `replicaof`. */
bool replication_open(struct store *store, struct journal *journal, struct error *error);
/* The data is about to be loaded. Returns whether the node starts as a replica, by its
 * configuration or in its cluster. */
bool replication_begin_load(void);
/* The data is loaded, and no client has written yet: replicas may attach from now on. */
void replication_data_loaded(void);
/* Follows the primary that the directive `replicaof` names. */
void replication_start(void);
/* Ends the thread that follows the primary. When the workers have stopped, before their connections
 * are closed. */
void replication_stop(void);

/* For the cluster: makes this node a replica of `node` at host:port, or a primary. Once
 * replication_follow() has returned true, clients can no longer write; a thread does the rest.
 * Following the same primary again changes nothing, unless the node has given up following it. A
 * new primary keeps its data, under a new replication ID. An empty host is not connected to.
 *
 * False: a script that has written is still running; call the function again soon. While a full
 * sync is being loaded into the store, the change is made when that is done; until then clients get
 * -LOADING. */
bool replication_follow(
    const struct node_id *node, const char *host, int port, enum primary_data data);
bool replication_lead(void);
/* For the cluster: the primary is reachable, may have restarted, and has this offset. A connection
 * to it that is waiting for a TCP retransmission, or has outlived that process, is replaced, and
 * a pause between two attempts ends. is_restarted_peer: see struct cluster_view_link. */
void replication_check_connection(uint64_t primary_offset, bool is_restarted_peer);
/* The data of this replica is incomplete: it can't take over or save until it has had a full
 * resynchronization. Its stream must be paused. Not within a turn. */
void replication_note_incomplete(void);

/* The state of the connection to the primary. */
enum replication_state {
    REPLICATION_NONE,       /* this node is a primary, or it has given up: see `failure` */
    REPLICATION_CONNECT,    /* waits before it connects */
    REPLICATION_CONNECTING, /* opens the socket */
    REPLICATION_HANDSHAKE,
    REPLICATION_SYNC, /* receives or loads a full sync */
    REPLICATION_CONNECTED,
};

struct replication_status {
    bool is_replica;
    enum replication_state state;
    char host[REPLICATION_HOST_MAX]; /* of the primary; empty if this node is one */
    int port;
    /* A replica: it has all data of its primary up to `offset`; see data_set_synced_offset() and
     * data_set_provisional(). */
    bool has_data;
    int64_t offset;         /* written or processed; 0 without has_data */
    int64_t last_io_ms;     /* clock_boot_ms() of the last byte from the primary; 0: none */
    int64_t down_since_ms;  /* likewise, of the loss of the connection; 0: it is up, or never was */
    bool ever_connected;    /* since this target was set */
    bool primary_lost_data; /* see lost_data.h */
};
struct replication_status replication_status(void);
/* The same in the form that the cluster's state machine needs. */
struct cluster_replication replication_for_cluster(void);
/* As has_replica of struct cluster_host. */
bool replication_has_replica(const char *ip, int port, bool online);
/* The database that is selected in the replication stream at journal_offset(). To be called while
 * all turns are stopped. */
int replication_stream_database(void);

#endif
