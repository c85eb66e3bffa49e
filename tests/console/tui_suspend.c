/* Suspending the dashboard in an interactive shell: the whole job stops, the shell has a usable
 * terminal, and fg brings the dashboard back. */
#include "tests/support/choice.h"
#include "tests/support/cluster.h"
#include "tests/support/dashboard.h"
#include "tests/support/file.h"
#include "tests/support/scratch.h"
#include "tests/support/shell.h"
#include "tests/support/wait.h"
#include <criterion/criterion.h>
#include <signal.h>
#include <stdlib.h>

TestSuite(tui_suspend, .init = nodes_begin, .fini = nodes_end, .timeout = 120);

static const char *dashboard_command(void)
{
    struct cluster *cluster = cluster_start(3, 0, "%s", "");
    return scratch_printf("%s -p %d", console_path(), node_port(cluster->nodes[0]));
}

static struct terminal *start_in_shell(const char *command)
{
    struct terminal *terminal = terminal_start(80, 24, "PS1='ready> '", "bash --norc --noprofile");
    terminal_wait(terminal, SHOW_MS, "ready>");
    enter(terminal, command, "q quit");
    return terminal;
}

/* The shell shows its prompt and what is typed, each once, and runs it. */
static void expect_shell(struct terminal *terminal)
{
    terminal_wait(terminal, SHOW_MS, "Stopped");
    terminal_wait(terminal, SHOW_MS, "\nready>\n");
    enter(terminal, "echo $((6 * 7))", "\nready> echo $((6 * 7))\n42\nready>\n");
}

static void quit_with_shell(struct terminal *terminal)
{
    press(terminal, "q", "\nready>\n");
    enter(terminal, "exit", "ended: 0");
    cr_expect(terminal_is_restored(terminal));
    terminal_end(terminal);
}

Test(tui_suspend, job_of_make_and_a_script, SHORTENED_TEST)
{
    file_write_text(scratch_path("script"), scratch_printf("%s\necho over\n", dashboard_command()));
    file_write_text(scratch_printf("%s/Makefile", scratch_folder()), "demo:\n\t@sh script\n");
    struct terminal *terminal = start_in_shell("make");
    for (int i = test_amount(30, 2); i > 0; i--) {
        terminal_press(terminal, "C-z");
        expect_shell(terminal);
        enter(terminal, "clear; fg", "q quit");
    }
    quit_with_shell(terminal);
}

Test(tui_suspend, signal_and_background)
{
    const char *pid = "";
    struct terminal *terminal = start_in_shell(dashboard_command());
    shell_run(SHOW_MS, &pid, "pgrep -P %d", (int)terminal_process(terminal));
    kill(atoi(pid), SIGTSTP);
    expect_shell(terminal);
    enter(terminal, "clear; bg; wait", "Stopped");
    expect_shell(terminal);
    cr_expect(!terminal_takes_mouse(terminal), "the stopped dashboard has changed the terminal");
    enter(terminal, "clear; fg", "q quit");
    quit_with_shell(terminal);
}
