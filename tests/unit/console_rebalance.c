/* Plans of rebalance: each primary gets its share of the slots, keys or bytes, with few moves. */
#include "console/model/build.h"
#include "console/model/slot_load.h"
#include "tests/support/choice.h"
#include "tests/support/expect_plan.h"
#include "tests/support/fake_cluster.h"
#include <criterion/criterion.h>
#include <math.h>
#include <stdio.h>
#include <stdlib.h>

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

TestSuite(console_rebalance, .init = setup, .fini = teardown);

/* Plans with the options' texts; NULL: not given. */
static bool rebalance(const char *by, const char *weights, const char *threshold)
{
    struct plan_rebalance_request *request =
        plan_rebalance_read(model, by, weights, threshold, &error);
    plan_free(&plan);
    bool planned = request != NULL && plan_rebalance(model, request, &plan, &error);
    free(request);
    return planned;
}

static void new_cluster(const char *first, const char *third)
{
    model_build_free(model);
    model = model_build_new();
    fake_cluster_create(model, first, third);
}

/* Each slot from first to last has this many keys, of 100 bytes each. */
static void set_keys(unsigned first, unsigned last, int32_t keys)
{
    for (unsigned s = first; s <= last; s++) {
        model->slot_keys[s] = keys;
        model->slot_bytes[s] = 100 * keys;
    }
}

static int64_t load_after(int port)
{
    for (size_t i = 0; i < plan.node_count; i++)
        if (plan.nodes[i].address.port == port)
            return plan_load_after(&plan, &plan.nodes[i]);
    cr_assert_fail("%d is not in the plan", port);
    return 0;
}

Test(console_rebalance, even_cluster_stays_as_it_is)
{
    new_cluster("0-5460", "10923-16383"); /* 5461, 5462 and 5461 of 16384 */
    cr_assert(rebalance(NULL, NULL, "0"), "%s", error.text);
    cr_assert_eq(plan.step_count, 0);
    expect_plan_summary(&plan, "nothing to do: the slots are already balanced");
}

Test(console_rebalance, a_node_that_was_reset_gets_no_slots)
{
    new_cluster("0-5460", "10923-16383");
    fake_cluster_add_empty(model, 5, "127.0.0.1", 7006);
    fake_cluster_update(model);
    cr_assert(rebalance(NULL, NULL, NULL), "%s", error.text);
    cr_expect_eq(plan.step_count, 0);
}

Test(console_rebalance, a_slot_that_its_owner_has_lost_is_reported)
{
    new_cluster("0-5460", "10923-16383");
    model->slots[7].denied = true;
    expect_plan_refused(rebalance(NULL, NULL, NULL), &error, "no node claims slot 7");
}

Test(console_rebalance, small_differences_are_left_alone)
{
    new_cluster("0-5400", "5401-5460 10923-16383"); /* 1.1 % below and above */
    cr_assert(rebalance(NULL, NULL, NULL), "%s", error.text);
    cr_assert_eq(plan.step_count, 0);
    expect_plan_summary(&plan, "nothing to do: the slots are already balanced, within 1.1 %; "
                               "--threshold 0 makes it exact");
    cr_assert(rebalance(NULL, NULL, "1"), "%s", error.text);
    cr_assert_eq(plan_slot_count(&plan), 60);
    cr_assert_eq(load_after(7001), 5461);
    expect_plan_command(&plan, "rebalance --threshold 1");
}

Test(console_rebalance, weight_0_empties_a_node)
{
    char slots[40];
    new_cluster("0-5460", "10923-16383");
    cr_assert(rebalance(NULL, "7001=0", NULL), "%s", error.text);
    cr_assert_eq(plan.step_count, 2);
    cr_assert_eq(plan_slot_count(&plan), 5461);
    cr_assert_eq(load_after(7001), 0);
    cr_assert_eq(load_after(7002), 8192);
    cr_assert_eq(load_after(7003), 8192);
    expect_plan_summary(
        &plan, "balance the slots across 2 primaries: 5461 slots move (5,461 keys, about 5.2 MB)");
    snprintf(slots, sizeof slots, "slots %d-5460 ", 5461 - 2731);
    expect_plan_text_with(&plan, slots);
    expect_plan_text_with(&plan, "A 7001 has 5461 slots now, 0 after\n");
    expect_plan_command(&plan, "rebalance --weight %s=0", fake_cluster_id(0));
}

