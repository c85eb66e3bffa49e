/* The order in which the console recovers several shards: restoring the majority must not let an
 * outdated replica be elected. No node runs. */
#include "console/model/build.h"
#include "console/model/majority.h"
#include "console/model/recovery_backup.h"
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

TestSuite(console_recovery_order, .init = setup, .fini = teardown);

static const char *advice_for(int port)
{
    for (size_t i = 0; i < model->findings.count; i++) {
        const struct finding *finding = model->findings.items[i];
        if (finding->repair == REPAIR_FAILOVER && atoi(finding->name) == port)
            return finding->advice;
    }
    return "";
}

/* 7001 and 7002 are lost, and have append-only files. Their replicas 7005 and 7004 have been
 * disconnected for these numbers of seconds; -1: since their start. */
static void lose_majority(int down_for_7005, int down_for_7004)
{
    static const char *const link =
        "master_link_status:down\r\nmaster_link_down_since_seconds:%d\r\n"
        "db0:keys=5461,expires=0\r\n";
    teardown();
    setup();
    for (int viewer = 0; viewer < 5; viewer++) {
        const struct model_view_line *line =
            model_find_line(model, viewer, fake_cluster_find(model, 7004));
        ((struct model_view_node *)(uintptr_t)line->node)->primary =
            model->nodes[fake_cluster_find(model, 7002)]->id;
    }
    fake_cluster_say(model, 7005, scratch_printf(link, down_for_7005));
    fake_cluster_say(model, 7004, scratch_printf(link, down_for_7004));
    fake_cluster_update(model);
    for (int port = 7001; port <= 7002; port++) {
        fake_cluster_set_saving(model, port, "", "yes");
        fake_cluster_silence(model, port);
    }
}

/* Whether `fix` lets 7005 take over if the loss of the slots up to this one is accepted. */
Test(console_recovery_order, no_repair_restores_the_vote_for_an_outdated_replica)
{
    struct plan plan;
    struct error error;
    outage_lose_primary(&model, outage_servers[1], &outage_disks[2], &outage_copies[1], 1,
        true); /* the others seem to be a majority */
    outage_set_replica(model, OLD, "master_link_down_since_seconds:100");
    model->nodes[fake_cluster_find(model, 7005)]->no_failover = false;
    struct finding finding = *fake_cluster_finding(model, "slots-not-served");
    struct model_node *voter = model->nodes[fake_cluster_find(model, 7003)];
    finding.node = finding.repair_node = voter->id;
    strcpy(voter->figures.busy_script, "script");
    for (int i = 0; i < 2; i++) {
        finding.repair = i == 0 ? REPAIR_MEET : REPAIR_KILL;
        expect_plan_refused(
            plan_repair(model, &finding, NULL, &plan, &error), &error, "7005 may be elected");
    }
}

Test(console_recovery_order, the_script_of_a_replica_is_killed_only_if_its_primary_has_its_keys)
{
    struct model_node *replica = model->nodes[fake_cluster_find(model, 7005)];
    outage_set_replica(model, ALL, "master_replid:old");
    fake_cluster_say(model, 7001, "master_replid:old\r\nconnected_slaves:1\r\n");
    replica->contact = MODEL_SCRIPT_RUNS;
    strcpy(replica->trouble, "BUSY You can only call SCRIPT KILL");
    outage_expect_advice(model, "node-busy", "fix node-busy");
    fake_cluster_say(model, 7001, "master_replid:new\r\nconnected_slaves:2\r\n");
    outage_expect_advice(model, "node-busy", "first block its connections");
    cr_expect_eq(fake_cluster_finding(model, "node-busy")->repair, REPAIR_NONE);
    fake_cluster_silence(model, 7001);
    outage_expect_advice(model, "node-busy", "first block its connections");
}

/* It may have been restarted without its keys just before the script began. */
Test(console_recovery_order, the_script_of_a_primary_is_not_killed_while_a_replica_waits_to_sync)
{
    struct model_node *primary = model->nodes[fake_cluster_find(model, 7001)];
    primary->contact = MODEL_SCRIPT_RUNS;
    strcpy(primary->trouble, "BUSY You can only call SCRIPT KILL");
    outage_expect_advice(model, "slots-not-served", "fix slots-not-served");
    outage_set_replica(model, ALL, "master_sync_in_progress:1");
    outage_expect_advice(model, "slots-not-served", "first run SAVE on 7005");
    cr_expect_eq(fake_cluster_finding(model, "slots-not-served")->repair, REPAIR_NONE);
}

