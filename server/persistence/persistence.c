/* Snapshots are requested by saves (rdb_save.c), by rewrites of the AOF, and for replicas; the
 * snapshotter makes one after another, and serves requests together that arrive together. Ten times
 * a second worker 0 checks whether a save or a rewrite is due, and whether the AOF can be written
 * and keeps up. This file also decides which files are read, and when; data_set.c reads them. */
#include "server/persistence/persistence.h"

#include "server/cluster/current_view.h"
#include "server/config/config.h"
#include "server/persistence/aof_switch.h"
#include "server/persistence/data_set.h"
#include "server/persistence/file_shard.h"
#include "server/persistence/rdb_copy.h"
#include "server/persistence/rdb_save.h"
#include "server/request/condition.h"
#include "server/request/executor.h"
#include "server/request/info.h"
#include "server/script/libraries.h"
#include "server/snapshot/rdb_file.h"
#include "server/snapshot/snapshot_file.h"
#include "server/stats/stats.h"
#include "server/sys/clock.h"
#include "server/sys/log.h"
#include "server/sys/memory_usage.h"
#include "server/sys/periodic.h"

#include "common/memory.h"
#include "common/path.h"
#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

enum {
    /* the AOF may be this far behind the journal before writes must wait */
    BEHIND_BYTES = 64 * 1024 * 1024,
    CAUGHT_UP_BYTES = 16 * 1024 * 1024,
};

/* Set by persistence_open, constant afterwards. */
static struct journal *journal;
static struct aof *aof;
static struct snapshotter *snapshotter;
static int (*stream_database)(void);

static atomic_bool rewriting; /* the AOF is being rewritten; any thread */

/* Where the data came from when it was loaded last, for INFO: "aof", "rdb", "primary" or "nothing";
 * "other": from files of another shard. */
static _Atomic(const char *) loaded_from = "nothing";
static _Atomic int64_t loaded_ms;    /* monotonic: when that was */
static _Atomic uint64_t loaded_keys; /* at the end of the load at startup */

struct aof *persistence_aof(void)
{
    return aof;
}

struct snapshotter *persistence_snapshotter(void)
{
    return snapshotter;
}

/* ---- Rewriting the AOF ---- */

static atomic_bool
    rewrite_has_begun; /* from persistence_rewrite_begins until the rewrite is done */
/* journal_count_omissions() when the last rewrite began, and when the last successful one did. */
static _Atomic uint64_t omissions_at_begin, omissions_in_base;

static bool persistence_rewrite_begins(void *context, struct error *error)
{
    atomic_store(&omissions_at_begin, journal_count_omissions(journal));
    atomic_store(&rewrite_has_begun, true);
    int db = condition_all() & CONDITION_REPLICA ? stream_database() : JOURNAL_NO_DB;
    return aof_rewrite_begin(aof, journal_offset(journal), db, error);
}

/* Called when the AOF has been turned off again, or has stayed on. */
static void persistence_end_rewrite(void *arg)
{
    atomic_store(&rewriting, false);
}

static void persistence_rewrite_done(void *context, const struct error *error)
{
    struct error failure = { "" };
    bool ok = !error && aof_rewrite_finish(aof, &failure);
    if (!atomic_exchange(&rewrite_has_begun, false))
        aof_rewrite_fail_early(aof);
    if (error)
        aof_rewrite_abort(aof);
    if (ok) {
        file_shard_note_written(SHARD_FILE_AOF);
        atomic_store(&omissions_in_base, atomic_load(&omissions_at_begin));
        log_write(LOG_NOTICE, "Background AOF rewrite finished successfully");
    } else {
        log_write(LOG_WARNING, "Background AOF rewrite terminated with error: %s",
            error ? error->text : failure.text);
    }
    if (!config_is(CONFIG_APPENDONLY))
        aof_switch_off_soon();
    if (!aof_switch_wait(persistence_end_rewrite, NULL))
        persistence_end_rewrite(NULL);
}

static bool persistence_begin_rewrite(struct error *error)
{
    if (atomic_exchange(&rewriting, true))
        return error_set(error, "ERR Background append only file rewriting already in progress");
    log_write(LOG_NOTICE, "Rewriting the append-only file");
    snapshotter_request(snapshotter,
        snapshot_file_create(&(struct snapshot_file_options){ .path = aof_rewrite_path(aof),
            .aof_base = true,
            .begin = persistence_rewrite_begins,
            .done = persistence_rewrite_done }));
    return true;
}

