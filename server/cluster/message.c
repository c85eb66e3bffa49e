/* The layout is one table of offsets, used for reading and for writing. A reader first computes the
 * length of the body from its type and its counts; it must be exactly what the header says. Then
 * the values are copied from their offsets. Texts may only have the characters of an address or a
 * host name: they are written to nodes.conf, where a space or a line feed would begin another
 * field. */
#include "server/cluster/message.h"

#include <arpa/inet.h>
#include <ctype.h>
#include <endian.h>

enum offset {
    AT_SIGNATURE = 0,
    AT_LENGTH = 4,
    AT_VERSION = 8,
    AT_PORT = 10,
    AT_TYPE = 12,
    AT_COUNT = 14,
    AT_CURRENT_EPOCH = 16,
    AT_CONFIG_EPOCH = 24,
    AT_OFFSET = 32,
    AT_SENDER = 40,
    AT_SLOTS = 80,
    AT_PRIMARY = 2128,
    AT_IP = 2168,
    AT_EXTENSIONS = 2214,
    AT_WRITE_EPOCH = 2238,
    AT_OTHER_PORT = 2246,
    AT_BUS_PORT = 2248,
    AT_FLAGS = 2250,
    AT_STATE = 2252,
    AT_MESSAGE_FLAGS = 2253,
};

enum gossip_offset {
    GOSSIP_AT_ID = 0,
    GOSSIP_AT_PING = 40,
    GOSSIP_AT_PONG = 44,
    GOSSIP_AT_IP = 48,
    GOSSIP_AT_PORT = 94,
    GOSSIP_AT_BUS_PORT = 96,
    GOSSIP_AT_FLAGS = 98,
    GOSSIP_AT_OTHER_PORT = 100,
};

enum update_offset {
    UPDATE_AT_EPOCH = 0,
    UPDATE_AT_NODE = 8,
    UPDATE_AT_SLOTS = 48,
    UPDATE_SIZE = UPDATE_AT_SLOTS + SLOT_BITMAP_SIZE,
};

enum loading_offset {
    LOADING_AT_OFFSET = NODE_ID_LEN,
    LOADING_AT_BYTES = LOADING_AT_OFFSET + 8,
    LOADING_AT_KEYS = LOADING_AT_BYTES + 8,
    LOADING_AT_ROLE = LOADING_AT_KEYS + 8,
    LOADING_SIZE = LOADING_AT_ROLE + 1,
};

enum extension_type {
    EXTENSION_HOSTNAME = 0,
    EXTENSION_NODENAME = 1,
    EXTENSION_FORGOTTEN = 2,
    EXTENSION_SHARD_ID = 3,
    EXTENSION_CLIENT_IPV4 = 4,
    EXTENSION_CLIENT_IPV6 = 5,
    EXTENSION_BRIEFS = 0x5d00, /* slotd's own: a digest (8 bytes), a count (2), the entries */
};

enum {
    PROTOCOL_VERSION = 1,
    LIGHT_TYPE_BIT = 0x8000,
    EXTENSION_HEADER = 8,
    PUBLISH_HEADER = 8,
    BRIEFS_HEADER = 10,
};

static const char message_signature[4] = { 'R', 'C', 'm', 'b' };

static uint16_t message_get16(const char *at)
{
    uint16_t value;
    memcpy(&value, at, sizeof(value));
    return ntohs(value);
}

static uint32_t message_get32(const char *at)
{
    uint32_t value;
    memcpy(&value, at, sizeof(value));
    return ntohl(value);
}

static uint64_t message_get64(const char *at)
{
    uint64_t value;
    memcpy(&value, at, sizeof(value));
    return be64toh(value);
}

static void message_put16(char *at, uint16_t value)
{
    value = htons(value);
    memcpy(at, &value, sizeof(value));
}

static void message_put64(char *at, uint64_t value)
{
    value = htobe64(value);
    memcpy(at, &value, sizeof(value));
}

