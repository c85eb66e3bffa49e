/* Commands of slotctl that deal with all nodes: call, config, wait, watch, replace, rolling and
 * import. */
#include "tests/support/expect_finding.h"
#include "tests/support/file.h"
#include "tests/support/scratch.h"
#include "tests/support/slotctl.h"
#include "tests/support/wait.h"
#include "tests/support/writer.h"
#include <fnmatch.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

TestSuite(console_nodes, .init = nodes_begin, .fini = nodes_end, .timeout = 120);

static struct cluster *start_cluster(void)
{
    struct cluster *cluster = cluster_start(3, 1, "");
    slotctl_wait_clean(cluster);
    return cluster;
}

static void call_asks_all_nodes(void)
{
    size_t i;
    json_t *answer;
    struct cluster *cluster = start_cluster();
    int port = cluster_first_port(cluster);
    cluster_fill(cluster, "key:", 100);

    json_t *answers = slotctl_json(0, "-p %d call --at primaries DBSIZE", port);
    int64_t keys = 0;
    cr_expect_eq(json_array_size(json_object_get(answers, "nodes")), 3);
    json_array_foreach(json_object_get(answers, "nodes"), i, answer)
    {
        keys += json_integer_value(json_object_get(answer, "reply"));
    }
    json_decref(answers);
    cr_expect_eq(keys, 100);

    cr_expect_eq(slotctl("-p %d call FLUSHALL", port), 4, "%s", slotctl_output);
    cr_expect_eq(slotctl("-p %d call CONFIG SET maxmemory 1gb", port), 4, "%s", slotctl_output);
    cr_expect_eq(slotctl("-p %d call CLUSTER RESET", port), 4, "%s", slotctl_output);
    cr_expect_eq(slotctl("-p %d --dry-run call FLUSHALL", port), 0, "%s", slotctl_output);
    cr_expect_gt(node_integer(cluster->nodes[0], "DBSIZE"), 0, "nothing has run");
    cr_expect_eq(
        slotctl("-p %d call CONFIG GET port", port), 0, "asks nothing: %s", slotctl_output);
    cr_expect_eq(slotctl("-p %d --yes call FLUSHALL", port), 1, "replicas refuse it");
    cr_expect(slotctl_printed("READONLY"), "%s", slotctl_output);
    cr_expect_eq(node_integer(cluster->nodes[0], "DBSIZE"), 0);
    cr_expect_eq(
        slotctl("-p %d --yes call --at %d SHUTDOWN NOSAVE", port, node_port(cluster->nodes[5])), 0,
        "%s", slotctl_output);
    cr_expect(slotctl_printed("has shut down"), "%s", slotctl_output);
    node_wait_exit(cluster->nodes[5], SLOTCTL_LIMIT_MS);
    port = node_port(cluster->nodes[4]);
    cr_expect_eq(slotctl("-p %d --yes exec SHUTDOWN NOSUCHOPTION", port), 1, "%s", slotctl_output);
    cr_expect_eq(slotctl("-p %d --yes exec SHUTDOWN NOSAVE", port), 0, "%s", slotctl_output);
    cr_expect(slotctl_printed("has shut down"), "%s", slotctl_output);
    node_wait_exit(cluster->nodes[4], SLOTCTL_LIMIT_MS);
    cr_expect_eq(
        slotctl("-p %d --yes exec SHUTDOWN", port), 3, "it is down already: %s", slotctl_output);
}

TEST_BOTH(console_nodes, call_asks_all_nodes)

/* As in a cluster of several programs or versions, only one node has the command. */
Test(console_nodes, call_confirms_what_any_node_can_do)
{
    struct cluster *cluster = cluster_start(2, 0, "rename-command FLUSHALL \"\"\n");
    struct node *other = node_start("cluster-enabled yes\n");
    int port = cluster_first_port(cluster);
    cluster->nodes[cluster->count++] = other;
    cluster_meet_node(cluster, other);
    cr_expect_eq(slotctl("-p %d call --at %d,%d FLUSHALL", port, port, node_port(other)), 4, "%s",
        slotctl_output);
}

Test(console_nodes, call_prints_values_with_nul_bytes_whole)
{
    struct node *node = node_start_owner("");
    node_expect(node, "OK", "SET a %b", "b\0c", (size_t)3);
    slotctl("-p %d call GET a | tr '\\0' _", node_port(node));
    cr_expect(slotctl_printed("b_c\n"), "%s", slotctl_output);
}

/* What `make demo` shows. */
Test(console_nodes, demo_load_ends_with_its_file)
{
    struct cluster *cluster = start_cluster();
    const char *file = scratch_path("pid");
    pid_t load = fork();
    if (load == 0) {
        execl("tests/tool/demo-load", "demo-load", console_path(), node_address(cluster->nodes[0]),
            file, NULL);
        _exit(127);
    }
    wait_until(SLOTCTL_LIMIT_MS,
        node_integer(cluster_owner_of_key(cluster, "{offer}"), "EXISTS {offer}:views") == 1);
    int status = -1;
    unlink(file);
    wait_until(SLOTCTL_LIMIT_MS, waitpid(load, &status, WNOHANG) == load);
    cr_expect(WIFEXITED(status));
}

