/* How check, watch and the dashboard report keys that a shard has lost, or may lose. loss_replicas.c
 * has the cases that involve a replica or a failover, and lost_keys.c those in which a shard has two
 * data sets. */
#include "tests/support/dashboard.h"
#include "tests/support/expect_finding.h"
#include "tests/support/file.h"
#include "tests/support/scratch.h"
#include "tests/support/slotctl.h"
#include "tests/support/wait.h"
#include <fcntl.h>
#include <signal.h>
#include <string.h>
#include <sys/file.h>
#include <sys/wait.h>

TestSuite(loss_reports, .init = nodes_begin, .fini = nodes_end, .timeout = 240);

enum { KEYS = 900, MORE_KEYS = 600 };

static struct cluster *cluster;

/* Replicas of Redis copy a primary that has come back without its data. */
Test(loss_reports, lost_keys_are_reported)
{
    setenv("SERVER", "redis-server", 1);
    cluster = cluster_start(3, 1,
        "cluster-node-timeout 15000\nrepl-diskless-sync-delay 0\nmaxmemory-policy noeviction\n");
    struct node *primary = cluster->nodes[0];
    cluster_fill(cluster, "k", KEYS);
    const char *options = scratch_printf("-p %d", node_port(cluster->nodes[1]));
    cr_expect(wait_for(20000, slotctl_finds(options, "nothing-saved", "warning", "in a restart")),
        "%s", slotctl_output);
    const char *seen = scratch_path("watch");
    pid_t watch = slotctl_start(seen, scratch_printf("%s --json watch", options));
    wait_until(20000, file_size(seen) > 0);
    struct terminal *terminal = terminal_start(160, 24, "", "%s %s", console_path(), options);
    terminal_wait(terminal, SHOW_MS, "900 keys");
    node_kill(primary);
    node_restart(primary);
    cr_expect(wait_for(40000, strstr(file_read(seen, NULL), "keys-lost") != NULL), "%s",
        file_read(seen, NULL));
    kill(watch, SIGTERM);
    waitpid(watch, NULL, 0);
    terminal_wait(terminal, SHOW_MS, "was restarted without them");
    press(terminal, "[ :", ":");
    enter(terminal, "dismiss", "nothing was dismissed");
    quit(terminal);
    slotctl("%s --dry-run check --dismiss", options);
    cr_expect(slotctl_printed("would dismiss"), "%s", slotctl_output);
    slotctl("%s --read-only check --dismiss", options);
    cr_expect(slotctl_finds(options, "keys-lost", "problem", "restarted"), "%s", slotctl_output);
    terminal = terminal_start(160, 24, "", "%s %s", console_path(), options);
    terminal_wait(terminal, SHOW_MS, " FAIL ");
    press(terminal, ":", ":");
    enter(terminal, "dismiss", " WARN ");
    quit(terminal);
    cr_expect_not(slotctl_finds(options, "keys-lost", "problem", ""), "%s", slotctl_output);
}

Test(loss_reports, the_dashboard_says_that_it_cannot_save_a_dismissal, LONG_TEST)
{
    struct node *node = node_start_owner("");
    struct terminal *terminal = terminal_start(
        160, 24, "", "env XDG_STATE_HOME=/dev/null %s -p %d", console_path(), node_port(node));
    terminal_wait(terminal, SHOW_MS, "0 keys");
    press(terminal, ":", ":");
    enter(terminal, "dismiss", "dismissed only in this dashboard");
    terminal_end(terminal);
}

static int count_in(const char *text, const char *part)
{
    int count = 0;
    for (; (text = strstr(text, part)) != NULL; text++)
        count++;
    return count;
}

/* check notices each loss before watch does, and words it differently. */
Test(loss_reports, each_loss_is_listed_once_with_its_time, CASE_TEST)
{
    cluster = cluster_start(2, 0, "");
    struct node *node = cluster->nodes[0];
    const char *options = scratch_printf("-p %d", node_port(cluster->nodes[1]));
    for (int losses = 1; losses <= 2; losses++) {
        const char *seen = scratch_path(scratch_printf("watch%d", losses));
        cluster_fill(cluster, "{06S}", KEYS);
        slotctl("%s check", options);
        pid_t watch = slotctl_start(seen, scratch_printf("%s watch", options));
        wait_until(20000, file_size(seen) > 0);
        node_kill(node);
        node_restart(node);
        cluster_wait_ok(cluster, 20000);
        slotctl("%s check", options);
        wait_until(40000, count_in(file_read(seen, NULL), "900 keys: ") >= losses);
        kill(watch, SIGTERM);
        waitpid(watch, NULL, 0);
        slotctl("%s check", options);
        cr_expect_eq(count_in(slotctl_output, "has lost 900"), losses, "%s", slotctl_output);
        cr_expect_eq(count_in(slotctl_output, "(present at "), losses, "%s", slotctl_output);
    }
}

