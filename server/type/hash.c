/* An item of the dictionary has the value's length, the field, the expiry if there is one, and the
 * value. The top bit of the length says whether there is an expiry. (The top bit of a length of 2
 * GB or more is in the expiry's sign, so such a field always has one.) A value of the same length
 * is overwritten in place if the item is not shared. */
#include "server/type/hash.h"

#include "common/memory.h"
#include "server/type/counted_dict.h"
#include <stdlib.h>

enum { PREFIX = sizeof(uint32_t), EXPIRY_SIZE = sizeof(int64_t) };
#define ITEM_TIMED (UINT32_C(1) << 31)

/* ---- The type's row ---- */

static void hash_value_release(void *value, enum encoding encoding)
{
    if (encoding == ENCODING_LISTPACK)
        listpack_free(value);
    else
        counted_dict_release(value);
}

static size_t hash_value_memory(const void *value, enum encoding encoding)
{
    return encoding == ENCODING_LISTPACK ? listpack_size(value) : counted_dict_memory(value);
}

static void *hash_value_share(void *value, enum encoding encoding)
{
    if (encoding == ENCODING_LISTPACK)
        return listpack_copy(value);
    return counted_dict_hold(value);
}

static void *hash_value_own(void *value, enum encoding encoding)
{
    return encoding == ENCODING_LISTPACK ? value : counted_dict_own(value);
}

static size_t hash_value_effort(const void *value, enum encoding encoding)
{
    return encoding == ENCODING_LISTPACK ? 1 : counted_dict_effort(value);
}

const struct type hash_type = { "hash", hash_value_release, hash_value_memory, hash_value_share,
    hash_value_own, hash_value_effort };

/* ---- Creating and freeing ---- */

struct hash hash_create(void)
{
    return (struct hash){ listpack_create(), ENCODING_LISTPACK };
}

struct hash hash_create_table(size_t count)
{
    return (struct hash){ counted_dict_create(PREFIX, count), ENCODING_HASHTABLE };
}

struct hash hash_from_listpack(struct listpack *pack)
{
    return (struct hash){ pack, ENCODING_LISTPACK };
}

void hash_free(struct hash *hash)
{
    hash_value_release(hash->value, hash->encoding);
}

struct dict *hash_dict(const struct hash *hash)
{
    return &((struct counted_dict *)hash->value)->dict;
}

/* NULL for a listpack. */
static struct counted_dict *hash_table(const struct hash *hash)
{
    return hash->encoding == ENCODING_HASHTABLE ? hash->value : NULL;
}

/* ---- Items ---- */

/* What an item says about its value. */
struct hash_item {
    size_t value_len, expiry_size;
    int64_t expiry;
};

static struct hash_item hash_item_read(const struct dict_item *item)
{
    uint32_t len;
    memcpy(&len, item->data, sizeof(len));
    if (__builtin_expect(!(len & ITEM_TIMED), 1))
        return (struct hash_item){ len, 0, EXPIRY_NEVER };
    uint64_t expiry;
    memcpy(&expiry, item->data + PREFIX + item->key_len, sizeof(expiry));
    return (struct hash_item){ (len & ~ITEM_TIMED) | (expiry >> 63 << 31), EXPIRY_SIZE,
        (int64_t)(expiry & INT64_MAX) };
}

static size_t hash_item_expiry_size(size_t value_len, int64_t expiry)
{
    return expiry != EXPIRY_NEVER || value_len >= ITEM_TIMED ? EXPIRY_SIZE : 0;
}

/* Writes length and expiry, for which the item must have room. */
static void hash_item_write(struct dict_item *item, size_t value_len, int64_t expiry)
{
    uint32_t len = (uint32_t)value_len;
    if (hash_item_expiry_size(value_len, expiry) > 0) {
        uint64_t with_bit = (uint64_t)expiry | (uint64_t)(len & ITEM_TIMED) << 32;
        memcpy(item->data + PREFIX + item->key_len, &with_bit, sizeof(with_bit));
        len |= ITEM_TIMED;
    }
    memcpy(item->data, &len, sizeof(len));
}

