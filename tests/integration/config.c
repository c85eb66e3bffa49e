/* Starting with good and bad files (redis.conf, nodes.conf) and command lines, ports that are in
 * use, and CONFIG SET and REWRITE. */
#include "tests/support/cluster.h"
#include "tests/support/file.h"
#include "tests/support/raw.h"
#include "tests/support/scratch.h"
#include "tests/support/shell.h"
#include "tests/support/wait.h"
#include <limits.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <stdlib.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

TestSuite(config, .init = nodes_begin, .fini = nodes_end, .timeout = 60);

/* The log names the file, the line number and the directive. */
Test(config, wrong_directive_is_reported_with_its_line)
{
    static const char *const lines[] = {
        "no-such-directive yes",
        "port many",
        "port 70000",
        "appendonly maybe",
        "appendfsync sometimes",
        "cluster-node-timeout -5",
        "save 10",
        "loglevel shouting",
        "cluster-config-file \"unbalanced",
        "port 1 2",
    };
    for (size_t i = 0; i < sizeof(lines) / sizeof(*lines); i++) {
        struct node *node = node_prepare("# one\n\n%s\nhz 10\n", lines[i]);
        const char *log = node_expect_refusal(node, "");
        const char *word = scratch_copy(lines[i], strcspn(lines[i], " "));
        cr_expect_not_null(strstr(log, word), "%s is not named in:\n%s", word, log);
        cr_expect(strstr(log, "line 6") != NULL || strstr(log, "redis.conf:6") != NULL,
            "%s: line 6 is not named in:\n%s", lines[i], log);
        if (server_is_slotd())
            cr_expect_not_null(
                strstr(log, "redis.conf"), "%s: no file named in:\n%s", lines[i], log);
    }
}

Test(config, modules_are_refused)
{
    struct node *node = node_prepare("loadmodule /usr/lib/some.so\n");
    const char *log = node_expect_refusal(node, "");
    if (server_is_slotd())
        cr_expect_not_null(strstr(log, "slotd does not support modules"), "%s", log);
}

/* Clients use the new names. The AOF and replicas get the original ones. */
Test(config, rename_command_applies_only_to_clients)
{
    const char *lines = "rename-command KEYS \"\"\nrename-command SET put\n"
                        "rename-command DEL \"\"\nrename-command config \"s3cret\"\n";
    struct node *node = node_start("appendonly yes\n%s", lines);
    node_expect(node, "-ERR unknown command 'KEYS', with args beginning with: '*' ", "KEYS *");
    node_expect(node, "-ERR unknown command 'SET', with args beginning with: 'a' 'b' ", "SET a b");
    node_expect(node, "OK", "put a b");
    node_expect(node, "-ERR wrong number of arguments for 'set' command", "PUT a");
    node_expect(node, "[maxmemory, 0]", "S3CRET GET maxmemory");
    node_expect(node, "-ERR unknown subcommand 'x'. Try S3CRET HELP.", "s3cret x");
    node_expect(node, "[]", "COMMAND LIST FILTERBY pattern keys");
    node_expect(node, "[set]", "COMMAND LIST FILTERBY pattern set");
    node_expect(node, "[(nil)]", "COMMAND INFO keys");
    node_expect(node, "OK", "put gone v PX 1");
    wait_until(5000, strcmp(node_text(node, "EXISTS gone"), "0") == 0);
    /* The server writes a DEL of its own here, with which redis-server would not start again. */
    if (server_is_slotd()) {
        struct node *replica = node_start("replicaof 127.0.0.1 %d\n%s", node_port(node), lines);
        wait_until(10000, node_in_sync(replica, node));
        node_expect(node, "OK", "put c d PX 1");
        node_expect(node, "OK", "put e f");
        wait_until(10000, strcmp(node_text(replica, "GET e"), "f") == 0);
        node_stop(node);
        node_restart(node);
        node_expect(node, "b", "GET a");
        node_expect(node, "0", "EXISTS gone c");
    }
    static const char *const wrong[] = { "rename-command NOSUCH x", "rename-command GET SET",
        "rename-command GET", "rename-command GET \"\" more" };
    for (size_t i = 0; i < sizeof(wrong) / sizeof(*wrong); i++) {
        const char *log = node_expect_refusal(node_prepare("%s\n", wrong[i]), "");
        cr_expect_not_null(strstr(log, wrong[i]), "%s is not shown in:\n%s", wrong[i], log);
    }
    node_expect_refusal(node_prepare("rename-command PING p\nrename-command SET ping\n"),
        "reserved for replication");
}

