/* Starts and stops replication, and answers the questions of the rest of the server. */
#include "server/replication/replication.h"

#include "common/memory.h"
#include "common/number.h"
#include "common/words.h"
#include "server/cluster/current_view.h"
#include "server/config/config.h"
#include "server/dispatch/dispatch.h"
#include "server/dispatch/evict.h"
#include "server/journal/aof.h"
#include "server/persistence/aof_switch.h"
#include "server/persistence/data_set.h"
#include "server/persistence/origin.h"
#include "server/persistence/persistence.h"
#include "server/persistence/rdb_save.h"
#include "server/replication/applier.h"
#include "server/replication/failover.h"
#include "server/replication/full_sync.h"
#include "server/replication/lost_data.h"
#include "server/replication/primary_link.h"
#include "server/replication/primary_link_status.h"
#include "server/replication/primary_socket.h"
#include "server/replication/replicas.h"
#include "server/replication/replication_info.h"
#include "server/replication/role.h"
#include "server/replication/wait.h"
#include "server/request/condition.h"
#include "server/request/pause.h"
#include "server/sys/clock.h"
#include "server/sys/log.h"
#include "server/sys/periodic.h"
#include "server/sys/thread_pool.h"
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>

static struct journal *journal; /* set by replication_open */

/* ---- Status ---- */

void replication_note_incomplete(void)
{
    struct primary_connection connection;
    data_set_set_synced_offset(-1);
    rdb_save_note_load(false);
    aof_switch_off(NULL);
    journal_backlog_stop(journal);
    replicas_close_all("this replica needs a full resynchronization");
    if (primary_socket_describe(&connection))
        primary_socket_break(connection.peer, true);
}

/* The check for lost data is repeated every second. If it can't be, the primary may have been
 * restarted with its files meanwhile, so this node stands for election only if the primary fails.
 * The FAIL flag alone doesn't show that, because it outlasts a restart by two node timeouts. */
static bool replication_is_loss_current(const struct primary_link_status *link)
{
    enum { VALID_MS = 5000, UNANSWERED_MS = 1000 };
    if (!link->lost_data || clock_monotonic_ms() - link->lost_data_ms < VALID_MS)
        return link->lost_data;
    const struct cluster_view *view = current_view_hold();
    const struct cluster_view_node *primary = cluster_view_my_primary(view);
    bool has_failed = primary && (primary->flags & NODE_FAIL) && primary->ping_sent != 0 &&
                      clock_unix_ms() - primary->ping_sent > UNANSWERED_MS;
    current_view_release(view);
    return has_failed;
}

/* Provisional data is no substitute for that of another primary, unless that one has lost its
 * own. */
static bool replication_is_copy_of(const struct node_id *primary, bool has_lost_data)
{
    struct node_id source = data_set_provisional();
    return !node_id_is_set(&source) || node_id_equal(&source, primary) || has_lost_data;
}

struct replication_status replication_status(void)
{
    struct primary_target target = role_target();
    struct primary_link_status link = primary_link_status();
    struct replication_status status = { .is_replica = target.host[0],
        .state = link.state,
        .port = target.port,
        .last_io_ms = link.last_io_ms,
        .down_since_ms = link.down_since_ms,
        .ever_connected = link.ever_connected,
        .primary_lost_data = replication_is_loss_current(&link) };
    memcpy(status.host, target.host, sizeof(status.host));
    int64_t synced = data_set_synced_offset();
    /* Until a node without keys has been connected to this primary, it can't know that the shard is
     * empty, too. Its files may be from before the first write. The exception is a replica with
     * function libraries that the primary has lost. */
    bool is_empty_newcomer = (link.succession != PRIMARY_LINK_SAME || !link.ever_connected) &&
                             data_set_count_keys() == 0 && !link.lost_data;
    status.has_data =
        !status.is_replica ||
        (synced >= 0 && !is_empty_newcomer && replication_is_copy_of(&target.node, link.lost_data));
    if (status.has_data)
        status.offset = !status.is_replica || journal_backlog(journal).active
                            ? journal_offset(journal)
                            : synced;
    return status;
}

/* A node acts as a primary until its change to a replica has been applied, also at its start. */
static bool replication_awaits_role_without_data(void)
{
    struct node_id source = data_set_provisional();
    return role_follow_is_pending() && (node_id_is_set(&source) || data_set_count_keys() == 0);
}

static uint64_t replication_find_snapshot_offset(void)
{
    int64_t offset = full_sync_arrived_offset();
    return offset > 0 ? (uint64_t)offset : offset == 0;
}

