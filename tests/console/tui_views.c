/* Views of the dashboard that ask the nodes for more than their state, in a real terminal. */
#include "tests/support/client.h"
#include "tests/support/cluster.h"
#include "tests/support/dashboard.h"
#include "tests/support/file.h"
#include "tests/support/scratch.h"
#include "tests/support/shell.h"
#include "tests/support/slotctl.h"
#include "tests/support/small_disk.h"
#include "tests/support/wait.h"
#include <criterion/criterion.h>
#include <signal.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

TestSuite(tui_views, .init = nodes_begin, .fini = nodes_end, .timeout = 120);

static struct terminal *open_view(struct cluster *cluster, const char *key, const char *brings)
{
    struct terminal *terminal =
        terminal_start(120, 30, "", "%s -p %d", console_path(), node_port(cluster->nodes[0]));
    terminal_wait(terminal, SHOW_MS, " OK ");
    terminal_press(terminal, key);
    terminal_wait(terminal, SHOW_MS, brings);
    return terminal;
}

Test(tui_views, keys_are_a_tree)
{
    struct cluster *cluster = cluster_start(3, 0, "%s", "");
    cluster_fill(cluster, "user:", 1500);
    struct node *node = cluster_owner_of_key(cluster, "greeting");
    node_expect(cluster_owner_of_key(cluster, "queue"), "3", "RPUSH queue first second \033[31m");
    node_expect(node, "OK", "SET greeting hello");
    struct terminal *terminal = open_view(cluster, "4", "1,502 found");
    terminal_wait(terminal, SHOW_MS, "1,500"); /* a group */
    press(terminal, "g Enter", "expires  never");
    terminal_wait(terminal, SHOW_MS, "hello");
    press(terminal, "e", "new value: hello");
    terminal_press(terminal, "C-u");
    enter(terminal, "good morning", "greeting will get this value");
    press(terminal, "Down Enter", "changed greeting");
    node_expect(node, "good morning", "GET greeting");

    press(terminal, "d", "greeting will be deleted");
    node_expect(node, "OK", "SET greeting again");
    press(terminal, "Down Enter", "greeting: nothing was done, because a client has changed");
    press(terminal, "d", "greeting will be deleted");
    press(terminal, "Down Enter", "deleted greeting");
    node_expect(node, "0", "EXISTS greeting");

    press(terminal, "g Enter", "list of 3 items");
    terminal_wait(terminal, SHOW_MS, "\"\\x1b[31m\"");
    press(terminal, "Escape G Enter", "1001  ");
    terminal_wait(terminal, SHOW_MS, "user:  1,500 of 1,501 found");
    node_expect(cluster_owner_of_key(cluster, "user:777"), "OK", "SET user:777 %01000d", 0);
    press(terminal, "s s s s", "all 1,500 measured"); /* by memory, not only those on the screen */
    terminal_wait(terminal, SHOW_MS, "\n 777  ");
    node_expect(cluster_owner_of_key(cluster, "user:777"), "OK", "SET user:777 0");
    press(terminal, "s s", "1001  ");
    press(terminal, "Escape Tab", "all 1,501 measured");
    terminal_wait(terminal, SHOW_MS, "queue"); /* it needs more than the 1500 others */
    press(terminal, "g Enter", "list of 3 items");
    press(terminal, "Escape Escape", "1,500");
    node_expect(node, "OK", "SET greeting soon EX 3000");
    press(terminal, "E", "Filter keys by expiry");
    press(terminal, "Down Down Down Down Enter", "within an hour  1 found");
    press(terminal, "E", "Filter keys by expiry");
    press(terminal, "Down Enter", "that never expire  1,501 found");
    press(terminal, "E", "Filter keys by expiry");
    press(terminal, "Enter", "1,502 found");
    node_expect(node, "1", "DEL greeting");
    press(terminal, "m", "key pattern:");
    enter(terminal, "user:12??", "100 found");
    press(terminal, "T", "Filter keys by type");
    press(terminal, "Down Down Enter", "of type list  0 found");
    press(terminal, "T", "Filter keys by type");
    press(terminal, "Enter m C-u Enter", "1,501 found");
    terminal_press(terminal, "2 /");
    enter(terminal, "queue", "belongs to slot 13011");
    press(terminal, "Enter", "of slot 13011  1 found");
    press(terminal, "Escape", "1,501 found");
    quit(terminal);
}

