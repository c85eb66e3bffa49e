/* A string becomes a SET, and small ones that don't expire share an MSET. A compact collection
 * becomes a RESTORE, whose payload is the listpack as it is stored. A large value of any type
 * but JSON is sent in pieces, so that no command keeps a worker of the target busy for long. */
#include "server/migration/export_value.h"

#include "common/resp.h"
#include "server/snapshot/rdb_payload.h"
#include "server/snapshot/rdb_value.h"
#include "server/type/blob.h"
#include "server/type/hash.h"
#include "server/type/list.h"
#include "server/type/set.h"
#include "server/type/stream.h"
#include "server/type/zset.h"

enum { PIECE_ARGS = 512, PIECE_BYTES = 64 * 1024 };
enum { WHOLE_MAX = 256 * 1024 }; /* bytes of a string or a stream that is sent as one command */

/* A command with a key and the next elements of its value. */
struct export_piece {
    struct export_output *output;
    const char *command;
    struct bytes key;
    struct buffer args;      /* as RESP */
    struct temporary memory; /* of `args` */
    size_t count;
    bool ok;
};

static void export_value_end_piece(struct export_piece *piece)
{
    struct buffer *out = &piece->output->bytes;
    if (piece->count == 0)
        return;
    resp_write_array(out, 2 + piece->count);
    resp_write_bulk(out, bytes_of(piece->command));
    resp_write_bulk(out, piece->key);
    temporary_reserve(&piece->output->memory, out, piece->args.len + EXPORT_FRAME_MAX);
    buffer_append(out, piece->args.data, piece->args.len);
    piece->args.len = piece->count = 0;
    piece->ok = piece->output->drain(piece->output);
}

/* Adds an element, which is one or two arguments. */
static void export_value_add(struct export_piece *piece, const struct bytes *args, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        temporary_reserve(&piece->memory, &piece->args, args[i].len + EXPORT_FRAME_MAX);
        resp_write_bulk(&piece->args, args[i]);
    }
    piece->count += count;
    if (piece->count >= PIECE_ARGS || piece->args.len >= PIECE_BYTES)
        export_value_end_piece(piece);
}

/* Writes a piece that is a command of its own. */
static void export_value_command(struct export_piece *piece, const struct bytes *argv, size_t argc)
{
    temporary_write_command(&piece->output->memory, &piece->output->bytes, argv, argc);
    piece->ok = piece->output->drain(piece->output);
}

/* The end comes first, so that the target allocates the string once, with its final size. */
static void export_value_write_string(struct export_piece *piece, const struct entry *entry)
{
    struct bytes text = blob_bytes(entry_value(entry));
    char digits[NUMBER_TEXT_MAX];
    for (size_t end = text.len, at; end > 0 && piece->ok; end = at) {
        at = (end - 1) / PIECE_BYTES * PIECE_BYTES;
        struct bytes argv[] = { BYTES("SETRANGE"), piece->key,
            { digits, number_format_unsigned(digits, at) }, { text.data + at, end - at } };
        export_value_command(piece, argv, 4);
    }
}

static void export_value_write_list(struct export_piece *piece, const struct entry *entry)
{
    struct list_cursor cursor;
    char scratch[NUMBER_TEXT_MAX];
    piece->command = "RPUSH";
    for (bool there = list_seek(&cursor, entry_value(entry), 0); there && piece->ok;
        there = list_next(&cursor))
        export_value_add(piece, (struct bytes[]){ list_get(&cursor, scratch) }, 1);
    list_cursor_end(&cursor);
}

static void export_value_write_set(struct export_piece *piece, const struct entry *entry)
{
    struct set set = { entry_value(entry), entry->encoding };
    struct set_iterator iterator = set_iterate(&set);
    struct set_member member;
    piece->command = "SADD";
    while (piece->ok && set_next(&iterator, &member))
        export_value_add(piece, &member.text, 1);
}

