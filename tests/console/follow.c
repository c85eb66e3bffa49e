/* slotctl import --follow: the cluster ends with exactly the data of a source that clients were
 * writing to, and keeps its keys when the source loses them. */
#include "tests/support/bad_host.h"
#include "tests/support/file.h"
#include "tests/support/random_commands.h"
#include "tests/support/raw.h"
#include "tests/support/scratch.h"
#include "tests/support/slotctl.h"
#include "tests/support/terminal.h"
#include "tests/support/value.h"
#include "tests/support/wait.h"
#include <signal.h>
#include <stdlib.h>
#include <sys/wait.h>

TestSuite(console_follow, .init = nodes_begin, .fini = nodes_end, .timeout = 120);

static const char quick_sync[] = "repl-diskless-sync-delay 0\n";

static struct cluster *target;
static const char *output;
static pid_t import;

static bool has_printed(const char *text)
{
    const char *all = file_read(output, NULL);
    return all != NULL && strstr(all, text) != NULL;
}

static void start_single_target(void)
{
    static struct cluster single = { .count = 1, .primaries = 1 };
    single.nodes[0] = node_start_owner("maxmemory-policy allkeys-lru\n");
    target = &single;
}

static void start_import(struct node *source, const char *options)
{
    static int count;
    target = target != NULL ? target : cluster_start(3, 0, "");
    output = scratch_printf("%s/import-%d.out", scratch_folder(), count++);
    import = slotctl_start(output, scratch_printf("-p %d --yes import %s --follow %s",
                                       cluster_first_port(target), node_address(source), options));
}

static void wait_until_following(void)
{
    wait_until(30000, has_printed("following: lag") || slotctl_has_ended(import));
    cr_assert_not(slotctl_has_ended(import), "%s", file_read(output, NULL));
}

static void expect_end(int code, const char *text)
{
    int status;
    wait_until(30000, slotctl_has_ended(import));
    waitpid(import, &status, 0);
    cr_assert(WIFEXITED(status) && WEXITSTATUS(status) == code && has_printed(text),
        "wait status 0x%x: %s", status, file_read(output, NULL));
}

static void finish_import(void)
{
    kill(import, SIGUSR1);
    expect_end(0, "the cluster has all writes from the source");
}

/* Returns how many keys the source has. */
static int64_t expect_copied(struct node *source)
{
    struct client *there = node_client(source);
    redisReply *keys = client_command(there, "KEYS *");
    for (size_t i = 0; i < keys->elements; i++) {
        const redisReply *key = keys->element[i];
        struct client *here = node_client(cluster_owner_of_key(target, key->str));
        cr_expect(value_equal(there, key->str, key->len, here, key->str, key->len),
            "%s has another value", key->str);
        cr_expect_eq(client_integer(there, "PEXPIRETIME %b", key->str, key->len),
            client_integer(here, "PEXPIRETIME %b", key->str, key->len), "%s has another expiry",
            key->str);
    }
    int64_t count = (int64_t)keys->elements;
    freeReplyObject(keys);
    return count;
}

static void write_randomly(struct raw *raw, struct random_commands *generator, int count)
{
    struct buffer out = {};
    for (int i = 0; i < count || generator->in_multi; i++) {
        out.len = 0;
        random_commands_append(generator, &out);
        cr_assert(raw_send(raw, out.data, out.len) && raw_read_reply(raw, 20000).len > 0);
    }
    buffer_free(&out);
}

static void follow_random_writes(const char *program)
{
    if (program != NULL && strchr(program, '/') != NULL && !file_exists(program))
        cr_skip_test("there is no %s: make deps fetches it", program);
    struct node *source = node_start_program(program, "%s", quick_sync);
    struct random_commands generator = { .state = 7 };
    struct raw *raw = raw_open(node_port(source));
    write_randomly(raw, &generator, 500);
    node_expect(source, "OK", "MSET from 1 stale 2");
    start_import(source, "");
    wait_until_following();
    write_randomly(raw, &generator, 3000);
    raw_close(raw);
    node_expect(source, "OK", "RENAME from to"); /* another slot */
    node_expect(source, "1", "DEL stale");
    node_expect(source, "1", "GEOADD places 13 38 here");
    node_expect(source, "1", "GEORADIUS places 13 38 5 km STORE unused STORE near");
    node_expect(source, "1", "GEORADIUSBYMEMBER places here 5 km STORE unused STOREDIST far");
    node_expect(source, "1", "SORT places BY store STORE get STORE sorted");
    node_expect(source, "*", "XADD events 1-1 f v");
    node_expect(source, "OK", "XGROUP CREATE events readers 0");
    node_expect(source, "1", "WAIT 1 0"); /* returns when the writes have been copied */
    node_expect(cluster_owner_of_key(target, "to"), "1", "GET to");
    node_expect(source, "*", "XREADGROUP GROUP readers me STREAMS events >");
    node_expect(source, "lib", "FUNCTION LOAD %s",
        "#!lua name=lib\nredis.register_function('f', function() return 7 end)");
    finish_import();
    cr_expect_eq(expect_copied(source), cluster_count_keys(target));
    node_expect(cluster_owner_of_key(target, "events"), "[1, *", "XPENDING events readers");
    node_expect(target->nodes[0], "7", "FCALL f 0");
}

