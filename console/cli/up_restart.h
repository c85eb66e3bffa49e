/* The part of up that starts nodes without losing the keys that they had before. The functions that
 * return an int return an exit code, and all set the command's error if they fail. */
#ifndef CONSOLE_CLI_UP_RESTART_H
#define CONSOLE_CLI_UP_RESTART_H

#include "console/cli/cli_command.h"
#include "console/operation/local.h"

/* A running replica, before its primary is started. */
struct up_replica {
    bool is_known;           /* it has answered INFO */
    bool must_save;          /* it has keys, but no append-only file */
    int64_t persistent_keys; /* those without an expiry */
};

struct up {
    struct cli *cli;
    const char *dir;
    int64_t count, replicas;
    uint16_t ports[LOCAL_NODES_MAX]; /* the names of the nodes' folders, in ascending order */
    struct address nodes[LOCAL_NODES_MAX];
    char server[LOCAL_PATH_MAX];
    char down[LOCAL_PATH_MAX + 40]; /* the command that stops the nodes */
    bool running[LOCAL_NODES_MAX];  /* before anything was started */
    unsigned stopped;               /* how many were not */
    bool started[LOCAL_NODES_MAX];
    bool adds_nodes;                  /* some had no directory yet */
    bool is_outside[LOCAL_NODES_MAX]; /* it isn't a member of the cluster */
    struct up_replica before[LOCAL_NODES_MAX];
    char creating[LOCAL_PATH_MAX + 16]; /* a file that exists while the cluster is being created */
    char copy[LOCAL_PATH_MAX];          /* of the nodes' previous files; empty: none was needed */
    bool has_saved;                     /* a replica has written its RDB file for that copy */
};

/* Replaces cli->model by a polled model of these nodes, instead of those of -h and -p. members: more
 * nodes to ask, or NULL. Returns NULL if no node answers. */
struct model *up_model(struct up *up, const struct topology *members);
/* Fails if starting a stopped node could empty a running replica. Otherwise, sets up->before. */
int up_check_restarts(struct up *up);
/* Copies the files of the stopped nodes. If one of them is a primary, it also copies those of the
 * running replicas. slotd needs no copy, because it saves its keys before a resynchronization could
 * lose them. */
int up_copy_files(struct up *up);
/* Starts the stopped nodes, and waits until they answer. */
bool up_start_nodes(struct up *up);
/* Fails if keys that slotctl has seen earlier are missing since that time. code: the result of
 * waiting for the cluster, which is returned otherwise. */
int up_check_losses(struct up *up, int64_t since, int code);

#endif
