/* Sends the keys of a MIGRATE to another node: AUTH, SELECT and a RESTORE for each key, all in one
 * go, and then reads the replies. This blocks, so it runs in background threads only.
 *
 * In a cluster it also waits until one of the other node's replicas has the keys. Redis doesn't: if
 * the node fails at that moment, its replica takes over without them, and here they are deleted. */
#ifndef SERVER_COMMAND_MIGRATE_SEND_H
#define SERVER_COMMAND_MIGRATE_SEND_H

#include "server/migration/migrate_connection.h"
#include "server/store/entry.h"

struct migrate_target {
    char *host, *port; /* zero-terminated; owned, like all below */
    int64_t database;  /* the database at the other node */
    int timeout_ms;    /* for each step: to connect, to write some bytes, to read a reply */
    struct bytes user, password; /* data is NULL if not given */
    bool replace;                /* RESTORE ... REPLACE */
    bool asking;                 /* RESTORE-ASKING */
    bool replicated;             /* a replica must have the keys, too, before they are accepted */
    int64_t failover_ms;         /* by then, a replica would have replaced a node that is cut off */
    bool compress;               /* rdbcompression */
    /* Whether sending must stop, because the keys may be outdated. It then fails like a timeout. */
    bool (*is_cancelled)(const void *arg);
    const void *cancel_arg;
};

struct migrate_item {
    struct entry *entry; /* a copy of the key; only read here */
    bool asked;          /* a RESTORE was sent for it */
    bool accepted;       /* the other node has the key, so it can be deleted here */
    bool unconfirmed;    /* the other node has restored it, but no replica is known to have it */
    /* For the caller: where the key is here. */
    struct slot *slot;
    uint64_t hash;
};

enum { MIGRATE_FAILURE_MAX = MIGRATE_LINE_MAX + 64 };

enum migrate_result {
    MIGRATE_SENT,
    MIGRATE_REFUSED, /* the other node did not accept some of the keys */
    MIGRATE_BROKEN,  /* it was unreachable, didn't reply to every request, or rejects this client */
};

/* Sends the items and sets `asked`, `accepted` and `unconfirmed` of each. Keys that have expired
 * meanwhile are not sent. If some were not accepted, `failure`, which has MIGRATE_FAILURE_MAX bytes,
 * gets the first error as text for an error reply. */
enum migrate_result migrate_send(
    const struct migrate_target *target, struct migrate_item *items, size_t count, char *failure);

#endif
