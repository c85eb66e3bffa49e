/* The fields of INFO that need no other module to register: about the process, its memory, its
 * commands and its keys. */
#include "server/command/info.h"

#include "server/cluster/bus_thread.h"
#include "server/cluster/current_view.h"
#include "server/config/config.h"
#include "server/dispatch/evict.h"
#include "server/migration/job_watch.h"
#include "server/migration/migrate_connection.h"
#include "server/request/command.h"
#include "server/request/condition.h"
#include "server/request/info.h"
#include "server/stats/client_memory.h"
#include "server/stats/errorstats.h"
#include "server/stats/info_fields.h"
#include "server/stats/latency.h"
#include "server/stats/stats.h"
#include "server/store/lazy.h"
#include "server/sys/clock.h"
#include "server/sys/memory_usage.h"
#include "server/sys/periodic.h"

#include "common/node_id.h"
#include "common/number.h"
#include "server/type/json.h"
#include "server/type/stream_idmp.h"
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/resource.h>
#include <sys/utsname.h>
#include <unistd.h>

/* Set once by info_init. */
static struct node_id run_id;
static int64_t started_ms; /* monotonic */
static size_t memory_at_start;
static char executable[4096];

/* CPU time of worker 0, in microseconds. Worker 0 writes it, any worker reads it. */
static _Atomic int64_t main_sys_us, main_user_us;

static int64_t info_time_us(struct timeval time)
{
    return (int64_t)time.tv_sec * 1000000 + time.tv_usec;
}

/* Runs ten times per second in worker 0. */
static void info_take_samples(struct executor *executor, unsigned worker, unsigned workers)
{
    struct rusage own;
    if (stats_tick(clock_monotonic_ms()))
        memory_usage_watch_peak();
    if (getrusage(RUSAGE_THREAD, &own) == 0) {
        atomic_store_explicit(&main_sys_us, info_time_us(own.ru_stime), memory_order_relaxed);
        atomic_store_explicit(&main_user_us, info_time_us(own.ru_utime), memory_order_relaxed);
    }
}

void info_init(void)
{
    struct memory_usage usage;
    memory_usage_read(&usage);
    memory_at_start = usage.used;
    started_ms = clock_monotonic_ms();
    run_id = node_id_random();
    if (readlink("/proc/self/exe", executable, sizeof(executable) - 1) < 0)
        executable[0] = '\0';
    periodic_add(info_take_samples, false);
    client_memory_init();
}

/* ---- Server, CPU, cluster ---- */

static uint64_t info_build_id(void)
{
    uint64_t hash = 14695981039346656037u;
    for (const char *c = SLOTD_VERSION " " __VERSION__; *c; c++)
        hash = (hash ^ (uint8_t)*c) * 1099511628211u;
    return hash;
}

static void info_write_tcp_listener(struct buffer *out, const char *title, enum config_id port)
{
    char *bind = config_text(CONFIG_BIND), *rest;
    if (config_is(port) && bind[0]) {
        buffer_append_text(out, title);
        for (char *word = strtok_r(bind, " ", &rest); word; word = strtok_r(NULL, " ", &rest))
            buffer_printf(out, ",bind=%s", word);
        buffer_printf(out, ",port=%" PRId64 "\r\n", config_number(port));
    }
    free(bind);
}

/* The numbers are those of Redis: 0 for TCP, 1 for the Unix socket, 2 for TLS. */
static void info_write_listeners(struct buffer *out)
{
    char *path = config_text(CONFIG_UNIXSOCKET);
    info_write_tcp_listener(out, "listener0:name=tcp", CONFIG_PORT);
    if (path[0])
        buffer_printf(out, "listener1:name=unix,bind=%s\r\n", path);
    info_write_tcp_listener(out, "listener2:name=tls", CONFIG_TLS_PORT);
    free(path);
}

