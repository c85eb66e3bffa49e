/* The snapshot begins with its length, or with a mark of 40 bytes that also ends it. It is written
 * to a file first: the old data is deleted only when the whole snapshot has been received and
 * checked (data_set_check_rdb). A version that this server does not know is detected from the first
 * bytes. If the primary may lack data that this node has (lost_data.h), that data is saved first,
 * because it may be the last copy. */
#include "server/replication/full_sync.h"

#include "common/number.h"
#include "common/path.h"
#include "common/rdb_read.h"
#include "server/config/config.h"
#include "server/persistence/aof_switch.h"
#include "server/persistence/data_set.h"
#include "server/persistence/origin.h"
#include "server/persistence/persistence.h"
#include "server/persistence/rdb_copy.h"
#include "server/persistence/rdb_save.h"
#include "server/replication/primary_link_status.h"
#include "server/replication/replicas.h"
#include "server/replication/role.h"
#include "server/request/pause.h"
#include "server/sys/clock.h"
#include "server/sys/log.h"
#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <unistd.h>

enum { MARK_LEN = 40, CHUNK = 256 * 1024, NEWLINE_MS = 1000 };

/* Both are set by full_sync_open. A snapshot is written to `temporary_path`, and renamed to
 * `unloaded_path` when it is complete. */
static char temporary_path[64];
static char unloaded_path[64];
static const char *path; /* of the current snapshot; used by the thread of primary_link.c */

/* The replication ID of a snapshot that has failed to load after the keys had been deleted. The
 * node's files still have those keys. Empty: there is none. For the thread of primary_link.c. */
static char failed_id[JOURNAL_ID_LEN + 1];

static _Atomic int64_t arrived_offset = -1; /* written by the thread of primary_link.c */
static atomic_bool has_reconnected;         /* set by any thread, cleared by full_sync_run */

/* The socket of the primary that waits while its snapshot is loaded; guarded by mutex. */
static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER;
static struct {
    struct transport *transport; /* NULL: none */
    int64_t newline_ms;
} loading;

/* ---- Receiving ---- */

struct transfer {
    struct primary_socket *socket;
    int file;
    int64_t length; /* -1: a mark says where it ends */
    char mark[MARK_LEN];
    int64_t received;
    struct buffer head; /* the first RDB_HEADER_LEN bytes */
    bool is_unreadable; /* this server can't read such a snapshot */
    bool lacks_space;   /* the file could not be written */
    struct error *error;
};

/* "$EOF:<mark>" or "$<length>" */
static bool full_sync_parse_length(struct transfer *transfer, const char *line)
{
    if (strncmp(line, "$EOF:", 5) == 0 && strlen(line + 5) == MARK_LEN) {
        memcpy(transfer->mark, line + 5, MARK_LEN);
        transfer->length = -1;
        return true;
    }
    if (line[0] == '$' && number_parse(bytes_of(line + 1), &transfer->length) &&
        transfer->length >= 0)
        return true;
    return error_set(
        transfer->error, "the primary sent this reply instead of a snapshot: %s", line);
}

/* Whether the first bytes of the snapshot are those of a version that can be read. */
static bool full_sync_check_header(struct transfer *transfer, const char *data, size_t len)
{
    struct buffer *head = &transfer->head;
    size_t missing = RDB_HEADER_LEN - head->len;
    buffer_append(head, data, len < missing ? len : missing);
    if (missing == 0 || head->len < RDB_HEADER_LEN)
        return true;
    struct rdb_reader reader;
    rdb_reader_init(&reader,
        &(struct rdb_reader_options){ .memory = buffer_bytes(head),
            .any_version = config_number(CONFIG_RDB_VERSION_CHECK) == CONFIG_ALL_VERSIONS });
    transfer->is_unreadable = !rdb_read_header(&reader, transfer->error);
    rdb_reader_free(&reader);
    return !transfer->is_unreadable;
}

static bool full_sync_write(struct transfer *transfer, size_t len)
{
    struct buffer *input = &transfer->socket->input;
    size_t done = 0;
    if (!full_sync_check_header(transfer, input->data, len))
        return false;
    while (done < len) {
        ssize_t written = write(transfer->file, input->data + done, len - done);
        if (written < 0 && errno == EINTR)
            continue;
        transfer->lacks_space = written < 0;
        if (written < 0)
            return error_set(transfer->error, "cannot write %s: %s", path, strerror(errno));
        done += (size_t)written;
    }
    transfer->received += (int64_t)len;
    buffer_consume(input, len);
    primary_link_set_sync_progress(transfer->length < 0 ? 0 : transfer->length, transfer->received);
    return true;
}

