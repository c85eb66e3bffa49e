/* The one check before a node is emptied, reset, restarted, demoted or promoted, before nodes meet,
 * and before slots move: could that lose keys that only one node has? It is based on recovery.h. Plans run it
 * when they are made, and operations run it again immediately before each such step. */
#ifndef CONSOLE_MODEL_GUARD_H
#define CONSOLE_MODEL_GUARD_H

#include "console/model/finding.h"
#include "console/model/recovery.h"

enum guard_action {
    GUARD_DISCARD,   /* the node is reset, removed or restarted: its keys may be gone afterwards */
    GUARD_OVERWRITE, /* the node's keys are replaced by those of the peer */
    GUARD_FOLLOW,    /* the node becomes a replica of the peer */
    GUARD_HAND_OVER, /* the peer, a primary, hands its slots over to the node, its replica */
    GUARD_TAKE_OVER, /* the node takes over from the peer without the peer's consent */
    GUARD_MOVE,      /* the node receives slots from the shard of the peer */
    GUARD_RETIRE,    /* the node will be restarted or removed, after a failover if it needs one */
    GUARD_JOIN,      /* a node is added to the cluster, or returns to it with a new ID */
    GUARD_MEET,      /* members of the cluster meet again */
    GUARD_RAISE_EPOCH, /* the node gets the highest config epoch */
    GUARD_CLAIM,       /* the same, but the caller has checked who else claims its slots */
};

struct guard_request {
    enum guard_action action;
    int node, peer; /* indexes in model->nodes, if the action names them */
    /* For GUARD_TAKE_OVER, what the user has agreed to: the least data that the node must have,
     * whether the peer has to be lost or empty, and whether a replica that is down may have more
     * than the node or may have been elected, the node may evict keys, or an election in another
     * shard may lose some (majority.h). For GUARD_OVERWRITE, accepts_loss: key counts may stand in for offsets. */
    enum recovery_copy copy;
    bool peer_lost, peer_empty, accepts_loss;
    /* For GUARD_MOVE: all slots that the plan takes from the peer. NULL: only keys move. If
     * guard_may_empty, the caller has just counted its keys (model_key_count_start_at). */
    const struct slot_set *leaving;
    int64_t strays; /* for GUARD_TAKE_OVER: how many the node may delete (recovery_count_strays) */
    /* For GUARD_TAKE_OVER: with more keys on the peer, the loss far exceeds the plan's. 0: any.
     * The limit grows by the keys that the node has received since it had node_keys. */
    int64_t peer_keys_max, node_keys;
    /* For GUARD_JOIN, GUARD_MEET and GUARD_RAISE_EPOCH: the slots in which one of two owners may
     * delete its keys, if one of them is lost. NULL: none. */
    const struct slot_set *accepted;
    const struct slot_set *claimed; /* for a new epoch: see guard_check_new_epoch */
};

/* Decides from the model as it is, so the caller refreshes it first. If it returns false, the error
 * says which keys are at risk, and what to do instead. */
bool guard_permits(
    const struct model *model, const struct guard_request *request, struct error *error);

/* Fails if the node is known to announce a wrong address, to which MIGRATE, replicas and clients
 * would connect. guard_permits includes this. `index` may be MODEL_NOBODY. */
bool guard_check_address(const struct model *model, int index, struct error *error);

/* Fails if the node is the target of an open slot. As a replica, it would send clients back to the
 * source. */
bool guard_check_no_import(const struct model *model, int index, struct error *error);
/* Fails if the node has more function libraries than any other primary with slots. INFO reports only
 * their number, not their names. */
bool guard_check_libraries(const struct model *model, int index, struct error *error);

/* Whether a move of these slots is treated as one that leaves the primary without slots. Of any
 * moves that do so together, this is true for at least one. */
bool guard_may_empty(const struct model *model, int node, const struct slot_set *leaving);
/* The same for a node that owns these slots, apart from those that it is migrating. */
bool guard_may_empty_slots(const struct slot_set *closed, const struct slot_set *leaving);

/* Whether the primary works well enough to move the keys that it has in the slots of others. Before
 * Valkey replaces a primary, the caller counts them there if so, and otherwise on the replica. */
bool guard_can_move_strays(const struct model *model, int primary);

/* Whether the RDB file that a primary has loaded has all writes of the replica, and later ones, and
 * the primary still has most of its keys. */
bool guard_is_ahead(const struct model_node *node, const struct model_node *replica);
/* Whether the replicas of this primary can follow another node without losing writes that the
 * primary lacks. guard_permits includes this. */
bool guard_check_followers(const struct model *model, int primary, struct error *error);

/* Whether slotctl can tell if the replica has keys that its primary lacks; true for any other node.
 * guard_permits includes this where the replica's keys are deleted. */
bool guard_check_comparable(const struct model *model, int replica, struct error *error);

/* Whether no other replica may have writes that the primary has skipped, and the successor lacks.
 * The successor may be MODEL_NOBODY: a node that has yet to copy the primary. */
bool guard_check_other_holders(
    const struct model *model, int primary, int successor, struct error *error);
/* The same, and whether the replica has applied all commands of its primary. guard_permits checks
 * this before a primary hands over, unless accepts_loss is set. */
bool guard_check_skipped(const struct model *model, int replica, struct error *error);

/* Whether the replica can take over from a running primary without its consent, although the other
 * nodes of the shard will then synchronize. guard_permits checks this without accepts_loss. */
bool guard_check_other_members(
    const struct model *model, int replica, int primary, struct error *error);