static void config_changes_all_nodes_or_none(void)
{
    struct cluster *cluster = start_cluster();
    struct node *a = cluster->nodes[0], *b = cluster->nodes[1];
    int port = node_port(a);
    const char *shown = "CONFIG GET maxmemory";

    cr_expect_eq(slotctl("-p %d config diff", port), 0, "%s", slotctl_output);
    cr_expect_eq(slotctl("-p %d --yes call --at %d,%d PING", port, port, port), 0);
    cr_expect_str_eq(slotctl_output, scratch_printf("%d  PONG\n", port), "it is asked once");
    cr_expect_eq(slotctl("-p %d config set maxmemory 100mb", port), 4, "%s", slotctl_output);
    node_expect(a, "[maxmemory, 107374182400]", shown);
    cr_expect_eq(slotctl("-p %d --yes config set maxmemory 100mb", port), 0, "%s", slotctl_output);
    node_expect(a, "[maxmemory, 104857600]", shown);
    node_expect(b, "[maxmemory, 104857600]", shown);

    node_expect(b, "OK", "CONFIG SET maxmemory 0");
    cr_expect_eq(slotctl("-p %d config diff", port), 1, "%s", slotctl_output);
    cr_expect(slotctl_printed(scratch_printf("0  on %d", node_port(b))), "%s", slotctl_output);
    node_expect(b, "OK", "CONFIG SET replica-serve-stale-data no");
    cr_expect_eq(slotctl("-p %d config diff", port), 1, "%s", slotctl_output);
    cr_expect(strstr(slotctl_output, "maxmemory") < strstr(slotctl_output, "replica-serve-stale-"),
        "sorted by name: %s", slotctl_output);
    cr_expect_not(slotctl_printed("slave-serve-stale-data"), "it is the same: %s", slotctl_output);
    cr_expect_eq(slotctl("-p %d config get slave-serve-stale-data", port), 0, "%s", slotctl_output);

    struct node *last = a; /* the nodes are changed by their ports */
    for (int i = 0; i < 6; i++)
        last = node_port(cluster->nodes[i]) > node_port(last) ? cluster->nodes[i] : last;
    node_expect(last, "OK", "ACL SETUSER default -config|set");
    cr_expect_eq(slotctl("-p %d --yes config set maxmemory 1gb", port), 1, "%s", slotctl_output);
    cr_expect(slotctl_printed("the old values were restored"), "%s", slotctl_output);
    node_expect(a, "[maxmemory, 104857600]", shown);
    cr_expect_eq(slotctl("-p %d resume", port), 0, "%s", slotctl_output);
    cr_expect(slotctl_printed("no operation was interrupted"), "%s", slotctl_output);
    node_expect(last, "OK", "ACL SETUSER default +config|set");

    cr_expect_eq(slotctl("-p %d --yes config undo", port), 0, "%s", slotctl_output);
    node_expect(a, "[maxmemory, 107374182400]", shown);
    cr_expect_eq(slotctl("-p %d --yes config undo", port), 1, "there is nothing left to undo");
    cr_expect_eq(slotctl("-p %d config set nonsense 1", port), 2, "%s", slotctl_output);
    cr_expect_eq(slotctl("-p %d --yes config set port %d", port, port_reserve()), 2);
    cr_expect(slotctl_printed("port must be different on each node"), "%s", slotctl_output);
    node_expect(a, scratch_printf("[port, %d]", port), "CONFIG GET port");

    node_expect(a, "OK", "CONFIG SET masterauth secret");
    cr_expect_eq(slotctl("-p %d --json config get masterauth", port), 0, "%s", slotctl_output);
    cr_expect_not(slotctl_printed("secret"), "%s", slotctl_output);
}

TEST_BOTH(console_nodes, config_changes_all_nodes_or_none)

static void wait_knows_whether_replicas_are_in_sync(void)
{
    struct cluster *cluster = start_cluster();
    struct node *replica = cluster_replica_of(cluster, cluster->nodes[0]);
    int port = cluster_first_port(cluster);
    cr_expect_eq(slotctl("-p %d wait synced", port), 0, "%s", slotctl_output);
    cr_expect_eq(slotctl("-p %d wait agreed", port), 0, "%s", slotctl_output);
    node_pause(replica);
    cluster_fill(cluster, "key:", 100);
    cr_expect_eq(slotctl("-p %d wait ok", port), 0, "works without it: %s", slotctl_output);
    cr_expect_eq(slotctl("-p %d wait synced --timeout 3", port), 1, "%s", slotctl_output);
    cr_expect(slotctl_printed(scratch_printf("%d", node_port(replica))), "%s", slotctl_output);
    node_resume(replica);
    cr_expect_eq(slotctl("-p %d wait synced", port), 0, "%s", slotctl_output);
    cr_expect_eq(slotctl("-p %d wait fine", port), 2, "%s", slotctl_output);
}

TEST_BOTH(console_nodes, wait_knows_whether_replicas_are_in_sync)

/* Waits for the event that this finding has begun, or that it is resolved. */
static void expect_event(const char *output, const char *kind, const char *text, bool over)
{
    const char *pattern = scratch_printf("*\"finding\":\"%s\",\"severity\":\"%s\",\"text\":\"%s%s*",
        kind, over ? "good" : "*", over ? "resolved after *: " : "", text);
    cr_expect(wait_for(30000, fnmatch(pattern, file_read(output, NULL), 0) == 0), "%s: %s", pattern,
        file_read(output, NULL));
}

/* What check reports about slots, and its notes, are events, too. */
static void expect_events_of_findings(struct cluster *cluster, const char *output)
{
    struct node *node = cluster->nodes[0];
    expect_event(output, "keys-elsewhere", node_port_text(cluster->nodes[2]), false);
    node_expect(node, "OK", "CONFIG SET maxmemory-policy noeviction");
    expect_event(output, "settings-differ", "maxmemory-policy differs", false);
    node_expect(node, "OK", "CONFIG SET maxmemory-policy allkeys-lru");
    expect_event(output, "settings-differ", "maxmemory-policy differed", true);
    node_expect(node, "OK", "CLUSTER DELSLOTS 1");
    expect_event(output, "slots-lost", "slot 1 has no owner", false);
    node_expect(node, "OK", "CLUSTER ADDSLOTS 1");
    expect_event(output, "slots-lost", "slot 1 had no owner", true);
}

static void watch_prints_events_as_lines(void)
{
    struct cluster *cluster = start_cluster();
    const char *output = scratch_path("watch.out");
    const char *states = scratch_path("status.out");
    struct node *replica = cluster_replica_of(cluster, cluster->nodes[1]);
    const char *primary = scratch_printf("primary  %s", node_address(replica));
    int port = cluster_first_port(cluster), status;
    leave_key(cluster->nodes[2], cluster->nodes[0], "{06S}", "value"); /* of slot 0 */
    pid_t pid = slotctl_start(output, scratch_printf("-p %d watch --json", port));
    pid_t other = slotctl_start(states, scratch_printf("-p %d status --watch", port));
    wait_until(20000, file_size(output) > 0 && file_size(states) > 0);
    expect_events_of_findings(cluster, output);
    cr_assert_eq(slotctl("-p %d failover %d --yes", port, node_port(cluster->nodes[1])), 0, "%s",
        slotctl_output);
    wait_until(10000, strstr(file_read(output, NULL), "took over") != NULL);
    /* The other shows the whole state again and again. */
    wait_until(10000, strstr(file_read(states, NULL), primary) != NULL);
    for (int i = 0; i < cluster->count; i++)
        node_pause(cluster->nodes[i]);
    expect_event(output, "no-answer", "no node answers: ", false);
    for (int i = 0; i < cluster->count; i++)
        node_resume(cluster->nodes[i]);
    expect_event(output, "no-answer", "no node answered: ", true);
    kill(other, SIGTERM);
    waitpid(other, &status, 0);
    kill(pid, SIGTERM);
    waitpid(pid, &status, 0);
    char *line = file_read(output, NULL), *end = strchr(line, '\n');
    cr_assert_not_null(end);
    *end = '\0';
    json_t *event = json_loads(line, 0, NULL);
    cr_expect_str_neq(slotctl_json_text(event, "text"), "", "each line is an object: %s", line);
    json_decref(event);
}

