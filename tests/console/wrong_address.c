/* Nodes that announce the address of another server, as after their configuration was copied. */
#include "tests/support/expect_finding.h"
#include "tests/support/scratch.h"
#include "tests/support/wait.h"
#include <string.h>

TestSuite(wrong_address, .init = nodes_begin, .fini = nodes_end, .timeout = 120);

static const char config[] = "cluster-announce-ip 127.0.0.1\nrepl-diskless-sync-delay 0\n";
static const char refusal[] = "belongs to another node. Correct its cluster-announce-ip";

#define expect_refused(text, ...)                                                                  \
    cr_expect(slotctl(__VA_ARGS__) == 1 && slotctl_printed(text), "%s", slotctl_output)

static void announce(struct node *node, int port, int bus_port)
{
    node_expect(node, "OK", "CONFIG SET cluster-announce-port %d cluster-announce-bus-port %d",
        port, bus_port);
}

static void announce_port_of(struct node *node, struct node *other)
{
    announce(node, node_port(other), node_port(node) + 10000);
}

static void a_node_with_a_wrong_port_gets_no_keys(void)
{
    struct cluster *cluster = cluster_start(1, 0, "%s", config);
    struct node *owner = cluster->nodes[0], *standalone = node_start("requirepass other\n");
    struct node *node = cluster_add_node(cluster, NULL);
    int port = node_port(node);
    node_expect(owner, "OK", "SET {06S} v"); /* slot 0 */
    announce_port_of(node, standalone);
    expect_refused(refusal, "-p %d --yes replace %d %s", node_port(owner), node_port(owner),
        node_address(node));
    cluster_meet_node(cluster, node);
    expect_refused(
        refusal, "-p %d --yes --move-method keys reshard --to %s --range 0", port, node_id(node));

    node_expect(node, "OK", "CLUSTER REPLICATE %s", node_id(owner));
    wait_until(20000,
        node_in_sync(node, owner) && strstr(node_text(owner, "CLUSTER NODES"), "slave") != NULL);
    expect_refused(refusal, "-p %d --yes failover %s", port, node_id(node));
    expect_refused(refusal, "-p %d --yes failover %s --takeover", port, node_id(node));
    expect_refused(refusal, "-p %d --yes rolling true", port);
    node_expect(owner, "v", "GET {06S}");
}

TEST_BOTH(wrong_address, a_node_with_a_wrong_port_gets_no_keys, CASE_TEST)

Test(wrong_address, a_node_that_announces_another_cluster_is_not_added, CASE_TEST)
{
    struct node *ours = node_start_owner("%s", config), *theirs = node_start_owner("%s", config);
    struct node *node = node_start("cluster-enabled yes\n%s", config);
    announce(node, node_port(theirs), node_port(theirs) + 10000);
    expect_refused(refusal, "-p %d --yes add %s", node_port(ours), node_address(node));
    cr_expect_null(strstr(node_text(ours, "CLUSTER NODES"), node_id(theirs)));

    announce(node, node_port(node), node_port(theirs) + 10000);
    expect_refused("another node answers at the bus port", "-p %d --yes add %s", node_port(ours),
        node_address(node));
    cr_expect_null(strstr(node_text(theirs, "CLUSTER NODES"), node_id(ours)));
}

Test(wrong_address, restore_and_import_write_nothing_to_another_server, CASE_TEST)
{
    struct cluster *cluster = cluster_start(2, 0, "%s", config);
    struct node *standalone = node_start(""), *source = node_start("");
    node_expect(source, "OK", "SET {06S} v"); /* slot 0 */
    node_expect(source, "OK", "SAVE");
    announce_port_of(cluster->nodes[0], standalone);
    wait_until(20000,
        strstr(node_text(cluster->nodes[1], "CLUSTER NODES"), node_address(standalone)) != NULL);
    expect_refused("can't be written", "-p %d --yes restore %s", node_port(cluster->nodes[1]),
        node_path(source, "dump.rdb"));
    expect_refused("can't be written", "-p %d --yes import %s", node_port(cluster->nodes[1]),
        node_address(source));
    node_expect(standalone, "0", "DBSIZE");
}

