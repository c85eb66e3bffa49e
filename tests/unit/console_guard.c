/* Which promotions, resets and synchronizations the console refuses because they would lose keys.
 * No node runs. */
#include "console/model/build.h"
#include "console/model/config_loss.h"
#include "console/model/recovery_text.h"
#include "console/operation/plan_failover.h"
#include "tests/support/choice.h"
#include "tests/support/expect_plan.h"
#include "tests/support/fake_cluster.h"
#include "tests/support/outage.h"
#include "tests/support/scratch.h"
#include <criterion/criterion.h>

static struct model *model;

static void setup(void)
{
    model = model_build_new();
    fake_cluster_create(model, "0-5460", "10923-16383");
}

static void teardown(void)
{
    model_build_free(model);
}

TestSuite(console_guard, .init = setup, .fini = teardown);

/* 7001 has 5,461 keys in 5 MB, and 7005 is in sync with it. */
static void set_limit(int port, int megabytes, const char *policy)
{
    struct model_node *node = model->nodes[fake_cluster_find(model, port)];
    node->figures.memory = 5461000;
    node->figures.memory_max = megabytes * 1000000;
    setting_keep(&node->settings, BYTES("maxmemory-policy"), bytes_of(policy));
    fake_cluster_update(model);
}

Test(console_guard, a_replica_that_would_evict_keys_is_not_promoted)
{
    struct guard_request hand_over = { GUARD_HAND_OVER, 7005, 7001 },
                         take_over = { GUARD_TAKE_OVER, 7005, 7001 };
    const struct model_node *primary = model->nodes[fake_cluster_find(model, 7001)];
    set_limit(7005, 5, "allkeys-lru");
    outage_expect_guard(
        model, hand_over, "as a primary it would evict keys; raise the maxmemory of 7005");
    outage_expect_guard(model, take_over, "raise the maxmemory of 7005 first");
    cr_expect_not_null(fake_cluster_finding(model, "replica-too-small"));
    cr_expect_eq(model_best_replica(model, primary), fake_cluster_find(model, 7004));
    set_limit(7005, 5, "noeviction");
    outage_expect_guard(model, hand_over, NULL);
    set_limit(7005, 6, "allkeys-lru");
    outage_expect_guard(model, hand_over, NULL);
    set_limit(7005, 5, "allkeys-lru");
    set_limit(7001, 5, "allkeys-lru");
    outage_expect_guard(model, hand_over, NULL); /* a full cache */
    cr_expect_null(fake_cluster_finding(model, "replica-too-small"));

    struct model_figures *replica = &model->nodes[fake_cluster_find(model, 7005)]->figures;
    replica->backlog_size = 10000000;
    replica->memory = 6100000;
    outage_expect_guard(model, hand_over, "it would evict keys"); /* more than a tenth */
    set_limit(7001, 6, "allkeys-lru");
    replica->memory_max = 6000000;
    outage_expect_guard(model, hand_over, "it would evict keys"); /* the primary isn't full */
}

/* 7005 is first slightly above its limit, then far. Its backlog makes no difference. */
static void expect_evictions_to_need_consent(void)
{
    struct plan plan;
    struct error error;
    int replica = fake_cluster_find(model, 7005);
    model->nodes[replica]->figures.dataset = 5000000;
    model->nodes[replica]->figures.backlog_size = 10000000;
    set_limit(7005, 5, "allkeys-lru");
    expect_plan_refused(plan_failover(model, replica, PLAN_FAILOVER_TAKEOVER, &plan, &error),
        &error, "evict about 450 kB of its 4.8 MB");

    set_limit(7005, 3, "allkeys-lru");
    expect_plan_refused(plan_failover(model, replica, PLAN_FAILOVER_TAKEOVER, &plan, &error),
        &error, "evict about 2.3 MB of its 4.8 MB");
    cr_assert(plan_failover_lossy(
                  model, replica, PLAN_FAILOVER_TAKEOVER, RECOVERY_OLD_COPY, &plan, &error),
        "%s", error.text);
    cr_expect(plan.steps[0].accepts_loss);
    cr_expect_not_null(strstr(plan.notes, "evict about 2.3 MB"), "%s", plan.notes);
    plan_free(&plan);
}

Test(console_guard, evictions_need_consent_if_the_primary_is_lost)
{
    outage_lose_primary(&model, outage_servers[0], &outage_disks[0], &outage_copies[0], 1, false);
    expect_evictions_to_need_consent();
    struct recovery recovery = recovery_find(model, fake_cluster_find(model, 7001), MODEL_NOBODY);
    char advice[1024];
    recovery_advise(model, fake_cluster_find(model, 7001), &recovery, "fix", advice, sizeof advice);
    cr_expect_eq(
        strstr(advice, ". Raise the maxmemory of 7005 first"), strstr(advice, ". "), "%s", advice);
}

Test(console_guard, valkey_deletes_keys_of_other_shards_only_with_consent)
{
    struct plan plan;
    struct error error;
    outage_lose_primary(&model, outage_servers[2], &outage_disks[0], &outage_copies[0], 1, true);
    int primary = fake_cluster_find(model, 7001), replica = fake_cluster_find(model, 7005);
    fake_cluster_say_keys(model, 7005, 100, 5);
    cr_expect(recovery_find(model, primary, replica).is_harmless, "the slot is its primary's");
    free(model->nodes[replica]->strays);
    fake_cluster_say_keys(model, 7005, 6000, 5);
    cr_expect_not(recovery_find(model, primary, replica).is_harmless);
    expect_plan_refused(plan_failover(model, replica, PLAN_FAILOVER_FORCE, &plan, &error), &error,
        "Valkey would delete 5 keys");
    cr_assert(
        plan_failover_lossy(model, replica, PLAN_FAILOVER_FORCE, RECOVERY_OLD_COPY, &plan, &error));
    cr_expect(plan.steps[0].accepts_loss && plan.steps[0].strays == 5);
    plan_free(&plan);
    strcpy(model->nodes[replica]->figures.version, "valkey 8.1.4");
    cr_expect_eq(recovery_find(model, primary, replica).strays, 0, "only a restart deletes them");
}

