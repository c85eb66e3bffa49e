/* A plan: what an operation will do, as a plain value that can be shown, saved and run later. It
 * doesn't point into the model. */
#ifndef CONSOLE_OPERATION_PLAN_H
#define CONSOLE_OPERATION_PLAN_H

#include "common/buffer.h"
#include "common/error.h"
#include "common/topology.h"
#include <jansson.h>

struct finding;
struct model;

enum plan_kind {
    PLAN_CREATE,
    PLAN_ADD,
    PLAN_REMOVE,
    PLAN_RESHARD,
    PLAN_REBALANCE,
    PLAN_FAILOVER,
    PLAN_REPAIR,
    PLAN_TLS,
};
enum { PLAN_REPLICAS_MAX = 4 };
enum {
    PLAN_THRESHOLD = 2,       /* of a rebalance where none is given, as with redis-cli */
    PLAN_LOAD_THRESHOLD = 10, /* the same by load, which is never steady */
};
/* What a rebalance spreads. */
/* The load of a slot is its CPU time in microseconds per second. Its commands per second are
 * balanced along with that. */
enum plan_measure { PLAN_BY_SLOTS, PLAN_BY_KEYS, PLAN_BY_BYTES, PLAN_BY_LOAD };
enum plan_failover_mode { PLAN_FAILOVER_PLAIN, PLAN_FAILOVER_FORCE, PLAN_FAILOVER_TAKEOVER };
/* Whether a plan may run although a node would evict keys to make room for those that arrive. */
enum plan_eviction { PLAN_EVICTION_IF_CONFIRMED, PLAN_EVICTION_ACCEPTED, PLAN_EVICTION_REFUSED };

/* A node as the plan names it. */
struct plan_node {
    struct node_id id;
    struct address address;       /* where the console connects to it */
    struct address announced;     /* where other nodes do */
    char name[64];                /* short, see model_node_name */
    char letter[4];               /* of its shard; empty: none */
    char run_id[NODE_ID_LEN + 1]; /* empty: not known */
    bool primary;
    bool lacks_aof;             /* so it may lose keys in a restart */
    bool is_barred;             /* PLAN_BAR_ELECTION is in effect */
    bool has_saved;             /* a snapshot has all keys that the plan moves to it */
    bool keeps_unclaimed_slots; /* see model_node_keeps_unclaimed_slots */
    struct node_id replicas[PLAN_REPLICAS_MAX]; /* may take over; empty: end of list */
    struct node_id acquaintance;                /* another node that it knew; empty: it was alone */
    int64_t evicted_bytes; /* that the notes warn of, see plan_would_evict; 0: none */
    unsigned slots_before, slots_after;
    unsigned first_slot, last_slot;              /* that it owns before, if it has any */
    int64_t load_before, load_after;             /* of a rebalance by keys or bytes: how many */
    int64_t operations_before, operations_after; /* per second, if they were balanced; else 0 */
    double weight;                               /* of a rebalance */
};

enum plan_step_kind {
    PLAN_ADD_SLOTS,     /* node gets slots that have no owner */
    PLAN_SET_EPOCH,     /* node gets config epoch `count` */
    PLAN_MEET,          /* node meets peer */
    PLAN_AGREE,         /* wait until all nodes see the same roles and slots */
    PLAN_REPLICATE,     /* node becomes replica of peer */
    PLAN_ROLL_BACK,     /* slots that node is migrating stay there: their target is gone */
    PLAN_MOVE,          /* slots move from peer to node */
    PLAN_FAILOVER_STEP, /* node takes over from peer */
    PLAN_RESET,         /* node forgets all others, and a replica its data */
    PLAN_NEW_ID,        /* node, which knows no others and has no keys, gets a new ID */
    PLAN_EMPTY,       /* node, which knows no others, gives up its slots and keys; peer has them */
    PLAN_FORGET,      /* all others forget node */
    PLAN_CLAIM,       /* node becomes the owner of slots, with a new config epoch */
    PLAN_RELEARN,     /* node forgets that peer owns a slot, and hears it again on the bus */
    PLAN_GIVE_UP,     /* node no longer owns slots, but peer does; it keeps their keys */
    PLAN_REVEAL,      /* node imports from peer those of the slots in which it has hidden keys */
    PLAN_BUMP_EPOCH,  /* node gets a new config epoch, the highest */
    PLAN_WAIT_OK,     /* wait until all nodes say cluster_state:ok */
    PLAN_UNPAUSE,     /* node ends the pause of its clients */
    PLAN_KILL_SCRIPT, /* node ends the script that it runs */
    PLAN_KILL_FUNCTION,  /* the same for a function */
    PLAN_SAVE,           /* node writes an RDB file */
    PLAN_SET,            /* all nodes of the plan get this value of this directive */
    PLAN_TLS_PREPARE,    /* node accepts bus connections with and without TLS */
    PLAN_TLS_OPEN_PORT,  /* node gets the client port `count`, as this directive */
    PLAN_TLS_SWITCH,     /* node gets this value of tls-cluster and tls-replication */
    PLAN_TLS_FINISH,     /* node accepts only bus connections of its own kind */
    PLAN_LOGIN,          /* node gets the password of peer, its primary */
    PLAN_BAR_ELECTION,   /* node gets cluster-replica-no-failover yes */
    PLAN_ALLOW_ELECTION, /* node gets cluster-replica-no-failover no */
    PLAN_SYNC,           /* wait until node has all data of peer, its primary */
};

