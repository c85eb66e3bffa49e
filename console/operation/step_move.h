/* A move of slots from the inside. step_move.c begins slots and ends the step; step_move_slot.c
 * runs the commands of each slot. */
#ifndef CONSOLE_OPERATION_STEP_MOVE_H
#define CONSOLE_OPERATION_STEP_MOVE_H

#include "console/model/model.h"
#include "console/operation/move_record.h"
#include "console/operation/plan_method.h"
#include "console/operation/step.h"

enum {
    MOVE_SLOTS = 8,    /* that move at the same time */
    MOVE_MIGRATES = 1, /* concurrent MIGRATEs: redis-server blocks during each */
    MOVE_SLOT_DIGITS = 8,
    MOVE_KEYS_MAX = 10000, /* of one MIGRATE, or one list */
};

struct move_listing;
struct move_recount;
struct moving_slot;

/* The keys of a MIGRATE while they are being measured, see step_move_batch.c. */
struct move_batch {
    size_t measured, fitting; /* keys */
    int64_t room;             /* bytes */
    void (*done)(struct moving_slot *slot);
};

/* The same while their expiry times are being read, see step_move_expiry.c. */
struct move_expiry {
    size_t next;        /* index in the MIGRATE of the key whose time arrives next */
    size_t waiting;     /* for answers */
    struct error error; /* empty: no request has failed */
    void (*done)(struct moving_slot *slot, const char *error);
};

/* State of one moving slot. When the slot is done, the entry is reused for another. */
struct moving_slot {
    struct operation *operation;
    bool busy; /* false: the entry is free */
    unsigned number;
    char text[MOVE_SLOT_DIGITS]; /* the number for commands */
    bool opened;                 /* the source may be sending clients to the target */
    bool target_owns;            /* an earlier run made the target the owner already */
    bool source_imports;         /* the source isn't the owner, but has keys */
    int64_t announced_at;        /* client_now() when the target last replied to IMPORTING */
    int64_t migrating_at;        /* the same for the source and MIGRATING; 0: it hasn't yet */
    bool is_diverted;            /* another program has since moved it toward a third node */
    unsigned keys_moved;
    bool has_uncounted; /* a MIGRATE that failed may have moved more keys */

    unsigned database;      /* whose keys are moving: one after the other */
    struct buffer keyspace; /* owned: the source's INFO keyspace after database 0 had moved */
    unsigned untried;       /* databases that the target has yet to select, before the slot opens */
    unsigned confirmed_database; /* the last one that the target has selected for this slot */
    bool wrong_database;         /* the source didn't take the last SELECT */

    struct bytes *argv;  /* owned: the MIGRATE that waits or runs; NULL: none */
    bool listed;         /* argv isn't a MIGRATE, but has all keys of the slot */
    size_t compared;     /* keys of it that were looked at after it has failed */
    unsigned arrived;    /* how many of them that MIGRATE has moved all the same */
    bool differs;        /* one has another value, so all keys of the slot are compared next */
    unsigned conflicts;  /* how many of them the target has refused, or has with other values */
    unsigned unresolved; /* keys with other values, in all databases, that may not be overwritten */
    unsigned named;      /* those of them that are in `conflict` */
    bool needs_select;   /* some of them are in another database than 0 */
    struct buffer conflict; /* owned: the first names of these, or of a refused key */
    struct buffer value;    /* owned: of the key that is compared, as the target has it */
    int64_t ttl;            /* the same for its time to live, in milliseconds */
    const struct move_listing *listing; /* with which its contents are being compared */
    char failure[520];                  /* why the last MIGRATE failed for good */
    bool closed;                        /* the slot failed, but isn't open */
    size_t argc, keys;                  /* of that MIGRATE: arguments, and keys among them */
    unsigned wanted;                    /* keys that were requested for it */
    struct move_batch batch;
    struct move_expiry expiry;
    bool last_keys;        /* it has all keys that were left */
    bool migrating;        /* it runs */
    unsigned queue_number; /* the lowest runs next; 0: it doesn't wait */
    unsigned failures;     /* of MIGRATE in a row */
    int64_t failing_since; /* client_now() at the first of them */

