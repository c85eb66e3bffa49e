/* Fingerprints of the keys that a restore with --replace is about to overwrite. If it is
 * interrupted, they show which of the remaining keys clients have changed. Idle times can't show
 * that: reads reset them too, and Redis and Valkey don't update them while they are saving.
 *
 * Sizes are requested first, so that the replies to DUMP take little of a node's memory. They are
 * only estimates, so no value is read from a node that may evict keys. */
#include "console/cli/restore_fingerprints.h"

#include "common/memory.h"
#include "common/rdb.h"
#include "console/client/client.h"
#include "console/client/node.h"
#include <stdlib.h>

#define XXH_INLINE_ALL
#include <xxhash.h>

enum {
    BATCH_KEYS = 1000,
    IN_FLIGHT_BYTES = 256 * 1024, /* of values, or a single larger one */
    VALUE_MAX = 16 * 1024 * 1024, /* DUMP of a larger value would block its node for too long */
};

struct fingerprint_key {
    struct fingerprint_reader *reader;
    int64_t position;
    unsigned database;
    struct buffer name;
    int64_t size;   /* bytes; 0: the value is not to be read */
    int64_t expiry; /* the reply to PEXPIRETIME; 0: that command has failed */
    uint64_t fingerprint;
};

struct fingerprint_reader {
    struct cli_keys *keys;
    struct buffer *out;
    struct fingerprint_key batch[BATCH_KEYS];
    size_t count, waiting;
};

/* CRC-64 would not do: all values of one length that end with their own CRC, such as stored DUMP
 * payloads, have the same one. The tail differs between server versions. */
uint64_t restore_fingerprints_compute(struct bytes payload, int64_t expiry)
{
    return XXH64(payload.data, payload.len - RDB_PAYLOAD_TAIL, (uint64_t)expiry);
}

uint64_t restore_fingerprints_get(const struct buffer *fingerprints, int64_t position)
{
    uint64_t fingerprint = FINGERPRINT_NO_KEY;
    if ((size_t)position < fingerprints->len / sizeof fingerprint)
        memcpy(&fingerprint, fingerprints->data + (size_t)position * sizeof fingerprint,
            sizeof fingerprint);
    return fingerprint;
}

/* Returns the reply if it has this type, and otherwise NULL. A value that exceeds the node's limit
 * for output buffers closes the connection, which must not prevent the restore. */
static const redisReply *restore_fingerprints_take(
    struct fingerprint_key *key, const struct client_answer *answer, int type)
{
    key->reader->waiting--;
    if (answer->result != CLIENT_ANSWERED) {
        if (answer->result != CLIENT_LOST || key->size == 0)
            cli_keys_keep_failure(key->reader->keys, answer->error);
        return NULL;
    }
    if (answer->reply->type == REDIS_REPLY_NIL)
        key->fingerprint = FINGERPRINT_NO_KEY;
    return answer->reply->type == type ? answer->reply : NULL;
}

static void restore_fingerprints_on_size(void *context, struct client_answer *answer)
{
    struct fingerprint_key *key = context;
    const redisReply *reply = restore_fingerprints_take(key, answer, REDIS_REPLY_INTEGER);
    const struct model *model = key->reader->keys->cli->model;
    int owner = model->slots[slot_of_key(buffer_bytes(&key->name))].owner;
    if (reply != NULL && reply->integer <= VALUE_MAX && owner != MODEL_NOBODY &&
        !cli_room_is_limited(model->nodes[owner]))
        key->size = reply->integer;
}

static void restore_fingerprints_on_expiry(void *context, struct client_answer *answer)
{
    struct fingerprint_key *key = context;
    const redisReply *reply = restore_fingerprints_take(key, answer, REDIS_REPLY_INTEGER);
    key->expiry = reply != NULL ? reply->integer : 0;
}

