/* slotctl restore and import, when they are interrupted or a primary fails while they write. */
#include "tests/support/file.h"
#include "tests/support/scratch.h"
#include "tests/support/slotctl.h"
#include "tests/support/terminal.h"
#include "tests/support/wait.h"
#include <fcntl.h>
#include <signal.h>
#include <sys/file.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/wait.h>

TestSuite(console_restore_interrupted, .init = nodes_begin, .fini = nodes_end, .timeout = 180);

/* Primaries wait 5 seconds for more replicas by default. */
static const char at_once[] = "repl-diskless-sync-delay 0\n";

static const char library[] =
    "#!lua name=mylib\nredis.register_function('answer', function() return 42 end)";

/* A primary that accepts no writes holds the restore up half-way. Then slotctl is killed, and so is
 * the primary. */
static void killed_restore_continues(void)
{
    enum { KEYS = 20000 };
    struct cluster *source = cluster_start(3, 0, "%s", at_once);
    struct cluster *target =
        cluster_start(4, 1, "cluster-node-timeout 30000\nmaxmemory 0\n%s", at_once);
    struct node *primary = target->nodes[3], *replica = cluster_replica_of(target, primary);
    int port = cluster_first_port(target), status;
    cluster_fill(source, "key:", KEYS);
    slotctl_wait_clean(source);
    slotctl_wait_clean(target);
    cr_assert_eq(slotctl("-p %d backup %s", cluster_first_port(source), scratch_path("b")), 0, "%s",
        slotctl_output);
    node_expect(primary, "OK", "CLIENT PAUSE 600000 WRITE");
    pid_t pid = slotctl_start(scratch_path("restore.out"),
        scratch_printf("-p %d restore %s --yes", port, scratch_path("b")));
    wait_until(30000, node_integer(target->nodes[0], "DBSIZE") > 100);
    kill(pid, SIGKILL);
    waitpid(pid, &status, 0);
    cr_assert(WIFSIGNALED(status), "it was still running");
    node_kill(primary);
    node_expect(replica, "OK", "CLUSTER FAILOVER TAKEOVER");
    cr_assert_eq(slotctl("-p %d wait ok", port), 0, "%s", slotctl_output);

    cr_expect_eq(
        slotctl("-p %d restore %s --yes", port, scratch_path("b")), 0, "%s", slotctl_output);
    cr_expect(slotctl_printed("continuing an interrupted restore"), "%s", slotctl_output);
    cr_expect_eq(cluster_count_wrong(target, "key:", KEYS), 0);
    cr_expect_eq(
        slotctl("-p %d restore %s --yes", port, scratch_path("b")), 1, "it isn't continued twice");

    /* Functions go to all primaries, but not to the one that is down and has no slots any more. */
    node_expect(source->nodes[0], "mylib", "FUNCTION LOAD %s", library);
    cr_expect_eq(slotctl("-p %d backup %s", cluster_first_port(source), scratch_path("f")), 0);
    cr_expect_eq(slotctl("-p %d restore %s --yes --missing", port, scratch_path("f")), 0, "%s",
        slotctl_output);
    node_expect(replica, "42", "FCALL answer 0");
}

TEST_BOTH(console_restore_interrupted, killed_restore_continues, VARIANT_TEST)

enum { MANY_KEYS = 40000, SAMPLE = MANY_KEYS / 1000 };

static void set_many(struct node *node, const char *value)
{
    for (int i = 0; i < MANY_KEYS; i += 1000) {
        for (int j = 0; j < 1000; j++)
            client_queue(node_client(node), "SET key:%d %s", i + j, value);
        client_expect_success(node_client(node), 1000);
    }
}

static int count_many(struct node *node, int step, const char *value)
{
    int count = 0;
    for (int i = 0; i < MANY_KEYS; i += 1000 * step) {
        for (int j = 0; j < 1000; j++)
            client_queue(node_client(node), "GET key:%d", i + j * step);
        for (int j = 0; j < 1000; j++) {
            redisReply *reply = client_next_reply(node_client(node));
            count += strcmp(reply->str, value) == 0;
            freeReplyObject(reply);
        }
    }
    return count;
}

/* slotctl is stopped, or the node's writes are paused, at any time. So each call lets through only
 * the requests that slotctl sends without waiting for a reply. It leaves slotctl stopped. */
static void let_some_writes_through(struct node *node, pid_t pid)
{
    node_expect(node, "OK", "CLIENT PAUSE 600000 WRITE");
    kill(pid, SIGCONT);
    wait_until(30000, node_info_number(node, "blocked_clients") > 0);
    kill(pid, SIGSTOP);
    waitpid(pid, NULL, WUNTRACED);
    node_expect(node, "OK", "CLIENT UNPAUSE");
}

static void load_version(struct node *node, int version)
{
    node_expect(node, "lib", "FUNCTION LOAD REPLACE %s",
        scratch_printf(
            "#!lua name=lib\nredis.register_function('version', function() return %d end)",
            version));
}

/* The node has "old" everywhere, and the command replaces that by "saved". It is killed half-way,
 * and clients then change keys of both kinds. Returns what `slotctl resume` prints as JSON. */
