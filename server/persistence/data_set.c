/* Only one thread at a time reads the data set: the loader at the start, the connection to the
 * primary for a full sync, or a background job for DEBUG RELOAD. Commands of an append-only file
 * run like those of a client, but without journal and replies. */
#include "server/persistence/data_set.h"

#include "server/cluster/current_view.h"
#include "server/config/config.h"
#include "server/dispatch/busy_scripts.h"
#include "server/dispatch/dispatch.h"
#include "server/dispatch/watch.h"
#include "server/journal/journal.h"
#include "server/pubsub/tracking.h"
#include "server/request/call.h"
#include "server/script/function.h"
#include "server/script/libraries.h"
#include "server/script/library.h"
#include "server/snapshot/rdb_file.h"
#include "server/snapshot/rdb_load.h"
#include "server/store/lazy.h"
#include "server/sys/clock.h"
#include "server/sys/log.h"

#include "common/number.h"

#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <string.h>
#include <sys/param.h>
#include <sys/stat.h>
#include <unistd.h>

enum { CHECK_BYTES = 16 * 1024 * 1024 }; /* of an RDB file, by data_set_check_rdb */

/* Set by data_set_open, constant afterwards. */
static struct store *store;
static struct journal *journal;
static struct turn_runner *emptier; /* used by one thread at a time */

static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER; /* guards the next four */
static struct data_set_figures last_read;
static struct data_set_stream aof_stream;
static struct {
    struct node_id primary, origin;
    int64_t used_since_ms; /* monotonic; 0: it is not in use */
} provisional;
/* The shard that this replica has left, while the data is still a copy of that shard's. */
static struct former_shard {
    struct node_id id, primary; /* not set: there is none */
    int64_t offset;
} former_shard;

void data_set_open(struct store *the_store, struct journal *the_journal)
{
    store = the_store;
    journal = the_journal;
    emptier = turn_runner_create();
}

static const struct data_set_migrations *migrations; /* set before any thread runs; or NULL */

void data_set_attach_migrations(const struct data_set_migrations *the_migrations)
{
    migrations = the_migrations;
}

struct bytes data_set_describe_migrations(void)
{
    return migrations ? migrations->describe() : (struct bytes){};
}

struct data_set_figures data_set_last_read(void)
{
    pthread_mutex_lock(&mutex);
    struct data_set_figures figures = last_read;
    pthread_mutex_unlock(&mutex);
    return figures;
}

/* ---- Whose data this is ---- */

#define WHILE_SERVING INT64_MAX
static atomic_bool aof_may_be_truncated;
static _Atomic int64_t synced_offset = -1, aof_offset = -1, aof_last_write, current_ms, contact_ms,
                       flushed_ms;

/* What the last RDB file says; used only by the loading thread. */
static struct {
    char shard[NODE_ID_LEN + 1]; /* empty: not a shard's complete data */
    bool names_shard, has_offset;
    struct node_id provisional, origin;
    struct data_set_stream stream;
    struct journal_divergence divergence;
    int64_t offset, contact_ms, flushed_ms, created;
} last_file;

int64_t data_set_synced_offset(void)
{
    return atomic_load(&synced_offset);
}

static atomic_bool is_foreign; /* any thread */

bool data_set_is_foreign(void)
{
    return atomic_load(&is_foreign);
}

void data_set_set_foreign(bool foreign)
{
    atomic_store(&is_foreign, foreign);
}

int64_t data_set_current_ms(void)
{
    return atomic_load(&current_ms);
}

int64_t data_set_contact_ms(void)
{
    return atomic_load(&current_ms) == WHILE_SERVING ? 0 : atomic_load(&contact_ms);
}

void data_set_set_contact_ms(int64_t unix_ms)
{
    atomic_store(&contact_ms, unix_ms);
}

int64_t data_set_flushed_ms(void)
{
    return atomic_load(&flushed_ms);
}

struct node_id data_set_provisional(void)
{
    pthread_mutex_lock(&mutex);
    struct node_id primary = provisional.primary;
    pthread_mutex_unlock(&mutex);
    return primary;
}

struct node_id data_set_origin(void)
{
    pthread_mutex_lock(&mutex);
    struct node_id origin = provisional.origin;
    pthread_mutex_unlock(&mutex);
    return origin;
}

static void data_set_set_provisional(const struct node_id *primary, struct node_id origin)
{
    pthread_mutex_lock(&mutex);
    provisional.primary = *primary;
    provisional.origin = origin;
    provisional.used_since_ms = 0;
    pthread_mutex_unlock(&mutex);
}