/* An append-only file may lack PINGs at the end of the stream. */
static uint64_t replication_find_loaded_offset(void)
{
    struct node_id provisional = data_set_provisional();
    int64_t aof = data_set_aof_offset(), rdb = journal_history(journal).second_offset - 1;
    if (node_id_is_set(&provisional) || (aof == 0 && data_set_count_keys() == 0))
        return 0;
    if (aof >= 0)
        return (uint64_t)aof + LOST_DATA_CONTROL_BYTES;
    return rdb > 0 ? (uint64_t)rdb : rdb == 0;
}

/* An offset within its last write, so that a complete sibling with that write goes first. The larger
 * the share of keys that it may have lost, the lower the offset. */
static uint64_t replication_find_diverged_offset(int64_t offset)
{
    enum { STEPS = 16 }; /* bytes; any write command is longer */
    if (!journal_has_diverged(journal) || offset <= 1)
        return 0;
    int64_t written = primary_link_last_write();
    if (written <= 0 || written > offset)
        written = offset;
    struct journal_divergence divergence = journal_divergence(journal);
    double keys = (double)data_set_count_keys();
    double changed = (double)divergence.evictions + (double)divergence.writes;
    int64_t rank = written - 1 - (int64_t)(STEPS * changed / (changed + keys + 1));
    return keys > 0 && rank > 1 ? (uint64_t)rank : 1;
}

struct cluster_replication replication_for_cluster(void)
{
    struct replication_status status = replication_status();
    struct primary_link_status link = primary_link_status();
    int64_t now = clock_boot_ms();
    bool link_up = status.state == REPLICATION_CONNECTED;
    int64_t age = -1;
    if (link_up)
        age = now - status.last_io_ms;
    else if (status.ever_connected && !link.has_refused_writes)
        age = now - status.down_since_ms;
    struct aof *aof = persistence_aof();
    bool aof_fails = aof_errno(aof) != 0 || aof_lacks_data(aof);
    struct node_id provisional = data_set_provisional();
    int64_t unwritten = aof_waiting_ms(aof), unsaved = rdb_save_refusing_ms();
    return (struct cluster_replication){ .offset = (uint64_t)status.offset,
        .link_up = link_up,
        .age = age,
        .has_refused_writes = link.has_refused_writes,
        .down_ms = status.ever_connected ? now - status.down_since_ms : INT64_MAX,
        .disk_failed_ms = aof_fails && unwritten > unsaved ? unwritten : unsaved,
        .disk_stalled_ms = aof_fails ? 0 : unwritten,
        .behind = primary_link_is_behind(),
        .has_data =
            status.has_data && (status.is_replica || !replication_awaits_role_without_data()),
        .has_missed_failover = link.succession == PRIMARY_LINK_ELECTED,
        .diverged_offset = status.is_replica ? replication_find_diverged_offset(status.offset) : 0,
        /* A copy of a primary that has restarted empty is not newer than any other data. */
        .write_epoch = status.has_data && !node_id_is_set(&provisional) ? link.write_epoch : 0,
        .snapshot_offset = replication_find_snapshot_offset(),
        .primary_may_have_restarted = full_sync_primary_may_have_restarted(),
        .loaded_offset = replication_find_loaded_offset(),
        .is_empty = node_id_is_set(&provisional) || data_set_count_keys() == 0,
        .primary_lost_data = status.primary_lost_data && !role_follow_is_pending(),
        .is_stopping = pause_is_for(PAUSE_SHUTDOWN),
        .has_unique_data = lost_data_primary_lacks_documents(),
        .lacks_memory = link_up && evict_replica_lacks_memory(),
        .online_replicas = (unsigned)replicas_count(0).online };
}

bool replication_has_replica(const char *ip, int port, bool online)
{
    struct replica_status status;
    /* Tools such as redis-cli --rdb announce no port. */
    return ip[0] != '\0' && port != 0 && replicas_find(ip, port, online ? 0 : -1, &status);
}

int replication_stream_database(void)
{
    if (condition_all() & CONDITION_REPLICA)
        return applier_database();
    int database = journal_selected_db(journal);
    return database == JOURNAL_NO_DB ? 0 : database; /* any: the stream continues with a SELECT */
}

bool replication_follow(
    const struct node_id *node, const char *host, int port, enum primary_data data)
{
    return role_try_follow(node, host, port, data);
}