/* One key of each type, in the order of their names. */
static void elements_change(void)
{
    struct cluster *cluster = cluster_start(3, 0, "%s", "");
    struct node *hash = cluster_owner_of_key(cluster, "a"),
                *list = cluster_owner_of_key(cluster, "b"),
                *set = cluster_owner_of_key(cluster, "c"),
                *scores = cluster_owner_of_key(cluster, "d");
    node_expect(hash, "2", "HSET a city Bonn name %s", "\033]0;title\007");
    node_expect(list, "4", "RPUSH b zero one two one");
    node_expect(set, "1", "SADD c red");
    for (int i = 0; i < 300; i++)
        node_expect(scores, "1", "ZADD d %d player%d", i, i);
    struct terminal *terminal = open_view(cluster, "4", "4 found");
    press(terminal, "g Enter", "\"\\x1b]0;title\\a\"");
    terminal_press(terminal, "/");
    enter(terminal, "Bonn", "hash of 2 fields");
    press(terminal, "e", "change it to: Bonn");
    terminal_press(terminal, "C-u");
    enter(terminal, "Cologne", "field city of a will get this value");
    node_expect(hash, "0", "HSET a name other");
    press(terminal, "Down Enter", "a client has changed the key in the meantime");
    node_expect(hash, "Bonn", "HGET a city");
    node_expect(hash, "0", "HSET a city Berlin");
    press(terminal, "e", "a client has changed this element in the meantime");

    press(terminal, "Escape Escape Down Enter", "list of 4 items");
    terminal_wait(terminal, SHOW_MS, "3  one");
    press(terminal, "G d", "item 3 of b will be deleted");
    press(terminal, "Down Enter", "list of 3 items");
    node_expect(list, "[zero, one, two]", "LRANGE b 0 -1");

    press(terminal, "Escape Down Enter", "set of 1 member");
    terminal_wait(terminal, SHOW_MS, " red\n");
    press(terminal, "e", "change it to: red");
    terminal_press(terminal, "C-u");
    enter(terminal, "blue", "member red of c will get this member");
    press(terminal, "Down Enter", "changed member red of c");
    node_expect(set, "[blue]", "SMEMBERS c");

    press(terminal, "Escape Down Enter", "100 of 300");
    terminal_press(terminal, "/"); /* finds what wasn't read yet */
    enter(terminal, "player299", "299  player299");
    press(terminal, "e", "change it to: 299");
    terminal_press(terminal, "C-u");
    enter(terminal, "7.5", "will get this score");
    press(terminal, "Down Enter", "changed member player299 of d");
    node_expect(scores, "7.5", "ZSCORE d player299");
    quit(terminal);
}

TEST_BOTH(tui_views, elements_change)

/* Fields, items, members, and the entries of a stream, to which a client adds meanwhile. */
static void elements_are_added(void)
{
    struct cluster *cluster = cluster_start(3, 0, "%s", "");
    struct node *stream = cluster_owner_of_key(cluster, "a"),
                *hash = cluster_owner_of_key(cluster, "b");
    for (int i = 1; i <= 150; i++)
        node_expect(stream, scratch_printf("%d-0", i), "XADD a %d-0 number %d", i, i);
    node_expect(hash, "1", "HSET b name Ada");
    struct terminal *terminal = open_view(cluster, "4", "2 found");
    press(terminal, "g Enter", "stream of 150 entries");
    terminal_wait(terminal, SHOW_MS, "150-0  number 150");
    press(terminal, "G", " 51-0 "); /* the last of the first hundred */
    wait_until(
        SHOW_MS, (terminal_press(terminal, "G"), terminal_shows(terminal, " 1-0    number 1\n")));
    press(terminal, "d", "entry 1-0 of a will be deleted");
    node_expect(stream, "151-0", "XADD a 151-0 number 151");
    press(terminal, "Down Enter", "deleted entry 1-0 of a");
    node_expect(stream, "150", "XLEN a");
    press(terminal, "e", "stream entries can't be edited: a adds an entry");
    press(terminal, "a", "add:   field value");
    enter(terminal, "city", "enter: field value [field value ...]");
    press(terminal, "a", "add: ");
    const char *fields = "f v";
    for (int count = 1; count < 33; count++)
        fields = scratch_printf("%s f v", fields);
    enter(terminal, fields, "at most 32 fields here; for more, use slotctl exec XADD");
    press(terminal, "a", "add: ");
    enter(terminal, "city \"New York\" zip 10001", "a will get a new entry:");
    press(terminal, "Down Enter", "added to a");
    terminal_wait(terminal, SHOW_MS, "city \"New York\"  zip 10001");
    cr_expect_not_null(
        strstr(node_text(stream, "XREVRANGE a + - COUNT 1"), "[city, New York, zip, 10001]"));

    press(terminal, "Escape Down Enter", "hash of 1 field");
    press(terminal, "a", "add:   field value");
    enter(terminal, "name Alan", "b will get a new field:");
    press(terminal, "Down Enter", "nothing was done, because it already exists");
    press(terminal, "a", "add: ");
    enter(terminal, "born 1912", "b will get a new field:");
    press(terminal, "Down Enter", "added to b");
    node_expect(hash, "1912", "HGET b born");
    node_expect(hash, "Ada", "HGET b name");
    quit(terminal);
}

