/* An operation doesn't report success if a node fails after its own step. */
#include "tests/support/choice.h"
#include "tests/support/cluster.h"
#include "tests/support/file.h"
#include "tests/support/scratch.h"
#include "tests/support/slotctl.h"
#include "tests/support/wait.h"
#include <sys/wait.h>

TestSuite(console_late_faults, .init = nodes_begin, .fini = nodes_end, .timeout = 180);

/* A node that ignores the bus delays the end of the failover. */
static void restart_during_failover(int node)
{
    struct cluster *cluster =
        cluster_start(2, 1, "cluster-node-timeout 60000\nenable-debug-command yes\n");
    struct node *winner = cluster->nodes[2], *deaf = cluster->nodes[3];
    const char *output = scratch_path("output");
    int status;
    node_expect(deaf, "OK", "DEBUG DROP-CLUSTER-PACKET-FILTER -2");
    pid_t pid = slotctl_start(output,
        scratch_printf("-p %d --yes failover %d", cluster_first_port(cluster), node_port(winner)));
    wait_until(30000, node_in_sync(cluster->nodes[0], winner));
    node_stop(cluster->nodes[node]);
    node_restart(cluster->nodes[node]);
    node_stop(deaf);
    node_restart(deaf);
    wait_until(60000, waitpid(pid, &status, WNOHANG) == pid);
    const char *text = file_read(output, NULL);
    cr_expect(status != 0 && strstr(text, "run slotctl check") != NULL, "%s", text);
}

Test(console_late_faults, a_failover_fails_if_its_winner_is_restarted, CASE_TEST)
{
    restart_during_failover(2);
}

Test(console_late_faults, a_failover_fails_if_the_old_primary_is_restarted, CASE_TEST)
{
    restart_during_failover(0);
}

Test(console_late_faults, a_move_fails_if_an_earlier_target_has_died, CASE_TEST)
{
    struct cluster *cluster =
        cluster_start(3, 0, "cluster-node-timeout 60000\ncluster-require-full-coverage no\n");
    const char *output = scratch_path("output");
    int status, port = cluster_first_port(cluster);
    cluster_fill(cluster, "k", 3000);
    pid_t pid = slotctl_start(
        output, scratch_printf("-p %d --yes --rate 20 rebalance --weight %d=0.8", port, port));
    int64_t keys = node_integer(cluster->nodes[2], "DBSIZE");
    wait_until(60000, node_integer(cluster->nodes[2], "DBSIZE") > keys);
    node_kill(cluster->nodes[1]);
    wait_until(90000, waitpid(pid, &status, WNOHANG) == pid);
    cr_expect_neq(status, 0, "%s", file_read(output, NULL));
}

/* The dashboard shows the same result line. */
Test(console_late_faults, a_node_with_weight_0_must_stay_empty, CASE_TEST)
{
    struct cluster *cluster = cluster_start(3, 0, "");
    struct node *empty = cluster_add_node(cluster, NULL);
    const char *output = scratch_path("output");
    int status, port = cluster_first_port(cluster);
    cr_assert_eq(slotctl("-p %d --yes add %s", port, node_address(empty)), 0, "%s", slotctl_output);
    cluster_fill(cluster, "k", 3000);
    int64_t keys = node_integer(cluster->nodes[1], "DBSIZE");
    pid_t pid =
        slotctl_start(output, scratch_printf("-p %d --yes --rate 40 rebalance --weight %d=0.8,%d=0",
                                  port, port, node_port(empty)));
    wait_until(60000, node_integer(cluster->nodes[1], "DBSIZE") > keys);
    node_expect(cluster->nodes[2], "OK", "CLUSTER MIGRATESLOTS SLOTSRANGE 16383 16383 NODE %s",
        node_id(empty));
    wait_until(90000, waitpid(pid, &status, WNOHANG) == pid);
    cr_expect(status != 0 && strstr(file_read(output, NULL), "still has slots"), "%s",
        file_read(output, NULL));
}

Test(console_late_faults, a_forced_sync_keeps_the_keys_if_the_primary_is_restarted, CASE_TEST)
{
    struct cluster *cluster = cluster_start(1, 1, "maxmemory-policy noeviction\n");
    struct node *primary = cluster->nodes[0], *replica = cluster->nodes[1];
    const char *output = scratch_path("output");
    int status, port = node_port(replica);
    cluster_fill(cluster, "k", 100);
    wait_until(20000, node_in_sync(replica, primary));
    node_expect(primary, "OK", "CONFIG SET repl-diskless-sync-delay 100");
    pid_t pid =
        slotctl_start(output, scratch_printf("-p %d --yes rolling --at %d --full-sync %d true",
                                  node_port(primary), port, port));
    wait_until(60000, node_integer(replica, "DBSIZE") == 0 &&
                          strstr(node_text(primary, "INFO replication"), "wait_bgsave") != NULL);
    node_kill(primary);
    node_restart(primary);
    wait_until(90000, waitpid(pid, &status, WNOHANG) == pid);
    cr_expect_neq(status, 0, "%s", file_read(output, NULL));
    node_expect(primary, "100", "DBSIZE");
}

