/* slotctl up and down: nodes on this machine. */
#include "tests/support/file.h"
#include "tests/support/scratch.h"
#include "tests/support/slotctl.h"
#include "tests/support/wait.h"
#include <signal.h>
#include <stdio.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <sys/wait.h>

TestSuite(console_up, .init = nodes_begin, .fini = nodes_end, .timeout = 180);

/* The nodes become children of this process, which doesn't reap them: when they end they stay as
 * zombies, as in many containers. */
Test(console_up, up_and_down)
{
    prctl(PR_SET_CHILD_SUBREAPER, 1);
    int port = port_reserve_row(6);
    const char *dir = scratch_path("demo");
    const char *up =
        scratch_printf("up --dir %s --port %d --server '%s'", dir, port, server_path());
    cr_expect_eq(slotctl("%s --dry-run", up), 0, "%s", slotctl_output);
    cr_expect_eq(shell_run(SLOTCTL_LIMIT_MS, NULL, "test -e %s", dir), 1, "nothing was made");
    cr_assert_eq(slotctl("%s", up), 0, "%s", slotctl_output);
    cr_expect_eq(slotctl("-p %d wait ok --timeout 20", port), 0, "%s", slotctl_output);
    cr_expect_eq(slotctl("-p %d exec SET a 1", port), 0, "%s", slotctl_output);
    cr_expect_eq(slotctl("-p %d status", port), 0, "%s", slotctl_output);
    cr_expect(slotctl_printed("  1 key  "), "%s", slotctl_output);
    /* The nodes hold no connections of slotctl open. */
    wait_until(5000, shell_run(SLOTCTL_LIMIT_MS, NULL,
                         "redis-cli -p %d INFO clients | grep -w connected_clients:1", port) == 0);
    cr_expect_eq(slotctl("%s", up), 0, "the second time it runs already: %s", slotctl_output);
    cr_expect(slotctl_printed("is already running"), "%s", slotctl_output);

    const char *other = scratch_path("other");
    cr_expect_eq(
        slotctl("up --dir %s --port %d --server '%s' --yes", other, port, server_path()), 1);
    cr_expect(slotctl_printed(scratch_printf("port %d is in use", port)), "%s", slotctl_output);

    cr_expect_eq(slotctl("down --dir %s", dir), 4, "%s", slotctl_output);
    cr_expect_eq(slotctl("down --dir %s --yes", dir), 0, "%s", slotctl_output);
    cr_expect(slotctl_printed("stopped"), "%s", slotctl_output);
    cr_expect_eq(slotctl("-p %d exec PING", port), 3, "%s", slotctl_output);
    cr_expect_eq(slotctl("down --dir %s --yes", dir), 0, "%s", slotctl_output);
    cr_expect(slotctl_printed("wasn't running"), "%s", slotctl_output);

    const char *moved = scratch_path("moved");
    cr_assert_eq(rename(dir, moved), 0);
    cr_expect_eq(slotctl("up --dir %s --yes", moved), 0, "the cluster comes back with its data: %s",
        slotctl_output);
    cr_expect(slotctl_printed(scratch_printf("(%s)", server_path())), "%s", slotctl_output);
    cr_expect_eq(slotctl("-p %d exec GET a", port), 0, "%s", slotctl_output);
    cr_expect_str_eq(slotctl_output, "1\n");
    cr_expect_eq(slotctl("down --dir %s --yes", moved), 0, "%s", slotctl_output);
}

/* The cluster has no keys, so it could be taken for one that was never finished. */
Test(console_up, up_brings_a_failed_primary_back)
{
    int port = port_reserve_row(6);
    const char *dir = scratch_path("up");
    const char *up =
        scratch_printf("up --dir %s --port %d --server '%s'", dir, port, server_path());
    cr_assert_eq(slotctl("%s", up), 0, "%s", slotctl_output);
    cr_assert_eq(shell_run(SLOTCTL_LIMIT_MS, NULL, "kill -9 $(cat %s/%d/node.pid)", dir, port), 0);
    wait_until(30000,
        shell_run(SLOTCTL_LIMIT_MS, NULL, "redis-cli -p %d ROLE | grep -w master", port + 3) == 0);
    cr_expect_eq(slotctl("%s", up), 0, "%s", slotctl_output);
    cr_expect_not(slotctl_printed("forgets the cluster"), "%s", slotctl_output);
    cr_expect_eq(slotctl("down --dir %s --yes", dir), 0, "%s", slotctl_output);
}