TEST_BOTH(tui_views, elements_are_added, VARIANT_TEST)

/* Puts more load on one slot than on the others, until the screen shows that. */
static bool shows_load(struct terminal *terminal, struct node *owner, const char *text)
{
    for (int i = 0; i < 50; i++)
        node_expect(owner, "1", "EXISTS greeting");
    return terminal_shows(terminal, text);
}

static void slots_have_heat(void)
{
    struct cluster *cluster = cluster_start(3, 0, "%s", "");
    cluster_fill(cluster, "key:", 500);
    struct node *owner = cluster_owner_of_key(cluster, "greeting");
    node_expect(owner, "OK", "SET greeting %s", scratch_printf("%05000d", 7));
    bool told = node_text(owner, "CLUSTER SLOT-STATS SLOTSRANGE 12714 12714")[0] == '[';
    struct terminal *terminal = open_view(cluster, "2", "c by keys");
    press(terminal, "c", "keys per slot");
    press(terminal, "c", "kB in slot 12714");
    press(terminal, "c", "CPU time per slot");
    terminal_wait(terminal, SHOW_MS,
        told ? "16384 slots: cluster-slot-stats-enabled is off"
             : "16384 slots: no CLUSTER SLOT-STATS");
    for (int i = 0; told && i < 3; i++)
        node_expect(cluster->nodes[i], "OK", "CONFIG SET cluster-slot-stats-enabled yes");
    if (told) {
        wait_until(SHOW_MS, shows_load(terminal, owner, "/s in slot 12714"));
        terminal_press(terminal, "c");
        wait_until(SHOW_MS, shows_load(terminal, owner, "B/s in slot 12714"));
        terminal_press(terminal, "c");
    } else {
        pid_t load = node_start_load(owner, "greeting");
        int64_t polls = node_calls(owner, "cluster|nodes");
        wait_until(SHOW_MS, node_calls(owner, "cluster|nodes") >= polls + 3);
        cr_expect_eq(node_calls(owner, "monitor"), 0, "nobody has asked for it");
        terminal_press(terminal, ":");
        enter(terminal, "hot-keys", "running HOTKEYS or MONITOR for a second on each");
        terminal_wait(terminal, SHOW_MS, "commands per slot, estimated from a sample");
        terminal_wait(terminal, SHOW_MS, "/s in slot 12714");
        cr_expect_gt(node_calls(owner, "monitor"), 0);
        wait_until(SHOW_MS, strstr(node_text(owner, "CLIENT LIST"), "cmd=monitor") == NULL);
        node_end_load(load);
        press(terminal, "c", "traffic per slot");
        terminal_press(terminal, "c");
    }
    terminal_wait(terminal, SHOW_MS, "slots per dot");
    quit(terminal);
}

TEST_BOTH(tui_views, slots_have_heat)

