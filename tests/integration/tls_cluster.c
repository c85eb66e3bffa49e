/* TLS between nodes: replication, the cluster bus and MIGRATE, and the change of a running
 * cluster. */
#include "tests/support/cluster.h"
#include "tests/support/file.h"
#include "tests/support/pki.h"
#include "tests/support/raw.h"
#include "tests/support/scratch.h"
#include "tests/support/tls_client.h"
#include "tests/support/wait.h"
#include "tests/support/writer.h"

TestSuite(tls_cluster, .init = nodes_begin, .fini = nodes_end, .timeout = 120);

#define AS_NODE .certificate = "node"

static int tls_port(struct node *node)
{
    return atoi(strchr(node_text(node, "CONFIG GET tls-port"), ' '));
}

Test(tls_cluster, replica_syncs_and_follows)
{
    const char *files = pki_begin(), *own = pki_make("replica", .password = "secret");
    int port = port_reserve();
    struct node *primary = node_start(
        "tls-port %d\nio-threads 2\nrepl-diskless-sync-delay 0\nenable-debug-command yes\n"
        "rdbcompression no\nrequirepass secret\ntls-auth-clients-user CN\n"
        "user replica on +@all\nuser default on nopass +@all ~* &*\n%s",
        port, files);
    node_expect(primary, "OK", "DEBUG POPULATE 2000 key 1000");
    struct node *replica = node_start("tls-replication yes\ntls-client-cert-file %s\n"
                                      "tls-client-key-file %s\ntls-client-key-file-pass secret\n"
                                      "replicaof 127.0.0.1 %d\n%s",
        own, own, node_port(primary), files);
    wait_until(10000, node_log_has(replica, "the peer does not use TLS on this connection"));
    node_expect(replica, "OK", "REPLICAOF 127.0.0.1 %d", port);
    wait_until(20000, node_in_sync(replica, primary));
    cr_assert(strstr(node_text(primary, "CLIENT LIST TYPE replica"), "user=replica"));
    cr_assert_gt(node_info_number(replica, "tls_client_cert_expires_in_seconds"), 0);

    /* Both workers send to the replica, whose socket fills up and drains again. */
    struct writer *writer = writer_start_node(primary, &(struct writer_options){ .keys = 50 });
    writer_wait(writer, 200, 20000);
    node_pause(replica);
    for (int i = 0; i < 3; i++)
        node_expect(
            primary, "OK", "EVAL %s 1 large", "return redis.call('SET', KEYS[1], ('x'):rep(3e6))");
    node_resume(replica);
    node_expect(primary, "1", "WAIT 1 0");
    node_expect(primary, "1", "CLIENT KILL TYPE replica");
    writer_wait(writer, 200, 20000);
    writer_stop(writer);
    wait_until(20000, node_in_sync(replica, primary));
    cr_assert(node_same_data(primary, replica));
    cr_assert_eq(node_info_number(primary, "sync_full"), 1);

    pki_make("other", .issuer = "other", .is_ca = true);
    node_expect(replica, "OK", "CONFIG SET tls-ca-cert-file %s", pki_path("other"));
    node_expect(primary, "1", "CLIENT KILL TYPE replica");
    wait_until(
        10000, node_log_has(replica, "TLS failed: the peer's certificate (/CN=node) was issued"));
    wait_until(10000, node_log_has(primary, "does not trust the CA"));
}

static void set_all(struct cluster *cluster, const char *pairs)
{
    for (int i = 0; i < cluster->count; i++)
        node_expect(cluster->nodes[i], "OK", scratch_printf("CONFIG SET %s", pairs));
}

/* Whether every node tells clients of each kind the right port of every node. */
static bool ports_are_known(struct cluster *cluster)
{
    for (int i = 0; i < cluster->count; i++) {
        const char *plain = node_text(cluster->nodes[i], "CLUSTER NODES");
        const char *tls = tls_ask(tls_port(cluster->nodes[i]), "CLUSTER NODES", AS_NODE);
        for (int j = 0; j < cluster->count; j++) {
            struct node *node = cluster->nodes[j];
            if (!strstr(
                    plain, scratch_printf("%s 127.0.0.1:%d@", node_id(node), node_port(node))) ||
                !strstr(tls, scratch_printf("%s 127.0.0.1:%d@", node_id(node), tls_port(node))))
                return false;
        }
    }
    return true;
}

