/* slotctl as a script uses it: the commands that show or make a cluster, and wrong arguments. */
#include "common/slot.h"
#include "tests/support/file.h"
#include "tests/support/scratch.h"
#include "tests/support/slotctl.h"
#include "tests/support/wait.h"
#include <arpa/inet.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

TestSuite(console_batch, .init = nodes_begin, .fini = nodes_end, .timeout = 180);

/* --- create, status, check --- */

static void create_status_check(void)
{
    struct cluster *cluster = cluster_start_nodes(3, 1, "%s", "");
    const char *addresses = "";
    for (int i = 0; i < cluster->count; i++)
        addresses = scratch_printf("%s %s", addresses, node_address(cluster->nodes[i]));
    cr_expect_eq(slotctl("create%s --replicas 1 --dry-run", addresses), 0, "%s", slotctl_output);
    cr_expect(
        slotctl_printed("create a cluster of 3 primaries with 3 replicas"), "%s", slotctl_output);
    cr_expect(slotctl_printed("gets slots 0-5460"), "%s", slotctl_output);
    cr_expect_eq(slotctl("create%s --replicas 1", addresses), 4, "%s", slotctl_output);
    cr_expect(slotctl_printed("--yes"), "%s", slotctl_output);
    cr_expect_str_eq(
        info_field(node_text(cluster->nodes[0], "CLUSTER INFO"), "cluster_known_nodes"), "1",
        "neither changed anything");
    cr_expect_eq(
        slotctl("-p %d status", cluster_first_port(cluster)), 1, "no slots: %s", slotctl_output);

    cr_assert_eq(slotctl("create%s --replicas 1 --yes", addresses), 0, "%s", slotctl_output);
    cr_assert_eq(slotctl("-p %d wait ok --timeout 20", cluster_first_port(cluster)), 0, "%s",
        slotctl_output);
    slotctl_wait_clean(cluster);
    json_t *status = slotctl_json(0, "-p %d status", cluster_first_port(cluster));
    cr_expect_str_eq(slotctl_json_text(status, "verdict"), "OK", "%s", slotctl_output);
    cr_expect_eq(json_integer_value(json_object_get(status, "slots_served")), SLOT_COUNT);
    cr_expect_eq(json_integer_value(json_object_get(status, "shards")), 3);
    cr_expect_eq(json_array_size(json_object_get(status, "nodes")), 6);
    json_decref(status);
    cr_expect_eq(slotctl("-p %d status", cluster_first_port(cluster)), 0);
    cr_expect(slotctl_printed("16384/16384 slots"), "%s", slotctl_output);
    cr_expect_not(slotctl_printed("\033["), "no colour without a terminal: %s", slotctl_output);
    json_decref(slotctl_json(0, "-p %d check", cluster_first_port(cluster)));

    slotctl_expect_load(cluster);

    cr_expect_eq(slotctl("create%s --replicas 1 --yes", addresses), 1);
    cr_expect(slotctl_printed("already in a cluster"), "%s", slotctl_output);
}

TEST_BOTH(console_batch, create_status_check)

/* Fresh nodes don't know their own address, but the port of their cluster bus. */
static void create_and_add_with_cluster_ports(void)
{
    struct node *nodes[4];
    for (int i = 0; i < 4; i++)
        nodes[i] = node_start("cluster-enabled yes\ncluster-port %d\n", port_reserve());
    cr_assert_eq(slotctl("create %s %s %s --yes", node_address(nodes[0]), node_address(nodes[1]),
                     node_address(nodes[2])),
        0, "%s", slotctl_output);
    cr_expect_eq(slotctl("-p %d add %s --yes", node_port(nodes[0]), node_address(nodes[3])), 0,
        "%s", slotctl_output);
}

TEST_BOTH(console_batch, create_and_add_with_cluster_ports)

/* Starts the node when slotctl waits for it. */
static void launch_while_awaited(struct node *node, const char *command)
{
    const char *output = scratch_path("output");
    int status;
    file_write_text(output, "");
    pid_t pid = slotctl_start(output, command);
    wait_until(10000, strstr(file_read(output, NULL), node_address(node)) != NULL);
    node_launch(node);
    cr_assert_eq(waitpid(pid, &status, 0), pid);
    cr_expect_eq(status, 0, "%s", file_read(output, NULL));
}

static void nodes_that_announce_a_host_name_are_joined(void)
{
    struct cluster *cluster = cluster_start_nodes(4, 0, "cluster-announce-ip localhost\n");
    struct node **nodes = cluster->nodes;
    cr_assert_eq(slotctl("--yes create %s %s %s", node_address(nodes[0]), node_address(nodes[1]),
                     node_address(nodes[2])),
        0, "%s", slotctl_output);
    cr_expect_eq(slotctl("-p %d --yes add %s", node_port(nodes[0]), node_address(nodes[3])), 0,
        "%s", slotctl_output);
}

TEST_BOTH(console_batch, nodes_that_announce_a_host_name_are_joined, CASE_TEST)

Test(console_batch, create_and_add_wait_for_nodes_that_start)
{
    struct node *nodes[4];
    for (int i = 0; i < 4; i++)
        nodes[i] = node_prepare("cluster-enabled yes\n");
    node_launch(nodes[1]);
    node_launch(nodes[2]);
    launch_while_awaited(nodes[0], scratch_printf("create %s %s %s --yes", node_address(nodes[0]),
                                       node_address(nodes[1]), node_address(nodes[2])));
    launch_while_awaited(nodes[3],
        scratch_printf("-p %d add %s --yes", node_port(nodes[0]), node_address(nodes[3])));
}

