/* The plans that repair what the console has found. No node runs: tests/console/fix.c repairs
 * real clusters. */
#include "console/model/capacity.h"
#include "console/model/findings.h"
#include "console/model/guard.h"

#include "console/client/client.h"
#include "console/model/build.h"
#include "console/model/findings_flapping.h"
#include "console/model/merge.h"
#include "console/model/recovery.h"
#include "console/model/spare.h"
#include "console/operation/last_seen.h"
#include "console/operation/operation_about.h"
#include "console/operation/plan_build.h"
#include "console/operation/plan_risks.h"
#include "tests/support/expect_plan.h"
#include "tests/support/fake_cluster.h"
#include "tests/support/scratch.h"
#include <criterion/criterion.h>
#include <stdlib.h>

static struct model *model;

static void setup(void)
{
    model = model_build_new();
}

static void teardown(void)
{
    model_build_free(model);
}

TestSuite(console_repairs, .init = setup, .fini = teardown);

/* The disk of its replica may have room. */
Test(console_repairs, who_cannot_save_can_be_replaced)
{
    struct plan plan;
    struct error error;
    fake_cluster_create(model, "0-5460", "10923-16383");
    const int primary = fake_cluster_find(model, 7001);
    setting_keep(&model->nodes[primary]->settings, BYTES("save"), BYTES("3600 1"));
    model_build_info(
        model, primary, BYTES("rdb_last_bgsave_status:err\r\nmaster_repl_offset:100\r\n"), 1000);
    fake_cluster_update(model);
    const struct finding *failed = fake_cluster_finding(model, "save-failed");
    cr_assert_not_null(failed);
    cr_assert(plan_repair(model, failed, NULL, &plan, &error), "%s", error.text);
    cr_expect_str_eq(plan.notes,
        "this will fail again if its disk is full: free some space first; until then, "
        "7005 can take over: slotctl -h 127.0.0.1 -p 7005 failover 7005\n");
    plan_free(&plan);
    model_build_info(
        model, primary, BYTES("aof_last_write_status:err\r\nmaster_repl_offset:100\r\n"), 1000);
    fake_cluster_update(model);
    failed = fake_cluster_finding(model, "save-failed");
    cr_assert_not_null(failed);
    cr_expect_not_null(strstr(failed->advice, "; until then, 7005 can"), "%s", failed->advice);

    struct model_figures *own = &model->nodes[fake_cluster_find(model, 7005)]->figures;
    model->nodes[fake_cluster_find(model, 7004)]->figures.link_up = false;
    strcpy(own->version, "redis 7.0.15");
    own->has_rejected = true;
    cr_expect_eq(model_saving_replica(model, model->nodes[primary]), MODEL_NOBODY);
}

static void set_directive(int port, const char *name, const char *value)
{
    setting_keep(
        &model->nodes[fake_cluster_find(model, port)]->settings, bytes_of(name), bytes_of(value));
}

/* 7001 has two replicas, 7002 none. */
Test(console_repairs, a_replica_that_its_primary_needs_for_writes_is_not_spare)
{
    struct plan plan;
    struct error error;
    fake_cluster_create(model, "0-5460", "10923-16383");
    int shard = model->nodes[fake_cluster_find(model, 7002)]->shard;
    model->nodes[fake_cluster_find(model, 7001)]->figures.good_replicas = 2;
    cr_expect_eq(spare_find_replica(model, shard), MODEL_NOBODY, "the directive can't be read");
    set_directive(7001, "min-replicas-to-write", "1");
    cr_expect_neq(spare_find_replica(model, shard), MODEL_NOBODY);
    set_directive(7001, "min-replicas-to-write", "2");
    cr_expect_eq(spare_find_replica(model, shard), MODEL_NOBODY);
    cr_assert(plan_remove(model, fake_cluster_find(model, 7004), false, &plan, &error));
    expect_plan_text_with(&plan, "min-replicas-to-write");
    plan_free(&plan);
}

Test(console_repairs, a_plan_says_if_the_new_replica_cannot_take_over)
{
    struct plan plan;
    struct error error;
    fake_cluster_create(model, "0-5460", "10923-16383");
    const struct finding *finding = fake_cluster_finding(model, "no-replica");
    for (int port = 7004; port <= 7005; port++)
        model->nodes[fake_cluster_find(model, port)]->no_failover = true;
    cr_assert(plan_repair(model, finding, NULL, &plan, &error), "%s", error.text);
    expect_plan_text_with(&plan, "cluster-replica-no-failover");
    plan_free(&plan);
}

Test(console_repairs, no_replica_is_taken_from_a_primary_that_cannot_be_examined)
{
    fake_cluster_create(model, "0-5460", "10923-16383");
    int shard = model->nodes[fake_cluster_find(model, 7002)]->shard;
    fake_cluster_say(model, 7001, "role:master\r\n");
    for (int port = 7004; port <= 7005; port++)
        fake_cluster_say(model, port, "role:slave\r\nmaster_link_status:up\r\n");
    cr_expect_neq(spare_find_replica(model, shard), MODEL_NOBODY);
    model->nodes[fake_cluster_find(model, 7001)]->contact = MODEL_CLIENTS_FULL;
    cr_expect_eq(spare_find_replica(model, shard), MODEL_NOBODY);
}

Test(console_repairs, a_skipped_deletion_does_not_make_a_replica_the_better_copy)
{
    static const char info[] =
        "redis_version:7.0.15\r\nrole:slave\r\nmaster_link_status:down\r\n"
        "master_link_down_since_seconds:1\r\nmaster_replid:a\r\nslave_repl_offset:900\r\n"
        "unexpected_error_replies:%d\r\ndb0:keys=%d,expires=0\r\n";
    fake_cluster_create(model, "0-5460", "10923-16383");
    fake_cluster_kill(model, 7001);
    for (int skips = 7004; skips <= 7005; skips++) {
        for (int port = 7004; port <= 7005; port++)
            fake_cluster_say(
                model, port, scratch_printf(info, port == skips, 40 + (port == skips)));
        cr_expect_eq(recovery_find(model, fake_cluster_find(model, 7001), MODEL_NOBODY).replica,
            fake_cluster_find(model, skips == 7004 ? 7005 : 7004));
    }
}

Test(console_repairs, no_replica_moves_to_a_primary_at_maxclients)
{
    fake_cluster_create(model, "0-5460", "10923-16383");
    struct model_node *primary = model->nodes[fake_cluster_find(model, 7002)];
    primary->figures.clients_max = 40;
    primary->figures.clients = 39;
    cr_expect_neq(spare_find_replica(model, primary->shard), MODEL_NOBODY);
    primary->figures.clients = 40;
    cr_expect_eq(spare_find_replica(model, primary->shard), MODEL_NOBODY);
}

Test(console_repairs, a_replica_that_cannot_be_queried_may_have_more)
{
    fake_cluster_create(model, "0-5460", "10923-16383");
    int primary = fake_cluster_find(model, 7001), silent = fake_cluster_find(model, 7004);
    model->nodes[silent]->figures = (struct model_figures){};
    model->nodes[silent]->figures_at = 0;
    struct recovery recovery = recovery_find(model, primary, MODEL_NOBODY);
    cr_expect_eq(recovery_find_unread_replica(model, &recovery), silent);
    cr_expect_eq(recovery.copy, RECOVERY_OLD_COPY);
}

Test(console_repairs, no_slots_move_to_a_shard_whose_replica_would_delete_them)
{
    struct plan plan;
    struct error error;
    fake_cluster_create(model, "0-5460", "10923-16383");
    int source = fake_cluster_find(model, 7002);
    struct plan_reshard_request request = {
        .from = &source, .from_count = 1, .to = fake_cluster_find(model, 7001), .slots = 10
    };
    strcpy(model->nodes[request.to]->figures.version, "slotd 1.0.0");
    strcpy(model->nodes[fake_cluster_find(model, 7004)]->figures.version, "valkey 9.1.0");
    cr_assert_not(plan_reshard(model, &request, &plan, &error));
    cr_expect_not_null(strstr(error.text, "would not learn of the move"), "%s", error.text);
    strcpy(model->nodes[request.to]->figures.version, "valkey 9.1.0");
    model->nodes[fake_cluster_find(model, 7004)]->figures.link_up = false;
    cr_assert(plan_reshard(model, &request, &plan, &error), "%s", error.text);
    cr_expect_null(strstr(plan.notes, "7001 may not learn"), "%s", plan.notes);
    cr_expect_not_null(strstr(plan.notes, "7004 may not learn of a move"), "%s", plan.notes);
    plan_free(&plan);
}

