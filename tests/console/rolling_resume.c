/* How a `slotctl rolling` that has failed is finished. */
#include "tests/support/choice.h"
#include "tests/support/file.h"
#include "tests/support/scratch.h"
#include "tests/support/slotctl.h"
#include "tests/support/wait.h"
#include <criterion/criterion.h>
#include <signal.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

TestSuite(console_rolling_resume, .init = nodes_begin, .fini = nodes_end, .timeout = 120);

Test(console_rolling_resume, a_shell_reads_the_printed_command_as_it_was_typed)
{
    struct cluster *cluster = cluster_start(1, 1, "");
    int port = node_port(cluster->nodes[1]);
    for (int i = 0; i < 2; i++)
        node_expect(cluster->nodes[i], "OK", "CONFIG SET requirepass word masterauth word");
    const char *options = scratch_printf("-p %d --password-command 'w=word; echo $w'", port);
    const char *output;
    cr_assert_eq(shell_run(SLOTCTL_LIMIT_MS, &output,
                     "%s %s --yes rolling --no-restart --at %d sh -c 'test -e go && printf "
                     "\"[%%s]\" \"$@\"' sh '$d/*' "
                     "'&&' '*' \"it's\" '' $'a\\n\\'b' '~' '{a,b}' -a sesame",
                     console_path(), options, port),
        1, "%s", output);
    cr_assert_eq(slotctl("%s resume 1", options), 1, "%s", slotctl_output);
    const char *line = strstr(slotctl_output, "\nslotctl --");
    cr_assert_not_null(line, "%s", slotctl_output);
    line += strlen("\nslotctl");
    cr_expect_eq(shell_run(SLOTCTL_LIMIT_MS, &output, "touch go; %s --yes%.*s", console_path(),
                     (int)strcspn(line, "\n"), line),
        0, "%s", output);
    cr_expect_not_null(
        strstr(output, "[$d/*][&&][*][it's][][a\n'b][~][{a,b}][-a][SECRET]"), "%s", output);
    slotctl("resume --all");
    cr_expect(slotctl_printed("no operation was interrupted"), "%s", slotctl_output);
}

Test(console_rolling_resume, no_node_that_is_done_stays_in_the_list)
{
    struct cluster *cluster = cluster_start(1, 2, "");
    const char *yes = scratch_printf("-p %d --yes", cluster_first_port(cluster));
    const char *command =
        scratch_printf("--no-restart sh -c 'cd %s; test -e go.{port}'", scratch_folder());
    int a = node_port(cluster->nodes[1]), b = node_port(cluster->nodes[2]);
    cr_assert_eq(slotctl("%s rolling --at %d,%d %s", yes, a, b, command), 1, "%s", slotctl_output);
    cr_assert_eq(slotctl("%s rolling --at %d,%d %s", yes, b, a, command), 1, "%s", slotctl_output);
    json_t *list = slotctl_json(0, "%s resume", yes), *all = json_object_get(list, "operations");
    cr_assert_eq(json_array_size(all), 1, "%s", slotctl_output);
    const char *id =
        json_string_value(json_array_get(json_object_get(json_array_get(all, 0), "changes"), 0));
    int first = strcmp(id, node_id(cluster->nodes[1])) == 0 ? a : b;
    json_decref(list);

    shell_run(SLOTCTL_LIMIT_MS, NULL, "touch go.%d", first);
    cr_assert_eq(slotctl("%s resume 2", yes), 1, "%s", slotctl_output);
    slotctl("%s resume", yes);
    cr_expect(slotctl_printed("(1 left)"), "%s", slotctl_output);

    shell_run(SLOTCTL_LIMIT_MS, NULL, "touch go.%d go.%d", a, b);
    cr_assert_eq(slotctl("%s rolling --at %d,%d %s", yes, b, a, command), 0, "%s", slotctl_output);
    slotctl("%s resume", yes);
    cr_expect(slotctl_printed("no operation was interrupted"), "%s", slotctl_output);
}

