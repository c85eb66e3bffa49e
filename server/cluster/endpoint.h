/* The addresses to which clients are redirected, taken from the current view. Any thread.
 * `client` has the flags of enum cluster_view_client. */
#ifndef SERVER_CLUSTER_ENDPOINT_H
#define SERVER_CLUSTER_ENDPOINT_H

enum { ENDPOINT_MAX = 300 };

struct cluster_view_node;

/* The node's endpoint of the type that cluster-preferred-endpoint-type names: its IP address, its
 * host name ("?" if it announces none), or "" (the client is to use the address that it has used
 * already). Valid as long as the node. */
const char *endpoint_preferred(const struct cluster_view_node *node, unsigned client);

/* Writes "endpoint:port" of the slot's owner, for a redirect. endpoint has ENDPOINT_MAX bytes.
 * False: the slot has no owner, or this node has just become its owner. */
bool endpoint_of_slot_owner(unsigned slot, unsigned client, char *endpoint);
/* The same for the node to which the slot migrates. */
bool endpoint_of_migration_target(unsigned slot, unsigned client, char *endpoint);

/* If a node of the cluster has this IP address and client port, returns its port for connections
 * with or without TLS; otherwise `port`. */
unsigned endpoint_port_of_kind(const char *ip, unsigned port, bool tls);

#endif