static json_t *resume_after_newer_writes(struct node *node, const char *command)
{
    int port = node_port(node), status, newer = 0;
    node_expect(node, "OK", "CLIENT PAUSE 600000 WRITE");
    pid_t pid =
        slotctl_start(scratch_path("killed"), scratch_printf("-p %d --yes %s", port, command));
    wait_until(
        30000, (let_some_writes_through(node, pid), count_many(node, SAMPLE, "saved") > 250));
    kill(pid, SIGKILL);
    waitpid(pid, &status, 0);
    cr_assert(WIFSIGNALED(status), "it was still running");
    wait_until(30000, node_info_number(node, "connected_clients") == 1);
    for (int i = 0; i < MANY_KEYS; i += SAMPLE, newer++)
        node_expect(node, "5", "SETRANGE key:%d 0 newer", i);
    load_version(node, 2);
    json_t *resume = slotctl_json(-1, "-p %d resume 1 --yes", port);
    const json_t *result = json_array_get(json_object_get(resume, "results"), 0);
    cr_expect_eq(slotctl_json_number(resume, "exit_code"),
        slotctl_json_number(result, "doubtful") > 0, "%s", slotctl_output);
    node_expect(node, "2", "FCALL version 0");
    cr_expect_eq(count_many(node, 1, "newer"), newer);
    return resume;
}

Test(console_restore_interrupted, a_restore_whose_file_is_damaged_does_not_start_over, CASE_TEST)
{
    struct node *node = node_start_owner("%s", at_once);
    int port = node_port(node);
    const char *restore =
        scratch_printf("-p %d --yes restore %s --replace", port, scratch_path("b"));
    node_expect(node, "OK", "SET key saved");
    cr_assert_eq(slotctl("-p %d backup %s", port, scratch_path("b")), 0, "%s", slotctl_output);
    node_expect(node, "OK", "SET key newer");
    cr_assert_eq(shell_run(5000, NULL,
                     "umask 077; cd $XDG_STATE_HOME; mkdir -p slotctl/operations; "
                     "echo '{' > slotctl/operations/1"),
        0);
    cr_expect(slotctl("%s", restore) == 1 && slotctl_printed("1.damaged"), "%s", slotctl_output);
    node_expect(node, "newer", "GET key");
    cr_expect_eq(slotctl("%s", restore), 0, "%s", slotctl_output);
    node_expect(node, "saved", "GET key");

    shell_run(5000, NULL, "umask 077; echo '{' > $XDG_STATE_HOME/slotctl/operations/9");
    slotctl("-p %d --yes restore %s --missing", port, scratch_path("b"));
    cr_expect(slotctl_printed("9.damaged"), "%s", slotctl_output);
    cr_expect_eq(slotctl("%s", restore), 1, "%s", slotctl_output);
}

static void resumed_restore_leaves_newer_writes(void)
{
    struct node *node = node_start_owner("%s", at_once);
    set_many(node, "saved");
    load_version(node, 1);
    cr_assert_eq(
        slotctl("-p %d backup %s", node_port(node), scratch_path("b")), 0, "%s", slotctl_output);
    set_many(node, "old");
    json_decref(
        resume_after_newer_writes(node, scratch_printf("restore %s --replace", scratch_path("b"))));
    cr_expect_eq(count_many(node, 1, "old"), 0);
    cr_expect_eq(shell_run(5000, NULL, "rmdir $XDG_STATE_HOME/slotctl/operations"), 0);
}

TEST_BOTH(console_restore_interrupted, resumed_restore_leaves_newer_writes, VARIANT_TEST)

/* Returns when the command has written more than its first group of keys, and has been killed. */
static void kill_after_some_keys(struct node *node, const char *command)
{
    node_expect(node, "OK", "CLIENT PAUSE 600000 WRITE");
    pid_t pid = slotctl_start(scratch_path("killed"), command);
    wait_until(30000, (let_some_writes_through(node, pid), node_integer(node, "DBSIZE") > 2000));
    kill(pid, SIGKILL);
    waitpid(pid, NULL, 0);
}

/* The path is cut in the middle of a character for the operation's summary. */
Test(console_restore_interrupted, restore_continues_exactly_where_ctrl_c_has_stopped_it,
    VARIANT_TEST)
{
    struct node *node = node_start_owner("%s", at_once);
    const char *path = scratch_path(strlen(scratch_path("")) % 2 ? "" : "x");
    for (int i = 0; i < 60; i++)
        path = scratch_printf("%sü", path);
    set_many(node, "saved");
    cr_assert_eq(slotctl("-p %d backup %s", node_port(node), path), 0, "%s", slotctl_output);
    set_many(node, "old");
    const char *restore = scratch_printf("-p %d --yes restore %s --replace", node_port(node), path);
    node_expect(node, "OK", "CLIENT PAUSE 600000 WRITE");
    pid_t pid = slotctl_start(scratch_path("stopped"), restore);
    wait_until(
        30000, (let_some_writes_through(node, pid), count_many(node, SAMPLE, "saved") > 250));
    kill(pid, SIGINT);
    kill(pid, SIGCONT);
    waitpid(pid, NULL, 0);
    int restored = (int)node_integer(node, "EVAL %s 0",
        "#!lua flags=allow-cross-slot-keys\n"
        "local n = 0 for _, k in ipairs(redis.call('KEYS', '*')) do "
        "if redis.call('GET', k) == 'saved' then redis.call('SET', k, 'newer') n = n + 1 end end "
        "return n");
    cr_assert_lt(restored, MANY_KEYS);
    cr_expect_eq(slotctl("%s", restore), 0, "%s", slotctl_output);
    cr_expect_eq(count_many(node, 1, "newer"), restored);
    cr_expect_eq(count_many(node, 1, "old"), 0);
}

