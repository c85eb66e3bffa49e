/* A view: a copy of the cluster's state that never changes. The bus thread makes it; other threads
 * read it without a lock (current_view.h). */
#ifndef SERVER_CLUSTER_VIEW_H
#define SERVER_CLUSTER_VIEW_H

#include "server/cluster/cluster.h"
#include "server/cluster/message.h"
#include "server/cluster/ownership.h"

enum { CLUSTER_NO_NODE = 0xffff };

struct cluster_view_node {
    struct node_id id;
    struct node_id shard_id;
    struct address address;        /* ip is empty where this node does not know its own yet */
    uint16_t plain_port, tls_port; /* for clients; 0: it has none. One of them is address.port. */
    char hostname[ADDRESS_HOST_MAX];
    struct cluster_names names;
    unsigned flags;        /* of enum node_flag */
    uint16_t primary;      /* index; CLUSTER_NO_NODE for a primary, or where it is not known */
    uint64_t config_epoch; /* its own; a replica shows its primary's in CLUSTER NODES */
    uint64_t offset;       /* replication offset */
    int64_t ping_sent, pong_received;
    bool connected;   /* the outbound link is up; true for myself */
    bool has_crashed; /* see crash_detection.c */
    unsigned slot_count;
    unsigned failure_reports;
};

struct cluster_view_link {
    uint64_t link;
    uint16_t node;
    bool inbound;
    bool is_restarted_peer; /* Redis or Valkey has announced a lower offset on it than before */
    int64_t created;        /* Unix ms */
};

struct cluster_view_slots; /* shared by consecutive views as long as no slot changes */

struct cluster_view {
    uint64_t revision;
    struct cluster_view_node *nodes; /* by ID, ascending: the order of CLUSTER NODES */
    size_t node_count;
    uint16_t myself;
    struct cluster_view_slots *slots; /* has the next three: by slot, an index or CLUSTER_NO_NODE */
    const uint16_t *owner, *migrating_to, *importing_from;
    uint64_t slots_version;       /* grows with each change of these three */
    const uint64_t *page_changes; /* by slot / SLOT_PAGE: grows with each change in that page */
    struct slot_set leftovers;    /* see ownership.c; a replica has none */
    int64_t shard_joined_ms;      /* see struct cluster */
    bool awaits_successor;        /* see node_role_awaits_successor() */
    bool has_loading_sibling;     /* another node may take over when it has loaded its data */
    bool delays_syncs;            /* this restarted primary sends no snapshots yet (health.c) */
    bool ok;
    bool starting; /* it has not been ok since the start of this process */
    bool allow_reads_when_down, require_full_coverage;
    uint64_t current_epoch;
    unsigned size; /* primaries with slots */
    uint64_t sent[MESSAGE_TYPES], received[MESSAGE_TYPES];
    uint64_t bytes_sent[MESSAGE_TYPES], bytes_received[MESSAGE_TYPES];
    struct cluster_view_link *links; /* of known nodes */
    size_t link_count;
};

/* before: the view before this one, or NULL; slots that have not changed are shared with it. */
struct cluster_view *cluster_view_create(
    const struct cluster *cluster, const struct cluster_view *before);
void cluster_view_free(struct cluster_view *view);
/* Adds `ms` to the times that clients are shown, for a wall clock that has been set since the
 * start. */
void cluster_view_shift_times(struct cluster_view *view, int64_t ms);

/* Index of the node with that ID, or CLUSTER_NO_NODE. */
uint16_t cluster_view_find(const struct cluster_view *view, struct bytes id);
/* The primary of this replica; NULL if there is none, or `view` is NULL. */
const struct cluster_view_node *cluster_view_my_primary(const struct cluster_view *view);
/* The first slot after this one that has another value in `by_slot`, one of the three arrays of a
 * view; SLOT_COUNT if there is none. */
unsigned cluster_view_next_change(const uint16_t *by_slot, unsigned slot);
/* The slots that the node owns; a replica owns none. */
void cluster_view_slots(const struct cluster_view *view, uint16_t node, struct slot_set *slots);

/* The port that a client with or without TLS is told: the one of its kind, if the node has that. */
uint16_t cluster_view_port(const struct cluster_view_node *node, bool tls);

/* How a client is connected. That decides which addresses it is told. */
enum cluster_view_client { VIEW_CLIENT_TLS = 1, VIEW_CLIENT_IPV6 = 2 };
/* The IP address that such a client is told; valid as long as the node. */
const char *cluster_view_ip(const struct cluster_view_node *node, unsigned client);

/* One line of CLUSTER NODES without its '\n'. client: flags of enum cluster_view_client. */
void cluster_view_render_node(
    const struct cluster_view *view, uint16_t node, unsigned client, struct buffer *out);
/* The reply of CLUSTER NODES. */
void cluster_view_render_nodes(
    const struct cluster_view *view, unsigned client, struct buffer *out);
/* The reply of CLUSTER INFO; links_closed: see bus_thread_links_closed(); has_unsaved_conf: see
 * bus_thread_has_unsaved_conf(). */
void cluster_view_render_info(const struct cluster_view *view, uint64_t links_closed,
    bool has_unsaved_conf, struct buffer *out);

#endif
