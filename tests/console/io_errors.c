/* slotctl never mistakes a lost reply or an unreadable file for an answer. */
#include "tests/support/bad_host.h"
#include "tests/support/choice.h"
#include "tests/support/expect_finding.h"
#include "tests/support/file.h"
#include "tests/support/scratch.h"
#include "tests/support/slotctl.h"
#include "tests/support/small_disk.h"
#include "tests/support/wait.h"
#include <criterion/criterion.h>
#include <signal.h>
#include <sys/wait.h>

TestSuite(console_io_errors, .init = nodes_begin, .fini = nodes_end, .timeout = 120);

Test(console_io_errors, a_takeover_succeeds_although_its_reply_is_lost, CASE_TEST)
{
    struct cluster *cluster = cluster_start(1, 1, "");
    int port = node_port(cluster->nodes[1]);
    bad_host_begin((struct bad_host){ .failing = "writev *TAKEOVER*", .failures = 1 });
    cr_expect_eq(slotctl("-p %d --yes failover %d --takeover --accept-loss", port, port), 0, "%s",
        slotctl_output);
}

/* The first primary has a key in slot 15495, which belongs to the second. */
Test(console_io_errors, a_failed_count_is_repeated, CASE_TEST)
{
    struct cluster *cluster = cluster_start_mixed(3, 2, 0, "");
    struct node *holder = cluster->nodes[0];
    node_expect(holder, "OK", "CLUSTER SETSLOT 15495 IMPORTING %s", node_id(cluster->nodes[1]));
    node_expect(holder, "OK", "ASKING");
    node_expect(holder, "OK", "SET a value");
    node_expect(holder, "OK", "CLUSTER SETSLOT 15495 STABLE");
    bad_host_begin(
        (struct bad_host){ .failing = "writev *\n15495\r*", .successes = 1, .failures = 1 });
    cr_expect(
        slotctl_finds(scratch_printf("-p %d", node_port(holder)), "keys-elsewhere", "warning", ""),
        "%s", slotctl_output);
    bad_host_change((struct bad_host){ .failing = "writev *\n15495\r*", .failures = 1 });
    cr_expect_eq(
        slotctl("-p %d --yes reshard --to %d --range 15495", node_port(holder), node_port(holder)),
        1, "%s", slotctl_output);
}

Test(console_io_errors, a_failing_check_for_other_moves_is_shown_and_can_be_cancelled, LONG_TEST)
{
    struct cluster *cluster = cluster_start(2, 0, "");
    const char *output = scratch_path("reshard.out");
    int port = node_port(cluster->nodes[1]);
    bad_host_begin((struct bad_host){ .failing = "writev *slotctl:*:receives*" });
    pid_t pid =
        slotctl_start(output, scratch_printf("-p %d --yes reshard --to %d --range 0", port, port));
    cr_assert(wait_for(60000,
                  slotctl_has_ended(pid) ||
                      (file_size(output) > 0 && strstr(file_read(output, NULL), "; retrying"))),
        "%s", file_read(output, NULL));
    kill(pid, SIGINT);
    waitpid(pid, NULL, 0);
    const char *printed = file_read(output, NULL);
    cr_expect(strstr(printed, "; retrying") && strstr(printed, "no slot is open"), "%s", printed);
}

Test(console_io_errors, an_unreadable_operation_is_reported_and_kept, CASE_TEST)
{
    struct cluster *cluster = cluster_start(1, 1, "");
    const char *options = scratch_printf("-p %d --yes", cluster_first_port(cluster));
    cr_assert_eq(slotctl("%s rolling --at replicas false", options), 1, "%s", slotctl_output);
    bad_host_begin((struct bad_host){ .failing = "pread *" });
    cr_expect(slotctl_finds(options, "state-unreadable", "warning", ""), "%s", slotctl_output);
    cr_expect(slotctl("%s resume 1", options) == 1 && slotctl_printed("can't read"), "%s",
        slotctl_output);
    cr_expect_eq(slotctl("%s rolling --at replicas true", options), 1, "%s", slotctl_output);
    bad_host_change((struct bad_host){ .failing = "pread *", .failures = 1 });
    slotctl("resume --all");
    cr_expect(slotctl_printed("(1 left)"), "%s", slotctl_output);
}

Test(console_io_errors, no_lost_poll_hides_that_a_node_would_evict_keys, CASE_TEST)
{
    struct cluster *cluster = cluster_start(2, 0, "maxmemory-policy noeviction\n");
    node_expect(cluster->nodes[1], "30000001", "SETRANGE a 30000000 x");
    node_expect(cluster->nodes[1], "OK", "CONFIG SET maxmemory 20mb");
    for (int i = 0; i < 3; i++) {
        bad_host_begin(
            (struct bad_host){ .failing = "writev *NODES*", .successes = i, .failures = 1 });
        slotctl("-p %d --yes config set maxmemory-policy allkeys-lru", cluster_first_port(cluster));
        cr_assert(slotctl_printed("nothing was changed"), "%s", slotctl_output);
    }
}

Test(console_io_errors, keys_that_a_target_with_a_full_disk_has_kept_are_reported, CASE_TEST)
{
    const char *disk = small_disk_mount(1024);
    struct cluster *cluster = cluster_start_nodes(1, 0, "");
    struct node *source = cluster->nodes[0];
    struct node *target = cluster->nodes[cluster->count++] =
        node_start("cluster-enabled yes\nappendonly yes\nappendfsync always\ndir %s\n"
                   "cluster-config-file %s\n",
            disk, scratch_path("target.conf"));
    cluster->primaries++;
    cluster_form(cluster, CLUSTER_BY_COMMANDS);
    node_expect(source, "100001", "SETRANGE {06S} 100000 x"); /* slot 0 */
    node_expect(source, "OK", "CONFIG SET rdbcompression no");
    small_disk_fill(disk);
    cr_expect(slotctl("-p %d --move-method keys --yes reshard --to %d --range 0", node_port(source),
                  node_port(target)) == 1 &&
                  slotctl_printed("may reappear"),
        "%s", slotctl_output);
    cr_expect_eq(node_integer(source, "DBSIZE") + node_integer(target, "DBSIZE"), 2);
}

Test(console_io_errors, a_move_without_a_state_directory_names_the_files_to_keep, CASE_TEST)
{
    struct cluster *cluster = cluster_start(2, 0, "");
    int port = cluster_first_port(cluster);
    cluster_fill(cluster, "{06S}", 10);
    setenv("XDG_STATE_HOME", "/dev/null", 1);
    expect_found(port, "state-unwritable", "note", "a later run may not report lost keys");
    cr_expect(
        slotctl("-p %d --yes reshard --to %d --range 0", port, node_port(cluster->nodes[1])) == 0 &&
            slotctl_printed(scratch_printf("copy the data files of %d", port)),
        "%s", slotctl_output);
}