/* All nodes run Redis 7.0, with replica migration enabled. */
static void run_redis_7(void)
{
    for (size_t i = 0; i < model->node_count; i++) {
        strcpy(model->nodes[i]->figures.version, "redis 7.0.15");
        setting_keep(
            &model->nodes[i]->settings, BYTES("cluster-allow-replica-migration"), BYTES("yes"));
    }
}

Test(console_rebalance, an_emptied_shard_does_not_follow_a_primary_whose_data_it_cannot_read)
{
    new_cluster("0-5460", "10923-16383");
    run_redis_7();
    cr_assert(rebalance(NULL, "7001=0", NULL), "%s", error.text);
    expect_plan_text_with(&plan, "were elected before its full sync");
    char *version = model->nodes[fake_cluster_find(model, 7002)]->figures.version;
    strcpy(version, "slotd 1.0.0");
    cr_assert(rebalance(NULL, "7001=0", NULL), "%s", error.text);
    expect_plan_text_with(&plan, "elected without any keys");
    strcpy(version, "valkey 9.1.0");
    expect_plan_refused(rebalance(NULL, "7001=0", NULL), &error, "elected without any keys");
    cr_expect(rebalance(NULL, "7001=0.5", NULL), "%s", error.text);
    cr_assert(rebalance(NULL, "7002=0.5", NULL), "%s", error.text);
    expect_plan_text_with(&plan, "may be unable to read any key of 7002");
    for (size_t i = 0; i < model->node_count; i++)
        setting_keep(
            &model->nodes[i]->settings, BYTES("cluster-allow-replica-migration"), BYTES("no"));
    cr_expect(rebalance(NULL, "7001=0", NULL), "%s", error.text);
}

static void set_version(int port, const char *version)
{
    strcpy(model->nodes[fake_cluster_find(model, port)]->figures.version, version);
}

Test(console_rebalance, valkey_8_may_follow_a_valkey_that_sends_its_format, VARIANT_TEST)
{
    new_cluster("0-5460", "10923-16383");
    run_redis_7();
    for (int port = 7001; port <= 7005; port++)
        set_version(port, port == 7002 ? "valkey 9.0.3" : "valkey 8.1.1");
    expect_plan_refused(rebalance(NULL, "7001=0", NULL), &error, "elected without any keys");
    set_version(7002, "valkey 9.1.2");
    cr_assert(rebalance(NULL, "7001=0", NULL), "%s", error.text);
    expect_plan_text_with(&plan, "elected without any keys");
}

static void forbid_migration(int first_port, int last_port)
{
    for (int port = first_port; port <= last_port; port++)
        setting_keep(&model->nodes[fake_cluster_find(model, port)]->settings,
            BYTES("cluster-allow-replica-migration"), BYTES("no"));
}

Test(console_rebalance, an_older_replica_would_follow_its_emptied_primary, VARIANT_TEST)
{
    new_cluster("0-5460", "10923-16383");
    run_redis_7();
    set_version(7001, "slotd 1.0.0");
    set_version(7002, "redis 8.6.2");
    forbid_migration(7004, 7005);
    expect_plan_refused(rebalance(NULL, "7001=0", NULL), &error, "7004 (redis 7.0.15) could");
    forbid_migration(7001, 7001);
    cr_expect(rebalance(NULL, "7001=0", NULL), "%s", error.text);
}