/* If the commands of an append-only file leave no keys, the keys were deleted on purpose. */
void data_set_note_start(void)
{
    const struct cluster_view *view = current_view_hold();
    bool was_emptied = data_set_aof_last_write() > 0 && data_set_count_keys() == 0;
    if (view && view->nodes[view->myself].slot_count > 0 && data_set_synced_offset() < 0 &&
        !was_emptied)
        data_set_set_provisional(&view->nodes[view->myself].id, node_id_random());
    if (view && migrations && !(view->nodes[view->myself].flags & NODE_PRIMARY))
        migrations->start_as_replica();
    current_view_release(view);
}

void data_set_note_synced(const struct node_id *primary)
{
    pthread_mutex_lock(&mutex);
    if (!node_id_equal(&provisional.primary, primary))
        provisional.primary = (struct node_id){};
    pthread_mutex_unlock(&mutex);
}

void data_set_note_use(bool in_use, int64_t now_ms)
{
    pthread_mutex_lock(&mutex);
    if (!node_id_is_set(&provisional.primary) || !in_use || data_set_count_keys() == 0)
        provisional.used_since_ms = 0;
    else if (provisional.used_since_ms == 0)
        provisional.used_since_ms = now_ms;
    else if (now_ms - provisional.used_since_ms >= DATA_SET_PROVISIONAL_MS)
        provisional.primary = (struct node_id){};
    pthread_mutex_unlock(&mutex);
}

void data_set_set_serving(bool serves)
{
    int64_t was = WHILE_SERVING;
    if (serves) {
        /* It is the node's offset if it becomes a replica before it has a backlog. */
        data_set_set_synced_offset(MAX(data_set_synced_offset(), 0));
        atomic_store(&is_foreign, false);
        atomic_store(&current_ms, WHILE_SERVING);
    } else {
        atomic_compare_exchange_strong(&current_ms, &was, clock_unix_ms());
    }
}

int64_t data_set_aof_offset(void)
{
    return atomic_load(&aof_offset);
}

struct data_set_stream data_set_aof_stream(void)
{
    pthread_mutex_lock(&mutex);
    struct data_set_stream stream = aof_stream;
    pthread_mutex_unlock(&mutex);
    return stream;
}

static void data_set_set_aof_stream(struct data_set_stream stream)
{
    pthread_mutex_lock(&mutex);
    aof_stream = stream;
    pthread_mutex_unlock(&mutex);
}

bool data_set_aof_may_be_truncated(void)
{
    return atomic_load(&aof_may_be_truncated);
}

int64_t data_set_aof_last_write(void)
{
    return atomic_load(&aof_last_write);
}

void data_set_set_synced_offset(int64_t offset)
{
    pthread_mutex_lock(&mutex);
    former_shard = (struct former_shard){};
    atomic_store(&synced_offset, offset);
    pthread_mutex_unlock(&mutex);
}

void data_set_change_shard(const struct node_id *old_primary)
{
    struct node_id from = current_view_shard_in_effect();
    const struct cluster_view *view = current_view_hold();
    struct node_id to = view->nodes[view->myself].shard_id;
    current_view_release(view);
    pthread_mutex_lock(&mutex);
    if (data_set_synced_offset() >= 0)
        former_shard = (struct former_shard){ from, *old_primary, data_set_synced_offset() };
    /* Two shards can have the same ID. */
    bool returns = node_id_is_set(&to) && node_id_equal(&former_shard.id, &to) &&
                   !current_view_leads_other_shard(&former_shard.primary);
    atomic_store(&synced_offset, returns ? former_shard.offset : -1);
    pthread_mutex_unlock(&mutex);
}

uint64_t data_set_count_keys(void)
{
    uint64_t keys = 0;
    for (unsigned database = 0; database < store_databases(store); database++)
        keys += store_key_count(store, database);
    return keys;
}

unsigned data_set_count_databases(void)
{
    return store_databases(store);
}

/* Whether there are keys in slots that this shard is importing, or that no other shard has. */
static bool data_set_has_own_keys(const struct cluster_view *view)
{
    uint16_t primary = view->nodes[view->myself].primary;
    bool found = false;
    for (unsigned number = 0; number < SLOT_COUNT && !found; number++) {
        uint16_t owner = view->owner[number];
        if (owner != CLUSTER_NO_NODE && owner != view->myself && owner != primary &&
            view->importing_from[number] == CLUSTER_NO_NODE)
            continue;
        for (unsigned database = 0; database < store_databases(store) && !found; database++) {
            struct slot *slot = store_slot(store, database, number);
            slot_lock_acquire(&slot->lock);
            found = slot->table.used > 0;
            slot_lock_release(&slot->lock);
        }
    }
    return found;
}

