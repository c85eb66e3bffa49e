/* What the console advises for a lost primary, by what its nodes still have. No node runs:
 * tests/console/recovery.c kills real ones. */
#include "console/model/build.h"
#include "console/model/capacity.h"
#include "console/model/format.h"
#include "console/model/recovery_backup.h"
#include "console/model/recovery_text.h"
#include "console/operation/plan_failover.h"
#include "console/operation/plan_remove.h"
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

TestSuite(console_recovery, .init = setup, .fini = teardown);

Test(console_recovery, no_way_loses_what_a_node_still_has)
{
    enum { SERVERS = 3, DISKS = 4, COPIES = 4, DOWNS = 3 };
    for (int i = 0; i < SERVERS * DISKS * COPIES * DOWNS * 2; i++) {
        const struct outage_disk *disk = &outage_disks[i % DISKS];
        const struct outage_copy *copy = &outage_copies[i / DISKS % COPIES];
        int rest = i / DISKS / COPIES;
        outage_lose_primary(&model, outage_servers[rest % SERVERS], disk, copy,
            1 + rest / SERVERS % DOWNS, rest >= SERVERS * DOWNS);
        outage_expect_no_loss(model, disk, copy);
    }
}

/* Sets of keys, as bits. */
enum { EARLY = 1, LATER = 2, LAST = 4, DIVERGED = 8, UNSENT = 16, UNSEEN = 32 };

static const struct replica_state {
    const char *replid;
    int keys, offset, down_for;
    unsigned has;
    enum model_contact contact;
    bool has_moved;
} replica_states[] = {
    { "own", ALL, 100, 20, EARLY | LATER | LAST, MODEL_ANSWERED, false },
    { "own", OLD, 30, 900, EARLY, MODEL_ANSWERED, false },
    { "older", OLD, 30, -1, EARLY | DIVERGED, MODEL_ANSWERED, false },
    { "none", 0, 0, -1, 0, MODEL_ANSWERED, false },
    { "own", FILE_KEYS, 60, 20, EARLY | LATER, MODEL_PORT_CLOSED, false },
    { "own", FILE_KEYS, 60, 20, EARLY | LATER, MODEL_NO_CONNECTION, false },
    { "own", FILE_KEYS, 60, 20, EARLY | LATER, MODEL_NO_ANSWER, false },
    { "own", FILE_KEYS, 60, 20, EARLY | LATER, MODEL_ANSWERED, true },
    { "own", FILE_KEYS, 60, 20, EARLY | LATER, MODEL_PORT_CLOSED, true },
    { "own", ALL, 0, -1, EARLY | LATER | LAST | UNSEEN, MODEL_ANSWERED, true }, /* slotd */
    /* It has received writes since the last poll, which its sibling may lack. */
    { "own", ALL, 100, 20, EARLY | LATER | LAST | UNSEEN, MODEL_PORT_CLOSED, false },
};

/* Loses 7001, and puts 7004 and 7005 into these states. */
static const char *advice_for_shard(
    const struct outage_disk *disk, const struct replica_state *states[2])
{
    teardown();
    setup();
    fake_cluster_say(
        model, 7001, "master_replid:own\r\nmaster_repl_offset:100\r\ndb0:keys=5461,expires=0\r\n");
    fake_cluster_set_saving(model, 7001, disk->save, disk->appendonly);
    for (int r = 0; r < 2; r++) {
        fake_cluster_say(model, 7004 + r,
            scratch_printf("role:slave\r\nmaster_link_status:down\r\nmaster_replid:%s\r\n"
                           "master_link_down_since_seconds:%d\r\nslave_repl_offset:%d\r\n"
                           "db0:keys=%d,expires=0\r\n",
                states[r]->replid, states[r]->down_for, states[r]->offset, states[r]->keys));
        fake_cluster_set_saving(model, 7004 + r, "", "yes");
        if (states[r]->contact != MODEL_ANSWERED)
            fake_cluster_silence(model, 7004 + r);
    }
    fake_cluster_silence(model, 7001);
    for (int r = 0; r < 2; r++) {
        struct model_node *node = model->nodes[fake_cluster_find(model, 7004 + r)],
                          *other = model->nodes[fake_cluster_find(model, 7002)];
        node->contact = states[r]->contact;
        node->no_failover = true;
        node->primary = states[r]->has_moved ? other->id : node->primary;
        node->shard = states[r]->has_moved ? other->shard : node->shard;
    }
    findings_update(model, model->merged_at, model->merged_wall);
    return fake_cluster_finding(model, "slots-not-served")->advice;
}

/* The keys that remain of a replica: those of a backup, or of the node that takes over. */
static unsigned count_kept(const char *advice, int port, const struct replica_state *state)
{
    bool takes_over =
        strstr(outage_way_of(advice), scratch_printf("let %d take over", port)) != NULL;
    return outage_is_backed_up(advice, port) || takes_over ? state->has : 0;
}

Test(console_recovery, every_copy_in_a_shard_survives_or_is_backed_up)
{
    enum { STATES = sizeof replica_states / sizeof *replica_states, DISKS = 3 };
    for (int i = 0; i < DISKS * STATES * STATES; i++) {
        const struct outage_disk *disk = &outage_disks[i % DISKS];
        const struct replica_state *states[] = { &replica_states[i / DISKS % STATES],
            &replica_states[i / DISKS / STATES] };
        const char *advice = advice_for_shard(disk, states);
        bool has_aof = disk->keys == ALL;
        unsigned saved = disk->keys > 0 ? EARLY | UNSENT : 0,
                 kept = count_kept(advice, 7004, states[0]) | count_kept(advice, 7005, states[1]);
        if (outage_is_backed_up(advice, 7001) ||
            outage_starts_primary(outage_way_of(advice), has_aof))
            kept |= saved;
        cr_expect_eq(kept, saved | states[0]->has | states[1]->has, "%d: %s", i, advice);
    }
}

