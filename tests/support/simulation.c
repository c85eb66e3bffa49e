/* The simulation takes one event after the other from a queue, which is ordered by time, and by the
 * order in which they were added where the time is the same. Each direction of a connection has a
 * queue of packets, and an event only for the first of them, so that packets stay in order. */
#include "tests/support/simulation.h"

#include "common/memory.h"
#include "server/cluster/gossip.h"
#include <criterion/criterion.h>
#include <inttypes.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum {
    TICK = 100,           /* ms */
    SYNC_INTERVAL = 1000, /* of nodes.conf */
    REPLICATION_STEP = 20,
    SYNC_TIME = SIM_SYNC_TIME, /* until a replica is in sync */
    RETRY = 50,                /* until a cut or a pause is checked again */
    SEND_AGAIN = 200,          /* until a lost packet is sent again */
    AT_FLAGS = 2253,           /* in the header of a message */
};
static const int64_t start_of_time = 1700000000000;

enum packet_kind {
    PACKET_DATA,
    PACKET_CLOSE,
    PACKET_RESET,
    PACKET_ACCEPT,
    PACKET_CONNECTED,
    PACKET_REFUSED,
};

struct packet {
    enum packet_kind kind;
    int64_t arrives;
    size_t len;
    struct packet *next;
    char data[];
};

struct pipe {
    struct packet *head, *tail;
    bool scheduled;
};

/* Direction 0 goes from the side that connects (side 0) to the other (side 1). */
struct connection {
    unsigned node[2];
    uint64_t link[2]; /* 0: that side has no link yet */
    bool open[2];
    bool established;     /* the kernels have connected; perhaps no process knows it yet */
    struct pipe pipes[2]; /* [d]: from side d */
};

enum event_kind { EVENT_TICK, EVENT_PUMP, EVENT_CONNECT, EVENT_REPLICATION, EVENT_PAUSED };

struct event {
    int64_t time;
    uint64_t number;
    enum event_kind kind;
    unsigned node; /* or the direction */
    struct connection *connection;
};

struct sim_node {
    struct sim *sim;
    unsigned index;
    int64_t last_tick;
    struct cluster *cluster; /* NULL: does not run */
    bool paused, powered, refuses, drops_connects;
    char ip[ADDRESS_IP_MAX];
    struct buffer saved, synced; /* nodes.conf */
    struct connection **by_link; /* [link number] */
    size_t links;
    uint64_t offset;
    bool follows;
    unsigned primary;
    int64_t sync_since, heard; /* 0: not, never */
    bool has_data;             /* a replica: it has been in sync with its shard */
    bool lost_data;            /* it was restarted without its data, and has received none since */
    bool primary_lost_data;    /* a replica: its primary has less than it has */
    int64_t writes_paused_until;
    enum sim_disk disk;
    int64_t disk_since;
    bool is_unsaved, has_unsaved_promotion; /* because its disk is read-only */
    bool behind, is_stopping;
    struct slot_set keys;
};

struct sim {
    struct sim_options options;
    uint64_t random;
    int64_t now;
    uint64_t events_made;
    struct event *events; /* a heap */
    size_t event_count, event_capacity;
    struct connection **connections;
    size_t connection_count;
    struct sim_node nodes[SIM_NODES_MAX];
    bool cut[SIM_NODES_MAX][SIM_NODES_MAX];
    int64_t doubled; /* ms in which two nodes took writes for one slot */
    struct slot_set granted;
    char reason[SIM_REASON_MAX];
};

/* splitmix64 */
static uint64_t sim_next_random(struct sim *sim)
{
    uint64_t z = sim->random += 0x9e3779b97f4a7c15;
    z = (z ^ z >> 30) * 0xbf58476d1ce4e5b9;
    z = (z ^ z >> 27) * 0x94d049bb133111eb;
    return z ^ z >> 31;
}

uint64_t sim_random(struct sim *sim, uint64_t bound)
{
    return sim_next_random(sim) % bound;
}

static bool sim_event_is_before(const struct event *a, const struct event *b)
{
    return a->time != b->time ? a->time < b->time : a->number < b->number;
}

static void sim_add_event(struct sim *sim, int64_t time, enum event_kind kind, unsigned node,
    struct connection *connection)
{
    if (sim->event_count == sim->event_capacity) {
        sim->event_capacity = sim->event_capacity != 0 ? sim->event_capacity * 2 : 256;
        sim->events = memory_resize(sim->events, sim->event_capacity * sizeof(sim->events[0]));
    }
    struct event event = { time, ++sim->events_made, kind, node, connection };
    size_t at = sim->event_count++;
    for (; at > 0 && sim_event_is_before(&event, &sim->events[(at - 1) / 2]); at = (at - 1) / 2)
        sim->events[at] = sim->events[(at - 1) / 2];
    sim->events[at] = event;
}

