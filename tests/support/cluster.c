/* Learns everything about a cluster from the replies to INFO, CLUSTER INFO, CLUSTER NODES and
 * CLUSTER SLOTS, so that it works with any server. */
#include "tests/support/cluster.h"
#include "common/slot.h"
#include "tests/support/scratch.h"
#include "tests/support/shell.h"
#include "tests/support/wait.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { BATCH = 500, CREATE_LIMIT_MS = 60000, OK_LIMIT_MS = 30000 };

/* The nodes save nothing. That causes no warning for a cache. */
static const char cluster_config[] = "cluster-enabled yes\ncluster-node-timeout 2000\nmaxmemory "
                                     "100gb\nmaxmemory-policy allkeys-lru\n";

static struct cluster *cluster_vstart_nodes(
    unsigned redis, int primaries, int replicas, const char *config, va_list args)
{
    struct cluster *cluster = calloc(1, sizeof(*cluster));
    cr_assert_not_null(cluster);
    const char *lines = scratch_vprintf(config, args);
    cluster->primaries = primaries;
    cluster->replicas = replicas;
    cluster->count = primaries * (1 + replicas);
    for (int i = 0; i < cluster->count; i++) {
        cluster->nodes[i] = node_prepare_program(
            (redis >> i & 1) != 0 ? "redis-server" : NULL, "%s%s", cluster_config, lines);
        node_spawn(cluster->nodes[i], NULL);
    }
    for (int i = 0; i < cluster->count; i++)
        node_wait_ready(cluster->nodes[i], 15000);
    return cluster;
}

struct cluster *cluster_start_nodes(int primaries, int replicas, const char *config, ...)
{
    va_list args;
    va_start(args, config);
    struct cluster *cluster = cluster_vstart_nodes(0, primaries, replicas, config, args);
    va_end(args);
    return cluster;
}

struct cluster *cluster_start(int primaries, int replicas, const char *config, ...)
{
    va_list args;
    va_start(args, config);
    struct cluster *cluster = cluster_vstart_nodes(0, primaries, replicas, config, args);
    va_end(args);
    cluster_form(cluster, CLUSTER_BY_COMMANDS);
    return cluster;
}

struct cluster *cluster_start_mixed(
    unsigned redis, int primaries, int replicas, const char *config, ...)
{
    va_list args;
    va_start(args, config);
    struct cluster *cluster = cluster_vstart_nodes(redis, primaries, replicas, config, args);
    va_end(args);
    cluster_form(cluster, CLUSTER_BY_COMMANDS);
    return cluster;
}

struct node *cluster_add_node(struct cluster *cluster, const char *program)
{
    struct node *node = node_start_program(program, "%s", cluster_config);
    cluster->nodes[cluster->count++] = node;
    return node;
}

/* Whether all nodes know all others, and no handshake is left. */
static bool cluster_handshakes_are_done(struct cluster *cluster)
{
    for (int i = 0; i < cluster->count; i++) {
        const char *text = node_try(cluster->nodes[i], "CLUSTER NODES");
        int lines = 0;
        if (text == NULL || strstr(text, "handshake") != NULL)
            return false;
        for (const char *at = text; (at = strchr(at, '\n')) != NULL; at++)
            lines++;
        if (lines != cluster->count)
            return false;
    }
    return true;
}

static void cluster_send_meet(struct node *host, struct node *node)
{
    node_expect(host, "OK", "CLUSTER MEET 127.0.0.1 %d", node_port(node));
}

void cluster_meet_node(struct cluster *cluster, struct node *node)
{
    cluster_send_meet(cluster->nodes[0], node);
    wait_until(OK_LIMIT_MS, cluster_handshakes_are_done(cluster));
}

/* large: the primary that gets nearly all slots, or -1 for equal shares. */
static int cluster_first_slot(int primary, int primaries, int large)
{
    if (large < 0)
        return primary * SLOT_COUNT / primaries;
    return primary <= large ? primary * CLUSTER_FEW_SLOTS
                            : SLOT_COUNT - (primaries - primary) * CLUSTER_FEW_SLOTS;
}

