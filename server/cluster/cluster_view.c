/* A view has the nodes in an array, and slots that name nodes by index. It is made about once
 * a second, from a table that is sorted already; the slots are copied only if they have changed. */
#include "server/cluster/cluster_view.h"

#include "common/memory.h"
#include "server/cluster/cluster_state.h"
#include <stdatomic.h>
#include <stdlib.h>

struct cluster_view_pages {
    uint16_t owner[SLOT_COUNT], migrating_to[SLOT_COUNT], importing_from[SLOT_COUNT];
    uint64_t changes[SLOT_PAGES]; /* see ownership.h */
};

struct cluster_view_slots {
    atomic_uint views;     /* that share this copy; the last one to be freed frees it */
    uint64_t node_changes; /* the indexes are those of the node table at this count */
    struct cluster_view_pages pages;
};

static uint16_t cluster_view_index_of(
    const struct cluster *cluster, const struct cluster_node *node)
{
    return node != NULL ? (uint16_t)nodes_position_of(&cluster->nodes, &node->id) : CLUSTER_NO_NODE;
}

static void cluster_view_copy_node(
    struct cluster *cluster, size_t index, struct cluster_view_node *copy)
{
    struct cluster_node *node = cluster->nodes.items[index];
    *copy = (struct cluster_view_node){
        .id = node->id,
        .shard_id = node->shard_id,
        .address = node->address,
        .plain_port = cluster->config.tls ? node->other_port : node->address.port,
        .tls_port = cluster->config.tls ? node->address.port : node->other_port,
        .names = node->names,
        .flags = node->flags,
        .primary = cluster_view_index_of(cluster, node->primary),
        .config_epoch = node->config_epoch,
        .offset = node->offset,
        .ping_sent = node->ping_sent,
        .pong_received = node->pong_received,
        .connected = node == cluster->myself || link_is_up(node),
        .has_crashed = node->refusals.crashed,
        .slot_count = node->slot_count,
        .failure_reports = (unsigned)node->report_count,
    };
    memcpy(copy->hostname, node->hostname, sizeof(copy->hostname));
    if (node == cluster->myself)
        copy->offset = cluster->host.replication(cluster->host.context).offset;
}

static void cluster_view_copy_page(
    const struct cluster *cluster, unsigned page, struct cluster_view_pages *copy)
{
    const struct ownership *slots = &cluster->slots;
    const struct cluster_node *owner = NULL;
    uint16_t index = CLUSTER_NO_NODE;
    for (unsigned slot = page * SLOT_PAGE; slot < (page + 1) * SLOT_PAGE; slot++) {
        if (slots->owner[slot] != owner) { /* adjacent slots mostly have the same owner */
            owner = slots->owner[slot];
            index = cluster_view_index_of(cluster, owner);
        }
        copy->owner[slot] = index;
        copy->migrating_to[slot] = cluster_view_index_of(cluster, slots->migrating_to[slot]);
        copy->importing_from[slot] = cluster_view_index_of(cluster, slots->importing_from[slot]);
    }
    copy->changes[page] = slots->page_changes[page];
}

/* before: the last copy, or NULL. Its pages are reused if they are unchanged. */
static struct cluster_view_slots *cluster_view_copy_slots(
    const struct cluster *cluster, const struct cluster_view_slots *before)
{
    struct cluster_view_slots *copy = memory_alloc(sizeof(*copy));
    bool has_pages = before != NULL && before->node_changes == cluster->nodes.changes;
    if (has_pages)
        copy->pages = before->pages;
    for (unsigned page = 0; page < SLOT_PAGES; page++)
        if (!has_pages || copy->pages.changes[page] != cluster->slots.page_changes[page])
            cluster_view_copy_page(cluster, page, &copy->pages);
    copy->node_changes = cluster->nodes.changes;
    atomic_init(&copy->views, 0);
    return copy;
}

static void cluster_view_share_slots(
    const struct cluster *cluster, const struct cluster_view *before, struct cluster_view *view)
{
    view->slots_version = cluster->slots.changes + cluster->nodes.changes;
    bool same = before != NULL && before->slots_version == view->slots_version;
    view->slots =
        same ? before->slots : cluster_view_copy_slots(cluster, before ? before->slots : NULL);
    atomic_fetch_add(&view->slots->views, 1);
    view->owner = view->slots->pages.owner;
    view->migrating_to = view->slots->pages.migrating_to;
    view->importing_from = view->slots->pages.importing_from;
    view->page_changes = view->slots->pages.changes;
}

/* Orders by node, with the outbound link before the inbound one. */
static int cluster_view_compare_links(const void *a, const void *b)
{
    const struct cluster_view_link *left = a, *right = b;
    return left->node != right->node ? left->node - right->node : left->inbound - right->inbound;
}

static void cluster_view_copy_links(const struct cluster *cluster, struct cluster_view *view)
{
    const struct link_table *links = &cluster->links;
    view->links = memory_alloc((links->count + 1) * sizeof(view->links[0]));
    for (size_t i = 0; i < links->count; i++) {
        const struct cluster_link *link = links->items[i];
        if (link->node == NULL || !link->connected)
            continue;
        view->links[view->link_count++] = (struct cluster_view_link){
            .link = link->id,
            .node = cluster_view_index_of(cluster, link->node),
            .inbound = link->inbound,
            .is_restarted_peer = link->has_lower_offset && link->peer == LINK_PEER_OTHER,
            .created = link->created,
        };
    }
    qsort(view->links, view->link_count, sizeof(view->links[0]), cluster_view_compare_links);
}