Test(console_batch, create_refuses_keys_and_few_nodes)
{
    struct cluster *cluster = cluster_start_nodes(3, 0, "%s", "");
    const char *addresses = "";
    for (int i = 0; i < 3; i++)
        addresses = scratch_printf("%s %s", addresses, node_address(cluster->nodes[i]));
    cr_expect_eq(slotctl("create%s --replicas 1 --yes", addresses), 1);
    cr_expect(slotctl_printed("specify at least 6 nodes"), "%s", slotctl_output);
    cr_expect_eq(slotctl("create %s %s %s --yes", node_address(cluster->nodes[0]),
                     node_address(cluster->nodes[1]), node_address(cluster->nodes[1])),
        1);
    cr_expect(slotctl_printed("twice"), "%s", slotctl_output);
    cr_expect_eq(slotctl("create nonsense --yes"), 2);
    cr_expect_eq(slotctl("create%s localhost:%d --yes", addresses, port_reserve()), 1);
    cr_expect(slotctl_printed("refused"), "%s", slotctl_output);
}

/* --- nodes that hang --- */

/* A command that waited for the node would be killed, and have none of these exit codes. */
Test(console_batch, a_hanging_node_hangs_nothing)
{
    struct cluster *cluster = cluster_start(3, 0, "cluster-node-timeout 20000\n");
    int port = cluster_first_port(cluster);
    node_pause(cluster->nodes[1]);
    json_t *status = slotctl_json(1, "-p %d status", port);
    cr_expect_str_eq(slotctl_json_text(status, "verdict"), "FAIL", "%s", slotctl_output);
    json_decref(status);
    cr_expect_eq(slotctl("-p %d check", port), 1);
    cr_expect(slotctl_printed("doesn't answer"), "%s", slotctl_output);
    cr_expect_eq(slotctl("-p %d status --timeout 0.5", node_port(cluster->nodes[1])), 3, "%s",
        slotctl_output);
    cr_expect_eq(slotctl("-p %d --timeout 0.5 exec PING", node_port(cluster->nodes[1])), 3, "%s",
        slotctl_output);
    cr_expect(slotctl_printed("no answer to PING within 0.5 s"), "%s", slotctl_output);
    cr_expect_eq(slotctl("-p %d wait ok --timeout 1", port), 1, "%s", slotctl_output);
    node_resume(cluster->nodes[1]);
    cr_expect_eq(slotctl("-p %d wait ok --timeout 20", port), 0, "%s", slotctl_output);
}

Test(console_batch, no_connection_is_3)
{
    int port = port_reserve();
    cr_expect_eq(slotctl("-p %d status", port), 3, "%s", slotctl_output);
    cr_expect(slotctl_printed("refused"), "%s", slotctl_output);
    cr_expect_eq(slotctl("-p %d exec PING", port), 3, "%s", slotctl_output);
    json_t *json = slotctl_json(3, "-p %d check", port);
    cr_expect(strstr(slotctl_json_text(json, "error"), "refused") != NULL, "%s", slotctl_output);
    json_decref(json);
}

/* Starts a process that listens on the port and sends the same answer to every request. */
static pid_t start_other_server(int port, const char *answer)
{
    struct sockaddr_in to = { .sin_family = AF_INET, .sin_port = htons((uint16_t)port) };
    to.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    int on = 1, listener = socket(AF_INET, SOCK_STREAM, 0);
    setsockopt(listener, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on);
    cr_assert_eq(bind(listener, (struct sockaddr *)&to, sizeof to), 0);
    cr_assert_eq(listen(listener, 8), 0);
    pid_t pid = fork();
    if (pid == 0) {
        prctl(PR_SET_PDEATHSIG, SIGKILL);
        for (;;) {
            char asked[4096];
            int connection = accept(listener, NULL, NULL);
            if (read(connection, asked, sizeof asked) <= 0 ||
                write(connection, answer, strlen(answer)) < 0)
                close(connection);
        }
    }
    close(listener);
    return pid;
}

/* Other servers must not be taken for a node, whatever they answer, and must not crash slotctl. */
Test(console_batch, other_servers_are_no_nodes)
{
    static const char *const answers[] = {
        "HTTP/1.1 400 Bad Request\r\n\r\n",
        "+OK\r\n+OK\r\n+OK\r\n+OK\r\n+OK\r\n+OK\r\n",
        "*100000000\r\n",
        "$5\r\nhello\r\n$5\r\nhello\r\n$5\r\nhello\r\n$5\r\nhello\r\n",
        "-ERR no\r\n-ERR no\r\n-ERR no\r\n-ERR no\r\n",
        "*1\r\n*1\r\n*1\r\n*1\r\n*1\r\n*1\r\n*1\r\n*1\r\n*1\r\n*1\r\n",
        "",
    };
    for (size_t i = 0; i < sizeof answers / sizeof *answers; i++) {
        int port = port_reserve();
        pid_t server = start_other_server(port, answers[i]);
        int code = slotctl("-p %d --timeout 1 status", port);
        cr_expect_eq(code, 3, "\"%s\": exit code %d: %s", answers[i], code, slotctl_output);
        cr_expect_not(slotctl_printed("refused"), "%s", slotctl_output);
        kill(server, SIGKILL);
        waitpid(server, NULL, 0);
    }
}

/* A node in protected mode answers this way before it reads anything. Without other hosts, no real
 * node can be made to do it. */
Test(console_batch, protected_mode_is_named)
{
    int port = port_reserve();
    pid_t server = start_other_server(port,
        "-DENIED Redis is running in protected mode because no password is set. In this mode\r\n");
    static const char *const logins[] = { "", "-a secret" };
    for (int i = 0; i < 2; i++) {
        cr_expect_eq(slotctl("-p %d %s status", port, logins[i]), 3, "%s", slotctl_output);
        cr_expect(slotctl_printed(scratch_printf("%d: DENIED Redis is running in protected mode "
                                                 "because no password is set\n",
                      port)),
            "%s", slotctl_output);
    }
    kill(server, SIGKILL);
    waitpid(server, NULL, 0);
}

/* --- exec --- */

