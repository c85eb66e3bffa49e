/* rolling --to: slotd replaces Redis or Valkey while clients write, and is replaced again. */
#include "tests/support/file.h"
#include "tests/support/scratch.h"
#include "tests/support/slotctl.h"
#include "tests/support/terminal.h"
#include "tests/support/wait.h"
#include "tests/support/writer.h"
#include <stdlib.h>
#include <sys/wait.h>
#include <unistd.h>

TestSuite(console_rolling_to, .init = nodes_begin, .fini = nodes_end, .timeout = 400);

static const char *slotd, *old_server;
static struct cluster *cluster;
static int port;
static void (*before_stop)(struct node *node); /* see roll(); may be NULL */

static void start_old_cluster(const char *server, int primaries, const char *config)
{
    if (!server_is_slotd())
        cr_skip_test("the server under test is not slotd");
    if (strchr(server, '/') != NULL && access(server, X_OK) != 0)
        cr_skip_test("there is no %s: `make deps` could not fetch it", server);
    slotd = server_path();
    old_server = server;
    setenv("SERVER", server, 1);
    cluster = cluster_start(primaries, 1,
        "appendonly yes\ncluster-node-timeout 20000\nrepl-diskless-sync-delay 0\n%s", config);
    port = cluster_first_port(cluster);
}

/* Runs slotctl with these words, restarts each node that the command of roll() names, and returns
 * the exit code. */
static int restart_for(const char *words, const char *program, const char *arguments)
{
    const char *output = scratch_path("output");
    const char *turn = scratch_path("turn");
    struct writer *writer = writer_start(cluster,
        &(struct writer_options){ .threads = 1, .keys = 20, .pause_us = 5000, .reply_ms = 60000 });
    int status;
    writer_wait_round(writer, SLOTCTL_LIMIT_MS);
    pid_t pid = slotctl_start(output, scratch_printf("-p %d --yes %s", port, words));
    for (;;) {
        wait_until(SLOTCTL_LIMIT_MS, file_exists(turn) || slotctl_has_ended(pid));
        if (!file_exists(turn))
            break;
        struct node *node = cluster_node_by_id(cluster, strtok(file_read(turn, NULL), "\n"));
        writer_wait_round(writer, SLOTCTL_LIMIT_MS);
        if (before_stop != NULL)
            before_stop(node);
        node_stop(node);
        node_set_program(node, program);
        node_spawn(node, arguments);
        node_wait_ready(node, SLOTCTL_LIMIT_MS);
        unlink(turn);
    }
    waitpid(pid, &status, 0);
    slotctl_output = file_read(output, NULL);
    writer_stop(writer);
    cr_expect_eq(writer_report(writer).errors, 0, "%s", writer_report(writer).first_error);
    cr_expect_eq(writer_count_lost(writer, INT64_MAX), 0);
    writer_free(writer);
    return WEXITSTATUS(status);
}

/* The command names the node in the file "turn", and waits until the test has restarted that node.
 * It fails if the file "turn.fail" exists. */
static int roll(const char *options, const char *program, const char *arguments)
{
    return restart_for(
        scratch_printf("rolling %s sh -c 'echo {id} >$0.new && mv $0.new $0 && "
                       "while [ -e $0 ]; do sleep 0.1; done; ! rm $0.fail 2>&-' %s/turn",
            options, scratch_folder()),
        program, arguments);
}

/* Redis 8 replicates this command as HSETEX, which Redis 7.0 skips. */
static void increment(struct node *replica)
{
    struct node *primary = cluster->nodes[replica == cluster->nodes[0]];
    node_text(primary, "HINCRBYFLOAT h f 1");
    int64_t offset = node_info_number(primary, "master_repl_offset");
    wait_until(20000, node_info_number(replica, "slave_repl_offset") >= offset);
}

static void expect_increments(struct node *replica, const char *sum)
{
    node_expect(replica, "OK", "READONLY");
    node_expect(replica, sum, "HGET h f");
}

/* A backup counts as a full sync of the primary. */
static void increment_and_back_up(struct node *replica)
{
    increment(replica);
    cr_expect_eq(
        slotctl("-p %d --yes backup %s/backup-%d", port, scratch_folder(), node_port(replica)), 0,
        "%s", slotctl_output);
}

