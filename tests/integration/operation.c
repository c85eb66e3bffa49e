/* Directives about the process itself: what signals do, supervisors, syslog, the source address of
 * connections, the OOM score, crash reports, CPU lists and others. */
#include "tests/support/cluster.h"
#include "tests/support/file.h"
#include "tests/support/raw.h"
#include "tests/support/scratch.h"
#include "tests/support/shell.h"
#include "tests/support/wait.h"
#include <errno.h>
#include <signal.h>
#include <stddef.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <sys/wait.h>
#include <time.h>

TestSuite(operation, .init = nodes_begin, .fini = nodes_end, .timeout = 60);

/* ---- shutdown-on-sigint, shutdown-on-sigterm ---- */

static int end_by_signal(struct node *node, int number)
{
    kill(node_pid(node), number);
    return node_wait_exit(node, 20000);
}

Test(operation, signals_save_or_not_as_configured)
{
    static const struct {
        const char *config;
        int number;
        bool saved;
    } rows[] = {
        { "save 3600 1\n", SIGTERM, true },
        { "save \"\"\n", SIGTERM, false },
        { "save 3600 1\nshutdown-on-sigterm nosave\n", SIGTERM, false },
        { "save 3600 1\nshutdown-on-sigterm nosave\n", SIGINT, true },
        { "save 3600 1\nshutdown-on-sigint nosave now\n", SIGINT, false },
        { "save \"\"\nshutdown-on-sigint force save\n", SIGINT, true },
        { "save \"\"\nshutdown-on-sigint save\n", SIGTERM, false },
    };
    for (size_t i = 0; i < sizeof(rows) / sizeof(*rows); i++) {
        struct node *node = node_start("%s", rows[i].config);
        node_expect(node, "OK", "SET k v");
        int status = end_by_signal(node, rows[i].number);
        cr_assert(WIFEXITED(status) && WEXITSTATUS(status) == 0, "row %zu: 0x%x", i, status);
        cr_expect_eq(file_exists(node_path(node, "dump.rdb")), rows[i].saved, "row %zu", i);
    }
}

/* A folder with the name of the RDB file makes saving fail. */
Test(operation, a_signal_with_force_ends_without_saving)
{
    struct node *node = node_start("save 3600 1\n");
    node_expect(node, "OK", "SET k v");
    folder_make(node_path(node, "dump.rdb"));
    file_write_text(node_path(node, "dump.rdb/full"), "");
    kill(node_pid(node), SIGTERM);
    wait_until(10000, node_log_has(node, "can't exit"));
    assert_for(500, node_runs(node));
    node_expect(node, "OK", "CONFIG SET shutdown-on-sigterm %s", "now force");
    int status = end_by_signal(node, SIGTERM);
    cr_assert(WIFEXITED(status), "0x%x", status);
}

Test(operation, a_signal_with_now_waits_for_no_replica)
{
    struct node *primary = node_start("shutdown-timeout 3600\nrepl-diskless-sync-delay 0\n");
    struct node *replica = node_start_replica(primary, "");
    wait_until(20000, node_in_sync(replica, primary));
    node_pause(replica);
    node_expect(primary, "OK", "SET k v");
    kill(node_pid(primary), SIGTERM);
    wait_until(20000, node_info_number(primary, "shutdown_in_milliseconds") > 3000000);
    assert_for(1000, node_runs(primary));
    struct raw *waiting[2];
    for (int i = 0; i < 2; i++) {
        waiting[i] = raw_open(node_port(primary));
        raw_send_text(waiting[i], "SHUTDOWN\r\n");
        wait_until(10000, node_info_number(primary, "blocked_clients") == i + 1);
    }
    node_expect(primary, "OK", "SHUTDOWN ABORT");
    for (int i = 0; i < 2; i++) {
        raw_expect_next(waiting[i], "-ERR Errors trying to SHUTDOWN. Check logs.\r\n");
        raw_close(waiting[i]);
    }
    cr_expect_null(node_info(primary, "shutdown_in_milliseconds"));
    node_expect(primary, "OK", "CONFIG SET shutdown-on-sigterm NOW");
    node_expect(primary, "[shutdown-on-sigterm, now]", "CONFIG GET shutdown-on-sigterm");
    int status = end_by_signal(primary, SIGTERM);
    cr_assert(WIFEXITED(status) && WEXITSTATUS(status) == 0, "0x%x", status);
    cr_expect(node_log_has(primary, "0 of 1 replicas are in sync"));
    node_resume(replica);
}

