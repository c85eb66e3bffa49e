#include "console/model/capacity.h"

#include "common/number.h"
#include "common/text.h"
#include "console/model/clocks.h"
#include "console/model/format.h"
#include <math.h>
#include <string.h>

/* --- memory --- */

static bool capacity_evicts(const struct model_node *node, bool expiring)
{
    return finding_why_no_eviction(node).text[0] == '\0' ||
           (expiring && strcmp(node->settings.values[SETTING_MAXMEMORY_POLICY], "noeviction") != 0);
}

enum capacity_room capacity_find_room(const struct model_node *node, int64_t bytes, bool expiring)
{
    int64_t limit = node->figures.memory_max;
    if (limit <= 0 || finding_counted_memory(node) + bytes <= limit)
        return CAPACITY_HAS_ROOM;
    return capacity_evicts(node, expiring) ? CAPACITY_EVICTS : CAPACITY_REJECTS;
}

/* Measured with Redis 8.0 and 8.6. Other servers need about 100 bytes. */
int64_t capacity_slot_overhead(const struct model_node *node)
{
    const char *version = node->figures.version;
    return strncmp(version, "redis ", 6) == 0 && strverscmp(version, "redis 8") >= 0 ? 2500 : 0;
}

/* How many keys the node would evict, or 0 if that can't be estimated. It may choose among all
 * keys, or begin with those that it had before, as with LRU; the higher number counts. */
static int64_t capacity_count_evicted(
    const struct model_node *node, struct capacity_arrival arrival)
{
    const struct model_figures *own = &node->figures;
    if (arrival.keys <= 0 || own->keys < 0 || !setting_evicts_any_key(&node->settings))
        return 0;
    double excess = (double)(finding_counted_memory(node) + arrival.bytes - own->memory_max),
           resident = own->keys > 0 && own->dataset > 0 ? (double)own->dataset : 0;
    double of_all = fmin(excess / (resident + (double)arrival.bytes), 1) *
                    (double)(own->keys + arrival.keys),
           of_own = resident > 0 ? fmin(excess / resident, 1) * (double)own->keys : 0;
    return (int64_t)ceil(fmax(of_all, of_own));
}

enum capacity_room capacity_check_arrival(const struct model_node *node, const char *name,
    struct capacity_arrival arrival, struct error *why)
{
    enum capacity_room room =
        capacity_find_room(node, arrival.bytes + arrival.reserve, arrival.expiring);
    if (arrival.bytes == 0 || room == CAPACITY_HAS_ROOM)
        return CAPACITY_HAS_ROOM;
    int64_t left = node->figures.memory_max - finding_counted_memory(node);
    struct format size, rest, keys;
    if (arrival.bytes <= left) {
        error_set(why,
            "%s has only %s left below its maxmemory, but the keys and their transfer may need %s: "
            "it may %s",
            name, format_bytes(&rest, left), format_bytes(&size, arrival.bytes + arrival.reserve),
            room == CAPACITY_EVICTS ? "evict keys, which are lost" : "reject keys");
        return room;
    }
    int64_t evicted = room == CAPACITY_EVICTS ? capacity_count_evicted(node, arrival) : 0;
    char estimate[60] = "";
    if (evicted > 0)
        text_print(estimate, sizeof estimate, " (roughly %s)", format_keys(&keys, evicted));
    error_set(why,
        "%s will need %s %s for the keys, but has only %s left below its maxmemory: it %s %s%s",
        name, arrival.is_upper_bound ? "up to" : "about", format_bytes(&size, arrival.bytes),
        format_bytes(&rest, left > 0 ? left : 0), arrival.is_upper_bound ? "may" : "will",
        room == CAPACITY_EVICTS ? "evict keys, which are lost" : "reject keys", estimate);
    return room;
}

