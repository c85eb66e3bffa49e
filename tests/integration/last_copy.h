/* What the tests in last_copy_*.c share. Their subject is that a node without data must not replace
 * one that has it. */
#ifndef TESTS_INTEGRATION_LAST_COPY_H
#define TESTS_INTEGRATION_LAST_COPY_H

#include "tests/support/cluster.h"
#include "tests/support/file.h"
#include "tests/support/wait.h"
#include <glob.h>

enum { KEYS = 300 };

/* A node's brief absence goes unnoticed. (The delay is for redis-server.) */
static const char *const long_timeout = "cluster-node-timeout 15000\nrepl-diskless-sync-delay 0\n";

static const char increment[] = "appendonlydir/appendonly.aof.1.incr.aof";

/* Kills the primary, whose file then lacks a write that the replica has. */
static inline void lose_last_write(struct node *primary, struct node *replica)
{
    node_expect(primary, "OK", "SET {b1}last old");
    long size = file_size(node_path(primary, increment));
    node_expect(primary, "OK", "SET {b1}last new");
    wait_until(20000, node_in_sync(replica, primary));
    node_kill(primary);
    file_truncate(node_path(primary, increment), size);
}

static inline void disconnect_replica(struct node *replica, struct node *primary)
{
    wait_until(20000, node_in_sync(replica, primary));
    node_expect(replica, "OK", "CONFIG SET masteruser nobody masterauth wrong");
    node_expect(replica, "1", "CLIENT KILL TYPE master");
}

static inline size_t count_copies(struct node *node)
{
    glob_t copies = {};
    glob(node_path(node, "dump.rdb.replaced-*"), 0, NULL, &copies);
    size_t count = copies.gl_pathc;
    globfree(&copies);
    return count;
}

#endif
