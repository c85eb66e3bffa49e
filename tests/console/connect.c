/* How slotctl connects: with TLS, to redis-server, which speaks it. */
#include "common/slot.h"
#include "tests/support/file.h"
#include "tests/support/scratch.h"
#include "tests/support/slotctl.h"
#include "tests/support/wait.h"
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <sys/xattr.h>

TestSuite(console_connect, .init = nodes_begin, .fini = nodes_end, .timeout = 180);

/* --- certificates --- */

static const char *certificates; /* their folder */

/* Makes NAME.pem, with its key, for these names; it expires after this many days. */
static void certificate_make(const char *name, const char *names, int days)
{
    const char *output;
    int code = shell_run(20000, &output,
        "cd %s && openssl req -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=%s "
        "-keyout %s.key -out %s.csr && openssl x509 -req -in %s.csr -CA ca.pem -CAkey ca.key "
        "-days %d -extfile <(echo subjectAltName=%s) -out %s.pem && cat %s.key >>%s.pem",
        certificates, name, name, name, name, days, names, name, name, name);
    cr_assert_eq(code, 0, "%s", output);
}

static void certificates_begin(void)
{
    const char *output;
    certificates = scratch_path("tls");
    int code = shell_run(20000, &output,
        "mkdir %s && cd %s && openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes "
        "-days 90 -subj '/CN=Test issuer' -keyout ca.key -out ca.pem",
        certificates, certificates);
    cr_assert_eq(code, 0, "%s", output);
    certificate_make("good", "IP:127.0.0.1", 90);
}

static struct node *start_tls_node(int port, const char *more)
{
    return node_start_program("redis-server",
        "cluster-enabled yes\nmaxmemory 100gb\nmaxmemory-policy allkeys-lru\ncluster-node-timeout "
        "5000\ntls-port "
        "%d\ntls-cluster yes\n"
        "tls-replication yes\ntls-cert-file %s/good.pem\ntls-key-file %s/good.pem\n"
        "tls-ca-cert-file %s/ca.pem\n%s",
        port, certificates, certificates, certificates, more);
}

static void use_certificate(struct node *node, const char *name)
{
    node_expect(node, "OK", "CONFIG SET tls-cert-file %s/%s.pem tls-key-file %s/%s.pem",
        certificates, name, certificates, name);
}

/* Whether slotctl fails to connect, with this text in its error message. */
#define expect_refusal(part, ...)                                                                  \
    do {                                                                                           \
        cr_expect_eq(slotctl(__VA_ARGS__), 3, "%s", slotctl_output);                               \
        cr_expect(slotctl_printed(part), "%s: %s", part, slotctl_output);                          \
    } while (0)

Test(console_connect, redis_migrates_with_tls_although_slotctl_connects_without, CASE_TEST)
{
    struct node *nodes[2];
    int ports[2];
    certificates_begin();
    for (int i = 0; i < 2; i++)
        nodes[i] = start_tls_node(ports[i] = port_reserve(), "");
    node_expect(nodes[0], "OK", "CLUSTER ADDSLOTSRANGE 0 16383");
    node_expect(nodes[0], "OK", "CLUSTER MEET 127.0.0.1 %d", ports[1]);
    wait_until(20000, strstr(node_text(nodes[1], "CLUSTER INFO"), "cluster_state:ok") != NULL &&
                          strcmp(node_text(nodes[0], "SET {06S} v"), "OK") == 0); /* slot 0 */
    wait_until(20000, slotctl("-p %d check", node_port(nodes[0])) != 1);
    cr_expect_eq(
        slotctl("-p %d --yes reshard --to %d --range 0", node_port(nodes[0]), node_port(nodes[1])),
        0, "%s", slotctl_output);
    node_expect(nodes[1], "v", "GET {06S}");
}

Test(console_connect, certificates_are_checked)
{
    certificates_begin();
    int port = port_reserve();
    struct node *node = start_tls_node(port, "tls-auth-clients no\n");
    const char *ca = scratch_printf("--cacert %s/ca.pem", certificates);
    cr_expect_eq(slotctl("-p %d %s exec PING", port, ca), 0, "%s", slotctl_output);
    cr_expect_str_eq(slotctl_output, "PONG\n");
    cr_expect_eq(slotctl("-u rediss://127.0.0.1:%d %s exec PING", port, ca), 0);
    expect_refusal("unknown CA (Test issuer); specify", "-p %d --tls exec PING", port);
    cr_expect_eq(slotctl("-p %d --insecure exec PING", port), 0, "%s", slotctl_output);

    expect_refusal("if this port uses TLS, add --tls", "-p %d exec PING", port);
    expect_refusal("connect without --tls", "-p %d --tls exec PING", node_port(node));
    node_pause(node);
    expect_refusal("no answer to the TLS handshake", "-p %d --tls exec PING", port);
    node_resume(node);

    certificate_make("old", "IP:127.0.0.1", -1);
    use_certificate(node, "old");
    expect_refusal("expired on 20", "-p %d %s exec PING", port, ca);

    certificate_make("named", "DNS:*.example.org,IP:10.0.0.1", 90);
    use_certificate(node, "named");
    expect_refusal(
        "is for *.example.org, 10.0.0.1, not for 127.0.0.1", "-p %d %s exec PING", port, ca);
    cr_expect_eq(slotctl("-p %d %s --sni a.example.org exec PING", port, ca), 0);
    expect_refusal("not for a.example.com", "-p %d %s --sni a.example.com exec PING", port, ca);
}

