/* A node's redirect names the address of the next one to ask. Only members of the cluster are
 * asked: they get the password, and any script can answer with a redirect. Their host names may
 * resolve only inside the cluster (cluster-preferred-endpoint-type hostname); then their IP
 * addresses are used, as in the model. */
#include "console/cli/cli_route.h"

#include "common/topology.h"
#include "console/client/client.h"
#include "console/client/node.h"
#include "console/client/reply.h"
#include "console/client/resolve.h"
#include <stdio.h>

enum { REDIRECTS_MAX = 16 };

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

/* Asks the node that has sent the redirect. */
static bool cli_route_ask_member(struct client_node *node, const struct reply_redirect *redirect,
    int64_t limit_ms, struct address *address, struct error *error)
{
    static const struct bytes argv[] = { BYTES("CLUSTER"), BYTES("NODES") };
    struct topology topology = { 0 };
    struct bytes text;
    redisReply *reply = client_node_ask(node, argv, 2, limit_ms, error);
    if (reply == NULL)
        return false;
    bool parsed = !reply_is_error(reply) &&
                  (reply_text(reply, &text) || error_set(error, "it is not a string")) &&
                  topology_parse(text, &topology, error);
    bool found = parsed && cli_route_find_member(&topology, redirect, address);
    topology_free(&topology);
    if (reply_is_error(reply))
        error_set(error,
            "redirected to %.100s:%u; connect to that node, or allow CLUSTER NODES, with which "
            "slotctl checks that it is a member: %.150s",
            redirect->host, redirect->port, reply->str);
    else if (!parsed)
        error_prefix(error, "redirected, but the node's reply to CLUSTER NODES is invalid");
    else if (!found)
        error_set(error, "redirected to %.255s:%u, which is not a member of the cluster",
            redirect->host, redirect->port);
    freeReplyObject(reply);
    return found;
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
    if (!cli_route_is_connected(cli, &next)) {
        if (!cli_route_ask_member(node, redirect, limit_ms, &own, error))
            return false;
        bool is_whole = strlen(redirect->host) < sizeof next.ip;
        if (own.ip[0] != '\0' && (!is_whole || !cli_route_knows(cli, &next)))
            next = own;
    }
    *address = next;
    return true;
}

redisReply *cli_route(struct cli *cli, const struct bytes *argv, size_t argc, int64_t limit_ms,
    struct address *address, struct error *error)
{
    return cli_route_database(cli, 0, argv, argc, limit_ms, address, error);
}

redisReply *cli_route_database(struct cli *cli, unsigned database, const struct bytes *argv,
    size_t argc, int64_t limit_ms, struct address *address, struct error *error)
{
    bool asking = false;
    for (int hop = 0; hop <= REDIRECTS_MAX; hop++) {
        struct client_node *node = cli_connection_database(cli, address, database);
        if (asking) {
            struct bytes word = BYTES("ASKING");
            redisReply *ok = client_node_ask(node, &word, 1, limit_ms, error);
            if (ok == NULL)
                return NULL;
            freeReplyObject(ok);
        }
        redisReply *reply = client_node_ask(node, argv, argc, limit_ms, error);
        struct reply_redirect redirect;
        if (reply == NULL || !reply_redirect_parse(reply, &redirect))
            return reply;
        freeReplyObject(reply);
        if (!cli_route_follow(cli, node, &redirect, limit_ms, address, error))
            return NULL;
        asking = redirect.ask;
    }
    error_set(error,
        "redirected more than %d times: the nodes disagree about the owner of the slot; see "
        "slotctl check",
        REDIRECTS_MAX);
    return NULL;
}
