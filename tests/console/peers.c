/* The main commands of slotctl, one after the other on one cluster of the newest Redis and one of
 * the newest Valkey. `make deps` fetches these into build/peers if it can; without them the tests
 * are skipped. The tests with several databases also run with slotd. */
#include "common/slot.h"
#include "tests/support/dashboard.h"
#include "tests/support/file.h"
#include "tests/support/scratch.h"
#include "tests/support/slotctl.h"
#include "tests/support/wait.h"
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/wait.h>
#include <unistd.h>

enum { KEYS = 2000 };

TestSuite(console_peers, .init = nodes_begin, .fini = nodes_end, .timeout = 200);

static struct cluster *cluster;
static int port; /* of node 0, through which slotctl sees the others */

/* From now on the servers of this test are Redis or Valkey. */
static void choose_server(const char *name)
{
    const char *path = scratch_printf("build/peers/%s/server", name);
    if (access(path, X_OK) != 0)
        cr_skip_test("there is no %s: `make deps` could not fetch it", path);
    setenv("SERVER", path, 1);
    setenv("XDG_STATE_HOME", scratch_path("state"), 1);
}

#define expect_done(...) cr_assert_eq(slotctl(__VA_ARGS__), 0, "%s", slotctl_output)

static void create_cluster(void)
{
    const char *addresses = "";
    cluster = cluster_start_nodes(3, 1, "");
    port = cluster_first_port(cluster);
    for (int i = 0; i < cluster->count; i++)
        addresses = scratch_printf("%s %s", addresses, node_address(cluster->nodes[i]));
    expect_done("create%s --replicas 1 --yes", addresses);
    slotctl_wait_clean(cluster);
    cluster_fill(cluster, "key:", KEYS);
}

static void show_status(const char *version)
{
    json_t *status = slotctl_json(0, "-p %d status", port);
    json_t *node = json_array_get(json_object_get(status, "nodes"), 0);
    cr_expect_str_eq(slotctl_json_text(status, "verdict"), "OK", "%s", slotctl_output);
    cr_expect_eq(json_array_size(json_object_get(status, "nodes")), 6);
    cr_expect_eq(strncmp(slotctl_json_text(node, "version"), version, strlen(version)), 0, "%s",
        slotctl_output);
    json_decref(status);
}

static void move_slots_and_roles(void)
{
    struct node *primary = cluster->nodes[1], *replica = cluster_replica_of(cluster, primary);
    expect_done("-p %d reshard --to %s --slots 300 --yes", port, node_id(cluster->nodes[2]));
    expect_done("-p %d rebalance --yes", port);
    expect_done("-p %d failover %d --yes", port, node_port(primary));
    cr_expect(node_has_role(replica, "master"));
    expect_done("-p %d wait synced", port);
    slotctl_wait_clean(cluster);
}

/* A slot that no node has, and one whose move was interrupted with keys on both sides. */
static void repair_slots(void)
{
    unsigned slot = slot_of_key(BYTES("{a}"));
    struct node *source = cluster_owner_of_slot(cluster, slot);
    struct node *target = cluster_owner_of_slot(cluster, (slot + 8000) % SLOT_COUNT);
    for (int i = 0; i < 10; i++)
        node_expect(source, "OK", "SET {a}:%d %d", i, i);
    node_expect(target, "OK", "CLUSTER SETSLOT %u IMPORTING %s", slot, node_id(source));
    node_expect(source, "OK", "CLUSTER SETSLOT %u MIGRATING %s", slot, node_id(target));
    for (int i = 0; i < 5; i++)
        node_expect(source, "OK", "MIGRATE 127.0.0.1 %d {a}:%d 0 5000", node_port(target), i);
    expect_done("-p %d fix --yes", port);
    struct node *owner = cluster_owner_of_slot(cluster, slot);
    for (int i = 0; i < 10; i++)
        node_expect(owner, scratch_printf("%d", i), "GET {a}:%d", i);

    node_expect(source, "OK", "CLUSTER DELSLOTS %u", slot == 0 ? 1 : slot - 1);
    cr_expect_eq(slotctl("-p %d check", port), 1, "%s", slotctl_output);
    expect_done("-p %d fix --yes", port);
    slotctl_wait_clean(cluster);
}

static void change_members(void)
{
    static const char config[] = "cluster-enabled yes\ncluster-node-timeout 2000\nmaxmemory "
                                 "100gb\nmaxmemory-policy allkeys-lru\n";
    struct node *added = node_start(config), *replacement = node_start(config);
    expect_done("-p %d add %s --to %d --yes", port, node_address(added), port);
    expect_done(
        "-p %d replace %d %s --yes", port, node_port(cluster->nodes[1]), node_address(replacement));
    expect_done("-p %d remove %d --yes", port, node_port(added));
    slotctl_wait_clean(cluster);
    cluster->nodes[1] = replacement;
}