    unsigned takes;      /* attempts to make the target the owner */
    int64_t viewed_at;   /* when its view was requested; wall clock, which runs during a suspend */
    unsigned old_views;  /* that have arrived too late */
    bool awaits_roles;   /* step_close_take is called when the roles are known */
    bool is_stable;      /* the source last reported that it owns the slot and isn't migrating it */
    unsigned reopenings; /* how often the slot was opened again because of that */
    int64_t source_viewed_at;  /* when that view arrived; wall clock */
    unsigned old_source_views; /* how often that view was too old and was read again */
    unsigned keys_found;       /* how often the source still had keys when the slot was closed */
    int awaited;               /* the node that step_gossip_await is waiting for */
    int64_t taken_at;          /* client_now() when that wait began */
    unsigned unanswered;       /* other primaries that haven't answered yet */
    struct event *timer;       /* calls next */
    void (*next)(struct moving_slot *slot);
    void (*on_resume)(struct moving_slot *slot); /* called when a pause ends; NULL: nothing waits */
    void (*on_clear)(struct moving_slot *slot);  /* the same for step_crossing_pass */
};

/* What step_move_crossing.c knows of other programs that move slots. Times are client_now(). */
struct move_crossing {
    bool entered;        /* the step has begun to move slots */
    bool resting;        /* it has closed its slot, and tries again later */
    bool begun;          /* its first slot was open, and no other move was seen */
    unsigned unanswered; /* of the current check; 0: there is none */
    bool open[2];        /* by end: a slot of others is open there, see enum crossing_end */
    char found[300];     /* by the current check; empty: nothing */
    bool sure;           /* another move is known to be running there */
    bool has_priority;   /* another move that has begun has had time to see this one, and waits */
    bool must_yield;     /* the current check has found a move that doesn't yield */
    int diverted;        /* a slot that it has found on its way to a third node; -1: none */
    bool is_port_closed; /* the current check has found one end down */
    bool target_hangs;   /* the current check has waited for it in vain */
    int replica;         /* an end that the current check has found to be a replica; -1: none */
    bool target_changes; /* another slotctl is changing the target, see changes.h */
    uint64_t seen, last; /* slots opened by others, in this check and in the previous one */
    uint64_t stale;      /* the same for slots whose move was abandoned */
    int64_t changed_at;  /* when `last` changed */
    bool told;
    uint64_t source_epoch; /* as the target last reported it; 0: it hasn't yet */
    struct slot_set kept;  /* the slots that the target owned and wasn't migrating at that time */
    bool needs_full_check; /* set by step_crossing_invalidate, until a check finds nothing */
    bool is_full_check;    /* the current check began with that set, and reads CLIENT LIST */
    char error[200];       /* why the current check is incomplete, and where; empty: it isn't */
    int error_at;
    /* In the current check: the config epochs of source and target, and the highest that the target
     * knows. 0: not known. */
    uint64_t epochs[2], highest_epoch;
    unsigned incomplete; /* checks in a row */
    int64_t incomplete_since;
    int64_t clear_at;   /* start of a check that found nothing; 0: never */
    int64_t since;      /* of the wait; 0: there is none */
    int64_t yielded_at; /* the last check with must_yield */
    int64_t asked_at;
    struct event *timer;
};

/* How much of what has arrived at the target is also on its replicas, see step_move_replicas.c.
 * Arrivals are batches of keys, and slots. */
struct move_replicas {
    unsigned arrived, safe;       /* safe: those that the move no longer waits for */
    unsigned confirmed;           /* those that a replica is known to have, or that need none */
    unsigned recorded;            /* those that the offset in the operation's file includes */
    unsigned asked;               /* `arrived` when the current query began; 0: there is none */
    unsigned asking;              /* `arrived` when the target was last asked; 0: it has answered */
    char replid[NODE_ID_LEN + 1]; /* in the operation's file; empty: nothing was recorded */
    int64_t recorded_offset;      /* in that file */
    int64_t offset;               /* that a replica must have reached; -1: not known yet */
    int64_t since;                /* client_now() when the query began */
    int look_ms;                  /* until it is repeated */

    char current_replid[NODE_ID_LEN + 1]; /* in the target's last reply */

    bool are_absent;    /* a replica may be running, but the last query found none to wait for */
    bool told, gave_up; /* the user knows of the wait; it took too long */
    struct event *timer;
    struct move_replica {
        struct operation *operation;
        struct client_node *connection; /* owned; NULL: not needed yet */
        bool asked, unreachable;
    } nodes[MODEL_REPLICAS_MAX]; /* in the order of the model */
};