/* Writes the input to the file. *done: the snapshot is complete; bytes after it stay in the
 * input. */
static bool full_sync_take_input(struct transfer *transfer, bool *done)
{
    struct buffer *input = &transfer->socket->input;
    if (transfer->length >= 0) {
        int64_t missing = transfer->length - transfer->received;
        bool all = (int64_t)input->len >= missing;
        *done = all;
        return full_sync_write(transfer, all ? (size_t)missing : input->len);
    }
    char *end =
        input->len >= MARK_LEN ? memmem(input->data, input->len, transfer->mark, MARK_LEN) : NULL;
    *done = end != NULL;
    if (!end)
        return input->len < MARK_LEN || full_sync_write(transfer, input->len - (MARK_LEN - 1));
    if (!full_sync_write(transfer, (size_t)(end - input->data)))
        return false;
    buffer_consume(input, MARK_LEN);
    return true;
}

static bool full_sync_receive(struct transfer *transfer)
{
    bool done = false;
    char line[PRIMARY_LINE_MAX];
    if (!primary_socket_read_line(transfer->socket, line, transfer->error) ||
        !full_sync_parse_length(transfer, line))
        return false;
    for (;;) {
        if (!full_sync_take_input(transfer, &done))
            return false;
        if (done)
            return true;
        switch (primary_socket_receive(
            transfer->socket, CHUNK, PRIMARY_REPL_TIMEOUT, transfer->error)) {
        case PRIMARY_BROKEN:
            return false;
        case PRIMARY_NOTHING:
            return error_set(transfer->error,
                "no data has arrived for %d ms while receiving the snapshot (repl-timeout)",
                primary_socket_timeout_ms());
        case PRIMARY_GOT:
            break;
        }
    }
}

static enum full_sync_result full_sync_receive_file(
    struct primary_socket *socket, bool *lacks_space, struct error *error)
{
    struct transfer transfer = { .socket = socket, .error = error };
    transfer.file = open(path, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0644);
    if (transfer.file < 0) {
        error_set(error, "cannot create the file %s for the snapshot of the primary: %s", path,
            strerror(errno));
        return FULL_SYNC_UNSTORED;
    }
    int64_t start = clock_monotonic_ms();
    bool ok = full_sync_receive(&transfer);
    close(transfer.file);
    buffer_free(&transfer.head);
    *lacks_space = transfer.lacks_space;
    if (!ok)
        return transfer.is_unreadable ? FULL_SYNC_UNREADABLE
               : transfer.lacks_space ? FULL_SYNC_UNSTORED
                                      : FULL_SYNC_BROKEN;
    log_write(LOG_NOTICE, "Received %lld bytes of data from the primary in %.3f seconds",
        (long long)transfer.received, (double)(clock_monotonic_ms() - start) / 1000);
    return FULL_SYNC_DONE;
}

/* ---- Loading ---- */

static void full_sync_set_loading(struct transport *transport)
{
    pthread_mutex_lock(&mutex);
    loading.transport = transport;
    loading.newline_ms = clock_monotonic_ms();
    pthread_mutex_unlock(&mutex);
}

void full_sync_tick(void)
{
    int64_t now = clock_monotonic_ms();
    pthread_mutex_lock(&mutex);
    if (loading.transport && now - loading.newline_ms >= NEWLINE_MS) {
        loading.newline_ms = now;
        /* A write that has failed can't be followed by other bytes. The thread will notice the
         * broken connection after loading. */
        if (transport_write(loading.transport, BYTES("\n")) < 0) {
            shutdown(loading.transport->fd, SHUT_WR);
            loading.transport = NULL;
        }
    }
    pthread_mutex_unlock(&mutex);
}

static bool full_sync_has_files(void)
{
    char *name = config_text(CONFIG_DBFILENAME);
    bool has_files = config_is(CONFIG_APPENDONLY) || !path_is_missing(name);
    free(name);
    return has_files;
}

/* Replaces the data by that of the file. In the meantime the journal has a new, random replication
 * ID, so that a snapshot that is made now is not mistaken for a snapshot of the old or the new
 * data. */