static struct event sim_take_event(struct sim *sim)
{
    struct event first = sim->events[0], last = sim->events[--sim->event_count];
    size_t at = 0, child;
    while ((child = at * 2 + 1) < sim->event_count) {
        if (child + 1 < sim->event_count &&
            sim_event_is_before(&sim->events[child + 1], &sim->events[child]))
            child++;
        if (sim_event_is_before(&last, &sim->events[child]))
            break;
        sim->events[at] = sim->events[child];
        at = child;
    }
    sim->events[at] = last;
    return first;
}

static void sim_send_packet(struct sim *sim, struct connection *connection, unsigned direction,
    enum packet_kind kind, struct bytes data)
{
    struct pipe *pipe = &connection->pipes[direction];
    struct packet *packet = memory_alloc(sizeof(*packet) + data.len);
    int64_t delay = 1 + (int64_t)sim_random(sim, (uint64_t)sim->options.delay_max);
    if (sim_random(sim, 1000) < sim->options.loss)
        delay += SEND_AGAIN;
    *packet = (struct packet){ .kind = kind, .arrives = sim->now + delay, .len = data.len };
    if (data.len > 0)
        memcpy(packet->data, data.data, data.len);
    if (pipe->tail != NULL) {
        if (packet->arrives < pipe->tail->arrives)
            packet->arrives = pipe->tail->arrives;
        pipe->tail->next = packet;
    } else {
        pipe->head = packet;
    }
    pipe->tail = packet;
    if (!pipe->scheduled) {
        pipe->scheduled = true;
        sim_add_event(sim, packet->arrives, EVENT_PUMP, direction, connection);
    }
}

static struct packet *sim_take_packet(struct pipe *pipe)
{
    struct packet *packet = pipe->head;
    pipe->head = packet->next;
    if (pipe->head == NULL)
        pipe->tail = NULL;
    return packet;
}

static void sim_add_link(struct sim_node *node, uint64_t link, struct connection *connection)
{
    if (link >= node->links) {
        size_t links = link * 2 + 64;
        node->by_link = memory_resize(node->by_link, links * sizeof(node->by_link[0]));
        memset(node->by_link + node->links, 0, (links - node->links) * sizeof(node->by_link[0]));
        node->links = links;
    }
    node->by_link[link] = connection;
}

/* Closes one side of a connection: it takes no more packets. With `tell` the other side gets a
 * PACKET_CLOSE, after everything that was sent before. */
static void sim_close_side(struct sim *sim, struct connection *connection, unsigned side, bool tell)
{
    if (!connection->open[side])
        return;
    connection->open[side] = false;
    if (connection->link[side] != 0)
        sim->nodes[connection->node[side]].by_link[connection->link[side]] = NULL;
    if (tell)
        sim_send_packet(sim, connection, side, PACKET_CLOSE, (struct bytes){});
}

static struct sim_node *sim_node_at(struct sim *sim, const struct address *address)
{
    for (unsigned i = 0; i < sim->options.nodes; i++)
        if (strcmp(sim->nodes[i].ip, address->ip) == 0 && address->bus_port == SIM_BUS_PORT)
            return &sim->nodes[i];
    return NULL;
}

static void sim_start_connecting(
    struct sim *sim, struct sim_node *node, uint64_t link, const struct address *address)
{
    struct sim_node *target = sim_node_at(sim, address);
    cr_assert_not_null(target, "connects to %s:%u, which is no node's address", address->ip,
        (unsigned)address->bus_port);
    struct connection *connection = memory_alloc_zeroed(1, sizeof(*connection));
    sim->connections =
        memory_resize(sim->connections, (sim->connection_count + 1) * sizeof(sim->connections[0]));
    sim->connections[sim->connection_count++] = connection;
    connection->node[0] = node->index;
    connection->node[1] = target->index;
    connection->link[0] = link;
    connection->open[0] = true;
    sim_add_link(node, link, connection);
    sim_add_event(sim, sim->now + 1 + (int64_t)sim_random(sim, (uint64_t)sim->options.delay_max),
        EVENT_CONNECT, 0, connection);
}

/* The SYN packet of a connection has arrived. Where it can't, it is sent again later. */
static void sim_accept_connection(struct sim *sim, struct connection *connection)
{
    unsigned from = connection->node[0], to = connection->node[1];
    struct sim_node *target = &sim->nodes[to];
    if (!connection->open[0] || connection->established)
        return;
    if (sim->cut[from][to] || sim->cut[to][from] || !target->powered ||
        sim->nodes[from].drops_connects) {
        sim_add_event(sim, sim->now + SEND_AGAIN, EVENT_CONNECT, 0, connection);
        return;
    }
    if (target->cluster == NULL || target->refuses) {
        sim_send_packet(sim, connection, 1, PACKET_REFUSED, (struct bytes){});
        return;
    }
    connection->open[1] = connection->established = true;
    sim_send_packet(sim, connection, 0, PACKET_ACCEPT, (struct bytes){});
    sim_send_packet(sim, connection, 1, PACKET_CONNECTED, (struct bytes){});
}

static void sim_sync_config(struct sim_node *node)
{
    node->synced.len = 0;
    buffer_append(&node->synced, node->saved.data, node->saved.len);
}

