/* What the console finds wrong with a cluster, and what it advises. No node runs:
 * tests/console/findings.c damages real clusters. */
#include "console/model/findings.h"

#include "console/cli/cli_findings.h"
#include "console/client/reply.h"
#include "console/model/build.h"
#include "console/model/changes.h"
#include "console/model/merge.h"
#include "console/model/permission.h"
#include "console/model/ping_sample.h"
#include "console/operation/plan.h"
#include "tests/support/choice.h"
#include "tests/support/fake_cluster.h"
#include "tests/support/file.h"
#include "tests/support/scratch.h"
#include <criterion/criterion.h>
#include <stdio.h>

static struct model *model;

static void setup(void)
{
    model = model_build_new();
}

static void teardown(void)
{
    model_build_free(model);
}

TestSuite(console_findings, .init = setup, .fini = teardown);

Test(console_findings, name_primaries_without_replicas)
{
    fake_cluster_create(model, "0-5460", "10923-16383");
    cr_assert_eq(model->findings.problems, 0);
    cr_assert_eq(model->findings.warnings, 2, "7002 and 7003");
    const struct finding *finding = fake_cluster_finding(model, "no-replica");
    cr_assert_not_null(finding);
    struct plan plan;
    struct error error;
    cr_assert(plan_repair(model, finding, NULL, &plan, &error), "7001 has two: %s", error.text);
    cr_expect_eq(plan.steps[0].kind, PLAN_REPLICATE);
    plan_free(&plan);

    fake_cluster_silence(model, 7005);
    fake_cluster_update(model);
    finding = fake_cluster_finding(model, "no-replica");
    cr_assert(strstr(finding->advice, " add HOST:PORT --to ") != NULL);
}

Test(console_findings, name_slots_without_owner_and_open_ones)
{
    char first[120];
    snprintf(first, sizeof first, "0-99 101-5460 [77->-%s]", fake_cluster_id(2));
    fake_cluster_create(model, first, "10923-16383");
    const struct finding *unowned = fake_cluster_finding(model, "slots-without-owner");
    cr_assert_not_null(unowned);
    cr_assert_eq(unowned->severity, FINDING_PROBLEM);
    cr_assert_str_eq(unowned->text, "slot 100 has no owner");
    cr_assert_str_eq(unowned->advice, "slotctl -h 127.0.0.1 -p 7001 fix slots-without-owner");
    const struct finding *open = fake_cluster_finding(model, "slots-open");
    cr_assert_not_null(open);
    cr_assert(slot_set_has(open->slots, 77));
    cr_assert_eq(model->findings.items[0]->severity, FINDING_PROBLEM, "the worst is first");
}

Test(console_findings, a_dead_primary_is_one_problem)
{
    fake_cluster_create(model, "0-5460", "10923-16383");
    model->nodes[fake_cluster_find(model, 7004)]->figures.link_up = false;
    unsigned warnings = model->findings.warnings;
    fake_cluster_silence(model, 7001);
    cr_assert_eq(model->findings.problems, 1);
    cr_assert_eq(model->findings.warnings, warnings, "its replica's link is a consequence");
    const struct finding *link = fake_cluster_finding(model, "replica-not-connected");
    cr_assert_not_null(link);
    cr_assert_eq(link->cause, fake_cluster_finding(model, "slots-not-served"));
    json_t *json = findings_to_json(&model->findings);
    cr_assert_eq(json_array_size(json), model->findings.count);
    json_decref(json);
}

/* Gives 7002, which has no replica, this much memory of 1000 MB, and a policy. */
static void use_memory(int megabytes, const char *policy)
{
    const char *info = scratch_printf("used_memory:%d000000\r\nmaxmemory:1000000000\r\n"
                                      "maxmemory_policy:%s\r\ndb0:keys=9,expires=0\r\n",
        megabytes, policy);
    model_build_info(model, fake_cluster_find(model, 7002), bytes_of(info), 1000);
    fake_cluster_update(model);
}

Test(console_findings, name_memory_that_will_be_full)
{
    fake_cluster_create(model, "0-5460", "10923-16383");
    use_memory(950, "noeviction");
    const struct finding *finding = fake_cluster_finding(model, "memory-nearly-full");
    cr_assert_not_null(finding);
    cr_expect_eq(finding->severity, FINDING_WARNING);
    cr_expect_str_eq(finding->text, "7002 will soon refuse writes: 906 MB of 954 MB are used, and "
                                    "maxmemory-policy is noeviction");
    use_memory(950, "allkeys-lru");
    finding = fake_cluster_finding(model, "memory-nearly-full");
    cr_assert_not_null(finding);
    cr_expect_eq(finding->severity, FINDING_NOTE);
    cr_expect_not_null(strstr(finding->text, "7002 will soon evict keys: "), "%s", finding->text);
    use_memory(950, "volatile-lru");
    finding = fake_cluster_finding(model, "memory-nearly-full");
    cr_assert_not_null(finding);
    cr_expect_not_null(
        strstr(finding->text, "is volatile-lru, but no key has an expiry"), "%s", finding->text);
    use_memory(1000, "volatile-lru");
    cr_expect_not_null(fake_cluster_finding(model, "memory-full"));
    cr_expect_null(fake_cluster_finding(model, "memory-nearly-full"));
    use_memory(800, "noeviction");
    cr_expect_null(fake_cluster_finding(model, "memory-nearly-full"));
}

/* After a primary's restart, its replica may not find it again. */
Test(console_findings, a_restarted_node_explains_nothing)
{
    fake_cluster_create(model, "0-5460", "10923-16383");
    unsigned warnings = model->findings.warnings;
    for (size_t i = 0; i < model->node_count; i++)
        model->nodes[i]->figures.uptime = 100000;
    model->nodes[fake_cluster_find(model, 7001)]->figures.uptime = 10;
    model->nodes[fake_cluster_find(model, 7005)]->figures.uptime = 10;
    model->nodes[fake_cluster_find(model, 7004)]->figures.link_up = false;
    model->nodes[fake_cluster_find(model, 7001)]->figures.offset += 5 << 20;
    fake_cluster_update(model);
    cr_expect_not_null(fake_cluster_finding(model, "node-restarted"));
    const struct finding *link = fake_cluster_finding(model, "replica-not-connected");
    cr_assert_not_null(link);
    cr_expect_null(link->cause);
    const struct finding *lag = fake_cluster_finding(model, "replica-behind");
    cr_assert_not_null(lag);
    cr_expect_null(lag->cause);
    cr_expect_eq(model->findings.warnings, warnings + 2);
}

Test(console_findings, bus_connections_count_toward_maxclients_except_in_slotd)
{
    fake_cluster_create(model, "0-5460", "10923-16383");
    for (int is_slotd = 0; is_slotd < 2; is_slotd++) {
        const char *info =
            scratch_printf("%s_version:7.0.15\r\nconnected_clients:29\r\n"
                           "connected_slaves:1\r\ncluster_connections:10\r\nmaxclients:40\r\n",
                is_slotd ? "slotd" : "redis");
        model_build_info(model, fake_cluster_find(model, 7002), bytes_of(info), 1000);
        fake_cluster_update(model);
        cr_expect_eq(fake_cluster_finding(model, "clients-nearly-full") == NULL, is_slotd);
    }
}

/* Its primary waits some seconds for more replicas, and only it says so. */
Test(console_findings, a_replica_may_wait_for_its_full_sync)
{
    fake_cluster_create(model, "0-5460", "10923-16383");
    struct model_node *replica = model->nodes[fake_cluster_find(model, 7004)];
    replica->figures.link_up = false;
    model_build_info(model, fake_cluster_find(model, 7001),
        BYTES("slave0:ip=127.0.0.1,port=7004,state=wait_bgsave,offset=0,lag=0\r\n"),
        model->merged_at);
    model_merge(model, model->merged_at, model->merged_wall, 100000, NULL);
    cr_expect_eq(replica->health, MODEL_LOADING);
    cr_expect_eq(replica->lag, -1, "not known");
    findings_update(model, model->merged_at + 2000, model->merged_wall);
    const struct finding *link = fake_cluster_finding(model, "replica-not-connected");
    cr_assert_not_null(link);
    cr_expect_not_null(strstr(link->text, "a full sync is in progress"), "%s", link->text);
    cr_expect_str_eq(link->advice, "");
    strcpy(replica->figures.version, "valkey 9.1.0");
    strcpy(model->nodes[fake_cluster_find(model, 7001)]->figures.version, "slotd 1.0.0");
    findings_update(model, model->merged_at + 3000, model->merged_wall);
    cr_expect_not_null(
        strstr(fake_cluster_finding(model, "replica-not-connected")->advice, "rdb-format"));
}