static bool persistence_start_aof_if_safe(struct error *error)
{
    if (rdb_save_is_suspended())
        return error_set(error, "this replica is empty because it could not load its primary's "
                                "snapshot, and a rewrite would delete its previous data");
    return aof_switch_on(error);
}

bool persistence_rewrite_aof(bool *scheduled, struct error *error)
{
    struct snapshot_progress progress = snapshotter_progress(snapshotter);
    *scheduled = progress.running;
    /* With `appendonly no` it is on only until the rewrite ends (persistence_rewrite_done). */
    return (aof_is_on(aof) || persistence_start_aof_if_safe(error)) &&
           persistence_begin_rewrite(error);
}

/* ---- Ten times per second ---- */

/* A primary that has loaded the files of another shard leaves them as they are until it has
 * accepted a write, so that a replica still replaces it after a further restart. */
static bool persistence_names_wrong_shard(enum shard_file file)
{
    return file_shard_is_outdated(file) &&
           (strcmp(atomic_load(&loaded_from), "other") != 0 ||
               condition_all() & CONDITION_REPLICA || rdb_save_figures().changes > 0);
}

/* Whether a promoted replica has made changes of its own, on which its new writes may depend. */
static bool persistence_aof_lacks_changes(void)
{
    return !(condition_all() & CONDITION_REPLICA) &&
           journal_count_omissions(journal) != atomic_load(&omissions_in_base);
}

static bool persistence_must_rewrite(void)
{
    return aof_rewrite_is_due(aof, (int)config_number(CONFIG_AUTO_AOF_REWRITE_PERCENTAGE),
               config_number(CONFIG_AUTO_AOF_REWRITE_MIN_SIZE)) ||
           (aof_rewrite_is_possible(aof) &&
               (persistence_names_wrong_shard(SHARD_FILE_AOF) || persistence_aof_lacks_changes()));
}

/* Until its cluster state is first ok, a node accepts only commands without keys, such as FUNCTION
 * LOAD. Those are no reason for a replica with more data to give up (replication/lost_data.c). */
static bool persistence_has_served(void)
{
    const struct cluster_view *view = current_view_hold();
    bool has_served = view == NULL || !view->starting;
    current_view_release(view);
    return has_served;
}

/* Written by worker 0: the changes from before it served as a primary, and when that began
 * (monotonic; 0: not yet). */
static _Atomic uint64_t early_changes;
static _Atomic int64_t serving_since_ms;

static void persistence_watch_start(void)
{
    uint64_t changes = rdb_save_figures().changes_since_load;
    if (condition_all() & CONDITION_REPLICA) {
        atomic_store(&early_changes, 0);
        atomic_store(&serving_since_ms, 0);
    } else if (!persistence_has_served()) {
        atomic_store(&early_changes, changes);
    } else if (atomic_load(&serving_since_ms) == 0) {
        atomic_store(&serving_since_ms, clock_monotonic_ms());
    }
}

static uint64_t persistence_count_served_changes(void)
{
    uint64_t early = atomic_load(&early_changes), all = rdb_save_figures().changes_since_load;
    return persistence_has_served() && all > early ? all - early : 0;
}

static void persistence_tick(struct executor *executor, unsigned worker, unsigned workers)
{
    if (condition_all() & CONDITION_LOADING)
        return;
    persistence_watch_start();
    condition_set(CONDITION_AOF_FAILING, aof_errno(aof) != 0 || aof_lacks_data(aof));
    aof_switch_retry_if_due();
    int64_t lag = aof_is_on(aof) ? aof_lag(aof) : 0;
    if (lag > BEHIND_BYTES && aof_errno(aof) != 0)
        aof_switch_renew_soon();
    if (lag > BEHIND_BYTES)
        condition_set(CONDITION_AOF_BEHIND, true);
    else if (lag < CAUGHT_UP_BYTES && condition_all() & CONDITION_AOF_BEHIND)
        condition_set(CONDITION_AOF_BEHIND, false);
    data_set_note_use(
        !(condition_all() & (CONDITION_CLUSTER_DOWN | CONDITION_STALE)), clock_monotonic_ms());
    /* After CLUSTER RESET, an empty file must not replace the last one any earlier than usual. */
    rdb_save_if_due(executor->now / 1000,
        persistence_names_wrong_shard(SHARD_FILE_RDB) && data_set_count_keys() > 0);
    if (!atomic_load(&rewriting) && persistence_must_rewrite())
        persistence_begin_rewrite(NULL);
}

