/* What `slotctl check` finds: each test damages a real cluster in one way after the other, and sees
 * the finding come and go. */
#include "common/slot.h"
#include "tests/support/choice.h"
#include "tests/support/expect_finding.h"
#include "tests/support/file.h"
#include "tests/support/scratch.h"
#include "tests/support/terminal.h"
#include "tests/support/wait.h"
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

TestSuite(console_findings, .init = nodes_begin, .fini = nodes_end, .timeout = 240);

static void finds_trouble_with_slots(void)
{
    struct cluster *cluster = cluster_start(3, 1, "");
    struct node *a = cluster->nodes[0], *b = cluster->nodes[1];
    int port = node_port(b);
    expect_clean(port);

    node_expect(a, "OK", "CLUSTER DELSLOTS 100");
    expect_found(port, "slots-lost", "problem", "slot 100 has no owner");
    expect_found(port, "cluster-state-fail", "problem", "refuses commands");
    wait_until(
        30000, (slotctl("-p %d check", port), slotctl_printed("but cluster_state is fail on")));
    for (int i = 1; i < cluster->count; i++)
        node_expect(cluster->nodes[i], "*", "CLUSTER DELSLOTS 100");
    expect_found(port, "slots-without-owner", "problem", "slot 100 has no owner");
    node_expect(a, "OK", "CLUSTER ADDSLOTS 100");
    expect_clean(port);

    node_expect(a, "OK", "CLUSTER SETSLOT 77 MIGRATING %s", node_id(b));
    expect_found(port, "slots-open", "warning", "which is not importing");
    node_expect(b, "OK", "CLUSTER SETSLOT 77 IMPORTING %s", node_id(a));
    expect_found(port, "slots-open", "warning",
        scratch_printf("%s is migrating it to %s", node_port_text(a), node_port_text(b)));
    node_expect(a, "OK", "CLUSTER SETSLOT 77 STABLE");
    expect_found(port, "slots-open", "warning", "but no node is migrating it there");
    node_expect(b, "OK", "CLUSTER SETSLOT 77 STABLE");
    expect_clean(port);
}

TEST_BOTH(console_findings, finds_trouble_with_slots)

/* Whether check and status have this exit code and this verdict. */
static bool have_verdict(int port, int code, const char *verdict)
{
    static const char *const commands[] = { "check", "status" };
    bool right = true;
    for (int i = 0; i < 2 && right; i++) {
        right = slotctl("-p %d %s --quiet", port, commands[i]) == code &&
                (slotctl_output[0] == '\0') == (code == 0) && slotctl_printed(verdict);
        right = right && slotctl("-p %d %s --json", port, commands[i]) == code &&
                slotctl_printed(scratch_printf("\"verdict\": \"%s\"", code == 0 ? "OK" : verdict));
    }
    return right;
}

/* The key in the wrong place is found only by counting all keys. */
Test(console_findings, status_and_check_agree, VARIANT_TEST)
{
    struct cluster *cluster = cluster_start(3, 0, "");
    struct node *owner = cluster->nodes[0], *other = cluster->nodes[1];
    const char *key = cluster_find_key(cluster, owner);
    int port = node_port(owner);
    cr_expect(wait_for(FINDING_LIMIT_MS, have_verdict(port, 0, "")), "%s", slotctl_output);
    cr_expect_eq(slotctl("-p %d check --quiet --hot-keys", port), 0, "%s", slotctl_output);
    cr_expect_str_empty(slotctl_output);
    cr_expect_eq(slotctl("-p %d status --quiet --watch", port), 2, "%s", slotctl_output);
    const char *script = scratch_path("script");
    file_write_text(script, "check --quiet\n");
    wait_until(FINDING_LIMIT_MS, slotctl("-p %d --json batch %s", port, script) == 0);
    cr_expect(slotctl_printed("\"results\": ["), "%s", slotctl_output);
    leave_key(other, owner, key, "value");
    cr_expect(wait_for(FINDING_LIMIT_MS, have_verdict(port, 5, "warning")), "%s", slotctl_output);
    wait_until(FINDING_LIMIT_MS, slotctl("-p %d batch %s", port, script) == 5);
    cr_expect(slotctl_printed("script:1: the cluster has a warning"), "%s", slotctl_output);
    node_expect(owner, "OK", "CLUSTER DELSLOTS %u", slot_of_key(bytes_of(key)));
    cr_expect(wait_for(FINDING_LIMIT_MS, have_verdict(port, 1, "FAIL")), "%s", slotctl_output);
}

static void says_what_the_user_may_not_see(void)
{
    struct cluster *cluster = cluster_start(3, 0, "");
    int port = cluster_first_port(cluster);
    node_expect(cluster->nodes[1], "OK",
        "ACL SETUSER default -config -cluster +cluster|nodes +cluster|info");
    expect_found(port, "permission-missing", "note",
        "1 of 3 nodes deny this user CONFIG GET, CLUSTER COUNTKEYSINSLOT");
    cr_expect(slotctl_printed("; not checked: settings, misplaced keys"), "%s", slotctl_output);
    const char *server = node_text(cluster->nodes[1], "INFO server");
    if (strstr(server, "valkey_version:9") != NULL && strstr(server, "slotd") == NULL)
        cr_expect(slotctl_printed("CLUSTER GETSLOTMIGRATIONS"), "%s", slotctl_output);
    node_expect(cluster->nodes[1], "OK", "ACL SETUSER default -cluster|info");
    slotctl("-p %d status", node_port(cluster->nodes[1]));
    cr_expect(slotctl_printed("CLUSTER INFO, CLUSTER SHARDS"), "%s", slotctl_output);
    node_expect(cluster->nodes[1], "OK", "ACL SETUSER default +@all -client");
    expect_found(node_port(cluster->nodes[1]), "permission-missing", "note", "CLIENT SETNAME");
    node_expect(cluster->nodes[1], "OK", "ACL SETUSER default +@all");
    expect_over(port, "permission-missing");
}

