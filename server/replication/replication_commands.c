/* The table of the replication commands. */
#include "server/replication/failover.h"
#include "server/replication/psync.h"
#include "server/replication/replconf.h"
#include "server/replication/replicaof.h"
#include "server/replication/replication_info.h"
#include "server/replication/wait.h"
#include "server/request/command_rows.h"

static const struct command_arg host_port_args[] = { ARG("host", ARG_STRING),
    ARG("port", ARG_INTEGER), {} };
static const struct command_arg no_one_args[] = { TOKEN("no", "NO"), TOKEN("one", "ONE"), {} };
static const struct command_arg replicaof_args[] = { { "host-port", ARG_BLOCK, 0, NULL, 0, NULL,
                                                         host_port_args },
    { "no-one", ARG_BLOCK, 0, NULL, 0, NULL, no_one_args }, {} };
static const struct command_arg target_args[] = { ARG("host", ARG_STRING), ARG("port", ARG_INTEGER),
    OPTION("force", ARG_PURE_TOKEN, "FORCE", NULL), {} };

enum {
    ROLE_FLAGS =
        CMD_ADMIN | CMD_NOSCRIPT | CMD_STALE | CMD_NO_ASYNC_LOADING | CMD_PARKS | CMD_AFTER_PARKED,
    SYNC_FLAGS = CMD_ADMIN | CMD_NOSCRIPT | CMD_NO_ASYNC_LOADING | CMD_NO_MULTI,
};

/* clang-format off */
const struct command replication_commands[] = {
    { "replicaof", replicaof_run, 3, ROLE_FLAGS,
        .group = "server",
        .since = "5.0.0",
        .complexity = "O(1)",
        .summary = "Makes this node a replica of another one, or a primary",
        .args = ARGS({ "args", ARG_ONEOF, 0, NULL, 0, NULL, replicaof_args }) },
    { "slaveof", replicaof_run, 3, ROLE_FLAGS,
        .group = "server",
        .since = "1.0.0",
        .complexity = "O(1)",
        .summary = "Makes this node a replica of another one, or a primary",
        .args = ARGS({ "args", ARG_ONEOF, 0, NULL, 0, NULL, replicaof_args }),
        .deprecated_since = "5.0.0",
        .replaced_by = "`REPLICAOF`" },
    { "psync", psync_run, -3, SYNC_FLAGS,
        .group = "server",
        .since = "2.8.0",
        .from_replica = true,
        .summary = "Attaches a replica that may continue from an offset it already has",
        .args = ARGS(ARG("replicationid", ARG_STRING), ARG("offset", ARG_INTEGER)) },
    { "sync", psync_run, 1, SYNC_FLAGS,
        .group = "server",
        .since = "1.0.0",
        .from_replica = true,
        .summary = "Attaches a replica that needs a snapshot of all data" },
    { "replconf", replconf_run, -1,
        CMD_ADMIN | CMD_NOSCRIPT | CMD_LOADING | CMD_STALE | CMD_ALLOW_BUSY,
        .group = "server",
        .since = "3.0.0",
        .is_internal = true,
        .from_replica = true,
        .complexity = "O(1)",
        .summary = "Describes a replica to its primary, or acknowledges an offset" },
    { "role", replication_info_role, 1,
        CMD_NOSCRIPT | CMD_LOADING | CMD_STALE | CMD_FAST | CMD_AFTER_PARKED,
        .categories = "@admin @dangerous",
        .group = "server",
        .since = "2.8.12",
        .complexity = "O(1)",
        .summary = "Returns the replication role of this node and its replicas or its primary" },
    { "failover", failover_run, -1, CMD_ADMIN | CMD_NOSCRIPT | CMD_STALE,
        .group = "server",
        .since = "6.2.0",
        .complexity = "O(1)",
        .summary = "Makes one of this node's replicas the primary, without losing writes",
        .args = ARGS({ "target", ARG_BLOCK, ARG_OPTIONAL, "TO", 0, NULL, target_args },
            OPTION("abort", ARG_PURE_TOKEN, "ABORT", NULL),
            OPTION("milliseconds", ARG_INTEGER, "TIMEOUT", NULL)) },
    { "wait", wait_replicas, 3, CMD_BLOCKING,
        .categories = "@connection",
        .group = "generic",
        .since = "3.0.0",
        .complexity = "O(1)",
        .summary = "Waits until replicas have acknowledged the writes of this connection",
        .tips = TIPS("request_policy:all_shards", "response_policy:agg_min"),
        .args = ARGS(ARG("numreplicas", ARG_INTEGER), ARG("timeout", ARG_INTEGER)) },
    { "waitaof", wait_aof, 4, CMD_BLOCKING,
        .categories = "@connection",
        .group = "generic",
        .since = "7.2.0",
        .complexity = "O(1)",
        .summary = "Waits until the writes of this connection are on disk here and on replicas",
        .tips = TIPS("request_policy:all_shards", "response_policy:agg_min"),
        .args = ARGS(ARG("numlocal", ARG_INTEGER), ARG("numreplicas", ARG_INTEGER),
            ARG("timeout", ARG_INTEGER)) },
    {},
};
/* clang-format on */