Test(console_rebalance, a_shard_is_not_emptied_while_an_older_replica_is_down, VARIANT_TEST)
{
    new_cluster("0-5460", "10923-16383");
    run_redis_7();
    set_version(7002, "redis 8.6.2");
    forbid_migration(7001, 7005);
    fake_cluster_kill(model, 7004);
    expect_plan_refused(rebalance(NULL, "7001=0", NULL), &error, "Bring it back");
    cr_expect(rebalance(NULL, "7001=0.5", NULL), "%s", error.text);
    set_version(7004, ""); /* it has never been seen */
    expect_plan_refused(rebalance(NULL, "7001=0", NULL), &error, "(probably redis 7.0.15)");
    strcpy(model->nodes[fake_cluster_find(model, 7004)]->last_seen.version, "redis 8.6.0");
    cr_expect(rebalance(NULL, "7001=0", NULL), "%s", error.text);
}

Test(console_rebalance, the_plan_warns_if_the_target_cannot_read_the_rdb_format, VARIANT_TEST)
{
    new_cluster("0-5460", "10923-16383");
    set_version(7001, "slotd 1.0.0");
    setting_keep(&model->nodes[fake_cluster_find(model, 7001)]->settings, BYTES("rdb-format"),
        BYTES("valkey"));
    set_version(7002, "valkey 9.1.2");
    cr_assert(rebalance(NULL, "7001=0.5", NULL), "%s", error.text);
    cr_expect_null(strstr(plan.notes, "rdb-format"), "%s", plan.notes);
    set_version(7002, "redis 8.6.2");
    cr_assert(rebalance(NULL, "7001=0.5", NULL), "%s", error.text);
    expect_plan_text_with(&plan, "7001 has rdb-format valkey, which 7002");
}

Test(console_rebalance, the_plan_names_types_that_the_target_cannot_read, VARIANT_TEST)
{
    new_cluster("0-5460", "10923-16383");
    set_version(7001, "slotd 1.0.0");
    set_version(7002, "redis 7.0.15");
    cr_assert(rebalance(NULL, "7001=0.5", NULL), "%s", error.text);
    cr_expect_null(strstr(plan.notes, "7002 can't read"), "%s", plan.notes);
    model->nodes[fake_cluster_find(model, 7001)]->figures.expiring_hashes = 1;
    cr_assert(rebalance(NULL, "7001=0.5", NULL), "%s", error.text);
    expect_plan_text_with(&plan, "7002 can't read the source's hashes with field expiry");
    set_version(7002, "redis 8.6.2");
    cr_assert(rebalance(NULL, "7002=0.5", NULL), "%s", error.text);
    expect_plan_text_with(&plan, "7001 can't read vector sets");
}

Test(console_rebalance, no_keys_move_to_a_shard_whose_replica_cannot_read_them)
{
    new_cluster("0-5460", "10923-16383");
    for (int port = 7001; port <= 7005; port++)
        set_version(port, port == 7004 ? "valkey 8.1.1" : "valkey 9.1.2");
    expect_plan_refused(rebalance(NULL, "7002=0.5", NULL), &error, "replica 7004 (valkey 8.1.1)");
    cr_expect(rebalance(NULL, "7001=0.5", NULL), "%s", error.text);
    set_version(7002, "slotd 1.0.0");
    cr_assert(rebalance(NULL, "7002=0.5", NULL), "%s", error.text);
    expect_plan_text_with(&plan, "replica 7004 (valkey 8.1.1) may be unable to read keys of newer");
    setting_keep(&model->nodes[fake_cluster_find(model, 7002)]->settings, BYTES("rdb-format"),
        BYTES("valkey"));
    expect_plan_refused(rebalance(NULL, "7002=0.5", NULL), &error, "with rdb-format valkey");
}

Test(console_rebalance, no_slots_leave_a_shard_whose_replica_has_more_keys, VARIANT_TEST)
{
    new_cluster("0-5460", "10923-16383");
    struct model_figures *its = &model->nodes[fake_cluster_find(model, 7001)]->figures,
                         *own = &model->nodes[fake_cluster_find(model, 7004)]->figures;
    own->keys = its->keys + 9;
    own->offset = its->offset;
    strcpy(own->replid, its->replid);
    expect_plan_refused(rebalance(NULL, "7001=0.5", NULL), &error, "7004 has 9 keys more");
}