TEST_BOTH(console_findings, says_what_the_user_may_not_see)
TEST_PEERS(console_findings, says_what_the_user_may_not_see)

static void says_that_writes_may_need_more_replicas(void)
{
    struct cluster *cluster = cluster_start(1, 1, "");
    struct node *node = cluster->nodes[0];
    int port = node_port(node);
    node_expect(node, "OK", "CONFIG SET min-replicas-to-write 2");
    node_expect(node, "OK", "ACL SETUSER default -config");
    expect_found(port, "too-few-replicas", "note", "may refuse writes with NOREPLICAS");
    pid_t writer = fork();
    if (writer == 0) {
        prctl(PR_SET_PDEATHSIG, SIGKILL);
        execlp("sh", "sh", "-c",
            scratch_printf("exec redis-cli -p %d -r -1 -i 0.5 SET a 1 >/dev/null", port), NULL);
        _exit(127);
    }
    expect_found(port, "too-few-replicas", "problem", "refuses writes with NOREPLICAS");
    kill(writer, SIGKILL);
    waitpid(writer, NULL, 0);
}

TEST_BOTH(console_findings, says_that_writes_may_need_more_replicas, LONG_TEST)
TEST_PEERS(console_findings, says_that_writes_may_need_more_replicas)

Test(console_findings, finds_a_primary_with_most_data, LONG_TEST)
{
    enum { BYTES_LEAST = 100 << 20 };
    struct cluster *cluster = cluster_start(3, 0, "");
    struct node *node = cluster->nodes[2];
    client_set_timeout(node_client(node), 60000); /* on a busy machine */
    node_expect(node, "OK", "SET %s %s", cluster_find_key(cluster, node),
        scratch_printf("%0*d", BYTES_LEAST, 0));
    expect_found(node_port(node), "uneven-memory", "note",
        scratch_printf("%s has far more data than the other primaries", node_port_text(node)));
}

/* That is one problem, and not another one for each node that can't connect to it. */
static void finds_a_wrong_announced_address(void)
{
    struct cluster *cluster = cluster_start(3, 1, "");
    struct node *primary = cluster->nodes[0];
    int port = node_port(cluster->nodes[1]);
    expect_clean(port);
    node_expect(primary, "OK", "CONFIG SET cluster-announce-port %d", port_reserve());
    expect_found(port, "slots-not-served", "problem",
        "is running, but the address that it announces is unreachable");
    cr_expect(slotctl_printed("\"problems\": 1"), "%s", slotctl_output);
    cr_expect(slotctl_printed("\"warnings\": 0"), "%s", slotctl_output);
    node_expect(primary, "OK", "CONFIG SET cluster-announce-port 0");
    expect_clean(port);
}

TEST_BOTH(console_findings, finds_a_wrong_announced_address, VARIANT_TEST)

Test(console_findings, no_command_goes_to_another_node_at_an_announced_address)
{
    struct cluster *cluster = cluster_start(3, 0, "cluster-node-timeout 60000\n");
    struct node *meant = cluster->nodes[0], *other = cluster_owner_of_key(cluster, "a");
    struct node *entry = cluster->nodes[1];
    cr_assert(other != meant && other != entry);
    node_expect(other, "OK", "SET a 1");
    node_expect(meant, "OK", "CONFIG SET cluster-announce-port %d", node_port(other));
    const char *listed = scratch_printf("%s 127.0.0.1:%d@", node_id(meant), node_port(other));
    wait_until(FINDING_LIMIT_MS, strstr(node_text(entry, "CLUSTER NODES"), listed) != NULL);
    cr_expect_neq(slotctl("-p %d --yes call --at %s FLUSHALL", node_port(entry), node_id(meant)), 0,
        "%s", slotctl_output);
    cr_expect(slotctl_printed("another node answers"), "%s", slotctl_output);
    node_expect(other, "1", "DBSIZE");
}

/* Here slotctl reaches the node, at the address that the user has given. */
static void finds_a_wrong_address_of_the_first_node(void)
{
    struct cluster *cluster = cluster_start(3, 0, "cluster-node-timeout 60000\n");
    int port = cluster_first_port(cluster);
    node_expect(cluster->nodes[0], "OK", "CONFIG SET cluster-announce-ip 127.0.0.77");
    expect_found(port, "wrong-address", "problem", "the address that it announces, 127.0.0.77");
    cr_expect(slotctl_printed("\"problems\": 1"), "%s", slotctl_output);
    cr_expect_not(slotctl_printed("has no bus link"), "%s", slotctl_output);
}

TEST_BOTH(console_findings, finds_a_wrong_address_of_the_first_node)

