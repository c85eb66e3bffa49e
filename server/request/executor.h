/* What a thread needs to run commands. Each worker has an executor; so do the thread that applies
 * the primary's stream, and the one that loads files. Only that thread uses it, unless a member
 * says otherwise. */
#ifndef SERVER_REQUEST_EXECUTOR_H
#define SERVER_REQUEST_EXECUTOR_H

#include "common/buffer.h"
#include "server/store/store.h"
#include "server/store/turn.h"
#include <stdatomic.h>

struct block_postponed;
struct block_waiters;
struct journal;
struct script_context;
struct suspension;
struct tracking_changes;
struct queued_push;
struct session;

/* Counters of one command in one executor. Written by its thread alone; INFO adds them up. */
struct command_counter {
    _Atomic uint64_t calls, ticks, rejected, failed;
};

struct executor_counters {
    _Atomic uint64_t commands, keyspace_hits, keyspace_misses, expired, expired_fields, evicted,
        connections_accepted, bytes_in, bytes_out, redirected, errors,
        changes;                    /* commands that changed something, for save points */
    _Atomic uint64_t reads, writes; /* of clients' sockets */
    _Atomic uint64_t reply_shrinks; /* reply buffers of idle clients that were freed */
    /* Of the expiry cycle: how many keys with an expiry it has checked, how many of these had
     * expired, how many microseconds it took, and how often it stopped because its time was used
     * up. */
    _Atomic uint64_t expire_checked, expire_expired, expire_us, expire_cut_short;
    _Atomic uint64_t expired_actively;   /* keys that the expiry cycle has removed */
    _Atomic uint64_t expired_by_command; /* keys given an expiry in the past; not in `expired` */
    /* Clients that were closed for client-query-buffer-limit and client-output-buffer-limit. */
    _Atomic uint64_t closed_for_input, closed_for_output;
    /* Of a worker's event loop: its turns, the clock ticks in which it did not wait, and those of
     * them in which it ran requests. */
    _Atomic uint64_t turns, busy_ticks, request_ticks;
};

/* The memory of a request's arguments. */
struct request_memory {
    struct bytes *argv; /* owned; views of `input` */
    char *input;        /* owned */
};

/* What the connection of a session uses, in bytes. */
struct session_figures {
    size_t input, input_free, output_buffer, output_blobs, output_memory, memory;
    size_t arguments;      /* bytes of an incomplete request that are parsed; not in `input` */
    size_t received, sent; /* since it was opened; without the stream to a replica */
    bool is_writing;       /* its socket was full */
    int fd;
};

/* A key that a command has changed and that blocked clients wait for: see dispatch/block.h. */
struct block_mark {
    struct slot *slot;
    uint64_t hash;
    uint64_t after; /* the clients up to this place in the key's queue have been tried */
    char *key;      /* owned */
    size_t key_len;
};

/* The destinations that effects can be hidden from: see redis.set_repl. */
enum { HIDE_FROM_AOF = 1, HIDE_FROM_REPLICAS = 2, HIDE_FROM_ALL = 3 };

/* A command among the effects that only the AOF or only the replicas get. */
struct effect_part {
    size_t start, end; /* in `effects` */
    unsigned hide_from;
};

/* What belongs to the command, transaction or script that runs. It is set aside during a
 * suspension: see suspension.h. */
struct command_run {
    struct session *client; /* whose command runs, or NULL */
    size_t client_unsent;   /* bytes of its replies when the command began */

    /* Effects: see call.h. */
    struct buffer effects; /* as RESP */
    unsigned effect_count;
    unsigned effect_database; /* the one selected at the end of the effects */
    unsigned first_database;  /* of the first effect */
    bool must_finish; /* a script has changed data or sent a message, or is in a transaction:
                                 it can't be ended and run again later */
    int64_t scripts_since_us; /* monotonic time when its first script began; 0: none has */
    int64_t resumed_us;       /* monotonic time when a script last continued after giving way */
    bool in_transaction;      /* effects are gathered until EXEC or the script has ended */
    /* Only valid in EXEC: condition_all() at its start. What its scripts could do then they can do
     * until its end: a transaction is all or nothing. */
    uint32_t conditions;
    bool out_of_memory;   /* when the command began: see evict.h */
    unsigned hide_from;   /* who does not get the effects now, as a script has chosen */
    struct buffer hidden; /* the parts hidden from some destination: struct effect_part */

    /* The commands of the transaction or script so far: see stats/slot_stats.c. */
    struct metered {
        uint64_t script_ticks, exec_ticks;
        size_t effect_bytes;     /* in `effects` when the last command had run */
        const struct slot *slot; /* of the last one with keys */
        bool several_slots;
        bool is_cross_slot; /* the latest script has the flag allow-cross-slot-keys */
    } metered;

    /* Slot locks. */
    bool holds_all_slots; /* a transaction or script has locked every slot */
    struct slot **held; /* locked by the transaction or the request with several keys; ascending */
    size_t held_count;
    struct slot **extra; /* locked by a script beyond these; owned */
    size_t extra_count, extra_capacity;
    uint64_t *extra_bits; /* `extra`, a bit per slot of the store; NULL if they are few; owned */
    bool extra_is_all;    /* with `extra`, every slot is locked */
    bool holds_database;  /* `held` and `extra` include every slot of `held_database` */
    unsigned held_database;
    bool uses_undeclared; /* see slot_locks_begin_undeclared */

    /* Pushes: see push.h. */
    struct tracking_changes *changes;       /* changed keys, for client-side caching */
    struct queued_push *pushes, *last_push; /* deferred; to be sent when the command has ended */
    /* While the command of a blocked client is tried: its reply; otherwise NULL. The push with the
     * reply goes to this place in `pushes`; NULL: to the end. */
    const struct reply *blocked_reply;
    struct queued_push **reply_place;