/* People hide commands behind long random names. */
Test(config, command_may_be_renamed_twice_and_to_any_name)
{
    const char *name = "0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef|x";
    struct node *node = node_start("rename-command GET first\nrename-command first \"%s\"\n", name);
    node_expect(node, "OK", "SET a b");
    node_expect(node, "b", "%s a", name);
    node_expect(node, "-ERR unknown command 'GET'*", "GET a");
    node_expect(node, "-ERR unknown command 'first'*", "first a");
}

Test(config, acl_rules_refuse_a_new_name_that_an_aclfile_could_not_hold)
{
    struct node *node = node_start("rename-command CONFIG \"my config\"\n");
    node_expect(node, "-ERR*", "ACL SETUSER app %s", "-my config");
    node_expect(node, "-ERR*", "ACL SETUSER app %s", "+my config|get");
}

Test(config, acl_rules_use_the_original_names_of_renamed_commands)
{
    struct node *node = node_start("rename-command CONFIG hidden\nrename-command KEYS \"\"\n"
                                   "user app on nopass ~* +@all -keys -config +config|get\n");
    node_expect(node, "OK", "AUTH app any");
    node_expect(node, "[maxmemory, 0]", "hidden GET maxmemory");
    node_expect(node, "-NOPERM*", "hidden SET maxmemory 0");
}

Test(config, command_line_overrides_redis_conf)
{
    struct node *node = node_prepare("maxclients 100\n");
    node_spawn(node, "--maxclients 200 --requirepass 'two words' --appendonly no --save 900 1");
    node_wait_ready(node, 10000);
    node_expect(node, "-NOAUTH Authentication required.", "CONFIG GET maxclients");
    node_expect(node, "OK", "AUTH %s", "two words");
    node_expect(node, "[maxclients, 200]", "CONFIG GET maxclients");
    node_expect(node, "[save, 900 1]", "CONFIG GET save");
}

Test(config, missing_redis_conf_prevents_the_start)
{
    struct node *node = node_prepare("");
    unlink(node_path(node, "redis.conf"));
    const char *log = node_expect_refusal(node, "");
    cr_expect_not_null(strstr(log, "redis.conf"), "%s", log);
}

Test(config, port_in_use_prevents_the_start)
{
    struct node *first = node_start("");
    struct node *second = node_prepare("");
    node_write_config(second, "port %d\nbind 127.0.0.1\n", node_port(first));
    const char *log = node_expect_refusal(second, "");
    cr_expect_not_null(strstr(log, "Address already in use"), "%s", log);
    cr_expect_not_null(strstr(log, scratch_printf("%d", node_port(first))), "%s", log);
}

Test(config, bus_port_in_use_prevents_the_start)
{
    struct node *first = node_start("");
    struct node *second = node_prepare("cluster-enabled yes\ncluster-port %d\n", node_port(first));
    const char *log = node_expect_refusal(second, "");
    cr_expect_not_null(strstr(log, "Address already in use"), "%s", log);
}

/* A second process with the same nodes.conf does not start, until the first has ended. */
Test(config, nodes_conf_is_locked)
{
    struct node *first = node_start("cluster-enabled yes\n");
    struct node *second = node_prepare("cluster-enabled yes\ndir %s\n", node_folder(first));
    const char *log = node_expect_refusal(second, "");
    cr_expect_not_null(strstr(log, "nodes.conf"), "%s", log);
    node_expect(first, "PONG", "PING");
    node_kill(first);
    node_launch(second);
}

