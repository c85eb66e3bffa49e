/* What a node has just received from an operation is still there after its replica has taken
 * over. */
#include "common/slot.h"
#include "tests/support/expect_finding.h"
#include "tests/support/file.h"
#include "tests/support/raw.h"
#include "tests/support/scratch.h"
#include "tests/support/slotctl.h"
#include "tests/support/terminal.h"
#include "tests/support/wait.h"
#include "tests/support/writer.h"
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>

TestSuite(console_takeover, .init = nodes_begin, .fini = nodes_end, .timeout = 240);

static bool has_text(const char *path, const char *text)
{
    const char *content = file_read(path, NULL);
    return content != NULL && strstr(content, text) != NULL;
}

/* Letters that can't be compressed much. */
static char *random_text(size_t len)
{
    char *text = calloc(len + 1, 1);
    for (size_t i = 0; i < len; i++)
        text[i] = (char)('A' + random() % 58);
    return text;
}

/* The replica of the target has stopped when the reshard begins, and resumes when the target is
 * dead. The values are larger than what the kernel keeps for the replica. */
static void moved_keys_outlive_the_target(void)
{
    enum { SLOTS = 300, KEYS = 200, VALUE = 100000 };
    struct cluster *cluster = cluster_start(3, 1, "cluster-replica-validity-factor 0\n");
    struct node *target = cluster->nodes[1], *replica = cluster_replica_of(cluster, target);
    const char *output = scratch_path("reshard");
    int port = cluster_first_port(cluster), status = 0;
    char *value = random_text(VALUE);
    for (int i = 0, made = 0; made < KEYS; i++) {
        const char *key = scratch_printf("key:%d", i);
        if (slot_of_key(bytes_of(key)) < SLOTS) {
            node_expect(cluster->nodes[0], "OK", "SET %s %s", key, value);
            made++;
        }
    }
    free(value);
    slotctl_wait_clean(cluster);
    node_pause(replica);
    pid_t pid =
        slotctl_start(output, scratch_printf("-p %d --yes reshard --from %d --to %d --slots %d",
                                  port, port, node_port(target), SLOTS));
    wait_until(30000, slotctl_has_ended(pid) || has_text(output, "until a replica of"));
    node_kill(target);
    node_resume(replica);
    wait_until(30000, node_has_role(replica, "master"));
    wait_until(60000, waitpid(pid, &status, WNOHANG) == pid);
    cr_assert_eq(slotctl("-p %d wait ok --timeout 30", port), 0, "%s",
        (slotctl("-p %d check", port), slotctl_output));
    cr_expect_eq(cluster_count_keys(cluster), KEYS);

    cr_expect_eq(slotctl("-p %d --yes resume 1", port), 0, "%s", slotctl_output);
    cr_expect_eq(cluster_owner_of_slot(cluster, SLOTS - 1), replica);
    cr_expect_eq(cluster_count_keys(cluster), KEYS);
}

TEST_BOTH(console_takeover, moved_keys_outlive_the_target, VARIANT_TEST)

/* Lets a client that has sent PSYNC acknowledge all writes, as `slotctl import --follow` does. */
static void acknowledge_all(struct client *follower, struct node *primary)
{
    client_queue(follower, "REPLCONF ACK %s",
        scratch_printf("%lld", (long long)node_info_number(primary, "master_repl_offset")));
    client_flush(follower);
}

/* Slots move from node 0 to node 1, and a replica of one of them can't connect. The other one
 * is in sync, but won't be elected, and neither will a tool that follows the primary. */
static void expect_move_to_wait_for_replica(int of, const char *method, const char *message)
{
    struct cluster *cluster = cluster_start(2, 1, "cluster-replica-validity-factor 0\n");
    struct node *primary = cluster->nodes[of], *replica = cluster_replica_of(cluster, primary);
    struct node *sibling = cluster_add_node(cluster, NULL);
    node_expect(sibling, "OK", "CONFIG SET cluster-replica-no-failover yes");
    cluster_meet_node(cluster, sibling);
    wait_until(
        20000, strcmp(node_text(sibling, "CLUSTER REPLICATE %s", node_id(primary)), "OK") == 0);
    const char *output = scratch_path("reshard");
    int port = cluster_first_port(cluster), status = 0;
    cluster_fill(cluster, "k", 1000);
    slotctl_wait_clean(cluster);
    node_expect(replica, "OK", "CONFIG SET masteruser nobody masterauth wrong");
    node_expect(replica, "1", "CLIENT KILL TYPE master");
    wait_until(20000, node_info_is(primary, "connected_slaves", "1"));
    struct client *follower = client_open(node_port(primary));
    client_queue(follower, "PSYNC ? -1");
    client_flush(follower);
    wait_until(
        20000, (acknowledge_all(follower, primary),
                   strstr(node_text(primary, "INFO replication"), "port=0,state=online") != NULL));
    pid_t pid = slotctl_start(
        output, scratch_printf("-p %d --yes reshard --to %d --range 0-299 --move-method %s", port,
                    node_port(cluster->nodes[1]), method));
    wait_until(30000,
        (acknowledge_all(follower, primary), slotctl_has_ended(pid) || has_text(output, message)));
    cr_expect(has_text(output, message), "%s", file_read(output, NULL));
    client_close(follower);
    node_kill(replica);
    wait_until(60000, waitpid(pid, &status, WNOHANG) == pid);
    cr_expect(WIFEXITED(status) && WEXITSTATUS(status) == 0, "%s", file_read(output, NULL));
}

/* It would be elected without the keys that have moved meanwhile. */
Test(console_takeover, a_move_waits_for_a_replica_that_has_lost_its_connection, CASE_TEST)
{
    expect_move_to_wait_for_replica(1, "keys", "until a replica of");
}

Test(console_takeover, an_atomic_move_names_the_replica_that_it_waits_for, CASE_TEST)
{
    expect_move_to_wait_for_replica(0, "atomic", "can't change owner until replica");
}

/* The target has no replica in the plan. It gains one, which then loses its connection. */
Test(console_takeover, a_move_waits_for_a_replica_that_was_added_meanwhile, LONG_TEST)
{
    struct cluster *cluster = cluster_start(2, 0, "cluster-replica-validity-factor 0\n");
    struct node *target = cluster->nodes[1], *replica = cluster_add_node(cluster, NULL);
    const char *output = scratch_path("reshard");
    slotctl_add_ballast(cluster, 0);
    cluster_meet_node(cluster, replica);
    wait_until(20000, cluster_sees(replica, target, "master"));
    pid_t pid = slotctl_start(output,
        scratch_printf("-p %d --yes reshard --to %d --range 0 --move-method keys --rate 100",
            cluster_first_port(cluster), node_port(target)));
    wait_until(30000, node_integer(target, "DBSIZE") > 0);
    node_expect(replica, "OK", "CLUSTER REPLICATE %s", node_id(target));
    wait_until(20000, node_info_is(replica, "master_link_status", "up"));
    node_expect(replica, "OK", "CONFIG SET masteruser nobody masterauth wrong");
    node_expect(replica, "1", "CLIENT KILL TYPE master");
    wait_until(30000, has_text(output, "until a replica of"));
    kill(pid, SIGKILL);
    waitpid(pid, NULL, 0);
}

