/* Small functions about one node. */
#include "console/model/node.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

void model_node_free(struct model_node *node)
{
    model_view_free(&node->view);
    buffer_free(&node->other_settings);
    buffer_free(&node->users);
    free(node->strays);
    free(node);
}

float model_history_at(const struct model_history *history, unsigned ago)
{
    if (ago >= history->count)
        return 0;
    return history->samples[(history->next + 2 * MODEL_HISTORY - 1 - ago) % MODEL_HISTORY];
}

void model_history_add(struct model_history *history, double sample)
{
    history->samples[history->next] = (float)sample;
    history->next = (history->next + 1) % MODEL_HISTORY;
    if (history->count < MODEL_HISTORY)
        history->count++;
}

bool model_node_is_fresh(const struct model_node *node, int64_t now, int64_t ms)
{
    return node->heard_at != 0 && now - node->heard_at <= ms;
}

bool model_node_is_usable(const struct model_node *node, int64_t now, int64_t fresh_ms)
{
    return node->has_view && node->trouble[0] == '\0' && now - node->view_at <= fresh_ms;
}

bool model_node_is_loading(const struct model_node *node)
{
    return model_node_responds(node) && node->figures.loading;
}

bool model_node_responds(const struct model_node *node)
{
    return node->contact < MODEL_NO_ANSWER && node->contact != MODEL_NOT_ASKED;
}

bool model_node_is_lost(const struct model_node *node)
{
    return node->health >= MODEL_HIDDEN;
}

bool model_node_fail(const struct model_node *node, struct error *error)
{
    char where[ADDRESS_TEXT_MAX];
    address_format(where, &node->address);
    error_set(error, "%s", node->trouble);
    if (strstr(node->trouble, where) == NULL)
        error_prefix(error, "%s", where);
    return false;
}

bool model_node_is_serving(const struct model_node *node)
{
    /* A node that we can't connect to may still serve other clients. One that accepts connections
     * but doesn't answer can't. */
    bool answers = !model_node_is_lost(node) ||
                   (node->health == MODEL_HIDDEN && node->contact >= MODEL_NO_CONNECTION &&
                       !node->misplaced && !node->blocked);
    return answers && !node->figures.loading && node->contact != MODEL_SCRIPT_RUNS;
}

enum model_saving model_node_saving(const struct model_node *node)
{
    if (node->figures.aof == MODEL_AOF_UNCERTAIN)
        return MODEL_SAVES_UNKNOWN;
    return setting_saving(&node->settings, node->figures.aof != MODEL_AOF_INCOMPLETE);
}

enum model_saving model_node_saving_at_restart(const struct model_node *node)
{
    return node->figures.restarts_without_aof ? setting_saving(&node->settings, false)
                                              : model_node_saving(node);
}

bool model_node_is_localhost(const char *host)
{
    return strcmp(host, "127.0.0.1") == 0 || strcmp(host, "::1") == 0 ||
           strcmp(host, "localhost") == 0;
}

/* Redis calls itself 127.0.0.1 if another node has met it at that address. */
const char *model_node_host(const struct model_node *node)
{
    const char *announced = node->new_ip[0] != '\0' ? node->new_ip : node->announced.ip;
    return announced[0] == '\0' ||
                   (model_node_is_localhost(announced) && address_is_ip(node->address.ip))
               ? node->address.ip
               : announced;
}

struct address model_node_peer_address(const struct model_node *node)
{
    struct address address = node->announced.port != 0 ? node->announced : node->address;
    if (node->new_ip[0] != '\0')
        memcpy(address.ip, node->new_ip, sizeof address.ip);
    return address;
}

struct address model_node_own_address(const struct model_node *node)
{
    struct address address = model_node_peer_address(node);
    if (!node->answers_at_announced || address.port == node->address.port)
        snprintf(address.ip, sizeof address.ip, "%s", model_node_host(node));
    return address;
}

struct address model_node_shown_address(const struct model_node *node)
{
    if (!node->seed || node->view.line_count <= 1)
        return node->address;
    struct address own = model_node_own_address(node);
    bool is_local = model_node_is_localhost(node->address.ip) && node->address.port == own.port;
    return !is_local && (node->at_announced == MODEL_ANNOUNCED_NO_FAULT || node->new_ip[0] != '\0')
               ? own
               : node->address;
}

bool model_node_shares_host(const struct model_node *one, const struct model_node *other)
{
    return strcmp(model_node_host(one), model_node_host(other)) == 0;
}

bool model_node_is_slotd(const struct model_node *node)
{
    return strncmp(node->figures.version, "slotd ", 6) == 0;
}

