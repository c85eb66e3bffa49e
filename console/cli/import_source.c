/* The source of an import: a single server, or all primaries of a cluster.
 *
 * A cluster names its primaries by the addresses that they announce, which may be wrong, and its
 * nodes may disagree. So before any key is read, each primary is asked who it is and which slots
 * have an owner. */
#include "console/cli/import.h"

#include "common/crc64.h"
#include "console/cli/cli_config.h"
#include "console/client/client.h"
#include "console/client/node.h"
#include "console/client/reply.h"
#include "console/client/resolve.h"
#include "console/client/uri.h"
#include "console/model/build.h"
#include "console/model/clocks.h"
#include "console/model/format.h"
#include "console/model/view.h"
#include <stdio.h>
#include <stdlib.h>

void import_keep_failure(struct import *import, const char *failure)
{
    if (import->failure[0] == '\0')
        snprintf(import->failure, sizeof import->failure, "%.399s", failure);
}

redisReply *import_check_reply(struct import *import, redisReply *reply, const struct error *error)
{
    if (reply != NULL && !reply_is_error(reply))
        return reply;
    import_keep_failure(import, reply != NULL ? reply->str : error->text);
    if (reply != NULL)
        freeReplyObject(reply);
    return NULL;
}

redisReply *import_ask(struct import *import, const struct bytes *argv, size_t argc)
{
    struct error error;
    redisReply *reply = client_node_ask(import->source, argv, argc, 0, &error);
    return import_check_reply(import, reply, &error);
}

/* Asks for something that not every source has, or not every user may see. NULL: the source has
 * refused. */
static redisReply *import_ask_optional(struct import *import, const struct bytes *argv, size_t argc)
{
    struct error error;
    redisReply *reply = client_node_ask(import->source, argv, argc, 0, &error);
    if (!reply_is_error(reply))
        return import_check_reply(import, reply, &error);
    freeReplyObject(reply);
    return NULL;
}

static bool import_is_target(const struct model_view *view, const struct node_id *id)
{
    for (size_t i = 0; i < view->move_count; i++)
        if (!view->moves[i].importing && node_id_equal(&view->moves[i].peer, id))
            return true;
    return false;
}

/* A primary without slots has keys while its first slots are being moved to it. targets: adds those
 * to which the viewer is moving keys, or else the others. */
static void import_add_slotless(struct import *import, const struct model_view *view, bool targets)
{
    enum { ABSENT = NODE_PFAIL | NODE_FAIL | NODE_NO_ADDRESS | NODE_HANDSHAKE };
    for (size_t i = 0; i < view->line_count && import->source_count < IMPORT_SOURCES_MAX; i++) {
        const struct model_view_node *node = view->lines[i].node;
        if (node->range_count == 0 && node->address.ip[0] != '\0' &&
            (node->flags & (NODE_PRIMARY | ABSENT)) == NODE_PRIMARY &&
            import_is_target(view, &node->id) == targets) {
            import->ids[import->source_count] = node->id;
            import->sources[import->source_count++] = node->address;
        }
    }
}

static void import_add_owned(const struct model_view *view, struct slot_set *owned)
{
    for (size_t i = 0; i < view->line_count; i++) {
        const struct model_view_node *node = view->lines[i].node;
        for (size_t r = 0; r < node->range_count; r++)
            slot_set_add_range(owned, node->ranges[r].first, node->ranges[r].last);
    }
}

/* A user may be denied COMMAND. But a server reports an unknown command before it checks any
 * permission, so the second request works for all users, at the price of a counted error. */
static bool import_lacks_json(struct client_node *node)
{
    struct bytes argv[] = { BYTES("COMMAND"), BYTES("INFO"), BYTES("JSON.GET") };
    struct error error;
    redisReply *reply = client_node_query(node, argv, 3, 0, &error);
    bool lacks = reply != NULL && reply->type == REDIS_REPLY_ARRAY && reply->elements == 1 &&
                 reply->element[0]->type == REDIS_REPLY_NIL;
    if (reply_is_error(reply)) {
        freeReplyObject(reply);
        reply = client_node_query(node, &argv[2], 1, 0, &error);
        lacks = reply_is_error(reply) && strstr(reply->str, "unknown command") != NULL;
    }
    freeReplyObject(reply);
    return lacks;
}

/* Whether a disconnected replica has more than twice as many keys as its primary, or may have when
 * it has loaded them. Valkey reports the role master until then. */
