/* JSON documents in RDB, as the modules RedisJSON and valkey-json write them: the ID of the module
 * type, the document as one string of text, and an end mark. RedisJSON 1 wrote a tree of values in
 * place of the text; that format is only read. */
#include "server/snapshot/rdb_value.h"

#include "server/json/text.h"
#include <endian.h>
#include <math.h>

/* "ReJSON-RL" in six bits per letter, followed by ten bits for the version of the format. */
#define JSON_MODULE_ID UINT64_C(0x45e25238df912c00)

enum { VERSION_MASK = 1023, VERSION_TREE = 0, VERSION_TEXT = 3 };
/* Each item that a module writes begins with its kind. */
enum { MODULE_END = 0, MODULE_INTEGER = 2, MODULE_DOUBLE = 4, MODULE_STRING = 5 };

static void rdb_json_write(struct rdb_writer *writer, const struct entry *entry)
{
    struct buffer text = {};
    struct temporary memory = {};
    struct json root = json_from_pointer(entry_value(entry));
    temporary_reserve(&memory, &text, json_size(root) + JSON_WRITE_SLACK);
    json_write_buffer(&text, root);
    rdb_write_length(writer, JSON_MODULE_ID | VERSION_TEXT);
    rdb_write_length(writer, MODULE_STRING);
    rdb_write_string(writer, buffer_bytes(&text));
    rdb_write_length(writer, MODULE_END);
    temporary_free(&memory, &text);
}

static bool rdb_json_expect(struct rdb_reader *reader, uint64_t kind, struct error *error)
{
    uint64_t found;
    return rdb_read_length(reader, &found, error) &&
           (found == kind || error_set(error, "it has an item of an unexpected kind"));
}

static bool rdb_json_read_string(struct rdb_reader *reader, struct bytes *text, struct error *error)
{
    return rdb_json_expect(reader, MODULE_STRING, error) && rdb_read_string(reader, text, error);
}

static bool rdb_json_read_integer(struct rdb_reader *reader, uint64_t *number, struct error *error)
{
    return rdb_json_expect(reader, MODULE_INTEGER, error) && rdb_read_length(reader, number, error);
}

/* ---- The tree of RedisJSON 1 ----
 *
 * Each node begins with its type. The tree is converted to text, which is then parsed as usual. */

enum {
    NODE_NULL = 1,
    NODE_STRING = 2,
    NODE_DOUBLE = 4,
    NODE_INTEGER = 8,
    NODE_BOOLEAN = 16, /* the string "0" or "1" */
    NODE_OBJECT = 32,  /* a count, and that many members */
    NODE_ARRAY = 64,   /* a count, and that many nodes */
    NODE_MEMBER = 128, /* a name and a node */
};

/* JSON_NONE: the error is set. */
static struct json rdb_json_read_leaf(struct rdb_reader *reader, uint64_t type, struct error *error)
{
    struct bytes text;
    uint64_t bits;
    double number;
    switch (type) {
    case NODE_NULL:
        return JSON_NULL;
    case NODE_STRING:
        if (!rdb_json_read_string(reader, &text, error))
            return JSON_NONE;
        if (text.len <= JSON_SIZE_MAX && json_escaped_size(text) <= JSON_SIZE_MAX)
            return json_escape(text);
        break;
    case NODE_INTEGER:
        return rdb_json_read_integer(reader, &bits, error) ? json_make_integer((int64_t)bits)
                                                           : JSON_NONE;
    case NODE_DOUBLE:
        if (!rdb_json_expect(reader, MODULE_DOUBLE, error) ||
            !rdb_read_raw(reader, &bits, sizeof(bits), error))
            return JSON_NONE;
        bits = le64toh(bits);
        memcpy(&number, &bits, sizeof(number));
        if (isfinite(number))
            return json_make_double(number);
        break;
    case NODE_BOOLEAN:
        if (!rdb_json_read_string(reader, &text, error))
            return JSON_NONE;
        if (bytes_is(text, "0") || bytes_is(text, "1"))
            return text.data[0] == '1' ? JSON_TRUE : JSON_FALSE;
        break;
    }
    error_set(error, "it has an invalid node of type %llu", (unsigned long long)type);
    return JSON_NONE;
}

