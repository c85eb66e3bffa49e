/* Reading the list of seeds, and finding one that answers. */
#include "console/client/seeds.h"

#include "common/number.h"
#include "console/client/client.h"
#include "console/client/node.h"
#include "console/client/reply.h"
#include "console/client/resolve.h"
#include <arpa/inet.h>
#include <stdio.h>
#include <string.h>

/* The length of the host in front of :PORT. */
static size_t seeds_host_length(struct bytes text)
{
    char copy[INET6_ADDRSTRLEN];
    unsigned char ip[16];
    const char *colon = text.len > 0 ? memrchr(text.data, ':', text.len) : NULL;
    if (colon == NULL || text.data[text.len - 1] == ']')
        return text.len;
    if (text.len < sizeof copy) {
        snprintf(copy, sizeof copy, "%.*s", (int)text.len, text.data);
        if (inet_pton(AF_INET6, copy, ip) == 1)
            return text.len;
    }
    return (size_t)(colon - text.data);
}

bool seeds_parse_node(struct bytes text, struct address *node, struct error *error)
{
    char host[ADDRESS_HOST_MAX], whole[ADDRESS_HOST_MAX + 16];
    size_t len = seeds_host_length(text), port_len = text.len - len;
    if (len == 0 || len >= sizeof host || port_len > 10) {
        return error_set(error, "\"%.*s\" is not a valid node address: use HOST or HOST:PORT",
            text.len < 80 ? (int)text.len : 80, text.data);
    }
    snprintf(host, sizeof host, "%.*s", (int)len, text.data);
    if (len >= ADDRESS_IP_MAX && !client_resolve_name(host, host, error))
        return false;
    snprintf(whole, sizeof whole, "%s%.*s", host, (int)port_len, text.data + len);
    if (port_len == 0)
        strcat(whole, ":1");
    if (!address_parse(bytes_of(whole), node, error))
        return false;
    if (port_len == 0)
        node->port = 0;
    return true;
}

/* Whether it is a URI, or has an @ that isn't followed by a bus port. It may then contain a
 * password, so errors must not quote it. */
static bool seeds_have_login(struct bytes text)
{
    const char *at = text.len > 0 ? memrchr(text.data, '@', text.len) : NULL;
    uint64_t port;
    if (at == NULL)
        return text.len > 0 && memmem(text.data, text.len, "://", 3) != NULL;
    struct bytes rest = { at + 1, text.len - (size_t)(at + 1 - text.data) };
    return !number_parse_unsigned(bytes_cut(&rest, ','), &port);
}

bool seeds_parse(struct bytes text, struct seeds *seeds, struct error *error)
{
    size_t names = 0;
    *seeds = (struct seeds){};
    if (seeds_have_login(text))
        return error_set(error, "a node address has the form HOST or HOST:PORT; use -u for a URI "
                                "of the form redis://[user:password@]host[:port]");
    for (;;) {
        const char *comma = text.len > 0 ? memchr(text.data, ',', text.len) : NULL;
        struct bytes one = { text.data, comma != NULL ? (size_t)(comma - text.data) : text.len };
        if (seeds->count == SEEDS_MAX)
            return error_set(error, "more than %d seed nodes were given", SEEDS_MAX);
        if (!seeds_parse_node(one, &seeds->nodes[seeds->count++], error))
            return false;
        names += (size_t)snprintf(seeds->names + names, sizeof seeds->names - names, "%.*s ",
            (int)seeds_host_length(one), one.data);
        if (comma == NULL)
            return true;
        text = (struct bytes){ comma + 1, text.len - one.len - 1 };
    }
}

/* --- the best that answers --- */

/* A node that has lost its nodes.conf is alone, and would hide the cluster. An error, such as BUSY
 * or NOAUTH, may come from a member. */
enum seeds_rank { SEEDS_NO_ANSWER, SEEDS_ALONE, SEEDS_ERROR, SEEDS_MEMBER };

struct seeds_search {
    struct client_node *nodes[SEEDS_MAX];
    size_t waiting;
    const struct client_node *found; /* NULL: none yet */
    enum seeds_rank rank;            /* of that node */
    struct error error;
};

/* What one request needs to know. */
struct seeds_request {
    struct seeds_search *search;
    size_t index;
};

static enum seeds_rank seeds_rank_reply(const redisReply *reply)
{
    struct bytes info;
    if (reply_error_is(reply, "NOPERM")) /* no other seed would tell this user more */
        return SEEDS_MEMBER;
    if (reply_is_error(reply) || !reply_text(reply, &info))
        return SEEDS_ERROR;
    return reply_field_number(info, "cluster_known_nodes", 0) > 1 ? SEEDS_MEMBER : SEEDS_ALONE;
}

static void seeds_on_answer(void *context, struct client_answer *answer)
{
    struct seeds_request *request = context;
    struct seeds_search *search = request->search;
    search->waiting--;
    if (answer->result == CLIENT_ANSWERED) {
        enum seeds_rank rank = seeds_rank_reply(answer->reply);
        if (rank > search->rank) {
            search->found = search->nodes[request->index];
            search->rank = rank;
        }
        return;
    }
    size_t len = strlen(search->error.text);
    snprintf(search->error.text + len, sizeof search->error.text - len, "%s%s", len > 0 ? ", " : "",
        answer->error);
}

static bool seeds_are_asked(void *context)
{
    const struct seeds_search *search = context;
    return search->rank == SEEDS_MEMBER || search->waiting == 0;
}

bool seeds_choose(struct client *client, struct seeds *seeds, struct error *error)
{
    size_t count = seeds->count;
    if (count <= 1 || seeds->is_chosen)
        return true;
    struct seeds_search search = { .waiting = count };
    struct seeds_request requests[SEEDS_MAX];
    for (size_t i = 0; i < count; i++) {
        requests[i] = (struct seeds_request){ &search, i };
        search.nodes[i] = client_node_new(client, &seeds->nodes[i]);
        client_node_send_words(search.nodes[i], client_options(client)->connect_ms, seeds_on_answer,
            &requests[i], "CLUSTER", "INFO", NULL);
    }
    client_run_until(client, seeds_are_asked, &search, -1);
    seeds->is_chosen = search.found != NULL;
    for (size_t i = 0; i < count; i++) {
        if (search.nodes[i] == search.found) {
            seeds->nodes[i] = seeds->nodes[0];
            seeds->nodes[0] = *client_node_address(search.found);
        }
        client_node_free(search.nodes[i]);
    }
    return seeds->is_chosen || error_set(error, "no node answers: %s", search.error.text);
}
