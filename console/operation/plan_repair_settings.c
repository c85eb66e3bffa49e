/* Repairs that change a directive. Where nodes had the same value before, they have the same value
 * afterwards, if all of them can. */
#include "console/model/capacity.h"
#include "console/model/config_loss.h"
#include "console/model/findings.h"
#include "console/model/format.h"
#include "console/model/model.h"
#include "console/model/recovery.h"
#include "console/operation/plan_build.h"
#include "console/operation/plan_repair.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum {
    MEMORY_MB = 1 << 20,
    MEMORY_LEFT_PERCENT = 25, /* of the new maxmemory, to be left free */
    HOST_PERCENT = 80,        /* of a host's memory, for all its nodes */
    BUFFERS_PART = 10,        /* a tenth of the memory */
    BUFFERS_LEAST = 16,       /* MB */
    BACKLOG_TIMES = 4,        /* as large as before, at least */
    BACKLOG_SECONDS = 60,     /* of writes */
    BACKLOG_PERCENT = 2,      /* of a host's memory, at most */
    TIMEOUT_MOST = 300,       /* seconds */
};

/* The finding's node; NULL with an error: it is gone or doesn't answer. */
static const struct model_node *plan_repair_node(const struct repair *repair)
{
    int index = model_find_id(repair->model, &repair->finding->node);
    const struct model_node *node = index != MODEL_NOBODY ? repair->model->nodes[index] : NULL;
    if (node != NULL && node->contact == MODEL_ANSWERED)
        return node;
    error_set(repair->error, "%s doesn't answer slotctl: %s", repair->finding->name,
        node != NULL ? node->trouble : "it is gone");
    return NULL;
}

/* Adds the step that sets the directive at all nodes of the plan. Fails if that could lose keys,
 * unless the user has accepted that. */
static bool plan_repair_set(const struct repair *repair, const char *directive, const char *format,
    ...) __attribute__((format(printf, 3, 4)));
static bool plan_repair_set(
    const struct repair *repair, const char *directive, const char *format, ...)
{
    struct plan_step *step = plan_add_step(repair->plan, PLAN_SET, PLAN_NO_NODE, PLAN_NO_NODE);
    va_list args;
    va_start(args, format);
    vsnprintf(step->value, sizeof step->value, format, args);
    va_end(args);
    snprintf(step->directive, sizeof step->directive, "%s", directive);
    json_t *values = json_object();
    for (size_t i = 0; i < repair->plan->node_count; i++)
        json_object_set_new(values, repair->plan->nodes[i].id.text, json_string(step->value));
    struct config_loss loss = config_loss_find(repair->model, directive, values, NULL);
    json_decref(values);
    if (loss.text[0] != '\0' && !repair->plan->loses_keys)
        return error_set(
            repair->error, "%s was not set to %s: %s", directive, step->value, loss.text);
    plan_note(repair->plan,
        "slotctl config undo reverts this; run CONFIG REWRITE to keep it after a restart");
    return true;
}

/* --- maxmemory --- */

/* Whether the node gets the new limit. */
static bool plan_repair_gets_memory(
    const struct model_node *node, const struct model_node *full, bool only_shard)
{
    return node == full || (node->contact == MODEL_ANSWERED && node->member &&
                               node->figures.memory_max == full->figures.memory_max &&
                               (!only_shard || node->shard == full->shard));
}

/* What all nodes of the host may use with the new limit. */
static int64_t plan_repair_host_use(const struct repair *repair, const char *host,
    const struct model_node *full, int64_t limit, bool only_shard)
{
    int64_t sum = 0;
    for (size_t i = 0; i < repair->model->node_count; i++) {
        const struct model_node *node = repair->model->nodes[i];
        const struct model_figures *figures = &node->figures;
        if (strcmp(model_node_host(node), host) != 0 || node->figures_at == 0)
            continue;
        if (plan_repair_gets_memory(node, full, only_shard))
            sum += limit;
        else
            sum += figures->memory_max > figures->memory ? figures->memory_max : figures->memory;
    }
    return sum;
}

/* Whether the hosts of all nodes that get the new limit have that much memory. */
static bool plan_repair_fits(
    const struct repair *repair, const struct model_node *full, int64_t limit, bool only_shard)
{
    struct format use, has;
    for (size_t i = 0; i < repair->model->node_count; i++) {
        const struct model_node *node = repair->model->nodes[i];
        int64_t memory = node->figures.host_memory;
        if (!plan_repair_gets_memory(node, full, only_shard))
            continue;
        int64_t used = plan_repair_host_use(repair, model_node_host(node), full, limit, only_shard);
        if (memory <= 0 || used > memory / 100 * HOST_PERCENT)
            return error_set(repair->error,
                "maxmemory should be %lldmb, but then the nodes on %s could use %s, and the host "
                "has %s. Delete keys, or add a primary and run slotctl rebalance --by bytes",
                (long long)(limit / MEMORY_MB), model_node_host(node), format_bytes(&use, used),
                memory > 0 ? format_bytes(&has, memory) : "an unknown amount of memory");
    }
    return true;
}

