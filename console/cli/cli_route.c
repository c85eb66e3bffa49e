/* A node's redirect names the address of the next one to ask. Only members of the cluster are
 * asked: they get the password, and any script can answer with a redirect. Their host names may
 * resolve only inside the cluster (cluster-preferred-endpoint-type hostname); then their IP
 * addresses are used, as in the model.
 *
 * A member may announce the address of another server. So the server at a new address is asked for
 * its ID, on a connection of its own: the pool of connections only leads to members. */
#include "console/cli/cli_route.h"

#include "common/topology.h"
#include "console/client/client.h"
#include "console/client/node.h"
#include "console/client/reply.h"
#include "console/client/resolve.h"
#include <stdio.h>

enum { REDIRECTS_MAX = 16, RETRIES_MAX = 30, RETRY_MS = 100 };

/* The owner of the slot, or with ASK the node that it is migrating to. */
static struct node_id cli_route_target(
    const struct topology *topology, const struct reply_redirect *redirect)
{
    struct node_id target = { "" };
    for (size_t i = 0; i < topology->count; i++) {
        const struct topology_node *node = &topology->nodes[i];
        if (!redirect->ask && slot_set_has(&node->slots, redirect->slot))
            target = node->id;
        for (size_t j = 0; redirect->ask && j < node->move_count; j++)
            if (node->moves[j].slot == redirect->slot && !node->moves[j].importing)
                target = node->moves[j].peer;
    }
    return target;
}

/* Finds the member that the redirect names; *address is set to its address. Without a host, the
 * redirect names a port of the host that was asked; "?" is a member without a host name. */
static bool cli_route_find_member(
    const struct topology *topology, const struct reply_redirect *redirect, struct address *address)
{
    struct node_id target = cli_route_target(topology, redirect);
    const char *host = redirect->host;
    bool found = false;
    for (size_t i = 0; i < topology->count; i++) {
        const struct topology_node *member = &topology->nodes[i];
        bool is_target = node_id_equal(&member->id, &target);
        if ((member->flags & NODE_HANDSHAKE) != 0) /* CLUSTER MEET accepts any address */
            continue;
        if (member->address.port == redirect->port && (is_target || !found) &&
            (host[0] == '\0' || strcmp(host, member->address.ip) == 0 ||
                strcasecmp(host, member->hostname) == 0 || strcmp(host, "?") == 0)) {
            *address = member->address;
            found = true;
        }
    }
    return found;
}

/* Reads the view of a node, which the caller frees. On failure, *refused tells whether `error` is
 * the node's own. */
static bool cli_route_read_view(struct client_node *node, int64_t limit_ms,
    struct topology *topology, bool *refused, struct error *error)
{
    static const struct bytes argv[] = { BYTES("CLUSTER"), BYTES("NODES") };
    struct bytes text;
    redisReply *reply = client_node_ask(node, argv, 2, limit_ms, error);
    *refused = reply_is_error(reply);
    if (reply == NULL)
        return false;
    bool parsed = !*refused &&
                  (reply_text(reply, &text) || error_set(error, "it is not a string")) &&
                  topology_parse(text, topology, error);
    if (*refused)
        error_set(error, "%.150s", reply->str);
    else if (!parsed)
        error_prefix(error, "redirected, but the node's reply to CLUSTER NODES is invalid");
    freeReplyObject(reply);
    return parsed;
}

/* Asks the node that has sent the redirect. The caller frees `members`, even after a failure. */
static bool cli_route_ask_member(struct client_node *node, const struct reply_redirect *redirect,
    int64_t limit_ms, struct topology *members, struct address *address, struct error *error)
{
    bool refused;
    if (cli_route_read_view(node, limit_ms, members, &refused, error))
        return cli_route_find_member(members, redirect, address) ||
               error_set(error, "redirected to %.255s:%u, which is not a member of the cluster",
                   redirect->host, redirect->port);
    return refused &&
           error_prefix(error,
               "redirected to %.100s:%u; connect to that node, or allow CLUSTER NODES so that "
               "slotctl can check that it is a member",
               redirect->host, redirect->port);
}

static bool cli_route_is_view_of_member(const struct topology *view, const struct topology *members)
{
    for (size_t i = 0; i < view->count; i++)
        for (size_t m = 0; (view->nodes[i].flags & NODE_MYSELF) != 0 && m < members->count; m++)
            if (node_id_equal(&view->nodes[i].id, &members->nodes[m].id))
                return true;
    return false;
}

