/* A dictionary: the members of large sets, hashes and sorted sets.
 *
 * It uses extendible hashing. The top bits of a hash select one of 2^depth pointers in a directory;
 * each points to a segment of at most 31 cells. A full segment is split in two without touching the
 * others, so an insert never moves more than a few dozen members. Segments are in the order of the
 * hashes: a scan's cursor is a position in the range of hashes and stays valid while the dictionary
 * grows and shrinks. A cell is the pointer to an item, with 16 bits of the item's hash.
 *
 * Items and segments have reference counts and are copied before a change while several
 * dictionaries share them. So a clone, which a snapshot gets, only copies the directory. A
 * dictionary belongs to the holder of its value (the holder of the slot's lock, or the snapshot's
 * thread for a clone); only the counts are used by several threads. */
#ifndef SERVER_TYPE_DICT_H
#define SERVER_TYPE_DICT_H

#include "common/bytes.h"
#include "server/type/refs.h"
#include <stdint.h>

/* A member, in one allocation: `prefix` bytes for its type (a score, a length), the key, and extra
 * bytes. */
struct dict_item {
    _Atomic uint32_t refs;
    uint32_t key_len;
    char data[];
};

struct dict_segment;

struct dict {
    union {
        struct dict_segment *single;     /* depth 0; NULL if empty */
        struct dict_segment **directory; /* 2^depth pointers, owned; neighbours may be equal */
    };
    size_t count;     /* items */
    size_t memory;    /* bytes of the items, as given to dict_insert and the others */
    uint32_t deepest; /* segments with the depth of the directory */
    uint8_t depth;
    uint8_t prefix; /* bytes before an item's key */
};

/* The hash of a key, with a random seed for each process. */
uint64_t dict_hash(struct bytes key);

/* --- Items. --- */

/* Creates an item with one reference. The caller fills in the prefix and the `extra` bytes after
 * the key. */
struct dict_item *dict_item_create(size_t prefix, struct bytes key, size_t extra);
struct dict_item *dict_item_hold(struct dict_item *item);
void dict_item_release(struct dict_item *item);
/* Whether the caller may change the item in place, after dict_find_for_change. */
static inline bool dict_item_is_private(const struct dict_item *item)
{
    return !refs_are_shared(&item->refs);
}
static inline struct bytes dict_key(const struct dict *dict, const struct dict_item *item)
{
    return (struct bytes){ item->data + dict->prefix, item->key_len };
}
/* What follows the key. */
static inline char *dict_extra(const struct dict *dict, struct dict_item *item)
{
    return item->data + dict->prefix + item->key_len;
}

/* --- Creating and freeing. --- */

void dict_init(struct dict *dict, unsigned prefix);
/* Initialises `to` as a copy of `from`. A change of one does not affect the other. */
void dict_clone(struct dict *to, const struct dict *from);
void dict_free(struct dict *dict);
/* Bytes of the directory, the segments (estimated) and the items. */
size_t dict_memory(const struct dict *dict);

/* --- Members. --- */

/* Returns the item without a new reference: take one to use it after the next change. */
struct dict_item *dict_find(const struct dict *dict, uint64_t hash, struct bytes key);
/* The same, for a change: in place if dict_item_is_private, otherwise with dict_replace. */
struct dict_item *dict_find_for_change(struct dict *dict, uint64_t hash, struct bytes key);
/* Adds an item, whose key must not be there yet. Takes over the caller's reference. size: bytes of
 * the item, for `memory`. */
void dict_insert(struct dict *dict, uint64_t hash, struct dict_item *item, size_t size);
/* Replaces the item with the same key, which must be there, and drops the reference to it. Takes
 * over the caller's reference to the new one. growth: how many bytes larger the new item is. */
void dict_replace(struct dict *dict, uint64_t hash, struct dict_item *item, int64_t growth);
/* Removes an item and returns it, or NULL. The caller then calls dict_forget_size with the item's
 * size, and dict_item_release. */
struct dict_item *dict_remove(struct dict *dict, uint64_t hash, struct bytes key);
static inline void dict_forget_size(struct dict *dict, size_t size)
{
    dict->memory -= size;
}
/* Prefetches what a lookup of the hash will read, in DICT_PREFETCH_STEPS steps: directory, segment,
 * item. Each step needs the data of the one before, so some time should pass between them. */
enum { DICT_PREFETCH_STEPS = 3 };
void dict_prefetch(const struct dict *dict, uint64_t hash, unsigned step);
/* Makes room for that many items without splits. Only for an empty dictionary. */
void dict_reserve(struct dict *dict, size_t count);

/* --- Iterating. --- */

/* Iterates over all items, in no particular order. The dictionary must not change meanwhile.
 *
 *   struct dict_iterator iterator = dict_iterate(dict);
 *   while ((item = dict_next(&iterator))) ... */
struct dict_iterator {
    const struct dict *dict;
    size_t at; /* index in the directory */
    unsigned cell;
};
static inline struct dict_iterator dict_iterate(const struct dict *dict)
{
    return (struct dict_iterator){ dict, 0, 0 };
}
struct dict_item *dict_next(struct dict_iterator *iterator);

/* Visits items, beginning at the position, until `enough` were visited: a few more only where their
 * positions are equal. Returns the position to continue at, or DICT_SCAN_END. Positions are upper
 * halves of hashes. An item that is there during a whole scan is visited once. visit must not
 * change the dictionary. */
#define DICT_SCAN_END (UINT64_C(1) << 32)
typedef void dict_visit_fn(void *arg, struct dict_item *item);
uint64_t dict_scan(
    const struct dict *dict, uint64_t position, size_t enough, dict_visit_fn *visit, void *arg);

/* A random item, all with the same probability; NULL if the dictionary is empty. random is any
 * number. */
struct dict_item *dict_random(const struct dict *dict, uint64_t random);

#endif