Test(console_follow, random_writes_of_redis_7)
{
    follow_random_writes("redis-server");
}

Test(console_follow, random_writes_of_redis_8, LONG_TEST)
{
    follow_random_writes("build/peers/redis/server");
}

Test(console_follow, random_writes_of_valkey, LONG_TEST)
{
    follow_random_writes("build/peers/valkey/server");
}

Test(console_follow, slots_may_move_on_both_sides, VARIANT_TEST)
{
    enum { KEYS = 1000 };
    struct cluster *source = cluster_start(3, 0, "%s", quick_sync);
    cluster_fill(source, "old:", KEYS);
    start_import(source->nodes[0], "");
    wait_until_following();
    struct cluster *both[] = { source, target };
    for (int i = 0; i < 2; i++) {
        cr_assert_eq(slotctl("-p %d --yes reshard --range 0-300 --to %d",
                         cluster_first_port(both[i]), node_port(both[i]->nodes[1])),
            0, "%s", slotctl_output);
        cluster_wait_ok(both[i], 20000);
    }
    cluster_fill(source, "new:", KEYS);
    finish_import();
    cr_expect_eq(cluster_count_wrong(target, "old:", KEYS), 0);
    cr_expect_eq(cluster_count_wrong(target, "new:", KEYS), 0);
    cr_expect_eq(cluster_count_keys(target), 2 * KEYS);
}

Test(console_follow, keys_stay_when_the_source_loses_them)
{
    struct node *source = node_start("%s", quick_sync);
    node_expect(source, "OK", "MSET a 1 b 2 other 3");
    start_import(source, "--match '?'");
    wait_until_following();
    node_expect(source, "OK", "SET another 4");
    node_expect(source, "OK", "FLUSHALL");
    expect_end(1, "a client ran FLUSHALL");
    cr_expect_eq(cluster_count_keys(target), 2);

    start_import(source, "");
    expect_end(1, "with --replace");
    start_import(source, "--replace");
    wait_until_following();
    node_kill(source);
    node_launch(source);
    expect_end(1, "Don't switch over");

    start_import(source, "--replace");
    expect_end(1, "may have the only copy of newer values");
    cr_expect_eq(slotctl("-p %d --yes import %s --replace", cluster_first_port(target),
                     node_address(source)),
        1, "%s", slotctl_output);
    start_import(source, "--replace --accept-loss");
    wait_until_following();
    node_expect(source, "OK", "SELECT 2");
    node_expect(source, "OK", "SET a elsewhere");
    expect_end(1, "database 2");
    cr_expect_eq(cluster_count_keys(target), 2);
    node_expect(cluster_owner_of_key(target, "a"), "1", "GET a");
}

Test(console_follow, a_database_that_gets_its_first_keys_at_the_prompt_is_copied, CASE_TEST)
{
    struct node *source = node_start("%s", quick_sync),
                *node = node_start_owner("cluster-databases 4\n");
    node_expect(source, "OK", "SET first 1");
    struct terminal *terminal = terminal_start(120, 30, "", "%s -p %d import %s --follow",
        console_path(), node_port(node), node_address(source));
    terminal_wait(terminal, 30000, "Copy them?");
    node_expect(source, "OK", "SELECT 3");
    node_expect(source, "OK", "SET second 2");
    terminal_press(terminal, "y Enter");
    terminal_wait(terminal, 30000, "following: lag");
    node_expect(node, "OK", "SELECT 3");
    node_expect(node, "2", "GET second");
    terminal_end(terminal);
}

Test(console_follow, a_library_that_is_loaded_after_the_plan_is_copied, CASE_TEST)
{
    struct node *source = node_start("%s", quick_sync), *node = node_start_owner("");
    slotctl_hold(scratch_printf("-p %d import %s", node_port(node), node_address(source)));
    node_expect(source, "late", "FUNCTION LOAD %s",
        "#!lua name=late\nredis.register_function('one', function() return 1 end)");
    cr_expect_eq(slotctl_release(), 0, "%s", slotctl_output);
    node_expect(node, "1", "FCALL one 0");
}

Test(console_follow, changes_at_the_prompt_stop_the_import, CASE_TEST)
{
    static const char *const reports[] = { "the source has restarted", "has no keys any more",
        "has received keys" };
    struct node *source = node_start("%s", quick_sync), *node = node_start_owner("");
    for (int i = 0; i < 3; i++) {
        node_expect(source, "OK", "SET key old");
        struct terminal *terminal = terminal_start(200, 30, "", "%s -p %d import %s --follow",
            console_path(), node_port(node), node_address(source));
        terminal_wait(terminal, 30000, "Copy them?");
        if (i == 0) {
            node_kill(source);
            node_restart(source);
        } else {
            node_expect(i == 1 ? source : node, "OK", i == 1 ? "FLUSHALL" : "SET key new");
        }
        terminal_press(terminal, "y Enter");
        terminal_wait(terminal, 30000, reports[i]);
        terminal_end(terminal);
    }
}

