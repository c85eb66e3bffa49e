/* Plans of all operations. A plan says what slotctl will do, before it does it. */
#include "console/operation/plan.h"

#include "console/model/build.h"
#include "console/model/merge.h"
#include "console/operation/move_record.h"
#include "console/operation/operation_about.h"
#include "console/operation/plan_remove.h"
#include "tests/support/expect_plan.h"
#include "tests/support/fake_cluster.h"
#include "tests/support/scratch.h"
#include <criterion/criterion.h>
#include <stdio.h>

static struct model *model;
static struct plan plan;
static struct error error;

static void setup(void)
{
    model = model_build_new();
    plan = (struct plan){};
}

static void teardown(void)
{
    plan_free(&plan);
    model_build_free(model);
}

TestSuite(console_plan, .init = setup, .fini = teardown);

static int node_at(int port)
{
    return fake_cluster_find(model, port);
}

/* Adds nodes that are in no cluster yet, for plan_create. */
static void add_empty_nodes(const char *const *hosts, int count, struct address *addresses)
{
    for (int i = 0; i < count; i++) {
        int index = fake_cluster_add_empty(model, i, hosts[i], 7001 + i);
        addresses[i] = model->nodes[index]->address;
    }
    fake_cluster_update(model);
}

static const char *const one_host[] = { "127.0.0.1", "127.0.0.1", "127.0.0.1", "127.0.0.1",
    "127.0.0.1", "127.0.0.1", "127.0.0.1" };

Test(console_plan, create_gives_all_primaries_equally_many_slots)
{
    struct address addresses[6];
    add_empty_nodes(one_host, 6, addresses);
    cr_assert(plan_create(model, addresses, 6, 1, &plan, &error), "%s", error.text);
    cr_assert_eq(plan.node_count, 6);
    unsigned given = 0, replicas = 0;
    for (size_t i = 0; i < plan.step_count; i++) {
        if (plan.steps[i].kind == PLAN_ADD_SLOTS) {
            unsigned count = slot_set_count(plan.steps[i].slots);
            cr_assert(count == 5461 || count == 5462);
            given += count;
        }
        replicas += plan.steps[i].kind == PLAN_REPLICATE;
    }
    cr_assert_eq(given, SLOT_COUNT);
    cr_assert_eq(replicas, 3);
    expect_plan_summary(&plan, "create a cluster of 3 primaries with 3 replicas");
    cr_assert(strstr(plan.notes, "same host") != NULL);
    expect_plan_command(&plan,
        "create 127.0.0.1:7001 127.0.0.1:7002 127.0.0.1:7003 127.0.0.1:7004 127.0.0.1:7005 "
        "127.0.0.1:7006 --replicas 1");
}

Test(console_plan, create_spreads_primaries_and_replicas_over_hosts)
{
    static const char *const hosts[] = { "10.0.0.1", "10.0.0.1", "10.0.0.2", "10.0.0.2", "10.0.0.3",
        "10.0.0.3" };
    struct address addresses[6];
    add_empty_nodes(hosts, 6, addresses);
    cr_assert(plan_create(model, addresses, 6, 1, &plan, &error), "%s", error.text);
    const char *seen[3];
    int primaries = 0;
    for (size_t i = 0; i < plan.step_count; i++) {
        const struct plan_step *step = &plan.steps[i];
        if (step->kind == PLAN_ADD_SLOTS)
            seen[primaries++] = plan.nodes[step->node].address.ip;
        else if (step->kind == PLAN_REPLICATE)
            cr_assert_str_neq(plan.nodes[step->node].address.ip, plan.nodes[step->peer].address.ip);
    }
    cr_assert_eq(primaries, 3);
    cr_assert_str_neq(seen[0], seen[1]);
    cr_assert_str_neq(seen[1], seen[2]);
    cr_assert_str_neq(seen[0], seen[2]);
    cr_assert_str_eq(plan.notes, "");
}

Test(console_plan, create_refuses_too_few_nodes)
{
    struct address addresses[5];
    add_empty_nodes(one_host, 5, addresses);
    expect_plan_refused(
        plan_create(model, addresses, 5, 1, &plan, &error), &error, "specify at least 6 nodes");
}