/* ---- Loading ---- */

/* The file left by a killed save may be large, and the disk may be full. */
static void persistence_remove_rests(void)
{
    char *path = config_text(CONFIG_DBFILENAME);
    rdb_file_remove_rest(path);
    rdb_file_remove_rest(aof_rewrite_path(aof));
    rdb_copy_remove_rests();
    free(path);
}

/* *found: there is an RDB file. */
static bool persistence_load_dump(bool is_replica, bool *found, struct error *error)
{
    char *path = config_text(CONFIG_DBFILENAME);
    *found = !path_is_missing(path);
    bool ok = !*found ||
              data_set_read_rdb(path, is_replica ? EXPIRED_KEPT : EXPIRED_DELETED, false, error);
    if (!ok)
        log_write(LOG_WARNING, "Terminating server after rdb file reading failure.");
    free(path);
    return ok;
}

static bool persistence_has_dump(void)
{
    char *path = config_text(CONFIG_DBFILENAME);
    bool exists = !path_is_missing(path);
    free(path);
    return exists;
}

/* A primary that starts with older data can make its replicas delete theirs. And an AOF base is
 * valid only with the incremental files that were written after it. */
static void persistence_log_recovery(void)
{
    char dir[PATH_MAX];
    log_write(LOG_WARNING,
        "The data could not be loaded. If a file is damaged and another node has the data, first "
        "promote that node, unless it is already the primary. Then move this node's RDB and "
        "append-only files aside, and let it synchronize as a replica. If no other node has the "
        "data, back up the files, and then either repair them (see the error below), or "
        "restore all data files from one backup. Damaged RDB data can't be repaired. Never combine "
        "append-only files from different nodes or backups. File names are relative to %s",
        getcwd(dir, sizeof dir) ? dir : "the working directory");
}

/* Where `appendonly yes` is new in the configuration, the data is in the RDB file only. A
 * redis-server would then start empty, and replace that file with an empty one. */
bool persistence_load(bool is_replica, struct error *error)
{
    bool uses_aof = config_is(CONFIG_APPENDONLY), has_aof = false, has_dump = false;
    config_note_startup_values();
    if (uses_aof && !aof_lock(aof, error))
        return false;
    persistence_remove_rests();
    bool ok = !uses_aof || data_set_read_aof(aof, &has_aof, error);
    if (ok && !has_aof)
        ok = persistence_load_dump(is_replica, &has_dump, error);
    if (!ok)
        persistence_log_recovery();
    else if (has_aof)
        ok = rdb_copy_keep_newer_dump(error);
    /* Replicas compare their offsets in an election: those of the next stream must not be lower. */
    int64_t offset =
        data_set_count_keys() > 0 || !has_aof ? data_set_synced_offset() : data_set_aof_offset();
    if (ok && (has_aof || !journal_backlog(journal).active) && offset > journal_offset(journal))
        journal_restart(journal, NULL, offset);
    atomic_store(&loaded_keys, data_set_count_keys());
    atomic_store(&loaded_ms, clock_monotonic_ms());
    bool is_foreign = data_set_count_keys() > 0 && data_set_synced_offset() < 0;
    atomic_store(&loaded_from, is_foreign ? "other"
                               : has_aof  ? "aof"
                               : has_dump ? "rdb"
                                          : "nothing");
    file_shard_note_loaded(has_aof ? SHARD_FILE_AOF : SHARD_FILE_RDB);
    if (ok && uses_aof)
        ok = has_dump ? aof_start_with_rewrite(aof, error) : aof_start(aof, error);
    if (!config_is(CONFIG_CLUSTER_ENABLED) && data_set_synced_offset() < 0)
        data_set_set_synced_offset(0); /* there is no shard whose data it might lack */
    data_set_note_start();
    rdb_save_data_loaded();
    /* An existing RDB file may have data that the AOF lacks, so this must not trigger a save. */
    if (has_aof && !is_foreign && !persistence_has_dump())
        rdb_save_mark_unsaved();
    return ok;
}