static bool import_is_last_copy(struct client_node *primary, struct bytes replica_info)
{
    struct bytes argv[] = { BYTES("INFO"), BYTES("keyspace") }, info;
    struct model_figures own = {}, its = {};
    struct error error;
    model_build_figures(&own, replica_info);
    if ((!own.replica && !own.loading) || own.link_up)
        return false;
    redisReply *reply = client_node_query(primary, argv, 2, 0, &error);
    bool is_known = !reply_is_error(reply) && reply_text(reply, &info);
    if (is_known)
        model_build_figures(&its, info);
    freeReplyObject(reply);
    return is_known && (own.keys > 2 * its.keys || (own.loading && its.keys == 0));
}

/* A replica may have data that the import would miss: keys that its primary has lost, or documents
 * after a failover to a server without JSON. One that doesn't answer soon is at most named, since
 * the import doesn't need it. Even one that counts as failed is asked: it may just be loading. */
static void import_check_replica(struct import *import, struct client_node *primary,
    const struct model_view_node *node, bool lacks_json)
{
    enum { REPLICA_MS = 2000 };
    const struct address *at = &node->address;
    struct bytes info;
    struct error error;
    char address[ADDRESS_TEXT_MAX];
    struct client_node *replica = client_node_new(import->client, at);
    redisReply *reply = client_node_query(replica, &BYTES("INFO"), 1, REPLICA_MS, &error);
    client_node_free(replica);
    address_format(address, at);
    if (reply_is_error(reply) || !reply_text(reply, &info)) {
        if (!(node->flags & (NODE_PFAIL | NODE_FAIL)))
            error_set(&import->caveat,
                "replica %s did not answer INFO, so slotctl can't tell whether it has keys%s that "
                "its primary lacks; these would not be copied",
                address, lacks_json ? " or JSON documents" : "");
    } else if (lacks_json && reply_field_number(info, "json_used", 0) != 0) {
        error_set(&error,
            "replica %s may have the only copy of JSON documents: its primary has no JSON "
            "module. Run slotctl failover %s in that cluster first; if nobody needs them, stop "
            "the replica",
            address, address);
        import_keep_failure(import, error.text);
    } else if (import_is_last_copy(primary, info)) {
        error_set(&error,
            "replica %s may have the only copy of keys that its primary lacks. Run slotctl check "
            "in that cluster now; if nobody needs them, stop the replica",
            address);
        import_keep_failure(import, error.text);
    } else if (reply_field_number(info, "loading", 0) != 0) {
        error_set(&import->caveat,
            "replica %s is still loading its data, so slotctl can't tell whether it has keys that "
            "its primary lacks; these would not be copied",
            address);
    }
    freeReplyObject(reply);
}

static void import_check_replicas(
    struct import *import, struct client_node *primary, const struct model_view *view)
{
    bool lacks_json = import_lacks_json(primary);
    for (size_t i = 0; i < view->line_count; i++) {
        const struct model_view_node *node = view->lines[i].node;
        if (!(node->flags & NODE_NO_ADDRESS) &&
            node_id_equal(&node->primary, &model_view_own(view)->id))
            import_check_replica(import, primary, node, lacks_json);
    }
}

/* If a primary announces the address of another server, the wrong keys would be copied unnoticed.
 * The ID comes from CLUSTER NODES, because some services deny CLUSTER MYID. Returns whether the
 * server is that node, and if so, adds the slots that have an owner in its view to `owned`. */
static bool import_check_source(struct import *import, size_t index, struct slot_set *owned)
{
    struct bytes argv[] = { BYTES("CLUSTER"), BYTES("NODES") }, text;
    struct model_view view;
    struct error error;
    char address[ADDRESS_TEXT_MAX];
    bool same = false;
    /* Not a connection of the pool, to which redirects are followed without a check. */
    struct client_node *node = client_node_new(import->client, &import->sources[index]);
    redisReply *reply = client_node_ask(node, argv, 2, 0, &error);
    if (reply == NULL) {
        client_node_free(node);
        import_keep_failure(import, error.text);
        return false;
    }
    /* A single server is certainly not that node. After any other error, it may be. */
    bool refused = reply_is_error(reply) && strstr(reply->str, "cluster support disabled") == NULL;
    if (!reply_is_error(reply) && reply_text(reply, &text) &&
        model_view_parse(text, &view, &error)) {
        same = node_id_equal(&model_view_own(&view)->id, &import->ids[index]);
        if (same) {
            import_add_owned(&view, owned);
            import_check_replicas(import, node, &view);
        }
        model_view_free(&view);
    }
    client_node_free(node);
    if (!same) {
        address_format(address, &import->sources[index]);
        error_set(&error,
            "its primary %.8s announces the address %s, but the server there %s%.200s",
            import->ids[index].text, address,
            refused ? "refuses CLUSTER NODES: " : "is not that node; see slotctl check",
            refused ? reply->str : "");
        if (refused || index < import->owner_count)
            import_keep_failure(import, error.text);
        else
            cli_announce(import->cli, "skipping a source node that has no slots: %s", error.text);
    }
    freeReplyObject(reply);
    return same;
}