/* Its login is refused again and again, each time after it has asked for a full sync. */
Test(console_findings, no_other_user_is_suggested_for_protected_mode)
{
    fake_cluster_create(model, "0-5460", "10923-16383");
    model_build_trouble(model, fake_cluster_find(model, 7001), MODEL_COMMAND_REFUSED,
        "127.0.0.1:7001: DENIED Redis is running in protected mode because no password is set",
        1000);
    fake_cluster_update(model);
    const struct finding *finding = fake_cluster_finding(model, "node-refuses");
    cr_assert_not_null(finding);
    cr_expect_not_null(strstr(finding->advice, "set requirepass"), "%s", finding->advice);
}

Test(console_findings, a_replica_that_is_refused_gets_no_full_sync)
{
    fake_cluster_create(model, "0-5460", "10923-16383");
    int replica = fake_cluster_find(model, 7004);
    model_build_info(model, replica,
        BYTES("role:slave\r\nmaster_link_status:down\r\nmaster_sync_in_progress:1\r\n"
              "master_sync_total_bytes:-1\r\n"),
        1000);
    fake_cluster_update(model);
    cr_expect_eq(model->nodes[replica]->health, MODEL_CUT_OFF);
    model_build_info(model, replica,
        BYTES("role:slave\r\nmaster_link_status:down\r\nmaster_sync_in_progress:1\r\n"
              "master_sync_total_bytes:100\r\n"),
        1000);
    fake_cluster_update(model);
    cr_expect_eq(model->nodes[replica]->health, MODEL_LOADING);
}

/* It tells its primary only once per second its offset, and a busy host delays it. */
Test(console_findings, a_replica_is_not_behind_by_the_writes_of_some_seconds)
{
    enum { SECOND = 4 << 20 };
    fake_cluster_create(model, "0-5460", "10923-16383");
    struct model_node *primary = model->nodes[fake_cluster_find(model, 7001)];
    struct model_node *replica = model->nodes[fake_cluster_find(model, 7004)];
    primary->earlier[0].offset = 0;
    primary->earlier_at[0] = primary->figures_at - 10000;
    primary->figures.offset = 10 * SECOND;
    model->nodes[fake_cluster_find(model, 7005)]->figures.offset = primary->figures.offset;
    replica->figures.offset = primary->figures.offset - 3 * SECOND;
    fake_cluster_update(model);
    cr_expect_null(fake_cluster_finding(model, "replica-behind"));
    replica->figures.offset -= 3 * SECOND;
    fake_cluster_update(model);
    const struct finding *behind = fake_cluster_finding(model, "replica-behind");
    cr_assert_not_null(behind);
    cr_expect_not_null(strstr(behind->text, "is 24 MB (6.0 s) behind"), "%s", behind->text);
}

/* As many keys may be missing as fit between the offsets at which the two were asked. */
Test(console_findings, count_the_keys_that_a_replica_lacks)
{
    fake_cluster_create(model, "0-5460", "10923-16383");
    struct model_figures *its = &model->nodes[fake_cluster_find(model, 7001)]->figures;
    struct model_node *replica = model->nodes[fake_cluster_find(model, 7004)];
    its->keys = 1000;
    replica->figures.keys = 900;
    replica->figures.offset = its->offset;
    cr_expect_eq(model_missing_keys(model, replica), 100);
    its->offset += 350;
    cr_expect_eq(model_missing_keys(model, replica), 50);
    its->offset += 350;
    cr_expect_eq(model_missing_keys(model, replica), 0);
    its->offset = replica->figures.offset;
    fake_cluster_update(model);
    const struct finding *finding = fake_cluster_finding(model, "replica-incomplete");
    cr_assert_not_null(finding);
    cr_expect_not_null(
        strstr(finding->text, "is missing 100 of the 1,000 keys"), "%s", finding->text);
    cr_expect_eq(finding->repair, REPAIR_COPY);
    strcpy(its->version, "valkey 9.1.0");
    strcpy(replica->figures.version, "redis 7.0.15");
    fake_cluster_update(model);
    cr_expect_eq(fake_cluster_finding(model, "replica-incomplete")->repair, REPAIR_NONE);
    strcpy(its->version, "slotd 1.0.0");
    fake_cluster_update(model);
    cr_expect_eq(fake_cluster_finding(model, "replica-incomplete")->repair, REPAIR_NONE);
    replica->figures.evicted = 1;
    cr_expect_eq(model_missing_keys(model, replica), 100, "its primary is no cache");
    its->evicted = 1;
    its->memory_max = replica->figures.memory_max = 1000000;
    cr_expect_eq(model_missing_keys(model, replica), 0);
    setting_keep(&replica->settings, BYTES("replica-ignore-maxmemory"), BYTES("yes"));
    cr_expect_eq(model_missing_keys(model, replica), 100, "it has evicted as a primary");
}

Test(console_findings, count_the_keys_that_only_a_replica_has)
{
    fake_cluster_create(model, "0-5460", "10923-16383");
    struct model_figures *its = &model->nodes[fake_cluster_find(model, 7001)]->figures,
                         *own = &model->nodes[fake_cluster_find(model, 7004)]->figures;
    its->keys = 900;
    own->keys = 1000;
    own->offset = its->offset;
    strcpy(own->replid, its->replid);
    fake_cluster_update(model);
    const struct finding *finding = fake_cluster_finding(model, "replica-has-more-keys");
    cr_assert_not_null(finding);
    cr_expect_not_null(strstr(finding->text, "has 100 keys more"), "%s", finding->text);
    its->offset += 700; /* enough to have deleted them */
    cr_expect_eq(model_surplus_keys(model, model->nodes[fake_cluster_find(model, 7004)]), 0);
    strcpy(its->version, "redis 7.0.15");
    strcpy(own->version, "slotd 1.0.0");
    its->has_rejected = true;
    cr_expect(model_has_surplus(model, model->nodes[fake_cluster_find(model, 7004)]));
}

Test(console_findings, tell_that_a_replica_may_be_too_old)
{
    fake_cluster_create(model, "0-5460", "10923-16383");
    struct model_node *replica = model->nodes[fake_cluster_find(model, 7004)];
    replica->figures.link_up = false;
    strcpy(replica->figures.version, "redis 7.0.15");
    strcpy(model->nodes[fake_cluster_find(model, 7001)]->figures.version, "redis 8.0.6");
    fake_cluster_update(model);
    const struct finding *link = fake_cluster_finding(model, "replica-not-connected");
    cr_assert_not_null(link);
    cr_expect_not_null(strstr(link->text, "data format it may not support"), "%s", link->text);
    strcpy(replica->figures.version, "redis 8.2.0");
    fake_cluster_update(model);
    link = fake_cluster_finding(model, "replica-not-connected");
    cr_expect_null(strstr(link->text, "may not support"), "%s", link->text);
}

Test(console_findings, tell_that_a_replica_fails_to_load_every_full_sync)
{
    fake_cluster_create(model, "0-5460", "10923-16383");
    struct model_node *replica = model->nodes[fake_cluster_find(model, 7004)],
                      *primary = model->nodes[fake_cluster_find(model, 7001)];
    replica->figures.link_up = false;
    strcpy(replica->figures.version, "redis 7.0.15");
    strcpy(primary->figures.version, "valkey 9.1.2");
    primary->earlier[0] = primary->figures;
    primary->earlier[0].full_syncs = 0;
    primary->earlier_at[0] = 1;
    for (int syncs = 0; syncs <= 10; syncs += 10) {
        primary->figures.full_syncs = syncs;
        fake_cluster_update(model);
    }
    cr_expect_not(model_cannot_load(model, replica), "these were the syncs of another replica");
    replica->figures.syncing = true;
    fake_cluster_update(model);
    cr_expect_not(model_cannot_load(model, replica), "its first sync may succeed");
    cr_expect_not_null(fake_cluster_finding(model, "full-syncs-repeat"));

    strcpy(replica->figures.link_failure, "cannot write temp-full-sync-7004.rdb: No space left");
    fake_cluster_update(model);
    cr_expect_null(fake_cluster_finding(model, "full-syncs-repeat"));
    cr_expect_not_null(
        strstr(fake_cluster_finding(model, "replica-not-connected")->advice, "free space"));
    replica->figures.link_failure[0] = '\0';

    primary->figures.full_syncs += 4;
    fake_cluster_update(model);
    const char *text = fake_cluster_finding(model, "replica-not-connected")->text;
    cr_expect_not_null(strstr(text, "can't read the RDB format of its primary 7001"), "%s", text);
    cr_expect_null(fake_cluster_finding(model, "full-syncs-repeat"));
    strcpy(replica->figures.version, "valkey 9.1.2");
    cr_expect_not(model_cannot_load(model, replica));
    strcpy(primary->figures.version, "redis 7.2.5");
    cr_expect_not(model_cannot_load(model, replica));
    strcpy(primary->figures.version, "redis 7.4.0");
    cr_expect(model_cannot_load(model, replica));
}

