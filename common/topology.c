/* A line is split at its spaces. Each of the first eight fields has a parser in a table; slots
 * follow. The text comes from another process or from a file that may be damaged, so errors name
 * the line and say what was expected. */
#include "common/topology.h"

#include "common/memory.h"
#include "common/number.h"
#include <ctype.h>
#include <inttypes.h>
#include <stdlib.h>

enum {
    NODES_MAX = SLOT_COUNT, /* more nodes than slots make no sense */
    SHOWN_MAX = 60,         /* bytes of a wrong field that an error shows */
};

/* The names in the order in which Redis writes them. */
static const struct flag_name {
    const char *name;
    unsigned flag;
} flag_names[] = {
    { "myself", NODE_MYSELF },
    { "master", NODE_PRIMARY },
    { "slave", NODE_REPLICA },
    { "fail?", NODE_PFAIL },
    { "fail", NODE_FAIL },
    { "handshake", NODE_HANDSHAKE },
    { "noaddr", NODE_NO_ADDRESS },
    { "nofailover", NODE_NO_FAILOVER },
    { "noflags", 0 },
};
enum { FLAG_NAMES = sizeof(flag_names) / sizeof(flag_names[0]) };

/* Takes the part before the first `separator` off `text`; false when nothing is left. */
static bool topology_next_part(struct bytes *text, char separator, struct bytes *part)
{
    if (text->data == NULL)
        return false;
    const char *found = text->len != 0 ? memchr(text->data, separator, text->len) : NULL;
    *part = *text;
    if (found == NULL) {
        *text = (struct bytes){};
    } else {
        part->len = (size_t)(found - text->data);
        *text = (struct bytes){ found + 1, text->len - part->len - 1 };
    }
    return true;
}

static bool topology_refuse(struct error *error, struct bytes field, const char *expected)
{
    int shown = field.len < SHOWN_MAX ? (int)field.len : SHOWN_MAX;
    return error_set(error, "\"%.*s\" is not %s", shown, field.data, expected);
}

static bool topology_read_id(struct bytes field, struct topology_node *node, struct error *error)
{
    return node_id_parse(field, &node->id) ||
           topology_refuse(error, field, "a node ID of 40 hex digits");
}

static bool topology_read_hostname(
    struct bytes field, struct topology_node *node, struct error *error)
{
    for (size_t i = 0; i < field.len; i++)
        if (!isgraph((unsigned char)field.data[i]))
            return topology_refuse(error, field, "a host name");
    if (field.len >= sizeof(node->hostname))
        return topology_refuse(error, field, "a host name of less than 256 bytes");
    memcpy(node->hostname, field.data, field.len);
    node->hostname[field.len] = '\0';
    return true;
}

/* Ignores other aux fields. */
static bool topology_read_tls_port(
    struct bytes part, struct topology_node *node, struct error *error)
{
    struct bytes name = BYTES("tls-port=");
    uint64_t port;
    if (part.len < name.len || memcmp(part.data, name.data, name.len) != 0)
        return true;
    struct bytes value = { part.data + name.len, part.len - name.len };
    if (!number_parse_unsigned(value, &port) || port > UINT16_MAX)
        return topology_refuse(error, value, "a TLS port between 0 and 65535");
    node->has_tls_port = true;
    node->tls_port = (uint16_t)port;
    return true;
}

/* Reads ip:port@cport[,hostname][,name=value]... The host name may be missing; it never contains a
 * '='. */
static bool topology_read_address(
    struct bytes field, struct topology_node *node, struct error *error)
{
    struct bytes part = {}, shard = BYTES("shard-id=");
    topology_next_part(&field, ',', &part);
    if (!address_parse(part, &node->address, error))
        return false;
    for (bool first = true; topology_next_part(&field, ',', &part); first = false) {
        bool is_aux = part.len != 0 && memchr(part.data, '=', part.len) != NULL;
        if (first && !is_aux && !topology_read_hostname(part, node, error))
            return false;
        if (!topology_read_tls_port(part, node, error))
            return false;
        if (part.len < shard.len || memcmp(part.data, shard.data, shard.len) != 0)
            continue;
        struct bytes id = { part.data + shard.len, part.len - shard.len };
        if (!node_id_parse(id, &node->shard_id))
            return topology_refuse(error, id, "a shard ID of 40 hex digits");
    }
    return true;
}