/* The log names the file, and the file is left as it is. */
Test(config, damaged_nodes_conf_prevents_the_start)
{
    static const char *const damaged[] = {
        "this is not a node\n",
        "0123456789012345678901234567890123456789 127.0.0.1:7000@17000 myself,master - 0 0 1 "
        "connected 0-99999\nvars currentEpoch 1 lastVoteEpoch 0\n",
        "0123456789012345678901234567890123456789 127.0.0.1:7000@17000 myself,nonsense - 0 0 1 "
        "connected\n",
        "0123456789012345678901234567890123456789 127.0.0.1:7000@17000 master - 0 0 1 connected\n"
        "vars currentEpoch 1 lastVoteEpoch 0\n",
        "0123456789012345678901234567890123456789 127.0.0.1:7000@17000 myself,master\n",
        "vars currentEpoch\n",
    };
    for (size_t i = 0; i < sizeof(damaged) / sizeof(*damaged); i++) {
        struct node *node = node_prepare("cluster-enabled yes\n");
        file_write_text(node_path(node, "nodes.conf"), damaged[i]);
        node_spawn(node, "");
        int status = node_wait_exit(node, 10000);
        cr_expect_neq(status, 0, "damage %zu was accepted", i);
        if (server_is_slotd())
            cr_expect(node_log_has(node, "nodes.conf"), "%s", node_log(node));
        cr_expect_str_eq(file_read(node_path(node, "nodes.conf"), NULL), damaged[i]);
    }
}

/* nodes.conf is written before the node replies: kill -9 right after the reply loses nothing. */
Test(config, nodes_conf_survives_kills)
{
    struct node *node = node_start("cluster-enabled yes\n");
    for (int i = 0; i < 10; i++) {
        node_expect(node, "OK", "CLUSTER ADDSLOTS %d", i * 2);
        node_kill(node);
        node_restart(node);
        const char *expected = scratch_printf("cluster_slots_assigned:%d\r\n", i + 1);
        cr_expect_not_null(strstr(node_text(node, "CLUSTER INFO"), expected));
    }
    cr_expect(wait_for(5000, file_find(node_folder(node), ".tmp") == NULL),
        "a temporary file is left: %s", file_find(node_folder(node), ".tmp"));
}

Test(config, nodes_conf_of_redis_is_read)
{
    struct node *node = node_prepare("cluster-enabled yes\n");
    const char *text = scratch_printf(
        "aaaaaaaaaabbbbbbbbbbccccccccccdddddddddd 127.0.0.1:%d@%d myself,master - 0 0 7 connected "
        "0-101 200 [101->-1111111111222222222233333333334444444444]\n"
        "1111111111222222222233333333334444444444 127.0.0.1:1@10001 master - 0 0 8 connected "
        "300-400\nvars currentEpoch 9 lastVoteEpoch 3\n",
        node_port(node), node_port(node) + 10000);
    file_write_text(node_path(node, "nodes.conf"), text);
    node_launch(node);
    cr_expect_str_eq(node_text(node, "CLUSTER MYID"), "aaaaaaaaaabbbbbbbbbbccccccccccdddddddddd");
    const char *info = node_text(node, "CLUSTER INFO");
    cr_expect_eq(info_number(info, "cluster_current_epoch"), 9);
    cr_expect_eq(info_number(info, "cluster_my_epoch"), 7);
    cr_expect_eq(info_number(info, "cluster_slots_assigned"), 204);
    const char *line = cluster_nodes_line(node, node);
    cr_expect_not_null(
        strstr(line, " 0-101 200 [101->-1111111111222222222233333333334444444444]"), "%s", line);
}

