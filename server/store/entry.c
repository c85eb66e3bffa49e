#include "server/store/entry.h"

#include "common/memory.h"
#include "common/number.h"
#include "server/sys/new_memory.h"
#include "server/type/hash.h"
#include "server/type/list.h"
#include <stdlib.h>

static_assert(sizeof(struct entry) == 12, "the entry header must be 12 bytes");

/* Copies `from`, which may be empty; returns the end of the copy. */
static char *entry_put_bytes(char *to, struct bytes from)
{
    if (from.len > 0)
        memcpy(to, from.data, from.len);
    return to + from.len;
}

static inline size_t entry_size_for(
    struct bytes key, int64_t expiry, bool out_of_line, size_t inline_len)
{
    if (key.len > UINT32_MAX)
        memory_exhausted(key.len); /* checked earlier: see REQUEST_BULK_MAX */
    return sizeof(struct entry) + (expiry != ENTRY_NO_EXPIRY ? sizeof(expiry) : 0) +
           (out_of_line ? sizeof(void *) : 0) + key.len + inline_len;
}

/* Fills in header, expiry and key; the caller fills in the value. */
static inline struct entry *entry_begin(struct entry *entry, struct bytes key, enum type_id type,
    enum encoding encoding, int64_t expiry, bool out_of_line, size_t inline_len)
{
    bool expires = expiry != ENTRY_NO_EXPIRY;
    entry->access = 0;
    entry->flags = (expires ? ENTRY_EXPIRES : 0) | (out_of_line ? ENTRY_OUT_OF_LINE : 0);
    entry->type = type;
    entry->encoding = encoding;
    entry->generation = 0;
    entry->inline_len = (uint16_t)inline_len;
    entry->key_len = (uint32_t)key.len;
    if (expires)
        memcpy(entry->data, &expiry, sizeof(expiry));
    entry_put_bytes(entry_inline(entry) - key.len, key);
    return entry;
}

static struct entry *entry_allocate(struct bytes key, enum type_id type, enum encoding encoding,
    int64_t expiry, bool out_of_line, size_t inline_len)
{
    return entry_begin(memory_alloc(entry_size_for(key, expiry, out_of_line, inline_len)), key,
        type, encoding, expiry, out_of_line, inline_len);
}

struct entry *entry_create_value(
    struct bytes key, enum type_id type, enum encoding encoding, void *value, int64_t expiry)
{
    struct entry *entry = entry_allocate(key, type, encoding, expiry, true, 0);
    entry_set_value(entry, value);
    return entry;
}

struct entry *entry_create_integer(struct bytes key, int64_t value, int64_t expiry)
{
    struct entry *entry =
        entry_allocate(key, TYPE_STRING, ENCODING_INT, expiry, false, sizeof(value));
    memcpy(entry_inline(entry), &value, sizeof(value));
    return entry;
}

struct entry *entry_create_raw(
    struct bytes key, struct bytes value, struct blob *blob, int64_t expiry)
{
    if (!blob && value.len <= ENTRY_INLINE_MAX) {
        struct entry *entry =
            entry_allocate(key, TYPE_STRING, ENCODING_RAW, expiry, false, value.len);
        entry_put_bytes(entry_inline(entry), value);
        return entry;
    }
    if (!blob) {
        blob = blob_create(value.len, value.len);
        if (value.len >= NEW_MEMORY_ALWAYS)
            new_memory_request(blob->data, value.len);
        memcpy(blob->data, value.data, value.len);
    }
    return entry_create_value(key, TYPE_STRING, ENCODING_RAW, blob, expiry);
}

/* An int64_t has at most 20 characters. The first one tells most strings from integers. */
static bool entry_parse_integer(struct bytes value, int64_t *integer)
{
    return value.len > 0 && value.len <= 20 &&
           (value.data[0] == '-' || (value.data[0] >= '0' && value.data[0] <= '9')) &&
           number_parse(value, integer);
}

struct entry *entry_create_string(struct bytes key, struct bytes value, int64_t expiry)
{
    int64_t integer;
    if (entry_parse_integer(value, &integer))
        return entry_create_integer(key, integer, expiry);
    return entry_create_text(key, value, expiry);
}

struct entry *entry_create_text(struct bytes key, struct bytes value, int64_t expiry)
{
    if (value.len > ENCODING_EMBSTR_MAX)
        return entry_create_raw(key, value, NULL, expiry);
    return entry_write_short_text(
        memory_alloc(entry_size_for(key, expiry, false, value.len)), key, value, expiry);
}