/* With stop-writes-on-bgsave-error no, a node takes writes after a failed save. */
Test(console_findings, say_whether_a_failed_save_stops_writes)
{
    fake_cluster_create(model, "0-5460", "10923-16383");
    int node = fake_cluster_find(model, 7002);
    struct model_settings *settings = &model->nodes[node]->settings;
    setting_keep(settings, BYTES("save"), BYTES("3600 1"));
    model_build_info(model, node, BYTES("rdb_last_bgsave_status:err\r\n"), 1000);
    fake_cluster_update(model);
    const struct finding *finding = fake_cluster_finding(model, "save-failed");
    cr_assert_not_null(finding);
    cr_expect_eq(finding->severity, FINDING_PROBLEM);
    setting_keep(settings, BYTES("stop-writes-on-bgsave-error"), BYTES("no"));
    fake_cluster_update(model);
    finding = fake_cluster_finding(model, "save-failed");
    cr_assert_not_null(finding);
    cr_expect_eq(finding->severity, FINDING_WARNING);
    cr_expect_not_null(strstr(finding->text, "7002 has no new RDB file"), "%s", finding->text);
}

Test(console_findings, say_whether_a_node_without_a_cluster_serves_reads)
{
    fake_cluster_create(model, "0-5460", "10923-16383");
    int node = fake_cluster_find(model, 7002);
    model_build_cluster_info(model, node, BYTES("cluster_state:fail\r\n"));
    fake_cluster_update(model);
    const struct finding *finding = fake_cluster_finding(model, "cluster-state-fail");
    cr_assert_not_null(finding);
    cr_expect_str_eq(finding->text, "7002 refuses commands: its cluster_state is fail");
    setting_keep(
        &model->nodes[node]->settings, BYTES("cluster-allow-reads-when-down"), BYTES("yes"));
    fake_cluster_update(model);
    finding = fake_cluster_finding(model, "cluster-state-fail");
    cr_assert_not_null(finding);
    cr_expect_str_eq(finding->text, "7002 is read-only: its cluster_state is fail");
}

Test(console_findings, a_replica_that_would_fail_a_full_sync_is_a_warning, VARIANT_TEST)
{
    static const struct {
        const char *primary, *replica;
        enum finding_severity severity;
    } pairs[] = {
        { "redis 8.6.2", "redis 7.0.15", FINDING_WARNING },
        { "redis 7.0.15", "redis 8.6.2", FINDING_NOTE },
        { "valkey 9.1.2", "valkey 8.1.1", FINDING_NOTE },
    };
    fake_cluster_create(model, "0-5460", "10923-16383");
    for (size_t p = 0; p < sizeof pairs / sizeof *pairs; p++) {
        strcpy(model->nodes[fake_cluster_find(model, 7001)]->figures.version, pairs[p].primary);
        strcpy(model->nodes[fake_cluster_find(model, 7005)]->figures.version, pairs[p].replica);
        fake_cluster_update(model);
        const struct finding *finding = fake_cluster_finding(model, "versions-differ");
        cr_expect_eq(finding->severity, pairs[p].severity, "%s", finding->text);
    }
}

Test(console_findings, no_replica_is_awaited_whose_data_is_too_old_for_an_election, VARIANT_TEST)
{
    static const struct {
        int down_for; /* seconds; -1: it hasn't been connected since its start */
        const char *factor;
        bool elected;
    } cases[] = { { 20, "10", true }, { -1, "10", false }, { 900, "10", false }, { -1, "0", true },
        { 900, "0", true } };
    fake_cluster_create(model, "0-5460", "10923-16383");
    fake_cluster_silence(model, 7004);
    fake_cluster_silence(model, 7001);
    struct model_node *replica = model->nodes[fake_cluster_find(model, 7005)];
    replica->figures.link_up = false;
    for (size_t c = 0; c < sizeof cases / sizeof *cases; c++) {
        replica->figures.link_down_for = cases[c].down_for;
        setting_keep(&replica->settings, BYTES("cluster-replica-validity-factor"),
            bytes_of(cases[c].factor));
        fake_cluster_update(model);
        const char *advice = fake_cluster_finding(model, "slots-not-served")->advice;
        const char *part = cases[c].down_for == 20 ? "will take over" : "may be elected";
        cr_expect_eq(strstr(advice, part) != NULL, cases[c].elected, "%s", advice);
    }
}

/* A forced failover loses writes, so the automatic election gets its chance first. */
Test(console_findings, advise_a_forced_failover_only_when_no_election_came)
{
    fake_cluster_create(model, "0-5460", "10923-16383");
    fake_cluster_silence(model, 7001);
    const struct finding *lost = fake_cluster_finding(model, "slots-not-served");
    cr_assert_eq(lost->repair, REPAIR_NONE);
    cr_assert_str_eq(lost->advice, "wait: 7005 will take over. Don't restart 7001 until then",
        "the replica that is ahead");

    enum { LATE_MS = 1000000 };
    fake_cluster_report_failed(model, 7001, true);
    model_merge(model, LATE_MS, 1700000000000 + LATE_MS, LATE_MS, NULL);
    lost = fake_cluster_finding(model, "slots-not-served");
    cr_assert_eq(lost->repair, REPAIR_FAILOVER, "%s", lost->advice);
    cr_assert_str_eq(lost->repair_node.text, fake_cluster_id(4));
}

Test(console_findings, a_restart_by_another_console_is_no_finding)
{
    enum { LATER_MS = 100000 };
    static const char other[] =
        "id=7 addr=10.0.0.9:5000 name=slotctl-changes:host:1:127.0.0.1:7004 user=ops\n";
    fake_cluster_create(model, "0-5460", "10923-16383");
    struct model_node *node = model->nodes[fake_cluster_find(model, 7004)];
    for (size_t i = 0; i < model->node_count; i++) {
        model->nodes[i]->figures_at = client_now();
        model->nodes[i]->figures.uptime = 10000;
    }
    node->figures.uptime = 5;
    fake_cluster_update(model);
    cr_assert_not_null(fake_cluster_finding(model, "node-restarted"));
    changes_take(model, BYTES(other), "ops", client_now());
    fake_cluster_update(model);
    cr_expect_null(fake_cluster_finding(model, "node-restarted"));
    node->figures_at += LATER_MS; /* it was restarted, and no node reports that */
    changes_take(model, BYTES(""), "ops", client_now() + 2 * LATER_MS);
    findings_update(model, client_now() + LATER_MS, client_wall_clock());
    cr_expect_not_null(fake_cluster_finding(model, "node-restarted"));
}

/* The node that was asked for the announcements of other consoles hangs, so none arrive. */
Test(console_findings, an_announcement_lasts_until_a_node_has_been_asked_again)
{
    enum { HANG_MS = 7000, LATER_MS = 100000 };
    static const char other[] = "id=7 name=slotctl-changes:host:1:127.0.0.1:7004 user=ops\n";
    fake_cluster_create(model, "0-5460", "10923-16383");
    fake_cluster_silence(model, 7004);
    struct finding finding = *fake_cluster_finding(model, "node-down");
    finding.since = client_now() - LATER_MS;
    changes_take(model, BYTES(other), "ops", client_now());
    cr_expect(changes_explain(model, &finding, client_now() + HANG_MS));
    cr_expect_not(changes_explain(model, &finding, client_now() + LATER_MS));
    changes_take(model, BYTES(""), "ops", client_now() + HANG_MS);
    cr_expect_not(changes_explain(model, &finding, client_now() + HANG_MS));
}

