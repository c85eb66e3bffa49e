/* The CLUSTER commands that change the state machine. Like the functions of cluster.h they are
 * called by the thread that owns the cluster, and leave effects.
 *
 * Arguments are parsed already, but node IDs come as the client wrote them. A function that returns
 * false has changed nothing, and its error is the text of Redis 7.0's reply without the leading '-'
 * ("ERR Unknown node ..."). */
#ifndef SERVER_CLUSTER_CLUSTER_COMMAND_H
#define SERVER_CLUSTER_CLUSTER_COMMAND_H

#include "server/cluster/cluster.h"

/* ---- Nodes: cluster_command_nodes.c ---- */

/* bus_port: negative if not given, which means port + 10000. */
bool cluster_meet(struct cluster *cluster, struct bytes ip, int64_t port, int64_t bus_port,
    int64_t now, struct error *error);
bool cluster_forget(struct cluster *cluster, struct bytes id, int64_t now, struct error *error);
bool cluster_replicate(struct cluster *cluster, struct bytes id, int64_t now, struct error *error);

enum cluster_failover { CLUSTER_FAILOVER_PLAIN, CLUSTER_FAILOVER_FORCE, CLUSTER_FAILOVER_TAKEOVER };
/* Returns when the failover has begun. */
bool cluster_failover(
    struct cluster *cluster, enum cluster_failover how, int64_t now, struct error *error);
/* SHUTDOWN FAILOVER: asks a replica of this node to begin a manual failover. Repeated calls
 * ask the replicas in turn. False: it still has slots, and no reachable replica may take over. */
bool cluster_hand_over(struct cluster *cluster, int64_t now);

bool cluster_reset(struct cluster *cluster, bool hard, int64_t now, struct error *error);
/* True: this node has a new config epoch (the reply is BUMPED). False: it has the highest already
 * (STILL). *epoch is the config epoch in both cases. */
bool cluster_bump_epoch(struct cluster *cluster, int64_t now, uint64_t *epoch);
bool cluster_set_config_epoch(
    struct cluster *cluster, int64_t epoch, int64_t now, struct error *error);
bool cluster_count_failure_reports(
    struct cluster *cluster, struct bytes id, int64_t now, int64_t *count, struct error *error);
/* DEBUG CLUSTERLINK KILL: closes the links to and from a node. They are opened again soon. */
bool cluster_close_links(
    struct cluster *cluster, struct bytes id, bool to, bool from, int64_t now, struct error *error);
/* DEBUG DROP-CLUSTER-PACKET-FILTER: received messages of this type (enum message_type) are dropped
 * from now on. -2: all; any other number: none. */
void cluster_drop_messages(struct cluster *cluster, int64_t type);
/* DEBUG CLOSE-CLUSTER-LINK-ON-PACKET-DROP: whether the link of such a message is closed, too. */
void cluster_close_on_drop(struct cluster *cluster, bool closes);

/* ---- Slots: cluster_command_slots.c ---- */

struct cluster_range {
    uint16_t first, last; /* both included */
};

/* ADDSLOTS and ADDSLOTSRANGE, DELSLOTS and DELSLOTSRANGE: all of the ranges or nothing. */
bool cluster_add_slots(struct cluster *cluster, const struct cluster_range *ranges, size_t count,
    int64_t now, struct error *error);
bool cluster_del_slots(struct cluster *cluster, const struct cluster_range *ranges, size_t count,
    int64_t now, struct error *error);
bool cluster_flush_slots(struct cluster *cluster, int64_t now, struct error *error);

enum cluster_setslot {
    CLUSTER_SETSLOT_MIGRATING,
    CLUSTER_SETSLOT_IMPORTING,
    CLUSTER_SETSLOT_STABLE, /* id is not used */
    CLUSTER_SETSLOT_NODE,
};
/* False on a replica. To be asked before the slot argument is parsed, as Redis replies with this
 * error first. */
bool cluster_may_set_slot(const struct cluster *cluster, struct error *error);
/* An empty error: try again later. A long script holds the slot and may write to it, or this node
 * is waiting for its lease, for the end of a manual failover, for the target of another move or,
 * after its start, for a replica. */
bool cluster_set_slot(struct cluster *cluster, unsigned slot, enum cluster_setslot action,
    struct bytes id, int64_t now, struct error *error);

/* For SETSLOT with TIMEOUT. The caller clears it before the first cluster_replicas_confirm(). */
struct cluster_confirmation {
    int64_t since;   /* an answer to a PING of this time or later counts */
    unsigned needed; /* replicas that were reachable at that time */
};
/* Whether the replicas have received all that this node has told them about its slots before the
 * first call. False: they have been asked; call again at the next tick. */
bool cluster_replicas_confirm(
    struct cluster *cluster, struct cluster_confirmation *confirmation, int64_t now);

#endif
