/* Reads the figures of INFO by a table of field names. A figure that a node doesn't report is
 * -1. */
#include "common/number.h"
#include "common/text.h"
#include "console/client/reply.h"
#include "console/model/build.h"
#include "console/model/listed_replicas.h"
#include <ctype.h>
#include <math.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static const struct {
    const char *name;
    size_t offset;
} info_numbers[] = {
    { "used_memory", offsetof(struct model_figures, memory) },
    { "used_memory_peak", offsetof(struct model_figures, memory_peak) },
    { "used_memory_rss", offsetof(struct model_figures, memory_rss) },
    { "used_memory_swapped", offsetof(struct model_figures, memory_swapped) },
    { "used_memory_dataset", offsetof(struct model_figures, dataset) },
    { "maxmemory", offsetof(struct model_figures, memory_max) },
    { "total_system_memory", offsetof(struct model_figures, host_memory) },
    { "mem_not_counted_for_evict", offsetof(struct model_figures, not_evictable) },
    { "number_of_libraries", offsetof(struct model_figures, libraries) },
    { "connected_clients", offsetof(struct model_figures, clients) },
    { "cluster_connections", offsetof(struct model_figures, bus_connections) },
    { "maxclients", offsetof(struct model_figures, clients_max) },
    { "rejected_connections", offsetof(struct model_figures, connections_rejected) },
    { "total_connections_received", offsetof(struct model_figures, connections_total) },
    { "total_commands_processed", offsetof(struct model_figures, commands_total) },
    { "keyspace_hits", offsetof(struct model_figures, hits) },
    { "keyspace_misses", offsetof(struct model_figures, misses) },
    { "connected_slaves", offsetof(struct model_figures, replicas) },
    { "expired_keys", offsetof(struct model_figures, expired) },
    { "rdb_last_load_keys_expired", offsetof(struct model_figures, loaded_expired) },
    { "evicted_keys", offsetof(struct model_figures, evicted) },
    { "evicted_keys_as_replica", offsetof(struct model_figures, evicted_as_replica) },
    { "client_writes_as_replica", offsetof(struct model_figures, written_as_replica) },
    { "migrate_cached_sockets", offsetof(struct model_figures, migrate_sockets) },
    { "master_repl_offset", offsetof(struct model_figures, offset) },
    { "second_repl_offset", offsetof(struct model_figures, second_offset) },
    { "uptime_in_seconds", offsetof(struct model_figures, uptime) },
    { "master_link_down_since_seconds", offsetof(struct model_figures, link_down_for) },
    { "master_last_io_seconds_ago", offsetof(struct model_figures, link_idle) },
    { "loading_start_time", offsetof(struct model_figures, loading_since) },
    { "loading_eta_seconds", offsetof(struct model_figures, loading_left) },
    { "repl_backlog_size", offsetof(struct model_figures, backlog_size) },
    { "repl_backlog_first_byte_offset", offsetof(struct model_figures, backlog_start) },
    { "repl_backlog_histlen", offsetof(struct model_figures, backlog_used) },
    { "total_net_repl_input_bytes", offsetof(struct model_figures, replicated_bytes) },
    { "sync_full", offsetof(struct model_figures, full_syncs) },
    { "sync_partial_ok", offsetof(struct model_figures, partial_syncs) },
    { "min_slaves_good_slaves", offsetof(struct model_figures, good_replicas) },
    { "rdb_saves", offsetof(struct model_figures, saves) },
    { "rdb_bgsave_in_progress", offsetof(struct model_figures, is_saving) },
    { "rdb_last_bgsave_time_sec", offsetof(struct model_figures, save_seconds) },
    { "rdb_last_save_time", offsetof(struct model_figures, saved_at) },
    { "rdb_changes_since_last_save", offsetof(struct model_figures, unsaved_changes) },
    { "rdb_last_load_keys_loaded", offsetof(struct model_figures, loaded_keys) },
    { "loaded_offset", offsetof(struct model_figures, loaded_offset) },
    { "last_copy_keys", offsetof(struct model_figures, copy_keys) },
    { "last_copy_offset", offsetof(struct model_figures, copy_offset) },
    { "last_copy_seconds_ago", offsetof(struct model_figures, copy_age) },
    { "previous_copy_seconds_ago", offsetof(struct model_figures, previous_copy_age) },
    { "takeover_discarded_changes", offsetof(struct model_figures, discarded_changes) },
    { "takeover_ms_ago", offsetof(struct model_figures, takeover_age_ms) },
    { "aof_delayed_fsync", offsetof(struct model_figures, slow_fsyncs) },
    { "mem_clients_normal", offsetof(struct model_figures, client_memory) },
    { "mem_clients_slaves", offsetof(struct model_figures, replica_memory) },
    { "mem_cluster_slot_export", offsetof(struct model_figures, export_memory) },
    { "server_time_usec", offsetof(struct model_figures, clock_us) },
};