Test(console_guard, the_files_of_valkey_are_copied_before_it_is_started)
{
    outage_lose_primary(&model, outage_servers[2], &outage_disks[2], &outage_copies[0], 1, true);
    int primary = fake_cluster_find(model, 7001);
    struct model_figures *figures = &model->nodes[primary]->figures;
    cr_expect(strstr(recovery_describe_start(model, primary).text, "copy its files first"));
    strcpy(figures->version, "redis 8.0.2");
    cr_expect_not(strstr(recovery_describe_start(model, primary).text, "copy its files first"));
}

Test(console_guard, evictions_need_consent_if_the_primary_came_back_empty)
{
    outage_set_replica(model, ALL, "master_replid:old\r\nmaster_link_down_since_seconds:20");
    fake_cluster_say(model, 7001, "master_replid:new\r\n");
    fake_cluster_silence(model, 7004);
    expect_evictions_to_need_consent();
}

Test(console_guard, a_replica_with_room_succeeds_a_lost_primary)
{
    const int ports[] = { 7004, 7005 };
    for (int i = 0; i < 2; i++)
        fake_cluster_say(model, ports[i],
            "role:slave\r\nmaster_link_status:down\r\nmaster_link_down_since_seconds:0\r\n"
            "slave_repl_offset:99\r\ndb0:keys=5461,expires=0\r\n");
    fake_cluster_silence(model, 7001);
    for (int small = 0; small < 2; small++) {
        set_limit(ports[small], 2, "allkeys-lru");
        set_limit(ports[!small], 0, "allkeys-lru");
        cr_expect_eq(recovery_find(model, fake_cluster_find(model, 7001), MODEL_NOBODY).replica,
            fake_cluster_find(model, ports[!small]));
    }
}

Test(console_guard, keys_go_only_to_nodes_that_have_their_database)
{
    struct plan plan;
    struct error error;
    struct plan_reshard_request reshard = { .to = fake_cluster_find(model, 7002), .slots = 100 };
    fake_cluster_say(model, 7001,
        "master_repl_offset:100\r\ndb0:keys=5460,expires=0\r\ndb3:keys=1,expires=0\r\n");
    fake_cluster_say(model, 7002, "redis_version:7.0.15\r\n");
    expect_plan_refused(plan_reshard(model, &reshard, &plan, &error), &error,
        "7001 has keys in database 3, which 7002 doesn't have");
    struct model_settings *settings = &model->nodes[fake_cluster_find(model, 7005)]->settings;
    setting_keep(settings, BYTES("cluster-databases"), BYTES("3"));
    fake_cluster_update(model);
    cr_expect_not_null(fake_cluster_finding(model, "replica-too-small"));
    outage_expect_guard(
        model, (struct guard_request){ GUARD_HAND_OVER, 7005, 7001 }, "set to at least 4");
    setting_keep(settings, BYTES("cluster-databases"), BYTES("4"));
    outage_expect_guard(model, (struct guard_request){ GUARD_HAND_OVER, 7005, 7001 }, NULL);
}

Test(console_guard, a_primary_does_not_hand_over_to_a_replica_with_a_full_disk)
{
    struct model_node *primary = model->nodes[fake_cluster_find(model, 7001)];
    for (int full = 7004; full <= 7005; full++) {
        struct model_figures *figures = &model->nodes[fake_cluster_find(model, full)]->figures;
        *(full == 7004 ? &figures->append_failed : &figures->rewrite_failed) = true;
        outage_expect_guard(
            model, (struct guard_request){ GUARD_HAND_OVER, full, 7001 }, "can't save its data");
        cr_expect_neq(model_best_replica(model, primary), fake_cluster_find(model, full));
        primary->figures.append_failed = true;
        outage_expect_guard(model, (struct guard_request){ GUARD_HAND_OVER, full, 7001 }, NULL);
        primary->figures.append_failed = figures->append_failed = false;
    }
}

Test(console_guard, a_failover_warns_of_a_primary_that_may_exit, VARIANT_TEST)
{
    struct plan plan;
    struct error error;
    fake_cluster_say(model, 7001, "valkey_version:9.1.0\r\nrdb_last_bgsave_status:err\r\n");
    cr_assert(
        plan_failover(model, fake_cluster_find(model, 7005), PLAN_FAILOVER_TAKEOVER, &plan, &error),
        "%s", error.text);
    cr_expect_not_null(strstr(plan.notes, "7001 reports a disk error"), "%s", plan.notes);
    plan_free(&plan);
}

Test(console_guard, a_failover_names_all_nodes_that_cannot_follow_the_new_primary)
{
    struct plan plan;
    struct error error;
    int newer = fake_cluster_find(model, 7005);
    for (size_t i = 0; i < model->node_count; i++)
        strcpy(model->nodes[i]->figures.version, (int)i == newer ? "valkey 9.1.0" : "redis 7.0.15");
    cr_assert(plan_failover(model, newer, PLAN_FAILOVER_PLAIN, &plan, &error), "%s", error.text);
    cr_expect(strstr(plan.notes, "7001 is redis") && strstr(plan.notes, "7004 is redis"), "%s",
        plan.notes);
    plan_free(&plan);
}

Test(console_guard, a_replica_keeps_its_keys_unless_its_primary_has_them)
{
    for (enum guard_action action = GUARD_DISCARD; action <= GUARD_OVERWRITE; action++) {
        struct guard_request request = { action, 7005, 7002 };
        teardown();
        setup();
        outage_expect_guard(model, request, NULL);
        outage_expect_guard(model, (struct guard_request){ action, 7001, 7002 }, "has 5461 slots");
        outage_set_replica(model, ALL, "master_replid:old\r\nmaster_link_down_since_seconds:20");
        fake_cluster_say(model, 7001, "master_replid:new\r\n");
        outage_expect_guard(model, request, "its primary 7001 has only 0");
        fake_cluster_say(model, 7001, "master_replid:new\r\nloading:1\r\n");
        outage_expect_guard(model, request, "may have writes that its primary 7001 lacks");
        fake_cluster_silence(model, 7001);
        outage_expect_guard(model, request, "may have the only copy");
    }
}

