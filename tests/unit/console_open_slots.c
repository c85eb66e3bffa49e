/* Plans for open slots: slots that are marked as migrating or importing because an earlier move was
 * interrupted. Their keys are at two nodes. */
#include "console/model/build.h"
#include "console/model/guard.h"
#include "console/operation/plan.h"
#include "tests/support/expect_plan.h"
#include "tests/support/fake_cluster.h"
#include <criterion/criterion.h>
#include <stdio.h>
#include <string.h>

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

TestSuite(console_open_slots, .init = setup, .fini = teardown);

static int node_at(int port)
{
    return fake_cluster_find(model, port);
}

Test(console_open_slots, are_moved_first_by_the_next_reshard)
{
    char first[120], third[120];
    snprintf(first, sizeof first, "0-5460 [77->-%s]", fake_cluster_id(2));
    snprintf(third, sizeof third, "10923-16383 [77-<-%s]", fake_cluster_id(0));
    fake_cluster_create(model, first, third);
    cr_assert_eq(model->open, 1);
    struct plan_reshard_request request = { .to = node_at(7003), .slots = 10 };
    cr_assert(plan_reshard(model, &request, &plan, &error), "%s", error.text);
    cr_assert(plan.steps[0].resumed);
    cr_assert(slot_set_has(plan.steps[0].slots, 77));
    cr_assert_eq(plan_slot_count(&plan), 11);

    plan_free(&plan);
    struct slot_set ranges = {};
    slot_set_add(&ranges, 3);
    request =
        (struct plan_reshard_request){ .to = node_at(7003), .ranges = &ranges, .replace = true };
    cr_assert(plan_reshard(model, &request, &plan, &error), "%s", error.text);
    cr_expect_eq(plan_slot_count(&plan), 1, "--replace applies only to the range");
}

Test(console_open_slots, that_the_target_owns_already_are_not_counted_twice)
{
    char first[120];
    snprintf(first, sizeof first, "1-5460 [0->-%s]", fake_cluster_id(2));
    fake_cluster_create(model, first, "0 10923-16383");
    struct slot_set ranges = {};
    slot_set_add(&ranges, 0);
    struct plan_reshard_request request = { .to = node_at(7003), .ranges = &ranges };
    cr_assert(plan_reshard(model, &request, &plan, &error), "%s", error.text);
    cr_assert_eq(plan_slot_count(&plan), 1);
    for (size_t i = 0; i < plan.node_count; i++)
        cr_expect_eq(plan.nodes[i].slots_after, plan.nodes[i].slots_before);
}

/* The keys are at both ends, and clients find them all only while the slot is migrating. */
Test(console_open_slots, arrive_before_they_move_elsewhere)
{
    char first[120], third[120];
    snprintf(first, sizeof first, "0-5460 [77->-%s]", fake_cluster_id(2));
    snprintf(third, sizeof third, "10923-16383 [77-<-%s]", fake_cluster_id(0));
    fake_cluster_create(model, first, third);
    static const int targets[] = { 7002, 7001 }; /* 7001 is the owner: it gets the slot back */
    for (int i = 0; i < 2; i++) {
        struct slot_set ranges = {};
        slot_set_add(&ranges, 77);
        struct plan_reshard_request request = { .to = node_at(targets[i]), .ranges = &ranges };
        cr_assert(plan_reshard(model, &request, &plan, &error), "%s", error.text);
        cr_assert_eq(plan.step_count, 2);
        cr_assert(plan.steps[0].resumed);
        cr_assert_eq(plan.nodes[plan.steps[0].node].address.port, 7003);
        cr_assert_eq(plan.nodes[plan.steps[1].peer].address.port, 7003);
        cr_assert_eq(plan.nodes[plan.steps[1].node].address.port, targets[i]);
        cr_assert_not(plan.steps[1].resumed);
        plan_free(&plan);
    }
}

static void plan_move(unsigned slot, int to, bool possible)
{
    struct slot_set ranges = {};
    slot_set_add(&ranges, slot);
    struct plan_reshard_request request = { .to = to, .ranges = &ranges };
    plan_free(&plan);
    cr_assert_eq(plan_reshard(model, &request, &plan, &error), possible, "%s", error.text);
}

