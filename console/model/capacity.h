/* Whether a node can hold the keys of another: it needs their databases, and room below its
 * maxmemory. Whatever moves keys, assigns a replica or promotes one asks this. */
#ifndef CONSOLE_MODEL_CAPACITY_H
#define CONSOLE_MODEL_CAPACITY_H

#include "console/model/model.h"

/* What a primary does with the keys that it has or receives. */
enum capacity_room { CAPACITY_HAS_ROOM, CAPACITY_REJECTS, CAPACITY_EVICTS };

/* The room for this many additional bytes. expiring: some of those keys have an expiry. */
enum capacity_room capacity_find_room(const struct model_node *node, int64_t bytes, bool expiring);
/* The bytes that a key may need beyond its MEMORY USAGE: in the hash tables, and again in the
 * replication stream. */
enum { CAPACITY_KEY_OVERHEAD = 48 };
/* The bytes that the node needs for each slot with keys, besides the keys themselves. */
int64_t capacity_slot_overhead(const struct model_node *node);
/* The bytes that a node may need while it loads function libraries with `len` bytes of code. */
int64_t capacity_for_libraries(size_t len);
/* Keys that a move, a restore or an import will write to a node. */
struct capacity_arrival {
    int64_t bytes;
    bool expiring;       /* some of the keys have an expiry */
    bool is_upper_bound; /* the bytes may be far fewer */
    int64_t keys;        /* 0: not known */
    int64_t reserve;     /* bytes that the transfer itself needs */
};
/* The room for them. Unless there is enough, sets `why` to a sentence about the node `name`. */
enum capacity_room capacity_check_arrival(const struct model_node *node, const char *name,
    struct capacity_arrival arrival, struct error *why);
/* The room that the node would have as the successor of `source`, whose data it has or will copy.
 * A replica ignores its maxmemory until it is promoted. */
enum capacity_room capacity_find_room_as_primary(
    const struct model_node *node, const struct model_node *source);
/* How many bytes of the keys that it has now the node would evict as a primary, however few. */
int64_t capacity_to_evict(const struct model_node *node);
/* The bytes by which the replication backlog can still grow. They count toward maxmemory. */
int64_t capacity_unfilled_backlog(const struct model_node *node);
/* By how many bytes it grows when the node receives this many; 0 if the node has no backlog. */
int64_t capacity_backlog_growth(const struct model_node *node, int64_t bytes);
/* How many bytes of its keys the node would evict with this value of a directive; 0 if that is no
 * more than without the change. promoted: once it is a primary, instead of in its present role.
 * CAPACITY_UNKNOWN: it may evict keys, but is loading its data or doesn't answer INFO. */
enum { CAPACITY_UNKNOWN = -1 };
int64_t capacity_to_evict_after_change(
    const struct model_node *node, const char *directive, const char *value, bool promoted);
/* The advice to prevent evictions and early expiry (clocks.h) after a promotion; empty if the node
 * would drop no keys. */
struct finding_text capacity_advise_on_promotion(const struct model *model, int node);
/* How many databases the node has; INT64_MAX: not known. */
int64_t capacity_count_databases(const struct model_node *node);
/* The highest database in which the node has keys, or had some when it was last seen. */
unsigned capacity_highest_database(const struct model_node *node);
/* Whether `source` has keys in a database that the node is known to lack. As a replica, Valkey
 * writes such keys to another database, and slotd stops replicating. */
bool capacity_lacks_database(const struct model_node *node, const struct model_node *source);
/* Whether keys of `source` would be lost in either way if the node took its place. */
bool capacity_loses_keys(const struct model_node *node, const struct model_node *source);

/* What the node lacks, in a sentence, and what to do about it. Both are empty if it lacks nothing.
 * A missing database is named first. Both nodes are indexes in the model. */
struct finding_text capacity_describe(const struct model *model, int node, int source);
struct finding_text capacity_advise(const struct model *model, int node, int source);
/* Sets the error to both texts. Returns false. */
bool capacity_fail(const struct model *model, int node, int source, struct error *error);

#endif