/* One node can't start. The others are there for the next attempt. */
Test(console_up, up_says_what_a_failure_leaves_running)
{
    int port = port_reserve_row(6);
    const char *server = scratch_path("server");
    const char *dir = scratch_path("up");
    const char *down = scratch_printf("down --dir %s", dir);
    file_write_text(server, "#!/bin/sh\necho no data\n");
    cr_assert_eq(chmod(server, 0700), 0);
    const char *alone = scratch_path("alone");
    cr_expect_eq(slotctl("up --dir %s --port %d --server %s", alone, port, server), 1);
    cr_expect(slotctl_printed("has exited; its log ends with: no data"), "%s", slotctl_output);
    file_write_text(server, scratch_printf("#!/bin/sh\ncase $PWD in *%d) echo no room; exit 1;; "
                                           "esac\nexec '%s' \"$@\"\n",
                                port + 1, server_path()));
    const char *up = scratch_printf("up --dir %s --port %d --replicas 0", dir, port);
    json_t *failed = slotctl_json(1, "%s --server '%s' --nodes 3", up, server);
    const char *error = slotctl_json_text(failed, "error");
    cr_expect_not_null(strstr(error, "no room"), "%s", error);
    cr_expect_not_null(strstr(error, "1 node was started"), "%s", error);
    cr_expect_not_null(strstr(error, down), "%s", error);
    json_decref(failed);
    cr_assert_eq(slotctl("%s --server '%s' --nodes 3", up, server_path()), 0, "%s", slotctl_output);

    cr_expect_eq(slotctl("-p %d exec SET a 1", port), 0, "%s", slotctl_output);
    cr_expect_eq(slotctl("%s --server '%s' --nodes 4", up, server_path()), 1, "%s", slotctl_output);
    cr_expect(slotctl_printed(scratch_printf("add 127.0.0.1:%d", port + 3)), "%s", slotctl_output);
    cr_expect_eq(slotctl("%s --yes", down), 0, "%s", slotctl_output);
}

/* The nodes save nothing by themselves. */
Test(console_up, up_and_down_lose_no_keys, CASE_TEST)
{
    int port = port_reserve_row(6);
    const char *up = scratch_printf("up --dir nodes --port %d --server redis-server --yes", port);
    cr_assert_eq(slotctl("%s", up), 0, "%s", slotctl_output);
    cr_expect_eq(
        slotctl("-p %d config set save '' --rewrite --yes", port), 0, "%s", slotctl_output);
    cr_expect_eq(slotctl("-p %d config set appendonly no --yes", port), 0, "%s", slotctl_output);
    cr_expect_eq(slotctl("-p %d exec SET b value", port), 0, "%s", slotctl_output);
    cr_expect(slotctl("down --dir nodes --yes") == 1 &&
                  slotctl_printed("its node.conf may set appendonly yes"),
        "%s", slotctl_output);
    shell_run(20000, NULL, "redis-cli -p %d CONFIG SET requirepass secret", port);
    cr_expect(slotctl("down --dir nodes --yes") == 1 && slotctl_printed("can't check"), "%s",
        slotctl_output);
    shell_run(20000, NULL, "redis-cli -p %d -a secret CONFIG SET requirepass ''", port);
    slotctl("-p %d --yes call ACL SETUSER blind on '>secret' +@all -info", port);
    cr_expect(slotctl("--user blind -a secret down --dir nodes --yes") == 1 &&
                  slotctl_printed("its node.conf may set appendonly yes"),
        "%s", slotctl_output);
    cr_expect_eq(
        slotctl("-p %d config set appendonly no --rewrite --yes", port), 0, "%s", slotctl_output);
    shell_run(20000, NULL, "echo include /dev/null >>nodes/%d/node.conf", port);
    cr_expect_eq(slotctl("down --dir nodes --yes"), 1, "%s", slotctl_output);
    shell_run(20000, NULL, "echo \"appendonly 'yes'\" >>nodes/%d/node.conf", port);
    cr_expect_eq(slotctl("down --dir nodes --yes"), 1, "%s", slotctl_output);
    shell_run(20000, NULL, "echo appendonly no >>nodes/%d/node.conf", port);
    shell_run(20000, NULL, "redis-cli -p %d CONFIG SET bind 127.0.0.2", port + 1);
    cr_expect(slotctl("down --dir nodes --yes") == 1 && slotctl_printed("can't check"), "%s",
        slotctl_output);
    shell_run(20000, NULL, "redis-cli -h 127.0.0.2 -p %d CONFIG SET bind 127.0.0.1", port + 1);
    slotctl("-p %d --yes call ACL SETUSER blind +info -config", port); /* it would send SIGTERM */
    cr_expect(slotctl("--user blind -a secret down --dir nodes --yes") == 1 &&
                  slotctl_printed("no node was stopped"),
        "%s", slotctl_output);
    shell_run(20000, NULL, "ln -sf last_seen.json $XDG_STATE_HOME/slotctl/last_seen.json");
    cr_expect(slotctl("down --dir nodes --yes") == 1 && slotctl_printed("correct that first"), "%s",
        slotctl_output);
    shell_run(20000, NULL, "rm $XDG_STATE_HOME/slotctl/last_seen.json");
    cr_expect_eq(slotctl("down --dir nodes --yes"), 0, "%s", slotctl_output);
    cr_expect_eq(slotctl("%s", up), 0, "%s", slotctl_output);
    slotctl("-p %d exec GET b", port);
    cr_expect(slotctl_printed("value"), "%s", slotctl_output);
    slotctl("-p %d wait synced", port);
    shell_run(20000, NULL, "redis-cli -p %d SHUTDOWN NOSAVE", port);
    cr_expect(
        slotctl("%s", up) == 1 && slotctl_printed("could lose its keys"), "%s", slotctl_output);
    cr_expect_eq(slotctl("down --dir nodes --yes"), 1, "%s", slotctl_output);
    cr_expect_eq(slotctl("down --dir nodes --yes --accept-loss"), 0, "%s", slotctl_output);
}

