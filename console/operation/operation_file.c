/* A file has two lines. The first says what the operation does, and never changes. The second has a
 * fixed length and says how far the operation has progressed. It is overwritten in place, which is
 * cheap; it is synced to the disk only when the file is made, and with the first note.
 *
 * The folder is locked while files are read, made or removed. Locks (flock) end with their process.
 *
 * A file gets its number when it is complete, so a kill leaves none that can't be read. One that
 * was damaged otherwise is set aside when the next operation begins: its number must not be reused,
 * and the user is told its name. */
#include "console/operation/operation_file.h"
#include "common/memory.h"
#include "common/number.h"
#include "common/path.h"
#include "console/client/client.h"
#include "console/client/trusted_file.h"
#include "console/model/format.h"
#include "console/operation/operation_about.h"
#include "console/operation/plan_build.h"
#include "console/operation/state_file.h"
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

enum {
    STATE_BYTES = 2560, /* of the second line */
    TEXT_MAX = 300,     /* of the sentence in it; each of its bytes may need six */
    FILE_MAX = 4 * 1024 * 1024,
    FILES_KEPT = 50, /* of operations that have ended */
    WRITE_MS = 1000, /* between two writes of the progress */
    LOCK_MS = 1000,
    CREATE_LOCK_MS = 5000,
    LOCK_AGAIN_MS = 10,
};

static const int64_t operation_file_kept_ms = 30LL * 24 * 3600 * 1000;

struct operation_file {
    unsigned number;
    int fd;             /* locked */
    off_t state_at;     /* where the second line begins */
    json_t *state;      /* owned */
    int64_t written_at; /* client_now() */
    bool undone;        /* see operation_file_undone */
    bool is_reversed;   /* see operation_file_reverse */
};

static const char *const operation_file_outcomes[] = {
    [OPERATION_RUNNING] = "running",
    [OPERATION_SUCCEEDED] = "succeeded",
    [OPERATION_FAILED] = "failed",
    [OPERATION_CANCELLED] = "cancelled",
};

/* --- the folder --- */

/* -1: the folder can't be opened, or another user could have written the commands that `resume`
 * runs. */
static int operation_file_open_folder(bool make, struct error *error)
{
    char path[PATH_MAX];
    if (!state_file_path("operations", path, sizeof path, error) ||
        (make && !state_file_make_folder(path, error)) || !trusted_file_check(path, error))
        return -1;
    int fd = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (fd < 0)
        error_set(error, "can't open the directory %s: %s", path, strerror(errno));
    return fd;
}

/* Other processes hold the lock only briefly, unless they are suspended or their disk is slow. */
static enum operation_file_result operation_file_lock(int folder, int wait_ms, struct error *error)
{
    for (int ms = 0; flock(folder, LOCK_EX | LOCK_NB) != 0; ms += LOCK_AGAIN_MS) {
        if (errno != EWOULDBLOCK && errno != EINTR) {
            error_set(error, "can't lock slotctl's state directory: %s", strerror(errno));
            return OPERATION_FILE_FAILED;
        }
        if (ms >= wait_ms) {
            error_set(error, "another slotctl has locked the state directory, and may be "
                             "suspended: try again when it has continued or exited");
            return OPERATION_FILE_BUSY;
        }
        usleep(LOCK_AGAIN_MS * 1000);
    }
    return OPERATION_FILE_OPEN;
}

/* Opens an existing folder, and locks it if possible. Without the lock, an interrupted operation
 * may briefly appear to be running, which is better than overlooking it. */
static int operation_file_enter_folder(struct error *error)
{
    int folder = operation_file_open_folder(false, error);
    if (folder >= 0)
        operation_file_lock(folder, LOCK_MS, &(struct error){ "" });
    return folder;
}

static int operation_file_open(int folder, unsigned number, int flags)
{
    char name[16];
    snprintf(name, sizeof name, "%u", number);
    return openat(folder, name, flags | O_CLOEXEC | O_NOFOLLOW | O_NONBLOCK, 0600);
}

