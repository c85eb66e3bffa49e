/* The value types and their encodings.
 *
 * A value is either inline, in its entry (small strings, integers), or out of line, behind a
 * pointer. For out-of-line values each type has a row of functions that free, share and measure
 * them. A new type is a new file with such a row, listed in type.c. */
#ifndef SERVER_TYPE_TYPE_H
#define SERVER_TYPE_TYPE_H

#include <stddef.h>
#include <stdint.h>

/* The numbers are Redis's. */
enum type_id {
    TYPE_STRING,
    TYPE_LIST,
    TYPE_SET,
    TYPE_ZSET,
    TYPE_HASH,
    TYPE_JSON, /* has the number of module types */
    TYPE_STREAM,
    TYPE_COUNT
};

/* How a value is stored, with the names of OBJECT ENCODING. */
enum encoding {
    ENCODING_RAW,       /* string: inline bytes, or a struct blob */
    ENCODING_EMBSTR,    /* string: at most ENCODING_EMBSTR_MAX bytes, always inline */
    ENCODING_INT,       /* string: an int64_t, inline */
    ENCODING_LISTPACK,  /* hash, set, sorted set: a struct listpack */
    ENCODING_INTSET,    /* set: a struct intset */
    ENCODING_HASHTABLE, /* hash, set */
    ENCODING_QUICKLIST, /* list */
    ENCODING_SKIPLIST,  /* sorted set */
    ENCODING_STREAM,
    ENCODING_COUNT
};

enum { ENCODING_EMBSTR_MAX = 44 };

/* Functions for out-of-line values. Several holders can share a value: an entry, snapshots, copies.
 *
 * `share` returns a value for one more holder, always quickly: small values are copied, large ones
 * have a reference count.
 *
 * `own` must be called before each change. It takes over the caller's reference and returns a value
 * that is not shared: the same one or a copy. Of large values, only the parts that will be changed
 * are copied. */
struct type {
    const char *name; /* the reply of TYPE; NULL: the type is not supported */
    void (*release)(
        void *value, enum encoding encoding); /* for one holder; the last one frees the value */
    size_t (*memory)(
        const void *value, enum encoding encoding); /* allocated bytes, sometimes estimated */
    void *(*share)(void *value, enum encoding encoding);
    void *(*own)(void *value, enum encoding encoding);
    size_t (*effort)(
        const void *value, enum encoding encoding); /* about the number of allocations to free */
};

const struct type *type_of(enum type_id id); /* never NULL for an id below TYPE_COUNT */
struct dict;
/* The dictionary with the members of such a value, or NULL if it has none. */
const struct dict *type_dict(enum type_id id, enum encoding encoding, const void *value);
const char *type_encoding_name(enum encoding encoding);

#endif