Test(console_up, up_names_a_member_if_its_first_node_is_not_in_the_cluster, CASE_TEST)
{
    int port = port_reserve_row(4);
    const char *up = scratch_printf("up --dir nodes --replicas 0 --server '%s'", server_path());
    cr_assert_eq(slotctl("%s --port %d --nodes 3", up, port + 1), 0, "%s", slotctl_output);
    cr_expect_eq(slotctl("-p %d exec SET a 1", port + 1), 0, "%s", slotctl_output);
    cr_expect_eq(slotctl("%s --port %d --nodes 4", up, port), 1, "%s", slotctl_output);
    const char *advice = strstr(slotctl_output, "to add them: slotctl ");
    cr_assert_not_null(advice, "%s", slotctl_output);
    advice += strlen("to add them: slotctl ");
    cr_expect_eq(
        slotctl("%.*s --yes", (int)strcspn(advice, "\n"), advice), 0, "%s", slotctl_output);
    cr_expect_eq(slotctl("down --dir nodes --yes"), 0, "%s", slotctl_output);
}

Test(console_up, up_leaves_the_files_of_another_node_alone, CASE_TEST)
{
    int port = port_reserve_row(6);
    const char *folder = scratch_path(scratch_printf("%d", port));
    cr_assert_eq(mkdir(folder, 0700), 0);
    file_write_text(scratch_printf("%s/dump.rdb", folder), "REDIS");
    int code = slotctl("up --dir %s --port %d --server redis-server --yes", scratch_folder(), port);
    cr_expect(code == 1 && slotctl_printed("dump.rdb exists"), "%s", slotctl_output);
    cr_expect_not(file_exists(scratch_printf("%s/node.conf", folder)));
}

enum { KEYS = 300 };

/* Starts six nodes in the directory "nodes", and returns the port of the first. That primary and
 * its replica, which is the fourth node, have KEYS keys. */
static int start_with_keys(void)
{
    int port = port_reserve_row(6);
    for (int i = 0; i < 6; i++) /* so that a replica loses its keys at once */
        shell_run(20000, NULL,
            "mkdir -p nodes/%1$d && printf '%%s\\n' 'port %1$d' 'cluster-enabled yes' 'appendonly "
            "yes' 'daemonize yes' 'pidfile node.pid' 'logfile node.log' 'repl-diskless-sync-delay "
            "0' >nodes/%1$d/node.conf",
            port + i);
    cr_assert_eq(slotctl("up --dir nodes --port %d --server '%s'", port, server_path()), 0, "%s",
        slotctl_output);
    shell_run(20000, NULL, "rm -r nodes/before-up-*");
    struct client *primary = client_open(port);
    for (int i = 0; i < KEYS; i++)
        client_expect(primary, "OK", "SET {b}%d value", i);
    client_set_timeout(primary, SLOTCTL_LIMIT_MS);
    client_expect(primary, "1", "WAIT 1 0");
    client_close(primary);
    return port;
}