/* Whether source and target are still primaries, see step_move_roles.c. Times are client_now(). */
struct move_roles {
    int64_t asked_at, known_at;
    unsigned unanswered; /* 0: no request is pending */
    unsigned rounds;     /* of requests in a row */
    bool replaced;       /* one was replaced, restarted or forgotten; the step is failing */
    bool restarted;      /* a restart is the reported failure */
    bool target_silent;  /* it didn't answer the last request */
};

/* Whether the last slot of the step may leave, see step_move_last.c. */
struct move_last {
    bool is_pending;          /* the nodes are being asked; no slot is begun meanwhile */
    struct moving_slot *slot; /* that waits for the decision; NULL: none is open */
    int64_t decided_at;       /* client_now(); 0: never */
    bool empties;             /* the source has no other slots, apart from open ones */
    unsigned tries;           /* recounts that were incomplete */
};

/* See step_move_save.c. */
struct move_save {
    bool has_target_saved;   /* its last save in this step has succeeded */
    bool is_pending;         /* no slot is begun meanwhile */
    bool is_final;           /* the node that is saving receives no more slots */
    bool has_ended;          /* all slots have moved */
    int next;                /* before the last slot: the position in two passes over the nodes */
    struct slot_set moved;   /* by the whole, when these passes began */
    int64_t keys_done;       /* of the whole, when the target last began to save */
    struct step_poll poll;   /* before the last slot */
    struct slot_set leaving; /* the slots that this step and other consoles take from the source */
};

/* The free memory of the target, see step_move_room.c. Times are client_now(). */
struct move_room {
    struct step_poll poll; /* before the step */
    int64_t budget;        /* bytes */
    int64_t measured_at;   /* when the target last reported its memory, or failed to */
    bool is_asking;
    bool is_known;  /* it has answered */
    bool is_unused; /* no keys have been sent since */
    void (*next)(struct operation *operation);
};

/* Keys that were sent, and that have arrived, see step_move_count.c. */
struct move_count {
    struct move_record record;
    struct move_record_file *file;   /* owned; NULL: there is none */
    struct move_shortfall shortfall; /* without the statistics */
    struct move_stats now[MOVE_ENDS];
    bool has_keys;
    bool all_databases;     /* they were counted with SLOT-STATS */
    bool needs_verdict;     /* the last atomic batch lacks keys */
    bool begun, done;       /* the count at the end */
    bool is_given_up;       /* a slot couldn't be counted, so no more are */
    unsigned next;          /* slot */
    unsigned waiting;       /* for answers */
    bool are_lost;          /* their absence is unexplained, or the target evicted unexpectedly */
    bool evictions_pending; /* those of the target can be counted, and aren't reported yet */
    void (*after_evictions)(struct operation *whole); /* see step_count_ask_evictions */
};

/* See step_move_msetex.c. */
struct move_msetex {
    bool is_watched; /* the source is Valkey, and nothing has been reported yet */
    int64_t calls;   /* when the step began */
    int64_t poll_at; /* client_now() from which the source may be asked again */
};

/* Where a batch has failed, if it has. After the last two, the step continues with MIGRATE. */
enum atomic_failure { ATOMIC_AT_SOURCE, ATOMIC_AT_TARGET, ATOMIC_NOT_BEGUN, ATOMIC_UNSAFE };

/* An atomic move, see step_move_atomic.c. */
struct move_atomic {
    bool busy;               /* there is a batch */
    unsigned size;           /* slots of the next batch */
    struct slot_set batch;   /* those of its slots that aren't known to have moved */
    struct slot_set moved;   /* the others */
    int64_t keys, most_keys; /* that the batch has, and may have */
    unsigned checks;         /* that have begun, see step_move_checks.c */
    char modules[400];       /* of the target, for such a check */
    unsigned members;        /* of the target's shard that such a check has dealt with */
    char member[64];         /* the name of the last one */
    bool says_misconf;       /* it can't write to its disk */
    int64_t begun_at;        /* client_now() */
    bool is_unconfirmed;     /* the request for its job got no answer, and none was seen to run */
    bool succeeded;          /* its job reports that all of them have moved */
    bool source_owns;        /* the source still owns some of them */
    bool gave_up;            /* its job was cancelled because it failed repeatedly */
    bool told;               /* the user has been told that its job waits for a replica */
    char reason[320];        /* why they may not have moved */
    enum atomic_failure failure;
};