/* The plan that repairs the open slots. */
static void plan_fix(void)
{
    const struct finding *open = fake_cluster_finding(model, "slots-open");
    cr_assert_not_null(open);
    plan_free(&plan);
    cr_assert(plan_repair(model, open, NULL, &plan, &error), "%s", error.text);
}

/* 7004 got some keys of slot 16000 as a primary. Now it is a replica of 7001, which has them
 * too. */
Test(console_open_slots, follow_a_target_that_became_a_replica)
{
    char third[120];
    snprintf(third, sizeof third, "10923-16383 [16000->-%s]", fake_cluster_id(3));
    fake_cluster_create(model, "0-5460", third);
    plan_move(16000, node_at(7001), true);
    cr_assert_eq(plan.step_count, 1);
    cr_assert(plan.steps[0].resumed);
    cr_assert_eq(plan.nodes[plan.steps[0].peer].address.port, 7003);
    plan_move(16000, node_at(7004), true);
    cr_assert_eq(plan.nodes[plan.steps[0].node].address.port, 7001);
    char command[120];
    snprintf(command, sizeof command, "reshard --to %s --range 16000", fake_cluster_id(0));
    plan_fix();
    expect_plan_command(&plan, "%s", command);
}

Test(console_open_slots, go_back_to_an_owner_whose_replica_was_the_target)
{
    char first[120];
    snprintf(first, sizeof first, "0-5460 [77->-%s]", fake_cluster_id(3));
    fake_cluster_create(model, first, "10923-16383");
    plan_fix();
    expect_plan_summary(&plan, "roll back the move of slot 77 on A 7001");
    plan_move(77, node_at(7001), true);
    cr_assert_eq(plan.step_count, 1);
    cr_assert_eq(plan.steps[0].kind, PLAN_ROLL_BACK);
    expect_plan_summary(&plan, "roll back the move of slot 77 on A 7001");
    plan_move(77, node_at(7002), true);
    cr_assert_eq(plan.step_count, 2);
    cr_assert_eq(plan.steps[0].kind, PLAN_ROLL_BACK);
    cr_assert_eq(plan.steps[1].kind, PLAN_MOVE);
    cr_assert_eq(plan_slot_count(&plan), 1);
    expect_plan_command(&plan, "reshard --to %s --range 77", fake_cluster_id(1));
    struct plan_reshard_request request = { .to = node_at(7002), .slots = 78, .from_count = 0 };
    plan_free(&plan);
    cr_assert(plan_reshard(model, &request, &plan, &error), "%s", error.text);
    for (size_t i = 0; i < plan.step_count; i++)
        cr_assert_not(
            slot_set_has(plan.steps[i].slots, 77), "a number of slots never includes open ones");
}

Test(console_open_slots, with_a_lost_target_go_back_only_if_the_loss_is_accepted)
{
    char first[120], third[120];
    snprintf(first, sizeof first, "0-5460 [77->-%s]", fake_cluster_id(2));
    fake_cluster_create(model, first, "10923-16383");
    fake_cluster_silence(model, 7003);
    plan_move(77, node_at(7002), false);
    cr_expect(strstr(error.text, "fix slots-open --accept-loss 77"), "%s", error.text);
    const struct finding *open = fake_cluster_finding(model, "slots-open");
    expect_plan_refused(plan_repair(model, open, NULL, &plan, &error), &error, "only copy");
    cr_assert(plan_repair(model, open, &(struct plan_loss){ open->slots }, &plan, &error));
    cr_assert_eq(plan.steps[0].kind, PLAN_ROLL_BACK);
    cr_expect(plan.loses_keys);
    cr_assert(strstr(plan.notes, "7003, which is down") != NULL, "%s", plan.notes);
    teardown();

    setup(); /* here the target has a replica, which has the keys */
    snprintf(third, sizeof third, "10923-16383 [16000->-%s]", fake_cluster_id(0));
    fake_cluster_create(model, "0-5460", third);
    fake_cluster_silence(model, 7001);
    plan_move(16000, node_at(7002), false);
    cr_assert(
        strstr(error.text, "the other primaries will elect a replica") != NULL, "%s", error.text);
    expect_plan_refused(
        plan_repair(model, fake_cluster_finding(model, "slots-open"), NULL, &plan, &error), &error,
        "whose replica 7005 may have their keys: if 7001 stays down, the other primaries will "
        "elect");
}

