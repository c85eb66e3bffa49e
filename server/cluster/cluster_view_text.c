/* The replies of CLUSTER NODES and CLUSTER INFO, made from a view. */
#include "server/cluster/cluster_view.h"

#include "server/cluster/saved_state.h"
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

static bool cluster_view_is_unused(const uint16_t *by_slot)
{
    return by_slot[0] == CLUSTER_NO_NODE && cluster_view_next_change(by_slot, 0) == SLOT_COUNT;
}

static void cluster_view_describe_moves(const struct cluster_view *view, struct topology_node *line)
{
    if (cluster_view_is_unused(view->migrating_to) && cluster_view_is_unused(view->importing_from))
        return;
    for (unsigned slot = 0; slot < SLOT_COUNT; slot++) {
        if (view->migrating_to[slot] != CLUSTER_NO_NODE)
            topology_add_move(line, slot, false, &view->nodes[view->migrating_to[slot]].id);
        if (view->importing_from[slot] != CLUSTER_NO_NODE)
            topology_add_move(line, slot, true, &view->nodes[view->importing_from[slot]].id);
    }
}

/* The node in the form that common/topology.h writes; the caller frees line->moves. */
static void cluster_view_describe(
    const struct cluster_view *view, uint16_t node, struct topology_node *line)
{
    const struct cluster_view_node *shown = &view->nodes[node];
    *line = (struct topology_node){
        .id = shown->id,
        .address = shown->address,
        .shard_id = shown->shard_id,
        .flags = shown->flags,
        .ping_sent = shown->ping_sent,
        .pong_received = shown->pong_received,
        .config_epoch = shown->config_epoch,
        .connected = shown->connected,
    };
    memcpy(line->hostname, shown->hostname, sizeof(line->hostname));
    if (shown->primary != CLUSTER_NO_NODE) {
        line->primary = view->nodes[shown->primary].id;
        line->config_epoch = view->nodes[shown->primary].config_epoch;
    }
    cluster_view_slots(view, node, &line->slots);
    if (node == view->myself) /* a replica shows those of its primary, as in Valkey */
        cluster_view_describe_moves(view, line);
}

void cluster_view_render_node(
    const struct cluster_view *view, uint16_t node, unsigned client, struct buffer *out)
{
    struct topology_node line;
    cluster_view_describe(view, node, &line);
    line.address.port = cluster_view_port(&view->nodes[node], client & VIEW_CLIENT_TLS);
    snprintf(line.address.ip, sizeof(line.address.ip), "%s",
        cluster_view_ip(&view->nodes[node], client));
    topology_write_node(out, &line, false);
    out->len--; /* the line feed */
    free(line.moves);
}

void cluster_view_render_nodes(const struct cluster_view *view, unsigned client, struct buffer *out)
{
    for (size_t i = 0; i < view->node_count; i++) {
        cluster_view_render_node(view, (uint16_t)i, client, out);
        buffer_append_char(out, '\n');
    }
}

static const char *const cluster_view_message_names[MESSAGE_TYPES] = {
    [MESSAGE_PING] = "ping",
    [MESSAGE_PONG] = "pong",
    [MESSAGE_MEET] = "meet",
    [MESSAGE_FAIL] = "fail",
    [MESSAGE_PUBLISH] = "publish",
    [MESSAGE_AUTH_REQUEST] = "auth-req",
    [MESSAGE_AUTH_ACK] = "auth-ack",
    [MESSAGE_UPDATE] = "update",
    [MESSAGE_MFSTART] = "mfstart",
    [MESSAGE_MODULE] = "module",
    [MESSAGE_PUBLISHSHARD] = "publishshard",
};

static void cluster_view_render_message_counts(
    const uint64_t *counts, const char *direction, struct buffer *out)
{
    uint64_t sum = 0;
    for (unsigned type = 0; type < MESSAGE_TYPES; type++) {
        sum += counts[type];
        if (counts[type] != 0)
            buffer_printf(out, "cluster_stats_messages_%s_%s:%" PRIu64 "\r\n",
                cluster_view_message_names[type], direction, counts[type]);
    }
    buffer_printf(out, "cluster_stats_messages_%s:%" PRIu64 "\r\n", direction, sum);
}

static void cluster_view_render_bytes(
    const uint64_t *bytes, const char *direction, struct buffer *out)
{
    uint64_t sum = 0;
    for (unsigned type = 0; type < MESSAGE_TYPES; type++)
        sum += bytes[type];
    buffer_printf(out, "cluster_stats_bytes_%s:%" PRIu64 "\r\n", direction, sum);
    buffer_printf(out, "cluster_stats_pubsub_bytes_%s:%" PRIu64 "\r\n", direction,
        bytes[MESSAGE_PUBLISH] + bytes[MESSAGE_PUBLISHSHARD]);
    buffer_printf(
        out, "cluster_stats_module_bytes_%s:%" PRIu64 "\r\n", direction, bytes[MESSAGE_MODULE]);
}

/* Counts the nodes that have this flag, and those of them that vote: primaries with slots. */
static void cluster_view_render_failures(
    const struct cluster_view *view, unsigned flag, const char *name, struct buffer *out)
{
    unsigned nodes = 0, voters = 0;
    for (size_t i = 0; i < view->node_count; i++) {
        const struct cluster_view_node *node = &view->nodes[i];
        nodes += (node->flags & flag) != 0;
        voters += node->flags & flag && node->slot_count > 0;
    }
    buffer_printf(
        out, "cluster_nodes_%s:%u\r\ncluster_voting_nodes_%s:%u\r\n", name, nodes, name, voters);
}

static uint64_t cluster_view_my_epoch(const struct cluster_view *view)
{
    const struct cluster_view_node *node = &view->nodes[view->myself];
    return node->primary != CLUSTER_NO_NODE ? view->nodes[node->primary].config_epoch
                                            : node->config_epoch;
}

void cluster_view_render_info(const struct cluster_view *view, uint64_t links_closed,
    bool has_unsaved_conf, struct buffer *out)
{
    unsigned assigned = 0, failing = 0, failed = 0;
    for (size_t i = 0; i < view->node_count; i++) {
        const struct cluster_view_node *node = &view->nodes[i];
        assigned += node->slot_count;
        if (node->flags & NODE_FAIL)
            failed += node->slot_count;
        else if (node->flags & NODE_PFAIL)
            failing += node->slot_count;
    }
    buffer_printf(out,
        "cluster_state:%s\r\ncluster_slots_assigned:%u\r\ncluster_slots_ok:%u\r\n"
        "cluster_slots_pfail:%u\r\ncluster_slots_fail:%u\r\ncluster_known_nodes:%zu\r\n"
        "cluster_size:%u\r\ncluster_current_epoch:%" PRIu64 "\r\ncluster_my_epoch:%" PRIu64 "\r\n",
        view->ok ? "ok" : "fail", assigned, assigned - failing - failed, failing, failed,
        view->node_count, view->size, view->current_epoch, cluster_view_my_epoch(view));
    if (has_unsaved_conf)
        buffer_append_text(out, "cluster_config_save_status:err\r\n");
    cluster_view_render_message_counts(view->sent, "sent", out);
    cluster_view_render_message_counts(view->received, "received", out);
    cluster_view_render_bytes(view->bytes_sent, "sent", out);
    cluster_view_render_bytes(view->bytes_received, "received", out);
    cluster_view_render_failures(view, NODE_PFAIL, "pfail", out);
    cluster_view_render_failures(view, NODE_FAIL, "fail", out);
    buffer_printf(out, "total_cluster_links_buffer_limit_exceeded:%" PRIu64 "\r\n", links_closed);
}