static const struct {
    const char *field, *program;
} version_fields[] = {
    { "slotd_version", "slotd" },
    { "valkey_version", "valkey" },
    { "redis_version", "redis" },
};

static const struct {
    const char *serial, *left;
} certificate_fields[MODEL_CERTS] = {
    [MODEL_CERT_SERVER] = { "tls_server_cert_serial", "tls_server_cert_expires_in_seconds" },
    [MODEL_CERT_CLIENT] = { "tls_client_cert_serial", "tls_client_cert_expires_in_seconds" },
    [MODEL_CERT_CA] = { "tls_ca_cert_serial", "tls_ca_cert_expires_in_seconds" },
};

/* The other fields that this file reads. */
static const char *const info_texts[] = {
    "slave_repl_offset",
    "repl_keys",
    "repl_keys_margin",
    "role",
    "master_link_status",
    "master_link_failure",
    "master_info_refused",
    "master_writes_refused",
    "master_sync_in_progress",
    "master_sync_total_bytes",
    "busy_script",
    "json_used",
    "stream_idmp_used",
    "unexpected_error_replies",
    "module",
    "cluster_slots_exporting",
    "cluster_slot_export_failure",
    "cluster_leftover_slots",
    "loading",
    "loading_loaded_perc",
    "rdb_last_bgsave_status",
    "aof_last_write_status",
    "aof_enabled",
    "aof_base_size",
    "aof_current_size",
    "total_net_input_bytes",
    "aof_rewrite_in_progress",
    "aof_rewrite_scheduled",
    "aof_last_bgrewrite_status",
    "paused_actions",
    "instantaneous_ops_per_sec",
    "run_id",
    "config_file",
    "master_replid",
    "master_replid2",
    "loaded_from",
    "loaded_keys",
    "loaded_replid",
    "last_copy_file",
    "last_copy_replid",
    "data_origin",
    "aof_enabled_at_restart",
    "maxmemory_policy",
    "errorstat_NOREPLICAS",
    "tls_cluster_transition",
};

static void build_read_replid(struct bytes info, const char *name, char id[41])
{
    struct bytes value;
    id[0] = '\0';
    if (reply_field(info, name, &value))
        snprintf(id, 41, "%.*s", BYTES_SHOWN(value, 40));
}

/* Whether the name is this word and a number, as in "db0". */
static bool build_is_numbered(struct bytes name, const char *word)
{
    size_t len = strlen(word);
    return name.len > len && memcmp(name.data, word, len) == 0 &&
           isdigit((unsigned char)name.data[len]);
}

/* Removes the first line from the text, and returns it with its line ending. */
static struct bytes build_take_line(struct bytes *text)
{
    const char *newline = memchr(text->data, '\n', text->len);
    struct bytes line = { text->data,
        newline != NULL ? (size_t)(newline - text->data) + 1 : text->len };
    *text = (struct bytes){ text->data + line.len, text->len - line.len };
    return line;
}

