/* The cluster as this node knows it: a state machine. It is given messages, events of links and the
 * time, and answers with effects: messages to send, links to open, slots that have another owner.
 * It has no sockets, clock, files or threads inside, so that tests can run hundreds of nodes in one
 * process. A cluster belongs to one thread, which calls every function here; in slotd that is the
 * bus thread (bus_thread.c). Other threads read a cluster_view.
 *
 * After each call of a function that takes `now`, the caller takes the effects with
 * cluster_next_effect() and carries them out in their order: a save that comes before a message
 * must be on disk before the message is sent. Several calls may share one such round, and so one
 * save and one PONG to all, as long as cluster_is_urgent() is false.
 *
 * `now` is Unix time in milliseconds that never goes backwards: take the wall clock once at the
 * start and add the monotonic clock.
 *
 * Sources of the protocol: the Redis Cluster specification, the message layouts named in message.h,
 * and the behaviour of Redis 7.0. */
#ifndef SERVER_CLUSTER_CLUSTER_H
#define SERVER_CLUSTER_CLUSTER_H

#include "common/buffer.h"
#include "common/error.h"
#include "common/topology.h"
#include "server/sys/log.h"
#include <stdint.h>

struct cluster;

/* What a node announces besides its address and host name; empty: none. Not in nodes.conf. */
struct cluster_names {
    char nodename[ADDRESS_HOST_MAX];  /* for the log */
    char client_ipv4[ADDRESS_IP_MAX]; /* for clients that are connected with IPv4 */
    char client_ipv6[ADDRESS_IP_MAX];
};

/* The cluster-* directives, and where this node listens. */
struct cluster_config {
    int64_t node_timeout;  /* ms, at least 1 */
    int64_t ping_interval; /* ms; 0: half of the node timeout, which is also the limit */
    bool require_full_coverage;
    bool allow_reads_when_down; /* only copied into the views */
    bool allow_replica_migration;
    bool replica_no_failover;
    bool survives_failed_save; /* cluster-config-save-behavior best-effort */
    bool failover_on_disk_failure;
    int replica_validity_factor; /* 0: data is never too old for an election */
    int migration_barrier;       /* replicas that a primary keeps when one of them migrates */
    int64_t replica_ping_period; /* ms; between the PINGs in the replication stream */
    struct address listen;       /* port: for clients, bus_port: for the bus; ip is not used */
    uint16_t other_port;         /* of clients: the TLS or plain port beside listen.port; or 0 */
    /* tls-cluster. If set, listen.port and the `address` of every node have the TLS port, and
     * other_port is the plain one. Otherwise it is the other way round. */
    bool tls;
    bool tls_replication;             /* a replica connects to the TLS port of its primary */
    char announce_ip[ADDRESS_IP_MAX]; /* empty: learned from the first MEET */
    uint16_t announce_port;           /* 0: listen.port */
    uint16_t announce_other_port;     /* 0: other_port */
    uint16_t announce_bus_port;       /* 0: listen.bus_port */
    char announce_hostname[ADDRESS_HOST_MAX]; /* empty: none */
    struct cluster_names announce_names;
};

/* The state of this node's replication. */
struct cluster_replication {
    uint64_t offset; /* a primary: bytes written to the stream; a replica: bytes processed */
    bool link_up;    /* a replica: connected to its primary and in sync */
    int64_t age; /* a replica: ms since the last byte from its primary if link_up, else since the
                        connection was lost; negative: it was never connected */
    /* For how long a primary has refused writes because its disk reports errors, or a replica would
     * have done so; 0: there are none. */
    int64_t disk_failed_ms;
    bool has_unsaved_promotion; /* this node has been promoted since nodes.conf was last saved */
    int64_t disk_stalled_ms;    /* for how long a write to the append-only file has not returned */
    bool has_refused_writes;    /* a replica: see struct primary_link_status; `age` is negative */
    int64_t down_ms; /* such a replica: since it lost its connection; INT64_MAX: it never had one */
    bool behind;     /* a replica: it has received more of the stream than it has processed */
    /* A replica: it has once completed a synchronization with this shard, and has the data up to
     * `offset`. Without it, `offset` is 0, and nothing that compares offsets may let it replace its
     * primary. */
    bool has_data;
    /* A replica: it has had no stream since its primary was elected. It may have writes that this
     * primary never received, and then its offset belongs to another history. */
    bool has_missed_failover;
    /* A replica that has evicted keys, or accepted writes from clients: the offset by which it is
     * ranked instead of `offset`. Otherwise 0. */
    uint64_t diverged_offset;
    /* A replica: it has writes that a primary accepted with at least this config epoch, after its
     * promotion. 0: not known. */
    uint64_t write_epoch;
    /* A replica: the offset of the snapshot that it is checking or loading, but at least 1; 0: there
     * is none. */
    uint64_t snapshot_offset;
    bool primary_may_have_restarted; /* since it sent that snapshot */
    /* A primary that has just started: its files have the data of any snapshot with at most this
     * snapshot_offset. 0: it has loaded none, or that isn't known. */
    uint64_t loaded_offset;
    bool is_empty; /* it has no keys, or only those written after a start without its data */
    /* A replica: its primary has come back without data that is here, and serves clients. */
    bool primary_lost_data;
    bool is_stopping;         /* a shutdown is under way */
    bool has_unique_data;     /* a replica: it may have data that its primary can't store */
    bool lacks_memory;        /* a replica: its maxmemory may be too small for its primary's data */
    unsigned online_replicas; /* a primary: the connected replicas that have loaded its data */
};

