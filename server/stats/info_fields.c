/* The order of the fields in INFO. It is the same as in Redis, because people look for a field
 * where it always was. A field is constant if what it counts does not exist here: slotd never
 * forks, and it writes the AOF from the same buffer that is sent to replicas. */
#include "server/stats/info_fields.h"

struct field {
    const char *name;
    const char *constant; /* NULL: a module provides the value, or the field is left out */
};

static const struct field clients[] = {
    { "connected_clients", NULL },
    { "cluster_connections", NULL },
    { "maxclients", NULL },
    { "client_recent_max_input_buffer", NULL },
    { "client_recent_max_output_buffer", NULL },
    { "blocked_clients", NULL },
    { "tracking_clients", "0" },
    { "pubsub_clients", NULL },
    { "watching_clients", NULL },
    { "clients_in_timeout_table", NULL },
    { "total_watched_keys", NULL },
    { "total_blocking_keys", NULL },
    { "total_blocking_keys_on_nokey", NULL },
    { "paused_reason", NULL },
    { "paused_actions", NULL },
    { "paused_timeout_milliseconds", NULL },
    { "busy_script", NULL },
    { "slow_scripts", NULL },
    { NULL, NULL },
};

static const struct field memory[] = {
    { "used_memory", NULL },
    { "used_memory_human", NULL },
    { "used_memory_rss", NULL },
    { "used_memory_rss_human", NULL },
    { "used_memory_swapped", NULL },
    { "used_memory_peak", NULL },
    { "used_memory_peak_human", NULL },
    { "used_memory_peak_time", NULL },
    { "used_memory_peak_perc", NULL },
    { "used_memory_overhead", NULL },
    { "used_memory_startup", NULL },
    { "used_memory_dataset", NULL },
    { "used_memory_dataset_perc", NULL },
    { "allocator_allocated", NULL },
    { "allocator_active", NULL },
    { "allocator_resident", NULL },
    { "allocator_muzzy", NULL },
    { "total_system_memory", NULL },
    { "total_system_memory_human", NULL },
    { "used_memory_lua", "0" },
    { "used_memory_vm_eval", "0" },
    { "used_memory_lua_human", "0B" },
    { "used_memory_scripts_eval", "0" },
    { "number_of_cached_scripts", "0" },
    { "number_of_functions", "0" },
    { "number_of_libraries", "0" },
    { "used_memory_vm_functions", "0" },
    { "used_memory_vm_total", "0" },
    { "used_memory_vm_total_human", "0B" },
    { "used_memory_functions", "0" },
    { "used_memory_scripts", "0" },
    { "used_memory_scripts_human", "0B" },
    { "maxmemory", NULL },
    { "maxmemory_human", NULL },
    { "maxmemory_policy", NULL },
    { "allocator_frag_ratio", NULL },
    { "allocator_frag_bytes", NULL },
    { "allocator_rss_ratio", NULL },
    { "allocator_rss_bytes", NULL },
    { "rss_overhead_ratio", NULL },
    { "rss_overhead_bytes", NULL },
    { "mem_fragmentation_ratio", NULL },
    { "mem_fragmentation_bytes", NULL },
    { "mem_not_counted_for_evict", NULL },
    { "mem_replication_backlog", NULL },
    { "mem_total_replication_buffers", NULL },
    { "mem_clients_slaves", NULL },
    { "mem_clients_normal", NULL },
    { "mem_cluster_links", NULL },
    { "mem_aof_buffer", "0" },
    { "mem_allocator", NULL },
    { "active_defrag_running", "0" },
    { "lazyfree_pending_objects", NULL },
    { "lazyfreed_objects", NULL },
    { NULL, NULL },
};