struct operation_file_name {
    char text[32];
};

static struct operation_file_name operation_file_name_attachment(unsigned number)
{
    struct operation_file_name name;
    snprintf(name.text, sizeof name.text, "%u.attachment", number);
    return name;
}

/* Exists from the renaming of a damaged file until operation_file_set_damaged_aside reports it. */
static const char operation_file_unreported[] = ".unreported-damage";

/* Renames a file that can't be read, unless another process has it locked. `told` describes this
 * file, or all of them if it already has a text. */
static void operation_file_set_aside(int folder, unsigned number, struct error *told)
{
    char name[16], aside[32];
    int fd = operation_file_open(folder, number, O_RDONLY);
    snprintf(name, sizeof name, "%u", number);
    snprintf(aside, sizeof aside, "%u.damaged", number);
    bool is_renamed =
        (fd < 0 || flock(fd, LOCK_SH | LOCK_NB) == 0) && renameat(folder, name, folder, aside) == 0;
    if (is_renamed) {
        unlinkat(folder, operation_file_name_attachment(number).text, 0);
        mknodat(folder, operation_file_unreported, S_IFREG | 0600, 0);
    }
    if (is_renamed && told->text[0] != '\0')
        error_set(told,
            "several operations can't be resumed, because their files are damaged; the files were "
            "renamed to operations/*.damaged. If slots were left open, slotctl fix closes them");
    else if (is_renamed)
        error_set(told,
            "the file of operation %u is damaged, so it can't be resumed; it was saved as "
            "operations/%s. If slots were left open, slotctl fix closes them",
            number, aside);
    if (fd >= 0)
        close(fd);
}

static void operation_file_unlink(int folder, unsigned number)
{
    char name[16];
    snprintf(name, sizeof name, "%u", number);
    unlinkat(folder, operation_file_name_attachment(number).text, 0);
    unlinkat(folder, name, 0);
}

/* --- reading --- */

static bool operation_file_is_valid_state(const json_t *state)
{
    static const char *const numbers[] = { "pid", "started", "changed", "slots_done", "slots_total",
        "keys_done" };
    bool valid = json_is_string(json_object_get(state, "outcome")) &&
                 json_is_string(json_object_get(state, "text")) &&
                 json_is_string(json_object_get(state, "host"));
    for (size_t i = 0; i < sizeof numbers / sizeof *numbers; i++)
        valid &= json_is_integer(json_object_get(state, numbers[i]));
    return valid;
}

static bool operation_file_parse(
    const char *text, size_t len, struct operation_entry *entry, off_t *state_at)
{
    json_error_t error;
    const char *end = memchr(text, '\n', len);
    if (end == NULL)
        return false;
    *state_at = end + 1 - text;
    entry->about = json_loadb(text, (size_t)(end - text), 0, &error);
    entry->state = json_loadb(end + 1, len - (size_t)*state_at, 0, &error);
    if (operation_about_is_valid(entry->about) && operation_file_is_valid_state(entry->state))
        return true;
    json_decref(entry->about);
    json_decref(entry->state);
    return false;
}

/* Sets errno if it fails: EBADMSG for a damaged file. */
static bool operation_file_read(int fd, struct operation_entry *entry, off_t *state_at)
{
    struct stat stat;
    if (fstat(fd, &stat) != 0)
        return false;
    errno = EBADMSG;
    if (!S_ISREG(stat.st_mode) || stat.st_size > FILE_MAX)
        return false;
    char *text = memory_alloc((size_t)stat.st_size + 1);
    ssize_t len = pread(fd, text, (size_t)stat.st_size, 0);
    int reason = len < 0 ? errno : EBADMSG;
    bool good = len > 0 && operation_file_parse(text, (size_t)len, entry, state_at);
    free(text);
    errno = reason;
    return good;
}

static int operation_file_compare(const void *a, const void *b)
{
    const struct operation_entry *one = a, *other = b;
    return one->number < other->number ? -1 : one->number > other->number;
}

