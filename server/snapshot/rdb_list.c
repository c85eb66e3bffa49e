/* Lists in RDB: written chunk by chunk, as Redis 7.0 does (type 18). All older formats are read. */
#include "server/config/config.h"
#include "server/snapshot/rdb_value.h"
#include "server/type/list.h"

enum { CONTAINER_PLAIN = 1, CONTAINER_PACKED = 2 };

/* ---- Writing ---- */

static void rdb_list_write_chunk(const struct list_chunk *chunk, void *arg)
{
    struct rdb_writer *writer = arg;
    rdb_write_length(writer, chunk->kind == LIST_CHUNK_PLAIN ? CONTAINER_PLAIN : CONTAINER_PACKED);
    if (chunk->kind == LIST_CHUNK_PLAIN) {
        rdb_write_string(writer, list_chunk_plain(chunk));
    } else if (chunk->kind == LIST_CHUNK_PACKED) {
        rdb_write_string(writer, listpack_bytes(list_chunk_pack(chunk)));
    } else {
        struct list_chunk *expanded = list_chunk_expand(chunk);
        rdb_write_string(writer, listpack_bytes(list_chunk_pack(expanded)));
        list_chunk_release(expanded);
    }
}

static void rdb_list_write(struct rdb_writer *writer, const struct entry *entry)
{
    const struct list *list = entry_value(entry);
    rdb_write_length(writer, list->chunks);
    list_visit_chunks(list, rdb_list_write_chunk, writer);
}

/* ---- Reading ---- */

static struct list *rdb_list_create(void)
{
    return list_create(
        config_number(CONFIG_LIST_MAX_LISTPACK_SIZE), config_number(CONFIG_LIST_COMPRESS_DEPTH));
}

/* Reads one piece of a value: an element or a node. Some formats have their number first; one
 * format is a single piece. */
typedef bool read_piece(struct rdb_reader *reader, struct list *list, struct error *error);

static struct entry *rdb_list_read_pieces(struct rdb_reader *reader, const struct rdb_key *key,
    uint64_t pieces, read_piece *read, struct error *error)
{
    struct list *list = rdb_list_create();
    bool ok = true;
    for (uint64_t i = 0; ok && i < pieces; i++)
        ok = read(reader, list, error);
    if (ok && list->count > 0)
        return entry_create_value(key->name, TYPE_LIST, ENCODING_QUICKLIST, list, key->expiry);
    if (ok)
        rdb_refuse_empty(reader, error);
    list_release(list);
    return NULL;
}

static struct entry *rdb_list_read_counted_pieces(
    struct rdb_reader *reader, const struct rdb_key *key, read_piece *read, struct error *error)
{
    uint64_t pieces;
    if (!rdb_read_length(reader, &pieces, error))
        return NULL;
    return rdb_list_read_pieces(reader, key, pieces, read, error);
}

static bool rdb_list_read_element(struct rdb_reader *reader, struct list *list, struct error *error)
{
    struct bytes value;
    if (!rdb_read_string(reader, &value, error))
        return false;
    list_push(list, LIST_TAIL, value);
    return true;
}

static struct entry *rdb_list_read_elements(
    struct rdb_reader *reader, const struct rdb_key *key, struct error *error)
{
    return rdb_list_read_counted_pieces(reader, key, rdb_list_read_element, error);
}

/* The oldest format has the whole list in one ziplist. Its elements are added one by one, so that
 * they are spread over chunks as the configuration says. */
static bool rdb_list_read_ziplist_elements(
    struct rdb_reader *reader, struct list *list, struct error *error)
{
    struct listpack *pack;
    if (!rdb_value_read_ziplist(reader, &pack, error))
        return false;
    char scratch[NUMBER_TEXT_MAX];
    for (const unsigned char *at = listpack_first(pack); at; at = listpack_next(pack, at))
        list_push(list, LIST_TAIL, listpack_get(at, scratch));
    listpack_free(pack);
    return true;
}

static struct entry *rdb_list_read_ziplist(
    struct rdb_reader *reader, const struct rdb_key *key, struct error *error)
{
    return rdb_list_read_pieces(reader, key, 1, rdb_list_read_ziplist_elements, error);
}

static void rdb_list_append_listpack(struct list *list, const struct listpack *pack)
{
    if (listpack_first(pack))
        list_append_chunk(list, list_chunk_from(listpack_bytes(pack)));
}

static bool rdb_list_read_ziplist_node(
    struct rdb_reader *reader, struct list *list, struct error *error)
{
    struct listpack *pack;
    if (!rdb_value_read_ziplist(reader, &pack, error))
        return false;
    rdb_list_append_listpack(list, pack);
    listpack_free(pack);
    return true;
}

static struct entry *rdb_list_read_ziplist_nodes(
    struct rdb_reader *reader, const struct rdb_key *key, struct error *error)
{
    return rdb_list_read_counted_pieces(reader, key, rdb_list_read_ziplist_node, error);
}

static bool rdb_list_read_node(struct rdb_reader *reader, struct list *list, struct error *error)
{
    uint64_t container;
    struct bytes value;
    if (!rdb_read_length(reader, &container, error) || !rdb_read_string(reader, &value, error))
        return false;
    if (container == CONTAINER_PLAIN && value.len > 0 && value.len <= INT32_MAX) {
        list_append_chunk(list, list_chunk_create_plain(value));
        return true;
    }
    if (container != CONTAINER_PACKED || !listpack_is_valid(value))
        return error_set(error, "a list node is damaged");
    rdb_list_append_listpack(list, (const struct listpack *)value.data);
    return true;
}

static struct entry *rdb_list_read_nodes(
    struct rdb_reader *reader, const struct rdb_key *key, struct error *error)
{
    return rdb_list_read_counted_pieces(reader, key, rdb_list_read_node, error);
}

const struct rdb_value_form rdb_list_forms[] = {
    { RDB_TYPE_LIST_QUICKLIST_2, TYPE_LIST, 1u << ENCODING_QUICKLIST, rdb_list_write,
        rdb_list_read_nodes },
    { RDB_TYPE_LIST_QUICKLIST, TYPE_LIST, 0, NULL, rdb_list_read_ziplist_nodes },
    { RDB_TYPE_LIST_ZIPLIST, TYPE_LIST, 0, NULL, rdb_list_read_ziplist },
    { RDB_TYPE_LIST, TYPE_LIST, 0, NULL, rdb_list_read_elements },
    {},
};
