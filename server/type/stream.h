/* Streams: entries with ascending IDs, each with some fields and values.
 *
 * The entries are in listpacks, in exactly the format of Redis, so that RDB uses the bytes as they
 * are. The elements of a listpack:
 *
 *   master entry   number of entries, number of deleted entries, number of fields, fields of the
 *                  first entry, 0
 *   each entry     flags, difference of its ID to the master's (ms, seq), number of fields,
 *                  fields and values, number of elements before this one
 *
 * An entry with the same fields as the master entry has only the values. The last element is for
 * reading backwards.
 *
 * The listpacks are in an array sorted by ID, which grows at its end and is trimmed at its front.
 * They have reference counts and are copied before a change while several streams share them; the
 * same goes for the stream as a whole (see type.h). A stream belongs to the holder of the value.
 * Source of the format: payloads that redis-server 7.0.15 dumps. */
#ifndef SERVER_TYPE_STREAM_H
#define SERVER_TYPE_STREAM_H

#include "common/error.h"
#include "server/type/listpack.h"
#include "server/type/name_map.h"
#include "server/type/stream_id.h"
#include "server/type/type.h"

struct stream_node;
struct stream_group;
struct stream_idmp;

struct stream {
    _Atomic uint32_t refs;      /* of the whole stream; only this is used by several threads */
    struct name_map groups;     /* of struct stream_group, owned: see stream_group.h */
    struct stream_node **nodes; /* owned; node_count are in use, from node_first on */
    size_t node_first, node_count, node_capacity;
    uint64_t length;          /* number of entries, without deleted ones */
    uint64_t entries_added;   /* entries that were ever added */
    struct stream_id last_id; /* the highest ID that was ever added */
    struct stream_id first_id;
    struct stream_id max_deleted_id;
    size_t pack_memory;       /* bytes of all listpacks */
    struct stream_idmp *idmp; /* owned; NULL until it is first needed: see stream_idmp.h */
};

extern const struct type stream_type;

struct stream *stream_create(void);
struct stream *stream_share(struct stream *stream);
struct stream *stream_own(struct stream *stream); /* see type.h */
void stream_release(struct stream *stream);
size_t stream_memory(const struct stream *stream);

/* --- Adding. --- */

struct stream_limits {
    size_t node_bytes;     /* stream-node-max-bytes; 0: no limit */
    uint64_t node_entries; /* stream-node-max-entries; 0: no limit */
};

/* Adds an entry, whose ID must be above last_id. fields: name, value, name, value ... (`count`
 * pairs). False: a listpack would become too large, and nothing was added. */
bool stream_append(struct stream *stream, struct stream_id id, const struct bytes *fields,
    size_t count, const struct stream_limits *limits);

/* --- Reading. --- */

struct stream_entry {
    struct stream_id id;
    size_t field_count;
    /* Private: the next name and value. */
    const struct listpack *pack;
    const unsigned char *name, *value;
    const unsigned char *flags; /* its first element */
    bool own_names;             /* the entry has its own names, not those of the master entry */
};

/* Iterates over the entries with IDs from `from` to `to`, both included; backwards it begins at
 * `to`. The stream must not change meanwhile. */
struct stream_cursor {
    const struct stream *stream;
    struct stream_id from, to;
    bool backwards;
    size_t node;             /* index among those in use; SIZE_MAX: after the end */
    const unsigned char *at; /* the next entry's flags, or backwards the previous one's end; NULL:
                                none in this node */
    const unsigned char *names;   /* the fields of the master entry */
    const unsigned char *entries; /* the first element after the master entry, or NULL */
    size_t master_fields;
};
struct stream_cursor stream_walk(
    const struct stream *stream, struct stream_id from, struct stream_id to, bool backwards);
bool stream_next(struct stream_cursor *cursor, struct stream_entry *entry);
/* Returns the next field of an entry; to be called up to field_count times. The digits of integers
 * are in the scratch buffers (NUMBER_TEXT_MAX). */
void stream_field(struct stream_entry *entry, struct bytes *name, struct bytes *value,
    char *name_scratch, char *value_scratch);

bool stream_has(const struct stream *stream, struct stream_id id);
/* The ID of the first or last entry. If the stream is empty, STREAM_ID_MAX for the first and
 * STREAM_ID_MIN for the last. */
struct stream_id stream_edge(const struct stream *stream, bool first);
/* Whether entries at or above the ID were deleted, as far as is known. */
bool stream_has_tombstone_from(const struct stream *stream, struct stream_id id);

/* --- Removing. --- */

/* Deletes an entry; false: there is none. The caller updates max_deleted_id. */
bool stream_delete(struct stream *stream, struct stream_id id);

enum stream_trim_by { STREAM_TRIM_NONE, STREAM_TRIM_LENGTH, STREAM_TRIM_ID };
enum stream_trim_choice { STREAM_TRIM_REMOVE, STREAM_TRIM_KEEP, STREAM_TRIM_STOP };
struct stream_trim {
    enum stream_trim_by by;
    bool approximate;    /* remove only whole listpacks */
    uint64_t length;     /* number of entries that may stay */
    struct stream_id id; /* entries below this ID are removed */
    uint64_t limit;      /* remove at most this many entries, in whole listpacks; 0: no limit */
    /* Called for each entry that would be removed, in the order of the IDs; `approximate` has no
     * effect then. It must not change the entries. NULL: all are removed. */
    enum stream_trim_choice (*choose)(void *arg, struct stream_id id);
    void *arg;
};
/* Returns how many entries were removed. */
uint64_t stream_trim(struct stream *stream, const struct stream_trim *trim);

/* --- Listpacks, for RDB files. --- */

size_t stream_node_count(const struct stream *stream);
struct stream_id stream_node_id(const struct stream *stream, size_t node);
const struct listpack *stream_node_pack(const struct stream *stream, size_t node);
/* Appends a listpack of a stream. `pack` must be a valid listpack, of any origin. Checks that it
 * has the format above, with ascending IDs (except for deleted entries). If it returns true, the
 * stream owns the pack, and its length has grown. */
bool stream_add_pack(
    struct stream *stream, struct stream_id id, struct listpack *pack, struct error *error);

#endif
