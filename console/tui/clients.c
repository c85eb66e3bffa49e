/* Lines of CLIENT LIST are space-separated "name=value" fields. Client names and addresses contain
 * no spaces: the server refuses them. */
#include "console/tui/clients.h"

#include "common/memory.h"
#include "common/number.h"
#include "console/client/client.h"
#include "console/client/reply.h"
#include "console/model/format.h"
#include <math.h>
#include <stdio.h>
#include <stdlib.h>

const char *const clients_query[NODE_QUERY_COMMANDS][NODE_QUERY_WORDS] = { { "CLIENT", "LIST" } };

/* --- Reading --- */

static const struct {
    const char *name;
    size_t offset;
    bool number;
} clients_fields[] = {
    { "id", offsetof(struct client_row, id), true },
    { "addr", offsetof(struct client_row, address), false },
    { "name", offsetof(struct client_row, name), false },
    { "user", offsetof(struct client_row, user), false },
    { "cmd", offsetof(struct client_row, command), false },
    { "flags", offsetof(struct client_row, flags), false },
    { "age", offsetof(struct client_row, age), true },
    { "idle", offsetof(struct client_row, idle), true },
    { "tot-mem", offsetof(struct client_row, memory), true },
    { "omem", offsetof(struct client_row, output), true },
    { "tot-cmds", offsetof(struct client_row, commands), true },
    { "tot-net-in", offsetof(struct client_row, received), true },
    { "tot-net-out", offsetof(struct client_row, sent), true },
};

static void clients_read_field(struct client_row *client, struct bytes name, struct bytes value)
{
    for (size_t i = 0; i < sizeof clients_fields / sizeof *clients_fields; i++) {
        void *field = (char *)client + clients_fields[i].offset;
        int64_t number;
        if (!bytes_is(name, clients_fields[i].name))
            continue;
        if (!clients_fields[i].number)
            memcpy(field, &value, sizeof value);
        else if (number_parse(value, &number))
            memcpy(field, &number, sizeof number);
    }
}

/* Moves slotctl's own connections, several per node, to the end. */
static void clients_put_slotctl_last(struct clients *clients)
{
    size_t size = (size_t)clients->count * sizeof *clients->items;
    struct client_row *all = memory_copy(clients->items, size);
    int count = 0;
    for (int last = 0; last < 2; last++)
        for (int i = 0; i < clients->count; i++)
            if (client_name_is_slotctl(all[i].name) == (last == 1))
                clients->items[count++] = all[i];
    free(all);
}

static int clients_compare_keys(const void *a, const void *b)
{
    uint64_t one = ((const struct client_row *)a)->key, other = ((const struct client_row *)b)->key;
    return (one > other) - (one < other);
}

/* The user isn't interested in slotctl's own activity. */
static void clients_measure(struct client_row *client, const struct client_row *before)
{
    int64_t ms = before != NULL ? client->told_at - before->told_at : -1;
    if (ms == 0) { /* the same answer */
        client->ops = before->ops;
        client->traffic = before->traffic;
    } else if (ms > 0 && client->commands >= 0 && !client_name_is_slotctl(client->name)) {
        int64_t bytes = client->received - before->received + client->sent - before->sent;
        client->ops = (double)(client->commands - before->commands) * 1000 / (double)ms;
        client->traffic = (double)bytes * 1000 / (double)ms;
    }
}

/* before: the clients from the previous call, which get sorted here. The nodes that they name may
 * be gone. */
static void clients_measure_all(struct clients *clients, struct client_row *before, int count)
{
    clients->has_rates = false;
    if (count > 0)
        qsort(before, (size_t)count, sizeof *before, clients_compare_keys);
    for (int i = 0; i < clients->count; i++) {
        struct client_row *client = &clients->items[i];
        clients_measure(client, count == 0 ? NULL
                                           : bsearch(client, before, (size_t)count, sizeof *before,
                                                 clients_compare_keys));
        clients->has_rates |= client->ops >= 0;
    }
}