Test(console_connect, files_are_checked)
{
    certificates_begin();
    cr_expect_eq(slotctl("--cacert /no/such/file exec PING"), 2);
    cr_expect(slotctl_printed("--cacert /no/such/file: No such file"), "%s", slotctl_output);
    cr_expect_eq(slotctl("--cacert /etc/passwd exec PING"), 2);
    cr_expect(slotctl_printed("can't use the certificates of --cacert /etc/passwd"), "%s",
        slotctl_output);
    cr_expect_eq(slotctl("--key %s/ca.key exec PING", certificates), 2);
    cr_expect(slotctl_printed("--cert FILE"), "%s", slotctl_output);
    cr_expect_eq(slotctl("--cert %s/ca.pem exec PING", certificates), 2, "it has no key");
    cr_expect_eq(
        slotctl("--cert %s/good.pem --key %s/ca.key exec PING", certificates, certificates), 2);
    cr_expect(slotctl_printed("key of --key"), "%s", slotctl_output);
}

Test(console_connect, nodes_may_want_certificates)
{
    certificates_begin();
    int port = port_reserve();
    start_tls_node(port, "");
    const char *ca = scratch_printf("--cacert %s/ca.pem", certificates);
    for (int i = 0; i < 10; i++) /* the node may close before its reason can be read */
        expect_refusal("--cert FILE --key FILE", "-p %d %s exec PING", port, ca);
    cr_expect_eq(slotctl("-p %d %s --cert %s/good.pem exec PING", port, ca, certificates), 0, "%s",
        slotctl_output);
}

/* Whether `slotctl watch` has said that no certificate expires any more. */
static bool is_renewed(const char *seen)
{
    const char *over = strstr(file_read(seen, NULL), "resolved after ");
    while (over != NULL && strncmp(strchr(over, ':'), ": the certificate of ", 21) != 0)
        over = strstr(over + 1, "resolved after ");
    return over != NULL;
}

/* A whole cluster that speaks TLS only: it is made, resharded, and one certificate after the other
 * gets old. */
Test(console_connect, clusters_with_tls, LONG_TEST)
{
    certificates_begin();
    certificate_make("old", "IP:127.0.0.1", -1);
    certificate_make("soon", "IP:127.0.0.1", 9);
    struct node *nodes[3];
    int ports[3];
    const char *addresses = "";
    for (int i = 0; i < 3; i++) {
        ports[i] = port_reserve();
        nodes[i] = start_tls_node(ports[i], "tls-auth-clients no\nrepl-diskless-sync-delay 0\n");
        addresses = scratch_printf("%s 127.0.0.1:%d", addresses, ports[i]);
    }
    const char *options = scratch_printf("--cacert %s/ca.pem -p %d", certificates, ports[0]);
    cr_assert_eq(slotctl("%s create%s --yes", options, addresses), 0, "%s", slotctl_output);
    cr_expect(wait_for(30000, slotctl("%s check", options) == 0), "%s", slotctl_output);
    cr_expect_eq(slotctl("%s exec SET {a}1 x", options), 0, "%s", slotctl_output);
    cr_expect_eq(
        slotctl("%s --yes reshard --from %d --to %d --slots 10", options, ports[0], ports[1]), 0,
        "%s", slotctl_output);
    const char *backup = scratch_path("backup");
    cr_expect_eq(slotctl("%s backup %s", options, backup), 0, "%s", slotctl_output);
    cr_expect_eq(
        slotctl("%s --yes restore --replace %s", options, backup), 0, "%s", slotctl_output);
    cr_expect(slotctl_printed("1 key restored"), "%s", slotctl_output);

    cr_expect_eq(slotctl("%s --yes exec CLUSTER DELSLOTS 100", options), 0, "%s", slotctl_output);
    cr_expect(wait_for(10000, slotctl("%s check", options) == 1 && slotctl_printed("slot 100 ")),
        "%s", slotctl_output);
    cr_expect(slotctl_printed(scratch_printf("slotctl --cacert %s/ca.pem -h", certificates)),
        "the advice connects in the same way: %s", slotctl_output);
    cr_expect_eq(slotctl("%s --yes fix", options), 0, "%s", slotctl_output);

    node_pause(nodes[2]);
    cr_expect_eq(slotctl("%s check", options), 1);
    cr_expect(slotctl_printed("accepts connections, but doesn't answer"), "%s", slotctl_output);
    node_resume(nodes[2]);
    cr_expect(wait_for(30000, slotctl("%s check", options) == 0), "%s", slotctl_output);

    use_certificate(nodes[1], "soon");
    bool found = wait_for(10000, slotctl_finds(options, "certificate-expires", "warning",
                                     scratch_printf("certificate of %d expires in 8 d", ports[1])));
    cr_expect(found, "%s", slotctl_output);
    const char *seen = scratch_path("watch");
    pid_t watch = slotctl_start(seen, scratch_printf("%s watch", options));
    cr_expect(wait_for(10000, file_exists(seen) && strstr(file_read(seen, NULL), "  the certif")));
    use_certificate(nodes[1], "old");
    cr_expect(slotctl_finds(options, "tls-refused", "warning", "certificate expired on"), "%s",
        slotctl_output);
    cr_expect_not(slotctl_printed("is down"), "%s", slotctl_output);
    cr_expect_eq(slotctl("--insecure -p %d check", ports[0]), 1);
    cr_expect(slotctl_printed(scratch_printf("certificate of %d expired", ports[1])), "%s",
        slotctl_output);
    use_certificate(nodes[1], "good");
    cr_expect(wait_for(30000, slotctl("%s check", options) == 0), "%s", slotctl_output);
    cr_expect(wait_for(15000, is_renewed(seen)), "watch: %s", file_read(seen, NULL));
    cr_expect_null(strstr(file_read(seen, NULL), "rejects clients"), "%s", file_read(seen, NULL));
    kill(watch, SIGTERM);
    waitpid(watch, NULL, 0);
}

