/* CLUSTER, READONLY, READWRITE, ASKING: the table, and the commands that read the published view of
 * the cluster. Commands that change the cluster are in cluster_admin.c. */
#include "server/cluster/bus_thread.h"
#include "server/cluster/current_view.h"
#include "server/cluster/endpoint.h"
#include "server/command/cluster_admin.h"
#include "server/command/cluster_migration.h"
#include "server/command/cluster_slot_stats.h"
#include "server/command/flush.h"
#include "server/command/slot_migration.h"
#include "server/config/config.h"
#include "server/dispatch/admission.h"
#include "server/dispatch/redirect.h"
#include "server/dispatch/slot_scan.h"
#include "server/migration/job_watch.h"
#include "server/replication/replication.h"
#include "server/request/command_rows.h"
#include "server/request/condition.h"
#include "server/request/help.h"

/* The view of the cluster, to be released. NULL: this node is not in a cluster, and the error is in
 * the reply. */
static const struct cluster_view *cluster_command_hold_view(struct call *call)
{
    return call_check_cluster(call) ? current_view_hold() : NULL;
}

static void cluster_command_myid(struct call *call)
{
    const struct cluster_view *view = cluster_command_hold_view(call);
    if (!view)
        return;
    reply_bulk_text(call->reply, view->nodes[view->myself].id.text);
    current_view_release(view);
}

static void cluster_command_myshardid(struct call *call)
{
    const struct cluster_view *view = cluster_command_hold_view(call);
    if (!view)
        return;
    reply_bulk_text(call->reply, view->nodes[view->myself].shard_id.text);
    current_view_release(view);
}

static void cluster_command_nodes(struct call *call)
{
    const struct cluster_view *view = cluster_command_hold_view(call);
    if (!view)
        return;
    struct buffer text = {};
    cluster_view_render_nodes(view, redirect_client_kind(call->session), &text);
    current_view_release(view);
    reply_verbatim(call->reply, "txt", buffer_bytes(&text));
    buffer_free(&text);
}

static void cluster_command_info(struct call *call)
{
    const struct cluster_view *view = cluster_command_hold_view(call);
    if (!view)
        return;
    struct buffer text = {};
    cluster_view_render_info(view, bus_thread_links_closed(), bus_thread_has_unsaved_conf(), &text);
    current_view_release(view);
    job_watch_write_count(&text);
    reply_verbatim(call->reply, "txt", buffer_bytes(&text));
    buffer_free(&text);
}

static void cluster_command_keyslot(struct call *call)
{
    if (call_check_cluster(call))
        reply_integer(call->reply, slot_of_key(call->argv[2]));
}

static void cluster_command_replicas(struct call *call)
{
    const struct cluster_view *view = cluster_command_hold_view(call);
    if (!view)
        return;
    uint16_t primary = cluster_view_find(view, call->argv[2]);
    if (primary == CLUSTER_NO_NODE) {
        reply_error(call->reply, "Unknown node %.*s", BYTES_SHOWN(call->argv[2], 128));
    } else if (!(view->nodes[primary].flags & NODE_PRIMARY)) {
        reply_error(call->reply, "The specified node is not a master");
    } else {
        struct reply_mark mark = reply_deferred(call->reply);
        size_t count = 0;
        for (uint16_t i = 0; i < view->node_count; i++) {
            if (view->nodes[i].primary != primary)
                continue;
            struct buffer line = {};
            cluster_view_render_node(view, i, redirect_client_kind(call->session), &line);
            reply_bulk(call->reply, buffer_bytes(&line));
            buffer_free(&line);
            count++;
        }
        reply_deferred_array(call->reply, mark, count);
    }
    current_view_release(view);
}

/* ---- Keys of a slot ---- */

/* A tool that finds no keys at one end of an open slot gives the slot to the other. But a primary
 * that has just restarted may lack keys that its replica has. */