/* Returns when messages have gone both ways between the node and all others. */
static void wait_for_links(struct cluster *cluster, struct node *node)
{
    static int round;
    const char *channel = scratch_printf("round%d", ++round);
    for (int i = 0; i < 2 * cluster->count; i++) {
        struct node *from = i % 2 ? node : cluster->nodes[i / 2];
        struct node *to = i % 2 ? cluster->nodes[i / 2] : node;
        struct raw *raw =
            raw_open_subscriber(node_port(to), scratch_printf("SUBSCRIBE %s", channel));
        wait_until(20000, node_try(from, "PUBLISH %s x", channel) && raw_read_reply(raw, 20).len);
        raw_close(raw);
    }
}

static void switch_one_by_one(struct cluster *cluster, const char *value)
{
    set_all(cluster, "tls-cluster-transition yes");
    for (int i = 0; i < cluster->count; i++) {
        struct node *node = cluster->nodes[i];
        node_expect(node, "OK", "CONFIG SET tls-cluster %s tls-replication %s", value, value);
        wait_for_links(cluster, node);
        if (i == 0)
            wait_until(20000, ports_are_known(cluster)); /* with links of both kinds */
    }
    set_all(cluster, "tls-cluster-transition no");
    cluster_wait_ok(cluster, 30000);
    wait_until(20000, ports_are_known(cluster));
}

static void expect_redirects(struct cluster *cluster)
{
    struct node *asked = cluster->nodes[0], *owner = cluster->nodes[1];
    const char *key = cluster_find_key(cluster, owner);
    const char *tls_address = scratch_printf(" 127.0.0.1:%d\r\n", tls_port(owner));
    cr_assert(strstr(node_text(asked, "GET %s", key), node_address(owner)));
    struct tls_client *client = tls_client_open(tls_port(asked), AS_NODE);
    cr_assert(strstr(tls_client_ask(client, "GET %s", key), tls_address));
    const char *number = scratch_printf(":%d\r\n", tls_port(owner));
    cr_assert(strstr(tls_client_ask(client, "CLUSTER SLOTS"), number));
    cr_assert(
        strstr(tls_client_ask(client, "EVAL \"return redis.call('CLUSTER','SLOTS')\" 0"), number));
    cr_assert(strstr(node_text(asked, "CLUSTER SHARDS"),
        scratch_printf("port, %d, tls-port, %d,", node_port(owner), tls_port(owner))));

    /* A slot moves, by a tool that knows the plain ports, while a TLS client is blocked. */
    key = cluster_find_key(cluster, asked);
    int slot = (int)node_integer(asked, "CLUSTER KEYSLOT %s", key);
    const char *pop = scratch_printf("BLPOP {%s}list 0\r\n", key);
    node_expect(asked, "1000000", "SETRANGE %s 999999 x", key);
    tls_client_send(client, pop, strlen(pop));
    node_wait_blocked(asked, 1);
    node_expect(owner, "OK", "CLUSTER SETSLOT %d IMPORTING %s", slot, node_id(asked));
    node_expect(asked, "OK", "CLUSTER SETSLOT %d MIGRATING %s", slot, node_id(owner));
    node_expect(asked, "OK", "MIGRATE 127.0.0.1 %d %s 0 60000", node_port(owner), key);
    cr_assert(strstr(
        node_text(owner, "CLIENT LIST"), scratch_printf("laddr=127.0.0.1:%d", tls_port(owner))));
    cr_assert(
        strstr(tls_ask(tls_port(asked), scratch_printf("GET %s", key), AS_NODE), tls_address));
    node_expect(owner, "OK", "CLUSTER SETSLOT %d NODE %s", slot, node_id(owner));
    node_expect(asked, "OK", "CLUSTER SETSLOT %d NODE %s", slot, node_id(owner));
    cr_assert(strstr(tls_client_reply(client), tls_address));
    node_expect(owner, "1000000", "STRLEN %s", key);
}