Test(console_repairs, a_replica_is_emptied_only_with_precautions)
{
    struct plan plan;
    struct error error;
    fake_cluster_create(model, "0-5460", "10923-16383");
    int replica = fake_cluster_find(model, 7004);
    set_directive(7001, "save", "3600 1");
    set_directive(7001, "appendonly", "no");
    cr_assert(plan_full_sync(model, replica, &plan, &error), "%s", error.text);
    cr_expect_eq(plan.steps[0].kind, PLAN_SAVE);
    cr_expect_eq(plan.nodes[plan.steps[0].node].address.port, 7001);
    plan_free(&plan);
    model->nodes[replica]->figures.save_failed = true;
    cr_expect_not(plan_full_sync(model, replica, &plan, &error));
    model->nodes[replica]->figures.save_failed = false;
    strcpy(model->nodes[replica]->figures.version, "redis 8.6.0");
    set_directive(7004, "cluster-replica-validity-factor", "0");
    cr_expect_not(plan_full_sync(model, replica, &plan, &error));
}

Test(console_repairs, the_replica_with_the_most_keys_is_not_spare)
{
    fake_cluster_create(model, "0-5460", "10923-16383");
    int shard = model->nodes[fake_cluster_find(model, 7002)]->shard;
    int first = fake_cluster_find(model, 7004), second = fake_cluster_find(model, 7005);
    struct model_figures *primary = &model->nodes[fake_cluster_find(model, 7001)]->figures;
    for (int i = first; i <= second; i++) {
        model->nodes[i]->figures.offset = primary->offset;
        model->nodes[i]->figures.keys = primary->keys = 100;
        strcpy(model->nodes[i]->figures.replid, primary->replid);
    }
    cr_assert_eq(spare_find_replica(model, shard), first);
    model->nodes[second]->lag = MODEL_FAR_BEHIND_BYTES;
    cr_expect_eq(spare_find_replica(model, shard), second);
    model->nodes[second]->lag = 0;
    model->nodes[second]->no_failover = true;
    cr_expect_eq(spare_find_replica(model, shard), second);
    model->nodes[second]->no_failover = false;
    model->nodes[second]->figures.keys = 90;
    cr_expect_eq(spare_find_replica(model, shard), second);
    primary->keys = 90;
    cr_expect_eq(spare_find_replica(model, shard), second);

    model->nodes[first]->figures.keys = 90;
    for (int skipped = first; skipped <= second; skipped++) {
        model->nodes[first]->figures.has_rejected = skipped == first;
        model->nodes[second]->figures.has_rejected = skipped == second;
        cr_expect_eq(spare_find_replica(model, shard), skipped);
        cr_expect_neq(
            model_best_replica(model, model->nodes[fake_cluster_find(model, 7001)]), skipped);
    }
}

Test(console_repairs, the_replica_that_protects_against_a_restart_is_not_spare)
{
    fake_cluster_create(model, "0-5460", "10923-16383");
    int shard = model->nodes[fake_cluster_find(model, 7002)]->shard;
    int first = fake_cluster_find(model, 7004), second = fake_cluster_find(model, 7005);
    for (int port = 7001; port <= 7005; port++) {
        strcpy(model->nodes[fake_cluster_find(model, port)]->figures.version, "redis 7.0.15");
        fake_cluster_set_saving(model, port, "", port == 7004 ? "yes" : "no");
    }
    cr_expect_eq(spare_find_replica(model, shard), second);
    fake_cluster_set_saving(model, 7004, "", "no");
    cr_expect_eq(spare_find_replica(model, shard), first);
    strcpy(model->nodes[first]->figures.version, "slotd 1.0.0");
    cr_expect_eq(spare_find_replica(model, shard), second);
    fake_cluster_set_saving(model, 7001, "", "yes");
    cr_expect_eq(spare_find_replica(model, shard), first);
}

Test(console_repairs, a_replica_is_moved_only_to_a_shard_with_the_same_login)
{
    fake_cluster_create(model, "0-5460", "10923-16383");
    int shard = model->nodes[fake_cluster_find(model, 7002)]->shard;
    for (int port = 7004; port <= 7005; port++) {
        set_directive(port, "masteruser", "a");
        set_directive(port, "masterauth", "secret");
    }
    cr_expect_eq(spare_find_replica(model, shard), MODEL_NOBODY);
    set_directive(7002, "masteruser", "a");
    set_directive(7002, "masterauth", "other");
    cr_expect_eq(spare_find_replica(model, shard), MODEL_NOBODY);
    set_directive(7002, "masterauth", "secret");
    cr_expect_neq(spare_find_replica(model, shard), MODEL_NOBODY);
}

/* 7001 has two replicas, 7002 none. */
Test(console_repairs, a_replica_is_moved_only_to_a_primary_whose_data_it_reads)
{
    fake_cluster_create(model, "0-5460", "10923-16383");
    struct model_node *primary = model->nodes[fake_cluster_find(model, 7002)];
    for (size_t i = 0; i < model->node_count; i++)
        strcpy(model->nodes[i]->figures.version, "redis 7.0.15");
    cr_expect_neq(spare_find_replica(model, primary->shard), MODEL_NOBODY);
    strcpy(primary->figures.version, "slotd 1.0.0");
    cr_expect_eq(spare_find_replica(model, primary->shard), MODEL_NOBODY);
    strcpy(primary->figures.version, "valkey 9.1.0");
    cr_expect_eq(spare_find_replica(model, primary->shard), MODEL_NOBODY);

    /* 7001 and 7004 are on one host, 7002 and its replica 7005 on another. */
    struct model_node *other = model->nodes[fake_cluster_find(model, 7005)];
    int shard = other->shard, own, swapped;
    other->shard = primary->shard;
    strcpy(other->announced.ip, "10.0.0.2");
    strcpy(primary->announced.ip, "10.0.0.2");
    cr_expect_not(spare_find_swap(model, shard, &own, &swapped), "7004 can't follow 7002");
    strcpy(primary->figures.version, "redis 7.0.15");
    cr_expect(spare_find_swap(model, shard, &own, &swapped));
    other->no_failover = true;
    cr_expect_not(spare_find_swap(model, shard, &own, &swapped), "7005 would not take over");
    other->no_failover = false;
    strcpy(other->figures.version, "slotd 1.0.0");
    cr_expect_not(spare_find_swap(model, shard, &own, &swapped), "7004 would copy an empty 7002");
    strcpy(other->figures.version, "redis 7.0.15");
    primary->figures.good_replicas = 1;
    cr_expect_not(spare_find_swap(model, shard, &own, &swapped), "7002 would refuse writes");
}

/* Only slotd can always send its data without writing a file. */
Test(console_repairs, a_replica_is_not_moved_if_a_disk_error_may_prevent_the_sync)
{
    fake_cluster_create(model, "0-5460", "10923-16383");
    struct model_node *primary = model->nodes[fake_cluster_find(model, 7002)];
    for (size_t i = 0; i < model->node_count; i++)
        strcpy(model->nodes[i]->figures.version, "slotd 1.0.0");
    primary->figures.save_failed = true;
    cr_expect_neq(spare_find_replica(model, primary->shard), MODEL_NOBODY);
    strcpy(primary->figures.version, "redis 7.0.15");
    cr_expect_eq(spare_find_replica(model, primary->shard), MODEL_NOBODY);
    primary->figures.save_failed = false;

    int first = spare_find_replica(model, primary->shard);
    cr_assert_neq(first, MODEL_NOBODY);
    model->nodes[first]->figures.append_failed = true;
    cr_expect_neq(spare_find_replica(model, primary->shard), first);
}

/* Another user may be removing it right now. */
Test(console_repairs, a_forgotten_node_is_not_taken_back_by_other_repairs)
{
    struct plan plan;
    struct error error;
    fake_cluster_create(model, "0-99 101-5460", "10923-16383");
    const int forgotten = fake_cluster_find(model, 7005);
    for (int port = 7001; port <= 7004; port++)
        model->nodes[fake_cluster_find(model, port)]->view.line_count--; /* the last is 7005 */
    fake_cluster_update(model);
    cr_assert(model_is_forgotten(model, forgotten));
    for (int port = 7001; port <= 7003; port++)
        slot_set_add(&model->nodes[fake_cluster_find(model, port)]->counted, 100);
    fake_cluster_say_keys(model, 7001, 100, 1);
    const struct finding *unowned = fake_cluster_finding(model, "slots-without-owner");
    cr_assert_not_null(unowned);
    cr_assert(plan_repair(model, unowned, NULL, &plan, &error), "%s", error.text);
    cr_expect_eq(plan.node_count, 4);
    for (size_t i = 0; i < plan.node_count; i++)
        cr_expect_neq(plan.nodes[i].announced.port, 7005);
    plan_free(&plan);
    for (int port = 7001; port <= 7004; port++)
        model->nodes[fake_cluster_find(model, port)]->view.line_count++;
}

/* Sets the views of 7001 to 7005, in a cluster as fake_cluster_create makes it. The nodes whose bits
 * are in `viewers` (bit 0: 7001) have forgotten the node with this number, and refuse commands. */
