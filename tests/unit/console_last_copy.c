/* What the console advises for a replica that has data which its primary lacks, after a restart or
 * a network partition. No node runs. */
#include "console/model/build.h"
#include "console/model/clocks.h"
#include "console/model/guard.h"
#include "console/model/lost_keys_sets.h"
#include "console/model/recovery_text.h"
#include "console/operation/operation_about.h"
#include "console/operation/plan_failover.h"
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

TestSuite(console_last_copy, .init = setup, .fini = teardown);

Test(console_last_copy, any_advice_to_save_warns_of_a_diskless_load)
{
    struct model_node *replica = model->nodes[fake_cluster_find(model, 7005)];
    fake_cluster_say(
        model, 7005, "redis_version:7.0.15\r\nrole:slave\r\nmaster_link_status:up\r\n");
    fake_cluster_update(model);
    for (int port = 7001; port <= 7002; port++) {
        for (int diskless = 0; diskless <= 1; diskless++) {
            setting_keep(&replica->settings, BYTES("repl-diskless-load"),
                bytes_of(diskless ? "swapdb" : "disabled"));
            struct finding finding = { .node = model->nodes[fake_cluster_find(model, port)]->id,
                .advice = "run SAVE on both nodes" };
            struct findings findings = { .items = (struct finding *[]){ &finding }, .total = 1 };
            recovery_backup_protect_files(model, &findings);
            cr_expect_eq(strstr(finding.advice, "before any SAVE") == finding.advice,
                diskless && port == 7001, "%s", finding.advice);
        }
    }
}

Test(console_last_copy, a_connection_to_a_restarted_primary_protects_no_keys)
{
    fake_cluster_say(model, 7005,
        "role:slave\r\nmaster_link_status:up\r\nmaster_last_io_seconds_ago:20\r\n"
        "master_replid:old\r\nslave_repl_offset:99\r\ndb0:keys=307,expires=0\r\n");
    fake_cluster_say(model, 7001, "master_replid:new\r\nuptime_in_seconds:15\r\n");
    fake_cluster_update(model);
    const struct finding *finding = fake_cluster_finding(model, "last-copy");
    cr_assert_not_null(finding);
    cr_expect_not_null(strstr(finding->advice, "let 7005 take over"), "%s", finding->advice);
    struct plan plan;
    struct error error;
    fake_cluster_say(model, 7004, "role:slave\r\nmaster_link_status:up\r\nmaster_replid:new\r\n");
    cr_assert(
        plan_failover(model, fake_cluster_find(model, 7005), PLAN_FAILOVER_TAKEOVER, &plan, &error),
        "its sibling has copied the empty primary: %s", error.text);
    plan_free(&plan);

    fake_cluster_report_failed(model, 7005, true);
    fake_cluster_update(model);
    const char *advice = fake_cluster_finding(model, "last-copy")->advice;
    cr_expect(strstr(advice, "run SAVE on 7005") && !strstr(advice, "take over"), "%s", advice);
}

Test(console_last_copy, an_outdated_append_only_file_has_nothing_that_its_primary_lacks)
{
    fake_cluster_say(model, 7005,
        "role:slave\r\nmaster_link_status:down\r\nmaster_link_down_since_seconds:-1\r\n"
        "master_replid:random\r\nloaded_replid:first\r\nloaded_offset:99\r\n"
        "slave_repl_offset:99\r\nmaster_repl_offset:99\r\ndb0:keys=307,expires=0\r\n");
    for (int restarted = 0; restarted <= 1; restarted++) {
        fake_cluster_say(model, 7001,
            scratch_printf(
                "master_replid:%s\r\nmaster_repl_offset:500\r\ndb0:keys=400,expires=0\r\n",
                restarted ? "second" : "first"));
        fake_cluster_update(model);
        cr_expect_eq(recovery_risks_sync(model, fake_cluster_find(model, 7005)), restarted);
    }
}

/* MISCONF may be all that keeps the replica from synchronizing, and a backup would end it. */
Test(console_last_copy, a_replica_is_saved_before_a_primary_that_cannot_save)
{
    static const char info[] = "master_replid:new\r\nuptime_in_seconds:15\r\n"
                               "rdb_last_bgsave_status:%s\r\ndb0:keys=2,expires=0\r\n";
    outage_set_replica(model, 307, "master_replid:old\r\nmaster_link_down_since_seconds:20");
    for (int fails = 0; fails <= 1; fails++) {
        fake_cluster_say(model, 7001, scratch_printf(info, fails ? "err" : "ok"));
        fake_cluster_update(model);
        const char *advice = fake_cluster_finding(model, "last-copy")->advice;
        cr_expect_eq(strstr(advice, "first run SAVE on 7005") != NULL, fails, "%s", advice);
    }
}