/* Returns when a restore with --replace has overwritten some keys, and is suspended. */
static pid_t suspend_restore(struct node *node)
{
    set_many(node, "saved");
    cr_assert_eq(slotctl("-p %d backup %s", node_port(node), scratch_path("b")), 0);
    set_many(node, "old");
    node_expect(node, "OK", "CLIENT PAUSE 600000 WRITE");
    pid_t pid = slotctl_start(scratch_path("stopped"),
        scratch_printf("-p %d --yes restore %s --replace", node_port(node), scratch_path("b")));
    wait_until(
        30000, (let_some_writes_through(node, pid), count_many(node, SAMPLE, "saved") > 250));
    return pid;
}

static void interrupt_restore(pid_t pid)
{
    kill(pid, SIGINT);
    kill(pid, SIGCONT);
    waitpid(pid, NULL, 0);
    slotctl_output = file_read(scratch_path("stopped"), NULL);
}

Test(console_restore_interrupted, a_repeated_restore_keeps_new_expiration_times, VARIANT_TEST)
{
    struct node *node = node_start_owner("%s", at_once);
    interrupt_restore(suspend_restore(node));
    int key = 0;
    while (strcmp(node_text(node, "GET key:%d", key), "old") != 0)
        key++;
    node_expect(node, "1", "EXPIRE key:%d 10000", key);
    cr_expect_eq(
        slotctl("-p %d --yes restore %s --replace", node_port(node), scratch_path("b")), 1);
    cr_expect(slotctl_printed(scratch_printf("skipped: key:%d:", key)), "%s", slotctl_output);
    cr_expect_gt(node_integer(node, "TTL key:%d", key), 0);
    cr_expect_eq(count_many(node, 1, "saved"), MANY_KEYS - 1);
}

Test(console_restore_interrupted, keys_that_cannot_be_compared_are_kept, VARIANT_TEST)
{
    struct node *node = node_start_owner("%s", at_once);
    node_expect(node, "OK", "ACL SETUSER default -pexpiretime");
    interrupt_restore(suspend_restore(node));
    int old = count_many(node, SAMPLE, "old");
    cr_expect_eq(slotctl("-p %d --yes resume 1", node_port(node)), 1);
    cr_expect(slotctl_printed("can't tell whether it has changed"));
    cr_expect_eq(count_many(node, SAMPLE, "old"), old);
}

Test(console_restore_interrupted, checksums_respect_the_limits_of_a_node, VARIANT_TEST)
{
    struct node *node =
        node_start_owner("rdbcompression no\nmaxmemory 1gb\nmaxmemory-policy "
                         "allkeys-lru\nclient-output-buffer-limit normal 1mb 0 0\n");
    node_expect(node, "OK", "MSET {k}1 saved {k}2 saved");
    node_expect(node, "OK", "SAVE");
    for (int i = 0; i < 2; i++) {
        node_expect(node, "*", "SETRANGE {k}1 8000000 x");
        node_expect(node, "*", "SETRANGE {k}2 8000000 x");
        cr_assert_eq(slotctl("-p %d --yes restore %s --replace", node_port(node),
                         node_path(node, "dump.rdb")),
            0, "%s", slotctl_output);
        node_expect(node, "saved", "GET {k}1");
        cr_expect_eq(strstr(node_text(node, "INFO commandstats"), "_dump:") != NULL, i == 1);
        node_expect(node, "OK", "CONFIG SET maxmemory 0");
    }
}

Test(console_restore_interrupted, a_restore_notices_what_may_have_undone_it, LONG_TEST)
{
    struct cluster *cluster = cluster_start(1, 1, "%s", at_once);
    int port = node_port(cluster->nodes[0]);
    const char *restore =
        scratch_printf("-p %d --yes restore %s --replace", port, scratch_path("b"));
    for (int fails_back = 0; fails_back < 2; fails_back++) {
        shell_run(5000, NULL, "rm -rf %s", scratch_path("b"));
        interrupt_restore(suspend_restore(cluster->nodes[0]));
        for (int i = 1; fails_back && i >= 0; i--) {
            wait_until(20000, node_in_sync(cluster->nodes[i], cluster->nodes[!i]));
            cr_assert_eq(slotctl("-p %d --yes failover %d", port, node_port(cluster->nodes[i])), 0,
                "%s", slotctl_output);
        }
        if (!fails_back)
            cr_assert_eq(slotctl("%s --match key:1", restore), 0, "%s", slotctl_output);
        cr_expect(fails_back || slotctl_printed("doesn't continue"), "%s", slotctl_output);
        cr_expect(slotctl("%s", restore) == 1 && slotctl_printed("their old values again"), "%s",
            slotctl_output);
    }
}