/* Whether the line has something that this file reads. */
static bool build_reads_line(struct bytes line)
{
    const char *colon = line.len > 0 ? memchr(line.data, ':', line.len) : NULL;
    struct bytes name = { line.data, colon != NULL ? (size_t)(colon - line.data) : 0 };
    if (build_is_numbered(name, "slave") || build_is_numbered(name, "db"))
        return true;
    for (size_t i = 0; i < sizeof info_numbers / sizeof *info_numbers; i++)
        if (bytes_is(name, info_numbers[i].name))
            return true;
    for (size_t i = 0; i < sizeof version_fields / sizeof *version_fields; i++)
        if (bytes_is(name, version_fields[i].field))
            return true;
    for (size_t i = 0; i < MODEL_CERTS; i++)
        if (bytes_is(name, certificate_fields[i].serial) ||
            bytes_is(name, certificate_fields[i].left))
            return true;
    for (size_t i = 0; i < sizeof info_texts / sizeof *info_texts; i++)
        if (bytes_is(name, info_texts[i]))
            return true;
    return false;
}

void model_build_cut_info(struct bytes info, struct buffer *out)
{
    while (info.len > 0) {
        struct bytes line = build_take_line(&info);
        if (build_reads_line(line))
            buffer_append(out, line.data, line.len);
    }
}

/* Redis and Valkey have different names for this number, and slotd reports both. */
static int64_t build_count_expiring_hashes(const char *line)
{
    const char *redis = strstr(line, ",subexpiry="),
               *valkey = strstr(line, ",keys_with_volatile_items=");
    const char *field = redis != NULL ? redis : valkey;
    long long count = 0;
    return field != NULL && sscanf(field, "%*[^=]=%12lld", &count) == 1 && count > 0 ? count : 0;
}

/* Reads lines like "db0:keys=10,expires=0,avg_ttl=0". A database without keys has none. */
static void build_read_keyspace(struct bytes info, struct model_figures *figures)
{
    double ttl_sum = 0;
    figures->keys = figures->expires = figures->expiring_hashes = figures->first_database_keys = 0;
    figures->database_count = 0;
    while (info.len > 0) {
        struct bytes line = build_take_line(&info);
        char text[200];
        unsigned database;
        long long keys, expires, ttl = 0;
        if (!build_is_numbered(line, "db"))
            continue;
        snprintf(text, sizeof text, "%.*s", BYTES_SHOWN(line, sizeof text - 1));
        if (sscanf(text, "db%9u:keys=%12lld,expires=%12lld,avg_ttl=%15lld", &database, &keys,
                &expires, &ttl) < 3)
            continue;
        figures->keys += keys;
        figures->first_database_keys += database == 0 ? keys : 0;
        figures->expires += expires;
        figures->expiring_hashes += build_count_expiring_hashes(text);
        ttl_sum += expires > 0 && ttl > 0 ? (double)ttl * (double)expires : 0;
        if (figures->database_count < MODEL_DATABASES_MAX)
            figures->databases[figures->database_count] = database;
        figures->database_count++;
    }
    figures->average_ttl =
        figures->expires > 0 ? (int64_t)fmin(ttl_sum / (double)figures->expires, 1e15) : 0;
}

/* Looks for a line like "module:name=ReJSON,ver=80000". */
static bool build_has_module(struct bytes info, const char *name)
{
    char start[40];
    size_t len = (size_t)snprintf(start, sizeof start, "module:name=%s,", name);
    return info.len > 0 && memmem(info.data, info.len, start, len) != NULL;
}

static enum model_json build_read_json(struct bytes info)
{
    struct bytes version;
    return reply_field(info, "slotd_version", &version) ? MODEL_JSON_SLOTD
           : build_has_module(info, "json")             ? MODEL_JSON_VALKEY
           : build_has_module(info, "ReJSON")           ? MODEL_JSON_REDIS
                                                        : MODEL_JSON_NONE;
}

