/* The list of all replicas that this node serves, and what they need from time to time. Functions
 * may be called by any thread unless a comment says otherwise. */
#ifndef SERVER_REPLICATION_REPLICAS_H
#define SERVER_REPLICATION_REPLICAS_H

#include "common/error.h"
#include "server/journal/gate.h"
#include "server/journal/journal.h"
#include "server/replication/replica.h"

/* Before the workers run. */
void replicas_open(struct journal *journal);
/* The data is loaded, and no client has written yet: replicas may attach from now on. If there is a
 * backlog, it begins where the loaded file was made, and replicas may continue from there. */
void replicas_start(void);

struct journal *replicas_journal(void);
/* Gates (journal/gate.h) of the offsets that the online replicas have acknowledged, and of those
 * that they have on disk. Replicas without an append-only file, and those before Redis 7.2, do not
 * advance in the second one. */
struct gate *replicas_gate(void);
struct gate *replicas_fsync_gate(void);

/* ---- The list ---- */

/* Guards the list and the fields of struct replica that say so. Held for a moment only; the locks
 * of the journal, the gates, a snapshot's queue and a mailbox may be taken under it. */
void replicas_lock(void);
void replicas_unlock(void);

/* For replica.c. They take the lock. */
void replicas_add(struct replica *replica);
void replicas_remove(struct replica *replica);

/* After a change of state; the caller holds the lock. */
void replicas_update_slot_stats(void);

/* A copy of what others may know about a replica. */
struct replica_status {
    char ip[REPLICA_IP_MAX];
    int port;
    enum replica_state state;
    bool is_snapshot_channel;
    int64_t offset; /* acknowledged; 0: nothing yet */
    int64_t lag_ms; /* since its last sign of life */
};

/* Copies the replicas that have sent PSYNC or SYNC, at most `max`, in the order in which they came.
 * Returns how many there are. */
size_t replicas_list(struct replica_status *out, size_t max);
/* The first online replica that has acknowledged this offset. ip: only the replica with this
 * address and port, or empty for any. acknowledged < 0: in any state. False if there is none. */
bool replicas_find(const char *ip, int port, int64_t acknowledged, struct replica_status *out);

/* Replicas that have sent PSYNC or SYNC; that are online; that are online and gave a sign of life
 * within max_lag_ms. */
struct replicas_count {
    size_t attached, online, good;
};
struct replicas_count replicas_count(int64_t max_lag_ms);
/* How many online replicas have acknowledged the offset, not counting tools such as redis-cli,
 * which announce no listening port. */
size_t replicas_count_servers(int64_t acknowledged);

/* ---- Attaching and leaving ---- */

/* The replica has sent PSYNC or SYNC: it counts as attached, and the journal begins to keep a
 * backlog. In the replica's worker. False with the text of the reply in *error: not now. */
bool replicas_attach(struct replica *replica, struct error *error);
/* The replica needs a snapshot: sets when it is requested. That is monotonic_ms, or sooner if
 * another replica is already waiting, so that both share one snapshot; or now if
 * repl-diskless-sync-max-replicas wait. In the replica's worker. */
void replicas_schedule_snapshot(struct replica *replica, int64_t monotonic_ms);
/* Whether a snapshot is being made for a replica. */
bool replicas_snapshot_in_progress(void);
/* The replicas that have their snapshot get no more of the journal. The caller has to close their
 * connections. */
void replicas_stop_sending(void);
/* Closes all connections. The replicas will come back and learn what has changed. */
void replicas_close_all(const char *reason);
/* This node has become a primary. Its replicas have to come back to learn the new replication ID;
 * the backlog is kept for the whole repl-backlog-ttl so that they can continue. */
void replicas_restart_history(void);

/* ---- Acknowledged offsets ---- */

/* Writes REPLCONF GETACK to the journal, unless it is the last thing there. even_if_paused: also
 * while writes are paused; a failover needs the offset to stay fixed then. */
void replicas_request_acks(bool even_if_paused);
/* The offset that a replica must have acknowledged to have all writes. */
int64_t replicas_needed_offset(void);
/* Which of this node's data its files will lack after a shutdown. */
enum replicas_unsaved {
    REPLICAS_ALL_SAVED,
    REPLICAS_INHERITED_UNSAVED, /* only what it had received before its promotion */
    REPLICAS_OWN_UNSAVED,
};
/* During a shutdown, this decides whether a replica that may have other writes gets a snapshot. Any
 * thread. */
void replicas_note_shutdown(enum replicas_unsaved unsaved);
/* Replicas that have not acknowledged it yet, including those in a full resynchronization. If there
 * are any, asks them to do so. */
size_t replicas_count_lagging(void);
/* At a shutdown: logs how many replicas have all writes, and which have not. */
void replicas_log_lagging(void);
/* Sets or clears CONDITION_FEW_REPLICAS (min-replicas-to-write). */
void replicas_check_minimum(void);

/* ---- Counters of INFO stats ---- */

enum replicas_event {
    REPLICAS_FULL_SYNC,
    REPLICAS_PARTIAL_SYNC,
    REPLICAS_PARTIAL_REFUSED,
    REPLICAS_EVENTS
};
void replicas_count_event(enum replicas_event event);
void replicas_count_bytes(size_t sent);
uint64_t replicas_events(enum replicas_event event);
uint64_t replicas_bytes_sent(void);
void replicas_reset_stats(void); /* CONFIG RESETSTAT: both */

#endif
