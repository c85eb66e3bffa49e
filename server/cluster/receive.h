/* Messages that come in. Private to server/cluster. */
#ifndef SERVER_CLUSTER_RECEIVE_H
#define SERVER_CLUSTER_RECEIVE_H

#include <stddef.h>
#include <stdint.h>

struct cluster;

/* One whole message on the link with this ID. Returns false if the link is not known (any more), or
 * was closed because the message is malformed. */
bool receive_message(struct cluster *cluster, uint64_t link, const void *data, size_t len);

#endif
