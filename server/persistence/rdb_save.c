/* A save is requested by a save point, SAVE, BGSAVE or a shutdown. The snapshotter makes one at a
 * time, and at most one more is scheduled. The executors count changes; the changes since the last
 * save are those after the moment of its snapshot. */
#include "server/persistence/rdb_save.h"

#include "server/config/config.h"
#include "server/persistence/data_set.h"
#include "server/persistence/file_shard.h"
#include "server/request/condition.h"
#include "server/request/executor.h"
#include "server/script/libraries.h"
#include "server/snapshot/rdb_file.h"
#include "server/snapshot/snapshot_file.h"
#include "server/sys/clock.h"
#include "server/sys/log.h"

#include "common/memory.h"
#include "common/number.h"
#include "common/words.h"
#include <pthread.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <sys/param.h>
#include <unistd.h>

enum { RETRY_SECONDS = 5 /* after a save that failed */ };

#define ALREADY_SAVING "ERR Background save already in progress"

static struct snapshotter *snapshotter; /* set by rdb_save_open, constant afterwards */

/* The functions to call with the result of a save. */
struct save {
    struct save *next;
    rdb_save_done_fn *done;
    void *context;
};

/* Guarded by mutex. */
static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER;
static struct {
    bool saving, save_wanted; /* a file is being written; another save is scheduled after it */
    struct save *wanted_by;   /* the callbacks of the scheduled save */
    const struct snapshot_target *target; /* of the running save */
    bool cancelled;                       /* the running save was cancelled: not a failure */
    bool is_awaited;                      /* a caller is waiting for the running save */
    void (*begun)(void *context);         /* to call when its snapshot begins, or NULL */
    void *begun_context;
    bool follows_flush, next_follows_flush; /* the running save, and the next one */
    bool last_cancelled, last_ok;
    int64_t last_save, last_try, started; /* Unix seconds */
    int64_t last_seconds;                 /* -1: none yet */
    uint64_t loaded_changes, promoted_changes, saved_changes, started_changes;
    uint64_t saves, failures, last_copied;
    int64_t refusing_since; /* monotonic ms: since when clients can't write; 0: they can */
} state = { .last_ok = true, .last_seconds = -1 };

/* Of the running save; shared with the snapshotter. This file changes it only under mutex. */
static _Atomic enum snapshot_file_stage stage;

static uint64_t rdb_save_count_changes(void)
{
    uint64_t sum = 0;
    for (unsigned i = 0; i < executor_count(); i++)
        sum += atomic_load_explicit(&executor_at(i)->counters.changes, memory_order_relaxed);
    return sum;
}

void rdb_save_open(struct snapshotter *the_snapshotter)
{
    snapshotter = the_snapshotter;
    state.last_save = clock_unix_ms() / 1000;
}

void rdb_save_data_loaded(void)
{
    pthread_mutex_lock(&mutex);
    state.last_save = clock_unix_ms() / 1000;
    state.loaded_changes = state.saved_changes = rdb_save_count_changes();
    pthread_mutex_unlock(&mutex);
}

void rdb_save_note_promotion(void)
{
    pthread_mutex_lock(&mutex);
    state.promoted_changes = rdb_save_count_changes();
    pthread_mutex_unlock(&mutex);
}

/* Only differences between the counts are used, so they may wrap around. */
void rdb_save_mark_unsaved(void)
{
    uint64_t count = data_set_count_keys() + libraries_count();
    pthread_mutex_lock(&mutex);
    state.saved_changes -= count;
    state.started_changes -= count;
    pthread_mutex_unlock(&mutex);
}

bool rdb_save_adopt(const char *path, struct error *error)
{
    /* A save of the previous data must not rename its file over this one. */
    while (atomic_load(&stage) == SNAPSHOT_FILE_RENAMING)
        usleep(1000);
    char *name = config_text(CONFIG_DBFILENAME);
    bool ok = rdb_file_rename(path, name, error);
    free(name);
    if (!ok)
        return false;
    rdb_save_data_loaded();
    file_shard_note_loaded(SHARD_FILE_RDB);
    return true;
}

void rdb_save_reset_stats(void)
{
    pthread_mutex_lock(&mutex);
    state.saves = 0;
    pthread_mutex_unlock(&mutex);
}

struct rdb_save_figures rdb_save_figures(void)
{
    int64_t now = clock_unix_ms() / 1000;
    pthread_mutex_lock(&mutex);
    struct rdb_save_figures figures = { .saving = state.saving,
        .last_ok = state.last_ok,
        .changes = rdb_save_count_changes() - state.saved_changes,
        .changes_since_load = rdb_save_count_changes() - state.loaded_changes,
        .own_changes = rdb_save_count_changes() - MAX(state.loaded_changes, state.promoted_changes),
        .saves = state.saves,
        .failures = state.failures,
        .last_copied = state.last_copied,
        .last_save = state.last_save,
        .last_seconds = state.last_seconds,
        .current_seconds = state.saving ? now - state.started : -1 };
    pthread_mutex_unlock(&mutex);
    return figures;
}

/* ---- A save ---- */