/* A node's reply can't control the terminal, here to change its title. */
static void expect_no_raw_text(int port)
{
    static const char *const commands[] = { "exec", "call" };
    const char *error = "EVAL 'return redis.error_reply(\"ERR \\27]0;x\\7\")' 0";
    for (int i = 0; i < 2; i++) {
        cr_expect_eq(
            slotctl("-p %d --yes %s %s", port, commands[i], error), 1, "%s", slotctl_output);
        cr_expect(slotctl_printed("ERR ?]0;x?"), "%s", slotctl_output);
        cr_expect_not(slotctl_printed("\033]"), "%s", commands[i]);
    }
    json_t *json = slotctl_json(1, "-p %d --yes exec %s", port, error);
    cr_expect_not_null(
        strstr(slotctl_json_text(json_object_get(json, "reply"), "error"), "ERR \033]0;x\a"));
    json_decref(json);
    int code = shell_run(SLOTCTL_LIMIT_MS, &slotctl_output,
        "LIST='return {redis.error_reply(\"ERR \\27]0;x\\7\"), "
        "redis.status_reply(\"\\27]0;y\\7\")}' "
        "script -qec '\"%s\" -p %d --yes exec EVAL \"$LIST\" 0' /dev/null",
        console_path(), port);
    cr_expect_eq(code, 0, "%s", slotctl_output);
    cr_expect(slotctl_printed("1) (error) ERR ?]0;x?\r\n2) ?]0;y?\r\n"), "%s", slotctl_output);

    /* JSON has the whole text, but no control character: U+009B begins an escape sequence. */
    cr_expect_eq(slotctl("-p %d --json exec ECHO '\302\23331m|\302\237\302\240|\177|"
                         "\342\200\247\342\200\250\342\200\251\342\200\252'",
                     port),
        0, "%s", slotctl_output);
    cr_expect(slotctl_printed("\"\\u009b31m|\\u009f\302\240|\\u007f|"
                              "\342\200\247\\u2028\\u2029\342\200\252\""),
        "%s", slotctl_output);
}

Test(console_batch, exec_follows_redirects)
{
    struct cluster *cluster = cluster_start(3, 0, "%s", "");
    int port = cluster_first_port(cluster);
    for (int i = 0; i < 20; i++) {
        cr_assert_eq(
            slotctl("-p %d exec SET key:%d 'value %d'", port, i, i), 0, "%s", slotctl_output);
        cr_expect_str_eq(slotctl_output, "OK\n");
        cr_assert_eq(slotctl("-p %d exec GET key:%d", port, i), 0, "%s", slotctl_output);
        cr_expect_str_eq(slotctl_output, scratch_printf("value %d\n", i));
    }
    cr_expect_eq(slotctl("-p %d exec GET nothing", port), 0);
    cr_expect_str_eq(slotctl_output, "\n");
    cr_expect_eq(slotctl("-p %d exec INCR key:1", port), 1);
    cr_expect(slotctl_printed("ERR value is not an integer"), "%s", slotctl_output);
    cr_expect_eq(slotctl("-p %d exec SUBSCRIBE news", port), 2);
    cr_expect_eq(slotctl("-p %d exec HELLO 3", port), 2, "%s", slotctl_output);
    cr_expect_eq(slotctl("-p %d exec CLIENT REPLY OFF", port), 2, "%s", slotctl_output);
    cr_expect_eq(
        slotctl("-p %d exec ECHO --dry-run --yes", port), 2, "it isn't meant as an argument");
    cr_expect_eq(slotctl("-p %d exec -- ECHO --dry-run", port), 0);
    cr_expect_eq(slotctl("-p %d exec ECHO --json", port), 0);
    cr_expect_str_eq(slotctl_output, "--json\n", "behind exec all words belong to the command");
    json_t *json = slotctl_json(0, "-p %d exec COMMAND COUNT", port);
    cr_expect_gt(json_integer_value(json_object_get(json, "reply")), 50);
    json_decref(json);
    json = slotctl_json(1, "-p %d exec NOSUCHCOMMAND", port);
    cr_expect(
        strstr(slotctl_json_text(json, "error"), "unknown command") != NULL, "%s", slotctl_output);
    json_decref(json);

    expect_no_raw_text(port);

    /* ASK: the key has moved to the target, but the slot hasn't yet. */
    unsigned slot = slot_of_key(BYTES("{y}"));
    struct node *source = cluster_owner_of_slot(cluster, slot);
    struct node *target = source == cluster->nodes[2] ? cluster->nodes[1] : cluster->nodes[2];
    node_expect(target, "OK", "CLUSTER SETSLOT %u IMPORTING %s", slot, node_id(source));
    node_expect(source, "OK", "CLUSTER SETSLOT %u MIGRATING %s", slot, node_id(target));
    cr_expect_eq(slotctl("-p %d exec SET {y} there", node_port(source)), 0, "%s", slotctl_output);
    cr_expect_eq(slotctl("-p %d exec GET {y}", node_port(source)), 0, "%s", slotctl_output);
    cr_expect_str_eq(slotctl_output, "there\n");
}

