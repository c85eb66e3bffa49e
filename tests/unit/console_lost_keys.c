/* How the console notices that a shard has lost keys, and warns before it can. No node runs. */
#include "console/model/lost_keys.h"

#include "console/model/build.h"
#include "console/model/format.h"
#include "console/model/recovery.h"
#include "tests/support/choice.h"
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

TestSuite(console_lost_keys, .init = setup, .fini = teardown);

static void merge_at(int64_t ms)
{
    lost_keys_find(model, ms, 1700000000000 + ms);
    model->merged_at = ms;
    model->merged_wall = 1700000000000 + ms;
    findings_update(model, ms, 1700000000000 + ms);
}

/* Redis starts its full sync within five seconds. */
Test(console_lost_keys, the_last_copy_on_a_redis_replica_is_reported_at_once)
{
    fake_cluster_say(model, 7001, "run_id:a\r\ndb0:keys=5461,expires=0\r\n");
    merge_at(40000);
    fake_cluster_say(model, 7001, "run_id:b\r\nmaster_replid:new\r\nuptime_in_seconds:0\r\n");
    outage_set_replica(model, ALL,
        "redis_version:7.0.15\r\nmaster_replid:old\r\nmaster_link_down_since_seconds:1");
    merge_at(41000);
    cr_expect_not_null(fake_cluster_finding(model, "last-copy"));
    merge_at(47000);
    cr_expect_not_null(
        strstr(fake_cluster_finding(model, "keys-lost")->advice, "7005 may still have"));
}

/* Valkey keeps the keys of its last slots until it has synchronized with their new owner. */
Test(console_lost_keys, a_primary_that_was_emptied_is_no_last_copy)
{
    fake_cluster_set_saving(model, 7001, "", "no");
    fake_cluster_set_saving(model, 7005, "", "no");
    fake_cluster_say(model, 7001,
        "master_replid:new\r\nuptime_in_seconds:60\r\nrdb_last_load_keys_loaded:0\r\n"
        "db0:keys=5461,expires=0\r\n");
    for (int loaded = 0; loaded <= 10; loaded += 10) {
        fake_cluster_say(model, 7005,
            scratch_printf("role:slave\r\nmaster_link_status:down\r\nmaster_replid:old\r\n"
                           "master_link_down_since_seconds:-1\r\nrepl_backlog_histlen:0\r\n"
                           "uptime_in_seconds:60\r\nrdb_last_load_keys_loaded:%d\r\n"
                           "db0:keys=10,expires=0\r\n",
                loaded));
        cr_expect_eq(recovery_is_last_copy(model, fake_cluster_find(model, 7005)), loaded > 0);
    }
}

Test(console_lost_keys, a_shard_that_came_back_empty_stays_a_problem)
{
    const char *full = "run_id:a\r\ndb0:keys=5461,expires=0\r\n", *empty = "run_id:b\r\n";
    fake_cluster_say(model, 7001, full);
    merge_at(40000);
    fake_cluster_say(model, 7001, "run_id:a\r\n");
    merge_at(50000);
    merge_at(60000);
    cr_expect_null(fake_cluster_finding(model, "keys-lost"), "FLUSHALL");
    fake_cluster_say(model, 7001, full);
    merge_at(70000);
    fake_cluster_say(model, 7001, empty);
    merge_at(71000);
    cr_expect_null(fake_cluster_finding(model, "keys-lost"), "a replica may still take over");
    cr_expect_not_null(fake_cluster_finding(model, "keys-missing"));
    merge_at(77000);
    cr_expect_null(fake_cluster_finding(model, "keys-missing"));
    const struct finding *finding = fake_cluster_finding(model, "keys-lost");
    cr_assert_not_null(finding);
    cr_expect_eq(finding->severity, FINDING_PROBLEM);
    cr_expect(strstr(finding->text, "shard A has lost 5,461 of 5,461 keys: 7001 was restarted "
                                    "without them") != NULL,
        "%s", finding->text);
    struct format clock;
    const char *when = format_day_clock(&clock, model->merged_wall, model->merged_wall);
    cr_expect_not_null(strstr(finding->text, when), "%s", finding->text);
    fake_cluster_say(model, 7001, "run_id:b\r\ndb0:keys=9000,expires=0\r\n");
    merge_at(90000);
    cr_expect_not_null(fake_cluster_finding(model, "keys-lost"), "new keys are no old ones");
    lost_keys_dismiss(model, 1700000090000);
    merge_at(91000);
    cr_expect_null(fake_cluster_finding(model, "keys-lost"));
}

static const char at_1000[] =
    "run_id:a\r\nmaster_replid:old\r\nmaster_repl_offset:1000\r\ndb0:keys=5461,expires=0\r\n";

static void expect_no_loss_after(const char *info)
{
    fake_cluster_say(model, 7001, info);
    merge_at(42000);
    merge_at(48000);
    cr_expect_null(fake_cluster_finding(model, "keys-lost"));
}

Test(console_lost_keys, keys_deleted_just_before_a_restart_are_not_lost)
{
    fake_cluster_say(model, 7001, at_1000);
    merge_at(40000);
    expect_no_loss_after("run_id:b\r\nmaster_replid:new\r\nmaster_replid2:old\r\n"
                         "second_repl_offset:30001\r\ndb0:keys=4000,expires=0\r\n");
}

Test(console_lost_keys, the_last_writes_before_a_restart_do_not_hide_a_loss)
{
    static const char *const cases[] = { "second_repl_offset:1101",
        "second_repl_offset:30001\r\nevicted_keys:1461" };
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        teardown();
        setup();
        fake_cluster_say(model, 7001, at_1000);
        merge_at(40000);
        fake_cluster_say(model, 7001,
            scratch_printf(
                "run_id:b\r\nmaster_replid2:old\r\n%s\r\ndb0:keys=4000,expires=0\r\n", cases[i]));
        merge_at(42000);
        merge_at(48000);
        cr_expect_not_null(fake_cluster_finding(model, "keys-lost"), "%s", cases[i]);
    }
}

Test(console_lost_keys, a_replica_shows_the_last_deletions_before_a_restart)
{
    fake_cluster_say(model, 7001, at_1000);
    merge_at(40000);
    fake_cluster_say(model, 7005,
        "role:slave\r\nmaster_replid:old\r\nmaster_repl_offset:30000\r\n"
        "slave_repl_offset:30000\r\ndb0:keys=4000,expires=0\r\n");
    expect_no_loss_after("run_id:b\r\nmaster_replid:new\r\ndb0:keys=4000,expires=0\r\n");
}

