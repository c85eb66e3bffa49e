/* Each file is read once from front to back, through a buffer that grows only to the size of the
 * largest command. A file can be wrong in two ways. If the last command of the last file is
 * incomplete, the machine stopped while it was written: no client was told that it was done, so it
 * can be cut off. Everything else is damage, and the operator has to decide. aof_damage.c tells the
 * two apart. And nothing is cut off before there is a copy of it.
 *
 * A transaction is read twice: first to find its EXEC, then to run its commands. */
#include "server/journal/aof_load.h"
#include "common/node_id.h"
#include "common/number.h"
#include "common/resp.h"
#include "common/text.h"
#include "server/config/config.h"
#include "server/journal/aof_damage.h"
#include "server/journal/aof_state.h"
#include "server/sys/clock.h"
#include "server/sys/key_delay.h"
#include "server/sys/log.h"
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

enum {
    WINDOW = 256 * 1024,
    ANNOTATION_MAX = 1024,
    PROGRESS_EVERY = 8 * 1024,
};
static const int64_t BULK_MAX = INT64_C(4) * 1024 * 1024 * 1024;

/* A file that is being read. */
struct input {
    const struct aof_files *files;
    bool last;               /* no later file has data */
    bool is_base;            /* written by a rewrite, and never appended to */
    bool may_truncate;       /* aof-load-truncated */
    struct aof_check *check; /* not NULL: the file is only checked */
    const struct aof_loader *loader;
    struct aof_load_result *result;
    const char *name;
    int fd;
    int64_t size;
    int64_t offset; /* in the file, of the first byte in `data` that has not been consumed */
    int64_t valid;  /* the end of the last complete command or transaction */
    int64_t valid_commands; /* result->commands at `valid` */
    struct buffer data;     /* bytes of the file */
    size_t used;            /* bytes at the start of `data` that have been consumed */
    struct resp_reader reader;
    int64_t base_done, total; /* for the progress: bytes of earlier files, bytes of all files */
    int64_t reported;
    bool has_position; /* a #REPL line has been read */
};

enum outcome { COMMAND, END, TRUNCATED, FAILED };

/* A base whose first bytes are wrong may be an RDB file, and nothing of it would remain. */
static bool aof_load_can_truncate(const struct input *in)
{
    return in->valid > 0 || strstr(in->name, ".incr.") != NULL;
}

/* Adds the repair to an error. It names the offset, because slotd-check-aof doesn't know which
 * commands this server has accepted. */
static bool aof_load_advise_fix(const struct input *in, struct error *error)
{
    enum { TEXT = 160 }; /* the advice without the path */
    struct error fault = *error;
    char path[sizeof error->text];
    size_t len = text_print(path, sizeof path, "%s/%s%s", in->files->dirname, in->files->filename,
        in->files->fd == in->files->dir_fd ? "" : ".manifest");
    if (in->last && aof_load_can_truncate(in))
        error_set(error,
            "%.*s. If a replica has the data, promote it. As a last resort, slotd-check-aof --fix "
            "--at %lld %s removes the remaining %lld bytes",
            (int)sizeof error->text - TEXT, fault.text, (long long)in->valid,
            strlen(fault.text) + len + TEXT <= sizeof error->text ? path : "MANIFEST",
            (long long)(in->size - in->valid));
    return false;
}

/* fault: in Redis's wording. */
static bool aof_load_report_fault(
    const struct input *in, struct error *error, const char *fault, const char *what)
{
    const struct aof_files *files = in->files;
    if (in->check != NULL) {
        in->check->valid = aof_load_can_truncate(in) ? in->valid : -1;
        return error_set(error, "%s/%s: %s at offset %lld: %s", files->dirname, in->name, fault,
            (long long)in->offset, what);
    }
    error_set(error,
        "%s reading the append only file %s/%s at offset %lld: %s. The file was not changed", fault,
        files->dirname, in->name, (long long)in->offset, what);
    return aof_load_advise_fix(in, error);
}

