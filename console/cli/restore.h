/* The parts of `slotctl restore`. */
#ifndef CONSOLE_CLI_RESTORE_H
#define CONSOLE_CLI_RESTORE_H

#include "console/cli/cli_claim.h"
#include "console/cli/cli_databases.h"
#include "console/cli/cli_functions.h"
#include "console/cli/cli_interrupt.h"
#include "console/cli/cli_keys.h"
#include "console/cli/cli_progress.h"
#include "console/cli/restore_fingerprints.h"
#include "console/cli/restore_source.h"

struct restore {
    struct cli *cli;
    const char *path;
    struct restore_source source;
    struct bytes match; /* a pattern; data NULL: all keys */
    bool replace, missing, partial;
    int64_t now;      /* milliseconds since 1970: keys that expired before are left out */
    uint64_t largest; /* bytes of a value that all nodes accept */
    struct cli_interrupt interrupt;
    struct cli_progress progress;
    struct cli_room room;
    struct cli_claim claim;

    /* What restore_check has found. */
    int64_t files_bytes;
    int64_t keys; /* to be restored */
    int64_t expired, strays;
    struct cli_databases databases; /* with the keys that would be restored */
    struct cli_key_list too_large;
    size_t slot_files[SLOT_COUNT]; /* 1 + the index of the last file with keys in it; 0: none */
    struct slot_set shared;        /* slots in which several files have keys */
    int64_t duplicates;            /* keys that are in several files */
    struct cli_keys there;         /* keys that the cluster already has */
    struct cli_functions functions;
    struct error refusal;    /* names the libraries that were refused; empty: none */
    bool has_other_versions; /* a library differs between the files */
    char modules[200];       /* that have data outside of keys, which can't be restored */
    struct buffer damage;    /* a line for each damaged file */
    bool has_aof;            /* one of those is an append-only file, or a part of one */
    uint64_t checksum;       /* of all files */

    int64_t position; /* keys read for writing so far, including unwanted ones */
    /* The progress of an interrupted restore with --replace: it had written all keys up to
     * `written`, and possibly some of those up to `begun`. */
    int64_t written, begun;
    bool is_continued; /* there is such a restore */
    bool may_collide;  /* the cluster may have keys in database 0 */
    bool was_listed;   /* restore_check_other_run has seen an operation with this command */
    /* Fingerprints from the start of its first run, and from the start of this run. */
    struct buffer original, current;
    bool left_out; /* earlier runs have skipped keys that may have changed, or some were refused */
    uint64_t primaries;  /* a hash of those of its first run; 0: restored keys are in doubt */
    json_t *note;        /* owned; the saved progress on which the plan is based; NULL: none */
    struct error unsure; /* why restored keys may have been lost since; or empty */
};

/* Reads all files completely, and changes nothing. Returns false and sets there.failure if it is
 * interrupted or the cluster doesn't answer. */
bool restore_check(struct restore *restore);

/* Whether the key is to be restored. *counter: what it counts as; NULL: it doesn't match. */
bool restore_wants(struct restore *restore, const struct restore_file *file,
    const struct cli_rdb *input, const struct rdb_key *key, int64_t **counter);
/* Whether the key is to be restored, or would be if it hadn't expired. */
bool restore_selects(struct restore *restore, const struct restore_file *file,
    const struct cli_rdb *input, const struct rdb_key *key);
/* The database to which the next keys of the file go. */
unsigned restore_database(struct restore *restore, const struct cli_rdb *input);

/* --- restore_duplicates.c --- */

/* Counts restore->duplicates in the shared slots. Sets there.failure if it is interrupted. */
void restore_find_duplicates(struct restore *restore);
/* Fails the command, and names the files that have keys in common. */
int restore_fail_duplicates(const struct restore *restore);

/* --- restore_interrupted.c --- */

/* Records for `slotctl resume` what is being written, and the command that continues the work. */
json_t *restore_about(const struct restore *restore);
/* With --replace, fails if another slotctl is running the same restore, or has finished it since the
 * last call. This run would start over, and undo what clients have written. Returns an exit code. */
int restore_check_other_run(struct restore *restore);
/* With --replace, announces this restore to the nodes: see cli_claim.h. Returns an exit code. */
int restore_claim(struct restore *restore);
/* Checks whether the same restore was interrupted earlier. Returns an exit code, which is a failure
 * if that restore can't be continued. */
int restore_continue(struct restore *restore);
/* Sets `unsure` if a primary may have lost what an interrupted restore has written to it. */
void restore_find_unsure_primary(struct restore *restore);
/* To be called before each key that is read. */
void restore_note_progress(struct restore *restore, struct cli_keys *keys);
/* Fails if the saved progress has changed since restore_continue. Call it when the operation's file
 * is locked. Returns an exit code. */
int restore_check_note(struct restore *restore);
/* Call it after the last key of a pass, even of an interrupted one. Waits for all replies. */
void restore_note_end(struct restore *restore, struct cli_keys *keys);
/* Saves the fingerprints of a first run, or loads them for a later one. Call it when the
 * operation's file is locked. May set keys->failure. */
void restore_note_start(struct restore *restore, struct cli_keys *keys);
/* Sets keys->replace and keys->skip_reason for the key at the current position. It isn't
 * overwritten if the interrupted restore has written it, or if it may have changed since that
 * restore began. The payload and expiry are from the backup. */
void restore_decide_on_key(
    const struct restore *restore, struct bytes payload, int64_t expiry, struct cli_keys *keys);

/* In a terminal, shows one line that is updated in place. */
void restore_show_progress(struct restore *restore, const char *what, int64_t bytes);

#endif
