/* Messages of the cluster bus: any bytes are refused with an error, or are a message that is the
 * same after it was written and read again. A node that receives them must not crash, and must be
 * able to read the nodes.conf that it writes afterwards. The bytes may be an envelope, and are also
 * put into one. */
#include "server/cluster/cluster.h"
#include "server/cluster/envelope.h"
#include "server/cluster/message.h"
#include "server/cluster/saved_state.h"
#include "tests/support/fuzz.h"

#include <stdlib.h>

static void make_random(void *context, void *out, size_t len)
{
    uint64_t *state = context;
    for (size_t i = 0; i < len; i++) {
        *state = *state * 6364136223846793005 + 1442695040888963407;
        ((uint8_t *)out)[i] = (uint8_t)(*state >> 56);
    }
}

static struct cluster_replication get_replication(void *context)
{
    (void)context;
    return (struct cluster_replication){ .offset = 100, .link_up = true, .has_data = true };
}

static size_t count_keys(void *context, unsigned slot)
{
    (void)context;
    return slot % 2;
}

static bool can_save(void *context)
{
    return true;
}

static bool has_unsaved_conf(void *context)
{
    return false;
}

static bool has_replica(void *context, const char *ip, int port, bool online)
{
    return true;
}

static size_t count_all_keys(void *context)
{
    (void)context;
    return 1;
}

/* The message points into `content`, which the caller frees. */
static bool decode(
    struct bytes bytes, struct buffer *content, struct message *message, struct error *error)
{
    return envelope_unwrap(&bytes, content, error) &&
           message_decode(bytes.data, bytes.len, message, error);
}

static void drain(struct cluster *cluster)
{
    struct cluster_effect effect;
    while (cluster_next_effect(cluster, &effect)) {
        struct message sent;
        struct buffer content = {};
        if (effect.kind == CLUSTER_EFFECT_SEND)
            fuzz_require(decode(effect.bytes, &content, &sent, NULL));
        buffer_free(&content);
    }
}

static void require_good_conf(const struct cluster *cluster)
{
    struct buffer conf = {};
    struct topology topology;
    saved_state_write(cluster, &conf);
    fuzz_require(topology_parse(buffer_bytes(&conf), &topology, NULL));
    topology_free(&topology);
    buffer_free(&conf);
}

/* The first two IDs are in the messages of the corpus; "briefs" and "envelope" have the digest of
 * this table. */
static const char members[] =
    "a75dba77256e71faa802fa7ffc4a66825861c4fd 10.0.0.1:21502@31502 myself,ROLE - 0 0 1 connected "
    "SLOTS\n"
    "3fcd5c2407f7c982ec487fd8addf2ffe86162840 10.0.0.2:21501@31501 master - 0 0 1 connected 0-99 "
    "16383\n"
    "aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa 10.0.0.3:21501@31501 slave "
    "a75dba77256e71faa802fa7ffc4a66825861c4fd 0 0 1 connected\n"
    "bbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbb 10.0.0.4:21501@31501 master,fail - 0 0 2 connected "
    "5000\n"
    "vars currentEpoch 3 lastVoteEpoch 2\n";

static void replace(struct buffer *text, const char *word, const char *with)
{
    struct buffer out = {};
    const char *found = memmem(text->data, text->len, word, strlen(word));
    fuzz_require(found != NULL);
    buffer_append(&out, text->data, (size_t)(found - text->data));
    buffer_append_text(&out, with);
    found += strlen(word);
    buffer_append(&out, found, (size_t)(text->data + text->len - found));
    buffer_free(text);
    *text = out;
}

static struct cluster *create(bool as_replica, uint64_t *random)
{
    struct cluster_config config = { .node_timeout = 1000,
        .require_full_coverage = true,
        .allow_replica_migration = true,
        .listen = { .port = 21502, .bus_port = 31502 } };
    struct cluster_host host = { random, make_random, get_replication, count_keys, count_all_keys,
        can_save, has_unsaved_conf, has_replica };
    struct buffer text = {};
    struct topology saved;
    buffer_append_text(&text, members);
    replace(&text, "ROLE", as_replica ? "slave" : "master");
    replace(&text, "- 0 0", as_replica ? "bbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbb 0 0" : "- 0 0");
    replace(&text, "SLOTS",
        as_replica ? ""
                   : "100-4999 5001-16382 [200->-bbbbbbbbbbbbbbbbbbbbbbbbb"
                     "bbbbbbbbbbbbbbb]");
    fuzz_require(topology_parse(buffer_bytes(&text), &saved, NULL));
    struct cluster *cluster = cluster_create(&config, &host, &saved, 1700000000000, NULL);
    fuzz_require(cluster != NULL);
    topology_free(&saved);
    buffer_free(&text);
    return cluster;
}