/* Changed by the thread that begins a reload, or ends it. */
static _Atomic uint64_t reload_sequence;

uint64_t persistence_reload_sequence(void)
{
    return atomic_load(&reload_sequence);
}

bool persistence_begin_reload(void)
{
    return atomic_fetch_or(&reload_sequence, 1) % 2 == 0;
}

void persistence_end_reload(void)
{
    atomic_fetch_add(&reload_sequence, 1);
}

bool persistence_load_rdb(const char *path, struct error *error)
{
    turn_stop_all();
    condition_set(CONDITION_LOADING, true);
    turn_resume_all();
    rdb_save_cancel("the data is being replaced with the primary's");
    data_set_set_synced_offset(-1);
    data_set_empty();
    bool ok = data_set_read_rdb(path, EXPIRED_KEPT, false, error);
    rdb_save_note_load(ok);
    if (ok) {
        atomic_store(&loaded_from, "primary");
    } else {
        aof_switch_off(NULL); /* CONFIG SET may have turned it on meanwhile */
        data_set_empty();
    }
    condition_set(CONDITION_LOADING, false);
    return ok;
}

bool persistence_reload_rdb(bool flush, bool merge, struct error *error)
{
    while (atomic_load(&rewriting)) /* a scheduled rewrite would see only part of the keys */
        usleep(1000);
    if (flush)
        data_set_empty();
    char *path = config_text(CONFIG_DBFILENAME);
    enum data_set_expired expired =
        condition_all() & CONDITION_REPLICA ? EXPIRED_KEPT : EXPIRED_DELETED;
    bool ok = data_set_read_rdb(path, expired, merge, error);
    free(path);
    bool scheduled;
    struct error ignored;
    if (ok && aof_is_on(aof) && !persistence_rewrite_aof(&scheduled, &ignored))
        log_write(LOG_WARNING,
            "Cannot rewrite the append-only file, which does not match the loaded data: %s",
            ignored.text);
    return ok;
}

bool persistence_reload_aof(struct error *error)
{
    bool found;
    if (aof_switch_has_failed() || (aof_is_on(aof) && aof_synced_offset(aof) < 0))
        return error_set(error, "the append-only file is not complete yet. Wait until INFO "
                                "persistence shows aof_rewrite_in_progress:0");
    if (!aof_is_on(aof) && !aof_has_files(aof))
        return error_set(error, "there is no append-only file");
    rdb_save_cancel("the data is being reloaded");
    if (!aof_switch_off(error))
        return false;
    data_set_empty();
    return data_set_read_aof(aof, &found, error) &&
           (!config_is(CONFIG_APPENDONLY) || aof_switch_resume(error));
}

/* ---- INFO ---- */