void clients_read(struct clients *clients, const struct node_query *answers)
{
    struct clients before = *clients;
    *clients = (struct clients){};
    for (size_t i = 0; i < node_query_count(answers); i++) {
        const struct node_answer *node = node_query_at(answers, i);
        struct bytes text;
        if (!reply_text(node->questions[0].reply, &text))
            continue;
        for (const char *at = text.data, *end = at + text.len, *stop; at < end; at = stop + 1) {
            stop = memchr(at, '\n', (size_t)(end - at));
            stop = stop != NULL ? stop : end;
            struct client_row client = { .node = node,
                .memory = -1,
                .output = -1,
                .commands = -1,
                .told_at = node->questions[0].answered_at,
                .ops = -1,
                .traffic = -1 };
            struct bytes line = { at, (size_t)(stop - at) }, name, value;
            while (reply_next_client_field(&line, &name, &value))
                clients_read_field(&client, name, value);
            if (client.id == 0)
                continue;
            client.key =
                list_id_add(list_id_add_text(0, node->id.text), &client.id, sizeof client.id);
            MEMORY_RESERVE(clients->items, clients->capacity, clients->count + 1);
            clients->items[clients->count++] = client;
        }
    }
    clients_measure_all(clients, before.items, before.count);
    free(before.items);
    if (clients->count > 0)
        clients_put_slotctl_last(clients);
}

struct bytes clients_host(const struct client_row *client)
{
    struct bytes host = client->address;
    while (host.len > 0 && host.data[host.len - 1] != ':')
        host.len--;
    return host.len > 1 ? (struct bytes){ host.data, host.len - 1 } : client->address;
}

static int clients_compare_hosts(const void *a, const void *b)
{
    const struct client_row *one = *(const struct client_row *const *)a,
                            *other = *(const struct client_row *const *)b;
    int order = bytes_compare(clients_host(one), clients_host(other));
    return order != 0 ? order : strcmp(one->node->id.text, other->node->id.text);
}

void clients_sum(struct client_hosts *hosts, const struct clients *clients)
{
    const struct client_row **sorted = memory_alloc((size_t)clients->count * sizeof *sorted + 1);
    for (int i = 0; i < clients->count; i++)
        sorted[i] = &clients->items[i];
    qsort(sorted, (size_t)clients->count, sizeof *sorted, clients_compare_hosts);
    hosts->count = 0;
    for (int i = 0; i < clients->count; i++) {
        const struct client_row *client = sorted[i];
        struct client_host *host = hosts->count > 0 ? &hosts->items[hosts->count - 1] : NULL;
        bool another = host == NULL || !bytes_equal(host->host, clients_host(client));
        if (another) {
            MEMORY_RESERVE(hosts->items, hosts->capacity, hosts->count + 1);
            host = &hosts->items[hosts->count++];
            *host = (struct client_host){
                .host = clients_host(client), .idle = client->idle, .ops = -1, .traffic = -1
            };
        }
        host->nodes += another || sorted[i - 1]->node != client->node;
        host->clients++;
        host->idle = client->idle < host->idle ? client->idle : host->idle;
        host->memory += client->memory > 0 ? client->memory : 0;
        host->output += client->output > 0 ? client->output : 0;
        if (client->ops >= 0) {
            host->ops = fmax(host->ops, 0) + client->ops;
            host->traffic = fmax(host->traffic, 0) + client->traffic;
        }
    }
    free(sorted);
}

/* --- The list of clients --- */

static const struct client_row *clients_at(const void *items, int item)
{
    return &((const struct clients *)items)->items[item];
}

static uint64_t clients_id(const void *items, int item)
{
    return clients_at(items, item)->key;
}

static void clients_write_bytes(struct list_cell *cell, struct bytes text)
{
    snprintf(cell->text, sizeof cell->text, "%.*s", BYTES_SHOWN(text, sizeof cell->text - 1));
}

static void clients_write_seconds(struct list_cell *cell, int64_t seconds)
{
    struct format text;
    snprintf(cell->text, sizeof cell->text, "%s", format_seconds(&text, seconds * 1000));
}

static void clients_write_size(struct list_cell *cell, int64_t size)
{
    struct format text;
    snprintf(cell->text, sizeof cell->text, "%s", format_bytes(&text, size));
}

/* Writes nothing if the rate isn't known. */
static void clients_write_ops_of(struct list_cell *cell, double ops)
{
    struct format text;
    if (ops >= 0)
        snprintf(cell->text, sizeof cell->text, "%s", format_short(&text, ops));
}

