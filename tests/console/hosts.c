/* A host is cut off, or its disk fills up, while slotctl works on its node. */
#include "tests/support/hosts.h"
#include "tests/support/file.h"
#include "tests/support/scratch.h"
#include "tests/support/slotctl.h"
#include "tests/support/small_disk.h"
#include "tests/support/wait.h"
#include <signal.h>
#include <stdio.h>
#include <sys/wait.h>
#include <unistd.h>

TestSuite(console_hosts, .init = nodes_begin, .fini = nodes_end, .timeout = 240);

enum { KEYS = 500, IMPORTED = 40000, CUT_MS = 4000, FULL_MS = 1500, END_MS = 60000 };

static struct cluster *cluster; /* node 0 is on host 0, with its files on the small disk */
static const char *disk;
static const char *entry; /* the options for a node on host 1 */
static int keys = KEYS;   /* that there are now */

static void start_cluster(void)
{
    disk = small_disk_mount(30000);
    hosts_create();
    cluster =
        hosts_start_cluster(NULL, NULL, 1500, "appendonly yes\n", scratch_printf("dir %s\n", disk));
    entry = scratch_printf("-h %s -p %d", hosts_ip(1), node_port(cluster->nodes[2]));
    hosts_run(1, scratch_printf("seq %d | sed 's/.*/SET key:& value-&/' | redis-cli -c %s >%s/set",
                     KEYS, entry, scratch_folder()));
}

/* Each key is there once, and the first ones have their values. */
static void expect_all_keys(void)
{
    size_t i;
    json_t *node, *answers = slotctl_json(0, "%s call --at primaries DBSIZE", entry);
    int64_t sum = 0;
    json_array_foreach(json_object_get(answers, "nodes"), i, node)
    {
        sum += json_integer_value(json_object_get(node, "reply"));
    }
    json_decref(answers);
    cr_expect_eq(sum, keys, "%lld keys", (long long)sum);
    cr_assert_eq(
        shell_run(SLOTCTL_LIMIT_MS, &slotctl_output,
            "seq %d | sed 's/.*/GET key:&/' | redis-cli -c %s | grep '^value-' | sort -u | "
            "wc -l",
            KEYS, entry),
        0);
    cr_expect_eq(atoi(slotctl_output), KEYS, "%s", slotctl_output);
}

static bool has_printed(const char *output, const char *mark)
{
    const char *text = file_read(output, NULL);
    return text != NULL && text[0] != '\0' && strstr(text, mark) != NULL;
}

/* Begins an operation, and does the damage when slotctl has printed `mark`. Returns its process. */
static pid_t operate_and_damage(const char *operation, const char *mark, void (*damage)(void))
{
    static int number;
    const char *output = scratch_printf("%s/output.%d", scratch_folder(), ++number);
    hosts_enter(1);
    pid_t pid = slotctl_start(output, scratch_printf("%s --yes %s", entry, operation));
    wait_until(20000, slotctl_has_ended(pid) || has_printed(output, mark));
    damage();
    hosts_enter(1);
    return pid;
}

static void bring_home(pid_t pid)
{
    int status;
    hosts_enter(1);
    wait_until(END_MS, waitpid(pid, &status, WNOHANG) == pid);
    /* At first some nodes may not have heard that the host is back. */
    bool resumed = wait_for(END_MS, slotctl("%s --yes resume 1", entry) == 0 ||
                                        slotctl_printed("there is no interrupted operation"));
    cr_assert(resumed, "%s", slotctl_output);
    wait_until(
        END_MS, slotctl("%s --yes fix slots-open keys-elsewhere replica-incomplete", entry) == 0);
    wait_until(END_MS, slotctl("%s wait synced --timeout 10", entry) == 0);
    expect_all_keys();
}

static void fill_disk(void)
{
    small_disk_fill(disk);
}

static void empty_disk(void)
{
    cr_assert_eq(unlink(scratch_printf("%s/filler", disk)), 0);
}

static const struct damage {
    void (*cause)(void), (*repair)(void);
    int ms;
} cut = { hosts_cut, hosts_join, CUT_MS }, full_disk = { fill_disk, empty_disk, FULL_MS };

static void survive(const struct damage *damage, const char *operation, const char *mark)
{
    pid_t pid = operate_and_damage(operation, mark, damage->cause);
    wait_at_most(damage->ms, slotctl_has_ended(pid));
    damage->repair();
    bring_home(pid);
}

