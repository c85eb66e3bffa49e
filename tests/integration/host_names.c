/* Nodes that announce a host name with cluster-announce-ip. */
#include "tests/support/bad_host.h"
#include "tests/support/choice.h"
#include "tests/support/cluster.h"
#include "tests/support/scratch.h"
#include "tests/support/wait.h"
#include <arpa/inet.h>
#include <signal.h>
#include <string.h>
#include <unistd.h>

TestSuite(host_names, .init = nodes_begin, .fini = nodes_end, .timeout = 120);

static bool all_know_name(struct cluster *cluster, struct node *node, const char *name)
{
    const char *address = scratch_printf("%s %s:", node_id(node), name);
    for (int i = 0; i < cluster->count; i++)
        if (strstr(node_text(cluster->nodes[i], "CLUSTER NODES"), address) == NULL)
            return false;
    return true;
}

static void fail_over_with_host_name(const char *name)
{
    struct cluster *cluster = cluster_start(3, 1, "%s", "");
    struct node *primary = cluster->nodes[0], *replica = cluster->nodes[3];
    for (int i = 0; i < cluster->count; i++) {
        node_expect(cluster->nodes[i], "OK", "CONFIG SET cluster-announce-ip %s", name);
        node_expect(cluster->nodes[i], "OK", "CONFIG REWRITE");
        wait_until(15000, all_know_name(cluster, cluster->nodes[i], name));
    }
    node_expect(primary, "OK", "SET b v");
    wait_until(20000, node_in_sync(replica, primary));
    node_kill(primary);
    node_restart(primary); /* without its data */
    wait_until(
        20000, strcmp(node_text(replica, "GET b"), "v") == 0 && node_in_sync(primary, replica));
}

Test(host_names, nodes_that_announce_a_host_name_fail_over, VARIANT_TEST)
{
    fail_over_with_host_name("localhost");
}

/* The empty label makes the lookup fail without a name server. */
Test(host_names, nodes_whose_host_name_does_not_resolve_fail_over, VARIANT_TEST)
{
    fail_over_with_host_name("no..name");
}

/* A listener with a full queue ignores further connections, as a host that is gone does. */
static void ignore_connections(const char *ip, int port)
{
    struct sockaddr_in address = { AF_INET, htons((uint16_t)port), { inet_addr(ip) } };
    int listener = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    setsockopt(listener, SOL_SOCKET, SO_REUSEADDR, &(int){ 1 }, sizeof(int));
    cr_assert_eq(bind(listener, (struct sockaddr *)&address, sizeof address), 0);
    cr_assert_eq(listen(listener, 0), 0);
    int filler = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    cr_assert_eq(connect(filler, (struct sockaddr *)&address, sizeof address), 0);
}

static void announce_name_at(struct node *node, const char *ip)
{
    node_add_config(node, "bind 127.0.0.1 %s\ncluster-announce-ip node.test\n", ip);
    node_restart(node);
}

static struct cluster *start_with_named_primary(const char *config)
{
    bad_host_begin((struct bad_host){ .test_ip = "127.0.0.2" });
    struct cluster *cluster = cluster_start(1, 1, "cluster-node-timeout 600000\n%s", config);
    bad_host_end();
    struct node *primary = cluster->nodes[0], *replica = cluster->nodes[1];
    node_kill(primary);
    announce_name_at(primary, "127.0.0.2");
    wait_until(20000, all_know_name(cluster, primary, "node.test") &&
                          strcmp(node_text(primary, "SET b v"), "OK") == 0);
    wait_until(
        20000, node_info_is(replica, "master_host", "node.test") && node_in_sync(replica, primary));
    return cluster;
}

Test(host_names, empty_stranger_at_the_old_address_causes_no_failover, VARIANT_TEST)
{
    struct cluster *cluster = start_with_named_primary("appendonly yes\nappendfsync always\n");
    struct node *primary = cluster->nodes[0], *replica = cluster->nodes[1];
    node_kill(primary);
    wait_until(20000, strstr(node_text(replica, "CLUSTER LINKS"), "from") == NULL);
    announce_name_at(primary, "127.0.0.3");
    wait_until(20000, strstr(node_text(replica, "CLUSTER LINKS"), "from") != NULL);
    struct node *stranger = node_start("cluster-enabled yes\n");
    node_expect(stranger, "OK", "CONFIG SET bind 127.0.0.2 port %d", node_port(primary));
    wait_until(
        20000, node_log_has(replica, "is not node") || node_log_has(replica, "tries to take over"));
    cr_expect_not(node_log_has(replica, "tries to take over"));
}

Test(host_names, empty_stranger_at_the_client_port_of_a_running_primary_causes_no_failover)
{
    struct cluster *cluster = cluster_start(1, 1, "cluster-node-timeout 600000\n");
    struct node *primary = cluster->nodes[0], *replica = cluster->nodes[1];
    struct node *stranger = node_start("cluster-enabled yes\n");
    node_expect(primary, "OK", "SET b v");
    wait_until(20000, node_in_sync(replica, primary));
    node_expect(primary, "OK", "CONFIG SET cluster-announce-port %d cluster-announce-bus-port %d",
        node_port(stranger), node_port(primary) + 10000);
    node_expect(primary, "OK", "CLUSTER MEET 127.0.0.1 %d", node_port(replica));
    wait_until(
        20000, node_log_has(replica, "is not node") || node_log_has(replica, "tries to take over"));
    cr_expect_not(node_log_has(replica, "tries to take over"));
}

/* The connections to the old address would hang for longer than the test may take. */
Test(host_names, empty_primary_at_a_new_address_is_replaced, VARIANT_TEST)
{
    struct cluster *cluster = start_with_named_primary("");
    struct node *primary = cluster->nodes[0], *replica = cluster->nodes[1];
    kill(node_pid(replica), SIGSTOP);
    node_kill(primary);
    ignore_connections("127.0.0.2", node_port(primary));
    ignore_connections("127.0.0.2", node_port(primary) + 10000);
    kill(node_pid(replica), SIGCONT);
    wait_until(20000, node_info_is(replica, "master_link_status", "down"));
    bad_host_change((struct bad_host){ .test_ip = "127.0.0.3" });
    announce_name_at(primary, "127.0.0.3");
    wait_until(30000, node_has_role(primary, "slave"));
    node_expect(replica, "v", "GET b");
}