/* The third client has used HELLO SETNAME without a password, which Redis 7.0 allows. */
Test(console_findings, only_a_console_of_the_same_user_withholds_warnings)
{
    static const char *const ignored[][2] = { { "ops", "flags=r user=app" },
        { "", "flags=r user=app" }, { "", "flags=N user=default" }, { "ops", "user=OPS" },
        { "ops", "idle=60 user=ops" } };
    static const char client[] = "addr=10.0.0.9:5000 name=slotctl-changes:host:1:127.0.0.1:7004";
    char list[300];
    fake_cluster_create(model, "0-5460", "10923-16383");
    fake_cluster_silence(model, 7004);
    struct finding down = *fake_cluster_finding(model, "node-down");
    down.since = client_now() - 1;
    for (size_t i = 0; i < sizeof ignored / sizeof *ignored; i++) {
        snprintf(list, sizeof list, "%s %s\n", client, ignored[i][1]);
        changes_take(model, bytes_of(list), ignored[i][0], client_now());
        cr_expect_not(changes_explain(model, &down, client_now()), "%s", list);
    }
    fake_cluster_update(model);
    cr_expect(strstr(fake_cluster_finding(model, "node-changing")->text, "this is ignored"));

    snprintf(list, sizeof list, "%s flags=r user=default\n%s user=app\n", client, client);
    changes_take(model, bytes_of(list), "", client_now());
    cr_expect(changes_explain(model, &down, client_now()));
    fake_cluster_update(model);
    cr_expect(strstr(fake_cluster_finding(model, "node-changing")->text,
        "by the slotctl at 10.0.0.9:5000 (user default, process 1 on host)"));
    down.since -= CHANGES_MINUTES_MAX * 60000;
    cr_expect_not(changes_explain(model, &down, client_now()));

    changes_announce(model, &model->nodes[0]->address, 1);
    cr_expect(changes_are_announced(model, client_now()));
    cr_expect_not(changes_are_announced(model, client_now() + CHANGES_MINUTES_MAX * 60000L));
}

/* A node that was just restarted has the fewest clients, and rolling isn't among them yet. */
Test(console_findings, a_node_is_not_asked_for_announcements_about_itself)
{
    fake_cluster_create(model, "0-5460", "10923-16383");
    struct model_node *restarted = model->nodes[fake_cluster_find(model, 7004)];
    unsigned asked = 0;
    for (size_t i = 0; i < model->node_count; i++) {
        model->nodes[i]->figures_at = client_now();
        model->nodes[i]->figures.uptime = 10000;
        model->nodes[i]->figures.clients = 20;
    }
    restarted->figures.uptime = 5;
    restarted->figures.clients = 1;
    fake_cluster_update(model);
    int64_t now = fake_cluster_finding(model, "node-restarted")->since;
    for (size_t i = 0; i < model->node_count; i++)
        asked += changes_are_wanted(model, model->nodes[i], now);
    cr_expect_eq(asked, 1);
    cr_expect_not(changes_are_wanted(model, restarted, now));
}

/* 7001 has got slot 100 since its keys were counted. When the slot moves on, they move, too. */
Test(console_findings, keys_are_not_elsewhere_after_their_node_has_got_and_lost_the_slot)
{
    fake_cluster_create(model, "0-5460", "10923-16383");
    fake_cluster_say_keys(model, 7001, 100, 10);
    fake_cluster_say_keys(model, 7002, 100, 1);
    fake_cluster_update(model);
    cr_expect_eq(model->nodes[fake_cluster_find(model, 7001)]->stray_count, 0);
    const struct finding *elsewhere = fake_cluster_finding(model, "keys-elsewhere");
    cr_assert_not_null(elsewhere);
    cr_expect(strstr(elsewhere->text, "7002 has 1 key in slot 100") != NULL, "%s", elsewhere->text);
}

/* Other nodes keep getting pongs from it. */
Test(console_findings, a_node_that_only_we_cannot_reach_is_not_down)
{
    fake_cluster_create(model, "0-5460", "10923-16383");
    fake_cluster_silence(model, 7002);
    cr_assert_eq(model->findings.problems, 1);
    for (size_t i = 0; i < model->node_count; i++)
        for (size_t l = 0; l < model->nodes[i]->view.line_count; l++)
            model->nodes[i]->view.lines[l].pong_received += 5000;
    fake_cluster_update(model);
    cr_assert_eq(model->findings.problems, 0);
    cr_assert_eq(model->served, SLOT_COUNT);
    cr_assert_not_null(fake_cluster_finding(model, "node-hidden"));
}

/* 7001 dies at 10 s. The views that are read after that have pongs from 5 s, by clocks that are a
 * minute ahead. Its replicas were disconnected long before. */
Test(console_findings, pongs_from_before_its_death_show_no_node_as_running)
{
    fake_cluster_create(model, "0-5460", "10923-16383");
    int dead = fake_cluster_find(model, 7001);
    for (int port = 7004; port <= 7005; port++)
        model_build_info(model, fake_cluster_find(model, port),
            BYTES("role:slave\r\nmaster_link_down_since_seconds:900\r\n"), 1000);
    model_build_trouble(model, dead, MODEL_PORT_CLOSED, "Connection refused", 11000);
    static const int64_t pongs[] = { 0, 5000, 15000 };
    for (size_t p = 0; p < sizeof pongs / sizeof *pongs; p++) {
        for (size_t i = 0; i < model->node_count; i++) {
            model->nodes[i]->clock_ahead = 60000;
            for (size_t l = 0; l < model->nodes[i]->view.line_count; l++)
                model->nodes[i]->view.lines[l].pong_received = 1700000060000 + pongs[p];
        }
        model_merge(model, 21000, 1700000020000, 60000, NULL);
        cr_expect_eq(strstr(finding_node_state(model->nodes[dead]).text, "is running") != NULL,
            pongs[p] > 10000, "pong %zu", p);
    }
}

/* The node timeout isn't known, so the missing pongs prove nothing. */
Test(console_findings, waiting_is_no_advice_if_no_node_ever_suspects_the_primary)
{
    fake_cluster_create(model, "0-5460", "10923-16383");
    fake_cluster_silence(model, 7001);
    cr_expect_str_eq(fake_cluster_finding(model, "slots-not-served")->advice,
        "wait: 7005 will take over. Don't restart 7001 until then");
    model_merge(model, 61000, 1700000060000, 120000, NULL);
    const char *advice = fake_cluster_finding(model, "slots-not-served")->advice;
    cr_expect_not_null(strstr(advice, "cluster-announce-ip"), "%s", advice);
}

/* A new console, which has only just noticed that 7001 is down. Some nodes suspect it, but it is
 * never marked as failed. pong_age is in seconds; 0: no node has had a pong. */
static const struct finding *find_suspected(int pong_age, const char *replica_info)
{
    enum { NOW = 21000 };
    const int64_t wall = 1700000020000;
    struct model_node *dead = model->nodes[fake_cluster_find(model, 7001)];
    for (int port = 7002; port <= 7005; port++) {
        int index = fake_cluster_find(model, port);
        struct model_view_line *line = &model->nodes[index]->view.lines[0];
        ((struct model_view_node *)(uintptr_t)line->node)->flags |= NODE_PFAIL;
        line->pong_received = pong_age > 0 ? model->nodes[index]->view_wall - pong_age * 1000 : 0;
        if (port >= 7004)
            model_build_info(model, index,
                bytes_of(scratch_printf(
                    "role:slave\r\n%s\r\ndb0:keys=5461,expires=0\r\n", replica_info)),
                NOW);
    }
    dead->heard_at = 0;
    dead->lost_at = NOW;
    model_merge(model, NOW, wall, 60000, NULL);
    return fake_cluster_finding(model, "slots-not-served");
}

Test(console_findings, waiting_ends_although_each_check_is_a_new_process)
{
    static const struct {
        int pong_age;
        const char *info, *advice;
    } cases[] = {
        { 10, "master_link_down_since_seconds:10", "wait: " },
        { 10, "master_link_down_since_seconds:90", "may be elected" },
        { 90, "master_link_down_since_seconds:90", "fix slots-not-served" },
        { 0, "master_link_down_since_seconds:10", "may be elected" },
        { 0, "master_link_down_since_seconds:90", "fix slots-not-served" },
        { 0, "master_link_down_since_seconds:-1\r\nuptime_in_seconds:90", "fix slots-not-served" },
        { 90, "master_link_status:up", "too few nodes suspect it" },
    };
    fake_cluster_create(model, "0-5460", "10923-16383");
    fake_cluster_silence(model, 7001);
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        const char *advice = find_suspected(cases[i].pong_age, cases[i].info)->advice;
        cr_expect_not_null(strstr(advice, cases[i].advice), "case %zu: %s", i, advice);
    }
}