/* The commands come from two nodes, and one has an argument that would harm the terminal. */
Test(tui_views, slow_log_is_of_all_nodes)
{
    struct cluster *cluster = cluster_start(3, 0, "slowlog-log-slower-than -1\n");
    struct terminal *terminal = open_view(cluster, "5", "The slow log is empty");
    for (int i = 0; i < 2; i++) {
        struct client *client = node_client(cluster->nodes[i]);
        client_queue(client, "CONFIG SET slowlog-log-slower-than 0");
        client_queue(client, "PUBLISH from%d \033]0;title\007", i);
        client_queue(client, "ECHO republished");
        client_queue(client, "CONFIG SET slowlog-log-slower-than -1");
        client_expect_success(client, 4);
    }
    terminal_wait(terminal, SHOW_MS, "PUBLISH from0 \"\\x1b]0;title\\a\"");
    terminal_wait(terminal, SHOW_MS, "PUBLISH from1");
    press(terminal, "Tab", "slowest");
    terminal_press(terminal, "/");
    terminal_type(terminal, "publish");
    terminal_press(terminal, "Enter");
    press(terminal, "Enter", "PUBLISH from0");
    terminal_wait_gone(terminal, SHOW_MS, "slowest");
    cr_expect_not(terminal_shows(terminal, "republished"), "%s", terminal_screen(terminal));
    press(terminal, "Enter", "Slow command");
    press(terminal, "Escape Tab Tab", "latency-monitor-threshold");
    quit(terminal);
}

static bool shows_in_order(struct terminal *terminal, const char *first, const char *second)
{
    const char *screen = terminal_screen(terminal);
    const char *above = strstr(screen, first), *below = strstr(screen, second);
    return above != NULL && below != NULL && above < below;
}

/* Keeps the client busy until the other client is below it on the screen. */
static bool shows_busy_first(
    struct terminal *terminal, struct client *busy, const char *name, const char *other_name)
{
    for (int i = 0; i < 50; i++)
        client_expect(busy, "PONG", "PING");
    return shows_in_order(terminal, name, other_name) && terminal_shows(terminal, "ops/s");
}

/* First one client works, and later the other one. */
static void expect_busy_clients_first(void)
{
    struct cluster *cluster = cluster_start(3, 0, "%s", "");
    struct client *calm = client_open(node_port(cluster->nodes[0]));
    struct client *busy = client_open(node_port(cluster->nodes[1]));
    client_expect(calm, "OK", "CLIENT SETNAME worker-calm");
    client_expect(busy, "OK", "CLIENT SETNAME worker-busy");
    struct terminal *terminal = open_view(cluster, "6", "worker-calm");
    wait_until(SHOW_MS, shows_busy_first(terminal, busy, "worker-busy", "worker-calm"));
    wait_until(SHOW_MS, shows_busy_first(terminal, calm, "worker-calm", "worker-busy"));
    const char *large = scratch_printf("%020000d", 0); /* more bytes than 50 PINGs */
    wait_until(SHOW_MS, (client_expect(busy, "*", "ECHO %s", large),
                            shows_busy_first(terminal, calm, "worker-busy", "worker-calm")));
    quit(terminal);
    client_close(calm);
    client_close(busy);
}

Test(tui_views, busy_clients_come_first)
{
    expect_busy_clients_first();
}

Test(tui_views, busy_clients_of_valkey_come_first, LONG_TEST)
{
    setenv("SERVER", node_find_peer("valkey"), 1);
    expect_busy_clients_first();
}

/* Redis 7.0 doesn't count the commands of a client. The second name shows that there were two
 * polls. */
/* Redis 8.0 doesn't report the commands and the traffic of clients. */
Test(tui_views, busy_clients_of_redis_8_6_come_first, LONG_TEST)
{
    setenv("SERVER", node_find_peer("redis-8.6"), 1);
    expect_busy_clients_first();
}

Test(tui_views, clients_of_redis_have_no_rates, LONG_TEST)
{
    setenv("SERVER", "redis-server", 1);
    struct cluster *cluster = cluster_start(3, 0, "%s", "");
    node_expect(cluster->nodes[0], "OK", "CLIENT SETNAME worker-early");
    struct terminal *terminal = open_view(cluster, "6", "worker-early");
    node_expect(cluster->nodes[0], "OK", "CLIENT SETNAME worker-late");
    terminal_wait(terminal, SHOW_MS, "worker-late");
    cr_expect_null(strstr(terminal_screen(terminal), "ops/s"), "%s", terminal_screen(terminal));
    quit(terminal);
}

