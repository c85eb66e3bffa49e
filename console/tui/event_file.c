/* A cluster has no name that stays the same forever, only nodes that come and go. So the first line
 * of a file has the IDs of nodes, padded to a fixed length, and is overwritten when they change.
 * The file that names most of the nodes that are there now belongs to their cluster. After the
 * first line, each event is a line of JSON. Invalid lines are skipped.
 *
 * Two dashboards see the same events. The one that holds a lock writes them. The other one writes
 * only what it alone knows: the operations that it runs. A second lock is held for a moment, while
 * the file is changed. */
#include "console/tui/event_file.h"

#include "common/memory.h"
#include "console/client/client.h"
#include "console/operation/state_file.h"
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

enum {
    HEAD = 1024,               /* bytes of the first line */
    NODES_NAMED = 24,          /* in that line */
    EVENTS_BYTES = 256 * 1024, /* when there are more, the older half is removed */
    FILES_KEPT = 50,           /* the oldest are removed when a new one is made */
    SAME_MS = 10000,           /* two dashboards may notice an event this far apart */
};

/* Bytes of the file that are locked. */
enum event_file_lock { LOCK_SHARED_EVENTS, LOCK_CHANGES };

struct event_file {
    struct model *model;
    int fd;           /* -1: not open */
    bool failed;      /* the last attempt to open or to write it */
    char head[HEAD];  /* as it is in the file */
    uint64_t written; /* model->log.total, when last written */
    bool writes_all;  /* holds the lock for shared events */
};

static bool event_file_set_lock(const struct event_file *file, enum event_file_lock which, int type)
{
    struct flock lock = {
        .l_type = (short)type, .l_whence = SEEK_SET, .l_start = which, .l_len = 1
    };
    return fcntl(file->fd, F_OFD_SETLK, &lock) == 0;
}

/* --- Which file --- */

/* The first line: IDs, padding, and a newline. */
static void event_file_make_head(const struct model *model, char head[HEAD])
{
    size_t len = 0;
    unsigned named = 0;
    memset(head, ' ', HEAD);
    for (size_t i = 0; i < model->node_count && named < NODES_NAMED; i++) {
        if (node_id_is_set(&model->nodes[i]->id)) {
            memcpy(head + len, model->nodes[i]->id.text, NODE_ID_LEN);
            len += NODE_ID_LEN + 1;
            named++;
        }
    }
    head[HEAD - 1] = '\n';
}

/* How many nodes of the model the file names. */
static unsigned event_file_count_nodes(int folder, const char *name, const struct model *model)
{
    char head[HEAD];
    unsigned count = 0;
    int fd = openat(folder, name, O_RDONLY | O_CLOEXEC | O_NOFOLLOW | O_NONBLOCK);
    ssize_t len = fd >= 0 ? pread(fd, head, sizeof head, 0) : -1;
    for (size_t i = 0; len == HEAD && i < model->node_count; i++)
        count += node_id_is_set(&model->nodes[i]->id) &&
                 memmem(head, HEAD, model->nodes[i]->id.text, NODE_ID_LEN) != NULL;
    if (fd >= 0)
        close(fd);
    return count;
}

/* Writes the name of the cluster's file. If there is none yet, that is the ID of a node, and the
 * oldest file is removed if there are many. */