TEST_BOTH(console_nodes, watch_prints_events_as_lines)

/* Where clients write all the time. */
static void replaced_primary_loses_no_write(void)
{
    struct cluster *cluster = start_cluster();
    struct node *old = cluster->nodes[2]; /* the writer's fallback is the first node */
    struct node *new_node = node_start("cluster-enabled yes\nmaxmemory 100gb\nmaxmemory-policy "
                                       "allkeys-lru\ncluster-node-timeout 5000\n");
    int port = cluster_first_port(cluster);
    int64_t start = now_ms();
    const char *line = "-p %d replace %d 127.0.0.1:%d --dry-run";
    cr_expect_eq(slotctl(line, port, node_port(old), port_reserve()), 1, "%s", slotctl_output);
    cr_expect(slotctl_printed("refused"), "%s", slotctl_output);
    cr_expect_eq(slotctl(line, port, node_port(old), port), 1, "%s", slotctl_output);
    cr_expect(slotctl_printed("already in this cluster"), "%s", slotctl_output);
    cr_expect_eq(slotctl(line, port, node_port(old), node_port(new_node)), 0, "%s", slotctl_output);
    cr_expect_lt(now_ms() - start, wait_limit(20000), "it waits for a node that isn't there");
    struct writer *writer = writer_start(cluster, NULL);
    writer_wait(writer, 1000, 20000);
    cr_expect_eq(
        slotctl("-p %d replace %d 127.0.0.1:%d --yes", port, node_port(old), node_port(new_node)),
        0, "%s", slotctl_output);
    cr_expect_str_eq(node_role(new_node), "master");
    cr_expect_eq(node_integer(old, "DBSIZE"), 0);
    node_stop(old); /* otherwise clients may ask it, and hear that it has no slots */
    writer_wait_round(writer, 20000);
    writer_stop(writer);
    cr_expect_eq(writer_count_lost(writer, INT64_MAX), 0);
    writer_free(writer);
    json_t *now = slotctl_status(port);
    cr_expect_eq(json_array_size(json_object_get(now, "nodes")), 6, "%s", slotctl_output);
    json_decref(now);

    /* As if a run had been killed when it had reset the old node: the others still know it. */
    old = cluster_replica_of(cluster, new_node);
    const char *id = node_id(old);
    node_expect(old, "OK", "CLUSTER RESET");
    cr_expect_eq(slotctl("-p %d replace %s 127.0.0.1:%d --yes", port, id, node_port(new_node)), 0,
        "%s", slotctl_output);
    cr_expect_null(strstr(node_text(new_node, "CLUSTER NODES"), id));
    cr_expect_null(strstr(node_text(old, "CLUSTER NODES"), node_id(new_node)));
}

TEST_BOTH(console_nodes, replaced_primary_loses_no_write)

/* Each node is a replica when its turn comes. */
static void rolling_command_meets_only_replicas(void)
{
    struct cluster *cluster = start_cluster();
    int port = cluster_first_port(cluster), replicas = 0;
    const char *roles = scratch_path("roles");
    cr_expect_eq(
        slotctl(
            "-p %d --yes rolling --no-restart sh -c 'redis-cli -p {port} role | head -n 1 >>%s'",
            port, roles),
        0, "%s", slotctl_output);
    for (char *line = strtok(file_read(roles, NULL), "\n"); line != NULL;
        line = strtok(NULL, "\n")) {
        cr_expect_str_eq(line, "slave");
        replicas++;
    }
    cr_expect_eq(replicas, 6);
    cr_expect_eq(slotctl("-p %d --yes rolling --at %d false -a sesame", port, port), 1, "%s",
        slotctl_output);
    cr_expect_not(slotctl_printed("sesame"), "%s", slotctl_output);
    cr_expect(slotctl_printed(scratch_printf("--at %d", port)), "%s", slotctl_output);
    json_decref(slotctl_json(0, "-p %d resume", port));
    cr_expect(slotctl_printed("false -a SECRET"), "%s", slotctl_output);
    cr_expect_eq(shell_run(SLOTCTL_LIMIT_MS, NULL, "grep -r sesame $XDG_STATE_HOME/slotctl"), 1);
    cr_expect_eq(slotctl("-p %d --yes resume 1", port), 1, "%s", slotctl_output);
    cr_expect(slotctl_printed("false -a SECRET\n") && slotctl_printed("doesn't store passwords"),
        "%s", slotctl_output);

    /* All of them have changed their role. */
    struct node *primary = cluster->nodes[5], *replica = cluster_replica_of(cluster, primary);
    cr_assert_not_null(replica);
    port = node_port(cluster->nodes[4]);
    node_kill(replica);
    cr_expect_eq(slotctl("-p %d --yes rolling true", port), 1, "%s", slotctl_output);
    cr_expect(slotctl_printed(scratch_printf("%d doesn't answer", node_port(replica))), "%s",
        slotctl_output);
    cr_expect(slotctl_printed("remove"), "%s", slotctl_output);
    node_kill(primary);
    cr_expect_eq(slotctl("-p %d --yes rolling true", port), 1, "%s", slotctl_output);
    cr_expect_not(slotctl_printed("remove"), "it may have the only copy: %s", slotctl_output);
    cr_expect(slotctl_printed("recover it as slotctl check advises"), "%s", slotctl_output);
}

TEST_BOTH(console_nodes, rolling_command_meets_only_replicas, VARIANT_TEST)

Test(console_nodes, rolling_runs_nothing_if_a_primary_has_no_replica, VARIANT_TEST)
{
    struct cluster *cluster = cluster_start(2, 0, "repl-diskless-sync-delay 0\n");
    struct node *replica = cluster_add_node(cluster, NULL);
    int port = cluster_first_port(cluster);
    const char *touched = scratch_path("touched");
    cr_assert_eq(slotctl("-p %d --yes add %s --to %d", port, node_address(replica), port), 0, "%s",
        slotctl_output);
    cr_expect_eq(slotctl("-p %d --yes rolling touch %s", port, touched), 1, "%s", slotctl_output);
    cr_expect(slotctl_printed(scratch_printf("%d has no replica", node_port(cluster->nodes[1]))),
        "%s", slotctl_output);
    cr_expect_not(file_exists(touched));
    cr_expect_eq(
        slotctl("-p %d --dry-run rolling --at %d true", port, port), 0, "%s", slotctl_output);
}