static void cluster_form_by_commands(struct cluster *cluster, int large)
{
    int primaries = cluster->primaries;
    for (int i = 0; i < primaries; i++) {
        node_expect(cluster->nodes[i], "OK", "CLUSTER ADDSLOTSRANGE %d %d",
            cluster_first_slot(i, primaries, large),
            cluster_first_slot(i + 1, primaries, large) - 1);
        node_expect(cluster->nodes[i], "OK", "CLUSTER SET-CONFIG-EPOCH %d", i + 1);
    }
    for (int i = 1; i < cluster->count; i++)
        cluster_send_meet(cluster->nodes[0], cluster->nodes[i]);
    wait_until(OK_LIMIT_MS, cluster_handshakes_are_done(cluster));
    for (int i = primaries; i < cluster->count; i++) {
        struct node *primary = cluster->nodes[(i - primaries) / cluster->replicas];
        wait_until(10000,
            strcmp(node_text(cluster->nodes[i], "CLUSTER REPLICATE %s", node_id(primary)), "OK") ==
                0);
    }
}

static void cluster_form_by_tool(struct cluster *cluster, const char *before, const char *after)
{
    const char *addresses = "", *output;
    for (int i = 0; i < cluster->count; i++)
        addresses = scratch_printf("%s %s", addresses, node_address(cluster->nodes[i]));
    int status = shell_run(CREATE_LIMIT_MS, &output, "%s%s%s", before, addresses, after);
    cr_assert_eq(status, 0, "%s%s%s: exit status %d\n%s", before, addresses, after, status, output);
    if (strstr(before, "redis-cli") != NULL)
        cr_assert_not_null(strstr(output, "[OK] All 16384 slots covered."), "%s", output);
}

void cluster_form(struct cluster *cluster, enum cluster_tool tool)
{
    if (tool == CLUSTER_BY_COMMANDS)
        cluster_form_by_commands(cluster, -1);
    else if (tool == CLUSTER_BY_REDIS_CLI)
        cluster_form_by_tool(cluster,
            scratch_printf("redis-cli --cluster create --cluster-yes --cluster-replicas %d",
                cluster->replicas),
            "");
    else
        cluster_form_by_tool(cluster,
            scratch_printf("'%s' create --yes --replicas %d", console_path(), cluster->replicas),
            "");
    cluster_wait_ok(cluster, OK_LIMIT_MS);
}

void cluster_form_unevenly(struct cluster *cluster, int large)
{
    cluster_form_by_commands(cluster, large);
    cluster_wait_ok(cluster, OK_LIMIT_MS);
}

/* Sets ports[slot] to the port of the owner that the node knows, or to 0. Returns false where the
 * node does not answer. */
static bool cluster_read_owners(struct node *node, int *ports)
{
    redisReply *reply = client_command(node_client(node), "CLUSTER SLOTS");
    memset(ports, 0, SLOT_COUNT * sizeof(*ports));
    bool good = reply != NULL && reply->type == REDIS_REPLY_ARRAY;
    for (size_t i = 0; good && i < reply->elements; i++) {
        redisReply **row = reply->element[i]->element;
        for (long long slot = row[0]->integer; slot <= row[1]->integer; slot++)
            ports[slot] = (int)row[2]->element[1]->integer;
    }
    if (reply != NULL)
        freeReplyObject(reply);
    return good;
}

bool cluster_agrees_on_owners(struct cluster *cluster)
{
    int first[SLOT_COUNT], ports[SLOT_COUNT];
    bool have_first = false;
    for (int i = 0; i < cluster->count; i++) {
        if (!node_runs(cluster->nodes[i]))
            continue;
        if (!cluster_read_owners(cluster->nodes[i], ports))
            return false;
        if (!have_first)
            memcpy(first, ports, sizeof(first));
        have_first = true;
        for (int slot = 0; slot < SLOT_COUNT; slot++)
            if (ports[slot] == 0 || ports[slot] != first[slot])
                return false;
    }
    return have_first;
}