bool replication_lead(void)
{
    return role_try_lead();
}

/* If Redis or Valkey is killed during a save, its child process keeps the connection open. */
static bool replication_break_orphaned(uint64_t primary_offset)
{
    struct primary_connection connection;
    return primary_link_is_up() && primary_offset < (uint64_t)journal_offset(journal) &&
           primary_socket_describe(&connection) && primary_socket_break(connection.peer, false);
}

/* A host that was reset has closed no connection. The next retransmission would show that, but it
 * may come long after the primary has stopped waiting for its replicas (health.c). A primary that
 * is far ahead has probably just been cut off, and a new connection would need a full sync. */
void replication_check_connection(uint64_t primary_offset, bool is_restarted_peer)
{
    uint64_t reach =
        (uint64_t)journal_offset(journal) + (uint64_t)config_number(CONFIG_REPL_BACKLOG_SIZE);
    if ((primary_offset <= reach || !primary_link_is_up()) && primary_socket_break_stalled())
        log_write(LOG_NOTICE, "Reconnecting to the primary, because it is reachable on the cluster "
                              "bus but does not answer on the replication connection");
    else if (is_restarted_peer && replication_break_orphaned(primary_offset))
        log_write(LOG_NOTICE,
            "Reconnecting to the primary: it has restarted with a lower replication offset");
    full_sync_note_reconnection();
    primary_link_retry();
}

/* ---- Start and end ---- */

/* The RDB file that will be loaded may name a position in the replication stream. Then the journal
 * continues from there. Returns the database that is selected in the stream there, or -1. */
static int replication_restore_position(void)
{
    int database = -1;
    struct origin origin;
    char *path = config_text(CONFIG_DBFILENAME);
    bool is_loaded = !config_is(CONFIG_APPENDONLY) || !aof_has_files(persistence_aof());
    if (is_loaded && origin_read(path, &origin) && origin.id[0] && origin.database >= 0) {
        journal_restart(journal, origin.id, origin.offset);
        journal_backlog_start(journal);
        database = origin.database;
        data_set_set_foreign(!origin.is_from_slotd);
    }
    free(path);
    return database;
}

/* The directive replicaof: "host port" */
static void replication_follow_configured(void)
{
    char *text = config_text(CONFIG_REPLICAOF);
    struct words words = {};
    int64_t port;
    if (words_split(bytes_of(text), &words) && words.count == 2 &&
        number_parse(words.items[1], &port)) {
        char host[REPLICATION_HOST_MAX];
        snprintf(host, sizeof(host), "%.*s", (int)words.items[0].len, words.items[0].data);
        role_follow(host, (int)port, false, PRIMARY_DATA_SAME);
    }
    words_free(&words);
    free(text);
}

static bool replication_is_cluster_replica(void)
{
    const struct cluster_view *view = current_view_hold();
    bool replica = cluster_view_my_primary(view) != NULL;
    current_view_release(view);
    return replica;
}

/* A primary that was killed may have sent more to its replicas than it has now. So it continues
 * with a new ID, and the old one is valid up to here. */
bool replication_begin_load(void)
{
    bool is_replica = config_text_is_set(CONFIG_REPLICAOF) || replication_is_cluster_replica();
    if (!is_replica && journal_backlog(journal).active)
        journal_history_shift(journal);
    return is_replica;
}

static void replication_tick(struct executor *executor, unsigned worker, unsigned workers)
{
    full_sync_tick();
}

bool replication_open(struct store *store, struct journal *the_journal, struct error *error)
{
    journal = the_journal;
    if (config_is(CONFIG_CLUSTER_ENABLED) && config_text_is_set(CONFIG_REPLICAOF))
        return error_set(error, "replicaof directive not allowed in cluster mode");
    replicas_open(journal);
    wait_open();
    failover_open();
    replication_info_open(journal);
    role_open(journal);
    primary_link_open(store, journal, replication_restore_position());
    periodic_add(replication_tick, false);
    if (config_text_is_set(CONFIG_REPLICAOF))
        condition_set(CONDITION_REPLICA, true); /* refuse writes from the start */
    return true;
}

void replication_data_loaded(void)
{
    if (replication_is_cluster_replica()) /* it would accept FLUSHALL until the bus has started */
        condition_set(CONDITION_REPLICA, true);
    replicas_start();
}

void replication_start(void)
{
    if (config_text_is_set(CONFIG_REPLICAOF))
        replication_follow_configured();
}

void replication_stop(void)
{
    primary_link_stop();
}