static void operation_file_fail_scan(struct operation_entries *entries)
{
    error_set(&entries->error, "can't read slotctl's state directory: %s", strerror(errno));
}

/* Reads the files of the folder. Unless `told` is NULL, those that can't be read are
 * set aside, and it gets a text about them. */
static void operation_file_scan(int folder, struct operation_entries *entries, struct error *told)
{
    int copy = openat(folder, ".", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    DIR *files = copy >= 0 ? fdopendir(copy) : NULL;
    const struct dirent *file;
    if (files == NULL)
        operation_file_fail_scan(entries);
    int failure = 0;
    while (files != NULL && (file = path_next_entry(files, &failure)) != NULL) {
        int64_t number;
        off_t state_at;
        if (!number_parse(bytes_of(file->d_name), &number) || number <= 0 || number > INT_MAX)
            continue;
        struct operation_entry entry = { .number = (unsigned)number };
        if (entry.number > entries->highest)
            entries->highest = entry.number;
        int fd = operation_file_open(folder, entry.number, O_RDONLY);
        if (fd >= 0 && operation_file_read(fd, &entry, &state_at)) {
            entry.running = flock(fd, LOCK_SH | LOCK_NB) != 0;
            if (entry.running && errno != EWOULDBLOCK)
                operation_file_fail_scan(entries);
            MEMORY_RESERVE(entries->items, entries->capacity, entries->count + 1);
            entries->items[entries->count++] = entry;
        } else if (errno == EBADMSG || errno == EACCES || errno == ELOOP || errno == ENXIO) {
            entries->damaged = entry.number;
            if (told != NULL)
                operation_file_set_aside(folder, entry.number, told);
        } else if (errno != ENOENT) {
            operation_file_fail_scan(entries);
        }
        if (fd >= 0)
            close(fd);
    }
    if (failure != 0)
        operation_file_fail_scan(entries);
    if (files != NULL)
        closedir(files);
    if (entries->count > 0)
        qsort(entries->items, entries->count, sizeof *entries->items, operation_file_compare);
}

static void operation_file_try_reading_all(struct operation_entries *entries)
{
    struct error error;
    char path[PATH_MAX];
    *entries = (struct operation_entries){};
    if (!state_file_path("operations", path, sizeof path, &error) ||
        (access(path, F_OK) != 0 && errno != EIO && errno != ENOMEM))
        return;
    int folder = operation_file_enter_folder(&entries->error);
    if (folder >= 0) {
        operation_file_scan(folder, entries, NULL);
        close(folder);
    }
}

/* Most callers can't report an error, so this tries twice. An error that persists is reported as
 * state-unreadable. */
void operation_file_read_all(struct operation_entries *entries)
{
    operation_file_try_reading_all(entries);
    if (entries->error.text[0] != '\0') {
        operation_file_free_all(entries);
        operation_file_try_reading_all(entries);
    }
}

void operation_file_set_damaged_aside(struct error *told)
{
    struct operation_entries entries = {};
    struct error error;
    told->text[0] = '\0';
    int folder = operation_file_enter_folder(&error);
    if (folder >= 0) {
        operation_file_scan(folder, &entries, told);
        if (unlinkat(folder, operation_file_unreported, 0) == 0 && told->text[0] == '\0')
            error_set(
                told, "the file of an earlier operation was damaged (see operations/*.damaged)");
        close(folder);
    }
    operation_file_free_all(&entries);
}

void operation_file_free_all(struct operation_entries *entries)
{
    for (size_t i = 0; i < entries->count; i++) {
        json_decref(entries->items[i].about);
        json_decref(entries->items[i].state);
    }
    free(entries->items);
    *entries = (struct operation_entries){};
}

/* --- writing --- */

/* After a failure, the file still says what the operation does. */
static bool operation_file_write_state(struct operation_file *file)
{
    char line[STATE_BYTES];
    json_object_set_new(file->state, "changed", json_integer(client_wall_clock()));
    size_t len = json_dumpb(file->state, line, sizeof line - 1, JSON_COMPACT);
    if (len >= sizeof line) {
        errno = EOVERFLOW;
        return false;
    }
    memset(line + len, ' ', sizeof line - len);
    line[sizeof line - 1] = '\n';
    errno = ENOSPC; /* for a short write */
    if (pwrite(file->fd, line, sizeof line, file->state_at) != (ssize_t)sizeof line)
        return false;
    file->written_at = client_now();
    return true;
}

static json_t *operation_file_new_state(void)
{
    char host[256] = "";
    int64_t now = client_wall_clock();
    gethostname(host, sizeof host - 1);
    return json_pack("{s:s,s:s,s:i,s:s%,s:I,s:I,s:i,s:i,s:i}", "outcome", "running", "text", "",
        "pid", (int)getpid(), "host", host, strnlen(host, 64), "started", (json_int_t)now,
        "changed", (json_int_t)now, "slots_done", 0, "slots_total", 0, "keys_done", 0);
}

/* before: the state of an operation that this one continues; or NULL. */
static struct operation_file *operation_file_new(
    unsigned number, int fd, off_t state_at, const json_t *before)
{
    static const char *const inherited[] = { "note", "took_effect", "moves_keys", "unconfirmed" };
    struct operation_file *file = memory_alloc(sizeof *file);
    *file = (struct operation_file){
        .number = number, .fd = fd, .state_at = state_at, .state = operation_file_new_state()
    };
    for (size_t i = 0; i < sizeof inherited / sizeof *inherited; i++)
        if (json_object_get(before, inherited[i]) != NULL)
            json_object_set(file->state, inherited[i], json_object_get(before, inherited[i]));
    if (json_object_get(before, "opens_slots") != NULL) /* nodes may have been replaced since */
        json_object_set_new(file->state, "opens_slots", json_true());
    operation_file_write_state(file);
    return file;
}

static bool operation_file_is_repeated(const struct operation_entry *entry, const json_t *about)
{
    return !entry->running && operation_about_repeats(about, entry->about);
}

/* Returns the last operation that the new one repeats, or NULL. The new one gets its run IDs, so
 * that a restart in between is still noticed. */
static const struct operation_entry *operation_file_inherit(
    const struct operation_entries *entries, json_t *about)
{
    for (size_t i = entries->count; i-- > 0;) {
        const struct operation_entry *entry = &entries->items[i];
        if (operation_file_is_repeated(entry, about)) {
            if (json_object_get(entry->state, "moves_keys") != NULL)
                json_object_update(json_object_get(about, "without_aof"),
                    json_object_get(entry->about, "without_aof"));
            return entry;
        }
    }
    return NULL;
}

/* Removes files of ended operations that are old, that are too many, or that the new one
 * repeats. */
static void operation_file_clean(
    int folder, const struct operation_entries *entries, const json_t *about)
{
    int64_t now = client_wall_clock();
    size_t later = 0;
    for (size_t i = entries->count; i-- > 0;) {
        const struct operation_entry *entry = &entries->items[i];
        int64_t changed = json_integer_value(json_object_get(entry->state, "changed"));
        if (!entry->running && (++later > FILES_KEPT || now - changed > operation_file_kept_ms ||
                                   operation_file_is_repeated(entry, about)))
            operation_file_unlink(folder, entry->number);
    }
}

static bool operation_file_is_free(const struct operation_entries *entries,
    const struct operation_file *own, const json_t *about, struct error *error)
{
    char what[160];
    struct format since;
    for (size_t i = 0; i < entries->count; i++) {
        const struct operation_entry *entry = &entries->items[i];
        if (entry->running && (own == NULL || own->number != entry->number) &&
            operation_about_collide(about, entry->about, what, sizeof what)) {
            return error_set(error,
                "another slotctl is working on %s: process %lld, since %s: %.200s. Wait until it "
                "finishes, or cancel it there",
                what, json_integer_value(json_object_get(entry->state, "pid")),
                format_clock(&since, json_integer_value(json_object_get(entry->state, "started"))),
                json_string_value(json_object_get(entry->about, "summary")));
        }
    }
    return true;
}

static bool operation_file_write(int folder, unsigned number, const json_t *about,
    const struct operation_entry *before, struct operation_file **file, struct error *error)
{
    static const char part[] = "new"; /* perhaps of a process that was killed */
    char name[16];
    snprintf(name, sizeof name, "%u", number);
    unlinkat(folder, part, 0);
    int fd = openat(folder, part, O_RDWR | O_CREAT | O_EXCL | O_CLOEXEC | O_NOFOLLOW, 0600);
    off_t end = -1;
    if (fd >= 0 && flock(fd, LOCK_EX | LOCK_NB) == 0 && json_dumpfd(about, fd, JSON_COMPACT) == 0 &&
        write(fd, "\n", 1) == 1 && (end = lseek(fd, 0, SEEK_CUR)) > 0) {
        *file = operation_file_new(number, fd, end, before != NULL ? before->state : NULL);
        if ((*file)->written_at != 0 && fdatasync(fd) == 0 &&
            renameat(folder, part, folder, name) == 0) {
            if (before != NULL)
                renameat(folder, operation_file_name_attachment(before->number).text, folder,
                    operation_file_name_attachment(number).text);
            return true;
        }
        json_decref((*file)->state);
        free(*file);
        *file = NULL;
    }
    error_set(error, "can't write the operation's file: %s", strerror(errno));
    if (fd >= 0) {
        unlinkat(folder, part, 0);
        close(fd);
    }
    return false;
}

enum operation_file_result operation_file_create(
    json_t *about, struct operation_file **file, struct error *damaged, struct error *error)
{
    struct operation_entries entries = {};
    damaged->text[0] = '\0';
    int folder = operation_file_open_folder(true, error);
    enum operation_file_result result =
        folder >= 0 ? operation_file_lock(folder, CREATE_LOCK_MS, error) : OPERATION_FILE_FAILED;
    if (result == OPERATION_FILE_OPEN) {
        operation_file_scan(folder, &entries, damaged);
        unsigned number = entries.highest + 1;
        *error = entries.error; /* an unreadable file may be that of a running operation */
        if (error->text[0] != '\0' || !operation_file_is_free(&entries, NULL, about, error))
            result = OPERATION_FILE_BUSY;
        else if (!operation_file_write(
                     folder, number, about, operation_file_inherit(&entries, about), file, error))
            result = OPERATION_FILE_FAILED;
        else
            operation_file_clean(folder, &entries, about);
        operation_file_free_all(&entries);
    }
    if (folder >= 0)
        close(folder);
    json_decref(about);
    return result;
}

enum operation_file_result operation_file_join(
    const struct operation_file *whole, json_t *about, struct error *error)
{
    struct operation_entries entries;
    operation_file_read_all(&entries);
    bool is_free = operation_file_is_free(&entries, whole, about, error);
    operation_file_free_all(&entries);
    json_decref(about);
    return is_free ? OPERATION_FILE_OPEN : OPERATION_FILE_BUSY;
}

bool operation_file_note_others(struct plan *plan)
{
    struct error error;
    if (operation_file_join(NULL, operation_about_plan(plan), &error) == OPERATION_FILE_OPEN)
        return true;
    plan_note(plan, "%s", error.text);
    return false;
}

enum operation_file_result operation_file_take(
    unsigned number, struct operation_file **file, struct error *error)
{
    struct operation_entry entry = {};
    enum operation_file_result result = OPERATION_FILE_FAILED;
    off_t state_at;
    int folder = operation_file_enter_folder(error);
    int fd = folder >= 0 ? operation_file_open(folder, number, O_RDWR) : -1;
    if (fd >= 0 && flock(fd, LOCK_EX | LOCK_NB) != 0) {
        error_set(error, "operation %u is running", number);
        result = OPERATION_FILE_BUSY;
    } else if (fd >= 0 && operation_file_read(fd, &entry, &state_at)) {
        *file = operation_file_new(number, fd, state_at, entry.state);
        json_decref(entry.about);
        json_decref(entry.state);
        result = OPERATION_FILE_OPEN;
    } else if (folder >= 0 && fd < 0 && errno != ENOENT) {
        error_set(error, "can't open the file of operation %u in slotctl's state directory: %s",
            number, strerror(errno));
    } else if (folder >= 0) {
        error_set(error, "there is no interrupted operation %u", number);
    }
    if (fd >= 0 && result != OPERATION_FILE_OPEN)
        close(fd);
    if (folder >= 0)
        close(folder);
    return result;
}

unsigned operation_file_number(const struct operation_file *file)
{
    return file->number;
}

void operation_file_reverse(struct operation_file *file)
{
    if (file != NULL)
        file->is_reversed = true;
}

void operation_file_write_resume(const struct operation_file *file, struct buffer *out)
{
    buffer_printf(out, "resume %u%s", file->number, file->is_reversed ? " --back" : "");
}

void operation_file_progress(struct operation_file *file, const struct operation_progress *progress)
{
    if (file == NULL || client_now() - file->written_at < WRITE_MS)
        return;
    json_object_set_new(file->state, "slots_done", json_integer(progress->slots_done));
    json_object_set_new(file->state, "slots_total", json_integer(progress->slots_total));
    json_object_set_new(file->state, "keys_done", json_integer(progress->keys_done));
    operation_file_write_state(file);
}

static bool operation_file_sync(const struct operation_file *file)
{
    int folder = operation_file_open_folder(false, &(struct error){ "" });
    if (folder >= 0) {
        fsync(folder);
        close(folder);
    }
    return fdatasync(file->fd) == 0;
}

bool operation_file_note(struct operation_file *file, json_t *note)
{
    if (file == NULL) {
        json_decref(note);
        return true;
    }
    bool is_first = operation_file_get_note(file) == NULL;
    json_object_set_new(file->state, "note", note);
    return operation_file_write_state(file) && (!is_first || operation_file_sync(file));
}

const json_t *operation_file_get_note(const struct operation_file *file)
{
    return json_object_get(file->state, "note");
}

static FILE *operation_file_open_attachment(const struct operation_file *file, bool writes)
{
    struct error error;
    int folder = operation_file_enter_folder(&error);
    if (folder < 0)
        return NULL;
    int fd = openat(folder, operation_file_name_attachment(file->number).text,
        (writes ? O_WRONLY | O_CREAT | O_TRUNC : O_RDONLY) | O_CLOEXEC | O_NOFOLLOW | O_NONBLOCK,
        0600);
    close(folder);
    return fd >= 0 ? fdopen(fd, writes ? "w" : "r") : NULL;
}

bool operation_file_attach(const struct operation_file *file, struct bytes data)
{
    FILE *stream = operation_file_open_attachment(file, true);
    if (stream == NULL)
        return false;
    bool ok = data.len == 0 || fwrite(data.data, 1, data.len, stream) == data.len;
    ok = ok && fflush(stream) == 0 && fsync(fileno(stream)) == 0;
    return fclose(stream) == 0 && ok;
}

void operation_file_read_attachment(
    const struct operation_file *file, struct buffer *out, size_t max)
{
    FILE *stream = max > 0 ? operation_file_open_attachment(file, false) : NULL;
    if (stream == NULL)
        return;
    buffer_reserve(out, max);
    out->len += fread(out->data + out->len, 1, max, stream);
    fclose(stream);
}

void operation_file_set_unconfirmed(
    struct operation_file *file, const struct node_id *target, json_t *position)
{
    enum { TARGETS_MAX = 8 }; /* the state has little room */
    if (file == NULL) {
        json_decref(position);
        return;
    }
    if (json_object_get(file->state, "unconfirmed") == NULL)
        json_object_set_new(file->state, "unconfirmed", json_object());
    json_t *targets = json_object_get(file->state, "unconfirmed");
    json_object_del(targets, target->text);
    if (position != NULL && json_object_size(targets) == TARGETS_MAX) /* the oldest */
        json_object_del(targets, json_object_iter_key(json_object_iter(targets)));
    if (position != NULL)
        json_object_set_new(targets, target->text, position);
    operation_file_write_state(file);
}

static void operation_file_set_flag(struct operation_file *file, const char *name)
{
    if (file != NULL && json_object_get(file->state, name) == NULL) {
        json_object_set_new(file->state, name, json_true());
        operation_file_write_state(file);
    }
}

void operation_file_took_effect(struct operation_file *file)
{
    operation_file_set_flag(file, "took_effect");
}

void operation_file_moves_keys(struct operation_file *file)
{
    operation_file_set_flag(file, "moves_keys");
}

/* "opens_slots" is an array of the targets' IDs, or true for any target. */
void operation_file_opens_slots(struct operation_file *file, const struct node_id *target)
{
    enum { TARGETS_MAX = 4 }; /* the state has little room */
    if (file == NULL)
        return;
    json_t *targets = json_object_get(file->state, "opens_slots");
    if (json_is_true(targets) || operation_about_has(targets, target->text))
        return;
    if (targets == NULL)
        json_object_set_new(file->state, "opens_slots", json_pack("[s]", target->text));
    else if (json_array_size(targets) < TARGETS_MAX)
        json_array_append_new(targets, json_string(target->text));
    else
        json_object_set_new(file->state, "opens_slots", json_true());
    operation_file_write_state(file);
}

void operation_file_note_blocked(struct operation_file *file)
{
    operation_file_set_flag(file, "is_blocked");
}

/* All IDs have the same length, so the file stays valid even if the write is cut short. */
void operation_file_change_id(
    struct operation_file *file, const struct node_id *old, const struct node_id *id)
{
    if (file == NULL)
        return;
    char *text = memory_alloc_zeroed((size_t)file->state_at + 1, 1);
    bool ok = pread(file->fd, text, (size_t)file->state_at, 0) == file->state_at;
    char *exempt = strstr(text, "\"without_aof\":"); /* it describes the old process */
    if (exempt != NULL)
        memset(exempt, ' ', strcspn(exempt, "}"));
    for (char *at = text; ok && (at = strstr(at, old->text)) != NULL; at += NODE_ID_LEN)
        ok = pwrite(file->fd, id->text, NODE_ID_LEN, at - text) == NODE_ID_LEN;
    free(text);
}

void operation_file_undone(struct operation_file *file)
{
    if (file != NULL)
        file->undone = true;
}

void operation_file_close(
    struct operation_file *file, enum operation_outcome outcome, const char *text)
{
    struct error error;
    if (file == NULL)
        return;
    if (outcome == OPERATION_SUCCEEDED || (outcome != OPERATION_RUNNING && file->undone)) {
        int folder = operation_file_enter_folder(&error);
        if (folder >= 0) {
            operation_file_unlink(folder, file->number);
            close(folder);
        }
    }
    if (outcome != OPERATION_RUNNING) {
        size_t len = strcspn(text, "\n"); /* further lines say how to continue */
        json_t *sentence = json_stringn(text, len < TEXT_MAX ? len : TEXT_MAX);
        json_object_set_new(file->state, "outcome", json_string(operation_file_outcomes[outcome]));
        if (sentence != NULL) /* otherwise a character was truncated */
            json_object_set_new(file->state, "text", sentence);
        operation_file_write_state(file);
    }
    close(file->fd);
    json_decref(file->state);
    free(file);
}

bool operation_file_remove(unsigned number, struct error *error)
{
    struct operation_file *file;
    if (operation_file_take(number, &file, error) != OPERATION_FILE_OPEN)
        return false;
    operation_file_close(file, OPERATION_SUCCEEDED, "");
    return true;
}
