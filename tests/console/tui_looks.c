/* The colours of the dashboard, and the cluster of `make demo`, with which a new user sees it
 * first. */
#include "tests/support/cluster.h"
#include "tests/support/dashboard.h"
#include "tests/support/file.h"
#include "tests/support/scratch.h"
#include "tests/support/shell.h"
#include "tests/support/wait.h"
#include <criterion/criterion.h>
#include <stdio.h>
#include <string.h>

enum { DEMO_MS = 60000 };

TestSuite(tui_looks, .init = nodes_begin, .fini = nodes_end, .timeout = 120);

/* The background of the word OK in the first line, as the number of a colour; -1: it isn't
 * there. */
static int ground_of_verdict(struct terminal *terminal)
{
    const char *screen = terminal_painted(terminal), *word = strstr(screen, " OK ");
    int ground = -1;
    for (const char *c = screen; word != NULL && (c = strstr(c, "48;5;")) != NULL && c < word; c++)
        sscanf(c, "48;5;%d", &ground);
    return ground;
}

static struct terminal *open_dashboard(
    struct cluster *cluster, const char *environment, const char *options)
{
    struct terminal *terminal = terminal_start(
        80, 24, environment, "%s -p %d%s", console_path(), node_port(cluster->nodes[0]), options);
    terminal_wait(terminal, SHOW_MS, "3 nodes  16384 slots");
    return terminal;
}

#define RGB "%p1%{65536}%/%d;%p1%{256}%/%{255}%&%d;%p1%{255}%&%d"
static const char direct_colours[] = "xterm-direct|for a test,\n"
                                     "\tcolors#0x1000000, pairs#0x10000,\n"
                                     "\tsetaf=\\E[38;2;" RGB "m,\n"
                                     "\tsetab=\\E[48;2;" RGB "m,\n"
                                     "\tuse=xterm-256color,\n";

/* A terminal with true colours gets them where terminfo describes it. */
Test(tui_looks, themes_have_colours_of_their_own)
{
    static const char *const names[] = { "dark", "light", "contrast", "colorblind" };
    int grounds[4], now = -1;
    struct cluster *cluster = cluster_start(3, 0, "%s", "");
    struct terminal *terminal =
        open_dashboard(cluster, "COLORTERM=truecolor TERMINFO=/nowhere", "");
    for (int i = 0; i < 4; i++) {
        terminal_press(terminal, ":");
        terminal_type(terminal, scratch_printf("theme %s", names[i]));
        terminal_press(terminal, "Enter");
        wait_until(SHOW_MS, (grounds[i] = ground_of_verdict(terminal)) != now && grounds[i] >= 0);
        now = grounds[i];
        for (int before = 0; before < i; before++)
            cr_expect_neq(grounds[before], now, "%s and %s", names[before], names[i]);
    }
    quit(terminal);
    terminal = open_dashboard(cluster, "", " --theme light");
    wait_until(SHOW_MS, ground_of_verdict(terminal) == grounds[1]);
    quit(terminal);

    file_write_text(scratch_path("direct"), direct_colours);
    cr_assert_eq(shell_run(SHOW_MS, NULL, "tic -x -o terminfo direct"), 0);
    terminal = open_dashboard(
        cluster, scratch_printf("COLORTERM=truecolor TERMINFO=%s/terminfo", scratch_folder()), "");
    wait_until(SHOW_MS, strstr(terminal_painted(terminal), "48;2;") != NULL);
    quit(terminal);
}

/* The scripts find the folder of the demo relative to their own location, so the test has
 * copies. */
Test(tui_looks, demo_starts_and_stops)
{
    const char *output, *tools = program_path("tests/tool/demo");
    int port = port_reserve_row(6);
    cr_assert_eq(shell_run(SHOW_MS, &output, "mkdir -p tests/tool && cp %s %s-load tests/tool",
                     tools, tools),
        0, "%s", output);
    const char *environment =
        scratch_printf("SERVER=%s CONSOLE=%s DEMO_PORT=%d", server_path(), console_path(), port);
    const char *script = scratch_printf("%s/tests/tool/demo", scratch_folder());
    struct terminal *terminal = terminal_start(100, 30, environment, "%s", script);
    terminal_wait(terminal, DEMO_MS, "Stop a node");
    terminal_wait(terminal, SHOW_MS, "6 nodes  16384 slots");
    press(terminal, "4", "session:");
    press(terminal, "q", "The six nodes are still running, with a light load");
    terminal_wait(terminal, SHOW_MS, "ended: 0");
    terminal_end(terminal);
    shell_run(SHOW_MS, &output, "redis-cli -c -p %d JSON.GET product:1:details name", port);
    cr_expect(strstr(output, "Product 1") != NULL, "%s", output);
    cr_expect_eq(
        shell_run(SHOW_MS, &output, "env %s %s stop", environment, script), 0, "%s", output);
    cr_expect(strstr(output, "The data is still in ./demo") != NULL, "%s", output);
    cr_expect_neq(shell_run(SHOW_MS, NULL, "redis-cli -p %d ping", port), 0, "it must be down");
    cr_expect_eq(shell_run(DEMO_MS, &output, "env %s %s && rm -r demo && env %s %s stop",
                     environment, script, environment, script),
        0, "%s", output);
    cr_expect_neq(shell_run(SHOW_MS, NULL, "redis-cli -p %d ping", port), 0, "%s", output);
    wait_until(SHOW_MS, shell_run(SHOW_MS, NULL, "pgrep -f 'demo-load.*:%d,'", port) != 0);
}