static bool cluster_command_check_keys_known(struct call *call, struct slot *slot)
{
    if (!(condition_all() & CONDITION_AWAITS_REPLICA))
        return true;
    call_lock_slot(call, slot);
    bool is_open = slot->serving == SLOT_MIGRATING || slot->serving == SLOT_IMPORTING;
    call_unlock_slot(call, slot);
    if (is_open)
        reply_error(call->reply, ADMISSION_AWAITS_REPLICA);
    return !is_open;
}

static void cluster_command_countkeysinslot(struct call *call)
{
    int64_t number;
    if (!call_check_cluster(call) || !call_integer(call, 2, &number))
        return;
    if (number < 0 || number >= SLOT_COUNT) {
        reply_error(call->reply, "Invalid slot");
        return;
    }
    struct slot *slot = store_slot(call->store, call->database, (unsigned)number);
    if (!cluster_command_check_keys_known(call, slot))
        return;
    call_lock_slot(call, slot);
    reply_integer(call->reply, store_visible_keys(slot));
    call_unlock_slot(call, slot);
}

/* The slot's lock is released between batches. Keys that stay in the slot throughout are returned
 * once, even if its table grows or shrinks. */
static void cluster_command_getkeysinslot(struct call *call)
{
    int64_t number, max;
    if (!call_check_cluster(call) || !call_integer(call, 2, &number) ||
        !call_integer(call, 3, &max))
        return;
    if (number < 0 || number >= SLOT_COUNT || max < 0) {
        reply_error(call->reply, "Invalid slot or number of keys");
        return;
    }
    struct slot *slot = store_slot(call->store, call->database, (unsigned)number);
    if (!cluster_command_check_keys_known(call, slot))
        return;
    struct reply_mark mark = reply_deferred(call->reply);
    struct slot_scan scan = {};
    int64_t count = 0;
    for (uint64_t position = 0; position < TABLE_SCAN_END && count < max;) {
        call_lock_slot(call, slot);
        position = slot_scan_piece(call->store, slot, position, SLOT_SCAN_PIECE, &scan);
        for (size_t i = 0; i < scan.count && count < max; i++, count++)
            reply_bulk(call->reply, entry_key(scan.entries[i]));
        call_unlock_slot(call, slot);
    }
    slot_scan_free(&scan);
    reply_deferred_array(call->reply, mark, (size_t)count);
}

/* ---- SLOTS ---- */

/* The view is not published anew when this node's own offset changes. A replica that has its
 * primary's data reports at least 1, as in its bus messages. */
static uint64_t cluster_command_offset(const struct cluster_view *view, uint16_t index)
{
    if (index != view->myself)
        return view->nodes[index].offset;
    struct replication_status own = replication_status();
    return own.offset == 0 && own.is_replica && own.has_data ? 1 : (uint64_t)own.offset;
}

/* Whether clients can read from this replica: it is reachable and has data. */
static bool cluster_command_is_useful_replica(const struct cluster_view *view, uint16_t index)
{
    return !(view->nodes[index].flags & NODE_FAIL) && cluster_command_offset(view, index) != 0;
}

static void cluster_command_reply_slots_node(
    struct call *call, const struct cluster_view_node *node)
{
    int64_t preferred = config_number(CONFIG_CLUSTER_PREFERRED_ENDPOINT_TYPE);
    unsigned client = redirect_client_kind(call->session);
    bool with_ip = preferred != CONFIG_ENDPOINT_IP;
    bool with_host = preferred != CONFIG_ENDPOINT_HOSTNAME && node->hostname[0];
    reply_array(call->reply, 4);
    if (preferred == CONFIG_ENDPOINT_UNKNOWN)
        reply_null(call->reply);
    else
        reply_bulk_text(call->reply, endpoint_preferred(node, client));
    reply_integer(call->reply, cluster_view_port(node, call->session->tls));
    reply_bulk_text(call->reply, node->id.text);
    reply_map(call->reply, (size_t)with_ip + with_host);
    if (with_ip) {
        reply_bulk_text(call->reply, "ip");
        reply_bulk_text(call->reply, cluster_view_ip(node, client));
    }
    if (with_host) {
        reply_bulk_text(call->reply, "hostname");
        reply_bulk_text(call->reply, node->hostname);
    }
}

