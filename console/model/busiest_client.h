/* Finds the client that has caused most of a node's traffic between two replies to CLIENT LIST.
 * Connections with the same host, name and user count as one client, because applications use pools
 * of connections. Replicas, monitors and slotctl are left out. */
#ifndef CONSOLE_MODEL_BUSIEST_CLIENT_H
#define CONSOLE_MODEL_BUSIEST_CLIENT_H

#include "common/bytes.h"
#include "console/model/node.h"

/* Sets load->client and load->client_percent. Leaves them unchanged if all clients together have
 * sent and received fewer than `least` bytes: then the load comes from connections that have been
 * closed, or the node doesn't count their bytes. */
void busiest_client_find(
    struct bytes before, struct bytes after, double least, struct model_load *load);

#endif