/* Redis and Valkey also count the connections of the cluster bus. */
int64_t model_node_count_connections(const struct model_node *node)
{
    const struct model_figures *figures = &node->figures;
    bool counts_bus = figures->bus_connections > 0 && !model_node_is_slotd(node);
    return figures->clients + (figures->replicas > 0 ? figures->replicas : 0) +
           (counts_bus ? figures->bus_connections : 0);
}

bool model_node_is_at_maxclients(const struct model_node *node)
{
    return node->figures.clients_max > 0 &&
           model_node_count_connections(node) >= node->figures.clients_max;
}

bool model_node_may_have_json(const struct model_node *node)
{
    enum model_json json = node->figures.json;
    return node->figures.json_used || json == MODEL_JSON_VALKEY || json == MODEL_JSON_REDIS;
}

bool model_node_lacks_json(const struct model_node *node, const struct model_node *other)
{
    if (!model_node_may_have_json(other) || node->figures.version[0] == '\0' ||
        (model_node_is_slotd(node) && model_node_is_slotd(other)))
        return false;
    return node->figures.json == MODEL_JSON_NONE || node->figures.has_rejected;
}

bool model_version_reads(const char *version, const char *other)
{
    char program[16], other_program[16];
    unsigned major, minor, other_major, other_minor;
    if (sscanf(version, "%15s %u.%u", program, &major, &minor) != 3 ||
        sscanf(other, "%15s %u.%u", other_program, &other_major, &other_minor) != 3)
        return true;
    if (strcmp(program, "valkey") == 0 && strcmp(other_program, "redis") == 0)
        return other_major < 7 || (other_major == 7 && other_minor <= 2);
    if (strcmp(program, other_program) != 0)
        return strcmp(program, "slotd") == 0 || (strcmp(other_program, "slotd") == 0 && major >= 7);
    return major > other_major || (major == other_major && minor >= other_minor);
}

#define VALKEY_FORMAT "valkey 9.0"

bool model_node_has_valkey_format(const struct model_node *node)
{
    return model_node_is_slotd(node) &&
           strcmp(node->settings.values[SETTING_RDB_FORMAT], "valkey") == 0;
}

bool model_version_reads_node(const char *version, const struct model_node *other)
{
    return model_version_reads(
        version, model_node_has_valkey_format(other) ? VALKEY_FORMAT : other->figures.version);
}

bool model_version_reads_slotd(
    const char *version, const struct model_node *other, bool is_valkey_format)
{
    if (is_valkey_format)
        return model_version_reads(version, VALKEY_FORMAT);
    if (other->figures.idmp_used)
        return model_version_reads(version, "redis 8.6");
    return other->figures.expiring_hashes <= 0 || model_version_reads(version, "redis 7.4");
}

bool model_node_lacks_types(const struct model_node *node, const struct model_node *other)
{
    return model_node_is_slotd(other) && !model_node_has_valkey_format(other) &&
           !model_version_reads_slotd(node->figures.version, other, false);
}

bool model_node_reads(const struct model_node *node, const struct model_node *other)
{
    return !model_node_lacks_json(node, other) &&
           model_version_reads_node(node->figures.version, other);
}

bool model_node_reads_now(const struct model_node *node, const struct model_node *other)
{
    return model_node_reads(node, other) && !model_node_lacks_types(node, other);
}

/* Since 9.1, Valkey sends an older replica the format of its version, unless the data needs a newer
 * one. */
bool model_version_adapts_sync(const char *primary, const char *replica)
{
    return strncmp(replica, "valkey ", 7) == 0 && strncmp(primary, "valkey ", 7) == 0 &&
           strverscmp(primary, "valkey 9.1") >= 0;
}

bool model_node_reads_only_some(const struct model_node *node, const struct model_node *other)
{
    if (!model_node_is_slotd(node))
        return node->figures.version[0] != '\0' && model_node_is_slotd(other);
    return strncmp(other->figures.version, "redis ", 6) == 0 &&
           strverscmp(other->figures.version, "redis 8") >= 0;
}

bool model_node_reads_all(const struct model_node *node, const struct model_node *other)
{
    return model_node_reads(node, other) && !model_node_reads_only_some(node, other);
}

bool model_node_is_cache(const struct model_node *node)
{
    return node->figures.memory_max > 0 && setting_evicts_any_key(&node->settings);
}

bool model_node_has_skipped_writes(const struct model_node *node)
{
    return node->figures.has_rejected && !model_node_is_slotd(node);
}

bool model_node_has_own_changes(const struct model_node *node)
{
    return node->figures.evicted_as_replica > 0 || node->figures.written_as_replica > 0;
}