static bool has_copy(void)
{
    return shell_run(20000, NULL, "ls -d nodes/before-up-*") == 0;
}

static void a_replica_does_not_copy_a_primary_that_has_lost_its_files(void)
{
    int port = start_with_keys();
    cr_assert_eq(slotctl("down --dir nodes --yes"), 0, "%s", slotctl_output);
    cr_expect(slotctl("up --dir nodes") == 0 && !has_copy(), "%s", slotctl_output);
    cr_assert_eq(slotctl("down --dir nodes --yes"), 0, "%s", slotctl_output);
    shell_run(20000, NULL, "rm -r nodes/%d/appendonlydir", port);
    for (int attempt = 0; attempt < 2; attempt++)
        cr_assert(slotctl("up --dir nodes") == 1 && slotctl_printed("could lose its keys"), "%s",
            slotctl_output);
    cr_assert_eq(slotctl("-p %d --yes failover %d --takeover --accept-loss", port + 1, port + 3), 0,
        "%s", slotctl_output);
    cr_expect_eq(slotctl("up --dir nodes"), 0, "%s", slotctl_output);
    cr_expect_eq(client_integer(client_open(port), "DBSIZE"), KEYS);
    cr_expect_eq(slotctl("down --dir nodes --yes --accept-loss"), 0, "%s", slotctl_output);
}

Test(console_up, no_empty_node_replaces_a_primary_whose_directory_is_lost, LONG_TEST)
{
    setenv("SERVER", "redis-server", 1);
    int port = start_with_keys();
    shell_run(20000, NULL, "rm -r nodes/%d/appendonlydir", port);
    cr_expect(slotctl("down --dir nodes --yes") == 1 && slotctl_printed("is missing"), "%s",
        slotctl_output);
    cr_assert_eq(slotctl("down --dir nodes --yes --accept-loss"), 0, "%s", slotctl_output);
    shell_run(20000, NULL, "rm -r nodes/%d", port);
    cr_expect(
        slotctl("up --dir nodes --port %d", port) == 1 && slotctl_printed("could lose its keys"),
        "%s", slotctl_output);
    cr_expect(strstr(slotctl_output, scratch_printf("%d started", port + 1)) <
                  strstr(slotctl_output, scratch_printf("%d started", port + 4)),
        "other replicas start after their primaries: %s", slotctl_output);
    cr_expect_eq(client_integer(client_open(port + 3), "DBSIZE"), KEYS);
    cr_expect_eq(slotctl("down --dir nodes --yes --accept-loss"), 0, "%s", slotctl_output);
}

static void outlive_outdated_primary(bool replica_runs)
{
    int port = start_with_keys();
    if (replica_runs) {
        wait_until(SLOTCTL_LIMIT_MS,
            shell_run(20000, NULL, "redis-cli -p %d INFO | grep aof_rewrite_in_progress:0",
                port + 3) == 0);
        slotctl("-p %d --yes config set cluster-replica-no-failover yes", port);
        slotctl("-p %d check", port);
        shell_run(20000, NULL, "redis-cli -p %d SHUTDOWN", port);
        wait_until(20000, !file_exists(scratch_path(scratch_printf("nodes/%d/node.pid", port))));
    } else {
        cr_assert_eq(slotctl("down --dir nodes --yes"), 0, "%s", slotctl_output);
    }
    shell_run(20000, NULL, "truncate -s 0 nodes/%d/appendonlydir/*.incr.aof", port);
    cr_expect(slotctl("up --dir nodes") == 1 && slotctl_printed("The copy may have these keys"),
        "%s", slotctl_output);
    cr_assert_eq(slotctl("down --dir nodes --yes --accept-loss"), 0, "%s", slotctl_output);
    struct node *reader = node_prepare("appendonly yes\n");
    shell_run(
        20000, NULL, "cp -r nodes/before-up-*/%d/appendonlydir %s", port + 3, node_folder(reader));
    node_launch(reader);
    cr_expect_eq(node_integer(reader, "DBSIZE"), KEYS);
}

static void the_files_of_a_replica_outlive_an_outdated_primary(void)
{
    outlive_outdated_primary(false);
}

Test(console_up, the_files_of_a_running_replica_are_copied, LONG_TEST)
{
    setenv("SERVER", "redis-server", 1);
    outlive_outdated_primary(true);
}

