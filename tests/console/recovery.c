/* Primaries are killed, and an operator does literally what `slotctl check` and `fix` advise.
 * Afterwards no key is missing that any node still had.
 *
 * The three shards of each cluster differ in what their primary saves, and in how much of its data
 * their replica has. With EVERY_CASE=1, the first three tests play all combinations. */
#include "tests/support/bad_host.h"
#include "tests/support/dashboard.h"
#include "tests/support/expect_finding.h"
#include "tests/support/file.h"
#include "tests/support/scratch.h"
#include "tests/support/slotctl.h"
#include "tests/support/wait.h"
#include <signal.h>
#include <string.h>
#include <sys/wait.h>

TestSuite(console_recovery, .init = nodes_begin, .fini = nodes_end, .timeout = 3600);

enum { SHARDS = 3, KEYS = 900, MORE_KEYS = 600 };

enum saving { SAVES_NOTHING, SAVES_RDB, SAVES_AOF, SAVINGS };
enum copy { COPY_FULL, COPY_OLD, COPY_NONE, COPY_UNREADABLE, COPIES };

struct shard {
    struct node *primary, *replica;
    enum saving saving;
    enum copy copy;
    const redisReply *keys; /* names that some node has in memory or on disk; NULL: none */
    bool is_down;
    const char *backup; /* a copy of the primary's RDB file; NULL: none was advised */
};

static struct cluster *cluster;
static struct shard shards[SHARDS];

/* --- before the fault --- */

/* The keys that the primary has now must survive. */
static void note_keys(struct shard *shard)
{
    shard->keys = client_command(node_client(shard->primary), "KEYS *");
    cr_assert(shard->keys != NULL && shard->keys->elements > 0);
}

/* The append-only file is enabled without CONFIG REWRITE: a plain restart would not load it. */
static void save_data(struct shard *shard)
{
    struct node *primary = shard->primary;
    if (shard->saving == SAVES_RDB) {
        node_expect(primary, "OK", "CONFIG SET save %s", "3600 1000000");
        wait_until(20000, strcmp(node_text(primary, "SAVE"), "OK") == 0);
        node_expect(primary, "OK", "CONFIG REWRITE");
    } else if (shard->saving == SAVES_AOF) {
        /* With everysec, Redis postpones writes to the file while a slow fsync runs. */
        node_expect(primary, "OK", "CONFIG SET appendfsync no appendonly yes");
        node_wait_aof_rewrite(primary);
    }
}

/* The primary sends no more data. */
static void cut_replica_off(struct shard *shard)
{
    node_expect(shard->primary, "OK", "ACL SETUSER default -psync -sync");
    node_expect(shard->primary, "*", "CLIENT KILL TYPE replica");
    if (shard->copy == COPY_NONE) { /* it has been restarted, and saves nothing */
        node_kill(shard->replica);
        node_restart(shard->replica);
    }
    wait_until(20000, node_info_is(shard->replica, "master_link_status", "down"));
}

/* The new replica is Redis 7.0, which can't read the RDB files of later servers. */
static void replace_replica_by_old_server(struct shard *shard)
{
    const char *id = node_id(shard->replica);
    if (server_is_slotd())
        node_expect(shard->primary, "OK", "CONFIG SET rdb-format valkey");
    /* Without a delay, its attempts would keep a child process running, so that SAVE fails. */
    node_expect(shard->primary, "OK", "CONFIG SET repl-diskless-sync-delay 1");
    struct node *old_server = cluster_add_node(cluster, "redis-server");
    cluster_meet_node(cluster, old_server);
    node_kill(shard->replica);
    for (int i = 0; i < cluster->count; i++)
        if (node_runs(cluster->nodes[i]))
            node_try(cluster->nodes[i], "CLUSTER FORGET %s", id);
    shard->replica = old_server;
    wait_until(20000,
        strcmp(node_text(shard->replica, "CLUSTER REPLICATE %s", node_id(shard->primary)), "OK") ==
            0);
}

/* The shards get the combinations from `first` on, `step` apart. Twelve in a row are all of them. */
static void prepare(int first, int step)
{
    cluster = cluster_start(SHARDS, 1,
        "cluster-node-timeout 1000\ncluster-replica-no-failover yes\n"
        "cluster-allow-replica-migration no\nrepl-diskless-sync-delay 0\n");
    cluster_fill(cluster, "first:", KEYS);
    for (int i = 0; i < SHARDS; i++) {
        struct shard *shard = &shards[i];
        *shard = (struct shard){ .primary = cluster->nodes[i],
            .replica = cluster->nodes[SHARDS + i],
            .saving = (enum saving)((first + i * step) % SAVINGS),
            .copy = (enum copy)((first + i * step) % COPIES) };
        wait_until(20000, node_in_sync(shard->replica, shard->primary));
        if (shard->copy == COPY_UNREADABLE)
            replace_replica_by_old_server(shard);
        if (shard->copy == COPY_OLD)
            note_keys(shard);
        if (shard->copy == COPY_OLD || shard->copy == COPY_NONE)
            cut_replica_off(shard);
    }
    cluster_fill(cluster, "saved:", MORE_KEYS); /* an RDB file is newer than an outdated replica */
    for (struct shard *shard = shards; shard < shards + SHARDS; shard++) {
        save_data(shard);
        if (shard->saving == SAVES_RDB)
            note_keys(shard);
    }
}