Test(console_lost_keys, a_successor_with_as_many_keys_may_have_missed_writes)
{
    static const struct {
        int second_offset;
        bool is_lost;
    } cases[] = { { 50001, false }, { 49901, false }, { 20001, true } };
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        teardown();
        setup();
        fake_cluster_say(model, 7001,
            "run_id:a\r\nmaster_replid:old\r\nmaster_repl_offset:50000\r\n"
            "db0:keys=5461,expires=0\r\n");
        merge_at(40000);
        int shard = model->nodes[fake_cluster_find(model, 7001)]->shard;
        model->shards[shard].primary = fake_cluster_find(model, 7005);
        fake_cluster_say(model, 7005,
            scratch_printf("run_id:b\r\nmaster_repl_offset:%d\r\nmaster_replid2:old\r\n"
                           "second_repl_offset:%d\r\ndb0:keys=5461,expires=0\r\n",
                cases[i].second_offset - 1, cases[i].second_offset));
        merge_at(41000);
        merge_at(47000);
        cr_expect_eq(
            fake_cluster_finding(model, "keys-lost") != NULL, cases[i].is_lost, "case %zu", i);
    }
}

Test(console_lost_keys, keys_written_between_two_quick_restarts_are_counted)
{
    static const char *const states[] = { "a\r\ndb0:keys=1200", "b\r\ndb0:keys=1000",
        "b\r\ndb0:keys=21000", "c\r\ndb0:keys=1000" };
    for (int i = 0; i < 4; i++) {
        fake_cluster_say(model, 7001, scratch_printf("run_id:%s,expires=0\r\n", states[i]));
        merge_at(40000 + 1000 * i);
    }
    merge_at(47000);
    const char *text = fake_cluster_finding(model, "keys-lost")->text;
    cr_expect_not_null(strstr(text, "20,200 of 21,200"), "%s", text);
}

/* The first merge after the suspension still has the old figures. */
Test(console_lost_keys, deletions_while_the_console_is_suspended_are_no_loss)
{
    struct model_node *node = model->nodes[fake_cluster_find(model, 7001)];
    fake_cluster_say(model, 7001, "run_id:a\r\ndb0:keys=5461,expires=0\r\n");
    node->figures_at = 40000;
    merge_at(40000);
    merge_at(90000);
    fake_cluster_say(model, 7001, "run_id:b\r\ndb0:keys=4000,expires=0\r\n");
    node->figures_at = 91000;
    merge_at(91000);
    merge_at(97000);
    cr_expect_null(fake_cluster_finding(model, "keys-lost"));
    fake_cluster_say(model, 7001, "run_id:c\r\n");
    merge_at(98000);
    merge_at(104000);
    cr_expect_not_null(fake_cluster_finding(model, "keys-lost"));
}

/* The shard has 5461 slots and keys. Then it has a new process with `keys`. The model learns only
 * later that it has these slots now. */
static const struct finding *restart_after_move(unsigned slots, int keys)
{
    teardown();
    setup();
    fake_cluster_say(model, 7001, "run_id:a\r\ndb0:keys=5461,expires=0\r\n");
    merge_at(40000);
    fake_cluster_say(model, 7001, scratch_printf("run_id:b\r\ndb0:keys=%d,expires=0\r\n", keys));
    merge_at(41000);
    model->shards[model->nodes[fake_cluster_find(model, 7001)]->shard].slot_count = slots;
    merge_at(47000);
    return fake_cluster_finding(model, "keys-lost");
}

Test(console_lost_keys, a_loss_during_a_reshard_is_reported)
{
    static const struct {
        unsigned slots;
        int keys;
        bool is_problem;
    } cases[] = { { 5500, 0, true }, { 5500, 4000, true }, { 5451, 0, true }, { 5460, 1461, false },
        { 1000, 0, false } };
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        const struct finding *finding = restart_after_move(cases[i].slots, cases[i].keys);
        cr_assert_not_null(finding, "case %zu", i);
        cr_expect_eq(finding->severity == FINDING_PROBLEM, cases[i].is_problem, "case %zu", i);
        cr_expect_eq(
            strstr(finding->text, "just moved") != NULL, cases[i].slots < ALL, "case %zu", i);
    }
    cr_expect_null(restart_after_move(0, 0));
}

Test(console_lost_keys, a_shard_that_is_refilled_at_once_has_lost_its_keys)
{
    fake_cluster_set_saving(model, 7001, "", "no");
    fake_cluster_say(model, 7001, "run_id:a\r\ndb0:keys=5461,expires=0\r\n");
    merge_at(40000);
    fake_cluster_say(
        model, 7001, "run_id:b\r\nrdb_last_load_keys_loaded:0\r\ndb0:keys=9000,expires=0\r\n");
    merge_at(41000);
    merge_at(47000);
    const struct finding *finding = fake_cluster_finding(model, "keys-lost");
    cr_assert_not_null(finding);
    cr_expect_not_null(strstr(finding->text, "has lost 5,461 of 5,461"), "%s", finding->text);
}

/* Whether a loss is reported if 7001 restarts with each of these replies to INFO. */
static bool is_reported(const char *before, const char *first, const char *later)
{
    teardown();
    setup();
    fake_cluster_set_saving(model, 7001, "", "yes");
    fake_cluster_say(model, 7001, scratch_printf("run_id:a\r\n%s\r\n", before));
    merge_at(40000);
    model_build_info(model, fake_cluster_find(model, 7001),
        bytes_of(scratch_printf("run_id:b\r\n%s\r\n", first)), 4000);
    merge_at(41000);
    fake_cluster_say(
        model, 7001, scratch_printf("run_id:b\r\n%s\r\n", later != NULL ? later : first));
    merge_at(47000);
    return fake_cluster_finding(model, "keys-lost") != NULL;
}