Test(console_up, the_files_are_copied_if_a_replica_was_disconnected_at_the_stop, LONG_TEST)
{
    setenv("SERVER", "redis-server", 1);
    int port = start_with_keys();
    struct client *replica = client_open(port + 3);
    client_expect(replica, "OK", "CONFIG SET masteruser nobody masterauth wrong");
    client_expect(replica, "1", "CLIENT KILL TYPE master");
    cr_assert_eq(slotctl("down --dir nodes --yes"), 0, "%s", slotctl_output);
    cr_expect(slotctl("up --dir nodes") == 0 && has_copy(), "%s", slotctl_output);
    cr_expect_eq(slotctl("down --dir nodes --yes"), 0, "%s", slotctl_output);
}

Test(console_up, down_refuses_if_valkey_would_delete_keys_in_the_restart, LONG_TEST)
{
    setenv("SERVER", node_find_peer("valkey"), 1);
    int port = start_with_keys();
    struct client *other = client_open(port + 1);
    client_expect(other, "OK", "CLUSTER SETSLOT 0 IMPORTING %s",
        client_text(client_open(port), "CLUSTER MYID"));
    client_expect(other, "OK", "ASKING");
    client_expect(other, "OK", "SET {06S} value");
    client_expect(other, "OK", "CLUSTER SETSLOT 0 STABLE");
    cr_expect(slotctl("down --dir nodes --yes") == 1 && slotctl_printed("Valkey deletes such keys"),
        "%s", slotctl_output);
    cr_expect_eq(slotctl("down --dir nodes --yes --accept-loss"), 0, "%s", slotctl_output);
}

Test(console_up, shards_that_were_empty_at_the_stop_have_lost_nothing, LONG_TEST)
{
    int port = start_with_keys();
    cr_assert_eq(slotctl("down --dir nodes --yes"), 0, "%s", slotctl_output);
    cr_assert_eq(slotctl("up --dir nodes"), 0, "%s", slotctl_output);
    cr_expect_eq(slotctl("-p %d check", port), 0, "%s", slotctl_output);
    cr_expect_eq(slotctl("down --dir nodes --yes"), 0, "%s", slotctl_output);
}

Test(console_up, a_primary_with_only_an_rdb_file_waits_for_the_takeover, LONG_TEST)
{
    int port = start_with_keys();
    struct client *primary = client_open(port);
    client_expect(primary, "OK", "SAVE");
    shell_run(20000, NULL,
        "kill -9 $(cat nodes/%1$d/node.pid nodes/%2$d/node.pid) && echo appendonly no "
        ">>nodes/%1$d/node.conf",
        port, port + 1);
    wait_until(
        20000, slotctl("-p %d exec PING", port) == 3 && slotctl("-p %d exec PING", port + 1) == 3);
    cr_expect(slotctl("up --dir nodes") == 1 && slotctl_printed("could lose its keys"), "%s",
        slotctl_output);
    cr_expect_eq(slotctl("down --dir nodes --yes --accept-loss"), 0, "%s", slotctl_output);
}

static void lose_first_primary_and_its_files(int port)
{
    shell_run(20000, NULL,
        "kill -9 $(cat nodes/%1$d/node.pid) && rm -rf nodes/%1$d/appendonlydir nodes/%1$d/dump.rdb",
        port);
    wait_until(20000, slotctl("-p %d exec PING", port) == 3);
}

Test(console_up, an_empty_primary_is_not_started_if_its_replica_would_not_take_over, LONG_TEST)
{
    int port = start_with_keys();
    client_expect(client_open(port + 3), "OK", "CONFIG SET cluster-replica-no-failover yes");
    lose_first_primary_and_its_files(port);
    cr_expect(slotctl("up --dir nodes") == 1 && slotctl_printed("could lose its keys"), "%s",
        slotctl_output);
    cr_expect_eq(slotctl("down --dir nodes --yes --accept-loss"), 0, "%s", slotctl_output);
}

Test(console_up, down_refuses_if_a_redis_replica_has_the_last_copy, LONG_TEST)
{
    setenv("SERVER", "redis-server", 1);
    int port = start_with_keys();
    client_expect(client_open(port + 3), "OK", "CONFIG SET masteruser nobody masterauth wrong");
    lose_first_primary_and_its_files(port);
    shell_run(20000, NULL,
        "cd nodes/%d && redis-server node.conf --appendonly no && echo appendonly no >>node.conf",
        port);
    wait_until(20000, (slotctl("-p %d check", port + 1), slotctl_printed("but its primary")));
    cr_expect(slotctl("down --dir nodes --yes") == 1 && slotctl_printed("that its primary lacks"),
        "%s", slotctl_output);
    cr_expect_eq(slotctl("down --dir nodes --yes --accept-loss"), 0, "%s", slotctl_output);
}

