/* The internals of a running operation, for the files that run its steps (step_*.c). Everything
 * runs in the client's loop. */
#ifndef CONSOLE_OPERATION_STEP_H
#define CONSOLE_OPERATION_STEP_H

#include "console/client/client.h"
#include "console/model/key_comparison.h"
#include "console/operation/operation.h"
#include <hiredis/hiredis.h>
#include <sys/queue.h>

struct client_node;
struct event;
struct model_node;
struct model_view;
struct step_request;
struct step_config;
struct step_move;
struct step_parts;

enum { STEP_SAMPLES = 16, STEP_TRIES = 4, STEP_RETRY_MS = 500 };
/* Connections to one node. A node answers the requests of one connection in order, so requests that
 * must not wait for each other use different ones. The last is for step_move_others.c and
 * step_join.c. */
enum { STEP_CONNECTIONS = 9, STEP_NAMED_CONNECTION = STEP_CONNECTIONS - 1 };

/* What was done at one time, for the rates. */
struct step_sample {
    int64_t at;
    int64_t keys;
    unsigned slots;
};

/* A poll of all nodes that a step has requested. */
struct step_poll {
    int64_t asked_at; /* client_now(); 0: there was none */
    uint64_t rounds;  /* of the model, when it is complete */
};

enum step_save_result {
    STEP_SAVE_DONE,
    STEP_SAVE_UNFINISHED, /* slotctl has skipped the save, or has stopped waiting for it */
    STEP_SAVE_DENIED,     /* BGSAVE has been renamed, or the user may not run it */
    STEP_SAVE_FAILED,     /* the node couldn't write the file */
    STEP_SAVE_ABORTED,    /* the node has stopped the save, has restarted or doesn't answer */
};
/* `why` is a clause about the node; it is NULL after a success. */
typedef void step_save_done(
    struct operation *operation, enum step_save_result result, const char *why);

/* A BGSAVE, see step_save.c. */
struct step_save {
    int node; /* of the plan */
    step_save_done *done;
    int64_t started, ordered_at; /* client_now() */
    int64_t limit_ms;
    int64_t saved_at, changes;    /* before it: rdb_last_save_time, rdb_changes_since_last_save */
    char run_id[NODE_ID_LEN + 1]; /* at that time */
    bool has_begun;               /* the node has accepted BGSAVE */
    bool is_repeated;             /* this is the second attempt */
};

LIST_HEAD(step_requests, step_request);

/* An operation, or a part of one that moves slots (step_parts.c). The pause, the rate limit and the
 * figures of progress are kept only in the whole. All times are client_now(). */
struct operation {
    struct operation *whole; /* itself, unless it is a part */
    struct client *client;
    struct plan plan; /* a copy, which the whole owns */
    struct operation_options options;
    void (*on_event)(void *context, const struct operation_event *event);
    void *context;
    struct operation_file *file; /* its own; NULL: none */

    /* By node of the plan, STEP_CONNECTIONS each; NULL where not needed yet. */
    struct client_node **connections;
    struct step_requests requests; /* waiting for an answer, or for another try */
    struct event *timer;           /* calls next, outside of any callback */
    void (*next)(struct operation *operation);

    int64_t started;
    int64_t paused_at; /* 0: not paused */
    int64_t paused_ms; /* in total, without the current pause */
    double rate_at;    /* when the rate limit allows more than rate_keys keys */
    int64_t rate_keys;
    int64_t progress_at; /* last event about progress */
    int64_t migrate_at;  /* when the running MIGRATE was sent */
    /* The longest time that a client's command may have been delayed, in ms; 0 if none was. */
    int64_t held_up;
    int64_t keys_evicted;              /* by the targets of its moves */
    const struct plan_node *restarted; /* a node that may have lost keys in a restart; or NULL */
    bool may_keep_files;               /* the node that it removes has not confirmed FLUSHALL */
    bool cancelling;

    size_t step;
    int64_t step_started;
    unsigned slots_done, slots_total;
    unsigned slots_skipped; /* of those done: another program had moved them since the plan */
    int32_t *planned_keys;  /* owned; model->slot_keys at the start; NULL if no slots move */
    int64_t keys_done, keys_total, keys_overwritten;
    bool has_uncounted; /* more keys than keys_done may have moved */
    int slot;           /* of a part: the lowest that is moving; -1: none */
    struct slot_set moved;
    struct step_sample samples[STEP_SAMPLES];
    unsigned sample_count;