Test(console_connect, the_first_node_that_answers_counts)
{
    struct node *nodes[2] = { node_start_owner(""), node_start_owner("") };
    int dead = port_reserve(), port = node_port(nodes[1]);
    node_pause(nodes[0]);
    const char *all =
        scratch_printf("127.0.0.1:%d,127.0.0.1:%d,localhost", dead, node_port(nodes[0]));
    cr_expect_eq(slotctl("-h %s -p %d exec CLUSTER MYID", all, port), 0, "%s", slotctl_output);
    cr_expect_str_eq(slotctl_output, scratch_printf("%s\n", node_id(nodes[1])));
    json_t *status = slotctl_json(0, "-h %s -p %d status", all, port);
    cr_expect_eq(json_array_size(json_object_get(status, "nodes")), 1, "%s", slotctl_output);
    json_decref(status);
    cr_expect_eq(slotctl("-u redis://%s:%d exec PING", all, port), 0, "%s", slotctl_output);
    expect_refusal(": Connection refused, ", "-h localhost:%d,127.0.0.1:%d status", dead, dead);

    setenv("SLOTCTL_NODES", scratch_printf("localhost:%d,localhost:%d", dead, port), 1);
    cr_expect_eq(slotctl("status"), 0, "%s", slotctl_output);
    expect_refusal("refused", "-p %d status", dead);
    expect_refusal("refused", "-h 127.0.0.1:%d status", dead);
    setenv("SLOTCTL_NODES", "a,,b", 1);
    cr_expect_eq(slotctl("status"), 2);
    cr_expect(slotctl_printed("SLOTCTL_NODES: "), "%s", slotctl_output);
    node_resume(nodes[0]);
}

/* The blank node is listed many times, so that it is nearly sure to answer first. */
Test(console_connect, a_blank_seed_does_not_hide_the_cluster, CASE_TEST)
{
    struct cluster *cluster = cluster_start(2, 0, "");
    const char *blank = node_address(node_start("cluster-enabled yes\n"));
    const char *seeds = node_address(cluster->nodes[0]);
    for (int i = 0; i < 15; i++)
        seeds = scratch_printf("%s,%s", blank, seeds);
    cr_expect_eq(slotctl("-h %s exec CLUSTER MYID", seeds), 0, "%s", slotctl_output);
    cr_expect_str_eq(slotctl_output, scratch_printf("%s\n", node_id(cluster->nodes[0])));
}

/* Where slotctl may not open enough files for all nodes, it says that instead of reporting them as
 * unresponsive. It raises its soft limit by itself. */
Test(console_connect, nodes_above_the_limit_of_files_are_not_asked)
{
    enum { FILES = 9 };
    struct cluster *cluster = cluster_start(3, 1, "");
    slotctl_wait_clean(cluster);
    static const char line[] = "ulimit %s %d && '%s' -p %d %s";
    int port = cluster_first_port(cluster);
    int code = shell_run(
        SLOTCTL_LIMIT_MS, &slotctl_output, line, "-S -n", FILES, console_path(), port, "status");
    cr_expect_eq(code, 0, "%s", slotctl_output);
    code = shell_run(
        SLOTCTL_LIMIT_MS, &slotctl_output, line, "-n", FILES, console_path(), port, "check --json");
    cr_expect_eq(code, 5, "%s", slotctl_output);
    cr_expect(slotctl_found("nodes-not-asked", "warning", NULL, "of 6 nodes can't be polled"), "%s",
        slotctl_output);
    shell_run(SLOTCTL_LIMIT_MS, &slotctl_output, line, "-n", FILES, console_path(), port, "status");
    cr_expect(slotctl_printed("  not asked"), "%s", slotctl_output);
    cr_expect_not(slotctl_printed("silent"), "%s", slotctl_output);
    cr_expect(slotctl_printed("16384/16384 slots"), "%s", slotctl_output);
}

/* The nodes announce ports at which nothing listens, as they do in containers. Their bus works. */
static void announced_addresses_are_mapped(void)
{
    struct cluster *cluster = cluster_start(3, 0, "repl-diskless-sync-delay 0\n");
    int port = cluster_first_port(cluster), announced[3];
    const char *map = "";
    for (int i = 0; i < 3; i++) {
        announced[i] = port_reserve();
        node_expect(cluster->nodes[i], "OK", "CONFIG SET cluster-announce-port %d", announced[i]);
        map = scratch_printf("%s%s127.0.0.1:%d=localhost:%d", map, i > 0 ? "," : "--map ",
            announced[i], node_port(cluster->nodes[i]));
    }
    bool found = wait_for(20000, slotctl_finds(scratch_printf("-p %d", port), "nodes-out-of-reach",
                                     "warning", "the addresses that 2 other nodes announce"));
    cr_expect(found, "%s", slotctl_output);
    cr_expect(slotctl_printed("=HOST:PORT"), "%s", slotctl_output);
    cr_expect(wait_for(20000, slotctl("-p %d %s check", port, map) == 0), "%s", slotctl_output);
    for (int i = 0; i < 10; i++) /* redirects name the announced addresses */
        cr_expect_eq(slotctl("-p %d %s exec SET key:%d x", port, map, i), 0, "%s", slotctl_output);
    cr_expect_eq(
        slotctl("-p %d %s backup %s/backup", port, map, scratch_folder()), 0, "%s", slotctl_output);
    cr_expect_eq(slotctl("--map 10.0.0.1 status"), 2);
    cr_expect(slotctl_printed("ANNOUNCED=REACHABLE"), "%s", slotctl_output);
}

