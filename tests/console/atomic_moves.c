/* slotctl moves slots atomically where the nodes can, and shows such moves of others. */
#include "tests/support/choice.h"
#include "tests/support/expect_finding.h"
#include "tests/support/file.h"
#include "tests/support/scratch.h"
#include "tests/support/slotctl.h"
#include "tests/support/wait.h"
#include "tests/support/writer.h"
#include <signal.h>
#include <stdlib.h>
#include <sys/wait.h>

static void begin(void)
{
    nodes_begin();
    unsetenv("SLOTCTL_MOVE_METHOD");
}

TestSuite(atomic_moves, .init = begin, .fini = nodes_end, .timeout = 120);

enum { KEYS = 2000, LIMIT = 30000 };

static const char config[] = "cluster-node-timeout 15000\n";

static bool has_job(struct node *node, const char *state)
{
    return strstr(node_text(node, "CLUSTER GETSLOTMIGRATIONS"), scratch_printf("state, %s", state));
}

static bool has_used_migrate(struct node *node)
{
    return strstr(node_text(node, "INFO commandstats"), "cmdstat_migrate:");
}

Test(atomic_moves, reshard_and_rebalance)
{
    struct cluster *cluster = cluster_start(3, 0, config);
    struct node **nodes = cluster->nodes;
    int port = cluster_first_port(cluster);
    cluster_fill(cluster, "k", KEYS);
    int64_t keys = node_integer(nodes[1], "DBSIZE");
    cr_assert_eq(slotctl("-p %d reshard --to %s --range 0-999,2000-2999 --yes", port,
                     node_address(nodes[1])),
        0, "%s", slotctl_output);
    keys = node_integer(nodes[1], "DBSIZE") - keys;
    cr_expect(slotctl_printed(scratch_printf("2000 slots with %d keys moved", (int)keys)), "%s",
        slotctl_output);

    struct writer *writer = writer_start(
        cluster, &(struct writer_options){ .keys = 200, .reply_ms = (int)wait_limit(LIMIT) });
    writer_wait(writer, 100, LIMIT);
    cr_assert_eq(slotctl("-p %d rebalance --yes", port), 0, "%s", slotctl_output);
    writer_stop(writer);
    writer_expect_success(writer);
    writer_free(writer);
    cr_expect_eq(cluster_count_wrong(cluster, "k", KEYS), 0);
    for (int i = 0; i < 2; i++)
        cr_expect(has_job(nodes[i], "success") && !has_used_migrate(nodes[i]));
}

/* Keys that expired before the move don't count as lost. A key that vanishes for no reason does. */
Test(atomic_moves, keys_are_counted)
{
    struct cluster *cluster =
        cluster_start(2, 0, "%senable-debug-command yes\ncluster-databases 2\n", config);
    struct node *source = cluster->nodes[0], *target = cluster->nodes[1];
    const char *reshard = scratch_printf(
        "-p %d --rate 1 reshard --to %d --yes --range", node_port(source), node_port(target));
    node_expect(source, "OK", "DEBUG SET-ACTIVE-EXPIRE 0");
    node_expect(source, "OK", "SET {06S}expired value PX 1");
    node_expect(source, "OK", "SET {06S}other value");
    node_expect(source, "1", "MOVE {06S}other 1");
    node_expect(source, "OK", "SET {06S}clock value PX 2");
    wait_until(LIMIT, node_integer(source, "EXISTS {06S}clock") == 0);
    cr_expect_eq(slotctl("%s 0", reshard), 0, "%s", slotctl_output);
    /* If the target deleted it during the next move, that would account for a missing key. */
    node_expect(target, "0", "EXISTS {06S}expired");

    cluster_fill(cluster, "{f}", 3); /* slot 3168; the rate delays the next one by seconds */
    cluster_fill(cluster, "{b}", 1); /* slot 3300 */
    const char *path = scratch_path("reshard.out");
    pid_t pid = slotctl_start(path, scratch_printf("%s 3168,3300", reshard));
    wait_until(LIMIT, node_integer(target, "CLUSTER COUNTKEYSINSLOT 3168") == 3);
    kill(pid, SIGSTOP);
    bool in_time = node_integer(source, "CLUSTER COUNTKEYSINSLOT 3300") == 1;
    node_expect(target, "OK", "MIGRATE 127.0.0.1 %d {f}0 0 60000", node_port(node_start("")));
    kill(pid, SIGCONT);
    int status;
    waitpid(pid, &status, 0);
    const char *output = file_read(path, NULL);
    cr_expect(
        !in_time || (WEXITSTATUS(status) == 1 && strstr(output, "1 key of slot 3168 is lost")),
        "%s", output);
    cr_expect_not(has_used_migrate(source));
}