static bool topology_read_flags(struct bytes field, struct topology_node *node, struct error *error)
{
    struct bytes part;
    while (topology_next_part(&field, ',', &part)) {
        size_t i = 0;
        while (i < FLAG_NAMES && !bytes_equal(part, bytes_of(flag_names[i].name)))
            i++;
        if (i == FLAG_NAMES)
            return topology_refuse(error, part, "a node flag");
        node->flags |= flag_names[i].flag;
    }
    return true;
}

static bool topology_read_primary(
    struct bytes field, struct topology_node *node, struct error *error)
{
    return bytes_is(field, "-") || node_id_parse(field, &node->primary) ||
           topology_refuse(error, field, "a primary's node ID of 40 hex digits, or -");
}

static bool topology_read_time(struct bytes field, int64_t *time, struct error *error)
{
    return (number_parse(field, time) && *time >= 0) ||
           topology_refuse(error, field, "a time in milliseconds");
}

static bool topology_read_ping_sent(
    struct bytes field, struct topology_node *node, struct error *error)
{
    return topology_read_time(field, &node->ping_sent, error);
}

static bool topology_read_pong_received(
    struct bytes field, struct topology_node *node, struct error *error)
{
    return topology_read_time(field, &node->pong_received, error);
}

static bool topology_read_config_epoch(
    struct bytes field, struct topology_node *node, struct error *error)
{
    return number_parse_unsigned(field, &node->config_epoch) ||
           topology_refuse(error, field, "an epoch");
}

static bool topology_read_link(struct bytes field, struct topology_node *node, struct error *error)
{
    node->connected = bytes_is(field, "connected");
    return node->connected || bytes_is(field, "disconnected") ||
           topology_refuse(error, field, "a link state: it must be connected or disconnected");
}

static const struct field {
    const char *name;
    bool (*read)(struct bytes field, struct topology_node *node, struct error *error);
} fields[] = {
    { "node ID", topology_read_id },
    { "address", topology_read_address },
    { "flags", topology_read_flags },
    { "primary", topology_read_primary },
    { "ping-sent", topology_read_ping_sent },
    { "pong-received", topology_read_pong_received },
    { "config-epoch", topology_read_config_epoch },
    { "link state", topology_read_link },
};

void topology_add_move(
    struct topology_node *node, unsigned slot, bool importing, const struct node_id *peer)
{
    MEMORY_RESERVE(node->moves, node->move_capacity, node->move_count + 1);
    node->moves[node->move_count++] = (struct topology_move){ (uint16_t)slot, importing, *peer };
}

/* Reads a slot that moves: [slot->-id] to that node, [slot-<-id] from it. */
static bool topology_read_move(struct bytes field, struct topology_node *node, struct error *error)
{
    static const char form[] =
        "a migrating or importing slot: it must be [slot->-id] or [slot-<-id]";
    const char *dash = memchr(field.data, '-', field.len);
    struct node_id peer;
    unsigned slot;
    if (dash == NULL || field.data[field.len - 1] != ']' ||
        !slot_parse((struct bytes){ field.data + 1, (size_t)(dash - field.data - 1) }, &slot))
        return topology_refuse(error, field, form);
    struct bytes rest = { dash, (size_t)(field.data + field.len - 1 - dash) };
    if (rest.len < 3 || (rest.data[1] != '<' && rest.data[1] != '>') || rest.data[2] != '-' ||
        !node_id_parse((struct bytes){ rest.data + 3, rest.len - 3 }, &peer))
        return topology_refuse(error, field, form);
    if (node->move_count == SLOT_COUNT)
        return error_set(error, "more migrating and importing slots than there are slots");
    topology_add_move(node, slot, rest.data[1] == '<', &peer);
    return true;
}

