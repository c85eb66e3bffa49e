/* MEMORY: how much memory keys and the whole node use. Numbers about the node come from INFO's
 * section "memory". */
#include "server/command/info.h"
#include "server/dispatch/async_reply.h"
#include "server/dispatch/key.h"
#include "server/request/command_rows.h"
#include "server/request/help.h"
#include "server/stats/info_fields.h"
#include "server/sys/memory_usage.h"

#include "common/number.h"
#include <stdio.h>

/* ---- USAGE ---- */

/* Checks the option SAMPLES. It has no effect: each type knows the size of a value without
 * samples. */
static bool memory_command_check_samples(struct call *call)
{
    int64_t samples;
    for (int i = 3; i < call->argc; i++) {
        if (!bytes_is(call->argv[i], "SAMPLES") || i + 1 >= call->argc) {
            call_error_syntax(call);
            return false;
        }
        if (!call_integer(call, ++i, &samples))
            return false;
        if (samples < 0) {
            call_error_syntax(call);
            return false;
        }
    }
    return true;
}

static void memory_command_usage(struct call *call)
{
    struct key key;
    if (!memory_command_check_samples(call))
        return;
    if (!key_peek(call, 2, &key)) {
        reply_null(call->reply);
        return;
    }
    const struct table *table = &key.slot->table;
    size_t place = table->used > 0 ? table_memory(table) / table->used : 0;
    reply_integer(call->reply, (int64_t)(entry_memory(key.entry) + place));
}

/* ---- STATS ---- */

static size_t memory_command_info_field(const struct buffer *lines, const char *name)
{
    struct bytes text;
    uint64_t value;
    if (!info_find(buffer_bytes(lines), name, &text) || !number_parse_unsigned(text, &value))
        return 0;
    return (size_t)value;
}

/* Fields of MEMORY STATS and the fields of INFO that they come from, in the order of the reply. */
static const char *const memory_stats_fields[][2] = {
    { "peak.allocated", "used_memory_peak" },
    { "total.allocated", "used_memory" },
    { "startup.allocated", "used_memory_startup" },
    { "replication.backlog", "mem_replication_backlog" },
    { "clients.slaves", "mem_clients_slaves" },
    { "clients.normal", "mem_clients_normal" },
    { "cluster.links", "mem_cluster_links" },
    { "aof.buffer", "mem_aof_buffer" },
    { "lua.caches", "used_memory_scripts_eval" },
    { "functions.caches", "used_memory_functions" },
};
enum { FIGURES = sizeof(memory_stats_fields) / sizeof(memory_stats_fields[0]), RATIOS = 4 };

/* The ratio and the difference of two fields of INFO, and their names in MEMORY STATS. */
static const struct {
    const char *ratio, *difference, *of, *to;
} memory_stats_ratios[RATIOS] = {
    { "allocator-fragmentation.ratio", "allocator-fragmentation.bytes", "allocator_active",
        "allocator_allocated" },
    { "allocator-rss.ratio", "allocator-rss.bytes", "allocator_resident", "allocator_active" },
    { "rss-overhead.ratio", "rss-overhead.bytes", "used_memory_rss", "allocator_resident" },
    { "fragmentation", "fragmentation.bytes", "used_memory_rss", "used_memory" },
};

static double memory_command_ratio(size_t a, size_t b)
{
    return b > 0 ? (double)a / (double)b : 0;
}

static void memory_command_reply_number(struct call *call, const char *name, size_t value)
{
    reply_bulk_text(call->reply, name);
    reply_integer(call->reply, (int64_t)value);
}

static void memory_command_reply_double(struct call *call, const char *name, double value)
{
    reply_bulk_text(call->reply, name);
    reply_double(call->reply, value);
}

/* Empty slots are skipped, unless there are hidden keys, whose slots count as empty. */
static size_t memory_command_table_bytes(struct call *call, unsigned database)
{
    bool skips =
        store_key_count(call->store, database) == store_visible_key_count(call->store, database);
    size_t sum = 0;
    for (unsigned i = 0; i < SLOT_COUNT; i++) {
        if (skips && (i = store_next_filled(call->store, database, i)) == SLOT_COUNT)
            break;
        struct slot *slot = store_slot(call->store, database, i);
        call_lock_slot(call, slot);
        sum += table_memory(&slot->table);
        call_unlock_slot(call, slot);
    }
    return sum;
}