static void persistence_info(struct buffer *out)
{
    struct aof_info info;
    aof_info(aof, &info);
    struct snapshot_progress progress = snapshotter_progress(snapshotter);
    struct rdb_save_figures saves = rdb_save_figures();
    struct data_set_figures loaded = data_set_last_read();
    buffer_printf(out, "loading:%d\r\n", (condition_all() & CONDITION_LOADING) != 0);
    unsigned long long copied = progress.running ? progress.copied : 0; /* it only grows */
    buffer_printf(out, "current_cow_peak:%llu\r\ncurrent_cow_size:%llu\r\n", copied, copied);
    buffer_printf(out, "rdb_last_cow_size:%llu\r\n", (unsigned long long)saves.last_copied);
    buffer_printf(out, "current_fork_perc:%.2f\r\n",
        progress.running && progress.keys_total > 0
            ? (double)progress.keys_done / (double)progress.keys_total * 100
            : 0.0);
    buffer_printf(out, "current_save_keys_processed:%llu\r\n",
        progress.running ? (unsigned long long)progress.keys_done : 0ULL);
    buffer_printf(out, "current_save_keys_total:%llu\r\n",
        progress.running ? (unsigned long long)progress.keys_total : 0ULL);
    buffer_printf(out, "rdb_changes_since_last_save:%llu\r\n", (unsigned long long)saves.changes);
    buffer_printf(out, "rdb_bgsave_in_progress:%d\r\n",
        saves.saving || (progress.running && !progress.aof_base)); /* also for a replica */
    buffer_printf(out, "rdb_last_save_time:%lld\r\n", (long long)saves.last_save);
    buffer_printf(out, "rdb_last_bgsave_status:%s\r\n", saves.last_ok ? "ok" : "err");
    buffer_printf(out, "rdb_last_bgsave_time_sec:%lld\r\n", (long long)saves.last_seconds);
    buffer_printf(out, "rdb_current_bgsave_time_sec:%lld\r\n", (long long)saves.current_seconds);
    buffer_printf(out, "rdb_saves:%llu\r\n", (unsigned long long)saves.saves);
    buffer_printf(
        out, "rdb_saves_consecutive_failures:%llu\r\n", (unsigned long long)saves.failures);
    buffer_printf(out, "rdb_last_load_keys_expired:%llu\r\n", (unsigned long long)loaded.expired);
    buffer_printf(out, "rdb_last_load_keys_loaded:%llu\r\n", (unsigned long long)loaded.keys);
    buffer_printf(out, "loaded_from:%s\r\nloaded_offset:%lld\r\nloaded_ms_ago:%lld\r\n",
        atomic_load(&loaded_from), (long long)data_set_aof_offset(),
        (long long)(clock_monotonic_ms() - atomic_load(&loaded_ms)));
    buffer_printf(out, "loaded_replid:%s\r\n", data_set_aof_stream().id);
    buffer_printf(out, "loaded_keys:%llu\r\n", (unsigned long long)atomic_load(&loaded_keys));
    buffer_printf(out, "loaded_flush_time:%lld\r\n", (long long)data_set_flushed_ms());
    buffer_printf(
        out, "changes_since_load:%llu\r\n", (unsigned long long)persistence_count_served_changes());
    int64_t since = atomic_load(&serving_since_ms);
    buffer_printf(out, "serving_seconds:%lld\r\n",
        (long long)(since > 0 ? (clock_monotonic_ms() - since) / 1000 : 0));
    struct node_id provisional = data_set_provisional(), origin = data_set_origin();
    buffer_printf(
        out, "provisional_origin:%s\r\n", node_id_is_set(&provisional) ? origin.text : "");
    buffer_printf(out, "data_origin:%s\r\n", node_id_is_set(&origin) ? origin.text : "none");
    buffer_printf(out, "aof_enabled:%d\r\n", info.on);
    buffer_printf(out, "aof_enabled_at_restart:%d\r\n", config_starts_with_aof());
    buffer_printf(out, "aof_rewrite_in_progress:%d\r\n", atomic_load(&rewriting));
    buffer_printf(out, "aof_rewrite_scheduled:%d\r\n", info.rewrite_scheduled_first);
    buffer_printf(out, "aof_last_rewrite_time_sec:%lld\r\n", (long long)info.last_rewrite_seconds);
    buffer_printf(
        out, "aof_current_rewrite_time_sec:%lld\r\n", (long long)info.current_rewrite_seconds);
    buffer_printf(out, "aof_last_bgrewrite_status:%s\r\n", info.last_rewrite_ok ? "ok" : "err");
    buffer_printf(out, "aof_rewrites:%lld\r\naof_rewrites_consecutive_failures:%d\r\n",
        (long long)info.rewrites, info.rewrite_failures);
    buffer_printf(out, "aof_last_write_status:%s\r\n",
        info.last_write_ok && !aof_lacks_data(aof) ? "ok" : "err");
    if (condition_all() & CONDITION_LOADING)
        data_set_append_progress(out);
    if (!info.on)
        return;
    buffer_printf(out, "aof_current_size:%lld\r\n", (long long)info.current_size);
    buffer_printf(out, "aof_base_size:%lld\r\n", (long long)info.base_size);
    buffer_printf(out, "aof_pending_rewrite:%d\r\n", info.rewrite_scheduled_first);
    buffer_printf(out, "aof_buffer_length:%lld\r\n", (long long)info.buffer_length);
    buffer_printf(out, "aof_pending_bio_fsync:%lld\r\n", (long long)info.pending_fsyncs);
    buffer_printf(out, "aof_delayed_fsync:%lld\r\n", (long long)info.delayed_fsyncs);
}

