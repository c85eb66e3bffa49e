/* The cluster as it is now, put together from what every node says.
 *
 * The model polls all nodes that any of them knows (poll.h) and merges their answers (merge.h). All
 * of it runs in the client's event loop, in one thread. Readers read the fields directly. Indexes
 * of nodes and shards may change at each merge: to find a node again later, keep its ID. */
#ifndef CONSOLE_MODEL_MODEL_H
#define CONSOLE_MODEL_MODEL_H

#include "common/buffer.h"
#include "common/error.h"
#include "console/client/seeds.h"
#include "console/model/event.h"
#include "console/model/findings.h"
#include "console/model/node.h"

struct client;
struct client_node;
struct model_poll;
struct model_shard_keys;
struct slot_load;

enum {
    MODEL_NODES_MAX = 2000,
    MODEL_NOBODY = -1,
    MODEL_KEYS_UNKNOWN = -1,
    MODEL_REPLICAS_MAX = 64, /* of one shard, in the shard's list */
    MODEL_KEY_BYTES = 7,     /* the least that a key takes up in the replication stream */
};

/* One slot, as merged from all views. Its owner is the node that claims it with the highest config
 * epoch. Nodes are indexes in model->nodes, or MODEL_NOBODY. */
struct model_slot {
    int16_t owner;
    int16_t migrating_to; /* the target named by the migrating node */
    int16_t importing_at; /* the node that reports the slot as importing */
    int16_t source; /* the node that migrates the slot, or the one named by the importing node */
    /* Another node that claims the slot. It deletes its keys when it learns of the owner. */
    int16_t second_owner;
    bool disputed; /* nodes that answer name different owners */
    bool denied;   /* the owner that other nodes name doesn't claim it */
    bool served;   /* it has an owner, which is neither lost nor loading */
};

/* A primary with its replicas. A shard keeps its letter and its position for the lifetime of the
 * model: after a failover, the same shard has another primary. */
struct model_shard {
    char letter[4];                  /* "A" to "Z", then "AA" ...; see shards.c */
    unsigned number;                 /* 0, 1, 2 ...; determines its colour in the dashboard */
    int primary;                     /* index in nodes; MODEL_NOBODY: it has none any more */
    int members[MODEL_REPLICAS_MAX]; /* all other nodes: replicas, and former primaries */
    unsigned member_count;
    unsigned slot_count;
    int first_slot;       /* the lowest; -1: none */
    int64_t keys, memory; /* of the primary; memory in bytes */
    double ops;           /* operations per second of all its nodes */
    struct model_history ops_history;
};

enum model_level { MODEL_WAITING, MODEL_OK, MODEL_WARNING, MODEL_FAIL };

/* The state of the cluster in a word and a sentence, which comes from the worst finding;
 * MODEL_WAITING until the first round is complete. */
struct model_verdict {
    enum model_level level;
    int64_t since;  /* client_now() when the level last changed */
    char text[440]; /* empty for OK */
};

struct model_options {
    int64_t interval_ms; /* between two polls of a node; 0: 1000 */
    int64_t limit_ms;    /* time limit of each request of a poll; 0: 2000 */
};

/* A node that may have keys from an unfinished move, but can't be asked. */
struct model_lost_target {
    unsigned operation;  /* as `slotctl resume` numbers them; 0: there is no such node */
    struct node_id node; /* empty: it is no longer in the cluster */
};

struct model {
    struct model_node **nodes; /* sorted by address; among them seeds that have never answered */
    size_t node_count;
    struct seeds given_seeds; /* all that the user has named; see operation/members.h */
    struct model_shard *shards;
    size_t shard_count;
    struct model_slot slots[SLOT_COUNT];
    int32_t slot_keys[SLOT_COUNT]; /* when last counted, see key_count.h; or MODEL_KEYS_UNKNOWN */
    int64_t slot_keys_at[SLOT_COUNT]; /* client_now() of that; 0: never */
    int32_t open_keys[SLOT_COUNT];    /* for an open slot: keys at its other end at that time */
    int64_t slot_bytes[SLOT_COUNT];   /* of these keys and their values; or MODEL_KEYS_UNKNOWN */
    struct slot_set slots_sampled;    /* whose bytes are estimated from some of their keys */
    struct slot_set slots_unmeasured; /* whose slot_bytes is older than their slot_keys */
    struct slot_load *slot_loads;     /* see slot_load.h; NULL: none requested yet */