/* Replies with a map for each database that has keys. Returns the size of their tables. */
static size_t memory_command_reply_databases(struct call *call, size_t *maps, size_t *keys)
{
    size_t tables = 0;
    for (unsigned i = 0; i < store_databases(call->store); i++) {
        int64_t count = store_key_count(call->store, i);
        if (count <= 0)
            continue;
        char name[32];
        size_t size = memory_command_table_bytes(call, i);
        snprintf(name, sizeof(name), "db.%u", i);
        reply_bulk_text(call->reply, name);
        reply_map(call->reply, 3);
        memory_command_reply_number(call, "overhead.hashtable.main", size);
        memory_command_reply_number(
            call, "overhead.hashtable.expires", 0); /* expiry times are in the entries */
        memory_command_reply_number(
            call, "overhead.hashtable.slot-to-keys", 0); /* each slot has its own table */
        tables += size;
        *keys += (size_t)count;
        ++*maps;
    }
    return tables;
}

static void memory_command_stats(struct call *call)
{
    enum { SUMS = 6, ALLOCATOR = 3 };
    struct buffer lines = {};
    info_append_section("memory", &lines);
    struct reply_mark mark = reply_deferred(call->reply);
    for (size_t i = 0; i < FIGURES; i++)
        memory_command_reply_number(call, memory_stats_fields[i][0],
            memory_command_info_field(&lines, memory_stats_fields[i][1]));
    size_t maps = 0, keys = 0;
    size_t tables = memory_command_reply_databases(call, &maps, &keys);
    size_t used = memory_command_info_field(&lines, "used_memory"),
           peak = memory_command_info_field(&lines, "used_memory_peak");
    size_t startup = memory_command_info_field(&lines, "used_memory_startup");
    size_t overhead = memory_command_info_field(&lines, "used_memory_overhead") + tables;
    size_t dataset = used > overhead ? used - overhead : 0;
    size_t grown = used > startup ? used - startup : 0;
    memory_command_reply_number(call, "overhead.total", overhead);
    memory_command_reply_number(call, "keys.count", keys);
    memory_command_reply_number(call, "keys.bytes-per-key", keys ? grown / keys : 0);
    memory_command_reply_number(call, "dataset.bytes", dataset);
    memory_command_reply_double(
        call, "dataset.percentage", 100 * memory_command_ratio(dataset, grown));
    memory_command_reply_double(call, "peak.percentage", 100 * memory_command_ratio(used, peak));
    memory_command_reply_number(
        call, "allocator.allocated", memory_command_info_field(&lines, "allocator_allocated"));
    memory_command_reply_number(
        call, "allocator.active", memory_command_info_field(&lines, "allocator_active"));
    memory_command_reply_number(
        call, "allocator.resident", memory_command_info_field(&lines, "allocator_resident"));
    for (size_t i = 0; i < RATIOS; i++) {
        size_t of = memory_command_info_field(&lines, memory_stats_ratios[i].of),
               to = memory_command_info_field(&lines, memory_stats_ratios[i].to);
        memory_command_reply_double(
            call, memory_stats_ratios[i].ratio, memory_command_ratio(of, to));
        reply_bulk_text(call->reply, memory_stats_ratios[i].difference);
        reply_integer(call->reply, (int64_t)of - (int64_t)to);
    }
    reply_deferred_map(call->reply, mark, FIGURES + maps + SUMS + ALLOCATOR + (size_t)2 * RATIOS);
    buffer_free(&lines);
}

/* ---- DOCTOR ---- */

enum { MB = 1024 * 1024, SMALL = 5 * MB };

/* Whether a is at least `times` as large as b, and larger by at least `margin` bytes. */
static bool memory_command_exceeds(size_t a, size_t b, double times, size_t margin)
{
    return b > 0 && (double)a >= times * (double)b && a - b >= margin;
}