static void fail(int primaries)
{
    cluster_fill(cluster, "second:", MORE_KEYS);
    for (int i = 0; i < SHARDS; i++) {
        struct shard *shard = &shards[i];
        if (shard->copy == COPY_FULL)
            wait_until(20000, node_in_sync(shard->replica, shard->primary));
        if (shard->saving == SAVES_AOF || shard->copy == COPY_FULL || i >= primaries)
            note_keys(shard);
    }
    for (int i = 0; i < primaries; i++) {
        node_kill(shards[i].primary);
        shards[i].is_down = true;
    }
    for (int i = 0; i < primaries; i++)
        wait_until(20000, !strstr(cluster_nodes_line(shards[i].replica, shards[i].primary), "ok") &&
                              (cluster_sees(shards[i].replica, shards[i].primary, "fail?") ||
                                  cluster_sees(shards[i].replica, shards[i].primary, "fail")));
}

/* --- the operator --- */

static void start_again(struct shard *shard, const char *advice)
{
    if (strstr(advice, "again with appendonly yes") != NULL ||
        (shard->saving == SAVES_AOF && strstr(advice, "with appendonly yes if it was") != NULL))
        node_add_config(shard->primary, "appendonly yes\n");
    node_restart(shard->primary);
    shard->is_down = false;
}

/* Runs the advised command as it is printed. If that asks for --accept-loss, adds the option for
 * these slots alone. */
static void fix(const char *advice, const json_t *finding)
{
    const char *command = strstr(advice, "slotctl -h"),
               *slots = slotctl_json_text(finding, "slots");
    cr_assert_not_null(command, "%s", advice);
    command += strlen("slotctl ");
    slotctl("%s --yes", command);
    if (slotctl_printed(scratch_printf("--accept-loss %s", slots)))
        slotctl("%s --yes --accept-loss %s", command, slots);
}

/* Does what the advice says for this shard. */
static void follow(struct shard *shard, const json_t *finding)
{
    const char *advice = slotctl_json_text(finding, "repair");
    const char *name = scratch_printf("%d", node_port(shard->primary));
    const char *start = scratch_printf("start %s again", name);
    const char *if_aof = scratch_printf("if %s was writing an append-only file", name);
    fprintf(stderr, "%s\n", advice);
    if (strncmp(advice, "wait", 4) == 0)
        return;
    const char *backup = strstr(advice, "can later add missing keys");
    const char *copy = strstr(advice, scratch_printf("files of %s", name));
    if (backup != NULL && copy != NULL && copy < backup && shard->saving == SAVES_RDB) {
        shard->backup = scratch_path(scratch_printf("%s.rdb", name));
        cr_assert_eq(shell_run(SLOTCTL_LIMIT_MS, NULL, "cp %s %s",
                         node_path(shard->primary, "dump.rdb"), shard->backup),
            0);
    }
    const char *way = backup != NULL ? strstr(backup, ". Then ") + strlen(". Then ") : advice;
    if (strncmp(way, start, strlen(start)) == 0 ||
        (strstr(advice, if_aof) != NULL && shard->saving == SAVES_AOF))
        start_again(shard, advice);
    else
        fix(advice, finding);
}

static bool follow_all(void)
{
    slotctl("--json -p %d check", node_port(shards[0].replica));
    json_t *check = json_loads(slotctl_output, 0, NULL), *finding;
    size_t i;
    bool done = true;
    cr_assert_not_null(json_object_get(check, "findings"), "%s", slotctl_output);
    json_array_foreach(json_object_get(check, "findings"), i, finding)
    {
        if (strcmp(slotctl_json_text(finding, "kind"), "slots-not-served") != 0)
            continue;
        done = false;
        for (int s = 0; s < SHARDS; s++)
            if (atoi(slotctl_json_text(finding, "node")) == node_port(shards[s].primary) &&
                shards[s].is_down)
                follow(&shards[s], finding);
    }
    json_decref(check);
    return done;
}

/* Whether one of the two nodes follows the other, as far as it can. Offsets don't tell: after a
 * full synchronization, those of Redis 8.0 may differ. */
static bool has_settled(const struct shard *shard)
{
    if (shard->copy == COPY_UNREADABLE)
        return strstr(node_text(shard->primary, "CLUSTER INFO"), "cluster_state:ok") != NULL;
    return node_info_is(shard->replica, "master_link_status", "up") ||
           node_info_is(shard->primary, "master_link_status", "up");
}

/* These would restart or reset a node that may have the last copy. They give the advice of `check`
 * instead, with the number of keys that each replica has. */
static void expect_maintenance_to_be_refused(void)
{
    int port = node_port(shards[0].replica);
    struct node *spare = cluster_add_node(cluster, NULL);
    const char *lines[] = { "rolling false",
        scratch_printf("replace %d %s", port, node_address(spare)),
        scratch_printf("replace %d %s", node_port(shards[0].primary), node_address(spare)),
        scratch_printf("remove %d", port) };
    for (size_t i = 0; i < sizeof lines / sizeof *lines; i++) {
        cr_expect_eq(
            slotctl("-p %d --dry-run %s", port, lines[i]), 1, "%s: %s", lines[i], slotctl_output);
        for (const struct shard *shard = shards; shard < shards + SHARDS && shard->is_down;
            shard++) {
            const char *has = scratch_printf("%d has %d ", node_port(shard->replica),
                (int)node_integer(shard->replica, "DBSIZE"));
            cr_expect(
                slotctl_printed(scratch_printf("start %d again", node_port(shard->primary))) &&
                    slotctl_printed(has),
                "%s: no \"%s\" in %s", lines[i], has, slotctl_output);
        }
    }
    node_kill(spare);
}

