/* To separate the hosts, each gets a wrong hardware address for the other one. Then its packets
 * arrive and are ignored, without any error. */
#include "tests/support/hosts.h"

#include "common/slot.h"
#include "tests/support/scratch.h"
#include "tests/support/shell.h"
#include "tests/support/wait.h"
#include <fcntl.h>
#include <sched.h>
#include <stdlib.h>
#include <unistd.h>

enum { NODES = 4, PRIMARIES = 3 };

static int namespaces[HOSTS]; /* file descriptors */
static const char *const devices[HOSTS] = { "left", "right" };

const char *hosts_ip(int host)
{
    return scratch_printf("10.77.0.%d", host + 1);
}

void hosts_enter(int host)
{
    cr_assert_eq(setns(namespaces[host], CLONE_NEWNET), 0);
}

void hosts_run(int host, const char *command)
{
    const char *output;
    hosts_enter(host);
    cr_assert_eq(shell_run(10000, &output, "%s", command), 0, "%s: %s", command, output);
}

/* Makes a new namespace for the host, and enters it. */
static void hosts_open_namespace(int host)
{
    if (unshare(CLONE_NEWNET) != 0)
        cr_skip_test("this test needs the right to create network namespaces");
    namespaces[host] = open("/proc/self/ns/net", O_RDONLY | O_CLOEXEC);
}

static void hosts_start_network(int host)
{
    hosts_run(
        host, scratch_printf("ip link set lo up && ip addr add %s/24 dev %s && ip link set %s up",
                  hosts_ip(host), devices[host], devices[host]));
}

void hosts_create(void)
{
    for (int i = 0; i < HOSTS; i++)
        hosts_open_namespace(i);
    hosts_run(0, scratch_printf("ip link add %s type veth peer name %s netns /proc/%d/fd/%d",
                     devices[0], devices[1], (int)getpid(), namespaces[1]));
    for (int i = 0; i < HOSTS; i++)
        hosts_start_network(i);
}

void hosts_cut(void)
{
    for (int i = 0; i < HOSTS; i++)
        hosts_run(
            i, scratch_printf("ip neigh replace %s lladdr 02:00:00:00:00:01 nud permanent dev %s",
                   hosts_ip(!i), devices[i]));
}

void hosts_join(void)
{
    for (int i = 0; i < HOSTS; i++)
        hosts_run(i, scratch_printf("ip neigh del %s dev %s", hosts_ip(!i), devices[i]));
}

void hosts_reboot_first(void)
{
    int old = namespaces[0];
    hosts_open_namespace(0);
    int new = namespaces[0];
    namespaces[0] = old;
    hosts_run(
        0, scratch_printf("ip link set %s netns /proc/%d/fd/%d", devices[0], (int)getpid(), new));
    namespaces[0] = new;
    close(old);
    hosts_start_network(0);
    hosts_run(1, scratch_printf("ip neigh del %s dev %s", hosts_ip(0), devices[1]));
}

struct node *hosts_node(struct cluster *cluster, int number)
{
    hosts_enter(number != 0);
    return cluster->nodes[number];
}

static bool hosts_cluster_is_ok(struct cluster *cluster, int number)
{
    const char *info = node_text(hosts_node(cluster, number), "CLUSTER INFO");
    return strstr(info, "cluster_state:ok") != NULL &&
           info_number(info, "cluster_known_nodes") == cluster->count;
}

/* Whether one of the nodes 0 and 3 is the primary, and the other its replica. */
static bool hosts_pair_is_ok(struct cluster *cluster)
{
    bool linked = false, leads = false;
    for (int i = 0; i < NODES; i += NODES - 1) {
        struct node *node = hosts_node(cluster, i);
        leads |=
            node_info_is(node, "role", "master") && node_info_is(node, "connected_slaves", "1");
        linked |= node_info_is(node, "master_link_status", "up");
    }
    return leads && linked;
}

void hosts_wait_ok(struct cluster *cluster, int limit_ms)
{
    for (int i = 0; i < cluster->count; i++)
        wait_until(limit_ms, hosts_cluster_is_ok(cluster, i));
    wait_until(limit_ms, hosts_pair_is_ok(cluster));
}

struct cluster *hosts_start_cluster(const char *program, const char *program_0, int node_timeout_ms,
    const char *config, const char *config_0)
{
    struct cluster *cluster = calloc(1, sizeof(*cluster));
    cr_assert_not_null(cluster);
    cluster->count = NODES;
    for (int i = 0; i < NODES; i++) {
        hosts_enter(i != 0);
        cluster->nodes[i] = node_start_program(i == 0 ? program_0 : program,
            "bind 127.0.0.1 %s\nprotected-mode no\ncluster-enabled yes\n"
            "cluster-node-timeout %d\n%s%s",
            hosts_ip(i != 0), node_timeout_ms, config, i == 0 ? config_0 : "");
        if (i < PRIMARIES)
            node_expect(cluster->nodes[i], "OK", "CLUSTER ADDSLOTSRANGE %d %d",
                i * SLOT_COUNT / PRIMARIES, (i + 1) * SLOT_COUNT / PRIMARIES - 1);
    }
    const char *id = node_id(hosts_node(cluster, 0));
    for (int i = 1; i < NODES; i++)
        node_expect(cluster->nodes[0], "OK", "CLUSTER MEET %s %d", hosts_ip(1),
            node_port(cluster->nodes[i]));
    struct node *replica = hosts_node(cluster, NODES - 1);
    wait_until(20000, strcmp(node_text(replica, "CLUSTER REPLICATE %s", id), "OK") == 0);
    hosts_wait_ok(cluster, 20000);
    return cluster;
}