/* Otherwise a lagging replica could be elected while the other primaries are still saving. */
Test(console_up, down_stops_the_replicas_first, LONG_TEST)
{
    int port = start_with_keys();
    cr_assert_eq(slotctl("down --dir nodes --yes"), 0, "%s", slotctl_output);
    const char *last_replica = strstr(slotctl_output, scratch_printf("%d stopped", port + 5));
    cr_expect(
        last_replica != NULL && strstr(last_replica, scratch_printf("%d stopped", port)) != NULL,
        "%s", slotctl_output);
}

static void kill_node(int port)
{
    shell_run(20000, NULL, "kill -9 $(cat nodes/%d/node.pid)", port);
    wait_until(20000, slotctl("-p %d exec PING", port) != 0);
}

/* The first primary saves slowly, and the last one is killed meanwhile. */
Test(console_up, down_fails_if_a_node_dies_before_its_turn, LONG_TEST)
{
    setenv("SERVER", "redis-server", 1);
    int port = start_with_keys(), status;
    const char *output = scratch_path("down.out");
    client_expect(client_open(port), "OK", "CONFIG SET rdb-key-save-delay 20000");
    pid_t down =
        slotctl_start(output, scratch_printf("down --dir %s --yes", scratch_path("nodes")));
    wait_until(60000, shell_run(20000, NULL, "ls nodes/%d/temp-*.rdb", port) == 0);
    kill(down, SIGSTOP);
    kill_node(port + 2);
    kill(down, SIGCONT);
    waitpid(down, &status, 0);
    const char *report = file_read(output, NULL);
    cr_expect(WEXITSTATUS(status) == 1 && strstr(report, "exited after the safety check") != NULL,
        "%s", report);
}

/* Its replica doesn't take over. */
static void crash_first_primary(int port)
{
    client_expect(client_open(port + 3), "OK", "CONFIG SET cluster-replica-no-failover yes");
    kill_node(port);
}

/* A third of the keys is missing in the append-only files of both nodes. */
Test(console_up, keys_that_a_running_replica_has_only_in_memory_are_saved_and_missed, LONG_TEST)
{
    setenv("SERVER", "redis-server", 1);
    int port = start_with_keys();
    struct client *primary = client_open(port);
    slotctl("-p %d check", port);
    client_expect(primary, "OK", "CONFIG SET appendonly no");
    client_expect(client_open(port + 3), "OK", "CONFIG SET appendonly no");
    for (int i = KEYS; i < KEYS + KEYS / 2; i++)
        client_expect(primary, "OK", "SET {b}%d value", i);
    client_set_timeout(primary, SLOTCTL_LIMIT_MS);
    client_expect(primary, "1", "WAIT 1 0");
    crash_first_primary(port);
    cr_assert(
        slotctl("up --dir nodes") == 1 && slotctl_printed("150 of 450 keys"), "%s", slotctl_output);
    const char *advice = strstr(slotctl_output, "restore nodes/");
    cr_assert(advice != NULL && slotctl_printed("/PORT/dump.rdb"), "%s", slotctl_output);
    advice = scratch_copy(advice, (size_t)(strstr(advice, "PORT") - advice));
    cr_expect_eq(slotctl("-p %d --yes %s%d/dump.rdb --missing", port, advice, port + 3), 0, "%s",
        slotctl_output);
    cr_expect_eq(client_integer(client_open(port), "DBSIZE"), KEYS + KEYS / 2);
}

Test(console_up, up_reports_a_loss_that_it_finds_before_the_start, LONG_TEST)
{
    int port = start_with_keys();
    struct client *primary = client_open(port), *replica = client_open(port + 3);
    client_expect(replica, "OK", "CONFIG SET masteruser nobody masterauth wrong");
    client_expect(replica, "1", "CLIENT KILL TYPE master");
    for (int i = KEYS; i < 3 * KEYS; i++)
        client_expect(primary, "OK", "SET {b}%d value", i);
    slotctl("-p %d check", port);
    crash_first_primary(port);
    client_expect(replica, "OK", "CLUSTER FAILOVER TAKEOVER");
    cr_expect(
        slotctl("up --dir nodes") == 1 && slotctl_printed("600 of 900 keys"), "%s", slotctl_output);
}