/* ---- supervised ---- */

/* A datagram socket at this path. A path that begins with '@' is an abstract name. */
static int listen_at(const char *path)
{
    struct sockaddr_un address = { .sun_family = AF_UNIX };
    size_t len = strlen(path);
    cr_assert_lt(len, sizeof(address.sun_path));
    memcpy(address.sun_path, path, len + 1);
    if (path[0] == '@')
        address.sun_path[0] = '\0';
    int fd = socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    socklen_t size = (socklen_t)(offsetof(struct sockaddr_un, sun_path) + len);
    cr_assert(bind(fd, (struct sockaddr *)&address, size) == 0, "%s: %s", path, strerror(errno));
    return fd;
}

/* Reads datagrams until one contains the text; false where none is left. */
static bool receives(int fd, const char *text)
{
    char datagram[4096];
    ssize_t len;
    while ((len = recv(fd, datagram, sizeof(datagram) - 1, 0)) >= 0) {
        datagram[len] = '\0';
        if (strstr(datagram, text))
            return true;
    }
    return false;
}

static void run_supervised(const char *path, const char *mode)
{
    int fd = listen_at(path);
    setenv("NOTIFY_SOCKET", path, 1);
    struct node *node = node_start("supervised %s\ndaemonize yes\n", mode);
    unsetenv("NOTIFY_SOCKET");
    wait_until(10000, receives(fd, "READY=1"));
    /* A supervised node does not become a daemon, whatever daemonize says. */
    kill(node_pid(node), SIGTERM);
    node_wait_exit(node, 20000);
    cr_assert(receives(fd, "STOPPING=1"));
    close(fd);
}

Test(operation, systemd_is_told_about_start_and_end)
{
    /* The path of a socket must be short; that of the scratch folder may be long. */
    const char *path = scratch_printf("/tmp/slotd-notify-%d", (int)getpid());
    run_supervised(path, "systemd");
    unlink(path);
    run_supervised(scratch_printf("@operation-test-%d", (int)getpid()), "auto");
}

/* The state is the third field of /proc/PID/stat, after the name in parentheses. */
static char process_state(struct node *node)
{
    size_t len;
    const char *text = file_read(scratch_printf("/proc/%d/stat", (int)node_pid(node)), &len);
    return strrchr(text, ')')[2];
}

Test(operation, node_stops_itself_for_upstart)
{
    struct node *node = node_prepare("supervised upstart\n");
    setenv("UPSTART_JOB", "slotd", 1);
    node_spawn(node, NULL);
    unsetenv("UPSTART_JOB");
    wait_until(10000, process_state(node) == 'T');
    node_resume(node);
    node_wait_ready(node, 10000);
}

Test(operation, node_starts_without_its_supervisor)
{
    struct node *node = node_start("supervised systemd\n");
    cr_expect(node_log_has(node, "NOTIFY_SOCKET"));
}

/* ---- syslog ---- */

Test(operation, syslog_gets_the_log)
{
    if (access("/dev/log", F_OK) == 0 || access("/dev", W_OK) != 0)
        cr_skip_test("/dev/log is in use, or cannot be created");
    int fd = listen_at("/dev/log");
    struct node *node =
        node_start("syslog-enabled yes\nsyslog-ident node-a\nsyslog-facility local3\n");
    node_expect(node, "OK", "CONFIG SET loglevel verbose");
    const char *sender = scratch_printf(" node-a[%d]: ", (int)node_pid(node));
    char line[4096];
    ssize_t len;
    do { /* other processes write to the socket, too */
        len = recv(fd, line, sizeof(line) - 1, 0);
        line[len > 0 ? len : 0] = '\0';
    } while (len > 0 && !strstr(line, sender));
    unlink("/dev/log");
    close(fd);
    cr_assert_gt(len, 0);
    /* 19: local3; 5: notice, 4: warning. */
    cr_expect(strncmp(line, "<157>", 5) == 0 || strncmp(line, "<156>", 5) == 0, "%s", line);
    cr_expect_null(strchr(line, '\n'), "%s", line);
    cr_expect_gt(strlen(node_log(node)), 0, "the lines go to standard output as well");
}