static bool message_get_id(const char *at, struct node_id *id)
{
    return node_id_parse((struct bytes){ at, NODE_ID_LEN }, id);
}

/* Reads a field of `size` bytes that is padded with zeroes. The text may have letters, digits and
 * the characters of `also`. */
static bool message_get_text(
    const char *at, size_t size, const char *also, char *out, size_t out_size)
{
    size_t len = strnlen(at, size);
    if (len >= out_size)
        return false;
    for (size_t i = 0; i < len; i++)
        if (!isalnum((unsigned char)at[i]) && strchr(also, at[i]) == NULL)
            return false;
    memcpy(out, at, len);
    out[len] = '\0';
    return true;
}

static bool message_get_ip(const char *at, char *ip)
{
    return message_get_text(at, ADDRESS_IP_MAX, ".:-_%", ip, ADDRESS_IP_MAX);
}

/* Leaves `ip` empty unless the field is such an address: Redis 8 uses the number of Valkey's
 * extension for a secret. */
static void message_get_client_ip(const char *at, size_t size, int family, char *ip)
{
    struct in6_addr address;
    if (!message_get_text(at, size, ".:", ip, ADDRESS_IP_MAX) ||
        inet_pton(family, ip, &address) != 1)
        memset(ip, 0, ADDRESS_IP_MAX);
}

enum message_frame message_frame(const void *data, size_t available, size_t *len)
{
    const char *bytes = data;
    size_t visible = available < sizeof(message_signature) ? available : sizeof(message_signature);
    if (memcmp(bytes, message_signature, visible) != 0)
        return MESSAGE_FRAME_BAD;
    if (available < MESSAGE_PREFIX_SIZE)
        return MESSAGE_FRAME_SHORT;
    *len = message_get32(bytes + AT_LENGTH);
    bool light = (message_get16(bytes + AT_TYPE) & LIGHT_TYPE_BIT) != 0;
    size_t least = light ? MESSAGE_LIGHT_HEADER_SIZE : MESSAGE_HEADER_SIZE;
    return *len < least || *len > MESSAGE_SIZE_MAX ? MESSAGE_FRAME_BAD : MESSAGE_FRAME_OK;
}

static void message_read_briefs(const char *data, size_t size, struct message *message)
{
    if (size < BRIEFS_HEADER)
        return;
    size_t len = (size_t)message_get16(data + 8) * MESSAGE_BRIEF_SIZE;
    if (len > size - BRIEFS_HEADER)
        return;
    message->digest = message_get64(data);
    message->briefs = (struct bytes){ data + BRIEFS_HEADER, len };
}

static void message_read_extension(const char *at, size_t len, struct message *message)
{
    const char *data = at + EXTENSION_HEADER;
    size_t size = len - EXTENSION_HEADER;
    char name[ADDRESS_HOST_MAX];
    struct cluster_names *names = &message->names;
    switch (message_get16(at + 4)) {
    case EXTENSION_HOSTNAME:
        /* Zero-terminated within the extension, so it can be used as a C string. */
        if (memchr(data, '\0', size) != NULL &&
            message_get_text(data, size, ".-_", name, sizeof(name)))
            message->hostname = data;
        break;
    case EXTENSION_NODENAME:
        message_get_text(
            data, size, "!#$%&()*+-./:;<>?@[]^_{|}~", names->nodename, sizeof(names->nodename));
        break;
    case EXTENSION_CLIENT_IPV4:
        message_get_client_ip(data, size, AF_INET, names->client_ipv4);
        break;
    case EXTENSION_CLIENT_IPV6:
        message_get_client_ip(data, size, AF_INET6, names->client_ipv6);
        break;
    case EXTENSION_SHARD_ID:
        if (size >= NODE_ID_LEN && !message_get_id(data, &message->received_shard_id))
            message->received_shard_id = (struct node_id){};
        break;
    case EXTENSION_BRIEFS:
        message_read_briefs(data, size, message);
        break;
    default:
        break;
    }
}