/* `owned`: the slots that have an owner in the view of any primary. The owner itself doesn't
 * matter, because views differ for a moment after each move and failover. */
static void import_check_coverage(struct import *import, const struct slot_set *owned)
{
    struct slot_set missed = {}, unowned = {};
    struct error error;
    for (unsigned slot = 0; slot < SLOT_COUNT; slot++)
        if (!slot_set_has(&import->owned, slot))
            slot_set_add(slot_set_has(owned, slot) ? &missed : &unowned, slot);
    bool refuse = !slot_set_is_empty(&missed);
    if (!refuse && slot_set_is_empty(&unowned))
        return;
    struct buffer ranges = {};
    format_ranges(refuse ? &missed : &unowned, 10, &ranges);
    buffer_terminate(&ranges);
    if (refuse) {
        error_set(&error,
            "its nodes disagree on whether these slots have an owner, so keys could be left out: "
            "%.150s; see slotctl check",
            ranges.data);
        import_keep_failure(import, error.text);
    } else {
        cli_announce(import->cli,
            "these slots have no owner in the source, so their keys may be missing: %s",
            ranges.data);
    }
    buffer_free(&ranges);
}

void import_check_sources(struct import *import)
{
    struct slot_set owned = {};
    size_t kept = 0;
    if (import->owners.len == 0) /* a single server */
        return;
    for (size_t i = 0; i < import->source_count; i++) {
        if (import->failure[0] == '\0' && !import_check_source(import, i, &owned) &&
            i >= import->owner_count)
            continue;
        import->ids[kept] = import->ids[i];
        import->sources[kept++] = import->sources[i];
    }
    import->source_count = kept;
    if (import->failure[0] == '\0')
        import_check_coverage(import, &owned);
}

/* Reads the view of import->source, which the caller frees. False: it has none. */
static bool import_read_view(struct import *import, struct model_view *view)
{
    struct bytes argv[] = { BYTES("CLUSTER"), BYTES("NODES") }, text;
    struct error error;
    redisReply *reply = import_ask_optional(import, argv, 2);
    bool read = reply != NULL && reply_text(reply, &text) && model_view_parse(text, view, &error);
    if (reply != NULL)
        freeReplyObject(reply);
    return read;
}

static void import_write_owners(const struct model_view *view, struct buffer *out)
{
    for (size_t i = 0; i < view->line_count; i++) {
        const struct model_view_node *node = view->lines[i].node;
        for (size_t r = 0; r < node->range_count; r++)
            buffer_printf(
                out, "%s %u-%u\n", node->id.text, node->ranges[r].first, node->ranges[r].last);
    }
}

/* If the source is a node of a cluster, all its primaries are sources. */
void import_find_primaries(struct import *import)
{
    struct model_view view;
    size_t count = 0;
    import->owners.len = 0;
    if (!import_read_view(import, &view))
        return;
    const struct model_view_node *own = model_view_own(&view);
    if (!node_id_is_set(&import->named))
        import->named = own->flags & NODE_REPLICA ? own->primary : own->id;
    import->owned = (struct slot_set){};
    import_add_owned(&view, &import->owned);
    import_write_owners(&view, &import->owners);
    for (size_t i = 0; i < view.line_count && count < IMPORT_SOURCES_MAX; i++) {
        const struct model_view_node *node = view.lines[i].node;
        import->own |= model_find_id(import->cli->model, &node->id) != MODEL_NOBODY;
        if (node->range_count == 0)
            continue;
        import->ids[count] = node->id;
        import->sources[count++] = node->address.ip[0] != '\0' ? node->address : import->sources[0];
    }
    import->source_count = import->owner_count = count > 0 ? count : 1;
    if (count > 0)
        import_add_slotless(import, &view, true);
    import->serving_count = import->source_count;
    if (count > 0)
        import_add_slotless(import, &view, false);
    model_view_free(&view);
}