Test(config, config_set_survives_rewrite_and_restart)
{
    struct node *node = node_prepare("# a comment stays\nmaxclients 500\ntimeout 7\n");
    node_launch(node);
    node_expect(node, "OK", "CONFIG SET timeout 11 maxclients 400");
    node_expect(node, "[timeout, 11]", "CONFIG GET timeout");
    node_expect(node, "-ERR *", "CONFIG SET timeout nonsense");
    node_expect(node, "-ERR *", "CONFIG SET timeout 12 no-such-thing 1");
    node_expect(node, "[timeout, 11]", "CONFIG GET timeout");
    node_expect(node, "OK", "CONFIG REWRITE");
    const char *text = file_read(node_path(node, "redis.conf"), NULL);
    cr_expect_not_null(strstr(text, "# a comment stays\n"), "%s", text);
    cr_expect_not_null(strstr(text, "timeout 11\n"), "%s", text);
    cr_expect_not_null(strstr(text, "maxclients 400\n"), "%s", text);
    cr_expect_null(strstr(text, "timeout 7"), "%s", text);
    node_stop(node);
    node_restart(node);
    node_expect(node, "[timeout, 11]", "CONFIG GET timeout");
}

Test(config, unix_socket_works)
{
    struct node *node = node_start("unixsocket node.sock\nunixsocketperm 700\n");
    struct client *client = client_open_unix(node_path(node, "node.sock"));
    client_expect(client, "PONG", "PING");
    client_expect(client, "OK", "SET k v");
    node_expect(node, "v", "GET k");
    struct stat status;
    cr_expect_eq(stat(node_path(node, "node.sock"), &status), 0);
    cr_expect_eq(status.st_mode & 0777, 0700);
    client_close(client);
    node_stop(node);
    cr_expect_not(file_exists(node_path(node, "node.sock")));
}

/* Connections stay. An address that can't be bound changes nothing. */
Test(config, bind_and_port_can_be_changed)
{
    struct node *node = node_start("enable-protected-configs yes\n");
    struct client *client = client_open(node_port(node));
    int port = port_reserve();
    client_expect(client, "PONG", "PING");
    client_expect(client, "OK", "CONFIG SET port %d", port);
    cr_expect_null(raw_open(node_port(node)), "it still listens on the old port");
    struct raw *raw = raw_open(port);
    cr_assert_not_null(raw);
    raw_expect(raw, "+PONG\r\n", "PING");
    raw_close(raw);
    client_expect(client, "OK", "CONFIG SET bind 127.0.0.2");
    cr_expect_null(raw_open(port));
    raw = raw_open_address("127.0.0.2", port);
    cr_assert_not_null(raw);
    raw_expect(raw, "+PONG\r\n", "PING");
    raw_close(raw);
    client_expect(client,
        "-ERR CONFIG SET failed (possibly related to argument 'bind') - Failed to bind to "
        "specified addresses.",
        "CONFIG SET bind 192.0.2.1");
    client_expect(client, "[bind, 127.0.0.2]", "CONFIG GET bind");
    raw = raw_open_address("127.0.0.2", port);
    cr_expect_not_null(raw);
    raw_close(raw);
    client_close(client);
}

Test(config, neither_many_threads_nor_an_unwritable_pidfile_prevent_the_start)
{
    struct node *node = node_start("io-threads 128\npidfile /dev/null/pid\n");
    node_expect(node, "OK", "SET k v");
    cr_expect(node_log_has(node, "Failed to write PID file"));
}