/* The replica has the keys of the remaining slots, but can't take over yet. */
Test(console_takeover, a_move_stops_if_its_source_has_lost_its_append_only_file, LONG_TEST)
{
    struct cluster *cluster = cluster_start(2, 1, "cluster-node-timeout 60000\nappendonly yes\n");
    struct node *source = cluster->nodes[0], *target = cluster->nodes[1],
                *replica = cluster_replica_of(cluster, source);
    const char *output = scratch_path("reshard");
    int status = 0;
    slotctl_add_ballast(cluster, 0);
    slotctl_wait_clean(cluster);
    pid_t pid = slotctl_start(output,
        scratch_printf("-p %d --yes reshard --to %d --range 0-999 --move-method keys --rate 100",
            node_port(target), node_port(target)));
    wait_until(30000, node_integer(target, "DBSIZE") > 0);
    node_pause(replica);
    node_kill(source);
    folder_remove(node_path(source, "appendonlydir"));
    node_add_config(source, "cluster-node-timeout 15000\n"); /* how long it waits for the replica */
    node_restart(source);
    node_text(source, "SET {06S}new 1");
    wait_until(90000, waitpid(pid, &status, WNOHANG) == pid);
    cr_expect(WIFEXITED(status) && WEXITSTATUS(status) == 1, "%s", file_read(output, NULL));
    cr_expect_eq(cluster_owner_of_slot(cluster, 0), source);
}

/* The same holds for a step of a rebalance that waits for earlier ones. */
Test(console_takeover, a_move_does_not_begin_if_an_end_has_restarted_since_the_plan, CASE_TEST)
{
    struct cluster *cluster = cluster_start(2, 1, "cluster-node-timeout 60000\nappendonly yes\n");
    struct node *source = cluster->nodes[0], *target = cluster->nodes[1];
    cluster_fill(cluster, "k", 1000);
    for (int end = 0; end < 2; end++) {
        slotctl_wait_clean(cluster);
        slotctl_hold(scratch_printf(
            "-p %d reshard --to %d --range 0-999", node_port(target), node_port(target)));
        node_stop(cluster->nodes[end]);
        node_restart(cluster->nodes[end]);
        cluster_wait_ok(cluster, 20000);
        cr_expect(slotctl_release() == 1 && slotctl_printed("has restarted since the plan"), "%s",
            slotctl_output);
        cr_expect_eq(cluster_owner_of_slot(cluster, 0), source);
    }
}

/* The offset up to which operation 1 has written to its target, or 0. */
static int64_t recorded_offset(void)
{
    const char *text = file_read(scratch_printf("%s/slotctl/operations/1", scratch_folder()), NULL);
    const char *field = text != NULL ? strstr(text, "\"offset\":") : NULL;
    return field != NULL ? atoll(strchr(field, ':') + 1) : 0;
}

/* The replica of the target loses its connection before the first keys of these slots arrive. */
static void expect_loss_to_be_reported(const char *slots)
{
    struct cluster *cluster = cluster_start(3, 1, "cluster-replica-validity-factor 0\n");
    struct node *source = cluster->nodes[0], *target = cluster->nodes[1],
                *replica = cluster_replica_of(cluster, target);
    const char *output = scratch_path("reshard");
    int port = cluster_first_port(cluster);
    cluster_fill(cluster, "k", 10000);
    node_expect(source, "OK", "SET {06S} v"); /* slot 0 */
    slotctl_wait_clean(cluster);
    node_expect(replica, "OK", "CONFIG SET masteruser nobody masterauth wrong");
    node_expect(source, "OK", "CLIENT PAUSE 600000 WRITE"); /* holds the first MIGRATE */
    pid_t pid = slotctl_start(
        output, scratch_printf("-p %d --yes reshard --to %d --range %s --move-method keys", port,
                    node_port(target), slots));
    wait_until(30000, strstr(node_text(source, "CLUSTER NODES"), "[0->-") != NULL);
    node_expect(replica, "1", "CLIENT KILL TYPE master");
    wait_until(20000, node_info_is(target, "connected_slaves", "0"));
    node_expect(source, "OK", "CLIENT UNPAUSE");
    wait_until(30000, recorded_offset() > node_info_number(replica, "slave_repl_offset"));
    wait_until(30000, has_text(output, "until a replica of"));
    node_pause(replica); /* so that it isn't elected yet */
    node_kill(target);
    wait_until(90000, slotctl_has_ended(pid));
    cr_expect_eq(slotctl("-p %d --yes resume 1", port), 1, "%s", slotctl_output);
    cr_expect(slotctl_printed("may have the only copy"), "%s", slotctl_output);
    node_resume(replica);
    wait_until(30000, node_has_role(replica, "master"));
    cr_expect(has_text(output, "they may be lost"), "%s", file_read(output, NULL));
    cr_assert_eq(slotctl("-p %d wait ok --timeout 30", port), 0, "%s", slotctl_output);
    cr_expect_eq(slotctl("-p %d --yes resume 1", port), 1, "%s", slotctl_output);
    cr_expect(slotctl_printed("moved keys may be lost"), "%s", slotctl_output);
}

/* Starts to move one key from the first node to the second. MIGRATE waits for CLIENT UNPAUSE. */
static pid_t start_blocked_move(struct cluster *cluster, int port)
{
    struct node *source = cluster->nodes[0], *target = cluster->nodes[1];
    node_expect(source, "OK", "SET {06S} v"); /* slot 0 */
    slotctl_wait_clean(cluster);
    node_expect(source, "OK", "CLIENT PAUSE 600000 WRITE");
    pid_t pid = slotctl_start(scratch_path("reshard"),
        scratch_printf("-p %d --yes reshard --to %d --range 0", port, node_port(target)));
    wait_until(30000, strstr(node_text(source, "CLIENT LIST"), "cmd=migrate") != NULL);
    return pid;
}

/* slotctl is stopped, so that it can't ask the target for the offset of the first keys. */
static void expect_unrecorded_keys_to_be_reported(int signal_to_slotctl)
{
    setenv("SERVER", "redis-server", 1);
    struct cluster *cluster = cluster_start(3, 1, "cluster-replica-validity-factor 0\n");
    struct node *source = cluster->nodes[0], *target = cluster->nodes[1],
                *replica = cluster_replica_of(cluster, target);
    int port = cluster_first_port(cluster);
    pid_t pid = start_blocked_move(cluster, port);
    kill(pid, SIGSTOP);
    node_expect(replica, "OK", "CONFIG SET masteruser nobody masterauth wrong");
    node_expect(replica, "1", "CLIENT KILL TYPE master");
    node_expect(source, "OK", "CLIENT UNPAUSE");
    wait_until(30000, node_integer(source, "DBSIZE") == 0);
    node_expect(source, "0", "DEL b"); /* must not explain the missing key */
    node_kill(target);
    kill(pid, signal_to_slotctl);
    wait_until(90000, slotctl_has_ended(pid) && node_has_role(replica, "master"));
    cr_assert_eq(slotctl("-p %d wait ok --timeout 30", port), 0, "%s", slotctl_output);
    cr_expect_eq(slotctl("-p %d --yes resume 1", port), 1, "%s", slotctl_output);
    cr_expect(slotctl_printed("may be lost"), "%s", slotctl_output);
    expect_found(port, "keys-lost", "warning", "1 key of slot 0 may be lost");
}