Test(console_findings, a_failed_replica_that_still_replicates_has_a_wrong_address)
{
    fake_cluster_create(model, "0-5460", "10923-16383");
    fake_cluster_report_failed(model, 7005, true);
    fake_cluster_silence(model, 7005);
    for (int idle = 0; idle <= 9; idle += 9) {
        model_build_info(model, fake_cluster_find(model, 7001),
            bytes_of(scratch_printf("slave0:ip=127.0.0.1,port=7004,state=online,offset=9,lag=0\r\n"
                                    "slave1:ip=10.0.0.5,port=7005,state=online,offset=9,lag=%d\r\n",
                idle)),
            1000);
        fake_cluster_update(model);
        const struct finding *finding =
            fake_cluster_finding(model, idle == 0 ? "node-hidden" : "node-down");
        cr_assert_not_null(finding, "idle for %d s", idle);
        cr_expect_eq(strstr(finding->advice, "cluster-announce-ip") != NULL, idle == 0);
    }
}

/* With its usual bus port, the same refusal may come from a firewall that applies only to us. */
Test(console_findings, a_refused_port_that_does_not_fit_the_bus_port_is_a_problem)
{
    static const struct {
        enum model_contact contact;
        unsigned problems;
    } cases[] = { { MODEL_PORT_CLOSED, 1 }, { MODEL_OTHER_NODE, 1 }, { MODEL_NO_CONNECTION, 0 } };
    fake_cluster_create(model, "0-5460", "10923-16383");
    fake_cluster_silence(model, 7002);
    struct model_node *node = model->nodes[fake_cluster_find(model, 7002)];
    for (size_t i = 0; i < model->node_count; i++)
        for (size_t l = 0; l < model->nodes[i]->view.line_count; l++) {
            struct model_view_line *line = &model->nodes[i]->view.lines[l];
            line->pong_received += 5000;
            if (line->node->address.port == 7002)
                ((struct model_view_node *)line->node)->address.bus_port = 17999;
        }
    for (size_t c = 0; c < sizeof cases / sizeof *cases; c++) {
        node->contact = cases[c].contact;
        fake_cluster_update(model);
        cr_expect_eq(model->findings.problems, cases[c].problems, "case %zu", c);
    }
}

Test(console_findings, a_node_that_announces_the_port_of_another_is_named_by_its_id)
{
    fake_cluster_create(model, "0-5460", "10923-16383");
    int wrong = fake_cluster_find(model, 7002), right = fake_cluster_find(model, 7003);
    model->nodes[wrong]->address.port = 7003;
    model->nodes[wrong]->contact = MODEL_OTHER_NODE;
    cr_expect_str_eq(finding_node_name(model, wrong).text, "00000000");
    cr_expect_str_eq(finding_node_name(model, right).text, "7003");
}

Test(console_findings, others_have_time_to_notice_that_a_node_is_back)
{
    fake_cluster_create(model, "0-5460", "10923-16383");
    fake_cluster_silence(model, 7005);
    fake_cluster_report_failed(model, 7005, true);
    fake_cluster_update(model);
    struct model_node *node = model->nodes[fake_cluster_find(model, 7005)];
    cr_assert_not_null(strstr(fake_cluster_finding(model, "node-down")->text, "7005 is down"));

    int64_t back = model->merged_at + 1000;
    model_build_contact(model, fake_cluster_find(model, 7005), back);
    fake_cluster_update(model);
    const struct finding *finding = fake_cluster_finding(model, "node-down");
    cr_assert_not_null(finding);
    cr_expect_str_eq(
        finding->text, "replica 7005 is back, but the other nodes haven't noticed yet");
    cr_expect_str_eq(finding->advice, "wait: the other nodes will soon mark it as reachable");

    node->heard_at = back + 60000;
    fake_cluster_update(model);
    finding = fake_cluster_finding(model, "node-down");
    cr_assert_not_null(finding);
    cr_expect_str_eq(finding->text, "replica 7005 answers, but the other nodes can't reach it");

    /* slotctl was started after the node. */
    node->contact_since = 0;
    node->figures.uptime = 3;
    fake_cluster_update(model);
    finding = fake_cluster_finding(model, "node-down");
    cr_expect_not_null(strstr(finding->text, "is back"), "%s", finding->text);
}

Test(console_findings, a_failed_node_that_was_not_asked_does_not_answer)
{
    static const char *const kinds[] = { "slots-not-served", "node-down" };
    fake_cluster_create(model, "0-5460", "10923-16383");
    for (int i = 0; i < 2; i++) {
        int port = 7001 + 4 * i;
        fake_cluster_report_failed(model, port, true);
        model_build_trouble(
            model, fake_cluster_find(model, port), MODEL_NOT_ASKED, "Too many open files", 1000);
        fake_cluster_update(model);
        const struct finding *finding = fake_cluster_finding(model, kinds[i]);
        cr_assert_not_null(finding);
        cr_expect_not_null(strstr(finding->text, "can't be polled"), "%s", finding->text);
        cr_expect_not_null(strstr(finding->advice, "ulimit -n"), "%s", finding->advice);
    }
}

Test(console_findings, refused_writes_are_found_without_config)
{
    static const struct {
        int good, errors, severity;
    } polls[] = { { 1, 0, FINDING_NOTE }, { 0, 0, FINDING_PROBLEM }, { 1, 3, FINDING_PROBLEM },
        { 1, 3, FINDING_NOTE } };
    char error[] = "ERR unknown command 'CONFIG', with args beginning with: 'GET' 'save' ";
    redisReply renamed = { .type = REDIS_REPLY_ERROR, .str = error, .len = strlen(error) };
    fake_cluster_create(model, "0-5460", "10923-16383");
    int primary = fake_cluster_find(model, 7001);
    permission_keep(model->nodes[primary], PERMISSION_CONFIG, permission_is_denial(&renamed));
    for (int i = 0; i < 4; i++) {
        model_build_info(model, primary,
            bytes_of(
                scratch_printf("min_slaves_good_slaves:%d\r\nerrorstat_NOREPLICAS:count=%d\r\n",
                    polls[i].good, polls[i].errors)),
            (i + 1) * MODEL_WINDOW_MS);
        fake_cluster_update(model);
        const struct finding *few = fake_cluster_finding(model, "too-few-replicas");
        cr_expect_eq(few != NULL ? (int)few->severity : -1, polls[i].severity, "poll %d", i);
    }
    cr_expect_not_null(fake_cluster_finding(model, "permission-missing"));
    model_build_info(model, primary, BYTES("rdb_last_bgsave_status:err\r\n"), 5 * MODEL_WINDOW_MS);
    fake_cluster_update(model);
    const struct finding *save = fake_cluster_finding(model, "save-failed");
    cr_assert_not_null(save);
    cr_expect_not_null(strstr(save->text, "may refuse writes"), "%s", save->text);
    model->nodes[primary]->says_misconf = true;
    fake_cluster_update(model);
    cr_expect_eq(fake_cluster_finding(model, "save-failed")->severity, FINDING_PROBLEM);
}

Test(console_findings, refused_writes_are_no_problem_on_a_primary_without_slots)
{
    static const char *const kinds[] = { "memory-full", "save-failed", "writes-paused",
        "too-few-replicas" };
    fake_cluster_create(model, "0-5460 10923-16383", "");
    for (int port = 7003; port >= 7002; port--) {
        int node = fake_cluster_find(model, port);
        setting_keep(&model->nodes[node]->settings, BYTES("min-replicas-to-write"), BYTES("1"));
        model_build_info(model, node,
            BYTES("used_memory:9\r\nmaxmemory:9\r\nmaxmemory_policy:noeviction\r\n"
                  "aof_last_write_status:err\r\npaused_actions:write\r\n"
                  "min_slaves_good_slaves:0\r\n"),
            1000);
        fake_cluster_update(model);
        for (size_t k = 0; k < sizeof kinds / sizeof *kinds; k++) {
            const struct finding *worst = fake_cluster_finding(model, kinds[k]);
            cr_assert_not_null(worst, "%s", kinds[k]);
            cr_expect_eq(worst->severity == FINDING_PROBLEM, port == 7002, "%s", worst->text);
        }
    }
}