static void event_file_choose(int folder, const struct model *model, char name[NAME_MAX + 1])
{
    DIR *entries = fdopendir(dup(folder));
    struct dirent *entry;
    struct stat status;
    char oldest[NAME_MAX + 1] = "";
    time_t oldest_at = 0;
    unsigned most = 0, files = 0;
    while (entries != NULL && (entry = readdir(entries)) != NULL) {
        if (fstatat(folder, entry->d_name, &status, AT_SYMLINK_NOFOLLOW) != 0 ||
            !S_ISREG(status.st_mode))
            continue;
        unsigned nodes = event_file_count_nodes(folder, entry->d_name, model);
        if (nodes > most) {
            most = nodes;
            snprintf(name, NAME_MAX + 1, "%s", entry->d_name);
        }
        if (files++ == 0 || status.st_mtime < oldest_at) {
            oldest_at = status.st_mtime;
            snprintf(oldest, sizeof oldest, "%s", entry->d_name);
        }
    }
    if (entries != NULL)
        closedir(entries);
    if (most == 0 && files >= FILES_KEPT)
        unlinkat(folder, oldest, 0);
    for (size_t i = 0; most == 0 && i < model->node_count; i++)
        if (node_id_is_set(&model->nodes[i]->id))
            snprintf(name, NAME_MAX + 1, "%s", model->nodes[i]->id.text);
}

static bool event_file_open(struct event_file *file, struct error *error)
{
    char path[PATH_MAX], name[NAME_MAX + 1] = "";
    struct stat status;
    if (!state_file_path("events", path, sizeof path, error) ||
        !state_file_make_folder(path, error))
        return false;
    int folder = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (folder >= 0) {
        event_file_choose(folder, file->model, name);
        file->fd = openat(folder, name, O_RDWR | O_CREAT | O_CLOEXEC | O_NOFOLLOW, 0600);
    }
    if (file->fd < 0 || fstat(file->fd, &status) != 0)
        error_set(error, "can't open a file in %s: %s", path, strerror(errno));
    if (folder >= 0)
        close(folder);
    return file->fd >= 0;
}

/* --- Reading --- */

/* The kind with this name; -1: there is none. */
static int event_file_find_kind(const char *text)
{
    for (int kind = 0; kind <= MODEL_EVENT_KEYS_LOST; kind++)
        if (strcmp(model_event_kind_text((enum model_event_kind)kind), text) == 0)
            return kind;
    return -1;
}

static bool event_file_parse(const char *line, size_t len, struct model_event *event)
{
    const char *kind, *text;
    json_int_t at;
    int severity;
    json_error_t error;
    json_t *json = json_loadb(line, len, 0, &error);
    bool valid = json != NULL &&
                 json_unpack(json, "{s:I,s:s,s:i,s:s}", "at", &at, "kind", &kind, "severity",
                     &severity, "text", &text) == 0 &&
                 event_file_find_kind(kind) >= 0 && severity >= MODEL_GOOD &&
                 severity <= MODEL_BAD && at > 0 && at <= client_wall_clock();
    if (valid) {
        *event = (struct model_event){ .wall = at,
            .kind = (enum model_event_kind)event_file_find_kind(kind),
            .severity = (enum model_severity)severity };
        snprintf(event->text, sizeof event->text, "%s", text);
    }
    json_decref(json);
    return valid;
}

/* Reads the end of the file, which is all of it unless another program has written there. */
static struct bytes event_file_read(const struct event_file *file)
{
    struct stat status;
    off_t from = HEAD;
    if (fstat(file->fd, &status) != 0 || status.st_size <= HEAD)
        return (struct bytes){};
    if (status.st_size - from > 2 * EVENTS_BYTES)
        from = status.st_size - 2 * EVENTS_BYTES;
    char *text = memory_alloc((size_t)(status.st_size - from));
    ssize_t len = pread(file->fd, text, (size_t)(status.st_size - from), from);
    return (struct bytes){ text, len > 0 ? (size_t)len : 0 };
}

static int event_file_compare(const void *a, const void *b)
{
    const struct model_event *one = a, *other = b;
    if (one->wall != other->wall)
        return one->wall < other->wall ? -1 : 1;
    return strcmp(one->text, other->text);
}