Test(console_batch, passwords)
{
    struct cluster *cluster = cluster_start_nodes(3, 0, "%s", "");
    int port = cluster_first_port(cluster);
    cluster_form(cluster, CLUSTER_BY_COMMANDS);
    cluster_fill(cluster, "key:", 500);
    for (int i = 0; i < cluster->count; i++)
        node_expect(cluster->nodes[i], "OK", "CONFIG SET masterauth secret requirepass secret");
    cr_expect_eq(slotctl("-p %d exec GET key:1", port), 1, "%s", slotctl_output);
    cr_expect(slotctl_printed("NOAUTH"), "%s", slotctl_output);
    cr_expect_eq(slotctl("-p %d status", port), 3, "%s", slotctl_output);
    cr_expect_eq(slotctl("-p %d -a wrong status", port), 3, "%s", slotctl_output);
    cr_expect(slotctl_printed("WRONGPASS"), "%s", slotctl_output);
    cr_expect_eq(slotctl("-p %d -a secret exec GET key:1", port), 0, "%s", slotctl_output);
    cr_expect_eq(slotctl("-u redis://:secret@127.0.0.1:%d status", port), 0, "%s", slotctl_output);
    cr_expect_eq(
        shell_run(SLOTCTL_LIMIT_MS, &slotctl_output,
            "SLOTCTL_AUTH=secret '%s' -p %d --user default reshard --to %s --slots 300 --yes",
            console_path(), port, node_id(cluster->nodes[1])),
        0, "%s", slotctl_output);
    cr_expect(slotctl_printed("300 slots with"), "%s", slotctl_output);

    for (int i = 0; i < cluster->count; i++)
        node_expect(cluster->nodes[i], "OK", "ACL SETUSER operator on nopass ~* &* +@all");
    cr_expect_eq(slotctl("-p %d --user operator exec ACL WHOAMI", port), 0, "%s", slotctl_output);
    cr_expect(slotctl_printed("operator"), "%s", slotctl_output);
    cr_expect_eq(slotctl("-p %d --user operator reshard --to %s --slots 300 --yes", port,
                     node_id(cluster->nodes[2])),
        0, "%s", slotctl_output);
}

/* --- batch files --- */

static const char *write_script(const char *text)
{
    const char *path = scratch_path("script");
    FILE *file = fopen(path, "w");
    cr_assert_not_null(file);
    cr_assert_geq(fputs(text, file), 0);
    cr_assert_eq(fclose(file), 0);
    return path;
}

static pid_t batch_pid;

/* Starts a batch that reads its lines from the returned pipe, and writes to batch.out. */
static FILE *start_batch(int port)
{
    const char *path = scratch_path("lines");
    cr_assert_eq(mkfifo(path, 0600), 0);
    batch_pid = slotctl_start(
        scratch_path("batch.out"), scratch_printf("-p %d --yes batch %s", port, path));
    FILE *lines = fopen(path, "we");
    cr_assert_not_null(lines);
    setlinebuf(lines);
    return lines;
}

static bool batch_has_printed(const char *part)
{
    return strstr(file_read(scratch_path("batch.out"), NULL), part) != NULL;
}

static void end_batch(FILE *lines)
{
    fclose(lines);
    waitpid(batch_pid, NULL, 0);
}

Test(console_batch, an_idle_batch_announces_no_change, CASE_TEST)
{
    struct cluster *cluster = cluster_start(1, 1, "repl-diskless-sync-delay 0\n");
    struct node *primary = cluster->nodes[0], *replica = cluster->nodes[1];
    wait_until(20000, node_in_sync(replica, primary));
    FILE *lines = start_batch(node_port(primary));
    fprintf(lines, "failover %d\n", node_port(replica));
    wait_until(20000, batch_has_printed("nodes agree after"));
    wait_until(20000, strstr(node_text(primary, "CLIENT LIST"), "slotctl-changes") == NULL);
    end_batch(lines);
}

Test(console_batch, a_closed_connection_is_no_proof_of_a_shutdown, CASE_TEST)
{
    struct cluster *cluster =
        cluster_start(1, 1, "repl-diskless-sync-delay 0\nshutdown-timeout 600\n");
    struct node *primary = cluster->nodes[0];
    const char *output = scratch_path("output");
    int status;
    wait_until(20000, node_in_sync(cluster->nodes[1], primary));
    node_expect(cluster->nodes[1], "OK", "CLIENT PAUSE 600000 WRITE");
    node_expect(primary, "OK", "SET k v");
    pid_t pid = slotctl_start(
        output, scratch_printf("-p %d --timeout 60 --yes exec SHUTDOWN", node_port(primary)));
    wait_until(20000, node_info(primary, "shutdown_in_milliseconds") != NULL);
    node_text(primary, "CLIENT KILL TYPE normal");
    waitpid(pid, &status, 0);
    const char *text = file_read(output, NULL);
    cr_expect(status != 0 && strstr(text, "a server still answers") != NULL, "%s", text);
}

Test(console_batch, an_idle_batch_reopens_its_connections, CASE_TEST)
{
    struct node *node = cluster_start(1, 0, "cluster-announce-ip 127.0.0.1\n")->nodes[0];
    FILE *lines = start_batch(node_port(node));
    fprintf(lines, "exec ECHO first\n");
    wait_until(20000, batch_has_printed("first"));
    node_text(node, "CLIENT KILL TYPE normal");
    fprintf(lines, "exec INCRBY k 4711\n");
    end_batch(lines);
    node_expect(node, "4711", "GET k");
}

Test(console_batch, backup_warns_of_a_loss_since_an_earlier_line, CASE_TEST)
{
    struct cluster *cluster = cluster_start(2, 0, "repl-diskless-sync-delay 0\n");
    cluster_fill(cluster, "k", 2000);
    FILE *lines = start_batch(node_port(cluster->nodes[0]));
    fprintf(lines, "backup %s\n", scratch_path("first"));
    wait_until(20000, batch_has_printed("saved 2,000 keys"));
    node_kill(cluster->nodes[1]);
    node_restart(cluster->nodes[1]);
    cluster_wait_ok(cluster, 20000);
    fprintf(lines, "backup %s\n", scratch_path("second"));
    end_batch(lines);
    cr_expect(batch_has_printed("Keep your earlier backups"));
}