Test(console_takeover, keys_that_arrived_after_the_last_known_offset_may_be_lost, LONG_TEST)
{
    expect_unrecorded_keys_to_be_reported(SIGCONT);
}

Test(console_takeover, keys_may_be_lost_if_slotctl_is_killed_with_the_target, LONG_TEST)
{
    expect_unrecorded_keys_to_be_reported(SIGKILL);
}

/* No key is missing, but after a power failure nothing proves that. */
Test(console_takeover, fix_does_not_call_a_move_repaired_that_may_have_lost_keys, CASE_TEST)
{
    setenv("SERVER", "redis-server", 1);
    struct cluster *cluster = cluster_start(
        2, 1, "appendonly yes\ncluster-node-timeout 60000\nrepl-diskless-sync-delay 0\n");
    struct node *source = cluster->nodes[0], *target = cluster->nodes[1];
    int port = node_port(source);
    pid_t pid = start_blocked_move(cluster, port);
    kill(pid, SIGKILL);
    node_expect(source, "OK", "CLIENT UNPAUSE");
    wait_until(30000, slotctl_has_ended(pid));
    node_kill(target);
    node_restart(target);
    cr_assert_eq(slotctl("-p %d wait ok --timeout 30", port), 0, "%s", slotctl_output);
    slotctl("-p %d --yes fix", port);
    cr_expect(
        slotctl_printed("the repairs are done, but keys may have been lost"), "%s", slotctl_output);
}

Test(console_takeover, keys_that_no_replica_had_are_reported_as_lost, LONG_TEST)
{
    expect_loss_to_be_reported("0-1999");
}

Test(console_takeover, the_last_keys_of_a_move_are_reported_as_lost, VARIANT_TEST)
{
    expect_loss_to_be_reported("0");
}

/* Makes the replica believe that `source` still has the slot, with a newer epoch than that of its
 * real owner. This happens where a node misses a message of the owner. It refuses the next ones,
 * until it hears from the source. */
static void forget_owner(struct node *replica, struct node *source, const char *epoch)
{
    char *path = node_path(replica, "nodes.conf"), *text = file_read(path, NULL);
    char *line = strstr(text, node_id(source)), *end = strstr(line, " connected");
    cr_assert_not_null(end, "%s", text);
    char *start = end;
    while (start[-1] != ' ')
        start--;
    file_write_text(path, scratch_printf("%.*s%s%s", (int)(start - text), text, epoch, end));
}

static void replica_knows_its_slots_before_a_failover(void)
{
    enum { SLOT = 100 };
    struct cluster *cluster = cluster_start(3, 1, "cluster-config-file nodes.conf\n");
    struct node *source = cluster->nodes[0], *primary = cluster->nodes[1];
    struct node *replica = cluster_replica_of(cluster, primary);
    struct node *heir = cluster_replica_of(cluster, source);
    int port = node_port(primary);
    slotctl_wait_clean(cluster);
    node_stop(replica);
    cr_assert_eq(slotctl("-p %d --yes reshard --to %d --range %d", port, port, SLOT), 0, "%s",
        slotctl_output);
    const char *bumped = node_text(source, "CLUSTER BUMPEPOCH");
    cr_assert_eq(strncmp(bumped, "BUMPED ", 7), 0, "%s", bumped);
    for (int i = 0; i < cluster->count; i++)
        wait_until(20000, cluster->nodes[i] == replica ||
                              strstr(cluster_nodes_line(cluster->nodes[i], source),
                                  scratch_printf(" %s connected", bumped + 7)) != NULL);
    forget_owner(replica, source, bumped + 7);
    node_kill(source);
    wait_until(30000, node_has_role(heir, "master"));
    node_restart(replica);
    wait_until(20000, node_in_sync(replica, primary));
    for (int i = 0; i < cluster->count; i++)
        wait_until(20000,
            cluster->nodes[i] == source || !cluster_sees(cluster->nodes[i], replica, "fail"));
    cr_assert_eq(
        slotctl("-p %d --yes failover %d", port, node_port(replica)), 0, "%s", slotctl_output);
    const char *said = slotctl_output;
    cr_expect_eq(slotctl("-p %d wait ok --timeout 20", port), 0, "%s\n%s", said, slotctl_output);
    cr_expect_eq(cluster_owner_of_slot(cluster, SLOT), replica);
}

TEST_BOTH(console_takeover, replica_knows_its_slots_before_a_failover)

/* FLUSHALL at a replica that takes writes stands for what a redis-server 7.0 can lose. */
static void incomplete_replicas_copy_their_data_again(void)
{
    enum { KEYS = 600 };
    struct cluster *cluster = cluster_start(3, 1, "");
    struct node *primary = cluster->nodes[1], *replica = cluster_replica_of(cluster, primary);
    int port = cluster_first_port(cluster);
    cluster_fill(cluster, "key:", KEYS);
    slotctl_wait_clean(cluster);
    wait_until(20000, node_in_sync(replica, primary)); /* what comes later would still arrive */
    node_expect(replica, "OK", "CONFIG SET replica-read-only no");
    node_expect(replica, "OK", "FLUSHALL");
    node_expect(replica, "OK", "CONFIG SET replica-read-only yes");

    const char *lacks = scratch_printf("replica %s is missing ", node_port_text(replica));
    expect_found(port, "replica-incomplete", "warning", lacks);
    cr_expect_eq(slotctl("-p %d --yes failover %d", port, node_port(replica)), 1);
    cr_expect(slotctl_printed("keys would be lost"), "%s", slotctl_output);
    cr_expect_eq(slotctl("-p %d --yes fix replica-incomplete", port), 0, "%s", slotctl_output);
    slotctl_wait_clean(cluster);
    cr_expect_eq(
        slotctl("-p %d --yes failover %d", port, node_port(replica)), 0, "%s", slotctl_output);
    cr_expect_eq(cluster_count_keys(cluster), KEYS);
}

TEST_BOTH(console_takeover, incomplete_replicas_copy_their_data_again, VARIANT_TEST)

/* slotd answers INFO in the middle of a script, whose writes aren't in the stream yet. */
Test(console_takeover, keys_of_a_running_script_are_not_missing_on_the_replica, CASE_TEST)
{
    struct cluster *cluster = cluster_start(1, 1, "");
    struct node *primary = cluster->nodes[0], *replica = cluster->nodes[1];
    wait_until(20000, node_in_sync(replica, primary));
    struct raw *raw = raw_open(node_port(primary));
    raw_send_text(raw, "EVAL \"redis.call('SET', KEYS[1], 1) while true do end\" 1 k\r\n");
    wait_until(20000, node_info_number(primary, "repl_keys") == 1);
    slotctl("-p %d check", node_port(replica));
    cr_expect(slotctl_printed("slots served"), "%s", slotctl_output);
    cr_expect_not(slotctl_printed("is missing"), "%s", slotctl_output);
    node_kill(primary);
}