/* ---- bind-source-addr ---- */

Test(operation, replication_goes_out_from_the_source_address)
{
    struct node *primary = node_start("repl-diskless-sync-delay 0\nprotected-mode no\n");
    struct node *replica = node_start_replica(primary, "bind-source-addr 127.0.0.7\n");
    wait_until(20000, node_in_sync(replica, primary));
    cr_expect_not_null(strstr(node_text(primary, "CLIENT LIST TYPE replica"), " addr=127.0.0.7:"));
    /* An address that this machine does not have is ignored. */
    node_expect(replica, "OK", "CONFIG SET bind-source-addr 192.0.2.1");
    node_text(primary, "CLIENT KILL TYPE replica");
    wait_until(20000, strstr(node_text(primary, "CLIENT LIST TYPE replica"), " addr=127.0.0.1:"));
}

Test(operation, the_bus_goes_out_from_the_source_address)
{
    struct node *a = node_start("cluster-enabled yes\nbind-source-addr 127.0.0.7\n");
    struct node *b = node_start("cluster-enabled yes\n");
    node_expect(a, "OK", "CLUSTER MEET 127.0.0.1 %d", node_port(b));
    const char *seen = scratch_printf(" 127.0.0.7:%d@", node_port(a));
    wait_until(20000, strstr(node_text(b, "CLUSTER NODES"), seen));
}

Test(operation, migrate_goes_out_from_the_source_address)
{
    if (!server_is_slotd())
        cr_skip_test("redis-server does not use bind-source-addr for MIGRATE");
    struct node *source = node_start("bind-source-addr 127.0.0.7\n");
    struct node *target = node_start("");
    node_expect(source, "OK", "SET k v");
    node_expect(source, "OK", "MIGRATE 127.0.0.1 %d k 0 5000", node_port(target));
    cr_expect_not_null(strstr(node_text(target, "CLIENT LIST"), " addr=127.0.0.7:"));
}

/* ---- oom-score-adj ---- */

static long read_score(const char *path)
{
    size_t len;
    return strtol(file_read(path, &len), NULL, 10);
}

static long oom_score_of(struct node *node)
{
    return read_score(scratch_printf("/proc/%d/oom_score_adj", (int)node_pid(node)));
}

/* Only raises the score: lowering it needs a privilege. */
Test(operation, oom_score_follows_configuration_and_role)
{
    long own = read_score("/proc/self/oom_score_adj");
    if (own > 900)
        cr_skip_test("the score of this process is too high to raise it");
    struct node *primary = node_start("oom-score-adj relative\noom-score-adj-values 20 40 80\n");
    cr_expect_eq(oom_score_of(primary), own + 20);
    struct node *replica = node_start("");
    cr_expect_eq(oom_score_of(replica), own);
    node_expect(primary, "OK", "REPLICAOF 127.0.0.1 %d", node_port(replica));
    wait_until(5000, oom_score_of(primary) == own + 40);
    node_expect(primary, "OK", "CONFIG SET oom-score-adj-values %s", "20 60 80");
    cr_expect_eq(oom_score_of(primary), own + 60);
    wait_until(20000, node_in_sync(primary, replica)); /* while it loads, it has no other role */
    node_expect(primary, "OK", "REPLICAOF NO ONE");
    wait_until(5000, oom_score_of(primary) == own + 20);
    node_expect(
        primary, "OK", "CONFIG SET oom-score-adj absolute oom-score-adj-values %s", "980 990 1000");
    cr_expect_eq(oom_score_of(primary), 980);
    node_expect(primary, "OK", "CONFIG SET oom-score-adj no");
    cr_expect_eq(oom_score_of(primary), own);
}

/* ---- crash-log-enabled ---- */

static const char *crash(struct node *node, int number)
{
    kill(node_pid(node), number);
    int status = node_wait_exit(node, 20000);
    cr_expect(WIFSIGNALED(status) && WTERMSIG(status) == number, "0x%x", status);
    return node_log(node);
}