/* With pidfile, logfile and dir, as service scripts use them. */
Test(config, daemonize_starts_a_daemon)
{
    int port = port_reserve();
    const char *folder = scratch_folder();
    file_write_text(scratch_printf("%s/daemon.conf", folder),
        scratch_printf("port %d\nbind 127.0.0.1\ndaemonize yes\npidfile %s/pid\nlogfile %s/log\n"
                       "dir %s\nappendonly yes\n",
            port, folder, folder, folder));
    prctl(PR_SET_CHILD_SUBREAPER, 1); /* so that the daemon can be waited for */
    const char *output;
    int status = shell_run(10000, &output, "'%s' daemon.conf; echo status $?", server_path());
    cr_assert_eq(status, 0);
    cr_expect_not_null(strstr(output, "status 0"), "%s", output);
    const char *path = scratch_printf("%s/pid", folder);
    wait_until(10000, file_exists(path) && file_size(path) > 0);
    int pid = atoi(file_read(path, NULL));
    cr_assert_gt(pid, 1);
    /* A daemon outlives the test's process, so until it has ended no assertion may end the test. */
    struct client *client = client_open(port);
    const char *reply;
    cr_expect(wait_for(
        10000, (reply = client_try(client, "PING")) != NULL && strcmp(reply, "PONG") == 0));
    reply = client_try(client, "SET k v");
    cr_expect(reply != NULL && strcmp(reply, "OK") == 0, "%s", reply);
    file_write_text(scratch_printf("%s/second.conf", folder),
        scratch_printf("include %s/daemon.conf\ndaemonize no\n", folder));
    cr_expect_neq(shell_run(10000, &output, "'%s' second.conf", server_path()), 0, "%s", output);
    cr_expect(file_exists(path), "a second start that failed has removed the pidfile");
    client_try(client, "SHUTDOWN NOSAVE");
    bool gone = wait_for(10000, waitpid(pid, NULL, WNOHANG) == pid);
    if (!gone)
        kill(pid, SIGKILL);
    cr_expect(gone, "SHUTDOWN left process %d", pid);
    cr_expect_not(file_exists(path), "the pidfile is left");
    cr_expect_gt(file_size(scratch_printf("%s/log", folder)), 0);
}

/* Without a password and `bind`, only connections from this machine are accepted. The test can
 * check only that. */
Test(config, protected_mode_accepts_loopback)
{
    struct node *node = node_prepare("");
    node_write_config(node, "port %d\nprotected-mode yes\n", node_port(node));
    node_launch(node);
    node_expect(node, "PONG", "PING");
    node_expect(node, "[protected-mode, yes]", "CONFIG GET protected-mode");
}

Test(config, requirepass_refuses_unauthenticated_clients)
{
    struct node *node = node_start("requirepass secret\n");
    struct raw *raw = raw_open(node_port(node));
    raw_expect(raw, "-NOAUTH Authentication required.\r\n", "GET k");
    raw_expect(raw,
        "-NOAUTH HELLO must be called with the client already authenticated, otherwise the HELLO "
        "AUTH <user> <pass> option can be used to authenticate the client and select the "
        "RESP protocol version at the same time\r\n",
        "HELLO 3");
    raw_expect(
        raw, "-WRONGPASS invalid username-password pair or user is disabled.\r\n", "AUTH wrong");
    raw_expect(raw, "-WRONGPASS invalid username-password pair or user is disabled.\r\n",
        "AUTH nobody secret");
    raw_expect(raw, "+OK\r\n", "AUTH default secret");
    raw_expect(raw, "$-1\r\n", "GET k");
    raw_close(raw);
}

/* The files that Debian installs with Redis 7.0 and 8.0 and Valkey 9.1 work as they are, except for
 * the port and the locations of files. */
Test(config, files_of_debian_start_a_node)
{
    static const char *const files[] = { "/etc/redis/redis.conf",
        "build/peers/redis/root/etc/redis/redis.conf",
        "build/peers/valkey/root/etc/valkey/valkey.conf" };
    int tried = 0;
    for (size_t i = 0; i < sizeof(files) / sizeof(*files); i++) {
        char path[PATH_MAX];
        if (realpath(files[i], path) == NULL || access(path, R_OK) != 0 ||
            (i > 0 && !server_is_slotd()))
            continue;
        struct node *node = node_prepare("");
        /* the folder comes with the package */
        cr_assert_eq(
            shell_run(10000, NULL, "sed '/^dir /d' '%s' >%s", path, node_path(node, "debian.conf")),
            0);
        node_write_config(node,
            "include debian.conf\nport %d\ndir .\ndaemonize no\npidfile \"\"\nlogfile \"\"\n",
            node_port(node));
        node_launch(node);
        node_expect(node, "[tcp-backlog, 511]", "CONFIG GET tcp-backlog");
        node_expect(node, "OK", "SET key value");
        node_expect(node, "OK", "CONFIG REWRITE");
        tried++;
    }
    if (tried == 0)
        cr_skip_test("none of these files is here: `make deps` fetches them");
}