bool plan_repair_maxmemory(const struct repair *repair)
{
    const struct model *model = repair->model;
    const struct model_node *full = plan_repair_node(repair);
    struct format has;
    if (full == NULL)
        return false;
    int64_t limit = finding_counted_memory(full) / (100 - MEMORY_LEFT_PERCENT) * 100;
    limit = (limit / MEMORY_MB + 1) * MEMORY_MB;
    if (full->figures.memory_max <= 0 || limit <= full->figures.memory_max)
        return error_set(repair->error, "the memory of %s isn't full", repair->finding->name);
    bool only_shard = !plan_repair_fits(repair, full, limit, false);
    if (only_shard && !plan_repair_fits(repair, full, limit, true))
        return plan_repair_share_memory(repair);
    for (int i = 0; i < (int)model->node_count; i++)
        if (plan_repair_gets_memory(model->nodes[i], full, only_shard))
            plan_add_node(repair->plan, model, i);
    repair->plan->has_price = true;
    plan_note(repair->plan,
        "the host of %s has %s; if the node runs in a container or shares the host, make sure that "
        "enough memory is available",
        repair->finding->name, format_bytes(&has, full->figures.host_memory));
    return plan_repair_set(repair, "maxmemory", "%lldmb", (long long)(limit / MEMORY_MB));
}

/* --- clients --- */

bool plan_repair_maxclients(const struct repair *repair)
{
    const struct model *model = repair->model;
    const struct model_node *full = plan_repair_node(repair);
    if (full == NULL)
        return false;
    if (recovery_is_shielded_by_maxclients(model, model_find_id(model, &full->id))) {
        struct error why;
        error_set(&why,
            "a replica of %s may have writes that its primary lacks, and deletes them when it can "
            "connect again. Back it up first, as slotctl check describes",
            repair->finding->name);
        if (full->slot_count == 0) /* there are no slots for which a loss could be accepted */
            return error_set(repair->error, "%s", why.text);
        if (!plan_repair_may_lose(repair, why.text))
            return false;
        plan_add_loss(repair->plan, "Writes that only a replica has are lost when it reconnects.");
        plan_add_loss(
            repair->plan, "If it takes over instead, the primary's newer writes are lost.");
    }
    int64_t limit = full->figures.clients_max;
    for (int i = 0; i < (int)model->node_count; i++)
        if (model->nodes[i]->contact == MODEL_ANSWERED && model->nodes[i]->member &&
            model->nodes[i]->figures.clients_max == limit &&
            (model->nodes[i] == full || !recovery_is_shielded_by_maxclients(model, i)))
            plan_add_node(repair->plan, model, i);
    plan_note(repair->plan, "if clients leak connections, this only buys time to find them");
    /* More clients than the limit are connected if it has been lowered. */
    int64_t connections = model_node_count_connections(full);
    int64_t needed = connections > limit ? connections : limit;
    return plan_repair_set(repair, "maxclients", "%lld", (long long)(2 * needed));
}

bool plan_repair_timeout(const struct repair *repair)
{
    const struct model *model = repair->model;
    const struct model_node *node = plan_repair_node(repair);
    int64_t left = node != NULL ? finding_clients_full_in(node) : -1;
    if (left < 0)
        return node != NULL &&
               error_set(repair->error, "the number of clients on %s has stopped rising",
                   repair->finding->name);
    int64_t timeout = left / 2 < TIMEOUT_MOST ? left / 2 + 1 : TIMEOUT_MOST;
    int64_t now = setting_number(&node->settings, SETTING_TIMEOUT, 0);
    if (now > 0 && now <= timeout)
        return error_set(repair->error,
            "these clients aren't idle: connections that are idle for %lld s are already being "
            "closed",
            (long long)now);
    for (int i = 0; i < (int)model->node_count; i++)
        if (model->nodes[i]->contact == MODEL_ANSWERED && model->nodes[i]->member &&
            setting_number(&model->nodes[i]->settings, SETTING_TIMEOUT, 0) == now &&
            (model->nodes[i] == node || !model_node_is_at_maxclients(model->nodes[i])))
            plan_add_node(repair->plan, model, i);
    repair->plan->has_price = true;
    plan_note(repair->plan,
        "connections that are idle for %lld s will be closed, except those of replicas, blocked "
        "clients and subscribers",
        (long long)timeout);
    return plan_repair_set(repair, "timeout", "%lld", (long long)timeout);
}

