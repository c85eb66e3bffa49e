/* More of what `slotctl check` finds, like tests/console/findings.c: damage that needs the help of
 * the host, or many clients. Most of it is done to two nodes at once, to one of slotd and to one of
 * redis-server. */
#include "common/slot.h"
#include "tests/support/bad_host.h"
#include "tests/support/choice.h"
#include "tests/support/expect_finding.h"
#include "tests/support/file.h"
#include "tests/support/scratch.h"
#include "tests/support/wait.h"
#include "tests/support/writer.h"
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

TestSuite(console_findings_load, .init = nodes_begin, .fini = nodes_end, .timeout = 240);

/* Of the servers that are damaged, the second is redis-server, and so is its replica. Through
 * `port` slotctl sees the cluster. */
static struct cluster *cluster;
static struct node *const *primaries, *const *replicas; /* two of each */
static struct node *other;                              /* the third primary */
static int port;

static void start_cluster(int replicas_of_each, const char *config)
{
    cluster = cluster_start_mixed(1 << 1 | 1 << 4, 3, replicas_of_each, "%s", config);
    primaries = cluster->nodes;
    replicas = cluster->nodes + 3;
    other = cluster->nodes[2];
    port = node_port(other);
}

/* Sends the same to both primaries. */
#define expect_both(...)                                                                           \
    do {                                                                                           \
        node_expect(primaries[0], "OK", __VA_ARGS__);                                              \
        node_expect(primaries[1], "OK", __VA_ARGS__);                                              \
    } while (0)

Test(console_findings_load, finds_open_slots_but_no_move_that_goes_on, VARIANT_TEST)
{
    enum { KEYS = 600 };
    const char *tags[2], *output = scratch_path("check.out");
    int moved = 0;
    start_cluster(0, "");
    for (int n = 0; n < 2; n++) {
        struct node *source = primaries[n], *target = primaries[!n];
        tags[n] = cluster_find_key(cluster, source);
        unsigned slot = slot_of_key(bytes_of(tags[n]));
        for (int i = 0; i < KEYS; i++)
            node_expect(source, "OK", "SET {%s}:%d %d", tags[n], i, i);
        node_expect(target, "OK", "CLUSTER SETSLOT %u IMPORTING %s", slot, node_id(source));
        node_expect(source, "OK", "CLUSTER SETSLOT %u MIGRATING %s", slot, node_id(target));
    }
    pid_t check = slotctl_start(output, scratch_printf("-p %d check", port));
    while (waitpid(check, NULL, WNOHANG) == 0 && moved < KEYS) {
        for (int n = 0; n < 2; n++)
            node_expect(primaries[n], "OK", "MIGRATE 127.0.0.1 %d {%s}:%d 0 5000",
                node_port(primaries[!n]), tags[n], moved);
        moved++;
        usleep(100000); /* paces the moves; not a wait for a condition */
    }
    cr_expect_null(strstr(file_read(output, NULL), "open"), "%s", file_read(output, NULL));
    for (int n = 0; n < 2; n++)
        expect_found(port, "slots-open", "warning",
            scratch_printf("slot %u is open: %s", slot_of_key(bytes_of(tags[n])),
                node_port_text(primaries[n])));
    cr_expect_eq(slotctl("-p %d fix --yes", port), 0, "%s", slotctl_output);
    expect_clean(port);
}