    struct block_mark *marked; /* keys whose waiting clients are to be served: see block.h */
    size_t marked_count, marked_capacity;
};

struct executor {
    struct turn_runner *turn;
    struct store *store;
    struct journal *journal;
    int64_t now; /* Unix time in ms, of the turn */

    struct command_run run;
    struct suspension *suspension; /* of the request that runs; NULL: it can't be suspended */
    struct suspension *ready;      /* suspended requests that can continue, in order */
    struct suspension *last_ready; /* of these; only valid if there is one */
    struct suspension *favourite;  /* runs in every second turn: see suspension.c; or NULL */
    unsigned suspended;            /* requests */

    bool now_is_past; /* a command took long: `now` is read again before the next one */
    uint64_t slow_us; /* what slow requests have taken in this turn: see executor_note_slow */

    unsigned index;              /* of executor_at */
    atomic_size_t client_memory; /* bytes of its clients: see client_memory.h; read by any thread */

    /* Pushes: see push.h. */
    int push_queue;    /* -1: it has no clients */
    uint8_t pushed_to; /* a push_set: whose queues got pushes that they have not been told of */

    struct executor_counters counters;
    struct command_counter *commands; /* command_count() of them */

    /* What the owner of the thread provides. All but post are called in the executor's thread. */

    /* Makes the executor's thread call fn(arg) soon. Any thread may call this. NULL: not
     * possible. */
    void (*post)(struct executor *executor, void (*fn)(void *arg), void *arg);
    /* The same after this many ms, wherever there is `post`. It needs no other thread: those of the
     * thread pool may all be waiting for a script that waits for this call. */
    void (*post_after)(struct executor *executor, int ms, void (*fn)(void *arg), void *arg);
    /* The session of this executor with this ID, or NULL. */
    struct session *(*find_session)(struct executor *executor, uint64_t id);
    /* Runs the next requests of a session that was parked. */
    void (*resume)(struct session *session);
    /* Retries a session's request that got DISPATCH_RETRY, if it is still waiting. */
    void (*retry)(struct session *session);
    /* Sends what has been written for the session outside of its commands. */
    void (*flush)(struct session *session);
    /* Calls visit for the sessions of all executors, each in the session's thread. Then calls done,
     * once, in the thread of `caller`. */
    void (*scan_sessions)(struct executor *caller,
        void (*visit)(void *arg, struct session *session), void (*done)(void *arg), void *arg);
    void (*measure)(const struct session *session, struct session_figures *figures);
    /* Gives the memory with the running request's arguments (argv) to its command, which frees it:
     * until then they stay valid. False: they are too few to have memory of their own, or came
     * inline, and the command must copy them. NULL where no command can reply later. */
    bool (*take_request)(
        struct session *session, const struct bytes *argv, struct request_memory *memory);
    /* Returns a large argument of the running request as a blob, without copying it. The caller
     * gets a reference, and all arguments stay valid until the request ends. NULL: the caller must
     * copy it. Only for sessions with a connection. */
    struct blob *(*take_argument)(struct session *session, struct bytes argument);
    /* Closes the session's connection. */
    void (*close)(struct session *session);
    /* Retries the requests that got DISPATCH_RETRY. */
    void (*retry_waiting)(struct executor *executor);
    /* Makes the thread call block_alarm at this time (monotonic, in ms), replacing any time set
     * before. NULL: clients of this executor cannot wait. */
    void (*set_alarm)(struct executor *executor, int64_t at_ms);
    /* The client has gone, and its suspended request has ended now: frees the session at the end of
     * the turn. */
    void (*release)(struct session *session);

    struct block_postponed *postponed; /* keys whose waiters are served later: see block_serve.c */
    struct block_waiters *waiters;     /* sessions of this executor that wait for keys, or NULL */
    struct watcher *old_watchers;      /* that can't be freed yet: see watch.c */
    unsigned script_count;             /* scripts that are under way */
    struct slot_lock scripts_full;     /* held for long while no more may begin */
    struct script_context *free_scripts; /* Lua states that no script uses: see script/script.h */
    unsigned free_script_count;
    void *worker; /* of net/ */
};

enum { SLOW_REQUEST_US = 20, SLOW_TURN_US = 1000 };

/* Counts a request that took longer than SLOW_REQUEST_US. Once such requests add up to
 * SLOW_TURN_US, scripts begin in a later turn. That costs more than running a short script, so one
 * request counts for half of it at most: the thread may only have been preempted. */
static inline void executor_note_slow(struct executor *executor, uint64_t us)
{
    executor->slow_us += us < SLOW_TURN_US / 2 ? us : SLOW_TURN_US / 2;
}

/* Reads `now` again, within a turn, after a command that took long. It never goes back. */
void executor_read_clock(struct executor *executor);
/* Locks a slot in the middle of a command. If a script holds it for long, the command is suspended
 * until the slot is free. */
void executor_lock_slot(struct executor *executor, struct slot *slot);

/* Executors are never freed; the process ends if it needs more than EXECUTORS_MAX. */
enum { EXECUTORS_MAX = 64 };
struct executor *executor_create(struct store *store, struct journal *journal);
unsigned executor_count(void);
struct executor *executor_at(unsigned index);

/* Makes all executors retry their waiting requests (DISPATCH_RETRY). Called by any thread when a
 * global reason to wait has ended: not for a slot, which has a queue (slot_queue.h). */
void executor_retry_all(void);

static inline void counter_add(_Atomic uint64_t *counter, uint64_t value)
{
    atomic_store_explicit(
        counter, atomic_load_explicit(counter, memory_order_relaxed) + value, memory_order_relaxed);
}

#endif
