/* What `slotctl watch` finds because it grows or repeats. That takes half a minute, so all the
 * damage is done at once, each kind to a node of slotd and to one of redis-server. */
#include "tests/support/choice.h"
#include "tests/support/expect_finding.h"
#include "tests/support/file.h"
#include "tests/support/scratch.h"
#include "tests/support/wait.h"
#include <signal.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

TestSuite(console_findings_growth, .init = nodes_begin, .fini = nodes_end, .timeout = 240);

enum { LIMIT_MS = 60000, STEP_US = 300000, CLIENTS = 10 };

static struct cluster *cluster;
static const char *output; /* of slotctl watch */

static const struct {
    const char *kind, *text, *past;
} wanted[] = {
    { "clients-growing", ": clients rose from", ": clients rose from" },
    { "full-syncs-repeat", " keeps resynchronizing its replicas",
        " kept resynchronizing its replicas" },
};

/* Whether watch has said all this about the first two nodes. */
static bool is_said(const char *before, bool past)
{
    const char *text = file_exists(output) ? file_read(output, NULL) : "";
    for (int i = 0; i < 4; i++)
        if (strstr(text, scratch_printf("%s%s%s", before, node_port_text(cluster->nodes[i % 2]),
                             past ? wanted[i / 2].past : wanted[i / 2].text)) == NULL)
            return false;
    return true;
}

/* Makes the first two nodes lose their replicas, which then need a full sync, and gives them more
 * clients. */
static void disturb(void)
{
    for (int n = 0; n < 2; n++) {
        struct node *node = cluster->nodes[n];
        for (int i = 0; i < CLIENTS; i++)
            client_expect(client_open(node_port(node)), "PONG", "PING");
        client_queue(node_client(node), "DEBUG CHANGE-REPL-ID");
        client_queue(node_client(node), "CLIENT KILL TYPE replica");
        client_expect_success(node_client(node), 2);
    }
    usleep(STEP_US); /* paces the damage; not a wait for a condition */
}

Test(console_findings_growth, finds_what_grows_and_repeats, VARIANT_TEST)
{
    cluster = cluster_start_mixed(1 << 1 | 1 << 4, 3, 1,
        "enable-debug-command yes\nrepl-diskless-sync-delay 0\ncluster-node-timeout 20000\n");
    output = scratch_path("watch.out");
    pid_t watch =
        slotctl_start(output, scratch_printf("-p %d watch --json", node_port(cluster->nodes[2])));
    cr_expect(
        wait_for(LIMIT_MS, (disturb(), is_said("\"severity\":\"neutral\",\"text\":\"", false))),
        "%s", file_read(output, NULL));
    cr_expect(wait_for(LIMIT_MS, is_said(" s: ", true)), "over: %s", file_read(output, NULL));
    kill(watch, SIGKILL);
    waitpid(watch, NULL, 0);
}

/* Makes the first two nodes answer late. With one round per call, the pauses of wait_for would add
 * up to a period of one second, and every PING could arrive while the nodes run. */
static void stutter(void)
{
    enum { STOPPED_US = 700000, RUNS_US = 50000, ROUNDS = 5 };
    for (int i = 0; i < ROUNDS; i++) {
        node_pause(cluster->nodes[0]);
        node_pause(cluster->nodes[1]);
        usleep(STOPPED_US);
        node_resume(cluster->nodes[0]);
        node_resume(cluster->nodes[1]);
        usleep(RUNS_US);
    }
}

static bool are_slow(void)
{
    const char *text = file_exists(output) ? file_read(output, NULL) : "";
    return strstr(text, scratch_printf("%s responds slowly", node_port_text(cluster->nodes[0]))) &&
           strstr(text, scratch_printf("%s responds slowly", node_port_text(cluster->nodes[1]))) &&
           strstr(text, "slow-node");
}

Test(console_findings_growth, finds_slow_nodes, LONG_TEST)
{
    enum { SLOW_LIMIT_MS = 120000 };
    cluster = cluster_start_mixed(1 << 1, 3, 0, "cluster-node-timeout 20000\n");
    output = scratch_path("watch.out");
    pid_t watch =
        slotctl_start(output, scratch_printf("-p %d watch --json", node_port(cluster->nodes[2])));
    cr_expect(wait_for(SLOW_LIMIT_MS, (stutter(), are_slow())), "%s", file_read(output, NULL));
    kill(watch, SIGKILL);
    waitpid(watch, NULL, 0);
}

/* The node sleeps between any two answers. It has no slots, so no keys are counted. */
Test(console_findings_growth, check_and_status_note_slow_pings, LONG_TEST)
{
    static const char line[] = "redis-cli -p %d -r -1 DEBUG SLEEP 0.45 >/dev/null 2>&1 & "
                               "'%s' -p %d --timeout 20 %s; kill $!";
    int port = node_port(
        node_start_program("redis-server", "cluster-enabled yes\nenable-debug-command yes\n"));
    cr_expect(wait_for(60000, (shell_run(SLOTCTL_LIMIT_MS, &slotctl_output, line, port,
                                   console_path(), port, "--json check"),
                                  slotctl_found("slow-ping", "note", NULL, "responds slowly"))),
        "%s", slotctl_output);
    cr_expect(wait_for(60000, (shell_run(SLOTCTL_LIMIT_MS, &slotctl_output, line, port,
                                   console_path(), port, "status"),
                                  slotctl_printed("responds slowly"))),
        "%s", slotctl_output);
}
