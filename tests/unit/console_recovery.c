/* What the console advises for a lost primary, by what its nodes still have; and keys that a shard
 * has lost. No node runs: tests/console/recovery.c kills real ones. */
#include "console/model/recovery.h"

#include "console/model/build.h"
#include "console/model/lost_keys.h"
#include "console/operation/plan.h"
#include "tests/support/expect_plan.h"
#include "tests/support/fake_cluster.h"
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

TestSuite(console_recovery, .init = setup, .fini = teardown);

enum { ALL = 5461, OLD = 3000, FILE_KEYS = 4000 };

/* --- the table --- */

static void say(int port, const char *info)
{
    model_build_info(model, fake_cluster_find(model, port), bytes_of(info), 1000);
}

/* 7005 is the only replica of 7001 that answers. */
static void set_replica(int keys, const char *link)
{
    say(7005, scratch_printf("role:slave\r\nmaster_link_status:down\r\n%s\r\nslave_repl_offset:99"
                             "\r\ndb0:keys=%d,expires=0\r\n",
                  link, keys));
}

static void set_saving(int port, const char *save, const char *appendonly)
{
    struct model_settings *settings = &model->nodes[fake_cluster_find(model, port)]->settings;
    setting_keep(settings, BYTES("save"), bytes_of(save));
    setting_keep(settings, BYTES("appendonly"), bytes_of(appendonly));
}

/* Does what the console says, and returns how many keys there are afterwards: with takes_over, the
 * replica's, and those of the RDB file that is copied before; else what the primary has. */
static int keys_after(const struct recovery *recovery, int replica, int disk)
{
    char advice[1000];
    int primary = fake_cluster_find(model, 7001);
    recovery_advise(model, primary, recovery, "COMMAND", advice, sizeof advice);
    bool copies = strstr(advice, "copy its RDB file") != NULL;
    if (recovery->takes_over)
        return copies && disk > replica ? disk : replica;
    return disk;
}

Test(console_recovery, no_way_loses_what_a_node_still_has)
{
    static const struct {
        int keys;
        const char *link;
    } replicas[] = { { 0, "master_link_down_since_seconds:-1" },
        { OLD, "master_link_down_since_seconds:900" },
        { ALL, "master_link_down_since_seconds:20" } };
    static const struct {
        const char *save, *appendonly;
        int keys;
    } disks[] = { { "", "no", 0 }, { "3600 1", "no", FILE_KEYS }, { "", "yes", ALL } };
    say(7004, "slotd_version:0.1.0\r\nrole:slave\r\n");
    fake_cluster_silence(model, 7004);
    fake_cluster_silence(model, 7001);
    set_saving(7004, "", "no");
    for (unsigned r = 0; r < 3; r++) {
        for (unsigned d = 0; d < 3; d++) {
            set_replica(replicas[r].keys, replicas[r].link);
            set_saving(7001, disks[d].save, disks[d].appendonly);
            struct recovery recovery =
                recovery_find(model, fake_cluster_find(model, 7001), MODEL_NOBODY);
            int most = replicas[r].keys > disks[d].keys ? replicas[r].keys : disks[d].keys;
            cr_expect_eq(recovery.copy, r);
            cr_expect_eq(keys_after(&recovery, replicas[r].keys, disks[d].keys), most,
                "replica %u, disk %u", r, d);
            cr_expect(!recovery.is_harmless || replicas[r].keys == most);
        }
    }
}

/* Nothing else has the keys, so `fix` needs no permission to lose any. */
Test(console_recovery, fix_lets_the_only_copy_take_over)
{
    set_saving(7001, "", "no");
    set_saving(7004, "", "no");
    fake_cluster_silence(model, 7002);
    fake_cluster_silence(model, 7001);
    set_replica(ALL, "master_link_down_since_seconds:20");
    fake_cluster_update(model);
    const struct finding *finding = fake_cluster_finding(model, "slots-not-served");
    struct plan plan;
    struct error error;
    cr_expect(strstr(finding->advice, "has 5,461 of 5,461 keys, and 7001 saves nothing") != NULL,
        "%s", finding->advice);
    cr_assert(plan_repair(model, finding, NULL, &plan, &error), "%s", error.text);
    cr_expect_eq(plan.mode, PLAN_FAILOVER_TAKEOVER, "most primaries are lost");
    cr_expect_not(plan.loses_keys);
    plan_free(&plan);
}

Test(console_recovery, a_replica_without_data_takes_over_only_if_the_loss_is_accepted)
{
    set_saving(7001, "", "yes");
    fake_cluster_silence(model, 7004);
    fake_cluster_silence(model, 7001);
    set_replica(0, "master_link_down_since_seconds:-1");
    fake_cluster_update(model);
    const struct finding *finding = fake_cluster_finding(model, "slots-not-served");
    struct plan plan;
    struct error error;
    int replica = fake_cluster_find(model, 7005);
    cr_expect_eq(strncmp(finding->advice, "start 7001 again", 16), 0, "%s", finding->advice);
    cr_expect_not(plan_failover(model, replica, PLAN_FAILOVER_TAKEOVER, &plan, &error));
    cr_expect(strstr(error.text, "7005 has 0 of 5,461 keys") != NULL, "%s", error.text);
    cr_expect_not(plan_repair(model, finding, NULL, &plan, &error));
    cr_expect(strstr(error.text, "7005 has 0 of 5,461 keys") != NULL, "%s", error.text);
    cr_assert(plan_repair(model, finding, finding->slots, &plan, &error), "%s", error.text);
    cr_expect(plan.loses_keys);
    plan_free(&plan);
}

