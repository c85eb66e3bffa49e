/* JSON documents in RDB, as the modules RedisJSON and valkey-json write them: the ID of the module
 * type, the document as one string of text, and an end mark. */
#include "server/snapshot/rdb_value.h"

#include "server/json/text.h"

/* "ReJSON-RL" in six bits per letter, followed by ten bits for the version of the format. */
#define JSON_MODULE_ID UINT64_C(0x45e25238df912c00)

enum { VERSION_MASK = 1023, VERSION_TEXT = 3, MODULE_END = 0, MODULE_STRING = 5 };

static void rdb_json_write(struct rdb_writer *writer, const struct entry *entry)
{
    struct buffer text = { 0 };
    struct temporary memory = { 0 };
    struct json root = json_from_pointer(entry_value(entry));
    temporary_reserve(&memory, &text, json_size(root) + JSON_WRITE_SLACK);
    json_write_buffer(&text, root);
    rdb_write_length(writer, JSON_MODULE_ID | VERSION_TEXT);
    rdb_write_length(writer, MODULE_STRING);
    rdb_write_string(writer, buffer_bytes(&text));
    rdb_write_length(writer, MODULE_END);
    temporary_free(&memory, &text);
}

static bool rdb_json_expect(struct rdb_reader *reader, uint64_t opcode, struct error *error)
{
    uint64_t found;
    return rdb_read_length(reader, &found, error) &&
           (found == opcode || error_set(error, "a JSON document is not stored as one string"));
}

static struct entry *rdb_json_read(
    struct rdb_reader *reader, const struct rdb_key *key, struct error *error)
{
    uint64_t id;
    struct bytes text;
    if (!rdb_read_length(reader, &id, error))
        return NULL;
    if ((id & ~(uint64_t)VERSION_MASK) != JSON_MODULE_ID) {
        rdb_refuse_module(id, error);
        return NULL;
    }
    if ((id & VERSION_MASK) != VERSION_TEXT) {
        error_set(error,
            "a JSON document has version %d of its format, and only version %d is supported: save "
            "it with a current version of its module",
            (int)(id & VERSION_MASK), VERSION_TEXT);
        return NULL;
    }
    if (!rdb_json_expect(reader, MODULE_STRING, error) || !rdb_read_string(reader, &text, error))
        return NULL;
    json_note_use();
    struct json root = json_parse(text, NULL, error);
    if (json_is(root, JSON_NONE))
        error_prefix(error, "a JSON document is invalid");
    else if (rdb_json_expect(reader, MODULE_END, error))
        return entry_create_value(
            key->name, TYPE_JSON, ENCODING_RAW, json_to_pointer(root), key->expiry);
    json_release(root);
    return NULL;
}

const struct rdb_value_form rdb_json_forms[] = {
    { RDB_TYPE_MODULE, TYPE_JSON, 1u << ENCODING_RAW, rdb_json_write, rdb_json_read }, { 0 }
};