static void forget(int forgotten, unsigned viewers)
{
    static const char *const slots[] = { "0-5460", "5461-10922", "10923-16383", "", "" };
    for (int viewer = 0; viewer < 5; viewer++) {
        int index = fake_cluster_find(model, 7001 + viewer);
        bool knows = (viewers >> viewer & 1) == 0;
        struct buffer text = {};
        for (int n = 0; n < 5; n++)
            if (knows || n != forgotten)
                buffer_printf(&text, "%s 127.0.0.1:%d@%d %s%s %s 0 0 %d connected %s\n",
                    fake_cluster_id(n), 7001 + n, 17001 + n, n == viewer ? "myself," : "",
                    n < 3 ? "master" : "slave", n < 3 ? "-" : fake_cluster_id(0), n < 3 ? n + 1 : 1,
                    slots[n]);
        cr_assert(model_build_view(model, index, buffer_bytes(&text), 1000, 0));
        model->nodes[index]->says_ok = knows;
        buffer_free(&text);
    }
}

Test(console_repairs, one_member_is_enough_to_show_that_a_node_was_forgotten)
{
    fake_cluster_create(model, "0-5460", "10923-16383");
    forget(2, 0x1b);
    for (int port = 7001; port <= 7005; port++)
        if (port != 7002 && port != 7003)
            fake_cluster_silence(model, port);
    cr_expect(model_is_forgotten(model, fake_cluster_find(model, 7003)));
    cr_expect_not(model_is_forgotten(model, fake_cluster_find(model, 7002)));
}

/* 7001 has missed the election of 7004, and has forgotten that node. */
Test(console_repairs, slots_do_not_return_to_a_primary_that_has_forgotten_its_successor)
{
    static const char *const slots[] = { "0-5460", "5461-10922", "10923-16383", "0-5460" };
    fake_cluster_create(model, "0-5460", "10923-16383");
    for (int viewer = 0; viewer < 5; viewer++) {
        struct buffer text = {};
        for (int n = 0; n < 5; n++)
            if (viewer != 0 || n != 3)
                buffer_printf(&text, "%s 127.0.0.1:%d@%d %s%s %s 0 0 %d connected %s\n",
                    fake_cluster_id(n), 7001 + n, 17001 + n, n == viewer ? "myself," : "",
                    n < 4 ? "master" : "slave", n < 4 ? "-" : fake_cluster_id(viewer == 0 ? 0 : 3),
                    n + 1, n == 4 || (n == 0 && viewer != 0) ? "" : slots[n]);
        cr_assert(model_build_view(
            model, fake_cluster_find(model, 7001 + viewer), buffer_bytes(&text), 1000, 0));
        buffer_free(&text);
    }
    fake_cluster_update(model);
    const struct finding *twice = fake_cluster_finding(model, "slots-claimed-twice");
    cr_assert_not_null(twice);
    cr_expect(strstr(twice->text, "which 7004 owns") != NULL, "%s", twice->text);
    cr_expect_eq(twice->repair, REPAIR_NONE);
}

/* Nodes vote only for a replica that they know, of a primary that they know. */
Test(console_repairs, a_forgotten_primary_that_is_down_is_replaced_without_a_vote)
{
    struct plan plan;
    struct error error;
    fake_cluster_create(model, "0-5460", "10923-16383");
    setting_keep(&model->nodes[0]->settings, BYTES("appendonly"), BYTES("no"));
    setting_keep(&model->nodes[0]->settings, BYTES("save"), BYTES(""));
    forget(0, 0x02); /* one of the two votes is missing */
    fake_cluster_silence(model, 7001);
    const struct finding *lost = fake_cluster_finding(model, "slots-not-served");
    cr_assert_eq(lost->repair, REPAIR_FAILOVER, "%s", lost->advice);
    cr_assert(plan_repair(model, lost, &(struct plan_loss){ lost->slots }, &plan, &error), "%s",
        error.text);
    cr_expect_eq(plan.mode, PLAN_FAILOVER_TAKEOVER);
    plan_free(&plan);
    cr_assert_not(
        plan_failover(model, fake_cluster_find(model, 7005), PLAN_FAILOVER_PLAIN, &plan, &error));
    cr_expect_not_null(strstr(error.text, "--takeover"), "%s", error.text);

    forget(0, 0);
    struct model_view *view = &model->nodes[fake_cluster_find(model, 7002)]->view;
    for (size_t gone = 1; gone <= 2; gone++) {
        view->line_count -= gone; /* the last two are the replicas */
        fake_cluster_silence(model, 7001);
        lost = fake_cluster_finding(model, "slots-not-served");
        cr_expect_eq(lost->repair, gone == 2 ? REPAIR_FAILOVER : REPAIR_NONE, "%s", lost->advice);
        view->line_count += gone;
    }
}

/* A replica asks only the primaries that it knows for their votes. */
Test(console_repairs, a_primary_that_the_replicas_have_forgotten_gives_no_vote)
{
    fake_cluster_create(model, "0-5460", "10923-16383");
    fake_cluster_set_saving(model, 7001, "", "no");
    forget(1, 0x18);
    fake_cluster_silence(model, 7001);
    const struct finding *lost = fake_cluster_finding(model, "slots-not-served");
    cr_expect_not_null(strstr(lost->advice, "take over"), "%s", lost->advice);
    cr_expect_eq(lost->repair, REPAIR_FAILOVER, "%s", lost->advice);
}

Test(console_repairs, valkey_is_not_restarted_if_its_keys_in_other_slots_are_unknown)
{
    struct error error;
    fake_cluster_create(model, "0-5460", "10923-16383");
    fake_cluster_say(model, 7002, "server_name:valkey\r\nvalkey_version:9.1.0\r\n");
    int node = fake_cluster_find(model, 7002);
    cr_expect(guard_check_strays(model, node, node, &error), "%s", error.text);
    model->nodes[node]->strays_unknown = true;
    cr_assert_not(guard_check_strays(model, node, node, &error));
    cr_expect_not_null(strstr(error.text, "can't be counted"), "%s", error.text);
}

/* 7001 refuses our connections. Its replicas give it these flags, and have been disconnected since
 * 1 s. The other primaries had their last pong from it at `pong`. All times are in seconds. */
static void cut_off_replicas(int64_t now, int64_t pong, unsigned flags)
{
    const struct model_view_node *shared = model->nodes[1]->view.lines[0].node;
    struct model_view_node suspected = *shared;
    suspected.flags |= flags;
    const int64_t start = 1700000000000 - 1000;
    for (int port = 7002; port <= 7005; port++) {
        int index = fake_cluster_find(model, port);
        struct model_view_line *line = &model->nodes[index]->view.lines[0];
        char info[120];
        if (port <= 7003) {
            line->pong_received = start + pong * 1000;
            continue;
        }
        line->node = &suspected;
        snprintf(info, sizeof info,
            "role:slave\r\nmaster_link_down_since_seconds:%d\r\ndb0:keys=5461,expires=0\r\n",
            (int)now - 1);
        model_build_info(model, index, bytes_of(info), now * 1000);
    }
    model_merge(model, now * 1000, start + now * 1000, 600000, NULL);
    for (int port = 7004; port <= 7005; port++)
        model->nodes[fake_cluster_find(model, port)]->view.lines[0].node = shared;
}

Test(console_repairs, a_primary_that_other_nodes_hear_is_not_replaced)
{
    struct plan plan;
    struct error error;
    fake_cluster_create(model, "0-5460", "10923-16383");
    struct model_node *primary = model->nodes[0];
    setting_keep(&primary->settings, BYTES("appendonly"), BYTES("no"));
    setting_keep(&primary->settings, BYTES("save"), BYTES(""));
    fake_cluster_silence(model, 7001);
    cut_off_replicas(60, 59, NODE_PFAIL);
    cut_off_replicas(90, 89, NODE_PFAIL);
    cr_expect_null(fake_cluster_finding(model, "slots-not-served"));
    cr_expect_not_null(fake_cluster_finding(model, "node-hidden"));
    cr_expect_not(recovery_find(model, 0, MODEL_NOBODY).is_harmless);

    cut_off_replicas(200, 89, NODE_PFAIL); /* it has died, with writes that its replicas lack */
    cr_expect_eq(fake_cluster_finding(model, "slots-not-served")->repair, REPAIR_FAILOVER);
    cr_expect_eq(recovery_find(model, 0, MODEL_NOBODY).copy, RECOVERY_OLD_COPY);

    /* It has only just stopped answering us, and no election is possible. */
    forget(0, 0x02);
    model_build_trouble(model, 0, MODEL_PORT_CLOSED, "Connection refused", 300000);
    model->nodes[fake_cluster_find(model, 7003)]->view.lines[0].pong_received = 1700000299000;
    model_merge(model, 300000, 1700000299000, 600000, NULL);
    cr_expect_eq(fake_cluster_finding(model, "slots-not-served")->repair, REPAIR_NONE);
    cr_assert_not(
        plan_failover(model, fake_cluster_find(model, 7005), PLAN_FAILOVER_PLAIN, &plan, &error));
    cr_expect_not_null(strstr(error.text, "may still accept writes"), "%s", error.text);
}