/* The length of the extension at the start of the bytes; 0 if it is malformed. */
static size_t message_extension_length(struct bytes bytes)
{
    if (bytes.len < EXTENSION_HEADER)
        return 0;
    size_t len = message_get32(bytes.data);
    return len < EXTENSION_HEADER || len % 8 != 0 || len > bytes.len ? 0 : len;
}

static bool message_read_extensions(struct message *message, struct error *error)
{
    struct bytes rest = message->extension_bytes;
    for (unsigned i = 0; i < message->extension_count; i++) {
        size_t len = message_extension_length(rest);
        if (len == 0)
            return error_set(error, "extension %u of %u does not fit into the message", i,
                message->extension_count);
        message_read_extension(rest.data, len, message);
        rest = (struct bytes){ rest.data + len, rest.len - len };
    }
    message->extension_bytes.len -= rest.len;
    return rest.len == 0 || error_set(error, "%zu unexpected bytes after %u extensions", rest.len,
                                message->extension_count);
}

static bool message_read_gossip(struct bytes body, struct message *message, struct error *error)
{
    size_t size = (size_t)message->gossip_count * MESSAGE_GOSSIP_SIZE;
    if (body.len < size)
        return error_set(error, "%zu bytes are not enough for %u gossip entries", body.len,
            message->gossip_count);
    message->gossip_bytes = (struct bytes){ body.data, size };
    message->extension_bytes = (struct bytes){ body.data + size, body.len - size };
    return message_read_extensions(message, error);
}

static bool message_refuse_length(struct bytes body, struct error *error)
{
    return error_set(error, "invalid length for this message type: %zu bytes", body.len);
}

static bool message_read_nothing(struct bytes body, struct message *message, struct error *error)
{
    (void)message;
    return body.len == 0 || message_refuse_length(body, error);
}

static bool message_read_fail(struct bytes body, struct message *message, struct error *error)
{
    if (body.len != NODE_ID_LEN)
        return message_refuse_length(body, error);
    return message_get_id(body.data, &message->node) ||
           error_set(error, "FAIL message with an invalid node ID");
}

static bool message_read_update(struct bytes body, struct message *message, struct error *error)
{
    if (body.len != UPDATE_SIZE)
        return message_refuse_length(body, error);
    message->node_epoch = message_get64(body.data + UPDATE_AT_EPOCH);
    message->node_slots = (const struct slot_set *)(body.data + UPDATE_AT_SLOTS);
    return message_get_id(body.data + UPDATE_AT_NODE, &message->node) ||
           error_set(error, "UPDATE message with an invalid node ID");
}

static bool message_read_publish(struct bytes body, struct message *message, struct error *error)
{
    if (body.len < PUBLISH_HEADER)
        return message_refuse_length(body, error);
    size_t channel = message_get32(body.data), payload = message_get32(body.data + 4);
    if (channel + payload != body.len - PUBLISH_HEADER)
        return message_refuse_length(body, error);
    message->channel = (struct bytes){ body.data + PUBLISH_HEADER, channel };
    message->payload = (struct bytes){ body.data + PUBLISH_HEADER + channel, payload };
    return true;
}

/* The messages of modules: this server has none, but uses the type for messages of its own, which
 * other servers ignore. The body: the module's ID (8 bytes), the length of the payload (4), a type
 * that the module chooses (1), the payload. */
enum { MODULE_ID_SIZE = 8, MODULE_HEADER = 13 };
static const char message_module_id[] = "slotdmov";

static bool message_read_module(struct bytes body, struct message *message, struct error *error)
{
    (void)error;
    if (body.len >= MODULE_HEADER && memcmp(body.data, message_module_id, MODULE_ID_SIZE) == 0 &&
        message_get32(body.data + MODULE_ID_SIZE) == body.len - MODULE_HEADER)
        message->module_payload =
            (struct bytes){ body.data + MODULE_HEADER, body.len - MODULE_HEADER };
    return true;
}