Test(console_lost_keys, keys_with_an_expiry_are_lost_unless_they_have_expired)
{
    const char *brief = "db0:keys=5461,expires=5461,avg_ttl=1000",
               *sessions = "db0:keys=5461,expires=5461,avg_ttl=86400000",
               *old_file = "expired_keys:0\r\nrdb_last_load_keys_expired:5461";
    cr_expect(is_reported(brief, "expired_keys:0", NULL));
    cr_expect(is_reported(brief, "expired_keys:100\r\nrdb_last_load_keys_expired:100", NULL));
    cr_expect_not(is_reported(brief, "expired_keys:5461", NULL));
    cr_expect_not(is_reported(brief, old_file, NULL));
    cr_expect(is_reported(sessions, old_file, NULL));
    cr_expect_not(
        is_reported(scratch_printf("uptime_in_seconds:100\r\nexpired_keys:500000\r\n%s", sessions),
            old_file, NULL),
        "most keys have a short TTL");
    cr_expect(
        is_reported("db0:keys=5461,expires=0,avg_ttl=0,subexpiry=5461", "expired_keys:0", NULL));
    cr_expect_eq(fake_cluster_finding(model, "keys-lost")->severity, FINDING_WARNING);
}

Test(console_lost_keys, a_loss_of_few_keys_or_of_their_contents_is_reported)
{
    const char *streams = "master_replid:old\r\nmaster_replid2:older\r\nmaster_repl_offset:5000\r\n"
                          "rdb_changes_since_last_save:9\r\ndb0:keys=6,expires=0",
               *loaded = "master_replid2:old\r\nsecond_repl_offset:%d\r\ndb0:keys=6,expires=0";
    cr_expect(is_reported(streams, "", NULL));
    cr_expect(is_reported(streams, scratch_printf(loaded, 101 + 1), NULL));
    cr_expect_not(is_reported(streams, scratch_printf(loaded, 5001 - 14), NULL), "a PING");
    cr_expect(is_reported(streams, scratch_printf(loaded, 5001 - 200 * 14), NULL));
    cr_expect_not(is_reported(streams, scratch_printf(loaded, 6000), NULL));
    cr_expect(is_reported(
        streams, "master_replid2:older\r\nsecond_repl_offset:102\r\ndb0:keys=6,expires=0", NULL));
    cr_expect_not(is_reported("master_replid:old\r\nmaster_repl_offset:5000\r\nrdb_changes_since_"
                              "last_save:0\r\ndb0:keys=6,expires=0",
                      scratch_printf(loaded, 102), NULL),
        "keys have expired");
}

Test(console_lost_keys, new_keys_dont_hide_a_loss_that_was_seen)
{
    const char *all = "db0:keys=5461,expires=0";
    cr_expect(is_reported(all, "db0:keys=3000,expires=0", all));
}

Test(console_lost_keys, keys_that_the_successor_has_skipped_are_lost)
{
    fake_cluster_say(model, 7001,
        "run_id:a\r\nmaster_replid:old\r\nmaster_repl_offset:5000\r\n"
        "db0:keys=5461,expires=0\r\n");
    merge_at(40000);
    int shard = model->nodes[fake_cluster_find(model, 7001)]->shard;
    model->shards[shard].primary = fake_cluster_find(model, 7005);
    fake_cluster_say(model, 7005,
        "run_id:b\r\nmaster_repl_offset:5018\r\nunexpected_error_replies:9\r\n"
        "master_replid2:old\r\nsecond_repl_offset:5019\r\n");
    merge_at(41000);
    merge_at(47000);
    cr_expect_not_null(fake_cluster_finding(model, "keys-lost"));
}

/* The replica takes over before the primary has been asked again. Offsets of another history, as
 * before a restart of the primary, and writes since the takeover prove nothing. */
Test(console_lost_keys, keys_deleted_just_before_a_failover_are_not_lost)
{
    static const struct {
        const char *replid2;
        int second_offset;
        bool is_lost;
    } cases[] = { { "old", 5019, false }, { "older", 5019, true }, { "old", 15, true } };
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        teardown();
        setup();
        fake_cluster_say(model, 7001,
            "run_id:a\r\nmaster_replid:old\r\nmaster_repl_offset:5000\r\n"
            "db0:keys=5461,expires=0\r\n");
        merge_at(40000);
        int shard = model->nodes[fake_cluster_find(model, 7001)]->shard;
        model->shards[shard].primary = fake_cluster_find(model, 7005);
        fake_cluster_say(model, 7005,
            scratch_printf("run_id:b\r\nmaster_repl_offset:5018\r\nmaster_replid2:%s\r\n"
                           "second_repl_offset:%d\r\n",
                cases[i].replid2, cases[i].second_offset));
        merge_at(41000);
        merge_at(47000);
        cr_expect_eq(
            fake_cluster_finding(model, "keys-lost") != NULL, cases[i].is_lost, "case %zu", i);
    }
}

/* An earlier slotctl has seen all nodes. Since then, 7001 and its replicas have become empty. */
static struct model_node *come_back(const char *info)
{
    teardown();
    setup();
    for (size_t i = 0; i < model->node_count; i++) {
        struct model_node *node = model->nodes[i];
        node->last_seen = (struct model_last_seen){ .wall = model->merged_wall - 300000,
            .run_id = "a",
            .keys = ALL,
            .replid = "old",
            .offset = 100,
            .first_slot = lost_keys_first_slot(node),
            .slots_crc = lost_keys_crc_slots(&node->slots),
            .slots = node->slot_count };
    }
    fake_cluster_say(model, 7001, scratch_printf("%s\r\nuptime_in_seconds:60\r\n", info));
    fake_cluster_say(model, 7004, "role:slave\r\n");
    fake_cluster_say(model, 7005, "role:slave\r\n");
    fake_cluster_set_saving(model, 7001, "", "no");
    return model->nodes[fake_cluster_find(model, 7001)];
}

static enum lost_keys_result compare(struct model_event *loss)
{
    return lost_keys_compare(
        model, fake_cluster_find(model, 7001), model->log.losses, model->log.loss_count, loss);
}