/* A busy machine can only make it slower. */
Test(atomic_moves, rate_limits_both_methods)
{
    struct cluster *cluster = cluster_start(3, 0, config);
    cluster_fill(cluster, "{b}", 450); /* slot 3300 */
    cluster_fill(cluster, "{f}", 450); /* slot 3168 */
    for (int i = 1; i < 3; i++) {
        int64_t start = now_ms();
        cr_assert_eq(
            slotctl("-p %d --rate 450 --move-method %s reshard --to %s --range 3168,3300 --yes",
                cluster_first_port(cluster), i == 1 ? "atomic" : "keys",
                node_address(cluster->nodes[i])),
            0, "%s", slotctl_output);
        cr_expect_geq(now_ms() - start, 950);
        node_expect(cluster->nodes[i], "900", "DBSIZE");
        slotctl_wait_clean(cluster);
    }
    const char *jobs = node_text(cluster->nodes[0], "CLUSTER GETSLOTMIGRATIONS");
    cr_expect_not_null(strstr(jobs, "slot_ranges, 3300-3300,"), "%s", jobs);

    /* A wait after the last batch would take minutes. */
    cr_expect_eq(slotctl("-p %d --rate 1 reshard --to %s --range 3300 --yes",
                     cluster_first_port(cluster), node_address(cluster->nodes[0])),
        0, "%s", slotctl_output);
}

/* The keys of an atomic move can't be evicted while they arrive, so it would fail. */
Test(atomic_moves, target_that_evicts_gets_the_keys_with_migrate)
{
    struct cluster *cluster = cluster_start(2, 0, "%smaxmemory-policy allkeys-lru\n", config);
    struct node *source = cluster->nodes[0], *target = cluster->nodes[1];
    for (int i = 0; i < 200; i++)
        node_expect(source, "50000", "SETRANGE {b}%d 49999 x", i); /* slot 3300 */
    node_expect(target, "OK", "CONFIG SET maxmemory %lld",
        atoll(node_info(target, "used_memory")) + 7000000);
    cr_expect_eq(slotctl("-p %d reshard --to %d --range 3300 --yes --accept-loss",
                     node_port(source), node_port(target)),
        0, "%s", slotctl_output);
    cr_expect(slotctl_printed("would have to evict keys") && has_used_migrate(source), "%s",
        slotctl_output);
}

static pid_t start_reshard(struct cluster *cluster, const char *output)
{
    return slotctl_start(output, scratch_printf("-p %d reshard --to %s --range 0-999 --yes",
                                     cluster_first_port(cluster), node_address(cluster->nodes[1])));
}

static int await_exit(pid_t pid)
{
    int status;
    wait_until(LIMIT, slotctl_has_ended(pid));
    waitpid(pid, &status, 0);
    return WIFEXITED(status) ? WEXITSTATUS(status) : -1;
}