/* A well-formed command that the loader rejects may be damaged, or may come from another server or
 * a module. Only the operator can tell. */
static bool aof_load_report_rejected(const struct input *in, int64_t at, struct error *error)
{
    struct error why = *error;
    if (in->check != NULL) {
        in->check->rejected = aof_load_can_truncate(in) ? in->valid : -1;
        return error_prefix(
            error, "cannot load %s/%s at offset %lld", in->files->dirname, in->name, (long long)at);
    }
    error_set(error,
        "cannot load %s/%s at offset %lld: %.120s. The file was not changed. If the command is "
        "intact, use the server and settings that wrote it, or see the directive "
        "aof-load-skip-failed",
        in->files->dirname, in->name, (long long)at, why.text);
    return aof_load_advise_fix(in, error);
}

static bool aof_load_report_damage(const struct input *in, struct error *error, const char *what)
{
    return aof_load_report_fault(in, error, "Bad file format", what);
}

/* Reads more bytes after those in `data`. False at the end of the file, or with *failed and
 * error. */
static bool aof_load_read_more(struct input *in, bool *failed, struct error *error)
{
    if (in->used > 0) {
        buffer_consume(&in->data, in->used);
        in->used = 0;
    }
    size_t want = resp_reader_missing(&in->reader, in->data.len);
    int64_t left = in->size - in->offset - (int64_t)in->data.len;
    want = want < WINDOW ? WINDOW : want;
    want = left < (int64_t)want ? (size_t)(left > 0 ? left : 1) : want;
    buffer_reserve(&in->data, want);
    ssize_t count;
    do {
        count =
            pread(in->fd, in->data.data + in->data.len, want, in->offset + (int64_t)in->data.len);
    } while (count < 0 && errno == EINTR);
    if (count < 0) {
        *failed = true;
        return aof_files_error(in->files, in->name, "cannot read the file", error);
    }
    in->data.len += (size_t)count;
    return count > 0;
}

static void aof_load_consume(struct input *in, size_t len)
{
    in->used += len;
    in->offset += (int64_t)len;
}

/* Each argument must be followed by CR LF: this finds lengths that are slightly wrong. */
static bool aof_load_has_line_ends(const struct resp_reader *reader)
{
    for (size_t i = 0; i < reader->argc; i++) {
        const char *end = reader->argv[i].data + reader->argv[i].len;
        if (end[0] != '\r' || end[1] != '\n')
            return false;
    }
    return true;
}

/* Takes the position from a line "#REPL:ID:OFFSET\r" that has just been consumed. While a file is
 * read, stream_end is the offset in the stream that corresponds to the start of the file. */
static void aof_load_note_position(struct input *in, struct bytes line)
{
    enum { ID_AT = sizeof("#REPL:") - 1, OFFSET_AT = ID_AT + JOURNAL_ID_LEN + 1 };
    struct aof_load_result *result = in->result;
    int64_t offset;
    result->has_ended |=
        bytes_equal((struct bytes){ line.data, line.len + 1 }, BYTES(AOF_END_LINE));
    if (line.len <= OFFSET_AT || !bytes_start_with(line, BYTES("#REPL:")) ||
        !number_parse((struct bytes){ line.data + OFFSET_AT, line.len - OFFSET_AT - 1 }, &offset) ||
        offset < 0 || offset > INT64_MAX / 2)
        return;
    if (result->stream_id[0] == '\0' && result->last_write == 0) {
        memcpy(result->first_id, line.data + ID_AT, JOURNAL_ID_LEN);
        result->first_offset = offset;
    }
    result->has_gap |= !in->has_position && offset > result->stream_end + in->offset &&
                       memcmp(result->stream_id, line.data + ID_AT, JOURNAL_ID_LEN) == 0;
    in->has_position = true;
    if (result->stream_id[0] == '\0' || result->last_write > offset)
        result->last_write = offset;
    result->stream_end = offset - in->offset;
    result->has_ended = false;
    memcpy(result->stream_id, line.data + ID_AT, JOURNAL_ID_LEN);
}