static struct dict_item *hash_item_create(struct bytes field, struct bytes value, int64_t expiry)
{
    size_t expiry_size = hash_item_expiry_size(value.len, expiry);
    struct dict_item *item = dict_item_create(PREFIX, field, expiry_size + value.len);
    hash_item_write(item, value.len, expiry);
    if (value.len > 0)
        memcpy(item->data + PREFIX + field.len + expiry_size, value.data, value.len);
    return item;
}

static size_t hash_item_size(const struct dict_item *item)
{
    struct hash_item read = hash_item_read(item);
    return sizeof(*item) + PREFIX + item->key_len + read.expiry_size + read.value_len;
}

void hash_item_pair(const struct dict *dict, struct dict_item *item, struct hash_pair *pair)
{
    struct hash_item read = hash_item_read(item);
    pair->field = dict_key(dict, item);
    pair->value = (struct bytes){ dict_extra(dict, item) + read.expiry_size, read.value_len };
    pair->expiry = read.expiry;
}

bool hash_hides(const struct hash *hash, const struct dict_item *item)
{
    return hash_item_read(item).expiry < hash->now;
}

/* The item of a field that is not hidden, or NULL. */
static struct dict_item *hash_find_item(const struct hash *hash, struct bytes field)
{
    struct dict_item *item = dict_find(hash_dict(hash), dict_hash(field), field);
    return item && !hash_hides(hash, item) ? item : NULL;
}

/* ---- Reading ---- */

size_t hash_count(const struct hash *hash)
{
    return hash->encoding == ENCODING_LISTPACK ? listpack_count(hash->value) / 2
                                               : hash_dict(hash)->count;
}

static const unsigned char *hash_find_in_listpack(const struct hash *hash, struct bytes field)
{
    const struct listpack *pack = hash->value;
    return listpack_find(pack, listpack_first(pack), field, 1);
}

bool hash_get(const struct hash *hash, struct bytes field, char *scratch, struct bytes *value)
{
    if (hash->encoding == ENCODING_LISTPACK) {
        const unsigned char *at = hash_find_in_listpack(hash, field);
        if (at)
            *value = listpack_get(listpack_next(hash->value, at), scratch);
        return at;
    }
    struct dict_item *item = hash_find_item(hash, field);
    struct hash_pair pair;
    if (item) {
        hash_item_pair(hash_dict(hash), item, &pair);
        *value = pair.value;
    }
    return item;
}

/* ---- Changing ---- */

/* Records that an item expiring at `after` was added, or one expiring at `before` was removed. */
static void hash_note_expiry(struct hash *hash, uint64_t number, int64_t before, int64_t after)
{
    struct counted_dict *table = hash_table(hash);
    table->timed += (after != EXPIRY_NEVER) - (before != EXPIRY_NEVER);
    if (after != EXPIRY_NEVER) {
        if (!table->expiries)
            table->expiries = expiry_index_create();
        table->expiries = expiry_index_expect(table->expiries, table->dict.count, number, after);
    } else if (table->timed == 0 && table->expiries) {
        expiry_index_free(table->expiries);
        table->expiries = NULL;
    }
}

/* Gives an item, found for a change, another value or expiry. The value may be the item's own. */
static inline void hash_change_item(
    struct hash *hash, uint64_t number, struct dict_item *item, struct bytes value, int64_t expiry)
{
    struct dict *dict = hash_dict(hash);
    struct hash_item old = hash_item_read(item);
    if (old.value_len != value.len || !dict_item_is_private(item) ||
        old.expiry_size != hash_item_expiry_size(value.len, expiry)) {
        struct dict_item *changed = hash_item_create(dict_key(dict, item), value, expiry);
        int64_t growth = (int64_t)hash_item_size(changed) - (int64_t)hash_item_size(item);
        dict_replace(dict, number, changed, growth);
    } else {
        if (expiry != old.expiry)
            hash_item_write(item, value.len, expiry);
        if (value.len > 0)
            memmove(dict_extra(dict, item) + old.expiry_size, value.data, value.len);
    }
    if (expiry != EXPIRY_NEVER || old.expiry != EXPIRY_NEVER)
        hash_note_expiry(hash, number, old.expiry, expiry);
}