/* It would wait forever. */
static void rolling_ends_where_a_replica_cannot_connect(void)
{
    struct cluster *cluster = start_cluster();
    struct node *primary = cluster->nodes[0], *replica = cluster_replica_of(cluster, primary);
    node_expect(replica, "OK", "CONFIG SET masterauth wrong masteruser nobody");
    node_expect(primary, "1", "CLIENT KILL TYPE replica");
    wait_until(10000, node_info_is(replica, "master_link_status", "down"));
    cr_expect_eq(slotctl("-p %d --yes rolling true", node_port(primary)), 1, "%s", slotctl_output);
    cr_expect(slotctl_printed(
                  scratch_printf("replica %d isn't connected to its primary", node_port(replica))),
        "%s", slotctl_output);
}

TEST_BOTH(console_nodes, rolling_ends_where_a_replica_cannot_connect, VARIANT_TEST)

/* The command stops its node until another console has noticed that. Then it disconnects
 * another replica. When that has become a finding, the stopped node would have been one, too. */
static void rolling_warns_no_other_console(void)
{
    struct cluster *cluster = cluster_start(3, 1, "cluster-node-timeout 20000\n");
    struct node *replica = cluster_replica_of(cluster, cluster->nodes[1]);
    int port = cluster_first_port(cluster), status;
    int other = node_port(cluster_replica_of(cluster, cluster->nodes[0]));
    const char *output = scratch_path("watch.out");
    slotctl_wait_clean(cluster);
    pid_t watch = slotctl_start(output, scratch_printf("-p %d watch --json", port));
    wait_until(20000, file_size(output) > 0);
    const char *restart = scratch_printf(
        "await() { until grep -q \"$1\" %s; do sleep 0.1; done; }; other=\"redis-cli -p %d\"; "
        "kill -STOP %d; await \"is unreachable\"; "
        "$other config set masteruser nobody masterauth wrong; $other client kill type master; "
        "await replica-not-connected; "
        "$other config set masteruser \"\" masterauth \"\"; kill -CONT %d",
        output, other, (int)node_pid(replica), (int)node_pid(replica));
    cr_expect_eq(slotctl("-p %d --yes rolling --no-restart --at %d sh -c '%s'", port,
                     node_port(replica), restart),
        0, "%s", slotctl_output);
    cr_expect_eq(shell_run(SLOTCTL_LIMIT_MS, NULL,
                     "grep '\"kind\":\"finding\"' %s | grep -vw -e %d -e %d", output, port, other),
        1, "%s", file_read(output, NULL));

    /* The same without an operation. */
    node_pause(replica);
    expect_event(output, "node-down", "replica", false);
    node_resume(replica);
    kill(watch, SIGTERM);
    waitpid(watch, &status, 0);
}

TEST_BOTH(console_nodes, rolling_warns_no_other_console, VARIANT_TEST)

/* Restarts the node with rolling. Returns whether a console on another machine reports that. */
static bool restart_is_reported_elsewhere(int port, struct node *node)
{
    cr_expect_eq(
        slotctl("-p %d --yes rolling --at %d sh -c 'redis-cli -p {port} debug restart; true'", port,
            node_port(node)),
        0, "%s", slotctl_output);
    cr_expect_not(slotctl_finds(scratch_printf("-p %d", port), "node-restarted", "note", ""), "%s",
        slotctl_output);
    cr_assert_eq(
        shell_run(SLOTCTL_LIMIT_MS, &slotctl_output, "XDG_STATE_HOME=%s/elsewhere %s -p %d check",
            scratch_folder(), console_path(), port),
        0, "%s", slotctl_output);
    return slotctl_printed("was started");
}

/* Only a console that doesn't know of it reports that the node started later than others. That is
 * true for a few seconds only, and for longer with each attempt. */
static void rolling_restarts_are_no_findings(void)
{
    struct cluster *cluster = cluster_start(3, 1, "enable-debug-command yes\n");
    int port = cluster_first_port(cluster);
    wait_until(60000, node_info_number(cluster->nodes[0], "uptime_in_seconds") > 20);
    cr_expect(wait_for(60000, restart_is_reported_elsewhere(port, cluster->nodes[3])), "%s",
        slotctl_output);
}

TEST_BOTH(console_nodes, rolling_restarts_are_no_findings)

/* A full sync takes longer than a replica may be without its primary. */
static void new_nodes_warn_no_other_console(void)
{
    enum { KEYS = 600, SAVE_US = 20000 /* for each key */ };
    struct cluster *cluster = cluster_start(3, 0, "repl-diskless-sync-delay 0\n");
    struct node *primary = cluster->nodes[0], *nodes[3];
    int port = node_port(cluster->nodes[1]), status;
    const char *output = scratch_path("watch.out");
    cluster_fill(cluster, "key:", KEYS);
    for (int i = 0; i < 3; i++)
        nodes[i] = node_start("cluster-enabled yes\nmaxmemory 100gb\nmaxmemory-policy "
                              "allkeys-lru\ncluster-allow-replica-migration no\n");
    pid_t watch = slotctl_start(output, scratch_printf("-p %d watch --json", port));
    wait_until(20000, file_size(output) > 0);
    node_expect(primary, "OK", "CONFIG SET rdb-key-save-delay %d", SAVE_US);
    cr_expect_eq(
        slotctl("-p %d --yes add %s --to %d", port, node_address(nodes[0]), node_port(primary)), 0,
        "%s", slotctl_output);
    cr_expect(node_info_is(nodes[0], "master_link_status", "up"), "%s", slotctl_output);
    cr_expect_eq(
        slotctl("-p %d --yes replace %d %s", port, node_port(nodes[0]), node_address(nodes[1])), 0,
        "%s", slotctl_output);
    const char *events = file_read(output, NULL);
    cr_expect_null(strstr(events, "replica-not-connected"), "%s", events);

    /* The same without slotctl. The test ends long before this sync. */
    node_expect(primary, "OK", "CONFIG SET rdb-key-save-delay %d", 5 * SAVE_US);
    node_expect(primary, "OK", "CLUSTER MEET 127.0.0.1 %d", node_port(nodes[2]));
    wait_until(
        20000, strcmp(node_try(nodes[2], "CLUSTER REPLICATE %s", node_id(primary)), "OK") == 0);
    expect_event(output, "replica-not-connected",
        scratch_printf("replica %d is not connected", node_port(nodes[2])), false);
    events = file_read(output, NULL);
    cr_expect_null(strstr(events, "full-syncs-repeat"), "each had one: %s", events);
    kill(watch, SIGTERM);
    waitpid(watch, &status, 0);
}