Test(console_rolling_resume, a_node_that_has_left_is_not_among_the_remaining_nodes, CASE_TEST)
{
    struct cluster *cluster = cluster_start(1, 2, "");
    int port = cluster_first_port(cluster);
    cr_assert_eq(
        slotctl("-p %d --yes rolling --at replicas sh -c 'redis-cli -p {port} cluster reset; "
                "for p in %d %d %d; do redis-cli -p $p cluster forget {id}; done; false'",
            port, port, node_port(cluster->nodes[1]), node_port(cluster->nodes[2])),
        1, "%s", slotctl_output);
    const char *rest = strstr(slotctl_output, "remaining nodes: --at ");
    cr_assert(rest != NULL && strchr(rest, ',') == NULL, "%s", slotctl_output);
}

Test(console_rolling_resume, a_command_that_restarts_another_node_is_not_repeated, CASE_TEST)
{
    struct cluster *cluster = cluster_start(1, 2, "enable-debug-command yes\n");
    int a = node_port(cluster->nodes[1]), b = node_port(cluster->nodes[2]);
    cr_expect_eq(slotctl("-p %d --yes rolling --at %d sh -c 'redis-cli -p %d debug restart; true'",
                     cluster_first_port(cluster), a, b),
        1, "%s", slotctl_output);
    cr_expect(slotctl_printed(scratch_printf("%d was restarted during the step for %d", b, a)),
        "%s", slotctl_output);
}

/* Otherwise the replica could be restarted after it has taken over. */
Test(console_rolling_resume, waits_for_a_late_restart_and_stops_if_there_is_none, CASE_TEST)
{
    struct cluster *cluster = cluster_start(1, 1, "repl-diskless-sync-delay 0\n");
    struct node *primary = cluster->nodes[0], *replica = cluster->nodes[1];
    const char *output = scratch_path("output");
    int status;
    pid_t pid =
        slotctl_start(output, scratch_printf("-p %d --yes rolling true", node_port(primary)));
    wait_until(30000, file_exists(output) && strstr(file_read(output, NULL), "to stop") != NULL);
    cr_expect(node_has_role(primary, "master"));
    node_stop(replica);
    node_restart(replica);
    wait_until(90000, waitpid(pid, &status, WNOHANG) == pid);
    const char *text = file_read(output, NULL);
    cr_expect(WEXITSTATUS(status) == 1 &&
                  strstr(text, scratch_printf("hasn't restarted %d", node_port(primary))) != NULL,
        "%s", text);
}

Test(console_rolling_resume, a_replica_is_not_promoted_and_restarted_at_the_same_time)
{
    struct cluster *cluster = cluster_start(1, 1, "");
    const char *yes = scratch_printf("-p %d --yes", cluster_first_port(cluster));
    int port = node_port(cluster->nodes[1]);
    const char *elsewhere =
        scratch_printf("env XDG_STATE_HOME=%s/other %s", scratch_folder(), console_path());
    cr_expect_eq(slotctl("%s rolling --at %d %s %s failover %d", yes, port, elsewhere, yes, port),
        1, "%s", slotctl_output);
    cr_assert(slotctl_printed("is changing this node"), "%s", slotctl_output);

    cr_expect_eq(
        slotctl("%s rolling --at %d %s %s rolling --at %d true", yes, port, elsewhere, yes, port),
        1, "%s", slotctl_output);
    cr_expect(slotctl_printed("is changing this node"), "%s", slotctl_output);

    node_expect(cluster->nodes[1], "OK", "CLIENT SETNAME slotctl-failover");
    cr_expect_eq(slotctl("%s rolling --at %d true", yes, port), 1, "%s", slotctl_output);
    cr_expect(slotctl_printed("is promoting this node"), "%s", slotctl_output);
}