Test(console_findings_load, finds_nodes_that_only_slotctl_misses)
{
    start_cluster(1, "cluster-node-timeout 5000\n");
    for (int n = 0; n < 2; n++)
        node_expect(replicas[n], "OK", "ACL SETUSER default -info -cluster");
    expect_found_at(
        port, "node-refuses", "warning", replicas, "rejects slotctl's commands: NOPERM");
    for (int n = 0; n < 2; n++)
        node_expect(replicas[n], "OK", "ACL SETUSER default +cluster|nodes");
    expect_found_at(port, "node-refuses", "warning", replicas, "denies INFO to this user");
    cr_expect_not(slotctl_printed("cluster_state"), "it isn't known: %s", slotctl_output);
    for (int n = 0; n < 2; n++)
        node_expect(replicas[n], "OK", "ACL SETUSER default +@all");
    expect_clean(port);

    /* Where only slotctl can't reach them, they aren't down. */
    const char *elsewhere =
        scratch_printf("-p %d --map 127.0.0.1:%d=127.0.0.1:1,127.0.0.1:%d=127.0.0.1:1", port,
            node_port(primaries[0]), node_port(primaries[1]));
    cr_expect(
        slotctl_finds(elsewhere, "node-hidden", "warning", "although other nodes can reach it"),
        "at once: %s", slotctl_output);
    for (int n = 0; n < 2; n++)
        cr_expect(slotctl_found("node-hidden", "warning", primaries[n], ""), "%s", slotctl_output);
    cr_expect_not(slotctl_printed("is down"), "%s", slotctl_output);
    cr_expect_not(slotctl_printed("problem\""), "%s", slotctl_output);
}

/* Pauses both primaries, when an earlier pause has ended, and sees what check finds. */
static bool pause_and_look(unsigned *seen)
{
    expect_both("CLIENT PAUSE %lld ALL", (long long)(9000 * test_slowness()));
    return expect_finding_look(port, "slots-not-served", "problem", primaries,
        "doesn't answer commands, although other nodes can reach it", seen);
}

Test(console_findings_load, finds_nodes_that_let_clients_wait, VARIANT_TEST)
{
    enum { KEYS = 20000 };
    start_cluster(1, "cluster-node-timeout 20000\n");
    cluster_fill(cluster, "key:", KEYS);

    unsigned found = 0;
    cr_expect(wait_for(FINDING_LIMIT_MS, pause_and_look(&found)), "%s", slotctl_output);
    expect_clean(port);
    node_expect(primaries[0], "OK", "CLIENT PAUSE 600000 WRITE"); /* not reported by redis-server */
    expect_found(port, "writes-paused", "problem", "is blocking writes");
    cr_expect_eq(slotctl("-p %d fix writes-paused --yes", port), 0, "%s", slotctl_output);
    expect_clean(port);

    for (int n = 0; n < 2; n++) {
        node_expect(replicas[n], "OK", "SAVE");
        node_kill(replicas[n]);
        node_spawn(
            replicas[n], "--key-load-delay 5000 --loading-process-events-interval-bytes 1024");
    }
    expect_found_at(port, "node-loading", "warning", replicas, "is loading its data");
    for (int n = 0; n < 2; n++) {
        node_kill(replicas[n]);
        node_launch(replicas[n]);
    }
    expect_clean(port);
}

/* Gives a node that doesn't run the config epoch of another one. */
static void copy_epoch(struct node *node, struct node *observer, struct node *from)
{
    const char *output;
    int epoch = 0;
    sscanf(cluster_nodes_line(observer, from), "%*s %*s %*s %*s %*s %*s %d", &epoch);
    cr_assert_gt(epoch, 0);
    int code = shell_run(10000, &output, "sed -i -E '/myself/ s/^(([^ ]+ ){6})[0-9]+/\\1%d/' %s",
        epoch, node_path(node, "nodes.conf"));
    cr_assert_eq(code, 0, "%s", output);
}

static void forget(struct node *at, struct node *node)
{
    node_expect(at, "OK", "CLUSTER FORGET %s", node_id(node));
}

Test(console_findings_load, finds_nodes_that_others_do_not_know, VARIANT_TEST)
{
    start_cluster(1, "cluster-replica-no-failover yes\n");
    expect_clean(port);

    for (int n = 0; n < 2; n++)
        forget(primaries[n], replicas[!n]);
    expect_found_at(port, "node-unknown", "warning", primaries, "doesn't know 1 other node");
    cr_expect_eq(slotctl("-p %d fix --yes", port), 0, "%s", slotctl_output);
    expect_clean(port);

    for (int n = 0; n < 2; n++) {
        for (int i = 0; i < cluster->count; i++)
            if (cluster->nodes[i] != replicas[n])
                forget(cluster->nodes[i], replicas[n]);
        int forgotten = node_port(replicas[n]);
        expect_found(forgotten, "node-forgotten", "warning", "but no other node does");
        cr_expect_eq(slotctl("-p %d fix --yes", forgotten), 0, "%s", slotctl_output);
        expect_clean(port);
        struct node *stranger = node_start_program(n == 0 ? NULL : "redis-server",
            "cluster-enabled yes\nmaxmemory 100gb\nmaxmemory-policy allkeys-lru\n");
        expect_found(node_port(stranger), "node-alone", "problem", "is not part of a cluster");
    }
}