Test(console_rolling_to, a_former_primary_gets_what_it_skipped_before_its_upgrade, LONG_TEST)
{
    const char *newer = node_find_peer("redis");
    start_old_cluster("redis-server", 1, "appendonly no\nsave 3600 1\n");
    before_stop = increment_and_back_up;
    cr_assert_eq(roll("", newer, NULL), 0, "%s", slotctl_output);
    expect_increments(cluster->nodes[0], "2");
}

/* Returns with the first node as a replica of the second, which runs this program. */
static void switch_primary_to(const char *program)
{
    struct node *old = cluster->nodes[0], *primary = cluster->nodes[1];
    cr_assert_eq(roll(scratch_printf("--at %d", node_port(primary)), program, NULL), 0, "%s",
        slotctl_output);
    node_expect(old, "1", "HSET h f 0");
    node_expect(primary, "OK", "CLUSTER FAILOVER");
    wait_until(30000, node_has_role(primary, "master") && node_in_sync(old, primary));
}

Test(console_rolling_to, a_switch_to_slotd_repairs_skipped_writes, LONG_TEST)
{
    start_old_cluster("redis-server", 1, "appendonly no\nsave 3600 1\n");
    struct node *old = cluster->nodes[0];
    switch_primary_to(node_find_peer("redis"));
    increment(old);
    file_write(scratch_path("turn.fail"), "", 0);
    for (int run = 0; run < 2; run++)
        cr_assert_eq(
            roll(scratch_printf("--to slotd --at %d", port), slotd, NULL), 1, "%s", slotctl_output);
    cr_expect(slotctl_printed("ended before its full sync"), "%s", slotctl_output);
    cr_assert_eq(restart_for("resume 1", slotd, NULL), 0, "%s", slotctl_output);
    expect_increments(old, "1");
}

/* slotctl has polled the former primary for the last time when it skips this write. */
static void set_expiring_field(struct node *replica)
{
    if (replica != cluster->nodes[0])
        return;
    node_expect(cluster->nodes[1], "1", "HSETEX h EX 1000 FIELDS 1 f 1");
    wait_until(20000, node_info_number(replica, "unexpected_error_replies") > 0);
}

Test(console_rolling_to, slotd_gets_what_was_skipped_just_before_its_start, LONG_TEST)
{
    start_old_cluster("redis-server", 1, "appendonly no\nsave 3600 1\n");
    before_stop = set_expiring_field;
    cr_assert_eq(roll("--to slotd", slotd, NULL), 0, "%s", slotctl_output);
    expect_increments(cluster->nodes[0], "1");
}

Test(console_rolling_to, an_upgraded_replica_of_slotd_gets_what_it_has_just_skipped, LONG_TEST)
{
    const char *newer = node_find_peer("redis");
    start_old_cluster("redis-server", 1, "appendonly no\nsave 3600 1\n");
    switch_primary_to(slotd);
    before_stop = set_expiring_field;
    cr_assert_eq(roll(scratch_printf("--at %d", port), newer, NULL), 0, "%s", slotctl_output);
    expect_increments(cluster->nodes[0], "1");
}

Test(console_rolling_to, a_restart_does_not_hide_a_write_that_the_replica_cannot_read, LONG_TEST)
{
    start_old_cluster("redis-server", 1, "appendonly no\nsave 3600 1\n");
    switch_primary_to(slotd);
    before_stop = set_expiring_field;
    cr_expect(roll(scratch_printf("--at %d", port), old_server, NULL) == 1 &&
                  slotctl_printed("can't read all data"),
        "%s", slotctl_output);
    cr_expect_eq(slotctl("-p %d --yes failover %d", port, port), 1, "%s", slotctl_output);
    cr_expect(slotctl("-p %d --yes rolling --to valkey false", port) == 1 &&
                  slotctl_printed("that Valkey rejects"),
        "%s", slotctl_output);
    node_kill(cluster->nodes[1]);
    node_expect(cluster->nodes[0], "OK", "CLUSTER FAILOVER TAKEOVER");
    slotctl("-p %d check", port);
    cr_expect(slotctl_printed("has become a primary before"), "%s", slotctl_output);
}

