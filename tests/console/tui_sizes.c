/* Every view and every operation on small and large terminals, with and without colours and UTF-8,
 * by keys and by mouse. */
#include "tests/support/cluster.h"
#include "tests/support/dashboard.h"
#include "tests/support/scratch.h"
#include "tests/support/slotctl.h"
#include "tests/support/wait.h"
#include <criterion/criterion.h>
#include <stdlib.h>
#include <string.h>

enum { OPERATION_MS = 60000, KEYS = 300 };
enum { KEPT = 2000 }; /* a slot that the first shard never gives away */

TestSuite(tui_sizes, .init = nodes_begin, .fini = nodes_end, .timeout = 240);

static const struct {
    int columns, rows;
} sizes[] = { { 40, 10 }, { 80, 24 }, { 200, 50 } };

/* In the order of their keys, with a text that each shows at any size. */
static const struct {
    const char *name, *shows;
} views[] = { { "1 Overview", "5/5" }, { "2 Slots", " per dot" }, { "3 Gossip", "itself" },
    { "4 Keys", " found" }, { "5 Slow log", "took" }, { "6 Clients", "last command" },
    { "7 Config", "directive" }, { "8 Tasks", "task" } };

enum { VIEWS = sizeof views / sizeof *views };

static bool begins_with_state(const char *screen)
{
    const char *state = strstr(screen, " OK ");
    return state != NULL && state < screen + strcspn(screen, "\n");
}

/* The first line has the state, and a plain terminal gets nothing that it can't show. */
static void expect_state_and_colours(struct terminal *terminal, bool plain)
{
    const char *screen;
    cr_expect(
        wait_for(SHOW_MS, begins_with_state(screen = terminal_screen(terminal))), "%s", screen);
    for (const char *c = screen; plain && *c != '\0'; c++)
        cr_assert_lt((unsigned char)*c, 0x80, "there must be ASCII only:\n%s", screen);
    cr_expect_neq(terminal_has_colours(terminal), plain, "%s", screen);
}

/* Where there is room for the names of the views, they are clicked. */
static void look_at_views(struct terminal *terminal, bool plain)
{
    for (int i = 0; i < VIEWS; i++) {
        if (terminal_shows(terminal, views[i].name))
            terminal_click_text(terminal, views[i].name);
        else
            terminal_press(terminal, scratch_printf("%d", i + 1));
        terminal_wait(terminal, SHOW_MS, views[i].name);
        terminal_wait(terminal, SHOW_MS, views[i].shows);
        expect_state_and_colours(terminal, plain);
    }
}

/* --- operations --- */

static struct cluster *cluster;
static struct node *spare;  /* isn't in the cluster */
static struct node *single; /* a server with keys of its own */

static void type_command(struct terminal *terminal, const char *line)
{
    terminal_press(terminal, "Escape 1 :");
    terminal_type(terminal, line);
    terminal_press(terminal, "Enter");
}

static bool is_offered(struct terminal *terminal, const char *line, const char *dialog)
{
    type_command(terminal, line);
    return wait_for(2000, terminal_shows(terminal, dialog));
}

/* Again and again, because the dashboard may not have seen the latest change yet, or still be
 * busy. */
static void command(struct terminal *terminal, const char *line, const char *dialog)
{
    cr_assert(wait_for(OPERATION_MS, is_offered(terminal, line, dialog)), "no \"%s\":\n%s", dialog,
        terminal_screen(terminal));
}

static void run_plan(struct terminal *terminal)
{
    terminal_wait(terminal, SHOW_MS, "Enter run it");
    terminal_press(terminal, "Enter");
}

/* Waits for the effect of an operation. A failure prints the screen. */
#define wait_done(terminal, condition)                                                             \
    cr_assert(wait_for(OPERATION_MS, condition), "this is not done: %s\n%s", #condition,           \
        terminal_screen(terminal))

/* Whether the keys bring the text: not while the dashboard is still busy, see `command`. */
static bool brings(struct terminal *terminal, const char *keys, const char *text)
{
    terminal_press(terminal, keys);
    return wait_for(2000, terminal_shows(terminal, text));
}

/* Those of the first point of the map. */
static void reshard(struct terminal *terminal)
{
    struct node *before = cluster_owner_of_slot(cluster, 0);
    wait_done(terminal, brings(terminal, "Escape 2 g Space r", "Which shard should get"));
    press(terminal, "Enter", "Reshard plan");
    run_plan(terminal);
    wait_done(terminal, cluster_owner_of_slot(cluster, 0) != before);
}