static void cluster_command_reply_slots_range(
    struct call *call, const struct cluster_view *view, unsigned first, unsigned last)
{
    uint16_t owner = view->owner[first];
    size_t count = 3;
    struct reply_mark mark = reply_deferred(call->reply);
    reply_integer(call->reply, first);
    reply_integer(call->reply, last);
    cluster_command_reply_slots_node(call, &view->nodes[owner]);
    for (uint16_t i = 0; i < view->node_count; i++) {
        if (view->nodes[i].primary != owner || !cluster_command_is_useful_replica(view, i))
            continue;
        cluster_command_reply_slots_node(call, &view->nodes[i]);
        count++;
    }
    reply_deferred_array(call->reply, mark, count);
}

static void cluster_command_slots(struct call *call)
{
    const struct cluster_view *view = cluster_command_hold_view(call);
    if (!view)
        return;
    struct reply_mark mark = reply_deferred(call->reply);
    size_t count = 0;
    for (unsigned first = 0, end; first < SLOT_COUNT; first = end) {
        end = cluster_view_next_change(view->owner, first);
        if (view->owner[first] != CLUSTER_NO_NODE) {
            cluster_command_reply_slots_range(call, view, first, end - 1);
            count++;
        }
    }
    reply_deferred_array(call->reply, mark, count);
    current_view_release(view);
}

/* ---- SHARDS ---- */

static const char *cluster_command_health(const struct cluster_view *view, uint16_t index)
{
    const struct cluster_view_node *node = &view->nodes[index];
    if (node->flags & (NODE_FAIL | NODE_PFAIL))
        return "fail";
    bool is_replica = node->flags & NODE_REPLICA;
    return is_replica && cluster_command_offset(view, index) == 0 ? "loading" : "online";
}

static void cluster_command_reply_shard_node(
    struct call *call, const struct cluster_view *view, uint16_t index)
{
    const struct cluster_view_node *node = &view->nodes[index];
    struct reply *reply = call->reply;
    unsigned client = redirect_client_kind(call->session);
    bool has_port = node->plain_port != 0 || node->tls_port == 0;
    reply_map(reply, 6 + has_port + (node->tls_port != 0) + (node->hostname[0] != '\0'));
    reply_bulk_text(reply, "id");
    reply_bulk_text(reply, node->id.text);
    if (has_port) {
        reply_bulk_text(reply, "port");
        reply_integer(reply, node->plain_port);
    }
    if (node->tls_port != 0) {
        reply_bulk_text(reply, "tls-port");
        reply_integer(reply, node->tls_port);
    }
    reply_bulk_text(reply, "ip");
    reply_bulk_text(reply, cluster_view_ip(node, client));
    reply_bulk_text(reply, "endpoint");
    reply_bulk_text(reply, endpoint_preferred(node, client));
    if (node->hostname[0]) {
        reply_bulk_text(reply, "hostname");
        reply_bulk_text(reply, node->hostname);
    }
    reply_bulk_text(reply, "role");
    reply_bulk_text(reply, node->flags & NODE_REPLICA ? "replica" : "master");
    reply_bulk_text(reply, "replication-offset");
    reply_integer(reply, (int64_t)cluster_command_offset(view, index));
    reply_bulk_text(reply, "health");
    reply_bulk_text(reply, cluster_command_health(view, index));
}

/* The node that has taken over from a primary that is down; or CLUSTER_NO_NODE. */
static uint16_t cluster_command_successor(const struct cluster_view *view, uint16_t index)
{
    const struct cluster_view_node *node = &view->nodes[index];
    if (!(node->flags & NODE_PRIMARY) || !(node->flags & (NODE_FAIL | NODE_PFAIL)) ||
        node->slot_count > 0)
        return CLUSTER_NO_NODE;
    for (uint16_t i = 0; i < view->node_count; i++)
        if (view->nodes[i].slot_count > 0 &&
            node_id_equal(&view->nodes[i].shard_id, &node->shard_id))
            return i;
    return CLUSTER_NO_NODE;
}

