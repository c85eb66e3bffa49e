#include "server/snapshot/snapshot_file.h"

#include "common/memory.h"
#include "server/snapshot/rdb_file.h"
#include <stdatomic.h>
#include <stdlib.h>

struct file_target {
    struct snapshot_target target; /* the snapshotter knows only this */
    struct snapshot_file_options options;
    char *path;
    bool created;
    struct rdb_file file; /* if created */
    struct rdb_sink sink;
};

static bool snapshot_file_is_wanted(const struct file_target *file, struct error *error)
{
    return !file->options.stage || *file->options.stage != SNAPSHOT_FILE_ABANDONED ||
           error_set(error, "the save was cancelled");
}

static bool snapshot_file_prepare(void *context, struct error *error)
{
    struct file_target *file = context;
    file->created =
        snapshot_file_is_wanted(file, error) && rdb_file_create(&file->file, file->path, error);
    if (file->created)
        file->sink = rdb_file_sink(&file->file);
    return file->created;
}

static bool snapshot_file_begin(void *context, struct error *error)
{
    struct file_target *file = context;
    return !file->options.begin || file->options.begin(file->options.context, error);
}

static bool snapshot_file_write(void *context, struct bytes data, struct error *error)
{
    struct file_target *file = context;
    return snapshot_file_is_wanted(file, error) &&
           file->sink.write(file->sink.context, data, error);
}

/* The sync can take seconds, so a cancellation during that time must still count. */
static bool snapshot_file_begin_rename(struct file_target *file, struct error *error)
{
    enum snapshot_file_stage expected = SNAPSHOT_FILE_WRITING;
    if (!rdb_file_sync(&file->file, error))
        return false;
    return (atomic_compare_exchange_strong(
                file->options.stage, &expected, SNAPSHOT_FILE_RENAMING) &&
               !*file->target.cancelled) ||
           error_set(error, "the save was cancelled");
}

static void snapshot_file_finish(void *context, const struct error *error)
{
    struct file_target *file = context;
    struct error failure;
    if (!error && file->options.stage && !snapshot_file_begin_rename(file, &failure))
        error = &failure;
    if (error) {
        if (file->created)
            rdb_file_abandon(&file->file);
    } else if (!rdb_file_commit(&file->file, &failure)) {
        error = &failure;
    }
    file->options.done(file->options.context, error);
    free(file->path);
    free(file);
}

struct snapshot_target *snapshot_file_create(const struct snapshot_file_options *options)
{
    struct file_target *file = memory_alloc_zeroed(1, sizeof(*file));
    file->options = *options;
    file->path = memory_copy_text(options->path);
    file->target = (struct snapshot_target){ .prepare = snapshot_file_prepare,
        .begin = snapshot_file_begin,
        .write = snapshot_file_write,
        .finish = snapshot_file_finish,
        .context = file,
        .aof_base = options->aof_base };
    return &file->target;
}
