/* The directory that a backup is written to. Its manifest, backup.json, is written last, so a
 * directory without it holds no complete backup. Until then, a marker file shows that the backup is
 * in progress. */
#ifndef CONSOLE_CLI_BACKUP_FOLDER_H
#define CONSOLE_CLI_BACKUP_FOLDER_H

#include "common/error.h"
#include <jansson.h>
#include <limits.h>

#define BACKUP_DESCRIPTION "backup.json"
#define BACKUP_UNFINISHED "backup.json.part" /* the marker, and later the new manifest */
#define BACKUP_SET_ASIDE "incomplete-"       /* and a number, see backup_folder_set_aside */
enum { BACKUP_VERSION = 1 };                 /* of the manifest */

struct backup_folder {
    char path[PATH_MAX];
    int fd;   /* of the folder; -1: not begun */
    int mark; /* of the marker file; locked */
    bool made;
};

/* Checks whether a backup can be written there: the directory must be empty, not exist yet, or
 * contain only the remains of an interrupted backup. Changes nothing. */
bool backup_folder_check(const char *path, struct error *error);
/* Creates the directory, accessible only to its owner, and creates and locks the marker file. */
bool backup_folder_begin(struct backup_folder *folder, const char *path, struct error *error);
/* Removes the remains of an interrupted backup. Refuses if they couldn't be set aside. */
bool backup_folder_clear(struct backup_folder *folder, struct error *error);

/* Opens a new file under a temporary name, accessible only to its owner. Returns -1 on failure. */
int backup_folder_open_file(struct backup_folder *folder, const char *name, struct error *error);
/* Syncs the file to disk, closes it, and renames it to its final name. */
bool backup_folder_keep_file(
    struct backup_folder *folder, int fd, const char *name, struct error *error);

/* Writes the manifest, which completes the backup. */
bool backup_folder_finish(
    struct backup_folder *folder, const json_t *description, struct error *error);
/* Moves the complete files to a new subdirectory, which later backups ignore. If that fails, they
 * stay where they are, and no backup can be written to the directory again. Returns whether there
 * were any. */
bool backup_folder_set_aside(struct backup_folder *folder);
/* Removes the files of an incomplete backup, and also the directory if backup_folder_begin created
 * it. */
void backup_folder_close(struct backup_folder *folder);

#endif