/* What a primary that this node is to follow has, as seen from here. */
enum primary_data {
    PRIMARY_DATA_SAME,  /* the data set of this node's shard */
    PRIMARY_DATA_OTHER, /* that of another shard */
    /* that of this node's shard, which it was elected to lead: whatever it has is valid */
    PRIMARY_DATA_ELECTED,
};

/* A long script holds the slot and may write to it. */
#define CLUSTER_KEYS_UNKNOWN SIZE_MAX

/* What the state machine asks its host, always in the thread that calls it. */
struct cluster_host {
    void *context;
    void (*random)(void *context, void *out, size_t len); /* cannot fail */
    struct cluster_replication (*replication)(void *context);
    /* Keys of the slot in this node's store, or CLUSTER_KEYS_UNKNOWN. */
    size_t (*count_keys)(void *context, unsigned slot);
    size_t (*count_all_keys)(void *context);
    /* Whether nodes.conf can be written. This accesses the disk, so it is slow. */
    bool (*can_save)(void *context);
    bool (*has_unsaved_conf)(void *context); /* whether the last save of nodes.conf has failed */
    /* Whether a replica that listens on this port is connected from this IP address, and has sent
     * PSYNC. online: it must also have loaded this node's data. */
    bool (*has_replica)(void *context, const char *ip, int port, bool online);
    /* Writes the IP address of an announced host name, as bus_resolver.h describes. False: it isn't
     * known yet. May be NULL. */
    bool (*resolve)(void *context, const char *name, bool is_handshake, const char *peer_ip,
        char ip[ADDRESS_IP_MAX]);
};

/* saved: what nodes.conf had (nodes_conf.h), or NULL for a new node, which gives itself an ID.
 * Returns NULL with an error if the saved state has no node `myself` or contradicts itself. The
 * first effects are waiting when this returns. */
struct cluster *cluster_create(const struct cluster_config *config, const struct cluster_host *host,
    const struct topology *saved, int64_t now, struct error *error);
void cluster_free(struct cluster *cluster); /* NULL is fine */
/* Directives have changed. */
void cluster_configure(struct cluster *cluster, const struct cluster_config *config, int64_t now);
/* Once, when the data set is loaded: the time that a primary waits after its start begins now. */
void cluster_data_loaded(struct cluster *cluster, int64_t now);
/* When the data set is loaded, and after a slot migration. A primary compares its keys with its
 * slots: it takes slots that have keys here and no owner, and marks those as importing that have
 * keys here and another owner. Both are logged. Does nothing on a replica. */
void cluster_verify_keys(struct cluster *cluster, int64_t now);

enum { CLUSTER_FAILOVER_TIMEOUT = 5000 /* ms; of a manual failover */ };
enum { CLUSTER_TICK = 100 /* ms */ };
void cluster_tick(struct cluster *cluster, int64_t now);
/* After how many ms the next tick must come: CLUSTER_TICK, or up to 1000 while all is well. Any
 * input may shorten it. */
int cluster_tick_interval(const struct cluster *cluster);

/* ---- Links ----
 *
 * A link is one TCP connection of the bus. Its ID is never used again. The effect CONNECT asks for
 * an outbound link and gives it its ID; an inbound link gets its ID from cluster_link_accepted().
 * After "refused", "closed" or "broken" the ID is dead. Events of dead IDs are ignored. */
uint64_t cluster_link_accepted(
    struct cluster *cluster, const char *peer_ip, const char *local_ip, int64_t now);