Test(console_last_copy, an_rdb_file_that_the_primary_has_not_loaded_is_copied_first)
{
    static const char info[] = "master_replid:new\r\nuptime_in_seconds:15\r\naof_enabled:%d\r\n"
                               "server_time_usec:1015000000\r\nrdb_last_save_time:%d\r\n";
    outage_set_replica(model, 307, "master_replid:old\r\nmaster_link_down_since_seconds:20");
    for (int state = 0; state < 3; state++) { /* no AOF; an AOF; an AOF, and a save */
        fake_cluster_say(model, 7001, scratch_printf(info, state > 0, state == 2 ? 1010 : 1000));
        fake_cluster_update(model);
        const char *advice = fake_cluster_finding(model, "last-copy")->advice;
        struct error error;
        cr_expect_eq(guard_check_save(model, fake_cluster_find(model, 7001), &error), state != 1);
        cr_expect_eq(
            strstr(advice, "copy the RDB file of 7001") == advice, state == 1, "%s", advice);
    }
}

/* The sync may be failing again and again, for example because a disk is full. */
Test(console_last_copy, a_last_copy_counts_until_its_sync_has_replaced_it)
{
    outage_set_replica(model, 307,
        "master_replid:old\r\nmaster_link_down_since_seconds:20\r\nmaster_sync_in_progress:1");
    fake_cluster_say(model, 7001, "master_replid:new\r\nuptime_in_seconds:15\r\n");
    outage_expect_advice(model, "last-copy", "let 7005 take over");
    fake_cluster_say(model, 7001, "master_replid:new\r\nuptime_in_seconds:900\r\n");
    fake_cluster_update(model);
    cr_expect_null(fake_cluster_finding(model, "last-copy"), "clients have deleted the keys");
}

/* As after a power failure. The replica hasn't been connected since its own start. */
Test(console_last_copy, a_restarted_replica_can_be_the_last_copy)
{
    static const struct {
        int uptime, keys, second_offset, backlog_start; /* of the primary */
        int backlog_used;                               /* of the replica */
        const char *advice;                             /* NULL: it isn't the last copy */
    } cases[] = {
        { 4, 0, -1, 0, 0, "let 7005 take over" },
        { 90, 300, 50, 50, 0, "Immediately run SAVE on 7005" }, /* it has an older file */
        { 4, 100, 200, 200, 0, NULL },                          /* it has a newer file */
        { 90, 300, 50, 1, 0, NULL },                            /* it took over when 7005 crashed */
        { 4, 300, 50, 1, 99, NULL },                            /* it took over when 7005 hung */
    };
    fake_cluster_say(model, 7004, "role:slave\r\nmaster_link_status:up\r\nmaster_replid:new\r\n");
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        outage_set_replica(model, 307,
            scratch_printf("master_replid:old\r\nuptime_in_seconds:3\r\nmaster_sync_"
                           "in_progress:1\r\nrepl_backlog_histlen:%d",
                cases[i].backlog_used));
        fake_cluster_say(model, 7001,
            scratch_printf(
                "master_replid:new\r\nmaster_replid2:%s\r\nuptime_in_seconds:%d\r\nsecond_repl_"
                "offset:%d\r\nrepl_backlog_first_byte_offset:%d\r\ndb0:keys=%d,expires=0\r\n",
                cases[i].second_offset > 0 ? "old" : "0", cases[i].uptime, cases[i].second_offset,
                cases[i].backlog_start, cases[i].keys));
        fake_cluster_update(model);
        if (cases[i].advice != NULL)
            outage_expect_advice(model, "last-copy", cases[i].advice);
        else
            cr_expect_null(fake_cluster_finding(model, "last-copy"), "case %zu", i);
    }
    struct plan plan;
    struct error error;
    cr_assert(
        plan_failover(model, fake_cluster_find(model, 7005), PLAN_FAILOVER_TAKEOVER, &plan, &error),
        "%s", error.text);
    cr_expect_not(plan_failover_check_consent(model, &plan, &error));
    cr_expect_not_null(strstr(error.text, "see slotctl check first"), "%s", error.text);
    plan_free(&plan);
}