/* With two of three primaries gone, no node can be marked as failed. */
Test(console_findings_load, finds_nodes_that_are_suspected, VARIANT_TEST)
{
    start_cluster(1, "cluster-replica-no-failover yes\n");
    int asked = node_port(primaries[0]);
    unsigned slot = slot_of_key(bytes_of(cluster_find_key(cluster, primaries[1])));
    node_pause(primaries[1]);
    node_kill(other);
    copy_epoch(other, primaries[0], primaries[1]);
    node_launch(other);
    expect_found(asked, "equal-epochs", "warning", "have the same config epoch");
    node_pause(other);
    for (int n = 0; n < 2; n++) {
        node_kill(replicas[n]);
        bad_host_begin((struct bad_host){ .bus_is_cut = 1 });
        node_spawn(replicas[n], scratch_printf("--cluster-port %d", port_reserve() + 10000));
        bad_host_end();
    }
    expect_found_at(
        asked, "node-suspected", "warning", replicas, "answers, but other nodes suspect");

    /* They don't hear either that a slot has another owner now. Without a majority, a node doesn't
     * end an import, so it is told to take a new epoch. */
    node_expect(primaries[0], "OK", "CLUSTER SETSLOT %u NODE %s", slot, node_id(primaries[0]));
    node_text(primaries[0], "CLUSTER BUMPEPOCH");
    expect_found(asked, "slots-disputed", "warning",
        scratch_printf("who owns slot %u: it should be %d", slot, asked));
    for (int n = 0; n < 2; n++) {
        node_kill(replicas[n]);
        node_launch(replicas[n]);
    }
    node_resume(primaries[1]);
    node_resume(other);
    cr_expect(
        wait_for(FINDING_LIMIT_MS, slotctl("-p %d fix --yes", asked) == 0), "%s", slotctl_output);
    expect_clean(asked);
}

Test(console_findings_load, finds_shards_on_one_host, VARIANT_TEST)
{
    start_cluster(1, "bind 127.0.0.1 127.0.0.2\n");
    for (int i = 2; i < cluster->count; i += 3)
        node_expect(cluster->nodes[i], "OK", "CONFIG SET cluster-announce-ip 127.0.0.2");
    expect_found_at(port, "one-host", "warning", primaries, "and all its replicas are on one host");
    /* Two nodes are on the other host: that helps one of these shards. */
    const char *there = scratch_printf("-h 127.0.0.2 -p %d", port);
    cr_expect_eq(slotctl("%s fix one-host --yes", there), 1, "%s", slotctl_output);
    cr_expect(slotctl_printed("start an empty node on another host"), "%s", slotctl_output);
    cr_expect(wait_for(FINDING_LIMIT_MS, slotctl_finds(there, "one-host", "warning", "")), "%s",
        slotctl_output);
    int left = slotctl_found("one-host", "warning", primaries[0], "") ? 0 : 1;
    cr_expect_not(slotctl_found("one-host", "warning", primaries[!left], ""), "%s", slotctl_output);
    node_expect(cluster_replica_of(cluster, primaries[left]), "OK",
        "CONFIG SET cluster-announce-ip 127.0.0.2");
    cr_expect(wait_for(FINDING_LIMIT_MS, !slotctl_finds(there, "one-host", "warning", "")), "%s",
        slotctl_output);
}

