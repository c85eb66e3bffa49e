/* Everything that nodes have reported to the model, with timestamps, so that the cluster's history
 * can be replayed. It is kept in memory, and written to a file if wanted.
 *
 * A file begins with the line "slotctl recording 2". Entries follow: a header (struct
 * recording_header, little endian), the node's address unless it is that of the entry before, and
 * the text, compressed with an earlier text of the same kind as its dictionary (RFC 1951). So what
 * doesn't change takes no space. The dictionary is what the node sent before; for its first text,
 * and for CLUSTER NODES, what any node sent before. The first entry of a minute, or after a few MB,
 * begins a block: no later entry depends on one before it. */
#ifndef CONSOLE_MODEL_RECORDING_H
#define CONSOLE_MODEL_RECORDING_H

#include "common/buffer.h"
#include "common/error.h"
#include <stdint.h>

struct recording;
struct recording_reader;

/* The text of an entry depends on its kind. The numbers are stored in the file. */
enum recording_kind {
    RECORDING_PING = 1,        /* microseconds; "-1": no answer */
    RECORDING_CLUSTER_NODES,   /* the node's answer */
    RECORDING_CLUSTER_INFO,    /* the same */
    RECORDING_INFO,            /* the same */
    RECORDING_SETTINGS,        /* lines "NAME VALUE", see setting_write_all */
    RECORDING_CONTACT,         /* empty: the node has answered, but is loading */
    RECORDING_TROUBLE,         /* "CONTACT SENTENCE": the number of enum model_contact, and why */
    RECORDING_MERGE,           /* milliseconds for which answers stay fresh; without an address */
    RECORDING_ROUND,           /* empty: all nodes have been asked; without an address */
    RECORDING_CLIENT_COMMANDS, /* that clients have sent to a replica, see probe_commands.h */
    RECORDING_SHARDS,          /* of lost nodes, see probe_shards.h */
    RECORDING_OTHER_SETTINGS,  /* see setting_write_others */
    RECORDING_ANNOUNCED,       /* a number: model_node.at_announced */
    RECORDING_USERS,           /* see acl_users_write */
    RECORDING_JOBS,            /* see migration_job_summarize */
    RECORDING_FOREIGN_KEYS,    /* a number: model_node.has_foreign_keys */
    RECORDING_KINDS
};

/* limit: bytes that are kept; the oldest minutes are dropped. 0: no limit. */
struct recording *recording_new(size_t limit);
void recording_free(struct recording *recording); /* closes the file; NULL is fine */
/* Also writes to a new file. To be called before the first entry. */
bool recording_write_to(struct recording *recording, const char *path, struct error *error);
/* Why the file can't be written any more; "": it can. */
const char *recording_trouble(const struct recording *recording);
/* address: "IP:PORT", or "". wall: milliseconds since 1970. */
void recording_add(struct recording *recording, enum recording_kind kind, const char *address,
    int64_t wall, struct bytes text);
/* The milliseconds to leave between two recorded polls of a node, so that an hour of this many
 * nodes fits in the limit; at most 120 s. 0: record all polls, because there is a file, or no
 * limit. */
int64_t recording_spacing(const struct recording *recording, size_t nodes);
/* Reads a file. A damaged or missing end is left out. NULL: it is not a recording. */
struct recording *recording_load(const char *path, struct error *error);

/* The times of the first and the last entry, in milliseconds since 1970; 0: there is none. */
int64_t recording_begin(const struct recording *recording);
int64_t recording_end(const struct recording *recording);

struct recording_entry {
    enum recording_kind kind;
    int64_t wall;
    const char *address;
    struct bytes text;
};

/* Reads from the last block that begins at `wall` or before. The recording may grow in the
 * meantime; it drops nothing. */
struct recording_reader *recording_read_from(struct recording *recording, int64_t wall);
void recording_reader_free(
    struct recording_reader *reader); /* before the recording; NULL is fine */
/* The next entry that isn't later than `until`; valid until the next call. False: there is none
 * yet. */
bool recording_next(struct recording_reader *reader, int64_t until, struct recording_entry *entry);

#endif