/* Starts a `rolling` for the replica whose command runs until the file "go" exists. */
static pid_t start_slow_rolling(struct cluster *cluster)
{
    pid_t pid = slotctl_start(scratch_path("output"),
        scratch_printf(
            "-p %d --yes rolling --no-restart --at %d timeout 60 sh -c 'cd %s; touch runs; until "
            "test -e go; do sleep 0.02; done'",
            cluster_first_port(cluster), node_port(cluster->nodes[1]), scratch_folder()));
    wait_until(SLOTCTL_LIMIT_MS, access(scratch_path("runs"), F_OK) == 0);
    return pid;
}

Test(console_rolling_resume, nothing_is_resumed_until_an_orphaned_command_has_ended, CASE_TEST)
{
    struct cluster *cluster = cluster_start(1, 1, "");
    const char *yes = scratch_printf("-p %d --yes", cluster_first_port(cluster));
    pid_t pid = start_slow_rolling(cluster);
    kill(pid, SIGKILL);
    waitpid(pid, NULL, 0);
    cr_expect_eq(slotctl("%s failover %d", yes, node_port(cluster->nodes[1])), 1);
    cr_assert(slotctl_printed("another slotctl is working on"), "%s", slotctl_output);
    cr_expect_neq(slotctl("%s resume 1", yes), 0, "%s", slotctl_output);
    shell_run(SLOTCTL_LIMIT_MS, NULL, "touch go");
    wait_until(SLOTCTL_LIMIT_MS, slotctl("%s resume 1", yes) == 0);
}

/* As it does when its `timeout` expires. */
Test(console_rolling_resume, is_announced_again_if_the_node_closes_the_connection, CASE_TEST)
{
    struct cluster *cluster = cluster_start(1, 1, "");
    struct node *replica = cluster->nodes[1];
    pid_t pid = start_slow_rolling(cluster);
    cr_assert_gt(node_integer(replica, "CLIENT KILL TYPE normal"), 0);
    wait_until(
        SLOTCTL_LIMIT_MS, strstr(node_text(replica, "CLIENT LIST"), "slotctl-changes:") != NULL);
    shell_run(SLOTCTL_LIMIT_MS, NULL, "touch go");
    waitpid(pid, NULL, 0);
}

Test(console_rolling_resume, nohup_protects_slotctl_and_its_command)
{
    struct cluster *cluster = cluster_start(1, 1, "");
    const char *output;
    cr_expect_eq(shell_run(SLOTCTL_LIMIT_MS, &output,
                     "sh -c 'exec nohup %s -p %d --yes rolling --no-restart --at %d sh -c \"kill "
                     "-HUP $$ \\$$\"'",
                     console_path(), cluster_first_port(cluster), node_port(cluster->nodes[1])),
        0, "%s", output);
}

/* The primary crashes while its only replica is being restarted, and neither saves anything. */
Test(console_rolling_resume, stops_when_a_shard_has_lost_its_keys, LONG_TEST)
{
    struct cluster *cluster = cluster_start(1, 1, "repl-diskless-sync-delay 0\n");
    struct node *primary = cluster->nodes[0], *replica = cluster->nodes[1];
    const char *flag = scratch_path("flag"), *output = scratch_path("output");
    int status;
    cluster_fill(cluster, "k", 900);
    pid_t pid = slotctl_start(output,
        scratch_printf("-p %d --yes rolling sh -c 'touch %s; while test -e %s; do sleep 0.1; done'",
            node_port(primary), flag, flag));
    wait_until(30000, file_exists(flag));
    node_kill(replica);
    node_kill(primary);
    node_restart(primary);
    node_restart(replica);
    unlink(flag);
    wait_until(60000, waitpid(pid, &status, WNOHANG) == pid);
    cr_expect_eq(WEXITSTATUS(status), 1);
    cr_expect_not_null(
        strstr(file_read(output, NULL), "has lost 900"), "%s", file_read(output, NULL));
    cr_expect_eq(slotctl("-p %d check", node_port(primary)), 1, "%s", slotctl_output);
    cr_expect(slotctl_printed("problem: shard A has lost 900"), "%s", slotctl_output);
}