/* Gossip keeps the replicas from suspecting their primary for a while. */
Test(console_repairs, a_partition_is_not_taken_for_a_wrong_address)
{
    fake_cluster_create(model, "0-5460", "10923-16383");
    fake_cluster_silence(model, 7001);
    cut_off_replicas(60, 59, 0);
    const struct finding *found = fake_cluster_finding(model, "slots-not-served");
    cr_assert_not_null(found);
    cr_expect_not_null(strstr(found->text, "from here or from its replicas"), "%s", found->text);
    cr_expect_eq(
        strstr(found->advice, "first run SAVE on 7004"), found->advice, "%s", found->advice);
    cr_expect_not_null(strstr(found->advice, "Then check the network"), "%s", found->advice);
    cr_expect_eq(found->repair, REPAIR_NONE);
}

/* No node has reported yet whether another console is changing 7001. */
Test(console_repairs, a_problem_that_becomes_a_warning_is_never_ok_in_between)
{
    fake_cluster_create(model, "0-5460", "10923-16383");
    fake_cluster_silence(model, 7001);
    cr_assert_not_null(fake_cluster_finding(model, "slots-not-served"));
    model->changes_known_at = 0;
    for (int second = 60; second < 63; second++) {
        cut_off_replicas(second, second - 1, NODE_PFAIL);
        cr_expect_null(fake_cluster_finding(model, "slots-not-served"));
        cr_expect_not_null(fake_cluster_finding(model, "node-hidden"), "at %d s", second);
    }
}

Test(console_repairs, a_forgotten_primary_is_why_the_others_refuse_commands)
{
    fake_cluster_create(model, "0-5460", "10923-16383");
    forget(2, 0x1b);
    fake_cluster_update(model);
    const struct finding *cause = fake_cluster_finding(model, "node-forgotten");
    const struct finding *effect = fake_cluster_finding(model, "cluster-state-fail");
    cr_assert(cause != NULL && effect != NULL);
    cr_expect_eq(model->findings.items[0], cause, "%s", model->findings.items[0]->text);
    cr_expect_eq(cause->severity, FINDING_PROBLEM);
    cr_expect_eq(effect->cause, cause);
    cr_expect_str_eq(effect->advice, "");
}

Test(console_repairs, a_primary_that_some_nodes_still_know_is_met_again)
{
    fake_cluster_create(model, "0-5460", "10923-16383");
    forget(0, 0x06); /* its replicas can't forget it */
    fake_cluster_update(model);
    const struct finding *finding = model->findings.items[0];
    cr_expect_not_null(strstr(finding->text, "no node outside its shard"), "%s", finding->text);
    cr_expect_eq(finding->repair, REPAIR_MEET);
    cr_expect_eq(model->findings.problems, 1);
    struct plan plan;
    struct error error;
    cr_assert(plan_repair(model, finding, NULL, &plan, &error), "%s", error.text);
    cr_expect_not_null(strstr(plan.notes, "after a minute"), "%s", plan.notes);
    plan_free(&plan);

    forget(0, 0x02);
    fake_cluster_update(model);
    finding = fake_cluster_finding(model, "cluster-state-fail");
    cr_assert_not_null(finding);
    cr_expect_eq(finding->repair, REPAIR_MEET, "%s", finding->advice);
}

/* Merges twice per second. `samples` has a character for each merge: '.' if all is well, 'F' if
 * 7003 is forgotten, 's' if the nodes only refuse commands, or the number of the only node that
 * refuses them. Returns the worst verdict. */
static enum model_level observe(const char *samples)
{
    enum model_level worst = MODEL_OK;
    for (; *samples != '\0'; samples++) {
        forget(2, *samples == 'F' ? 0x1b : 0);
        for (int n = 0; n < 5; n++)
            if (*samples == 's' || *samples == '0' + n)
                model->nodes[fake_cluster_find(model, 7001 + n)]->says_ok = false;
        model->changes_known_at = model->merged_at + 500;
        model_merge(model, model->merged_at + 500, model->merged_wall + 500, 1000000, NULL);
        worst = model->verdict.level > worst ? model->verdict.level : worst;
    }
    return worst;
}

/* Valkey takes a forgotten node back every few seconds, and drops it again at once. */
Test(console_repairs, findings_that_come_and_go_count)
{
    fake_cluster_create(model, "0-5460", "10923-16383");
    cr_assert_eq(observe("F....F....F....F....F....F....F....F....F....F....F...."), MODEL_WARNING);
    cr_expect_not(findings_flapping_leaves_doubt(model));
    cr_expect_eq(observe("FFFFF."), MODEL_WARNING, "some primaries have no replica");
    cr_expect(findings_flapping_leaves_doubt(model), "it has only just ended");
    cr_expect_eq(observe("FFFFF.FFFFF."), MODEL_FAIL);
    cr_expect_eq(observe("......"), MODEL_WARNING);
    cr_expect_not(findings_flapping_leaves_doubt(model));

    cr_expect_eq(observe("FssFssFssFssFss"), MODEL_FAIL, "only the cause comes and goes");
    observe("FFFss");
    const char *advice = model->findings.items[0]->advice;
    cr_expect_not_null(strstr(advice, "fix node-forgotten"), "%s", advice);
    observe("......");

    cr_expect_eq(observe("001122001122001122"), MODEL_WARNING, "the nodes take turns");
    cr_expect(findings_flapping_leaves_doubt(model));
    model->findings.skips_settling = true;
    cr_expect_eq(observe("0"), MODEL_FAIL);
    cr_expect_not(findings_flapping_leaves_doubt(model));
}

/* No node owns slot 100, and the primaries have been counted. refusal: NULL if it is assigned. */
static void expect_assignment(const char *refusal)
{
    struct plan plan = {};
    struct error error = { "" };
    for (int port = 7001; port <= 7003; port++)
        slot_set_add(&model->nodes[fake_cluster_find(model, port)]->counted, 100);
    const struct finding *unowned = fake_cluster_finding(model, "slots-without-owner");
    cr_expect_eq(plan_repair(model, unowned, NULL, &plan, &error), !refusal, "%s", error.text);
    cr_expect(!refusal || strstr(error.text, refusal) != NULL, "%s", error.text);
    plan_free(&plan);
}

Test(console_repairs, slots_are_not_assigned_while_a_replica_without_a_primary_has_keys)
{
    fake_cluster_create(model, "0-99 101-5460", "10923-16383");
    struct model_node *replica = model->nodes[fake_cluster_find(model, 7005)];
    replica->figures.keys = 300;
    expect_assignment("If their owner was forgotten");
    fake_cluster_say_keys(model, 7001, 100, 1);
    expect_assignment(NULL);
    replica->primary = model->nodes[fake_cluster_find(model, 7004)]->id;
    expect_assignment("replica 7005 has 300 keys");
}

Test(console_repairs, a_slot_goes_to_the_current_copy_rather_than_to_larger_leftovers)
{
    struct plan plan;
    struct error error;
    fake_cluster_create(model, "0-99 101-5460", "10923-16383");
    fake_cluster_say_keys(model, 7001, 100, 1);
    fake_cluster_say_keys(model, 7002, 100, 5);
    slot_set_add(&model->nodes[fake_cluster_find(model, 7002)]->leftovers, 100);
    expect_assignment(NULL);
    cr_assert(plan_repair(
        model, fake_cluster_finding(model, "slots-without-owner"), NULL, &plan, &error));
    cr_expect_eq(plan.nodes[plan.steps[0].node].announced.port, 7001);
    plan_free(&plan);
}

/* They may have arrived in a move from a node that was then forgotten. */
Test(console_repairs, keys_in_one_slot_do_not_show_who_had_the_others)
{
    fake_cluster_create(model, "0-99 1000-5460", "10923-16383");
    for (int port = 7001; port <= 7003; port++)
        slot_set_add_range(&model->nodes[fake_cluster_find(model, port)]->counted, 100, 999);
    fake_cluster_say_keys(model, 7001, 100, 5000);
    expect_assignment("If their owner was forgotten");
}

Test(console_repairs, the_slots_of_a_shard_that_is_gone_are_assigned_only_with_consent)
{
    struct plan plan = {};
    struct error error = { "" };
    fake_cluster_create(model, "0-5460", "10923-16383");
    fake_cluster_silence(model, 7004);
    fake_cluster_silence(model, 7005);
    fake_cluster_silence(model, 7001);
    model->nodes[fake_cluster_find(model, 7001)]->health = MODEL_FAILED;
    model->merged_at += 600000;
    model->merged_wall += 600000;
    findings_update(model, model->merged_at, model->merged_wall);
    const struct finding *finding = fake_cluster_finding(model, "slots-not-served");
    cr_expect_not(plan_repair(model, finding, NULL, &plan, &error));
    cr_assert(
        plan_repair(model, finding, &(struct plan_loss){ .slots = finding->slots }, &plan, &error),
        "%s", error.text);
    expect_plan_text_with(&plan, "7005 may have keys in these slots");
    plan_free(&plan);
}