/* Whether a console that has never seen the node at its real port finds that one problem. */
static bool finds_only_the_wrong_port(struct node *other)
{
    static int consoles;
    setenv("XDG_STATE_HOME", scratch_printf("%s/machine-%d", scratch_folder(), consoles++), 1);
    return slotctl_finds(scratch_printf("-p %d", node_port(other)), "slots-not-served", "problem",
               "is running, but the address that it announces is unreachable") &&
           slotctl_printed("\"problems\": 1") && slotctl_printed("\"warnings\": 0");
}

static void expect_wrong_port_through(struct node *other)
{
    cr_expect(wait_for(FINDING_LIMIT_MS, finds_only_the_wrong_port(other)), "%s", slotctl_output);
}

/* Without a replica, no node notices that: the bus has a port of its own. */
static void finds_a_wrong_port_of_the_first_node(void)
{
    struct cluster *cluster = cluster_start(3, 0, "");
    int port = cluster_first_port(cluster), wrong = port_reserve();
    expect_clean(port);
    node_expect(cluster->nodes[0], "OK", "CONFIG SET cluster-announce-port %d", wrong);
    expect_found(port, "wrong-address", "problem", scratch_printf("127.0.0.1:%d, refuses", wrong));
    cr_expect(slotctl_printed("\"problems\": 1"), "%s", slotctl_output);
    cr_expect(slotctl_printed("\"warnings\": 0"), "%s", slotctl_output);
    cr_expect(wait_for(FINDING_LIMIT_MS,
                  slotctl("-p %d --map 127.0.0.1:%d=127.0.0.1:%d check", port, wrong, port) == 0),
        "%s", slotctl_output);
    expect_wrong_port_through(cluster->nodes[1]);
    node_expect(cluster->nodes[0], "OK", "CONFIG SET cluster-announce-port %d",
        node_port(cluster->nodes[2]));
    expect_found(port, "wrong-address", "problem", "belongs to another node");
}

TEST_BOTH(console_findings, finds_a_wrong_port_of_the_first_node)

Test(console_findings, finds_redirects_without_a_host_name)
{
    struct cluster *cluster = cluster_start(3, 0, "");
    int port = cluster_first_port(cluster);
    node_expect(cluster->nodes[0], "OK", "CONFIG SET cluster-preferred-endpoint-type hostname");
    expect_found(port, "no-hostname", "problem", "3 nodes announce no host name");
}

/* Valkey can announce other addresses to clients than to nodes, so replicas stay connected. */
Test(console_findings, finds_a_wrong_client_address_of_valkey, LONG_TEST)
{
    setenv("SERVER", node_find_peer("valkey"), 1);
    struct cluster *cluster = cluster_start(2, 1, "");
    struct node *primary = cluster->nodes[0];
    node_expect(primary, "OK", "CONFIG SET cluster-announce-client-ipv4 127.0.0.77");
    expect_found(node_port(primary), "wrong-address", "problem", "it announces, 127.0.0.77");
    node_expect(primary, "OK", "CONFIG SET cluster-announce-client-ipv4 %s", "");
    node_expect(primary, "OK", "CONFIG SET cluster-announce-client-port %d", port_reserve());
    expect_wrong_port_through(cluster->nodes[1]);
}

/* The note lasts for a fraction of the cluster's age, so a slow check needs another restart. */
static bool restart_is_found(struct node *node, int port)
{
    node_kill(node);
    node_launch(node);
    return slotctl_finds(scratch_printf("-p %d", port), "node-restarted", "note",
        scratch_printf("%s was started", node_port_text(node)));
}

static void finds_silent_nodes(void)
{
    struct cluster *cluster = cluster_start(3, 1, "cluster-node-timeout 5000\n");
    struct node *primary = cluster->nodes[0], *replica = cluster_replica_of(cluster, primary);
    int port = node_port(cluster->nodes[1]);

    node_pause(replica);
    expect_found(port, "node-down", "warning", "accepts connections, but doesn't answer");
    expect_found(port, "no-replica", "warning", node_port_text(primary));
    node_expect(primary, "OK", "SET %s %s", cluster_find_key(cluster, primary),
        scratch_printf("%0*d", 3 << 20, 0));
    expect_found(port, "replica-behind", "warning",
        scratch_printf("replica %s is 3.0 MB", node_port_text(replica)));
    node_expect(primary, "OK", "FLUSHALL"); /* the restarts below would lose the key */
    node_resume(replica);
    expect_clean(port);

    node_expect(replica, "OK", "CONFIG SET requirepass secret");
    expect_found(port, "node-refuses", "warning", "rejects these credentials: NOAUTH");
    cr_expect_eq(slotctl("-p %d -a wrong check", node_port(replica)), 3, "%s", slotctl_output);
    node_expect(replica, "OK", "AUTH secret");
    node_expect(replica, "OK", "CONFIG SET requirepass %s", "");
    expect_clean(port);

    /* It starts long after the others, as they have run for some seconds by now. */
    cr_expect(wait_for(FINDING_LIMIT_MS, restart_is_found(replica, port)), "%s", slotctl_output);
    expect_over(port, "node-restarted");

    node_kill(replica);
    for (int i = 0; i < cluster->count; i++) /* on Redis 7.0, such a name needs no password */
        if (cluster->nodes[i] != replica)
            node_expect(cluster->nodes[i], "OK", "CLIENT SETNAME slotctl-changes:host:1:%s",
                node_address(replica));
    expect_found(port, "node-down", "warning", "is down (Connection refused)");
    cr_expect(wait_for(FINDING_LIMIT_MS,
                  slotctl_finds(scratch_printf("-p %d", port), "node-changing", "note", "ignored")),
        "%s", slotctl_output);
    node_kill(primary);
    expect_found(port, "slots-not-served", "problem", "none of its replicas is reachable");
    node_launch(primary);
    node_launch(replica);
    expect_clean(port);
}