    struct {
        struct disk_test *tests; /* owned; see step_disk.c */
        size_t count, waiting;
    } disk;
    struct step_followers *followers; /* owned; see step_followers.c */

    /* State of the running step. */
    struct {
        unsigned polls;                /* so far */
        struct step_poll poll;         /* the last one */
        struct model_key_count *count; /* owned; NULL: none is running */
        bool has_counted;              /* before an earlier step */
        bool is_named;                 /* a connection has the name of step_join.c */
        int64_t loading_since; /* client_now() when LOADING first made it start over; 0: never */
        /* Of a part, see step_guard_repeat. */
        void (*on_decided)(struct operation *part, const char *refusal);
        int64_t repeated_at; /* client_now() */
    } guard;

    struct {
        json_t *codes; /* owned; the code of the target's libraries, by name; NULL: not asked yet */
        bool has_loaded;  /* the missing ones were sent */
        bool are_lacking; /* at the end, the target may lack some, or have other code for them */
        void (*next)(struct operation *operation, const char *refusal);
    } libraries;

    struct step_save save;
    struct step_parts *parts;   /* owned; see step_parts.c */
    struct step_move *move;     /* owned; of a part, see step_move.h */
    struct step_config *config; /* owned; see step_config.c */
    unsigned next_slot;         /* of roll-back */
    unsigned waiting;       /* answers pending; failover: times it was ordered; sync: idle polls */
    bool agreed;            /* all answers so far were as expected */
    char disagreement[256]; /* the last one that wasn't */
    int disagreeing;        /* the node that gave it */
    uint64_t signature;     /* of the nodes' views, see step_wait.c; 0: none yet */
    int64_t introduced_at;  /* when nodes last met others that they didn't know */
    int64_t round_at;       /* when the nodes were last asked for their views */
    struct wait_node *wait_nodes; /* owned; one for each node of the plan, see step_wait.c */
    bool told;                    /* the user was told which node it waits for */
    /* For the wait after a failover: a node still sees the old primary as a primary; the old
     * primary doesn't answer; rounds in a row in which the new primary says that it is a
     * replica. */
    bool old_still_primary, old_silent;
    unsigned reverted;
    int slots_taken;    /* by the new primary, in its own view; -1: not known */
    bool has_old_epoch; /* the new primary has reused its votes, see model_node_reuses_votes */

    int64_t tls_failures; /* of the node that switches TLS, at the first poll; -1: none yet */

    struct slot_set missing; /* before a failover: slots that the replica doesn't know yet */
    struct key_comparison comparison; /* before a failover */
    bool checks_for_script; /* after a failover: the old primary is a reachable Redis or Valkey */

    struct operation_report report;
};

/* Create and free what is needed to run steps, in an operation whose client and plan are set. */
void step_init(struct operation *operation);
void step_free(struct operation *operation);

const struct plan_step *step_current(const struct operation *operation);
const char *step_node_name(const struct operation *operation, int node);
/* The index in the model of a node of the plan; MODEL_NOBODY if the model doesn't have it. */
int step_node_index(const struct operation *operation, int node);
/* The node at that index, or NULL. It is valid until the next turn of the loop. */
const struct model_node *step_node_in_model(const struct operation *operation, int node);

/* --- events --- */

/* Reports that the step operation->step begins. */
void step_announce(struct operation *operation);
/* Reports a line of text. */
void step_log(struct operation *operation, const char *format, ...)
    __attribute__((format(printf, 2, 3)));
/* Notes that clients may have waited since then, because a node did something for the operation. */
void step_held_up(struct operation *operation, int64_t since);
/* Reports progress, at most about 20 times per second. */
void step_progress(struct operation *operation);
/* Counts a slot that has moved. */
void step_count_slot(struct operation *operation);

/* --- continuing and ending --- */

/* Calls next from the loop after ms. A later call replaces an earlier one. */
void step_later(struct operation *operation, int64_t ms, void (*next)(struct operation *operation));
/* Makes the model poll all nodes now. */
struct step_poll step_poll_nodes(const struct operation *operation);
/* Whether the model has merged the replies. Lost nodes could each take the whole time limit, so
 * they aren't waited for, except `awaited`: an index in the model, or MODEL_NOBODY. */
