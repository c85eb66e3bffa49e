/* What the console advises for a lost primary, by what its nodes still have. No node runs:
 * tests/console/recovery.c kills real ones. */
#include "console/model/recovery.h"

#include "console/model/build.h"
#include "console/model/clocks.h"
#include "console/model/guard.h"
#include "console/model/recovery_text.h"
#include "console/operation/operation_about.h"
#include "console/operation/plan_failover.h"
#include "tests/support/choice.h"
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

static void expect_advice(const char *kind, const char *part)
{
    fake_cluster_update(model);
    const char *advice = fake_cluster_finding(model, kind)->advice;
    cr_expect_not_null(strstr(advice, part), "%s", advice);
}

/* refusal: a part of the error; NULL: the guard permits it. */
static void expect_guard(struct guard_request request, const char *refusal)
{
    struct error error = { "" };
    request.node = fake_cluster_find(model, request.node);
    request.peer = fake_cluster_find(model, request.peer);
    cr_expect_eq(guard_permits(model, &request, &error), refusal == NULL, "%s", error.text);
    cr_expect(refusal == NULL || strstr(error.text, refusal) != NULL, "%s", error.text);
}

/* --- the table --- */

/* 7005 is the only replica of 7001 that answers. */
static void set_replica(int keys, const char *link)
{
    fake_cluster_say(model, 7005,
        scratch_printf("role:slave\r\nmaster_link_status:down\r\n%s\r\nslave_repl_offset:99"
                       "\r\ndb0:keys=%d,expires=0\r\n",
            link, keys));
}

static const char *const servers[] = { "slotd_version:0.1.0", "redis_version:8.0.2",
    "valkey_version:9.1.0" };

static const struct disk {
    const char *save, *appendonly;
    int keys;
} disks[] = { { "", "no", 0 }, { "3600 1", "no", FILE_KEYS }, { "", "yes", ALL },
    { "", "no", FILE_KEYS } /* after SHUTDOWN SAVE */ };

static const struct copy {
    int keys, down_for; /* seconds; -1: it was never connected */
    const char *server; /* NULL: that of its primary */
    enum recovery_copy kind;
} copies[] = {
    { ALL, 20, NULL, RECOVERY_FULL_COPY },
    { OLD, 900, NULL, RECOVERY_OLD_COPY },
    { 0, -1, NULL, RECOVERY_NO_COPY },
    /* Its primary was upgraded. It has deleted its keys, and can't load the new ones. */
    { 0, 900, "redis_version:6.2.0", RECOVERY_NO_COPY },
};

/* 7001 is lost, with `down` primaries in all. watched: the console has seen it before that. */
static void lose(
    const char *server, const struct disk *disk, const struct copy *copy, int down, bool watched)
{
    teardown();
    setup();
    struct model_node *primary = model->nodes[fake_cluster_find(model, 7001)];
    fake_cluster_say(model, 7001,
        scratch_printf("%s\r\nmaster_repl_offset:100\r\ndb0:keys=%d,expires=0\r\n", server, ALL));
    fake_cluster_say(model, 7004, "slotd_version:0.1.0\r\nrole:slave\r\n");
    fake_cluster_set_saving(model, 7004, "", "no");
    if (watched)
        fake_cluster_set_saving(model, 7001, disk->save, disk->appendonly);
    else
        primary->figures = (struct model_figures){ 0 };
    primary->figures_at = watched ? primary->figures_at : 0;
    fake_cluster_silence(model, 7004);
    for (int i = down - 1; i >= 0; i--)
        fake_cluster_silence(model, 7001 + i);
    set_replica(copy->keys, scratch_printf("master_link_down_since_seconds:%d\r\n%s",
                                copy->down_for, copy->server != NULL ? copy->server : server));
    model->nodes[fake_cluster_find(model, 7005)]->no_failover = true;
    findings_update(model, model->merged_at, model->merged_wall);
}

/* The part of the advice that follows the backups. */
static const char *way_of(const char *advice)
{
    const char *backup = strstr(advice, "can later add missing keys");
    return backup != NULL ? strstr(backup, ". Then ") + strlen(". Then ") : advice;
}

static bool is_backed_up(const char *advice, int port)
{
    const char *start = strstr(advice, "repeat slotctl check. Otherwise, "),
               *name = strstr(start != NULL ? start : advice, scratch_printf(" %d", port));
    return name != NULL && name < way_of(advice);
}

/* The primary's RDB file is never newer than the data of its replica. */
static bool starts_primary(const char *way, bool has_aof)
{
    return strstr(way, "start 7001 again") == way ||
           (has_aof && strstr(way, "if 7001 was writing an append-only file") == way);
}

/* Returns how many keys remain if an operator follows the advice. The append-only file was enabled
 * with CONFIG SET. */
static int follow(const char *advice, const struct disk *disk, const struct copy *copy)
{
    bool has_aof = strcmp(disk->appendonly, "yes") == 0;
    const char *way = way_of(advice);
    if (starts_primary(way, has_aof))
        return !has_aof || strstr(way, "with appendonly yes") != NULL ? disk->keys : 0;
    cr_assert_not_null(strstr(way, "let 7005 take over"), "%s", advice);
    return is_backed_up(advice, 7001) && disk->keys > copy->keys ? disk->keys : copy->keys;
}

static void expect_no_loss(const struct disk *disk, const struct copy *copy)
{
    const struct finding *finding = fake_cluster_finding(model, "slots-not-served");
    int most = copy->keys > disk->keys ? copy->keys : disk->keys;
    int primary = fake_cluster_find(model, 7001), replica = fake_cluster_find(model, 7005);
    struct plan plan;
    struct error error;
    cr_expect_eq(
        recovery_find(model, primary, MODEL_NOBODY).copy, copy->kind, "%s", finding->advice);
    cr_expect_eq(follow(finding->advice, disk, copy), most, "%s", finding->advice);
    bool fixes = plan_repair(model, finding, NULL, &plan, &error);
    if (fixes) {
        cr_expect_eq(copy->keys, most, "fix doesn't ask: %s", finding->advice);
        plan_free(&plan);
    }
    bool takes_over = plan_failover(model, replica, PLAN_FAILOVER_TAKEOVER, &plan, &error);
    cr_expect_eq(takes_over, copy->keys > 0, "%s", finding->advice);
    if (takes_over) {
        cr_expect_eq(plan_failover_check_consent(model, &plan, &error),
            fixes || copy->kind == RECOVERY_FULL_COPY, "%s", finding->advice);
        plan_free(&plan);
    }
}

