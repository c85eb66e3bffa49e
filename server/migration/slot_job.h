/* The jobs of atomic slot migration: their list, and what exports and imports have in common. Each
 * running job has a thread. README.md explains the design. */
#ifndef SERVER_MIGRATION_SLOT_JOB_H
#define SERVER_MIGRATION_SLOT_JOB_H

#include "common/node_id.h"
#include "server/cluster/cluster.h"
#include "server/dispatch/import_access.h"
#include "server/store/slot_queue.h"
#include <semaphore.h>

enum { SLOT_JOBS_MAX = 128 }; /* that run at the same time */

/* Their names are Valkey's: see slot_job_state_name. */
enum slot_job_state {
    JOB_CONNECTING,
    JOB_AUTHENTICATING,
    JOB_ESTABLISHING,
    JOB_SNAPSHOTTING,
    JOB_REPLICATING,
    JOB_WAITING_TO_PAUSE,
    JOB_FAILOVER_PAUSED,
    JOB_WAITING_FOR_ACK,
    JOB_RECEIVING_SNAPSHOT,
    JOB_WAITING_FOR_PAUSED,
    JOB_FAILOVER_REQUESTED,
    JOB_FAILOVER_GRANTED,
    JOB_CLEANING_UP,
    JOB_ON_PRIMARY,
    JOB_SUCCESS, /* this one and the following are final */
    JOB_FAILED,
    JOB_CANCELLED,
};

/* What identifies a job. */
struct slot_job_spec {
    bool is_export;
    bool is_requested;             /* it began at the target: see import_request.c */
    struct node_id name;           /* the same at both ends */
    struct node_id source, target; /* empty: not known */
    struct slot_set slots;
};

struct slot_job {
    struct slot_job_spec spec; /* constant while it has a thread; otherwise under slot_job_lock */
    int64_t created_ms;        /* Unix time; constant */
    atomic_int references;
    _Atomic int64_t acked_ms;  /* Unix time of the other end's last ACK */
    atomic_size_t queued;      /* an export: bytes of queued writes at the last poll */
    atomic_bool stopped;       /* see slot_job_stop; written under slot_job_lock */
    _Atomic int64_t frozen_ms; /* an export that has ended: for how long writes had to wait */
    sem_t wake;                /* see slot_job_sleep */

    /* Guarded by slot_job_lock. */
    struct slot_job *next; /* the next older one */
    enum slot_job_state state;
    int64_t updated_ms;
    struct error reason; /* why it was stopped, or has failed */
    bool cancelled;      /* it was stopped by an operator */
    bool has_thread;
    bool resumed;     /* this node did not run it from the start */
    bool open;        /* it is recorded in the data set; written with its slots locked, too */
    bool complete;    /* an open import: all its keys have arrived */
    bool unconfirmed; /* an import has succeeded on the primary, whose claim has not been heard */
    bool undecided;   /* an import: its thread is finding out whether its keys are needed */
    /* It may have stayed open under another primary, so later moves may have added keys. */
    bool abandoned;
    struct node_id primary; /* the primary of this shard when the job was first seen open */
    int fd;                 /* the socket of its thread, which slot_job_stop shuts down; -1: none */
    struct buffer outbox;   /* an import's messages that the session's worker has yet to send */

    /* Of its thread. */
    struct slot_waiter waiter;
    int64_t busy_since_ms; /* when a script began to hold one of its slots; 0: none does */

    /* Of an import. Set under slot_job_lock when the source's session joins the job, and constant
     * afterwards, unless their comments say otherwise. */
    struct import_access access;
    struct executor *executor; /* of the source's session; NULL: there is none */
    uint64_t session_id;
    atomic_uint received; /* the source's messages so far: see import.c */
};

/* Before any other thread runs. */
void slot_job_init(struct store *store, struct journal *journal);
struct store *slot_job_store(void);
struct journal *slot_job_journal(void);
/* At a shutdown, while the bus thread still runs. Open jobs stay open. */
void slot_job_end_threads(void);
bool slot_job_is_ending(void); /* that has been called */

/* ---- The list. Any thread. ---- */

/* Held only briefly. It may be taken within a turn, and with slots locked; no turn is begun and no
 * slot is locked under it. */
void slot_job_lock(void);
void slot_job_unlock(void);

/* For these, the lock is held. */

