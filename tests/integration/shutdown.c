/* Shutdowns of a server that is in the middle of something: it must exit soon, without a sanitizer
 * report, and with all data on disk. */
#include "tests/support/bad_host.h"
#include "tests/support/choice.h"
#include "tests/support/cluster.h"
#include "tests/support/node.h"
#include "tests/support/raw.h"
#include "tests/support/scratch.h"
#include "tests/support/wait.h"
#include <netinet/in.h>
#include <signal.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

TestSuite(shutdown, .init = nodes_begin, .fini = nodes_end, .timeout = 90);

static void stop_well(struct node *node)
{
    int status = node_stop(node);
    cr_expect(WIFEXITED(status) && WEXITSTATUS(status) == 0, "SIGTERM: wait status 0x%x", status);
}

/* The save needs the slot of the script, which ends when the server does not wait any longer. */
Test(shutdown, ends_a_script_that_only_reads)
{
    struct node *node = node_start("save 3600 1\nshutdown-timeout 1\n");
    struct client *script = client_open(node_port(node));
    node_expect(node, "OK", "SET k v");
    client_queue(script, "EVAL %s 1 k", "while true do end");
    client_flush(script);
    wait_until(10000, node_info_is(node, "number_of_cached_scripts", "1"));
    stop_well(node);
    node_restart(node);
    node_expect(node, "v", "GET k");
    client_close(script);
}

/* Begins a script that takes forever, and returns when it runs. */
static struct client *begin_script(struct node *node, const char *before)
{
    struct client *client = client_open(node_port(node));
    cr_assert(client_queue(client, "EVAL %s 1 k",
                  scratch_printf(
                      "%s redis.log(redis.LOG_WARNING, 'it runs') while true do end", before)) &&
              client_flush(client));
    wait_until(10000, node_log_has(node, "it runs"));
    return client;
}

/* SIGTERM, which comes first, waits for the script. */
static void check_nosave(const char *before)
{
    struct node *node = node_start("shutdown-timeout 3600\nunixsocket socket\n");
    cr_assert_eq(access(node_path(node, "socket"), F_OK), 0);
    struct client *script = begin_script(node, before);
    kill(node_pid(node), SIGTERM);
    wait_until(10000, node_log_has(node, "Received SIGTERM"));
    cr_expect_null(node_try(node, "SHUTDOWN NOSAVE"));
    node_wait_exit(node, 10000);
    cr_expect_neq(access(node_path(node, "socket"), F_OK), 0);
    client_close(script);
}

Test(shutdown, without_saving_does_not_wait_for_a_script_that_reads)
{
    check_nosave("");
}

Test(shutdown, without_saving_does_not_wait_for_a_script_that_has_written)
{
    check_nosave("redis.call('set', KEYS[1], 'v')");
}

/* A reply could acknowledge a script that has ended too late for the append-only file. Closing that
 * takes a second, in which the second worker still runs. Each worker gets some of the clients. */
Test(shutdown, without_saving_sends_no_reply_once_it_has_given_up_a_script)
{
    enum { CLIENTS = 4 };
    bad_host_begin((struct bad_host){});
    struct node *node = node_start("appendonly yes\nappendfsync no\nio-threads 2\n");
    bad_host_end();
    struct client *clients[CLIENTS];
    node_expect(node, "OK", "SET other v");
    for (int i = 0; i < CLIENTS; i++) {
        clients[i] = client_open(node_port(node));
        client_expect(clients[i], "PONG", "PING");
    }
    begin_script(node, "redis.call('set', KEYS[1], 'v')");
    bad_host_change((struct bad_host){ .fsync_ms = 1000 });
    cr_assert(
        client_queue(node_client(node), "SHUTDOWN NOSAVE") && client_flush(node_client(node)));
    wait_until(10000, node_log_has(node, "Exiting without waiting"));
    for (int i = 0; i < CLIENTS; i++) {
        client_queue(clients[i], "PING");
        client_flush(clients[i]);
    }
    for (int i = 0; i < CLIENTS; i++)
        cr_expect_null(client_next_reply(clients[i]));
    node_wait_exit(node, 20000);
}

/* The next script has waited for the slot since before SIGTERM, and BGSAVE waits behind it. LCS
 * takes until the next tick, so that the shutdown looks for scripts between the two. */