TEST_BOTH(console_findings, finds_silent_nodes, VARIANT_TEST)

/* slotd serves its other slots while a script runs. */
Test(console_findings, finds_a_script_that_blocks_slots, VARIANT_TEST)
{
    struct cluster *cluster = cluster_start(3, 0, "busy-reply-threshold 100\n");
    struct node *node = cluster->nodes[0];
    struct client *client = client_open(node_port(node));
    int port = node_port(cluster->nodes[1]);
    cr_assert(
        client_queue(client, "EVAL %s 1 %s", "while true do end", cluster_find_key(cluster, node)));
    cr_assert(client_flush(client));
    expect_found(port, "slots-busy", "problem",
        scratch_printf("%s is running a slow script", node_port_text(node)));
    cr_expect_eq(slotctl("-p %d fix slots-busy --yes", port), 0, "%s", slotctl_output);
    expect_clean(port);
    client_close(client);
}

Test(console_findings, finds_a_script_that_blocks_redis, LONG_TEST)
{
    setenv("SERVER", "redis-server", 1);
    struct cluster *cluster =
        cluster_start(3, 1, "busy-reply-threshold 100\ncluster-node-timeout 20000\n");
    struct node *primary = cluster->nodes[0];
    struct node *busy[] = { primary, cluster_replica_of(cluster, cluster->nodes[1]) };
    struct client *clients[2];
    int port = node_port(cluster->nodes[1]);
    cluster_fill(cluster, "key:", 30); /* an empty primary may have lost its keys in a restart */
    node_expect(primary, "l", "FUNCTION LOAD %s",
        "#!lua name=l\nredis.register_function('endless', function() while true do end end)");
    for (int i = 0; i < 2; i++)
        clients[i] = client_open(node_port(busy[i]));
    cr_assert(client_queue(clients[0], "FCALL endless 0"));
    cr_assert(client_queue(clients[1], "EVAL %s 0", "while true do end"));
    for (int i = 0; i < 2; i++)
        cr_assert(client_flush(clients[i]));
    expect_found(port, "slots-not-served", "problem",
        scratch_printf("%s is busy with a script", node_port_text(primary)));
    expect_found(port, "node-busy", "warning",
        scratch_printf("replica %s is busy with a script", node_port_text(busy[1])));
    cr_expect_eq(slotctl("-p %d fix --yes", port), 1, "%s", slotctl_output);
    cr_expect(slotctl_printed("only if you name the finding"), "%s", slotctl_output);
    cr_expect_eq(
        slotctl("-p %d fix slots-not-served node-busy --yes", port), 0, "%s", slotctl_output);
    expect_clean(port);
    for (int i = 0; i < 2; i++)
        client_close(clients[i]);
}

Test(console_findings, a_script_that_has_written_allows_only_a_forced_failover, CASE_TEST)
{
    setenv("SERVER", "redis-server", 1);
    struct cluster *cluster = cluster_start(
        3, 1, "busy-reply-threshold 100\ncluster-node-timeout 20000\nrepl-diskless-sync-delay 0\n");
    struct node *primary = cluster->nodes[0], *replica = cluster_replica_of(cluster, primary);
    struct client *client = client_open(node_port(primary));
    int port = node_port(cluster->nodes[1]);
    cluster_fill(cluster, "{06S}", 30);
    wait_until(20000, node_in_sync(replica, primary));
    cr_assert(client_queue(
                  client, "EVAL %s 1 {06S}", "redis.call('set', KEYS[1], 1) while true do end") &&
              client_flush(client));
    expect_found(port, "slots-not-served", "problem", "is busy with a script");
    cr_expect_eq(
        slotctl("-p %d failover %d --yes", port, node_port(replica)), 1, "%s", slotctl_output);
    cr_expect(slotctl_printed("without the script's writes"), "%s", slotctl_output);
    cr_expect_eq(slotctl("-p %d fix slots-not-served --yes", port), 1, "%s", slotctl_output);
    const char *command = scratch_printf("failover %d --force", node_port(replica));
    cr_expect(slotctl_printed(command), "%s", slotctl_output);
    slotctl("-p %d %s --yes", port, command);
    cr_expect(node_has_role(replica, "master"), "%s", slotctl_output);
    node_expect(replica, "30", "DBSIZE");
    node_kill(primary);
    client_close(client);
}