static bool rdb_json_convert_leaf(
    struct rdb_reader *reader, uint64_t type, struct buffer *text, struct error *error)
{
    struct json value = rdb_json_read_leaf(reader, type, error);
    if (json_is(value, JSON_NONE))
        return false;
    json_write_buffer(text, value);
    json_release(value);
    return true;
}

static bool rdb_json_convert_name(
    struct rdb_reader *reader, struct buffer *text, struct error *error)
{
    uint64_t type;
    bool ok = rdb_json_read_integer(reader, &type, error) &&
              (type == NODE_MEMBER || error_set(error, "it has a member without a name")) &&
              rdb_json_convert_leaf(reader, NODE_STRING, text, error);
    buffer_append_char(text, ':');
    return ok;
}

/* Appends the text of a node that has `depth` containers around it. */
static bool rdb_json_convert_node(
    struct rdb_reader *reader, unsigned depth, struct buffer *text, struct error *error)
{
    uint64_t type, count;
    if (text->len > JSON_SIZE_MAX)
        return error_set(error, "it is larger than %d MB", JSON_SIZE_MAX >> 20);
    if (!rdb_json_read_integer(reader, &type, error))
        return false;
    if (type != NODE_OBJECT && type != NODE_ARRAY)
        return rdb_json_convert_leaf(reader, type, text, error);
    if (depth == JSON_DEPTH_MAX)
        return error_set(error, "expected at most %d levels of nesting", JSON_DEPTH_MAX);
    if (!rdb_json_read_integer(reader, &count, error))
        return false;
    buffer_append_char(text, type == NODE_OBJECT ? '{' : '[');
    for (uint64_t i = 0; i < count; i++) {
        if (i > 0)
            buffer_append_char(text, ',');
        if ((type == NODE_OBJECT && !rdb_json_convert_name(reader, text, error)) ||
            !rdb_json_convert_node(reader, depth + 1, text, error))
            return false;
    }
    buffer_append_char(text, type == NODE_OBJECT ? '}' : ']');
    return true;
}

/* ---- Reading a key ---- */

/* JSON_NONE: the error is set. */
static struct json rdb_json_read_root(struct rdb_reader *reader, int version, struct error *error)
{
    struct buffer converted = {};
    struct bytes text;
    struct json root = JSON_NONE;
    if (version != VERSION_TEXT && version != VERSION_TREE)
        error_set(error, "its format has version %d, and only 0 and 3 are supported", version);
    else if (version == VERSION_TEXT && rdb_json_read_string(reader, &text, error))
        root = json_parse(text, NULL, error);
    else if (version == VERSION_TREE && rdb_json_convert_node(reader, 0, &converted, error))
        root = json_parse(buffer_bytes(&converted), NULL, error);
    buffer_free(&converted);
    return root;
}

static struct entry *rdb_json_read(
    struct rdb_reader *reader, const struct rdb_key *key, struct error *error)
{
    uint64_t id;
    if (!rdb_read_length(reader, &id, error))
        return NULL;
    if ((id & ~(uint64_t)VERSION_MASK) != JSON_MODULE_ID) {
        rdb_refuse_module(id, error);
        return NULL;
    }
    struct json root = rdb_json_read_root(reader, (int)(id & VERSION_MASK), error);
    if (json_is(root, JSON_NONE) || !rdb_json_expect(reader, MODULE_END, error)) {
        error_prefix(error, "invalid JSON document");
        json_release(root);
        return NULL;
    }
    json_note_use();
    return entry_create_value(
        key->name, TYPE_JSON, ENCODING_RAW, json_to_pointer(root), key->expiry);
}

const struct rdb_value_form rdb_json_forms[] = {
    { RDB_TYPE_MODULE, TYPE_JSON, 1u << ENCODING_RAW, rdb_json_write, rdb_json_read }, {}
};