Test(console_guard, a_replica_is_not_moved_to_a_primary_that_is_down)
{
    fake_cluster_silence(model, 7002);
    outage_expect_guard(
        model, (struct guard_request){ GUARD_FOLLOW, 7005, 7002 }, "take over without its keys");
}

Test(console_guard, a_replica_that_has_taken_over_is_not_moved)
{
    outage_expect_guard(
        model, (struct guard_request){ GUARD_FOLLOW, 7001, 7002 }, "7001 has become a primary");
}

/* 7006 has come back without its nodes.conf. */
Test(console_guard, a_returning_node_is_emptied_only_if_the_shard_has_its_writes)
{
    struct guard_request request = { GUARD_OVERWRITE, 7006, 7001 };
    fake_cluster_add_empty(model, 5, "127.0.0.1", 7006);
    fake_cluster_update(model);
    fake_cluster_set_saving(model, 7006, "", "yes");
    static const char *const promoted = "master_replid2:%s\r\nsecond_repl_offset:%d\r\n"
                                        "master_repl_offset:900\r\ndb0:keys=5461,expires=0\r\n";
    fake_cluster_say(model, 7006,
        "loaded_replid:old\r\nloaded_offset:500\r\nmaster_repl_offset:500\r\n"
        "db0:keys=5461,expires=0\r\n");
    fake_cluster_say(model, 7001, scratch_printf(promoted, "old", 501));
    outage_expect_guard(model, request, NULL);
    fake_cluster_say(model, 7001, scratch_printf(promoted, "other", 501));
    outage_expect_guard(model, request, "add --accept-loss");
    fake_cluster_say(model, 7001, scratch_printf(promoted, "old", 101));
    outage_expect_guard(model, request, "add --accept-loss");
    request.accepts_loss = true;
    outage_expect_guard(model, request, NULL);
    fake_cluster_say(model, 7006, "db0:keys=5462,expires=0\r\n");
    outage_expect_guard(
        model, request, "7006 has 5,462 keys, which may be newer than the 5,461 of 7001");
    fake_cluster_say(model, 7001, "db0:keys=6000,expires=1000\r\n");
    outage_expect_guard(model, request, "may be newer");
    fake_cluster_silence(model, 7001);
    outage_expect_guard(model, request, "isn't ready");
}

Test(console_guard, a_takeover_needs_what_its_plan_showed)
{
    struct guard_request request = { GUARD_TAKE_OVER, 7005, 7001, RECOVERY_FULL_COPY, true };
    outage_expect_guard(model, request, "7001 is back");
    outage_lose_primary(&model, outage_servers[1], &outage_disks[0], &outage_copies[0], 1, true);
    outage_expect_guard(model, request, NULL);
    outage_lose_primary(&model, outage_servers[1], &outage_disks[0], &outage_copies[1], 1, true);
    outage_expect_guard(model, request, "more than the plan showed");
    outage_lose_primary(&model, outage_servers[1], &outage_disks[0], &outage_copies[2], 1, true);
    outage_expect_guard(model, request, "7005 has 0 of 5,461 keys");
    request.peer = 7002;
    outage_expect_guard(model, request, "no longer a replica of 7002");
}

/* 7005 lost its connection long ago. 7004 was in sync, and has been restarted with its files. */
Test(console_guard, a_restarted_replica_is_preferred_to_an_outdated_one)
{
    static const char *const restarted = "role:slave\r\nmaster_link_status:down\r\n"
                                         "master_link_down_since_seconds:-1\r\nmaster_replid:%s\r\n"
                                         "slave_repl_offset:%d\r\ndb0:keys=5461,expires=0\r\n";
    int primary = fake_cluster_find(model, 7001);
    fake_cluster_set_saving(model, 7001, "", "no");
    fake_cluster_silence(model, 7001);
    outage_set_replica(model, OLD, "master_replid:old\r\nmaster_link_down_since_seconds:900");
    for (int from_rdb = 0; from_rdb <= 1; from_rdb++) {
        fake_cluster_say(
            model, 7004, scratch_printf(restarted, from_rdb ? "old" : "new", from_rdb ? 500 : 0));
        findings_update(model, model->merged_at, model->merged_wall);
        const char *advice = fake_cluster_finding(model, "slots-not-served")->advice;
        cr_expect_not_null(strstr(advice, "let 7004 take over"), "%s", advice);
        cr_expect_eq(strstr(advice, "and 7005 (3,000 keys") == NULL, from_rdb, "%s", advice);
        cr_expect_eq(
            strstr(advice, "7005 (3,000 keys; copy its files before SAVE overwrites them), "
                           "and copy their RDB") == NULL,
            from_rdb, "%s", advice);
        cr_expect_eq(recovery_find(model, primary, MODEL_NOBODY).other_count == 0, from_rdb);
        cr_expect(recovery_find(model, primary, fake_cluster_find(model, 7005)).needs_consent);
        outage_expect_guard(model, (struct guard_request){ GUARD_TAKE_OVER, 7005, 7001 },
            from_rdb ? "choose 7004" : NULL);
        outage_expect_guard(model, (struct guard_request){ GUARD_TAKE_OVER, 7004, 7001 }, NULL);
    }
}