/* Each write is long enough to have created more keys than the replica is missing. */
Test(console_takeover, writes_do_not_hide_that_a_replica_is_incomplete, CASE_TEST)
{
    /* A slotd replica would report the flush itself. */
    struct cluster *cluster = cluster_start_mixed(3, 1, 1, "repl-diskless-sync-delay 0\n");
    struct node *primary = cluster->nodes[0], *replica = cluster->nodes[1];
    cluster_fill(cluster, "key:", 100);
    wait_until(20000, node_in_sync(replica, primary));
    node_expect(replica, "OK", "CONFIG SET replica-read-only no");
    node_expect(replica, "OK", "FLUSHALL");
    struct writer *writer =
        writer_start(cluster, &(struct writer_options){ .keys = 4,
                                  .pause_us = 100,
                                  .script = "redis.call('SET', KEYS[1], string.rep('x', 2000)) "
                                            "return redis.call('SET', KEYS[1], ARGV[1])" });
    writer_wait_round(writer, 20000);
    for (int i = 0; i < 5; i++) {
        cr_assert_eq(slotctl("-p %d --yes failover %d", node_port(primary), node_port(replica)), 1,
            "%s", slotctl_output);
        cr_expect(slotctl_printed("keys would be lost"), "%s", slotctl_output);
        slotctl("-p %d --dry-run backup %s/backup", node_port(primary), scratch_folder());
        cr_expect(slotctl_printed("from primary"), "%s", slotctl_output);
    }
    writer_stop(writer);
    writer_free(writer);

    node_expect(replica, "OK", "CLUSTER FAILOVER");
    wait_until(20000, node_has_role(replica, "master") && node_in_sync(primary, replica));
    expect_found(node_port(primary), "replica-has-more-keys", "warning", "has 100 keys more");
    cr_expect_eq(slotctl("-p %d --yes remove %d", node_port(replica), node_port(primary)), 1);
    cr_expect(slotctl_printed("this could delete them"), "%s", slotctl_output);
}

/* A replica that has got a new primary keeps its old data until it has synchronized, and may have a
 * higher offset than the others. */
static void replica_with_other_data_does_not_take_over(void)
{
    enum { KEYS = 600 };
    struct cluster *cluster = cluster_start(3, 1, "cluster-replica-no-failover yes\n");
    struct node *primary = cluster->nodes[0], *replica = cluster_replica_of(cluster, primary);
    struct node *other = cluster->nodes[1], *moved = cluster_replica_of(cluster, other);
    const char *key = cluster_find_key(cluster, other);
    cluster_fill(cluster, "key:", KEYS);
    for (int i = 0; i < KEYS; i++)
        node_expect(other, "*", "APPEND %s more", key);
    slotctl_wait_clean(cluster);
    wait_until(20000, node_in_sync(replica, primary) && node_in_sync(moved, other));
    node_expect(primary, "OK", "ACL SETUSER default -psync -sync");
    node_expect(moved, "OK", "CLUSTER REPLICATE %s", node_id(primary));
    wait_until(20000, strstr(cluster_nodes_line(replica, moved), node_id(primary)) != NULL);
    node_kill(primary);
    wait_until(20000, cluster_sees(other, primary, "fail"));
    node_pause(replica);
    cr_expect_eq(
        slotctl("-p %d --yes failover %d --takeover", node_port(other), node_port(moved)), 1);
    cr_expect(slotctl_printed("still has the keys of another shard"), "%s", slotctl_output);
    node_resume(replica);
    wait_until(20000, !cluster_sees(other, replica, "fail"));
    cr_expect_eq(
        slotctl("-p %d --yes failover %d --takeover", node_port(other), node_port(primary)), 0,
        "%s", slotctl_output);
    cr_expect(node_has_role(replica, "master"));
    cr_expect_eq(cluster_count_wrong(cluster, "key:", KEYS), 0);
}

TEST_BOTH(console_takeover, replica_with_other_data_does_not_take_over)

/* The letter of the shard of node i, as a new slotctl gives it. */
static const char *letter_of(const struct cluster *cluster, int observer, struct node *node)
{
    size_t i;
    json_t *row;
    const char *letter = "";
    json_t *status = slotctl_status(node_port(cluster->nodes[observer]));
    json_array_foreach(json_object_get(status, "nodes"), i, row)
    {
        if (strcmp(slotctl_json_text(row, "address"), node_address(node)) == 0)
            letter = scratch_printf("%s", slotctl_json_text(row, "shard"));
    }
    json_decref(status);
    return letter;
}

/* The first node leaves its shard, and joins another one. */
static void letters_survive_nodes_that_leave(void)
{
    struct cluster *cluster = cluster_start(3, 1, "");
    struct node *first = cluster->nodes[0], *heir = cluster_replica_of(cluster, first);
    struct node *last = cluster->nodes[2];
    slotctl_wait_clean(cluster);
    const char *letter = letter_of(cluster, 2, first), *others = letter_of(cluster, 2, last);
    cr_expect_eq(slotctl("-p %d failover %d --yes", node_port(last), node_port(heir)), 0, "%s",
        slotctl_output);
    cr_expect_eq(slotctl("-p %d wait synced", node_port(last)), 0, "%s", slotctl_output);
    node_expect(first, "OK", "CLUSTER REPLICATE %s", node_id(last));
    cr_expect(
        wait_for(30000, strcmp(letter_of(cluster, 2, first), others) == 0), "%s", slotctl_output);
    setenv("XDG_STATE_HOME", scratch_path("another-machine"), 1);
    cr_expect_str_eq(letter_of(cluster, 1, heir), letter, "%s", slotctl_output);
    cr_expect_str_eq(letter_of(cluster, 1, last), others, "%s", slotctl_output);
}

TEST_BOTH(console_takeover, letters_survive_nodes_that_leave, VARIANT_TEST)
TEST_PEERS(console_takeover, letters_survive_nodes_that_leave)

/* The first of three shards is dissolved while a dashboard runs. Other machines never saw it. */
Test(console_takeover, other_machines_get_the_letters_from_a_dashboard)
{
    struct cluster *cluster = cluster_start(3, 0, "");
    struct node *second = cluster->nodes[1], *third = cluster->nodes[2];
    int port = node_port(second), first = cluster_first_port(cluster);
    struct terminal *terminal = terminal_start(100, 24, "", "%s -p %d", console_path(), port);
    terminal_wait(terminal, 20000, " OK ");
    setenv("XDG_STATE_HOME", scratch_path("second-machine"), 1);
    for (int i = 0; i < cluster->count; i++)
        node_expect(cluster->nodes[i], "OK", "CLUSTER DELSLOTSRANGE 0 5460");
    node_expect(second, "OK", "CLUSTER ADDSLOTSRANGE 0 5460");
    wait_until(20000, cluster_agrees_on_owners(cluster));
    wait_until(20000, slotctl("-p %d --yes remove %d", port, first) == 0);
    wait_until(20000, strstr(node_text(third, "CLIENT LIST"), "name=slotctl-letters:3:") != NULL);

    setenv("XDG_STATE_HOME", scratch_path("third-machine"), 1);
    cr_expect_str_eq(letter_of(cluster, 2, third), "C", "%s", slotctl_output);
    terminal_end(terminal);
    cr_expect_str_eq(letter_of(cluster, 1, second), "B", "it remembers: %s", slotctl_output);
}