static void operations_survive_a_partition_and_a_full_disk(void)
{
    start_cluster();
    const char *first = node_id(hosts_node(cluster, 0)), *second = node_id(hosts_node(cluster, 1));
    survive(&cut, scratch_printf("reshard --to %s --range 0-999", second), "");
    survive(&cut, "rebalance", "");
    survive(&cut, scratch_printf("failover %s", first), "");
    if (!server_is_slotd())
        return; /* redis-server exits when it can't write nodes.conf */
    if (!node_has_role(hosts_node(cluster, 0), "master"))
        cr_assert_eq(slotctl("%s --yes failover %s", entry, first), 0, "%s", slotctl_output);
    survive(&full_disk, scratch_printf("reshard --to %s --range 5500-6499", first), "");
    survive(&full_disk, scratch_printf("rebalance --weight %s=0.8", first), "");
    survive(&full_disk, "rebalance", "");
    survive(&full_disk, scratch_printf("failover %s", first), ""); /* it becomes a replica */
    survive(&full_disk, scratch_printf("failover %s", first), ""); /* and the primary again */
    survive(&full_disk, scratch_printf("rolling --no-restart --at %s sleep 0.2", first), "");
}

TEST_BOTH(console_hosts, operations_survive_a_partition_and_a_full_disk, LONG_TEST)

/* Starts a node on host 0 that isn't in the cluster. Its files are on the small disk. */
static struct node *start_spare(void)
{
    const char *folder = scratch_printf("%s/spare", disk);
    folder_make(folder);
    hosts_enter(0);
    return node_start("bind 127.0.0.1 %s\nprotected-mode no\ncluster-enabled yes\nmaxmemory "
                      "100gb\nmaxmemory-policy allkeys-lru\n"
                      "cluster-node-timeout 1500\nappendonly yes\ndir %s\n",
        hosts_ip(0), folder);
}

static bool is_member(int host, struct node *node)
{
    hosts_enter(host);
    return info_number(node_text(node, "CLUSTER INFO"), "cluster_known_nodes") > 1;
}

static void operate(const char *operation)
{
    hosts_enter(1);
    cr_assert_eq(slotctl("%s --yes %s", entry, operation), 0, "%s", slotctl_output);
}

/* `new` is on that host, and `old` on the other one. */
static void replace(struct node *old, int host, struct node *new, const struct damage *damage)
{
    hosts_enter(!host);
    const char *line =
        scratch_printf("replace %s %s:%d", node_id(old), hosts_ip(host), node_port(new));
    survive(damage, line, " meets ");
    /* If the damage came before anything was done, there was nothing to resume. And a MEET that TCP
     * retransmits after the partition may bring the old node back, without slots or keys. */
    bool replaced = is_member(host, new) && node_has_role(new, "master");
    if (is_member(!host, old))
        operate(replaced ? scratch_printf("remove %s", node_id(old)) : line);
    cr_expect(is_member(host, new));
    hosts_enter(1);
    expect_all_keys();
}

/* All keys are lost, and come from a single server on host 0. */
static void import(struct node *single, const struct damage *damage)
{
    operate("call --at primaries FLUSHALL");
    survive(damage, scratch_printf("import %s:%d", hosts_ip(0), node_port(single)), "copy");
}

static struct node *start_single(void)
{
    hosts_enter(0);
    struct node *single = node_start("bind 127.0.0.1 %s\nprotected-mode no\n", hosts_ip(0));
    keys = IMPORTED;
    for (int i = 1; i <= IMPORTED; i++)
        client_queue(node_client(single), "SET key:%d value-%d", i, i);
    client_expect_success(node_client(single), IMPORTED);
    return single;
}

static void new_nodes_and_imports_survive_them(void)
{
    start_cluster();
    struct node *spare = start_spare(), *old = cluster->nodes[1];
    replace(old, 0, spare, &cut);
    replace(spare, 1, old, server_is_slotd() ? &full_disk : &cut);
    struct node *single = start_single();
    import(single, &cut);
    if (server_is_slotd())
        import(single, &full_disk);
}

TEST_BOTH(console_hosts, new_nodes_and_imports_survive_them, LONG_TEST)