Test(tui_views, clients_can_be_closed)
{
    struct cluster *cluster = cluster_start(3, 0, "%s", "");
    struct client *client = client_open(node_port(cluster->nodes[1]));
    struct client *hidden = client_open(node_port(cluster->nodes[1]));
    client_expect(client, "OK", "CLIENT SETNAME worker-7");
    client_expect(hidden, "OK", "CLIENT SETNAME worker-8");
    struct terminal *terminal = open_view(cluster, "6", "worker-7");
    terminal_wait(terminal, SHOW_MS, "(slotctl)");
    cr_expect_null(strstr(terminal_screen(terminal), "client|list"), "it is a slotctl itself");
    wait_until(SHOW_MS, shows_in_order(terminal, "worker-7", "(slotctl)"));
    press(terminal, "Tab", "127.0.0.1");
    press(terminal, "Enter", "worker-7");
    terminal_press(terminal, "Escape /");
    terminal_type(terminal, "worker-7");
    press(terminal, "Enter K", "Leave them open");
    terminal_press(terminal, "Enter Escape /");
    terminal_type(terminal, "worker-8");
    terminal_press(terminal, "Enter Space Escape /");
    terminal_type(terminal, "worker-7");
    press(terminal, "Enter K", "no marked connection is in the list");
    press(terminal, "Space K", "Leave them open");
    press(terminal, "Down Enter", "1 connection closed");
    terminal_wait_gone(terminal, SHOW_MS, "worker-7  ");
    quit(terminal);
    cr_expect_null(client_try(client, "PING"));
    client_expect(hidden, "PONG", "PING");
    client_close(client);
    client_close(hidden);
}

Test(tui_views, directives_change_and_change_back)
{
    struct cluster *cluster = cluster_start(3, 0, "maxmemory 100mb\n");
    setenv("XDG_STATE_HOME", scratch_path("state"), 1);
    struct terminal *terminal = open_view(cluster, "7", "appendonly");
    node_expect(cluster->nodes[1], "OK", "CONFIG SET maxmemory 200mb");
    terminal_wait(terminal, SHOW_MS, "different on 1 of 3"); /* it moves to the first row */
    press(terminal, "Enter", "209715200");
    press(terminal, "Escape e", "new value: 104857600");
    press(terminal, "C-u 3 0 0 m b Enter", "maxmemory 300mb");
    press(terminal, "Down Enter", "changed; u undoes it");
    for (int i = 0; i < 3; i++)
        node_expect(cluster->nodes[i], "[maxmemory, 314572800]", "CONFIG GET maxmemory");
    press(terminal, "u", "Restore the old values");
    wait_until(SHOW_MS, shows_in_undo_dialog(terminal, "It is now 314572800."));
    terminal_press(terminal, "Down Enter");
    for (int i = 0; i < 3; i++)
        wait_until(SHOW_MS, strcmp(node_text(cluster->nodes[i], "CONFIG GET maxmemory"),
                                i == 1 ? "[maxmemory, 209715200]" : "[maxmemory, 104857600]") == 0);
    terminal_press(terminal, "/");
    enter(terminal, "-priority", "replica-priority");
    cr_expect_null(strstr(terminal_screen(terminal), "slave-priority"), "it is the same directive");
    quit(terminal);
}

/* The undo dialog asks the nodes for their directives, and the replies arrive during the change. */
Test(tui_views, directives_are_drawn_from_the_newest_replies, VARIANT_TEST)
{
    struct cluster *cluster = cluster_start(2, 0, "cluster-node-timeout 60000\n");
    setenv("XDG_STATE_HOME", scratch_path("state"), 1);
    cr_assert_eq(slotctl("-p %d --yes config set timeout 900", cluster_first_port(cluster)), 0);
    struct terminal *terminal = open_view(cluster, "7", "appendonly");
    for (int i = 0; i < 2; i++)
        node_pause(cluster->nodes[i]);
    press(terminal, "u", "Restore the old value");
    press_away(terminal, "Down Enter", "Restore the old value");
    node_resume(cluster->nodes[0]);
    node_expect(cluster->nodes[0], "PONG", "PING");
    press(terminal, "/", "shows only rows that contain this");
    enter(terminal, "maxclients", "10000");
    node_resume(cluster->nodes[1]);
    terminal_end(terminal);
}

