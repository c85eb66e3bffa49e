/* Numbered databases in a cluster: a slot has one owner for all of them, and the checks that
 * protect data see all of them. The replies of a single node are in interop/recorded. */
#include "tests/support/choice.h"
#include "tests/support/cluster.h"
#include "tests/support/scratch.h"
#include "tests/support/wait.h"
#include <string.h>

TestSuite(cluster_databases, .init = nodes_begin, .fini = nodes_end, .timeout = 100);

static const char config[] = "cluster-databases 4\ncluster-node-timeout 15000\n"
                             "repl-diskless-sync-delay 0\n";

#define TRYAGAIN "-TRYAGAIN Multiple keys request during rehashing of slot"

/* All keys here have the tag {06S}, which is in slot 0. */
static void set_in(struct node *node, int database, const char *key)
{
    node_expect(node, "OK", "SELECT %d", database);
    node_expect(node, "OK", "SET {06S}%s %d", key, database);
}

static bool is_empty(struct node *node)
{
    return strstr(node_text(node, "INFO keyspace"), "keys=") == NULL;
}

static void expect_transaction(struct node *node, const char *reply, int first, int second)
{
    node_expect(node, "OK", "SELECT %d", first);
    node_expect(node, "OK", "MULTI");
    node_expect(node, "QUEUED", "GET {06S}k");
    node_expect(node, "QUEUED", "SELECT %d", second);
    node_expect(node, "QUEUED", "GET {06S}k");
    node_expect(node, reply, "EXEC");
}

static void move_slot_database_by_database(struct node *source, struct node *target)
{
    const char *ask = scratch_printf("-ASK 0 %s", node_address(target));
    set_in(source, 1, "k");
    set_in(source, 3, "k");
    node_expect(target, "OK", "CLUSTER SETSLOT 0 IMPORTING %s", node_id(source));
    node_expect(source, "OK", "CLUSTER SETSLOT 0 MIGRATING %s", node_id(target));
    node_expect(source, TRYAGAIN, "MOVE {06S}k 0");
    node_expect(source, TRYAGAIN, "COPY {06S}k {06S}k DB 0");
    node_expect(source, "-ERR Script attempted to access a non local key*", "EVAL %s 1 {06S}k",
        "return redis.call('move', KEYS[1], 0)");
    expect_transaction(source, "[1, OK, 3]", 1, 3);

    node_expect(source, "OK", "MIGRATE 127.0.0.1 %d {06S}k 3 10000", node_port(target));
    node_expect(source, ask, "GET {06S}k");
    node_expect(source, "0", "CLUSTER COUNTKEYSINSLOT 0");
    node_expect(
        source, "-ERR Can't assign hashslot 0 *", "CLUSTER SETSLOT 0 NODE %s", node_id(target));
    expect_transaction(source, TRYAGAIN, 1, 3);
    node_expect(target, "OK", "SELECT 3");
    node_expect(target, "OK", "ASKING");
    node_expect(target, TRYAGAIN, "MOVE {06S}k 1");

    node_expect(source, "OK", "MIGRATE 127.0.0.1 %d {06S}k 1 10000", node_port(target));
    node_expect(target, "OK", "CLUSTER SETSLOT 0 NODE %s", node_id(target));
    wait_until(20000, strncmp(node_text(source, "GET {06S}k"), "-MOVED", 6) == 0);
    expect_transaction(target, "[1, OK, 3]", 1, 3);
}

Test(cluster_databases, slot_changes_its_owner_in_all_databases)
{
    struct cluster *cluster = cluster_start(2, 1, "%sappendonly yes\n", config);
    struct node *first = cluster->nodes[0], *second = cluster->nodes[1];
    struct node *replica = cluster->nodes[3];
    move_slot_database_by_database(first, second);
    cluster_wait_ok(cluster, 20000);
    node_expect(replica, "OK", "READONLY");
    wait_until(20000, node_in_sync(replica, second));
    expect_transaction(replica, "[1, OK, 3]", 1, 3);

    node_expect(second, "OK", "CLUSTER FLUSHSLOT 0");
    wait_until(20000, is_empty(replica));

    /* A reset empties a replica, and its append-only file. */
    node_expect(second, "OK", "SET {a} 3"); /* in slot 15495 of database 3 */
    wait_until(20000, !is_empty(replica));
    node_expect(replica, "OK", "CLUSTER RESET");
    wait_until(20000, is_empty(replica));
    node_stop(replica);
    node_restart(replica);
    cr_expect(is_empty(replica));

    /* Another node takes a slot without its keys. Until its epoch is the highest, the owner's next
     * message takes the slot back. */
    wait_until(20000, node_text(first, "CLUSTER BUMPEPOCH") &&
                          node_text(first, "CLUSTER SETSLOT 15495 NODE %s", node_id(first)) &&
                          node_log_has(second, "The keys are kept"));
    node_expect(second, "1", "CLUSTER COUNTKEYSINSLOT 15495");
}