/* Its primary may have been restarted earlier, or clients may have deleted the keys. */
Test(console_last_copy, a_syncing_replica_with_more_keys_is_saved_at_once)
{
    outage_set_replica(
        model, 307, "master_replid:old\r\nuptime_in_seconds:3\r\nmaster_sync_in_progress:1");
    fake_cluster_say(model, 7001, "master_replid:new\r\nuptime_in_seconds:90\r\n");
    outage_expect_advice(model, "replica-not-connected", "immediately run SAVE on 7005");
    cr_expect(recovery_risks_sync(model, fake_cluster_find(model, 7005)));
    fake_cluster_say(model, 7001, "master_replid:new\r\ndb0:keys=306,expires=0\r\n");
    fake_cluster_update(model);
    cr_expect_not(recovery_risks_sync(model, fake_cluster_find(model, 7005)));

    /* After a restart of the primary, its keys may all be new ones. */
    outage_set_replica(model, 307,
        "master_replid:old\r\nmaster_link_down_since_seconds:20\r\nmaster_sync_in_progress:1");
    fake_cluster_say(
        model, 7001, "master_replid:new\r\nuptime_in_seconds:15\r\ndb0:keys=400,expires=0\r\n");
    outage_expect_advice(model, "replica-not-connected", "immediately run SAVE on 7005");
}

/* The command may be one that was advised before the node was elected. */
Test(console_last_copy, a_forced_failover_does_not_replace_the_running_primary_that_it_names)
{
    struct plan plan;
    struct error error;
    expect_plan_refused(plan_failover_lossy(model, fake_cluster_find(model, 7001),
                            PLAN_FAILOVER_FORCE, RECOVERY_OLD_COPY, &plan, &error),
        &error, "already a primary");
}

Test(console_last_copy, no_node_gets_data_that_its_clock_would_delete)
{
    int primary = fake_cluster_find(model, 7001), replica = fake_cluster_find(model, 7005),
        target = fake_cluster_find(model, 7002);
    struct guard_request failover = { GUARD_HAND_OVER, replica, primary },
                         move = { GUARD_MOVE, target, primary };
    struct error error;
    for (size_t i = 0; i < model->node_count; i++) {
        model->nodes[i]->figures.clock_us = 1;
        model->nodes[i]->clock_ahead = (int)i == primary ? 0 : 3600000;
    }
    model->nodes[primary]->figures.expires = 0;
    cr_expect(guard_permits(model, &failover, &error), "%s", error.text);
    expect_plan_refused(guard_permits(model, &move, &error), &error, "Synchronize them");
    model->nodes[primary]->figures.expires = 1;
    expect_plan_refused(guard_permits(model, &failover, &error), &error, "Synchronize them");
    model->nodes[replica]->figures.expires = 1;
    cr_expect(recovery_find(model, primary, replica).drops_keys);
    model->nodes[primary]->figures.keys = 0;
    cr_expect_not(clocks_expire_early(model, replica), "only the empty primary is behind");
    model->nodes[primary]->figures.keys = ALL;
    model->nodes[primary]->clock_ahead = 2 * 3600000;
    cr_expect(guard_permits(model, &failover, &error), "%s", error.text);
    expect_plan_refused(guard_permits(model, &move, &error), &error, "Synchronize them");

    struct plan plan;
    model->nodes[primary]->figures.clock_us = 0; /* as if it had never answered */
    model->nodes[replica]->clock_ahead *= 2;
    expect_plan_refused(plan_failover(model, replica, PLAN_FAILOVER_FORCE, &plan, &error), &error,
        "the clock of 7005 is ahead");
    cr_expect_eq(
        recovery_find(model, primary, MODEL_NOBODY).replica, fake_cluster_find(model, 7004));
}