TEST_BOTH(console_connect, announced_addresses_are_mapped)

/* Any script can answer with a redirect, and a node to which slotctl connects gets the password. */
static void only_members_get_the_password(void)
{
    struct cluster *cluster = cluster_start(3, 0, "");
    struct node *stranger = node_start("");
    const char *all = scratch_printf("-p %d -a word", cluster_first_port(cluster));
    for (int i = 0; i < 3; i++)
        node_expect(cluster->nodes[i], "OK", "CONFIG SET requirepass word masterauth word");
    int64_t before = node_info_number(stranger, "total_connections_received");
    expect_refusal("not a member of the cluster",
        "%s --yes exec EVAL 'return redis.error_reply(\"MOVED 1 127.0.0.1:%d\")' 0", all,
        node_port(stranger));
    cr_expect_eq(node_info_number(stranger, "total_connections_received"), before);
    for (int i = 0; i < 10; i++)
        cr_expect_eq(slotctl("%s exec SET key:%d x", all, i), 0, "%s", slotctl_output);
    node_expect(cluster->nodes[0], "OK", "ACL SETUSER app on nopass ~* +@all -cluster|nodes");
    expect_refusal("or allow CLUSTER NODES", "%s --user app exec GET foo", all);
    int port = port_reserve();
    node_expect(cluster->nodes[0], "OK", "CLUSTER MEET 127.0.0.1 %d %d", port, port);
    expect_refusal("not a member of the cluster",
        "%s --yes exec EVAL 'return redis.error_reply(\"MOVED 1 127.0.0.1:%d\")' 0", all, port);
}

TEST_BOTH(console_connect, only_members_get_the_password)

/* Another program may get the address. The first node is removed on another machine. An uncovered
 * slot makes check look for forgotten nodes. */
Test(console_connect, removed_nodes_do_not_get_the_password)
{
    struct cluster *cluster = cluster_start(1, 2, "");
    const char *check = scratch_printf("-p %d check", cluster_first_port(cluster));
    slotctl("%s", check);
    for (int i = 2; i > 0; i--) {
        struct node *removed = cluster->nodes[i];
        const char *machine =
            i == 2 ? scratch_printf("XDG_STATE_HOME=%s/other", scratch_folder()) : "";
        wait_until(
            20000, shell_run(SLOTCTL_LIMIT_MS, NULL, "%s %s -p %d --yes remove %d", machine,
                       console_path(), cluster_first_port(cluster), node_port(removed)) == 0);
        if (i == 1)
            node_expect(cluster->nodes[0], "OK", "CLUSTER DELSLOTS 0");
        int64_t before = node_info_number(removed, "total_connections_received");
        slotctl("%s", check);
        cr_expect_eq(node_info_number(removed, "total_connections_received"), before, "node %d", i);
    }
}

/* 0177 is 127, and the system's resolver takes any number of zeros for a part of a host name. */
Test(console_connect, hosts_may_have_long_names)
{
    struct cluster *cluster = cluster_start(2, 0, "");
    struct node *added =
        node_start("cluster-enabled yes\nmaxmemory 100gb\nmaxmemory-policy allkeys-lru\n");
    const char *host = scratch_printf("%060d177.0.0.1", 0);
    const char *entry = scratch_printf("-h %s:%d", host, cluster_first_port(cluster));
    cr_expect_eq(
        slotctl("%s add %s:%d --yes", entry, host, node_port(added)), 0, "%s", slotctl_output);
    expect_refusal("Name or service not known", "%s add %060d.invalid:7001 --yes", entry, 1);
}

/* Nodes redirect to host names, as in Kubernetes, that don't resolve here. */
static void redirects_to_unknown_hosts_are_followed(void)
{
    static const char *const hosts[] = { "node-%d.invalid",
        "node-%d.nodes-headless.a-namespace-with-a-long-name.svc.cluster.invalid", "" };
    struct cluster *cluster = cluster_start(2, 0, "cluster-preferred-endpoint-type hostname\n");
    struct node *source = cluster->nodes[0], *target = cluster->nodes[1];
    int port = node_port(source);
    const char *key = cluster_find_key(cluster, target),
               *leaving = cluster_find_key(cluster, source);
    unsigned slot = slot_of_key(bytes_of(leaving));
    node_expect(target, "OK", "CLUSTER SETSLOT %u IMPORTING %s", slot, node_id(source));
    node_expect(source, "OK", "CLUSTER SETSLOT %u MIGRATING %s", slot, node_id(target));
    for (int i = 0; i < 3; i++) {
        for (int j = 0; j < 2; j++) {
            char host[100];
            snprintf(host, sizeof host, hosts[i], j); /* an empty one: redirects have "?" */
            node_expect(cluster->nodes[j], "OK", "CONFIG SET cluster-announce-hostname %s", host);
        }
        wait_until(20000, strstr(node_try(source, "GET %s", key),
                              i == 2 ? "?:" : scratch_printf(hosts[i], 1)) != NULL);
        cr_expect_eq(slotctl("-p %d exec SET %s x", port, key), 0, "%s", slotctl_output);
        cr_expect_eq(slotctl("-p %d exec SET %s x", port, leaving), 0, "ASK: %s", slotctl_output);
        if (i < 2)
            cr_expect_eq(slotctl("-p %d call --at %s:%d PING", port, scratch_printf(hosts[i], 1),
                             node_port(target)),
                0, "%s", slotctl_output);
    }
}

