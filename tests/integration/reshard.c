/* Moving slots to another node: one slot with the CLUSTER commands, and many with redis-cli and
 * slotctl while clients write. */
#include "common/slot.h"
#include "tests/support/choice.h"
#include "tests/support/cluster.h"
#include "tests/support/raw.h"
#include "tests/support/router.h"
#include "tests/support/scratch.h"
#include "tests/support/shell.h"
#include "tests/support/wait.h"
#include "tests/support/writer.h"
#include <stdio.h>

TestSuite(reshard, .init = nodes_begin, .fini = nodes_end, .timeout = 120);

enum { SLOTS = 400, KEYS = 10000 };

static int slots_to_move(void)
{
    return test_amount(SLOTS, 40);
}

static int count_slots(struct cluster *cluster, struct node *owner)
{
    int count = 0;
    redisReply *reply = client_command_kept(node_client(cluster->nodes[0]), "CLUSTER SLOTS");
    for (size_t i = 0; i < reply->elements; i++) {
        redisReply **row = reply->element[i]->element;
        if (row[2]->element[1]->integer == node_port(owner))
            count += (int)(row[1]->integer - row[0]->integer) + 1;
    }
    return count;
}

/* Runs a command line that moves slots from node 0 to node 1, while clients write. No write may
 * fail or be lost. */
static void reshard_under_writer(struct cluster *cluster, const char *command)
{
    struct node *from = cluster->nodes[0], *to = cluster->nodes[1];
    int from_before = count_slots(cluster, from), to_before = count_slots(cluster, to);
    cluster_fill(cluster, "k", KEYS);
    struct writer *writer = writer_start(cluster, &(struct writer_options){ .reply_ms = 10000 });
    writer_wait(writer, 1000, 20000);
    const char *output;
    int64_t start = now_ms();
    int status = shell_run(90000, &output, "%s", command);
    int64_t took = now_ms() - start;
    cr_assert_eq(status, 0, "%s: status %d\n%s", command, status, output);
    writer_wait(writer, 1000, 20000);
    writer_stop(writer);
    struct writer_report report = writer_report(writer);
    fprintf(stderr,
        "reshard of %d slots took %lld ms; %ld writes, %ld redirects, longest time without a write "
        "%lld ms\n",
        slots_to_move(), (long long)took, report.acknowledged, report.redirects,
        (long long)writer_longest_outage(writer, start, now_ms(), 0, SLOT_COUNT - 1));
    writer_expect_success(writer);
    cluster_wait_ok(cluster, 20000);
    cr_expect_eq(count_slots(cluster, from), from_before - slots_to_move());
    cr_expect_eq(count_slots(cluster, to), to_before + slots_to_move());
    cr_expect_eq(cluster_count_wrong(cluster, "k", KEYS), 0);
    for (int i = 0; i < 3; i++) {
        wait_until(10000, node_in_sync(cluster->nodes[3 + i], cluster->nodes[i]));
        cr_expect(node_same_data(cluster->nodes[i], cluster->nodes[3 + i]));
    }
    writer_free(writer);
}

Test(reshard, redis_cli_moves_slots_without_lost_writes, SHORTENED_TEST)
{
    struct cluster *cluster = cluster_start(3, 1, "cluster-node-timeout 15000\n");
    reshard_under_writer(
        cluster, scratch_printf("redis-cli --cluster reshard %s --cluster-from %s --cluster-to %s "
                                "--cluster-slots %d --cluster-yes | tail -n 15",
                     node_address(cluster->nodes[2]), node_id(cluster->nodes[0]),
                     node_id(cluster->nodes[1]), slots_to_move()));
}

Test(reshard, slotctl_moves_slots_without_lost_writes, SHORTENED_TEST)
{
    struct cluster *cluster = cluster_start(3, 1, "cluster-node-timeout 15000\n");
    reshard_under_writer(cluster,
        scratch_printf("'%s' -h 127.0.0.1 -p %d reshard --from %s --to %s --slots %d --yes",
            console_path(), node_port(cluster->nodes[2]), node_address(cluster->nodes[0]),
            node_address(cluster->nodes[1]), slots_to_move()));
}