Test(console_rolling_to, only_a_full_sync_ends_the_need_for_one, LONG_TEST)
{
    start_old_cluster("redis-server", 1, "appendonly no\nsave 3600 1\n");
    switch_primary_to(slotd);
    const char *line = scratch_printf("-p %d --yes rolling --to slotd --at %d false", port, port);
    cr_expect(slotctl("%s", line) == 1 && !slotctl_printed("--full-sync"), "%s", slotctl_output);
    cr_expect_eq(slotctl("-p %d --yes rolling --at %d false", port, port), 1, "%s", slotctl_output);
    node_stop(cluster->nodes[0]);
    node_restart(cluster->nodes[0]);
    cr_expect_eq(slotctl("%s", line), 1, "%s", slotctl_output);
    cr_assert(slotctl("-p %d --yes failover %d", port, port) == 1 &&
                  slotctl_printed("ended before its full sync"),
        "%s", slotctl_output);
    cr_expect_eq(slotctl("-p %d --yes rolling --at %d --full-sync %d true", port, port, port), 0,
        "%s", slotctl_output);
    cr_expect_eq(slotctl("-p %d --yes failover %d", port, port), 0, "%s", slotctl_output);
}

static void add_vector_set(struct node *replica)
{
    node_expect(cluster->nodes[1], "1", "VADD vectors VALUES 2 1 2 element");
    wait_until(20000, node_info_number(replica, "unexpected_error_replies") > 0);
}

Test(console_rolling_to, slotd_is_not_emptied_for_a_sync_that_it_cannot_load, LONG_TEST)
{
    const char *newer = node_find_peer("redis");
    start_old_cluster("redis-server", 1, "appendonly no\nsave 3600 1\n");
    switch_primary_to(newer);
    before_stop = add_vector_set;
    cr_expect_eq(roll(scratch_printf("--to slotd --at %d", port), slotd, NULL), 1);
    cr_expect(slotctl_printed("has vector sets"), "%s", slotctl_output);
    expect_increments(cluster->nodes[0], "0");
}

/* The upgraded replica takes over while the command of the other one is running. */
static void fail_over_and_increment(struct node *replica)
{
    struct node *upgraded = cluster->nodes[1];
    node_expect(upgraded, "OK", "CLUSTER FAILOVER");
    wait_until(30000, node_has_role(upgraded, "master") && node_in_sync(replica, upgraded));
    node_text(upgraded, "HINCRBYFLOAT h f 1");
    wait_until(20000, node_info_number(replica, "unexpected_error_replies") > 0);
    node_expect(replica, "OK", "SAVE");
}

Test(console_rolling_to, a_failover_during_the_command_can_make_a_full_sync_necessary, LONG_TEST)
{
    const char *newer = node_find_peer("redis");
    start_old_cluster("redis-server", 1, "appendonly no\nsave 3600 1\n");
    struct node *second = cluster_add_node(cluster, NULL);
    cr_assert_eq(slotctl("-p %d --yes add %s --to %d", port, node_address(second), port), 0, "%s",
        slotctl_output);
    cr_assert_eq(roll(scratch_printf("--at %d", node_port(cluster->nodes[1])), newer, NULL), 0,
        "%s", slotctl_output);
    before_stop = fail_over_and_increment;
    cr_assert_eq(
        roll(scratch_printf("--at %d", node_port(second)), newer, NULL), 0, "%s", slotctl_output);
    expect_increments(second, "1");
}

static void increment_and_fail(struct node *replica)
{
    increment(replica);
    if (replica == cluster->nodes[0])
        file_write(scratch_path("turn.fail"), "", 0);
}