Test(console_batch, batch_files)
{
    struct cluster *cluster = cluster_start(3, 0, "%s", "");
    int port = cluster_first_port(cluster);
    const char *good = write_script("# a comment\n"
                                    "\n"
                                    "exec SET greeting \"hello \\\"you\\\"\"\n"
                                    "   exec SET 'it''\n");
    cr_expect_eq(slotctl("-p %d batch %s", port, good), 2, "%s", slotctl_output);
    cr_expect(slotctl_printed("script:4: "), "the quote of line 4: %s", slotctl_output);
    cr_expect_eq(slotctl("-p %d exec EXISTS greeting", port), 0);
    cr_expect_str_eq(slotctl_output, "0\n", "no line runs if one is wrong");
    cr_expect_eq(shell_run(SLOTCTL_LIMIT_MS, &slotctl_output, "cat %s | '%s' -p %d batch -", good,
                     console_path(), port),
        2, "%s", slotctl_output);
    cr_expect_eq(slotctl("-p %d exec GET greeting", port), 0);
    cr_expect_str_eq(slotctl_output, "hello \"you\"\n");
    static const char *const typos[] = { "statsu", "reshard --too 1", "failover", "config sett a b",
        "config set a", "reshard --slots 1", "reshard --to 1 --slots x",
        "reshard --to 1 --range 9-x", "rebalance --by x", "rebalance --watch", "wait okay", "fix x",
        "fix --accept-loss x", "failover 1 --force --takeover", "resume x", "resume --back",
        "create a:1 --replicas x", "tls on --port-offset x", "up --dir a --nodes x", "down",
        "restore a --replace --missing", "import a:1 --from-database x", "batch a" };
    for (size_t i = 0; i < sizeof typos / sizeof *typos; i++) {
        const char *script = write_script(scratch_printf("exec DEL greeting\n%s\n", typos[i]));
        cr_expect_eq(slotctl("-p %d --yes batch %s", port, script), 2, "%s", slotctl_output);
        cr_expect(slotctl_printed("script:2: "), "%s", slotctl_output);
        cr_expect(slotctl_printed("no line was run"), "%s", slotctl_output);
    }
    cr_expect_eq(slotctl("-p %d exec EXISTS greeting", port), 0);
    cr_expect_str_eq(slotctl_output, "1\n");

    const char *bad = write_script("exec SET a 1\nexec INCR greeting\nexec SET b 2\n");
    cr_expect_eq(slotctl("-p %d batch %s", port, bad), 1, "%s", slotctl_output);
    cr_expect(slotctl_printed("script:2: "), "%s", slotctl_output);
    cr_expect_eq(slotctl("-p %d exec EXISTS b", port), 0);
    cr_expect_str_eq(slotctl_output, "0\n", "it stopped at the first failure");
    const char *worse = write_script("exec INCR greeting\nexec SET b 2\nexec GET b\nexec NOSUCH\n");
    cr_expect_eq(slotctl("-p %d batch --keep-going %s", port, worse), 1,
        "the first failure's code: %s", slotctl_output);
    cr_expect(slotctl_printed("script:4: "), "%s", slotctl_output);
    cr_expect(slotctl_printed("2 of 4 commands failed"), "%s", slotctl_output);
    cr_expect_eq(slotctl("-p %d exec GET b", port), 0);
    cr_expect_str_eq(slotctl_output, "2\n");

    bad = write_script("exec SET a 1\nexec INCR greeting\nexec SET b 2\n");
    json_t *json = slotctl_json(1, "-p %d batch %s", port, bad);
    cr_expect_eq(json_array_size(json_object_get(json, "results")), 2);
    cr_expect(strstr(slotctl_json_text(json, "error"), "script:2: ") != NULL, "%s", slotctl_output);
    json_decref(json);

    cr_expect_eq(
        shell_run(SLOTCTL_LIMIT_MS, &slotctl_output,
            "printf 'exec SET c 3\\nexec GET c' | '%s' -p %d batch -", console_path(), port),
        0, "%s", slotctl_output);
    cr_expect_str_eq(slotctl_output, "OK\n3\n");
    const char *change =
        write_script(scratch_printf("reshard --to %s --slots 1\n", node_id(cluster->nodes[0])));
    cr_expect_eq(slotctl("-p %d batch %s", port, change), 4, "%s", slotctl_output);
    cr_expect_eq(slotctl("-p %d --yes batch %s", port, change), 0, "%s", slotctl_output);
    cr_expect_eq(
        slotctl("-p %d batch %s", port, write_script("status -p 1\n")), 2, "%s", slotctl_output);
    cr_expect(slotctl_printed("can't change the connection"), "%s", slotctl_output);
    cr_expect_eq(
        slotctl("-p %d --user default batch %s", port, write_script("status --user default\n")), 0,
        "the connection stays the same: %s", slotctl_output);
    cr_expect_eq(slotctl("-p %d batch /no/such/file", port), 2, "%s", slotctl_output);
}

Test(console_batch, a_line_with_json_prints_its_own_document)
{
    struct node *node = node_start_owner("");
    const char *script = write_script("exec --json INCR a\nexec INCR a\n");
    cr_expect_eq(slotctl("-p %d batch --keep-going %s", node_port(node), script), 0);
    cr_expect_str_eq(slotctl_output,
        scratch_printf("{\n  \"version\": 1,\n  \"node\": \"%s\",\n  \"reply\": 1,\n"
                       "  \"exit_code\": 0\n}\n2\n",
            node_address(node)));
    json_decref(slotctl_json(0, "-p %d batch %s", node_port(node), script)); /* only one */
}

Test(console_batch, lines_run_no_password_command)
{
    const char *mark = scratch_path("ran");
    const char *script =
        write_script(scratch_printf("status --password-command 'touch %s; echo x'\n", mark));
    cr_expect_eq(slotctl("-p %d --read-only --dry-run batch %s", port_reserve(), script), 2, "%s",
        slotctl_output);
    cr_expect_neq(access(mark, F_OK), 0);
}

/* The rest of a line with a zero byte would be missing, so the command could be about another
 * key. */