    /* Numbers of slots: with an owner; with an owner that serves them; with several owners named;
     * with a move that has begun and not ended. */
    unsigned covered, served, disputed, open;
    int64_t keys;   /* of all primaries */
    int64_t memory; /* of all nodes, in bytes */
    double ops;     /* operations per second of all nodes */
    struct model_history ops_history;
    uint64_t epoch;           /* the highest current epoch that any node reports */
    struct findings findings; /* of the last merge */
    struct model_verdict verdict;
    struct model_log log;
    struct model_lost_target lost_target; /* set by last_seen_update() */
    char move_loss[MODEL_EVENT_TEXT]; /* likewise: the last loss in a move, until it is dismissed */
    struct model_event saved_loss;    /* likewise: the newest certain loss; all zeroes: none */
    struct error state_error;         /* likewise: why a state file can't be read; or empty */
    bool has_unsaved_state;           /* likewise: the last attempt to write it has failed */
    char damaged_file[256];           /* likewise: the path of a damaged state file; empty: none */
    bool has_uncounted_move;          /* set by operation/move_recount.c */

    int64_t merged_at, merged_wall; /* client_now() and client_wall_clock() of the last merge */
    uint64_t change;                /* number of merges so far */
    /* Since the last merge, a node has reported a change other than in figures and times. */
    bool cluster_changed;
    char changing[1000];      /* the name of this console's connections, see changes.h */
    int64_t changing_since;   /* client_now() when that name was chosen */
    int64_t changes_known_at; /* client_now() when other consoles' names were last checked */
    uint64_t rounds;          /* complete rounds: all known nodes have answered or timed out */
    /* How often a member has been seen to meet a new node, or to forget a member. A plan that
     * was made before such a change may name a node that is in another cluster by now. */
    uint64_t membership_changes;
    uint64_t reorderings; /* increases when a merge changes the indexes of nodes */

    /* Private to the model: */
    int *by_id;                                /* indexes of nodes, sorted by ID */
    struct model_known_shards *known_shards;   /* which nodes were in which shard */
    struct model_pending_moves *pending_moves; /* slots that have moved and aren't logged yet */
    struct model_shard_keys *shard_keys;       /* see lost_keys.h */
    size_t shard_keys_count;
    struct model_poll *poll; /* connections and timers; NULL: see build.h */
};

/* Copies the seeds. Nothing is sent before model_poll_start. */
struct model *model_new(struct client *client, const struct address *seeds, size_t seed_count,
    const struct model_options *options);
void model_free(struct model *model); /* not from inside its callback; NULL is fine */

/* Adds a node that the user named. Unlike other nodes it stays in the model even if no node of the
 * cluster knows it. False: it was already there. */
bool model_add_seed(struct model *model, const struct address *address);
/* From now on, the node stays in the model only as long as another node knows it. */
void model_drop_seed(struct model *model, const struct address *address);

/* Whether any node answers at the address that it announces. Through a tunnel, none does. */
bool model_reaches_announced_address(const struct model *model);
/* Whether the node answers only at the address that the user has given, and a tunnel doesn't
 * explain that. */
bool model_has_wrong_address(const struct model *model, const struct model_node *node);
/* Whether other nodes use that address, too. They don't if it is only the IP address that Redis or
 * Valkey had before a restart. */
bool model_peers_use_wrong_address(const struct model *model, const struct model_node *node);

/* --- finding nodes (model_names.c); all return an index, or MODEL_NOBODY --- */

/* A node that answers, if possible one with slots: others may have left the cluster a moment ago,
 * or were never in it. One that is below maxclients is preferred. If none answers, the first
 * node. */
int model_any_node(const struct model *model);
int model_find_id(const struct model *model, const struct node_id *id);
/* Whether two nodes are in one shard. True if `other` is MODEL_NOBODY, because a node that has left
 * the cluster may have been in any. */