/* Slot 0 belongs to node 0; {06S} is a tag of slot 0. */
static const char *const tag = "{06S}";

struct move {
    struct cluster *cluster;
    struct node *from, *to;
};

static struct move start_moving_slot_0(void)
{
    struct move move = { .cluster = cluster_start(2, 0, "cluster-node-timeout 15000\n") };
    cr_assert_eq(slot_of_key(bytes_of(tag)), 0);
    move.from = move.cluster->nodes[0];
    move.to = move.cluster->nodes[1];
    node_expect(move.from, "OK", "MSET %sa 1 %sb 2", tag, tag);
    node_expect(move.to, "OK", "CLUSTER SETSLOT 0 IMPORTING %s", node_id(move.from));
    node_expect(move.from, "OK", "CLUSTER SETSLOT 0 MIGRATING %s", node_id(move.to));
    return move;
}

static const char *redirect(const char *word, struct node *to)
{
    return scratch_printf("-%s 0 %s", word, node_address(to));
}

/* The old owner serves the keys that it still has. For others it redirects with ASK, and the new
 * owner serves them after ASKING. */
Test(reshard, migrating_slot_redirects_clients)
{
    struct move move = start_moving_slot_0();
    node_expect(move.from, "1", "GET %sa", tag);
    node_expect(move.from, redirect("ASK", move.to), "GET %sc", tag);
    node_expect(move.to, redirect("MOVED", move.from), "GET %sc", tag);
    node_expect(move.to, "OK", "ASKING");
    node_expect(move.to, "OK", "SET %sc 3", tag);
    node_expect(move.to, redirect("MOVED", move.from), "GET %sc", tag);
    node_expect(move.from, "-TRYAGAIN Multiple keys request during rehashing of slot",
        "MGET %sa %sc", tag, tag);
    node_expect(move.to, "OK", "ASKING");
    node_expect(move.to, "-TRYAGAIN Multiple keys request during rehashing of slot", "MGET %sa %sc",
        tag, tag);
    node_expect(move.from, "[1, 2]", "MGET %sa %sb", tag, tag);

    node_expect(move.from, "OK", "MIGRATE 127.0.0.1 %d %sa 0 5000", node_port(move.to), tag);
    node_expect(move.from, redirect("ASK", move.to), "GET %sa", tag);
    node_expect(move.from, "NOKEY", "MIGRATE 127.0.0.1 %d %sa 0 5000", node_port(move.to), tag);
    node_expect(
        move.from, "OK", "MIGRATE 127.0.0.1 %d %s 0 5000 KEYS %sb", node_port(move.to), "", tag);
    node_expect(move.from, "0", "CLUSTER COUNTKEYSINSLOT 0");
    node_expect(move.to, "3", "CLUSTER COUNTKEYSINSLOT 0");
    node_expect(move.to, "OK", "CLUSTER SETSLOT 0 NODE %s", node_id(move.to));
    node_expect(move.from, "OK", "CLUSTER SETSLOT 0 NODE %s", node_id(move.to));
    node_expect(move.from, redirect("MOVED", move.to), "GET %sa", tag);
    node_expect(move.to, "[1, 2, 3]", "MGET %sa %sb %sc", tag, tag, tag);
    cluster_wait_ok(move.cluster, 10000);
}

/* COPY, REPLACE, a target that can't be reached, and keys with an expiry. */
Test(reshard, migrate_keeps_expiries_and_existing_keys)
{
    struct move move = start_moving_slot_0();
    node_expect(move.from, "1", "PEXPIRE %sa 100000", tag);
    node_expect(move.from, "OK", "MIGRATE 127.0.0.1 %d %sa 0 5000 COPY", node_port(move.to), tag);
    node_expect(move.from, "1", "GET %sa", tag);
    node_expect(move.to, "OK", "ASKING");
    int64_t left = node_integer(move.to, "PTTL %sa", tag);
    cr_expect(left > 80000 && left <= 100000, "%lld", (long long)left);
    node_expect(move.from, "-ERR Target instance replied with error: BUSYKEY *",
        "MIGRATE 127.0.0.1 %d %sa 0 5000", node_port(move.to), tag);
    node_expect(
        move.from, "OK", "MIGRATE 127.0.0.1 %d %sa 0 5000 REPLACE", node_port(move.to), tag);
    node_expect(move.from, "-IOERR *", "MIGRATE 127.0.0.1 %d %sb 0 1000", port_reserve(), tag);
    node_expect(move.from, "2", "GET %sb", tag);
    node_expect(move.from, "OK", "CLUSTER SETSLOT 0 STABLE");
    node_expect(move.to, "OK", "CLUSTER SETSLOT 0 STABLE");
}