TEST_BOTH(console_nodes, new_nodes_warn_no_other_console, VARIANT_TEST)

static void reshard_warns_of_a_target_that_would_evict(void)
{
    struct cluster *cluster = cluster_start(2, 0, "");
    struct node *target = cluster->nodes[1];
    const char *plan = scratch_printf(
        "-p %d reshard --to %d --range 0-99 -n", node_port(target), node_port(target));
    cluster_fill(cluster, "key:", 1000);
    cr_expect_eq(slotctl("%s", plan), 0, "%s", slotctl_output);
    cr_expect_not(slotctl_printed("maxmemory"), "%s", slotctl_output);
    node_expect(target, "OK", "CONFIG SET maxmemory-policy allkeys-lru maxmemory 100kb");
    cr_expect_eq(slotctl("%s", plan), 0, "%s", slotctl_output);
    int64_t keys = node_integer(target, "DBSIZE"); /* none fits */
    for (int slot = 0; slot < 100; slot++)
        keys += node_integer(cluster->nodes[0], "CLUSTER COUNTKEYSINSLOT %d", slot);
    cr_expect(slotctl_printed(scratch_printf(
                  "it will evict keys, which are lost (roughly %lld key", (long long)keys)),
        "%s", slotctl_output);
}

TEST_BOTH(console_nodes, reshard_warns_of_a_target_that_would_evict)

/* The target evicts its only key with an expiry, and then refuses the rest of the slot. */
Test(console_nodes, a_failed_reshard_reports_evictions, VARIANT_TEST)
{
    struct cluster *cluster = cluster_start(2, 0, "");
    struct node *source = cluster_owner_of_key(cluster, "a"),
                *target = cluster_owner_of_key(cluster, "b");
    int port = node_port(target);
    node_expect(target, "OK", "SET b value EX 10000");
    for (int i = 0; i < 20; i++)
        node_expect(source, "*", "SETRANGE {a}%d 1000000 x", i);
    node_expect(target, "OK", "CONFIG SET maxmemory-policy volatile-lru maxmemory %lld",
        (long long)node_info_number(target, "used_memory") + (8 << 20));
    cr_expect_eq(slotctl("-p %d --yes reshard --to %d --range 15495 --accept-loss", port, port), 1,
        "%s", slotctl_output);
    cr_expect(
        slotctl_printed("OOM") && slotctl_printed("1 key lost to eviction"), "%s", slotctl_output);

    node_expect(target, "OK", "CONFIG SET maxmemory-policy allkeys-lru");
    cr_expect_eq(slotctl("-p %d -n fix slots-open", port), 1, "%s", slotctl_output);
    cr_expect(slotctl_printed("fix slots-open --accept-loss evictions"), "%s", slotctl_output);
    for (int i = 0; i < 2; i++)
        cr_expect_eq(slotctl("-p %d -n fix slots-open --accept-loss evictions%s", port,
                         i == 0 ? "" : ",7 --range 15495"),
            0, "%s", slotctl_output);
    cr_expect(slotctl_printed("what fix would do"), "%s", slotctl_output);
    slotctl("-p %d -n fix slots-open --accept-loss evictions --range 7", port);
    cr_expect(slotctl_printed("there is nothing to repair"), "%s", slotctl_output);
}

/* From a single redis-server, and from a cluster of the server under test. */
static void import_copies_all_keys(void)
{
    enum { KEYS = 3000 };
    struct cluster *cluster = start_cluster();
    struct node *old = node_start_program("redis-server", "requirepass secret\n");
    int port = cluster_first_port(cluster);
    cr_expect_eq(slotctl("-p %d import 127.0.0.1:%d --yes", port, port), 2, "%s", slotctl_output);
    cr_expect_eq(slotctl("-p %d import %d --yes", port, port), 3, "%s", slotctl_output);
    cr_expect(slotctl_printed("HOST:PORT"), "%s", slotctl_output);
    node_expect(old, "OK", "AUTH secret");
    for (int i = 0; i < KEYS; i++)
        node_expect(old, "OK", "SET old:%d value-of-old:%d", i, i);
    node_expect(old, "OK", "SET soon x EX 1000");
    node_expect(old, "3", "RPUSH list a b c");
    node_expect(old, "lib", "FUNCTION LOAD %s",
        "#!lua name=lib\nredis.register_function('f', function() return 7 end)");
    node_expect(old, "OK", "SELECT 3");
    node_expect(old, "OK", "SET other x");
    node_expect(old, "OK", "SELECT 0");

    cr_expect_eq(
        slotctl("-p %d --yes import 127.0.0.1:%d", port, node_port(old)), 3, "%s", slotctl_output);
    cr_expect_eq(slotctl("-p %d -n import redis://:secret@127.0.0.1:%d --match 'soon*' "
                         "--from-database 0",
                     port, node_port(old)),
        0, "%s", slotctl_output);
    cr_expect(
        slotctl_printed("copy the matching keys among about 3,002 keys"), "%s", slotctl_output);
    const char *from_old =
        scratch_printf("-p %d --yes import redis://:secret@127.0.0.1:%d", port, node_port(old));
    cr_expect_eq(slotctl("%s", from_old), 1);
    cr_expect(slotctl_printed("1 key in database 3"), "%s", slotctl_output);
    cr_expect_eq(cluster_count_keys(cluster), 0, "nothing is left behind unsaid");
    cr_expect_eq(slotctl("%s --from-database 3", from_old), 0, "%s", slotctl_output);
    cr_expect_eq(slotctl("-p %d exec GET other", port), 0);
    cr_expect_str_eq(slotctl_output, "x\n");
    json_t *result = slotctl_json(0, "%s --from-database 0", from_old);
    cr_expect_eq(json_integer_value(json_object_get(result, "copied")), KEYS + 2);
    cr_expect_eq(json_integer_value(json_object_get(result, "functions")), 1);
    cr_expect_eq(json_integer_value(json_object_get(result, "other_databases")), 1);
    json_decref(result);
    cr_expect_eq(cluster_count_wrong(cluster, "old:", KEYS), 0);
    cr_assert_eq(slotctl("-p %d exec PEXPIRETIME soon", port), 0);
    cr_expect_eq(strtoll(slotctl_output, NULL, 10), node_integer(old, "PEXPIRETIME soon"));
    node_expect(cluster->nodes[0], "7", "FCALL f 0");
    node_expect(old, "OK", "ACL SETUSER default -function");
    cr_expect_eq(slotctl("-n %s --from-database 0", from_old), 0, "%s", slotctl_output);
    cr_expect(slotctl_printed("the source's functions were not copied"), "%s", slotctl_output);
    cr_expect_eq(slotctl("%s --from-database 0", from_old), 1, "%s", slotctl_output);
    node_expect(old, "OK", "ACL SETUSER default +function");

    struct cluster *other = cluster_start(3, 0, "");
    node_expect(other->nodes[0], "OK", "ACL SETUSER reader on nopass ~* +@all -cluster");
    cr_expect_eq(
        slotctl("-p %d --yes import redis://reader:x@%s", port, node_address(other->nodes[0])), 3);
    cr_expect(slotctl_printed("CLUSTER NODES fails"), "%s", slotctl_output);
    /* Roles change in the source meanwhile. */
    const char *output = scratch_path("import.out");
    int status;
    pid_t pid =
        slotctl_start(output, scratch_printf("-p %d --yes import 127.0.0.1:%d --match 'old:*'",
                                  cluster_first_port(other), port));
    wait_until(20000, file_size(output) > 0);
    cr_expect_eq(slotctl("-p %d --yes failover %d", port, node_port(cluster->nodes[1])), 0, "%s",
        slotctl_output);
    waitpid(pid, &status, 0);
    cr_expect(WIFEXITED(status) && WEXITSTATUS(status) == 0, "%s", file_read(output, NULL));
    cr_expect_eq(cluster_count_wrong(other, "old:", KEYS), 0);

    cr_expect_eq(slotctl("-p %d exec SET old:1 changed", port), 0);
    const char *again = scratch_printf("%s --from-database 0", from_old);
    cr_expect_eq(slotctl("%s", again), 0, "%s", slotctl_output);
    cr_expect_eq(cluster_count_wrong(cluster, "old:", KEYS), 1, "it stays as it is");
    cr_expect_eq(slotctl("%s --replace", again), 0, "%s", slotctl_output);
    cr_expect_eq(cluster_count_wrong(cluster, "old:", KEYS), 0);
}