/* Programs copy the configuration from server to server. They know which directives of Redis 7.0
 * can't be set at run time, but not those of later versions. */
Test(config, what_redis_does_not_know_can_be_set)
{
    struct node *node = node_start(""), *redis = node_start_program("redis-server", "");
    redisReply *all = client_command_kept(node_client(node), "CONFIG GET *");
    int unknown = 0;
    for (size_t i = 0; i + 1 < all->elements; i += 2) {
        const char *name = all->element[i]->str, *value = all->element[i + 1]->str;
        if (strcmp(node_text(redis, "CONFIG GET %s", name), "[]") != 0)
            continue;
        unknown++;
        cr_expect_str_eq(node_text(node, "CONFIG SET %s %s", name, value), "OK", "%s", name);
    }
    cr_expect_gt(unknown, 0);
}

/* Redis does the same where its allocator can't defragment. */
Test(config, config_set_refuses_to_defragment)
{
    struct node *node = node_start("");
    node_expect(node, "OK", "CONFIG SET activedefrag no");
    node_expect(node, "-ERR*", "CONFIG SET activedefrag yes");
    node_expect(node, "[activedefrag, no]", "CONFIG GET activedefrag");
}

/* Several parts of the server write fields of INFO. */
Test(config, info_has_each_field_once)
{
    struct node *node = node_start("cluster-enabled yes\n");
    const char *text = node_text(node, "INFO everything");
    for (const char *line = text; (line = strstr(line, "\r\n")) != NULL; line += 2) {
        size_t len = 2 + strcspn(line + 2, ":\r");
        if (line[len] == ':')
            cr_expect_null(strstr(line + len, scratch_printf("%.*s:", (int)len, line)),
                "%.*s twice", (int)len - 2, line + 2);
    }
}

/* Test frameworks start a server only if its version is new enough. */
Test(config, version_option_names_the_version_of_redis)
{
    const char *version;
    cr_expect_eq(shell_run(5000, &version, "'%s' --version", server_path()), 0);
    cr_expect_eq(strncmp(version, "Redis server v=7.0.15 ", 22), 0, "%s", version);
}

/* Seconds until the node's side of a new connection sends a keepalive probe; 0: it never does.
 * Source: Linux, Documentation/networking/proc_net_tcp.rst. */
static long keepalive_of_new_connection(struct node *node)
{
    struct raw *raw = raw_open(node_port(node));
    struct sockaddr_in own;
    cr_assert(getsockname(raw_fd(raw), (struct sockaddr *)&own, &(socklen_t){ sizeof(own) }) == 0);
    FILE *table = fopen("/proc/net/tcp", "r");
    cr_assert_not_null(table);
    long seconds = -1;
    for (char line[256]; seconds < 0 && fgets(line, sizeof(line), table);) {
        unsigned from, to, state, timer;
        unsigned long ticks;
        if (sscanf(line, "%*d: %*x:%x %*x:%x %x %*x:%*x %x:%lx", &from, &to, &state, &timer,
                &ticks) == 5 &&
            (int)from == node_port(node) && to == ntohs(own.sin_port) && state == TCP_ESTABLISHED)
            seconds = timer == 2 ? (long)ticks / sysconf(_SC_CLK_TCK) : 0;
    }
    fclose(table);
    raw_close(raw);
    return seconds;
}

Test(config, tcp_keepalive_applies_to_new_connections)
{
    struct node *node = node_start("tcp-keepalive 1000\n");
    wait_until(10000, (keepalive_of_new_connection(node) + 50) / 100 == 10);
    node_expect(node, "OK", "CONFIG SET tcp-keepalive 100000");
    wait_until(10000, keepalive_of_new_connection(node) / 100 == 327);
    node_expect(node, "OK", "CONFIG SET tcp-keepalive 0");
    wait_until(10000, keepalive_of_new_connection(node) == 0);
}