Test(console_lost_keys, between_two_runs_a_restart_without_data_is_a_loss)
{
    const char *restarted = "run_id:b\r\nrdb_last_load_keys_loaded:0";
    struct model_event loss;
    come_back(restarted);
    cr_assert_eq(compare(&loss), LOST_KEYS_LOST);
    cr_expect_not_null(
        strstr(loss.text, "shard A has lost 5,461 of 5,461 keys, unless"), "%s", loss.text);
    model_log_copy(&model->log, &loss);
    cr_expect_eq(compare(&loss), LOST_KEYS_NONE, "it is known");
    struct slot_set *slots = &come_back(restarted)->slots;
    slot_set_remove(slots, 5460);
    slot_set_add(slots, 9000);
    cr_expect(compare(&loss) == LOST_KEYS_LOST && strstr(loss.text, "had been migrated") != NULL);
    come_back("run_id:a\r\nrdb_last_load_keys_loaded:0");
    cr_expect_eq(compare(&loss), LOST_KEYS_NONE, "FLUSHALL");
    come_back("run_id:b\r\nrdb_last_load_keys_loaded:5461");
    cr_expect_eq(compare(&loss), LOST_KEYS_NONE, "FLUSHALL after a restart");
    come_back(restarted);
    fake_cluster_say(model, 7002, "run_id:a\r\n");
    cr_expect_eq(compare(&loss), LOST_KEYS_NONE, "FLUSHALL on all primaries before a restart");
    come_back(restarted);
    fake_cluster_set_saving(model, 7001, "3600 1", "no");
    cr_expect_eq(compare(&loss), LOST_KEYS_LOST, "its RDB file is gone");
    come_back("run_id:b\r\nmaster_replid2:old\r\nsecond_repl_offset:119");
    cr_expect_eq(compare(&loss), LOST_KEYS_NONE, "it has saved the result of FLUSHALL");
    come_back("run_id:b\r\nmaster_replid2:old\r\nsecond_repl_offset:50\r\ndb0:keys=9,expires=0");
    cr_expect_eq(compare(&loss), LOST_KEYS_LOST, "an old RDB file");
    cr_expect_eq(loss.severity, MODEL_BAD, "%s", loss.text);
    come_back(scratch_printf("%s\r\ndb0:keys=9000,expires=0", restarted));
    fake_cluster_say(
        model, 7005, "role:slave\r\nmaster_link_status:up\r\ndb0:keys=9000,expires=0\r\n");
    cr_expect_eq(compare(&loss), LOST_KEYS_LOST, "clients have written new keys");
    cr_expect_not_null(strstr(loss.text, "has lost 5,461 of 5,461 keys"), "%s", loss.text);
    come_back(restarted)->last_seen.expires = ALL;
    cr_expect_eq(compare(&loss), LOST_KEYS_NONE, "expiry");
    come_back(restarted);
    fake_cluster_say(model, 7002, "run_id:a\r\ndb0:keys=2000,expires=0\r\n");
    cr_expect_eq(compare(&loss), LOST_KEYS_LOST, "another shard has only shrunk");
    struct model_node *heir = come_back(scratch_printf("%s\r\ndb0:keys=9000,expires=0", restarted));
    model->nodes[fake_cluster_find(model, 7005)]->last_seen = heir->last_seen;
    heir->last_seen.slots = 0;
    fake_cluster_say(
        model, 7005, "role:slave\r\nmaster_link_status:up\r\ndb0:keys=9000,expires=0\r\n");
    cr_expect_eq(compare(&loss), LOST_KEYS_LOST, "a failover, a restart and new keys");
    come_back("run_id:b\r\nmaster_replid2:old\r\nsecond_repl_offset:50\r\ndb0:keys=9,expires=0");
    model->open = 1;
    cr_expect_eq(compare(&loss), LOST_KEYS_LOST, "a slot is open");
    heir = come_back(
        "run_id:b\r\nmaster_replid2:old\r\nsecond_repl_offset:50\r\ndb0:keys=5461,expires=0");
    heir->last_seen.unsaved_changes = 1;
    model->nodes[fake_cluster_find(model, 7005)]->last_seen = heir->last_seen;
    heir->last_seen.slots = 0;
    cr_expect_eq(compare(&loss), LOST_KEYS_LOST, "a failover, and a restart from an old file");
    come_back(restarted)->last_seen.keys = 6;
    cr_expect_eq(compare(&loss), LOST_KEYS_LOST, "a few streams");
    come_back("run_id:b\r\nmaster_replid2:old\r\nsecond_repl_offset:50\r\ndb0:keys=5461,expires=0")
        ->last_seen.unsaved_changes = 1;
    cr_expect(compare(&loss) == LOST_KEYS_LOST && strstr(loss.text, "an older RDB file") != NULL);
    for (int minutes = 1; minutes <= 1000; minutes *= 10) {
        struct model_node *node = come_back(scratch_printf("%s\r\nexpired_keys:0", restarted));
        node->last_seen.expires = ALL;
        node->last_seen.average_ttl = minutes * 60000L;
        cr_expect_eq(compare(&loss), minutes == 1 ? LOST_KEYS_NONE : LOST_KEYS_LOST);
    }
    come_back(restarted)->last_seen.slots *= 2;
    cr_expect_eq(compare(&loss), LOST_KEYS_LOST, "a large reshard");
    come_back(restarted);
    fake_cluster_say(model, 7005,
        "role:slave\r\nmaster_link_status:down\r\n"
        "master_link_down_since_seconds:1\r\ndb0:keys=5461,expires=0\r\n");
    cr_expect_eq(compare(&loss), LOST_KEYS_MISSING, "a replica may still take over");
}

/* 7004 was the primary when it was last seen, and 7001 has taken over. */
static void take_over(const char *info)
{
    struct model_node *successor = come_back(info);
    model->nodes[fake_cluster_find(model, 7004)]->last_seen = successor->last_seen;
    successor->last_seen = (struct model_last_seen){};
    fake_cluster_say(model, 7004, "run_id:c\r\nrole:slave\r\n");
}

Test(console_lost_keys, keys_from_an_append_only_file_that_was_disabled_are_not_lost, VARIANT_TEST)
{
    static const char info[] = "run_id:b\r\nrdb_last_load_keys_loaded:0\r\n%s\r\n"
                               "db0:keys=5461,expires=0";
    struct model_event loss;
    come_back(scratch_printf(info, "slotd_version:0.1.0\r\nloaded_offset:90000"));
    cr_expect_eq(compare(&loss), LOST_KEYS_NONE);
    come_back(scratch_printf(info, "redis_version:7.0.15"))->last_seen.saving = MODEL_SAVES_AOF;
    cr_assert_eq(compare(&loss), LOST_KEYS_LOST);
    cr_expect_not_null(strstr(loss.text, "unless they were loaded"), "%s", loss.text);
}