/* Files of redis-server don't name a shard, nor does an append-only file that began empty.
 * written_ms: the modification time of the RDB file or the base. */
static bool data_set_is_of_my_shard(int64_t written_ms)
{
    enum { MTIME_LAG_MS = 20 }; /* file systems use a coarse clock */
    const struct cluster_view *view = current_view_hold();
    bool mine = view == NULL ||
                (last_file.names_shard
                        ? strcmp(last_file.shard, view->nodes[view->myself].shard_id.text) == 0
                        : written_ms + MTIME_LAG_MS >= view->shard_joined_ms &&
                              data_set_has_own_keys(view));
    current_view_release(view);
    return mine;
}

const char *data_set_named_shard(void)
{
    return last_file.names_shard ? last_file.shard : NULL;
}

struct node_id data_set_named_provisional(void)
{
    return last_file.provisional;
}

int64_t data_set_named_time(void)
{
    return last_file.created;
}

/* more: bytes of the stream that were read after the RDB file. */
static void data_set_note_origin(int64_t more, int64_t base_ms, int64_t modified_ms)
{
    bool was_cut_off = last_file.contact_ms > 0 && last_file.contact_ms < modified_ms;
    atomic_store(&current_ms, was_cut_off ? last_file.contact_ms : modified_ms);
    atomic_store(&flushed_ms, last_file.flushed_ms);
    data_set_set_provisional(&last_file.provisional, last_file.origin);
    journal_set_divergence(journal, last_file.divergence);
    data_set_set_synced_offset(data_set_is_of_my_shard(base_ms) ? last_file.offset + more : -1);
}

/* ---- Progress ---- */

static atomic_bool stopped; /* see data_set_stop_reading */
static _Atomic int64_t loading_since, loading_total, loading_done, loading_used_memory;
static _Atomic int64_t loading_offset;

static void data_set_begin_progress(int64_t total)
{
    atomic_store(&loading_since, clock_unix_ms() / 1000);
    atomic_store(&loading_total, total);
    atomic_store(&loading_done, 0);
    atomic_store(&loading_offset, 0);
    atomic_store(&loading_used_memory, 0);
}

static bool data_set_note_rdb_progress(void *context, uint64_t offset)
{
    atomic_store(&loading_done, (int64_t)offset);
    return !atomic_load(&stopped);
}

void data_set_stop_reading(void)
{
    atomic_store(&stopped, true);
}

static void data_set_note_aof_progress(void *context, int64_t done, int64_t total, int64_t offset)
{
    if (offset > 0)
        atomic_store(&loading_offset, offset);
    atomic_store(&loading_total, total);
    atomic_store(&loading_done, done);
}

static void data_set_note_aux(void *context, struct bytes name, struct bytes value)
{
    int64_t number;
    if (migrations)
        migrations->read(name, value);
    if (bytes_is(name, "used-mem") && number_parse(value, &number))
        atomic_store(&loading_used_memory, number);
    else if (bytes_is(name, "repl-offset") && number_parse(value, &number) && number >= 0) {
        atomic_store(&loading_offset, number);
        last_file.offset = number;
        last_file.has_offset = true;
    } else if (bytes_is(name, "repl-id") && value.len == JOURNAL_ID_LEN) {
        memcpy(last_file.stream.id, value.data, value.len);
    } else if (bytes_is(name, "slotd-shard") && value.len <= NODE_ID_LEN) {
        last_file.names_shard = true;
        memcpy(last_file.shard, value.data, value.len);
    } else if (bytes_is(name, "slotd-provisional")) {
        node_id_parse(value, &last_file.provisional);
    } else if (bytes_is(name, "ctime")) {
        number_parse(value, &last_file.created);
    } else if (bytes_is(name, "slotd-contact")) {
        number_parse(value, &last_file.contact_ms);
    } else if (bytes_is(name, "slotd-flushed")) {
        number_parse(value, &last_file.flushed_ms);
    } else if (bytes_is(name, "slotd-origin")) {
        node_id_parse(value, &last_file.origin);
    } else if (bytes_is(name, "slotd-evictions") && number_parse(value, &number) && number > 0) {
        last_file.divergence.evictions = number;
    } else if (bytes_is(name, "slotd-writes") && number_parse(value, &number) && number > 0) {
        last_file.divergence.writes = number;
    }
}

