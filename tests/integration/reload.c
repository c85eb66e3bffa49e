/* DEBUG RELOAD empties the store in a background thread. Nothing else may see that state. */
#include "tests/support/node.h"
#include "tests/support/raw.h"
#include "tests/support/wait.h"

TestSuite(reload, .init = nodes_begin, .fini = nodes_end, .timeout = 90);

static struct node *start_filled(const char *config)
{
    struct node *node = node_start("enable-debug-command yes\n%s", config);
    node_expect(node, "OK", "EVAL %s 0", "for i=1,1000 do redis.call('SET',i,i) end return 'OK'");
    return node;
}

static struct node *start_replica(struct node *primary)
{
    struct node *replica = node_start_replica(primary, "enable-debug-command yes\n");
    wait_until(10000, node_in_sync(replica, primary));
    return replica;
}

static struct raw *begin_slow_reload(struct node *node, const char *command)
{
    struct raw *raw = raw_open(node_port(node));
    node_expect(node, "OK", "CONFIG SET key-load-delay 2000");
    raw_send_text(raw, command);
    wait_until(10000, node_info_number(node, "loading") == 1);
    return raw;
}

static void end_reload(struct raw *raw)
{
    cr_expect_str_eq(raw_escape(raw_read_reply(raw, 60000)), raw_escape(BYTES("+OK\r\n")));
    raw_close(raw);
}

Test(reload, the_last_writes_of_a_dead_primary_are_applied_afterwards)
{
    struct node *primary = start_filled(""), *replica = start_replica(primary);
    struct raw *raw = begin_slow_reload(replica, "DEBUG RELOAD\r\n");
    for (int i = 1; i <= 100; i++)
        node_expect(primary, "1", "DEL %d", i);
    wait_until(10000, node_info_number(replica, "slave_read_repl_offset") >=
                          node_info_number(primary, "master_repl_offset"));
    node_kill(primary);
    end_reload(raw);
    node_expect(replica, "OK", "REPLICAOF NO ONE");
    node_expect(replica, "900", "DBSIZE");
}

Test(reload, the_copy_before_a_full_sync_is_complete)
{
    struct node *primary = start_filled(""), *replica = start_replica(primary);
    struct raw *raw = begin_slow_reload(replica, "DEBUG RELOAD\r\n");
    node_kill(primary);
    node_restart(primary);
    end_reload(raw);
    wait_until(20000, strstr(node_log(replica), "The 1000 keys and the functions") != NULL);
}

Test(reload, a_scheduled_rewrite_gets_all_keys)
{
    struct node *node = start_filled("appendonly yes\n");
    wait_until(10000, node_info_number(node, "aof_rewrite_in_progress") == 0);
    node_expect(node, "OK", "SAVE");
    node_expect(node, "OK", "CONFIG SET rdb-key-save-delay 500");
    node_text(node, "BGSAVE");
    wait_until(10000, node_info_number(node, "current_save_keys_total") > 0 ||
                          node_info_number(node, "rdb_bgsave_in_progress") == 0);
    node_text(node, "BGREWRITEAOF");
    end_reload(begin_slow_reload(node, "DEBUG RELOAD NOSAVE\r\n"));
    node_kill(node);
    node_restart(node);
    node_expect(node, "1000", "DBSIZE");
}

Test(reload, a_failure_leaves_the_append_only_file_as_it_is)
{
    struct node *node = start_filled("appendonly yes\n");
    cr_assert_eq(node_text(node, "DEBUG RELOAD NOSAVE")[0], '-');
    wait_until(10000, node_info_number(node, "aof_rewrite_in_progress") +
                              node_info_number(node, "aof_rewrite_scheduled") ==
                          0);
    node_stop(node);
    node_restart(node);
    node_expect(node, "1000", "DBSIZE");
}

Test(reload, a_replica_synchronizes_again_after_a_failure)
{
    struct node *primary = start_filled(""), *replica = start_replica(primary);
    cr_assert_eq(node_text(replica, "DEBUG RELOAD NOSAVE")[0], '-');
    wait_until(
        10000, node_info_number(primary, "sync_full") == 2 && node_in_sync(replica, primary));
    node_expect(replica, "1000", "DBSIZE");
}