Test(console_plan, create_refuses_nodes_with_keys_unreachable_and_repeated_ones)
{
    struct address addresses[3];
    add_empty_nodes(one_host, 3, addresses);
    model->nodes[1]->figures.keys = 5;
    expect_plan_refused(
        plan_create(model, addresses, 3, 0, &plan, &error), &error, "127.0.0.1:7002 holds 5 keys");
    model->nodes[1]->figures.keys = 0;
    model_build_trouble(model, 2, MODEL_NO_CONNECTION, "127.0.0.1:7003: Connection refused", 1000);
    expect_plan_refused(plan_create(model, addresses, 3, 0, &plan, &error), &error, "refused");
    model->nodes[2]->trouble[0] = '\0';
    addresses[2] = addresses[0];
    expect_plan_refused(plan_create(model, addresses, 3, 0, &plan, &error), &error, "twice");
    model->covered = 1; /* as an interrupted create leaves them */
    expect_plan_refused(plan_create(model, addresses, 3, 0, &plan, &error), &error, "twice");
}

Test(console_plan, create_refuses_members_of_a_cluster)
{
    fake_cluster_create(model, "0-5460", "10923-16383");
    struct address addresses[3];
    for (int i = 0; i < 3; i++)
        addresses[i] = model->nodes[node_at(7001 + i)]->address;
    expect_plan_refused(
        plan_create(model, addresses, 3, 0, &plan, &error), &error, "already in a cluster");
    struct model_view *view = &model->nodes[node_at(7001)]->view;
    static struct model_view_line lines[2];
    static struct model_view_node lost = { .id = { "its-id" }, .flags = NODE_NO_ADDRESS };
    struct model_view all = *view;
    lines[0] = all.lines[all.self];
    lines[1].node = &lost;
    view->lines = lines;
    view->line_count = 2;
    view->self = 0;
    expect_plan_refused(
        plan_create(model, addresses, 3, 0, &plan, &error), &error, "a cluster with its-id");
    *view = all;
}

Test(console_plan, reshard_takes_slots_from_all_others_in_proportion)
{
    fake_cluster_create(model, "0-5460", "10923-16383");
    struct plan_reshard_request request = { .to = node_at(7003), .slots = 1001 };
    cr_assert(plan_reshard(model, &request, &plan, &error), "%s", error.text);
    cr_assert_eq(plan_slot_count(&plan), 1001);
    cr_assert_eq(plan.step_count, 2);
    for (size_t i = 0; i < 2; i++) {
        unsigned count = slot_set_count(plan.steps[i].slots);
        cr_assert(count == 500 || count == 501, "%u", count);
        cr_assert_not(plan.steps[i].resumed);
    }
    const struct plan_node *target = &plan.nodes[plan.steps[0].node];
    cr_assert_eq(target->slots_before, 5461);
    cr_assert_eq(target->slots_after, 6462);
}

Test(console_plan, reshard_does_not_skip_a_slot_that_the_target_has_lost)
{
    fake_cluster_create(model, "0-5460", "10923-16383");
    struct slot_set ranges = {};
    slot_set_add(&ranges, 16000);
    model->slots[16000].denied = true;
    struct plan_reshard_request request = { .to = node_at(7003), .ranges = &ranges };
    expect_plan_refused(
        plan_reshard(model, &request, &plan, &error), &error, "no longer claims slot 16000");
}

Test(console_plan, reshard_moves_the_given_ranges)
{
    fake_cluster_create(model, "0-5460", "10923-16383");
    struct slot_set ranges = {};
    slot_set_add_range(&ranges, 0, 99);
    slot_set_add_range(&ranges, 16000, 16010); /* the target has these */
    struct plan_reshard_request request = { .to = node_at(7003), .ranges = &ranges };
    cr_assert(plan_reshard(model, &request, &plan, &error), "%s", error.text);
    cr_assert_eq(plan_slot_count(&plan), 100);
    cr_assert_eq(plan.steps[0].keys, 100, "7001 has as many keys as slots");
    cr_assert_eq(plan.steps[0].bytes, 100000);
    expect_plan_summary(&plan, "move 100 slots (100 keys, about 98 kB) from A 7001 to C 7003");
    expect_plan_command(&plan, "reshard --to %s --range 0-99", fake_cluster_id(2));
}