Test(console_follow, resume_prints_the_command_that_starts_over, VARIANT_TEST)
{
    struct node *source = node_start("%s", quick_sync);
    setenv("XDG_STATE_HOME", scratch_path("state"), 1);
    start_single_target();
    int port = cluster_first_port(target);
    node_expect(source, "OK", "SET a old");
    start_import(source, "--match 'a*'");
    wait_until_following();
    kill(import, SIGKILL);
    waitpid(import, NULL, 0);
    node_expect(source, "OK", "SET a new");
    cr_expect_eq(slotctl("-p %d --yes resume 1", port), 1, "%s", slotctl_output);
    cr_expect(slotctl_printed(scratch_printf(
                  "-p %d import %s --match 'a*' --follow --replace\n", port, node_address(source))),
        "%s", slotctl_output);
    node_expect(target->nodes[0], "old", "GET a");
    start_import(source, "--match 'a*' --replace");
    wait_until_following();
    finish_import();
    node_expect(target->nodes[0], "new", "GET a");
    slotctl("-p %d resume", port);
    cr_expect(slotctl_printed("no operation was interrupted"), "%s", slotctl_output);
}

/* slotctl has the names of the keys and is held up by the cluster. When it continues, the keys are
 * gone, and FLUSHALL is far back in the stream. */
Test(console_follow, changed_keys_stay_when_a_flush_overtakes_their_copy)
{
    enum { KEYS = 1500 };
    static const char set_all[] = "for i = 1, ARGV[1] do redis.call('SET', i, ARGV[2]) end";
    struct node *source = node_start_program("redis-server", "%s", quick_sync);
    start_single_target();
    node_text(source, "EVAL %s 0 %d old", set_all, KEYS);
    start_import(source, "");
    wait_until_following();
    node_expect(target->nodes[0], "OK", "CLIENT PAUSE 600000 WRITE");
    node_text(source, "EVAL %s 0 %d new", set_all, KEYS);
    node_wait_blocked(target->nodes[0], 1);
    node_text(source, "EVAL %s 0", "redis.call('SET', 1, string.rep('x', 5000000))");
    node_expect(source, "OK", "FLUSHALL");
    node_expect(target->nodes[0], "OK", "CLIENT UNPAUSE");
    expect_end(1, "a client ran FLUSHALL");
    cr_expect_eq(cluster_count_keys(target), KEYS);
}

Test(console_follow, fails_when_the_cluster_has_lost_copied_keys)
{
    struct node *source = node_start("%s", quick_sync);
    start_single_target();
    node_expect(source, "OK", "SET a 1");
    start_import(source, "");
    wait_until_following();
    node_expect(target->nodes[0], "OK", "CONFIG SET maxmemory 1");
    wait_until(30000, cluster_count_keys(target) == 0);
    kill(import, SIGUSR1);
    expect_end(1, "has evicted keys");

    node_expect(target->nodes[0], "OK", "CONFIG SET maxmemory 0");
    start_import(source, "");
    wait_until_following();
    kill(import, SIGSTOP);
    node_kill(target->nodes[0]);
    node_launch(target->nodes[0]);
    kill(import, SIGUSR1);
    kill(import, SIGCONT);
    expect_end(1, "Don't switch over");
}

Test(console_follow, keys_refused_before_and_while_following_are_all_reported)
{
    struct node *source = node_start("%s", quick_sync);
    setenv("SERVER", "redis-server", 1); /* which has no hash field expiration */
    start_single_target();
    node_expect(source, "1", "HSETEX first EX 100000 FIELDS 1 field value");
    start_import(source, "");
    wait_until_following();
    node_expect(source, "1", "HSETEX later EX 100000 FIELDS 1 field value");
    kill(import, SIGUSR1);
    expect_end(1, "2 keys refused: first, later");
    cr_expect(has_printed("is missing here or has an older value"));
}

Test(console_follow, continues_after_a_deletion_that_is_denied, CASE_TEST)
{
    struct node *source = node_start("%s", quick_sync);
    start_single_target();
    node_expect(source, "OK", "SET private 1");
    start_import(source, "");
    wait_until_following();
    node_expect(target->nodes[0], "OK", "ACL SETUSER default resetkeys ~public");
    node_expect(source, "1", "DEL private");
    wait_until(30000, has_printed("NOPERM"));
    node_expect(source, "OK", "SET public 2");
    kill(import, SIGUSR1);
    expect_end(1, "1 key refused: private");
    node_expect(target->nodes[0], "2", "GET public");
}