static const struct field persistence[] = {
    { "loading", NULL },
    { "async_loading", "0" },
    { "current_cow_peak", "0" },
    { "current_cow_size", "0" },
    { "current_cow_size_age", "0" },
    { "current_fork_perc", "0.00" },
    { "current_save_keys_processed", NULL },
    { "current_save_keys_total", NULL },
    { "rdb_changes_since_last_save", NULL },
    { "rdb_bgsave_in_progress", NULL },
    { "rdb_last_save_time", NULL },
    { "rdb_last_bgsave_status", NULL },
    { "rdb_last_bgsave_time_sec", NULL },
    { "rdb_current_bgsave_time_sec", NULL },
    { "rdb_saves", NULL },
    { "rdb_saves_consecutive_failures", NULL },
    { "rdb_last_cow_size", "0" },
    { "rdb_last_load_keys_expired", NULL },
    { "rdb_last_load_keys_loaded", NULL },
    { "loaded_from", NULL },
    { "loaded_offset", NULL },
    { "loaded_ms_ago", NULL },
    { "loaded_replid", NULL },
    { "loaded_keys", NULL },
    { "loaded_flush_time", NULL },
    { "changes_since_load", NULL },
    { "serving_seconds", NULL },
    { "provisional_origin", NULL },
    { "data_origin", NULL },
    { "aof_enabled_at_restart", NULL },
    { "aof_enabled", NULL },
    { "aof_rewrite_in_progress", NULL },
    { "aof_rewrite_scheduled", NULL },
    { "aof_last_rewrite_time_sec", NULL },
    { "aof_current_rewrite_time_sec", NULL },
    { "aof_last_bgrewrite_status", NULL },
    { "aof_rewrites", NULL },
    { "aof_rewrites_consecutive_failures", NULL },
    { "aof_last_write_status", NULL },
    { "aof_last_cow_size", "0" },
    { "module_fork_in_progress", "0" },
    { "module_fork_last_cow_size", "0" },
    { "aof_current_size", NULL },
    { "aof_base_size", NULL },
    { "aof_pending_rewrite", NULL },
    { "aof_buffer_length", NULL },
    { "aof_pending_bio_fsync", NULL },
    { "aof_delayed_fsync", NULL },
    { "loading_start_time", NULL },
    { "loading_total_bytes", NULL },
    { "loading_rdb_used_mem", NULL },
    { "loading_loaded_bytes", NULL },
    { "loading_loaded_perc", NULL },
    { "loading_eta_seconds", NULL },
    { NULL, NULL },
};

static const struct field stats[] = {
    { "total_connections_received", NULL },
    { "total_commands_processed", NULL },
    { "instantaneous_ops_per_sec", NULL },
    { "total_net_input_bytes", NULL },
    { "total_net_output_bytes", NULL },
    { "total_net_repl_input_bytes", NULL },
    { "total_net_repl_output_bytes", NULL },
    { "instantaneous_input_kbps", NULL },
    { "instantaneous_output_kbps", NULL },
    { "instantaneous_input_repl_kbps", NULL },
    { "instantaneous_output_repl_kbps", NULL },
    { "rejected_connections", NULL },
    { "sync_full", NULL },
    { "sync_partial_ok", NULL },
    { "sync_partial_err", NULL },
    { "expired_keys", NULL },
    { "expired_keys_active", NULL },
    { "expired_subkeys", NULL },
    { "expired_subkeys_active", NULL },
    { "expired_fields", NULL },
    { "expired_stale_perc", NULL },
    { "expired_time_cap_reached_count", NULL },
    { "expire_cycle_cpu_milliseconds", NULL },
    { "evicted_keys", NULL },
    { "evicted_clients", "0" },
    { "evicted_scripts", NULL },
    { "total_eviction_exceeded_time", NULL },
    { "current_eviction_exceeded_time", NULL },
    { "keyspace_hits", NULL },
    { "keyspace_misses", NULL },
    { "pubsub_channels", "0" },
    { "pubsub_patterns", "0" },
    { "pubsubshard_channels", "0" },
    { "latest_fork_usec", "0" },
    { "total_forks", "0" },
    { "migrate_cached_sockets", NULL },
    { "slave_expires_tracked_keys", "0" },
    { "active_defrag_hits", "0" },
    { "active_defrag_misses", "0" },
    { "active_defrag_key_hits", "0" },
    { "active_defrag_key_misses", "0" },
    { "total_active_defrag_time", "0" },
    { "current_active_defrag_time", "0" },
    { "tracking_total_keys", "0" },
    { "tracking_total_items", "0" },
    { "tracking_total_prefixes", "0" },
    { "unexpected_error_replies", "0" },
    { "total_error_replies", NULL },
    { "dump_payload_sanitizations", "0" },
    { "total_reads_processed", NULL },
    { "total_writes_processed", NULL },
    { "io_threaded_reads_processed", NULL },
    { "io_threaded_writes_processed", NULL },
    { "client_query_buffer_limit_disconnections", NULL },
    { "client_output_buffer_limit_disconnections", NULL },
    { "reply_buffer_shrinks", NULL },
    { "reply_buffer_expands", "0" },
    { "eventloop_cycles", NULL },
    { "eventloop_duration_sum", NULL },
    { "eventloop_duration_cmd_sum", NULL },
    { "instantaneous_eventloop_cycles_per_sec", NULL },
    { "instantaneous_eventloop_duration_usec", NULL },
    { NULL, NULL },
};