Test(console_recovery, the_advice_has_versions_and_the_age_of_the_rdb_file)
{
    outage_lose_primary(&model, outage_servers[2], &outage_disks[2], &outage_copies[3], 1, true);
    const char *advice = fake_cluster_finding(model, "slots-not-served")->advice;
    cr_expect_not_null(strstr(advice, "7005 has 0 of 5,461 keys, and its redis 6.2.0 may be unable "
                                      "to read data from valkey 9.1.0"),
        "%s", advice);

    outage_lose_primary(&model, outage_servers[1], &outage_disks[1], &outage_copies[0], 1, true);
    struct model_figures *figures = &model->nodes[fake_cluster_find(model, 7001)]->figures;
    figures->clock_us = 1700000200000000;
    figures->saved_at = 1700000000;
    figures->unsaved_changes = 1461;
    findings_update(model, model->merged_at, model->merged_wall);
    advice = fake_cluster_finding(model, "slots-not-served")->advice;
    cr_expect_not_null(
        strstr(advice, "is missing the last 3 min 20 s (changes: 1,461)"), "%s", advice);
}

/* The primary may have saved new values of all keys since, above all at a shutdown. */
Test(console_recovery, the_advice_says_how_old_the_copy_of_a_disconnected_replica_is)
{
    outage_lose_primary(&model, outage_servers[1], &outage_disks[1],
        &(struct outage_copy){ .keys = ALL, .down_for = 900 }, 1, true);
    const char *advice = fake_cluster_finding(model, "slots-not-served")->advice;
    struct format since;
    format_day_clock(&since, model->merged_wall - 900000, model->merged_wall);
    cr_expect_eq(strstr(advice,
                     scratch_printf("if 7001 began its last successful save after %s", since.text)),
        outage_way_of(advice), "%s", advice);
    cr_expect_not_null(strstr(advice, "keys, but has been disconnected for 15 min"), "%s", advice);
    int primary = fake_cluster_find(model, 7001);
    struct recovery recovery = recovery_find(model, primary, MODEL_NOBODY);
    struct finding_text other = recovery_describe_alternative(model, primary, &recovery);
    cr_expect_not_null(
        strstr(other.text, "unless its last successful save began after"), "%s", other.text);
    strcpy(model->nodes[primary]->figures.replid, "restarted");
    cr_expect_not(recovery_find(model, primary, MODEL_NOBODY).file_may_be_newer);
    outage_lose_primary(&model, outage_servers[1], &outage_disks[1],
        &(struct outage_copy){ .keys = ALL, .down_for = -1 }, 1, true);
    advice = fake_cluster_finding(model, "slots-not-served")->advice;
    cr_expect_not_null(strstr(advice, "has not been connected since its start"), "%s", advice);
    cr_expect_eq(strstr(advice, "if 7001 began its last successful save after 7005 had stopped"),
        outage_way_of(advice), "%s", advice);
}

/* The replica was stalled, so it noticed the lost connection only when its primary was down. */
Test(console_recovery, the_file_of_a_primary_may_be_newer_than_a_lagging_replica)
{
    for (int unsaved = 0; unsaved <= 1; unsaved++) {
        outage_lose_primary(&model, outage_servers[1], &outage_disks[1],
            &(struct outage_copy){ .keys = OLD }, 2, true);
        int primary = fake_cluster_find(model, 7001);
        struct model_figures *its = &model->nodes[primary]->figures,
                             *own = &model->nodes[fake_cluster_find(model, 7005)]->figures;
        strcpy(its->replid, "history");
        strcpy(own->replid, "history");
        own->offset = 100;
        its->offset = 100000;
        its->unsaved_changes = unsaved;
        outage_expect_advice(model, "slots-not-served",
            unsaved > 0 ? "history, and a repl-offset of at least 100 "
                        : "if 7001 still has its RDB file");
        struct recovery recovery = recovery_find(model, primary, MODEL_NOBODY);
        struct finding_text other = recovery_describe_alternative(model, primary, &recovery);
        cr_expect(
            strstr(other.text, unsaved > 0 ? "start that node instead" : "keys and start 7001"),
            "%s", other.text);
        outage_expect_advice(model, "slots-not-served", "start it again: its RDB file");
        its->aof = MODEL_AOF_INCOMPLETE;
        outage_expect_advice(model, "slots-not-served", "start it again with appendonly no: ");
    }
}

/* The replica is at the primary's offset, or ahead by a PING or a write, but lacks keys. */
Test(console_recovery, the_file_of_a_primary_may_have_more_than_an_incomplete_replica)
{
    static const struct {
        int unsaved, lead;
        const char *condition;
    } cases[] = { { 0, 0, "if 7001 still has its RDB file" },
        { 0, 14, "a repl-offset of at least 1014 " }, { 0, 33, "a repl-offset of at least 1033 " },
        { 1, 0, "a repl-offset of at least 1000 " } };
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        outage_lose_primary(&model, outage_servers[1], &outage_disks[1],
            &(struct outage_copy){ .keys = OLD }, 2, true);
        struct model_figures *its = &model->nodes[fake_cluster_find(model, 7001)]->figures,
                             *own = &model->nodes[fake_cluster_find(model, 7005)]->figures;
        strcpy(its->replid, "history");
        strcpy(own->replid, "history");
        its->offset = 1000;
        own->offset = 1000 + cases[i].lead;
        its->unsaved_changes = cases[i].unsaved;
        outage_expect_advice(model, "slots-not-served", cases[i].condition);
        outage_expect_advice(model, "slots-not-served", "after a failover back to 7001");
    }
}