static void info_write_server(struct buffer *out)
{
    struct utsname system = {};
    uname(&system);
    int64_t now = clock_unix_us(), up = (clock_monotonic_ms() - started_ms) / 1000;
    buffer_printf(out,
        "redis_version:" INFO_REDIS_VERSION "\r\nserver_name:slotd\r\nslotd_version:" SLOTD_VERSION
        "\r\nredis_git_sha1:00000000\r\nredis_git_dirty:0\r\nredis_build_id:%" PRIx64 "\r\n",
        info_build_id());
    const char *mode = config_is(CONFIG_CLUSTER_ENABLED) ? "cluster" : "standalone";
    buffer_printf(out, "redis_mode:%s\r\nserver_mode:%s\r\nos:%s %s %s\r\narch_bits:%zu\r\n", mode,
        mode, system.sysname, system.release, system.machine, sizeof(void *) * 8);
    buffer_printf(out,
        "monotonic_clock:POSIX "
        "clock_gettime\r\nmultiplexing_api:epoll\r\natomicvar_api:c11-builtin\r\n"
        "gcc_version:%d.%d.%d\r\nprocess_id:%d\r\nprocess_supervised:no\r\nrun_id:%s\r\n",
        __GNUC__, __GNUC_MINOR__, __GNUC_PATCHLEVEL__, (int)getpid(), run_id.text);
    buffer_printf(out,
        "tcp_port:%" PRId64 "\r\nserver_time_usec:%" PRId64 "\r\nuptime_in_seconds:%" PRId64
        "\r\nuptime_in_days:%" PRId64 "\r\n",
        config_number(config_port_id(false)), now, up, up / 86400);
    buffer_printf(out,
        "hz:%" PRId64 "\r\nconfigured_hz:%" PRId64 "\r\nlru_clock:%" PRId64
        "\r\nexecutable:%s\r\nconfig_file:%s\r\nio_threads_active:%d\r\n",
        config_number(CONFIG_HZ), config_number(CONFIG_HZ), now / 1000000 & 0xffffff, executable,
        config_path(), config_number(CONFIG_IO_THREADS) > 1);
    char *zone = config_text(CONFIG_AVAILABILITY_ZONE);
    if (zone[0])
        buffer_printf(out, "availability_zone:%s\r\n", zone);
    free(zone);
    info_write_listeners(out);
}

static void info_write_time(struct buffer *out, const char *name, int64_t us)
{
    buffer_printf(out, "%s:%" PRId64 ".%06" PRId64 "\r\n", name, us / 1000000, us % 1000000);
}

static void info_write_cpu(struct buffer *out)
{
    struct rusage own = {}, children = {};
    getrusage(RUSAGE_SELF, &own);
    getrusage(RUSAGE_CHILDREN, &children);
    info_write_time(out, "used_cpu_sys", info_time_us(own.ru_stime));
    info_write_time(out, "used_cpu_user", info_time_us(own.ru_utime));
    info_write_time(out, "used_cpu_sys_children", info_time_us(children.ru_stime));
    info_write_time(out, "used_cpu_user_children", info_time_us(children.ru_utime));
    info_write_time(out, "used_cpu_sys_main_thread", atomic_load(&main_sys_us));
    info_write_time(out, "used_cpu_user_main_thread", atomic_load(&main_user_us));
}

static void info_write_cluster(struct buffer *out)
{
    buffer_printf(out, "cluster_enabled:%d\r\n", config_is(CONFIG_CLUSTER_ENABLED));
}

/* The lines of CLUSTER INFO. */
static void info_write_cluster_state(struct buffer *out)
{
    const struct cluster_view *view = current_view_hold();
    if (!view)
        return;
    cluster_view_render_info(view, bus_thread_links_closed(), bus_thread_has_unsaved_conf(), out);
    current_view_release(view);
    job_watch_write_count(out);
}

static void info_write_clients(struct buffer *out)
{
    const struct cluster_view *view = current_view_hold();
    buffer_printf(out, "cluster_connections:%zu\r\nmaxclients:%" PRId64 "\r\n",
        view ? view->link_count : 0, config_number(CONFIG_MAXCLIENTS));
    if (view)
        current_view_release(view);
}

static void info_write_persistence(struct buffer *out)
{
    buffer_printf(out, "loading:%d\r\naof_enabled:%d\r\n",
        (condition_all() & CONDITION_LOADING) != 0, config_is(CONFIG_APPENDONLY));
}

/* ---- Memory ---- */

/* "919.11K" */
static void info_write_human(struct buffer *out, const char *name, size_t bytes)
{
    static const char units[] = "BKMGTP";
    double value = (double)bytes;
    size_t unit = 0;
    while (value >= 1024 && unit < sizeof(units) - 2) {
        value /= 1024;
        unit++;
    }
    buffer_printf(out, "%s:%.*f%c\r\n", name, unit ? 2 : 0, value, units[unit]);
}