static int count_missing(struct node *owner, const redisReply *keys)
{
    int missing = 0;
    for (size_t i = 0; keys != NULL && i < keys->elements; i++) {
        const char *key = keys->element[i]->str, *value;
        wait_until(60000, strstr(value = node_text(owner, "GET %s", key), "-CLUSTERDOWN") == NULL);
        missing += strcmp(value, scratch_printf("value-of-%s", key)) != 0;
    }
    return missing;
}

static void recover(int first, int primaries)
{
    prepare(first, 1);
    fail(primaries);
    expect_maintenance_to_be_refused();
    wait_until(60000, follow_all());
    for (int i = 0; i < SHARDS; i++) {
        node_try(shards[i].primary, "ACL SETUSER default +@all");
        if (shards[i].is_down)
            start_again(&shards[i], "");
    }
    for (int i = 0; i < SHARDS; i++) {
        wait_until(60000, has_settled(&shards[i]));
        if (shards[i].backup != NULL && shards[i].copy == COPY_OLD)
            wait_until(60000, slotctl("-p %d --yes restore %s --missing",
                                  node_port(shards[i].replica), shards[i].backup) == 0);
        struct node *owner =
            node_has_role(shards[i].primary, "master") ? shards[i].primary : shards[i].replica;
        cr_expect_eq(count_missing(owner, shards[i].keys), 0, "combination %d", first + i);
    }
}

static void recover_some_or_all(int first, int primaries)
{
    if (getenv("EVERY_CASE") == NULL) {
        recover(first, primaries);
        return;
    }
    for (first = 0; first < SAVINGS * COPIES; first += primaries) {
        recover(first, primaries);
        nodes_end();
        nodes_begin();
    }
}

/* With fewer primaries lost, the others elect a replica, or would. */
Test(console_recovery, most_primaries_are_lost, VARIANT_TEST)
{
    recover_some_or_all(0, 2);
}

Test(console_recovery, all_primaries_are_lost, LONG_TEST)
{
    recover_some_or_all(9, 3);
}

Test(console_recovery, one_primary_is_lost, LONG_TEST)
{
    recover_some_or_all(8, 1);
}

Test(console_recovery, one_primary_that_saves_nothing_is_lost, LONG_TEST)
{
    recover(0, 1);
}

/* Whoever starts the two primaries again loses both shards. */
static void fix_promotes_the_replicas_of_primaries_that_save_nothing(void)
{
    prepare(0, 0);
    int port = node_port(shards[2].primary);
    fail(2);
    expect_found(port, "slots-not-served", "problem", "are not served");
    for (int i = 0; i < 2; i++)
        cr_expect(slotctl_printed(scratch_printf("et %d take over before you start %d",
                      node_port(shards[i].replica), node_port(shards[i].primary))),
            "%s", slotctl_output);
    /* Only a console that was running knows that they had no append-only file. */
    cr_expect(slotctl("-p %d --yes fix", port) == 1 && slotctl_printed("--accept-loss 0-5460"),
        "%s", slotctl_output);
    slotctl("-p %d --yes fix --accept-loss 0-10921", port);
    for (int i = 0; i < 2; i++) {
        cr_assert(node_has_role(shards[i].replica, "master"), "%s", slotctl_output);
        start_again(&shards[i], "");
        wait_until(60000, has_settled(&shards[i]));
        cr_expect_eq(count_missing(shards[i].replica, shards[i].keys), 0);
    }
}
TEST_BOTH(console_recovery, fix_promotes_the_replicas_of_primaries_that_save_nothing, CASE_TEST)

Test(console_recovery, all_primaries_of_redis_are_lost, LONG_TEST)
{
    setenv("SERVER", "redis-server", 1);
    recover(4, 3);
}

Test(console_recovery, most_primaries_of_valkey_are_lost, LONG_TEST)
{
    setenv("SERVER", "build/peers/valkey/server", 1);
    recover(8, 2);
}

Test(console_recovery, a_valkey_primary_with_an_unreadable_format_is_lost, LONG_TEST)
{
    setenv("SERVER", node_find_peer("valkey"), 1);
    recover(11, 1);
}

/* The password of the primary was changed with CONFIG SET, so it is back with the old one, and
 * without its keys. The repair of the replica's login would let it copy that. */