/* A slotctl that starts while a primary is down gives the shards the letters that they had. */
Test(console_takeover, shards_keep_their_letters)
{
    struct cluster *cluster = cluster_start(3, 1, "");
    struct node *primary = cluster->nodes[0], *heir = cluster_replica_of(cluster, primary);
    size_t i, found = 0;
    json_t *node;
    node_kill(primary);
    wait_until(30000, node_has_role(heir, "master"));
    json_t *status = slotctl_status(node_port(heir));
    json_array_foreach(json_object_get(status, "nodes"), i, node)
    {
        const char *address = slotctl_json_text(node, "address");
        found += strcmp(slotctl_json_text(node, "shard"), "A") == 0 &&
                 (strcmp(address, node_address(heir)) == 0 ||
                     strcmp(address, node_address(primary)) == 0);
    }
    cr_expect_eq(found, 2, "%s", slotctl_output);
    json_decref(status);
    slotctl("-p %d check", node_port(heir));
    cr_expect_not(slotctl_printed("\nwarning: "), "one failure is one warning: %s", slotctl_output);
}

static int64_t messages(struct node *node, const char *counter)
{
    return info_number(
        node_text(node, "CLUSTER INFO"), scratch_printf("cluster_stats_messages_%s", counter));
}

/* The replica sees one message of its primary without the slot, as it does when two messages
 * overtake each other during a reshard. See step_failover_refresh_claims. */
Test(console_takeover, redis_replica_keeps_a_slot_that_its_primary_once_did_not_claim, VARIANT_TEST)
{
    setenv("SERVER", "redis-server", 1);
    struct cluster *cluster =
        cluster_start(3, 1, "cluster-config-file nodes.conf\nrepl-diskless-sync-delay 0\n");
    struct node *primary = cluster_owner_of_key(cluster, "k");
    struct node *replica = cluster_replica_of(cluster, primary);
    int port = node_port(primary);
    int64_t slot = node_integer(primary, "CLUSTER KEYSLOT k");
    node_expect(primary, "OK", "SET k v");
    node_expect(primary, "OK", "CLUSTER DELSLOTS %d", (int)slot);
    int64_t meets = messages(replica, "meet_received");
    node_expect(primary, "OK", "CLUSTER MEET 127.0.0.1 %d", node_port(replica));
    wait_until(20000, messages(replica, "meet_received") > meets);
    node_expect(primary, "OK", "CLUSTER ADDSLOTS %d", (int)slot);
    slotctl_wait_clean(cluster);
    const char *path = node_path(primary, "nodes.conf"), *before = file_read(path, NULL);
    cr_assert_eq(
        slotctl("-p %d --yes failover %d", port, node_port(replica)), 0, "%s", slotctl_output);
    node_kill(primary);
    file_write_text(path, before);
    node_restart(primary); /* it claims its old slots, like a message that was delayed */
    wait_until(20000, node_has_role(primary, "slave"));
    cr_assert_eq(slotctl("-p %d wait ok --timeout 20", port), 0, "%s", slotctl_output);
    node_expect(replica, "v", "GET k");
}

/* The primary has taken a slot from a hanging node without a new epoch, so its replica ignores the
 * claim. A new epoch would also apply to the slot that the primary is migrating. */
Test(console_takeover, failover_raises_no_epoch_on_the_source_of_a_move, LONG_TEST)
{
    struct cluster *cluster = cluster_start(3, 1, "cluster-node-timeout 60000\n");
    struct node *primary = cluster->nodes[0], *target = cluster->nodes[1];
    int port = node_port(cluster_replica_of(cluster, primary));
    node_expect(target, "OK", "CLUSTER SETSLOT 0 IMPORTING %s", node_id(primary));
    node_expect(primary, "OK", "CLUSTER SETSLOT 0 MIGRATING %s", node_id(target));
    node_kill(cluster_replica_of(cluster, cluster->nodes[2]));
    node_pause(cluster->nodes[2]);
    node_expect(primary, "OK", "CLUSTER SETSLOT 16383 NODE %s", node_id(primary));
    cr_expect_eq(slotctl("-p %d --yes failover %d", port, port), 1, "%s", slotctl_output);
    cr_expect(
        slotctl_printed("is migrating slots") && !slotctl_printed("bumping"), "%s", slotctl_output);
    node_expect(primary, "OK", "CLUSTER SETSLOT 0 STABLE");
    node_expect(target, "OK", "CLUSTER SETSLOT 0 STABLE");
    cr_expect_eq(slotctl("-p %d --yes failover %d", port, port), 0, "%s", slotctl_output);
    cr_expect(slotctl_printed("bumping"), "%s", slotctl_output);
}

/* The replica is saving, so the failover waits. The keys are the same afterwards, but not their values. */
Test(console_takeover, a_restart_of_redis_during_its_failover_is_reported, LONG_TEST)
{
    setenv("SERVER", "redis-server", 1);
    struct cluster *cluster = cluster_start(
        3, 1, "cluster-node-timeout 60000\nsave 3600 1\nrepl-diskless-sync-delay 0\n");
    struct node *primary = cluster->nodes[0], *replica = cluster_replica_of(cluster, primary);
    const char *output = scratch_path("failover.out");
    int port = node_port(replica);
    cluster_fill(cluster, "{b}", 100);
    node_expect(primary, "OK", "SAVE");
    node_expect(primary, "OK", "SET {b}1 newer");
    slotctl_wait_clean(cluster);
    node_expect(replica, "OK", "CONFIG SET rdb-key-save-delay 100000");
    pid_t pid = slotctl_start(output, scratch_printf("-p %d --yes failover %d", port, port));
    wait_until(20000, node_info_number(replica, "rdb_bgsave_in_progress") == 1);
    kill(pid, SIGSTOP);
    node_expect(replica, "OK", "CONFIG SET rdb-key-save-delay 0");
    node_kill(primary);
    node_restart(primary);
    wait_until(30000, node_in_sync(replica, primary));
    kill(pid, SIGCONT);
    waitpid(pid, NULL, 0);
    slotctl("-p %d check", port);
    cr_expect(slotctl_printed("lost"), "%s%s", file_read(output, NULL), slotctl_output);
}

/* The node takes the slot, and then reads a message in which the owner still claims it. Returns
 * whether it has kept the slot. */