Test(atomic_moves, running_migration_is_shown_cancelled_and_taken_over)
{
    struct cluster *cluster = cluster_start(3, 0, config);
    struct node *source = cluster->nodes[0], *target = cluster->nodes[1];
    const char *options = scratch_printf("-p %d", cluster_first_port(cluster));
    const char *output = scratch_path("output");
    cluster_fill(cluster, "k", KEYS);
    node_expect(source, "OK", "CONFIG SET rdb-key-save-delay 600000000");
    pid_t pid = start_reshard(cluster, output);
    wait_until(LIMIT, has_job(source, "snapshotting"));
    cr_expect(slotctl_finds(options, "slots-migrating", "note", "is migrating 64 slots"));
    slotctl("%s status", options);
    cr_expect(slotctl_printed("is migrating 64 slots atomically"), "%s", slotctl_output);
    kill(pid, SIGINT);
    cr_expect_neq(await_exit(pid), 0);
    cr_expect(has_job(source, "cancelled"), "%s", file_read(output, NULL));
    wait_until(LIMIT, has_job(target, "failed"));

    /* Another client has begun to move some of the slots. */
    node_expect(source, "OK", "CLUSTER MIGRATESLOTS SLOTSRANGE 500 1500 NODE %s", node_id(target));
    cr_expect_eq(
        slotctl("%s reshard --to %s --range 0-999 --yes", options, node_address(cluster->nodes[2])),
        1);
    cr_expect(slotctl_printed("being migrated to another node"), "%s", slotctl_output);
    node_expect(source, "OK", "CONFIG RESETSTAT");
    pid = start_reshard(cluster, output);
    wait_until(LIMIT, strstr(node_text(source, "INFO commandstats"), "getslotmigrations"));
    node_expect(source, "OK", "CONFIG SET rdb-key-save-delay 0");
    cr_expect_eq(await_exit(pid), 0, "%s", file_read(output, NULL));
    cr_expect_eq(cluster_owner_of_slot(cluster, 0), target);
    cr_expect_eq(cluster_count_wrong(cluster, "k", KEYS), 0);
    cr_expect_not(has_used_migrate(source));

    /* The target refuses migrations. */
    node_expect(target, "OK", "ACL SETUSER default -cluster|syncslots");
    cr_expect_eq(
        slotctl("%s reshard --to %s --range 2000-2049 --yes", options, node_address(target)), 0);
    cr_expect(slotctl_printed("moving the keys with MIGRATE"), "%s", slotctl_output);
    cr_expect_eq(cluster_count_wrong(cluster, "k", KEYS), 0);
    cr_expect(slotctl_finds(options, "migration-failed", "note", "NOPERM"));
}

Test(atomic_moves, undo_waits_for_the_migration_of_a_killed_slotctl, CASE_TEST)
{
    struct cluster *cluster = cluster_start(3, 0, config);
    struct node *source = cluster->nodes[0];
    const char *output = scratch_path("back");
    cluster_fill(cluster, "k", KEYS);
    node_expect(source, "OK", "CONFIG SET rdb-key-save-delay 600000000");
    pid_t pid = start_reshard(cluster, scratch_path("output"));
    wait_until(LIMIT, has_job(source, "snapshotting"));
    kill(pid, SIGKILL);
    waitpid(pid, NULL, 0);
    pid = slotctl_start(output, scratch_printf("-p %d resume 1 --back --yes", node_port(source)));
    wait_until(LIMIT,
        slotctl_has_ended(pid) ||
            (file_exists(output) && strstr(file_read(output, NULL), "waiting for an atomic")));
    node_expect(source, "OK", "CONFIG SET rdb-key-save-delay 0");
    cr_expect_eq(await_exit(pid), 0, "%s", file_read(output, NULL));
    wait_until(LIMIT, has_job(source, "success"));
    cr_expect_eq(cluster_owner_of_slot(cluster, 0), source, "%s", file_read(output, NULL));
}

/* As after an import whose claim came too late: the node returns with a copy of two slots, in which
 * their owner has deleted a key. */
/* The test acts as the source, which gives up the slot while the target is down. */
Test(atomic_moves, the_keys_of_an_abandoned_import_are_kept_and_served, CASE_TEST)
{
    struct cluster *cluster =
        cluster_start(2, 0, "appendonly yes\ncluster-require-full-coverage no\n");
    struct node *source = cluster->nodes[0], *target = cluster->nodes[1];
    const char *options = scratch_printf("-p %d", node_port(source));
    struct client *link = client_open(node_port(target));
    client_expect(link, "OK", "CLUSTER SYNCSLOTS ESTABLISH SOURCE %s NAME %s SLOTSRANGE 3300 3300",
        node_id(source), node_id(source));
    client_queue(link, "CLUSTER SYNCSLOTS ACK");
    client_queue(link, "SET b value");
    client_queue(link, "CLUSTER SYNCSLOTS SNAPSHOT-EOF");
    client_queue(link, "CLUSTER SYNCSLOTS PAUSED");
    cr_assert(client_flush(link));
    for (bool has_all = false; !has_all;) {
        redisReply *request = client_next_reply(link);
        cr_assert_not_null(request);
        has_all = strstr(reply_text(request), "REQUEST-FAILOVER") != NULL;
        freeReplyObject(request);
    }
    node_kill(target);
    node_expect(source, "OK", "CLUSTER DELSLOTS 3300");
    node_restart(target);
    wait_until(LIMIT, node_info_is(target, "cluster_leftover_slots", "3300-3300"));
    slotctl("%s --yes fix slots-open", options);
    cr_expect(slotctl_printed("keep the copy"), "%s", slotctl_output);
    cr_expect_eq(slotctl("%s --yes fix", options), 0, "%s", slotctl_output);
    wait_until(LIMIT, strcmp(node_text(target, "GET b"), "value") == 0);
    client_close(link);
}