static bool topology_read_slots(struct bytes field, struct topology_node *node, struct error *error)
{
    unsigned first, last;
    if (!slot_parse_range(field, &first, &last))
        return topology_refuse(error, field, "a slot or a range of slots between 0 and 16383");
    slot_set_add_range(&node->slots, first, last);
    return true;
}

static bool topology_read_node(struct bytes line, struct topology_node *node, struct error *error)
{
    struct bytes field;
    for (size_t i = 0; i < sizeof(fields) / sizeof(fields[0]); i++) {
        if (!topology_next_part(&line, ' ', &field))
            return error_set(error, "unexpected end of line: the %s is missing", fields[i].name);
        if (!fields[i].read(field, node, error))
            return error_prefix(error, "%s", fields[i].name);
    }
    while (topology_next_part(&line, ' ', &field)) {
        if (field.len == 0)
            continue;
        bool is_move = field.data[0] == '[';
        if (!(is_move ? topology_read_move : topology_read_slots)(field, node, error))
            return false;
    }
    return true;
}

/* Reads the pairs of the vars line: name value [name value]... Unknown names are skipped. */
static bool topology_read_vars(struct bytes line, struct topology *topology, struct error *error)
{
    struct bytes name, text;
    while (topology_next_part(&line, ' ', &name)) {
        uint64_t value;
        if (name.len == 0)
            continue;
        if (!topology_next_part(&line, ' ', &text) || text.len == 0)
            return topology_refuse(error, name, "followed by a value");
        if (bytes_is(name, "leftoverSlots") && !slot_set_parse(text, &topology->leftovers, error))
            return false;
        if (bytes_is(name, "joinedShard") && !number_parse(text, &topology->shard_joined_ms))
            return topology_refuse(error, text, "a time");
        uint64_t *epoch = bytes_is(name, "currentEpoch")    ? &topology->current_epoch
                          : bytes_is(name, "lastVoteEpoch") ? &topology->last_vote_epoch
                                                            : NULL;
        if (epoch == NULL)
            continue;
        if (!number_parse_unsigned(text, &value))
            return topology_refuse(error, text, "an epoch");
        *epoch = value;
    }
    return true;
}

struct parser {
    struct topology *topology;
    size_t *line_of; /* line number of each node */
    size_t node_capacity, line_capacity;
    size_t line;
    bool has_myself;
};

static bool topology_read_line(struct parser *parser, struct bytes line, struct error *error)
{
    struct topology *topology = parser->topology;
    struct bytes rest = line, word = {};
    topology_next_part(&rest, ' ', &word);
    if (bytes_is(word, "vars"))
        return topology_read_vars(rest, topology, error);
    if (topology->count == NODES_MAX)
        return error_set(error, "more than %d nodes", NODES_MAX);
    MEMORY_RESERVE(topology->nodes, parser->node_capacity, topology->count + 1);
    MEMORY_RESERVE(parser->line_of, parser->line_capacity, topology->count + 1);
    parser->line_of[topology->count] = parser->line;
    struct topology_node *node = &topology->nodes[topology->count++];
    *node = (struct topology_node){};
    if (!topology_read_node(line, node, error))
        return false;
    if ((node->flags & NODE_MYSELF) != 0 && parser->has_myself)
        return error_set(error, "more than one node has the flag \"myself\"");
    parser->has_myself |= (node->flags & NODE_MYSELF) != 0;
    return true;
}

/* Orders by ID, and nodes with the same ID by their line. */
static int topology_compare_nodes(const void *a, const void *b)
{
    const struct topology_node *left = *(const struct topology_node *const *)a;
    const struct topology_node *right = *(const struct topology_node *const *)b;
    int order = strcmp(left->id.text, right->id.text);
    return order != 0 ? order : (left > right) - (left < right);
}

/* Checks that no two nodes have the same ID. It sorts them: an attacker could choose IDs that make
 * a hash table slow. */
