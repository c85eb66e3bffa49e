/* Short names of nodes, and finding the node that a user has named. */
#include "common/number.h"
#include "console/model/model.h"
#include <ctype.h>
#include <stdio.h>

static bool model_has_one_host(const struct model *model)
{
    struct address first = { .port = 0 };
    for (size_t i = 0; i < model->node_count; i++) {
        struct address shown = model_node_shown_address(model->nodes[i]);
        if (first.ip[0] == '\0')
            first = shown;
        else if (shown.ip[0] != '\0' && strcmp(first.ip, shown.ip) != 0)
            return false;
    }
    return true;
}

/* Whether the node announces the address at which another member of the cluster answers. */
static bool model_has_foreign_address(const struct model *model, const struct model_node *node)
{
    for (size_t i = 0; node->contact == MODEL_OTHER_NODE && i < model->node_count; i++)
        if (model->nodes[i]->contact == MODEL_ANSWERED && model->nodes[i]->member &&
            address_equal(&model->nodes[i]->address, &node->address))
            return true;
    return false;
}

const char *model_node_name(const struct model *model, int index, char *name, size_t size)
{
    if (index < 0 || (size_t)index >= model->node_count) {
        snprintf(name, size, "no node");
        return name;
    }
    const struct model_node *node = model->nodes[index];
    struct address shown = model_node_shown_address(node);
    if (node->address.ip[0] == '\0' || node->address.port == 0 ||
        model_has_foreign_address(model, node))
        snprintf(name, size, "%.8s", node->id.text);
    else if (model_has_one_host(model))
        snprintf(name, size, "%u", shown.port);
    else
        snprintf(name, size, "%s:%u", shown.ip, shown.port);
    return name;
}

int model_find_line_node(const struct model *model, const struct model_view *view, size_t line)
{
    const struct node_id *id = &view->lines[line].node->id;
    /* Both are sorted by ID, and nearly always have the same nodes. */
    if (line < model->node_count && node_id_equal(&model->nodes[model->by_id[line]]->id, id))
        return model->by_id[line];
    return model_find_id(model, id);
}

bool model_may_share_shard(const struct model *model, int node, int other)
{
    int shard = model->nodes[node]->shard;
    return other == MODEL_NOBODY || node == other ||
           (shard >= 0 && shard == model->nodes[other]->shard);
}

int model_find_id(const struct model *model, const struct node_id *id)
{
    size_t low = 0, high = model->by_id != NULL ? model->node_count : 0;
    if (!node_id_is_set(id))
        return MODEL_NOBODY;
    while (low < high) {
        size_t middle = (low + high) / 2;
        int order = strcmp(model->nodes[model->by_id[middle]]->id.text, id->text);
        if (order == 0)
            return model->by_id[middle];
        if (order < 0)
            low = middle + 1;
        else
            high = middle;
    }
    return MODEL_NOBODY;
}

/* How many nodes match a name, and the index of the last of them. */
struct matches {
    unsigned count;
    int last;
};

static void model_add_match(struct matches *matches, bool fits, size_t index)
{
    if (fits) {
        matches->count++;
        matches->last = (int)index;
    }
}

static bool model_parse_port(struct bytes name, uint64_t *port)
{
    if (name.len > 0 && name.data[0] == ':') {
        name.data++;
        name.len--;
    }
    return number_parse_unsigned(name, port) && *port > 0 && *port <= 65535;
}

/* The user has seen the letter in the dashboard. But it may also be the start of another node's ID,
 * and another console may use different letters. */
static bool model_refuse_letter(const struct model *model, struct bytes name, struct error *error)
{
    char primary[64];
    for (size_t i = 0; i < model->shard_count; i++) {
        const struct model_shard *shard = &model->shards[i];
        if (!bytes_is(name, shard->letter))
            continue;
        error_set(error, "%s is a shard, but a node is required here: its primary is %s",
            shard->letter, model_node_name(model, shard->primary, primary, sizeof primary));
        return true;
    }
    return false;
}

/* Whether this is HOST:PORT with the host name that the node announces. It may be longer than an
 * address. */
static bool model_has_hostname(const struct model_node *node, struct bytes name)
{
    char text[ADDRESS_HOST_MAX + 8];
    int len = snprintf(text, sizeof text, "%s:%u", node->hostname, (unsigned)node->address.port);
    return node->hostname[0] != '\0' && name.len == (size_t)len &&
           strncasecmp(text, name.data, name.len) == 0;
}

