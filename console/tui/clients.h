/* The clients of all nodes, as items of two lists: one by one, and summed up by host. The items
 * refer to the nodes' answers to CLIENT LIST, so they are valid until the next node_query_run. */
#ifndef CONSOLE_TUI_CLIENTS_H
#define CONSOLE_TUI_CLIENTS_H

#include "common/bytes.h"
#include "console/tui/list.h"
#include "console/tui/node_query.h"

/* A line of CLIENT LIST. */
struct client_row {
    const struct node_answer *node;
    uint64_t id, key; /* the key is unique across all nodes */
    struct bytes address, name, user, command, flags;
    int64_t age, idle;      /* seconds */
    int64_t memory, output; /* bytes: total, and pending replies; -1: not known */
    /* Since it connected: commands, and bytes from it and to it; -1: the node doesn't report
     * them. */
    int64_t commands, received, sent;
    int64_t told_at;     /* client_now() */
    double ops, traffic; /* commands and bytes per second between two answers; -1: not known */
};

struct clients {
    struct client_row *items; /* owned */
    int count, capacity;
    bool has_rates; /* at least one client has rates */
};

/* All clients from one address regardless of port. */
struct client_host {
    struct bytes host;
    int clients, nodes;
    int64_t idle; /* seconds since any of them last sent something */
    int64_t memory, output;
    double ops, traffic; /* sums of the known rates; -1: none is known */
};

struct client_hosts {
    struct client_host *items; /* owned */
    int count, capacity;
};

extern const char *const clients_query[NODE_QUERY_COMMANDS][NODE_QUERY_WORDS];
extern const struct list_kind clients_kind, client_hosts_kind;

enum {
    CLIENTS_BY_TRAFFIC = 5,
    CLIENT_HOSTS_BY_COUNT = 1,
    CLIENT_HOSTS_BY_TRAFFIC = 4
}; /* columns, see list.sort */

/* Rates are measured since the last call. */
void clients_read(struct clients *clients, const struct node_query *answers);
void clients_sum(struct client_hosts *hosts, const struct clients *clients);
/* The address without its port: "10.0.0.1", "[::1]", "/run/redis.sock". */
struct bytes clients_host(const struct client_row *client);

#endif