Test(tui_views, killed_operations_go_on, VARIANT_TEST)
{
    struct cluster *cluster = cluster_start(3, 0, "%s", "");
    struct node *target = cluster->nodes[1];
    int port = node_port(cluster->nodes[0]), status;
    cluster_fill(cluster, "key:", 2000);
    pid_t reshard =
        slotctl_start("/dev/null", scratch_printf("-p %d %s reshard --to %d --range 0-299 --yes",
                                       port, slotctl_add_ballast(cluster, 250), node_port(target)));
    wait_until(SHOW_MS, cluster_owner_of_slot(cluster, 5) == target);
    kill(reshard, SIGKILL);
    waitpid(reshard, &status, 0);
    cr_assert(WIFSIGNALED(status), "it was still running");
    struct terminal *terminal = terminal_start(100, 30, "", "%s -p %d", console_path(), port);
    terminal_wait(terminal, SHOW_MS, "3 nodes  16384 slots");
    press(terminal, "8", "1 unfinished operation");
    press(terminal, "r", "finish 1: move 300 slots");
    terminal_wait(terminal, SHOW_MS, "undo 1");
    press(terminal, "Enter", "Run this plan?");
    press(terminal, "Down Enter", "keys moved in");
    terminal_wait(terminal, SHOW_MS, "  done");
    wait_until(SHOW_MS, cluster_owner_of_slot(cluster, 299) == target);
    press(terminal, "Escape", "resume 1");
    terminal_wait_gone(terminal, SHOW_MS, "unfinished operation");
    quit(terminal);
}

Test(tui_views, undo_is_not_offered_for_an_import, VARIANT_TEST)
{
    struct node *node = node_start_owner("%s", ""), *source = node_start("%s", "");
    node_expect(source, "OK", "SET key 1");
    node_expect(node, "OK", "CLIENT PAUSE 600000 WRITE");
    pid_t import = slotctl_start("/dev/null",
        scratch_printf("-p %d --yes import %s", node_port(node), node_address(source)));
    wait_until(SHOW_MS, node_info_number(node, "blocked_clients") > 0);
    kill(import, SIGKILL);
    waitpid(import, NULL, 0);
    struct terminal *terminal =
        terminal_start(100, 30, "", "%s -p %d", console_path(), node_port(node));
    terminal_wait(terminal, SHOW_MS, "16384 slots");
    press(terminal, "8", "1 unfinished operation");
    press(terminal, "r", "finish 1: ");
    cr_expect_not(terminal_shows(terminal, "undo 1"));
    terminal_end(terminal);
}

/* The events of the file that the only cluster has. */
static const char *kept_events(void)
{
    static const char *text;
    shell_run(SHOW_MS, &text, "cat %s/slotctl/events/*", getenv("XDG_STATE_HOME"));
    return text;
}

static int count_text(const char *all, const char *text)
{
    int count = 0;
    for (const char *at = strstr(all, text); at != NULL; at = strstr(at + 1, text))
        count++;
    return count;
}

/* Two dashboards see the same failover, and one of them fails over once more. Then the file is
 * damaged. */
