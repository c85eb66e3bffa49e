#include "console/model/probe_shards.h"

#include "common/node_id.h"
#include "console/client/reply.h"
#include "console/model/shards.h"

/* Looks up a name in a RESP2 map, in which names and values alternate. NULL: not found. */
static const redisReply *probe_shards_value(const redisReply *map, const char *name)
{
    struct bytes text;
    for (size_t i = 0; i + 1 < map->elements; i += 2)
        if (reply_text(map->element[i], &text) && bytes_is(text, name))
            return map->element[i + 1];
    return NULL;
}

static bool probe_shards_read_node(const redisReply *node, struct node_id *id, bool *failed)
{
    struct bytes text, health;
    const redisReply *named = probe_shards_value(node, "id");
    *failed = reply_text(probe_shards_value(node, "health"), &health) && bytes_is(health, "fail");
    return reply_text(named, &text) && node_id_parse(text, id);
}

void probe_shards_write(const redisReply *reply, struct buffer *out)
{
    for (size_t s = 0; s < reply->elements; s++) {
        const redisReply *nodes = probe_shards_value(reply->element[s], "nodes");
        struct node_id works = {}, id;
        bool failed;
        for (size_t i = 0; nodes != NULL && i < nodes->elements; i++)
            if (probe_shards_read_node(nodes->element[i], &id, &failed) && !failed)
                works = id;
        for (size_t i = 0; node_id_is_set(&works) && i < nodes->elements; i++)
            if (probe_shards_read_node(nodes->element[i], &id, &failed) && failed)
                buffer_printf(out, "%s %s\n", id.text, works.text);
    }
}

void probe_shards_read_offsets(const redisReply *reply, struct model *model)
{
    for (size_t s = 0; s < reply->elements; s++) {
        const redisReply *nodes = probe_shards_value(reply->element[s], "nodes");
        for (size_t i = 0; nodes != NULL && i < nodes->elements; i++) {
            const redisReply *offset = probe_shards_value(nodes->element[i], "replication-offset");
            struct node_id id;
            bool failed;
            if (offset != NULL && probe_shards_read_node(nodes->element[i], &id, &failed))
                model_shards_add_offset(model, &id, offset->integer);
        }
    }
}