TEST_BOTH(console_nodes, import_copies_all_keys)

/* After a failover, a node of Redis may briefly know no owner for some slots. */
Test(console_nodes, import_waits_for_a_brief_clusterdown)
{
    const char *config = "cluster-require-full-coverage no\n";
    struct node *ends[] = { node_start_owner("%s", config), node_start_owner("%s", config) };
    for (int i = 0; i < 2; i++) {
        node_expect(ends[0], "OK", "SET {b}%d value", i); /* slot 3300 */
        slotctl_hold(scratch_printf("-p %d import %s", node_port(ends[1]), node_address(ends[0])));
        node_expect(ends[i], "OK", "CLUSTER DELSLOTS 3300");
        slotctl_unblock();
        wait_until(20000, strstr(node_text(ends[i], "INFO errorstats"), "CLUSTERDOWN") != NULL);
        node_expect(ends[i], "OK", "CLUSTER ADDSLOTS 3300");
        cr_assert_eq(slotctl_release(), 0, "%s", slotctl_output);
        node_expect(ends[1], "value", "GET {b}%d", i);
    }

    /* A slot that has no owner from the start doesn't keep other keys from being copied. */
    node_expect(ends[0], "OK", "SET a value");
    node_expect(ends[0], "OK", "CLUSTER DELSLOTS 3300");
    cr_expect_eq(slotctl("-p %d --yes import %s", node_port(ends[1]), node_address(ends[0])), 1);
    cr_expect(slotctl_printed("2 keys could not be copied"), "%s", slotctl_output);
    node_expect(ends[1], "value", "GET a");

    /* Another problem doesn't hide this one. */
    node_expect(ends[0], "lib", "FUNCTION LOAD %s",
        "#!lua name=lib\nredis.register_function('f', function() end)");
    node_expect(ends[0], "OK", "ACL SETUSER default -function");
    cr_expect_eq(slotctl("-p %d --yes import %s", node_port(ends[1]), node_address(ends[0])), 1);
    cr_expect(slotctl_printed("2 keys could not be copied"), "%s", slotctl_output);
}

/* Ten keys expire per millisecond, so some are read in their last one. */
Test(console_nodes, import_makes_no_key_permanent)
{
    struct node *old = node_start_program("redis-server", ""), *node = node_start_owner("");
    node_expect(old, "*", "EVAL %s 0",
        "for i = 1, 10000 do redis.call('SET', i, 'x', 'PX', 1 + math.floor(i / 10)) end "
        "redis.call('SET', 'permanent', 'x')");
    cr_assert_eq(slotctl("-p %d --yes import %s", node_port(node), node_address(old)), 0, "%s",
        slotctl_output);
    wait_until(20000, node_integer(node, "DBSIZE") == 1);
}

/* No client can get between the commands of a transaction, so the test counts those. A source
 * refuses them if its memory is full, or to a user without permission. */
Test(console_nodes, import_reads_value_and_expiry_together)
{
    struct node *old = node_start_program("redis-server", ""), *node = node_start_owner("");
    const char *obstacles[] = { "PING", "CONFIG SET maxmemory 1", "ACL SETUSER default -multi" };
    node_expect(old, "OK", "SET soon x EX 1000");
    node_expect(old, "OK", "SET permanent x");
    for (int i = 0; i < 3; i++) {
        node_expect(old, "OK", "CONFIG SET maxmemory 0");
        node_expect(old, "OK", "CONFIG RESETSTAT");
        node_text(old, obstacles[i]);
        node_expect(node, "OK", "FLUSHALL");
        cr_assert_eq(slotctl("-p %d --yes import %s", node_port(node), node_address(old)), 0, "%s",
            slotctl_output);
        if (i == 0)
            cr_expect_not_null(
                strstr(node_text(old, "INFO commandstats"), "cmdstat_exec:calls=2,"));
        cr_expect_eq(node_integer(node, "PEXPIRETIME soon"), node_integer(old, "PEXPIRETIME soon"));
        node_expect(node, "-1", "PTTL permanent");
    }
}