/* The last writes can have the length of some PINGs. */
Test(console_recovery, a_file_is_not_called_newer_than_a_replica_with_more_keys)
{
    outage_lose_primary(
        &model, outage_servers[1], &outage_disks[1], &(struct outage_copy){ .keys = ALL }, 2, true);
    int primary = fake_cluster_find(model, 7001), replica = fake_cluster_find(model, 7005);
    struct model_figures *its = &model->nodes[primary]->figures,
                         *own = &model->nodes[replica]->figures;
    strcpy(its->replid, "history");
    strcpy(own->replid, "history");
    its->unsaved_changes = 0;
    own->offset = its->offset + 588;
    own->keys += 11;
    own->has_rejected = true;
    cr_expect_not(recovery_find(model, primary, replica).has_saved_more);
}

Test(console_recovery, a_slotd_replica_that_has_evicted_keys_is_outdated_whatever_its_settings)
{
    outage_lose_primary(
        &model, outage_servers[0], &outage_disks[1], &(struct outage_copy){ .keys = ALL }, 2, true);
    int primary = fake_cluster_find(model, 7001), replica = fake_cluster_find(model, 7005);
    cr_expect_eq(recovery_find(model, primary, replica).copy, RECOVERY_FULL_COPY);
    model->nodes[replica]->figures.evicted_as_replica = 200;
    cr_expect_eq(recovery_find(model, primary, replica).copy, RECOVERY_OLD_COPY);
}

Test(console_recovery, a_replica_that_has_rejected_writes_is_outdated_whatever_its_keys)
{
    outage_lose_primary(
        &model, outage_servers[1], &outage_disks[1], &(struct outage_copy){ .keys = ALL }, 2, true);
    int primary = fake_cluster_find(model, 7001), replica = fake_cluster_find(model, 7005);
    cr_expect_eq(recovery_find(model, primary, replica).copy, RECOVERY_FULL_COPY);
    model->nodes[replica]->figures.has_rejected = true;
    struct recovery recovery = recovery_find(model, primary, replica);
    cr_expect_eq(recovery.copy, RECOVERY_OLD_COPY);
    cr_expect(recovery.needs_consent && recovery.file_may_be_newer);
}

Test(console_recovery, a_restarted_former_primary_may_be_older_than_the_file_of_its_successor)
{
    outage_lose_primary(&model, outage_servers[1], &outage_disks[1],
        &(struct outage_copy){ .keys = ALL, .down_for = -1 }, 1, true);
    int primary = fake_cluster_find(model, 7001);
    strcpy(model->nodes[primary]->figures.replid, "promoted");
    cr_expect(recovery_find(model, primary, MODEL_NOBODY).file_may_be_newer);
    model->nodes[primary]->figures.keys = 0;
    cr_expect_not(recovery_find(model, primary, MODEL_NOBODY).file_may_be_newer);
}

Test(console_recovery, plans_warn_against_killing_a_primary_that_hangs)
{
    outage_lose_primary(&model, outage_servers[1], &outage_disks[1],
        &(struct outage_copy){ .keys = ALL, .down_for = -1 }, 1, true);
    int primary = fake_cluster_find(model, 7001);
    model->nodes[primary]->contact = MODEL_NO_ANSWER;
    struct recovery recovery = recovery_find(model, primary, MODEL_NOBODY);
    struct finding_text advice = recovery_describe_alternative(model, primary, &recovery);
    cr_expect_eq(strstr(advice.text, "don't kill 7001"), advice.text, "%s", advice.text);
}

/* `check` is run ten minutes after the primary has failed. */
Test(console_recovery, the_other_nodes_tell_since_when_a_primary_is_lost)
{
    int primary = fake_cluster_find(model, 7001);
    outage_lose_primary(&model, outage_servers[1], &outage_disks[0],
        &(struct outage_copy){ .keys = ALL, .down_for = 600 }, 2, false);
    model->nodes[primary]->heard_at = 0;
    model->merged_wall = 1700000000000 + 600000;
    cr_expect_eq(recovery_find(model, primary, MODEL_NOBODY).copy, RECOVERY_FULL_COPY);
    model->nodes[fake_cluster_find(model, 7003)]->view.lines[0].pong_received += 500000;
    cr_expect_eq(recovery_find(model, primary, MODEL_NOBODY).copy, RECOVERY_OLD_COPY);
    model->nodes[fake_cluster_find(model, 7003)]->figures.uptime = 100; /* that was its start */
    cr_expect_eq(recovery_find(model, primary, MODEL_NOBODY).copy, RECOVERY_FULL_COPY);
}