static void message_write_module(const struct message *message, struct buffer *out)
{
    buffer_append(out, message_module_id, MODULE_ID_SIZE);
    buffer_append_u32be(out, (uint32_t)message->module_payload.len);
    buffer_append(out, "", 1);
    buffer_append(out, message->module_payload.data, message->module_payload.len);
}

static void message_write_gossip(const struct message *message, struct buffer *out);

static void message_write_nothing(const struct message *message, struct buffer *out)
{
    (void)message, (void)out;
}

static void message_write_fail(const struct message *message, struct buffer *out)
{
    buffer_append(out, message->node.text, NODE_ID_LEN);
}

static void message_write_update(const struct message *message, struct buffer *out)
{
    buffer_append_u64be(out, message->node_epoch);
    buffer_append(out, message->node.text, NODE_ID_LEN);
    buffer_append(out, message->node_slots->bits, SLOT_BITMAP_SIZE);
}

static void message_write_publish(const struct message *message, struct buffer *out)
{
    buffer_append_u32be(out, (uint32_t)message->channel.len);
    buffer_append_u32be(out, (uint32_t)message->payload.len);
    buffer_append(out, message->channel.data, message->channel.len);
    buffer_append(out, message->payload.data, message->payload.len);
}

static const struct body {
    bool (*read)(struct bytes body, struct message *message, struct error *error);
    void (*write)(const struct message *message, struct buffer *out);
    bool may_be_light;
} message_bodies[MESSAGE_TYPES] = {
    [MESSAGE_PING] = { message_read_gossip, message_write_gossip, false },
    [MESSAGE_PONG] = { message_read_gossip, message_write_gossip, false },
    [MESSAGE_MEET] = { message_read_gossip, message_write_gossip, false },
    [MESSAGE_FAIL] = { message_read_fail, message_write_fail, false },
    [MESSAGE_PUBLISH] = { message_read_publish, message_write_publish, true },
    [MESSAGE_AUTH_REQUEST] = { message_read_nothing, message_write_nothing, false },
    [MESSAGE_AUTH_ACK] = { message_read_nothing, message_write_nothing, false },
    [MESSAGE_UPDATE] = { message_read_update, message_write_update, false },
    [MESSAGE_MFSTART] = { message_read_nothing, message_write_nothing, false },
    [MESSAGE_MODULE] = { message_read_module, message_write_module, false },
    [MESSAGE_PUBLISHSHARD] = { message_read_publish, message_write_publish, true },
};

static bool message_read_header(const char *at, struct message *message, struct error *error)
{
    message->address.port = message_get16(at + AT_PORT);
    message->address.bus_port = message_get16(at + AT_BUS_PORT);
    message->other_port = message_get16(at + AT_OTHER_PORT);
    message->gossip_count = message_get16(at + AT_COUNT);
    message->current_epoch = message_get64(at + AT_CURRENT_EPOCH);
    message->config_epoch = message_get64(at + AT_CONFIG_EPOCH);
    message->offset = message_get64(at + AT_OFFSET);
    message->slots = (const struct slot_set *)(at + AT_SLOTS);
    message->flags = message_get16(at + AT_FLAGS);
    message->is_down = at[AT_STATE] != 0;
    message->message_flags = (uint8_t)at[AT_MESSAGE_FLAGS];
    if ((message->message_flags & MESSAGE_HAS_EXTENSIONS) != 0)
        message->extension_count = message_get16(at + AT_EXTENSIONS);
    if ((message->message_flags & MESSAGE_HAS_WRITE_EPOCH) != 0)
        message->write_epoch = message_get64(at + AT_WRITE_EPOCH);
    if (!message_get_id(at + AT_SENDER, &message->sender))
        return error_set(error, "the sender's node ID is invalid");
    if (at[AT_PRIMARY] != '\0' && !message_get_id(at + AT_PRIMARY, &message->primary))
        return error_set(error, "the node ID of the sender's primary is invalid");
    return message_get_ip(at + AT_IP, message->address.ip) ||
           error_set(error, "the sender's IP address is invalid");
}

