/* What to do about a lost primary, so that no key that any node still has is lost. The advice of
 * `check` and the dashboard is based on this, and so does guard.h for all operations.
 * recovery_text.h puts it into words. */
#ifndef CONSOLE_MODEL_RECOVERY_H
#define CONSOLE_MODEL_RECOVERY_H

#include "console/model/model.h"

/* Replicas report whole seconds, and notice a lost primary at different times. */
enum { RECOVERY_SLACK_MS = 3000 };

/* How much of the primary's data a replica that answers has. */
enum recovery_copy {
    RECOVERY_NO_COPY,   /* it never completed a synchronization */
    RECOVERY_OLD_COPY,  /* it is behind another node, was disconnected early, or skipped writes */
    RECOVERY_FULL_COPY, /* it is not known to lack anything, but may lack the last writes */
};

/* What the primary has when it is started again. */
enum recovery_disk {
    RECOVERY_DISK_EMPTY,
    RECOVERY_DISK_OLD,     /* its last RDB file, if it has one */
    RECOVERY_DISK_UNKNOWN, /* its directives were never read, or see MODEL_AOF_UNCERTAIN */
    RECOVERY_DISK_FULL,    /* its append-only file, whose end a power failure may have cut off */
};

/* Where a node has its copy of a shard's keys. */
enum recovery_place {
    RECOVERY_IN_MEMORY, /* it answers */
    RECOVERY_ON_DISK,   /* it doesn't answer; but see recovery_may_be_running() */
    RECOVERY_SET_ASIDE, /* in the file that slotd has saved before a full synchronization */
    RECOVERY_PLACES
};

/* A node that may have keys of a shard. */
struct recovery_holder {
    int node;
    enum recovery_place place;
    bool has_moved; /* it is a replica in another shard now */
};

enum { RECOVERY_OTHERS_MAX = MODEL_REPLICAS_MAX };

/* The count has failed. It is more than any number that the user may have accepted. */
#define RECOVERY_STRAYS_UNKNOWN INT64_MAX

struct recovery {
    int replica; /* the one to take over; MODEL_NOBODY: none answers */
    /* Of recovery_list_lost(), the node that may have the most data; or MODEL_NOBODY. */
    int lost_replica;
    /* It may have keys that `replica` lacks: `replica` has no full copy, or has another history. */
    bool lost_has_more;
    /* The largest sibling that has diverged from `replica` (recovery_has_diverged); or NULL. */
    const struct model_node *diverged;
    /* All nodes besides the primary that may have keys that would be lost: replicas that answer,
     * those that have left the shard, and recovery_list_lost(). */
    struct recovery_holder others[RECOVERY_OTHERS_MAX];
    unsigned other_count;
    enum recovery_copy copy;
    bool is_disconnected_early; /* `replica` has an old copy from before the primary was lost */
    /* The primary may since have saved all that such a replica, a restarted one or a lagging one
     * has: it isn't known to have restarted. */
    bool file_may_be_newer;
    bool is_incomplete;  /* `replica` has skipped, evicted or lost some of what it has received */
    bool is_lagging;     /* only offsets can show whether the primary's file has more */
    bool has_saved_more; /* the primary was last seen with more writes, and had saved them all */
    enum recovery_disk disk;
    int64_t strays; /* recovery_count_strays() of `replica`, or RECOVERY_STRAYS_UNKNOWN */
    /* As a primary, `replica` would evict more than a few keys, or expire keys early. */
    bool drops_keys;
    bool has_ended;      /* the primary's host confirms it; otherwise it may still accept writes */
    bool has_votes;      /* a replica can be elected, see takeover_can_be_elected() */
    bool can_be_elected; /* `replica` has data, and can take over with FORCE instead of TAKEOVER */
    /* The replica should take over before the primary is restarted, which has or may have less
     * data. */
    bool takes_over;
    /* `replica` is the last copy, but the primary has keys, which may be newer. */
    bool undoes_writes;
    /* No node can have keys that would be lost if the replica took over now. */
    bool is_harmless;
    /* The replica lacks more than the last writes, which another node may have. So even a takeover
     * that the user has asked for requires --accept-loss. */
    bool needs_consent;
};

/* replica: the one to take over, or MODEL_NOBODY for the best one. */
struct recovery recovery_find(const struct model *model, int primary, int replica);
/* One of the recovery's other nodes that answers, but not to INFO; or MODEL_NOBODY. */
int recovery_find_unread_replica(const struct model *model, const struct recovery *recovery);
/* Another Redis or Valkey primary whose atomic migration has recently failed; MODEL_NOBODY: there is
 * none. If this primary was its target, it can still claim the slots when it is restarted. */
int recovery_find_failed_exporter(const struct model *model, int primary);
/* How many keys the replica would delete in a takeover, because they are in slots that it knows
 * neither as its primary's nor as open; as last counted (key_count.h). */