void model_build_jobs(struct model_figures *figures, struct bytes text)
{
    struct bytes value;
    figures->exporting_slots = reply_field_number(text, "cluster_slots_exporting", 0);
    figures->export_failure[0] = '\0';
    figures->export_failed_slot =
        (unsigned)reply_field_number(text, "export_failed_slot", 0) % SLOT_COUNT;
    if (reply_field(text, "cluster_slot_export_failure", &value))
        text_print(figures->export_failure, sizeof figures->export_failure, "%.*s", (int)value.len,
            value.data);
}

static void build_read_tls(struct bytes info, struct model_figures *figures)
{
    for (size_t i = 0; i < MODEL_CERTS; i++) {
        struct model_certificate *certificate = &figures->certificates[i];
        struct bytes serial;
        certificate->left = reply_field_number(info, certificate_fields[i].left, -1);
        certificate->loaded = certificate->left >= 0 &&
                              reply_field(info, certificate_fields[i].serial, &serial) &&
                              !bytes_is(serial, "none");
    }
    figures->tls_transition = reply_field_number(info, "tls_cluster_transition", 0) != 0;
}

/* Only the previous poll can show that a rewrite is the one that creates the append-only file.
 * Redis and Valkey report a base size of 0 then, but also for a complete file that they created at
 * their start. If it is enabled for a second time, they report the size of the old one. An
 * incomplete file always has a rewrite that is running or scheduled, even after a failure. */
static void build_read_aof(struct bytes info, struct model_figures *figures)
{
    struct bytes status;
    int64_t enabled = reply_field_number(info, "aof_enabled", -1);
    figures->rewrite_failed = enabled > 0 &&
                              reply_field(info, "aof_last_bgrewrite_status", &status) &&
                              bytes_is(status, "err");
    figures->rewrite_pending = reply_field_number(info, "aof_rewrite_in_progress", 0) != 0 ||
                               reply_field_number(info, "aof_rewrite_scheduled", 0) != 0;
    bool is_first = figures->aof == MODEL_AOF_OFF || figures->aof == MODEL_AOF_INCOMPLETE;
    figures->has_no_aof_base = reply_field_number(info, "aof_base_size", -1) == 0;
    figures->has_small_aof = reply_field_number(info, "aof_current_size", 0) / 2 <
                             reply_field_number(info, "total_net_input_bytes", 0);
    if (enabled <= 0)
        figures->aof = enabled == 0 ? MODEL_AOF_OFF : MODEL_AOF_UNKNOWN;
    else if (is_first && (figures->rewrite_pending || figures->rewrite_failed))
        figures->aof = MODEL_AOF_INCOMPLETE;
    else if (figures->rewrite_pending && figures->has_no_aof_base)
        figures->aof = MODEL_AOF_UNCERTAIN;
    else
        figures->aof = MODEL_AOF_COMPLETE;
}