/* A replica that gets a new primary keeps its keys, its offset and its replication ID until it has
 * synchronized. */
Test(console_recovery, a_replica_with_the_keys_of_another_shard_has_no_copy)
{
    static const char *const replica = "role:slave\r\nmaster_link_status:down\r\n"
                                       "master_link_down_since_seconds:20\r\nmaster_replid:%s\r\n"
                                       "slave_repl_offset:%d\r\ndb0:keys=5461,expires=0\r\n";
    int primary = fake_cluster_find(model, 7001);
    set_saving(7001, "", "no");
    say(7002, "role:master\r\nmaster_replid:other\r\nmaster_repl_offset:9000\r\n");
    say(7004, scratch_printf(replica, "own", 99));
    say(7005, scratch_printf(replica, "other", 9000));
    fake_cluster_silence(model, 7001);
    struct recovery recovery = recovery_find(model, primary, MODEL_NOBODY);
    cr_expect_eq(recovery.replica, fake_cluster_find(model, 7004));
    cr_expect_eq(recovery.copy, RECOVERY_FULL_COPY);

    say(7004, scratch_printf(replica, "other", 9001));
    recovery = recovery_find(model, primary, MODEL_NOBODY);
    cr_expect_eq(recovery.copy, RECOVERY_NO_COPY);
    struct finding_text loss = recovery_describe_loss(model, primary, &recovery);
    cr_expect_str_eq(loss.text, "7004 has only the keys of another shard, because it has not "
                                "synchronized yet; the keys of 7001 are lost");
}

/* --- lost keys --- */

static void merge_at(int64_t ms)
{
    lost_keys_find(model, ms, 1700000000000 + ms);
    model->merged_at = ms;
    model->merged_wall = 1700000000000 + ms;
    findings_update(model, ms, 1700000000000 + ms);
}

Test(console_recovery, a_shard_that_came_back_empty_stays_a_problem)
{
    const char *full = "run_id:a\r\ndb0:keys=5461,expires=0\r\n", *empty = "run_id:b\r\n";
    say(7001, full);
    merge_at(40000);
    say(7001, "run_id:a\r\n");
    merge_at(50000);
    merge_at(60000);
    cr_expect_null(fake_cluster_finding(model, "keys-lost"), "FLUSHALL");
    say(7001, full);
    merge_at(70000);
    say(7001, empty);
    merge_at(71000);
    cr_expect_null(fake_cluster_finding(model, "keys-lost"), "a replica may still take over");
    merge_at(77000);
    const struct finding *finding = fake_cluster_finding(model, "keys-lost");
    cr_assert_not_null(finding);
    cr_expect_eq(finding->severity, FINDING_PROBLEM);
    cr_expect(strstr(finding->text, "shard A has lost 5,461 of 5,461 keys: 7001 was restarted "
                                    "without them") != NULL,
        "%s", finding->text);
    say(7001, "run_id:b\r\ndb0:keys=9000,expires=0\r\n");
    merge_at(90000);
    cr_expect_not_null(fake_cluster_finding(model, "keys-lost"), "new keys are no old ones");
    lost_keys_dismiss(model, 1700000090000);
    merge_at(91000);
    cr_expect_null(fake_cluster_finding(model, "keys-lost"));
}

/* The replica takes over before anybody has asked the primary again. */
Test(console_recovery, keys_deleted_just_before_a_failover_are_not_lost)
{
    say(7001, "run_id:a\r\nmaster_repl_offset:5000\r\ndb0:keys=5461,expires=0\r\n");
    merge_at(40000);
    int shard = model->nodes[fake_cluster_find(model, 7001)]->shard;
    model->shards[shard].primary = fake_cluster_find(model, 7005);
    say(7005, "run_id:b\r\nmaster_repl_offset:5018\r\n");
    merge_at(41000);
    merge_at(47000);
    cr_expect_null(fake_cluster_finding(model, "keys-lost"), "FLUSHALL");
    say(7005, "run_id:b\r\nmaster_repl_offset:5018\r\ndb0:keys=5461,expires=0\r\n");
    merge_at(50000);
    model->shards[shard].primary = fake_cluster_find(model, 7001);
    say(7001, "run_id:c\r\nmaster_repl_offset:14\r\n");
    merge_at(51000);
    merge_at(57000);
    cr_expect_not_null(fake_cluster_finding(model, "keys-lost"), "it was never synchronized");
}

Test(console_recovery, keys_that_nobody_saves_are_a_warning)
{
    fake_cluster_silence(model, 7004);
    fake_cluster_silence(model, 7005);
    set_saving(7001, "", "no");
    fake_cluster_update(model);
    const struct finding *finding = fake_cluster_finding(model, "nothing-saved");
    cr_assert_not_null(finding);
    cr_expect_eq(finding->severity, FINDING_WARNING);
    setting_keep(&model->nodes[fake_cluster_find(model, 7001)]->settings, BYTES("maxmemory-policy"),
        BYTES("allkeys-lru"));
    fake_cluster_update(model);
    cr_expect_eq(fake_cluster_finding(model, "nothing-saved")->severity, FINDING_NOTE);
    set_saving(7001, "", "yes");
    fake_cluster_update(model);
    cr_expect_null(fake_cluster_finding(model, "nothing-saved"));
}