Test(atomic_moves, leftovers_are_merged_only_on_request, LONG_TEST)
{
    struct cluster *cluster = cluster_start(2, 0, "%sappendonly yes\nappendfsync always\n", config);
    struct node *owner = cluster->nodes[0], *holder = cluster->nodes[1];
    const char *options = scratch_printf("-p %d", node_port(owner));
    static const char *const keys[] = { "{b}deleted", "{b}same", "{f}deleted" };
    node_expect(owner, "OK", "SET {b}same value");
    for (int i = 0; i < 3; i++)
        leave_key(holder, owner, keys[i], "value");
    node_kill(holder);
    const char *path = node_path(holder, "nodes.conf");
    file_write_text(
        path, scratch_printf("vars leftoverSlots 3168,3300\n%s", file_read(path, NULL)));
    node_restart(holder);
    cluster_wait_ok(cluster, LIMIT);

    cr_expect_eq(slotctl("%s fix slots-open --yes --accept-loss all", options), 1);
    cr_expect(slotctl_printed("may be outdated") &&
                  slotctl_printed("the copy has 3 keys, and the owner has 1 key. Some exist") &&
                  slotctl_printed("CLUSTER FLUSHSLOT") && slotctl_printed("--merge SLOTS") &&
                  slotctl_printed("only the slots of this finding"),
        "%s", slotctl_output);
    cr_expect_eq(slotctl("%s reshard --to %s --range 3300 --yes", options, node_id(holder)), 1);
    cr_expect(slotctl_printed("may be outdated"), "%s", slotctl_output);
    cr_expect(slotctl("%s remove %s --yes", options, node_id(holder)) == 1 &&
                  slotctl_printed("merge or discard it first"),
        "%s", slotctl_output);
    node_expect(owner, "1", "DBSIZE");

    node_expect(owner, "OK", "ACL SETUSER default -cluster|setslot");
    cr_expect_eq(slotctl("%s fix slots-open --yes --merge all", options), 1);
    cr_expect(slotctl_printed("slot 3300 is still open") &&
                  slotctl_printed("fix slots-open keys-elsewhere --merge 3168,3300"),
        "%s", slotctl_output);
    node_expect(owner, "OK", "ACL SETUSER default +@all");

    node_expect(holder, "OK", "CLUSTER SETSLOT 3168 STABLE");
    cr_expect_eq(slotctl("%s fix keys-elsewhere --yes", options), 1, "%s", slotctl_output);
    cr_expect_eq(slotctl("%s reshard --to %s --range 3168 --yes", options, node_id(holder)), 1);
    cr_expect(slotctl_printed("may be outdated"), "%s", slotctl_output);
    node_expect(holder, "OK", "CLUSTER FLUSHSLOT 3168");
    wait_until(LIMIT, node_info_is(holder, "cluster_leftover_slots", "3300-3300"));
    cr_expect_eq(slotctl("%s fix slots-open --yes --merge 3300", options), 0, "%s", slotctl_output);
    cr_expect(slotctl_printed("with 1 key moved"), "%s", slotctl_output);
    node_expect(owner, "value", "GET {b}deleted");
    node_expect(owner, "2", "DBSIZE");
    cr_expect_null(strchr(cluster_nodes_line(holder, holder), '['));
}

/* After Ctrl-C, a job that could not begin is no reason to announce MIGRATE. */
Test(atomic_moves, cancelled_move_does_not_fall_back)
{
    struct cluster *cluster = cluster_start(2, 0, config);
    struct node *source = cluster->nodes[0], *target = cluster->nodes[1];
    const char *output = scratch_path("output");
    cluster_fill(cluster, "{06S}", 2); /* slot 0 */
    node_expect(source, "OK", "CONFIG SET rdb-key-save-delay 600000000");
    pid_t pid = start_reshard(cluster, output);
    wait_until(LIMIT, has_job(source, "snapshotting"));
    kill(pid, SIGSTOP);
    node_expect(source, "OK", "CLUSTER CANCELSLOTMIGRATIONS");
    wait_until(LIMIT, has_job(source, "cancelled"));
    node_expect(target, "OK", "ACL SETUSER default -cluster|syncslots");
    wait_until(LIMIT, node_text(source, "CLUSTER MIGRATESLOTS SLOTSRANGE 0 0 NODE %s",
                          node_id(target))[0] != '-');
    wait_until(LIMIT, has_job(source, "failed"));
    kill(pid, SIGINT);
    kill(pid, SIGCONT);
    cr_expect_neq(await_exit(pid), 0);
    const char *text = file_read(output, NULL);
    cr_expect(strstr(text, "cancelled after 0 of") && !strstr(text, "with MIGRATE"), "%s", text);
}