/* Nodes are indexes in the plan. */
struct step_move {
    int source, target;
    struct plan_method method;
    struct move_recount *recount; /* owned; NULL: none is running */
    bool is_joint_drain;          /* together with other programs, it empties the source */
    bool is_checked;              /* a batch has passed the checks of step_move_checks.c */
    struct slot_set with_streams; /* they were taken out of batches, and move last */
    bool selects;                 /* keys were in databases other than 0, so SELECT is sent */
    bool may_select;              /* the target has accepted SELECT */
    struct slot_set left;         /* not begun yet */
    struct moving_slot slots[MOVE_SLOTS];
    unsigned busy, migrating;      /* slots that are moving, and MIGRATEs that run */
    unsigned queue_end;            /* the last queue_number that was given */
    bool *silent;                  /* by node: didn't answer, and is told of no more slots */
    bool source_told, target_told; /* see step_slot_tell_owners */
    bool target_silent;            /* a MIGRATE has failed, and the target hasn't answered since */
    unsigned looks;                /* checks for other moves of the same slots */
    unsigned failed_looks;         /* such checks that failed */
    unsigned conflicts;            /* keys whose values differed at the target */
    int64_t named_at;              /* wall clock when the names were last set; 0: never */
    unsigned name_refusals;        /* temporary errors of CLIENT SETNAME */
    unsigned name_losses;          /* these, plus closed connections, at named_at */
    bool denies_pexpiretime;       /* the source refuses PEXPIRETIME */
    bool has_lowered_expiry;       /* of a key, and the user has been told */
    struct move_replicas replicas;
    struct move_crossing crossing;
    struct move_count count;
    struct move_msetex msetex;
    struct move_atomic atomic;
    struct move_roles roles;
    struct move_last last;
    struct move_save save;
    struct move_room room;
    /* Owned, for step_move_checks.c: to the target, then to its replicas. NULL: not needed yet. */
    struct client_node *members[1 + PLAN_REPLICAS_MAX];

    /* For the report of a cancelled or failed move. */
    bool failing;                     /* a slot failed: no other is begun */
    bool has_conflict;                /* the step fails when all other slots have moved */
    struct slot_set finished;         /* moved after the end was decided */
    struct slot_set rolled_back;      /* still with the source, and closed */
    struct slot_set half_rolled_back; /* not moved, but the target may still say importing */
    struct slot_set open;             /* failed in the middle */
    unsigned open_keys;               /* keys of these that had moved */
    bool has_uncounted;               /* there may be more */
    char failure[600];                /* the first failure, and its node */
    int failed_at;
};

/* --- step_move.c --- */

/* True if no more slots are begun, because the operation was cancelled or a slot failed. */
bool step_move_is_ending(const struct operation *operation);
/* Whether the source is left without slots, and this is the plan's last move from that source. */
bool step_move_empties_source(const struct operation *operation);
/* Returns whether the operation is paused, by the user or by the rate limit. If so, `next` is
 * called when the pause ends. */
bool step_move_wait_if_paused(struct moving_slot *slot, void (*next)(struct moving_slot *slot));

/* A slot ends in one of three ways; then the next one begins. */
void step_move_slot_done(struct moving_slot *slot);
void step_move_slot_roll_back(struct moving_slot *slot, bool target_knows);
void step_move_slot_failed(
    struct moving_slot *slot, int node, const char *command, const char *error);

/* The slot is closed again, and will begin once more. */
void step_move_slot_withdraw(struct moving_slot *slot);

/* The explanation for an error of a node that is busy with another migration. */
extern const char step_move_in_migration[];

/* Whether the error of a MIGRATE says that the cluster is down. The source quotes the target. */
bool step_move_is_cluster_down(const char *error);

/* Begins as many slots of the step as can move at the same time, or ends the step. */
void step_move_begin(struct operation *operation);

/* --- step_move_atomic.c --- */

/* Whether any slots are left to move atomically. If only others are, it says so, and changes the
 * method. */
bool step_atomic_has_slots(struct operation *operation);
/* Moves some of the slots that are left. Then it calls step_move_begin. */
void step_atomic_begin_batch(struct operation *operation);
/* Starts the job of the batch, unless the batch is empty or the step is ending. */
void step_atomic_send_batch(struct operation *operation);
/* reason: why the slots may not have moved. It is copied. */
void step_atomic_end_batch(
    struct operation *operation, enum atomic_failure failure, struct bytes reason);
/* Continues the step after a batch has ended. */
void step_atomic_leave_batch(struct operation *operation);