/* A node of a cluster that doesn't name the others must not be taken for a single server. */
static void import_check_single(struct import *import)
{
    struct bytes argv[] = { BYTES("INFO"), BYTES("cluster") }, info;
    redisReply *reply = import_ask(import, argv, 2);
    if (reply_text(reply, &info) && reply_field_number(info, "cluster_enabled", 0) == 1)
        import_keep_failure(
            import, "it is a node of a cluster, but CLUSTER NODES fails or shows no slots");
    if (reply != NULL)
        freeReplyObject(reply);
}

/* Such a replica is not refused, because it may have the last copy. */
void import_check_link(struct import *import)
{
    struct bytes argv[] = { BYTES("INFO"), BYTES("replication") }, info, link;
    struct format duration;
    if (import->owners.len > 0 || import->stale) /* in a cluster, only primaries are read */
        return;
    redisReply *reply = import_ask_optional(import, argv, 2);
    import->stale = reply_text(reply, &info) && reply_field(info, "master_link_status", &link) &&
                    !bytes_is(link, "up");
    if (import->stale) {
        int64_t seconds = reply_field_number(info, "master_link_down_since_seconds", -1);
        cli_announce(import->cli,
            "the source is a replica that %s connected to its primary%s%s, so its keys may be "
            "outdated or missing",
            seconds > 0 ? "has not been" : "is not", seconds > 0 ? " for " : "",
            seconds > 0 ? format_duration(&duration, seconds * 1000) : "");
    }
    if (reply != NULL)
        freeReplyObject(reply);
}

void import_look_at_owners(struct import *import)
{
    struct buffer owners = {};
    struct model_view view;
    if (import_read_view(import, &view)) {
        import_write_owners(&view, &owners);
        model_view_free(&view);
    }
    import->outdated |= !bytes_equal(buffer_bytes(&owners), buffer_bytes(&import->owners));
    buffer_free(&owners);
}

void import_open_source(struct import *import, const struct address *address, unsigned database)
{
    import->source = cli_connection_database(&import->reader, address, database);
}

/* Counts the keys in the lines of INFO keyspace: dbN:keys=... */
static void import_read_keyspace(struct import *import, const char *info)
{
    for (const char *at = info; (at = strstr(at, "\ndb")) != NULL; at++) {
        unsigned number;
        long long keys, expires = 0;
        if (sscanf(at + 1, "db%u:keys=%12lld,expires=%12lld", &number, &keys, &expires) < 2)
            continue;
        struct cli_database *database = cli_databases_find(&import->databases, import->cli, number);
        database->keys += keys;
        import->lasting += database->copied ? keys - expires : 0;
        import->room.expiring |= expires > 0;
    }
}

/* Whether a line of INFO keyspace has this field, such as ",subexpiry=", with a value above 0. */
static bool import_has_any(const char *info, const char *field)
{
    for (const char *at = info; (at = strstr(at, field)) != NULL; at++)
        if (at[strlen(field)] != '0')
            return true;
    return false;
}

static bool import_has_valkey_format(struct import *import)
{
    struct bytes argv[] = { BYTES("CONFIG"), BYTES("GET"), BYTES("rdb-format") }, value;
    redisReply *reply = import_ask_optional(import, argv, 3);
    bool has = reply != NULL && reply->elements == 2 && reply_text(reply->element[1], &value) &&
               bytes_is(value, "valkey");
    freeReplyObject(reply);
    return has;
}

/* Redis and Valkey serialize hashes with field expiry differently, and count them under different
 * names in INFO keyspace. slotd reports both names, and writes either format. */