Test(console_late_faults, a_slot_that_has_left_the_source_does_not_stay_importing, CASE_TEST)
{
    setenv("SERVER", "redis-server", 1);
    struct cluster *cluster = cluster_start(3, 1, "repl-diskless-sync-delay 0\n");
    struct node *source = cluster->nodes[0], *target = cluster->nodes[1],
                *other = cluster->nodes[2];
    const char *output = scratch_path("output");
    int status, port = node_port(source);
    cluster_fill(cluster, "{06S}", 10);
    node_expect(target, "OK", "CLIENT PAUSE 600000 WRITE");
    pid_t pid = slotctl_start(output,
        scratch_printf("-p %d --yes reshard --to %d --range 0-99", port, node_port(target)));
    wait_until(60000, strstr(node_text(target, "CLUSTER NODES"), "-<-") != NULL);
    kill(pid, SIGSTOP);
    node_expect(target, "OK", "CLIENT UNPAUSE");
    for (int i = 0; i < 3; i++)
        node_expect(cluster->nodes[i], "OK", "CLUSTER SETSLOT 99 NODE %s", node_id(other));
    kill(pid, SIGCONT);
    wait_until(90000, waitpid(pid, &status, WNOHANG) == pid);
    cr_expect_null(
        strstr(node_text(target, "CLUSTER NODES"), "[99-<-"), "%s", file_read(output, NULL));

    node_expect(target, "OK", "CLUSTER SETSLOT 16000 IMPORTING %s", node_id(other));
    slotctl("-p %d -n failover %d", port, node_port(other));
    cr_expect(slotctl_printed("slot 16000 is open"), "%s", slotctl_output);
}

Test(console_late_faults, resume_notices_that_a_dropped_replica_has_taken_over, CASE_TEST)
{
    struct cluster *cluster = cluster_start(2, 1, "");
    struct node *target = cluster->nodes[1], *replica = cluster_replica_of(cluster, target);
    const char *output = scratch_path("output");
    int port = cluster_first_port(cluster);
    cluster_fill(cluster, "k", 3000);
    wait_until(20000, node_in_sync(replica, target));
    node_expect(replica, "OK",
        "CONFIG SET masteruser nobody masterauth wrong cluster-replica-no-failover yes");
    node_expect(target, "1", "CLIENT KILL TYPE replica");
    int64_t keys = node_integer(target, "DBSIZE");
    pid_t pid = slotctl_start(output,
        scratch_printf("-p %d --yes --rate 50 --move-method keys reshard --to %d --range 0-999",
            port, node_port(target)));
    wait_until(60000, node_integer(target, "DBSIZE") > keys + 2);
    kill(pid, SIGINT);
    waitpid(pid, NULL, 0);
    node_expect(replica, "OK", "CLUSTER FAILOVER TAKEOVER");
    wait_until(20000, node_in_sync(target, replica));
    cr_expect(wait_for(20000, (slotctl("-p %d --json check", port), slotctl_printed("keys-lost"))),
        "%s", slotctl_output);
    cr_expect(strstr(file_read(output, NULL), "is not in sync"), "%s", file_read(output, NULL));
    cr_expect_eq(slotctl("-p %d --yes resume 1", port), 1, "%s", slotctl_output);

    node_kill(target);
    slotctl("-p %d -n reshard --to %d --range 2000", port, node_port(replica));
    cr_expect(slotctl_printed("may have the only copy"), "%s", slotctl_output);
}

Test(console_late_faults, a_primary_that_cannot_save_does_not_block_a_forced_sync, CASE_TEST)
{
    struct cluster *cluster = cluster_start(1, 1,
        "maxmemory-policy noeviction\nrepl-diskless-sync-delay 0\nrename-command BGSAVE \"\"\n");
    int port = node_port(cluster->nodes[1]);
    cr_expect_eq(slotctl("-p %d --yes rolling --at %d --full-sync %d true", port, port, port), 0,
        "%s", slotctl_output);
    cr_expect(slotctl_printed("has no new RDB file"), "%s", slotctl_output);
}