Test(console_plan, reshard_names_each_source_once)
{
    fake_cluster_create(model, "0-5460", "10923-16383");
    struct slot_set ranges = {};
    slot_set_add_range(&ranges, 5411, 5510);
    struct plan_reshard_request request = { .to = node_at(7003), .ranges = &ranges };
    cr_assert(plan_reshard(model, &request, &plan, &error), "%s", error.text);
    expect_plan_summary(
        &plan, "move 100 slots (50 keys, about 49 kB) from A 7001, B 7002 to C 7003");
}

Test(console_plan, reshard_knows_the_keys_of_counted_slots)
{
    fake_cluster_create(model, "0-5460", "10923-16383");
    struct slot_set ranges = {};
    slot_set_add_range(&ranges, 0, 1);
    model->slot_keys[0] = 7;
    model->slot_keys[1] = 0;
    struct plan_reshard_request request = { .to = node_at(7003), .ranges = &ranges };
    cr_assert(plan_reshard(model, &request, &plan, &error), "%s", error.text);
    cr_assert_eq(plan_key_count(&plan), 7);
}

Test(console_plan, reshard_from_a_replica_takes_from_its_primary)
{
    fake_cluster_create(model, "0-5460", "10923-16383");
    int from = node_at(7004);
    struct plan_reshard_request request = {
        .from = &from, .from_count = 1, .to = node_at(7002), .slots = 10
    };
    cr_assert(plan_reshard(model, &request, &plan, &error), "%s", error.text);
    cr_assert_eq(plan.nodes[plan.steps[0].peer].address.port, 7001);
}

Test(console_plan, reshard_refuses_impossible_requests)
{
    fake_cluster_create(model, "0-5460", "10923-16383");
    int from = node_at(7001);
    struct slot_set ranges = {};
    struct plan_reshard_request request = {
        .from = &from, .from_count = 1, .to = node_at(7002), .slots = 6000
    };
    expect_plan_refused(plan_reshard(model, &request, &plan, &error), &error,
        "have 5461 slots, but 6000 were requested");
    request.to = node_at(7001);
    expect_plan_refused(plan_reshard(model, &request, &plan, &error), &error, "the same node");
    slot_set_add(&ranges, 20);
    request = (struct plan_reshard_request){ .to = node_at(7001), .ranges = &ranges };
    cr_assert(plan_reshard(model, &request, &plan, &error), "%s", error.text);
    cr_assert_eq(plan.step_count, 0);
    expect_plan_summary(&plan, "nothing to do: A 7001 already has these slots");
    plan_free(&plan);
    request = (struct plan_reshard_request){ .to = node_at(7002) };
    cr_assert_not(plan_reshard(model, &request, &plan, &error));
}

Test(console_plan, add_makes_a_node_a_primary_or_a_replica)
{
    fake_cluster_create(model, "0-5460", "10923-16383");
    fake_cluster_add_empty(model, 8, "127.0.0.1", 7009);
    fake_cluster_update(model);
    struct address address = model->nodes[node_at(7009)]->address;
    cr_assert(plan_add(model, &address, 1, MODEL_NOBODY, &plan, &error), "%s", error.text);
    cr_assert_eq(plan.node_count, 6, "all nodes must know the new one in the end");
    cr_assert_eq(plan.step_count, 2);
    expect_plan_summary(&plan, "add 7009 as a primary");
    expect_plan_command(&plan, "add 127.0.0.1:7009");
    plan_free(&plan);
    cr_assert(plan_add(model, &address, 1, node_at(7004), &plan, &error), "%s", error.text);
    expect_plan_summary(&plan, "add 7009 as a replica of A 7001");
    expect_plan_command(&plan, "add 127.0.0.1:7009 --to %s", fake_cluster_id(0));
    plan_free(&plan);
    expect_plan_refused(plan_add(model, &address, 1, node_at(7009), &plan, &error), &error,
        "can't become a replica of itself");
    address = model->nodes[node_at(7002)]->address;
    expect_plan_refused(plan_add(model, &address, 1, MODEL_NOBODY, &plan, &error), &error,
        "7002 is already in this cluster, as a primary with 5462 slots");
}