Test(console_restore_interrupted, a_lock_or_other_files_do_not_make_a_restore_start_over, LONG_TEST)
{
    struct node *node = node_start_owner("%s", at_once);
    const char *restore =
        scratch_printf("-p %d --yes restore %s --replace", node_port(node), scratch_path("b"));
    interrupt_restore(suspend_restore(node));
    node_expect(node, "OK", "SET key:0 newer");
    int lock = open(
        scratch_printf("%s/slotctl/operations", getenv("XDG_STATE_HOME")), O_RDONLY | O_CLOEXEC);
    cr_assert_eq(flock(lock, LOCK_EX), 0);
    cr_expect(slotctl("%s", restore) == 1 && slotctl_printed("has locked"), "%s", slotctl_output);
    fchmod(lock, 0777);
    cr_expect(slotctl("%s", restore) == 1 && slotctl_printed("can't tell whether this restore"),
        "%s", slotctl_output);
    fchmod(lock, 0700);
    close(lock);
    node_expect(node, "newer", "GET key:0");
    shell_run(5000, NULL, "rm -r %s", scratch_path("b"));
    cr_assert_eq(slotctl("-p %d backup %s", node_port(node), scratch_path("b")), 0);
    cr_expect(
        slotctl("%s", restore) == 1 && slotctl_printed("files have changed"), "%s", slotctl_output);
}

Test(console_restore_interrupted, a_restore_that_is_killed_at_once_keeps_newer_functions, LONG_TEST)
{
    struct node *node = node_start_owner("%s", at_once);
    const char *restore = scratch_printf(
        "-p %d --yes restore %s --replace", node_port(node), node_path(node, "dump.rdb"));
    load_version(node, 1);
    node_expect(node, "OK", "SAVE");
    node_expect(node, "OK", "CLIENT PAUSE 600000 WRITE");
    pid_t pid = slotctl_start(scratch_path("killed"), restore);
    let_some_writes_through(node, pid);
    kill(pid, SIGKILL);
    waitpid(pid, NULL, 0);
    wait_until(30000, node_info_number(node, "connected_clients") == 1);
    load_version(node, 2);
    cr_expect(
        slotctl("%s", restore) == 1 && slotctl_printed("not replaced: lib"), "%s", slotctl_output);
    node_expect(node, "2", "FCALL version 0");
}

Test(console_restore_interrupted, a_restore_without_a_state_directory_warns_of_a_repeat, LONG_TEST)
{
    setenv("XDG_STATE_HOME", "/dev/null/state", 1);
    interrupt_restore(suspend_restore(node_start_owner("%s", at_once)));
    cr_expect(slotctl_printed("Repeating the command starts over") &&
                  !slotctl_printed("run the same command again"),
        "%s", slotctl_output);
}

Test(console_restore_interrupted, a_restore_stops_if_it_cannot_save_its_progress, LONG_TEST)
{
    struct node *node = node_start_owner("%s", at_once);
    pid_t pid = suspend_restore(node);
    cr_assert_eq(prlimit(pid, RLIMIT_FSIZE, &(struct rlimit){ 2000, 2000 }, NULL), 0);
    kill(pid, SIGCONT);
    waitpid(pid, NULL, 0);
    slotctl_output = file_read(scratch_path("stopped"), NULL);
    cr_expect(slotctl_printed("can't save the progress"), "%s", slotctl_output);
    cr_expect_gt(count_many(node, SAMPLE, "old"), 0);
}

Test(
    console_restore_interrupted, a_restore_continues_on_a_node_that_has_replaced_another, LONG_TEST)
{
    struct node *old = node_start_owner("%s", at_once), *node = node_start("cluster-enabled yes\n");
    interrupt_restore(suspend_restore(old));
    slotctl(
        "-p %d -n restore %s --replace", node_port(node_start_owner("%s", "")), scratch_path("b"));
    cr_expect(slotctl_printed("interrupted on other nodes"), "%s", slotctl_output);
    cr_assert_eq(
        slotctl("-p %d --yes replace %d %s", node_port(old), node_port(old), node_address(node)), 0,
        "%s", slotctl_output);
    slotctl("-p %d --yes restore %s --replace", node_port(node), scratch_path("b"));
    cr_expect(slotctl_printed("continuing an interrupted restore"), "%s", slotctl_output);
}

