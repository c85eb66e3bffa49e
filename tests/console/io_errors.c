/* slotctl never mistakes a lost reply or an unreadable file for an answer. */
#include "tests/support/bad_host.h"
#include "tests/support/choice.h"
#include "tests/support/scratch.h"
#include "tests/support/slotctl.h"
#include "tests/support/wait.h"
#include <criterion/criterion.h>

TestSuite(console_io_errors, .init = nodes_begin, .fini = nodes_end, .timeout = 120);

Test(console_io_errors, a_takeover_succeeds_although_its_reply_is_lost, CASE_TEST)
{
    struct cluster *cluster = cluster_start(1, 1, "");
    int port = node_port(cluster->nodes[1]);
    bad_host_begin((struct bad_host){ .failing = "writev *TAKEOVER*", .failures = 1 });
    cr_expect_eq(slotctl("-p %d --yes failover %d --takeover --accept-loss", port, port), 0, "%s",
        slotctl_output);
}