Test(console_rolling_to, the_need_for_a_full_sync_outlasts_a_failed_command, LONG_TEST)
{
    const char *newer = node_find_peer("redis");
    start_old_cluster("redis-server", 1, "appendonly no\nsave 3600 1\n");
    before_stop = increment_and_fail;
    cr_assert_eq(roll("", newer, NULL), 1, "%s", slotctl_output);
    cr_expect(slotctl_printed(scratch_printf("--at %d --full-sync %d", port, port)), "%s",
        slotctl_output);
    wait_until(30000, node_in_sync(cluster->nodes[0], cluster->nodes[1]));
    const char *const commands[] = { "check", "rolling true", scratch_printf("failover %d", port) };
    for (size_t i = 0; i < sizeof commands / sizeof *commands; i++)
        cr_assert(slotctl("-p %d --yes %s", port, commands[i]) >= 0 &&
                      slotctl_printed("ended before its full sync"),
            "%s", slotctl_output);
    before_stop = NULL;
    cr_assert_eq(restart_for("resume 1", newer, NULL), 0, "%s", slotctl_output);
    expect_increments(cluster->nodes[0], "2");
}

Test(
    console_rolling_to, a_restart_does_not_hide_that_an_older_replica_has_skipped_writes, LONG_TEST)
{
    const char *newer = node_find_peer("redis");
    start_old_cluster("redis-server", 1, "appendonly no\nsave 3600 1\n");
    int other = node_port(cluster->nodes[1]);
    cr_assert_eq(roll(scratch_printf("--at %d", other), newer, NULL), 0, "%s", slotctl_output);
    cr_assert_eq(slotctl("-p %d --yes failover %d", port, other), 0, "%s", slotctl_output);
    increment(cluster->nodes[0]);
    cr_expect_eq(slotctl("-p %d --yes rolling true", port), 1, "%s", slotctl_output);
    cr_expect(slotctl_printed("a restart would hide that"), "%s", slotctl_output);

    const char *options = scratch_printf("--at %d --full-sync %d", port, port);
    cr_expect_eq(roll(options, old_server, NULL), 1, "%s", slotctl_output);
    cr_expect(slotctl_printed(options), "%s", slotctl_output);
    cr_assert_eq(roll(options, newer, NULL), 0, "%s", slotctl_output);
    expect_increments(cluster->nodes[0], "1");
}

static int count_slotd(void)
{
    int count = 0;
    for (int i = 0; i < cluster->count; i++)
        count += node_info(cluster->nodes[i], "slotd_version") != NULL;
    return count;
}

static void expect_refusal(const char *part)
{
    cr_expect_eq(slotctl("-p %d --yes rolling --to slotd echo has-run", port), 1);
    cr_expect(slotctl_printed(part) && !slotctl_printed("has-run"), "%s", slotctl_output);
}

Test(console_rolling_to, slotd_replaces_redis)
{
    start_old_cluster("redis-server", 1, "");
    cr_expect_eq(
        slotctl("-p %d --yes rolling --no-restart --to slotd true", port), 1, "%s", slotctl_output);
    cr_expect(slotctl_printed("after the command, not slotd"), "%s", slotctl_output);
    cr_assert_eq(roll("--to slotd", slotd, NULL), 0, "%s", slotctl_output);
    cr_expect_eq(count_slotd(), 2);
    cr_expect_eq(slotctl("-p %d rolling --to slotd false", port), 0, "%s", slotctl_output);

    /* Redis 7.0 lacks this command, so it must not take over. */
    struct node *primary = cluster->nodes[1];
    node_expect(primary, "[-2]", "HTTL hash FIELDS 1 field");
    cr_expect_eq(roll("--to redis", old_server, NULL), 1, "%s", slotctl_output);
    cr_expect(slotctl_printed("has executed the command httl"), "%s", slotctl_output);
    cr_expect(node_has_role(primary, "master"));
}

static void replace_and_return(const char *name, const char *arguments)
{
    struct node *owner = cluster_owner_of_key(cluster, "hash");
    cr_assert_eq(slotctl("-p %d wait synced", port), 0, "%s", slotctl_output);
    for (int i = 0; i < cluster->count; i++) { /* removes the traces of what was refused */
        node_wait_aof_rewrite(cluster->nodes[i]);
        node_text(cluster->nodes[i], "BGREWRITEAOF");
        node_wait_aof_rewrite(cluster->nodes[i]);
        node_expect(cluster->nodes[i], "OK", "CONFIG RESETSTAT");
    }
    node_expect(owner, "1", "HSET hash field value");
    node_expect(owner, "[1]", "HEXPIRE hash 100000 FIELDS 1 field");
    cr_assert_eq(roll("--to slotd", slotd, arguments), 0, "%s", slotctl_output);
    cr_expect_eq(count_slotd(), cluster->count);
    cr_assert_eq(roll(scratch_printf("--to %s", name), old_server, NULL), 0, "%s", slotctl_output);
    cr_expect_eq(count_slotd(), 0);
    node_expect(cluster_owner_of_key(cluster, "hash"), "[1]", "HPERSIST hash FIELDS 1 field");
}

