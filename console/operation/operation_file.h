/* The file of a running operation: what it does, and its progress. If slotctl is killed, `slotctl
 * resume` reads from it what was under way.
 *
 * The files are in the folder "operations", see state_file.h; their names are numbers. A file is
 * locked while its operation runs, so it is certain whether that still runs, even if process IDs
 * have been reused. It is removed when the operation succeeds. */
#ifndef CONSOLE_OPERATION_OPERATION_FILE_H
#define CONSOLE_OPERATION_OPERATION_FILE_H

#include "console/operation/operation.h"

/* --- of this process --- */

struct operation_file;

enum operation_file_result {
    OPERATION_FILE_OPEN,
    OPERATION_FILE_BUSY,   /* another slotctl of this user works on the same slots or nodes */
    OPERATION_FILE_FAILED, /* there is no file: the operation can run without */
};

/* Makes the file of an operation that begins. `about`: see operation_about.h; takes ownership of
 * it. If the operation repeats one that was interrupted, it replaces that one and inherits its
 * note. Where there is no file, the error says why. `damaged` gets a text if the file of another
 * operation couldn't be read; otherwise it is empty. */
enum operation_file_result operation_file_create(
    json_t *about, struct operation_file **file, struct error *damaged, struct error *error);
/* The same for an operation that is a part of another, which has the file `whole`: it gets none.
 * `whole` may be NULL. */
enum operation_file_result operation_file_join(
    const struct operation_file *whole, json_t *about, struct error *error);
/* Adds a note to a plan that can't run now, because another slotctl of this user works on the same
 * slots or nodes. Returns whether it can run. */
bool operation_file_note_others(struct plan *plan);
/* Takes the file of an interrupted operation, to resume it. */
enum operation_file_result operation_file_take(
    unsigned number, struct operation_file **file, struct error *error);
/* The number by which the user names the operation. */
unsigned operation_file_number(const struct operation_file *file);
/* Notes that this process is undoing the operation. NULL is fine. */
void operation_file_reverse(struct operation_file *file);
/* Writes the arguments of slotctl that continue in the same direction. */
void operation_file_write_resume(const struct operation_file *file, struct buffer *out);
/* Writes the operation's progress, at most once per second. NULL is fine. */
void operation_file_progress(
    struct operation_file *file, const struct operation_progress *progress);
/* Immediately saves a small note that the operation needs if it is resumed. Takes ownership of the
 * note, which replaces the previous one. `file` may be NULL. False: the write has failed, and errno
 * says why. */
bool operation_file_note(struct operation_file *file, json_t *note);
/* The last note, which may be that of an operation that this one repeats; NULL: there is none. */
const json_t *operation_file_get_note(const struct operation_file *file);
/* Saves data that is too large for a note, and is inherited like one. False: the write has failed,
 * and errno says why. */
bool operation_file_attach(const struct operation_file *file, struct bytes data);
/* Appends up to `max` bytes of that data, as far as it can be read. */
void operation_file_read_attachment(
    const struct operation_file *file, struct buffer *out, size_t max);
/* Immediately saves that the operation has changed the cluster: if that is found as it was before,
 * someone has undone the operation. NULL is fine. */
void operation_file_took_effect(struct operation_file *file);
/* Immediately saves that a move has passed its checks, and is about to begin. NULL is fine. */
void operation_file_moves_keys(struct operation_file *file);
/* Immediately saves that the operation moves keys to this target with MIGRATE, so that an
 * interruption can leave the keys of a slot on two nodes. `file` may be NULL. */
void operation_file_opens_slots(struct operation_file *file, const struct node_id *target);
/* Immediately saves that this run has stopped at a key that its target can't read. NULL is fine. */
void operation_file_note_blocked(struct operation_file *file);
/* Immediately saves the {"replid", "offset"} that a replica of the target needs to have all keys
 * that were moved there, and takes ownership of it. NULL: a replica has them. `file` may be
 * NULL. */
void operation_file_set_unconfirmed(
    struct operation_file *file, const struct node_id *target, json_t *position);
/* Immediately replaces a node's ID wherever the file names it, except in "without_aof". `file` may
 * be NULL. */
void operation_file_change_id(
    struct operation_file *file, const struct node_id *old, const struct node_id *id);
/* If the operation fails now, nothing is left to be continued: everything is as it was before, or
 * all is done that can be. NULL is fine. */
void operation_file_undone(struct operation_file *file);
/* The operation has ended, with that sentence. OPERATION_RUNNING: it was interrupted. The file is
 * closed and, where nothing is left to do, removed. NULL is fine. */
void operation_file_close(
    struct operation_file *file, enum operation_outcome outcome, const char *text);

/* --- of all processes --- */

struct operation_entry {
    unsigned number;
    bool running;
    json_t *about; /* owned */
    /* {"outcome", "text", "pid", "host", "started", "changed": milliseconds since 1970,
     * "slots_done", "slots_total", "keys_done", perhaps "note", "took_effect" and "unconfirmed"
     * (by target), which a resumed operation keeps}; owned */
    json_t *state;
};

struct operation_entries {
    struct operation_entry *items; /* owned; by number */
    size_t count, capacity;
    unsigned highest;   /* the highest file number */
    unsigned damaged;   /* a file that can't be read; 0: none */
    struct error error; /* why files may be missing from the list; or empty */
};

/* Reads all files. A folder that doesn't exist is not an error. */
void operation_file_read_all(struct operation_entries *entries);
void operation_file_free_all(struct operation_entries *entries);
/* Renames the files that can't be read. `told` names them, or mentions those that other operations
 * have renamed since the last call; it is empty if there are none. */
void operation_file_set_damaged_aside(struct error *told);
/* Removes the file, unless the operation runs. */
bool operation_file_remove(unsigned number, struct error *error);

#endif
