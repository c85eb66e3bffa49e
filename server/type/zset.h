/* A sorted set: members ordered by score, and by their bytes if scores are equal.
 *
 *   ENCODING_LISTPACK   small: a listpack of member, score, member, score ... exactly as in Redis
 *   ENCODING_SKIPLIST   above the limits: a dictionary that owns the members, and a score tree that
 *                       refers to them (there is no skip list; that is Redis's name for it)
 *
 * A large sorted set never becomes small by itself.
 *
 * The functions work on a struct zset, which has the out-of-line value and its encoding. A change
 * may replace both: the caller must store them again afterwards. Scores are never NaN. */
#ifndef SERVER_TYPE_ZSET_H
#define SERVER_TYPE_ZSET_H

#include "server/type/listpack.h"
#include "server/type/score_tree.h"
#include "server/type/type.h"

struct zset {
    enum encoding encoding;
    void *value; /* a struct listpack or a struct zset_large */
};

/* The value of ENCODING_SKIPLIST. */
struct zset_large {
    _Atomic uint32_t refs;
    struct dict members; /* owns the items, which have the score in their prefix */
    struct score_tree tree;
};

/* Above these limits a sorted set becomes large. */
struct zset_limits {
    size_t entries; /* members */
    size_t value;   /* bytes of a member */
};

extern const struct type zset_type;

/* Creates an empty sorted set: large if a first member of first_len bytes exceeds the limits. */
struct zset zset_create(const struct zset_limits *limits, size_t first_len);
struct zset zset_create_large(void);
/* Takes over a dictionary, whose items have their score in the prefix and are not shared. */
struct zset zset_from_dict(struct dict *members);
void zset_free(struct zset *zset);
size_t zset_count(const struct zset *zset);
/* zset_shrink chooses the encoding by the limits; zset_enlarge makes it large. */
void zset_shrink(struct zset *zset, const struct zset_limits *limits);
void zset_enlarge(struct zset *zset);

/* --- Members. --- */

bool zset_score(const struct zset *zset, struct bytes member, double *score);
/* The score of a member, and the number of members before it. False: it is not there. */
bool zset_rank(const struct zset *zset, struct bytes member, size_t *rank, double *score);

/* The options of ZADD. The caller checks that they can be combined. */
enum zset_condition {
    ZSET_ABSENT = 1,  /* only new members */
    ZSET_PRESENT = 2, /* only existing members */
    ZSET_GREATER = 4, /* an existing member only gets a greater score */
    ZSET_LESS = 8,
    ZSET_BY = 16, /* the score is added to the existing one */
};
enum zset_outcome { ZSET_ADDED, ZSET_CHANGED, ZSET_SAME, ZSET_REFUSED, ZSET_NAN };

/* *now becomes the member's score. It is not set if a condition refused the change, or the sum is
 * NaN. */
enum zset_outcome zset_add(struct zset *zset, struct bytes member, double score,
    unsigned conditions, const struct zset_limits *limits, double *now);
bool zset_remove(struct zset *zset, struct bytes member);

/* --- Ranges. --- */

struct zset_score_range {
    double min, max;
    bool without_min, without_max; /* without the ends themselves */
};

/* An end of a range of members: bytes, or lower or higher than all members. */
struct zset_lex_end {
    enum { ZSET_LEX_LOWEST = -1, ZSET_LEX_BYTES, ZSET_LEX_HIGHEST } kind;
    struct bytes bytes;
    bool without;
};
struct zset_lex_range {
    struct zset_lex_end min, max;
};

/* Ranks from first up to, but not including, end. Empty if both are equal. */
struct zset_span {
    size_t first, end;
};

struct zset_span zset_span_of_scores(const struct zset *zset, const struct zset_score_range *range);
/* Only meaningful if all scores are equal. reverse: the range will be read from its end. */
struct zset_span zset_span_of_members(
    const struct zset *zset, const struct zset_lex_range *range, bool reverse);
size_t zset_remove_span(struct zset *zset, struct zset_span span); /* how many were removed */

/* --- Iterating. A cursor is valid until the next change. --- */

struct zset_element {
    struct bytes member; /* valid until the next step */
    double score;
};

struct zset_cursor {
    const struct listpack *pack;      /* NULL: a large sorted set */
    const unsigned char *at;          /* the next member of a small one */
    const struct scored_item *scored; /* the next member of a large one */
    bool reverse;
    bool skips_scores; /* may be set after zset_walk: the scores of a small one are not parsed */
    struct score_tree_cursor tree_cursor;
    char scratch[NUMBER_TEXT_MAX];
};

/* Begins at this rank and goes up or, in reverse, down. If the rank does not exist, zset_next
 * returns false. */
void zset_walk(const struct zset *zset, size_t rank, bool reverse, struct zset_cursor *cursor);
bool zset_next(struct zset_cursor *cursor, struct zset_element *element);

/* --- Details of the encodings, for RDB and scans. --- */

static inline double zset_item_score(const struct dict_item *item)
{
    double score;
    memcpy(&score, item->data, sizeof(score));
    return score;
}
/* Whether a valid listpack of any origin is a sorted set: pairs of members and numbers, in order,
 * no member twice. */
bool zset_pack_is_valid(const struct listpack *pack);

#endif