Test(shutdown, does_not_wait_for_a_script_that_begins_in_the_last_turn)
{
    struct node *node = node_start("save \"\"\nio-threads 1\nshutdown-timeout 1\n"
                                   "busy-reply-threshold 0\n");
    node_expect(
        node, "OK", "MSET k v long %s", scratch_printf("%0*d", (int)(7000 / test_slowness()), 0));
    struct client *first = begin_script(node, ""), *next = client_open(node_port(node));
    cr_assert(client_queue(next, "EVAL_RO %s 1 k", "while true do end") && client_flush(next));
    node_wait_blocked(node, 1);
    struct client *saver = client_open(node_port(node)), *killer = client_open(node_port(node));
    cr_assert(client_queue(saver, "BGSAVE") && client_flush(saver));
    wait_until(10000, node_info_is(node, "rdb_bgsave_in_progress", "1"));
    kill(node_pid(node), SIGTERM);
    wait_until(10000, node_log_has(node, "Shutting down"));
    client_queue(killer, "SCRIPT KILL");
    for (int i = 0; i < 3; i++)
        client_queue(killer, "LCS long long LEN");
    client_flush(killer);
    node_wait_exit(node, 20000);
    client_close(killer);
    client_close(saver);
    client_close(next);
    client_close(first);
}

/* Their copy is the only one that stays. */
Test(shutdown, without_saving_lets_replicas_catch_up_beside_a_script)
{
    enum { VALUES = 20, SIZE = 1000000 }; /* more than sockets take */
    struct node *node = node_start("shutdown-timeout 3600\n"),
                *replica = node_start_replica(node, "");
    wait_until(20000, node_in_sync(replica, node));
    node_pause(replica);
    for (int i = 0; i < VALUES; i++)
        node_expect(node, "OK", "SET large%d %s", i, scratch_printf("%0*d", SIZE, 0));
    node_expect(node, "OK", "SET last v");
    struct client *script = begin_script(node, "redis.call('set', KEYS[1], 'v')"),
                  *asking = client_open(node_port(node));
    cr_assert(client_queue(asking, "SHUTDOWN NOSAVE") && client_flush(asking));
    wait_until(10000, node_log_has(node, "Shutting down") || !node_runs(node));
    node_resume(replica);
    node_wait_exit(node, 20000);
    node_expect(replica, "v", "GET last");
    node_expect(replica, "(nil)", "GET k");
    client_close(script);
    client_close(asking);
}

/* The save that was running is cancelled, which is not a failure. */
Test(shutdown, when_aborted_lets_clients_write_again)
{
    struct node *node = node_start("save 3600 1\nenable-debug-command yes\n");
    struct client *asking = client_open(node_port(node));
    node_expect(node, "OK", "DEBUG POPULATE 100");
    node_expect(node, "OK", "CONFIG SET rdb-key-save-delay 2000000000");
    node_expect(node, "Background saving started", "BGSAVE");
    wait_until(10000, node_info_number(node, "current_save_keys_total") > 0);
    client_queue(asking, "SHUTDOWN");
    client_flush(asking);
    wait_until(10000, node_log_has(node, "Background saving error: the server is shutting down"));
    node_expect(node, "OK", "SHUTDOWN ABORT");
    client_expect_next(asking, "-ERR Errors trying to SHUTDOWN. Check logs.");
    node_expect(node, "OK", "SET k v");
    node_expect(node, "OK", "CONFIG SET rdb-key-save-delay 0");
    stop_well(node);
    node_restart(node);
    node_expect(node, "v", "GET k");
    client_close(asking);
}

/* Whether the snapshot has begun and makes no progress. */
static bool has_stalled(struct node *node)
{
    int64_t saved = node_info_number(node, "current_save_keys_processed");
    for (int i = 0; i < 20 && saved > 0; i++) {
        if (node_info_number(node, "current_save_keys_processed") != saved)
            return false;
        wait_pause(wait_deadline(1000));
    }
    return saved > 0;
}