static void info_write_bytes(struct buffer *out, const char *name, size_t bytes)
{
    char human[64];
    buffer_printf(out, "%s:%zu\r\n", name, bytes);
    snprintf(human, sizeof(human), "%s_human", name);
    info_write_human(out, human, bytes);
}

/* Writes a / b and a - b. */
static void info_write_ratio(
    struct buffer *out, const char *ratio, const char *difference, size_t a, size_t b)
{
    buffer_printf(out, "%s:%.2f\r\n%s:%" PRId64 "\r\n", ratio, b ? (double)a / (double)b : 0.0,
        difference, (int64_t)a - (int64_t)b);
}

/* Sums the memory that other modules use besides the data: buffers of clients, connections and
 * files. They have already written it to `lines`. */
static size_t info_sum_overhead(struct bytes lines)
{
    static const char *const names[] = { "mem_total_replication_buffers", "mem_clients_normal",
        "mem_cluster_links", "mem_aof_buffer" };
    size_t sum = 0;
    for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++) {
        struct bytes text;
        uint64_t value;
        if (info_find(lines, names[i], &text) && number_parse_unsigned(text, &value))
            sum += value;
    }
    return sum;
}

static void info_write_memory(struct buffer *out)
{
    struct memory_usage usage;
    memory_usage_read(&usage);
    buffer_printf(out, "mem_cluster_links:%zu\r\n", bus_thread_link_memory());
    size_t overhead = memory_at_start + info_sum_overhead(buffer_bytes(out));
    size_t dataset = usage.used > overhead ? usage.used - overhead : 0;
    size_t since_start = usage.used > memory_at_start ? usage.used - memory_at_start : 0;
    info_write_bytes(out, "used_memory", usage.used);
    info_write_bytes(out, "used_memory_rss", usage.rss);
    if (usage.rss < usage.used) /* swapped out, or the zeros of a sparse string are untouched */
        buffer_printf(out, "used_memory_swapped:%zu\r\n", memory_usage_swapped());
    info_write_bytes(out, "used_memory_peak", usage.peak);
    buffer_printf(out, "used_memory_peak_time:%" PRId64 "\r\n", usage.peak_ms / 1000);
    buffer_printf(
        out, "used_memory_peak_perc:%.2f%%\r\n", 100.0 * (double)usage.used / (double)usage.peak);
    buffer_printf(out,
        "used_memory_overhead:%zu\r\nused_memory_startup:%zu\r\nused_memory_dataset:%zu\r\n",
        overhead, memory_at_start, dataset);
    buffer_printf(out, "used_memory_dataset_perc:%.2f%%\r\n",
        since_start ? 100.0 * (double)dataset / (double)since_start : 0.0);
    buffer_printf(out,
        "allocator_allocated:%zu\r\nallocator_active:%zu\r\nallocator_resident:%zu\r\n", usage.used,
        usage.active, usage.resident);
    buffer_printf(out, "allocator_muzzy:%zu\r\n", usage.muzzy);
    info_write_bytes(out, "total_system_memory", memory_usage_total());
    info_write_bytes(out, "maxmemory", (size_t)config_number(CONFIG_MAXMEMORY));
    buffer_append_text(out, "maxmemory_policy:");
    config_show(CONFIG_MAXMEMORY_POLICY, out);
    size_t not_counted = evict_not_counted(); /* old values that share memory count in full */
    buffer_printf(out, "\r\nmem_not_counted_for_evict:%zu\r\n",
        not_counted < usage.used ? not_counted : usage.used);
    info_write_ratio(out, "allocator_frag_ratio", "allocator_frag_bytes", usage.active, usage.used);
    info_write_ratio(
        out, "allocator_rss_ratio", "allocator_rss_bytes", usage.resident, usage.active);
    info_write_ratio(out, "rss_overhead_ratio", "rss_overhead_bytes", usage.rss, usage.resident);
    info_write_ratio(
        out, "mem_fragmentation_ratio", "mem_fragmentation_bytes", usage.rss, usage.used);
    buffer_printf(out,
        "mem_allocator:%s\r\nlazyfree_pending_objects:%zu\r\nlazyfreed_objects:%zu\r\n",
        memory_usage_allocator(), lazy_pending(), lazy_freed());
    buffer_printf(out, "json_used:%d\r\n", json_was_used());
    buffer_printf(out, "stream_idmp_used:%d\r\n", stream_idmp_any());
}

