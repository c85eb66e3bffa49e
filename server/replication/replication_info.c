#include "server/replication/replication_info.h"

#include "server/config/config.h"
#include "server/persistence/rdb_copy.h"
#include "server/replication/dual_channel.h"
#include "server/replication/failover.h"
#include "server/replication/primary_link_status.h"
#include "server/replication/primary_socket.h"
#include "server/replication/replicas.h"
#include "server/replication/role.h"
#include "server/replication/stream_hold.h"
#include "server/request/condition.h"
#include "server/request/executor.h"
#include "server/request/info.h"
#include "server/stats/stats.h"
#include "server/store/turn.h"
#include "server/sys/clock.h"

#include "common/memory.h"
#include "common/number.h"
#include <stdlib.h>

enum { REPLICAS_SHOWN = 1024 };

static struct journal *journal; /* set by replication_info_open */

/* Redis's state names. A snapshot is sent while it is made, so the state is "wait_bgsave"
 * throughout. */
static const char *const replication_info_replica_states[] = { [REPLICA_WAITING] = "wait_bgsave",
    [REPLICA_SENDING] = "wait_bgsave",
    [REPLICA_BUFFERING] = "bg_transfer",
    [REPLICA_LOADING] = "online", /* Redis calls a replica that loads its snapshot online, too */
    [REPLICA_ONLINE] = "online" };

/* All replicas, in an array that the caller frees. */
static struct replica_status *replication_info_list_replicas(size_t *count)
{
    size_t max = replicas_count(0).attached + 8; /* some may attach in the meantime */
    max = max < REPLICAS_SHOWN ? max : REPLICAS_SHOWN;
    struct replica_status *replicas = memory_alloc_zeroed(max, sizeof(*replicas));
    *count = replicas_list(replicas, max);
    if (*count > max)
        *count = max;
    return replicas;
}

static long long replication_info_seconds_since(int64_t boot_ms)
{
    return (long long)((clock_boot_ms() - boot_ms) / 1000);
}

static void replication_info_add_sync(struct buffer *out, const struct primary_link_status *link)
{
    int64_t left = link->sync_total ? link->sync_total - link->sync_read : 0;
    buffer_printf(out, "master_sync_total_bytes:%lld\r\nmaster_sync_read_bytes:%lld\r\n",
        (long long)link->sync_total, (long long)link->sync_read);
    buffer_printf(out, "master_sync_left_bytes:%lld\r\nmaster_sync_perc:%.2f\r\n", (long long)left,
        link->sync_total ? (double)link->sync_read / (double)link->sync_total * 100 : 0.0);
    buffer_printf(out, "master_sync_last_io_seconds_ago:%lld\r\n",
        replication_info_seconds_since(link->sync_io_ms));
}

static void replication_info_add_link(struct buffer *out, const struct primary_target *target)
{
    bool is_leaving = role_follow_is_pending(); /* read first: when it ends, the link is down */
    struct primary_link_status link = primary_link_status();
    bool up = link.state == REPLICATION_CONNECTED && !is_leaving,
         syncs = link.state == REPLICATION_SYNC;
    long long offset = (long long)replication_status().offset;
    if (link.state == REPLICATION_CONNECTED)
        link.down_since_ms = clock_boot_ms(); /* printed only if is_leaving */
    buffer_printf(out, "master_host:%s\r\nmaster_port:%d\r\nmaster_link_status:%s\r\n",
        target->host, target->port, up ? "up" : "down");
    buffer_printf(out, "master_last_io_seconds_ago:%lld\r\nmaster_sync_in_progress:%d\r\n",
        up ? replication_info_seconds_since(link.last_io_ms) : -1LL, syncs);
    buffer_printf(out, "slave_read_repl_offset:%lld\r\nslave_repl_offset:%lld\r\n",
        offset + (long long)primary_link_unapplied(), offset);
    buffer_printf(out, "replicas_repl_buffer_size:%zu\r\nreplicas_repl_buffer_peak:%zu\r\n",
        dual_channel_buffered(), dual_channel_buffered_peak());
    if (syncs)
        replication_info_add_sync(out, &link);
    if (!up)
        buffer_printf(out, "master_link_down_since_seconds:%lld\r\n",
            link.ever_connected ? replication_info_seconds_since(link.down_since_ms) : -1LL);
    if (!up && link.failure[0])
        buffer_printf(out, "master_link_failure:%s\r\n", link.failure);
    if (link.has_refused_writes && !link.lost_data)
        buffer_append_text(out, "master_writes_refused:1\r\n");
    if (link.info_refused)
        buffer_append_text(out, "master_info_refused:1\r\n");
    buffer_printf(out, "slave_priority:%lld\r\nslave_read_only:%d\r\nreplica_announced:%d\r\n",
        (long long)config_number(CONFIG_REPLICA_PRIORITY), config_is(CONFIG_REPLICA_READ_ONLY),
        config_is(CONFIG_REPLICA_ANNOUNCED));
}

