/* What HSCAN, SSCAN and ZSCAN share: the arguments (cursor, MATCH, COUNT) and the reply.
 *
 * The cursor is a position of dict_scan. A value in a small encoding is returned whole by one call,
 * whatever the cursor is. */
#ifndef SERVER_COMMAND_MEMBER_SCAN_H
#define SERVER_COMMAND_MEMBER_SCAN_H

#include "server/dispatch/key.h"

struct dict;
struct dict_item;

struct member_scan {
    uint64_t position, next; /* the cursors in the request and in the reply; 0: start, end */
    size_t count;            /* elements to look at */
    bool all;                /* no pattern, or one that matches every name */
    bool names_only;         /* NOVALUES, NOSCORES */
    int64_t now;             /* HSCAN: hides fields that expire before this time */
    struct bytes pattern;
    const struct dict *dict; /* what member_scan_dict goes through */
    struct reply found;      /* the elements of the reply so far */
    size_t found_count;
};

/* Reads the arguments from argv[2] on and looks up the key, argv[1]. False: the reply has been
 * written (an error, or an empty result). Otherwise the caller adds what matches and then calls
 * member_scan_end. */
bool member_scan_begin(
    struct call *call, enum type_id type, struct key *key, struct member_scan *scan);
/* Whether the name of a member or field matches the pattern. */
bool member_scan_matches(const struct member_scan *scan, struct bytes name);
/* Adds an element to the reply. */
void member_scan_add(struct member_scan *scan, struct bytes element);
/* Calls `visit` for `count` items of the dictionary, or a few more, and advances the cursor. The
 * argument `scan` of `visit` is the struct member_scan. */
void member_scan_dict(struct member_scan *scan, const struct dict *dict,
    void (*visit)(void *scan, struct dict_item *item));
/* Writes the reply. */
void member_scan_end(struct call *call, struct member_scan *scan);

/* The arguments after the key, for the rows of command tables. */
#define MEMBER_SCAN_ARGS                                                                           \
    ARG("cursor", ARG_INTEGER), OPTION("pattern", ARG_PATTERN, "MATCH", NULL),                     \
        OPTION("count", ARG_INTEGER, "COUNT", NULL)

#endif