/* ---- Statistics ---- */

static void info_write_expiry(
    struct buffer *out, const struct executor_counters *total, const struct stats_rates *rates)
{
    buffer_printf(out,
        "expired_stale_perc:%.2f\r\nexpired_time_cap_reached_count:%" PRIu64
        "\r\nexpire_cycle_cpu_milliseconds:%" PRIu64 "\r\n",
        rates->expire_expired * 100, total->expire_cut_short, total->expire_us / 1000);
    /* Only the expiry cycle removes fields. Redis calls them subkeys. */
    buffer_printf(out,
        "expired_keys_active:%" PRIu64 "\r\nexpired_subkeys_active:%" PRIu64
        "\r\nexpired_fields:%" PRIu64 "\r\n",
        total->expired_actively, total->expired_fields, total->expired_fields);
}

/* With several workers, each of them is what Redis calls an I/O thread. */
static void info_write_sockets(struct buffer *out, const struct executor_counters *total)
{
    bool threaded = config_number(CONFIG_IO_THREADS) > 1;
    buffer_printf(out,
        "total_reads_processed:%" PRIu64 "\r\ntotal_writes_processed:%" PRIu64
        "\r\nio_threaded_reads_processed:%" PRIu64 "\r\nio_threaded_writes_processed:%" PRIu64
        "\r\nreply_buffer_shrinks:%" PRIu64 "\r\n",
        total->reads, total->writes, threaded ? total->reads : 0, threaded ? total->writes : 0,
        total->reply_shrinks);
    buffer_printf(out,
        "client_query_buffer_limit_disconnections:%" PRIu64
        "\r\nclient_output_buffer_limit_disconnections:%" PRIu64 "\r\n",
        total->closed_for_input, total->closed_for_output);
}

/* Sums over the event loops of all workers. */
static void info_write_event_loops(
    struct buffer *out, const struct executor_counters *total, const struct stats_rates *rates)
{
    buffer_printf(out,
        "eventloop_cycles:%" PRIu64 "\r\neventloop_duration_sum:%" PRIu64
        "\r\neventloop_duration_cmd_sum:%" PRIu64 "\r\n",
        total->turns, clock_ticks_to_us(total->busy_ticks),
        clock_ticks_to_us(total->request_ticks));
    buffer_printf(out,
        "instantaneous_eventloop_cycles_per_sec:%.0f\r\n"
        "instantaneous_eventloop_duration_usec:%.0f\r\n",
        rates->turns, rates->turn_us);
}

static void info_write_stats(struct buffer *out)
{
    struct executor_counters total;
    struct stats_rates rates;
    stats_total(&total);
    stats_rates(&rates);
    buffer_printf(out,
        "total_connections_received:%" PRIu64 "\r\ntotal_commands_processed:%" PRIu64
        "\r\ninstantaneous_ops_per_sec:%.0f\r\n",
        total.connections_accepted, total.commands, rates.commands);
    buffer_printf(out,
        "total_net_input_bytes:%" PRIu64 "\r\ntotal_net_output_bytes:%" PRIu64
        "\r\ninstantaneous_input_kbps:%.2f\r\ninstantaneous_output_kbps:%.2f\r\n",
        total.bytes_in, total.bytes_out, rates.bytes_in / 1024, rates.bytes_out / 1024);
    buffer_printf(out,
        "expired_keys:%" PRIu64 "\r\nexpired_subkeys:%" PRIu64 "\r\nkeyspace_hits:%" PRIu64
        "\r\nkeyspace_misses:%" PRIu64 "\r\ntotal_error_replies:%" PRIu64 "\r\n",
        total.expired + total.expired_by_command, total.expired_fields, total.keyspace_hits,
        total.keyspace_misses, total.errors);
    info_write_expiry(out, &total, &rates);
    info_write_sockets(out, &total);
    info_write_event_loops(out, &total, &rates);
    stats_append_rates(out);
    buffer_printf(out, "migrate_cached_sockets:%d\r\n", migrate_connection_count());
}