Test(cluster_databases, keys_of_another_database_are_protected)
{
    struct cluster *cluster = cluster_start(1, 1, "%s", config);
    struct node *primary = cluster->nodes[0], *replica = cluster->nodes[1];
    set_in(primary, 3, "saved");
    node_expect(primary, "OK", "SAVE");
    set_in(primary, 2, "unsaved");
    node_expect(primary, "OK", "SELECT 0");
    node_expect(primary, "-ERR CLUSTER RESET can't be called with*", "CLUSTER RESET");
    node_expect(primary, "-ERR DB must be empty*", "CLUSTER FLUSHSLOTS");
    wait_until(20000, node_in_sync(replica, primary));

    node_kill(primary);
    node_restart(primary);
    wait_until(20000, node_log_has(replica, "(keys: 1 there, 2 here;"));
    wait_until(20000, node_has_role(replica, "master") && node_has_role(primary, "slave"));
    wait_until(20000, node_in_sync(primary, replica));
    cr_expect(node_info_is(primary, "db2", "keys=1,expires=0,avg_ttl=0"));

    node_expect(replica, "OK", "SAVE");
    node_stop(replica);
    const char *log = node_expect_refusal(replica, "--cluster-databases 3");
    cr_expect_not_null(strstr(log, "Raise the directive cluster-databases"), "%s", log);
}

/* Not even if it is writable, and otherwise ignores errors. */
Test(cluster_databases, replica_with_fewer_databases_does_not_write_to_another)
{
    for (int in_multi = 0; in_multi < 2; in_multi++) {
        struct node *primary = node_start("repl-diskless-sync-delay 0\n");
        struct node *replica = node_start_replica(primary, "databases 2\nreplica-read-only no\n");
        wait_until(20000, node_in_sync(replica, primary));
        if (in_multi)
            node_expect(primary, "OK", "EVAL %s 0",
                "redis.call('set', 'a', 0) redis.call('select', 3) return redis.call('set', 'b', "
                "3)");
        else
            set_in(primary, 3, "b");
        wait_until(20000, node_log_has(replica, "failed on this replica"));
        node_expect(replica, "0", "EXISTS b {06S}b");
    }
}

/* Otherwise an outdated sibling, or an old RDB file of the primary, would count as newer. */
Test(cluster_databases, replica_keeps_its_offset_after_a_failed_select, CASE_TEST)
{
    struct node *primary = node_start("repl-diskless-sync-delay 0\n");
    struct node *replica = node_start_replica(primary, "databases 2\n");
    wait_until(20000, node_in_sync(replica, primary));
    set_in(primary, 0, "a");
    wait_until(20000, node_in_sync(replica, primary));
    int64_t offset = node_info_number(replica, "slave_repl_offset");
    set_in(primary, 3, "b");
    wait_until(20000, node_log_has(replica, "failed on this replica"));
    node_kill(primary);
    cr_expect_geq(node_info_number(replica, "slave_repl_offset"), offset);
    node_expect(replica, "OK", "SAVE");
    node_kill(replica);
    node_restart(replica);
    cr_expect_geq(node_info_number(replica, "master_repl_offset"), offset);
}

Test(cluster_databases, commands_behind_a_denied_select_do_not_run)
{
    struct node *node = node_start_owner("%s", config);
    struct client *client = client_open(node_port(node));
    node_expect(node, "OK", "ACL SETUSER app on nopass +@all ~* db=0,1");
    client_expect(client, "OK", "AUTH app any");
    client_expect(client, "OK", "MULTI");
    client_expect(client, "QUEUED", "SELECT 1");
    client_expect(client, "QUEUED", "SET key 1");
    node_expect(node, "OK", "ACL SETUSER app db=0");
    const char *reply = client_text(client, "EXEC");
    cr_expect(strstr(reply, "[-NOPERM ") && strstr(reply, ", -ERR not executed"), "%s", reply);
    cr_expect(is_empty(node));
    cr_expect_eq(node_info_number(node, "acl_access_denied_db"), 1);
    client_close(client);
}