Test(console_recovery, a_replica_with_the_last_copy_is_not_repaired)
{
    setenv("SERVER", "redis-server", 1);
    cluster = cluster_start(3, 1, "cluster-node-timeout 60000\nrepl-diskless-sync-delay 0\n");
    struct node *primary = cluster->nodes[0], *replica = cluster_replica_of(cluster, primary);
    int port = node_port(replica);
    cluster_fill(cluster, "k", KEYS);
    wait_until(20000, node_in_sync(replica, primary));
    node_expect(replica, "OK", "CONFIG SET masterauth new");
    node_kill(primary);
    node_restart(primary);
    cr_expect_eq(slotctl("-p %d --yes remove %d", port, port), 1, "%s", slotctl_output);
    cr_expect_eq(slotctl("-p %d --dry-run rolling true", port), 1, "%s", slotctl_output);
    struct node *target = node_start_owner("");
    bad_host_begin((struct bad_host){ .failing = "writev *keyspace*", .failures = 1 });
    slotctl("-p %d --yes import %s", node_port(target), node_address(replica));
    bad_host_end();
    cr_expect(slotctl_printed("only copy of keys that its primary lacks"), "%s", slotctl_output);
    struct node *spare = cluster_add_node(cluster, NULL);
    cr_expect_eq(slotctl("-p %d --yes replace %d %s", port, port, node_address(spare)), 1, "%s",
        slotctl_output);
    cr_expect_null(strstr(node_text(primary, "CLUSTER NODES"), node_id(spare)));
    node_kill(spare);
    slotctl("-p %d --yes fix", port);
    expect_found(port, "last-copy", "problem", "will delete its keys as soon as it synchronizes");
    const char *advised = scratch_printf("-p %d failover %d --takeover", port, port);
    cr_assert(slotctl_printed(advised), "%s", slotctl_output);
    cr_expect_eq(slotctl("--yes %s", advised), 0, "%s", slotctl_output);
    cluster_wait_ok(cluster, 60000);
    cr_expect_eq(cluster_count_wrong(cluster, "k", KEYS), 0);
}

/* The same, but clients have written more keys to the primary than it had. */
Test(console_recovery, the_last_copy_is_added_to_a_primary_with_new_keys, LONG_TEST)
{
    setenv("SERVER", "redis-server", 1);
    cluster = cluster_start(1, 1, "cluster-node-timeout 60000\nrepl-diskless-sync-delay 0\n");
    struct node *primary = cluster->nodes[0], *replica = cluster->nodes[1];
    int port = node_port(replica);
    cluster_fill(cluster, "old", MORE_KEYS);
    wait_until(20000, node_in_sync(replica, primary));
    node_expect(replica, "OK", "CONFIG SET masterauth new");
    node_kill(primary);
    unlink(node_path(primary, "dump.rdb"));
    node_restart(primary);
    wait_until(20000, strstr(node_text(primary, "CLUSTER INFO"), "cluster_state:ok") != NULL);
    cluster_fill(cluster, "new", KEYS);
    slotctl("-p %d --yes fix", port);
    expect_found(port, "last-copy", "problem", "lost writes in a restart");
    cr_assert(slotctl_printed("copy its RDB file") && slotctl_printed("so keep the copy"), "%s",
        slotctl_output);
    node_expect(replica, "OK", "SAVE");
    cr_expect_eq(slotctl("-p %d --yes restore %s --missing", port, node_path(replica, "dump.rdb")),
        0, "%s", slotctl_output);
    node_kill(replica);
    node_restart(replica);
    wait_until(20000, node_in_sync(replica, primary));
    cr_expect_eq(node_integer(replica, "DBSIZE"), KEYS + MORE_KEYS);
}

/* The replica still has the keys at the first poll, but not when the finding would count. */
Test(console_recovery, check_notices_that_the_last_copy_is_deleted_while_it_runs, CASE_TEST)
{
    setenv("SERVER", "redis-server", 1);
    cluster = cluster_start(
        1, 1, "cluster-node-timeout 60000\nrepl-diskless-sync-delay 0\nappendonly yes\n");
    struct node *primary = cluster->nodes[0], *replica = cluster->nodes[1];
    const char *output = scratch_path("check");
    cluster_fill(cluster, "k", KEYS);
    slotctl_wait_clean(cluster);
    node_expect(replica, "OK", "CONFIG SET masterauth new");
    node_kill(primary);
    folder_remove(node_path(primary, "appendonlydir"));
    node_restart(primary);
    wait_until(20000, strstr(node_text(primary, "CLUSTER INFO"), "cluster_state:ok") != NULL);
    pid_t pid = slotctl_start(output, scratch_printf("-p %d check", node_port(primary)));
    wait_until(20000, strstr(node_text(primary, "INFO commandstats"), "countkeysinslot") != NULL ||
                          slotctl_has_ended(pid));
    node_expect(replica, "OK", "CONFIG SET masterauth %s", "");
    waitpid(pid, NULL, 0);
    const char *text = file_read(output, NULL);
    cr_expect(strstr(text, "has lost") != NULL || strstr(text, "will delete its keys") != NULL,
        "%s", text);
}

/* Nothing has seen its former primary, so the replication IDs don't show whose keys it has. */
Test(console_recovery, a_replica_with_the_keys_of_another_shard_is_no_last_copy, VARIANT_TEST)
{
    cluster =
        cluster_start(3, 1, "cluster-node-timeout 1000\ncluster-allow-replica-migration no\n");
    struct node *former = cluster->nodes[0], *primary = cluster->nodes[1],
                *moved = cluster->nodes[3];
    int port = node_port(moved);
    cluster_fill(cluster, "{06S}", KEYS);
    wait_until(20000, node_in_sync(moved, former));
    node_expect(moved, "OK", "CONFIG SET masteruser nobody masterauth wrong");
    node_expect(moved, "OK", "CLUSTER REPLICATE %s", node_id(primary));
    wait_until(20000, cluster_sees(primary, moved, "slave"));
    node_kill(former);
    wait_until(20000, cluster_sees(primary, former, "fail"));
    slotctl("-p %d check", port);
    cr_expect(slotctl_printed(scratch_printf("run SAVE on %d (900 keys", port)) &&
                  !slotctl_printed("--takeover"),
        "%s", slotctl_output);
    cr_expect_eq(
        slotctl("-p %d --yes failover %d --takeover", port, port), 1, "%s", slotctl_output);
    cr_expect(slotctl_printed("in the slots of other shards"), "%s", slotctl_output);
}