Test(console_repairs, slots_are_not_assigned_if_a_forgotten_node_was_seen_with_their_keys)
{
    setenv("XDG_STATE_HOME", scratch_folder(), 1);
    fake_cluster_create(model, "0-99 101-5460", "10923-16383");
    int index = fake_cluster_add_empty(model, 5, "127.0.0.1", 7006);
    model_build_info(model, index, BYTES("run_id:a\r\ndb0:keys=3,expires=0\r\n"), 1000);
    model_build_index(model);
    struct model_node *node = model->nodes[index];
    node->member = true;
    node->slot_count = 1;
    slot_set_add(&node->slots, 100);
    model->merged_wall = client_wall_clock();
    last_seen_update(model, false);
    teardown();
    setup();
    fake_cluster_create(model, "0-99 101-5460", "10923-16383");
    expect_assignment("should have about 3 keys");
}

Test(console_repairs, the_last_answer_of_a_lost_node_is_remembered)
{
    static const char info[] =
        "run_id:a\r\nmaster_replid:b\r\nmaster_repl_offset:%d\r\ndb0:keys=%d,expires=0\r\n";
    setenv("XDG_STATE_HOME", scratch_folder(), 1);
    fake_cluster_create(model, "0-5460", "10923-16383");
    int index = fake_cluster_find(model, 7001);
    model_build_info(model, index, bytes_of(scratch_printf(info, 100, 300)), 1000);
    last_seen_update(model, false);
    model_build_info(model, index, bytes_of(scratch_printf(info, 200, 500)), 1000);
    fake_cluster_silence(model, 7001);
    last_seen_update(model, false);
    last_seen_update(model, false); /* reads what was saved */
    const struct model_last_seen *seen = &model->nodes[index]->last_seen;
    cr_expect(seen->offset == 200 && seen->keys == 500 && seen->slots == 5461);
}

/* The only host has no memory for a higher limit. */
Test(console_repairs, a_full_memory_is_shared_with_others)
{
    struct plan plan;
    struct error error;
    fake_cluster_create(model, "0-5460", "10923-16383");
    for (int port = 7001; port <= 7005; port++) {
        const char *info = scratch_printf(
            "used_memory:%d000000\r\nused_memory_dataset:%d000000\r\nmaxmemory:1000000000\r\n"
            "maxmemory_policy:noeviction\r\ntotal_system_memory:2000000000\r\n",
            port == 7002 ? 1000 : 100, port == 7002 ? 900 : 90);
        model_build_info(model, fake_cluster_find(model, port), bytes_of(info), 1000);
    }
    fake_cluster_update(model);
    const struct finding *full = fake_cluster_finding(model, "memory-full");
    cr_assert_not_null(full);
    cr_assert(plan_repair(model, full, NULL, &plan, &error), "%s", error.text);
    cr_expect_eq(plan.steps[0].kind, PLAN_MOVE);
    cr_expect_eq(plan_slot_count(&plan), 3641, "two thirds of its data, to have as much as others");
    for (size_t i = 0; i < plan.node_count; i++)
        if (plan.nodes[i].primary && plan.nodes[i].announced.port != 7002)
            cr_expect_geq(plan.nodes[i].slots_after, 5461 + 1820);
    plan_free(&plan);

    /* Now the others are full, too. */
    for (int port = 7001; port <= 7003; port++)
        model->nodes[fake_cluster_find(model, port)]->figures.memory = 1000000000;
    cr_expect_not(plan_repair(model, full, NULL, &plan, &error));
    cr_expect_not_null(strstr(error.text, "add a primary"), "%s", error.text);
}

Test(console_repairs, slots_move_away_from_a_hot_one)
{
    struct plan plan;
    struct error error;
    fake_cluster_create(model, "0-5460", "10923-16383");
    struct model_node *busy = model->nodes[fake_cluster_find(model, 7002)];
    busy->load = (struct model_load){ .at = 1000, .slot = 6000, .slot_percent = 60 };
    busy->ops = 9000;
    fake_cluster_update(model);
    busy->ops = 9000;
    const struct finding *hot = fake_cluster_finding(model, "hot-slot");
    cr_assert_not_null(hot);
    const struct finding *uneven = fake_cluster_finding(model, "uneven-load");
    cr_assert_not_null(uneven);
    cr_expect_eq(uneven->cause, hot, "that is one problem");
    cr_assert(plan_repair(model, hot, NULL, &plan, &error), "%s", error.text);
    cr_expect_eq(plan_slot_count(&plan), 5461, "all others");
    struct model_node *target = model->nodes[fake_cluster_find(model, 7001)];
    target->figures.keys = 1;
    cr_expect(plan_risks_needs_count(&plan, target), "it may have old keys in these slots");
    for (size_t i = 0; i < plan.step_count; i++)
        cr_expect(plan.steps[i].slots == NULL || !slot_set_has(plan.steps[i].slots, 6000));
    plan_free(&plan);

    busy->load.slot_percent = 95;
    fake_cluster_update(model);
    hot = fake_cluster_finding(model, "hot-slot");
    cr_expect_eq(hot->repair, REPAIR_NONE, "the others need little");
    busy->load.slot_percent = 60;
    fake_cluster_update(model);
    hot = fake_cluster_finding(model, "hot-slot");
    for (int port = 7001; port <= 7003; port++)
        model->nodes[fake_cluster_find(model, port)]->ops = 9000;
    cr_expect_not(plan_repair(model, hot, NULL, &plan, &error));
    cr_expect_not_null(strstr(error.text, "no busier than the other"), "%s", error.text);
}

Test(console_repairs, slots_move_to_a_node_that_would_evict_only_if_that_is_accepted)
{
    static const struct {
        const char *policy;
        int expires; /* of the keys that move */
        bool evicts;
    } rows[] = { { "allkeys-lru", 0, true }, { "volatile-lru", 9, true },
        { "volatile-lru", 0, false }, { "noeviction", 9, false } };
    struct plan plan;
    struct error error;
    struct slot_set all = {};
    slot_set_add_range(&all, 0, SLOT_COUNT - 1);
    fake_cluster_create(model, "0-5460", "10923-16383");
    struct model_node *busy = model->nodes[fake_cluster_find(model, 7002)];
    struct model_node *small = model->nodes[fake_cluster_find(model, 7003)];
    busy->load = (struct model_load){ .at = 1000, .slot = 6000, .slot_percent = 60 };
    busy->ops = 9000;
    fake_cluster_update(model);
    const struct finding *hot = fake_cluster_finding(model, "hot-slot");
    busy->figures = (struct model_figures){ .keys = 1000, .dataset = 100 << 20 };
    small->figures = (struct model_figures){ .memory = 1 << 20, .memory_max = 20 << 20 };
    for (size_t r = 0; r < sizeof rows / sizeof *rows; r++) {
        setting_keep(&small->settings, BYTES("maxmemory-policy"), bytes_of(rows[r].policy));
        busy->figures.expires = rows[r].expires;
        cr_expect_neq(
            plan_repair_is_possible(model, hot, &(struct plan_loss){ &busy->slots }, &error),
            rows[r].evicts, "row %zu", r);
        cr_assert(
            plan_repair(model, hot, &(struct plan_loss){ &all }, &plan, &error), "%s", error.text);
        cr_expect_eq(plan.loses_keys, rows[r].evicts, "row %zu", r);
        plan_free(&plan);
    }
}

/* Makes 7003 too small for any keys of 7001. */
static void fill_target(void)
{
    struct model_node *source = model->nodes[fake_cluster_find(model, 7001)];
    struct model_node *target = model->nodes[fake_cluster_find(model, 7003)];
    source->figures.keys = 100000;
    source->figures.dataset = 100 << 20;
    target->figures.memory = target->figures.memory_max = 1 << 20;
    setting_keep(&target->settings, BYTES("maxmemory-policy"), BYTES("allkeys-lru"));
}

