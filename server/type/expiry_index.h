/* When members of a dictionary expire, without a list of them. The range of their hashes is divided
 * into parts of about 64 members; for each part there is a time before which none of its members
 * expires. A binary tree of these times leads to a part in which one may have expired. This takes
 * less than a byte for each member.
 *
 * The times are Unix times in ms. They may be earlier than necessary, never later, so nothing need
 * be done when a member is removed or gets a later expiry. An index belongs to the holder of the
 * dictionary. */
#ifndef SERVER_TYPE_EXPIRY_INDEX_H
#define SERVER_TYPE_EXPIRY_INDEX_H

#include <stddef.h>
#include <stdint.h>

#define EXPIRY_NEVER INT64_MAX

struct expiry_index;

struct expiry_index *expiry_index_create(void);
struct expiry_index *expiry_index_copy(const struct expiry_index *index);
void expiry_index_free(struct expiry_index *index); /* NULL is allowed */
/* Whether any value of the process has an index, and so members that expire. Any thread. */
bool expiry_index_any(void);
size_t expiry_index_memory(const struct expiry_index *index); /* bytes */

/* A member with this hash expires at that time. members: how many there are in the dictionary. The
 * index may be replaced: returns the one to use from now on. */
struct expiry_index *expiry_index_expect(
    struct expiry_index *index, size_t members, uint64_t hash, int64_t expiry);

/* No member expires before this time. */
int64_t expiry_index_next(const struct expiry_index *index);

/* The part with the earliest time: hashes from *first to *last. */
void expiry_index_find(const struct expiry_index *index, uint64_t *first, uint64_t *last);
/* Sets that part's time, after its members have been looked at. */
void expiry_index_set(struct expiry_index *index, uint64_t first, int64_t expiry);

#endif