void model_build_figures(struct model_figures *figures, struct bytes info)
{
    for (size_t i = 0; i < sizeof info_numbers / sizeof *info_numbers; i++) {
        *(int64_t *)((char *)figures + info_numbers[i].offset) =
            reply_field_number(info, info_numbers[i].name, -1);
    }
    build_read_keyspace(info, figures);
    /* Only slotd answers in the middle of other commands. */
    int64_t counted = reply_field_number(info, "repl_keys", figures->keys),
            margin = reply_field_number(info, "repl_keys_margin", 0);
    figures->keys_margin = counted >= 0 && figures->keys >= 0 && margin >= 0 &&
                                   counted < INT64_MAX / 4 && margin < INT64_MAX / 4
                               ? llabs(counted - figures->keys) + margin
                               : 0;
    build_read_tls(info, figures);
    build_read_aof(info, figures);
    int64_t processed = reply_field_number(info, "slave_repl_offset", -1);
    if (processed > 1) /* Valkey reports 1 after CLUSTER REPLICATE, although it has its old data */
        figures->offset = processed;
    figures->info_refused = reply_field_number(info, "master_info_refused", 0) != 0;
    figures->writes_refused = reply_field_number(info, "master_writes_refused", 0) != 0;
    figures->has_no_offset = processed == 1;
    struct bytes value;
    figures->replica = reply_field(info, "role", &value) && bytes_is(value, "slave");
    figures->link_up = reply_field(info, "master_link_status", &value) && bytes_is(value, "up");
    figures->link_failure[0] = figures->busy_script[0] = figures->copy_file[0] = '\0';
    build_read_replid(info, "master_replid", figures->replid);
    build_read_replid(info, "master_replid2", figures->replid2);
    build_read_replid(info, "loaded_replid", figures->loaded_replid);
    figures->loaded_aof = reply_field(info, "loaded_from", &value) && bytes_is(value, "aof");
    figures->loaded_nothing = figures->loaded_aof ? reply_field_number(info, "loaded_keys", -1) == 0
                                                  : reply_field(info, "loaded_from", &value) &&
                                                        bytes_is(value, "nothing");
    build_read_replid(info, "last_copy_replid", figures->copy_replid);
    build_read_replid(info, "data_origin", figures->origin);
    figures->restarts_with_aof = reply_field_number(info, "aof_enabled_at_restart", 0) != 0;
    figures->restarts_without_aof = reply_field_number(info, "aof_enabled_at_restart", 1) == 0;
    if (reply_field(info, "busy_script", &value) && !bytes_is(value, "none"))
        text_print(
            figures->busy_script, sizeof figures->busy_script, "%.*s", (int)value.len, value.data);
    if (reply_field(info, "master_link_failure", &value))
        text_print(figures->link_failure, sizeof figures->link_failure, "%.*s", (int)value.len,
            value.data);
    if (reply_field(info, "last_copy_file", &value))
        text_print(
            figures->copy_file, sizeof figures->copy_file, "%.*s", (int)value.len, value.data);
    figures->lacks_config_file = reply_field(info, "config_file", &value) && value.len == 0;
    figures->json_used = reply_field_number(info, "json_used", 0) != 0;
    figures->idmp_used = reply_field_number(info, "stream_idmp_used", 0) != 0;
    figures->has_rejected = reply_field_number(info, "unexpected_error_replies", 0) > 0;
    figures->json = build_read_json(info);
    figures->loading = reply_field_number(info, "loading", 0) != 0;
    /* If there is no size, it has only requested a full sync, which may be refused. */
    figures->syncing = reply_field_number(info, "master_sync_in_progress", 0) != 0 &&
                       reply_field_number(info, "master_sync_total_bytes", 0) >= 0;
    figures->save_failed =
        reply_field(info, "rdb_last_bgsave_status", &value) && bytes_is(value, "err");
    figures->append_failed =
        reply_field(info, "aof_last_write_status", &value) && bytes_is(value, "err");
    figures->writes_paused =
        reply_field(info, "paused_actions", &value) && !bytes_is(value, "none");
    figures->noreplicas_errors = 0;
    if (reply_field(info, "errorstat_NOREPLICAS", &value) &&
        bytes_start_with(value, BYTES("count=")))
        number_parse((struct bytes){ value.data + 6, value.len - 6 }, &figures->noreplicas_errors);
    figures->loading_percent = -1;
    if (reply_field(info, "loading_loaded_perc", &value)) /* "12.34" */
        figures->loading_percent = strtol(value.data, NULL, 10);
    figures->version[0] = '\0';
    for (size_t i = 0; i < sizeof version_fields / sizeof *version_fields; i++) {
        if (reply_field(info, version_fields[i].field, &value)) {
            snprintf(figures->version, sizeof figures->version, "%s %.*s",
                version_fields[i].program, BYTES_SHOWN(value, 24));
            break;
        }
    }
}

enum { POLL_REQUESTS = 4 }; /* requests per poll, see poll.c */

static void build_start_rates(struct model_node *node, int64_t now)
{
    node->rated = node->figures;
    node->rated_at = now;
    node->own_requests = 0;
}

