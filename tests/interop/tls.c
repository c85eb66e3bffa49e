/* TLS with other programs: a cluster of slotd and another server that have no plain ports, and
 * redis-cli, redis-benchmark and client libraries in it. */
#include "tests/support/choice.h"
#include "tests/support/node.h"
#include "tests/support/pki.h"
#include "tests/support/scratch.h"
#include "tests/support/shell.h"
#include "tests/support/tls_client.h"
#include "tests/support/wait.h"
#include <unistd.h>

TestSuite(tls_interop, .init = nodes_begin, .fini = nodes_end, .timeout = 120);

/* Nodes 0 and 1 are primaries, 2 and 3 their replicas; 1 and 2 are the other server. */
enum { NODES = 4, KEY_SLOT = 15495 /* of "a" */ };
static struct node *nodes[NODES];
static struct tls_client *clients[NODES];
static const char *ids[NODES];

#define ask(node, ...) tls_client_ask(clients[node], __VA_ARGS__)
#define expect_ok(node, ...) cr_assert_str_eq(ask(node, __VA_ARGS__), "+OK\r\n")
#define wait_reply(node, command, part) wait_until(30000, strstr(ask(node, command), part))
#define expect_program(part, ...)                                                                  \
    do {                                                                                           \
        const char *output;                                                                        \
        int code = shell_run(60000, &output, __VA_ARGS__);                                         \
        cr_assert(code == 0 && strstr(output, part), "%s", output);                                \
    } while (0)

static void start_cluster(const char *other)
{
    const char *files = pki_begin();
    for (int i = 0; i < NODES; i++) {
        nodes[i] = node_prepare_program(i == 1 || i == 2 ? other : NULL,
            "cluster-enabled yes\ntls-cluster yes\ntls-replication yes\nrepl-diskless-sync-delay "
            "0\n"
            "cluster-allow-replica-migration no\ncluster-node-timeout 5000\n%s",
            files);
        node_add_config(nodes[i], "port 0\ntls-port %d\n", node_port(nodes[i]));
        node_spawn(nodes[i], NULL);
    }
    for (int i = 0; i < NODES; i++) {
        int port = node_port(nodes[i]);
        wait_until(20000, strstr(tls_ask(port, "DBSIZE", .certificate = "node"), ":0"));
        clients[i] = tls_client_open(port, .certificate = "node");
        ids[i] = scratch_copy(ask(i, "CLUSTER MYID") + 5, 40);
        expect_ok(i, "CLUSTER SET-CONFIG-EPOCH %d", i + 1);
        for (int j = 0; j < i; j++)
            expect_ok(i, "CLUSTER MEET 127.0.0.1 %d", node_port(nodes[j]));
    }
    expect_ok(0, "CLUSTER ADDSLOTSRANGE 0 8191");
    expect_ok(1, "CLUSTER ADDSLOTSRANGE 8192 16383");
    for (int i = 0; i < NODES; i++)
        wait_reply(i, "CLUSTER INFO", "cluster_state:ok");
    for (int i = 2; i < NODES; i++)
        expect_ok(i, "CLUSTER REPLICATE %s", ids[i - 2]);
    for (int i = 2; i < NODES; i++)
        wait_reply(i, "INFO replication", "master_link_status:up");
}

static void move_key(int from, int to)
{
    expect_ok(to, "CLUSTER SETSLOT %d IMPORTING %s", KEY_SLOT, ids[from]);
    expect_ok(from, "CLUSTER SETSLOT %d MIGRATING %s", KEY_SLOT, ids[to]);
    expect_ok(from, "MIGRATE 127.0.0.1 %d a 0 60000", node_port(nodes[to]));
    expect_ok(to, "CLUSTER SETSLOT %d NODE %s", KEY_SLOT, ids[to]);
    expect_ok(from, "CLUSTER SETSLOT %d NODE %s", KEY_SLOT, ids[to]);
    const char *moved =
        scratch_printf("-MOVED %d 127.0.0.1:%d\r\n", KEY_SLOT, node_port(nodes[to]));
    for (int i = 0; i < NODES; i++)
        wait_reply(i, "GET a", i == to ? "value" : moved);
}

static void share_a_cluster(const char *other)
{
    start_cluster(other);
    const char *cli = scratch_printf("redis-cli -c %s -p %d", pki_options(), node_port(nodes[0]));
    expect_program("OK", "%s SET a value", cli);
    expect_program("requests per second",
        "redis-benchmark %s -p %d -q -n 500 -c 4 -P 8 -d 100 GET b", pki_options(),
        node_port(nodes[0]));
    move_key(1, 0);
    wait_reply(2, "DBSIZE", ":1");
    move_key(0, 1);
    wait_reply(3, "DBSIZE", ":1");
    expect_ok(3, "CLUSTER FAILOVER TAKEOVER");
    wait_reply(1, "INFO replication", "master_link_status:up");
    wait_reply(0, "GET a", scratch_printf(":%d\r\n", node_port(nodes[3])));
    expect_program("value", "%s GET a", cli);
}

Test(tls_interop, shares_a_cluster_with_redis_7)
{
    share_a_cluster("redis-server");
}

Test(tls_interop, shares_a_cluster_with_redis_8, LONG_TEST)
{
    share_a_cluster(node_find_peer("redis"));
}

Test(tls_interop, shares_a_cluster_with_valkey, LONG_TEST)
{
    share_a_cluster(node_find_peer("valkey"));
}

/* program gets the port, the CA and the certificate, and prints the values of "a" and "b", which
 * are on different nodes. */
static void run_library(const char *is_installed, const char *program)
{
    if (shell_run(60000, NULL, "%s", is_installed) != 0)
        cr_skip_test("the client library is not installed");
    start_cluster(NULL);
    expect_program(
        "1 2", "%s %d %s %s", program, node_port(nodes[0]), pki_path("ca"), pki_path("node"));
}

Test(tls_interop, serves_redis_py, LONG_TEST)
{
    run_library("/usr/bin/python3 -c 'import redis.cluster'",
        "/usr/bin/python3 -c 'import redis.cluster, sys; port, ca, own = sys.argv[1:]\n"
        "r = redis.cluster.RedisCluster(host=\"127.0.0.1\", port=int(port), ssl=True, "
        "ssl_ca_certs=ca, ssl_certfile=own, ssl_keyfile=own)\n"
        "print(r.incrby(\"a\", 1), r.incrby(\"b\", 2))'");
}

Test(tls_interop, serves_ioredis, LONG_TEST)
{
    const char *node =
        scratch_printf("env NODE_PATH=%s/build/clients/node_modules node", getcwd(NULL, 0));
    run_library(scratch_printf("%s -e 'require(\"ioredis\")'", node),
        scratch_printf(
            "%s -e 'const [port, ca, own] = process.argv.slice(1), read = "
            "require(\"fs\").readFileSync;"
            "const r = new (require(\"ioredis\").Cluster)([{ host: \"127.0.0.1\", port }],"
            "{ slotsRefreshTimeout: 60000, redisOptions: { tls: { ca: read(ca), "
            "cert: read(own), key: read(own) } } });"
            "Promise.all([r.incrby(\"a\", 1), r.incrby(\"b\", 2)])"
            ".then(v => { console.log(v.join(\" \")); process.exit(0) })'",
            node));
}