Test(reshard, impossible_slot_changes_are_refused)
{
    struct move move = start_moving_slot_0();
    const char *unknown = "0123456789012345678901234567890123456789";
    node_expect(move.from, "-ERR Can't assign hashslot 0 to a different node while I still hold *",
        "CLUSTER SETSLOT 0 NODE %s", node_id(move.to));
    node_expect(move.to, "-ERR I'm not the owner of hash slot 0", "CLUSTER SETSLOT 0 MIGRATING %s",
        node_id(move.from));
    node_expect(move.from, "-ERR I'm already the owner of hash slot 0",
        "CLUSTER SETSLOT 0 IMPORTING %s", node_id(move.to));
    node_expect(move.from, scratch_printf("-ERR I don't know about node %s", unknown),
        "CLUSTER SETSLOT 0 MIGRATING %s", unknown);
    node_expect(move.from, "-ERR Slot 0 is already busy", "CLUSTER ADDSLOTS 0");
    node_expect(move.from, "-ERR Invalid or out of range slot", "CLUSTER SETSLOT 16384 STABLE");
}

/* The replies come in the order of the commands, and each command sees the changes of those before
 * it. */
Test(reshard, pipelined_slot_changes_are_answered_in_order)
{
    struct move move = start_moving_slot_0();
    const char *to = node_id(move.to), *ask = scratch_printf("%s\r\n", redirect("ASK", move.to));
    const struct {
        const char *command, *reply;
    } steps[] = {
        { scratch_printf("CLUSTER SETSLOT 0 MIGRATING %s", to), "+OK\r\n" },
        { scratch_printf("GET %sc", tag), ask },
        { "CLUSTER SETSLOT 0 STABLE", "+OK\r\n" },
        { scratch_printf("GET %sc", tag), "$-1\r\n" },
        { "CLUSTER SETSLOT 16384 STABLE", "-ERR Invalid or out of range slot\r\n" },
        { "CLUSTER SETSLOT 0", "-ERR wrong number of arguments for 'cluster|setslot' command\r\n" },
        { scratch_printf("CLUSTER SETSLOT 0 MIGRATING %s", to), "+OK\r\n" },
        { "CLUSTER ADDSLOTS x", "-ERR Invalid or out of range slot\r\n" },
        { "CLUSTER ADDSLOTS 0", "-ERR Slot 0 is already busy\r\n" },
        { scratch_printf("GET %sc", tag), ask },
        { "CLUSTER COUNTKEYSINSLOT 0", ":2\r\n" },
        { "CLUSTER SETSLOT 0 STABLE", "+OK\r\n" },
        { "MULTI", "+OK\r\n" },
        { scratch_printf("CLUSTER SETSLOT 0 MIGRATING %s", to), "+QUEUED\r\n" },
        { "CLUSTER SETSLOT 16384 STABLE", "+QUEUED\r\n" },
        { "EXEC", "*2\r\n+OK\r\n-ERR Invalid or out of range slot\r\n" },
        { "CLIENT REPLY SKIP", "" },
        { "CLUSTER ADDSLOTS 0", "" },
        { "CLUSTER SETSLOT 0 STABLE", "+OK\r\n" },
        { scratch_printf("GET %sc", tag), "$-1\r\n" },
    };
    enum { STEPS = sizeof(steps) / sizeof(*steps), ROUNDS = 100 };
    struct buffer all = {};
    for (int i = 0; i < STEPS * ROUNDS; i++)
        buffer_printf(&all, "%s\r\n", steps[i % STEPS].command);
    struct raw *raw = raw_open(node_port(move.from));
    cr_assert(raw_send(raw, all.data, all.len));
    for (int i = 0; i < STEPS * ROUNDS; i++)
        if (*steps[i % STEPS].reply)
            raw_expect_next(raw, steps[i % STEPS].reply);
    raw_close(raw);
    buffer_free(&all);
}