/* The takeover may be confirmed a while after it was advised. */
Test(console_last_copy, a_last_copy_takes_over_late_only_if_its_primary_is_still_empty)
{
    static const char restarted[] =
        "master_replid:new\r\nuptime_in_seconds:15\r\nrdb_last_load_keys_loaded:0\r\n";
    struct guard_request request = { GUARD_TAKE_OVER, fake_cluster_find(model, 7005),
        fake_cluster_find(model, 7001), .copy = RECOVERY_FULL_COPY, .peer_empty = true };
    struct plan plan;
    struct error error;
    outage_set_replica(model, 307, "master_replid:old\r\nmaster_link_down_since_seconds:20");
    fake_cluster_set_saving(model, 7001, "", "no");
    fake_cluster_say(model, 7004, "role:slave\r\nmaster_link_status:up\r\nmaster_replid:new\r\n");
    fake_cluster_say(model, 7001, restarted);
    fake_cluster_update(model);
    cr_expect(guard_permits(model, &request, &error), "%s", error.text);

    fake_cluster_say(model, 7001, scratch_printf("%sdb0:keys=900,expires=0\r\n", restarted));
    fake_cluster_update(model);
    expect_plan_refused(guard_permits(model, &request, &error), &error, "has received keys since");
    fake_cluster_say(model, 7001, scratch_printf("%sdb0:keys=90,expires=0\r\n", restarted));
    for (int has_aof = 0; has_aof < 2; has_aof++) {
        fake_cluster_set_saving(model, 7001, "", has_aof ? "yes" : "no");
        fake_cluster_update(model);
        cr_assert(plan_failover(model, request.node, PLAN_FAILOVER_TAKEOVER, &plan, &error), "%s",
            error.text);
        expect_plan_refused(plan_failover_check_consent(model, &plan, &error), &error,
            "last connected would be lost");
        plan_free(&plan);
    }
}

Test(console_last_copy, the_better_of_two_last_copies_takes_over)
{
    for (int r = 0; r < 2; r++)
        fake_cluster_say(model, 7004 + r,
            scratch_printf(
                "role:slave\r\nmaster_link_status:down\r\nmaster_link_down_since_seconds:%d\r\n"
                "master_replid:old\r\nslave_repl_offset:%d\r\ndb0:keys=%d,expires=0\r\n",
                900 - 100 * r, 99 + r, 307 + r));
    fake_cluster_say(model, 7001, "master_replid:new\r\nuptime_in_seconds:15\r\n");
    outage_expect_advice(model, "last-copy", "follow the advice for replica 7005");
    fake_cluster_set_saving(model, 7001, "", "no");
    fake_cluster_say(model, 7001,
        "master_replid:new\r\nuptime_in_seconds:15\r\nrdb_last_load_keys_loaded:0\r\ndb0:keys=1,"
        "expires=0\r\n");
    outage_expect_advice(
        model, "last-copy", "follow the advice for replica 7005"); /* before a restore, too */
    outage_expect_advice(
        model, "last-copy", "first run SAVE on 7004"); /* its history may be another one */
    fake_cluster_say(model, 7001, "master_replid:new\r\nuptime_in_seconds:15\r\n");
    fake_cluster_set_saving(model, 7005, "", "yes");
    fake_cluster_silence(model, 7005);
    outage_expect_advice(model, "last-copy", "copy the files of 7005");
}

Test(console_last_copy, an_isolated_node_with_newer_writes_is_saved_and_not_removed)
{
    struct plan plan;
    struct error error;
    outage_set_replica(model, ALL, "master_replid:old\r\nuptime_in_seconds:900");
    fake_cluster_say(model, 7001,
        "master_replid:new\r\nmaster_replid2:old\r\nsecond_repl_offset:50\r\nuptime_in_seconds:"
        "900\r\ndb0:keys=5000,expires=0\r\n");
    fake_cluster_report_failed(model, 7005, true);
    fake_cluster_update(model);
    const struct finding *finding = fake_cluster_finding(model, "node-down");
    cr_expect_null(strstr(finding->text, "is back"), "%s", finding->text);
    cr_expect_eq(
        strstr(finding->advice, "first run SAVE on 7005"), finding->advice, "%s", finding->advice);
    struct guard_request request = { GUARD_RETIRE, fake_cluster_find(model, 7005) };
    cr_expect_not(guard_permits(model, &request, &error));
    expect_plan_refused(
        plan_remove(model, request.node, false, &plan, &error), &error, "may have writes");
}

Test(console_last_copy, a_replica_that_a_silent_majority_may_have_elected_is_not_removed)
{
    struct plan plan;
    struct error error;
    int replica = fake_cluster_find(model, 7005);
    fake_cluster_kill(model, 7005);
    fake_cluster_kill(model, 7002);
    cr_assert(plan_remove(model, replica, false, &plan, &error), "%s", error.text);
    plan_free(&plan);
    fake_cluster_kill(model, 7003);
    expect_plan_refused(plan_remove(model, replica, false, &plan, &error), &error, "elected it");
}