static int count_exports(struct cluster *cluster)
{
    return has_job(cluster->nodes[0], "snapshotting") + has_job(cluster->nodes[1], "snapshotting");
}

static pid_t start_rebalance(struct cluster *cluster, const char *output)
{
    return slotctl_start(output,
        scratch_printf("-p %d rebalance --weight %d=0,%d=0 --yes", cluster_first_port(cluster),
            node_port(cluster->nodes[0]), node_port(cluster->nodes[1])));
}

/* Two nodes give their slots to two others. */
Test(atomic_moves, pairs_of_nodes_move_at_the_same_time, VARIANT_TEST)
{
    struct cluster *cluster = cluster_start(4, 0, "%scluster-allow-replica-migration no\n", config);
    struct node **nodes = cluster->nodes;
    const char *output = scratch_path("output");
    cluster_fill(cluster, "k", 4 * KEYS);
    for (int i = 0; i < 2; i++)
        node_expect(nodes[i], "OK", "CONFIG SET rdb-key-save-delay 600000000");
    pid_t pid = start_rebalance(cluster, output);
    wait_until(LIMIT, count_exports(cluster) == 2);
    kill(pid, SIGINT);
    cr_expect_neq(await_exit(pid), 0);
    cr_expect(strstr(file_read(output, NULL), "cancelled after 0 of 8192 slots; no slot is open"),
        "%s", file_read(output, NULL));
    cr_expect(has_job(nodes[0], "cancelled") && has_job(nodes[1], "cancelled"));

    /* The failure of one move stops the other. */
    slotctl_wait_clean(cluster);
    pid = start_rebalance(cluster, output);
    wait_until(LIMIT, count_exports(cluster) == 2);
    node_expect(nodes[1], "OK", "CLUSTER CANCELSLOTMIGRATIONS");
    cr_expect_eq(await_exit(pid), 1);
    const char *text = file_read(output, NULL), *resume = strstr(text, " resume ");
    cr_assert(resume && strstr(text, "it was cancelled at the source; stopping the other moves"),
        "%s", text);
    cr_expect_eq(count_exports(cluster), 0);

    /* The rate is that of both together, whose last batches have at most a third of the keys. A
     * busy machine can only make it slower. */
    for (int i = 0; i < 2; i++)
        node_expect(nodes[i], "OK", "CONFIG SET rdb-key-save-delay 0");
    slotctl_wait_clean(cluster);
    int64_t keys = node_integer(nodes[0], "DBSIZE") + node_integer(nodes[1], "DBSIZE");
    int64_t start = now_ms();
    cr_expect_eq(
        slotctl("-p %d --rate %d --yes rebalance --weight %d=0,%d=0", cluster_first_port(cluster),
            (int)keys * 2 / 3, node_port(nodes[0]), node_port(nodes[1])),
        0, "%s", slotctl_output);
    cr_expect_geq(now_ms() - start, 950);
    cr_expect(slotctl_printed("8192 slots with"), "%s", slotctl_output);
    slotctl_wait_clean(
        cluster); /* the first node may not have heard of the other pair's last job */
    cr_expect_eq(cluster_count_wrong(cluster, "k", 4 * KEYS), 0);
    cr_expect_eq(node_integer(nodes[0], "DBSIZE") + node_integer(nodes[1], "DBSIZE"), 0);
}

/* With MIGRATE between redis-servers, whose epochs collide meanwhile. */
Test(atomic_moves, pairs_of_other_servers_lose_no_key, LONG_TEST)
{
    setenv("SERVER", "redis-server", 1);
    struct cluster *cluster = cluster_start(4, 0, config);
    struct node **nodes = cluster->nodes;
    const char *output = scratch_path("output");
    cluster_fill(cluster, "k", 4 * KEYS);
    struct writer *writer = writer_start(
        cluster, &(struct writer_options){ .keys = 200, .reply_ms = (int)wait_limit(LIMIT) });
    pid_t pid = slotctl_start(
        output, scratch_printf("-p %d rebalance --weight %d=0.8,%d=0.8 --yes",
                    cluster_first_port(cluster), node_port(nodes[0]), node_port(nodes[1])));
    cr_expect_eq(await_exit(pid), 0, "%s", file_read(output, NULL));
    writer_stop(writer);
    writer_expect_success(writer);
    writer_free(writer);
    cr_expect_eq(cluster_count_wrong(cluster, "k", 4 * KEYS), 0);
}