enum { PLAN_STEP_KINDS = PLAN_SYNC + 1, PLAN_NO_NODE = -1 };

struct plan_step {
    enum plan_step_kind kind;
    int node, peer; /* indexes in plan->nodes; PLAN_NO_NODE where the kind has none */
    uint64_t count;
    struct slot_set *slots;        /* owned; NULL where the kind has none */
    int64_t keys, bytes;           /* of the slots; -1: not known */
    bool is_average;               /* both are estimated from all keys of the source */
    bool resumed;                  /* the move began in an earlier run */
    bool is_optional;              /* PLAN_SAVE: a failure is only a warning */
    bool left_behind;              /* only keys move: node owns the slots already */
    char directive[32], value[64]; /* of PLAN_SET */
    /* Of a forced failover, what the user was shown: the enum recovery_copy of node, whether peer
     * was lost or empty, whether a replica that was down may have had more, and how many keys of
     * other shards node would delete. */
    int copy;
    int64_t strays;
    int64_t peer_keys_max, node_keys; /* see struct guard_request */
    bool peer_lost, peer_empty, accepts_loss;
    bool peer_has_new_writes; /* node is the last copy, but clients have written to peer since */
};

struct plan {
    enum plan_kind kind;
    struct plan_node *nodes; /* owned */
    size_t node_count, node_capacity;
    struct plan_step *steps; /* owned */
    size_t step_count, step_capacity;
    enum plan_failover_mode mode; /* of a failover */
    bool accepts_loss;            /* of a failover: it needs --accept-loss, and was given it */
    bool loses_keys;              /* the user has accepted that */
    struct slot_set accepted;     /* of a repair: see guard_request */
    bool may_have_lost_keys;      /* keys of its slots may be lost already; the notes say so */
    int64_t abandoned_keys;       /* of a repair: about how many keys its reassigned slots had */
    bool has_seen_abandoned;      /* otherwise that number is extrapolated */
    enum plan_eviction eviction;
    bool replace;         /* of a reshard: overwrite keys that the target already has */
    enum plan_measure by; /* of a rebalance */
    /* Of a rebalance, in percent: the deviation above which it moves slots, and how far the worst
     * node is from its share now. */
    double threshold, distance;
    char finding[32];   /* of a repair: the name of the finding's row */
    bool is_precaution; /* of a repair: no finding led to it, so fix can't continue it */
    bool has_price;     /* of a repair: has a cost, which the user must see in its notes */
    bool hides_keys;    /* a node that keys are moved from: see model_node_may_hide_keys */
    bool merges;        /* of a repair: it moves keys that may be outdated, as the user has asked */
    bool tls;           /* of PLAN_TLS: it is switched on */
    int port_offset;    /* of PLAN_TLS: a new TLS port is this much higher than the plain one */
    int64_t seconds;    /* estimated duration; -1: not known */
    char notes[4096];   /* what one should know before confirming; lines that end with '\n' */
    /* How its slots move, in a sentence. Empty for a repair, and if the user has chosen MIGRATE. */
    char method[320];
    char losses[400]; /* see plan_losses */
    struct {
        size_t start, end;
    } memory_notes; /* the bytes of `notes` that are about nodes without room */
};

void plan_free(struct plan *plan); /* leaves it zeroed */
/* The first step of this kind, or NULL. */
const struct plan_step *plan_find_step(const struct plan *plan, enum plan_step_kind kind);
/* The index of the node with this ID, or PLAN_NO_NODE. */
int plan_find_node(const struct plan *plan, const struct node_id *id);
void plan_copy(struct plan *to, const struct plan *from);

/* --- Making plans. On failure nothing is allocated, and the error says what would be right. --- */

/* Makes a cluster. The nodes must be seeds of the model that were asked once (model_poll_refresh).
 * Refuses nodes that don't answer, that have keys or slots or know other nodes, and too few nodes
 * for 3 primaries. Spreads the primaries over as many hosts as possible, and puts replicas on other
 * hosts than their primary where it can. */
bool plan_create(const struct model *model, const struct address *nodes, size_t count,
    unsigned replicas, struct plan *plan, struct error *error);