Test(console_hosts, no_operation_makes_valkey_exit_on_a_full_disk, VARIANT_TEST)
{
    setenv("SERVER", node_find_peer("valkey"), 1);
    disk = small_disk_mount(400);
    cluster = cluster_start(
        1, 0, "dir %s\ncluster-announce-ip 127.0.0.1\nrepl-diskless-sync-delay 0\n", disk);
    struct node *full = cluster->nodes[0], *spare = node_start("cluster-enabled yes\n");
    const char *add = scratch_printf(
        "-p %d --yes add %s --to %d", node_port(full), node_address(spare), node_port(full));
    node_expect(full, "OK", "SET unsaved 1");
    small_disk_fill(disk);
    cr_expect_eq(slotctl("%s", add), 1, "%s", slotctl_output);
    cr_expect(slotctl_printed("can't write its nodes.conf"), "%s", slotctl_output);
    cr_assert_eq(unlink(scratch_printf("%s/filler", disk)), 0);
    cr_expect_eq(slotctl("%s", add), 0, "%s", slotctl_output);
    small_disk_fill(disk);
    /* The failover needs the vote of the primary. */
    const char *commands[] = { "remove", "failover", "rolling --at" };
    for (int i = 0; i < 3; i++) {
        cr_expect_eq(slotctl("-p %d --yes %s %d%s", node_port(full), commands[i], node_port(spare),
                         i == 2 ? " true" : ""),
            1, "%s", slotctl_output);
        cr_expect(slotctl_printed("can't write its nodes.conf"), "%s", slotctl_output);
    }
    const char *settings[] = { "cluster-replica-no-failover yes",
        "cluster-announce-hostname spare" };
    for (int i = 0; i < 2; i++) {
        cr_expect_eq(slotctl("-p %d --yes config set %s --at %d", node_port(full), settings[i],
                         node_port(spare)),
            1);
        cr_expect(slotctl_printed("can't write its nodes.conf"), "%s", slotctl_output);
    }
    node_expect(spare, "1", "DBSIZE");
}

/* It could be restarted with an old file before its replica takes over. */
Test(console_hosts, no_failover_makes_the_primary_of_another_shard_exit, VARIANT_TEST)
{
    setenv("SERVER", node_find_peer("valkey"), 1);
    disk = small_disk_mount(400);
    cluster = cluster_start(3, 1, "repl-diskless-sync-delay 0\nenable-protected-configs yes\n");
    struct node *full = cluster->nodes[0];
    node_expect(full, "OK", "SET {06S} 1");
    node_expect(full, "OK", "CONFIG SET dir %s", disk);
    small_disk_fill(disk);
    int port = node_port(cluster->nodes[1]);
    cr_expect_eq(slotctl("-p %d --yes failover %d", port, port), 1, "%s", slotctl_output);
    cr_expect(slotctl_printed("can't write its nodes.conf"), "%s", slotctl_output);
    node_expect(full, "OK", "ACL SETUSER default -cluster|saveconfig");
    node_expect(full, "*", "BGSAVE");
    wait_until(20000, node_info_is(full, "rdb_last_bgsave_status", "err"));
    cr_expect_eq(slotctl("-p %d --yes failover %d", port, port), 1, "%s", slotctl_output);
    cr_expect(slotctl_printed("can't test the disk"), "%s", slotctl_output);
    cr_expect_eq(
        slotctl("-p %d --yes failover %d", port, node_port(full)), 0, "%s", slotctl_output);
    cr_expect(slotctl_printed("reports a disk error"), "%s", slotctl_output);
    node_wait_exit(full, 60000);
    node_expect(cluster_owner_of_slot(cluster, 0), "1", "GET {06S}");
}

Test(console_hosts, a_replica_with_a_full_disk_may_exit_unless_it_takes_over, VARIANT_TEST)
{
    setenv("SERVER", node_find_peer("valkey"), 1);
    disk = small_disk_mount(400);
    cluster = cluster_start(1, 2, "repl-diskless-sync-delay 0\nenable-protected-configs yes\n");
    struct node *primary = cluster->nodes[0], *full = cluster->nodes[1],
                *sibling = cluster->nodes[2];
    int port = node_port(primary);
    node_expect(primary, "OK", "SET key 1");
    wait_until(20000, node_in_sync(full, primary) && node_in_sync(sibling, primary));
    node_expect(full, "OK", "CONFIG SET dir %s", disk);
    small_disk_fill(disk);
    cr_expect_eq(
        slotctl("-p %d --yes failover %d", port, node_port(full)), 1, "%s", slotctl_output);
    cr_expect(slotctl_printed("can't write its nodes.conf"), "%s", slotctl_output);
    node_expect(full, "1", "DBSIZE");
    cr_expect_eq(slotctl("-p %d --yes remove %d", port, node_port(full)), 1, "%s", slotctl_output);
    cr_expect(slotctl_printed("Or stop it with SHUTDOWN NOSAVE"), "%s", slotctl_output);
    cr_expect_eq(
        slotctl("-p %d --yes failover %d", port, node_port(sibling)), 0, "%s", slotctl_output);
    cr_expect(slotctl_printed("and may exit"), "%s", slotctl_output);
    node_expect(sibling, "1", "GET key");
    node_wait_exit(full, 60000);
}