Test(wrong_address, a_redis_replica_that_has_copied_another_server_does_not_take_over, CASE_TEST)
{
    setenv("SERVER", "redis-server", 1);
    struct cluster *cluster = cluster_start(1, 2, "%s", config);
    struct node *primary = cluster->nodes[0], *replica = cluster->nodes[1];
    struct node *standalone = node_start("repl-diskless-sync-delay 0\n");
    node_expect(primary, "OK", "SET k ours");
    node_expect(standalone, "OK", "SET k theirs");
    announce_port_of(primary, standalone);
    wait_until(20000, node_info_number(replica, "master_port") == node_port(standalone) &&
                          node_in_sync(replica, standalone));
    for (int seed = 0; seed < 2; seed++)
        expect_refused("has copied the data of another server",
            "-p %d --yes failover %s --takeover", node_port(cluster->nodes[seed]),
            node_id(replica));
    node_expect(primary, "ours", "GET k");
}

/* Redis keeps the IP address at which it was first met, but the other nodes don't use it. */
Test(wrong_address, an_outdated_ip_address_is_reported_but_prevents_no_failover, CASE_TEST)
{
    setenv("SERVER", "redis-server", 1);
    struct node *primary = node_start_owner("%sprotected-mode no\n", config);
    struct node *replica =
        node_start("cluster-enabled yes\nbind 127.0.0.1 127.0.0.2\nbind-source-addr 127.0.0.2\n");
    int port = node_port(primary);
    const char *id = node_id(replica);
    node_expect(primary, "OK", "CLUSTER MEET 127.0.0.2 %d", node_port(replica));
    wait_until(
        20000, strcmp(node_text(replica, "CLUSTER REPLICATE %s", node_id(primary)), "OK") == 0);
    node_kill(replica);
    node_add_config(
        replica, "protected-mode no\nbind 127.0.0.1 127.0.0.3\nbind-source-addr 127.0.0.3\n");
    node_restart(replica);
    expect_found(port, "wrong-address", "warning", "127.0.0.2");
    cr_expect(slotctl_printed("run CLUSTER MEET 127.0.0.3"), "%s", slotctl_output);
    wait_until(20000, node_in_sync(replica, primary));
    cr_expect_eq(slotctl("-p %d --yes failover %s", port, id), 0, "%s", slotctl_output);
}

static const char *config_for_ip(const char *ip)
{
    return scratch_printf(
        "bind 127.0.0.1 %s\nbind-source-addr %s\ncluster-announce-ip %s\n"
        "protected-mode no\nappendonly yes\nappendfsync always\ncluster-node-timeout "
        "2000\nrepl-diskless-sync-delay 0\n",
        ip, ip, ip);
}

static void a_primary_with_a_new_address_is_not_replaced(void)
{
    struct node *primary = node_start_owner("%s", config_for_ip("127.0.0.2"));
    struct node *replica = node_start("cluster-enabled yes\n%s", config_for_ip("127.0.0.2"));
    node_expect(primary, "OK", "CLUSTER MEET 127.0.0.2 %d", node_port(replica));
    wait_until(
        20000, strcmp(node_text(replica, "CLUSTER REPLICATE %s", node_id(primary)), "OK") == 0);
    wait_until(20000, node_in_sync(replica, primary));
    wait_until(20000, strstr(node_text(replica, "CLUSTER NODES"), " 0-16383") != NULL);
    node_expect(replica, "OK", "CLUSTER SAVECONFIG");
    node_kill(replica);
    node_expect(primary, "OK", "SET k v");
    node_kill(primary);
    for (int i = 0; i < 2; i++) {
        node_add_config(i == 0 ? primary : replica, "%s", config_for_ip("127.0.0.3"));
        node_restart(i == 0 ? primary : replica);
    }
    const char *both =
        scratch_printf("-h 127.0.0.3:%d,127.0.0.3:%d", node_port(replica), node_port(primary));
    cr_expect(wait_for(30000, slotctl_finds(both, "addresses-changed", "problem", "127.0.0.2")),
        "%s", slotctl_output);
    cr_expect_not(slotctl_printed("slots-not-served"), "%s", slotctl_output);
    cr_expect(slotctl_finds(scratch_printf("-h 127.0.0.3:%d", node_port(replica)),
                  "addresses-changed", "problem", ""),
        "the other address is remembered: %s", slotctl_output);

    node_expect(primary, "OK", "CLUSTER MEET 127.0.0.3 %d", node_port(replica));
    node_expect(replica, "OK", "CLUSTER MEET 127.0.0.3 %d", node_port(primary));
    wait_until(30000, node_in_sync(replica, primary));
    cr_expect_eq(node_integer(replica, "DBSIZE"), 1);
}

TEST_BOTH(wrong_address, a_primary_with_a_new_address_is_not_replaced, CASE_TEST)
