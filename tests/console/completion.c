/* Completion in real shells. What slotctl offers them is tested in batch.c. */
#include "tests/support/file.h"
#include "tests/support/node.h"
#include "tests/support/scratch.h"
#include "tests/support/shell.h"
#include "tests/support/terminal.h"
#include "tests/support/wait.h"
#include <criterion/criterion.h>
#include <limits.h>
#include <unistd.h>

enum { LIMIT_MS = 30000 };

TestSuite(completion, .init = nodes_begin, .fini = nodes_end, .timeout = 120);

/* The shells run in the test's folder. */
static const char *conf_path(const char *name)
{
    char folder[PATH_MAX];
    cr_assert_not_null(getcwd(folder, sizeof folder));
    return scratch_printf("%s/conf/%s", folder, name);
}

Test(completion, bash)
{
    static const char script[] = "source $2\n"
                                 "COMP_WORDS=($1 rebalance --by k) COMP_CWORD=3\n"
                                 "_slotctl\n"
                                 "echo \"${COMPREPLY[*]}\"\n"
                                 "COMP_WORDS=($1 batch scr) COMP_CWORD=2\n"
                                 "_slotctl\n"
                                 "echo \"${COMPREPLY[*]}\"\n";
    const char *path = scratch_path("script"), *output;
    file_write_text(path, script);
    cr_expect_eq(shell_run(LIMIT_MS, &output, "bash %s %s %s", path, console_path(),
                     conf_path("slotctl.bash-completion")),
        0);
    cr_expect_str_eq(output, "keys\nscript\n");
}

Test(completion, zsh)
{
    static const char start[] =
        "fpath=($ZDOTDIR $fpath); autoload -U compinit; compinit -u -D; PS1=ready:\n";
    const char *folder = scratch_folder();
    if (shell_run(LIMIT_MS, NULL, "command -v zsh") != 0)
        cr_skip_test("zsh isn't installed");
    cr_assert_eq(shell_run(LIMIT_MS, NULL, "cp %s %s/_slotctl && ln -s %s %s/slotctl",
                     conf_path("slotctl.zsh-completion"), folder, console_path(), folder),
        0);
    file_write_text(scratch_printf("%s/.zshrc", folder), start);
    struct terminal *terminal = terminal_start(
        100, 30, scratch_printf("ZDOTDIR=%s", folder), "PATH=%s:$PATH zsh -d", folder);
    terminal_wait(terminal, LIMIT_MS, "ready:");
    terminal_type(terminal, "slotctl reba");
    terminal_press(terminal, "Tab");
    terminal_wait(terminal, LIMIT_MS, "slotctl rebalance");
    terminal_type(terminal, "--thr");
    terminal_press(terminal, "Tab");
    terminal_wait(terminal, LIMIT_MS, "--threshold");
    terminal_type(terminal, "1 --by ");
    terminal_press(terminal, "Tab Tab");
    terminal_wait(terminal, LIMIT_MS, "what to balance");
    terminal_end(terminal);
}