Test(console_guard, expiry_times_and_new_keys_dont_hide_that_a_primary_came_back_empty)
{
    static const char *const back = "master_replid:new\r\nuptime_in_seconds:%d\r\n"
                                    "rdb_last_load_keys_loaded:0\r\ndb0:keys=%d,expires=0\r\n";
    struct guard_request login = { GUARD_OVERWRITE, 7005, 7001 };
    fake_cluster_set_saving(model, 7001, "", "no");
    outage_set_replica(model, ALL, "master_replid:old\r\nmaster_link_down_since_seconds:20");
    model->nodes[fake_cluster_find(model, 7005)]->figures.expires = ALL;
    fake_cluster_say(model, 7001, scratch_printf(back, 900, 0));
    outage_expect_guard(
        model, login, "may have writes"); /* but is no last copy: they may have expired */
    fake_cluster_say(model, 7001, scratch_printf(back, 15, 0));
    outage_expect_guard(model, login, "has only 0");
    fake_cluster_say(model, 7001, scratch_printf(back, 15, FILE_KEYS));
    outage_expect_guard(model, login, "has only 4,000");
    fake_cluster_say(model, 7001, scratch_printf(back, 15, 2 * ALL));
    outage_expect_guard(
        model, login, "7001 has lost writes in a restart, although it now has 10,922");
    fake_cluster_say(model, 7001, scratch_printf(back, 22, 2 * ALL));
    outage_expect_guard(model, login, "7001 may have lost writes in a restart");
    fake_cluster_say(model, 7001, scratch_printf(back, 900, 2 * ALL));
    outage_expect_guard(
        model, login, "may have writes"); /* it hasn't been restarted since they were connected */
    fake_cluster_say(model, 7001, scratch_printf(back, 15, FILE_KEYS));
    fake_cluster_set_saving(model, 7001, "", "yes");
    outage_expect_guard(model, login, "may have writes");
    outage_expect_guard(
        model, (struct guard_request){ GUARD_DISCARD, 7005, 7001 }, "may have writes");
    struct slot_set all = model->nodes[fake_cluster_find(model, 7001)]->slots;
    outage_expect_guard(model, (struct guard_request){ GUARD_MOVE, 7002, 7001, .leaving = &all },
        "may have writes");
    fake_cluster_say(model, 7004, "role:slave\r\nmaster_link_status:up\r\n");
    outage_expect_guard(
        model, (struct guard_request){ GUARD_HAND_OVER, 7004, 7001 }, "may have writes");
    fake_cluster_say(model, 7001, "master_replid:old\r\ndb0:keys=5461,expires=0\r\n");
    outage_expect_guard(model, login, NULL);
}

/* 7001 took over when it lacked writes that are in the RDB file of 7006, and has got new keys. */
Test(console_guard, a_returning_node_keeps_writes_that_its_successor_never_got)
{
    static const char *const info = "master_replid2:old\r\nsecond_repl_offset:%d\r\n"
                                    "master_repl_offset:%d\r\ndb0:keys=%d,expires=0\r\n";
    struct guard_request request = { GUARD_OVERWRITE, 7006, 7001 };
    fake_cluster_add_empty(model, 5, "127.0.0.1", 7006);
    fake_cluster_update(model);
    fake_cluster_say(model, 7006, scratch_printf(info, 501, 500, FILE_KEYS));
    fake_cluster_say(model, 7001, scratch_printf(info, 101, 9000, ALL));
    outage_expect_guard(model, request, "7006 has 4,000 keys, which may be newer");
    fake_cluster_say(model, 7001, scratch_printf(info, 501, 9000, ALL));
    outage_expect_guard(model, request, NULL);
}

Test(console_guard, a_takeover_names_the_replica_that_is_down_and_may_have_more)
{
    int primary = fake_cluster_find(model, 7001);
    fake_cluster_set_saving(model, 7004, "", "yes");
    fake_cluster_silence(model, 7004);
    fake_cluster_silence(model, 7001);
    outage_set_replica(model, OLD, "master_link_down_since_seconds:900");
    struct recovery recovery = recovery_find(model, primary, MODEL_NOBODY);
    struct finding_text loss = recovery_describe_loss(model, primary, &recovery);
    cr_expect_not_null(
        strstr(loss.text, "7004, last seen with 5,461 keys, may have"), "%s", loss.text);

    /* 7005 has copied the empty node that has the address of 7001 now. */
    model->nodes[primary]->address.port = 0;
    fake_cluster_say(model, 7005, "role:slave\r\nmaster_link_status:up\r\n");
    model->nodes[primary]->figures.keys = 0;
    cr_expect_eq(recovery_find(model, primary, MODEL_NOBODY).copy, RECOVERY_NO_COPY);
}

Test(console_guard, a_node_does_not_take_its_old_slots_during_an_election)
{
    struct address address = { .ip = "127.0.0.1", .port = 7009 };
    struct plan plan;
    struct error error;
    outage_lose_primary(&model, outage_servers[1], &outage_disks[0], &outage_copies[2], 1, true);
    fake_cluster_add_empty(model, 8, address.ip, address.port);
    fake_cluster_report_failed(model, 7001, true);
    fake_cluster_update(model);
    int old = fake_cluster_find(model, 7001);
    struct model_node *replica = model->nodes[fake_cluster_find(model, 7005)];
    model->nodes[old]->address.port = 0;
    model->nodes[old]->lost_at = model->nodes[old]->heard_at = model->merged_at;
    replica->figures.link_down_for = 1;
    replica->no_failover = false;
    expect_plan_refused(
        plan_rejoin(model, old, &address, true, &plan, &error), &error, "may be elected");
    model->nodes[old]->lost_at = model->nodes[old]->heard_at = model->merged_at - 3600000;
    expect_plan_refused(/* the majority may only just have returned */
        plan_rejoin(model, old, &address, true, &plan, &error), &error, "may be elected");
    replica->no_failover = true;
    cr_assert(plan_rejoin(model, old, &address, true, &plan, &error), "%s", error.text);
    plan_free(&plan);
}

