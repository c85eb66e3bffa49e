/* Which shard a lost primary was in. A node that was down when its replica took over has no primary
 * yet, so CLUSTER NODES doesn't show its shard. CLUSTER SHARDS does, except with Redis 7.0. It also has
 * the last replication offset that a lost node has announced. */
#ifndef CONSOLE_MODEL_PROBE_SHARDS_H
#define CONSOLE_MODEL_PROBE_SHARDS_H

#include "common/buffer.h"
#include <hiredis/hiredis.h>

struct model;

/* Writes a line "LOST OTHER" for each lost node in a node's answer to CLUSTER SHARDS: its ID, and
 * that of another node of its shard. */
void probe_shards_write(const redisReply *reply, struct buffer *out);

/* Passes the offsets in that answer to model_shards_add_offset. */
void probe_shards_read_offsets(const redisReply *reply, struct model *model);

#endif