Test(console_plan, add_warns_of_a_replica_with_fewer_databases)
{
    fake_cluster_create(model, "0-5460", "10923-16383");
    fake_cluster_add_empty(model, 8, "127.0.0.1", 7009);
    fake_cluster_update(model);
    setting_keep(&model->nodes[node_at(7001)]->settings, BYTES("cluster-databases"), BYTES("16"));
    setting_keep(&model->nodes[node_at(7009)]->settings, BYTES("cluster-databases"), BYTES("1"));
    struct address address = model->nodes[node_at(7009)]->address;
    cr_assert(plan_add(model, &address, 1, node_at(7001), &plan, &error), "%s", error.text);
    cr_expect_not_null(strstr(plan.notes, "cluster-databases 16"), "%s", plan.notes);
}

Test(console_plan, commands_of_modules_can_explain_missing_keys)
{
    struct bytes info = BYTES("# Commandstats\r\ncmdstat_VREM:calls=50,usec=9\r\n");
    cr_expect_eq(move_record_parse_stats(info, false).removed, 50);
}

/* `add` was interrupted when the new node had got CLUSTER MEET, and the others didn't know of
 * it. */
Test(console_plan, add_goes_on_with_a_node_that_has_only_met_the_primary)
{
    fake_cluster_create(model, "0-5460", "10923-16383");
    const char *lines =
        scratch_printf("%s 127.0.0.1:7009@17009 myself,master - 0 0 0 connected\n"
                       "%040d 127.0.0.1:7001@17001 master,handshake - 0 0 0 disconnected\n",
            fake_cluster_id(8), 7);
    int index = fake_cluster_add(model, "127.0.0.1", 7009);
    cr_assert(model_build_view(model, index, bytes_of(lines), 1000, 1700000000000));
    model_build_info(model, index, BYTES("used_memory:1\r\n"), 1000);
    fake_cluster_update(model);
    struct address address = model->nodes[node_at(7009)]->address;
    cr_assert(plan_add(model, &address, 1, node_at(7001), &plan, &error), "%s", error.text);
    expect_plan_summary(&plan, "add D 7009 as a replica of A 7001");
    plan_free(&plan);
    cr_assert(plan_add(model, &address, 1, MODEL_NOBODY, &plan, &error), "%s", error.text);
    plan_free(&plan);
}

/* The two clusters would become one, in which nodes delete keys of slots that others own. */
Test(console_plan, add_refuses_a_node_of_another_cluster)
{
    fake_cluster_create(model, "0-5460", "10923-16383");
    for (int viewer = 7; viewer < 9; viewer++) {
        const char *lines =
            scratch_printf("%s 10.0.0.1:%d@17008 %smaster - 0 1700000000000 1 connected 0-16383\n"
                           "%s 10.0.0.1:%d@17009 %sslave %s 0 1700000000000 1 connected\n",
                fake_cluster_id(7), 7008, viewer == 7 ? "myself," : "", fake_cluster_id(8), 7009,
                viewer == 8 ? "myself," : "", fake_cluster_id(7));
        int index = fake_cluster_add(model, "10.0.0.1", 7001 + viewer);
        cr_assert(model_build_view(model, index, bytes_of(lines), 1000, 1700000000000));
        model_build_info(model, index, BYTES("used_memory:1\r\n"), 1000);
    }
    fake_cluster_update(model);
    for (int port = 7008; port <= 7009; port++) {
        struct address address = model->nodes[node_at(port)]->address;
        for (int to = 0; to < 3; to++)
            expect_plan_refused(plan_add(model, &address, 1,
                                    to == 0   ? MODEL_NOBODY
                                    : to == 1 ? node_at(7001)
                                              : node_at(port == 7008 ? 7009 : 7008),
                                    &plan, &error),
                &error, "is already in a cluster");
    }
}