bool step_has_polled(const struct operation *operation, struct step_poll poll, int awaited);
/* Calls step_disk_check, unless the plan would empty or move a replica, and a node denies one of its
 * commands: then it ends the operation. */
void step_permission_check(struct operation *operation);
/* Calls step_begin for the first step, unless the plan would make a node with a full disk exit, or
 * reconfigure a node that can't save the change: then it ends the operation. */
void step_disk_check(struct operation *operation);
void step_disk_free(struct operation *operation);
/* From now on, keeps new replicas of the plan's targets from being elected until they are in sync.
 * Further calls do nothing. */
void step_followers_watch(struct operation *operation);
/* After the last move. Returns true if the operation has to wait for such a replica; `next` is then
 * called later, and must call this again. is_ending: after a failure or cancellation, it doesn't
 * wait for the full sync. */
bool step_followers_wait(
    struct operation *operation, bool is_ending, void (*next)(struct operation *operation));
/* After the wait: whether all such replicas are in sync. */
bool step_followers_check(const struct operation *operation, struct error *error);
/* Like step_election_report. */
void step_followers_report(struct operation *operation);
void step_followers_free(struct step_followers *followers); /* NULL is fine */
/* Whether the operation is being cancelled, and may end at this step. A replica that has been reset
 * for a full sync is first returned to its shard. */
bool step_may_cancel(const struct operation *operation);
/* Ends the operation after its last step. It fails if a node has crashed and may have lost keys. */
void step_finish(struct operation *operation);
void step_end_succeeded(struct operation *operation);
/* Begins the step operation->step, or ends the operation if there is none. */
void step_begin(struct operation *operation);
/* Calls step_run, unless the step would now lose keys: then it ends the operation. */
void step_guard(struct operation *operation);
/* Counts the keys of a part's source, polls the nodes, and lets the guard decide again. Then it
 * calls on_decided, with NULL if the move may continue. It uses the timer of step_later. */
void step_guard_repeat(
    struct operation *part, void (*on_decided)(struct operation *part, const char *refusal));
/* Whether the guard would refuse the move with this index, judging by the model as it is. */
bool step_guard_is_risky_move(const struct operation *operation, size_t index);
/* Ends the operation before the step that has begun. */
void step_guard_refuse(struct operation *operation, const char *why);
/* Calls step_run, unless the step's node or peer is in another cluster by now. For step_guard
 * only. */
void step_join(struct operation *operation);
/* Lets other consoles add the node of the last step_join. Must not be called from a reply
 * callback. */
void step_join_release(struct operation *operation);
/* Whether this view of a node of the plan shows that it is in another cluster. */
bool step_join_is_foreign(const struct plan *plan, int node, const struct model_view *view);
/* Ends the operation because of such a node. */
void step_join_refuse(struct operation *operation, int node);
/* Runs the step that has begun. For step_guard and step_join only. */
void step_run(struct operation *operation);
/* The running step is done: the next one begins. */
void step_done(struct operation *operation);
/* The file of the operation, or of the larger one that it is a part of; NULL: there is none. */
struct operation_file *step_file(const struct operation *operation);
/* Records the new ID of a node in the plan and in the operation's file. */
void step_change_id(struct operation *operation, int node, const struct node_id *id);
/* The start of a command line for the cluster. It names this node and two others, because this one
 * may have failed, or may do so before the command is run. */
struct client_command step_command_line(const struct operation *operation, int node);
/* Sets the command that continues the operation, see step_command_line. */
void step_write_resume(struct operation *operation, int node);
/* Ends the operation. The caller sets the report's state and resume first. */
void step_end(struct operation *operation, enum operation_outcome outcome, const char *format, ...)
    __attribute__((format(printf, 3, 4)));
/* Ends a cancelled operation between two steps. */
void step_end_cancelled(struct operation *operation);

/* --- asking nodes, see step_request.c --- */

/* Gets the reply, or NULL and an error. If the reply is an error of the node other than BUSY, both
 * are set. */
typedef void step_on_reply(
    struct operation *operation, int node, redisReply *reply, const char *error, void *context);

/* Sends a command to a node of the plan. If the connection fails it is sent again, `tries` times in
 * all, so running the command twice must do no harm. limit_ms 0: the client's default. The
 * arguments are copied. */
void step_ask(struct operation *operation, int node, unsigned tries, int64_t limit_ms,
    step_on_reply *on_reply, void *context, const struct bytes *argv, size_t argc);