Test(console_last_copy, a_replica_that_valkey_ignores_is_not_asked_to_win_an_election)
{
    struct buffer view = {};
    for (int n = 0; n < 5; n++)
        buffer_printf(&view, "%s 127.0.0.1:%d@%d %smaster - 0 0 %d connected %s\n",
            fake_cluster_id(n), 7001 + n, 17001 + n, n == 1 ? "myself," : "", n + 1,
            (const char *[]){ "0-5460", "5461-10922", "10923-16383", "", "" }[n]);
    outage_set_replica(model, ALL, "master_link_down_since_seconds:5");
    fake_cluster_kill(model, 7001);
    int primary = fake_cluster_find(model, 7001), replica = fake_cluster_find(model, 7005);
    struct model_node *voter = model->nodes[fake_cluster_find(model, 7002)];
    strcpy(voter->figures.version, "valkey 9.1.2");
    cr_expect(recovery_find(model, primary, replica).can_be_elected);
    struct error error;
    model_view_free(&voter->view);
    cr_assert(model_view_parse(buffer_bytes(&view), &voter->view, &error), "%s", error.text);
    cr_expect_not(recovery_find(model, primary, replica).can_be_elected);
    buffer_free(&view);
}

Test(console_last_copy, a_disconnected_replica_does_not_stand_in_for_a_running_primary)
{
    outage_set_replica(model, ALL, "master_link_down_since_seconds:5");
    fake_cluster_kill(model, 7004);
    fake_cluster_kill(model, 7001);
    int replica = fake_cluster_find(model, 7005);
    cr_expect(lost_keys_stands_in(model, replica));
    model->nodes[fake_cluster_find(model, 7001)]->seems_alive = true;
    cr_expect_not(lost_keys_stands_in(model, replica));
}

Test(console_last_copy, a_hanging_former_primary_may_have_the_lost_keys_of_any_shard)
{
    struct error error;
    int former = fake_cluster_find(model, 7005);
    struct model_node *node = model->nodes[former];
    node->replica = false;
    node->shard = -1;
    node->contact = MODEL_NO_ANSWER;
    cr_expect(recovery_check_hanging_node(model, former, &error), "%s", error.text);
    model->nodes[fake_cluster_find(model, 7002)]->has_lost_keys = true;
    cr_expect_not(recovery_check_hanging_node(model, former, &error));
}

Test(console_last_copy, a_takeover_beside_a_sibling_that_may_have_been_elected_needs_consent)
{
    struct plan plan;
    struct error error;
    outage_set_replica(model, ALL, "master_link_down_since_seconds:5");
    for (int port = 7001; port <= 7004; port++)
        fake_cluster_kill(model, port);
    model->nodes[fake_cluster_find(model, 7004)]->contact = MODEL_NO_CONNECTION;
    int replica = fake_cluster_find(model, 7005);
    expect_plan_refused(plan_failover(model, replica, PLAN_FAILOVER_TAKEOVER, &plan, &error),
        &error, "may have elected 7004");
    cr_assert(plan_failover_lossy(
                  model, replica, PLAN_FAILOVER_TAKEOVER, RECOVERY_NO_COPY, &plan, &error),
        "%s", error.text);
    cr_expect_not_null(strstr(plan.notes, "may have elected 7004"), "%s", plan.notes);
    cr_expect(plan.steps[0].accepts_loss);
    cr_expect_not_null(strstr(plan_losses(&plan), "may have been elected"));
    outage_expect_recovery_advice(model, "haven't elected 7004", true);
    plan_free(&plan);
}

Test(console_last_copy, no_slots_move_while_a_silent_majority_may_have_elected_a_replica)
{
    struct error error;
    struct guard_request request = { GUARD_MOVE, fake_cluster_find(model, 7001),
        fake_cluster_find(model, 7002) };
    for (int port = 7002; port <= 7004; port++)
        fake_cluster_kill(model, port);
    cr_expect(guard_permits(model, &request, &error), "its process has ended: %s", error.text);
    model->nodes[fake_cluster_find(model, 7004)]->contact = MODEL_NO_CONNECTION;
    cr_assert_not(guard_permits(model, &request, &error));
    cr_expect_not_null(strstr(error.text, "If they elect it"), "%s", error.text);
}