Test(console_findings, a_lost_replica_comes_before_taking_writes_without_it)
{
    fake_cluster_create(model, "0-5460", "10923-16383");
    int primary = fake_cluster_find(model, 7001);
    setting_keep(&model->nodes[primary]->settings, BYTES("min-replicas-to-write"), BYTES("2"));
    model_build_info(
        model, primary, BYTES("min_slaves_good_slaves:1\r\nmaster_replid:a\r\n"), 1000);
    strcpy(model->nodes[fake_cluster_find(model, 7004)]->figures.replid, "a");
    fake_cluster_update(model);
    const struct finding *few = fake_cluster_finding(model, "too-few-replicas");
    cr_assert_not_null(few);
    cr_expect_null(few->reason, "nothing is known to be wrong with its replicas");
    cr_expect_str_eq(few->advice, "slotctl -h 127.0.0.1 -p 7001 fix too-few-replicas");

    fake_cluster_silence(model, 7004);
    few = fake_cluster_finding(model, "too-few-replicas");
    cr_assert_not_null(few);
    cr_expect_eq(few->reason, fake_cluster_finding(model, "node-down"));
    cr_expect_str_eq(few->advice, "7004 first: start it again; to accept writes until then: "
                                  "slotctl -h 127.0.0.1 -p 7001 fix too-few-replicas");

    model_build_contact(model, fake_cluster_find(model, 7004), 1000);
    model->nodes[fake_cluster_find(model, 7004)]->figures.link_up = false;
    fake_cluster_update(model);
    few = fake_cluster_finding(model, "too-few-replicas");
    cr_assert_not_null(few);
    cr_expect_eq(few->reason, fake_cluster_finding(model, "replica-not-connected"));
    cr_expect_eq(model->findings.items[0], few, "it is worse than its reason");
}

/* While slots move one after another, each is open only for a moment. */
Test(console_findings, a_reshard_under_way_is_no_finding)
{
    char first[120];
    fake_cluster_create(model, "0-5460", "10923-16383");
    for (int slot = 10; slot < 30; slot++) {
        int64_t now = 30000 + slot * 1000;
        struct buffer view = {};
        snprintf(first, sizeof first, "[%d->-%s]", slot, fake_cluster_id(2));
        buffer_printf(&view, "%s 127.0.0.1:7001@17001 myself,master - 0 0 1 connected 0-5460 %s\n",
            fake_cluster_id(0), first);
        cr_assert(model_build_view(
            model, fake_cluster_find(model, 7001), buffer_bytes(&view), now, 1700000000000 + now));
        buffer_free(&view);
        model_merge(model, now, 1700000000000 + now, 100000, NULL);
        cr_assert_null(fake_cluster_finding(model, "slots-open"), "slot %d", slot);
        cr_assert_eq(model->open, 1);
    }
}

/* As with slotctl -h localhost. */
Test(console_findings, name_of_the_first_node_is_no_second_host)
{
    fake_cluster_create(model, "0-5460", "10923-16383");
    strcpy(model->nodes[fake_cluster_find(model, 7002)]->address.ip, "localhost");
    findings_update(model, model->merged_at, model->merged_wall);
    cr_expect_null(fake_cluster_finding(model, "one-host"));
    strcpy(model->nodes[fake_cluster_find(model, 7002)]->announced.ip, "10.9.9.9");
    findings_update(model, model->merged_at, model->merged_wall);
    cr_expect_not_null(fake_cluster_finding(model, "one-host"));
}

/* The user has named the node by that address, or Redis calls itself so. */
Test(console_findings, loopback_address_is_no_second_host)
{
    fake_cluster_create(model, "0-5460", "10923-16383");
    for (int is_announced = 0; is_announced <= 1; is_announced++) {
        for (int port = 7001; port <= 7005; port++) {
            struct model_node *node = model->nodes[fake_cluster_find(model, port)];
            strcpy(node->address.ip, port == 7002 ? "10.0.0.2" : "10.0.0.1");
            strcpy(node->announced.ip, node->address.ip);
        }
        struct model_node *primary = model->nodes[fake_cluster_find(model, 7001)];
        strcpy(is_announced ? primary->announced.ip : primary->address.ip, "127.0.0.1");
        findings_update(model, model->merged_at, model->merged_wall);
        cr_expect_not_null(fake_cluster_finding(model, "one-host"), "%d", is_announced);
    }
}

/* Another node, with another ID, has been started at its address. That doesn't count as a second
 * host. */
Test(console_findings, name_a_node_without_an_address)
{
    fake_cluster_create(model, "0-5460", "10923-16383");
    fake_cluster_silence(model, 7005);
    struct model_node *node = model->nodes[fake_cluster_find(model, 7005)];
    node->address.ip[0] = '\0';
    node->address.port = 0;
    findings_update(model, model->merged_at, model->merged_wall);
    const struct finding *finding = fake_cluster_finding(model, "node-down");
    cr_assert_not_null(finding);
    cr_expect(strstr(finding->text, "has lost its address") != NULL, "%s", finding->text);
    cr_expect(strstr(finding->advice, " remove ") != NULL, "%s", finding->advice);
    cr_expect_null(fake_cluster_finding(model, "one-host"));

    model->nodes[fake_cluster_find(model, 7001)]->health = MODEL_FAILED;
    findings_update(model, model->merged_at, model->merged_wall);
    finding = fake_cluster_finding(model, "node-down");
    cr_assert_not_null(finding);
    cr_expect_null(strstr(finding->advice, " remove "), "it may have the only copy");
    cr_expect_not_null(strstr(finding->advice, " replace "), "%s", finding->advice);
}

Test(console_findings, an_invalid_node_list_is_not_a_missing_permission)
{
    struct model_view view;
    struct error error;
    fake_cluster_create(model, "0-5460", "10923-16383");
    cr_assert_not(model_view_parse(BYTES("nonsense\n"), &view, &error));
    model_build_trouble(model, fake_cluster_find(model, 7002), MODEL_COMMAND_REFUSED,
        scratch_printf("127.0.0.1:7002: %s", error.text), 1000);
    fake_cluster_update(model);
    cr_assert_gt(model->findings.count, 0);
    cr_expect_not_null(strstr(model->findings.items[0]->text, "invalid reply to CLUSTER NODES"),
        "%s", model->findings.items[0]->text);
}

/* jansson refuses a text that ends within a character. */
Test(console_findings, are_in_json_however_a_node_answers)
{
    const char *reason = "127.0.0.1:7002: ";
    for (int length = 0; length < 4; length++) {
        for (int i = 0; i < 200; i++)
            reason = scratch_printf("%s\xc3\xa4", reason);
        fake_cluster_create(model, "0-5460", "10923-16383");
        model_build_trouble(
            model, fake_cluster_find(model, 7002), MODEL_COMMAND_REFUSED, reason, 1000);
        fake_cluster_update(model);
        json_t *findings = findings_to_json(&model->findings);
        cr_expect_eq(json_array_size(findings), model->findings.count, "length %d", length);
        json_decref(findings);
        reason = scratch_printf("127.0.0.1:7002: %.*s", length + 1, "xxxx");
    }
}

/* A primary that saves nothing comes back empty, and its replicas would copy that. A console that
 * has never asked the nodes knows neither their directives nor who has most data. */
Test(console_findings, advise_to_start_the_node_that_has_data)
{
    fake_cluster_create(model, "0-5460", "10923-16383");
    fake_cluster_silence(model, 7004);
    fake_cluster_silence(model, 7005);
    fake_cluster_silence(model, 7001);
    const struct finding *finding = fake_cluster_finding(model, "slots-not-served");
    cr_assert_not_null(finding);
    cr_expect_not_null(
        strstr(finding->advice, "whether 7001 or 7005 or 7004 has the newest data on disk"), "%s",
        finding->advice);
    static const int ports[] = { 7001, 7004, 7005 };
    for (int i = 0; i < 3; i++) {
        struct model_settings *settings =
            &model->nodes[fake_cluster_find(model, ports[i])]->settings;
        setting_keep(settings, BYTES("save"), i == 0 ? BYTES("") : BYTES("3600 1"));
        setting_keep(settings, BYTES("appendonly"), BYTES("no"));
    }
    fake_cluster_update(model);
    finding = fake_cluster_finding(model, "slots-not-served");
    cr_expect_str_eq(finding->advice,
        "copy the files of 7001 (if it has an RDB file), 7005 (last seen with 5,461 keys) and 7004 "
        "(last seen with 5,461 keys), so that slotctl restore FILE --missing can later add missing "
        "keys. Then start 7005 again and let it take over before you start 7001, which saves "
        "nothing to disk and would come back empty");
    setting_keep(
        &model->nodes[fake_cluster_find(model, 7001)]->settings, BYTES("appendonly"), BYTES("yes"));
    fake_cluster_update(model);
    finding = fake_cluster_finding(model, "slots-not-served");
    /* CONFIG SET may have enabled it after the start. */
    cr_expect_not_null(strstr(finding->advice, "start 7001 again with appendonly yes; if that is "
                                               "impossible, start its replica 7005 or 7004"),
        "%s", finding->advice);
}