Test(console_findings, a_forced_failover_without_votes_names_the_takeover, CASE_TEST)
{
    struct cluster *cluster = cluster_start(3, 0, NULL);
    int port = cluster_first_port(cluster);
    struct node *primary = cluster_add_node(cluster, NULL);
    cluster_meet_node(cluster, primary);
    struct node *replica = cluster_add_node(cluster, NULL);
    cluster_meet_node(cluster, replica);
    node_expect(replica, "OK", "CONFIG SET cluster-allow-replica-migration no");
    node_expect(replica, "OK", "CLUSTER REPLICATE %s", node_text(primary, "CLUSTER MYID"));
    cluster_wait_ok(cluster, 20000);
    node_expect(primary, "OK", "CLUSTER SETSLOT 0 IMPORTING %s",
        node_text(cluster->nodes[0], "CLUSTER MYID"));
    node_expect(primary, "OK", "ASKING");
    node_expect(primary, "OK", "SET {06S} moved");
    wait_until(20000, node_in_sync(replica, primary));
    node_kill(primary); /* it has no slots, so there is no election */
    wait_until(20000, cluster_sees(replica, primary, "fail"));
    cr_expect_eq(slotctl("-p %d failover %d --force --yes", port, node_port(replica)), 1, "%s",
        slotctl_output);
    cr_expect(slotctl_printed("may be unable to win an election"), "%s", slotctl_output);
    cr_expect(slotctl_printed("use slotctl failover --takeover"), "%s", slotctl_output);
    cr_expect_eq(slotctl("-p %d failover %d --takeover --yes", port, node_port(replica)), 0, "%s",
        slotctl_output);
    cr_expect(node_has_role(replica, "master"));
    node_expect(replica, "1", "DBSIZE");
}

/* The backup that is advised for the disconnected replica lacks the newest keys. */
Test(console_findings, a_primary_with_an_unkillable_script_is_replaced_before_it_is_stopped,
    CASE_TEST)
{
    setenv("SERVER", "redis-server", 1);
    struct cluster *cluster = cluster_start(
        1, 2, "busy-reply-threshold 100\ncluster-node-timeout 20000\nrepl-diskless-sync-delay 0\n");
    struct node *primary = cluster->nodes[0], *behind = cluster->nodes[1],
                *ahead = cluster->nodes[2];
    struct client *client = client_open(node_port(primary));
    cluster_fill(cluster, "first:", 30);
    wait_until(20000, node_in_sync(behind, primary));
    node_expect(behind, "OK", "CONFIG SET masteruser nobody masterauth wrong");
    node_expect(behind, "1", "CLIENT KILL TYPE master");
    cluster_fill(cluster, "second:", 30);
    wait_until(20000, node_in_sync(ahead, primary));
    cr_assert(
        client_queue(client, "EVAL %s 1 k", "redis.call('set', KEYS[1], 1) while true do end") &&
        client_flush(client));
    expect_found(node_port(ahead), "slots-not-served", "problem", "is busy with a script");
    slotctl("-p %d check", node_port(ahead));
    cr_expect(slotctl_printed(scratch_printf("failover %d --force", node_port(ahead))), "%s",
        slotctl_output);
    cr_expect_eq(slotctl("-p %d --yes exec SCRIPT KILL", node_port(primary)), 1);
    cr_expect(slotctl_printed("First follow the advice of slotctl check"), "%s", slotctl_output);
    node_kill(ahead);
    slotctl("-p %d check", node_port(behind));
    cr_expect(slotctl_printed("No replica is known to have all its data"), "%s", slotctl_output);
    node_kill(primary);
    client_close(client);
}

/* The replica is promoted in another shard before it has synchronized. */
Test(console_findings, the_keys_of_a_former_replica_are_merged_only_on_request, CASE_TEST)
{
    setenv("SERVER", "redis-server", 1);
    struct cluster *cluster =
        cluster_start(2, 1, "repl-diskless-sync-delay 0\ncluster-allow-replica-migration no\n");
    struct node *old = cluster->nodes[0], *next = cluster->nodes[1],
                *replica = cluster_replica_of(cluster, old);
    node_expect(old, "OK", "SET {06S} deleted");
    wait_until(20000, node_in_sync(replica, old));
    node_expect(next, "OK", "CONFIG SET repl-diskless-sync-delay 600");
    node_expect(replica, "OK", "CLUSTER REPLICATE %s", node_id(next));
    node_expect(replica, "OK", "CLUSTER FAILOVER TAKEOVER");
    node_expect(old, "1", "DEL {06S}");
    wait_until(20000, node_has_role(next, "slave"));
    expect_found(node_port(old), "keys-elsewhere", "problem",
        "may be outdated. It seems to have taken over with the data of");
    cr_expect_eq(
        slotctl("-p %d fix keys-elsewhere --yes", node_port(old)), 1, "%s", slotctl_output);
    wait_until(20000, cluster_sees(old, next, "slave"));
    for (int i = 0; i < 2; i++) { /* a replica stands for its primary */
        int to = node_port(i == 0 ? replica : next);
        cr_expect_eq(slotctl("-p %d reshard --to %d --range 0 --yes", node_port(old), to), 1, "%s",
            slotctl_output);
        cr_expect(slotctl_printed("may be outdated"), "%s", slotctl_output);
    }
    node_expect(old, "(nil)", "GET {06S}");
    slotctl("-p %d fix keys-elsewhere --merge 0 --yes", node_port(old));
    node_expect(old, "deleted", "GET {06S}");
}