/* mutex is held. */
static void rdb_save_report_begin(void)
{
    if (state.begun)
        state.begun(state.begun_context);
    state.begun = NULL;
}

static bool rdb_save_begins(void *context, struct error *error)
{
    bool loading = condition_all() & CONDITION_LOADING;
    pthread_mutex_lock(&mutex);
    state.started_changes = rdb_save_count_changes();
    state.cancelled = state.cancelled || loading;
    rdb_save_report_begin();
    pthread_mutex_unlock(&mutex);
    return !loading || error_set(error, "the data is being loaded");
}

/* Refuses writes after a failed save, if the configuration says so. mutex is held. */
static void rdb_save_update_condition(void)
{
    bool refuses = !state.last_ok && config_is(CONFIG_STOP_WRITES_ON_BGSAVE_ERROR) &&
                   config_text_is_set(CONFIG_SAVE);
    if (!refuses)
        state.refusing_since = 0;
    else if (state.refusing_since == 0)
        state.refusing_since = clock_monotonic_ms();
    condition_set(CONDITION_RDB_FAILING, refuses);
}

int64_t rdb_save_refusing_ms(void)
{
    pthread_mutex_lock(&mutex);
    int64_t since = state.refusing_since;
    pthread_mutex_unlock(&mutex);
    return since == 0 ? 0 : clock_monotonic_ms() - since;
}

static void rdb_save_start(struct save *save);

/* Uses redis-server's wording, which programs that watch the log search for. */
static void rdb_save_log_result(const struct error *error, bool is_awaited)
{
    if (error) {
        log_write(LOG_WARNING, "%s: %s",
            is_awaited ? "Error trying to save the DB" : "Background saving error", error->text);
        return;
    }
    log_write(LOG_NOTICE, "DB saved on disk");
    if (!is_awaited)
        log_write(LOG_NOTICE, "Background saving terminated with success");
}

static void rdb_save_record_result(const struct error *error, bool is_awaited)
{
    int64_t now = clock_unix_ms() / 1000;
    uint64_t copied = snapshotter_progress(snapshotter).copied;
    pthread_mutex_lock(&mutex);
    state.last_copied = copied;
    state.target = NULL;
    state.cancelled |= atomic_exchange(&stage, SNAPSHOT_FILE_WRITING) == SNAPSHOT_FILE_ABANDONED;
    state.last_ok = !error || (state.last_ok && (is_awaited || state.cancelled));
    state.last_cancelled = error && state.cancelled;
    state.failures = error ? state.failures + !state.cancelled : 0;
    state.cancelled = false;
    state.last_seconds = now - state.started;
    if (!error) {
        state.last_save = now;
        state.saved_changes = state.started_changes;
        state.saves++;
    }
    bool again = state.save_wanted;
    struct save *waiting = state.wanted_by;
    state.save_wanted = false;
    state.wanted_by = NULL;
    state.saving = again;
    state.is_awaited = waiting != NULL;
    rdb_save_update_condition();
    rdb_save_report_begin();
    pthread_mutex_unlock(&mutex);
    rdb_save_log_result(error, is_awaited);
    if (again)
        rdb_save_start(waiting);
}

static void rdb_save_done(void *context, const struct error *error)
{
    struct save *save = context;
    if (!error)
        file_shard_note_written(SHARD_FILE_RDB);
    rdb_save_record_result(error, save != NULL);
    while (save) {
        struct save *next = save->next;
        save->done(save->context, error);
        free(save);
        save = next;
    }
}

/* `saving` is already set. save: the callbacks that wait for it, or NULL. */
static void rdb_save_start(struct save *save)
{
    char *path = config_text(CONFIG_DBFILENAME);
    struct snapshot_target *target =
        snapshot_file_create(&(struct snapshot_file_options){ .path = path,
            .begin = rdb_save_begins,
            .done = rdb_save_done,
            .context = save,
            .stage = &stage });
    pthread_mutex_lock(&mutex);
    state.started = state.last_try = clock_unix_ms() / 1000;
    state.target = target;
    state.follows_flush = state.next_follows_flush;
    state.next_follows_flush = false;
    pthread_mutex_unlock(&mutex);
    snapshotter_request(snapshotter, target);
    free(path);
}

bool rdb_save_begin(bool schedule, rdb_save_done_fn *done, void *context, struct error *error)
{
    struct save *save = NULL;
    pthread_mutex_lock(&mutex);
    bool busy = state.saving;
    if (done && (schedule || !busy)) {
        save = memory_alloc(sizeof(*save));
        *save = (struct save){ .done = done, .context = context };
    }
    if (busy && schedule) {
        state.save_wanted = true;
        if (save) {
            save->next = state.wanted_by;
            state.wanted_by = save;
        }
    }
    if (!busy)
        state.is_awaited = save != NULL;
    state.saving = true;
    pthread_mutex_unlock(&mutex);
    if (busy)
        return schedule || error_set(error, ALREADY_SAVING);
    rdb_save_start(save);
    return true;
}