/* Its full sync shares the snapshot with the last save, or keeps it from beginning. */
Test(shutdown, gives_up_on_a_replica_that_reads_nothing)
{
    struct node *node =
        node_start("save 3600 1\nenable-debug-command yes\nrdbcompression no\n"
                   "repl-timeout 3600\nrepl-diskless-sync-delay 0\nshutdown-timeout 1\n");
    node_expect(node, "OK", "DEBUG POPULATE 30000 key 1000"); /* more than sockets and queue take */
    struct raw *replica = raw_open_buffered(node_port(node), 4096);
    raw_expect(replica, "+OK\r\n", "REPLCONF capa eof capa psync2");
    raw_send_text(replica, "PSYNC ? -1\r\n");
    wait_until(20000, has_stalled(node));
    stop_well(node);
    node_restart(node);
    node_expect(node, "30000", "DBSIZE");
    raw_close(replica);
}

Test(shutdown, waits_for_its_replica_although_the_clock_jumps, CASE_TEST)
{
    bad_host_begin((struct bad_host){});
    struct node *primary = node_start("shutdown-timeout 600\nrepl-diskless-sync-delay 0\n");
    bad_host_end();
    struct node *replica = node_start("replicaof 127.0.0.1 %d\n", node_port(primary));
    wait_until(20000, node_in_sync(replica, primary));
    node_pause(replica);
    node_expect(primary, "OK", "SET key value");
    kill(node_pid(primary), SIGTERM);
    wait_until(20000, strstr(node_text(primary, "INFO"), "shutdown_in_milliseconds"));
    bad_host_change((struct bad_host){ .clock_ahead_s = 3600 });
    assert_for(500, node_info_number(primary, "shutdown_in_milliseconds") > 0);
}

Test(shutdown, waits_for_a_replica_that_is_loading_its_snapshot)
{
    struct node *primary =
        node_start("enable-debug-command yes\nshutdown-timeout 600\nrepl-diskless-sync-delay 0\n");
    node_expect(primary, "OK", "DEBUG POPULATE 1000");
    struct node *replica =
        node_start("key-load-delay 100000\nloading-process-events-interval-bytes 1024\n");
    node_expect(replica, "OK", "REPLICAOF 127.0.0.1 %d", node_port(primary));
    wait_until(20000, node_info_is(replica, "loading", "1"));
    node_expect(primary, "OK", "SET late value");
    kill(node_pid(primary), SIGTERM);
    wait_until(20000, node_log_has(primary, "Received SIGTERM"));
    assert_for(300, node_info_is(primary, "role", "master"));
    node_expect(replica, "OK", "CONFIG SET key-load-delay 0");
    cr_expect_eq(node_wait_exit(primary, 30000), 0);
    node_expect(replica, "value", "GET late");
}

static void stop_before_snapshot(const char *config)
{
    struct node *primary =
        node_start("shutdown-timeout 600\nrepl-diskless-sync-delay 600\n%s", config);
    node_write_keys(primary, 0, 100);
    struct node *replica = node_start("replicaof 127.0.0.1 %d\n%s", node_port(primary), config);
    wait_until(20000, node_info_number(primary, "connected_slaves") > 0);
    stop_well(primary);
    node_expect_keys(replica, 100);
}

Test(shutdown, sends_a_delayed_snapshot_first)
{
    stop_before_snapshot("");
    stop_before_snapshot("dual-channel-replication-enabled yes\n");
}

/* A new replica gets the old data all the same. */
static void stop_with_old_file(bool is_saved_early, const char *program, const char *config)
{
    struct node *primary = node_start("repl-diskless-sync-delay 0\n%s", config);
    node_write_keys(primary, 0, 10);
    node_expect(primary, "OK", "SAVE");
    struct node *replica =
        node_start_program(program, "replicaof 127.0.0.1 %d\n%s", node_port(primary), config);
    wait_until(20000, node_in_sync(replica, primary));
    if (!is_saved_early)
        node_expect(primary, "OK", "SAVE");
    node_write_keys(primary, 10, 90);
    wait_until(20000, node_in_sync(replica, primary));
    node_kill(primary);
    node_add_config(primary, "repl-diskless-sync-delay 600\nshutdown-timeout 600\n");
    node_restart(primary);
    struct node *new = node_start_replica(primary, "%s", config);
    wait_until(20000, node_info_number(primary, "connected_slaves") >= 2);
    stop_well(primary);
    node_expect_keys(replica, 100);
    node_expect_keys(new, 10);
}

