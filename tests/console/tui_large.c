/* The dashboard with clusters that are larger than this machine can run: with recordings of
 * them. */
#include "tests/support/choice.h"
#include "tests/support/dashboard.h"
#include "tests/support/node.h"
#include "tests/support/scratch.h"
#include "tests/support/shell.h"
#include "tests/support/wait.h"
#include <criterion/criterion.h>

TestSuite(tui_large, .init = nodes_begin, .fini = nodes_end, .timeout = 120);

/* Half of the nodes are primaries. last_shard: the letters of the last shard. */
static void replay_large(int nodes, int seconds, const char *last_shard)
{
    const char *file = scratch_printf("%s/%d.rec", scratch_folder(), nodes), *output;
    cr_assert_eq(shell_run(SHOW_MS, &output, "%s %d %d %s",
                     program_path("build/tests/large_recording"), nodes, seconds, file),
        0, "%s", output);
    struct terminal *terminal = terminal_start(120, 30, "", "%s replay %s", console_path(), file);
    terminal_wait(terminal, SHOW_MS, scratch_printf("%d nodes  16384 slots", nodes));
    terminal_wait(terminal, SHOW_MS, scratch_printf("%d/%d", nodes - 1, nodes - 1));
    press(terminal, "G", scratch_printf(" %s  ", last_shard));
    press(terminal, "3 G", scratch_printf("%s 10.0.", last_shard));
    press(terminal, "2", "slots per dot");
    press(terminal, "q", "ended: 0");
    terminal_end(terminal);
}

Test(tui_large, two_hundred_nodes)
{
    replay_large(200, 4, "CV");
}

Test(tui_large, a_thousand_nodes, LONG_TEST)
{
    replay_large(1000, 1, "SF");
}