static void finds_refused_writes(void)
{
    /* If a primary of slotd cannot save for two node timeouts, its replica takes over. */
    struct cluster *cluster = cluster_start(
        3, 1, "maxmemory 0\nmaxmemory-policy noeviction\ncluster-node-timeout 20000\n");
    struct node *node = cluster->nodes[0];
    int port = node_port(cluster->nodes[1]);

    node_expect(node, "OK", "CONFIG SET maxmemory 1000");
    expect_found(port, "memory-full", "problem", "maxmemory-policy is noeviction");
    cr_expect_eq(slotctl("-p %d fix memory-full --yes", port), 0, "%s", slotctl_output);
    expect_clean(port);
    cr_expect_eq(slotctl("-p %d config undo --yes", port), 0, "%s", slotctl_output);
    node_expect(node, "[maxmemory, 1000]", "CONFIG GET maxmemory");
    node_expect(node, "OK", "CONFIG SET maxmemory 0");

    node_expect(node, "OK", "CONFIG SET min-replicas-to-write 2");
    expect_found(port, "too-few-replicas", "problem", "min-replicas-to-write is 2");
    cr_expect_eq(slotctl("-p %d fix too-few-replicas --yes", port), 0, "%s", slotctl_output);
    node_expect(node, "[min-replicas-to-write, 1]", "CONFIG GET min-replicas-to-write");
    expect_clean(port);

    /* There is a folder in place of the file. */
    const char *path = node_path(node, "dump.rdb");
    remove(path);
    cr_assert_eq(mkdir(path, 0700), 0);
    file_write_text(node_path(node, "dump.rdb/file"), "x");
    node_expect(node, "OK", "CONFIG SET save %s", "3600 1");
    node_expect(node, "Background saving started", "BGSAVE");
    expect_found(port, "save-failed", "problem", "its last RDB save failed");
    cr_expect_eq(slotctl("-p %d fix save-failed --yes", port), 1, "%s", slotctl_output);
    cr_expect(slotctl_printed("could not save its data"), "%s", slotctl_output);
    cr_assert_eq(remove(node_path(node, "dump.rdb/file")), 0);
    cr_assert_eq(remove(path), 0);
    cr_expect_eq(slotctl("-p %d fix save-failed --yes", port), 0, "%s", slotctl_output);
    expect_clean(port);
}

TEST_BOTH(console_findings, finds_refused_writes)

/* Sets maxmemory a little above what the node uses now, and tests whether check reports that. */
static bool fills_its_memory(struct node *node, int port)
{
    int64_t used = node_info_number(node, "used_memory");
    node_expect(node, "OK", "CONFIG SET maxmemory %lld", (long long)(used + used / 25));
    return slotctl_finds(
        scratch_printf("-p %d", port), "memory-nearly-full", "warning", "will soon refuse writes");
}

static void finds_what_differs_and_what_will_be_full(void)
{
    struct cluster *cluster =
        cluster_start(3, 0, "maxmemory 0\nmaxmemory-policy noeviction\nsave 3600 1000000\n");
    struct node *node = cluster->nodes[0];
    int port = node_port(cluster->nodes[1]);
    struct client *clients[90]; /* of 100; the nodes and slotctl have connections, too */

    node_expect(node, "OK", "CONFIG SET cluster-node-timeout 7777");
    expect_found(port, "settings-differ", "note", "cluster-node-timeout differs");
    cr_expect_eq(slotctl("-p %d fix --yes", port), 0, "%s", slotctl_output);
    cr_expect(slotctl_printed("nothing to repair; notes are repaired only"), "%s", slotctl_output);
    cr_expect_eq(slotctl("-p %d fix settings-differ --yes", port), 0, "%s", slotctl_output);
    expect_over(port, "settings-differ");
    node_expect(node, "[cluster-node-timeout, 2000]", "CONFIG GET cluster-node-timeout");

    /* Compared with a large value, the buffers of clients that come and go don't matter. */
    node_expect(node, "OK", "SET %s %s", cluster_find_key(cluster, node),
        scratch_printf("%0*d", 10 << 20, 0));
    cr_expect(wait_for(FINDING_LIMIT_MS, fills_its_memory(node, port)), "%s", slotctl_output);
    cr_expect_eq(slotctl("-p %d fix memory-nearly-full --yes", port), 0, "%s", slotctl_output);
    expect_clean(port);
    node_expect(node, "OK", "CONFIG SET maxmemory 0");

    node_expect(node, "OK", "CONFIG SET maxclients 100");
    for (int i = 0; i < 90; i++) {
        clients[i] = client_open(node_port(node));
        client_expect(clients[i], "PONG", "PING");
    }
    expect_found(port, "clients-nearly-full", "warning", "maxclients is 100");
    cr_expect_eq(slotctl("-p %d fix --yes", port), 0, "%s", slotctl_output);
    node_expect(node, "[maxclients, 200]", "CONFIG GET maxclients");
    node_expect(node, "OK", "CONFIG SET maxclients 50");
    static const char *const logins[] = { "", "-a secret" }; /* AUTH is then the first request */
    for (int i = 0; i < 2; i++)
        cr_expect(slotctl_finds(scratch_printf("-p %d %s", port, logins[i]), "clients-nearly-full",
                      "problem", "rejects clients: ERR max number of clients"),
            "%s", slotctl_output);
    cr_expect_eq(slotctl("-p %d exec PING", node_port(node)), 3, "%s", slotctl_output);
    cr_expect(slotctl_printed("ERR max number of clients"), "%s", slotctl_output);
    node_expect(node, "OK", "CONFIG SET maxclients 100");
    for (int i = 0; i < 90; i++)
        client_close(clients[i]);
    expect_clean(port);
}