/* --- step_move_checks.c --- */

/* Runs the checks of the batch that haven't run yet. Then it sends or ends the batch. */
void step_check_continue(struct operation *operation);
/* Makes the step fail if Valkey or Redis may have dropped writes to atomic.moved. Then it calls
 * step_atomic_leave_batch. */
void step_check_moved(struct operation *operation);

/* --- step_move_others.c --- */

/* Begins the step, unless another program is moving its slots right now: then the operation
 * fails. */
void step_move_look_for_others(struct operation *operation);
/* Lets others see that the slots are still moving. To be called at least every minute. A name
 * that was lost is set again, and the next check for other moves is then a complete one. */
void step_move_repeat_name(struct operation *operation);
/* Whether others may have been unable to see the move since that was last called. */
bool step_move_has_lost_name(struct operation *operation);
/* Disregards the names that have been lost so far, because a node is down. */
void step_move_give_up_name(struct operation *operation);
/* Clears the connection name until step_move_repeat_name is called again. */
void step_move_hide_name(struct operation *operation);

/* --- step_move_crossing.c --- */

/* Waits until no other program moves slots to the source or from the target. Then it begins or
 * continues the step. */
void step_crossing_begin(struct operation *operation);
/* Does so again between two batches of an atomic move. */
void step_crossing_repeat(struct operation *operation);
/* Calls `next` if that still holds; otherwise waits, or closes the slot and starts over. */
void step_crossing_pass(struct moving_slot *slot, void (*next)(struct moving_slot *slot));
/* Another move may have begun unseen: the result of the last check no longer counts. */
void step_crossing_invalidate(struct move_crossing *crossing);
/* Whether this view of the target shows that it gives up a slot, or that the source has a new
 * config epoch, as after receiving one; or whether a name was lost. If so, the next
 * step_crossing_pass checks again. */
bool step_crossing_must_repeat(struct operation *operation, const struct model_view *view);
void step_crossing_free(struct move_crossing *crossing);

/* --- step_move_replicas.c --- */

/* Finds out whether a replica has what the target had before. Then it calls step_move_begin. */
void step_move_replicas_begin(struct operation *operation);
void step_move_replicas_free(struct move_replicas *replicas);
/* Keys or a slot have arrived at the target. */
void step_move_replicas_note(struct operation *operation);
/* A request has failed, but the source may have deleted keys that had arrived. */
void step_move_replicas_note_possible(struct operation *operation);
/* Whether more may arrive. If not, step_move_slot_send and step_move_begin are called later. */
bool step_move_replicas_keep_up(const struct step_move *move);
/* Whether a replica has everything, or none had it in time. If not, step_move_begin is called
 * later. */
bool step_move_replicas_have_all(struct operation *operation);
/* At the end of the step: fails it if the target was lost before a replica had everything. */
void step_move_replicas_finish(struct operation *operation);
/* Makes the step fail if the target has gained a replica that would lose the arriving keys. */
void step_move_replicas_check(struct operation *operation);
/* Whether a replica has missed the start of the import, and would learn of it if the target were
 * told again. */
bool step_move_replicas_missed(const struct moving_slot *slot);

/* --- step_move_roles.c --- */

/* Whether roles.replaced is up to date. If not, the nodes are asked; then step_move_slot_send is
 * called, and step_close_take for the slots that have set awaits_roles. In an atomic batch,
 * step_check_continue is called instead. */
bool step_roles_are_known(struct operation *operation);
/* The failure of a move whose source has forgotten its target. */
struct error step_roles_describe_forgotten(const struct operation *operation);
/* Looks for a takeover or a forgotten target in the view of `node`, and sets roles.replaced. */
void step_roles_check_view(struct operation *operation, int node, const struct model_view *view);
/* Fails the step if this end has a replica, and another run ID than in the plan. Its slots must
 * stay, so that the replica can still take over with them. */
void step_roles_check_run_id(struct operation *operation, int node, struct bytes run_id);

/* --- step_move_last.c --- */

/* Whether the guard has just decided about the last slot or batch of the step. If not, it does so
 * now, and a refusal makes the step fail. Then step_check_continue is called in an atomic batch,
 * step_move_begin if `slot` is NULL, and otherwise step_close_take, unless it was refused. */
bool step_last_may_leave(struct operation *operation, struct moving_slot *slot);

/* --- step_move_save.c --- */