/* Reads the events, sorted; without duplicates, which a crash can leave behind. */
static struct model_event *event_file_load(const struct event_file *file, size_t *count)
{
    struct bytes text = event_file_read(file);
    struct model_event *events = NULL, event;
    size_t capacity = 0, read = 0;
    for (const char *line = text.data, *end = text.data + text.len, *stop; line < end;
        line = stop + 1) {
        stop = memchr(line, '\n', (size_t)(end - line));
        stop = stop != NULL ? stop : end;
        if (event_file_parse(line, (size_t)(stop - line), &event)) {
            MEMORY_RESERVE(events, capacity, read + 1);
            events[read++] = event;
        }
    }
    free((char *)text.data);
    if (read > 0)
        qsort(events, read, sizeof *events, event_file_compare);
    *count = 0;
    for (size_t i = 0; i < read; i++)
        if (*count == 0 || event_file_compare(&events[*count - 1], &events[i]) != 0)
            events[(*count)++] = events[i];
    return events;
}

/* Finds the event that reports a fault, if nothing has improved since. NULL: there is none. */
static const struct model_event *event_file_find_trouble(
    const struct model_event *events, size_t count, enum model_event_kind kind, const char *text)
{
    while (count-- > 0 && events[count].severity != MODEL_GOOD)
        if (events[count].kind == kind && strcmp(events[count].text, text) == 0)
            return &events[count];
    return NULL;
}

/* What is wrong now may have been wrong before this dashboard was started. */
static void event_file_date_findings(
    struct model *model, const struct model_event *events, size_t count)
{
    int64_t now = client_now(), wall = client_wall_clock();
    for (size_t i = 0; i < model->findings.count; i++) {
        struct finding *finding = model->findings.items[i];
        const struct model_event *event =
            event_file_find_trouble(events, count, MODEL_EVENT_FINDING, finding->text);
        if (event != NULL && now - (wall - event->wall) < finding->since)
            finding->since = now - (wall - event->wall);
        if (i == 0 && finding->since < model->verdict.since)
            model->verdict.since = finding->since;
    }
}

/* Puts the events of the file before those already in the log. */
static void event_file_fill_log(struct event_file *file)
{
    struct model_log *log = &file->model->log, now = *log;
    size_t count;
    struct model_event *events = event_file_load(file, &count);
    *log = (struct model_log){};
    for (size_t i = count > MODEL_EVENTS_MAX ? count - MODEL_EVENTS_MAX : 0; i < count; i++)
        model_log_copy(log, &events[i]);
    file->written = log->total;
    for (size_t ago = MODEL_EVENTS_MAX; ago-- > 0;) {
        const struct model_event *event = model_log_at(&now, ago);
        if (event != NULL &&
            (event->severity == MODEL_GOOD ||
                event_file_find_trouble(events, count, event->kind, event->text) == NULL))
            model_log_copy(log, event);
    }
    event_file_date_findings(file->model, events, count);
    model_log_free(&now);
    free(events);
}

/* --- Writing --- */

/* Removes the older half of the events. If that is interrupted, some are there twice. */
static void event_file_shorten(const struct event_file *file)
{
    struct bytes text = event_file_read(file);
    size_t from = text.len / 2;
    while (from < text.len && text.data[from] != '\n')
        from++;
    if (from < text.len) {
        size_t len = text.len - from - 1;
        if (pwrite(file->fd, text.data + from + 1, len, HEAD) == (ssize_t)len)
            (void)!ftruncate(file->fd, HEAD + (off_t)len);
    }
    free((char *)text.data);
}

/* On a full disk, a write may be partial without reporting an error. */
static bool event_file_write_at(const struct event_file *file, struct bytes text, off_t at)
{
    for (size_t done = 0; done < text.len;) {
        ssize_t written = pwrite(file->fd, text.data + done, text.len - done, at + (off_t)done);
        if (written <= 0)
            return false;
        done += (size_t)written;
    }
    return true;
}