Test(loss_reports, an_outdated_count_does_not_hide_a_larger_loss, CASE_TEST)
{
    cluster = cluster_start(2, 0, "");
    struct node *node = cluster->nodes[0];
    const char *options = scratch_printf("-p %d", node_port(cluster->nodes[1])),
               *seen = scratch_path("watch");
    cluster_fill(cluster, "{06S}", KEYS);
    pid_t watch = slotctl_start(seen, scratch_printf("%s watch", options));
    wait_until(20000, file_size(seen) > 0);
    kill(watch, SIGSTOP);
    cluster_fill(cluster, "{06S}later", MORE_KEYS);
    slotctl("%s check", options);
    node_kill(node);
    node_restart(node);
    kill(watch, SIGCONT);
    cr_expect(wait_for(20000, strstr(file_read(seen, NULL), "has lost 1,500") != NULL), "%s",
        file_read(seen, NULL));
    kill(watch, SIGTERM);
    waitpid(watch, NULL, 0);
    cr_expect(slotctl_finds(options, "keys-lost", "problem", "lost 1,500"), "%s", slotctl_output);
}

static void lost_sessions_are_reported(void)
{
    cluster = cluster_start(2, 0, "");
    struct node *node = cluster->nodes[0];
    const char *options = scratch_printf("-p %d", node_port(node));
    for (int i = 0; i < 100; i++)
        node_expect(node, "OK", "SET {06S}session:%d x EX 2592000", i);
    wait_until(20000, strstr(node_text(node, "INFO keyspace"), "avg_ttl=0") == NULL);
    slotctl("%s check", options);
    node_kill(node);
    node_restart(node);
    cluster_wait_ok(cluster, 20000);
    cr_expect(
        slotctl_finds(options, "keys-lost", "warning", "of 100 keys, unless they had expired"),
        "%s", slotctl_output);
}

TEST_BOTH(loss_reports, lost_sessions_are_reported, CASE_TEST)

/* The loss is too small for a comparison between two runs, and watch exits before it is certain. */
Test(loss_reports, missing_keys_are_shown_before_they_count_as_lost, CASE_TEST)
{
    cluster = cluster_start(2, 0, "%s", "");
    struct node *node = cluster->nodes[0];
    const char *seen = scratch_path("watch"), *options = scratch_printf("-p %d", node_port(node));
    cluster_fill(cluster, "{06S}", 4 * KEYS);
    node_expect(node, "OK", "SAVE");
    shell_run(5000, NULL, "cp %s %s", node_path(node, "dump.rdb"), scratch_path("old"));
    cluster_fill(cluster, "{06S}later", MORE_KEYS);
    node_expect(node, "OK", "SAVE");
    pid_t watch = slotctl_start(seen, scratch_printf("%s --json watch", options));
    wait_until(20000, file_size(seen) > 0);
    node_kill(node);
    rename(scratch_path("old"), node_path(node, "dump.rdb"));
    node_restart(node);
    cr_expect(wait_for(40000, strstr(file_read(seen, NULL), "keys-missing") != NULL), "%s",
        file_read(seen, NULL));
    kill(watch, SIGKILL);
    waitpid(watch, NULL, 0);
    cr_expect(slotctl_finds(options, "keys-lost", "problem", "600 of 4,200"), "%s", slotctl_output);
}

/* The file of a primary without replicas has no replication offset. */
static void unsaved_keys_are_reported_after_a_crash(void)
{
    cluster = cluster_start(2, 0, "save 3600 1\n");
    struct node *node = cluster->nodes[0];
    const char *options = scratch_printf("-p %d", node_port(node));
    cluster_fill(cluster, "{06S}", KEYS);
    slotctl("%s check", options);
    node_expect(node, "OK", "SAVE");
    node_kill(node);
    node_restart(node);
    cluster_wait_ok(cluster, 20000);
    cluster_fill(cluster, "{06S}unsaved", MORE_KEYS);
    cr_expect_not(slotctl_finds(options, "keys-lost", "warning", ""), "%s", slotctl_output);
    node_kill(node);
    node_restart(node);
    cluster_wait_ok(cluster, 20000);
    cluster_fill(cluster, "{06S}later", MORE_KEYS);
    cr_expect(slotctl_finds(options, "keys-lost", "warning", "600 of 1,500"), "%s", slotctl_output);
}