/* Does the same on a connection of that number (below STEP_CONNECTIONS); step_ask uses 0. */
void step_ask_on(struct operation *operation, int node, unsigned connection, unsigned tries,
    int64_t limit_ms, step_on_reply *on_reply, void *context, const struct bytes *argv,
    size_t argc);
/* Does the same with words, of which the last is NULL, STEP_TRIES times, with the default limit. */
void step_ask_words(struct operation *operation, int node, step_on_reply *on_reply, void *context,
    ...) __attribute__((sentinel));
/* For a command whose reply doesn't matter. */
void step_ignore_reply(
    struct operation *operation, int node, redisReply *reply, const char *error, void *context);
/* Whether the error that a step_on_reply got is BUSY; it may be NULL. */
bool step_request_is_busy(const char *error);
/* Whether a step_on_reply got no reply because the node's port is closed. */
bool step_request_is_port_closed(const redisReply *reply, const char *error);
/* See client_node_count_closed. */
unsigned step_request_count_closed(struct operation *operation, int node, unsigned connection);
/* Drops all requests without an answer, and closes the connections. They open again when they are
 * needed. Not from inside an answer. */
void step_close(struct operation *operation);

/* Copies arguments into one block, which the caller frees. */
struct bytes *step_copy_arguments(const struct bytes *argv, size_t argc);

/* --- the functions that run a step, a file each --- */

void step_setup(struct operation *operation); /* all steps that are one command for each node */
void step_setup_fail(struct operation *operation, int node, const char *error);
/* Parses a reply to CLUSTER NODES into a view, which the caller frees. If there is none, fails the
 * operation and returns false. */
bool step_setup_parse_view(struct operation *operation, int node, redisReply *reply,
    const char *error, struct model_view *view);
void step_setup_undo(struct operation *operation); /* ends a cancelled create */
/* Makes one node of the plan meet another. */
void step_setup_introduce(
    struct operation *operation, int node, int other, step_on_reply *on_reply);
/* Copies the function libraries that the step's node lacks from its peer, and then calls next.
 * `refusal` is NULL unless that has failed, and a move could make the peer lose them. */
void step_libraries_copy(
    struct operation *operation, void (*next)(struct operation *operation, const char *refusal));
void step_command(struct operation *operation);
void step_command_fail(struct operation *operation, int node, const char *error);
void step_save(struct operation *operation);
enum { STEP_SAVE_BRIEF_MS = 10000 }; /* the limit in operations that may be urgent */
/* Makes a node of the plan save, and calls `done` once, from the loop. It uses the timer of
 * step_later. */
void step_save_start(struct operation *operation, int node, int64_t limit_ms, step_save_done *done);
/* Logs that a node of the plan has not saved. */
void step_save_warn(struct operation *operation, int node, const char *why);
/* Whether the step is a failover whose replica saves first. If so, step_guard is called later. */
bool step_save_successor(struct operation *operation);
void step_tls(struct operation *operation);
void step_login(struct operation *operation);
void step_election(struct operation *operation);
/* For an operation that is ending: warns of each replica that it has left unable to be elected. */
void step_election_report(struct operation *operation);
/* The warnings for one such replica, and for one that denies CONFIG SET. */
void step_election_warn_of_bar(struct operation *operation, const char *name);
void step_election_warn_of_denial(struct operation *operation, const char *name);
void step_sync(struct operation *operation);
void step_config(struct operation *operation);
void step_config_free(struct step_config *config); /* NULL is fine */
void step_wait(struct operation *operation);
void step_failover(struct operation *operation);
/* Ends the step for a replica that has taken over without an order. */
void step_failover_note_election(struct operation *operation);
void step_failover_fail(struct operation *operation, const char *why);
void step_roll_back(struct operation *operation);
void step_claim(struct operation *operation);
void step_claim_relearn(struct operation *operation);
void step_give_up(struct operation *operation);
void step_reveal(struct operation *operation);
void step_parts(struct operation *operation); /* this move and those that follow it */
/* The parts that run, or have ended early: returns how many. The list is valid until the next turn
 * of the loop. */
size_t step_parts_list(const struct operation *operation, struct operation *const **list);
void step_parts_free(struct step_parts *parts); /* NULL is fine */
void step_move(struct operation *operation);    /* of a part, which it ends */
void step_move_free(struct step_move *move);    /* NULL is fine */

#endif