static void import_check_field_expiry(struct import *import, const char *info)
{
    static const char *const formats[] = { "redis", "valkey" };
    static const char *const writers[] = { "redis 7.4", "valkey 9.0" };
    const struct model *model = import->cli->model;
    bool redis = import_has_any(info, ",subexpiry=");
    bool valkey = import_has_any(info, ",keys_with_volatile_items=");
    bool slotd = redis && valkey;
    if (!redis && !valkey)
        return;
    int format = slotd ? import_has_valkey_format(import) : valkey;
    for (int i = 0; i < (int)model->node_count; i++) {
        const char *version = model->nodes[i]->figures.version;
        char advice[120] = "";
        if (model->nodes[i]->slot_count == 0 || model_version_reads(version, writers[format]))
            continue;
        if (slotd && model_version_reads(version, writers[!format]))
            snprintf(advice, sizeof advice,
                " unless you set rdb-format to %s on the source, whose replicas must be able to "
                "read that format",
                formats[!format]);
        error_set(&import->unreadable,
            "the source has hashes with field expiry, which %s (%s) will refuse%s",
            finding_node_name(model, i).text, version, advice);
    }
}

static void import_check_format(struct import *import)
{
    const struct model *model = import->cli->model;
    struct model_figures source = {};
    struct bytes argv[] = { BYTES("INFO"), BYTES("server") }, info = BYTES("");
    redisReply *reply = import_ask_optional(import, argv, 2);
    reply_text(reply, &info);
    model_build_figures(&source, info);
    freeReplyObject(reply);
    for (int i = 0; i < (int)model->node_count; i++) {
        const char *version = model->nodes[i]->figures.version;
        if (model->nodes[i]->slot_count > 0 && !model_version_reads(version, source.version))
            error_set(&import->newer,
                "the source runs %s, so %s (%s) may refuse some of its values, such as streams. "
                "Refused keys are listed at the end",
                source.version, finding_node_name(model, i).text, version);
    }
}

static void import_read_memory(struct import *import)
{
    struct bytes argv[] = { BYTES("INFO"), BYTES("memory") }, info;
    redisReply *reply = import_ask_optional(import, argv, 2);
    if (reply_text(reply, &info))
        import->memory += reply_field_number(info, "used_memory_dataset", 0);
    freeReplyObject(reply);
}

/* Of several sources, the one whose clock is furthest off counts. Servers before Redis 6.2 have no
 * time in INFO, and the user may not be allowed to run TIME. */
static void import_compare_clock(struct import *import)
{
    struct bytes server[] = { BYTES("INFO"), BYTES("server") }, time[] = { BYTES("TIME") }, info;
    redisReply *reply = import_ask_optional(import, server, 2);
    int64_t clock =
        reply_text(reply, &info) ? reply_field_number(info, "server_time_usec", 0) / 1000 : 0;
    if (clock <= 0) {
        freeReplyObject(reply);
        reply = import_ask_optional(import, time, 1);
        reply_time(reply, &clock);
    }
    freeReplyObject(reply);
    int64_t ms = clock - client_wall_clock();
    if (clock > 0 && llabs(ms) > CLOCKS_APART_MS && llabs(ms) > llabs(import->room.source_ahead))
        import->room.source_ahead = ms;
}

static bool import_count_keys(struct import *import)
{
    struct bytes argv[] = { BYTES("INFO"), BYTES("keyspace") }, text;
    cli_databases_find(&import->databases, import->cli, 0); /* it may get keys later */
    for (size_t i = 0; i < import->source_count; i++) {
        import_open_source(import, &import->sources[i], 0);
        redisReply *reply = import_ask(import, argv, 2);
        if (reply == NULL)
            return false;
        if (reply_text(reply, &text)) {
            import_read_keyspace(import, text.data);
            import_check_field_expiry(import, text.data);
        }
        freeReplyObject(reply);
        import_check_format(import);
        import_read_memory(import);
        import_compare_clock(import);
    }
    import->total = cli_databases_sum(&import->databases, true);
    import_has_restarted(import); /* notes the run IDs */
    return true;
}

/* A checksum that changes when the source may have lost its data: in a restart, or when a replica
 * follows another history. 0: INFO doesn't show that. */
static uint64_t import_identify(uint64_t sum, struct bytes info)
{
    struct bytes id, role;
    if (!reply_field(info, "run_id", &id))
        return 0;
    sum = crc64(sum, id.data, id.len);
    if (reply_field(info, "role", &role) && bytes_is(role, "slave") &&
        reply_field(info, "master_replid", &id))
        sum = crc64(sum, id.data, id.len);
    return sum;
}

bool import_has_restarted(struct import *import)
{
    struct bytes info;
    uint64_t before = import->run_ids;
    import->run_ids = 0;
    for (size_t i = 0; i < import->source_count && (i == 0 || import->run_ids != 0); i++) {
        import_open_source(import, &import->sources[i], 0);
        redisReply *reply = import_ask_optional(import, &BYTES("INFO"), 1);
        import->run_ids = reply_text(reply, &info) ? import_identify(import->run_ids, info) : 0;
        freeReplyObject(reply);
    }
    return before != 0 && import->run_ids != 0 && before != import->run_ids;
}