/* guard_relies_on_snapshots for a node of the plan. */
bool step_move_save_applies(const struct operation *operation, int node);
bool step_move_save_applies_to_any(const struct operation *operation);
/* To be called before slots begin to move. Returns whether they have to wait for a save or a poll;
 * step_move_begin is called when that has ended. */
bool step_move_save_before_last(struct operation *operation);
/* The same when all slots have moved, and their keys have been compared. */
bool step_move_save_after_last(struct operation *operation);
/* Whether the target has saved during this step, and no keys have moved since. */
bool step_move_save_is_current(const struct operation *operation);

/* --- step_move_room.c --- */

/* Whether the target evicts keys at its maxmemory, and the user hasn't accepted evictions. */
bool step_room_is_limited(const struct operation *operation);
/* Calls `next` if the keys of the step still fit, perhaps before it returns. Otherwise the step
 * fails. It uses the timer of step_later. */
void step_room_check(struct operation *operation, void (*next)(struct operation *operation));
/* The bytes that the target needs for this many keys of the slot. */
int64_t step_room_estimate(const struct operation *operation, unsigned slot, int64_t keys);
enum room_answer { ROOM_ENOUGH, ROOM_ASKING, ROOM_LACKING };
/* Whether the target can take these bytes now. After ROOM_ASKING, `again` is called when it has
 * answered. ROOM_LACKING sets `why`. */
enum room_answer step_room_ask(struct operation *operation, int64_t bytes,
    void (*again)(struct operation *operation), struct error *why);
/* To be called when these bytes are sent. */
void step_room_use(struct operation *operation, int64_t bytes);

/* --- step_move_gossip.c --- */

/* The target has taken the slot. Calls step_close_announce when the other primaries may be told
 * of that, perhaps before it returns. */
void step_gossip_await(struct moving_slot *slot);

/* --- step_move_conflict.c --- */

/* Looks at the keys of slot->argv, a MIGRATE that failed because the target has some of them. Then
 * the slot continues, or fails. */
void step_move_conflict(struct moving_slot *slot);
/* Finds out which keys of slot->argv have moved, a MIGRATE that the target has refused with this
 * error. Then the slot fails. */
void step_move_refused(struct moving_slot *slot, const char *error);
/* Fails the slot because of its unresolved keys. */
void step_move_end_with_conflicts(struct moving_slot *slot);
/* At the end of the step: says how many keys had other values, if not all of them were named. */
void step_move_log_conflicts(struct operation *operation);

/* --- step_move_count.c --- */

/* To be called before the first key moves. */
void step_count_begin(struct operation *operation);
/* The source has listed this many keys for the next MIGRATE, and slot->last_keys is set. */
void step_count_listed(struct moving_slot *slot, size_t keys);
/* For an atomic migration: the source has this many keys of the slot, in all databases. 0 clears
 * the count. */
void step_count_set(struct operation *operation, unsigned slot, int64_t keys);
/* Notes in the record that keys have just arrived. */
void step_count_note_progress(struct move_count *count);
/* The slot has changed owner before this move could count its keys. That may have happened without
 * them, so the target is expected to have at least half of those that the plan has counted. */
void step_count_expect(struct operation *operation, unsigned slot);
/* The target has taken the slot in an atomic migration, and has this many keys in it. */
void step_count_arrived(struct move_count *count, unsigned slot, int64_t keys);
/* Whether the next slots have to wait until missing keys are explained. If so, step_move_begin is
 * called later. */
bool step_count_must_wait(struct operation *operation);
/* Makes the step fail because keys may be lost. `text` is copied. */
void step_count_fail(struct step_move *move, const char *text);
/* Compares the keys when all slots have moved. False: it isn't done yet, and calls step_move_begin
 * later. If keys are lost, the step fails. */
bool step_count_is_done(struct operation *operation);
/* For a part that has failed or was cancelled: asks its target for the keys that it has evicted,
 * logs them and adds them to the whole, and then calls `next` with the whole. False: there is
 * nothing to ask, and `next` isn't called. Asks at most once for each part. */
bool step_count_ask_evictions(struct operation *part, void (*next)(struct operation *whole));
/* Sets whole->restarted if keys move from or to the node, and it has another run ID than in the
 * plan. */
void step_count_check_run_id(struct operation *operation, int node, struct bytes run_id);
/* Saves a loss for later runs of check. Returns whether it could. */
bool step_count_save_loss(struct operation *operation, bool is_certain, const char *text);
/* Leaves keys that weren't compared to move_recount.h. May be called twice. */
void step_count_free(struct move_count *count);