/* Writes all lines or none. */
static bool event_file_append(
    struct event_file *file, const struct buffer *lines, struct error *error)
{
    char head[HEAD];
    event_file_make_head(file->model, head);
    if (memcmp(head, file->head, HEAD) != 0 &&
        !event_file_write_at(file, (struct bytes){ head, HEAD }, 0))
        return error_set(error, "can't write the event file: %s", strerror(errno));
    memcpy(file->head, head, HEAD);
    off_t end = lseek(file->fd, 0, SEEK_END);
    end = end > HEAD ? end : HEAD;
    if (!event_file_write_at(file, buffer_bytes(lines), end)) {
        error_set(error, "can't write the event file: %s", strerror(errno));
        (void)!ftruncate(file->fd, end);
        return false;
    }
    if (end > HEAD + EVENTS_BYTES)
        event_file_shorten(file);
    return true;
}

static void event_file_add_line(struct buffer *lines, const struct model_event *event)
{
    json_t *json = json_pack("{s:I,s:s,s:i,s:s}", "at", (json_int_t)event->wall, "kind",
        model_event_kind_text(event->kind), "severity", event->severity, "text", event->text);
    char *text = json != NULL ? json_dumps(json, JSON_COMPACT) : NULL;
    if (text != NULL)
        buffer_printf(lines, "%s\n", text);
    free(text);
    json_decref(json);
}

/* Whether another dashboard has written the event, which has ended since. */
static bool event_file_has(
    const struct model_event *events, size_t count, const struct model_event *event)
{
    for (size_t i = 0; i < count; i++)
        if (events[i].kind == event->kind && llabs(events[i].wall - event->wall) < SAME_MS &&
            strcmp(events[i].text, event->text) == 0)
            return true;
    return false;
}

/* What can't be written is tried again the next time. */
static bool event_file_write(struct event_file *file, struct error *error)
{
    const struct model_log *log = &file->model->log;
    struct buffer lines = {};
    if (file->written == log->total || !event_file_set_lock(file, LOCK_CHANGES, F_WRLCK))
        return true;
    bool all = event_file_set_lock(file, LOCK_SHARED_EVENTS, F_WRLCK);
    size_t count = 0;
    struct model_event *others = all && !file->writes_all ? event_file_load(file, &count) : NULL;
    for (size_t ago = MODEL_EVENTS_MAX; ago-- > 0;) {
        const struct model_event *event = model_log_at(log, ago);
        if (event != NULL && event->number > file->written &&
            (all || event->kind == MODEL_EVENT_OPERATION) && !event_file_has(others, count, event))
            event_file_add_line(&lines, event);
    }
    bool written = event_file_append(file, &lines, error);
    event_file_set_lock(file, LOCK_CHANGES, F_UNLCK);
    if (written) {
        file->writes_all = all;
        file->written = log->total;
    }
    free(others);
    buffer_free(&lines);
    return written;
}

/* --- Public interface --- */

struct event_file *event_file_new(struct model *model)
{
    struct event_file *file = memory_alloc_zeroed(1, sizeof *file);
    file->model = model;
    file->fd = -1;
    return file;
}

enum event_file_news event_file_update(struct event_file *file, struct error *error)
{
    bool failed_before = file->failed;
    if (file->fd < 0 && (file->model->rounds == 0 || file->model->covered == 0))
        return EVENT_FILE_AS_BEFORE;
    if (file->fd < 0 && event_file_open(file, error))
        event_file_fill_log(file);
    file->failed = file->fd < 0 || !event_file_write(file, error);
    return file->failed == failed_before ? EVENT_FILE_AS_BEFORE
           : file->failed                ? EVENT_FILE_FAILS
                                         : EVENT_FILE_WORKS_AGAIN;
}

void event_file_pause(struct event_file *file)
{
    if (file->fd >= 0)
        event_file_set_lock(file, LOCK_SHARED_EVENTS, F_UNLCK);
}

void event_file_free(struct event_file *file)
{
    struct error error;
    if (file == NULL)
        return;
    if (file->fd >= 0) {
        event_file_write(file, &error);
        close(file->fd);
    }
    free(file);
}
