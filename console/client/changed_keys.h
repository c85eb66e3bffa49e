/* Reads the replication stream of a primary, and reports which keys its writes change. */
#ifndef CONSOLE_CLIENT_CHANGED_KEYS_H
#define CONSOLE_CLIENT_CHANGED_KEYS_H

#include "common/address.h"
#include "common/bytes.h"
#include "common/error.h"
#include <stdint.h>

struct changed_keys;
struct client;

/* The functions are called from the event loop. */
struct changed_keys_receiver {
    /* deletes: the command only deletes, like those that the primary sends for expired keys and
     * fields. The keys that a write only reads, such as the sources of SUNIONSTORE, are reported,
     * too. */
    void (*key)(void *context, uint64_t database, struct bytes name, bool deletes);
    /* Function libraries have changed. deleted: the name of one that was deleted, or empty. */
    void (*functions)(void *context, struct bytes deleted);
    /* Called at most once, and nothing is reported afterwards: the stream has ended, or has a
     * change that can't be expressed by the names of keys, such as FLUSHALL. */
    void (*fail)(void *context, const char *error);
    void *context;
    int64_t only_database; /* FLUSHDB of any other is ignored; negative: none is */
};

/* Connects as a replica. Runs the event loop until the primary has agreed; every write after that
 * will be reported. Returns NULL after a failure, which has been reported to the receiver. */
struct changed_keys *changed_keys_start(struct client *client, const struct address *address,
    const struct changed_keys_receiver *receiver);
void changed_keys_free(struct changed_keys *feed); /* NULL is fine */

/* Runs the event loop until all writes that the primary has executed so far are reported. Returns
 * their replication offset, or -1 after a failure, which has been reported to the receiver. */
int64_t changed_keys_catch_up(struct changed_keys *feed);
/* Tells the primary that the writes up to this offset have been copied. */
void changed_keys_acknowledge(struct changed_keys *feed, int64_t offset);

#endif