static const struct {
    const char *section;
    const struct field *fields;
} orders[] = {
    { "clients", clients },
    { "memory", memory },
    { "persistence", persistence },
    { "stats", stats },
};

/* Takes the next line, including its line end. False: there is none. */
static bool info_fields_take_line(struct bytes *rest, struct bytes *line)
{
    if (rest->len == 0)
        return false;
    const char *end = memchr(rest->data, '\n', rest->len);
    line->data = rest->data;
    line->len = end ? (size_t)(end + 1 - rest->data) : rest->len;
    rest->data += line->len;
    rest->len -= line->len;
    return true;
}

static bool info_fields_is_field(struct bytes line, struct bytes name)
{
    return line.len > name.len && line.data[name.len] == ':' && bytes_start_with(line, name);
}

bool info_find(struct bytes lines, const char *name, struct bytes *value)
{
    struct bytes line, field = bytes_of(name);
    while (info_fields_take_line(&lines, &line)) {
        if (!info_fields_is_field(line, field))
            continue;
        *value = (struct bytes){ line.data + field.len + 1, line.len - field.len - 1 };
        while (value->len > 0 && strchr("\r\n", value->data[value->len - 1]))
            value->len--;
        return true;
    }
    return false;
}

/* The lines of a section. */
struct section_lines {
    struct bytes lines[128]; /* len 0: already used */
    uint8_t name_lens[128];  /* of their fields, modulo 256: few lines need to be compared */
    size_t count;
};

/* Returns the first line with the field, and drops all others. */
static struct bytes info_fields_take_field(struct section_lines *all, struct bytes name)
{
    struct bytes first = {};
    const uint8_t *at = all->name_lens, *end = at + all->count;
    for (; (at = memchr(at, (uint8_t)name.len, (size_t)(end - at))); at++) {
        size_t i = (size_t)(at - all->name_lens);
        if (!info_fields_is_field(all->lines[i], name))
            continue;
        first = first.len > 0 ? first : all->lines[i];
        all->lines[i].len = 0;
    }
    return first;
}

void info_append_ordered(struct buffer *out, const char *section, struct bytes lines)
{
    const struct field *fields = NULL;
    struct section_lines all = { .count = 0 };
    for (size_t i = 0; i < sizeof(orders) / sizeof(orders[0]); i++)
        if (strcmp(orders[i].section, section) == 0)
            fields = orders[i].fields;
    while (fields && all.count < sizeof(all.lines) / sizeof(all.lines[0]) &&
           info_fields_take_line(&lines, &all.lines[all.count]))
        all.count++;
    for (size_t i = 0; i < all.count; i++) {
        const char *colon = memchr(all.lines[i].data, ':', all.lines[i].len);
        all.name_lens[i] = colon ? (uint8_t)(colon - all.lines[i].data) : 0;
    }
    for (const struct field *field = fields; field && field->name; field++) {
        struct bytes line = info_fields_take_field(&all, bytes_of(field->name));
        if (line.len > 0)
            buffer_append(out, line.data, line.len);
        else if (field->constant)
            buffer_printf(out, "%s:%s\r\n", field->name, field->constant);
    }
    for (size_t i = 0; i < all.count; i++)
        buffer_append(out, all.lines[i].data, all.lines[i].len);
    buffer_append(out, lines.data, lines.len);
}