/* 7001 was restarted in an empty directory, as 7009. Its replica may have copied that node. */
Test(console_guard, a_node_in_an_empty_directory_replaces_its_old_id_only_with_consent)
{
    static const struct {
        const char *info;
        int seen; /* keys of 7001; 0: it has never been seen */
        enum recovery_copy copy;
    } cases[] = {
        { "master_link_status:up\r\n", ALL, RECOVERY_NO_COPY },
        { "master_link_status:up\r\n", 0, RECOVERY_NO_COPY },
        { "master_link_down_since_seconds:1\r\n", 0, RECOVERY_NO_COPY },
        { "master_link_status:up\r\ndb0:keys=9,expires=0\r\n", ALL, RECOVERY_OLD_COPY },
        { "master_link_down_since_seconds:900\r\ndb0:keys=5000,expires=0\r\n", 0,
            RECOVERY_OLD_COPY },
        /* Clients have deleted all keys. */
        { "master_link_down_since_seconds:1\r\nmaster_replid:a\r\nslave_repl_offset:18\r\n", ALL,
            RECOVERY_FULL_COPY },
    };
    for (size_t c = 0; c < sizeof cases / sizeof *cases; c++) {
        struct address address = { .ip = "127.0.0.1", .port = 7009 };
        struct plan plan;
        struct error error;
        outage_lose_primary(
            &model, outage_servers[1], &outage_disks[2], &outage_copies[0], 1, false);
        fake_cluster_add_empty(model, 8, address.ip, address.port);
        fake_cluster_kill(model, 7001);
        int old = fake_cluster_find(model, 7001);
        fake_cluster_say(model, 7005,
            scratch_printf("%s\r\nrole:slave\r\n%s", outage_servers[1], cases[c].info));
        model->nodes[old]->address.port = 0;
        if (cases[c].seen > 0)
            model->nodes[old]->last_seen =
                (struct model_last_seen){ .keys = cases[c].seen, .slots = 1, .replid = "a" };
        findings_update(model, model->merged_at, model->merged_wall);
        bool full = cases[c].copy == RECOVERY_FULL_COPY;
        const char *advice = fake_cluster_finding(model, "slots-not-served")->advice;
        cr_expect_eq(recovery_find(model, old, MODEL_NOBODY).copy, cases[c].copy, "case %zu", c);
        cr_expect_eq(strncmp(advice, "first look for its old files", 28) != 0, full, "%s", advice);
        if (!full) {
            cr_assert_not(plan_rejoin(model, old, &address, false, &plan, &error), "case %zu", c);
            cr_expect_not_null(strstr(error.text, "--accept-loss"), "%s", error.text);
        }
        cr_assert(plan_rejoin(model, old, &address, !full, &plan, &error), "%s", error.text);
        plan_free(&plan);
    }
}

/* 7005 has an old copy, or lost its connection a moment before the end. */
Test(console_guard, a_takeover_past_a_replica_with_more_keys_needs_consent)
{
    for (int i = 0; i < 4; i++) {
        bool is_old = i % 2 == 0, watched = i < 2;
        struct plan plan;
        struct error error;
        teardown();
        setup();
        int replica = fake_cluster_find(model, 7005);
        struct model_node *lost = model->nodes[fake_cluster_find(model, 7004)];
        fake_cluster_set_saving(model, 7001, "", "no");
        fake_cluster_say(model, 7001, "db0:keys=3000,expires=0\r\n");
        fake_cluster_say(model, 7004,
            "role:slave\r\nmaster_replid:a\r\nslave_repl_offset:500\r\n"
            "db0:keys=5461,expires=0\r\n");
        if (!watched) {
            lost->figures = (struct model_figures){};
            lost->figures_at = 0;
            lost->last_seen = (struct model_last_seen){ .keys = ALL, .replid = "a", .offset = 500 };
        }
        fake_cluster_silence(model, 7004);
        fake_cluster_silence(model, 7002);
        fake_cluster_silence(model, 7001);
        outage_set_replica(model, OLD,
            scratch_printf(
                "master_replid:a\r\nmaster_link_down_since_seconds:%d", is_old ? 900 : 20));
        findings_update(model, model->merged_at, model->merged_wall);
        const struct finding *finding = fake_cluster_finding(model, "slots-not-served");
        cr_expect_not_null(strstr(finding->advice, "Then start 7004"), "%s", finding->advice);
        cr_expect_not(plan_repair(model, finding, NULL, &plan, &error), "%d", i);
        cr_assert_not(plan_failover(model, replica, PLAN_FAILOVER_TAKEOVER, &plan, &error));
        cr_expect(strstr(error.text, "7005 has 3,000") != NULL &&
                      strstr(error.text, "7004, last seen with 5,461 keys, may have") != NULL &&
                      strstr(error.text, "failover 7005 --takeover --accept-loss") != NULL,
            "%s", error.text);
        cr_assert(plan_failover_lossy(
            model, replica, PLAN_FAILOVER_TAKEOVER, RECOVERY_OLD_COPY, &plan, &error));
        cr_expect(plan.steps[0].accepts_loss);
        plan_free(&plan);
        cr_assert(plan_repair(model, finding, &(struct plan_loss){ finding->slots }, &plan, &error),
            "%s", error.text);
        cr_expect(plan.steps[0].accepts_loss);
        plan_free(&plan);
    }
}

/* A replica of the history "a", whose connection ended with its primary. */
static void set_offset(int port, int offset, int keys)
{
    fake_cluster_say(model, port,
        scratch_printf("role:slave\r\nmaster_link_status:down\r\nmaster_replid:a\r\n"
                       "master_link_down_since_seconds:20\r\nslave_repl_offset:%d\r\n"
                       "db0:keys=%d,expires=0\r\n",
            offset, keys));
}

/* 7001 was last seen at offset 100 of that history. 7005 is its only replica with data. */
static int lose_at_offset_100(const struct outage_disk *disk)
{
    outage_lose_primary(&model, outage_servers[1], disk, &outage_copies[0], 2, true);
    int primary = fake_cluster_find(model, 7001);
    strcpy(model->nodes[primary]->figures.replid, "a");
    return primary;
}

Test(console_guard, a_replica_that_is_behind_its_primary_has_an_old_copy)
{
    int primary = lose_at_offset_100(&outage_disks[1]);
    set_offset(7005, 100, ALL);
    cr_expect_eq(recovery_find(model, primary, MODEL_NOBODY).copy, RECOVERY_FULL_COPY);
    set_offset(7005, 99, ALL);
    cr_expect_eq(recovery_find(model, primary, MODEL_NOBODY).copy, RECOVERY_OLD_COPY);

    struct model_figures *figures = &model->nodes[fake_cluster_find(model, 7005)]->figures;
    figures->link_up = true;
    figures->link_idle = 5;
    cr_expect_eq(recovery_find(model, primary, MODEL_NOBODY).copy, RECOVERY_OLD_COPY,
        "the host of the primary has lost power");
    figures->link_idle = 0;
    cr_expect_eq(recovery_find(model, primary, MODEL_NOBODY).copy, RECOVERY_FULL_COPY,
        "it is still receiving writes");
}