TEST_BOTH(console_findings, finds_what_differs_and_what_will_be_full, VARIANT_TEST)

/* Sets a directive of the primary, and ends the connections of its replicas. */
static void cut_replicas(struct node *primary, const char *name, const char *value)
{
    node_expect(primary, "OK", "CONFIG SET %s %s", name, value);
    node_expect(primary, "*", "CLIENT KILL TYPE replica");
}

static void finds_a_replica_without_its_primary(void)
{
    struct cluster *cluster = cluster_start(3, 1, "");
    struct node *primary = cluster->nodes[0], *replica = cluster_replica_of(cluster, primary);
    int port = node_port(cluster->nodes[1]);
    const char *lost = scratch_printf("replica %s is not connected to its primary %s",
        node_port_text(replica), node_port_text(primary));
    cut_replicas(primary, "requirepass", "secret");
    node_expect(primary, "OK", "AUTH secret");
    expect_found(port, "replica-not-connected", "warning",
        scratch_printf("%s, which rejects its credentials", lost));
    node_expect(primary, "OK", "ACL SETUSER copy on >secret +ping");
    node_expect(replica, "OK", "CONFIG SET masteruser copy");
    node_expect(replica, "OK", "CONFIG SET masterauth secret");
    const char *login = scratch_printf("-p %d -a secret", port);
    cr_expect(wait_for(FINDING_LIMIT_MS,
                  slotctl_finds(login, "replica-not-connected", "warning",
                      scratch_printf("%s, which denies replication to its user", lost))),
        "%s", slotctl_output);
    node_expect(primary, "OK", "ACL SETUSER copy +psync +replconf");
    node_expect(primary, "OK", "CONFIG SET requirepass %s", "");
    expect_clean(port);

    cut_replicas(primary, "maxclients", "1");
    expect_found(port, "replica-not-connected", "warning",
        scratch_printf("%s, which has reached maxclients", lost));
    node_expect(primary, "OK", "CONFIG SET maxclients 1000");
    expect_clean(port);

    /* slotctl goes to its other address. */
    const char *elsewhere = scratch_printf(
        "-p %d --map 127.0.0.1:%d=127.0.0.2:%d", port, node_port(primary), node_port(primary));
    cut_replicas(primary, "bind", "127.0.0.2");
    cr_expect(
        wait_for(FINDING_LIMIT_MS, slotctl_finds(elsewhere, "replica-not-connected", "warning",
                                       scratch_printf("%s, which it can't reach", lost))),
        "%s", slotctl_output);
    node_expect(primary, "OK", "CONFIG SET bind 127.0.0.1");
    expect_clean(port);
}

TEST_BOTH(console_findings, finds_a_replica_without_its_primary)

static void repairs_shards_without_a_replica(void)
{
    struct cluster *cluster = cluster_start(3, 1, "");
    struct node *primary = cluster->nodes[0], *replica = cluster_replica_of(cluster, primary);
    int port = node_port(cluster->nodes[1]);
    const char *login = scratch_printf("-p %d -a secret", port);
    cut_replicas(primary, "requirepass", "secret");
    node_expect(primary, "OK", "AUTH secret");
    cr_expect(wait_for(FINDING_LIMIT_MS, slotctl_finds(login, "replica-not-connected", "warning",
                                             "which rejects its credentials")),
        "%s", slotctl_output);
    cr_expect_eq(slotctl("%s fix replica-not-connected --yes", login), 0, "%s", slotctl_output);
    cr_expect_not(slotctl_printed("secret"), "%s", slotctl_output);
    cut_replicas(primary, "requirepass", "");
    expect_found(port, "replica-not-connected", "warning",
        "which has no password, although the replica sends one");
    cr_expect_eq(slotctl("-p %d fix replica-not-connected --yes", port), 0, "%s", slotctl_output);
    expect_clean(port);

    node_expect(replica, "OK", "CLUSTER REPLICATE %s", node_id(cluster->nodes[1]));
    wait_until(FINDING_LIMIT_MS, node_in_sync(replica, cluster->nodes[1]));
    expect_found(port, "no-replica", "warning", node_port_text(primary));
    cr_expect_eq(slotctl("-p %d fix no-replica --yes", port), 0, "%s", slotctl_output);
    expect_clean(port);
}

TEST_BOTH(console_findings, repairs_shards_without_a_replica)