/* The nodes don't wait for this replica, because it is outside the cluster. */
Test(atomic_moves, move_waits_for_a_replica_that_has_stalled)
{
    struct cluster *cluster = cluster_start(2, 0, "%srepl-diskless-sync-delay 0\n", config);
    struct node *source = cluster->nodes[0], *target = cluster->nodes[1];
    struct node *replica = node_start("replicaof 127.0.0.1 %d\n", node_port(target));
    const char *output = scratch_path("output");
    wait_until(LIMIT, node_info_is(replica, "master_link_status", "up"));
    cluster_fill(cluster, "k", KEYS);
    node_expect(source, "OK", "CONFIG SET rdb-key-save-delay 600000000");
    pid_t pid = start_reshard(cluster, output);
    wait_until(LIMIT, has_job(source, "snapshotting"));
    node_pause(replica);
    node_expect(source, "OK", "CONFIG SET rdb-key-save-delay 0");
    wait_until(LIMIT,
        slotctl_has_ended(pid) || strstr(file_read(output, NULL), "waiting until a replica"));
    cr_expect_not(slotctl_has_ended(pid), "%s", file_read(output, NULL));
    cr_expect_eq(cluster_owner_of_slot(cluster, 999), source);
    node_resume(replica);
    cr_expect_eq(await_exit(pid), 0, "%s", file_read(output, NULL));

    /* If the replica refuses the login or INFO, the offset that the target reports for it counts. */
    for (int i = 0; i < 2; i++)
        node_expect(cluster->nodes[i], "OK", "ACL SETUSER mover on >secret ~* +@all");
    for (int i = 0; i < 2; i++) {
        slotctl_wait_clean(cluster);
        cr_expect_eq(slotctl("-p %d --user mover -a secret reshard --to %d --range %d --yes",
                         node_port(source), node_port(target), 1000 + i),
            0, "%s", slotctl_output);
        node_expect(replica, "OK", "ACL SETUSER mover on >secret +@all -info");
    }
}

/* Runs a slow script in each of three slots of the first node, wherever they are now. Returns
 * whether the file has the text. */
static bool load_until(struct cluster *cluster, const char *path, const char *text)
{
    static const char *const keys[] = { "b", "f", "j" };
    for (int i = 0; i < 3; i++)
        node_try(cluster_owner_of_key(cluster, keys[i]), "EVAL %s 1 %s",
            "local function ms() local t = redis.call('time') return t[1] * 1000 + t[2] / 1000 end "
            "local start = ms() repeat until ms() > start + 10",
            keys[i]);
    return file_exists(path) && strstr(file_read(path, NULL), text) != NULL;
}

Test(atomic_moves, watch_spreads_the_load_within_its_limit)
{
    struct cluster *cluster = cluster_start(3, 0, config);
    const char *output = scratch_path("watch.out");
    int port = cluster_first_port(cluster), stayed = 0;
    cr_expect_eq(slotctl("-p %d rebalance --by load", port), 1);
    cr_expect(slotctl_printed("config set cluster-slot-stats-enabled yes"), "%s", slotctl_output);
    for (int i = 0; i < 3; i++)
        node_expect(cluster->nodes[i], "OK", "CONFIG SET cluster-slot-stats-enabled yes");
    pid_t watch = slotctl_start(output,
        scratch_printf("-p %d rebalance --by load --watch --measure 1 --max-moves 1 --yes", port));
    cr_assert(
        wait_for(LIMIT, load_until(cluster, output, "the hourly move limit has been reached")),
        "%s", file_read(output, NULL));
    kill(watch, SIGTERM);
    waitpid(watch, NULL, 0);
    for (const char *key = "bfj"; *key != '\0'; key++)
        stayed += cluster_owner_of_key(cluster, scratch_printf("%c", *key)) == cluster->nodes[0];
    cr_expect_eq(stayed, 2, "%s", file_read(output, NULL));
}