int64_t data_set_loaded_bytes(void)
{
    return atomic_load(&loading_done);
}

int64_t data_set_loading_offset(void)
{
    return atomic_load(&loading_offset);
}

void data_set_append_progress(struct buffer *out)
{
    int64_t since = atomic_load(&loading_since), done = atomic_load(&loading_done);
    int64_t total = atomic_load(&loading_total), elapsed = clock_unix_ms() / 1000 - since;
    double share = total > 0 ? (double)done / (double)total : 0;
    buffer_printf(out, "loading_start_time:%lld\r\nloading_total_bytes:%lld\r\n", (long long)since,
        (long long)total);
    buffer_printf(out, "loading_rdb_used_mem:%lld\r\nloading_loaded_bytes:%lld\r\n",
        (long long)atomic_load(&loading_used_memory), (long long)done);
    buffer_printf(out, "loading_loaded_perc:%.2f\r\nloading_eta_seconds:%lld\r\n", share * 100,
        done > 0 ? (long long)((double)elapsed / share) - (long long)elapsed : 1LL);
}

/* ---- Reading ---- */

/* Runs the commands of an append-only file, each in a turn of its own, without journal and
 * replies. */
struct loader {
    struct executor *executor;
    struct session session;
    struct error error; /* the last one returned by a command */
    uint64_t skipped;   /* commands that have failed */
    int64_t selected;   /* by the last SELECT, which may have failed */
};

/* After a failed SELECT, also in a transaction, later writes would change the wrong database. */
static bool data_set_skip_command(struct loader *loader, const struct error *error)
{
    enum { LOGGED_MAX = 100 };
    if (!config_is(CONFIG_AOF_LOAD_SKIP_FAILED) || loader->session.database != loader->selected)
        return false;
    if (++loader->skipped <= LOGGED_MAX)
        log_write(LOG_WARNING, "Skipping a command of the append-only file: %s%s", error->text,
            loader->skipped == LOGGED_MAX ? ". Further ones are not logged" : "");
    return true;
}

static bool data_set_apply_command(
    void *context, const struct bytes *argv, size_t argc, struct error *error)
{
    struct loader *loader = context;
    struct request request = { .session = &loader->session, .argv = argv, .argc = (int)argc };
    struct reply *reply = &loader->session.reply;
    uint32_t errors = reply->errors;
    loader->executor->now = clock_unix_ms();
    turn_begin(loader->executor->turn);
    dispatch_prepare(loader->executor, &request, NULL);
    dispatch_run(loader->executor, &request);
    turn_end(loader->executor->turn);
    if (request.entry && request.entry->command->database_use == DATABASE_SELECTED &&
        (argc != 2 || !number_parse(argv[1], &loader->selected)))
        loader->selected = -1;
    if (reply->errors == errors)
        return true;
    if (!request.entry)
        return error_set(
            error, "Unknown command '%.*s' reading the append only file", BYTES_SHOWN(argv[0], 64));
    error_set(error, "the command '%.*s' failed: %s", BYTES_SHOWN(argv[0], 64),
        reply_error_for_log(reply));
    return data_set_skip_command(loader, error);
}

static bool data_set_knows_command(struct bytes name)
{
    const struct command_entry *container = NULL;
    return command_lookup_original(&name, 1, &container) || container;
}

static void data_set_remember_read(const struct rdb_load_result *result)
{
    pthread_mutex_lock(&mutex);
    last_read = (struct data_set_figures){ .keys = result->keys, .expired = result->expired };
    pthread_mutex_unlock(&mutex);
}

/* Loads a library, but keeps one of the same name that exists. */
static bool data_set_merge_library(struct bytes code, struct error *error)
{
    struct error ignored;
    function_load_library(code, &ignored);
    return true;
}

/* Replicas that continue from the file's position in the replication stream have this key. */
static void data_set_delete_expired(void *context, unsigned database, struct bytes name)
{
    journal_append(journal, (int)database, (struct bytes[]){ BYTES("DEL"), name }, 2);
}

