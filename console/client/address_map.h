/* Where to connect instead of the addresses that nodes announce, for clusters in containers or
 * behind tunnels. */
#ifndef CONSOLE_CLIENT_ADDRESS_MAP_H
#define CONSOLE_CLIENT_ADDRESS_MAP_H

#include "common/address.h"
#include <stddef.h>

enum { ADDRESS_MAP_MAX = 64 };

struct address_map {
    struct address from[ADDRESS_MAP_MAX]; /* port 0: all ports of this host */
    struct address to[ADDRESS_MAP_MAX];   /* port 0: the same port */
    size_t count;
};

/* Adds FROM=TO,..., where both are HOST or HOST:PORT. */
bool address_map_add(struct address_map *map, struct bytes text, struct error *error);
/* Returns where to connect for this address: the address itself if it isn't mapped. */
struct address address_map_find(const struct address_map *map, const struct address *address);

#endif
