/* Each producer has a dictionary to find its records, and an array that says which one is removed
 * next. A clone shares the items of the dictionaries. */
#include "server/type/stream_idmp.h"

#include "common/memory.h"
#include <stdatomic.h>
#include <stdlib.h>

#define XXH_INLINE_ALL
#include <xxhash.h>

enum { SWEPT_PER_ADD = 2 }; /* producers; more than an addition can create */

static atomic_size_t stream_idmp_instances; /* how many exist; any thread */

/* ---- The records of a producer ---- */

static size_t stream_idmp_item_size(size_t iid_len)
{
    return sizeof(struct dict_item) + STREAM_ID_BYTES + iid_len;
}

struct stream_id stream_idmp_record(
    const struct stream_producer *producer, size_t at, struct bytes *iid)
{
    *iid = dict_key(&producer->records, producer->order[at]);
    return stream_id_decode(producer->order[at]->data);
}

static bool stream_idmp_has_expired(
    const struct stream_idmp *idmp, const struct dict_item *item, int64_t now)
{
    int64_t latest = now - (int64_t)idmp->limits.duration * 1000;
    return latest >= 0 && stream_id_decode(item->data).ms <= (uint64_t)latest;
}

/* Removes `count` records from the index `first` on. */
static void stream_idmp_remove_records(struct stream_producer *producer, size_t first, size_t count)
{
    if (count == 0)
        return;
    for (size_t at = first; at < first + count; at++) {
        struct bytes iid = dict_key(&producer->records, producer->order[at]);
        struct dict_item *item = dict_remove(&producer->records, dict_hash(iid), iid);
        dict_forget_size(&producer->records, stream_idmp_item_size(iid.len));
        dict_item_release(item);
    }
    memmove(producer->order + first, producer->order + first + count,
        (producer->records.count - first) * sizeof(*producer->order));
}

static void stream_idmp_free_producer(struct stream_producer *producer)
{
    dict_free(&producer->records);
    free(producer->order);
    free(producer);
}

/* ---- Producers ---- */

static struct stream_producer *stream_idmp_ensure_producer(
    struct stream_idmp *idmp, struct bytes name)
{
    struct stream_producer *producer = name_map_find(&idmp->producers, name);
    if (producer)
        return producer;
    producer = memory_alloc_zeroed(1, sizeof(*producer));
    dict_init(&producer->records, STREAM_ID_BYTES);
    producer->name = name_map_add(&idmp->producers, name, producer);
    return producer;
}

/* Frees the expired records of the next producer, and the producer if it has no others. */
static void stream_idmp_sweep(struct stream_idmp *idmp, int64_t now)
{
    size_t count = name_map_count(&idmp->producers);
    idmp->swept = (idmp->swept + count - 1) % count;
    struct stream_producer *producer = name_map_at(&idmp->producers, idmp->swept);
    size_t expired = 0;
    while (expired < producer->records.count &&
           stream_idmp_has_expired(idmp, producer->order[expired], now))
        expired++;
    if (expired < producer->records.count) {
        stream_idmp_remove_records(producer, 0, expired);
        return;
    }
    name_map_remove(&idmp->producers, producer->name);
    stream_idmp_free_producer(producer);
}

/* ---- Creating and freeing ---- */

struct stream_idmp *stream_idmp_create(struct stream_idmp_limits limits)
{
    struct stream_idmp *idmp = memory_alloc_zeroed(1, sizeof(*idmp));
    idmp->limits = limits;
    stream_idmp_instances++;
    return idmp;
}

struct stream_idmp *stream_idmp_clone(const struct stream_idmp *idmp)
{
    struct stream_idmp *clone = memory_copy(idmp, sizeof(*idmp));
    clone->producers = (struct name_map){};
    struct name_map_cursor cursor = name_map_walk(&idmp->producers);
    for (const struct stream_producer *from; (from = name_map_next(&cursor));) {
        struct stream_producer *to = memory_copy(from, sizeof(*from));
        dict_clone(&to->records, &from->records);
        to->capacity = from->records.count;
        to->order = memory_copy(from->order, to->capacity * sizeof(*to->order));
        to->name = name_map_add(&clone->producers, from->name, to);
    }
    stream_idmp_instances++;
    return clone;
}

void stream_idmp_clear(struct stream_idmp *idmp)
{
    struct name_map_cursor cursor = name_map_walk(&idmp->producers);
    for (struct stream_producer *producer; (producer = name_map_next(&cursor));)
        stream_idmp_free_producer(producer);
    name_map_free(&idmp->producers);
}

