#include "console/client/alias.h"

#include "common/memory.h"

struct alias *alias_find(const struct aliases *aliases, const struct address *address)
{
    for (size_t i = 0; i < aliases->count; i++)
        if (address_equal(&aliases->items[i].address, address))
            return &aliases->items[i];
    return NULL;
}

void alias_set(struct aliases *aliases, struct alias alias)
{
    struct alias *known = alias_find(aliases, &alias.address);
    if (known != NULL) {
        alias.is_shared = known->is_shared;
        *known = alias;
    } else if (!address_equal(&alias.address, &alias.announced)) {
        MEMORY_RESERVE(aliases->items, aliases->capacity, aliases->count + 1);
        aliases->items[aliases->count++] = alias;
    }
}

bool alias_has_replied(const struct alias *alias, struct bytes cluster_nodes)
{
    while (cluster_nodes.len > 0) {
        struct bytes line = bytes_cut(&cluster_nodes, '\n'), id = bytes_cut(&line, ' ');
        bytes_cut(&line, ' '); /* the address; the flags follow */
        if (bytes_is(id, alias->id.text))
            return bytes_start_with(line, BYTES("myself"));
    }
    return false;
}