Test(console_recovery, the_dashboard_advises_a_takeover_before_a_restart, LONG_TEST)
{
    cluster = cluster_start(1, 1, "cluster-node-timeout 1000\nrepl-diskless-sync-delay 0\n");
    struct node *primary = cluster->nodes[0], *replica = cluster->nodes[1];
    int port = node_port(replica);
    cluster_fill(cluster, "k", KEYS);
    wait_until(20000, node_in_sync(replica, primary));
    struct terminal *terminal = terminal_start(200, 24, "", "%s -p %d", console_path(), port);
    terminal_wait(terminal, SHOW_MS, "900 keys");
    node_kill(primary);
    terminal_wait(terminal, SHOW_MS, "are not served");
    press(terminal, "Enter", scratch_printf("et %d take over before you start", port));
    terminal_wait(terminal, SHOW_MS, "has 900 of 900 keys");
    terminal_end(terminal);
}

/* Each plan is safe when it is made, and runs after the primary has failed or returned. */
Test(console_recovery, a_plan_is_checked_again_when_it_runs)
{
    cluster = cluster_start(3, 1, "cluster-replica-no-failover yes\nappendonly yes\n");
    struct node *primary = cluster->nodes[0], *replica = cluster_replica_of(cluster, primary);
    cluster_fill(cluster, "k", KEYS);
    wait_until(20000, node_in_sync(replica, primary));
    long long keys = node_integer(replica, "DBSIZE");
    int port = node_port(cluster->nodes[1]);
    slotctl_hold(scratch_printf("-p %d remove %d", port, node_port(replica)));
    node_kill(primary);
    cr_expect(
        slotctl_release() == 1 && slotctl_printed("may have the only copy"), "%s", slotctl_output);
    cr_expect_eq(node_integer(replica, "DBSIZE"), keys);

    slotctl_hold(scratch_printf("-p %d failover %d --takeover", port, node_port(replica)));
    node_restart(primary);
    wait_until(20000, node_in_sync(replica, primary));
    cr_expect(slotctl_release() == 1 && slotctl_printed("is back"), "%s", slotctl_output);
    cr_expect(node_has_role(replica, "slave"));
}

Test(console_recovery, a_takeover_succeeds_if_its_replica_has_been_elected_meanwhile, VARIANT_TEST)
{
    cluster = cluster_start(3, 1, "cluster-replica-no-failover yes\n");
    struct node *primary = cluster->nodes[0], *replica = cluster_replica_of(cluster, primary);
    cluster_fill(cluster, "k", KEYS);
    wait_until(20000, node_in_sync(replica, primary));
    node_kill(primary);
    slotctl_hold(scratch_printf(
        "-p %d failover %d --force", node_port(cluster->nodes[1]), node_port(replica)));
    node_expect(replica, "OK", "CONFIG SET cluster-replica-no-failover no");
    wait_until(20000, node_has_role(replica, "master"));
    cr_expect(
        slotctl_release() == 0 && slotctl_printed("elected in the meantime"), "%s", slotctl_output);
}

Test(console_recovery, a_replica_that_may_not_take_over_does_not_protect_the_keys, VARIANT_TEST)
{
    cluster = cluster_start(1, 1,
        "cluster-node-timeout 60000\ncluster-replica-no-failover yes\n"
        "maxmemory-policy noeviction\n");
    struct node *primary = cluster->nodes[0], *replica = cluster->nodes[1];
    int port = node_port(replica);
    cluster_fill(cluster, "k", KEYS);
    wait_until(20000, node_in_sync(replica, primary));
    expect_found(port, "nothing-saved", "warning", "would lose 900 keys");
    node_kill(primary);
    node_restart(primary);
    expect_found(port, "last-copy", "problem", "has 900 keys");
    cr_expect(slotctl_printed("synchronizes by itself"), "%s", slotctl_output);
}

Test(console_recovery, deletions_around_a_restart_are_not_undone, VARIANT_TEST)
{
    cluster =
        cluster_start(1, 1, "cluster-node-timeout 60000\nappendonly yes\nappendfsync always\n");
    struct node *primary = cluster->nodes[0], *replica = cluster->nodes[1];
    int port = node_port(primary);
    cluster_fill(cluster, "k", KEYS);
    wait_until(20000, node_in_sync(replica, primary));
    slotctl("-p %d check", port);
    node_expect(replica, "OK", "CONFIG SET masterauth wrong");
    node_expect(primary, "1", "CLIENT KILL TYPE replica");
    node_expect(primary, "OK", "SET newer 1");
    node_kill(primary);
    node_restart(primary);
    wait_until(20000, strstr(node_text(primary, "CLUSTER INFO"), "cluster_state:ok") != NULL);
    node_expect(primary, "OK", "FLUSHALL");
    expect_found(port, "last-copy", "problem", "has 900 keys");
    cr_expect(slotctl_printed("reaches the replica's offset") && !slotctl_printed("--takeover"),
        "%s", slotctl_output);
}