Test(console_rolling_to, redis_8_is_replaced_and_returns, LONG_TEST)
{
    start_old_cluster("build/peers/redis/server", 2, "");
    struct node *owner = cluster_owner_of_key(cluster, "vectors");
    node_expect(owner, "1", "VADD vectors VALUES 2 1 2 element");
    expect_refusal("has vector sets, such as the key \"vectors\"");
    node_expect(owner, "1", "DEL vectors");
    cr_expect_eq(slotctl("-p %d --yes rolling --to valkey false", port), 1);
    cr_expect(slotctl_printed("Valkey corrupts its nodes.conf"), "%s", slotctl_output);
    replace_and_return("redis", NULL);
}

Test(console_rolling_to, valkey_is_replaced_and_returns, LONG_TEST)
{
    start_old_cluster("build/peers/valkey/server", 2, "cluster-databases 2\n");
    struct node *owner = cluster_owner_of_key(cluster, "key");
    node_expect(owner, "OK", "SELECT 1");
    node_expect(owner, "OK", "SET key value");
    node_expect(owner, "OK", "SELECT 0");
    replace_and_return("valkey", "--rdb-format valkey");
    owner = cluster_owner_of_key(cluster, "key");
    node_expect(owner, "OK", "SELECT 1");
    node_expect(owner, "value", "GET key");
    cr_expect_eq(slotctl("-p %d -n rolling --to redis true", port), 1);
    cr_expect(slotctl_printed("databases other than 0"), "%s", slotctl_output);
}

Test(console_rolling_to, replace_ends_if_the_new_node_cant_read_the_data, CASE_TEST)
{
    start_old_cluster("build/peers/valkey/server", 1, "");
    struct node *old = cluster_add_node(cluster, "redis-server");
    cr_expect_eq(slotctl("-p %d --yes replace %d %s", port, port, node_address(old)), 1);
    cr_expect(slotctl_printed("can't read the RDB format"), "%s", slotctl_output);
}

/* Redis has no cluster-databases, so the value of the previous program must not remain. */
Test(console_rolling_to, a_dashboard_forgets_the_directives_of_the_previous_program, CASE_TEST)
{
    const char *include = scratch_path("databases.conf");
    file_write_text(include, "cluster-databases 4\n");
    cluster = cluster_start(1, 1, "include %s\nrepl-diskless-sync-delay 0\n", include);
    struct node *primary = cluster->nodes[0], *replica = cluster->nodes[1];
    struct terminal *terminal =
        terminal_start(120, 24, "", "%s -p %d", console_path(), node_port(primary));
    terminal_wait(terminal, SLOTCTL_LIMIT_MS, "replica");
    node_kill(replica);
    file_write_text(include, "");
    node_set_program(replica, "redis-server");
    node_restart(replica);
    terminal_wait(terminal, SLOTCTL_LIMIT_MS, "the version differs");
    node_expect(primary, "OK", "SELECT 3");
    node_expect(primary, "OK", "SET key value");
    terminal_wait(terminal, SLOTCTL_LIMIT_MS, "has keys in database 3");
    terminal_end(terminal);
}

static void lose_nodes_conf(struct node *node)
{
    node_add_config(node, "cluster-config-file other.conf\n");
}

Test(console_rolling_to, it_ends_if_a_node_returns_with_a_new_id, CASE_TEST)
{
    start_old_cluster(server_path(), 2, "");
    before_stop = lose_nodes_conf;
    cr_expect_eq(roll("", slotd, NULL), 1, "%s", slotctl_output);
    cr_expect(slotctl_printed("it has a new ID"), "%s", slotctl_output);
}