static void cluster_command_reply_shard(
    struct call *call, const struct cluster_view *view, uint16_t primary)
{
    struct reply *reply = call->reply;
    struct slot_set slots;
    cluster_view_slots(view, primary, &slots);
    reply_map(reply, 2);
    reply_bulk_text(reply, "slots");
    struct reply_mark mark = reply_deferred(reply);
    size_t count = 0;
    for (unsigned first = 0, last; slot_set_next_range(&slots, &first, &last); first = last + 1) {
        reply_integer(reply, first);
        reply_integer(reply, last);
        count += 2;
    }
    reply_deferred_array(reply, mark, count);
    reply_bulk_text(reply, "nodes");
    mark = reply_deferred(reply);
    count = 1;
    cluster_command_reply_shard_node(call, view, primary);
    for (uint16_t i = 0; i < view->node_count; i++) {
        if (view->nodes[i].primary == primary || cluster_command_successor(view, i) == primary) {
            cluster_command_reply_shard_node(call, view, i);
            count++;
        }
    }
    reply_deferred_array(reply, mark, count);
}

static void cluster_command_shards(struct call *call)
{
    const struct cluster_view *view = cluster_command_hold_view(call);
    if (!view)
        return;
    struct reply_mark mark = reply_deferred(call->reply);
    size_t count = 0;
    for (uint16_t i = 0; i < view->node_count; i++) {
        unsigned flags = view->nodes[i].flags;
        if (!(flags & NODE_PRIMARY) || flags & NODE_HANDSHAKE ||
            cluster_command_successor(view, i) != CLUSTER_NO_NODE)
            continue;
        cluster_command_reply_shard(call, view, i);
        count++;
    }
    reply_deferred_array(call->reply, mark, count);
    current_view_release(view);
}

/* ---- Flags of the client's session ---- */

/* Also outside a cluster, for CLIENT CAPA redirect. */
static void cluster_command_readonly(struct call *call)
{
    call->session->flags |= SESSION_READONLY;
    reply_ok(call->reply);
}

static void cluster_command_readwrite(struct call *call)
{
    call->session->flags &= ~(unsigned)SESSION_READONLY;
    reply_ok(call->reply);
}

static void cluster_command_asking(struct call *call)
{
    if (!call_check_cluster(call))
        return;
    call->session->flags |= SESSION_ASKING;
    reply_ok(call->reply);
}

/* ---- The table ---- */

enum {
    CHANGE = CMD_ADMIN | CMD_STALE | CMD_NO_ASYNC_LOADING | CMD_PARKS,
    ASK = CMD_ADMIN | CMD_STALE | CMD_PARKS, /* these ask the bus thread */
    READ = CMD_STALE,
    VIEW = CMD_STALE | CMD_AFTER_PARKED, /* these read the published view */
};

static const char *const varies[] = { "nondeterministic_output", NULL };
static const struct command_arg range_args[] = { ARG("start-slot", ARG_INTEGER),
    ARG("end-slot", ARG_INTEGER), {} };
static const struct command_arg migration_args[] = { { "range", ARG_BLOCK, ARG_MULTIPLE,
                                                         "SLOTSRANGE", 0, NULL, range_args },
    WITH("node-id", ARG_STRING, "NODE"), {} };
static const struct command_arg task_args[] = { WITH("task-id", ARG_STRING, "ID"),
    TOKEN("all", "ALL"), {} };
static const struct command_arg task_verbs[] = { { "import", ARG_BLOCK, ARG_MULTIPLE, "IMPORT", 0,
                                                     NULL, range_args },
    { "cancel", ARG_ONEOF, 0, "CANCEL", 0, NULL, task_args },
    { "status", ARG_ONEOF, 0, "STATUS", 0, NULL, task_args }, {} };
static const struct command_arg failover_args[] = { TOKEN("force", "FORCE"),
    TOKEN("takeover", "TAKEOVER"), {} };
static const struct command_arg flush_args[] = { TOKEN("async", "ASYNC"), TOKEN("sync", "SYNC"),
    {} };