/* A long run of slot changes without any other command between them. */
Test(reshard, thousands_of_slot_changes_fit_in_one_pipeline)
{
    enum { COUNT = 5000 };
    struct move move = start_moving_slot_0();
    const char *to = node_id(move.to);
    struct buffer all = {};
    for (int slot = 1; slot <= COUNT; slot++)
        buffer_printf(
            &all, "CLUSTER SETSLOT %d MIGRATING %s\r\n", slot % 7 ? slot : 16383 - slot, to);
    struct raw *raw = raw_open(node_port(move.from));
    cr_assert(raw_send(raw, all.data, all.len));
    for (int slot = 1; slot <= COUNT; slot++)
        if (slot % 7)
            raw_expect_next(raw, "+OK\r\n");
        else
            raw_expect_next(
                raw, scratch_printf("-ERR I'm not the owner of hash slot %d\r\n", 16383 - slot));
    const char *line = cluster_nodes_line(move.from, move.from);
    for (int slot = 1; slot <= COUNT; slot++)
        cr_expect_eq(slot % 7 != 0, strstr(line, scratch_printf("[%d->-%s]", slot, to)) != NULL);
    raw_close(raw);
    buffer_free(&all);
}

/* Both nodes restart. */
Test(reshard, migrating_slot_survives_a_restart)
{
    struct move move = start_moving_slot_0();
    node_stop(move.from);
    node_stop(move.to);
    node_restart(move.from);
    node_restart(move.to);
    cluster_wait_ok(move.cluster, 20000);
    const char *expected = scratch_printf("[0->-%s]", node_id(move.to));
    cr_expect_not_null(strstr(cluster_nodes_line(move.from, move.from), expected), "%s",
        cluster_nodes_line(move.from, move.from));
    expected = scratch_printf("[0-<-%s]", node_id(move.from));
    cr_expect_not_null(strstr(cluster_nodes_line(move.to, move.to), expected), "%s",
        cluster_nodes_line(move.to, move.to));
}

enum { MOVED_KEYS = 100 };

/* Moves half of the keys of slot 0 from node 0 to node 1, and leaves the slot open. */
static struct cluster *start_half_moved_slot(const char *config)
{
    struct cluster *cluster = cluster_start(3, 1, "%s", config);
    struct node *from = cluster->nodes[0], *to = cluster->nodes[1];
    for (int i = 0; i < MOVED_KEYS; i++)
        node_expect(from, "OK", "SET %s%d value-%d", tag, i, i);
    node_expect(to, "OK", "CLUSTER SETSLOT 0 IMPORTING %s", node_id(from));
    node_expect(from, "OK", "CLUSTER SETSLOT 0 MIGRATING %s", node_id(to));
    for (int i = 0; i < MOVED_KEYS; i += 2)
        node_expect(from, "OK", "MIGRATE 127.0.0.1 %d %s%d 0 5000", node_port(to), tag, i);
    for (int i = 0; i < 2; i++)
        wait_until(10000, node_in_sync(cluster->nodes[3 + i], cluster->nodes[i]));
    return cluster;
}

static void expect_all_moved_keys(struct cluster *cluster)
{
    int ports[] = { node_port(cluster->nodes[2]) };
    struct router *router = router_open(ports, 1);
    for (int i = 0; i < MOVED_KEYS; i++) {
        const char *key = scratch_printf("%s%d", tag, i);
        cr_expect_str_eq(router_text(router, 10000, key, 2, (const char *[]){ "GET", key }),
            scratch_printf("value-%d", i), "%s", key);
    }
    router_close(router);
}

/* A primary dies while it moves a slot. Its replica continues the move: all keys can be read, the
 * move can be finished, and `slotctl check` says how. */
