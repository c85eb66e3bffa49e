#include "common/memory.h"
#include "common/text.h"
#include "console/model/model.h"
#include "console/operation/move_record.h"
#include "console/operation/state_file.h"
#include <dirent.h>
#include <fcntl.h>
#include <limits.h>
#include <stddef.h>
#include <stdlib.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

enum { FORMAT = 0x4d4f5604, KEPT_SECONDS = 30 * 24 * 3600 };

static const char move_record_folder[] = "moves";

struct move_record_file {
    int fd;
    char path[PATH_MAX + MOVE_RECORD_NAME_SIZE];
};

static struct move_record_file *move_record_new_file(const char *folder, const char *name)
{
    struct move_record_file *file = memory_alloc(sizeof *file);
    text_print(file->path, sizeof file->path, "%s/%s", folder, name);
    return file;
}

void move_record_close(struct move_record_file *file, bool is_settled)
{
    if (file != NULL && file->fd >= 0) {
        if (is_settled)
            unlink(file->path);
        close(file->fd);
    }
    free(file);
}

/* --- writing --- */

static bool move_record_write(
    struct move_record_file *file, const struct move_record *record, size_t offset, size_t size)
{
    return file != NULL &&
           pwrite(file->fd, (const char *)record + offset, size, (off_t)offset) == (ssize_t)size;
}

struct move_record_file *move_record_create(struct move_record *record)
{
    char folder[PATH_MAX];
    if (!state_file_path(move_record_folder, folder, sizeof folder, NULL) ||
        !state_file_make_folder(folder, NULL))
        return NULL;
    struct move_record_file *file = move_record_new_file(folder, "XXXXXX");
    record->format = FORMAT;
    int lock = state_file_lock();
    file->fd = mkostemp(file->path, O_CLOEXEC);
    bool is_written = file->fd >= 0 && flock(file->fd, LOCK_EX | LOCK_NB) == 0 &&
                      move_record_write(file, record, 0, sizeof *record);
    state_file_unlock(lock);
    if (is_written && fdatasync(file->fd) == 0)
        return file;
    move_record_close(file, true);
    return NULL;
}

void move_record_save_slot(
    struct move_record_file *file, const struct move_record *record, unsigned slot)
{
    size_t size = sizeof *record->keys;
    move_record_write(file, record, offsetof(struct move_record, keys) + slot * size, size);
}

void move_record_save_header(struct move_record_file *file, const struct move_record *record)
{
    move_record_write(file, record, 0, offsetof(struct move_record, keys));
}

void move_record_save_status(
    struct move_record_file *file, struct move_record *record, struct move_status status)
{
    if (memcmp(&record->status, &status, sizeof status) == 0)
        return;
    record->status = status;
    move_record_write(file, record, offsetof(struct move_record, status), sizeof status);
}

/* --- reading --- */

static bool move_record_is_valid(const struct move_record *record)
{
    bool valid = record->format == FORMAT;
    for (int end = 0; end < MOVE_ENDS; end++) {
        const struct move_stats *stats = &record->before[end];
        valid &= strnlen(record->ids[end].text, NODE_ID_LEN + 1) == NODE_ID_LEN &&
                 memchr(record->names[end], '\0', sizeof record->names[end]) != NULL &&
                 stats->run_id[NODE_ID_LEN] == '\0' && stats->removed >= 0 && stats->emptied >= 0 &&
                 stats->evicted >= 0;
    }
    return valid;
}

static bool move_record_read(const struct move_record_file *file, struct move_record *record)
{
    return pread(file->fd, record, sizeof *record, 0) == sizeof *record &&
           move_record_is_valid(record);
}

/* The file may just have been created, so it is read again under the lock of the state
 * directory. */
static void move_record_set_aside(const struct move_record_file *file, struct move_record *record)
{
    int lock = state_file_lock();
    if (lock >= 0 && flock(file->fd, LOCK_SH | LOCK_NB) == 0 && !move_record_read(file, record))
        state_file_set_aside(file->path);
    state_file_unlock(lock);
}

/* The size is checked first, because a new file must not be locked before its move has done so. */
static struct move_record_file *move_record_open(const struct model *model, bool running,
    const char *folder, const char *name, struct move_record *record)
{
    struct move_record_file *file = move_record_new_file(folder, name);
    struct stat stat;
    int flags = O_CLOEXEC | O_NOFOLLOW | O_NONBLOCK;
    if ((file->fd = open(file->path, O_RDWR | flags)) < 0) /* the disk may be read-only */
        file->fd = open(file->path, O_RDONLY | flags);
    bool exists = file->fd >= 0 && fstat(file->fd, &stat) == 0 && S_ISREG(stat.st_mode);
    bool is_old = exists && time(NULL) - stat.st_mtime > KEPT_SECONDS;
    if (exists && !is_old && stat.st_size != sizeof *record) {
        move_record_set_aside(file, record);
    } else if (exists && !is_old && (running || flock(file->fd, LOCK_SH | LOCK_NB) == 0)) {
        if (!move_record_read(file, record))
            move_record_set_aside(file, record);
        else if (model_find_id(model, &record->ids[MOVE_TARGET]) != MODEL_NOBODY ||
                 model_find_id(model, &record->ids[MOVE_SOURCE]) != MODEL_NOBODY)
            return file;
    }
    move_record_close(file, is_old);
    return NULL;
}

static int move_record_compare_names(const struct dirent **one, const struct dirent **other)
{
    return strcmp((*one)->d_name, (*other)->d_name);
}

struct move_record_file *move_record_open_next(const struct model *model, bool running,
    char cursor[MOVE_RECORD_NAME_SIZE], struct move_record *record)
{
    char folder[PATH_MAX];
    struct dirent **entries = NULL;
    struct move_record_file *file = NULL;
    if (!state_file_path(move_record_folder, folder, sizeof folder, NULL))
        return NULL;
    int count = scandir(folder, &entries, NULL, move_record_compare_names);
    for (int i = 0; i < count; i++) {
        const char *name = entries[i]->d_name;
        if (file == NULL && strlen(name) == MOVE_RECORD_NAME_SIZE - 1 && strcmp(name, cursor) > 0) {
            memcpy(cursor, name, MOVE_RECORD_NAME_SIZE);
            file = move_record_open(model, running, folder, name, record);
        }
        free(entries[i]);
    }
    free(entries);
    return file;
}
