/* What slotctl remembers from one run to the next: JSON files in $XDG_STATE_HOME/slotctl, or
 * ~/.local/state/slotctl, which only the user can read. */
#ifndef CONSOLE_OPERATION_STATE_FILE_H
#define CONSOLE_OPERATION_STATE_FILE_H

#include "common/error.h"
#include <jansson.h>
#include <stddef.h>
#include <stdint.h>

/* Reads the file NAME.json. A new empty array if there is none. NULL: it can't be read. The caller
 * owns the value. */
json_t *state_file_read(const char *name, struct error *error);
/* Replaces the file atomically: after a crash it has either the old or the new content. */
bool state_file_write(const char *name, const json_t *value, struct error *error);
/* Keeps other consoles from changing a file between a read and a write. Blocks for at most a
 * second. Returns a descriptor for state_file_unlock, or -1: then the caller must not write. */
int state_file_lock(void);
void state_file_unlock(int lock); /* -1 is fine */

/* Reads NAME.json under the lock, in order to change it. `type` is JSON_ARRAY or JSON_OBJECT. If
 * the file is missing or damaged, the value is empty, and a damaged file is set aside. If the file
 * can't be read, the value is empty and *lock is -1. The caller owns both.
 * If the file exists but can't be read, `unreadable` says why; it may be NULL. */
json_t *state_file_open(const char *name, json_type type, int *lock, struct error *unreadable);

/* Moves a damaged file to the top of the folder, with the suffix ".damaged". Needs the lock. */
bool state_file_set_aside(const char *path);
/* Writes the path of one such file, or "" if there is none. First deletes those that were set aside
 * before `dismissed`, in milliseconds since 1970. */
void state_file_find_damaged(int64_t dismissed, char *path, size_t size);

/* For more files in that folder: writes the path of `name` in it. */
bool state_file_path(const char *name, char *path, size_t size, struct error *error);
/* Creates the directory and its parents, unless they exist. */
bool state_file_make_folder(char *folder, struct error *error);

#endif