static const char *replication_info_replica_type(const struct replica_status *replica)
{
    if (replica->is_snapshot_channel)
        return "rdb-channel";
    return replica->state == REPLICA_BUFFERING ? "main-channel" : "replica";
}

static void replication_info_add_replicas(struct buffer *out)
{
    int64_t max_lag = config_number(CONFIG_MIN_REPLICAS_MAX_LAG);
    size_t count;
    struct replica_status *replicas = replication_info_list_replicas(&count);
    buffer_printf(out, "connected_slaves:%zu\r\n", count);
    if (config_number(CONFIG_MIN_REPLICAS_TO_WRITE) > 0 && max_lag > 0)
        buffer_printf(
            out, "min_slaves_good_slaves:%zu\r\n", replicas_count(max_lag * 1000 + 999).good);
    for (size_t i = 0; i < count; i++) {
        const struct replica_status *replica = &replicas[i];
        buffer_printf(out, "slave%zu:ip=%s,port=%d,state=%s,offset=%lld,lag=%lld,type=%s\r\n", i,
            replica->ip, replica->port, replication_info_replica_states[replica->state],
            (long long)replica->offset, (long long)(replica->lag_ms / 1000),
            replication_info_replica_type(replica));
    }
    buffer_printf(out, "replicas_waiting_psync:%zu\r\n", stream_hold_count());
    free(replicas);
}

/* INFO runs beside other commands, so the key count and the offset are from different moments.
 * Tools that compare a replica with its primary need to know by how much they may differ. settled:
 * turn_key_changes(true) before any offset was read. */
static void replication_info_add_keys(struct buffer *out, uint64_t settled)
{
    const struct store *store = executor_count() ? executor_at(0)->store : NULL;
    int64_t keys = 0;
    for (unsigned database = 0; store && database < store_databases(store); database++)
        keys += store_visible_key_count(store, database);
    buffer_printf(out, "repl_keys:%lld\r\nrepl_keys_margin:%llu\r\n", (long long)keys,
        (unsigned long long)(turn_key_changes(false) - settled));
}

static void replication_info_add_replication(struct buffer *out)
{
    uint64_t settled = turn_key_changes(true);
    struct primary_target target = role_target();
    struct journal_history history = journal_history(journal);
    struct journal_backlog backlog = journal_backlog(journal);
    buffer_printf(out, "role:%s\r\n", target.host[0] ? "slave" : "master");
    if (target.host[0])
        replication_info_add_link(out, &target);
    replication_info_add_replicas(out);
    rdb_copy_add_info(out);
    buffer_printf(out, "promotions:%u\r\n", role_count_promotions());
    struct journal_divergence divergence = journal_divergence(journal);
    if (divergence.evictions > 0)
        buffer_printf(out, "evicted_keys_as_replica:%lld\r\n", (long long)divergence.evictions);
    if (divergence.writes > 0)
        buffer_printf(out, "client_writes_as_replica:%lld\r\n", (long long)divergence.writes);
    struct role_takeover takeover = role_last_takeover();
    if (takeover.discarded_changes > 0)
        buffer_printf(out, "takeover_discarded_changes:%lld\r\ntakeover_ms_ago:%lld\r\n",
            (long long)takeover.discarded_changes, (long long)(clock_boot_ms() - takeover.at_ms));
    buffer_printf(out,
        "master_failover_state:%s\r\nmaster_replid:%s\r\nmaster_replid2:%s\r\n"
        "master_repl_offset:%lld\r\nsecond_repl_offset:%lld\r\n",
        failover_state(), history.id, history.second_id, (long long)replication_status().offset,
        (long long)history.second_offset);
    buffer_printf(out,
        "repl_backlog_active:%d\r\nrepl_backlog_size:%zu\r\n"
        "repl_backlog_first_byte_offset:%lld\r\nrepl_backlog_histlen:%lld\r\n",
        backlog.active, backlog.size, backlog.active ? (long long)backlog.first_offset : 0LL,
        backlog.active ? (long long)backlog.length : 0LL);
    replication_info_add_keys(out, settled);
}