static void export_value_write_zset(struct export_piece *piece, const struct entry *entry)
{
    struct zset zset = { entry->encoding, entry_value(entry) };
    struct zset_cursor cursor;
    struct zset_element element;
    char digits[128];
    piece->command = "ZADD";
    zset_walk(&zset, 0, false, &cursor);
    while (piece->ok && zset_next(&cursor, &element)) {
        struct bytes score = { digits, number_format_double(digits, element.score) };
        export_value_add(piece, (struct bytes[]){ score, element.member }, 2);
    }
}

static void export_value_write_hash(struct export_piece *piece, const struct entry *entry)
{
    struct hash hash = { entry_value(entry), entry->encoding, 0 };
    struct hash_iterator iterator = hash_iterate(&hash);
    struct hash_pair pair;
    char digits[NUMBER_TEXT_MAX];
    piece->command = "HSET";
    while (piece->ok && hash_next(&iterator, &pair)) {
        if (pair.expiry == EXPIRY_NEVER) {
            export_value_add(piece, (struct bytes[]){ pair.field, pair.value }, 2);
            continue;
        }
        struct bytes argv[] = { BYTES("HSETEX"), piece->key, BYTES("PXAT"),
            { digits, number_format(digits, pair.expiry) }, BYTES("FIELDS"), BYTES("1"), pair.field,
            pair.value };
        export_value_command(piece, argv, sizeof(argv) / sizeof(*argv));
    }
}

static void export_value_write_restore(
    struct export_output *output, const struct entry *entry, struct bytes expiry)
{
    struct rdb_writer writer;
    rdb_value_write_payload(&writer, entry, false);
    if (entry->type == TYPE_STREAM && !writer.valkey)
        output->has_idmp |= ((const struct stream *)entry_value(entry))->idmp != NULL;
    struct bytes argv[] = { BYTES("RESTORE"), entry_key(entry), expiry, rdb_payload_end(&writer),
        BYTES("ABSTTL") };
    temporary_write_command(&output->memory, &output->bytes, argv, 5);
    rdb_writer_free(&writer);
}

/* Creates the stream with its groups, but without entries. No other command could create a pending
 * entry whose message has been deleted. */
static void export_value_begin_stream(struct export_piece *piece, const struct stream *stream)
{
    struct stream empty = {
        .groups = stream->groups, .entries_added = stream->entries_added, .idmp = stream->idmp
    };
    struct entry *entry =
        entry_create_value(piece->key, TYPE_STREAM, ENCODING_STREAM, &empty, ENTRY_NO_EXPIRY);
    export_value_write_restore(piece->output, entry, BYTES("0"));
    entry_free_without_value(entry);
}

static void export_value_write_stream_entry(struct export_piece *piece, struct stream_entry *entry)
{
    char id[STREAM_ID_TEXT_MAX], scratch[2][NUMBER_TEXT_MAX];
    resp_write_bulk(&piece->args, stream_id_format(entry->id, id));
    for (size_t i = 0; i < entry->field_count; i++) {
        struct bytes name, value;
        stream_field(entry, &name, &value, scratch[0], scratch[1]);
        temporary_reserve(&piece->memory, &piece->args, name.len + value.len + EXPORT_FRAME_MAX);
        resp_write_bulk(&piece->args, name);
        resp_write_bulk(&piece->args, value);
    }
    piece->count = 1 + 2 * entry->field_count;
    export_value_end_piece(piece);
}

static void export_value_write_stream(struct export_piece *piece, const struct entry *entry)
{
    const struct stream *stream = entry_value(entry);
    struct stream_cursor cursor = stream_walk(stream, STREAM_ID_MIN, STREAM_ID_MAX, false);
    struct stream_entry next;
    char last[STREAM_ID_TEXT_MAX], deleted[STREAM_ID_TEXT_MAX], added[NUMBER_TEXT_MAX];
    export_value_begin_stream(piece, stream);
    piece->command = "XADD";
    while (piece->ok && stream_next(&cursor, &next))
        export_value_write_stream_entry(piece, &next);
    struct bytes argv[] = { BYTES("XSETID"), piece->key, stream_id_format(stream->last_id, last),
        BYTES("ENTRIESADDED"), { added, number_format_unsigned(added, stream->entries_added) },
        BYTES("MAXDELETEDID"), stream_id_format(stream->max_deleted_id, deleted) };
    if (piece->ok)
        export_value_command(piece, argv, sizeof(argv) / sizeof(*argv));
}