/* One host has a shard of Valkey 9, the other one of Redis 7.0. */
Test(console_findings_load, no_replica_is_moved_to_a_primary_that_it_cannot_copy, LONG_TEST)
{
    setenv("SERVER", node_find_peer("valkey"), 1);
    cluster =
        cluster_start_mixed(012, 2, 1, "bind 127.0.0.1 127.0.0.2\nrepl-diskless-sync-delay 0\n");
    port = cluster_first_port(cluster);
    for (int i = 1; i < cluster->count; i += 2)
        node_expect(cluster->nodes[i], "OK", "CONFIG SET cluster-announce-ip 127.0.0.2");
    wait_until(FINDING_LIMIT_MS,
        slotctl_finds(scratch_printf("-p %d", port), "one-host", "warning", "127.0.0.2"));
    cr_expect(slotctl("-p %d fix one-host --yes", port) == 1 &&
                  slotctl_printed("start an empty node on another host"),
        "%s", slotctl_output);
    for (int i = 0; i < 2; i++)
        cr_expect_eq(cluster_replica_of(cluster, cluster->nodes[i]), cluster->nodes[2 + i]);
}

Test(console_findings_load, no_replica_is_moved_to_a_primary_that_denies_psync, CASE_TEST)
{
    start_cluster(1, "bind 127.0.0.1 127.0.0.2\n");
    for (int i = 2; i < cluster->count; i += 3)
        node_expect(cluster->nodes[i], "OK", "CONFIG SET cluster-announce-ip 127.0.0.2");
    expect_found_at(port, "one-host", "warning", primaries, "and all its replicas are on one host");
    const char *fix = scratch_printf("-h 127.0.0.2 -p %d fix one-host --dry-run", port);
    wait_until(FINDING_LIMIT_MS, (slotctl("%s", fix), slotctl_printed("until the data is copied")));
    node_expect(cluster->nodes[2], "OK", "CONFIG SET save %s", "3600 1");
    wait_until(FINDING_LIMIT_MS, (slotctl("%s", fix), slotctl_printed("saves its data")));
    node_expect(cluster->nodes[2], "OK", "ACL SETUSER default -psync -sync");
    wait_until(FINDING_LIMIT_MS, (slotctl("%s", fix), slotctl_printed("are on one host")));
    cr_expect_not(slotctl_printed("until the data is copied"), "%s", slotctl_output);
}

static bool has_run_monitor(struct node *node)
{
    return strstr(node_text(node, "INFO commandstats"), "cmdstat_monitor") != NULL;
}

/* As slotctl_finds, for what only HOTKEYS or MONITOR shows. */
static bool finds_with_monitor(const char *kind, const char *part)
{
    slotctl("-p %d --json check --hot-keys --quiet", port);
    return slotctl_printed("running HOTKEYS or MONITOR for a second on each") &&
           slotctl_found(kind, "note", NULL, part);
}

static bool has_hotkeys(struct node *node)
{
    return node_text(node, "HOTKEYS HELP")[0] != '-';
}

/* The node is under load, and slotctl has just found `hot` with HOTKEYS. Afterwards it has results
 * that slotctl must not replace. */
static void expect_foreign_session_is_only_read(struct node *node, const char *hot)
{
    node_expect(node, "(nil)", "HOTKEYS GET");
    node_expect(node, "OK", "HOTKEYS START METRICS 1 NET SAMPLE 2");
    cr_expect(wait_for(FINDING_LIMIT_MS, finds_with_monitor("hot-key", hot)), "%s", slotctl_output);
    cr_expect(slotctl_printed("of the traffic"), "%s", slotctl_output);
    cr_expect_not(has_run_monitor(node));
    node_expect(node, "[[tracking-active, 1, sample-ratio, 2, *", "HOTKEYS GET");
    node_expect(node, "OK", "HOTKEYS STOP");
}