/* A new slotctl doesn't know whether the primary will come back empty. So it advises stopping the
 * election only while a sibling has more keys. */
Test(console_recovery, the_election_of_an_outdated_replica_is_announced, CASE_TEST)
{
    static const char stop[] = "CONFIG SET cluster-replica-no-failover yes";
    setenv("SERVER", "redis-server", 1);
    cluster = cluster_start(3, 1, "cluster-node-timeout 60000\nrepl-diskless-sync-delay 0\n");
    struct node *primary = cluster->nodes[0], *replica = cluster_replica_of(cluster, primary),
                *sibling = cluster_replica_of(cluster, cluster->nodes[1]);
    int port = node_port(cluster->nodes[1]);
    node_expect(sibling, "OK", "CONFIG SET cluster-replica-no-failover yes");
    node_expect(sibling, "OK", "CLUSTER REPLICATE %s", node_id(primary));
    cluster_fill(cluster, "{06S}first:", 30);
    wait_until(20000, node_in_sync(replica, primary));
    node_expect(replica, "OK", "CONFIG SET masteruser nobody masterauth wrong");
    node_expect(replica, "1", "CLIENT KILL TYPE master");
    cluster_fill(cluster, "{06S}second:", 70);
    wait_until(20000, node_in_sync(sibling, primary));
    slotctl("-p %d status", port);
    node_kill(primary);
    wait_until(20000, slotctl("-p %d check", port) != 0 && slotctl_printed(stop));
    cr_expect(slotctl_printed("may be elected at any moment") && slotctl_printed("has 30 of"), "%s",
        slotctl_output);
    node_kill(sibling);
    slotctl("-p %d check", port);
    cr_expect(slotctl_printed("keep it from being restarted") && !slotctl_printed(stop), "%s",
        slotctl_output);
}

/* The replica that was in sync has failed with its primary. */
Test(console_recovery, an_outdated_replica_takes_over_only_if_the_loss_is_accepted)
{
    cluster = cluster_start(
        1, 2, "cluster-node-timeout 1000\nappendonly yes\nrepl-diskless-sync-delay 0\n");
    struct node *primary = cluster->nodes[0], *behind = cluster->nodes[1],
                *ahead = cluster->nodes[2];
    int port = node_port(behind);
    cluster_fill(cluster, "first:", KEYS);
    wait_until(20000, node_in_sync(behind, primary));
    node_expect(behind, "OK", "CONFIG SET masteruser nobody masterauth wrong");
    node_expect(behind, "1", "CLIENT KILL TYPE master");
    cluster_fill(cluster, "second:", MORE_KEYS);
    wait_until(20000, node_in_sync(ahead, primary));
    slotctl("-p %d status", port);
    node_kill(ahead);
    node_kill(primary);
    cr_expect_eq(
        slotctl("-p %d --yes replace %d %s", port, node_port(primary), node_address(behind)), 1);
    cr_expect(slotctl_printed("Recover its shard before"), "%s", slotctl_output);
    const char *failover = scratch_printf("failover %d --takeover", port);
    cr_assert_eq(slotctl("-p %d --yes %s", port, failover), 1, "%s", slotctl_output);
    cr_expect(slotctl_printed("has 900 of") && slotctl_printed("seen with 1,500 keys") &&
                  slotctl_printed(scratch_printf("%s --accept-loss", failover)),
        "%s", slotctl_output);
    cr_expect(slotctl_printed("accepts all of the following") && slotctl_printed("may have more"),
        "%s", slotctl_output);

    struct terminal *terminal = terminal_start(160, 24, "", "%s -p %d", console_path(), port);
    terminal_wait(terminal, SHOW_MS, "was last seen");
    press(terminal, ":", ":");
    enter(terminal, failover, "Accept the loss");
    terminal_resize(terminal, 40, 10);
    terminal_wait(terminal, SHOW_MS, "PgDn more");
    terminal_wait(terminal, SHOW_MS, "that is down may have more");
    terminal_end(terminal);

    /* A command that the dashboard runs connects to the one node that answers. */
    terminal = terminal_start(160, 24, "", "%s -p %d", console_path(), port);
    terminal_wait(terminal, SHOW_MS, "was last seen");
    press(terminal, ":", ":");
    enter(terminal, scratch_printf("%s --accept-loss", failover), "Run this plan?");
    terminal_end(terminal);

    cr_expect_eq(slotctl("-p %d --yes %s --accept-loss", port, failover), 0, "%s", slotctl_output);
    cr_expect(node_has_role(behind, "master"));
}