TEST_BOTH(console_connect, redirects_to_unknown_hosts_are_followed)

/* --- the user's file --- */

static void config_write(const char *text)
{
    folder_make(scratch_path("slotctl"));
    file_write_text(scratch_printf("%s/slotctl/config", scratch_folder()), text);
    setenv("XDG_CONFIG_HOME", scratch_folder(), 1);
}

Test(console_connect, named_clusters)
{
    struct node *node = node_start_owner(""), *source = node_start("requirepass word\n");
    const char *secret = scratch_path("secret");
    file_write_text(secret, "pass word\n");
    cr_assert_eq(chmod(secret, 0600), 0);
    node_expect(node, "OK", "ACL SETUSER ann on %s ~* +@all", ">pass word");
    node_expect(node, "OK", "ACL SETUSER default off");
    config_write(
        scratch_printf("# clusters\ntheme = light\n\n[file]\nnodes = localhost:%d\nuser = ann\n"
                       "password-file = %s\n[command]\nnodes = 127.0.0.1:%d\nuser=ann\n"
                       "password-command = echo 'pass word'\ntls = no\n"
                       "[bad]\nnodes = a\ncolour = red\n[worse]\nhello\n[fails]\n"
                       "password-command = false\n"
                       "[home]\nnodes = 127.0.0.1:%d\nuser = ann\npassword-file = ~/secret\n"
                       "[source]\nnodes = 127.0.0.1:%d\npassword-command = echo word\n",
            node_port(node), secret, node_port(node), node_port(node), node_port(source)));
    cr_expect_eq(slotctl("@file exec ACL WHOAMI"), 0, "%s", slotctl_output);
    cr_expect_str_eq(slotctl_output, "ann\n");
    setenv("HOME", scratch_folder(), 1);
    cr_expect_eq(slotctl("@home exec PING"), 0, "%s", slotctl_output);
    cr_expect_eq(slotctl("@command exec PING"), 0, "%s", slotctl_output);
    cr_expect_eq(slotctl("@file import @source --dry-run"), 0, "%s", slotctl_output);
    cr_expect(slotctl_printed("copy about 0 keys from 1 node"), "%s", slotctl_output);
    cr_expect_eq(
        slotctl("@command -a wrong exec PING"), 3, "what comes later counts: %s", slotctl_output);
    cr_assert_eq(chmod(secret, 0640), 0);
    cr_expect_eq(slotctl("@file exec PING"), 2);
    cr_expect(slotctl_printed("chmod 600"), "%s", slotctl_output);

    cr_expect_eq(slotctl("@bad status"), 2);
    cr_expect(slotctl_printed("config:15: there is no setting \"colour\""), "%s", slotctl_output);
    cr_expect_eq(slotctl("@worse status"), 2);
    cr_expect(slotctl_printed("config:17: the line is neither"), "%s", slotctl_output);
    cr_expect_eq(slotctl("@fails status"), 2);
    cr_expect(slotctl_printed("the password command failed"), "%s", slotctl_output);
    cr_expect_eq(slotctl("@none status"), 2);
    cr_expect(slotctl_printed("has no cluster [none]"), "%s", slotctl_output);
    cr_expect_eq(slotctl("--complete ''"), 0);
    cr_expect(slotctl_printed("@command\n"), "%s", slotctl_output);
}

/* A truncated password is a different password, and the rest of a long comment is not a setting. */
Test(console_connect, passwords_and_settings_are_never_cut)
{
    const char *most = scratch_printf("%0511d", 0), *file = scratch_path("word");
    int port = node_port(node_start_owner(""));
    cr_assert_eq(slotctl("-p %d --yes exec CONFIG SET requirepass %s", port, most), 0);
    file_write_text(file, most);
    cr_assert_eq(chmod(file, 0600), 0);
    cr_expect_eq(
        slotctl("-p %d --password-file %s exec PING", port, file), 0, "%s", slotctl_output);
    file_write_text(file, scratch_printf("%s1", most));
    cr_expect_eq(
        slotctl("-p %d --password-file %s exec PING", port, file), 2, "%s", slotctl_output);
    cr_expect_eq(slotctl("-p %d --password-command 'cat %s' exec PING", port, file), 2);
    file_write(file, "ab\0cd", 5);
    cr_expect_eq(
        slotctl("-p %d --password-file %s exec PING", port, file), 2, "%s", slotctl_output);

    config_write(scratch_printf("#%02046duser = nobody\n", 0));
    cr_expect_eq(slotctl("-p %d -a %s exec PING", port, most), 0, "%s", slotctl_output);
    file_write(scratch_printf("%s/slotctl/config", scratch_folder()), "user = default\0x\n", 17);
    cr_expect_eq(slotctl("-p %d -a %s exec PING", port, most), 2, "%s", slotctl_output);
    config_write(scratch_printf("[%064d]\n", 0));
    cr_expect_eq(slotctl("-p %d -a %s exec PING", port, most), 2, "%s", slotctl_output);

    config_write("");
    setenv("SLOTCTL_AUTH", scratch_printf("%s1", most), 1);
    cr_expect_eq(slotctl("-p %d exec PING", port), 2, "%s", slotctl_output);
}

/* What ps shows to all users. */
static const char *shown_arguments(pid_t pid)
{
    const char *line;
    shell_run(SLOTCTL_LIMIT_MS, &line, "tr '\\0' ' ' </proc/%d/cmdline", pid);
    return line;
}