/* Nothing else has the keys, so `fix` needs no permission to lose any. */
Test(console_recovery, fix_lets_the_only_copy_take_over)
{
    fake_cluster_set_saving(model, 7001, "", "no");
    fake_cluster_say(model, 7004, "slotd_version:0.1.0\r\nrole:slave\r\n");
    fake_cluster_set_saving(model, 7004, "", "no");
    fake_cluster_silence(model, 7004);
    fake_cluster_silence(model, 7002);
    fake_cluster_silence(model, 7001);
    outage_set_replica(model, ALL, "master_link_down_since_seconds:20");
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

Test(console_recovery, a_slotd_replica_that_only_has_loaded_its_keys_needs_a_takeover)
{
    struct plan plan;
    struct error error;
    outage_lose_primary(&model, outage_servers[0], &outage_disks[0],
        &(struct outage_copy){ .keys = OLD, .down_for = -1 }, 1, true);
    model->nodes[fake_cluster_find(model, 7005)]->figures.offset = 0;
    const struct finding *finding = fake_cluster_finding(model, "slots-not-served");
    cr_assert(plan_repair(model, finding, &(struct plan_loss){ finding->slots }, &plan, &error),
        "%s", error.text);
    cr_expect_eq(plan.mode, PLAN_FAILOVER_TAKEOVER);
    plan_free(&plan);
}

Test(console_recovery, a_replica_without_data_takes_over_only_if_the_loss_is_accepted)
{
    fake_cluster_set_saving(model, 7001, "", "yes");
    fake_cluster_silence(model, 7004);
    fake_cluster_silence(model, 7001);
    outage_set_replica(model, 0, "master_link_down_since_seconds:-1");
    fake_cluster_update(model);
    const struct finding *finding = fake_cluster_finding(model, "slots-not-served");
    struct plan plan;
    struct error error;
    int replica = fake_cluster_find(model, 7005);
    cr_expect_eq(
        strncmp(outage_way_of(finding->advice), "start 7001 again", 16), 0, "%s", finding->advice);
    cr_expect_not(plan_failover(model, replica, PLAN_FAILOVER_TAKEOVER, &plan, &error));
    cr_expect(strstr(error.text, "7005 has 0 of 5,461 keys") != NULL, "%s", error.text);
    cr_expect_not(plan_repair(model, finding, NULL, &plan, &error));
    cr_expect(strstr(error.text, "7005 has 0 of 5,461 keys") != NULL, "%s", error.text);
    cr_assert(plan_repair(model, finding, &(struct plan_loss){ finding->slots }, &plan, &error),
        "%s", error.text);
    cr_expect(strstr(plan.notes, "7005 has 0 of 5,461 keys") && !strstr(plan.notes, "last writes"),
        "%s", plan.notes);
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
    fake_cluster_set_saving(model, 7001, "", "no");
    fake_cluster_say(
        model, 7002, "role:master\r\nmaster_replid:other\r\nmaster_repl_offset:9000\r\n");
    fake_cluster_say(model, 7004, scratch_printf(replica, "own", 99));
    fake_cluster_say(model, 7005, scratch_printf(replica, "other", 9000));
    fake_cluster_silence(model, 7001);
    struct recovery recovery = recovery_find(model, primary, MODEL_NOBODY);
    cr_expect_eq(recovery.replica, fake_cluster_find(model, 7004));
    cr_expect_eq(recovery.copy, RECOVERY_FULL_COPY);

    fake_cluster_say(model, 7004, scratch_printf(replica, "other", 9001));
    recovery = recovery_find(model, primary, MODEL_NOBODY);
    cr_expect_eq(recovery.copy, RECOVERY_NO_COPY);
    struct finding_text loss = recovery_describe_loss(model, primary, &recovery);
    cr_expect_str_eq(loss.text, "7004 still has the keys of another shard, because it has not "
                                "synchronized yet; the keys of 7001 would be lost");

    model->nodes[recovery.replica]->figures.link_up = true;
    model->nodes[primary]->contact = MODEL_OTHER_NODE;
    cr_expect_eq(recovery_find(model, primary, recovery.replica).copy, RECOVERY_NO_COPY);
}

Test(console_recovery, keys_outside_the_slots_of_a_shard_may_still_be_its_own)
{
    struct model_node *replica = model->nodes[fake_cluster_find(model, 7005)],
                      *other = model->nodes[fake_cluster_find(model, 7002)];
    outage_set_replica(model, ALL, "master_replid:old");
    replica->has_foreign_keys = true;
    cr_expect(model_has_other_data(model, replica));
    model->open = 1;
    model->slots[6000].migrating_to = fake_cluster_find(model, 7001);
    cr_expect_not(model_has_other_data(model, replica), "its primary is importing a slot");
    model->open = 0;
    fake_cluster_say(model, 7001, "master_replid:old");
    cr_expect_not(model_has_other_data(model, replica), "its primary has given slots away");
    other->figures_at = 0;
    other->last_seen = (struct model_last_seen){ .replid = "old", .slots = 1 };
    cr_expect(model_has_other_data(model, replica), "an earlier run has seen its former primary");
    other->last_seen.slots = 0;
    cr_expect_not(model_has_other_data(model, replica), "that node was its sibling then");
}

Test(console_recovery, the_keys_of_a_replica_are_saved_while_its_primary_is_loading)
{
    struct plan plan;
    struct error error;
    fake_cluster_silence(model, 7004);
    outage_set_replica(model, ALL, "redis_version:8.0.2\r\nmaster_link_down_since_seconds:20");
    fake_cluster_say(model, 7001, "redis_version:8.0.2\r\nloading:1\r\n");
    fake_cluster_update(model);
    const char *advice = fake_cluster_finding(model, "slots-not-served")->advice;
    cr_expect(strstr(advice, "first run SAVE on 7005") == advice && strstr(advice, "Then wait"),
        "%s", advice);
    cr_assert(plan_failover_lossy(model, fake_cluster_find(model, 7005), PLAN_FAILOVER_TAKEOVER,
                  RECOVERY_OLD_COPY, &plan, &error),
        "%s", error.text);
    cr_expect_null(strstr(plan.notes, "nothing would be lost"), "%s", plan.notes);
    plan_free(&plan);
}

Test(console_recovery, a_replica_that_is_loading_is_not_judged_by_the_keys_that_it_has_so_far)
{
    fake_cluster_silence(model, 7004);
    outage_set_replica(model, OLD, "master_link_down_since_seconds:20\r\nloading:1");
    fake_cluster_kill(model, 7001);
    fake_cluster_update(model);
    const char *advice = fake_cluster_finding(model, "slots-not-served")->advice;
    cr_expect(strstr(advice, "first copy the files of 7004") == advice &&
                  strstr(advice, "Then copy the files of 7001") &&
                  strstr(advice, "start 7001 now") &&
                  strstr(advice, "Otherwise, copy the files of 7005 now"),
        "%s", advice);
    model->nodes[fake_cluster_find(model, 7001)]->contact = MODEL_NO_ANSWER;
    fake_cluster_update(model);
    advice = fake_cluster_finding(model, "slots-not-served")->advice;
    cr_expect(strstr(advice, "Then don't kill 7001 if it only hangs") != NULL, "%s", advice);
    struct plan plan;
    struct error error;
    cr_expect_not(plan_failover_lossy(model, fake_cluster_find(model, 7005), PLAN_FAILOVER_TAKEOVER,
        RECOVERY_NO_COPY, &plan, &error));
    cr_expect_not_null(strstr(error.text, "7005 is loading"), "%s", error.text);
}

Test(console_recovery, a_replica_is_outdated_if_a_sibling_has_already_loaded_more_keys)
{
    struct plan plan;
    struct error error;
    int primary = fake_cluster_find(model, 7001), replica = fake_cluster_find(model, 7005);
    outage_set_replica(model, ALL, "master_link_down_since_seconds:0");
    fake_cluster_kill(model, 7001);
    fake_cluster_say(model, 7004, "role:slave\r\nloading:1\r\ndb0:keys=10,expires=0\r\n");
    fake_cluster_update(model);
    cr_expect_eq(recovery_find(model, primary, replica).copy, RECOVERY_FULL_COPY);
    cr_expect_not(plan_failover(model, replica, PLAN_FAILOVER_FORCE, &plan, &error));
    cr_expect_not_null(strstr(error.text, "7004 is still loading"), "%s", error.text);
    fake_cluster_say(model, 7004, "role:slave\r\nloading:1\r\ndb0:keys=9000,expires=0\r\n");
    cr_expect_eq(recovery_find(model, primary, replica).copy, RECOVERY_OLD_COPY);
    fake_cluster_update(model);
    const char *advice = fake_cluster_finding(model, "slots-not-served")->advice;
    cr_expect_not_null(strstr(advice, "first run SAVE on 7005"), "%s", advice);
}

Test(console_recovery, a_last_copy_is_protected_while_it_is_still_loading)
{
    struct plan plan;
    struct error error;
    int replica = fake_cluster_find(model, 7005);
    outage_set_replica(model, 0, "loading:1\r\nuptime_in_seconds:5");
    fake_cluster_say(model, 7001, "uptime_in_seconds:900\r\ndb0:keys=5461,expires=0\r\n");
    cr_expect_not(recovery_may_load_last_copy(model, replica), "an ordinary restart of a replica");
    fake_cluster_say(model, 7001, "uptime_in_seconds:60\r\ndb0:keys=5461,expires=0\r\n");
    cr_expect_eq(recovery_judge_loading(model, replica), RECOVERY_POSSIBLE, "both have restarted");
    outage_set_replica(model, 0,
        "loading:1\r\nuptime_in_seconds:60\r\nloading_start_time:1700000000\r\nserver_time_"
        "usec:1700000005000000");
    cr_expect_not(recovery_may_load_last_copy(model, replica), "an ordinary full sync");
    outage_set_replica(model, 0, "loading:1\r\nuptime_in_seconds:5");
    fake_cluster_say(model, 7001, "uptime_in_seconds:6\r\n");
    fake_cluster_update(model);
    cr_expect_not(plan_remove(model, replica, false, &plan, &error));
    cr_expect(strstr(error.text, "7005 is still loading") && strstr(error.text, "copy the files"),
        "%s", error.text);
    outage_set_replica(model, 0, "slotd_version:0.1.0\r\nloading:1");
    cr_expect_not(plan_remove(model, replica, false, &plan, &error));
    cr_expect_not_null(strstr(error.text, "wait until 7005"), "%s", error.text);
    fake_cluster_kill(model, 7001);
    fake_cluster_update(model);
    model->nodes[fake_cluster_find(model, 7001)]->slot_count = 0;
    cr_expect(recovery_may_load_last_copy(model, replica), "a sibling has been elected meanwhile");
    cr_expect_not(plan_remove(model, replica, false, &plan, &error));
}

Test(console_recovery, an_outdated_last_copy_waits_for_a_sibling_that_is_loading)
{
    struct plan plan;
    struct error error;
    fake_cluster_say(model, 7001, "master_replid:new\r\nuptime_in_seconds:5\r\n");
    fake_cluster_say(model, 7004, "role:slave\r\nloading:1\r\ndb0:keys=10,expires=0\r\n");
    outage_set_replica(model, OLD, "master_replid:old\r\nmaster_link_down_since_seconds:900");
    fake_cluster_update(model);
    const char *advice = fake_cluster_finding(model, "last-copy")->advice;
    cr_expect(strstr(advice, "wait until 7004 has loaded") && !strstr(advice, "--takeover"), "%s",
        advice);
    cr_expect_not(plan_failover(
        model, fake_cluster_find(model, 7005), PLAN_FAILOVER_TAKEOVER, &plan, &error));
    cr_expect_not_null(strstr(error.text, "7004 is still loading"), "%s", error.text);
}

Test(console_recovery, a_restart_for_more_databases_begins_with_a_backup)
{
    int source = fake_cluster_find(model, 7001);
    fake_cluster_say(model, 7001, "db3:keys=1,expires=0\r\n");
    fake_cluster_say(model, 7002, "redis_version:7.0.15\r\ndb0:keys=101,expires=0\r\n");
    outage_set_replica(model, ALL, "redis_version:7.0.15\r\nmaster_link_down_since_seconds:20");
    struct finding_text advice = capacity_advise(model, fake_cluster_find(model, 7002), source);
    cr_expect(strstr(advice.text, "run slotctl backup") == advice.text &&
                  strstr(advice.text, "can lose its 101 keys"),
        "%s", advice.text);
    advice = capacity_advise(model, fake_cluster_find(model, 7005), source);
    cr_expect(strstr(advice.text, "first run SAVE") && strstr(advice.text, "all keys again"), "%s",
        advice.text);
}

/* 7005 has moved to the shard of 7002, and 7004 saves nothing. */
static void lose_after_a_move(const char *primary, const char *former)
{
    struct model_node *node = model->nodes[fake_cluster_find(model, 7005)];
    fake_cluster_say(model, 7001, primary);
    fake_cluster_say(
        model, 7002, "role:master\r\nmaster_replid:other\r\ndb0:keys=5461,expires=0\r\n");
    fake_cluster_say(model, 7004, "slotd_version:0.1.0\r\nrole:slave\r\n");
    fake_cluster_set_saving(model, 7001, "", "no");
    fake_cluster_set_saving(model, 7004, "", "no");
    outage_set_replica(model, ALL, former);
    fake_cluster_silence(model, 7004);
    fake_cluster_silence(model, 7001);
    node->primary = model->nodes[fake_cluster_find(model, 7002)]->id;
    node->shard = model->nodes[fake_cluster_find(model, 7002)]->shard;
}

Test(console_recovery, a_former_replica_with_the_keys_is_named)
{
    lose_after_a_move("master_replid:own", "master_replid:own");
    outage_expect_recovery_advice(model, "run SAVE on 7005", true);
    cr_expect(recovery_risks_sync(model, fake_cluster_find(model, 7005)));
    lose_after_a_move("role:master", "master_replid:own");
    outage_expect_recovery_advice(model, "run SAVE on 7005", true);
    for (int end = 50; end <= 100; end += 50) { /* its former primary is back, from an RDB file */
        fake_cluster_say(
            model, 7003, scratch_printf("master_replid2:own\r\nsecond_repl_offset:%d\r\n", end));
        cr_expect_eq(recovery_has_orphaned_keys(model, fake_cluster_find(model, 7005)), end < 100);
    }
    fake_cluster_say(model, 7005,
        "role:slave\r\nmaster_replid:own\r\nslave_repl_offset:1\r\n"
        "master_repl_offset:500\r\ndb0:keys=5461,expires=0\r\n");
    cr_expect(recovery_has_orphaned_keys(model, fake_cluster_find(model, 7005)), "Valkey");
    lose_after_a_move("master_replid:own", "master_replid:other");
    outage_expect_recovery_advice(model, "7005", false);
    lose_after_a_move("master_replid:own",
        "master_replid:other\r\nlast_copy_replid:own\r\nlast_copy_file:saved.rdb");
    outage_expect_recovery_advice(model, "7005 (saved.rdb", true);
}

static const char *advice_after(enum model_contact contact_7004)
{
    model->nodes[fake_cluster_find(model, 7004)]->contact = contact_7004;
    findings_update(model, model->merged_at, model->merged_wall);
    return fake_cluster_finding(model, "slots-not-served")->advice;
}

/* 7001 has taken over from 7004, which isn't back yet, and has then failed itself. */
Test(console_recovery, a_former_primary_may_have_the_keys)
{
    fake_cluster_silence(model, 7004);
    fake_cluster_silence(model, 7001);
    outage_set_replica(model, 0, "master_link_down_since_seconds:-1");
    struct model_node *former = model->nodes[fake_cluster_find(model, 7004)];
    former->replica = false;
    former->primary = (struct node_id){ "" };
    const char *advice = advice_after(MODEL_PORT_CLOSED);
    cr_expect(strstr(advice, "7004") && !strstr(advice, "no other node"), "%s", advice);
    advice = advice_after(MODEL_NO_ANSWER);
    cr_expect_not_null(strstr(advice, "check the process of 7004"), "%s", advice);
    former->shard = -1;
    former->figures_at = 0;
    advice = advice_after(MODEL_PORT_CLOSED);
    cr_expect(strstr(advice, "7004") && !strstr(advice, "no other node"), "%s", advice);
    outage_expect_guard(
        model, (struct guard_request){ GUARD_DISCARD, 7004 }, "may have the only copy");
    cr_expect_eq(recovery_find(model, fake_cluster_find(model, 7001), MODEL_NOBODY).lost_replica,
        fake_cluster_find(model, 7004));
    outage_set_replica(model, OLD, "master_link_down_since_seconds:900");
    advice = advice_after(MODEL_NO_ANSWER);
    cr_expect_null(strstr(advice, "7004"), "it may be an empty node: %s", advice);
}

Test(console_recovery, a_replica_that_hangs_keeps_its_keys_although_it_saves_nothing)
{
    fake_cluster_say(model, 7004, "slotd_version:0.1.0\r\nrole:slave\r\n");
    fake_cluster_set_saving(model, 7004, "", "no");
    fake_cluster_silence(model, 7004);
    fake_cluster_silence(model, 7001);
    outage_set_replica(model, OLD, "master_link_down_since_seconds:900");
    const char *advice = advice_after(MODEL_NO_ANSWER);
    cr_expect_not_null(strstr(advice, "check the process of 7004"), "%s", advice);
    cr_expect_not_null(strstr(advice, "run SAVE on 7005"), "%s", advice);
    advice = advice_after(MODEL_NO_CONNECTION);
    cr_expect_not_null(strstr(advice, "don't kill 7004"), "%s", advice);
    fake_cluster_set_saving(model, 7001, "", "yes");
    advice = advice_after(MODEL_NO_ANSWER);
    cr_expect(
        strstr(advice, "start 7001 again with appendonly yes") && strstr(advice, "don't kill 7004"),
        "%s", advice);
}

/* It synchronized while the shard was empty, and then stalled. */
Test(console_recovery, an_empty_replica_that_is_behind_has_no_copy)
{
    int primary = fake_cluster_find(model, 7001);
    model->nodes[primary]->figures_at = 0;
    model->nodes[primary]->figures = (struct model_figures){};
    model->nodes[primary]->last_seen =
        (struct model_last_seen){ .wall = 1, .replid = "own", .offset = 9000 };
    fake_cluster_silence(model, 7001);
    outage_set_replica(model, 0, "master_replid:own\r\nmaster_link_down_since_seconds:1");
    cr_expect_eq(
        recovery_find(model, primary, fake_cluster_find(model, 7005)).copy, RECOVERY_NO_COPY);
}

Test(console_recovery, replicas_with_the_only_files_are_started_first_if_no_node_answers)
{
    fake_cluster_set_saving(model, 7001, "", "no");
    fake_cluster_set_saving(model, 7005, "", "yes");
    for (int port = 7001; port <= 7005; port++)
        fake_cluster_silence(model, port);
    const char *advice = fake_cluster_finding(model, "no-answer")->advice;
    cr_expect_not_null(
        strstr(advice,
            "start 7005 again with appendonly yes and let it take over before you start 7001"),
        "%s", advice);
    fake_cluster_set_saving(model, 7001, "", "yes");
    fake_cluster_update(model);
    advice = fake_cluster_finding(model, "no-answer")->advice;
    cr_expect_not_null(strstr(advice, "start the nodes, but first copy the files"), "%s", advice);
}

/* Gives 7001 these fields of INFO persistence, and returns what it would load after a restart. */
static enum recovery_disk say_aof(int enabled, int base_size, int rewriting, const char *status)
{
    fake_cluster_say(model, 7001,
        scratch_printf("aof_enabled:%d\r\naof_base_size:%d\r\naof_rewrite_in_progress:%d\r\n"
                       "aof_last_bgrewrite_status:%s\r\ndb0:keys=%d,expires=0\r\n",
            enabled, base_size, rewriting, status, ALL));
    fake_cluster_update(model);
    return recovery_find(model, fake_cluster_find(model, 7001), MODEL_NOBODY).disk;
}

Test(console_recovery, an_append_only_file_counts_only_after_its_first_rewrite)
{
    fake_cluster_set_saving(model, 7001, "", "yes");
    say_aof(0, 0, 0, "ok");
    cr_expect_eq(say_aof(1, 0, 1, "ok"), RECOVERY_DISK_EMPTY);
    cr_expect_not_null(fake_cluster_finding(model, "nothing-saved"));
    cr_expect_null(fake_cluster_finding(model, "save-failed"));
    cr_expect_eq(say_aof(1, 0, 0, "err"), RECOVERY_DISK_EMPTY);
    cr_expect_not_null(fake_cluster_finding(model, "save-failed"));
    cr_expect_eq(say_aof(1, 500, 0, "ok"), RECOVERY_DISK_FULL);
    cr_expect_null(fake_cluster_finding(model, "nothing-saved"));
    cr_expect_eq(say_aof(1, 500, 1, "err"), RECOVERY_DISK_FULL, "a later rewrite does no harm");

    fake_cluster_set_saving(model, 7001, "3600 1", "yes");
    say_aof(0, 500, 0, "ok");
    for (int poll = 0; poll < 2; poll++)
        cr_expect_eq(say_aof(1, 500, 1, "ok"), RECOVERY_DISK_OLD, "the size is of an old file");
    cr_expect_str_eq(recovery_describe_start(model, fake_cluster_find(model, 7001)).text,
        "start 7001 again after you have copied its directory (with appendonly no, unless its log "
        "shows that the rewrite had finished)");
}

/* Redis and Valkey report a base size of 0 for the file that they create at their first start. */
Test(console_recovery, an_append_only_file_without_a_base_size_may_be_complete)
{
    fake_cluster_set_saving(model, 7001, "", "yes");
    cr_expect_eq(say_aof(1, 0, 1, "ok"), RECOVERY_DISK_UNKNOWN);
    cr_expect_not_null(strstr(fake_cluster_finding(model, "nothing-saved")->text, "may lose"));
    struct finding_text start = recovery_describe_start(model, fake_cluster_find(model, 7001));
    cr_expect_not_null(strstr(start.text, "copied its directory (with appendonly yes, unless"));
    struct recovery recovery = {
        .copy = RECOVERY_FULL_COPY, .disk = RECOVERY_DISK_UNKNOWN, .takes_over = true
    };
    start = recovery_describe_alternative(model, fake_cluster_find(model, 7001), &recovery);
    cr_expect_not_null(strstr(start.text, "don't start it before the takeover"), "%s", start.text);
    cr_expect_eq(say_aof(1, 0, 0, "err"), RECOVERY_DISK_FULL, "no retry is scheduled");
    cr_expect_null(fake_cluster_finding(model, "nothing-saved"));
}

Test(console_recovery, a_refused_takeover_warns_against_starting_the_primary_first)
{
    struct recovery recovery = { .takes_over = true, .has_ended = true };
    for (recovery.copy = RECOVERY_OLD_COPY; recovery.copy <= RECOVERY_FULL_COPY; recovery.copy++) {
        for (recovery.disk = 0; recovery.disk < RECOVERY_DISK_FULL; recovery.disk++) {
            struct finding_text text =
                recovery_describe_alternative(model, fake_cluster_find(model, 7001), &recovery);
            cr_expect(strstr(text.text, "don't start") && strstr(text.text, "before the takeover"),
                "%s", text.text);
        }
    }
}

/* The primary is back with most of its keys, and something keeps its replica from connecting. */
Test(console_recovery, a_replica_with_writes_that_its_restarted_primary_lacks_is_the_last_copy)
{
    static const char *const back = "master_replid:new\r\nmaster_replid2:old\r\n"
                                    "second_repl_offset:%d\r\nuptime_in_seconds:%d\r\n"
                                    "db0:keys=4000,expires=0\r\n";
    int replica = fake_cluster_find(model, 7005);
    outage_set_replica(model, ALL, "master_replid:old\r\nmaster_link_down_since_seconds:20");
    fake_cluster_say(model, 7001, scratch_printf(back, 50, 15));
    cr_expect(recovery_is_last_copy(model, replica), "an old RDB file");
    fake_cluster_say(model, 7001, scratch_printf(back, 100, 15));
    cr_expect_not(recovery_is_last_copy(model, replica), "clients have deleted the other keys");
    fake_cluster_say(model, 7001, scratch_printf(back, 50, 900));
    cr_expect_not(recovery_is_last_copy(model, replica), "it was elected, not restarted");
    outage_set_replica(model, ALL,
        "master_link_failure:the primary has restarted without writes that this "
        "replica has (keys: 4000 there, 5461 here; function libraries: 0 there, 0 here)");
    cr_expect(recovery_is_last_copy(model, replica), "a truncated append-only file");
}

Test(console_recovery, no_slots_move_from_or_to_a_primary_whose_replica_is_the_last_copy)
{
    static const char reason[] = "replica 7005 has 5,461 keys, but its primary 7001 has only 0";
    struct plan plan;
    struct error error;
    int empty = fake_cluster_find(model, 7001), other = fake_cluster_find(model, 7002);
    outage_set_replica(model, ALL, "master_replid:old\r\nmaster_link_down_since_seconds:20");
    fake_cluster_say(model, 7001, "master_replid:new\r\nuptime_in_seconds:15\r\n");
    struct plan_reshard_request request = { &empty, 1, other, .slots = 1 };
    expect_plan_refused(plan_reshard(model, &request, &plan, &error), &error, reason);
    request = (struct plan_reshard_request){ &other, 1, empty, .slots = 1 };
    expect_plan_refused(plan_reshard(model, &request, &plan, &error), &error, reason);
    expect_plan_refused(plan_remove(model, empty, false, &plan, &error), &error, reason);
}

static bool seems_to_run(const char *link, int pong_ms)
{
    const char *view = scratch_printf("%s 127.0.0.1:7001@17001 master - 0 %lld 1 %s 0-16383\n"
                                      "%s 127.0.0.1:7002@17002 myself,slave %s 0 0 1 connected\n",
        fake_cluster_id(0), 1700000010000LL + pong_ms, link, fake_cluster_id(1),
        fake_cluster_id(0));
    model_build_view(model, (int)model->node_count - 1, bytes_of(view), 1000, 1700000020000);
    fake_cluster_update(model);
    fake_cluster_silence(model, 7001);
    int primary = fake_cluster_find(model, 7001);
    bool has_ended = recovery_find(model, primary, MODEL_NOBODY).has_ended;
    cr_expect_neq(model->nodes[primary]->seems_alive, has_ended);
    return !has_ended;
}

Test(console_recovery, a_connection_attempt_is_no_sign_of_life)
{
    model_build_clear(model);
    fake_cluster_add(model, "127.0.0.1", 7002);
    cr_expect(seems_to_run("connected", 0));
    cr_expect_not(seems_to_run("disconnected", 0));
    cr_expect_not(seems_to_run("connected", 0));
    cr_expect_not(seems_to_run("connected", 0));
    cr_expect(seems_to_run("connected", 1));
}

Test(console_recovery, only_redis_7_and_later_read_the_files_of_slotd)
{
    cr_expect_not(model_version_reads("redis 6.2.6", "slotd 0.1.0"));
    cr_expect(model_version_reads("redis 7.0.15", "slotd 0.1.0"));
    cr_expect(model_version_reads("slotd 0.1.0", "redis 6.2.6"));
}

Test(console_recovery, a_backup_that_the_primary_may_reject_is_named_as_such)
{
    int primary = fake_cluster_find(model, 7001), replica = fake_cluster_find(model, 7005);
    cr_expect_null(strstr(recovery_backup_describe_memory(model, replica).text, "may reject"));
    strcpy(model->nodes[primary]->figures.version, "redis 7.0.15");
    strcpy(model->nodes[replica]->figures.version, "valkey 9.1.0");
    cr_expect_not_null(strstr(recovery_backup_describe_memory(model, replica).text,
        "7001 runs redis 7.0.15 and may reject"));
}

Test(console_recovery, save_is_not_advised_over_an_rdb_file_that_a_replica_has_not_loaded)
{
    int replica = fake_cluster_find(model, 7005);
    setting_keep(&model->nodes[replica]->settings, BYTES("repl-diskless-load"), BYTES("disabled"));
    for (int has_synced = 0; has_synced <= 1; has_synced++) {
        fake_cluster_say(model, 7005,
            scratch_printf(
                "role:slave\r\nmaster_link_status:down\r\naof_enabled:1\r\nrdb_saves:0\r\n"
                "master_link_down_since_seconds:%d\r\nslave_repl_offset:500\r\n"
                "db0:keys=90,expires=0\r\n",
                has_synced ? 5 : -1));
        fake_cluster_update(model);
        struct recovery_backup backup = recovery_backup_describe_memory(model, replica);
        cr_expect_eq(
            strstr(backup.text, "before SAVE overwrites") == NULL, has_synced, "%s", backup.text);
    }
}
