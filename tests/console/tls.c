/* slotctl tls on and off, and up --tls. */
#include "tests/support/file.h"
#include "tests/support/pki.h"
#include "tests/support/scratch.h"
#include "tests/support/slotctl.h"
#include "tests/support/wait.h"
#include "tests/support/writer.h"
#include <sys/stat.h>

TestSuite(console_tls, .init = nodes_begin, .fini = nodes_end, .timeout = 120);

#define expect_slotctl(code, part, ...)                                                            \
    cr_assert(slotctl(__VA_ARGS__) == (code) && slotctl_printed(part), "%s", slotctl_output)

static void expect_all(struct cluster *cluster, const char *directive, const char *value)
{
    for (int i = 0; i < cluster->count; i++)
        node_expect(cluster->nodes[i], scratch_printf("[%s, %s]", directive, value),
            "CONFIG GET %s", directive);
}

static void use_certificate(struct node *node, const char *name)
{
    node_expect(node, "OK", "CONFIG SET tls-cert-file %s tls-key-file %s tls-ca-cert-file %s",
        pki_path(name), pki_path(name), pki_path("ca"));
}

Test(console_tls, switches_a_running_cluster, VARIANT_TEST)
{
    pki_begin();
    pki_make("other", .issuer = "other", .is_ca = true);
    pki_make("foreign", .issuer = "other");
    struct cluster *cluster =
        cluster_start(2, 1, "cluster-node-timeout 60000\ncluster-ping-interval 200\n");
    struct node *first = cluster->nodes[0], *last = cluster->nodes[3];
    int port = node_port(first), tls_port = port_reserve();
    const char *on = scratch_printf("-p %d --yes tls on --port-offset %d", port, tls_port - port);
    expect_slotctl(1, "has no tls-cert-file", "%s", on);
    for (int i = 0; i < cluster->count; i++) {
        use_certificate(cluster->nodes[i], i == 3 ? "foreign" : "node");
        if (i > 0) /* unreserved ports may be in use */
            node_expect(cluster->nodes[i], "OK", "CONFIG SET tls-port %d", port_reserve());
    }
    expect_slotctl(
        1, "already uses", "-p %d tls on --port-offset %d", port, node_port(last) - port);
    expect_slotctl(0, scratch_printf("opens tls-port %d", tls_port), "%s --dry-run", on);
    node_expect(first, "[tls-port, 0]", "CONFIG GET tls-port");

    struct writer *writer = writer_start(cluster,
        &(struct writer_options){ .threads = 1, .keys = 20, .pause_us = 5000, .reply_ms = 60000 });
    expect_slotctl(1, "of the 3 other nodes with TLS, and was switched back", "%s", on);
    expect_all(cluster, "tls-cluster", "no");
    slotctl("-p %d --json check", port);
    cr_assert(slotctl_printed("tls-transition") && slotctl_printed("peers without a certificate"),
        "%s", slotctl_output);
    use_certificate(last, "node");
    expect_slotctl(0, "done in", "%s", on);
    expect_all(cluster, "tls-cluster", "yes");
    expect_all(cluster, "tls-cluster-transition", "no");
    cr_assert(node_info_is(last, "master_link_transport", "tls"));
    cr_assert(strstr(file_read(node_path(last, "redis.conf"), NULL), "tls-replication yes"));
    expect_slotctl(0, "is already on", "%s", on);
    file_copy(pki_path("node"), pki_path("client"));
    pki_make("node", .until = -60); /* switching off doesn't read the files */
    expect_slotctl(0, "done in", "-p %d --cacert %s --cert %s --yes tls off", tls_port,
        pki_path("ca"), pki_path("client"));
    expect_all(cluster, "tls-cluster", "no");
    expect_all(cluster, "tls-cluster-transition", "no");
    cr_assert(node_info_is(last, "master_link_transport", "plain"));
    node_expect(first, "OK", "CONFIG SET tls-port 0");
    writer_stop(writer);
    writer_expect_success(writer);
}

Test(console_tls, check_warns_of_all_certificates_over_the_plain_port)
{
    enum { DAY = 24 * 3600 };
    struct node *node =
        node_start("cluster-enabled yes\ntls-port %d\n%s", port_reserve(), pki_begin());
    slotctl("-p %d check", node_port(node));
    cr_assert_not(slotctl_printed("certificate of"), "%s", slotctl_output);
    pki_make("ca", .issuer = "ca", .is_ca = true, .until = 3 * DAY + DAY / 2);
    pki_make("node", .until = 5 * DAY + DAY / 2);
    const char *client = pki_make("client", .until = 7 * DAY + DAY / 2);
    node_expect(
        node, "OK", "CONFIG SET tls-client-cert-file %s tls-client-key-file %s", client, client);
    slotctl("-p %d check", node_port(node));
    static const char *const parts[] = { "the CA certificate of", "expires in 3 d",
        "the certificate of", "expires in 5 d", "the client certificate of", "expires in 7 d" };
    for (size_t i = 0; i < sizeof parts / sizeof *parts; i++)
        cr_expect(slotctl_printed(parts[i]), "%s: %s", parts[i], slotctl_output);
}

Test(console_tls, refuses_other_servers)
{
    struct node *node = node_start_program("redis-server", "cluster-enabled yes\n");
    expect_slotctl(1, "only slotd can switch without downtime", "-p %d tls on", node_port(node));
}

Test(console_tls, up_creates_certificates)
{
    int port = port_reserve_row(3);
    const char *dir = scratch_path("secure");
    const char *up = scratch_printf(
        "up --dir %s --port %d --nodes 3 --replicas 0 --server '%s'", dir, port, server_path());
    expect_slotctl(0, "create a CA and certificates", "%s --tls --dry-run", up);
    cr_assert_not(file_exists(dir));
    expect_slotctl(0, "to connect: slotctl ", "%s --tls", up);
    const char *options = strstr(slotctl_output, "to connect: ") + strlen("to connect: slotctl ");
    expect_slotctl(0, "OK", "%.*s exec SET a 1", (int)strcspn(options, "\n"), options);
    expect_slotctl(3, "this port uses TLS; connect with --tls", "-p %d exec PING", port);
    struct stat key;
    cr_assert(stat(scratch_printf("%s/tls/ca.key", dir), &key) == 0 && (key.st_mode & 077) == 0);
    expect_slotctl(0, "is already running", "up --dir %s", dir);
    expect_slotctl(0, "stopped", "down --dir %s --yes", dir);
    cr_assert_not(
        strstr(file_read(scratch_printf("%s/%d/node.log", dir, port + 1), NULL), "SIGTERM"));

    for (int i = 0; i < 3; i++) { /* as after `tls off` and closing the TLS ports */
        const char *path = scratch_printf("%s/%d/node.conf", dir, port + i);
        file_write_text(path,
            scratch_printf(
                "%sport %d\ntls-port 0\ncluster-port %d\ntls-cluster no\ntls-replication no\n",
                file_read(path, NULL), port_reserve(), port + i + 10000));
    }
    expect_slotctl(1, "set tls-port in", "up --dir %s --tls", dir);
    expect_slotctl(0, "started", "up --dir %s", dir);
    expect_slotctl(0, "stopped", "down --dir %s --yes", dir);
}
