/* A save that is cancelled while it waits for the disk must not replace the RDB file. */
#include "tests/support/bad_host.h"
#include "tests/support/choice.h"
#include "tests/support/node.h"
#include "tests/support/raw.h"
#include "tests/support/wait.h"
#include <sys/stat.h>

TestSuite(slow_save, .init = nodes_begin, .fini = nodes_end, .timeout = 90);

/* Its RDB file has one key, and it is syncing an empty one. */
static struct node *start_saving(void)
{
    struct stat status;
    bad_host_begin((struct bad_host){});
    struct node *node = node_start("save 3600 1000\n");
    bad_host_end();
    node_expect(node, "OK", "SET a b");
    node_expect(node, "OK", "SAVE");
    node_expect(node, "1", "DEL a");
    bad_host_change((struct bad_host){ .fsync_ms = 5000 });
    node_text(node, "BGSAVE");
    wait_until(10000, stat(node_path(node, "dump.rdb.part"), &status) == 0 && status.st_size > 0);
    return node;
}

static void expect_key_in_file(struct node *node, const char *key)
{
    wait_until(30000, node_info_number(node, "rdb_bgsave_in_progress") == 0);
    node_kill(node);
    node_restart(node);
    node_expect(node, "1", "EXISTS %s", key);
}

Test(slow_save, can_be_cancelled, LONG_TEST)
{
    struct node *node = start_saving();
    node_expect(node, "Background saving cancelled", "BGSAVE CANCEL");
    expect_key_in_file(node, "a");
}

Test(slow_save, does_not_replace_the_snapshot_of_a_primary, LONG_TEST)
{
    struct node *primary = node_start("repl-diskless-sync-delay 0\n"), *node = start_saving();
    node_expect(primary, "OK", "SET new b");
    node_expect(node, "OK", "REPLICAOF 127.0.0.1 %d", node_port(primary));
    wait_until(30000, node_in_sync(node, primary));
    expect_key_in_file(node, "new");
}

Test(slow_save, of_a_flush_is_not_cancelled_by_the_next_flush, LONG_TEST)
{
    struct node *node = start_saving();
    struct raw *first = raw_open(node_port(node)), *second = raw_open(node_port(node));
    raw_send_text(first, "FLUSHALL\r\n");
    wait_until(30000, node_log_has(node, "Background saving error"));
    raw_send_text(second, "FLUSHALL\r\n");
    raw_read_reply(first, 60000);
    node_kill(node);
    raw_close(first);
    raw_close(second);
    node_restart(node);
    node_expect(node, "0", "DBSIZE");
}