/* Whether the server under test is built with one. */
static bool has_sanitizer(void)
{
    const char *server = getenv("SERVER");
    return server != NULL && strstr(server, "san/") != NULL;
}

Test(operation, a_crash_leaves_a_report)
{
    if (!server_is_slotd() || has_sanitizer())
        cr_skip_test("only slotd writes this report, and a sanitizer would add its own");
    static const struct {
        int number;
        const char *name;
    } rows[] = { { SIGSEGV, "SIGSEGV" }, { SIGBUS, "SIGBUS" }, { SIGFPE, "SIGFPE" },
        { SIGILL, "SIGILL" }, { SIGABRT, "SIGABRT" } };
    for (size_t i = 0; i < sizeof(rows) / sizeof(*rows); i++) {
        const char *log = crash(node_start(""), rows[i].number);
        const char *report = strstr(log, "=== CRASH REPORT START ===");
        cr_assert_not_null(report, "%s", log);
        cr_expect_not_null(strstr(
            report, scratch_printf("crashed by signal %d (%s)", rows[i].number, rows[i].name)));
        cr_expect_not_null(strstr(report, "/slotd("), "no calls in %s", report);
    }
}

Test(operation, sigalrm_logs_a_stack_trace_and_is_not_fatal)
{
    if (!server_is_slotd() || has_sanitizer())
        cr_skip_test("only slotd writes this report, and sanitizers restrict signal handlers");
    struct node *node = node_start("");
    kill(node_pid(node), SIGALRM);
    wait_until(10000, node_log_has(node, "/slotd("));
    cr_expect(node_log_has(node, "Received SIGALRM"));
    node_expect(node, "PONG", "PING");
}

Test(operation, crash_log_enabled_turns_reports_off)
{
    if (!server_is_slotd() || has_sanitizer())
        cr_skip_test("only slotd writes this report, and a sanitizer would add its own");
    struct node *node = node_start("crash-log-enabled no\n");
    cr_expect_null(strstr(crash(node, SIGSEGV), "CRASH REPORT"));
    node = node_start("");
    node_expect(node, "OK", "CONFIG SET crash-log-enabled no");
    cr_expect_null(strstr(crash(node, SIGSEGV), "CRASH REPORT"));
}

/* ---- cluster-preferred-endpoint-type ---- */

/* Checks which endpoint of `owner` the redirects and CLUSTER SHARDS have. The key "bar" has slot
 * 5061, "foo" has slot 12182. */
static void expect_endpoint(struct node *asked, struct node *owner, const char *endpoint)
{
    int port = node_port(owner);
    wait_until(10000, strcmp(node_text(asked, "GET foo"),
                          scratch_printf("-MOVED 12182 %s:%d", endpoint, port)) == 0);
    node_expect(asked, scratch_printf("-ASK 5061 %s:%d", endpoint, port), "GET bar");
    cr_expect_not_null(
        strstr(node_text(asked, "CLUSTER SHARDS"), scratch_printf("endpoint, %s,", endpoint)));
}

Test(operation, clients_are_sent_to_the_preferred_endpoint)
{
    static const char config[] = "cluster-enabled yes\ncluster-require-full-coverage no\n";
    struct node *asked = node_start("%s", config), *owner = node_start("%s", config);
    node_expect(asked, "OK", "CLUSTER ADDSLOTS 5061");
    node_expect(owner, "OK", "CLUSTER ADDSLOTS 12182");
    node_expect(asked, "OK", "CLUSTER MEET 127.0.0.1 %d", node_port(owner));
    wait_until(20000,
        strcmp(node_text(asked, "CLUSTER SETSLOT 5061 MIGRATING %s", node_id(owner)), "OK") == 0);
    wait_until(20000, strcmp(node_text(asked, "GET bar"), "-CLUSTERDOWN The cluster is down") != 0);
    expect_endpoint(asked, owner, "127.0.0.1");
    node_expect(asked, "OK", "CONFIG SET cluster-preferred-endpoint-type hostname");
    expect_endpoint(asked, owner, "?");
    node_expect(owner, "OK", "CONFIG SET cluster-announce-hostname owner.example");
    expect_endpoint(asked, owner, "owner.example");
    node_expect(asked, "OK", "CONFIG SET cluster-preferred-endpoint-type unknown-endpoint");
    expect_endpoint(asked, owner, "");
}