struct slot_job *slot_job_newest(void); /* NULL: there is none */
/* Adds a job to the list, which holds its reference. */
struct slot_job *slot_job_add(const struct slot_job_spec *spec, enum slot_job_state state);
/* Forgets the jobs that have ended, beyond cluster-slot-migration-log-max-len. */
void slot_job_forget_old(void);
/* A job that runs or is open, and has one of these slots; or NULL. */
struct slot_job *slot_job_find_overlap(const struct slot_set *slots);
struct slot_job *slot_job_find_name(const struct node_id *name); /* the newest; NULL: none */
/* Whether this many more jobs may run. False: the error has the text of the reply. */
bool slot_job_check_room(size_t count, struct error *error);
/* Runs the function in a new thread. False: no thread could be created, and the job has failed. */
bool slot_job_start(struct slot_job *job, void (*run)(struct slot_job *job));
/* Asks the job's thread to give up. Only the first reason counts. */
void slot_job_stop_locked(struct slot_job *job, const char *reason);
/* The same for an operator. False: the job does not run, or its slots have been granted. */
bool slot_job_cancel(struct slot_job *job, const char *reason);

/* For these, it is not. */

struct slot_job *slot_job_hold(struct slot_job *job); /* also with the lock */
void slot_job_release(struct slot_job *job);          /* likewise */
void slot_job_stop(struct slot_job *job, const char *reason);
void slot_job_stop_all(
    const struct slot_set *slots, const char *reason); /* that have one of them */
/* For CLUSTER SETSLOT. False, with the text of the reply: a job has the slot. */
bool slot_job_check_unused(unsigned slot, struct error *error);
/* For CLUSTER FLUSHSLOT. False, with the text of the reply: an undecided import has the slot. */
bool slot_job_check_decided(unsigned slot, struct error *error);
const char *slot_job_state_name(enum slot_job_state state);
/* Appends "0-9 20-29". */
void slot_job_append_ranges(struct buffer *out, const struct slot_set *slots);
/* Appends the command CLUSTER SYNCSLOTS with these words, which end with NULL. slots: not NULL if
 * SLOTSRANGE and their ranges follow. */
void slot_job_append_command(
    struct buffer *out, const char *const *words, const struct slot_set *slots);
/* The slots in all databases, in the order in which they are locked. The caller frees the array. */
struct slot **slot_job_list_slots(const struct slot_set *slots, size_t *count);

/* ---- For the job's thread, which holds no lock. ---- */

void slot_job_set_state(struct slot_job *job, enum slot_job_state state);
/* Sets the final state: success, or else the reason for which it was stopped. */
void slot_job_finish(struct slot_job *job, bool success);
/* Stops the job, with a printf-style reason. Returns false. */
bool slot_job_fail(struct slot_job *job, const char *format, ...)
    __attribute__((format(printf, 2, 3)));
/* Whether the thread may still change the data set: this node is a primary that is neither loading
 * data nor shutting down. */
bool slot_job_may_act(void);
/* Sleeps for this many ms, or until job->wake is posted. */
void slot_job_sleep(struct slot_job *job, int ms);
/* Calls the function in the bus thread, and waits until its effects have been carried out. */
void slot_job_ask_bus(void (*fn)(struct cluster *cluster, int64_t now, void *arg), void *arg);

/* Tries to lock slots that slot_job_list_slots has listed. False: a long script holds one; try
 * again soon. If that persists, no new script begins until the job has locked the slots or has
 * ended. */
bool slot_job_try_lock(struct slot_job *job, struct slot **slots, size_t count);
/* Tries to call `change` within a turn, with all slots of the job locked, at a moment in which the
 * journal may be written. Returns its result; false also if it could not be called now. */
typedef bool slot_job_change_fn(struct slot_job *job, struct slot **slots, size_t count);
bool slot_job_try_change(struct slot_job *job, slot_job_change_fn *change);
/* The same, but retries until it succeeds. False: the thread may not act any more. */
bool slot_job_change(struct slot_job *job, slot_job_change_fn *change);

/* Asks the replicas for acknowledgements, and returns the offset of the journal to wait for. */
int64_t slot_job_request_acks(void);
/* Whether all replicas that are not failing have the journal up to the offset, and the append-only
 * file, too, if there is one. synced: that must be on the disk, unless appendfsync is `no`; an
 * fsync is requested if necessary. */
bool slot_job_is_safe(int64_t offset, bool synced);
/* Deletes the keys of those of the slots that this node does not own, and journals that. An
 * abandoned job deletes nothing. False: the thread may not act any more. */
bool slot_job_delete_keys(struct slot_job *job, const struct slot_set *slots);
/* Saves, and tells the replicas, that this node's keys in those slots of the job that it does not
 * own may be outdated. The job's record is closed. */
void slot_job_note_leftovers(struct slot_job *job);
/* The same, and marks as importing the slots that have keys here but another owner, so that
 * `slotctl check` finds them, if the job has left such keys. */
void slot_job_report_leftovers(struct slot_job *job);

#endif