/* 7001 has two replicas, so one would migrate to 7003 once that has a slot. */
Test(console_rebalance, no_replica_migrates_to_a_new_primary_whose_data_it_cannot_read)
{
    new_cluster("0-5460 10923-16383", "");
    run_redis_7();
    cr_expect(rebalance(NULL, NULL, NULL), "%s", error.text);
    strcpy(model->nodes[fake_cluster_find(model, 7003)]->figures.version, "valkey 9.1.0");
    expect_plan_refused(rebalance(NULL, NULL, NULL), &error, "-p 7003 config set cluster-allow");
    for (size_t i = 0; i < model->node_count; i++)
        setting_keep(&model->nodes[i]->settings, BYTES("cluster-migration-barrier"), BYTES("2"));
    cr_expect(rebalance(NULL, NULL, NULL), "%s", error.text);
}

Test(console_rebalance, weights_give_larger_and_smaller_shares)
{
    new_cluster("0-5460", "10923-16383");
    cr_assert(rebalance(NULL, "7001=2,127.0.0.1:7002=0.5", NULL), "%s", error.text);
    cr_assert_eq(load_after(7001), 9362);
    cr_assert_eq(load_after(7002), 2341);
    cr_assert_eq(load_after(7003), 4681);
    cr_assert_eq(plan_slot_count(&plan), 9362 - 5461, "no slot moves twice, or in vain");
}

Test(console_rebalance, keys_are_spread_instead_of_slots)
{
    new_cluster("0-5460", "10923-16383");
    set_keys(0, 5460, 30);
    set_keys(5461, 10922, 10);
    set_keys(10923, SLOT_COUNT - 1, 20);
    cr_assert(rebalance("keys", NULL, "1"), "%s", error.text);
    cr_assert_eq(plan.step_count, 1);
    cr_assert_eq(plan.nodes[plan.steps[0].node].address.port, 7002);
    double share = (5461 * 30 + 5462 * 10 + 5461 * 20) / 3.0;
    for (int port = 7001; port <= 7003; port++)
        cr_expect_lt(fabs((double)load_after(port) - share) / share, 0.01, "%d", port);
    unsigned first = 0, last;
    cr_assert(slot_set_next_range(plan.steps[0].slots, &first, &last));
    cr_assert_eq(last - first + 1, plan_slot_count(&plan), "they are one range");
    cr_assert_eq(plan_key_count(&plan), 30 * plan_slot_count(&plan));
    expect_plan_text_with(&plan, "A 7001 has 163,830 keys now, ");
    expect_plan_command(&plan, "rebalance --by keys --threshold 1");
}

/* Each slot from first to last takes this many microseconds of CPU time per second. */
static void set_cpu(unsigned first, unsigned last, float cpu)
{
    for (unsigned s = first; s <= last; s++) {
        slot_load_keep(model, s, SLOT_LOAD_COUNTED, 0, 0, -1);
        model->slot_loads[s].cpu = cpu;
    }
}

Test(console_rebalance, load_is_spread_with_the_fewest_moves)
{
    new_cluster("0-5460", "10923-16383");
    set_cpu(0, SLOT_COUNT - 1, 10);
    set_cpu(100, 102, 100000);
    cr_assert(rebalance("load", NULL, NULL), "%s", error.text);
    cr_assert_eq(plan_slot_count(&plan), 2);
    for (int port = 7001; port <= 7003; port++)
        cr_expect_lt(llabs(load_after(port) - 154610), 100, "%d", port);
    expect_plan_text_with(&plan, "A 7001 has 35.5 % CPU now, 15.5 % after\n");
    expect_plan_command(&plan, "rebalance --by load");
    cr_assert_not(rebalance("load", "7001=0", NULL));
}