static void ask_all_nodes(void)
{
    expect_done("-p %d --yes config set maxmemory 100mb", port);
    node_expect(cluster->nodes[2], "[maxmemory, 104857600]", "CONFIG GET maxmemory");
    expect_done("-p %d --yes config undo", port);
    expect_done("-p %d config diff", port);
    expect_done("-p %d --yes config set masterauth word", port);
    expect_done("-p %d config get *auth", port); /* Valkey has two names for it */
    cr_expect_not(slotctl_printed("word"), "%s", slotctl_output);
    expect_done("-p %d --yes config set masterauth ''", port);
    expect_done("-p %d call DBSIZE", port);
    cr_expect_eq(slotctl("-p %d call FLUSHALL", port), 4, "it asks first: %s", slotctl_output);
    expect_done("-p %d --yes rolling --no-restart true", port);
}

static void import_keys(void)
{
    struct node *old = node_start("");
    for (int i = 0; i < 100; i++)
        node_expect(old, "OK", "SET old:%d value-of-old:%d", i, i);
    expect_done("-p %d --yes import %s", port, node_address(old));
    cr_expect_eq(cluster_count_wrong(cluster, "old:", 100), 0);

    /* Back into an older server, whose RESTORE doesn't know the version of the new one's values. */
    const char *newer = scratch_printf("%s", getenv("SERVER"));
    setenv("SERVER", "redis-server", 1);
    struct node *older = node_start_owner("");
    setenv("SERVER", newer, 1);
    expect_done("-p %d --yes import %s", node_port(older), node_address(old));
    node_expect(older, "100", "DBSIZE");

    /* One that it can't read doesn't keep the others from being copied. */
    node_expect(old, "1", "HSET hash field value");
    node_expect(old, "[1]", "HEXPIRE hash 1000 FIELDS 1 field");
    for (int i = 0; i < 100; i++)
        node_expect(old, "OK", "SET new:%d x", i);
    cr_expect_eq(slotctl("-p %d --yes import %s", node_port(older), node_address(old)), 1);
    cr_expect(slotctl_printed("1 key refused: hash"), "%s", slotctl_output);
    node_expect(older, "200", "DBSIZE");

    /* The error has room for only a few names, but all are listed before it. */
    for (int i = 0; i < 100; i++)
        node_expect(old, "1", "HSETEX expiring:%d EX 1000 FIELDS 1 field value", i);
    cr_expect_eq(slotctl("-p %d --yes import %s", node_port(older), node_address(old)), 1);
    for (int i = 0; i < 100; i++)
        cr_assert(
            slotctl_printed(scratch_printf("refused: expiring:%d: ERR ", i)), "%s", slotctl_output);
    cr_expect_eq(slotctl("-p %d --yes --json import %s", node_port(older), node_address(old)), 1);
    cr_expect(slotctl_printed("\"key\": \"expiring:99\""), "%s", slotctl_output);
}

/* With a hash whose fields expire, which older servers don't have, and a stream, which
 * Redis 8.6 saves in a new format. */
static void restore_all_keys(void)
{
    const char *folder = scratch_path("backup");
    expect_done("-p %d --yes config set repl-diskless-sync-delay 0", port);
    expect_done("-p %d exec HSET hash a 1 b 2", port);
    expect_done("-p %d exec HEXPIRE hash 1000 FIELDS 1 a", port);
    expect_done("-p %d exec XADD stream 7-1 field value", port);
    expect_done("-p %d wait synced", port);
    expect_done("-p %d backup %s", port, folder);
    expect_done("-p %d --yes call --at primaries FLUSHALL", port);
    expect_done("-p %d --yes restore %s", port, folder);
    expect_done("-p %d exec XRANGE stream - +", port);
    cr_expect(slotctl_printed("7-1"), "%s", slotctl_output);
    expect_done("-p %d exec HTTL hash FIELDS 1 a", port);
    cr_expect_gt(atoi(strpbrk(slotctl_output, "0123456789")), 1, "%s", slotctl_output);
    cr_expect_eq(cluster_count_wrong(cluster, "key:", KEYS), 0);
}

static void watch_a_failover(void)
{
    const char *output = scratch_path("watch.out");
    int status;
    pid_t pid = slotctl_start(output, scratch_printf("-p %d watch", port));
    wait_until(20000, file_size(output) > 0);
    expect_done("-p %d failover %d --yes", port, port);
    wait_until(10000, strstr(file_read(output, NULL), "took over") != NULL);
    kill(pid, SIGTERM);
    waitpid(pid, &status, 0);
}

static void start_local_nodes(void)
{
    const char *folder = scratch_path("up");
    int first = port_reserve_row(3);
    expect_done("up --dir %s --nodes 3 --replicas 0 --port %d --server %s --yes", folder, first,
        server_path());
    expect_done("-p %d check", first);
    expect_done("down --dir %s --yes", folder);
}

static void run_all(const char *name)
{
    choose_server(name);
    create_cluster();
    show_status(name);
    slotctl_expect_load(cluster);
    move_slots_and_roles();
    repair_slots();
    change_members();
    ask_all_nodes();
    import_keys();
    restore_all_keys();
    watch_a_failover();
    cr_expect_eq(cluster_count_wrong(cluster, "key:", KEYS), 0);
    start_local_nodes();
}