Test(console_findings, a_plan_warns_of_a_target_without_json)
{
    struct cluster *cluster = cluster_start_mixed(0x2, 2, 0, "%s", "");
    struct node *source = cluster_owner_of_key(cluster, "doc");
    const char *reshard = scratch_printf("-p %d reshard --slots 10 --to %d --dry-run",
        node_port(source), node_port(cluster->nodes[1]));
    if (node_info(source, "json_used") == NULL)
        cr_skip_test("the server is not slotd");
    cr_expect_eq(slotctl("%s", reshard), 0, "%s", slotctl_output);
    cr_expect_not(slotctl_printed("no JSON module"), "%s", slotctl_output);
    node_expect(source, "OK", "JSON.SET doc $ {}");
    cr_expect_eq(slotctl("%s", reshard), 0, "%s", slotctl_output);
    cr_expect(slotctl_printed("no JSON module"), "%s", slotctl_output);

    /* MIGRATE moves the other keys, and its error doesn't say which one was refused. */
    node_expect(source, "OK", "MSET {doc}1 1 {doc}2 2");
    cr_expect_neq(
        slotctl("-p %d reshard --range %lld --to %d --yes", node_port(source),
            (long long)node_integer(source, "CLUSTER KEYSLOT doc"), node_port(cluster->nodes[1])),
        0);
    cr_expect(slotctl_printed("the value of \"doc\" (Bad data format)"), "%s", slotctl_output);
    cr_expect(slotctl_printed("importing, 2 keys moved"), "%s", slotctl_output);
    cr_expect(slotctl("-p %d resume", node_port(source)) == 0 && !slotctl_printed("--back"), "%s",
        slotctl_output);
}

/* redis-server skips the JSON commands, so its offset is that of its primary. */
Test(console_findings, a_replica_without_json_is_no_copy, VARIANT_TEST)
{
    struct cluster *cluster = cluster_start_mixed(0xc, 2, 1, "%s", "");
    struct node *primary = cluster_owner_of_key(cluster, "doc");
    struct node *replica = cluster_replica_of(cluster, primary);
    int port = node_port(primary);
    if (node_info(primary, "json_used") == NULL)
        cr_skip_test("the server is not slotd");
    /* During the first turn, both shards get their first document. */
    const char *script = node_path(primary, "store.sh");
    file_write_text(
        script, scratch_printf(
                    "for key in a b doc; do redis-cli -c -p %d JSON.SET $key . 1; done\n", port));
    cr_expect_neq(slotctl("-p %d --yes rolling --no-restart --at replicas sh %s", port, script), 0);
    cr_expect(slotctl_printed("1 of 2") && !slotctl_printed("2 of 2") &&
                  slotctl_printed("has no JSON module"),
        "%s", slotctl_output);
    expect_found(port, "replica-without-json", "warning", "doesn't have the JSON documents");
    wait_until(FINDING_LIMIT_MS, node_in_sync(replica, primary));
    cr_expect_neq(slotctl("-p %d failover %s --yes", port, node_address(replica)), 0);
    cr_expect(slotctl_printed("the JSON documents of"), "%s", slotctl_output);
    cr_expect_neq(slotctl("-p %d --dry-run rolling true", port), 0);
    cr_expect(slotctl_printed("slotctl replace"), "%s", slotctl_output);
    cr_expect_neq(slotctl("-p %d --dry-run rolling --to valkey true", port), 0);
    cr_expect(slotctl_printed("has stored JSON documents"), "%s", slotctl_output);
    cr_expect_eq(slotctl("-p %d backup copy --yes", port), 0, "%s", slotctl_output);
    cr_expect(slotctl_printed(scratch_printf("from primary %d", port)), "%s", slotctl_output);

    node_expect(replica, "OK", "CLUSTER FAILOVER TAKEOVER");
    wait_until(FINDING_LIMIT_MS, strcmp(node_role(primary), "slave") == 0);
    expect_found(port, "primary-without-json", "problem", "the only copy of JSON documents");
    cr_expect_neq(slotctl("-p %d backup incomplete", port), 0);
    cr_expect(slotctl_printed("a backup would lack them"), "%s", slotctl_output);
    int target = node_port(node_start_owner("%s", ""));
    cr_expect_neq(slotctl("-p %d import %s --yes", target, node_address(replica)), 0);
    cr_expect(slotctl_printed("the only copy of JSON documents"), "%s", slotctl_output);
    node_expect(replica, "OK", "ACL SETUSER default -command");
    cr_expect_neq(slotctl("-p %d import %s --yes", target, node_address(replica)), 0);
    cr_expect(slotctl_printed("the only copy of JSON documents"), "%s", slotctl_output);
    node_expect(primary, "OK", "ACL SETUSER default -info");
    cr_expect_eq(slotctl("-p %d --dry-run import %s", target, node_address(replica)), 0);
    cr_expect(slotctl_printed("or JSON documents that its primary lacks"), "%s", slotctl_output);
}

Test(console_findings, a_takeover_with_foreign_keys_is_reported_after_a_restart_of_their_owner,
    CASE_TEST)
{
    setenv("SERVER", "redis-server", 1);
    struct cluster *cluster = cluster_start(
        2, 1, "appendonly yes\nrepl-diskless-sync-delay 0\ncluster-allow-replica-migration no\n");
    struct node *old = cluster->nodes[0], *next = cluster->nodes[1],
                *replica = cluster_replica_of(cluster, old);
    cluster_fill(cluster, "{06S}", 100);
    wait_until(20000, node_in_sync(replica, old));
    node_expect(next, "OK", "CONFIG SET repl-diskless-sync-delay 600");
    node_expect(replica, "OK", "CLUSTER REPLICATE %s", node_id(next));
    node_expect(replica, "OK", "CLUSTER FAILOVER TAKEOVER");
    wait_until(20000, node_has_role(next, "slave"));
    node_kill(old);
    node_restart(old);
    expect_found(node_port(old), "keys-elsewhere", "problem", "its own shard may be lost");
}