void cluster_link_connected(struct cluster *cluster, uint64_t link, int64_t now);
/* An outbound link could not be opened because nothing listens there (ECONNREFUSED). Only for that
 * error: a node that refuses connections counts as crashed (crash_detection.c). */
void cluster_link_refused(struct cluster *cluster, uint64_t link, int64_t now);
/* The other node, or the kernel when its process ended, has closed the link: there is an end of
 * file, and not a reset. */
void cluster_link_closed(struct cluster *cluster, uint64_t link, int64_t now);
/* The link has ended in any other way: reset, unreachable, timed out, or closed here because too
 * many bytes waited to be sent. */
void cluster_link_broken(struct cluster *cluster, uint64_t link, int64_t now);
/* One whole message, as message_frame() finds its end. The bytes need not be valid: a malformed
 * message closes the link. */
void cluster_receive(
    struct cluster *cluster, uint64_t link, const void *data, size_t len, int64_t now);

/* The answer to the effect PAUSE. paused: writes of clients have stopped in all threads, and
 * host.replication gives the last offset. Not paused: the pause has ended or was refused. */
void cluster_writes_paused(struct cluster *cluster, bool paused, int64_t now);
/* Sends a published message to all nodes, or (sharded) to the nodes of this node's shard. */
void cluster_publish(
    struct cluster *cluster, bool sharded, struct bytes channel, struct bytes payload, int64_t now);

/* ---- Effects ---- */

enum cluster_effect_kind {
    CLUSTER_EFFECT_CONNECT,     /* open `link` to `address` */
    CLUSTER_EFFECT_CLOSE,       /* close `link`; send pending bytes first, if possible */
    CLUSTER_EFFECT_SEND,        /* send `bytes` on `link` */
    CLUSTER_EFFECT_SAVE,        /* write nodes.conf (saved_state.h); `sync`: with fsync. */
    CLUSTER_EFFECT_SLOTS,       /* `slots` have another owner, or migrate or import now */
    CLUSTER_EFFECT_DELETE_KEYS, /* delete all keys of `slots`: another node owns them now */
    CLUSTER_EFFECT_EMPTY_DATA,  /* delete all keys (CLUSTER RESET of a replica) */
    CLUSTER_EFFECT_FOLLOW,      /* become a replica of `node`, which has `data`, at `address`
                                   (ip and port; both are empty while one is unknown) */
    CLUSTER_EFFECT_LEAD,        /* become a primary with the data that is here */
    CLUSTER_EFFECT_PAUSE,       /* stop the writes of clients until `until`, then call
                                   cluster_writes_paused() */
    CLUSTER_EFFECT_UNPAUSE,     /* end that pause now */
    CLUSTER_EFFECT_STATE,       /* the cluster is ok now (`ok`) or down */
    CLUSTER_EFFECT_PUBLISH,     /* give the message to this node's subscribers */
    CLUSTER_EFFECT_LOG,         /* log `text` at `level` */
};

/* Only the fields listed for the kind are set. Pointers are valid until the next call of any
 * function on the cluster. */
struct cluster_effect {
    enum cluster_effect_kind kind;
    uint64_t link;
    struct bytes bytes; /* SEND */
    struct address address;
    struct node_id node;
    const struct slot_set *slots;
    int64_t until; /* Unix ms */
    bool sync, ok;
    enum primary_data data;        /* FOLLOW */
    bool sharded;                  /* PUBLISH */
    struct bytes channel, message; /* PUBLISH */
    enum log_level level;
    const char *text;
};

/* Whether the effects must be carried out before the next call: because one of them changes the
 * role, keys, a pause or the state of the cluster, or because there are very many. */
bool cluster_is_urgent(const struct cluster *cluster);
/* Takes the next effect; false if there is none. */
bool cluster_next_effect(struct cluster *cluster, struct cluster_effect *effect);

/* ---- Reading ---- */

const struct node_id *cluster_my_id(const struct cluster *cluster);
bool cluster_is_primary(const struct cluster *cluster);
bool cluster_is_ok(const struct cluster *cluster);
/* Whether this restarted primary may be about to be replaced by a replica with more data. */
bool cluster_awaits_replica(const struct cluster *cluster);
/* Until when (`now` of the inputs) this node may take writes of clients: see lease.c. INT64_MAX: no
 * limit, or it has no slots. */
int64_t cluster_lease_end(const struct cluster *cluster);
/* Grows with every change that a view shows, except counters and times. A new view is published
 * when it has grown, and now and then for the times. */
uint64_t cluster_revision(const struct cluster *cluster);

#endif