Test(shutdown, sends_no_old_snapshot_to_a_replica_with_newer_data)
{
    stop_with_old_file(false, "redis-server", "");
    stop_with_old_file(true, "redis-server", "");
    stop_with_old_file(true, NULL, "dual-channel-replication-enabled yes\n");
}

Test(shutdown, sends_its_only_copy_to_a_replica_of_another_primary)
{
    struct node *other = node_start("repl-diskless-sync-delay 0\n");
    struct node *primary = node_start("repl-diskless-sync-delay 600\nshutdown-timeout 600\n");
    node_expect(primary, "OK", "SET loaded value");
    node_expect(primary, "OK", "SAVE");
    node_kill(primary);
    node_restart(primary);
    struct node *replica = node_start_replica(other, "");
    wait_until(20000, node_in_sync(replica, other));
    node_expect(other, "OK", "SET old value");
    wait_until(20000, node_in_sync(replica, other));
    node_write_keys(primary, 0, 10);
    node_expect(replica, "OK", "REPLICAOF 127.0.0.1 %d", node_port(primary));
    wait_until(20000, node_info_number(primary, "connected_slaves") > 0);
    stop_well(primary);
    node_expect(replica, "11", "DBSIZE");
}

Test(shutdown, with_force_does_not_rely_on_its_save)
{
    struct node *old = node_start("repl-diskless-sync-delay 0\n");
    struct node *new = node_start_replica(
        old, "repl-diskless-sync-delay 600\nshutdown-timeout 600\nshutdown-on-sigterm force\n");
    wait_until(20000, node_in_sync(new, old));
    node_expect(new, "OK", "REPLICAOF NO ONE");
    node_expect(new, "OK", "CONFIG SET save %s", "3600 1");
    cr_assert_eq(mkdir(node_path(new, "dump.rdb"), 0700), 0);
    node_expect(old, "0", "PUBLISH channel message");
    node_write_keys(new, 0, 10);
    node_expect(old, "OK", "REPLICAOF 127.0.0.1 %d", node_port(new));
    wait_until(20000, node_info_number(new, "connected_slaves") > 0);
    node_stop(new);
    node_expect_keys(old, 10);
}

Test(shutdown, with_force_relies_on_a_complete_append_only_file)
{
    struct node *old = node_start("repl-diskless-sync-delay 0\n");
    struct node *new =
        node_start("appendonly yes\nrepl-diskless-sync-delay 600\nshutdown-on-sigterm force\n");
    struct node *replica = node_start_replica(old, "");
    wait_until(20000, node_in_sync(replica, old));
    node_write_keys(old, 0, 100);
    node_write_keys(new, 0, 10);
    wait_until(20000, node_in_sync(replica, old));
    node_expect(replica, "OK", "REPLICAOF 127.0.0.1 %d", node_port(new));
    wait_until(20000, node_info_number(new, "connected_slaves") > 0);
    stop_well(new);
    node_expect_keys(replica, 100);
}

Test(shutdown, of_an_outdated_successor_spares_its_sibling)
{
    struct node *old = node_start("repl-diskless-sync-delay 0\n");
    struct node *new =
        node_start_replica(old, "repl-diskless-sync-delay 600\nshutdown-timeout 600\n");
    struct node *sibling = node_start_replica(old, "");
    wait_until(20000, node_in_sync(new, old));
    node_write_keys(old, 0, 10);
    wait_until(20000, node_in_sync(new, old));
    node_expect(new, "OK", "REPLICAOF NO ONE");
    node_write_keys(old, 10, 90);
    wait_until(20000, node_in_sync(sibling, old));
    node_expect(sibling, "OK", "REPLICAOF 127.0.0.1 %d", node_port(new));
    wait_until(20000, node_info_number(new, "connected_slaves") > 0);
    node_expect(new, "0", "PUBLISH channel message"); /* it moves the offset, but is no data */
    stop_well(new);
    node_expect_keys(sibling, 100);
}