Test(console_follow, repeats_a_deletion_that_a_promoted_replica_has_missed)
{
    struct node *source = node_start("%s", quick_sync);
    target = cluster_start(1, 1, "%s", quick_sync);
    struct node *primary = target->nodes[0], *replica = target->nodes[1];
    node_expect(source, "OK", "MSET a 1 b 2");
    node_expect(source, "old", "FUNCTION LOAD %s",
        "#!lua name=old\nredis.register_function('f', function() end)");
    start_import(source, "");
    wait_until_following();
    wait_until(30000, node_in_sync(replica, primary));
    node_expect(replica, "OK", "CONFIG SET masteruser nobody masterauth wrong");
    node_expect(primary, "1", "CLIENT KILL TYPE replica");
    node_expect(source, "OK", "FUNCTION DELETE old");
    node_expect(source, "2", "DEL a b");
    wait_until(30000, node_integer(primary, "DBSIZE") == 0);
    node_expect(source, "OK", "SET b new");
    wait_until(30000, node_integer(primary, "DBSIZE") == 1);
    node_expect(replica, "OK", "CLUSTER FAILOVER TAKEOVER");
    wait_until(30000, node_has_role(primary, "slave"));
    finish_import();
    node_expect(replica, "0", "EXISTS a");
    node_expect(replica, "new", "GET b");
    node_expect(replica, "[]", "FUNCTION LIST");
}

/* In the end, all slots have the same owner as at the start. */
Test(console_follow, notices_a_failover_that_was_reversed, CASE_TEST)
{
    struct node *source = node_start("%s", quick_sync);
    target = cluster_start(1, 1, "");
    struct node *primary = target->nodes[0], *replica = target->nodes[1];
    node_expect(source, "OK", "SET a 1");
    start_import(source, "");
    wait_until_following();
    node_expect(primary, "1", "DEL a"); /* stands for a write that the replica has missed */
    for (int i = 0; i < 2; i++) {
        slotctl_wait_clean(target);
        cr_assert_eq(slotctl("-p %d --yes failover %d", node_port(primary),
                         node_port(i == 0 ? replica : primary)),
            0, "%s", slotctl_output);
    }
    finish_import();
    node_expect(primary, "1", "GET a");
}

/* Neither the slot's owner at the start nor its replica is involved in the failover. */
Test(console_follow, notices_a_failover_that_follows_a_move, CASE_TEST)
{
    struct node *source = node_start("%s", quick_sync);
    target = cluster_start(2, 1, "");
    struct node *primary = target->nodes[1], *replica = cluster_replica_of(target, primary);
    int port = node_port(primary);
    node_expect(source, "OK", "SET {06S} 1"); /* slot 0 */
    start_import(source, "");
    wait_until_following();
    cr_assert_eq(
        slotctl("-p %d --yes reshard --to %d --range 0", port, port), 0, "%s", slotctl_output);
    node_expect(primary, "1", "DEL {06S}"); /* stands for a write that the replica has missed */
    slotctl_wait_clean(target);
    cr_assert_eq(
        slotctl("-p %d --yes failover %d", port, node_port(replica)), 0, "%s", slotctl_output);
    finish_import();
    node_expect(replica, "1", "GET {06S}");
}

Test(console_follow, deleted_libraries_are_deleted_but_flushed_ones_stay)
{
    static const char library[] =
        "#!lua name=%s\nredis.register_function('f', function() return %d end)";
    struct node *source = node_start("%s", quick_sync);
    start_single_target();
    node_expect(source, "old", "FUNCTION LOAD %s", scratch_printf(library, "old", 1));
    start_import(source, "");
    wait_until_following();
    node_expect(source, "OK", "FUNCTION DELETE old");
    node_expect(source, "new", "FUNCTION LOAD %s", scratch_printf(library, "new", 2));
    wait_until(30000, strcmp(node_text(target->nodes[0], "FCALL f 0"), "2") == 0);
    node_expect(source, "OK", "FUNCTION FLUSH");
    expect_end(1, "a client ran FUNCTION FLUSH");
    node_expect(target->nodes[0], "2", "FCALL f 0");

    node_expect(source, "old", "FUNCTION LOAD %s", scratch_printf(library, "old", 1));
    start_import(source, "--replace");
    expect_end(1, "Function f already exists");

    node_expect(source, "OK", "FUNCTION FLUSH");
    node_expect(source, "new", "FUNCTION LOAD %s",
        "#!lua NAME=\"new\"\nredis.register_function('f', function() return 3 end)");
    start_import(source, "");
    expect_end(1, "has a different version of the function library new");
}

Test(console_follow, a_target_that_cannot_be_inspected_is_refused, CASE_TEST)
{
    struct node *source = node_start("%s", quick_sync);
    start_single_target();
    node_expect(source, "lib", "FUNCTION LOAD %s",
        "#!lua name=lib\nredis.register_function('f', function() end)");
    node_expect(target->nodes[0], "OK", "ACL SETUSER default -function|list");
    start_import(source, "");
    expect_end(1, "refuses FUNCTION LIST");
    node_expect(target->nodes[0], "OK", "ACL SETUSER default +@all -info");
    start_import(source, "--replace --accept-loss");
    expect_end(1, "doesn't answer INFO");
}