Test(console_batch, lines_with_zero_bytes_do_not_run)
{
    static const char *const lines[] = { "exec DEL abc\\0def", "exec DEL \"abc\\\\x00def\"" };
    int port = node_port(node_start_owner(""));
    cr_assert_eq(slotctl("-p %d exec SET abc 1", port), 0);
    for (int i = 0; i < 2; i++) {
        int code = shell_run(SLOTCTL_LIMIT_MS, &slotctl_output,
            "printf '%s\\n' | '%s' -p %d batch -", lines[i], console_path(), port);
        cr_expect_eq(code, 2, "%s", slotctl_output);
        cr_expect(slotctl_printed("NUL byte"), "%s", slotctl_output);
    }
    cr_expect_eq(slotctl("-p %d exec EXISTS abc", port), 0);
    cr_expect_str_eq(slotctl_output, "1\n");
}

/* Each command goes to the node that has its key, so a transaction would fall apart. */
Test(console_batch, commands_for_a_connection_are_refused)
{
    static const char *const lines[] = { "exec MULTI", "exec WATCH a", "exec select 1",
        "call MULTI", "call SUBSCRIBE news", "exec MONITOR", "exec AUTH ann word",
        "exec client reply skip", "exec WAIT 1 10", "exec WAITAOF 0 1 10", "exec UNSUBSCRIBE a b",
        "exec SCRIPT DEBUG yes" };
    int port = node_port(node_start_owner(""));
    for (size_t i = 0; i < sizeof lines / sizeof *lines; i++) {
        const char *script = write_script(scratch_printf("exec SET a 1\n%s\n", lines[i]));
        cr_expect_eq(slotctl("-p %d --yes batch %s", port, script), 2, "%s", slotctl_output);
        cr_expect(slotctl_printed("no line was run"), "%s: %s", lines[i], slotctl_output);
        cr_expect(slotctl_printed("redis-cli"), "%s: %s", lines[i], slotctl_output);
    }
}

Test(console_batch, keep_going_stops_at_an_invalid_line)
{
    static const char *const lines[] = { "exec SELECT 1", "exec MULTI", "exec 'MULTI", "statsu" };
    struct node *node = node_start_owner("");
    for (size_t i = 0; i < sizeof lines / sizeof *lines; i++) {
        node_expect(node, "OK", "SET a 1");
        const char *script =
            write_script(scratch_printf("exec INCR a\n%s\nexec FLUSHDB\n", lines[i]));
        const char *batch = scratch_printf("-p %d --yes batch --keep-going", node_port(node));
        cr_expect_eq(slotctl("%s %s", batch, script), 2, "%s", slotctl_output);
        cr_expect(slotctl_printed("no line was run"), "%s", slotctl_output);
        node_expect(node, "1", "GET a");
        cr_expect_eq(shell_run(SLOTCTL_LIMIT_MS, &slotctl_output, "cat %s | '%s' %s -", script,
                         console_path(), batch),
            2, "%s", slotctl_output);
        node_expect(node, "2", "GET a");
    }
    cr_expect(slotctl_printed("unknown command \"statsu\"; did you mean \"status\"?"), "%s",
        slotctl_output);
}

/* Commands that may change more than the keys that they name run only if the user confirms them: in
 * exec and call, with --json, and in batch files. */
static void expect_confirmation(int port, const char *command, bool asks)
{
    static const char *const ways[] = { "'%s' -p %d exec %s", "'%s' -p %d call %s",
        "'%s' -p %d --json exec %s", "'%s' -p %d batch - <<<\"exec %s\"" };
    for (size_t i = 0; i < sizeof ways / sizeof *ways; i++) {
        int code =
            shell_run(SLOTCTL_LIMIT_MS, &slotctl_output, ways[i], console_path(), port, command);
        cr_expect_eq(
            code, asks ? 4 : 0, "%s %s: exit code %d: %s", ways[i], command, code, slotctl_output);
        cr_expect(!asks || slotctl_printed("--yes"), "%s", slotctl_output);
    }
}

static void only_confirmed_commands_change_everything(void)
{
    int port = node_port(node_start_owner(""));
    expect_confirmation(port, "SET a 1", false);
    expect_confirmation(port, "INCR a", false);
    expect_confirmation(port, "ZUNIONSTORE {a}b 1 {a}c", false);
    expect_confirmation(port, "EVAL_RO 'return 1' 0", true);
    expect_confirmation(port, "ACL LOG", false);
    expect_confirmation(port, "PUBLISH news hello", false);
    expect_confirmation(port, "FLUSHALL", true);
    expect_confirmation(port, "flushdb async", true);
    expect_confirmation(port, "EVAL 'return redis.call([[FLUSHALL]])' 0", true);
    expect_confirmation(port, "EVAL 'return redis.call([[FLUSHALL]])' 1 a", true);
    expect_confirmation(port, "FCALL clean 0", true);
    cr_expect_eq(slotctl("-p %d exec FCALL_RO clean 0", port), 4, "%s", slotctl_output);
    cr_expect_eq(slotctl("-p %d exec EVALSHA_RO 0 0", port), 4, "%s", slotctl_output);
    expect_confirmation(port, "CONFIG SET maxmemory 1gb", true);
    expect_confirmation(port, "ACL LOG RESET", true);
    expect_confirmation(port, "SCRIPT FLUSH", true);
    slotctl("-p %d batch --keep-going %s", port,
        write_script("exec CONFIG x\nexec CONFIG SET maxmemory 1\n"));
    cr_expect(slotctl_printed(":2: nothing was changed"), "%s", slotctl_output);
    cr_expect_eq(slotctl("-p %d exec GET a", port), 0);
    cr_expect_str_eq(slotctl_output, "5\n");
    cr_expect_eq(slotctl("-p %d --yes exec FLUSHALL", port), 0, "%s", slotctl_output);
    cr_expect_eq(slotctl("-p %d exec DBSIZE", port), 0);
    cr_expect_str_eq(slotctl_output, "0\n");
    cr_expect_eq(slotctl("-p %d exec SET a 1", port_reserve()), 3, "%s", slotctl_output);
}