static void sim_save_config(struct sim_node *node, bool sync)
{
    node->is_unsaved = node->disk == SIM_DISK_READ_ONLY;
    if (node->is_unsaved)
        return;
    node->has_unsaved_promotion = false;
    node->saved.len = 0;
    saved_state_write(node->cluster, &node->saved);
    if (sync)
        sim_sync_config(node);
}

static void sim_apply_effect(
    struct sim *sim, struct sim_node *node, const struct cluster_effect *effect)
{
    struct connection *connection;
    switch (effect->kind) {
    case CLUSTER_EFFECT_CONNECT:
        sim_start_connecting(sim, node, effect->link, &effect->address);
        break;
    case CLUSTER_EFFECT_CLOSE:
        connection = effect->link < node->links ? node->by_link[effect->link] : NULL;
        if (connection != NULL)
            sim_close_side(sim, connection,
                connection->link[0] != effect->link || connection->node[0] != node->index, true);
        break;
    case CLUSTER_EFFECT_SEND:
        connection = effect->link < node->links ? node->by_link[effect->link] : NULL;
        if (connection != NULL)
            sim_send_packet(sim, connection,
                connection->link[0] != effect->link || connection->node[0] != node->index,
                PACKET_DATA, effect->bytes);
        break;
    case CLUSTER_EFFECT_SAVE:
        sim_save_config(node, effect->sync);
        break;
    case CLUSTER_EFFECT_DELETE_KEYS:
        for (size_t i = 0; i < SLOT_BITMAP_SIZE; i++)
            node->keys.bits[i] &= (uint8_t)~effect->slots->bits[i];
        break;
    case CLUSTER_EFFECT_EMPTY_DATA:
        node->keys = (struct slot_set){};
        break;
    case CLUSTER_EFFECT_FOLLOW:
        node->follows = true;
        node->primary = sim_index(sim, &effect->node);
        node->sync_since = 0;
        node->primary_lost_data = false;
        if (effect->data == PRIMARY_DATA_OTHER)
            node->has_data = false;
        break;
    case CLUSTER_EFFECT_LEAD:
        node->has_unsaved_promotion = node->is_unsaved;
        node->has_data = true;
        node->follows = false;
        break;
    case CLUSTER_EFFECT_PAUSE:
        node->writes_paused_until = effect->until;
        sim_add_event(sim, sim->now + 1, EVENT_PAUSED, node->index, NULL);
        break;
    case CLUSTER_EFFECT_UNPAUSE:
        node->writes_paused_until = 0;
        break;
    case CLUSTER_EFFECT_LOG:
        if (getenv("SIM_LOG") != NULL)
            fprintf(stderr, "%8" PRId64 " #%-2u %s\n", sim->now - start_of_time, node->index,
                effect->text);
        break;
    case CLUSTER_EFFECT_SLOTS:
    case CLUSTER_EFFECT_STATE:
    case CLUSTER_EFFECT_PUBLISH:
        break;
    }
}

void sim_apply_effects(struct sim *sim, unsigned index)
{
    struct sim_node *node = &sim->nodes[index];
    struct cluster_effect effect;
    while (cluster_next_effect(node->cluster, &effect))
        sim_apply_effect(sim, node, &effect);
}

bool sim_set_slot(struct sim *sim, unsigned node, unsigned slot, enum cluster_setslot action,
    unsigned other, struct error *error)
{
    const struct node_id id = *cluster_my_id(sim_cluster(sim, other));
    bool done = cluster_set_slot(
        sim_cluster(sim, node), slot, action, bytes_of(id.text), sim_now(sim), error);
    sim_apply_effects(sim, node);
    return done;
}

static bool sim_is_redis(const struct sim_node *node)
{
    return (node->sim->options.redis >> node->index % 32 & 1) != 0;
}

/* A node with the rules of redis-server takes a message. */
static void sim_receive_as_redis(struct sim_node *node, uint64_t link, struct packet *packet)
{
    struct cluster *cluster = node->cluster;
    struct node_id failed[SIM_NODES_MAX];
    unsigned count = 0;
    cr_assert_geq(packet->len, MESSAGE_HEADER_SIZE, "redis-server has got a compact message");
    packet->data[AT_FLAGS] &= (char)~(MESSAGE_NO_ELECTION | MESSAGE_COMPACT);
    for (size_t i = 0; i < cluster->nodes.count; i++) {
        struct cluster_node *other = cluster->nodes.items[i];
        other->lease_granted = 0;
        if (node_votes(other) && node_is_failed(other) &&
            node->sim->now - other->fail_time <= 2 * node->sim->options.node_timeout)
            failed[count++] = other->id;
    }
    cluster_receive(cluster, link, packet->data, packet->len, node->sim->now);
    for (unsigned i = 0; i < count; i++) {
        struct cluster_node *other = nodes_find(&cluster->nodes, &failed[i]);
        if (other != NULL && node_votes(other) && !node_is_failed(other)) {
            other->flags |= NODE_FAIL;
            cluster_changed(cluster);
        }
    }
}