Test(console_restore_interrupted, same_restore_is_refused_while_another_slotctl_plans_it)
{
    struct node *node = node_start_owner("");
    const char *command =
        scratch_printf("-p %d restore %s --replace", node_port(node), scratch_path("b"));
    node_expect(node, "OK", "SET key saved");
    cr_assert_eq(
        slotctl("-p %d backup %s", node_port(node), scratch_path("b")), 0, "%s", slotctl_output);
    node_expect(node, "OK", "SET key newer");
    struct terminal *terminal = terminal_start(200, 24, "", "%s %s", console_path(), command);
    terminal_wait(terminal, 30000, "Restore them?");
    cr_expect_eq(slotctl("--yes %s", command), 1, "%s", slotctl_output);
    cr_expect(
        slotctl_printed("waiting for confirmation, in another slotctl"), "%s", slotctl_output);
    cr_expect_not(slotctl_printed("slotctl: ,"), "it names the process: %s", slotctl_output);
    node_expect(node, "newer", "GET key");
    cr_expect_eq(slotctl("--yes %s --match other", command), 0, "%s", slotctl_output);
    node_text(node, "CLIENT KILL TYPE normal");
    terminal_press(terminal, "y Enter");
    terminal_wait(terminal, 30000, "the nodes closed the connections");
    terminal_end(terminal);
    node_expect(node, "newer", "GET key");
    cr_expect_eq(slotctl("--yes %s", command), 0, "%s", slotctl_output);
    node_expect(node, "saved", "GET key");
}

/* Neither may start from the beginning, or leave its progress behind for `resume`. Without client
 * names, only the operation's file shows the other run. */
Test(console_restore_interrupted, only_one_slotctl_continues_a_restore, VARIANT_TEST)
{
    struct node *node = node_start_owner("%s", at_once), *other = node_start_owner("");
    const char *command = scratch_printf("restore %s --replace", scratch_path("b"));
    const char *restore = scratch_printf("-p %d --yes %s", node_port(node), command);
    set_many(node, "saved");
    cr_assert_eq(
        slotctl("-p %d backup %s", node_port(node), scratch_path("b")), 0, "%s", slotctl_output);
    node_expect(node, "OK", "FLUSHALL");
    kill_after_some_keys(node, restore);
    cr_expect_eq(slotctl("-p %d --yes %s", node_port(other), command), 0, "%s", slotctl_output);

    node_expect(node, "OK", "ACL SETUSER default -client|setname");
    struct terminal *terminal =
        terminal_start(200, 24, "", "%s -p %d %s", console_path(), node_port(node), command);
    terminal_wait(terminal, 30000, "Restore them?");
    node_expect(node, "OK", "CLIENT PAUSE 600000 WRITE");
    pid_t pid = slotctl_start(scratch_path("second"), scratch_printf("%s --accept-loss", restore));
    wait_until(30000, (slotctl("-p %d resume", node_port(node)), slotctl_printed("running")));
    cr_expect_eq(slotctl("%s", restore), 1, "%s", slotctl_output);
    cr_expect(slotctl_printed("is already running"), "%s", slotctl_output);
    cr_expect_not(slotctl_printed("40,000"), "it must stop before the other can finish");
    node_expect(node, "OK", "CLIENT UNPAUSE");
    waitpid(pid, NULL, 0);

    set_many(node, "newer");
    terminal_press(terminal, "y Enter");
    terminal_wait(terminal, 30000, "was finished or forgotten");
    terminal_end(terminal);
    cr_expect_eq(slotctl("-p %d --yes resume 1", node_port(node)), 1, "%s", slotctl_output);
    cr_expect_eq(count_many(node, 1, "newer"), MANY_KEYS);
}

/* Redis 7.0 refuses hashes with field expiration. Every twentieth key is one. */
Test(console_restore_interrupted, resumed_restore_reports_keys_that_were_refused_before, LONG_TEST)
{
    struct node *source = node_start("");
    set_many(source, "saved");
    for (int i = 0; i < MANY_KEYS / 20; i++)
        client_queue(node_client(source), "HSETEX hash:%d EX 100000 FIELDS 1 field saved", i);
    client_expect_success(node_client(source), MANY_KEYS / 20);
    node_expect(source, "OK", "SAVE");
    setenv("SERVER", "redis-server", 1);
    struct node *node = node_start_owner("%s", at_once);
    const char *restore = scratch_printf(
        "-p %d --yes restore %s --replace", node_port(node), node_path(source, "dump.rdb"));
    kill_after_some_keys(node, restore);
    cr_expect_not_null(strstr(file_read(scratch_path("killed"), NULL), "refused: hash:"));
    for (int i = 0; i < MANY_KEYS / 20; i++)
        client_queue(node_client(node), "SET hash:%d old", i);
    client_expect_success(node_client(node), MANY_KEYS / 20);
    cr_expect_eq(slotctl("%s", restore), 1);
    cr_expect(
        slotctl_printed("were listed before the restore was interrupted"), "%s", slotctl_output);
}

/* Backs up many keys with the value "saved". Returns the arguments that restore them. */
static const char *back_up_many(struct node *node)
{
    set_many(node, "saved");
    cr_assert_eq(
        slotctl("-p %d backup %s", node_port(node), scratch_path("b")), 0, "%s", slotctl_output);
    return scratch_printf("-p %d --yes restore %s --replace", node_port(node), scratch_path("b"));
}

Test(console_restore_interrupted, resumed_restore_writes_the_keys_that_the_cluster_has_lost)
{
    struct node *node = node_start_owner("%s", at_once);
    const char *restore = back_up_many(node);
    node_expect(node, "OK", "FLUSHALL");
    kill_after_some_keys(node, restore);
    node_expect(node, "OK", "FLUSHALL");
    cr_expect_eq(slotctl("%s", restore), 0, "%s", slotctl_output);
    cr_expect(slotctl_printed("even if clients have deleted them"), "%s", slotctl_output);
    cr_expect_eq(node_integer(node, "DBSIZE"), MANY_KEYS);
}

