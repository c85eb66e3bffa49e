/* A client as commands see it: its name, user and protocol, and the state of its transaction,
 * subscriptions and so on. Socket and input buffer belong to net/. A session can do without them,
 * so the loading of an AOF and the stream from the primary run as sessions, too.
 *
 * Only the session's worker uses it, unless a member says otherwise. */
#ifndef SERVER_REQUEST_SESSION_H
#define SERVER_REQUEST_SESSION_H

#include "server/request/reply.h"

struct acl_account;
struct block_waiter;
struct executor;
struct import_access;
struct slot;
struct slot_lock;
struct exec_reply;
struct transaction;
struct watcher;
struct subscriptions;
struct tracking;

enum session_flag {
    SESSION_ASKING = 1 << 0,   /* the next command may use an importing slot */
    SESSION_READONLY = 1 << 1, /* after READONLY */
    SESSION_PRIMARY = 1 << 2,  /* the stream from the primary: nothing is refused */
    SESSION_LOADER = 1 << 3,   /* a file being loaded: no journal, no redirects */
    SESSION_REPLICA = 1 << 4,  /* after PSYNC: gets the journal */
    SESSION_AUTHENTICATED = 1 << 5,
    SESSION_CLOSE_AFTER_REPLY = 1 << 6,
    SESSION_CLOSE_NOW = 1 << 7,
    SESSION_NO_EVICT = 1 << 8,
    SESSION_NO_TOUCH = 1 << 9,
    SESSION_REPLY_OFF = 1 << 10,
    SESSION_REPLY_SKIP_NEXT = 1 << 11,
    SESSION_REPLY_SKIP = 1 << 12,
    SESSION_UNIX_SOCKET = 1 << 13,
    SESSION_PARKED = 1 << 14,     /* takes no commands until an asynchronous reply arrives */
    SESSION_SUBSCRIBED = 1 << 15, /* to at least one channel or pattern */
    SESSION_MONITOR = 1 << 16,    /* gets the commands of all clients */
    SESSION_TRACKING = 1 << 17,   /* CLIENT TRACKING is on */
    /* Its command has written a part of the reply, and something else runs in between: the command
     * is suspended (suspension.h), or pushes are delivered. Nothing of the reply may be sent, and
     * no push may get into it. */
    SESSION_REPLYING = 1 << 18,
    SESSION_GONE = 1 << 19, /* its client has disconnected, but a suspended request still uses it */
    SESSION_REDIRECTS = 1 << 20, /* CLIENT CAPA redirect: it follows -REDIRECT, see redirect.h */
    SESSION_SERVED = 1 << 21,    /* its unsent replies include a write of a blocking command */
    SESSION_BLOCKS = 1 << 22,    /* it is parked by a blocking command, such as BLPOP or WAIT */
    SESSION_IMPORT = 1 << 24,    /* the source of a slot migration: see import_access.h */
};

struct session {
    uint64_t id;               /* counts up from 1 over the life of the process */
    struct executor *executor; /* of its worker */
    struct reply reply;
    /* Pushes that came while the reply was incomplete (SESSION_REPLYING). They follow it: see
     * push.h. Owned; NULL: none. */
    struct reply *pushed;
    unsigned flags; /* enum session_flag */
    unsigned database;
    bool tls;                        /* its client uses TLS, and is told the TLS ports of nodes */
    struct transaction *transaction; /* after MULTI */
    struct exec_reply *exec_reply;   /* replies of other threads are gathered: see exec_reply.h */
    struct watcher *watcher;         /* of the keys that it watches: see watch.h; NULL: none */
    char *name, *library_name, *library_version; /* owned; NULL: not set */
    char peer[64], local[64]; /* address:port, written once before anyone else sees the session */
    int64_t created_ms, active_ms; /* Unix time */
    unsigned last_command;         /* 1 + id of the last command, for CLIENT LIST; 0: none yet */
    uint64_t commands;  /* that have run, including those of its transactions and scripts */
    size_t inline_size; /* bytes of its last inline request, which runs as soon as it is parsed */
    struct block_waiter *waiter;   /* while it waits for keys: see block.h */
    struct suspension *suspension; /* of its suspended request: see suspension.h; NULL: none */
    struct queued_session *queued; /* while it waits for slots that scripts hold: see below */
    unsigned lease_losses;         /* with SESSION_SERVED: write_lease_losses() before that write */
    uint64_t write_offset;         /* journal offset after its last write */
    /* The journal's offset when the last reply was made, which may show writes of other clients.
     * Replies are sent when everything up to it is safe in the append-only file, and WAIT waits for
     * it. */
    int64_t seen_offset;
    size_t counted;                      /* bytes that client_memory.h has counted for it */
    struct subscriptions *subscriptions; /* see channel.h; NULL: none */
    struct tracking *tracking;           /* of a SESSION_TRACKING: see tracking.h */
    struct acl_account *account;  /* its user, held (acl_users.h); NULL: no client, unrestricted */
    void *connection;             /* net's; NULL for sessions without one */
    struct import_access *import; /* of a SESSION_IMPORT */
    void *replica;                /* replication's, of a SESSION_REPLICA */
};

uint64_t session_new_id(void); /* IDs count up from 1; any thread */
/* Lets other threads find the session by its ID. In its worker. */
void session_came(struct session *session);
/* The session ends and can no longer be found. In its worker. */
void session_gone(struct session *session);
/* The session's request can't run because a script holds this lock for long: it waits in the queue
 * of the lock (store/slot_queue.h), and is tried again when its turn has come. In its worker, like
 * the next six functions. */
void session_wait_for(struct session *session, struct slot_lock *lock);
/* Keeps later scripts from taking these slots meanwhile. */
void session_reserve(struct session *session, struct slot *const *slots, size_t count);
/* Whether a session of any worker has been woken, and not been tried yet. Each worker calls this
 * once per turn, after its requests have run. */
bool session_wakes_are_pending(void);
/* Before the session begins a script: whether an earlier waiter needs one of these
 * slots. If so, it waits in their queues. */
bool session_must_wait(struct session *session, struct slot *const *slots, size_t count);
/* The same for one lock, or for any if it is NULL. */
bool session_waits_behind(struct session *session, struct slot_lock *lock);
void session_leave_queue(struct session *session, const struct slot_lock *lock);
/* A script of the session begins: it may do so even while others wait for slot_queue_all. */
void session_begins_script(struct session *session);
/* A command of a session with `queued` has run: see slot_queue_keep. Whoever runs its commands must
 * call session_leave_queues at the end of the batch. */
void session_keep_queues(struct session *session, const struct slot_lock *lock);
/* Leaves the queues. for_good: its request has been served or abandoned. Otherwise the request
 * keeps its place in the order of arrival. */
void session_leave_queues(struct session *session, bool for_good);

/* The executor that has the session with this ID, or NULL. Any thread; the session may end a moment
 * later. */
struct executor *session_where(uint64_t id);

#endif