bool model_may_share_shard(const struct model *model, int node, int other);
/* The same for the node in that line of a view. This is much faster in large clusters. */
int model_find_line_node(const struct model *model, const struct model_view *view, size_t line);
int model_find_address(const struct model *model, const struct address *address);
/* Finds the only node that matches the name: an address ("127.0.0.1:7001"), a port (":7001" or
 * "7001"), or the first digits of an ID, but not the letter of a shard. The error explains the
 * valid forms. */
int model_find_node(const struct model *model, struct bytes name, struct error *error);
/* Finds several nodes, "A,B", each once. `nodes` has room for all nodes of the model. False with
 * the error of the first name that doesn't match. */
bool model_find_nodes(
    const struct model *model, struct bytes names, int *nodes, size_t *count, struct error *error);
/* Finds a shard by its letter, or by the name of one of its nodes. Returns an index in
 * model->shards. */
int model_find_shard(const struct model *model, struct bytes name, struct error *error);

/* Milliseconds from node->last_seen to the last merge. */
int64_t model_last_seen_age(const struct model *model, const struct model_node *node);

/* Returns the primary of a disconnected replica if the two are replicas of each other, as can happen
 * after a start with an old nodes.conf. A primary also counts if INFO reports it as a disconnected
 * replica, although CLUSTER NODES doesn't. Otherwise returns MODEL_NOBODY. */
int model_find_mutual_replica(const struct model *model, const struct model_node *replica);
/* The replica's primary; NULL unless the two are connected and can be compared. */
const struct model_node *model_primary_to_compare(
    const struct model *model, const struct model_node *replica);
/* How many keys this replica lacks although its primary has sent them: if it took over, they would
 * be lost. Redis up to 7.0 loses them when a primary is cut off during a reshard and replaced. When
 * it is back, and has a slot left that the others know to be elsewhere, it first deletes the keys
 * of all its other slots, and then follows the new primary without copying its data. 0: none, or
 * not known. */
int64_t model_missing_keys(const struct model *model, const struct model_node *replica);
/* The same, from the figures of both nodes, which may be from different moments. */
int64_t model_missing_between(
    const struct model_figures *primary, const struct model_figures *replica);
/* A primary whose keys and process are unknown, because its INFO has never been read; or NULL. */
const struct model_node *model_find_unread_primary(const struct model *model);
/* Whether the cluster has keys, or has such a primary. */
bool model_may_have_keys(const struct model *model);
/* Whether both nodes are full caches, and the replica is no smaller. If it evicts keys by itself
 * (replica-ignore-maxmemory no), they then have different keys, and none count as missing. */
bool model_are_full_caches(
    const struct model_figures *primary, const struct model_figures *replica);
/* An upper bound on the keys created or deleted between these two answers of one shard. */
int64_t model_keys_in_doubt(const struct model_figures *a, const struct model_figures *b);
/* By how many keys the databases of two nodes with the same stream differ, if one of them may have
 * misplaced writes (model_node_may_misplace_keys). The numbers don't show which one that was. */
int64_t model_count_misplaced(const struct model_node *a, const struct model_node *b);
/* The same for a replica and its primary. These keys count both as missing and as a surplus, so the
 * replica is neither promoted nor overwritten. */
int64_t model_misplaced_keys(const struct model *model, const struct model_node *replica);
/* How many more keys this replica has than its primary, which has not deleted them in the stream.
 * 0: none, or not known. */
int64_t model_surplus_keys(const struct model *model, const struct model_node *replica);
/* Whether it has such keys, or may have writes that its primary has skipped as a replica. */
bool model_has_surplus(const struct model *model, const struct model_node *replica);
/* Whether the replica is running and can't be compared with its primary now, but had a surplus at
 * the last comparison, or still has keys that a failover has lost. model_has_surplus includes this,
 * unless the primary is lost: then all keys of the replica are at stake. */