Test(console_recovery_order, no_election_is_stopped_for_a_sibling_that_cannot_be_examined)
{
    outage_set_replica(model, ALL, "master_link_down_since_seconds:1");
    model->nodes[fake_cluster_find(model, 7004)]->figures_at = 0;
    fake_cluster_set_saving(model, 7001, "", "no");
    fake_cluster_silence(model, 7001);
    model->nodes[fake_cluster_find(model, 7004)]->no_failover = true;
    findings_update(model, model->merged_at, model->merged_wall);
    const char *advice = fake_cluster_finding(model, "slots-not-served")->advice;
    cr_expect(strstr(advice, "may be elected") && !strstr(advice, "no-failover"), "%s", advice);
}

Test(console_recovery_order, a_replica_that_has_refused_writes_is_not_expected_to_be_elected)
{
    fake_cluster_silence(model, 7004);
    for (int refuses = 0; refuses < 2; refuses++) {
        outage_set_replica(model, OLD,
            scratch_printf(
                "master_link_down_since_seconds:20\r\nmaster_writes_refused:%d", refuses));
        fake_cluster_silence(model, 7001);
        const char *advice = fake_cluster_finding(model, "slots-not-served")->advice;
        cr_expect_eq(strstr(advice, "may be elected") == NULL, refuses, "%s", advice);
    }
}

/* SAVE would overwrite the file that a failed synchronization has left. */
Test(console_recovery_order, the_file_of_an_empty_replica_is_copied_but_not_overwritten)
{
    fake_cluster_silence(model, 7004);
    fake_cluster_set_saving(model, 7005, "", "no");
    outage_set_replica(model, 0, "master_link_down_since_seconds:20");
    fake_cluster_silence(model, 7001);
    const char *advice = fake_cluster_finding(model, "slots-not-served")->advice;
    cr_expect(strstr(advice, "may be elected") && !strstr(advice, "run SAVE"), "%s", advice);
    cr_expect(strstr(advice, "7005 (if it has an RDB file)"), "%s", advice);
}

/* Whatever it has in memory, and however briefly it has been disconnected. */
Test(console_recovery_order, a_replica_that_has_failed_to_load_a_sync_keeps_the_file)
{
    static const struct {
        int keys, down_for;
    } cases[] = { { 0, -1 }, { 0, 0 }, { 2000, 0 }, { 2000, 900 } };
    for (size_t c = 0; c < sizeof cases / sizeof *cases; c++) {
        teardown();
        setup();
        fake_cluster_silence(model, 7004);
        fake_cluster_say(model, 7005,
            scratch_printf("redis_version:7.0.15\r\nrole:slave\r\nmaster_link_status:down\r\n"
                           "master_link_down_since_seconds:%d\r\nslave_repl_offset:1\r\n"
                           "db0:keys=%d,expires=0\r\n",
                cases[c].down_for, cases[c].keys));
        fake_cluster_silence(model, 7001);
        int primary = fake_cluster_find(model, 7001);
        struct recovery recovery = recovery_find(model, primary, MODEL_NOBODY);
        struct recovery_backup backup = recovery_backup_describe_all(model, primary, &recovery);
        const char *files = strstr(backup.text, "copy the files of");
        cr_expect_eq(recovery.copy, cases[c].keys > 0 ? RECOVERY_OLD_COPY : RECOVERY_NO_COPY);
        cr_expect(files != NULL && strstr(files, "7005") != NULL, "%s", backup.text);
        cr_expect(!strstr(backup.text, "run SAVE") || strstr(backup.text, "before SAVE"), "%s",
            backup.text);
    }
}

static bool fix_takes_over(unsigned last_accepted)
{
    struct slot_set accepted = {};
    slot_set_add_range(&accepted, 0, last_accepted);
    return plan_repair_is_possible(model, fake_cluster_finding(model, "slots-not-served"),
        &(struct plan_loss){ &accepted }, NULL);
}