static void replace_during_move(
    struct cluster *cluster, struct node *killed, struct node *successor)
{
    node_kill(killed);
    wait_until(20000, node_has_role(successor, "master"));
    cluster_wait_ok(cluster, 20000);
    expect_all_moved_keys(cluster);
    const char *output,
        *check = scratch_printf("'%s' -p %d check", console_path(), node_port(cluster->nodes[2]));
    int status = shell_run(60000, &output,
        "found=$(%s); echo \"$found\"; "
        "repair=$(echo \"$found\" | grep -A1 'slot 0 is open' | sed -n 's/.*repair: slotctl//p'); "
        "'%s' --yes $repair",
        check, console_path());
    cr_assert_eq(status, 0, "status %d\n%s", status, output);
    shell_run(20000, &output, "%s", check);
    cr_expect_null(strstr(output, "is open"), "%s", output);
    expect_all_moved_keys(cluster);
}

/* Otherwise a client that reads from replicas would not find the keys that have moved. */
Test(reshard, replicas_redirect_readers_like_their_primaries)
{
    struct cluster *cluster = start_half_moved_slot("cluster-node-timeout 15000\n");
    struct node *from = cluster->nodes[0], *to = cluster->nodes[1];
    struct node *leaving = cluster->nodes[3], *arriving = cluster->nodes[4];
    node_expect(from, "OK", "CLUSTER SETSLOT 0 MIGRATING %s TIMEOUT 0", node_id(to));
    node_expect(to, "OK", "CLUSTER SETSLOT 0 IMPORTING %s TIMEOUT 0", node_id(from));
    wait_until(10000, strstr(cluster_nodes_line(leaving, leaving), "[0->-") &&
                          strstr(cluster_nodes_line(arriving, arriving), "[0-<-"));
    node_expect(leaving, redirect("MOVED", from), "GET %s0", tag);
    node_expect(leaving, "OK", "READONLY");
    wait_until(10000, strcmp(node_text(leaving, "GET %s0", tag), redirect("ASK", to)) == 0);
    node_expect(leaving, "value-1", "GET %s1", tag);
    node_expect(leaving, "-TRYAGAIN *", "MGET %s0 %s1", tag, tag);
    node_expect(leaving, redirect("MOVED", from), "SET %s0 x", tag);
    node_expect(leaving, redirect("MOVED", from), "EVAL %s 1 %s1", "#!lua\nreturn 1", tag);
    node_expect(arriving, "OK", "READONLY");
    node_expect(arriving, redirect("MOVED", from), "GET %s0", tag);
    wait_until(10000, node_text(arriving, "ASKING") &&
                          strcmp(node_text(arriving, "GET %s0", tag), "value-0") == 0);

    node_pause(leaving);
    node_expect(from, "-NOREPLICAS *", "CLUSTER SETSLOT 0 STABLE TIMEOUT 1");
    node_expect(from, "-ERR timeout is negative", "CLUSTER SETSLOT 0 STABLE TIMEOUT -1");
    node_resume(leaving);
    wait_until(10000, strcmp(node_text(leaving, "GET %s0", tag), "(nil)") == 0);
}

Test(reshard, target_takes_a_slot_that_its_source_has_assigned_to_it)
{
    struct move move = start_moving_slot_0();
    node_expect(move.from, "OK", "MIGRATE 127.0.0.1 %d %s 0 5000 KEYS %sa %sb", node_port(move.to),
        "", tag, tag);
    node_expect(move.from, "OK", "CLUSTER SETSLOT 0 NODE %s", node_id(move.to));
    wait_until(10000, strcmp(node_text(move.to, "MGET %sa %sb", tag, tag), "[1, 2]") == 0);
    cluster_wait_ok(move.cluster, 10000);
}

/* The second node has slot 6000 open for the third, and slot 5 from the first. To take that, it
 * needs a new epoch. */
static struct cluster *open_crossing_moves(void)
{
    struct cluster *cluster = cluster_start(3, 0, "cluster-node-timeout 60000\n");
    struct node *middle = cluster->nodes[1];
    node_expect(middle, "OK", "CLUSTER SETSLOT 6000 MIGRATING %s", node_id(cluster->nodes[2]));
    node_expect(middle, "OK", "CLUSTER SETSLOT 5 IMPORTING %s", node_id(cluster->nodes[0]));
    return cluster;
}

