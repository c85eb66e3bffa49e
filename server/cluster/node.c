/* The table is an array sorted by ID: for binary search, for random choices by index, and for
 * output in a fixed order. Nodes come and go rarely, so it does not matter that an insertion moves
 * pointers. */
#include "server/cluster/node.h"

#include "common/memory.h"
#include <stdio.h>
#include <stdlib.h>

bool node_set_names(struct cluster_node *node, const struct cluster_names *names)
{
    bool same = strcmp(node->names.nodename, names->nodename) == 0 &&
                strcmp(node->names.client_ipv4, names->client_ipv4) == 0 &&
                strcmp(node->names.client_ipv6, names->client_ipv6) == 0;
    node->names = *names;
    return !same;
}

struct node_label node_label(const struct cluster_node *node)
{
    struct node_label label;
    if (node->names.nodename[0] == '\0')
        snprintf(label.text, sizeof(label.text), "%s", node->id.text);
    else
        snprintf(label.text, sizeof(label.text), "%s (%s)", node->id.text, node->names.nodename);
    return label;
}

void node_set_primary(struct cluster_node *node, struct cluster_node *primary)
{
    if (node->primary == primary)
        return;
    if (node->primary != NULL && --node->primary->replica_count == 0)
        node->primary->flags &= ~(unsigned)NODE_MIGRATE_TO;
    node->primary = primary;
    node->answered = node->confirmed = 0; /* they had another meaning for the lease */
    if (primary == NULL)
        return;
    primary->replica_count++;
    primary->flags |= NODE_MIGRATE_TO;
}

static void node_drop_old_reports(struct cluster_node *node, int64_t oldest)
{
    size_t kept = 0;
    for (size_t i = 0; i < node->report_count; i++)
        if (node->reports[i].time >= oldest)
            node->reports[kept++] = node->reports[i];
    node->report_count = kept;
}

void node_add_report(
    struct cluster_node *node, const struct cluster_node *reporter, int64_t now, int64_t oldest)
{
    node_drop_old_reports(node, oldest);
    for (size_t i = 0; i < node->report_count; i++) {
        if (node->reports[i].reporter == reporter) {
            node->reports[i].time = now;
            return;
        }
    }
    MEMORY_RESERVE(node->reports, node->report_capacity, node->report_count + 1);
    node->reports[node->report_count++] = (struct failure_report){ reporter, now };
}

bool node_drop_report(struct cluster_node *node, const struct cluster_node *reporter)
{
    for (size_t i = 0; i < node->report_count; i++) {
        if (node->reports[i].reporter != reporter)
            continue;
        node->reports[i] = node->reports[--node->report_count];
        return true;
    }
    return false;
}

unsigned node_count_reports(struct cluster_node *node, int64_t oldest)
{
    node_drop_old_reports(node, oldest);
    return (unsigned)node->report_count;
}

/* The index of the ID, or the index at which it would have to be inserted. */
size_t nodes_position_of(const struct node_table *table, const struct node_id *id)
{
    size_t low = 0, high = table->count;
    while (low < high) {
        size_t middle = (low + high) / 2;
        if (memcmp(table->items[middle]->id.text, id->text, NODE_ID_LEN) < 0)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

struct cluster_node *nodes_find(const struct node_table *table, const struct node_id *id)
{
    size_t at = nodes_position_of(table, id);
    bool found = at < table->count && node_id_equal(&table->items[at]->id, id);
    return found ? table->items[at] : NULL;
}

struct cluster_node *nodes_find_text(const struct node_table *table, struct bytes id)
{
    struct node_id parsed;
    return node_id_parse(id, &parsed) ? nodes_find(table, &parsed) : NULL;
}

static void nodes_insert(struct node_table *table, struct cluster_node *node)
{
    MEMORY_RESERVE(table->items, table->capacity, table->count + 1);
    size_t at = nodes_position_of(table, &node->id);
    memmove(
        &table->items[at + 1], &table->items[at], (table->count - at) * sizeof(table->items[0]));
    table->items[at] = node;
    table->count++;
    table->changes++;
}

static void nodes_take_out(struct node_table *table, const struct cluster_node *node)
{
    size_t at = nodes_position_of(table, &node->id);
    table->count--;
    table->changes++;
    memmove(
        &table->items[at], &table->items[at + 1], (table->count - at) * sizeof(table->items[0]));
}

struct cluster_node *nodes_add(
    struct node_table *table, const struct node_id *id, unsigned flags, int64_t now)
{
    bool handshake = (flags & NODE_HANDSHAKE) != 0;
    if (table->count >= NODES_MAX || (handshake && table->handshakes >= HANDSHAKES_MAX) ||
        nodes_find(table, id) != NULL)
        return NULL;
    struct cluster_node *node = memory_alloc_zeroed(1, sizeof(*node));
    node->id = *id;
    node->flags = flags;
    node->created = now;
    table->handshakes += handshake;
    nodes_insert(table, node);
    return node;
}

bool nodes_rename(struct node_table *table, struct cluster_node *node, const struct node_id *id)
{
    if (nodes_find(table, id) != NULL)
        return false;
    nodes_take_out(table, node);
    node->id = *id;
    nodes_insert(table, node);
    return true;
}

void nodes_end_handshake(struct node_table *table, struct cluster_node *node)
{
    table->handshakes -= node_has(node, NODE_HANDSHAKE);
    node->flags &= ~(unsigned)(NODE_HANDSHAKE | NODE_MEET);
}

static void node_free(struct cluster_node *node)
{
    free(node->reports);
    free(node);
}

void nodes_remove(struct node_table *table, struct cluster_node *node)
{
    nodes_end_handshake(table, node);
    nodes_take_out(table, node);
    node_set_primary(node, NULL);
    for (size_t i = 0; i < table->count; i++) {
        node_drop_report(table->items[i], node);
        if (table->items[i]->primary == node)
            node_set_primary(table->items[i], NULL);
    }
    node_free(node);
}

void nodes_free(struct node_table *table)
{
    for (size_t i = 0; i < table->count; i++)
        node_free(table->items[i]);
    free(table->items);
    *table = (struct node_table){};
}

unsigned nodes_count_good_replicas(
    const struct node_table *table, const struct cluster_node *primary)
{
    unsigned good = 0;
    if (primary->replica_count == 0)
        return 0;
    for (size_t i = 0; i < table->count; i++) {
        const struct cluster_node *node = table->items[i];
        good += node->primary == primary && !node_has(node, NODE_FAIL | NODE_PFAIL);
    }
    return good;
}