Test(console_repairs, the_advice_to_accept_evictions_permits_no_overwriting)
{
    struct plan plan;
    struct error error;
    fake_cluster_create(model, scratch_printf("0-5460 [7->-%s]", fake_cluster_id(2)),
        scratch_printf("10923-16383 [7-<-%s]", fake_cluster_id(0)));
    const struct finding *open = fake_cluster_finding(model, "slots-open");
    cr_assert_not_null(open);
    fill_target();
    expect_plan_refused(plan_repair(model, open, NULL, &plan, &error), &error,
        "slotctl fix slots-open --accept-loss evictions");
    cr_expect_null(strstr(error.text, "evictions,"), "%s", error.text);
    expect_plan_refused(plan_repair(model, open, &(struct plan_loss){ open->slots }, &plan, &error),
        &error, "slotctl fix slots-open --accept-loss evictions,7");
    for (int overwrites = 0; overwrites < 2; overwrites++) {
        struct plan_loss accepted = { overwrites ? open->slots : NULL, .evictions = true };
        cr_assert(plan_repair(model, open, &accepted, &plan, &error), "%s", error.text);
        expect_plan_command(&plan, "reshard --to %s --range 7%s --accept-loss", fake_cluster_id(2),
            overwrites ? " --replace" : "");
        plan_free(&plan);
    }
}

/* The first command with which `resume` finishes ("continue") or undoes ("back") the plan. */
static const char *first_command(const struct plan *plan, const char *direction)
{
    json_t *about = operation_about_plan(plan);
    const char *line = scratch_printf(
        "%s", json_string_value(json_array_get(json_object_get(about, direction), 0)));
    json_decref(about);
    return line;
}

static void expect_copy_is_kept(const char *kind, const char *why)
{
    struct plan plan;
    struct error error;
    const struct finding *finding = fake_cluster_finding(model, kind);
    cr_assert_not_null(finding);
    cr_expect_str_eq(
        finding->advice, scratch_printf("wait, and keep the copy (2 keys): 7002 %s", why));
    struct plan_loss accepted = { finding->slots, .merged = finding->slots };
    expect_plan_refused(plan_repair(model, finding, &accepted, &plan, &error), &error, why);
}

/* 7003 has a copy of a slot of 7002. The slot is marked as importing in the second round. */
Test(console_repairs, a_copy_that_may_become_the_only_one_is_kept)
{
    for (int is_open = 0; is_open < 2; is_open++) {
        const char *kind = is_open ? "slots-open" : "keys-elsewhere";
        teardown();
        setup();
        fake_cluster_create(model, "0-5460",
            is_open ? scratch_printf("10923-16383 [6000-<-%s]", fake_cluster_id(1))
                    : "10923-16383");
        model_build_info(model, fake_cluster_find(model, 7003),
            BYTES("cluster_leftover_slots:6000-6000\r\n"), 1000);
        fake_cluster_say_keys(model, 7003, 6000, 2);
        fake_cluster_update(model);
        cr_expect_not_null(strstr(fake_cluster_finding(model, kind)->advice, "FLUSHSLOT"));

        model->nodes[fake_cluster_find(model, 7002)]->figures.exporting_slots = 1;
        fake_cluster_update(model);
        expect_copy_is_kept(
            kind, "is still migrating slots, and may delete its own keys when that ends");

        fake_cluster_report_failed(model, 7002, true);
        fake_cluster_silence(model, 7002);
        expect_copy_is_kept(kind, "doesn't answer, so this may be the only copy");
        const char *advice = fake_cluster_finding(model, "slots-not-served")->advice;
        cr_expect_not_null(strstr(advice, "may be outdated, such as on 7003"), "%s", advice);
    }
}

Test(console_repairs, a_resumed_repair_accepts_the_same_loss)
{
    struct plan plan;
    struct error error;
    fake_cluster_create(
        model, "0-5460", scratch_printf("10923-16383 [7-<-%s]", fake_cluster_id(0)));
    const struct finding *open = fake_cluster_finding(model, "slots-open");
    cr_assert_not_null(open);
    static const char *const commands[] = { "fix slots-open keys-elsewhere",
        "fix slots-open keys-elsewhere --accept-loss 7",
        "fix slots-open keys-elsewhere --accept-loss evictions --range 7",
        "fix slots-open keys-elsewhere --accept-loss evictions,7 --range 7" };
    json_t *abouts[4];
    for (int i = 0; i < 4; i++) {
        struct plan_loss accepted = { i % 2 == 1 ? open->slots : NULL, .evictions = i >= 2 };
        cr_assert(plan_repair(model, open, &accepted, &plan, &error), "%s", error.text);
        cr_expect_str_eq(first_command(&plan, "continue"), commands[i]);
        abouts[i] = operation_about_plan(&plan);
        cr_expect(operation_about_repeats(abouts[i], abouts[0]), "%s", commands[i]);
        plan_free(&plan);
    }
    for (int i = 0; i < 4; i++)
        json_decref(abouts[i]);
}

Test(console_repairs, a_resumed_rebalance_accepts_a_loss_only_for_its_own_moves)
{
    struct plan plan;
    struct error error;
    struct plan_rebalance_request request = { .by = PLAN_BY_SLOTS, .threshold = PLAN_THRESHOLD };
    fake_cluster_create(model, "0-5460 10923-16000", "16001-16383");
    cr_assert(plan_rebalance(model, &request, &plan, &error), "%s", error.text);
    cr_expect_str_eq(first_command(&plan, "continue"), "fix slots-open");
    plan.eviction = PLAN_EVICTION_ACCEPTED;
    cr_expect_str_eq(first_command(&plan, "continue"), "fix slots-open");
    plan.by = PLAN_BY_LOAD;
    cr_expect_not_null(strstr(first_command(&plan, "continue"), " --accept-loss"));
    cr_expect_null(
        strstr(first_command(&plan, "back"), "--accept-loss"), "other nodes would evict");
    plan_free(&plan);
}

Test(console_repairs, a_new_estimate_replaces_the_note_about_evictions)
{
    struct plan plan;
    struct error error;
    struct plan_rebalance_request request = { .by = PLAN_BY_SLOTS, .threshold = PLAN_THRESHOLD };
    fake_cluster_create(model, "0-5460 10923-16000", "16001-16383");
    fill_target();
    cr_assert(plan_rebalance(model, &request, &plan, &error), "%s", error.text);
    model->nodes[fake_cluster_find(model, 7001)]->figures.dataset *= 2;
    plan_update_figures(&plan, model);
    const char *note = strstr(plan.notes, "may evict");
    cr_assert(note != NULL && plan_losses(&plan)[0] != '\0', "%s", plan.notes);
    cr_expect_null(strstr(note + 1, "may evict"), "%s", plan.notes);
    plan_note(&plan, "a later note");
    model->nodes[fake_cluster_find(model, 7003)]->figures.memory_max = 0;
    plan_update_figures(&plan, model);
    cr_expect(
        strstr(plan.notes, "may evict") == NULL && plan_losses(&plan)[0] == '\0', "%s", plan.notes);
    cr_expect_not_null(strstr(plan.notes, "a later note\n"), "%s", plan.notes);
    plan.nodes[0].id = node_id_random();
    cr_expect_not(plan_update_figures(&plan, model), "its target has left the cluster");
    plan_free(&plan);
}

/* SCRIPT KILL doesn't end a function. */
Test(console_repairs, end_a_function_with_its_own_command)
{
    fake_cluster_create(model, "0-5460", "10923-16383");
    model_build_trouble(model, fake_cluster_find(model, 7002), MODEL_SCRIPT_RUNS,
        "BUSY Redis is busy running a script. You can only call FUNCTION KILL or SHUTDOWN NOSAVE.",
        1000);
    fake_cluster_update(model);
    cr_assert_str_eq(fake_cluster_finding(model, "slots-not-served")->advice,
        "slotctl -h 127.0.0.1 -p 7001 fix slots-not-served");
    struct plan plan;
    struct error error;
    cr_assert(
        plan_repair(model, fake_cluster_finding(model, "slots-not-served"), NULL, &plan, &error));
    cr_expect_eq(plan.steps[0].kind, PLAN_KILL_FUNCTION);
    plan_free(&plan);
}

/* No other node has its keys. Others can take its slots, but only if the user accepts that the keys
 * are lost. */
Test(console_repairs, give_up_the_slots_of_a_lost_primary_only_if_that_is_accepted)
{
    enum { LATE_MS = 1000000 };
    struct plan plan;
    struct error error;
    fake_cluster_create(model, "0-5460", "10923-16383");
    fake_cluster_silence(model, 7002);
    const struct finding *lost = fake_cluster_finding(model, "slots-not-served");
    cr_assert_eq(lost->repair, REPAIR_NONE);

    model->nodes[fake_cluster_find(model, 7002)]->health = MODEL_FAILED;
    model->merged_at = LATE_MS;
    model->merged_wall = 1700000000000 + LATE_MS;
    findings_update(model, LATE_MS, 1700000000000 + LATE_MS);
    lost = fake_cluster_finding(model, "slots-not-served");
    cr_assert_str_eq(lost->advice,
        "start 7002 again after you have copied its directory (with "
        "appendonly yes if it was writing a complete append-only file, otherwise from its newest "
        "complete file): no other node is known to have its keys");
    cr_assert_not(plan_repair(model, lost, NULL, &plan, &error));
    cr_expect(strstr(error.text, "First start 7002 again after you have copied") != NULL, "%s",
        error.text);
    cr_assert(plan_repair(model, lost, &(struct plan_loss){ lost->slots }, &plan, &error), "%s",
        error.text);
    cr_expect_eq(plan.steps[0].kind, PLAN_CLAIM);
    plan_free(&plan);
}