TEST_BOTH(console_batch, only_confirmed_commands_change_everything)

/* The rule comes from the flags that a server gives its commands, so it covers newer ones. */
static void newer_commands_follow_the_same_rule(void)
{
    int port = node_port(node_start_owner(""));
    expect_confirmation(port, "HGETEX a FIELDS 1 f", false);
    expect_confirmation(port, "EVAL_RO 'return 1' 0", true);
    expect_confirmation(port, "EVAL 'return 1' 1 a", true);
    expect_confirmation(port, "SCRIPT FLUSH", true);
    expect_confirmation(port, "FLUSHALL", true);
    if (strstr(server_path(), "valkey") == NULL)
        return;
    expect_confirmation(port, "MSETEX 1 b value", false);
    expect_confirmation(port, "CLUSTER FLUSHSLOT 1", true);
    expect_confirmation(port, "CLUSTER CANCELSLOTMIGRATIONS", true);
}

TEST_PEERS(console_batch, newer_commands_follow_the_same_rule)

/* --- usage --- */

Test(console_batch, usage_is_2)
{
    static const struct {
        const char *line, *hint;
    } wrong[] = {
        { "statsu", "did you mean \"status\"?" },
        { "resh", "did you mean \"reshard\"?" },
        { "qwertyuiop", "--help" },
        { "--nonsense", "--help" },
        { "status --nonsense", "status --help" },
        { "exec --version PING", "run slotctl --version" },
        { "status now", "unexpected argument \"now\"" },
        { "-p", "-p must be followed by PORT" },
        { "-p 99999 status", "1 to 65535" },
        { "-u http://x status", "redis://" },
        { "--timeout soon status", "seconds" },
        { "create", "usage: slotctl create" },
        { "failover", "usage: slotctl failover" },
        { "failover 1 --force --takeover", "can't be used together" },
        { "import a:1 --match a --match=b", "--match can be given only once\n" },
        { "restore a --match a --match b", "--match can be given only once\n" },
        { "rebalance --weight 1=0 --weight 2=0", "separate several values with commas" },
        { "config set a b --at 1 --at 2", "separate several values with commas" },
        { "reshard --to 1 --range 0-9 --range 20", "separate several values with commas" },
        { "config frob", "usage: slotctl config" },
        { "call", "usage: slotctl call" },
        { "replace 7001", "usage: slotctl replace" },
        { "rolling", "usage: slotctl rolling" },
        { "wait better", "ok, agreed or synced" },
        { "up", "--dir" },
        { "up --dir x --nodes 5", "--nodes 6" },
        { "batch", "usage: slotctl batch" },
        { "", "terminal" },
        { "--json", "command" },
    };
    for (size_t i = 0; i < sizeof wrong / sizeof *wrong; i++) {
        int code = slotctl("%s", wrong[i].line);
        cr_expect_eq(code, 2, "%s: exit code %d: %s", wrong[i].line, code, slotctl_output);
        cr_expect(slotctl_printed(wrong[i].hint), "%s: %s", wrong[i].line, slotctl_output);
    }
}

Test(console_batch, help_lists_everything)
{
    cr_expect_eq(slotctl("--help"), 0);
    static const char *const names[] = { "status", "check", "create", "add", "remove", "reshard",
        "rebalance", "failover", "wait", "exec", "batch", "up", "down", "exit codes:", "--dry-run",
        "SLOTCTL_AUTH" };
    for (size_t i = 0; i < sizeof names / sizeof *names; i++)
        cr_expect(slotctl_printed(names[i]), "%s is missing in %s", names[i], slotctl_output);
    cr_expect_eq(slotctl("reshard --help"), 0);
    cr_expect(slotctl_printed("--range"), "%s", slotctl_output);
    cr_expect_eq(slotctl("help reshard"), 0, "%s", slotctl_output);
    cr_expect(slotctl_printed("--range"), "%s", slotctl_output);
    cr_expect_eq(slotctl("help"), 0, "%s", slotctl_output);
    cr_expect_eq(slotctl("help reshart"), 2, "%s", slotctl_output);
    cr_expect(slotctl_printed("did you mean \"reshard\"?"), "%s", slotctl_output);
    cr_expect_eq(
        shell_run(SLOTCTL_LIMIT_MS, &slotctl_output,
            "for c in '' status up fix; do %s help $c; done | grep '.\\{81\\}'", console_path()),
        1, "wider than a terminal: %s", slotctl_output);
    cr_expect_eq(slotctl("--version"), 0);
    cr_expect(slotctl_printed("slotctl "), "%s", slotctl_output);
    cr_expect_eq(
        shell_run(SLOTCTL_LIMIT_MS, &slotctl_output, "'%s' --help > /dev/full", console_path()), 1,
        "%s", slotctl_output);
    cr_expect(slotctl_printed("standard output"), "%s", slotctl_output);
}

/* Completion and man page are made from the same rows as the help. */
Test(console_batch, completion_and_man_page)
{
    static const struct {
        const char *words, *offered;
    } lines[] = {
        { "''", "reshard\t" },
        { "-p 7001 ''", "reshard\t" },
        { "reshard ''", "--replace\t" },
        { "rebalance --by ''", "keys\t" },
        { "call --at ''", "replicas\t" },
        { "wait ''", "ok\t" },
        { "fix slots-open ''", "slots-disputed\t" },
        { "batch ''", "@files\n" },
        { "up --dir ''", "@files\n" },
    };
    for (size_t i = 0; i < sizeof lines / sizeof *lines; i++) {
        cr_expect_eq(slotctl("--complete %s", lines[i].words), 0, "%s", slotctl_output);
        cr_expect(slotctl_printed(lines[i].offered), "%s: %s", lines[i].words, slotctl_output);
    }
    cr_expect_eq(slotctl("--complete reshard --to ''"), 0);
    cr_expect_str_eq(slotctl_output, "", "the name of a node isn't known");
    cr_expect_eq(slotctl("--print-man"), 0);
    cr_expect(slotctl_printed(".TH SLOTCTL 1"), "%s", slotctl_output);
    cr_expect(slotctl_printed("\\-\\-replace"), "%s", slotctl_output);
}