Test(console_peers, redis, LONG_TEST)
{
    run_all("redis");
}

Test(console_peers, valkey, LONG_TEST)
{
    run_all("valkey");
}

/* A primary of Valkey whose replicas don't answer for a moment refuses to open slots. */
Test(console_peers, reshard_waits_for_replicas_of_valkey, LONG_TEST)
{
    choose_server("valkey");
    create_cluster();
    struct node *replica = cluster_replica_of(cluster, cluster->nodes[1]);
    const char *output = scratch_path("reshard.out");
    int status;
    node_pause(replica);
    pid_t pid =
        slotctl_start(output, scratch_printf("-p %d reshard --from %s --to %s --slots 50 --yes",
                                  port, node_id(cluster->nodes[1]), node_id(cluster->nodes[2])));
    wait_until(20000, file_exists(output) &&
                          strstr(file_read(output, NULL), "is waiting for its replicas") != NULL);
    node_resume(replica);
    waitpid(pid, &status, 0);
    cr_expect(WIFEXITED(status) && WEXITSTATUS(status) == 0, "%s", file_read(output, NULL));
    cr_expect_eq(cluster_count_wrong(cluster, "key:", KEYS), 0);
}

/* --- Valkey 9 replicas that connect while their primary is importing a slot --- */

enum { TAG_SLOT = 15495 }; /* of {a}, which node 2 owns; it moves to node 0 */

static struct node *start_cluster_and_valkey_node(void)
{
    const char *valkey = node_find_peer("valkey");
    cluster = cluster_start(3, 0, "repl-diskless-sync-delay 0\n");
    port = cluster_first_port(cluster);
    cluster_fill(cluster, "{a}", KEYS);
    return cluster_add_node(cluster, valkey);
}

static void attach_replica(struct node *replica)
{
    node_expect(replica, "OK", "CLUSTER REPLICATE %s", node_id(cluster->nodes[0]));
    wait_until(20000, node_info_is(replica, "master_link_status", "up"));
}

static pid_t start_slow_move(const char *output, const char *slots)
{
    pid_t pid = slotctl_start(output,
        scratch_printf("-p %d --rate 200 --move-method keys reshard --to %d --range %s --yes", port,
            port, slots));
    wait_until(20000, node_integer(cluster->nodes[0], "DBSIZE") > 0);
    return pid;
}

Test(console_peers, a_replica_that_reconnects_during_a_move_learns_of_it, LONG_TEST)
{
    choose_server("valkey");
    struct node *replica = start_cluster_and_valkey_node();
    cluster_meet_node(cluster, replica);
    attach_replica(replica);
    node_expect(replica, "OK", "SAVE"); /* after a full sync, Valkey repeats the open slots */
    node_kill(replica);
    pid_t pid = start_slow_move(scratch_path("reshard.out"), "15495");
    node_restart(replica);
    wait_until(20000, strstr(cluster_nodes_line(replica, replica), "[15495-<-") != NULL);
    kill(pid, SIGKILL);
    waitpid(pid, NULL, 0);
    node_expect(replica, "OK", "CLUSTER FAILOVER");
    wait_until(20000, node_has_role(replica, "master"));
    cluster_wait_ok(cluster, 20000);
    expect_done("-p %d fix slots-open --yes", port);
    cr_expect_eq(node_integer(replica, "DBSIZE"), KEYS);
}

Test(console_peers, a_move_stops_if_a_new_replica_cannot_learn_of_it, LONG_TEST)
{
    const char *output = scratch_path("reshard.out");
    struct node *replica = start_cluster_and_valkey_node();
    int status;
    cluster_meet_node(cluster, replica);
    pid_t pid = start_slow_move(output, "15495-15496"); /* the last slot moves alone */
    attach_replica(replica);
    waitpid(pid, &status, 0);
    cr_expect_eq(WEXITSTATUS(status), 1);
    cr_expect_not_null(strstr(file_read(output, NULL), "would not learn of the move"));
    cr_expect_not_null(strstr(file_read(output, NULL), "no slot is open"));
    cr_expect_eq(cluster_count_wrong(cluster, "{a}", KEYS), 0);
}

Test(console_peers, keys_that_a_new_replica_deletes_are_reported, LONG_TEST)
{
    struct node *replica = start_cluster_and_valkey_node();
    struct node *target = cluster->nodes[0], *source = cluster->nodes[2];
    const char *options = scratch_printf("-p %d", port);
    node_expect(target, "OK", "CLUSTER SETSLOT %d IMPORTING %s", TAG_SLOT, node_id(source));
    node_expect(source, "OK", "CLUSTER SETSLOT %d MIGRATING %s", TAG_SLOT, node_id(target));
    node_expect(source, "OK", "MIGRATE 127.0.0.1 %d {a}1 0 5000", port);
    cr_expect_eq(slotctl("%s add %s --to %d --yes", options, node_address(replica), port), 1);
    cr_expect(slotctl_printed("would not learn of that"), "%s", slotctl_output);
    cluster_meet_node(cluster, replica);
    attach_replica(replica);
    wait_until(
        20000, slotctl_finds(options, "slots-open", "warning", "doesn't know of the import"));
    node_expect(replica, "OK", "CLUSTER FAILOVER");
    wait_until(20000, slotctl_finds(options, "slots-open", "problem", "may have deleted the keys"));
    cluster_wait_ok(cluster, 20000);
    cr_expect_eq(slotctl("%s fix slots-open --yes", options), 1, "%s", slotctl_output);
    cr_expect(slotctl_printed("keys of slot 15495 may be lost") &&
                  slotctl_printed("but keys may have been lost"),
        "%s", slotctl_output);
}