/* tls-auth-clients is no, but the bus wants a certificate, also after a session on tls-port. */
static void expect_closed_bus(struct node *node, const char *files)
{
    int bus = node_port(node) + 10000;
    struct node *stranger = node_start("cluster-enabled yes\n%s", files);
    node_expect(stranger, "OK", "CLUSTER MEET 127.0.0.1 %d", node_port(node));
    wait_until(
        10000, node_log_has(node, "the peer does not use TLS, but this node has tls-cluster yes"));
    cr_assert_not(strstr(node_text(node, "CLUSTER NODES"), node_address(stranger)));
    node_expect(node, "OK", "CLUSTER MEET 127.0.0.1 %d", node_port(stranger));
    wait_until(
        10000, node_log_has(stranger, "the peer uses TLS, but this node has tls-cluster no"));
    node_kill(stranger);

    struct tls_client *client = tls_client_open(tls_port(node), .version = TLS1_2_VERSION);
    cr_assert(client->connected);
    cr_assert_not(
        tls_client_open(bus, .version = TLS1_2_VERSION, .session = SSL_get_session(client->ssl))
            ->connected);
    wait_until(10000, node_log_has(node, "the peer sent no certificate"));

    node_expect(node, "OK", "CONFIG SET tls-auth-clients optional"); /* for a stateful ticket */
    client = tls_client_open(tls_port(node), .version = TLS1_3_VERSION);
    cr_assert_str_eq(tls_client_ask(client, "PING"), "+PONG\r\n");
    SSL_SESSION *session = SSL_get_session(client->ssl);
    cr_assert_not(
        SSL_session_reused(tls_client_open(bus, .session = SSL_SESSION_dup(session))->ssl));
    cr_assert(SSL_session_reused(tls_client_open(tls_port(node), .session = session)->ssl));
    node_expect(node, "OK", "CONFIG SET tls-auth-clients no");
}

Test(tls_cluster, changes_to_tls_and_back_without_downtime)
{
    const char *files = pki_begin();
    struct cluster *cluster = cluster_start(2, 1,
        "cluster-node-timeout 60000\ncluster-ping-interval 200\ntls-auth-clients no\n%s", files);
    struct node *primary = cluster->nodes[0], *replica = cluster->nodes[2];
    int64_t full_syncs = node_info_number(primary, "sync_full");
    struct writer *writer = writer_start(cluster,
        &(struct writer_options){ .threads = 1, .keys = 20, .pause_us = 5000, .reply_ms = 60000 });
    for (int i = 0; i < cluster->count; i++)
        node_expect(cluster->nodes[i], "OK", "CONFIG SET tls-port %d", port_reserve());
    switch_one_by_one(cluster, "yes");
    writer_stop(writer);
    writer_expect_success(writer);
    wait_until(20000, node_info_number(replica, "master_port") == tls_port(primary) &&
                          node_in_sync(replica, primary));
    cr_assert_eq(node_info_number(primary, "sync_full"), full_syncs);
    expect_redirects(cluster);

    /* After a restart the bus has its old port, and the ports of the others are known. */
    node_expect(replica, "OK", "CONFIG REWRITE");
    cr_assert_eq(node_stop(replica), 0);
    cr_assert(strstr(file_read(node_path(replica, "nodes.conf"), NULL),
        scratch_printf("%s@%d,,tls-port=%d,", node_address(primary), node_port(primary) + 10000,
            tls_port(primary))));
    node_restart(replica);
    cr_assert(strstr(
        cluster_nodes_line(replica, replica), scratch_printf("@%d", node_port(replica) + 10000)));
    cluster_wait_ok(cluster, 30000);

    switch_one_by_one(cluster, "no");
    wait_until(20000, node_info_number(replica, "master_port") == node_port(primary));
    node_expect(primary, "OK", "CONFIG SET cluster-announce-tls-port 4433");
    wait_until(20000, strstr(node_text(replica, "CLUSTER SHARDS"), "tls-port, 4433,"));
}

Test(tls_cluster, bus_admits_only_nodes_with_certificates)
{
    const char *files = pki_begin();
    struct node *node = node_start(
        "cluster-enabled yes\ntls-auth-clients no\ntls-port %d\n%s", port_reserve(), files);
    node_expect(node, "OK", "CONFIG SET tls-cluster yes tls-cluster-transition yes");
    struct raw *plain = raw_open(node_port(node) + 10000),
               *late = raw_open(node_port(node) + 10000);
    raw_send_text(plain, "RCmb");
    cr_assert_not(raw_wait_closed(plain, 100));
    node_expect(node, "OK", "CONFIG SET tls-cluster-transition no");
    cr_assert(raw_wait_closed(plain, 10000), "a plain link has outlived the transition");
    raw_send_text(late, "RCmb");
    cr_assert(raw_wait_closed(late, 10000));
    expect_closed_bus(node, files);
    cr_assert_eq(node_stop(node), 0);
}
