/* Sets. A small set of integers is an intset, another small set a listpack, and a large one a
 * dictionary.
 *
 * The functions work on a struct set, which has the out-of-line value and its encoding. Those that
 * change a set need a value that is not shared (`own` in type.h). They may replace the value and
 * the encoding: the caller must store both again afterwards. Members have at most UINT32_MAX
 * bytes. */
#ifndef SERVER_TYPE_SET_H
#define SERVER_TYPE_SET_H

#include "common/number.h"
#include "server/type/dict.h"
#include "server/type/intset.h"
#include "server/type/listpack.h"
#include "server/type/type.h"

extern const struct type set_type;

struct set {
    void *value;
    enum encoding encoding; /* ENCODING_INTSET, ENCODING_LISTPACK or ENCODING_HASHTABLE */
};

struct set_limits {
    size_t intset_entries;   /* set-max-intset-entries */
    size_t listpack_entries; /* set-max-listpack-entries */
    size_t listpack_value;   /* set-max-listpack-value; bytes */
};

/* A member, with all that a lookup needs to know of it. */
struct set_member {
    struct bytes text;
    int64_t integer;
    bool is_integer;
    struct dict_item *item; /* or NULL: the item of another set, which can be shared */
};
struct set_member set_member_of(struct bytes text);

struct set set_create(void); /* an intset without members */
/* Creates an empty set in the encoding that its first member needs. */
struct set set_create_for(const struct set_member *first, const struct set_limits *limits);
/* A dictionary with room for `count` members. */
struct set set_create_table(size_t count);
void set_free(struct set *set);
struct set set_from_intset(struct intset *integers); /* takes it over */
struct dict *set_dict(const struct set *set);        /* of ENCODING_HASHTABLE */

size_t set_count(const struct set *set);
bool set_has(const struct set *set, const struct set_member *member);
/* Returns whether the member is new. An intset that gets a member that is not an integer becomes a
 * listpack; a set that exceeds its limits becomes a dictionary. */
bool set_add(struct set *set, const struct set_member *member, const struct set_limits *limits);
/* The same for a member that is known to be new, which saves the search of a listpack. */
void set_add_new(struct set *set, const struct set_member *member, const struct set_limits *limits);
/* Returns whether it was there. */
bool set_remove(struct set *set, const struct set_member *member);
void set_make_table(struct set *set);
/* A random member, all with the same probability. The set must not be empty. The member is valid
 * until the next change; scratch: NUMBER_TEXT_MAX bytes. */
struct set_member set_random(const struct set *set, char *scratch);

/* Iterates over all members, in ascending order if it is an intset. The set must not change
 * meanwhile. A member is valid until the next step. */
struct set_iterator {
    const struct intset *integers; /* NULL: another encoding */
    size_t at;
    const struct listpack *pack; /* NULL: another encoding */
    const unsigned char *element;
    struct dict_iterator items;
    char scratch[NUMBER_TEXT_MAX];
};
struct set_iterator set_iterate(const struct set *set);
bool set_next(struct set_iterator *iterator, struct set_member *member);

/* The member of an item in a set's dictionary. */
struct set_member set_item_member(const struct dict *dict, struct dict_item *item);

#endif