TEST_BOTH(loss_reports, unsaved_keys_are_reported_after_a_crash, CASE_TEST)

/* The file has an offset from a backlog that has expired. The restart undoes the CONFIG SET. */
static void unsaved_keys_are_reported_after_a_backup(void)
{
    cluster = cluster_start(2, 0, "repl-backlog-ttl 2\nrepl-diskless-sync-delay 0\n");
    struct node *node = cluster->nodes[0];
    cluster_fill(cluster, "{06S}", KEYS);
    cr_assert_eq(slotctl("-p %d backup %s", node_port(node), scratch_path("backup")), 0);
    wait_until(20000, strcmp(node_text(node, "SAVE"), "OK") == 0);
    wait_until(20000, node_info_is(node, "repl_backlog_active", "0"));
    cluster_fill(cluster, "{06S}unsaved", MORE_KEYS);
    node_expect(node, "OK", "CONFIG SET appendonly yes");
    node_wait_aof_rewrite(node);
    slotctl("-p %d check", node_port(node));
    node_kill(node);
    node_restart(node);
    expect_found(node_port(node), "keys-lost", "warning", "600 of 1,500");
}

TEST_BOTH(loss_reports, unsaved_keys_are_reported_after_a_backup, CASE_TEST)

/* After a quarter of their TTL, the sessions are assumed to have expired. */
Test(loss_reports, keys_with_an_expiry_do_not_hide_the_loss_of_others, LONG_TEST)
{
    cluster = cluster_start(2, 0, "%s", "");
    struct node *node = cluster->nodes[0];
    for (int i = 0; i < 200; i++)
        node_expect(node, "OK", "SET {06S}session:%d x EX 60", i);
    node_expect(node, "OK", "SAVE");
    cluster_fill(cluster, "{06S}", 100);
    slotctl("-p %d check", node_port(node));
    wait_until(30000, node_integer(node, "TTL {06S}session:0") < 45);
    node_kill(node);
    node_restart(node);
    expect_found(node_port(node), "keys-lost", "warning", "100 of 300");
}

/* As from cron: no slotctl is running when the primary fails, or when it comes back empty. */
Test(loss_reports, a_loss_after_a_reshard_is_reported, VARIANT_TEST)
{
    cluster = cluster_start(2, 0, "cluster-node-timeout 60000\n");
    struct node *target = cluster->nodes[1];
    const char *options = scratch_printf("-p %d", node_port(cluster->nodes[0]));
    cluster_fill(cluster, "k", KEYS);
    cr_assert_eq(slotctl("%s --yes reshard --to %d --range 0-99", options, node_port(target)), 0,
        "%s", slotctl_output);
    const char *keys = scratch_printf("%lld keys", (long long)node_integer(target, "DBSIZE"));
    node_kill(target);
    node_restart(target);
    cr_expect(wait_for(20000, slotctl_finds(options, "keys-lost", "problem", keys)), "%s",
        slotctl_output);
    slotctl("%s -n backup %s/backup", options, scratch_folder());
    cr_expect(slotctl_printed("Keep your earlier backups"), "%s", slotctl_output);
}

Test(loss_reports, a_later_check_knows_what_an_earlier_one_saw, VARIANT_TEST)
{
    cluster = cluster_start(3, 0, "cluster-node-timeout 1000\n");
    struct node *primary = cluster->nodes[0];
    const char *options = scratch_printf("-p %d", node_port(cluster->nodes[1]));
    cluster_fill(cluster, "k", KEYS);
    cluster_fill(cluster, "{06S}", KEYS / 2); /* more than the other shards suggest */
    const char *keys = scratch_printf("%lld keys", (long long)node_integer(primary, "DBSIZE"));
    slotctl("%s check", options);
    node_kill(primary);
    cr_expect(wait_for(20000, slotctl_finds(options, "last-seen", "note",
                                  scratch_printf("had %s, and saved nothing", keys))),
        "%s", slotctl_output);
    wait_until(20000, slotctl("%s -n fix slots-not-served --accept-loss all", options) >= 0 &&
                          slotctl_printed("in these slots are lost"));
    cr_expect(slotctl_printed(scratch_printf("about %s in these", keys)), "%s", slotctl_output);
    node_restart(primary);
    cluster_wait_ok(cluster, 60000);
    for (int run = 0; run < 2; run++)
        cr_expect(slotctl_finds(options, "keys-lost", "problem", keys), "%s", slotctl_output);
    slotctl("%s --yes fix", options);
    cr_expect(slotctl_printed("has lost"), "%s", slotctl_output);

    /* Another slotctl is changing the file. */
    cr_assert_not_null(getenv("XDG_STATE_HOME"));
    int lock = open(scratch_printf("%s/slotctl", getenv("XDG_STATE_HOME")), O_RDONLY | O_CLOEXEC);
    cr_assert_eq(flock(lock, LOCK_EX), 0);
    slotctl("%s check --dismiss", options);
    close(lock);
    cr_expect(slotctl_finds(options, "keys-lost", "problem", keys), "%s", slotctl_output);

    slotctl("%s check --dismiss", options);
    slotctl("%s check", options);
    cr_expect_not(slotctl_printed("has lost"), "%s", slotctl_output);
}