bool message_decode(const void *data, size_t len, struct message *message, struct error *error)
{
    const char *at = data;
    size_t stated;
    *message = (struct message){};
    if (message_frame(data, len, &stated) != MESSAGE_FRAME_OK || stated != len)
        return error_set(error, "invalid message length: %zu bytes", len);
    if (message_get16(at + AT_VERSION) != PROTOCOL_VERSION)
        return error_set(error,
            "unsupported version %u of the cluster bus protocol: only %d is supported",
            (unsigned)message_get16(at + AT_VERSION), PROTOCOL_VERSION);
    unsigned type = message_get16(at + AT_TYPE);
    message->light = (type & LIGHT_TYPE_BIT) != 0;
    type &= ~(unsigned)LIGHT_TYPE_BIT;
    if (type >= MESSAGE_TYPES || (message->light && !message_bodies[type].may_be_light))
        return error_set(error, "unknown message type %u", type);
    message->type = (enum message_type)type;
    if (!message->light && !message_read_header(at, message, error))
        return false;
    size_t header = message->light ? MESSAGE_LIGHT_HEADER_SIZE : MESSAGE_HEADER_SIZE;
    return message_bodies[type].read((struct bytes){ at + header, len - header }, message, error);
}

bool message_gossip_at(const struct message *message, unsigned index, struct message_gossip *gossip)
{
    const char *at = message->gossip_bytes.data + (size_t)index * MESSAGE_GOSSIP_SIZE;
    gossip->ping_sent = message_get32(at + GOSSIP_AT_PING);
    gossip->pong_received = message_get32(at + GOSSIP_AT_PONG);
    gossip->address.port = message_get16(at + GOSSIP_AT_PORT);
    gossip->address.bus_port = message_get16(at + GOSSIP_AT_BUS_PORT);
    gossip->other_port = message_get16(at + GOSSIP_AT_OTHER_PORT);
    gossip->flags = message_get16(at + GOSSIP_AT_FLAGS);
    return message_get_id(at + GOSSIP_AT_ID, &gossip->id) &&
           message_get_ip(at + GOSSIP_AT_IP, gossip->address.ip);
}

struct message_brief message_brief_at(const struct message *message, size_t index)
{
    const char *at = message->briefs.data + index * MESSAGE_BRIEF_SIZE;
    return (struct message_brief){ message_get16(at), message_get32(at + 2) };
}

void message_append_brief(struct buffer *briefs, struct message_brief brief)
{
    buffer_append_u16be(briefs, brief.index);
    buffer_append_u32be(briefs, brief.pong_received);
}

bool message_next_forgotten(
    const struct message *message, size_t *cursor, struct message_forgotten *forgotten)
{
    while (*cursor < message->extension_bytes.len) {
        struct bytes rest = { message->extension_bytes.data + *cursor,
            message->extension_bytes.len - *cursor };
        size_t len = message_extension_length(rest);
        *cursor += len;
        const char *data = rest.data + EXTENSION_HEADER;
        if (message_get16(rest.data + 4) != EXTENSION_FORGOTTEN ||
            len < EXTENSION_HEADER + NODE_ID_LEN + sizeof(uint64_t) ||
            !message_get_id(data, &forgotten->id))
            continue;
        forgotten->seconds = message_get64(data + NODE_ID_LEN);
        return true;
    }
    return false;
}

static void message_write_gossip_entry(const struct message_gossip *gossip, struct buffer *out)
{
    char ip[ADDRESS_IP_MAX] = {};
    memcpy(ip, gossip->address.ip, strlen(gossip->address.ip));
    buffer_append(out, gossip->id.text, NODE_ID_LEN);
    buffer_append_u32be(out, gossip->ping_sent);
    buffer_append_u32be(out, gossip->pong_received);
    buffer_append(out, ip, sizeof(ip));
    buffer_append_u16be(out, gossip->address.port);
    buffer_append_u16be(out, gossip->address.bus_port);
    buffer_append_u16be(out, gossip->flags);
    buffer_append_u16be(out, gossip->other_port);
    buffer_append_u16be(out, 0);
}