/* The source acts like Redis 6, and reports the length of each value as its time to live. */
Test(console_nodes, import_does_not_make_a_key_with_pttl_0_permanent, VARIANT_TEST)
{
    struct node *old = node_start_program("redis-server",
        "rename-command PEXPIRETIME \"\"\nrename-command PTTL \"\"\nrename-command STRLEN PTTL\n");
    struct node *node = node_start_owner("");
    node_expect(old, "OK", "SET now %s EX 1000", "");
    node_expect(old, "1000000", "SETRANGE later 999999 x");
    cr_expect_eq(slotctl("-p %d --yes import %s", node_port(node), node_address(old)), 0, "%s",
        slotctl_output);
    wait_until(10000, node_integer(node, "EXISTS now") == 0);
    int64_t ttl = node_integer(node, "PTTL later");
    cr_expect(ttl > 0 && ttl <= 1000000);
}

/* DUMP of the large values takes a while, and the time to live of the others keeps falling. */
Test(console_nodes, import_from_a_slow_source_without_pexpiretime_keeps_the_expiry, CASE_TEST)
{
    enum { COUNT = 40, SLACK_MS = 50 };
    const long long expiry = 4102444800000;
    struct node *old = node_start_program("redis-server", "rename-command PEXPIRETIME \"\"\n");
    struct node *node = node_start_owner("");
    for (int i = 0; i < COUNT; i++) {
        node_expect(old, "OK", "SET k%d x PXAT %lld", i, expiry);
        node_text(old, "SETRANGE k%d 4000000 x", i);
    }
    node_expect(old, "OK", "ACL SETUSER default -memory"); /* so that all keys are in one group */
    cr_assert_eq(slotctl("-p %d --yes import %s", node_port(node), node_address(old)), 0, "%s",
        slotctl_output);
    int early = 0;
    for (int i = 0; i < COUNT; i++)
        early += node_integer(node, "PEXPIRETIME k%d", i) < expiry - SLACK_MS;
    cr_expect_lt(early, COUNT / 8); /* the source may be preempted between TIME and PTTL */
}

Test(console_nodes, import_goes_on_after_a_library_that_is_too_large, CASE_TEST)
{
    struct node *old = node_start(""), *node = node_start_owner("proto-max-bulk-len 1mb\n");
    node_expect(old, "OK", "SET key value");
    node_expect(old, "lib", "FUNCTION LOAD %s",
        scratch_printf(
            "#!lua name=lib\nredis.register_function('f', function() end) -- %0*d", 4 << 20, 0));
    cr_expect_eq(slotctl("-p %d --yes import %s", node_port(node), node_address(old)), 1, "%s",
        slotctl_output);
    cr_expect(slotctl_printed("raise proto-max-bulk-len"), "%s", slotctl_output);
    node_expect(node, "value", "GET key");
}

Test(console_nodes, import_copies_functions_from_a_source_without_pexpiretime, CASE_TEST)
{
    struct node *old = node_start_program("redis-server", "rename-command PEXPIRETIME \"\"\n");
    struct node *node = node_start_owner("");
    node_expect(old, "OK", "SET key value");
    node_expect(old, "lib", "FUNCTION LOAD %s",
        "#!lua name=lib\nredis.register_function('f', function() return 7 end)");
    cr_expect_eq(slotctl("-p %d --yes import %s", node_port(node), node_address(old)), 0, "%s",
        slotctl_output);
    node_expect(node, "7", "FCALL f 0");
}

/* The source is only reachable at a mapped address, too. */
Test(console_nodes, import_warns_of_a_replica_without_its_primary)
{
    struct node *old = node_start_program("redis-server", ""), *node = node_start_owner("");
    int closed = port_reserve();
    const char *import = scratch_printf("-p %d --yes --map 127.0.0.1:%d=%s import 127.0.0.1:%d",
        node_port(node), closed, node_address(old), closed);
    node_expect(old, "OK", "SET key old");
    cr_expect_eq(slotctl("-n %s", import), 0, "%s", slotctl_output);
    cr_expect_not(slotctl_printed("outdated"), "%s", slotctl_output);
    node_expect(old, "OK", "REPLICAOF 127.0.0.1 %d", closed);
    cr_expect_eq(slotctl("-n %s", import), 0, "%s", slotctl_output);
    cr_expect(slotctl_printed("its keys may be outdated"), "%s", slotctl_output);
    json_t *result = slotctl_json(0, "%s", import);
    cr_expect(json_is_true(json_object_get(result, "stale")), "%s", slotctl_output);
    json_decref(result);
    node_expect(node, "old", "GET key");
}

/* The first slot of a new primary of the source is still being moved. */
Test(console_nodes, import_reads_primaries_without_slots)
{
    struct cluster *from = cluster_start(2, 0, "%s", ""), *to = cluster_start(2, 0, "%s", "");
    struct node *owner = cluster_owner_of_key(from, "a"), *added = cluster_add_node(from, NULL);
    cluster_meet_node(from, added);
    cluster_wait_ok(from, 30000);
    int64_t slot = node_integer(owner, "CLUSTER KEYSLOT a");
    node_expect(owner, "OK", "MSET {a}1 moved {a}2 stayed");
    node_expect(added, "OK", "CLUSTER SETSLOT %d IMPORTING %s", (int)slot, node_id(owner));
    node_expect(owner, "OK", "CLUSTER SETSLOT %d MIGRATING %s", (int)slot, node_id(added));
    node_expect(owner, "OK", "MIGRATE 127.0.0.1 %d {a}1 0 30000", node_port(added));
    cr_expect_eq(slotctl("-p %d --yes import %s", cluster_first_port(to), node_address(owner)), 0,
        "%s", slotctl_output);
    node_expect(cluster_owner_of_key(to, "a"), "moved", "GET {a}1");
    node_expect(cluster_owner_of_key(to, "a"), "stayed", "GET {a}2");

    node_expect(cluster_owner_of_key(to, "a"), "1", "DEL {a}1");
    node_expect(added, "OK", "ACL SETUSER default -multi");
    cr_expect_eq(
        slotctl("-p %d --yes import %s --match '*1'", cluster_first_port(to), node_address(owner)),
        0, "%s", slotctl_output);
    node_expect(cluster_owner_of_key(to, "a"), "moved", "GET {a}1");
}

/* The primaries are scanned in the order of their IDs. While the keys of the first wait to be
 * written, a key of the second moves to the first. */