/* How many requests can have come from replicas and from the primary. Each replica reports its
 * offset once per second, and a primary sends its replicas PING, at most as often. */
static int64_t build_replication_requests(const struct model_figures *figures, int64_t ms)
{
    int64_t nodes = figures->replica ? 1 : figures->replicas;
    return nodes < 0 ? 0 : nodes * (ms + 999) / 1000;
}

/* Measures operations per second, excluding our own requests. The first sample has only the node's
 * own rate, which on a replica includes the writes of its primary. After a restart or a role
 * change, the total isn't comparable with the previous one. */
static void build_measure_ops(struct model_node *node, struct bytes info, int64_t now)
{
    const struct model_figures *figures = &node->figures, *rated = &node->rated;
    int64_t ms = now - node->rated_at, more = figures->commands_total - rated->commands_total;
    if (node->figures_at == 0 || figures->replica != rated->replica || more < 0 ||
        rated->commands_total < 0) {
        int64_t all = reply_field_number(info, "instantaneous_ops_per_sec", 0) -
                      build_replication_requests(figures, 1000);
        node->ops = all <= 0 ? 0 : figures->replica ? -1 : (double)all;
        build_start_rates(node, now);
    } else if (ms >= MODEL_RATE_MS) {
        more -= node->own_requests + build_replication_requests(figures, ms);
        node->ops = more > 0 ? (double)more * 1000 / (double)ms : 0;
        model_history_add(&node->ops_history, node->ops);
        build_start_rates(node, now);
    }
}

/* At first, both earlier samples are copies of the first one. */
static void build_keep_earlier_figures(struct model_node *node, int64_t now)
{
    bool first = node->earlier_at[1] == 0;
    if (node->lag_earlier < 0)
        node->lag_earlier = node->lag;
    if (now - node->earlier_at[1] < MODEL_WINDOW_MS)
        return;
    node->earlier[0] = first ? node->figures : node->earlier[1];
    node->earlier_at[0] = first ? now : node->earlier_at[1];
    node->earlier[1] = node->figures;
    node->earlier_at[1] = now;
    node->lag_earlier = node->lag;
}

/* A node whose run_id has changed has been restarted, and its counters start from 0. */
static void build_read_run_id(struct bytes info, struct model_node *node)
{
    struct bytes value;
    char run_id[sizeof node->run_id];
    if (!reply_field(info, "run_id", &value))
        return;
    snprintf(run_id, sizeof run_id, "%.*s", BYTES_SHOWN(value, sizeof run_id - 1));
    if (node->run_id[0] != '\0' && strcmp(run_id, node->run_id) != 0)
        memset(node->earlier_at, 0, sizeof node->earlier_at);
    memcpy(node->run_id, run_id, sizeof run_id);
}

/* `ports` are those of the `count` replicas that the primary lists under unknown addresses, among
 * the `alive` ones from which it has just had an acknowledgement. */
static void build_mark_listed_elsewhere(struct model *model, const struct model_node *primary,
    const uint16_t *ports, unsigned count, unsigned alive)
{
    unsigned replicas = 0;
    for (size_t i = 0; count > 0 && i < model->node_count; i++)
        replicas +=
            model->nodes[i]->replica && node_id_equal(&model->nodes[i]->primary, &primary->id);
    for (size_t i = 0; i < model->node_count; i++) {
        struct model_node *node = model->nodes[i];
        if (!node->replica || !node_id_equal(&node->primary, &primary->id))
            continue;
        node->listed_elsewhere = false;
        for (unsigned p = 0; p < count && alive >= replicas; p++)
            node->listed_elsewhere |= node->address.port == ports[p];
    }
}

/* A primary reports each replica's offset: "slave0:ip=127.0.0.1,port=7004,state=online,offset=90,
 * lag=0". That is exact, whereas offsets from two nodes are read at different times. Before a full
 * sync it waits a few seconds for more replicas; only the state shows that, not the replicas. */
