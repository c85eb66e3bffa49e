/* Compares two replies, with rules that allow some differences. */
#ifndef TESTS_SUPPORT_NORMALIZE_H
#define TESTS_SUPPORT_NORMALIZE_H

#include "common/buffer.h"

enum normalize_kind {
    NORMALIZE_EXACT,       /* byte for byte */
    NORMALIZE_UNORDERED,   /* an array or a set, with its elements in any order */
    NORMALIZE_DEEP,        /* the same at all depths, for arrays whose elements have one type;
                              arrays of integers keep their order */
    NORMALIZE_PAIRS,       /* a map, or an array of names and values, with its pairs in any order */
    NORMALIZE_NAMES,       /* such a map or array, but only its names */
    NORMALIZE_SHAPE,       /* types and numbers of elements, but no values */
    NORMALIZE_TYPE,        /* only the first byte, the type of the reply */
    NORMALIZE_FIELDS,      /* a text of "name:value" lines: only the fields listed in `argument` */
    NORMALIZE_FIELD_NAMES, /* such a text: b has all names and sections that a has, or more */
    NORMALIZE_NEAR,        /* numbers (integers, doubles, bulk strings) that differ by at most
                              `argument` */
    NORMALIZE_IGNORE,      /* all replies are equal */
};

struct normalize {
    enum normalize_kind kind;
    struct bytes argument;
};

/* Finds the kind that scripts call by this name ("unordered", ...); false where there is none. */
bool normalize_by_name(struct bytes name, enum normalize_kind *kind, bool *takes_argument);

/* Errors are always compared byte for byte, except with NORMALIZE_IGNORE. A double with the 17
 * digits of Redis 7.0 equals its shorter form; recorded/doubles.txt checks which is used. */
bool normalize_equal(const struct normalize *normalize, struct bytes a, struct bytes b);

/* Whether the replies are the same, except that b may have the bulk string "listpack" where a has
 * "quicklist" or, with of_sets, "hashtable": Redis 7.0 has no listpacks for lists and sets. */
bool normalize_equal_with_listpack(bool of_sets, struct bytes a, struct bytes b);

#endif