/* Stopping and restarting it loses what it hasn't saved. */
Test(console_findings, a_process_that_hangs_may_have_the_only_copy)
{
    fake_cluster_create(model, "0-5460", "10923-16383");
    fake_cluster_silence(model, 7001);
    fake_cluster_silence(model, 7004);
    model_build_trouble(model, fake_cluster_find(model, 7005), MODEL_NO_ANSWER, "no answer", 1000);
    fake_cluster_update(model);
    const struct finding *finding = fake_cluster_finding(model, "slots-not-served");
    cr_assert_not_null(finding);
    cr_assert_not_null(strstr(finding->advice, "and 7004 (last seen"), "%s", finding->advice);
    cr_expect_str_eq(strstr(finding->advice, "Then "),
        "Then if 7001 was writing a complete append-only file, start it again with appendonly yes. "
        "Otherwise, "
        "check the process of 7005: it may be stopped, swapped out, or busy with one slow command. "
        "Don't kill it: the newest keys may exist only in its memory");
    model_build_trouble(model, fake_cluster_find(model, 7001), MODEL_NO_ANSWER, "no answer", 1000);
    fake_cluster_update(model);
    finding = fake_cluster_finding(model, "slots-not-served");
    cr_expect_not_null(strstr(finding->advice, "the process of 7001"), "%s", finding->advice);
}

/* A node that refuses the login tells nothing about slots. */
Test(console_findings, say_nothing_about_slots_that_nobody_has_told)
{
    int node = fake_cluster_add(model, "127.0.0.1", 7001);
    model_build_trouble(model, node, MODEL_LOGIN_REFUSED, "127.0.0.1:7001: NOAUTH", 1000);
    fake_cluster_update(model);
    cr_assert_not_null(fake_cluster_finding(model, "node-refuses"));
    cr_expect_null(fake_cluster_finding(model, "slots-without-owner"));
}

/* Most primaries may be healthy, and only be cut off from here: a replica that took over without
 * their votes would make two owners. */
Test(console_findings, offer_no_takeover_from_a_node_that_may_run)
{
    fake_cluster_create(model, "0-5460", "10923-16383");
    fake_cluster_silence(model, 7002);
    model_build_trouble(model, fake_cluster_find(model, 7001), MODEL_NO_CONNECTION,
        "127.0.0.1:7001: Connection timed out", 1000);
    fake_cluster_update(model);
    const struct finding *finding = fake_cluster_finding(model, "slots-not-served");
    struct plan plan;
    struct error error;
    cr_expect_not_null(
        strstr(finding->advice, "make sure that 7001 isn't running"), "%s", finding->advice);
    cr_expect_not(plan_repair(model, finding, NULL, &plan, &error));
}

/* It needs buffers for a moment, and room that isn't used yet. */
Test(console_findings, a_large_value_on_its_way_is_no_finding)
{
    fake_cluster_create(model, "0-5460", "10923-16383");
    for (int port = 7001; port <= 7004; port += 3)
        model_build_info(model, fake_cluster_find(model, port),
            port == 7001 ? BYTES("used_memory:200000000\r\nmem_clients_normal:120000000\r\n")
                         : BYTES("used_memory:250000000\r\nused_memory_rss:130000000\r\n"
                                 "role:slave\r\nmaster_link_status:up\r\n"),
            model->merged_at);
    findings_update(model, model->merged_at, model->merged_wall);
    findings_update(model, model->merged_at + 3000, model->merged_wall);
    cr_expect_null(fake_cluster_finding(model, "large-buffers"));
    cr_expect_null(fake_cluster_finding(model, "swapped"));
    findings_update(model, model->merged_at + 6000, model->merged_wall);
    cr_expect_not_null(fake_cluster_finding(model, "large-buffers"));
    cr_expect_not_null(fake_cluster_finding(model, "swapped"));
}

/* Memory that a node uses, and that isn't in the host's memory. Room for a value that a client is
 * sending doesn't count. */
Test(console_findings, name_nodes_that_are_swapped_out)
{
    const char *info =
        "used_memory:200000000\r\nused_memory_rss:90000000\r\nmem_clients_normal:%d\r\n";
    fake_cluster_create(model, "0-5460", "10923-16383");
    int node = fake_cluster_find(model, 7002);
    model_build_info(model, node, bytes_of(scratch_printf(info, 0)), 1000);
    fake_cluster_update(model);
    const struct finding *finding = fake_cluster_finding(model, "swapped");
    cr_assert_not_null(finding);
    cr_expect_str_eq(
        finding->text, "7002 is partly swapped out: it uses 191 MB, of which 86 MB are resident");
    model_build_info(model, node, bytes_of(scratch_printf(info, 120000000)), 1000);
    fake_cluster_update(model);
    cr_expect_null(fake_cluster_finding(model, "swapped"));
}

/* With real clusters that are damaged. */
Test(console_findings, each_has_a_test)
{
    static const char *const files[] = { "findings", "findings_load", "findings_growth", "fix",
        "connect", "nodes", "takeover", "recovery", "atomic_moves", "membership", "tls",
        "interrupted", "move_counts", "loss_reports", "loss_replicas", "io_errors", "snapshots",
        "permissions", "member_files", "wrong_address", "versions", "nodes_conf" };
    const struct finding_row *row;
    const char *tests = "";
    for (size_t i = 0; i < sizeof files / sizeof *files; i++) {
        const char *text = file_read(scratch_printf("tests/console/%s.c", files[i]), NULL);
        cr_assert_not_null(text, "%s", files[i]);
        tests = scratch_printf("%s%s", tests, text);
    }
    for (unsigned i = 0; (row = findings_row(i)) != NULL; i++)
        cr_expect_not_null(strstr(tests, scratch_printf("\"%s\"", row->name)), "%s", row->name);
}

Test(console_findings, operations_md_explains_each)
{
    const struct finding_row *row;
    const char *page = file_read("console/operations.md", NULL);
    cr_assert_not_null(page);
    for (unsigned i = 0; (row = findings_row(i)) != NULL; i++)
        cr_expect_not_null(strstr(page, scratch_printf("`%s`", row->name)), "%s", row->name);
}

static void answer_pings(struct model_node *node, unsigned count, double ms)
{
    for (unsigned i = 0; i < count; i++)
        model_history_add(&node->latency_history, ms);
}

Test(console_findings, name_nodes_that_answer_slowly)
{
    fake_cluster_create(model, "0-5460", "10923-16383");
    struct model_node *node = model->nodes[fake_cluster_find(model, 7002)];
    answer_pings(node, 17, 2);
    answer_pings(node, 3, 450);
    model_merge(model, 61000, 1700000060000, 120000, NULL);
    cr_expect_null(fake_cluster_finding(model, "slow-node"), "it has to last for a minute");
    model_merge(model, 120000, 1700000119000, 120000, NULL);
    cr_expect_null(fake_cluster_finding(model, "slow-node"));
    model_merge(model, 121000, 1700000120000, 120000, NULL);
    const struct finding *slow = fake_cluster_finding(model, "slow-node");
    cr_assert_not_null(slow);
    cr_expect_str_eq(
        slow->text, "7002 responds slowly: the 90th percentile of PING latency is 0.5 s");
    answer_pings(node, 18, 2); /* now it is one of ten */
    fake_cluster_update(model);
    cr_expect_null(fake_cluster_finding(model, "slow-node"));
}

Test(console_findings, every_seventh_ping_is_slow_and_one_times_out)
{
    fake_cluster_create(model, "0-5460", "10923-16383");
    int index = fake_cluster_find(model, 7002);
    for (int second = 1; second <= 110; second++) {
        int64_t now = 21000 + second * 1000;
        answer_pings(model->nodes[index], 1, second % 7 == 0 ? 600 : 2);
        if (second == 80)
            model_build_trouble(model, index, MODEL_NO_ANSWER, "no answer within 2 s", now);
        else
            model_build_contact(model, index, now);
        model_merge(model, now, 1700000000000 + now, 200000, NULL);
    }
    cr_expect_not_null(fake_cluster_finding(model, "slow-node"));
}

Test(console_findings, a_sample_of_pings_counts_time_and_not_pings)
{
    static const struct {
        int stalls, ms, quick; /* PINGs that take this long, and that take no time */
        bool slow;
    } rows[] = { { 5, 380, 0, true }, { 2, 700, 100, true }, { 1, 1500, 0, false },
        { 9, 290, 0, false }, { 2, 400, 200, false } };
    fake_cluster_create(model, "0-5460", "10923-16383");
    struct model_pings *pings = &model->nodes[fake_cluster_find(model, 7002)]->pings;
    for (size_t r = 0; r < sizeof rows / sizeof *rows; r++) {
        *pings = (struct model_pings){ .ended_at = model->merged_at };
        for (int i = 0; i < rows[r].stalls + rows[r].quick; i++)
            ping_sample_add(pings, i < rows[r].stalls ? rows[r].ms : 0);
        fake_cluster_update(model);
        cr_expect_eq(fake_cluster_finding(model, "slow-ping") != NULL, rows[r].slow, "row %zu", r);
    }
}