bool plan_repair_client_buffers(const struct repair *repair)
{
    const struct model_node *node = plan_repair_node(repair);
    if (node == NULL)
        return false;
    int64_t limit = node->figures.memory / BUFFERS_PART / MEMORY_MB;
    limit = limit < BUFFERS_LEAST ? BUFFERS_LEAST : limit;
    plan_add_node(repair->plan, repair->model, model_find_id(repair->model, &node->id));
    repair->plan->has_price = true;
    plan_note(repair->plan, "the node will disconnect the clients with the largest buffers until "
                            "the total is below this limit");
    return plan_repair_set(repair, "maxmemory-clients", "%lldmb", (long long)limit);
}

/* --- replicas --- */

bool plan_repair_min_replicas(const struct repair *repair)
{
    const struct model_node *node = plan_repair_node(repair);
    if (node == NULL)
        return false;
    plan_add_node(repair->plan, repair->model, model_find_id(repair->model, &node->id));
    repair->plan->has_price = true;
    plan_add_loss(repair->plan, "New writes are lost if the node fails.");
    plan_note(repair->plan,
        "writes will work again, but those that have not reached a replica are lost if %s fails. "
        "Undo this change when its replicas are back",
        repair->finding->name);
    return plan_repair_set(repair, "min-replicas-to-write", "%lld",
        (long long)(node->figures.good_replicas > 0 ? node->figures.good_replicas : 0));
}

/* The backlog has to hold what is written while a replica is away. */
bool plan_repair_backlog(const struct repair *repair)
{
    const struct model *model = repair->model;
    const struct model_node *node = plan_repair_node(repair);
    if (node == NULL)
        return false;
    int64_t size = node->figures.backlog_size, ms = node->figures_at - node->earlier_at[0];
    int64_t written = finding_growth(node, node->figures.offset, node->earlier[0].offset);
    int64_t wanted = ms > 0 ? written * 1000 / ms * BACKLOG_SECONDS : 0;
    wanted = wanted > BACKLOG_TIMES * size ? wanted : BACKLOG_TIMES * size;
    wanted = (wanted / MEMORY_MB + 1) * MEMORY_MB;
    if (size <= 0 || node->figures.host_memory <= 0 ||
        wanted > node->figures.host_memory / 100 * BACKLOG_PERCENT)
        return error_set(repair->error,
            "repl-backlog-size should be %lldmb, which is too much for its host. Find out why the "
            "replicas disconnect: often their client-output-buffer-limit is too low",
            (long long)(wanted / MEMORY_MB));
    for (int i = 0; i < (int)model->node_count; i++) {
        const struct model_node *other = model->nodes[i];
        int64_t most = other->figures.memory_max;
        if (other->contact != MODEL_ANSWERED || !other->member ||
            other->figures.backlog_size != size)
            continue;
        if (most > 0 &&
            finding_counted_memory(other) + capacity_unfilled_backlog(other) + wanted - size > most)
            return error_set(repair->error,
                "repl-backlog-size should be %lldmb, but the backlog counts toward maxmemory, so "
                "%s would evict keys or refuse writes. Raise its maxmemory first",
                (long long)(wanted / MEMORY_MB), finding_node_name(model, i).text);
        plan_add_node(repair->plan, model, i);
    }
    plan_note(repair->plan, "replicas that reconnect within a minute will need only a partial "
                            "sync. Each node needs this much memory for the backlog");
    return plan_repair_set(repair, "repl-backlog-size", "%lldmb", (long long)(wanted / MEMORY_MB));
}

/* --- directives that differ --- */

static const char *plan_repair_value(const struct repair *repair, int node)
{
    const struct model_node *from = repair->model->nodes[node];
    enum setting setting = repair->finding->setting;
    return from->member && from->contact == MODEL_ANSWERED && from->settings.known[setting]
               ? from->settings.values[setting]
               : NULL;
}

/* The value that most nodes have; in a tie, that of the first node. */
static const char *plan_repair_common_value(const struct repair *repair)
{
    const char *best = NULL;
    unsigned most = 0;
    for (int i = 0; i < (int)repair->model->node_count; i++) {
        const char *value = plan_repair_value(repair, i);
        unsigned count = 0;
        for (int j = 0; value != NULL && j < (int)repair->model->node_count; j++) {
            const char *other = plan_repair_value(repair, j);
            count += other != NULL && strcmp(value, other) == 0;
        }
        if (count > most) {
            best = value;
            most = count;
        }
    }
    return best;
}

