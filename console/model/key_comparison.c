#include "console/model/key_comparison.h"

#include "console/model/build.h"
#include <stdlib.h>

enum { LIMIT_MS = 200 };

void key_comparison_begin(
    struct key_comparison *comparison, const struct model_node *replica, int64_t now)
{
    *comparison = (struct key_comparison){ .started = now,
        .distance = INT64_MAX,
        .ignores_maxmemory = replica != NULL && model_node_ignores_maxmemory(replica) };
}

bool key_comparison_add(struct key_comparison *comparison, struct bytes info, int64_t now)
{
    struct model_figures *primary = &comparison->primary, *replica = &comparison->replica;
    model_build_figures(comparison->asks_replica ? replica : primary, info);
    if (!comparison->asks_replica && !comparison->has_both) {
        comparison->asks_replica = true;
        return true;
    }
    comparison->has_both = true;
    if (!replica->link_up ||
        (!comparison->ignores_maxmemory && model_are_full_caches(primary, replica)))
        return false;
    int64_t distance = model_keys_in_doubt(primary, replica);
    if (distance < comparison->distance) {
        comparison->distance = distance;
        comparison->missing = model_missing_between(primary, replica);
    }
    comparison->asks_replica = replica->offset != primary->offset
                                   ? replica->offset < primary->offset
                                   : replica->keys_margin > primary->keys_margin;
    return distance > 0 && now - comparison->started < LIMIT_MS;
}