static void message_write_extension(
    struct buffer *out, enum extension_type type, const char *data, size_t len)
{
    static const char zeroes[8];
    size_t padded = (len + 7) & ~(size_t)7;
    buffer_append_u32be(out, (uint32_t)(EXTENSION_HEADER + padded));
    buffer_append_u16be(out, (uint16_t)type);
    buffer_append_u16be(out, 0);
    buffer_append(out, data, len);
    buffer_append(out, zeroes, padded - len);
}

static void message_write_name(struct buffer *out, enum extension_type type, const char *name)
{
    if (name[0] != '\0')
        message_write_extension(out, type, name, strlen(name) + 1);
}

static void message_write_briefs(const struct message *message, struct buffer *out)
{
    struct buffer data = {};
    buffer_append_u64be(&data, message->digest);
    buffer_append_u16be(&data, (uint16_t)(message->briefs.len / MESSAGE_BRIEF_SIZE));
    buffer_append(&data, message->briefs.data, message->briefs.len);
    message_write_extension(out, EXTENSION_BRIEFS, data.data, data.len);
    buffer_free(&data);
}

static uint16_t message_count_extensions(const struct message *message)
{
    const struct cluster_names *names = &message->names;
    return (uint16_t)((message->hostname != NULL) + (message->shard_id != NULL) +
                      (names->nodename[0] != '\0') + (names->client_ipv4[0] != '\0') +
                      (names->client_ipv6[0] != '\0') + (message->digest != 0));
}

static void message_write_gossip(const struct message *message, struct buffer *out)
{
    for (unsigned i = 0; i < message->gossip_count; i++)
        message_write_gossip_entry(&message->gossip[i], out);
    if (message->hostname != NULL)
        message_write_extension(
            out, EXTENSION_HOSTNAME, message->hostname, strlen(message->hostname) + 1);
    if (message->shard_id != NULL)
        message_write_extension(out, EXTENSION_SHARD_ID, message->shard_id->text, NODE_ID_LEN);
    message_write_name(out, EXTENSION_NODENAME, message->names.nodename);
    message_write_name(out, EXTENSION_CLIENT_IPV4, message->names.client_ipv4);
    message_write_name(out, EXTENSION_CLIENT_IPV6, message->names.client_ipv6);
    if (message->digest != 0)
        message_write_briefs(message, out);
}

static void message_write_header(const struct message *message, char *at)
{
    uint16_t extensions = message_count_extensions(message);
    uint8_t flags = message->message_flags;
    if (extensions > 0)
        flags |= MESSAGE_HAS_EXTENSIONS;
    if (message->write_epoch != 0)
        flags |= MESSAGE_HAS_WRITE_EPOCH;
    memcpy(at + AT_SIGNATURE, message_signature, sizeof(message_signature));
    message_put16(at + AT_VERSION, PROTOCOL_VERSION);
    message_put16(at + AT_PORT, message->address.port);
    message_put16(at + AT_TYPE, (uint16_t)message->type);
    message_put16(at + AT_COUNT, message->gossip_count);
    message_put64(at + AT_CURRENT_EPOCH, message->current_epoch);
    message_put64(at + AT_CONFIG_EPOCH, message->config_epoch);
    message_put64(at + AT_OFFSET, message->offset);
    memcpy(at + AT_SENDER, message->sender.text, NODE_ID_LEN);
    memcpy(at + AT_SLOTS, message->slots->bits, SLOT_BITMAP_SIZE);
    if (node_id_is_set(&message->primary))
        memcpy(at + AT_PRIMARY, message->primary.text, NODE_ID_LEN);
    memcpy(at + AT_IP, message->address.ip, strlen(message->address.ip));
    message_put16(at + AT_EXTENSIONS, extensions);
    message_put64(at + AT_WRITE_EPOCH, message->write_epoch);
    message_put16(at + AT_OTHER_PORT, message->other_port);
    message_put16(at + AT_BUS_PORT, message->address.bus_port);
    message_put16(at + AT_FLAGS, message->flags);
    at[AT_STATE] = message->is_down ? 1 : 0;
    at[AT_MESSAGE_FLAGS] = (char)flags;
}