struct node *cluster_node_by_id(struct cluster *cluster, const char *id)
{
    for (int i = 0; i < cluster->count; i++) {
        struct node *node = cluster->nodes[i];
        if (node_runs(node) && strcmp(node_id(node), id) == 0)
            return node;
    }
    return NULL;
}

static struct node *cluster_node_by_port(struct cluster *cluster, int port)
{
    for (int i = 0; i < cluster->count; i++)
        if (node_port(cluster->nodes[i]) == port)
            return cluster->nodes[i];
    return NULL;
}

/* The same, from the first running node that answers. */
static bool cluster_read_any_owners(struct cluster *cluster, int *ports)
{
    for (int i = 0; i < cluster->count; i++)
        if (node_runs(cluster->nodes[i]) && cluster_read_owners(cluster->nodes[i], ports))
            return true;
    return false;
}

struct node *cluster_owner_of_slot(struct cluster *cluster, unsigned slot)
{
    int ports[SLOT_COUNT];
    return cluster_read_any_owners(cluster, ports) ? cluster_node_by_port(cluster, ports[slot])
                                                   : NULL;
}

struct node *cluster_owner_of_key(struct cluster *cluster, const char *key)
{
    return cluster_owner_of_slot(cluster, slot_of_key(bytes_of(key)));
}

const char *cluster_find_key(struct cluster *cluster, struct node *owner)
{
    const char *key = "a";
    for (char c = 'b'; cluster_owner_of_key(cluster, key) != owner; c++) {
        cr_assert_leq(c, 'z');
        key = scratch_printf("%c", c);
    }
    return key;
}

struct node *cluster_replica_of(struct cluster *cluster, struct node *primary)
{
    for (int i = 0; i < cluster->count; i++) {
        struct node *node = cluster->nodes[i];
        if (node_runs(node) && strcmp(node_role(node), "slave") == 0 &&
            node_info_number(node, "master_port") == node_port(primary))
            return node;
    }
    return NULL;
}

/* The node's line in a reply to CLUSTER NODES; "" where there is none. */
static const char *cluster_find_line(const char *text, struct node *node)
{
    const char *address = scratch_printf(" %s@", node_address(node));
    for (const char *line = text; line != NULL && *line != 0;) {
        size_t len = strcspn(line, "\n");
        const char *copy = scratch_copy(line, len);
        if (strstr(copy, address) != NULL)
            return copy;
        line += len + (line[len] != 0);
    }
    return "";
}

static bool cluster_line_has_flag(const char *line, const char *flag)
{
    char flags[256] = "", *rest = NULL;
    if (sscanf(line, "%*s %*s %255s", flags) != 1)
        return false;
    for (char *word = strtok_r(flags, ",", &rest); word != NULL; word = strtok_r(NULL, ",", &rest))
        if (strcmp(word, flag) == 0)
            return true;
    return false;
}

const char *cluster_nodes_line(struct node *observer, struct node *node)
{
    return cluster_find_line(node_try(observer, "CLUSTER NODES"), node);
}

bool cluster_sees(struct node *observer, struct node *node, const char *flag)
{
    return cluster_line_has_flag(cluster_nodes_line(observer, node), flag);
}

/* Whether the node is connected to all running nodes, and sees them without failure, and in the
 * role that they have. */
static bool cluster_node_sees_no_failure(
    struct cluster *cluster, struct node *node, const char *const *roles)
{
    const char *text = node_try(node, "CLUSTER NODES");
    for (int i = 0; i < cluster->count; i++) {
        if (!node_runs(cluster->nodes[i]))
            continue;
        const char *line = cluster_find_line(text, cluster->nodes[i]);
        if (!cluster_line_has_flag(line, roles[i]) || cluster_line_has_flag(line, "fail") ||
            cluster_line_has_flag(line, "fail?") || cluster_line_has_flag(line, "handshake") ||
            strstr(line, " disconnected") != NULL)
            return false;
    }
    return true;
}