static void restart_unseen_primary(const char *prefix, bool is_seen_empty)
{
    cluster = cluster_start(3, 0, "cluster-node-timeout 60000\n");
    if (is_seen_empty)
        slotctl("-p %d check", node_port(cluster->nodes[1]));
    cluster_fill(cluster, prefix, KEYS);
    wait_until(20000, node_info_number(cluster->nodes[2], "uptime_in_seconds") > 4);
    node_kill(cluster->nodes[1]);
    node_restart(cluster->nodes[1]);
    cluster_wait_ok(cluster, 20000);
}

static void expect_estimated_loss(void)
{
    int port = node_port(cluster->nodes[0]);
    for (int run = 0; run < 2; run++)
        expect_found(port, "keys-lost", "warning", "the other shards suggest");
    slotctl("-p %d check --dismiss", port);
    slotctl("-p %d check", port);
    cr_expect_not(slotctl_printed("have lost"), "%s", slotctl_output);
}

Test(loss_reports, the_first_check_reports_a_shard_that_has_come_back_empty, CASE_TEST)
{
    setenv("SERVER", "redis-server", 1);
    restart_unseen_primary("k", false);
    for (int i = 0; i < 3; i++)
        node_expect(cluster->nodes[i], "OK", "ACL SETUSER default -config");
    expect_estimated_loss();
}

Test(loss_reports, a_count_from_before_the_first_key_does_not_hide_a_loss, LONG_TEST)
{
    restart_unseen_primary("k", true);
    expect_estimated_loss();
}

Test(loss_reports, a_count_from_after_a_first_loss_does_not_hide_a_second, LONG_TEST)
{
    restart_unseen_primary("k", false);
    expect_estimated_loss();
    cluster_fill(cluster, "k", KEYS);
    node_kill(cluster->nodes[1]);
    node_restart(cluster->nodes[1]);
    cluster_wait_ok(cluster, 20000);
    expect_estimated_loss();
}

Test(loss_reports, one_empty_shard_does_not_hide_another, LONG_TEST)
{
    restart_unseen_primary("k", false);
    wait_until(20000, node_info_number(cluster->nodes[1], "uptime_in_seconds") > 4);
    node_kill(cluster->nodes[2]);
    node_restart(cluster->nodes[2]);
    cluster_wait_ok(cluster, 20000);
    slotctl("-p %d check", node_port(cluster->nodes[0]));
    cr_expect_eq(count_in(slotctl_output, "may have lost its keys"), 2, "%s", slotctl_output);
}

Test(loss_reports, the_estimate_waits_for_primaries_that_do_not_answer, LONG_TEST)
{
    setenv("SERVER", "redis-server", 1);
    restart_unseen_primary("k", false);
    node_pause(cluster->nodes[0]);
    node_pause(cluster->nodes[2]);
    for (int i = 0; i <= 2; i += 2) {
        slotctl("-p %d check", node_port(cluster->nodes[1]));
        node_resume(cluster->nodes[i]);
    }
    expect_estimated_loss();
}

Test(loss_reports, a_shard_that_is_refilled_and_emptied_again_is_reported_again, LONG_TEST)
{
    restart_unseen_primary("k", false);
    expect_estimated_loss();
    cluster_fill(cluster, "k", KEYS);
    node_kill(cluster->nodes[1]);
    node_restart(cluster->nodes[1]);
    cluster_wait_ok(cluster, 20000);
    expect_estimated_loss();
}

Test(loss_reports, a_shard_that_hash_tags_leave_empty_has_lost_nothing, LONG_TEST)
{
    restart_unseen_primary("{06S}", false);
    slotctl("-p %d check", node_port(cluster->nodes[0]));
    cr_expect_not(slotctl_printed("have lost"), "%s", slotctl_output);
}