static int64_t data_set_load_rdb(
    int fd, bool is_whole, enum data_set_expired expired, bool replace, struct error *error)
{
    struct rdb_reader reader;
    struct rdb_reader_options options = { .source = rdb_fd_source(&fd),
        .size = rdb_fd_size(fd),
        .is_whole = is_whole,
        .verify = config_is(CONFIG_RDBCHECKSUM),
        .any_version = config_number(CONFIG_RDB_VERSION_CHECK) == CONFIG_ALL_VERSIONS,
        .repair = true };
    struct rdb_load_options load = { .expired_before =
                                         expired == EXPIRED_KEPT ? 0 : clock_unix_ms(),
        .expired = data_set_delete_expired,
        .replace = replace,
        .aux = data_set_note_aux,
        .progress = data_set_note_rdb_progress,
        .function = replace ? data_set_merge_library : function_load_library };
    struct rdb_load_result result = {};
    memset(&last_file, 0, sizeof(last_file));
    rdb_reader_init(&reader, &options);
    bool ok = rdb_load(store, &reader, &load, &result, error);
    rdb_reader_free(&reader);
    if (result.empty > 0)
        log_write(LOG_WARNING,
            "Keys loaded: %llu, empty keys skipped: %llu. Old versions of Redis could save "
            "collections without elements",
            (unsigned long long)result.keys, (unsigned long long)result.empty);
    if (result.repaired > 0)
        log_write(LOG_WARNING, "Repaired %llu keys with errors that redis-server does not detect",
            (unsigned long long)result.repaired);
    data_set_remember_read(&result);
    return ok ? (int64_t)result.bytes : -1;
}

static bool data_set_check_library(struct bytes code, struct error *error)
{
    struct library *library = library_create(code, NULL, 0, true, error);
    if (library)
        library_release(library);
    return library != NULL;
}

static bool data_set_continues_check(void *context, uint64_t offset)
{
    return !atomic_load(&stopped);
}

bool data_set_check_rdb(const char *path, bool whole, uint64_t *keys, struct error *error)
{
    int fd = open(path, O_RDONLY | O_CLOEXEC);
    if (fd < 0)
        return error_set(error, "cannot open %s: %s", path, strerror(errno));
    struct rdb_reader reader;
    struct rdb_reader_options options = { .source = rdb_fd_source(&fd),
        .size = rdb_fd_size(fd),
        .verify = config_is(CONFIG_RDBCHECKSUM),
        .any_version = config_number(CONFIG_RDB_VERSION_CHECK) == CONFIG_ALL_VERSIONS,
        .repair = true };
    struct rdb_load_options load = { .check = CHECK_BYTES,
        .skims = whole,
        .progress = data_set_continues_check,
        .function = data_set_check_library };
    struct rdb_load_result result;
    rdb_reader_init(&reader, &options);
    bool ok = rdb_load(store, &reader, &load, &result, error);
    *keys = result.announced;
    rdb_reader_free(&reader);
    close(fd);
    return ok;
}

static int64_t data_set_load_aof_base(void *context, int fd, const char *path, struct error *error)
{
    /* Keep expired keys: the commands after the base ran while these existed, and delete those
     * that expired */
    return data_set_load_rdb(fd, false, EXPIRED_KEPT, false, error);
}

/* Data with a gap must not pass for a complete copy of its replication stream, so it gets an ID
 * that no other node has. */
static void data_set_check_aof_continuity(struct aof_load_result *result, bool has_skipped)
{
    bool has_gap = result->has_gap || (result->first_id[0] != '\0' &&
                                          strcmp(result->first_id, last_file.stream.id) == 0 &&
                                          result->first_offset > last_file.offset);
    bool is_incomplete = has_gap || has_skipped || result->has_empty_base;
    atomic_store(&aof_may_be_truncated,
        is_incomplete ||
            (result->commands == 0 && last_file.offset <= 0 && data_set_count_keys() == 0));
    if (is_incomplete && result->stream_id[0] != '\0')
        memcpy(result->stream_id, node_id_random().text, JOURNAL_ID_LEN);
    if (!has_gap)
        return;
    log_write(LOG_WARNING,
        "The replication offsets in the append-only file have a gap, so writes may be "
        "missing. An incremental file may have been truncated or edited. A slotd "
        "replica saves a copy of its data before it synchronizes with this node");
}