/* All nodes use the same CPU time, but 7001 for many cheap commands. */
Test(console_rebalance, load_is_commands_as_well_as_cpu_time)
{
    new_cluster("0-5460", "10923-16383");
    set_cpu(0, SLOT_COUNT - 1, 0);
    for (unsigned first = 100; first < SLOT_COUNT; first += 6000)
        set_cpu(first, first + 29, 10000);
    for (unsigned s = 0; s < SLOT_COUNT; s++)
        model->slot_loads[s].operations = model->slot_loads[s].cpu / (s < 5461 ? 1 : 100);
    cr_assert(rebalance("load", NULL, NULL), "%s", error.text);
    for (size_t i = 0; i < plan.node_count; i++) {
        if (!plan.nodes[i].primary)
            continue;
        cr_expect_leq(llabs(plan.nodes[i].load_after - 300000), 10000);
        cr_expect_leq(llabs(plan.nodes[i].operations_after - 102000), 100);
    }
    cr_expect_leq(plan_slot_count(&plan), 40, "20 slots leave 7001, and others take their place");
    expect_plan_text_with(&plan, "; 300,000 commands per second now, 101,900 after\n");
}

Test(console_rebalance, load_moves_no_slot_in_vain)
{
    new_cluster("0-5460", "10923-16383");
    set_cpu(0, SLOT_COUNT - 1, 0);
    set_cpu(100, 199, 50);
    cr_assert(rebalance("load", NULL, NULL), "%s", error.text);
    cr_expect_eq(plan.step_count, 0, "the nodes are idle");
    set_cpu(100, 199, 0);
    set_cpu(100, 100, 500000);
    cr_assert(rebalance("load", NULL, NULL), "%s", error.text);
    cr_expect_eq(plan.step_count, 0);
    expect_plan_text_with(&plan, "slot 100 alone has 50.0 % CPU");
    slot_load_keep(model, 6000, SLOT_LOAD_OFF, 0, 0, -1);
    cr_assert_not(rebalance("load", NULL, NULL));
    cr_expect_not_null(strstr(error.text, "7002 doesn't measure the load"), "%s", error.text);
}

/* 7003 has all its keys in one slot, which is more than a third of all. */
Test(console_rebalance, slot_that_is_too_large_is_named_and_stays)
{
    new_cluster("0-5460", "10923-16383");
    set_keys(0, 5460, 4);
    set_keys(5461, 10922, 2);
    set_keys(10923, SLOT_COUNT - 1, 0);
    set_keys(12000, 12000, 100000);
    cr_assert(rebalance("bytes", NULL, NULL), "%s", error.text);
    cr_assert_eq(load_after(7003), 10000000);
    int64_t rest = (5461 * 4 + 5462 * 2) * 100;
    cr_expect_lt(llabs(load_after(7001) - rest / 2), rest / 100, "the others share the rest");
    expect_plan_text_with(&plan, "slot 12000 alone has 9.5 MB, more than a node's share of 4.2 MB; "
                                 "it can't be split, so 7003 keeps it");
    set_keys(0, 10922, 3);
    cr_assert(rebalance("bytes", NULL, NULL), "%s", error.text);
    cr_assert_eq(plan.step_count, 0, "once done, it stays so");
}

/* 7001 has 5.2 MB. */
Test(console_rebalance, sample_that_missed_large_keys_is_told)
{
    new_cluster("0-5460", "10923-16383");
    set_keys(0, SLOT_COUNT - 1, 2);
    cr_assert(rebalance("bytes", NULL, NULL), "%s", error.text);
    cr_assert_str_eq(plan.notes, "", "the nodes have told these figures themselves");
    plan_free(&plan);
    slot_set_add(&model->slots_sampled, 7);
    cr_assert(rebalance("bytes", NULL, NULL), "%s", error.text);
    expect_plan_text_with(&plan, "7001 has 5.2 MB of data, but the sample accounts for 1.0 MB");
    expect_plan_text_with(&plan, "bytes are estimated from a sample of keys");
}

Test(console_rebalance, without_keys_the_slots_are_spread)
{
    new_cluster("0-5460", "10923-16383");
    set_keys(0, SLOT_COUNT - 1, 0);
    cr_assert(rebalance("keys", "7001=0", NULL), "%s", error.text);
    cr_assert_eq(load_after(7002), 8192);
    expect_plan_text_with(&plan, "there are no keys yet");
}

