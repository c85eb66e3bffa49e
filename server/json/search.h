/* Finds the values that a path selects in a document, with a limited amount of work. A search
 * belongs to one thread, and the document must not change while it runs. */
#ifndef SERVER_JSON_SEARCH_H
#define SERVER_JSON_SEARCH_H

#include "server/json/path.h"

/* The steps that one command of a client may take. A step is about one value that is looked at. */
#define JSON_STEPS_MAX INT64_C(20000000)
/* For commands that have already succeeded once: those of a primary or a file. */
#define JSON_STEPS_UNLIMITED INT64_MAX

struct json_match {
    struct json value;  /* the document's; valid until that changes */
    struct json result; /* owned; JSON_NONE until an edit stores one (edit.h) */
    /* With JSON_FIND_PLACES: its place is `depth` positions from search->positions[trail] on. */
    uint32_t trail, depth;
};

enum json_find {
    JSON_FIND_VALUES,
    JSON_FIND_PLACES,  /* also where they are, for an edit */
    JSON_FIND_PARENTS, /* the same, without the last step of the path */
};

/* Must not be copied or moved. */
struct json_search {
    int64_t steps; /* that are left; they count for all uses of the search together */
    int64_t bytes; /* the same for json_search_charge_size */
    bool is_limited;
    bool is_draft; /* set by a caller that discards or reverts a failed edit (edit.h) */
    struct json_match *matches; /* `few_matches`, or owned */
    size_t count, capacity;
    uint32_t *positions; /* `few_positions`, or owned */
    size_t position_count, position_capacity;
    struct json_regex *regex; /* owned; NULL until one is used */
    struct error *error;      /* the caller's; gets the reason of each failure */
    struct json_match few_matches[4];
    uint32_t few_positions[16];
};

void json_search_init(struct json_search *search, int64_t steps, struct error *error);
void json_search_free(struct json_search *search);

/* Replaces the matches by those of this path, in the order of the document; after `..`, parents
 * come before their children. False: the steps are used up, or a regular expression is invalid. */
bool json_search_run(struct json_search *search, const struct json_path *path, struct json root,
    enum json_find find);
/* Counts work that is done for the search. False: the steps are used up. */
bool json_search_charge(struct json_search *search, size_t steps);
/* Counts the size of the matches, before they are read as a whole. They may overlap, so they can be
 * much larger than the document. False: the sum for this search exceeds JSON_SIZE_MAX. */
bool json_search_charge_size(struct json_search *search);

#endif