/* The bytes that the node has yet to copy. */
static int64_t capacity_to_copy(const struct model_node *node, const struct model_node *source)
{
    bool has_copy =
        node->replica && node_id_equal(&node->primary, &source->id) && node->figures.keys > 0;
    int64_t own = node->figures.keys > 0 && node->figures.dataset > 0 ? node->figures.dataset : 0;
    return has_copy || source->figures.dataset <= 0 ? 0 : source->figures.dataset - own;
}

/* A node that has evicted keys stays a little below its limit while keys expire. */
static bool capacity_is_full(const struct model_node *node)
{
    const struct model_figures *own = &node->figures;
    return node->figures_at != 0 && own->memory_max > 0 &&
           finding_counted_memory(node) >= own->memory_max / 100 * (own->evicted > 0 ? 90 : 99);
}

/* The replica of a full cache is slightly above the same maxmemory, and evicts no more than its
 * primary does all the time. No other node may exceed its limit at all. */
static int64_t capacity_tolerance(const struct model_node *node, const struct model_node *source)
{
    const struct model_figures *its = &source->figures;
    bool is_alike = its->memory_max <= node->figures.memory_max &&
                    capacity_evicts(source, false) == capacity_evicts(node, its->expires > 0);
    return capacity_is_full(source) && is_alike && its->dataset > 0 ? its->dataset / 10 : 0;
}

enum capacity_room capacity_find_room_as_primary(
    const struct model_node *node, const struct model_node *source)
{
    if (node->figures.keys <= 0 && source->figures.keys <= 0)
        return CAPACITY_HAS_ROOM;
    return capacity_find_room(node,
        capacity_to_copy(node, source) - capacity_tolerance(node, source),
        source->figures.expires > 0);
}

int64_t capacity_to_evict(const struct model_node *node)
{
    const struct model_figures *own = &node->figures;
    int64_t excess = finding_counted_memory(node) - own->memory_max;
    if (own->keys <= 0 || capacity_find_room(node, 0, false) != CAPACITY_EVICTS)
        return 0;
    return own->dataset > 0 && own->dataset < excess ? own->dataset : excess;
}

struct finding_text capacity_advise_on_promotion(const struct model *model, int node)
{
    const struct model_node *own = model->nodes[node];
    int64_t bytes = capacity_to_evict(own), all = own->figures.dataset;
    struct finding_text text = { "" };
    struct format limit, part, whole;
    size_t len = 0;
    if (clocks_expire_early(model, node))
        len = text_print(text.text, sizeof text.text,
            "synchronize the clocks first: the clock of %s is ahead, so as a primary the node "
            "would expire keys too early%s",
            finding_node_name(model, node).text, bytes > 0 ? "; and " : "");
    if (bytes > 0)
        text_print(text.text + len, sizeof text.text - len,
            "raise the maxmemory of %s first: with %s, it would evict about %s of its %s of keys "
            "as a primary",
            finding_node_name(model, node).text, format_bytes(&limit, own->figures.memory_max),
            format_bytes(&part, bytes),
            format_bytes(&whole, all > 0 ? all : finding_counted_memory(own)));
    return text;
}

/* The code is in the request, in the library, in the replication stream, and in the reply to
 * FUNCTION LIST. */
int64_t capacity_for_libraries(size_t len)
{
    enum { COPIES = 4, CONNECTIONS = 128 * 1024 };
    return COPIES * (int64_t)len + CONNECTIONS;
}

int64_t capacity_unfilled_backlog(const struct model_node *node)
{
    const struct model_figures *own = &node->figures;
    int64_t bytes = own->backlog_size - (own->backlog_used > 0 ? own->backlog_used : 0);
    return bytes <= 0 ? 0 : bytes < INT64_MAX / 2 ? bytes : INT64_MAX / 2;
}

int64_t capacity_backlog_growth(const struct model_node *node, int64_t bytes)
{
    int64_t unfilled = node->figures.backlog_start > 0 ? capacity_unfilled_backlog(node) : 0;
    return bytes < unfilled ? bytes : unfilled;
}

