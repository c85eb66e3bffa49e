/* slotd as a replica of Redis 8 and Valkey 9: it applies whatever they send, and never needs a
 * second full resynchronization for that. What only Redis 8.6 sends is in
 * tests/integration/psync_replica.c. */
#include "tests/support/node.h"
#include "tests/support/random_commands.h"
#include "tests/support/raw.h"
#include "tests/support/scratch.h"
#include "tests/support/wait.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

TestSuite(newer_primary, .init = nodes_begin, .fini = nodes_end, .timeout = 120);

static const char config[] = "repl-diskless-sync-delay 0\n";

static struct node *start_replica_in_sync(struct node *primary, const char *more_config)
{
    struct node *replica = node_start_replica(primary, "%s", more_config);
    wait_until(20000, node_in_sync(replica, primary));
    return replica;
}

/* Keys may expire during a comparison; then the next one succeeds. */
static void expect_same_data(struct node *primary, struct node *replica)
{
    wait_until(20000, node_in_sync(replica, primary) && node_same_data(primary, replica));
    cr_expect_eq(node_info_number(primary, "sync_full"), 1, "%s", node_log(replica));
}

static void follow_random_commands(const char *peer)
{
    enum { BATCH = 100 };
    struct node *primary = node_start_program(node_find_peer(peer), "%s", config);
    struct node *replica = start_replica_in_sync(primary, "");
    const char *seed = getenv("RANDOM_SEED");
    struct random_commands commands = { .state = seed ? strtoull(seed, NULL, 10) : 1,
        .with_unpredictable = true,
        .with_newest = true };
    struct raw *raw = raw_open(node_port(primary));
    struct buffer requests = {};
    for (int sent = 0; sent < test_amount(5000, 2000); sent += BATCH) {
        requests.len = 0;
        for (int i = 0; i < BATCH; i++)
            random_commands_append(&commands, &requests);
        cr_assert(raw_send(raw, requests.data, requests.len));
        for (int i = 0; i < BATCH; i++)
            cr_assert_gt(raw_read_reply(raw, 20000).len, 0);
    }
    buffer_free(&requests);
    raw_close(raw);
    cr_assert_gt(node_integer(primary, "DBSIZE"), 5);
    node_expect(primary, "2", "RPUSH list a b");
    node_text(primary, "LSET list 4294967297 c"); /* succeeds there */
    expect_same_data(primary, replica);
}

Test(newer_primary, slotd_follows_random_commands_of_redis_8)
{
    follow_random_commands("redis");
}

Test(newer_primary, slotd_follows_random_commands_of_valkey_9)
{
    follow_random_commands("valkey");
}

static bool knows_all_slots(struct node *node)
{
    return strstr(node_text(node, "CLUSTER INFO"), "cluster_state:ok") != NULL;
}

/* The keys {b}... are in slot 3300. */
Test(newer_primary, slotd_follows_both_ends_of_a_slot_migration_of_valkey_9)
{
    const char *valkey = node_find_peer("valkey");
    const char *member =
        scratch_printf("%scluster-enabled yes\ncluster-node-timeout 60000\n", config);
    struct node *source = node_start_program(valkey, "%s", member);
    struct node *target = node_start_program(valkey, "%s", member);
    node_expect(source, "OK", "CLUSTER ADDSLOTSRANGE 0 16382");
    node_expect(target, "OK", "CLUSTER ADDSLOTS 16383");
    node_expect(source, "OK", "CLUSTER SET-CONFIG-EPOCH 1");
    node_expect(target, "OK", "CLUSTER SET-CONFIG-EPOCH 2");
    node_expect(source, "OK", "CLUSTER MEET 127.0.0.1 %d", node_port(target));
    struct node *of_source = start_replica_in_sync(source, "");
    struct node *of_target = start_replica_in_sync(target, "appendonly yes\n");
    wait_until(30000, knows_all_slots(source) && knows_all_slots(target));
    node_wait_aof_rewrite(of_target);
    node_expect(source, "OK", "SET stays v");
    node_expect(source, "OK", "SET {b}string v EX 100000");
    node_expect(source, "1", "HSETEX {b}hash PXAT 4102444800000 FIELDS 1 field v");
    node_expect(source, "1-0", "XADD {b}stream 1 field v");
    node_expect(source, "OK", "CLUSTER MIGRATESLOTS SLOTSRANGE 3300 3300 NODE %s", node_id(target));
    wait_until(30000, node_integer(source, "DBSIZE") == 1 && node_integer(target, "DBSIZE") == 3);
    expect_same_data(source, of_source);
    expect_same_data(target, of_target);
    node_expect(of_target, "[4102444800000]", "HPEXPIRETIME {b}hash FIELDS 1 field");
    /* Its append-only file has the commands of the migration, too. */
    node_stop(of_target);
    node_kill(target);
    node_restart(of_target);
    node_expect(of_target, "3", "DBSIZE");
}