/* How well a value protects data, compared with other values of the directive: higher is safer. */
static int64_t plan_repair_safety(
    const struct model_node *node, enum setting setting, const char *value)
{
    bool evicts = strcmp(node->settings.values[SETTING_MAXMEMORY_POLICY], "noeviction") != 0;
    switch (setting) {
    case SETTING_MAXMEMORY:
        return evicts && atoll(value) > 0 ? atoll(value) : INT64_MAX;
    case SETTING_MAXMEMORY_POLICY:
        return strcmp(value, "noeviction") == 0 ? 2 : strncmp(value, "volatile-", 9) == 0;
    case SETTING_APPENDFSYNC:
        return strcmp(value, "always") == 0 ? 2 : strcmp(value, "everysec") == 0;
    case SETTING_STOP_WRITES:
        return strcmp(value, "yes") == 0;
    case SETTING_MIN_REPLICAS:
        return atoll(value);
    case SETTING_VALIDITY_FACTOR: /* the higher, the older a replica may be; 0: any age */
        return atoll(value) > 0 ? -atoll(value) : INT64_MIN;
    default: /* save and appendonly have no repair */
        return 0;
    }
}

static int64_t plan_repair_count_synced(const struct model *model, const struct model_node *primary)
{
    int64_t count = 0;
    for (size_t i = 0; i < model->node_count; i++) {
        const struct model_node *node = model->nodes[i];
        count += node->replica && node_id_equal(&node->primary, &primary->id) &&
                 finding_has_figures(node) && node->figures.link_up;
    }
    return count;
}

/* Whether the node would refuse commands with this value. */
static bool plan_repair_stops_clients(const struct model *model, const struct model_node *node,
    enum setting setting, const char *value)
{
    switch (setting) {
    case SETTING_MIN_REPLICAS:
        return node->slot_count > 0 && plan_repair_count_synced(model, node) < atoll(value);
    case SETTING_MAXMEMORY_POLICY:
        return plan_repair_safety(node, setting, value) >
                   plan_repair_safety(node, setting, node->settings.values[setting]) &&
               capacity_find_room(node, node->figures.memory_max / 100 * MEMORY_LEFT_PERCENT,
                   false) != CAPACITY_HAS_ROOM;
    case SETTING_ENDPOINT_TYPE:
        return strcmp(value, "hostname") == 0 && node->view.hostname[0] == '\0';
    case SETTING_FULL_COVERAGE:
        return strcmp(value, "yes") == 0 && model->served < SLOT_COUNT;
    case SETTING_READS_WHEN_DOWN:
        return strcmp(value, "no") == 0 && !node->says_ok;
    case SETTING_STOP_WRITES:
        return strcmp(value, "yes") == 0 && model_node_has_disk_error(node);
    default:
        return false;
    }
}

bool plan_repair_setting(const struct repair *repair)
{
    const struct model *model = repair->model;
    enum setting setting = repair->finding->setting;
    const char *value = plan_repair_common_value(repair), *name = setting_name(setting);
    int64_t limit = setting == SETTING_MAXMEMORY && value != NULL ? atoll(value) : 0;
    if (value == NULL || strlen(value) + 1 == sizeof model->nodes[0]->settings.values[0])
        return error_set(repair->error, "set it yourself: slotctl config set %s VALUE", name);
    if (setting == SETTING_NODE_TIMEOUT && model->served < model->covered)
        return error_set(repair->error,
            "this directive affects which replicas can be elected: "
            "first recover the primaries that are down, as slotctl check advises");
    for (int i = 0; i < (int)model->node_count; i++) {
        const char *own = plan_repair_value(repair, i);
        if (own == NULL || strcmp(own, value) == 0)
            continue;
        int64_t backlog =
            model->nodes[i]->figures.replicas > 0 ? capacity_unfilled_backlog(model->nodes[i]) : 0;
        if (limit > 0 && finding_counted_memory(model->nodes[i]) + backlog >
                             limit / 100 * (100 - MEMORY_LEFT_PERCENT))
            return error_set(repair->error,
                "most nodes have %s, but %s needs more. Choose a value for all nodes: slotctl "
                "config set maxmemory VALUE",
                value, finding_node_name(model, i).text);
        if (plan_repair_safety(model->nodes[i], setting, value) <
            plan_repair_safety(model->nodes[i], setting, own))
            return error_set(repair->error,
                "most nodes have %s, but with that value %s could lose data that it keeps with %s. "
                "Choose a value for all nodes: slotctl config set %s VALUE",
                value, finding_node_name(model, i).text, own, name);
        if (plan_repair_stops_clients(model, model->nodes[i], setting, value))
            return error_set(repair->error,
                "most nodes have %s, but with that value %s could refuse commands that it accepts "
                "now. Choose a value for all nodes: slotctl config set %s VALUE",
                value, finding_node_name(model, i).text, name);
        plan_add_node(repair->plan, model, i);
    }
    if (repair->plan->node_count == 0)
        return error_set(repair->error, "all nodes now have the same %s", name);
    repair->plan->has_price = true;
    plan_note(repair->plan,
        "most nodes have this value; to choose another: slotctl config set %s VALUE", name);
    return plan_repair_set(repair, name, "%s", value);
}
