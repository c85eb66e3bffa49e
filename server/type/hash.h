/* Hashes. A small one is a listpack (field, value, field, value ...), a large one, or one with
 * fields that expire, a dictionary whose items have the value after the field.
 *
 * Expiries are Unix times in ms, or EXPIRY_NEVER. What has expired stays in the hash until
 * hash_take_expired removes it, but can't be found any more if `now` is set.
 *
 * The functions work on a struct hash, which has the out-of-line value and its encoding. Those that
 * change a hash need a value that is not shared (`own` in type.h). They may replace the value and
 * the encoding: the caller must store both again afterwards. Fields and values have at most
 * UINT32_MAX bytes. */
#ifndef SERVER_TYPE_HASH_H
#define SERVER_TYPE_HASH_H

#include "common/number.h"
#include "server/type/dict.h"
#include "server/type/expiry_index.h"
#include "server/type/listpack.h"
#include "server/type/type.h"

extern const struct type hash_type;

struct hash {
    void *value;
    enum encoding encoding; /* ENCODING_LISTPACK or ENCODING_HASHTABLE */
    int64_t now;            /* hides the fields that expire before this time; 0: none */
};

/* Above these limits a hash becomes a dictionary. */
struct hash_limits {
    size_t entries; /* fields */
    size_t bytes;   /* of one field or value */
};

struct hash hash_create(void);               /* a listpack without fields */
struct hash hash_create_table(size_t count); /* a dictionary with room for `count` fields */
void hash_free(struct hash *hash);
/* Takes over a listpack, which must have an even number of elements and no field twice. */
struct hash hash_from_listpack(struct listpack *pack);
/* The dictionary of ENCODING_HASHTABLE. */
struct dict *hash_dict(const struct hash *hash);

size_t hash_count(const struct hash *hash);         /* of fields, hidden ones included */
size_t hash_visible_count(const struct hash *hash); /* scans all if any may be hidden */
/* False: there is no such field. The value is valid until the next change, or is in scratch
 * (NUMBER_TEXT_MAX bytes). */
bool hash_get(const struct hash *hash, struct bytes field, char *scratch, struct bytes *value);
/* Sets a field, with this expiry, which replaces any earlier one. Returns whether the field is
 * new. The hash becomes a dictionary if it exceeds the limits, or if the field expires. field and
 * value must not point into the hash. */
bool hash_set(struct hash *hash, struct bytes field, struct bytes value, int64_t expiry,
    const struct hash_limits *limits);
/* Returns whether the field was there. */
bool hash_remove(struct hash *hash, struct bytes field);
/* Converts a listpack to a dictionary. False, and nothing has changed: it has a field twice. */
bool hash_make_table(struct hash *hash);

/* --- Fields that expire. --- */

size_t hash_timed_count(const struct hash *hash);  /* fields that expire */
int64_t hash_next_expiry(const struct hash *hash); /* no field expires before this time */
/* False: there is no such field. */
bool hash_get_expiry(const struct hash *hash, struct bytes field, int64_t *expiry);
/* The field must be there. */
void hash_set_expiry(struct hash *hash, struct bytes field, int64_t expiry);
/* Removes at most `max` fields that expire before `now`, and returns how many. The caller releases
 * their items (dict_item_release). */
size_t hash_take_expired(struct hash *hash, int64_t now, struct dict_item **items, size_t max);
/* Whether the item is hidden. The hash must be a dictionary. */
bool hash_hides(const struct hash *hash, const struct dict_item *item);

/* --- Iterating. The bytes are valid until the next step or change. --- */

struct hash_pair {
    struct bytes field, value;
    int64_t expiry;
    char scratch[2][NUMBER_TEXT_MAX];
};

/* Iterates over all pairs that are not hidden, in order if it is a listpack. The hash must not
 * change meanwhile.
 *
 *   struct hash_iterator iterator = hash_iterate(&hash);
 *   while (hash_next(&iterator, &pair)) ... */
struct hash_iterator {
    const struct hash *hash;
    const unsigned char *at; /* of a listpack */
    struct dict_iterator items;
};
struct hash_iterator hash_iterate(const struct hash *hash);
bool hash_next(struct hash_iterator *iterator, struct hash_pair *pair);

/* Field, value and expiry of an item of a hash's dictionary. */
void hash_item_pair(const struct dict *dict, struct dict_item *item, struct hash_pair *pair);

#endif