static void replication_info_add_stats(struct buffer *out)
{
    buffer_printf(out,
        "total_net_repl_input_bytes:%llu\r\ntotal_net_repl_output_bytes:%llu\r\n"
        "sync_full:%llu\r\nsync_partial_ok:%llu\r\nsync_partial_err:%llu\r\n",
        (unsigned long long)primary_link_bytes_received(),
        (unsigned long long)replicas_bytes_sent(),
        (unsigned long long)replicas_events(REPLICAS_FULL_SYNC),
        (unsigned long long)replicas_events(REPLICAS_PARTIAL_SYNC),
        (unsigned long long)replicas_events(REPLICAS_PARTIAL_REFUSED));
}

static void replication_info_reset_stats(void)
{
    primary_link_reset_stats();
    replicas_reset_stats();
}

/* The backlog and all replicas share the journal's memory. As in Redis, anything beyond the backlog
 * counts as the replicas' part. */
static void replication_info_add_memory(struct buffer *out)
{
    struct journal_backlog backlog = journal_backlog(journal);
    size_t kept = journal_memory(journal);
    size_t own = kept > backlog.size && replicas_count(0).attached > 0 ? backlog.size : kept;
    buffer_printf(out, "mem_replication_backlog:%zu\r\nmem_total_replication_buffers:%zu\r\n",
        backlog.active ? own : 0, kept);
    buffer_printf(out, "mem_clients_slaves:%zu\r\n", kept - own);
    size_t buffered = dual_channel_buffered(); /* under the names of Valkey and of Redis 8 */
    buffer_printf(out, "mem_replicas_repl_buffer:%zu\r\nmem_replica_full_sync_buffer:%zu\r\n",
        buffered, buffered);
}

/* A replica serves its old data while it receives new ones. */
static void replication_info_add_loading(struct buffer *out)
{
    struct primary_link_status link = primary_link_status();
    bool receives = link.state == REPLICATION_SYNC && link.sync_read > 0;
    buffer_printf(out, "async_loading:%d\r\n", receives && !(condition_all() & CONDITION_LOADING));
}

static void replication_info_add_tls(struct buffer *out)
{
    struct primary_connection connection;
    if (primary_socket_describe(&connection))
        buffer_printf(out, "master_link_transport:%s\r\n", connection.tls ? "tls" : "plain");
}

void replication_info_open(struct journal *the_journal)
{
    journal = the_journal;
    info_register("replication", replication_info_add_replication);
    info_register("tls", replication_info_add_tls);
    info_register("stats", replication_info_add_stats);
    stats_on_reset(replication_info_reset_stats);
    info_register("memory", replication_info_add_memory);
    info_register("persistence", replication_info_add_loading);
    stats_add_rate("instantaneous_input_repl_kbps", primary_link_bytes_received);
    stats_add_rate("instantaneous_output_repl_kbps", replicas_bytes_sent);
}

/* ---- ROLE ---- */

static void replication_info_primary_role(struct call *call)
{
    size_t count, online = 0;
    struct replica_status *replicas = replication_info_list_replicas(&count);
    for (size_t i = 0; i < count; i++)
        online += replicas[i].state >= REPLICA_LOADING;
    reply_array(call->reply, 3);
    reply_bulk_text(call->reply, "master");
    reply_integer(call->reply, replication_status().offset);
    reply_array(call->reply, online);
    for (size_t i = 0; i < count; i++) {
        if (replicas[i].state < REPLICA_LOADING)
            continue;
        reply_array(call->reply, 3);
        reply_bulk_text(call->reply, replicas[i].ip);
        reply_bulk_integer(call->reply, replicas[i].port);
        reply_bulk_integer(call->reply, replicas[i].offset);
    }
    free(replicas);
}

void replication_info_role(struct call *call)
{
    static const char *const names[] = { [REPLICATION_NONE] = "none",
        [REPLICATION_CONNECT] = "connect",
        [REPLICATION_CONNECTING] = "connecting",
        [REPLICATION_HANDSHAKE] = "handshake",
        [REPLICATION_SYNC] = "sync",
        [REPLICATION_CONNECTED] = "connected" };
    struct replication_status status = replication_status();
    if (!status.is_replica) {
        replication_info_primary_role(call);
        return;
    }
    reply_array(call->reply, 5);
    reply_bulk_text(call->reply, "slave");
    reply_bulk_text(call->reply, status.host);
    reply_integer(call->reply, status.port);
    reply_bulk_text(call->reply, names[status.state]);
    reply_integer(call->reply, status.state == REPLICATION_CONNECTED ? status.offset : -1);
}
