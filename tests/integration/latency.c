/* The latency monitor: slow writes of the append-only file, slow fsyncs and slow replies to clients
 * that were blocked are events of LATENCY, with the names that redis-server gives them. */
#include "tests/support/bad_host.h"
#include "tests/support/node.h"
#include "tests/support/scratch.h"
#include "tests/support/wait.h"
#include <criterion/criterion.h>
#include <string.h>

TestSuite(latency, .init = nodes_begin, .fini = nodes_end, .timeout = 60);

enum { SLOW_MS = 300, LIMIT_MS = 20000 };

static struct node *start(const char *fsync)
{
    return node_start("appendonly yes\nappendfsync %s\nenable-debug-command yes\n"
                      "latency-monitor-threshold %d\n",
        fsync, SLOW_MS);
}

static bool has_event(struct node *node, const char *name)
{
    return strcmp(node_text(node, "LATENCY HISTORY %s", name), "[]") != 0;
}

/* Now and then, a write is slow because of the real disk or the scheduler. */
static bool writes_without_event(struct node *node)
{
    node_text(node, "LATENCY RESET");
    node_expect(node, "OK", "SET k v");
    return !has_event(node, "aof-write");
}

/* Expects a write to be slow in this way, and in no other one. */
static void expect_slow_write(struct node *node, const char *name)
{
    static const char *const kinds[] = { "aof-write-alone", "aof-write-active-child",
        "aof-write-pending-fsync" };
    node_text(node, "LATENCY RESET");
    node_expect(node, "OK", "SET k v");
    cr_expect(has_event(node, "aof-write"));
    for (size_t i = 0; i < sizeof(kinds) / sizeof(*kinds); i++)
        cr_expect_eq(
            has_event(node, kinds[i]), strcmp(kinds[i], name) == 0, "%s: %s", name, kinds[i]);
}

Test(latency, slow_writes_of_the_aof_are_events)
{
    struct node *node = start("always");
    wait_until(LIMIT_MS, writes_without_event(node));
    node_expect(node, "OK", "DEBUG AOF-FLUSH-SLEEP %d", SLOW_MS * 1000);
    expect_slow_write(node, "aof-write-alone");
    node_expect(node, "OK", "CONFIG SET rdb-key-save-delay %d", LIMIT_MS * 1000);
    node_expect(node, "Background saving started", "BGSAVE");
    wait_until(LIMIT_MS, node_info_number(node, "total_forks") == 1);
    expect_slow_write(node, "aof-write-active-child");
}

Test(latency, slow_fsyncs_are_events)
{
    bad_host_begin((struct bad_host){ .fsync_ms = SLOW_MS });
    struct node *node = start("always");
    bad_host_end();
    wait_until(LIMIT_MS, writes_without_event(node));
    wait_until(LIMIT_MS, has_event(node, "aof-fsync-always"));
}

Test(latency, slow_replies_to_blocked_clients_are_events)
{
    enum { ELEMENTS = 500000 };
    static const char script[] =
        "local values = {} for i = 1, 5000 do values[i] = 'value' end "
        "for i = 1, ARGV[1] / 5000 do redis.call('RPUSH', KEYS[1], unpack(values)) end "
        "return redis.call('LLEN', KEYS[1])";
    struct node *node = node_start("latency-monitor-threshold 1\ncluster-enabled no\n");
    struct client *blocked = client_open(node_port(node));
    client_queue(blocked, "BLMPOP 0 1 list LEFT COUNT %d", ELEMENTS);
    client_flush(blocked);
    node_wait_blocked(node, 1);
    cr_expect_not(has_event(node, "command-unblocking"));
    node_expect(node, scratch_printf("%d", ELEMENTS), "EVAL %s 1 list %d", script, ELEMENTS);
    node_wait_blocked(node, 0);
    wait_until(LIMIT_MS, has_event(node, "command-unblocking"));
    client_close(blocked);
}
