/* The directory of a multi-part AOF: the names of its files, reading the manifest, and replacing it
 * so that a crash at any moment leaves a complete set of files. The directories stay open; only
 * aof_files_reopen replaces them. All functions block on the disk, and the caller must ensure that
 * only one thread at a time calls them. */
#ifndef SERVER_JOURNAL_AOF_FILES_H
#define SERVER_JOURNAL_AOF_FILES_H

#include "server/journal/aof_manifest.h"

struct aof_files {
    char *given_dir; /* the node's directory as given; may be relative to the working directory */
    char *dir;       /* its absolute path when it was opened */
    char *dirname;   /* appenddirname */
    char *filename;  /* appendfilename, the prefix of all names */
    int dir_fd;      /* of dir */
    int fd;          /* of dir/dirname; -1: not opened yet */
    char *temporary_manifest, *temporary_increment, *temporary_base; /* names in dirname */
    char *base_path;    /* given_dir/dirname/temporary_base; never changes */
    bool manifest_read; /* by aof_files_read_once */
};

bool aof_files_open(struct aof_files *files, const char *dir, const char *dirname,
    const char *filename, struct error *error);
/* See aof_lock. The lock ends when the files are closed or reopened. */
bool aof_files_lock(const struct aof_files *files, struct error *error);
void aof_files_close(struct aof_files *files);
/* Whether `dir` names another directory than dir_fd, and dirname another one than fd (or
 * none). These two only read, so they may run beside other functions while both are open. */
bool aof_files_are_outside(const struct aof_files *files, const char *dir);
bool aof_files_are_gone(const struct aof_files *files);
/* Opens given_dir again. In either of these cases, it also closes fd and forgets the manifest, so
 * that the files that are there now count as unread. Deletes nothing. A failure changes nothing. */
bool aof_files_reopen(struct aof_files *files, struct aof_manifest *manifest, struct error *error);

/* Opens dir/dirname. If it does not exist, it is created with `create`; otherwise the result is
 * true and fd stays -1. */
bool aof_files_enter(struct aof_files *files, bool create, struct error *error);
/* *found: dir has an append-only file of a Redis before version 7, which no newer files replace.
 * Fails if the manifest can't be read. */
bool aof_files_find_old(struct aof_files *files, bool *found, struct error *error);
/* Writes a manifest with that file as the base, then moves the file into dirname. */
bool aof_files_upgrade(struct aof_files *files, struct error *error);
/* Reads the manifest; an empty one if there is none, and no other files with data either. Fails
 * if the manifest has lost the line of a file with data. */
bool aof_files_read(struct aof_files *files, struct aof_manifest *manifest, struct error *error);
/* The same, but only on the first call. */
bool aof_files_read_once(
    struct aof_files *files, struct aof_manifest *manifest, struct error *error);

/* If the manifest has not been read yet, the contents of an earlier process's files are unknown:
 * renames dirname, so that new files don't replace them. name: the new name; empty if there was
 * nothing to keep. Fails if another node may be using the directory. */
bool aof_files_keep_unread(
    struct aof_files *files, char name[AOF_NAME_MAX + 1], struct error *error);
/* aof_files_read accepts an unlisted base, and increments beside it, because a crash at the end of
 * a rewrite leaves them. But they may have the only copy of some writes. This fails if there are
 * any. */
bool aof_files_check_listed(
    const struct aof_files *files, const struct aof_manifest *manifest, struct error *error);
/* Renames them to *.unlisted-*, so that no rewrite replaces them, and logs their names. */
bool aof_files_keep_unlisted(
    const struct aof_files *files, const struct aof_manifest *manifest, struct error *error);

enum aof_write_result {
    AOF_MANIFEST_KEPT,     /* failed; the old one is unchanged */
    AOF_MANIFEST_WRITTEN,  /* on disk */
    AOF_MANIFEST_REPLACED, /* in place, but the directory's fsync failed: a crash may undo it */
};
/* Replaces the manifest: writes a temporary file, fsyncs and renames it, fsyncs the directory. Sets
 * errno on failure. */
enum aof_write_result aof_files_write(
    struct aof_files *files, const struct aof_manifest *manifest, struct error *error);
/* Deletes the files of type history and writes a manifest without them. A file that cannot be
 * deleted stays in the manifest, so that this is tried again. */
void aof_files_delete_history(struct aof_files *files, struct aof_manifest *manifest);
/* Deletes the files of a rewrite that was interrupted. */
void aof_files_delete_temporary(struct aof_files *files);
/* Creates a file without data: an RDB file without keys, or one without bytes. */
bool aof_files_make_empty(struct aof_files *files, const char *name, bool rdb, struct error *error);
/* "dirname/name: what: strerror(errno)"; keeps errno. Returns false. */
bool aof_files_error(
    const struct aof_files *files, const char *name, const char *what, struct error *error);
int64_t aof_files_size(const struct aof_files *files, const char *name); /* -1: not there */
/* Whether all files after the one with this index are empty, so that it was written to last. */
bool aof_files_is_last_written(
    const struct aof_files *files, const struct aof_manifest *manifest, size_t index);
/* Truncates a file of `size` bytes to `at` bytes. The rest is first copied to a new file beside it,
 * whose name is written to `copy`, and fsynced. Fails if the file has another size by then. */
bool aof_files_cut(const struct aof_files *files, const char *name, int64_t size, int64_t at,
    char copy[AOF_NAME_MAX + 1], struct error *error);

#endif