int model_find_node(const struct model *model, struct bytes name, struct error *error)
{
    struct matches addresses = { 0, 0 }, ids = { 0, 0 };
    struct address address;
    struct error ignored;
    uint64_t port = 0;
    bool has_port = model_parse_port(name, &port);
    bool has_address = !has_port && memchr(name.data, ':', name.len) != NULL &&
                       address_parse(name, &address, &ignored);
    if (model_refuse_letter(model, name, error))
        return MODEL_NOBODY;
    for (size_t i = 0; i < model->node_count; i++) {
        const struct model_node *node = model->nodes[i];
        bool named = has_address && node->address.port == address.port &&
                     (strcmp(node->address.ip, address.ip) == 0 ||
                         (strcmp(address.ip, "localhost") == 0 &&
                             strcmp(node->address.ip, "127.0.0.1") == 0));
        struct address shown = model_node_shown_address(node);
        named |= model_has_hostname(node, name) || (has_address && address_equal(&shown, &address));
        model_add_match(&addresses,
            named || (has_port && (shown.port == port || node->address.port == port)), i);
        model_add_match(&ids,
            name.len > 0 && name.len <= NODE_ID_LEN && node_id_is_set(&node->id) &&
                strncasecmp(node->id.text, name.data, name.len) == 0,
            i);
    }
    if (addresses.count == 1 && node_id_is_set(&model->nodes[addresses.last]->id))
        return addresses.last;
    if (addresses.count == 0 && ids.count == 1)
        return ids.last;
    if (addresses.count > 1 || ids.count > 1) {
        error_set(error, "\"%.*s\" matches %u nodes: use host:port or more digits of the ID",
            BYTES_SHOWN(name, 80), addresses.count > 1 ? addresses.count : ids.count);
    } else {
        error_set(error,
            "no node in the cluster is named \"%.*s\": use an address from slotctl status, "
            "a port, or the beginning of a node ID",
            BYTES_SHOWN(name, 80));
    }
    return MODEL_NOBODY;
}

bool model_find_nodes(
    const struct model *model, struct bytes names, int *nodes, size_t *count, struct error *error)
{
    const char *at = names.data, *end = names.data + names.len;
    *count = 0;
    while (at < end) {
        const char *comma = memchr(at, ',', (size_t)(end - at));
        size_t len = (size_t)((comma != NULL ? comma : end) - at);
        int node = model_find_node(model, (struct bytes){ at, len }, error);
        if (node == MODEL_NOBODY)
            return false;
        size_t known = 0;
        while (known < *count && nodes[known] != node)
            known++;
        nodes[known] = node;
        *count += known == *count;
        at += len + (comma != NULL);
    }
    return true;
}

static int model_rank_contact(const struct model_node *node)
{
    bool has_room = model_node_count_connections(node) < node->figures.clients_max;
    if (node->health == MODEL_UP)
        return node->slot_count > 0 ? 3 + has_room : 2;
    return node->contact == MODEL_ANSWERED;
}

int model_any_node(const struct model *model)
{
    int found = model->node_count > 0 ? 0 : MODEL_NOBODY;
    for (int i = 1; i < (int)model->node_count; i++)
        if (model_rank_contact(model->nodes[i]) > model_rank_contact(model->nodes[found]))
            found = i;
    return found;
}

int model_find_address(const struct model *model, const struct address *address)
{
    for (size_t i = 0; i < model->node_count; i++)
        if (address_equal(&model->nodes[i]->address, address))
            return (int)i;
    return MODEL_NOBODY;
}

int model_find_shard(const struct model *model, struct bytes name, struct error *error)
{
    for (size_t i = 0; i < model->shard_count; i++)
        if (bytes_is(name, model->shards[i].letter))
            return (int)i;
    int node = model_find_node(model, name, error);
    if (node == MODEL_NOBODY)
        return MODEL_NOBODY;
    if (model->nodes[node]->shard < 0) {
        error_set(error, "%.*s is not in a shard yet", BYTES_SHOWN(name, 80));
        return MODEL_NOBODY;
    }
    return model->nodes[node]->shard;
}