/* A checksum of the run ID and of the ID in this field of INFO. */
static json_int_t import_identify_history(struct bytes info, const char *field)
{
    struct bytes run_id, replid;
    return reply_field(info, "run_id", &run_id) && reply_field(info, field, &replid)
               ? (json_int_t)crc64(crc64(0, run_id.data, run_id.len), replid.data, replid.len)
               : 0;
}

/* Whether the node is a replica that has kept its data, as a primary does after a failover. A full
 * resynchronization clears the second replication ID. */
static bool import_continues_history(struct bytes info, json_int_t history)
{
    struct bytes role;
    return history != 0 && reply_field(info, "role", &role) && bytes_is(role, "slave") &&
           (import_identify_history(info, "master_replid") == history ||
               import_identify_history(info, "master_replid2") == history);
}

/* It may also have been emptied by a reshard, or been stopped after a manual failover. */
static void import_warn_of_former_source(
    struct import *import, const char *address, const char *what)
{
    cli_progress_end(import->cli);
    cli_announce(import->cli,
        "warning: %s, a former primary of the source, %s. If the source lost keys in a failover, "
        "they may be missing from this cluster too",
        address, what);
}

/* Compares the reply of a source to INFO with the last one, which may be NULL. Returns what to
 * keep of it. */
static json_t *import_compare_info(struct import *import, const char *address, struct bytes info,
    const json_t *last, bool is_former)
{
    struct error error;
    json_int_t id = (json_int_t)import_identify(0, info),
               run = import_identify_history(info, "run_id");
    int64_t count = reply_field_number(info, "evicted_keys", 0),
            before = json_integer_value(json_object_get(last, "evicted"));
    if (last != NULL && count > before)
        import->evictions += count - before;
    bool has_changed =
        last != NULL && id != json_integer_value(json_object_get(last, "id")) &&
        !import_continues_history(info, json_integer_value(json_object_get(last, "history")));
    if (has_changed && is_former && run == json_integer_value(json_object_get(last, "run"))) {
        import_warn_of_former_source(import, address, "was resynchronized");
    } else if (has_changed) {
        error_set(&error,
            "%s in the source was restarted, promoted or resynchronized during the import, so keys "
            "may be missing. Make sure now that it still has them: a replica may have the only "
            "copy",
            address);
        import_keep_failure(import, error.text);
    }
    return json_pack("{s:I,s:I,s:I,s:I}", "id", id, "run", run, "history",
        import_identify_history(info, "master_replid"), "evicted", (json_int_t)count);
}

/* Removes the node from `last`, the results of the previous poll. */
static void import_poll_source(
    struct import *import, const struct address *source, json_t *last, bool is_former)
{
    char address[ADDRESS_TEXT_MAX];
    struct bytes info;
    struct error error;
    address_format(address, source);
    redisReply *reply =
        client_node_ask(cli_connection(&import->reader, source), &BYTES("INFO"), 1, 0, &error);
    bool has_info = !reply_is_error(reply) && reply_text(reply, &info);
    import->may_evict |=
        !is_former && (!has_info || reply_field_number(info, "maxmemory", -1) != 0);
    if (has_info)
        json_object_set_new(import->polled, address,
            import_compare_info(import, address, info, json_object_get(last, address), is_former));
    else if (is_former)
        import_warn_of_former_source(import, address, "doesn't answer");
    json_object_del(last, address);
    freeReplyObject(reply);
}

void import_poll_sources(struct import *import)
{
    json_t *last = import->polled, *result;
    const char *name;
    void *next;
    import->polled = json_object();
    for (size_t i = 0; i < import->source_count; i++)
        import_poll_source(import, &import->sources[i], last, false);
    json_object_foreach_safe(last, next, name, result)
    {
        struct address former;
        struct error error;
        if (address_parse(bytes_of(name), &former, &error))
            import_poll_source(import, &former, last, true);
    }
    json_decref(last);
}

