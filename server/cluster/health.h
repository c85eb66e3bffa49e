/* Whether the cluster is ok as this node sees it (cluster_state in CLUSTER INFO). Private to
 * server/cluster. */
#ifndef SERVER_CLUSTER_HEALTH_H
#define SERVER_CLUSTER_HEALTH_H

#include <stdint.h>

struct cluster;
struct cluster_node;
struct message_loading;

struct health {
    bool ok;
    bool starting;           /* has not been ok since the start */
    int64_t start_delay_end; /* a primary that has just started is not ok until then */
    int64_t empty_delay_end; /* an empty primary may wait for its replicas until then */
    int64_t sync_delay_end;  /* it sends no snapshots until then */
    int64_t loading_end;     /* an upper bound for load.end of all nodes */
    bool delays_syncs;       /* as of the last check */
    bool was_replica;        /* at some time since the start */
    bool had_replicas;       /* at the start, its shard had other nodes */
    bool awaits_replica;     /* cluster_awaits_replica, as of the last check */
    int64_t minority_time;   /* when too few primaries were last reachable; 0: never */
    int64_t successor_end;   /* until then it waits for its successor to take its last slots */
    unsigned size;           /* primaries with slots: those that vote */
};

/* When the nodes of nodes.conf are in the table, and again when the data has been loaded. */
void health_start(struct cluster *cluster);
/* Called when a replica of this node is about to replace it although it is up. is_loading: the
 * replica is still loading a snapshot. */
void health_note_candidate(struct cluster *cluster, bool is_loading);
/* Called when a node reports that it is loading its files. */
void health_note_loading(struct cluster *cluster, const struct message_loading *loading);
/* Called for any other message of the node, which has therefore finished loading. */
void health_note_loaded(struct cluster *cluster, struct cluster_node *node);
/* Extends the waits that were running at `since`, because this node has not run since then. */
void health_excuse_standstill(struct cluster *cluster, int64_t since);
/* Whether a node of this shard is loading files that are newer than this node's data. */
bool health_is_newer_node_loading(const struct cluster *cluster);
/* Called when a node of this shard has taken some of this primary's slots, but not all. */
void health_note_successor(struct cluster *cluster);
bool health_awaits_successor(const struct cluster *cluster);
/* Whether this primary has just started, and a replica with more data may be about to replace it. */
bool health_awaits_replica(const struct cluster *cluster);
/* Whether a manual failover may proceed. False shortly after a restart, while a replica that hasn't
 * reconnected may have data that this primary has lost. */
bool health_may_hand_over(const struct cluster *cluster);
/* How many of the primaries with slots are a majority; as of the last health_check(). */
unsigned health_get_majority(const struct cluster *cluster);
/* Counts anew, and reports a change of the state with an effect. */
void health_check(struct cluster *cluster);

/* Whether all is well, so that ticks may be rare. */
bool health_is_quiet(const struct cluster *cluster);
int health_quiet_interval(const struct cluster *cluster); /* ms between ticks then */
/* PINGs are sent this many ms before they are due: the next tick may be too late. */
int health_ping_early(const struct cluster *cluster);

#endif