/* By how many bytes a node that evicts keys would exceed its maxmemory; otherwise 0. */
static int64_t capacity_excess(const struct model_node *node, bool fills_backlog, bool promoted)
{
    int64_t more = fills_backlog ? capacity_unfilled_backlog(node) : 0;
    if (node->figures.keys <= 0 ||
        (node->replica && !promoted && model_node_ignores_maxmemory(node)) ||
        capacity_find_room(node, more, false) != CAPACITY_EVICTS)
        return 0;
    return finding_counted_memory(node) + more - node->figures.memory_max;
}

static void capacity_change(struct model_node *node, const char *directive, const char *value)
{
    struct model_figures *figures = &node->figures;
    char name[100], lower[100];
    int64_t size;
    if (!setting_usual_name(directive, name, sizeof name))
        text_print(name, sizeof name, "%s", directive);
    text_print(lower, sizeof lower, "%s", value);
    text_to_lower(lower);
    setting_keep(&node->settings, bytes_of(name), bytes_of(lower));
    if (!number_parse_size(bytes_of(lower), &size))
        return;
    if (strcmp(name, "maxmemory") == 0)
        figures->memory_max = size;
    if (strcmp(name, "repl-backlog-size") == 0) {
        /* What is kept beyond the old size for a lagging replica doesn't count yet. */
        if (figures->backlog_used > figures->backlog_size)
            figures->backlog_used = figures->backlog_size;
        figures->backlog_size = size;
    }
}

/* For a node whose memory use isn't known. */
static bool capacity_may_evict_more(const struct model_node *node, const struct model_node *changed)
{
    const char *policy = changed->settings.values[SETTING_MAXMEMORY_POLICY];
    int64_t before = setting_number(&node->settings, SETTING_MAXMEMORY, 0),
            limit = changed->figures.memory_max != node->figures.memory_max
                        ? changed->figures.memory_max
                        : before;
    return limit > 0 && strcmp(policy, "noeviction") != 0 &&
           (before == 0 || limit < before ||
               changed->figures.backlog_size > node->figures.backlog_size ||
               strcmp(policy, node->settings.values[SETTING_MAXMEMORY_POLICY]) != 0);
}

int64_t capacity_to_evict_after_change(
    const struct model_node *node, const char *directive, const char *value, bool promoted)
{
    struct model_node changed = *node;
    capacity_change(&changed, directive, value);
    const struct model_figures *own = &node->figures;
    if (!finding_has_figures(node) || own->loading)
        return capacity_may_evict_more(node, &changed) ? CAPACITY_UNKNOWN : 0;
    bool fills_backlog = node->replica || own->replicas > 0 || own->backlog_used > 0 ||
                         changed.figures.backlog_size != own->backlog_size;
    int64_t excess = capacity_excess(&changed, fills_backlog, promoted);
    bool widens =
        setting_evicts_any_key(&changed.settings) && !setting_evicts_any_key(&node->settings);
    if (!widens && excess <= capacity_excess(node, fills_backlog, promoted))
        return 0;
    return own->dataset > 0 && own->dataset < excess ? own->dataset : excess;
}

/* --- databases --- */

/* Servers without the directive have one database in a cluster. */
int64_t capacity_count_databases(const struct model_node *node)
{
    const char *version = node->figures.version;
    bool has_one = strncmp(version, "redis ", 6) == 0 || strncmp(version, "valkey 7.", 9) == 0 ||
                   strncmp(version, "valkey 8.", 9) == 0;
    return setting_number(&node->settings, SETTING_DATABASES, has_one ? 1 : INT64_MAX);
}

/* If not all databases with keys are listed, this is a lower bound. */
unsigned capacity_highest_database(const struct model_node *node)
{
    const struct model_figures *figures = &node->figures;
    if (node->figures_at == 0)
        return node->last_seen.highest_database;
    unsigned highest = figures->database_count > 0 ? figures->database_count - 1 : 0;
    for (unsigned i = 0; i < figures->database_count && i < MODEL_DATABASES_MAX; i++)
        highest = figures->databases[i] > highest ? figures->databases[i] : highest;
    return highest;
}