Test(console_guard, a_replica_is_not_promoted_past_one_that_is_ahead)
{
    int primary = fake_cluster_find(model, 7001), behind = fake_cluster_find(model, 7005);
    fake_cluster_set_saving(model, 7001, "", "no");
    fake_cluster_silence(model, 7001);
    set_offset(7004, 500, ALL);
    set_offset(7005, 400, ALL);
    outage_expect_guard(
        model, (struct guard_request){ GUARD_TAKE_OVER, 7005, 7001 }, "choose 7004");
    outage_expect_guard(model, (struct guard_request){ GUARD_TAKE_OVER, 7004, 7001 }, NULL);
    cr_expect_not(recovery_find(model, primary, behind).is_harmless);
    cr_expect(recovery_find(model, primary, MODEL_NOBODY).is_harmless);
    set_offset(7005, 500, ALL);
    outage_expect_guard(model, (struct guard_request){ GUARD_TAKE_OVER, 7005, 7001 }, NULL);

    /* 7004 has loaded its append-only file, so the offsets can't be compared. */
    fake_cluster_say(model, 7004, "role:slave\r\nmaster_replid:b\r\ndb0:keys=6000,expires=0\r\n");
    struct recovery recovery = recovery_find(model, primary, behind);
    struct finding_text loss = recovery_describe_loss(model, primary, &recovery);
    cr_expect_not(recovery.is_harmless);
    cr_expect_not_null(
        strstr(loss.text, "7004, last seen with 6,000 keys, may have"), "%s", loss.text);
}

/* It may have been shut down just after writes that neither slotctl nor the replica has seen. */
Test(console_guard, the_rdb_file_of_a_primary_may_have_more_than_a_full_copy)
{
    struct plan plan;
    struct error error;
    outage_lose_primary(&model, outage_servers[1], &outage_disks[1], &outage_copies[0], 2, true);
    const struct finding *finding = fake_cluster_finding(model, "slots-not-served");
    cr_expect_not_null(strstr(finding->advice, "Copy the files of 7001"), "%s", finding->advice);
    expect_plan_refused(plan_repair(model, finding, NULL, &plan, &error), &error,
        "copy the files of 7001, and don't start it before the takeover");
}

Test(console_guard, an_append_only_file_may_lack_writes_that_the_replica_has)
{
    for (int offset = 99; offset <= 101; offset++) {
        struct plan plan;
        struct error error;
        int primary = lose_at_offset_100(&outage_disks[2]);
        setting_keep(&model->nodes[primary]->settings, BYTES("appendfsync"), BYTES("always"));
        set_offset(7005, offset, ALL);
        findings_update(model, model->merged_at, model->merged_wall);
        const struct finding *finding = fake_cluster_finding(model, "slots-not-served");
        cr_expect(outage_is_backed_up(finding->advice, 7005), "%s", finding->advice);
        cr_expect_not(plan_repair(model, finding, NULL, &plan, &error));
        cr_expect_not_null(strstr(error.text, ", and start 7001 again"), "%s", error.text);
    }
    outage_lose_primary(&model, outage_servers[1], &outage_disks[2], &outage_copies[0], 2, false);
    const char *advice = fake_cluster_finding(model, "slots-not-served")->advice;
    cr_expect(outage_is_backed_up(advice, 7005), "%s", advice);
}

Test(console_guard, a_replica_that_accepts_no_connections_may_only_hang)
{
    outage_set_replica(model, ALL, "master_replid:old");
    fake_cluster_silence(model, 7005);
    model->nodes[fake_cluster_find(model, 7005)]->contact = MODEL_NO_CONNECTION;
    fake_cluster_say(model, 7001, "master_replid:new\r\ndb0:keys=0,expires=0\r\n");
    outage_expect_advice(model, "node-down", "don't kill it if it only hangs");
}

Test(console_guard, the_files_of_a_replica_are_copied_if_its_primary_may_lack_its_keys)
{
    static const char *const info = "master_replid:%s\r\nuptime_in_seconds:%d\r\n"
                                    "db0:keys=%d,expires=0\r\n";
    outage_set_replica(model, ALL, "master_replid:old");
    fake_cluster_silence(model, 7005);
    fake_cluster_say(model, 7001, scratch_printf(info, "old", 900, 0));
    fake_cluster_update(model);
    cr_expect_str_eq(fake_cluster_finding(model, "node-down")->advice, "start it again");
    fake_cluster_say(model, 7001, scratch_printf(info, "new", 900, 0));
    outage_expect_advice(model, "node-down", "the data of 7001, which lacks most of the keys");
    fake_cluster_say(model, 7001, scratch_printf(info, "new", 1, ALL));
    outage_expect_advice(model, "node-down", "the data of 7001, which may have been restarted");
    fake_cluster_silence(model, 7001);
    outage_expect_advice(model, "node-down", "the data of 7001, which is unreachable, too");
}

/* 7005 has come back as 7009, without its nodes.conf. */
Test(console_guard, a_returning_replica_can_take_the_slots_of_a_primary_that_is_gone)
{
    struct address address = { .ip = "127.0.0.1", .port = 7009 };
    struct plan plan;
    struct error error;
    fake_cluster_add_empty(model, 8, address.ip, address.port);
    fake_cluster_silence(model, 7005);
    fake_cluster_silence(model, 7001);
    int old = fake_cluster_find(model, 7005), node = fake_cluster_find(model, 7009);
    cr_assert(model_build_view(model, node,
        bytes_of(scratch_printf(
            "%s 127.0.0.1:7009@17009 myself,master - 0 0 0 connected 7\n", fake_cluster_id(8))),
        model->merged_at, model->merged_wall));
    fake_cluster_say(model, 7009, "db0:keys=300,expires=0\r\n");
    cr_assert_not(plan_rejoin(model, old, &address, true, &plan, &error), "7004 has a copy");
    cr_expect_not_null(strstr(error.text, "recover it first"), "%s", error.text);
    fake_cluster_say(model, 7004, "role:slave\r\nmaster_link_status:down\r\n");
    cr_assert_not(plan_rejoin(model, old, &address, false, &plan, &error));
    cr_expect_not_null(strstr(error.text, "--accept-loss"), "%s", error.text);
    cr_assert(plan_rejoin(model, old, &address, true, &plan, &error), "%s", error.text);
    cr_expect_eq(plan.nodes[0].slots_after, ALL);
    plan_free(&plan);
}

