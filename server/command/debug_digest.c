/* DEBUG DIGEST and DIGEST-VALUE: a hash that is the same wherever the data is the same, here and in
 * redis-server. Where the order matters (elements of a list), each part is hashed together with the
 * result so far (debug_digest_mix). Where it does not (members of a set), hashes are combined by
 * exclusive or (debug_digest_add). */
#include "server/command/debug.h"

#include "server/dispatch/async_reply.h"
#include "server/json/text.h"
#include "server/sys/thread_pool.h"
#include "server/type/hash.h"
#include "server/type/list.h"
#include "server/type/set.h"
#include "server/type/stream.h"
#include "server/type/zset.h"

#include "common/memory.h"
#include <arpa/inet.h>
#include <inttypes.h>
#include <openssl/sha.h>
#include <stdio.h>
#include <stdlib.h>

struct digest {
    uint8_t bytes[SHA_DIGEST_LENGTH];
};

static void debug_digest_add(struct digest *digest, struct bytes data)
{
    uint8_t sum[SHA_DIGEST_LENGTH];
    SHA1((const unsigned char *)data.data, data.len, sum);
    for (int i = 0; i < SHA_DIGEST_LENGTH; i++)
        digest->bytes[i] ^= sum[i];
}

static void debug_digest_add_digest(struct digest *digest, const struct digest *other)
{
    debug_digest_add(digest, (struct bytes){ (const char *)other->bytes, SHA_DIGEST_LENGTH });
}

static void debug_digest_mix(struct digest *digest, struct bytes data)
{
    debug_digest_add(digest, data);
    uint8_t sum[SHA_DIGEST_LENGTH];
    SHA1(digest->bytes, SHA_DIGEST_LENGTH, sum);
    memcpy(digest->bytes, sum, SHA_DIGEST_LENGTH);
}

static void debug_digest_mix_number(struct digest *digest, uint32_t number)
{
    uint32_t order = htonl(number);
    debug_digest_mix(digest, (struct bytes){ (const char *)&order, sizeof(order) });
}

/* ---- Values ---- */

static void debug_digest_string(struct digest *digest, const struct entry *entry)
{
    char scratch[NUMBER_TEXT_MAX];
    debug_digest_mix(digest, entry_string(entry, scratch));
}

static void debug_digest_list(struct digest *digest, const struct entry *entry)
{
    struct list_cursor cursor;
    char scratch[NUMBER_TEXT_MAX];
    const struct list *list = entry_value(entry);
    for (bool there = list_seek(&cursor, list, 0); there; there = list_next(&cursor))
        debug_digest_mix(digest, list_get(&cursor, scratch));
    list_cursor_end(&cursor);
}

static void debug_digest_set(struct digest *digest, const struct entry *entry)
{
    struct set set = { entry_value(entry), (enum encoding)entry->encoding };
    struct set_iterator iterator = set_iterate(&set);
    struct set_member member;
    while (set_next(&iterator, &member))
        debug_digest_add(digest, member.text);
}

static void debug_digest_zset(struct digest *digest, const struct entry *entry)
{
    struct zset zset = { (enum encoding)entry->encoding, entry_value(entry) };
    struct zset_cursor cursor;
    struct zset_element element;
    zset_walk(&zset, 0, false, &cursor);
    while (zset_next(&cursor, &element)) {
        struct digest one = {};
        char score[64];
        int len = snprintf(score, sizeof(score), "%.17g", element.score);
        debug_digest_mix(&one, element.member);
        debug_digest_mix(&one, (struct bytes){ score, (size_t)len });
        debug_digest_add_digest(digest, &one);
    }
}

static void debug_digest_hash(struct digest *digest, const struct entry *entry)
{
    struct hash hash = { entry_value(entry), (enum encoding)entry->encoding };
    struct hash_iterator iterator = hash_iterate(&hash);
    struct hash_pair pair;
    while (hash_next(&iterator, &pair)) {
        struct digest one = {};
        debug_digest_mix(&one, pair.field);
        debug_digest_mix(&one, pair.value);
        if (pair.expiry != EXPIRY_NEVER)
            debug_digest_mix(&one, (struct bytes){ (char *)&pair.expiry, sizeof(pair.expiry) });
        debug_digest_add_digest(digest, &one);
    }
}

static void debug_digest_stream(struct digest *digest, const struct entry *entry)
{
    const struct stream *stream = entry_value(entry);
    struct stream_id last = { UINT64_MAX, UINT64_MAX };
    struct stream_cursor cursor = stream_walk(stream, STREAM_ID_MIN, last, false);
    struct stream_entry item;
    while (stream_next(&cursor, &item)) {
        char id[2 * NUMBER_TEXT_MAX];
        int len = snprintf(id, sizeof(id), "%" PRIu64 ".%" PRIu64, item.id.ms, item.id.seq);
        debug_digest_mix(digest, (struct bytes){ id, (size_t)len });
        for (size_t i = 0; i < item.field_count; i++) {
            struct bytes name, value;
            char scratch[2][NUMBER_TEXT_MAX];
            stream_field(&item, &name, &value, scratch[0], scratch[1]);
            debug_digest_mix(digest, name);
            debug_digest_mix(digest, value);
        }
    }
}