bool rdb_save_begin_background(void (*begun)(void *context), void *context, struct error *error)
{
    pthread_mutex_lock(&mutex);
    bool busy = state.saving;
    if (!busy) {
        state.saving = true;
        state.is_awaited = false;
        state.begun = begun;
        state.begun_context = context;
    }
    pthread_mutex_unlock(&mutex);
    if (busy)
        return error_set(error, ALREADY_SAVING);
    rdb_save_start(NULL);
    return true;
}

bool rdb_save_must_wait(void)
{
    return rdb_save_figures().saving || snapshotter_is_running(snapshotter);
}

/* The save of an earlier flush continues: its client must not get OK while the old file exists. */
bool rdb_save_after_flush(rdb_save_done_fn *done, void *context)
{
    bool saves = config_text_is_set(CONFIG_SAVE);
    pthread_mutex_lock(&mutex);
    if (state.target && !state.follows_flush) {
        state.cancelled = true;
        snapshotter_cancel_one(snapshotter, state.target, "FLUSHALL has deleted the data");
    }
    state.next_follows_flush |= saves;
    pthread_mutex_unlock(&mutex);
    return saves && rdb_save_begin(true, done, context, NULL);
}

bool rdb_save_cancel_background(void)
{
    pthread_mutex_lock(&mutex);
    enum snapshot_file_stage found = SNAPSHOT_FILE_WRITING;
    bool ends = state.saving && !state.is_awaited &&
                (atomic_compare_exchange_strong(&stage, &found, SNAPSHOT_FILE_ABANDONED) ||
                    found == SNAPSHOT_FILE_ABANDONED);
    bool unschedules = state.save_wanted && !state.wanted_by;
    if (ends && state.target) /* don't wait for its next write */
        snapshotter_cancel_one(snapshotter, state.target, "the save was cancelled");
    if (unschedules)
        state.save_wanted = false;
    pthread_mutex_unlock(&mutex);
    return ends || unschedules;
}

/* ---- Save points ---- */

/* Whether a save point is reached, or no client can write because the last save has failed: then no
 * save point may ever be reached. The text of `save` is pairs of seconds and changes. */
static bool rdb_save_is_due(int64_t now, bool is_outdated)
{
    pthread_mutex_lock(&mutex);
    uint64_t changed = rdb_save_count_changes() - state.saved_changes;
    int64_t elapsed = now - state.last_save;
    bool may = !state.saving && (state.last_ok || now - state.last_try > RETRY_SECONDS);
    pthread_mutex_unlock(&mutex);
    if (!may || condition_all() & CONDITION_RDB_FAILING)
        return may;
    if (is_outdated)
        return config_text_is_set(CONFIG_SAVE);
    if (changed == 0)
        return false;
    char *text = config_text(CONFIG_SAVE);
    struct words points;
    bool due = false;
    if (words_split(bytes_of(text), &points)) {
        for (size_t i = 0; i + 1 < points.count; i += 2) {
            int64_t seconds = 0, changes = 0;
            due = due || (number_parse(points.items[i], &seconds) &&
                             number_parse(points.items[i + 1], &changes) && elapsed > seconds &&
                             changed >= (uint64_t)changes);
        }
        words_free(&points);
    }
    free(text);
    return due;
}

/* Set by the thread that loads a snapshot; any thread clears it after a promotion. */
static atomic_bool has_failed_load;

void rdb_save_note_load(bool has_succeeded)
{
    atomic_store(&has_failed_load, !has_succeeded);
}

bool rdb_save_is_suspended(void)
{
    if (!(condition_all() & CONDITION_REPLICA))
        atomic_store(&has_failed_load, false);
    return atomic_load(&has_failed_load);
}

void rdb_save_if_due(int64_t now, bool is_outdated)
{
    if (rdb_save_is_suspended() || !rdb_save_is_due(now, is_outdated))
        return;
    log_write(LOG_NOTICE, condition_all() & CONDITION_RDB_FAILING
                              ? "The last save failed. Trying again..."
                          : is_outdated ? "The shard ID has changed. Saving..."
                                        : "Save point reached. Saving...");
    rdb_save_begin(false, NULL, NULL, NULL);
}

void rdb_save_config_changed(void)
{
    pthread_mutex_lock(&mutex);
    rdb_save_update_condition();
    pthread_mutex_unlock(&mutex);
}

/* ---- At shutdown ---- */

void rdb_save_cancel(const char *reason)
{
    pthread_mutex_lock(&mutex);
    state.cancelled = state.saving;
    pthread_mutex_unlock(&mutex);
    snapshotter_cancel(snapshotter, reason);
}

bool rdb_save_was_cancelled(void)
{
    pthread_mutex_lock(&mutex);
    bool cancelled = state.last_cancelled;
    pthread_mutex_unlock(&mutex);
    return cancelled;
}

bool rdb_save_begin_last(bool save, rdb_save_done_fn *done, void *context)
{
    if (condition_all() & CONDITION_LOADING || rdb_save_is_suspended() ||
        (!save && !config_text_is_set(CONFIG_SAVE)))
        return false;
    rdb_save_cancel("the server is shutting down"); /* a running save has older data */
    return rdb_save_begin(true, done, context, NULL);
}