Test(console_restore_interrupted, resumed_restore_fails_if_a_primary_may_have_its_old_values_again)
{
    struct node *node = node_start_owner("%s", at_once);
    const char *restore = back_up_many(node);
    set_many(node, "old");
    node_expect(node, "OK", "SAVE");
    node_expect(node, "OK", "FLUSHDB");
    kill_after_some_keys(node, restore);
    node_kill(node);
    node_restart(node);
    cr_assert_eq(slotctl("-p %d wait ok", node_port(node)), 0, "%s", slotctl_output);
    cr_expect_eq(slotctl("%s", restore), 1, "%s", slotctl_output);
    cr_expect(slotctl_printed("may have their old values again"), "%s", slotctl_output);
    cr_expect_eq(slotctl("%s", restore), 0, "%s", slotctl_output);
    cr_expect_eq(count_many(node, 1, "saved"), MANY_KEYS);
}

Test(console_restore_interrupted, import_notices_a_primary_that_has_failed_after_its_last_key)
{
    struct cluster *cluster = cluster_start(2, 0, "");
    struct node *source = node_start(""), *first = cluster->nodes[0], *second = cluster->nodes[1];
    int status;
    node_expect(source, "OK", "SET %s 1", cluster_find_key(cluster, first));
    node_expect(source, "OK", "SET %s 1", cluster_find_key(cluster, second));
    node_expect(second, "OK", "CLIENT PAUSE 600000 WRITE");
    pid_t pid = slotctl_start(scratch_path("output"),
        scratch_printf("-p %d --yes import %s", node_port(second), node_address(source)));
    wait_until(30000,
        node_integer(first, "DBSIZE") == 1 && node_info_number(second, "blocked_clients") > 0);
    node_kill(first);
    node_restart(first);
    node_expect(second, "OK", "CLIENT UNPAUSE");
    waitpid(pid, &status, 0);
    cr_expect(status != 0 || node_integer(first, "DBSIZE") == 1, "%s",
        file_read(scratch_path("output"), NULL));
}

/* The cluster has the only copy of the newer values, because the replica has copied older ones. */
Test(console_restore_interrupted, import_notices_that_its_replica_has_been_rolled_back, CASE_TEST)
{
    struct node *node = node_start_owner(""), *primary = node_start("%s", at_once);
    struct node *replica = node_start("replicaof 127.0.0.1 %d\n", node_port(primary));
    const char *import =
        scratch_printf("-p %d --yes import %s --replace", node_port(node), node_address(replica));
    set_many(primary, "saved");
    wait_until(20000, node_in_sync(replica, primary));
    kill_after_some_keys(node, import);
    node_kill(primary);
    node_restart(primary);
    set_many(primary, "old");
    wait_until(20000, node_in_sync(replica, primary));
    cr_expect(slotctl("%s", import) == 1 && slotctl_printed("may have the only copy"), "%s",
        slotctl_output);
}

/* The import is held up before it reads the second primary of the source. */
static void expect_import_to_notice(bool restarts, const char *text)
{
    struct cluster *source = cluster_start(2, 0, "cluster-node-timeout 60000\n");
    struct node *node = node_start_owner("");
    int status;
    cluster_fill(source, "k", 10000);
    node_expect(node, "OK", "CLIENT PAUSE 600000 WRITE");
    pid_t pid = slotctl_start(scratch_path("output"),
        scratch_printf("-p %d --yes import %s", node_port(node), node_address(source->nodes[0])));
    wait_until(30000, node_info_number(node, "blocked_clients") > 0);
    for (int i = 0; i < 2; i++) {
        if (!restarts) {
            node_expect(source->nodes[i], "OK", "FLUSHALL");
        } else if (strstr(node_text(source->nodes[i], "INFO commandstats"), "_scan:") == NULL) {
            node_kill(source->nodes[i]);
            node_restart(source->nodes[i]);
        }
    }
    cluster_wait_ok(source, 20000);
    if (restarts)
        cluster_fill(source, "new", 4000); /* so that the numbers don't show it */
    node_expect(node, "OK", "CLIENT UNPAUSE");
    waitpid(pid, &status, 0);
    const char *output = file_read(scratch_path("output"), NULL);
    cr_expect(status != 0 && strstr(output, text) != NULL, "%s", output);
}

Test(console_restore_interrupted, import_fails_if_a_source_restarts_before_it_is_read, CASE_TEST)
{
    expect_import_to_notice(true, "or resynchronized during the import");
}

Test(console_restore_interrupted, import_accepts_a_source_that_is_demoted_without_loss, CASE_TEST)
{
    struct node *source = node_start("%s", ""), *replica = node_start_replica(source, "%s", ""),
                *node = node_start_owner("");
    int status;
    node_expect(source, "OK", "SET key value");
    wait_until(30000, node_in_sync(replica, source));
    node_expect(node, "OK", "CLIENT PAUSE 600000 WRITE");
    pid_t pid = slotctl_start(scratch_path("output"),
        scratch_printf("-p %d --yes import %s", node_port(node), node_address(source)));
    wait_until(30000, node_info_number(node, "blocked_clients") > 0);
    node_expect(source, "OK", "FAILOVER");
    wait_until(30000, node_has_role(replica, "master") && node_in_sync(source, replica));
    node_expect(node, "OK", "CLIENT UNPAUSE");
    waitpid(pid, &status, 0);
    cr_expect_eq(status, 0, "%s", file_read(scratch_path("output"), NULL));
}