Test(console_up, up_knows_that_config_set_has_disabled_the_append_only_file, LONG_TEST)
{
    int port = start_with_keys();
    cr_assert_eq(slotctl("-p %d --yes config set appendonly no", port), 0, "%s", slotctl_output);
    crash_first_primary(port);
    cr_expect(slotctl("up --dir nodes") == 1 && slotctl_printed("no current append-only file"),
        "%s", slotctl_output);
}

/* CONFIG REWRITE writes an absolute dir. */
Test(console_up, a_copy_of_the_directory_leaves_the_original_alone, LONG_TEST)
{
    int port = start_with_keys();
    client_expect(client_open(port), "OK", "CONFIG REWRITE");
    cr_assert_eq(slotctl("down --dir nodes --yes"), 0, "%s", slotctl_output);
    shell_run(20000, NULL, "cp -a nodes copy");
    cr_assert(slotctl("up --dir copy") == 1 && slotctl_printed("sets dir to") &&
                  !slotctl_printed("started"),
        "%s", slotctl_output);
    cr_assert_eq(slotctl("up --dir nodes"), 0, "%s", slotctl_output);
    cr_expect(
        slotctl("down --dir copy --yes") == 0 && !slotctl_printed("stopped"), "%s", slotctl_output);
    cr_expect_eq(slotctl("down --dir nodes --yes"), 0, "%s", slotctl_output);
}

/* One node is removed while it runs, and one while it is down. A cluster without keys that lacks
 * members resembles one whose creation was interrupted. */
Test(console_up, removed_nodes_are_no_error, LONG_TEST)
{
    int port = start_with_keys();
    client_expect(client_open(port), "OK", "FLUSHALL");
    cr_assert_eq(slotctl("-p %d --yes remove %d", port, port + 5), 0, "%s", slotctl_output);
    kill_node(port + 4);
    cr_assert_eq(slotctl("-p %d --yes remove %d", port, port + 4), 0, "%s", slotctl_output);
    cr_expect(slotctl("up --dir nodes") == 0 && !slotctl_printed("reset") &&
                  slotctl_printed(scratch_printf("forgotten %d", port + 4)) &&
                  slotctl_printed(scratch_printf("add 127.0.0.1:%d\n", port + 5)),
        "%s", slotctl_output);
}

Test(console_up, expired_keys_of_a_running_replica_are_no_loss, LONG_TEST)
{
    int port = start_with_keys();
    struct client *primary = client_open(port), *replica = client_open(port + 3);
    client_expect(primary, "OK", "SET {b}short value PX 2000");
    client_expect(primary, "1", "WAIT 1 0");
    crash_first_primary(port);
    client_expect(replica, "OK", "CONFIG SET cluster-allow-reads-when-down yes");
    client_expect(replica, "OK", "READONLY");
    wait_until(20000, client_integer(replica, "EXISTS {b}short") == 0);
    cr_expect_eq(slotctl("up --dir nodes"), 0, "%s", slotctl_output);
}

Test(console_up, no_primary_is_started_beside_a_replica_that_cannot_be_asked, LONG_TEST)
{
    setenv("SERVER", "redis-server", 1);
    int port = start_with_keys();
    crash_first_primary(port);
    client_expect(client_open(port + 3), "OK", "CONFIG SET requirepass secret");
    cr_expect(slotctl("up --dir nodes") == 1 && slotctl_printed("no node was started"), "%s",
        slotctl_output);
}

Test(console_up, up_starts_the_primaries_first, LONG_TEST)
{
    int port = start_with_keys();
    cr_assert_eq(slotctl("-p %d --yes failover %d", port, port + 3), 0, "%s", slotctl_output);
    cr_assert_eq(slotctl("-p %d wait synced", port), 0, "%s", slotctl_output);
    cr_assert_eq(slotctl("down --dir nodes --yes"), 0, "%s", slotctl_output);
    cr_assert_eq(slotctl("up --dir nodes"), 0, "%s", slotctl_output);
    const char *primary = strstr(slotctl_output, scratch_printf("%d started", port + 3));
    cr_expect(primary != NULL && strstr(primary, scratch_printf("%d started", port)) != NULL, "%s",
        slotctl_output);
    cr_expect_eq(slotctl("down --dir nodes --yes"), 0, "%s", slotctl_output);
}