int64_t recovery_count_strays(const struct model *model, int replica);
/* The slots of these keys. */
struct slot_set recovery_find_stray_slots(const struct model *model, int replica);
/* What a node that doesn't answer had when this console, or an earlier one, last saw it. */
struct model_last_seen recovery_last_known(const struct model_node *node);
/* Whether a node that doesn't answer runs this program, such as "redis". One that was never
 * seen may run what any other node does. */
bool recovery_may_run(
    const struct model *model, const struct model_node *node, const char *program);
/* How many of the keys that were seen are unlikely to have expired `ms` later, judging by their
 * average TTL. */
int64_t recovery_count_unexpired(const struct model_last_seen *seen, int64_t ms);
/* Whether these are fewer than half of the unexpired keys that the lost node had when it was last
 * seen. */
bool recovery_lacks_most(const struct model *model, const struct model_node *lost, int64_t keys);
/* Whether a replica had over 5% fewer keys than its primary, beyond what the distance between their
 * offsets explains. False if they weren't seen with the same replication ID. */
bool recovery_was_incomplete(
    const struct model_last_seen *primary, const struct model_last_seen *replica);
/* How many keys the node lacked when it could last be compared with its primary. It may have been
 * promoted or restarted since. 0 if it has other data now, or seems to have had a full sync. */
int64_t recovery_count_seen_missing(const struct model_node *node);
/* Where a primary has left its previous replication history. */
struct recovery_branch {
    const char *replid; /* master_replid2; points into the node */
    int64_t offset;     /* second_repl_offset; 0 or less: not known */
};
struct recovery_branch recovery_find_branch(const struct model_node *node);
/* How many bytes of the replication stream the node lacks, because it has loaded an RDB file that
 * is older than `seen`, or was behind that when it took over. Returns 0 if that is unknown, or if
 * these bytes may contain no writes. */
int64_t recovery_count_rolled_back(
    const struct model_last_seen *seen, const struct model_node *node);
/* The same for the append-only file that slotd has loaded, and a position in the stream. */
int64_t recovery_count_beyond_aof(
    const struct model_node *node, const char *replid, int64_t offset);
/* Whether PINGs, and the requests of a few WAITs after the last write, can have this length. */
bool recovery_may_be_control(int64_t bytes);
/* Whether a connected replica lags by more than the time between the two polls explains. */
bool recovery_is_far_behind(const struct model_node *primary, const struct model_node *replica);
/* The replication ID that the node's offset belongs to. A node gets a new ID when it loads its
 * append-only file, and only slotd still reports the old one. */
const char *recovery_history_of(const struct model_figures *figures);
/* Whether the primary is lost, and replica `a` has keys from a replication history that its sibling
 * `b` isn't known to continue. Then `b` may have copied a primary that had restarted without
 * them. */
bool recovery_has_diverged(const struct model *model, int primary, int a, int b);
/* Whether replica `a` has more of the primary's data than replica `b`. Two full copies are
 * equal, unless one has skipped writes. Newer writes don't make up for missing JSON documents. */
bool recovery_has_more(const struct model *model, int primary, int a, int b);
/* Whether any replica of the primary answers, has data, and may start an election by itself. */
bool recovery_has_candidate(const struct model *model, int primary);
/* Whether the other primaries will elect a replica soon, without intervention. */
bool recovery_is_automatic(const struct model *model, int primary, const struct recovery *recovery);
/* Whether the replica isn't connected to its primary, which answers but lacks most of the replica's
 * keys, or was restarted with older data or none: a synchronization would delete them, as would a
 * reset. */
bool recovery_is_last_copy(const struct model *model, int replica);
/* Whether the primary has loaded an append-only file that reaches the replica's offset. Only slotd
 * reports that. It suggests that missing keys were deleted, but the file may have been replaced. */
bool recovery_has_replayed_all(const struct model_node *primary, const struct model_node *replica);
/* Whether the replica isn't connected to its primary, which answers, and the replication IDs and
 * offsets don't show that the primary has all its writes. During a full sync, the primary must
 * also have restarted, or have a lower offset or a tenth fewer keys. Unlike a last copy, the
 * replica may be the outdated one of the two, so this is a reason to save its keys, but not to
 * promote it. */
bool recovery_may_have_more(const struct model *model, int replica);
/* Whether the replica follows a primary that another node has replaced. */
bool recovery_has_missed_failover(const struct model *model, const struct model_node *node);
/* Whether the replica has missed a failover, and its own view lists no slots for its primary. */
bool recovery_would_get_no_slots(const struct model *model, const struct model_node *node);
/* Whether a node without slots answers, is cut off from the others or still follows a primary that
 * has been replaced, and may have writes that no running primary has. It deletes them when it
 * rejoins its shard. */
bool recovery_is_isolated_with_writes(const struct model *model, int index);
/* Whether the replica is about to synchronize with a primary that answers, and has writes that
 * no such primary has. It may have come from a shard that has lost them since. */