static void restore_fingerprints_on_value(void *context, struct client_answer *answer)
{
    struct fingerprint_key *key = context;
    const redisReply *reply = restore_fingerprints_take(key, answer, REDIS_REPLY_STRING);
    if (reply != NULL && reply->len > RDB_PAYLOAD_TAIL && key->expiry != 0)
        key->fingerprint =
            restore_fingerprints_compute((struct bytes){ reply->str, reply->len }, key->expiry);
}

static void restore_fingerprints_send(struct fingerprint_key *key, const struct bytes *argv,
    size_t argc, void (*on_answer)(void *context, struct client_answer *answer))
{
    struct cli *cli = key->reader->keys->cli;
    struct address owner = cli_keys_find_owner(cli, buffer_bytes(&key->name));
    key->reader->waiting++;
    client_node_send(cli_connection_database(cli, &owner, key->database), argv, argc,
        cli_keys_limit(key->reader->keys, 0), on_answer, key);
}

static bool restore_fingerprints_has_answers(void *context)
{
    return ((struct fingerprint_reader *)context)->waiting == 0;
}

static bool restore_fingerprints_wait(struct fingerprint_reader *reader)
{
    struct cli_keys *keys = reader->keys;
    while (!client_run_until(keys->cli->client, restore_fingerprints_has_answers, reader, -1))
        cli_keys_keep_failure(keys, "interrupted");
    return keys->failure[0] == '\0';
}

static void restore_fingerprints_read_batch(struct fingerprint_reader *reader)
{
    int64_t bytes = 0;
    bool ok = restore_fingerprints_wait(reader);
    for (size_t i = 0; i < reader->count && ok; i++) {
        struct fingerprint_key *key = &reader->batch[i];
        struct bytes expiry[] = { BYTES("PEXPIRETIME"), buffer_bytes(&key->name) },
                     dump[] = { BYTES("DUMP"), buffer_bytes(&key->name) };
        if (key->size <= 0)
            continue;
        restore_fingerprints_send(key, expiry, 2, restore_fingerprints_on_expiry);
        restore_fingerprints_send(key, dump, 2, restore_fingerprints_on_value);
        bytes += key->size;
        if (bytes > IN_FLIGHT_BYTES) {
            ok = restore_fingerprints_wait(reader);
            bytes = 0;
        }
    }
    restore_fingerprints_wait(reader);
    for (size_t i = 0; i < reader->count; i++) {
        struct fingerprint_key *key = &reader->batch[i];
        const uint64_t skipped = FINGERPRINT_NO_KEY;
        while (reader->out->len < (size_t)key->position * sizeof skipped)
            buffer_append(reader->out, &skipped, sizeof skipped);
        buffer_append(reader->out, &key->fingerprint, sizeof key->fingerprint);
        buffer_free(&key->name);
    }
    reader->count = 0;
}

struct fingerprint_reader *restore_fingerprints_begin(struct cli_keys *keys, struct buffer *out)
{
    struct fingerprint_reader *reader = memory_alloc_zeroed(1, sizeof *reader);
    reader->keys = keys;
    reader->out = out;
    return reader;
}

void restore_fingerprints_add(
    struct fingerprint_reader *reader, int64_t position, unsigned database, struct bytes name)
{
    struct fingerprint_key *key = &reader->batch[reader->count++];
    struct bytes usage[] = { BYTES("MEMORY"), BYTES("USAGE"), name };
    *key =
        (struct fingerprint_key){ reader, position, database, .fingerprint = FINGERPRINT_UNKNOWN };
    buffer_append(&key->name, name.data, name.len);
    if (cli_keys_name_fits(reader->keys->cli, name, 0))
        restore_fingerprints_send(key, usage, 3, restore_fingerprints_on_size);
    if (reader->count == BATCH_KEYS)
        restore_fingerprints_read_batch(reader);
}

void restore_fingerprints_end(struct fingerprint_reader *reader)
{
    restore_fingerprints_read_batch(reader);
    free(reader);
}
