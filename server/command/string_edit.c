/* A string that is changed in place is stored either in its entry, as long as it is short and does
 * not grow, or in a blob that has room to grow. Strings in other encodings become "raw" first. If a
 * snapshot still needs the old bytes, it gets them before they change. */
#include "server/command/string_edit.h"

#include "common/number.h"
#include "server/config/config.h"
#include "server/sys/memory_usage.h"

/* Longer strings that grow are moved to a blob. */
enum { STRING_INLINE_MAX = ENTRY_INLINE_MAX / 2 };

/* Up to this size, the machine's memory is not checked, because that takes a system call. */
#define STRING_SMALL INT64_C(536870912) /* 512 MB */

static bool string_exceeds(struct call *call, int64_t size, int64_t max)
{
    if (size <= max && (size <= STRING_SMALL || (uint64_t)size <= memory_usage_total() / 2))
        return false;
    reply_error(call->reply, "string exceeds maximum allowed size (proto-max-bulk-len)");
    return true;
}

bool string_is_too_long(struct call *call, int64_t size)
{
    return string_exceeds(
        call, size, call_from_client(call) ? config_number(CONFIG_PROTO_MAX_BULK_LEN) : INT64_MAX);
}

bool string_exceeds_memory(struct call *call, int64_t size)
{
    return string_exceeds(call, size, INT64_MAX);
}

int64_t string_expiry(const struct key *key)
{
    return key->entry ? entry_expiry(key->entry) : ENTRY_NO_EXPIRY;
}

/* Puts a new entry in the key's place. For an existing key nothing is notified or journaled: the
 * value is still the same. */
static void string_replace_entry(struct call *call, struct key *key, struct entry *entry)
{
    if (!key->entry) {
        key_set(call, key, entry);
        return;
    }
    entry->access = key->entry->access;
    store_replace(call->store, key->slot, key->cell, entry);
    key->entry = entry;
}

static char *string_open_inline(struct call *call, struct key *key, struct bytes old, size_t len)
{
    if (key->entry && key->entry->encoding == ENCODING_RAW && old.len == len) {
        store_will_change(call->store, key->slot, key->entry);
        return entry_inline(key->entry);
    }
    char bytes[STRING_INLINE_MAX];
    memcpy(bytes, old.data, old.len);
    memset(bytes + old.len, 0, len - old.len);
    string_replace_entry(call, key,
        entry_create_raw(key->name, (struct bytes){ bytes, len }, NULL, string_expiry(key)));
    return entry_inline(key->entry);
}

/* Returns the key's blob, with room for `len` bytes. No snapshot or reply shares it. */
static struct blob *string_open_blob(
    struct call *call, struct key *key, struct bytes old, size_t len)
{
    if (key->entry && key->entry->flags & ENTRY_OUT_OF_LINE) {
        /* The snapshot, if there is one, takes its reference first, so the bytes it sees stay. */
        store_will_change(call->store, key->slot, key->entry);
        struct blob *blob = entry_value(key->entry);
        size_t room = blob->capacity >= len ? blob->capacity : len + len / 2;
        blob = blob_make_writable(blob, room);
        entry_set_value(key->entry, blob);
        return blob;
    }
    struct blob *blob = key->entry ? blob_create(old.len, len + len / 2) : blob_create_zeroed(len);
    memcpy(blob->data, old.data, old.len);
    string_replace_entry(
        call, key, entry_create_raw(key->name, BYTES(""), blob, string_expiry(key)));
    return blob;
}

char *string_edit_begin(struct call *call, struct key *key, size_t size)
{
    char scratch[NUMBER_TEXT_MAX];
    struct bytes old = key->entry ? entry_string(key->entry, scratch) : BYTES("");
    size_t len = old.len > size ? old.len : size;
    bool is_inline = !key->entry || !(key->entry->flags & ENTRY_OUT_OF_LINE);
    bool is_raw = key->entry && key->entry->encoding == ENCODING_RAW;
    if (is_inline && (len <= STRING_INLINE_MAX || (is_raw && len == old.len)))
        return string_open_inline(call, key, old, len);
    struct blob *blob = string_open_blob(call, key, old, len);
    if (blob->len < len) {
        memset(blob->data + blob->len, 0, len - blob->len);
        blob->len = len;
    }
    return blob->data;
}

char *string_edit_grow(struct call *call, struct key *key, size_t size)
{
    char *bytes = string_edit_begin(call, key, size);
    key_did_change(call, key);
    return bytes;
}
