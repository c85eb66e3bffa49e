/* What the parts of `slotctl import` share: import_source.c finds and checks the nodes of the
 * source, import_read.c reads their keys, import.c copies them, and import_follow.c copies
 * those that change afterwards. Failures are kept in import->failure. */
#ifndef CONSOLE_CLI_IMPORT_H
#define CONSOLE_CLI_IMPORT_H

#include "console/cli/cli_databases.h"
#include "console/cli/cli_functions.h"
#include "console/cli/cli_keys.h"
#include "console/cli/cli_progress.h"
#include <hiredis/hiredis.h>

enum {
    IMPORT_GROUP_MAX = 500, /* keys whose sizes are read together */
    IMPORT_SOURCES_MAX = 1000,
};

struct import_follow;

struct import_key {
    struct import *import;
    struct bytes name; /* belongs to the caller of import_copy_group */
    int64_t bytes;     /* that it needs at the source; -1: not known */
    redisReply *value; /* owned: the answer to DUMP; NULL: the key is gone */
    int64_t expiry;    /* milliseconds since 1970; 0: none */
    bool read;         /* value and expiry were read consistently */
    int64_t first_ttl; /* without a transaction: the reply that preceded the value */
    bool elsewhere;    /* another node has it */
    bool redirected;   /* the last attempt to read it got a redirect or CLUSTERDOWN */
    bool gone;         /* set by import_copy_group: the source doesn't have it */
};

struct import {
    struct cli *cli;
    struct client *client; /* of the source */
    struct address sources[IMPORT_SOURCES_MAX];
    size_t owner_count;   /* the first sources, which have slots */
    size_t serving_count; /* with those that receive keys from the node that was asked */
    struct node_id ids[IMPORT_SOURCES_MAX]; /* of all sources, if the source is a cluster */
    size_t source_count;
    struct node_id named;    /* the node that the user has named, or its primary */
    struct error caveat;     /* for the plan: a replica that could not be checked; or empty */
    struct error unreadable; /* for the plan: keys that this cluster will refuse; or empty */
    struct error newer;      /* the same for keys that it may refuse */
    struct buffer owners;    /* owned; text: which of them has which slots */
    struct slot_set owned;   /* the slots that any of them has */
    struct buffer primaries; /* owned; text: what they last said, see import_look_at_moves */
    uint64_t run_ids;        /* checksum, see import_has_restarted; 0: not known */
    bool was_restarted;      /* a source, since an earlier import that is unfinished */
    struct cli reader;       /* its client is that of the source, for redirects */
    bool moving;             /* keys have left the node that listed them */
    bool may_repeat;         /* the cluster was empty, but moved keys may have been read twice */
    unsigned elsewhere;      /* how many keys another node had */
    int64_t strays;          /* keys that a scan has listed, but that their slot's owner lacks */
    bool has_hidden;         /* the source has had keys that SCAN doesn't list */
    bool outdated;           /* the owners have changed since the start: copy everything again */
    struct cli_databases databases;
    struct cli_database from;       /* that is being read */
    struct client_node *source;     /* that is being read; belongs to `reader` */
    const char *name, *match;       /* as given; match NULL: all keys */
    bool replace, follow;           /* the options */
    struct import_follow *follower; /* owned; NULL without --follow, and before the copy */
    bool changed;                   /* the keys being read were named by a stream, not by SCAN */
    struct cli_keys *written;
    int64_t done; /* keys copied before */
    struct import_key keys[IMPORT_GROUP_MAX];
    int64_t key_bytes;    /* the estimate for a key of unknown size */
    bool may_evict;       /* a source has maxmemory, or doesn't report it */
    int64_t evictions;    /* keys that the source has evicted since that was last reported */
    bool no_sizes;        /* the source has refused MEMORY USAGE */
    json_t *polled;       /* owned; by address, what the last import_poll_sources has found */
    size_t waiting;       /* for answers */
    bool old;             /* the source has no PEXPIRETIME: it is old, or has disabled it */
    bool no_transactions; /* the source has refused one */
    int64_t clock;        /* of such a source, just before the last key was read; ms since 1970 */
    struct cli_functions functions;
    struct error refusal;   /* names the libraries that were refused; empty: none */
    struct error uncopied;  /* why `functions` lacks some of the source's; empty: it doesn't */
    const char *doubt;      /* why keys may have their old values despite --replace; or NULL */
    bool functions_refused; /* the source has refused to list them, and that was reported */
    bool stale;             /* the source has lost its primary, and that was reported */
    bool own;               /* the source is the cluster into which the keys are copied */
    int64_t total;          /* keys to be copied, when it began */
    int64_t lasting;        /* those without an expiry, at the last import_find_databases */
    int64_t memory;         /* bytes that all keys of the source need there */
    uint64_t largest;       /* see cli_keys_find_largest */
    struct cli_room room;
    struct cli_progress progress;
    char failure[400]; /* the first; empty: none */
};