Test(console_rolling_resume, warns_of_a_directive_that_the_restart_has_reset, VARIANT_TEST)
{
    struct cluster *cluster = cluster_start(1, 1, "repl-diskless-sync-delay 0\n");
    struct node *replica = cluster->nodes[1];
    const char *flag = scratch_path("flag"), *output = scratch_path("output");
    int status;
    node_expect(replica, "OK", "CONFIG SET appendonly yes masterauth sesame");
    pid_t pid =
        slotctl_start(output, scratch_printf("-p %d --yes rolling --at replicas sh -c 'touch %s; "
                                             "while test -e %s; do sleep 0.1; done'",
                                  node_port(cluster->nodes[0]), flag, flag));
    wait_until(30000, file_exists(flag));
    node_kill(replica);
    node_restart(replica);
    unlink(flag);
    wait_until(60000, waitpid(pid, &status, WNOHANG) == pid);
    const char *text = file_read(output, NULL);
    cr_expect_eq(WEXITSTATUS(status), 0, "%s", text);
    cr_expect_not_null(
        strstr(text, scratch_printf("masterauth of %d has been removed", node_port(replica))), "%s",
        text);
    cr_expect_not_null(
        strstr(text, scratch_printf("appendonly of %d has changed from \"yes\" to \"no\"",
                         node_port(replica))),
        "%s", text);
}

/* The model still has what the node reported before its restart. */
Test(console_rolling_resume, stops_at_a_node_that_returns_with_another_password, LONG_TEST)
{
    struct cluster *cluster = cluster_start(1, 1, "repl-diskless-sync-delay 0\n");
    cr_expect_eq(slotctl("-p %d --yes rolling --at replicas sh -c 'redis-cli -p {port} config set "
                         "requirepass other; redis-cli -a other -p {port} client kill type normal'",
                     node_port(cluster->nodes[0])),
        1, "%s", slotctl_output);
    cr_expect(slotctl_printed(scratch_printf("%d doesn't answer", node_port(cluster->nodes[1]))),
        "%s", slotctl_output);
}

/* The command stands for an upgrade after which the replica rejects a command that clients use. */
Test(console_rolling_resume, a_replica_that_has_begun_to_skip_writes_is_not_promoted, CASE_TEST)
{
    struct cluster *cluster = cluster_start_mixed(0xf, 2, 1, "repl-diskless-sync-delay 0\n");
    struct node *primary = cluster->nodes[0], *replica = cluster->nodes[2];
    int port = node_port(primary);
    node_expect(primary, "OK", "SET b old");
    node_stop(replica);
    node_add_config(replica, "rename-command APPEND \"\"\nrename-command UNLINK \"\"\n");
    node_restart(replica);
    slotctl_wait_clean(cluster);
    cr_expect(slotctl("-p %d --yes rolling --no-restart --at %d,%d sh -c 'printf \"APPEND b "
                      "er\\nWAIT 1 0\\n\" "
                      "| redis-cli -p %d'",
                  port, port, node_port(replica), port) == 1 &&
                  slotctl_printed("has rejected a replicated command"),
        "%s", slotctl_output);
    cr_expect(node_has_role(primary, "master"));
    node_expect(primary, "OK", "SET {b}stale x");
    node_expect(primary, "1", "UNLINK {b}stale");
    node_expect(primary, "1", "WAIT 1 0");
    for (int forces = 0; forces <= 1; forces++)
        cr_expect_eq(slotctl("-p %d --yes failover %d %s", port, node_port(replica),
                         forces ? "--force" : ""),
            1, "%s", slotctl_output);
    cr_expect_eq(
        slotctl("-p %d --yes failover %d --accept-loss", port, port), 0, "%s", slotctl_output);

    /* The former primary now has the only correct copy, although it has one key fewer. */
    wait_until(20000, node_in_sync(primary, replica));
    cr_expect_eq(slotctl("-p %d --yes fix", port), 1, "%s", slotctl_output);
    cr_expect_eq(slotctl("-p %d --yes remove %d", port, port), 1, "%s", slotctl_output);
    cr_expect_eq(slotctl("-p %d --yes failover %d", port, port), 1, "%s", slotctl_output);
    cr_expect_eq(
        slotctl("-p %d --yes failover %d --accept-loss", port, port), 0, "%s", slotctl_output);
    node_expect(primary, "older", "GET b");
}