/* Defines a test with the server under test, and a long one with Valkey. */
#define TEST_WITH_VALKEY(name)                                                                     \
    Test(console_peers, name)                                                                      \
    {                                                                                              \
        setenv("XDG_STATE_HOME", scratch_path("state"), 1);                                        \
        name();                                                                                    \
    }                                                                                              \
    Test(console_peers, name##_valkey, LONG_TEST)                                                  \
    {                                                                                              \
        choose_server("valkey");                                                                   \
        name();                                                                                    \
    }

/* MIGRATE and GETKEYSINSLOT see one database only. */
static void reshard_moves_all_databases(void)
{
    enum { DATABASES = 4 };
    cluster = cluster_start_nodes(2, 0, "cluster-databases %d\n", DATABASES);
    cluster_form_unevenly(cluster, 0);
    struct node *source = cluster->nodes[0], *target = cluster->nodes[1];
    for (int database = 0; database < DATABASES; database += 3) {
        node_expect(source, "OK", "SELECT %d", database);
        for (int key = 0; key < 20; key++) /* slot 0 */
            node_expect(source, "OK", "SET {06S}%d %d", key, database);
    }
    const char *moves[] = { scratch_printf("reshard --to %d --range 0-9", node_port(target)),
        scratch_printf("rebalance --weight %d=0", node_port(target)) };
    for (int i = 0; i < 2; i++) {
        struct node *owner = i == 0 ? target : source;
        expect_done("-p %d %s --yes", node_port(source), moves[i]);
        cr_expect(slotctl_printed("(40 keys") && slotctl_printed("with 40 keys moved"), "%s",
            slotctl_output);
        for (int database = 0; database < DATABASES; database += 3) {
            node_expect(owner, "OK", "SELECT %d", database);
            for (int key = 0; key < 20; key++)
                node_expect(owner, scratch_printf("%d", database), "GET {06S}%d", key);
        }
        if (i == 0)
            expect_done("-p %d check", node_port(source));
    }
}

TEST_WITH_VALKEY(reshard_moves_all_databases)

Test(console_peers, no_key_is_copied_to_a_target_that_denies_select, CASE_TEST)
{
    cluster = cluster_start_mixed(03, 2, 0, "%s", "");
    struct node *source = cluster->nodes[0], *target = cluster->nodes[1];
    node_expect(source, "OK", "SET {06S} value");
    node_expect(target, "OK", "ACL SETUSER default -select");
    cr_expect(slotctl("-p %d --yes reshard --to %d --range 0", node_port(source),
                  node_port(target)) == 1 &&
                  slotctl_printed("no slot is open"),
        "%s", slotctl_output);
    node_expect(target, "0", "DBSIZE");
}

Test(console_peers, an_open_slot_needs_only_its_own_databases_on_the_target, CASE_TEST)
{
    cluster = cluster_start(2, 0, "cluster-databases 4\n");
    struct node *source = cluster->nodes[0], *target = cluster_add_node(cluster, NULL);
    cluster_meet_node(cluster, target);
    cluster_wait_ok(cluster, 20000);
    node_expect(source, "OK", "MSET {06S}moved 1 {06S}left 2");
    node_expect(target, "OK", "CLUSTER SETSLOT 0 IMPORTING %s", node_id(source));
    node_expect(source, "OK", "CLUSTER SETSLOT 0 MIGRATING %s", node_id(target));
    node_expect(source, "OK", "MIGRATE 127.0.0.1 %d {06S}moved 0 5000", node_port(target));
    node_expect(source, "OK", "SELECT 3");
    node_expect(source, "OK", "SET {b}other 3");
    expect_done("-p %d --yes fix slots-open", node_port(source));
    node_expect(target, "2", "DBSIZE");
    node_expect(source, "1", "DBSIZE");
}

/* Node 0 has keys in slot 0, which is open. The target has a replica that runs Redis 7.0. */
static void expect_fix_refuses_for_a_replica(const char *program, int database, const char *why)
{
    cluster = cluster_start(2, 0, "cluster-databases 4\n");
    struct node *source = cluster->nodes[0], *target = cluster->nodes[1];
    struct node *replica = cluster_add_node(cluster, "redis-server");
    if (program != NULL) {
        node_kill(source);
        node_set_program(source, program);
        node_restart(source);
    }
    cluster_meet_node(cluster, replica);
    node_expect(replica, "OK", "CLUSTER REPLICATE %s", node_id(target));
    cluster_wait_ok(cluster, 20000);
    node_expect(source, "OK", "SELECT %d", database);
    node_expect(source, "OK", "SET {06S} value");
    node_expect(target, "OK", "CLUSTER SETSLOT 0 IMPORTING %s", node_id(source));
    node_expect(source, "OK", "CLUSTER SETSLOT 0 MIGRATING %s", node_id(target));
    cr_expect(slotctl("-p %d --yes fix slots-open", node_port(source)) != 0 && slotctl_printed(why),
        "%s", slotctl_output);
    node_expect(source, "1", "DBSIZE");
}

Test(console_peers, an_open_slot_needs_its_databases_on_the_replicas, CASE_TEST)
{
    expect_fix_refuses_for_a_replica(NULL, 3, "has no database 3");
}

Test(console_peers, an_open_slot_needs_replicas_that_can_read_its_keys, CASE_TEST)
{
    expect_fix_refuses_for_a_replica(
        node_find_peer("valkey"), 0, "a failover would then lose them");
}

Test(console_peers, a_move_stops_if_a_new_replica_lacks_a_database, LONG_TEST)
{
    const char *output = scratch_path("reshard.out");
    cluster = cluster_start(2, 0, "cluster-databases 4\n");
    struct node *source = cluster->nodes[0], *target = cluster->nodes[1];
    struct node *replica = cluster_add_node(cluster, NULL);
    cluster_meet_node(cluster, replica);
    cluster_fill(cluster, "k", KEYS);
    node_expect(source, "OK", "SELECT 3");
    node_expect(source, "OK", "SET {c} value"); /* slot 7365 */
    pid_t pid =
        slotctl_start(output, scratch_printf("-p %d --yes --rate 10 reshard --to %d --range 0-7365",
                                  node_port(source), node_port(target)));
    wait_until(30000, cluster_owner_of_slot(cluster, 0) == target);
    node_expect(replica, "OK", "CLUSTER REPLICATE %s", node_id(target));
    cr_expect(wait_for(30000, strstr(file_read(output, NULL), "has keys in database 3")), "%s",
        file_read(output, NULL));
    kill(pid, SIGKILL);
    waitpid(pid, NULL, 0);
    node_expect(source, "1", "DBSIZE");
}

/* Redis and Valkey exit when they load a snapshot with more databases than they have. */
Test(console_peers, an_emptied_node_does_not_follow_a_primary_with_more_databases, CASE_TEST)
{
    cluster = cluster_start(2, 0, "cluster-databases 4\n");
    struct node *target = cluster->nodes[0], *source = cluster_add_node(cluster, NULL);
    port = node_port(target);
    cluster_meet_node(cluster, source);
    cluster_wait_ok(cluster, 20000);
    expect_done("-p %d --yes reshard --to %d --range 0", port, node_port(source));
    node_expect(cluster->nodes[1], "OK", "SELECT 3");
    node_expect(cluster->nodes[1], "OK", "SET {a} value");
    cr_expect(slotctl("-p %d -n reshard --to %d --range 0,15495", port, port) == 1 &&
                  slotctl_printed("has keys in database 3"),
        "%s", slotctl_output);
    node_expect(target, "OK", "SELECT 3");
    node_expect(target, "OK", "SET {b} value");
    cr_expect(slotctl("-p %d --yes reshard --to %d --range 0", port, port) == 1 &&
                  slotctl_printed("has keys in database 3"),
        "%s", slotctl_output);
    node_expect(source, "OK", "CONFIG SET cluster-allow-replica-migration no");
    expect_done("-p %d --yes reshard --to %d --range 0", port, port);
}

Test(console_peers, redis_8_and_valkey_are_not_mixed, CASE_TEST)
{
    setenv("SERVER", node_find_peer("valkey-8"), 1);
    cluster = cluster_start(1, 1, "");
    struct node *redis = cluster_add_node(cluster, node_find_peer("redis"));
    const char *lines[] = { scratch_printf("add %s", node_address(redis)),
        scratch_printf("replace %d %s", node_port(cluster->nodes[1]), node_address(redis)),
        "rolling --to redis true" };
    for (size_t i = 0; i < sizeof lines / sizeof *lines; i++)
        cr_expect(slotctl("-p %d --dry-run %s", node_port(cluster->nodes[0]), lines[i]) == 1 &&
                      slotctl_printed("corrupts its nodes.conf"),
            "%s", slotctl_output);
}

/* Redis 7.0 prints the score as 0.10000000000000001. */
Test(console_peers, equal_scores_are_no_conflict, CASE_TEST)
{
    cluster = cluster_start_mixed(01, 2, 0, "%s", "");
    struct node *source = cluster->nodes[0], *target = cluster->nodes[1];
    node_expect(source, "1", "ZADD {06S} 0.1 member");
    node_expect(target, "OK", "CLUSTER SETSLOT 0 IMPORTING %s", node_id(source));
    node_expect(source, "OK", "CLUSTER SETSLOT 0 MIGRATING %s", node_id(target));
    node_expect(target, "OK", "ASKING");
    node_expect(target, "1", "ZADD {06S} 0.1 member");
    expect_done("-p %d --yes fix slots-open", node_port(source));
}

/* The second source accepts no connections when its turn comes. */
Test(console_peers, all_databases_move_although_connections_are_rejected_for_a_while, CASE_TEST)
{
    cluster = cluster_start(3, 0, "cluster-databases 4\n");
    struct node *source = cluster->nodes[1], *target = cluster->nodes[2];
    const char *output = scratch_path("reshard.out"), *rate = slotctl_add_ballast(cluster, 0);
    int64_t slot = node_integer(source, "CLUSTER KEYSLOT c");
    int status;
    node_expect(source, "OK", "SELECT 3");
    node_expect(source, "OK", "SET c value");
    pid_t pid = slotctl_start(output, scratch_printf("-p %d reshard --to %d --range 0,%d --yes %s",
                                          node_port(target), node_port(target), (int)slot, rate));
    wait_until(60000, node_integer(target, "DBSIZE") > 0);
    node_expect(source, "OK", "CONFIG SET maxclients 1");
    wait_until(60000, node_info_number(source, "rejected_connections") >= 5);
    node_expect(source, "OK", "CONFIG SET maxclients 100");
    waitpid(pid, &status, 0);
    cr_expect(WIFEXITED(status) && WEXITSTATUS(status) == 0, "%s", file_read(output, NULL));
    node_expect(target, "OK", "SELECT 3");
    node_expect(target, "value", "GET c");
}

/* All keys are in database 3, and those of slot 0 at a node that doesn't own it. */
static void all_databases_are_counted_repaired_and_shown(void)
{
    cluster = cluster_start(2, 0, "cluster-databases 4\n");
    struct node *owner = cluster->nodes[0], *other = cluster->nodes[1];
    port = node_port(owner);
    node_expect(owner, "OK", "SELECT 3");
    node_expect(other, "OK", "SELECT 3");
    node_expect(other, "OK", "CLUSTER SETSLOT 0 IMPORTING %s", node_id(owner));
    node_expect(other, "OK", "ASKING");
    node_expect(other, "OK", "SET {06S}left value");
    node_expect(other, "OK", "CLUSTER SETSLOT 0 STABLE");
    expect_done("-p %d fix keys-elsewhere --yes", port);
    node_expect(owner, "value", "GET {06S}left");

    node_expect(owner, "OK", "SELECT 0");
    node_expect(owner, "OK", "SET {06S}left zero");
    struct terminal *terminal = terminal_start(100, 24, "", "%s -p %d", console_path(), port);
    terminal_wait(terminal, SHOW_MS, "2 keys");
    press(terminal, "4", "in database 0");
    press(terminal, "D", "database 3");
    press(terminal, "Down Enter", "in database 3");
    terminal_wait(terminal, SHOW_MS, "{06S}left");
    press(terminal, "Enter", "value");
    press(terminal, "d", "left will be deleted");
    press(terminal, "Down Enter", "deleted {06S}left");
    cr_expect_null(strstr(node_text(owner, "INFO keyspace"), "db3"));
    node_expect(owner, "zero", "GET {06S}left");
    terminal_end(terminal);
}

TEST_WITH_VALKEY(all_databases_are_counted_repaired_and_shown)

/* The only keys are in database 3: first in an open slot, then in a slot without an owner. */
static void slots_are_repaired_with_all_databases(void)
{
    cluster = cluster_start(2, 0, "cluster-databases 4\n");
    struct node *source = cluster->nodes[0], *target = cluster->nodes[1];
    port = node_port(source);
    node_expect(source, "OK", "SELECT 3");
    node_expect(target, "OK", "SELECT 3");
    node_expect(source, "OK", "SET {06S}key value");
    node_expect(target, "OK", "CLUSTER SETSLOT 0 IMPORTING %s", node_id(source));
    node_expect(source, "OK", "CLUSTER SETSLOT 0 MIGRATING %s", node_id(target));
    expect_done("-p %d fix slots-open --yes", port);
    node_expect(target, "value", "GET {06S}key");

    node_expect(target, "OK", "CLUSTER DELSLOTS 0");
    node_try(source, "CLUSTER DELSLOTS 0");
    expect_done("-p %d fix --yes", port);
    cluster_wait_ok(cluster, 20000);
    node_expect(target, "value", "GET {06S}key");
}

Test(console_peers, slots_are_repaired_with_all_databases, CASE_TEST)
{
    slots_are_repaired_with_all_databases();
}

Test(console_peers, slots_are_repaired_with_all_databases_valkey, LONG_TEST)
{
    choose_server("valkey");
    slots_are_repaired_with_all_databases();
}

static void save_and_restart(struct node *node)
{
    node_try(node, "SHUTDOWN SAVE");
    node_wait_exit(node, 20000);
    node_restart(node);
}

/* The write to an existing key gives the replica an additional key in database 0. */
Test(console_peers, writes_that_valkey_applies_to_the_wrong_database_are_not_lost, LONG_TEST)
{
    choose_server("valkey");
    cluster = cluster_start(1, 1, "cluster-databases 4\nrepl-diskless-sync-delay 0\n");
    struct node *primary = cluster->nodes[0], *replica = cluster->nodes[1];
    port = node_port(primary);
    node_expect(primary, "OK", "SELECT 3");
    node_expect(primary, "OK", "SET key old");
    wait_until(20000, node_in_sync(replica, primary));
    save_and_restart(replica);
    node_expect(primary, "OK", "SET key new");
    wait_until(20000, node_in_sync(replica, primary));
    if (node_integer(replica, "DBSIZE") == 0)
        cr_skip_test("this version of Valkey keeps the selected database");
    cr_expect_eq(slotctl("-p %d --yes failover %d", port, port), 1, "%s", slotctl_output);
    expect_done("-p %d backup %s/backup", port, scratch_folder());
    cr_expect(slotctl_printed("from primary"), "%s", slotctl_output);
    expect_done("-p %d --yes rolling --at %d --full-sync %d true", port, node_port(replica),
        node_port(replica));
    node_expect(replica, "0", "DBSIZE");
    expect_done("-p %d --yes rolling --no-restart --at %d true", port, node_port(replica));
    cr_expect(slotctl_printed("to the wrong database"), "%s", slotctl_output);

    /* If that replica takes over nevertheless, the former primary has the last correct copy. */
    node_expect(primary, "OK", "SET key newer");
    wait_until(20000, node_in_sync(replica, primary));
    save_and_restart(replica);
    node_expect(primary, "OK", "SET key newest");
    wait_until(20000, node_in_sync(replica, primary));
    node_expect(replica, "OK", "CLUSTER FAILOVER TAKEOVER");
    wait_until(20000, node_in_sync(primary, replica));
    cr_expect(wait_for(20000, slotctl_finds(scratch_printf("-p %d", port), "replica-has-more-keys",
                                  "warning", "1 key")),
        "%s", slotctl_output);
    slotctl("-p %d --yes fix", port);
    node_expect(primary, "OK", "READONLY");
    node_expect(primary, "newest", "GET key");
}

/* is_stray: the keys are on the node that doesn't own their slot. */
static void move_large_keys(bool is_stray)
{
    setenv("SERVER", "redis-server", 1);
    cluster = cluster_start(2, 0, "");
    struct node *source = cluster->nodes[is_stray], *target = cluster->nodes[!is_stray];
    if (is_stray)
        node_expect(source, "OK", "CLUSTER SETSLOT 0 IMPORTING %s", node_id(target));
    for (int key = 0; key < 40; key++) { /* the plan's sample has only the last ones */
        node_expect(source, "OK", "ASKING");
        node_text(source, "SETRANGE {06S}%d %d x", key, key < 12 ? 3000000 : 0);
    }
    node_expect(source, "OK", "CLUSTER SETSLOT 0 STABLE");
    const char *filler = cluster_find_key(cluster, source); /* these lower the node's average */
    node_text(source, "EVAL %s 1 %s",
        "for i = 1, 5000 do redis.call('SET', '{' .. KEYS[1] .. '}' .. i, i) end", filler);
    node_text(source, "SETRANGE %s 40000000 x", filler); /* a small source isn't measured */
    slotctl("-p %d --yes %s", node_port(source),
        is_stray ? "fix" : scratch_printf("reshard --to %d --range 0", node_port(target)));
    cr_assert_eq(node_integer(target, "DBSIZE"), 40, "%s", slotctl_output);
    const char *calls = strstr(node_text(source, "INFO commandstats"), "cmdstat_migrate:calls=");
    cr_expect_geq(atoi(strchr(calls, '=') + 1), 5);
}

Test(console_peers, large_keys_move_a_few_at_a_time, LONG_TEST)
{
    move_large_keys(false);
}

Test(console_peers, large_keys_return_to_their_owner_a_few_at_a_time, LONG_TEST)
{
    move_large_keys(true);
}

Test(console_peers, the_conflicts_of_all_databases_are_named, VARIANT_TEST)
{
    cluster = cluster_start(2, 0, "cluster-databases 4\n");
    struct node *source = cluster->nodes[0], *target = cluster->nodes[1];
    node_expect(source, "OK", "SET {06S}first old");
    node_expect(source, "OK", "SELECT 3");
    node_expect(source, "OK", "SET {06S}key old");
    node_expect(target, "OK", "CLUSTER SETSLOT 0 IMPORTING %s", node_id(source));
    node_expect(source, "OK", "CLUSTER SETSLOT 0 MIGRATING %s", node_id(target));
    node_expect(target, "OK", "ASKING");
    node_expect(target, "OK", "SET {06S}first new");
    node_expect(target, "OK", "SELECT 3");
    node_expect(target, "OK", "ASKING");
    node_expect(target, "OK", "SET {06S}key new");
    cr_expect_eq(slotctl("-p %d --yes fix", node_port(source)), 1, "%s", slotctl_output);
    cr_expect(slotctl_printed("values for \"{06S}first\", \"{06S}key\" in database 3") &&
                  slotctl_printed("SELECT its database, then DEL"),
        "%s", slotctl_output);
}

/* Slot 0 has one small key in database 0, and 40 of 10 KB in database 3. */
static void all_databases_count_toward_the_size_of_a_slot(void)
{
    cluster = cluster_start(2, 0, "cluster-databases 4\n");
    struct node *owner = cluster->nodes[0];
    node_expect(owner, "OK", "SET {06S}small x");
    node_expect(owner, "OK", "SELECT 3");
    for (int key = 0; key < 40; key++)
        node_expect(owner, "OK", "SET {06S}%d %s", key, scratch_printf("%010000d", key));
    node_expect(owner, "OK", "ACL SETUSER default -cluster|slot-stats"); /* it may tell sizes */
    json_t *result = slotctl_json(
        0, "-p %d -n rebalance --by bytes --weight %d=0", node_port(owner), node_port(owner));
    json_t *step = json_array_get(json_object_get(json_object_get(result, "plan"), "steps"), 0);
    json_int_t bytes = json_integer_value(json_object_get(step, "bytes"));
    cr_expect(bytes >= 400000 && bytes < 600000, "%s", slotctl_output);
    json_decref(result);
}

TEST_WITH_VALKEY(all_databases_count_toward_the_size_of_a_slot)

/* Sets the same keys in databases 0 and 3, with different values. */
static void fill_two_databases(struct node *node)
{
    for (int database = 0; database < 4; database += 3) {
        node_expect(node, "OK", "SELECT %d", database);
        for (int key = 0; key < 500; key++)
            client_queue(node_client(node), "SET key:%d %d", key, database);
        client_expect_success(node_client(node), 500);
    }
}

static void expect_two_databases(struct cluster *copy)
{
    for (int database = 0; database < 4; database += 3) {
        for (int i = 0; i < copy->count; i++)
            node_expect(copy->nodes[i], "OK", "SELECT %d", database);
        cr_expect_eq(cluster_count_keys(copy), 500, "database %d", database);
        for (int key = 0; key < 500; key += 50) {
            const char *name = scratch_printf("key:%d", key);
            struct node *owner = cluster_owner_of_slot(copy, slot_of_key(bytes_of(name)));
            node_expect(owner, scratch_printf("%d", database), "GET %s", name);
        }
    }
}

Test(console_peers, import_reads_a_source_whose_nodes_differ_in_their_databases, CASE_TEST)
{
    static const char config[] = "cluster-databases 4\ncluster-announce-ip 127.0.0.1\n";
    cluster = cluster_start(1, 0, config);
    struct node *small = cluster_add_node(cluster, NULL);
    node_add_config(small, "cluster-databases 1\n");
    node_kill(small);
    node_restart(small);
    cluster_meet_node(cluster, small);
    cluster_wait_ok(cluster, 20000);
    cr_assert_eq(slotctl("-p %d --yes reshard --to %d --range 0", cluster_first_port(cluster),
                     node_port(small)),
        0, "%s", slotctl_output);
    fill_two_databases(cluster->nodes[0]);
    struct cluster *copy = cluster_start(1, 0, config);
    cr_expect_eq(slotctl("-p %d --yes import 127.0.0.1:%d", cluster_first_port(copy),
                     cluster_first_port(cluster)),
        0, "%s", slotctl_output);
    expect_two_databases(copy);
}

static void all_databases_are_copied(void)
{
    const char *folder = scratch_path("backup");
    static const char config[] = "cluster-databases 4\nrepl-diskless-sync-delay 0\n";
    struct node *old = node_start(""), *one = node_start_owner("");
    struct cluster *first = cluster_start(2, 0, "%s", config);
    struct cluster *second = cluster_start(3, 0, "%s", config);
    struct cluster *third = cluster_start(2, 0, "%s", config);
    fill_two_databases(old);
    expect_done("-p %d --yes import %s", cluster_first_port(first), node_address(old));
    expect_two_databases(first);
    expect_done(
        "-p %d --yes import %s --match key:7", cluster_first_port(first), node_address(old));
    cr_expect(slotctl_printed("(key:7, key:7 in database 3)"), "%s", slotctl_output);
    expect_done("-p %d --yes import %s", cluster_first_port(third), node_address(first->nodes[0]));
    expect_two_databases(third);

    slotctl_wait_clean(first);
    expect_done("-p %d backup %s", cluster_first_port(first), folder);
    expect_done("-p %d --yes restore %s", cluster_first_port(second), folder);
    expect_two_databases(second);
    cr_expect_eq(slotctl("-p %d --yes restore %s", cluster_first_port(second), folder), 1);
    cr_expect(
        slotctl_printed("1,000 of the keys already exist in the cluster"), "%s", slotctl_output);

    cr_expect_eq(slotctl("-p %d --yes restore %s", node_port(one), folder), 1);
    cr_expect(slotctl_printed("500 keys in database 3"), "%s", slotctl_output);
    node_expect(one, "0", "DBSIZE");
    expect_done("-p %d --yes restore %s --from-database 3", node_port(one), folder);
    node_expect(one, "500", "DBSIZE");
    node_expect(one, "3", "GET key:7");
}

TEST_WITH_VALKEY(all_databases_are_copied)