Test(console_findings_load, finds_heavy_load, LONG_TEST)
{
    struct client *slow[2]; /* don't read their replies */
    start_cluster(0, "");
    for (int n = 0; n < 2; n++) {
        int64_t used = node_info_number(primaries[n], "used_memory");
        node_expect(primaries[n], "OK", "CONFIG SET maxmemory-policy allkeys-random");
        node_expect(primaries[n], "OK", "CONFIG SET maxmemory %lld", (long long)used + 400000);
    }
    struct writer_options many = { .threads = 4, .keys = 20000, .pause_us = 1 };
    struct writer *writer = writer_start(cluster, &many);
    expect_found_at(port, "evicting", "note", primaries, "evicts keys because its memory is full");
    writer_stop(writer);
    writer_free(writer);
    expect_over(port, "evicting");
    expect_both("CONFIG SET maxmemory 100gb");

    for (int n = 0; n < 2; n++) {
        const char *key = cluster_find_key(cluster, primaries[n]);
        slow[n] = client_open(node_port(primaries[n]));
        node_expect(primaries[n], "OK", "SET %s %s", key, scratch_printf("%0*d", 1 << 20, 0));
        for (int i = 0; i < 100; i++)
            cr_assert(client_queue(slow[n], "GET %s", key));
        cr_assert(client_flush(slow[n]));
    }
    expect_found_at(
        port, "large-buffers", "warning", primaries, "to buffer output for slow clients");
    cr_expect_eq(slotctl("-p %d fix large-buffers --yes", port), 0, "%s", slotctl_output);
    expect_clean(port);
    for (int n = 0; n < 2; n++)
        client_close(slow[n]);

    for (int n = 0; n < 2; n++) {
        const char *key = cluster_find_key(cluster, primaries[n]);
        pid_t load = node_start_load(primaries[n], key);
        expect_found(port, "uneven-load", "note",
            scratch_printf(
                "%s is far busier than the other primaries", node_port_text(primaries[n])));
        cr_expect_not(has_run_monitor(primaries[n]), "nobody has asked for it");
        const char *hot = scratch_printf(
            "the key \"%s\" (slot %u) accounts for", key, slot_of_key(bytes_of(key)));
        cr_expect(wait_for(FINDING_LIMIT_MS, finds_with_monitor("hot-key", hot)), "%s: %s", hot,
            slotctl_output);
        bool tracks = has_hotkeys(primaries[n]);
        if (tracks && n > 0) {
            cr_expect_not(has_run_monitor(primaries[n]));
            node_end_load(load);
            continue;
        }
        if (tracks) {
            expect_foreign_session_is_only_read(primaries[n], hot);
            node_expect(primaries[n], "OK", "HOTKEYS RESET");
            node_end_load(load);
            continue;
        }
        cr_expect(has_run_monitor(primaries[n]));
        /* Without the permission for MONITOR, slotctl tries it only once. */
        node_expect(primaries[n], "OK", "ACL SETUSER default -monitor");
        cr_expect_neq(slotctl("-p %d check --hot-keys", port), 3, "%s", slotctl_output);
        node_expect(primaries[n], "[[count, 1, *", "ACL LOG");
        node_expect(primaries[n], "OK", "ACL SETUSER default +monitor");
        node_end_load(load);
    }
    expect_over(port, "uneven-load");
    expect_over(port, "hot-key");

    /* Many keys of one slot. The first node counts the time that slots need. */
    pid_t loads[2];
    node_expect(primaries[0], "OK", "CONFIG SET cluster-slot-stats-enabled yes");
    for (int n = 0; n < 2; n++)
        loads[n] = node_start_load(primaries[n],
            scratch_printf("{%s}:__rand_int__", cluster_find_key(cluster, primaries[n])));
    expect_found(
        port, "hot-slot", "note", scratch_printf("CPU time on %s", node_port_text(primaries[0])));
    const char *seen = scratch_printf("%s on %s",
        has_hotkeys(primaries[1]) ? "traffic" : "commands", node_port_text(primaries[1]));
    cr_expect(wait_for(FINDING_LIMIT_MS, finds_with_monitor("hot-slot", seen)), "%s: %s", seen,
        slotctl_output);
    for (int n = 0; n < 2; n++)
        node_end_load(loads[n]);
    expect_over(port, "hot-slot");
}