/* Deletions don't keep an import from finishing, and each needs a round of at least 100 ms. */
Test(console_follow, only_an_enter_after_the_first_copy_finishes)
{
    enum { ROUNDS = 13 };
    struct node *source = node_start("%s", quick_sync);
    start_single_target();
    for (int i = 0; i < ROUNDS; i++)
        node_expect(source, "OK", "SET %d value", i);
    struct terminal *terminal = terminal_start(100, 24, "", "%s -p %d import %s --follow",
        console_path(), cluster_first_port(target), node_address(source));
    terminal_wait(terminal, 30000, "[y/N]");
    terminal_paste(terminal, "y\n\n", 3);
    terminal_wait(terminal, 30000, "press Enter");
    for (int i = ROUNDS; i-- > 0;) {
        node_expect(source, "1", "DEL %d", i);
        wait_until(30000, cluster_count_keys(target) == i);
    }
    terminal_press(terminal, "Enter");
    terminal_wait(terminal, 30000, "ended: 0");
}

Test(console_follow, waits_for_a_script_that_is_still_running, CASE_TEST)
{
    struct node *source = node_start("%s", quick_sync);
    struct client *client = client_open(node_port(source));
    start_single_target();
    node_expect(source, "OK", "SET key old");
    bad_host_begin((struct bad_host){ .failing = "writev *INFO*clients*", .failures = 1 });
    start_import(source, "");
    bad_host_end();
    wait_until_following();
    cr_assert(
        client_queue(client, "EVAL %s 1 late",
            "redis.call('set', KEYS[1], 1) redis.log(redis.LOG_WARNING, 'it runs') "
            "local start = redis.call('time')[1] while redis.call('time')[1] - start < 4 do end") &&
        client_flush(client));
    wait_until(20000, node_log_has(source, "it runs"));
    finish_import();
    node_expect(target->nodes[0], "1", "GET late");
    client_close(client);
}

/* Half of the keys of slot 15495 move from the third primary to the first, and then the third
 * forgets the move. */
static void strand_keys(struct cluster *source)
{
    struct node *from = source->nodes[2], *to = source->nodes[0];
    node_expect(to, "OK", "CLUSTER SETSLOT 15495 IMPORTING %s", node_id(from));
    node_expect(from, "OK", "CLUSTER SETSLOT 15495 MIGRATING %s", node_id(to));
    node_expect(from, "OK", "MIGRATE 127.0.0.1 %d {a}1 0 10000", node_port(to));
    node_expect(from, "OK", "CLUSTER SETSLOT 15495 STABLE");
}

static struct cluster *start_source_for_strays(void)
{
    struct cluster *source = cluster_start(3, 0, quick_sync);
    node_expect(source->nodes[2], "OK", "MSET {a}1 one {a}2 two");
    return source;
}

Test(console_follow, keys_that_a_finished_move_makes_accessible_are_copied, VARIANT_TEST)
{
    struct cluster *source = start_source_for_strays();
    strand_keys(source);
    start_import(source->nodes[0], "");
    wait_until_following();
    cr_expect(has_printed("1 key could not be copied"));
    cr_assert_eq(slotctl("-p %d --yes reshard --to %d --range 15495 --move-method keys",
                     cluster_first_port(source), node_port(source->nodes[0])),
        0, "%s", slotctl_output);
    finish_import();
    cr_expect_eq(expect_copied(source->nodes[0]), 2);
}

Test(console_follow, keys_that_have_become_inaccessible_are_reported, VARIANT_TEST)
{
    struct cluster *source = start_source_for_strays();
    start_import(source->nodes[0], "");
    wait_until_following();
    kill(import, SIGSTOP);
    strand_keys(source);
    kill(import, SIGCONT);
    kill(import, SIGUSR1);
    expect_end(1, "1 key could not be copied");
}

/* The two halves of a MIGRATE are read in different rounds, and the move is abandoned in between. */
Test(console_follow, a_key_that_only_seems_deleted_on_its_owner_is_copied_again, CASE_TEST)
{
    struct cluster *source = cluster_start(2, 0, "%s", quick_sync);
    struct node *from = source->nodes[0], *to = source->nodes[1];
    start_single_target();
    node_expect(from, "OK", "SET b value"); /* slot 3300 */
    start_import(from, "");
    wait_until_following();
    node_expect(to, "OK", "CLUSTER SETSLOT 3300 IMPORTING %s", node_id(from));
    node_expect(to, "OK", "ASKING");
    node_expect(to, "OK", "SET b value");
    for (int round = 0; round < 2; round++) {
        node_expect(to, "OK", "SET a %d", round);
        wait_until(
            20000, strcmp(node_text(target->nodes[0], "GET a"), scratch_printf("%d", round)) == 0);
    }
    node_expect(from, "1", "DEL b");
    wait_until(20000, node_integer(target->nodes[0], "EXISTS b") == 0);
    node_expect(to, "OK", "CLUSTER SETSLOT 3300 NODE %s", node_id(to));
    node_expect(from, "OK", "CLUSTER SETSLOT 3300 NODE %s", node_id(to));
    finish_import();
    node_expect(target->nodes[0], "value", "GET b");
}