Test(shutdown, sends_a_delayed_snapshot_to_the_former_primary)
{
    struct node *old = node_start("repl-diskless-sync-delay 0\n");
    struct node *new =
        node_start_replica(old, "repl-diskless-sync-delay 600\nshutdown-timeout 600\n");
    wait_until(20000, node_in_sync(new, old));
    node_expect(new, "OK", "REPLICAOF NO ONE");
    node_write_keys(old, 100, 1000);
    node_write_keys(new, 0, 10);
    node_expect(old, "OK", "REPLICAOF 127.0.0.1 %d", node_port(new));
    wait_until(20000, node_info_number(new, "connected_slaves") > 0);
    stop_well(new);
    node_expect_keys(old, 10);
}

Test(shutdown, of_a_replica_waits_for_its_own_replica)
{
    struct node *primary = node_start("");
    node_write_keys(primary, 0, 100);
    struct node *middle =
        node_start("replicaof 127.0.0.1 %d\nshutdown-timeout 600\nrepl-diskless-sync-delay 600\n",
            node_port(primary));
    wait_until(20000, node_in_sync(middle, primary));
    struct node *last = node_start("replicaof 127.0.0.1 %d\n", node_port(middle));
    wait_until(20000, node_info_number(middle, "connected_slaves") > 0);
    stop_well(middle);
    node_expect_keys(last, 100);
}

Test(shutdown, does_not_wait_until_a_full_sync_is_loaded)
{
    struct node *primary = node_start("enable-debug-command yes\nrepl-diskless-sync-delay 0\n");
    node_expect(primary, "OK", "DEBUG POPULATE 10000");
    struct node *replica = node_start("key-load-delay 100000\nappendonly yes\n");
    node_expect(replica, "OK", "REPLICAOF 127.0.0.1 %d", node_port(primary));
    wait_until(20000, node_info_number(replica, "loading_loaded_bytes") > 0);
    stop_well(replica);
}

Test(shutdown, for_a_restart_also_restarts_a_server_that_is_loading)
{
    struct node *node = node_start("save 3600 1\nenable-debug-command yes\n");
    node_expect(node, "OK", "DEBUG POPULATE 1000");
    node_expect(node, "OK", "SAVE");
    node_kill(node);
    node_add_config(node, "key-load-delay 10000\n");
    node_spawn(node, NULL);
    wait_until(20000, node_info_number(node, "loading_loaded_bytes") > 0);
    const char *run = node_info(node, "run_id");
    node_try(node, "DEBUG RESTART");
    wait_until(20000, node_info(node, "run_id") && !node_info_is(node, "run_id", run));
    node_expect(node, "OK", "CONFIG SET key-load-delay 0");
    node_wait_ready(node, 20000);
    node_expect(node, "1000", "DBSIZE");
}

/* They are jobs of background threads, which run until the process has ended. */
Test(shutdown, can_come_in_the_middle_of_long_commands)
{
    enum { CLIENTS = 4, DIGESTS = 500 /* so that they are still running when the test looks */ };
    struct node *node = node_start("enable-debug-command yes\n");
    for (int round = 0; round < test_amount(3, 2); round++) {
        struct client *clients[CLIENTS];
        node_expect(node, "OK", "DEBUG POPULATE %d", test_amount(50000, 10000));
        for (int i = 0; i < CLIENTS; i++) {
            clients[i] = client_open(node_port(node));
            for (int k = 0; k < DIGESTS; k++)
                client_queue(clients[i], "DEBUG DIGEST");
            client_flush(clients[i]);
        }
        wait_until(10000, node_info_number(node, "blocked_clients") == CLIENTS);
        stop_well(node);
        for (int i = 0; i < CLIENTS; i++)
            client_close(clients[i]);
        node_restart(node);
    }
}

/* Otherwise the key would be on both nodes after the restart. */
Test(shutdown, waits_for_the_answer_to_a_migrate)
{
    struct node *node = node_start("appendonly yes\n"), *target = node_start("");
    struct client *moving = client_open(node_port(node));
    node_expect(node, "OK", "SET k v");
    node_pause(target);
    client_queue(moving, "MIGRATE 127.0.0.1 %d k 0 15000", node_port(target));
    client_flush(moving);
    wait_until(10000, node_info_is(node, "blocked_clients", "1"));
    kill(node_pid(node), SIGTERM);
    wait_until(10000, node_log_has(node, "Shutting down"));
    assert_for(300, node_runs(node));
    node_resume(target);
    node_wait_exit(node, 15000);
    client_expect_next(moving, "OK");
    node_restart(node);
    node_expect(node, "0", "EXISTS k");
    node_expect(target, "v", "GET k");
    client_close(moving);
}