/* Any member will do: one that doesn't have the key redirects again. */
static bool cli_route_check_server(struct cli *cli, const struct address *address,
    const struct topology *members, int64_t limit_ms, struct error *error)
{
    struct client_node *node = client_node_new(cli->client, address);
    struct topology view = {};
    char text[ADDRESS_TEXT_MAX];
    bool refused, read = cli_route_read_view(node, limit_ms, &view, &refused, error);
    bool is_member = read && cli_route_is_view_of_member(&view, members);
    address_format(text, address);
    if (refused)
        error_prefix(error, "redirected to %s, but the server there refuses CLUSTER NODES", text);
    else if (read && !is_member)
        error_set(error,
            "redirected to %s, but the server there is not the node that announces this address; "
            "see slotctl check",
            text);
    topology_free(&view);
    client_node_free(node);
    return is_member;
}

static bool cli_route_is_connected(const struct cli *cli, const struct address *address)
{
    for (size_t i = 0; i < cli->connections.count; i++)
        if (address_equal(client_node_address(cli->connections.nodes[i]), address))
            return true;
    return false;
}

/* Whether the name can be resolved on this machine. */
static bool cli_route_knows(const struct cli *cli, const struct address *address)
{
    struct address to = address_map_find(&client_options(cli->client)->map, address);
    struct error error;
    return client_resolve(&to, &error);
}

/* *address: the node that was asked; set to the next one. */
static bool cli_route_follow(struct cli *cli, struct client_node *node,
    const struct reply_redirect *redirect, int64_t limit_ms, struct address *address,
    struct error *error)
{
    struct address next = *address, own;
    next.port = redirect->port;
    if (redirect->host[0] != '\0')
        snprintf(next.ip, sizeof next.ip, "%.*s", ADDRESS_IP_MAX - 1, redirect->host);
    struct topology members = {};
    bool found = cli_route_is_connected(cli, &next);
    if (!found && cli_route_ask_member(node, redirect, limit_ms, &members, &own, error)) {
        bool is_whole = strlen(redirect->host) < sizeof next.ip;
        if (own.ip[0] != '\0' && (!is_whole || !cli_route_knows(cli, &next)))
            next = own;
        found = cli_route_is_connected(cli, &next) ||
                cli_route_check_server(cli, &next, &members, limit_ms, error);
    }
    topology_free(&members);
    if (found)
        *address = next;
    return found;
}

/* *is_transient: the failure is one that also occurs for a moment after a failover. */
static redisReply *cli_route_once(struct cli *cli, const struct cli_route_request *request,
    struct address *address, bool *is_transient, struct error *error)
{
    int64_t limit_ms = request->limit_ms;
    bool asking = false;
    *is_transient = false;
    for (int hop = 0; hop <= REDIRECTS_MAX; hop++) {
        struct client_node *node = cli_connection_database(cli, address, request->database);
        if (asking) {
            struct bytes word = BYTES("ASKING");
            redisReply *ok = client_node_ask(node, &word, 1, limit_ms, error);
            if (ok == NULL)
                return NULL;
            freeReplyObject(ok);
        }
        redisReply *reply = client_node_ask(node, request->argv, request->argc, limit_ms, error);
        struct reply_redirect redirect;
        *is_transient = reply_error_is(reply, "CLUSTERDOWN");
        if (reply == NULL || !reply_redirect_parse(reply, &redirect))
            return reply;
        freeReplyObject(reply);
        if (!cli_route_follow(cli, node, &redirect, limit_ms, address, error) ||
            (request->on_redirect != NULL &&
                !request->on_redirect(request->context, address, error)))
            return NULL;
        asking = redirect.ask;
    }
    *is_transient = true;
    error_set(error,
        "redirected more than %d times: the nodes disagree about the owner of the slot; see "
        "slotctl check",
        REDIRECTS_MAX);
    return NULL;
}

redisReply *cli_route(struct cli *cli, const struct cli_route_request *request,
    struct address *address, struct error *error)
{
    for (int left = request->retries ? RETRIES_MAX : 0;; left--) {
        bool is_transient;
        redisReply *reply = cli_route_once(cli, request, address, &is_transient, error);
        if (!is_transient || left == 0)
            return reply;
        freeReplyObject(reply);
        client_run_for(cli->client, RETRY_MS);
    }
}