Test(console_hosts, no_rollback_makes_a_source_with_a_full_disk_exit, VARIANT_TEST)
{
    setenv("SERVER", node_find_peer("valkey"), 1);
    disk = small_disk_mount(400);
    cluster = cluster_start(1, 0,
        "cluster-announce-ip 127.0.0.1\n"
        "cluster-node-timeout 1000\nenable-protected-configs yes\n");
    struct node *source = cluster->nodes[0], *target = cluster_add_node(cluster, NULL);
    cluster_meet_node(cluster, target);
    cluster_wait_ok(cluster, 20000);
    node_expect(source, "OK", "SET unsaved 1");
    node_expect(source, "OK", "CLUSTER SETSLOT 0 MIGRATING %s", node_id(target));
    node_kill(target);
    wait_until(20000, cluster_sees(source, target, "fail"));
    node_expect(source, "OK", "CONFIG SET dir %s", disk);
    small_disk_fill(disk);
    cr_expect_eq(slotctl("-p %d --yes fix slots-open --accept-loss 0", node_port(source)), 1);
    cr_expect(slotctl_printed("can't write its nodes.conf"), "%s", slotctl_output);
    node_expect(source, "1", "GET unsaved");
}

/* It has the only copy of these keys. */
static int64_t count_pongs(struct node *node)
{
    return info_number(node_text(node, "CLUSTER INFO"), "cluster_stats_messages_pong_received");
}

/* In a new cluster, Valkey saves its nodes.conf for the first few messages of each node, and would
 * exit if the disk were full by then. */
static void wait_for_gossip(struct node *node)
{
    int64_t pongs = count_pongs(node) + 2 * cluster->count;
    wait_until(20000, count_pongs(node) >= pongs);
}

Test(console_hosts, a_replica_with_more_keys_than_its_primary_is_protected, VARIANT_TEST)
{
    setenv("SERVER", node_find_peer("valkey"), 1);
    disk = small_disk_mount(400);
    cluster = cluster_start(2, 1, "repl-diskless-sync-delay 0\nenable-protected-configs yes\n");
    struct node *primary = cluster->nodes[0], *full = cluster_replica_of(cluster, primary);
    int port = node_port(cluster->nodes[1]);
    cluster_fill(cluster, "{06S}", 100);
    wait_until(20000, node_in_sync(full, primary));
    wait_for_gossip(full);
    node_expect(primary, "*", "EVAL redis.set_repl(redis.REPL_NONE)redis.call('flushall') 0");
    node_expect(full, "OK", "CONFIG SET dir %s", disk);
    small_disk_fill(disk);
    cr_expect_eq(slotctl("-p %d --yes failover %d", port, port), 1, "%s", slotctl_output);
    cr_expect(slotctl_printed("can't write its nodes.conf"), "%s", slotctl_output);
    node_expect(primary, "OK", "ACL SETUSER default -info");
    slotctl("-p %d check", port);
    node_expect(primary, "OK", "ACL SETUSER default +info");
    cr_assert_eq(unlink(scratch_printf("%s/filler", disk)), 0);
    node_expect(full, "OK", "CONFIG SET masterauth wrong");
    node_expect(full, "1", "CLIENT KILL TYPE master");
    cr_expect_eq(slotctl("-p %d --yes remove %d", port, node_port(full)), 1, "%s", slotctl_output);
    cr_expect(slotctl_printed("when they were last compared"), "%s", slotctl_output);
    slotctl("-p %d --yes fix replica-not-connected", port);
    cr_expect_not_null(
        strstr(node_text(full, "CONFIG GET masterauth"), "wrong"), "%s", slotctl_output);
    node_pause(primary); /* now the replica has the only copy of all keys */
    cr_expect_eq(slotctl("-p %d --yes remove %d", port, node_port(full)), 1, "%s", slotctl_output);
    cr_expect(slotctl_printed("Recover the primary first, as slotctl check advises"), "%s",
        slotctl_output);
    node_kill(full);
    node_resume(primary);
    slotctl("-p %d check", port);
    cr_expect(
        slotctl_printed("lacks some of the writes") || slotctl_printed("lacks most of the keys"),
        "%s", slotctl_output);
}