Test(
    console_recovery, a_disconnected_replica_is_promoted_only_if_the_loss_is_accepted, VARIANT_TEST)
{
    cluster = cluster_start(1, 1, "appendonly yes\nrepl-diskless-sync-delay 0\n");
    struct node *primary = cluster->nodes[0], *replica = cluster->nodes[1];
    int port = node_port(replica);
    const char *failover = scratch_printf("failover %d --takeover", port);
    node_expect(primary, "OK", "SET first 1");
    wait_until(20000, node_in_sync(replica, primary));
    node_expect(replica, "OK", "CONFIG SET masteruser nobody masterauth wrong");
    node_expect(replica, "1", "CLIENT KILL TYPE master");
    node_expect(primary, "OK", "SET second 2");
    for (int is_down = 0; is_down < 2; is_down++) {
        if (is_down)
            node_kill(primary);
        cr_assert_eq(slotctl("-p %d --yes %s", port, failover), 1, "%s", slotctl_output);
        cr_expect(slotctl_printed("has 1 of") && slotctl_printed("more recent writes to") &&
                      slotctl_printed("add --accept-loss"),
            "%s", slotctl_output);
    }
    struct terminal *terminal = terminal_start(160, 24, "", "%s -p %d", console_path(), port);
    terminal_wait(terminal, SHOW_MS, "was last seen");
    press(terminal, ":", ":");
    enter(terminal, failover, "Accept the loss");
    terminal_end(terminal);
    cr_expect_eq(slotctl("-p %d --yes %s --accept-loss", port, failover), 0, "%s", slotctl_output);
    cr_expect(node_has_role(replica, "master"));
}

/* A frozen replica counts the time without a connection only from when it continues. */
Test(console_recovery, a_stalled_replica_is_promoted_only_if_the_loss_is_accepted, VARIANT_TEST)
{
    cluster = cluster_start(
        2, 1, "appendonly yes\nrepl-diskless-sync-delay 0\ncluster-replica-no-failover yes\n");
    struct node *primary = cluster->nodes[0], *other = cluster->nodes[1],
                *replica = cluster->nodes[2];
    const char *failover =
        scratch_printf("-p %d --yes failover %d --takeover", node_port(other), node_port(replica));
    node_expect(primary, "OK", "SET {b}first 1");
    wait_until(20000, node_in_sync(replica, primary));
    node_expect(replica, "OK", "CLIENT PAUSE 600000 WRITE");
    cluster_fill(cluster, "{b}", 1000);
    setenv("XDG_STATE_HOME", scratch_path("first"), 1);
    cr_assert_eq(slotctl("%s", failover), 1, "%s", slotctl_output);
    cr_expect(slotctl_printed("add --accept-loss"), "%s", slotctl_output);

    node_expect(replica, "OK", "CLIENT UNPAUSE");
    wait_until(20000, node_in_sync(replica, primary));
    node_pause(replica);
    node_expect(primary, "1", "CLIENT KILL TYPE replica");
    node_expect(primary, "OK", "SET {b}second 2");
    const char *offset =
        scratch_printf("replication-offset, %s,", node_info(primary, "master_repl_offset"));
    wait_until(20000, strstr(node_text(other, "CLUSTER SHARDS"), offset) != NULL);
    node_kill(primary);
    node_resume(replica);
    setenv("XDG_STATE_HOME", scratch_path("second"), 1);
    wait_until(20000, !cluster_sees(other, replica, "fail") &&
                          node_info_is(replica, "master_link_status", "down"));
    cr_assert_eq(slotctl("%s", failover), 1, "%s", slotctl_output);
    cr_expect(slotctl_printed("add --accept-loss"), "%s", slotctl_output);
}

Test(console_recovery, the_only_node_gets_its_slots_back)
{
    struct node *node = node_start_owner("%s", "");
    node_expect(node, "OK", "SET foo bar");
    node_expect(node, "OK", "CLUSTER DELSLOTS 5 12182");
    cr_expect_eq(
        slotctl("-p %d --yes fix slots-without-owner --accept-loss 5,12182", node_port(node)), 0,
        "%s", slotctl_output);
    wait_until(20000, strstr(node_text(node, "CLUSTER INFO"), "cluster_state:ok") != NULL);
    cr_expect_eq(node_integer(node, "EXISTS foo"), 1);
}

Test(console_recovery, a_new_dashboard_finds_a_forgotten_primary)
{
    cluster = cluster_start(3, 0, "");
    int port = node_port(cluster->nodes[1]);
    slotctl("-p %d status", port);
    for (int i = 1; i < 3; i++)
        node_expect(cluster->nodes[i], "OK", "CLUSTER FORGET %s", node_id(cluster->nodes[0]));
    struct terminal *terminal = terminal_start(160, 24, "", "%s -p %d", console_path(), port);
    terminal_wait(terminal, SHOW_MS, scratch_printf("%d", node_port(cluster->nodes[0])));
    quit(terminal);
}

Test(
    console_recovery, a_standalone_server_at_an_announced_port_is_not_taken_for_the_node, CASE_TEST)
{
    cluster = cluster_start(2, 0, "");
    struct node *other = node_start("timeout 0\n");
    int port = node_port(cluster->nodes[0]);
    node_expect(cluster->nodes[1], "OK", "CONFIG SET cluster-announce-port %d", node_port(other));
    expect_found(port, "slots-not-served", "problem", "belongs to another node");
    cr_expect_not(slotctl_printed("differs"), "%s", slotctl_output);
    cr_expect_eq(slotctl("-p %d --yes config set timeout 77", port), 1, "%s", slotctl_output);
    node_expect(other, "[timeout, 0]", "CONFIG GET timeout");
}