bool model_node_may_lack_writes(const struct model_node *node)
{
    return model_node_has_skipped_writes(node) ||
           ((node->unsynced_by != 0 || node->has_diverged) && !node->awaits_full_sync);
}

bool model_node_ignores_maxmemory(const struct model_node *node)
{
    return strcmp(node->settings.values[SETTING_REPLICA_IGNORES_MAXMEMORY], "yes") == 0;
}

bool model_node_may_load_diskless(const struct model_node *node)
{
    return !model_node_is_slotd(node) &&
           strcmp(node->settings.values[SETTING_DISKLESS_LOAD], "disabled") != 0;
}

bool model_node_loads_diskless(const struct model_node *node)
{
    return node->settings.known[SETTING_DISKLESS_LOAD] && model_node_may_load_diskless(node);
}

bool model_node_keeps_unclaimed_slots(const struct model_node *node)
{
    return strverscmp(node->figures.version, "redis 7.0.12") >= 0 &&
           strverscmp(node->figures.version, "redis 7.2.2") < 0;
}

bool model_node_reuses_votes(const struct model_node *node)
{
    const char *version = node->figures.version;
    return strncmp(version, "redis ", 6) == 0 ||
           (strncmp(version, "valkey ", 7) == 0 && strverscmp(version, "valkey 8.1") < 0);
}

bool model_node_is_migrating(const struct model_node *node)
{
    return node->contact == MODEL_ANSWERED &&
           (node->figures.exporting_slots > 0 || node->figures.export_memory > 0 ||
               node->active_tasks > 0);
}

bool model_node_may_hide_keys(const struct model_node *node)
{
    return strncmp(node->figures.version, "redis ", 6) == 0 &&
           strverscmp(node->figures.version, "redis 8.1") >= 0;
}

bool model_node_has_disk_error(const struct model_node *node)
{
    return node->figures.save_failed || node->figures.append_failed || node->figures.rewrite_failed;
}

bool model_node_is_valkey(const struct model_node *node)
{
    return strncmp(node->figures.version, "valkey ", 7) == 0;
}

bool model_node_deletes_strays(const struct model_node *node)
{
    return model_node_is_valkey(node);
}

bool model_version_deletes_strays_if_promoted(const char *version)
{
    return strncmp(version, "valkey ", 7) == 0 && strverscmp(version, "valkey 8.2") >= 0;
}

bool model_node_deletes_strays_if_promoted(const struct model_node *node)
{
    return model_version_deletes_strays_if_promoted(node->figures.version);
}

bool model_node_may_misplace_keys(const struct model_node *node)
{
    return model_node_is_valkey(node) &&
           (setting_number(&node->settings, SETTING_DATABASES, 1) > 1 ||
               model_node_has_databases(node));
}

bool model_node_has_databases(const struct model_node *node)
{
    return node->figures.database_count > 1 ||
           (node->figures.database_count == 1 && node->figures.databases[0] != 0);
}

const char *model_health_text(enum model_health health)
{
    static const char *const texts[] = {
        [MODEL_UNKNOWN] = "not asked",
        [MODEL_UP] = "up",
        [MODEL_LOADING] = "loading",
        [MODEL_CUT_OFF] = "cut off",
        [MODEL_REFUSING] = "refusing",
        [MODEL_SUSPECTED] = "suspected",
        [MODEL_HIDDEN] = "hidden",
        [MODEL_SILENT] = "silent",
        [MODEL_FAILED] = "failed",
    };
    return texts[health];
}

int64_t model_node_count_strays(const struct model_node *node, const struct slot_set *slots)
{
    int64_t keys = 0;
    for (size_t i = 0; i < node->stray_count; i++)
        keys += slot_set_has(slots, node->strays[i].slot) ? node->strays[i].keys : 0;
    return keys;
}

bool model_node_is_linked(const struct model_node *node, const struct model_view_line *line)
{
    return line->node->connected && !(line->was_disconnected && node->contact == MODEL_PORT_CLOSED);
}

const char *model_node_last_version(const struct model_node *node)
{
    return node->figures.version[0] != '\0' ? node->figures.version : node->last_seen.version;
}

static bool model_version_is_8_or_later(const char *version, const char *program)
{
    size_t len = strlen(program);
    return strncmp(version, program, len) == 0 && strverscmp(version + len, " 8") >= 0;
}

bool model_version_clashes(const char *version, const char *other)
{
    return (model_version_is_8_or_later(version, "redis") &&
               model_version_is_8_or_later(other, "valkey")) ||
           (model_version_is_8_or_later(version, "valkey") &&
               model_version_is_8_or_later(other, "redis"));
}