/* The nodes whose files may have the last copy of keys that a slot move has lost, or has sent to a
 * target that has failed: "each node in the shard of 7001". Empty: there are none. */
struct finding_text guard_name_protected_nodes(const struct model *model);
/* Whether the node may write its RDB file. It may not while that file may have keys that its shard
 * has lost, or has moved to a node that has failed. guard_permits includes this. */
bool guard_check_save(const struct model *model, int node, struct error *error);
/* The same, and whether a restart keeps the keys that the node has in the slots of others. The
 * caller has just counted these. */
bool guard_check_restart(const struct model *model, int node, struct error *error);
/* guard_check_save for a full sync from the node, in which Redis and Valkey may write its RDB file. */
bool guard_check_snapshot(const struct model *model, int node, struct error *error);
/* The same for a backup, which is also refused if the node has started empty without loading that
 * file. */
bool guard_check_backup(const struct model *model, int node, struct error *error);

/* Whether `other` is the replica's primary, or a sibling that is connected to it. */
bool guard_has_same_keys(const struct model *model, int replica, int other);
/* The best files that such a node has. They count as safe if the replica itself has nothing on disk
 * to lose, or is no replica. */
struct guard_files {
    enum guard_files_state {
        GUARD_FILES_NONE, /* no such node is known to save its keys */
        GUARD_FILES_FAILED,
        GUARD_FILES_REWRITING,
        GUARD_FILES_SAFE,
    } state;
    int node; /* may be MODEL_NOBODY, unless saving has failed or is in progress */
};
struct guard_files guard_find_files(const struct model *model, int replica);
/* For a reset, in addition to GUARD_DISCARD: fails if the replica is running, and the other nodes
 * are configured to save, but haven't succeeded yet. */
bool guard_check_files(const struct model *model, int replica, struct error *error);
/* Whether a replica would take over if the primary came back without its data. */
bool guard_has_standby(const struct model *model, int primary);
/* Whether the node would restart from its last snapshot. */
bool guard_relies_on_snapshots(const struct model *model, int index);
/* How many snapshots the node has begun, from its rdb_saves (-1: not known) and
 * rdb_bgsave_in_progress. */
int64_t guard_count_begun_saves(const struct model_node *node, int64_t saves, bool is_saving);
/* Whether a node that relies on snapshots has taken no snapshot since the keys of the move arrived. */
bool guard_is_move_unsaved(const struct model *model, int index, const struct model_move *move);
/* Whether the node has no append-only file, and slotctl can't read its save rules. Such a node is
 * not asked to save: without save rules, it would load the same old snapshot at every restart. */
bool guard_has_unknown_save_rules(const struct model *model, int index);
/* guard_check_save for a snapshot that is only a precaution. It fails while any loss is reported. */
bool guard_check_extra_save(const struct model *model, int index, struct error *error);
/* guard_check_save for the snapshot of a repair. Unless saving has failed, it also fails while the
 * keys of a move are uncounted. */
bool guard_check_repair_save(const struct model *model, int index, struct error *error);
/* Whether the replica should save before a planned failover: its snapshot may be older than the
 * files of its primary, which would copy that snapshot after a crash and restart of the replica. */
bool guard_saves_successor(const struct model *model, int replica);

/* Two primaries that claim the same slot in separate clusters, and a node that knows both. While
 * the model has such a pair, the guard permits nothing. MODEL_NOBODY: there is no such node. */
struct guard_strangers {
    int one, other, link;
    bool is_one_way; /* `link` is one of the two: its cluster knows the other, but not vice versa */
};
struct guard_strangers guard_find_strangers(const struct model *model);
/* False if there is such a pair. */
bool guard_check_one_cluster(const struct model *model, struct error *error);
/* For GUARD_JOIN, GUARD_MEET and GUARD_RAISE_EPOCH: which node would delete keys. Empty if
 * guard_permits the request. */
struct finding_text guard_describe_claims(
    const struct model *model, const struct guard_request *request);

/* Fails if the node is giving slots away, and would announce a new config epoch with them. claimed:
 * the slots for which it needs that epoch, or NULL. */
bool guard_check_new_epoch(
    const struct model *model, int index, const struct slot_set *claimed, struct error *error);

/* --- parts of guard_permits, for guard*.c only; nodes are indexes in the model --- */

/* The primary of a replica; MODEL_NOBODY if the node is none, or the model lacks its primary. */
int guard_primary_of(const struct model *model, int node);
bool guard_check_claims(
    const struct model *model, const struct guard_request *request, struct error *error);
/* The receiver of slots gets a new config epoch. A forgotten node still hears of that, and then
 * gives up the slots that it disputes with the receiver's shard, or that are among these. */
bool guard_check_outsiders(
    const struct model *model, int receiver, const struct slot_set *slots, struct error *error);
bool guard_check_forgotten(
    const struct model *model, int receiver, const struct slot_set *slots, struct error *error);
bool guard_check_retire(const struct model *model, int node, struct error *error);
bool guard_check_emptied(
    const struct model *model, int index, const struct slot_set *leaving, struct error *error);
bool guard_check_strays(const struct model *model, int heir, int primary, struct error *error);
bool guard_check_inherits_moves(
    const struct model *model, int replica, int primary, struct error *error);
bool guard_check_hand_over(
    const struct model *model, int replica, int primary, struct error *error);
bool guard_check_take_over(
    const struct model *model, const struct guard_request *request, struct error *error);

#endif