Test(console_open_slots, are_a_problem_if_clients_cannot_reach_keys)
{
    char third[120];
    snprintf(third, sizeof third, "10923-16383 [16000->-%s]", fake_cluster_id(3));
    fake_cluster_create(model, "0-5460", third);
    cr_expect_eq(fake_cluster_finding(model, "slots-open")->severity, FINDING_WARNING);
    model->open_keys[16000] = 50;
    fake_cluster_update(model);
    const struct finding *open = fake_cluster_finding(model, "slots-open");
    cr_expect_eq(open->severity, FINDING_PROBLEM, "%s", open->text);
    cr_expect_not_null(open->clients);
}

/* --- the ends of a move stay in place --- */

/* Slot 77 is moving from 7001 to 7003. */
static void open_slot_77(void)
{
    char first[120], third[120];
    snprintf(first, sizeof first, "0-5460 [77->-%s]", fake_cluster_id(2));
    snprintf(third, sizeof third, "10923-16383 [77-<-%s]", fake_cluster_id(0));
    fake_cluster_create(model, first, third);
}

/* Plans to move the slots of 7003 from `first` on, and perhaps slot 77, to 7002. */
static bool plan_drain(unsigned first, bool with_77)
{
    struct slot_set ranges = {};
    slot_set_add_range(&ranges, first, SLOT_COUNT - 1);
    if (with_77)
        slot_set_add(&ranges, 77);
    struct plan_reshard_request request = { .to = node_at(7002), .ranges = &ranges };
    plan_free(&plan);
    return plan_reshard(model, &request, &plan, &error);
}

Test(console_open_slots, keep_their_target_from_giving_away_its_last_slot)
{
    open_slot_77();
    expect_plan_refused(plan_drain(10923, false), &error, "it is importing slot 77. Wait");
    expect_plan_refused(plan_drain(16383, false), &error, "it is importing slot 77. Wait");
    cr_expect(plan_drain(10923, true), "%s", error.text);

    fake_cluster_say_keys(model, 7003, 78, 5);
    expect_plan_refused(plan_drain(10923, true), &error, "has 5 keys in slots that it doesn't");
    plan_fix();
    model->nodes[node_at(7003)]->stray_count = 0;
    model->nodes[node_at(7003)]->hidden_keys = 5;
    expect_plan_refused(plan_drain(10923, true), &error, "merge or discard");
    model->nodes[node_at(7003)]->hidden_keys = 0;
    model->nodes[node_at(7003)]->hidden_keys_unknown = true;
    expect_plan_refused(plan_drain(10923, true), &error, "CLUSTER SLOT-STATS");
}

/* Neither move can be finished first, so the advice must not be to finish them. */
Test(console_open_slots, of_two_nodes_that_swap_their_only_slots_are_rolled_back)
{
    char first[120], third[120];
    const char *id_1 = fake_cluster_id(0), *id_3 = fake_cluster_id(2);
    snprintf(first, sizeof first, "0 [0->-%s] [16383-<-%s]", id_3, id_3);
    snprintf(third, sizeof third, "16383 [16383->-%s] [0-<-%s]", id_1, id_1);
    fake_cluster_create(model, first, third);
    expect_plan_refused(plan_drain(16383, false), &error, "CLUSTER SETSLOT 0 STABLE on 7001");
}

/* However many reshards share its slots, the one that takes the highest is refused. */
Test(console_open_slots, keys_left_behind_keep_several_reshards_from_emptying_a_node)
{
    fake_cluster_create(model, "0-5460", "10923-16383");
    fake_cluster_say_keys(model, 7003, 78, 5);
    plan_move(10923, node_at(7002), true);
    plan_move(16382, node_at(7002), true);
    expect_plan_refused(plan_drain(16383, false), &error, "must keep its highest slot");
}

