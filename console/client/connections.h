/* A pool of connections: one per address and database, created on first use. */
#ifndef CONSOLE_CLIENT_CONNECTIONS_H
#define CONSOLE_CLIENT_CONNECTIONS_H

#include "common/address.h"

struct client;
struct client_node;

/* All zeroes is an empty pool. */
struct connections {
    struct client_node **nodes; /* owned, with what they point to */
    size_t count, capacity;
};

struct client_node *connections_get(
    struct connections *connections, struct client *client, const struct address *address);
/* The same for a database other than 0. */
struct client_node *connections_get_database(struct connections *connections, struct client *client,
    const struct address *address, unsigned database);
/* Closes them. Requests without an answer are dropped, without calling back. */
void connections_close(struct connections *connections);

#endif