/* The position comes from the increments. The base's position counts only if no write follows. */
static void data_set_note_aof_origin(const struct aof_load_result *result)
{
    int64_t end = result->stream_end;
    if (result->stream_id[0] != '\0') {
        memcpy(last_file.stream.id, result->stream_id, sizeof(last_file.stream.id));
        last_file.offset = 0;
        last_file.has_offset = true;
    } else if (result->last_write > 0) {
        last_file.stream.id[0] = '\0';
    } else if (last_file.stream.id[0] != '\0') {
        end = 0; /* the SELECT at the start of an increment is not from the stream */
    }
    if (result->last_write > 0)
        last_file.contact_ms = 0;
    data_set_note_origin(end, result->base_ms, result->modified_ms);
    data_set_set_aof_stream(last_file.stream);
    atomic_store(&aof_last_write, last_file.offset + result->last_write);
    /* The commands that follow an empty base are the whole stream, but only if slotd wrote them.
     * In a cluster, a base from slotd either names its shard or has no creation time. */
    bool is_uncounted = last_file.created > 0 && !last_file.names_shard && result->last_write > 0;
    if (last_file.has_offset || (data_set_last_read().keys == 0 && !is_uncounted))
        atomic_store(&aof_offset, last_file.offset + end);
}

bool data_set_read_aof(struct aof *aof, bool *found, struct error *error)
{
    static struct executor *executor; /* created once; used by one thread at a time */
    if (!executor)
        executor = executor_create(store, journal);
    struct loader loader = { .executor = executor };
    loader.session.executor = loader.executor;
    loader.session.flags = SESSION_LOADER | SESSION_AUTHENTICATED;
    loader.session.reply.protocol = 2;
    loader.session.reply.muted = true;
    loader.session.reply.error = &loader.error;
    struct aof_loader functions = { .context = &loader,
        .load_rdb = data_set_load_aof_base,
        .apply = data_set_apply_command,
        .knows = data_set_knows_command,
        .progress = data_set_note_aof_progress };
    struct aof_load_result result;
    int64_t start = clock_monotonic_ms();
    data_set_begin_progress(0);
    memset(&last_file, 0, sizeof(last_file)); /* the base need not be an RDB file */
    bool ok = aof_load(aof, &functions, &result, error);
    reply_free(&loader.session.reply);
    *found = ok && result.found;
    if (*found) {
        data_set_check_aof_continuity(&result, loader.skipped > 0);
        data_set_note_aof_origin(&result);
        log_write(LOG_NOTICE, "DB loaded from append only file: %.3f seconds, %lld commands",
            (double)(clock_monotonic_ms() - start) / 1000, (long long)result.commands);
    }
    return ok;
}

bool data_set_read_rdb(
    const char *path, enum data_set_expired expired, bool replace, struct error *error)
{
    int fd = open(path, O_RDONLY | O_CLOEXEC);
    if (fd < 0)
        return error_set(error, "cannot open %s: %s", path, strerror(errno));
    int64_t start = clock_monotonic_ms();
    data_set_begin_progress((int64_t)rdb_fd_size(fd));
    bool ok = data_set_load_rdb(fd, true, expired, replace, error) >= 0 ||
              error_prefix(error, "%s", path);
    struct stat status = {};
    fstat(fd, &status);
    close(fd);
    if (ok) {
        data_set_note_origin(0, clock_ms_of(status.st_mtim), clock_ms_of(status.st_mtim));
        log_write(LOG_NOTICE, "DB loaded from disk: %.3f seconds",
            (double)(clock_monotonic_ms() - start) / 1000);
    }
    return ok;
}

/* ---- Emptying ---- */

/* Runs in a turn, so that no snapshot ends between taking the table out and handing it over. A
 * script that holds the slot for a long time is killed: what it reads is going to be replaced, and
 * while the node is loading, no client could kill it. */
static void data_set_empty_slot(struct slot *slot)
{
    enum { POLL_US = 1000 };
    turn_begin(emptier);
    while (!slot_lock_acquire_unless_long(&slot->lock)) {
        turn_end(emptier);
        busy_script_end_readers();
        usleep(POLL_US);
        turn_begin(emptier);
    }
    watch_touch_slot(slot);
    struct table table = store_take_table(store, slot);
    slot_lock_release(&slot->lock);
    turn_end(emptier);
    lazy_free_table(table);
}

void data_set_empty(void)
{
    if (migrations)
        migrations->forget();
    data_set_set_aof_stream((struct data_set_stream){ "" });
    for (unsigned database = 0; database < store_databases(store); database++) {
        bool any = store_key_count(store, database) > 0; /* otherwise its slots cost no memory */
        for (unsigned number = 0; (any || busy_script_any()) && number < SLOT_COUNT; number++) {
            struct slot *slot = store_slot(store, database, number);
            if (any || slot_lock_is_long(&slot->lock))
                data_set_empty_slot(slot);
        }
    }
    tracking_flush(NULL);
    libraries_flush(NULL, NULL);
}
