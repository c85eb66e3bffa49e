/* Replicas that another shard can do without. */
#ifndef CONSOLE_MODEL_SPARE_H
#define CONSOLE_MODEL_SPARE_H

#include "console/model/model.h"

/* The replica that should move to this shard, because its own shard has others; if possible one
 * that isn't on the host of the shard's primary. MODEL_NOBODY: there is none. */
int spare_find_replica(const struct model *model, int shard);
/* For a shard that is entirely on one host: finds one of its replicas, and a replica of another
 * shard on another host, that can be swapped so that neither shard is on a single host. False:
 * there are none. */
bool spare_find_swap(const struct model *model, int shard, int *own, int *other);

#endif