/* Another tool cleans up before slotctl runs again. */
Test(loss_reports, a_loss_is_reported_after_the_old_primary_has_been_forgotten, CASE_TEST)
{
    cluster = cluster_start(2, 0, "%s", "");
    struct node *old = cluster->nodes[0], *other = cluster->nodes[1];
    const char *options = scratch_printf("-p %d", node_port(other)),
               *id = scratch_printf("%s", node_id(old));
    cluster_fill(cluster, "{06S}", KEYS);
    slotctl("%s status", options);
    node_kill(old);
    node_expect(other, "OK", "CLUSTER FORGET %s", id);
    struct node *successor = cluster_add_node(cluster, NULL);
    node_expect(successor, "OK", "CLUSTER ADDSLOTSRANGE 0 8191");
    node_expect(other, "OK", "CLUSTER MEET 127.0.0.1 %d", node_port(successor));
    expect_found(node_port(other), "keys-lost", "problem", "has lost 900 of 900 keys");
    slotctl("%s check --dismiss", options);
    cr_expect(slotctl_printed("dismissing: shard"), "%s", slotctl_output);
    slotctl("%s check", options);
    cr_expect_not(slotctl_printed("has lost"), "%s", slotctl_output);
}

Test(loss_reports, a_dismissal_in_the_future_hides_no_loss, CASE_TEST)
{
    cluster = cluster_start(2, 0, "%s", "");
    struct node *primary = cluster->nodes[0];
    int port = node_port(cluster->nodes[1]);
    cluster_fill(cluster, "{06S}", KEYS);
    slotctl("-p %d check --dismiss", port);
    cr_assert_eq(shell_run(20000, &slotctl_output,
                     "cd $XDG_STATE_HOME/slotctl && grep -q dismissed last_seen.json && "
                     "sed -i -E 's/(\"dismissed\": ?)[0-9]/\\19/g' last_seen.json"),
        0);
    node_kill(primary);
    node_restart(primary);
    expect_found(port, "keys-lost", "problem", "has lost 900 of 900 keys");
}

Test(loss_reports, losses_that_do_not_fit_in_the_list_are_reported_later, CASE_TEST)
{
    cluster = cluster_start(17, 0, "cluster-node-timeout 60000\n");
    int port = cluster_first_port(cluster);
    cluster_fill(cluster, "k", KEYS);
    slotctl("-p %d status", port);
    for (int i = 0; i < cluster->count; i++) {
        node_kill(cluster->nodes[i]);
        node_restart(cluster->nodes[i]);
    }
    expect_found(port, "keys-lost", "warning", "lists only 16 losses");
    slotctl("-p %d check --dismiss", port);
    expect_found(port, "keys-lost", "problem", "has lost");
    cr_expect_not(slotctl_printed("lists only"), "%s", slotctl_output);
}

Test(loss_reports, a_restart_with_an_older_append_only_file_is_reported, VARIANT_TEST)
{
    struct node *node = node_start_owner("appendonly yes\nappendfsync always\n");
    struct node *replica = node_start("replicaof 127.0.0.1 %d\n", node_port(node));
    for (int is_older = 0; is_older < 2; is_older++) {
        wait_until(20000, node_in_sync(replica, node)); /* so that the file names its history */
        node_expect(node, "OK", "SET key old");
        const char *file = node_path(node, "appendonlydir/appendonly.aof.1.incr.aof");
        off_t size = (off_t)file_size(file);
        node_expect(node, "OK", "MSET key new {key}%d %s", is_older, scratch_printf("%02000d", 0));
        slotctl("-p %d check", node_port(node));
        node_kill(node);
        cr_assert(!is_older || truncate(file, size) == 0);
        node_restart(node);
        slotctl("-p %d wait ok", node_port(node));
        slotctl("-p %d check", node_port(node));
        cr_expect_eq(
            slotctl_printed("with an older append-only file"), is_older, "%s", slotctl_output);
    }
}

Test(loss_reports, new_keys_do_not_hide_the_loss_of_an_append_only_file, LONG_TEST)
{
    cluster = cluster_start(
        1, 1, "cluster-node-timeout 10000\nappendonly yes\ncluster-replica-no-failover yes\n");
    struct node *primary = cluster->nodes[0], *replica = cluster->nodes[1];
    node_expect(primary, "OK", "SET old 1");
    wait_until(20000, node_in_sync(replica, primary));
    node_expect(replica, "OK", "CONFIG SET masterauth wrong");
    node_kill(primary);
    shell_run(5000, NULL, "rm -rf %s %s", node_path(primary, "appendonlydir"),
        node_path(primary, "dump.rdb"));
    node_restart(primary);
    node_kill(primary);
    node_restart(primary); /* with an empty file */
    wait_until(20000, strstr(node_text(primary, "CLUSTER INFO"), "cluster_state:ok") != NULL);
    node_expect(primary, "OK", "SET new 1");
    expect_found(node_port(primary), "last-copy", "problem", "lost writes in a restart");
}