Test(console_up, down_waits_for_the_first_append_only_file_of_redis, LONG_TEST)
{
    setenv("SERVER", "redis-server", 1);
    struct client *primary = client_open(start_with_keys());
    client_expect(primary, "OK", "CONFIG SET appendonly no rdb-key-save-delay 5000");
    client_expect(primary, "OK", "CONFIG SET appendonly yes");
    client_expect(primary, "OK", "CONFIG SET rdb-key-save-delay 0");
    cr_expect_eq(slotctl("down --dir nodes --yes --accept-loss"), 0, "%s", slotctl_output);
}

Test(console_up, a_missing_node_does_not_make_up_create_another_cluster)
{
    int port = port_reserve_row(4);
    shell_run(20000, NULL,
        "for p in %d %d %d; do mkdir -p nodes/$p && touch nodes/$p/node.conf; done", port, port + 2,
        port + 3);
    cr_expect(slotctl("up --dir nodes --dry-run") == 0 && slotctl_printed("start 3 nodes"), "%s",
        slotctl_output);
    cr_expect(
        slotctl("up --dir nodes --nodes 3 --replicas 0") == 2 && slotctl_printed("is outside"),
        "%s", slotctl_output);
}

Test(console_up, two_nodes_that_are_left_of_three_do_not_become_six, CASE_TEST)
{
    int port = port_reserve_row(3);
    cr_assert_eq(slotctl("up --dir nodes --nodes 3 --replicas 0 --port %d --server '%s'", port,
                     server_path()),
        0, "%s", slotctl_output);
    cr_assert_eq(slotctl("down --dir nodes --yes"), 0, "%s", slotctl_output);
    shell_run(20000, NULL, "rm -r nodes/%d", port);
    cr_expect(slotctl("up --dir nodes --dry-run") == 0 && slotctl_printed("start 2 nodes"), "%s",
        slotctl_output);
}

Test(console_up, a_running_replica_in_another_folder_is_not_emptied, LONG_TEST)
{
    setenv("SERVER", "redis-server", 1);
    int port = start_with_keys();
    shell_run(
        20000, NULL, "kill -9 $(cat nodes/%d/node.pid nodes/%d/node.pid)", port + 1, port + 2);
    lose_first_primary_and_its_files(port);
    shell_run(20000, NULL, "mkdir others && mv nodes/%d nodes/%d nodes/%d others", port + 3,
        port + 4, port + 5);
    wait_until(20000,
        slotctl("-p %d exec PING", port + 1) == 3 && slotctl("-p %d exec PING", port + 2) == 3);
    cr_expect(slotctl("up --dir nodes") == 1 && slotctl_printed("could lose its keys"), "%s",
        slotctl_output);
    cr_expect_eq(slotctl("down --dir nodes --yes --accept-loss"), 0, "%s", slotctl_output);
    cr_expect_eq(slotctl("down --dir others --yes --accept-loss"), 0, "%s", slotctl_output);
}

#define TEST_REDIS_AND_VALKEY(name)                                                                \
    Test(console_up, name##_redis, LONG_TEST)                                                      \
    {                                                                                              \
        setenv("SERVER", "redis-server", 1);                                                       \
        name();                                                                                    \
    }                                                                                              \
    TEST_PEERS(console_up, name)

TEST_REDIS_AND_VALKEY(a_replica_does_not_copy_a_primary_that_has_lost_its_files)
TEST_REDIS_AND_VALKEY(the_files_of_a_replica_outlive_an_outdated_primary)

/* With TLS, Valkey writes port 0 to nodes.conf. */
Test(console_up, a_valkey_replica_is_recognized_with_tls, LONG_TEST)
{
    setenv("SERVER", node_find_peer("valkey"), 1);
    int port = port_reserve_row(6);
    cr_assert_eq(slotctl("up --dir nodes --port %d --tls --server '%s'", port, server_path()), 0,
        "%s", slotctl_output);
    const char *tls =
        "--cacert nodes/tls/ca.crt --cert nodes/tls/client.crt --key nodes/tls/client.key";
    cr_assert_eq(slotctl("-p %d %s exec SET b 1", port, tls), 0, "%s", slotctl_output);
    cr_assert_eq(slotctl("-p %d %s wait synced", port, tls), 0, "%s", slotctl_output);
    cr_assert_eq(slotctl("down --dir nodes --yes"), 0, "%s", slotctl_output);
    shell_run(20000, NULL, "rm -r nodes/%d/appendonlydir", port);
    cr_expect(slotctl("up --dir nodes") == 1 && slotctl_printed("could lose its keys"), "%s",
        slotctl_output);
    cr_expect_eq(slotctl("down --dir nodes --yes --accept-loss"), 0, "%s", slotctl_output);
}