Test(console_plan, remove_refuses_a_node_with_slots)
{
    fake_cluster_create(model, "0-5460", "10923-16383");
    expect_plan_refused(
        plan_remove(model, node_at(7002), false, &plan, &error), &error, "has 5462 slots");
    cr_assert(plan_remove(model, node_at(7004), false, &plan, &error), "%s", error.text);
    cr_assert_eq(plan.step_count, 2);
    cr_assert_eq(plan.node_count, 5);
    expect_plan_summary(&plan, "remove A 7004 from the cluster");
    expect_plan_command(&plan, "remove %s", fake_cluster_id(3));
}

Test(console_plan, with_redis_only_dead_nodes_are_removed_while_a_member_is_down)
{
    fake_cluster_create(model, "0-5460", "10923-16383");
    fake_cluster_silence(model, 7005);
    cr_expect(plan_remove_check_members(model, node_at(7004), &error));
    model_build_info(model, node_at(7002), BYTES("redis_version:7.0.15\r\n"), 1000);
    expect_plan_refused(
        plan_remove(model, node_at(7004), false, &plan, &error), &error, "can't forget");
    cr_assert(plan_remove(model, node_at(7004), true, &plan, &error), "%s", error.text);
    expect_plan_command(&plan, "remove %s --accept-loss", fake_cluster_id(3));
    cr_expect_not_null(strstr(plan.notes, "don't reuse"), "%s", plan.notes);
    fake_cluster_silence(model, 7004);
    cr_expect(plan_remove_check_members(model, node_at(7004), &error));
}

/* Only 7002 knows the ID, which has no address, and the slots of 7001 with a higher epoch. */
Test(console_plan, an_old_id_without_an_address_is_to_be_forgotten)
{
    static const char *const kinds[] = { "slots-not-served", "slots-claimed-twice" };
    for (int i = 0; i < 2; i++) {
        const char *view =
            scratch_printf("%s 127.0.0.1:7001@17001 %smaster - 0 0 4 connected %s\n"
                           "%s 127.0.0.1:7002@17002 %smaster - 0 0 2 connected 100-16383\n%s%s",
                fake_cluster_id(0), i == 0 ? "myself," : "", i == 0 ? "0-99" : "",
                fake_cluster_id(1), i == 1 ? "myself," : "", i == 1 ? fake_cluster_id(2) : "",
                i == 1 ? " :0@0 master,noaddr - 1 1 30 disconnected 0-99\n" : "");
        cr_assert(model_build_view(model, fake_cluster_add(model, "127.0.0.1", 7001 + i),
            bytes_of(view), 1000, 1700000000000));
    }
    fake_cluster_update(model);
    for (int i = 0; i < 2; i++) {
        const struct finding *finding = fake_cluster_finding(model, kinds[i]);
        cr_assert_not_null(finding, "%s", kinds[i]);
        cr_expect_eq(finding->repair, REPAIR_NONE);
        cr_expect_not_null(
            strstr(finding->advice, scratch_printf("FORGET %s on 7002", fake_cluster_id(2))), "%s",
            finding->advice);
    }
}

/* Removing a node deletes its data. */
Test(console_plan, remove_refuses_what_may_be_the_only_copy)
{
    fake_cluster_create(model, "0-5460", "10923-16383");
    fake_cluster_silence(model, 7001);
    expect_plan_refused(
        plan_remove(model, node_at(7004), false, &plan, &error), &error, "may have the only copy");
    char slots[160];
    snprintf(slots, sizeof slots, "0-5460 10923-16383 [77->-%s]", fake_cluster_id(2));
    model_build_free(model);
    model = model_build_new();
    fake_cluster_create(model, slots, "");
    fake_cluster_kill(model, 7003);
    expect_plan_refused(plan_remove(model, node_at(7003), false, &plan, &error), &error,
        "slots-open --accept-loss 77");
}

Test(console_plan, failover_of_a_primary_chooses_the_replica_with_the_most_data)
{
    fake_cluster_create(model, "0-5460", "10923-16383");
    cr_assert(
        plan_failover(model, node_at(7001), PLAN_FAILOVER_PLAIN, &plan, &error), "%s", error.text);
    expect_plan_summary(&plan, "A 7005 takes over from A 7001");
    cr_assert_eq(plan.nodes[plan.steps[0].node].slots_after, 5461);
}