Test(loss_reports, keys_before_the_first_snapshot_are_noted, VARIANT_TEST)
{
    struct node *node = node_start_owner("save 3600 1\n");
    node_expect(node, "OK", "SET key 1");
    expect_found(node_port(node), "no-snapshot", "note", "could lose 1 key");
    node_expect(node, "OK", "CONFIG SET shutdown-on-sigterm nosave");
    expect_found(node_port(node), "no-snapshot", "warning", "in a restart");
    node_expect(node, "OK", "CONFIG SET shutdown-on-sigterm default");
    node_expect(node, "OK", "SAVE");
    cr_expect_not(
        slotctl_finds(scratch_printf("-p %d", node_port(node)), "no-snapshot", "note", ""));
}

/* The second file has nothing that the cluster lacks. */
Test(loss_reports, a_move_to_another_shard_does_not_hide_an_earlier_file, CASE_TEST)
{
    cluster =
        cluster_start(2, 1, "cluster-node-timeout 60000\ncluster-allow-replica-migration no\n");
    struct node *primary = cluster->nodes[0], *replica = cluster->nodes[2];
    cluster_fill(cluster, "first:", KEYS);
    wait_until(20000, node_in_sync(replica, primary));
    node_expect(replica, "OK", "CONFIG SET masteruser nobody masterauth wrong");
    node_expect(replica, "1", "CLIENT KILL TYPE master");
    node_expect(primary, "OK", "SET {06S}lost 1");
    node_expect(replica, "OK", "CLUSTER FAILOVER TAKEOVER");
    wait_until(20000, node_has_role(primary, "slave") && node_in_sync(primary, replica));
    node_expect(primary, "OK", "CLUSTER REPLICATE %s", node_id(cluster->nodes[1]));
    expect_found(node_port(replica), "keys-saved", "note", "or an earlier one");
}

/* An outdated replica is promoted by hand. */
Test(loss_reports, the_file_with_replaced_keys_is_named, VARIANT_TEST)
{
    cluster = cluster_start(1, 1, "cluster-node-timeout 60000\n");
    struct node *primary = cluster->nodes[0], *replica = cluster->nodes[1];
    int port = node_port(replica);
    cluster_fill(cluster, "first:", KEYS);
    wait_until(20000, node_in_sync(replica, primary));
    node_expect(replica, "OK", "CONFIG SET masteruser nobody masterauth wrong");
    node_expect(replica, "1", "CLIENT KILL TYPE master");
    cluster_fill(cluster, "second:", MORE_KEYS);
    node_expect(replica, "OK", "CLUSTER FAILOVER TAKEOVER");
    wait_until(20000, node_has_role(primary, "slave") && node_in_sync(primary, replica));
    expect_found(port, "keys-saved", "note", "a file with 1,500 keys");
    const char *name = strstr(slotctl_output, "dump.rdb.replaced-1");
    cr_assert_not_null(name, "%s", slotctl_output);
    name = node_path(primary, scratch_printf("%.*s", (int)strcspn(name, " "), name));
    cr_expect_eq(slotctl("-p %d --yes restore %s --missing", port, name), 0, "%s", slotctl_output);
    cr_expect_eq(cluster_count_wrong(cluster, "second:", MORE_KEYS), 0);
}

Test(loss_reports, nodes_that_share_their_files_are_reported, CASE_TEST)
{
    cluster = cluster_start(2, 0, "cluster-node-timeout 60000\n");
    struct node *first = cluster->nodes[0], *second = cluster->nodes[1];
    node_stop(second);
    node_add_config(second, "enable-protected-configs yes\ncluster-config-file %s\ndir %s\n",
        node_path(second, "nodes.conf"), node_path(first, ""));
    node_restart(second);
    expect_found(node_port(first), "files-shared", "warning", "dir and dbfilename");
    const char *enabling[] = { "appendonly yes", "save '60 1'" };
    for (int i = 0; i < 2; i++)
        cr_expect(slotctl("-p %d --yes config set %s", node_port(first), enabling[i]) == 1 &&
                      slotctl_printed("the same file"),
            "%s", slotctl_output);
    node_expect(second, "OK", "CONFIG SET dbfilename other.rdb");
    slotctl_wait_clean(cluster);

    int port = node_port(first);
    cluster_fill(cluster, "k", KEYS);
    slotctl("-p %d check", port);
    cr_expect(slotctl_printed("config set save"), "%s", slotctl_output);
    const char *changes[] = { "appendonly yes",
        scratch_printf("dbfilename other.rdb --at %d", port) };
    for (int i = 0; i < 2; i++) {
        cr_expect_eq(
            slotctl("-p %d --yes config set %s", port, changes[i]), 1, "%s", slotctl_output);
        cr_expect(slotctl_printed("nothing was changed") && slotctl_printed("the same file"), "%s",
            slotctl_output);
    }
}