static bool full_sync_load(struct journal *journal, const struct stream_position *position,
    uint64_t generation, struct error *error)
{
    /* Replicas that are waiting for a snapshot have compared their data with the old data. */
    replicas_close_all("the data is being replaced with the primary's");
    aof_switch_off(NULL);
    journal_backlog_stop(journal);
    journal_restart(journal, NULL, 0);
    if (data_set_count_keys() > 0 && full_sync_has_files())
        memcpy(failed_id, position->id, sizeof failed_id);
    if (!persistence_load_rdb(path, error))
        return false;
    failed_id[0] = '\0';
    journal_backlog_start(journal);
    journal_restart(journal, position->id, position->offset);
    data_set_set_contact_ms(0);
    primary_link_set_behind(true);                 /* writes may have arrived during the load */
    role_set_synced(generation, position->offset); /* the append-only file says so, too */
    aof_switch_restart();
    return true;
}

/* Loading changes no key, so no save point would be reached. Without a file, a restart would lose
 * the data, or bring back the old data. */
static void full_sync_keep_file(void)
{
    struct error error;
    if (!config_text_is_set(CONFIG_SAVE)) {
        rdb_save_mark_unsaved(); /* save points may be set later */
    } else if (!rdb_save_adopt(path, &error)) {
        log_write(LOG_WARNING, "Cannot keep the snapshot of the primary: %s", error.text);
        rdb_save_begin(true, NULL, NULL, NULL);
    }
}

static bool full_sync_keep_data(const struct journal *journal, uint64_t keys, struct error *error)
{
    char name[RDB_COPY_NAME_MAX];
    uint64_t own = data_set_count_keys();
    struct journal_history history = journal_history(journal);
    if (!rdb_copy_save(persistence_snapshotter(), name, error))
        return false;
    log_write(LOG_WARNING,
        "The primary has %llu keys, but may lack data that this replica has. The %llu keys and the "
        "functions of this replica were saved as %s before the full resynchronization",
        (unsigned long long)keys, (unsigned long long)own, name);
    if (own > 0)
        rdb_copy_note(name, own, history.id, journal_offset(journal));
    return true;
}

/* A snapshot that was received but not loaded may have the last copy of the primary's keys. */
static void full_sync_report_unloaded(void)
{
    struct origin origin;
    struct error ignored;
    uint64_t keys = 0;
    if (access(unloaded_path, F_OK) != 0)
        return;
    origin_read(unloaded_path, &origin);
    data_set_check_rdb(unloaded_path, false, &keys, &ignored);
    rdb_copy_note(unloaded_path, keys, origin.id, origin.offset);
    log_write(LOG_WARNING,
        "The snapshot received from the primary may contain keys that are in no other file on this "
        "node, so it has been kept as %s",
        unloaded_path);
}

/* Makes room for a newer snapshot, which is at `position`. The kept one is deleted only if the
 * primary still has all its writes. */
static void full_sync_retire_unloaded(const struct stream_position *position)
{
    char name[RDB_COPY_NAME_MAX];
    struct origin origin;
    if (access(unloaded_path, F_OK) != 0)
        return;
    bool is_needed = !origin_read(unloaded_path, &origin) || strcmp(origin.id, position->id) != 0 ||
                     origin.offset > position->offset;
    if (is_needed && !rdb_copy_adopt(unloaded_path, name))
        return;
    if (is_needed)
        log_write(LOG_WARNING,
            "The primary may lack some of the data in %s, so that file was renamed to %s",
            unloaded_path, name);
    else
        unlink(unloaded_path);
    rdb_copy_note_moved(unloaded_path, is_needed ? name : NULL);
}

/* If the primary has another history than at the failed load, the files may have the only usable
 * copy. Their keys can be compared and saved once a restart has loaded them. */
static bool full_sync_check_files(const struct stream_position *position, struct error *error)
{
    if (data_set_synced_offset() >= 0) /* it has been promoted since */
        failed_id[0] = '\0';
    return failed_id[0] == '\0' || strcmp(failed_id, position->id) == 0 ||
           error_set(error,
               "an earlier snapshot has failed to load, and the files of this replica may have "
               "keys that the primary has lost since. Restart this replica, so that it loads them");
}

void full_sync_open(void)
{
    long long port = config_number(config_port_id(false));
    snprintf(temporary_path, sizeof(temporary_path), "temp-full-sync-%lld.rdb", port);
    snprintf(unloaded_path, sizeof(unloaded_path), "unloaded-snapshot-%lld.rdb", port);
    unlink(temporary_path);
    full_sync_report_unloaded();
}

