#include "console/model/permission.h"

#include "console/client/reply.h"

const struct permission_row permissions[PERMISSION_COUNT] = {
    [PERMISSION_INFO] = { "INFO", "memory, clients and replication", .has_own_finding = true },
    [PERMISSION_CONFIG] = { "CONFIG GET", "settings" },
    [PERMISSION_COUNT_KEYS] = { "CLUSTER COUNTKEYSINSLOT", "misplaced keys" },
    [PERMISSION_CLIENTS] = { "CLIENT LIST", "changes by another slotctl" },
    [PERMISSION_COMMANDS] = { "COMMAND LIST", "the load of replicas" },
    [PERMISSION_ACL_LOG] = { "ACL LOG", "why a primary rejects replicas" },
    [PERMISSION_MONITOR] = { "MONITOR", "hot keys" },
    [PERMISSION_STATE] = { "CLUSTER INFO", "the state of the cluster" },
    [PERMISSION_SHARDS] = { "CLUSTER SHARDS", "the shards of unreachable nodes" },
    [PERMISSION_SLOT_STATS] = { "CLUSTER SLOT-STATS", "the load of slots" },
    [PERMISSION_NAME] = { "CLIENT SETNAME", "announcements by another slotctl" },
    [PERMISSION_PING] = { "PING", "whether failed saves block writes" },
    [PERMISSION_NODES] = { "CLUSTER NODES", "the topology", .has_own_finding = true },
    [PERMISSION_FLAG] = { "READONLY", "whether another slotctl trusts this one" },
    [PERMISSION_USERS] = { "ACL LIST", "changes to ACL users" },
    [PERMISSION_VALKEY_JOBS] = { "CLUSTER GETSLOTMIGRATIONS", "atomic slot migrations" },
    [PERMISSION_REDIS_JOBS] = { "CLUSTER MIGRATION STATUS", "atomic slot migrations" },
    [PERMISSION_KEY_POSITIONS] = { "COMMAND INFO", "the keys in a sample of commands" },
    [PERMISSION_SELECT] = { "SELECT", "keys in other databases" },
};

void permission_keep(struct model_node *node, enum permission permission, bool refused)
{
    node->refused = (node->refused & ~(1u << permission)) | (unsigned)refused << permission;
}

bool permission_is_denial(const struct redisReply *reply)
{
    struct bytes text;
    return reply_error_is(reply, "NOPERM") ||
           (reply_is_error(reply) && reply_text(reply, &text) &&
               bytes_start_with(text, BYTES("ERR unknown command")));
}

bool permission_is_refused(const struct model_node *node, enum permission permission)
{
    return (node->refused >> permission & 1) != 0;
}