/* The file would still have the key, although MIGRATE had reported it as moved. */
Test(shutdown, a_migrate_deletes_nothing_during_the_last_save)
{
    struct node *node = node_start("save 3600 1\nshutdown-timeout 0\nenable-debug-command yes\n"),
                *target = node_start("");
    struct client *moving = client_open(node_port(node));
    node_expect(node, "OK", "SET k v");
    node_expect(node, "OK", "DEBUG POPULATE 1000");
    node_expect(node, "OK", "CONFIG SET rdb-key-save-delay 100000");
    node_pause(target);
    cr_assert(client_queue(moving, "MIGRATE 127.0.0.1 %d k 0 60000", node_port(target)) &&
              client_flush(moving));
    wait_until(10000, node_info_is(node, "blocked_clients", "1"));
    kill(node_pid(node), SIGTERM);
    wait_until(10000, node_info_number(node, "current_save_keys_total") > 0);
    node_resume(target);
    wait_until(10000, node_integer(target, "EXISTS k") == 1);
    assert_for(300, node_integer(node, "EXISTS k") == 1);
    node_expect(node, "OK", "CONFIG SET rdb-key-save-delay 0");
    cr_expect_null(client_next_reply(moving));
    cr_expect_eq(node_wait_exit(node, 20000), 0);
}

static bool is_port_free(int port)
{
    struct sockaddr_in address = { .sin_family = AF_INET,
        .sin_port = htons((uint16_t)port),
        .sin_addr.s_addr = htonl(INADDR_LOOPBACK) };
    int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0), on = 1;
    setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof(on));
    bool is_free = bind(fd, (struct sockaddr *)&address, sizeof(address)) == 0;
    close(fd);
    return is_free;
}

/* Another server with the same files may start as soon as it gets the port. */
Test(shutdown, keeps_the_port_until_all_is_written)
{
    struct node *node = node_start("appendonly yes\nenable-debug-command yes\n");
    struct client *client = client_open(node_port(node));
    node_expect(node, "OK", "DEBUG AOF-FLUSH-SLEEP 1000000");
    client_queue(client, "SET k v");
    client_flush(client);
    kill(node_pid(node), SIGTERM);
    wait_until(20000, is_port_free(node_port(node)));
    cr_expect(node_log_has(node, "ready to exit"));
    node_wait_exit(node, 10000);
    client_close(client);
}

/* It must not cancel the last save, whether it succeeds or not. */
Test(shutdown, goes_on_although_a_client_loads_the_data_again)
{
    enum { KEYS = 100 };
    struct node *node = node_start("save 3600 1\nenable-debug-command yes\n");
    node_expect(node, "OK", "DEBUG POPULATE %d", KEYS);
    node_expect(node, "OK", "CONFIG SET rdb-key-save-delay 2000000000");
    kill(node_pid(node), SIGTERM);
    wait_until(10000, node_info_is(node, "rdb_bgsave_in_progress", "1"));
    node_expect(node, "-*", "DEBUG LOADAOF");
    node_expect(node, "-*", "DEBUG RELOAD");
    node_expect(node, "OK", "CONFIG SET rdb-key-save-delay 0");
    int status = node_wait_exit(node, 20000);
    cr_expect(WIFEXITED(status) && WEXITSTATUS(status) == 0, "wait status 0x%x", status);
    node_restart(node);
    cr_expect_eq(node_integer(node, "DBSIZE"), KEYS);
}

/* The next start reads the file and nothing else. */
Test(shutdown, waits_for_a_new_append_only_file)
{
    enum { KEYS = 100, DELAY_US = 10000 };
    struct node *node = node_start("enable-debug-command yes\n");
    node_expect(node, "OK", "DEBUG POPULATE %d", KEYS);
    node_expect(node, "OK", "CONFIG SET rdb-key-save-delay %d appendonly yes", DELAY_US);
    stop_well(node);
    node_add_config(node, "appendonly yes\n");
    node_restart(node);
    cr_expect_eq(node_integer(node, "DBSIZE"), KEYS);
}

/* It also waits if the file is turned on during the last save, but not forever. The save would take
 * a minute until the delay is lowered. Then the rewrite takes as long, because it has more keys. */