static bool ignores_delayed_claim(struct node *node, struct node *owner, int slot)
{
    struct client *client = node_client(node);
    const char *id = node_id(node), *owner_id = node_id(owner);
    int64_t sent = messages(owner, "meet_sent"), received = messages(node, "meet_received");
    node_pause(node);
    node_expect(owner, "OK", "CLUSTER MEET 127.0.0.1 %d", node_port(node));
    wait_until(20000, messages(owner, "meet_sent") > sent);
    client_queue(client, "CLUSTER SETSLOT %d IMPORTING %s", slot, owner_id);
    client_queue(client, "CLUSTER SETSLOT %d NODE %s", slot, id);
    client_flush(client);
    node_resume(node);
    client_expect_success(client, 2);
    wait_until(20000, messages(node, "meet_received") > received &&
                          strstr(node_text(owner, "CLUSTER NODES"), "handshake") == NULL);
    return cluster_owner_of_slot(&(struct cluster){ { node, owner }, 2 }, (unsigned)slot) == node;
}

/* Returns whether the former source could take the last slot back each time. */
static bool moves_leave_no_mark(void)
{
    enum { ROUNDS = 12, SLOTS = 30 };
    setenv("SERVER", "redis-server", 1);
    struct cluster *cluster = cluster_start(2, 0, "cluster-node-timeout 60000\n");
    struct node *source = cluster->nodes[0], *target = cluster->nodes[1];
    for (int slot = SLOTS - 1; slot < ROUNDS * SLOTS; slot += SLOTS) {
        cr_assert_eq(slotctl("-p %d --yes reshard --to %s --range %d-%d", node_port(source),
                         node_id(target), slot - SLOTS + 1, slot),
            0, "%s", slotctl_output);
        if (!ignores_delayed_claim(source, target, slot))
            return false;
    }
    return true;
}

Test(console_takeover, fix_leaves_no_open_slot_marked_as_unclaimed_on_redis, LONG_TEST)
{
    setenv("SERVER", "redis-server", 1);
    struct cluster *cluster = cluster_start(2, 0, "cluster-node-timeout 60000\n");
    struct node *owner = cluster->nodes[0], *target = cluster->nodes[1];
    node_expect(owner, "OK", "SET {06S} v"); /* slot 0 */
    node_expect(owner, "OK", "CLUSTER SETSLOT 0 MIGRATING %s", node_id(target));
    node_expect(owner, "OK", "CLUSTER DELSLOTS 0");
    cr_assert_eq(slotctl("-p %d --yes fix slots-lost", node_port(owner)), 0, "%s", slotctl_output);
    int64_t pongs = messages(target, "pong_received");
    wait_until(20000, messages(target, "pong_received") > pongs); /* with the owner's new epoch */
    cr_expect(ignores_delayed_claim(target, owner, 0));
}

/* Without step_move_gossip.c, about one move in four leaves a mark. With it, an overloaded Redis
 * can still read a PONG after the claim that followed it, so there is a second try. */
Test(console_takeover, a_move_leaves_no_slot_marked_as_unclaimed_on_redis, LONG_TEST)
{
    cr_expect(moves_leave_no_mark() || moves_leave_no_mark());
}

/* Its limit has been raised since, so only the numbers of keys show it. */
Test(console_takeover, a_replica_that_has_evicted_keys_does_not_take_over, CASE_TEST)
{
    struct cluster *cluster = cluster_start(1, 1, "cluster-node-timeout 60000\n");
    struct node *primary = cluster->nodes[0], *replica = cluster->nodes[1];
    int port = node_port(replica);
    cluster_fill(cluster, "k", 1000);
    wait_until(20000, node_in_sync(replica, primary));
    node_expect(replica, "OK",
        "CONFIG SET replica-ignore-maxmemory no maxmemory-policy allkeys-random maxmemory 1");
    wait_until(20000, (node_text(replica, "GET k1"), node_integer(replica, "DBSIZE") < 100));
    node_expect(replica, "OK", "CONFIG SET maxmemory 0 replica-ignore-maxmemory yes");
    cluster_fill(cluster, "new", 10); /* an eviction that is under way may still take one */
    wait_until(20000, node_in_sync(replica, primary));
    cr_expect_eq(slotctl("-p %d --yes failover %d", port, port), 1, "%s", slotctl_output);
    cr_expect(slotctl_printed("would be lost"), "%s", slotctl_output);
    node_kill(primary);
    cr_expect_eq(
        slotctl("-p %d --yes failover %d --takeover", port, port), 1, "%s", slotctl_output);
    cr_expect(slotctl_printed("--accept-loss"), "%s", slotctl_output);
    node_expect(replica, "OK", "CLUSTER FAILOVER TAKEOVER");
    expect_found(port, "keys-lost", "problem", "of 1,010 keys");
}

/* Redis keeps the dead source as the owner of the slots that it is importing, so it is down. */
Test(console_takeover, a_move_to_redis_continues_with_the_successor_of_its_source, LONG_TEST)
{
    setenv("SERVER", "redis-server", 1);
    struct cluster *cluster = cluster_start(3, 1, "repl-diskless-sync-delay 0\n");
    struct node *source = cluster->nodes[0], *target = cluster->nodes[1];
    struct node *heir = cluster_replica_of(cluster, source);
    int port = node_port(target);
    node_expect(source, "OK", "SET {06S} v"); /* slot 0 */
    wait_until(20000, node_in_sync(heir, source));
    for (int slot = 0; slot < 20; slot++)
        node_expect(target, "OK", "CLUSTER SETSLOT %d IMPORTING %s", slot, node_id(source));
    node_kill(source);
    wait_until(30000, node_has_role(heir, "master") && cluster_sees(target, heir, "master") &&
                          cluster_sees(target, source, "fail"));
    cr_expect_eq(
        slotctl("-p %d --yes reshard --to %d --range 0-19", port, port), 0, "%s", slotctl_output);
    wait_until(20000, strcmp(node_text(target, "GET {06S}"), "v") == 0);
}

Test(console_takeover, redis_replica_forgets_no_slot_if_the_failover_is_not_allowed, VARIANT_TEST)
{
    setenv("SERVER", "redis-server", 1);
    struct cluster *cluster = cluster_start(3, 1, "repl-diskless-sync-delay 0\n");
    struct node *replica = cluster_replica_of(cluster, cluster->nodes[0]);
    slotctl_wait_clean(cluster);
    node_expect(replica, "OK", "ACL SETUSER default -cluster|failover");
    cr_expect_eq(
        slotctl("-p %d --yes failover %d", cluster_first_port(cluster), node_port(replica)), 1,
        "%s", slotctl_output);
    cr_expect_null(strstr(node_text(replica, "INFO commandstats"), "cluster|delslots:calls=1"));
}

/* The third failover would reuse the votes of the first. */
Test(console_takeover, redis_node_stays_primary_after_its_second_failover, CASE_TEST)
{
    setenv("SERVER", "redis-server", 1);
    struct cluster *cluster =
        cluster_start(3, 1, "repl-diskless-sync-delay 0\ncluster-node-timeout 3000\n");
    struct node *primary = cluster->nodes[0], *replica = cluster_replica_of(cluster, primary);
    for (int i = 0; i < 3; i++) {
        struct node *next = i % 2 == 0 ? replica : primary, *old = i % 2 == 0 ? primary : replica;
        wait_until(20000, node_in_sync(next, old));
        const char *failover =
            scratch_printf("-p %d --yes failover %d", node_port(old), node_port(next));
        wait_until(40000, slotctl("%s", failover) == 0 || !slotctl_printed("Try again in"));
        cr_assert(slotctl_printed("nodes agree after"), "%s", slotctl_output);
        wait_until(20000, node_has_role(old, "slave") && node_has_role(next, "master"));
    }
}