/* If it came back empty, its replicas would copy that. */
Test(console_repairs, slots_without_owner_are_no_reason_to_start_a_primary_that_has_replicas)
{
    struct plan plan;
    struct error error;
    fake_cluster_create(model, "0-5460", "10923-16000");
    fake_cluster_silence(model, 7001);
    expect_plan_refused(
        plan_repair(model, fake_cluster_finding(model, "slots-without-owner"), NULL, &plan, &error),
        &error, "First recover its shard (see slotctl check)");
}

Test(console_repairs, of_replicas_that_follow_each_other_the_fuller_one_is_named)
{
    struct plan plan;
    struct error error;
    fake_cluster_create(model, "", "10923-16383");
    fake_cluster_say(model, 7001, "db0:keys=300,expires=0\r\n");
    fake_cluster_say(model, 7005, "db0:keys=6000,expires=0\r\n");
    struct model_node *stale = model->nodes[fake_cluster_find(model, 7001)];
    stale->replica = true;
    stale->primary = model->nodes[fake_cluster_find(model, 7005)]->id;
    for (int port = 7002; port <= 7003; port++)
        slot_set_add_range(&model->nodes[fake_cluster_find(model, port)]->counted, 0, 5460);
    expect_plan_refused(
        plan_repair(model, fake_cluster_finding(model, "slots-without-owner"), NULL, &plan, &error),
        &error, "7005 has 6,000 keys");
    cr_expect(strstr(error.text, "SAVE on each"), "%s", error.text);
}

Test(console_repairs, slots_without_owner_wait_until_all_primaries_have_told_their_keys)
{
    struct plan plan;
    struct error error;
    fake_cluster_create(model, "0-99 101-5460", "10923-16383");
    const struct finding *unowned = fake_cluster_finding(model, "slots-without-owner");
    cr_expect(plan_repair_is_possible(model, unowned, NULL, &error), "%s", error.text);
    fake_cluster_say_keys(model, 7001, 100, 1);
    fake_cluster_say_keys(model, 7002, 100, 1000);
    cr_assert_not(plan_repair(model, unowned, NULL, &plan, &error));
    cr_expect(strstr(error.text, "7003 may have keys") != NULL, "%s", error.text);
    fake_cluster_say_keys(model, 7003, 100, 2);
    cr_assert(plan_repair(model, unowned, NULL, &plan, &error), "%s", error.text);
    cr_expect_eq(plan.steps[0].kind, PLAN_CLAIM);
    cr_expect_eq(plan.nodes[plan.steps[0].node].address.port, 7002, "it has most of the keys");
    plan_free(&plan);

    model_build_trouble(model, fake_cluster_find(model, 7001), MODEL_LOGIN_REFUSED,
        "127.0.0.1:7001: WRONGPASS", 1000);
    cr_assert_not(plan_repair_is_possible(model, unowned, NULL, &error));
    cr_expect(strstr(error.text, "7001 may have keys") != NULL, "%s", error.text);
    cr_expect(strstr(error.text, "WRONGPASS") != NULL, "%s", error.text);
}

/* A node loses slots in ranges, of which some have no keys. */
Test(console_repairs, slots_without_keys_go_with_their_neighbours)
{
    struct plan plan;
    struct error error;
    fake_cluster_create(model, "0-99 111-5460", "10923-16383");
    const struct finding *unowned = fake_cluster_finding(model, "slots-without-owner");
    for (int port = 7001; port <= 7003; port++) {
        fake_cluster_say_keys(model, port, 105, port == 7002 ? 5 : 0);
        slot_set_add_range(&model->nodes[fake_cluster_find(model, port)]->counted, 100, 110);
    }
    cr_assert(plan_repair(model, unowned, NULL, &plan, &error), "%s", error.text);
    cr_expect_eq(plan.nodes[plan.steps[0].node].address.port, 7002);
    cr_expect_eq(slot_set_count(plan.steps[0].slots), 11);
    plan_free(&plan);
}

/* A restart can delete the keys of a slot that is no longer importing. */
Test(console_repairs, importing_slots_stay_open_while_their_keys_cannot_move)
{
    struct plan plan;
    struct error error;
    fake_cluster_create(
        model, "0-5460", scratch_printf("10923-16383 [1-<-%s]", fake_cluster_id(0)));
    model->nodes[fake_cluster_find(model, 7003)]->says_ok = false;
    expect_plan_refused(
        plan_repair(model, fake_cluster_finding(model, "slots-open"), NULL, &plan, &error), &error,
        "7003 keeps the keys");
}

/* The finding is older than the knowledge of the leftovers. */
Test(console_repairs, leftovers_in_any_slot_of_a_finding_need_a_merge)
{
    struct plan plan;
    struct error error;
    const char *id = fake_cluster_id(0);
    fake_cluster_create(model, "0-5460", scratch_printf("10923-16383 [1-<-%s] [2-<-%s]", id, id));
    const struct finding *open = fake_cluster_finding(model, "slots-open");
    cr_assert(plan_repair(model, open, NULL, &plan, &error), "%s", error.text);
    plan_free(&plan);
    slot_set_add(&model->nodes[fake_cluster_find(model, 7003)]->leftovers, 2);
    cr_expect_not(plan_repair(model, open, NULL, &plan, &error));
}

Test(console_repairs, a_move_onto_leftovers_is_finished_only_as_a_merge)
{
    struct plan plan;
    struct error error;
    fake_cluster_create(model, scratch_printf("0-5460 [1->-%s]", fake_cluster_id(2)),
        scratch_printf("10923-16383 [1-<-%s]", fake_cluster_id(0)));
    struct slot_set *leftovers = &model->nodes[fake_cluster_find(model, 7003)]->leftovers;
    slot_set_add(leftovers, 1);
    fake_cluster_update(model);
    const struct finding *open = fake_cluster_finding(model, "slots-open");
    expect_plan_refused(plan_repair(model, open, NULL, &plan, &error), &error, "--merge SLOTS");
    cr_assert(plan_repair(model, open, &(struct plan_loss){ .merged = leftovers }, &plan, &error),
        "%s", error.text);
    cr_expect_not_null(strstr(plan.notes, "deleted keys can reappear"), "%s", plan.notes);
    plan_free(&plan);
}

/* Valkey lists a forgotten node as connected for a moment after each of its MEET messages. */
Test(console_repairs, a_second_owner_that_has_not_heard_the_claim_meets_nobody)
{
    struct plan plan;
    struct error error;
    struct buffer text = {};
    fake_cluster_create(model, "0-5460", "5000-5460 10923-16383");
    for (int n = 0; n < 3; n++)
        buffer_printf(&text, "%s 127.0.0.1:%d@%d %smaster - 0 0 %d connected %s\n",
            fake_cluster_id(n), 7001 + n, 17001 + n, n == 0 ? "myself," : "", n == 2 ? 0 : n + 1,
            (const char *[]){ "0-5460", "5461-10922", "" }[n]);
    cr_assert(
        model_build_view(model, fake_cluster_find(model, 7001), buffer_bytes(&text), 1000, 0));
    buffer_free(&text);
    fake_cluster_update(model);
    struct finding meeting = *fake_cluster_finding(model, "slots-claimed-twice");
    meeting.repair = REPAIR_MEET;
    expect_plan_refused(
        plan_repair(model, &meeting, NULL, &plan, &error), &error, "slots-claimed-twice first");
}

