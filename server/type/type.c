#include "server/type/type.h"

#include "server/type/blob.h"
#include "server/type/hash.h"
#include "server/type/json.h"
#include "server/type/list.h"
#include "server/type/set.h"
#include "server/type/stream.h"
#include "server/type/zset.h"

static const struct type *const types[TYPE_COUNT] = {
    [TYPE_STRING] = &string_type,
    [TYPE_LIST] = &list_type,
    [TYPE_SET] = &set_type,
    [TYPE_ZSET] = &zset_type,
    [TYPE_HASH] = &hash_type,
    [TYPE_JSON] = &json_type,
    [TYPE_STREAM] = &stream_type,
};

static const char *const encoding_names[ENCODING_COUNT] = {
    [ENCODING_RAW] = "raw",
    [ENCODING_EMBSTR] = "embstr",
    [ENCODING_INT] = "int",
    [ENCODING_LISTPACK] = "listpack",
    [ENCODING_INTSET] = "intset",
    [ENCODING_HASHTABLE] = "hashtable",
    [ENCODING_QUICKLIST] = "quicklist",
    [ENCODING_SKIPLIST] = "skiplist",
    [ENCODING_STREAM] = "stream",
};

const struct type *type_of(enum type_id id)
{
    return types[id];
}

const struct dict *type_dict(enum type_id id, enum encoding encoding, const void *value)
{
    if (id == TYPE_ZSET && encoding == ENCODING_SKIPLIST)
        return &((const struct zset_large *)value)->members;
    if (encoding != ENCODING_HASHTABLE)
        return NULL;
    if (id == TYPE_SET)
        return set_dict(&(struct set){ (void *)value, encoding });
    return id == TYPE_HASH ? hash_dict(&(struct hash){ (void *)value, encoding }) : NULL;
}

const char *type_encoding_name(enum encoding encoding)
{
    return encoding_names[encoding];
}
