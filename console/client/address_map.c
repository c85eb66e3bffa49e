/* A row with a port takes precedence over one for the whole host. Among equal rows the last one
 * wins, so the command line overrides the user's file. */
#include "console/client/address_map.h"

#include "console/client/seeds.h"
#include <string.h>

static bool address_map_add_one(struct address_map *map, struct bytes text, struct error *error)
{
    const char *equals = text.len > 0 ? memchr(text.data, '=', text.len) : NULL;
    if (equals == NULL) {
        return error_set(error,
            "\"%.*s\" is not a valid mapping: use ANNOUNCED=REACHABLE, for example "
            "10.0.0.1:6379=localhost:7001",
            text.len < 80 ? (int)text.len : 80, text.data);
    }
    if (map->count == ADDRESS_MAP_MAX)
        return error_set(error, "more than %d addresses are mapped", ADDRESS_MAP_MAX);
    struct bytes from = { text.data, (size_t)(equals - text.data) };
    struct bytes to = { equals + 1, text.len - from.len - 1 };
    struct address *left = &map->from[map->count], *right = &map->to[map->count];
    if (!seeds_parse_node(from, left, error) || !seeds_parse_node(to, right, error))
        return false;
    if (left->port == 0 && right->port != 0) {
        return error_set(error,
            "\"%.*s\" maps all ports of a host to one port; specify the announced port too",
            text.len < 80 ? (int)text.len : 80, text.data);
    }
    map->count++;
    return true;
}

bool address_map_add(struct address_map *map, struct bytes text, struct error *error)
{
    const char *comma;
    while ((comma = text.len > 0 ? memchr(text.data, ',', text.len) : NULL) != NULL) {
        struct bytes one = { text.data, (size_t)(comma - text.data) };
        if (!address_map_add_one(map, one, error))
            return false;
        text = (struct bytes){ comma + 1, text.len - one.len - 1 };
    }
    return address_map_add_one(map, text, error);
}

struct address address_map_find(const struct address_map *map, const struct address *address)
{
    const struct address *found = NULL;
    bool exact = false;
    for (size_t i = 0; i < map->count; i++) {
        bool same_host = strcmp(map->from[i].ip, address->ip) == 0;
        if (same_host && map->from[i].port == address->port) {
            found = &map->to[i];
            exact = true;
        } else if (same_host && map->from[i].port == 0 && !exact) {
            found = &map->to[i];
        }
    }
    struct address to = found != NULL ? *found : *address;
    if (to.port == 0)
        to.port = address->port;
    return to;
}