/* With a new epoch, or when it meets others, a node may hear of the owner, and delete its keys. */
Test(console_repairs, nothing_is_done_that_lets_a_second_owner_delete_its_keys)
{
    struct plan plan;
    struct error error;
    fake_cluster_create(model, "0-5460", "5000-5460 10923-16383");
    const struct finding *twice = fake_cluster_finding(model, "slots-claimed-twice");
    cr_assert_not_null(twice);
    cr_assert(plan_repair(model, twice, NULL, &plan, &error), "%s", error.text);
    cr_expect_eq(plan.steps[0].kind, PLAN_GIVE_UP);
    cr_expect_eq(plan.steps[1].kind, PLAN_MOVE);
    expect_plan_command(&plan, "fix slots-claimed-twice keys-elsewhere slots-open");
    cr_expect_null(strstr(plan.notes, "has released the slots"), "%s", plan.notes);
    plan_free(&plan);
    struct model_node *second = model->nodes[model_find_id(model, &twice->node)];
    strcpy(second->figures.version, "valkey 9.1.2");
    cr_assert(plan_repair(model, twice, NULL, &plan, &error), "%s", error.text);
    cr_expect_not_null(strstr(plan.notes, "has released the slots"), "%s", plan.notes);
    plan_free(&plan);
    second->figures.version[0] = '\0';

    struct model_figures *owner = &model->nodes[model_find_id(model, &twice->repair_node)]->figures;
    owner->memory = owner->memory_max = 1 << 20;
    fake_cluster_say_keys(
        model, model->nodes[model_find_id(model, &twice->node)]->address.port, 5000, 9);
    cr_assert(plan_repair(model, twice, NULL, &plan, &error), "%s", error.text);
    cr_expect_eq(plan.step_count, 1, "the keys stay where they are if the owner would evict");
    plan_free(&plan);

    struct finding other = *twice;
    other.repair = REPAIR_MEET;
    cr_assert(
        plan_repair(model, &other, NULL, &plan, &error), "they are connected: %s", error.text);
    plan_free(&plan);
    for (int i = 0; i < 2; i++) {
        other.repair = i == 0 ? REPAIR_EPOCH : REPAIR_MEET;
        fake_cluster_report_failed(model, 7001, i == 1);
        cr_expect_not(plan_repair(model, &other, NULL, &plan, &error));
        cr_expect(strstr(error.text, "slots-claimed-twice first") != NULL, "%s", error.text);
        cr_expect_not(
            plan_repair(model, &other, &(struct plan_loss){ twice->slots }, &plan, &error),
            "the loss is needless");
    }
    model->nodes[model_find_id(model, &twice->node)]->health = MODEL_HIDDEN;
    other.repair = REPAIR_EPOCH;
    cr_assert(plan_repair(model, &other, &(struct plan_loss){ twice->slots }, &plan, &error), "%s",
        error.text);
    cr_expect(plan.loses_keys && strstr(plan.notes, "would delete its keys") != NULL);
    plan_free(&plan);
}

/* The value to which the repair of this finding sets a directive; "": there is no such plan. */
static const char *planned_value(const char *kind, const char *directive)
{
    struct plan plan;
    struct error error;
    const struct finding *finding = fake_cluster_finding(model, kind);
    cr_assert_not_null(finding, "%s", kind);
    cr_assert(plan_repair(model, finding, NULL, &plan, &error), "%s", error.text);
    cr_expect_str_eq(plan.steps[0].directive, directive);
    const char *value = scratch_printf("%s", plan.steps[0].value);
    plan_free(&plan);
    return value;
}

/* In 20 seconds there were 100 more clients, 10 full syncs and 20 MB of writes. */
Test(console_repairs, plan_limits_by_what_grows)
{
    fake_cluster_create(model, "0-5460", "10923-16383");
    struct model_node *node = model->nodes[fake_cluster_find(model, 7002)];
    node->figures = (struct model_figures){ .clients = 200,
        .clients_max = 1000,
        .full_syncs = 10,
        .offset = 20000000,
        .backlog_size = 1 << 20,
        .host_memory = 16LL << 30 };
    node->earlier[0] = (struct model_figures){ .clients = 100 };
    node->earlier[1] = (struct model_figures){ .clients = 150 };
    node->earlier_at[0] = 10000;
    node->earlier_at[1] = 20000;
    node->figures_at = 30000;
    fake_cluster_update(model);
    cr_expect_str_eq(planned_value("full-syncs-repeat", "repl-backlog-size"), "58mb");
    struct error error;
    node->figures.memory_max = (58 << 20) - 1; /* the old backlog is still empty */
    cr_expect_not(plan_repair_is_possible(
        model, fake_cluster_finding(model, "full-syncs-repeat"), NULL, &error));
    node->figures.memory_max = 0;
    cr_expect_str_eq(planned_value("clients-growing", "timeout"), "81", "it is full in 160 s");
    struct model_node *full = model->nodes[fake_cluster_find(model, 7003)];
    struct plan plan;
    full->figures.clients = full->figures.clients_max = 10; /* it would refuse the connection */
    cr_assert(
        plan_repair(model, fake_cluster_finding(model, "clients-growing"), NULL, &plan, &error));
    cr_expect_eq(plan.node_count, model->node_count - 1);
    plan_free(&plan);
    setting_keep(&node->settings, BYTES("timeout"), BYTES("81"));
    fake_cluster_update(model);
    cr_expect_null(fake_cluster_finding(model, "clients-growing"));
}

Test(console_repairs, the_most_common_value_is_not_set_if_it_is_less_safe)
{
    static const struct {
        const char *name, *safer, *weaker;
    } rows[] = { { "maxmemory-policy", "noeviction", "volatile-lru" },
        { "maxmemory-policy", "volatile-ttl", "allkeys-lru" }, { "maxmemory", "0", "2000000000" },
        { "maxmemory", "2000000000", "1000000000" }, { "appendfsync", "always", "everysec" },
        { "appendfsync", "everysec", "no" }, { "stop-writes-on-bgsave-error", "yes", "no" },
        { "min-replicas-to-write", "1", "0" }, { "cluster-replica-validity-factor", "10", "0" } };
    struct error error;
    fake_cluster_create(model, "0-5460", "10923-16383");
    for (size_t r = 0; r < sizeof rows / sizeof *rows; r++) {
        for (int most_are_safer = 0; most_are_safer <= 1; most_are_safer++) {
            for (size_t i = 0; i < model->node_count; i++) {
                bool safer = (i != 4) == most_are_safer;
                model->nodes[i]->settings = (struct model_settings){};
                setting_keep(&model->nodes[i]->settings, bytes_of(rows[r].name),
                    bytes_of(safer ? rows[r].safer : rows[r].weaker));
            }
            fake_cluster_update(model);
            const struct finding *differ = fake_cluster_finding(model, "settings-differ");
            cr_assert_not_null(differ);
            cr_expect_eq(
                plan_repair_is_possible(model, differ, NULL, &error), most_are_safer, "row %zu", r);
        }
    }
}

Test(console_repairs, a_common_value_is_not_set_if_clients_would_be_refused)
{
    struct error error;
    fake_cluster_create(model, "0-5460", "10923-16383");
    for (int port = 7001; port <= 7005; port++)
        setting_keep(&model->nodes[fake_cluster_find(model, port)]->settings,
            BYTES("min-replicas-to-write"), port == 7001 ? BYTES("0") : BYTES("1"));
    for (int replicas = 0; replicas <= 1; replicas++) {
        model->nodes[fake_cluster_find(model, 7004)]->figures.link_up = false;
        model->nodes[fake_cluster_find(model, 7005)]->figures.link_up = replicas == 1;
        fake_cluster_update(model);
        const struct finding *differ = fake_cluster_finding(model, "settings-differ");
        cr_expect_eq(plan_repair_is_possible(model, differ, NULL, &error), replicas == 1);
    }
}

Test(console_repairs, a_common_value_is_not_set_on_a_node_whose_state_conflicts_with_it)
{
    static const struct {
        const char *name, *common, *own, *conflict; /* conflict: in the node's INFO */
    } rows[] = { { "stop-writes-on-bgsave-error", "yes", "no", "rdb_last_bgsave_status:err\r\n" },
        { "maxmemory-policy", "noeviction", "allkeys-lru",
            "used_memory:990000000\r\nmaxmemory:1000000000\r\n" },
        { "maxmemory", "1000000000", "900000000", "used_memory:800000000\r\n" } };
    struct error error;
    fake_cluster_create(model, "0-5460", "10923-16383");
    for (size_t r = 0; r < sizeof rows / sizeof *rows; r++) {
        for (int conflicts = 0; conflicts <= 1; conflicts++) {
            for (int port = 7001; port <= 7005; port++) {
                struct model_node *node = model->nodes[fake_cluster_find(model, port)];
                node->settings = (struct model_settings){};
                setting_keep(&node->settings, bytes_of(rows[r].name),
                    bytes_of(port == 7002 ? rows[r].own : rows[r].common));
            }
            fake_cluster_say(model, 7002,
                conflicts ? rows[r].conflict : "used_memory:1000\r\nmaxmemory:900000000\r\n");
            fake_cluster_update(model);
            const struct finding *differ = fake_cluster_finding(model, "settings-differ");
            cr_expect_eq(
                plan_repair_is_possible(model, differ, NULL, &error), !conflicts, "row %zu", r);
        }
    }
}

Test(console_repairs, large_arriving_keys_evict_many_small_ones)
{
    struct error why;
    struct model_node node = {
        .figures = { .keys = 10000, .dataset = 1000000, .memory = 1000000, .memory_max = 10500000 }
    };
    setting_keep(&node.settings, BYTES("maxmemory-policy"), BYTES("allkeys-lru"));
    capacity_check_arrival(
        &node, "7001", (struct capacity_arrival){ .keys = 100, .bytes = 10000000 }, &why);
    cr_expect_not_null(strstr(why.text, "roughly 5,000 keys"), "%s", why.text);
}