static void clients_write_traffic_of(struct list_cell *cell, double bytes)
{
    struct format text;
    if (bytes >= 0)
        snprintf(cell->text, sizeof cell->text, "%s/s", format_bytes(&text, (int64_t)bytes));
}

static void clients_write_address(const void *items, int item, struct list_cell *cell)
{
    clients_write_bytes(cell, clients_at(items, item)->address);
}

static void clients_write_name(const void *items, int item, struct list_cell *cell)
{
    const struct client_row *client = clients_at(items, item);
    clients_write_bytes(cell, client->name);
    if (client_name_is_slotctl(client->name))
        cell->style = theme_style(ROLE_DIM);
}

static void clients_write_node(const void *items, int item, struct list_cell *cell)
{
    snprintf(cell->text, sizeof cell->text, "%s", clients_at(items, item)->node->name);
}

/* Replicas, the connection to a primary, and slotctl itself look like clients, too. */
static void clients_write_command(const void *items, int item, struct list_cell *cell)
{
    const struct client_row *client = clients_at(items, item);
    bool replica = client->flags.len > 0 && memchr(client->flags.data, 'S', client->flags.len);
    bool primary = client->flags.len > 0 && memchr(client->flags.data, 'M', client->flags.len);
    clients_write_bytes(cell, replica                                ? BYTES("(replica)")
                              : primary                              ? BYTES("(primary)")
                              : client_name_is_slotctl(client->name) ? BYTES("(slotctl)")
                                                                     : client->command);
    if (client_name_is_slotctl(client->name))
        cell->style = theme_style(ROLE_DIM);
}

static void clients_write_user(const void *items, int item, struct list_cell *cell)
{
    clients_write_bytes(cell, clients_at(items, item)->user);
    cell->style = theme_style(ROLE_DIM);
}

static void clients_write_age(const void *items, int item, struct list_cell *cell)
{
    clients_write_seconds(cell, clients_at(items, item)->age);
}

static double clients_rank_age(const void *items, int item)
{
    return (double)clients_at(items, item)->age;
}

static void clients_write_idle(const void *items, int item, struct list_cell *cell)
{
    clients_write_seconds(cell, clients_at(items, item)->idle);
}

static double clients_rank_idle(const void *items, int item)
{
    return (double)clients_at(items, item)->idle;
}

static void clients_write_memory(const void *items, int item, struct list_cell *cell)
{
    clients_write_size(cell, clients_at(items, item)->memory);
}

static double clients_rank_memory(const void *items, int item)
{
    return (double)clients_at(items, item)->memory;
}

static void clients_write_output(const void *items, int item, struct list_cell *cell)
{
    clients_write_size(cell, clients_at(items, item)->output);
}

static double clients_rank_output(const void *items, int item)
{
    return (double)clients_at(items, item)->output;
}

static void clients_write_ops(const void *items, int item, struct list_cell *cell)
{
    clients_write_ops_of(cell, clients_at(items, item)->ops);
}

static double clients_rank_ops(const void *items, int item)
{
    return clients_at(items, item)->ops;
}

static void clients_write_traffic(const void *items, int item, struct list_cell *cell)
{
    clients_write_traffic_of(cell, clients_at(items, item)->traffic);
}

static double clients_rank_traffic(const void *items, int item)
{
    return clients_at(items, item)->traffic;
}

static const struct list_column clients_columns[] = {
    { "client", LIST_FIT, .write = clients_write_address },
    { "name", LIST_FIT, .write = clients_write_name, .drop = 3 },
    { "node", LIST_FIT, .write = clients_write_node, .drop = 1 },
    { "last command", LIST_REST, .write = clients_write_command },
    { "ops/s", 5, .right = true, .down = true, .optional = true, .write = clients_write_ops,
        .rank = clients_rank_ops },
    [CLIENTS_BY_TRAFFIC] = { "traffic", 9, .right = true, .down = true, .optional = true,
        .write = clients_write_traffic, .rank = clients_rank_traffic },
    { "idle", 5, .right = true, .write = clients_write_idle, .rank = clients_rank_idle },
    { "age", 5, .right = true, .down = true, .write = clients_write_age, .rank = clients_rank_age,
        .drop = 4 },
    { "memory", 7, .right = true, .down = true, .write = clients_write_memory,
        .rank = clients_rank_memory, .drop = 2 },
    { "waiting", 7, .right = true, .down = true, .write = clients_write_output,
        .rank = clients_rank_output, .drop = 5 },
    { "user", LIST_FIT, .write = clients_write_user, .drop = 6 },
    {},
};