/* No other finding makes check wait here. */
static void expect_hot_key_of_a_single_node(void)
{
    struct node *node = node_start_owner("");
    port = node_port(node);
    pid_t load = node_start_load(node, "hot key");
    cr_expect(wait_for(FINDING_LIMIT_MS, finds_with_monitor("hot-key", "the key \"hot key\"")),
        "%s", slotctl_output);
    if (has_hotkeys(node)) {
        cr_expect(slotctl_printed("of the traffic is with 127.0.0.1 (user default, "), "%s",
            slotctl_output);
        /* Another client's results are kept. */
        node_expect(node, "OK", "HOTKEYS START METRICS 1 NET SAMPLE 2");
        node_expect(node, "OK", "HOTKEYS STOP");
        cr_expect(wait_for(FINDING_LIMIT_MS,
                      finds_with_monitor("hot-keys-unknown", "another HOTKEYS session")),
            "%s", slotctl_output);
        node_expect(node, "[[tracking-active, 0, sample-ratio, 2, *", "HOTKEYS GET");
        cr_expect_not(has_run_monitor(node));
    }
    node_end_load(load);
}

Test(console_findings_load, finds_the_hot_key_of_a_single_node)
{
    expect_hot_key_of_a_single_node();
}

/* Of the other servers, only this one has HOTKEYS. */
Test(console_findings_load, finds_the_hot_key_of_redis_8_6, LONG_TEST)
{
    setenv("SERVER", node_find_peer("redis-8.6"), 1);
    expect_hot_key_of_a_single_node();
}

Test(console_findings_load, operations_take_a_wrong_clock_into_account, CASE_TEST)
{
    struct cluster *two = cluster_start(2, 0, "cluster-node-timeout 20000\n");
    struct node *source = two->nodes[0], *target = two->nodes[1], *old = node_start("");
    node_kill(target);
    bad_host_begin((struct bad_host){ .clock_ahead_s = 3600 });
    node_restart(target);
    bad_host_end();
    cluster_wait_ok(two, 20000);
    node_expect(source, "OK", "SET {06S} v EX 1800"); /* slot 0 */
    cr_expect_eq(
        slotctl("-p %d --yes reshard --to %d --range 0", node_port(source), node_port(target)), 1,
        "%s", slotctl_output);
    node_expect(source, "v", "GET {06S}");
    cr_expect_eq(slotctl("-p %d check", node_port(source)), 5);
    cr_expect(
        slotctl_printed(scratch_printf("clock of %d is", node_port(target))), "%s", slotctl_output);
    bad_host_begin((struct bad_host){ .clock_ahead_s = 3600 });
    struct node *early = cluster_add_node(two, NULL);
    bad_host_end();
    port = node_port(source);
    cr_expect_eq(slotctl("-p %d --dry-run replace %d %s", port, port, node_address(early)), 1);
    cr_expect_eq(slotctl("-p %d --yes add %s --to %d", port, node_address(early), port), 0);
    cr_expect_eq(slotctl("-p %d --dry-run rolling --at %d true", port, port), 1);
    cr_expect(slotctl_printed("the clocks of"), "%s", slotctl_output);
    node_expect(old, "OK", "SET k v EX 1800");
    cr_expect_eq(slotctl("-p %d --yes import %s", node_port(source), node_address(old)), 1);
    cr_expect(slotctl_printed("ahead of that of this host"), "%s", slotctl_output);

    bad_host_begin((struct bad_host){ .clock_ahead_s = -3600 });
    struct node *late = node_start("");
    bad_host_end();
    node_expect(late, "OK", "SET k v"); /* it may get an expiry later */
    node_expect(late, "OK", "ACL SETUSER default -time");
    cr_expect_eq(
        slotctl("-p %d --yes import %s", node_port(node_start_owner("")), node_address(late)), 1);
    cr_expect(slotctl_printed("ahead of that of the source"), "%s", slotctl_output);

    bad_host_begin((struct bad_host){ .clock_ahead_s = -3600 });
    late = node_start_owner("");
    bad_host_end();
    node_expect(late, "OK", "SET k v EX 1800"); /* by this host's clock, all keys have expired */
    node_expect(late, "OK", "SAVE");
    cr_expect(
        slotctl("-p %d --yes restore %s", node_port(late), node_path(late, "dump.rdb")) == 1 &&
            slotctl_printed("the clocks differ"),
        "%s", slotctl_output);
    node_expect(late, "OK", "ACL SETUSER default -info");
    slotctl("-p %d --yes restore %s", node_port(late), node_path(late, "dump.rdb"));
    cr_expect(slotctl_printed("the clocks differ"), "TIME shows it, too: %s", slotctl_output);
}