static bool topology_check_ids_differ(struct parser *parser, struct error *error)
{
    const struct topology *topology = parser->topology;
    const struct topology_node **sorted = memory_alloc(topology->count * sizeof(sorted[0]));
    for (size_t i = 0; i < topology->count; i++)
        sorted[i] = &topology->nodes[i];
    qsort(sorted, topology->count, sizeof(sorted[0]), topology_compare_nodes);
    const struct topology_node *twice = NULL;
    for (size_t i = 1; i < topology->count && twice == NULL; i++)
        if (node_id_equal(&sorted[i - 1]->id, &sorted[i]->id))
            twice = sorted[i];
    free(sorted);
    if (twice == NULL)
        return true;
    parser->line = parser->line_of[twice - topology->nodes];
    return error_set(error, "node %s is listed twice", twice->id.text);
}

static bool topology_read_lines(struct parser *parser, struct bytes text, struct error *error)
{
    struct bytes line;
    while (topology_next_part(&text, '\n', &line)) {
        parser->line++;
        if (line.len > 0 && line.data[line.len - 1] == '\r')
            line.len--;
        if (line.len != 0 && !topology_read_line(parser, line, error))
            return false;
    }
    return topology_check_ids_differ(parser, error);
}

bool topology_parse(struct bytes text, struct topology *topology, struct error *error)
{
    *topology = (struct topology){};
    struct parser parser = { .topology = topology };
    bool ok = topology_read_lines(&parser, text, error);
    free(parser.line_of);
    if (ok)
        return true;
    topology_free(topology);
    return error_prefix(error, "line %zu", parser.line);
}

void topology_free(struct topology *topology)
{
    for (size_t i = 0; i < topology->count; i++)
        free(topology->nodes[i].moves);
    free(topology->nodes);
    *topology = (struct topology){};
}

void topology_write_flags(struct buffer *out, unsigned flags)
{
    size_t start = out->len;
    for (size_t i = 0; i < FLAG_NAMES; i++) {
        if ((flags & flag_names[i].flag) == 0)
            continue;
        if (out->len > start)
            buffer_append_char(out, ',');
        buffer_append_text(out, flag_names[i].name);
    }
    if (out->len == start)
        buffer_append_text(out, "noflags");
}

static void topology_write_slots(struct buffer *out, const struct topology_node *node)
{
    unsigned first = 0, last;
    for (; slot_set_next_range(&node->slots, &first, &last); first = last + 1) {
        buffer_printf(out, " %u", first);
        if (last > first)
            buffer_printf(out, "-%u", last);
    }
    for (size_t i = 0; i < node->move_count; i++) {
        const struct topology_move *move = &node->moves[i];
        buffer_printf(out, " [%u-%c-%s]", move->slot, move->importing ? '<' : '>', move->peer.text);
    }
}

void topology_write_node(struct buffer *out, const struct topology_node *node, bool with_aux)
{
    char address[ADDRESS_TEXT_MAX];
    address_format(address, &node->address);
    buffer_printf(out, "%s %s@%u", node->id.text, address, (unsigned)node->address.bus_port);
    bool has_shard = with_aux && node_id_is_set(&node->shard_id);
    bool has_tls_port = with_aux && node->has_tls_port;
    if (node->hostname[0] != '\0' || has_shard || has_tls_port)
        buffer_printf(out, ",%s", node->hostname);
    if (has_tls_port)
        buffer_printf(out, ",tls-port=%u", (unsigned)node->tls_port);
    if (has_shard)
        buffer_printf(out, ",shard-id=%s", node->shard_id.text);
    buffer_append_char(out, ' ');
    topology_write_flags(out, node->flags);
    buffer_printf(out, " %s %" PRId64 " %" PRId64 " %" PRIu64 " %s",
        node_id_is_set(&node->primary) ? node->primary.text : "-", node->ping_sent,
        node->pong_received, node->config_epoch, node->connected ? "connected" : "disconnected");
    topology_write_slots(out, node);
    buffer_append_char(out, '\n');
}