/* slotctl refuses to let a Redis node take over twice within four node timeouts. */
static bool may_take_over(struct node *replica)
{
    if (server_is_slotd() || !strstr(node_text(replica, "CLUSTER INFO"), "auth-ack_received"))
        return true;
    const char *age = strstr(node_text(replica, "CLIENT LIST TYPE master"), " age=");
    return age != NULL && atoi(age + strlen(" age=")) > 4 * 2 + 1;
}

/* Of the first shard, which keeps most of its slots. */
static void fail_over(struct terminal *terminal)
{
    slotctl_wait_clean(cluster); /* the replica knows all slots of its primary */
    struct node *before = cluster_owner_of_slot(cluster, KEPT);
    wait_until(OPERATION_MS, may_take_over(cluster_replica_of(cluster, before)));
    wait_done(terminal, brings(terminal, "Escape 1 g f", "Fail over: "));
    terminal_press(terminal, "Down Enter");
    wait_done(terminal, cluster_owner_of_slot(cluster, KEPT) != before);
}

/* The first shard gets fewer slots than the others, and the next time as many. */
static void rebalance(struct terminal *terminal)
{
    static bool fewer;
    fewer = !fewer;
    const char *line = scratch_printf("rebalance --weight %d=%s",
        node_port(cluster_owner_of_slot(cluster, KEPT)), fewer ? "0.9" : "1");
    command(terminal, line, "Rebalance plan");
    run_plan(terminal);
    wait_done(terminal, (slotctl("-p %d %s", node_port(cluster->nodes[0]), line),
                            slotctl_printed("the slots are already balanced")));
}

static void repair(struct terminal *terminal)
{
    static unsigned slot = 1000; /* another one each time */
    struct node *source = cluster_owner_of_slot(cluster, ++slot),
                *target = cluster_owner_of_slot(cluster, 9000);
    node_expect(target, "OK", "CLUSTER SETSLOT %u IMPORTING %s", slot, node_id(source));
    node_expect(source, "OK", "CLUSTER SETSLOT %u MIGRATING %s", slot, node_id(target));
    terminal_wait(terminal, OPERATION_MS, " WARN ");
    press(terminal, "1 g Enter", "Repair it");
    press(terminal, "Enter", "Repair plan");
    run_plan(terminal);
    wait_done(terminal, cluster_owner_of_slot(cluster, slot) == target);
    terminal_wait(terminal, OPERATION_MS, " OK ");
}

static void configure(struct terminal *terminal)
{
    static int samples = 5;
    type_command(terminal, scratch_printf("config set maxmemory-samples %d", ++samples));
    terminal_wait(terminal, SHOW_MS, "Change it?");
    terminal_press(terminal, "Down Enter");
    for (int i = 0; i < cluster->count; i++)
        wait_done(terminal, strstr(node_text(cluster->nodes[i], "CONFIG GET maxmemory-samples"),
                                scratch_printf(" %d]", samples)) != NULL);
}

static bool spare_is_alone(void)
{
    return info_number(node_text(spare, "CLUSTER INFO"), "cluster_known_nodes") == 1;
}

static void add_and_remove(struct terminal *terminal)
{
    const char *to = scratch_printf("%d", node_port(cluster_owner_of_slot(cluster, 0)));
    command(
        terminal, scratch_printf("add %s --to %s", node_address(spare), to), "Add a node: plan");
    run_plan(terminal);
    wait_done(terminal, node_info_is(spare, "master_link_status", "up"));
    slotctl_wait_clean(cluster);
    for (int tries = 0; tries < 2 && !spare_is_alone(); tries++) {
        command(terminal, scratch_printf("remove %d", node_port(spare)), "Remove a node: plan");
        run_plan(terminal);
        /* The dashboard may have made the first plan before it saw that the node is a replica. */
        wait_done(terminal,
            spare_is_alone() || (tries == 0 && terminal_shows(terminal, "the plan is outdated")));
    }
}

/* Runs a command of slotctl, which ends with this result on its page. plan: what it says before it
 * asks; NULL: it doesn't ask. */
static void run_command(
    struct terminal *terminal, const char *line, const char *plan, const char *result)
{
    terminal_press(terminal, "Escape 1 :");
    terminal_type(terminal, line);
    terminal_press(terminal, "Enter");
    if (plan != NULL) {
        terminal_wait(terminal, OPERATION_MS, "> No");
        terminal_wait(terminal, SHOW_MS, plan);
        terminal_press(terminal, "Down Enter");
    }
    terminal_wait(terminal, OPERATION_MS, "\n Esc back"); /* until then, x would cancel it */
    terminal_wait(terminal, SHOW_MS, result);
}