/* Redis loads only the append-only file, even if that is gone. */
Test(loss_reports, an_rdb_file_with_lost_keys_is_kept_until_the_loss_is_dismissed, CASE_TEST)
{
    cluster = cluster_start_mixed(03, 2, 0, "appendonly yes\nrepl-diskless-sync no\n");
    struct node *node = cluster->nodes[0];
    int port = node_port(node);
    cluster_fill(cluster, "k", KEYS);
    node_expect(node, "OK", "SAVE");
    long size = file_size(node_path(node, "dump.rdb"));
    slotctl("-p %d status", port);
    node_kill(node);
    cr_assert_eq(shell_run(5000, NULL, "rm -r %s", node_path(node, "appendonlydir")), 0);
    node_launch(node);
    cluster_wait_ok(cluster, 20000);
    struct node *spare = cluster_add_node(cluster, NULL);
    const char *commands[] = { scratch_printf("backup %s", scratch_path("backup")),
        scratch_printf("add %s --to %d", node_address(spare), port),
        scratch_printf("replace %d %s", port, node_address(spare)),
        scratch_printf("rebalance --weight %d=0", port), "config set save '1 0'",
        "config set appendonly no" };
    for (size_t i = 0; i < sizeof commands / sizeof *commands; i++)
        cr_expect(slotctl("-p %d --yes %s", port, commands[i]) == 1 &&
                      slotctl_printed("may still have them"),
            "%s: %s", commands[i], slotctl_output);
    cr_expect_eq(file_size(node_path(node, "dump.rdb")), size);
    slotctl("-p %d check --dismiss", port);
    cr_expect_eq(slotctl("-p %d --yes call SAVE", port), 0, "%s", slotctl_output);
    cr_expect_eq(slotctl("-p %d %s", port, commands[0]), 0, "%s", slotctl_output);
}

Test(loss_reports, an_open_dialog_says_that_its_advice_is_outdated, CASE_TEST)
{
    cluster = cluster_start(2, 0, "%s", "");
    node_kill(cluster->nodes[1]);
    struct terminal *terminal =
        terminal_start(160, 40, "", "%s -p %d", console_path(), node_port(cluster->nodes[0]));
    terminal_wait(terminal, SHOW_MS, "not served");
    press(terminal, "Enter", "Effect on clients");
    cr_expect_not(terminal_shows(terminal, "no longer reported"));
    node_restart(cluster->nodes[1]);
    terminal_wait(terminal, SHOW_MS, "no longer reported");
    terminal_end(terminal);
}

Test(loss_reports, an_open_dialog_shows_the_current_state, CASE_TEST)
{
    cluster = cluster_start(2, 0, "maxmemory-policy noeviction\n");
    cluster_fill(cluster, "{06S}a", 100);
    struct terminal *terminal =
        terminal_start(60, 24, "", "%s -p %d", console_path(), node_port(cluster->nodes[0]));
    terminal_wait(terminal, SHOW_MS, "would lose 100");
    press(terminal, "Enter", "Effect on clients");
    cluster_fill(cluster, "{06S}b", 100);
    wait_until(SHOW_MS,
        terminal_shows(terminal, "would lose 200") && !terminal_shows(terminal, "would lose 100"));
    terminal_end(terminal);
}

Test(loss_reports, a_refusal_says_how_many_keys_are_at_stake, CASE_TEST)
{
    cluster = cluster_start(3, 0, "");
    int port = node_port(cluster->nodes[1]);
    cluster_fill(cluster, "{06S}", KEYS);
    slotctl("-p %d check", port);
    node_kill(cluster->nodes[0]);
    wait_until(20000, cluster_sees(cluster->nodes[1], cluster->nodes[0], "fail"));
    cr_expect(slotctl("-p %d --yes fix", port) == 1 &&
                  slotctl_printed("last seen with 900 keys), and will delete"),
        "%s", slotctl_output);
}

Test(loss_reports, keys_of_reassigned_slots_are_reported, CASE_TEST)
{
    cluster = cluster_start(3, 0, "cluster-node-timeout 1000\n");
    int port = node_port(cluster->nodes[1]);
    cluster_fill(cluster, "{06S}", KEYS);
    slotctl("-p %d check", port);
    node_kill(cluster->nodes[0]);
    wait_until(60000, slotctl("-p %d --yes fix slots-not-served --accept-loss all", port) == 0);
    expect_found(port, "keys-lost", "problem", "about 900 keys");
    slotctl("-p %d -n remove %d", port, node_port(cluster->nodes[0]));
    cr_expect(slotctl_printed("copy its files"), "%s", slotctl_output);
}