static void build_read_replicas(
    struct model *model, const struct model_node *primary, struct bytes info, int64_t now)
{
    struct listed_replica entry;
    uint16_t unknown[MODEL_REPLICAS_MAX];
    int known[MODEL_REPLICAS_MAX];
    unsigned known_count = 0, unknown_count = 0, alive = 0;
    for (unsigned i = 0; i < MODEL_REPLICAS_MAX && listed_replicas_parse(info, i, &entry); i++) {
        int replica = model_find_address(model, &entry.address);
        if (replica != MODEL_NOBODY && node_id_is_set(&model->nodes[replica]->id) &&
            !node_id_equal(&model->nodes[replica]->primary, &primary->id))
            replica = MODEL_NOBODY; /* behind NAT, the address may be that of another member */
        if (replica != MODEL_NOBODY) {
            model->nodes[replica]->is_listed_twice = false;
            for (unsigned earlier = 0; earlier < known_count; earlier++)
                model->nodes[replica]->is_listed_twice |= known[earlier] == replica;
            known[known_count++] = replica;
            int64_t lag = primary->figures.offset - entry.offset;
            model->nodes[replica]->told_lag = entry.offset < 0 ? -1 : lag > 0 ? lag : 0;
            model->nodes[replica]->told_lag_at = now;
        }
        if (entry.is_alive) {
            alive++;
            if (replica == MODEL_NOBODY)
                unknown[unknown_count++] = entry.address.port;
        }
    }
    build_mark_listed_elsewhere(model, primary, unknown, unknown_count, alive);
}

static void build_read_leftovers(struct model *model, struct model_node *node, struct bytes info)
{
    struct slot_set slots = {};
    struct bytes value;
    if (reply_field(info, "cluster_leftover_slots", &value) && !slot_set_parse(value, &slots, NULL))
        slot_set_add_range(&slots, 0, SLOT_COUNT - 1);
    model->cluster_changed |= memcmp(&slots, &node->leftovers, sizeof slots) != 0;
    node->leftovers = slots;
}

void model_build_info(struct model *model, int index, struct bytes info, int64_t now)
{
    struct model_node *node = model->nodes[index];
    model_build_figures(&node->figures, info);
    if (model_node_is_slotd(node) || node->figures.replica) /* else see probe_jobs.c */
        model_build_jobs(&node->figures, info);
    if (node->figures.replica)
        node->figures.commands_total = node->client_commands;
    build_read_run_id(info, node);
    build_read_leftovers(model, node, info);
    struct bytes policy;
    if (reply_field(info, "maxmemory_policy", &policy))
        setting_keep(&node->settings, BYTES("maxmemory-policy"), policy);
    build_keep_earlier_figures(node, now);
    /* CLUSTER NODES was answered just before, see poll.c. */
    if (node->figures.clock_us > 0 && node->view_wall != 0)
        node->clock_ahead = node->figures.clock_us / 1000 - node->view_wall;
    build_read_replicas(model, node, info, now);
    node->own_requests += POLL_REQUESTS;
    build_measure_ops(node, info, now);
    node->figures_at = now;
    if (node->latency_us >= 0)
        model_history_add(&node->latency_history, (double)node->latency_us / 1000);
}

void model_build_cluster_info(struct model *model, int index, struct bytes info)
{
    struct model_node *node = model->nodes[index];
    struct bytes state;
    bool ok = reply_field(info, "cluster_state", &state) && bytes_is(state, "ok");
    model->cluster_changed |= ok != node->says_ok;
    node->says_ok = ok;
    node->has_unsaved_conf =
        reply_field(info, "cluster_config_save_status", &state) && bytes_is(state, "err");
    node->active_tasks = reply_field_number(info, "cluster_slot_migration_active_tasks", 0);
    int64_t epoch = reply_field_number(info, "cluster_current_epoch", 0);
    node->says_epoch = epoch > 0 ? (uint64_t)epoch : 0;
}