static void memory_command_append_findings(const struct buffer *lines, struct buffer *report)
{
    size_t used = memory_command_info_field(lines, "used_memory"),
           rss = memory_command_info_field(lines, "used_memory_rss");
    size_t active = memory_command_info_field(lines, "allocator_active"),
           resident = memory_command_info_field(lines, "allocator_resident");
    size_t peak = memory_command_info_field(lines, "used_memory_peak");
    size_t replicas = memory_command_info_field(lines, "mem_clients_slaves");
    if (memory_command_exceeds(peak, used, 1.5, 10 * MB))
        buffer_printf(report,
            " * Peak: memory usage peaked at %zu MB, and is now %zu MB. The process may still hold "
            "the peak amount. MEMORY PURGE asks the allocator to release unused pages.\n",
            peak / MB, used / MB);
    if (memory_command_exceeds(rss, used, 1.4, 10 * MB))
        buffer_printf(report,
            " * Fragmentation: the process occupies %zu MB of memory for %zu MB in use.\n",
            rss / MB, used / MB);
    if (memory_command_exceeds(active, used, 1.1, 10 * MB))
        buffer_printf(report,
            " * Fragmentation in the allocator: its pages take %zu MB for %zu MB in use. This "
            "happens when values of very different sizes are written and deleted.\n",
            active / MB, used / MB);
    if (memory_command_exceeds(resident, active, 1.1, 10 * MB))
        buffer_printf(report, " * Unused pages: the allocator keeps %zu MB of empty pages.\n",
            (resident - active) / MB);
    if (memory_command_exceeds(rss, resident, 1.1, 10 * MB))
        buffer_printf(report,
            " * Outside the allocator: %zu MB are used by program code, stacks and libraries.\n",
            (rss - resident) / MB);
    if (replicas > 10 * MB)
        buffer_printf(report,
            " * Replicas: %zu MB are waiting to be sent to them. A replica or its network "
            "connection is "
            "slow.\n",
            replicas / MB);
}

static void memory_command_doctor(struct call *call)
{
    struct buffer lines = {}, report = {};
    info_append_section("memory", &lines);
    memory_command_append_findings(&lines, &report);
    struct bytes text = BYTES("No problems with the memory of this node were found.\n");
    if (memory_command_info_field(&lines, "used_memory") < SMALL)
        text = BYTES("This node uses too little memory for a diagnosis.\n");
    else if (report.len > 0)
        text = buffer_bytes(&report);
    reply_verbatim(call->reply, "txt", text);
    buffer_free(&report);
    buffer_free(&lines);
}

/* ---- PURGE and MALLOC-STATS: in a background thread, since they may take a long time ---- */

static void memory_command_reply_purge(struct reply *reply)
{
    memory_usage_purge();
    reply_ok(reply);
}

static void memory_command_reply_malloc_stats(struct reply *reply)
{
    struct buffer text = {};
    if (memory_usage_print(&text))
        reply_verbatim(reply, "txt", text.len ? buffer_bytes(&text) : BYTES(""));
    else
        reply_bulk_text(reply, "Stats not supported for the current allocator");
    buffer_free(&text);
}

static void memory_command_purge(struct call *call)
{
    async_reply_run(call, memory_command_reply_purge);
}

static void memory_command_malloc_stats(struct call *call)
{
    async_reply_run(call, memory_command_reply_malloc_stats);
}

/* ---- The rows ---- */

#define EVERYWHERE                                                                                 \
    TIPS("nondeterministic_output", "request_policy:all_shards", "response_policy:special")

static const struct command memory_subcommands[] = {
    { "doctor", memory_command_doctor, 2, 0, .group = "server", .since = "4.0.0",
        .complexity = "O(1)", .summary = "Reports problems with the memory of the server",
        .tips = EVERYWHERE },
    { "help", call_help, 2, CMD_LOADING | CMD_STALE, .group = "server", .since = "4.0.0",
        .complexity = "O(1)", .summary = "Lists the subcommands" },
    { "malloc-stats", memory_command_malloc_stats, 2, 0, .group = "server", .since = "4.0.0",
        .complexity = "Depends on how much is allocated",
        .summary = "Returns the statistics of the memory allocator", .tips = EVERYWHERE },
    { "purge", memory_command_purge, 2, 0, .group = "server", .since = "4.0.0",
        .complexity = "Depends on how much is allocated",
        .summary = "Returns unused memory to the operating system",
        .tips = TIPS("request_policy:all_shards", "response_policy:all_succeeded") },
    { "stats", memory_command_stats, 2, CMD_ALL_SLOTS, .group = "server", .since = "4.0.0",
        .complexity = "O(1)", .summary = "Returns what the memory of the server is used for",
        .tips = EVERYWHERE },
    { "usage", memory_command_usage, -3, CMD_READONLY, KEYS(KEYS_AT(2, KEY_RO, 0)),
        .group = "server", .since = "4.0.0", .complexity = "O(1)",
        .summary = "Returns how many bytes a key and its value use",
        .args = ARGS(KEY_ARG, OPTION("count", ARG_INTEGER, "SAMPLES", NULL)) },
    {}
};

const struct command memory_commands[] = {
    { "memory", NULL, -2, 0, .group = "server", .since = "4.0.0",
        .complexity = "Depends on the subcommand", .summary = "Reports memory usage",
        .subcommands = memory_subcommands },
    {}
};
