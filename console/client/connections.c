#include "console/client/connections.h"

#include "common/memory.h"
#include "console/client/node.h"
#include <stdlib.h>

struct client_node *connections_get(
    struct connections *connections, struct client *client, const struct address *address)
{
    return connections_get_database(connections, client, address, 0);
}

struct client_node *connections_get_database(struct connections *connections, struct client *client,
    const struct address *address, unsigned database)
{
    for (size_t i = 0; i < connections->count; i++)
        if (address_equal(client_node_address(connections->nodes[i]), address) &&
            client_node_database(connections->nodes[i]) == database)
            return connections->nodes[i];
    MEMORY_RESERVE(connections->nodes, connections->capacity, connections->count + 1);
    struct client_node *node = client_node_new(client, address);
    client_node_select(node, database);
    client_node_name(node);
    return connections->nodes[connections->count++] = node;
}

void connections_close(struct connections *connections)
{
    for (size_t i = 0; i < connections->count; i++)
        client_node_free(connections->nodes[i]);
    free(connections->nodes);
    *connections = (struct connections){};
}
