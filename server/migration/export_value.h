/* Turns a key into commands that create it at the target, which slotd and Valkey both
 * understand. */
#ifndef SERVER_MIGRATION_EXPORT_VALUE_H
#define SERVER_MIGRATION_EXPORT_VALUE_H

#include "common/buffer.h"
#include "server/store/entry.h"
#include "server/sys/temporary.h"

enum { EXPORT_FRAME_MAX = 128 }; /* more bytes than RESP adds to an argument, or than an ACK has */

struct export_output {
    struct buffer bytes;     /* the commands are appended here */
    struct temporary memory; /* of `bytes` */
    bool has_idmp;           /* a stream with idempotent IDs has been written */
    /* Is called between the pieces of a large value, and may send and remove the bytes. False: the
     * rest is not needed. */
    bool (*drain)(struct export_output *output);
};

/* Whether the entry is so small that it can be written under its slot's lock. `drain` is not called
 * for it. */
static inline bool export_value_is_small(const struct entry *entry)
{
    return !(entry->flags & ENTRY_OUT_OF_LINE);
}

/* Writes small entries, which are in one slot. The array is changed. */
void export_value_write_small(struct export_output *output, struct entry **entries, size_t count);

/* The entry must not change meanwhile. False: `drain` has returned false. */
bool export_value_write(struct export_output *output, const struct entry *entry);

#endif