/* Sends the message on a connection from the sender and on one to it, twice: the second time, the
 * node may know the sender. */
static void receive(bool as_replica, const uint8_t *data, size_t size)
{
    uint64_t random = 1;
    int64_t now = 1700000000000;
    struct cluster *cluster = create(as_replica, &random);
    struct cluster_effect effect;
    uint64_t outbound = 0;
    cluster_tick(cluster, now += 100);
    while (cluster_next_effect(cluster, &effect))
        outbound = effect.kind == CLUSTER_EFFECT_CONNECT ? effect.link : outbound;
    cluster_link_connected(cluster, outbound, now);
    for (unsigned i = 0; i < 4; i++) {
        uint64_t link =
            i % 2 == 0 ? cluster_link_accepted(cluster, "10.0.0.2", "10.0.0.1", now) : outbound;
        cluster_receive(cluster, link, data, size, now);
        cluster_writes_paused(cluster, true, now);
        drain(cluster);
        cluster_tick(cluster, now += 1500);
        drain(cluster);
    }
    require_good_conf(cluster);
    cluster_free(cluster);
}

static void write_and_read(const struct message *message)
{
    struct message_gossip *gossip = calloc(message->gossip_count + 1u, sizeof(*gossip));
    struct message copy = *message, again;
    struct message_forgotten forgotten;
    struct buffer bytes = {};
    size_t cursor = 0;
    fuzz_require(gossip != NULL);
    for (unsigned i = 0; i < message->gossip_count; i++)
        if (!message_gossip_at(message, i, &gossip[i]))
            gossip[i] = (struct message_gossip){ .id = message->sender };
    while (message_next_forgotten(message, &cursor, &forgotten))
        fuzz_require(node_id_is_set(&forgotten.id));
    copy.gossip = gossip;
    if (node_id_is_set(&message->received_shard_id))
        copy.shard_id = &message->received_shard_id;
    message_encode(&copy, &bytes);
    fuzz_require(message_decode(bytes.data, bytes.len, &again, NULL));
    fuzz_require(again.digest == message->digest);
    fuzz_require(again.digest == 0 || bytes_equal(again.briefs, message->briefs));
    fuzz_require(again.type == message->type && again.flags == message->flags);
    fuzz_require(again.gossip_count == message->gossip_count);
    buffer_free(&bytes);
    free(gossip);
}

static void swap_ports_twice(const uint8_t *data, size_t size)
{
    char *copy = malloc(size);
    fuzz_require(copy != NULL);
    memcpy(copy, data, size);
    envelope_swap_ports(copy, size);
    envelope_swap_ports(copy, size);
    fuzz_require(memcmp(copy, data, size) == 0);
    free(copy);
}

static void wrap_and_unwrap(struct bytes original)
{
    struct buffer wrapped = {}, content = {};
    buffer_append(&wrapped, original.data, original.len);
    envelope_wrap(&wrapped);
    struct bytes bytes = buffer_bytes(&wrapped);
    fuzz_require(envelope_unwrap(&bytes, &content, NULL) && bytes_equal(bytes, original));
    buffer_free(&wrapped);
    buffer_free(&content);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct message message;
    struct error error = { "" };
    struct buffer content = {};
    size_t len;
    message_frame(data, size, &len);
    if (!decode((struct bytes){ (const char *)data, size }, &content, &message, &error))
        fuzz_require(error.text[0] != '\0');
    else if (!message.light)
        write_and_read(&message);
    buffer_free(&content);
    if (size > 0 && size <= UINT16_MAX)
        wrap_and_unwrap((struct bytes){ (const char *)data, size });
    if (size > 0)
        swap_ports_twice(data, size);
    receive(false, data, size);
    receive(true, data, size);
    return 0;
}