static bool hash_set_in_table(
    struct hash *hash, struct bytes field, struct bytes value, int64_t expiry)
{
    struct dict *dict = hash_dict(hash);
    uint64_t number = dict_hash(field);
    struct dict_item *item = dict_find_for_change(dict, number, field);
    bool is_new = !item || hash_hides(hash, item);
    if (item) {
        hash_change_item(hash, number, item, value, expiry);
    } else {
        item = hash_item_create(field, value, expiry);
        dict_insert(dict, number, item, hash_item_size(item));
        hash_note_expiry(hash, number, EXPIRY_NEVER, expiry);
    }
    return is_new;
}

static bool hash_set_in_listpack(struct hash *hash, struct bytes field, struct bytes value)
{
    const unsigned char *at = hash_find_in_listpack(hash, field);
    if (at) {
        at = listpack_next(hash->value, at);
        hash->value = listpack_replace(hash->value, &at, value);
        return false;
    }
    hash->value = listpack_append(hash->value, field);
    hash->value = listpack_append(hash->value, value);
    return true;
}

bool hash_set(struct hash *hash, struct bytes field, struct bytes value, int64_t expiry,
    const struct hash_limits *limits)
{
    if (hash->encoding == ENCODING_LISTPACK &&
        (expiry != EXPIRY_NEVER || field.len > limits->bytes || value.len > limits->bytes ||
            !listpack_has_room(hash->value, field.len + value.len)))
        hash_make_table(hash);
    if (hash->encoding == ENCODING_HASHTABLE)
        return hash_set_in_table(hash, field, value, expiry);
    bool added = hash_set_in_listpack(hash, field, value);
    if (hash_count(hash) > limits->entries)
        hash_make_table(hash);
    return added;
}

/* Removes an item from the dictionary and returns it, or NULL. */
static struct dict_item *hash_take_item(struct hash *hash, struct bytes field)
{
    struct dict *dict = hash_dict(hash);
    uint64_t number = dict_hash(field);
    struct dict_item *item = dict_remove(dict, number, field);
    if (!item)
        return NULL;
    dict_forget_size(dict, hash_item_size(item));
    hash_note_expiry(hash, number, hash_item_read(item).expiry, EXPIRY_NEVER);
    return item;
}

bool hash_remove(struct hash *hash, struct bytes field)
{
    if (hash->encoding == ENCODING_LISTPACK) {
        const unsigned char *at = hash_find_in_listpack(hash, field);
        bool there = at;
        if (there)
            hash->value = listpack_remove(hash->value, &at, 2);
        return there;
    }
    bool hidden = hash_timed_count(hash) > 0 && !hash_find_item(hash, field);
    struct dict_item *item = hidden ? NULL : hash_take_item(hash, field);
    if (item)
        dict_item_release(item);
    return item;
}

bool hash_make_table(struct hash *hash)
{
    if (hash->encoding != ENCODING_LISTPACK)
        return true;
    struct hash table = hash_create_table(hash_count(hash));
    table.now = hash->now;
    struct hash_iterator iterator = hash_iterate(hash);
    struct hash_pair pair;
    while (hash_next(&iterator, &pair)) {
        if (!hash_set_in_table(&table, pair.field, pair.value, EXPIRY_NEVER)) {
            hash_free(&table);
            return false;
        }
    }
    hash_free(hash);
    *hash = table;
    return true;
}

/* ---- Fields that expire ---- */

size_t hash_timed_count(const struct hash *hash)
{
    const struct counted_dict *table = hash_table(hash);
    return table ? table->timed : 0;
}

int64_t hash_next_expiry(const struct hash *hash)
{
    const struct counted_dict *table = hash_table(hash);
    return table && table->expiries ? expiry_index_next(table->expiries) : EXPIRY_NEVER;
}