static int64_t read_current_epoch(struct node *node)
{
    return info_number(node_text(node, "CLUSTER INFO"), "cluster_current_epoch");
}

static void interrupt_waiting_setslot(const char *command, const char *expected)
{
    struct cluster *cluster = open_crossing_moves();
    struct node *middle = cluster->nodes[1];
    struct client *waiting = client_open(node_port(middle));
    int64_t epoch = read_current_epoch(middle);
    node_pause(cluster->nodes[2]);
    client_queue(waiting, "CLUSTER SETSLOT 5 NODE %s", node_id(middle));
    client_flush(waiting);
    wait_until(20000, read_current_epoch(middle) > epoch);
    node_expect(middle, "OK", command, node_id(cluster->nodes[0]));
    node_resume(cluster->nodes[2]);
    client_expect_next(waiting, expected);
    client_close(waiting);
}

Test(reshard, a_waiting_setslot_does_not_end_a_move_that_was_taken_back, CASE_TEST)
{
    static const char cancelled[] = "-ERR The move of slot 5 was cancelled*";
    interrupt_waiting_setslot("CLUSTER SETSLOT 5 STABLE", cancelled);
    interrupt_waiting_setslot("CLUSTER SETSLOT 5 NODE %s", cancelled);
    interrupt_waiting_setslot("CLUSTER RESET SOFT", cancelled);
    interrupt_waiting_setslot("CLUSTER SETSLOT 5 IMPORTING %s", "OK");
}

Test(
    reshard, a_waiting_setslot_takes_the_last_slot_of_a_source_that_has_become_a_replica, CASE_TEST)
{
    struct cluster *cluster = open_crossing_moves();
    struct node *source = cluster->nodes[0], *middle = cluster->nodes[1];
    struct client *waiting = client_open(node_port(middle));
    int64_t epoch = read_current_epoch(middle);
    node_expect(source, "OK", "CLUSTER DELSLOTSRANGE 0 4 6 5460");
    node_pause(cluster->nodes[2]);
    client_queue(waiting, "CLUSTER SETSLOT 5 NODE %s", node_id(middle));
    client_flush(waiting);
    wait_until(20000, read_current_epoch(middle) > epoch);
    node_expect(source, "OK", "CLUSTER SETSLOT 5 NODE %s", node_id(middle));
    wait_until(20000, cluster_sees(middle, source, "slave"));
    node_resume(cluster->nodes[2]);
    client_expect_next(waiting, "OK");
    client_close(waiting);
}

Test(reshard, setslot_does_not_wait_for_a_target_without_an_address, CASE_TEST)
{
    struct cluster *cluster = open_crossing_moves();
    struct node *middle = cluster->nodes[1];
    node_expect(cluster->nodes[2], "OK", "CLUSTER RESET HARD");
    wait_until(20000, strstr(node_text(middle, "CLUSTER NODES"), "noaddr"));
    node_expect(middle, "OK", "CLUSTER SETSLOT 5 NODE %s", node_id(middle));
}

Test(reshard, setslot_stops_waiting_for_a_target_that_only_sends, CASE_TEST)
{
    struct cluster *cluster = open_crossing_moves();
    struct node *middle = cluster->nodes[1], *target = cluster->nodes[2];
    node_expect(target, "OK", "CONFIG SET cluster-ping-interval 100 cluster-announce-bus-port 1");
    wait_until(20000, strstr(cluster_nodes_line(middle, target), "disconnected"));
    node_expect(middle, "OK", "CONFIG SET cluster-node-timeout 1500");
    node_expect(middle, "OK", "CLUSTER SETSLOT 5 NODE %s", node_id(middle));
}

Test(reshard, replica_of_the_source_goes_on)
{
    struct cluster *cluster = start_half_moved_slot("");
    replace_during_move(cluster, cluster->nodes[0], cluster->nodes[3]);
}

Test(reshard, replica_of_the_target_goes_on, CASE_TEST)
{
    struct cluster *cluster = start_half_moved_slot("");
    replace_during_move(cluster, cluster->nodes[1], cluster->nodes[4]);
}