Test(console_restore_interrupted, import_fails_if_most_keys_of_the_source_vanish, CASE_TEST)
{
    expect_import_to_notice(false, "of the source's 10,000 keys were found");
}

Test(console_restore_interrupted, import_loads_functions_again_after_a_restart)
{
    struct cluster *cluster = cluster_start(2, 0, "");
    struct node *source = node_start(""), *first = cluster->nodes[0], *second = cluster->nodes[1];
    load_version(source, 1);
    node_expect(second, "OK", "CLIENT PAUSE 600000 WRITE");
    pid_t pid = slotctl_start(scratch_path("output"),
        scratch_printf("-p %d --yes import %s", node_port(second), node_address(source)));
    wait_until(30000, strcmp(node_text(first, "FCALL version 0"), "1") == 0);
    node_kill(first);
    node_restart(first);
    node_expect(second, "OK", "CLIENT UNPAUSE");
    waitpid(pid, NULL, 0);
    node_expect(first, "1", "FCALL version 0");
}

/* The first primary receives its key, a client changes it, and the replica takes over while the
 * second primary holds the command up. */
Test(console_restore_interrupted, no_key_is_overwritten_again_after_a_failover, CASE_TEST)
{
    struct cluster *cluster = cluster_start(2, 1, "%s", at_once);
    struct node *source = node_start(""), *second = cluster->nodes[1];
    struct node *shard[] = { cluster->nodes[0], cluster_replica_of(cluster, cluster->nodes[0]) };
    const char *commands[] = { scratch_printf("restore %s", node_path(source, "dump.rdb")),
        scratch_printf("import %s", node_address(source)) };
    node_expect(source, "OK", "MSET b saved a saved"); /* slots 3300 and 15495 */
    node_expect(source, "OK", "SAVE");
    for (int i = 0, status; i < 2; i++) {
        slotctl_wait_clean(cluster);
        node_expect(second, "OK", "CLIENT PAUSE 600000 WRITE");
        pid_t pid = slotctl_start(scratch_path("output"),
            scratch_printf("-p %d --yes %s --replace", node_port(second), commands[i]));
        wait_until(30000, strcmp(node_text(shard[i], "GET b"), "saved") == 0);
        node_expect(shard[i], "OK", "SET b newer");
        wait_until(20000, node_in_sync(shard[!i], shard[i]));
        node_expect(shard[!i], "OK", "CLUSTER FAILOVER TAKEOVER");
        wait_until(20000, node_has_role(shard[i], "slave") && cluster_agrees_on_owners(cluster));
        node_expect(second, "OK", "CLIENT UNPAUSE");
        waitpid(pid, &status, 0);
        const char *output = file_read(scratch_path("output"), NULL);
        cr_expect(status != 0 && strstr(output, "may have their old values") != NULL, "%s", output);
        node_expect(shard[!i], "newer", "GET b");
    }
}

/* The first primary receives its keys, and restarts empty with this configuration and little memory
 * while the second holds the restore up. So only the repeated writes can fail. */
static void expect_failure_in_repeat(const char *config, const char *text)
{
    enum { KEYS = 400 };
    struct cluster *cluster = cluster_start(2, 0, "");
    struct node *source = node_start(""), *first = cluster->nodes[0], *second = cluster->nodes[1];
    int status;
    node_text(source, "EVAL %s 0 %d",
        "for i = 1, ARGV[1] do redis.call('SET', '{b}' .. i, ('x'):rep(20000)) end", KEYS);
    node_expect(source, "OK", "SET %s 1", cluster_find_key(cluster, second));
    node_expect(source, "OK", "SAVE");
    node_expect(second, "OK", "CLIENT PAUSE 600000 WRITE");
    pid_t pid = slotctl_start(scratch_path("output"),
        scratch_printf("-p %d --yes restore %s", node_port(second), node_path(source, "dump.rdb")));
    wait_until(30000,
        node_integer(first, "DBSIZE") == KEYS && node_info_number(second, "blocked_clients") > 0);
    node_kill(first);
    node_add_config(first, "%s", config);
    node_restart(first);
    node_expect(first, "OK", "CONFIG SET maxmemory %lld",
        (long long)node_info_number(first, "used_memory") + 4000000);
    cluster_wait_ok(cluster, 20000);
    node_expect(second, "OK", "CLIENT UNPAUSE");
    waitpid(pid, &status, 0);
    const char *output = file_read(scratch_path("output"), NULL);
    cr_expect(status != 0 && strstr(output, text) != NULL, "%s", output);
}

Test(console_restore_interrupted, keys_that_are_refused_in_a_repeat_are_reported, VARIANT_TEST)
{
    expect_failure_in_repeat("rename-command RESTORE \"\"\n", "400 keys refused");
}

