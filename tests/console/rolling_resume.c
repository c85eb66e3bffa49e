/* How a `slotctl rolling` that has failed is finished. */
#include "tests/support/scratch.h"
#include "tests/support/slotctl.h"
#include <criterion/criterion.h>
#include <string.h>

TestSuite(console_rolling_resume, .init = nodes_begin, .fini = nodes_end, .timeout = 120);

Test(console_rolling_resume, a_shell_reads_the_printed_command_as_it_was_typed)
{
    struct cluster *cluster = cluster_start(1, 1, "");
    int port = node_port(cluster->nodes[1]);
    for (int i = 0; i < 2; i++)
        node_expect(cluster->nodes[i], "OK", "CONFIG SET requirepass word masterauth word");
    const char *options = scratch_printf("-p %d --password-command 'w=word; echo $w'", port);
    const char *output;
    cr_assert_eq(
        shell_run(SLOTCTL_LIMIT_MS, &output,
            "%s %s --yes rolling --at %d sh -c 'test -e go && printf \"[%%s]\" \"$@\"' sh '$d/*' "
            "'&&' '*' \"it's\" '' $'a\\n\\'b' '~' '{a,b}' -a sesame",
            console_path(), options, port),
        1, "%s", output);
    cr_assert_eq(slotctl("%s resume 1", options), 1, "%s", slotctl_output);
    const char *line = strstr(slotctl_output, "\nslotctl --");
    cr_assert_not_null(line, "%s", slotctl_output);
    line += strlen("\nslotctl");
    cr_expect_eq(shell_run(SLOTCTL_LIMIT_MS, &output, "touch go; %s --yes%.*s", console_path(),
                     (int)strcspn(line, "\n"), line),
        0, "%s", output);
    cr_expect_not_null(
        strstr(output, "[$d/*][&&][*][it's][][a\n'b][~][{a,b}][-a][SECRET]"), "%s", output);
    slotctl("resume --all");
    cr_expect(slotctl_printed("no operation was interrupted"), "%s", slotctl_output);
}