/* Replaces the node with whose address the dashboard was started: a dashboard that kept this
 * address would never be OK again. It isn't in the first shard, because another shard would then be
 * the first in the next dashboard. */
static void replace(struct terminal *terminal)
{
    struct node **last = &cluster->nodes[cluster->count - 1], *old = *last;
    run_command(terminal, scratch_printf("replace %d %s", node_port(old), node_address(spare)),
        "becomes a replica", "from the cluster: done");
    *last = spare;
    spare = old;
}

/* For the first shard only. */
static void roll(struct terminal *terminal)
{
    struct node *before = cluster_owner_of_slot(cluster, KEPT);
    int port = node_port(before);
    wait_until(OPERATION_MS, may_take_over(cluster_replica_of(cluster, before)));
    run_command(terminal,
        scratch_printf("rolling --no-restart --at %d redis-cli -p {port} ping", port),
        scratch_printf("%d: redis-cli -p %d ping", port, port), "PONG");
    cr_expect_neq(cluster_owner_of_slot(cluster, KEPT), before);
}

/* On the smallest screen, the warning takes the place of the plan. */
static void copy_keys(struct terminal *terminal)
{
    static int backups;
    const char *warning = backups == 0 ? "Warning: Existing keys and function" : NULL;
    const char *folder = scratch_printf("%s/%d", scratch_folder(), ++backups);
    run_command(terminal, scratch_printf("import %s --replace", node_address(single)),
        warning ? warning : "copy about 1 key", "1 key copied");
    run_command(terminal, scratch_printf("backup %s", folder), NULL,
        scratch_printf("saved %d keys from 3 shards in", KEYS + 1));
    node_expect(cluster_owner_of_key(cluster, "imported"), "1", "DEL imported");
    run_command(terminal, scratch_printf("restore %s --replace", folder),
        warning ? warning : scratch_printf("restore %d keys from 3 files", KEYS + 1),
        scratch_printf("%d keys restored", KEYS + 1));
    node_expect(cluster_owner_of_key(cluster, "imported"), "value", "GET imported");
}

static void (*const operations[])(struct terminal *terminal) = { reshard, fail_over, rebalance,
    repair, configure, add_and_remove, replace, roll, copy_keys };

static void operate(struct terminal *terminal)
{
    for (size_t i = 0; i < sizeof operations / sizeof *operations; i++) {
        operations[i](terminal);
        slotctl_wait_clean(cluster);
        terminal_wait_gone(terminal, OPERATION_MS, "x cancel");
    }
}

/* plain: without colours and UTF-8. */
static void work_at_every_size(bool plain)
{
    const char *fast = "repl-diskless-sync-delay 0\n"; /* redis-server waits 5 s by default */
    cluster = cluster_start(3, 1, "%s", fast);
    spare = node_start("cluster-enabled yes\nmaxmemory 100gb\nmaxmemory-policy "
                       "allkeys-lru\ncluster-node-timeout 2000\n%s",
        fast);
    single = node_start("%s", "");
    node_expect(single, "OK", "SET imported value");
    cluster_fill(cluster, "key:", KEYS);
    slotctl_wait_clean(cluster);
    struct terminal *terminal =
        terminal_start(sizes[0].columns, sizes[0].rows, plain ? "LC_ALL=C NO_COLOR=1" : "",
            "%s -p %d", console_path(), node_port(cluster->nodes[cluster->count - 1]));
    unsetenv("CONSOLE"); /* the many checks that only wait for the cluster need no sanitizer */
    for (size_t i = 0; i < sizeof sizes / sizeof *sizes; i++) {
        terminal_resize(terminal, sizes[i].columns, sizes[i].rows);
        terminal_wait(terminal, SHOW_MS, " OK ");
        look_at_views(terminal, plain);
        operate(terminal);
    }
    struct node *replica = cluster_replica_of(cluster, cluster_owner_of_slot(cluster, 0));
    node_kill(replica);
    terminal_wait(terminal, OPERATION_MS, " WARN ");
    node_restart(replica);
    slotctl_wait_clean(cluster);
    terminal_wait(terminal, OPERATION_MS, " OK ");
    press(terminal, "q", "ended: 0");
    terminal_end(terminal);
    cr_expect_eq(cluster_count_wrong(cluster, "key:", KEYS), 0);
}

Test(tui_sizes, works_at_every_size, LONG_TEST)
{
    work_at_every_size(false);
}

Test(tui_sizes, works_at_every_size_with_redis_on_a_plain_terminal, LONG_TEST)
{
    setenv("SERVER", "redis-server", 1);
    work_at_every_size(true);
}