static void sim_deliver_packet(
    struct sim *sim, struct connection *connection, unsigned side, struct packet *packet)
{
    struct sim_node *node = &sim->nodes[connection->node[side]];
    uint64_t link = connection->link[side];
    switch (packet->kind) {
    case PACKET_ACCEPT:
        connection->link[side] = cluster_link_accepted(
            node->cluster, sim->nodes[connection->node[!side]].ip, node->ip, sim->now);
        sim_add_link(node, connection->link[side], connection);
        break;
    case PACKET_CONNECTED:
        cluster_link_connected(node->cluster, link, sim->now);
        break;
    case PACKET_DATA:
        if (sim_is_redis(&sim->nodes[connection->node[!side]]))
            packet->data[AT_FLAGS] &= (char)~MESSAGE_COMPACT;
        if (sim_is_redis(node))
            sim_receive_as_redis(node, link, packet);
        else
            cluster_receive(node->cluster, link, packet->data, packet->len, sim->now);
        break;
    case PACKET_CLOSE:
        sim_close_side(sim, connection, side, false);
        cluster_link_closed(node->cluster, link, sim->now);
        break;
    case PACKET_RESET:
        sim_close_side(sim, connection, side, false);
        cluster_link_broken(node->cluster, link, sim->now);
        break;
    case PACKET_REFUSED:
        sim_close_side(sim, connection, side, false);
        cluster_link_refused(node->cluster, link, sim->now);
        break;
    }
    if (cluster_is_urgent(node->cluster))
        sim_apply_effects(sim, node->index);
}

/* Delivers all packets that have arrived by now, and then applies the effects once, as the bus
 * thread does. */
static void sim_deliver_arrived(struct sim *sim, struct connection *connection, unsigned direction)
{
    struct pipe *pipe = &connection->pipes[direction];
    unsigned from = connection->node[direction], side = !direction;
    struct sim_node *target = &sim->nodes[connection->node[side]];
    pipe->scheduled = false;
    while (pipe->head != NULL) {
        int64_t when = pipe->head->arrives;
        if (connection->open[side] && (sim->cut[from][target->index] || target->paused))
            when = sim->now + RETRY;
        if (when > sim->now) {
            pipe->scheduled = true;
            sim_add_event(sim, when, EVENT_PUMP, direction, connection);
            break;
        }
        struct packet *packet = sim_take_packet(pipe);
        if (connection->open[side] && target->cluster != NULL)
            sim_deliver_packet(sim, connection, side, packet);
        free(packet);
    }
    if (target->cluster != NULL)
        sim_apply_effects(sim, target->index);
}

/* ---- Replication ---- */

static bool sim_reaches_primary(struct sim *sim, const struct sim_node *node)
{
    const struct sim_node *primary = &sim->nodes[node->primary];
    return primary->cluster != NULL && !primary->paused && !sim->cut[node->index][primary->index] &&
           !sim->cut[primary->index][node->index];
}

static void sim_copy_primary(struct sim *sim, struct sim_node *node)
{
    const struct sim_node *primary = &sim->nodes[node->primary];
    if (!sim_reaches_primary(sim, node)) {
        node->sync_since = 0;
        return;
    }
    node->primary_lost_data =
        primary->lost_data && node->has_data && primary->offset < node->offset;
    if (node->primary_lost_data)
        return;
    if (node->sync_since == 0)
        node->sync_since = sim->now;
    if (sim->now - node->sync_since < SYNC_TIME)
        return;
    node->heard = sim->now;
    node->has_data = true;
    node->lost_data = primary->lost_data;
    node->offset = primary->offset;
    node->keys = primary->keys;
}

static void sim_step_replication(struct sim *sim)
{
    /* Replicas first, so that they are one step behind their primary. */
    for (unsigned i = 0; i < sim->options.nodes; i++) {
        struct sim_node *node = &sim->nodes[i];
        if (node->cluster != NULL && !node->paused && node->follows)
            sim_copy_primary(sim, node);
    }
    for (unsigned i = 0; i < sim->options.nodes; i++) {
        struct sim_node *node = &sim->nodes[i];
        if (node->cluster != NULL && !node->paused && !node->follows &&
            sim->now >= node->writes_paused_until && cluster_is_ok(node->cluster)) {
            node->offset += sim_random(sim, 100);
            node->has_data = true;
        }
    }
    sim_add_event(sim, sim->now + REPLICATION_STEP, EVENT_REPLICATION, 0, NULL);
}