Test(console_rolling_resume, no_slot_moves_to_a_node_that_is_about_to_be_restarted, CASE_TEST)
{
    struct cluster *cluster = cluster_start(1, 0, "cluster-announce-ip 127.0.0.1\n");
    struct node *idle = cluster_add_node(cluster, NULL);
    cluster_meet_node(cluster, idle);
    cluster_wait_ok(cluster, 20000);
    pid_t rolling = start_slow_rolling(cluster);
    setenv("XDG_STATE_HOME", scratch_path("other"), 1);
    const char *move = scratch_printf(
        "-p %d --yes reshard --to %d --range 0", cluster_first_port(cluster), node_port(idle));
    cr_expect(slotctl("%s", move) == 1 && slotctl_printed("may restart it"), "%s", slotctl_output);
    node_stop(idle);
    node_restart(idle);
    shell_run(SLOTCTL_LIMIT_MS, NULL, "touch go");
    waitpid(rolling, NULL, 0);
    cr_expect_eq(slotctl("%s", move), 0, "%s", slotctl_output);
}

Test(console_rolling_resume, ends_if_the_node_is_forgotten_during_its_restart, LONG_TEST)
{
    struct cluster *cluster = cluster_start(1, 1, "");
    int port = node_port(cluster->nodes[1]);
    cr_expect_eq(
        slotctl("-p %d --yes rolling --no-restart --at %d redis-cli -p %d CLUSTER FORGET %s", port,
            port, cluster_first_port(cluster), node_id(cluster->nodes[1])),
        1, "%s", slotctl_output);
    cr_expect(slotctl_printed("as: unknown"), "%s", slotctl_output);
}

Test(console_rolling_resume, the_plan_names_an_obstacle_to_a_full_sync, CASE_TEST)
{
    struct cluster *cluster = cluster_start_mixed(2, 1, 1, "repl-diskless-sync-delay 0\n");
    int port = node_port(cluster->nodes[1]);
    for (int factor = 0; factor < 2; factor++) {
        node_expect(
            cluster->nodes[1], "OK", "CONFIG SET cluster-replica-validity-factor %d", factor);
        cr_expect_eq(slotctl("-p %d -n rolling --at %d true", port, port), 0, "%s", slotctl_output);
        cr_expect_eq(slotctl_printed("validity-factor is 0"), factor == 0, "%s", slotctl_output);
    }
}

Test(console_rolling_resume, a_failed_command_does_not_hide_a_loss, CASE_TEST)
{
    struct cluster *cluster = cluster_start(1, 1, "");
    struct node *primary = cluster->nodes[0];
    const char *flag = scratch_path("flag"), *output = scratch_path("output");
    cluster_fill(cluster, "k", 900);
    pid_t pid = slotctl_start(output,
        scratch_printf(
            "-p %d --yes rolling sh -c 'touch %s; while test -e %s; do sleep 0.1; done; false'",
            node_port(primary), flag, flag));
    wait_until(30000, file_exists(flag));
    node_kill(cluster->nodes[1]);
    node_kill(primary);
    node_restart(primary);
    unlink(flag);
    wait_until(60000, waitpid(pid, NULL, WNOHANG) == pid);
    const char *text = file_read(output, NULL);
    cr_expect_not_null(strstr(text, "check before you start any node"), "%s", text);
}