Test(console_recovery, no_way_loses_what_a_node_still_has)
{
    enum { SERVERS = 3, DISKS = 4, COPIES = 4, DOWNS = 3 };
    for (int i = 0; i < SERVERS * DISKS * COPIES * DOWNS * 2; i++) {
        const struct disk *disk = &disks[i % DISKS];
        const struct copy *copy = &copies[i / DISKS % COPIES];
        int rest = i / DISKS / COPIES;
        lose(servers[rest % SERVERS], disk, copy, 1 + rest / SERVERS % DOWNS,
            rest >= SERVERS * DOWNS);
        expect_no_loss(disk, copy);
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
static const char *advice_for_shard(const struct disk *disk, const struct replica_state *states[2])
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
    bool takes_over = strstr(way_of(advice), scratch_printf("let %d take over", port)) != NULL;
    return is_backed_up(advice, port) || takes_over ? state->has : 0;
}

Test(console_recovery, every_copy_in_a_shard_survives_or_is_backed_up)
{
    enum { STATES = sizeof replica_states / sizeof *replica_states, DISKS = 3 };
    for (int i = 0; i < DISKS * STATES * STATES; i++) {
        const struct disk *disk = &disks[i % DISKS];
        const struct replica_state *states[] = { &replica_states[i / DISKS % STATES],
            &replica_states[i / DISKS / STATES] };
        const char *advice = advice_for_shard(disk, states);
        bool has_aof = disk->keys == ALL;
        unsigned saved = disk->keys > 0 ? EARLY | UNSENT : 0,
                 kept = count_kept(advice, 7004, states[0]) | count_kept(advice, 7005, states[1]);
        if (is_backed_up(advice, 7001) || starts_primary(way_of(advice), has_aof))
            kept |= saved;
        cr_expect_eq(kept, saved | states[0]->has | states[1]->has, "%d: %s", i, advice);
    }
}

Test(console_recovery, the_advice_has_versions_and_the_age_of_the_rdb_file)
{
    lose(servers[2], &disks[2], &copies[3], 1, true);
    const char *advice = fake_cluster_finding(model, "slots-not-served")->advice;
    cr_expect_not_null(strstr(advice, "7005 has 0 of 5,461 keys, and its redis 6.2.0 may be unable "
                                      "to read data from valkey 9.1.0"),
        "%s", advice);

    lose(servers[1], &disks[1], &copies[0], 1, true);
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
    lose(servers[1], &disks[1], &(struct copy){ .keys = ALL, .down_for = 900 }, 1, true);
    const char *advice = fake_cluster_finding(model, "slots-not-served")->advice;
    cr_expect_eq(strstr(advice, "if 7001 wrote its RDB file in the last 15 min"), way_of(advice),
        "%s", advice);
    cr_expect_not_null(strstr(advice, "keys, but has been disconnected for 15 min"), "%s", advice);
    int primary = fake_cluster_find(model, 7001);
    struct recovery recovery = recovery_find(model, primary, MODEL_NOBODY);
    struct finding_text other = recovery_describe_alternative(model, primary, &recovery);
    cr_expect_not_null(strstr(other.text, "unless it has saved its data since"), "%s", other.text);
    strcpy(model->nodes[primary]->figures.replid, "restarted");
    cr_expect_not(recovery_find(model, primary, MODEL_NOBODY).file_may_be_newer);
    lose(servers[1], &disks[1], &(struct copy){ .keys = ALL, .down_for = -1 }, 1, true);
    advice = fake_cluster_finding(model, "slots-not-served")->advice;
    cr_expect_not_null(strstr(advice, "has not been connected since its start"), "%s", advice);
}

/* `check` is run ten minutes after the primary has failed. */
Test(console_recovery, the_other_nodes_tell_since_when_a_primary_is_lost)
{
    int primary = fake_cluster_find(model, 7001);
    lose(servers[1], &disks[0], &(struct copy){ .keys = ALL, .down_for = 600 }, 2, false);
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

Test(console_recovery, a_slotd_replica_that_only_has_loaded_its_keys_needs_a_takeover)
{
    struct plan plan;
    struct error error;
    lose(servers[0], &disks[0], &(struct copy){ .keys = OLD, .down_for = -1 }, 1, true);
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
    set_replica(0, "master_link_down_since_seconds:-1");
    fake_cluster_update(model);
    const struct finding *finding = fake_cluster_finding(model, "slots-not-served");
    struct plan plan;
    struct error error;
    int replica = fake_cluster_find(model, 7005);
    cr_expect_eq(
        strncmp(way_of(finding->advice), "start 7001 again", 16), 0, "%s", finding->advice);
    cr_expect_not(plan_failover(model, replica, PLAN_FAILOVER_TAKEOVER, &plan, &error));
    cr_expect(strstr(error.text, "7005 has 0 of 5,461 keys") != NULL, "%s", error.text);
    cr_expect_not(plan_repair(model, finding, NULL, &plan, &error));
    cr_expect(strstr(error.text, "7005 has 0 of 5,461 keys") != NULL, "%s", error.text);
    cr_assert(plan_repair(model, finding, &(struct plan_loss){ finding->slots }, &plan, &error),
        "%s", error.text);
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
                                "synchronized yet; the keys of 7001 are lost");
}

Test(console_recovery, keys_outside_the_slots_of_a_shard_may_still_be_its_own)
{
    struct model_node *replica = model->nodes[fake_cluster_find(model, 7005)],
                      *other = model->nodes[fake_cluster_find(model, 7002)];
    set_replica(ALL, "master_replid:old");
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
    set_replica(ALL, "redis_version:8.0.2\r\nmaster_link_down_since_seconds:20");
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
    set_replica(ALL, former);
    fake_cluster_silence(model, 7004);
    fake_cluster_silence(model, 7001);
    node->primary = model->nodes[fake_cluster_find(model, 7002)]->id;
    node->shard = model->nodes[fake_cluster_find(model, 7002)]->shard;
}

static void expect_recovery_advice(const char *part, bool expected)
{
    int primary = fake_cluster_find(model, 7001);
    struct recovery recovery = recovery_find(model, primary, MODEL_NOBODY);
    char advice[1000];
    recovery_advise(model, primary, &recovery, "", advice, sizeof advice);
    cr_expect_eq(strstr(advice, part) != NULL, expected, "%s", advice);
}

Test(console_recovery, a_former_replica_with_the_keys_is_named)
{
    lose_after_a_move("master_replid:own", "master_replid:own");
    expect_recovery_advice("run SAVE on 7005", true);
    cr_expect(recovery_risks_sync(model, fake_cluster_find(model, 7005)));
    lose_after_a_move("role:master", "master_replid:own");
    expect_recovery_advice("run SAVE on 7005", true);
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
    expect_recovery_advice("7005", false);
    lose_after_a_move("master_replid:own",
        "master_replid:other\r\nlast_copy_replid:own\r\nlast_copy_file:saved.rdb");
    expect_recovery_advice("7005 (saved.rdb", true);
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
    set_replica(0, "master_link_down_since_seconds:-1");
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
    expect_guard((struct guard_request){ GUARD_DISCARD, 7004 }, "may have the only copy");
    cr_expect_eq(recovery_find(model, fake_cluster_find(model, 7001), MODEL_NOBODY).lost_replica,
        fake_cluster_find(model, 7004));
    set_replica(OLD, "master_link_down_since_seconds:900");
    advice = advice_after(MODEL_NO_ANSWER);
    cr_expect_null(strstr(advice, "7004"), "it may be an empty node: %s", advice);
}

Test(console_recovery, a_replica_that_hangs_keeps_its_keys_although_it_saves_nothing)
{
    fake_cluster_say(model, 7004, "slotd_version:0.1.0\r\nrole:slave\r\n");
    fake_cluster_set_saving(model, 7004, "", "no");
    fake_cluster_silence(model, 7004);
    fake_cluster_silence(model, 7001);
    set_replica(OLD, "master_link_down_since_seconds:900");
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
    model->nodes[primary]->figures = (struct model_figures){ 0 };
    model->nodes[primary]->last_seen =
        (struct model_last_seen){ .wall = 1, .replid = "own", .offset = 9000 };
    fake_cluster_silence(model, 7001);
    set_replica(0, "master_replid:own\r\nmaster_link_down_since_seconds:1");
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
    set_replica(ALL, "master_replid:old\r\nmaster_link_down_since_seconds:20");
    fake_cluster_say(model, 7001, scratch_printf(back, 50, 15));
    cr_expect(recovery_is_last_copy(model, replica), "an old RDB file");
    fake_cluster_say(model, 7001, scratch_printf(back, 100, 15));
    cr_expect_not(recovery_is_last_copy(model, replica), "clients have deleted the other keys");
    fake_cluster_say(model, 7001, scratch_printf(back, 50, 900));
    cr_expect_not(recovery_is_last_copy(model, replica), "it was elected, not restarted");
    set_replica(ALL,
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
    set_replica(ALL, "master_replid:old\r\nmaster_link_down_since_seconds:20");
    fake_cluster_say(model, 7001, "master_replid:new\r\nuptime_in_seconds:15\r\n");
    struct plan_reshard_request request = { &empty, 1, other, .slots = 1 };
    expect_plan_refused(plan_reshard(model, &request, &plan, &error), &error, reason);
    request = (struct plan_reshard_request){ &other, 1, empty, .slots = 1 };
    expect_plan_refused(plan_reshard(model, &request, &plan, &error), &error, reason);
    expect_plan_refused(plan_remove(model, empty, false, &plan, &error), &error, reason);
}

/* --- network partitions --- */

Test(console_recovery, a_connection_to_a_restarted_primary_protects_no_keys)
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

/* The sync may be failing again and again, for example because a disk is full. */
Test(console_recovery, a_last_copy_counts_until_its_sync_has_replaced_it)
{
    set_replica(
        307, "master_replid:old\r\nmaster_link_down_since_seconds:20\r\nmaster_sync_in_progress:1");
    fake_cluster_say(model, 7001, "master_replid:new\r\nuptime_in_seconds:15\r\n");
    expect_advice("last-copy", "let 7005 take over");
    fake_cluster_say(model, 7001, "master_replid:new\r\nuptime_in_seconds:900\r\n");
    fake_cluster_update(model);
    cr_expect_null(fake_cluster_finding(model, "last-copy"), "clients have deleted the keys");
}

/* As after a power failure. The replica hasn't been connected since its own start. */
Test(console_recovery, a_restarted_replica_can_be_the_last_copy)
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
        set_replica(307, scratch_printf("master_replid:old\r\nuptime_in_seconds:3\r\nmaster_sync_"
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
            expect_advice("last-copy", cases[i].advice);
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
Test(console_recovery, a_syncing_replica_with_more_keys_is_saved_at_once)
{
    set_replica(307, "master_replid:old\r\nuptime_in_seconds:3\r\nmaster_sync_in_progress:1");
    fake_cluster_say(model, 7001, "master_replid:new\r\nuptime_in_seconds:90\r\n");
    expect_advice("replica-not-connected", "immediately run SAVE on 7005");
    cr_expect(recovery_risks_sync(model, fake_cluster_find(model, 7005)));
    fake_cluster_say(model, 7001, "master_replid:new\r\ndb0:keys=306,expires=0\r\n");
    fake_cluster_update(model);
    cr_expect_not(recovery_risks_sync(model, fake_cluster_find(model, 7005)));

    /* After a restart of the primary, its keys may all be new ones. */
    set_replica(
        307, "master_replid:old\r\nmaster_link_down_since_seconds:20\r\nmaster_sync_in_progress:1");
    fake_cluster_say(
        model, 7001, "master_replid:new\r\nuptime_in_seconds:15\r\ndb0:keys=400,expires=0\r\n");
    expect_advice("replica-not-connected", "immediately run SAVE on 7005");
}

/* The command may be one that was advised before the node was elected. */
Test(console_recovery, a_forced_failover_does_not_replace_the_running_primary_that_it_names)
{
    struct plan plan;
    struct error error;
    expect_plan_refused(plan_failover_lossy(model, fake_cluster_find(model, 7001),
                            PLAN_FAILOVER_FORCE, RECOVERY_OLD_COPY, &plan, &error),
        &error, "already a primary");
}

Test(console_recovery, no_node_gets_data_that_its_clock_would_delete)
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
Test(console_recovery, a_last_copy_takes_over_late_only_if_its_primary_is_still_empty)
{
    static const char restarted[] =
        "master_replid:new\r\nuptime_in_seconds:15\r\nrdb_last_load_keys_loaded:0\r\n";
    struct guard_request request = { GUARD_TAKE_OVER, fake_cluster_find(model, 7005),
        fake_cluster_find(model, 7001), .copy = RECOVERY_FULL_COPY, .peer_empty = true };
    struct plan plan;
    struct error error;
    set_replica(307, "master_replid:old\r\nmaster_link_down_since_seconds:20");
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
        expect_plan_refused(
            plan_failover_check_consent(model, &plan, &error), &error, "last connected are lost");
        plan_free(&plan);
    }
}

Test(console_recovery, the_better_of_two_last_copies_takes_over)
{
    for (int r = 0; r < 2; r++)
        fake_cluster_say(model, 7004 + r,
            scratch_printf(
                "role:slave\r\nmaster_link_status:down\r\nmaster_link_down_since_seconds:%d\r\n"
                "master_replid:old\r\nslave_repl_offset:%d\r\ndb0:keys=%d,expires=0\r\n",
                900 - 100 * r, 99 + r, 307 + r));
    fake_cluster_say(model, 7001, "master_replid:new\r\nuptime_in_seconds:15\r\n");
    expect_advice("last-copy", "follow the advice for replica 7005");
    fake_cluster_set_saving(model, 7001, "", "no");
    fake_cluster_say(model, 7001,
        "master_replid:new\r\nuptime_in_seconds:15\r\nrdb_last_load_keys_loaded:0\r\ndb0:keys=1,"
        "expires=0\r\n");
    expect_advice("last-copy", "follow the advice for replica 7005"); /* before a restore, too */
    expect_advice("last-copy", "first run SAVE on 7004"); /* its history may be another one */
    fake_cluster_say(model, 7001, "master_replid:new\r\nuptime_in_seconds:15\r\n");
    fake_cluster_set_saving(model, 7005, "", "yes");
    fake_cluster_silence(model, 7005);
    expect_advice("last-copy", "copy the files of 7005");
}

Test(console_recovery, an_isolated_node_with_newer_writes_is_saved_and_not_removed)
{
    struct plan plan;
    struct error error;
    set_replica(ALL, "master_replid:old\r\nuptime_in_seconds:900");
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

Test(console_recovery, a_replica_of_a_replaced_primary_stands_for_the_successor)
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

Test(console_recovery, only_a_move_is_resumed_with_the_successor_of_a_lost_node)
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

Test(console_recovery, a_move_is_not_resumed_with_a_replica_that_leads_another_shard)
{
    struct plan plan;
    struct error error;
    struct slot_set slots = { { 0 } };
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

Test(console_recovery, an_isolated_replica_of_a_dead_primary_has_its_keys_in_memory)
{
    lose(servers[1], &disks[0], &copies[0], 1, true);
    fake_cluster_report_failed(model, 7005, true);
    fake_cluster_update(model);
    expect_recovery_advice("run SAVE on 7005", true);
    expect_recovery_advice("start 7005 again", false);
}

Test(console_recovery, a_replica_that_still_follows_a_replaced_primary_is_not_removed)
{
    struct plan plan;
    struct error error;
    int replica = fake_cluster_find(model, 7005);
    set_replica(ALL, "master_replid:old\r\nuptime_in_seconds:900");
    fake_cluster_update(model);
    model->nodes[fake_cluster_find(model, 7001)]->slot_count = 0;
    expect_plan_refused(
        plan_remove(model, replica, false, &plan, &error), &error, "may have writes");
    expect_plan_refused(plan_failover(model, replica, PLAN_FAILOVER_TAKEOVER, &plan, &error),
        &error, "has been replaced");
}

Test(console_recovery, a_replica_that_has_not_followed_its_sibling_is_outdated)
{
    set_replica(307, "master_replid:old\r\nmaster_link_down_since_seconds:1");
    fake_cluster_say(model, 7001,
        "master_replid:new\r\nmaster_replid2:old\r\nsecond_repl_offset:100\r\n"
        "master_repl_offset:5000\r\nuptime_in_seconds:900\r\ndb0:keys=407,expires=0\r\n");
    fake_cluster_update(model);
    cr_expect(recovery_find(model, fake_cluster_find(model, 7001), fake_cluster_find(model, 7005))
                  .needs_consent);
}

Test(console_recovery, new_keys_dont_hide_that_a_primary_has_loaded_an_old_file)
{
    static const char *const back = "master_replid:new\r\nmaster_replid2:old\r\n"
                                    "second_repl_offset:50\r\nuptime_in_seconds:15\r\n"
                                    "rdb_last_load_keys_loaded:%d\r\ndb0:keys=9000,expires=0\r\n";
    int replica = fake_cluster_find(model, 7005);
    set_replica(ALL, "master_replid:old\r\nmaster_link_down_since_seconds:20");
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
    set_replica(ALL, "master_link_failure:the primary has restarted without writes");
    cr_expect(recovery_is_last_copy(model, replica));
}

/* Neither node shows since when they have been disconnected: the replica was restarted, too. */
Test(console_recovery, a_replica_that_may_have_more_is_saved_before_it_is_reconnected)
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
    set_replica(ALL, "master_replid:old\r\nmaster_link_down_since_seconds:-1");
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

Test(console_recovery, no_other_advice_reconnects_such_a_replica_without_a_backup)
{
    static const char info[] = "master_replid:%s\r\nconnected_clients:10\r\nmaxclients:10\r\n"
                               "db0:keys=%d,expires=0\r\n";
    struct model_node *primary = model->nodes[fake_cluster_find(model, 7001)];
    struct model_node *replica = model->nodes[fake_cluster_find(model, 7005)];
    set_replica(ALL, "master_replid:old\r\nmaster_link_down_since_seconds:-1");
    setting_keep(&replica->settings, BYTES("masterauth"), BYTES("stale"));
    setting_keep(&primary->settings, BYTES("masterauth"), BYTES("new"));
    for (int restarted = 0; restarted < 2; restarted++) {
        fake_cluster_say(model, 7001, scratch_printf(info, restarted ? "new" : "old", ALL));
        fake_cluster_update(model);
        expect_backup_first("settings-differ", restarted);
        expect_backup_first("clients-nearly-full", restarted);
        cr_expect_eq(fake_cluster_finding(model, "clients-nearly-full")->repair,
            restarted ? REPAIR_NONE : REPAIR_MAXCLIENTS);
    }
    fake_cluster_say(model, 7001, scratch_printf(info, "old", ALL));
    primary->contact = MODEL_CLIENTS_FULL; /* so it may have been restarted since */
    findings_update(model, model->merged_at, model->merged_wall);
    expect_backup_first("clients-nearly-full", true);
}

/* --- the order of shards --- */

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
Test(console_recovery, no_repair_restores_the_vote_for_an_outdated_replica)
{
    struct plan plan;
    struct error error;
    lose(servers[1], &disks[2], &copies[1], 1, true); /* the others seem to be a majority */
    set_replica(OLD, "master_link_down_since_seconds:100");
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

Test(console_recovery, the_script_of_a_replica_is_killed_only_if_its_primary_has_its_keys)
{
    struct model_node *replica = model->nodes[fake_cluster_find(model, 7005)];
    set_replica(ALL, "master_replid:old");
    fake_cluster_say(model, 7001, "master_replid:old\r\nconnected_slaves:1\r\n");
    replica->contact = MODEL_SCRIPT_RUNS;
    strcpy(replica->trouble, "BUSY You can only call SCRIPT KILL");
    expect_advice("node-busy", "fix node-busy");
    fake_cluster_say(model, 7001, "master_replid:new\r\nconnected_slaves:2\r\n");
    expect_advice("node-busy", "first block its connections");
    cr_expect_eq(fake_cluster_finding(model, "node-busy")->repair, REPAIR_NONE);
    fake_cluster_silence(model, 7001);
    expect_advice("node-busy", "first block its connections");
}

/* It may have been restarted without its keys just before the script began. */
Test(console_recovery, the_script_of_a_primary_is_not_killed_while_a_replica_waits_to_sync)
{
    struct model_node *primary = model->nodes[fake_cluster_find(model, 7001)];
    primary->contact = MODEL_SCRIPT_RUNS;
    strcpy(primary->trouble, "BUSY You can only call SCRIPT KILL");
    expect_advice("slots-not-served", "fix slots-not-served");
    set_replica(ALL, "master_sync_in_progress:1");
    expect_advice("slots-not-served", "first run SAVE on 7005");
    cr_expect_eq(fake_cluster_finding(model, "slots-not-served")->repair, REPAIR_NONE);
}

static bool fix_takes_over(unsigned last_accepted)
{
    struct slot_set accepted = { { 0 } };
    slot_set_add_range(&accepted, 0, last_accepted);
    return plan_repair_is_possible(model, fake_cluster_finding(model, "slots-not-served"),
        &(struct plan_loss){ &accepted }, NULL);
}

Test(console_recovery, the_majority_is_not_restored_while_an_outdated_replica_would_be_elected)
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

/* 7001 has come back as 7009, without its nodes.conf. */
Test(console_recovery, replace_does_not_restore_the_majority_for_an_outdated_replica)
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

Test(console_recovery, elections_are_disabled_if_no_order_of_shards_is_safe)
{
    lose_majority(900, 900);
    for (int port = 7001; port <= 7002; port++)
        cr_expect_not_null(strstr(advice_for(port), "cluster-replica-no-failover yes"));
    cr_expect_not(fix_takes_over(5460));
    model->nodes[fake_cluster_find(model, 7004)]->no_failover = true;
    cr_expect(fix_takes_over(5460));
}

Test(console_recovery, long_advice_is_not_cut_off)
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

Test(console_recovery, only_an_election_that_loses_keys_delays_another_shard)
{
    lose_majority(20, 20);
    cr_expect(fix_takes_over(5460), "7004 has a full copy");
    lose_majority(20, -1);
    cr_expect(fix_takes_over(5460), "7004 has been restarted, so it won't be elected");
    setting_keep(&model->nodes[fake_cluster_find(model, 7004)]->settings,
        BYTES("cluster-replica-validity-factor"), BYTES("0"));
    cr_expect_not(fix_takes_over(5460));
}

/* --- the guard --- */

/* 7001 has 5,461 keys in 5 MB, and 7005 is in sync with it. */
static void set_limit(int port, int megabytes, const char *policy)
{
    struct model_node *node = model->nodes[fake_cluster_find(model, port)];
    node->figures.memory = 5461000;
    node->figures.memory_max = megabytes * 1000000;
    setting_keep(&node->settings, BYTES("maxmemory-policy"), bytes_of(policy));
    fake_cluster_update(model);
}

Test(console_recovery, a_replica_that_would_evict_keys_is_not_promoted)
{
    struct guard_request hand_over = { GUARD_HAND_OVER, 7005, 7001 },
                         take_over = { GUARD_TAKE_OVER, 7005, 7001 };
    const struct model_node *primary = model->nodes[fake_cluster_find(model, 7001)];
    set_limit(7005, 5, "allkeys-lru");
    expect_guard(hand_over, "as a primary it would evict keys; raise the maxmemory of 7005");
    expect_guard(take_over, "raise the maxmemory of 7005 first");
    cr_expect_not_null(fake_cluster_finding(model, "replica-too-small"));
    cr_expect_eq(model_best_replica(model, primary), fake_cluster_find(model, 7004));
    set_limit(7005, 5, "noeviction");
    expect_guard(hand_over, NULL);
    set_limit(7005, 6, "allkeys-lru");
    expect_guard(hand_over, NULL);
    set_limit(7005, 5, "allkeys-lru");
    set_limit(7001, 5, "allkeys-lru");
    expect_guard(hand_over, NULL); /* a full cache */
    cr_expect_null(fake_cluster_finding(model, "replica-too-small"));

    struct model_figures *replica = &model->nodes[fake_cluster_find(model, 7005)]->figures;
    replica->backlog_size = 10000000;
    replica->memory = 6100000;
    expect_guard(hand_over, "it would evict keys"); /* more than a tenth */
    set_limit(7001, 6, "allkeys-lru");
    replica->memory_max = 6000000;
    expect_guard(hand_over, "it would evict keys"); /* the primary isn't full */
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

Test(console_recovery, evictions_need_consent_if_the_primary_is_lost)
{
    lose(servers[0], &disks[0], &copies[0], 1, false);
    expect_evictions_to_need_consent();
    struct recovery recovery = recovery_find(model, fake_cluster_find(model, 7001), MODEL_NOBODY);
    char advice[1024];
    recovery_advise(model, fake_cluster_find(model, 7001), &recovery, "fix", advice, sizeof advice);
    cr_expect_eq(strstr(advice, "raise the maxmemory of 7005 first"), advice, "%s", advice);
}

Test(console_recovery, valkey_deletes_keys_of_other_shards_only_with_consent)
{
    struct plan plan;
    struct error error;
    lose(servers[2], &disks[0], &copies[0], 1, true);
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

Test(console_recovery, the_files_of_valkey_are_copied_before_it_is_started)
{
    lose(servers[2], &disks[2], &copies[0], 1, true);
    int primary = fake_cluster_find(model, 7001);
    struct model_figures *figures = &model->nodes[primary]->figures;
    cr_expect(strstr(recovery_describe_start(model, primary).text, "copy its files first"));
    strcpy(figures->version, "redis 8.0.2");
    cr_expect_not(strstr(recovery_describe_start(model, primary).text, "copy its files first"));
}

Test(console_recovery, evictions_need_consent_if_the_primary_came_back_empty)
{
    set_replica(ALL, "master_replid:old\r\nmaster_link_down_since_seconds:20");
    fake_cluster_say(model, 7001, "master_replid:new\r\n");
    fake_cluster_silence(model, 7004);
    expect_evictions_to_need_consent();
}

Test(console_recovery, a_replica_with_room_succeeds_a_lost_primary)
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

Test(console_recovery, keys_go_only_to_nodes_that_have_their_database)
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
    expect_guard((struct guard_request){ GUARD_HAND_OVER, 7005, 7001 }, "set to at least 4");
    setting_keep(settings, BYTES("cluster-databases"), BYTES("4"));
    expect_guard((struct guard_request){ GUARD_HAND_OVER, 7005, 7001 }, NULL);
}

Test(console_recovery, a_primary_does_not_hand_over_to_a_replica_with_a_full_disk)
{
    struct model_node *primary = model->nodes[fake_cluster_find(model, 7001)];
    for (int full = 7004; full <= 7005; full++) {
        struct model_figures *figures = &model->nodes[fake_cluster_find(model, full)]->figures;
        *(full == 7004 ? &figures->append_failed : &figures->rewrite_failed) = true;
        expect_guard((struct guard_request){ GUARD_HAND_OVER, full, 7001 }, "can't save its data");
        cr_expect_neq(model_best_replica(model, primary), fake_cluster_find(model, full));
        primary->figures.append_failed = true;
        expect_guard((struct guard_request){ GUARD_HAND_OVER, full, 7001 }, NULL);
        primary->figures.append_failed = figures->append_failed = false;
    }
}

Test(console_recovery, a_failover_warns_of_a_primary_that_may_exit, VARIANT_TEST)
{
    struct plan plan;
    struct error error;
    fake_cluster_say(model, 7002, "valkey_version:9.1.0\r\nrdb_last_bgsave_status:err\r\n");
    fake_cluster_say(model, 7003, "slotd_version:0.1.0\r\nrdb_last_bgsave_status:err\r\n");
    cr_assert(
        plan_failover(model, fake_cluster_find(model, 7005), PLAN_FAILOVER_TAKEOVER, &plan, &error),
        "%s", error.text);
    cr_expect(strstr(plan.notes, "7002 reports a disk error") && !strstr(plan.notes, "7003"), "%s",
        plan.notes);
    plan_free(&plan);
}

Test(console_recovery, a_failover_names_all_nodes_that_cannot_follow_the_new_primary)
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

Test(console_recovery, a_replica_keeps_its_keys_unless_its_primary_has_them)
{
    for (enum guard_action action = GUARD_DISCARD; action <= GUARD_OVERWRITE; action++) {
        struct guard_request request = { action, 7005, 7002 };
        teardown();
        setup();
        expect_guard(request, NULL);
        expect_guard((struct guard_request){ action, 7001, 7002 }, "has 5461 slots");
        set_replica(ALL, "master_replid:old\r\nmaster_link_down_since_seconds:20");
        fake_cluster_say(model, 7001, "master_replid:new\r\n");
        expect_guard(request, "its primary 7001 has only 0");
        fake_cluster_say(model, 7001, "master_replid:new\r\nloading:1\r\n");
        expect_guard(request, "may have writes that its primary 7001 lacks");
        fake_cluster_silence(model, 7001);
        expect_guard(request, "may have the only copy");
    }
}

Test(console_recovery, a_replica_is_not_moved_to_a_primary_that_is_down)
{
    fake_cluster_silence(model, 7002);
    expect_guard((struct guard_request){ GUARD_FOLLOW, 7005, 7002 }, "take over without its keys");
}

Test(console_recovery, a_replica_that_has_taken_over_is_not_moved)
{
    expect_guard((struct guard_request){ GUARD_FOLLOW, 7001, 7002 }, "7001 has become a primary");
}

/* 7006 has come back without its nodes.conf. */
Test(console_recovery, a_returning_node_is_emptied_only_if_the_shard_has_its_writes)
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
    expect_guard(request, NULL);
    fake_cluster_say(model, 7001, scratch_printf(promoted, "other", 501));
    expect_guard(request, "add --accept-loss");
    fake_cluster_say(model, 7001, scratch_printf(promoted, "old", 101));
    expect_guard(request, "add --accept-loss");
    request.accepts_loss = true;
    expect_guard(request, NULL);
    fake_cluster_say(model, 7006, "db0:keys=5462,expires=0\r\n");
    expect_guard(request, "7006 has 5,462 keys, which may be newer than the 5,461 of 7001");
    fake_cluster_say(model, 7001, "db0:keys=6000,expires=1000\r\n");
    expect_guard(request, "may be newer");
    fake_cluster_silence(model, 7001);
    expect_guard(request, "isn't ready");
}

Test(console_recovery, a_takeover_needs_what_its_plan_showed)
{
    struct guard_request request = { GUARD_TAKE_OVER, 7005, 7001, RECOVERY_FULL_COPY, true };
    expect_guard(request, "7001 is back");
    lose(servers[1], &disks[0], &copies[0], 1, true);
    expect_guard(request, NULL);
    lose(servers[1], &disks[0], &copies[1], 1, true);
    expect_guard(request, "more than the plan showed");
    lose(servers[1], &disks[0], &copies[2], 1, true);
    expect_guard(request, "7005 has 0 of 5,461 keys");
    request.peer = 7002;
    expect_guard(request, "no longer a replica of 7002");
}

/* 7005 lost its connection long ago. 7004 was in sync, and has been restarted with its files. */
Test(console_recovery, a_restarted_replica_is_preferred_to_an_outdated_one)
{
    static const char *const restarted = "role:slave\r\nmaster_link_status:down\r\n"
                                         "master_link_down_since_seconds:-1\r\nmaster_replid:%s\r\n"
                                         "slave_repl_offset:%d\r\ndb0:keys=5461,expires=0\r\n";
    int primary = fake_cluster_find(model, 7001);
    fake_cluster_set_saving(model, 7001, "", "no");
    fake_cluster_silence(model, 7001);
    set_replica(OLD, "master_replid:old\r\nmaster_link_down_since_seconds:900");
    for (int from_rdb = 0; from_rdb <= 1; from_rdb++) {
        fake_cluster_say(
            model, 7004, scratch_printf(restarted, from_rdb ? "old" : "new", from_rdb ? 500 : 0));
        findings_update(model, model->merged_at, model->merged_wall);
        const char *advice = fake_cluster_finding(model, "slots-not-served")->advice;
        cr_expect_not_null(strstr(advice, "let 7004 take over"), "%s", advice);
        cr_expect_eq(strstr(advice, "run SAVE on 7005") == NULL, from_rdb, "%s", advice);
        cr_expect_eq(recovery_find(model, primary, MODEL_NOBODY).other_count == 0, from_rdb);
        expect_guard((struct guard_request){ GUARD_TAKE_OVER, 7005, 7001 }, "choose 7004");
        expect_guard((struct guard_request){ GUARD_TAKE_OVER, 7004, 7001 }, NULL);
    }
}

Test(console_recovery, expiry_times_and_new_keys_dont_hide_that_a_primary_came_back_empty)
{
    static const char *const back = "master_replid:new\r\nuptime_in_seconds:%d\r\n"
                                    "rdb_last_load_keys_loaded:0\r\ndb0:keys=%d,expires=0\r\n";
    struct guard_request login = { GUARD_OVERWRITE, 7005, 7001 };
    fake_cluster_set_saving(model, 7001, "", "no");
    set_replica(ALL, "master_replid:old\r\nmaster_link_down_since_seconds:20");
    model->nodes[fake_cluster_find(model, 7005)]->figures.expires = ALL;
    fake_cluster_say(model, 7001, scratch_printf(back, 900, 0));
    expect_guard(login, "may have writes"); /* but is no last copy: they may have expired */
    fake_cluster_say(model, 7001, scratch_printf(back, 15, 0));
    expect_guard(login, "has only 0");
    fake_cluster_say(model, 7001, scratch_printf(back, 15, FILE_KEYS));
    expect_guard(login, "has only 4,000");
    fake_cluster_say(model, 7001, scratch_printf(back, 15, 2 * ALL));
    expect_guard(login, "7001 has lost writes in a restart, although it now has 10,922");
    fake_cluster_say(model, 7001, scratch_printf(back, 22, 2 * ALL));
    expect_guard(login, "7001 may have lost writes in a restart");
    fake_cluster_say(model, 7001, scratch_printf(back, 900, 2 * ALL));
    expect_guard(login, "may have writes"); /* it hasn't been restarted since they were connected */
    fake_cluster_say(model, 7001, scratch_printf(back, 15, FILE_KEYS));
    fake_cluster_set_saving(model, 7001, "", "yes");
    expect_guard(login, "may have writes");
    expect_guard((struct guard_request){ GUARD_DISCARD, 7005, 7001 }, "may have writes");
    struct slot_set all = model->nodes[fake_cluster_find(model, 7001)]->slots;
    expect_guard(
        (struct guard_request){ GUARD_MOVE, 7002, 7001, .leaving = &all }, "may have writes");
    fake_cluster_say(model, 7004, "role:slave\r\nmaster_link_status:up\r\n");
    expect_guard((struct guard_request){ GUARD_HAND_OVER, 7004, 7001 }, "may have writes");
    fake_cluster_say(model, 7001, "master_replid:old\r\ndb0:keys=5461,expires=0\r\n");
    expect_guard(login, NULL);
}

/* 7001 took over when it lacked writes that are in the RDB file of 7006, and has got new keys. */
Test(console_recovery, a_returning_node_keeps_writes_that_its_successor_never_got)
{
    static const char *const info = "master_replid2:old\r\nsecond_repl_offset:%d\r\n"
                                    "master_repl_offset:%d\r\ndb0:keys=%d,expires=0\r\n";
    struct guard_request request = { GUARD_OVERWRITE, 7006, 7001 };
    fake_cluster_add_empty(model, 5, "127.0.0.1", 7006);
    fake_cluster_update(model);
    fake_cluster_say(model, 7006, scratch_printf(info, 501, 500, FILE_KEYS));
    fake_cluster_say(model, 7001, scratch_printf(info, 101, 9000, ALL));
    expect_guard(request, "7006 has 4,000 keys, which may be newer");
    fake_cluster_say(model, 7001, scratch_printf(info, 501, 9000, ALL));
    expect_guard(request, NULL);
}

Test(console_recovery, a_takeover_names_the_replica_that_is_down_and_may_have_more)
{
    int primary = fake_cluster_find(model, 7001);
    fake_cluster_set_saving(model, 7004, "", "yes");
    fake_cluster_silence(model, 7004);
    fake_cluster_silence(model, 7001);
    set_replica(OLD, "master_link_down_since_seconds:900");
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

Test(console_recovery, a_node_does_not_take_its_old_slots_during_an_election)
{
    struct address address = { .ip = "127.0.0.1", .port = 7009 };
    struct plan plan;
    struct error error;
    lose(servers[1], &disks[0], &copies[2], 1, true);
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
Test(console_recovery, a_node_in_an_empty_directory_replaces_its_old_id_only_with_consent)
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
        lose(servers[1], &disks[2], &copies[0], 1, false);
        fake_cluster_add_empty(model, 8, address.ip, address.port);
        fake_cluster_update(model);
        int old = fake_cluster_find(model, 7001);
        fake_cluster_say(
            model, 7005, scratch_printf("%s\r\nrole:slave\r\n%s", servers[1], cases[c].info));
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
Test(console_recovery, a_takeover_past_a_replica_with_more_keys_needs_consent)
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
            lost->figures = (struct model_figures){ 0 };
            lost->figures_at = 0;
            lost->last_seen = (struct model_last_seen){ .keys = ALL, .replid = "a", .offset = 500 };
        }
        fake_cluster_silence(model, 7004);
        fake_cluster_silence(model, 7002);
        fake_cluster_silence(model, 7001);
        set_replica(OLD, scratch_printf("master_replid:a\r\nmaster_link_down_since_seconds:%d",
                             is_old ? 900 : 20));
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
static int lose_at_offset_100(const struct disk *disk)
{
    lose(servers[1], disk, &copies[0], 2, true);
    int primary = fake_cluster_find(model, 7001);
    strcpy(model->nodes[primary]->figures.replid, "a");
    return primary;
}

Test(console_recovery, a_replica_that_is_behind_its_primary_has_an_old_copy)
{
    int primary = lose_at_offset_100(&disks[1]);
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

Test(console_recovery, a_replica_is_not_promoted_past_one_that_is_ahead)
{
    int primary = fake_cluster_find(model, 7001), behind = fake_cluster_find(model, 7005);
    fake_cluster_set_saving(model, 7001, "", "no");
    fake_cluster_silence(model, 7001);
    set_offset(7004, 500, ALL);
    set_offset(7005, 400, ALL);
    expect_guard((struct guard_request){ GUARD_TAKE_OVER, 7005, 7001 }, "choose 7004");
    expect_guard((struct guard_request){ GUARD_TAKE_OVER, 7004, 7001 }, NULL);
    cr_expect_not(recovery_find(model, primary, behind).is_harmless);
    cr_expect(recovery_find(model, primary, MODEL_NOBODY).is_harmless);
    set_offset(7005, 500, ALL);
    expect_guard((struct guard_request){ GUARD_TAKE_OVER, 7005, 7001 }, NULL);

    /* 7004 has loaded its append-only file, so the offsets can't be compared. */
    fake_cluster_say(model, 7004, "role:slave\r\nmaster_replid:b\r\ndb0:keys=6000,expires=0\r\n");
    struct recovery recovery = recovery_find(model, primary, behind);
    struct finding_text loss = recovery_describe_loss(model, primary, &recovery);
    cr_expect_not(recovery.is_harmless);
    cr_expect_not_null(
        strstr(loss.text, "7004, last seen with 6,000 keys, may have"), "%s", loss.text);
}

/* It may have been shut down just after writes that neither slotctl nor the replica has seen. */
Test(console_recovery, the_rdb_file_of_a_primary_may_have_more_than_a_full_copy)
{
    struct plan plan;
    struct error error;
    lose(servers[1], &disks[1], &copies[0], 2, true);
    const struct finding *finding = fake_cluster_finding(model, "slots-not-served");
    cr_expect_not_null(strstr(finding->advice, "copy the files of 7001"), "%s", finding->advice);
    expect_plan_refused(plan_repair(model, finding, NULL, &plan, &error), &error,
        "copy the files of 7001, and don't start it before the takeover");
}

Test(console_recovery, an_append_only_file_may_lack_writes_that_the_replica_has)
{
    for (int offset = 99; offset <= 101; offset++) {
        struct plan plan;
        struct error error;
        int primary = lose_at_offset_100(&disks[2]);
        setting_keep(&model->nodes[primary]->settings, BYTES("appendfsync"), BYTES("always"));
        set_offset(7005, offset, ALL);
        findings_update(model, model->merged_at, model->merged_wall);
        const struct finding *finding = fake_cluster_finding(model, "slots-not-served");
        cr_expect(is_backed_up(finding->advice, 7005), "%s", finding->advice);
        cr_expect_not(plan_repair(model, finding, NULL, &plan, &error));
        cr_expect_not_null(strstr(error.text, ", and start 7001 again"), "%s", error.text);
    }
    lose(servers[1], &disks[2], &copies[0], 2, false);
    const char *advice = fake_cluster_finding(model, "slots-not-served")->advice;
    cr_expect(is_backed_up(advice, 7005), "%s", advice);
}

Test(console_recovery, the_files_of_a_replica_are_copied_if_its_primary_may_lack_its_keys)
{
    static const char *const info = "master_replid:%s\r\nuptime_in_seconds:%d\r\n"
                                    "db0:keys=%d,expires=0\r\n";
    set_replica(ALL, "master_replid:old");
    fake_cluster_silence(model, 7005);
    fake_cluster_say(model, 7001, scratch_printf(info, "old", 900, 0));
    fake_cluster_update(model);
    cr_expect_str_eq(fake_cluster_finding(model, "node-down")->advice, "start it again");
    fake_cluster_say(model, 7001, scratch_printf(info, "new", 900, 0));
    expect_advice("node-down", "the data of 7001, which lacks most of the keys");
    fake_cluster_say(model, 7001, scratch_printf(info, "new", 1, ALL));
    expect_advice("node-down", "the data of 7001, which may have been restarted");
    fake_cluster_silence(model, 7001);
    expect_advice("node-down", "the data of 7001, which is unreachable, too");
}

/* 7005 has come back as 7009, without its nodes.conf. */
Test(console_recovery, a_returning_replica_can_take_the_slots_of_a_primary_that_is_gone)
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

Test(console_recovery, the_files_of_a_replica_that_hangs_are_copied_if_its_primary_is_empty)
{
    set_replica(ALL, "master_replid:old");
    fake_cluster_say(model, 7001, "master_replid:new\r\nuptime_in_seconds:900\r\n");
    fake_cluster_silence(model, 7005);
    model_build_trouble(model, fake_cluster_find(model, 7005), MODEL_NO_ANSWER, "no answer", 1000);
    fake_cluster_update(model);
    const char *advice = fake_cluster_finding(model, "node-down")->advice;
    cr_expect_eq(strstr(advice, "first copy its files"), advice, "%s", advice);
}

Test(console_recovery, a_replica_that_has_misplaced_keys_is_not_preferred)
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
Test(console_recovery, what_was_last_seen_is_shown_but_decides_nothing)
{
    for (int saving = MODEL_SAVES_NOTHING; saving <= MODEL_SAVES_AOF; saving++) {
        for (const struct disk *disk = disks; disk < disks + 3; disk++) {
            lose(servers[1], disk, &copies[0], 2, false);
            model->nodes[fake_cluster_find(model, 7001)]->last_seen =
                (struct model_last_seen){ .wall = model->merged_wall - 200000,
                    .version = "redis 8.0.2",
                    .keys = 6000,
                    .slots = 1,
                    .saving = (enum model_saving)saving };
            findings_update(model, model->merged_at, model->merged_wall);
            expect_no_loss(disk, &copies[0]);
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

/* --- a primary that is importing its first slot --- */

static void import_first_slot(void)
{
    teardown();
    model = model_build_new();
    fake_cluster_create(model, scratch_printf("[0-<-%s]", fake_cluster_id(2)),
        scratch_printf("0-5460 10923-16383 [0->-%s]", fake_cluster_id(0)));
}

Test(console_recovery, a_lost_target_without_slots_is_not_just_started_again)
{
    struct plan plan;
    struct error error;
    import_first_slot();
    fake_cluster_set_saving(model, 7001, "", "no");
    fake_cluster_silence(model, 7001);
    const struct finding *finding = fake_cluster_finding(model, "node-down");
    cr_assert_not_null(finding);
    cr_expect(strstr(finding->advice, "let 7005 take over before you start 7001 again"), "%s",
        finding->advice);
    cr_expect(strstr(finding->advice, "failover 7005 --takeover"), "%s", finding->advice);
    cr_assert_not(plan_remove(model, fake_cluster_find(model, 7001), false, &plan, &error));
    cr_expect_null(strstr(error.text, "REPLICATE"), "%s", error.text);
}

/* Its own slots may have been given to other nodes while it was down. */
Test(console_recovery, the_files_of_a_lost_target_are_copied_before_it_is_started)
{
    teardown();
    model = model_build_new();
    fake_cluster_create(
        model, scratch_printf("0-5460 10923-16383 [0->-%s]", fake_cluster_id(2)), "");
    fake_cluster_silence(model, 7003);
    const char *advice = fake_cluster_finding(model, "node-down")->advice;
    cr_expect_eq(strstr(advice, "copy the files of 7003"), advice, "%s", advice);
    cr_expect(strstr(advice, "start 7003 again"), "%s", advice);
}

Test(console_recovery, a_lost_target_with_empty_replicas_can_be_given_up)
{
    for (int connected = 0; connected < 2; connected++) {
        struct plan plan;
        struct error error;
        import_first_slot();
        fake_cluster_say(model, 7001, "master_repl_offset:100\r\n");
        fake_cluster_say(model, 7004, "role:slave\r\nmaster_link_status:down\r\n");
        set_replica(0, connected ? "master_link_down_since_seconds:1" : "");
        fake_cluster_silence(model, 7001);
        int replica = fake_cluster_find(model, 7005);
        expect_plan_refused(plan_failover(model, replica, PLAN_FAILOVER_TAKEOVER, &plan, &error),
            &error, "slotctl remove 7001");
        const struct finding *open = fake_cluster_finding(model, "slots-open");
        expect_plan_refused(plan_repair(model, open, NULL, &plan, &error), &error, "only copy");
        cr_assert(plan_repair(model, open, &(struct plan_loss){ open->slots }, &plan, &error), "%s",
            error.text);
        plan_free(&plan);
        expect_guard((struct guard_request){ GUARD_DISCARD, 7005, 7001 }, NULL);
    }
}

/* The primary may have been drained while its replica was down, or it may have been the target of
 * a move that no node reports any more. */
Test(console_recovery, the_keys_of_a_shard_without_open_slots_are_saved_but_not_promoted)
{
    teardown();
    model = model_build_new();
    fake_cluster_create(model, "", "0-5460 10923-16383");
    fake_cluster_say(model, 7001, "valkey_version:9.1.0\r\n");
    fake_cluster_silence(model, 7001);
    const char *advice = fake_cluster_finding(model, "node-down")->advice;
    cr_expect_null(strstr(advice, "--takeover"), "%s", advice);
    cr_expect_eq(strstr(advice, "first copy its files"), advice, "%s", advice);
    cr_expect(strstr(advice, "run SAVE on 7005"), "%s", advice);
}

Test(console_recovery, a_replaced_primary_of_redis_or_valkey_may_do_harm_when_it_returns)
{
    static const char *const advice_for_server[] = { "start it again", "its first slot",
        "Valkey can then claim" };
    for (int i = 0; i < 6; i++) {
        int server = i / 2;
        bool was_seen = i & 1;
        teardown();
        model = model_build_new();
        fake_cluster_create(model, "0-5460 10923-16383", "");
        fake_cluster_say(model, was_seen ? 7003 : 7002, scratch_printf("%s\r\n", servers[server]));
        if (!was_seen)
            model->nodes[fake_cluster_find(model, 7003)]->figures_at = 0;
        fake_cluster_silence(model, 7003);
        const char *advice = fake_cluster_finding(model, "node-down")->advice;
        cr_expect_eq(strstr(advice, "remove 7003") != NULL, server > 0, "%s", advice);
        cr_expect(strstr(advice, advice_for_server[server]), "%s", advice);
    }
}

Test(console_recovery, the_replica_of_a_target_without_slots_can_be_the_last_copy)
{
    import_first_slot();
    fake_cluster_say(model, 7001, "master_replid:new\r\nuptime_in_seconds:1\r\n");
    set_replica(ALL, "master_link_down_since_seconds:5\r\nmaster_replid:old");
    cr_expect(recovery_is_last_copy(model, fake_cluster_find(model, 7005)));
}

/* --- slots that a successor has missed --- */

/* 7003 is down and has no replica. It has these slots for all nodes but 7002, which was promoted
 * from a replica once, and for which 7001 has `slots_7001`. */
static void lose_with_slots(const char *slots_7003, const char *slots_7001)
{
    teardown();
    model = model_build_new();
    fake_cluster_create(model, "0-5460", slots_7003);
    const char *view =
        scratch_printf("%s 127.0.0.1:7001@17001 master - 0 0 1 connected %s\n"
                       "%s 127.0.0.1:7002@17002 myself,master - 0 0 2 connected 5461-10922\n"
                       "%s 127.0.0.1:7003@17003 master,fail - 0 0 3 disconnected\n",
            fake_cluster_id(0), slots_7001, fake_cluster_id(1), fake_cluster_id(2));
    cr_assert(model_build_view(
        model, fake_cluster_find(model, 7002), bytes_of(view), 1000, 1700000000000));
    fake_cluster_say(
        model, 7002, "master_replid:b\r\nmaster_replid2:a\r\nsecond_repl_offset:50\r\n");
    fake_cluster_silence(model, 7003);
}

static bool has_successor(void)
{
    return recovery_find_successor(model, fake_cluster_find(model, 7003)) != MODEL_NOBODY;
}

Test(console_recovery, a_successor_is_named_only_with_evidence)
{
    lose_with_slots("16383", "0-5460");
    cr_expect(has_successor(), "it has forgotten one slot");
    fake_cluster_say(model, 7002, "master_replid:b\r\nsecond_repl_offset:-1\r\n");
    cr_expect_not(has_successor(), "it has never been a replica");

    lose_with_slots("16383", "0-5460 16383");
    cr_expect_not(has_successor(), "it may just have missed a move to 7003");
    fake_cluster_say_keys(model, 7002, 16383, 1);
    cr_expect(has_successor(), "it has the keys");

    lose_with_slots("16383", "0-5460 16383");
    fake_cluster_say(model, 7003, "master_replid:a\r\n");
    fake_cluster_silence(model, 7003);
    cr_expect_not(has_successor(), "it may have been down while 7003 got the slot");
    fake_cluster_say_keys(model, 7002, 16383, 1);
    cr_expect(has_successor(), "it has the keys");
    fake_cluster_say(model, 7003, "master_replid:a\r\nmaster_repl_offset:50\r\n");
    fake_cluster_silence(model, 7003);
    cr_expect_not(has_successor(), "7003 was seen with later writes");

    lose_with_slots("16382-16383", "0-5460");
    fake_cluster_say_keys(model, 7002, 16383, 1);
    cr_expect_not(has_successor(), "it may have missed the keys of the other slot");

    lose_with_slots("10923-16383", "0-5460");
    fake_cluster_say_keys(model, 7002, 16383, 1);
    cr_expect_not(has_successor(), "one stray key is no copy of a shard");
}