static void debug_digest_json(struct digest *digest, const struct entry *entry)
{
    struct buffer text = {};
    json_write_buffer(&text, json_from_pointer(entry_value(entry)));
    debug_digest_mix(digest, buffer_bytes(&text));
    buffer_free(&text);
}

static void (*const debug_digest_types[TYPE_COUNT])(
    struct digest *digest, const struct entry *entry) = {
    [TYPE_STRING] = debug_digest_string,
    [TYPE_LIST] = debug_digest_list,
    [TYPE_SET] = debug_digest_set,
    [TYPE_ZSET] = debug_digest_zset,
    [TYPE_HASH] = debug_digest_hash,
    [TYPE_JSON] = debug_digest_json,
    [TYPE_STREAM] = debug_digest_stream,
};

/* The entry's slot must be locked. */
static void debug_digest_entry(struct digest *digest, const struct entry *entry)
{
    debug_digest_mix_number(digest, entry->type);
    if (debug_digest_types[entry->type])
        debug_digest_types[entry->type](digest, entry);
    if (entry_expiry(entry) != ENTRY_NO_EXPIRY)
        debug_digest_add(digest, BYTES("!!expire!!"));
}

static void debug_digest_reply(struct reply *reply, const struct digest *digest)
{
    char hex[2 * SHA_DIGEST_LENGTH + 1];
    for (int i = 0; i < SHA_DIGEST_LENGTH; i++)
        snprintf(hex + 2 * i, 3, "%02x", digest->bytes[i]);
    reply_simple(reply, hex);
}

/* DEBUG DIGEST-VALUE key [key ...] */
static void debug_digest_value(struct call *call)
{
    reply_array(call->reply, (size_t)call->argc - 2);
    for (int i = 2; i < call->argc; i++) {
        struct digest digest = {};
        struct key key;
        if (debug_lock_key(call, i, false, &key)) {
            debug_digest_entry(&digest, key.entry);
            debug_unlock_key(call, &key);
        }
        debug_digest_reply(call->reply, &digest);
    }
}

/* ---- All keys ---- */

static void debug_digest_cell(void *arg, table_cell *cell)
{
    const struct entry *entry = table_cell_entry(cell);
    struct digest one = {};
    debug_digest_mix(&one, entry_key(entry));
    debug_digest_entry(&one, entry);
    debug_digest_add_digest(arg, &one);
}

/* call: NULL in a background thread. */
static void debug_digest_database(
    struct store *store, unsigned database, struct call *call, struct digest *digest)
{
    for (unsigned number = 0; number < SLOT_COUNT; number++) {
        struct slot *slot = store_slot(store, database, number);
        if (call)
            call_lock_slot(call, slot);
        else
            slot_lock_acquire(&slot->lock);
        if (slot->table.used > 0)
            store_visit(slot, debug_digest_cell, digest);
        if (call)
            call_unlock_slot(call, slot);
        else
            slot_lock_release(&slot->lock);
    }
}

static void debug_digest_store(struct store *store, struct call *call, struct digest *digest)
{
    for (unsigned database = 0; database < store_databases(store); database++) {
        if (store_key_count(store, database) <= 0)
            continue;
        debug_digest_mix_number(digest, database);
        debug_digest_database(store, database, call, digest);
    }
}

struct digest_job {
    struct store *store;
    struct async_reply *async_reply;
    struct digest digest;
};

static void debug_digest_finish(struct session *session, void *arg)
{
    struct digest_job *job = arg;
    if (session)
        debug_digest_reply(&session->reply, &job->digest);
    free(job);
}

static void debug_digest_run(void *arg)
{
    struct digest_job *job = arg;
    debug_digest_store(job->store, NULL, &job->digest);
    async_reply_finish(job->async_reply, debug_digest_finish, job);
}

/* DEBUG DIGEST. The digest is consistent only within EXEC, or if there are no concurrent writes. */
static void debug_digest(struct call *call)
{
    if (call->in_exec || !async_reply_is_possible(call)) {
        struct digest digest = {};
        debug_digest_store(call->store, call, &digest);
        debug_digest_reply(call->reply, &digest);
        return;
    }
    struct digest_job *job = memory_alloc_zeroed(1, sizeof(*job));
    job->store = call->store;
    job->async_reply = async_reply_block(call);
    thread_pool_run(0, debug_digest_run, job);
}

const struct debug_subcommand debug_digest_subcommands[] = {
    { "digest", debug_digest, 2, 2, "DIGEST",
        "    A hash of the whole data set: equal data gives equal hashes." },
    { "digest-value", debug_digest_value, 2, 0, "DIGEST-VALUE <key> [<key> ...]",
        "    A hash of the value of each key." },
    {},
};