/* Whether an interrupted create has begun with these nodes: they have no keys, some have slots or
 * know each other, and they don't form a complete cluster yet. plan_create begins anew with
 * them. */
bool plan_create_is_partly_made(
    const struct model *model, const struct address *nodes, size_t count, unsigned replicas);

/* Adds empty nodes, see plan_create, to the cluster of the other nodes of the model: as replicas in
 * the shard of the node `to`, or (MODEL_NOBODY) as primaries without slots. */
bool plan_add(const struct model *model, const struct address *nodes, size_t count, int to,
    struct plan *plan, struct error *error);

/* Adds the node at this address again. It is a seed of the model, and was `old` until it lost
 * its nodes.conf. It becomes a replica in its shard, or serves its slots again if it has their
 * newest keys. That may take two plans, one after the other: a failover comes before the first of
 * these, and the replicas of `old` follow after the second. The plan has no steps where nothing is
 * left to do but plan_remove of `old`. accepts_loss: the node may serve its slots although a
 * replica that doesn't answer may have newer keys. */
bool plan_rejoin(const struct model *model, int old, const struct address *address,
    bool accepts_loss, struct plan *plan, struct error *error);
/* A replica of the old ID that is down; or MODEL_NOBODY. With accepts_loss, the caller must remove
 * these before the old ID. */
int plan_rejoin_find_lost_replica(const struct model *model, const struct node_id *old);

/* Removes a node, which must have no slots and no replicas. If it answers, it is reset.
 * accepts_loss: even if plan_remove_check_members fails. */
bool plan_remove(
    const struct model *model, int node, bool accepts_loss, struct plan *plan, struct error *error);

struct plan_reshard_request {
    /* Nodes of the model; a replica stands for its primary. */
    const int *from;
    size_t from_count; /* 0: all primaries but the target */
    int to;
    /* Which slots: either this many, or these. Slots that `to` already has are left out. */
    unsigned slots;
    const struct slot_set *ranges; /* NULL: not given */
    bool replace;                  /* see struct plan; needs ranges */
    bool accepts_loss;             /* of keys at the lost target of an open slot */
};
/* Moves slots to one primary. Open slots whose move has to be finished at `to` are always added. A
 * named open slot whose move can't be finished is first rolled back to its owner; one that moves
 * elsewhere arrives there first. The plan has no steps where `to` has all these slots already. */
bool plan_reshard(const struct model *model, const struct plan_reshard_request *request,
    struct plan *plan, struct error *error);

/* What a rebalance should do, in one block of memory. */
struct plan_rebalance_request {
    enum plan_measure by;
    double threshold;    /* percent: nothing is done unless a node is further from its share */
    unsigned most_moves; /* by load: how many slots may move */
    size_t weight_count;
    struct plan_weight {
        struct node_id node; /* a replica stands for its primary */
        double weight;
    } weights[]; /* of all other primaries: 1 */
};
/* Reads the texts "slots", "keys", "bytes" or "load"; "A=0,B=2.5"; and "5". NULL: the default.
 * Returns a request to be freed with free(), or NULL with an error that names the option. */
struct plan_rebalance_request *plan_rebalance_read(const struct model *model, const char *by,
    const char *weights, const char *threshold, struct error *error);

/* Spreads the slots, or their keys or bytes, over all primaries that answer, also those that have
 * no slots yet: each gets a share by its weight, and with weight 0 it loses all its slots. Keys and
 * bytes must have been counted before (key_count.h). The plan has no steps where there is nothing
 * to do; its summary says why. */
bool plan_rebalance(const struct model *model, const struct plan_rebalance_request *request,
    struct plan *plan, struct error *error);

/* Makes a replica the primary of its shard. node is that replica, or the primary, whose best
 * replica is then chosen (model_best_replica). */
bool plan_failover(const struct model *model, int node, enum plan_failover_mode mode,
    struct plan *plan, struct error *error);

/* The directives of one node that matter to plan_tls. */
struct plan_tls_node {
    struct node_id id;
    unsigned port, tls_port;
    bool cluster, replication,
        transition; /* tls-cluster, tls-replication, tls-cluster-transition */
};
enum { PLAN_PORT_OFFSET = 1000 }; /* where none is given */
/* Switches TLS between the nodes on or off, one node at a time. `nodes` are all members of the
 * cluster. A node that has no client port of the new kind gets one, and no port is closed. The plan
 * has no steps where nothing is left to do. */
bool plan_tls(const struct model *model, const struct plan_tls_node *nodes, size_t count, bool on,
    int port_offset, struct plan *plan, struct error *error);