/* Skips a line like #TS:1700000000. RESP_MORE: its end has not been read yet. The line must be
 * printable ASCII, because a damaged block that begins in it would make it extend over commands. */
static enum resp_status aof_load_skip_annotation(struct input *in, const char *data, size_t len)
{
    const char *end = memchr(data, '\n', len);
    if (end == NULL)
        return len > ANNOTATION_MAX ? RESP_ERROR : RESP_MORE;
    for (const char *at = data; at < end - 1; at++)
        if (*at < ' ' || *at > '~')
            return RESP_ERROR;
    aof_load_consume(in, (size_t)(end - data) + 1);
    in->result->stream_end -= end - data + 1; /* the replication stream has none */
    aof_load_note_position(in, (struct bytes){ data, (size_t)(end - data) });
    return RESP_OK;
}

/* Reads the next command into in->reader; in->offset then points past it. */
static enum outcome aof_load_next_command(struct input *in, struct error *error)
{
    for (;;) {
        const char *data = in->data.data + in->used;
        size_t len = in->data.len - in->used, taken = 0;
        enum resp_status status = RESP_MORE;
        if (len > 0 && data[0] == '#') {
            status = aof_load_skip_annotation(in, data, len);
            if (status == RESP_OK)
                continue;
        } else if (len > 0 && data[0] == '*') {
            status = resp_read(&in->reader, data, len, &taken);
        } else if (len > 0) {
            status = RESP_ERROR;
        }
        if (status == RESP_OK) {
            if (in->reader.argc == 0 || !aof_load_has_line_ends(&in->reader)) {
                aof_load_report_damage(in, error, "incomplete command");
                return FAILED;
            }
            aof_load_consume(in, taken);
            return COMMAND;
        }
        if (status == RESP_ERROR) {
            aof_load_report_damage(in, error,
                in->reader.error[0] != '\0' ? in->reader.error : "expected the start of a command");
            return FAILED;
        }
        bool failed = false;
        if (!aof_load_read_more(in, &failed, error))
            return failed ? FAILED : len == 0 ? END : TRUNCATED;
    }
}

/* Goes to another place in the file. */
static void aof_load_seek(struct input *in, int64_t offset)
{
    in->offset = offset;
    in->data.len = in->used = 0;
    resp_reader_free(&in->reader);
    in->reader = (struct resp_reader){ .authenticated = true, .bulk_max = BULK_MAX };
}

static void aof_load_report_progress(struct input *in, bool force)
{
    int64_t done = in->base_done + in->offset;
    if (in->loader->progress != NULL && (force || done - in->reported >= PROGRESS_EVERY)) {
        in->reported = done;
        in->loader->progress(in->loader->context, done, in->total,
            in->result->stream_id[0] != '\0' ? in->result->last_write : 0);
    }
}

/* Whether this is a replication command, which a replica's journal receives from its primary. It
 * has no effect on data. */
static bool aof_load_is_stream_command(struct bytes name)
{
    return bytes_is(name, "ping") || bytes_is(name, "replconf");
}

static bool aof_load_apply_command(struct input *in, int64_t at, struct error *error)
{
    if (aof_load_is_stream_command(in->reader.argv[0]))
        return true;
    if (!in->loader->apply(in->loader->context, in->reader.argv, in->reader.argc, error))
        return aof_load_report_rejected(in, at, error);
    in->result->commands++;
    if (in->result->has_ended && in->result->stream_id[0] != '\0') /* an unknown stream */
        memcpy(in->result->stream_id, node_id_random().text, JOURNAL_ID_LEN);
    in->result->has_ended = false;
    if (!bytes_is(in->reader.argv[0], "select"))
        in->result->last_write = in->result->stream_end + in->offset;
    key_delay(CONFIG_KEY_LOAD_DELAY, NULL);
    aof_load_report_progress(in, false);
    return true;
}