static struct cluster_replication sim_replication_state(void *context)
{
    const struct sim_node *node = context;
    bool refuses =
        node->disk == SIM_DISK_FULL || (node->disk == SIM_DISK_READ_ONLY && !node->follows);
    return (struct cluster_replication){
        .offset = node->has_data || !node->follows ? node->offset : 0,
        .has_data = node->has_data,
        .primary_lost_data = node->primary_lost_data,
        .link_up = node->heard != 0 && node->sync_since != 0,
        .age = node->heard != 0 ? node->sim->now - node->heard : -1,
        .disk_failed_ms = refuses ? node->sim->now - node->disk_since : 0,
        .disk_stalled_ms = node->disk == SIM_DISK_HANGS ? node->sim->now - node->disk_since : 0,
        .has_unsaved_promotion = node->has_unsaved_promotion,
        .behind = node->behind,
        .is_stopping = node->is_stopping,
    };
}

static void sim_random_bytes(void *context, void *out, size_t len)
{
    struct sim_node *node = context;
    for (size_t i = 0; i < len; i++)
        ((uint8_t *)out)[i] = (uint8_t)sim_next_random(node->sim);
}

static size_t sim_count_keys(void *context, unsigned slot)
{
    const struct sim_node *node = context;
    return slot_set_has(&node->keys, slot);
}

static bool sim_can_save(void *context)
{
    return ((const struct sim_node *)context)->disk != SIM_DISK_READ_ONLY;
}

static bool sim_has_unsaved_conf(void *context)
{
    return ((const struct sim_node *)context)->is_unsaved;
}

static bool sim_has_replica(void *context, const char *ip, int port, bool online)
{
    return true; /* PSYNC is not simulated */
}

static size_t sim_count_all_keys(void *context)
{
    const struct sim_node *node = context;
    return slot_set_count(&node->keys);
}

/* ---- Time ---- */

static void sim_run_event(struct sim *sim, const struct event *event)
{
    struct sim_node *node = &sim->nodes[event->node];
    switch (event->kind) {
    case EVENT_TICK:
        sim_add_event(sim, sim->now + TICK, EVENT_TICK, event->node, NULL);
        if (node->cluster == NULL || node->paused)
            return;
        if (sim->now - node->last_tick >= cluster_tick_interval(node->cluster)) {
            node->last_tick = sim->now;
            cluster_tick(node->cluster, sim->now);
            sim_apply_effects(sim, event->node);
        }
        if (sim->now / SYNC_INTERVAL != (sim->now - TICK) / SYNC_INTERVAL)
            sim_sync_config(node);
        return;
    case EVENT_PUMP:
        sim_deliver_arrived(sim, event->connection, event->node);
        return;
    case EVENT_CONNECT:
        sim_accept_connection(sim, event->connection);
        return;
    case EVENT_REPLICATION:
        sim_step_replication(sim);
        return;
    case EVENT_PAUSED:
        if (node->cluster == NULL)
            return;
        cluster_writes_paused(node->cluster, true, sim->now);
        sim_apply_effects(sim, event->node);
        return;
    }
}

bool sim_takes_writes(struct sim *sim, unsigned index)
{
    const struct sim_node *node = &sim->nodes[index];
    return sim_runs(sim, index) && sim_owns_slots(sim, index) && cluster_is_ok(node->cluster) &&
           sim->now >= node->writes_paused_until && sim->now < cluster_lease_end(node->cluster);
}

/* The source of a slot move redirects clients for keys that it doesn't have. So with the last key
 * it has sent away, it takes no write for the slot, although it may not know the new owner yet. */
static bool sim_slot_has_two_writers(struct sim *sim, unsigned slot)
{
    unsigned writers = 0, first = 0;
    for (unsigned i = 0; i < sim->options.nodes; i++) {
        const struct cluster *cluster = sim->nodes[i].cluster;
        if (!sim_takes_writes(sim, i) || cluster->slots.owner[slot] != cluster->myself ||
            (cluster->slots.migrating_to[slot] != NULL && !sim_has_keys(sim, i, slot)))
            continue;
        if (writers++ == 0)
            first = i;
        else if (sim->doubled == 0 && getenv("SIM_LOG") != NULL)
            fprintf(stderr, "%8" PRId64 " #%u and #%u take writes for slot %u\n",
                sim->now - start_of_time, first, i, slot);
    }
    return writers > 1;
}

/* Runs for every event. A sanitizer would check each byte, and keep the compiler from vectorizing
 * the loop. */
__attribute__((no_sanitize("address", "undefined"), noinline)) static void sim_add_writer(
    const struct slot_set *slots, struct slot_set *restrict taken, struct slot_set *restrict twice)
{
    for (size_t byte = 0; byte < sizeof(slots->bits); byte++) {
        twice->bits[byte] |= taken->bits[byte] & slots->bits[byte];
        taken->bits[byte] |= slots->bits[byte];
    }
}

static bool sim_has_two_writers(struct sim *sim)
{
    struct slot_set taken = {}, twice = {};
    for (unsigned i = 0; i < sim->options.nodes; i++)
        if (sim_takes_writes(sim, i))
            sim_add_writer(&sim->nodes[i].cluster->myself->slots, &taken, &twice);
    static const struct slot_set none;
    if (memcmp(&twice, &none, sizeof(none)) == 0)
        return false;
    for (unsigned slot = 0; slot < SLOT_COUNT; slot++)
        if (slot_set_has(&twice, slot) && sim_slot_has_two_writers(sim, slot))
            return true;
    return false;
}

