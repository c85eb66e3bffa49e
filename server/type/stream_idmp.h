/* Idempotent adding (XADD IDMP): a stream remembers under which idempotent IDs each producer has
 * added its latest entries, so that a repeated XADD adds nothing. A record expires when the time in
 * the ID of its entry is `duration` seconds ago. Each node determines that independently: nothing
 * is journaled. The records are a part of the stream's value and belong to its holder. */
#ifndef SERVER_TYPE_STREAM_IDMP_H
#define SERVER_TYPE_STREAM_IDMP_H

#include "server/type/dict.h"
#include "server/type/name_map.h"
#include "server/type/stream_id.h"

enum { STREAM_IDMP_DURATION_MAX = 86400, STREAM_IDMP_SIZE_MAX = 10000, STREAM_IDMP_AUTO_LEN = 16 };

struct stream_idmp_limits {
    uint32_t duration; /* seconds; 1 to STREAM_IDMP_DURATION_MAX */
    uint32_t size;     /* records of each producer; 1 to STREAM_IDMP_SIZE_MAX */
};

struct stream_producer {
    struct dict records;      /* by idempotent ID; the prefix of an item is the ID of the entry */
    struct dict_item **order; /* owned; the items of `records`, the oldest first */
    size_t capacity;          /* of `order` */
    struct bytes name;        /* belongs to the map of producers */
};

struct stream_idmp {
    struct stream_idmp_limits limits;
    struct name_map producers; /* of struct stream_producer, owned; each has records */
    size_t swept;              /* the producer that was last searched for expired records */
    uint64_t added;            /* records that were ever added */
    uint64_t duplicates;       /* requests that added nothing */
};

struct stream_idmp *stream_idmp_create(struct stream_idmp_limits limits);
struct stream_idmp *stream_idmp_clone(const struct stream_idmp *idmp);
void stream_idmp_free(struct stream_idmp *idmp);
bool stream_idmp_any(void); /* whether any stream of the process has one; any thread */
size_t stream_idmp_memory(const struct stream_idmp *idmp); /* bytes */
size_t stream_idmp_effort(const struct stream_idmp *idmp); /* about the allocations to free */
/* Removes all records; the counters stay. */
void stream_idmp_clear(struct stream_idmp *idmp);

/* In the functions below, `now` is the Unix time in ms. */

/* Finds the entry that the producer has added under the idempotent ID. False: there is no record,
 * or it has expired. */
bool stream_idmp_find(const struct stream_idmp *idmp, struct bytes producer, struct bytes iid,
    int64_t now, struct stream_id *id);
/* Adds a record, in place of one with the same idempotent ID, or of the producer's oldest one if it
 * has too many. Also frees expired records of a few producers, so that those of producers that
 * never come back do not pile up. */
void stream_idmp_add(struct stream_idmp *idmp, struct bytes producer, struct bytes iid,
    struct stream_id id, int64_t now);
/* Counts the records that have not expired, and the producers that have any. */
void stream_idmp_count(
    const struct stream_idmp *idmp, int64_t now, uint64_t *producers, uint64_t *records);

/* The record of a producer at an index below records.count. *iid is valid until the next change. */
struct stream_id stream_idmp_record(
    const struct stream_producer *producer, size_t at, struct bytes *iid);

/* The idempotent ID of IDMPAUTO, which does not depend on the order of the fields, in
 * STREAM_IDMP_AUTO_LEN bytes. fields: name, value, name, value ... (`count` pairs). */
void stream_idmp_hash_fields(const struct bytes *fields, size_t count, char *iid);

#endif