/* Cuts off the file at `at`, the end of its last complete command or transaction. */
static bool aof_load_truncate(struct input *in, int64_t at, struct error *error)
{
    const char *damage =
        aof_damage_find((struct bytes){ in->data.data + in->used, in->data.len - in->used });
    char copy[AOF_NAME_MAX + 1];
    in->valid = at;
    if (damage)
        return aof_load_report_damage(in, error, damage);
    in->offset = at;
    if (!in->last) {
        return aof_load_report_fault(in, error, "Unexpected end of file",
            "it ends in the middle of a command or transaction, but the next file has data");
    }
    if (in->is_base) {
        return aof_load_report_fault(in, error, "Unexpected end of file",
            "it ends in the middle of a command or transaction, which a crash can't cause in a "
            "base file");
    }
    if (!in->may_truncate) {
        return aof_load_report_fault(in, error, "Unexpected end of file",
            "it ends in the middle of a command or transaction. With aof-load-truncated yes, slotd "
            "removes the incomplete command and starts");
    }
    if (at == in->size)
        return true;
    if (!aof_files_cut(in->files, in->name, in->size, at, copy, error))
        return error_prefix(
            error, "cannot remove the incomplete command at the end of the append-only file");
    log_write(LOG_WARNING,
        "%s/%s ends in the middle of a command or transaction. It was truncated at offset %lld, "
        "and the last %lld bytes were saved as %s/%s",
        in->files->dirname, in->name, (long long)at, (long long)(in->size - at), in->files->dirname,
        copy);
    in->result->truncated = in->size - at;
    in->size = at;
    return true;
}

/* Reads from after MULTI to EXEC. COMMAND: the commands in between are at [*from, *to). */
static enum outcome aof_load_find_exec(
    struct input *in, int64_t *from, int64_t *to, struct error *error)
{
    *from = in->offset;
    for (;;) {
        *to = in->offset;
        enum outcome outcome = aof_load_next_command(in, error);
        if (outcome != COMMAND)
            return outcome == END ? TRUNCATED : outcome;
        if (in->reader.argc == 1 && bytes_is(in->reader.argv[0], "exec"))
            return COMMAND;
        if (in->reader.argc == 1 && bytes_is(in->reader.argv[0], "multi")) {
            in->offset = *to;
            aof_load_report_damage(in, error, "nested MULTI");
            return FAILED;
        }
        if (in->loader->knows && !in->loader->knows(in->reader.argv[0])) {
            error_set(error, "unknown command '%.*s' in a transaction",
                BYTES_SHOWN(in->reader.argv[0], 64));
            aof_load_report_rejected(in, *to, error);
            return FAILED;
        }
    }
}

static bool aof_load_apply_transaction(
    struct input *in, int64_t from, int64_t to, int64_t behind, struct error *error)
{
    aof_load_seek(in, from);
    while (in->offset < to) {
        int64_t at = in->offset;
        if (aof_load_next_command(in, error) != COMMAND || !aof_load_apply_command(in, at, error))
            return false;
    }
    aof_load_seek(in, behind);
    return true;
}

/* Loads the RESP part of a file, from in->offset on. */
static bool aof_load_commands(struct input *in, struct error *error)
{
    for (;;) {
        int64_t at = in->offset, from = at, to = at;
        in->valid = at;
        in->valid_commands = in->result->commands;
        if (in->check != NULL && at == in->check->damaged_at && at < in->size)
            return aof_load_report_fault(in, error, "Damaged data", "specified with --at");
        enum outcome outcome = aof_load_next_command(in, error);
        bool multi =
            outcome == COMMAND && in->reader.argc == 1 && bytes_is(in->reader.argv[0], "multi");
        if (multi)
            outcome = aof_load_find_exec(in, &from, &to, error);
        switch (outcome) {
        case END:
            return true;
        case FAILED:
            return false;
        case TRUNCATED:
            /* in->offset may be past a timestamp: it is complete, and stays */
            return aof_load_truncate(in, multi ? at : in->offset, error);
        case COMMAND:
            if (multi ? !aof_load_apply_transaction(in, from, to, in->offset, error)
                      : !aof_load_apply_command(in, at, error))
                return false;
        }
    }
}