struct slot_set *sim_granted(struct sim *sim)
{
    return &sim->granted;
}

int64_t sim_doubled(const struct sim *sim)
{
    return sim->doubled;
}

/* Between two events nothing changes but the time. */
static void sim_move_time(struct sim *sim, int64_t to)
{
    if (to > sim->now && !sim->options.is_idle && sim_has_two_writers(sim))
        sim->doubled += to - sim->now;
    sim->now = to;
}

void sim_run(struct sim *sim, int64_t ms)
{
    int64_t end = sim->now + ms;
    while (sim->event_count > 0 && sim->events[0].time <= end) {
        struct event event = sim_take_event(sim);
        sim_move_time(sim, event.time);
        sim_run_event(sim, &event);
        cr_assert(sim->options.is_idle || !sim_has_conflict(sim),
            "seed %" PRIu64 ", at %" PRId64 " ms: %s", sim->options.seed, sim->now - start_of_time,
            sim->reason);
    }
    sim_move_time(sim, end);
}

bool sim_run_until(
    struct sim *sim, bool (*holds)(struct sim *sim, void *context), void *context, int64_t limit)
{
    enum { STEP = 10 };
    for (int64_t end = sim->now + limit; !holds(sim, context);) {
        if (sim->now >= end)
            return false;
        sim_run(sim, STEP);
    }
    return true;
}

/* ---- Nodes ---- */

static void sim_launch(struct sim *sim, unsigned index)
{
    struct sim_node *node = &sim->nodes[index];
    struct cluster_config config = {
        .node_timeout = sim->options.node_timeout,
        .require_full_coverage = true,
        .allow_replica_migration = true,
        .failover_on_disk_failure = true,
        .survives_failed_save = true,
        .replica_validity_factor = 10,
        .migration_barrier = sim->options.migration_barrier,
        .replica_ping_period = 10000,
        .listen = { .port = SIM_PORT, .bus_port = SIM_BUS_PORT },
    };
    struct cluster_host host = { node, sim_random_bytes, sim_replication_state, sim_count_keys,
        sim_count_all_keys, sim_can_save, sim_has_unsaved_conf, sim_has_replica };
    struct topology saved;
    struct error error = { "" };
    bool is_new = node->saved.len == 0;
    if (!is_new)
        cr_assert(topology_parse(buffer_bytes(&node->saved), &saved, &error),
            "seed %" PRIu64 ": %s", sim->options.seed, error.text);
    node->cluster = cluster_create(&config, &host, is_new ? NULL : &saved, sim->now, &error);
    cr_assert_not_null(node->cluster, "seed %" PRIu64 ": %s", sim->options.seed, error.text);
    if (!is_new)
        topology_free(&saved);
    sim_apply_effects(sim, index);
    cluster_verify_keys(node->cluster, sim->now);
    sim_apply_effects(sim, index);
}

static void sim_write_ip(char *ip, unsigned index)
{
    snprintf(ip, ADDRESS_IP_MAX, "10.0.%u.%u", index / 250, index % 250 + 1);
}

/* Gives each node the nodes.conf that it would have after sim_form. */
static void sim_write_formed_configs(struct sim *sim)
{
    unsigned count = sim->options.nodes, primaries = sim->options.primaries;
    struct node_id ids[SIM_NODES_MAX] = {};
    for (unsigned i = 0; i < count; i++) {
        for (unsigned digit = 0; digit < NODE_ID_LEN; digit++)
            ids[i].text[digit] = "0123456789abcdef"[sim_random(sim, 16)];
        unsigned shard = i % primaries;
        struct topology_node line = { .address = { .port = SIM_PORT, .bus_port = SIM_BUS_PORT },
            .flags = i == shard ? NODE_PRIMARY : NODE_REPLICA,
            .config_epoch = shard + 1 };
        sim_write_ip(line.address.ip, i);
        line.id = ids[i];
        line.shard_id = ids[shard];
        if (i == shard)
            slot_set_add_range(
                &line.slots, i * SLOT_COUNT / primaries, (i + 1) * SLOT_COUNT / primaries - 1);
        else
            line.primary = line.shard_id;
        for (unsigned at = 0; at < count; at++) {
            line.flags = (line.flags & ~(unsigned)NODE_MYSELF) | (at == i ? NODE_MYSELF : 0);
            topology_write_node(&sim->nodes[at].saved, &line, true);
        }
    }
}