/* ---- Opening and closing ---- */

/* Adds the function libraries. They and their code stay in memory until the next snapshot. */
static void persistence_add_functions(struct rdb_preamble *preamble)
{
    static struct libraries libraries; /* the snapshotter's thread alone */
    static struct bytes *codes;
    libraries_free(&libraries);
    libraries_copy(&libraries);
    codes = memory_resize(codes, (libraries.count + 1) * sizeof(*codes));
    for (size_t i = 0; i < libraries.count; i++)
        codes[i] = (struct bytes){ libraries.items[i]->code, libraries.items[i]->code_len };
    preamble->functions = codes;
    preamble->function_count = libraries.count;
}

/* Any thread writes these two. */
static atomic_bool has_replicated;
static _Atomic int64_t flushed_ms; /* see data_set_flushed_ms; 0: not since the start */

void persistence_note_replication(void)
{
    atomic_store(&has_replicated, true);
}

/* Whoever flushes provisional data has never seen the keys that a replica may still have. */
void persistence_note_flush(void)
{
    struct node_id provisional = data_set_provisional();
    if (config_is(CONFIG_CLUSTER_ENABLED) && persistence_has_served() &&
        !node_id_is_set(&provisional))
        atomic_store(&flushed_ms, clock_unix_ms());
}

/* The time never reaches a replica, whose clock may differ. */
static int64_t persistence_find_flushed_ms(void)
{
    int64_t own = atomic_load(&flushed_ms);
    return atomic_load(&has_replicated) ? 0 : own > 0 ? own : data_set_flushed_ms();
}

static void persistence_fill_preamble(void *context, struct rdb_preamble *preamble)
{
    static struct journal_history history; /* the snapshotter's thread alone */
    history = journal_history(journal);
    /* Without a backlog the offset does not advance, and identifies no state of the data. */
    preamble->repl_id = journal_backlog(journal).active ? history.id : NULL;
    preamble->repl_offset = journal_offset(journal);
    preamble->keeps_offset =
        preamble->repl_offset > 0 && (!(condition_all() & CONDITION_REPLICA) ||
                                         data_set_synced_offset() == preamble->repl_offset);
    preamble->aof = aof_synced_offset(aof) >= 0 ? "on" : "off";
    preamble->contact_ms = data_set_contact_ms();
    preamble->flushed_ms = persistence_find_flushed_ms();
    preamble->repl_database = stream_database();
    preamble->is_own_position = preamble->repl_id && !data_set_is_foreign();
    if (condition_all() & CONDITION_REPLICA) { /* a primary's data is complete by definition */
        struct journal_divergence divergence = journal_divergence(journal);
        preamble->own_evictions = divergence.evictions;
        preamble->own_writes = divergence.writes;
    }
    file_shard_begin_snapshot(preamble);
    preamble->migrations = data_set_describe_migrations();
    struct memory_usage usage;
    memory_usage_read(&usage);
    preamble->used_memory = usage.used;
    persistence_add_functions(preamble);
}

/* Begins the first rewrite at once, so that a client that turns the AOF on and then checks sees it
 * running. */
static bool persistence_turn_on_aof(struct error *error)
{
    if (!persistence_start_aof_if_safe(error))
        return false;
    log_write(
        LOG_NOTICE, "AOF was enabled. An AOF background was scheduled to start when possible.");
    if (!(condition_all() & CONDITION_LOADING) && aof_rewrite_is_due(aof, 0, 0))
        persistence_begin_rewrite(NULL);
    return true;
}

static void persistence_keep_aof_history(bool keeps)
{
    aof_set_keeps_history(aof, keeps);
    if (!keeps)
        aof_switch_delete_history_soon();
}