enum { MAGIC_LEN = 6 };

/* Whether the file begins with an RDB file. A Valkey 9 file can't be loaded, but the error must say
 * so: if it said that the file is damaged, the operator would repair it and lose everything. */
static bool aof_load_has_rdb(struct bytes start)
{
    return start.len == MAGIC_LEN &&
           (bytes_start_with(start, BYTES("REDIS")) || bytes_start_with(start, BYTES("VALKEY")));
}

static bool aof_load_contents(struct input *in, struct error *error)
{
    const char *base = strstr(in->name, ".base.rdb");
    if (in->size == 0 && base != NULL && strcmp(base, ".base.rdb") == 0)
        return aof_load_report_damage(in, error, "the RDB file is empty");
    char magic[MAGIC_LEN];
    ssize_t count = pread(in->fd, magic, sizeof magic, 0);
    if (count < 0)
        return aof_files_error(in->files, in->name, "cannot read the file", error);
    if (aof_load_has_rdb((struct bytes){ magic, (size_t)count })) {
        int64_t len = in->loader->load_rdb(in->loader->context, in->fd, in->name, error);
        if (len < 0 || len > in->size)
            return error_prefix(error, "%s/%s", in->files->dirname, in->name);
        aof_load_seek(in, len);
    }
    bool good = aof_load_commands(in, error);
    aof_load_report_progress(in, true);
    return good;
}

static bool aof_load_report_missing(
    const struct aof_files *files, const char *name, struct error *error)
{
    return error_set(error, "%s/%s is in the manifest, but cannot be opened: %s", files->dirname,
        name, strerror(errno));
}

static bool aof_load_file(struct input *in, struct error *error)
{
    struct stat status;
    in->fd = openat(in->files->fd, in->name, O_RDONLY | O_CLOEXEC);
    if (in->fd < 0 || fstat(in->fd, &status) != 0) {
        aof_load_report_missing(in->files, in->name, error);
        if (in->fd >= 0)
            close(in->fd);
        return false;
    }
    in->size = status.st_size;
    if (clock_ms_of(status.st_mtim) > in->result->modified_ms)
        in->result->modified_ms = clock_ms_of(status.st_mtim);
    if (in->result->base_ms == 0)
        in->result->base_ms = clock_ms_of(status.st_mtim);
    aof_load_seek(in, 0);
    bool good = aof_load_contents(in, error);
    in->result->bytes += in->size;
    buffer_free(&in->data);
    resp_reader_free(&in->reader);
    close(in->fd);
    return good;
}

bool aof_load_check(const struct aof_files *files, const char *name, bool last,
    const struct aof_loader *loader, struct aof_check *check, struct error *error)
{
    struct aof_load_result result = {};
    struct input in = { .files = files,
        .last = last,
        .check = check,
        .loader = loader,
        .result = &result,
        .name = name };
    check->valid = check->rejected = -1;
    bool good = aof_load_file(&in, error);
    check->size = in.size;
    check->commands = good ? result.commands : in.valid_commands;
    return good;
}

/* Checks that all files exist, and adds up their sizes. */
static bool aof_load_measure(const struct aof_files *files, const struct aof_manifest *manifest,
    int64_t *total, struct error *error)
{
    *total = 0;
    for (size_t i = 0; i < manifest->count; i++) {
        const struct aof_file *file = &manifest->files[i];
        int64_t size = file->type == AOF_HISTORY ? 0 : aof_files_size(files, file->name);
        if (size < 0)
            return aof_load_report_missing(files, file->name, error);
        *total += size;
    }
    return true;
}

