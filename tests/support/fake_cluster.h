/* slotctl's model of a cluster (struct model), made from texts that nodes would reply. No node
 * runs.
 *
 * Nodes are numbered from 0. Node n has the port 7001 + n. */
#ifndef TESTS_SUPPORT_FAKE_CLUSTER_H
#define TESTS_SUPPORT_FAKE_CLUSTER_H

#include "console/model/model.h"

enum { FAKE_NODES_MAX = 12 };

/* The ID of a node. The text stays valid. */
const char *fake_cluster_id(int node);
/* Adds an address that the user has given, and returns the node's index in the model. */
int fake_cluster_add(struct model *model, const char *ip, int port);
/* Adds a node that is in no cluster, and returns its index in the model. */
int fake_cluster_add_empty(struct model *model, int node, const char *ip, int port);
/* Updates the model after nodes were added or have changed, and advances the time until all
 * findings count. */
void fake_cluster_update(struct model *model);
/* The first finding of this kind; NULL: there is none. */
const struct finding *fake_cluster_finding(const struct model *model, const char *kind);
/* Makes a node unreachable: its port refuses connections. */
void fake_cluster_silence(struct model *model, int port);
/* The same, and the other nodes lose their bus connections to it. */
void fake_cluster_kill(struct model *model, int port);
/* What the other nodes report about a node. They share what they say about it. */
void fake_cluster_report_failed(struct model *model, int port, bool failed);
/* The node has replied with this to INFO. */
void fake_cluster_say(struct model *model, int port, const char *info);
/* The node has reported these values of the directives. */
void fake_cluster_set_saving(
    struct model *model, int port, const char *save, const char *appendonly);
/* The node has reported how many keys it has in a slot that it doesn't own. */
void fake_cluster_say_keys(struct model *model, int port, unsigned slot, int32_t keys);
/* Adds five nodes: 7001, 7002 and 7003 are primaries, 7004 and 7005 replicas of 7001. 7002 has the
 * slots 5461-10922. The slots of 7001 and 7003 are given as in CLUSTER NODES; moves in brackets are
 * seen by the node itself only, as in a real cluster. */
void fake_cluster_create(struct model *model, const char *slots_7001, const char *slots_7003);
/* The node's index in the model. */
int fake_cluster_find(struct model *model, int port);

#endif