/* Sets what the first PING and PONG on a connection would have set. */
static void sim_skip_greeting(struct sim *sim, struct connection *connection, uint64_t digest)
{
    struct sim_node *from = &sim->nodes[connection->node[0]],
                    *to = &sim->nodes[connection->node[1]];
    connection->open[1] = connection->established = true;
    connection->link[1] = cluster_link_accepted(to->cluster, from->ip, to->ip, sim->now);
    sim_add_link(to, connection->link[1], connection);
    struct cluster_link *out = links_find(from->cluster, connection->link[0]),
                        *in = links_find(to->cluster, connection->link[1]);
    links_set_sender(to->cluster, in, sim_node_seen_by(sim, to->index, from->index));
    out->connected = true;
    if (!sim_is_redis(from) && !sim_is_redis(to)) {
        out->peer = in->peer = LINK_PEER_COMPACT;
        out->digest = in->digest = digest;
    }
    struct cluster_node *node = out->node;
    node->flags |= NODE_EXTENSIONS | NODE_LIGHT_HEADER;
    node->knows_shards = node->refusals.was_up = true;
    node->answered = node->data_received = node->pong_received =
        sim->now - (int64_t)sim_random(sim, (uint64_t)sim->options.node_timeout / 2);
}

/* Connects all nodes without a message. */
static void sim_connect_all(struct sim *sim)
{
    struct message message = {};
    gossip_shorten(sim->nodes[0].cluster, &(struct cluster_link){}, &message, NULL, NULL);
    for (unsigned i = 0; i < sim->options.nodes; i++) {
        links_tick(sim->nodes[i].cluster);
        sim_apply_effects(sim, i);
        sim->nodes[i].cluster->lease = (struct lease){ .is_outdated = true };
    }
    for (size_t i = 0; i < sim->connection_count; i++)
        sim_skip_greeting(sim, sim->connections[i], message.digest);
}

struct sim *sim_create(const struct sim_options *options)
{
    struct sim *sim = memory_alloc_zeroed(1, sizeof(*sim));
    sim->options = *options;
    sim->random = options->seed * 0x2545f4914f6cdd1d + 1;
    sim->now = start_of_time;
    if (options->is_idle)
        sim_write_formed_configs(sim);
    for (unsigned i = 0; i < options->nodes; i++) {
        struct sim_node *node = &sim->nodes[i];
        node->sim = sim;
        node->index = i;
        node->powered = true;
        sim_write_ip(node->ip, i);
        sim_launch(sim, i);
        sim_add_event(sim, sim->now + (int64_t)sim_random(sim, TICK), EVENT_TICK, i, NULL);
    }
    sim_add_event(sim, sim->now, EVENT_REPLICATION, 0, NULL);
    if (options->is_idle)
        sim_connect_all(sim);
    return sim;
}

static void sim_free_packets(struct pipe *pipe)
{
    while (pipe->head != NULL)
        free(sim_take_packet(pipe));
}

void sim_free(struct sim *sim)
{
    for (size_t i = 0; i < sim->connection_count; i++) {
        sim_free_packets(&sim->connections[i]->pipes[0]);
        sim_free_packets(&sim->connections[i]->pipes[1]);
        free(sim->connections[i]);
    }
    for (unsigned i = 0; i < sim->options.nodes; i++) {
        cluster_free(sim->nodes[i].cluster);
        buffer_free(&sim->nodes[i].saved);
        buffer_free(&sim->nodes[i].synced);
        free(sim->nodes[i].by_link);
    }
    free(sim->connections);
    free(sim->events);
    free(sim);
}

static void sim_end_process(struct sim *sim, unsigned index, bool tell)
{
    struct sim_node *node = &sim->nodes[index];
    for (size_t i = 0; i < sim->connection_count; i++) {
        struct connection *connection = sim->connections[i];
        for (unsigned side = 0; side < 2; side++)
            if (connection->node[side] == index)
                sim_close_side(sim, connection, side, tell);
    }
    cluster_free(node->cluster);
    node->cluster = NULL;
    node->paused = node->follows = false;
    node->sync_since = node->heard = node->writes_paused_until = 0;
}

/* The kernel delivers what the process had sent. */
static void sim_deliver_last_writes(struct sim *sim, unsigned primary)
{
    for (unsigned i = 0; i < sim->options.nodes; i++) {
        struct sim_node *node = &sim->nodes[i];
        if (node->cluster != NULL && node->follows && node->primary == primary)
            sim_copy_primary(sim, node);
    }
}

void sim_kill(struct sim *sim, unsigned node)
{
    if (sim_runs(sim, node) && !sim->nodes[node].follows)
        sim_deliver_last_writes(sim, node);
    sim_end_process(sim, node, true);
}

void sim_cut_power(struct sim *sim, unsigned index)
{
    struct sim_node *node = &sim->nodes[index];
    sim_end_process(sim, index, false);
    node->powered = false;
    node->saved.len = 0;
    buffer_append(&node->saved, node->synced.data, node->synced.len);
}

void sim_lose_data(struct sim *sim, unsigned index)
{
    struct sim_node *node = &sim->nodes[index];
    node->has_data = false;
    node->lost_data = true;
    node->offset = 0;
    node->keys = (struct slot_set){};
}

/* A host that has power again resets all connections from before that are still open on the other
 * side. */
