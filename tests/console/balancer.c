/* slotctl with a seed that is not the address of a node, but that of a TCP load balancer. */
#include "tests/support/scratch.h"
#include "tests/support/slotctl.h"
#include "tests/support/wait.h"
#include <netinet/in.h>
#include <poll.h>
#include <signal.h>
#include <sys/prctl.h>
#include <unistd.h>

TestSuite(balancer, .init = nodes_begin, .fini = nodes_end, .timeout = 120);

static struct sockaddr_in loopback(int port)
{
    return (struct sockaddr_in){ AF_INET, htons((uint16_t)port), { htonl(INADDR_LOOPBACK) } };
}

/* In an RDB file that passes through, the string with this name gets another type. */
static const char retyped[] = "\0\7retyped";
enum { UNKNOWN_TYPE = 99 };

[[noreturn]] static void forward(int client, int port)
{
    struct sockaddr_in to = loopback(port);
    struct pollfd ends[] = { { client, POLLIN }, { socket(AF_INET, SOCK_STREAM, 0), POLLIN } };
    bool is_open = connect(ends[1].fd, (struct sockaddr *)&to, sizeof to) == 0;
    while (is_open && poll(ends, 2, -1) > 0) {
        char bytes[16384];
        int from = ends[1].revents != 0;
        ssize_t len = read(ends[from].fd, bytes, sizeof bytes);
        char *type = len > 0 ? memmem(bytes, (size_t)len, retyped, sizeof retyped - 1) : NULL;
        if (type != NULL)
            *type = UNKNOWN_TYPE;
        is_open = len > 0 && write(ends[!from].fd, bytes, (size_t)len) == len;
    }
    _exit(0);
}

/* Returns a port whose first connection leads to one node, and all others to another. */
static int start_balancer(const struct node *first, const struct node *others)
{
    int port = port_reserve(), on = 1, listener = socket(AF_INET, SOCK_STREAM, 0);
    struct sockaddr_in at = loopback(port);
    setsockopt(listener, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on);
    cr_assert(bind(listener, (struct sockaddr *)&at, sizeof at) == 0 && listen(listener, 64) == 0);
    if (fork() != 0) {
        close(listener);
        return port;
    }
    prctl(PR_SET_PDEATHSIG, SIGKILL);
    for (const struct node *node = first;; node = others) {
        int client = accept(listener, NULL, NULL);
        if (client >= 0 && fork() == 0)
            forward(client, node_port(node));
        close(client);
    }
}

Test(balancer, a_backup_has_each_shard, VARIANT_TEST)
{
    struct cluster *cluster = cluster_start(2, 0, "repl-diskless-sync-delay 0\n");
    cluster_fill(cluster, "k", 100);
    int port = start_balancer(cluster->nodes[0], cluster->nodes[1]);
    cr_assert_eq(slotctl("-p %d backup %s", port, scratch_path("b")), 0, "%s", slotctl_output);
    for (int i = 0; i < 2; i++)
        node_expect(cluster->nodes[i], "OK", "FLUSHALL");
    cr_expect_eq(
        slotctl("-p %d --yes restore %s", port, scratch_path("b")), 0, "%s", slotctl_output);
    cr_expect_eq(cluster_count_wrong(cluster, "k", 100), 0);
}

Test(balancer, a_backup_copies_a_type_of_a_future_server, VARIANT_TEST)
{
    struct node *node = node_start_owner("repl-diskless-sync-delay 0\nrdbchecksum no\n");
    node_expect(node, "OK", "SET retyped value");
    int port = start_balancer(node, node);
    node_expect(node, "OK", "CONFIG SET cluster-announce-port %d", port);
    cr_assert_eq(slotctl("-p %d backup %s", port, scratch_path("b")), 0, "%s", slotctl_output);
    cr_expect(
        slotctl_printed("doesn't know (99). They were copied unchanged"), "%s", slotctl_output);
    cr_expect_eq(
        shell_run(SLOTCTL_LIMIT_MS, NULL, "grep -qaP '\\x%x\\x07retyped\\x05value' %s/*.rdb",
            UNKNOWN_TYPE, scratch_path("b")),
        0);
}

Test(balancer, only_the_named_node_is_removed, VARIANT_TEST)
{
    struct cluster *cluster = cluster_start(1, 2, "");
    struct node *named = cluster->nodes[1], *other = cluster->nodes[2];
    cr_expect_eq(slotctl("-p %d --yes remove %s", start_balancer(named, other), node_id(named)), 0,
        "%s", slotctl_output);
    cr_expect(node_has_role(named, "master") && node_has_role(other, "slave"));
}

Test(balancer, rolling_names_a_node_by_its_own_address, VARIANT_TEST)
{
    struct cluster *cluster = cluster_start(1, 1, "");
    struct node *replica = cluster->nodes[1];
    cr_expect_eq(
        slotctl("-p %d --yes rolling --at %s env XDG_STATE_HOME=%s %s -p %d --yes failover {port}",
            start_balancer(replica, replica), node_id(replica), scratch_path("other"),
            console_path(), cluster_first_port(cluster)),
        1);
    cr_expect(slotctl_printed("is changing this node"), "%s", slotctl_output);
}

Test(balancer, no_node_is_named_after_the_balancer, VARIANT_TEST)
{
    struct cluster *cluster = cluster_start(1, 1, "");
    struct node *replica = cluster->nodes[1];
    int port = start_balancer(replica, replica);
    cr_expect(
        wait_for(20000, slotctl("-p %d --dry-run failover %d", port, node_port(replica)) == 0),
        "%s", slotctl_output);
}

/* The node's own address is unreachable, so the command can only fail. */
Test(balancer, each_connection_through_the_balancer_is_checked, VARIANT_TEST)
{
    struct cluster *cluster = cluster_start(1, 2, "");
    struct node *named = cluster->nodes[1], *other = cluster->nodes[2];
    cr_expect_eq(
        slotctl("-p %d --map %s=127.0.0.1:%d --yes remove %s", start_balancer(named, other),
            node_address(named), port_reserve(), node_id(named)),
        1, "%s", slotctl_output);
    cr_expect(node_has_role(other, "slave"));
}