/* 7002 has the former slots of 7001, which has returned with others. */
Test(console_lost_keys, a_replaced_primary_that_returns_with_new_slots_is_named)
{
    struct model_event loss;
    struct model_node *node =
        come_back("run_id:b\r\nredis_version:8.6.2\r\n"
                  "rdb_last_load_keys_loaded:0\r\ntotal_net_repl_input_bytes:0");
    fake_cluster_say(
        model, 7002, "master_replid2:old\r\nsecond_repl_offset:101\r\ndb0:keys=5461,expires=0\r\n");
    model->nodes[fake_cluster_find(model, 7002)]->slot_count = 2 * node->slot_count + 1;
    cr_expect_eq(compare(&loss), LOST_KEYS_LOST, "7002 is a former replica that was reused");
    node->last_seen.is_remainder = true;
    cr_expect_eq(compare(&loss), LOST_KEYS_NONE, "it never lost these slots");
    node->last_seen.first_slot = 5461;
    cr_assert_eq(compare(&loss), LOST_KEYS_LOST);
    cr_expect(strstr(loss.text, "7001 had been replaced, but owns slots 0-5460"), "%s", loss.text);
}

Test(console_lost_keys, a_replaced_primary_that_takes_its_shard_back_without_a_sync_is_named)
{
    for (int received = 0; received < 2; received++) {
        struct model_event loss;
        come_back(scratch_printf("run_id:b\r\nredis_version:7.0.15\r\n"
                                 "rdb_last_load_keys_loaded:5461\r\ndb0:keys=5461,expires=0\r\n"
                                 "total_net_repl_input_bytes:%d",
                      received))
            ->last_seen.slots--;
        cr_expect_eq(compare(&loss), LOST_KEYS_NONE, "an ordinary restart");
        fake_cluster_say(model, 7004, "run_id:a\r\nrole:slave\r\n");
        model->nodes[fake_cluster_find(model, 7004)]->last_seen = (struct model_last_seen){
            .run_id = "a", .replid = "new", .replid2 = "old", .slots = 5460
        };
        cr_expect_eq(compare(&loss), received ? LOST_KEYS_NONE : LOST_KEYS_LOST);
    }
}

Test(console_lost_keys, the_target_of_a_failed_atomic_migration_may_claim_its_slots_later)
{
    struct model_event loss;
    struct model_node *target =
        come_back("run_id:b\r\nvalkey_version:9.1.0\r\ntotal_net_repl_input_bytes:0\r\n"
                  "rdb_last_load_keys_loaded:5461\r\ndb0:keys=5461,expires=0");
    strcpy(model->nodes[fake_cluster_find(model, 7002)]->figures.export_failure, "timeout");
    cr_expect_eq(compare(&loss), LOST_KEYS_NONE);
    target->last_seen.slots--;
    model->nodes[fake_cluster_find(model, 7002)]->figures.export_failed_slot = 5461;
    cr_expect_eq(compare(&loss), LOST_KEYS_NONE, "it has only the slots of earlier batches");
    model->nodes[fake_cluster_find(model, 7002)]->figures.export_failed_slot = 5460;
    cr_assert_eq(compare(&loss), LOST_KEYS_LOST);
    cr_expect(strstr(loss.text, "may have taken them from 7002"), "%s", loss.text);
    fake_cluster_say_keys(model, 7002, 16000, 5);
    fake_cluster_kill(model, 7003);
    const char *advice = fake_cluster_finding(model, "slots-not-served")->advice;
    cr_expect(strstr(advice, "If 7003 was its target, first copy the files"), "%s", advice);
    cr_expect(strstr(advice, "except perhaps for 7002"), "%s", advice);
}

Test(console_lost_keys, between_two_runs_a_takeover_without_data_is_a_loss)
{
    struct model_event loss;
    take_over("run_id:b\r\nuptime_in_seconds:1000");
    cr_assert_eq(compare(&loss), LOST_KEYS_LOST);
    cr_expect_not_null(strstr(loss.text, "7001 took over without them"), "%s", loss.text);
    take_over("run_id:b");
    cr_assert_eq(compare(&loss), LOST_KEYS_LOST);
    cr_expect_not_null(strstr(loss.text, "7001 took over or was restarted"), "%s", loss.text);
    take_over("run_id:b\r\nmaster_replid2:old\r\nsecond_repl_offset:101");
    cr_expect_eq(compare(&loss), LOST_KEYS_NONE, "FLUSHALL before or after a failover");
    take_over("run_id:b");
    model->nodes[fake_cluster_find(model, 7001)]->last_seen =
        (struct model_last_seen){ .wall = 1, .slots = 1 };
    cr_expect_eq(compare(&loss), LOST_KEYS_LOST, "it had other slots before 7004 replaced it");
    take_over("run_id:b\r\nloading:1");
    cr_expect_eq(lost_keys_compare(model, fake_cluster_find(model, 7004), NULL, 0, &loss),
        LOST_KEYS_UNDECIDED, "what the old primary had is kept for the comparison");
}

Test(console_lost_keys, no_keys_count_as_lost_while_the_primary_waits_for_a_loading_replica)
{
    static const char slotd[] = "slotd_version:0.1.0\r\n";
    struct model_event loss;
    struct model_node *primary = come_back(scratch_printf("%srun_id:b", slotd));
    outage_set_replica(model, 0, scratch_printf("%sloading:1", slotd));
    primary->says_ok = true;
    cr_expect_eq(compare(&loss), LOST_KEYS_LOST, "new keys would hide the loss");
    primary->says_ok = false;
    cr_expect_eq(compare(&loss), LOST_KEYS_MISSING);
    fake_cluster_say(model, 7001, "run_id:b\r\ndb0:keys=5461,expires=0\r\n");
    merge_at(40000);
    fake_cluster_say(model, 7001, scratch_printf("%srun_id:c\r\n", slotd));
    merge_at(41000);
    merge_at(51000);
    cr_expect_null(fake_cluster_finding(model, "keys-lost"));
    cr_expect_not_null(fake_cluster_finding(model, "keys-missing"));
    outage_set_replica(model, OLD, "redis_version:7.0.15\r\nloading:1");
    merge_at(57000);
    for (int i = 0; i < 2; i++) {
        const struct finding *finding =
            fake_cluster_finding(model, i ? "node-loading" : "keys-lost");
        cr_assert(finding != NULL && finding->severity == FINDING_PROBLEM);
        cr_expect_not_null(
            strstr(finding->advice, "copy the files of 7005"), "%s", finding->advice);
    }
}