Test(console_last_copy, a_replica_of_a_replaced_primary_stands_for_the_successor)
{
    struct plan plan;
    struct error error;
    int spare = fake_cluster_add_empty(model, 5, "127.0.0.1", 7006);
    struct address address = model->nodes[spare]->address;
    fake_cluster_silence(model, 7001);
    fake_cluster_update(model);
    struct model_node *former = model->nodes[fake_cluster_find(model, 7001)];
    former->slot_count = 0;
    model->shards[former->shard].primary = fake_cluster_find(model, 7004);
    cr_assert(plan_add(model, &address, 1, fake_cluster_find(model, 7005), &plan, &error), "%s",
        error.text);
    cr_expect_eq(plan.nodes[1].address.port, 7004);
    plan_free(&plan);
}

/* 7002 has no replica. */
Test(console_last_copy, adding_a_replica_warns_that_another_may_migrate)
{
    struct plan plan;
    struct error error;
    int spare = fake_cluster_add_empty(model, 5, "127.0.0.1", 7006);
    struct address address = model->nodes[spare]->address;
    fake_cluster_silence(model, 7004);
    fake_cluster_set_saving(model, 7001, "3600 1", "no");
    for (int allows = 1; allows >= 0; allows--) {
        setting_keep(&model->nodes[fake_cluster_find(model, 7005)]->settings,
            BYTES("cluster-allow-replica-migration"), bytes_of(allows ? "yes" : "no"));
        cr_assert(plan_add(model, &address, 1, fake_cluster_find(model, 7001), &plan, &error), "%s",
            error.text);
        cr_expect_eq(
            strstr(plan.notes, "replica 7005 may migrate") != NULL, allows, "%s", plan.notes);
        cr_expect_eq(plan_find_step(&plan, PLAN_SAVE) != NULL, allows);
        plan_free(&plan);
    }
}

Test(console_last_copy, only_a_move_is_resumed_with_the_successor_of_a_lost_node)
{
    const char *id = fake_cluster_id(0);
    fake_cluster_silence(model, 7001);
    fake_cluster_update(model);
    struct model_node *former = model->nodes[fake_cluster_find(model, 7001)];
    former->slot_count = 0;
    model->shards[former->shard].primary = fake_cluster_find(model, 7004);
    for (int moves = 0; moves < 2; moves++) {
        json_t *about = operation_about_command("test", "", json_pack("[s]", id), json_array(),
            json_pack("[s]", id),
            json_pack("[{s:s,s:s}]", "step", moves ? "move" : "forget", "node", id));
        json_t *commands = operation_about_commands(about, false, model);
        cr_expect_str_eq(
            json_string_value(json_array_get(commands, 0)), fake_cluster_id(moves ? 3 : 0));
        json_decref(commands);
        json_decref(about);
    }
}

Test(console_last_copy, a_move_is_not_resumed_with_a_replica_that_leads_another_shard)
{
    struct plan plan;
    struct error error;
    struct slot_set slots = {};
    slot_set_add(&slots, 6000);
    struct plan_reshard_request request = { .to = fake_cluster_find(model, 7001),
        .ranges = &slots };
    cr_assert(plan_reshard(model, &request, &plan, &error), "%s", error.text);
    json_t *about = operation_about_plan(&plan);
    int moved = fake_cluster_find(model, 7005);
    model->nodes[moved]->replica = false;
    model->nodes[moved]->slot_count = 9000;
    for (unsigned slot = 10923; slot < SLOT_COUNT; slot++)
        model->slots[slot].owner = moved;
    json_t *commands = operation_about_commands(about, false, model);
    cr_expect_not_null(strstr(json_string_value(json_array_get(commands, 0)), fake_cluster_id(0)));
    cr_expect_eq(operation_about_find_moved(about, commands, model), MODEL_NOBODY);
    model->nodes[request.to]->replica = true; /* the target itself has joined that shard */
    model->nodes[request.to]->primary = model->nodes[moved]->id;
    model->slots[0].owner = fake_cluster_find(model, 7004);
    cr_expect_eq(operation_about_find_moved(about, commands, model), request.to);
    json_decref(commands);
    json_decref(about);
    plan_free(&plan);
}

Test(console_last_copy, an_isolated_replica_of_a_dead_primary_has_its_keys_in_memory)
{
    outage_lose_primary(&model, outage_servers[1], &outage_disks[0], &outage_copies[0], 1, true);
    fake_cluster_report_failed(model, 7005, true);
    fake_cluster_update(model);
    outage_expect_recovery_advice(model, "run SAVE on 7005", true);
    outage_expect_recovery_advice(model, "start 7005 again", false);
}