/* RESTORE accepts streams whose IDs and counters XADD and XSETID would refuse. */
static bool export_value_splits_stream(const struct stream *stream)
{
    return stream->pack_memory > WHOLE_MAX && stream->length <= stream->entries_added &&
           stream->entries_added <= INT64_MAX - stream->length &&
           stream_id_compare(stream->max_deleted_id, stream->last_id) <= 0 &&
           stream_id_compare(stream_edge(stream, true), STREAM_ID_MIN) > 0;
}

typedef void export_value_fn(struct export_piece *piece, const struct entry *entry);

/* NULL: the value is sent whole. */
static export_value_fn *export_value_choose_pieces(const struct entry *entry)
{
    static export_value_fn *const by_type[TYPE_COUNT] = { [TYPE_LIST] = export_value_write_list,
        [TYPE_SET] = export_value_write_set,
        [TYPE_ZSET] = export_value_write_zset,
        [TYPE_HASH] = export_value_write_hash };
    if (entry->type == TYPE_STRING)
        return !export_value_is_small(entry) && blob_bytes(entry_value(entry)).len > WHOLE_MAX
                   ? export_value_write_string
                   : NULL;
    if (entry->type == TYPE_STREAM)
        return export_value_splits_stream(entry_value(entry)) ? export_value_write_stream : NULL;
    bool is_compact = entry->encoding == ENCODING_LISTPACK || entry->encoding == ENCODING_INTSET ||
                      (entry->type == TYPE_LIST && list_is_listpack(entry_value(entry)));
    return is_compact ? NULL : by_type[entry->type];
}

bool export_value_write(struct export_output *output, const struct entry *entry)
{
    char digits[NUMBER_TEXT_MAX], scratch[NUMBER_TEXT_MAX];
    bool expires = entry->flags & ENTRY_EXPIRES;
    struct bytes key = entry_key(entry), expiry = BYTES("0");
    if (expires) /* 0 would mean "never" to RESTORE */
        expiry = (struct bytes){ digits,
            number_format(digits, entry_expiry(entry) > 0 ? entry_expiry(entry) : 1) };
    export_value_fn *write_pieces = export_value_choose_pieces(entry);
    if (!write_pieces && entry->type == TYPE_STRING) {
        struct bytes argv[] = { BYTES("SET"), key, entry_string(entry, scratch), BYTES("PXAT"),
            expiry };
        temporary_write_command(&output->memory, &output->bytes, argv, expires ? 5 : 3);
        return true;
    }
    if (!write_pieces) {
        export_value_write_restore(output, entry, expiry);
        return true;
    }
    struct export_piece piece = { .output = output, .key = key, .ok = true };
    write_pieces(&piece, entry);
    if (piece.ok)
        export_value_end_piece(&piece);
    temporary_free(&piece.memory, &piece.args);
    if (expires)
        resp_write_command(&output->bytes, (struct bytes[]){ BYTES("PEXPIREAT"), key, expiry }, 3);
    return piece.ok;
}

/* Dispatching a command costs the target more than storing a small string. */
void export_value_write_small(struct export_output *output, struct entry **entries, size_t count)
{
    char scratch[NUMBER_TEXT_MAX];
    size_t plain = 0;
    for (size_t i = 0; i < count; i++)
        if (entries[i]->type == TYPE_STRING && !(entries[i]->flags & ENTRY_EXPIRES))
            entries[plain++] = entries[i];
        else
            export_value_write(output, entries[i]);
    if (plain == 0)
        return;
    resp_write_array(&output->bytes, 1 + 2 * plain);
    resp_write_bulk(&output->bytes, BYTES("MSET"));
    for (size_t i = 0; i < plain; i++) {
        resp_write_bulk(&output->bytes, entry_key(entries[i]));
        resp_write_bulk(&output->bytes, entry_string(entries[i], scratch));
    }
}