Test(tui_views, events_are_kept, VARIANT_TEST)
{
    struct cluster *cluster = cluster_start(3, 1, "%s", "");
    struct node *primary = cluster->nodes[0], *replica = cluster_replica_of(cluster, primary);
    setenv("XDG_STATE_HOME", scratch_path("kept"), 1);
    const char *first =
                   scratch_printf("%d took over from %d", node_port(replica), node_port(primary)),
               *back =
                   scratch_printf("%d took over from %d", node_port(primary), node_port(replica)),
               *output;
    struct terminal *terminals[2];
    for (int i = 0; i < 2; i++)
        terminals[i] = open_view(cluster, "e", "kind");
    node_expect(replica, "OK", "CLUSTER FAILOVER");
    for (int i = 0; i < 2; i++)
        terminal_wait(terminals[i], SHOW_MS, first);
    wait_until(SHOW_MS, count_text(kept_events(), first) > 0);
    press(terminals[1], "Escape", scratch_printf("%d  replica", node_port(primary)));
    terminal_press(terminals[1], ":");
    terminal_type(terminals[1], scratch_printf("failover %d", node_port(primary)));
    press(terminals[1], "Enter", "Confirm the failover");
    press(terminals[1], "Down Enter", back);
    terminal_wait(terminals[0], SHOW_MS, back);
    wait_until(SHOW_MS, count_text(kept_events(), ": done in ") > 0);
    for (int i = 0; i < 2; i++)
        quit(terminals[i]);
    cr_expect_eq(count_text(kept_events(), first), 1, "%s", kept_events());
    cr_expect_eq(count_text(kept_events(), back), 1, "%s", kept_events());

    shell_run(SHOW_MS, &output,
        "cd %s/slotctl/events && stat -c %%a * && head -c 3000 /dev/urandom >>$(ls)"
        " && head -c 3000 /dev/zero >zero && mkfifo pipe",
        getenv("XDG_STATE_HOME"));
    cr_expect_str_eq(output, "600\n");
    terminals[0] = open_view(cluster, "e", first);
    terminal_wait(terminals[0], SHOW_MS, back);
    press(terminals[0], "Escape [", "paused at");
    terminal_wait(terminals[0], SHOW_MS, first);
    quit(terminals[0]);
}

/* The disk is full when the dashboard starts. */
Test(tui_views, events_are_kept_when_the_disk_has_room_again)
{
    const char *disk = small_disk_mount(256);
    small_disk_fill(disk);
    setenv("XDG_STATE_HOME", disk, 1);
    struct node *node = node_start_owner("");
    struct terminal *terminal =
        terminal_start(120, 30, "", "%s -p %d", console_path(), node_port(node));
    terminal_wait(terminal, SHOW_MS, "16384");
    node_expect(node, "OK", "CLUSTER DELSLOTS 77");
    terminal_wait(terminal, SHOW_MS, "No space left on device");
    terminal_wait(terminal, SHOW_MS, "slot 77 has no owner");
    cr_assert_eq(unlink(scratch_printf("%s/filler", disk)), 0);
    terminal_wait(terminal, SHOW_MS, "events are being saved again");
    wait_until(SHOW_MS, count_text(kept_events(), "slot 77 has no owner") > 0);
    quit(terminal);
}

/* Keys of slots without an owner are only counted once the user asks for the plan. Until then, they
 * must not be reported as missing. */
Test(tui_views, slots_without_an_owner_get_a_safe_repair_if_their_keys_are_there)
{
    struct cluster *cluster = cluster_start(3, 0, "%s", "");
    struct node *owner = cluster_owner_of_slot(cluster, 0);
    cluster_fill(cluster, "key:", 9000);
    struct terminal *terminal = open_view(cluster, "1", "9,000 keys");
    node_expect(owner, "OK", "CLUSTER DELSLOTSRANGE 0 4999");
    for (int i = 0; i < 3; i++)
        if (cluster->nodes[i] != owner)
            node_expect(cluster->nodes[i], "*", "CLUSTER DELSLOTSRANGE 0 4999");
    terminal_wait(terminal, SHOW_MS, "slots 0-4999 have no owner");
    press(terminal, "Enter", "Repair it: show the plan");
    press(terminal, "Enter", "becomes the owner of slots 0-4999");
}

/* The dashboard has the only connection on which the limit can still be raised. */
Test(tui_views, a_full_node_is_repaired)
{
    enum { LIMIT = 40 };
    struct cluster *cluster = cluster_start(2, 0, "maxclients %d\n", LIMIT);
    struct terminal *terminal = open_view(cluster, "1", " OK ");
    struct client *clients[LIMIT];
    for (int i = 0; i < LIMIT; i++) {
        clients[i] = client_open(node_port(cluster->nodes[0]));
        client_text(clients[i], "PING");
    }
    terminal_wait(terminal, SHOW_MS, "maxclients");
    press(terminal, "Enter", "Repair it: show the plan");
    press(terminal, "Enter", "set maxclients to 80");
    terminal_press(terminal, "Enter");
    wait_until(SHOW_MS,
        strcmp(node_text(cluster->nodes[0], "CONFIG GET maxclients"), "[maxclients, 80]") == 0);
    for (int i = 0; i < LIMIT; i++)
        client_close(clients[i]);
}

