/* An entry: a key, its value and its expiry, in one allocation if the value is small.
 *
 *   header                 12 bytes
 *   expiry                  8 bytes, only with ENTRY_EXPIRES
 *   pointer to the value    8 bytes, only with ENTRY_OUT_OF_LINE
 *   key                     key_len bytes
 *   inline value            inline_len bytes
 *
 * A key of 16 bytes and a value of 32 make 60 bytes: one cache line. The lock of its slot guards an
 * entry. An entry that is not in a table yet belongs to the thread that created it. */
#ifndef SERVER_STORE_ENTRY_H
#define SERVER_STORE_ENTRY_H

#include "common/bytes.h"
#include "server/type/blob.h"
#include "server/type/type.h"
#include <stdint.h>

enum entry_flag {
    ENTRY_EXPIRES = 1, /* has an expiry */
    /* The value is a pointer to the structure of its type (struct blob for a string). */
    ENTRY_OUT_OF_LINE = 2,
    /* A client of this replica has set the expiry: the primary will not delete the key. */
    ENTRY_EXPIRES_HERE = 4,
    /* The store counts it as a hash with fields that expire. Only store.c sets this. */
    ENTRY_COUNTED_TIMED = 8,
};

enum {
    ENTRY_INLINE_MAX = 1024, /* longer strings become a blob */
    ENTRY_NO_EXPIRY = -1,
};

struct entry {
    uint32_t access : 24; /* last use or use counter, see access.h */
    uint32_t flags : 8;
    uint8_t type : 4;
    uint8_t encoding : 4;
    uint8_t generation; /* of the last snapshot that has this entry, see store.h */
    uint16_t inline_len;
    uint32_t key_len;
    char data[];
} __attribute__((packed, aligned(4)));

/* The entry_create functions return an entry that belongs to the caller until a slot takes it.
 * expiry: Unix time in ms, or ENTRY_NO_EXPIRY. */

/* A string as SET stores it: ENCODING_INT if it is an integer, inline if it is short. */
struct entry *entry_create_string(struct bytes key, struct bytes value, int64_t expiry);
/* The same, but never as an integer: the result of INCRBYFLOAT. */
struct entry *entry_create_text(struct bytes key, struct bytes value, int64_t expiry);
/* A string that is never stored as an integer and whose encoding is "raw", as after APPEND or
 * SETRANGE. If blob is not NULL, the entry takes over the caller's reference to it; otherwise value
 * is copied. */
struct entry *entry_create_raw(
    struct bytes key, struct bytes value, struct blob *blob, int64_t expiry);
struct entry *entry_create_integer(struct bytes key, int64_t value, int64_t expiry);
/* A value of any type, out of line. The entry takes over `value`. */
struct entry *entry_create_value(
    struct bytes key, enum type_id type, enum encoding encoding, void *value, int64_t expiry);

/* entry_create_string in two steps, for a caller that allocates many entries before it fills them.
 * The size is what memory_alloc is asked for, and 0 if the string is long or an integer: then only
 * entry_create_string can be used. */
size_t entry_short_text_size(struct bytes key, struct bytes value, int64_t expiry);
struct entry *entry_write_short_text(
    void *memory, struct bytes key, struct bytes value, int64_t expiry);

/* A copy with another key and expiry. An out-of-line value is shared (see `share` in
 * type/type.h). */
struct entry *entry_copy(const struct entry *entry, struct bytes key, int64_t expiry);

/* Changes the expiry. If the entry has room for it, it is changed in place and returned. Otherwise
 * a new entry is returned that has taken over the value; the caller frees the old one with
 * entry_free_without_value, once no table points to it. */
struct entry *entry_with_expiry(struct entry *entry, int64_t expiry);

void entry_free(struct entry *entry);               /* with its value */
void entry_free_without_value(struct entry *entry); /* not its out-of-line value */
size_t entry_memory(const struct entry *entry);     /* bytes allocated, value included */

/* The bytes of a string. Those of ENCODING_INT are written to scratch (NUMBER_TEXT_MAX bytes). */
struct bytes entry_string(const struct entry *entry, char *scratch);
int64_t entry_integer(const struct entry *entry);           /* of ENCODING_INT */
void entry_set_integer(struct entry *entry, int64_t value); /* of ENCODING_INT */
/* Overwrites the value in place. False, and nothing has changed: the new value has another length
 * or encoding, or the entry has an expiry or an out-of-line value. */
bool entry_overwrite_string(struct entry *entry, struct bytes value);

static inline size_t entry_expiry_size(const struct entry *entry)
{
    return entry->flags & ENTRY_EXPIRES ? sizeof(int64_t) : 0;
}

static inline size_t entry_pointer_size(const struct entry *entry)
{
    return entry->flags & ENTRY_OUT_OF_LINE ? sizeof(void *) : 0;
}

/* Bytes of the entry's own allocation. */
static inline size_t entry_size(const struct entry *entry)
{
    return sizeof(*entry) + entry_expiry_size(entry) + entry_pointer_size(entry) + entry->key_len +
           entry->inline_len;
}

static inline struct bytes entry_key(const struct entry *entry)
{
    return (struct bytes){ entry->data + entry_expiry_size(entry) + entry_pointer_size(entry),
        entry->key_len };
}

/* Unix time in ms, or ENTRY_NO_EXPIRY. */
static inline int64_t entry_expiry(const struct entry *entry)
{
    int64_t expiry = ENTRY_NO_EXPIRY;
    if (entry->flags & ENTRY_EXPIRES)
        memcpy(&expiry, entry->data, sizeof(expiry));
    return expiry;
}

static inline bool entry_is_expired(const struct entry *entry, int64_t now_ms)
{
    return entry->flags & ENTRY_EXPIRES && entry_expiry(entry) < now_ms;
}

/* Of a hash: no field expires before this time. EXPIRY_NEVER (type/expiry_index.h) for all
 * others. */
int64_t entry_next_member_expiry(const struct entry *entry);
/* Whether it is a hash with fields that expire. */
bool entry_has_timed_members(const struct entry *entry);

/* The out-of-line value; NULL if the value is inline. */
static inline void *entry_value(const struct entry *entry)
{
    void *value = NULL;
    if (entry->flags & ENTRY_OUT_OF_LINE)
        memcpy(&value, entry->data + entry_expiry_size(entry), sizeof(value));
    return value;
}

static inline void entry_set_value(struct entry *entry, void *value)
{
    memcpy(entry->data + entry_expiry_size(entry), &value, sizeof(value));
}

/* To be called before an out-of-line value is changed in place: copies it if others share it. */
static inline void entry_own_value(struct entry *entry)
{
    if (entry->flags & ENTRY_OUT_OF_LINE)
        entry_set_value(entry, type_of(entry->type)->own(entry_value(entry), entry->encoding));
}

static inline char *entry_inline(struct entry *entry)
{
    return entry->data + entry_expiry_size(entry) + entry_pointer_size(entry) + entry->key_len;
}

/* The name of the value's encoding, as OBJECT ENCODING returns it. */
const char *entry_encoding_name(const struct entry *entry);

#endif