Test(
    console_recovery_order, the_majority_is_not_restored_while_an_outdated_replica_would_be_elected)
{
    static const char first[] = "first recover the shard of 7002";
    struct plan plan;
    struct error error;
    lose_majority(20, 900);
    int replica = fake_cluster_find(model, 7005);
    cr_expect_eq(strstr(advice_for(7001), first), advice_for(7001), "%s", advice_for(7001));
    cr_expect_eq(strstr(advice_for(7002), "run SAVE on 7004"), advice_for(7002));
    cr_expect_not(fix_takes_over(5460));
    cr_expect(fix_takes_over(10922));
    expect_plan_refused(
        plan_failover(model, replica, PLAN_FAILOVER_TAKEOVER, &plan, &error), &error, first);
    cr_assert(plan_failover_lossy(
        model, replica, PLAN_FAILOVER_TAKEOVER, RECOVERY_OLD_COPY, &plan, &error));
    cr_expect(plan.steps[0].accepts_loss && strstr(plan.notes, first) != NULL, "%s", plan.notes);
    plan_free(&plan);

    fake_cluster_silence(model, 7003);
    cr_expect(fix_takes_over(5460), "one vote of three is no majority");
    cr_expect_not_null(strstr(advice_for(7001), first), "but the next step may restore it");
    model->nodes[0]->figures_at = 0;
    findings_update(model, model->merged_at, model->merged_wall);
    cr_expect_null(strstr(advice_for(7001), "may have more"), "%s", advice_for(7001));
}

Test(console_recovery_order, a_better_sibling_does_not_rule_out_the_election_of_a_small_replica)
{
    static const char copy[] = "master_link_status:down\r\nmaster_link_down_since_seconds:20\r\n"
                               "db0:keys=5461,expires=0\r\nused_memory:9000000\r\nmaxmemory_policy:"
                               "allkeys-lru\r\nmaxmemory:%d\r\n";
    fake_cluster_say(model, 7004, scratch_printf(copy, 0));
    for (int port = 7001; port <= 7002; port++)
        fake_cluster_silence(model, port);
    for (int limit = 0; limit <= 5000000; limit += 5000000) {
        fake_cluster_say(model, 7005, scratch_printf(copy, limit));
        fake_cluster_update(model);
        cr_expect_eq(majority_find_risk(model).count, limit > 0);
    }
}

/* 7001 has come back as 7009, without its nodes.conf. */
Test(console_recovery_order, replace_does_not_restore_the_majority_for_an_outdated_replica)
{
    static const struct {
        int down_for_7004;
        bool accepts_loss, is_refused;
    } cases[] = { { 900, false, true }, { 900, true, false }, { 20, false, false } };
    for (size_t c = 0; c < sizeof cases / sizeof *cases; c++) {
        struct address address = { .ip = "127.0.0.1", .port = 7009 };
        struct plan plan;
        struct error error;
        lose_majority(20, cases[c].down_for_7004);
        fake_cluster_add_empty(model, 8, address.ip, address.port);
        fake_cluster_update(model);
        int old = fake_cluster_find(model, 7001);
        model->nodes[old]->address.port = 0;
        bool planned = plan_rejoin(model, old, &address, cases[c].accepts_loss, &plan, &error);
        cr_assert_not(planned, "7005 has to take over first, in any case");
        const char *advice =
            cases[c].is_refused ? "first recover the shard of 7002" : "failover 7005 --takeover";
        cr_expect_not_null(strstr(error.text, advice), "case %zu: %s", c, error.text);
    }
}

Test(console_recovery_order, elections_are_disabled_if_no_order_of_shards_is_safe)
{
    lose_majority(900, 900);
    for (int port = 7001; port <= 7002; port++)
        cr_expect_not_null(strstr(advice_for(port), "cluster-replica-no-failover yes"));
    cr_expect_not(fix_takes_over(5460));
    model->nodes[fake_cluster_find(model, 7004)]->no_failover = true;
    cr_expect(fix_takes_over(5460));
}

Test(console_recovery_order, long_advice_is_not_cut_off)
{
    lose_majority(900, 900);
    for (size_t i = 0; i < model->node_count; i++) {
        snprintf(model->nodes[i]->address.ip, sizeof model->nodes[i]->address.ip,
            "2001:db8:1:2:3:4:5:%zu", i);
        model->nodes[i]->figures.aof = MODEL_AOF_UNCERTAIN;
    }
    findings_update(model, model->merged_at, model->merged_wall);
    const char *advice = fake_cluster_finding(model, "slots-not-served")->advice;
    cr_expect_not_null(strstr(advice, "fix slots-not-served"), "%s", advice);
    cr_expect_gt(strlen(advice), 1024, "%s", advice);
}