Test(console_lost_keys, a_successor_that_lacks_a_database_has_lost_its_keys)
{
    struct model_event loss;
    take_over("run_id:b\r\nredis_version:7.0.15\r\nmaster_replid2:old\r\n"
              "second_repl_offset:101\r\ndb0:keys=5461,expires=0");
    cr_expect_eq(compare(&loss), LOST_KEYS_NONE);
    model->nodes[fake_cluster_find(model, 7004)]->last_seen.highest_database = 3;
    cr_assert_eq(compare(&loss), LOST_KEYS_LOST);
    cr_expect_not_null(strstr(loss.text, "lost the keys of database 3"), "%s", loss.text);
    come_back("run_id:b\r\nredis_version:7.0.15")->last_seen.highest_database = 3;
    cr_assert_eq(compare(&loss), LOST_KEYS_LOST);
    cr_expect(strstr(loss.text, "5,461 of 5,461 keys") && strstr(loss.text, "no database 3"), "%s",
        loss.text);
    outage_set_replica(model, ALL, "master_replid:old\r\nmaster_link_down_since_seconds:20");
    cr_expect_neq(compare(&loss), LOST_KEYS_LOST, "the replica still has all keys");
}

Test(console_lost_keys, the_keys_that_redis_has_loaded_beside_an_empty_primary_are_remembered)
{
    struct model_event loss;
    int replica = fake_cluster_find(model, 7005);
    fake_cluster_set_saving(model, 7001, "", "no");
    fake_cluster_say(model, 7001,
        "run_id:b\r\nrdb_last_load_keys_loaded:0\r\nrdb_changes_since_last_save:0\r\naof_enabled:"
        "0\r\n");
    outage_set_replica(model, OLD, "redis_version:7.0.15\r\nloading:1\r\naof_enabled:0");
    cr_expect_eq(
        lost_keys_find_slot_owner(model, replica), model->nodes[fake_cluster_find(model, 7001)]);
    cr_expect_eq(lost_keys_compare(model, replica, NULL, 0, &loss), LOST_KEYS_NONE);
    fake_cluster_set_saving(model, 7005, "", "yes");
    cr_expect_eq(lost_keys_find_slot_owner(model, replica), model->nodes[replica],
        "later commands may delete them");
}

/* 7004 was last seen while 7001 hung. Both still have the second ID of an earlier failover. */
Test(console_lost_keys, an_earlier_failover_does_not_turn_deletions_into_a_loss)
{
    struct model_event loss;
    take_over("run_id:b\r\nmaster_replid:old\r\nmaster_replid2:older\r\nsecond_repl_offset:51\r\n"
              "db0:keys=5000,expires=0");
    struct model_last_seen *seen = &model->nodes[fake_cluster_find(model, 7004)]->last_seen;
    strcpy(seen->replid2, "older");
    seen->is_replica = true;
    seen->offset = 1000000;
    seen->unsaved_changes = 1;
    cr_expect_eq(compare(&loss), LOST_KEYS_NONE, "%s", loss.text);
}

/* slotctl first ran while 7001 was down, or last saw it when it had no keys yet. */
static void come_back_unseen(const char *info, bool seen_empty)
{
    struct model_node *primary = come_back(info),
                      *replica = model->nodes[fake_cluster_find(model, 7004)];
    replica->last_seen = primary->last_seen;
    replica->last_seen.is_replica = true;
    primary->last_seen.wall--;
    primary->last_seen.keys = 0;
    if (!seen_empty)
        primary->last_seen = (struct model_last_seen){};
}

Test(console_lost_keys, the_keys_of_a_primary_that_was_down_are_counted_on_its_replica)
{
    struct model_event loss;
    for (int seen_empty = 0; seen_empty < 2; seen_empty++) {
        come_back_unseen("run_id:b\r\nrdb_last_load_keys_loaded:0", seen_empty);
        cr_assert_eq(compare(&loss), LOST_KEYS_LOST);
        cr_expect_not_null(strstr(loss.text, "7001 was restarted without"), "%s", loss.text);
        come_back_unseen("run_id:b\r\nrdb_last_load_keys_loaded:5461", seen_empty);
        cr_expect_eq(compare(&loss), LOST_KEYS_NONE, "FLUSHALL after a restart");
        come_back_unseen("run_id:b\r\nmaster_replid:old", seen_empty);
        cr_expect_eq(compare(&loss), LOST_KEYS_NONE, "FLUSHALL after a network fault");
        come_back_unseen("run_id:a\r\nmaster_replid2:new\r\nsecond_repl_offset:15", seen_empty);
        cr_expect_eq(compare(&loss), LOST_KEYS_LOST, "promoted after a sync with an empty node");
        come_back_unseen("run_id:a\r\nmaster_replid2:old\r\nsecond_repl_offset:101", seen_empty);
        cr_expect_eq(compare(&loss), LOST_KEYS_NONE, "FLUSHALL after a failover");
    }
}

Test(console_lost_keys, a_replica_does_not_hide_the_ttl_or_the_unsaved_writes_of_its_primary)
{
    fake_cluster_say(model, 7001,
        "rdb_changes_since_last_save:5\r\n"
        "db0:keys=5461,expires=5461,avg_ttl=999000\r\n");
    fake_cluster_silence(model, 7001);
    fake_cluster_silence(model, 7004);
    fake_cluster_say(model, 7005,
        "role:slave\r\nmaster_link_status:down\r\n"
        "master_link_down_since_seconds:1\r\nrdb_changes_since_last_save:0\r\n"
        "db0:keys=5461,expires=5461,avg_ttl=0\r\n");
    fake_cluster_update(model);
    struct model_last_seen seen = lost_keys_summarize(model, fake_cluster_find(model, 7005));
    cr_expect_eq(seen.average_ttl, 999000);
    cr_expect_gt(seen.unsaved_changes, 0);
}

