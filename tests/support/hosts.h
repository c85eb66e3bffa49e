/* Two hosts, for nodes and clients that are to be separated: network namespaces that are connected
 * with each other. A thread is on the host that it has entered, and so is what it starts from then
 * on: servers, threads, connections. On each host, 127.0.0.1 means that host only. */
#ifndef TESTS_SUPPORT_HOSTS_H
#define TESTS_SUPPORT_HOSTS_H

#include "tests/support/cluster.h"

enum { HOSTS = 2 };

/* Skips the test where that is not allowed: it needs root. */
void hosts_create(void);
void hosts_enter(int host);
const char *hosts_ip(int host);                /* for the other host */
void hosts_run(int host, const char *command); /* runs a shell command there, and enters the host */

/* From now on all packets between the hosts disappear, as if a cable had been pulled out. */
void hosts_cut(void);
void hosts_join(void);
/* Host 0 has been cut off and has lost its power, and is back now: it has forgotten all earlier
 * connections. The test has killed its servers. */
void hosts_reboot_first(void);

/* A cluster of four nodes: node 0 is on host 0 and the others are on host 1. Nodes 0 to 2 are
 * primaries, node 3 is the replica of node 0, whose slots are the lowest third. program: as in
 * node_prepare_program; program_0: that of node 0. config_0: more lines for node 0. Returns when
 * the cluster is healthy. */
struct cluster *hosts_start_cluster(const char *program, const char *program_0, int node_timeout_ms,
    const char *config, const char *config_0);
/* Waits until all nodes say that the cluster is ok, and one of the nodes 0 and 3 is the replica of
 * the other and connected to it. */
void hosts_wait_ok(struct cluster *cluster, int limit_ms);
/* Enters the host of a node, and returns the node. */
struct node *hosts_node(struct cluster *cluster, int number);

#endif
