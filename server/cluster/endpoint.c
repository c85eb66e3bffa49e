#include "server/cluster/endpoint.h"

#include "server/cluster/current_view.h"
#include "server/config/config.h"
#include <stdio.h>
#include <string.h>

const char *endpoint_preferred(const struct cluster_view_node *node, unsigned client)
{
    switch (config_number(CONFIG_CLUSTER_PREFERRED_ENDPOINT_TYPE)) {
    case CONFIG_ENDPOINT_HOSTNAME:
        return node->hostname[0] ? node->hostname : "?";
    case CONFIG_ENDPOINT_UNKNOWN:
        return "";
    default:
        return cluster_view_ip(node, client);
    }
}

static bool endpoint_of(
    const struct cluster_view *view, uint16_t node, unsigned client, char *endpoint)
{
    if (node == CLUSTER_NO_NODE || node == view->myself)
        return false;
    const struct cluster_view_node *found = &view->nodes[node];
    snprintf(endpoint, ENDPOINT_MAX, "%s:%u", endpoint_preferred(found, client),
        (unsigned)cluster_view_port(found, client & VIEW_CLIENT_TLS));
    return true;
}

bool endpoint_of_slot_owner(unsigned slot, unsigned client, char *endpoint)
{
    const struct cluster_view *view = current_view_hold();
    bool found = view && endpoint_of(view, view->owner[slot], client, endpoint);
    current_view_release(view);
    return found;
}

bool endpoint_of_migration_target(unsigned slot, unsigned client, char *endpoint)
{
    const struct cluster_view *view = current_view_hold();
    bool found = view && endpoint_of(view, view->migrating_to[slot], client, endpoint);
    current_view_release(view);
    return found;
}

static bool endpoint_has_ip(const struct cluster_view_node *node, const char *ip)
{
    return strcmp(node->address.ip, ip) == 0 || strcmp(cluster_view_ip(node, 0), ip) == 0 ||
           strcmp(cluster_view_ip(node, VIEW_CLIENT_IPV6), ip) == 0;
}

unsigned endpoint_port_of_kind(const char *ip, unsigned port, bool tls)
{
    const struct cluster_view *view = current_view_hold();
    unsigned found = port;
    for (size_t i = 0; view && i < view->node_count; i++) {
        const struct cluster_view_node *node = &view->nodes[i];
        if ((node->plain_port == port || node->tls_port == port) &&
            !(node->flags & NODE_HANDSHAKE) && endpoint_has_ip(node, ip))
            found = cluster_view_port(node, tls);
    }
    current_view_release(view);
    return found;
}