Test(console_last_copy, a_replica_that_still_follows_a_replaced_primary_is_not_removed)
{
    struct plan plan;
    struct error error;
    int replica = fake_cluster_find(model, 7005);
    outage_set_replica(model, ALL, "master_replid:old\r\nuptime_in_seconds:900");
    fake_cluster_update(model);
    model->nodes[fake_cluster_find(model, 7001)]->slot_count = 0;
    expect_plan_refused(
        plan_remove(model, replica, false, &plan, &error), &error, "may have writes");
    expect_plan_refused(plan_failover(model, replica, PLAN_FAILOVER_TAKEOVER, &plan, &error),
        &error, "has been replaced");
}

Test(console_last_copy, a_replica_that_has_not_followed_its_sibling_is_outdated)
{
    outage_set_replica(model, 307, "master_replid:old\r\nmaster_link_down_since_seconds:1");
    fake_cluster_say(model, 7001,
        "master_replid:new\r\nmaster_replid2:old\r\nsecond_repl_offset:100\r\n"
        "master_repl_offset:5000\r\nuptime_in_seconds:900\r\ndb0:keys=407,expires=0\r\n");
    fake_cluster_update(model);
    cr_expect(recovery_find(model, fake_cluster_find(model, 7001), fake_cluster_find(model, 7005))
            .needs_consent);
}

Test(console_last_copy, advice_to_restore_warns_of_an_older_primary)
{
    outage_set_replica(model, ALL,
        "redis_version:8.0.6\r\nmaster_replid:old\r\nmaster_link_down_since_seconds:20");
    for (int is_older = 0; is_older <= 1; is_older++) {
        fake_cluster_say(model, 7001,
            scratch_printf(
                "redis_version:%s\r\nmaster_replid:new\r\nuptime_in_seconds:15\r\n"
                "rdb_last_load_keys_loaded:0\r\naof_enabled:0\r\ndb0:keys=9,expires=0\r\n",
                is_older ? "7.0.15" : "8.0.6"));
        fake_cluster_set_saving(model, 7001, "", "no");
        outage_expect_advice(model, "last-copy", "has accepted writes since");
        const char *advice = fake_cluster_finding(model, "last-copy")->advice;
        cr_expect_eq(strstr(advice, "may refuse some keys") != NULL, is_older, "%s", advice);
    }
}

Test(console_last_copy, new_keys_dont_hide_that_a_primary_has_loaded_an_old_file)
{
    static const char *const back = "master_replid:new\r\nmaster_replid2:old\r\n"
                                    "second_repl_offset:50\r\nuptime_in_seconds:15\r\n"
                                    "rdb_last_load_keys_loaded:%d\r\ndb0:keys=9000,expires=0\r\n";
    int replica = fake_cluster_find(model, 7005);
    outage_set_replica(model, ALL, "master_replid:old\r\nmaster_link_down_since_seconds:20");
    fake_cluster_say(model, 7001, scratch_printf(back, FILE_KEYS));
    cr_expect(recovery_is_last_copy(model, replica));
    fake_cluster_say(model, 7001, scratch_printf(back, ALL));
    cr_expect(recovery_is_last_copy(model, replica), "the file lacks 50 bytes");
    struct model_figures *figures = &model->nodes[fake_cluster_find(model, 7001)]->figures;
    figures->offset = 5000; /* clients have written, or keys have expired */
    fake_cluster_update(model);
    const char *advice = fake_cluster_finding(model, "last-copy")->advice;
    cr_expect_not_null(strstr(advice, "let 7005 take over"), "%s", advice);
    cr_expect_not_null(strstr(advice, "instead run SAVE on 7005"), "%s", advice);
    figures->second_offset = 100 - 3 * 14;
    cr_expect_not(recovery_is_last_copy(model, replica), "the file may lack only PINGs");
    figures->loaded_keys = FILE_KEYS;
    cr_expect(recovery_is_last_copy(model, replica), "PINGs add no keys");
    figures->loaded_keys = ALL;
    outage_set_replica(model, ALL, "master_link_failure:the primary has restarted without writes");
    cr_expect(recovery_is_last_copy(model, replica));
}