static bool clients_is_from_host(const void *items, int item, const char *host)
{
    return bytes_equal(clients_host(clients_at(items, item)), bytes_of(host));
}

const struct list_kind clients_kind = { .columns = clients_columns,
    .id = clients_id,
    .is_in_group = clients_is_from_host,
    .marks = true,
    .keeps_top = true };

/* --- The list of hosts --- */

static const struct client_host *clients_host_at(const void *items, int item)
{
    return &((const struct client_hosts *)items)->items[item];
}

static uint64_t clients_host_id(const void *items, int item)
{
    struct bytes host = clients_host_at(items, item)->host;
    return list_id_add(0, host.data, host.len);
}

static void clients_write_host(const void *items, int item, struct list_cell *cell)
{
    clients_write_bytes(cell, clients_host_at(items, item)->host);
}

static void clients_write_count(const void *items, int item, struct list_cell *cell)
{
    struct format count;
    snprintf(cell->text, sizeof cell->text, "%s",
        format_count(&count, clients_host_at(items, item)->clients));
}

static double clients_rank_count(const void *items, int item)
{
    return clients_host_at(items, item)->clients;
}

static void clients_write_nodes(const void *items, int item, struct list_cell *cell)
{
    snprintf(cell->text, sizeof cell->text, "%d", clients_host_at(items, item)->nodes);
}

static double clients_rank_nodes(const void *items, int item)
{
    return clients_host_at(items, item)->nodes;
}

static void clients_write_host_idle(const void *items, int item, struct list_cell *cell)
{
    clients_write_seconds(cell, clients_host_at(items, item)->idle);
}

static double clients_rank_host_idle(const void *items, int item)
{
    return (double)clients_host_at(items, item)->idle;
}

static void clients_write_host_memory(const void *items, int item, struct list_cell *cell)
{
    clients_write_size(cell, clients_host_at(items, item)->memory);
}

static double clients_rank_host_memory(const void *items, int item)
{
    return (double)clients_host_at(items, item)->memory;
}

static void clients_write_host_output(const void *items, int item, struct list_cell *cell)
{
    clients_write_size(cell, clients_host_at(items, item)->output);
}

static double clients_rank_host_output(const void *items, int item)
{
    return (double)clients_host_at(items, item)->output;
}

static void clients_write_host_ops(const void *items, int item, struct list_cell *cell)
{
    clients_write_ops_of(cell, clients_host_at(items, item)->ops);
}

static double clients_rank_host_ops(const void *items, int item)
{
    return clients_host_at(items, item)->ops;
}

static void clients_write_host_traffic(const void *items, int item, struct list_cell *cell)
{
    clients_write_traffic_of(cell, clients_host_at(items, item)->traffic);
}

static double clients_rank_host_traffic(const void *items, int item)
{
    return clients_host_at(items, item)->traffic;
}

static const struct list_column client_hosts_columns[] = {
    { "host", LIST_FIT, .write = clients_write_host },
    [CLIENT_HOSTS_BY_COUNT] = { "clients", 7, .right = true, .down = true,
        .write = clients_write_count, .rank = clients_rank_count },
    { "nodes", 5, .right = true, .down = true, .write = clients_write_nodes,
        .rank = clients_rank_nodes, .drop = 2 },
    { "ops/s", 5, .right = true, .down = true, .optional = true, .write = clients_write_host_ops,
        .rank = clients_rank_host_ops },
    [CLIENT_HOSTS_BY_TRAFFIC] = { "traffic", 9, .right = true, .down = true, .optional = true,
        .write = clients_write_host_traffic, .rank = clients_rank_host_traffic },
    { "idle", 5, .right = true, .write = clients_write_host_idle, .rank = clients_rank_host_idle },
    { "memory", 7, .right = true, .down = true, .write = clients_write_host_memory,
        .rank = clients_rank_host_memory },
    { "waiting", 7, .right = true, .down = true, .write = clients_write_host_output,
        .rank = clients_rank_host_output, .drop = 1 },
    {},
};

const struct list_kind client_hosts_kind = {
    .columns = client_hosts_columns, .id = clients_host_id, .keeps_top = true
};