Test(console_guard, the_files_of_a_replica_that_hangs_are_copied_if_its_primary_is_empty)
{
    outage_set_replica(model, ALL, "master_replid:old");
    fake_cluster_say(model, 7001, "master_replid:new\r\nuptime_in_seconds:900\r\n");
    fake_cluster_silence(model, 7005);
    model_build_trouble(model, fake_cluster_find(model, 7005), MODEL_NO_ANSWER, "no answer", 1000);
    fake_cluster_update(model);
    const char *advice = fake_cluster_finding(model, "node-down")->advice;
    cr_expect_eq(strstr(advice, "first copy its files"), advice, "%s", advice);
}

Test(console_guard, a_replica_that_has_misplaced_keys_is_not_preferred)
{
    static const char replica[] =
        "valkey_version:9.1.0\r\nrole:slave\r\nmaster_replid:old\r\nslave_repl_offset:99\r\n"
        "master_link_status:down\r\nmaster_link_down_since_seconds:0\r\n%s\r\n";
    fake_cluster_silence(model, 7001);
    for (int good = 7004; good <= 7005; good++) {
        fake_cluster_say(model, good,
            scratch_printf(replica, "uptime_in_seconds:900\r\ndb3:keys=200,expires=0"));
        fake_cluster_say(model, 7004 + 7005 - good,
            scratch_printf(replica,
                "uptime_in_seconds:60\r\ndb0:keys=100,expires=0\r\ndb3:keys=201,expires=0"));
        cr_expect_eq(recovery_find(model, fake_cluster_find(model, 7001), MODEL_NOBODY).replica,
            fake_cluster_find(model, good));
    }
}

/* Its settings may have been changed since. */
Test(console_guard, what_was_last_seen_is_shown_but_decides_nothing)
{
    for (int saving = MODEL_SAVES_NOTHING; saving <= MODEL_SAVES_AOF; saving++) {
        for (const struct outage_disk *disk = outage_disks; disk < outage_disks + 3; disk++) {
            outage_lose_primary(&model, outage_servers[1], disk, &outage_copies[0], 2, false);
            model->nodes[fake_cluster_find(model, 7001)]->last_seen =
                (struct model_last_seen){ .wall = model->merged_wall - 200000,
                    .version = "redis 8.0.2",
                    .keys = 6000,
                    .slots = 1,
                    .saving = (enum model_saving)saving };
            findings_update(model, model->merged_at, model->merged_wall);
            outage_expect_no_loss(model, disk, &outage_copies[0]);
            cr_expect_not(
                recovery_find(model, fake_cluster_find(model, 7001), MODEL_NOBODY).is_harmless);
        }
    }
    const char *advice = fake_cluster_finding(model, "slots-not-served")->advice;
    cr_expect_not_null(
        strstr(advice, "7005 has 5,461 of the 6,000 keys seen 3 min 20 s ago"), "%s", advice);
    cr_expect_str_eq(fake_cluster_finding(model, "last-seen")->text,
        "7001 was last seen 3 min 20 s ago: it ran redis 8.0.2, had 6,000 keys, and wrote an "
        "append-only file; that may have changed since");

    struct model_node *lost = model->nodes[fake_cluster_find(model, 7001)];
    lost->address.port = 0;
    strcpy(lost->last_seen.address, "127.0.0.1:7001");
    findings_update(model, model->merged_at, model->merged_wall);
    cr_expect_not_null(
        strstr(fake_cluster_finding(model, "last-seen")->text, "ago at 127.0.0.1:7001:"));
}

/* part: of the warning for this value on the node at the port; NULL: there is no warning. */
static void expect_change_warning(
    int port, const char *directive, const char *value, const char *part)
{
    json_t *to = json_pack("{s:s}", fake_cluster_id(port - 7001), value);
    struct config_loss loss = config_loss_find(model, directive, to, NULL);
    cr_expect(
        part != NULL ? strstr(loss.text, part) != NULL : loss.text[0] == '\0', "%s", loss.text);
    json_decref(to);
}

Test(console_guard, a_change_of_the_configuration_names_what_it_would_lose)
{
    fake_cluster_say(model, 7001, "master_replid:new\r\nuptime_in_seconds:15\r\n");
    outage_set_replica(model, ALL,
        "master_replid:old\r\nmaster_link_down_since_seconds:20\r\nused_memory:9000000");
    struct model_settings *settings = &model->nodes[fake_cluster_find(model, 7005)]->settings;
    setting_keep(settings, BYTES("maxmemory-policy"), BYTES("allkeys-lru"));
    setting_keep(settings, BYTES("replica-ignore-maxmemory"), BYTES("yes"));
    expect_change_warning(7005, "maxmemory", "5mb", "after a failover");
    expect_change_warning(7005, "maxmemory", "50mb", NULL);
    expect_change_warning(7005, "masterauth", "", "7005 may then synchronize");
    expect_change_warning(7001, "requirepass", "", "7005 may then synchronize");
    expect_change_warning(7001, "repl-diskless-sync", "yes", "7005 may then synchronize");
    expect_change_warning(7001, "cluster-announce-port", "0", "7005 may then synchronize");
    expect_change_warning(7002, "requirepass", "", NULL);
    expect_change_warning(7001, "save", "", NULL);
    model->nodes[fake_cluster_find(model, 7001)]->figures.save_failed = true;
    expect_change_warning(7001, "save", "", "7005 may then synchronize");

    struct model_figures *figures = &model->nodes[fake_cluster_find(model, 7005)]->figures;
    figures->link_up = true;
    figures->backlog_size = 64 << 20;
    expect_change_warning(7005, "maxmemory", "50mb", "would evict");
    figures->memory_max = 40 << 20;
    figures->dataset = 5000000;
    expect_change_warning(7005, "maxmemory", "4mb", "would evict");
    expect_change_warning(7005, "maxmemory", "50mb", NULL);
    figures->backlog_size = 1 << 20;
    expect_change_warning(7005, "repl-backlog-size", "64mb", "would evict");
    figures->backlog_used = 60 << 20; /* for a lagging replica */
    expect_change_warning(7005, "repl-backlog-size", "64mb", "would evict");
    figures->loading = true;
    setting_keep(settings, BYTES("maxmemory"), BYTES("41943040"));
    expect_change_warning(7005, "maxmemory", "30mb", "still loading");
    expect_change_warning(7005, "maxmemory", "50mb", NULL);
    expect_change_warning(7005, "timeout", "30", NULL);

    outage_lose_primary(&model, outage_servers[1], &outage_disks[2], &outage_copies[1], 1, true);
    expect_change_warning(7005, "cluster-replica-validity-factor", "0", "7005 may then be elected");
    expect_change_warning(7005, "cluster-replica-no-failover", "yes", NULL);
}