static bool persistence_config_changed(enum config_id id, struct error *error)
{
    if (id == CONFIG_APPENDFSYNC)
        aof_set_policy(aof, (enum config_fsync)config_number(id));
    else if (id == CONFIG_AOF_LOAD_TRUNCATED)
        aof_set_load_truncated(aof, config_is(id));
    else if (id == CONFIG_AOF_TIMESTAMP_ENABLED)
        aof_set_timestamps(aof, config_is(id));
    else if (id == CONFIG_AOF_DISABLE_AUTO_GC)
        persistence_keep_aof_history(config_is(id));
    else if (id == CONFIG_RDBCOMPRESSION)
        snapshotter_set_compress(snapshotter, config_is(id));
    else if (id == CONFIG_STOP_WRITES_ON_BGSAVE_ERROR || id == CONFIG_SAVE)
        rdb_save_config_changed();
    else if (id == CONFIG_DIR && persistence_reload_sequence() % 2 != 0)
        return error_set(error, "the data is being replaced. Try again when it has been loaded");
    else if (id == CONFIG_DIR)
        return aof_switch_check_dir(error);
    else if (id == CONFIG_APPENDONLY && config_is(id))
        return persistence_turn_on_aof(error);
    else if (id == CONFIG_APPENDONLY && (aof_is_on(aof) || aof_switch_has_failed()))
        aof_switch_off_soon();
    return true;
}

/* Redis forks for each snapshot, and runs no commands meanwhile. Here the fields tell how many
 * snapshots there were, and for how long the last one stopped all commands. */
static void persistence_info_stats(struct buffer *out)
{
    struct snapshot_progress progress = snapshotter_progress(snapshotter);
    buffer_printf(out, "total_forks:%llu\r\nlatest_fork_usec:%lld\r\n",
        (unsigned long long)progress.begun, (long long)progress.stopped_us);
}

static void persistence_reset_stats(void)
{
    aof_reset_stats(aof);
    rdb_save_reset_stats();
}

static bool persistence_snapshot_runs(void)
{
    return snapshotter_is_running(snapshotter);
}

static bool persistence_open_aof(struct error *error)
{
    char *dirname = config_text(CONFIG_APPENDDIRNAME);
    char *filename = config_text(CONFIG_APPENDFILENAME);
    struct aof_options options = { .dir = ".",
        .dirname = dirname,
        .filename = filename,
        .policy = (enum config_fsync)config_number(CONFIG_APPENDFSYNC),
        .load_truncated = config_is(CONFIG_AOF_LOAD_TRUNCATED),
        .timestamps = config_is(CONFIG_AOF_TIMESTAMP_ENABLED),
        .rdb_base = config_is(CONFIG_AOF_USE_RDB_PREAMBLE),
        .keeps_history = config_is(CONFIG_AOF_DISABLE_AUTO_GC),
        .snapshot_runs = persistence_snapshot_runs };
    aof = aof_create(&options, journal, error);
    free(dirname);
    free(filename);
    aof_switch_open(aof, journal);
    return aof != NULL;
}

bool persistence_open(struct store *store, struct journal *the_journal,
    int (*the_stream_database)(void), struct error *error)
{
    journal = the_journal;
    stream_database = the_stream_database;
    data_set_open(store, journal);
    snapshotter = snapshotter_create(
        store, &(struct snapshotter_options){ .compress = config_is(CONFIG_RDBCOMPRESSION),
                   .checksum = config_is(CONFIG_RDBCHECKSUM),
                   .moment = persistence_fill_preamble });
    static const enum config_id watched[] = { CONFIG_APPENDFSYNC, CONFIG_AOF_LOAD_TRUNCATED,
        CONFIG_AOF_TIMESTAMP_ENABLED, CONFIG_RDBCOMPRESSION, CONFIG_APPENDONLY,
        CONFIG_STOP_WRITES_ON_BGSAVE_ERROR, CONFIG_SAVE, CONFIG_DIR, CONFIG_AOF_DISABLE_AUTO_GC };
    for (size_t i = 0; i < sizeof(watched) / sizeof(*watched); i++)
        config_on_change(watched[i], persistence_config_changed);
    periodic_add(persistence_tick, false);
    info_register("persistence", persistence_info);
    info_register("stats", persistence_info_stats);
    stats_on_reset(persistence_reset_stats);
    rdb_save_open(snapshotter);
    return persistence_open_aof(error);
}

bool persistence_close(struct error *error)
{
    snapshotter_cancel(snapshotter, "the server is shutting down");
    bool ok = aof_switch_close(error);
    snapshotter_stop(snapshotter);
    return ok;
}