Test(console_connect, other_users_see_no_passwords)
{
    struct node *node = node_start_owner("");
    const char *const lines[] = { "-a s3cr3t config set masterauth s3cr3t",
        scratch_printf("-u redis://:s3cr3t@127.0.0.1:%d exec AUTH default s3cr3t", node_port(node)),
        "-a s3cr3t --yes exec ACL SETUSER ann '>s3cr3t'",
        "--yes call CONFIG SET requirepass s3cr3t" };
    node_pause(node);
    for (size_t i = 0; i < sizeof lines / sizeof *lines; i++) {
        pid_t pid = slotctl_start(
            "/dev/null", scratch_printf("-p %d --timeout 600 %s", node_port(node), lines[i]));
        cr_expect(wait_for(5000, strstr(shown_arguments(pid), " * ") != NULL), "%s", lines[i]);
        cr_expect_null(strstr(shown_arguments(pid), "s3cr3t"), "%s", shown_arguments(pid));
        kill(pid, SIGKILL);
        waitpid(pid, NULL, 0);
    }
    node_resume(node);
}

static void expect_error_without_password(const char *line, const char *error)
{
    cr_expect_neq(slotctl("%s", line), 0, "%s", line);
    cr_expect(slotctl_printed(error) && !slotctl_printed("s3c"), "%s: %s", line, slotctl_output);
}

/* Errors end up in logs and in the mail of cron. */
Test(console_connect, errors_repeat_no_passwords)
{
    static const char *const rows[][2] = {
        { "redis://ann:s3cr3t@host:1 status", "unknown command" },
        { "--json ann:s3cr3t@host", "unknown command" },
        { "SLOTCTL_AUTH=s3cr3t status", "unknown command" },
        { "-a two s3cr3t status", "unknown command" },
        { "-h redis://ann:s3c,r3t@host status", "use -u" },
        { "-h ann:s3cr3t@host status", "use -u" },
        { "-p s3cr3t status", "must be a port" },
        { "-as3cr3t status", "unknown option" },
        { "--pw=s3cr3t status", "unknown option \"--pw=...\"" },
        { "status --password=s3cr3t", "no option \"--password=...\"" },
        { "status redis://:s3cr3t$(printf %099d 0)@host", "too many arguments" },
        { "-u s3cr3t status", "a URI must" },
        { "-u redis://ann:s3cr3t status", "invalid address" },
        { "-u redis://:s3cr3t127.0.0.1:1 status", "needs an @" },
        { "-u redis://ann:x/s3cr3t status", "has a path" },
        { "-u 'redis://host:1?password=s3cr3t' status", "not a valid node address" },
        { "--map redis://:s3cr3t@host status", "not a valid mapping" },
        { "--password-file s3cr3t status", "can't read" },
        { "--password-command 'echo s3cr3t; false' status", "failed" },
        { "add redis://:s3cr3t@host:1", "not an address" },
        { "failover redis://:s3cr3t@host:1", "no node in the cluster" },
        { "import ann:s3cr3t@host:1", "use -u" },
        { "batch redis://:s3cr3t@host:1", "No such file" },
        { "@redis://:s3cr3t@host:1 status", "has no cluster" },
        { "config set masterauth=s3cr3t yes", "no directive" },
        { "--yes exec ACL SETUSER ann '#s3cr3t'", "modifier" },
    };
    const char *port = scratch_printf("-p %d", node_port(node_start_owner("")));
    const char *batch = scratch_path("batch");
    config_write("");
    for (size_t i = 0; i < sizeof rows / sizeof *rows; i++)
        expect_error_without_password(scratch_printf("%s %s", port, rows[i][0]), rows[i][1]);
    file_write_text(batch, "add redis://:s3cr3t@host:1\n");
    expect_error_without_password(
        scratch_printf("%s --json batch %s", port, batch), "not an address");
    setenv("SLOTCTL_NODES", "redis://:s3cr3t@host", 1);
    expect_error_without_password("status", "use -u");
    config_write("requirepass s3cr3t\n");
    expect_error_without_password("status", "config:1");
    config_write("requirepass s3cr3t==\n");
    expect_error_without_password("status", "no setting \"requirepass\"");
    config_write("nodes = redis://:s3cr3t@host\n");
    expect_error_without_password("status", "use -u");
}

/* Each server words its errors differently. With a renamed command, they quote all arguments. */
static void errors_of_servers_repeat_no_passwords(void)
{
    const char *const rows[][2] = {
        { "call ACL SETUSER ann '#s3cr3t'", "modifier" },
        { "--json call ACL SETUSER ann '<s3cr3t'", "modifier" },
        { "--json exec ACL SETUSER ann '#s3cr3t'", "modifier" },
        { "exec ACL SETUSER ann '#s3cr3t'$(printf %02000d 0)", "modifier" },
        { "call CONFG SET masterauth 's3c\nr3t'", "unknown command" },
        { "--json exec CONFIG SET masterauth two s3cr3t x", "Unknown option" },
        { "--json exec MIGRATE host 1 key 0 9 AUTH2 ann s3cr3t", "unknown command" },
        { "-a s3cr3t status", "unknown command" },
        { "-a s3cr3t --json check", "unknown command" },
    };
    int port = node_port(node_start_owner("rename-command AUTH ''\nrename-command MIGRATE ''\n"));
    for (size_t i = 0; i < sizeof rows / sizeof *rows; i++)
        expect_error_without_password(
            scratch_printf("-p %d --yes %s", port, rows[i][0]), rows[i][1]);

    /* This password isn't on the command line. */
    const char *file = scratch_path("a.rec");
    setenv("SLOTCTL_AUTH", "s3cr3t", 1);
    expect_error_without_password(scratch_printf("-p %d exec PING", port), "unknown command");
    expect_error_without_password(
        scratch_printf("-p %d record %s --timeout 1", port, file), "unknown command");
}