size_t entry_short_text_size(struct bytes key, struct bytes value, int64_t expiry)
{
    int64_t integer;
    if (value.len > ENCODING_EMBSTR_MAX || entry_parse_integer(value, &integer))
        return 0;
    return entry_size_for(key, expiry, false, value.len);
}

struct entry *entry_write_short_text(
    void *memory, struct bytes key, struct bytes value, int64_t expiry)
{
    struct entry *entry =
        entry_begin(memory, key, TYPE_STRING, ENCODING_EMBSTR, expiry, false, value.len);
    entry_put_bytes(entry_inline(entry), value);
    return entry;
}

bool entry_overwrite_string(struct entry *entry, struct bytes value)
{
    int64_t integer;
    if (entry->type != TYPE_STRING || entry->flags || entry->inline_len != value.len ||
        entry->encoding != (value.len > ENCODING_EMBSTR_MAX ? ENCODING_RAW : ENCODING_EMBSTR) ||
        entry_parse_integer(value, &integer))
        return false;
    entry_put_bytes(entry_inline(entry), value);
    return true;
}

struct entry *entry_copy(const struct entry *entry, struct bytes key, int64_t expiry)
{
    struct entry *copy;
    if (entry->flags & ENTRY_OUT_OF_LINE) {
        void *value = type_of(entry->type)->share(entry_value(entry), entry->encoding);
        copy = entry_create_value(key, entry->type, entry->encoding, value, expiry);
    } else {
        copy = entry_allocate(key, entry->type, entry->encoding, expiry, false, entry->inline_len);
        memcpy(entry_inline(copy), entry_inline((struct entry *)entry), entry->inline_len);
    }
    copy->access = entry->access;
    return copy;
}

struct entry *entry_with_expiry(struct entry *entry, int64_t expiry)
{
    if (expiry == entry_expiry(entry))
        return entry;
    if (expiry != ENTRY_NO_EXPIRY && entry->flags & ENTRY_EXPIRES) {
        memcpy(entry->data, &expiry, sizeof(expiry));
        return entry;
    }
    bool out_of_line = entry->flags & ENTRY_OUT_OF_LINE;
    struct entry *other = entry_allocate(
        entry_key(entry), entry->type, entry->encoding, expiry, out_of_line, entry->inline_len);
    if (out_of_line)
        entry_set_value(other, entry_value(entry));
    else
        memcpy(entry_inline(other), entry_inline(entry), entry->inline_len);
    other->access = entry->access;
    other->generation = entry->generation;
    return other;
}

void entry_free_without_value(struct entry *entry)
{
    free(entry);
}

void entry_free(struct entry *entry)
{
    if (entry->flags & ENTRY_OUT_OF_LINE)
        type_of(entry->type)->release(entry_value(entry), entry->encoding);
    free(entry);
}

size_t entry_memory(const struct entry *entry)
{
    size_t size = entry_size(entry);
    if (entry->flags & ENTRY_OUT_OF_LINE)
        size += type_of(entry->type)->memory(entry_value(entry), entry->encoding);
    return size;
}

int64_t entry_integer(const struct entry *entry)
{
    int64_t value;
    memcpy(&value, entry_inline((struct entry *)entry), sizeof(value));
    return value;
}

void entry_set_integer(struct entry *entry, int64_t value)
{
    memcpy(entry_inline(entry), &value, sizeof(value));
}

struct bytes entry_string(const struct entry *entry, char *scratch)
{
    if (entry->encoding == ENCODING_INT)
        return (struct bytes){ scratch, number_format(scratch, entry_integer(entry)) };
    if (entry->flags & ENTRY_OUT_OF_LINE)
        return blob_bytes(entry_value(entry));
    return (struct bytes){ entry_inline((struct entry *)entry), entry->inline_len };
}

int64_t entry_next_member_expiry(const struct entry *entry)
{
    return entry->type == TYPE_HASH
               ? hash_next_expiry(&(struct hash){ entry_value(entry), entry->encoding, 0 })
               : EXPIRY_NEVER;
}

bool entry_has_timed_members(const struct entry *entry)
{
    return entry->type == TYPE_HASH &&
           hash_timed_count(&(struct hash){ entry_value(entry), entry->encoding, 0 }) > 0;
}

const char *entry_encoding_name(const struct entry *entry)
{
    bool is_pack = entry->type == TYPE_LIST && list_is_listpack(entry_value(entry));
    return type_encoding_name(is_pack ? ENCODING_LISTPACK : (enum encoding)entry->encoding);
}