Test(console_restore_interrupted, a_repeat_stops_before_evictions, VARIANT_TEST)
{
    expect_failure_in_repeat("maxmemory-policy allkeys-lru\n", "might evict keys");
}

/* It isn't known which keys it has written, so all existing keys are kept. */
static void resumed_import_leaves_newer_writes(void)
{
    struct node *node = node_start_owner(""), *source = node_start("");
    set_many(source, "saved");
    set_many(node, "old");
    node_expect(source, "OK", "SET another saved");
    json_t *resume = resume_after_newer_writes(
        node, scratch_printf("import %s --replace", node_address(source)));
    const json_t *import = json_array_get(json_object_get(resume, "results"), 0);
    cr_expect_eq(slotctl_json_number(import, "existing") + slotctl_json_number(import, "copied"),
        MANY_KEYS + 1);
    json_decref(resume);
    node_expect(node, "saved", "GET another");
}

TEST_BOTH(console_restore_interrupted, resumed_import_leaves_newer_writes, VARIANT_TEST)

Test(console_restore_interrupted, resumed_import_fails_if_the_source_has_lost_its_keys, CASE_TEST)
{
    struct node *node = node_start_owner(""), *source = node_start("save \"\"\n");
    const char *import =
        scratch_printf("-p %d --yes import %s", node_port(node), node_address(source));
    set_many(source, "saved");
    node_expect(node, "OK", "CLIENT PAUSE 600000 WRITE");
    pid_t pid = slotctl_start(scratch_path("killed"), import);
    wait_until(30000, (let_some_writes_through(node, pid), node_integer(node, "DBSIZE") > 0));
    kill(pid, SIGKILL);
    waitpid(pid, NULL, 0);
    node_kill(source);
    node_restart(source);
    node_expect(source, "OK", "SET %s old", node_text(node, "RANDOMKEY"));
    cr_expect_eq(slotctl("%s", import), 1, "%s", slotctl_output);
    cr_expect(slotctl_printed("has 1 key instead of 40,000"), "%s", slotctl_output);
    cr_expect_not(slotctl_printed("--replace"), "%s", slotctl_output);
    cr_expect_eq(slotctl("%s", import), 0, "the loss is reported once: %s", slotctl_output);
}

/* The node is added, and the slot is opened, after the plan was made. */
Test(console_restore_interrupted, redirected_writes_evict_no_keys, CASE_TEST)
{
    struct cluster *cluster = cluster_start(1, 0, "cluster-announce-ip 127.0.0.1\nmaxmemory 1gb\n");
    struct node *source = node_start("%s", ""), *owner = cluster->nodes[0];
    node_expect(source, "*", "EVAL %s 0",
        "for i = 1, 400 do redis.call('SETRANGE', '{b}' .. i, 50000, 'x') end");
    const char *line = scratch_printf("-p %d import %s", node_port(owner), node_address(source));
    slotctl_hold(line);
    struct node *target = cluster_add_node(cluster, NULL);
    cluster_meet_node(cluster, target);
    cluster_wait_ok(cluster, 20000);
    node_expect(target, "OK", "CONFIG SET maxmemory %lld",
        (long long)node_info_number(target, "used_memory") + 5000000);
    node_expect(target, "OK", "CLUSTER SETSLOT 3300 IMPORTING %s", node_id(owner));
    node_expect(owner, "OK", "CLUSTER SETSLOT 3300 MIGRATING %s", node_id(target));
    cr_expect(slotctl_release() == 1 && slotctl_printed("might evict keys"), "%s", slotctl_output);
    cr_expect_eq(node_info_number(target, "evicted_keys"), 0);
    cr_expect_eq(slotctl("--yes %s --accept-loss", line), 1, "%s", slotctl_output);
    cr_expect(slotctl_printed("lost to eviction"), "%s", slotctl_output);
}

/* The import is held up at the first primary of the source while the other is replaced. */
Test(console_restore_interrupted, import_fails_if_a_replaced_source_has_restarted, CASE_TEST)
{
    struct cluster *source = cluster_start(2, 1, "cluster-node-timeout 60000\n");
    struct node *node = node_start_owner("");
    int status;
    cluster_fill(source, "k", 10000);
    node_expect(node, "OK", "CLIENT PAUSE 600000 WRITE");
    pid_t pid = slotctl_start(scratch_path("output"),
        scratch_printf("-p %d --yes import %s", node_port(node), node_address(source->nodes[0])));
    wait_until(30000, node_info_number(node, "blocked_clients") > 0);
    struct node *unread = source->nodes[node_calls(source->nodes[0], "scan") > 0];
    node_expect(cluster_replica_of(source, unread), "OK", "CLUSTER FAILOVER TAKEOVER");
    wait_until(30000, node_has_role(unread, "slave"));
    node_stop(unread);
    node_restart(unread);
    cluster_wait_ok(source, 20000);
    node_expect(node, "OK", "CLIENT UNPAUSE");
    waitpid(pid, &status, 0);
    const char *output = file_read(scratch_path("output"), NULL);
    cr_expect(status != 0 && strstr(output, "was restarted") != NULL, "%s", output);
}