Test(console_open_slots, are_finished_although_their_source_has_keys_left_behind)
{
    char third[120];
    snprintf(third, sizeof third, "10923-16383 [16383->-%s]", fake_cluster_id(0));
    fake_cluster_create(model, "0-5460", third);
    fake_cluster_say_keys(model, 7003, 78, 5);
    plan_fix();
    plan_move(16382, node_at(7002), false);
}

Test(console_open_slots, a_postponed_count_of_hidden_keys_prevents_a_restart)
{
    fake_cluster_create(model, "0-5460", "10923-16383");
    struct guard_request retire = { GUARD_RETIRE, node_at(7001) };
    model->nodes[retire.node]->hidden_keys_postponed = true;
    expect_plan_refused(guard_permits(model, &retire, &error), &error, "migrating or trimming");
}

Test(console_open_slots, keys_left_behind_keep_valkey_from_taking_over)
{
    static const char reason[] = "7001 has 5 keys in slots that it doesn't own";
    fake_cluster_create(model, "0-5460", "10923-16383");
    fake_cluster_say_keys(model, 7001, 6000, 5);
    struct guard_request retire = { GUARD_RETIRE, node_at(7001) };
    cr_expect(guard_permits(model, &retire, &error), "%s", error.text);
    cr_expect(plan_failover(model, node_at(7005), PLAN_FAILOVER_PLAIN, &plan, &error));
    plan_free(&plan);

    strcpy(model->nodes[node_at(7005)]->figures.version, "valkey 9.1.0");
    expect_plan_refused(
        plan_failover(model, node_at(7005), PLAN_FAILOVER_PLAIN, &plan, &error), &error, reason);
    expect_plan_refused(
        plan_failover(model, node_at(7005), PLAN_FAILOVER_FORCE, &plan, &error), &error, reason);
    strcpy(model->nodes[node_at(7001)]->figures.version, "valkey 9.1.0");
    expect_plan_refused(guard_permits(model, &retire, &error), &error, reason);
    fake_cluster_silence(model, 7001);
    cr_expect(
        plan_failover(model, node_at(7005), PLAN_FAILOVER_FORCE, &plan, &error), "%s", error.text);
}

Test(console_open_slots, the_source_of_a_move_hands_over_only_if_the_target_is_slotd)
{
    open_slot_77();
    struct guard_request request = { GUARD_HAND_OVER, node_at(7005), node_at(7001) };
    slot_set_add(&model->nodes[request.node]->leftovers, 77); /* so the replica knows of it */
    strcpy(model->nodes[node_at(7003)]->figures.version, "slotd 0.1.0");
    cr_expect(guard_permits(model, &request, &error), "%s", error.text);
    strcpy(model->nodes[node_at(7003)]->figures.version, "valkey 9.1.0");
    expect_plan_refused(guard_permits(model, &request, &error), &error, "slot 77 is open");
}

Test(console_open_slots, prevent_planned_changes_of_their_nodes)
{
    static const char reason[] = "slot 77 is open";
    open_slot_77();
    for (int port = 7001; port <= 7005; port++) {
        struct guard_request request = { GUARD_RETIRE, node_at(port) };
        cr_expect_eq(guard_permits(model, &request, &error), port != 7001 && port != 7003);
    }
    expect_plan_refused(
        plan_failover(model, node_at(7005), PLAN_FAILOVER_PLAIN, &plan, &error), &error, reason);
    cr_expect(plan_failover(model, node_at(7005), PLAN_FAILOVER_FORCE, &plan, &error));
    teardown();

    setup(); /* the target has become a replica */
    char third[120];
    snprintf(third, sizeof third, "77 10923-16383 [77->-%s]", fake_cluster_id(3));
    fake_cluster_create(model, "0-76 78-5460", third);
    expect_plan_refused(plan_remove(model, node_at(7004), false, &plan, &error), &error, reason);
}

Test(console_open_slots, a_refusal_names_all_slots_of_a_lost_target)
{
    char first[200];
    snprintf(
        first, sizeof first, "0-5460 [77->-%s] [78->-%s]", fake_cluster_id(2), fake_cluster_id(2));
    fake_cluster_create(model, first, "10923-16383");
    fake_cluster_silence(model, 7003);
    plan_move(77, node_at(7002), false);
    cr_expect(strstr(error.text, "--accept-loss 77-78"), "%s", error.text);
}