/* The loss that the user accepts for a repair. */
struct plan_loss {
    const struct slot_set *slots; /* whose keys may be lost or overwritten; NULL: none */
    /* The targets of moves may evict keys, which can be of any slot. Implied if `slots` has all. */
    bool evictions;
    /* Slots whose leftovers (open_slots.h) may be merged, which can undo deletions; NULL: none. */
    const struct slot_set *merged;
};
/* Repairs what the finding says. accepted: NULL if no loss is accepted. If other keys could be
 * lost, the error names them. Keys must already have been counted everywhere (key_count.h). */
bool plan_repair(const struct model *model, const struct finding *finding,
    const struct plan_loss *accepted, struct plan *plan, struct error *error);

/* The repair of replica-incomplete, for any replica whose primary is in the model. */
bool plan_full_sync(const struct model *model, int replica, struct plan *plan, struct error *error);

/* Whether there will be such a plan, as far as that is known before keys are counted. */
bool plan_repair_is_possible(const struct model *model, const struct finding *finding,
    const struct plan_loss *accepted, struct error *error);

/* Whether the plan depends on which nodes have keys of slots that they don't own. */
bool plan_repair_needs_keys(const struct finding *finding);
/* Why REPAIR_MEET may not last, and what to do then. */
extern const char plan_repair_meet_caveat[];

/* The slots whose keys and bytes plan_update_figures needs: those that move, and the others of a
 * source whose data could make its target evict keys. */
void plan_slots_to_measure(
    const struct plan *plan, const struct model *model, struct slot_set *slots);
/* Sets the keys and bytes of all slots that move, the duration and the method, from the last count
 * (key_count.h). Returns false if the source or target of a move has left the cluster. */
bool plan_update_figures(struct plan *plan, const struct model *model);
/* Whether a node would evict keys, because the estimated size of those that it receives doesn't fit
 * below its maxmemory. If so, `why` names the node and the sizes. */
bool plan_would_evict(const struct plan *plan, const struct model *model, struct error *why);
/* The same for a single move of the plan. */
bool plan_step_would_evict(const struct plan *plan, const struct plan_step *step,
    const struct model *model, struct error *why);
/* Whether the user has accepted evictions on this node of the plan: with an option, or by
 * confirming a plan that names the node. */
static inline bool plan_accepts_eviction(const struct plan *plan, int node)
{
    return plan->nodes[node].evicted_bytes > 0 || plan->eviction == PLAN_EVICTION_ACCEPTED;
}
/* Like plan_update_figures, for a plan that has been confirmed. Fails with the reason if a node
 * that the plan didn't name would now evict keys, or if one that it named would evict far more. */
bool plan_remeasure(struct plan *plan, const struct model *model, struct error *why);
/* Appends advice to the `why` of plan_would_evict: how to avoid or accept a repair's evictions. */
void plan_repair_advise_on_eviction(const struct plan *plan, struct error *why);

/* --- Showing plans --- */

/* Writes one sentence: "move 1000 slots (1840 keys, about 180 kB) from A 7001 to C 7003". No
 * newline. */
void plan_write_summary(const struct plan *plan, struct buffer *out);
/* What the plan may lose, in sentences that are short enough for the smallest screen; the notes
 * have the details. "": nothing. The text lives as long as the plan. */
const char *plan_losses(const struct plan *plan);
/* Writes one step as a line, without a newline. */
void plan_write_step(const struct plan *plan, size_t step, struct buffer *out);
/* Writes summary, steps, what changes for each node, and notes, a line each. */
void plan_write_text(const struct plan *plan, struct buffer *out);
/* Writes the command that does the same, as the arguments of "slotctl" in a shell or as a line of a
 * batch file. No newline. Nodes are named by ID, and slots by their ranges. */
void plan_write_command(const struct plan *plan, struct buffer *out);
json_t *plan_to_json(const struct plan *plan); /* the caller owns it */

/* How much a node has of the plan's measure (slots, if it isn't a rebalance), and the unit:
 * "slots", "keys" or "bytes". */
int64_t plan_load_before(const struct plan *plan, const struct plan_node *node);
int64_t plan_load_after(const struct plan *plan, const struct plan_node *node);
const char *plan_measure_name(enum plan_measure measure);

/* Slots that move, their keys and bytes; -1: not known. */
void plan_moved_slots(const struct plan *plan, struct slot_set *slots);
/* The slots that any step names. */
struct slot_set plan_named_slots(const struct plan *plan);
/* Whether the node had another run ID when the plan was made; false if either is empty. */
bool plan_node_has_restarted(const struct plan_node *node, struct bytes run_id);
/* Whether keys move from or to this node of the plan. */
bool plan_moves_keys_of(const struct plan *plan, int node);
/* The slots that a node of the plan gives away. */
struct slot_set plan_leaving_slots(const struct plan *plan, int node);
unsigned plan_slot_count(const struct plan *plan);
int64_t plan_key_count(const struct plan *plan);
int64_t plan_byte_count(const struct plan *plan);

#endif