Test(console_nodes, import_notices_a_move_that_begins_meanwhile)
{
    struct cluster *from = cluster_start(2, 0, "%s", "");
    bool in_order = strcmp(node_id(from->nodes[0]), node_id(from->nodes[1])) < 0;
    struct node *first = from->nodes[!in_order], *second = from->nodes[in_order];
    struct node *to = node_start_owner("");
    const char *key = cluster_find_key(from, second);
    const char *output = scratch_path("import.out");
    int slot = (int)node_integer(second, "CLUSTER KEYSLOT %s", key), status;
    node_expect(first, "OK", "SET %s x", cluster_find_key(from, first));
    node_expect(second, "OK", "SET %s moved", key);
    node_expect(to, "OK", "CLIENT PAUSE 600000 WRITE");
    pid_t pid = slotctl_start(
        output, scratch_printf("-p %d --yes import %s", node_port(to), node_address(first)));
    wait_until(30000, node_info_number(to, "blocked_clients") > 0);
    node_expect(first, "OK", "CLUSTER SETSLOT %d IMPORTING %s", slot, node_id(second));
    node_expect(second, "OK", "CLUSTER SETSLOT %d MIGRATING %s", slot, node_id(first));
    node_expect(second, "OK", "MIGRATE 127.0.0.1 %d %s 0 30000", node_port(first), key);
    node_expect(to, "OK", "CLIENT UNPAUSE");
    waitpid(pid, &status, 0);
    cr_expect(WIFEXITED(status) && WEXITSTATUS(status) == 0, "%s", file_read(output, NULL));
    node_expect(to, "moved", "GET %s", key);
}

/* The keys of the second primary would be missing. */
Test(console_nodes, import_refuses_a_primary_whose_address_leads_to_another_server)
{
    struct cluster *from =
        cluster_start(2, 0, "bind 127.0.0.1 127.0.0.2\ncluster-announce-ip 127.0.0.1\n");
    struct node *to = node_start_owner(""), *second = from->nodes[1];
    const struct {
        const char *ip;
        struct node *node;
    } rows[] = { { "127.0.0.1", from->nodes[0] }, { "127.0.0.2", from->nodes[0] },
        { "127.0.0.1", to } };
    for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
        int port = node_port(rows[i].node);
        node_expect(second, "OK", "CONFIG SET cluster-announce-ip %s cluster-announce-port %d",
            rows[i].ip, port);
        const char *own = scratch_printf("%s %s:%d@", node_id(second), rows[i].ip, port);
        wait_until(20000, strstr(node_text(second, "CLUSTER NODES"), own) != NULL);
        cr_expect_neq(slotctl("-p %d --yes import %s", node_port(to), node_address(second)), 0,
            "%s", slotctl_output);
        cr_expect(slotctl_printed("is not that node"), "%s", slotctl_output);
    }
}

Test(console_nodes, import_skips_a_primary_without_slots_whose_address_leads_to_another_server)
{
    struct cluster *from = cluster_start(1, 0, "cluster-announce-ip 127.0.0.1\n");
    struct node *to = node_start_owner(""), *added = cluster_add_node(from, NULL);
    struct node *others[] = { node_start_owner(""), node_start_program("redis-server", "") };
    cluster_meet_node(from, added);
    cluster_wait_ok(from, 30000);
    node_expect(from->nodes[0], "OK", "SET own x");
    for (size_t i = 0; i < sizeof others / sizeof *others; i++) {
        int port = node_port(others[i]);
        node_expect(others[i], "OK", "SET foreign x");
        node_expect(added, "OK", "CONFIG SET cluster-announce-port %d", port);
        const char *own = scratch_printf("%s 127.0.0.1:%d@", node_id(added), port);
        wait_until(20000, strstr(node_text(added, "CLUSTER NODES"), own) != NULL);
        cr_expect_eq(slotctl("-p %d --yes import %s", node_port(to), node_address(added)), 0, "%s",
            slotctl_output);
        cr_expect(slotctl_printed("is not that node"), "%s", slotctl_output);
        cr_expect_eq(node_integer(to, "EXISTS own"), 1);
        cr_expect_eq(node_integer(to, "EXISTS foreign"), 0);
    }
}

/* A key that was left behind is redirected to its owner, and from there to the added node. */
Test(console_nodes, redirects_to_the_address_of_another_server_are_not_followed)
{
    struct cluster *from = cluster_start(2, 0, "cluster-announce-ip 127.0.0.1\n");
    struct node *to = node_start_owner(""), *other = node_start_owner("");
    struct node *owner = from->nodes[0], *added = cluster_add_node(from, NULL);
    const char *key = cluster_find_key(from, owner);
    cluster_meet_node(from, added);
    cluster_wait_ok(from, 30000);
    leave_key(from->nodes[1], owner, key, "own");
    node_expect(other, "OK", "SET %s foreign", key);
    node_expect(added, "OK", "CONFIG SET cluster-announce-port %d", node_port(other));
    const char *wrong = scratch_printf("%s 127.0.0.1:%d@", node_id(added), node_port(other));
    wait_until(20000, strstr(node_text(owner, "CLUSTER NODES"), wrong) != NULL);
    node_expect(owner, "OK", "CLUSTER SETSLOT %d MIGRATING %s",
        (int)node_integer(owner, "CLUSTER KEYSLOT %s", key), node_id(added));

    cr_expect_eq(slotctl("-p %d exec DEL %s", node_port(owner), key), 3, "%s", slotctl_output);
    cr_expect(slotctl_printed("is not the node that announces"), "%s", slotctl_output);
    node_expect(other, "foreign", "GET %s", key);
    cr_expect_eq(slotctl("-p %d --yes import %s", node_port(to), node_address(owner)), 1, "%s",
        slotctl_output);
    cr_expect(slotctl_printed("is not the node that announces"), "%s", slotctl_output);
    cr_expect_eq(node_integer(to, "DBSIZE"), 0);
}

/* CLUSTER DELSLOTS changes only the view of the node that executes it. */
Test(console_nodes, import_notices_slots_without_an_owner)
{
    struct cluster *from = cluster_start(2, 0, "cluster-require-full-coverage no\n");
    struct node *to = node_start_owner(""), *first = from->nodes[0];
    const char *import =
        scratch_printf("-p %d --yes import %s", node_port(to), node_address(first));
    node_expect(first, "OK", "CLUSTER DELSLOTS 5 6");
    cr_expect_eq(slotctl("%s", import), 3, "%s", slotctl_output);
    cr_expect(slotctl_printed("keys could be left out: 5-6"), "%s", slotctl_output);

    node_expect(to, "OK", "CONFIG SET cluster-require-full-coverage no");
    node_expect(to, "OK", "CLUSTER DELSLOTS 5 6");
    cr_expect_eq(
        slotctl("-p %d --yes import %s", node_port(node_start_owner("")), node_address(to)), 0,
        "%s", slotctl_output);
    cr_expect(slotctl_printed("their keys may be missing: 5-6"), "%s", slotctl_output);
}