Test(console_findings, a_stalled_poll_is_part_of_the_sample_of_pings)
{
    static const struct {
        int poll_ms, gap_ms, stall_ms, most_ms; /* the last: how long the PINGs may take */
        bool slow;
    } rows[] = { { 1500, 2200, 1800, 4100, true }, { 2000, 4000, 3000, 7100, true },
        { 1500, 60000, 1800, 5100, false }, { 400, 60000, 400, 2100, false } };
    for (size_t r = 0; r < sizeof rows / sizeof *rows; r++) {
        struct model_pings pings = ping_sample_begin(rows[r].poll_ms);
        int64_t start = pings.total_ms;
        while (!ping_sample_is_complete(&pings))
            ping_sample_add(
                &pings, pings.total_ms - start >= rows[r].gap_ms ? rows[r].stall_ms : 0);
        cr_expect_eq(ping_sample_is_slow(&pings), rows[r].slow, "row %zu", r);
        cr_expect_leq(pings.total_ms - start, rows[r].most_ms, "row %zu", r);
    }
}

Test(console_findings, count_the_reads_of_replicas_as_load)
{
    fake_cluster_create(model, "0-5460", "10923-16383");
    model->nodes[fake_cluster_find(model, 7004)]->ops = 9500;
    fake_cluster_update(model);
    const struct finding *uneven = fake_cluster_finding(model, "uneven-load");
    cr_assert_not_null(uneven);
    cr_expect_eq(uneven->severity, FINDING_NOTE);
    cr_expect_not_null(strstr(uneven->text, "the shard of 7001 is far busier"), "%s", uneven->text);
    cr_expect_not_null(strstr(uneven->advice, "spread the reads"), "%s", uneven->advice);
    model->nodes[fake_cluster_find(model, 7002)]->ops = 9000;
    model->nodes[fake_cluster_find(model, 7003)]->ops = 9000;
    fake_cluster_update(model);
    cr_expect_null(fake_cluster_finding(model, "uneven-load"));
}

Test(console_findings, check_waits_for_the_rate_of_a_busy_replica)
{
    fake_cluster_create(model, "0-5460", "10923-16383");
    struct model_node *node = model->nodes[fake_cluster_find(model, 7004)];
    node->ops = -1;
    node->rated_at = model->merged_at - 200;
    node->figures_at = model->merged_at - 100;
    node->own_requests = node->rated.commands_total = node->figures.commands_total = 0;
    cr_expect(cli_findings_have_settled(model), "an idle one isn't waited for");
    node->figures.commands_total = 1000;
    cr_expect_not(cli_findings_have_settled(model));
    node->ops = 10000;
    node->rated_at = model->merged_at;
    cr_expect_not(cli_findings_have_settled(model), "the rate is newer than the findings");
    node->rated_at--;
    cr_expect(cli_findings_have_settled(model));
}

Test(console_findings, check_waits_to_see_whether_writes_still_fail)
{
    fake_cluster_create(model, "0-5460", "10923-16383");
    struct model_node *node = model->nodes[fake_cluster_find(model, 7001)];
    node->earlier_at[0] = node->figures_at = model->merged_at - 1;
    node->figures.noreplicas_errors = 1;
    cr_expect(cli_findings_have_settled(model), "the directive says enough");
    permission_keep(node, PERMISSION_CONFIG, true);
    cr_expect_not(cli_findings_have_settled(model));
    node->earlier_at[0] -= 2000;
    cr_expect(cli_findings_have_settled(model));
}

Test(console_findings, name_primaries_with_far_more_data)
{
    static const int ports[] = { 7001, 7002, 7003 };
    fake_cluster_create(model, "0-5460", "10923-16383");
    for (int i = 0; i < 3; i++)
        model->nodes[fake_cluster_find(model, ports[i])]->figures.dataset = (int64_t)100 << 20;
    fake_cluster_update(model);
    cr_expect_null(fake_cluster_finding(model, "uneven-memory"));
    model->nodes[fake_cluster_find(model, 7003)]->figures.dataset = (int64_t)300 << 20;
    fake_cluster_update(model);
    const struct finding *uneven = fake_cluster_finding(model, "uneven-memory");
    cr_assert_not_null(uneven);
    cr_expect_eq(uneven->severity, FINDING_NOTE);
    cr_expect_str_eq(uneven->advice, "slotctl -h 127.0.0.1 -p 7003 rebalance --by bytes");
}

static void set_directive(int port, const char *name, const char *value)
{
    setting_keep(
        &model->nodes[fake_cluster_find(model, port)]->settings, bytes_of(name), bytes_of(value));
}

/* Changes what a node says about its link to 7005, whose last pong was `age` milliseconds ago. */
static void say_link(int viewer, int bus_port, int64_t age, const char *state)
{
    static const char *const slots[] = { " 0-5460", " 5461-10922", " 10923-16383", "", "" };
    const int64_t wall = 1700000000000;
    const char *text = "";
    for (int i = 0; i < 5; i++)
        text = scratch_printf("%s%s 127.0.0.1:%d@%d %s%s %s 0 %lld %d %s%s\n", text,
            fake_cluster_id(i), 7001 + i, i == 4 ? bus_port : 17001 + i,
            7001 + i == viewer ? "myself," : "", i < 3 ? "master" : "slave",
            i < 3 ? "-" : fake_cluster_id(0), (long long)(i == 4 ? wall - age : wall),
            i < 3 ? i + 1 : 1, i == 4 ? state : "connected", slots[i]);
    cr_assert(
        model_build_view(model, fake_cluster_find(model, viewer), bytes_of(text), 1000, wall));
    set_directive(viewer, "cluster-node-timeout", "2000");
    fake_cluster_update(model);
}

Test(console_findings, a_wrong_bus_port_is_one_steady_finding)
{
    fake_cluster_create(model, "0-5460", "10923-16383");
    say_link(7005, 19999, 0, "connected");
    for (int port = 7001; port <= 7004; port++)
        say_link(port, 19999, 8000, "disconnected");
    say_link(7002, 19999, 8000, "connected"); /* Redis 8, while it tries to connect */
    cr_expect_not_null(fake_cluster_finding(model, "wrong-address"));
    say_link(7002, 17005, 100, "connected"); /* it still has its old link */
    cr_expect_not_null(fake_cluster_finding(model, "wrong-address"));
    cr_expect_null(fake_cluster_finding(model, "node-unknown"));
    say_link(7002, 19999, 100, "connected");
    cr_expect_null(fake_cluster_finding(model, "wrong-address"));
}

Test(console_findings, a_node_that_prefers_host_names_needs_those_of_all_nodes)
{
    fake_cluster_create(model, "0-5460", "10923-16383");
    cr_expect_null(fake_cluster_finding(model, "no-hostname"));
    set_directive(7004, "cluster-preferred-endpoint-type", "hostname");
    for (int port = 7001; port <= 7005; port++) {
        fake_cluster_update(model);
        const struct finding *finding = fake_cluster_finding(model, "no-hostname");
        cr_assert_not_null(finding);
        cr_expect_eq(finding->severity, port <= 7003 ? FINDING_PROBLEM : FINDING_WARNING);
        strcpy(model->nodes[fake_cluster_find(model, port)]->view.hostname, "db");
    }
    fake_cluster_update(model);
    cr_expect_null(fake_cluster_finding(model, "no-hostname"));
}

Test(console_findings, name_every_command_that_is_denied)
{
    fake_cluster_create(model, "0-5460", "10923-16383");
    for (unsigned p = 0; p < PERMISSION_COUNT; p++) {
        cr_assert_not_null(permissions[p].command, "permission %u has no row", p);
        permission_keep(model->nodes[0], p, true);
    }
    fake_cluster_update(model);
    const struct finding *finding = fake_cluster_finding(model, "permission-missing");
    cr_assert_not_null(finding);
    for (unsigned p = 0; p < PERMISSION_COUNT; p++)
        cr_expect(permissions[p].has_own_finding || strstr(finding->text, permissions[p].command),
            "%s", finding->text);
    cr_expect_lt(strlen(finding->text), sizeof finding->text - 1, "it is cut");
}
