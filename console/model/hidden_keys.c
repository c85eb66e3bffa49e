/* Hidden keys are the difference between a node's total and the keys of its slots. Both numbers
 * must be from the same moment. Redis runs requests that arrive together without serving other
 * clients in between; in case they haven't, the total is read before and after the others.
 *
 * While slots are arriving, or the keys of migrated slots are being deleted, a difference is
 * normal, and nothing counts as hidden. If an atomic migration is the cause, the count is marked as
 * postponed. */
#include "console/model/hidden_keys.h"

#include "console/client/reply.h"
#include "console/model/node.h"
#include <stdlib.h>
#include <string.h>

enum { TOTAL_BEFORE, OWNED, OPEN_SLOTS, TASKS, TOTAL_AFTER };

const struct hidden_keys_request hidden_keys_requests[HIDDEN_KEYS_REQUESTS] = {
    [TOTAL_BEFORE] = { { { "INFO", 4 }, { "keyspace", 8 } }, 2 },
    [OWNED] = { { { "CLUSTER", 7 }, { "SLOT-STATS", 10 }, { "SLOTSRANGE", 10 }, { "0", 1 },
                    { "16383", 5 } },
        5 },
    [OPEN_SLOTS] = { { { "CLUSTER", 7 }, { "NODES", 5 } }, 2 },
    [TASKS] = { { { "CLUSTER", 7 }, { "INFO", 4 } }, 2 },
    [TOTAL_AFTER] = { { { "INFO", 4 }, { "keyspace", 8 } }, 2 },
};

/* A cluster of Redis has only database 0. */
static int64_t hidden_keys_read_total(struct bytes info)
{
    struct bytes value;
    return reply_field(info, "db0", &value) && bytes_start_with(value, BYTES("keys="))
               ? strtoll(value.data + strlen("keys="), NULL, 10)
               : 0;
}

int64_t hidden_keys_read_owned(const redisReply *reply)
{
    int64_t keys = 0;
    for (size_t i = 0; i < reply->elements; i++) {
        const redisReply *row = reply->element[i];
        struct bytes name;
        if (row->elements < 2 || row->element[1]->elements < 2 ||
            !reply_text(row->element[1]->element[0], &name) || !bytes_is(name, "key-count"))
            return -1;
        keys += row->element[1]->element[1]->integer;
    }
    return reply->type == REDIS_REPLY_ARRAY ? keys : -1;
}

/* CLUSTER NODES shows an importing slot as [slot-<-source]. */
static bool hidden_keys_is_importing(struct bytes nodes)
{
    return memmem(nodes.data, nodes.len, "-<-", 3) != NULL;
}

static bool hidden_keys_has_tasks(struct bytes info)
{
    return reply_field_number(info, "cluster_slot_migration_active_tasks", 0) > 0 ||
           reply_field_number(info, "cluster_slot_migration_active_trim_running", 0) > 0;
}

void hidden_keys_take(struct hidden_keys *hidden, unsigned request, const struct redisReply *reply,
    struct model_node *node)
{
    struct bytes text = { "", 0 };
    if (request == TOTAL_BEFORE)
        *hidden = (struct hidden_keys){ .is_exact = true };
    hidden->is_exact &= reply != NULL && (request == OWNED || reply_text(reply, &text));
    if (request == TASKS)
        node->hidden_keys_postponed = hidden_keys_has_tasks(text);
    if (request == TOTAL_AFTER)
        node->hidden_keys_unknown = !hidden->is_exact;
    if (!hidden->is_exact)
        return;
    if (request == TOTAL_BEFORE) {
        hidden->total = hidden_keys_read_total(text);
    } else if (request == OWNED) {
        hidden->owned = hidden_keys_read_owned(reply);
        hidden->is_exact = hidden->owned >= 0;
    } else if ((request == OPEN_SLOTS && hidden_keys_is_importing(text)) ||
               (request == TASKS && node->hidden_keys_postponed)) {
        hidden->owned = hidden->total;
    } else if (request == TOTAL_AFTER && hidden_keys_read_total(text) == hidden->total) {
        int64_t keys = hidden->total - hidden->owned;
        for (size_t i = 0; i < node->stray_count; i++)
            keys -= node->strays[i].keys;
        node->hidden_keys = keys > 0 ? keys : 0;
    }
}