Test(console_recovery_order, only_an_election_that_loses_keys_delays_another_shard)
{
    lose_majority(20, 20);
    cr_expect(fix_takes_over(5460), "7004 has a full copy");
    lose_majority(20, -1);
    cr_expect(fix_takes_over(5460), "7004 has been restarted, so it won't be elected");
    setting_keep(&model->nodes[fake_cluster_find(model, 7004)]->settings,
        BYTES("cluster-replica-validity-factor"), BYTES("0"));
    cr_expect_not(fix_takes_over(5460));
}

/* 7001 has two replicas, and 7002 has none that is running. */
Test(console_recovery_order, a_spare_redis_replica_is_kept_from_migrating_to_a_dead_primary)
{
    static const char first[] = "don't start 7001 yet: first run CONFIG SET cluster-allow-replica";
    struct model_node *spare = model->nodes[fake_cluster_find(model, 7004)];
    for (int port = 7004; port <= 7005; port++)
        strcpy(model->nodes[fake_cluster_find(model, port)]->figures.version, "slotd 1.0.0");
    for (int port = 7001; port <= 7002; port++)
        fake_cluster_silence(model, port);
    cr_expect_null(strstr(advice_for(7001), first), "%s", advice_for(7001));
    strcpy(spare->figures.version, "redis 7.0.15");
    fake_cluster_update(model);
    cr_expect_eq(strstr(advice_for(7001), first), advice_for(7001), "%s", advice_for(7001));
    cr_expect_null(strstr(advice_for(7002), "replica-migration"), "%s", advice_for(7002));
    fake_cluster_silence(model, 7005); /* it may be started before 7002 */
    cr_expect_eq(strstr(advice_for(7001), first), advice_for(7001), "%s", advice_for(7001));
    strcpy(spare->settings.values[SETTING_REPLICA_MIGRATION], "no");
    fake_cluster_update(model);
    cr_expect_null(strstr(advice_for(7001), first), "%s", advice_for(7001));
}

Test(console_recovery_order, a_redis_target_that_has_died_is_not_started_again)
{
    int spare = fake_cluster_find(model, 7005);
    struct model_node *target = model->nodes[spare];
    for (int viewer = 0; viewer < 5; viewer++) {
        struct model_view_node *line =
            (void *)(uintptr_t)model_find_line(model, viewer, spare)->node;
        line->primary = (struct node_id){};
        line->flags = (line->flags & ~NODE_REPLICA) | NODE_PRIMARY;
    }
    strcpy(target->figures.version, "redis 7.0.15");
    fake_cluster_kill(model, 7005);
    model->lost_target = (struct model_lost_target){ 3, target->id };
    fake_cluster_update(model);
    const struct finding *down = fake_cluster_finding(model, "node-down");
    cr_assert_not_null(down);
    cr_expect(strstr(down->advice, "resume 3 --forget, remove any replicas"), "%s", down->advice);
    for (int viewer = 0; viewer < 5; viewer++) {
        const struct model_view_line *line =
            model_find_line(model, viewer, fake_cluster_find(model, 7004));
        ((struct model_view_node *)(uintptr_t)line->node)->primary = target->id;
    }
    fake_cluster_update(model);
    down = fake_cluster_finding(model, "node-down");
    cr_expect(strstr(down->advice, "failover 7004 --takeover"), "%s", down->advice);
    fake_cluster_say(model, 7004, "role:slave\r\nmaster_link_down_since_seconds:-1\r\n");
    fake_cluster_update(model);
    down = fake_cluster_finding(model, "node-down");
    cr_expect(strstr(down->advice, "resume 3 --forget"), "%s", down->advice);
}

Test(console_recovery_order, a_takeover_warns_of_an_election_beside_a_sibling_that_is_down)
{
    int other = fake_cluster_find(model, 7002);
    fake_cluster_silence(model, 7001);
    fake_cluster_silence(model, 7002);
    cr_expect_str_eq(majority_describe_unchecked(model, other).text, "");
    fake_cluster_silence(model, 7004);
    cr_expect_not_null(strstr(majority_describe_unchecked(model, other).text,
        "7005 may be elected in place of 7001. Its sibling 7004"));
}