static const struct command_arg reset_args[] = { TOKEN("hard", "HARD"), TOKEN("soft", "SOFT"), {} };
static const struct command_arg setslot_args[] = { WITH("node-id", ARG_STRING, "IMPORTING"),
    WITH("node-id", ARG_STRING, "MIGRATING"), WITH("node-id", ARG_STRING, "NODE"),
    TOKEN("stable", "STABLE"), {} };

static const struct command_arg order_args[] = { TOKEN("asc", "ASC"), TOKEN("desc", "DESC"), {} };
static const struct command_arg orderby_args[] = { ARG("metric", ARG_STRING),
    OPTION("limit", ARG_INTEGER, "LIMIT", NULL), CHOICE("order", ARG_OPTIONAL, order_args), {} };
static const struct command_arg slot_stats_args[] = { { "slotsrange", ARG_BLOCK, 0, "SLOTSRANGE", 0,
                                                          NULL, range_args },
    { "orderby", ARG_BLOCK, 0, "ORDERBY", 0, NULL, orderby_args }, {} };

#define ROW(...) ROW_OF("cluster", __VA_ARGS__)

static const struct command cluster_subcommands[] = {
    ROW("addslots", cluster_admin_addslots, -3, CHANGE, "3.0.0", "O(N), N slots",
        "Assigns free slots to this node", .args = ARGS(ARG_MANY("slot", ARG_INTEGER))),
    ROW("addslotsrange", cluster_admin_addslotsrange, -4, CHANGE, "7.0.0", "O(N), N slots",
        "Assigns ranges of free slots to this node",
        .args =
            ARGS({ "start-slot_end-slot", ARG_BLOCK, ARG_MULTIPLE, NULL, 0, NULL, range_args })),
    ROW("bumpepoch", cluster_admin_bumpepoch, 2, CHANGE, "3.0.0", "O(1)",
        "Raises the configuration epoch of this node above all others", .tips = varies),
    ROW("cancelslotmigrations", slot_migration_cancelslotmigrations, 2,
        CMD_ADMIN | CMD_STALE | CMD_NO_ASYNC_LOADING, "9.0.0", "O(N), N migrations",
        "Cancels all atomic slot migrations of which this node is the source"),
    ROW("count-failure-reports", cluster_admin_count_failure_reports, 3, ASK, "3.0.0",
        "O(N), N reports", "Counts the primaries that report a node as failing", .tips = varies,
        .args = ARGS(ARG("node-id", ARG_STRING))),
    ROW("countkeysinslot", cluster_command_countkeysinslot, 3, READ | CMD_ALL_SLOTS, "3.0.0",
        "O(1)", "Counts the keys that this node has in a slot",
        .args = ARGS(ARG("slot", ARG_INTEGER))),
    ROW("delslots", cluster_admin_delslots, -3, CHANGE, "3.0.0", "O(N), N slots",
        "Makes this node treat slots as unassigned", .args = ARGS(ARG_MANY("slot", ARG_INTEGER))),
    ROW("delslotsrange", cluster_admin_delslotsrange, -4, CHANGE, "7.0.0", "O(N), N slots",
        "Makes this node treat ranges of slots as unassigned",
        .args =
            ARGS({ "start-slot_end-slot", ARG_BLOCK, ARG_MULTIPLE, NULL, 0, NULL, range_args })),
    ROW("failover", cluster_admin_failover, -2, CHANGE, "3.0.0", "O(1)",
        "Promotes this replica to primary; nothing is lost while the old primary is reachable",
        .args = ARGS(CHOICE("options", ARG_OPTIONAL, failover_args))),
    ROW("flushslot", flush_flushslot, -3,
        CMD_WRITE | CMD_ADMIN | CMD_NO_ASYNC_LOADING | CMD_ALL_SLOTS, "9.0.0",
        "O(N), N keys in the slot", "Deletes all keys that this node has in a slot",
        .categories = "@keyspace", .database_use = DATABASE_ALL,
        .args = ARGS(ARG("slot", ARG_INTEGER), CHOICE("flush-type", ARG_OPTIONAL, flush_args))),
    ROW("flushslots", cluster_admin_flushslots, 2, CHANGE, "3.0.0", "O(1)",
        "Makes all slots of this node unassigned; the node must be empty"),
    ROW("forget", cluster_admin_forget, 3, CHANGE, "3.0.0", "O(1)",
        "Removes another node from the cluster, as this node sees it",
        .args = ARGS(ARG("node-id", ARG_STRING))),
    ROW("getkeysinslot", cluster_command_getkeysinslot, 4, READ | CMD_ALL_SLOTS, "3.0.0",
        "O(N), N keys returned", "Returns keys that this node has in a slot", .tips = varies,
        .args = ARGS(ARG("slot", ARG_INTEGER), ARG("count", ARG_INTEGER))),
    ROW("getslotmigrations", slot_migration_getslotmigrations, 2,
        CMD_ADMIN | CMD_STALE | CMD_NO_ASYNC_LOADING, "9.0.0", "O(N), N migrations",
        "Returns the running and recent atomic slot migrations of this node", .tips = varies),
    ROW("help", call_help, 2, CMD_LOADING | CMD_STALE, "5.0.0", "O(1)", "Lists the subcommands"),
    ROW("info", cluster_command_info, 2, VIEW, "3.0.0", "O(1)",
        "Returns the state of the cluster and counters of the cluster bus", .tips = varies),
    ROW("keyslot", cluster_command_keyslot, 3, READ, "3.0.0", "O(N), N bytes of the key",
        "Returns the slot that a key belongs to", .args = ARGS(ARG("key", ARG_STRING))),
    ROW("links", cluster_admin_links, 2, CMD_STALE | CMD_PARKS, "7.0.0", "O(N), N nodes",
        "Lists the cluster bus links between this node and the others", .tips = varies),
    ROW("meet", cluster_admin_meet, -4, CHANGE, "3.0.0", "O(1)",
        "Joins this cluster with another node",
        .history = HISTORY({ "4.0.0", "New argument `cluster_bus_port`" }),
        .args = ARGS(ARG("ip", ARG_STRING), ARG("port", ARG_INTEGER),
            { "cluster_bus_port", ARG_INTEGER, ARG_OPTIONAL, NULL, 0, "4.0.0", NULL })),
    ROW("migrateslots", slot_migration_migrateslots, -4,
        CMD_ADMIN | CMD_STALE | CMD_NO_ASYNC_LOADING | CMD_AFTER_PARKED, "9.0.0",
        "O(N), N slots; the keys are moved in the background",
        "Moves slots with their keys to other primaries, atomically",
        .args = ARGS({ "migration", ARG_BLOCK, ARG_MULTIPLE, NULL, 0, NULL, migration_args })),
    ROW("migration", cluster_migration, -4,
        CMD_ADMIN | CMD_STALE | CMD_NO_ASYNC_LOADING | CMD_AFTER_PARKED, "8.4.0",
        "O(N), N slots; the keys are moved in the background",
        "Imports slots atomically from another slotd node, or lists or cancels migrations",
        .args = ARGS(CHOICE("subcommand", 0, task_verbs))),
    ROW("myid", cluster_command_myid, 2, VIEW, "3.0.0", "O(1)", "Returns the ID of this node"),
    ROW("myshardid", cluster_command_myshardid, 2, VIEW, "7.2.0", "O(1)",
        "Returns the ID of the shard that this node belongs to", .tips = varies),
    ROW("nodes", cluster_command_nodes, 2, VIEW, "3.0.0", "O(N), N nodes",
        "Lists the nodes of the cluster with their slots, in the format of nodes.conf",
        .tips = varies),
    ROW("replicas", cluster_command_replicas, 3, VIEW | CMD_ADMIN, "5.0.0", "O(N), N nodes",
        "Lists the replicas of a primary", .tips = varies,
        .args = ARGS(ARG("node-id", ARG_STRING))),
    ROW("replicate", cluster_admin_replicate, 3, CHANGE, "3.0.0", "O(1)",
        "Makes this node a replica of a primary", .args = ARGS(ARG("node-id", ARG_STRING))),
    ROW("reset", cluster_admin_reset, -2, ASK | CMD_NOSCRIPT, "3.0.0", "O(N), N nodes",
        "Removes this node from its cluster; HARD also gives it a new ID",
        .args = ARGS(CHOICE("hard_soft", ARG_OPTIONAL, reset_args))),
    ROW("saveconfig", cluster_admin_saveconfig, 2, CHANGE, "3.0.0", "O(1)",
        "Saves nodes.conf to disk"),
    ROW("set-config-epoch", cluster_admin_set_config_epoch, 3, CHANGE, "3.0.0", "O(1)",
        "Sets the configuration epoch of a new node",
        .args = ARGS(ARG("config-epoch", ARG_INTEGER))),
    ROW("setslot", cluster_admin_setslot, -4, CHANGE | CMD_REPLICATED, "3.0.0", "O(1)",
        "Marks a slot as migrating, importing or stable, or assigns it to a node",
        .args = ARGS(ARG("slot", ARG_INTEGER), CHOICE("subcommand", 0, setslot_args),
            OPTION("timeout", ARG_INTEGER, "TIMEOUT", NULL))),
    ROW("shards", cluster_command_shards, 2, VIEW, "7.0.0", "O(N), N nodes",
        "Returns the shards of the cluster with their slots and nodes", .tips = varies),
    ROW("slaves", cluster_command_replicas, 3, VIEW | CMD_ADMIN, "3.0.0", "O(N), N nodes",
        "Lists the replicas of a primary", .tips = varies, .args = ARGS(ARG("node-id", ARG_STRING)),
        .deprecated_since = "5.0.0", .replaced_by = "`CLUSTER REPLICAS`"),
    ROW("slot-stats", cluster_slot_stats, -4,
        CMD_STALE | CMD_LOADING | CMD_AFTER_PARKED | CMD_ALL_SLOTS, "8.0.0",
        "O(N), N slots of the range; O(N log N) if they are sorted",
        "Returns the number of keys and the load of slots that this shard serves",
        .tips = TIPS("nondeterministic_output", "request_policy:all_shards"),
        .args = ARGS(CHOICE("filter", 0, slot_stats_args))),
    ROW("slots", cluster_command_slots, 2, VIEW, "3.0.0", "O(N), N nodes",
        "Returns ranges of slots with the nodes that serve them", .tips = varies,
        .history = HISTORY({ "4.0.0", "Also returns the IDs of the nodes" },
            { "7.0.0", "Also returns other addresses and names of each node" }),
        .deprecated_since = "7.0.0", .replaced_by = "`CLUSTER SHARDS`"),
    ROW("syncslots", slot_migration_syncslots, -3,
        CMD_ADMIN | CMD_NOSCRIPT | CMD_STALE | CMD_REPLICATED | CMD_ALL_SLOTS, "8.4.0",
        "O(N), N slots", "Carries an atomic slot migration between nodes; not for clients",
        .is_internal = true),
    {},
};

const struct command cluster_commands[] = {
    ROW("cluster", NULL, -2, CMD_PARKS, "3.0.0", "Depends on the subcommand",
        "Shows and manages the cluster", .subcommands = cluster_subcommands),
    ROW("readonly", cluster_command_readonly, 1, CMD_LOADING | CMD_STALE | CMD_FAST, "3.0.0",
        "O(1)", "Allows this client to read from a replica", .categories = "@connection"),
    ROW("readwrite", cluster_command_readwrite, 1, CMD_LOADING | CMD_STALE | CMD_FAST, "3.0.0",
        "O(1)", "Ends READONLY: reads are redirected to the primary again",
        .categories = "@connection"),
    ROW("asking", cluster_command_asking, 1, CMD_FAST | CMD_KEEPS_ASKING, "3.0.0", "O(1)",
        "Allows the next command to use a slot that this node is importing",
        .categories = "@connection"),
    {},
};