bool hash_get_expiry(const struct hash *hash, struct bytes field, int64_t *expiry)
{
    *expiry = EXPIRY_NEVER;
    if (hash->encoding == ENCODING_LISTPACK)
        return hash_find_in_listpack(hash, field);
    const struct dict_item *item = hash_find_item(hash, field);
    if (item)
        *expiry = hash_item_read(item).expiry;
    return item;
}

void hash_set_expiry(struct hash *hash, struct bytes field, int64_t expiry)
{
    if (hash->encoding == ENCODING_LISTPACK && expiry == EXPIRY_NEVER)
        return;
    hash_make_table(hash);
    struct dict *dict = hash_dict(hash);
    uint64_t number = dict_hash(field);
    struct dict_item *item = dict_find_for_change(dict, number, field);
    struct hash_pair pair;
    hash_item_pair(dict, item, &pair);
    hash_change_item(hash, number, item, pair.value, expiry);
}

size_t hash_visible_count(const struct hash *hash)
{
    if (hash_next_expiry(hash) >= hash->now)
        return hash_count(hash);
    size_t count = 0;
    struct hash_iterator iterator = hash_iterate(hash);
    struct hash_pair pair;
    while (hash_next(&iterator, &pair))
        count++;
    return count;
}

/* What is found in a part of the expiry index. */
struct hash_due {
    int64_t now, next; /* next: the earliest expiry of those that stay */
    struct dict_item **items;
    size_t count, max;
};

static void hash_visit_due(void *arg, struct dict_item *item)
{
    struct hash_due *due = arg;
    int64_t expiry = hash_item_read(item).expiry;
    if (expiry < due->now && due->count < due->max)
        due->items[due->count++] = dict_item_hold(item);
    else if (expiry < due->next)
        due->next = expiry;
}

size_t hash_take_expired(struct hash *hash, int64_t now, struct dict_item **items, size_t max)
{
    enum { STEP = 64 };
    struct hash_due due = { .now = now, .items = items, .max = max };
    while (due.count < max && hash_next_expiry(hash) < now) {
        struct counted_dict *table = hash_table(hash);
        uint64_t first, last;
        size_t taken = due.count;
        due.next = EXPIRY_NEVER;
        expiry_index_find(table->expiries, &first, &last);
        for (uint64_t at = first >> 32; at <= last >> 32;)
            at = dict_scan(&table->dict, at, STEP, hash_visit_due, &due);
        expiry_index_set(table->expiries, first, due.next);
        for (; taken < due.count; taken++)
            dict_item_release(hash_take_item(hash, dict_key(&table->dict, items[taken])));
    }
    return due.count;
}

/* ---- Iterating ---- */

struct hash_iterator hash_iterate(const struct hash *hash)
{
    if (hash->encoding == ENCODING_HASHTABLE)
        return (struct hash_iterator){ .hash = hash, .items = dict_iterate(hash_dict(hash)) };
    return (struct hash_iterator){ .hash = hash, .at = listpack_first(hash->value) };
}

static bool hash_next_item(struct hash_iterator *iterator, struct hash_pair *pair)
{
    struct dict_item *item;
    do
        item = dict_next(&iterator->items);
    while (item && hash_hides(iterator->hash, item));
    if (item)
        hash_item_pair(iterator->items.dict, item, pair);
    return item;
}

bool hash_next(struct hash_iterator *iterator, struct hash_pair *pair)
{
    const struct hash *hash = iterator->hash;
    if (hash->encoding == ENCODING_HASHTABLE)
        return hash_next_item(iterator, pair);
    if (!iterator->at)
        return false;
    pair->field = listpack_get(iterator->at, pair->scratch[0]);
    iterator->at = listpack_next(hash->value, iterator->at);
    pair->value = listpack_get(iterator->at, pair->scratch[1]);
    iterator->at = listpack_next(hash->value, iterator->at);
    pair->expiry = EXPIRY_NEVER;
    return true;
}