/* ---- active-expire-effort ---- */

/* In how many steps 400 expired keys of as many slots are seen to go. The only worker answers
 * between its ticks, so there are no more steps than ticks. */
static int count_steps_to_expire(struct node *node, int effort)
{
    int64_t left = 400;
    int steps = 0;
    node_expect(node, "OK", "CONFIG SET active-expire-effort %d", effort);
    node_expect(node, "OK", "DEBUG SET-ACTIVE-EXPIRE 0");
    node_expect(node, "(nil)", "EVAL %s 0 %d",
        "for i = 1, tonumber(ARGV[1]) do redis.call('SET', i, 'v', 'PX', 1) end", (int)left);
    node_expect(node, "OK", "DEBUG SLEEP 0.01");
    node_expect(node, "OK", "DEBUG SET-ACTIVE-EXPIRE 1");
    for (int64_t before = left; left > 0; before = left, steps++)
        wait_until(20000, (left = node_integer(node, "DBSIZE")) < before);
    return steps;
}

/* With the least effort, a round of all slots takes 8 ticks; with the most, it takes one. The test
 * may miss steps, and a preemption may end a tick early: then it tries again. */
Test(operation, more_effort_finds_expired_keys_sooner, .timeout = 120)
{
    if (!server_is_slotd())
        cr_skip_test("redis-server samples keys at random, and finds so few of them late");
    struct node *node = node_start("io-threads 1\ndatabases 1\nenable-debug-command yes\n");
    wait_until(30000, count_steps_to_expire(node, 1) >= 4);
    wait_until(30000, count_steps_to_expire(node, 10) == 1);
    node_expect(node,
        "-ERR CONFIG SET failed (possibly related to argument 'active-expire-effort') - "
        "argument must be between 1 and 10 inclusive",
        "CONFIG SET active-expire-effort 11");
}

/* The node has so many slots that checking all of them in turn would take minutes. */
Test(operation, keys_expire_soon_however_many_databases_there_are)
{
    struct node *node = node_start("io-threads 1\ndatabases 400\n");
    node_expect(node, "OK", "SELECT 399");
    node_expect(node, "OK", "SET k v PX 1");
    wait_until(20000, node_integer(node, "DBSIZE") == 0);
}

/* The table of the slot is resized again and again meanwhile. */
Test(operation, many_keys_and_fields_of_one_slot_expire_together)
{
    struct node *node = node_start("");
    node_expect(node, "(nil)", "EVAL %s 0",
        "for i = 1, 5000 do redis.call('SET', '{a}' .. i, 'v', 'PX', 1) "
        "redis.call('HSETEX', '{b}' .. i, 'PX', 1, 'FIELDS', 1, 'f', 'v') end");
    wait_until(20000, node_integer(node, "DBSIZE") == 0);
}

/* One tick is too short for this slot, and nothing else in the database has an expiry. */
Test(operation, expiry_of_fields_continues_in_the_middle_of_a_slot)
{
    struct node *node = node_start("io-threads 1\nenable-debug-command yes\n");
    node_expect(node, "OK", "SET 6ZJ v PX 1"); /* in the last slot, so that all slots are visited */
    wait_until(20000, node_integer(node, "DBSIZE") == 0);
    node_expect(node, "OK", "DEBUG SET-ACTIVE-EXPIRE 0");
    node_expect(node, "(nil)", "EVAL %s 0 %d",
        "for i = 1, tonumber(ARGV[1]) do "
        "redis.call('HSETEX', '{b}' .. i, 'PX', 1, 'FIELDS', 1, 'f', 'v') end",
        test_amount(40000, 5000));
    node_expect(node, "(nil)", "BLPOP nothing 0.01"); /* the last field has expired */
    node_expect(node, "OK", "DEBUG SET-ACTIVE-EXPIRE 1");
    wait_until(20000, node_integer(node, "DBSIZE") == 0);
}

/* ---- aof-timestamp-enabled ---- */