Test(console_lost_keys, a_rollback_is_found_without_a_change_in_the_number_of_keys)
{
    static const char info[] =
        "run_id:b\r\naof_enabled:0\r\nmaster_replid2:%s\r\nsecond_repl_offset:50\r\n"
        "db0:keys=5461,expires=0";
    struct model_event loss;
    come_back(scratch_printf(info, "oldest"))->last_seen.unsaved_changes = 1;
    cr_expect_eq(compare(&loss), LOST_KEYS_LOST, "the file is from before two failovers");
    model->nodes[fake_cluster_find(model, 7001)]->figures.keys--;
    cr_expect_eq(compare(&loss), LOST_KEYS_LOST);
    cr_expect(strstr(loss.text, "It now has 5,460 keys instead of 5,461"), "%s", loss.text);
    come_back(scratch_printf(info, "old"))->last_seen.unsaved_changes = 1;
    cr_expect(compare(&loss) == LOST_KEYS_LOST && loss.severity == MODEL_BAD);
    struct model_figures *figures = &model->nodes[fake_cluster_find(model, 7001)]->figures;
    figures->loaded_keys = ALL + 55;
    cr_expect(compare(&loss) == LOST_KEYS_LOST && loss.severity == MODEL_NEUTRAL, "55 had moved");
    come_back_unseen(scratch_printf(info, "old"), true);
    struct model_last_seen *primary = &model->nodes[fake_cluster_find(model, 7001)]->last_seen;
    primary->keys = ALL;
    primary->offset = 49;
    model->nodes[fake_cluster_find(model, 7004)]->last_seen.unsaved_changes = 1;
    cr_expect_eq(compare(&loss), LOST_KEYS_LOST, "the writes were seen only on the replica");
}

/* slotctl first ran when 7001 was empty already, and 7004 had not synchronized with it yet. */
Test(console_lost_keys, the_end_of_a_last_copy_is_a_loss)
{
    struct model_event loss;
    come_back_unseen("run_id:b\r\nmaster_replid:new\r\nrdb_last_load_keys_loaded:0", true);
    struct model_node *primary = model->nodes[fake_cluster_find(model, 7001)];
    primary->last_seen.wall++;
    strcpy(primary->last_seen.run_id, "b");
    cr_assert_eq(compare(&loss), LOST_KEYS_LOST);
    cr_expect_not_null(strstr(loss.text, "no replica that answers"), "%s", loss.text);
    fake_cluster_say(model, 7004,
        "role:slave\r\nmaster_link_status:down\r\n"
        "master_link_down_since_seconds:70\r\nmaster_replid:old\r\ndb0:keys=5461,expires=0\r\n");
    fake_cluster_update(model);
    cr_expect_eq(lost_keys_find_slot_owner(model, fake_cluster_find(model, 7004)), primary);
    cr_expect_gt(lost_keys_summarize(model, fake_cluster_find(model, 7004)).unsaved_changes, 0);
    primary->figures.keys = 10;
    cr_expect(lost_keys_summarize(model, fake_cluster_find(model, 7001)).is_refilled);
    primary->figures.uptime = 100000;
    cr_expect_neq(lost_keys_find_slot_owner(model, fake_cluster_find(model, 7004)), primary,
        "without a restart, clients have deleted the keys");
}

Test(console_lost_keys, a_small_last_copy_does_not_hide_the_loss_of_its_primary)
{
    struct model_event loss;
    struct model_node *primary = come_back(
        "run_id:b\r\nmaster_replid:new\r\nrdb_last_load_keys_loaded:0\r\ndb0:keys=9000,expires=0");
    struct model_last_seen *copy = &model->nodes[fake_cluster_find(model, 7004)]->last_seen;
    *copy = primary->last_seen;
    copy->is_replica = true;
    copy->keys = 300;
    strcpy(copy->replid, "older");
    fake_cluster_say(model, 7004,
        "role:slave\r\nmaster_link_status:down\r\nmaster_replid:older\r\n"
        "master_link_down_since_seconds:70\r\ndb0:keys=300,expires=0\r\n");
    cr_assert_eq(compare(&loss), LOST_KEYS_LOST);
    cr_expect_not_null(strstr(loss.text, "5,461 of 5,461"), "%s", loss.text);
}

Test(console_lost_keys, the_election_of_a_last_copy_loses_the_new_keys_of_its_primary)
{
    struct model_event loss;
    take_over(
        "run_id:b\r\nmaster_replid2:older\r\nsecond_repl_offset:51\r\ndb0:keys=300,expires=0");
    struct model_last_seen *seen = &model->nodes[fake_cluster_find(model, 7001)]->last_seen;
    *seen = model->nodes[fake_cluster_find(model, 7004)]->last_seen;
    seen->is_replica = true;
    seen->keys = 300;
    strcpy(seen->run_id, "b");
    strcpy(seen->replid, "older");
    cr_expect_eq(compare(&loss), LOST_KEYS_LOST);
}

Test(console_lost_keys, the_file_of_another_shard_does_not_count_as_loaded)
{
    struct model_event loss;
    come_back("run_id:b\r\nredis_version:8.6.2\r\nrdb_last_load_keys_loaded:5400");
    cr_expect_eq(compare(&loss), LOST_KEYS_LOST);
}

/* A replica that is forgotten would lose its append-only file in the restart after a failover. */
Test(console_lost_keys, the_advice_to_save_covers_every_node_that_its_command_changes)
{
    for (int port = 7001; port <= 7005; port++) {
        fake_cluster_set_saving(model, port, "", "no");
        fake_cluster_say(
            model, port, "config_file:\r\nredis_version:7.0.15\r\ndb0:keys=5,expires=0\r\n");
    }
    fake_cluster_update(model);
    const char *advice = fake_cluster_finding(model, "nothing-saved")->advice;
    cr_expect(
        strstr(advice, "starts each primary and replica") && !strstr(advice, "--at"), "%s", advice);
    fake_cluster_say(
        model, 7005, "config_file:/a\r\nredis_version:7.0.15\r\ndb0:keys=5,expires=0\r\n");
    fake_cluster_update(model);
    advice = fake_cluster_finding(model, "nothing-saved")->advice;
    cr_expect(strstr(advice, "starts this node") && strstr(advice, "--at"), "%s", advice);
}