/* --- import_source.c --- */

void import_keep_failure(struct import *import, const char *failure);
/* Connects to import->name, finds and checks its primaries, counts their keys and reads their
 * functions. Returns an exit code. Call import_disconnect even after a failure. */
int import_connect(struct import *import);
void import_disconnect(struct import *import);
/* Returns the reply, which the caller frees. Returns NULL and records the failure if the reply is
 * an error, or if there is none (`error` then says why). */
redisReply *import_check_reply(struct import *import, redisReply *reply, const struct error *error);
/* Sends a command to import->source. Returns as import_check_reply. */
redisReply *import_ask(struct import *import, const struct bytes *argv, size_t argc);
/* Warns, once, if the source is a single replica that isn't connected to its primary. */
void import_check_link(struct import *import);
/* Asks again which node has which slots, and sets import->outdated if that has changed. The
 * sources stay as they were checked. */
void import_look_at_owners(struct import *import);
/* Asks the source which of its nodes have slots now, and updates import->sources. */
void import_find_primaries(struct import *import);
/* Call this between import_find_primaries and a scan. It removes the sources without slots whose
 * address leads to another server. It fails if that of a source with slots does, or if a primary
 * knows an owner for a slot that is not in import->owned. */
void import_check_sources(struct import *import);
/* Whether a node of the source has restarted since the last call, or is a replica whose replication
 * ID has changed. Call it only before the copy. */
bool import_has_restarted(struct import *import);
/* Adds the keys that the present and former sources have evicted since the last call to
 * import->evictions. Fails if one has restarted meanwhile. Also sets import->may_evict. */
void import_poll_sources(struct import *import);
/* Counts the keys of each database again, which adds those that were empty before. Fails if the
 * cluster lacks one. Call this before a scan. */
void import_find_databases(struct import *import);
/* Whether this node of the source has keys in the database. It may not even have that database. */
bool import_uses_database(struct import *import, const struct address *source, uint64_t number);
/* Chooses the node of the source, and its database, from which the next keys are read. */
void import_open_source(struct import *import, const struct address *address, unsigned database);

/* --- import_functions.c --- */

/* Replaces import->functions by the function libraries that any of import->sources has now. Of
 * different libraries with one name, it keeps that of import->named, or else the first, and
 * reports the others. */
void import_read_functions(struct import *import);

/* --- import_moves.c --- */

/* Returns whether keys may have moved between the nodes of the source since the last call. */
bool import_look_at_moves(struct import *import);

/* Counts the keys of the source that SCAN doesn't list, see model/hidden_keys.h. Nodes that can't
 * be asked count as having none. Sets import->has_hidden if there are any. */
int64_t import_count_hidden_keys(struct import *import);
/* Only sets import->has_hidden, if this element of import->sources has such keys now. */
void import_note_hidden_keys(struct import *import, size_t source);

/* --- import_read.c --- */

/* Reads the sizes of the first `count` of import->keys, if import->source reports them. */
void import_read_sizes(struct import *import, size_t count);
/* Reads the values and expiries of some of import->keys from import->source, or from
 * the node that has them now. Some stay unread after a failure, or if import->outdated is set. */
void import_read_values(struct import *import, struct import_key *keys, size_t count);

/* --- import.c --- */

/* Copies the first `count` of import->keys, whose names the caller has set, to import->written, and
 * waits for the answers. count is at most IMPORT_GROUP_MAX. */
void import_copy_group(struct import *import, size_t count);
/* Copies all keys that cli_keys_wants; a `write` for cli_keys_write_all. */
void import_copy_sources(void *import, struct cli_keys *keys);

/* --- import_follow.c --- */

/* Begins to collect the names of the keys that change at the source. The caller frees the result,
 * also after a failure. */
struct import_follow *import_follow_start(struct import *import);
/* Remembers a key that import->source has named, but has redirected to another node, because it may
 * be a stray there. is_gone: that node doesn't have the key. */
void import_follow_note_redirect(struct import_follow *follow, struct bytes name, bool is_gone);
/* Copies changed keys until the user has asked to finish and the source has no more writes, or
 * until a failure. Keys that the cluster refuses are added to `total`. Sets import->strays to the
 * number of those that are still inaccessible at the end. */
void import_follow_run(struct import_follow *follow, struct cli_keys *total);
void import_follow_free(struct import_follow *follow); /* NULL is fine */

#endif