/* Only the scan has named the key, and this cluster may have its last accessible copy. */
Test(console_follow, earlier_copies_of_inaccessible_keys_are_kept, VARIANT_TEST)
{
    struct cluster *source = start_source_for_strays();
    start_single_target();
    node_expect(target->nodes[0], "OK", "SET {a}1 one");
    strand_keys(source);
    start_import(source->nodes[0], "--replace");
    wait_until_following();
    kill(import, SIGUSR1);
    expect_end(1, "import again with --follow --replace");
    node_expect(target->nodes[0], "one", "GET {a}1");
}

/* Redis 8.6 doesn't list the key until it imports its slot again. */
Test(console_follow, keys_that_redis_was_hiding_are_copied, LONG_TEST)
{
    start_single_target();
    setenv("SERVER", node_find_peer("redis-8.6"), 1);
    struct cluster *source = start_source_for_strays();
    struct node *from = source->nodes[2], *to = source->nodes[0];
    strand_keys(source);
    node_expect(to, "OK", "CLUSTER SETSLOT 15495 STABLE");
    start_import(to, "--match '{a}*'");
    wait_until_following();
    node_expect(to, "OK", "CLUSTER SETSLOT 15495 IMPORTING %s", node_id(from));
    node_expect(from, "OK", "CLUSTER SETSLOT 15495 MIGRATING %s", node_id(to));
    finish_import();
    node_expect(target->nodes[0], "[one, two]", "MGET {a}1 {a}2");
}

/* No stream reports what clients write there after an ASK redirect. */
Test(console_follow, fails_when_a_new_node_of_the_source_receives_keys, VARIANT_TEST)
{
    struct cluster *source = start_source_for_strays();
    struct node *added = cluster_add_node(source, NULL);
    start_import(source->nodes[0], "");
    wait_until_following();
    cr_assert_eq(slotctl("-p %d --yes add %s", cluster_first_port(source), node_address(added)), 0,
        "%s", slotctl_output);
    node_expect(added, "OK", "CLUSTER SETSLOT 15495 IMPORTING %s", node_id(source->nodes[2]));
    node_expect(source->nodes[2], "OK", "CLUSTER SETSLOT 15495 MIGRATING %s", node_id(added));
    kill(import, SIGUSR1);
    expect_end(1, "the source has a new primary");
}

/* The flush stands for a restart before the import has seen the node. */
Test(console_follow, the_slots_of_a_new_primary_are_copied_again, VARIANT_TEST)
{
    struct node *source = node_start_owner("%s", quick_sync);
    node_expect(source, "OK", "SET {a}1 one");
    start_import(source, "");
    wait_until_following();
    kill(import, SIGSTOP);
    struct node *added = cluster_add_node(target, NULL);
    setenv("XDG_STATE_HOME", scratch_path("other"), 1); /* the import may hold a lock */
    const char *at = scratch_printf("-p %d --yes", cluster_first_port(target));
    cr_assert_eq(slotctl("%s add %s", at, node_address(added)), 0, "%s", slotctl_output);
    cr_assert_eq(
        slotctl("%s reshard --to %d --range 15495", at, node_port(added)), 0, "%s", slotctl_output);
    node_expect(added, "OK", "FLUSHALL");
    kill(import, SIGCONT);
    finish_import();
    node_expect(added, "one", "GET {a}1");
}

/* The slot's first and last owner are the same. */
Test(console_follow, a_slot_that_returns_from_a_failed_node_is_copied_again, LONG_TEST)
{
    struct node *source = node_start_owner("%s", quick_sync);
    node_expect(source, "OK", "SET {b}1 one"); /* slot 3300 */
    start_import(source, "");
    wait_until_following();
    setenv("XDG_STATE_HOME", scratch_path("other"), 1);
    const char *at = scratch_printf("-p %d --yes", cluster_first_port(target));
    struct node *first = target->nodes[0], *failed = target->nodes[1];
    cr_assert_eq(
        slotctl("%s reshard --to %d --range 3300", at, node_port(failed)), 0, "%s", slotctl_output);
    const char *id = scratch_printf("%s", node_id(failed));
    node_kill(failed);
    wait_until(30000, strstr(node_text(first, "CLUSTER NODES"), ",fail ") != NULL);
    for (int i = 0; i < 3; i += 2)
        node_expect(target->nodes[i], "OK", "CLUSTER FORGET %s", id);
    node_expect(first, "OK", "CLUSTER ADDSLOTSRANGE 3300 3300 5461 10921");
    node_expect(first, "*", "CLUSTER BUMPEPOCH");
    cr_assert_eq(slotctl("%s wait ok", at), 0, "%s", slotctl_output);
    finish_import();
    node_expect(first, "one", "GET {b}1");
}

