/* How many keys a move has found in each slot, and whether keys that are missing afterwards are lost.
 *
 * Until its keys have been compared, each move has a file in the folder "moves" (state_file.h),
 * which is locked while the move runs. If it ends early, move_recount.h compares them. */
#ifndef CONSOLE_OPERATION_MOVE_RECORD_H
#define CONSOLE_OPERATION_MOVE_RECORD_H

#include "common/error.h"
#include "common/node_id.h"
#include "common/slot.h"

struct model;

enum move_end { MOVE_TARGET, MOVE_SOURCE, MOVE_ENDS };

/* The counters of a node that can explain missing keys. All zeroes: they are unknown. */
struct move_stats {
    int64_t commands; /* total_commands_processed */
    int64_t removed;  /* keys that can have expired, or been deleted one by one */
    int64_t emptied;  /* slots in which a command can have deleted any number of keys */
    int64_t evicted;  /* keys */
    char run_id[NODE_ID_LEN + 1];
};

struct move_status {
    /* The record was kept after a comparison without a loss, and has the counts of that time. */
    int16_t is_compared;
    int16_t has_stopped_drain; /* refused_at is when it stopped a drain */
    int32_t unmoved;           /* slots that the source still had then */
    int64_t refused_at; /* when it began to block operations (move_recount_postpone); Unix ms */
};

/* This is also the format of the file, which never leaves the machine. */
struct move_record {
    uint32_t format;
    uint8_t may_evict; /* the user has accepted evictions */
    struct node_id ids[MOVE_ENDS];
    char names[MOVE_ENDS][64];
    uint8_t is_disowned; /* as in move_shortfall, unless the slots have moved to a third node */
    uint8_t was_taken;   /* some counts are lower bounds, see step_count_expect */
    struct move_stats before[MOVE_ENDS];
    uint64_t source_epoch;          /* its config epoch when the move began */
    int64_t moved_at, target_saves; /* as in struct model_move */
    struct move_status status;
    uint32_t keys[SLOT_COUNT]; /* that the source had; 0 if the slot hasn't begun to move */
};

/* --- move_record.c --- */

/* The keys that are missing, and what has happened since the move began. */
struct move_shortfall {
    int64_t keys;
    int64_t wiped; /* of these, in slots that had many keys and have hardly any left */
    struct slot_set slots;
    int64_t removed, emptied;   /* as in move_stats, on all nodes */
    int64_t evicted[MOVE_ENDS]; /* 0 if unknown */
    bool is_unknown;            /* the counters of an end are missing, or were reset */
    bool has_restarted;         /* the target */
    bool is_unconfirmed;        /* see interrupted_has_unconfirmed_keys */
    bool has_new_epoch;         /* the source's config epoch has risen during the move */
    bool is_disowned;           /* the target has given up some of these slots */
};

enum { MOVE_STATS_ARGC = 5 };
extern const struct bytes move_record_stats_command[MOVE_STATS_ARGC];
/* Parses the reply to that command, which must be followed by a NUL byte. */
struct move_stats move_record_parse_stats(struct bytes info, bool is_source);

/* Adds the slot to the shortfall if `keys` is less than the source had. */
void move_record_compare(const struct move_record *record, unsigned slot, int64_t keys,
    struct move_shortfall *shortfall);
/* Adds what has happened at one end, whose counters are `now`. */
void move_record_add_stats(const struct move_record *record, enum move_end end,
    const struct move_stats *now, struct move_shortfall *shortfall);

enum move_verdict { MOVE_COMPLETE, MOVE_EXPLAINED, MOVE_MAYBE_LOST, MOVE_LOST };
/* Unless no key is missing, `text` gets a sentence that names the slots. */
enum move_verdict move_record_judge(
    const struct move_record *record, const struct move_shortfall *shortfall, struct error *text);

/* --- move_record_file.c --- */

struct move_record_file;

/* Writes the record to a new file, and locks that. NULL: it can't be written. */
struct move_record_file *move_record_create(struct move_record *record);
/* These update the file: one slot, everything but the slots, or the status. They don't sync it, and
 * ignore errors. `file` may be NULL. */
void move_record_save_slot(
    struct move_record_file *file, const struct move_record *record, unsigned slot);
void move_record_save_header(struct move_record_file *file, const struct move_record *record);
void move_record_save_status(
    struct move_record_file *file, struct move_record *record, struct move_status status);
/* Reads the record of a move that had a node of the model. Returns NULL after the last. `cursor`
 * must be empty at first. Moves that are still running are skipped unless `running` is set. Deletes
 * files that are a month old, and sets damaged ones aside (state_file.h). */
enum { MOVE_RECORD_NAME_SIZE = sizeof "XXXXXX" };
struct move_record_file *move_record_open_next(const struct model *model, bool running,
    char cursor[MOVE_RECORD_NAME_SIZE], struct move_record *record);
/* Frees `file`, which may be NULL. With `is_settled`, the file is deleted. */
void move_record_close(struct move_record_file *file, bool is_settled);

#endif