TEST_BOTH(console_connect, errors_of_servers_repeat_no_passwords)
TEST_PEERS(console_connect, errors_of_servers_repeat_no_passwords)

/* Whoever can change the file could have any command run. */
Test(console_connect, files_that_others_can_change_are_refused)
{
    int port = node_port(node_start_owner(""));
    const char *folder = scratch_path("slotctl");
    const char *file = scratch_printf("%s/config", folder);
    config_write(scratch_printf("[a]\nnodes = 127.0.0.1:%d\npassword-command = echo x\n", port));
    static const struct {
        mode_t folder, file;
        bool taken;
    } rows[] = { { 0755, 0644, true }, { 0755, 0646, false }, { 0757, 0644, false },
        { 01777, 0600, true } };
    for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
        cr_assert_eq(chmod(folder, rows[i].folder) + chmod(file, rows[i].file), 0);
        cr_expect_eq(slotctl("@a exec PING"), rows[i].taken ? 0 : 2, "%zu: %s", i, slotctl_output);
        cr_expect(rows[i].taken || slotctl_printed("chmod"), "%s", slotctl_output);
    }
    /* The ACL user::rw-,user:1:rw-,group::r--,mask::rw-,other::r--, which looks like mode 0664. */
    static const char acl[] = "\2\0\0\0"
                              "\1\0\6\0\0\0\0\0"
                              "\2\0\6\0\1\0\0\0"
                              "\4\0\4\0\0\0\0\0"
                              "\20\0\6\0\0\0\0\0"
                              "\40\0\4\0\0\0\0\0";
    if (setxattr(file, "system.posix_acl_access", acl, sizeof acl - 1, 0) == 0)
        cr_expect_eq(slotctl("@a exec PING"), 2, "%s", slotctl_output);
    cr_assert_eq(chmod(folder, 0755) + chmod(file, 0644) + chown(file, 1, 1), 0);
    cr_expect_eq(slotctl("@a exec PING"), 2, "%s", slotctl_output);
    cr_expect(slotctl_printed("belongs to another user"), "%s", slotctl_output);

    /* Names the program that up starts. */
    const char *nodes = scratch_path("nodes");
    cr_assert_eq(
        shell_run(SLOTCTL_LIMIT_MS, NULL,
            "mkdir %s; echo /bin/true >%s/server; chmod 666 %s/server", nodes, nodes, nodes),
        0);
    unsetenv("XDG_CONFIG_HOME");
    cr_expect_eq(slotctl("up --dry-run --port %d --dir %s", port_reserve_row(6), nodes), 1, "%s",
        slotctl_output);
    cr_expect(slotctl_printed("--server"), "%s", slotctl_output);
}

Test(console_connect, read_only_changes_nothing)
{
    struct cluster *cluster = cluster_start(3, 0, "");
    int port = cluster_first_port(cluster);
    config_write(scratch_printf("[prod]\nnodes = localhost:%d\nread-only = yes\n", port));
    cr_expect(wait_for(20000, slotctl("@prod check") == 0), "%s", slotctl_output);
    cr_expect_eq(slotctl("@prod exec SET a 1"), 4, "%s", slotctl_output);
    cr_expect(slotctl_printed("read-only"), "%s", slotctl_output);
    cr_expect_eq(slotctl("@prod exec CONFIG SET maxmemory 1"), 4, "%s", slotctl_output);
    cr_expect_eq(slotctl("@prod config set maxmemory 1"), 4, "%s", slotctl_output);
    cr_expect_not(slotctl_printed("new: "), "it plans nothing: %s", slotctl_output);
    cr_expect_eq(slotctl("@prod --yes call DEL a"), 4, "%s", slotctl_output);
    cr_expect_eq(slotctl("@prod exec get a"), 0, "%s", slotctl_output);
    cr_expect_str_eq(slotctl_output, "\n");
    cr_expect_eq(slotctl("@prod --yes reshard --to %d --slots 1", port), 4, "%s", slotctl_output);
    cr_expect(slotctl_printed("read-only"), "%s", slotctl_output);
    cr_expect_eq(slotctl("@prod backup %s/backup", scratch_folder()), 0, "%s", slotctl_output);
    cr_expect_eq(slotctl("-p %d exec SET a 1", port), 0, "%s", slotctl_output);
}

Test(console_connect, insecure_no_verifies_certificates_again)
{
    certificates_begin();
    int port = port_reserve();
    start_tls_node(port, "tls-auth-clients no\n");
    config_write("insecure = yes\n[a]\ninsecure = no\n");
    cr_expect_eq(slotctl("-p %d exec PING", port), 0, "%s", slotctl_output);
    expect_refusal("unknown CA", "@a -p %d exec PING", port);
}

Test(console_connect, no_overrides_the_top_of_the_file_but_no_option)
{
    int port = node_port(node_start_owner(""));
    config_write(
        scratch_printf("nodes = 127.0.0.1:%d\nread-only = yes\ntls = yes\ntimeout = 0.3\n"
                       "[a]\nread-only = no\ntls = no\ntimeout = 20\n[b]\nread-only = no\n",
            port));
    cr_expect_eq(slotctl("@a exec SET a 1"), 0, "%s", slotctl_output);
    cr_expect_eq(slotctl("--read-only @a exec SET a 1"), 4, "%s", slotctl_output);
    cr_expect_eq(slotctl("--sni x @a --timeout 0.3 exec PING"), 3, "%s", slotctl_output);
    cr_expect_eq(slotctl("@b exec PING"), 3, "%s", slotctl_output);
}