struct cluster_view *cluster_view_create(
    const struct cluster *cluster, const struct cluster_view *before)
{
    struct cluster_view *view = memory_alloc_zeroed(1, sizeof(*view));
    view->revision = cluster->revision;
    view->node_count = cluster->nodes.count;
    view->nodes = memory_alloc(view->node_count * sizeof(view->nodes[0]));
    for (size_t i = 0; i < view->node_count; i++)
        cluster_view_copy_node((struct cluster *)cluster, i, &view->nodes[i]);
    view->myself = cluster_view_index_of(cluster, cluster->myself);
    if (node_is_primary(cluster->myself))
        view->leftovers = cluster->slots.leftovers;
    view->shard_joined_ms = cluster->shard_joined_ms;
    view->awaits_successor = node_role_awaits_successor(cluster);
    view->has_loading_sibling = cluster->has_loading_sibling;
    view->delays_syncs = cluster->health.delays_syncs;
    view->ok = cluster->health.ok;
    view->starting = cluster->health.starting;
    view->allow_reads_when_down = cluster->config.allow_reads_when_down;
    view->require_full_coverage = cluster->config.require_full_coverage;
    view->current_epoch = cluster->current_epoch;
    view->size = cluster->health.size;
    memcpy(view->sent, cluster->sent, sizeof(view->sent));
    memcpy(view->received, cluster->received, sizeof(view->received));
    memcpy(view->bytes_sent, cluster->bytes_sent, sizeof(view->bytes_sent));
    memcpy(view->bytes_received, cluster->bytes_received, sizeof(view->bytes_received));
    cluster_view_share_slots(cluster, before, view);
    cluster_view_copy_links(cluster, view);
    return view;
}

void cluster_view_shift_times(struct cluster_view *view, int64_t ms)
{
    for (size_t i = 0; i < view->node_count; i++) {
        struct cluster_view_node *node = &view->nodes[i];
        node->ping_sent += node->ping_sent != 0 ? ms : 0;
        node->pong_received += node->pong_received != 0 ? ms : 0;
    }
    for (size_t i = 0; i < view->link_count; i++)
        view->links[i].created += ms;
}

void cluster_view_free(struct cluster_view *view)
{
    if (view == NULL)
        return;
    if (atomic_fetch_sub(&view->slots->views, 1) == 1)
        free(view->slots);
    free(view->nodes);
    free(view->links);
    free(view);
}

uint16_t cluster_view_find(const struct cluster_view *view, struct bytes id)
{
    size_t low = 0, high = view->node_count;
    struct node_id parsed;
    if (!node_id_parse(id, &parsed))
        return CLUSTER_NO_NODE;
    while (low < high) {
        size_t middle = (low + high) / 2;
        int order = memcmp(view->nodes[middle].id.text, parsed.text, NODE_ID_LEN);
        if (order == 0)
            return (uint16_t)middle;
        if (order < 0)
            low = middle + 1;
        else
            high = middle;
    }
    return CLUSTER_NO_NODE;
}

uint16_t cluster_view_port(const struct cluster_view_node *node, bool tls)
{
    return node->tls_port != 0 && (tls || node->plain_port == 0) ? node->tls_port
                                                                 : node->plain_port;
}

const char *cluster_view_ip(const struct cluster_view_node *node, unsigned client)
{
    const char *ip = client & VIEW_CLIENT_IPV6 ? node->names.client_ipv6 : node->names.client_ipv4;
    return ip[0] != '\0' ? ip : node->address.ip;
}

const struct cluster_view_node *cluster_view_my_primary(const struct cluster_view *view)
{
    uint16_t index = view ? view->nodes[view->myself].primary : CLUSTER_NO_NODE;
    return index != CLUSTER_NO_NODE ? &view->nodes[index] : NULL;
}

unsigned cluster_view_next_change(const uint16_t *by_slot, unsigned slot)
{
    for (size_t step = 256; step > 1; step /= 16)
        while (slot + step < SLOT_COUNT && by_slot[slot + step] == by_slot[slot] &&
               memcmp(&by_slot[slot], &by_slot[slot + 1], step * sizeof(*by_slot)) == 0)
            slot += (unsigned)step;
    while (slot + 1 < SLOT_COUNT && by_slot[slot + 1] == by_slot[slot])
        slot++;
    return slot + 1;
}

void cluster_view_slots(const struct cluster_view *view, uint16_t node, struct slot_set *slots)
{
    *slots = (struct slot_set){};
    unsigned missing = view->nodes[node].slot_count;
    for (unsigned first = 0, end; first < SLOT_COUNT && missing > 0; first = end) {
        end = cluster_view_next_change(view->owner, first);
        if (view->owner[first] != node)
            continue;
        slot_set_add_range(slots, first, end - 1);
        missing -= end - first;
    }
}