/* Closes the page that is open, and opens that of changes since before the dashboard began. */
static bool shows_change(struct terminal *terminal, const char *text)
{
    press_away(terminal, "Escape",
        terminal_shows(terminal, "What has changed") ? "What has changed" : "slowlog-max-len 77");
    terminal_press(terminal, ":");
    enter(terminal, "changes 2020-01-01 00:00", "What has changed");
    return terminal_shows(terminal, text);
}

/* A recording of a failover, in the dashboard and as text; and the same in the dashboard's own last
 * hour. */
Test(tui_views, the_past_can_be_shown)
{
    struct cluster *cluster = cluster_start(3, 1, "%s", "");
    struct node *primary = cluster->nodes[0], *replica = cluster_replica_of(cluster, primary);
    const char *file = scratch_path("a.rec"), *output;
    int port = node_port(cluster->nodes[1]), status;
    const char *was = scratch_printf("%d  primary", node_port(primary)),
               *is = scratch_printf("%d  primary", node_port(replica));
    pid_t recorder = slotctl_start("/dev/null", scratch_printf("-p %d record %s", port, file));
    /* All nodes have answered it: that is more than stdio's buffer. */
    wait_until(SHOW_MS, file_size(file) > 4096);
    struct terminal *terminal = open_view(cluster, "1", was);
    press(terminal, "]", "this is the present");
    node_expect(replica, "OK", "CLUSTER FAILOVER");
    terminal_wait(terminal, SHOW_MS, is);
    node_expect(replica, "OK", "ACL SETUSER ann");
    terminal_press(terminal, ":");
    enter(terminal, "call CONFIG SET slowlog-max-len 77", "Run CONFIG on");
    press(terminal, "Down Enter", "done");
    wait_until(SHOW_MS, shows_change(terminal, "is now 77 (was 128); it also changed on 5 more"));
    wait_until(SHOW_MS, shows_change(terminal, "ann is new on"));
    terminal_wait(terminal, SHOW_MS, "now a primary (was a replica)");
    press(terminal, "Escape", is);
    press(terminal, "[ [ [ [ [ [", "paused at");
    terminal_wait(terminal, SHOW_MS, was);
    press(terminal, "f", "you are viewing a recording");
    press(terminal, "Enter", "The recording doesn't include INFO");
    press(terminal, "Escape", "paused at");
    press(terminal, "6", "recording contains only the state of the nodes");
    press(terminal, "K", "K does nothing here");
    press(terminal, "1", was);
    press(terminal, "}", is);
    press(terminal, "7", "acl-pubsub-default");
    terminal_press(terminal, "Enter");
    terminal_wait_gone(terminal, SHOW_MS, "u undo");
    press(terminal, "[", "recording contains only the state of the nodes");
    quit(terminal);

    wait_until(SHOW_MS, (shell_run(SHOW_MS, &output, "'%s' replay %s", console_path(), file),
                            strstr(output, "took over") != NULL));
    kill(recorder, SIGINT);
    waitpid(recorder, &status, 0);
    cr_expect_eq(status, 0);
    cr_expect_eq(slotctl("replay %s --since '2020-01-01 00:00'", file), 0, "%s", slotctl_output);
    cr_expect(slotctl_printed(scratch_printf("%d is now a primary", node_port(replica))), "%s",
        slotctl_output);
    cr_expect_eq(slotctl("replay %s --since yesterday", file), 2, "%s", slotctl_output);
    terminal = terminal_start(100, 24, "", "%s replay %s", console_path(), file);
    terminal_wait(terminal, SHOW_MS, "playing");
    /* From the start, again if it has played too far meanwhile. */
    wait_until(SHOW_MS, (terminal_press(terminal, "{"), terminal_shows(terminal, was)));
    press(terminal, "}", is);
    press(terminal, "4", "recording contains only the state of the nodes");
    quit(terminal);
}