int64_t full_sync_arrived_offset(void)
{
    return atomic_load(&arrived_offset);
}

void full_sync_note_reconnection(void)
{
    atomic_store(&has_reconnected, true);
}

bool full_sync_primary_may_have_restarted(void)
{
    return atomic_load(&has_reconnected);
}

static enum full_sync_result full_sync_prepare(
    const struct journal *journal, struct full_sync_guard guard, int *database, struct error *error)
{
    uint64_t keys = 0;
    struct origin origin = {};
    /* A replica without keys has nothing to lose, so it doesn't read the file twice. */
    if (!data_set_check_rdb(path, data_set_count_keys() > 0, &keys, error))
        return FULL_SYNC_UNREADABLE;
    if (!origin_read(path, &origin)) {
        error_set(error, "cannot read the auxiliary fields of %s", path);
        return FULL_SYNC_UNREADABLE;
    }
    *database = origin.database;
    if (guard.refuses_empty && keys == 0 && origin.is_from_slotd)
        return FULL_SYNC_EMPTY;
    return guard.must_save && !full_sync_keep_data(journal, keys, error) ? FULL_SYNC_UNSAVED
                                                                         : FULL_SYNC_DONE;
}

/* A snapshot that includes all of this node's writes may be the last copy of any later writes, so
 * once it has been received, a promotion waits until it is loaded. With any other snapshot, a
 * promotion keeps this node's data for as long as possible. */
static enum full_sync_result full_sync_replace_data(struct journal *journal,
    const struct stream_position *position, uint64_t generation, struct full_sync_guard guard,
    int *database, struct error *error)
{
    enum full_sync_result result =
        guard.must_save ? full_sync_prepare(journal, guard, database, error) : FULL_SYNC_DONE;
    if (result != FULL_SYNC_DONE)
        return result;
    atomic_store(&arrived_offset, position->offset);
    if (!role_begin_load(generation)) {
        atomic_store(&arrived_offset, -1);
        return FULL_SYNC_STOPPED;
    }
    if (!guard.must_save)
        result = full_sync_prepare(journal, guard, database, error);
    if (result == FULL_SYNC_DONE) {
        log_write(LOG_NOTICE, "Loading DB in memory");
        if (full_sync_load(journal, position, generation, error))
            full_sync_keep_file(); /* before a promoted node could save newer data */
        else
            result = FULL_SYNC_UNLOADED;
    }
    atomic_store(&arrived_offset, -1);
    role_end_load();
    return result;
}

enum full_sync_result full_sync_run(struct primary_socket *socket, struct journal *journal,
    const struct stream_position *position, uint64_t generation, struct full_sync_guard guard,
    int *database, struct error *error)
{
    atomic_store(&has_reconnected, false);
    if (!full_sync_check_files(position, error))
        return FULL_SYNC_FILES_AT_RISK;
    bool lacks_space = false, is_kept = false;
    path = temporary_path;
    enum full_sync_result result = full_sync_receive_file(socket, &lacks_space, error);
    full_sync_set_loading(&socket->transport);
    if (result == FULL_SYNC_DONE || lacks_space)
        full_sync_retire_unloaded(position);
    if (result == FULL_SYNC_DONE) {
        if (path_is_missing(unloaded_path) && rename(path, unloaded_path) == 0)
            path = unloaded_path;
        while (!persistence_begin_reload())
            usleep(1000);
        if (persistence_reload_sequence() != guard.reload_sequence + 1)
            guard.must_save |= data_set_count_keys() > 0; /* other data was compared */
        result = full_sync_replace_data(journal, position, generation, guard, database, error);
        persistence_end_reload();
        bool is_last_attempt = role_generation() != generation || pause_is_for(PAUSE_SHUTDOWN);
        /* A shutdown that began during the load may not save the new data. */
        bool may_stay_unsaved = pause_is_for(PAUSE_SHUTDOWN);
        is_kept = path == unloaded_path && (result == FULL_SYNC_UNLOADED || may_stay_unsaved ||
                                               (result != FULL_SYNC_DONE && is_last_attempt));
    }
    full_sync_set_loading(NULL);
    if (is_kept)
        full_sync_report_unloaded();
    else
        unlink(path);
    return result;
}
