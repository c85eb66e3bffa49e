/* Writes a recording of a cluster that no machine here could run, for `slotctl replay`: primaries
 * with one replica each, in which a primary fails and its replica takes over. What the nodes say
 * has the form of Redis 7's answers.
 *
 * usage: large_recording NODES SECONDS FILE */
#include "common/buffer.h"
#include "common/slot.h"
#include "console/model/recording.h"
#include <stdio.h>
#include <stdlib.h>

enum {
    START = 1700000000, /* seconds since 1970 */
    NODE_MS = 5,        /* slotctl asks at most 200 nodes per second */
    FAIL_SECONDS = 2,   /* until the others call a node failed */
};

struct cluster {
    int nodes, shards; /* node i is the first primary of shard i, node i + shards its replica */
    int victim;        /* the primary that fails */
    int fails_at;      /* seconds from the start; never in the first round */
};

/* The first eight digits are those that slotctl shows. */
static void large_write_id(struct buffer *out, int node)
{
    buffer_printf(out, "%08x%032x", (unsigned)(node + 1) * 2654435761U, 0);
}

static void large_write_address(struct buffer *out, int node)
{
    buffer_printf(out, "10.0.%d.%d:6379", node / 250, node % 250 + 1);
}

static bool large_is_failed(const struct cluster *cluster, int node, int second)
{
    return node == cluster->victim && second >= cluster->fails_at + FAIL_SECONDS;
}

/* The victim's replica is a primary from then on. */
static bool large_is_replica(const struct cluster *cluster, int node, int second)
{
    return node >= cluster->shards && !large_is_failed(cluster, node - cluster->shards, second);
}

static void large_write_nodes(
    const struct cluster *cluster, int self, int second, struct buffer *out)
{
    long long now = (START + second) * 1000LL;
    for (int i = 0; i < cluster->nodes; i++) {
        int shard = i % cluster->shards;
        bool failed = large_is_failed(cluster, i, second),
             replica = large_is_replica(cluster, i, second);
        large_write_id(out, i);
        buffer_append_char(out, ' ');
        large_write_address(out, i);
        buffer_printf(out, "@16379 %s%s%s ", i == self ? "myself," : "",
            replica ? "slave" : "master",
            failed                                                ? ",fail"
            : i == cluster->victim && second >= cluster->fails_at ? ",fail?"
                                                                  : "");
        if (replica)
            large_write_id(out, shard);
        else
            buffer_append_char(out, '-');
        buffer_printf(out, " 0 %lld %d %s", i == self ? 0 : now - i % 10 * 100,
            i >= cluster->shards && !replica ? cluster->shards + 1 : shard + 1,
            failed ? "disconnected" : "connected");
        if (!replica && !failed)
            buffer_printf(out, " %d-%d", shard * SLOT_COUNT / cluster->shards,
                (shard + 1) * SLOT_COUNT / cluster->shards - 1);
        buffer_append_char(out, '\n');
    }
}

/* Some shards have more to do than others, and some are fuller. */
static void large_write_info(
    const struct cluster *cluster, int self, int second, struct buffer *out)
{
    int shard = self % cluster->shards;
    long long ops = 2000 + shard * 37 % 3000, memory = 400000000LL + shard * 7919LL % 500 * 1000000;
    buffer_printf(
        out, "redis_version:7.0.15\r\nuptime_in_seconds:%d\r\nrun_id:", 86400 * 90 + second);
    large_write_id(out, self);
    buffer_printf(out,
        "\r\nconnected_clients:%d\r\nmaxclients:10000\r\nused_memory:%lld\r\nused_memory_rss:%"
        "lld\r\n"
        "used_memory_peak:%lld\r\nmaxmemory:1000000000\r\nmaxmemory_policy:allkeys-lru\r\n"
        "total_commands_processed:%lld\r\nrdb_last_bgsave_status:ok\r\naof_last_write_status:ok\r\n"
        "loading:0\r\ndb0:keys=%lld,expires=10,avg_ttl=0\r\nmaster_repl_offset:%lld\r\n",
        20 + shard % 50, memory, memory + 20000000, memory, ops * second + 1000000000, memory / 200,
        second * ops * 80);
    if (large_is_replica(cluster, self, second))
        buffer_printf(out, "role:slave\r\nmaster_link_status:up\r\nslave_repl_offset:%lld\r\n",
            second * ops * 80);
    else
        buffer_append_text(out, "role:master\r\nconnected_slaves:1\r\n");
}

static void large_record_node(
    struct recording *recording, const struct cluster *cluster, int node, int64_t wall)
{
    struct buffer address = {}, text = {};
    int second = (int)(wall / 1000 - START);
    large_write_address(&address, node);
    buffer_terminate(&address);
    if (node == cluster->victim && second >= cluster->fails_at) {
        buffer_printf(&text, "7 %s: no answer", address.data); /* MODEL_NO_CONNECTION */
        recording_add(recording, RECORDING_TROUBLE, address.data, wall, buffer_bytes(&text));
    } else {
        recording_add(recording, RECORDING_PING, address.data, wall, BYTES("420"));
        large_write_nodes(cluster, node, second, &text);
        recording_add(recording, RECORDING_CLUSTER_NODES, address.data, wall, buffer_bytes(&text));
        text.len = 0;
        buffer_printf(
            &text, "cluster_state:ok\r\ncluster_current_epoch:%d\r\n", cluster->shards + 1);
        recording_add(recording, RECORDING_CLUSTER_INFO, address.data, wall, buffer_bytes(&text));
        text.len = 0;
        large_write_info(cluster, node, second, &text);
        recording_add(recording, RECORDING_INFO, address.data, wall, buffer_bytes(&text));
    }
    buffer_free(&address);
    buffer_free(&text);
}

int main(int argc, char **argv)
{
    int nodes = argc == 4 ? atoi(argv[1]) : 0, seconds = argc == 4 ? atoi(argv[2]) : 0;
    struct error error;
    if (nodes < 6 || nodes % 2 != 0 || seconds < 1) {
        fprintf(stderr, "usage: large_recording NODES SECONDS FILE\n");
        return 2;
    }
    int64_t round = nodes * NODE_MS > 1000 ? nodes * NODE_MS : 1000;
    struct cluster cluster = { nodes, nodes / 2, nodes / 4, seconds / 2 + (int)round / 1000 };
    struct recording *recording = recording_new(1);
    if (!recording_write_to(recording, argv[3], &error)) {
        fprintf(stderr, "large_recording: %s\n", error.text);
        return 1;
    }
    char fresh[20];
    snprintf(fresh, sizeof fresh, "%d", (int)round * 3 + 2000);
    for (int64_t wall = START * 1000LL; wall <= (START + seconds) * 1000LL; wall += round) {
        for (int i = 0; i < nodes; i++)
            large_record_node(recording, &cluster, i, wall + i * round / nodes);
        recording_add(recording, RECORDING_MERGE, "", wall + round - 1, bytes_of(fresh));
        recording_add(recording, RECORDING_ROUND, "", wall + round - 1, BYTES(""));
    }
    int code = recording_trouble(recording)[0] != '\0';
    recording_free(recording);
    return code;
}
