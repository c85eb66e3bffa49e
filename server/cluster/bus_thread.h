/* The bus thread: it runs the cluster's state machine (cluster.h), owns its sockets, timer and
 * nodes.conf, and publishes the view that other threads read. Without cluster-enabled there is no
 * such thread, and these functions do nothing. */
#ifndef SERVER_CLUSTER_BUS_THREAD_H
#define SERVER_CLUSTER_BUS_THREAD_H

#include "common/buffer.h"
#include "server/cluster/cluster_view.h"
#include "server/store/store.h"

/* What the cluster's decisions do to the parts of the server layered above server/cluster. All are
 * called in the bus thread. */
struct cluster_hooks {
    struct cluster_replication (*replication)(void); /* the state of this node's replication */
    bool (*has_replica)(const char *ip, int port, bool online); /* see struct cluster_host */
    /* These three return false while a script that has written is still running. They are then
     * called again at the next tick. */
    /* Become a replica of `node`, which is at `address`. */
    bool (*follow)(
        const struct node_id *node, const struct address *address, enum primary_data data);
    bool (*lead)(void);              /* become a primary with the data that is here */
    bool (*pause)(int64_t until_ms); /* like pause_try_begin for writes; true: none is under way */
    void (*unpause)(void);
    /* This node's primary has opened a new link, as it does after a restart, and has announced this
     * replication offset. Also called, with 0, if a node with another ID answers at its address, as
     * after a restart with an empty disk. is_restarted_peer: see struct cluster_view_link. */
    void (*primary_connected)(uint64_t offset, bool is_restarted_peer);
    bool (*is_replica)(void); /* also after `lead`, until a full resynchronization is loaded */
    void (*state)(bool ok, bool is_primary); /* the cluster is ok now, or down; this node's role */
    void (*awaits_replica)(bool awaits);     /* see cluster_awaits_replica */
    /* Clients may write until this clock_boot_ms; INT64_MAX: no limit. is_down: the cluster is
     * down. */
    void (*lease)(int64_t end_ms, bool is_down);
    /* Slots that a long script holds are added to `busy`, and keep their keys for now. */
    void (*delete_keys)(const struct slot_set *slots, struct slot_set *busy);
    /* Whether a long script keeps slots from being served as the newest view requires. Called at
     * each attempt. */
    void (*slots_outdated)(bool outdated);
    /* Another node has sent a published message: for this node's subscribers. */
    void (*publish)(bool sharded, struct bytes channel, struct bytes message);
    /* Another node serves these slots now (perhaps one of the same shard): subscribers of their
     * sharded channels have to go there. */
    void (*slots_left)(const struct slot_set *slots);
};

/* Reads and locks nodes.conf, creates the state machine, sets the field `serving` of all slots.
 * Before the data is loaded. `hooks` must live as long as the process. */
bool bus_thread_open(struct store *store, const struct cluster_hooks *hooks, struct error *error);
/* After the data is loaded: opens the bus port, starts the bus thread. */
bool bus_thread_start(struct error *error);
void bus_thread_stop(void);

/* Runs fn in the bus thread with the state machine. When its effects are carried out and the new
 * view is published, `done` is called (or nothing, if NULL), in the bus thread too. Any thread. */
void bus_thread_post(void (*fn)(struct cluster *cluster, int64_t now, void *arg),
    void (*done)(void *arg), void *arg);
/* The same after the next message or tick, for what can't be done yet. In the bus thread. */
void bus_thread_post_later(void (*fn)(struct cluster *cluster, int64_t now, void *arg),
    void (*done)(void *arg), void *arg);
/* Whether the deletion of all keys after CLUSTER RESET is still waiting, for a script or for the
 * change of role. In the bus thread. */
bool bus_thread_is_emptying(void);
/* Sends a published message to the other nodes, or (sharded) to those of this shard. Returns at
 * once; the messages of one thread keep their order. Any thread. */
void bus_thread_publish(bool sharded, struct bytes channel, struct bytes message);
/* When the data is loaded, before bus_thread_start(): see cluster_verify_keys(). */
void bus_thread_data_loaded(void);

/* CLUSTER SAVECONFIG: saves and syncs nodes.conf. A failure is never fatal. In the bus thread. */
bool bus_thread_save_conf(struct error *error);
/* Whether nodes.conf may be out of date, because the last save has failed. Any thread. */
bool bus_thread_has_unsaved_conf(void);

/* The socket of a link, for CLUSTER LINKS. In the bus thread. */
struct bus_thread_link {
    size_t unsent, allocated; /* bytes */
    bool is_writing;          /* the socket is full */
};
struct bus_thread_link bus_thread_link_state(uint64_t link);

size_t bus_thread_link_memory(void); /* bytes of all links at the last tick; any thread */
/* Links that were closed because too many bytes waited to be sent (cluster-link-sendbuf-limit). Any
 * thread. */
uint64_t bus_thread_links_closed(void);

#endif