/* The replica reuses its votes, and takes over with an older epoch than its dead primary's. */
Test(console_takeover, redis_successor_with_an_old_epoch_keeps_its_keys, CASE_TEST)
{
    setenv("SERVER", "redis-server", 1);
    struct cluster *cluster =
        cluster_start(3, 1, "repl-diskless-sync-delay 0\ncluster-node-timeout 60000\n");
    struct node *primary = cluster_owner_of_key(cluster, "k"), *other = cluster->nodes[0];
    struct node *replica = cluster_replica_of(cluster, primary);
    node_expect(primary, "OK", "SET k v");
    for (int i = 0; i < 2; i++) {
        struct node *next = i == 0 ? replica : primary, *old = i == 0 ? primary : replica;
        wait_until(20000, node_in_sync(next, old));
        cr_assert_eq(slotctl("-p %d --yes failover %d", node_port(old), node_port(next)), 0, "%s",
            slotctl_output);
    }
    wait_until(20000, node_in_sync(replica, primary));
    node_kill(primary);
    cr_expect_eq(
        slotctl("-p %d --yes failover %d --force", node_port(other), node_port(replica)), 1);
    cr_expect(slotctl_printed("outdated config epoch"), "%s", slotctl_output);
    node_expect(replica, "OK", "CONFIG SET repl-backlog-ttl 1"); /* as an hour later */
    wait_until(20000, node_info_is(replica, "second_repl_offset", "-1"));
    wait_until(40000,
        (slotctl("-p %d check", node_port(other)), slotctl_printed("exec CLUSTER BUMPEPOCH")));
    cr_expect(slotctl_printed("don't start") && !slotctl_printed("fix slots-claimed-twice"), "%s",
        slotctl_output);
    cr_assert_eq(
        slotctl("-p %d --yes exec CLUSTER BUMPEPOCH", node_port(replica)), 0, "%s", slotctl_output);
    wait_until(
        60000, cluster_sees(other, replica, "master") &&
                   strstr(node_text(other, "GET k"), scratch_printf(":%d", node_port(replica))));
    node_restart(primary);
    wait_until(20000, node_in_sync(primary, replica));
    node_expect(replica, "v", "GET k");
}

/* Makes nodes.conf unwritable, even for root, or repairs that. */
static void break_disk(struct node *node, bool breaks)
{
    const char *file = node_path(node, "nodes.conf");
    cr_assert_eq(shell_run(5000, NULL,
                     breaks ? "mkdir %s.tmp && rm %s" : "rmdir %s.tmp && touch %s", file, file),
        0);
}

static void replace_primary_with_old_file(bool has_new_writes)
{
    setenv("SERVER", "redis-server", 1);
    struct cluster *cluster =
        cluster_start(1, 1, "cluster-node-timeout 60000\nrepl-diskless-sync-delay 0\n");
    struct node *primary = cluster->nodes[0], *replica = cluster->nodes[1];
    int port = node_port(replica);
    cluster_fill(cluster, "k", 50);
    node_expect(primary, "OK", "SAVE");
    cluster_fill(cluster, "late", 100);
    wait_until(20000, node_in_sync(replica, primary));
    node_expect(replica, "OK", "CONFIG SET masteruser nobody masterauth wrong");
    node_kill(primary);
    node_restart(primary);
    wait_until(20000, strstr(node_text(primary, "CLUSTER INFO"), "state:ok") != NULL);
    if (has_new_writes)
        node_expect(primary, "OK", "SET new value");
    cr_assert_eq(slotctl("-p %d --yes failover %d --takeover --accept-loss", port, port), 0, "%s",
        slotctl_output);
    slotctl("-p %d check", port);
    cr_expect_eq(slotctl_printed("keys may be lost"), has_new_writes, "%s", slotctl_output);
}

Test(console_takeover, the_writes_that_a_last_copy_undoes_are_reported, CASE_TEST)
{
    replace_primary_with_old_file(false);
    replace_primary_with_old_file(true);
}

Test(console_takeover, a_hung_replica_may_replace_a_primary_with_new_keys, CASE_TEST)
{
    struct cluster *cluster =
        cluster_start_mixed(01, 1, 1, "cluster-node-timeout 60000\nrepl-diskless-sync-delay 0\n");
    struct node *primary = cluster->nodes[0], *replica = cluster->nodes[1];
    int port = node_port(primary);
    cluster_fill(cluster, "k", 100);
    wait_until(20000, node_in_sync(replica, primary));
    slotctl("-p %d check", port);
    node_pause(replica);
    node_kill(primary);
    node_restart(primary);
    wait_until(20000, strcmp(node_text(primary, "SET new value"), "OK") == 0);
    cr_expect(wait_for(40000, slotctl("-p %d check", port) != 0 &&
                                  slotctl_printed("so run slotctl backup first")),
        "%s", slotctl_output);
    node_resume(replica);
}

/* The primary fails without closing its connections, so the replica still seems to have a peer. */
Test(console_takeover, the_last_copy_outlasts_an_unwritable_disk, LONG_TEST)
{
    struct cluster *cluster = cluster_start(3, 1, "cluster-replica-validity-factor 0\n");
    struct node *primary = cluster->nodes[0], *voter = cluster->nodes[1],
                *replica = cluster->nodes[3];
    const char *options = scratch_printf("-p %d", node_port(voter));
    cluster_fill(cluster, "k", 100);
    wait_until(20000, node_in_sync(replica, primary));
    break_disk(replica, true);
    break_disk(voter, true);
    cr_expect(slotctl("%s --yes reshard --to %d --range 16383", options, node_port(voter)) == 1 &&
                  slotctl_printed("can't write its nodes.conf"),
        "%s", slotctl_output);
    cr_expect(slotctl("%s --yes reshard --to %d --range 0-5460", options,
                  node_port(cluster->nodes[2])) == 1 &&
                  slotctl_printed("would forget"),
        "%s", slotctl_output);
    cr_expect(strstr(
        node_text(voter, "CLUSTER SETSLOT 6000 MIGRATING %s", node_text(primary, "CLUSTER MYID")),
        "can't save"));
    node_expect(voter, "OK", "CLUSTER SETSLOT 6000 STABLE");
    node_expect(voter, "-ERR This node can't save *", "CLUSTER SETSLOT 0 IMPORTING %s",
        node_text(primary, "CLUSTER MYID"));
    node_expect(primary, "OK", "CLUSTER MIGRATESLOTS SLOTSRANGE 0 0 NODE %s",
        node_text(voter, "CLUSTER MYID"));
    wait_until(20000, strstr(node_text(voter, "CLUSTER GETSLOTMIGRATIONS"), "can't save") != NULL);
    node_pause(primary);
    wait_until(
        60000, node_log_has(replica, "Currently unable to failover: This replica can't save"));
    node_kill(primary);
    break_disk(voter, false);
    cr_assert(wait_for(40000,
                  slotctl_finds(options, "nodes-conf-unsaved", "warning", node_port_text(replica))),
        "%s", slotctl_output);
    cr_expect(node_has_role(replica, "slave"));
    node_restart(primary); /* it is empty, so the replica takes over, and later hands back */
    wait_until(
        60000, node_log_has(replica, "Failover election won") && node_has_role(replica, "slave"));
    cr_expect(strstr(node_text(replica, "CLUSTER FAILOVER"), "can't save"));
    cluster_wait_ok(cluster, 60000);
    cr_expect_eq(cluster_count_wrong(cluster, "k", 100), 0);
}