/* Neither node shows since when they have been disconnected: the replica was restarted, too. */
Test(console_last_copy, a_replica_that_may_have_more_is_saved_before_it_is_reconnected)
{
    static const struct {
        const char *replid, *replid2;
        int offset, keys;
        bool saves;
    } primaries[] = {
        { "new", "old", 50, ALL, true },           /* it has loaded an old file */
        { "new", "old", 99, FILE_KEYS, false },    /* clients have deleted keys since its restart */
        { "old", "older", 500, FILE_KEYS, false }, /* it was not restarted */
        { "newer", "new", 500, FILE_KEYS, true },  /* it was restarted twice */
        { "newer", "new", 50, ALL, true },
        { "newer", "new", 500, ALL, true }, /* new writes may have made up for the lost ones */
    };
    struct model_node *replica = model->nodes[fake_cluster_find(model, 7005)];
    outage_set_replica(model, ALL, "master_replid:old\r\nmaster_link_down_since_seconds:-1");
    setting_keep(&replica->settings, BYTES("masterauth"), BYTES("stale"));
    setting_keep(&model->nodes[fake_cluster_find(model, 7001)]->settings, BYTES("requirepass"),
        BYTES("new"));
    for (size_t p = 0; p < sizeof primaries / sizeof *primaries; p++) {
        fake_cluster_say(model, 7001,
            scratch_printf("master_replid:%s\r\nmaster_replid2:%s\r\nmaster_repl_offset:%"
                           "d\r\nsecond_repl_offset:%d\r\ndb0:keys=%d,expires=0\r\n",
                primaries[p].replid, primaries[p].replid2, primaries[p].offset,
                primaries[p].offset + 1, primaries[p].keys));
        fake_cluster_update(model);
        const struct finding *finding = fake_cluster_finding(model, "replica-not-connected");
        cr_expect_eq(strstr(finding->advice, "first run SAVE on 7005") != NULL, primaries[p].saves,
            "%zu: %s", p, finding->advice);
        cr_expect_eq(finding->repair, primaries[p].saves ? REPAIR_NONE : REPAIR_LOGIN, "%zu", p);
    }
}

static void expect_backup_first(const char *kind, bool expected)
{
    const char *advice = fake_cluster_finding(model, kind)->advice;
    cr_expect_eq(strstr(advice, "first run SAVE on 7005") == advice, expected, "%s", advice);
}

Test(console_last_copy, no_other_advice_reconnects_such_a_replica_without_a_backup)
{
    static const char info[] = "master_replid:%s\r\nconnected_clients:10\r\nmaxclients:10\r\n"
                               "db0:keys=%d,expires=0\r\n";
    struct model_node *primary = model->nodes[fake_cluster_find(model, 7001)];
    struct model_node *replica = model->nodes[fake_cluster_find(model, 7005)];
    outage_set_replica(model, ALL, "master_replid:old\r\nmaster_link_down_since_seconds:-1");
    setting_keep(&replica->settings, BYTES("masterauth"), BYTES("stale"));
    setting_keep(&primary->settings, BYTES("masterauth"), BYTES("new"));
    for (int restarted = 0; restarted < 2; restarted++) {
        fake_cluster_say(model, 7001, scratch_printf(info, restarted ? "new" : "old", ALL));
        fake_cluster_update(model);
        expect_backup_first("settings-differ", restarted);
        expect_backup_first("clients-nearly-full", restarted);
        const struct finding *full = fake_cluster_finding(model, "clients-nearly-full");
        struct plan_loss none = { &(struct slot_set){} }, all = { &primary->slots };
        cr_expect_eq(plan_repair_is_possible(model, full, &none, &(struct error){}), !restarted);
        cr_expect(plan_repair_is_possible(model, full, &all, &(struct error){}));
    }
    fake_cluster_say(model, 7001, scratch_printf(info, "old", ALL));
    primary->contact = MODEL_CLIENTS_FULL; /* so it may have been restarted since */
    primary->last_seen.saving = MODEL_SAVES_NOTHING;
    findings_update(model, model->merged_at, model->merged_wall);
    expect_backup_first("clients-nearly-full", true);

    primary->last_seen.saving = MODEL_SAVES_RDB; /* it may have appendonly yes now */
    findings_update(model, model->merged_at, model->merged_wall);
    const char *copy = "copy the RDB file of 7001 now";
    cr_expect_not_null(strstr(fake_cluster_finding(model, "clients-nearly-full")->advice, copy));
    primary->contact = MODEL_ANSWERED;
    fake_cluster_say(model, 7001,
        scratch_printf(
            "aof_enabled:1\r\nrdb_last_load_keys_loaded:0\r\n%s", scratch_printf(info, "new", 1)));
    fake_cluster_update(model);
    cr_expect_not_null(strstr(fake_cluster_finding(model, "clients-nearly-full")->advice, copy));
    cr_expect_not_null(strstr(fake_cluster_finding(model, "last-copy")->advice, copy));
}