Test(operation, aof_has_timestamps)
{
    struct node *node = node_start("appendonly yes\naof-timestamp-enabled yes\n");
    for (int i = 0; i < 3; i++) {
        node_expect(node, "OK", "SET k:%d v", i);
        node_text(node, "BLPOP nothing 1.1");
    }
    node_expect(node, "OK", "CONFIG SET aof-timestamp-enabled no");
    node_stop(node);
    size_t len;
    const char *file = file_read(node_path(node, "appendonlydir/appendonly.aof.1.incr.aof"), &len);
    int count = 0;
    for (const char *at = file; (at = strstr(at, "#TS:")); at++) {
        long long told = strtoll(at + 4, NULL, 10);
        cr_expect(told <= time(NULL) && told > time(NULL) - 60, "%lld", told);
        count++;
    }
    cr_expect_eq(count, 3);
    node_restart(node);
    node_expect(node, "3", "DBSIZE");
}

/* ---- cluster-link-sendbuf-limit ---- */

static bool counts_closed_links(struct node *node)
{
    const char *field = strstr(node_text(node, "CLUSTER INFO"), "links_buffer_limit_exceeded:");
    return field && strtol(strchr(field, ':') + 1, NULL, 10) > 0;
}

/* Published messages go to all nodes; a paused one reads none of them. */
Test(operation, a_link_with_too_much_to_send_is_closed)
{
    struct node *node = node_start("cluster-enabled yes\ncluster-link-sendbuf-limit 1mb\n");
    struct node *paused = node_start("cluster-enabled yes\n");
    node_expect(node, "OK", "CLUSTER MEET 127.0.0.1 %d", node_port(paused));
    wait_until(20000, strstr(node_text(paused, "CLUSTER NODES"), node_id(node)));
    wait_until(20000, cluster_sees(node, paused, "master"));
    cr_expect_not(counts_closed_links(node));
    node_pause(paused);
    const char *message = scratch_printf("%0200000d", 0);
    wait_until(20000, (node_text(node, "PUBLISH channel %s", message), counts_closed_links(node)));
    node_resume(paused);
}

/* ---- set-proc-title, disable-thp, the lists of CPUs, replica-announced ---- */

static const char *title_of(struct node *node)
{
    size_t len;
    return file_read(scratch_printf("/proc/%d/cmdline", (int)node_pid(node)), &len);
}

static void expect_title(struct node *node, const char *behind)
{
    const char *title = title_of(node), *end = title + strlen(title) - strlen(behind);
    cr_expect(end > title && strcmp(end, behind) == 0, "%s does not end with: %s", title, behind);
}

Test(operation, ps_shows_the_process_title)
{
    struct node *node = node_start("cluster-enabled yes\n");
    int port = node_port(node);
    expect_title(node, scratch_printf(" 127.0.0.1:%d [cluster]", port));
    node_expect(
        node, "OK", "CONFIG SET proc-title-template %s", " a {port} {unixsocket}{tls-port} ");
    wait_until(5000, strcmp(title_of(node), scratch_printf("a %d 0", port)) == 0);
    node_expect(node, "OK", "CONFIG SET proc-title-template %s", "{title} {server-mode}");
    expect_title(node, " [cluster]");
    node = node_start("");
    expect_title(node, scratch_printf(" 127.0.0.1:%d", node_port(node)));
    node = node_start("set-proc-title no\n");
    cr_expect_null(strstr(title_of(node), "127.0.0.1"));
}

/* A field of the status file of the node's thread with this name; "" where there is no such
 * thread. */
static const char *status_of(struct node *node, const char *thread, const char *field)
{
    const char *output;
    shell_run(5000, &output,
        "cat $(grep -lx '%s' /proc/%d/task/*/comm | head -1 | sed 's/comm$/status/') "
        "| sed -n 's/^%s:[[:space:]]*//p' | tr -d '\\n'",
        thread, (int)node_pid(node), field);
    return output;
}

Test(operation, huge_pages_are_off_by_default)
{
    if (!server_is_slotd())
        cr_skip_test(
            "redis-server turns them off only where the system has them on for all processes");
    struct node *node = node_start("");
    cr_expect_str_eq(status_of(node, "slotd", "THP_enabled"), "0");
    node = node_start("disable-thp no\n");
    cr_expect_str_eq(status_of(node, "slotd", "THP_enabled"), "1");
}