static void message_write_light_header(const struct message *message, char *at)
{
    memcpy(at, "RCmb", 4);
    message_put16(at + AT_VERSION, PROTOCOL_VERSION);
    message_put16(at + AT_TYPE, (uint16_t)(message->type | LIGHT_TYPE_BIT));
}

void message_encode(const struct message *message, struct buffer *out)
{
    size_t start = out->len;
    size_t header = message->light ? MESSAGE_LIGHT_HEADER_SIZE : MESSAGE_HEADER_SIZE;
    buffer_reserve(out, header);
    memset(out->data + start, 0, header);
    if (message->light)
        message_write_light_header(message, out->data + start);
    else
        message_write_header(message, out->data + start);
    out->len += header;
    message_bodies[message->type].write(message, out);
    uint32_t len = htonl((uint32_t)(out->len - start));
    memcpy(out->data + start + AT_LENGTH, &len, sizeof(len));
}

void message_encode_loading(const struct message_loading *loading, struct buffer *out)
{
    static const struct slot_set no_slots;
    char payload[LOADING_SIZE];
    memcpy(payload, loading->id.text, NODE_ID_LEN);
    message_put64(payload + LOADING_AT_OFFSET, loading->offset);
    message_put64(payload + LOADING_AT_BYTES, loading->bytes);
    message_put64(payload + LOADING_AT_KEYS, loading->keys);
    payload[LOADING_AT_ROLE] = loading->is_replica;
    struct message message = { .type = MESSAGE_MODULE,
        .message_flags = MESSAGE_LOADING,
        .slots = &no_slots,
        .module_payload = { payload, sizeof(payload) } };
    memset(message.sender.text, '0', NODE_ID_LEN);
    message_encode(&message, out);
}

bool message_decode_loading(const struct message *message, struct message_loading *loading)
{
    struct bytes payload = message->module_payload;
    if ((message->message_flags & MESSAGE_LOADING) == 0 || payload.len != LOADING_SIZE)
        return false;
    loading->offset = message_get64(payload.data + LOADING_AT_OFFSET);
    loading->bytes = message_get64(payload.data + LOADING_AT_BYTES);
    loading->keys = message_get64(payload.data + LOADING_AT_KEYS);
    loading->is_replica = payload.data[LOADING_AT_ROLE] != 0;
    return message_get_id(payload.data, &loading->id);
}

static void message_swap16(char *a, char *b)
{
    uint16_t first = message_get16(a);
    message_put16(a, message_get16(b));
    message_put16(b, first);
}

void message_swap_ports(char *data, size_t len)
{
    if (len < MESSAGE_HEADER_SIZE || message_get16(data + AT_TYPE) >= MESSAGE_TYPES)
        return; /* also a light header, which has no ports */
    message_swap16(data + AT_PORT, data + AT_OTHER_PORT);
    if (message_bodies[message_get16(data + AT_TYPE)].read != message_read_gossip)
        return;
    size_t at = MESSAGE_HEADER_SIZE;
    for (unsigned left = message_get16(data + AT_COUNT);
        left > 0 && len - at >= MESSAGE_GOSSIP_SIZE; left--, at += MESSAGE_GOSSIP_SIZE)
        message_swap16(data + at + GOSSIP_AT_PORT, data + at + GOSSIP_AT_OTHER_PORT);
}