bool recovery_has_orphaned_keys(const struct model *model, int replica);
/* Whether the replica is running, but slotctl can't read its INFO, and its primary doesn't list it
 * as connected. It may then have any keys. */
bool recovery_has_unknown_data(const struct model *model, int replica);
/* If a running replica can't be compared with its running primary: the one of the two whose INFO
 * slotctl can't read. Otherwise MODEL_NOBODY. Even a connected replica may have keys that its
 * primary lacks, or lack some. */
int recovery_find_unreadable(const struct model *model, int replica);
/* Whether the replica may have writes that its primary never received, or is the last copy, or it or its
 * primary is running but can't say what it has. */
bool recovery_may_be_ahead(const struct model *model, int replica);
/* Whether a change that reconnects the replica could delete keys: it may be ahead, or have a
 * surplus (model_has_surplus). */
bool recovery_risks_sync(const struct model *model, int replica);
/* Whether the primary has reached maxclients, which may be all that keeps such a replica out. */
bool recovery_is_shielded_by_maxclients(const struct model *model, int primary);
/* Whether the node is known to have loaded no keys since its start, from a file or a primary. */
bool recovery_started_empty(const struct model_node *node);
/* Whether the primary has been restarted without any data since the replica lost its connection.
 * All keys that it has are then newer than those of the replica. */
bool recovery_came_back_empty(const struct model_node *primary, const struct model_node *replica);
/* The same, and clients have written new keys to the primary since. */
bool recovery_is_refilled(const struct model_node *primary, const struct model_node *replica);
/* For a last copy: false if its primary may also have been started just before they last
 * synchronized, and has been running since. */
bool recovery_is_restart_certain(
    const struct model_node *primary, const struct model_node *replica);
/* A replica of this primary that is the last copy; MODEL_NOBODY: it has none. */
int recovery_find_last_copy(const struct model *model, int primary);
/* How likely it is that a node that is still loading has keys that the shard's running primary
 * lacks. The node may be a replica or a former primary. */
enum recovery_doubt { RECOVERY_NO_DOUBT, RECOVERY_POSSIBLE, RECOVERY_LIKELY };
enum recovery_doubt recovery_judge_loading(const struct model *model, int replica);
bool recovery_may_load_last_copy(const struct model *model, int replica); /* possible or likely */
/* Whether a loading node uses an append-only file, which may have more keys halfway than at its
 * end. */
bool recovery_may_replay_commands(const struct model_node *node);
/* For a slotd primary that has just restarted without keys, and serves no clients yet: a replica
 * that doesn't answer, but may be a running slotd with the keys. MODEL_NOBODY: there is none. */
int recovery_find_stalled_replica(const struct model *model, int primary);
/* Whether the primary serves no clients, and has such a replica, or one that is loading its data and
 * will then take over if it has more. */
bool recovery_waits_for_replica(const struct model *model, int primary);
/* Whether the replica would notice that its primary has come back empty, and keep its keys. Redis
 * and Valkey delete theirs, and slotd needs INFO from the primary. */
bool recovery_notices_empty_primary(const struct model_node *replica);
/* Whether this node saves neither an RDB file nor an append-only file. False if that isn't
 * known. */
bool recovery_saves_nothing(const struct model_node *node);
/* Whether it saves only RDB files, has started empty, and has not saved one since. */
bool recovery_awaits_first_save(const struct model_node *node);
/* Whether it may have an RDB file that it has neither loaded nor replaced: a node with an
 * append-only file loads only that. */
bool recovery_may_have_unloaded_rdb(const struct model_node *node);
/* The same for a Redis or Valkey node that hasn't synchronized since its start. If its append-only
 * file was cut short, only the RDB file has the lost keys. slotd sets that file aside. */
bool recovery_may_have_newer_rdb(const struct model_node *node);
enum recovery_disk recovery_disk_of(const struct model_node *node);
/* Whether the process of a node that doesn't answer may still exist. Once the listen queue of a
 * process that hangs is full, it can't be distinguished from a host that is down. */
bool recovery_may_be_running(const struct model_node *node);
/* Whether a replica that doesn't answer may have data on its disk, or in its memory if it hangs.
 * Redis and Valkey keep the RDB file of the last full synchronization. */
bool recovery_may_have_data(const struct model *model, const struct model_node *replica);
/* Lists the other nodes of the primary's shard that don't answer and may have data. That includes a
 * former primary, which returns as a replica. Returns their number. */
unsigned recovery_list_lost(const struct model *model, int primary, int lost[MODEL_REPLICAS_MAX]);
/* Whether the replica still follows the replication history that the node was last seen with. */
bool recovery_has_followed(const struct model_node *node, const struct model_node *replica);

/* Whether a replica of slotd refuses to sync because its primary's data is older than its own. */
bool recovery_reports_lost_writes(const struct model_figures *replica);

#endif