Test(operation, threads_run_on_the_cpus_of_their_lists)
{
    if (!server_is_slotd())
        cr_skip_test("the test knows only the names of slotd's threads");
    if (sysconf(_SC_NPROCESSORS_ONLN) < 2)
        cr_skip_test("there is one CPU only");
    struct node *node = node_start("appendonly yes\nio-threads 2\nserver_cpulist 0\nbio_cpulist 1\n"
                                   "bgsave_cpulist 1\n");
    wait_until(5000, strcmp(status_of(node, "slotd", "Cpus_allowed_list"), "0") == 0);
    wait_until(5000, strcmp(status_of(node, "worker", "Cpus_allowed_list"), "0") == 0);
    wait_until(5000, strcmp(status_of(node, "aof-writer", "Cpus_allowed_list"), "0") == 0);
    wait_until(5000, strcmp(status_of(node, "aof-fsync", "Cpus_allowed_list"), "1") == 0);
    node_text(node, "BGSAVE");
    wait_until(20000, strcmp(status_of(node, "snapshot", "Cpus_allowed_list"), "1") == 0);
    node_text(node, "BGREWRITEAOF");
    wait_until(20000, strcmp(status_of(node, "snapshot", "Cpus_allowed_list"), "0") == 0);
    node = node_start("server_cpulist 0-\n");
    cr_expect(node_log_has(node, "Ignoring server_cpulist 0-"));
}

Test(operation, info_shows_replica_announced)
{
    struct node *primary = node_start("");
    struct node *replica = node_start_replica(primary, "");
    cr_expect(node_info_is(replica, "replica_announced", "1"));
    node_expect(replica, "OK", "CONFIG SET replica-announced no");
    cr_expect(node_info_is(replica, "replica_announced", "0"));
}

/* ---- A node with nothing to do ---- */

static long count_wakeups(const struct node *node)
{
    const char *sum;
    shell_run(5000, &sum,
        "cat /proc/%d/task/*/status | awk '/^voluntary/ { sum += $2 } END { print sum }'",
        (int)node_pid(node));
    return strtol(sum, NULL, 10);
}

/* Whether all its threads together have slept for most of two seconds. */
static bool is_quiet(const struct node *node)
{
    enum { WINDOW_MS = 2000, WAKEUPS_MAX = 12 };
    long before = count_wakeups(node);
    for (int64_t end = now_ms() + WINDOW_MS; wait_pause(end);)
        ;
    return count_wakeups(node) - before <= WAKEUPS_MAX;
}

/* Programs that watch the log of redis-server find the same words. */
Test(operation, the_log_tells_how_saves_end)
{
    static const char *const lines[] = { "DB saved on disk",
        "Background saving terminated with success", "Background AOF rewrite finished successfully",
        "Background saving error" };
    struct node *node = node_start("appendonly yes\nenable-protected-configs yes\n");
    node_text(node, "BGSAVE");
    node_text(node, "BGREWRITEAOF");
    for (size_t i = 0; i < 3; i++)
        wait_until(20000, node_log_has(node, lines[i]));
    cr_expect_not(node_log_has(node, lines[3]));
    node_wait_aof_rewrite(node); /* its line is written before it ends */
    shell_run(10000, NULL, "mkdir -p %s/full.rdb/x", node_folder(node));
    node_expect(node, "OK", "CONFIG SET dbfilename full.rdb");
    node_text(node, "BGSAVE");
    wait_until(20000, node_log_has(node, lines[3]));
}

/* Operators save just before a risky change. */
Test(operation, bgsave_saves_no_write_that_follows_it)
{
    struct node *node = node_start("save \"\"\n");
    struct client *client = node_client(node);
    client_expect(client, "OK", "SET key v");
    cr_assert(client_queue(client, "BGSAVE") && client_queue(client, "DEL key"));
    client_expect_next(client, "Background saving started");
    client_expect_next(client, "1");
    wait_until(10000, node_info_is(node, "rdb_bgsave_in_progress", "0"));
    node_kill(node);
    node_restart(node);
    node_expect(node, "v", "GET key");
}