Test(console_plan, an_undone_failover_or_addition_is_recognized)
{
    fake_cluster_create(model, "0-5460", "10923-16383");
    cr_assert(plan_failover(model, node_at(7001), PLAN_FAILOVER_PLAIN, &plan, &error));
    json_t *about = operation_about_plan(&plan);
    cr_expect(operation_about_is_as_before(about, model));
    model->nodes[node_at(7001)]->replica = true;
    cr_expect_not(operation_about_is_as_before(about, model));
    model->nodes[node_at(7001)]->replica = false;
    json_decref(about);
    plan_free(&plan);

    fake_cluster_add_empty(model, 8, "127.0.0.1", 7009);
    fake_cluster_update(model);
    struct address address = model->nodes[node_at(7009)]->address;
    cr_assert(plan_add(model, &address, 1, node_at(7004), &plan, &error), "%s", error.text);
    about = operation_about_plan(&plan);
    cr_expect_not(operation_about_is_as_before(about, model));
    struct model *without = model_build_new();
    fake_cluster_create(without, "0-5460", "10923-16383");
    cr_expect(operation_about_is_as_before(about, without));
    model_build_free(without);
    json_decref(about);
}

/* A forced failover loses writes. So it is advised only after the automatic election has had its
 * chance, but the user can still request it earlier. */
Test(console_plan, failover_leaves_a_dead_primary_to_the_election)
{
    enum { LATE_MS = 1000000 };
    fake_cluster_create(model, "0-5460", "10923-16383");
    expect_plan_refused(plan_failover(model, node_at(7002), PLAN_FAILOVER_PLAIN, &plan, &error),
        &error, "no reachable replica");
    setting_keep(&model->nodes[node_at(7002)]->settings, BYTES("cluster-node-timeout"),
        BYTES("10000")); /* the dead node can't report its own */
    fake_cluster_silence(model, 7001);
    expect_plan_refused(plan_failover(model, node_at(7004), PLAN_FAILOVER_PLAIN, &plan, &error),
        &error, "if 7001 stays down, the other primaries will elect a replica within 10 s");
    model->nodes[node_at(7004)]->no_failover = model->nodes[node_at(7005)]->no_failover = true;
    expect_plan_refused(plan_failover(model, node_at(7004), PLAN_FAILOVER_PLAIN, &plan, &error),
        &error, "slotctl check explains how to recover it");
    cr_assert(
        plan_failover(model, node_at(7004), PLAN_FAILOVER_FORCE, &plan, &error), "%s", error.text);
    expect_plan_command(&plan, "failover %s --force", fake_cluster_id(3));
    plan_free(&plan);

    /* All views share what they say about it. */
    const struct model_view_line *line = model_find_line(model, node_at(7002), node_at(7001));
    ((struct model_view_node *)(uintptr_t)line->node)->flags |= NODE_FAIL;
    model_merge(model, LATE_MS, 1700000000000 + LATE_MS, LATE_MS, NULL);
    expect_plan_refused(plan_failover(model, node_at(7004), PLAN_FAILOVER_PLAIN, &plan, &error),
        &error, "slotctl check explains how to recover it without losing keys");
}

/* It can hand over later, without a loss. */
Test(console_plan, failover_advises_no_force_where_the_primary_answers)
{
    fake_cluster_create(model, "0-5460", "10923-16383");
    model->nodes[node_at(7004)]->figures.link_up = false;
    expect_plan_refused(plan_failover(model, node_at(7004), PLAN_FAILOVER_PLAIN, &plan, &error),
        &error, "wait until it reconnects");
    cr_expect_null(strstr(error.text, "force"), "%s", error.text);
}

Test(console_plan, json_has_all_nodes_and_steps)
{
    fake_cluster_create(model, "0-5460", "10923-16383");
    struct plan_reshard_request request = { .to = node_at(7003), .slots = 10 };
    cr_assert(plan_reshard(model, &request, &plan, &error), "%s", error.text);
    json_t *json = plan_to_json(&plan);
    cr_assert_not_null(json);
    cr_assert_str_eq(json_string_value(json_object_get(json, "operation")), "reshard");
    cr_assert_eq(json_array_size(json_object_get(json, "steps")), plan.step_count);
    cr_assert_eq(json_array_size(json_object_get(json, "nodes")), plan.node_count);
    json_decref(json);
}
