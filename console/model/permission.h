/* Commands that slotctl's user may not run on the nodes, and what can't be shown as a result. */
#ifndef CONSOLE_MODEL_PERMISSION_H
#define CONSOLE_MODEL_PERMISSION_H

#include "console/model/node.h"

struct redisReply;

enum permission {
    PERMISSION_INFO,
    PERMISSION_CONFIG,
    PERMISSION_COUNT_KEYS,
    PERMISSION_CLIENTS,
    PERMISSION_COMMANDS,
    PERMISSION_ACL_LOG,
    PERMISSION_MONITOR,
    PERMISSION_STATE,
    PERMISSION_SHARDS,
    PERMISSION_SLOT_STATS,
    PERMISSION_NAME,
    PERMISSION_PING,
    PERMISSION_NODES,
    PERMISSION_FLAG,
    PERMISSION_USERS,
    PERMISSION_VALKEY_JOBS,
    PERMISSION_REDIS_JOBS,
    PERMISSION_KEY_POSITIONS,
    PERMISSION_SELECT,
    PERMISSION_COUNT
};

struct permission_row {
    const char *command, *shows; /* "CONFIG GET"; what it would show: "settings" */
    bool has_own_finding;        /* a denial is reported as node-refuses */
};
extern const struct permission_row permissions[PERMISSION_COUNT];

/* Stores whether the node refuses this command to the user. */
void permission_keep(struct model_node *node, enum permission permission, bool refused);
/* Whether the reply, which may be NULL, says that the user may not run the command, or that it has
 * been renamed or disabled. */
bool permission_is_denial(const struct redisReply *reply);
bool permission_is_refused(const struct model_node *node, enum permission permission);

#endif