/* Keys that change nothing must not move to and fro: a second plan moves nothing that the first
 * left in place. */
Test(console_rebalance, second_plan_is_empty)
{
    srand(7);
    for (int round = 0; round < 20; round++) {
        new_cluster("0-5460", "10923-16383");
        for (unsigned s = 0; s < SLOT_COUNT; s++)
            set_keys(s, s, rand() % (rand() % 50 == 0 ? 4000 : 40));
        cr_assert(rebalance("keys", round % 2 ? "7002=3" : NULL, "0.5"), "%s", error.text);
        cr_assert_gt(plan.step_count, 0);
        for (size_t i = 0; i < plan.step_count; i++) {
            int to = model_find_id(model, &plan.nodes[plan.steps[i].node].id);
            for (unsigned s = 0; s < SLOT_COUNT; s++)
                if (slot_set_has(plan.steps[i].slots, s))
                    model->slots[s].owner = (int16_t)to;
        }
        cr_assert(rebalance("keys", round % 2 ? "7002=3" : NULL, "0.5"), "%s", error.text);
        cr_assert_eq(plan.step_count, 0, "round %d: %g %%", round, plan.distance);
    }
}

Test(console_rebalance, refuses_open_and_uncovered_slots)
{
    char first[120], third[120];
    snprintf(first, sizeof first, "0-5460 [77->-%s]", fake_cluster_id(2));
    snprintf(third, sizeof third, "10923-16383 [77-<-%s]", fake_cluster_id(0));
    new_cluster(first, third);
    expect_plan_refused(rebalance(NULL, NULL, NULL), &error, "slot 77 is open");
    new_cluster("0-5459", "10923-16383");
    expect_plan_refused(rebalance(NULL, NULL, NULL), &error, "1 slots have no owner");
}

Test(console_rebalance, refuses_what_makes_no_sense)
{
    static const struct {
        const char *by, *weights, *threshold, *reason;
    } wrong[] = {
        { NULL, "7001=0,7002=0,7003=0", NULL, "no primary is left" },
        { "keys", NULL, NULL, "the keys of slot 0 couldn't be counted" },
        { "size", NULL, NULL, "--by must be slots, keys, bytes or load, not \"size\"" },
        { NULL, "7001", NULL, "--weight must be NODE=WEIGHT,..., not \"7001\"" },
        { NULL, "7001=1,", NULL, "--weight must be" },
        { NULL, "7001=-1", NULL, "the weight of 7001 must be a number from 0" },
        { NULL, "7004=0", NULL, "7004 is a replica, and has no slots" },
        { NULL, "7009=1", NULL, "--weight: " },
        { NULL, "7001=1,7004=2", NULL, "7001 is listed twice" },
        { NULL, NULL, "x", "--threshold must be a percentage from 0 to 100" },
    };
    new_cluster("0-5460", "10923-16383");
    for (size_t i = 0; i < sizeof wrong / sizeof *wrong; i++)
        expect_plan_refused(
            rebalance(wrong[i].by, wrong[i].weights, wrong[i].threshold), &error, wrong[i].reason);
}

Test(console_rebalance, a_primary_that_is_left_out_is_named)
{
    new_cluster("0-5460", "10923-16383");
    fake_cluster_kill(model, 7004);
    model->nodes[fake_cluster_find(model, 7004)]->replica = false;
    cr_assert(rebalance(NULL, NULL, NULL), "%s", error.text);
    expect_plan_text_with(&plan, "7004 doesn't answer, so it gets no slots");
}

Test(console_rebalance, a_node_that_is_emptied_meanwhile_does_not_stand_for_its_new_shard)
{
    new_cluster("0-5460", "10923-16383");
    struct plan_rebalance_request *request =
        plan_rebalance_read(model, NULL, "7001=0", NULL, &error);
    request->weights[0].node = model->nodes[fake_cluster_find(model, 7004)]->id;
    expect_plan_refused(plan_rebalance(model, request, &plan, &error), &error, "7004 is a replica");
    free(request);
}