static void sim_reset_old_connections(struct sim *sim, unsigned index)
{
    for (size_t i = 0; i < sim->connection_count; i++) {
        struct connection *connection = sim->connections[i];
        for (unsigned side = 0; side < 2; side++)
            if (connection->node[side] == index && !connection->open[side] &&
                connection->established && connection->open[!side])
                sim_send_packet(sim, connection, side, PACKET_RESET, (struct bytes){});
    }
}

void sim_start(struct sim *sim, unsigned index)
{
    struct sim_node *node = &sim->nodes[index];
    bool was_powered = node->powered;
    node->powered = true;
    if (!was_powered)
        sim_reset_old_connections(sim, index);
    sim_launch(sim, index);
}

void sim_pause(struct sim *sim, unsigned node)
{
    sim->nodes[node].paused = true;
}

void sim_resume(struct sim *sim, unsigned node)
{
    sim->nodes[node].paused = false;
}

void sim_cut(struct sim *sim, unsigned from, unsigned to, bool cut)
{
    sim->cut[from][to] = cut;
}

void sim_isolate(struct sim *sim, unsigned node)
{
    for (unsigned i = 0; i < sim->options.nodes; i++)
        sim->cut[i][node] = sim->cut[node][i] = i != node;
}

void sim_heal(struct sim *sim)
{
    memset(sim->cut, 0, sizeof(sim->cut));
}

void sim_reset_connections(struct sim *sim, unsigned node)
{
    for (size_t i = 0; i < sim->connection_count; i++) {
        struct connection *connection = sim->connections[i];
        if ((connection->node[0] != node && connection->node[1] != node) || !connection->open[0] ||
            !connection->open[1] || connection->link[1] == 0)
            continue;
        sim_send_packet(sim, connection, 0, PACKET_RESET, (struct bytes){});
        sim_send_packet(sim, connection, 1, PACKET_RESET, (struct bytes){});
    }
}

void sim_refuse(struct sim *sim, unsigned node, bool refuse)
{
    sim->nodes[node].refuses = refuse;
    if (refuse)
        sim_reset_connections(sim, node);
}

void sim_set_disk(struct sim *sim, unsigned node, enum sim_disk disk)
{
    sim->nodes[node].disk = disk;
    sim->nodes[node].disk_since = sim->now;
    if (sim->nodes[node].is_unsaved && sim_is_up(sim, node))
        sim_save_config(&sim->nodes[node], true);
}

void sim_hold_back(struct sim *sim, unsigned node, bool behind)
{
    sim->nodes[node].behind = behind;
}

void sim_begin_shutdown(struct sim *sim, unsigned node)
{
    sim->nodes[node].is_stopping = true;
}

void sim_drop_connects(struct sim *sim, unsigned node, bool drop)
{
    sim->nodes[node].drops_connects = drop;
}

struct cluster *sim_cluster(struct sim *sim, unsigned node)
{
    return sim->nodes[node].cluster;
}

bool sim_runs(struct sim *sim, unsigned node)
{
    return sim->nodes[node].cluster != NULL && !sim->nodes[node].paused;
}

bool sim_is_up(struct sim *sim, unsigned node)
{
    return sim->nodes[node].cluster != NULL;
}

int64_t sim_now(const struct sim *sim)
{
    return sim->now;
}

unsigned sim_index(struct sim *sim, const struct node_id *id)
{
    for (unsigned i = 0; i < sim->options.nodes; i++) {
        if (sim->nodes[i].cluster != NULL &&
            node_id_equal(cluster_my_id(sim->nodes[i].cluster), id))
            return i;
        if (sim->nodes[i].cluster == NULL && sim->nodes[i].saved.len > 0 &&
            memmem(sim->nodes[i].saved.data, sim->nodes[i].saved.len, id->text, NODE_ID_LEN)) {
            struct topology topology;
            if (!topology_parse(buffer_bytes(&sim->nodes[i].saved), &topology, NULL))
                continue;
            bool found = false;
            for (size_t n = 0; n < topology.count; n++)
                found |= (topology.nodes[n].flags & NODE_MYSELF) != 0 &&
                         node_id_equal(&topology.nodes[n].id, id);
            topology_free(&topology);
            if (found)
                return i;
        }
    }
    cr_assert_fail("no node has the ID %s", id->text);
    return 0;
}

uint64_t sim_offset(struct sim *sim, unsigned node)
{
    return sim->nodes[node].offset;
}

bool sim_has_keys(struct sim *sim, unsigned node, unsigned slot)
{
    return slot_set_has(&sim->nodes[node].keys, slot);
}

void sim_set_keys(struct sim *sim, unsigned node, unsigned slot, bool keys)
{
    if (keys)
        slot_set_add(&sim->nodes[node].keys, slot);
    else
        slot_set_remove(&sim->nodes[node].keys, slot);
}

bool sim_writes_are_paused(struct sim *sim, unsigned node)
{
    return sim->now < sim->nodes[node].writes_paused_until;
}

const struct sim_options *sim_options(const struct sim *sim)
{
    return &sim->options;
}

char *sim_reason(struct sim *sim)
{
    return sim->reason;
}