void import_find_databases(struct import *import)
{
    struct bytes argv[] = { BYTES("INFO"), BYTES("keyspace") }, text;
    struct error error;
    import->lasting = 0;
    for (size_t i = 0; i < import->databases.count; i++)
        import->databases.items[i].keys = 0;
    for (size_t i = 0; i < import->source_count && import->failure[0] == '\0'; i++) {
        import_open_source(import, &import->sources[i], 0);
        redisReply *reply = import_ask(import, argv, 2);
        if (reply_text(reply, &text))
            import_read_keyspace(import, text.data);
        freeReplyObject(reply);
    }
    for (size_t i = 0; i < import->databases.count; i++) {
        const struct cli_database *database = &import->databases.items[i];
        if (!database->missing || database->keys == 0)
            continue;
        error_set(&error,
            "the source now has keys in database %llu, but some nodes of this cluster lack that "
            "database (cluster-databases)",
            (unsigned long long)database->number);
        import_keep_failure(import, error.text);
    }
}

bool import_uses_database(struct import *import, const struct address *source, uint64_t number)
{
    struct bytes argv[] = { BYTES("INFO"), BYTES("keyspace") }, text, keys;
    char name[32];
    snprintf(name, sizeof name, "db%llu", (unsigned long long)number);
    import_open_source(import, source, 0);
    redisReply *reply = import_ask(import, argv, 2);
    bool uses = reply_text(reply, &text) && reply_field(text, name, &keys);
    freeReplyObject(reply);
    return uses;
}

/* PEXPIRETIME was added in Redis 7.0. */
static void import_check_version(struct import *import)
{
    struct bytes argv[] = { BYTES("PEXPIRETIME"), BYTES("") };
    struct error error;
    redisReply *reply = client_node_query(import->source, argv, 2, 0, &error);
    import->old = reply_is_error(reply) && strstr(reply->str, "unknown command") != NULL;
    if (reply != NULL)
        freeReplyObject(reply);
}

/* Reads HOST:PORT,..., redis://... or @NAME of the user's file. */
static bool import_read_name(const char *name, struct cli_options *source, struct error *error)
{
    struct bytes nodes = bytes_of(name);
    if (name[0] == '@')
        return cli_config_take(source, NULL, error) && cli_config_take(source, name + 1, error) &&
               (source->seeds.count > 0 ||
                   error_set(error, "%.60s has no setting \"nodes\"", name));
    return (strstr(name, "://") == NULL || uri_parse(name, &nodes, &source->client, error)) &&
           seeds_parse(nodes, &source->seeds, error);
}

int import_connect(struct import *import)
{
    struct cli_options source = {};
    struct error error;
    if (import->cli->options.given.map) /* the rows of a saved source come later, and override */
        source.client.map = import->cli->options.client.map;
    if (!import_read_name(import->name, &source, &error) || !cli_options_finish(&source, &error))
        return cli_fail(import->cli, CLI_USAGE, "the source: %s", error.text);
    source.client.request_ms = cli_request_ms(import->cli);
    source.client.answer_max = (size_t)1 << 30;
    import->client = client_new(&source.client, &error);
    if (import->client == NULL || !client_resolve(&source.seeds.nodes[0], &error) ||
        !seeds_choose(import->client, &source.seeds, &error))
        return cli_fail(import->cli, CLI_NO_CONNECTION, "the source: %s", error.text);
    import->reader.client = import->client;
    import->sources[0] = source.seeds.nodes[0];
    import->source_count = import->owner_count = 1;
    import_open_source(import, &import->sources[0], 0);
    import_find_primaries(import);
    if (import->own)
        return cli_fail(import->cli, CLI_USAGE, "the source is a node of the target cluster");
    if (import->owners.len == 0)
        import_check_single(import);
    import_check_link(import);
    import_check_version(import);
    import_check_sources(import);
    import_read_functions(import);
    if (import->failure[0] == '\0')
        import_look_at_moves(import);
    return import->failure[0] == '\0' && import_count_keys(import)
               ? CLI_DONE
               : cli_fail(import->cli, CLI_NO_CONNECTION, "the source: %s%s", import->failure,
                     strstr(import->failure, "--cacert") != NULL ||
                             strstr(import->failure, "--cert") != NULL
                         ? ". That option applies only to the target: name the source as @NAME, "
                           "and put the setting in its section of slotctl's configuration file"
                         : "");
}

void import_disconnect(struct import *import)
{
    connections_close(&import->reader.connections);
    client_free(import->client);
    buffer_free(&import->owners);
    buffer_free(&import->primaries);
    cli_functions_free(&import->functions);
}