Test(console_findings_load, finds_bad_hosts, LONG_TEST)
{
    enum { HOURS_25 = 25 * 3600, PAGES = 10000 };
    struct bad_host old = { .clock_ahead_s = -HOURS_25 - 60 };
    start_cluster(1, "cluster-node-timeout 20000\n"); /* most clocks are right */
    node_kill(primaries[0]);
    node_kill(primaries[1]);
    bad_host_begin(old);
    node_launch(primaries[0]);
    node_launch(primaries[1]);
    bad_host_end();
    expect_found_at(port, "clocks-apart", "warning", primaries, "is 25 h");

    /* Their last save was at their start. */
    for (int n = 0; n < 2; n++) {
        const char *key = cluster_find_key(cluster, primaries[n]);
        node_expect(primaries[n], "OK", "CONFIG SET save %s", "9999999 1");
        client_set_timeout(node_client(primaries[n]), 60000); /* for 100 MB on a busy machine */
        node_expect(primaries[n], "OK", "SET %s %s", key, scratch_printf("%0*d", 100 << 20, 0));
    }
    bad_host_change((struct bad_host){ .resident_pages = PAGES });
    expect_found_at(port, "old-save", "warning", primaries, "last saved its data 25 h");
    for (int n = 0; n < 2; n++)
        cr_expect(slotctl_found("swapped", "warning", primaries[n], "of which 39 MB are resident"),
            "%s", slotctl_output);
    bad_host_change((struct bad_host){});
    cr_expect_eq(slotctl("-p %d fix old-save --yes", port), 0, "%s", slotctl_output);
    expect_clean(port);

    expect_both("CONFIG SET appendonly yes");
    for (int n = 0; n < 2; n++)
        node_wait_aof_rewrite(primaries[n]);
    bad_host_change((struct bad_host){ .fsync_ms = 4000 });
    struct writer *writer = writer_start(cluster, &(struct writer_options){ .pause_us = 20000 });
    expect_found_at(port, "slow-disk", "warning", primaries, "has a slow disk");
    bad_host_change((struct bad_host){});
    writer_stop(writer);
    writer_free(writer);
    expect_clean(port);
}

Test(console_findings_load, finds_different_versions)
{
    struct cluster *same = cluster_start(3, 0, "");
    struct node *added = cluster_add_node(same, "redis-server");
    cluster_meet_node(same, added);
    port = cluster_first_port(same);
    expect_found(port, "versions-differ", "note", "the version differs");
    cr_expect_eq(slotctl("-p %d remove %d --yes", port, node_port(added)), 0, "%s", slotctl_output);
    expect_over(port, "versions-differ");
}

Test(console_findings_load, a_sparse_bitmap_is_not_swapped_out, CASE_TEST)
{
    cluster = cluster_start(2, 0, "appendonly no\n");
    struct node *node = cluster_owner_of_key(cluster, "sparse");
    node_expect(node, "0", "SETBIT sparse 1000000000 1");
    slotctl("-p %d check", node_port(node));
    cr_expect(slotctl_printed("replica") && !slotctl_printed("swapped"), "%s", slotctl_output);
}

Test(console_findings_load, counting_keys_does_not_make_a_nearly_full_cache_evict_them, CASE_TEST)
{
    struct cluster *cache = cluster_start(2, 0, "maxmemory-policy allkeys-lru\n");
    struct node *node = cache->nodes[0];
    cluster_fill(cache, "key", 2000);
    node_expect(node, "OK", "CONFIG SET maxmemory %lld",
        (long long)node_info_number(node, "used_memory") + 400000);
    slotctl("-p %d --read-only check", node_port(node));
    cr_expect_eq(node_info_number(node, "evicted_keys"), 0, "%s", slotctl_output);
}