/* No keys can have been lost, so it doesn't matter that some were deleted. */
Test(console_follow, a_primary_may_be_removed_from_the_cluster, CASE_TEST)
{
    struct node *source = node_start_owner("%s", quick_sync);
    target = cluster_start(3, 0, "");
    struct node *spare = cluster_add_node(target, NULL), *first = target->nodes[0];
    const char *at = scratch_printf("-p %d --yes", node_port(first));
    cr_assert_eq(slotctl("%s add %s", at, node_address(spare)), 0, "%s", slotctl_output);
    node_expect(source, "OK", "SET {b}1 one"); /* slot 3300 */
    start_import(source, "");
    wait_until_following();
    node_expect(source, "1", "DEL {b}1");
    wait_until(30000, node_integer(first, "DBSIZE") == 0);
    setenv("XDG_STATE_HOME", scratch_path("other"), 1);
    cr_assert_eq(
        slotctl("%s reshard --to %d --range 6000", at, node_port(first)), 0, "%s", slotctl_output);
    cr_assert_eq(slotctl("%s remove %d", at, node_port(spare)), 0, "%s", slotctl_output);
    finish_import();
}

/* The slot's owner and its epoch stay the same. */
Test(console_follow, a_plain_import_writes_an_open_slot_again_if_its_target_restarts, CASE_TEST)
{
    struct node *source = node_start_owner("");
    target = cluster_start(3, 0, "cluster-node-timeout 60000\nmaxmemory 0\n");
    struct node *from = target->nodes[2], *to = target->nodes[0];
    node_expect(source, "OK", "MSET {a}1 one {a}2 two");
    node_expect(source, "OK", "SET {c}1 three");
    node_expect(to, "OK", "CLUSTER SETSLOT 15495 IMPORTING %s", node_id(from));
    node_expect(from, "OK", "CLUSTER SETSLOT 15495 MIGRATING %s", node_id(to));
    node_expect(target->nodes[1], "OK", "CLIENT PAUSE 60000 WRITE");
    output = scratch_path("output");
    import = slotctl_start(output, scratch_printf("-p %d --timeout 60 --yes import %s",
                                       node_port(from), node_address(source)));
    wait_until(30000, node_integer(to, "DBSIZE") == 2);
    node_kill(to);
    node_restart(to);
    for (int i = 0; i < 3; i++)
        wait_until(30000, strstr(node_text(target->nodes[i], "CLUSTER INFO"), "state:ok") != NULL);
    node_expect(target->nodes[1], "OK", "CLIENT UNPAUSE");
    expect_end(0, "2 keys written again");
    node_expect(to, "2", "DBSIZE");
}

/* After the switchover to the second import, the first would delete keys of the clients. */
Test(console_follow, a_second_import_from_another_machine_is_refused, VARIANT_TEST)
{
    struct node *source = node_start("%s", quick_sync);
    start_single_target();
    node_expect(source, "OK", "SET key value");
    start_import(source, "");
    wait_until_following();
    const char *again = scratch_printf("XDG_STATE_HOME=%s %s -p %d --yes import %s --replace",
        scratch_path("other"), console_path(), cluster_first_port(target), node_address(source));
    cr_expect_eq(
        shell_run(SLOTCTL_LIMIT_MS, &slotctl_output, "%s 2>&1", again), 1, "%s", slotctl_output);
    cr_expect(slotctl_printed("this import is already running"), "%s", slotctl_output);
    finish_import();
    cr_expect_eq(
        shell_run(SLOTCTL_LIMIT_MS, &slotctl_output, "%s 2>&1", again), 0, "%s", slotctl_output);
}

Test(console_follow, a_stale_open_slot_without_keys_is_no_obstacle, CASE_TEST)
{
    struct node *source = node_start_owner("");
    target = cluster_start(3, 0, "cluster-node-timeout 60000\n");
    struct node *spare = cluster_add_node(target, NULL), *from = target->nodes[2];
    node_expect(source, "OK", "SET {c}1 three");
    cluster_meet_node(target, spare);
    node_expect(from, "OK", "CLUSTER SETSLOT 15495 MIGRATING %s", node_id(spare));
    node_kill(spare);
    cr_expect_eq(slotctl("-p %d --yes import %s", node_port(from), node_address(source)), 0, "%s",
        slotctl_output);
}