/* The batch is longer than one read, so a program that shares the input would get a part of it. */
Test(console_batch, nothing_else_reads_the_input_of_a_batch)
{
    static const char *const ways[] = { "batch -", "batch /dev/stdin",
        "--password-command 'cat >/dev/null; echo word' batch -" };
    struct node *node = node_start_owner(""), *source = node_start("%s", "");
    node_expect(node, "OK", "ACL SETUSER ann on nopass ~* +@all");
    folder_make(scratch_path("slotctl"));
    file_write_text(scratch_printf("%s/slotctl/config", scratch_folder()),
        scratch_printf("[source]\nnodes = %s\nuser = default\n"
                       "password-command = cat >/dev/null; echo word\n",
            node_address(source)));
    setenv("XDG_CONFIG_HOME", scratch_folder(), 1);
    const char *script =
        write_script(scratch_printf("import @source --dry-run\n#%09000d\nexec INCR runs\n", 0));
    const char *run = "(%s; cat %s) | '%s' -p %d --user ann -a word %s";
    for (int i = 0; i < 3; i++) {
        cr_expect_eq(shell_run(SLOTCTL_LIMIT_MS, &slotctl_output, run, ":", script, console_path(),
                         node_port(node), ways[i]),
            0, "%s", slotctl_output);
        node_expect(node, scratch_printf("%d", i + 1), "GET runs");
    }
    cr_expect_eq(shell_run(SLOTCTL_LIMIT_MS, &slotctl_output, run, "echo word", script,
                     console_path(), node_port(node), "--password-file /dev/stdin batch -"),
        0, "%s", slotctl_output);
    node_expect(node, "4", "GET runs");
}

/* The node of `rolling` is a replica, so its command runs at once. */
static int start_cluster_for_rolling(struct node **primary, int *replica_port)
{
    struct cluster *cluster = cluster_start(3, 1, "%s", "");
    slotctl_wait_clean(cluster);
    *primary = cluster_owner_of_key(cluster, "a");
    *replica_port = node_port(cluster->nodes[cluster->count - 1]);
    return cluster_first_port(cluster);
}

Test(console_batch, rolling_refuses_a_command_for_a_host_with_several_nodes)
{
    struct node *primary;
    int replica, port = start_cluster_for_rolling(&primary, &replica);
    cr_expect_eq(slotctl("-p %d -n rolling --at %d echo {host}", port, replica), 2);
    cr_expect(slotctl_printed("have the same host"), "%s", slotctl_output);
    cr_expect_eq(slotctl("-p %d -n rolling --at %d echo {host}:{port}", port, replica), 0, "%s",
        slotctl_output);
}

Test(console_batch, rolling_commands_do_not_read_the_batch)
{
    struct node *primary;
    int replica, port = start_cluster_for_rolling(&primary, &replica);
    const char *script = write_script(scratch_printf(
        "rolling --at %d -- sh -c 'cat >/dev/null; false'\n#%09000d\nexec SET a 1\n", replica, 0));
    cr_expect_eq(
        slotctl("-p %d --yes batch --keep-going - <%s", port, script), 1, "%s", slotctl_output);
    cr_expect(slotctl_printed("sh exited with code 1"), "%s", slotctl_output);
    node_expect(primary, "1", "EXISTS a");
}

/* The signal is postponed until the command has ended, and so arrives outside of the event loop. */
Test(console_batch, an_interrupted_failure_ends_the_batch)
{
    struct node *primary;
    int replica, port = start_cluster_for_rolling(&primary, &replica);
    const char *script =
        write_script(scratch_printf("rolling --no-restart --at %d -- sh -c 'read _ _ _ slotctl _ "
                                    "</proc/$PPID/stat; kill $slotctl; false'\nexec SET a 1\n",
            replica));
    cr_expect_neq(
        slotctl("-p %d --yes batch --keep-going %s", port, script), 0, "%s", slotctl_output);
    cr_expect(slotctl_printed("interrupted"), "%s", slotctl_output);
    node_expect(primary, "0", "EXISTS a");
}

static bool catches_sigterm(pid_t pid)
{
    const char *mask;
    shell_run(SLOTCTL_LIMIT_MS, &mask, "grep SigCgt /proc/%d/status | cut -f2", (int)pid);
    return (strtoull(mask, NULL, 16) >> (SIGTERM - 1) & 1) != 0;
}

Test(console_batch, an_interrupted_success_ends_the_batch)
{
    struct node *node = node_start_owner("");
    const char *output = scratch_path("output");
    const char *recording = scratch_path("a.rec");
    const char *script = write_script(scratch_printf("record %s\nexec SET a 1\n", recording));
    int status;
    pid_t pid = slotctl_start(output, scratch_printf("-p %d batch %s", node_port(node), script));
    wait_until(10000, access(recording, F_OK) == 0 && catches_sigterm(pid));
    kill(pid, SIGTERM);
    cr_assert_eq(waitpid(pid, &status, 0), pid);
    cr_expect_eq(WEXITSTATUS(status), 1, "%s", file_read(output, NULL));
    node_expect(node, "0", "EXISTS a");
}

Test(console_batch, an_unconfirmed_change_ends_the_batch)
{
    struct node *node = node_start_owner("");
    const char *script = write_script("call FLUSHALL\nexec SET a 1\n");
    cr_expect_eq(
        slotctl("-p %d batch --keep-going %s", node_port(node), script), 4, "%s", slotctl_output);
    node_expect(node, "0", "EXISTS a");
}