Test(operation, bgsave_cancel_keeps_the_old_file_and_is_no_failure)
{
    const char *none = "-ERR Background saving is currently not in progress or scheduled";
    struct node *node = node_start("save 3600 1000000\nenable-debug-command yes\n");
    node_expect(node, none, "BGSAVE CANCEL");
    node_expect(node, "OK", "SAVE");
    node_expect(node, "(nil)", "EVAL %s 0", "for i = 1, 10000 do redis.call('set', i, i) end");
    node_expect(node, "OK", "CONFIG SET rdb-key-save-delay 20000");
    struct client *client = node_client(node);
    client_expect(client, "Background saving started", "BGSAVE");
    client_expect(client, "Background saving scheduled", "BGSAVE SCHEDULE");
    client_expect(client, "Background saving cancelled", "BGSAVE CANCEL");
    wait_until(10000, node_info_is(node, "rdb_bgsave_in_progress", "0"));
    /* In one turn, so that the save is cancelled while its snapshot waits to begin. */
    client_expect(client, "OK", "MULTI");
    client_expect(client, "QUEUED", "BGSAVE");
    client_expect(client, "QUEUED", "BGSAVE CANCEL");
    client_expect(client, "[Background saving scheduled, Background saving cancelled]", "EXEC");
    wait_until(10000, node_info_is(node, "rdb_bgsave_in_progress", "0"));
    cr_expect(node_info_is(node, "rdb_last_bgsave_status", "ok"));
    cr_expect_eq(node_info_number(node, "rdb_saves"), 1);

    struct client *saver = client_open(node_port(node));
    cr_assert(client_queue(saver, "SAVE") && client_flush(saver));
    wait_until(10000, node_info_is(node, "rdb_bgsave_in_progress", "1"));
    node_expect(node, none, "BGSAVE CANCEL");
    node_kill(node);
    client_close(saver);
    node_restart(node);
    node_expect(node, "0", "DBSIZE");
}

/* Programs check once after BGSAVE to learn how much there is to save. */
Test(operation, info_shows_the_keys_of_a_save_at_once)
{
    struct node *node = node_start("cluster-enabled no\nenable-debug-command yes\n");
    node_expect(node, "OK", "CONFIG SET rdb-key-save-delay 1000000");
    node_expect(node, "OK", "DEBUG POPULATE 10");
    cr_expect(node_info_is(node, "current_save_keys_total", "0"));
    node_expect(node, "Background saving started", "BGSAVE");
    cr_expect(node_info_is(node, "current_save_keys_total", "10"));
}

/* The save stops in its first key, which may be one of these two. */
static bool save_has_begun(struct node *node)
{
    node_text(node, "SETRANGE key:0 0 changed");
    node_text(node, "SETRANGE key:1 0 changed");
    return node_info_number(node, "current_cow_size") > 0;
}

/* As redis-server shows how much memory its child has cost. */
Test(operation, info_shows_what_was_copied_for_a_save)
{
    enum { KEYS = 100, SIZE = 1000 };
    struct node *node = node_start("cluster-enabled no\nenable-debug-command yes\n");
    node_expect(node, "OK", "CONFIG SET rdb-key-save-delay 2000000000");
    node_expect(node, "OK", "DEBUG POPULATE %d key %d", KEYS, SIZE);
    node_expect(node, "Background saving started", "BGSAVE");
    wait_until(20000, save_has_begun(node));
    cr_expect(node_info_is(node, "rdb_last_cow_size", "0"));
    for (int i = 0; i < KEYS; i++)
        node_text(node, "SETRANGE key:%d 0 changed", i);
    int64_t copied = node_info_number(node, "current_cow_size");
    cr_expect_gt(copied, KEYS / 2 * SIZE);
    node_expect(node, "OK", "CONFIG SET rdb-key-save-delay 0");
    wait_until(20000, node_info_is(node, "rdb_bgsave_in_progress", "0"));
    cr_expect(node_info_is(node, "current_cow_size", "0"));
    cr_expect_eq(node_info_number(node, "rdb_last_cow_size"), copied);
}

Test(operation, a_node_with_nothing_to_do_sleeps)
{
    if (has_sanitizer())
        cr_skip_test("the thread sanitizer has a thread of its own that wakes up often");
    struct node *node = node_start("io-threads 2\n");
    node_expect(node, "OK", "SET k v PX 500");
    wait_until(20000, is_quiet(node));
    node_expect(node, "0", "DBSIZE"); /* it was active until the key had expired */
}