static bool aof_load_all_files(struct aof *aof, const struct aof_files *files,
    const struct aof_manifest *manifest, const struct aof_loader *loader,
    struct aof_load_result *result, struct error *error)
{
    int64_t total;
    if (!aof_load_measure(files, manifest, &total, error))
        return false;
    if (loader->progress)
        loader->progress(loader->context, 0, total, 0);
    for (size_t i = 0; i < manifest->count; i++) {
        const struct aof_file *file = &manifest->files[i];
        if (file->type == AOF_HISTORY)
            continue;
        struct input in = { .files = files,
            .last = aof_files_is_last_written(files, manifest, i),
            .is_base = file->type == AOF_BASE && strcmp(file->name, files->filename) != 0 &&
                       i + 1 < manifest->count,
            .may_truncate = atomic_load(&aof->load_truncated),
            .loader = loader,
            .result = result,
            .name = file->name,
            .base_done = result->bytes,
            .total = total };
        if (!aof_load_file(&in, error))
            return false;
        if (file->type == AOF_BASE) {
            atomic_store(&aof->base_size, in.size);
            result->last_write = result->stream_end = 0;
            result->first_id[0] = result->stream_id[0] = '\0';
            result->has_empty_base = in.size == 0 && file->seq > 1;
        } else {
            result->stream_end += in.size;
        }
    }
    atomic_store(&aof->other_size, result->bytes);
    if (result->stream_id[0] != '\0')
        atomic_store(&aof->has_positions, true);
    return true;
}

/* Reads the manifest, unless there is an append-only file of a Redis before version 7. */
static bool aof_load_manifest(struct aof *aof, bool *is_old, struct error *error)
{
    return aof_files_enter(&aof->files, false, error) &&
           aof_files_find_old(&aof->files, is_old, error) &&
           (*is_old || aof_files_read_once(&aof->files, &aof->manifest, error));
}

bool aof_has_files(struct aof *aof)
{
    struct error ignored;
    bool is_old;
    pthread_mutex_lock(&aof->files_mutex);
    bool has = aof_load_manifest(aof, &is_old, &ignored) && (is_old || aof->manifest.count > 0);
    pthread_mutex_unlock(&aof->files_mutex);
    return has;
}

/* The file is moved only after it has been loaded. If it is refused, the old server can be started
 * again; without the file, it would start empty. */
static bool aof_load_old_file(struct aof *aof, const struct aof_loader *loader,
    struct aof_load_result *result, struct error *error)
{
    struct aof_files in_dir = aof->files;
    struct aof_manifest manifest = {};
    in_dir.fd = in_dir.dir_fd;
    in_dir.dirname = ".";
    aof_manifest_add_old_base(&manifest, in_dir.filename);
    bool good = aof_load_all_files(aof, &in_dir, &manifest, loader, result, error);
    aof_manifest_free(&manifest);
    if (!good || !aof_files_upgrade(&aof->files, error))
        return false;
    log_write(LOG_NOTICE, "Moved the old-style (pre-7.0) append-only file %s to the directory %s",
        aof->files.filename, aof->files.dirname);
    return aof_files_read_once(&aof->files, &aof->manifest, error);
}

static bool aof_load_directory(struct aof *aof, const struct aof_loader *loader,
    struct aof_load_result *result, struct error *error)
{
    bool is_old;
    if (!aof_load_manifest(aof, &is_old, error))
        return false;
    result->found = is_old || aof->manifest.count > 0;
    if (!result->found)
        return true;
    if (is_old ? !aof_load_old_file(aof, loader, result, error)
               : !aof_load_all_files(aof, &aof->files, &aof->manifest, loader, result, error))
        return false;
    if (!aof_files_keep_unlisted(&aof->files, &aof->manifest, error))
        return false;
    aof_rewrite_collect_history(aof);
    aof_files_delete_temporary(&aof->files);
    return true;
}

bool aof_load(struct aof *aof, const struct aof_loader *loader, struct aof_load_result *result,
    struct error *error)
{
    *result = (struct aof_load_result){};
    pthread_mutex_lock(&aof->files_mutex);
    bool good = aof_load_directory(aof, loader, result, error);
    if (!good) { /* so the next rewrite keeps the files, see aof_files_keep_unread */
        aof->files.manifest_read = false;
        aof_manifest_free(&aof->manifest);
        aof->manifest = (struct aof_manifest){};
    }
    pthread_mutex_unlock(&aof->files_mutex);
    return good;
}