/* Adds a line for each command with this flag in the reply to COMMAND, and for each subcommand.
 * Those that can change something despite their flag count as writes. */
static void list_commands(const json_t *rows, const char *flag, FILE *file)
{
    enum { NAME = 0, FLAGS = 2, SUBCOMMANDS = 9 };
    for (size_t i = 0; i < json_array_size(rows); i++) {
        const json_t *row = json_array_get(rows, i), *flags = json_array_get(row, FLAGS);
        char *name = scratch_printf("%s", json_string_value(json_array_get(row, NAME)));
        if (strchr(name, '|') != NULL)
            *strchr(name, '|') = ' ';
        bool writes =
            strstr(" eval_ro evalsha_ro fcall_ro pfcount ", scratch_printf(" %s ", name)) != NULL;
        for (size_t f = 0; f < json_array_size(flags); f++) {
            const char *has = json_string_value(json_array_get(flags, f));
            if (strcmp(writes && strcmp(has, "readonly") == 0 ? "write" : has, flag) == 0)
                fprintf(file, "exec %s\n", name);
        }
        list_commands(json_array_get(row, SUBCOMMANDS), flag, file);
    }
}

Test(console_connect, read_only_agrees_with_the_flags_of_commands)
{
    int port = node_port(node_start_owner(""));
    const char *path = scratch_path("script");
    json_t *commands = slotctl_json(0, "-p %d exec COMMAND", port);
    for (int writes = 0; writes < 2; writes++) {
        FILE *file = fopen(path, "w");
        cr_assert_not_null(file);
        list_commands(json_object_get(commands, "reply"), writes ? "write" : "readonly", file);
        cr_assert_eq(fclose(file), 0);
        slotctl("-p %d --read-only --json batch --keep-going %s", port, path);
        json_t *batch = json_loads(slotctl_output, 0, NULL),
               *results = json_object_get(batch, "results");
        cr_assert_gt(json_array_size(results), 50, "%s", slotctl_output);
        for (size_t i = 0; i < json_array_size(results); i++) {
            const json_t *code = json_object_get(json_array_get(results, i), "exit_code");
            cr_expect_eq(json_integer_value(code) == 4, writes, "line %zu of:\n%s", i + 1,
                file_read(path, NULL));
        }
        json_decref(batch);
    }
    json_decref(commands);
}

Test(console_connect, a_link_into_a_folder_that_others_can_change_is_refused)
{
    config_write(scratch_printf("[a]\nnodes = 127.0.0.1:%d\n", node_port(node_start_owner(""))));
    cr_assert_eq(shell_run(SLOTCTL_LIMIT_MS, NULL,
                     "cd %s && mkdir -m 755 open && mv slotctl/config open && ln -s ../open/config "
                     "slotctl/link && ln -s $PWD/slotctl/link slotctl/config",
                     scratch_folder()),
        0);
    cr_expect_eq(slotctl("@a exec PING"), 0, "%s", slotctl_output);
    cr_assert_eq(chmod(scratch_path("open"), 0777), 0);
    cr_expect_eq(slotctl("@a exec PING"), 2, "%s", slotctl_output);
    cr_expect(slotctl_printed("chmod go-w"), "%s", slotctl_output);
}

Test(console_connect, the_file_never_overrides_the_command_line)
{
    struct node *saved = node_start_owner(""), *meant = node_start_owner("");
    const char *address = node_address(meant);
    int port = node_port(meant);
    config_write(scratch_printf("nodes = %s\n[b]\nnodes = %s\n[c]\nuser = nobody\n"
                                "password-command = false\n",
        node_address(saved), node_address(saved)));
    cr_expect_eq(slotctl("-p %d exec INCR a", port), 2, "%s", slotctl_output);
    cr_expect(slotctl_printed("in the configuration file"), "%s", slotctl_output);
    cr_expect_eq(slotctl("@b -p %d exec INCR a", port), 2, "%s", slotctl_output);
    cr_expect_eq(slotctl("-h %s -p %d exec INCR a", node_address(saved), port), 2);
    cr_expect_eq(slotctl("@b @c status"), 2);
    cr_expect(slotctl_printed("only one"), "%s", slotctl_output);
    cr_expect_eq(slotctl("-h 127.0.0.1 -p %d exec INCR a", port), 0, "%s", slotctl_output);
    cr_expect_eq(slotctl("-h %s @b exec INCR a", address), 0, "%s", slotctl_output);
    cr_expect_eq(slotctl("-u redis://%s @b exec INCR a", address), 0, "%s", slotctl_output);
    cr_expect_eq(
        slotctl("-h %s --user default -a x @c exec INCR a", address), 0, "%s", slotctl_output);
    setenv("SLOTCTL_NODES", address, 1);
    cr_expect_eq(slotctl("exec INCR a"), 0, "%s", slotctl_output);
    cr_expect_eq(slotctl("@b exec INCR b"), 0, "%s", slotctl_output);
    config_write("user = default\npassword-command = false\n");
    setenv("SLOTCTL_AUTH", "x", 1);
    cr_expect_eq(slotctl("exec INCR a"), 0, "%s", slotctl_output);
    node_expect(meant, "6", "GET a");
    node_expect(saved, "[b]", "KEYS *");
}