/* --- step_move_msetex.c: `info` is the source's INFO with commandstats, followed by a NUL byte
 * --- */

/* Makes the step fail if the source is Valkey and has run MSETEX. Also needs the server section. */
void step_msetex_begin(struct operation *operation, struct bytes info);
/* Makes it fail if that source has run MSETEX since, and reports the possible loss. */
void step_msetex_compare(struct operation *operation, struct bytes info);
/* Requests such a comparison on the slot's connection, unless the last one is recent. */
void step_msetex_poll(struct moving_slot *slot);

/* --- step_move_batch.c --- */

/* The average size of the slot's keys in bytes, or else that of the source's keys; 0: unknown. */
int64_t step_batch_estimate(const struct operation *operation, unsigned slot);
/* How many keys to list for the next MIGRATE. */
unsigned step_batch_count_keys(const struct moving_slot *slot);
/* Removes keys from the end of the slot's MIGRATE if they are too large together. Then calls
 * `done`, perhaps before it returns. */
void step_batch_limit(struct moving_slot *slot, void (*done)(struct moving_slot *slot));

/* --- step_move_expiry.c --- */

/* Lowers any expiry time in the slot's MIGRATE that would overflow at the target. Then calls
 * `done`, perhaps before it returns. If `error` isn't NULL, the MIGRATE must not be sent. */
void step_expiry_protect(
    struct moving_slot *slot, void (*done)(struct moving_slot *slot, const char *error));

/* --- step_move_databases.c --- */

/* Selects the database whose keys are moving, for the next command on that connection. */
void step_move_slot_select(struct moving_slot *slot, int node);
/* Calls step_move_slot_begin, unless the target refuses a SELECT that MIGRATE would send. */
void step_database_begin_slot(struct moving_slot *slot);
/* Makes sure that the target can select the slot's current database. Then the slot continues, or
 * fails. */
void step_database_confirm(struct moving_slot *slot);
/* No more keys of the slot can move from this database. Continues with the next one; after the
 * last, closes the slot, or fails it if keys are unresolved. */
void step_move_next_database(struct moving_slot *slot);

/* --- step_move_slot.c --- */

/* Sends the MIGRATE that has waited longest, if none runs and the replicas keep up. */
void step_move_slot_send(struct operation *operation);
/* Sends one command on the slot's own connection, and doesn't repeat it. */
void step_move_slot_ask(struct moving_slot *slot, int node, step_on_reply *on_reply,
    const struct bytes *argv, size_t argc);
/* Sends CLUSTER verb slot word [id] there, up to `tries` times. id may be NULL. */
void step_move_slot_ask_cluster(struct moving_slot *slot, int node, unsigned tries,
    step_on_reply *on_reply, const char *verb, const char *word, const char *id);
/* As step_move_slot_ask for a command with a key of the slot, to the source, even if that isn't the owner. */
void step_move_slot_ask_source(
    struct moving_slot *slot, step_on_reply *on_reply, const struct bytes *argv, size_t argc);
/* Whether the reply is a reply to CLUSTER GETKEYSINSLOT. */
bool step_move_is_key_list(const redisReply *reply);
/* Ends the slot because its MIGRATE has failed for good. A source that isn't the owner is closed
 * first: no client may find it in the state of an import. */
void step_move_slot_give_up(struct moving_slot *slot, const char *error);
/* Sends the slot's last MIGRATE again, with REPLACE. */
void step_move_slot_replace(struct moving_slot *slot);
/* Continues with the keys that the source still has. */
void step_move_slot_continue(struct moving_slot *slot);
/* Sends SETSLOT MIGRATING, and continues with the keys. */
void step_move_slot_open_source(struct moving_slot *slot);

/* The limit of one ordinary request. */
int64_t step_move_request_ms(const struct operation *operation);

/* Begins to move the slot whose number and text are set; all else but the timer is zero. */
void step_move_slot_begin(struct moving_slot *slot);

/* --- step_move_close.c --- */

/* The source has no more keys: the target becomes the owner. */
void step_close_begin(struct moving_slot *slot);
/* The part of step_close_begin that follows the check for other moves. */
void step_close_take(struct moving_slot *slot);
/* Tells the other primaries that the target is the owner, and ends the slot. */
void step_close_announce(struct moving_slot *slot);

#endif