/* The replica can't connect to its primary, and slotctl can't tell what it has. */
Test(console_recovery, a_replica_that_cannot_be_examined_is_not_emptied, CASE_TEST)
{
    cluster =
        cluster_start_mixed(0xf, 2, 1, "cluster-node-timeout 60000\nrepl-diskless-sync-delay 0\n");
    struct node *primary = cluster->nodes[0], *replica = cluster->nodes[2];
    int port = node_port(cluster->nodes[1]);
    cluster_fill(cluster, "k", KEYS);
    wait_until(20000, node_in_sync(replica, primary));
    int64_t keys = node_integer(replica, "DBSIZE");
    node_expect(replica, "OK", "ACL SETUSER default -info");
    const char *commands[] = { scratch_printf("remove %d", node_port(replica)),
        scratch_printf("rebalance --weight %d=0", node_port(primary)) };
    for (int i = 0; i < 2; i++)
        cr_expect(slotctl("-p %d -n %s", port, commands[i]) == 1 &&
                      slotctl_printed("can't tell whether replica"),
            "%s", slotctl_output);
    const char *partial = scratch_printf("-p %d -n reshard --to %d --range 0", port, port);
    cr_expect_eq(slotctl("%s", partial), 0, "%s", slotctl_output);
    cr_expect(slotctl("-p %d -n failover %d", port, node_port(replica)) == 1 &&
                  slotctl_printed("refuses INFO"),
        "%s", slotctl_output);
    node_expect(replica, "OK", "CONFIG SET masterauth wrong");
    node_kill(primary);
    node_launch(primary);
    for (int i = 0; i < 2; i++)
        cr_expect(slotctl("-p %d --yes %s", port, commands[i]) == 1 &&
                      slotctl_printed("can't read INFO on"),
            "%s", slotctl_output);
    cr_expect_eq(slotctl("%s", partial), 1, "%s", slotctl_output);
    cr_expect_eq(slotctl("-p %d --yes config set masterauth ''", port), 1, "%s", slotctl_output);
    node_expect(replica, "OK", "ACL SETUSER default +info");
    node_expect(primary, "OK", "ACL SETUSER default -info");
    slotctl("-p %d -n backup %s", port, scratch_path("backup"));
    cr_expect(slotctl_printed("may have writes that its primary lacks"), "%s", slotctl_output);
    cr_expect_eq(node_integer(replica, "DBSIZE"), keys);
}

/* One is a replica with the last copy, the other a primary without slots. */
Test(console_recovery, nodes_that_only_slotctl_cannot_reach_are_not_removed, CASE_TEST)
{
    cluster =
        cluster_start_mixed(0xf, 2, 1, "cluster-node-timeout 60000\nrepl-diskless-sync-delay 0\n");
    struct node *primary = cluster->nodes[0], *idle = cluster_add_node(cluster, NULL);
    struct node *hidden[] = { cluster->nodes[2], idle };
    cluster_meet_node(cluster, idle);
    cluster_fill(cluster, "k", KEYS);
    wait_until(20000, node_in_sync(hidden[0], primary));
    node_expect(hidden[0], "OK", "CONFIG SET masterauth wrong");
    node_kill(primary);
    node_launch(primary);
    int closed = port_reserve();
    for (int i = 0; i < 2; i++)
        cr_expect(
            slotctl("-p %d --map %s=127.0.0.1:%d --yes remove %s", node_port(cluster->nodes[1]),
                node_address(hidden[i]), closed, node_id(hidden[i])) == 1 &&
                slotctl_printed("may have the only copy"),
            "%s", slotctl_output);
}

Test(console_recovery, an_empty_replica_does_not_replace_a_primary_that_cannot_be_examined,
    CASE_TEST)
{
    cluster = cluster_start(2, 1, "repl-diskless-sync-delay 0\n");
    int port = node_port(cluster->nodes[2]);
    node_expect(cluster->nodes[0], "OK", "ACL SETUSER default -info");
    cr_expect(slotctl("-p %d -n failover %d --force", port, port) == 1 &&
                  slotctl_printed("may have some"),
        "%s", slotctl_output);
    cr_expect(slotctl("-p %d -n failover %d --force --accept-loss", port, port) == 0 &&
                  slotctl_printed("can't be compared"),
        "%s", slotctl_output);
}

Test(console_recovery, a_primary_at_maxclients_can_hand_over, CASE_TEST)
{
    cluster = cluster_start(2, 1, "repl-diskless-sync-delay 0\n");
    struct node *replica = cluster->nodes[2];
    node_expect(cluster->nodes[0], "OK", "CONFIG SET maxclients 1");
    cr_expect_eq(slotctl("-p %d --yes failover %d", node_port(replica), node_port(replica)), 0,
        "%s", slotctl_output);
}

Test(console_recovery, a_replica_is_saved_before_its_hanging_sibling_continues, LONG_TEST)
{
    cluster = cluster_start(1, 2, "cluster-node-timeout 1000\n");
    int port = node_port(cluster->nodes[1]);
    node_pause(cluster->nodes[2]);
    cluster_fill(cluster, "k", 10);
    wait_until(20000, node_in_sync(cluster->nodes[1], cluster->nodes[0]));
    node_kill(cluster->nodes[0]);
    const char *advice = scratch_printf("when it returns, so first run SAVE on %d", port);
    cr_expect(wait_for(30000, (slotctl("-p %d check", port), slotctl_printed(advice))), "%s",
        slotctl_output);
    node_resume(cluster->nodes[2]);
}