void stream_idmp_free(struct stream_idmp *idmp)
{
    stream_idmp_clear(idmp);
    free(idmp);
    stream_idmp_instances--;
}

bool stream_idmp_any(void)
{
    return stream_idmp_instances > 0;
}

size_t stream_idmp_memory(const struct stream_idmp *idmp)
{
    size_t size = sizeof(*idmp) + name_map_memory(&idmp->producers);
    struct name_map_cursor cursor = name_map_walk(&idmp->producers);
    for (const struct stream_producer *producer; (producer = name_map_next(&cursor));) {
        size += sizeof(*producer) + producer->name.len + dict_memory(&producer->records) +
                producer->capacity * sizeof(*producer->order);
    }
    return size;
}

size_t stream_idmp_effort(const struct stream_idmp *idmp)
{
    size_t effort = 2;
    struct name_map_cursor cursor = name_map_walk(&idmp->producers);
    for (const struct stream_producer *producer; (producer = name_map_next(&cursor));)
        effort += 4 + producer->records.count;
    return effort;
}

/* ---- Records ---- */

bool stream_idmp_find(const struct stream_idmp *idmp, struct bytes producer, struct bytes iid,
    int64_t now, struct stream_id *id)
{
    const struct stream_producer *owner = name_map_find(&idmp->producers, producer);
    const struct dict_item *item = owner ? dict_find(&owner->records, dict_hash(iid), iid) : NULL;
    if (!item || stream_idmp_has_expired(idmp, item, now))
        return false;
    *id = stream_id_decode(item->data);
    return true;
}

void stream_idmp_add(struct stream_idmp *idmp, struct bytes producer, struct bytes iid,
    struct stream_id id, int64_t now)
{
    for (int i = 0; i < SWEPT_PER_ADD && name_map_count(&idmp->producers) > 0; i++)
        stream_idmp_sweep(idmp, now);
    struct stream_producer *owner = stream_idmp_ensure_producer(idmp, producer);
    uint64_t hash = dict_hash(iid);
    const struct dict_item *old = dict_find(&owner->records, hash, iid);
    size_t at = 0;
    while (old && owner->order[at] != old)
        at++;
    if (old || owner->records.count == idmp->limits.size)
        stream_idmp_remove_records(owner, at, 1);
    struct dict_item *item = dict_item_create(STREAM_ID_BYTES, iid, 0);
    stream_id_encode(id, item->data);
    MEMORY_RESERVE(owner->order, owner->capacity, owner->records.count + 1);
    owner->order[owner->records.count] = item;
    dict_insert(&owner->records, hash, item, stream_idmp_item_size(iid.len));
    idmp->added++;
}

void stream_idmp_count(
    const struct stream_idmp *idmp, int64_t now, uint64_t *producers, uint64_t *records)
{
    *producers = *records = 0;
    struct name_map_cursor cursor = name_map_walk(&idmp->producers);
    for (const struct stream_producer *producer; (producer = name_map_next(&cursor));) {
        uint64_t before = *records;
        for (size_t at = 0; at < producer->records.count; at++)
            *records += !stream_idmp_has_expired(idmp, producer->order[at], now);
        *producers += *records > before;
    }
}

/* The same bytes as in the payloads that Redis 8.6 dumps, so that a duplicate is recognized after a
 * failover between the two: each pair is hashed with the length of its name in the middle, and the
 * sums of the hashes are mixed with their XOR. */
void stream_idmp_hash_fields(const struct bytes *fields, size_t count, char *iid)
{
    uint64_t sum[2] = {}, mixed[2] = {};
    XXH3_state_t state;
    XXH3_INITSTATE(&state);
    for (const struct bytes *pair = fields; pair < fields + 2 * count; pair += 2) {
        uint64_t name_len = htole64(pair[0].len);
        XXH3_128bits_reset(&state);
        XXH3_128bits_update(&state, pair[0].data, pair[0].len);
        XXH3_128bits_update(&state, &name_len, sizeof(name_len));
        XXH3_128bits_update(&state, pair[1].data, pair[1].len);
        XXH128_hash_t hash = XXH3_128bits_digest(&state);
        sum[0] += hash.low64;
        sum[1] += hash.high64;
        mixed[0] ^= hash.high64;
        mixed[1] ^= hash.low64;
    }
    for (int i = 0; i < 2; i++)
        sum[i] = htole64(sum[i] ^ (mixed[i] << 1 | mixed[i] >> 63));
    memcpy(iid, sum, STREAM_IDMP_AUTO_LEN);
}
