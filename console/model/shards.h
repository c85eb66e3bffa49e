/* Groups primaries and their replicas into shards. Part of the merge. */
#ifndef CONSOLE_MODEL_SHARDS_H
#define CONSOLE_MODEL_SHARDS_H

#include "console/model/model.h"

struct model_known_shards;

/* Rebuilds model->shards and logs failovers. Nodes must have their slots, see model_slots_count. */
void model_shards_group(struct model *model, int64_t now, int64_t wall);
/* Computes the figures of all shards: slots, keys, memory, operations per second. */
void model_shards_sum(struct model *model);
/* Adds the current operations per second to the histories of the cluster and of each shard. */
void model_shards_sample(struct model *model);
/* Takes what a node has said about the shards of lost nodes, see probe_shards.h. */
void model_shards_add_lost(struct model *model, struct bytes lines);
/* Takes the replication offset of a node as another node has last heard it on the bus. */
void model_shards_add_offset(struct model *model, const struct node_id *id, int64_t offset);
/* The highest such offset; 0: there is none. */
int64_t model_shards_offset(const struct model *model, const struct node_id *id);
/* Copies the letters from another model of the same cluster to a model that knows no shards yet. */
void model_shards_copy_letters(struct model *model, const struct model *from);
/* Adds a shard that an earlier console has seen, with its number, to a model that knows no shards
 * yet. It may be from any cluster: shards of other clusters are dropped. The first member was its
 * primary. */
struct model_saved_shard {
    unsigned number;
    unsigned used;          /* what model_shards_used returned then */
    struct node_id cluster; /* the same for all shards that were saved together; empty: not known */
    int slot;               /* the middle one of its slots; -1: it had none */
};
void model_shards_restore(struct model *model, const struct model_saved_shard *saved,
    const struct node_id *members, size_t count);
/* One more than the highest number of any shard that has had slots, even if it is dissolved. */
unsigned model_shards_used(const struct model *model);
/* Takes the numbers that another console gives the shards, and its model_shards_used. A shard is
 * named by the first digits of the ID of any of its nodes. They replace our numbers at the next
 * merge if that console knows of more shards than this one, unless they reorder shards from
 * model_shards_restore: such a shard may only pass others by getting a number that is new here.
 * `numbers` is copied. */
struct model_shard_number {
    unsigned number;
    char node[9];
};
void model_shards_offer(
    struct model *model, unsigned used, const struct model_shard_number *numbers, size_t count);
void model_shards_free(struct model_known_shards *known); /* NULL is fine */

#endif