/* The key is left on a node that doesn't own its slot. */
Test(console_follow, a_slot_whose_move_was_given_up_is_copied_again, CASE_TEST)
{
    struct node *source = node_start_owner("%s", quick_sync);
    start_import(source, "");
    wait_until_following();
    struct node *from = target->nodes[2], *to = target->nodes[0];
    node_expect(to, "OK", "CLUSTER SETSLOT 15495 IMPORTING %s", node_id(from));
    node_expect(from, "OK", "CLUSTER SETSLOT 15495 MIGRATING %s", node_id(to));
    node_expect(source, "OK", "SET {a}1 one");
    wait_until(30000, node_integer(to, "DBSIZE") == 1);
    node_expect(from, "OK", "CLUSTER SETSLOT 15495 STABLE");
    node_expect(to, "OK", "CLUSTER SETSLOT 15495 STABLE");
    finish_import();
    node_expect(from, "one", "GET {a}1");
}

Test(console_follow, a_renamed_move_or_copy_is_followed_to_its_database, LONG_TEST)
{
    static const char *const programs[] = { NULL, "redis-server" };
    start_single_target();
    struct node *node = target->nodes[0];
    node_stop(node);
    node_add_config(node, "cluster-databases 4\n");
    node_restart(node);
    for (int i = 0; i < 2; i++) {
        struct node *source = node_start_program(
            programs[i], "rename-command move mv\nrename-command copy cp\n%s", quick_sync);
        node_expect(source, "OK", "MSET a%d 1 b%d 2", i, i);
        start_import(source, "--replace");
        wait_until_following();
        node_expect(source, "1", "mv a%d 2", i);
        node_expect(source, "1", "cp b%d c%d DB 2", i, i);
        finish_import();
        node_expect(node, "OK", "SELECT 2");
        cr_expect_eq(node_integer(node, "DBSIZE"), 2 * (i + 1), "%s", node_program(source));
    }
}

Test(console_follow, a_flush_of_another_database_is_ignored, CASE_TEST)
{
    struct node *source = node_start("%s", quick_sync);
    node_expect(source, "OK", "SET a 1");
    start_import(source, "--from-database 0");
    wait_until_following();
    node_expect(source, "OK", "SELECT 5");
    node_expect(source, "OK", "FLUSHDB");
    node_expect(source, "OK", "SELECT 0");
    node_expect(source, "OK", "SET b 1");
    wait_until(30000, cluster_count_keys(target) == 2);
    node_expect(source, "OK", "FLUSHDB");
    expect_end(1, "a client ran FLUSHDB");
}

Test(console_follow, notices_a_failover_in_a_shard_that_was_added_meanwhile, CASE_TEST)
{
    struct node *source = node_start("%s", quick_sync);
    target = cluster_start(2, 0, "%s", quick_sync);
    struct node *first = cluster_add_node(target, NULL), *second = cluster_add_node(target, NULL);
    node_expect(source, "OK", "SET {06S} 1");
    start_import(source, "");
    wait_until_following();
    setenv("XDG_STATE_HOME", scratch_path("other"), 1);
    const char *const lines[] = { scratch_printf("add %s", node_address(first)),
        scratch_printf("reshard --to %d --range 0", node_port(first)),
        scratch_printf("add %s --to %d", node_address(second), node_port(first)),
        scratch_printf("failover %d", node_port(second)) };
    for (size_t i = 0; i < sizeof lines / sizeof *lines; i++)
        cr_assert_eq(slotctl("-p %d --yes %s", cluster_first_port(target), lines[i]), 0, "%s",
            slotctl_output);
    finish_import();
    cr_expect(has_printed("in the meantime"));
}

/* The pause holds up the repeat for the first shard, while a client writes to the second. */
Test(console_follow, writes_during_a_repeat_are_copied, CASE_TEST)
{
    struct node *source = node_start("%s", quick_sync);
    target = cluster_start(2, 1, "%s", quick_sync);
    struct node *first = target->nodes[0], *replica = cluster_replica_of(target, first);
    node_expect(source, "OK", "SET {06S} 1");
    start_import(source, "");
    wait_until_following();
    kill(import, SIGSTOP);
    for (int i = 0; i < 2; i++) {
        slotctl_wait_clean(target);
        cr_assert_eq(slotctl("-p %d --yes failover %d", node_port(first),
                         node_port(i == 0 ? replica : first)),
            0, "%s", slotctl_output);
    }
    node_expect(first, "OK", "CLIENT PAUSE 60000 WRITE");
    kill(import, SIGCONT);
    kill(import, SIGUSR1);
    wait_until(30000, node_info_number(first, "blocked_clients") > 0);
    node_expect(source, "OK", "SET {a} late");
    node_expect(first, "OK", "CLIENT UNPAUSE");
    expect_end(0, "has all writes");
    node_expect(target->nodes[1], "late", "GET {a}");
}

Test(console_follow, fails_when_the_cluster_is_flushed, CASE_TEST)
{
    struct node *source = node_start("%s", quick_sync);
    start_single_target();
    node_expect(source, "OK", "SET a 1");
    start_import(source, "");
    wait_until_following();
    node_expect(source, "OK", "SET b 1");
    wait_until(30000, cluster_count_keys(target) == 2);
    node_expect(target->nodes[0], "OK", "FLUSHALL");
    kill(import, SIGUSR1);
    expect_end(1, "a client has flushed");
}