static bool cluster_node_is_healthy(
    struct cluster *cluster, struct node *node, const char *const *roles)
{
    const char *state = info_field(node_try(node, "CLUSTER INFO"), "cluster_state");
    if (state == NULL || strcmp(state, "ok") != 0 ||
        !cluster_node_sees_no_failure(cluster, node, roles))
        return false;
    if (strcmp(node_role(node), "slave") != 0)
        return true;
    const char *link = info_field(node_try(node, "INFO replication"), "master_link_status");
    return link != NULL && strcmp(link, "up") == 0;
}

bool cluster_is_healthy(struct cluster *cluster)
{
    const char *roles[sizeof(cluster->nodes) / sizeof(*cluster->nodes)] = {};
    for (int i = 0; i < cluster->count; i++)
        if (node_runs(cluster->nodes[i]))
            roles[i] = node_role(cluster->nodes[i]);
    for (int i = 0; i < cluster->count; i++)
        if (node_runs(cluster->nodes[i]) &&
            !cluster_node_is_healthy(cluster, cluster->nodes[i], roles))
            return false;
    return cluster_agrees_on_owners(cluster);
}

void cluster_wait_ok(struct cluster *cluster, int limit_ms)
{
    if (wait_for(limit_ms, cluster_is_healthy(cluster)))
        return;
    for (int i = 0; i < cluster->count; i++)
        if (node_runs(cluster->nodes[i]))
            fprintf(stderr, "%s (%s):\n%s", node_address(cluster->nodes[i]),
                info_field(node_try(cluster->nodes[i], "CLUSTER INFO"), "cluster_state"),
                node_try(cluster->nodes[i], "CLUSTER NODES"));
    cr_assert_fail("after %d ms the cluster was not ok", limit_ms);
}

/* Writes or reads the keys of cluster_fill, in pipelines to their owners. Returns how many replies
 * are wrong. */
static int cluster_run_batches(struct cluster *cluster, const char *prefix, int count, bool write)
{
    int ports[SLOT_COUNT], wrong = 0;
    cr_assert(cluster_read_any_owners(cluster, ports), "no node answers CLUSTER SLOTS");
    for (int at = 0; at < count; at += BATCH) {
        struct node *owner[BATCH];
        int size = count - at < BATCH ? count - at : BATCH;
        for (int i = 0; i < size; i++) {
            char key[128];
            snprintf(key, sizeof(key), "%s%d", prefix, at + i);
            owner[i] = cluster_node_by_port(cluster, ports[slot_of_key(bytes_of(key))]);
            cr_assert_not_null(owner[i], "nobody serves the slot of %s", key);
            if (write)
                client_queue(node_client(owner[i]), "SET %s value-of-%s", key, key);
            else
                client_queue(node_client(owner[i]), "GET %s", key);
        }
        for (int i = 0; i < size; i++) {
            char expected[256];
            snprintf(expected, sizeof(expected), "value-of-%s%d", prefix, at + i);
            redisReply *reply = client_next_reply(node_client(owner[i]));
            wrong += reply == NULL || reply->str == NULL ||
                     strcmp(reply->str, write ? "OK" : expected) != 0;
            if (reply != NULL)
                freeReplyObject(reply);
        }
    }
    return wrong;
}

void cluster_fill(struct cluster *cluster, const char *prefix, int count)
{
    cr_assert_eq(cluster_run_batches(cluster, prefix, count, true), 0, "a write was refused");
}

int cluster_count_wrong(struct cluster *cluster, const char *prefix, int count)
{
    return cluster_run_batches(cluster, prefix, count, false);
}

int64_t cluster_count_keys(struct cluster *cluster)
{
    int64_t keys = 0;
    for (int i = 0; i < cluster->count; i++)
        if (node_runs(cluster->nodes[i]) && strcmp(node_role(cluster->nodes[i]), "master") == 0)
            keys += node_integer(cluster->nodes[i], "DBSIZE");
    return keys;
}

int cluster_first_port(const struct cluster *cluster)
{
    return node_port(cluster->nodes[0]);
}