static void info_write_commandstats(struct buffer *out)
{
    for (unsigned id = 0; id < command_count(); id++) {
        struct command_counter command;
        stats_command(id, &command);
        if (!command.calls && !command.rejected && !command.failed)
            continue;
        uint64_t us = clock_ticks_to_us(command.ticks);
        buffer_printf(out,
            "cmdstat_%s:calls=%" PRIu64 ",usec=%" PRIu64
            ",usec_per_call=%.2f,rejected_calls=%" PRIu64 ",failed_calls=%" PRIu64 "\r\n",
            command_by_id(id)->name, command.calls, us,
            command.calls ? (double)us / (double)command.calls : 0.0, command.rejected,
            command.failed);
    }
}

static void info_write_error(void *arg, const char *word, uint64_t count)
{
    buffer_printf(arg, "errorstat_%s:count=%" PRIu64 "\r\n", word, count);
}

static void info_write_errorstats(struct buffer *out)
{
    errorstats_each(info_write_error, out);
}

/* ---- Keyspace ---- */

enum { SAMPLED_SLOTS = 256, SAMPLED_KEYS = 8 };

/* The times to live of the keys that have been sampled. */
struct ttl_sample {
    int64_t now;
    double sum_ms;
    uint64_t count;
};

static void info_add_ttl(void *arg, table_cell *cell)
{
    struct ttl_sample *sample = arg;
    int64_t expiry = entry_expiry(table_cell_entry(cell));
    if (expiry == ENTRY_NO_EXPIRY)
        return;
    sample->sum_ms += expiry > sample->now ? (double)(expiry - sample->now) : 0;
    sample->count++;
}

/* The average time to live in ms, estimated from consecutive slots, starting at a random one. Slots
 * whose lock is taken are left out, since the caller may hold locks itself. */
static int64_t info_average_ttl(struct store *store, unsigned database)
{
    struct ttl_sample sample = { .now = clock_unix_ms() };
    unsigned start = (unsigned)(clock_ticks() * 2654435761u >> 7);
    for (unsigned i = 0; i < SLOT_COUNT && sample.count < SAMPLED_SLOTS * SAMPLED_KEYS; i++) {
        if (i >= SAMPLED_SLOTS && sample.count > 0)
            break;
        struct slot *slot = store_slot(store, database, (start + i) % SLOT_COUNT);
        if (!slot_lock_try(&slot->lock))
            continue;
        if (slot->expires > 0)
            store_scan(slot, 0, SAMPLED_KEYS, info_add_ttl, &sample);
        slot_lock_release(&slot->lock);
    }
    return sample.count ? (int64_t)(sample.sum_ms / (double)sample.count) : 0;
}

static void info_write_keyspace(struct buffer *out)
{
    struct store *store = executor_count() ? executor_at(0)->store : NULL;
    for (unsigned database = 0; store && database < store_databases(store); database++) {
        int64_t keys = store_visible_key_count(store, database),
                expires = store_visible_expires_count(store, database);
        if (keys <= 0)
            continue;
        buffer_printf(out, "db%u:keys=%" PRId64 ",expires=%" PRId64 ",avg_ttl=%" PRId64, database,
            keys, expires, expires > 0 ? info_average_ttl(store, database) : 0);
        /* Redis and Valkey have different names for this number. */
        int64_t timed = store_timed_hash_count(store, database);
        if (timed > 0)
            buffer_printf(
                out, ",subexpiry=%" PRId64 ",keys_with_volatile_items=%" PRId64, timed, timed);
        buffer_append_text(out, "\r\n");
    }
}

/* ---- The sections ---- */

static const struct {
    const char *section;
    info_fn *write;
} info_own_sections[] = {
    { "server", info_write_server },
    { "clients", info_write_clients },
    { "memory", info_write_memory },
    { "persistence", info_write_persistence },
    { "stats", info_write_stats },
    { "cpu", info_write_cpu },
    { "commandstats", info_write_commandstats },
    { "errorstats", info_write_errorstats },
    { "latencystats", latency_append_info },
    { "cluster", info_write_cluster },
    { "cluster_info", info_write_cluster_state },
    { "keyspace", info_write_keyspace },
};

void info_append_own(const char *section, struct buffer *out)
{
    for (size_t i = 0; i < sizeof(info_own_sections) / sizeof(info_own_sections[0]); i++)
        if (strcmp(info_own_sections[i].section, section) == 0)
            info_own_sections[i].write(out);
}