/* Only the failure of its full syncs has preserved the replica's keys. */
Test(console_guard, no_larger_backlog_lets_a_last_copy_synchronize)
{
    struct model_node *primary = model->nodes[fake_cluster_find(model, 7001)];
    struct error error;
    fake_cluster_say(model, 7001,
        "master_replid:new\r\nuptime_in_seconds:15\r\nsync_full:9\r\nrepl_backlog_size:"
        "1048576\r\ntotal_system_memory:16000000000\r\n");
    outage_set_replica(model, ALL, "master_replid:old\r\nmaster_link_down_since_seconds:20");
    primary->earlier[0] = (struct model_figures){};
    primary->earlier_at[0] = primary->figures_at - 10000;
    outage_expect_advice(model, "full-syncs-repeat", "run SAVE on 7005");
    cr_expect_not(plan_repair_is_possible(
        model, fake_cluster_finding(model, "full-syncs-repeat"), NULL, &error));
    cr_expect_not_null(strstr(error.text, "7005 may then synchronize"), "%s", error.text);
}

/* The primary's MISCONF error has kept the replica out since the primary's restart. */
Test(console_guard, no_save_lets_a_replica_synchronize_that_may_have_more)
{
    struct error error;
    fake_cluster_say(model, 7001,
        "master_replid:new\r\nuptime_in_seconds:15\r\nrdb_last_bgsave_status:err\r\ndb0:keys=4000,"
        "expires=0\r\n");
    fake_cluster_set_saving(model, 7001, "3600 1", "yes");
    outage_set_replica(model, ALL, "master_replid:old\r\nmaster_link_down_since_seconds:20");
    cr_assert_not(recovery_is_last_copy(model, fake_cluster_find(model, 7005)));
    outage_expect_advice(model, "save-failed", "run SAVE on 7005");
    cr_expect_not(
        plan_repair_is_possible(model, fake_cluster_finding(model, "save-failed"), NULL, &error));
}

/* 7001 rejected a command as a replica, and has since taken over from 7004. 7005 has copied it. */
static void promote_a_replica_that_has_skipped(int full_syncs, const char *info_7004)
{
    static const char common[] = "redis_version:7.0.15\r\nmaster_replid:new\r\n"
                                 "master_repl_offset:900\r\nslave_repl_offset:900\r\n"
                                 "db0:keys=100,expires=0\r\n";
    fake_cluster_say(model, 7001,
        scratch_printf(
            "role:master\r\nunexpected_error_replies:1\r\nsync_full:%d\r\n%s", full_syncs, common));
    fake_cluster_say(model, 7004, scratch_printf("role:slave\r\n%s%s", info_7004, common));
    fake_cluster_say(
        model, 7005, scratch_printf("role:slave\r\nmaster_link_status:up\r\n%s", common));
}

Test(console_guard, the_writes_that_a_primary_has_skipped_are_kept_on_its_replica)
{
    static const char *const states[] = {
        "master_link_status:up\r\nsecond_repl_offset:800\r\n",
        "master_link_status:up\r\nsecond_repl_offset:800\r\nunexpected_error_replies:1\r\n",
        "master_link_status:down\r\nsecond_repl_offset:800\r\n",
    };
    struct guard_request discard = { GUARD_DISCARD, 7004 };
    for (size_t i = 0; i < sizeof states / sizeof *states; i++) {
        promote_a_replica_that_has_skipped(1, states[i]);
        outage_expect_guard(model, discard, "7004 may have writes that its primary 7001");
        outage_expect_guard(model, (struct guard_request){ GUARD_HAND_OVER, 7005, 7001 },
            "7004 may have writes that its primary 7001");
    }
    promote_a_replica_that_has_skipped(1, states[0]);
    outage_expect_guard(model, (struct guard_request){ GUARD_HAND_OVER, 7004, 7001 }, NULL);
    promote_a_replica_that_has_skipped(0, "master_link_status:up\r\n"); /* after a restart */
    outage_expect_guard(model, (struct guard_request){ GUARD_HAND_OVER, 7005, 7001 }, "Compare");
    outage_expect_guard(model, discard, "7004 may have writes that its primary 7001");
    promote_a_replica_that_has_skipped(2, "master_link_status:up\r\n");
    outage_expect_guard(model, discard, NULL);
    fake_cluster_kill(model, 7004);
    outage_expect_guard(
        model, (struct guard_request){ GUARD_HAND_OVER, 7005, 7001 }, "It doesn't answer");
}

Test(console_guard, replicas_that_hang_are_not_woken_into_an_election)
{
    fake_cluster_set_saving(model, 7001, "", "no");
    fake_cluster_silence(model, 7001);
    for (int port = 7004; port <= 7005; port++) {
        fake_cluster_silence(model, port);
        model->nodes[fake_cluster_find(model, port)]->contact = MODEL_NO_ANSWER;
    }
    findings_update(model, model->merged_at, model->merged_wall);
    const char *advice = fake_cluster_finding(model, "slots-not-served")->advice;
    cr_expect_not_null(strstr(advice, "first block their connections"), "%s", advice);
    fake_cluster_set_saving(model, 7001, "", "yes");
    findings_update(model, model->merged_at, model->merged_wall);
    advice = fake_cluster_finding(model, "slots-not-served")->advice;
    cr_expect_not_null(strstr(advice, "don't let it rejoin"), "%s", advice);
}