Test(loss_reports, a_move_by_another_tool_does_not_hide_an_empty_restart, CASE_TEST)
{
    struct cluster *shards = cluster_start(2, 0, "");
    struct node *source = shards->nodes[0], *target = shards->nodes[1];
    const char *seed = scratch_printf("-p %d", node_port(target));
    cluster_fill(shards, "{b}", 100);
    slotctl("%s check", seed);
    node_expect(target, "OK", "CLUSTER SETSLOT 0 IMPORTING %s", node_id(source));
    node_expect(target, "OK", "CLUSTER SETSLOT 0 NODE %s", node_id(target));
    node_expect(source, "OK", "CLUSTER SETSLOT 0 NODE %s", node_id(target));
    node_kill(source);
    node_restart(source);
    cluster_wait_ok(shards, 30000);
    cr_expect(slotctl_finds(
                  seed, "keys-lost", "problem", "100 of 100 keys, unless they had been migrated"),
        "%s", slotctl_output);
}

Test(loss_reports, neither_a_second_restart_nor_a_flush_elsewhere_hides_a_loss, CASE_TEST)
{
    cluster = cluster_start(3, 0, "save 3600 1\n");
    struct node *node = cluster->nodes[0];
    const char *seed = scratch_printf("-p %d", node_port(node));
    cluster_fill(cluster, "old", KEYS);
    slotctl("%s check", seed);
    node_kill(node);
    node_restart(node);
    cluster_wait_ok(cluster, 20000);
    cluster_fill(cluster, "{06S}new", KEYS);
    node_stop(node);
    node_restart(node);
    cluster_wait_ok(cluster, 20000);
    node_expect(cluster->nodes[1], "OK", "FLUSHALL");
    cr_expect(
        slotctl_finds(seed, "keys-lost", "warning", "shard A has lost"), "%s", slotctl_output);
}

Test(loss_reports, an_aof_that_a_restart_would_ignore_is_a_warning, CASE_TEST)
{
    struct node *node = node_start_owner("maxmemory-policy noeviction\n");
    node_expect(node, "OK", "SET key 1");
    node_expect(node, "OK", "CONFIG SET appendonly yes");
    expect_found(node_port(node), "nothing-saved", "warning", "enabled at run time");
    node_expect(node, "OK", "CONFIG REWRITE");
    cr_expect_not(
        slotctl_finds(scratch_printf("-p %d", node_port(node)), "nothing-saved", "warning", ""));
}

Test(loss_reports, a_restart_from_an_outdated_file_is_a_warning, CASE_TEST)
{
    struct node *node =
        node_start_owner("maxmemory-policy noeviction\nsave 3600 1\nappendonly yes\n");
    node_expect(node, "OK", "CONFIG SET appendonly no");
    node_expect(node, "OK", "SAVE");
    node_expect(node, "OK", "SET key 1");
    expect_found(node_port(node), "nothing-saved", "warning", "disabled at run time");
    node_expect(node, "OK", "CONFIG SET shutdown-on-sigterm nosave");
    expect_found(node_port(node), "no-snapshot", "warning", "since its last RDB snapshot");
}

Test(loss_reports, a_restart_without_keys_that_have_an_expiry_is_a_warning, LONG_TEST)
{
    struct node *node = node_start_owner("");
    for (int i = 0; i < 200; i++)
        node_expect(node, "OK", "SET session:%d x EX 40", i);
    wait_until(20000, strstr(node_text(node, "INFO keyspace"), "avg_ttl=0") == NULL);
    slotctl("-p %d check", node_port(node));
    wait_until(30000, node_integer(node, "TTL session:0") < 27);
    node_kill(node);
    node_restart(node);
    expect_found(node_port(node), "keys-lost", "warning", "200 of 200");
}

/* An append-only file that began empty doesn't name its shard. */
Test(loss_reports, a_restart_with_only_imported_keys_is_no_loss, CASE_TEST)
{
    cluster = cluster_start(2, 0, "appendonly yes\n");
    struct node *target = cluster->nodes[1];
    node_expect(target, "OK", "CLUSTER SETSLOT 0 IMPORTING %s", node_id(cluster->nodes[0]));
    node_expect(target, "OK", "ASKING");
    node_expect(target, "OK", "SET {06S} value");
    node_kill(target);
    node_restart(target);
    cr_expect(strstr(node_text(target, "INFO"), "loaded_from:aof"));
}