bool model_had_surplus(const struct model *model, const struct model_node *replica);
/* Whether the replica may have writes that its primary rejected before it took over. If the primary
 * has more keys then, it may have skipped their deletion. model_has_surplus includes this. */
bool model_keeps_skipped_writes(const struct model *model, const struct model_node *replica);
/* A replica of the primary that is at least as likely to have these writes as the successor, or
 * doesn't answer. MODEL_NOBODY: there is none. The successor may be MODEL_NOBODY, too. */
int model_find_other_holder(const struct model *model, int primary, int successor);
/* Whether the replica gets one full sync after another without ever connecting, and runs a version
 * that may be unable to read its primary's RDB format. Versions alone don't tell: that also depends
 * on the data and on directives. */
bool model_cannot_load(const struct model *model, const struct model_node *replica);
/* The primary of another shard whose data the replica has, because it has not synchronized with its
 * new primary yet, or is connected to the wrong node; MODEL_NOBODY: there is none. */
int model_find_former_primary(const struct model *model, const struct model_node *replica);
/* Whether there is such a primary, the replica is connected to a server outside the cluster, or
 * nearly all its keys are in other shards' slots. */
bool model_has_other_data(const struct model *model, const struct model_node *replica);
/* Whether `a` has more permanent keys than `b`, although both are at the same position of the same
 * replication stream: `b` has skipped writes. */
bool model_has_more_keys_at_same_offset(const struct model_node *a, const struct model_node *b);
/* The first replica of this primary for which `matches` is true; MODEL_NOBODY: there is none. */
int model_find_replica(const struct model *model, int primary,
    bool (*matches)(const struct model *model, int replica));
/* A replica in this primary's shard that is loading its own files or a snapshot; or MODEL_NOBODY. */
int model_find_loading_replica(const struct model *model, int primary);
/* The replica of this primary that should take over from it: one that answers, has data of the
 * primary, lacks no keys, is connected to it and has its JSON documents if any does, with the
 * highest replication offset. MODEL_NOBODY: none answers. */
int model_best_replica(const struct model *model, const struct model_node *primary);
/* The same if that replica is connected, lacks no data and has no disk error; otherwise
 * MODEL_NOBODY. */
int model_saving_replica(const struct model *model, const struct model_node *primary);
/* All replicas of a shard, by the same rule: the best one first, those that don't answer last.
 * Returns how many there are. */
unsigned model_shard_replicas(
    const struct model *model, int shard, int replicas[MODEL_REPLICAS_MAX]);

/* Writes the node's short name: its port if all nodes have the same IP address, otherwise ip:port;
 * the first 8 digits of its ID if the address isn't known, or is another node's. Returns `name`. 64
 * bytes are always enough. */
const char *model_node_name(const struct model *model, int node, char *name, size_t size);

/* --- what nodes report about each other --- */

enum model_opinion {
    MODEL_THINKS_NOTHING, /* it hasn't answered yet, or doesn't know the other node */
    MODEL_THINKS_SELF,    /* both are the same node */
    MODEL_THINKS_OK,
    MODEL_THINKS_NO_LINK, /* ok, but its bus link to the other node is down */
    MODEL_THINKS_HANDSHAKE,
    MODEL_THINKS_PFAIL,
    MODEL_THINKS_FAIL,
};
/* The line of node `from` about node `about`; NULL: there is none. */
const struct model_view_line *model_find_line(const struct model *model, int from, int about);
/* What node `from` reports about node `about`. *pong_age: milliseconds from the last pong that it
 * got from the other node to its report; -1: not known. */
enum model_opinion model_opinion(const struct model *model, int from, int about, int64_t *pong_age);
/* Whether some node that answers reports a working link to this one. */
bool model_is_reached(const struct model *model, int index);
const char *model_opinion_text(enum model_opinion opinion); /* "ok", "pfail", ... */
/* Whether other nodes answer, and none of them but its replicas knows this member of the
 * cluster. */
bool model_is_forgotten(const struct model *model, int about);
/* Whether the node answers, and knows a primary with slots that doesn't know it. This also holds
 * for nodes that were forgotten together, and still know each other. */
bool model_is_outsider(const struct model *model, int about);

#endif