Test(shutdown, fails_if_a_new_append_only_file_takes_too_long)
{
    enum { SAVED = 200, KEYS = 30000, MINUTE_US = 60 * 1000 * 1000 };
    struct node *node = node_start("save 3600 1\nenable-debug-command yes\nshutdown-timeout 0\n");
    node_expect(node, "OK", "DEBUG POPULATE %d", SAVED);
    node_expect(node, "OK", "CONFIG SET rdb-key-save-delay %d", MINUTE_US / SAVED);
    kill(node_pid(node), SIGTERM);
    wait_until(10000, node_info_number(node, "current_save_keys_processed") > 0);
    node_expect(node, "OK", "DEBUG POPULATE %d", KEYS);
    node_expect(node, "OK", "CONFIG SET appendonly yes");
    node_expect(node, "OK", "CONFIG SET rdb-key-save-delay %d", MINUTE_US / KEYS);
    wait_until(20000, node_log_has(node, "can't exit"));
    cr_expect(node_log_has(node, "DB saved on disk"));
    node_expect(node, "OK", "CONFIG SET rdb-key-save-delay 0");
    node_wait_aof_rewrite(node);
    stop_well(node);
    node_add_config(node, "appendonly yes\n");
    node_restart(node);
    cr_expect_eq(node_integer(node, "DBSIZE"), KEYS);
}

Test(shutdown, does_not_wait_for_a_name_server)
{
    bad_host_begin((struct bad_host){ .lookup_s = 3600 });
    struct node *node = node_start("");
    bad_host_end();
    node_expect(node, "OK", "REPLICAOF primary.example 6379");
    wait_until(10000, node_info_is(node, "master_link_status", "down"));
    stop_well(node);
}

Test(shutdown, with_failover_and_safe_exits_only_when_a_replica_has_taken_over)
{
    const char *refused = "-ERR Errors trying to SHUTDOWN. Check logs.";
    struct cluster *cluster = cluster_start(1, 1, "cluster-replica-no-failover yes\n");
    struct node *primary = cluster->nodes[0], *replica = cluster->nodes[1];
    node_expect(primary, "OK", "CONFIG SET shutdown-on-sigterm %s", "safe failover");
    node_expect(primary, "[shutdown-on-sigterm, safe failover]", "CONFIG GET shutdown-on-sigterm");
    node_expect(primary, refused, "SHUTDOWN SAFE");
    wait_until(10000, cluster_sees(primary, replica, "nofailover"));
    node_expect(primary, refused, "SHUTDOWN SAFE FAILOVER");
    node_expect(replica, "OK", "CONFIG SET cluster-replica-no-failover no");
    wait_until(10000, !cluster_sees(primary, replica, "nofailover"));
    node_expect(primary, "OK", "SET k v");
    /* A manual failover may time out on a busy machine. */
    wait_until(30000, node_try(primary, "SHUTDOWN SAFE FAILOVER") == NULL);
    cr_expect_eq(node_wait_exit(primary, 20000), 0);
    wait_until(10000, node_has_role(replica, "master")); /* no other node could have voted */
    node_expect(replica, "v", "GET k");
}

Test(shutdown, with_safe_is_cancelled_if_the_replica_takes_over_meanwhile, VARIANT_TEST)
{
    struct cluster *cluster = cluster_start(1, 1, "%s", "");
    struct node *primary = cluster->nodes[0], *replica = cluster->nodes[1];
    struct client *client = client_open(node_port(replica));
    cluster_fill(cluster, "k", 100);
    wait_until(20000, node_in_sync(replica, primary));
    node_expect(replica, "OK", "CONFIG SET rdb-key-save-delay 1000000");
    client_queue(client, "SHUTDOWN SAFE SAVE");
    client_flush(client);
    wait_until(20000, strstr(node_log(replica), "Shutting down") != NULL);
    node_expect(replica, "OK", "CLUSTER FAILOVER TAKEOVER");
    node_expect(replica, "OK", "CONFIG SET rdb-key-save-delay 0");
    client_expect_next(client, "-ERR Errors trying to SHUTDOWN. Check logs.");
    client_close(client);
    cr_expect(node_has_role(replica, "master"));
}