/* As behind NAT, the target lists its replica under an address at which another node answers: the
 * source, and then a replica of the source, whose offset is higher. */
Test(console_takeover, a_move_asks_the_replica_of_its_target_at_its_cluster_address, LONG_TEST)
{
    struct cluster *cluster = cluster_start(2, 1, "cluster-node-timeout 60000\n");
    struct node *source = cluster->nodes[0], *target = cluster->nodes[1],
                *replica = cluster_replica_of(cluster, target),
                *others[] = { source, cluster_replica_of(cluster, source) };
    const char *output = scratch_path("reshard");
    int status = 0;
    cluster_fill(cluster, "{06S}", 1000);
    for (int i = 0; i < 2; i++) {
        node_expect(replica, "OK", "CONFIG SET replica-announce-port %d", node_port(others[i]));
        node_expect(target, "1", "CLIENT KILL TYPE replica");
        wait_until(20000, strstr(node_text(target, "INFO replication"),
                              scratch_printf("port=%d,state=online", node_port(others[i]))));
        wait_until(20000, node_in_sync(replica, target));
        if (i == 0)
            cr_assert_eq(slotctl("-p %d --yes reshard --to %d --range 1-9 --move-method keys",
                             node_port(source), node_port(target)),
                0, "%s", slotctl_output);
    }
    node_expect(replica, "OK", "CLIENT PAUSE 600000 WRITE");
    node_expect(target, "OK", "SET {a}behind 1");
    pid_t pid = slotctl_start(
        output, scratch_printf("-p %d --yes reshard --to %d --range 10-19 --move-method keys",
                    node_port(source), node_port(target)));
    wait_until(30000, has_text(output, "waiting until a replica"));
    node_expect(replica, "OK", "CLIENT UNPAUSE");
    wait_until(60000, waitpid(pid, &status, WNOHANG) == pid);
    cr_expect(WIFEXITED(status) && WEXITSTATUS(status) == 0, "%s", file_read(output, NULL));
}

/* The only entry in the target's INFO has the address of neither replica. */
Test(console_takeover, a_dropped_replica_is_not_taken_for_its_sibling_behind_nat, LONG_TEST)
{
    struct cluster *cluster =
        cluster_start(1, 2, "cluster-node-timeout 8000\ncluster-allow-replica-migration no\n");
    struct node *target = cluster->nodes[0], *source = cluster_add_node(cluster, NULL);
    int port = node_port(target);
    cluster_meet_node(cluster, source);
    cr_assert_eq(slotctl("-p %d --yes reshard --to %d --range 0-9", port, node_port(source)), 0,
        "%s", slotctl_output);
    for (int hung = 1; hung <= 2; hung++) {
        struct node *healthy = cluster->nodes[3 - hung];
        node_expect(
            healthy, "OK", "CONFIG SET replica-announce-ip 127.0.0.9 replica-announce-port 1");
        node_pause(cluster->nodes[hung]);
        node_text(target, "CLIENT KILL TYPE replica");
        wait_until(40000,
            node_in_sync(healthy, target) && cluster_sees(target, cluster->nodes[hung], "fail"));
        cr_expect_eq(
            slotctl("-p %d --yes reshard --to %d --range %d --move-method keys", port, port, hung),
            0, "%s", slotctl_output);
        node_resume(cluster->nodes[hung]);
    }
}

/* The target lists its replica under an unknown address, as behind NAT, and slotctl may not ask that
 * replica. Another server follows the target, too. */
Test(console_takeover, a_server_outside_the_cluster_confirms_no_move, LONG_TEST)
{
    struct cluster *cluster =
        cluster_start(2, 1, "cluster-node-timeout 60000\nreplica-announce-ip 127.0.0.9\n");
    struct node *source = cluster->nodes[0], *target = cluster->nodes[1],
                *replica = cluster_replica_of(cluster, target),
                *outsider = node_start_replica(target, "");
    const char *output = scratch_path("reshard");
    int status = 0;
    wait_until(20000, node_in_sync(outsider, target));
    int64_t connections = node_info_number(outsider, "total_connections_received");
    node_expect(replica, "OK", "CLIENT PAUSE 600000 WRITE");
    node_expect(replica, "OK", "CONFIG SET maxclients 1");
    node_expect(target, "OK", "SET {a}behind 1");
    pid_t pid = slotctl_start(
        output, scratch_printf("-p %d --yes reshard --to %d --range 10 --move-method keys",
                    node_port(source), node_port(target)));
    wait_until(30000, has_text(output, "waiting until a replica") || slotctl_has_ended(pid));
    cr_assert(has_text(output, "waiting until a replica"), "%s", file_read(output, NULL));
    assert_for(2000, cluster_owner_of_slot(cluster, 10) == source);
    node_expect(replica, "OK", "CLIENT UNPAUSE");
    wait_until(60000, waitpid(pid, &status, WNOHANG) == pid);
    cr_expect(WIFEXITED(status) && WEXITSTATUS(status) == 0, "%s", file_read(output, NULL));
    cr_expect_eq(node_info_number(outsider, "total_connections_received"), connections,
        "slotctl would have sent its password");
}

/* The target would take the slot with the source's epoch, and could lose it again with its keys. */
Test(console_takeover, a_move_waits_until_the_epochs_are_settled, LONG_TEST)
{
    setenv("SERVER", node_find_peer("valkey"), 1); /* it can drop all bus messages */
    struct cluster *cluster =
        cluster_start(2, 0, "cluster-node-timeout 60000\nenable-debug-command yes\n");
    struct node *source = cluster->nodes[0], *target = cluster->nodes[1];
    const char *output = scratch_path("reshard");
    node_expect(source, "OK", "SET {06S} v"); /* slot 0 */
    node_expect(target, "OK", "DEBUG DROP-CLUSTER-PACKET-FILTER -2");
    node_expect(source, "BUMPED*", "CLUSTER BUMPEPOCH");
    pid_t pid = slotctl_start(
        output, scratch_printf("-p %d --yes reshard --to %d --range 0 --move-method keys",
                    node_port(source), node_port(target)));
    wait_until(30000, has_text(output, "config epochs") || slotctl_has_ended(pid));
    cr_assert_eq(node_integer(source, "DBSIZE"), 1, "%s", file_read(output, NULL));
    node_expect(target, "OK", "DEBUG DROP-CLUSTER-PACKET-FILTER -1");
    node_expect(source, "OK", "CLUSTER MEET 127.0.0.1 %d", node_port(target)); /* a message now */
    wait_until(60000, slotctl_has_ended(pid));
    node_expect(target, "v", "GET {06S}");
}