bool capacity_lacks_database(const struct model_node *node, const struct model_node *source)
{
    return capacity_highest_database(source) >= capacity_count_databases(node);
}

/* The directive takes effect only in a restart, which must not lose the node's own keys. */
static struct finding_text capacity_advise_on_databases(
    const struct model *model, int node, unsigned databases)
{
    const struct model_node *own = model->nodes[node];
    struct finding_text text, name = finding_node_name(model, node);
    struct format keys;
    int primary = own->replica ? model_find_id(model, &own->primary) : MODEL_NOBODY;
    bool is_covered = primary != MODEL_NOBODY && model->nodes[primary]->contact == MODEL_ANSWERED &&
                      !model_node_is_lost(model->nodes[primary]) && own->figures.link_up &&
                      !model_has_surplus(model, own);
    char how[100];
    text_print(how, sizeof how, "as slotd or Valkey 9 with cluster-databases set to at least %u",
        databases);
    format_keys(&keys, own->figures.keys);
    if (own->figures.keys <= 0)
        text_print(text.text, sizeof text.text, "restart %s %s", name.text, how);
    else if (!own->replica)
        text_print(text.text, sizeof text.text,
            "run slotctl backup, and use slotctl rolling to restart %s %s: a plain restart can "
            "lose its %s",
            name.text, how, keys.text);
    else
        text_print(text.text, sizeof text.text,
            "%srestart %s %s, after moving its data files away, so that it copies all keys again",
            is_covered
                ? ""
                : "it may have the last copy of some keys, so first run SAVE on it, and copy its "
                  "RDB file. Once its primary is serving clients, ",
            name.text, how);
    return text;
}

/* --- both --- */

bool capacity_loses_keys(const struct model_node *node, const struct model_node *source)
{
    return capacity_lacks_database(node, source) ||
           capacity_find_room_as_primary(node, source) == CAPACITY_EVICTS;
}

struct finding_text capacity_describe(const struct model *model, int node, int source)
{
    const struct model_node *own = model->nodes[node], *other = model->nodes[source];
    enum capacity_room room = capacity_find_room_as_primary(own, other);
    struct finding_text text = { "" };
    struct format needed, limit;
    if (capacity_lacks_database(own, other))
        text_print(text.text, sizeof text.text, "%s has keys in database %u, which %s doesn't have",
            finding_node_name(model, source).text, capacity_highest_database(other),
            finding_node_name(model, node).text);
    else if (room != CAPACITY_HAS_ROOM)
        text_print(text.text, sizeof text.text,
            "%s needs about %s for the keys of %s, but its maxmemory is %s: as a primary it would "
            "%s",
            finding_node_name(model, node).text,
            format_bytes(&needed, finding_counted_memory(own) + capacity_to_copy(own, other)),
            finding_node_name(model, source).text, format_bytes(&limit, own->figures.memory_max),
            room == CAPACITY_EVICTS ? "evict keys" : "refuse writes");
    return text;
}

struct finding_text capacity_advise(const struct model *model, int node, int source)
{
    const struct model_node *own = model->nodes[node], *other = model->nodes[source];
    struct finding_text text = { "" }, name = finding_node_name(model, node);
    if (capacity_lacks_database(own, other))
        text = capacity_advise_on_databases(model, node, capacity_highest_database(other) + 1);
    else if (capacity_find_room_as_primary(own, other) != CAPACITY_HAS_ROOM)
        text_print(text.text, sizeof text.text,
            "raise the maxmemory of %s, or set its maxmemory-policy to noeviction", name.text);
    return text;
}

bool capacity_fail(const struct model *model, int node, int source, struct error *error)
{
    return error_set(error, "%s; %s", capacity_describe(model, node, source).text,
        capacity_advise(model, node, source).text);
}