Test(console_lost_keys, keys_that_nobody_saves_are_a_warning)
{
    fake_cluster_silence(model, 7004);
    fake_cluster_silence(model, 7005);
    fake_cluster_set_saving(model, 7001, "", "no");
    fake_cluster_update(model);
    const struct finding *finding = fake_cluster_finding(model, "nothing-saved");
    cr_assert_not_null(finding);
    cr_expect_eq(finding->severity, FINDING_WARNING);
    cr_expect_not_null(strstr(finding->advice, "--rewrite --at "), "%s", finding->advice);
    cr_expect_not_null(strstr(finding->advice, "command line"), "%s", finding->advice);
    fake_cluster_say(model, 7001, "config_file:\r\ndb0:keys=5,expires=0\r\n");
    fake_cluster_update(model);
    finding = fake_cluster_finding(model, "nothing-saved");
    cr_expect_not_null(strstr(finding->advice, "add --appendonly yes"), "%s", finding->advice);
    setting_keep(&model->nodes[fake_cluster_find(model, 7001)]->settings, BYTES("maxmemory-policy"),
        BYTES("allkeys-lru"));
    fake_cluster_update(model);
    finding = fake_cluster_finding(model, "nothing-saved");
    cr_expect_eq(finding->severity, FINDING_WARNING, "without a limit, it evicts nothing");
    fake_cluster_say(model, 7001, "maxmemory:1000000000\r\ndb0:keys=5,expires=0\r\n");
    fake_cluster_update(model);
    cr_expect_eq(fake_cluster_finding(model, "nothing-saved")->severity, FINDING_NOTE);
    fake_cluster_set_saving(model, 7001, "", "yes");
    fake_cluster_update(model);
    cr_expect_null(fake_cluster_finding(model, "nothing-saved"));
}

Test(console_lost_keys, a_replica_that_is_refused_info_does_not_protect_unsaved_keys)
{
    fake_cluster_silence(model, 7004);
    fake_cluster_set_saving(model, 7001, "", "no");
    for (int is_refused = 0; is_refused < 2; is_refused++) {
        fake_cluster_say(model, 7005,
            scratch_printf("slotd_version:0.1.0\r\nrole:slave\r\nmaster_link_status:up\r\n"
                           "master_info_refused:%d\r\ndb0:keys=5461,expires=0\r\n",
                is_refused));
        fake_cluster_update(model);
        cr_expect_eq(fake_cluster_finding(model, "nothing-saved") != NULL, is_refused);
    }
}

Test(console_lost_keys, keys_that_await_their_first_snapshot_are_noted)
{
    fake_cluster_silence(model, 7004);
    fake_cluster_silence(model, 7005);
    fake_cluster_set_saving(model, 7001, "3600 1", "no");
    for (int i = 0; i < 3; i++) {
        fake_cluster_say(model, 7001,
            scratch_printf(
                "rdb_saves:%d\r\nrdb_last_load_keys_loaded:%d\r\ndb0:keys=5,expires=0\r\n", i == 1,
                i == 2));
        fake_cluster_update(model);
        cr_expect_eq(fake_cluster_finding(model, "no-snapshot") != NULL, i == 0);
    }
}

/* The offset comes from an increment, and the base may have been replaced. */
Test(console_lost_keys, the_offset_of_an_append_only_file_does_not_prove_its_keys)
{
    struct model_event loss;
    come_back("run_id:b\r\nloaded_replid:old\r\nloaded_offset:100");
    cr_expect_eq(compare(&loss), LOST_KEYS_LOST);
}

Test(console_lost_keys, a_primary_that_is_elected_again_has_not_been_refilled)
{
    struct model_event loss;
    come_back("run_id:a\r\nrdb_last_load_keys_loaded:0\r\nmaster_replid2:new\r\n"
              "second_repl_offset:101\r\nrepl_backlog_first_byte_offset:101\r\n"
              "master_repl_offset:100\r\ndb0:keys=5461,expires=0");
    cr_expect_eq(compare(&loss), LOST_KEYS_NONE, "%s", loss.text);
}

Test(console_lost_keys, two_failovers_are_not_called_a_restart)
{
    struct model_event loss;
    come_back("run_id:a\r\nmaster_replid:third\r\nmaster_replid2:second\r\nsecond_repl_offset:200");
    cr_assert_eq(compare(&loss), LOST_KEYS_LOST);
    cr_expect_not_null(strstr(loss.text, "has been a replica since"), "%s", loss.text);
}

Test(console_lost_keys, a_small_loss_is_reported_if_it_equals_the_unsaved_changes)
{
    struct model_event loss;
    for (int unsaved = 61; unsaved <= 62; unsaved++) {
        come_back("run_id:b\r\naof_enabled:0\r\nrdb_last_load_keys_loaded:5400\r\ndb0:keys=5400,"
                  "expires=0")
            ->last_seen.unsaved_changes = unsaved;
        cr_expect_eq(compare(&loss), unsaved == 61 ? LOST_KEYS_LOST : LOST_KEYS_NONE);
    }
}

Test(console_lost_keys, expiring_keys_are_counted_at_the_time_of_an_empty_restart)
{
    struct model_event loss;
    for (int hours = 5; hours <= 15; hours += 10) {
        struct model_node *node = come_back(
            "run_id:b\r\naof_enabled:0\r\nrdb_last_load_keys_loaded:0\r\nuptime_in_seconds:35990");
        node->last_seen.wall = model->merged_wall - 10 * 3600000L;
        node->last_seen.expires = node->last_seen.unsaved_changes = ALL;
        node->last_seen.average_ttl = hours * 3600000L;
        cr_expect_eq(compare(&loss), hours == 15 ? LOST_KEYS_LOST : LOST_KEYS_NONE);
    }
}

/* The successor's file may have been complete, and only have lacked what it had never received. */
Test(console_lost_keys, a_restart_after_a_failover_is_not_the_only_possible_cause)
{
    struct model_event loss;
    struct model_node *heir =
        come_back("run_id:b\r\nloaded_replid:old\r\nloaded_offset:31\r\ndb0:keys=5461,expires=0");
    cr_expect(compare(&loss) == LOST_KEYS_LOST && strstr(loss.text, "took over") == NULL, "%s",
        loss.text);
    model->nodes[fake_cluster_find(model, 7005)]->last_seen = heir->last_seen;
    heir->last_seen.slots = 0;
    cr_expect(compare(&loss) == LOST_KEYS_LOST && strstr(loss.text, "took over without") != NULL,
        "%s", loss.text);
}
