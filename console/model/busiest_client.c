#include "console/model/busiest_client.h"

#include "common/memory.h"
#include "common/number.h"
#include "common/text.h"
#include "console/client/client.h"
#include "console/client/reply.h"
#include <stdlib.h>

struct client_traffic {
    int64_t id;
    double bytes;
    struct bytes host, name, user; /* point into the reply */
};

struct client_traffics {
    struct client_traffic *items; /* owned */
    size_t count, capacity;
};

/* False: the line doesn't describe an application's connection. */
static bool busiest_client_read_line(struct bytes line, struct client_traffic *client)
{
    struct bytes name, value;
    int64_t number;
    *client = (struct client_traffic){ .host = BYTES(""), .name = BYTES(""), .user = BYTES("") };
    while (reply_next_client_field(&line, &name, &value)) {
        if (bytes_is(name, "id")) {
            number_parse(value, &client->id);
        } else if (bytes_is(name, "addr")) {
            const char *colon = memrchr(value.data, ':', value.len);
            client->host = (struct bytes){ value.data, colon ? (size_t)(colon - value.data) : 0 };
        } else if (bytes_is(name, "name")) {
            client->name = value;
        } else if (bytes_is(name, "user")) {
            client->user = value;
        } else if (bytes_is(name, "tot-net-in") || bytes_is(name, "tot-net-out")) {
            client->bytes += number_parse(value, &number) ? (double)number : 0;
        } else if (bytes_is(name, "flags")) {
            for (size_t i = 0; i < value.len; i++)
                if (value.data[i] == 'S' || value.data[i] == 'M' || value.data[i] == 'O')
                    return false;
        }
    }
    return client->id != 0 && !client_name_is_slotctl(client->name);
}

static struct client_traffics busiest_client_read_list(struct bytes list)
{
    struct client_traffics all = {};
    for (const char *end; list.len > 0 && (end = memchr(list.data, '\n', list.len));) {
        size_t len = (size_t)(end - list.data);
        MEMORY_RESERVE(all.items, all.capacity, all.count + 1);
        all.count +=
            busiest_client_read_line((struct bytes){ list.data, len }, &all.items[all.count]);
        list = (struct bytes){ end + 1, list.len - len - 1 };
    }
    return all;
}

static int busiest_client_compare_ids(const void *a, const void *b)
{
    const struct client_traffic *left = a, *right = b;
    return left->id < right->id ? -1 : left->id > right->id;
}

static int busiest_client_compare_origins(const void *a, const void *b)
{
    const struct client_traffic *left = a, *right = b;
    int order = bytes_compare(left->host, right->host);
    order = order != 0 ? order : bytes_compare(left->name, right->name);
    return order != 0 ? order : bytes_compare(left->user, right->user);
}

/* Leaves in `now` the connections whose bytes have grown, and by how much. */
static void busiest_client_subtract(struct client_traffics *now, struct bytes before)
{
    struct client_traffics old = busiest_client_read_list(before);
    size_t kept = 0;
    if (old.count > 0)
        qsort(old.items, old.count, sizeof *old.items, busiest_client_compare_ids);
    for (size_t i = 0; i < now->count; i++) {
        struct client_traffic client = now->items[i];
        const struct client_traffic *earlier = NULL;
        if (old.count > 0)
            earlier =
                bsearch(&client, old.items, old.count, sizeof client, busiest_client_compare_ids);
        client.bytes -= earlier != NULL ? earlier->bytes : 0;
        if (client.bytes > 0)
            now->items[kept++] = client;
    }
    now->count = kept;
    free(old.items);
}

static void busiest_client_describe(
    const struct client_traffic *client, size_t connections, struct model_load *load)
{
    bool named = client->name.len > 0;
    text_print(load->client, sizeof load->client, "%.*s (%s%.*s%suser %.*s, %zu connection%s)",
        BYTES_SHOWN(client->host, 48), named ? "name " : "", BYTES_SHOWN(client->name, 32),
        named ? ", " : "", BYTES_SHOWN(client->user, 32), connections, connections == 1 ? "" : "s");
}

void busiest_client_find(
    struct bytes before, struct bytes after, double least, struct model_load *load)
{
    struct client_traffics all = busiest_client_read_list(after);
    double total = 0, most = 0;
    size_t busiest = 0, connections = 0;
    busiest_client_subtract(&all, before);
    if (all.count > 0)
        qsort(all.items, all.count, sizeof *all.items, busiest_client_compare_origins);
    for (size_t first = 0, end = 0; first < all.count; first = end) {
        double bytes = 0;
        while (end < all.count &&
               busiest_client_compare_origins(&all.items[first], &all.items[end]) == 0)
            bytes += all.items[end++].bytes;
        total += bytes;
        if (bytes > most) {
            most = bytes;
            busiest = first;
            connections = end - first;
        }
    }
    if (most > 0 && total >= least) {
        busiest_client_describe(&all.items[busiest], connections, load);
        load->client_percent = (unsigned)(most * 100 / total);
    }
    free(all.items);
}
